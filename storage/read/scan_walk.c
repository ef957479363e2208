/* Slices: short engine transactions, each of which seeks to where the one
 * before it ended. */
#include "storage/read/scan_series.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"
#include "storage/read/scan_prefetch.h"
#include "storage/read/scan_skip.h"
#include "storage/rows/folded.h"
#include "storage/rows/remains.h"

#define EXPENSIVE_US 50000u
/* A skip scan takes so many steps before it seeks, which costs more. */
#define SKIP_STEPS 2u

/* ---- the slots' ranges ---- */

/* The file that has most of the scan's keys. */
static enum kv_file
file_of(const struct st_scan *s, struct kv *kv)
{
	return s->index && !st_is_folded(kv, s->row, s->index) ? KV_INDEX
							       : KV_ROWS;
}

static struct str
range_key(struct st_scan *s, uint32_t slot, struct str rest)
{
	return st_key_of(s->row, s->index ? s->index->id : s->m->table,
	    st_scan_walk_slot(s, slot), rest);
}

/* Is the index filled in here, in that slot, as of this transaction? An answer
 * may not lack rows. */
static bool
is_ready(struct st_scan *s, struct kv *kv, uint32_t slot)
{
	enum st_index_state state;
	struct str text;

	if (!s->index || mutate("index_served_incomplete"))
		return true;
	state = st_scan_index_state(s, kv, s->index->id, slot, &text);
	if (state == ST_INDEX_FAILED)
		s->err = err_hint(
		    ERR(s->job, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"index \"%.*s\" cannot be used: %.*s",
			STR_FMT(s->index->name), STR_FMT(text)),
		    "Drop the index and create it again.");
	else if (state != ST_INDEX_WHOLE)
		s->unready = true;
	return state == ST_INDEX_WHOLE;
}

/* Where the cursor is to begin: at that key or, backwards, below it. `from`
 * (may be NULL) is the last key seen, `taken` whether this slot had it. */
static struct str
first_key(struct st_scan *s, const struct st_scan_range *r,
    const struct str *from, bool taken)
{
	bool reverse = s->m->flags & CL_SCAN_REVERSE;
	struct str bound = r->lo, seen;

	if (reverse)
		bound = range_key(s, r->slot, s->m->end);
	if (reverse && !s->m->end.len)
		bound = cl_key_after_prefix(s->row, bound);
	if (!from)
		return bound;
	seen = range_key(s, r->slot, *from);
	if (taken != reverse)
		seen = cl_key_after(s->row, seen);
	return (str_cmp(seen, bound) < 0) == reverse ? seen : bound;
}

static inline void
check_bounds(const struct st_scan *s, struct st_scan_range *r)
{
	const struct cl_scan *m = s->m;

	r->live = r->live && st_scan_same_walk(s, r->key, r->lo);
	if (r->live && m->flags & CL_SCAN_REVERSE)
		r->live =
		    str_cmp(str_skip(r->key, CL_KEY_PREFIX), m->start) >= 0;
	else if (r->live && m->end.len)
		r->live = str_cmp(str_skip(r->key, CL_KEY_PREFIX), m->end) < 0;
}

static bool
is_elsewhere(const struct st_scan *s, const struct st_scan_range *r, uint32_t i)
{
	return s->among_slots && s->among_slots[i] &&
	       s->among_slots[i] != 1u + s->m->slots[r->slot].slot;
}

/* As cl_ranges_at. A forward cursor is mostly in the same range or the next. */
static uint32_t
range_at(const struct st_scan *s, struct st_scan_range *r, struct str key)
{
	if (s->m->flags & CL_SCAN_REVERSE)
		return cl_ranges_at(s->among, s->n_among, key);
	for (uint32_t i = r->among_at; i < r->among_at + 2 && i < s->n_among;
	     i++)
		if (str_cmp(key, s->among[i].end) < 0)
			return r->among_at = i;
	return r->among_at = cl_ranges_at(s->among, s->n_among, key);
}

/* Before a seek to range i: requests the first pages of the ranges after it. */
static void
prefetch_ranges(struct st_scan *s, struct st_scan_range *r, uint32_t i)
{
	bool reverse = s->m->flags & CL_SCAN_REVERSE;
	uint32_t last = s->n_among - 1, at = reverse ? last - i : i;
	uint32_t end = at + st_scan_prefetch_depth(s);

	while (kv_look_ahead(
	    r->below, &r->among_ahead, at, 1 + (end < last ? end : last))) {
		i = reverse ? last - r->among_ahead : r->among_ahead;
		if (!is_elsewhere(s, r, i))
			kv_prefetch(r->below, file_of(s, r->below),
			    range_key(s, r->slot,
				reverse ? s->among[i].end : s->among[i].start));
	}
}

/* On to the next key that is wanted: what lies between two ranges is not looked
 * at, and ranges without a key cost nothing. */
static void
skip_unwanted(struct st_scan *s, struct st_scan_range *r)
{
	bool reverse = s->m->flags & CL_SCAN_REVERSE;

	while (s->n_among && r->live) {
		struct str rest = str_skip(r->key, CL_KEY_PREFIX);
		uint32_t i = range_at(s, r, rest);

		if (i < s->n_among && str_cmp(s->among[i].start, rest) <= 0)
			return;
		while (reverse && i > 0 && is_elsewhere(s, r, i - 1))
			i--;
		while (!reverse && i < s->n_among && is_elsewhere(s, r, i))
			i++;
		r->live = reverse ? i > 0 : i < s->n_among;
		if (r->live && s->listed && !s->series &&
		    kv_is_disk_bound(r->below))
			prefetch_ranges(s, r, i - reverse);
		if (r->live && reverse)
			r->live = kv_seek_before(r->cur,
			    range_key(s, r->slot, s->among[i - 1].end), &r->key,
			    &r->value);
		else if (r->live)
			r->live = kv_seek(r->cur,
			    range_key(s, r->slot, s->among[i].start), &r->key,
			    &r->value);
		check_bounds(s, r);
	}
}

void
st_scan_range_seek(struct st_scan *s, struct st_scan_range *r, struct str key)
{
	r->live = kv_seek(r->cur, key, &r->key, &r->value);
	check_bounds(s, r);
	skip_unwanted(s, r);
}

void
st_scan_range_open(struct kv *kv, struct st_scan_slice *sl,
    struct st_scan_range *r, const struct str *from, bool taken)
{
	struct st_scan *s = sl->scan;
	struct str first;

	r->cur = s->series  ? st_scan_series_cursor(kv, sl)
		 : s->index ? st_index_cursor(kv, s->index)
			    : kv_open(kv, KV_ROWS);
	r->lo = arena_str(sl->arena, range_key(s, r->slot, s->m->start));
	r->live = false;
	r->below = st_view_below(kv);
	r->among_at = r->among_ahead = 0;
	/* Where all rows are gone the engine passes by each deleted key, those
	 * of the slots behind it too, to find that there is none. */
	if (!s->ranged && !st_scan_slot_rows(sl, kv, r->slot))
		return;
	first = first_key(s, r, from, taken);
	r->live = s->m->flags & CL_SCAN_REVERSE
		      ? kv_seek_before(r->cur, first, &r->key, &r->value)
		      : kv_seek(r->cur, first, &r->key, &r->value);
	check_bounds(s, r);
	skip_unwanted(s, r);
}

void
st_scan_range_next(struct st_scan *s, struct st_scan_range *r)
{
	r->live = s->m->flags & CL_SCAN_REVERSE
		      ? kv_prev(r->cur, &r->key, &r->value)
		      : kv_next(r->cur, &r->key, &r->value);
	check_bounds(s, r);
	if (s->n_among)
		skip_unwanted(s, r);
}

/* Moves a skip scan past the prefix of an unwanted key. */
static void
pass_prefix(struct st_scan *s, const struct st_skipper *skipper,
    struct st_scan_range *r)
{
	struct str bound;

	for (unsigned i = 0; i < SKIP_STEPS; i++) {
		st_scan_range_next(s, r);
		if (!r->live || !st_skipper_passes(skipper, r->key))
			return;
	}
	bound = st_skipper_bound(skipper);
	r->live = bound.len &&
		  (s->m->flags & CL_SCAN_REVERSE ? kv_seek_before : kv_seek)(
		      r->cur, range_key(s, r->slot, bound), &r->key, &r->value);
	check_bounds(s, r);
	skip_unwanted(s, r);
}

/* ---- slices ---- */

bool
st_scan_slice_ends(const struct st_scan_slice *sl, uint64_t looked)
{
	const struct st_scan *s = sl->scan;

	if (st_scan_page_ends(s) || looked >= sl->rows_max)
		return true;
	if (looked % 64 == 63 || s->slow_rows)
		return world_mono_us(s->node->world) >= sl->until_us;
	/* The first rows tell whether their expressions are expensive.
	 * Otherwise a few rows are read at one moment, however long the slice
	 * was queued. */
	return looked - 1 < 2 && (s->filter || s->program) &&
	       world_mono_us(s->node->world) - sl->begun_us >= EXPENSIVE_US;
}

void
st_scan_stand_at(struct st_scan *s, uint32_t slot, struct str key)
{
	s->at.slot = slot;
	s->at.begun = true;
	s->at.key = arena_str(s->job, str_skip(key, CL_KEY_PREFIX));
}

/* Back to where it stood. */
static void
take_back(struct st_scan *s, const struct st_scan *before)
{
	struct cl_row *rows = s->rows; /* may have grown and moved */
	uint32_t cap = s->cap_rows;

	*s = *before;
	s->rows = rows;
	s->cap_rows = cap;
}

struct st_gap_walk
st_scan_gap_walk(const struct st_scan *s, struct kv *kv, struct kv_cur *c)
{
	return (struct st_gap_walk){.stored = st_view_cursor_below(c),
	    .reverse = s->m->flags & CL_SCAN_REVERSE,
	    .snapshot = kv->is_view ? s->as_of.stamp : 0,
	    .newest = st_history_newest(s->node->history, s->m->table),
	    .now = s->slice_stamp};
}

/* Moves on from a key that is done. Returns false if the slice ends there. */
static inline bool
advance(struct st_scan *s, struct st_scan_range *r, struct st_gap_walk *gaps)
{
	enum st_gap_step step =
	    gaps->stored && st_scan_is_tombstone(r->value)
		? st_gap_walk_pass(gaps, r->cur, &r->key, &r->value)
		: ST_GAP_STEP;

	if (step == ST_GAP_STEP) {
		st_scan_range_next(s, r);
	} else if (step != ST_GAP_RETRY) {
		r->live = step == ST_GAP_MOVED;
		check_bounds(s, r);
		skip_unwanted(s, r);
	}
	return step != ST_GAP_RETRY;
}

bool
st_scan_walk_cursor(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct st_scan_range r = {.slot = s->at.slot};
	struct st_skipper *skipper = st_skipper_new(s, sl->arena);
	bool fetches = s->index && !skipper;
	uint32_t prefetched = 0; /* of the next entries */
	struct st_gap_walk gaps = {.stored = NULL};

	st_scan_range_open(kv, sl, &r, s->at.begun ? &s->at.key : NULL, true);
	/* Unapplied rows may lie in a gap. */
	if (s->ranged && !s->index && !s->series && !s->as_of.unapplied)
		gaps = st_scan_gap_walk(s, kv, r.cur);
	while (r.live) {
		if (skipper && !st_skipper_wants(skipper, r.key)) {
			pass_prefix(s, skipper, &r);
			continue;
		}
		if (prefetched)
			prefetched--;
		else if (fetches && kv_is_disk_bound(r.below))
			prefetched = st_scan_prefetch_entries(sl, &r);
		if (!s->series || !st_scan_series_take(sl, &r, looked))
			st_scan_take(s, kv, r.key, r.value);
		if (st_scan_slice_ends(sl, ++*looked) ||
		    !advance(s, &r, &gaps)) {
			st_scan_stand_at(s, r.slot, r.key);
			break;
		}
	}
	st_gap_walk_end(&gaps);
	kv_close(r.cur);
	return !r.live;
}

/* A row keeps its place in an index only for one engine transaction. So a slot
 * is walked in that order at once, or else by primary keys (S29). */
static bool
walk_index(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	uint64_t rows_max = sl->rows_max, until_us = sl->until_us;

	/* take_back must not undo the rows of an earlier walk. */
	st_scan_drain(s);
	if (s->err || s->end || s->mismatch)
		return false;
	if (mutate("index_walked_in_pages"))
		return st_scan_walk_cursor(kv, sl, looked);
	if (s->pooled && s->entries_only && !s->at.begun) {
		sl->rows_max = ST_SCAN_STEPS_MAX;
		sl->until_us = WORLD_FOREVER;
	}
	if (!s->at.begun && (!s->pooled || s->entries_only)) {
		const struct st_scan before = *s;
		uint64_t own = 0;
		bool done;

		s->tentative = s->program != NULL;
		done = st_scan_walk_cursor(kv, sl, &own);
		st_scan_drain(s);
		*looked += own;
		if (done && s->tentative)
			st_scan_confirm(s, kv, before.n_rows, before.bytes);
		if (done || s->end || s->err || s->mismatch || s->as_of.why)
			return done;
		take_back(s, &before);
	}
	/* The rest takes too long for the node's loop. */
	if (s->ranged && !s->pooled) {
		s->pooled = true;
		return false;
	}
	sl->rows_max = rows_max;
	sl->until_us = until_us;
	*looked = UINT64_MAX; /* that is work enough for one slice */
	return st_scan_by_keys(kv, sl);
}

static bool
walk(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;

	if (s->index)
		return walk_index(kv, sl, looked);
	if (s->n_candidates && !s->at.by_rows) {
		bool done = st_scan_candidates(kv, sl, looked);

		if (!s->at.by_rows || s->err)
			return done;
	}
	return st_scan_walk_keys(kv, sl, looked);
}

/* Slot by slot, in the order they were asked for. */
static void
slice_by_slot(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	uint64_t looked = 0;

	while (s->at.slot < s->n_walks) {
		if (!is_ready(s, kv, s->at.slot) || !walk(kv, sl, &looked) ||
		    kv_failed(kv))
			return;
		s->at.slot++;
		s->at.begun = s->at.by_rows = false;
		/* Many ranges take their time, also when they are empty. */
		if (s->at.slot < s->n_walks &&
		    (looked >= sl->rows_max || st_scan_page_ends(s) ||
			((s->n_among || s->n_candidates ||
			     (s->index && looked)) &&
			    world_mono_us(s->node->world) >= sl->until_us)))
			return;
	}
	sl->finished = true;
}

/* Heap order: the next row by primary key, then slot. */
static bool
range_before(const struct st_scan *s, const struct st_scan_range *a,
    const struct st_scan_range *b)
{
	int r = str_cmp(
	    str_skip(a->key, CL_KEY_PREFIX), str_skip(b->key, CL_KEY_PREFIX));

	if (r == 0)
		r = a->slot < b->slot ? -1 : 1;
	return s->m->flags & CL_SCAN_REVERSE ? r > 0 : r < 0;
}

static void
sift_down(const struct st_scan *s, struct st_scan_range **heap, uint32_t n,
    uint32_t at)
{
	for (;;) {
		uint32_t kid = at * 2 + 1;
		struct st_scan_range *r = heap[at];

		if (kid >= n)
			return;
		if (kid + 1 < n && range_before(s, heap[kid + 1], heap[kid]))
			kid++;
		if (!range_before(s, heap[kid], r))
			return;
		heap[at] = heap[kid];
		heap[kid] = r;
		at = kid;
	}
}

static uint32_t
open_ranges(
    struct kv *kv, struct st_scan_slice *sl, struct st_scan_range **heap)
{
	struct st_scan *s = sl->scan;
	bool reverse = s->m->flags & CL_SCAN_REVERSE;
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->m->n_slots && !kv_failed(kv); i++) {
		struct st_scan_range *r = NEW(sl->arena, struct st_scan_range);
		/* Of equal keys the slots before the present one had theirs. */
		bool taken = reverse ? i >= s->at.slot : i <= s->at.slot;

		if (!is_ready(s, kv, i))
			return 0;
		r->slot = i;
		st_scan_range_open(
		    kv, sl, r, s->at.begun ? &s->at.key : NULL, taken);
		if (r->live)
			heap[n++] = r;
		else
			kv_close(r->cur);
	}
	for (uint32_t i = n / 2; i-- > 0;)
		sift_down(s, heap, n, i);
	return n;
}

static void
slice_merged(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	struct st_scan_range **heap =
	    NEW_N(sl->arena, struct st_scan_range *, s->m->n_slots + 1);
	struct st_skipper *skipper = st_skipper_new(s, sl->arena);
	uint32_t n = open_ranges(kv, sl, heap);
	uint64_t looked = 0;

	while (n && !kv_failed(kv)) {
		struct st_scan_range *r = heap[0];

		if (skipper && !st_skipper_wants(skipper, r->key)) {
			pass_prefix(s, skipper, r);
		} else {
			st_scan_take(s, kv, r->key, r->value);
			if (st_scan_slice_ends(sl, ++looked)) {
				st_scan_stand_at(s, r->slot, r->key);
				return;
			}
			st_scan_range_next(s, r);
		}
		if (!r->live)
			heap[0] = heap[--n];
		if (n)
			sift_down(s, heap, n, 0);
	}
	sl->finished = !kv_failed(kv) && !st_scan_page_ends(s);
}

/* Interleaved keys are in order already. */
static void
slice_ordered(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	uint64_t looked = 0;

	/* The first rows by an index are of one moment, however slow it is. */
	if (s->index && !s->at.begun)
		sl->until_us = WORLD_FOREVER;
	if (!s->ranged)
		slice_merged(kv, sl);
	else if (is_ready(s, kv, 0))
		sl->finished =
		    (s->terms ? walk : st_scan_walk_keys)(kv, sl, &looked) &&
		    !kv_failed(kv);
}

/* Answers count(*) of a whole table from the row counters, if it can. */
static bool
slice_counted(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	const struct cl_scan *m = s->m;
	uint64_t rows;

	if (!s->ranged || (m->flags & ~CL_SCAN_SOME) != CL_SCAN_COUNT ||
	    s->series || s->index || s->filter || s->listed ||
	    s->n_candidates || s->bounded || m->limit ||
	    (s->differs && !mutate("counted_past_snapshot")) ||
	    st_has_uncounted(kv, m->table))
		return false;
	if (s->n_owned && !mutate("counted_other_shards")) {
		sl->finished = st_scan_count_shards(kv, sl) && !kv_failed(kv);
		return true;
	}
	if (s->at.begun)
		return false;
	rows = st_scan_sum_counters(s, kv, true);
	if (rows == UINT64_MAX)
		return false;
	s->count = rows;
	sl->finished = !kv_failed(kv);
	return true;
}

/* Returns the transaction as the scan's snapshot sees it. */
static struct kv *
snapshot_view(struct kv *kv, struct st_scan_slice *sl)
{
	struct st_scan *s = sl->scan;
	struct ex_index *keys = NULL;
	struct err *e = NULL;

	s->differs = st_as_of_differs(&s->as_of, s->m->table);
	if (s->differs && s->index)
		e = ex_index_open(sl->arena, s->table, s->index, &keys);
	if (e)
		s->err = err_copy(s->job, e);
	s->index_keys = keys;
	return s->differs || (s->join && st_as_of_differs(
					     &s->as_of, s->program->join.table))
		   ? st_history_view(kv, sl->arena, &s->as_of, s->m->table)
		   : kv;
}

void
st_scan_slice(struct kv *kv, void *arg)
{
	struct st_scan_slice *sl = arg;
	struct st_scan *s = sl->scan;

	take_back(s, &sl->before);
	sl->finished = false;
	sl->begun_us = world_mono_us(s->node->world);
	/* The wait for a thread is not the slice's time. */
	if (s->pooled || sl->slow || sl->moved)
		s->slice_us = sl->begun_us;
	sl->until_us = s->slice_us + ST_SCAN_SLICE_US;
	if (sl->until_us > sl->begun_us + sl->length_us)
		sl->until_us = sl->begun_us + sl->length_us;
	sl->counters = (struct st_scan_counters){.cur = NULL};
	s->spoiled = sl->attempts++ && (s->program || s->list->divided);
	if (s->spoiled)
		return;
	s->matcher = NULL;
	arena_reset(sl->arena);
	arena_reset(s->row);
	kv->cached.serves_gets = !(s->m->flags & CL_SCAN_VERSIONS);
	kv->walked = st_scan_walk_length(s);
	kv = snapshot_view(kv, sl);
	if (s->err)
		return;
	/* The table has changed since is_slow looked. */
	if (s->index_keys && s->computed_index && !sl->slow) {
		s->pooled = true;
		return;
	}
	if (s->m->flags & CL_SCAN_ORDERED)
		slice_ordered(kv, sl);
	else if (!slice_counted(kv, sl))
		slice_by_slot(kv, sl);
	st_scan_drain(s);
	if (s->program && !s->err)
		st_scan_program_flush(s);
	if (s->series)
		st_scan_series_check(s);
	s->run_us += world_mono_us(s->node->world) - sl->begun_us;
}
