/* Evaluates expressions that have no statistics on a sample of the rows.
 *
 * The sample includes rows that the user may not see. So only listed built-in
 * functions run, which are cheap and have no effects, and errors are dropped.
 */
#include <math.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "expr/op.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/leakproof.h"

#define NODES_MAX          48u
#define CONSTANT_BYTES_MAX 256u
/* So many matches give the fraction to within about a quarter. */
#define HITS_ENOUGH 16u
/* A prime above any sample's size. Steps of it visit each row once. */
#define STRIDE 1000003u
/* The outcomes that a statement keeps. */
#define OUTCOMES_MAX 64u

/* The planner asks for the same estimate in each plan that it compares. */
struct outcome {
	uint32_t tried, hits;
	double distinct; /* 0: no value was repeated */
};

/* A copy of the run may have a shorter-lived arena, so this names its own. */
struct sql_sample_trials {
	struct arena *arena;
	struct map *outcomes;
};

struct trial {
	struct sql_profile *p;
	uint32_t nodes, width;
	struct {
		uint32_t id;
		uint32_t at; /* in the base row */
		const struct val *sample;
	} columns[NODES_MAX];
	uint32_t n_columns;
	uint32_t n; /* rows to try */
	struct arena *arena;
	struct val *row;
};

static bool
is_listed(const char *name, const char *const *list)
{
	while (*list && strcmp(*list, name) != 0)
		list++;
	return *list != NULL;
}

static bool
may_call(const struct expr *e)
{
	static const char *const operators[] = {"=", "<>", "<", "<=", ">",
	    ">=", "+", "-", "*", "/", "%", "&", "||", "~~", "!~~", "~~*",
	    "!~~*", "->", "->>", "#>", "#>>", "@>", "<@", "&&", "?", "?|", "?&",
	    "<<", ">>", "<<=", ">>=", NULL};
	static const char *const functions[] = {"abs", "btrim", "cardinality",
	    "date_part", "date_trunc", "extract", "left", "length", "lower",
	    "mod", "right", "starts_with", "strpos", "substr", "upper", NULL};
	const struct ex_func *f = e->u.func, *cast;
	const struct ex_op *op;

	if (f->stored || f->set || f->volatility == EX_VOLATILE ||
	    sql_sub_of(e))
		return false;
	if ((op = ex_op_of(f)))
		return is_listed(op->name, operators);
	if (strcmp(f->name, "substring") == 0)
		return e->n_args > 1 && e->args[1]->type == EX_INT4;
	return is_listed(f->name, functions) ||
	       (e->n_args == 1 &&
		   (f->volatility == EX_IMMUTABLE || e->type == EX_DATE) &&
		   ex_find_cast(
		       e->args[0]->type, e->type, EX_EXPLICIT, &cast) &&
		   cast == f);
}

static bool
add_column(struct trial *t, const struct expr *e)
{
	uint32_t id = sql_subject_of(t->p->rel, e).column;
	const struct sql_column_statistics *c = sql_profile_column(t->p, id);

	if (!c || !c->sample || c->values.type != e->type)
		return false;
	t->columns[t->n_columns].id = id;
	t->columns[t->n_columns].at = e->u.col;
	t->columns[t->n_columns++].sample = c->sample;
	if (e->u.col >= t->width)
		t->width = e->u.col + 1;
	return true;
}

static bool
prevents_trial(const struct expr *e, void *arg)
{
	struct trial *t = arg;

	/* A cast to a user's type may test the constraints of a domain. */
	if (++t->nodes > NODES_MAX || e->node == EX_PARAM ||
	    (e->n_args && ex_type_kind(e->type) != EX_KIND_BUILTIN))
		return true;
	if (e->node == EX_CONST)
		return e->position < 0 ||
		       (!e->u.con.null && val_has_bytes(e->type) &&
			   e->u.con.u.s.len > CONSTANT_BYTES_MAX);
	if (e->node == EX_TYPMOD)
		return e->type != EX_NUMERIC &&
		       e->typmod > (int32_t)CONSTANT_BYTES_MAX;
	if (e->node == EX_COLUMN)
		return !add_column(t, e);
	return e->node == EX_CALL && !may_call(e);
}

/* After a success the caller frees t->arena. */
static bool
trial_open(struct trial *t, struct sql_profile *p, const struct expr *e)
{
	*t = (struct trial){.p = p};
	if (!p->trials || sql_expr_any(e, prevents_trial, t) || !t->n_columns ||
	    !p->statistics->n_sample ||
	    (p->rel->security && !sql_is_leakproof(e)))
		return false;
	t->n = p->statistics->n_sample < p->trials ? p->statistics->n_sample
						   : p->trials;
	t->arena = arena_new(p->x->arena, "sample trial");
	t->row = NEW_N(t->arena, struct val, t->width);
	return true;
}

/* Returns the statement's earlier outcome of a trial, or an empty one. Only an
 * expression that can be encoded is recognized. */
static struct outcome *
outcome_of(const struct trial *t, const struct expr *e, bool counts_values)
{
	struct sql_exec *top = sql_home(t->p->x, NULL);
	struct sql_sample_trials *all = top->sample_trials;
	struct outcome *o;
	struct buf key;

	if (!ex_can_travel(e) || mutate("sample_is_tried_again"))
		return NEW(t->arena, struct outcome);
	buf_init(&key, t->arena);
	buf_u8(&key, counts_values);
	buf_varint(&key, t->p->described->id);
	for (uint32_t i = 0; i < t->n_columns; i++)
		buf_varint(&key, t->columns[i].id);
	ex_encode(&key, e);
	if (!all) {
		all = top->sample_trials =
		    NEW(top->arena, struct sql_sample_trials);
		*all =
		    (struct sql_sample_trials){top->arena, map_new(top->arena)};
	}
	if ((o = map_get(all->outcomes, buf_view(&key))))
		return o;
	if (map_count(all->outcomes) == OUTCOMES_MAX)
		return NEW(t->arena, struct outcome);
	o = NEW(all->arena, struct outcome);
	map_put(all->outcomes, buf_view(&key), o);
	return o;
}

/* Returns whether e has a value in the i-th row that is tried. */
static bool
evaluate(struct trial *t, const struct expr *e, uint32_t i, struct val *out)
{
	struct ex_ctx ctx = {.arena = t->arena,
	    .env = t->p->x->env->ex,
	    .row = t->row,
	    .n_row = t->width};
	uint64_t at = (uint64_t)i * STRIDE % t->p->statistics->n_sample;

	for (uint32_t k = 0; k < t->n_columns; k++)
		t->row[t->columns[k].at] = t->columns[k].sample[at];
	return !ex_eval(&ctx, e, out) && !out->null;
}

bool
sql_trial_fraction(
    struct sql_profile *p, const struct expr *e, double *fraction)
{
	struct outcome *o;
	struct trial t;
	struct val v;

	if (!trial_open(&t, p, e))
		return false;
	o = outcome_of(&t, e, false);
	for (; o->tried < t.n && o->hits < HITS_ENOUGH; o->tried++)
		o->hits += evaluate(&t, e, o->tried, &v) && v.u.b;
	*fraction = o->hits ? o->hits / (o->tried + 0.5)
			    : fmin(*fraction, 0.5 / o->tried);
	arena_free(t.arena);
	return true;
}

static int
by_value(const void *left, const void *right)
{
	const struct val *x = left, *y = right;

	return ex_type(x->type)->cmp(*x, *y);
}

/* Returns 0 if no value is repeated. */
static double
count_values(struct trial *t, const struct expr *e)
{
	struct val *values = NEW_N(t->arena, struct val, t->n);
	double seen = 0, once = 0, twice = 0;
	uint32_t n = 0;

	for (uint32_t i = 0; i < t->n; i++)
		n += evaluate(t, e, i, &values[n]);
	qsort(values, n, sizeof *values, by_value);
	for (uint32_t i = 0, run; i < n; i += run) {
		for (run = 1;
		     i + run < n && !by_value(&values[i], &values[i + run]);)
			run++;
		seen++;
		once += run == 1;
		twice += run == 2;
	}
	/* The bias-corrected Chao1 estimator. */
	return once >= n ? 0 : seen + once * (once - 1) / (2 * (twice + 1));
}

bool
sql_trial_distinct(
    struct sql_profile *p, const struct expr *e, double *distinct)
{
	struct outcome *o;
	struct trial t;
	bool repeats;

	if (!ex_type(e->type) || !ex_type(e->type)->cmp ||
	    ex_type_elem(e->type) || ex_type_is_record(e->type) ||
	    !trial_open(&t, p, e))
		return false;
	o = outcome_of(&t, e, true);
	if (o->tried < t.n)
		*o = (struct outcome){t.n, .distinct = count_values(&t, e)};
	if ((repeats = o->distinct > 0))
		*distinct = o->distinct;
	arena_free(t.arena);
	return repeats;
}
