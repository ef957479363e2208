/* Plans a repartitioned join.
 *
 * It keeps the tree of the best join at the gateway, and turns each equi-join
 * from the root down into a stage. What lies below becomes a leaf. Nodes store
 * the rows of a leaf that is a scan, and the gateway sends them any other. */
#include <math.h>

#include "sql/plan/methods.h"
#include "sql/plan/repartition.h"
#include "sql/plan/time_zone.h"
#include "sql/plan/timing.h"

/* For one row, at two nodes: computing, storing, fetching and decoding it. */
#define COST_MOVED_ROW (1.2 * SQL_COST_ROW_SENT)
/* Below about so many rows, the gateway is done before the nodes' extra work
 * has paid. */
#define COST_SETUP (250000 * SQL_COST_ROW_SENT)

struct plan {
	struct sql_push_choice choice;
	struct sql_exec *x;
	const struct sql_query *q;
	struct sql_repartition spec;
	double nodes, cost;
	uint32_t scans; /* leaves that nodes may store */
	bool unsafe;    /* it could raise an error that the gateway avoids */
	struct leaf {
		struct sql_stage *stage;
		const struct sql_path *path;
		const struct ex_program *program;
	} * leaves;
	uint32_t n_leaves;
};

/* A join in the form that a step has. */
struct join {
	enum ex_side_kind kind;
	const struct sql_path *sides[2];
	struct expr **keys[2];
	uint32_t n_keys;
	struct expr *cond, *filter;
};

/* ---- joins ---- */

static bool
reads_any(const struct plan *b, sql_columns read, uint64_t rels)
{
	for (uint32_t i = 0; i < b->q->width; i++)
		if (read[i] && sql_rels_of(b->q, read[i]) & rels)
			return true;
	return false;
}

/* An inner join with the distinct keys of a side stands for a semi join, unless
 * a later step reads that side. */
static void
restore_semi_join(const struct plan *b, struct join *j, sql_columns read)
{
	for (int i = 0; i < 2 && j->kind == EX_SIDE_INNER; i++) {
		const struct sql_path *side = j->sides[i];

		if (side->kind != SQL_PATH_UNIQUE || side->filter.n ||
		    reads_any(b, read, side->rels))
			continue;
		j->kind = EX_SIDE_SEMI;
		j->sides[0] = j->sides[1 - i];
		j->sides[1] = side->outer;
	}
}

/* `read` has the columns that are read after the join and its filter. Returns
 * false if no step can do the join. */
static bool
describe(const struct plan *b, const struct sql_path *path, sql_columns read,
    struct join *j)
{
	struct sql_conjs rest = {0};
	struct expr *pair[2];

	if ((path->kind != SQL_PATH_HASH && path->kind != SQL_PATH_LOOKUP) ||
	    path->by_terms ||
	    (path->keeps_inner && path->join == SQL_FROM_LEFT))
		return false;
	*j = (struct join){
	    .kind = path->join == SQL_FROM_SEMI   ? EX_SIDE_SEMI
		    : path->join == SQL_FROM_ANTI ? EX_SIDE_ANTI
		    : path->join == SQL_FROM_LEFT || path->keeps_inner
			? EX_SIDE_LEFT
			: EX_SIDE_INNER,
	    .filter = sql_conjs_expr(b->x, &path->filter)};
	j->sides[path->keeps_inner] = path->outer;
	j->sides[!path->keeps_inner] = path->inner;
	sql_note_columns(read, j->filter);
	restore_semi_join(b, j, read);
	for (int i = 0; i < 2; i++)
		j->keys[i] = NEW_N(b->x->arena, struct expr *, path->on.n + 1);
	for (uint32_t i = 0; i < path->on.n; i++) {
		if (!sql_join_key(
			b->q, &path->on.items[i], j->sides[1]->rels, pair)) {
			sql_conjs_add(b->x, &rest, path->on.items[i]);
			continue;
		}
		j->keys[0][j->n_keys] = pair[0];
		j->keys[1][j->n_keys++] = pair[1];
	}
	j->cond = sql_conjs_expr(b->x, &rest);
	sql_note_columns(read, j->cond);
	return j->n_keys > 0;
}

/* Returns a program for the n keys, and for the other columns of `rels` that
 * are read. */
static struct ex_program *
rows_program(const struct plan *b, struct expr *const *keys, uint32_t n,
    sql_columns read, uint64_t rels)
{
	struct arena *a = b->x->arena;
	struct ex_program *p = NEW(a, struct ex_program);
	bool *is_key = NEW_N(a, bool, b->q->width + 1);

	p->kind = EX_PROGRAM_ROWS;
	p->keys = NEW_N(a, struct ex_program_key, n + b->q->width + 1);
	for (uint32_t i = 0; i < n; i++) {
		p->keys[p->n_keys++].e = keys[i];
		if (keys[i]->node == EX_COLUMN)
			is_key[keys[i]->u.col] = true;
	}
	for (uint32_t i = 0; i < b->q->width; i++)
		if (read[i] && !is_key[i] && sql_rels_of(b->q, read[i]) & rels)
			p->keys[p->n_keys++].e =
			    ex_column(a, i, read[i]->type, -1);
	return p;
}

static bool
is_stored_by_nodes(const struct plan *b, const struct sql_path *path)
{
	if (path->kind != SQL_PATH_REL ||
	    !sql_can_run(b->x, path->rel, EX_PROGRAM_ROWS))
		return false;
	for (uint32_t i = 0; i < path->filter.n; i++)
		if (!ex_can_travel(
			sql_with_zone(b->x, path->filter.items[i].e)))
			return false;
	return true;
}

/* Its plan is made only if the offer wins. */
static struct sql_stage *
leaf_stage(
    struct plan *b, const struct sql_path *path, const struct ex_program *out)
{
	struct sql_stage *s = NEW(b->x->arena, struct sql_stage);
	bool stored = is_stored_by_nodes(b, path);

	b->leaves[b->n_leaves++] = (struct leaf){s, path, out};
	b->scans += stored;
	b->cost +=
	    path->cost + path->rows * SQL_COST_ROW_SENT * (stored ? -1 : 1);
	return s;
}

/* Returns the stage that computes `out` from the rows of a join, or NULL. The
 * depth is bounded by the number of relations. */
static struct sql_stage *
join_stage(
    struct plan *b, const struct sql_path *path, const struct ex_program *out)
{
	struct arena *a = b->x->arena;
	sql_columns read = NEW_N(a, const struct expr *, b->q->width + 1);
	const struct ex_program *inputs[2];
	const struct expr **all;
	struct sql_stage *s;
	struct join j;
	uint32_t n;

	all = ex_program_exprs(a, out, &n);
	for (uint32_t i = 0; i < n; i++)
		sql_note_columns(read, all[i]);
	if (!describe(b, path, read, &j))
		return NULL;
	s = NEW(a, struct sql_stage);
	s->rows = path->rows;
	s->step = (struct ex_step){.kind = EX_STEP_JOIN,
	    .join = j.kind,
	    .n_keys = j.n_keys,
	    .width = b->q->width,
	    .cond = sql_with_zone(b->x, j.cond),
	    .filter = sql_with_zone(b->x, j.filter),
	    .output = sql_stage_program(b->x, out)};
	for (int i = 0; i < 2; i++) {
		inputs[i] = rows_program(
		    b, j.keys[i], j.n_keys, read, j.sides[i]->rels);
		s->step.inputs[i] = sql_stage_program(b->x, inputs[i]);
	}
	if (!ex_step_can_travel(a, &s->step))
		return NULL;
	for (int i = 0; i < 2; i++) {
		uint32_t others = b->n_leaves - b->scans;

		s->inputs[i] = join_stage(b, j.sides[i], inputs[i]);
		if (!s->inputs[i])
			s->inputs[i] = leaf_stage(b, j.sides[i], inputs[i]);
		/* A lookup may be what spares a subquery its failing rows
		 * (fallible.h). */
		b->unsafe |= path->kind == SQL_PATH_LOOKUP &&
			     j.sides[i]->rels & path->inner->rels &&
			     b->n_leaves - b->scans > others;
		b->cost += j.sides[i]->rows *
			   (COST_MOVED_ROW + SQL_COST_HASH_PROBE) / b->nodes;
	}
	return s;
}

/* ---- the offer ---- */

static struct err *
build(void *plan, struct sql_pushed *out)
{
	struct plan *b = plan;
	const struct sql_push_choice *c = &b->choice;
	struct sql_plan_node *node;

	for (const struct leaf *l = b->leaves; l < b->leaves + b->n_leaves;
	     l++) {
		TRY(sql_build_from(&c->planning, &(struct sql_part){0}, l->path,
		    (struct sql_driver){0}, &node));
		*l->stage =
		    *sql_leaf_stage(node, b->q, l->program, l->path->rows);
		if (l->stage->plan->u.partial.at_nodes)
			sql_repartition_add_tables(&b->spec, node);
	}
	if (!b->spec.n_tables)
		return NULL;
	if (c->groups)
		b->spec.replaced = SQL_PLAN(b->x, PARTIAL, .width = b->q->width,
		    .query = b->q, .u.partial.program = c->groups);
	else
		b->spec.flat = NEW_N(b->x->arena, struct val, b->q->width + 1);
	node = sql_repartition_plan(b->x, b->q, &b->spec, b->cost);
	*(c->groups ? &out->partial : &out->base) = node;
	return NULL;
}

static bool
is_empty(const struct sql_part *part)
{
	for (uint32_t i = 0; i < part->conjs.n; i++)
		if (sql_is_never_true(part->conjs.items[i].e))
			return true;
	return false;
}

/* The gateway gets only groups, or the first rows of sorted runs. */
static double
result_cost(const struct plan *b, const struct sql_rel *largest)
{
	const struct sql_push_choice *c = &b->choice;

	if (c->groups)
		return fmin(sql_pushed_result_cost(c, largest),
		    c->path->rows * SQL_COST_ROW_SENT / b->nodes);
	return b->q->n_sort && b->q->limit && !b->q->grouped && !b->q->windows
		   ? c->path->rows * SQL_COST_NODE_HASH
		   : c->path->rows * SQL_COST_ROW_SENT;
}

void
sql_offer_repartition(struct sql_push_choice *c)
{
	const struct sql_query *q = c->planning.q;
	struct sql_exec *x = c->planning.x;
	bool always = sql_always_repartitions(x);
	const struct sql_rel *widest = NULL;
	struct plan *b;

	if ((c->cost <= COST_SETUP && !always) ||
	    x->env->disabled & SQL_METHOD_HASHJOIN || is_empty(&c->part) ||
	    !sql_may_repartition(x, q))
		return;
	b = NEW(x->arena, struct plan);
	*b = (struct plan){*c, x, q, .cost = COST_SETUP,
	    .leaves = NEW_N(x->arena, struct leaf, q->n_rels)};
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->kind == SQL_REL_TABLE &&
		    sql_nodes_of(x, q->rels[i]) > b->nodes) {
			widest = q->rels[i];
			b->nodes = sql_nodes_of(x, widest);
		}
	if (c->groups)
		b->spec.root = join_stage(b, c->path, c->groups);
	if (!b->spec.root) {
		b->choice.groups = NULL;
		b->spec.root = join_stage(b, c->path,
		    rows_program(
			b, NULL, 0, sql_columns_above(x, q), c->path->rels));
	}
	if (!b->spec.root || !b->scans || b->unsafe)
		return;
	b->cost += result_cost(b, widest);
	if (c->groups && !b->choice.groups)
		b->cost += c->path->rows * SQL_COST_GATEWAY_GROUP;
	if (b->cost >= c->cost && !always)
		return;
	c->cost = b->cost;
	c->build = build;
	c->plan = b;
}
