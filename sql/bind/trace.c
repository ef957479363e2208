#include "sql/bind/trace.h"

#include "sql/bind/stored.h"

struct sql_trace *
sql_trace_start(struct arena *a, const struct sql_env *env)
{
	struct sql_trace *t = NEW(a, struct sql_trace);

	*t = (struct sql_trace){map_new(a), map_new(a), map_new(a), 0};
	env->stored->trace = t;
	return t;
}

static struct sql_trace *
trace_of(const struct sql_bind *b)
{
	return b->env && b->env->stored ? b->env->stored->trace : NULL;
}

static struct str
address_key(const uintptr_t *address)
{
	return MAP_KEY(address);
}

#define ADDRESS(p) address_key(&(uintptr_t){(uintptr_t)(p)})

void
sql_trace_expr(
    struct sql_bind *b, const struct sql_expr *e, const struct expr *bound)
{
	struct sql_trace *t = trace_of(b);
	struct sql_traced_type *note;

	if (!t)
		return;
	note = NEW(b->arena, struct sql_traced_type);
	*note = (struct sql_traced_type){
	    bound->type, bound->typmod, bound->domain, bound};
	map_put(t->types, ADDRESS(e), note);
}

void
sql_trace_column(struct sql_bind *b, int position, const struct sql_query *q,
    const struct sql_item *item, const struct sql_item_col *col)
{
	struct sql_trace *t = trace_of(b);
	struct sql_traced_column *note, *first;

	if (!t)
		return;
	note = NEW(b->arena, struct sql_traced_column);
	*note = (struct sql_traced_column){q, item, col, NULL, note};
	first = map_get(t->columns, MAP_KEY(&position));
	if (first)
		first->last = first->last->next = note;
	else
		map_put(t->columns, MAP_KEY(&position), note);
}

void
sql_trace_target(struct sql_bind *b, struct sql_expr *e)
{
	struct sql_trace *t = trace_of(b);

	if (t && e->kind == SQL_E_COLUMN && !e->position)
		e->position = --t->last_made_up;
}

void
sql_trace_query(
    struct sql_bind *b, const struct sql_select *s, struct sql_query *q)
{
	struct sql_trace *t = trace_of(b);

	if (t)
		map_put(t->queries, ADDRESS(s), q);
}

const struct sql_traced_type *
sql_traced_type(const struct sql_trace *t, const struct sql_expr *e)
{
	return map_get(t->types, ADDRESS(e));
}

const struct sql_traced_column *
sql_traced_columns(const struct sql_trace *t, const struct sql_expr *e)
{
	return map_get(t->columns, MAP_KEY(&e->position));
}

const struct sql_query *
sql_traced_query(const struct sql_trace *t, const struct sql_select *s)
{
	return map_get(t->queries, ADDRESS(s));
}
