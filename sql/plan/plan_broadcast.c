/* Plans a broadcast join (exec/broadcast.h).
 *
 * It keeps the tree of the best join at the gateway. Each join on the way from
 * the largest table to the root contributes its other input as a side. */
#include <math.h>

#include "expr/inverted/classes.h"
#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"
#include "sql/plan/append.h"
#include "sql/plan/fallible.h"
#include "sql/plan/join_terms.h"
#include "sql/plan/methods.h"
#include "sql/plan/partition_cost.h"
#include "sql/plan/push_choice.h"
#include "sql/plan/session_use.h"
#include "sql/plan/time_zone.h"

#define TABLE_ROWS_MIN  500.0
#define FULL_COPIES_MAX 8.0 /* of the largest sides, in the gateway */
/* Encoding or hashing one row of a side, and preparing the whole plan. */
#define COST_SIDE_ROW (0.3 * SQL_COST_ROW_SENT)
#define COST_SETUP    (200 * SQL_COST_ROW_SENT)
/* A node hashes the sides again after so many rows. */
#define ROWS_PER_HASHING 100000.0
/* A side's keys become a condition of the scan if it rejects enough rows. */
#define LIST_SHARE_MAX  0.25
#define LIST_VALUES_MAX 10000.0
#define BYTES_NUMBER    4.0
#define BYTES_STRING    16.0
#define BYTES_RECT      33.0
#define PASSES_MAX      16.0 /* that each read the whole table */

struct plan {
	struct sql_broadcast spec;
	struct sql_exec *x;
	const struct sql_query *q;
	const struct sql_path *joins[EX_PROGRAM_SIDES_MAX]; /* of the sides */
	double cost;
};

/* ---- the sides ---- */

static const struct sql_path *
largest_table(const struct sql_path *path)
{
	const struct sql_path *x, *y;

	if (path->kind == SQL_PATH_REL)
		return path->rel->kind == SQL_REL_TABLE ? path : NULL;
	if (!path->inner)
		return NULL;
	x = largest_table(path->outer);
	y = largest_table(path->inner);
	return !x || (y && y->rows > x->rows) ? y : x;
}

/* Returns false if the join returns rows of the side that have no match. */
static bool
side_kind(const struct sql_path *j, bool table_is_inner, enum ex_side_kind *out)
{
	*out = j->join == SQL_FROM_SEMI                     ? EX_SIDE_SEMI
	       : j->join == SQL_FROM_ANTI                   ? EX_SIDE_ANTI
	       : j->join == SQL_FROM_LEFT || j->keeps_inner ? EX_SIDE_LEFT
							    : EX_SIDE_INNER;
	if (j->keeps_inner)
		return table_is_inner && j->join != SQL_FROM_LEFT;
	return !table_is_inner || j->join == SQL_FROM_INNER;
}

/* The nodes compute the table's value for each of its rows, so that may not
 * fail. The gateway computes the rectangles of the side. */
static bool
find_spatial_key(struct plan *b, const struct sql_path *j, uint32_t at)
{
	struct ex_program_side *side = &b->spec.program.sides[at];
	struct sql_broadcast_side *own = &b->spec.sides[at];
	struct sql_join_term t;

	for (uint32_t i = 0; i < j->on.n; i++) {
		if (!sql_join_term(b->x, b->q, j->on.items[i].e,
			j->rels & ~own->path->rels, &t) ||
		    t.kind != SQL_TERM_NEAR || t.widened != SQL_OUTER ||
		    !sql_may_test_early(b->q, t.written[SQL_INNER]))
			continue;
		own->near = arena_dup(b->x->arena, &t, sizeof t);
		own->keys[0] = t.written[SQL_OUTER];
		side->keys[0] = t.written[SQL_INNER];
		side->n_keys = 1;
		side->spatial = true;
		side->cond = sql_conjs_expr(b->x, &j->on);
		return cl_has_level(b->x->env->catalog, CL_FEATURE_POSTGIS);
	}
	return false;
}

static bool
add_side(struct plan *b, const struct sql_path *j, bool table_is_inner)
{
	uint32_t at = b->spec.program.n_sides++;
	struct ex_program_side *side = &b->spec.program.sides[at];
	struct sql_broadcast_side *own = &b->spec.sides[at];
	struct sql_conjs rest = {0};
	struct expr *pair[2];

	b->joins[at] = j;
	own->path = table_is_inner ? j->outer : j->inner;
	own->keys = NEW_N(b->x->arena, struct expr *, j->on.n + 1);
	own->list_max = NEW_N(b->x->arena, uint32_t, j->on.n + 1);
	side->keys = NEW_N(b->x->arena, struct expr *, j->on.n + 1);
	for (uint32_t i = 0; i < j->on.n; i++) {
		if (!sql_join_key(
			b->q, &j->on.items[i], own->path->rels, pair)) {
			sql_conjs_add(b->x, &rest, j->on.items[i]);
			continue;
		}
		side->keys[side->n_keys] = pair[0];
		own->keys[side->n_keys++] = pair[1];
	}
	side->cond = sql_conjs_expr(b->x, &rest);
	side->filter = sql_conjs_expr(b->x, &j->filter);
	return (j->by_terms ? find_spatial_key(b, j, at) : side->n_keys) &&
	       side_kind(j, table_is_inner, &side->kind);
}

static bool
list_sides(struct plan *b, const struct sql_path *j)
{
	bool is_inner;

	if (j == b->spec.table)
		return true;
	if (j->kind != SQL_PATH_HASH && j->kind != SQL_PATH_LOOKUP)
		return false;
	is_inner = j->inner->rels & b->spec.table->rels;
	return list_sides(b, is_inner ? j->inner : j->outer) &&
	       b->spec.program.n_sides < EX_PROGRAM_SIDES_MAX &&
	       add_side(b, j, is_inner);
}

/* ---- columns ---- */

/* A join without grouping returns the columns that the query goes on to read.
 */
static void
set_outputs(struct plan *b)
{
	struct ex_program *p = &b->spec.program;
	sql_columns read = sql_columns_above(b->x, b->q);

	p->kind = EX_PROGRAM_ROWS;
	p->keys = NEW_N(b->x->arena, struct ex_program_key, b->q->width + 1);
	for (uint32_t i = 0; i < b->q->width; i++)
		if (read[i])
			p->keys[p->n_keys++].e =
			    ex_column(b->x->arena, i, read[i]->type, -1);
}

static double
bytes_of(uint32_t type)
{
	return ex_is_int_ordered(type) ? BYTES_NUMBER : BYTES_STRING;
}

/* Shapes differ too much in size for a guess. */
static double
bytes_of_column(const struct plan *b, const struct expr *column)
{
	const struct sql_rel *r =
	    sql_only_table(b->q, sql_rels_of(b->q, column));

	return r && ex_is_spatial(column->type) ? sql_row_width(b->x, r)
						: bytes_of(column->type);
}

/* Gives the sides the columns that the program reads, and returns their size.
 */
static double
set_columns(struct plan *b)
{
	struct ex_program *p = &b->spec.program;
	struct arena *a = b->x->arena;
	uint32_t n, width = b->q->width;
	const struct expr **all = ex_program_exprs(a, p, &n);
	sql_columns read = NEW_N(a, const struct expr *, width + 1);
	double bytes = 0;

	for (uint32_t i = 0; i < n; i++)
		sql_note_columns(read, all[i]);
	for (uint32_t i = 0; i < p->n_sides; i++) {
		const struct sql_path *path = b->spec.sides[i].path;
		struct ex_program_side *side = &p->sides[i];

		side->types = NEW_N(a, uint32_t, width + 1);
		side->positions = NEW_N(a, uint32_t, width + 1);
		for (uint32_t k = 0; k < side->n_keys; k++)
			bytes +=
			    path->rows *
			    (side->spatial ? BYTES_RECT
					   : bytes_of(side->keys[k]->type));
		for (uint32_t k = 0; k < width; k++) {
			if (!read[k] ||
			    !(sql_rels_of(b->q, read[k]) & path->rels))
				continue;
			side->types[side->n_columns] = read[k]->type;
			side->positions[side->n_columns++] = k;
			bytes += path->rows * bytes_of_column(b, read[k]);
		}
	}
	return bytes;
}

/* ---- the cost ---- */

/* Lets the values of a key become a condition of the scan. Returns the share of
 * the rows that this keeps, and lowers *reading if it serves an index. */
static double
plan_key_list(struct plan *b, uint32_t i, uint32_t k, double *reading)
{
	const struct ex_program_side *side = &b->spec.program.sides[i];
	const struct sql_path *t = b->spec.table;
	struct sql_broadcast_side *own = &b->spec.sides[i];
	struct expr *key = side->keys[k];
	struct sql_lookup lookup = {.exprs = &key, .n_exprs = 1};
	const struct expr *column =
	    key->node == EX_TYPMOD && key->typmod < 0 ? key->args[0] : key;
	struct sql_estimate e;
	double distinct, values;

	if ((side->kind != EX_SIDE_INNER && side->kind != EX_SIDE_SEMI) ||
	    side->spatial || column->node != EX_COLUMN ||
	    sql_rels_of(b->q, key) != t->rels ||
	    !(ex_is_int_ordered(key->type) || ex_is_bytewise(key->type)))
		return 1;
	distinct = sql_distinct_values(b->x, t->rel, key);
	own->list_max[k] = (uint32_t)ceil(
	    fmin(LIST_VALUES_MAX, LIST_SHARE_MAX * fmin(distinct, t->rows)));
	values = sql_group_count(b->x, b->q, &own->keys[k], 1, own->path->rows);
	if (values > own->list_max[k])
		return 1;
	b->cost += values * SQL_COST_ROW_SENT;
	lookup.n_values = (uint32_t)ceil(values);
	sql_estimate_lookup(
	    b->x, t->rel, t->filter.items, t->filter.n, &lookup, &e);
	/* Rows that are read by their keys come to the gateway. */
	if (e.access != SQL_ACCESS_POINTS)
		e.cost -= e.rows * SQL_COST_ROW_SENT;
	if (e.access != SQL_ACCESS_FULL && e.cost < *reading) {
		*reading = e.cost;
		b->spec.indexed_key = key;
	}
	return fmin(1, values / distinct);
}

/* Returns the passes that the sides are expected to need. */
static double
plan_passes(struct plan *b, double bytes)
{
	const struct ex_program *p = &b->spec.program;
	const struct sql_path *j = b->joins[0];
	double passes = ceil(bytes / EX_PROGRAM_SIDE_BYTES);

	b->spec.passes_max = 1;
	if (p->n_sides > 1 || !p->sides->spatial ||
	    p->sides->kind != EX_SIDE_INNER)
		return passes;
	b->spec.searches = j->kind == SQL_PATH_LOOKUP && !j->scans &&
			   j->inner == b->spec.table;
	if (b->spec.searches)
		passes = fmax(
		    passes, ceil(j->outer->rows / SQL_SEARCHING_PASS_ROWS));
	/* With a side far above its estimate, the ordinary join is better. */
	b->spec.passes_max = (uint32_t)fmin(
	    2 * passes + 1, b->spec.searches ? UINT16_MAX : PASSES_MAX);
	return passes;
}

static void
price(struct plan *b, double passes)
{
	const struct ex_program *p = &b->spec.program;
	const struct sql_path *t = b->spec.table;
	double reading = t->cost - t->rows * SQL_COST_ROW_SENT, rows = t->rows;
	double hashings;

	for (uint32_t i = 0; i < p->n_sides; i++)
		for (uint32_t k = 0; k < p->sides[i].n_keys; k++)
			rows *= plan_key_list(b, i, k, &reading);
	if (b->spec.searches) {
		const struct sql_path *j = b->joins[0];

		/* It reads what the lookups would, and sends none of it. */
		rows = fmin(rows, j->partners * j->outer->rows);
		reading = fmax(
		    0, j->cost - j->outer->cost - rows * SQL_COST_ROW_SENT);
	} else if (passes > 1) {
		reading *= passes;
		rows *= passes;
	}
	hashings = 2 +
		   sql_nodes_of(b->x, t->rel) *
		       sql_tables_read(b->x, t->rel, &t->filter) +
		   rows / ROWS_PER_HASHING;
	b->cost += reading + rows * SQL_COST_NODE_HASH;
	for (uint32_t i = 0; i < p->n_sides; i++)
		b->cost +=
		    b->spec.sides[i].path->rows * hashings * COST_SIDE_ROW +
		    fmin(rows, b->joins[i]->rows) * SQL_COST_NODE_HASH;
}

/* ---- the offer ---- */

static struct err *
build(void *plan, struct sql_pushed *out)
{
	struct plan *b = plan;
	struct sql_plan_node *join;

	for (uint32_t i = 0; i < b->spec.program.n_sides; i++)
		TRY(sql_build_from(&b->spec.planning, &(struct sql_part){0},
		    b->spec.sides[i].path, (struct sql_driver){0},
		    &b->spec.sides[i].plan));
	join = SQL_PLAN(b->spec.planning.x, BROADCAST, .u.broadcast = &b->spec);
	join->estimate = (struct sql_node_estimate){
	    .total = b->cost, .rows = b->spec.ordinary->rows};
	if (b->spec.program.kind == EX_PROGRAM_GROUP)
		out->partial =
		    sql_partial_plan(join, b->q, &b->spec.program, true);
	else
		out->base = join;
	return NULL;
}

static bool
may_receive(struct sql_exec *x, const struct sql_path *t)
{
	if (!t || t->rows < TABLE_ROWS_MIN || t->rel->security ||
	    t->rel->mark.pos || t->rel->table->series.window_us ||
	    !sql_can_push_to_partitions(x, t->rel) ||
	    !sql_has_extended_programs(x))
		return false;
	for (uint32_t i = 0; i < t->filter.n; i++)
		if (!ex_can_travel(sql_with_zone(x, t->filter.items[i].e)))
			return false;
	return true;
}

void
sql_offer_broadcast(struct sql_push_choice *c)
{
	const struct sql_path *table = largest_table(c->path);
	const struct sql_query *q = c->planning.q;
	struct sql_exec *x = c->planning.x;
	struct ex_program *p;
	struct plan *b;
	double passes;

	if (x->env->disabled & SQL_METHOD_HASHJOIN || !may_receive(x, table))
		return;
	b = NEW(x->arena, struct plan);
	*b = (struct plan){.x = x,
	    .q = q,
	    .spec = {c->planning, c->path, table,
		.sides = NEW_N(x->arena, struct sql_broadcast_side, q->n_rels)},
	    .cost = COST_SETUP};
	p = &b->spec.program;
	if (c->groups)
		*p = *c->groups;
	else
		set_outputs(b);
	p->sides = NEW_N(x->arena, struct ex_program_side, q->n_rels);
	if (!list_sides(b, c->path) || !p->n_sides)
		return;
	for (uint32_t i = 0; i < p->n_sides; i++)
		b->cost += b->spec.sides[i].path->cost;
	if (b->cost >= c->cost)
		return;
	/* The scan of each partition has its own copy of the sides. */
	passes = plan_passes(
	    b, set_columns(b) *
		   fmax(1, sql_tables_read(x, table->rel, &table->filter) /
			       FULL_COPIES_MAX));
	if (passes > b->spec.passes_max)
		return;
	price(b, passes);
	b->cost += sql_pushed_result_cost(c, table->rel);
	/* The ordinary plan may have to read the sides a second time. */
	if (b->cost >= c->cost || sql_input_varies(x->plan, q) ||
	    !sql_nodes_can_run(x, p))
		return;
	c->cost = b->cost;
	c->build = build;
	c->plan = b;
}

struct err *
sql_plan_receiver(const struct sql_broadcast *b, struct sql_exec *run,
    struct sql_conjs *conjs, struct sql_plan_node **out)
{
	const struct sql_planning *p = &b->planning;

	TRY(sql_scan_plan(run, p->q, b->table->rel, conjs, p->flat, out));
	/* If the scan refuses, the gateway joins all rows. */
	if (sql_is_append_plan(*out))
		(void)sql_append_run(*out, &b->program);
	else
		(void)sql_scan_run(*out, &b->program, NULL);
	return NULL;
}
