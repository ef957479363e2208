/* For each arm, a row of either side has an interval and a set of hashes: that
 * of its equality terms, combined with each element if a term compares arrays.
 * Two rows are candidates if they share a hash and their intervals intersect.
 *
 * The entries of an arm are sorted by hash and lower bound. A binary tree over
 * them has the highest upper bound below each node, so that a probe skips the
 * entries that end before its interval.
 *
 * An arm with a spatial term has an index of rectangles instead, and its hashes
 * only filter the hits.
 *
 * A term may fail on a row for which the join condition would not evaluate it.
 * Such a row is a candidate for every row of the other side. So are the rows
 * for which an index of many arms has no room, since not every join can spill.
 */
#include "sql/exec/join_index.h"

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/range/range.h"

/* The element that stands for an empty set, and that every container has. */
#define EMPTY_SET UINT64_C(0x5e7)
#define ARMS_FEW  16u
/* With more arms, the index may take this part of the statement's memory. */
#define MEMORY_SHARE 8u

struct interval {
	struct val low, high; /* NULL: unbounded */
};

struct entry {
	uint64_t hash;
	const struct interval *span;
	struct sql_join_row *row;
};

/* What one arm computes from one row. */
struct signature {
	struct interval span;
	uint64_t *hashes;
	uint32_t n, cap;
	struct ex_rects rects;
};

struct arm_index {
	struct entry *entries;
	uint32_t n, cap;
	/* Node i has the children 2i and 2i + 1, and entry k is node leaves +
	 * k. */
	const struct val **highest;
	uint32_t leaves;
	struct signature probe;
	struct ex_rect_index *rects; /* numbers the entries; or NULL */
};

struct sql_join_index {
	struct arena *arena, *probe_arena;
	const struct sql_node *node;
	const struct sql_join_spec *spec;
	struct arm_index *arms;
	struct sql_join_row *first, **failed;
	uint32_t n_failed, failed_cap;
	struct buf key;
	bool
	    only_bounds; /* the join filter says that the intervals intersect */
	/* The current probe. */
	uint64_t number;
	struct sql_join_row *all; /* the next row, if all are candidates */
	uint32_t next_failed, arm, hash, at, end;
	struct ex_rect_hits hits;
};

static const struct interval unbounded = {{.null = true}, {.null = true}};

static int
compare(const struct val *x, const struct val *y)
{
	if (sql_hashes_as_int(x->type))
		return (x->u.i > y->u.i) - (x->u.i < y->u.i);
	return ex_type(x->type)->cmp(*x, *y);
}

/* Whether a lower bound is at most an upper bound. */
static bool
reaches(const struct val *low, const struct val *high)
{
	return low->null || high->null || compare(low, high) <= 0;
}

/* ---- signatures ---- */

static void
add_hash(struct sql_join_index *ix, struct signature *s, uint64_t hash)
{
	s->hashes =
	    arena_more(ix->arena, s->hashes, s->n, &s->cap, sizeof hash);
	s->hashes[s->n++] = hash;
}

static struct err *
add_elements(struct sql_join_index *ix, struct signature *s, struct val v,
    enum sql_term_role role)
{
	struct sql_hashed_key key;
	struct ex_array array;

	if (role == SQL_ROLE_VALUE) {
		TRY(sql_hash_values(&ix->key, &v, 1, &key));
		add_hash(ix, s, key.hash);
		return NULL;
	}
	array = ex_array_open(v);
	if (role == SQL_ROLE_CONTAINER ||
	    (role == SQL_ROLE_CONTAINED && !array.n))
		add_hash(ix, s, EMPTY_SET);
	/* A container must have every element, so one of them is enough. */
	while (
	    !(role == SQL_ROLE_CONTAINED && s->n) && ex_array_next(&array, &v))
		if (!v.null)
			TRY(add_elements(ix, s, v, SQL_ROLE_VALUE));
	return NULL;
}

/* Returns false if the value intersects nothing. */
static bool
hull_of(struct val v, enum sql_term_role role, struct interval *out)
{
	struct ex_span_reader spans;
	struct ex_span span;

	*out = role == SQL_ROLE_VALUE ? (struct interval){v, v} : unbounded;
	if (role == SQL_ROLE_VALUE)
		return true;
	spans = ex_span_open(v);
	if (!ex_span_next(&spans, &span))
		return role != SQL_ROLE_SET;
	out->low = span.lower.v;
	do
		out->high = span.upper.v;
	while (ex_span_next(&spans, &span));
	return true;
}

/* Of several terms for one bound, the last one sets it on both sides. */
static struct err *
sign(struct sql_join_index *ix, const struct ex_ctx *ctx, uint32_t at,
    enum sql_join_side side)
{
	const struct sql_join_arm *arm = &ix->spec->arms.items[at];
	struct signature *s = &ix->arms[at].probe;
	bool possible = true, has_elements = false;
	struct sql_hashed_key key;
	uint64_t hash = 0;

	s->span = unbounded;
	s->n = 0;
	for (uint32_t i = 0; possible && i < arm->own[side].n; i++)
		TRY(ex_test(ctx, arm->own[side].items[i].e, &possible));
	for (uint32_t i = 0; possible && i < arm->n_terms; i++) {
		const struct sql_join_term *t = &arm->terms[i];
		struct val v;

		if (t->compared[side]->node == EX_COLUMN)
			v = ctx->row[t->compared[side]->u.col];
		else
			TRY(ex_eval(ctx, t->compared[side], &v));
		if (v.null) {
			possible = false;
		} else if (t->kind == SQL_TERM_EQUAL) {
			TRY(sql_hash_values(&ix->key, &v, 1, &key));
			hash = sql_hash_int(hash ^ key.hash);
		} else if (t->kind == SQL_TERM_SPANS) {
			possible = hull_of(v, t->role[side], &s->span);
		} else if (t->kind == SQL_TERM_NEAR && side == t->widened) {
			TRY(ex_rects_around(ctx, &t->near, v, &s->rects));
		} else if (t->kind == SQL_TERM_NEAR) {
			s->rects = ex_rects_of(v);
		} else if (t->kind == SQL_TERM_ELEMENTS && !has_elements &&
			   !ix->arms[at].rects) {
			has_elements = true;
			TRY(add_elements(ix, s, v, t->role[side]));
		} else if (t->kind == SQL_TERM_BELOW) {
			*(side == SQL_INNER ? &s->span.low : &s->span.high) = v;
		} else if (t->kind == SQL_TERM_ABOVE) {
			*(side == SQL_INNER ? &s->span.high : &s->span.low) = v;
		}
	}
	if (!has_elements)
		add_hash(ix, s, 0);
	s->n = possible ? s->n : 0;
	for (uint32_t i = 0; i < s->n; i++)
		s->hashes[i] ^= hash;
	return NULL;
}

/* Computes the signatures of one side of the base row for all arms. */
static struct err *
sign_all(struct sql_join_index *ix, enum sql_join_side side, bool *failed)
{
	const struct sql_join_spec *s = ix->spec;
	struct ex_ctx ctx =
	    sql_ctx(ix->node->x, ix->probe_arena, s->flat, s->query->width);
	struct err *e = NULL;

	arena_reset(ix->probe_arena);
	for (uint32_t i = 0; !e && i < s->arms.n; i++)
		e = sign(ix, &ctx, i, side);
	*failed = e != NULL;
	return e && !sql_is_data_error(e) ? e : NULL;
}

/* ---- building ---- */

static bool
tests_only_bounds(const struct sql_join_spec *s)
{
	const struct sql_join_arm *arm = s->arms.items;
	uint32_t below = 0, above = 0;

	if (s->arms.n > 1 || !s->cond)
		return false;
	for (uint32_t i = 0; i < arm->n_terms; i++) {
		below += arm->terms[i].kind == SQL_TERM_BELOW;
		above += arm->terms[i].kind == SQL_TERM_ABOVE;
	}
	return !sql_near_term(arm) && below <= 1 && above <= 1 &&
	       below + above == (s->cond->node == EX_AND ? s->cond->n_args : 1);
}

struct sql_join_index *
sql_join_index_new(struct arena *a, const struct sql_node *node,
    const struct sql_join_spec *spec)
{
	struct sql_join_index *ix = NEW(a, struct sql_join_index);

	ix->arena = a;
	ix->probe_arena = arena_new(a, "join probe");
	ix->node = node;
	ix->spec = spec;
	ix->only_bounds = tests_only_bounds(spec);
	ix->arms = NEW_N(a, struct arm_index, spec->arms.n);
	for (uint32_t i = 0; i < spec->arms.n; i++)
		if (sql_near_term(&spec->arms.items[i]))
			ix->arms[i].rects = ex_rect_index_new(a);
	ix->hits.arena = a;
	buf_init(&ix->key, a);
	return ix;
}

static void
add_entries(struct arena *a, struct arm_index *arm, struct sql_join_row *row)
{
	const struct signature *s = &arm->probe;
	const struct interval *span = &unbounded;

	if (s->n && arm->rects) {
		ex_rect_index_add(arm->rects, &s->rects);
	} else if (s->n && !(s->span.low.null && s->span.high.null)) {
		struct interval copy = {
		    val_copy(a, s->span.low), val_copy(a, s->span.high)};

		span = arena_dup(a, &copy, sizeof copy);
	}
	for (uint32_t i = 0; i < s->n; i++) {
		arm->entries = arena_more(
		    a, arm->entries, arm->n, &arm->cap, sizeof *arm->entries);
		arm->entries[arm->n++] =
		    (struct entry){s->hashes[i], span, row};
	}
}

static bool
is_full(const struct sql_join_index *ix)
{
	size_t memory = ix->node->x->env->memory_max;

	return ix->spec->arms.n > ARMS_FEW &&
	       arena_bytes(ix->arena) >
		   (memory ? memory : SQL_MEMORY_DEFAULT) / MEMORY_SHARE;
}

struct err *
sql_join_index_add(struct sql_join_index *ix, struct sql_join_row *row)
{
	bool failed = is_full(ix);

	ASSERT(ix->number == 0);
	if (!ix->first)
		ix->first = row;
	if (!failed)
		TRY(sign_all(ix, SQL_INNER, &failed));
	if (failed) {
		ix->failed = arena_more(ix->arena, ix->failed, ix->n_failed,
		    &ix->failed_cap, sizeof row);
		ix->failed[ix->n_failed++] = row;
	}
	for (uint32_t i = 0; !failed && i < ix->spec->arms.n; i++)
		add_entries(ix->arena, &ix->arms[i], row);
	return NULL;
}

static int
by_hash_and_low(const void *p, const void *q)
{
	const struct entry *x = p, *y = q;

	if (x->hash != y->hash)
		return x->hash < y->hash ? -1 : 1;
	if (x->span->low.null || y->span->low.null)
		return y->span->low.null - x->span->low.null;
	return compare(&x->span->low, &y->span->low);
}

static void
build_tree(struct arena *a, struct arm_index *arm)
{
	for (arm->leaves = 1; arm->leaves < arm->n;)
		arm->leaves *= 2;
	arm->highest = NEW_N(a, const struct val *, 2 * (size_t)arm->leaves);
	for (uint32_t i = 0; i < arm->n; i++)
		arm->highest[arm->leaves + i] = &arm->entries[i].span->high;
	for (uint32_t i = arm->leaves - 1; i > 0; i--) {
		const struct val *x = arm->highest[2 * i];
		const struct val *y = arm->highest[2 * i + 1];

		arm->highest[i] = y && !x->null && reaches(x, y) ? y : x;
	}
}

static struct err *
sort_arms(void *arg)
{
	struct sql_join_index *ix = arg;

	for (uint32_t i = 0; i < ix->spec->arms.n; i++) {
		struct arm_index *arm = &ix->arms[i];

		if (arm->rects) {
			ex_rect_index_finish(arm->rects);
			continue;
		}
		if (arm->n > 1)
			guard_sort(arm->entries, arm->n, sizeof *arm->entries,
			    by_hash_and_low);
		build_tree(ix->arena, arm);
	}
	return NULL;
}

/* ---- probing ---- */

/* Counts the entries with a lower hash and, unless `high` is NULL, those with
 * this hash that start at or before it. */
static uint32_t
count_before(const struct arm_index *arm, uint64_t hash, const struct val *high)
{
	uint32_t low = 0, end = arm->n;

	while (low < end) {
		uint32_t middle = low + (end - low) / 2;
		const struct entry *e = &arm->entries[middle];

		if (e->hash < hash ||
		    (e->hash == hash && high && reaches(&e->span->low, high)))
			low = middle + 1;
		else
			end = middle;
	}
	return low;
}

/* Returns the first entry from `at` on that does not end before the probe's
 * interval; `end` or more if none before `end` qualifies. */
static uint32_t
skip_ended(const struct arm_index *arm, uint32_t at, uint32_t end)
{
	uint32_t node = arm->leaves + at, width = 1;

	while (at < end) {
		if (!reaches(&arm->probe.span.low, arm->highest[node])) {
			at += width;
			for (node++; node % 2 == 0; node /= 2)
				width *= 2;
		} else if (width > 1) {
			node *= 2;
			width /= 2;
		} else {
			break;
		}
	}
	return at;
}

struct err *
sql_join_index_probe(struct sql_join_index *ix)
{
	bool failed;

	if (ix->number++ == 0)
		TRY(guard_run_ambient(ix->arena, sort_arms, ix));
	TRY(sign_all(ix, SQL_OUTER, &failed));
	ix->all = failed ? ix->first : NULL;
	ix->next_failed = failed ? ix->n_failed : 0;
	ix->arm = failed ? ix->spec->arms.n : 0;
	ix->hash = ix->at = ix->end = 0;
	return NULL;
}

/* Equal bounds are left to the join filter, which knows whether they match. */
static bool
starts_before_end(const struct interval *x, const struct interval *y)
{
	return x->low.null || y->high.null || compare(&x->low, &y->high) < 0;
}

/* Returns the next entry of the current arm, or NULL. */
static const struct entry *
next_by_interval(struct sql_join_index *ix, const struct arm_index *arm)
{
	while ((ix->at = skip_ended(arm, ix->at, ix->end)) >= ix->end) {
		uint64_t hash;

		if (ix->hash == arm->probe.n)
			return NULL;
		hash = arm->probe.hashes[ix->hash++];
		ix->at = count_before(arm, hash, NULL);
		ix->end = count_before(arm, hash, &arm->probe.span.high);
	}
	return &arm->entries[ix->at++];
}

static const struct entry *
next_by_rectangle(struct sql_join_index *ix, const struct arm_index *arm)
{
	if (ix->hash < arm->probe.n) {
		ex_rect_index_find(arm->rects, &arm->probe.rects, &ix->hits);
		ix->hash++;
		ix->at = 0;
		ix->end = ix->hits.n;
	}
	while (ix->at < ix->end) {
		const struct entry *e = &arm->entries[ix->hits.items[ix->at++]];

		if (e->hash == *arm->probe.hashes)
			return e;
	}
	return NULL;
}

struct sql_join_row *
sql_join_index_next(struct sql_join_index *ix, bool *passes)
{
	struct sql_join_row *row = ix->all;

	*passes = false;
	if (row) {
		ix->all = row->next;
		return row;
	}
	while (ix->arm < ix->spec->arms.n) {
		const struct arm_index *arm = &ix->arms[ix->arm];
		const struct entry *e = arm->rects ? next_by_rectangle(ix, arm)
						   : next_by_interval(ix, arm);

		if (!e) {
			ix->arm++;
			ix->hash = ix->at = ix->end = 0;
		} else if (e->row->last_probe != ix->number) {
			e->row->last_probe = ix->number;
			*passes =
			    ix->only_bounds &&
			    starts_before_end(e->span, &arm->probe.span) &&
			    starts_before_end(&arm->probe.span, e->span);
			return e->row;
		}
	}
	return ix->next_failed < ix->n_failed ? ix->failed[ix->next_failed++]
					      : NULL;
}
