/* Plans FROM and WHERE: from the best path to executor nodes. */
#include "sql/exec/join.h"
#include "sql/plan/driver.h"
#include "sql/plan/timing.h"
#include "sql/plan/virtual_key.h"

#define FIRST_BATCH_LIMITED 32u /* outer rows, if the query may stop early */

/* Makes the nodes of one path. */
struct building {
	struct sql_planning p;
	struct sql_driver driver;
};

static struct err *build(const struct building *b, const struct sql_path *path,
    struct sql_node **out);

/* Scans mark the conditions that they take, and a path may be built again. */
static struct sql_conjs
conjs_copy(struct sql_exec *x, const struct sql_conjs *conjs)
{
	struct sql_conjs copy = {0};

	for (uint32_t i = 0; i < conjs->n; i++)
		sql_conjs_add(x, &copy, conjs->items[i]);
	return copy;
}

static struct sql_node *
filtered(const struct sql_planning *p, struct sql_node *n,
    const struct sql_conjs *conjs)
{
	struct expr *cond = conjs->n ? sql_conjs_expr(p->x, conjs) : NULL;

	return cond ? sql_filter_node(p->x, p->q, n, cond, p->q->width) : n;
}

/* ---- relations ---- */

static bool
reads_mark(const struct expr *e, void *arg)
{
	return e->node == EX_COLUMN && e->u.col + 1 == *(const uint32_t *)arg;
}

static struct err *
build_rel(const struct sql_planning *p, const struct sql_path *path,
    struct sql_node **out)
{
	struct sql_conjs conjs = {0}, late = {0};
	struct sql_rel *r = path->rel;

	for (uint32_t i = 0; i < path->filter.n; i++) {
		struct sql_conj c = path->filter.items[i];
		bool marked =
		    r->mark.pos && sql_expr_any(c.e, reads_mark, &r->mark.pos);

		/* Folding sorts the list of a lookup join, for searching. */
		if (r->virtual && c.e->node == EX_IN && !p->x->explain)
			c.e = sql_fold_condition(p->x, c.e);
		sql_conjs_add(p->x, marked ? &late : &conjs, c);
	}
	switch (r->kind) {
	case SQL_REL_TABLE:
		TRY(sql_copy_node(p, r, &conjs, out));
		if (!*out)
			TRY(sql_scan_node(p->x, p->q, r, &conjs, p->flat, out));
		break;
	case SQL_REL_QUERY:
		TRY(sql_subquery_node(p->x, p->q, r,
		    sql_push_down(p->x, p->q, r, &conjs), p->flat, out));
		break;
	case SQL_REL_VIRTUAL:
		TRY(sql_copy_node(p, r, &conjs, out));
		if (!*out)
			TRY(sql_virtual_node(p->x, r, &conjs, p->flat, out));
		break;
	case SQL_REL_FUNCTION:
		*out = sql_function_node(p->x, p->q, r, p->flat);
		break;
	case SQL_REL_CTE:
		TRY(sql_cte_node(p->x, r, p->flat, out));
		break;
	case SQL_REL_WORKING:
		*out = sql_working_node(p->x, r, p->flat);
		break;
	}
	*out = filtered(p, *out, &conjs);
	if (r->mark.pos)
		*out =
		    filtered(p, sql_mark_node(p->x, r, p->flat, *out), &late);
	return NULL;
}

/* ---- joins ---- */

/* Lists the positions of the base row that these relations fill in. */
static void
list_columns(const struct sql_planning *p, uint64_t rels, struct sql_side *side)
{
	uint32_t *cols = NEW_N(p->x->arena, uint32_t, p->q->width + 1);

	for (uint32_t i = 0; i < p->q->n_rels; i++) {
		const struct sql_rel *r = p->q->rels[i];

		if (!(rels >> i & 1))
			continue;
		for (uint32_t k = 0; k < r->n_used; k++)
			cols[side->n++] = r->cols[r->used[k]].pos - 1;
		for (uint32_t k = 0; r->lock && k < 2; k++)
			cols[side->n++] = r->lock_pos + k;
		if (r->mark.pos)
			cols[side->n++] = r->mark.pos - 1;
	}
	side->cols = cols;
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
		s->outer.keys[s->n_keys] = sides[0];
		s->inner.keys[s->n_keys++] = sides[1];
	}
	s->cond = sql_conjs_expr(p->x, &rest);
}

struct inner_side {
	struct sql_planning p;
	const struct sql_path *join;
};

static struct err *
plan_inner(const void *arg, struct sql_exec *run, struct expr *const *conds,
    uint32_t n, struct sql_node **out)
{
	const struct inner_side *side = arg;
	struct building b = {.p = side->p};
	struct sql_path *path = side->join->inner;
	struct sql_part part;

	b.p.x = run;
	if (n == 0)
		return build(&b, path, out);
	part.tree = side->join->part->tree;
	part.conjs = conjs_copy(run, &side->join->part->conjs);
	for (uint32_t i = 0; i < n; i++)
		sql_split_and(run, b.p.q, conds[i], &part.conjs);
	TRY(sql_best_path(&b.p, &part, &path));
	return build(&b, path, out);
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

static struct err *
build_join(
    const struct building *b, const struct sql_path *j, struct sql_node **out)
{
	const struct sql_planning *p = &b->p;
	struct inner_side *side = NEW(p->x->arena, struct inner_side);
	struct sql_join_spec s = {.query = p->q,
	    .flat = p->flat,
	    .kind = j->join,
	    .keeps_inner = j->keeps_inner,
	    .in_order = b->driver.path != NULL,
	    .plan_inner = plan_inner,
	    .arg = side,
	    .first_batch = p->q->limit ? FIRST_BATCH_LIMITED : SQL_LOOKUP_BATCH,
	    .lookups_max = j->lookups_max};
	struct sql_node *outer;

	*side = (struct inner_side){*p, j};
	TRY(build(b, j->outer, &outer));
	list_columns(p, j->outer->rels, &s.outer);
	list_columns(p, j->inner->rels, &s.inner);
	list_conditions(p, j, j->inner->rels, &s);
	if (j->kind != SQL_PATH_HASH)
		TRY(tell_reach(p, j->inner));
	if (j->kind == SQL_PATH_LATERAL)
		return sql_lateral_join_node(p->x, outer, &s, out);
	s.n_lookup = j->kind == SQL_PATH_LOOKUP ? s.n_keys : 0;
	return sql_hash_join_node(p->x, outer, &s, out);
}

static struct err *
build_unique(const struct building *b, const struct sql_path *path,
    struct sql_node **out)
{
	struct sql_join_spec s = {.query = b->p.q, .flat = b->p.flat};

	TRY(build(b, path->outer, out));
	list_columns(&b->p, path->rels, &s.inner);
	list_conditions(&b->p, path, path->rels, &s);
	*out = sql_unique_keys_node(b->p.x, *out, &s);
	return NULL;
}

static struct err *
build(const struct building *b, const struct sql_path *path,
    struct sql_node **out)
{
	TRY(sql_check_stack(b->p.x->arena, 0));
	if (path == b->driver.path) {
		*out = b->driver.node;
		return NULL;
	}
	if (path->kind == SQL_PATH_REL)
		return build_rel(&b->p, path, out);
	TRY(path->kind == SQL_PATH_UNIQUE ? build_unique(b, path, out)
					  : build_join(b, path, out));
	*out = filtered(&b->p, *out, &path->filter);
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
    struct sql_node **out)
{
	struct building b = {.p = *p, .driver = driver};

	TRY(build(&b, path, out));
	if (!p->x->explain && must_stay_unread(p->q, &part->conjs))
		*out = sql_limit_node(p->x, *out, 0, 0, NULL, 0);
	return NULL;
}

struct err *
sql_plan_from(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out)
{
	struct sql_planning p;
	struct sql_part part;
	struct sql_path *path;

	sql_begin_from(x, q, &p, &part);
	if (!q->from) {
		*out = filtered(&p, sql_once_node(x), &part.conjs);
		return NULL;
	}
	TRY(sql_best_path(&p, &part, &path));
	return sql_build_from(&p, &part, path, (struct sql_driver){0}, out);
}
