/* Bodies of functions and procedures in LANGUAGE sql. */
#include "expr/domain.h"
#include "expr/record/record.h"
#include "sql/ast/ast_routine.h"
#include "sql/bind/locale.h"
#include "sql/bind/stored.h"
#include "sql/bind/version.h"
#include "sql/parse/lex.h"
#include "sql/routine/resolve.h"

/* The last statement of a body. */
struct last_statement {
	struct sql_prepared prepared;
	struct expr *result; /* over its row; NULL for void */
	struct ex_env ex;
};

/* ---- parsing ---- */

static void
blank(char *text, struct sql_token t)
{
	memset(text + t.start, ' ', t.end - t.start);
}

/* Turns a standard body into plain statements, each in its old position. */
static struct str
plain_statements(struct arena *a, struct str body)
{
	char *text = arena_cstr(a, body);
	struct sql_lexer x = {body, 0};
	struct sql_token t;
	bool first = true;

	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		if (first && sql_token_is_word(body, t, "return"))
			memcpy(text + t.start, "SELECT", t.end - t.start);
		if (first && (sql_token_is_word(body, t, "begin") ||
				 sql_token_is_word(body, t, "atomic") ||
				 sql_token_is_word(body, t, "end")))
			blank(text, t);
		else
			first = sql_token_is_char(body, t, ';');
	}
	return str_c(text);
}

struct err *
sql_body_parse(struct arena *a, const struct cl_routine *r,
    struct sql_stmt **stmts, size_t *n)
{
	struct str text = r->body.text;

	if (r->standard_body)
		text = plain_statements(a, text);
	else if (sql_routine_version(r) >= 17)
		text = sql_escapes_of_17(a, text);
	return sql_parse(a, text, stmts, n);
}

/* ---- arguments ---- */

struct sql_env *
sql_body_env(
    struct arena *a, const struct sql_env *env, const struct sql_body *body)
{
	const struct cl_routine *r = body->callable->routine;
	struct sql_env *copy;

	if (r->standard_body && !(env->stored && env->stored->recording))
		copy = sql_stored_env(a, env, &r->body);
	else
		copy = arena_dup(a, env, sizeof *env);
	copy->locale_of = sql_locale_of(env->catalog, r->schema);
	copy->body = body;
	copy->no_params = true;
	return copy;
}

/* The number of the parameter with this name, or 0. */
static uint32_t
parameter_named(const struct cl_routine *r, const char *name)
{
	uint32_t param = 0;

	for (uint32_t k = 0; k < r->n_args; k++) {
		if (!cl_arg_is_input(&r->args[k]))
			continue;
		param++;
		if (str_eq(r->args[k].name, str_c(name)))
			return param;
	}
	return 0;
}

/* A standard body may qualify by a name that the routine no longer has. */
static bool
names_routine(const struct sql_bind *b, const struct sql_expr *e)
{
	const struct cl_routine *r = b->env->body->callable->routine;
	const char *first = e->u.column.parts[0];

	return str_eq(r->name, str_c(first)) ||
	       (b->env->stored && !b->env->stored->recording &&
		   !parameter_named(r, first));
}

const struct sql_expr *
sql_body_argument(struct sql_bind *b, const struct sql_expr *e)
{
	const struct cl_routine *r = b->env->body->callable->routine;
	struct sql_variable v = {.conflict = SQL_NAME_COLUMN, .typmod = -1};
	uint32_t n = e->u.column.n, parts = 2;
	struct sql_expr *marked;

	if (n > 1 && names_routine(b, e))
		v.param = parameter_named(r, e->u.column.parts[1]);
	if (n > 0 && !v.param) {
		v.param = parameter_named(r, e->u.column.parts[0]);
		parts = 1;
	}
	if (!v.param || n > parts + 1)
		return e;
	marked = arena_dup(b->arena, e, sizeof *e);
	marked->u.column.variable = arena_dup(b->arena, &v, sizeof v);
	marked->u.column.variable_parts = (uint8_t)parts;
	return marked;
}

/* ---- results ---- */

static struct err *
mismatch(struct arena *a, const struct sql_callable *f)
{
	return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
	    "return type mismatch in function declared to return %s",
	    ex_type_format(
		a, f->result.domain ? f->result.domain : f->result.type, -1));
}

static struct err *
no_result(struct arena *a, const struct sql_callable *f)
{
	return err_detail(mismatch(a, f),
	    "Function's final statement must be SELECT or "
	    "INSERT/UPDATE/DELETE RETURNING.");
}

bool
sql_body_coerce(struct sql_bind *b, struct expr *e,
    const struct sql_declared *to, struct expr **out)
{
	*out = e;
	if (!ex_type_passes_as(e->type, to->type) &&
	    sql_coerce(b, e, to->type, to->typmod,
		e->type == EX_RECORD && ex_type_is_record(to->type)
		    ? EX_EXPLICIT
		    : EX_ASSIGNMENT,
		out))
		return false;
	if (to->domain)
		*out = ex_domain_cast(b->arena, *out, to->domain);
	return true;
}

static uint32_t
output_domain(const struct sql_callable *f, uint32_t i)
{
	for (uint32_t k = 0; k < f->routine->n_args; k++)
		if (cl_arg_is_output(&f->routine->args[k]) && i-- == 0)
			return f->args[k].domain;
	return 0;
}

/* Each column becomes a field of the result. */
static struct err *
row_result(struct sql_bind *b, const struct sql_callable *f,
    const struct sql_prepared *p, struct expr **columns, struct expr **out)
{
	struct arena *a = b->arena;
	const char **names = NEW_N(a, const char *, p->n_columns + 1);
	struct ex_user_type t = {0};
	const struct ex_shape *shape = f->shape;

	if (f->result.type != EX_RECORD) {
		TRY(ex_user_type_get(a, f->result.type, &t));
		shape = &t.shape;
	}
	for (uint32_t i = 0; i < p->n_columns; i++) {
		struct sql_declared to;

		names[i] = p->columns[i].name;
		if (!shape)
			continue;
		if (i == shape->n)
			return err_detail(mismatch(a, f),
			    "Final statement returns too many columns.");
		/* The plan is cached, and outlives this call's `f`. */
		names[i] = arena_strdup(a, shape->fields[i].name);
		to = (struct sql_declared){shape->fields[i].type,
		    shape->fields[i].typmod,
		    t.domains  ? t.domains[i]
		    : f->shape ? output_domain(f, i)
			       : 0};
		if (!sql_body_coerce(b, columns[i], &to, &columns[i]))
			return err_detail(mismatch(a, f),
			    "Final statement returns %s instead of %s at "
			    "column %u.",
			    ex_type_format(a, p->columns[i].type, -1),
			    ex_type_format(a, to.type, -1), i + 1);
	}
	if (shape && p->n_columns < shape->n)
		return err_detail(
		    mismatch(a, f), "Final statement returns too few columns.");
	TRY(sql_make_record(
	    b, f->result.type, columns, names, p->n_columns, 0, out));
	if (f->result.domain)
		*out = ex_domain_cast(a, *out, f->result.domain);
	return NULL;
}

static struct err *
bind_result(struct sql_bind *b, const struct sql_callable *f,
    const struct sql_prepared *p, struct expr **out)
{
	struct arena *a = b->arena;
	struct expr **columns = NEW_N(a, struct expr *, p->n_columns + 1);
	bool is_row = ex_type_is_record(f->result.type);

	if (!p->returns_rows || p->utility || p->plan->explain)
		return no_result(a, f);
	for (uint32_t i = 0; i < p->n_columns; i++)
		columns[i] = ex_column(a, i, p->columns[i].type, -1);
	if (p->n_columns == 1 && f->routine->form != CL_PROCEDURE &&
	    (!is_row || ex_type_is_record(columns[0]->type)) &&
	    sql_body_coerce(b, columns[0], &f->result, out))
		return NULL;
	if (is_row)
		return row_result(b, f, p, columns, out);
	if (p->n_columns != 1)
		return err_detail(mismatch(a, f),
		    "Final statement must return exactly one column.");
	return err_detail(mismatch(a, f), "Actual return type is %s.",
	    ex_type_format(a, columns[0]->type, -1));
}

struct err *
sql_body_result(struct arena *a, const struct sql_callable *f,
    const struct sql_prepared *last, const struct val *row, struct val *out)
{
	const struct last_statement *s = (const void *)last;
	const struct ex_ctx ctx = {
	    .arena = a, .env = &s->ex, .row = row, .n_row = last->n_columns};
	struct val *fields;

	if (!s->result) {
		*out = last->n_columns == 1 && row[0].null
			   ? val_null(EX_VOID)
			   : val_str(EX_VOID, STR(""));
		return NULL;
	}
	TRY(ex_eval(&ctx, s->result, out));
	if (s->result->node != EX_COLUMN || !f->shape || out->null)
		return NULL;
	/* A whole row takes the names of the expected columns. */
	fields = NEW_N(a, struct val, f->shape->n + 1);
	TRY(ex_record_spread(a, *out, f->shape, fields));
	return ex_record_make(a, EX_RECORD, f->shape, fields, f->shape->n, out);
}

/* ---- statements ---- */

struct err *
sql_body_prepare(struct arena *a, const struct sql_env *env,
    const struct sql_callable *f, const struct sql_stmt *stmts, size_t i,
    size_t n, struct sql_prepared **out)
{
	const struct cl_routine *r = f->routine;
	uint32_t *given = NEW_N(a, uint32_t, r->n_args + 1), n_given = 0;
	struct sql_body *body = NEW(a, struct sql_body);
	struct sql_bind b = {.arena = a, .env = env};
	struct last_statement *last;

	*out = NULL;
	if (n == 0)
		return f->result.type == EX_VOID ? NULL : no_result(a, f);
	for (uint32_t k = 0; k < r->n_args; k++)
		if (cl_arg_is_input(&r->args[k]))
			given[n_given++] = f->args[k].domain ? f->args[k].domain
							     : f->args[k].type;
	body->callable = f;
	TRY(sql_prepare(
	    a, sql_body_env(a, env, body), &stmts[i], given, n_given, out));
	if (i + 1 < n)
		return NULL;
	last = NEW(a, struct last_statement);
	last->prepared = **out;
	last->ex = *env->ex;
	*out = &last->prepared;
	return f->result.type == EX_VOID
		   ? NULL
		   : bind_result(&b, f, *out, &last->result);
}

struct err *
sql_body_check(
    struct arena *a, const struct sql_env *env, const struct cl_routine *r)
{
	const struct sql_callable *f = sql_callable_plain(a, env, r);
	struct sql_prepared *p;
	struct sql_stmt *stmts;
	size_t n;

	TRY(sql_body_parse(a, r, &stmts, &n));
	for (uint32_t k = 0; k < r->n_args; k++)
		if (ex_type_is_polymorphic(r->args[k].type))
			return NULL;
	for (size_t i = 0; i < n || i == 0; i++)
		TRY(sql_body_prepare(a, env, f, stmts, i, n, &p));
	return NULL;
}
