/* Text: cutting, padding, searching, case.  Case mapping follows the default
 * collation C: ASCII only, as PostgreSQL's does there. */
#include "base/ascii.h"
#include "base/guard.h"
#include "base/guard_copy.h"
#include "expr/func_int.h"
#include "expr/text/text_int.h"
#include "expr/text/utf8_ctype.h"

BODY(text_length)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, (int64_t)ex_char_count(args[0].u.s));
	return NULL;
}

/* char(n): blanks at the end do not count. */
BODY(bpchar_length)
{
	struct str s = args[0].u.s;

	UNUSED(ctx);
	UNUSED(n);
	while (s.len && s.p[s.len - 1] == ' ')
		s.len--;
	ex_set_int(out, (int64_t)ex_char_count(s));
	return NULL;
}

BODY(text_octets)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, (int64_t)args[0].u.s.len);
	return NULL;
}

BODY(text_bits)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, (int64_t)args[0].u.s.len * 8);
	return NULL;
}

BODY(text_cat)
{
	struct str x = args[0].u.s, y = args[1].u.s;
	char *p;

	UNUSED(n);
	TRY(ex_room(ctx, x.len + y.len));
	p = arena_alloc_raw(ctx->arena, x.len + y.len + 1);
	(void)guard_copy(p, x);
	(void)guard_copy(p + x.len, y);
	ex_set_str(out, str_of(p, x.len + y.len));
	return NULL;
}

static struct err *
map_case(
    const struct ex_ctx *ctx, struct str s, char (*to)(char), struct val *out)
{
	char *p;

	TRY(ex_room(ctx, s.len));
	p = arena_alloc_raw(ctx->arena, s.len + 1);
	for (size_t i = 0; i < s.len; i++) {
		guard_poll();
		p[i] = to(s.p[i]);
	}
	ex_set_str(out, str_of(p, s.len));
	return NULL;
}

BODY(text_lower)
{
	UNUSED(n);
	return map_case(ctx, args[0].u.s, ex_lower, out);
}

BODY(text_upper)
{
	UNUSED(n);
	return map_case(ctx, args[0].u.s, ex_upper, out);
}

static bool
is_alnum(char c)
{
	c = ex_lower(c);
	return (c >= 'a' && c <= 'z') || ascii_is_digit(c);
}

BODY(text_initcap)
{
	struct str s = args[0].u.s;
	bool in_word = false;
	char *p;

	UNUSED(n);
	TRY(ex_room(ctx, s.len));
	p = arena_alloc_raw(ctx->arena, s.len + 1);
	for (size_t i = 0; i < s.len; i++) {
		guard_poll();
		p[i] = in_word ? ex_lower(s.p[i]) : ex_upper(s.p[i]);
		in_word = is_alnum(s.p[i]);
	}
	ex_set_str(out, str_of(p, s.len));
	return NULL;
}

static struct err *
set_mapped(const struct ex_ctx *ctx, const struct buf *b, struct val *out)
{
	ex_set_str(out, buf_view(b));
	return b->len > EX_VALUE_MAX ? ex_room(ctx, b->len) : NULL;
}

static struct err *
map_utf8(const struct ex_ctx *ctx, struct str s, uint32_t (*to)(uint32_t),
    struct val *out)
{
	struct buf b;

	TRY(ex_room(ctx, s.len));
	buf_init(&b, ctx->arena);
	ex_utf8_map(&b, s, to);
	return set_mapped(ctx, &b, out);
}

BODY(utf8_lower)
{
	return ex_is_ascii(args[0].u.s)
		   ? text_lower(ctx, args, n, out)
		   : map_utf8(ctx, args[0].u.s, ex_utf8_lower, out);
}

BODY(utf8_upper)
{
	return ex_is_ascii(args[0].u.s)
		   ? text_upper(ctx, args, n, out)
		   : map_utf8(ctx, args[0].u.s, ex_utf8_upper, out);
}

BODY(utf8_initcap)
{
	struct str s = args[0].u.s;
	bool in_word = false;
	struct buf b;

	UNUSED(n);
	TRY(ex_room(ctx, s.len));
	buf_init(&b, ctx->arena);
	while (s.len) {
		uint32_t c = ex_char_first(s);
		uint8_t *to = buf_reserve(&b, 4);

		guard_poll();
		b.len += ex_utf8_map_next(
		    &s, in_word ? ex_utf8_lower : ex_utf8_upper, to);
		in_word = ex_utf8_class(c) >= EX_UTF8_DIGIT;
	}
	return set_mapped(ctx, &b, out);
}

/* ---- parts ---- */

/* Characters start .. start + count - 1, counted from 1; start may be below 1,
 * and then eats into count. */
static struct err *
substring(const struct ex_ctx *ctx, struct str s, int64_t start,
    const int64_t *count, struct val *out)
{
	int64_t end = INT64_MAX;
	size_t from, len;

	if (count) {
		if (*count < 0)
			return ERR(ctx->arena, ERRCODE_SUBSTRING_ERROR,
			    "negative substring length not allowed");
		end = start + *count; /* both are integers: no overflow */
	}
	if (start < 1)
		start = 1;
	if (end <= start) {
		ex_set_str(out, STR(""));
		return NULL;
	}
	from = ex_char_offset(s, (size_t)start - 1);
	s = str_skip(s, from);
	len =
	    end == INT64_MAX ? s.len : ex_char_offset(s, (size_t)(end - start));
	ex_set_str(out, str_of(s.p, len));
	return NULL;
}

BODY(text_substr)
{
	return substring(
	    ctx, args[0].u.s, args[1].u.i, n > 2 ? &args[2].u.i : NULL, out);
}

BODY(text_left)
{
	struct str s = args[0].u.s;
	int64_t k = args[1].u.i;

	UNUSED(ctx);
	UNUSED(n);
	if (k < 0)
		k += (int64_t)ex_char_count(s);
	ex_set_str(out, str_of(s.p, k <= 0 ? 0 : ex_char_offset(s, (size_t)k)));
	return NULL;
}

BODY(text_right)
{
	struct str s = args[0].u.s;
	int64_t k = args[1].u.i;

	UNUSED(ctx);
	UNUSED(n);
	k = k < 0 ? -k : (int64_t)ex_char_count(s) - k;
	ex_set_str(out, str_skip(s, k <= 0 ? 0 : ex_char_offset(s, (size_t)k)));
	return NULL;
}

BODY(text_strpos)
{
	size_t at = ex_find(args[0].u.s, args[1].u.s, 0);

	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, at == SIZE_MAX ? 0
				       : 1 + (int64_t)ex_char_count(
						 str_of(args[0].u.s.p, at)));
	return NULL;
}

BODY(text_starts_with)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(out, str_has_prefix(args[0].u.s, args[1].u.s));
	return NULL;
}

/* The operators ~<~ and its like compare bytes under every collation. */
#define BYTE_ORDER_TEST(fname, op)                                             \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out, str_cmp(args[0].u.s, args[1].u.s) op 0);      \
		return NULL;                                                   \
	}
BYTE_ORDER_TEST(pattern_lt, <)
BYTE_ORDER_TEST(pattern_le, <=)
BYTE_ORDER_TEST(pattern_ge, >=)
BYTE_ORDER_TEST(pattern_gt, >)

static size_t
count_parts(struct str s, struct str sep)
{
	size_t parts = 1, at = 0;

	while ((at = ex_find(s, sep, at)) != SIZE_MAX) {
		parts++;
		at += sep.len;
	}
	return parts;
}

BODY(text_split_part)
{
	struct str s = args[0].u.s, sep = args[1].u.s;
	int64_t k = args[2].u.i;

	UNUSED(n);
	if (k == 0)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "field position must not be zero");
	ex_set_str(out, STR(""));
	if (!s.len)
		return NULL;
	if (!sep.len) {
		if (k == 1 || k == -1)
			out->u.s = s;
		return NULL;
	}
	if (k < 0)
		k += (int64_t)count_parts(s, sep) + 1;
	for (; k > 0; k--) {
		size_t at = ex_find(s, sep, 0);

		if (k == 1)
			out->u.s = at == SIZE_MAX ? s : str_of(s.p, at);
		if (at == SIZE_MAX)
			break;
		s = str_skip(s, at + sep.len);
	}
	return NULL;
}

/* ---- trimming ---- */

#define PAGE_BITS 10
#define PAGES     (1u << (21 - PAGE_BITS)) /* four bytes encode 21 bits */
#define FEW       16

/* Maps characters to numbers in constant time; 0 stands for absent. The first
 * few characters beyond ASCII are in a list, so that most maps allocate
 * nothing. */
struct char_map {
	struct arena *arena;
	uint32_t ascii[128];
	uint32_t n_few, few[FEW], few_values[FEW];
	uint32_t **pages;
};

/* The entry of the first character of s. Without `add` it may be NULL. */
static uint32_t *
map_entry(struct char_map *m, struct str s, bool add)
{
	uint32_t c = (uint8_t)s.p[0], **page;

	if (c < 128)
		return &m->ascii[c];
	c = ex_char_first(s);
	for (uint32_t i = 0; i < m->n_few; i++)
		if (m->few[i] == c)
			return &m->few_values[i];
	if (!add && (!m->pages || !m->pages[c >> PAGE_BITS]))
		return NULL;
	if (m->n_few < FEW) {
		m->few[m->n_few] = c;
		return &m->few_values[m->n_few++];
	}
	if (!m->pages)
		m->pages = NEW_N(m->arena, uint32_t *, PAGES);
	page = &m->pages[c >> PAGE_BITS];
	if (!*page)
		*page = NEW_N(m->arena, uint32_t, 1u << PAGE_BITS);
	return &(*page)[c & ((1u << PAGE_BITS) - 1)];
}

static uint32_t
map_get(struct char_map *m, struct str s)
{
	const uint32_t *entry = map_entry(m, s, false);

	return entry ? *entry : 0;
}

/* Maps each character of `from` to 1 plus the offset of its counterpart in
 * `to`, or of the end of `to`. The first occurrence counts. */
static void
map_fill(struct char_map *m, struct str from, struct str to)
{
	for (size_t at = 0; from.len;
	     from = str_skip(from, ex_char_len(from))) {
		uint32_t *entry = map_entry(m, from, true);

		guard_poll();
		if (!*entry)
			*entry = (uint32_t)at + 1;
		if (at < to.len)
			at += ex_char_len(str_skip(to, at));
	}
}

static struct err *
trim(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    bool sides[2], struct val *out)
{
	struct char_map set = {.arena = ctx->arena};
	struct str s = args[0].u.s;

	map_fill(&set, n > 1 ? args[1].u.s : STR(" "), STR(""));
	while (sides[0] && s.len && map_get(&set, s)) {
		guard_poll();
		s = str_skip(s, ex_char_len(s));
	}
	while (sides[1] && s.len) {
		size_t start = s.len - 1;

		guard_poll();
		while (start && s.len - start < 4 &&
		       ((uint8_t)s.p[start] & 0xc0) == 0x80)
			start--;
		if (!map_get(&set, str_skip(s, start)))
			break;
		s.len = start;
	}
	ex_set_str(out, s);
	return NULL;
}

BODY(text_ltrim)
{
	return trim(ctx, args, n, (bool[2]){true, false}, out);
}

BODY(text_rtrim)
{
	return trim(ctx, args, n, (bool[2]){false, true}, out);
}

BODY(text_btrim)
{
	return trim(ctx, args, n, (bool[2]){true, true}, out);
}

/* ---- padding and repeating ---- */

/* `chars` characters of fill, repeated from its start. */
static void
put_fill(struct buf *b, struct str fill, size_t chars)
{
	struct str rest = fill;

	for (; chars; chars--) {
		size_t len = ex_char_len(rest);

		guard_poll();
		buf_put(b, rest.p, len);
		rest = str_skip(rest, len);
		if (!rest.len)
			rest = fill;
	}
}

static struct err *
pad(const struct ex_ctx *ctx, const struct val *args, uint32_t n, bool left,
    struct val *out)
{
	struct str s = args[0].u.s, fill = n > 2 ? args[2].u.s : STR(" ");
	size_t want = args[1].u.i < 0 ? 0 : (size_t)args[1].u.i;
	size_t have = ex_char_count(s), missing;
	struct buf b;

	if (have >= want || !fill.len) {
		ex_set_str(out, str_of(s.p, ex_char_offset(s, want)));
		return NULL;
	}
	missing = want - have;
	TRY(ex_room(ctx, s.len + missing * (fill.len < 4 ? fill.len : 4)));
	buf_init(&b, ctx->arena);
	if (left)
		put_fill(&b, fill, missing);
	buf_str(&b, s);
	if (!left)
		put_fill(&b, fill, missing);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(text_lpad)
{
	return pad(ctx, args, n, true, out);
}

BODY(text_rpad)
{
	return pad(ctx, args, n, false, out);
}

BODY(text_repeat)
{
	struct str s = args[0].u.s;
	size_t times = args[1].u.i < 0 ? 0 : (size_t)args[1].u.i, len;
	char *p;

	UNUSED(n);
	if (!s.len)
		times = 0;
	if (__builtin_mul_overflow(s.len, times, &len))
		len = SIZE_MAX;
	TRY(ex_room(ctx, len));
	p = arena_alloc_raw(ctx->arena, len + 1);
	for (size_t at = 0, step; at < len; at += step) {
		guard_poll();
		step = s.len < len - at ? s.len : len - at;
		memcpy(p + at, s.p, step);
		/* A short text is copied in ever longer runs. */
		if (at < 4096)
			s = str_of(p, at + step);
	}
	ex_set_str(out, str_of(p, len));
	return NULL;
}

BODY(text_reverse)
{
	struct str s = args[0].u.s;
	char *p;
	size_t at = s.len;

	UNUSED(n);
	TRY(ex_room(ctx, s.len));
	p = arena_alloc_raw(ctx->arena, s.len + 1);
	ex_set_str(out, str_of(p, s.len));
	while (s.len) {
		size_t len = ex_char_len(s);

		guard_poll();
		at -= len;
		memcpy(p + at, s.p, len);
		s = str_skip(s, len);
	}
	return NULL;
}

/* ---- replacing ---- */

BODY(text_replace)
{
	struct str s = args[0].u.s, from = args[1].u.s, to = args[2].u.s;
	struct buf b;
	size_t at;

	UNUSED(n);
	ex_set_str(out, s);
	if (!from.len || ex_find(s, from, 0) == SIZE_MAX)
		return NULL;
	buf_init(&b, ctx->arena);
	while ((at = ex_find(s, from, 0)) != SIZE_MAX) {
		TRY(ex_room(ctx, b.len + s.len + to.len));
		buf_put(&b, s.p, at);
		buf_str(&b, to);
		s = str_skip(s, at + from.len);
	}
	buf_str(&b, s);
	out->u.s = buf_view(&b);
	return NULL;
}

BODY(text_translate)
{
	struct str s = args[0].u.s, to = args[2].u.s;
	struct char_map map = {.arena = ctx->arena};
	struct buf b;

	UNUSED(n);
	map_fill(&map, args[1].u.s, to);
	buf_init(&b, ctx->arena);
	while (s.len && b.len <= EX_VALUE_MAX) {
		uint32_t at = map_get(&map, s);
		struct str c = at ? str_skip(to, at - 1) : s;

		guard_poll();
		if (c.len)
			buf_put(&b, c.p, ex_char_len(c));
		s = str_skip(s, ex_char_len(s));
	}
	TRY(ex_room(ctx, b.len));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(text_overlay)
{
	struct str s = args[0].u.s, new = args[1].u.s;
	int64_t from = args[2].u.i, after;
	int64_t len = n > 3 ? args[3].u.i : (int64_t)ex_char_count(new);
	struct val head, tail;
	int64_t head_len = from - 1;
	struct buf b;

	if (from <= 0)
		return ERR(ctx->arena, ERRCODE_SUBSTRING_ERROR,
		    "negative substring length not allowed");
	after = from + len;
	if (after > INT32_MAX || after < INT32_MIN)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "integer out of range");
	TRY(substring(ctx, s, 1, &head_len, &head));
	TRY(substring(ctx, s, after, NULL, &tail));
	TRY(ex_room(ctx, head.u.s.len + new.len + tail.u.s.len));
	buf_init(&b, ctx->arena);
	buf_str(&b, head.u.s);
	buf_str(&b, new);
	buf_str(&b, tail.u.s);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- code points and numbers ---- */

BODY(text_ascii)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, ex_char_first(args[0].u.s));
	return NULL;
}

BODY(text_chr)
{
	int64_t c = args[0].u.i;
	struct buf b;

	UNUSED(n);
	if (c < 0)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "character number must be positive");
	if (c == 0)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "null character not permitted");
	if (c > 0x10ffff)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "requested character too large for encoding: %u",
		    (unsigned)c);
	if (c >= 0xd800 && c <= 0xdfff)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "requested character not valid for encoding: %u",
		    (unsigned)c);
	buf_init(&b, ctx->arena);
	ex_char_put(&b, (uint32_t)c);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(text_to_hex)
{
	uint64_t v = args[0].type == EX_INT4 ? (uint32_t)args[0].u.i
					     : (uint64_t)args[0].u.i;

	UNUSED(n);
	ex_set_str(out,
	    str_c(arena_printf(ctx->arena, "%llx", (unsigned long long)v)));
	return NULL;
}

/* The two's complement of v, with `bits` bits in each digit. */
static struct str
binary_digits(struct arena *a, struct val v, int bits)
{
	uint64_t rest = v.type == EX_INT4 ? (uint32_t)v.u.i : (uint64_t)v.u.i;
	char text[64];
	size_t at = sizeof text;

	do
		text[--at] = (char)('0' + (rest & ((1u << bits) - 1)));
	while (rest >>= bits);
	return arena_str(a, str_of(text + at, sizeof text - at));
}

BODY(text_to_bin)
{
	UNUSED(n);
	ex_set_str(out, binary_digits(ctx->arena, args[0], 1));
	return NULL;
}

BODY(text_to_oct)
{
	UNUSED(n);
	ex_set_str(out, binary_digits(ctx->arena, args[0], 3));
	return NULL;
}

#define TXT EX_TEXT
#define I4  EX_INT4

static const struct ex_func funcs[] = {
    FN_ROBUST(1317, "length", text_length, I4, TXT),
    FN(1257, "textlen", text_length, I4, TXT),
    FN_ROBUST(1381, "char_length", text_length, I4, TXT),
    FN(1369, "character_length", text_length, I4, TXT),
    FN_ROBUST(1318, "length", bpchar_length, I4, EX_BPCHAR),
    FN_ROBUST(1372, "char_length", bpchar_length, I4, EX_BPCHAR),
    FN(1367, "character_length", bpchar_length, I4, EX_BPCHAR),
    FN(1374, "octet_length", text_octets, I4, TXT),
    FN(1375, "octet_length", text_octets, I4, EX_BPCHAR),
    FN(720, "octet_length", text_octets, I4, EX_BYTEA),
    FN_ROBUST(2010, "length", text_octets, I4, EX_BYTEA),
    FN(1811, "bit_length", text_bits, I4, TXT),
    FN(1810, "bit_length", text_bits, I4, EX_BYTEA),
    FN_IS(EX_LENGTH_LIMIT, 1258, "textcat", text_cat, TXT, TXT, TXT),
    FN_ROBUST(2011, "byteacat", text_cat, EX_BYTEA, EX_BYTEA, EX_BYTEA),
    FN_CASED(EX_INFALLIBLE, 870, "lower", text_lower, utf8_lower, TXT, TXT),
    /* The binder replaces it where the collation's provider can fold. */
    FN_CASED(0, 6412, "casefold", text_lower, utf8_lower, TXT, TXT),
    FN_CASED(EX_INFALLIBLE, 871, "upper", text_upper, utf8_upper, TXT, TXT),
    FN_CASED(0, 872, "initcap", text_initcap, utf8_initcap, TXT, TXT),
    FN_IS(EX_CHECKS_LAST, 936, "substring", text_substr, TXT, TXT, I4, I4),
    FN_IS(EX_CHECKS_LAST, 937, "substring", text_substr, TXT, TXT, I4),
    FN_IS(EX_CHECKS_LAST, 877, "substr", text_substr, TXT, TXT, I4, I4),
    FN_IS(EX_CHECKS_LAST, 883, "substr", text_substr, TXT, TXT, I4),
    FN_ROBUST(3060, "left", text_left, TXT, TXT, I4),
    FN_ROBUST(3061, "right", text_right, TXT, TXT, I4),
    FN_ROBUST(849, "position", text_strpos, I4, TXT, TXT),
    FN_ROBUST(868, "strpos", text_strpos, I4, TXT, TXT),
    FN_IS(EX_INFALLIBLE, 3696, "starts_with", text_starts_with, EX_BOOL, TXT,
	TXT),
    FN_IS(
	EX_CHECKS_LAST, 2088, "split_part", text_split_part, TXT, TXT, TXT, I4),
    FN_ROBUST(881, "ltrim", text_ltrim, TXT, TXT),
    FN_ROBUST(875, "ltrim", text_ltrim, TXT, TXT, TXT),
    FN_ROBUST(882, "rtrim", text_rtrim, TXT, TXT),
    FN_ROBUST(876, "rtrim", text_rtrim, TXT, TXT, TXT),
    FN_ROBUST(885, "btrim", text_btrim, TXT, TXT),
    FN_ROBUST(884, "btrim", text_btrim, TXT, TXT, TXT),
    FN(879, "lpad", text_lpad, TXT, TXT, I4),
    FN(873, "lpad", text_lpad, TXT, TXT, I4, TXT),
    FN(880, "rpad", text_rpad, TXT, TXT, I4),
    FN(874, "rpad", text_rpad, TXT, TXT, I4, TXT),
    FN(1622, "repeat", text_repeat, TXT, TXT, I4),
    FN(3062, "reverse", text_reverse, TXT, TXT),
    FN_ROBUST(2087, "replace", text_replace, TXT, TXT, TXT, TXT),
    FN(878, "translate", text_translate, TXT, TXT, TXT, TXT),
    FN(1404, "overlay", text_overlay, TXT, TXT, TXT, I4, I4),
    FN(1405, "overlay", text_overlay, TXT, TXT, TXT, I4),
    FN(1620, "ascii", text_ascii, I4, TXT),
    FN(1621, "chr", text_chr, TXT, I4),
    FN(2089, "to_hex", text_to_hex, TXT, I4),
    FN(2090, "to_hex", text_to_hex, TXT, EX_INT8),
    FN_ROBUST(6330, "to_bin", text_to_bin, TXT, I4),
    FN_ROBUST(6331, "to_bin", text_to_bin, TXT, EX_INT8),
    FN_ROBUST(6332, "to_oct", text_to_oct, TXT, I4),
    FN_ROBUST(6333, "to_oct", text_to_oct, TXT, EX_INT8),
    FN(2160, "text_pattern_lt", pattern_lt, EX_BOOL, TXT, TXT),
    FN(2161, "text_pattern_le", pattern_le, EX_BOOL, TXT, TXT),
    FN(2163, "text_pattern_ge", pattern_ge, EX_BOOL, TXT, TXT),
    FN(2164, "text_pattern_gt", pattern_gt, EX_BOOL, TXT, TXT),
};
static const struct ex_op ops[] = {
    {"~<~", TXT, TXT, 2160},
    {"~<=~", TXT, TXT, 2161},
    {"~>=~", TXT, TXT, 2163},
    {"~>~", TXT, TXT, 2164},
};
EX_AREA(ex_funcs_text, EX_WITH(ops));
