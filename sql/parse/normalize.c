#include "sql/parse/normalize.h"

#include "base/ascii.h"
#include "sql/parse/lex.h"

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

struct normalizer {
	struct sql_lexer lexer;
	struct sql_token last, before_last;
	struct sql_token callee; /* the token before the last open "(" */
	uint32_t depth;          /* of parentheses and brackets */
	/* depth + 1 of the ORDER BY or GROUP BY list being read; 0: none. */
	uint32_t by_depth;
	uint32_t n_params;
	uint64_t hash;
	struct buf *out;
	size_t copied; /* bytes of the text that `out` has */
};

static bool
is_char(const struct normalizer *z, struct sql_token t, char c)
{
	return t.kind == SQL_TOK_CHAR && z->lexer.text.p[t.start] == c;
}

/* `word` is in lower case. Most words differ in length or first letter. */
static inline bool
is_word(const struct normalizer *z, struct sql_token t, const char *word)
{
	return t.kind == SQL_TOK_WORD && t.end - t.start == strlen(word) &&
	       (z->lexer.text.p[t.start] | 0x20) == word[0] &&
	       str_ieq(sql_token_text(z->lexer.text, t), str_c(word));
}

static bool
is_among(
    const struct normalizer *z, struct sql_token t, const char *const *words)
{
	if (t.kind != SQL_TOK_WORD)
		return false;
	while (*words && !is_word(z, t, *words))
		words++;
	return *words != NULL;
}

static struct sql_token
peek(const struct normalizer *z)
{
	struct sql_lexer ahead = z->lexer;

	return sql_lex_next(&ahead);
}

/* Whether a minus sign after the last token is unary. */
static bool
expects_operand(const struct normalizer *z)
{
	static const char *const keywords[] = {"and", "between", "by", "case",
	    "distinct", "else", "for", "from", "having", "limit", "not",
	    "offset", "on", "or", "returning", "select", "then", "when",
	    "where", NULL};

	if (z->last.kind == SQL_TOK_CHAR)
		return !is_char(z, z->last, ')') && !is_char(z, z->last, ']');
	return is_among(z, z->last, keywords);
}

/* Whether the number just read is a column's position or a type modifier. */
static bool
is_syntax(const struct normalizer *z)
{
	static const char *const types[] = {"bit", "bpchar", "char",
	    "character", "decimal", "float", "interval", "numeric", "time",
	    "timestamp", "timestamptz", "timetz", "varbit", "varchar",
	    "varying", NULL};
	struct sql_token next;

	if (z->by_depth != z->depth + 1)
		return is_among(z, z->callee, types);
	if (!is_char(z, z->last, ',') && !is_word(z, z->last, "by"))
		return false;
	next = peek(z);
	return next.kind != SQL_TOK_CHAR || is_char(z, next, ',') ||
	       is_char(z, next, ')');
}

static bool
follows_is(const struct normalizer *z)
{
	return is_word(z, z->last, "is") ||
	       (is_word(z, z->last, "not") && is_word(z, z->before_last, "is"));
}

/* Extends *t over a number's sign or a string's continuation. */
static bool
take_constant(struct normalizer *z, struct sql_token *t)
{
	switch (t->kind) {
	case SQL_TOK_NUMBER:
		return !is_syntax(z);
	case SQL_TOK_STRING:
	case SQL_TOK_LITERAL:
		while (peek(z).kind == SQL_TOK_STRING)
			t->end = sql_lex_next(&z->lexer).end;
		return true;
	case SQL_TOK_WORD:
		return (is_word(z, *t, "null") || is_word(z, *t, "true") ||
			   is_word(z, *t, "false")) &&
		       !follows_is(z) && !is_char(z, z->last, '.');
	case SQL_TOK_CHAR:
		if (!is_char(z, *t, '-') || !expects_operand(z) ||
		    peek(z).kind != SQL_TOK_NUMBER)
			return false;
		t->kind = SQL_TOK_NUMBER;
		t->end = sql_lex_next(&z->lexer).end;
		return true;
	default:
		return false;
	}
}

static void
follow_structure(struct normalizer *z, struct sql_token t)
{
	if (is_char(z, t, '(') || is_char(z, t, '[')) {
		z->callee = z->last;
		z->depth++;
	} else if (is_char(z, t, ')') || is_char(z, t, ']')) {
		z->callee.kind = SQL_TOK_END;
		if (z->by_depth > z->depth)
			z->by_depth = 0;
		z->depth -= z->depth > 0;
	} else if (is_word(z, t, "by")) {
		if (!z->by_depth)
			z->by_depth = z->depth + 1;
	} else if (z->by_depth == z->depth + 1 &&
		   (is_word(z, t, "select") || is_word(z, t, "returning"))) {
		z->by_depth = 0;
	}
}

static void
hash_token(struct normalizer *z, struct str token, bool fold)
{
	uint64_t h = z->hash;

	for (size_t i = 0; i < token.len; i++) {
		uint8_t c = (uint8_t)token.p[i];

		if (fold && c >= 'A' && c <= 'Z')
			c |= 0x20;
		h = (h ^ c) * FNV_PRIME;
	}
	z->hash = (h ^ ' ') * FNV_PRIME;
}

static void
copy_to(struct normalizer *z, size_t end)
{
	buf_put(z->out, z->lexer.text.p + z->copied, end - z->copied);
	z->copied = end;
}

/* The hash is that of a parameter which the client wrote in this place. */
static void
replace(struct normalizer *z, struct sql_token t)
{
	char name[12];
	size_t at = sizeof name;

	for (uint32_t n = ++z->n_params; n; n /= 10)
		name[--at] = (char)('0' + n % 10);
	name[--at] = '$';
	hash_token(z, str_of(name + at, sizeof name - at), false);
	if (!z->out)
		return;
	copy_to(z, t.start);
	buf_put(z->out, name + at, sizeof name - at);
	z->copied = t.end;
}

uint64_t
sql_normalize(struct str text, uint32_t n_params, struct buf *out)
{
	struct normalizer z = {.lexer = {.text = text},
	    .n_params = n_params,
	    .hash = FNV_BASIS,
	    .out = out};

	for (uint32_t n = 0; n < SQL_NORMALIZE_TOKENS; n++) {
		struct sql_token t = sql_lex_next(&z.lexer);

		if (t.kind == SQL_TOK_END)
			break;
		if (take_constant(&z, &t)) {
			replace(&z, t);
		} else {
			hash_token(&z, sql_token_text(z.lexer.text, t),
			    t.kind == SQL_TOK_WORD);
			follow_structure(&z, t);
		}
		z.before_last = z.last;
		z.last = t;
	}
	if (out && z.lexer.at > z.copied)
		copy_to(&z, z.lexer.at);
	return z.hash;
}

uint64_t
sql_hash_text(struct str text)
{
	uint64_t h = FNV_BASIS;

	for (size_t i = 0; i < text.len; i++)
		h = (h ^ (uint8_t)text.p[i]) * FNV_PRIME;
	return h;
}

/* ---- passwords ---- */

static bool
is_letter(char c)
{
	return ascii_is_letter(c) || c == '_' || ascii_is_digit(c);
}

struct str
sql_next_word(struct str text, size_t *at)
{
	size_t start;

	while (*at < text.len && !is_letter(text.p[*at]))
		++*at;
	for (start = *at; *at < text.len && is_letter(text.p[*at]);)
		++*at;
	return str_of(text.p + start, *at - start);
}

/* Whether the text after a word starts with a string constant. A quote directly
 * after the word may also end a string that contains the word. The search looks
 * only so far ahead, to stay linear, and assumes a string beyond that. */
#define LOOKAHEAD 256u
static bool
starts_with_string(struct str rest)
{
	bool cut = rest.len > LOOKAHEAD;
	struct sql_lexer lexer = {
	    .text = cut ? str_of(rest.p, LOOKAHEAD) : rest};
	struct sql_token t = sql_lex_next(&lexer);

	if (cut && t.end >= LOOKAHEAD && !strchr("'\"$", rest.p[0]))
		return true;
	if (t.start == 0 && rest.len > 1 && !is_letter(rest.p[1]))
		return false;
	return t.kind == SQL_TOK_STRING || t.kind == SQL_TOK_LITERAL ||
	       (t.kind == SQL_TOK_BROKEN && t.start > 0);
}

static bool
names_credential(struct str word)
{
	return str_ieq(word, STR("sig")) || str_ieq(word, STR("signature")) ||
	       str_ieq(word, STR("token")) || str_ieq(word, STR("password")) ||
	       str_ieq(word, STR("secret_access_key")) ||
	       str_ieq(word, STR("aws_secret_access_key"));
}

/* Whether the text after a scheme continues a URL that has a password, or a
 * parameter with a signature or token. Stopping at the next URL keeps the
 * search linear. */
static bool
has_url_credentials(struct str rest)
{
	bool has_colon = false, in_host = true, in_query = false;
	size_t name = 0;

	if (!str_has_prefix(rest, STR("://")))
		return false;
	for (size_t i = 3; i < rest.len && !strchr(" \t\r\n'\"", rest.p[i]) &&
			   !str_has_prefix(str_skip(rest, i), STR("://"));
	     i++) {
		const char c = rest.p[i];

		if ((c == '@' && has_colon && !in_query) ||
		    (c == '=' && in_query &&
			names_credential(str_of(rest.p + name, i - name))))
			return true;
		has_colon |= c == ':' && in_host;
		in_host &= c != '/';
		in_query |= c == '?';
		name = is_letter(c) ? name : i + 1;
	}
	return false;
}

struct str
sql_before_password(struct str text)
{
	bool defines = false, defines_role = false, subscribes = false;
	size_t at = 0;

	while (at < text.len) {
		struct str word = sql_next_word(text, &at);

		if (str_ieq(word, STR("password")) &&
		    (defines_role || starts_with_string(str_skip(text, at))))
			return str_of(text.p, at);
		/* A connection string may have a password in several forms. */
		if ((subscribes && str_ieq(word, STR("connection"))) ||
		    has_url_credentials(str_skip(text, at)))
			return str_of(text.p, at);
		subscribes |= str_ieq(word, STR("subscription")) && defines;
		defines_role |= defines && (str_ieq(word, STR("role")) ||
					       str_ieq(word, STR("user")) ||
					       str_ieq(word, STR("group")));
		defines =
		    str_ieq(word, STR("create")) || str_ieq(word, STR("alter"));
	}
	return text;
}

static bool
is_any_word(struct str text, struct sql_token t, const char *words)
{
	struct str word;

	for (size_t at = 0; t.kind == SQL_TOK_WORD &&
			    (word = sql_next_word(str_c(words), &at)).len;)
		if (str_ieq(word, sql_token_text(text, t)))
			return true;
	return false;
}

bool
sql_fits_role_options(
    struct str text, struct sql_token last, struct sql_token t)
{
	return t.kind == SQL_TOK_CHAR || sql_token_is_char(text, last, ',') ||
	       (sql_token_is_char(text, last, '-') &&
		   t.kind == SQL_TOK_NUMBER) ||
	       is_any_word(text, last,
		   "role user group admin to database exists until limit "
		   "sysid") ||
	       is_any_word(text, t,
		   "with superuser nosuperuser createdb nocreatedb createrole "
		   "nocreaterole inherit noinherit login nologin replication "
		   "noreplication bypassrls nobypassrls connection limit valid "
		   "until in role user group admin sysid encrypted unencrypted "
		   "rename to database add drop not exists");
}

struct str
sql_before_stray_value(struct str text, bool invalid)
{
	struct sql_lexer lexer = {.text = text};
	struct sql_token last = {SQL_TOK_END, 0, 0}, t;
	bool has_options = false;

	for (size_t n = 0; (t = sql_lex_next(&lexer)).kind; last = t) {
		n = sql_token_is_char(text, t, ';') ? 0 : n + 1;
		if (n == 2)
			has_options =
			    is_any_word(text, t, "role user group login") &&
			    (invalid ? !is_any_word(text, last, "select update")
				     : is_any_word(text, last, "create alter"));
		else if (n < 2 ||
			 (has_options && is_any_word(text, t,
					     "password set reset mapping")))
			has_options = false;
		else if (has_options && n > 3 &&
			 !sql_fits_role_options(text, last, t))
			return str_of(text.p, last.end);
		if (invalid && is_any_word(text, t, "pass pw"))
			return str_of(text.p, t.end);
	}
	return text;
}

void
sql_put_redacted(struct buf *out, struct str text)
{
	struct str shown =
	    sql_before_password(sql_before_stray_value(text, false));

	buf_str(out, shown);
	if (shown.len < text.len)
		buf_str(out, STR(SQL_REDACTED));
}
