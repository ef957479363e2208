#include "expr/scalar/tid.h"

#include <ctype.h>
#include <endian.h>

#include "cluster/oid.h"
#include "expr/scalar/ordering.h"
#include "expr/type_impl.h"

#define PLAIN_BYTES   6u
#define XMIN_AT       PLAIN_BYTES
#define REVISION_AT   14u
#define TABLE_AT      18u
#define KEY_AT        22u
#define ROW_ID_PREFIX STR("\0\0\0\0\0\1")

/* Handles avoid the blocks that clients use as the bounds of ranges, and the
 * offsets 0 and above 32,767, which some drivers reject. */
#define FIRST_HANDLE_BLOCK 0x90000000u
#define HANDLES_PER_BLOCK  32767u

struct plain {
	uint32_t block;
	uint16_t offset;
};

const struct ex_row_ids *
ex_row_ids(void)
{
	const struct ex_user_types *hook = ex_user_types();

	return hook ? hook->row_ids : NULL;
}

/* ---- row ids ---- */

static bool
is_row_id(struct val v)
{
	return v.u.s.len > KEY_AT;
}

static struct val
row_id(struct arena *a, const struct ex_row_id *id)
{
	uint8_t *p = arena_alloc_raw(a, KEY_AT + id->key.len);
	uint64_t xmin = htobe64(id->xmin);
	uint32_t table = htobe32(id->table), revision = htobe32(id->revision);

	memcpy(p, ROW_ID_PREFIX.p, ROW_ID_PREFIX.len);
	memcpy(p + XMIN_AT, &xmin, sizeof xmin);
	memcpy(p + REVISION_AT, &revision, sizeof revision);
	memcpy(p + TABLE_AT, &table, sizeof table);
	if (id->key.len)
		memcpy(p + KEY_AT, id->key.p, id->key.len);
	return val_str(EX_TID, str_of(p, KEY_AT + id->key.len));
}

bool
ex_tid_row(struct val tid, struct ex_row_id *out)
{
	uint32_t table, revision;
	uint64_t xmin;

	if (!is_row_id(tid))
		return false;
	memcpy(&xmin, tid.u.s.p + XMIN_AT, sizeof xmin);
	memcpy(&revision, tid.u.s.p + REVISION_AT, sizeof revision);
	memcpy(&table, tid.u.s.p + TABLE_AT, sizeof table);
	*out = (struct ex_row_id){be64toh(xmin), be32toh(revision),
	    be32toh(table), str_skip(tid.u.s, KEY_AT)};
	return true;
}

struct val
ex_system_value(struct arena *a, const struct cl_table *t, uint32_t column,
    struct str key, uint64_t xmin, uint32_t revision)
{
	switch (column) {
	case CL_COLUMN_CTID:
		return row_id(
		    a, &(struct ex_row_id){xmin, revision, t->id, key});
	case CL_COLUMN_XMIN:
		return val_int(EX_XID8, (int64_t)xmin);
	case CL_COLUMN_XMAX:
		return val_int(EX_XID, 0);
	default:
		ASSERT(column == CL_COLUMN_TABLEOID);
		return val_int(EX_OID, cl_table_oid(t));
	}
}

/* ---- handles ---- */

static struct plain
plain_of(struct str bytes)
{
	struct cur in = cur_of(bytes);
	uint32_t block = cur_be32(&in);

	return (struct plain){block, cur_be16(&in)};
}

static bool
is_handle(struct plain p, uint64_t *handle)
{
	if (p.block < FIRST_HANDLE_BLOCK || !p.offset ||
	    p.offset > HANDLES_PER_BLOCK)
		return false;
	*handle = (uint64_t)(p.block - FIRST_HANDLE_BLOCK) * HANDLES_PER_BLOCK +
		  p.offset - 1;
	return *handle < EX_HANDLES;
}

static struct plain
shown(struct val v)
{
	const struct ex_row_ids *ids = ex_row_ids();
	uint64_t handle;

	if (!ids || !is_row_id(v))
		return plain_of(v.u.s);
	handle = ids->handle(ids->arg, v.u.s);
	return (struct plain){
	    FIRST_HANDLE_BLOCK + (uint32_t)(handle / HANDLES_PER_BLOCK),
	    (uint16_t)(handle % HANDLES_PER_BLOCK + 1)};
}

static void
put_plain(struct buf *b, struct plain p)
{
	buf_be32(b, p.block);
	buf_be16(b, p.offset);
}

/* An unknown handle is refused here, because no plan would find its row. Only a
 * dump may contain one, which stays a plain tid. */
static struct err *
received(struct arena *a, struct plain p, struct val *out)
{
	const struct ex_row_ids *ids = ex_row_ids();
	uint64_t handle;
	struct buf b;

	buf_init(&b, a);
	if (ids && is_handle(p, &handle))
		buf_str(&b, ids->resolve(ids->arg, handle));
	if (!b.len)
		put_plain(&b, p);
	*out = val_str(EX_TID, buf_view(&b));
	return !ids || is_row_id(*out) || ids->restores(ids->arg)
		   ? NULL
		   : ex_tid_check_known(a, *out);
}

struct err *
ex_tid_check_known(struct arena *a, struct val tid)
{
	uint64_t handle;

	return !is_row_id(tid) && is_handle(plain_of(tid.u.s), &handle)
		   ? ex_tid_check_lookup(a, tid)
		   : NULL;
}

struct err *
ex_tid_check_lookup(struct arena *a, struct val tid)
{
	struct plain p = plain_of(tid.u.s);

	if (is_row_id(tid) || !p.offset)
		return NULL;
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "ctid \"(%u,%u)\" is not known to this session",
			    p.block, p.offset),
	    "Use a ctid in the transaction that has read it.");
}

/* ---- input and output ---- */

/* Consumes a decimal number of at most `max`, and the character after it. */
static bool
take_part(struct str *s, uint64_t max, char end, uint64_t *out)
{
	const char *stop = memchr(s->p, end, s->len);
	struct str digits = str_of(s->p, stop ? (size_t)(stop - s->p) : 0);

	if (!stop)
		return false;
	*s = str_skip(*s, digits.len + 1);
	while (digits.len && isspace((unsigned char)digits.p[0]))
		digits = str_skip(digits, 1);
	*out = 0;
	for (size_t i = 0; i < digits.len && *out <= max; i++) {
		if (!isdigit((unsigned char)digits.p[i]))
			return false;
		*out = *out * 10 + (uint64_t)(digits.p[i] - '0');
	}
	return digits.len && *out <= max;
}

static struct err *
tid_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct str rest = ex_trim(text);
	uint64_t block, offset;

	UNUSED(env);
	UNUSED(typmod);
	if (!str_take_char(&rest, '(') ||
	    !take_part(&rest, UINT32_MAX, ',', &block) ||
	    !take_part(&rest, UINT16_MAX, ')', &offset) || rest.len)
		return ex_bad_text(a, "tid", text);
	return received(
	    a, (struct plain){(uint32_t)block, (uint16_t)offset}, out);
}

static void
tid_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct plain p = shown(v);

	UNUSED(env);
	buf_printf(b, "(%u,%u)", p.block, p.offset);
}

static struct err *
tid_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur in = cur_of(bytes);
	uint32_t block = cur_be32(&in);
	uint16_t offset = cur_be16(&in);

	UNUSED(typmod);
	TRY(ex_recv_end(a, &in));
	return received(a, (struct plain){block, offset}, out);
}

static void
tid_send(struct buf *b, struct val v)
{
	put_plain(b, shown(v));
}

static bool
is_valid(struct val v)
{
	return v.u.s.len == PLAIN_BYTES ||
	       (is_row_id(v) && str_has_prefix(v.u.s, ROW_ID_PREFIX));
}

static bool
tid_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_bytes(c, o, a, v) && is_valid(*v);
}

static bool
tid_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_row_dec_bytes(a, bytes, v) && is_valid(*v);
}

/* ---- comparisons ---- */

/* An unknown handle has no place in the order of row ids. */
static struct err *
check_pair(struct arena *a, const struct val *args)
{
	return is_row_id(args[0]) != is_row_id(args[1])
		   ? ex_tid_check_known(a, args[is_row_id(args[0])])
		   : NULL;
}

#define COMPARISON(op)                                                         \
	BODY(tid_##op)                                                         \
	{                                                                      \
		TRY(check_pair(ctx->arena, args));                             \
		return ex_order_##op(ctx, args, n, out);                       \
	}
COMPARISON(eq)
COMPARISON(ne)
COMPARISON(lt)
COMPARISON(le)
COMPARISON(gt)
COMPARISON(ge)

static const struct ex_type tid = {.oid = EX_TID,
    .name = "tid",
    .sql_name = "tid",
    .len = PLAIN_BYTES,
    .category = 'U',
    .array = 1010,
    .tag = CL_TAG_BYTEA,
    .needs_session = true,
    .in = tid_in,
    .out = tid_out,
    .recv = tid_recv,
    .send = tid_send,
    .cmp = ex_cmp_bytes,
    .key_enc = ex_key_enc_bytes,
    .key_dec = tid_key_dec,
    .key_exact = true,
    .row_enc = ex_row_enc_bytes,
    .row_dec = tid_row_dec};

static const struct ex_type *const types[] = {&tid};
/* Only a stale handle makes a comparison fail. That could reveal a hidden row,
 * so they are not leakproof. But a plan may test them early, or it could not
 * look up rows by ctid. */
static const struct ex_func funcs[] = {
    FN_IS(EX_INFALLIBLE, 1292, "tideq", tid_eq, EX_BOOL, EX_TID, EX_TID),
    FN_IS(EX_INFALLIBLE, 1265, "tidne", tid_ne, EX_BOOL, EX_TID, EX_TID),
    FN_IS(EX_INFALLIBLE, 2791, "tidlt", tid_lt, EX_BOOL, EX_TID, EX_TID),
    FN_IS(EX_INFALLIBLE, 2793, "tidle", tid_le, EX_BOOL, EX_TID, EX_TID),
    FN_IS(EX_INFALLIBLE, 2790, "tidgt", tid_gt, EX_BOOL, EX_TID, EX_TID),
    FN_IS(EX_INFALLIBLE, 2792, "tidge", tid_ge, EX_BOOL, EX_TID, EX_TID),
};
static const struct ex_op ops[] = {
    ORDER_OPS(EX_TID, 1292, 1265, 2791, 2793, 2790, 2792),
};
EX_AREA(ex_funcs_tid, EX_WITH(ops), EX_WITH(types));
