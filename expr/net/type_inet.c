/* The text, wire, row and key forms of inet and cidr. */
#include <arpa/inet.h>
#include <ctype.h>

#include "expr/net/inet.h"
#include "expr/scalar/readers.h"

#define WIRE_IPV4 2
#define WIRE_IPV6 3
#define KEY_MAX   34

struct ex_inet
ex_inet_of(struct val v)
{
	struct ex_inet x = {.size = (unsigned)v.u.s.len - 2};

	ASSERT(x.size == 4 || x.size == 16);
	x.bits = (uint8_t)v.u.s.p[1];
	memcpy(x.addr, v.u.s.p + 2, x.size);
	return x;
}

struct str
ex_inet_pack(struct arena *a, const struct ex_inet *x)
{
	uint8_t *p = arena_alloc_raw(a, x->size + 2);

	ASSERT(x->bits <= x->size * 8);
	p[0] = x->size == 4 ? 4 : 6;
	p[1] = (uint8_t)x->bits;
	memcpy(p + 2, x->addr, x->size);
	return str_of(p, x->size + 2);
}

uint8_t
ex_inet_mask(unsigned bits, unsigned i)
{
	if (bits <= i * 8)
		return 0;
	return (uint8_t)(bits >= i * 8 + 8 ? 0xffu : 0xff00u >> bits % 8);
}

struct ex_inet
ex_inet_network(struct ex_inet x)
{
	for (unsigned i = 0; i < x.size; i++)
		x.addr[i] &= ex_inet_mask(x.bits, i);
	return x;
}

static bool
is_network(const struct ex_inet *x)
{
	struct ex_inet net = ex_inet_network(*x);

	return memcmp(net.addr, x->addr, x->size) == 0;
}

/* ---- text ---- */

static bool
take_decimal(struct str *s, unsigned max, unsigned *out)
{
	size_t n = 0;

	for (*out = 0; n < s->len && isdigit((unsigned char)s->p[n]); n++) {
		*out = *out * 10 + (unsigned)(s->p[n] - '0');
		if (*out > max)
			return false;
	}
	*s = str_skip(*s, n);
	return n > 0;
}

/* Returns the number of octets, or 0 if s is malformed. */
static unsigned
dotted_octets(struct str s, uint8_t *addr)
{
	unsigned n = 0, octet;

	while (s.len) {
		if (n == 4 || !take_decimal(&s, 255, &octet) ||
		    (s.len && s.p[0] != '.'))
			return 0;
		addr[n++] = (uint8_t)octet;
		s = str_skip(s, 1);
	}
	return n;
}

static unsigned
hex_octets(struct str s, uint8_t *addr)
{
	if (s.len > 8)
		return 0;
	for (size_t i = 0; i < s.len; i++) {
		int digit = str_hex_digit(s.p[i]);

		if (digit < 0)
			return 0;
		addr[i / 2] |= (uint8_t)(i % 2 ? digit : digit << 4);
	}
	return (unsigned)(s.len + 1) / 2;
}

/* The prefix of a network written without one: that of its address class, but
 * at least the octets given. */
static unsigned
classful_bits(uint8_t first, unsigned octets)
{
	unsigned bits = first >= 240   ? 32
			: first >= 224 ? 8
			: first >= 192 ? 24
			: first >= 128 ? 16
				       : 8;

	if (bits < octets * 8)
		return octets * 8;
	return first == 224 ? 4 : bits;
}

static bool
parse_ipv4(struct str s, bool cidr, bool has_bits, struct ex_inet *x)
{
	bool hex = cidr && s.len > 2 && str_ieq(str_of(s.p, 2), STR("0x"));
	unsigned n = hex ? hex_octets(str_skip(s, 2), x->addr)
			 : dotted_octets(s, x->addr);

	if (!n || (cidr && s.p[s.len - 1] == '.'))
		return false;
	if (!has_bits)
		x->bits = cidr ? classful_bits(x->addr[0], n) : 32;
	return cidr || x->bits / 8 <= n;
}

static bool
parse(struct str text, bool cidr, struct ex_inet *x)
{
	const char *slash = text.len ? memchr(text.p, '/', text.len) : NULL;
	struct str addr =
	    slash ? str_of(text.p, (size_t)(slash - text.p)) : text;
	struct str bits = str_skip(text, addr.len + 1);
	char plain[INET6_ADDRSTRLEN] = "";

	*x = (struct ex_inet){.size = 4, .bits = 128};
	if (!addr.len || memchr(addr.p, '\0', addr.len))
		return false;
	if (memchr(addr.p, ':', addr.len))
		x->size = 16;
	if (x->size == 16 && bits.len > 1 && bits.p[0] == '0')
		return false;
	if (slash && (!take_decimal(&bits, x->size * 8, &x->bits) || bits.len))
		return false;
	if (x->size == 4)
		return parse_ipv4(addr, cidr, slash != NULL, x);
	if (addr.len >= sizeof plain)
		return false;
	memcpy(plain, addr.p, addr.len);
	return inet_pton(AF_INET6, plain, x->addr) == 1;
}

static struct err *
host_bits_set(struct err *e)
{
	return err_detail(e, "Value has bits set to right of mask.");
}

static struct err *
read_text(struct arena *a, uint32_t type, struct str text, struct val *out)
{
	struct ex_inet x;

	if (!parse(text, type == EX_CIDR, &x))
		return ex_bad_text(a, ex_type(type)->name, text);
	if (type == EX_CIDR && !is_network(&x))
		return host_bits_set(ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "invalid cidr value: \"%.*s\"", STR_FMT(text)));
	*out = val_str(type, ex_inet_pack(a, &x));
	return NULL;
}

void
ex_inet_put(struct buf *b, const struct ex_inet *x, bool with_bits)
{
	char text[INET6_ADDRSTRLEN];

	buf_str(b, str_c(inet_ntop(x->size == 4 ? AF_INET : AF_INET6, x->addr,
		       text, sizeof text)));
	if (with_bits)
		buf_printf(b, "/%u", x->bits);
}

static void
inet_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_inet x = ex_inet_of(v);

	(void)env;
	ex_inet_put(b, &x, v.type == EX_CIDR || x.bits != x.size * 8);
}

/* ---- wire ---- */

static struct err *
read_wire(struct arena *a, uint32_t type, struct str bytes, struct val *out)
{
	struct cur c = cur_of(bytes);
	uint8_t family = cur_u8(&c);
	struct ex_inet x = {.size = family == WIRE_IPV4 ? 4 : 16};
	const char *bad = NULL;
	struct str addr;

	x.bits = cur_u8(&c);
	(void)cur_u8(&c); /* whether the sender took it for a cidr */
	if (cur_u8(&c) != x.size)
		bad = "length";
	if (x.bits > x.size * 8)
		bad = "bits";
	if (family != WIRE_IPV4 && family != WIRE_IPV6)
		bad = "address family";
	if (bad && cur_ok(&c))
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "invalid %s in external \"%s\" value", bad,
		    ex_type(type)->name);
	addr = cur_bytes(&c, x.size);
	TRY(ex_recv_end(a, &c));
	memcpy(x.addr, addr.p, x.size);
	if (type == EX_CIDR && !is_network(&x))
		return host_bits_set(
		    ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
			"invalid external \"cidr\" value"));
	*out = val_str(type, ex_inet_pack(a, &x));
	return NULL;
}

static void
inet_send(struct buf *b, struct val v)
{
	struct ex_inet x = ex_inet_of(v);

	buf_u8(b, x.size == 4 ? WIRE_IPV4 : WIRE_IPV6);
	buf_u8(b, (uint8_t)x.bits);
	buf_u8(b, v.type == EX_CIDR);
	buf_u8(b, (uint8_t)x.size);
	buf_put(b, x.addr, x.size);
}

/* ---- order, keys and rows ---- */

static struct str
sort_bytes(struct val v, uint8_t *out)
{
	struct ex_inet x = ex_inet_of(v), net = ex_inet_network(x);

	out[0] = (uint8_t)v.u.s.p[0];
	memcpy(out + 1, net.addr, x.size);
	out[1 + x.size] = (uint8_t)x.bits;
	memcpy(out + 2 + x.size, x.addr, x.size);
	return str_of(out, 2 + 2 * (size_t)x.size);
}

static int
inet_cmp(struct val x, struct val y)
{
	uint8_t left[KEY_MAX], right[KEY_MAX];

	return str_cmp(sort_bytes(x, left), sort_bytes(y, right));
}

static void
inet_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	uint8_t key[KEY_MAX];

	cl_key_bytes(b, tag, o, sort_bytes(v, key));
}

static bool
inet_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct ex_inet x;

	if ((bytes.len != 6 && bytes.len != 18) ||
	    bytes.p[0] != (bytes.len == 6 ? 4 : 6))
		return false;
	v->u.s = arena_str(a, bytes);
	x = ex_inet_of(*v);
	return x.bits <= x.size * 8 && (v->type != EX_CIDR || is_network(&x));
}

static bool
inet_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	uint8_t scratch[KEY_MAX];
	struct str key;

	if (!cl_key_read_bytes(c, o, a, &key) ||
	    (key.len != 10 && key.len != KEY_MAX))
		return false;
	scratch[0] = (uint8_t)key.p[0];
	memcpy(scratch + 1, key.p + key.len / 2, key.len / 2);
	return inet_row_dec(a, str_of(scratch, key.len / 2 + 1), v) &&
	       str_eq(sort_bytes(*v, scratch), key);
}

#define COMMON                                                                 \
	.len = -1, .category = 'I', .tag = CL_TAG_INET, .out = inet_out,       \
	.send = inet_send, .cmp = inet_cmp, .key_enc = inet_key_enc,           \
	.key_dec = inet_key_dec, .key_exact = true,                            \
	.row_enc = ex_row_enc_bytes, .row_dec = inet_row_dec

EX_READERS(inet, EX_INET)
EX_READERS(cidr, EX_CIDR)

const struct ex_type ex_type_def_inet = {
    .oid = EX_INET,
    .name = "inet",
    .sql_name = "inet",
    .preferred = true,
    .array = 1041,
    .in = inet_in,
    .recv = inet_recv,
    COMMON,
};

const struct ex_type ex_type_def_cidr = {
    .oid = EX_CIDR,
    .name = "cidr",
    .sql_name = "cidr",
    .array = 651,
    .in = cidr_in,
    .recv = cidr_recv,
    COMMON,
};
