/* Functions and operators of inet and cidr. */
#include "expr/net/inet.h"
#include "expr/scalar/ordering.h"

typedef unsigned __int128 address_t;

static address_t
number_of(const struct ex_inet *x)
{
	address_t v = 0;

	for (unsigned i = 0; i < x->size; i++)
		v = v << 8 | x->addr[i];
	return v;
}

/* The host part of an address of x's size and prefix, all ones. */
static address_t
host_part(const struct ex_inet *x)
{
	unsigned bits = x->size * 8 - x->bits;

	return bits ? ~(address_t)0 >> (128 - bits) : 0;
}

/* Returns x with another address. */
static struct err *
give(const struct ex_ctx *ctx, struct ex_inet x, address_t v, struct val *out)
{
	for (unsigned i = x.size; i-- > 0; v >>= 8)
		x.addr[i] = (uint8_t)v;
	if (out->type == EX_CIDR)
		x = ex_inet_network(x);
	ex_set_str(out, ex_inet_pack(ctx->arena, &x));
	return NULL;
}

static struct err *
invalid(const struct ex_ctx *ctx, const char *message)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE, "%s", message);
}

static struct err *
out_of_range(const struct ex_ctx *ctx)
{
	return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
	    "result is out of range");
}

/* ---- containment ---- */

/* The number of leading bits that both prefixes have in common. */
static unsigned
common_bits(const struct ex_inet *x, const struct ex_inet *y)
{
	unsigned n = 0;

	while (n < x->bits && n < y->bits &&
	       !((x->addr[n / 8] ^ y->addr[n / 8]) & 0x80 >> n % 8))
		n++;
	return n;
}

/* Whether one network contains the other; `test` says which one. */
#define CONTAINMENT(fname, test)                                               \
	BODY(fname)                                                            \
	{                                                                      \
		struct ex_inet x = ex_inet_of(args[0]),                        \
			       y = ex_inet_of(args[1]);                        \
		unsigned common =                                              \
		    x.size == y.size ? common_bits(&x, &y) : UINT32_MAX;       \
                                                                               \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out, test);                                        \
		return NULL;                                                   \
	}
CONTAINMENT(within, common == y.bits && x.bits > y.bits)
CONTAINMENT(within_or_equal, common == y.bits)
CONTAINMENT(contains, common == x.bits && y.bits > x.bits)
CONTAINMENT(contains_or_equal, common == x.bits)
CONTAINMENT(overlap, common == x.bits || common == y.bits)
CONTAINMENT(same_family, common != UINT32_MAX)

BODY(merge)
{
	struct ex_inet x = ex_inet_of(args[0]), y = ex_inet_of(args[1]);

	UNUSED(n);
	if (x.size != y.size)
		return invalid(
		    ctx, "cannot merge addresses from different families");
	x.bits = common_bits(&x, &y);
	return give(ctx, x, number_of(&x), out);
}

/* ---- parts ---- */

#define ADDRESS(fname, address, whole)                                         \
	BODY(fname)                                                            \
	{                                                                      \
		struct ex_inet x = ex_inet_of(args[0]);                        \
		address_t v = (address);                                       \
                                                                               \
		UNUSED(n);                                                     \
		if (whole)                                                     \
			x.bits = x.size * 8;                                   \
		return give(ctx, x, v, out);                                   \
	}
ADDRESS(network, number_of(&x), false)
ADDRESS(broadcast, number_of(&x) | host_part(&x), false)
ADDRESS(complement, ~number_of(&x), false)
ADDRESS(netmask, ~host_part(&x), true)
ADDRESS(hostmask, host_part(&x), true)

BODY(masklen)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, ex_inet_of(args[0]).bits);
	return NULL;
}

BODY(family)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, ex_inet_of(args[0]).size == 4 ? 4 : 6);
	return NULL;
}

BODY(set_masklen)
{
	struct ex_inet x = ex_inet_of(args[0]);
	int64_t bits = args[1].u.i, max = (int64_t)x.size * 8;

	UNUSED(n);
	if (bits < -1 || bits > max)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid mask length: %d", (int)bits);
	x.bits = (unsigned)(bits < 0 ? max : bits);
	return give(ctx, x, number_of(&x), out);
}

/* ---- text ---- */

#define TEXT(fname, with_bits)                                                 \
	BODY(fname)                                                            \
	{                                                                      \
		struct ex_inet x = ex_inet_of(args[0]);                        \
		struct buf b;                                                  \
                                                                               \
		UNUSED(n);                                                     \
		buf_init(&b, ctx->arena);                                      \
		ex_inet_put(&b, &x, with_bits);                                \
		ex_set_str(out, buf_view(&b));                                 \
		return NULL;                                                   \
	}
TEXT(host, false)
TEXT(full_text, true)
TEXT(inet_abbrev, x.bits != x.size * 8)

/* Writes the first n groups, with "::" for their longest run of zeros. */
static void
put_groups(struct buf *b, const struct ex_inet *x, size_t n)
{
	size_t from = 0, zeros = 0, run = 0;
	unsigned group[8];

	for (size_t i = 0; i < n; i++) {
		group[i] = (unsigned)x->addr[2 * i] << 8 | x->addr[2 * i + 1];
		run = group[i] ? 0 : run + 1;
		if (run > zeros) {
			zeros = run;
			from = i + 1 - run;
		}
	}
	for (size_t i = 0; i < n; i++) {
		if (zeros && i == from)
			buf_str(b, STR("::"));
		else if (i < from || i >= from + zeros)
			buf_printf(b, "%s%x",
			    i && (!zeros || i != from + zeros) ? ":" : "",
			    group[i]);
	}
}

/* Leaves out the octets or groups that lie after the prefix. */
BODY(cidr_abbrev)
{
	struct ex_inet x = ex_inet_of(args[0]);
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	if (x.size == 4)
		for (unsigned i = 0; !i || i * 8 < x.bits; i++)
			buf_printf(&b, "%s%d", i ? "." : "", x.addr[i]);
	else if (x.bits > 112 && number_of(&x) >> 48 == 0)
		ex_inet_put(&b, &x, false);
	else
		put_groups(&b, &x, x.bits <= 32 ? 2 : (x.bits + 15) / 16);
	buf_printf(&b, "/%u", x.bits);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- arithmetic ---- */

#define BITWISE(fname, op, word)                                               \
	BODY(fname)                                                            \
	{                                                                      \
		struct ex_inet x = ex_inet_of(args[0]),                        \
			       y = ex_inet_of(args[1]);                        \
                                                                               \
		UNUSED(n);                                                     \
		if (x.size != y.size)                                          \
			return invalid(ctx,                                    \
			    "cannot " word " inet values of different sizes"); \
		return give(ctx, x.bits > y.bits ? x : y,                      \
		    number_of(&x) op number_of(&y), out);                      \
	}
BITWISE(bits_and, &, "AND")
BITWISE(bits_or, |, "OR")

static struct err *
shifted(const struct ex_ctx *ctx, struct val v, __int128 by, struct val *out)
{
	struct ex_inet x = ex_inet_of(v);
	address_t sum;

	if (__builtin_add_overflow(number_of(&x), by, &sum) ||
	    (x.size == 4 && sum > UINT32_MAX))
		return out_of_range(ctx);
	return give(ctx, x, sum, out);
}

/* The arguments are an inet and an integer, in either order. */
BODY(plus)
{
	bool swapped = args[0].type == EX_INT8;

	UNUSED(n);
	return shifted(ctx, args[swapped], args[!swapped].u.i, out);
}

BODY(minus)
{
	UNUSED(n);
	return shifted(ctx, args[0], -(__int128)args[1].u.i, out);
}

BODY(difference)
{
	struct ex_inet x = ex_inet_of(args[0]), y = ex_inet_of(args[1]);
	__int128 d = (__int128)(number_of(&x) - number_of(&y));

	UNUSED(n);
	if (x.size != y.size)
		return invalid(
		    ctx, "cannot subtract inet values of different sizes");
	if (d < INT64_MIN || d > INT64_MAX)
		return out_of_range(ctx);
	ex_set_int(out, (int64_t)d);
	return NULL;
}

#define INET EX_INET
#define CIDR EX_CIDR

static const struct ex_func funcs[] = {
    ORDER_FUNCS("network_", INET, 920, 925, 921, 922, 923, 924),
    FN_ROBUST(927, "network_sub", within, EX_BOOL, INET, INET),
    FN_ROBUST(928, "network_subeq", within_or_equal, EX_BOOL, INET, INET),
    FN_ROBUST(929, "network_sup", contains, EX_BOOL, INET, INET),
    FN_ROBUST(930, "network_supeq", contains_or_equal, EX_BOOL, INET, INET),
    FN_SAFE(3551, "network_overlap", overlap, EX_BOOL, INET, INET),
    FN(4071, "inet_same_family", same_family, EX_BOOL, INET, INET),
    FN(4063, "inet_merge", merge, CIDR, INET, INET),
    FN(683, "network", network, CIDR, INET),
    FN(1715, "cidr", network, CIDR, INET),
    FN(698, "broadcast", broadcast, INET, INET),
    FN(696, "netmask", netmask, INET, INET),
    FN(1362, "hostmask", hostmask, INET, INET),
    FN(697, "masklen", masklen, EX_INT4, INET),
    FN(711, "family", family, EX_INT4, INET),
    FN(605, "set_masklen", set_masklen, INET, INET, EX_INT4),
    FN(635, "set_masklen", set_masklen, CIDR, CIDR, EX_INT4),
    FN(699, "host", host, EX_TEXT, INET),
    FN_ROBUST(730, "text", full_text, EX_TEXT, INET),
    FN_ROBUST(1410000, "varchar", full_text, EX_VARCHAR, INET),
    FN(1410001, "bpchar", full_text, EX_BPCHAR, INET),
    FN(598, "abbrev", inet_abbrev, EX_TEXT, INET),
    FN(599, "abbrev", cidr_abbrev, EX_TEXT, CIDR),
    FN(2627, "inetnot", complement, INET, INET),
    FN_ROBUST(2628, "inetand", bits_and, INET, INET, INET),
    FN_ROBUST(2629, "inetor", bits_or, INET, INET, INET),
    FN_ROBUST(2630, "inetpl", plus, INET, INET, EX_INT8),
    FN_ROBUST(2631, "int8pl_inet", plus, INET, EX_INT8, INET),
    FN_ROBUST(2632, "inetmi_int8", minus, INET, INET, EX_INT8),
    FN_IS(EX_OVERFLOWS, 2633, "inetmi", difference, EX_INT8, INET, INET),
};
static const struct ex_op ops[] = {
    ORDER_OPS(INET, 920, 925, 921, 922, 923, 924),
    {"<<", INET, INET, 927},
    {"<<=", INET, INET, 928},
    {">>", INET, INET, 929},
    {">>=", INET, INET, 930},
    {"&&", INET, INET, 3551},
    {"~", 0, INET, 2627},
    {"&", INET, INET, 2628},
    {"|", INET, INET, 2629},
    {"+", INET, EX_INT8, 2630},
    {"+", EX_INT8, INET, 2631},
    {"-", INET, EX_INT8, 2632},
    {"-", INET, INET, 2633},
};
static const struct ex_cast casts[] = {
    {CIDR, INET, EX_IMPLICIT, 0},
    {INET, CIDR, EX_ASSIGNMENT, 1715},
    {INET, EX_TEXT, EX_ASSIGNMENT, 730},
    {INET, EX_VARCHAR, EX_ASSIGNMENT, 1410000},
    {INET, EX_BPCHAR, EX_ASSIGNMENT, 1410001},
};
static const struct ex_type *const types[] = {
    &ex_type_def_inet, &ex_type_def_cidr};
EX_AREA(ex_funcs_inet, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
