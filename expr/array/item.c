#include "expr/array/item.h"

#include "base/ascii.h"
#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/scalar/lsn.h"
#include "expr/type_impl.h"

/* Quoting doubles with each level, so this bounds size << depth. */
#define QUOTED_MAX ((size_t)1 << 30)
/* The longest row form of a by-value type has a one-byte length. */
#define SHORT_MAX 126
/* In PostgreSQL, smaller OIDs are the same in every database. */
#define FIRST_USER_OID 10000u

/* Containers being checked by this fiber. The depth in a header is verified
 * only after the items are. */
#define CHECKING (guard_state.depth[GUARD_DECODING])

void
ex_item_put(struct buf *b, struct val v)
{
	const struct ex_type *t;
	size_t at = b->len;

	if (v.null) {
		buf_u8(b, 0);
		return;
	}
	if (val_has_bytes(v.type)) {
		v = ex_plain_lsn(v);
		buf_varint(b, v.u.s.len + 1);
		buf_str(b, v.u.s);
		return;
	}
	t = ex_type(v.type);
	buf_u8(b, 0);
	if (t->row_enc)
		t->row_enc(b, v);
	ASSERT(b->len - at <= SHORT_MAX);
	b->p[at] = (uint8_t)(b->len - at);
}

/* The item's bytes; false for NULL. */
static bool
take(struct cur *c, struct str *bytes)
{
	uint64_t n = c->left ? *c->p : 0;

	guard_poll();
	/* Most items are short. */
	if (n > 0 && n < 0x80 && n <= c->left) {
		*bytes = str_of(c->p + 1, n - 1);
		c->p += n;
		c->left -= n;
		return true;
	}
	n = cur_varint(c);
	*bytes = n ? cur_bytes(c, n - 1) : STR_NONE;
	return n > 0;
}

void
ex_item_skip(struct cur *c)
{
	struct str bytes;

	(void)take(c, &bytes);
}

void
ex_item_get(struct cur *c, uint32_t type, struct val *v)
{
	const struct ex_type *t;
	struct str bytes;

	*v = (struct val){.type = type};
	v->null = !take(c, &bytes);
	ASSERT(cur_ok(c));
	if (v->null)
		return;
	if (val_has_bytes(type)) {
		v->u.s = bytes;
		return;
	}
	t = ex_type(type);
	if (t->row_dec && !t->row_dec(NULL, bytes, v))
		UNREACHABLE();
}

static bool
check_bytes(struct arena *a, uint32_t type, struct str bytes, struct val *v)
{
	const struct ex_type *t = ex_type(type);
	bool ok;

	*v = (struct val){.type = type};
	bytes = ex_plain_lsn(val_str(type, bytes)).u.s;
	if (!t->row_dec)
		return type == EX_VOID && !bytes.len;
	if (CHECKING >= 2 * EX_NESTING_MAX)
		return false;
	CHECKING++;
	ok = t->row_dec(a, bytes, v);
	CHECKING--;
	return ok && v->type == type &&
	       (!val_has_bytes(type) || str_eq(v->u.s, bytes));
}

bool
ex_item_check(struct cur *c, struct arena *a, uint32_t type, struct val *v)
{
	struct str bytes;

	*v = val_null(type);
	if (!take(c, &bytes))
		return cur_ok(c);
	return cur_ok(c) && check_bytes(a, type, bytes, v);
}

const struct ex_type *
ex_item_type(uint64_t oid)
{
	if (oid > UINT32_MAX || oid == EX_ANY ||
	    ex_type_is_polymorphic((uint32_t)oid))
		return NULL;
	return ex_type((uint32_t)oid);
}

uint8_t
ex_item_depth(struct val v)
{
	enum cl_tag tag = ex_type(v.type)->tag;

	if (v.null || (tag != CL_TAG_ARRAY && tag != CL_TAG_RECORD &&
			  tag != CL_TAG_RANGE && tag != CL_TAG_MULTIRANGE))
		return 0;
	return (uint8_t)v.u.s.p[1];
}

bool
ex_item_fits(size_t size, unsigned depth)
{
	return depth <= EX_NESTING_MAX && size <= EX_VALUE_MAX &&
	       size <= QUOTED_MAX >> depth;
}

struct err *
ex_item_room(struct arena *a, size_t size, unsigned depth)
{
	if (depth > EX_NESTING_MAX)
		return err_hint(ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
				    "stack depth limit exceeded"),
		    "Arrays and records may nest %d deep.", EX_NESTING_MAX);
	if (!ex_item_fits(size, depth))
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "array or record size exceeds the maximum allowed (%zu)",
		    size > EX_VALUE_MAX ? EX_VALUE_MAX : QUOTED_MAX >> depth);
	return arena_check(a);
}

bool
ex_item_needs_quotes(struct str text, const char brackets[2])
{
	for (size_t i = 0; i < text.len; i++) {
		char c = text.p[i];

		if (c == ',' || c == '"' || c == '\\' || ascii_is_space(c) ||
		    c == brackets[0] || c == brackets[1])
			return true;
	}
	return text.len == 0;
}

void
ex_item_quote(struct buf *b, size_t at, bool doubled)
{
	size_t from = b->len, more = 2, to;

	for (size_t i = at; i < from; i++)
		more += b->p[i] == '"' || b->p[i] == '\\';
	(void)buf_reserve(b, more);
	b->len += more;
	to = b->len;
	b->p[--to] = '"';
	while (from > at) {
		uint8_t c = b->p[--from];

		b->p[--to] = c;
		if (c == '"' || c == '\\')
			b->p[--to] = doubled ? c : '\\';
	}
	b->p[--to] = '"';
}

static bool
has_key(const struct ex_type *t)
{
	return t->cmp && t->key_enc && t->key_dec;
}

static struct str
plain_bytes(struct val v)
{
	return val_has_bytes(v.type) ? v.u.s : STR_NONE;
}

int
ex_item_cmp(struct val x, struct val y)
{
	const struct ex_type *t = ex_type(x.type);

	if (x.null || y.null)
		return x.null - y.null;
	return t->cmp ? t->cmp(x, y) : str_cmp(plain_bytes(x), plain_bytes(y));
}

int
ex_item_order(const void *x, const void *y)
{
	return ex_item_cmp(*(const struct val *)x, *(const struct val *)y);
}

void
ex_item_key_put(struct buf *b, struct val v)
{
	if (v.null || has_key(ex_type(v.type)))
		ex_key_put(b, CL_TAG_NONE, CL_KEY_ASC, v);
	else
		cl_key_bytes(b, CL_TAG_NONE, CL_KEY_ASC, plain_bytes(v));
}

static bool
get_plain_key(struct cur *c, struct arena *a, uint32_t type, struct val *v)
{
	struct cl_key_head head;
	struct str bytes;

	*v = val_null(type);
	if (!cl_key_read_head(c, CL_KEY_ASC, &head))
		return false;
	return head.null || (cl_key_read_bytes(c, CL_KEY_ASC, a, &bytes) &&
				check_bytes(a, type, bytes, v));
}

bool
ex_item_key_get(struct cur *c, struct arena *a, uint32_t type, struct val *v)
{
	bool ok;

	if (!has_key(ex_type(type)))
		return get_plain_key(c, a, type, v);
	if (CHECKING >= 2 * EX_NESTING_MAX)
		return false;
	CHECKING++;
	ok = ex_key_get(c, CL_KEY_ASC, a, type, v);
	CHECKING--;
	return ok && v->type == type;
}

void
ex_item_key_number(struct buf *b, int64_t v)
{
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, v);
}

bool
ex_item_key_read_number(struct cur *c, int64_t *v)
{
	struct cl_key_head head;

	return cl_key_read_head(c, CL_KEY_ASC, &head) && !head.null &&
	       cl_key_read_int(c, CL_KEY_ASC, v);
}

struct err *
ex_item_recv_type(
    struct arena *a, uint32_t given, uint32_t expected, uint32_t column)
{
	const char *have, *want;

	if (given == expected || given >= FIRST_USER_OID ||
	    expected >= FIRST_USER_OID)
		return NULL;
	have = ex_type(given) ? ex_type_format(a, given, -1) : "???";
	want = ex_type_format(a, expected, -1);
	if (!column)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "binary data has array element type %u (%s) instead of "
		    "expected %u (%s)",
		    given, have, expected, want);
	return ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "binary data has type %u (%s) instead of expected %u (%s) in "
	    "record column %u",
	    given, have, expected, want, column);
}

struct err *
ex_item_recv(struct arena *a, struct cur *c, uint32_t type, int32_t typmod,
    struct val *out)
{
	uint32_t len = cur_be32(c);

	*out = val_null(type);
	if (!cur_ok(c))
		return ex_recv_end(a, c);
	if (len == UINT32_MAX)
		return NULL;
	if (len > c->left)
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "insufficient data left in message");
	return ex_recv(a, type, typmod, cur_bytes(c, len), out);
}

void
ex_item_send(struct buf *b, struct val v)
{
	size_t at = b->len, len;

	buf_be32(b, UINT32_MAX);
	if (v.null)
		return;
	ex_send(b, v);
	len = b->len - at - 4;
	for (unsigned i = 0; i < 4; i++)
		b->p[at + i] = (uint8_t)(len >> (24 - 8 * i));
}
