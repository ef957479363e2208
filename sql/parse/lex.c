#include "sql/parse/lex.h"

#include "base/ascii.h"
#include "base/utf8.h"

#define NAME_MAX_BYTES 63u

static bool
is_word_start(char c)
{
	return ascii_is_letter(c) || c == '_' || (unsigned char)c >= 0x80;
}

static bool
is_word(char c)
{
	return is_word_start(c) || ascii_is_digit(c) || c == '$';
}

/* The byte n further on; 0 past the end. */
static char
peek(const struct sql_lexer *x, size_t n)
{
	return n < x->text.len - x->at ? x->text.p[x->at + n] : 0;
}

/* False when the comment does not end. */
static bool
skip_comment(struct sql_lexer *x)
{
	size_t depth = 1;

	for (x->at += 2; x->at < x->text.len && depth;) {
		if (peek(x, 0) == '*' && peek(x, 1) == '/') {
			depth--;
			x->at += 2;
		} else if (peek(x, 0) == '/' && peek(x, 1) == '*') {
			depth++;
			x->at += 2;
		} else {
			x->at++;
		}
	}
	return depth == 0;
}

static bool
skip_blanks(struct sql_lexer *x)
{
	for (;;) {
		if (ascii_is_space(peek(x, 0))) {
			x->at++;
		} else if (peek(x, 0) == '-' && peek(x, 1) == '-') {
			while (x->at < x->text.len && peek(x, 0) != '\n' &&
			       peek(x, 0) != '\r')
				x->at++;
		} else if (peek(x, 0) == '/' && peek(x, 1) == '*') {
			if (!skip_comment(x))
				return false;
		} else {
			return true;
		}
	}
}

/* From the opening quote on; a doubled quote is one inside. */
static bool
skip_quoted(struct sql_lexer *x, char quote, bool backslash)
{
	for (x->at++; x->at < x->text.len; x->at++) {
		const char *at = x->text.p + x->at;
		char c;

		if (!backslash &&
		    !(at = memchr(at, quote, x->text.len - x->at)))
			break;
		x->at = (size_t)(at - x->text.p);
		c = *at;
		if (backslash && c == '\\') {
			x->at++;
		} else if (c == quote) {
			x->at++;
			if (peek(x, 0) != quote)
				return true;
		}
	}
	x->at = x->text.len;
	return false;
}

static enum sql_token_kind
quoted(struct sql_lexer *x, char quote, enum sql_token_kind kind)
{
	return skip_quoted(x, quote, false) ? kind : SQL_TOK_BROKEN;
}

/* $tag$ ... $tag$; false when what is here is no such tag. */
static bool
dollar_tag(const struct sql_lexer *x, size_t *len)
{
	size_t n = 1;

	if (is_word_start(peek(x, 1)))
		for (n = 2; is_word(peek(x, n)) && peek(x, n) != '$';)
			n++;
	*len = n + 1;
	return peek(x, n) == '$';
}

static enum sql_token_kind
dollar(struct sql_lexer *x)
{
	struct str rest;
	size_t len;

	if (ascii_is_digit(peek(x, 1))) {
		for (x->at++; ascii_is_digit(peek(x, 0));)
			x->at++;
		return SQL_TOK_PARAM;
	}
	if (!dollar_tag(x, &len)) {
		x->at++;
		return SQL_TOK_CHAR;
	}
	rest = str_skip(x->text, x->at + len);
	const char *end =
	    rest.len ? memmem(rest.p, rest.len, x->text.p + x->at, len) : NULL;
	if (!end) {
		x->at = x->text.len;
		return SQL_TOK_BROKEN;
	}
	x->at = (size_t)(end - x->text.p) + len;
	return SQL_TOK_LITERAL;
}

static bool
is_digit_of(char c, int base)
{
	return str_hex_digit(c) >= 0 && str_hex_digit(c) < base;
}

/* One underscore may stand before each digit; before the first only if
 * `leading`. */
static void
skip_digits(struct sql_lexer *x, int base, bool leading)
{
	for (;; leading = true) {
		size_t gap = leading && peek(x, 0) == '_';

		if (!is_digit_of(peek(x, gap), base))
			return;
		x->at += gap + 1;
	}
}

static enum sql_token_kind
number(struct sql_lexer *x)
{
	char prefix = peek(x, 0) == '0' ? peek(x, 1) | 0x20 : 0;
	int base = prefix == 'x'   ? 16
		   : prefix == 'o' ? 8
		   : prefix == 'b' ? 2
				   : 0;

	if (base && is_digit_of(peek(x, 2 + (peek(x, 2) == '_')), base)) {
		x->at += 2;
		skip_digits(x, base, true);
		return SQL_TOK_NUMBER;
	}
	skip_digits(x, 10, false);
	if (peek(x, 0) == '.' && peek(x, 1) != '.') {
		x->at++;
		skip_digits(x, 10, false);
	}
	if ((peek(x, 0) | 0x20) == 'e') {
		size_t sign = peek(x, 1) == '+' || peek(x, 1) == '-';

		if (ascii_is_digit(peek(x, 1 + sign))) {
			x->at += 1 + sign;
			skip_digits(x, 10, false);
		}
	}
	return SQL_TOK_NUMBER;
}

/* E'...' with its continuations on later lines, which have escapes too. */
static enum sql_token_kind
escape_string(struct sql_lexer *x)
{
	while (skip_quoted(x, '\'', true)) {
		bool newline = false;
		size_t n = 0;

		for (; ascii_is_space(peek(x, n)) && peek(x, n) != '\v'; n++)
			newline |= peek(x, n) == '\n' || peek(x, n) == '\r';
		if (!newline || peek(x, n) != '\'')
			return SQL_TOK_LITERAL;
		x->at += n;
	}
	return SQL_TOK_BROKEN;
}

/* A word, or the prefix of a string. */
static enum sql_token_kind
word(struct sql_lexer *x)
{
	char c = peek(x, 0) | 0x20;

	if (peek(x, 1) == '\'' &&
	    (c == 'e' || c == 'b' || c == 'x' || c == 'n')) {
		x->at++;
		return c == 'e' ? escape_string(x)
				: quoted(x, '\'', SQL_TOK_LITERAL);
	}
	if (c == 'u' && peek(x, 1) == '&' &&
	    (peek(x, 2) == '\'' || peek(x, 2) == '"')) {
		x->at += 2;
		return quoted(x, peek(x, 0),
		    peek(x, 0) == '"' ? SQL_TOK_QUOTED : SQL_TOK_LITERAL);
	}
	while (is_word(peek(x, 0)))
		x->at++;
	return SQL_TOK_WORD;
}

struct sql_token
sql_lex_next(struct sql_lexer *x)
{
	struct sql_token t = {.kind = SQL_TOK_BROKEN, .start = x->at};
	bool ok = skip_blanks(x);
	char c = peek(x, 0);

	if (!ok) {
		t.end = x->at;
		return t;
	}
	t.start = x->at;
	if (x->at == x->text.len)
		t.kind = SQL_TOK_END;
	else if (is_word_start(c))
		t.kind = word(x);
	else if (c == '\'')
		t.kind = quoted(x, c, SQL_TOK_STRING);
	else if (c == '"')
		t.kind = quoted(x, c, SQL_TOK_QUOTED);
	else if (c == '$')
		t.kind = dollar(x);
	else if (ascii_is_digit(c) || (c == '.' && ascii_is_digit(peek(x, 1))))
		t.kind = number(x);
	else {
		t.kind = SQL_TOK_CHAR;
		x->at++;
	}
	t.end = x->at;
	return t;
}

bool
sql_token_is_word(struct str text, struct sql_token t, const char *word_)
{
	return t.kind == SQL_TOK_WORD &&
	       str_ieq(sql_token_text(text, t), str_c(word_));
}

bool
sql_creates_routine(struct sql_lexer ahead, struct sql_token t)
{
	if (!sql_token_is_word(ahead.text, t, "create"))
		return false;
	t = sql_lex_next(&ahead);
	if (sql_token_is_word(ahead.text, t, "or")) {
		(void)sql_lex_next(&ahead);
		t = sql_lex_next(&ahead);
	}
	return sql_token_is_word(ahead.text, t, "function") ||
	       sql_token_is_word(ahead.text, t, "procedure");
}

bool
sql_token_is_char(struct str text, struct sql_token t, char c)
{
	return t.kind == SQL_TOK_CHAR && text.p[t.start] == c;
}

/* What is between the quotes, which come doubled inside. */
static char *
unquote(struct arena *a, struct str s)
{
	char quote = s.p[0];
	char *out = arena_alloc(a, s.len);
	size_t n = 0;

	for (size_t i = 1; i + 1 < s.len; i++) {
		out[n++] = s.p[i];
		if (s.p[i] == quote)
			i++;
	}
	out[n] = 0;
	return out;
}

char *
sql_token_string(struct arena *a, struct str text, struct sql_token t)
{
	return unquote(a, sql_token_text(text, t));
}

void
sql_name_cut(char *name)
{
	name[utf8_clip(str_c(name), NAME_MAX_BYTES).len] = 0;
}

char *
sql_token_name(struct arena *a, struct str text, struct sql_token t)
{
	struct str raw = sql_token_text(text, t);
	char *name;

	if (t.kind == SQL_TOK_QUOTED) {
		name = unquote(a, raw);
	} else {
		name = arena_cstr(a, raw);
		for (char *p = name; *p; p++)
			if (*p >= 'A' && *p <= 'Z')
				*p = (char)(*p | 0x20);
	}
	sql_name_cut(name);
	return name;
}

bool
sql_may_have_escaped_v(struct str text)
{
	return text.len && memmem(text.p, text.len, "\\v", 2);
}

void
sql_replace_escaped_v(char *text, size_t len, char c)
{
	struct sql_lexer x = {str_of(text, len), 0};

	for (struct sql_token t; (t = sql_lex_next(&x)).kind != SQL_TOK_END;) {
		size_t to = t.start;

		if (t.kind != SQL_TOK_LITERAL || (text[t.start] | 0x20) != 'e')
			continue;
		for (size_t i = t.start; i < t.end; i++) {
			if (text[i] == '\\' && text[i + 1] == 'v')
				text[++i] = c;
			else if (text[i] == '\\')
				text[to++] = text[i++];
			text[to++] = text[i];
		}
		memset(text + to, ' ', t.end - to);
	}
}

struct str
sql_escapes_of_17(struct arena *a, struct str text)
{
	char *copy;

	if (!sql_may_have_escaped_v(text))
		return text;
	copy = arena_cstr(a, text);
	sql_replace_escaped_v(copy, text.len, '\v');
	return str_of(copy, text.len);
}
