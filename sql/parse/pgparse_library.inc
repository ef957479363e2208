/* Part of pgparse.c: runs the library's grammar.
 *
 * Invariant: a text that PostgreSQL 15 accepts keeps its meaning, because the
 * catalog stores views, defaults and function bodies as text. The cases are in
 * sql/t/dialect_test.c. */

#if PG_VERSION_NUM / 10000 != 17
#error "libpg_query must be version 17"
#endif

/* The grammar has a token with the name of our macro. */
#pragma push_macro("NEW")
#undef NEW
#include <gramparse.h>
#pragma pop_macro("NEW")

/* Not from pg_query.h, which redefines what postgres.h defines. */
extern MemoryContext pg_query_enter_memory_context(void);
extern void pg_query_exit_memory_context(MemoryContext ctx);

/* The results are in the library's memory context. */
struct raw_call {
	struct str sql; /* NUL-terminated */
	char *copy;     /* sql.p, once the text has been edited */
	List *tree;
	const char *message; /* NULL on success */
	int cursor;          /* 1-based character of the error in sql, or 0 */
	bool older_names;    /* the keywords of versions 16 and 17 are names */
	bool met_newer;      /* the scanner has met such a keyword */
	const char *scanned; /* the scanner's own copy of the text */
};

/* ---- keywords ---- */

static bool
is_newer_keyword(int k)
{
	static const bool newer[ZONE + 1] = {
	    [ABSENT] = true,
	    [CONDITIONAL] = true,
	    [EMPTY_P] = true,
	    [ERROR_P] = true,
	    [FORMAT] = true,
	    [INDENT] = true,
	    [JSON] = true,
	    [JSON_ARRAY] = true,
	    [JSON_ARRAYAGG] = true,
	    [JSON_EXISTS] = true,
	    [JSON_OBJECT] = true,
	    [JSON_OBJECTAGG] = true,
	    [JSON_QUERY] = true,
	    [JSON_SCALAR] = true,
	    [JSON_SERIALIZE] = true,
	    [JSON_TABLE] = true,
	    [JSON_VALUE] = true,
	    [KEEP] = true,
	    [KEYS] = true,
	    [MERGE_ACTION] = true,
	    [NESTED] = true,
	    [OMIT] = true,
	    [PATH] = true,
	    [PLAN] = true,
	    [QUOTES] = true,
	    [SCALAR] = true,
	    [SOURCE] = true,
	    [STRING_P] = true,
	    [SYSTEM_USER] = true,
	    [TARGET] = true,
	    [UNCONDITIONAL] = true,
	};

	return newer[ScanKeywordTokens[k]];
}

static _Thread_local struct raw_call *scanning;

/* Version 17 expects ZONE even after a column "without" of type time. */
static bool
precedes_plain_time(const struct raw_call *call, const char *word_end)
{
	struct sql_lexer x = {call->sql, (size_t)(word_end - call->scanned)};

	return sql_token_is_word(x.text, sql_lex_next(&x), "time") &&
	       !sql_token_is_word(x.text, sql_lex_next(&x), "zone");
}

/* Returns the only keyword that the word can be, or -1. SYSTEM_USER is always a
 * name, which the binder resolves after the columns. */
static int
keyword_hash(const void *word, size_t len)
{
	struct raw_call *call = scanning;
	int k = ScanKeywords.hash(word, len);

	if (k < 0 || k >= ScanKeywords.num_keywords ||
	    ScanKeywordTokens[k] == SYSTEM_USER)
		return -1;
	if (ScanKeywordTokens[k] == WITHOUT &&
	    precedes_plain_time(call, (const char *)word + len))
		return -1;
	if (!is_newer_keyword(k))
		return k;
	call->met_newer |=
	    str_ieq(str_of(word, len), str_c(GetScanKeyword(k, &ScanKeywords)));
	return call->older_names ? -1 : k;
}

/* ---- edits of the text, after which every token has its old offset ---- */

static char *
writable_text(struct raw_call *call)
{
	if (!call->copy)
		call->sql.p = call->copy = pstrdup(call->sql.p);
	return call->copy;
}

/* After these words the library looks one token ahead, but does not skip
 * comments. Blanks the comments, and returns whether there were any. */
static bool
blank_comments(struct raw_call *call)
{
	static const char *const words[] = {
	    "format", "not", "nulls", "with", "without"};
	struct sql_lexer x = {call->sql, 0};
	struct sql_token t = sql_lex_next(&x);
	bool found = false;

	while (t.kind != SQL_TOK_END) {
		struct sql_token word = t;

		t = sql_lex_next(&x);
		for (size_t i = 0; i < lengthof(words); i++) {
			if (!sql_token_is_word(x.text, word, words[i]))
				continue;
			for (size_t k = word.end; k < t.start; k++)
				if ((unsigned char)x.text.p[k] > ' ') {
					writable_text(call)[k] = ' ';
					found = true;
				}
		}
	}
	return found;
}

/* ---- the grammar ---- */

/* pg_query_raw_parse cannot take a keyword list. Errors leave by longjmp. */
static void
run_grammar(struct raw_call *call)
{
	ScanKeywordList keywords = ScanKeywords;
	base_yy_extra_type state = {0};
	core_yyscan_t scanner;

	keywords.hash = keyword_hash;
	scanner = scanner_init(
	    call->sql.p, &state.core_yy_extra, &keywords, ScanKeywordTokens);
	call->scanned = state.core_yy_extra.scanbuf;
	parser_init(&state);
	if (base_yyparse(scanner) != 0)
		call->message = "syntax error";
	call->tree = state.parsetree;
	scanner_finish(scanner);
}

static void
try_grammar(struct raw_call *call, void (*run)(struct raw_call *call))
{
	MemoryContext context = CurrentMemoryContext;

	scanning = call;
	PG_TRY();
	{
		run(call);
	}
	PG_CATCH();
	{
		const ErrorData *e;

		MemoryContextSwitchTo(context);
		e = CopyErrorData();
		call->message = e->message;
		call->cursor = e->cursorpos;
		FlushErrorState();
	}
	PG_END_TRY();
	scanning = NULL;
}

static void
run_first(struct raw_call *call)
{
	/* In version 15, E'\v' is the letter v. */
	if (sql_may_have_escaped_v(call->sql))
		sql_replace_escaped_v(writable_text(call), call->sql.len, 'v');
	run_grammar(call);
}

static void
run_without_comments(struct raw_call *call)
{
	if (!blank_comments(call))
		return;
	call->message = NULL;
	run_grammar(call);
}

static bool
is_syntax_error(const struct raw_call *call)
{
	return call->message &&
	       str_has_prefix(str_c(call->message), STR("syntax error"));
}

/* A text that fails is read again with the newer keywords as names, as in
 * CREATE FUNCTION json_value(). If that fails too, the later error is the
 * better one.
 */
static void
call_library(void *arg)
{
	struct raw_call *call = arg, older;

	try_grammar(call, run_first);
	if (is_syntax_error(call))
		try_grammar(call, run_without_comments);
	if (!is_syntax_error(call) || !call->met_newer)
		return;
	older = (struct raw_call){.sql = call->sql, .older_names = true};
	try_grammar(&older, run_grammar);
	if (!older.message || older.cursor > call->cursor)
		*call = older;
}
