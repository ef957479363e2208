/* to_char and to_number of numbers: patterns of 9 0 . , D G S MI PL SG PR L TH
 * V FM EEEE RN. */
#include <float.h>
#include <math.h>
#include <stdio.h>

#include "expr/datetime/tochar_int.h"
#include "expr/func_int.h"
#include "expr/numeric/currency.h"
#include "expr/numeric/numeric.h"
#include "expr/text/text_int.h"
#include "expr/type_impl.h"

enum token_kind {
	T_TEXT,
	T_9,
	T_0,
	T_POINT,
	T_COMMA,
	T_SIGN,  /* S */
	T_MINUS, /* MI */
	T_PLUS,  /* PL */
	T_SG,
	T_PR,
	T_CURRENCY,
	T_TH_UPPER,
	T_TH_LOWER,
	T_ROMAN_UPPER,
	T_ROMAN_LOWER,
	T_EEEE,
	T_FM,
	T_V,
	T_NOTHING /* known words without effect */
};

struct token {
	enum token_kind kind;
	struct str text;
};

struct pattern {
	struct token *token;
	size_t n;
	int pre, post;   /* digits before and after the point */
	int shift;       /* digits after V */
	int zero_start;  /* first place that shows leading zeros; -1 none */
	int post_zeros;  /* digits of the fraction that a 0 demands */
	int before_sign; /* digits before S, without those after V */
	bool fill, point, sign_post, has_sign, bracket;
	bool mi_pl;    /* MI, PL or SG */
	bool own_sign; /* MI or SG: the number needs no other */
	bool scientific, roman, shifted;
};

static const struct {
	const char *word;
	enum token_kind kind;
} words[] = {
    {"EEEE", T_EEEE},
    {"eeee", T_EEEE},
    {"FM", T_FM},
    {"fm", T_FM},
    {"MI", T_MINUS},
    {"mi", T_MINUS},
    {"PL", T_PLUS},
    {"pl", T_PLUS},
    {"PR", T_PR},
    {"pr", T_PR},
    {"RN", T_ROMAN_UPPER},
    {"rn", T_ROMAN_LOWER},
    {"SG", T_SG},
    {"sg", T_SG},
    {"TH", T_TH_UPPER},
    {"th", T_TH_LOWER},
    {"SP", T_NOTHING},
    {"sp", T_NOTHING},
    {"B", T_NOTHING},
    {"b", T_NOTHING},
    {"C", T_NOTHING},
    {"c", T_NOTHING},
    {"9", T_9},
    {"0", T_0},
    {".", T_POINT},
    {"D", T_POINT},
    {"d", T_POINT},
    {",", T_COMMA},
    {"G", T_COMMA},
    {"g", T_COMMA},
    {"S", T_SIGN},
    {"s", T_SIGN},
    {"L", T_CURRENCY},
    {"l", T_CURRENCY},
    {"V", T_V},
    {"v", T_V},
};

/* The token that s begins with; returns its length in the pattern. */
static size_t
next_token(struct arena *a, struct str s, struct token *t)
{
	for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
		struct str w = str_c(words[i].word);

		if (str_has_prefix(s, w)) {
			*t = (struct token){words[i].kind, w};
			return w.len;
		}
	}
	t->kind = T_TEXT;
	if (str_has_prefix(s, STR("\\\""))) {
		t->text = STR("\"");
		return 2;
	}
	if (s.p[0] == '"')
		return ex_quoted(a, s, &t->text);
	t->text = str_of(s.p, ex_char_len(s));
	return t->text.len;
}

static struct err *
bad_pattern(const struct ex_ctx *ctx, const char *what)
{
	return ERR(ctx->arena, ERRCODE_SYNTAX_ERROR, "%s", what);
}

static struct err *
count_digit(const struct ex_ctx *ctx, struct pattern *p, bool zero)
{
	if (p->bracket)
		return ERR(ctx->arena, ERRCODE_SYNTAX_ERROR,
		    "\"%c\" must be ahead of \"PR\"", zero ? '0' : '9');
	p->shift += p->shifted && !zero;
	if (p->point) {
		p->post++;
		if (zero)
			p->post_zeros = p->post;
		return NULL;
	}
	if (zero && p->zero_start < 0)
		p->zero_start = p->pre - p->shift;
	p->pre++;
	return NULL;
}

static struct err *
note(const struct ex_ctx *ctx, struct pattern *p, enum token_kind k)
{
	switch (k) {
	case T_9:
	case T_0:
		return count_digit(ctx, p, k == T_0);
	case T_POINT:
		if (p->point)
			return bad_pattern(ctx, "multiple decimal points");
		p->point = true;
		return NULL;
	case T_SIGN:
		if (p->has_sign)
			return bad_pattern(ctx, "cannot use \"S\" twice");
		if (p->bracket || p->mi_pl)
			return bad_pattern(ctx,
			    "cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" "
			    "together");
		p->has_sign = true;
		p->sign_post = p->point;
		p->before_sign = p->pre - p->shift;
		return NULL;
	case T_MINUS:
	case T_PLUS:
	case T_SG:
		if (p->has_sign)
			return bad_pattern(ctx,
			    k == T_SG ? "cannot use \"S\" and \"SG\" together"
			    : k == T_PLUS
				? "cannot use \"S\" and \"PL\" together"
				: "cannot use \"S\" and \"MI\" together");
		p->mi_pl = true;
		p->own_sign |= k != T_PLUS;
		return NULL;
	case T_PR:
		if (p->has_sign || p->mi_pl)
			return bad_pattern(ctx,
			    "cannot use \"PR\" and \"S\"/\"PL\"/\"MI\"/\"SG\" "
			    "together");
		p->bracket = true;
		return NULL;
	case T_FM:
		p->fill = true;
		return NULL;
	case T_EEEE:
		p->scientific = true;
		return NULL;
	case T_ROMAN_UPPER:
	case T_ROMAN_LOWER:
		p->roman = true;
		return NULL;
	case T_V:
		p->shifted = true;
		return NULL;
	default:
		return NULL;
	}
}

/* The text of an L token becomes the currency symbol. */
static struct err *
apply_locale(const struct ex_ctx *ctx, struct token *t)
{
	const struct ex_currency *c = ctx->env ? ctx->env->currency : NULL;

	if (t->kind == T_CURRENCY) {
		if (c && !c->symbol)
			return ex_currency_unsupported(
			    ctx->arena, "format pattern \"L\"");
		t->text = str_c(c ? c->symbol : " ");
	}
	if ((t->kind == T_POINT && t->text.p[0] != '.') ||
	    (t->kind == T_COMMA && t->text.p[0] != ','))
		return ex_check_locale(ctx, "lc_numeric", t->text);
	return NULL;
}

#define PATTERN_MAX 1024

static struct err *
parse(const struct ex_ctx *ctx, struct str s, struct pattern *p)
{
	*p = (struct pattern){.zero_start = -1};
	if (s.len > PATTERN_MAX)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "number pattern is longer than %d bytes", PATTERN_MAX);
	p->token = NEW_N(ctx->arena, struct token, s.len + 1);
	while (s.len) {
		struct token *t = &p->token[p->n++];
		size_t len = next_token(ctx->arena, s, t);

		if (p->scientific && t->kind != T_TEXT)
			return bad_pattern(ctx,
			    t->kind == T_EEEE
				? "cannot use \"EEEE\" twice"
				: "\"EEEE\" must be the last pattern used");
		TRY(note(ctx, p, t->kind));
		TRY(apply_locale(ctx, t));
		s = str_skip(s, len);
	}
	p->sign_post |= p->has_sign && p->before_sign == p->pre;
	if (p->bracket && p->own_sign)
		return bad_pattern(
		    ctx, "cannot use \"PR\" and \"MI\"/\"SG\" together");
	if (p->shifted && p->point)
		return bad_pattern(
		    ctx, "cannot use \"V\" and decimal point together");
	if (p->scientific && (p->fill || p->has_sign || p->bracket ||
				 p->mi_pl || p->roman || p->shifted))
		return err_detail(
		    bad_pattern(
			ctx, "\"EEEE\" is incompatible with other formats"),
		    "\"EEEE\" may only be used together with digit and decimal "
		    "point patterns.");
	return NULL;
}

/* ---- the number's digits ---- */

/* Lowers p->post to the digits that the type holds. */
static struct str
float_text(struct arena *a, struct val v, struct pattern *p)
{
	int digits = v.type == EX_FLOAT4 ? FLT_DIG : DBL_DIG;
	double d = v.u.d * pow(10, p->shift);
	const char *word = isnan(d) ? "NaN" : d < 0 ? "-Infinity" : "Infinity";
	int whole;

	if (v.type == EX_FLOAT4)
		d = (double)(float)d;
	whole = isfinite(d) ? snprintf(NULL, 0, "%.0f", fabs(d))
		: isnan(d)  ? 3
			    : 8;
	if (whole + p->post > digits)
		p->post = whole < digits ? digits - whole : 0;
	return str_c(isfinite(d) ? arena_printf(a, "%.*f", p->post, d) : word);
}

static struct err *
times_power_of_ten(struct arena *a, struct str x, int power, struct str *out)
{
	struct str factor;

	TRY(num_parse(a, str_c(arena_printf(a, "1e%d", power)), &factor));
	return num_mul(a, x, factor, out);
}

/* v rounded to the pattern's places, as text. */
static struct err *
number_text(struct arena *a, struct val v, struct pattern *p, struct str *out)
{
	struct str x;
	struct buf b;

	if (v.type == EX_FLOAT4 || v.type == EX_FLOAT8) {
		*out = float_text(a, v, p);
		return NULL;
	}
	x = v.type == EX_NUMERIC ? v.u.s : num_of_i64(a, v.u.i);
	if (p->shift)
		TRY(times_power_of_ten(a, x, p->shift, &x));
	TRY(num_round(a, x, p->post, &x));
	buf_init(&b, a);
	num_text(&b, x);
	*out = buf_view(&b);
	return NULL;
}

/* ---- rendering ---- */

/* Each 9, 0 and point of the pattern is a place. `cells` has one character for
 * each place: blanks, then the number without its sign. */
struct render {
	struct buf *b;
	const struct pattern *p;
	struct str cells;
	size_t shown; /* fill mode omits the cells from here on */
	size_t place;
	bool negative, after_digit, sign_done, ended;
};

/* Aligns the number at the point. One that does not fit is shown as #. */
static void
lay_out(struct render *r, struct str number)
{
	const struct pattern *p = r->p;
	size_t pre = (size_t)p->pre, len = pre + 1 + (size_t)p->post, whole = 0;
	char *cells = arena_alloc_raw(r->b->arena, len);

	r->negative = number.p[0] == '-';
	number = str_skip(number, r->negative);
	while (whole < number.len && number.p[whole] != '.')
		whole++;
	memset(cells, '#', len);
	cells[pre] = '.';
	if (whole <= pre) {
		ASSERT(pre - whole + number.len <= len);
		len = pre - whole + number.len;
		for (size_t i = 0; i < pre - whole; i++)
			cells[i] = p->zero_start >= 0 && (int)i >= p->zero_start
				       ? '0'
				       : ' ';
		memcpy(cells + pre - whole, number.p, number.len);
	}
	r->cells = str_of(cells, len);
	r->shown = p->fill && len > pre ? len : SIZE_MAX;
	while (r->shown <= len && r->shown > pre + 1 + (size_t)p->post_zeros &&
	       cells[r->shown - 1] == '0')
		r->shown--;
	/* The zero of 0.5 is a blank, unless it would leave no digit at all. */
	if (pre && number.p[0] == '0' && p->zero_start < 0 && p->post)
		cells[pre - 1] = r->shown == pre + 1 ? '0' : ' ';
}

static void
put_or_pad(struct render *r, bool wanted, char c)
{
	if (wanted || !r->p->fill)
		buf_u8(r->b, wanted ? (uint8_t)c : ' ');
}

/* The signs of S and PR adjoin the digits, wherever the pattern has them. */
static void
put_place(struct render *r, bool zero)
{
	const struct pattern *p = r->p;
	size_t at = r->place++;
	char c = at < r->cells.len ? r->cells.p[at] : '\0';
	bool omitted = at >= r->shown && !zero;

	if (!r->sign_done && c != ' ') {
		r->sign_done = true;
		if (p->has_sign)
			buf_u8(r->b, r->negative ? '-' : '+');
		else
			put_or_pad(r, r->negative, p->bracket ? '<' : '-');
	}
	r->ended = !c && !omitted;
	if (r->ended)
		return;
	if (!omitted)
		put_or_pad(r, c != ' ', c);
	r->after_digit = !omitted && c != ' ' && c != '.';
	if ((int)r->place != p->pre + p->point + p->post)
		return;
	if (p->sign_post)
		buf_u8(r->b, r->negative ? '-' : '+');
	else if (p->bracket)
		put_or_pad(r, r->negative, '>');
}

static const char *
ordinal(struct str digits, bool upper)
{
	char last = digits.p[digits.len - 1];
	bool teen = digits.len > 1 && digits.p[digits.len - 2] == '1';

	if (!teen && last == '1')
		return upper ? "ST" : "st";
	if (!teen && last == '2')
		return upper ? "ND" : "nd";
	if (!teen && last == '3')
		return upper ? "RD" : "rd";
	return upper ? "TH" : "th";
}

static void
put_roman(struct buf *b, const struct pattern *p, struct str text, bool lower)
{
	static const struct {
		int value;
		const char *digits;
	} table[] = {{1000, "M"}, {900, "CM"}, {500, "D"}, {400, "CD"},
	    {100, "C"}, {90, "XC"}, {50, "L"}, {40, "XL"}, {10, "X"}, {9, "IX"},
	    {5, "V"}, {4, "IV"}, {1, "I"}};
	char roman[16] = "";
	int64_t v;

	if (!str_i64(text, &v) || v < 1 || v > 3999) {
		buf_str(b, STR("###############"));
		return;
	}
	for (size_t i = 0; i < sizeof table / sizeof *table; i++)
		for (; v >= table[i].value; v -= table[i].value)
			strcat(roman, table[i].digits);
	for (char *c = roman; lower && *c; c++)
		*c = ex_lower(*c);
	buf_printf(b, p->fill ? "%s" : "%15s", roman);
}

static void
put_token(struct render *r, const struct token *t, struct str number)
{
	const struct pattern *p = r->p;

	switch (t->kind) {
	case T_9:
	case T_0:
	case T_POINT:
		if (!p->roman)
			put_place(r, t->kind == T_0);
		break;
	case T_COMMA:
		put_or_pad(r, r->after_digit, ',');
		break;
	case T_MINUS:
		put_or_pad(r, r->negative && !p->roman, '-');
		break;
	case T_PLUS:
		put_or_pad(r, !r->negative && !p->roman, '+');
		break;
	case T_SG:
		r->ended = p->roman;
		if (!r->ended)
			buf_u8(r->b, r->negative ? '-' : '+');
		break;
	case T_CURRENCY:
		buf_str(r->b, t->text);
		break;
	case T_TH_UPPER:
	case T_TH_LOWER:
		if (!r->negative && !p->point && !p->roman &&
		    number.len <= (size_t)p->pre)
			buf_str(r->b,
			    str_c(ordinal(number, t->kind == T_TH_UPPER)));
		break;
	case T_ROMAN_UPPER:
	case T_ROMAN_LOWER:
		put_roman(r->b, p, number, t->kind == T_ROMAN_LOWER);
		break;
	case T_TEXT:
		buf_str(r->b, t->text);
		break;
	default:
		break;
	}
}

static void
render(const struct pattern *p, struct str number, struct buf *b)
{
	struct render r = {
	    .b = b, .p = p, .sign_done = p->sign_post || p->own_sign};

	lay_out(&r, number);
	for (size_t i = 0; i < p->n && !r.ended; i++)
		put_token(&r, &p->token[i], number);
}

/* Exact for any numeric, which may lie beyond the range of a double. */
static struct err *
put_scientific_numeric(struct buf *b, struct str x, int post)
{
	struct arena *a = b->arena;
	struct cl_num parts;
	struct str mantissa;

	num_to_key(a, x, &parts);
	if (parts.digits.len > (size_t)post + 2)
		parts.digits.len = (size_t)post + 2;
	TRY(num_parse(a,
	    str_c(arena_printf(a, "0.%.*s0e1", STR_FMT(parts.digits))),
	    &mantissa));
	TRY(num_round(a, mantissa, post, &mantissa));
	buf_u8(b, parts.sign < 0 ? '-' : ' ');
	num_text(b, mantissa);
	buf_printf(b, "e%+03d", parts.sign ? parts.exp - 1 : 0);
	return NULL;
}

static struct err *
put_scientific(struct buf *b, const struct pattern *p, struct val v)
{
	bool exact = v.type == EX_NUMERIC || v.type == EX_INT8;
	double d = v.type == EX_INT4 ? (double)v.u.i : exact ? 0 : v.u.d;

	if (!isfinite(d) || (v.type == EX_NUMERIC && num_scale(v.u.s) < 0)) {
		buf_u8(b, ' ');
		for (int i = 0; i < p->pre + p->post + 5; i++)
			buf_u8(b, i == p->pre ? '.' : '#');
		return NULL;
	}
	if (exact)
		return put_scientific_numeric(b,
		    v.type == EX_INT8 ? num_of_i64(b->arena, v.u.i) : v.u.s,
		    p->post);
	buf_printf(b, "% .*e", p->post, d);
	return NULL;
}

BODY(to_char)
{
	struct pattern p;
	struct str text;
	struct buf b;

	UNUSED(n);
	TRY(parse(ctx, args[1].u.s, &p));
	buf_init(&b, ctx->arena);
	if (p.scientific) {
		TRY(put_scientific(&b, &p, args[0]));
	} else {
		if (p.roman)
			p.post = p.shift = 0;
		TRY(number_text(ctx->arena, args[0], &p, &text));
		render(&p, text, &b);
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- to_number ---- */

/* A numeral is valid if it is what to_char prints. */
static struct err *
read_roman(struct arena *a, struct str text, struct val *out)
{
	static const char letters[] = "ivxlcdm";
	static const int values[] = {1, 5, 10, 50, 100, 500, 1000};
	int sum = 0, last = 0;
	struct buf canonical;
	const char *letter;
	size_t len = 0;

	text = ex_trim(text);
	for (; len < text.len && len < 15 &&
	       (letter = memchr(letters, ex_lower(text.p[len]), 7));
	     len++) {
		int value = values[letter - letters];

		sum += last < value ? value - 2 * last : value;
		last = value;
	}
	buf_init(&canonical, a);
	put_roman(&canonical, &(struct pattern){.fill = true},
	    str_c(arena_printf(a, "%d", sum)), false);
	if (!str_ieq(buf_view(&canonical), str_of(text.p, len)))
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "invalid Roman numeral");
	ex_set_str(out, num_of_i64(a, sum));
	return NULL;
}

struct reader {
	const struct pattern *p;
	struct str s;
	struct buf
	    digits; /* begins with the sign, or a space before one is read */
	int post;   /* digits read after the point */
	bool point, digit_seen;
};

static bool
next_is(const struct reader *r, const char *set)
{
	return r->s.len && r->s.p[0] && strchr(set, r->s.p[0]);
}

static void
skip_char(struct reader *r)
{
	r->s = str_skip(r->s, ex_char_offset(r->s, 1));
}

/* Skips up to n characters that cannot be part of a number. */
static void
skip_words(struct reader *r, int n)
{
	for (; n > 0 && !next_is(r, "0123456789.,+-"); n--)
		skip_char(r);
}

static bool
take_sign(struct reader *r, const char *signs)
{
	if (!next_is(r, signs))
		return false;
	r->digits.p[0] = r->s.p[0] == '+' ? '+' : '-';
	skip_char(r);
	return true;
}

/* A digit or the point of the pattern takes one character, with a space before
 * it and a sign on either side. */
static void
take_place(struct reader *r, bool is_point)
{
	const struct pattern *p = r->p;
	bool taken = false;

	if (next_is(r, " "))
		skip_char(r);
	if (r->digits.p[0] == ' ' && !r->digit_seen && !is_point)
		(void)take_sign(r, p->bracket ? "+-<" : "+-");
	if (next_is(r, "0123456789")) {
		taken = !r->point || r->post < p->post;
		r->post += taken && r->point;
		r->digit_seen = true;
	} else if (p->point && !r->point && next_is(r, ".")) {
		taken = r->point = true;
	} else if (r->digits.p[0] == ' ' && r->digit_seen && p->mi_pl &&
		   take_sign(r, "+-")) {
		return;
	}
	if (taken)
		buf_u8(&r->digits, (uint8_t)r->s.p[0]);
	skip_char(r);
	if (taken && p->has_sign && r->digit_seen && r->digits.p[0] == ' ')
		(void)take_sign(r, "+-");
}

static void
take_token(struct reader *r, const struct token *t)
{
	switch (t->kind) {
	case T_9:
	case T_0:
	case T_POINT:
		take_place(r, t->kind == T_POINT);
		return;
	case T_COMMA:
		if (!r->p->fill && next_is(r, ","))
			skip_char(r);
		return;
	case T_MINUS:
	case T_PLUS:
	case T_SG:
		if (!take_sign(r, t->kind == T_SG     ? "+-"
				  : t->kind == T_PLUS ? "+"
						      : "-"))
			skip_words(r, 1);
		return;
	case T_CURRENCY:
		skip_words(r, 1);
		return;
	case T_TH_UPPER:
	case T_TH_LOWER:
		skip_words(r, r->p->point ? 0 : 2);
		return;
	case T_TEXT:
		r->s = str_skip(
		    r->s, ex_char_offset(r->s, ex_char_count(t->text)));
		return;
	default:
		return;
	}
}

BODY(to_number)
{
	struct arena *a = ctx->arena;
	struct pattern p;
	struct reader r = {.p = &p, .s = args[0].u.s};
	struct str x, factor;

	UNUSED(n);
	if (!args[1].u.s.len)
		return NULL;
	TRY(parse(ctx, args[1].u.s, &p));
	if (p.scientific)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "\"EEEE\" not supported for input");
	if (p.roman)
		return read_roman(a, args[0].u.s, out);
	buf_init(&r.digits, a);
	buf_u8(&r.digits, ' ');
	for (size_t i = 0; i < p.n; i++)
		take_token(&r, &p.token[i]);
	r.digits.len -= r.digits.p[r.digits.len - 1] == '.';
	TRY(num_parse(a, buf_view(&r.digits), &x));
	TRY(num_typmod(a, x, ((p.pre + r.post) << 16 | r.post) + 4, &x));
	if (p.shifted) {
		TRY(num_power(
		    a, num_of_i64(a, 10), num_of_i64(a, -p.shift), &factor));
		TRY(num_mul(a, x, factor, &x));
	}
	ex_set_str(out, x);
	return NULL;
}

#define TXT EX_TEXT

static const struct ex_func funcs[] = {
    FN_STABLE(1773, "to_char", to_char, TXT, EX_INT4, TXT),
    FN_STABLE(1774, "to_char", to_char, TXT, EX_INT8, TXT),
    FN_STABLE(1772, "to_char", to_char, TXT, EX_NUMERIC, TXT),
    FN_STABLE(1775, "to_char", to_char, TXT, EX_FLOAT4, TXT),
    FN_STABLE(1776, "to_char", to_char, TXT, EX_FLOAT8, TXT),
    FN_STABLE(1777, "to_number", to_number, EX_NUMERIC, TXT, TXT),
};
EX_FUNCS(ex_funcs_tochar_num);
