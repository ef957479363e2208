/* Unicode normalization and escapes, and conversions between encodings. */
#include <unicode/uchar.h>
#include <unicode/unorm2.h>

#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/text/charset.h"
#include "expr/text/text_int.h"

/* ---- normalization ---- */

/* ICU supplies the data of single characters, and the steps of Unicode's annex
 * 15 run here. ICU's own loop cannot be interrupted, and its time grows with
 * the square of the number of marks on one character. */
struct normalizer {
	const UNormalizer2 *form;
	bool composes;
	struct buf out, spare;
	/* The latest starter and its marks, each with its combining class. */
	uint32_t *run;
	uint32_t n, cap;
};

#define CLASS_SHIFT       24
#define CLASS(x)          ((x) >> CLASS_SHIFT)
#define CODE(x)           ((x) & ((1u << CLASS_SHIFT) - 1))
#define DECOMPOSITION_MAX 32

static struct err *
choose_form(const struct ex_ctx *ctx, struct str name, struct normalizer *z)
{
	UErrorCode status = U_ZERO_ERROR;

	if (str_ieq(name, STR("NFC")) || str_ieq(name, STR("NFD")))
		z->form = unorm2_getNFCInstance(&status);
	else if (str_ieq(name, STR("NFKC")) || str_ieq(name, STR("NFKD")))
		z->form = unorm2_getNFKCInstance(&status);
	if (!z->form)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid normalization form: %.*s", STR_FMT(name));
	z->composes = ex_upper(name.p[name.len - 1]) == 'C';
	return NULL;
}

/* A counting sort, which keeps the order within a class. */
static void
sort_marks(struct normalizer *z)
{
	uint32_t *copy = buf_reserve(&z->spare, z->n * sizeof *copy);
	uint32_t start[257] = {0};

	for (uint32_t i = 0; i < z->n; i++) {
		guard_poll();
		copy[i] = z->run[i];
		start[CLASS(copy[i]) + 1]++;
	}
	for (size_t i = 1; i < 256; i++)
		start[i] += start[i - 1];
	for (uint32_t i = 0; i < z->n; i++) {
		guard_poll();
		z->run[start[CLASS(copy[i])]++] = copy[i];
	}
}

/* Merges c into the starter of the run, if the two have a composite. */
static bool
compose(struct normalizer *z, uint32_t c)
{
	UChar32 both;

	if (!z->composes || c < 0x80 || CLASS(z->run[0]))
		return false;
	both = unorm2_composePair(z->form, (UChar32)z->run[0], (UChar32)c);
	if (both >= 0)
		z->run[0] = (uint32_t)both;
	return both >= 0;
}

static void
finish_marks(struct normalizer *z)
{
	uint32_t kept = 1;

	if (z->n < 2)
		return;
	for (uint32_t i = 1; i < z->n; i++)
		if (CLASS(z->run[i - 1]) > CLASS(z->run[i]))
			sort_marks(z);
	/* A mark that stays blocks the later ones of its class. */
	for (uint32_t i = 1; i < z->n; i++) {
		guard_poll();
		if (CLASS(z->run[kept - 1]) == CLASS(z->run[i]) ||
		    !compose(z, CODE(z->run[i])))
			z->run[kept++] = z->run[i];
	}
	z->n = kept;
}

static void
write_run(struct normalizer *z)
{
	for (uint32_t i = 0; i < z->n; i++) {
		guard_poll();
		ex_char_put(&z->out, CODE(z->run[i]));
	}
	z->n = 0;
}

static void
add_decomposed(struct normalizer *z, uint32_t c)
{
	uint32_t combining =
	    c < 0x80 ? 0 : unorm2_getCombiningClass(z->form, (UChar32)c);

	if (!combining) {
		finish_marks(z);
		if (z->n == 1 && compose(z, c))
			return;
		write_run(z);
	}
	z->run = arena_more(z->out.arena, z->run, z->n, &z->cap, sizeof c);
	z->run[z->n++] = combining << CLASS_SHIFT | c;
}

static void
add_char(struct normalizer *z, uint32_t c)
{
	UErrorCode status = U_ZERO_ERROR;
	UChar parts[DECOMPOSITION_MAX];
	int32_t n = -1;

	if (c >= 0x80)
		n = unorm2_getDecomposition(
		    z->form, (UChar32)c, parts, DECOMPOSITION_MAX, &status);
	ASSERT(U_SUCCESS(status));
	if (n < 0)
		add_decomposed(z, c);
	for (int32_t i = 0; i < n;) {
		UChar32 part;

		U16_NEXT(parts, i, n, part);
		add_decomposed(z, (uint32_t)part);
	}
}

BODY(normalize)
{
	struct normalizer z = {0};
	struct str s = args[0].u.s;

	UNUSED(n);
	TRY(choose_form(ctx, args[1].u.s, &z));
	buf_init(&z.out, ctx->arena);
	buf_init(&z.spare, ctx->arena);
	while (s.len && z.out.len <= EX_VALUE_MAX) {
		guard_poll();
		add_char(&z, ex_char_first(s));
		s = str_skip(s, ex_char_len(s));
	}
	finish_marks(&z);
	write_run(&z);
	ex_set_str(out, buf_view(&z.out));
	return ex_room(ctx, z.out.len);
}

BODY(is_normalized)
{
	struct val normal = val_null(EX_TEXT);

	TRY(normalize(ctx, args, n, &normal));
	ex_set_bool(out, str_eq(normal.u.s, args[0].u.s));
	return NULL;
}

/* ---- unistr ---- */

/* Reads \XXXX, \+XXXXXX, \uXXXX or \UXXXXXXXX. */
static struct err *
take_escape(const struct ex_ctx *ctx, struct str *s, uint32_t *out)
{
	char mark = s->len > 1 ? s->p[1] : '0';
	size_t from = mark == '+' || mark == 'u' || mark == 'U' ? 2 : 1;
	size_t to = from + (mark == '+' ? 6 : mark == 'U' ? 8 : 4);

	*out = 0;
	for (size_t i = from; i < to; i++) {
		if (i >= s->len || str_hex_digit(s->p[i]) < 0)
			return err_hint(ERR(ctx->arena, ERRCODE_SYNTAX_ERROR,
					    "invalid Unicode escape"),
			    "Unicode escapes must be \\XXXX, \\+XXXXXX, "
			    "\\uXXXX, or \\UXXXXXXXX.");
		*out = *out << 4 | (uint32_t)str_hex_digit(s->p[i]);
	}
	*s = str_skip(*s, to);
	if (*out == 0 || *out > 0x10ffff)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid Unicode code point: %04X", *out);
	return NULL;
}

static bool
sees_escape(struct str s)
{
	return str_has_prefix(s, STR("\\")) && !str_has_prefix(s, STR("\\\\"));
}

BODY(unistr)
{
	struct str s = args[0].u.s;
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	while (s.len) {
		uint32_t c, low = 0;

		guard_poll();
		if (!sees_escape(s)) {
			buf_u8(&b, (uint8_t)s.p[0]);
			s = str_skip(s, s.p[0] == '\\' ? 2 : 1);
			continue;
		}
		TRY(take_escape(ctx, &s, &c));
		if (U16_IS_LEAD(c) && sees_escape(s))
			TRY(take_escape(ctx, &s, &low));
		if (U16_IS_TRAIL(low))
			c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
		if (U_IS_SURROGATE(c))
			return ERR(ctx->arena, ERRCODE_SYNTAX_ERROR,
			    "invalid Unicode surrogate pair");
		ex_char_put(&b, c);
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- encodings ---- */

/* Converts *s from the named encoding to UTF-8, or the other way. */
static struct err *
recode(const struct ex_ctx *ctx, struct str name, bool decode, struct str *s)
{
	const struct ex_charset *c = ex_charset_find(name);

	if (!c)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid %s encoding name \"%.*s\"",
		    decode ? "source" : "destination", STR_FMT(name));
	TRY(ex_charset_usable(ctx->arena, c));
	TRY((decode ? ex_charset_decode : ex_charset_encode)(
	    ctx->arena, c, *s, s));
	return ex_room(ctx, s->len);
}

BODY(convert_from)
{
	UNUSED(n);
	ex_set_str(out, args[0].u.s);
	return recode(ctx, args[1].u.s, true, &out->u.s);
}

BODY(convert_to)
{
	UNUSED(n);
	ex_set_str(out, args[0].u.s);
	return recode(ctx, args[1].u.s, false, &out->u.s);
}

BODY(convert)
{
	TRY(convert_from(ctx, args, n, out));
	return recode(ctx, args[2].u.s, false, &out->u.s);
}

BODY(encoded_length)
{
	struct val text = val_null(EX_TEXT);

	if (!ex_charset_find(args[1].u.s))
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid encoding name \"%.*s\"", STR_FMT(args[1].u.s));
	TRY(convert_from(ctx, args, n, &text));
	ex_set_int(out, (int64_t)ex_char_count(text.u.s));
	return NULL;
}

/* ---- the version of Unicode, which is ICU's ---- */

BODY(unicode_version)
{
	UVersionInfo v;

	UNUSED(args);
	UNUSED(n);
	u_getUnicodeVersion(v);
	ex_set_str(out, str_c(arena_printf(ctx->arena, "%d.%d", v[0], v[1])));
	return NULL;
}

BODY(unicode_assigned)
{
	struct str s = args[0].u.s;

	UNUSED(ctx);
	UNUSED(n);
	while (s.len && u_charType((UChar32)ex_char_first(s)) != U_UNASSIGNED) {
		guard_poll();
		s = str_skip(s, ex_char_len(s));
	}
	ex_set_bool(out, !s.len);
	return NULL;
}

#define TXT EX_TEXT
#define BYT EX_BYTEA

static const struct ex_func funcs[] = {
    {FN_HEAD(4350, "normalize", TXT, TXT, TXT), .fn = normalize, .strict = true,
	FN_DEFAULTS("NFC")},
    {FN_HEAD(4351, "is_normalized", EX_BOOL, TXT, TXT), .fn = is_normalized,
	.strict = true, FN_DEFAULTS("NFC")},
    FN(6198, "unistr", unistr, TXT, TXT),
    /* Gateways and nodes can have different versions of ICU. */
    FN_STABLE(4549, "unicode_version", unicode_version, TXT),
    FN_STABLE(6099, "icu_unicode_version", unicode_version, TXT),
    FN_STABLE(6105, "unicode_assigned", unicode_assigned, EX_BOOL, TXT),
    FN(1714, "convert_from", convert_from, TXT, BYT, EX_NAME),
    FN(1717, "convert_to", convert_to, BYT, TXT, EX_NAME),
    FN_STABLE(1813, "convert", convert, BYT, BYT, EX_NAME, EX_NAME),
    FN_STABLE_IS(
	EX_ROBUST, 1713, "length", encoded_length, EX_INT4, BYT, EX_NAME),
};
EX_FUNCS(ex_funcs_unicode);
