/* The one translation unit that sees PostgreSQL's server headers.  It is long,
 * so its text lives in parts, each included once, below, and nowhere else:
 *
 *   pgparse_conv.inc   the conversion's context, names, lists, types, options
 *   pgparse_library.inc runs the library's grammar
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
#include "expr/json/json_lex.h"
#include "expr/typmod_word.h"
#include "sql/ast/ast_define.h"
#include "sql/ast/ast_partition.h"
#include "sql/ast/ast_policy.h"
#include "sql/ast/ast_role.h"
#include "sql/ast/ast_routine.h"
#include "sql/ast/ast_rule.h"
#include "sql/ast/ast_statistics.h"
#include "sql/ast/ast_trigger.h"
#include "sql/ast/json.h"
#include "sql/ast/xml.h"
#include "sql/parse/duration.h"
#include "sql/parse/grammar_18.h"
#include "sql/parse/grammar_error.h"
#include "sql/parse/parse.h"
#include "sql/sql.h"

#include <ctype.h>
#include <limits.h>

/* The server headers define ERRCODE_ names as numbers: keep ours. */
static const char SYNTAX_ERROR[] = ERRCODE_SYNTAX_ERROR;
static const char NOT_SUPPORTED[] = ERRCODE_FEATURE_NOT_SUPPORTED;
static const char TOO_COMPLEX[] = ERRCODE_STATEMENT_TOO_COMPLEX;
static const char BAD_VALUE[] = ERRCODE_INVALID_PARAMETER_VALUE;
static const char NO_PARAMETER[] = ERRCODE_UNDEFINED_PARAMETER;

#include <postgres.h>

#include <common/keywords.h>
#include <nodes/nodes.h>
#include <nodes/parsenodes.h>
#include <nodes/pg_list.h>
#include <nodes/primnodes.h>
#include <nodes/value.h>

#include "sql/parse/pgparse_conv.inc"
#include "sql/parse/pgparse_library.inc"

#include "sql/parse/pgparse_partition.inc"
#include "sql/parse/pgparse_window.inc"
#include "sql/parse/pgparse_xml.inc"
/* After the windows, which its aggregates have. */
#include "sql/parse/pgparse_json.inc"

#include "sql/parse/pgparse_ddl.inc"
#include "sql/parse/pgparse_expr.inc"
#include "sql/parse/pgparse_query.inc"
/* After the queries, which it uses. */
#include "sql/parse/pgparse_change.inc"
#include "sql/parse/pgparse_routine.inc"
/* After the routines, whose signatures GRANT reads. */
#include "sql/parse/pgparse_define.inc"
#include "sql/parse/pgparse_grant.inc"
#include "sql/parse/pgparse_policy.inc"
#include "sql/parse/pgparse_role.inc"
#include "sql/parse/pgparse_rule.inc"
#include "sql/parse/pgparse_statistics.inc"
#include "sql/parse/pgparse_trigger.inc"

#include "sql/parse/pgparse_stmt.inc"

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
	c->newer_syntax = false;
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
	s->newer_syntax = c->newer_syntax;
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
	foreach(lc, x->raw)
	{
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

/* Returns false if there is no memory for the stack. */
static bool
parse_raw(struct raw_call *call)
{
	if (call->sql.len > SHALLOW_TEXT)
		return stack_call(STACK_KEPT_BYTES / 16 +
				      LEVEL_BYTES * depth_bound(call->sql),
		    call_library, call);
	call_library(call);
	return true;
}

/* `sql` is c->in->sql, or that with its durations lifted. */
static struct err *
parse_text(struct conv *c, const char *sql, struct sql_stmt **stmts, size_t *n)
{
	/* The library keeps its state in the thread. */
	struct guard_frame *guard = guard_suspend();
	MemoryContext ctx = pg_query_enter_memory_context();
	struct raw_call r = {.sql = str_c(sql)};
	struct err *e;

	*stmts = NULL;
	*n = 0;
	c->in->failure = SQL_PG_OTHER;
	if (!parse_raw(&r)) {
		e = sql_grammar_error(c->arena, c->in, "out of memory", -1);
	} else if (r.message) {
		e = sql_grammar_error(c->arena, c->in, r.message,
		    r.cursor > 0
			? (int)sql_text_offset(r.sql, (size_t)r.cursor - 1)
			: -1);
	} else {
		e = guard_run(&(struct guard){.arena = c->arena}, convert_all,
		    &(struct conversion){c, r.tree, stmts, n});
	}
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

/* Parses a text that the grammar has refused with `refusal` again, without the
 * syntax of version 18. The error that lies further on is the better one. */
static struct err *
parse_as_18(struct conv *c, const char *sql, struct err *refusal,
    struct sql_stmt **stmts, size_t *n)
{
	const enum sql_pg_failure failure = c->in->failure;
	const char *lifted = sql_grammar_18_lift(c->arena, sql, &c->notes);
	struct err *e;

	/* The refusal of NO INHERIT has no position. */
	if (!lifted || (failure != SQL_PG_NO_INHERIT &&
			   refusal->position < at(c, (int)c->notes.first)))
		return refusal;
	e = parse_text(c, lifted, stmts, n);
	if (!e)
		return sql_grammar_18_apply(
		    c->arena, c->in, &c->notes, *stmts, *n, refusal);
	if (strcmp(e->sqlstate, SYNTAX_ERROR) != 0 ||
	    e->position > refusal->position)
		return e;
	c->in->failure = failure;
	return refusal;
}

struct err *
sql_pg_parse(struct arena *a, struct sql_pg_input *in, struct sql_stmt **stmts,
    size_t *n)
{
	struct conv c = {
	    .arena = a, .in = in, .scratch = arena_new(a, "parse")};
	struct err *e = parse_text(&c, in->sql, stmts, n), *misplaced;
	const char *lifted = e && in->failure == SQL_PG_JUNK
				 ? sql_durations_lift(a, in->sql, &c.durations)
				 : NULL;

	if (lifted) {
		e = parse_text(&c, lifted, stmts, n);
		misplaced = misplaced_duration(&c, e);
		e = misplaced ? misplaced : e;
	}
	/* The grammar itself has refused the text if nothing was converted. */
	if (e && !c.n_done &&
	    (strcmp(e->sqlstate, SYNTAX_ERROR) == 0 ||
		in->failure == SQL_PG_NO_INHERIT))
		e = parse_as_18(&c, lifted ? lifted : in->sql, e, stmts, n);
	arena_free(c.scratch);
	return e;
}

bool
sql_pg_needs_quotes(const char *word)
{
	int k = ScanKeywordLookup(word, &ScanKeywords);

	return k >= 0 && !is_newer_keyword(k) &&
	       ScanKeywordCategories[k] != UNRESERVED_KEYWORD;
}

bool
sql_pg_is_newer_name(const char *word)
{
	int k = ScanKeywordLookup(word, &ScanKeywords);

	return k >= 0 && is_newer_keyword(k) &&
	       ScanKeywordCategories[k] != UNRESERVED_KEYWORD;
}

const char *
sql_pg_keyword(int i, bool with_newer, int *category)
{
	for (int k = 0; !with_newer && k <= i && k < ScanKeywords.num_keywords;
	     k++)
		i += is_newer_keyword(k);
	if (i >= ScanKeywords.num_keywords)
		return NULL;
	*category = ScanKeywordCategories[i];
	return GetScanKeyword(i, &ScanKeywords);
}
