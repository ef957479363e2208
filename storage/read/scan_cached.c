/* Forward scans by primary key through the scan cache (engine/segments.h).
 *
 * The walk alternates between segments and a cursor, which reads the ranges
 * that have none. In a segment the filter's simple conjuncts select rows from
 * column vectors, and only these rows are looked at one by one. The
 * rows that have changed since it was filled are merged in by key. */
#include "base/metrics.h"
#include "base/mutate.h"
#include "expr/guarded.h"
#include "expr/pushdown/batch.h"
#include "expr/pushdown/groups.h"
#include "expr/pushdown/vector.h"
#include "expr/record/stored.h"
#include "storage/engine/kv.h"
#include "storage/read/scan_segments.h"
#include "storage/read/scan_series.h"

/* So many rows that vectors reject count as the work of reading one. */
#define SKIMMED_PER_ROW 16u
/* The first batch of a scan that may stop early. */
#define BATCH_FEW     64u
#define PREFETCH_ROWS 4u

struct walk {
	struct st_segment_walk cache;
	struct st_scan *scan;
	struct st_scan_slice *slice;
	struct kv *kv;
	uint64_t *looked;
	uint32_t batch_max;
	bool ended; /* the slice is over */
	/* Of the present segment. */
	const struct ex_vector **columns;
	uint16_t *batch;
	uint32_t n_batch;
	struct ex_selection selected;
	/* Of the selected rows: those that are done, and those that precede the
	 * next change. */
	uint32_t taken, stop;
};

/* ---- vectors ---- */

/* Returns NULL if a row is malformed, which reading that row then reports. */
static const struct ex_vector *
decode_column(struct walk *w, struct arena *a, const struct cl_column *c)
{
	const struct st_segment *g = w->cache.segment;
	struct arena *scratch = w->scan->row;
	const struct ex_reader *reader = ex_reader_new(scratch,
	    ex_table_unconverted(scratch, w->scan->table), &c->id, 1, NULL);
	struct val *vals = NEW_N(scratch, struct val, g->n);
	bool has_bytes = val_has_bytes(c->type);

	for (uint32_t i = 0; i < g->n; i++) {
		struct val *v = &vals[i];

		if (ex_reader_read(reader, scratch,
			str_skip(st_segment_key(g, i), CL_KEY_PREFIX),
			st_segment_value(g, i), v))
			return NULL;
		/* Sums are faster over numbers that lie side by side. */
		if (has_bytes && !v->null &&
		    (c->type == EX_NUMERIC ||
			(uintptr_t)v->u.s.p - (uintptr_t)g->bytes >=
			    g->offsets[2 * g->n]))
			v->u.s = arena_str(a, v->u.s);
		if (arena_bytes(a) > 2 * ST_SEGMENT_BYTES)
			return NULL;
	}
	return ex_vector_new(a, c->type, vals, g->n);
}

static const struct ex_vector *
vector_of(struct walk *w, const struct cl_column *c)
{
	const struct st_segment_part *found;
	struct st_segment_part *made;
	struct arena *a;
	struct buf name;

	arena_reset(w->scan->row);
	buf_init(&name, w->scan->row);
	buf_le32(&name, c->id);
	buf_le32(&name, c->type);
	buf_str(&name, c->missing);
	found = st_segment_part(w->cache.segment, buf_view(&name));
	if (found)
		return found->data;
	/* A few rows are cheaper to decode than a whole column. */
	if (w->n_batch * SKIMMED_PER_ROW < w->cache.segment->n ||
	    world_mono_us(w->scan->node->world) >=
		w->slice->until_us + ST_SCAN_SLICE_US ||
	    !st_segment_has_room(w->cache.job, w->cache.segment))
		return NULL;
	a = arena_new(NULL, "column vector");
	made = NEW(a, struct st_segment_part);
	made->arena = a;
	made->name = arena_str(a, buf_view(&name));
	made->data = decode_column(w, a, c);
	st_segment_attach(w->cache.job, w->cache.segment, made);
	return made->data;
}

/* Returns whether there are vectors of all columns that expressions read. */
static bool
find_vectors(struct walk *w)
{
	const struct st_scan *s = w->scan;

	if (s->check_types || w->cache.segment->has_large)
		return false;
	for (uint32_t i = 0; i < s->wanted.n; i++) {
		if (!s->wanted.types[i])
			continue;
		w->columns[i] = vector_of(
		    w, cl_table_column_id(s->table, s->wanted.ids[i]));
		if (!w->columns[i])
			return false;
	}
	return true;
}

/* ---- changed keys ---- */

static void
take_change(struct walk *w)
{
	struct st_scan *s = w->scan;
	struct st_segment_change x = *w->cache.changes++;
	struct str pk = str_skip(x.key, CL_KEY_PREFIX);

	w->cache.n_changes--;
	if (s->n_among && !cl_ranges_have(s->among, s->n_among, pk))
		return;
	if (x.known ? !x.value.len : !st_segment_walk_change(&w->cache, &x))
		return;
	if (!st_scan_asks_for(s, cl_key_slot_of(x.key)))
		return;
	if (st_scan_is_after_snapshot(s, x.value) &&
	    !mutate("change_past_snapshot")) {
		if (!kv_get(w->kv, KV_ROWS, x.key, &x.value))
			return;
	} else if (x.known && st_scan_is_tombstone(x.value)) {
		return;
	}
	st_scan_take(s, w->kv, x.key, x.value);
	w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	if (w->ended)
		st_scan_stand_at(s, 0, x.key);
}

/* Returns the end of the ascending rows[from..n) that precede the next change.
 */
static uint32_t
before_change(
    const struct walk *w, const uint16_t *rows, uint32_t from, uint32_t n)
{
	if (!w->cache.n_changes || from == n)
		return n;
	for (n -= from; n > 1; n -= n / 2)
		from +=
		    rows[from + n / 2 - 1] < w->cache.changes->at ? n / 2 : 0;
	return from + (rows[from] < w->cache.changes->at);
}

/* ---- batches ---- */

static inline void
prefetch(const struct st_segment *g, uint32_t row)
{
	__builtin_prefetch(st_segment_key(g, row).p);
	__builtin_prefetch(st_segment_key(g, row).p + 64);
}

/* Whether the selected rows go straight into groups. */
static bool
only_groups(const struct walk *w)
{
	const struct st_scan *s = w->scan;
	const struct ex_program *p = s->program;
	uint32_t plain;

	if (!p || p->kind != EX_PROGRAM_GROUP || s->join || s->sides ||
	    (s->filter && !ex_filter_is_simple(s->filter)))
		return false;
	plain = ex_program_plain_from(p, w->cache.segment->start);
	return (plain == p->n_plain ||
		   str_cmp(p->plain[plain], w->cache.segment->end) >= 0) &&
	       ex_groups_take_batches(st_scan_program_groups(s));
}

static struct err *
group_selected(void *arg)
{
	struct walk *w = arg;
	struct st_scan *s = w->scan;
	struct ex_ctx ctx = {.arena = s->row, .env = s->env};

	while (w->taken < w->stop && !w->ended) {
		struct ex_selection some = {w->columns,
		    w->selected.rows + w->taken, w->stop - w->taken};

		some.n = some.n < EX_BATCH_ROWS ? some.n : EX_BATCH_ROWS;
		arena_reset(s->row);
		TRY(ex_groups_add_batch(
		    st_scan_program_groups(s), &ctx, &some));
		w->taken += some.n;
		*w->looked += some.n;
		s->scanned += some.n;
		s->at.returned += some.n;
		s->taken += some.n;
		s->full |= st_scan_program_is_full(s);
		w->ended = s->full || (some.n == EX_BATCH_ROWS &&
					  world_mono_us(s->node->world) >=
					      w->slice->until_us);
	}
	return NULL;
}

static struct err *
take_selected(void *arg)
{
	struct walk *w = arg;
	struct st_scan *s = w->scan;
	bool tests = s->filter && !ex_filter_is_simple(s->filter), yes = true;
	uint32_t width = tests || s->program ? s->wanted.n : 0;
	struct ex_ctx ctx = {
	    .arena = s->row, .env = s->env, .row = s->vals, .n_row = width};

	while (w->taken < w->stop && !w->ended) {
		uint32_t row = w->selected.rows[w->taken++];
		struct str key = st_segment_key(w->cache.segment, row);
		struct st_scan_found f = {key,
		    str_of(key.p + CL_KEY_PREFIX, key.len - CL_KEY_PREFIX),
		    st_segment_value(w->cache.segment, row)};

		arena_reset(s->row);
		s->scanned++;
		if (w->taken + PREFETCH_ROWS < w->selected.n &&
		    (tests || !s->program))
			prefetch(w->cache.segment,
			    w->selected.rows[w->taken + PREFETCH_ROWS]);
		for (uint32_t i = 0; i < width; i++)
			if (w->columns[i])
				ex_vector_get(w->columns[i], row, &s->vals[i]);
		if (tests)
			TRY(ex_filter_test_rest(s->filter, &ctx, &yes));
		if (yes)
			TRY(st_scan_accept(s, w->kv, &f));
		s->removed += !yes;
		st_scan_check_full(s);
		w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	}
	return NULL;
}

static void
queue_selected(struct walk *w)
{
	const struct st_segment *g = w->cache.segment;

	while (w->taken < w->stop && !w->ended) {
		uint32_t row = w->selected.rows[w->taken++];

		st_scan_take(w->scan, w->kv, st_segment_key(g, row),
		    st_segment_value(g, row));
		w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	}
}

/* Takes batch[from..done), and returns how far it has come. */
static uint32_t
take_by_vectors(struct walk *w, uint32_t from, uint32_t done)
{
	struct st_scan *s = w->scan;
	uint32_t first, skimmed, counted = 0;
	struct err *e = NULL;

	/* Changes have replaced these rows. */
	while (w->stop < w->selected.n &&
	       w->selected.rows[w->stop] < w->batch[from])
		w->stop++;
	first = w->taken = w->stop;
	w->stop = before_change(w, w->selected.rows, first, w->selected.n);
	if (first == w->stop ||
	    ((s->m->flags & (CL_SCAN_COUNT | CL_SCAN_DIGEST)) ==
		    CL_SCAN_COUNT &&
		!s->m->limit &&
		(!s->filter || ex_filter_is_simple(s->filter)))) {
		counted = w->stop - first;
		s->count += counted;
		s->at.returned += counted;
	} else if (s->queue) {
		queue_selected(w);
	} else if (s->reader && !s->join) {
		/* One guard saves each evaluation its own. */
		e = ex_guarded(s->row, s->env,
		    only_groups(w) ? group_selected : take_selected, w);
	} else {
		e = take_selected(w);
	}
	if (e)
		s->err = err_copy(s->job, e);
	while (w->ended && w->batch[done - 1] > w->selected.rows[w->taken - 1])
		done--;
	skimmed = done - from - (w->taken - first);
	s->scanned += skimmed;
	s->removed += skimmed - counted;
	s->skimmed += skimmed - skimmed / SKIMMED_PER_ROW;
	*w->looked += skimmed / SKIMMED_PER_ROW;
	st_scan_check_full(s);
	return done;
}

/* Takes the batch's rows from that one to the next change, and returns how far
 * it has come. */
static uint32_t
take_unchanged(struct walk *w, uint32_t from, bool by_vectors)
{
	const struct st_segment *g = w->cache.segment;
	struct st_scan *s = w->scan;
	uint32_t end = before_change(w, w->batch, from, w->n_batch);
	uint32_t done = by_vectors ? take_by_vectors(w, from, end) : from;

	for (; done < end && !w->ended; done++) {
		st_scan_take(s, w->kv, st_segment_key(g, w->batch[done]),
		    st_segment_value(g, w->batch[done]));
		w->ended = st_scan_slice_ends(w->slice, ++*w->looked);
	}
	metric_add(M_NODE_ROWS_CACHED, done - from);
	w->ended |= st_scan_page_ends(s);
	if (w->ended)
		st_scan_stand_at(s, 0, st_segment_key(g, w->batch[done - 1]));
	return done;
}

/* Simple conjuncts cannot fail, so they may test rows that have been replaced.
 */
static void
select_rows(struct walk *w)
{
	w->stop = 0;
	w->selected.n = w->n_batch;
	memcpy(w->selected.rows, w->batch, w->n_batch * sizeof *w->batch);
	if (w->scan->filter)
		ex_filter_select(w->scan->filter, w->scan->row, &w->selected);
}

static void
take_batch(struct walk *w)
{
	struct st_scan *s = w->scan;
	uint32_t done = 0;
	bool by_vectors;

	if (!w->n_batch)
		return;
	by_vectors = find_vectors(w);
	if (by_vectors)
		select_rows(w);
	while (done < w->n_batch && !w->ended) {
		if (w->cache.n_changes &&
		    w->cache.changes->at <= w->batch[done]) {
			done += w->cache.changes->replaces &&
				w->cache.changes->at == w->batch[done];
			take_change(w);
		} else {
			done = take_unchanged(w, done, by_vectors);
		}
	}
	if (!w->ended &&
	    (*w->looked >= w->slice->rows_max ||
		(done >= BATCH_FEW &&
		    world_mono_us(s->node->world) >= w->slice->until_us))) {
		w->ended = true;
		st_scan_stand_at(
		    s, 0, st_segment_key(w->cache.segment, w->batch[done - 1]));
	}
	w->n_batch = 0;
	if (w->batch_max < ST_SEGMENT_ROWS)
		w->batch_max *= 2;
}

static void
add_rows(struct walk *w, uint32_t from, uint32_t to)
{
	while (from < to && !w->ended) {
		uint32_t n = w->n_batch, stop = from + w->batch_max - n;
		uint16_t *batch = w->batch;

		stop = stop < to ? stop : to;
		for (; w->cache.foreign && from < stop; from++) {
			batch[n] = (uint16_t)from;
			n += st_scan_asks_for(w->scan,
			    cl_key_slot_of(
				st_segment_key(w->cache.segment, from)));
		}
		while (from < stop)
			batch[n++] = (uint16_t)from++;
		w->n_batch = n;
		if (n == w->batch_max)
			take_batch(w);
	}
}

static void
take_segment(struct walk *w)
{
	const struct st_segment *g = w->cache.segment;
	const struct st_scan *s = w->scan;
	struct arena *a = w->slice->arena;
	uint32_t first = st_segment_search(g, w->cache.at);
	uint32_t end = st_segment_search(g, w->cache.end);

	if (!w->batch) {
		w->batch =
		    arena_alloc_raw(a, 2 * ST_SEGMENT_ROWS * sizeof *w->batch);
		w->columns =
		    NEW_N(a, const struct ex_vector *, s->wanted.n + 1);
		w->selected.columns = w->columns;
		w->selected.rows = w->batch + ST_SEGMENT_ROWS;
	}
	if (!s->n_among)
		add_rows(w, first, end);
	for (uint32_t i = cl_ranges_at(s->among, s->n_among, w->cache.at);
	     i < s->n_among && first < end && !w->ended; i++) {
		const struct cl_key_range *r = &s->among[i];
		uint32_t from = st_segment_search(g, r->start);
		uint32_t to = r->end.len ? st_segment_search(g, r->end) : end;

		add_rows(w, from > first ? from : first, to < end ? to : end);
		first = to > first ? to : first;
	}
	take_batch(w);
	while (w->cache.n_changes && !w->ended)
		take_change(w);
}

/* ---- the walk ---- */

static void
take_by_cursor(struct walk *w, struct str end)
{
	struct st_scan *s = w->scan;
	const struct cl_scan *whole = s->m;
	struct cl_scan part = *whole;

	part.start = w->cache.at;
	if (str_cmp(end, w->cache.end) < 0)
		part.end = end;
	s->m = &part;
	w->ended = !st_scan_walk_cursor(w->kv, w->slice, w->looked);
	s->m = whole;
}

bool
st_scan_walk_keys(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	const struct cl_scan *m = s->m;
	struct walk w = {.scan = s,
	    .slice = sl,
	    .kv = kv,
	    .looked = looked,
	    .batch_max = st_scan_may_stop_early(s) || sl->rows_max < BATCH_FEW
			     ? BATCH_FEW
			     : ST_SEGMENT_ROWS};

	if (!st_view_below(kv)->cached.cache || !s->ranged || !s->table ||
	    s->index || s->series || m->skip || s->as_of.unapplied ||
	    m->flags & (CL_SCAN_REVERSE | CL_SCAN_VERSIONS))
		return st_scan_walk_cursor(kv, sl, looked);
	w.cache = st_segment_walk_open(kv, sl, NULL);
	while (
	    !w.ended && st_segment_walk_has_keys(&w.cache) && !kv_failed(kv)) {
		struct str end = st_segment_walk_find(&w.cache);

		if (w.cache.segment) {
			s->cached = true;
			take_segment(&w);
			st_segment_release(w.cache.segment);
		} else {
			take_by_cursor(&w, end);
		}
		w.cache.at = end;
	}
	st_segment_walk_close(&w.cache);
	return !w.ended;
}
