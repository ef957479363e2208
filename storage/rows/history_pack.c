#include "storage/rows/history_pack.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/rows/extent.h"
#include "storage/rows/history_int.h"

/* A reader searches a pack from its start. */
#define PACK_BYTES 2048u
/* Copying a longer row costs more than the operation that it saves. */
#define ROW_BYTES_MAX 512u
/* Of a record's key, before the primary key. */
#define PACK_HEAD (ST_HISTORY_HEAD + 10u)

static struct str
pack_key(struct buf *b, struct str key, cl_stamp stamp)
{
	struct cur c = cur_of(key);

	st_history_head(
	    b, cur_be32(&c), st_history_epoch(stamp), ST_HISTORY_PACK);
	buf_be64(b, stamp);
	buf_str(b, cur_bytes(&c, c.left));
	return buf_view(b);
}

/* Opens the first pack of the stamp and the key's slot that ends at or after
 * the key. */
static bool
seek_pack(struct kv_cur *c, struct buf *scratch, struct str key, cl_stamp stamp,
    struct cur *versions)
{
	struct str k, v;

	if (!kv_seek(c, pack_key(scratch, key, stamp), &k, &v) ||
	    !str_has_prefix(k, str_of(scratch->p, PACK_HEAD)))
		return false;
	*versions = cur_of(v);
	return cur_u8(versions) == ST_HISTORY_FORMAT;
}

bool
st_history_pack_find(struct kv_cur *c, struct buf *scratch, struct str key,
    cl_stamp stamp, struct str *row)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cur versions;

	if (!seek_pack(c, scratch, key, stamp, &versions))
		return false;
	while (versions.left && cur_ok(&versions)) {
		int order = str_cmp(cur_lenstr(&versions), pk);

		*row = cur_lenstr(&versions);
		if (order >= 0)
			return order == 0 && cur_ok(&versions);
	}
	return false;
}

/* The parts of a transaction share a stamp, and their keys may interleave. */
static bool
overlaps(const struct st_history_pack *p, struct kv *kv, struct buf *scratch)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	struct cur next;
	bool does =
	    seek_pack(c, scratch, p->first, p->stamp, &next) &&
	    str_cmp(cur_lenstr(&next), str_skip(p->last, CL_KEY_PREFIX)) <= 0;

	kv_close(c);
	return does && !mutate("history_packs_overlap");
}

static void
put_singly(const struct st_history_pack *p, struct kv *kv, struct buf *scratch)
{
	struct cur versions = cur_of(str_skip(buf_view(&p->value), 1));
	struct buf key;

	buf_init(&key, scratch->arena);
	buf_put(&key, p->first.p, CL_KEY_PREFIX);
	while (versions.left) {
		struct str row;

		key.len = CL_KEY_PREFIX;
		buf_str(&key, cur_lenstr(&versions));
		row = cur_lenstr(&versions);
		(void)st_history_unseal(kv, buf_view(&key), &row);
		st_history_put_row(kv, scratch, buf_view(&key), row, p->stamp);
	}
}

void
st_history_pack_flush(
    struct st_history_pack *p, struct kv *kv, struct buf *scratch)
{
	if (!p->value.len)
		return;
	if (str_eq(p->first, p->last) || overlaps(p, kv, scratch))
		put_singly(p, kv, scratch);
	else
		kv_put(kv, KV_HISTORY, pack_key(scratch, p->last, p->stamp),
		    buf_view(&p->value));
	p->value.len = 0;
}

static bool
leaves_shard(const struct st_history_pack *p, struct str key)
{
	return p->value.len && p->shards && p->shards->n > 1 &&
	       !st_same_stored_shard(p->shards, p->last, key) &&
	       !mutate("pack_across_shards");
}

void
st_history_pack_add(struct st_history_pack *p, struct kv *kv,
    struct buf *scratch, const struct cl_row *old, cl_stamp stamp)
{
	size_t bytes = old->key.len + old->value.len;

	if (bytes > ROW_BYTES_MAX) {
		st_history_put_row(kv, scratch, old->key, old->value, stamp);
		return;
	}
	if (!p->value.arena)
		buf_init(&p->value, scratch->arena);
	if (p->stamp != stamp || p->value.len + bytes > PACK_BYTES ||
	    str_cmp(old->key, p->last) <= 0 || leaves_shard(p, old->key))
		st_history_pack_flush(p, kv, scratch);
	if (!p->value.len) {
		buf_u8(&p->value, ST_HISTORY_FORMAT);
		p->first = old->key;
		p->stamp = stamp;
	}
	/* The packs of all slots grow in turns, so each doubling is a copy. */
	if (p->value.len > 1 && p->value.len < PACK_BYTES)
		(void)buf_reserve(&p->value, PACK_BYTES - p->value.len);
	p->last = old->key;
	buf_lenstr(&p->value, str_skip(old->key, CL_KEY_PREFIX));
	st_history_seal(kv, &p->value, old->key, old->value, true);
}
