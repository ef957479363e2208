#include "sql/parse/redact.h"

#include <strings.h>

#include "sql/parse/lex.h"
#include "sql/parse/normalize.h"

#define NOWHERE SIZE_MAX
#define URL_MAX 2048u /* bytes in which credentials are looked for */

static bool
is_one_of(char c, const char *set)
{
	return c && strchr(set, c);
}

static bool
contains(struct str text, struct str part)
{
	for (size_t i = 0; i + part.len <= text.len; i++)
		if ((text.p[i] | 0x20) == part.p[0] &&
		    strncasecmp(text.p + i, part.p, part.len) == 0)
			return true;
	return false;
}

/* "crypt" covers the functions of pgcrypto. */
static bool
is_secret_name(struct str word)
{
	static const char *const parts[] = {"passw", "passphrase", "pwd",
	    "secret", "credential", "access_key", "api_key", "apikey",
	    "private_key", "conninfo", "crypt", "hmac", "scram",
	    "session_token"};

	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		if (contains(word, str_c(parts[i])))
			return true;
	return false;
}

/* Whether the text after a word continues a URL with a user or a query. */
static bool
is_url_with_secret(struct str rest)
{
	if (!str_has_prefix(rest, STR("://")))
		return false;
	for (size_t i = 3; i < rest.len && i < URL_MAX; i++) {
		if (is_one_of(rest.p[i], "@?"))
			return true;
		/* Stopping at the next URL keeps the search linear. */
		if (is_one_of(rest.p[i], " \t\r\n") ||
		    str_has_prefix(str_skip(rest, i), STR("://")))
			return false;
	}
	return rest.len >= URL_MAX;
}

/* Whether the text after a word starts with "=" or ":". */
static bool
is_assigned(struct str rest)
{
	size_t i = 0;

	while (i < rest.len && is_one_of(rest.p[i], " \t\r\n\\\"'"))
		i++;
	return i < rest.len && is_one_of(rest.p[i], "=:");
}

/* Returns the end of the first word that suggests a secret, or NOWHERE. In a
 * message, a name counts only if a value is assigned to it. */
static size_t
first_sign(struct str text, bool in_message)
{
	bool subscribes = false;
	struct str word = STR_NONE;

	for (size_t at = 0; at < text.len;) {
		bool after_user = str_ieq(word, STR("user"));
		struct str rest;

		word = sql_next_word(text, &at);
		rest = str_skip(text, at);
		if (is_url_with_secret(rest) ||
		    (is_secret_name(word) &&
			(!in_message || is_assigned(rest))) ||
		    (after_user && str_ieq(word, STR("mapping"))) ||
		    (subscribes && !in_message &&
			str_ieq(word, STR("connection"))))
			return at;
		subscribes |= str_ieq(word, STR("subscription"));
	}
	return NOWHERE;
}

bool
sql_is_sensitive(struct str text)
{
	return text.len > SQL_SENSITIVE_SCAN ||
	       first_sign(text, false) != NOWHERE;
}

static struct str
head(struct str text, size_t max)
{
	return str_of(text.p, text.len < max ? text.len : max);
}

/* Keeps white space, and replaces a gap with comments by one blank. */
static void
put_gap(struct buf *out, struct str gap)
{
	for (size_t i = 0; i < gap.len; i++)
		if (!is_one_of(gap.p[i], " \t\r\n")) {
			buf_u8(out, ' ');
			return;
		}
	buf_str(out, gap);
}

/* Whether the token that was just read is a whole value without quotes. */
static bool
is_bare_value(struct sql_lexer ahead, struct sql_token t)
{
	struct sql_token next = sql_lex_next(&ahead);

	return t.kind != SQL_TOK_PARAM && t.kind != SQL_TOK_CHAR &&
	       !sql_token_is_char(ahead.text, next, '.') &&
	       !sql_token_is_char(ahead.text, next, '(');
}

/* Stops once `out` is longer than `end`. Returns whether the last token was
 * replaced. */
static bool
put_masked(struct buf *out, struct str text, size_t end)
{
	struct sql_lexer lexer = {.text = text};
	bool sets = false, named = false, assigned = false, masked = false;
	struct sql_token t;
	size_t at = 0;

	while (out->len <= end && (t = sql_lex_next(&lexer)).kind) {
		struct str token = str_of(text.p + t.start, t.end - t.start);

		masked = t.kind == SQL_TOK_STRING ||
			 t.kind == SQL_TOK_LITERAL ||
			 t.kind == SQL_TOK_BROKEN ||
			 (assigned && is_bare_value(lexer, t));
		put_gap(out, str_of(text.p + at, t.start - at));
		buf_str(out, masked ? STR(SQL_SECRET) : token);
		at = t.end;
		sets |= sql_token_is_word(text, t, "set");
		if (assigned && (sql_token_is_char(text, t, '-') ||
				    sql_token_is_char(text, t, '+')))
			continue;
		assigned =
		    named && (sql_token_is_char(text, t, '=') ||
				 (sets && sql_token_is_word(text, t, "to")));
		named = !masked && is_secret_name(token);
	}
	return masked;
}

void
sql_redact(
    struct buf *out, struct str text, enum sql_text_kind kind, size_t max)
{
	struct str shown = head(text, SQL_SENSITIVE_SCAN);
	bool masked = false;

	if (kind == SQL_TEXT_VALID && !sql_is_sensitive(text)) {
		buf_str(out, head(text, max + 4));
		return;
	}
	/* The rest of a message is not logged. A URL can begin before it. */
	if (kind == SQL_TEXT_MESSAGE)
		shown = text = head(text, max + 4 + URL_MAX);
	if (kind == SQL_TEXT_INVALID || kind == SQL_TEXT_MESSAGE)
		shown = sql_before_password(
		    head(shown, first_sign(shown, kind == SQL_TEXT_MESSAGE)));
	if (kind == SQL_TEXT_MESSAGE)
		buf_str(out, head(shown, max + 4));
	else
		masked = put_masked(out, shown, out->len + max);
	if (shown.len < text.len && !masked)
		buf_str(out, STR(" " SQL_SECRET));
}
