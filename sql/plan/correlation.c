/* Subjects that are not independent. The sources are CREATE STATISTICS, and the
 * numbers of distinct prefixes of indexes. */
#include <math.h>

#include "sql/plan/plan_int.h"

#define SUBJECTS_MAX 32u /* the bits of a set */
/* A longer list is not tested against each common combination. */
#define LIST_MAX 32u

/* ---- numbers of combinations ---- */

/* Some subjects, as bits, and the number of their combinations. */
struct combinations {
	uint32_t set;
	double n;
};

struct search {
	struct sql_profile *p;
	const struct sql_subject *subjects;
	uint32_t n, left;
	struct combinations best; /* with the most subjects */
};

static void
offer(struct search *s, uint32_t set, double distinct)
{
	double n = fmin(s->p->rows, sql_distinct_count(distinct, s->p->rows));
	int size = __builtin_popcount(set);

	if (n > 0 && size > 1 && size > __builtin_popcount(s->best.set))
		s->best = (struct combinations){set, n};
}

static uint32_t
column_bit(const struct search *s, uint32_t column)
{
	for (uint32_t i = 0; column && i < s->n; i++)
		if (s->left >> i & 1 && s->subjects[i].column == column)
			return 1u << i;
	return 0;
}

static void
offer_index(struct search *s, const struct sql_index_statistics *of)
{
	const struct cl_index *index;
	uint32_t set = 0, bit;

	if (!of->prefixes || of->n_columns < 2)
		return;
	index = cl_catalog_index(s->p->x->env->catalog, of->index);
	if (!index || index->where.len || index->n_columns != of->n_columns)
		return;
	for (uint32_t i = 0; i < of->n_columns &&
			     (bit = column_bit(s, index->columns[i].column));
	     i++) {
		set |= bit;
		offer(s, set, of->prefixes[i]);
	}
}

static void
offer_object(struct search *s, const struct sql_extended_statistics *object)
{
	uint32_t set = 0, keys = 0;

	for (uint32_t i = 0; object->distinct && i < s->n; i++) {
		uint32_t at =
		    sql_extended_position(s->p, object, s->subjects[i]);

		if (at == object->n_keys || !(s->left >> i & 1))
			continue;
		set |= 1u << i;
		keys |= 1u << at;
	}
	if (set)
		offer(s, set, object->distinct[keys]);
}

/* Takes the largest set of the remaining subjects that has been counted. */
static bool
take_counted(struct search *s)
{
	const struct sql_statistics *all = sql_profile_statistics(s->p);

	s->best.set = 0;
	if (!all || s->p->described != s->p->rel->table)
		return false;
	for (uint32_t i = 0; i < all->n_extended; i++)
		offer_object(s, &all->extended[i]);
	for (uint32_t i = 0; i < all->n_indexes; i++)
		offer_index(s, &all->indexes[i]);
	s->left &= ~s->best.set;
	return s->best.set != 0;
}

double
sql_subjects_distinct(
    struct sql_profile *p, const struct sql_subject *subjects, uint32_t n)
{
	struct search s = {
	    .p = p, .subjects = subjects, .n = n, .left = UINT32_MAX};
	double product = 1;

	ASSERT(n <= SUBJECTS_MAX);
	while (n > 1 && take_counted(&s))
		product *= s.best.n;
	for (uint32_t i = 0; i < n; i++)
		if (s.left >> i & 1)
			product *= sql_subject_distinct(p, subjects[i]);
	return fmin(product, p->rows);
}

/* ---- clauses ---- */

/* Clauses by the positions of their subjects; NULL where there is none. */
struct group {
	struct sql_clause *clauses[SUBJECTS_MAX];
	uint32_t n;
};

static double
product_of(const struct group *g)
{
	double product = 1;

	for (uint32_t i = 0; i < g->n; i++)
		product *= g->clauses[i] ? g->clauses[i]->fraction : 1;
	return product;
}

/* Gives the group's clauses this product, or the least of their fractions. */
static void
set_product(struct group *g, double product)
{
	for (uint32_t i = 0; i < g->n; i++)
		if (g->clauses[i])
			product = fmin(product, g->clauses[i]->fraction);
	for (uint32_t i = 0; i < g->n; i++) {
		if (!g->clauses[i])
			continue;
		g->clauses[i]->fraction = product;
		g->clauses[i]->combined = true;
		product = 1;
	}
}

/* Where other keys determine a key, its clause removes no further rows. */
static void
apply_dependencies(
    const struct sql_extended_statistics *object, struct group *g)
{
	uint32_t equal = 0;

	for (uint32_t i = 0; i < g->n; i++)
		if (g->clauses[i] && g->clauses[i]->kind == SQL_CLAUSE_VALUES)
			equal |= 1u << i;
	for (;;) {
		const struct sql_dependency *best = NULL;
		struct sql_clause *to;
		double from = 1;

		for (uint32_t i = 0; i < object->n_dependencies; i++) {
			const struct sql_dependency *d =
			    &object->dependencies[i];

			if (!((d->from | 1u << d->to) & ~equal) &&
			    (!best || d->degree > best->degree))
				best = d;
		}
		if (!best)
			return;
		for (uint32_t i = 0; i < g->n; i++)
			from *=
			    best->from >> i & 1 ? g->clauses[i]->fraction : 1;
		to = g->clauses[best->to];
		to->fraction =
		    best->degree *
			(to->fraction < from ? to->fraction / from : 1) +
		    (1 - best->degree) * to->fraction;
		to->combined = true;
		equal &= ~(1u << best->to);
	}
}

static bool
admits(struct sql_exec *x, const struct group *g, const struct val *values)
{
	for (uint32_t i = 0; i < g->n; i++)
		if (g->clauses[i] &&
		    !sql_clause_admits(x, g->clauses[i], values[i]))
			return false;
	return true;
}

/* Returns whether the common combinations decide the group's fraction. */
static bool
apply_common(struct sql_profile *p,
    const struct sql_extended_statistics *object, struct group *g)
{
	double matching = 0, base = 0, rest = 1, independent = product_of(g);

	for (uint32_t i = 0; i < g->n; i++)
		if (g->clauses[i] && (g->clauses[i]->unknown ||
					 g->clauses[i]->n_values > LIST_MAX))
			return false;
	for (uint32_t i = 0; i < object->n_common; i++) {
		rest -= (double)object->frequencies[i];
		if (!admits(p->x, g, &object->common[i * object->n_keys]))
			continue;
		matching += (double)object->frequencies[i];
		base += (double)object->base_frequencies[i];
	}
	if (matching <= 0 && rest >= independent)
		return false;
	set_product(g, matching + fmax(0, fmin(rest, independent - base)));
	return true;
}

static void
apply_object(struct sql_profile *p,
    const struct sql_extended_statistics *object, struct sql_clauses *all)
{
	struct group g = {.n = object->n_keys};
	uint32_t found = 0;

	for (struct sql_clause *c = all->items; c < all->items + all->n; c++) {
		uint32_t at =
		    c->kind == SQL_CLAUSE_OTHER || c->combined
			? g.n
			: sql_extended_position(p, object, c->subject);

		if (at == g.n || g.clauses[at])
			continue;
		g.clauses[at] = c;
		found++;
	}
	if (found > 1 && !apply_common(p, object, &g))
		apply_dependencies(object, &g);
}

/* Queries mostly ask for combinations that exist. So equalities keep at least
 * the rows of an average combination. */
static void
apply_counts(struct sql_profile *p, struct sql_clauses *all)
{
	struct sql_subject subjects[SUBJECTS_MAX];
	struct sql_clause *clauses[SUBJECTS_MAX];
	struct search s = {.p = p, .subjects = subjects, .left = UINT32_MAX};

	for (uint32_t i = 0; i < all->n && s.n < SUBJECTS_MAX; i++) {
		if (all->items[i].kind != SQL_CLAUSE_VALUES ||
		    all->items[i].combined)
			continue;
		clauses[s.n] = &all->items[i];
		subjects[s.n++] = all->items[i].subject;
	}
	while (s.n > 1 && take_counted(&s)) {
		struct group g = {.n = 0};
		double longest = 1;

		for (uint32_t i = 0; i < s.n; i++) {
			if (!(s.best.set >> i & 1))
				continue;
			g.clauses[g.n++] = clauses[i];
			longest = fmax(longest, clauses[i]->n_values);
		}
		set_product(&g, fmax(product_of(&g), longest / s.best.n));
	}
}

void
sql_clauses_correlate(struct sql_profile *p, struct sql_clauses *all)
{
	const struct sql_statistics *s = p->statistics;

	if (all->n < 2 || !s || p->described != p->rel->table)
		return;
	for (uint32_t i = 0; i < s->n_extended; i++)
		apply_object(p, &s->extended[i], all);
	apply_counts(p, all);
}
