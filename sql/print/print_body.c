/* Standard bodies of routines. Queries are printed like those of views; other
 * statements keep their text, with the names of objects brought up to date. */
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/parse/lex.h"
#include "sql/print/print_int.h"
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
		    e->u.column.parts[e->u.column.n - 1]);
	return x;
}

/* ---- statements that keep their text ---- */

static const char *
current_name(struct sql_printer *p, const struct cl_reference *r)
{
	const struct cl_catalog *c = p->session->catalog;
	const struct cl_object *o = sql_stored_relation(c, r);

	if (r->kind == CL_TYPE)
		return sql_user_type_name(p->arena, c, p->session, r->id);
	if (!o || o->kind != CL_ROUTINE)
		return o ? sql_object_name(p->arena, c, p->session, o) : NULL;
	if (sql_routine_is_visible(p->session, &o->u.routine))
		return sql_print_ident(p->arena, o->u.routine.name);
	return arena_printf(p->arena, "%s.%s",
	    sql_print_ident(p->arena, sql_schema_name(c, o->u.routine.schema)),
	    sql_print_ident(p->arena, o->u.routine.name));
}

static void
put_renamed(struct sql_printer *p, const struct sql_stmt *s, struct buf *b)
{
	struct sql_lexer x = {s->text, 0};
	int position = s->position;
	size_t copied = 0, counted = 0;
	struct sql_token t;

	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		const struct cl_reference *r;
		const char *name;

		for (; counted < t.start; counted++)
			position += (s->text.p[counted] & 0xc0) != 0x80;
		r = map_get(p->trace->names, MAP_KEY(&position));
		name = r ? current_name(p, r) : NULL;
		if (!name)
			continue;
		buf_str(b, str_of(s->text.p + copied, t.start - copied));
		buf_str(b, str_c(name));
		for (struct sql_lexer ahead = x;
		     sql_token_is_char(x.text, sql_lex_next(&ahead), '.');
		     x = ahead)
			t = sql_lex_next(&ahead);
		copied = t.end;
	}
	buf_str(b, str_skip(s->text, copied));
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

	if (!is_plain_query(s)) {
		TRY(prepare(p, s));
		buf_u8(b, ' ');
		put_renamed(p, s, b);
		return NULL;
	}
	TRY(sql_bind_select(&p->bind, NULL, s->u.select, &q));
	if (value) {
		x = sql_print_settled(p,
		    sql_print_expr(p, s->u.select->targets.items[0].expr),
		    EX_TEXT);
	} else {
		x = sql_phrase(p, SQL_FORM_ATOM, "");
		sql_phrase_indent(p, x, 1);
		sql_phrase_add(p, x, "%p",
		    sql_print_query(p, s->u.select,
			(struct sql_wanted){.anonymous = true}));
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
	return e;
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

bool
sql_body_reads_column(struct arena *a, const struct sql_env *env,
    const struct cl_routine *f, uint32_t table, uint32_t column)
{
	struct sql_column_probe probe = {.table = table, .column = column};
	struct arena *own = arena_new(a, "body");
	struct sql_stmt *stmts;
	size_t n = 0;

	probe.found = f->standard_body &&
		      (!env->ex || sql_body_parse(own, f, &stmts, &n));
	for (size_t i = 0; i < n && !probe.found; i++) {
		struct sql_printer p = start(own, env, f);
		const struct cl_column *c = cl_table_column_id(
		    cl_catalog_table(env->catalog, table), column);

		p.bind.env->stored->probe = &probe;
		/* The probe does not see the targets of an assignment. */
		if (prepare(&p, &stmts[i]) ||
		    (!is_plain_query(&stmts[i]) &&
			sql_text_names(own, stmts[i].text, c->name)))
			probe.found = true;
	}
	arena_free(own);
	return probe.found;
}
