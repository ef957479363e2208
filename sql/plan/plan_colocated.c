/* Finds joins that nodes can execute partition by partition.
 *
 * Two tables qualify if they have the same placement and the join equates the
 * columns that place their rows. Matching rows then lie in the same slot, or in
 * the same group if the shards are aligned. The node scans the outer table and
 * finds each row's matches by a prefix of the inner table's primary key. */
#include <math.h>

#include "cluster/shard_walk.h"
#include "expr/scalar/integer.h"
#include "sql/plan/fallible.h"
#include "sql/plan/methods.h"
#include "sql/plan/push_choice.h"
#include "sql/plan/scan.h"
#include "sql/plan/time_zone.h"

/* At a node: finding the matches of a row, and reading one of them. */
#define COST_SEARCH (0.6 * SQL_COST_ROW_SENT)
#define COST_MATCH  (0.4 * SQL_COST_ROW_SENT)

struct side {
	struct sql_rel *rel;
	uint64_t mask;
};

struct pair {
	struct sql_exec *x;
	const struct sql_query *q;
	const struct ex_program *groups; /* or NULL */
	double cost, rows;
	struct side outer, inner;
	bool left;
	struct sql_conjs where, on; /* an inner join has all in `on` */
	/* The equalities between the tables, by column of the inner key. */
	struct sql_conj *equal[CL_KEY_COLUMNS_MAX];
	struct expr *prefix[CL_KEY_COLUMNS_MAX];
	uint32_t n_prefix;
};

/* Returns the place of e in r's primary key, or UINT32_MAX. */
static uint32_t
key_place(const struct sql_rel *r, const struct expr *e)
{
	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_cols; i++)
		for (uint32_t k = 0; k < r->table->n_pkey; k++)
			if (r->cols[i].pos == e->u.col + 1 &&
			    r->cols[i].id == r->table->pkey[k])
				return k;
	return UINT32_MAX;
}

static bool
is_column_of(const struct sql_rel *r, const struct expr *e)
{
	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_cols; i++)
		if (r->cols[i].pos == e->u.col + 1)
			return true;
	return false;
}

static struct expr *
without_relabel(struct expr *e)
{
	return e->node == EX_TYPMOD && e->type == EX_TEXT && e->typmod < 0 &&
		       e->args[0]->type == EX_VARCHAR
		   ? e->args[0]
		   : e;
}

/* Notes an equality between the tables. Returns false unless it equates a
 * column of the inner key with an outer column whose values have the same keys:
 * the node would compare every pair of rows within a partition. */
static bool
note_equality(struct pair *p, struct sql_conj *conj)
{
	struct expr *const *args = conj->e->args;
	bool swapped = is_column_of(p->outer.rel, without_relabel(args[1]));
	struct expr *outer = without_relabel(args[swapped]);
	uint32_t at = key_place(p->inner.rel, without_relabel(args[!swapped]));

	if (at == UINT32_MAX || !is_column_of(p->outer.rel, outer) ||
	    (args[0]->type != args[1]->type &&
		!(ex_is_integer(args[0]->type) &&
		    ex_is_integer(args[1]->type))))
		return false;
	if (!p->equal[at] || key_place(p->outer.rel, outer) == at) {
		p->equal[at] = conj;
		p->prefix[at] = outer;
	}
	return true;
}

static bool
find_prefix(struct pair *p)
{
	const struct cl_table *t = p->inner.rel->table;
	uint32_t placing = cl_table_placing(t), n = 0;

	if (sql_has_written(p->x, p->inner.rel))
		return false;
	for (uint32_t i = 0; i < p->on.n; i++) {
		struct sql_conj *conj = &p->on.items[i];
		const char *op = conj->e->node == EX_CALL
				     ? sql_op_name(conj->e->u.func)
				     : NULL;

		if (op && strcmp(op, "=") == 0 &&
		    conj->rels == (p->outer.mask | p->inner.mask) &&
		    !note_equality(p, conj))
			return false;
	}
	while (n < t->n_pkey && p->equal[n])
		n++;
	for (uint32_t i = n; i < t->n_pkey; i++)
		if (p->equal[i])
			return false;
	for (uint32_t i = 0; i < placing; i++)
		if (i >= n || key_place(p->outer.rel, p->prefix[i]) != i)
			return false;
	p->n_prefix = n;
	return true;
}

/* Returns the cost of the work at the nodes; infinite if they cannot do it. */
static double
price(struct pair *p)
{
	const struct sql_conjs *all = p->left ? &p->where : &p->on;
	const struct sql_rel *inner = p->inner.rel;
	struct expr *keys[CL_KEY_COLUMNS_MAX];
	struct sql_conjs own = {0};
	struct sql_estimate outer;
	double matches = 1;

	if (!find_prefix(p))
		return INFINITY;
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].rels == p->outer.mask)
			sql_conjs_add(p->x, &own, all->items[i]);
	sql_estimate_scan(p->x, p->q, p->outer.rel, own.items, own.n, &outer);
	for (uint32_t i = 0; i < p->n_prefix; i++) {
		struct expr *const *args = p->equal[i]->e->args;

		keys[i] = args[is_column_of(inner, without_relabel(args[1]))];
	}
	if (p->n_prefix < inner->table->n_pkey) {
		matches = sql_table_rows(p->x, inner->table);
		matches /=
		    sql_group_count(p->x, p->q, keys, p->n_prefix, matches);
	}
	return outer.cost + outer.rows * (COST_SEARCH + matches * COST_MATCH -
					     SQL_COST_ROW_SENT);
}

static void
add_columns(struct sql_colocated *s, const struct sql_rel *r)
{
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		if (s->read[c->pos - 1])
			s->rows.keys[s->rows.n_keys++].e = ex_column(
			    s->scan->x->arena, c->pos - 1, c->type, -1);
	}
}

/* Returns NULL if the nodes cannot run the join. */
static struct sql_plan_node *
join_plan(const struct sql_colocated *spec)
{
	struct sql_exec *x = spec->scan->x;
	struct sql_colocated *s = arena_dup(x->arena, spec, sizeof *s);

	s->rows = (struct ex_program){.kind = EX_PROGRAM_ROWS, .join = s->join};
	s->rows.keys = NEW_N(x->arena, struct ex_program_key,
	    s->outer->n_used + s->inner->n_used + 1);
	add_columns(s, s->outer);
	add_columns(s, s->inner);
	return sql_scan_run(s->scan, &s->rows, s->inner)
		   ? SQL_PLAN(x, COLOCATED, .left = s->scan, .u.colocated = s)
		   : NULL;
}

static struct sql_plan_node *
push_groups(const struct pair *p, const struct sql_colocated *spec,
    struct sql_plan_node *join)
{
	struct ex_program *groups =
	    arena_dup(p->x->arena, p->groups, sizeof *groups);

	groups->join = spec->join;
	if (!sql_scan_run(spec->scan, groups, spec->inner))
		return NULL;
	join->u.colocated->passes = true;
	return sql_partial_plan(join, p->q, groups, true);
}

/* Makes the fallible conditions of the outer scan lenient, and returns their
 * checks (fallible.h). */
static struct expr *
defer_errors(struct pair *p)
{
	struct sql_conjs checks = {0};

	for (uint32_t i = 0; !p->left && i < p->on.n; i++)
		if (p->on.items[i].rels == p->outer.mask)
			sql_defer_error(p->x, &p->on.items[i], &checks);
	return sql_conjs_expr(p->x, &checks);
}

static struct err *
build(void *plan, struct sql_pushed *out)
{
	struct pair *p = plan;
	struct sql_exec *x = p->x;
	const struct sql_rel *inner = p->inner.rel;
	struct sql_colocated spec = {.query = p->q,
	    .outer = p->outer.rel,
	    .inner = inner,
	    .flat = NEW_N(x->arena, struct val, p->q->width + 1),
	    .join = {.table = inner->table->id,
		.columns = NEW_N(x->arena, uint32_t, inner->n_used + 1),
		.n_columns = inner->n_used,
		.prefix = arena_dup(x->arena, p->prefix, sizeof p->prefix),
		.n_prefix = p->n_prefix,
		.left = p->left}};
	struct sql_plan_node *join;
	struct expr *above, *checks = defer_errors(p);

	for (uint32_t i = 0; i < inner->n_used; i++)
		spec.join.columns[i] = inner->cols[inner->used[i]].id;
	for (uint32_t i = 0; i < p->n_prefix; i++)
		p->equal[i]->taken = true;
	TRY(sql_range_scan_plan(x, p->q, p->outer.rel,
	    p->left ? &p->where : &p->on, spec.flat, &spec.scan));
	spec.join.cond = sql_both(x->arena, sql_conjs_expr(x, &p->on), checks);
	above = sql_conjs_expr(x, &p->where);
	spec.read = sql_columns_above(x, p->q);
	sql_note_columns(spec.read, above);
	join = join_plan(&spec);
	if (!join)
		return NULL;
	join->estimate =
	    (struct sql_node_estimate){.total = p->cost, .rows = p->rows};
	if (above)
		join = sql_filter_plan(x, p->q, join, above, p->q->width);
	else if (p->groups)
		out->partial = push_groups(p, &spec, join);
	out->base = out->partial ? NULL : join;
	return NULL;
}

static bool
are_colocated(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_rel *s)
{
	return r && s && !r->mark.pos && !s->mark.pos && !r->security &&
	       !s->security && sql_can_push(x, r) && sql_can_push(x, s) &&
	       r->table->placement == s->table->placement &&
	       !r->table->goes_to && !s->table->goes_to &&
	       cl_table_placing(r->table) == cl_table_placing(s->table) &&
	       cl_tables_are_aligned(x->env->catalog,
		   cl_catalog_placement(x->env->catalog, r->table->placement),
		   r->table, s->table);
}

/* Returns false if nodes cannot evaluate the condition. */
static bool
split(struct pair *p, struct expr *cond, struct sql_conjs *out)
{
	if (!cond)
		return true;
	cond = sql_fold_condition(p->x, cond);
	sql_split_and(p->x, p->q, cond, out);
	for (uint32_t i = 0; i < out->n; i++)
		if (!sql_nodes_can_test(
			p->x, sql_with_zone(p->x, out->items[i].e)))
			return false;
	return ex_can_travel(sql_with_zone(p->x, cond));
}

static void
offer(struct sql_push_choice *c, struct pair p)
{
	p.cost = price(&p);
	if (p.cost < c->cost)
		p.cost += sql_pushed_result_cost(c, p.outer.rel);
	if (p.cost >= c->cost)
		return;
	c->cost = p.cost;
	c->build = build;
	c->plan = arena_dup(p.x->arena, &p, sizeof p);
}

void
sql_offer_colocated(struct sql_push_choice *c)
{
	struct sql_exec *x = c->planning.x;
	const struct sql_query *q = c->planning.q;
	const struct sql_join_node *j = q->from;
	struct pair p = {
	    .x = x, .q = q, .groups = c->groups, .rows = c->path->rows};
	struct side first;

	if (q->n_rels != 2 || x->env->disabled & SQL_METHOD_NESTLOOP ||
	    (j->kind != SQL_FROM_INNER && j->kind != SQL_FROM_LEFT) ||
	    j->left->kind != SQL_FROM_REL || j->right->kind != SQL_FROM_REL ||
	    !are_colocated(x, j->left->rel, j->right->rel))
		return;
	p.left = j->kind == SQL_FROM_LEFT;
	p.outer = (struct side){
	    .rel = j->left->rel, .mask = q->rels[0] == j->left->rel ? 1 : 2};
	p.inner = (struct side){.rel = j->right->rel, .mask = 3 - p.outer.mask};
	if (!split(&p, j->on, &p.on) ||
	    !split(&p, q->where, p.left ? &p.where : &p.on))
		return;
	offer(c, p);
	if (p.left)
		return;
	first = p.outer;
	p.outer = p.inner;
	p.inner = first;
	offer(c, p);
}
