#include "sql/parse/grammar_error.h"
#include "sql/parse/lex.h"

/* The library reports text and position only; what PostgreSQL's own report
 * says besides is looked up by the words of the message. */
static const struct known_error {
	const char *words; /* somewhere in the message */
	const char *sqlstate;
	const char *hint;
} known_errors[] = {
    {"not yet implemented", ERRCODE_FEATURE_NOT_SUPPORTED, NULL},
    {"not implemented", ERRCODE_FEATURE_NOT_SUPPORTED, NULL},
    {"invalid byte sequence", ERRCODE_CHARACTER_NOT_IN_REPERTOIRE, NULL},
    {"invalid Unicode escape value", ERRCODE_SYNTAX_ERROR, NULL},
    {"invalid Unicode escape character", ERRCODE_SYNTAX_ERROR, NULL},
    {"unsafe use of string constant with Unicode escapes",
	ERRCODE_FEATURE_NOT_SUPPORTED,
	"String constants with Unicode escapes cannot be used when "
	"standard_conforming_strings is off."},
    {"only string constants are supported", ERRCODE_FEATURE_NOT_SUPPORTED,
	NULL},
    {"unrecognized JSON encoding", ERRCODE_INVALID_PARAMETER_VALUE, NULL},
    {"cannot be marked", ERRCODE_FEATURE_NOT_SUPPORTED, NULL},
    {"WITH CHECK OPTION not supported", ERRCODE_FEATURE_NOT_SUPPORTED, NULL},
    {"current database cannot be changed", ERRCODE_FEATURE_NOT_SUPPORTED, NULL},
    {"aggregates cannot", ERRCODE_FEATURE_NOT_SUPPORTED, NULL},
    {"precision for type float", ERRCODE_INVALID_PARAMETER_VALUE, NULL},
    {"column number must be in range", ERRCODE_INVALID_PARAMETER_VALUE, NULL},
    {"unrecognized partitioning strategy", ERRCODE_INVALID_PARAMETER_VALUE,
	NULL},
};

/* E'\u12' and U&'\12' are refused with the same words and yet differently. */
static const struct known_error *
unicode_escape(const char *sql, size_t at)
{
	static const struct known_error in_e = {"",
	    ERRCODE_INVALID_ESCAPE_SEQUENCE,
	    "Unicode escapes must be \\uXXXX or \\UXXXXXXXX."};
	static const struct known_error in_u = {"", ERRCODE_SYNTAX_ERROR,
	    "Unicode escapes must be \\XXXX or \\+XXXXXX."};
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
	for (size_t i = 0; i < sizeof known_errors / sizeof *known_errors; i++)
		if (strstr(message, known_errors[i].words))
			return &known_errors[i];
	return NULL;
}

static struct err *
translate(
    struct arena *a, struct sql_pg_input *in, const char *message, size_t at)
{
	const struct known_error *k = known_error(in->sql, message, at);
	struct err *e;
	size_t valid;

	if (str_has_prefix(str_c(message), str_c("memory exhausted")))
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	if (str_has_prefix(str_c(message), str_c("out of memory")))
		return ERR(a, ERRCODE_OUT_OF_MEMORY, "out of memory");
	if (str_has_prefix(
		str_c(message), str_c("syntax error at end of input")))
		in->failure = SQL_PG_INCOMPLETE;
	if (str_has_prefix(str_c(message), str_c("trailing junk after")))
		in->failure = SQL_PG_JUNK;
	if (!strcmp(
		message, "FOREIGN KEY constraints cannot be marked NO INHERIT"))
		in->failure = SQL_PG_NO_INHERIT;
	/* The token at the end of a message may stop inside a character. */
	if (!str_utf8(str_c(message), &valid))
		message = arena_printf(a, "%.*s\"", (int)valid, message);
	e = ERR(a, k ? k->sqlstate : ERRCODE_SYNTAX_ERROR, "%s", message);
	return k && k->hint ? err_hint(e, "%s", k->hint) : e;
}

struct err *
sql_grammar_error(
    struct arena *a, struct sql_pg_input *in, const char *message, int location)
{
	size_t at = location < 0 ? 0 : (size_t)location;
	struct err *e = translate(a, in, message, at);

	return location < 0
		   ? e
		   : err_at(e, sql_text_position(in->text, in->base + at));
}
