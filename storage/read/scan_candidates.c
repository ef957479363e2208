/* An unordered scan by primary key that visits only candidate rows: those that
 * have a key in one of some ranges of the primary key or of local indexes.
 *
 * Each slice collects a slot's candidates from all indexes and reads their rows
 * in one engine transaction, in primary key order. So a row that moves between
 * two of the ranges is found exactly once. If the candidates are many, or an
 * index is not complete here, the slot is read in full. */
#include <stdlib.h>

#include "cluster/key.h"
#include "storage/read/scan_int.h"

#define KEYS_MAX       16384u
#define KEY_BYTES_MAX  (4u << 20)
#define KEYS_FREE      16u /* however few rows the slot has */
#define ROWS_PER_POINT 4u  /* read in sequence for the cost of one by key */

struct keys {
	struct arena *arena;
	struct str *items;
	uint32_t n, cap;
	uint64_t seen, seen_max;
	size_t bytes;
};

static struct str
prefixed(struct st_scan *s, struct arena *a, uint32_t id, uint16_t slot,
    struct str rest)
{
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, id ? id : s->m->table, slot);
	buf_str(&b, rest);
	return buf_view(&b);
}

/* Returns false if there are too many keys. */
static bool
offer(struct st_scan *s, struct keys *k, uint16_t slot, struct str pk)
{
	if (++k->seen > k->seen_max || k->bytes > KEY_BYTES_MAX)
		return false;
	if ((s->at.begun && str_cmp(pk, s->at.key) <= 0) ||
	    !st_scan_asks_for(s, slot) || !st_scan_in_ranges(s, pk))
		return true;
	k->items =
	    arena_more(k->arena, k->items, k->n, &k->cap, sizeof *k->items);
	k->items[k->n++] = prefixed(s, k->arena, 0, slot, pk);
	k->bytes += pk.len;
	return true;
}

static bool
collect_range(struct st_scan *s, struct kv_cur *c,
    const struct cl_index_range *r, struct keys *k)
{
	struct str from, key, value;

	arena_reset(s->row);
	from = prefixed(
	    s, s->row, r->index, st_scan_walk_slot(s, s->at.slot), r->start);
	for (bool more = kv_seek(c, from, &key, &value);
	     more && st_scan_same_walk(s, key, from);
	     more = kv_next(c, &key, &value)) {
		struct str rest = str_skip(key, CL_KEY_PREFIX);
		size_t columns = 0;

		if (r->end.len && str_cmp(rest, r->end) >= 0)
			break;
		if ((r->index && !st_scan_columns(s, key, value, &columns)) ||
		    !offer(s, k, cl_key_slot_of(key), str_skip(rest, columns)))
			return false;
	}
	return true;
}

static bool
is_complete(struct st_scan *s, struct kv *kv, uint32_t index)
{
	struct str text;

	return st_scan_index_state(s, kv, index, s->at.slot, &text) ==
	       ST_INDEX_WHOLE;
}

static bool
collect(struct st_scan *s, struct kv *kv, struct keys *k)
{
	const struct cl_index_range *r = s->candidates;
	bool ok = true;

	for (uint32_t i = 0; ok && i < s->n_candidates;) {
		uint32_t index = r[i].index;
		struct kv_cur *c;

		if (index && !is_complete(s, kv, index))
			return false;
		c = kv_open(kv, index ? KV_INDEX : KV_ROWS);
		for (; ok && i < s->n_candidates && r[i].index == index; i++)
			ok = collect_range(s, c, &r[i], k);
		kv_close(c);
	}
	return ok;
}

/* Returns true when the slot is done. */
static bool
take_keys(struct st_scan *s, struct kv *kv, const struct keys *k)
{
	for (uint32_t i = 0; i < k->n; i++) {
		struct str row;

		if (i && str_eq(k->items[i - 1], k->items[i]))
			continue;
		if (kv_get(kv, KV_ROWS, k->items[i], &row))
			st_scan_take(s, kv, k->items[i], row);
		if (st_scan_page_ends(s)) {
			st_scan_stand_at(s, s->at.slot, k->items[i]);
			return false;
		}
	}
	return true;
}

bool
st_scan_candidates(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	uint64_t rows = st_scan_slot_rows(sl, kv, s->at.slot);
	struct keys k = {.seen_max = KEYS_FREE + rows / ROWS_PER_POINT};
	bool done = false;

	if (!rows)
		return true;
	if (k.seen_max > KEYS_MAX)
		k.seen_max = KEYS_MAX;
	k.arena = arena_new(sl->arena, "candidates");
	s->at.by_rows =
	    s->n_candidates > rows + KEYS_FREE || !collect(s, kv, &k);
	if (!s->at.by_rows) {
		if (k.n > 1)
			qsort(k.items, k.n, sizeof *k.items, st_scan_by_bytes);
		done = take_keys(s, kv, &k);
	}
	*looked += k.seen;
	arena_free(k.arena);
	return done;
}
