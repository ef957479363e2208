/* pg_logical_emit_message: an entry of the journal that changes no row. */
#include "expr/scalar/lsn.h"
#include "expr/scalar/system_types.h"
#include "gateway/kv/snapshot.h"
#include "gateway/replication/sender.h"
#include "gateway/replication/slot.h"
#include "gateway/session/nested.h"
#include "gateway/session/services.h"
#include "gateway/session/speculate.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/system/caller.h"

#include "gateway/txn/capture.h"
#include "gateway/txn/commit.h"
#include "gateway/worker/worker.h"

/* A statement that evaluates a row again must not repeat the row's message. At
 * this depth it runs again as a whole. */
static struct err *
record(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    uint32_t database, const struct cl_journal_entry *e)
{
	struct gw_capturing x;

	if (!cl_journal_is_on(gw_catalog_now(s->worker->catalog), database)) {
		gw_capture_miss(o, database);
		return NULL;
	}
	x = gw_capture_begin(s, a, o, database);
	gw_capture_add(&x, e);
	return gw_capture_end(&x, UINT16_MAX);
}

/* It commits by itself, without the locks and definitions of the session. */
static struct err *
commit_alone(struct gw_session *s, struct arena *a, struct gw_overlay *o,
    const struct cl_journal_entry *e)
{
	const struct gw_stmt *running = gw_session_stmt(s);
	struct gw_commit c;
	struct gw_stmt own;
	struct gw_env env;
	bool lost;

	gw_stmt_begin(&own, running->worker, running->ops, running->catalog, 0);
	own.row_max = running->row_max;
	own.cancel = running->cancel;
	gw_overlay_capture(o)->standalone = true;
	TRY(record(&own, a, o, gw_session_info(s).database, e));
	do {
		TRY(gw_commit_parts(
		    &own, a, gw_env_now(s, &env), gw_overlay_now(o), &c));
		TRY(gw_commit_statement(&own, a, &c, &lost));
	} while (c.moved);
	return NULL;
}

static struct err *
emit(struct gw_session *s, struct arena *a, bool transactional,
    const struct cl_journal_entry *e)
{
	struct gw_overlay *o;
	struct err *failure;

	if (transactional) {
		TRY(gw_nested_block(s, a));
		return record(gw_session_stmt(s), a, gw_txn_info(s).overlay,
		    gw_session_info(s).database, e);
	}
	gw_nested_forbid_restart(s);
	o = gw_overlay_new(a, &gw_session_worker(s)->conf->spill);
	failure = commit_alone(s, a, o, e);
	if (failure)
		failure = err_copy(a, failure);
	gw_overlay_unref(o);
	return failure;
}

/* A message that stands alone has no commit that a slot's fence could refuse.
 * So it goes unrecorded only if the catalog leader knows of no journal either.
 * Every later slot then begins at or above *lsn, which is 0 otherwise. */
static struct err *
precedes_slots(struct gw_session *s, struct arena *a, uint64_t *lsn)
{
	struct gw_stmt *stmt = gw_session_stmt(s);
	uint32_t database = gw_session_info(s).database;

	*lsn = 0;
	if (cl_journal_is_on(gw_catalog_now(stmt->worker->catalog), database))
		return NULL;
	TRY(gw_current_lsn(stmt, a, lsn));
	if (!gw_catalog_confirm(stmt->worker->catalog, stmt->deadline_us))
		return gw_stmt_unreached(
		    stmt, a, "The catalog leader could not be reached.");
	if (cl_journal_is_on(gw_catalog_now(stmt->worker->catalog), database))
		*lsn = 0;
	return NULL;
}

/* A message that waits for COMMIT has no LSN yet, so the result is a lower
 * bound of its transaction's. */
BODY(emit_message)
{
	const struct cl_journal_entry e = {.kind = CL_JOURNAL_MESSAGE,
	    .prefix = args[1].u.s,
	    .content = args[2].u.s};
	struct gw_session *s;
	struct gw_worker *w;
	struct gw_stmt *stmt;
	uint64_t lsn = 0;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	TRY(gw_speculation_refuse(s, ctx->arena));
	w = gw_session_worker(s);
	TRY(gw_need(w, ctx->arena, GW_NEED_EMIT_MESSAGE));
	/* No leader would refuse a message for a slot that the gateway lacks.
	 */
	TRY(args[0].u.b ? gw_services_await_lease(s, ctx->arena)
			: precedes_slots(s, ctx->arena, &lsn));
	stmt = gw_session_stmt(s);
	if (!lsn) {
		gw_stmt_saw(stmt, gw_clock_now(gw_peers_clock(w->peers),
				      world_mono_us(w->world)));
		TRY(emit(s, ctx->arena, args[0].u.b, &e));
		lsn = gw_lsn_after(gw_position_at(w, stmt->ops->seen));
	}
	gw_stmt_progress(stmt);
	*out = ex_lsn(ctx->arena, lsn);
	return NULL;
}

#define EMIT(id, type)                                                         \
	{                                                                      \
		FN_HEAD(id, "pg_logical_emit_message", EX_PG_LSN, EX_BOOL,     \
		    EX_TEXT, type, EX_BOOL),                                   \
		    .fn = emit_message, .strict = true,                        \
		    .volatility = EX_VOLATILE,                                 \
		    FN_NAMES("transactional", "prefix", "message", "flush"),   \
		    FN_DEFAULTS("false")                                       \
	}

static const struct ex_func funcs[] = {
    EMIT(3577, EX_TEXT),
    EMIT(3578, EX_BYTEA),
};
GW_FUNCTIONS(messages);
