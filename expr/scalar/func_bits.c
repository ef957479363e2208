/* Functions, operators and casts of bit strings. */
#include "base/guard.h"
#include "expr/scalar/bits.h"
#include "expr/scalar/ordering.h"

static int64_t
length_of(struct val v)
{
	return (int64_t)ex_bits_length(v.u.s);
}

static uint8_t *
result(const struct ex_ctx *ctx, int64_t n, struct val *out)
{
	out->null = false;
	return ex_bits_new(ctx->arena, (size_t)n, &out->u.s);
}

static int64_t
clamp(int64_t v, int64_t lo, int64_t hi)
{
	return v < lo ? lo : v > hi ? hi : v;
}

/* ---- operators ---- */

#define BITWISE(fname, op, word)                                               \
	BODY(fname)                                                            \
	{                                                                      \
		struct str x = args[0].u.s, y = args[1].u.s;                   \
		uint8_t *p;                                                    \
                                                                               \
		UNUSED(n);                                                     \
		if (length_of(args[0]) != length_of(args[1]))                  \
			return ERR(ctx->arena,                                 \
			    ERRCODE_STRING_DATA_LENGTH_MISMATCH,               \
			    "cannot " word " bit strings of different sizes"); \
		p = result(ctx, length_of(args[0]), out);                      \
		for (size_t i = 1; i < x.len; i++)                             \
			p[i - 1] = (uint8_t)(x.p[i] op y.p[i]);                \
		return NULL;                                                   \
	}
BITWISE(bits_and, &, "AND")
BITWISE(bits_or, |, "OR")
BITWISE(bits_xor, ^, "XOR")

BODY(bits_not)
{
	size_t len = ex_bits_length(args[0].u.s);
	uint8_t *p = result(ctx, (int64_t)len, out);

	UNUSED(n);
	for (size_t i = 0; i < len; i++)
		ex_bits_put(p, i, !ex_bits_get(args[0].u.s, i));
	return NULL;
}

static struct err *
shifted(const struct ex_ctx *ctx, struct val v, int64_t right, struct val *out)
{
	int64_t len = length_of(v);
	int64_t to = clamp(right, 0, len), from = clamp(-right, 0, len);

	ex_bits_copy(result(ctx, len, out), (size_t)to, v.u.s, (size_t)from,
	    (size_t)(len - to - from));
	return NULL;
}

BODY(shift_left)
{
	UNUSED(n);
	return shifted(ctx, args[0], -args[1].u.i, out);
}

BODY(shift_right)
{
	UNUSED(n);
	return shifted(ctx, args[0], args[1].u.i, out);
}

/* ---- parts ---- */

/* The first `head` bits of x, then y, then x from position `tail` on. */
static struct err *
splice(const struct ex_ctx *ctx, const struct val *xy, size_t head, size_t tail,
    struct val *out)
{
	struct str x = xy[0].u.s, y = xy[1].u.s;
	size_t middle = ex_bits_length(y), rest = ex_bits_length(x) - tail;
	uint8_t *p;

	TRY(ex_bits_check_length(ctx->arena, head + middle + rest));
	p = result(ctx, (int64_t)(head + middle + rest), out);
	ex_bits_copy(p, 0, x, 0, head);
	ex_bits_copy(p, head, y, 0, middle);
	ex_bits_copy(p, head + middle, x, tail, rest);
	return NULL;
}

BODY(concat)
{
	size_t len = ex_bits_length(args[0].u.s);

	UNUSED(n);
	return splice(ctx, args, len, len, out);
}

static struct err *
negative_length(const struct ex_ctx *ctx)
{
	return ERR(ctx->arena, ERRCODE_SUBSTRING_ERROR,
	    "negative substring length not allowed");
}

BODY(overlay)
{
	int64_t len = length_of(args[0]), from = args[2].u.i;
	int64_t end = from + (n > 3 ? args[3].u.i : length_of(args[1]));

	if (from < 1)
		return negative_length(ctx);
	if (end > INT32_MAX)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "integer out of range");
	return splice(ctx, args, (size_t)clamp(from - 1, 0, len),
	    (size_t)clamp(end - 1, 0, len), out);
}

BODY(substring)
{
	int64_t len = length_of(args[0]), from = clamp(args[1].u.i - 1, 0, len);
	int64_t end =
	    n > 2 ? clamp(args[1].u.i - 1 + args[2].u.i, from, len) : len;

	if (n > 2 && args[2].u.i < 0)
		return negative_length(ctx);
	ex_bits_copy(result(ctx, end - from, out), 0, args[0].u.s, (size_t)from,
	    (size_t)(end - from));
	return NULL;
}

BODY(position)
{
	struct str x = args[0].u.s, part = args[1].u.s;
	size_t len = ex_bits_length(x), want = ex_bits_length(part), steps = 0;
	struct ex_work work = {0};

	UNUSED(n);
	ex_set_int(out, 0);
	for (size_t at = 0; len && at + want <= len; at++) {
		size_t i = 0;

		while (i < want &&
		       ex_bits_get(x, at + i) == ex_bits_get(part, i)) {
			guard_poll();
			i++;
		}
		if (i == want) {
			ex_set_int(out, (int64_t)at + 1);
			break;
		}
		steps += i + 1;
		if (steps > 1000000) {
			steps = 0;
			TRY(ex_work_check(ctx, &work, "position"));
		}
	}
	return NULL;
}

static struct err *
check_index(const struct ex_ctx *ctx, const struct val *args)
{
	if (args[1].u.i >= 0 && args[1].u.i < length_of(args[0]))
		return NULL;
	return ERR(ctx->arena, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
	    "bit index %d out of valid range (0..%d)", (int)args[1].u.i,
	    (int)length_of(args[0]) - 1);
}

BODY(get_bit)
{
	UNUSED(n);
	TRY(check_index(ctx, args));
	ex_set_int(out, ex_bits_get(args[0].u.s, (size_t)args[1].u.i));
	return NULL;
}

BODY(set_bit)
{
	size_t at = (size_t)args[1].u.i;
	uint8_t *p;

	UNUSED(n);
	TRY(check_index(ctx, args));
	if (args[2].u.i != 0 && args[2].u.i != 1)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "new bit must be 0 or 1");
	p = result(ctx, length_of(args[0]), out);
	memcpy(p, args[0].u.s.p + 1, args[0].u.s.len - 1);
	p[at / 8] &= (uint8_t) ~(0x80 >> at % 8);
	ex_bits_put(p, at, args[2].u.i);
	return NULL;
}

/* ---- numbers ---- */

static int64_t
ones_of(struct str x)
{
	int64_t count = 0;

	for (size_t i = 1; i < x.len; i++)
		count += __builtin_popcount((uint8_t)x.p[i]);
	return count;
}

#define COUNT(fname, value)                                                    \
	BODY(fname)                                                            \
	{                                                                      \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_int(out, value);                                        \
		return NULL;                                                   \
	}
COUNT(bit_length, length_of(args[0]))
COUNT(octet_length, (length_of(args[0]) + 7) / 8)
COUNT(bit_count, ones_of(args[0].u.s))

/* The lowest bits of an integer, extended by its sign.  The second argument is
 * the type modifier of the cast. */
BODY(of_integer)
{
	int64_t len = n > 1 && args[1].u.i > 0 ? args[1].u.i : 1;
	uint8_t *p;

	TRY(ex_bits_check_length(ctx->arena, (size_t)len));
	p = result(ctx, len, out);
	for (int64_t i = 0; i < len; i++)
		ex_bits_put(
		    p, (size_t)i, args[0].u.i >> clamp(len - 1 - i, 0, 63) & 1);
	return NULL;
}

BODY(to_integer)
{
	size_t len = ex_bits_length(args[0].u.s);
	bool wide = out->type == EX_INT8;
	uint64_t v = 0;

	UNUSED(n);
	if (len > (wide ? 64 : 32))
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "%s out of range", wide ? "bigint" : "integer");
	for (size_t i = 0; i < len; i++)
		v = v << 1 | ex_bits_get(args[0].u.s, i);
	ex_set_int(out, wide ? (int64_t)v : (int32_t)v);
	return NULL;
}

#define BIT    EX_BIT
#define VARBIT EX_VARBIT
#define I4     EX_INT4

static const struct ex_func funcs[] = {
    ORDER_FUNCS("bit", BIT, 1581, 1582, 1595, 1594, 1593, 1592),
    ORDER_FUNCS("varbit", VARBIT, 1666, 1667, 1671, 1670, 1669, 1668),
    FN_ROBUST(1673, "bitand", bits_and, BIT, BIT, BIT),
    FN_ROBUST(1674, "bitor", bits_or, BIT, BIT, BIT),
    FN(1675, "bitxor", bits_xor, BIT, BIT, BIT),
    FN(1676, "bitnot", bits_not, BIT, BIT),
    FN_ROBUST(1677, "bitshiftleft", shift_left, BIT, BIT, I4),
    FN_ROBUST(1678, "bitshiftright", shift_right, BIT, BIT, I4),
    FN_ROBUST(1679, "bitcat", concat, VARBIT, VARBIT, VARBIT),
    FN_IS(EX_CHECKS_LAST, 1680, "substring", substring, BIT, BIT, I4, I4),
    FN_IS(EX_CHECKS_LAST, 1699, "substring", substring, BIT, BIT, I4),
    FN(3030, "overlay", overlay, BIT, BIT, BIT, I4, I4),
    FN(3031, "overlay", overlay, BIT, BIT, BIT, I4),
    FN_ROBUST(1698, "position", position, I4, BIT, BIT),
    FN(3032, "get_bit", get_bit, I4, BIT, I4),
    FN(3033, "set_bit", set_bit, BIT, BIT, I4, I4),
    FN_ROBUST(1681, "length", bit_length, I4, BIT),
    FN(1812, "bit_length", bit_length, I4, BIT),
    FN(1682, "octet_length", octet_length, I4, BIT),
    FN(6162, "bit_count", bit_count, EX_INT8, BIT),
    FN(1683, "bit", of_integer, BIT, I4, I4),
    FN(2075, "bit", of_integer, BIT, EX_INT8, I4),
    FN(1684, "int4", to_integer, I4, BIT),
    FN(2076, "int8", to_integer, EX_INT8, BIT),
};
static const struct ex_op ops[] = {
    ORDER_OPS(BIT, 1581, 1582, 1595, 1594, 1593, 1592),
    ORDER_OPS(VARBIT, 1666, 1667, 1671, 1670, 1669, 1668),
    {"&", BIT, BIT, 1673},
    {"|", BIT, BIT, 1674},
    {"#", BIT, BIT, 1675},
    {"~", 0, BIT, 1676},
    {"<<", BIT, I4, 1677},
    {">>", BIT, I4, 1678},
    {"||", VARBIT, VARBIT, 1679},
};
static const struct ex_cast casts[] = {
    {BIT, VARBIT, EX_IMPLICIT, 0},
    {VARBIT, BIT, EX_IMPLICIT, 0},
    {I4, BIT, EX_EXPLICIT, 1683},
    {EX_INT8, BIT, EX_EXPLICIT, 2075},
    {BIT, I4, EX_EXPLICIT, 1684},
    {BIT, EX_INT8, EX_EXPLICIT, 2076},
};
static const struct ex_type *const types[] = {
    &ex_type_def_bit, &ex_type_def_varbit};
EX_AREA(ex_funcs_bits, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
