/* Parses the statements that contain no others. */
#include "expr/array/array.h"
#include "sql/plpgsql/parser.h"

/* Each step of an assignment's target takes stack when it runs. */
#define STEPS_MAX 32u

static struct err *
syntax(const struct pl_parser *p, const char *message)
{
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR, "%s", message);
}

/* Consumes one of n words and returns its index; -1 if none is next. */
static int
choose(struct pl_parser *p, const char *const *words, int n)
{
	for (int i = 0; i < n; i++)
		if (sql_pl_accept(p, words[i]))
			return i;
	return -1;
}

static struct err *
subscript(struct pl_parser *p, struct pl_step *step)
{
	struct pl_sql *lower = NULL, *upper = NULL;
	struct pl_exprs *b = &step->bounds;

	if (b->n == 2 * EX_DIMS_MAX)
		return ex_dims_too_many(p->arena, EX_DIMS_MAX + 1);
	if (!sql_pl_at(p, ":"))
		TRY(sql_pl_expr(p, "] :", &upper));
	if (sql_pl_accept(p, ":")) {
		step->colons |= 1u << b->n / 2;
		lower = upper;
		upper = NULL;
		if (!sql_pl_at(p, "]"))
			TRY(sql_pl_expr(p, "]", &upper));
	}
	if (!b->items)
		b->items = NEW_N(p->arena, struct pl_sql *, 2 * EX_DIMS_MAX);
	b->items[b->n++] = lower;
	b->items[b->n++] = upper;
	return sql_pl_expect(p, "]");
}

static struct err *
assignment(struct pl_parser *p, struct pl_stmt *s)
{
	struct pl_step **step;

	s->kind = PL_ASSIGN;
	TRY(sql_pl_target(p, &s->targets));
	for (step = &s->targets->path; *step; step = &(*step)->next)
		continue;
	for (uint32_t n = 0; sql_pl_at(p, "[ ."); n++) {
		if (n == STEPS_MAX)
			return ERR(p->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
			    "stack depth limit exceeded");
		*step = NEW(p->arena, struct pl_step);
		if (sql_pl_accept(p, "."))
			TRY(sql_pl_name(p, &(*step)->field));
		else
			while (sql_pl_accept(p, "["))
				TRY(subscript(p, *step));
		step = &(*step)->next;
	}
	TRY(sql_pl_expect(p, ":= ="));
	return sql_pl_expr(p, ";", &s->sql);
}

/* ---- SQL ---- */

static struct err *
into(struct pl_parser *p, struct pl_stmt *s)
{
	if (s->targets)
		return sql_pl_error(p, "INTO specified more than once");
	sql_pl_advance(p);
	s->strict = sql_pl_accept(p, "strict");
	return sql_pl_targets(p, &s->targets);
}

/* Semicolons within BEGIN ATOMIC ... END do not end CREATE FUNCTION. */
static uint32_t
atomic_depth(const struct pl_parser *p, uint32_t depth)
{
	if (!depth)
		return sql_pl_at(p, "begin") && sql_pl_second_is(p, "atomic");
	return depth + sql_pl_at(p, "case") - sql_pl_at(p, "end");
}

/* The INTO clause is replaced by spaces. */
static struct err *
sql_statement(struct pl_parser *p, struct pl_stmt *s)
{
	size_t start = p->token.start, from = start, to = start, len;
	bool is_clause = true, creates = sql_pl_at(p, "create");
	uint32_t depth = 0;
	char *text;

	s->kind = PL_SQL;
	while (depth || !sql_pl_at(p, ";")) {
		if (creates)
			depth = atomic_depth(p, depth);
		if (p->token.kind == SQL_TOK_END)
			return sql_pl_error(
			    p, "unexpected end of function definition");
		if (is_clause && !depth && sql_pl_at(p, "into")) {
			from = p->token.start;
			TRY(into(p, s));
			to = p->consumed;
			continue;
		}
		is_clause = !sql_pl_at(p, "insert merge as .");
		sql_pl_advance(p);
	}
	if (p->token.start == start)
		return sql_pl_error(p, "syntax error");
	text = arena_cstr(
	    p->arena, str_of(p->lexer.text.p + start, p->consumed - start));
	memset(text + (from - start), ' ', to - from);
	len = p->consumed - start;
	while (len && strchr(" \t\n\r\f", text[len - 1]))
		len--;
	return sql_pl_fragment(p, str_of(text, len), false, &s->sql);
}

static struct err *using(
    struct pl_parser *p, const char *until, struct pl_stmt *s)
{
	if (s->args.n)
		return sql_pl_error(p, "syntax error");
	until = arena_printf(p->arena, "%s ,", until);
	do {
		sql_pl_advance(p);
		TRY(sql_pl_add_expr(p, until, &s->args));
	} while (sql_pl_at(p, ","));
	return NULL;
}

static struct err *
execute(struct pl_parser *p, struct pl_stmt *s)
{
	s->kind = PL_SQL;
	s->dynamic = true;
	TRY(sql_pl_expr(p, "; into using", &s->sql));
	while (sql_pl_at(p, "into using"))
		TRY(sql_pl_at(p, "into") ? into(p, s)
					 : using(p, "; into using", s));
	return NULL;
}

struct err *
sql_pl_query(struct pl_parser *p, const char *until, struct pl_stmt *s)
{
	struct str text;

	s->dynamic = sql_pl_accept(p, "execute");
	if (!s->dynamic) {
		TRY(sql_pl_text(p, until, &text));
		return sql_pl_fragment(p, text, false, &s->sql);
	}
	TRY(sql_pl_expr(p, arena_printf(p->arena, "%s using", until), &s->sql));
	return sql_pl_at(p, "using") ? using(p, until, s) : NULL;
}

static struct err *
perform(struct pl_parser *p, struct pl_stmt *s)
{
	struct str text;

	s->kind = PL_PERFORM;
	TRY(sql_pl_text(p, ";", &text));
	return sql_pl_fragment(p,
	    str_c(arena_printf(p->arena, "SELECT %.*s", STR_FMT(text))), false,
	    &s->sql);
}

static struct err *
commit_or_rollback(struct pl_parser *p, struct pl_stmt *s)
{
	s->kind = sql_pl_at(p, "commit") ? PL_COMMIT : PL_ROLLBACK;
	sql_pl_advance(p);
	if (!sql_pl_accept(p, "and"))
		return NULL;
	s->chain = !sql_pl_accept(p, "no");
	return sql_pl_expect(p, "chain");
}

/* ---- leaving ---- */

/* Marks the statements around this one, up to but without `last`. */
static void
note_early_end(const struct pl_parser *p, const struct pl_scope *last)
{
	for (const struct pl_scope *s = p->scope; s != last; s = s->outer)
		if (s->stmt)
			s->stmt->ends_early = true;
}

static struct err *
exit_or_continue(struct pl_parser *p, struct pl_stmt *s)
{
	const struct pl_scope *scope = p->scope;
	const char *label = NULL;

	s->kind = sql_pl_at(p, "exit") ? PL_EXIT : PL_CONTINUE;
	sql_pl_advance(p);
	if (sql_pl_at_name(p))
		TRY(sql_pl_name(p, &label));
	for (; scope->stmt; scope = scope->outer)
		if (label ? scope->label && strcmp(scope->label, label) == 0
			  : scope->stmt->kind >= PL_LOOP)
			break;
	s->leaves = scope->stmt;
	if (!s->leaves && label)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "there is no label \"%s\" attached to any block or loop "
		    "enclosing this statement",
		    label);
	if (!s->leaves)
		return syntax(
		    p, s->kind == PL_EXIT
			   ? "EXIT cannot be used outside a loop, "
			     "unless it has a label"
			   : "CONTINUE cannot be used outside a loop");
	if (s->kind == PL_CONTINUE && s->leaves->kind == PL_BLOCK)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "block label \"%s\" cannot be used in CONTINUE", label);
	note_early_end(p, s->kind == PL_EXIT ? scope->outer : scope);
	return sql_pl_accept(p, "when") ? sql_pl_expr(p, ";", &s->sql) : NULL;
}

static struct err *
return_statement(struct pl_parser *p, struct pl_stmt *s)
{
	const struct pl_function *f = p->function;
	const char *verb, *without = NULL;

	s->kind = sql_pl_accept(p, "next")    ? PL_RETURN_NEXT
		  : sql_pl_accept(p, "query") ? PL_RETURN_QUERY
					      : PL_RETURN;
	verb = s->kind == PL_RETURN        ? "RETURN"
	       : s->kind == PL_RETURN_NEXT ? "RETURN NEXT"
					   : "RETURN QUERY";
	if (s->kind != PL_RETURN && !f->returns_set)
		return ERR(p->arena, ERRCODE_DATATYPE_MISMATCH,
		    "cannot use %s in a non-SETOF function", verb);
	if (s->kind == PL_RETURN_QUERY)
		return sql_pl_query(p, ";", s);
	if (s->kind == PL_RETURN)
		note_early_end(p, NULL);
	if (f->procedure && !sql_pl_at(p, ";"))
		return syntax(
		    p, "RETURN cannot have a parameter in a procedure");
	if (s->kind == PL_RETURN && f->returns_set)
		without = "returning set";
	else if (sql_pl_count_outputs(f))
		without = "with OUT parameters";
	else if (f->returns == EX_VOID || f->returns == EX_EVENT_TRIGGER)
		without = "returning void";
	if (!without)
		return sql_pl_expr(p, ";", &s->sql);
	if (sql_pl_at(p, ";"))
		return NULL;
	return ERR(p->arena, ERRCODE_DATATYPE_MISMATCH,
	    "%s cannot have a parameter in function %s", verb, without);
}

/* ---- errors and messages ---- */

struct err *
sql_pl_condition_name(struct pl_parser *p, const char **out)
{
	const char *sqlstate;
	struct pl_parser at_code;

	if (!sql_pl_accept(p, "sqlstate")) {
		TRY(sql_pl_name(p, out));
		return sql_pl_condition(p->arena, *out, &sqlstate);
	}
	at_code = *p;
	TRY(sql_pl_string(p, out));
	return sql_pl_is_sqlstate(*out)
		   ? NULL
		   : sql_pl_error(&at_code, "invalid SQLSTATE code");
}

static struct err *
raise_format(struct pl_parser *p, struct pl_stmt *s)
{
	uint32_t wanted = 0;

	TRY(sql_pl_string(p, &s->raise->format));
	while (sql_pl_accept(p, ","))
		TRY(sql_pl_add_expr(p, "; , using", &s->args));
	for (const char *c = s->raise->format; *c; c++) {
		if (c[0] == '%' && c[1] == '%')
			c++;
		else if (c[0] == '%')
			wanted++;
	}
	if (wanted == s->args.n)
		return NULL;
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "too %s parameters specified for RAISE",
	    wanted > s->args.n ? "few" : "many");
}

const char *const sql_pl_raise_options[PL_RAISE_OPTIONS] = {"ERRCODE",
    "MESSAGE", "DETAIL", "HINT", "COLUMN", "CONSTRAINT", "DATATYPE", "TABLE",
    "SCHEMA"};

static struct err *
raise_option(struct pl_parser *p, struct pl_raise *r)
{
	int i = choose(p, sql_pl_raise_options, PL_RAISE_OPTIONS);

	if (i < 0)
		return sql_pl_error(p, "unrecognized RAISE statement option");
	if (r->options[i])
		r->repeated |= 1u << i;
	TRY(sql_pl_expect(p, "= :="));
	return sql_pl_expr(p, "; ,", &r->options[i]);
}

static struct err *
raise_statement(struct pl_parser *p, struct pl_stmt *s)
{
	static const char *const levels[] = {
	    "debug", "log", "info", "notice", "warning", "exception"};
	int level;

	s->kind = PL_RAISE;
	if (sql_pl_at(p, ";"))
		return NULL;
	s->raise = NEW(p->arena, struct pl_raise);
	level = choose(p, levels, PL_EXCEPTION + 1);
	s->raise->level = level < 0 ? PL_EXCEPTION : (enum pl_level)level;
	if (sql_pl_at_name(p))
		TRY(sql_pl_condition_name(p, &s->raise->condition));
	else if (!sql_pl_at(p, "using"))
		TRY(raise_format(p, s));
	if (!sql_pl_accept(p, "using"))
		return NULL;
	do
		TRY(raise_option(p, s->raise));
	while (sql_pl_accept(p, ","));
	return NULL;
}

static struct err *
assertion(struct pl_parser *p, struct pl_stmt *s)
{
	s->kind = PL_ASSERT;
	TRY(sql_pl_expr(p, "; ,", &s->sql));
	return sql_pl_accept(p, ",") ? sql_pl_add_expr(p, ";", &s->args) : NULL;
}

static struct err *
diagnostics(struct pl_parser *p, struct pl_stmt *s)
{
	static const char *const items[] = {"RETURNED_SQLSTATE", "MESSAGE_TEXT",
	    "PG_EXCEPTION_DETAIL", "PG_EXCEPTION_HINT", "COLUMN_NAME",
	    "CONSTRAINT_NAME", "PG_DATATYPE_NAME", "TABLE_NAME", "SCHEMA_NAME",
	    "PG_EXCEPTION_CONTEXT", "ROW_COUNT", "PG_ROUTINE_OID",
	    "PG_CONTEXT"};
	struct pl_target **t = &s->targets;

	s->kind = PL_DIAGNOSTICS;
	s->stacked =
	    !sql_pl_accept(p, "current") && sql_pl_accept(p, "stacked");
	TRY(sql_pl_expect(p, "diagnostics"));
	do {
		int item;

		TRY(sql_pl_target(p, t));
		TRY(sql_pl_expect(p, "= :="));
		item = choose(p, items, PL_CALL_STACK + 1);
		if (item < 0)
			return sql_pl_error(
			    p, "unrecognized GET DIAGNOSTICS item");
		if (item != PL_CALL_STACK &&
		    s->stacked == (item >= PL_ROW_COUNT))
			return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
			    "diagnostics item %s is not allowed in GET %s "
			    "DIAGNOSTICS",
			    items[item], s->stacked ? "STACKED" : "CURRENT");
		(*t)->item = item;
		t = &(*t)->next;
	} while (sql_pl_accept(p, ","));
	return NULL;
}

struct err *
sql_pl_simple(struct pl_parser *p, struct pl_stmt *s)
{
	if (sql_pl_at_name(p) && sql_pl_second_is(p, ":= = [ ."))
		return assignment(p, s);
	if (sql_pl_at(p, "exit continue"))
		return exit_or_continue(p, s);
	if (sql_pl_accept(p, "return"))
		return return_statement(p, s);
	if (sql_pl_accept(p, "raise"))
		return raise_statement(p, s);
	if (sql_pl_accept(p, "assert"))
		return assertion(p, s);
	if (sql_pl_accept(p, "perform"))
		return perform(p, s);
	if (sql_pl_accept(p, "execute"))
		return execute(p, s);
	if (sql_pl_accept(p, "get"))
		return diagnostics(p, s);
	if (sql_pl_at(p, "open fetch move close"))
		return sql_pl_cursor_statement(p, s);
	if (sql_pl_at(p, "commit rollback"))
		return commit_or_rollback(p, s);
	if (!sql_pl_accept(p, "null"))
		return sql_statement(p, s);
	s->kind = PL_NULL;
	return NULL;
}
