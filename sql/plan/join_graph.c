#include "sql/plan/join_graph.h"

#include <math.h>

#include "cluster/hierarchy.h"
#include "sql/plan/estimate.h"
#include "sql/plan/fallible.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/traits.h"
#include "sql/plan/virtual_key.h"
#include "sql/rewrite/leakproof.h"
#include "sql/routine/effects.h"

#define CLASS_COLUMNS_MAX 12u
#define CLASSES_MAX       64u
/* A filter that an OR implies is not worth testing if it keeps more rows. */
#define DERIVED_KEPT_MAX 0.9

bool
sql_join_key(const struct sql_query *q, const struct sql_conj *c,
    uint64_t inner, struct expr *sides[2])
{
	uint64_t first, second;

	if (!(c->rels & inner) || !(c->rels & ~inner) || !sql_is_hashable(c->e))
		return false;
	first = sql_rels_of(q, c->e->args[0]);
	second = sql_rels_of(q, c->e->args[1]);
	sides[0] = c->e->args[(first & inner) != 0];
	sides[1] = c->e->args[(first & inner) == 0];
	return first & inner ? !(first & ~inner) && !(second & inner)
			     : !(second & ~inner);
}

/* ---- operands ---- */

static uint64_t
lateral_rels(const struct sql_query *q, uint64_t rels)
{
	uint64_t read = 0;

	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		if (!(rels >> i & 1))
			continue;
		for (uint32_t k = 0; k < r->n_calls; k++)
			read |= sql_rels_of(q, r->calls[k].call);
		for (uint32_t k = 0; r->lateral && k < r->lateral->n_captures;
		     k++)
			read |= sql_rels_of(q, r->lateral->captures[k].expr);
	}
	return read & ~rels;
}

static struct sql_operand *
add_operand(struct sql_join_graph *g, enum sql_join_kind join,
    const struct sql_join_node *tree)
{
	const struct sql_query *q = g->p->q;
	struct sql_operand *o;

	g->operands =
	    arena_more(g->p->x->arena, g->operands, g->n, &g->cap, sizeof *o);
	o = &g->operands[g->n++];
	o->join = join;
	o->part.tree = tree;
	o->rels = sql_tree_rels(q, tree);
	o->lateral = lateral_rels(q, o->rels) & g->rels;
	return o;
}

static void
add_conditions(
    const struct sql_planning *p, struct expr *e, struct sql_conjs *to)
{
	if (e)
		sql_split_and(p->x, p->q, sql_fold_condition(p->x, e), to);
}

/* The conditions of the semi joins above a node of the tree. */
struct above {
	const struct above *up;
	struct sql_conjs on;
};

static bool
rejects_nulls(const struct sql_join_graph *g, const struct above *above,
    const struct sql_join_node *side)
{
	uint64_t rels = sql_tree_rels(g->p->q, side);

	for (; above; above = above->up)
		if (sql_rejects_nulls(g->p->q, &above->on, rels))
			return true;
	return sql_rejects_nulls(g->p->q, &g->pool, rels);
}

/* An outer join needs no unmatched rows that a later condition would reject. */
static struct sql_join_node
reduce(const struct sql_join_graph *g, const struct above *above,
    const struct sql_join_node *given)
{
	struct sql_join_node j = *given;

	if (j.kind == SQL_FROM_FULL) {
		if (rejects_nulls(g, above, j.left))
			j.kind = SQL_FROM_LEFT;
		else if (rejects_nulls(g, above, j.right))
			j = (struct sql_join_node){
			    SQL_FROM_LEFT, NULL, j.right, j.left, j.on};
	}
	if (j.kind == SQL_FROM_LEFT && rejects_nulls(g, above, j.right))
		j.kind = SQL_FROM_INNER;
	return j;
}

static void
note_written(struct sql_join_graph *g, const struct sql_join_node *j)
{
	if (g->p->x->env->join_collapse_limit != 1 || !j->on ||
	    j->kind == SQL_FROM_SEMI || j->kind == SQL_FROM_ANTI)
		return;
	g->written = arena_more(g->p->x->arena, g->written, g->n_written,
	    &g->written_cap, sizeof *g->written);
	g->written[g->n_written++] = sql_tree_rels(g->p->q, j);
}

/* Returns the right side of a join without the fallible conditions of its inner
 * joins. They become conditions of that join, so that their checks follow it.
 */
static struct sql_join_node *
lift_fallible(
    const struct sql_planning *p, struct sql_join_node *j, struct sql_conjs *on)
{
	if (j->kind == SQL_FROM_REL || j->kind == SQL_FROM_FULL)
		return j;
	j = arena_dup(p->x->arena, j, sizeof *j);
	j->left = lift_fallible(p, j->left, on);
	if (j->kind != SQL_FROM_INNER)
		return j;
	j->right = lift_fallible(p, j->right, on);
	if (j->on && sql_is_fallible(j->on) &&
	    sql_may_test_twice(p->x, j->on)) {
		add_conditions(p, j->on, on);
		j->on = NULL;
	}
	return j;
}

static void
flatten(struct sql_join_graph *g, const struct above *above,
    const struct sql_join_node *given)
{
	struct sql_join_node j = reduce(g, above, given);
	struct above own = {.up = above};

	if (j.kind == SQL_FROM_REL || j.kind == SQL_FROM_FULL) {
		add_operand(g, SQL_FROM_INNER, given);
		return;
	}
	note_written(g, &j);
	add_conditions(
	    g->p, j.on, j.kind == SQL_FROM_INNER ? &g->pool : &own.on);
	flatten(g, j.kind == SQL_FROM_SEMI ? &own : above, j.left);
	if (j.kind == SQL_FROM_INNER) {
		flatten(g, above, j.right);
		return;
	}
	j.right = lift_fallible(g->p, j.right, &own.on);
	add_operand(g, j.kind, j.right)->on = own.on;
}

/* Whether a column of the operand has a value in every row that has a match. */
static bool
is_set_by_match(const struct sql_query *q, const struct sql_operand *o,
    const struct expr *column)
{
	const struct sql_rel *r = sql_only_table(q, o->rels);
	const struct cl_column *c =
	    r && !r->table->open
		? cl_table_column_id(r->table, sql_column_id(r, column))
		: NULL;

	for (uint32_t i = 0; i < o->on.n; i++) {
		const struct expr *e = o->on.items[i].e;

		if (sql_is_hashable(e) && (ex_equal(e->args[0], column) ||
					      ex_equal(e->args[1], column)))
			return true;
	}
	return c && !cl_is_hierarchy(r->table) &&
	       cl_table_in_key(r->table, c->id);
}

/* LEFT JOIN ... WHERE key IS NULL is an anti join. */
static void
reduce_to_anti(struct sql_join_graph *g, struct sql_operand *o)
{
	for (uint32_t i = 0; i < g->pool.n; i++) {
		struct sql_conj *c = &g->pool.items[i];

		if (c->e->node != EX_IS_NULL || !(c->rels & o->rels) ||
		    c->e->args[0]->node != EX_COLUMN ||
		    ex_type_is_record(c->e->args[0]->type) ||
		    !is_set_by_match(g->p->q, o, c->e->args[0]))
			continue;
		o->join = SQL_FROM_ANTI;
		memmove(c, c + 1, (--g->pool.n - i) * sizeof *c);
		return;
	}
}

/* Moves the conditions that read nothing but the operand into its part. A
 * volatile one without columns is about each joined row, and stays. */
static void
take_own(struct sql_exec *x, struct sql_operand *o, struct sql_conjs *from)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < from->n; i++) {
		struct sql_conj c = from->items[i];

		if ((c.rels & ~o->rels) || (!c.rels && sql_expr_volatile(c.e)))
			from->items[n++] = c;
		else
			sql_conjs_add(x, &o->part.conjs, c);
	}
	from->n = n;
}

/* The scan may test its conditions in any order, and at different places. */
static struct sql_conjs
secured(const struct sql_planning *p, const struct sql_part *part)
{
	struct sql_conjs all = {0};
	struct expr *security;

	add_conditions(p, part->tree->rel->security, &all);
	for (uint32_t i = 0; i < all.n; i++)
		all.items[i].of_policy = true;
	/* In this form it has the results of its subqueries. */
	security = sql_conjs_expr(p->x, &all);
	for (uint32_t i = 0; i < part->conjs.n; i++) {
		struct sql_conj c = part->conjs.items[i];

		c.e = sql_guard(p->x->arena, security, c.e);
		if (ex_is_lenient(part->conjs.items[i].e))
			c.e = ex_lenient(p->x->arena, c.e);
		sql_conjs_add(p->x, &all, c);
	}
	return all;
}

struct err *
sql_rel_path(const struct sql_planning *p, const struct sql_part *part,
    bool priced, struct sql_path **out)
{
	struct sql_path *path = *out = NEW(p->x->arena, struct sql_path);

	path->kind = SQL_PATH_REL;
	path->rel = part->tree->rel;
	path->rels = sql_rel_bit(p->q, path->rel);
	path->stream = path;
	path->columns = path->rel->n_used;
	path->filter = path->rel->security ? secured(p, part) : part->conjs;
	return priced ? sql_price_rel(p, path) : NULL;
}

static struct err *
full_path(const struct sql_planning *p, const struct sql_part *part,
    struct sql_path **out)
{
	struct sql_part left = {.tree = part->tree->left};
	struct sql_part right = {.tree = part->tree->right};
	struct sql_path *path = *out = NEW(p->x->arena, struct sql_path);

	TRY(sql_best_path(p, &left, &path->outer));
	TRY(sql_best_path(p, &right, &path->inner));
	add_conditions(p, part->tree->on, &path->on);
	path->kind = SQL_PATH_HASH;
	path->join = SQL_FROM_LEFT;
	path->keeps_inner = true;
	path->by_terms =
	    !sql_join_arms(p->x, p->q, &path->on, path->inner, true).n;
	path->filter = part->conjs;
	path->columns = path->outer->columns + path->inner->columns;
	path->rels = path->outer->rels | path->inner->rels;
	path->rows = path->outer->rows + path->inner->rows;
	path->cost = path->outer->cost + path->inner->cost + path->rows;
	return NULL;
}

struct sql_operand *
sql_operand_of(const struct sql_join_graph *g, uint64_t rels)
{
	for (uint32_t i = 0; i < g->n; i++)
		if (!(rels & ~g->operands[i].rels))
			return &g->operands[i];
	return NULL;
}

/* ---- edges ---- */

static struct sql_edge *
add_edge(struct sql_join_graph *g, struct sql_conj c,
    const struct sql_operand *owner)
{
	struct sql_edge *e;

	g->edges = arena_more(
	    g->p->x->arena, g->edges, g->n_edges, &g->edges_cap, sizeof *e);
	e = &g->edges[g->n_edges++];
	/* A volatile condition without columns follows the last join. */
	*e = (struct sql_edge){.conj = c,
	    .rels = (c.rels ? c.rels : UINT64_MAX) & g->rels,
	    .owner = owner,
	    .selectivity = 1,
	    .correlation = 1};
	if (sql_is_hashable(c.e)) {
		uint64_t first = sql_rels_of(g->p->q, c.e->args[0]);
		uint64_t second = sql_rels_of(g->p->q, c.e->args[1]);

		if (first && second && !(first & second)) {
			e->sides[0] = first;
			e->sides[1] = second;
		}
	}
	return e;
}

/* Gives the operand the filter that an OR implies for it. The edge then keeps a
 * larger share of the remaining rows. */
static void
derive_filter(
    const struct sql_planning *p, struct sql_edge *e, struct sql_operand *o)
{
	const struct sql_rel *table = sql_only_table(p->q, o->rels);
	struct expr *filter;
	double kept;

	if (e->conj.e->node != EX_OR || !(e->rels & o->rels) ||
	    e->owner != (o->join == SQL_FROM_INNER ? NULL : o))
		return;
	filter = sql_restriction_of(p->x->arena, p->q, e->conj.e, o->rels);
	kept = filter && table ? sql_selectivity(p->x, table, filter) : 0.5;
	if (!filter || kept > DERIVED_KEPT_MAX)
		return;
	sql_split_and(p->x, p->q, filter, &o->part.conjs);
	e->selectivity /= fmax(kept, 1e-9);
}

/* ---- equivalence classes ---- */

/* Columns of different relations that inner joins make equal. */
struct class
{
	uint64_t bit, rels;
	uint32_t n;
	struct expr *columns[CLASS_COLUMNS_MAX];
	uint64_t rel[CLASS_COLUMNS_MAX];
	/* The edge that added each column but the first. */
	uint32_t edge[CLASS_COLUMNS_MAX];
};

static bool
is_transitive(const struct sql_join_graph *g, const struct sql_edge *e)
{
	if (e->owner || e->class || !e->sides[0])
		return false;
	for (int i = 0; i < 2; i++) {
		const struct sql_operand *o = sql_operand_of(g, e->sides[i]);

		if (!o || o->join != SQL_FROM_INNER || o->lateral ||
		    o->part.tree->kind != SQL_FROM_REL ||
		    !sql_may_test_early(g->p->q, e->conj.e->args[i]))
			return false;
	}
	return true;
}

static bool
is_member(const struct class *c, const struct sql_edge *e, int side)
{
	for (uint32_t i = 0; i < c->n; i++)
		if (c->rel[i] == e->sides[side])
			return ex_equal(c->columns[i], e->conj.e->args[side]);
	return false;
}

static void
add_member(struct class *c, const struct sql_edge *e, int side, uint32_t edge)
{
	c->columns[c->n] = e->conj.e->args[side];
	c->edge[c->n] = edge;
	c->rel[c->n++] = e->sides[side];
	c->rels |= e->sides[side];
}

/* Adds the edges that touch the class to it. Returns whether it has grown. */
static bool
grow_class(struct sql_join_graph *g, struct class *c)
{
	uint32_t before = c->n;

	for (uint32_t i = 0; i < g->n_edges; i++) {
		struct sql_edge *e = &g->edges[i];
		bool first = is_member(c, e, 0), second = is_member(c, e, 1);

		if ((!first && !second) || !is_transitive(g, e))
			continue;
		if (first != second) {
			if (c->n == CLASS_COLUMNS_MAX ||
			    (c->rels & e->sides[first]))
				continue;
			add_member(c, e, first, i);
		}
		e->class = c->bit;
	}
	return c->n > before;
}

/* Adds the edge between two columns of a class, where i < k. */
static void
add_implied(
    struct sql_join_graph *g, const struct class *c, uint32_t i, uint32_t k)
{
	struct expr *args[2] = {c->columns[i], c->columns[k]};
	struct sql_conj conj = g->edges[c->edge[k]].conj;
	struct arena *a = g->p->x->arena;

	if (conj.rels == (c->rel[i] | c->rel[k]))
		return;
	conj.rels = c->rel[i] | c->rel[k];
	conj.e = arena_dup(a, conj.e, sizeof *conj.e);
	/* Only integers differ in type, and every pair of them has an = . */
	if (conj.e->args[0]->type != args[0]->type ||
	    conj.e->args[1]->type != args[1]->type) {
		struct err *missing = ex_find_op(
		    a, STR("="), args[0]->type, args[1]->type, &conj.e->u.func);

		ASSERT(!missing);
	}
	conj.e->args = arena_dup(a, args, sizeof args);
	add_edge(g, conj, NULL)->class = c->bit;
}

static void
find_classes(struct sql_join_graph *g)
{
	uint32_t n_given = g->n_edges, n_classes = 0;

	for (uint32_t at = 0; at + 1 < n_given && n_classes < CLASSES_MAX;
	     at++) {
		struct class c = {.bit = UINT64_C(1) << n_classes};

		if (!is_transitive(g, &g->edges[at]))
			continue;
		n_classes++;
		g->edges[at].class = c.bit;
		add_member(&c, &g->edges[at], 0, at);
		add_member(&c, &g->edges[at], 1, at);
		while (grow_class(g, &c))
			;
		for (uint32_t k = 2; k < c.n; k++)
			for (uint32_t i = 0; i < k; i++)
				add_implied(g, &c, i, k);
	}
}

/* ---- the graph ---- */

static void
distribute_conditions(struct sql_join_graph *g)
{
	const struct sql_planning *p = g->p;
	struct sql_operand *o, *end = g->operands + g->n;

	sql_derive_equalities(p->x, p->q, NULL, &g->pool);
	for (o = g->operands; o < end; o++) {
		if (o->join == SQL_FROM_LEFT && !o->lateral)
			reduce_to_anti(g, o);
		if (o->join != SQL_FROM_INNER)
			sql_derive_equalities(p->x, p->q, &g->pool, &o->on);
	}
	sql_defer_errors(g);
	for (o = g->operands; o < end; o++) {
		take_own(
		    p->x, o, o->join == SQL_FROM_INNER ? &g->pool : &o->on);
		o->required = o->lateral;
		for (uint32_t i = 0; i < o->on.n; i++) {
			o->required |= o->on.items[i].rels & g->rels & ~o->rels;
			add_edge(g, o->on.items[i], o);
		}
	}
	for (uint32_t i = 0; i < g->pool.n; i++)
		add_edge(g, g->pool.items[i], NULL);
}

static struct err *
plan_operand(struct sql_join_graph *g, struct sql_operand *o)
{
	const struct sql_planning *p = g->p;
	const struct sql_join_node *tree = o->part.tree;
	bool inner = o->join == SQL_FROM_INNER;

	if (tree->kind == SQL_FROM_REL && tree->rel->kind == SQL_REL_VIRTUAL)
		sql_virtual_derive(p->x, p->q, tree->rel,
		    inner ? &g->pool : &o->on, &o->part.conjs);
	else
		for (uint32_t i = 0; i < g->n_edges; i++)
			derive_filter(p, &g->edges[i], o);
	if (tree->kind == SQL_FROM_REL)
		return sql_rel_path(p, &o->part, true, &o->path);
	return inner ? full_path(p, &o->part, &o->path)
		     : sql_best_path(p, &o->part, &o->path);
}

static void
plan_unique(struct sql_join_graph *g, struct sql_operand *o)
{
	double keys = 1;

	for (uint32_t i = 0; i < g->n_edges; i++) {
		const struct sql_edge *e = &g->edges[i];
		int side = (e->sides[1] & o->rels) != 0;

		if (e->owner != o)
			continue;
		if (sql_distinct_side(g->p->x, g->p->q, e->conj.e, o->rels)) {
			keys *= o->path->rows;
			continue;
		}
		if (!e->sides[side] || (e->sides[side] & ~o->rels) ||
		    (e->sides[!side] & o->rels))
			return;
		keys *= e->distinct[side];
	}
	o->unique = NEW(g->p->x->arena, struct sql_path);
	*o->unique = (struct sql_path){.kind = SQL_PATH_UNIQUE,
	    .rels = o->rels,
	    .rows = fmin(o->path->rows, keys),
	    .cost = o->path->cost + SQL_COST_HASH_ROW * o->path->rows,
	    .columns = o->path->columns,
	    .outer = o->path,
	    .on = o->on};
}

static bool
streams(const struct sql_query *q)
{
	return !q->grouped && !q->n_sort;
}

static bool
may_be_endless(struct sql_exec *x, const struct sql_rel *r)
{
	const struct sql_query *q =
	    r->kind == SQL_REL_CTE ? r->with->query : r->query;

	if (r->kind == SQL_REL_CTE && (r->with->working || r->with->change))
		return !r->with->change;
	return q && streams(q) && !q->limit &&
	       sql_input_traits(x, q) & SQL_RECURSES;
}

static void
find_endless(struct sql_join_graph *g)
{
	const struct sql_query *q = g->p->q;
	struct sql_exec *x = g->p->x;

	if (!x->plan->nested.n_ctes || !streams(q) ||
	    !(q->limit || q->demand || x->plan->effects & SQL_READER_PAUSES))
		return;
	for (struct sql_operand *o = g->operands; o < g->operands + g->n; o++)
		if (o->join == SQL_FROM_INNER && o->path->rel &&
		    may_be_endless(x, o->path->rel))
			g->endless |= o->rels;
}

struct err *
sql_join_graph(struct sql_join_graph *g, const struct sql_part *part)
{
	struct sql_exec *x = g->p->x;

	TRY(sql_check_stack(x->arena, 0));
	g->rels = sql_tree_rels(g->p->q, part->tree);
	for (uint32_t i = 0; i < part->conjs.n; i++)
		sql_conjs_add(x, &g->pool, part->conjs.items[i]);
	flatten(g, NULL, part->tree);
	distribute_conditions(g);
	find_classes(g);
	g->crossing = NEW_N(x->arena, const struct sql_edge *, g->n_edges + 1);
	for (uint32_t i = 0; i < g->n; i++)
		TRY(plan_operand(g, &g->operands[i]));
	find_endless(g);
	sql_estimate_edges(g);
	sql_find_guards(g);
	for (struct sql_operand *o = g->operands; o < g->operands + g->n; o++)
		if (o->join == SQL_FROM_SEMI && o->on.n && !o->lateral)
			plan_unique(g, o);
	return NULL;
}
