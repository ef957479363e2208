/* The rows of one slot that an index has in a scan's ranges, in the order of
 * their primary keys.  Between two slices a row may get another place in the
 * index, before or behind where the scan stands, but it keeps its primary key:
 * so it is met once (S29).
 *
 * Each slice walks all of the ranges for the lowest keys that are left. Where
 * that costs too much, the slot's rows are read instead, and asked for their
 * places. */
#include <endian.h>
#include <stdlib.h>

#include "cluster/key.h"
#include "storage/read/scan_int.h"

#define STEPS_MAX  (1u << 18) /* of one walk */
#define STEP_BYTES 128u       /* of a key that is kept: one step more */
/* So many rows are read, one after the other, for what a row by its key costs.
 */
#define ROWS_A_STEP 8u
/* So many slices have all of the longest walk, if their pages take it. */
#define SLICES   32u
#define KEYS_MAX (STEPS_MAX / SLICES)

/* The lowest primary keys above `after`. */
struct lowest {
	struct arena *arena;
	struct str after;
	struct str *keys; /* of rows; room for twice as many as are wanted */
	uint32_t n, wanted;
	struct str bound; /* none above it is needed; empty: all are */
	struct buf
	    value; /* the columns of the last entry, if it was of no use */
	uint64_t steps, steps_max;
};

int
st_scan_by_bytes(const void *x, const void *y)
{
	return str_cmp(str_skip(*(const struct str *)x, CL_KEY_PREFIX),
	    str_skip(*(const struct str *)y, CL_KEY_PREFIX));
}

static void
prune(struct lowest *l)
{
	qsort(l->keys, l->n, sizeof *l->keys, st_scan_by_bytes);
	if (l->n < l->wanted)
		return;
	l->n = l->wanted;
	l->bound = str_skip(l->keys[l->n - 1], CL_KEY_PREFIX);
}

static struct str
row_key(const struct st_scan *s, struct arena *a, uint16_t slot, struct str pk)
{
	uint8_t *key = arena_alloc_raw(a, CL_KEY_PREFIX + pk.len);
	uint32_t table = htobe32(s->m->table);

	slot = htobe16(slot);
	memcpy(key, &table, sizeof table);
	memcpy(key + sizeof table, &slot, sizeof slot);
	if (pk.len)
		memcpy(key + CL_KEY_PREFIX, pk.p, pk.len);
	return str_of(key, CL_KEY_PREFIX + pk.len);
}

/* Below 0: the key is done; above: it is for a later slice; 0: it is kept, if
 * its slot is asked for. */
static int
offer(const struct st_scan *s, struct lowest *l, uint16_t slot, struct str pk)
{
	l->steps++;
	if (str_cmp(pk, l->after) <= 0)
		return -1;
	if (l->bound.len && str_cmp(pk, l->bound) > 0)
		return 1;
	if (!st_scan_asks_for(s, slot))
		return 0;
	l->steps += pk.len / STEP_BYTES;
	l->keys[l->n++] = row_key(s, l->arena, slot, pk);
	if (l->n == (l->bound.len ? 2 : 1) * l->wanted)
		prune(l);
	return 0;
}

/* Entries of one value are in the order of primary keys: on to the first of
 * them that is not done, or to the next value. */
static void
skip_value(struct st_scan *s, struct st_scan_range *r, const struct lowest *l,
    bool all)
{
	struct buf to;

	arena_reset(s->row);
	buf_init(&to, s->row);
	buf_put(&to, r->lo.p, CL_KEY_PREFIX);
	buf_str(&to, buf_view(&l->value));
	if (!all)
		buf_str(&to, l->after);
	st_scan_range_seek(s, r,
	    (all ? cl_key_after_prefix : cl_key_after)(s->row, buf_view(&to)));
}

/* False: there are too many entries, or one is malformed. A seek costs many
 * steps, so it is for a value that has a second entry of no use. */
static bool
gather(struct st_scan *s, struct st_scan_range *r, struct lowest *l)
{
	while (r->live) {
		struct str value;
		size_t columns;
		int use;

		if (l->steps > l->steps_max ||
		    !st_scan_columns(s, r->key, r->value, &columns))
			return false;
		value = str_of(r->key.p + CL_KEY_PREFIX, columns);
		use = offer(s, l, cl_key_slot_of(r->key),
		    str_skip(r->key, CL_KEY_PREFIX + columns));
		if (use && value.len && str_eq(value, buf_view(&l->value))) {
			l->steps += ROWS_A_STEP;
			skip_value(s, r, l, use > 0);
			continue;
		}
		l->value.len = 0;
		buf_str(&l->value, use ? value : STR_NONE);
		st_scan_range_next(s, r);
	}
	prune(l);
	return true;
}

static uint64_t
at_most(uint64_t n, uint64_t max)
{
	return n < max ? n : max;
}

static bool
find_lowest(struct kv *kv, struct st_scan_slice *sl, struct lowest *l)
{
	struct st_scan *s = sl->scan;
	struct st_scan_range r = {.slot = s->at.slot};
	bool found;

	st_scan_range_open(kv, sl, &r, NULL, false);
	l->arena = sl->arena;
	l->after = s->at.begun ? s->at.key : STR_NONE;
	buf_init(&l->value, sl->arena);
	l->steps_max =
	    at_most(st_scan_slot_rows(sl, kv, r.slot) / ROWS_A_STEP, STEPS_MAX);
	l->wanted =
	    (uint32_t)at_most(sl->rows_max + l->steps_max / SLICES, KEYS_MAX);
	l->keys = NEW_N(sl->arena, struct str, 2 * l->wanted);
	found = gather(s, &r, l);
	kv_close(r.cur);
	return found;
}

static bool
take_lowest(struct kv *kv, struct st_scan_slice *sl,
    const struct ex_index *keys, const struct lowest *l)
{
	struct st_scan *s = sl->scan;

	/* The walk is not to be repeated for a few rows. */
	sl->rows_max = l->wanted;
	sl->until_us = world_mono_us(s->node->world) + ST_SCAN_SLICE_US;
	for (uint32_t i = 0; i < l->n; i++) {
		struct str key = l->keys[i], row;

		if (kv_get(kv, KV_ROWS, key, &row))
			st_scan_take_if(s, kv, keys, key, row);
		else
			s->astray += !kv_failed(kv);
		if (st_scan_slice_ends(sl, i + 1)) {
			st_scan_stand_at(s, s->at.slot, key);
			return false;
		}
	}
	return true;
}

static bool
take_all(struct kv *kv, struct st_scan_slice *sl, const struct ex_index *keys)
{
	struct st_scan *s = sl->scan;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str from =
	    row_key(s, sl->arena, st_scan_walk_slot(s, s->at.slot),
		s->at.begun ? s->at.key : STR_NONE);
	uint64_t looked = 0;
	struct str k, v;
	bool more;

	if (s->at.begun)
		from = cl_key_after(sl->arena, from);
	more = kv_seek(c, from, &k, &v);
	while ((more = more && st_scan_same_walk(s, k, from))) {
		st_scan_take_if(s, kv, keys, k, v);
		if (st_scan_slice_ends(sl, ++looked)) {
			st_scan_stand_at(s, s->at.slot, k);
			break;
		}
		more = kv_next(c, &k, &v);
	}
	kv_close(c);
	return !more;
}

bool
st_scan_by_keys(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	struct lowest l = {.n = 0};
	struct ex_index *keys;
	struct err *e = ex_index_open(sl->arena, s->table, s->index, &keys);

	if (e) {
		s->err = err_copy(s->job, e);
		return false;
	}
	if (!s->at.by_rows && find_lowest(kv, sl, &l))
		return take_lowest(kv, sl, keys, &l);
	s->at.by_rows = true;
	return !s->err && take_all(kv, sl, keys);
}
