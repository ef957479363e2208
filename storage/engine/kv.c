/* The kv_ calls, for any engine.
 *
 * An interleaved key (cluster/key.h) of a row or an index entry is stored with
 * the slot field CL_SLOT_INTERLEAVED, and its slot field precedes the value. So
 * a table has one key order, and a split of a Raft group moves nothing.
 *
 * A row that a range tombstone covers is read as a tombstone, and one that
 * fails its checksum (checksums.h) as an empty value. */
#include "storage/engine/kv.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/engine/checksums.h"
#include "storage/engine/prefetch.h"

#define SLOT_AT    4u
#define SLOT_BYTES 2u

static bool
has_slots(const struct kv *kv, enum kv_file f)
{
	return (f == KV_ROWS || f == KV_INDEX) && !kv->is_view;
}

static inline const struct kv_ops *
ops_of(const struct kv *kv, enum kv_file f)
{
	return f == KV_INDEX && kv->buffered.visible ? &st_buffered_index_ops
						     : kv->ops;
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
	kv->walked = 0;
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
static inline uint16_t
take_slot(struct str *val)
{
	const uint8_t *p = (const uint8_t *)val->p;

	if (val->len < SLOT_BYTES) {
		*val = STR_NONE;
		return 0;
	}
	*val = str_of(p + SLOT_BYTES, val->len - SLOT_BYTES);
	return (uint16_t)(p[0] << 8 | p[1]);
}

static void
report(struct kv *kv, struct str key, struct str *row)
{
	*row = STR_NONE;
	if (!kv->inspects)
		st_checksums_report(kv->checksums, key);
}

static inline bool
is_slot_of(struct str stored_key, uint16_t slot)
{
	return slot & CL_SLOT_INTERLEAVED ||
	       !cl_key_is_interleaved(stored_key) || mutate("slot_bit_ignored");
}

/* As st_checksum_verify, for a row that may have no checksum. */
static inline bool
verify(struct str stored_key, uint16_t *slot, struct str *row)
{
	return st_has_checksum(*row) ? st_checksum_verify(stored_key, slot, row)
				     : is_slot_of(stored_key, *slot);
}

void
kv_need_row(struct kv *kv, struct str row)
{
	kv->corrupt |= !row.len;
}

enum engine_result
kv_result(const struct kv *kv, enum engine_kind kind)
{
	if (kv->aborted)
		return ENGINE_ABORT;
	return kv->corrupt && kind == ENGINE_READ ? ENGINE_CORRUPT : ENGINE_OK;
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

static bool
get_row(struct kv *kv, struct str key, struct str *row)
{
	bool interleaved = cl_key_is_interleaved(key);
	struct str stored = key;
	uint16_t slot;

	if (interleaved && kv->cached.serves_gets &&
	    st_segments_get(&kv->cached, key, row))
		return true;
	if (interleaved)
		stored = stored_key(kv, &kv->key, key);
	if (!kv->ops->get(kv, KV_ROWS, stored, row))
		return false;
	slot = interleaved ? take_slot(row) : 0;
	if (!verify(stored, &slot, row)) {
		report(kv, key, row);
		kv_need_row(kv, *row);
	} else if (interleaved) {
		(void)cover(kv, key, row, kv->tombstone);
	}
	return true;
}

bool
kv_get(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	ASSERT(f < KV_FILES && key.len > 0);
	*val = STR_NONE;
	if (f == KV_ROWS && !kv->is_view)
		return get_row(kv, key, val);
	if (!has_slots(kv, f) || !cl_key_is_interleaved(key))
		return ops_of(kv, f)->get(kv, f, key, val);
	if (!ops_of(kv, f)->get(kv, f, stored_key(kv, &kv->key, key), val))
		return false;
	(void)take_slot(val);
	return true;
}

bool
kv_get_exact(struct kv *kv, enum kv_file f, struct str key, struct str *val)
{
	if (!has_slots(kv, f) || !cl_key_is_interleaved(key))
		return kv_get(kv, f, key, val);
	if (!ops_of(kv, f)->get(kv, f, stored_key(kv, &kv->key, key), val) ||
	    take_slot(val) != cl_key_slot_of(key))
		return false;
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
	bool interleaved = has_slots(kv, f) && cl_key_is_interleaved(key);
	/* A value that is no row may look as if it had a checksum. */
	bool sums = f == KV_ROWS && (st_checksums_enabled(kv->checksums) ||
					st_has_checksum(val));
	uint16_t slot = interleaved ? cl_key_slot_of(key) : 0;

	ASSERT(f < KV_FILES && key.len > 0);
	if (is_cacheable(f, key))
		st_segments_write(&kv->cached, key, key);
	if (f == KV_ROWS && interleaved)
		st_gaps_write(&kv->gaps, key);
	if (interleaved || sums) {
		struct buf *b = emptied(kv, &kv->value);

		if (interleaved) {
			buf_be16(b, slot);
			key = stored_key(kv, &kv->key, key);
		}
		if (sums)
			buf_le32(b, st_checksum(key, slot, val));
		buf_str(b, val);
		val = buf_view(b);
	}
	ops_of(kv, f)->put(kv, f, key, val);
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

	ASSERT(f != KV_INDEX);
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
	ops_of(kv, f)->del(kv, f, key);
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
		ops_of(kv, f)->del_range(kv, f, from, to);
}

struct kv_cur *
kv_open(struct kv *kv, enum kv_file f)
{
	struct kv_cur *c;

	ASSERT(f < KV_FILES);
	c = ops_of(kv, f)->open(kv, f);
	c->kv = kv;
	c->file = f;
	kv->buffered.walks += f == KV_INDEX || f == KV_HISTORY;
	c->has_slots = has_slots(kv, f);
	c->key = (struct buf){.len = 0};
	c->steps = c->moves = 0;
	c->walk = NULL;
	return c;
}

/* Only damage stores an interleaved key with a slot. No lookup finds it, and a
 * walk that resumed at it would go back to the other keys of its table. */
static inline bool
is_unreachable(struct str key)
{
	return cl_key_is_interleaved(key) &&
	       cl_key_slot_of(key) != CL_SLOT_INTERLEAVED &&
	       !mutate("unreachable_key_read");
}

/* Gives the key at which the cursor has arrived its slot back, and verifies a
 * row. Returns false if only unreachable keys lie in the cursor's direction. */
static bool
restore(struct kv_cur *c, bool forward, struct str *k, struct str *v)
{
	bool interleaved, sound = true;
	uint16_t slot;

	c->covered = false;
	if (!c->has_slots)
		return true;
	while (is_unreachable(*k))
		if (!(forward ? c->ops->next : c->ops->prev)(c, k, v))
			return false;
	interleaved = cl_key_is_interleaved(*k);
	slot = interleaved ? take_slot(v) : 0;
	if (c->file == KV_ROWS)
		sound = verify(*k, &slot, v);
	else if (!is_slot_of(*k, slot))
		*v = STR_NONE;
	if (interleaved) {
		const uint8_t field[] = {
		    (uint8_t)(k->p[SLOT_AT] | slot >> 8), (uint8_t)slot};

		if (c->key.cap < k->len)
			(void)buf_reserve(emptied(c->kv, &c->key), k->len);
		c->key.len = k->len;
		memcpy(c->key.p, k->p, k->len);
		memcpy(c->key.p + SLOT_AT, field, sizeof field);
		k->p = (const char *)c->key.p;
	}
	if (!sound)
		report(c->kv, *k, v);
	c->stored = *v;
	c->covered = interleaved && c->file == KV_ROWS &&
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
	c->steps = 0;
	c->moves += 2;
	return c->ops->seek(c, seek_key(c, key), k, v) &&
	       restore(c, true, k, v);
}

bool
kv_seek_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	c->steps = 0;
	c->moves += 2;
	return c->ops->seek_before(c, seek_key(c, key), k, v) &&
	       restore(c, false, k, v);
}

static inline bool
stepped(struct kv_cur *c, bool forward, struct str *k, struct str *v)
{
	c->moves++;
	if (c->has_slots && kv_is_disk_bound(c->kv))
		kv_read_ahead(c, forward, *k, k->len + v->len);
	return restore(c, forward, k, v);
}

bool
kv_next(struct kv_cur *c, struct str *k, struct str *v)
{
	return c->ops->next(c, k, v) && stepped(c, true, k, v);
}

bool
kv_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	return c->ops->prev(c, k, v) && stepped(c, false, k, v);
}

void
kv_replace(struct kv_cur *c, struct str key, struct str val)
{
	ASSERT(c->file != KV_INDEX);
	c->kv->at_key = c;
	store(c->kv, c->file, key, val);
	c->kv->at_key = NULL;
	uncover(c->kv, c->file, key, val);
}

void
kv_close(struct kv_cur *c)
{
	if (c->file == KV_INDEX || c->file == KV_HISTORY)
		c->kv->buffered.walks--;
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

/* ---- corrupt rows ---- */

static struct str
row_key_as_stored(struct kv *kv, struct str key)
{
	return cl_key_is_interleaved(key) ? stored_key(kv, &kv->key, key) : key;
}

bool
kv_get_corrupt(struct kv *kv, struct str key, struct str *stored)
{
	struct str row;
	uint16_t slot;

	key = row_key_as_stored(kv, key);
	if (!kv->ops->get(kv, KV_ROWS, key, stored))
		return false;
	slot = cl_key_is_interleaved(key) ? take_slot(stored) : 0;
	row = *stored;
	return !verify(key, &slot, &row) || !row.len;
}

void
kv_put_corrupt(struct kv *kv, struct str key, struct str stored)
{
	struct buf *b = emptied(kv, &kv->value);

	st_segments_write(&kv->cached, key, key);
	if (cl_key_is_interleaved(key)) {
		st_gaps_write(&kv->gaps, key);
		buf_be16(b, cl_key_slot_of(key));
	}
	buf_str(b, stored);
	kv->ops->put(kv, KV_ROWS, row_key_as_stored(kv, key), buf_view(b));
}

uint32_t
kv_row_checksum(struct kv *kv, struct str key, struct str row)
{
	return st_checksum(row_key_as_stored(kv, key),
	    cl_key_is_interleaved(key) ? cl_key_slot_of(key) : 0, row);
}

/* ---- records as they are stored ---- */

struct kv_cur *
kv_open_stored(struct kv *kv, enum kv_file f)
{
	struct kv_cur *c = kv_open(kv, f);

	ASSERT(!kv->is_view);
	c->has_slots = false;
	return c;
}

void
kv_del_stored(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	struct str now;

	if (!ops_of(kv, f)->get(kv, f, key, &now) || !str_eq(now, val))
		return;
	if (is_cacheable(f, key))
		st_segments_write(&kv->cached, key, key);
	ops_of(kv, f)->del(kv, f, key);
}

bool
kv_checksum_matches(struct str key, struct str val)
{
	uint16_t slot = cl_key_is_interleaved(key) ? take_slot(&val) : 0;
	struct cur c = cur_of(val);
	uint32_t sum = cur_le32(&c);

	return cur_ok(&c) && sum == st_checksum(key, slot, str_of(c.p, c.left));
}
