/* An unordered scan by primary key that visits only candidate rows: those that
 * have a key in one of some ranges of the primary key or of local indexes.
 *
 * One engine transaction lists a slot's candidates from all indexes, and their
 * rows are read in primary key order. So a row that moves between two of the
 * ranges is found exactly once. If the candidates are many, or an index is not
 * complete here, the slot is read in full. */
#include "cluster/key.h"
#include "storage/read/scan_postings.h"

#define KEYS_MAX       (1u << 18)
#define KEY_BYTES_MAX  (16u << 20)
#define KEYS_FREE      16u /* however few rows the slot has */
#define ROWS_PER_POINT 4u  /* read in sequence for the cost of one by key */

struct keys {
	uint64_t seen, seen_max;
	size_t bytes;
};

/* Returns false if there are too many keys. */
static bool
offer(struct st_scan *s, struct keys *k, uint16_t slot, struct str pk)
{
	if (++k->seen > k->seen_max || k->bytes > KEY_BYTES_MAX)
		return false;
	if (st_scan_in_ranges(s, pk) && !st_scan_list_offer(s, slot, pk))
		k->bytes += pk.len;
	return true;
}

static bool
collect_range(struct st_scan *s, struct kv_cur *c,
    const struct cl_index_range *r, struct keys *k)
{
	struct str from, key, value;
	struct buf b;

	arena_reset(s->row);
	buf_init(&b, s->row);
	cl_key_prefix(&b, r->index ? r->index : s->m->table,
	    st_scan_walk_slot(s, s->at.slot));
	buf_str(&b, r->start);
	from = buf_view(&b);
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

bool
st_scan_candidates(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct keys k = {.seen_max = KEYS_FREE};
	uint64_t rows, taken = 0;
	bool done;

	if (s->terms)
		return st_scan_by_terms(kv, sl, looked);
	if (!st_scan_list_goes_on(s)) {
		rows = st_scan_slot_rows(sl, kv, s->at.slot);
		if (!rows)
			return true;
		k.seen_max += rows / ROWS_PER_POINT;
		if (k.seen_max > KEYS_MAX)
			k.seen_max = KEYS_MAX;
		st_scan_list_begin(s, UINT32_MAX);
		s->at.by_rows =
		    s->n_candidates > rows + KEYS_FREE || !collect(s, kv, &k);
	}
	done = !s->at.by_rows && st_scan_list_take(kv, sl, NULL, &taken);
	*looked += k.seen;
	return done;
}
