/* The text, wire, row and key forms of bit and bit varying. */
#include "base/guard.h"
#include "expr/scalar/bits.h"
#include "expr/scalar/readers.h"

uint8_t *
ex_bits_new(struct arena *a, size_t n, struct str *out)
{
	size_t size = 1 + (n + 7) / 8;
	uint8_t *p = arena_alloc(a, size);

	p[0] = (uint8_t)((8 - n % 8) % 8);
	*out = str_of(p, size);
	return p + 1;
}

void
ex_bits_copy(uint8_t *bytes, size_t to, struct str x, size_t from, size_t n)
{
	ASSERT(!n || from + n <= ex_bits_length(x));
	for (size_t i = 0; i < n; i++) {
		guard_poll();
		ex_bits_put(bytes, to + i, ex_bits_get(x, from + i));
	}
}

struct err *
ex_bits_check_length(struct arena *a, size_t n)
{
	if (n <= EX_BITS_MAX)
		return arena_check(a);
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "bit string length exceeds the maximum allowed (%d)", EX_BITS_MAX);
}

/* ---- length modifiers ---- */

static struct err *
bits_typmod(struct arena *a, struct val v, int32_t typmod, bool is_explicit,
    struct val *out)
{
	size_t have = ex_bits_length(v.u.s), want = (size_t)typmod;

	*out = v;
	if (typmod <= 0 || have == want || (v.type == EX_VARBIT && have < want))
		return NULL;
	if (!is_explicit && v.type == EX_BIT)
		return ERR(a, ERRCODE_STRING_DATA_LENGTH_MISMATCH,
		    "bit string length %zu does not match type bit(%d)", have,
		    typmod);
	if (!is_explicit)
		return ERR(a, ERRCODE_STRING_DATA_RIGHT_TRUNCATION,
		    "bit string too long for type bit varying(%d)", typmod);
	TRY(ex_bits_check_length(a, want));
	ex_bits_copy(ex_bits_new(a, want, &out->u.s), 0, v.u.s, 0,
	    have < want ? have : want);
	return NULL;
}

static struct err *
check_modifier(struct arena *a, const char *name, const int32_t *args, size_t n)
{
	if (n != 1)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid type modifier");
	if (args[0] < 1)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "length for type %s must be at least 1", name);
	if (args[0] > EX_BITS_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "length for type %s cannot exceed %d", name, EX_BITS_MAX);
	return NULL;
}

#define MODIFIER(name, sql_name)                                               \
	static struct err *name##_typmod_in(                                   \
	    struct arena *a, const int32_t *args, size_t n, int32_t *out)      \
	{                                                                      \
		TRY(check_modifier(a, #name, args, n));                        \
		*out = args[0];                                                \
		return NULL;                                                   \
	}                                                                      \
	static char *name##_typmod_out(struct arena *a, int32_t typmod)        \
	{                                                                      \
		return arena_printf(a, sql_name "(%d)", typmod);               \
	}
MODIFIER(bit, "bit")
MODIFIER(varbit, "bit varying")

/* ---- text and wire ---- */

static struct err *
bad_digit(struct arena *a, struct str at, bool hex)
{
	size_t n = 1;

	while (n < at.len && (at.p[n] & 0xc0) == 0x80)
		n++;
	return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
	    "\"%.*s\" is not a valid %s digit", (int)n, at.p,
	    hex ? "hexadecimal" : "binary");
}

/* Binary digits with an optional "b" before them, or "x" and hex digits. */
static struct err *
read_text(struct arena *a, uint32_t type, struct str text, struct val *out)
{
	int first = text.len ? text.p[0] | 0x20 : 0;
	size_t width = first == 'x' ? 4 : 1;
	struct str digits = str_skip(text, first == 'x' || first == 'b'), bits;
	uint8_t *p;

	TRY(ex_bits_check_length(a, digits.len * width));
	p = ex_bits_new(a, digits.len * width, &bits);
	for (size_t i = 0; i < digits.len; i++) {
		int digit = str_hex_digit(digits.p[i]);

		guard_poll();
		if (digit < 0 || digit >> width)
			return bad_digit(a, str_skip(digits, i), width == 4);
		p[i * width / 8] |=
		    (uint8_t)(digit << (8 - width - i * width % 8));
	}
	*out = val_str(type, bits);
	return NULL;
}

static void
bits_out(struct buf *b, const struct ex_env *env, struct val v)
{
	size_t n = ex_bits_length(v.u.s);

	(void)env;
	for (size_t i = 0; i < n; i++) {
		guard_poll();
		buf_u8(b, ex_bits_get(v.u.s, i) ? '1' : '0');
	}
}

static struct err *
read_wire(struct arena *a, uint32_t type, struct str bytes, struct val *out)
{
	struct cur c = cur_of(bytes);
	size_t n = cur_be32(&c);
	struct str data, bits;
	uint8_t *p;

	if (n > EX_BITS_MAX)
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "invalid length in external bit string");
	data = cur_bytes(&c, (n + 7) / 8);
	TRY(ex_recv_end(a, &c));
	p = ex_bits_new(a, n, &bits);
	if (n) {
		memcpy(p, data.p, data.len);
		p[data.len - 1] &= (uint8_t)(0xff << bits.p[0]);
	}
	*out = val_str(type, bits);
	return NULL;
}

static void
bits_send(struct buf *b, struct val v)
{
	buf_be32(b, (uint32_t)ex_bits_length(v.u.s));
	buf_str(b, str_skip(v.u.s, 1));
}

/* ---- order, keys and rows ---- */

static int
bits_cmp(struct val x, struct val y)
{
	int order = str_cmp(str_skip(x.u.s, 1), str_skip(y.u.s, 1));

	return order ? order
		     : (x.u.s.p[0] < y.u.s.p[0]) - (x.u.s.p[0] > y.u.s.p[0]);
}

static void
bits_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	size_t n = ex_bits_length(v.u.s), size = (n + 3) / 4;
	uint8_t *key = arena_alloc_raw(b->arena, size + 1);

	for (size_t i = 0; i < size; i++) {
		size_t byte = (uint8_t)v.u.s.p[1 + i / 2];

		guard_poll();
		key[i] = (uint8_t)((byte << i % 2 * 4 & 0xf0) |
				   (n - i * 4 < 4 ? n % 4 : 4));
	}
	cl_key_bytes(b, tag, o, str_of(key, size));
}

static bool
is_well_formed(struct str x)
{
	unsigned unused = x.len ? (uint8_t)x.p[0] : 8;

	return unused < 8 && (x.len > 1 || !unused) &&
	       !((uint8_t)x.p[x.len - 1] & ((1u << unused) - 1)) &&
	       ex_bits_length(x) <= EX_BITS_MAX;
}

static bool
bits_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	struct str key;
	size_t last;
	uint8_t *p;

	if (!cl_key_read_bytes(c, o, a, &key))
		return false;
	last = key.len ? key.p[key.len - 1] & 0x0f : 4;
	if (last < 1 || last > 4)
		return false;
	p = ex_bits_new(a, key.len * 4 + last - 4, &v->u.s);
	for (size_t i = 0; i < key.len; i++) {
		guard_poll();
		if (i + 1 < key.len && (key.p[i] & 0x0f) != 4)
			return false;
		p[i / 2] |= (uint8_t)((key.p[i] & 0xf0) >> i % 2 * 4);
	}
	return is_well_formed(v->u.s);
}

static bool
bits_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return is_well_formed(bytes) && ex_row_dec_bytes(a, bytes, v);
}

#define COMMON                                                                 \
	.len = -1, .category = 'V', .tag = CL_TAG_BITS, .out = bits_out,       \
	.send = bits_send, .cmp = bits_cmp, .apply_typmod = bits_typmod,       \
	.key_enc = bits_key_enc, .key_dec = bits_key_dec, .key_exact = true,   \
	.row_enc = ex_row_enc_bytes, .row_dec = bits_row_dec

EX_READERS(bit, EX_BIT)
EX_READERS(varbit, EX_VARBIT)

const struct ex_type ex_type_def_bit = {
    .oid = EX_BIT,
    .name = "bit",
    .sql_name = "bit",
    .array = 1561,
    .in = bit_in,
    .recv = bit_recv,
    .typmod_in = bit_typmod_in,
    .typmod_out = bit_typmod_out,
    COMMON,
};

const struct ex_type ex_type_def_varbit = {
    .oid = EX_VARBIT,
    .name = "varbit",
    .sql_name = "bit varying",
    .preferred = true,
    .array = 1563,
    .in = varbit_in,
    .recv = varbit_recv,
    .typmod_in = varbit_typmod_in,
    .typmod_out = varbit_typmod_out,
    COMMON,
};
