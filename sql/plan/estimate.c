#include "sql/plan/estimate.h"

#include <math.h>

#include "cluster/oid.h"
#include "sql/plan/plan_int.h"

#define ROWS_UNKNOWN    1000.0 /* the source has no row counts */
#define DISTINCT_MIN    200.0
#define SEL_NULL        0.005
#define SEL_BOUND       (1.0 / 3)
#define SEL_TWO_BOUNDS  0.005
#define SEL_PATTERN     0.05
#define SEL_OTHER       0.5
#define SEL_DEPTH_MAX   8
#define NODES_ASKED_MAX 3.0 /* further nodes work in parallel */

double
sql_table_rows(struct sql_exec *x, const struct cl_table *t)
{
	const struct cl_table *part;
	double rows = 0;
	size_t at = 0;

	if (!x->src || !x->src->ops->table_rows)
		return ROWS_UNKNOWN;
	while (
	    t->partitioning.strategy &&
	    (part = cl_partition_each(x->env->catalog, cl_table_oid(t), &at)))
		rows += sql_table_rows(x, part);
	if (rows > 0)
		return rows;
	return fmax(1, (double)x->src->ops->table_rows(x->src, t));
}

/* ---- columns ---- */

/* Returns the id of the column of r that e is, or 0. */
static uint32_t
column_id(const struct sql_rel *r, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);

	e = inner ? inner : e;
	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_cols; i++)
		if (r->cols[i].pos == e->u.col + 1)
			return r->cols[i].id;
	return 0;
}

double
sql_distinct_values(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *e)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_table *t = r->table, *parent;
	double rows = sql_table_rows(x, t), guess = DISTINCT_MIN;
	uint32_t id = column_id(r, e);
	const struct cl_foreign *f;
	const struct cl_index *index;
	size_t at = 0;

	if (e->type == EX_BOOL)
		return fmin(rows, 2);
	if (!id)
		return fmin(rows, guess);
	if (t->n_pkey == 1 && t->pkey[0] == id)
		return rows;
	/* Columns get an index because they are selective. */
	if (cl_table_in_key(t, id))
		guess = fmax(guess, sqrt(rows));
	while ((index = cl_index_each(c, t->id, &at))) {
		if (index->columns[0].column != id)
			continue;
		if (index->unique && index->n_columns == 1 && !index->where.len)
			return rows;
		guess = fmax(guess, pow(rows, 2.0 / 3));
	}
	at = 0;
	while ((f = cl_foreign_of(c, t->id, &at)))
		if (f->n_columns == 1 && f->columns[0] == id &&
		    (parent = cl_catalog_table(c, f->parent)))
			guess = sql_table_rows(x, parent);
	return fmin(rows, guess);
}

/* ---- conditions ---- */

static double
call_selectivity(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *e)
{
	const char *op = e->n_args == 2 ? sql_op_name(e->u.func) : NULL;
	double equal;

	if (!op)
		return SEL_BOUND;
	if (op[0] == '~')
		return SEL_PATTERN;
	if (op[0] == '!')
		return 1 - SEL_PATTERN;
	if (strcmp(op, "=") != 0 && strcmp(op, "<>") != 0)
		return SEL_BOUND;
	equal = 1 / sql_distinct_values(
			x, r, e->args[e->args[0]->node == EX_CONST]);
	return op[0] == '=' ? equal : 1 - equal;
}

static double
selectivity(struct sql_exec *x, const struct sql_rel *r, const struct expr *e,
    unsigned depth)
{
	double all = 1;

	if (depth > SEL_DEPTH_MAX)
		return SEL_OTHER;
	switch (e->node) {
	case EX_CONST:
		return !e->u.con.null && e->u.con.u.b;
	case EX_AND:
		for (uint32_t i = 0; i < e->n_args; i++)
			all *= selectivity(x, r, e->args[i], depth + 1);
		return all;
	case EX_OR:
		for (uint32_t i = 0; i < e->n_args; i++)
			all *= 1 - selectivity(x, r, e->args[i], depth + 1);
		return 1 - all;
	case EX_NOT:
		return 1 - selectivity(x, r, e->args[0], depth + 1);
	case EX_IS_NULL:
		return SEL_NULL;
	case EX_IS_NOT_NULL:
		return 1 - SEL_NULL;
	case EX_IN:
		return fmin(
		    1, (e->n_args - 1) / sql_distinct_values(x, r, e->args[0]));
	case EX_CALL:
		return call_selectivity(x, r, e);
	default:
		return SEL_OTHER;
	}
}

double
sql_selectivity(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *cond)
{
	return selectivity(x, r, cond, 0);
}

/* ---- keys ---- */

static bool
is_unique(const struct sql_key *k)
{
	return k->n && (!k->index || k->index->unique);
}

static double
range_rows(const struct sql_key *k, uint32_t at, double rows, double prefixes)
{
	const struct sql_key_col *c = &k->cols[at];

	if (c->has_lo != c->has_hi)
		return rows * SEL_BOUND;
	if (!c->has_lo)
		return rows;
	/* Integer keys tend to be dense. */
	if (is_unique(k) && at + 1 == k->n &&
	    (c->type == EX_INT4 || c->type == EX_INT8))
		return fmin(rows,
		    prefixes * ((double)c->hi.u.i - (double)c->lo.u.i + 1));
	return rows * SEL_TWO_BOUNDS;
}

double
sql_nodes_asked(const struct cl_catalog *c)
{
	double n = 0;
	size_t at = 0;

	while (n < NODES_ASKED_MAX && cl_each(c, CL_MEMBER, &at))
		n++;
	return fmax(n, 1);
}

/* Returns how many partitions the conditions on the primary key leave; 0 if
 * they do not name any. */
static double
count_partitions(const struct sql_key *pkey)
{
	double n = pkey->t->n_distribute > 0;

	for (uint32_t i = 0; i < pkey->t->n_distribute; i++)
		n *= pkey->cols[i].has_eq ? pkey->cols[i].n_eq : 0;
	return n;
}

/* Prices reading out->rows rows in so many ranges of the key. */
static void
price_ranges(const struct sql_key *k, const struct sql_key *pkey, double ranges,
    struct sql_estimate *out)
{
	const struct cl_catalog *c = k->x->env->catalog;
	const struct cl_placement *p = cl_catalog_placement(c, k->t->placement);
	double slots = p && p->n_slots ? p->n_slots : 1;
	double partitions = count_partitions(pkey), seeks;

	if (partitions > 0) {
		out->access = SQL_ACCESS_PARTITIONS;
		slots = fmin(slots, partitions);
	}
	/* A range of the primary key lies within one partition. */
	seeks = partitions > 0 && !k->index
		    ? ranges
		    : fmin(slots * ranges, slots + out->table_rows);
	out->cost = SQL_COST_ROUND_TRIP * fmin(slots, sql_nodes_asked(c)) +
		    SQL_COST_SEEK * seeks +
		    out->rows * (k->index ? SQL_COST_POINT : 1);
}

/* The arms share the round trips, and may overlap. */
static void
estimate_arms(const struct sql_key *k, const struct sql_key *pkey,
    struct sql_estimate *out)
{
	double trips =
	    SQL_COST_ROUND_TRIP * sql_nodes_asked(k->x->env->catalog);
	double rows = 0;

	for (uint32_t i = 0; i < k->n_arms; i++) {
		struct sql_estimate arm;

		sql_key_estimate(&k->arms[i], pkey, &arm);
		rows += arm.rows;
		out->cost += fmax(arm.cost - trips, SQL_COST_POINT);
		out->access =
		    arm.access > out->access ? arm.access : out->access;
	}
	out->rows = fmin(rows, out->table_rows);
	out->cost += trips;
}

void
sql_key_estimate(const struct sql_key *k, const struct sql_key *pkey,
    struct sql_estimate *out)
{
	double table_rows = sql_table_rows(k->x, k->t), rows = table_rows;
	double ranges = 1, nodes = sql_nodes_asked(k->x->env->catalog);
	uint32_t n = 0;

	*out = (struct sql_estimate){table_rows, 1, 0, SQL_ACCESS_NONE, 0};
	if (k->empty)
		return;
	if (k->n_arms) {
		estimate_arms(k, pkey, out);
		return;
	}
	for (; n < k->n && k->cols[n].has_eq; n++) {
		ranges *= k->cols[n].n_eq;
		rows *=
		    fmin(1, k->cols[n].n_eq / sql_distinct_values(k->x, k->rel,
						  k->cols[n].eq_expr));
	}
	if (n < k->n)
		rows = range_rows(k, n, rows, ranges);
	else if (is_unique(k))
		rows = fmin(table_rows, ranges);
	out->rows = fmax(1, rows);
	if (n == k->n && is_unique(k) &&
	    (!k->index || ranges <= SQL_PLACES_MAX)) {
		out->access = SQL_ACCESS_POINTS;
		out->cost = (k->index ? 2 : 1) *
			    (SQL_COST_ROUND_TRIP * fmin(ranges, nodes) +
				SQL_COST_POINT * ranges);
		return;
	}
	out->access = sql_key_rank(k) ? SQL_ACCESS_RANGES : SQL_ACCESS_FULL;
	price_ranges(k, pkey, ranges, out);
}

/* Whether the key's estimate has accounted for the condition. */
static bool
is_key_condition(const struct sql_key *k, const struct sql_conj *conj)
{
	if (k->n_arms && k->arms_conj == conj)
		return true;
	for (uint32_t i = 0; i < k->n; i++) {
		const struct sql_key_col *c = &k->cols[i];

		if (!c->has_eq)
			return c->lo_conj == conj || c->hi_conj == conj;
		if (c->eq_conj == conj)
			return true;
	}
	return false;
}

double
sql_key_passing(const struct sql_key *k, const struct sql_choice *c)
{
	double fraction = 1;

	for (uint32_t i = 0; i < c->n; i++)
		if (!is_key_condition(k, &c->conjs[i]))
			fraction *=
			    sql_selectivity(k->x, c->rel, c->conjs[i].e);
	return fraction;
}

static bool
is_key_lookup(const struct sql_key *k, const struct expr *e)
{
	for (uint32_t i = 0; i < k->n && k->cols[i].has_eq; i++)
		if (k->cols[i].eq_expr == e)
			return true;
	return false;
}

void
sql_estimate_lookup(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, const struct sql_lookup *lookup,
    struct sql_estimate *out)
{
	struct sql_exec trial = *x;
	struct sql_choice choice = {.rel = r, .lookup = lookup};

	trial.arena = arena_new(x->arena, "estimate");
	choice.conjs = NEW_N(trial.arena, struct sql_conj, n + 1);
	for (uint32_t i = 0; i < n; i++)
		if (!conjs[i].taken)
			choice.conjs[choice.n++] = conjs[i];
	sql_choose_key(&trial, &choice);
	sql_key_estimate(choice.best, choice.pkey, out);
	out->rows *= sql_key_passing(choice.best, &choice);
	for (uint32_t i = 0; lookup && i < lookup->n_exprs; i++)
		if (!is_key_lookup(choice.best, lookup->exprs[i]))
			out->rows *= fmin(
			    1, (i ? 1 : lookup->n_values) /
				   sql_distinct_values(x, r, lookup->exprs[i]));
	out->rows = fmax(1, out->rows);
	out->cost += SQL_COST_ROW_SENT * out->rows;
	arena_free(trial.arena);
}

void
sql_estimate_scan(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conj *conjs, uint32_t n,
    struct sql_estimate *out)
{
	(void)q;
	sql_estimate_lookup(x, r, conjs, n, NULL, out);
}

bool
sql_estimate_ordered(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conj *conjs, uint32_t n,
    double wanted, struct sql_estimate *out)
{
	struct sql_query alone = {
	    .sort = q->sort, .n_sort = q->n_sort, .outs = q->outs, .n_rels = 1};
	struct sql_choice c = {.query = &alone, .rel = r};

	c.conjs = NEW_N(x->arena, struct sql_conj, n + 1);
	for (uint32_t i = 0; i < n; i++)
		if (!conjs[i].taken)
			c.conjs[c.n++] = conjs[i];
	sql_choose_key(x, &c);
	if (!c.sorted)
		return false;
	sql_key_estimate(c.sorted, c.pkey, out);
	out->rows = fmax(1, out->rows * sql_key_passing(c.sorted, &c));
	out->cost += SQL_COST_ROW_SENT * out->rows;
	out->startup = sql_round_trip_cost(x, r->table);
	if (wanted > 0 && wanted < out->rows)
		out->cost = out->startup + out->cost * wanted / out->rows;
	return true;
}

double
sql_sort_cost(double rows, double wanted)
{
	return rows * log2(2 + (wanted > 0 ? fmin(rows, wanted) : rows)) / 4;
}

double
sql_round_trip_cost(struct sql_exec *x, const struct cl_table *t)
{
	(void)t;
	return SQL_COST_ROUND_TRIP * sql_nodes_asked(x->env->catalog);
}

void
sql_estimate_values(struct sql_exec *x, const struct sql_rel *r,
    const struct expr *e, struct sql_values_estimate *out)
{
	double distinct = sql_distinct_values(x, r, e);

	*out = (struct sql_values_estimate){distinct, 0, 1 / distinct, false};
}

double
sql_equality_selectivity(struct sql_exec *x, const struct sql_rel *ra,
    const struct expr *a, const struct sql_rel *rb, const struct expr *b)
{
	return 1 / fmax(sql_distinct_values(x, ra, a),
		       sql_distinct_values(x, rb, b));
}

double
sql_group_count(struct sql_exec *x, const struct sql_query *q,
    struct expr *const *es, uint32_t n, double rows)
{
	const struct sql_rel_col *col;
	const struct sql_rel *r;
	double groups = 1;

	for (uint32_t i = 0; i < n; i++)
		groups *= es[i]->node == EX_COLUMN &&
				  sql_query_column(q, es[i]->u.col, &r, &col) &&
				  r->kind == SQL_REL_TABLE
			      ? sql_distinct_values(x, r, es[i])
			      : DISTINCT_MIN;
	return fmax(1, fmin(groups, rows));
}

uint32_t
sql_row_width(struct sql_exec *x, const struct sql_rel *r)
{
	(void)x;
	return r->n_used * (uint32_t)sizeof(int64_t);
}
