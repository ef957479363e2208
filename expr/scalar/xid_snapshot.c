#include "expr/scalar/xid_snapshot.h"

#include <ctype.h>
#include <inttypes.h>

#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/scalar/system_types.h"
#include "expr/type_impl.h"

struct val
ex_xid_snapshot_value(
    struct arena *a, uint32_t type, const struct ex_xid_snapshot *s)
{
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "%" PRIu64 ":%" PRIu64 ":", s->xmin, s->xmax);
	for (uint32_t i = 0; i < s->n; i++) {
		guard_poll();
		buf_printf(&b, "%s%" PRIu64, i ? "," : "", s->running[i]);
	}
	return val_str(type, buf_view(&b));
}

static bool
has_valid_bounds(const struct ex_xid_snapshot *s)
{
	return s->xmin && s->xmin <= s->xmax;
}

/* Returns false if the id is out of order. A repeated one is dropped. */
static bool
add(struct arena *a, struct ex_xid_snapshot *s, uint32_t *cap, uint64_t id)
{
	uint64_t last = s->n ? s->running[s->n - 1] : 0;

	guard_poll();
	if (id < s->xmin || id >= s->xmax || id < last)
		return false;
	if (id > last) {
		s->running = arena_more(a, s->running, s->n, cap, sizeof id);
		s->running[s->n++] = id;
	}
	return true;
}

/* Returns the invalid id 0 if there are no digits. An overflow saturates. */
static uint64_t
take_id(struct str *s)
{
	uint64_t id = 0;

	while (s->len && isspace((unsigned char)s->p[0]))
		*s = str_skip(*s, 1);
	for (; s->len && isdigit((unsigned char)s->p[0]); *s = str_skip(*s, 1))
		if (__builtin_mul_overflow(id, 10, &id) ||
		    __builtin_add_overflow(id, s->p[0] - '0', &id))
			id = UINT64_MAX;
	return id;
}

static bool
parse(struct arena *a, struct str text, struct ex_xid_snapshot *s)
{
	uint32_t cap = 0;

	*s = (struct ex_xid_snapshot){.xmin = take_id(&text)};
	if (!str_take_char(&text, ':'))
		return false;
	s->xmax = take_id(&text);
	if (!str_take_char(&text, ':') || !has_valid_bounds(s))
		return false;
	while (text.len)
		if (!add(a, s, &cap, take_id(&text)) ||
		    (text.len && !str_take_char(&text, ',')))
			return false;
	return true;
}

static struct ex_xid_snapshot
snapshot_of(struct arena *a, struct val v)
{
	struct ex_xid_snapshot s;
	bool valid = parse(a, v.u.s, &s);

	ASSERT(valid);
	return s;
}

static struct err *
snapshot_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct ex_xid_snapshot s;

	UNUSED(env);
	UNUSED(typmod);
	if (!parse(a, text, &s))
		return ex_bad_text(a, "pg_snapshot", text);
	*out = ex_xid_snapshot_value(a, out->type, &s);
	return NULL;
}

static struct err *
snapshot_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur in = cur_of(bytes);
	uint32_t n = cur_be32(&in), cap = 0;
	struct ex_xid_snapshot s = {.xmin = cur_be64(&in)};
	bool valid;

	UNUSED(typmod);
	s.xmax = cur_be64(&in);
	for (valid = has_valid_bounds(&s); valid && n; n--)
		valid = add(a, &s, &cap, cur_be64(&in));
	if (!valid && cur_ok(&in))
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "invalid external pg_snapshot data");
	TRY(ex_recv_end(a, &in));
	*out = ex_xid_snapshot_value(a, out->type, &s);
	return NULL;
}

static void
snapshot_send(struct buf *b, struct val v)
{
	struct arena *scratch = guard_arena("snapshot");
	struct ex_xid_snapshot s = snapshot_of(scratch, v);

	buf_be32(b, s.n);
	buf_be64(b, s.xmin);
	buf_be64(b, s.xmax);
	for (uint32_t i = 0; i < s.n; i++)
		buf_be64(b, s.running[i]);
	arena_free(scratch);
}

static bool
snapshot_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct ex_xid_snapshot s;

	if (!parse(a, bytes, &s))
		return false;
	*v = ex_xid_snapshot_value(a, v->type, &s);
	return str_eq(v->u.s, bytes);
}

/* ---- functions ---- */

BODY(lower_bound)
{
	UNUSED(n);
	ex_set_int(out, (int64_t)snapshot_of(ctx->arena, args[0]).xmin);
	return NULL;
}

BODY(upper_bound)
{
	UNUSED(n);
	ex_set_int(out, (int64_t)snapshot_of(ctx->arena, args[0]).xmax);
	return NULL;
}

BODY(is_visible)
{
	struct ex_xid_snapshot s = snapshot_of(ctx->arena, args[1]);
	uint64_t id = (uint64_t)args[0].u.i;
	bool visible = id < s.xmax;

	UNUSED(n);
	for (uint32_t i = 0; visible && i < s.n; i++)
		visible = s.running[i] != id;
	ex_set_bool(out, visible);
	return NULL;
}

static struct err *
running_open(
    const struct ex_ctx *ctx, const struct val *args, uint32_t n, void **state)
{
	struct ex_xid_snapshot s = snapshot_of(ctx->arena, args[0]);

	UNUSED(n);
	*state = arena_dup(ctx->arena, &s, sizeof s);
	return NULL;
}

static struct err *
running_next(const struct ex_ctx *ctx, void *state, struct val *out, bool *done)
{
	struct ex_xid_snapshot *rest = state;

	UNUSED(ctx);
	*done = !rest->n;
	if (*done)
		return NULL;
	ex_set_int(out, (int64_t)*rest->running++);
	rest->n--;
	return NULL;
}

static const struct ex_set running = {running_open, running_next, NULL};

#define TYPE(oid_, name_, array_)                                              \
	&(const struct ex_type)                                                \
	{                                                                      \
		.oid = (oid_), .name = (name_), .sql_name = (name_),           \
		.len = -1, .category = 'U', .array = (array_),                 \
		.tag = CL_TAG_TEXT, .in = snapshot_in, .out = ex_out_bytes,    \
		.recv = snapshot_recv, .send = snapshot_send,                  \
		.row_enc = ex_row_enc_bytes, .row_dec = snapshot_row_dec       \
	}

static const struct ex_type *const types[] = {
    TYPE(EX_TXID_SNAPSHOT, "txid_snapshot", 2949),
    TYPE(EX_PG_SNAPSHOT, "pg_snapshot", 5039),
};
static const struct ex_func funcs[] = {
    FN(2945, "txid_snapshot_xmin", lower_bound, EX_INT8, EX_TXID_SNAPSHOT),
    FN(2946, "txid_snapshot_xmax", upper_bound, EX_INT8, EX_TXID_SNAPSHOT),
    {FN_HEAD(2947, "txid_snapshot_xip", EX_INT8, EX_TXID_SNAPSHOT),
	.set = &running, .strict = true},
    FN(2948, "txid_visible_in_snapshot", is_visible, EX_BOOL, EX_INT8,
	EX_TXID_SNAPSHOT),
    FN(5062, "pg_snapshot_xmin", lower_bound, EX_XID8, EX_PG_SNAPSHOT),
    FN(5063, "pg_snapshot_xmax", upper_bound, EX_XID8, EX_PG_SNAPSHOT),
    {FN_HEAD(5064, "pg_snapshot_xip", EX_XID8, EX_PG_SNAPSHOT), .set = &running,
	.strict = true},
    FN(5065, "pg_visible_in_snapshot", is_visible, EX_BOOL, EX_XID8,
	EX_PG_SNAPSHOT),
};
EX_AREA(ex_funcs_xid_snapshot, EX_WITH(types));
