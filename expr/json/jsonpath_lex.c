/* The tokens of the SQL/JSON path language. */
#include "base/guard.h"
#include "expr/json/jsonpath.h"
#include "expr/numeric/digits.h"
#include "expr/text/text_int.h"

void
ex_jsonpath_fail(struct jp_lexer *l, struct err *err)
{
	if (!l->err)
		l->err = err;
	l->token = JP_T_END;
	l->rest = STR("");
}

void
ex_jsonpath_refuse(struct jp_lexer *l, const char *what)
{
	if (l->err)
		return;
	ex_jsonpath_fail(
	    l, l->near.len ? ERR(l->arena, ERRCODE_SYNTAX_ERROR,
				 "%s at or near \"%.*s\" of jsonpath input",
				 what, STR_FMT(l->near))
			   : ERR(l->arena, ERRCODE_SYNTAX_ERROR,
				 "%s at end of jsonpath input", what));
}

static void
refuse_at(struct jp_lexer *l, const char *what, size_t len)
{
	l->near = str_of(l->rest.p, len);
	ex_jsonpath_refuse(l, what);
}

static bool
is_at(struct str s, size_t i, const char *among)
{
	return i < s.len && s.p[i] && strchr(among, s.p[i]);
}

static size_t
span(struct str s, size_t from, const char *among)
{
	while (is_at(s, from, among))
		from++;
	return from;
}

#define BLANKS  " \t\n\r\f"
#define DIGITS  "0123456789"
#define HEX     DIGITS "abcdefABCDEF"
#define SYMBOLS "?%$.[]{}()|&!=<>@#,*:-+/"

/* The end of the characters from `from` on that can be part of a word. */
static size_t
word_end(struct str s, size_t from)
{
	while (from < s.len && !is_at(s, from, SYMBOLS BLANKS "\\\""))
		from++;
	return from;
}

static uint32_t
hex_value(struct str s, size_t from, size_t to)
{
	uint32_t v = 0;

	while (from < to)
		v = v * 16 + (uint32_t)str_hex_digit(s.p[from++]);
	return v;
}

/* Reads \uXXXX or \u{X...}. */
static uint32_t
code_unit(struct jp_lexer *l)
{
	bool braced = is_at(l->rest, 2, "{");
	size_t from = braced ? 3 : 2, max = braced ? 9 : 6;
	size_t to = span(l->rest, from, HEX);
	uint32_t c;

	if (to > max)
		to = max;
	if (braced ? to == from || !is_at(l->rest, to, "}") : to < max) {
		refuse_at(l, "invalid unicode sequence", to);
		return 0;
	}
	c = hex_value(l->rest, from, to);
	l->rest = str_skip(l->rest, to + braced);
	return c;
}

static void
bad_surrogate(struct jp_lexer *l, const char *detail)
{
	ex_jsonpath_fail(
	    l, err_detail(ERR(l->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
			      "invalid input syntax for type jsonpath"),
		   "%s", detail));
}

static uint32_t
code_point(struct jp_lexer *l)
{
	uint32_t c = code_unit(l), low = 0;

	if (c < 0xd800 || c > 0xdfff)
		return c;
	if (c < 0xdc00 && str_has_prefix(l->rest, STR("\\u")))
		low = code_unit(l);
	if (low >= 0xdc00 && low <= 0xdfff)
		return 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
	bad_surrogate(l, low >= 0xd800 && low < 0xdc00
			     ? "Unicode high surrogate must not follow a high "
			       "surrogate."
			     : "Unicode low surrogate must follow a high "
			       "surrogate.");
	return 0;
}

static void
put_escape(struct jp_lexer *l, struct buf *b)
{
	static const char letters[] = "bfnrtv", codes[] = "\b\f\n\r\t\v";
	struct str s = l->rest;
	uint32_t c = 0;

	if (s.len < 2 || s.p[1] == '\n') {
		refuse_at(l, "unexpected end after backslash", 1);
	} else if (s.p[1] == 'u') {
		c = code_point(l);
	} else if (s.p[1] != 'x') {
		c = is_at(s, 1, letters)
			? (uint32_t)codes[strchr(letters, s.p[1]) - letters]
			: ex_char_first(str_skip(s, 1));
		l->rest = str_skip(s, 1 + ex_char_len(str_skip(s, 1)));
	} else if (span(s, 2, HEX) < 4) {
		refuse_at(l, "invalid hex character sequence", span(s, 2, HEX));
	} else {
		c = hex_value(s, 2, 4);
		l->rest = str_skip(s, 4);
	}
	if (c > 0x10ffff)
		ex_jsonpath_fail(l, ERR(l->arena, ERRCODE_SYNTAX_ERROR,
					"invalid Unicode code point"));
	else if (c)
		ex_char_put(b, c);
	else
		ex_jsonpath_fail(l,
		    err_detail(ERR(l->arena, ERRCODE_UNTRANSLATABLE_CHARACTER,
				   "unsupported Unicode escape sequence"),
			"\\u0000 cannot be converted to text."));
}

/* Reads a word, or what follows an opening quote. */
static void
lex_text(struct jp_lexer *l, bool quoted)
{
	struct buf b;

	buf_init(&b, l->arena);
	while (l->rest.len &&
	       !is_at(l->rest, 0, quoted ? "\"" : SYMBOLS BLANKS "\"")) {
		guard_poll();
		if (l->rest.p[0] == '\\') {
			put_escape(l, &b);
			continue;
		}
		buf_u8(&b, (uint8_t)l->rest.p[0]);
		l->rest = str_skip(l->rest, 1);
	}
	l->value = b.len ? buf_view(&b) : STR("");
	l->near = str_of(
	    l->rest.p, quoted ? l->rest.len > 0 : span(l->rest, 0, BLANKS));
	if (quoted && !l->rest.len)
		ex_jsonpath_refuse(l, "unexpected end of quoted string");
	l->rest = str_skip(l->rest, quoted);
}

static void
take(struct jp_lexer *l, enum jp_token token, size_t len)
{
	l->token = token;
	l->near = l->value = str_of(l->rest.p, len);
	l->rest = str_skip(l->rest, len);
}

/* The length of an integer such as 0x1F, or 0. */
static size_t
prefixed_len(struct str s)
{
	int radix = num_radix(s);
	size_t end = radix == 10 ? 0 : num_digits_end(s, 2, radix);

	return end > 2 && s.p[2] != '_' ? end : 0;
}

/* False if the digits start a word. */
static bool
lex_number(struct jp_lexer *l)
{
	struct str s = l->rest;
	size_t n = prefixed_len(s);

	if (n) {
		l->spelled = word_end(s, 0) == n;
		if (l->spelled)
			take(l, JP_T_NUMBER, n);
		return l->spelled;
	}
	n = s.p[0] == '0' ? 1 : num_digits_end(s, 0, 10);
	if (is_at(s, n, "."))
		n = num_digits_end(s, n + 1, 10);
	if (is_at(s, n, "eE")) {
		size_t digits = n + 1 + is_at(s, n + 1, "+-");

		if (is_at(s, digits, DIGITS)) {
			n = num_digits_end(s, digits, 10);
		} else if (digits > n + 1) {
			refuse_at(l, "invalid numeric literal", digits);
			return true;
		}
	}
	l->spelled = memchr(s.p, '_', n) != NULL;
	if (word_end(s, 0) > n + 1)
		return false;
	if (word_end(s, n) > n)
		refuse_at(l, "trailing junk after numeric literal",
		    n + ex_char_len(str_skip(s, n)));
	else
		take(l, JP_T_NUMBER, n);
	return true;
}

static void
skip_blanks(struct jp_lexer *l)
{
	for (;;) {
		size_t end;

		l->rest = str_skip(l->rest, span(l->rest, 0, BLANKS));
		if (!str_has_prefix(l->rest, STR("/*")))
			return;
		end = ex_find(l->rest, STR("*/"), 2);
		if (end == SIZE_MAX)
			refuse_at(l, "unexpected end of comment", 0);
		else
			l->rest = str_skip(l->rest, end + 2);
	}
}

static size_t
symbol_len(struct str s)
{
	static const char *const pairs[] = {
	    "&&", "||", "**", "<=", ">=", "==", "<>", "!="};

	for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
		if (str_has_prefix(s, str_c(pairs[i])))
			return 2;
	return 1;
}

void
ex_jsonpath_expect_key(struct jp_lexer *l)
{
	const char *start = l->near.p;

	if (l->token != JP_T_NUMBER || !l->spelled || start[0] == '.')
		return;
	l->rest = str_of(start, (size_t)(l->rest.p - start) + l->rest.len);
	l->token = JP_T_WORD;
	lex_text(l, false);
}

void
ex_jsonpath_next(struct jp_lexer *l)
{
	struct str s;

	guard_poll();
	skip_blanks(l);
	s = l->rest;
	l->spelled = false;
	if (is_at(s, is_at(s, 0, "."), DIGITS) && lex_number(l))
		return;
	if (!s.len) {
		take(l, JP_T_END, 0);
	} else if (is_at(s, s.p[0] == '$', "\"")) {
		l->token = s.p[0] == '$' ? JP_T_VARIABLE : JP_T_STRING;
		l->rest = str_skip(s, s.p[0] == '$' ? 2 : 1);
		lex_text(l, true);
	} else if (s.p[0] == '$' && word_end(s, 1) > 1) {
		take(l, JP_T_VARIABLE, word_end(s, 1));
		l->value = str_skip(l->value, 1);
	} else if (is_at(s, 0, SYMBOLS)) {
		take(l, JP_T_SYMBOL, symbol_len(s));
	} else {
		l->token = JP_T_WORD;
		lex_text(l, false);
	}
}
