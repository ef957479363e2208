/* Finds the statistics of a table's columns and expressions, and guesses from
 * the schema where there are none. */
#include <math.h>

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/system_column.h"
#include "sql/partition/tree.h"
#include "sql/plan/conceal.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/point.h"

#define ROWS_UNKNOWN     1000.0 /* the source has no row counts */
#define DISTINCT_DEFAULT 200.0
/* So many partitions are not counted one by one, unless they are large. */
#define PARTITIONS_MANY       32u
#define PARTITIONED_ROWS_MANY 2e6
/* Statistics are stale once the row count has changed by this factor. */
#define STALE_FACTOR 1.5
/* Trying a condition on a sample row pays for so many rows of the table. */
#define ROWS_PER_TRIAL 16.0
#define TRIALS_MIN     32.0

static const struct sql_statistics *
statistics_of(struct sql_exec *x, const struct cl_table *t)
{
	/* The statistics of an inheritance parent describe its own rows. */
	const struct sql_statistics *s =
	    t && !cl_is_hierarchy(t) && x->src && x->src->ops->statistics &&
		    !sql_is_point_join(x)
		? x->src->ops->statistics(x->src, t)
		: NULL;

	return s && x->concealed ? sql_conceal_statistics(x, t, s) : s;
}

/* Returns the statistics of t if it has many partitions, else NULL. */
static const struct sql_statistics *
statistics_of_many(struct sql_exec *x, const struct cl_table *t)
{
	size_t at = 0;

	if (!t || !t->partitioning.strategy)
		return NULL;
	for (uint32_t n = 0; n < PARTITIONS_MANY; n++)
		if (!cl_partition_each(x->env->catalog, cl_table_oid(t), &at))
			return NULL;
	return statistics_of(x, t);
}

/* Extrapolates from some of the tables, if there are many. */
static double
hierarchy_rows(struct sql_exec *x, const struct cl_table *t)
{
	const struct cl_catalog *c = x->env->catalog;
	struct arena *a = arena_new(x->arena, "hierarchy");
	uint32_t n, counted = 0;
	const struct cl_table **all =
	    cl_descendants(a, c, cl_catalog_table(c, t->id), &n);
	double rows = 0;

	for (uint32_t i = 0; i < n; i += 1 + n / PARTITIONS_MANY, counted++)
		rows += sql_table_rows(x, all[i]);
	arena_free(a);
	return rows / counted * n;
}

double
sql_table_rows(struct sql_exec *x, const struct cl_table *t)
{
	const struct sql_statistics *whole = statistics_of_many(x, t);
	const struct cl_table *part;
	double rows = 0;
	size_t at = 0;

	if (!x->src || !x->src->ops->table_rows || sql_is_point_join(x))
		return ROWS_UNKNOWN;
	if (cl_is_hierarchy(t))
		return hierarchy_rows(x, t);
	if (whole && whole->rows)
		return (double)whole->rows;
	while (
	    t->partitioning.strategy &&
	    (part = cl_partition_each(x->env->catalog, cl_table_oid(t), &at)))
		rows += sql_table_rows(x, part);
	if (rows > 0)
		return rows;
	return fmax(1, (double)x->src->ops->table_rows(x->src, t));
}

void
sql_profile_open(
    struct sql_profile *p, struct sql_exec *x, const struct sql_rel *r)
{
	*p = (struct sql_profile){.x = x,
	    .rel = r,
	    .rows = sql_table_rows(x, r->table),
	    .described = r->table};
	p->trials =
	    (uint32_t)fmin(UINT16_MAX, TRIALS_MIN + p->rows / ROWS_PER_TRIAL);
}

void
sql_profile_open_roughly(
    struct sql_profile *p, struct sql_exec *x, const struct sql_rel *r)
{
	const struct cl_table *parent =
	    sql_part_parent(x->env->catalog, r->table);
	const struct sql_statistics *s = statistics_of_many(x, parent);

	if (!s || (double)s->rows > PARTITIONED_ROWS_MANY) {
		sql_profile_open(p, x, r);
		return;
	}
	*p = (struct sql_profile){.x = x,
	    .rel = r,
	    .rows = fmax(1, (double)s->rows / PARTITIONS_MANY),
	    .fetched = true,
	    .statistics = s->sampled ? s : NULL,
	    .described = parent};
}

const struct sql_statistics *
sql_profile_statistics(struct sql_profile *p)
{
	const struct cl_table *t = p->rel->table;
	const struct sql_statistics *s;

	for (; !p->fetched && t; t = sql_part_parent(p->x->env->catalog, t)) {
		s = statistics_of(p->x, t);
		if (!s || !s->sampled)
			continue;
		p->statistics = s;
		p->described = t;
		/* The count may have preceded the end of a bulk load. */
		if (t == p->rel->table && p->rows < (double)s->rows)
			p->rows = sql_table_rows(p->x, t);
		break;
	}
	p->fetched = true;
	s = p->statistics;
	p->guessed |= !s || (p->described == p->rel->table &&
				(p->rows > (double)s->rows * STALE_FACTOR ||
				    p->rows < (double)s->rows / STALE_FACTOR));
	return s;
}

double
sql_profile_growth(const struct sql_profile *p)
{
	return p->statistics
		   ? fmax(0, 1 - (double)p->statistics->rows / p->rows)
		   : 1;
}

const struct sql_column_statistics *
sql_profile_column(struct sql_profile *p, uint32_t column)
{
	const struct sql_statistics *s = sql_profile_statistics(p);
	const struct cl_column *c;

	if (p->described == p->rel->table)
		return sql_statistics_column(s, column);
	c = cl_table_column_id(p->rel->table, column);
	c = c ? cl_table_column(p->described, c->name) : NULL;
	return c ? sql_statistics_column(s, c->id) : NULL;
}

/* ---- subjects ---- */

struct sql_subject
sql_subject_of(const struct sql_rel *r, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);
	struct sql_subject s = {inner ? inner : e, 0};

	for (uint32_t i = 0; s.e->node == EX_COLUMN && i < r->n_used; i++)
		if (r->cols[r->used[i]].pos == s.e->u.col + 1)
			s.column = r->cols[r->used[i]].id;
	return s;
}

static bool
is_tree(const struct sql_profile *p, struct sql_subject s, struct str tree,
    const uint32_t *inputs, uint32_t n_inputs)
{
	const struct expr *e =
	    sql_placed_tree(p->x, p->rel, tree, inputs, n_inputs);

	return e && ex_equal(sql_subject_of(p->rel, e).e, s.e);
}

uint32_t
sql_extended_position(const struct sql_profile *p,
    const struct sql_extended_statistics *object, struct sql_subject s)
{
	for (uint32_t i = 0; i < object->n_keys; i++) {
		const struct sql_extended_key *k = &object->keys[i];

		if (k->column == s.column &&
		    (s.column || is_tree(p, s, k->expr, object->inputs,
				     object->n_inputs)))
			return i;
	}
	return object->n_keys;
}

static const struct sql_distribution *
expression_values(struct sql_profile *p, struct sql_subject subject)
{
	const struct sql_statistics *s = sql_profile_statistics(p);

	if (!s || p->described != p->rel->table)
		return NULL;
	for (uint32_t i = 0; i < s->n_extended; i++) {
		uint32_t at =
		    sql_extended_position(p, &s->extended[i], subject);

		if (at < s->extended[i].n_keys)
			return s->extended[i].keys[at].values;
	}
	for (uint32_t i = 0; i < s->n_indexes; i++) {
		const struct sql_index_statistics *of = &s->indexes[i];
		const struct cl_index *index =
		    cl_catalog_index(p->x->env->catalog, of->index);

		if (!index || !of->expressions ||
		    index->n_columns != of->n_columns)
			continue;
		for (uint32_t k = 0; k < of->n_columns; k++)
			if (of->expressions[k] &&
			    is_tree(p, subject, index->columns[k].expr,
				index->inputs, index->n_inputs))
				return of->expressions[k];
	}
	return NULL;
}

const struct sql_distribution *
sql_profile_values(struct sql_profile *p, struct sql_subject s)
{
	const struct sql_column_statistics *c;

	if (!s.column)
		return expression_values(p, s);
	c = sql_profile_column(p, s.column);
	return c ? &c->values : NULL;
}

bool
sql_subject_is_unique(const struct sql_profile *p, struct sql_subject s)
{
	const struct cl_table *t = p->rel->table;
	const struct cl_index *index;
	size_t at = 0;

	if (!s.column)
		return false;
	if (s.column == CL_COLUMN_CTID ||
	    (t->n_pkey == 1 && t->pkey[0] == s.column))
		return true;
	while ((index = cl_index_each(p->x->env->catalog, t->id, &at)))
		if (index->unique && index->n_columns == 1 &&
		    index->columns[0].column == s.column && !index->where.len)
			return true;
	return false;
}

/* Columns get an index because they are selective. */
static double
distinct_by_schema(const struct sql_profile *p, uint32_t column)
{
	const struct cl_catalog *c = p->x->env->catalog;
	const struct cl_table *t = p->rel->table, *parent;
	const struct cl_foreign *f;
	const struct cl_index *index;
	size_t at = 0;

	while (p->rows > DISTINCT_DEFAULT && (f = cl_foreign_of(c, t->id, &at)))
		if (f->n_columns == 1 && f->columns[0] == column &&
		    (parent = cl_catalog_table(c, f->parent)))
			return sql_table_rows(p->x, parent);
	for (at = 0; (index = cl_index_each(c, t->id, &at));)
		if (index->columns[0].column == column)
			return fmax(DISTINCT_DEFAULT, pow(p->rows, 2.0 / 3));
	return fmax(
	    DISTINCT_DEFAULT, cl_table_in_key(t, column) ? sqrt(p->rows) : 0);
}

struct inputs {
	struct sql_profile *profile;
	double distinct;
};

static bool
note_input(const struct expr *e, void *arg)
{
	struct inputs *in = arg;
	struct sql_subject s = {e, 0};

	if (e->node == EX_COLUMN)
		s = sql_subject_of(in->profile->rel, e);
	if (s.column)
		in->distinct =
		    fmax(in->distinct, sql_subject_distinct(in->profile, s));
	return false;
}

/* An expression is taken to have as many values as its most varied input. */
static double
expression_distinct(struct sql_profile *p, const struct expr *e)
{
	struct inputs in = {p, 0};

	if (!sql_trial_distinct(p, e, &in.distinct))
		sql_expr_any(e, note_input, &in);
	return in.distinct > 0 ? in.distinct : DISTINCT_DEFAULT;
}

double
sql_subject_distinct(struct sql_profile *p, struct sql_subject s)
{
	const struct sql_distribution *d;
	double n;

	if (sql_subject_is_unique(p, s))
		return p->rows;
	d = sql_profile_values(p, s);
	n = d ? sql_distinct_count(d->distinct, p->rows) : 0;
	if (n <= 0) {
		p->guessed = true;
		n = s.e->type == EX_BOOL ? 2
		    : s.column           ? distinct_by_schema(p, s.column)
					 : expression_distinct(p, s.e);
	}
	return fmax(1, fmin(p->rows, n));
}
