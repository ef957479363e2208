/* An unordered scan by primary key that visits only candidate rows: those that
 * have a key in one of some ranges of the primary key or of local indexes.
 * Hints ask for an intersection instead, or for ranges after the first column.
 *
 * One engine transaction lists a slot's candidates from all indexes, and their
 * rows are read in primary key order. So a row that moves between two of the
 * ranges is found exactly once. If the candidates are many, or an index is not
 * complete here, the slot is read in full. */
#include <xxhash.h>

#include "cluster/chunk.h"
#include "cluster/key.h"
#include "cluster/scan_hints.h"
#include "expr/inverted/inverted.h"
#include "storage/read/scan_postings.h"
#include "storage/rows/folded.h"

#define KEY_BYTES_MAX (16u << 20)
#define KEYS_FREE     16u /* however few rows the slot has */
#define KEYS_PER_WORD 16u /* of a full Bloom filter */

struct keys {
	uint64_t seen, seen_max;
	size_t bytes;
	/* An intersection has Bloom filters of the keys that all earlier
	 * indexes have, and of those among them that this one has. A false
	 * positive is only one more candidate. */
	uint64_t *earlier, *common;
	size_t words;
};

/* Returns whether the key is a candidate, which only the last index decides. */
static bool
intersect(struct keys *k, struct str pk)
{
	uint64_t hash = XXH3_64bits(pk.p, pk.len);
	uint64_t bits = UINT64_C(1) << (hash & 63) | UINT64_C(1)
							 << (hash >> 6 & 63);
	size_t at = (hash >> 32) * k->words >> 32;

	if (k->earlier && (k->earlier[at] & bits) != bits)
		return false;
	if (k->common)
		k->common[at] |= bits;
	return !k->common;
}

/* Returns false if there are too many keys. */
static bool
offer(struct st_scan *s, struct keys *k, uint16_t slot, struct str pk)
{
	if (++k->seen > k->seen_max || k->bytes > KEY_BYTES_MAX)
		return false;
	if ((!k->words || intersect(k, pk)) && st_scan_in_ranges(s, pk) &&
	    !st_scan_list_offer(s, slot, pk))
		k->bytes += pk.len;
	return true;
}

static struct str
engine_key(struct st_scan *s, uint32_t index, struct str first, struct str rest)
{
	struct buf b;

	arena_reset(s->row);
	buf_init(&b, s->row);
	cl_key_prefix(
	    &b, index ? index : s->m->table, st_scan_walk_slot(s, s->at.slot));
	buf_str(&b, first);
	buf_str(&b, rest);
	return buf_view(&b);
}

/* The range applies to what follows `first` in the keys that begin with it. */
static bool
collect_range(struct st_scan *s, struct kv_cur *c, struct str first,
    const struct cl_index_range *r, struct keys *k)
{
	struct str from = engine_key(s, r->index, first, r->start), key, value;

	for (bool more = kv_seek(c, from, &key, &value);
	     more && st_scan_same_walk(s, key, from);
	     more = kv_next(c, &key, &value)) {
		struct str rest = str_skip(key, CL_KEY_PREFIX);
		size_t columns = 0;

		if (!str_has_prefix(rest, first) ||
		    (r->end.len &&
			str_cmp(str_skip(rest, first.len), r->end) >= 0))
			break;
		if (r->index && st_scan_pass_filler(s, key, value)) {
			if (++k->seen > k->seen_max)
				return false;
			continue;
		}
		if ((r->index && !st_scan_columns(s, key, value, &columns)) ||
		    !offer(s, k, cl_key_slot_of(key), str_skip(rest, columns)))
			return false;
	}
	return true;
}

/* Copies the bytes of a key's first column. */
static bool
read_first(struct st_scan *s, uint32_t index, struct str key, struct buf *out)
{
	struct cl_key_order order = CL_KEY_ASC;
	uint32_t type = cl_table_column_id(s->table, s->table->pkey[0])->type;
	struct cur c = cur_of(key);
	struct val v;

	if (index) {
		const struct cl_index_column *col =
		    cl_catalog_index(s->catalog, index)->columns;

		order.desc = col->desc;
		order.nulls_first = col->nulls_first;
		type = col->type;
	}
	if (s->table->open || !ex_key_get(&c, order, s->row, type, &v))
		return false;
	out->len = 0;
	buf_put(out, key.p, key.len - c.left);
	return true;
}

/* Collects n ranges of one index under each value of its first column. */
static bool
collect_skipping(struct st_scan *s, struct kv_cur *c,
    const struct cl_index_range *r, uint32_t n, struct keys *k)
{
	struct str from = engine_key(s, r->index, STR_NONE, STR_NONE), key,
		   value;
	struct str walk = arena_str(s->slice, from);
	struct buf first;

	buf_init(&first, s->slice);
	while (kv_seek(c, from, &key, &value) &&
	       st_scan_same_walk(s, key, walk) &&
	       (r->index || !cl_key_is_chunk(key))) {
		k->seen += (n + 1) * CL_SEEK_ENTRIES;
		if (k->seen > k->seen_max ||
		    !read_first(
			s, r->index, str_skip(key, CL_KEY_PREFIX), &first))
			return false;
		for (uint32_t i = 0; i < n; i++)
			if (!collect_range(s, c, buf_view(&first), &r[i], k))
				return false;
		from = cl_key_after_prefix(s->row,
		    engine_key(s, r->index, buf_view(&first), STR_NONE));
	}
	return true;
}

static bool
collect_index(struct st_scan *s, struct kv_cur *c,
    const struct cl_index_range *r, uint32_t n, struct keys *k)
{
	if (s->m->hints & CL_HINT_SKIP_FIRST)
		return collect_skipping(s, c, r, n, k);
	for (uint32_t i = 0; i < n; i++)
		if (!collect_range(s, c, STR_NONE, &r[i], k))
			return false;
	return true;
}

/* Prepares the filters of an intersection for the next index. */
static void
turn_filters(struct st_scan *s, struct keys *k, bool last)
{
	uint64_t *spare = k->earlier;

	k->words = k->seen_max / KEYS_PER_WORD + 1;
	k->earlier = k->common;
	k->common = last    ? NULL
		    : spare ? memset(spare, 0, k->words * sizeof *spare)
			    : NEW_N(s->slice, uint64_t, k->words);
}

static bool
is_complete(struct st_scan *s, struct kv *kv, uint32_t index)
{
	struct str text;

	return st_scan_index_state(s, kv, index, s->at.slot, &text) ==
	       ST_INDEX_WHOLE;
}

/* The `start` of an inverted index's range is a term request. */
static bool
collect_terms(struct st_scan_slice *sl, struct kv *kv,
    const struct cl_index_range *r, struct keys *k)
{
	struct st_scan *s = sl->scan;
	struct st_scan_terms terms = {
	    .index = cl_catalog_index(s->catalog, r->index)};
	enum st_postings_step step;
	struct st_postings p;
	bool ok;

	if (ex_term_request_decode(sl->arena, r->start, &terms.request))
		return false;
	terms.current = ex_inverted_is_current(sl->arena, terms.index);
	s->terms = &terms;
	ok = st_postings_open(&p, kv, sl, &terms.request.query);
	k->seen += p.listed + p.n_leaves;
	while (ok && (step = st_postings_next(&p)) != ST_POSTINGS_END) {
		struct str key = buf_view(&p.key);

		ok = step == ST_POSTINGS_FOUND
			 ? offer(s, k, cl_key_slot_of(key),
			       str_skip(key, CL_KEY_PREFIX))
			 : ++k->seen <= k->seen_max;
	}
	st_postings_close(&p);
	s->terms = NULL;
	return ok && k->seen <= k->seen_max;
}

static bool
collect(struct st_scan_slice *sl, struct kv *kv, struct keys *k)
{
	struct st_scan *s = sl->scan;
	const struct cl_index_range *r = s->candidates;
	bool ok = true;

	for (uint32_t i = 0, end; ok && i < s->n_candidates; i = end) {
		uint32_t index = r[i].index;
		struct kv_cur *c;

		if (index && !is_complete(s, kv, index))
			return false;
		for (end = i; end < s->n_candidates && r[end].index == index;)
			end++;
		if (s->m->hints & CL_HINT_INTERSECT)
			turn_filters(s, k, end == s->n_candidates);
		if (index && cl_catalog_index(s->catalog, index)->inverted) {
			while (ok && i < end)
				ok = collect_terms(sl, kv, &r[i++], k);
			continue;
		}
		c = index ? st_index_cursor(
				kv, cl_catalog_index(s->catalog, index))
			  : kv_open(kv, KV_ROWS);
		ok = collect_index(s, c, &r[i], end - i, k);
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
		k.seen_max += rows / CL_LISTED_SHARE;
		if (k.seen_max > CL_LISTED_MAX)
			k.seen_max = CL_LISTED_MAX;
		st_scan_list_begin(s, UINT32_MAX);
		s->at.by_rows =
		    s->n_candidates > rows + KEYS_FREE || !collect(sl, kv, &k);
	}
	done = !s->at.by_rows && st_scan_list_take(kv, sl, NULL, &taken);
	*looked += k.seen;
	return done;
}
