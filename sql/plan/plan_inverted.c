/* Paths by inverted indexes. The scan goes by primary key, and all its
 * conditions remain filters: the index only saves the nodes from reading rows.
 */
#include <math.h>
#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/inverted.h"
#include "expr/inverted/opclass.h"
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"

#define GUESS_TERM       0.002 /* of the rows, for want of statistics */
#define TERMS_PER_PREFIX 10.0
/* A scan is priced with a cheap filter, and a similarity takes this many times
 * as long. The postings that save it are discounted instead. */
#define SIMILARITY_WEIGHT 10.0
/* Enough sample rows to tell a wide region from a narrow one. */
#define REGION_TRIALS 32u
/* A full scan beats a range of terms that has more of the rows. */
#define RANGE_SHARE_MAX 0.5

static struct ex_term_query
query_of(const struct sql_key *k, struct expr *all)
{
	const struct expr *columns[CL_INDEX_COLUMNS_MAX] = {NULL};
	const struct sql_rel *r = k->rel;

	for (uint32_t i = 0; i < k->index->n_columns; i++) {
		const struct cl_column *col = k->cols[i].col;

		columns[i] = k->cols[i].tree;
		if (!col || col->flags & CL_COL_MIXED)
			continue;
		for (uint32_t n = 0; n < r->n_cols; n++)
			if (r->cols[n].id == col->id && r->cols[n].pos)
				columns[i] = ex_column(k->x->arena,
				    r->cols[n].pos - 1, col->type, col->typmod);
	}
	return ex_inverted_query(k->x->arena, k->index, columns, all);
}

struct term_size {
	double rows, postings; /* both as fractions of the table's rows */
};

static double
leaf_fraction(struct arena *a, const struct sql_index_statistics *s,
    const struct ex_term_query *q)
{
	const struct str *found;
	struct str key;
	struct buf b;
	double sum;

	if (!s || (q->op != EX_TERM_IS && q->op != EX_TERM_PREFIX))
		return GUESS_TERM *
		       (q->op == EX_TERM_PREFIX ? TERMS_PER_PREFIX : 1);
	buf_init(&b, a);
	ex_term_key(&b, q);
	key = buf_view(&b);
	if (q->op == EX_TERM_IS) {
		found = s->n_terms ? bsearch(&key, s->terms, s->n_terms,
					 sizeof key, order_str)
				   : NULL;
		return found ? (double)s->term_frequencies[found - s->terms]
			     : s->other_term;
	}
	sum = s->other_term * TERMS_PER_PREFIX;
	for (uint32_t i = 0; i < s->n_terms; i++)
		if (str_has_prefix(s->terms[i], key))
			sum += (double)s->term_frequencies[i];
	return fmin(1, sum);
}

static struct term_size size_of(struct arena *a,
    const struct sql_index_statistics *s, const struct ex_term_query *q);

/* Estimates the rows that have enough arguments by chance, but no fewer than
 * have the rarest one. */
static struct term_size
size_of_some(struct arena *a, const struct sql_index_statistics *s,
    const struct ex_term_query *q)
{
	double at_least[EX_TERM_SOME_MAX + 1] = {1}, postings = 0, rarest = 1;

	for (uint32_t i = 0; i < q->n_args; i++) {
		struct term_size arg = size_of(a, s, &q->args[i]);

		for (uint32_t k = q->least; k; k--)
			at_least[k] +=
			    (at_least[k - 1] - at_least[k]) * arg.rows;
		postings += arg.postings;
		rarest = fmin(rarest, arg.rows);
	}
	return (struct term_size){
	    fmax(at_least[q->least], rarest), postings / SIMILARITY_WEIGHT};
}

/* Moves the two rarest terms of each AND to the front, where the nodes search
 * by them. Small differences are noise, and leave the class's order. */
static void
lead_with_rare_terms(struct arena *a, const struct sql_index_statistics *s,
    const struct ex_term_query *q)
{
	for (uint32_t i = 0; i < q->n_args; i++)
		lead_with_rare_terms(a, s, &q->args[i]);
	for (uint32_t i = 2; q->op == EX_TERM_AND && i < q->n_args; i++) {
		struct ex_term_query arg = q->args[i];
		double first = size_of(a, s, &q->args[0]).rows;
		double second = size_of(a, s, &q->args[1]).rows;

		if (2 * size_of(a, s, &arg).rows >= fmax(first, second))
			continue;
		q->args[i] = q->args[second > first];
		q->args[second > first] = arg;
	}
}

/* The terms of an AND tend to occur together, as the trigrams of a word do, so
 * only the rarest one counts in full. The others are sought at its rows. */
static struct term_size
size_of(struct arena *a, const struct sql_index_statistics *s,
    const struct ex_term_query *q)
{
	double least = 1, second = 1, none = 1, postings = 0;

	if (q->op == EX_TERM_ANY || q->op == EX_TERM_NONE)
		return (struct term_size){q->op == EX_TERM_ANY, 0};
	if (q->op == EX_TERM_SOME)
		return size_of_some(a, s, q);
	if (q->op != EX_TERM_AND && q->op != EX_TERM_OR) {
		least = leaf_fraction(a, s, q);
		return (struct term_size){least, least};
	}
	for (uint32_t i = 0; i < q->n_args; i++) {
		struct term_size arg = size_of(a, s, &q->args[i]);

		second = fmin(second, fmax(least, arg.rows));
		least = fmin(least, arg.rows);
		none *= 1 - arg.rows;
		postings += arg.postings;
	}
	if (q->op == EX_TERM_OR)
		return (struct term_size){1 - none, postings};
	return (struct term_size){least * sqrt(second),
	    fmin(postings, least * q->n_args * SQL_COST_SEEK)};
}

/* Returns the fraction of a few sample rows that lie in the query's regions.
 * The first hit may be chance, and does not count. */
static double
region_fraction(struct sql_profile *p, const struct cl_index *index,
    const struct ex_term_query *q)
{
	const struct ex_opclass *class =
	    ex_is_region(q->op) ? ex_opclass_of(index, q->column) : NULL;
	const struct cl_index_column *of = &index->columns[q->column];
	const struct sql_column_statistics *c =
	    class ? sql_profile_column(p, of->column) : NULL;
	struct ex_term_set set = ex_term_set_new(p->x->arena);
	double fraction = q->op == EX_TERM_AND, hits = 0;
	struct ex_region region;

	for (uint32_t i = 0; i < q->n_args && i < REGION_TRIALS; i++)
		fraction = (q->op == EX_TERM_AND ? fmin : fmax)(
		    fraction, region_fraction(p, index, &q->args[i]));
	if (!c || !c->sample || c->values.type != of->type ||
	    p->statistics->n_sample < REGION_TRIALS)
		return fraction;
	for (uint32_t i = 0; i < REGION_TRIALS; i++) {
		struct val v =
		    c->sample[i * p->statistics->n_sample / REGION_TRIALS];

		if (!v.null)
			class->terms(&set, v);
	}
	region = ex_region_of(q);
	for (uint32_t i = 0; i < set.n; i++)
		hits += ex_region_has(&region, set.list[i].bytes);
	return fmax(0, hits - 1) / REGION_TRIALS;
}

static bool
serves(const struct sql_key *k, const struct sql_conj *conj)
{
	const struct sql_key_col *c = &k->cols[k->terms->column];

	if (k->terms->op != EX_TERM_RANGE)
		return query_of(k, conj->e).op != EX_TERM_ANY;
	return (c->lo_conj && c->lo_conj->e == conj->e) ||
	       (c->hi_conj && c->hi_conj->e == conj->e);
}

/* Returns the fraction of the conditions that the index serves, or of the rest.
 */
static double
fraction_of(struct sql_profile *p, const struct sql_key *k,
    const struct sql_conj *conjs, uint32_t n, bool served)
{
	struct sql_clauses some = {0};

	for (uint32_t i = 0; i < n; i++)
		if ((n == 1 || serves(k, &conjs[i])) == served)
			sql_clauses_add_condition(p, &some, conjs[i].e);
	return sql_clauses_fraction(p, &some);
}

/* Trying the whole sample would take longer than a selective scan. */
static double
gist_fraction(struct sql_profile *p, const struct sql_key *k,
    const struct sql_conj *conjs, uint32_t n)
{
	uint32_t trials = p->trials;
	double fraction;

	p->trials = (uint32_t)fmin(trials, sqrt(p->rows));
	fraction = fraction_of(p, k, conjs, n, true);
	p->trials = trials;
	return fraction;
}

double
sql_inverted_passing(struct sql_choice *c, const struct sql_access_path *a)
{
	return fraction_of(&c->profile, a->inverted, c->conjs, c->n, false) *
	       c->profile.rows / a->key->size.rows;
}

static struct sql_key *
key_by_operators(struct sql_choice *c, const struct sql_key *index,
    const struct sql_conj *conjs, uint32_t n)
{
	struct sql_profile *p = &c->profile;
	struct arena *a = index->x->arena;
	struct expr **conds = NEW_N(a, struct expr *, n);
	struct ex_term_query q, *parts = &q;
	uint32_t n_parts = 1;
	struct term_size size;
	struct sql_key *k;

	for (uint32_t i = 0; i < n; i++)
		conds[i] = conjs[i].e;
	q = query_of(index, ex_op(a, EX_AND, EX_BOOL, conds, n));
	if (c->net.one_snapshot && !ex_index_is_search(index->index) &&
	    !mutate("terms_undivided"))
		parts = ex_term_divide(a, &q, &n_parts);
	else
		q = ex_term_limit(a, &q);
	if (n_parts > 1)
		q = (struct ex_term_query){
		    EX_TERM_OR, .args = parts, .n_args = n_parts};
	else
		q = *parts;
	if (q.op == EX_TERM_ANY)
		return NULL;
	k = arena_dup(a, index, sizeof *k);
	k->divided = n_parts > 1;
	k->terms = arena_dup(a, &q, sizeof q);
	if (ex_index_is_gist(k->index) && !ex_index_has_opclass(k->index)) {
		size.rows = size.postings = gist_fraction(p, k, conjs, n);
	} else {
		const struct sql_index_statistics *s = sql_statistics_index(
		    sql_profile_statistics(p), k->index->id);

		if (s && ex_index_has_opclass(k->index))
			lead_with_rare_terms(a, s, &q);
		size = size_of(a, s, &q);
		size.rows = fmax(size.rows, region_fraction(p, k->index, &q));
		if (k->index->all_classes)
			size.postings = fmax(size.postings, size.rows);
	}
	k->size = (struct sql_key_size){.rows = size.rows * p->rows,
	    .ranges = n_parts,
	    .postings = size.postings * p->rows};
	return k;
}

/* Returns the key that reads scalar column i between the bounds that a btree on
 * it would have, or NULL if they exclude too little. */
static struct sql_key *
key_by_bounds(struct sql_profile *p, const struct sql_key *index, uint32_t i,
    const struct sql_conj *conjs, uint32_t n)
{
	struct arena *a = p->x->arena;
	struct sql_conj *own = arena_dup(a, conjs, n * sizeof *own);
	struct sql_key_col col = {.col = index->cols[i].col,
	    .tree = index->cols[i].tree,
	    .type = index->cols[i].type};
	struct sql_key alone = *index, *k;
	struct ex_term_query q;

	alone.cols = &col;
	alone.n = alone.n_all = 1;
	for (uint32_t at = 0; at < n; at++)
		sql_key_note(&alone, &own[at]);
	if (!col.has_lo && !col.has_hi)
		return NULL;
	q = ex_gist_between(
	    a, i, col.has_lo ? &col.lo : NULL, col.has_hi ? &col.hi : NULL);
	k = arena_dup(a, index, sizeof *k);
	k->terms = arena_dup(a, &q, sizeof q);
	k->cols = arena_dup(a, k->cols, (k->n_all + 1) * sizeof col);
	k->cols[i].lo_conj = col.lo_conj;
	k->cols[i].hi_conj = col.hi_conj;
	k->size = (struct sql_key_size){.ranges = 1};
	k->size.rows = k->size.postings =
	    gist_fraction(p, k, conjs, n) * p->rows;
	return k->size.rows <= RANGE_SHARE_MAX * p->rows ||
		       p->x->env->disabled & SQL_METHOD_SEQSCAN
		   ? k
		   : NULL;
}

/* A node lists all postings of a range, so a wide one would slow down an AND.
 * Ranges therefore compete with the other terms. */
struct sql_key *
sql_key_with_terms(struct sql_choice *c, const struct sql_key *index,
    const struct sql_conj *conjs, uint32_t n)
{
	struct sql_key *best = key_by_operators(c, index, conjs, n), *k;
	const struct cl_index *x = index->index;

	for (uint32_t i = 0; x->all_classes && i < x->n_columns; i++)
		if (ex_gist_column_is_scalar(x, i) &&
		    (k = key_by_bounds(&c->profile, index, i, conjs, n)) &&
		    (!best || k->size.rows < best->size.rows))
			best = k;
	return best;
}

static void
add_path(struct sql_choice *c, const struct sql_key *k)
{
	const struct cl_placement *p =
	    cl_catalog_placement(k->x->env->catalog, k->t->placement);
	struct sql_access_path *a =
	    sql_access_add(c, c->unbounded ? c->unbounded : c->pkey);
	bool reverse;

	a->inverted = k;
	a->sorted =
	    c->wants_order && p && p->ranged && !k->divided &&
	    sql_key_order(a->key, sql_key_pinned(a->key), c->query, &reverse) &&
	    !reverse;
	a->rows = k->size.rows * a->key->size.rows / c->profile.rows;
}

void
sql_list_inverted(struct sql_choice *c)
{
	const struct sql_key *k;

	if (!c->n || (!c->unbounded && sql_key_is_exact(c->pkey)))
		return;
	for (uint32_t i = 0; i < c->n_inverted; i++)
		if ((k = sql_key_with_terms(c, c->inverted[i], c->conjs, c->n)))
			add_path(c, k);
}

void
sql_plan_terms(const struct sql_key *k, struct sql_reach *out)
{
	struct sql_pass *passes;

	out->inverted = k->index;
	out->terms = k->divided ? k->terms->args : k->terms;
	if (!k->divided)
		return;
	out->n_passes = k->terms->n_args - 1;
	out->passes = passes =
	    NEW_N(k->x->arena, struct sql_pass, out->n_passes);
	for (uint32_t i = 0; i < out->n_passes; i++)
		passes[i].terms = &k->terms->args[i + 1];
}
