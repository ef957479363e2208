/* bytea, text encodings of bytes, digests. */
#include <openssl/evp.h>

#include "base/guard.h"
#include "expr/corrected.h"
#include "expr/func_int.h"
#include "expr/scalar/crypto.h"
#include "expr/text/text_int.h"

/* Bytes start .. start + count - 1, counted from 1. */
BODY(bytea_substr)
{
	struct str s = args[0].u.s;
	int64_t from = args[1].u.i, to = (int64_t)s.len + 1;

	if (n > 2) {
		if (args[2].u.i < 0)
			return ERR(ctx->arena, ERRCODE_SUBSTRING_ERROR,
			    "negative substring length not allowed");
		if (from + args[2].u.i < to)
			to = from + args[2].u.i;
	}
	if (from < 1)
		from = 1;
	ex_set_str(out, STR(""));
	if (to > from)
		out->u.s = str_of(s.p + from - 1, (size_t)(to - from));
	return NULL;
}

BODY(bytea_overlay)
{
	struct str s = args[0].u.s, part = args[1].u.s;
	int64_t from = args[2].u.i;
	int64_t after = from + (n > 3 ? args[3].u.i : (int64_t)part.len);
	struct buf b;

	if (from <= 0)
		return ERR(ctx->arena, ERRCODE_SUBSTRING_ERROR,
		    "negative substring length not allowed");
	if (after > INT32_MAX)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "integer out of range");
	TRY(ex_room(ctx, 2 * s.len + part.len));
	buf_init(&b, ctx->arena);
	buf_put(&b, s.p, (size_t)from <= s.len ? (size_t)from - 1 : s.len);
	buf_str(&b, part);
	buf_str(&b, str_skip(s, after > 1 ? (size_t)after - 1 : 0));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(bytea_position)
{
	size_t at = ex_find(args[0].u.s, args[1].u.s, 0);

	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, at == SIZE_MAX ? 0 : (int64_t)at + 1);
	return NULL;
}

static struct err *
check_index(const struct ex_ctx *ctx, int64_t i, int64_t len)
{
	if (i >= 0 && i < len)
		return NULL;
	return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
	    "index %lld out of valid range, 0..%lld", (long long)i,
	    (long long)len - 1);
}

BODY(get_byte)
{
	struct str s = args[0].u.s;

	UNUSED(n);
	TRY(check_index(ctx, args[1].u.i, (int64_t)s.len));
	ex_set_int(out, (uint8_t)s.p[args[1].u.i]);
	return NULL;
}

BODY(set_byte)
{
	struct str s = args[0].u.s;
	char *p;

	UNUSED(n);
	TRY(check_index(ctx, args[1].u.i, (int64_t)s.len));
	p = arena_dup(ctx->arena, s.p, s.len);
	p[args[1].u.i] = (char)(args[2].u.i & 0xff);
	ex_set_str(out, str_of(p, s.len));
	return NULL;
}

BODY(get_bit)
{
	struct str s = args[0].u.s;
	int64_t i = args[1].u.i;

	UNUSED(n);
	TRY(check_index(ctx, i, (int64_t)s.len * 8));
	ex_set_int(out, (uint8_t)s.p[i / 8] >> (i % 8) & 1);
	return NULL;
}

BODY(set_bit)
{
	struct str s = args[0].u.s;
	int64_t i = args[1].u.i;
	char *p;

	UNUSED(n);
	TRY(check_index(ctx, i, (int64_t)s.len * 8));
	if (args[2].u.i != 0 && args[2].u.i != 1)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "new bit must be 0 or 1");
	p = arena_dup(ctx->arena, s.p, s.len);
	p[i / 8] =
	    (char)((p[i / 8] & ~(1 << i % 8)) | (int)(args[2].u.i << i % 8));
	ex_set_str(out, str_of(p, s.len));
	return NULL;
}

BODY(bit_count)
{
	int64_t bits = 0;

	UNUSED(ctx);
	UNUSED(n);
	for (size_t i = 0; i < args[0].u.s.len; i++) {
		guard_poll();
		bits += __builtin_popcount((uint8_t)args[0].u.s.p[i]);
	}
	ex_set_int(out, bits);
	return NULL;
}

static struct str
trim_bytes(struct str s, struct str set, bool left, bool right)
{
	bool in_set[256] = {false};

	for (size_t i = 0; i < set.len; i++)
		in_set[(uint8_t)set.p[i]] = true;
	while (left && s.len && in_set[(uint8_t)s.p[0]])
		s = str_skip(s, 1);
	while (right && s.len && in_set[(uint8_t)s.p[s.len - 1]])
		s.len--;
	return s;
}

BODY(bytea_btrim)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_str(out, trim_bytes(args[0].u.s, args[1].u.s, true, true));
	return NULL;
}

BODY(bytea_ltrim)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_str(out, trim_bytes(args[0].u.s, args[1].u.s, true, false));
	return NULL;
}

BODY(bytea_rtrim)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_str(out, trim_bytes(args[0].u.s, args[1].u.s, false, true));
	return NULL;
}

/* ---- encode, decode ---- */

static const char hex_digits[] = "0123456789abcdef";
static const char base64_digits[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static void
put_hex(struct buf *b, struct str s)
{
	for (size_t i = 0; i < s.len; i++) {
		guard_poll();
		buf_u8(b, (uint8_t)hex_digits[(uint8_t)s.p[i] >> 4]);
		buf_u8(b, (uint8_t)hex_digits[s.p[i] & 15]);
	}
}

#define BASE64_LINE 76

void
ex_put_base64(struct buf *b, struct str s)
{
	size_t column = 0;

	for (size_t i = 0; i < s.len; i += 3) {
		uint32_t v = (uint32_t)(uint8_t)s.p[i] << 16;
		size_t left = s.len - i;

		guard_poll();
		if (left > 1)
			v |= (uint32_t)(uint8_t)s.p[i + 1] << 8;
		if (left > 2)
			v |= (uint8_t)s.p[i + 2];
		if (column == BASE64_LINE) {
			buf_u8(b, '\n');
			column = 0;
		}
		buf_u8(b, (uint8_t)base64_digits[v >> 18]);
		buf_u8(b, (uint8_t)base64_digits[v >> 12 & 63]);
		buf_u8(b, left > 1 ? (uint8_t)base64_digits[v >> 6 & 63] : '=');
		buf_u8(b, left > 2 ? (uint8_t)base64_digits[v & 63] : '=');
		column += 4;
	}
	if (column == BASE64_LINE)
		buf_u8(b, '\n');
}

static void
put_escape(struct buf *b, struct str s)
{
	for (size_t i = 0; i < s.len; i++) {
		uint8_t c = (uint8_t)s.p[i];

		guard_poll();
		if (c == 0 || c >= 0x80)
			buf_printf(b, "\\%03o", c);
		else if (c == '\\')
			buf_str(b, STR("\\\\"));
		else
			buf_u8(b, c);
	}
}

static struct err *
unknown_encoding(const struct ex_ctx *ctx, struct str name)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized encoding: \"%.*s\"", STR_FMT(name));
}

BODY(encode)
{
	struct str s = args[0].u.s, how = args[1].u.s;
	struct buf b;

	UNUSED(n);
	TRY(ex_room(ctx, s.len * 4));
	buf_init(&b, ctx->arena);
	if (str_ieq(how, STR("hex")))
		put_hex(&b, s);
	else if (str_ieq(how, STR("base64")))
		ex_put_base64(&b, s);
	else if (str_ieq(how, STR("escape")))
		put_escape(&b, s);
	else
		return unknown_encoding(ctx, how);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* As encode, but no newline follows the padding of base64. */
BODY(encode_corrected)
{
	TRY(encode(ctx, args, n, out));
	if (str_ieq(args[1].u.s, STR("base64")) && args[0].u.s.len % 3 &&
	    out->u.s.p[out->u.s.len - 1] == '\n')
		out->u.s.len--;
	return NULL;
}

static bool
is_space(char c)
{
	return c == ' ' || c == '\n' || c == '\t' || c == '\r';
}

static struct err *
get_hex(const struct ex_ctx *ctx, struct str s, struct buf *b)
{
	int high = -1;

	for (size_t i = 0; i < s.len; i++) {
		int v = str_hex_digit(s.p[i]);

		guard_poll();
		if (high < 0 && is_space(s.p[i]))
			continue;
		if (v < 0)
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid hexadecimal digit: \"%.*s\"",
			    (int)ex_char_len(str_skip(s, i)), s.p + i);
		if (high < 0) {
			high = v;
			continue;
		}
		buf_u8(b, (uint8_t)(high << 4 | v));
		high = -1;
	}
	if (high >= 0)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid hexadecimal data: odd number of digits");
	return NULL;
}

static struct err *
bad_base64_end(const struct ex_ctx *ctx)
{
	return err_hint(ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid base64 end sequence"),
	    "Input data is missing padding, is truncated, or is otherwise "
	    "corrupted.");
}

struct err *
ex_get_base64(const struct ex_ctx *ctx, struct str s, struct buf *b)
{
	uint32_t v = 0;
	int have = 0, bytes = 3; /* fewer after a '=' */

	for (size_t i = 0; i < s.len; i++) {
		char c = s.p[i];
		const char *at = c ? strchr(base64_digits, c) : NULL;

		guard_poll();
		if (is_space(c))
			continue;
		if (c == '=' && bytes == 3) {
			if (have < 2)
				return ERR(ctx->arena,
				    ERRCODE_INVALID_PARAMETER_VALUE,
				    "unexpected \"=\" while decoding base64 "
				    "sequence");
			bytes = have - 1;
		} else if (!at && c != '=') {
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid symbol \"%.*s\" found while decoding "
			    "base64 sequence",
			    (int)ex_char_len(str_skip(s, i)), s.p + i);
		}
		v = v << 6 | (at ? (uint32_t)(at - base64_digits) : 0);
		if (++have < 4)
			continue;
		for (int k = 0; k < bytes; k++)
			buf_u8(b, (uint8_t)(v >> (16 - 8 * k)));
		v = 0;
		have = 0;
	}
	return have ? bad_base64_end(ctx) : NULL;
}

static bool
is_octal(struct str s)
{
	return s.len >= 4 && s.p[1] >= '0' && s.p[1] <= '3' && s.p[2] >= '0' &&
	       s.p[2] <= '7' && s.p[3] >= '0' && s.p[3] <= '7';
}

static struct err *
get_escape(const struct ex_ctx *ctx, struct str s, struct buf *b)
{
	while (s.len) {
		size_t len = 1;

		guard_poll();
		if (s.p[0] != '\\') {
			buf_u8(b, (uint8_t)s.p[0]);
		} else if (is_octal(s)) {
			buf_u8(
			    b, (uint8_t)((s.p[1] - '0') << 6 |
					 (s.p[2] - '0') << 3 | (s.p[3] - '0')));
			len = 4;
		} else if (s.len > 1 && s.p[1] == '\\') {
			buf_u8(b, '\\');
			len = 2;
		} else {
			return ERR(ctx->arena,
			    ERRCODE_INVALID_TEXT_REPRESENTATION,
			    "invalid input syntax for type %s", "bytea");
		}
		s = str_skip(s, len);
	}
	return NULL;
}

BODY(decode)
{
	struct str s = args[0].u.s, how = args[1].u.s;
	struct buf b;

	UNUSED(n);
	TRY(ex_room(ctx, s.len));
	buf_init(&b, ctx->arena);
	if (str_ieq(how, STR("hex")))
		TRY(get_hex(ctx, s, &b));
	else if (str_ieq(how, STR("base64")))
		TRY(ex_get_base64(ctx, s, &b));
	else if (str_ieq(how, STR("escape")))
		TRY(get_escape(ctx, s, &b));
	else
		return unknown_encoding(ctx, how);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- digests ---- */

BODY(md5)
{
	struct str d;
	struct buf b;

	UNUSED(n);
	TRY(ex_digest(ctx->arena, EVP_md5(), STR(""), args[0].u.s, &d));
	buf_init(&b, ctx->arena);
	put_hex(&b, d);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

#define DIGEST(fname, md)                                                      \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(n);                                                     \
		out->null = false;                                             \
		return ex_digest(                                              \
		    ctx->arena, md(), STR(""), args[0].u.s, &out->u.s);        \
	}
DIGEST(sha224, EVP_sha224)
DIGEST(sha256, EVP_sha256)
DIGEST(sha384, EVP_sha384)
DIGEST(sha512, EVP_sha512)

static uint32_t
reflected_crc(struct str s, uint32_t polynomial)
{
	uint32_t table[16], crc = UINT32_MAX;

	for (uint32_t i = 0; i < 16; i++) {
		table[i] = i;
		for (int bit = 0; bit < 4; bit++)
			table[i] = table[i] >> 1 ^ (table[i] & 1) * polynomial;
	}
	for (size_t i = 0; i < s.len; i++) {
		if (i % 65536 == 0)
			guard_poll();
		crc ^= (uint8_t)s.p[i];
		crc = crc >> 4 ^ table[crc & 15];
		crc = crc >> 4 ^ table[crc & 15];
	}
	return ~crc;
}

#define CRC(fname, polynomial)                                                 \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(ctx), UNUSED(n);                                        \
		ex_set_int(out, reflected_crc(args[0].u.s, polynomial));       \
		return NULL;                                                   \
	}
CRC(crc_ieee, 0xedb88320u)
CRC(crc_castagnoli, 0x82f63b78u)

BODY(bytea_reverse)
{
	const struct str s = args[0].u.s;
	char *p;

	UNUSED(n);
	TRY(ex_room(ctx, s.len));
	p = arena_alloc(ctx->arena, s.len + 1);
	for (size_t i = 0; i < s.len; i++)
		p[i] = s.p[s.len - 1 - i];
	ex_set_str(out, str_of(p, s.len));
	return NULL;
}

/* ---- integers, with the most significant byte first ---- */

static size_t
width_of(uint32_t type)
{
	return type == EX_INT2 ? 2 : type == EX_INT4 ? 4 : 8;
}

BODY(int_bytea)
{
	const size_t width = width_of(args[0].type);
	char *p = arena_alloc(ctx->arena, width);

	UNUSED(n);
	for (size_t i = 0; i < width; i++)
		p[width - 1 - i] = (char)((uint64_t)args[0].u.i >> 8 * i);
	ex_set_str(out, str_of(p, width));
	return NULL;
}

BODY(bytea_int)
{
	const struct str s = args[0].u.s;
	const size_t width = width_of(out->type);
	uint64_t bits = s.len == width && s.p[0] & 0x80 ? UINT64_MAX : 0;

	UNUSED(n);
	if (s.len > width)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "%s out of range", ex_type(out->type)->sql_name);
	for (size_t i = 0; i < s.len; i++)
		bits = bits << 8 | (uint8_t)s.p[i];
	ex_set_int(out, (int64_t)bits);
	return NULL;
}

#define BYT EX_BYTEA
#define I4  EX_INT4
#define I8  EX_INT8

static const struct ex_func funcs[] = {
    FN_IS(EX_CHECKS_LAST, 2012, "substring", bytea_substr, BYT, BYT, I4, I4),
    FN_IS(EX_CHECKS_LAST, 2013, "substring", bytea_substr, BYT, BYT, I4),
    FN_IS(EX_CHECKS_LAST, 2085, "substr", bytea_substr, BYT, BYT, I4, I4),
    FN_IS(EX_CHECKS_LAST, 2086, "substr", bytea_substr, BYT, BYT, I4),
    FN_ROBUST(2014, "position", bytea_position, I4, BYT, BYT),
    FN(721, "get_byte", get_byte, I4, BYT, I4),
    FN(722, "set_byte", set_byte, BYT, BYT, I4, I4),
    FN(723, "get_bit", get_bit, I4, BYT, I8),
    FN(724, "set_bit", set_bit, BYT, BYT, I8, I4),
    FN(6163, "bit_count", bit_count, I8, BYT),
    FN_ROBUST(2015, "btrim", bytea_btrim, BYT, BYT, BYT),
    FN_ROBUST(6195, "ltrim", bytea_ltrim, BYT, BYT, BYT),
    FN_ROBUST(6196, "rtrim", bytea_rtrim, BYT, BYT, BYT),
    FN(EX_FN_ENCODE, "encode", encode, EX_TEXT, BYT, EX_TEXT),
    FN(EX_FN_ENCODE_CORRECTED, "skaidb_encode", encode_corrected, EX_TEXT, BYT,
	EX_TEXT),
    FN(1947, "decode", decode, BYT, EX_TEXT, EX_TEXT),
    FN_ROBUST(2311, "md5", md5, EX_TEXT, EX_TEXT),
    FN_ROBUST(2321, "md5", md5, EX_TEXT, BYT),
    FN(3419, "sha224", sha224, BYT, BYT),
    FN(3420, "sha256", sha256, BYT, BYT),
    FN(3421, "sha384", sha384, BYT, BYT),
    FN(3422, "sha512", sha512, BYT, BYT),
    FN(749, "overlay", bytea_overlay, BYT, BYT, BYT, I4, I4),
    FN(752, "overlay", bytea_overlay, BYT, BYT, BYT, I4),
    FN(6364, "crc32", crc_ieee, I8, BYT),
    FN(6365, "crc32c", crc_castagnoli, I8, BYT),
    FN(6382, "reverse", bytea_reverse, BYT, BYT),
    FN(6367, "skaidb.int2_bytea", int_bytea, BYT, EX_INT2),
    FN(6368, "skaidb.int4_bytea", int_bytea, BYT, I4),
    FN(6369, "skaidb.int8_bytea", int_bytea, BYT, I8),
    FN(6370, "skaidb.bytea_int2", bytea_int, EX_INT2, BYT),
    FN(6371, "skaidb.bytea_int4", bytea_int, I4, BYT),
    FN(6372, "skaidb.bytea_int8", bytea_int, I8, BYT),
};
static const struct ex_cast casts[] = {
    {EX_INT2, BYT, EX_EXPLICIT, 6367},
    {I4, BYT, EX_EXPLICIT, 6368},
    {I8, BYT, EX_EXPLICIT, 6369},
    {BYT, EX_INT2, EX_EXPLICIT, 6370},
    {BYT, I4, EX_EXPLICIT, 6371},
    {BYT, I8, EX_EXPLICIT, 6372},
};
EX_AREA(ex_funcs_bytea, EX_WITH(casts));
