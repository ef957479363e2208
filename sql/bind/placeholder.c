/* Finding aggregates, window calls and set-returning calls in bound
 * expressions. */
#include "expr/set.h"
#include "sql/bind/bind_int.h"

struct search {
	bool (*wanted)(const struct expr *e);
	const struct expr *found;
};

static bool
matches(const struct expr *e, void *arg)
{
	struct search *s = arg;

	if (s->wanted(e))
		s->found = e;
	return s->found;
}

static const struct expr *
find(const struct expr *e, bool (*wanted)(const struct expr *e))
{
	struct search s = {wanted, NULL};

	if (e->n_args == 0)
		return wanted(e) ? e : NULL;
	sql_expr_any(e, matches, &s);
	return s.found;
}

static bool
is_aggregate(const struct expr *e)
{
	return e->node == EX_COLUMN && e->u.col >= SQL_AGG_COL;
}

static bool
is_window_call(const struct expr *e)
{
	return e->node == EX_COLUMN && e->u.col >= SQL_WINDOW_COL &&
	       e->u.col < SQL_AGG_COL;
}

const struct expr *
sql_find_aggregate(const struct expr *e)
{
	return find(e, is_aggregate);
}

const struct expr *
sql_find_window_call(const struct expr *e)
{
	return find(e, is_window_call);
}

bool
sql_expr_returns_set(const struct expr *e)
{
	return find(e, ex_is_set);
}

struct expr *
sql_column_for(struct arena *a, uint32_t col, const struct expr *e)
{
	struct expr *column = arena_dup(a, e, sizeof *e);

	column->node = EX_COLUMN;
	column->n_args = 0;
	column->args = NULL;
	memset(&column->u, 0, sizeof column->u);
	column->u.col = col;
	return column;
}

/* ---- where set-returning calls may stand ---- */

static struct err *
move_to_from(struct err *e, const struct expr *call)
{
	err_hint(e, "You might be able to move the set-returning function into "
		    "a LATERAL FROM item.");
	return err_at(e, call->position);
}

struct err *
sql_check_no_set(struct arena *a, const struct expr *arg, const char *kind)
{
	const struct expr *call = find(arg, ex_is_set);

	if (!call)
		return NULL;
	return move_to_from(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"%s function calls cannot contain "
				"set-returning function calls",
				kind),
	    call);
}

static bool
guards_set(const struct expr *e)
{
	return (e->node == EX_CASE || e->node == EX_COALESCE ||
		   e->node == EX_AND || e->node == EX_OR) &&
	       sql_expr_returns_set(e);
}

struct err *
sql_check_set_calls(struct arena *a, const struct expr *e)
{
	const struct expr *guard = find(e, guards_set), *arg;
	uint32_t i = 0;

	if (!guard)
		return NULL;
	if (guard->node == EX_CASE || guard->node == EX_COALESCE)
		return move_to_from(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"set-returning functions are not allowed in %s",
			guard->node == EX_CASE ? "CASE" : "COALESCE"),
		    find(guard, ex_is_set));
	while (!sql_expr_returns_set(arg = guard->args[i]))
		i++;
	return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
			  "argument of %s must not return a set",
			  guard->node == EX_AND ? "AND" : "OR"),
	    sql_leftmost(arg));
}
