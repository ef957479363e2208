#include "sql/exec/constraint/check_proof.h"

#include <string.h>

#include "expr/fold.h"
#include "expr/pushdown/filter.h"
#include "expr/scalar/integer.h"
#include "sql/partition/tree.h"
#include "sql/plan/condition.h"
#include "sql/plan/plan.h"
#include "sql/rewrite/operands.h"

/* What the checks say about one column. A check also passes a NULL, so the
 * other facts hold only for the values that are not NULL. */
struct facts {
	uint32_t column; /* its position */
	uint32_t type;
	bool not_null;
	bool has_least, has_greatest;
	int64_t least, greatest;
	const struct expr *list; /* an equality or IN with constants; or NULL */
};

static bool
is_column(const struct facts *f, const struct expr *e)
{
	/* varchar is compared as text. */
	if (e->node == EX_TYPMOD && e->type == EX_TEXT &&
	    e->args[0]->type == EX_VARCHAR)
		e = e->args[0];
	return e->node == EX_COLUMN && e->u.col == f->column;
}

/* Whether e is a constant that the column could hold, and that only the same
 * value equals. */
static bool
is_value(const struct facts *f, const struct expr *e)
{
	if (e->node != EX_CONST || e->u.con.null)
		return false;
	if (f->type == EX_TEXT || f->type == EX_VARCHAR)
		return e->type == EX_TEXT || e->type == EX_VARCHAR;
	return ex_is_int_ordered(f->type) &&
	       (e->type == f->type ||
		   (f->type == EX_INT8 && ex_is_integer(e->type)));
}

static void
note_bound(struct facts *f, const char *op, int64_t v)
{
	bool strict = op[1] != '=';

	if (op[0] == '>' && !(strict && v == INT64_MAX)) {
		if (!f->has_least || v + strict > f->least)
			f->least = v + strict;
		f->has_least = true;
	} else if (op[0] == '<' && !(strict && v == INT64_MIN)) {
		if (!f->has_greatest || v - strict < f->greatest)
			f->greatest = v - strict;
		f->has_greatest = true;
	}
}

static void
note(struct facts *f, const struct expr *e)
{
	const char *op = e->node == EX_CALL && !e->u.func->stored
			     ? sql_op_name(e->u.func)
			     : NULL;

	if (!e->n_args || !is_column(f, e->args[0]))
		return;
	f->not_null |= e->node == EX_IS_NOT_NULL;
	for (uint32_t i = 1; i < e->n_args; i++)
		if (!is_value(f, e->args[i]))
			return;
	if (e->node == EX_IN || (op && strcmp(op, "=") == 0))
		f->list = e;
	else if (op && sql_is_one_of(op, "< <= > >=") &&
		 ex_is_int_ordered(f->type))
		note_bound(f, op, e->args[1]->u.con.u.i);
}

static struct facts
facts_of(const struct ex_ctx *ctx, const struct sql_env *env,
    const struct cl_table *t, uint32_t column)
{
	struct facts f = {column, .type = t->columns[column].type};

	for (const struct cl_check *c = t->checks; c < t->checks + t->n_checks;
	     c++) {
		struct sql_operands all;
		struct expr *e;

		if (!c->validated || c->no_inherit ||
		    sql_check_bind(ctx->arena, env, t, c, &e))
			continue;
		all = sql_operands_of(
		    ctx->arena, ex_fold_invariant(ctx, e), EX_AND);
		for (uint32_t i = 0; i < all.n; i++)
			note(&f, all.items[i]);
	}
	return f;
}

/* Whether one level of a partition constraint is true for the value. */
static bool
admits(const struct ex_ctx *ctx, const struct expr *level, struct val v)
{
	struct expr *value, call = *level;
	struct val result;

	v.type = level->args[0]->type;
	value = ex_const(ctx->arena, v);
	call.args = &value;
	return !ex_eval(ctx, &call, &result) && !result.null && result.u.b;
}

static bool
proves_level(const struct ex_ctx *ctx, const struct sql_env *env,
    const struct cl_table *t, const struct expr *level)
{
	struct facts f;
	bool all;

	if (level->n_args != 1 || level->args[0]->node != EX_COLUMN)
		return false;
	f = facts_of(ctx, env, t, level->args[0]->u.col);
	if (!f.not_null && !(t->columns[f.column].flags & CL_COL_NOT_NULL))
		return false;
	all = f.list != NULL;
	for (uint32_t i = 1; all && i < f.list->n_args; i++)
		all = admits(ctx, level, f.list->args[i]->u.con);
	return all ||
	       (f.has_least && f.has_greatest && sql_part_is_interval(level) &&
		   admits(ctx, level, val_int(f.type, f.least)) &&
		   admits(ctx, level, val_int(f.type, f.greatest)));
}

bool
sql_checks_prove(
    struct arena *a, const struct sql_env *env, const struct sql_validation *v)
{
	const struct cl_table *t = v->table;
	const struct ex_ctx ctx = {.arena = a, .env = env->ex};
	struct sql_operands levels;

	if (!t->n_checks || t->open)
		return false;
	if (!v->condition)
		return v->column && facts_of(&ctx, env, t,
					(uint32_t)(v->column - t->columns))
					.not_null;
	levels =
	    sql_operands_of(a, (struct expr *)(uintptr_t)v->condition, EX_AND);
	for (uint32_t i = 0; i < levels.n; i++)
		if (!proves_level(&ctx, env, t, levels.items[i]))
			return false;
	return true;
}
