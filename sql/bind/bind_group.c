/* GROUP BY and grouping sets, and the check that a grouped query uses only
 * grouped columns outside its aggregates. */
#include "cluster/temporal.h"
#include "expr/text/collation.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/equality.h"

#define SETS_MAX    4096u
#define CUBE_MAX    12u
#define NESTING_MAX 64 /* of parentheses and GROUPING SETS */
#define WORDS       (SQL_COLUMNS_OUT_MAX / 64)

/* A grouping set, with one bit per entry of q->groups. */
struct bits {
	uint64_t words[WORDS];
};
_Static_assert(SQL_COLUMNS_OUT_MAX % 64 == 0, "one bit per group");

struct sets {
	struct bits *items;
	uint32_t n, cap;
};

struct grouping {
	struct sql_ectx c;
	struct sql_query *q;
	uint32_t groups_cap;
	int position; /* of the first grouping set */
	int depth;
};

/* ---- expressions ---- */

static bool
same_equality(const struct expr *x, const struct expr *y)
{
	return x->collation.id == y->collation.id ||
	       (ex_collation_is_deterministic(x->collation.id) &&
		   ex_collation_is_deterministic(y->collation.id));
}

/* Prefers the group that is this very expression to one that equals it. */
static uint32_t
find_group(const struct sql_query *q, const struct expr *e)
{
	uint32_t found = q->n_groups;

	for (uint32_t i = 0; i < q->n_groups; i++) {
		if (q->groups[i] == e)
			return i;
		if ((found == q->n_groups ||
			!same_equality(q->groups[found], e)) &&
		    ex_equal(q->groups[i], e))
			found = i;
	}
	return found;
}

/* Outputs that are equal, and are both named in GROUP BY, are separate groups:
 * a grouping set may have one without the other. */
static bool
is_other_output(
    const struct sql_query *q, const struct expr *group, uint32_t out)
{
	for (uint32_t i = 0; i < q->n_visible; i++)
		if (i != out && q->outs[i].expr == group)
			return true;
	return false;
}

/* An output that GROUP BY names was bound with aggregates allowed. */
static struct err *
check_output(struct arena *a, const struct expr *e)
{
	const struct expr *call = sql_find_aggregate(e);

	if (call)
		return err_at(
		    ERR(a, ERRCODE_GROUPING_ERROR,
			"aggregate functions are not allowed in GROUP BY"),
		    call->position);
	call = sql_find_window_call(e);
	return call ? sql_window_not_allowed(a, "GROUP BY", call->position)
		    : NULL;
}

static struct err *
add_expression(struct grouping *g, const struct sql_expr *e, struct bits *set)
{
	struct sql_bind *b = g->c.b;
	struct sql_query *q = g->q;
	struct expr *x;
	uint32_t out, i;

	TRY(sql_find_output(&g->c, q, e, true, &out));
	if (out < q->n_outs)
		x = q->outs[out].expr;
	else
		TRY(sql_bind_expr(&g->c, e, &x));
	TRY(check_output(b->arena, x));
	TRY(sql_check_set_calls(b->arena, x));
	TRY(sql_settle_text(b, x, &x));
	TRY(sql_check_equality(b->arena, x, sql_expr_position(e)));
	i = find_group(q, x);
	if (i == q->n_groups || !same_equality(q->groups[i], x) ||
	    (out < q->n_outs && q->groups[i] != x &&
		is_other_output(q, q->groups[i], out))) {
		i = q->n_groups;
		TRY(sql_check_targets(b, i + 1));
		q->groups = arena_more(
		    b->arena, q->groups, i, &g->groups_cap, sizeof *q->groups);
		q->groups[q->n_groups++] = x;
	}
	set->words[i / 64] |= UINT64_C(1) << i % 64;
	return NULL;
}

/* ---- grouping sets ---- */

static struct err *
descend(struct grouping *g, const struct sql_expr *e)
{
	if (++g->depth <= NESTING_MAX)
		return NULL;
	return err_at(err_hint(ERR(g->c.b->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				   "stack depth limit exceeded"),
			  "Grouping sets may nest %d deep.", NESTING_MAX),
	    e->position);
}

/* Adds an expression, or a parenthesized list of them, to a set. */
static struct err *
add_unit(struct grouping *g, const struct sql_expr *e, struct bits *set)
{
	if (e->kind != SQL_E_ROW || !e->u.implicit_row)
		return add_expression(g, e, set);
	TRY(descend(g, e));
	for (uint32_t i = 0; i < e->n_args; i++)
		TRY(add_unit(g, e->args[i], set));
	g->depth--;
	return NULL;
}

/* Appends the union of x and y; either may be NULL. */
static struct err *
add_set(struct grouping *g, struct sets *to, const struct bits *x,
    const struct bits *y)
{
	struct arena *a = g->c.b->arena;
	struct bits both;

	if (to->n == SETS_MAX)
		return err_at(ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
				  "too many grouping sets present (maximum %u)",
				  SETS_MAX),
		    g->position);
	for (uint32_t i = 0; i < WORDS; i++)
		both.words[i] = (x ? x->words[i] : 0) | (y ? y->words[i] : 0);
	to->items = arena_more(a, to->items, to->n, &to->cap, sizeof both);
	to->items[to->n++] = both;
	return arena_check(a);
}

/* Each unit of ROLLUP extends the last set. Each unit of CUBE extends all. */
static struct err *
expand_units(
    struct grouping *g, const struct sql_expr *e, bool cube, struct sets *to)
{
	uint32_t first = to->n;

	if (cube && e->n_args > CUBE_MAX)
		return err_at(ERR(g->c.b->arena, ERRCODE_TOO_MANY_COLUMNS,
				  "CUBE is limited to %u elements", CUBE_MAX),
		    e->position);
	TRY(add_set(g, to, NULL, NULL));
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct bits unit = {{0}};
		uint32_t end = to->n;

		TRY(add_unit(g, e->args[i], &unit));
		for (uint32_t k = cube ? first : end - 1; k < end; k++)
			TRY(add_set(g, to, &to->items[k], &unit));
	}
	return NULL;
}

static enum sql_call_form
form_of(const struct sql_expr *e)
{
	return e->kind == SQL_E_CALL && e->u.call->form > SQL_CALL_GROUPING
		   ? e->u.call->form
		   : SQL_CALL_FUNCTION;
}

/* Appends the sets that an item of GROUP BY stands for. */
static struct err *
expand(struct grouping *g, const struct sql_expr *e, struct sets *to)
{
	enum sql_call_form form = form_of(e);

	if (form == SQL_CALL_FUNCTION) {
		TRY(add_set(g, to, NULL, NULL));
		return add_unit(g, e, &to->items[to->n - 1]);
	}
	if (!g->position)
		g->position = e->position;
	if (form != SQL_CALL_SETS)
		return expand_units(g, e, form == SQL_CALL_CUBE, to);
	TRY(descend(g, e));
	for (uint32_t i = 0; i < e->n_args; i++)
		TRY(expand(g, e->args[i], to));
	g->depth--;
	return NULL;
}

static bool
has_earlier_twin(const struct sets *all, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (!memcmp(&all->items[k], &all->items[i], sizeof *all->items))
			return true;
	return false;
}

/* In reverse, so that the totals of ROLLUP and CUBE come last. */
static void
store_sets(struct grouping *g, const struct sets *all, bool distinct)
{
	struct arena *a = g->c.b->arena;
	struct sql_query *q = g->q;

	q->sets = NEW_N(a, struct sql_grouping_set, all->n);
	for (uint32_t i = all->n; i-- > 0;) {
		struct sql_grouping_set *s = &q->sets[q->n_sets];

		if (distinct && has_earlier_twin(all, i))
			continue;
		q->n_sets++;
		s->groups = NEW_N(a, uint32_t, q->n_groups + 1);
		for (uint32_t k = 0; k < q->n_groups; k++)
			if (all->items[i].words[k / 64] >> k % 64 & 1)
				s->groups[s->n++] = k;
	}
	if (q->n_sets == 1)
		q->n_sets = 0;
}

struct err *
sql_bind_group(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s)
{
	struct grouping g = {.c = *c, .q = q};
	struct sets all = {0}, item = {0}, product = {0}, spare;
	struct bits common = {{0}};

	if (s->group.n == 0)
		return NULL;
	TRY(sql_check_targets(c->b, s->group.n));
	q->grouped = true;
	g.c.aggs = false;
	g.c.clause = "GROUP BY";
	for (uint32_t i = 0; i < s->group.n; i++) {
		if (form_of(s->group.items[i]) == SQL_CALL_FUNCTION) {
			TRY(add_unit(&g, s->group.items[i], &common));
			continue;
		}
		item.n = product.n = 0;
		TRY(expand(&g, s->group.items[i], &item));
		if (all.n == 0)
			TRY(add_set(&g, &all, NULL, NULL));
		for (uint32_t k = 0; k < all.n * item.n; k++)
			TRY(add_set(&g, &product, &all.items[k / item.n],
			    &item.items[k % item.n]));
		spare = all;
		all = product;
		product = spare;
	}
	for (uint32_t i = 0; i < all.n * WORDS; i++)
		all.items[i / WORDS].words[i % WORDS] |=
		    common.words[i % WORDS];
	if (all.n > 1)
		store_sets(&g, &all, s->group_distinct);
	return NULL;
}

/* ---- the group row ---- */

bool
sql_set_has_group(const struct sql_grouping_set *s, uint32_t group)
{
	for (uint32_t i = 0; i < s->n; i++)
		if (s->groups[i] == group)
			return true;
	return false;
}

/* Whether every grouping set has this column of the base row. */
static bool
is_always_grouped(const struct sql_query *q, uint32_t pos)
{
	uint32_t i = 0, n = q->n_groups - q->n_dependent;

	while (i < n &&
	       (q->groups[i]->node != EX_COLUMN || q->groups[i]->u.col != pos))
		i++;
	for (uint32_t k = 0; k < q->n_sets; k++)
		if (!sql_set_has_group(&q->sets[k], i))
			return false;
	return i < n &&
	       (!q->groups[i]->collation.is_explicit ||
		   ex_collation_is_deterministic(q->groups[i]->collation.id));
}

/* Whether the query groups by the primary key of r, so that every other column
 * of r has one value per group. */
static bool
depends_on_key(const struct sql_bind *b, const struct sql_query *q,
    const struct sql_rel *r)
{
	struct cl_primary key;

	if (r->virtual && r->virtual->is_table &&
	    strcmp(r->virtual->columns[0].name, "oid") == 0)
		return r->cols[0].pos &&
		       is_always_grouped(q, r->cols[0].pos - 1);
	if (r->kind != SQL_REL_TABLE ||
	    !cl_declared_primary(b->env->catalog, r->table, &key) ||
	    (key.index && key.index->deferrable))
		return false;
	for (uint32_t i = 0; i < key.n; i++) {
		uint32_t k = 0;

		while (k < r->n_cols && r->cols[k].id != key.columns[i])
			k++;
		if (k == r->n_cols || !r->cols[k].pos ||
		    !is_always_grouped(q, r->cols[k].pos - 1))
			return false;
	}
	return true;
}

struct settling {
	struct sql_bind *b;
	struct sql_query *q;
	const struct expr *root;
	bool in_subquery;
};

/* Adds a column that depends on the groups to them; else 42803. */
static struct err *
add_dependent(struct settling *s, const struct expr *e)
{
	struct sql_query *q = s->q;
	struct arena *a = s->b->arena;
	const struct sql_rel *r;
	const struct sql_rel_col *col;
	struct expr **more;

	if (!sql_query_column(q, e->u.col, &r, &col))
		return ERR(a, ERRCODE_INTERNAL_ERROR, "column of no relation");
	if (!depends_on_key(s->b, q, r))
		return err_at(
		    s->in_subquery
			? ERR(a, ERRCODE_GROUPING_ERROR,
			      "subquery uses ungrouped column \"%s.%s\" from "
			      "outer query",
			      r->name, col->name)
			: ERR(a, ERRCODE_GROUPING_ERROR,
			      "column \"%s.%s\" must appear in the GROUP BY "
			      "clause or be used in an aggregate function",
			      r->name, col->name),
		    e->position);
	more = NEW_N(a, struct expr *, q->n_groups + 1);
	if (q->n_groups)
		memcpy(more, q->groups, q->n_groups * sizeof *more);
	more[q->n_groups++] = sql_column_for(a, e->u.col, e);
	q->groups = more;
	q->n_dependent++;
	return NULL;
}

static struct err *settle_in(struct settling *s, struct expr **e);

/* The arguments of a subquery are the values that it is compared with, and then
 * the outer columns and aggregates that it reads. */
static struct err *
settle_subquery(
    struct settling *s, struct expr *e, uint32_t n_left, struct expr **out)
{
	struct arena *a = s->b->arena;

	TRY(sql_check_stack(a, e->position));
	*out = arena_dup(a, e, sizeof *e);
	(*out)->args = arena_dup(a, e->args, e->n_args * sizeof *e->args);
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct settling arg = {s->b, s->q, NULL, i >= n_left};

		TRY(settle_in(&arg, &(*out)->args[i]));
	}
	return NULL;
}

/* A constant stands for a group only as a whole output. */
static struct err *
settle_node(struct expr *e, void *arg, struct expr **out)
{
	struct settling *s = arg;
	struct sql_query *q = s->q;
	uint32_t i;

	*out = NULL;
	if (e->node == EX_COLUMN && e->u.col >= SQL_AGG_COL)
		*out = sql_column_for(s->b->arena, e->u.col - SQL_AGG_COL, e);
	if ((e->node == EX_COLUMN && e->u.col >= SQL_WINDOW_COL) ||
	    (e->node == EX_CONST && e != s->root))
		return NULL;
	i = find_group(q, e);
	if (i == q->n_groups && e->node == EX_COLUMN)
		TRY(add_dependent(s, e));
	if (i < q->n_groups - q->n_dependent &&
	    sql_groups_by_key(s->b, q->groups[i]))
		*out = sql_keyed_column(s->b, q->n_aggs + i, e);
	else if (i < q->n_groups)
		*out = sql_column_for(s->b->arena, q->n_aggs + i, e);
	else if (sql_sub_of(e))
		return settle_subquery(s, e, sql_sub_of(e)->n_left, out);
	return NULL;
}

static struct err *
settle_in(struct settling *s, struct expr **e)
{
	struct sql_rewrite how = {.before = settle_node, .arg = s};

	return sql_expr_rewrite(s->b->arena, *e, &how, e);
}

static struct err *
settle(struct sql_bind *b, struct sql_query *q, struct expr **e)
{
	struct settling s = {b, q, *e, false};

	return settle_in(&s, e);
}

/* The arguments of GROUPING() become columns of the group row. */
static struct err *
settle_grouping(
    struct sql_bind *b, struct sql_query *q, struct sql_agg_call *call)
{
	call->direct = NEW_N(b->arena, struct expr *, call->n_args);
	for (uint32_t i = 0; i < call->n_args; i++) {
		struct expr *e;
		uint32_t k;

		TRY(sql_settle_text(b, call->args[i], &e));
		k = find_group(q, e);
		if (k >= q->n_groups - q->n_dependent)
			return err_at(ERR(b->arena, ERRCODE_GROUPING_ERROR,
					  "arguments to GROUPING must be "
					  "grouping expressions of the "
					  "associated query level"),
			    sql_leftmost(e));
		call->direct[i] = sql_column_for(b->arena, q->n_aggs + k, e);
	}
	call->n_direct = call->n_args;
	call->n_args = 0;
	return NULL;
}

static struct err *
settle_call(struct sql_bind *b, struct sql_query *q, struct sql_agg_call *call)
{
	if (call->agg->kind == EX_AGG_GROUPING)
		return settle_grouping(b, q, call);
	for (uint32_t i = 0; i < call->n_direct; i++) {
		struct err *e = settle(b, q, &call->direct[i]);

		if (e)
			return err_detail(e,
			    "Direct arguments of an ordered-set aggregate must "
			    "use only grouped columns.");
	}
	return NULL;
}

struct err *
sql_settle_group(struct sql_bind *b, struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_aggs; i++)
		TRY(settle_call(b, q, &q->aggs[i]));
	for (uint32_t i = 0; i < q->n_outs; i++)
		TRY(settle(b, q, &q->outs[i].expr));
	for (uint32_t i = 0; q->windows && i < q->windows->n_inputs; i++)
		TRY(settle(b, q, &q->windows->inputs[i]));
	if (q->having)
		TRY(settle(b, q, &q->having));
	for (uint32_t i = 0; i < q->n_groups - q->n_dependent; i++)
		if (sql_groups_by_key(b, q->groups[i]))
			TRY(sql_keyed(b, &q->groups[i]));
	return NULL;
}
