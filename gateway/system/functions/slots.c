/* The SQL functions of logical replication. */
#include "base/utf8.h"
#include "expr/record/record.h"
#include "expr/scalar/lsn.h"
#include "gateway/kv/snapshot.h"
#include "gateway/replication/feed.h"
#include "gateway/replication/progress.h"
#include "gateway/replication/sender.h"
#include "gateway/session/nested.h"
#include "gateway/session/session_io.h"
#include "gateway/session/speculate.h"
#include "gateway/system/caller.h"
#include "gateway/system/objects.h"
#include "gateway/worker/worker.h"
#include "wire/replication.h"

enum {
	FN_CREATE_SLOT = 3786,
	FN_ADVANCE_SLOT = 3878,
	FN_GET = 3782,
	FN_GET_BINARY = 3783,
	FN_PEEK = 3784,
	FN_PEEK_BINARY = 3785,
	WITHOUT_OPTIONS = 2120000 /* is added to the last four */
};

/* What these functions do is not undone, so the gateway must not run the
 * statement again by itself. */
static struct err *
begin_effect(const struct ex_ctx *ctx, struct gw_session **s)
{
	TRY(gw_running_session(ctx, s));
	TRY(gw_speculation_refuse(*s, ctx->arena));
	gw_nested_forbid_restart(*s);
	return NULL;
}

static struct err *
name_and_lsn(const struct ex_ctx *ctx, uint32_t function, struct val name,
    cl_stamp position, struct val *out)
{
	struct val fields[] = {
	    name, ex_lsn(ctx->arena, gw_lsn_after(position))};

	return ex_record_make(
	    ctx->arena, EX_RECORD, &ex_func(function)->columns, fields, 2, out);
}

BODY(create_slot)
{
	struct gw_session *s;
	cl_stamp position;

	UNUSED(n);
	if (args[3].u.b)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "two-phase decoding is not supported");
	TRY(begin_effect(ctx, &s));
	TRY(gw_slot_create(
	    s, ctx->arena, args[0].u.s, args[1].u.s, args[2].u.b, &position));
	gw_stmt_progress(gw_session_stmt(s));
	return name_and_lsn(ctx, FN_CREATE_SLOT, args[0], position, out);
}

BODY(drop_slot)
{
	struct gw_session *s;

	UNUSED(n);
	TRY(begin_effect(ctx, &s));
	TRY(gw_slot_drop(s, ctx->arena, args[0].u.s, false));
	gw_stmt_progress(gw_session_stmt(s));
	*out = val_str(EX_VOID, STR(""));
	return NULL;
}

static struct err *
advance(struct gw_slot_use *u, struct arena *a, uint64_t lsn)
{
	uint64_t newest;

	if (lsn < gw_lsn_after(u->confirmed))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot advance replication slot to %X/%X, minimum is "
		    "%X/%X",
		    WIRE_LSN(lsn), WIRE_LSN(gw_lsn_after(u->confirmed)));
	TRY(gw_current_lsn(gw_owner_stmt(&u->owner), a, &newest));
	if (lsn > newest)
		lsn = newest;
	if (lsn > gw_lsn_after(u->confirmed)) {
		struct gw_worker *w = u->owner.worker;
		cl_stamp now = gw_clock_now(
		    gw_peers_clock(w->peers), world_mono_us(w->world));

		/* The nodes may no longer serve a read at an older stamp. */
		TRY(gw_slot_seal(u, a, cl_stamp_max(lsn - 1, now)));
		u->confirmed = lsn - 1;
	}
	return gw_slot_store(u, a);
}

BODY(advance_slot)
{
	struct gw_slot_use *u;
	struct gw_session *s;
	cl_stamp position;
	struct err *e;

	UNUSED(n);
	TRY(begin_effect(ctx, &s));
	TRY(gw_slot_acquire(s, ctx->arena, args[0].u.s, &u));
	e = advance(u, ctx->arena, ex_lsn_position(args[1]));
	position = u->confirmed;
	gw_slot_release(u);
	gw_stmt_progress(gw_session_stmt(s));
	return e ? e
		 : name_and_lsn(ctx, FN_ADVANCE_SLOT, args[0], position, out);
}

/* ---- reading changes ---- */

struct reading {
	struct arena *arena;
	struct gw_session *session;
	struct gw_feed *feed;
	struct gw_row_list *rows;
	bool binary, consumes;
	uint64_t up_to_lsn, up_to_rows;
	struct wire_param_pair *options;
	uint32_t n_options;
};

/* A logical message may have any bytes. In text, invalid ones become '?'. */
static struct str
copy_message(const struct reading *r, struct str message)
{
	char *copy = arena_dup(r->arena, message.p, message.len);

	if (r->binary)
		return str_of(copy, message.len);
	for (size_t i = 0; i < message.len; i++)
		copy[i] = copy[i] ? copy[i] : '?';
	return utf8_repair(copy, message.len);
}

static struct err *
keep_message(void *arg, struct arena *a, uint64_t lsn, struct str message)
{
	struct reading *r = arg;
	const struct val row[] = {ex_lsn(r->arena, lsn),
	    val_int(EX_XID, gw_output_xid(&r->feed->output)),
	    val_str(r->binary ? EX_BYTEA : EX_TEXT, copy_message(r, message))};

	gw_row_list_add(r->arena, r->rows, row);
	r->feed->enough = r->rows->n / r->rows->width >= r->up_to_rows;
	return arena_check(a);
}

static struct err *
warn(void *arg, struct arena *a, const struct err *e)
{
	const struct reading *r = arg;

	(void)gw_session_try_notice(r->session, e);
	return gw_session_push(r->session, a);
}

static struct err *
read_feed(struct reading *r)
{
	struct gw_feed *f = r->feed;
	cl_stamp target;

	if (!r->binary && !f->output.plugin->textual)
		return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "logical decoding output plugin \"%s\" produces binary "
		    "output, "
		    "but this function expects textual data",
		    f->output.plugin->name);
	TRY(gw_feed_target(f, r->arena, true, &target));
	f->last = r->up_to_lsn - 1;
	target = cl_stamp_min(target, f->last);
	while (f->position < target && !f->enough)
		TRY(gw_feed_advance(f, r->arena, target));
	return NULL;
}

static struct err *
read_slot(struct reading *r, struct gw_slot_use *u)
{
	const struct gw_output output = {
	    .charset = ex_charset_find(STR("UTF8")),
	    .emit = keep_message,
	    .warn = warn,
	    .arg = r};
	cl_stamp before = u->confirmed;
	struct err *e;

	TRY(gw_feed_open(
	    u, r->arena, &output, r->options, r->n_options, &r->feed));
	e = read_feed(r);
	if (!e && r->consumes) {
		u->confirmed = r->feed->position;
		e = gw_slot_store(u, r->arena);
	}
	if (e)
		u->confirmed = before;
	gw_feed_close(r->feed);
	return e;
}

static struct err *
read_options(struct reading *r, const struct val *args, uint32_t n)
{
	if (n % 2)
		return ERR(r->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "array must have even number of elements");
	r->options = NEW_N(r->arena, struct wire_param_pair, n / 2 + 1);
	for (uint32_t i = 0; i < n; i += 2) {
		if (args[i].null || args[i + 1].null)
			return ERR(r->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "array must not contain nulls");
		r->options[r->n_options++] =
		    (struct wire_param_pair){args[i].u.s, args[i + 1].u.s};
	}
	return NULL;
}

SET_OPEN(changes)
{
	uint32_t id = ctx->call->u.func->id % WITHOUT_OPTIONS;
	struct reading r = {.arena = ctx->arena,
	    .rows = gw_row_list_new(ctx->arena, 3),
	    .binary = id == FN_GET_BINARY || id == FN_PEEK_BINARY,
	    .consumes = id == FN_GET || id == FN_GET_BINARY,
	    .up_to_lsn = args[1].null || !ex_lsn_position(args[1])
			     ? UINT64_MAX
			     : ex_lsn_position(args[1]),
	    .up_to_rows = args[2].null || args[2].u.i <= 0
			      ? UINT64_MAX
			      : (uint64_t)args[2].u.i};
	struct gw_slot_use *u;
	struct gw_session *s;
	struct err *e;

	if (args[0].null)
		return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "slot name must not be null");
	TRY(read_options(&r, args + 3, n - 3));
	TRY(begin_effect(ctx, &s));
	r.session = s;
	TRY(gw_slot_acquire(s, ctx->arena, args[0].u.s, &u));
	e = read_slot(&r, u);
	gw_slot_release(u);
	gw_stmt_progress(gw_session_stmt(s));
	*state = r.rows;
	return e;
}

/* ---- for the session of a subscription's worker ---- */

BODY(advance_subscription)
{
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (!gw_session_info(s).applies || gw_nested_routine(s) ||
	    !gw_txn_info(s).overlay)
		return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "only the worker of a subscription can advance it");
	*out = val_str(EX_VOID, STR(""));
	return gw_progress_replace(
	    s, ctx->arena, (uint32_t)args[0].u.i, args[1].u.s, args[2].u.s);
}

/* A variadic function needs one option at least, so each has a second form. */
#define FORM(id, name, type, ...)                                              \
	FN_HEAD(                                                               \
	    id, name, EX_RECORD, EX_NAME, EX_PG_LSN, EX_INT4, ##__VA_ARGS__),  \
	    .set = &(const struct ex_set){changes, gw_row_list_next, NULL},    \
	    .wants_call = true, .volatility = EX_VOLATILE,                     \
	    FN_NAMES("slot_name", "upto_lsn", "upto_nchanges", "options"),     \
	    FN_COLUMNS({"lsn", EX_PG_LSN, -1}, {"xid", EX_XID, -1},            \
		{"data", type, -1})
#define CHANGES(id, name, type)                                                \
	{FORM(id, name, type, EX_TEXT), .variadic = true},                     \
	{                                                                      \
		FORM(id + WITHOUT_OPTIONS, name, type)                         \
	}

static const struct ex_func funcs[] = {
    {FN_HEAD(FN_CREATE_SLOT, "pg_create_logical_replication_slot", EX_RECORD,
	 EX_NAME, EX_NAME, EX_BOOL, EX_BOOL, EX_BOOL),
	.fn = create_slot, .strict = true, .volatility = EX_VOLATILE,
	FN_NAMES("slot_name", "plugin", "temporary", "twophase", "failover"),
	FN_DEFAULTS("false", "false", "false"),
	FN_COLUMNS({"slot_name", EX_NAME, -1}, {"lsn", EX_PG_LSN, -1})},
    FN_VOLATILE(3780, "pg_drop_replication_slot", drop_slot, EX_VOID, EX_NAME),
    {FN_HEAD(FN_ADVANCE_SLOT, "pg_replication_slot_advance", EX_RECORD, EX_NAME,
	 EX_PG_LSN),
	.fn = advance_slot, .strict = true, .volatility = EX_VOLATILE,
	FN_NAMES("slot_name", "upto_lsn"),
	FN_COLUMNS({"slot_name", EX_NAME, -1}, {"end_lsn", EX_PG_LSN, -1})},
    CHANGES(FN_GET, "pg_logical_slot_get_changes", EX_TEXT),
    CHANGES(FN_GET_BINARY, "pg_logical_slot_get_binary_changes", EX_BYTEA),
    CHANGES(FN_PEEK, "pg_logical_slot_peek_changes", EX_TEXT),
    CHANGES(FN_PEEK_BINARY, "pg_logical_slot_peek_binary_changes", EX_BYTEA),
    FN_VOLATILE(2120001, "skaidb.advance_subscription", advance_subscription,
	EX_VOID, EX_OID, EX_BYTEA, EX_BYTEA),
};
GW_FUNCTIONS(slots);
