#include "sql/bind/modify/exact_cast.h"

#include <math.h>

#include "expr/table.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/new_refusal.h"
#include "sql/value.h"

/* Below this, a float8 has every integer. */
#define EXACT_INTEGERS 0x1p53

struct exact_cast {
	struct ex_func func; /* first: a call finds the rest through it */
	struct sql_env env;  /* env.ex is that of each call */
	struct str table, column;
	uint32_t type;
	bool in_key;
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

/* A measurement may lose the last digits of a fraction, as of 1 / 3.0. A value
 * that has no cast is left to the error of the assignment. */
static bool
is_kept(const struct exact_cast *c, struct arena *a, const struct ex_env *ex,
    struct val v)
{
	struct val stored, back;

	if (v.null || !sql_cast(a, ex, v, c->type, &stored))
		return true;
	if (c->type == EX_FLOAT8 && !c->in_key &&
	    fabs(stored.u.d) < EXACT_INTEGERS)
		return true;
	if (sql_cast(a, ex, stored, v.type, &back) && equals(back, v))
		return true;
	return v.type == EX_NUMERIC && c->type == EX_FLOAT8 &&
	       is_shown_as(a, stored, v);
}

static struct err *
check_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct exact_cast *c =
	    (struct exact_cast *)(uintptr_t)ctx->call->u.func;
	struct sql_env env = c->env;
	struct arena *a = ctx->arena;
	struct err *e;

	(void)n;
	*out = args[0];
	if (c->warned_us == ctx->env->statement_us ||
	    is_kept(c, a, ctx->env, args[0]))
		return NULL;
	e = ERR(a, ERRCODE_DATA_EXCEPTION,
	    "column \"%.*s\" of time-series table \"%.*s\" has type %s, which "
	    "changes a value of type %s",
	    STR_FMT(c->column), STR_FMT(c->table),
	    ex_type_format(a, c->type, -1),
	    ex_type_format(a, args[0].type, -1));
	err_hint(e, "Cast the value, or declare the column with another type.");
	env.ex = ctx->env;
	TRY(sql_refuse_or_warn(a, &env, e));
	c->warned_us = ctx->env->statement_us;
	return NULL;
}

/* A user has chosen the time column's type, and any that no first value gives.
 */
static bool
is_declared(const struct cl_table *t, const struct cl_column *c)
{
	if (cl_table_in_key(t, c->id))
		return sql_series_is_time(t, c);
	return c->typmod >= 0 || sql_series_column_type(c->type) != c->type;
}

static bool
may_change(uint32_t from, uint32_t to)
{
	if (from == to || from == EX_UNKNOWN || !ex_type(from)->cmp ||
	    ex_type(to)->category == 'S')
		return false;
	return from != EX_INT2 && from != EX_INT4;
}

struct expr *
sql_require_exact_cast(struct sql_bind *b, const struct cl_table *t,
    struct str column, uint32_t type, struct expr *e)
{
	const struct cl_column *known = cl_table_column(t, column);
	struct exact_cast c;
	struct expr *call;

	if (!t->open || !t->series.window_us || !may_change(e->type, type) ||
	    (known && is_declared(t, known)))
		return e;
	c = (struct exact_cast){.func = {.name = "exact",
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
	    .table = t->name,
	    .column = column,
	    .type = type,
	    .in_key = known && cl_table_in_key(t, known->id),
	    .warned_us = INT64_MIN};
	if (e->node == EX_CONST && is_kept(&c, b->arena, b->env->ex, e->u.con))
		return e;
	call = ex_call(b->arena, arena_dup(b->arena, &c, sizeof c),
	    arena_dup(b->arena, &e, sizeof e), 1);
	call->type = e->type;
	return call;
}
