#include "storage/rows/tombstones.h"

#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/rows/probe.h"

#define LIST_FORMAT 1u
#define LIST_BYTES  4096u
/* Fewer tombstones get a record each. */
#define LIST_KEYS_MIN 4u

void
st_tombstones_init(struct st_tombstones *t, struct arena *a, struct st_gid gid)
{
	*t = (struct st_tombstones){.gid = gid};
	buf_init(&t->value, a);
}

void
st_tombstones_add(
    struct st_tombstones *t, struct kv *kv, struct str key, cl_stamp stamp)
{
	if (t->stamp != stamp || t->n == ST_TOMBSTONE_LIST_KEYS ||
	    t->value.len >= LIST_BYTES)
		st_tombstones_flush(t, kv);
	if (!t->n++)
		buf_u8(&t->value, LIST_FORMAT);
	t->stamp = stamp;
	buf_lenstr(&t->value, key);
}

/* Returns false if the record exists, as when an entry is applied again after a
 * resync. */
static bool
put_list(const struct st_tombstones *t, struct kv *kv, struct cur keys,
    struct buf *record)
{
	struct str old;

	st_key_tombstone(record, t->gid, t->stamp, cur_lenstr(&keys));
	record->p[0] = ST_TOMBSTONE_LIST;
	if (kv_get(kv, KV_META, buf_view(record), &old))
		return false;
	kv_put(kv, KV_META, buf_view(record), buf_view(&t->value));
	return true;
}

void
st_tombstones_flush(struct st_tombstones *t, struct kv *kv)
{
	struct cur keys;
	struct buf record;

	if (!t->n)
		return;
	keys = cur_of(str_skip(buf_view(&t->value), 1));
	buf_init(&record, t->value.arena);
	if (t->n < LIST_KEYS_MIN || !put_list(t, kv, keys, &record))
		while (keys.left) {
			record.len = 0;
			st_key_tombstone(
			    &record, t->gid, t->stamp, cur_lenstr(&keys));
			kv_put(kv, KV_META, buf_view(&record), STR_NONE);
		}
	t->n = 0;
	t->value.len = 0;
}

uint32_t
st_tombstones_left(
    struct kv *kv, struct str value, cl_stamp stamp, struct st_forget *out)
{
	struct cur keys = cur_of(value);
	struct st_probe probe;
	uint32_t n = 0;

	if (cur_u8(&keys) != LIST_FORMAT)
		return 0;
	st_probe_open(&probe, kv, ST_TOMBSTONE_LIST_KEYS);
	while (keys.left && n < ST_TOMBSTONE_LIST_KEYS) {
		struct str key = cur_lenstr(&keys), row;
		struct cl_row_head h;

		if (key.len < CL_KEY_PREFIX)
			break;
		if (st_probe_get(&probe, key, &row) && cl_row_head(row, &h) &&
		    (h.flags & CL_ROW_TOMBSTONE) && h.stamp == stamp)
			out[n++] = (struct st_forget){key, stamp};
	}
	st_probe_close(&probe);
	return n;
}
