/* A scan under a TOP program that orders by a distance, which reads only the
 * rows that a vector index makes likely (doc/internals/vectors.md), or that an
 * index of rectangles allows (doc/internals/indexes.md).
 *
 * A slice takes one batch of consecutive keys; with rectangles, all keys of a
 * walk. It selects candidates by their entries, measures them in the order of
 * their lower bounds, and gives the program the nearest in key order. Only that
 * last step changes the page, so the others may be repeated or abandoned. */
#include <math.h>
#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "expr/extension/vector/code.h"
#include "expr/inverted/classes.h"
#include "expr/pushdown/top.h"
#include "storage/engine/prefetch.h"
#include "storage/read/scan_codes.h"
#include "storage/read/scan_postings.h"
#include "storage/read/scan_rectangles.h"

/* Each further selection aims at so many times the rows. */
#define GROWTH 4u
/* Reading one in so many rows by key costs as much as scanning them all. */
#define READ_SHARE     8u
#define READS_FREE     256u
#define READS_A_RESULT 8u
#define READS_A_CHECK  64u /* of the time */
/* A search from more origins takes too long for the node's loop. */
#define ORIGINS_ON_LOOP 8u

static bool
orders_by_distance(const struct ex_program *p)
{
	return p && p->kind == EX_PROGRAM_TOP && !p->n_group_keys &&
	       p->ties != EX_TIES_DENSE && p->keys[0].e->type == EX_FLOAT8 &&
	       !p->keys[0].order.desc && !p->keys[0].order.nulls_first;
}

bool
st_scan_nearest_open(const struct st_scan *s, struct st_scan_terms *t)
{
	struct str term = t->request.query.term;
	const struct ex_proximity *how;
	enum ex_vec_metric metric;

	if (t->request.kind != EX_TERM_CANDIDATES ||
	    s->sandboxed == EX_ALL_CALLS || s->series)
		return false;
	if (ex_code_metric(t->index, &metric)) {
		t->nearest = ex_code_query_new(s->arena, metric, term);
		return t->nearest && orders_by_distance(s->program);
	}
	how = t->proximity = ex_proximity_decode(s->arena, term);
	return how && how->column < t->index->n_columns &&
	       ex_is_spatial(t->index->columns[how->column].type) &&
	       ex_opclass_of(t->index, how->column) &&
	       (how->rank ? !s->program && !s->filter
			  : orders_by_distance(s->program));
}

struct batch {
	struct st_scan_slice *slice;
	struct kv *kv;
	uint64_t *looked;
	struct st_selection unindexed; /* rows whose entries do not tell */
	struct st_selection sel;
	/* Rows that pass the filter, with their exact distances. */
	struct st_candidate *found;
	uint32_t n_found, found_cap;
	struct st_least nearest;
	uint64_t reads;
};

/* NULL and NaN sort after all numbers. */
static double
distance_of(const struct val *v)
{
	return !v || v->null || isnan(v->u.d) ? HUGE_VAL : v->u.d;
}

static struct str
pk_of(const struct st_candidate *c)
{
	return str_skip(c->key, CL_KEY_PREFIX);
}

static int
by_key(const void *x, const void *y)
{
	return str_cmp(pk_of(x), pk_of(y));
}

static int
by_bound(const void *x, const void *y)
{
	const struct st_candidate *a = x, *b = y;

	return a->low < b->low ? -1 : a->low > b->low ? 1 : by_key(a, b);
}

/* ---- candidates ---- */

/* Lists, in key order, the rows that have changed since the snapshot or lack a
 * code. Returns false if the slice cannot use the index. */
static bool
list_unindexed(struct batch *b)
{
	struct st_scan *s = b->slice->scan;
	enum st_postings_step step = ST_POSTINGS_END;
	struct st_postings p;
	bool usable = st_postings_open(
	    &p, b->kv, b->slice, &(struct ex_term_query){.op = EX_TERM_NONE});
	uint64_t steps = 0;

	while (usable && (step = st_postings_next(&p)) != ST_POSTINGS_END &&
	       ++steps <= p.listed + READS_FREE)
		if (step == ST_POSTINGS_FOUND)
			st_selection_add(&b->unindexed, b->slice,
			    cl_key_slot_of(buf_view(&p.key)),
			    str_skip(buf_view(&p.key), CL_KEY_PREFIX),
			    -HUGE_VAL);
	usable &= step == ST_POSTINGS_END;
	s->at.by_rows = !st_postings_need_thread(&p) && !usable;
	st_postings_close(&p);
	return usable;
}

/* Selects the candidates for the `rank` nearest entries, or all that may be
 * within `limit` if rank is 0. They end up in the order of their bounds. */
static void
select_candidates(struct batch *b, uint32_t rank, double limit)
{
	struct st_selection *sel = &b->sel;
	const struct st_selection *others = &b->unindexed;
	uint32_t n = 0;

	sel->highs = st_least_new(b->slice->arena, rank, limit);
	sel->n = 0;
	sel->entries = 0;
	st_select_by_codes(b->kv, b->slice, sel, b->looked);
	sel->repeats = true;
	for (uint32_t i = 0; i < sel->n; i++)
		if (sel->list[i].low <= sel->highs.bound &&
		    !(others->n &&
			bsearch(&sel->list[i], others->list, others->n,
			    sizeof *others->list, by_key)))
			sel->list[n++] = sel->list[i];
	sel->n = n;
	if (n > 1)
		qsort(sel->list, n, sizeof *sel->list, by_bound);
}

/* ---- exact distances ---- */

/* Returns false if the slice has to give up the batch. */
static bool
may_read(struct batch *b)
{
	struct st_scan *s = b->slice->scan;

	if (st_scan_page_ends(s) || kv_failed(b->kv))
		return false;
	if (++b->reads > READS_FREE + b->sel.entries / READ_SHARE +
			     (uint64_t)READS_A_RESULT * s->program->limit) {
		s->at.by_rows = true;
		return false;
	}
	if (b->reads % READS_A_CHECK)
		return true;
	st_scan_restart_clock(b->slice);
	if (world_mono_us(s->node->world) <
	    b->slice->until_us + ST_SCAN_SLICE_US)
		return true;
	s->pooled = true;
	return false;
}

struct ahead {
	struct batch *batch;
	const struct st_candidate *list;
	uint32_t n;
};

/* The copy of the scan takes the counts and errors. */
static void
dry_run(void *arg)
{
	const struct ahead *x = arg;
	struct batch *b = x->batch;
	struct st_scan copy = *b->slice->scan;
	struct str row;
	struct val v;

	for (uint32_t i = 0; i < x->n && i < READS_A_CHECK &&
			     x->list[i].low <= b->nearest.bound;
	     i++)
		if (kv_get(b->kv, KV_ROWS, x->list[i].key, &row))
			(void)st_scan_first_key(
			    &copy, b->kv, x->list[i].key, row, &v);
}

/* Measures the candidates of a list until the rest cannot be among the nearest.
 */
static bool
measure(struct batch *b, const struct st_selection *from)
{
	struct st_scan *s = b->slice->scan;
	struct kv *below = st_view_below(b->kv);

	for (uint32_t i = 0, next = 0;
	     i < from->n && from->list[i].low <= b->nearest.bound; i++) {
		struct st_candidate c = from->list[i];
		struct str row;
		struct val v;

		if (b->sel.last.len && str_cmp(pk_of(&c), b->sel.last) > 0)
			continue;
		if (!may_read(b))
			return false;
		while (next < 2 * (i + s->program->limit) &&
		       kv_look_ahead(below, &next, i, from->n))
			if (from->list[next].low <= b->nearest.bound)
				kv_prefetch(
				    below, KV_ROWS, from->list[next].key);
		if (ex_sandbox_wants_prefetch())
			ex_sandbox_prefetch(dry_run,
			    &(struct ahead){b, from->list + i, from->n - i});
		if (!kv_get(b->kv, KV_ROWS, c.key, &row) ||
		    !st_scan_first_key(s, b->kv, c.key, row, &v))
			continue;
		c.low = distance_of(&v);
		st_least_add(&b->nearest, c.low);
		b->found = arena_more(b->slice->arena, b->found, b->n_found,
		    &b->found_cap, sizeof c);
		b->found[b->n_found++] = c;
	}
	return !st_scan_page_ends(s) && !kv_failed(b->kv);
}

/* The filter may reject the rows that made a selection leave others out. So a
 * selection counts only if enough rows that pass are within its bound. */
static bool
find_nearest(struct batch *b)
{
	const struct st_scan *s = b->slice->scan;
	struct arena *a = b->slice->arena;
	double known = distance_of(ex_top_last_key(st_scan_program_top(s)));
	uint32_t limit = s->program->limit, rank = limit + limit / 4 + 2;

	if (s->filter)
		rank = isinf(known) ? GROWTH * rank : 0;
	for (;; rank *= GROWTH) {
		select_candidates(b, rank, known);
		b->nearest = st_least_new(a, limit, known);
		b->n_found = 0;
		if (!measure(b, &b->unindexed) || !measure(b, &b->sel))
			return false;
		if (b->nearest.bound <= b->sel.highs.bound ||
		    mutate("selection_not_widened"))
			return true;
	}
}

/* Takes candidates in growing portions, so that a filter that rejects many
 * still lets the sandbox and the disk work ahead. */
static bool
measure_rectangles(struct batch *b, struct st_rectangles *r)
{
	struct st_scan *s = b->slice->scan;
	uint32_t portion = s->program->limit;

	st_rectangles_start(r, s->terms->proximity->origins);
	do {
		b->sel.n = 0;
		if (!b->sel.entries && b->reads + portion > READS_FREE)
			b->sel.entries = u64_min(UINT32_MAX,
			    st_scan_slot_rows(b->slice, b->kv, s->at.slot));
		if (!st_rectangles_next(
			r, portion, b->nearest.bound, &b->sel) ||
		    !measure(b, &b->sel))
			return false;
		portion = (uint32_t)u64_min(2 * portion, READS_A_CHECK);
	} while (b->sel.n);
	return true;
}

/* If too few rows have a distance, those without one follow. They have no
 * entries, but cannot pass a filter that implies windows. */
static bool
find_by_rectangles(struct batch *b)
{
	struct st_scan *s = b->slice->scan;
	const struct ex_proximity *how = s->terms->proximity;
	struct st_rectangles *r;
	bool found;

	b->nearest = st_least_new(b->slice->arena, s->program->limit,
	    distance_of(ex_top_last_key(st_scan_program_top(s))));
	if (!measure(b, &b->unindexed))
		return false;
	r = st_rectangles_open(b->kv, b->slice, &b->unindexed);
	found = measure_rectangles(b, r);
	st_rectangles_close(r);
	s->at.by_rows |= found && b->nearest.bound >= ex_horizon(how->metric) &&
			 (!how->n_windows || b->nearest.n == s->program->limit);
	return found && !s->at.by_rows;
}

/* Makes a key list of the rows with the least gaps from each origin. */
static bool
list_neighbours(struct batch *b)
{
	struct st_scan *s = b->slice->scan;
	const struct ex_proximity *how = s->terms->proximity;
	struct st_rectangles *r =
	    st_rectangles_open(b->kv, b->slice, &b->unindexed);
	bool found = true;

	for (uint32_t i = 0; found && i < how->n_origins; i++) {
		st_rectangles_start(r, &how->origins[i]);
		found = st_rectangles_next(r, how->rank, HUGE_VAL, &b->sel);
	}
	st_rectangles_close(r);
	if (!found)
		return false;
	st_scan_list_begin(s, UINT32_MAX);
	for (uint32_t i = 0; i < b->sel.n + b->unindexed.n; i++) {
		const struct st_candidate *c =
		    i < b->sel.n ? &b->sel.list[i]
				 : &b->unindexed.list[i - b->sel.n];

		(void)st_scan_list_offer(s, cl_key_slot_of(c->key), pk_of(c));
	}
	st_scan_restart_clock(b->slice);
	return true;
}

/* Returns false if the page ends within the batch. */
static bool
take_nearest(struct batch *b)
{
	struct st_scan *s = b->slice->scan;
	uint32_t n = 0;

	for (uint32_t i = 0; i < b->n_found; i++)
		if (b->found[i].low <= b->nearest.bound)
			b->found[n++] = b->found[i];
	if (n > 1)
		qsort(b->found, n, sizeof *b->found, by_key);
	for (uint32_t i = 0; i < n; i++) {
		struct str row;

		if (i % READS_A_CHECK == 0)
			st_scan_restart_clock(b->slice);
		if (kv_get(b->kv, KV_ROWS, b->found[i].key, &row))
			st_scan_take(s, b->kv, b->found[i].key, row);
		if (st_scan_page_ends(s)) {
			st_scan_stand_at(s, s->at.slot, b->found[i].key);
			return false;
		}
	}
	return true;
}

bool
st_scan_nearest(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct batch b = {.slice = sl, .kv = kv, .looked = looked};
	const struct ex_proximity *how = s->terms->proximity;

	if (how && how->n_origins > ORIGINS_ON_LOOP && !s->pooled) {
		s->pooled = true;
		return false;
	}
	if (!list_unindexed(&b))
		return false;
	if (how && how->rank)
		return list_neighbours(&b) &&
		       st_scan_list_take(kv, sl, NULL, looked);
	if (!(how ? find_by_rectangles(&b) : find_nearest(&b)) ||
	    !take_nearest(&b))
		return false;
	*looked += b.reads;
	if (!b.sel.last.len)
		return true;
	s->at.begun = true;
	s->at.key = arena_str(s->job, b.sel.last);
	return false;
}
