/* Plans FROM and WHERE: from the best path to plan nodes. */
#include <math.h>

#include "sql/plan/driver.h"
#include "sql/plan/estimate.h"
#include "sql/plan/join.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/methods.h"
#include "sql/plan/point.h"
#include "sql/plan/scan.h"
#include "sql/plan/subquery.h"
#include "sql/plan/timing.h"
#include "sql/plan/traits.h"
#include "sql/plan/virtual_key.h"

#define FIRST_BATCH_LIMITED  32u /* outer rows, if the query may stop early */
#define ADAPTING_ROWS_MIN    200.0
#define THINNED_PARTNERS_MIN 0.5 /* on average; some keys have many more */
#define COLUMN_WIDTH         8u  /* bytes, outside tables */

/* A key filter on its way from a join to the scan of one relation. */
struct key_filter {
	const struct key_filter *next;
	struct sql_conj conj;
};

/* What the plan nodes of a path depend on. */
struct sql_path_context {
	struct sql_planning p;
	struct sql_driver driver;
	const struct key_filter *filters;
};

static struct err *build(const struct sql_path_context *b,
    const struct sql_path *path, struct sql_plan_node **out);

/* Scans mark the conditions that they take, and a path may be built again. */
static struct sql_conjs
conjs_copy(struct sql_exec *x, const struct sql_conjs *conjs)
{
	struct sql_conjs copy = {0};

	for (uint32_t i = 0; i < conjs->n; i++)
		sql_conjs_add(x, &copy, conjs->items[i]);
	return copy;
}

static struct sql_plan_node *
filtered(const struct sql_planning *p, struct sql_plan_node *n, uint64_t rels,
    const struct sql_conjs *conjs)
{
	struct expr *cond = conjs->n ? sql_conjs_expr(p->x, conjs) : NULL;

	if (!cond)
		return n;
	n = sql_filter_plan(p->x, p->q, n, cond, p->q->width);
	n->flat = p->flat;
	n->u.filter.rels = rels;
	return n;
}

/* ---- relations ---- */

static struct err *
build_rel(const struct sql_planning *p, const struct sql_path *path,
    struct sql_plan_node **out)
{
	struct sql_conjs conjs = {0}, late = {0};
	struct sql_rel *r = path->rel;

	for (uint32_t i = 0; i < path->filter.n; i++) {
		struct sql_conj c = path->filter.items[i];
		bool marked =
		    r->mark.pos && sql_expr_reads(c.e, r->mark.pos - 1);

		sql_conjs_add(p->x, marked ? &late : &conjs, c);
	}
	switch (r->kind) {
	case SQL_REL_TABLE:
		TRY(sql_scan_plan(p->x, p->q, r, &conjs, p->flat, out));
		if (p->sent && conjs.n && !late.n && sql_scan_may_omit(*out))
			sql_scan_send_only(*out, p->sent);
		break;
	case SQL_REL_QUERY:
		TRY(sql_subquery_plan(p->x, p->q, r,
		    sql_push_down(p->x, p->q, r, &conjs), p->flat, out));
		break;
	case SQL_REL_VIRTUAL:
	case SQL_REL_FUNCTION:
	case SQL_REL_CTE:
	case SQL_REL_WORKING:
		*out = SQL_PLAN(p->x, RELATION, .query = p->q, .flat = p->flat,
		    .u.rel = {.rel = r, .conjs = conjs});
		break;
	}
	*out = filtered(p, *out, path->rels, &conjs);
	if (r->mark.pos)
		*out = filtered(p,
		    SQL_PLAN(p->x, MARK, .left = *out, .flat = p->flat,
			.u.rel.rel = r),
		    path->rels, &late);
	return NULL;
}

static const struct sql_path *
with_key_filters(const struct sql_path_context *b, const struct sql_path *path)
{
	struct sql_path *copy;
	uint32_t keys = 0;

	if (!b->filters)
		return path;
	copy = arena_dup(b->p.x->arena, path, sizeof *path);
	copy->filter = conjs_copy(b->p.x, &path->filter);
	for (const struct key_filter *f = b->filters; f; f = f->next) {
		/* All filters together must fit in one request. */
		if (f->conj.rels != path->rels ||
		    keys + f->conj.e->n_args > EX_NODES_MAX / 2)
			continue;
		keys += f->conj.e->n_args;
		sql_conjs_add(b->p.x, &copy->filter, f->conj);
	}
	return copy;
}

/* ---- joins ---- */

struct sql_side
sql_side_of(struct arena *a, const struct sql_query *q, uint64_t rels)
{
	uint32_t *cols = NEW_N(a, uint32_t, q->width + 1);
	struct sql_side side = {.cols = cols};

	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		if (!(rels >> i & 1))
			continue;
		for (uint32_t k = 0; k < r->n_used; k++)
			cols[side.n++] = r->cols[r->used[k]].pos - 1;
		for (uint32_t k = 0; r->lock && k < 2; k++)
			cols[side.n++] = r->lock_pos + k;
		if (r->mark.pos)
			cols[side.n++] = r->mark.pos - 1;
	}
	return side;
}

/* Divides the conditions of a join into keys and the rest. */
static void
list_conditions(const struct sql_planning *p, const struct sql_path *j,
    uint64_t inner, struct sql_join_spec *s)
{
	struct sql_conjs rest = {0};
	struct expr *sides[2];

	s->outer.keys = NEW_N(p->x->arena, struct expr *, j->on.n + 1);
	s->inner.keys = NEW_N(p->x->arena, struct expr *, j->on.n + 1);
	for (uint32_t i = 0; i < j->on.n; i++) {
		if (j->kind == SQL_PATH_LATERAL ||
		    !sql_join_key(p->q, &j->on.items[i], inner, sides)) {
			sql_conjs_add(p->x, &rest, j->on.items[i]);
			continue;
		}
		if (s->by_terms)
			s->key_cond = sql_both(
			    p->x->arena, s->key_cond, j->on.items[i].e);
		s->outer.keys[s->n_keys] = sides[0];
		s->inner.keys[s->n_keys++] = sides[1];
	}
	s->cond = sql_conjs_expr(p->x, &rest);
}

static bool
is_semi_or_anti(const struct sql_path *j)
{
	return j->join == SQL_FROM_SEMI || j->join == SQL_FROM_ANTI;
}

struct err *
sql_plan_outer(const struct sql_join_spec *s, struct expr *const *conds,
    uint32_t n, struct sql_plan_node **out)
{
	const struct sql_path *j = s->path, *path = j->outer;
	struct sql_path_context b = *s->context;

	for (uint32_t i = 0; i < n; i++) {
		struct key_filter f = {b.filters,
		    {.e = conds[i], .rels = sql_rels_of(b.p.q, conds[i])}};

		b.filters = arena_dup(b.p.x->arena, &f, sizeof f);
	}
	TRY(build(&b, path, out));
	return is_semi_or_anti(j) && j->keeps_inner
		   ? sql_thin_out(&b.p, with_key_filters(&b, path), &j->on, out)
		   : NULL;
}

struct err *
sql_price_batch(const struct sql_join_spec *s, struct sql_exec *run, uint32_t n,
    double *cost)
{
	struct sql_planning p = s->context->p;

	p.x = run;
	return sql_price_lookup(
	    &p, s->path->part, s->path->inner, &s->arms, n, cost);
}

struct err *
sql_plan_inner(const struct sql_join_spec *s, struct sql_exec *run,
    struct expr *cond, struct sql_plan_node **out)
{
	struct sql_path_context b = {
	    .p = s->context->p, .filters = s->context->filters};
	const struct sql_path *j = s->path;
	struct sql_path *path = j->inner;
	struct sql_part part;

	b.p.x = run;
	if (cond) {
		part.tree = j->part->tree;
		part.conjs = conjs_copy(run, &j->part->conjs);
		sql_split_and(run, b.p.q, cond, &part.conjs);
		TRY(part.tree->kind == SQL_FROM_REL
			? sql_rel_path(&b.p, &part, run->plan->explain, &path)
			: sql_best_path(&b.p, &part, &path));
	}
	TRY(build(&b, path, out));
	return is_semi_or_anti(j) && !j->keeps_inner &&
		       j->partners >= THINNED_PARTNERS_MIN
		   ? sql_thin_out(&b.p, path, &j->on, out)
		   : NULL;
}

/* The source hears what a statement may reach of a table before the first read,
 * and from the conditions as written. Whether BEGIN ATOMIC PARTITION refuses a
 * statement thus depends neither on the plan nor on the rows. */
static struct err *
tell_reach(const struct sql_planning *p, const struct sql_path *path)
{
	struct sql_conjs conjs;

	for (; path->kind != SQL_PATH_REL; path = path->outer)
		if (path->inner)
			TRY(tell_reach(p, path->inner));
	if (path->rel->kind != SQL_REL_TABLE)
		return NULL;
	conjs = conjs_copy(p->x, &path->filter);
	/* sql_tell_reach copies one entry beyond the last. */
	sql_conjs_add(p->x, &conjs, (struct sql_conj){0});
	return sql_tell_reach(p->x, path->rel, conjs.items, conjs.n - 1);
}

/* Whether a table drives the joins only so that the reader can stop early. */
static bool
drives_without_order(const struct sql_path_context *b)
{
	const struct sql_query *q = b->p.q;

	return b->driver.path && sql_only_table(q, b->driver.path->rels) &&
	       !q->n_sort && !q->distinct && sql_select_is_projection(q);
}

static uint32_t
first_batch(const struct sql_path_context *b, const struct sql_path *j)
{
	const struct sql_query *q = b->p.q;

	if (b->driver.path && b->p.x->plan->unfetched > 0 && !q->limit)
		return 2 * FIRST_BATCH_LIMITED;
	if (b->driver.path)
		return (uint32_t)fmin(SQL_LOOKUP_BATCH,
		    fmax(FIRST_BATCH_LIMITED / fmax(1, j->partners),
			j->outer->rows));
	return q->limit && !q->n_sort && !q->grouped ? FIRST_BATCH_LIMITED
						     : SQL_LOOKUP_BATCH;
}

/* Lets the join look up its partners until that has cost as much as hashing the
 * whole inner side, or twice as much as planned. */
static void
allow_lookups(const struct sql_planning *p, const struct sql_path *j,
    struct sql_join_spec *s)
{
	if (!s->arms.n)
		s->arms = sql_join_arms(p->x, p->q, &j->on, j->inner, true);
	s->may_look_up = true;
	s->budget = j->inner->cost + SQL_COST_HASH_ROW * j->inner->rows;
	if (!s->looks_up)
		return;
	s->budget = fmax(s->budget, 2 * (j->cost - j->outer->cost));
	if ((s->in_order && !sql_may_hash_in_order(j->inner)) ||
	    (!s->n_keys && !s->scans && sql_arms_need_index(&s->arms)) ||
	    p->x->env->disabled & SQL_METHOD_HASHJOIN)
		s->budget = INFINITY;
}

static void
allow_key_filters(const struct sql_planning *p, const struct sql_path *j,
    struct sql_join_spec *s)
{
	double *most = NEW_N(p->x->arena, double, s->n_keys + 1);

	for (uint32_t i = 0; i < s->n_keys; i++) {
		struct expr *key = s->outer.keys[i];
		const struct sql_path *target = sql_filter_target(
		    p->q, j->outer, key, sql_rels_of(p->q, key));

		if (!target || sql_pinned_values(&target->filter, key))
			continue;
		most[i] = sql_filter_keys_max(
		    target, sql_domain_size(p, key, target->rows));
		s->filters_outer = true;
	}
	s->filter_max = most;
}

/* Either side of a hash join may prove much smaller than its estimate, and can
 * then restrict the other. The join starts with the side for which that is more
 * likely: the size of a whole table is known. */
static void
allow_adapting(const struct sql_planning *p, const struct sql_path *j,
    struct sql_join_spec *s)
{
	const struct sql_path *inner = j->inner;
	bool known = sql_only_table(p->q, inner->rels) && !inner->filter.n;

	if (fmax(j->outer->rows, inner->rows) < ADAPTING_ROWS_MIN ||
	    sql_input_is_volatile(p->q))
		return;
	if (!s->in_order && sql_drops_outer(s->kind, s->keeps_inner) &&
	    (j->filters_outer || !j->part ||
		(!known && inner->cost <= j->outer->cost)))
		allow_key_filters(p, j, s);
	if (!s->filters_outer && j->part && (s->n_keys || s->by_terms) &&
	    inner->rows >= SQL_LOOKUP_BATCH &&
	    !(p->x->env->disabled & SQL_METHOD_NESTLOOP))
		allow_lookups(p, j, s);
}

/* Whether the plan of the inner side depends on the outer rows. One plan of a
 * lateral function serves them all. */
static bool
inner_varies(const struct sql_join_spec *s)
{
	const struct sql_rel *r = s->path->inner->rel;

	if (s->path->kind != SQL_PATH_LATERAL)
		return s->looks_up;
	return s->path->inner->kind != SQL_PATH_REL ||
	       r->kind != SQL_REL_FUNCTION;
}

/* Plans the sides that need no values from the running join. EXPLAIN gets the
 * others too. */
static struct err *
plan_sides(const struct sql_planning *p, struct sql_plan_node *join)
{
	const struct sql_join_spec *s = join->u.join;
	struct sql_exec *x = p->x;

	TRY(s->filters_outer && !x->plan->explain
		? tell_reach(p, s->path->outer)
		: sql_plan_outer(s, NULL, 0, &join->left));
	if (s->path->kind != SQL_PATH_HASH)
		TRY(tell_reach(p, s->path->inner));
	if (inner_varies(s) && !x->explain)
		return NULL;
	return sql_plan_inner(s, x,
	    s->looks_up ? sql_arms_sample(x, &s->arms) : NULL, &join->right);
}

static struct err *
build_join(const struct sql_path_context *b, const struct sql_path *j,
    struct sql_plan_node **out)
{
	const struct sql_planning *p = &b->p;
	struct sql_join_spec s = {.query = p->q,
	    .flat = p->flat,
	    .kind = j->join,
	    .keeps_inner = j->keeps_inner,
	    .in_order = b->driver.path != NULL,
	    .any_order = drives_without_order(b),
	    .path = j,
	    .context = arena_dup(p->x->arena, b, sizeof *b),
	    .looks_up = j->kind == SQL_PATH_LOOKUP,
	    .scans = j->scans,
	    .first_batch = first_batch(b, j),
	    .expected_rows = j->outer->rows};

	if (j->by_terms)
		s.arms = sql_join_arms(p->x, p->q, &j->on, j->inner, false);
	s.by_terms = s.arms.n > 0;
	s.looks_up &= s.by_terms || !j->by_terms;
	s.outer = sql_side_of(p->x->arena, p->q, j->outer->rels);
	s.inner = sql_side_of(p->x->arena, p->q, j->inner->rels);
	list_conditions(p, j, j->inner->rels, &s);
	if (s.looks_up)
		allow_lookups(p, j, &s);
	else if (j->kind == SQL_PATH_HASH)
		allow_adapting(p, j, &s);
	*out = SQL_PLAN(
	    p->x, JOIN, .u.join = arena_dup(p->x->arena, &s, sizeof s));
	if (j->kind == SQL_PATH_LATERAL)
		(*out)->kind = SQL_PLAN_LATERAL;
	return plan_sides(p, *out);
}

static void
set_estimate(const struct sql_planning *p, const struct sql_path *path,
    struct sql_plan_node *n)
{
	struct sql_plan_notes *notes = sql_notes_of(n);

	notes->joins = path->inner != NULL;
	notes->path = (struct sql_node_estimate){
	    path->kind == SQL_PATH_HASH ? path->inner->cost : 0, path->cost,
	    path->rows, 0};
	for (uint32_t i = 0; i < p->q->n_rels; i++) {
		const struct sql_rel *r = p->q->rels[i];

		if (path->rels >> i & 1)
			notes->path.width += r->kind == SQL_REL_TABLE
						 ? sql_row_width(p->x, r)
						 : COLUMN_WIDTH * r->n_used;
	}
}

static struct err *
build_unique(const struct sql_path_context *b, const struct sql_path *path,
    struct sql_plan_node **out)
{
	struct sql_join_spec s = {.query = b->p.q, .flat = b->p.flat};

	TRY(build(b, path->outer, out));
	TRY(sql_thin_out(&b->p, path->outer, &path->on, out));
	s.inner = sql_side_of(b->p.x->arena, b->p.q, path->rels);
	list_conditions(&b->p, path, path->rels, &s);
	for (uint32_t i = 0; i < path->on.n; i++) {
		struct expr *key = sql_distinct_side(
		    b->p.x, b->p.q, path->on.items[i].e, path->rels);

		if (key)
			s.inner.keys[s.n_keys++] = key;
	}
	*out = SQL_PLAN(b->p.x, UNIQUE_KEYS, .left = *out,
	    .u.join = arena_dup(b->p.x->arena, &s, sizeof s));
	return NULL;
}

static struct err *
build(const struct sql_path_context *b, const struct sql_path *path,
    struct sql_plan_node **out)
{
	TRY(sql_check_stack(b->p.x->arena, 0));
	if (path == b->driver.path) {
		*out = b->driver.node;
		return NULL;
	}
	if (path->kind == SQL_PATH_REL) {
		TRY(build_rel(&b->p, with_key_filters(b, path), out));
	} else {
		path = sql_postpone_subqueries(&b->p, path);
		TRY(path->kind == SQL_PATH_UNIQUE ? build_unique(b, path, out)
						  : build_join(b, path, out));
		*out = filtered(&b->p, *out, path->rels, &path->filter);
	}
	if (b->p.x->plan->explain)
		set_estimate(&b->p, path, *out);
	return NULL;
}

/* A WHERE clause that is false keeps functions and subqueries from running. */
static bool
must_stay_unread(const struct sql_query *q, const struct sql_conjs *where)
{
	bool never = false;

	for (uint32_t i = 0; i < where->n; i++)
		never |= sql_is_never_true(where->items[i].e);
	for (uint32_t i = 0; never && i < q->n_rels; i++)
		if (q->rels[i]->kind != SQL_REL_TABLE)
			return true;
	return false;
}

void
sql_begin_from(struct sql_exec *x, const struct sql_query *q,
    struct sql_planning *p, struct sql_part *part)
{
	ASSERT(!q->absorbed);
	*p = (struct sql_planning){
	    .x = x, .q = q, .flat = NEW_N(x->arena, struct val, q->width + 1)};
	*part = (struct sql_part){.tree = q->from};
	if (q->where)
		sql_split_and(
		    x, q, sql_fold_condition(x, q->where), &part->conjs);
}

struct err *
sql_build_from(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_path *path, struct sql_driver driver,
    struct sql_plan_node **out)
{
	struct sql_path_context b = {.p = *p, .driver = driver};

	TRY(build(&b, path, out));
	if (!p->x->explain && must_stay_unread(p->q, &part->conjs))
		*out = sql_limit_plan(p->x, *out, 0, 0, NULL, 0);
	return NULL;
}

struct err *
sql_plan_from(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out)
{
	struct sql_planning p;
	struct sql_part part;
	struct sql_path *path;

	if (x->plan->points) {
		TRY(sql_plan_point(
		    x, q, NEW_N(x->arena, struct val, q->width + 1), out));
		if (*out)
			return NULL;
	}
	sql_begin_from(x, q, &p, &part);
	if (!q->from) {
		*out =
		    filtered(&p, SQL_PLAN(x, ONCE, .query = q), 0, &part.conjs);
		return NULL;
	}
	TRY(sql_best_path(&p, &part, &path));
	return sql_build_from(&p, &part, path, (struct sql_driver){0}, out);
}
