#include "sql/parse/newer_syntax.h"
#include "sql/parse/lex.h"

static const struct {
	const char *name;
	const char *hint;
} features[] = {
    [SQL_NEWER_AT_LOCAL] = {"AT LOCAL", "Use AT TIME ZONE."},
    [SQL_NEWER_CLUSTER] = {"CLUSTER", NULL},
    [SQL_NEWER_COLUMN_STORAGE] = {"STORAGE in a column definition",
	"Use ALTER COLUMN ... SET STORAGE."},
    [SQL_NEWER_COPY_DEFAULT] = {"DEFAULT as the value of a COPY option", NULL},
    [SQL_NEWER_COPY_FORCE_ALL] = {"FORCE [NOT] NULL *", "List the columns."},
    [SQL_NEWER_DOMAIN_NOT_NULL] = {"ALTER DOMAIN ... ADD NOT NULL",
	"Use SET NOT NULL."},
    [SQL_NEWER_DROP_VALUE] = {"ALTER TYPE ... DROP VALUE", NULL},
    [SQL_NEWER_JSON] = {"SQL/JSON syntax", "Use the json and jsonb functions."},
    [SQL_NEWER_MEMBERSHIP] = {"a membership option other than ADMIN OPTION",
	NULL},
    [SQL_NEWER_MERGE_BY] = {"WHEN NOT MATCHED BY", NULL},
    [SQL_NEWER_MERGE_RETURNING] = {"MERGE ... RETURNING", NULL},
    [SQL_NEWER_NO_ALIAS] = {"a subquery in FROM without an alias",
	"Add one, as in FROM (...) AS t."},
    [SQL_NEWER_NUMBER] = {"a number with a base prefix or underscores", NULL},
    [SQL_NEWER_OPERATOR] = {"ALTER OPERATOR", NULL},
    [SQL_NEWER_REINDEX] = {"REINDEX without a name", NULL},
    [SQL_NEWER_SET_DEFAULT] =
	{"DEFAULT for STATISTICS, STORAGE or ACCESS METHOD", NULL},
    [SQL_NEWER_SET_EXPRESSION] = {"SET EXPRESSION", NULL},
    [SQL_NEWER_STATISTICS] = {"CREATE STATISTICS without a name", NULL},
    [SQL_NEWER_XML_INDENT] = {"XMLSERIALIZE ... INDENT", NULL},
};

/* A pattern is a sequence of tokens. "a|b" matches either token, "?" any token,
 * and ";" also the end of the text. */
static const struct clause {
	enum sql_newer feature;
	const char *context; /* begins earlier in the statement */
	const char *tokens;  /* include the token that the grammar rejected */
} clauses[] = {
    {SQL_NEWER_AT_LOCAL, "?", "at local"},
    {SQL_NEWER_CLUSTER, "cluster (", ") ;"},
    {SQL_NEWER_SET_DEFAULT, "alter", "set statistics|storage default"},
    {SQL_NEWER_SET_DEFAULT, "alter", "set access method default"},
    {SQL_NEWER_COLUMN_STORAGE, "table",
	"storage plain|external|extended|main|default"},
    {SQL_NEWER_COPY_DEFAULT, "copy", "(|, ? default ,|)"},
    {SQL_NEWER_COPY_FORCE_ALL, "copy", "force|not null *"},
    {SQL_NEWER_DOMAIN_NOT_NULL, "alter domain", "add not null"},
    {SQL_NEWER_DOMAIN_NOT_NULL, "alter domain", "add constraint ? not null"},
    {SQL_NEWER_DROP_VALUE, "alter type", "drop value"},
    {SQL_NEWER_MEMBERSHIP, "grant",
	"with|, admin|inherit|set option|true|false"},
    {SQL_NEWER_MEMBERSHIP, "revoke", "inherit|set option for"},
    {SQL_NEWER_MERGE_BY, "merge into", "not matched by source|target"},
    {SQL_NEWER_MERGE_RETURNING, "merge into", "returning"},
    {SQL_NEWER_OPERATOR, "alter operator", "hashes|merges ,|)"},
    {SQL_NEWER_REINDEX, "reindex", "database|system ;"},
    {SQL_NEWER_REINDEX, "reindex", "database|system concurrently ;"},
    {SQL_NEWER_SET_EXPRESSION, "alter", "set expression as"},
    {SQL_NEWER_STATISTICS, "create", "statistics on|("},
    {SQL_NEWER_XML_INDENT, "xmlserialize (", "no|indent"},
    {SQL_NEWER_JSON, "?", "is json"},
    {SQL_NEWER_JSON, "?", "is not json"},
    {SQL_NEWER_JSON, "?", "json_array ( select|values|table"},
    {SQL_NEWER_JSON, "json_table (", "columns|as"},
    {SQL_NEWER_JSON,
	"json|json_array|json_arrayagg|json_exists|json_object|"
	"json_objectagg|json_query|json_serialize|json_table|json_value (",
	":|absent|default|empty|error|false|format|keep|null|omit|passing|"
	"returning|true|unknown|value|with|without"},
};

/* The search covers this many bytes before the error, which bounds its time. */
#define SEARCH_BYTES 65536u

struct err *
sql_newer_error(struct arena *a, enum sql_newer feature)
{
	struct err *e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s is not supported", features[feature].name);

	return features[feature].hint
		   ? err_hint(e, "%s", features[feature].hint)
		   : e;
}

/* Matches from token `t` on; the lexer is past it. Sets *last to the start of
 * the last token matched. */
static bool
matches(
    struct sql_lexer x, struct sql_token t, const char *pattern, size_t *last)
{
	for (bool found = false;; pattern++) {
		struct str token =
		    t.kind == SQL_TOK_END
			? STR(";")
			: str_of(x.text.p + t.start, t.end - t.start);
		size_t len = strcspn(pattern, " |");

		found |=
		    *pattern == '?' || str_ieq(token, str_of(pattern, len));
		pattern += len;
		if (*pattern == '|')
			continue;
		*last = t.start;
		if (!found || !*pattern)
			return found;
		t = sql_lex_next(&x);
		found = false;
	}
}

/* Whether the clause's context precedes byte `end`. */
static bool
in_context(struct sql_lexer x, size_t end, const struct clause *c)
{
	size_t last;

	for (struct sql_token t; (t = sql_lex_next(&x)).start < end;)
		if (matches(x, t, c->context, &last))
			return true;
	return false;
}

struct err *
sql_newer_clause(struct arena *a, const char *sql, size_t at)
{
	struct sql_lexer x = {str_c(sql), 0}, statement = x;
	size_t recent[5], n = 0, last; /* room for the longest pattern */
	const size_t kept = sizeof recent / sizeof *recent;
	struct sql_token t;

	do {
		t = sql_lex_next(&x);
		recent[n++ % kept] = t.start;
		if (t.end + SEARCH_BYTES < at ||
		    (t.start < at && sql_token_is_char(x.text, t, ';')))
			statement = x;
	} while (t.start < at && t.kind != SQL_TOK_END);
	for (size_t k = n < kept ? 0 : n - kept; k < n; k++) {
		x.at = recent[k % kept];
		t = sql_lex_next(&x);
		for (size_t i = 0; i < sizeof clauses / sizeof *clauses; i++)
			if (matches(x, t, clauses[i].tokens, &last) &&
			    last >= at &&
			    in_context(statement, t.start, &clauses[i]))
				return sql_newer_error(a, clauses[i].feature);
	}
	return NULL;
}

struct err *
sql_newer_number(struct arena *a, const char *sql)
{
	struct sql_lexer x = {str_c(sql), 0};
	const char *digits = "0123456789", *p;

	if (sql_lex_next(&x).kind != SQL_TOK_NUMBER)
		return NULL;
	p = sql + x.at;
	if (x.at == 1 && *sql == '0' && strspn(p, "xXoObB")) {
		char base = *p++ | 0x20;

		digits = base == 'x'   ? "0123456789abcdefABCDEF"
			 : base == 'o' ? "01234567"
				       : "01";
	}
	return p[-1] != '.' && strspn(p + (*p == '_'), digits)
		   ? sql_newer_error(a, SQL_NEWER_NUMBER)
		   : NULL;
}

struct err *
sql_newer_option(struct arena *a, const char *command, const char *name)
{
	static const char *const options[][2] = {
	    {"ANALYZE", "buffer_usage_limit"},
	    {"COPY", "default"},
	    {"COPY", "log_verbosity"},
	    {"COPY", "on_error"},
	    {"CREATE DATABASE", "builtin_locale"},
	    {"CREATE DATABASE", "icu_rules"},
	    {"EXPLAIN", "memory"},
	    {"EXPLAIN", "serialize"},
	    {"GRANT", "maintain"},
	    {"VACUUM", "buffer_usage_limit"},
	    {"VACUUM", "only_database_stats"},
	    {"VACUUM", "process_main"},
	    {"VACUUM", "skip_database_stats"},
	};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		if (strcmp(options[i][0], command) == 0 &&
		    strcmp(options[i][1], name) == 0)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "%s \"%s\" is not supported",
			    strcmp(command, "GRANT") == 0 ? "privilege"
							  : "option",
			    name);
	return NULL;
}
