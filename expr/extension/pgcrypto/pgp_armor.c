/* ASCII armor: base64 with headers and a checksum (RFC 4880, 6). */
#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/extension/pgcrypto/pgp.h"
#include "expr/scalar/crypto.h"

#define CORRUPT   "Corrupt ascii-armor"
#define SEPARATOR STR(": ")
#define CRC_BYTES 3u

static struct str
crc24(struct str data, uint8_t out[CRC_BYTES])
{
	uint32_t crc = 0xb704ce;

	for (size_t i = 0; i < data.len; i++) {
		guard_poll();
		crc ^= (uint32_t)(uint8_t)data.p[i] << 16;
		for (int bit = 0; bit < 8; bit++)
			crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
	}
	for (unsigned i = 0; i < CRC_BYTES; i++)
		out[i] = (uint8_t)(crc >> (16 - 8 * i));
	return str_of(out, CRC_BYTES);
}

static const char *
find(struct str text, struct str what)
{
	return text.len ? memmem(text.p, text.len, what.p, what.len) : NULL;
}

/* ---- writing ---- */

static struct err *
put_field(struct buf *b, struct val v, bool is_key)
{
	const char *what = is_key ? "key" : "value", *forbidden = NULL;

	if (v.null)
		return ERR(b->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "null value not allowed for header %s", what);
	if (find(v.u.s, STR("\n")))
		forbidden = "newlines";
	if (is_key && find(v.u.s, SEPARATOR))
		forbidden = "\": \"";
	for (size_t i = 0; i < v.u.s.len; i++)
		if (v.u.s.p[i] & 0x80)
			forbidden = "non-ASCII characters";
	if (forbidden)
		return ERR(b->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "header %s must not contain %s", what, forbidden);
	buf_str(b, v.u.s);
	buf_str(b, is_key ? SEPARATOR : STR("\n"));
	return NULL;
}

static struct err *
put_headers(struct buf *b, struct ex_array keys, struct ex_array values)
{
	struct val key, value;

	if (keys.dims.n > 1 || keys.dims.n != values.dims.n)
		return ERR(b->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "wrong number of array subscripts");
	if (keys.n != values.n)
		return ERR(b->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "mismatched array dimensions");
	while (ex_array_next(&keys, &key) && ex_array_next(&values, &value)) {
		guard_poll();
		TRY(put_field(b, key, true));
		TRY(put_field(b, value, false));
	}
	return NULL;
}

BODY(armor)
{
	struct str data = args[0].u.s;
	uint8_t crc[CRC_BYTES];
	struct buf b;

	TRY(ex_room(ctx, data.len / 3 * 4));
	buf_init(&b, ctx->arena);
	buf_str(&b, STR("-----BEGIN PGP MESSAGE-----\n"));
	if (n == 3)
		TRY(put_headers(
		    &b, ex_array_open(args[1]), ex_array_open(args[2])));
	buf_u8(&b, '\n');
	ex_put_base64(&b, data);
	if (b.p[b.len - 1] != '\n')
		buf_u8(&b, '\n');
	buf_u8(&b, '=');
	ex_put_base64(&b, crc24(data, crc));
	buf_str(&b, STR("\n-----END PGP MESSAGE-----\n"));
	ex_set_str(out, buf_view(&b));
	return ex_room(ctx, b.len);
}

/* ---- reading ---- */

/* Takes a line from *rest, and returns it without its end. */
static struct str
take_line(struct str *rest)
{
	const char *end = find(*rest, STR("\n"));
	struct str line =
	    end ? str_of(rest->p, (size_t)(end - rest->p)) : *rest;

	guard_poll();
	*rest = str_skip(*rest, line.len + (end != NULL));
	line.len -= line.len && line.p[line.len - 1] == '\r';
	return line;
}

/* Takes the lines up to the next one of the form "-----KIND ...-----". Sets
 * *before to the text before it. */
static bool
take_frame(struct str *rest, struct str kind, struct str *before)
{
	for (*before = *rest; rest->len;) {
		struct str line = take_line(rest);

		if (str_has_prefix(line, kind)) {
			before->len = (size_t)(line.p - before->p);
			return find(str_skip(line, kind.len), STR("-----"));
		}
	}
	return false;
}

/* Finds the lines of the headers and of the body. */
static struct err *
split(struct arena *a, struct str text, struct str *headers, struct str *body)
{
	if (!take_frame(&text, STR("-----BEGIN"), body) ||
	    !take_frame(&text, STR("-----END"), body))
		return ex_pgp_error(a, CORRUPT);
	*headers = str_of(body->p, 0);
	while (take_line(body).len)
		headers->len = (size_t)(body->p - headers->p);
	return NULL;
}

struct err *
ex_pgp_dearmor(const struct ex_ctx *ctx, struct str text, struct str *out)
{
	struct str headers, body = {0};
	uint8_t crc[CRC_BYTES];
	struct buf data, sum;
	size_t at;

	TRY(split(ctx->arena, text, &headers, &body));
	for (at = body.len; at && body.p[at - 1] != '=';)
		at--;
	buf_init(&data, ctx->arena);
	buf_init(&sum, ctx->arena);
	if (!at || ex_get_base64(ctx, str_skip(body, at), &sum) ||
	    ex_get_base64(ctx, str_of(body.p, at - 1), &data) ||
	    !str_eq(buf_view(&sum), crc24(buf_view(&data), crc)))
		return ex_pgp_error(ctx->arena, CORRUPT);
	*out = buf_view(&data);
	return NULL;
}

BODY(dearmor)
{
	UNUSED(n);
	out->null = false;
	return ex_pgp_dearmor(ctx, args[0].u.s, &out->u.s);
}

SET_OPEN(open_headers)
{
	struct str *headers = NEW(ctx->arena, struct str), body;

	UNUSED(n);
	*state = headers;
	return split(ctx->arena, args[0].u.s, headers, &body);
}

SET_NEXT(next_header)
{
	struct str line = take_line(state);
	const char *at = find(line, SEPARATOR);

	*done = !line.len;
	if (*done)
		return NULL;
	if (!at)
		return ex_pgp_error(ctx->arena, CORRUPT);
	ex_set_str(&out[0], str_of(line.p, (size_t)(at - line.p)));
	ex_set_str(&out[1], str_skip(line, out[0].u.s.len + SEPARATOR.len));
	return NULL;
}

static const struct ex_set header_set = {open_headers, next_header, NULL};

static const struct ex_func funcs[] = {
    FN(2170010, "pgcrypto.armor", armor, EX_TEXT, EX_BYTEA),
    FN(2170011, "pgcrypto.armor", armor, EX_TEXT, EX_BYTEA, EX_TEXT_ARRAY,
	EX_TEXT_ARRAY),
    FN(2170012, "pgcrypto.dearmor", dearmor, EX_BYTEA, EX_TEXT),
    {FN_HEAD(2170013, "pgcrypto.pgp_armor_headers", EX_RECORD, EX_TEXT),
	.set = &header_set, .strict = true,
	FN_COLUMNS({"key", EX_TEXT, -1}, {"value", EX_TEXT, -1})},
};
EX_FUNCS(ex_funcs_armor);
