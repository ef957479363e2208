/* Standard bodies of routines. */
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_int.h"
#include "sql/print/print_invalid.h"
#include "sql/routine/resolve.h"
#include "sql/routine/signature.h"

static struct sql_printer
start(struct arena *a, const struct sql_env *env, const struct cl_routine *f)
{
	struct sql_env *session = arena_dup(a, env, sizeof *session);
	struct sql_printer p = {
	    .arena = a, .session = session, .items = map_new(a)};
	struct sql_body *body = NEW(a, struct sql_body);

	session->role = 0;
	session->stored = NULL;
	body->callable = sql_callable_plain(a, session, f);
	p.bind = (struct sql_bind){.arena = a,
	    .env = sql_body_env(a, session, body),
	    .params = NEW_N(a, struct sql_param, f->n_args + 1)};
	for (uint32_t i = 0; i < f->n_args; i++) {
		struct sql_param *param = &p.bind.params[p.bind.n_params];

		if (!cl_arg_is_input(&f->args[i]))
			continue;
		param->type = body->callable->args[i].type;
		param->domain = body->callable->args[i].domain;
		p.bind.n_params++;
	}
	p.trace = sql_trace_start(a, p.bind.env);
	return p;
}

/* Binds a statement that is no plain query. */
static struct err *
prepare(struct sql_printer *p, const struct sql_stmt *s)
{
	uint32_t *given = NEW_N(p->arena, uint32_t, p->bind.n_params + 1);
	struct sql_prepared *prepared;

	for (uint32_t i = 0; i < p->bind.n_params; i++)
		given[i] = p->bind.params[i].domain ? p->bind.params[i].domain
						    : p->bind.params[i].type;
	return sql_prepare(
	    p->arena, p->bind.env, s, given, p->bind.n_params, &prepared);
}

/* ---- arguments ---- */

struct sql_phrase *
sql_print_argument(struct sql_printer *p, const struct sql_expr *e)
{
	const struct sql_body *body = p->bind.env->body;
	const struct cl_routine *f = body ? body->callable->routine : NULL;
	const struct cl_routine_arg *arg;
	uint32_t number = e->u.param;
	struct sql_phrase *x;
	bool is_name = e->kind == SQL_E_COLUMN;

	if (!f || (is_name ? sql_traced_columns(p->trace, e) != NULL
			   : e->kind != SQL_E_PARAM))
		return NULL;
	if (is_name && !(e = sql_body_argument(&p->bind, e))->u.column.variable)
		return NULL;
	if (is_name)
		number = e->u.column.variable->param;
	for (arg = f->args; !cl_arg_is_input(arg) || --number;)
		arg++;
	if (!arg->name.len)
		return NULL;
	x = sql_phrase(p, SQL_FORM_COLUMN, "%s%s%i",
	    p->n_scope ? sql_print_ident(p->arena, f->name) : "",
	    p->n_scope ? "." : "", arena_cstr(p->arena, arg->name));
	if (is_name && e->u.column.variable_parts < e->u.column.n)
		return sql_phrase(p, SQL_FORM_FIELD, "(%p).%i", x,
		    sql_field_name_now(&p->bind,
			body->callable->args[arg - f->args].type,
			e->u.column.parts[e->u.column.n - 1]));
	return x;
}

/* ---- the body ---- */

static bool
is_plain_query(const struct sql_stmt *s)
{
	const struct sql_with *with =
	    s->kind == SQL_STMT_SELECT ? s->u.select->with : NULL;

	for (uint32_t i = 0; with && i < with->n; i++)
		if (with->items[i].query->kind != SQL_STMT_SELECT)
			return false;
	return s->kind == SQL_STMT_SELECT;
}

static struct err *
put_statement(
    struct sql_printer *p, const struct sql_stmt *s, bool value, struct buf *b)
{
	struct sql_phrase *x;
	struct sql_query *q;
	struct str text;

	TRY(is_plain_query(s) ? sql_bind_select(&p->bind, NULL, s->u.select, &q)
			      : prepare(p, s));
	if (value) {
		x = sql_print_settled(p,
		    sql_print_expr(p, s->u.select->targets.items[0].expr),
		    EX_TEXT);
	} else {
		x = sql_phrase(p, SQL_FORM_ATOM, "");
		sql_phrase_indent(p, x, 1);
		sql_phrase_add(p, x, "%p", sql_print_statement(p, s, true));
	}
	TRY(sql_phrase_text(p, x, &text));
	buf_str(b, text);
	return NULL;
}

static struct err *
put_body(struct arena *a, const struct sql_env *env, const struct cl_routine *f,
    struct buf *b)
{
	bool value = (f->body.text.p[0] | 0x20) == 'r';
	struct sql_stmt *stmts;
	size_t n;

	TRY(sql_body_parse(a, f, &stmts, &n));
	buf_str(b, value ? STR("RETURN ") : STR("BEGIN ATOMIC\n"));
	for (size_t i = 0; i < n; i++) {
		struct sql_printer p = start(a, env, f);

		TRY(put_statement(&p, &stmts[i], value, b));
		buf_str(b, value ? STR("") : STR(";\n"));
	}
	buf_str(b, value ? STR("") : STR("END"));
	return NULL;
}

struct err *
sql_print_body(
    const struct sql_print *how, const struct cl_routine *f, struct str *out)
{
	struct arena *a = arena_new(how->arena, "print");
	struct err *e;
	struct buf b;

	buf_init(&b, how->arena);
	e = put_body(a, how->env, f, &b);
	if (e) {
		e = err_copy(how->arena, e);
		e->position = 0;
	}
	arena_free(a);
	*out = buf_view(&b);
	return sql_print_invalid_body(how, f, e, out);
}

struct err *
sql_print_argument_default(const struct sql_print *how,
    const struct cl_routine_arg *arg, struct str *out)
{
	struct sql_declared t = sql_type_declared(how->env->catalog, arg->type);
	const struct cl_column column = {
	    .type = ex_type_is_polymorphic(t.type) ? 0 : t.type,
	    .typmod = -1,
	    .domain = t.domain,
	    .generated = arg->default_value};

	return sql_print_default(how, NULL, &column, out);
}
