#include "storage/rows/tombstones.h"

#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/rows/probe.h"

#define LIST_BYTES 4096u
/* Fewer tombstones get a record each. */
#define LIST_KEYS_MIN 4u

void
st_tombstones_init(struct st_tombstones *t, struct arena *a, struct st_gid gid)
{
	*t = (struct st_tombstones){.gid = gid};
	st_key_list_init(&t->keys, a, true);
}

void
st_tombstones_add(
    struct st_tombstones *t, struct kv *kv, struct str key, cl_stamp stamp)
{
	if (t->stamp != stamp || t->n == ST_TOMBSTONE_LIST_KEYS ||
	    t->keys.bytes.len >= LIST_BYTES)
		st_tombstones_flush(t, kv);
	if (!t->n++)
		t->first = key;
	t->stamp = stamp;
	st_key_list_add(&t->keys, key, 0);
}

/* Returns false if the record exists, as when an entry is applied again after a
 * resync. */
static bool
put_list(const struct st_tombstones *t, struct kv *kv, struct buf *record)
{
	struct str old;

	st_key_tombstone(record, t->gid, t->stamp, t->first);
	record->p[0] = ST_TOMBSTONE_LIST;
	if (kv_get(kv, KV_META, buf_view(record), &old))
		return false;
	kv_put(kv, KV_META, buf_view(record), buf_view(&t->keys.bytes));
	return true;
}

static void
put_singly(const struct st_tombstones *t, struct kv *kv, struct buf *record)
{
	struct cur table = cur_of(t->first);
	struct st_key_reader r;
	struct buf key;

	buf_init(&key, record->arena);
	st_key_reader_open(
	    &r, buf_view(&t->keys.bytes), cur_be32(&table), &key);
	while (st_key_reader_next(&r)) {
		record->len = 0;
		st_key_tombstone(record, t->gid, t->stamp, buf_view(&key));
		kv_put(kv, KV_META, buf_view(record), STR_NONE);
	}
}

void
st_tombstones_flush(struct st_tombstones *t, struct kv *kv)
{
	struct buf record;

	if (!t->n)
		return;
	buf_init(&record, t->keys.bytes.arena);
	if (t->n < LIST_KEYS_MIN || !put_list(t, kv, &record))
		put_singly(t, kv, &record);
	t->n = 0;
	t->keys.bytes.len = 0;
}

uint32_t
st_tombstones_left(struct kv *kv, struct arena *a, const struct cl_row *list,
    struct st_forget *out)
{
	struct cur head = cur_of(list->key);
	struct st_key_reader r;
	struct st_probe probe;
	struct buf room;
	uint32_t n = 0;
	cl_stamp stamp;

	(void)cur_bytes(&head, 1 + ST_GID_LEN);
	stamp = cur_be64(&head);
	buf_init(&room, a);
	st_key_reader_open(&r, list->value, cur_be32(&head), &room);
	st_probe_open(&probe, kv, ST_TOMBSTONE_LIST_KEYS);
	while (n < ST_TOMBSTONE_LIST_KEYS && st_key_reader_next(&r)) {
		struct str key = arena_str(a, buf_view(&room)), row;
		struct cl_row_head h;

		if (st_probe_get(&probe, key, &row) && cl_row_head(row, &h) &&
		    (h.flags & CL_ROW_TOMBSTONE) && h.stamp == stamp)
			out[n++] = (struct st_forget){key, stamp};
	}
	st_probe_close(&probe);
	return n;
}
