/* Eager aggregation: if all aggregates of a join read one large table, the
 * nodes aggregate that table first, grouped by those of its columns that the
 * rest of the query reads. The join then carries partial states in place of
 * rows, and each joined row adds its states to its group.
 *
 * The plan is that of a rewritten copy of the query, in which a subquery stands
 * in place of the table. A UNION ALL may take the role of the table.
 *
 * In a pivot, the conditions of a CASE or a FILTER read other tables. Each arm
 * then has a state of its own, and the conditions choose one after the join. */
#include <float.h>

#include "expr/property.h"
#include "expr/pushdown/groups.h"
#include "expr/scalar/integer.h"
#include "sql/plan/fallible.h"
#include "sql/plan/partition_cost.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/push_choice.h"
#include "sql/plan/time_zone.h"
#include "sql/plan/union_groups.h"

/* The least expected number of rows per partial group. */
#define REDUCTION_MIN    2
#define JOINED_ROWS_MIN  100
#define EXTRA_STATES_MAX 16u

struct eager {
	struct sql_exec *x;
	const struct sql_query *q;
	uint32_t at; /* of the table in q->rels */
	struct sql_rel *table, *subquery;
	bool nullable;          /* it is the right side of a LEFT JOIN */
	struct sql_conjs below; /* conditions on the table alone */
	bool *is_key;           /* by position in the base row */
	bool refused;
	const struct ex_program *groups; /* of q */
	/* The subquery's aggregates, whose states follow the base row of q. */
	struct sql_agg_call *aggs;
	uint32_t n_aggs, cap_aggs;
	struct expr **states; /* over these: one for each aggregate of q */
	/* Of the rewritten query. */
	struct sql_planning planning;
	struct sql_part part;
	struct sql_path *path;
};

/* ---- the aggregates ---- */

/* An argument is computed for rows that the join would drop, too. */
static bool
may_fail(const struct expr *e)
{
	return !ex_tree_is(e, EX_INFALLIBLE | EX_DIGIT_LIMIT);
}

static bool
has_arms(const struct ex_program_agg *c)
{
	return c->n_args == 1 && c->args[0]->node == EX_CASE;
}

static bool
is_condition(const struct expr *e, uint32_t arg)
{
	return arg % 2 == 0 && arg + 1 < e->n_args;
}

/* Returns the relations that the aggregates read outside their conditions, or
 * else everywhere. */
static uint64_t
rels_read(const struct eager *g, bool in_conditions)
{
	uint64_t mask = 0;

	for (uint32_t i = 0; i < g->groups->n_aggs; i++) {
		const struct ex_program_agg *c = &g->groups->aggs[i];

		if (c->filter && in_conditions)
			mask |= sql_rels_of(g->q, c->filter);
		for (uint32_t k = 0; !has_arms(c) && k < c->n_args; k++)
			mask |= sql_rels_of(g->q, c->args[k]);
		for (uint32_t k = 0; has_arms(c) && k < c->args[0]->n_args; k++)
			if (in_conditions || !is_condition(c->args[0], k))
				mask |= sql_rels_of(g->q, c->args[0]->args[k]);
	}
	return mask;
}

/* Finds the table that the aggregates read, or else the largest one. */
static bool
choose_table(struct eager *g)
{
	const struct sql_query *q = g->q;
	uint64_t mask = rels_read(g, true);
	double most = 0;

	if (mask & (mask - 1))
		mask = rels_read(g, false);
	for (uint32_t i = 0; i < q->n_rels; i++) {
		struct sql_rel *r = q->rels[i];
		bool has_all = !(mask & ~(UINT64_C(1) << i));
		double rows = 0;

		if (has_all && sql_may_group_branches(g->x, r))
			rows = DBL_MAX;
		else if (r->kind != SQL_REL_TABLE || r->security)
			return false;
		else if (has_all && sql_can_push_to_partitions(g->x, r))
			rows = sql_table_rows(g->x, r->table);
		if (rows > most) {
			most = rows;
			g->at = i;
			g->table = r;
		}
	}
	return g->table != NULL;
}

/* ---- the conditions ---- */

/* Notes an expression that is computed above the partial aggregation. */
static void
keep_above(struct eager *g, const struct expr *e)
{
	g->refused |= sql_expr_volatile(e);
	sql_mark_columns(e, g->is_key);
}

/* Returns what stays of a condition. If `sinks`, its conjuncts on the table
 * alone go below, unless they have to be checked after the joins. */
static struct expr *
split_condition(struct eager *g, struct expr *cond, bool sinks)
{
	struct sql_exec *x = g->x;
	struct sql_conjs all = {0};
	struct expr **rest;
	uint32_t n = 0;

	if (!cond)
		return NULL;
	sql_split_and(x, g->q, sql_fold_condition(x, cond), &all);
	rest = NEW_N(x->arena, struct expr *, all.n);
	for (uint32_t i = 0; i < all.n; i++) {
		struct expr *e = all.items[i].e;

		if (sinks && all.items[i].rels == UINT64_C(1) << g->at &&
		    ex_can_travel(sql_with_zone(x, e)) &&
		    !sql_reads_guarded_output(g->q, e) &&
		    !sql_wants_check(x, &all.items[i])) {
			sql_split_and(x, g->q, e, &g->below);
			continue;
		}
		keep_above(g, e);
		rest[n++] = e;
	}
	return sql_join_and(x, rest, n);
}

/* Copies the join tree with the subquery in place of the table. *has: the table
 * is in it. The depth is bounded by the number of relations. */
static struct sql_join_node *
copy_joins(struct eager *g, const struct sql_join_node *j, bool *has)
{
	struct sql_join_node *copy = arena_dup(g->x->arena, j, sizeof *j);
	bool left, right, direct;

	*has = j->kind == SQL_FROM_REL && j->rel == g->table;
	if (*has)
		copy->rel = g->subquery;
	if (j->kind == SQL_FROM_REL)
		return copy;
	copy->left = copy_joins(g, j->left, &left);
	copy->right = copy_joins(g, j->right, &right);
	*has = left || right;
	direct =
	    right && j->kind == SQL_FROM_LEFT && j->right->kind == SQL_FROM_REL;
	g->refused |= *has && j->kind != SQL_FROM_INNER && !direct &&
		      (right || j->kind == SQL_FROM_FULL);
	copy->on = split_condition(g, j->on,
	    direct || (*has && j->kind == SQL_FROM_INNER && !g->nullable));
	g->nullable |= direct;
	return copy;
}

/* ---- the states ---- */

static bool
is_same_call(const struct sql_agg_call *x, const struct ex_program_agg *y)
{
	return x->agg == y->agg && x->type == y->type && x->n_args <= 1 &&
	       x->n_args == y->n_args && !x->filter == !y->filter &&
	       (!x->filter || ex_equal(x->filter, y->filter)) &&
	       (!x->n_args || ex_equal(x->args[0], y->args[0]));
}

/* Returns the column for the state of an aggregate over the table alone. */
static struct expr *
state_column(struct eager *g, const struct ex_program_agg *c)
{
	struct arena *a = g->x->arena;
	uint32_t i = 0;

	g->refused |= (c->filter && may_fail(c->filter)) ||
		      g->n_aggs >= g->q->n_aggs + EXTRA_STATES_MAX;
	for (uint32_t k = 0; k < c->n_args; k++)
		g->refused |= may_fail(c->args[k]);
	while (!g->refused && i < g->n_aggs && !is_same_call(&g->aggs[i], c))
		i++;
	if (i == g->n_aggs) {
		g->aggs = arena_more(
		    a, g->aggs, g->n_aggs++, &g->cap_aggs, sizeof *g->aggs);
		g->aggs[i] = (struct sql_agg_call){.agg = c->agg,
		    .type = c->type,
		    .args = arena_dup(a, c->args, sizeof c->args),
		    .n_args = c->n_args,
		    .filter = c->filter};
	}
	return ex_column(a, g->q->width + i, EX_BYTEA, -1);
}

static bool
reads_others(const struct eager *g, const struct expr *e)
{
	return e && sql_rels_of(g->q, e) & ~(UINT64_C(1) << g->at);
}

/* The aggregate now gets the rows that the condition excludes, too. A sum of
 * floats or intervals could overflow on them. */
static struct expr *
condition_above(struct eager *g, const struct ex_program_agg *c, struct expr *e)
{
	g->refused |= !ex_is_integer(c->type) && c->type != EX_NUMERIC;
	g->refused |= !ex_can_travel(sql_with_zone(g->x, e));
	keep_above(g, e);
	return e;
}

/* Returns the state that a joined row adds to the aggregate. */
static struct expr *
state_of(struct eager *g, struct ex_program_agg c)
{
	bool chooses = has_arms(&c) && reads_others(g, c.args[0]);
	const struct expr *e = c.args[0];
	struct arena *a = g->x->arena;
	struct expr **args;

	/* A FILTER also guards the conditions of the CASE. */
	if (c.filter && (chooses || reads_others(g, c.filter))) {
		args = NEW_N(a, struct expr *, 3);
		args[0] = condition_above(g, &c, c.filter);
		c.filter = NULL;
		args[1] = state_of(g, c);
		c.filter = ex_const(a, val_bool(false));
		for (uint32_t k = 0; k < c.n_args; k++)
			c.args[k] = ex_const(a, val_null(c.args[k]->type));
		args[2] = state_column(g, &c);
		return ex_op(a, EX_CASE, EX_BYTEA, args, 3);
	}
	if (!chooses)
		return state_column(g, &c);
	args = NEW_N(a, struct expr *, e->n_args | 1);
	for (uint32_t k = 0; k < (e->n_args | 1); k++) {
		c.args[0] =
		    k < e->n_args ? e->args[k] : ex_const(a, val_null(e->type));
		args[k] = is_condition(e, k) ? condition_above(g, &c, c.args[0])
					     : state_column(g, &c);
		g->refused |= !is_condition(e, k) && c.args[0]->type != e->type;
	}
	return ex_op(a, EX_CASE, EX_BYTEA, args, e->n_args | 1);
}

/* ---- the subquery ---- */

static void
add_output(struct eager *g, struct sql_rel_col col)
{
	struct sql_rel *r = g->subquery;
	uint32_t i = r->n_cols++;

	col.id = i;
	r->cols[i] = col;
	r->used[r->n_used++] = i;
	r->query->outs[r->query->n_outs++] = (struct sql_out){
	    .expr = ex_column(g->x->arena, i, col.type, col.typmod),
	    .name = col.name};
	r->query->n_visible++;
}

/* SELECT keys, partial states FROM table WHERE below GROUP BY keys */
static void
make_subquery(struct eager *g, const struct sql_conjs *below)
{
	struct arena *a = g->x->arena;
	const struct sql_query *q = g->q;
	uint32_t most = g->table->n_used + g->n_aggs + 1;
	struct sql_query *sub = NEW(a, struct sql_query);
	struct expr **conds = NEW_N(a, struct expr *, below->n + 1);

	for (uint32_t i = 0; i < below->n; i++)
		conds[i] = below->items[i].e;
	*sub = (struct sql_query){.kind = SQL_SELECT_PLAIN,
	    .n_rels = 1,
	    .rels = &q->rels[g->at],
	    .from = NEW(a, struct sql_join_node),
	    .width = q->width,
	    .where = sql_join_and(g->x, conds, below->n),
	    .grouped = true,
	    .partial = true,
	    .groups = NEW_N(a, struct expr *, most),
	    .n_aggs = g->n_aggs,
	    .aggs = g->aggs,
	    .outs = NEW_N(a, struct sql_out, most)};
	sub->from->rel = g->table;
	*g->subquery = (struct sql_rel){.kind = SQL_REL_QUERY,
	    .name = g->table->name,
	    .aliased = true,
	    .query = sub,
	    .cols = NEW_N(a, struct sql_rel_col, most),
	    .used = NEW_N(a, uint32_t, most)};
	for (uint32_t i = 0; i < g->table->n_used; i++) {
		const struct sql_rel_col *col =
		    &g->table->cols[g->table->used[i]];

		if (!g->is_key[col->pos - 1])
			continue;
		/* 1.0 and 1.00 would be one group. */
		g->refused |= !ex_type(col->type)->key_exact;
		sub->groups[sub->n_groups++] =
		    ex_column(a, col->pos - 1, col->type, col->typmod);
		add_output(g, *col);
	}
	for (uint32_t i = 0; i < g->n_aggs; i++)
		add_output(g, (struct sql_rel_col){.name = g->aggs[i].agg->name,
				  .type = EX_BYTEA,
				  .typmod = -1,
				  .pos = q->width + i + 1});
}

/* ---- the cost ---- */

void
sql_price_partial(
    struct sql_exec *x, const struct sql_query *q, struct sql_path *path)
{
	double rows = path->rows;

	path->cost += sql_node_grouping_cost(x, q, q->rels[0],
			  sql_group_program(x, q), rows, &path->rows) -
		      rows * SQL_COST_ROW_SENT;
}

/* Saves the search for a second join order where it cannot pay. */
static bool
reduces_rows(struct eager *g)
{
	const struct sql_query *sub = g->subquery->query;
	struct sql_estimate scan;
	struct sql_path grouped;

	if (g->table->kind != SQL_REL_TABLE)
		return true;
	sql_estimate_scan(
	    g->x, sub, g->table, g->below.items, g->below.n, &scan);
	grouped = (struct sql_path){.rows = scan.rows};
	if (scan.access != SQL_ACCESS_POINTS)
		sql_price_partial(g->x, sub, &grouped);
	return grouped.rows * REDUCTION_MIN <= scan.rows;
}

/* ---- the plan ---- */

/* Computes the partial states of one row of NULLs. */
static struct err *
null_states(struct eager *g, struct ex_program p, struct val *states)
{
	struct arena *a = g->x->arena;
	struct val *nulls = NEW_N(a, struct val, g->q->width + 1);
	struct ex_ctx ctx = sql_ctx(g->x, a, nulls, g->q->width);
	struct ex_groups *groups;
	struct buf b;

	for (uint32_t i = 0; i < g->q->width; i++)
		nulls[i].null = true;
	p.n_keys = 0;
	groups = ex_groups_new(a, &p);
	buf_init(&b, a);
	TRY(ex_groups_add(groups, &ctx));
	TRY(ex_groups_put(groups, 0, &b));
	return ex_program_get_row(a, &p, buf_view(&b), states);
}

/* Changes a result of state_of for the rows that an outer join extends. */
static struct expr *
or_unmatched(struct eager *g, struct expr *e, const struct val *unmatched)
{
	struct arena *a = g->x->arena;
	struct expr **args;

	for (uint32_t k = 0; k < e->n_args; k++)
		if (!is_condition(e, k))
			e->args[k] = or_unmatched(g, e->args[k], unmatched);
	if (e->node != EX_COLUMN)
		return e;
	args = NEW_N(a, struct expr *, 2);
	args[0] = e;
	args[1] = ex_const(a, unmatched[e->u.col - g->q->width]);
	return ex_op(a, EX_COALESCE, EX_BYTEA, args, 2);
}

/* Puts a node above the join that returns the group values and the states. */
static struct err *
select_states(
    struct eager *g, const struct ex_program *p, struct sql_plan_node **node)
{
	struct arena *a = g->x->arena;
	uint32_t n = p->n_keys + p->n_aggs;
	struct expr **es = NEW_N(a, struct expr *, n + 1);
	struct val *unmatched = NEW_N(a, struct val, g->n_aggs + 1);

	if (g->nullable)
		TRY(null_states(g, *sql_group_program(g->x, g->subquery->query),
		    unmatched));
	for (uint32_t i = 0; i < p->n_keys; i++)
		es[i] = p->keys[i].e;
	for (uint32_t i = 0; i < p->n_aggs; i++)
		es[p->n_keys + i] =
		    g->nullable ? or_unmatched(g, g->states[i], unmatched)
				: g->states[i];
	*node = sql_select_plan(g->x, *node, g->q->width + g->n_aggs, es, n);
	return NULL;
}

static struct err *
build(void *plan, struct sql_pushed *out)
{
	struct eager *g = plan;

	TRY(sql_build_from(&g->planning, &g->part, g->path,
	    (struct sql_driver){0}, &out->partial));
	return select_states(g, g->groups, &out->partial);
}

struct err *
sql_offer_eager(struct sql_push_choice *c)
{
	struct sql_exec *x = c->planning.x;
	const struct sql_query *q = c->planning.q;
	const struct ex_program *p = c->groups;
	struct eager g = {.x = x, .q = q, .groups = p};
	struct sql_query *copy;
	double cost;
	bool has;

	if (!p || !sql_agg_is_partial(q) || c->path->rows < JOINED_ROWS_MIN)
		return NULL;
	if (!choose_table(&g) || g.table->mark.pos)
		return NULL;
	g.subquery = NEW(x->arena, struct sql_rel);
	g.is_key = NEW_N(x->arena, bool, q->width + 1);
	g.states = NEW_N(x->arena, struct expr *, p->n_aggs + 1);
	for (uint32_t i = 0; i < p->n_aggs; i++)
		g.states[i] = state_of(&g, p->aggs[i]);
	if (g.refused)
		return NULL;
	copy = arena_dup(x->arena, q, sizeof *q);
	copy->rels =
	    arena_dup(x->arena, q->rels, q->n_rels * sizeof(struct sql_rel *));
	copy->rels[g.at] = g.subquery;
	copy->width += g.n_aggs;
	copy->from = copy_joins(&g, q->from, &has);
	copy->where = split_condition(&g, q->where, !g.nullable);
	for (uint32_t i = 0; i < p->n_keys; i++)
		keep_above(&g, p->keys[i].e);
	make_subquery(&g, &g.below);
	if (g.refused || !reduces_rows(&g) ||
	    !sql_nodes_can_run(x, sql_group_program(x, g.subquery->query)))
		return NULL;
	sql_begin_from(x, copy, &g.planning, &g.part);
	TRY(sql_best_path(&g.planning, &g.part, &g.path));
	cost = g.path->cost + g.path->rows * SQL_COST_GATEWAY_GROUP;
	if (cost < c->cost) {
		c->cost = cost;
		c->build = build;
		c->plan = arena_dup(x->arena, &g, sizeof g);
	}
	return NULL;
}
