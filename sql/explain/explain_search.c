#include "sql/explain/explain_search.h"

#include "expr/search/search.h"
#include "sql/bind/match.h"

static const struct expr *
call_named(struct arena *a, const char *name, struct expr **args, uint32_t n)
{
	struct ex_func *f = NEW(a, struct ex_func);

	f->name = name;
	return ex_call(a, f, args, n);
}

static const struct expr *
condition(struct arena *a, const struct expr *e)
{
	struct expr **args = NEW_N(a, struct expr *, 2);
	const struct expr *query = e->args[0];
	struct ex_search *s;

	if (sql_is_call_of(query, EX_FN_SEARCH_COMPILE)) {
		args[1] = query->args[1];
		query = query->args[0];
	}
	if (query->node != EX_CONST || query->u.con.null ||
	    ex_search_decode(a, query->u.con.u.s, &s))
		return NULL;
	args[0] = e->args[1];
	if (!args[1])
		args[1] = ex_const(a, val_str(EX_TEXT, s->text));
	return s->form == EX_SEARCH_SYNTAX
		   ? call_named(a, ex_search_form_name(s->form), args + 1, 1)
		   : call_named(a, ex_search_form_name(s->form), args, 2);
}

const struct expr *
sql_search_as_written(struct arena *a, const struct expr *e)
{
	if (sql_is_call_of(e, EX_FN_SEARCH_MATCH))
		return condition(a, e);
	if (sql_is_call_of(e, EX_FN_SEARCH_SCORE))
		return call_named(a, "score", NULL, 0);
	if (sql_is_call_of(e, EX_FN_SEARCH_HIGHLIGHT))
		return call_named(a, "highlight", e->args, 4);
	return NULL;
}
