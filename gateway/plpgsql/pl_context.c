/* The CONTEXT of errors, and the call stack. */
#include "expr/func.h"
#include "gateway/plpgsql/frame.h"

/* Appends a line to the error's CONTEXT. */
static struct err *
gw_pl_context(struct err *e, const char *line)
{
	return e->context ? err_context(e, "%s\n%s", e->context, line)
			  : err_context(e, "%s", line);
}

static const char *
signature(struct arena *a, struct str schema, const struct pl_function *fn)
{
	const char *comma = "";
	struct buf b;

	if (!fn->name)
		return "inline_code_block";
	buf_init(&b, a);
	if (schema.len) {
		ex_put_ident(&b, schema);
		buf_u8(&b, '.');
	}
	ex_put_ident(&b, str_c(fn->name));
	buf_u8(&b, '(');
	for (uint32_t i = 0; i < fn->n_args; i++) {
		if (!fn->args[i].in)
			continue;
		buf_printf(
		    &b, "%s%s", comma, ex_type_format(a, fn->args[i].type, -1));
		comma = ",";
	}
	buf_u8(&b, ')');
	return buf_cstr(&b);
}

/* "pg_temp.name(integer,text)", with the input types. */
static const char *
gw_pl_signature(struct arena *a, const struct pl_function *fn)
{
	return signature(a, STR("pg_temp"), fn);
}

static const char *
function_line(const struct pl_frame *f, struct arena *a)
{
	const struct pl_instance *in = f->in;

	return arena_printf(a, "PL/pgSQL function %s",
	    in->routine ? signature(a, in->qualifier, &in->declared)
			: gw_pl_signature(a, f->function));
}

static const char *
place_of(const struct pl_stmt *s)
{
	static const char *const places[] = {[PL_BLOCK] = "statement block",
	    [PL_ASSIGN] = "assignment",
	    [PL_IF] = "IF",
	    [PL_CASE] = "CASE",
	    [PL_LOOP] = "LOOP",
	    [PL_FOR_INTEGER] = "FOR with integer loop variable",
	    [PL_FOR_QUERY] = "FOR over SELECT rows",
	    [PL_FOR_CURSOR] = "FOR over cursor",
	    [PL_FOREACH] = "FOREACH over array",
	    [PL_EXIT] = "EXIT",
	    [PL_CONTINUE] = "CONTINUE",
	    [PL_RETURN] = "RETURN",
	    [PL_RETURN_NEXT] = "RETURN NEXT",
	    [PL_RETURN_QUERY] = "RETURN QUERY",
	    [PL_RAISE] = "RAISE",
	    [PL_ASSERT] = "ASSERT",
	    [PL_PERFORM] = "PERFORM",
	    [PL_SQL] = "SQL statement",
	    [PL_DIAGNOSTICS] = "GET DIAGNOSTICS",
	    [PL_OPEN] = "OPEN",
	    [PL_FETCH] = "FETCH",
	    [PL_CLOSE] = "CLOSE",
	    [PL_COMMIT] = "COMMIT",
	    [PL_ROLLBACK] = "ROLLBACK",
	    [PL_NULL] = "NULL"};

	if (s->kind == PL_LOOP && s->sql)
		return "WHILE";
	if (s->kind == PL_SQL && s->dynamic)
		return "EXECUTE";
	if (s->kind == PL_SQL && s->sql->stmt->kind == SQL_STMT_CALL)
		return "CALL";
	if (s->kind == PL_SQL && s->sql->stmt->kind == SQL_STMT_DO)
		return "DO";
	if (s->kind == PL_FOR_QUERY && s->dynamic)
		return "FOR over EXECUTE statement";
	if (s->kind == PL_FETCH && s->fetch->move)
		return "MOVE";
	return s->stacked ? "GET STACKED DIAGNOSTICS" : places[s->kind];
}

static const char *
statement_line(
    const struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	if (!s)
		return function_line(f, a);
	return arena_printf(
	    a, "%s line %d at %s", function_line(f, a), s->line, place_of(s));
}

static struct err *
locate(struct pl_frame *f, struct err *e, const char *line)
{
	f->located = true;
	e->position = 0;
	return gw_pl_context(e, line);
}

struct err *
gw_pl_at(struct pl_frame *f, struct err *e, const struct pl_stmt *s)
{
	return !e || f->located ? e
				: locate(f, e, statement_line(f, e->arena, s));
}

struct err *
gw_pl_during(struct pl_frame *f, struct err *e, int line, const char *what)
{
	if (!e || f->located)
		return e;
	return locate(f, e,
	    arena_printf(e->arena, "%s%s %s", function_line(f, e->arena),
		line ? arena_printf(e->arena, " line %d", line) : "", what));
}

static const char *
sql_line(struct arena *a, struct pl_running sql)
{
	return arena_printf(a, "SQL %s \"%s\"",
	    sql.is_expression ? "expression" : "statement", sql.text);
}

struct err *
gw_pl_in_sql(struct err *e, struct pl_running sql)
{
	if (!e)
		return NULL;
	/* The position counts in this text, which the client has not sent. */
	e->position = 0;
	return gw_pl_context(e, sql_line(e->arena, sql));
}

/* Adds the SQL functions between a frame and the next outer one. */
static void
put_sql_callers(struct buf *b, const struct pl_frame *f)
{
	const struct gw_activation *end =
	    f->outer ? f->outer->activation : NULL;

	for (const struct gw_activation *act = f->activation; act && act != end;
	     act = act->outer)
		if (act->sql_statement)
			buf_printf(b, "\nSQL function \"%.*s\" statement %zu",
			    STR_FMT(act->sql_function), act->sql_statement);
}

const char *
gw_pl_stack(const struct pl_frame *f, struct arena *a, const char *innermost)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, str_c(innermost ? innermost : statement_line(f, a, f->at)));
	for (put_sql_callers(&b, f); (f = f->outer); put_sql_callers(&b, f)) {
		if (f->running.text)
			buf_printf(&b, "\n%s", sql_line(a, f->running));
		buf_printf(&b, "\n%s", statement_line(f, a, f->at));
	}
	return buf_cstr(&b);
}
