/* Unicode normalization and escapes, and conversions between encodings. */
#include <unicode/unorm2.h>

#include "expr/func_int.h"
#include "expr/text/charset.h"
#include "expr/text/text_int.h"

/* ---- normalization ---- */

static struct err *
normalizer_of(
    const struct ex_ctx *ctx, struct str form, const UNormalizer2 **out)
{
	UErrorCode status = U_ZERO_ERROR;

	*out = str_ieq(form, STR("NFC"))    ? unorm2_getNFCInstance(&status)
	       : str_ieq(form, STR("NFD"))  ? unorm2_getNFDInstance(&status)
	       : str_ieq(form, STR("NFKC")) ? unorm2_getNFKCInstance(&status)
	       : str_ieq(form, STR("NFKD")) ? unorm2_getNFKDInstance(&status)
					    : NULL;
	return *out ? NULL
		    : ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			  "invalid normalization form: %.*s", STR_FMT(form));
}

BODY(normalize)
{
	UErrorCode status = U_ZERO_ERROR;
	const UNormalizer2 *form;
	struct ex_utf16 from, to;

	UNUSED(n);
	TRY(normalizer_of(ctx, args[1].u.s, &form));
	TRY(ex_room(ctx, args[0].u.s.len));
	from = ex_utf16_of(ctx->arena, args[0].u.s);
	to.len = unorm2_normalize(form, from.p, from.len, NULL, 0, &status);
	TRY(ex_room(ctx, (size_t)to.len));
	to.p = NEW_N(ctx->arena, UChar, (size_t)to.len + 1);
	status = U_ZERO_ERROR;
	unorm2_normalize(form, from.p, from.len, to.p, to.len + 1, &status);
	if (U_FAILURE(status))
		return ERR(ctx->arena, ERRCODE_INTERNAL_ERROR,
		    "normalization failed: %s", u_errorName(status));
	ex_set_str(out, ex_utf16_text(ctx->arena, to));
	return NULL;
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

#define TXT EX_TEXT
#define BYT EX_BYTEA

static const struct ex_func funcs[] = {
    {FN_HEAD(4350, "normalize", TXT, TXT, TXT), .fn = normalize, .strict = true,
	FN_DEFAULTS("NFC")},
    {FN_HEAD(4351, "is_normalized", EX_BOOL, TXT, TXT), .fn = is_normalized,
	.strict = true, FN_DEFAULTS("NFC")},
    FN(6198, "unistr", unistr, TXT, TXT),
    FN(1714, "convert_from", convert_from, TXT, BYT, EX_NAME),
    FN(1717, "convert_to", convert_to, BYT, TXT, EX_NAME),
    FN_STABLE(1813, "convert", convert, BYT, BYT, EX_NAME, EX_NAME),
    FN_STABLE(1713, "length", encoded_length, EX_INT4, BYT, EX_NAME),
};
EX_FUNCS(ex_funcs_unicode);
