#include "sql/plan/estimate.h"

#include <math.h>

#include "sql/plan/condition.h"
#include "sql/plan/partition_cost.h"
#include "sql/plan/plan_int.h"

#define GROUPS_DEFAULT 200.0 /* of an expression that is not over one table */
#define GROUP_KEYS_MAX 32u
#define WIDTH_DEFAULT  32u
/* So many common values of each side of a join are paired. */
#define PAIRED_MAX 16u

/* ---- values ---- */

double
sql_distinct_values(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *e)
{
	struct sql_profile p;

	sql_profile_open(&p, x, r);
	return sql_subject_distinct(&p, sql_subject_of(r, e));
}

/* Returns the distribution that it has used, or NULL. */
static const struct sql_distribution *
describe(struct sql_exec *x, const struct sql_rel *r, const struct expr *e,
    struct sql_values_estimate *out)
{
	struct sql_subject s = sql_subject_of(r, e);
	const struct sql_distribution *d = NULL;
	struct sql_profile p;

	sql_profile_open(&p, x, r);
	if (r->table->n_pkey != 1 || r->table->pkey[0] != s.column)
		d = sql_profile_values(&p, s);
	out->distinct = sql_subject_distinct(&p, s);
	out->null_fraction = d ? d->nulls : 0;
	out->top_fraction = d && d->n_common
				? (double)d->frequencies[0]
				: (1 - out->null_fraction) / out->distinct;
	out->sampled = d || !p.guessed;
	return d;
}

void
sql_estimate_values(struct sql_exec *x, const struct sql_rel *r,
    const struct expr *e, struct sql_values_estimate *out)
{
	describe(x, r, e, out);
}

/* Values that are common on both sides are paired. Of the other values, each
 * one of the side that has fewer is taken to have a partner. */
double
sql_equality_selectivity(struct sql_exec *x, const struct sql_rel *ra,
    const struct expr *a, const struct sql_rel *rb, const struct expr *b)
{
	struct sql_values_estimate va, vb;
	const struct sql_distribution *da = describe(x, ra, a, &va);
	const struct sql_distribution *db = describe(x, rb, b, &vb);
	const struct ex_type *type =
	    da && db && da->type == db->type ? ex_type(da->type) : NULL;
	double rest_a = 1 - va.null_fraction, rest_b = 1 - vb.null_fraction;
	double paired = 0, others = fmax(va.distinct, vb.distinct);

	for (uint32_t i = 0;
	     type && type->cmp && i < da->n_common && i < PAIRED_MAX; i++)
		for (uint32_t k = 0; k < db->n_common && k < PAIRED_MAX; k++) {
			if (type->cmp(da->common[i], db->common[k]))
				continue;
			paired +=
			    (double)(da->frequencies[i] * db->frequencies[k]);
			rest_a -= (double)da->frequencies[i];
			rest_b -= (double)db->frequencies[k];
			others--;
			break;
		}
	return paired + fmax(0, rest_a) * fmax(0, rest_b) / fmax(1, others);
}

double
sql_selectivity(
    struct sql_exec *x, const struct sql_rel *r, const struct expr *cond)
{
	struct sql_profile p;

	sql_profile_open(&p, x, r);
	return sql_condition_fraction(&p, cond);
}

/* The groups by those expressions that are over table r, among so many of its
 * rows, drawn at random. */
static double
table_groups(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct expr *const *es, uint32_t n, double rows)
{
	struct sql_subject subjects[GROUP_KEYS_MAX];
	struct sql_profile p;
	uint32_t own = 0;
	double all;

	for (uint32_t i = 0; i < n && own < GROUP_KEYS_MAX; i++)
		if (sql_rels_of(q, es[i]) == sql_rel_bit(q, r))
			subjects[own++] = sql_subject_of(r, es[i]);
	sql_profile_open(&p, x, r);
	all = sql_subjects_distinct(&p, subjects, own);
	return fmax(
	    1, all * (1 - pow(fmax(0, 1 - rows / p.rows), p.rows / all)));
}

double
sql_group_count(struct sql_exec *x, const struct sql_query *q,
    struct expr *const *es, uint32_t n, double rows)
{
	uint64_t done = 0;
	double groups = 1;

	for (uint32_t i = 0; i < n && groups < rows; i++) {
		uint64_t rels = sql_rels_of(q, es[i]);
		const struct sql_rel *r = __builtin_popcountll(rels) == 1
					      ? q->rels[__builtin_ctzll(rels)]
					      : NULL;

		if (r && r->kind == SQL_REL_TABLE) {
			groups *= done & rels
				      ? 1
				      : table_groups(x, q, r, es, n, rows);
			done |= rels;
		} else if (rels) {
			groups *= es[i]->type == EX_BOOL ? 2 : GROUPS_DEFAULT;
		}
	}
	return fmax(1, fmin(groups, rows));
}

uint32_t
sql_row_width(struct sql_exec *x, const struct sql_rel *r)
{
	struct sql_profile p;
	uint32_t width = 0;

	sql_profile_open_roughly(&p, x, r);
	p.fetched |= p.rows <= SQL_TABLE_TINY && !x->plan->explain;
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *col = &r->cols[r->used[i]];
		const struct ex_type *type = ex_type(col->type);
		const struct sql_column_statistics *s;

		if (type && type->len > 0)
			width += (uint32_t)type->len;
		else if ((s = sql_profile_column(&p, col->id)))
			width += s->values.width;
		else
			width += WIDTH_DEFAULT;
	}
	return width;
}

/* ---- scans ---- */

/* Returns false if the choice needs an order that no path has. */
static bool
estimate(struct sql_exec *x, struct sql_choice *c, const struct sql_conj *conjs,
    uint32_t n, struct sql_estimate *out)
{
	struct sql_exec trial = *x;
	bool found = true;

	if (c->rel->partitions)
		return sql_estimate_partitions(x, c->rel, conjs, n,
		    (struct sql_partition_demand){
			c->lookup, c->needs_order ? c->query : NULL, c->wanted},
		    out);
	trial.arena = arena_new(x->arena, "estimate");
	c->conjs = NEW_N(trial.arena, struct sql_conj, n + 1);
	for (uint32_t i = 0; i < n; i++)
		if (!conjs[i].taken)
			c->conjs[c->n++] = conjs[i];
	sql_choose_key(&trial, c);
	sql_profile_open(&c->profile, &trial, c->rel);
	*out = (struct sql_estimate){.table_rows = c->profile.rows, .rows = 1};
	if (c->needs_order && !c->sorted) {
		found = false;
	} else if (!c->best->empty) {
		sql_choose_path(c, true);
		out->rows = c->matches;
		out->cost = c->chosen->cost + c->chosen->disabled;
		out->startup = c->chosen->startup + c->chosen->disabled;
		out->access = c->chosen->kind;
		found = c->chosen->sorted || !c->needs_order;
	}
	arena_free(trial.arena);
	return found;
}

void
sql_estimate_lookup(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, const struct sql_lookup *lookup,
    struct sql_estimate *out)
{
	estimate(
	    x, &(struct sql_choice){.rel = r, .lookup = lookup}, conjs, n, out);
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
	struct sql_choice c = {.query = &alone,
	    .rel = r,
	    .wanted = wanted,
	    .wants_order = q->n_sort > 0,
	    .needs_order = q->n_sort > 0};

	return estimate(x, &c, conjs, n, out);
}
