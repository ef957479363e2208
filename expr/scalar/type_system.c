/* xid, cid, pg_lsn, aclitem, and the types without an input form. */
#include <ctype.h>

#include "expr/scalar/lsn.h"
#include "expr/scalar/ordering.h"
#include "expr/scalar/system_types.h"
#include "expr/type_impl.h"

static struct err *
bad_text(struct arena *a, struct str text, const struct val *out)
{
	return ex_bad_text(a, ex_type(out->type)->name, text);
}

/* Takes a number of at most `max`, and the character after it unless that is 0.
 */
static bool
take_number(struct str *s, unsigned base, uint32_t max, char end, uint32_t *out)
{
	uint64_t v = 0;
	size_t i = 0;

	for (; i < s->len && v <= max; i++) {
		int c = tolower((unsigned char)s->p[i]);

		if (!(base == 16 ? isxdigit(c) : isdigit(c)))
			break;
		v = v * base + (unsigned)(isdigit(c) ? c - '0' : c - 'a' + 10);
	}
	if (!i || v > max || (end && (i == s->len || s->p[i] != end)))
		return false;
	*s = str_skip(*s, i + (end != 0));
	*out = (uint32_t)v;
	return true;
}

/* ---- xid and cid: the forms of oid ---- */

static struct err *
counter_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct val oid;

	if (ex_in(a, env, EX_OID, typmod, text, &oid))
		return bad_text(a, text, out);
	*out = val_int(out->type, oid.u.i);
	return NULL;
}

static void
counter_out(struct buf *b, const struct ex_env *env, struct val v)
{
	ex_out(b, env, val_int(EX_OID, v.u.i));
}

static struct err *
counter_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct val oid;

	TRY(ex_recv(a, EX_OID, typmod, bytes, &oid));
	*out = val_int(out->type, oid.u.i);
	return NULL;
}

static bool
counter_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_int(c, o, a, v) && v->u.i == (uint32_t)v->u.i;
}

static void
counter_row_enc(struct buf *b, struct val v)
{
	ex_type(EX_INT8)->row_enc(b, val_int(EX_INT8, v.u.i));
}

static bool
counter_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct val wide = val_int(EX_INT8, 0);
	bool ok = ex_type(EX_INT8)->row_dec(a, bytes, &wide);

	v->u.i = wide.u.i;
	return ok && wide.u.i == (uint32_t)wide.u.i;
}

BODY(counter_eq)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_bool(out, (uint32_t)args[0].u.i == (uint32_t)args[1].u.i);
	return NULL;
}

BODY(counter_ne)
{
	TRY(counter_eq(ctx, args, n, out));
	out->u.b = !out->u.b;
	return NULL;
}

/* ---- pg_lsn: two big-endian numbers ---- */

static struct err *
pair_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct str rest = text;
	uint32_t high, low;
	struct buf b;
	bool ok;

	(void)env;
	(void)typmod;
	ok = take_number(&rest, 16, UINT32_MAX, '/', &high) &&
	     take_number(&rest, 16, UINT32_MAX, 0, &low);
	if (!ok || rest.len)
		return bad_text(a, text, out);
	buf_init(&b, a);
	buf_be32(&b, high);
	buf_be32(&b, low);
	*out = val_str(out->type, buf_view(&b));
	return NULL;
}

static void
pair_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct cur c = cur_of(v.u.s);
	uint32_t high = cur_be32(&c);

	(void)env;
	buf_printf(b, "%X/%X", high, cur_be32(&c));
}

static struct err *
pair_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);

	(void)typmod;
	for (size_t i = 0; i < EX_LSN_BYTES; i++)
		(void)cur_u8(&c);
	TRY(ex_recv_end(a, &c));
	*out = val_str(out->type, arena_str(a, bytes));
	return NULL;
}

static void
pair_send(struct buf *b, struct val v)
{
	buf_str(b, ex_plain_lsn(v).u.s);
}

static int
pair_cmp(struct val x, struct val y)
{
	return ex_cmp_bytes(ex_plain_lsn(x), ex_plain_lsn(y));
}

static void
pair_key_enc(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v)
{
	ex_key_enc_bytes(b, tag, o, ex_plain_lsn(v));
}

static bool
pair_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_bytes(c, o, a, v) && v->u.s.len == EX_LSN_BYTES;
}

static bool
pair_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return bytes.len == EX_LSN_BYTES && ex_row_dec_bytes(a, bytes, v);
}

/* ---- aclitem and cstring ---- */

/* The position of the first `c` outside double quotes, or the length. */
static size_t
unquoted(struct str s, char c)
{
	bool quoted = false;
	size_t i = 0;

	for (; i < s.len && (quoted || s.p[i] != c); i++)
		quoted ^= s.p[i] == '"';
	return i;
}

static struct err *
aclitem_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	static const char modes[] = "arwdDxtXUCTcsAm";
	size_t i;

	(void)env;
	(void)typmod;
	TRY(ex_check_utf8(a, text));
	text = ex_trim(text);
	i = unquoted(text, '=');
	if (i == text.len)
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "missing \"=\" sign");
	for (i++; i < text.len && text.p[i] != '/'; i++)
		if (text.p[i] != '*' && !strchr(modes, text.p[i]))
			/* The message is that of PostgreSQL 15, without m. */
			return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
			    "invalid mode character: must be one of \"%.14s\"",
			    modes);
	if (i + 1 >= text.len)
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "a name must follow the \"/\" sign");
	*out = val_str(EX_ACLITEM, arena_str(a, text));
	return NULL;
}

static struct err *
aclitem_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(ex_check_utf8(a, bytes));
	return aclitem_in(a, NULL, bytes, typmod, out);
}

static struct err *
cstring_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	(void)typmod;
	TRY(ex_check_utf8(a, bytes));
	*out = val_str(EX_CSTRING, arena_str(a, bytes));
	return NULL;
}

static struct err *
cstring_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)env;
	return cstring_recv(a, text, typmod, out);
}

static struct err *
refcursor_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	TRY(cstring_recv(a, bytes, typmod, out));
	out->type = EX_REFCURSOR;
	return NULL;
}

static struct err *
refcursor_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)env;
	return refcursor_recv(a, text, typmod, out);
}

static bool
string_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_type_def_text.key_dec(c, o, a, v);
}

/* ---- entries ---- */

#define TYPE(oid_, name_, len_, category_, ...)                                \
	&(const struct ex_type)                                                \
	{                                                                      \
		.oid = oid_, .name = name_, .sql_name = name_, .len = len_,    \
		.category = category_, __VA_ARGS__                             \
	}
#define COUNTER                                                                \
	.tag = CL_TAG_INT, .by_value = true, .in = counter_in,                 \
	.out = counter_out, .recv = counter_recv, .send = ex_send_be32,        \
	.cmp = ex_cmp_int, .key_enc = ex_key_enc_int,                          \
	.key_dec = counter_key_dec, .key_exact = true,                         \
	.row_enc = counter_row_enc, .row_dec = counter_row_dec
#define BYTES                                                                  \
	.send = ex_send_bytes, .cmp = ex_cmp_bytes,                            \
	.key_enc = ex_key_enc_bytes, .key_exact = true,                        \
	.row_enc = ex_row_enc_bytes
#define PAIR                                                                   \
	.send = pair_send, .cmp = pair_cmp, .key_enc = pair_key_enc,           \
	.key_exact = true, .row_enc = pair_send, .tag = CL_TAG_BYTEA,          \
	.in = pair_in, .out = pair_out, .recv = pair_recv,                     \
	.key_dec = pair_key_dec, .row_dec = pair_row_dec
#define STRING                                                                 \
	BYTES, .tag = CL_TAG_TEXT, .out = ex_out_bytes,                        \
	       .key_dec = string_key_dec, .row_dec = ex_row_dec_utf8
#define NO_INPUT .in = ex_pseudo_in, .recv = ex_pseudo_recv
#define PSEUDO   NO_INPUT, .out = ex_out_bytes, .send = ex_send_bytes

static const struct ex_type *const types[] = {
    TYPE(EX_XID, "xid", 4, 'U', COUNTER, .array = 1011),
    TYPE(EX_CID, "cid", 4, 'U', COUNTER, .array = 1012),
    TYPE(EX_PG_LSN, "pg_lsn", EX_LSN_BYTES, 'U', PAIR, .array = 3221),
    TYPE(EX_ACLITEM, "aclitem", 12, 'U', STRING, .in = aclitem_in,
	.recv = aclitem_recv, .array = EX_ACLITEM_ARRAY),
    TYPE(EX_CSTRING, "cstring", -2, 'P', STRING, .in = cstring_in,
	.recv = cstring_recv, .array = 1263),
    TYPE(EX_REFCURSOR, "refcursor", -1, 'U', STRING, .in = refcursor_in,
	.recv = refcursor_recv, .array = 2201),
    TYPE(EX_PG_NODE_TREE, "pg_node_tree", -1, 'Z', STRING, NO_INPUT),
    TYPE(3361, "pg_ndistinct", -1, 'Z', STRING, NO_INPUT),
    TYPE(3402, "pg_dependencies", -1, 'Z', STRING, NO_INPUT),
    TYPE(5017, "pg_mcv_list", -1, 'Z', STRING, NO_INPUT),
    TYPE(EX_TRIGGER, "trigger", 4, 'P', PSEUDO),
    TYPE(2280, "language_handler", 4, 'P', PSEUDO),
    TYPE(EX_INTERNAL, "internal", 8, 'P', PSEUDO),
    TYPE(32, "pg_ddl_command", 8, 'P', PSEUDO),
    TYPE(EX_EVENT_TRIGGER, "event_trigger", 4, 'P', PSEUDO),
};
static const struct ex_func funcs[] = {
    FN_SAFE(68, "xideq", counter_eq, EX_BOOL, EX_XID, EX_XID),
    FN_SAFE(3308, "xidneq", counter_ne, EX_BOOL, EX_XID, EX_XID),
    FN_SAFE(1319, "xideqint4", counter_eq, EX_BOOL, EX_XID, EX_INT4),
    FN_SAFE(3309, "xidneqint4", counter_ne, EX_BOOL, EX_XID, EX_INT4),
    FN_SAFE(69, "cideq", counter_eq, EX_BOOL, EX_CID, EX_CID),
    FN_SAFE(1062, "aclitemeq", ex_order_eq, EX_BOOL, EX_ACLITEM, EX_ACLITEM),
    ORDER_FUNCS("pg_lsn_", EX_PG_LSN, 3233, 3236, 3231, 3232, 3235, 3234),
};
static const struct ex_op ops[] = {
    {"=", EX_XID, EX_XID, 68},
    {"<>", EX_XID, EX_XID, 3308},
    {"=", EX_XID, EX_INT4, 1319},
    {"<>", EX_XID, EX_INT4, 3309},
    {"=", EX_CID, EX_CID, 69},
    {"=", EX_ACLITEM, EX_ACLITEM, 1062},
    ORDER_OPS(EX_PG_LSN, 3233, 3236, 3231, 3232, 3235, 3234),
};
static const struct ex_cast casts[] = {
    {EX_PG_NODE_TREE, EX_TEXT, EX_IMPLICIT, 0},
};
EX_AREA(ex_funcs_system_types, EX_WITH(ops), EX_WITH(casts), EX_WITH(types));
