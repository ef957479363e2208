/* Part of pgparse.c: all that differs between libpg_query 15 and 17.
 *
 * Invariant: every build accepts the language of PostgreSQL 15 and gives it the
 * same meaning. Gateways of one cluster may have different libraries, and each
 * parses the views, defaults and function bodies that the others stored.
 *
 * To add a version, compare its gram.y, scan.l, parser.c and kwlist.h with the
 * previous ones, and add each difference to sql/t/dialect_test.c. */

/* Not from pg_query.h, which redefines what postgres.h defines. */
extern MemoryContext pg_query_enter_memory_context(void);
extern void pg_query_exit_memory_context(MemoryContext ctx);

/* One run of the grammar, by call_library. The results are valid until
 * release_call. */
struct raw_call {
	struct str sql; /* NUL-terminated */
	List *tree;
	const char *message; /* NULL on success */
	int cursor;          /* 1-based character of the error in sql, or 0 */
	void *owned;
};

#if PG_VERSION_NUM / 10000 != 17
#error "libpg_query must be version 17"
#endif

/* The grammar has a token with the name of our macro. */
#pragma push_macro("NEW")
#undef NEW
#include <gramparse.h>
#pragma pop_macro("NEW")

#define LIBRARY_WITH_TIES       LIMIT_OPTION_WITH_TIES
#define release_call(call)      ((void)0)
#define merge_matched(when)     ((when)->matchKind == MERGE_WHEN_MATCHED)
#define has_admin_option(grant) ((grant)->opt != NIL)
#define statistics_target(q)                                                   \
	((q)->stxstattarget ? intVal((q)->stxstattarget) : -1)

static const char *
partition_strategy(const PartitionSpec *spec)
{
	return spec->strategy == PARTITION_STRATEGY_LIST    ? "list"
	       : spec->strategy == PARTITION_STRATEGY_RANGE ? "range"
							    : "hash";
}

/* ---- keywords ----
 *
 * The scanner gets a keyword list without the new words. They stay ordinary
 * names, and the grammar rules that need them are unreachable. */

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

/* The scanner works on a copy of the text, and writes NULs into it. */
static _Thread_local struct {
	struct str text;
	const char *copy;
} scanning;

/* Returns the only keyword that the word can be, or -1. */
static int
keyword_hash(const void *word, size_t len)
{
	int k = ScanKeywords.hash(word, len);

	if (k < 0 || k >= ScanKeywords.num_keywords || is_newer_keyword(k))
		return -1;
	/* Version 17 expects ZONE even after a column "without" of type time.
	 */
	if (ScanKeywordTokens[k] == WITHOUT) {
		struct sql_lexer x = {scanning.text,
		    (size_t)((const char *)word - scanning.copy) + len};

		if (sql_token_is_word(x.text, sql_lex_next(&x), "time") &&
		    !sql_token_is_word(x.text, sql_lex_next(&x), "zone"))
			return -1;
	}
	return k;
}

/* ---- other tokens ---- */

/* The call's text, copied on first use. */
static char *
writable_text(struct raw_call *call)
{
	if (!call->owned)
		call->sql.p = call->owned = pstrdup(call->sql.p);
	return call->owned;
}

/* In version 15, E'\v' is the letter v. */
static void
unescape_v(char *text, struct sql_token t)
{
	size_t to = t.start;

	for (size_t i = t.start; i < t.end; i++) {
		if (text[i] == '\\' && text[++i] != 'v')
			text[to++] = '\\';
		text[to++] = text[i];
	}
	memset(text + to, ' ', t.end - to);
}

/* Edits the text so that the scanner reads it as version 15 does. Every token
 * keeps its offset. */
static void
downgrade_tokens(struct raw_call *call)
{
	struct sql_lexer x = {call->sql, 0};
	struct sql_token before, t = {0};

	do {
		before = t;
		t = sql_lex_next(&x);
		/* A vertical tab is invalid, like other control characters. */
		for (size_t i = before.end; i < t.start; i++)
			if (x.text.p[i] == '\v')
				writable_text(call)[i] = '\1';
		/* 0x1F, 1_000 and $1a must fail as 1x does. */
		if (before.kind == SQL_TOK_NUMBER ||
		    before.kind == SQL_TOK_PARAM) {
			unsigned char next =
			    (unsigned char)x.text.p[before.end];

			if (next >= 0x80 || next == '_' || isalpha(next)) {
				memcpy(writable_text(call) + before.start, "1x",
				    3);
				return;
			}
		}
		if (t.kind == SQL_TOK_LITERAL &&
		    (x.text.p[t.start] | 0x20) == 'e' &&
		    memmem(x.text.p + t.start, t.end - t.start, "\\v", 2))
			unescape_v(writable_text(call), t);
		/* The lookahead from WITHOUT to TIME does not skip comments. */
		if (t.start > before.end + 1 &&
		    sql_token_is_word(x.text, before, "without"))
			memset(writable_text(call) + before.end, ' ',
			    t.start - before.end);
	} while (t.kind != SQL_TOK_END);
}

/* pg_query_raw_parse cannot take a keyword list. Errors leave by longjmp. */
static void
run_grammar(struct raw_call *call)
{
	ScanKeywordList keywords = ScanKeywords;
	base_yy_extra_type state = {0};
	core_yyscan_t scanner;

	downgrade_tokens(call);
	keywords.hash = keyword_hash;
	scanner = scanner_init(
	    call->sql.p, &state.core_yy_extra, &keywords, ScanKeywordTokens);
	scanning.text = call->sql;
	scanning.copy = state.core_yy_extra.scanbuf;
	parser_init(&state);
	if (base_yyparse(scanner) != 0)
		call->message = "syntax error";
	call->tree = state.parsetree;
	scanner_finish(scanner);
}

static void
call_library(void *arg)
{
	struct raw_call *call = arg;
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		run_grammar(call);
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
}

/* ---- new rules that need no new keyword ---- */

/* Whether the option's n-th token, from 0, is the word. */
static bool
option_says(struct str sql, const DefElem *d, int n, const char *word)
{
	struct sql_lexer x = {sql, (size_t)d->location};

	if (d->location < 0)
		return false;
	while (n--)
		sql_lex_next(&x);
	return sql_token_is_word(sql, sql_lex_next(&x), word);
}

static enum sql_newer
newer_if(bool condition, enum sql_newer feature)
{
	return condition ? feature : SQL_NEWER_NONE;
}

static enum sql_newer
newer_column(const void *n)
{
	return newer_if(
	    IsA(n, ColumnDef) && ((const ColumnDef *)n)->storage_name,
	    SQL_NEWER_COLUMN_STORAGE);
}

static enum sql_newer
newer_alter_cmd(const void *n)
{
	const AlterTableCmd *q = n;

	switch (q->subtype) {
	case AT_AddColumn:
		return newer_column(q->def);
	case AT_SetExpression:
		return SQL_NEWER_SET_EXPRESSION;
	case AT_SetStatistics:
		return newer_if(!q->def, SQL_NEWER_SET_DEFAULT);
	case AT_SetStorage:
		return newer_if(strcmp(strVal(q->def), "default") == 0,
		    SQL_NEWER_SET_DEFAULT);
	case AT_SetAccessMethod:
		return newer_if(!q->name, SQL_NEWER_SET_DEFAULT);
	default:
		return SQL_NEWER_NONE;
	}
}

static enum sql_newer
newer_in_list(const List *list, enum sql_newer (*check)(const void *))
{
	enum sql_newer found = SQL_NEWER_NONE;

	for (int i = 0; !found && i < list_length(list); i++)
		found = check(list_nth(list, i));
	return found;
}

/* The tree does not tell these spellings from older ones. */
static enum sql_newer
newer_copy(struct str sql, const CopyStmt *q)
{
	for (int i = 0; i < list_length(q->options); i++) {
		const DefElem *d = list_nth(q->options, i);

		if (option_says(sql, d, 1, "default"))
			return SQL_NEWER_COPY_DEFAULT;
		if (d->arg && IsA(d->arg, A_Star) &&
		    (option_says(sql, d, 1, "not") ||
			option_says(sql, d, 1, "null")))
			return SQL_NEWER_COPY_FORCE_ALL;
	}
	return SQL_NEWER_NONE;
}

static bool
is_newer_membership(struct str sql, const List *opt)
{
	return opt && (list_length(opt) > 1 ||
			  !option_says(sql, linitial(opt), 0, "admin") ||
			  !option_says(sql, linitial(opt), 1, "option"));
}

static bool
is_at_local(const FuncCall *f)
{
	return f->funcformat == COERCE_SQL_SYNTAX &&
	       list_length(f->args) == 1 &&
	       strcmp(strVal(llast(f->funcname)), "timezone") == 0;
}

static bool
adds_not_null(const AlterDomainStmt *q)
{
	return q->subtype == 'C' &&
	       castNode(Constraint, q->def)->contype == CONSTR_NOTNULL;
}

static enum sql_newer
newer_node(struct str sql, const void *n)
{
	switch (nodeTag(n)) {
	case T_FuncCall:
		return newer_if(is_at_local(n), SQL_NEWER_AT_LOCAL);
	case T_RangeSubselect:
		return newer_if(
		    !((const RangeSubselect *)n)->alias, SQL_NEWER_NO_ALIAS);
	case T_MergeStmt:
		return newer_if(((const MergeStmt *)n)->returningList,
		    SQL_NEWER_MERGE_RETURNING);
	case T_CreateStmt:
		return newer_in_list(
		    ((const CreateStmt *)n)->tableElts, newer_column);
	case T_AlterTableStmt:
		return newer_in_list(
		    ((const AlterTableStmt *)n)->cmds, newer_alter_cmd);
	case T_CreateStatsStmt:
		return newer_if(!((const CreateStatsStmt *)n)->defnames,
		    SQL_NEWER_STATISTICS);
	case T_AlterStatsStmt:
		return newer_if(!((const AlterStatsStmt *)n)->stxstattarget,
		    SQL_NEWER_SET_DEFAULT);
	case T_AlterDomainStmt:
		return newer_if(adds_not_null(n), SQL_NEWER_DOMAIN_NOT_NULL);
	case T_CopyStmt:
		return newer_copy(sql, n);
	case T_GrantRoleStmt:
		return newer_if(
		    is_newer_membership(sql, ((const GrantRoleStmt *)n)->opt),
		    SQL_NEWER_MEMBERSHIP);
	case T_ReindexStmt:
		return newer_if(!((const ReindexStmt *)n)->relation &&
				    !((const ReindexStmt *)n)->name,
		    SQL_NEWER_REINDEX);
	default:
		return SQL_NEWER_NONE;
	}
}

/* Fails the whole text, as the grammar of version 15 does, if a statement,
 * expression or FROM item has newer syntax. */
static bool
reject_newer(struct conv *c, const void *node)
{
	enum sql_newer feature = newer_node(c->parsed, node);

	if (feature)
		c->err = sql_newer_error(c->arena, feature);
	return feature;
}
