#include "sql/bind/modify/exact_cast.h"

#include <math.h>
#include <string.h>

#include "expr/table.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/new_refusal.h"
#include "sql/value.h"

/* Below this, a float8 has every integer. */
#define EXACT_INTEGERS 0x1p53
/* A text of this length has no room for a time of day after its date. */
#define DATE_BYTES 10u

struct exact_cast {
	struct ex_func func; /* first: a call finds the rest through it */
	struct sql_env env;  /* env.ex is that of each call */
	const struct sql_exact_column *column;
	int64_t warned_us; /* the start of the last statement with a warning */
};

static bool
equals(struct val x, struct val y)
{
	return ex_type(x.type)->cmp(x, y) == 0;
}

/* The cast of a float8 to numeric keeps only 15 digits, but its text has all.
 */
static bool
is_shown_as(struct arena *a, struct val stored, struct val number)
{
	return !ex_table_as_text(a, &stored) &&
	       !ex_in(
		   a, &ex_env_default, EX_NUMERIC, -1, stored.u.s, &stored) &&
	       equals(stored, number);
}

static bool
has_all_digits_of(struct arena *a, struct val stored, struct val number)
{
	return fabs(stored.u.d) >= EXACT_INTEGERS &&
	       !ex_in(a, &ex_env_default, EX_NUMERIC, -1,
		   str_c(arena_printf(a, "%.0f", stored.u.d)), &stored) &&
	       equals(stored, number);
}

/* A measurement may lose the last digits of a fraction, as of 1 / 3.0. */
static bool
is_measurement(const struct sql_exact_column *c, struct val stored)
{
	return c->type == EX_FLOAT8 && !c->in_key &&
	       fabs(stored.u.d) < EXACT_INTEGERS;
}

/* A value that has no cast is left to the error of the assignment. */
static bool
is_kept(const struct sql_exact_column *c, struct arena *a,
    const struct ex_env *ex, struct val v)
{
	struct val stored, back;

	if (v.null || !sql_cast(a, ex, v, c->type, &stored) ||
	    is_measurement(c, stored))
		return true;
	if (sql_cast(a, ex, stored, v.type, &back) && equals(back, v))
		return true;
	return v.type == EX_NUMERIC && c->type == EX_FLOAT8 &&
	       (is_shown_as(a, stored, v) || has_all_digits_of(a, stored, v));
}

static struct err *
changed(struct arena *a, const struct sql_exact_column *c, uint32_t type)
{
	return err_hint(
	    ERR(a, ERRCODE_DATA_EXCEPTION,
		"column \"%.*s\" of time-series table \"%.*s\" has type %s, "
		"which changes a value of type %s",
		STR_FMT(c->name), STR_FMT(c->table),
		ex_type_format(a, c->type, -1), ex_type_format(a, type, -1)),
	    "Cast the value, or declare the column with another type.");
}

static struct err *
check_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct exact_cast *c =
	    (struct exact_cast *)(uintptr_t)ctx->call->u.func;
	struct sql_env env = c->env;
	struct arena *a = ctx->arena;

	(void)n;
	*out = args[0];
	if (c->warned_us == ctx->env->statement_us ||
	    is_kept(c->column, a, ctx->env, args[0]))
		return NULL;
	env.ex = ctx->env;
	TRY(sql_refuse_or_warn(a, &env, changed(a, c->column, args[0].type)));
	c->warned_us = ctx->env->statement_us;
	return NULL;
}

/* ---- text ---- */

/* The input functions of other types refuse what they cannot keep. A number
 * with an exponent is a float already, which a client may print with more
 * digits than it has. */
static uint32_t
wider_type(const struct sql_exact_column *c, struct str text)
{
	if (c->type == EX_DATE)
		return text.len > DATE_BYTES ? EX_TIMESTAMP : 0;
	return c->type == EX_FLOAT8 && text.len &&
		       !memchr(text.p, 'e', text.len) &&
		       !memchr(text.p, 'E', text.len)
		   ? EX_NUMERIC
		   : 0;
}

/* If the column would change the text's value, sets *whole to that value. */
static bool
loses_text(const struct sql_exact_column *c, struct arena *a,
    const struct ex_env *ex, struct str text, struct val *whole)
{
	const uint32_t type = wider_type(c, text);

	return type && !ex_in(a, ex, type, -1, text, whole) &&
	       !is_kept(c, a, ex, *whole);
}

struct err *
sql_check_exact_text(struct arena *a, const struct ex_env *ex,
    const struct sql_exact_column *c, struct str text, struct val stored)
{
	struct val whole;

	return c && !is_measurement(c, stored) &&
		       loses_text(c, a, ex, text, &whole)
		   ? changed(a, c, whole.type)
		   : NULL;
}

/* ---- binding ---- */

/* A user has chosen the time column's type, and any that no first value gives.
 */
static bool
is_declared(const struct cl_table *t, const struct cl_column *c)
{
	if (cl_table_in_key(t, c->id))
		return sql_series_is_time(t, c);
	return c->typmod >= 0 || sql_series_column_type(c->type) != c->type;
}

const struct sql_exact_column *
sql_exact_column(
    struct arena *a, const struct cl_table *t, struct str column, uint32_t type)
{
	const struct cl_column *known;
	struct sql_exact_column c = {t->name, column, .type = type};

	if (!t->open || !t->series.window_us || ex_type(type)->category == 'S')
		return NULL;
	known = cl_table_column(t, column);
	if (known && is_declared(t, known))
		return NULL;
	c.in_key = known && cl_table_in_key(t, known->id);
	return arena_dup(a, &c, sizeof c);
}

static bool
may_change(uint32_t from, uint32_t to)
{
	return from != to && from != EX_UNKNOWN && ex_type(from)->cmp &&
	       from != EX_INT2 && from != EX_INT4;
}

struct expr *
sql_require_exact_value(
    struct sql_bind *b, const struct sql_exact_column *c, struct expr *e)
{
	struct exact_cast cast;
	struct expr *call;
	struct val whole;

	if (c && e->type == EX_UNKNOWN && e->node == EX_CONST &&
	    !e->u.con.null &&
	    loses_text(c, b->arena, b->env->ex, e->u.con.u.s, &whole))
		e = ex_const(b->arena, whole);
	if (!c || !may_change(e->type, c->type) ||
	    (e->node == EX_CONST && is_kept(c, b->arena, b->env->ex, e->u.con)))
		return e;
	cast = (struct exact_cast){.func = {.name = "exact",
				       .ret = EX_ANY,
				       .n_args = 1,
				       .strict = true,
				       .volatility = EX_STABLE,
				       .args = {EX_ANY},
				       .fn = check_ev,
				       .wants_call = true},
	    .env = {.catalog = b->env->catalog,
		.notice = b->env->notice,
		.notice_arg = b->env->notice_arg},
	    .column = c,
	    .warned_us = INT64_MIN};
	call = ex_call(b->arena, arena_dup(b->arena, &cast, sizeof cast),
	    arena_dup(b->arena, &e, sizeof e), 1);
	call->type = e->type;
	return call;
}

struct expr *
sql_require_exact_cast(struct sql_bind *b, const struct cl_table *t,
    struct str column, uint32_t type, struct expr *e)
{
	const struct sql_exact_column *c =
	    e->type == type ? NULL
			    : sql_exact_column(b->arena, t, column, type);

	if (c && e->node == EX_PARAM && e->type == EX_UNKNOWN &&
	    e->u.param <= b->n_params)
		b->params[e->u.param - 1].exact = c;
	return sql_require_exact_value(b, c, e);
}

const struct sql_exact_column **
sql_exact_params(struct sql_bind *b)
{
	const struct sql_exact_column **all = NULL;

	for (uint32_t i = 0; i < b->n_params; i++) {
		if (!b->params[i].exact)
			continue;
		if (!all)
			all = NEW_N(b->arena, const struct sql_exact_column *,
			    b->n_params);
		all[i] = b->params[i].exact;
	}
	return all;
}
