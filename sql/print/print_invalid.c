#include "sql/print/print_invalid.h"

#include "base/map.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored.h"

/* Whether the text reads an open table, directly or through views. */
static bool
reads_open_table(const struct sql_print *how, const struct cl_stored_sql *s)
{
	struct map *seen = map_new(how->arena);
	const struct cl_stored_sql **todo = NULL;
	uint32_t n = 0, cap = 0;

	for (; s; s = n ? todo[--n] : NULL)
		for (uint32_t i = 0; i < s->n_references; i++) {
			const struct cl_reference *r = &s->references[i];
			const struct cl_object *o;

			if (r->kind != CL_TABLE && r->kind != CL_VIEW)
				continue;
			o = sql_stored_relation(how->env->catalog, r);
			if (o && o->kind == CL_TABLE && o->u.table.open)
				return true;
			if (!o || o->kind != CL_VIEW ||
			    map_get(seen, MAP_KEY(&o->id)))
				continue;
			map_put(seen, MAP_KEY(&o->id), seen);
			todo = arena_more(how->arena, todo, n, &cap,
			    sizeof(const struct cl_stored_sql *));
			todo[n++] = &o->u.view.definition;
		}
	return false;
}

/* A cancel or a lack of memory says nothing about the text. */
static bool
is_type_error(const struct err *e)
{
	static const char *const codes[] = {ERRCODE_UNDEFINED_FUNCTION,
	    ERRCODE_AMBIGUOUS_FUNCTION, ERRCODE_DATATYPE_MISMATCH,
	    ERRCODE_CANNOT_COERCE, ERRCODE_WRONG_OBJECT_TYPE,
	    ERRCODE_INVALID_TEXT_REPRESENTATION,
	    ERRCODE_INVALID_DATETIME_FORMAT};

	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		if (err_is(e, codes[i]))
			return true;
	return false;
}

/* Warns, and sets *out to a condition whose error message shows the text. */
static struct err *
failing_condition(const struct sql_print *how, const char *kind,
    struct str name, const struct cl_stored_sql *s, const struct err *cause,
    const char **out)
{
	struct arena *a = how->arena;
	struct err *w = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "%s \"%.*s\" is no longer valid: %s", kind, STR_FMT(name),
	    cause->message);
	const char *text =
	    arena_printf(a, "%s; it was: %.*s", w->message, STR_FMT(s->text));

	*out = arena_printf(
	    a, "(%s::text)::boolean", sql_print_literal(a, str_c(text)));
	if (!how->env->notice)
		return sql_hint_release_11(err_hint(
		    w, "Replace or drop it, or leave it out of the dump."));
	w->severity = ERR_WARNING;
	err_detail(w, "Its definition is shown as a placeholder that fails "
		      "when it is used.");
	how->env->notice(how->env->notice_arg, w);
	return NULL;
}

bool
sql_view_is_invalid(
    const struct sql_print *how, const struct cl_view *v, const struct err *e)
{
	return is_type_error(e) && reads_open_table(how, &v->definition);
}

struct err *
sql_print_invalid_view(const struct sql_print *how, const struct cl_view *v,
    struct err *e, struct str *out)
{
	struct arena *a = how->arena;
	const char *condition;
	struct buf b;

	if (!sql_view_is_invalid(how, v, e))
		return e;
	TRY(failing_condition(
	    how, "view", v->name, &v->definition, e, &condition));
	buf_init(&b, a);
	buf_str(&b, STR(" SELECT"));
	for (uint32_t i = 0; i < v->n_columns; i++) {
		const struct cl_column *c = &v->columns[i];

		buf_printf(&b, "%s NULL::%s AS %s", i ? ",\n   " : "",
		    c->domain ? sql_print_type(a, c->domain, -1)
			      : sql_print_type(a, c->type, c->typmod),
		    sql_print_ident(a, c->name));
	}
	buf_printf(&b, "\n  WHERE %s;", condition);
	*out = buf_view(&b);
	return NULL;
}

struct err *
sql_print_invalid_policy(const struct sql_print *how, const struct cl_table *t,
    const struct cl_stored_sql *condition, struct err *e, struct str *out)
{
	const char *text;

	if (!is_type_error(e) || !(t->open || reads_open_table(how, condition)))
		return e;
	TRY(failing_condition(
	    how, "a policy on table", t->name, condition, e, &text));
	*out = str_c(text);
	return NULL;
}

struct err *
sql_print_invalid_body(const struct sql_print *how, const struct cl_routine *f,
    struct err *e, struct str *out)
{
	const char *condition;

	if (!is_type_error(e) || !reads_open_table(how, &f->body))
		return e;
	TRY(failing_condition(
	    how, "routine", f->name, &f->body, e, &condition));
	/* A quoted body: a restore does not check its result type. */
	*out = str_c(arena_printf(how->arena, "AS %s",
	    sql_print_literal(how->arena,
		str_c(arena_printf(how->arena, "SELECT %s", condition)))));
	return NULL;
}
