#include "sql/parse/redact.h"

#include <strings.h>

#include "base/utf8.h"
#include "sql/ast/ast_routine.h"
#include "sql/parse/lex.h"
#include "sql/parse/normalize.h"
#include "sql/sql.h"

#define NOWHERE   SIZE_MAX
#define GAP_MAX   256u  /* bytes between two tokens of a text that is cut */
#define DEPTH_MAX 8u    /* of bodies within bodies */
#define URL_MAX   2048u /* bytes in which credentials are looked for */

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
		bool after_identified = str_ieq(word, STR("identified"));
		struct str rest;

		word = sql_next_word(text, &at);
		rest = str_skip(text, at);
		if (is_url_with_secret(rest) ||
		    (is_secret_name(word) &&
			(!in_message || is_assigned(rest))) ||
		    (after_user && str_ieq(word, STR("mapping"))) ||
		    (after_identified && !in_message &&
			(str_ieq(word, STR("by")) ||
			    str_ieq(word, STR("with")))) ||
		    (subscribes && !in_message &&
			str_ieq(word, STR("connection"))))
			return at;
		subscribes |= str_ieq(word, STR("subscription"));
	}
	return NOWHERE;
}

/* The parser has not checked a body, so the word PASSWORD may be misspelled
 * there. */
static bool
has_role_in_body(struct str text)
{
	struct str last = STR_NONE;
	bool has_body = false;

	for (size_t at = 0; at < text.len;) {
		struct str word = sql_next_word(text, &at);

		if (has_body &&
		    (str_ieq(last, STR("create")) ||
			str_ieq(last, STR("alter"))) &&
		    (str_ieq(word, STR("role")) || str_ieq(word, STR("user"))))
			return true;
		has_body |= str_ieq(word, STR("do")) ||
			    str_ieq(word, STR("function")) ||
			    str_ieq(word, STR("procedure"));
		last = word;
	}
	return false;
}

bool
sql_is_sensitive(struct str text)
{
	return text.len > SQL_SENSITIVE_SCAN ||
	       first_sign(text, false) != NOWHERE || has_role_in_body(text);
}

static struct str
head(struct str text, size_t max)
{
	return str_of(text.p, text.len < max ? text.len : max);
}

/* Replaces a gap by one blank if it is long, or has unwanted comments. */
static void
put_gap(struct buf *out, struct str gap, bool with_comments)
{
	bool kept = gap.len <= GAP_MAX;

	for (size_t i = 0; kept && !with_comments && i < gap.len; i++)
		kept = is_one_of(gap.p[i], " \t\r\n");
	buf_str(out, kept ? gap : STR(" "));
}

static struct str
between(struct str text, size_t start, size_t end)
{
	return str_of(text.p + start, end - start);
}

/* Leaves out padding, which would push the statement beyond the cut. */
static void
put_unpadded(struct buf *out, struct str text, size_t max)
{
	struct sql_lexer lexer = {.text = text};
	const size_t end = out->len + max;
	struct sql_token t;

	for (size_t at = 0; out->len <= end && (t = sql_lex_next(&lexer)).kind;
	     at = t.end) {
		put_gap(out, between(text, at, t.start), true);
		buf_str(out, head(between(text, t.start, t.end), max + 4));
	}
}

/* ---- masking ---- */

/* What the earlier tokens of a statement imply for the next one. */
struct context {
	struct sql_token before[4]; /* the latest first */
	bool sets, has_role, has_routine, has_secret_name;
	bool in_do;    /* the statement begins with DO LANGUAGE */
	bool named;    /* it follows a sensitive name */
	bool assigned; /* it is the value of such a name */
	bool computed; /* it is in a PL/pgSQL assignment to such a name */
	/* Counts from ROLE on, while only a role's options may follow. */
	uint32_t n_role_tokens;
};

/* What follows one of these words is not a list of a role's options. */
static bool
ends_role_options(struct str text, struct sql_token t)
{
	return sql_token_is_word(text, t, "password") ||
	       sql_token_is_word(text, t, "identified") ||
	       sql_token_is_word(text, t, "set") ||
	       sql_token_is_word(text, t, "reset") ||
	       sql_token_is_word(text, t, "mapping");
}

static void
advance(struct context *c, struct str text, struct sql_token t, bool masked)
{
	bool equals = sql_token_is_char(text, t, '='), had_role = c->has_role;

	c->computed |=
	    c->has_secret_name &&
	    ((equals && sql_token_is_char(text, c->before[0], ':')) ||
		sql_token_is_word(text, t, "default"));
	memmove(c->before + 1, c->before, sizeof c->before - sizeof t);
	c->before[0] = t;
	if (sql_token_is_word(text, c->before[1], "do") &&
	    sql_token_is_word(text, t, "language"))
		c->in_do = true;
	c->sets |= sql_token_is_word(text, t, "set");
	c->has_routine |= sql_token_is_word(text, t, "function") ||
			  sql_token_is_word(text, t, "procedure");
	c->has_role |= (sql_token_is_word(text, c->before[1], "create") ||
			   sql_token_is_word(text, c->before[1], "alter")) &&
		       (sql_token_is_word(text, t, "role") ||
			   sql_token_is_word(text, t, "user"));
	if (ends_role_options(text, t))
		c->n_role_tokens = 0;
	else if (c->n_role_tokens || c->has_role != had_role)
		c->n_role_tokens++;
	if (c->assigned && (sql_token_is_char(text, t, '-') ||
			       sql_token_is_char(text, t, '+')))
		return;
	c->assigned = c->named &&
		      (equals || (c->sets && sql_token_is_word(text, t, "to")));
	c->named = !masked && is_secret_name(between(text, t.start, t.end));
	c->has_secret_name |= c->named;
}

/* Whether a string here is the body of a DO block or routine, or the command
 * of EXECUTE. */
static bool
expects_code(const struct context *c, struct str text)
{
	const struct sql_token *t = c->before;

	return sql_token_is_word(text, t[0], "execute") ||
	       (c->has_routine && sql_token_is_word(text, t[0], "as")) ||
	       sql_token_is_word(text, t[0], "do") || c->in_do ||
	       (sql_token_is_word(text, t[2], "execute") &&
		   sql_token_is_word(text, t[1], "format"));
}

/* Whether the statement names a language such as plperl, whose strings the
 * lexer would not recognize. No such code runs here. */
static bool
is_foreign(struct sql_lexer ahead)
{
	struct str text = ahead.text;
	struct sql_token t, last = {SQL_TOK_END, 0, 0};
	int depth = 0;

	for (; (t = sql_lex_next(&ahead)).kind &&
	       !sql_token_is_char(text, t, ';');
	     last = t) {
		struct str name = between(text, t.start, t.end);

		depth += sql_token_is_char(text, t, '(') -
			 sql_token_is_char(text, t, ')');
		/* Other quoted names may spell plpgsql by an escape. */
		if ((t.kind == SQL_TOK_STRING || t.kind == SQL_TOK_QUOTED) &&
		    (contains(head(name, 16), STR("plpython")) ||
			contains(head(name, 16), STR("plperl"))))
			name = between(text, t.start + 1, t.end - 1);
		if (!depth && sql_token_is_word(text, last, "language") &&
		    str_ieq(head(name, 2), STR("pl")) &&
		    !str_ieq(name, STR("plpgsql")))
			return true;
	}
	return false;
}

/* Whether two strings with this gap between them are one constant. */
static bool
is_line_break(struct str gap)
{
	bool broken = false, in_comment = false;

	for (size_t i = 0; i < gap.len; i++) {
		if (gap.p[i] == '/' && !in_comment)
			return false;
		in_comment = (in_comment || gap.p[i] == '-') &&
			     !is_one_of(gap.p[i], "\r\n");
		broken |= is_one_of(gap.p[i], "\r\n");
	}
	return broken;
}

/* Returns the value of the string that begins with the token just read, and
 * skips its continuation lines and its UESCAPE clause. Empty if it is invalid.
 */
static struct str
read_string(struct arena *a, struct sql_lexer *lexer, struct sql_token first)
{
	struct sql_lexer ahead = *lexer;
	struct sql_stmt *stmt;
	struct sql_token t;
	struct buf text;
	size_t n;

	for (;; *lexer = ahead) {
		t = sql_lex_next(&ahead);
		if (sql_token_is_word(ahead.text, t, "uescape"))
			(void)sql_lex_next(&ahead);
		else if (t.kind != SQL_TOK_STRING ||
			 ahead.text.p[first.start] == '$' ||
			 !is_line_break(
			     between(ahead.text, lexer->at, t.start)))
			break;
	}
	buf_init(&text, a);
	buf_str(&text, STR("do "));
	buf_str(&text, between(lexer->text, first.start, lexer->at));
	if (sql_parse(a, buf_view(&text), &stmt, &n) || n != 1 ||
	    stmt->kind != SQL_STMT_DO)
		return STR_NONE;
	return str_c(stmt->u.routine->body);
}

static bool
has_unclosed_quote(struct str text)
{
	struct sql_lexer lexer = {.text = text};
	enum sql_token_kind kind;

	while ((kind = sql_lex_next(&lexer).kind))
		if (kind == SQL_TOK_BROKEN)
			return true;
	return false;
}

static bool put_masked(
    struct buf *out, struct str text, size_t end, unsigned depth);

/* Code with a misplaced quote cannot run, and any word of it may be a secret.
 */
static void
put_code(struct buf *out, struct sql_lexer *lexer, struct sql_token t,
    size_t end, unsigned depth)
{
	struct arena *a = arena_new(out->arena, "redacted body");
	struct str code = read_string(a, lexer, t);
	const char *tag = depth ? arena_printf(a, "$q%u$", depth) : "$$";

	if (!code.len || has_unclosed_quote(code)) {
		buf_str(out, STR(SQL_SECRET));
	} else {
		buf_str(out, str_c(tag));
		(void)put_masked(out, code, end, depth + 1);
		buf_str(out, str_c(tag));
	}
	arena_free(a);
}

static bool
precedes(struct sql_lexer ahead, char c)
{
	return sql_token_is_char(ahead.text, sql_lex_next(&ahead), c);
}

/* Whether the token that was just read is a whole value without quotes. */
static bool
is_bare_value(struct sql_lexer ahead, struct sql_token t)
{
	return t.kind != SQL_TOK_PARAM && t.kind != SQL_TOK_CHAR &&
	       !precedes(ahead, '.') && !precedes(ahead, '(');
}

/* Other databases have IDENTIFIED [WITH method] BY in place of PASSWORD. */
static bool
expects_password(const struct context *c, struct str text)
{
	const struct sql_token *t = c->before;

	if (sql_token_is_word(text, t[0], "by"))
		return sql_token_is_word(text, t[1], "identified") ||
		       (sql_token_is_word(text, t[2], "with") &&
			   sql_token_is_word(text, t[3], "identified"));
	return c->has_role && sql_token_is_word(text, t[0], "password");
}

/* The parser has not checked a body, so a password there may lack its quotes.
 */
static bool
may_be_secret(
    const struct context *c, struct sql_lexer ahead, struct sql_token t)
{
	if (sql_token_is_string(t) || t.kind == SQL_TOK_BROKEN)
		return true;
	return (c->assigned ||
		   (expects_password(c, ahead.text) &&
		       !sql_token_is_word(ahead.text, t, "null"))) &&
	       is_bare_value(ahead, t);
}

/* Whether a quoted name in a body is probably a string in the wrong quotes. */
static bool
is_misquoted(const struct context *c, struct str text, struct sql_token t)
{
	struct str name = between(text, t.start, t.end);

	return t.kind == SQL_TOK_QUOTED &&
	       (c->computed || (sql_is_sensitive(name) &&
				   (memchr(name.p, ' ', name.len) ||
				       memchr(name.p, '=', name.len) ||
				       memchr(name.p, ':', name.len))));
}

/* Whether a token in a body may be a role's password after a wrong keyword, or
 * after none. A placeholder of format() and a function call stay visible. */
static bool
is_stray(const struct context *c, struct sql_lexer ahead, struct sql_token t)
{
	return c->n_role_tokens > 1 && !ends_role_options(ahead.text, t) &&
	       !sql_token_is_char(ahead.text, c->before[0], '%') &&
	       !sql_fits_role_options(ahead.text, c->before[0], t) &&
	       is_bare_value(ahead, t);
}

/* Skips the rest of a value whose quotes are missing, or were not doubled as in
 * 'PASSWORD 'x-1''. The hidden token t has just been read. */
static void
skip_loose_value(
    const struct context *c, struct sql_lexer *lexer, struct sql_token t)
{
	struct sql_lexer ahead = *lexer;

	for (size_t at = ahead.at;; at = ahead.at) {
		struct sql_token next = sql_lex_next(&ahead);

		if (!next.kind || next.start != at ||
		    sql_token_is_char(ahead.text, next, ';'))
			return;
		if (!sql_token_is_string(t)) {
			/* A function call must stay visible. */
			if (!expects_password(c, ahead.text) ||
			    precedes(ahead, '('))
				return;
			*lexer = ahead;
		} else if (at == lexer->at &&
			   is_one_of(ahead.text.p[at], ",)]|:=<>")) {
			return;
		} else if (sql_token_is_string(next)) {
			lexer->at = at;
			return;
		}
	}
}

/* Stops once `out` is longer than `end`. Returns whether the last token was
 * replaced. */
static bool
put_masked(struct buf *out, struct str text, size_t end, unsigned depth)
{
	struct sql_lexer lexer = {.text = text};
	bool masked = false, foreign = is_foreign(lexer);
	struct context c = {0};
	struct sql_token t;

	for (size_t at = 0; out->len <= end && (t = sql_lex_next(&lexer)).kind;
	     at = lexer.at) {
		masked =
		    may_be_secret(&c, lexer, t) ||
		    (t.kind == SQL_TOK_NUMBER && (depth || c.has_routine)) ||
		    (depth &&
			(is_misquoted(&c, text, t) || is_stray(&c, lexer, t)));
		put_gap(out, between(text, at, t.start), false);
		if (sql_token_is_string(t) && depth < DEPTH_MAX && !foreign &&
		    expects_code(&c, text))
			put_code(out, &lexer, t, end, depth);
		else
			buf_str(out, masked ? STR(SQL_SECRET)
					    : between(text, t.start, t.end));
		if (masked && depth)
			skip_loose_value(&c, &lexer, t);
		advance(&c, text, t, masked);
		if (sql_token_is_char(text, t, ';')) {
			c = (struct context){0};
			foreign = is_foreign(lexer);
		}
	}
	return masked;
}

void
sql_redact(
    struct buf *out, struct str text, enum sql_text_kind kind, size_t max)
{
	struct str shown =
	    head(text, max > SQL_SENSITIVE_SCAN ? max : SQL_SENSITIVE_SCAN);
	bool masked = false;

	if (kind == SQL_TEXT_VERBATIM ||
	    (kind == SQL_TEXT_VALID && !sql_is_sensitive(text))) {
		if (text.len > max)
			put_unpadded(out, text, max);
		else
			buf_str(out, text);
		return;
	}
	/* The rest of a message is not logged. A URL can begin before it. */
	if (kind == SQL_TEXT_MESSAGE)
		shown = text = head(text, max + 4 + URL_MAX);
	if (kind == SQL_TEXT_INVALID)
		shown = sql_before_stray_value(shown, true);
	if (kind == SQL_TEXT_INVALID || kind == SQL_TEXT_MESSAGE)
		shown = sql_before_password(
		    head(shown, first_sign(shown, kind == SQL_TEXT_MESSAGE)));
	if (kind == SQL_TEXT_MESSAGE)
		buf_str(out, head(shown, max + 4));
	else
		masked = put_masked(out, shown, out->len + max,
		    kind == SQL_TEXT_INVALID ? DEPTH_MAX
					     : kind == SQL_TEXT_DYNAMIC);
	if (shown.len < text.len && !masked)
		buf_str(out, STR(" " SQL_SECRET));
}

struct str
sql_redact_urls(struct arena *a, struct str text)
{
	size_t done = 0;
	struct buf b;

	buf_init(&b, a);
	for (size_t at = 0; at < text.len; at++) {
		if (!is_url_with_secret(str_skip(text, at)))
			continue;
		buf_str(&b, between(text, done, at));
		buf_str(&b, STR("://" SQL_SECRET));
		while (at < text.len && !is_one_of(text.p[at], " \t\r\n"))
			at++;
		/* The quote and the colon after a URL belong to the message. */
		for (done = at; is_one_of(text.p[done - 1], "\":");)
			done--;
	}
	buf_str(&b, str_skip(text, done));
	return buf_view(&b);
}

/* ---- errors ---- */

#define NO_DATA_FOUND "P0002"
#define TOO_MANY_ROWS "P0003"

static bool
is_public(const struct err *e, struct str statement, struct str name)
{
	const char *const objects[] = {
	    e->schema, e->table, e->column, e->datatype, e->constraint};

	for (size_t i = 0; i < sizeof objects / sizeof *objects; i++)
		if (objects[i] && str_eq(name, str_c(objects[i])))
			return true;
	for (size_t i = 0; name.len && i + name.len <= statement.len; i++)
		if ((statement.p[i] | 0x20) == (name.p[0] | 0x20) &&
		    strncasecmp(statement.p + i, name.p, name.len) == 0)
			return true;
	return false;
}

/* Returns the length of the part that quotes nothing but the error's objects
 * and pieces of the statement. A value follows a colon or stands in quotes. It
 * may contain quotes itself, so nothing after it is safe. */
static size_t
before_value(const struct err *e, struct str statement, struct str text)
{
	for (size_t at = 0; at < text.len; at++) {
		struct str rest = str_skip(text, at + 1);
		const char *end;

		if (text.p[at] == ':') {
			if (str_has_prefix(rest, STR(" \"")) && rest.len > 3 &&
			    rest.p[rest.len - 1] == '"')
				rest = between(rest, 2, rest.len - 1);
			else if (rest.len)
				rest = str_skip(rest, 1);
			return is_public(e, statement, rest) ? text.len
							     : at + 1;
		}
		if (!is_one_of(text.p[at], "\"'"))
			continue;
		end = memchr(rest.p, text.p[at], rest.len);
		if (!end || !is_public(e, statement,
				head(rest, (size_t)(end - rest.p))))
			return at && text.p[at - 1] == ' ' ? at - 1 : at;
		at = (size_t)(end - text.p);
	}
	return text.len;
}

static struct str
clipped(const char *text)
{
	return text
		   ? utf8_clip(str_of(text, strnlen(text, SQL_ERROR_SHOWN + 4)),
			 SQL_ERROR_SHOWN)
		   : STR("");
}

/* Keeps the first `safe` bytes, unless a secret seems to begin earlier. */
static struct str
shown_part(struct arena *a, struct str text, size_t safe)
{
	struct buf b;

	buf_init(&b, a);
	sql_redact(&b, text, SQL_TEXT_MESSAGE, SQL_ERROR_SHOWN);
	if (safe < text.len && safe < b.len) {
		b.len = safe;
		buf_str(&b, STR(" " SQL_SECRET));
	}
	return buf_view(&b);
}

/* Details of the classes 22, 23 and 44 show values or whole rows, and those of
 * INTO STRICT can list parameters. */
struct sql_shown_error
sql_redact_error(
    struct arena *a, const struct err *e, struct str statement, bool sensitive)
{
	const struct str message = clipped(e->message);
	const struct str state = head(str_c(e->sqlstate), 2);
	struct str context = clipped(e->context), text;
	/* The statement that failed may be one that a routine has computed. */
	const bool quotes_values = sensitive || str_eq(state, STR("22")) ||
				   err_is(e, ERRCODE_SYNTAX_ERROR) ||
				   sql_is_sensitive(context);
	struct sql_shown_error out = {STR(""), STR(""), STR(""), STR("")};
	const char *line_end = memchr(context.p, '\n', context.len);

	/* The outer lines of the context quote statements. */
	if (line_end)
		context.len = (size_t)(line_end - context.p);
	out.context =
	    shown_part(a, context, before_value(e, statement, context));
	out.message = shown_part(a, message,
	    quotes_values ? before_value(e, statement, message) : message.len);
	if (quotes_values || str_eq(state, STR("23")) ||
	    str_eq(state, STR("44")) || err_is(e, NO_DATA_FOUND) ||
	    err_is(e, TOO_MANY_ROWS))
		return out;
	text = clipped(e->detail);
	out.detail = shown_part(a, text, text.len);
	text = clipped(e->hint);
	out.hint = shown_part(a, text, text.len);
	return out;
}
