/* The kv_ calls, for any engine.
 *
 * An interleaved key (cluster/key.h) of a row or an index entry is stored with
 * the slot field CL_SLOT_INTERLEAVED, and its slot field precedes the value. So
 * a table has one key order, and a split of a Raft group moves nothing.
 *
 * A row that a range tombstone covers is read as a tombstone. */
#include "storage/engine/kv.h"

#include "base/mutate.h"
#include "cluster/key.h"

#define SLOT_AT    4u
#define SLOT_BYTES 2u

static bool
has_slots(const struct kv *kv, enum kv_file f)
{
	return (f == KV_ROWS || f == KV_INDEX) && !kv->is_view;
}

/* Whether the scan cache may have a copy of what is stored under the key. */
static bool
is_cacheable(enum kv_file f, struct str key)
{
	return f == KV_ROWS ||
	       (f == KV_INDEX && cl_key_is_interleaved(key) &&
		   str_has_prefix(str_skip(key, CL_KEY_PREFIX), CL_CODE_HEAD) &&
		   !mutate("code_outlives_write"));
}

struct arena *
kv_scratch(struct kv *kv)
{
	if (!kv->scratch)
		kv->scratch = arena_new(NULL, "stored keys");
	return kv->scratch;
}

/* Empties the buffer, which is in the job's scratch arena from now on. */
static struct buf *
emptied(struct kv *kv, struct buf *b)
{
	if (!b->arena)
		buf_init(b, kv_scratch(kv));
	b->len = 0;
	return b;
}

void
kv_end(struct kv *kv)
{
	if (!kv->scratch)
		return;
	arena_free(kv->scratch);
	kv->scratch = NULL;
	kv->range_cache = NULL;
	kv->key = kv->value = (struct buf){.len = 0};
}

static struct str
stored_key(struct kv *kv, struct buf *b, struct str key)
{
	buf_str(emptied(kv, b), key);
	b->p[SLOT_AT] = CL_SLOT_INTERLEAVED >> 8;
	b->p[SLOT_AT + 1] = 0;
	return buf_view(b);
}

/* A value that is too short for its slot is corrupt, and reads as empty. */
static struct str
without_slot(struct str val)
{
	return val.len >= SLOT_BYTES ? str_skip(val, SLOT_BYTES) : STR_NONE;
}

/* If a range covers the row, replaces it by a tombstone in `room`. */
static bool
cover(struct kv *kv, struct str key, struct str *row, uint8_t *room)
{
	cl_stamp stamp = st_range_possible(kv->range_hints, key)
			     ? st_range_covering(kv, key, *row)
			     : 0;

	if (!stamp)
		return false;
	room[0] = CL_ROW_FORMAT;
	room[1] = CL_ROW_TOMBSTONE;
	cl_row_set_stamp(room, stamp);
	*row = str_of(room, CL_ROW_HEADER);
	return true;
}

bool
kv_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	ASSERT(f < KV_FILES && key.len > 0);
	*val = STR_NONE;
	if (!has_slots(kv, f) || !cl_key_is_interleaved(key))
		return kv->ops->get(kv, f, key, val);
	if (f == KV_ROWS && kv->cached.serves_gets &&
	    st_segments_get(&kv->cached, key, val))
		return true;
	if (!kv->ops->get(kv, f, stored_key(kv, &kv->key, key), val))
		return false;
	*val = without_slot(*val);
	if (f == KV_ROWS)
		(void)cover(kv, key, val, kv->tombstone);
	return true;
}

bool
kv_get_exact(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	if (!has_slots(kv, f) || !cl_key_is_interleaved(key))
		return kv_get(kv, f, key, val);
	if (!kv->ops->get(kv, f, stored_key(kv, &kv->key, key), val) ||
	    !str_has_prefix(*val, str_of(key.p + SLOT_AT, SLOT_BYTES)))
		return false;
	*val = without_slot(*val);
	return f != KV_ROWS || kv_get(kv, f, key, val);
}

bool
kv_get_covered(struct kv *kv, struct str key, cl_stamp stamp, struct buf *row)
{
	struct cl_row_head h;
	struct kv_cur *c;
	struct str k, v;
	bool found;

	if (!st_range_has(kv, key, stamp))
		return false;
	c = kv_open(kv, KV_ROWS);
	found = kv_seek(c, key, &k, &v) && c->covered && str_eq(k, key) &&
		cl_row_head(v, &h) && h.stamp == stamp;
	row->len = 0;
	if (found)
		buf_str(row, c->stored);
	kv_close(c);
	return found;
}

static void
store(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	ASSERT(f < KV_FILES && key.len > 0);
	if (is_cacheable(f, key))
		st_segments_write(&kv->cached, key, key);
	if (has_slots(kv, f) && cl_key_is_interleaved(key)) {
		buf_be16(emptied(kv, &kv->value), cl_key_slot_of(key));
		buf_str(&kv->value, val);
		val = buf_view(&kv->value);
		key = stored_key(kv, &kv->key, key);
	}
	kv->ops->put(kv, f, key, val);
}

/* No range may cover a row that has just been stored. */
static void
uncover(struct kv *kv, enum kv_file f, struct str key, struct str row)
{
	struct cl_row_head h;

	if (f == KV_ROWS && cl_key_is_interleaved(key) &&
	    st_range_possible(kv->range_hints, key) && cl_row_head(row, &h) &&
	    !(h.flags & CL_ROW_TOMBSTONE))
		st_range_note_row(kv, key, h.stamp);
}

void
kv_put(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	store(kv, f, key, val);
	uncover(kv, f, key, val);
}

bool
kv_put_new(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	bool is_new;

	kv->only_new = true;
	store(kv, f, key, val);
	is_new = kv->only_new;
	kv->only_new = false;
	if (is_new)
		uncover(kv, f, key, val);
	return is_new;
}

void
kv_del(struct kv *kv, enum kv_file f, struct str key)
{
	ASSERT(f < KV_FILES && key.len > 0);
	if (has_slots(kv, f) && cl_key_is_interleaved(key))
		key = stored_key(kv, &kv->key, key);
	if (is_cacheable(f, key))
		st_segments_write(&kv->cached, key, key);
	kv->ops->del(kv, f, key);
}

void
kv_del_range(struct kv *kv, enum kv_file f, struct str from, struct str to)
{
	ASSERT(f < KV_FILES && from.len > 0 && to.len > 0);
	if (has_slots(kv, f) && cl_key_is_interleaved(from))
		from = stored_key(kv, &kv->key, from);
	if (has_slots(kv, f) && cl_key_is_interleaved(to))
		to = stored_key(kv, &kv->value, to);
	if (f == KV_ROWS || f == KV_INDEX)
		st_segments_write(&kv->cached, from, to);
	if (str_cmp(from, to) < 0)
		kv->ops->del_range(kv, f, from, to);
}

struct kv_cur *
kv_open(struct kv *kv, enum kv_file f)
{
	struct kv_cur *c;

	ASSERT(f < KV_FILES);
	c = kv->ops->open(kv, f);
	c->kv = kv;
	c->file = f;
	c->has_slots = has_slots(kv, f);
	c->key = (struct buf){.len = 0};
	return c;
}

/* Gives the key at which the cursor has arrived its slot back. */
static bool
restore(struct kv_cur *c, struct str *k, struct str *v)
{
	const uint8_t *from = (const uint8_t *)k->p;
	struct str stored = *v, row = without_slot(stored);

	c->covered = false;
	if (!c->has_slots || !cl_key_is_interleaved(*k))
		return true;
	if (c->key.cap < k->len)
		(void)buf_reserve(emptied(c->kv, &c->key), k->len);
	c->key.len = k->len;
	memcpy(c->key.p, from, k->len);
	if (stored.len >= SLOT_BYTES) {
		const uint8_t slot[] = {
		    from[SLOT_AT] | (uint8_t)stored.p[0], (uint8_t)stored.p[1]};

		memcpy(c->key.p + SLOT_AT, slot, sizeof slot);
	}
	k->p = (const char *)c->key.p;
	c->stored = row;
	*v = row;
	c->covered = c->file == KV_ROWS &&
		     st_range_possible(c->kv->range_hints, *k) &&
		     cover(c->kv, *k, v, c->tombstone);
	return true;
}

static struct str
seek_key(struct kv_cur *c, struct str key)
{
	return c->has_slots && cl_key_is_interleaved(key)
		   ? stored_key(c->kv, &c->kv->key, key)
		   : key;
}

bool
kv_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	return c->ops->seek(c, seek_key(c, key), k, v) && restore(c, k, v);
}

bool
kv_seek_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	return c->ops->seek_before(c, seek_key(c, key), k, v) &&
	       restore(c, k, v);
}

bool
kv_next(struct kv_cur *c, struct str *k, struct str *v)
{
	return c->ops->next(c, k, v) && restore(c, k, v);
}

bool
kv_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	return c->ops->prev(c, k, v) && restore(c, k, v);
}

void
kv_replace(struct kv_cur *c, struct str key, struct str val)
{
	c->kv->at_key = c;
	store(c->kv, c->file, key, val);
	c->kv->at_key = NULL;
	uncover(c->kv, c->file, key, val);
}

void
kv_close(struct kv_cur *c)
{
	c->ops->close(c);
}

void
kv_abort(struct kv *kv)
{
	kv->aborted = true;
}

void
kv_freed(struct kv *kv)
{
	kv->freed = true;
}

bool
kv_failed(const struct kv *kv)
{
	return kv->failed;
}
