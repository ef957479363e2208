/* macaddr and macaddr8: MAC addresses of 6 and 8 bytes.  The value, the wire
 * form, the row form and the key all hold these bytes. */
#include "expr/scalar/ordering.h"
#include "expr/scalar/readers.h"

static size_t
size_of(uint32_t type)
{
	return type == EX_MACADDR ? 6 : 8;
}

/* Copies 6 or 8 bytes; a macaddr8 gets FF:FE in the middle of 6. */
static struct str
sized(struct arena *a, uint32_t type, struct str bytes)
{
	uint8_t *p;

	if (bytes.len == size_of(type))
		return arena_str(a, bytes);
	ASSERT(bytes.len == 6);
	p = arena_alloc_raw(a, 8);
	memcpy(p, bytes.p, 3);
	p[3] = 0xff;
	p[4] = 0xfe;
	memcpy(p + 5, bytes.p + 3, 3);
	return str_of(p, 8);
}

/* ---- text ---- */

/* In a layout "x" is a byte of two digits, and "y" one of one or two. */
static bool
match_layout(struct str s, const char *layout, uint8_t *out)
{
	for (; *layout; layout++) {
		int high = s.len > 0 ? str_hex_digit(s.p[0]) : -1;
		int low = s.len > 1 ? str_hex_digit(s.p[1]) : -1;

		if (*layout != 'x' && *layout != 'y') {
			if (!s.len || s.p[0] != *layout)
				return false;
			s = str_skip(s, 1);
			continue;
		}
		if (high < 0 || (low < 0 && *layout == 'x'))
			return false;
		*out++ = (uint8_t)(low < 0 ? high : high << 4 | low);
		s = str_skip(s, low < 0 ? 1 : 2);
	}
	return !s.len;
}

/* Each returns the number of bytes, or 0 if the text is malformed. */
static size_t
parse_macaddr(struct str s, uint8_t *out)
{
	static const char *const layouts[] = {"y:y:y:y:y:y", "y-y-y-y-y-y",
	    "xxy:xxy", "xxy-xxy", "xy.xy.xy", "xy-xy-xy", "xxxxxy"};

	for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++)
		if (match_layout(s, layouts[i], out))
			return 6;
	return 0;
}

static size_t
parse_macaddr8(struct str s, uint8_t *out)
{
	char separator = '\0';
	size_t n = 0;

	while (s.len) {
		if (n == 8 || s.len < 2 ||
		    !match_layout(str_of(s.p, 2), "x", &out[n++]))
			return 0;
		s = str_skip(s, 2);
		if (!s.len || !s.p[0] || !strchr(":-.", s.p[0]))
			continue;
		if (separator && separator != s.p[0])
			return 0;
		separator = s.p[0];
		s = str_skip(s, 1);
	}
	return n;
}

static struct err *
read_text(struct arena *a, uint32_t type, struct str text, struct val *out)
{
	uint8_t bytes[8];
	size_t n = type == EX_MACADDR ? parse_macaddr(ex_trim(text), bytes)
				      : parse_macaddr8(ex_trim(text), bytes);

	if (n != 6 && n != size_of(type))
		return ex_bad_text(a, ex_type(type)->name, text);
	*out = val_str(type, sized(a, type, str_of(bytes, n)));
	return NULL;
}

static void
mac_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	for (size_t i = 0; i < v.u.s.len; i++)
		buf_printf(
		    b, "%s%02x", i ? ":" : "", (unsigned)(uint8_t)v.u.s.p[i]);
}

/* ---- wire, rows and keys ---- */

static struct err *
read_wire(struct arena *a, uint32_t type, struct str bytes, struct val *out)
{
	struct cur c = cur_of(bytes);

	(void)cur_bytes(&c, bytes.len == 6 ? 6 : size_of(type));
	TRY(ex_recv_end(a, &c));
	*out = val_str(type, sized(a, type, bytes));
	return NULL;
}

static bool
mac_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return bytes.len == size_of(v->type) && ex_row_dec_bytes(a, bytes, v);
}

static bool
mac_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_bytes(c, o, a, v) && mac_row_dec(a, v->u.s, v);
}

#define COMMON                                                                 \
	.category = 'U', .out = mac_out, .send = ex_send_bytes,                \
	.cmp = ex_cmp_bytes, .key_enc = ex_key_enc_bytes,                      \
	.key_dec = mac_key_dec, .key_exact = true,                             \
	.row_enc = ex_row_enc_bytes, .row_dec = mac_row_dec

EX_READERS(macaddr, EX_MACADDR)
EX_READERS(macaddr8, EX_MACADDR8)

static const struct ex_type macaddr_type = {
    .oid = EX_MACADDR,
    .name = "macaddr",
    .sql_name = "macaddr",
    .len = 6,
    .array = 1040,
    .tag = CL_TAG_MACADDR,
    .in = macaddr_in,
    .recv = macaddr_recv,
    COMMON,
};

static const struct ex_type macaddr8_type = {
    .oid = EX_MACADDR8,
    .name = "macaddr8",
    .sql_name = "macaddr8",
    .len = 8,
    .array = 775,
    .tag = CL_TAG_MACADDR8,
    .in = macaddr8_in,
    .recv = macaddr8_recv,
    COMMON,
};

/* ---- functions ---- */

/* `byte` computes byte i of the result from those of x and y. */
#define BYTEWISE(fname, byte)                                                  \
	BODY(fname)                                                            \
	{                                                                      \
		const char *x = args[0].u.s.p, *y = args[n - 1].u.s.p;         \
		size_t size = size_of(out->type);                              \
		uint8_t *p = arena_alloc_raw(ctx->arena, size);                \
                                                                               \
		UNUSED(y);                                                     \
		for (size_t i = 0; i < size; i++)                              \
			p[i] = (uint8_t)(byte);                                \
		ex_set_str(out, str_of(p, size));                              \
		return NULL;                                                   \
	}
BYTEWISE(mac_not, ~x[i])
BYTEWISE(mac_and, x[i] & y[i])
BYTEWISE(mac_or, x[i] | y[i])
BYTEWISE(mac_trunc, i < 3 ? x[i] : 0)
BYTEWISE(set7bit, i ? x[i] : x[i] | 2)
BYTEWISE(drop_middle, x[i < 3 ? i : i + 2])

BODY(widen)
{
	UNUSED(n);
	ex_set_str(out, sized(ctx->arena, EX_MACADDR8, args[0].u.s));
	return NULL;
}

BODY(narrow)
{
	if (memcmp(args[0].u.s.p + 3, "\xff\xfe", 2) != 0)
		return err_hint(
		    ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
			"macaddr8 data out of range to convert to macaddr"),
		    "Only addresses that have FF and FE as values in the 4th "
		    "and "
		    "5th bytes from the left, for example "
		    "xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted "
		    "from "
		    "macaddr8 to macaddr.");
	return drop_middle(ctx, args, n, out);
}

#define M6 EX_MACADDR
#define M8 EX_MACADDR8

static const struct ex_func funcs[] = {
    ORDER_FUNCS("macaddr_", M6, 830, 835, 831, 832, 833, 834),
    ORDER_FUNCS("macaddr8_", M8, 4113, 4118, 4114, 4115, 4116, 4117),
    FN(3144, "macaddr_not", mac_not, M6, M6),
    FN_ROBUST(3145, "macaddr_and", mac_and, M6, M6, M6),
    FN_ROBUST(3146, "macaddr_or", mac_or, M6, M6, M6),
    FN(753, "trunc", mac_trunc, M6, M6),
    FN(4120, "macaddr8_not", mac_not, M8, M8),
    FN_ROBUST(4121, "macaddr8_and", mac_and, M8, M8, M8),
    FN_ROBUST(4122, "macaddr8_or", mac_or, M8, M8, M8),
    FN(4112, "trunc", mac_trunc, M8, M8),
    FN(4125, "macaddr8_set7bit", set7bit, M8, M8),
    FN_ROBUST(4123, "macaddr8", widen, M8, M6),
    FN_ROBUST(4124, "macaddr", narrow, M6, M8),
};
static const struct ex_op ops[] = {
    ORDER_OPS(M6, 830, 835, 831, 832, 833, 834),
    ORDER_OPS(M8, 4113, 4118, 4114, 4115, 4116, 4117),
    {"~", 0, M6, 3144},
    {"&", M6, M6, 3145},
    {"|", M6, M6, 3146},
    {"~", 0, M8, 4120},
    {"&", M8, M8, 4121},
    {"|", M8, M8, 4122},
};
static const struct ex_cast casts[] = {
    {M6, M8, EX_IMPLICIT, 4123},
    {M8, M6, EX_IMPLICIT, 4124},
};
static const struct ex_type *const types[] = {&macaddr_type, &macaddr8_type};
EX_AREA(ex_funcs_macaddr, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
