#include "sql/rewrite/leakproof.h"

#include "expr/op.h"
#include "expr/scalar/integer.h"
#include "expr/search/search.h"

/* Deeper expressions count as leaking. */
#define DEPTH_MAX 64

static bool
is_column_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN || e->node == EX_BOUND;
}

/* Casts that never fail. */
static bool
widens(const struct expr *e)
{
	const char *name = e->u.func->name;
	uint32_t from = e->n_args == 1 ? e->args[0]->type : 0;

	if (!ex_is_integer(from))
		return strcmp(name, "text") == 0 &&
		       (from == EX_NAME || from == EX_VARCHAR ||
			   from == EX_BPCHAR);
	return strcmp(name, "int8") == 0 || strcmp(name, "numeric") == 0 ||
	       strcmp(name, "float8") == 0 ||
	       (strcmp(name, "int4") == 0 && from != EX_INT8);
}

static bool
is_among(const char *name, const char *const *names)
{
	while (*names && strcmp(*names, name) != 0)
		names++;
	return *names != NULL;
}

/* Comparisons, and the operators that inverted indexes serve. */
static bool
is_safe_call(const struct expr *e)
{
	static const char *const comparisons[] = {
	    "=", "<>", "<", "<=", ">", ">=", NULL};
	static const char *const searches[] = {
	    "@>", "<@", "&&", "?", "?|", "?&", NULL};
	const struct ex_func *f = e->u.func;
	const struct ex_op *op;

	if (f->stored || sql_sub_of(e) || f->volatility == EX_VOLATILE)
		return false;
	if (f->id == EX_FN_SEARCH_MATCH || widens(e))
		return true;
	op = f->n_args == 2 ? ex_op_of(f) : NULL;
	if (!op || ex_type_is_record(e->args[0]->type))
		return false;
	return is_among(op->name, comparisons) ||
	       is_among(op->name, searches) ||
	       (strcmp(op->name, "@@") == 0 && f->args[0] == EX_TSVECTOR);
}

static bool
is_leakproof(const struct expr *e, unsigned depth)
{
	const struct sql_sub *sub = sql_sub_of(e);
	/* IN with an uncorrelated subquery only compares. */
	bool compares = sub && sub->kind == SQL_SUB_ANY &&
			e->n_args == sub->n_left && depth < DEPTH_MAX &&
			is_leakproof(sub->test, depth + 1);

	if (depth >= DEPTH_MAX || !sql_expr_any(e, is_column_ev, NULL))
		return depth < DEPTH_MAX;
	if ((e->node == EX_CALL && !compares && !is_safe_call(e)) ||
	    (e->node == EX_TYPMOD && e->typmod >= 0))
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!is_leakproof(e->args[i], depth + 1))
			return false;
	return true;
}

bool
sql_is_leakproof(const struct expr *e)
{
	return is_leakproof(e, 0);
}

static struct expr *
guard_one(struct arena *a, struct expr *security, struct expr *e)
{
	struct expr *args[2] = {security, e};

	return sql_is_leakproof(e) ? e
				   : ex_op(a, EX_CASE, EX_BOOL,
					 arena_dup(a, args, sizeof args), 2);
}

struct expr *
sql_guard(struct arena *a, struct expr *security, struct expr *e)
{
	struct expr **args;

	if (!security || !e)
		return e;
	if (e->node != EX_AND)
		return guard_one(a, security, e);
	args = NEW_N(a, struct expr *, e->n_args);
	for (uint32_t i = 0; i < e->n_args; i++)
		args[i] = guard_one(a, security, e->args[i]);
	return ex_op(a, EX_AND, EX_BOOL, args, e->n_args);
}

struct expr *
sql_behind(struct arena *a, struct expr *security, struct expr *e)
{
	return sql_both(a, security, sql_guard(a, security, e));
}
