/* The one translation unit that sees PostgreSQL's server headers.  It is long,
 * so its text lives in parts, each included once, below, and nowhere else:
 *
 *   pgparse_conv.inc   the conversion's context, names, lists, types, options
 *   pgparse_expr.inc   expressions
 *   pgparse_query.inc  SELECT
 *   pgparse_change.inc INSERT, UPDATE, DELETE, MERGE
 *   pgparse_ddl.inc    CREATE, ALTER, DROP
 *   pgparse_grant.inc  privileges on objects
 *   pgparse_role.inc   roles and their members
 *   pgparse_routine.inc DO and functions
 *   pgparse_stmt.inc   everything else, and which statement goes where
 *
 * The raw tree is converted without recursion: what is to be converted is a
 * task on a list of our own, so that a tree as deep as the limit takes no more
 * C stack (a gateway's fibers have little) than a flat one. */
#include "sql/parse/pgparse.h"
#include "base/guard.h"
#include "base/stack.h"
#include "sql/ast/ast_partition.h"
#include "sql/ast/ast_policy.h"
#include "sql/ast/ast_role.h"
#include "sql/ast/ast_routine.h"
#include "sql/ast/ast_trigger.h"
#include "sql/parse/duration.h"
#include "sql/parse/parse.h"
#include "sql/sql.h"

#include <ctype.h>
#include <limits.h>

/* The server headers define ERRCODE_ names as numbers: keep ours. */
static const char SYNTAX_ERROR[] = ERRCODE_SYNTAX_ERROR;
static const char NO_MEMORY[] = ERRCODE_OUT_OF_MEMORY;
static const char NOT_SUPPORTED[] = ERRCODE_FEATURE_NOT_SUPPORTED;
static const char TOO_COMPLEX[] = ERRCODE_STATEMENT_TOO_COMPLEX;
static const char BAD_CHARACTER[] = ERRCODE_CHARACTER_NOT_IN_REPERTOIRE;
static const char BAD_ESCAPE[] = ERRCODE_INVALID_ESCAPE_SEQUENCE;
static const char BAD_VALUE[] = ERRCODE_INVALID_PARAMETER_VALUE;
static const char NO_PARAMETER[] = ERRCODE_UNDEFINED_PARAMETER;

#include <postgres.h>

#include <common/keywords.h>
#include <nodes/nodes.h>
#include <nodes/parsenodes.h>
#include <nodes/pg_list.h>
#include <nodes/primnodes.h>
#include <nodes/value.h>

#if PG_VERSION_NUM / 10000 != 15
#error "libpg_query 15 needs the server headers of PostgreSQL 15"
#endif

/* Not from pg_query.h, which redefines what postgres.h defines. */
typedef struct {
	char *message;
	char *funcname;
	char *filename;
	int lineno;
	int cursorpos;
	char *context;
} PgQueryError;

typedef struct {
	List *tree;
	char *stderr_buffer;
	PgQueryError *error;
} PgQueryInternalParsetreeAndError;

extern PgQueryInternalParsetreeAndError pg_query_raw_parse(const char *input);
extern MemoryContext pg_query_enter_memory_context(void);
extern void pg_query_exit_memory_context(MemoryContext ctx);
extern void pg_query_free_error(PgQueryError *error);

#include "sql/parse/pgparse_conv.inc"
#include "sql/parse/pgparse_partition.inc"
#include "sql/parse/pgparse_window.inc"

#include "sql/parse/pgparse_ddl.inc"
#include "sql/parse/pgparse_expr.inc"
#include "sql/parse/pgparse_query.inc"
/* After the queries, which it uses. */
#include "sql/parse/pgparse_change.inc"
#include "sql/parse/pgparse_routine.inc"
/* After the routines, whose signatures GRANT reads. */
#include "sql/parse/pgparse_grant.inc"
#include "sql/parse/pgparse_policy.inc"
#include "sql/parse/pgparse_role.inc"
#include "sql/parse/pgparse_trigger.inc"

#include "sql/parse/pgparse_stmt.inc"

/* The library reports text and position only; what PostgreSQL's own report
 * says besides is looked up by the words of the message. */
static const struct known_error {
	const char *words; /* somewhere in the message */
	const char *sqlstate;
	const char *hint;
} known_errors[] = {
    {"not yet implemented", NOT_SUPPORTED, NULL},
    {"not implemented", NOT_SUPPORTED, NULL},
    {"memory exhausted", TOO_COMPLEX, NULL},
    {"invalid byte sequence", BAD_CHARACTER, NULL},
    {"invalid Unicode escape value", SYNTAX_ERROR, NULL},
    {"invalid Unicode escape character", SYNTAX_ERROR, NULL},
    {"unsafe use of string constant with Unicode escapes", NOT_SUPPORTED,
	"String constants with Unicode escapes cannot be used when "
	"standard_conforming_strings is off."},
    {"cannot be marked", NOT_SUPPORTED, NULL},
    {"WITH CHECK OPTION not supported", NOT_SUPPORTED, NULL},
    {"current database cannot be changed", NOT_SUPPORTED, NULL},
    {"aggregates cannot", NOT_SUPPORTED, NULL},
    {"precision for type float", BAD_VALUE, NULL},
    {"column number must be in range", BAD_VALUE, NULL},
    {"VALUES in FROM must have an alias", SYNTAX_ERROR,
	"For example, FROM (VALUES ...) [AS] foo."},
    {"subquery in FROM must have an alias", SYNTAX_ERROR,
	"For example, FROM (SELECT ...) [AS] foo."},
};

/* E'\u12' and U&'\12' are refused with the same words and yet differently. */
static const struct known_error *
unicode_escape(const char *sql, size_t at)
{
	static const struct known_error in_e = {
	    "", BAD_ESCAPE, "Unicode escapes must be \\uXXXX or \\UXXXXXXXX."};
	static const struct known_error in_u = {
	    "", SYNTAX_ERROR, "Unicode escapes must be \\XXXX or \\+XXXXXX."};
	struct sql_lexer x = {str_c(sql), 0};
	struct sql_token t;

	do
		t = sql_lex_next(&x);
	while (t.kind != SQL_TOK_END && t.end <= at);
	return sql[t.start] == 'U' || sql[t.start] == 'u' ? &in_u : &in_e;
}

static const struct known_error *
known_error(const char *sql, const char *message, size_t at)
{
	if (strcmp(message, "invalid Unicode escape") == 0)
		return unicode_escape(sql, at);
	for (size_t i = 0; i < lengthof(known_errors); i++)
		if (strstr(message, known_errors[i].words))
			return &known_errors[i];
	return NULL;
}

static struct err *
syntax_error(
    struct arena *a, const struct sql_pg_input *in, const PgQueryError *pe)
{
	/* Its position counts characters of what it parsed. */
	size_t at = pe->cursorpos > 0 ? sql_text_offset(str_c(in->sql),
					    (size_t)pe->cursorpos - 1)
				      : 0;
	const struct known_error *k = known_error(in->sql, pe->message, at);
	const char *message = pe->message;
	size_t valid;
	struct err *e;

	if (k && k->sqlstate == TOO_COMPLEX)
		message = "stack depth limit exceeded";
	/* The token at the end of a message may stop inside a character. */
	if (!str_utf8(str_c(message), &valid))
		message = arena_printf(a, "%.*s\"", (int)valid, message);
	if (strcmp(message, "out of memory") == 0)
		return ERR(a, NO_MEMORY, "out of memory");
	e = ERR(a, k ? k->sqlstate : SYNTAX_ERROR, "%s", message);
	if (k && k->hint)
		err_hint(e, "%s", k->hint);
	if (pe->cursorpos > 0)
		err_at(e, sql_text_position(in->text, in->base + at));
	return e;
}

/* ---- the run ---- */

static void
run_tasks(struct conv *c)
{
	struct task t;

	while (c->n_tasks && !c->err) {
		t = c->tasks[--c->n_tasks];
		c->depth = t.depth;
		if (t.depth > SQL_DEPTH_MAX) {
			c->err = ERR(c->arena, TOO_COMPLEX,
			    "stack depth limit exceeded");
			err_hint(c->err, "Expressions may be %u levels deep.",
			    SQL_DEPTH_MAX);
			return;
		}
		if (c->n_done++ % 256 == 0)
			c->err = arena_check(c->arena);
		switch (t.kind) {
		case TASK_EXPR:
			convert_expr(c, t.node, t.out);
			break;
		case TASK_SELECT:
			convert_select(c, t.node, t.out);
			break;
		case TASK_FROM:
			convert_from(c, t.node, t.out);
			break;
		case TASK_STMT:
			convert_stmt(c, t.node, t.out);
			break;
		}
	}
}

/* One statement; a refusal becomes its kind. */
static struct err *
convert_one(struct conv *c, const RawStmt *raw, struct sql_stmt *s)
{
	struct str text = statement_text(c, raw);

	c->err = NULL;
	c->feature = NULL;
	c->n_tasks = 0;
	c->n_params = 0;
	c->depth = 0;
	defer(c, TASK_STMT, raw->stmt, s);
	run_tasks(c);
	if (c->err && !c->feature)
		return c->err;
	if (c->err) {
		s->kind = SQL_STMT_UNSUPPORTED;
		s->u.unsupported.feature = c->feature;
		s->u.unsupported.error = c->err;
	}
	s->text = text;
	s->position = sql_text_position(
	    c->in->text, (size_t)(text.p - c->in->text->text.p));
	s->n_params = c->n_params;
	return NULL;
}

struct conversion {
	struct conv *c;
	const List *raw;
	struct sql_stmt **stmts;
	size_t *n;
};

static struct err *
convert_all(void *arg)
{
	const struct conversion *x = arg;
	const ListCell *lc;

	*x->stmts =
	    NEW_N(x->c->arena, struct sql_stmt, (size_t)list_length(x->raw));
	foreach (lc, x->raw) {
		TRY(convert_one(
		    x->c, lfirst_node(RawStmt, lc), *x->stmts + *x->n));
		++*x->n;
	}
	return NULL;
}

/* ---- the library's stack ----
 *
 * Some grammar actions and error reports walk a subtree by recursion, without a
 * limit. The library therefore runs on a stack that is sized for the deepest
 * tree that the text could yield. */

/* Several times what the library's recursive functions take for one level. */
#define LEVEL_BYTES 256u
/* The grammar's own stack limits nesting in parentheses to this depth. */
#define GRAMMAR_DEPTH 10000u
/* A text of up to this many bytes is parsed on the caller's stack. */
#define SHALLOW_TEXT 256u

/* An upper bound for the depth of the raw tree. Each level of a chain takes an
 * operator or a keyword. The count includes those in strings and comments, so
 * it does not depend on reading the text as the library does. */
static size_t
depth_bound(struct str sql)
{
	size_t levels = sql.len < GRAMMAR_DEPTH ? sql.len : GRAMMAR_DEPTH;
	bool in_word = false;

	for (size_t i = 0; i < sql.len; i++) {
		char c = sql.p[i];
		bool letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';

		if (letter)
			levels += !in_word;
		else if (c > ')' ? c != ',' && (c < '0' || c > '9')
				 : c > ' ' && c < '\'')
			levels++;
		in_word = letter;
	}
	return levels;
}

struct raw_call {
	const char *sql;
	PgQueryInternalParsetreeAndError result;
};

static void
call_library(void *arg)
{
	struct raw_call *call = arg;

	call->result = pg_query_raw_parse(call->sql);
}

/* Returns false if there is no memory for the stack. */
static bool
parse_raw(const char *sql, PgQueryInternalParsetreeAndError *out)
{
	struct raw_call call = {.sql = sql};
	struct str text = str_c(sql);
	bool ran = true;

	if (text.len <= SHALLOW_TEXT)
		call_library(&call);
	else
		ran = stack_call(
		    STACK_KEPT_BYTES / 16 + LEVEL_BYTES * depth_bound(text),
		    call_library, &call);
	*out = call.result;
	return ran;
}

/* `sql` is c->in->sql, or that with its durations lifted. */
static struct err *
parse_text(struct conv *c, const char *sql, struct sql_stmt **stmts, size_t *n)
{
	/* The library keeps its state in the thread. */
	struct guard_frame *guard = guard_suspend();
	MemoryContext ctx = pg_query_enter_memory_context();
	PgQueryInternalParsetreeAndError r;
	struct err *e;

	*stmts = NULL;
	*n = 0;
	if (!parse_raw(sql, &r)) {
		e = ERR(c->arena, TOO_COMPLEX, "stack depth limit exceeded");
	} else if (r.error) {
		e = syntax_error(c->arena, c->in, r.error);
		pg_query_free_error(r.error);
	} else {
		e = guard_run(&(struct guard){.arena = c->arena}, convert_all,
		    &(struct conversion){c, r.tree, stmts, n});
	}
	free(r.stderr_buffer);
	pg_query_exit_memory_context(ctx);
	guard_resume(guard);
	return e;
}

/* The error for a duration that stands where no expression or option value
 * can, or NULL. `e` is the error of parsing with the durations lifted. */
static struct err *
misplaced_duration(struct conv *c, const struct err *e)
{
	for (uint32_t i = 0; i < c->durations.n; i++) {
		const struct sql_duration *d = &c->durations.items[i];
		int position = at(c, (int)d->offset);

		if (e ? e->position == position : !d->used)
			return err_at(ERR(c->arena, SYNTAX_ERROR,
					  "a duration is not allowed here"),
			    position);
	}
	return NULL;
}

struct err *
sql_pg_parse(struct arena *a, struct sql_pg_input *in, struct sql_stmt **stmts,
    size_t *n)
{
	struct conv c = {
	    .arena = a, .in = in, .scratch = arena_new(a, "parse")};
	struct err *e = parse_text(&c, in->sql, stmts, n), *misplaced;
	const char *lifted = e && strstr(e->message, "junk after numeric")
				 ? sql_durations_lift(a, in->sql, &c.durations)
				 : NULL;

	if (lifted) {
		e = parse_text(&c, lifted, stmts, n);
		misplaced = misplaced_duration(&c, e);
		e = misplaced ? misplaced : e;
	}
	arena_free(c.scratch);
	return e;
}

bool
sql_pg_needs_quotes(const char *word)
{
	int k = ScanKeywordLookup(word, &ScanKeywords);

	return k >= 0 && ScanKeywordCategories[k] != UNRESERVED_KEYWORD;
}

const char *
sql_pg_keyword(int i, int *category)
{
	if (i >= ScanKeywords.num_keywords)
		return NULL;
	*category = ScanKeywordCategories[i];
	return GetScanKeyword(i, &ScanKeywords);
}
