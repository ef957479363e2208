/* The state that the files of the PL/pgSQL parser share. */
#ifndef SQL_PLPGSQL_PARSER_H
#define SQL_PLPGSQL_PARSER_H

#include "sql/parse/lex.h"
#include "sql/plpgsql/program.h"

struct pl_name {
	const char *name;
	const struct pl_var *var;
	struct pl_name *next;
};

/* The names of a block or loop, or of the function itself. */
struct pl_scope {
	const char *label;    /* or NULL */
	struct pl_stmt *stmt; /* NULL: the function */
	struct pl_name *names;
	struct pl_scope *outer;
};

struct pl_parser {
	struct arena *arena;
	const struct pl_function *function;
	struct pl_program *program;
	struct sql_lexer lexer;
	struct sql_token token; /* the next one to consume */
	size_t consumed;        /* where the one before it ends */
	size_t line_at;         /* lines are counted up to this offset */
	int line;
	struct pl_scope *scope;
	uint32_t depth, vars_cap;
	enum sql_name_conflict conflict;
	/* By argument: whether the body may assign to it, and whether its name
	 * is left to another argument. */
	bool *assigned;
	const bool *nameless;
};

static inline void
sql_pl_note_assigned(struct pl_parser *p, const struct pl_var *v)
{
	if (v && v->index < p->function->n_args)
		p->assigned[v->index] = true;
}

/* ---- scan.c ---- */

/* Words and symbols are given as text; a list has spaces between them. */
void sql_pl_advance(struct pl_parser *p);
bool sql_pl_at(const struct pl_parser *p, const char *list);
bool sql_pl_accept(struct pl_parser *p, const char *list);
struct err *sql_pl_expect(struct pl_parser *p, const char *list);
/* Whether the token after the next one is in the list. */
bool sql_pl_second_is(const struct pl_parser *p, const char *list);
bool sql_pl_at_name(const struct pl_parser *p);
struct err *sql_pl_name(struct pl_parser *p, const char **out);
struct err *sql_pl_string(struct pl_parser *p, const char **out);
int sql_pl_line(struct pl_parser *p);
/* 42601: `message`, at or near the next token. */
struct err *sql_pl_error(const struct pl_parser *p, const char *message);
/* Consumes the text before the first token in `until` outside of brackets. */
struct err *sql_pl_text(
    struct pl_parser *p, const char *until, struct str *out);

/* ---- fragment.c ---- */

/* The variable that the first one or two of n names mean; *used says how many.
 * NULL: none. */
const struct pl_var *sql_pl_lookup(const struct pl_parser *p,
    const char *const *names, uint32_t n, uint32_t *used);
/* Parses one SQL statement, or the text after SELECT. */
struct err *sql_pl_fragment(
    struct pl_parser *p, struct str text, bool is_expr, struct pl_sql **out);
struct err *sql_pl_expr(
    struct pl_parser *p, const char *until, struct pl_sql **out);
struct err *sql_pl_add_expr(
    struct pl_parser *p, const char *until, struct pl_exprs *list);
/* One variable or field that may be assigned to, and a list of them. */
struct err *sql_pl_target(struct pl_parser *p, struct pl_target **out);
struct err *sql_pl_targets(struct pl_parser *p, struct pl_target **out);

/* ---- declare.c ---- */

/* Adds a variable to the innermost scope; a NULL name is not visible. */
struct err *sql_pl_declare(
    struct pl_parser *p, const char *name, uint32_t type, struct pl_var **out);
/* The type of v, which ends before `until`. */
struct err *sql_pl_type(
    struct pl_parser *p, const char *until, struct pl_var *v);
/* The declarations up to BEGIN. */
struct err *sql_pl_declarations(struct pl_parser *p, struct pl_var **out);

/* ---- cursors.c ---- */

/* What follows the name in the declaration of a bound cursor. */
struct err *sql_pl_cursor_definition(struct pl_parser *p, struct pl_var *v);
/* OPEN, FETCH, MOVE or CLOSE. */
struct err *sql_pl_cursor_statement(struct pl_parser *p, struct pl_stmt *s);
/* After FOR: whether `name IN cursor` is next, and its parser. */
bool sql_pl_at_cursor_loop(const struct pl_parser *p);
struct err *sql_pl_cursor_loop(struct pl_parser *p, struct pl_stmt *s);

/* ---- simple.c ---- */

/* A statement that contains no others, without its semicolon. */
struct err *sql_pl_simple(struct pl_parser *p, struct pl_stmt *s);
/* An SQL statement or EXECUTE ... [USING ...], before `until`. */
struct err *sql_pl_query(
    struct pl_parser *p, const char *until, struct pl_stmt *s);
/* A condition name, or SQLSTATE 'code'. */
struct err *sql_pl_condition_name(struct pl_parser *p, const char **out);

#endif
