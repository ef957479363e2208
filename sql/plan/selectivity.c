/* Reads conditions as clauses, and combines their fractions. */
#include <math.h>

#include "expr/array/array.h"
#include "expr/extension/pg_trgm/trigram.h"
#include "expr/extension/postgis/windows.h"
#include "sql/plan/condition.h"
#include "sql/plan/plan_int.h"

/* Fractions for want of statistics. */
#define GUESS_NEAR           0.001
#define GUESS_EQUAL          0.005
#define GUESS_CONTAINS       0.01
#define GUESS_PATTERN        0.05
#define GUESS_CALL           (1.0 / 3)
#define GUESS_OTHER          0.5
#define UNKNOWN_ARRAY_LENGTH 10u
#define DEPTH_MAX            8u
/* Of a longer OR or array, so many parts stand for all. */
#define PARTS_MAX      16u
#define RANGE_ARMS_MAX 2u
/* So many matches in the sample give a fraction to within a quarter. */
#define HITS_ENOUGH 16u
/* Further conditions are taken to remove no rows. */
#define CLAUSES_MAX 64u

static double fraction_at(
    struct sql_profile *p, const struct expr *e, unsigned depth);

/* ---- reading clauses ---- */

static bool
varies(const struct expr *e)
{
	return e->node != EX_CONST &&
	       (e->node == EX_COLUMN || sql_expr_has(e, EX_COLUMN));
}

static bool
is_known(const struct expr *e)
{
	return e->node == EX_CONST && e->position >= 0;
}

bool
sql_has_unknown_operand(const struct expr *e)
{
	for (uint32_t i = 0; i < e->n_args && i < 2; i++)
		if (e->args[i]->node == EX_CONST && !is_known(e->args[i]))
			return true;
	return false;
}

static const char *
operator_of(const struct expr *e)
{
	const char *op = e->node == EX_CALL && e->n_args == 2
			     ? sql_op_name(e->u.func)
			     : NULL;

	return op ? op : "";
}

/* Reads the two operands of e as if `op` compared them. */
static bool
read_comparison(const struct sql_rel *r, const struct expr *e, const char *op,
    struct sql_clause *c)
{
	bool swapped = !varies(e->args[0]);
	const struct expr *value = e->args[!swapped];

	if (!varies(e->args[swapped]) || varies(value))
		return false;
	c->subject = sql_subject_of(r, e->args[swapped]);
	c->unknown = !is_known(value);
	if (!c->unknown && value->u.con.null && e->node == EX_CALL)
		return true; /* an empty list */
	if (op[0] == '=') {
		c->values = &value->u.con;
		c->n_values = 1;
		return true;
	}
	c->kind = SQL_CLAUSE_RANGE;
	*((op[0] == '>') != swapped ? &c->lo : &c->hi) =
	    (struct sql_clause_bound){&value->u.con, op[1] == '='};
	return true;
}

static void
read_list(struct arena *a, const struct expr *e, struct sql_clause *c)
{
	struct val *values = NEW_N(a, struct val, e->n_args);

	for (uint32_t i = 1; i < e->n_args; i++) {
		c->unknown |= !is_known(e->args[i]);
		if (c->unknown)
			c->n_values++;
		else if (!e->args[i]->u.con.null)
			values[c->n_values++] = e->args[i]->u.con;
	}
	c->values = values;
}

/* Folding leaves `= ANY` only of an array that is unknown, empty or huge. */
static bool
read_any(const struct expr *e, struct sql_clause *c)
{
	const struct expr *array = e->args[1];

	c->unknown = true;
	c->n_values = !is_known(array)    ? UNKNOWN_ARRAY_LENGTH
		      : array->u.con.null ? 0
					  : ex_array_open(array->u.con).n;
	return !varies(array) && strcmp(operator_of(e->args[2]), "=") == 0;
}

static bool
read_clause(
    const struct sql_profile *p, const struct expr *e, struct sql_clause *c)
{
	static const struct val null = {.null = true};
	static const struct val truth[] = {
	    {.type = EX_BOOL, .u.b = false}, {.type = EX_BOOL, .u.b = true}};
	const char *op = e->node == EX_NOT_DISTINCT ? "=" : operator_of(e);

	*c = (struct sql_clause){.kind = SQL_CLAUSE_VALUES};
	if (sql_is_comparison(op))
		return read_comparison(p->rel, e, op, c);
	c->subject = sql_subject_of(p->rel, e->n_args ? e->args[0] : e);
	switch (e->node) {
	case EX_IN:
		read_list(p->x->arena, e, c);
		return varies(e->args[0]);
	case EX_ANY_OF:
		return read_any(e, c);
	case EX_IS_NULL:
		c->values = &null;
		c->n_values = 1;
		return true;
	case EX_IS_NOT_NULL:
		c->kind = SQL_CLAUSE_RANGE;
		return true;
	case EX_COLUMN:
	case EX_IS_TRUE:
	case EX_IS_FALSE:
	case EX_NOT:
		c->values =
		    &truth[e->node == EX_COLUMN || e->node == EX_IS_TRUE];
		c->n_values = 1;
		return c->subject.column != 0;
	default:
		return false;
	}
}

/* Whether `one` has a single value, which c does not admit. */
static bool
excludes(struct sql_exec *x, const struct sql_clause *c,
    const struct sql_clause *one)
{
	return !c->unknown && !one->unknown && one->n_values == 1 &&
	       !sql_clause_admits(x, c, one->values[0]);
}

/* Narrows a clause by another one with the same subject. */
static void
narrow(struct sql_exec *x, struct sql_clause *c, const struct sql_clause *by)
{
	if (excludes(x, c, by) || excludes(x, by, c)) {
		*c = (struct sql_clause){.subject = c->subject};
		return;
	}
	if (by->kind == SQL_CLAUSE_VALUES) {
		if (c->kind == SQL_CLAUSE_RANGE || by->n_values < c->n_values)
			*c = *by;
		return;
	}
	if (c->kind == SQL_CLAUSE_VALUES)
		return;
	c->unknown |= by->unknown;
	if (by->lo.v &&
	    (!c->lo.v || c->unknown || sql_clause_admits(x, c, *by->lo.v)))
		c->lo = by->lo;
	if (by->hi.v &&
	    (!c->hi.v || c->unknown || sql_clause_admits(x, c, *by->hi.v)))
		c->hi = by->hi;
}

void
sql_clauses_add(
    struct sql_profile *p, struct sql_clauses *to, struct sql_clause c)
{
	for (uint32_t i = 0; i < to->n && c.kind != SQL_CLAUSE_OTHER; i++) {
		struct sql_clause *old = &to->items[i];

		if (old->kind != SQL_CLAUSE_OTHER &&
		    old->subject.column == c.subject.column &&
		    (c.subject.column ||
			ex_equal(old->subject.e, c.subject.e))) {
			narrow(p->x, old, &c);
			return;
		}
	}
	if (to->n == CLAUSES_MAX)
		return;
	to->items =
	    arena_more(p->x->arena, to->items, to->n, &to->cap, sizeof c);
	to->items[to->n++] = c;
}

static void
add_conjunct(
    struct sql_profile *p, struct sql_clauses *to, const struct expr *e)
{
	struct sql_clause c;

	/* An expression without statistics is better tried on the sample. */
	if (!read_clause(p, e, &c) ||
	    (!c.subject.column && !c.unknown &&
		!sql_profile_values(p, c.subject) &&
		!(c.kind == SQL_CLAUSE_RANGE &&
		    sql_collated_values(p, c.subject, &(struct str){0}))))
		c = (struct sql_clause){
		    .kind = SQL_CLAUSE_OTHER, .subject.e = e};
	sql_clauses_add(p, to, c);
}

void
sql_clauses_add_condition(
    struct sql_profile *p, struct sql_clauses *to, const struct expr *e)
{
	if (e->node != EX_AND)
		add_conjunct(p, to, e);
	for (uint32_t i = 0; e->node == EX_AND && i < e->n_args; i++)
		add_conjunct(p, to, e->args[i]);
}

/* ---- other conditions ---- */

static double
tried(struct sql_profile *p, const struct expr *e, double guess)
{
	if (!sql_trial_fraction(p, e, &guess))
		p->guessed = true;
	return guess;
}

/* The rows in which a comparison of the subject is false, and not NULL. */
static double
complement(struct sql_profile *p, const struct sql_clause *c)
{
	const struct sql_distribution *d = sql_profile_values(p, c->subject);

	return fmax(0, 1 - (d ? d->nulls : 0) - sql_clause_fraction(p, c));
}

static double
element_fraction(const struct sql_distribution *d, struct val v)
{
	const struct ex_type *type = ex_type(v.type);

	if (v.null)
		return 0;
	for (uint32_t i = 0; type->cmp && i < d->n_elements; i++)
		if (d->elements[i].type == v.type &&
		    !type->cmp(d->elements[i], v))
			return (double)d->element_frequencies[i];
	return fmin(
	    GUESS_EQUAL, (double)d->element_frequencies[d->n_elements - 1] / 2);
}

/* Estimates `array @> constant` (with `all`) or `array && constant`. */
static bool
elements_fraction(
    struct sql_profile *p, const struct expr *e, bool all, double *out)
{
	const struct expr *wanted = e->args[1];
	const struct sql_distribution *d;
	struct ex_array r;
	struct val v;

	if (!is_known(wanted) || wanted->u.con.null ||
	    !ex_type_elem(wanted->type))
		return false;
	d = sql_profile_values(p, sql_subject_of(p->rel, e->args[0]));
	if (!d || !d->n_elements)
		return false;
	*out = 1;
	r = ex_array_open(wanted->u.con);
	for (uint32_t i = 0; i < PARTS_MAX && ex_array_next(&r, &v); i++)
		*out *=
		    all ? element_fraction(d, v) : 1 - element_fraction(d, v);
	if (!all)
		*out = 1 - pow(*out, fmax(1, (double)r.n / PARTS_MAX));
	return true;
}

/* The histogram resolves prefixes that are too rare for the sample. */
static double
pattern_fraction(struct sql_profile *p, const struct expr *e, double guess)
{
	struct sql_clause c = {.kind = SQL_CLAUSE_RANGE};
	struct val lo, hi;

	if (e->n_args == 2 && is_known(e->args[1]) &&
	    sql_pattern_range(p->x->arena, e, &lo, &hi)) {
		c.subject = sql_subject_of(p->rel, e->args[0]);
		c.lo = (struct sql_clause_bound){&lo, true};
		c.hi.v = hi.u.s.len ? &hi : NULL;
		guess = sql_clause_fraction(p, &c);
	}
	return tried(p, e, guess);
}

static bool
meets_any(struct geo_boxes p, struct geo_boxes q)
{
	for (uint32_t i = 0; i < p.n * q.n; i++)
		if (ex_geo_boxes_meet(&p.items[i / q.n], &q.items[i % q.n]))
			return true;
	return false;
}

/* Tries the windows of a spatial test on the sample, whatever the test costs.
 */
static double
spatial_fraction(
    struct sql_profile *p, const struct expr *e, const struct geo_test *t)
{
	uint32_t side = e->args[0]->node == EX_CONST, hits = 0, n = 0;
	const struct expr *other = e->args[!side];
	const struct expr *limit = t->has_distance ? e->args[2] : other;
	double guess = ex_geo_test_is_local(t) ? GUESS_NEAR : GUESS_CALL;
	const struct sql_column_statistics *c =
	    sql_profile_column(p, sql_subject_of(p->rel, e->args[side]).column);
	struct geo_boxes windows;

	if (!c || !c->sample || c->values.type != other->type ||
	    !p->statistics->n_sample || p->rel->security || !is_known(other) ||
	    other->u.con.null || !is_known(limit) || limit->u.con.null) {
		p->guessed = true;
		return guess;
	}
	windows = ex_geo_windows(
	    t, side, other->u.con, t->has_distance ? limit->u.con.u.d : 0);
	for (; n < p->statistics->n_sample && hits < HITS_ENOUGH; n++)
		hits += !c->sample[n].null &&
			meets_any(ex_geo_rectangles(c->sample[n]), windows);
	return hits ? hits / (n + 0.5) : fmin(guess, 0.5 / n);
}

static double
call_fraction(struct sql_profile *p, const struct expr *e)
{
	const char *op = operator_of(e);
	struct sql_clause c = {.kind = SQL_CLAUSE_VALUES};
	const struct geo_test *spatial = ex_geo_test_of(e->u.func);
	double fraction;

	if (spatial && op[0] != '=')
		return spatial_fraction(p, e, spatial);
	if (strcmp(op, "<>") == 0)
		return read_comparison(p->rel, e, "=", &c) && c.subject.column
			   ? complement(p, &c)
			   : tried(p, e, 1 - GUESS_EQUAL);
	if ((strcmp(op, "@>") == 0 || strcmp(op, "&&") == 0) &&
	    elements_fraction(p, e, op[0] == '@', &fraction))
		return fraction;
	if (op[0] == '=')
		return tried(p, e, GUESS_EQUAL);
	if (op[0] == '!')
		return tried(p, e, 1 - GUESS_PATTERN);
	if (strpbrk(op, "@&?") || ex_trgm_is_test(e->u.func))
		return tried(p, e, GUESS_CONTAINS);
	return pattern_fraction(
	    p, e, op[0] == '~' ? GUESS_PATTERN : GUESS_CALL);
}

/* Whether e is a join's batch of range tests, each of which needs a trial. */
static bool
is_batch_of_ranges(const struct expr *e)
{
	const struct expr *arm = e->args[0];

	return sql_is_hint(e) && arm->node == EX_CALL && arm->n_args == 2 &&
	       (ex_range_multirange(arm->args[0]->type) ||
		   ex_range_multirange(arm->args[1]->type));
}

/* Arms that test the same operand are taken to exclude each other. */
static double
or_fraction(struct sql_profile *p, const struct expr *e, unsigned depth)
{
	uint32_t most = is_batch_of_ranges(e) ? RANGE_ARMS_MAX : PARTS_MAX;
	uint32_t n = e->n_args < most ? e->n_args : most;
	double none = 1, sum = 0, scale = (double)e->n_args / n;
	bool disjoint = true;

	for (uint32_t i = 0; i < n; i++) {
		const struct expr *arm = e->args[(uint32_t)(i * scale)];
		double fraction = fraction_at(p, arm, depth);

		disjoint = disjoint && arm->n_args &&
			   arm->args[0]->node == EX_COLUMN &&
			   ex_equal(arm->args[0], e->args[0]->args[0]);
		none *= 1 - fraction;
		sum += fraction;
	}
	return disjoint ? fmin(1, sum * scale) : 1 - pow(none, scale);
}

static double
other_fraction(struct sql_profile *p, const struct expr *e, unsigned depth)
{
	struct sql_clause c = {.kind = SQL_CLAUSE_VALUES};

	switch (e->node) {
	case EX_CONST:
		return is_known(e) ? !e->u.con.null && e->u.con.u.b
				   : GUESS_OTHER;
	case EX_AND:
		return fraction_at(p, e, depth);
	case EX_OR:
		return or_fraction(p, e, depth);
	case EX_IS_TRUE:
	case EX_IS_NOT_FALSE:
		return fraction_at(p, e->args[0], depth);
	case EX_NOT:
	case EX_IS_FALSE:
		if ((e->args[0]->node == EX_IN ||
			e->args[0]->node == EX_CALL) &&
		    read_clause(p, e->args[0], &c) && c.subject.column)
			return complement(p, &c);
		return 1 - fraction_at(p, e->args[0], depth);
	case EX_IS_NOT_TRUE:
		return 1 - fraction_at(p, e->args[0], depth);
	case EX_DISTINCT:
		return read_comparison(p->rel, e, "=", &c) && c.subject.column
			   ? 1 - sql_clause_fraction(p, &c)
			   : tried(p, e, 1 - GUESS_EQUAL);
	case EX_IN:
		return tried(
		    p, e, fmin(GUESS_OTHER, (e->n_args - 1) * GUESS_EQUAL));
	case EX_IS_NULL:
	case EX_NOT_DISTINCT:
		return tried(p, e, GUESS_EQUAL);
	case EX_IS_NOT_NULL:
		return tried(p, e, 1 - GUESS_EQUAL);
	case EX_ANY_OF:
		return tried(p, e, GUESS_PATTERN);
	case EX_CALL:
		return call_fraction(p, e);
	default:
		return tried(p, e, GUESS_OTHER);
	}
}

/* ---- conjunctions ---- */

static double
clauses_fraction(struct sql_profile *p, struct sql_clauses *all, unsigned depth)
{
	double product = 1;

	for (uint32_t i = 0; i < all->n; i++) {
		struct sql_clause *c = &all->items[i];

		c->fraction = c->kind == SQL_CLAUSE_OTHER
				  ? other_fraction(p, c->subject.e, depth)
				  : sql_clause_fraction(p, c);
	}
	sql_clauses_correlate(p, all);
	for (uint32_t i = 0; i < all->n; i++)
		product *= all->items[i].fraction;
	return product;
}

static double
fraction_at(struct sql_profile *p, const struct expr *e, unsigned depth)
{
	struct sql_clauses all = {0};

	if (depth == DEPTH_MAX)
		return GUESS_OTHER;
	sql_clauses_add_condition(p, &all, e);
	return clauses_fraction(p, &all, depth + 1);
}

double
sql_clauses_fraction(struct sql_profile *p, struct sql_clauses *all)
{
	return clauses_fraction(p, all, 0);
}

double
sql_condition_fraction(struct sql_profile *p, const struct expr *e)
{
	return fraction_at(p, e, 0);
}
