/* Rows by their keys: each is asked of the node that is thought to lead its
 * group, until all have answered. A get that may wait locks its rows in the
 * order of their keys. */
#include "gateway/kv/source_get.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/order.h"
#include "cluster/marks.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/conflicts.h"
#include "gateway/kv/early_rows.h"
#include "gateway/kv/parallel.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/retained.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/source_series.h"
#include "gateway/kv/trace.h"
#include "gateway/lock/registration.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/writers.h"
#include "gateway/worker/lock_wait.h"
#include "gateway/worker/retry.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/vanished.h"

#include <stdlib.h>

/* One READ to one node. */
struct batch {
	struct gw_peer *peer;
	uint32_t member;
	struct cl_read msg;
	struct cl_lock lock; /* sent in its place, when rows are locked */
	size_t *keys;        /* whose keys the points are */
	struct gw_call call;
	uint64_t sent_us;
	uint64_t wait_us; /* then others are asked; 0: there are none */
};

/* How far a key is. */
struct want {
	struct gw_aim aim;
	bool done;
	bool paused; /* not in the next round */
};

/* How long a row is waited for while others are had. */
#define TRY_US 5000u
/* After this time pg_stat_activity shows a lock request as waiting. */
#define SLOW_US 20000u
/* For so many rows it pays to map the columns once. */
#define READER_ROWS_MIN 32u

static struct batch *
get_batch(struct gw_get *g, struct arena *a, struct gw_peer *peer)
{
	uint32_t max = g->src->stmt->worker->conf->read_points;
	struct batch *b;

	for (size_t i = g->n_batches; i-- > 0;) {
		b = g->batches[i];
		if (b->peer == peer && b->msg.n_points < max)
			return b;
	}
	g->batches = arena_more(a, g->batches, g->n_batches, &g->cap_batches,
	    sizeof(struct batch *));
	b = NEW(a, struct batch);
	if (max > g->left)
		max = (uint32_t)g->left;
	b->peer = peer;
	b->msg.consistency =
	    (uint8_t)gw_read_consistency(g->src->stmt, &g->what->read);
	b->msg.points = NEW_N(a, struct cl_point, max);
	b->keys = NEW_N(a, size_t, max);
	g->batches[g->n_batches++] = b;
	return b;
}

static void
get_why(struct gw_get *g, uint32_t member, const char *why)
{
	if (why)
		g->why = gw_stmt_at_node(g->arena, member, why);
}

/* The member whose turn it is for key i, passing over those that are known to
 * be away; NULL, and the key pauses, when none is left. */
static struct gw_peer *
get_aim(struct gw_get *g, size_t i, const struct gw_route *to)
{
	struct gw_worker *w = g->src->stmt->worker;
	const struct cl_catalog *now = gw_catalog_now(w->catalog);
	struct want *want = &g->wants[i];

	do {
		uint32_t member = gw_aim_at(&want->aim, w->leaders, to);
		struct gw_peer *peer =
		    g->peer && g->member == member
			? g->peer
			: gw_peers_member(w->peers, now, member);

		g->member = member;
		g->peer = peer;
		if (peer && !(to->n > 1 && gw_peer_lost(peer, CL_MSG_READ)))
			return peer;
		get_why(g, member,
		    peer ? gw_peer_why(peer) : "is not in the catalog");
	} while (gw_aim_missed(&want->aim, w->leaders, to, true));
	want->paused = true;
	return NULL;
}

static void
batch_wait(const struct gw_get *g, struct batch *b, const struct gw_aim *aim)
{
	uint64_t us = g->src->stmt->worker->conf->answer_us
		      << (aim->rounds < 3 ? aim->rounds : 3);

	if (us > b->wait_us)
		b->wait_us = us;
}

/* Puts key i into the batch of the node that serves it. */
static void
get_route(struct gw_get *g, struct arena *a, size_t i)
{
	struct gw_peer *peer;
	struct gw_route to;
	struct batch *b;
	struct buf key;

	if (!gw_route_row(gw_catalog_now(g->src->stmt->worker->catalog),
		g->what->table, g->keys[i], &to)) {
		g->why = "The catalog assigns no node to the shard.";
		g->wants[i].aim.rounds++;
		g->wants[i].paused = true;
		return;
	}
	peer = get_aim(g, i, &to);
	if (!peer)
		return;
	b = get_batch(g, a, peer);
	b->member = g->wants[i].aim.asked;
	/* A lock may take its time. */
	if (to.n > 1 && !g->locks)
		batch_wait(g, b, &g->wants[i].aim);
	buf_init(&key, a);
	ex_table_row_key(&key, g->what->table, to.key_slot, g->keys[i]);
	b->keys[b->msg.n_points] = i;
	b->msg.points[b->msg.n_points++] =
	    (struct cl_point){to.placement, to.slot, to.epoch, buf_view(&key)};
}

/* The group of the batch's k-th key by now. */
static bool
batch_group(const struct gw_get *g, const struct batch *b, uint32_t k,
    struct gw_route *to)
{
	return gw_route_slot(gw_catalog_now(g->src->stmt->worker->catalog),
	    b->msg.points[k].placement, b->msg.points[k].slot, to);
}

/* Returns a reader for n rows, or NULL. */
static const struct ex_reader *
reader_for(const struct gw_get *g, size_t n)
{
	const struct sql_get_req *what = g->what;

	if (n < READER_ROWS_MIN || what->table->open ||
	    gw_wants_stored(&what->read))
		return NULL;
	return ex_reader_new(
	    g->arena, what->table, what->columns, what->n_columns, NULL);
}

static enum cl_occupant
occupant_at(const struct cl_rows *in, uint32_t r)
{
	return r < in->n_occupants &&
		       in->occupants[r].occupant <= CL_OCCUPANT_OTHER
		   ? (enum cl_occupant)in->occupants[r].occupant
		   : CL_OCCUPANT_UNKNOWN;
}

/* Whether a locked row is newer than the snapshot, and its leader lacks the
 * history that would show whether it is still the same row. */
static bool
any_history_lost(const struct batch *b, const struct cl_rows *in)
{
	for (uint32_t r = 0; b->lock.since && r < in->n_rows; r++) {
		struct cl_row_head head;

		if (r < in->n_occupants &&
		    occupant_at(in, r) == CL_OCCUPANT_UNKNOWN &&
		    cl_row_head(in->rows[r].value, &head) &&
		    head.stamp > b->lock.since)
			return !mutate("lock_trusts_lost_history");
	}
	return false;
}

/* A node may answer only the first points, when rows are large. */
static struct err *
get_take(struct gw_get *g, const struct batch *b, const struct cl_rows *in)
{
	struct gw_leaders *l = g->src->stmt->worker->leaders;
	const struct ex_reader *reader;
	cl_stamp horizon = in->snapshot ? in->snapshot : UINT64_MAX;

	if (in->n_rows > b->msg.n_points)
		return ERR(g->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "a node sent more rows than were asked for");
	TRY(gw_source_columns_there(g->src, g->arena, &g->what->read));
	if (b->msg.snapshot == CL_SNAPSHOT_NEW)
		TRY(gw_snapshot_chosen(g->src->stmt, g->arena,
		    &(struct gw_anchor){b->msg.points[0].placement,
			b->msg.points[0].slot, !in->unsettled, 0},
		    in->snapshot));
	if (g->locks && horizon > g->src->lock_horizon)
		g->src->lock_horizon = horizon;
	reader = reader_for(g, in->n_rows);
	for (uint32_t r = 0; r < in->n_rows; r++) {
		size_t i = b->keys[r];
		struct gw_route to;
		struct gw_row_in row = {&g->what->read, g->keys[i],
		    in->rows[r].value, g->what->filter, .reader = reader,
		    .locked = g->locks != NULL};

		TRY(gw_source_row(
		    g->src, g->arena, &row, &g->rows[i], &g->found[i]));
		g->rows[i].occupant = occupant_at(in, r);
		if ((!r ||
			b->msg.points[r].slot != b->msg.points[r - 1].slot) &&
		    batch_group(g, b, r, &to))
			gw_aim_served(&g->wants[i].aim, l, &to);
		if (gw_get_keeps_locks(g) &&
		    (g->found[i] ||
			(b->lock.mode & CL_LOCK_MODE_MASK) == CL_LOCK_WAIT)) {
			gw_rowlocks_have(g->locks, g->what->table, g->keys[i],
			    g->what->lock.strength, row.value,
			    r < in->n_grants ? in->grants[r].token : 0);
			gw_rowlocks_imply(
			    g->locks, g->what->table->id, b->lock.strength);
		}
		g->wants[i].done = true;
		g->left--;
	}
	if (!g->what->lock.read && any_history_lost(b, in))
		return sql_vanished_error(g->arena, true);
	if (!g->locks || !g->src->barred)
		return NULL;
	g->src->barred = false;
	return gw_table_waited(g->src->stmt, g->arena);
}

/* The refusal says that the batch's k-th group is led elsewhere. */
static bool
batch_listed(const struct gw_get *g, const struct batch *b, uint32_t k)
{
	const struct cl_rows *in = b->call.reply;
	struct gw_route to;
	uint32_t hint;

	return b->call.result == GW_OK && batch_group(g, b, k, &to) &&
	       gw_source_hint(in->elsewhere, in->n_elsewhere, &to, &hint);
}

/* The node did not serve the k-th key: where that one goes next. `listed`: its
 * refusal names groups of this batch. */
static void
get_missed(struct gw_get *g, const struct batch *b, uint32_t k, bool listed)
{
	struct gw_leaders *l = g->src->stmt->worker->leaders;
	const struct cl_rows *in = b->call.reply;
	struct want *want = &g->wants[b->keys[k]];
	struct gw_route to;
	uint32_t hint;

	want->paused = true;
	if (!batch_group(g, b, k, &to))
		want->aim.rounds++;
	else if (b->call.result != GW_OK)
		want->paused = !gw_aim_missed(
		    &want->aim, l, &to, gw_peer_lost(b->peer, CL_MSG_READ));
	else if (!gw_source_elsewhere((enum cl_refusal)in->reason))
		gw_aim_wait(&want->aim);
	else if (gw_source_hint(in->elsewhere, in->n_elsewhere, &to, &hint) ||
		 !listed)
		want->paused = !gw_aim_refused(&want->aim, l, &to, hint);
	else
		/* Others in the request are led elsewhere, this one is not. */
		want->paused = false;
}

static void
get_missed_all(struct gw_get *g, const struct batch *b)
{
	bool listed = false;

	for (uint32_t k = 0; k < b->msg.n_points && !listed; k++)
		listed = batch_listed(g, b, k);
	for (uint32_t k = 0; k < b->msg.n_points; k++)
		get_missed(g, b, k, listed);
}

static void
get_trace(const struct gw_get *g, const struct batch *b)
{
	uint16_t slot = b->msg.points[0].slot;
	struct gw_span span = {.call = &b->call,
	    .begun_us = b->sent_us,
	    .node = b->member,
	    .placement = b->msg.points[0].placement,
	    .slot = slot,
	    .n_slots = 1};

	if (!g->src->stmt->trace)
		return;
	for (uint32_t i = 1; i < b->msg.n_points; i++)
		span.n_slots +=
		    b->msg.points[i].slot != b->msg.points[i - 1].slot;
	gw_trace_add(g->src->stmt->trace, &span);
}

static uint64_t
batch_deadline(const struct gw_get *g, const struct batch *b)
{
	uint64_t deadline = g->src->stmt->deadline_us;

	return b->wait_us && b->sent_us + b->wait_us < deadline
		   ? b->sent_us + b->wait_us
		   : deadline;
}

static bool
refuses_waits(const struct gw_get *g)
{
	return g->what->lock.wait == SQL_ROW_NOWAIT && !g->awaits_table;
}

/* Returns whether the reply only ends a wait for a table lock. */
static bool
passes_table_lock(
    struct gw_get *g, const struct batch *b, const struct cl_rows *in)
{
	bool waited = (b->lock.mode & CL_LOCK_MODE_MASK) == CL_LOCK_SKIP;

	if (!g->locks || g->what->lock.wait != SQL_ROW_NOWAIT ||
	    !g->what->lock.awaits_table)
		return false;
	g->awaits_table = in->reason == CL_REFUSE_LOCKED &&
			  (waited || in->unsettled == CL_ROWS_AFTER_BARRIER);
	return waited && !in->reason;
}

/* Others have locked one of the rows, until the wait was over: NULL when it may
 * go on. The holder is alive, be it idle: waiting for it is progress. */
static struct err *
get_locked(struct gw_get *g, enum cl_refusal why)
{
	struct gw_stmt *stmt = g->src->stmt;
	struct str table = g->what->table->name;

	if (why == CL_REFUSE_DEADLOCK)
		return err_hint(ERR(g->arena, ERRCODE_DEADLOCK_DETECTED,
				    "deadlock detected"),
		    "This transaction was aborted so that the others can "
		    "proceed. Retry the transaction.");
	if (g->busy)
		*g->busy = true;
	if (refuses_waits(g) || g->busy)
		return ERR(g->arena, ERRCODE_LOCK_NOT_AVAILABLE,
		    "could not obtain lock on row in relation \"%.*s\"",
		    STR_FMT(table));
	if (world_mono_us(stmt->worker->world) >= g->lock_until_us)
		return ERR(g->arena, ERRCODE_LOCK_NOT_AVAILABLE,
		    "canceling statement due to lock timeout");
	gw_stmt_progress(stmt);
	return NULL;
}

/* Only the node knows whether a lock request waits. One that is slow to answer
 * is reported as waiting. */
static enum gw_result
batch_await(const struct gw_get *g, struct batch *b)
{
	struct gw_ops *ops = g->src->stmt->ops;
	uint64_t deadline = batch_deadline(g, b), slow = b->sent_us + SLOW_US;
	enum gw_result r;

	if (!g->locks)
		return gw_call_wait(&b->call, deadline);
	while (b->call.state != GW_CALL_DONE && slow < deadline &&
	       cond_wait(b->call.wake, slow) == WAKE_EVENT)
		;
	ops->wait_type = "Lock";
	ops->wait_event = "transactionid";
	r = gw_call_wait(&b->call, deadline);
	ops->wait_type = ops->wait_event = NULL;
	return r;
}

static struct err *
get_answer(struct gw_get *g, struct batch *b)
{
	struct gw_stmt *stmt = g->src->stmt;
	enum gw_result r = batch_await(g, b);
	const struct cl_rows *in = b->call.reply;

	get_trace(g, b);
	/* The table lock may end between a refusal and the next request. */
	if (g->locks && r == GW_OK && b->call.reply_kind == CL_MSG_ROWS) {
		g->src->barred |= in->unsettled == CL_ROWS_AFTER_BARRIER;
		if (in->unsettled == CL_ROWS_AFTER_WAIT)
			g->src->stmt->ops->contended =
			    (struct gw_contended){b->lock.age,
				b->msg.points->placement, b->msg.points->slot};
		if (passes_table_lock(g, b, in))
			return NULL;
	}
	if (r == GW_FAILED)
		return gw_source_failure(g->arena, b->call.failure);
	if (r == GW_OK && b->call.reply_kind != CL_MSG_ROWS) {
		get_why(g, b->member, "sent a reply of an unexpected type");
		b->call.result = GW_UNKNOWN;
	} else if (r != GW_OK) {
		/* A slow answer at the deadline is a statement timeout. */
		if (world_mono_us(stmt->worker->world) < stmt->deadline_us)
			get_why(g, b->member, b->call.why);
	} else if (in->reason == CL_REFUSE_DROPPED) {
		return gw_source_dropped(g->src, g->arena, g->what->table);
	} else if (in->reason == CL_REFUSE_UNCERTAIN ||
		   in->reason == CL_REFUSE_TOO_OLD) {
		return gw_snapshot_refused(stmt, g->arena, g->what->table,
		    (enum cl_refusal)in->reason);
	} else if (in->reason == CL_REFUSE_OLDER) {
		return gw_source_older(g->arena);
	} else if (in->reason == CL_REFUSE_LOCKED && !g->locks) {
		return gw_table_await_read(
		    stmt, g->arena, &g->what->read, b->member);
	} else if (in->reason == CL_REFUSE_LOCKED ||
		   in->reason == CL_REFUSE_DEADLOCK) {
		if (!g->blocked_us)
			g->blocked_us = b->sent_us;
		/* All of the batch again, at once. */
		return get_locked(g, (enum cl_refusal)in->reason);
	} else if (in->reason) {
		metric_inc(M_GW_REFUSED);
		get_why(
		    g, b->member, gw_refusal_text((enum cl_refusal)in->reason));
	} else if (in->n_rows) {
		if (g->as_of.snapshot)
			TRY(gw_snapshot_replied(stmt, g->arena));
		return get_take(g, b, in);
	} else {
		get_why(g, b->member, "returned none of the requested rows");
	}
	get_missed_all(g, b);
	return NULL;
}

/* Whether the transaction would gain nothing by waiting for a row that has
 * changed since its snapshot. */
static bool
needs_same_row(const struct gw_get *g)
{
	const struct gw_stmt *s = g->src->stmt;
	const struct sql_get_req *what = g->what;

	return g->locks && g->n == 1 && !g->busy && s->snapshot &&
	       s->snapshot->lasting && !what->table->index &&
	       what->lock.strength > SQL_ROW_KEY_SHARE &&
	       (what->in_snapshot || what->lock.unchanged) &&
	       (what->lock.wait == SQL_ROW_WAIT ||
		   what->lock.wait == SQL_ROW_THERE) &&
	       gw_has_level(s, CL_FEATURE_LOCK_RULES);
}

/* Who has the row may be idle for long. That somebody waits is no failure of
 * the cluster: the node says so before the gateway would take it for one. */
static uint64_t
lock_wait_us(const struct gw_get *g, uint64_t now)
{
	const struct gw_stmt *s = g->src->stmt;
	uint64_t until = g->lock_until_us;

	if (refuses_waits(g))
		return 0;
	/* Such a caller has yet to see whether it needs the rows at all. */
	if (g->what->lock.busy && g->what->lock.wait == SQL_ROW_THERE)
		return 0;
	if (g->busy)
		return TRY_US;
	if (!g->blocked_us && needs_same_row(g) && until > now + TRY_US)
		return TRY_US;
	if (s->deadline_us < s->end_us && s->deadline_us > now) {
		uint64_t soon = now + (s->deadline_us - now) / 2;

		until = soon < until ? soon : until;
	}
	return until > now ? until - now : 0;
}

static const uint8_t lock_modes[] = {
    [SQL_ROW_WAIT] = CL_LOCK_WAIT,
    [SQL_ROW_SKIP] = CL_LOCK_SKIP,
    [SQL_ROW_NOWAIT] = CL_LOCK_WAIT,
    [SQL_ROW_THERE] = CL_LOCK_THERE,
    [SQL_ROW_PEEK] = CL_LOCK_PEEK,
    [SQL_ROW_AWAIT] = CL_LOCK_AWAIT,
};

/* A row that was read before may have been deleted during a wait, and a lock on
 * its key would block the next INSERT. For several rows the node needs a second
 * read to avoid that, which pays only once the transaction has waited. */
static uint8_t
lock_mode(const struct gw_get *g, const struct batch *b)
{
	if (g->what->lock.wait == SQL_ROW_WAIT && g->what->untouched &&
	    (b->msg.n_points == 1 ||
		g->src->stmt->ops->contended.age == gw_rowlocks_age(g->locks)))
		return CL_LOCK_THERE;
	return g->awaits_table ? CL_LOCK_SKIP : lock_modes[g->what->lock.wait];
}

static uint8_t
lock_flags(const struct gw_get *g)
{
	bool for_update = g->what->lock.relies && g->what->untouched;

	if (!gw_has_level(g->src->stmt, CL_FEATURE_OBJECT_LOCKS))
		return 0;
	return (uint8_t)(gw_rowlocks_passes(g->locks, g->what->table->id) |
			 (for_update ? CL_LOCK_EVERY_ROW : 0));
}

static void
batch_as_of(const struct gw_get *g, struct cl_read *m)
{
	int slot = m->points[0].slot;
	struct gw_as_of as_of;

	for (uint32_t i = 1; i < m->n_points && slot >= 0; i++)
		if (m->points[i].slot != slot)
			slot = -1;
	as_of = gw_snapshot_request(
	    g->src->stmt, g->as_of, m->points[0].placement, slot);
	m->snapshot = as_of.snapshot;
	m->strict = as_of.strict;
	m->ceiling = as_of.ceiling;
}

static void
batch_since(const struct gw_get *g, struct batch *b)
{
	b->msg.n_since = b->msg.n_points;
	b->msg.since = NEW_N(g->arena, struct cl_point_time, b->msg.n_since);
	for (uint32_t i = 0; i < b->msg.n_since; i++)
		b->msg.since[i].stamp = g->since[b->keys[i]];
}

/* Whether a statement at READ COMMITTED locks rows that it has not read. */
static bool
wants_occupants(const struct gw_get *g)
{
	const struct gw_stmt *s = g->src->stmt;

	return g->what->lock.wait == SQL_ROW_THERE && g->what->in_snapshot &&
	       s->snapshot && !s->snapshot->lasting &&
	       gw_has_level(s, CL_FEATURE_OCCUPANTS);
}

/* Returns the time at which the keys had the rows that are to be locked, or 0.
 */
static cl_stamp
occupied_at(const struct gw_get *g)
{
	const struct gw_stmt *s = g->src->stmt;
	const struct sql_lock_req *lock = &g->what->lock;

	if (!lock->read)
		return wants_occupants(g) ? s->snapshot->kept.stamp : 0;
	return gw_has_level(s, CL_FEATURE_OCCUPANTS) ? lock->read : 0;
}

/* The read of a parent that only has to stay passes table locks, as its
 * precondition does. So its intent names a table that never has a barrier. */
static uint64_t
intent_of(const struct gw_get *g)
{
	return g->what->lock.stays && !g->what->lock.strength
		   ? cl_intent_pack((struct cl_intent){
			 CL_TABLE_LOCKS, CL_ROW_SHARE_MODE, 0})
		   : gw_table_intent(g->src->stmt, &g->what->read);
}

static void
batch_send(struct gw_get *g, struct batch *b)
{
	const struct gw_ops *ops = g->src->stmt->ops;

	/* Values point into the reply. */
	b->call.arena = g->arena;
	b->call.wake = &g->wake;
	++*g->src->base.round_trips;
	b->sent_us = world_mono_us(g->src->stmt->worker->world);
	if (!g->locks) {
		batch_as_of(g, &b->msg);
		gw_parallel_report(g->src->stmt->ops, g->arena, &b->msg);
		if (g->since)
			batch_since(g, b);
		else
			b->msg.intent = intent_of(g);
		gw_source_call(
		    g->src->stmt, b->peer, &b->call, CL_MSG_READ, &b->msg);
		return;
	}
	b->lock = (struct cl_lock){
	    .session = str_of(ops->session, sizeof ops->session),
	    .age = gw_rowlocks_age(g->locks),
	    .mode = lock_mode(g, b) | lock_flags(g),
	    .strength = (uint8_t)(g->what->lock.strength - SQL_ROW_KEY_SHARE),
	    .wait_us = lock_wait_us(g, b->sent_us),
	    .savepoint = gw_rowlocks_savepoint_now(g->locks),
	    .points = b->msg.points,
	    .n_points = b->msg.n_points,
	    .holder = g->what->lock.holder};
	if (g->what->lock.wait == SQL_ROW_NOWAIT && mutate("nowait_for_update"))
		b->lock.strength = CL_ROW_UPDATE;
	if (gw_table_only_locks(g->src->stmt, g->what))
		b->lock.strength |= CL_LOCK_ONLY;
	if (g->blocked_us && gw_has_level(g->src->stmt, CL_FEATURE_MONITORING))
		b->lock.waited_us = b->sent_us - g->blocked_us;
	b->lock.if_alone = g->busy && g->what->lock.if_alone &&
			   gw_has_level(g->src->stmt, CL_FEATURE_LOCK_RULES);
	if (needs_same_row(g))
		b->lock.snapshot = g->src->stmt->snapshot->kept.stamp;
	b->lock.since = occupied_at(g);
	if (g->what->lock.wait != SQL_ROW_PEEK)
		gw_rowlocks_at(g->locks, b->member);
	gw_call_begin(b->peer, &b->call, CL_MSG_LOCK, &b->lock);
}

/* Asks for everything still missing that does not pause, once. */
static struct err *
get_round(struct gw_get *g, struct arena *a)
{
	struct err *e = NULL;

	g->peer = NULL;
	g->batches = NULL;
	g->n_batches = g->cap_batches = 0;
	for (size_t i = 0; i < g->n; i++) {
		if (!g->wants[i].done && !g->wants[i].paused)
			get_route(g, a, i);
	}
	for (size_t i = 0; i < g->n_batches; i++)
		batch_send(g, g->batches[i]);
	/* All of them, also after an error: they lie in the round's arena. */
	for (size_t i = 0; i < g->n_batches; i++) {
		struct batch *b = g->batches[i];

		if (e)
			gw_call_abandon(&b->call, NULL);
		else
			e = get_answer(g, b);
	}
	return e;
}

/* Waits for a group that has no majority? */
static bool
get_away(struct gw_get *g)
{
	struct gw_stmt *s = g->src->stmt;
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	struct gw_route to;

	for (size_t i = 0; i < g->n; i++)
		if (!g->wants[i].done &&
		    gw_route_row(now, g->what->table, g->keys[i], &to) &&
		    gw_stmt_away(
			s, &to, g->what->table->id, g->wants[i].aim.rounds))
			return true;
	return false;
}

/* Before the next round: NULL when it may begin. At once, as long as there is a
 * key that another node may serve. */
static struct err *
get_pause(struct gw_get *g)
{
	struct gw_stmt *stmt = g->src->stmt;
	unsigned pace = 1;

	TRY(gw_source_there(g->src, g->arena, g->what->table));
	for (size_t i = 0; i < g->n; i++) {
		const struct want *want = &g->wants[i];

		if (want->done)
			continue;
		if (!want->paused)
			return gw_stmt_check(stmt, g->arena);
		if (gw_aim_pace(&want->aim) > pace)
			pace = gw_aim_pace(&want->aim);
	}
	for (size_t i = 0; i < g->n; i++)
		g->wants[i].paused = false;
	if (get_away(g) && g->why)
		return gw_stmt_unreached(stmt, g->arena, g->why);
	return gw_retry(stmt, g->arena, pace, g->why);
}

/* What is only about to be written is left to the write. */
static struct gw_rowlocks *
locks_of(struct gw_stmt *s, const struct sql_lock_req *lock)
{
	if (!lock->strength)
		return NULL;
	return lock->relies || lock->always ? gw_rowlocks_of(s) : s->locks;
}

struct sql_lock_mark
gw_source_lock_mark(
    struct sql_source *s, struct arena *a, const struct sql_lock_req *lock)
{
	struct gw_rowlocks *locks = locks_of(gw_source_of(s)->stmt, lock);

	(void)a;
	return (struct sql_lock_mark){
	    .savepoint = locks ? gw_rowlocks_savepoint(locks) : 0};
}

void
gw_source_unlock_since(struct sql_source *s, struct sql_lock_mark mark)
{
	ASSERT(mark.savepoint);
	gw_rowlocks_back(gw_source_of(s)->stmt->locks, mark.savepoint);
}

static void
get_begin(struct gw_get *g)
{
	struct gw_stmt *stmt = g->src->stmt;
	struct world *w = stmt->worker->world;
	bool any = gw_read_consistency(stmt, &g->what->read) == CL_ONE;
	uint32_t spread = any ? (uint32_t)world_random_below(w, 1u << 16) : 0;

	g->lock_until_us = stmt->lock_timeout_us
			       ? world_mono_us(w) + stmt->lock_timeout_us
			       : WORLD_FOREVER;
	memset(g->found, 0, g->n * sizeof *g->found);
	g->wants = NEW_N(g->arena, struct want, g->n + 1);
	for (size_t i = 0; any && i < g->n; i++)
		g->wants[i].aim = (struct gw_aim){.any = any, .spread = spread};
	cond_init(&g->wake, w);
}

static struct err *
take_retained(struct gw_get *g)
{
	struct gw_retained_rows *retained =
	    gw_retained_for_get(g->src, &g->what->read, g->as_of.snapshot);
	struct gw_row_in row = {
	    .what = &g->what->read, .filter = g->what->filter};

	if (!retained)
		return NULL;
	TRY(gw_source_columns_there(g->src, g->arena, &g->what->read));
	row.reader = reader_for(g, g->n);
	for (size_t i = 0; i < g->n; i++) {
		row.key = g->keys[i];
		row.value = gw_retained_find(retained, row.key);
		if (!row.value.len)
			continue;
		TRY(gw_source_row(
		    g->src, g->arena, &row, &g->rows[i], &g->found[i]));
		g->wants[i].done = true;
		g->left--;
	}
	return NULL;
}

static struct err *
take_early(struct gw_get *g)
{
	struct gw_row_in row = {
	    &g->what->read, g->keys[0], .filter = g->what->filter};

	if (!gw_early_rows_take(
		g->src, g->what->table, row.key, g->as_of.snapshot, &row.value))
		return NULL;
	g->left = 0;
	TRY(gw_source_columns_there(g->src, g->arena, &g->what->read));
	return gw_source_row(g->src, g->arena, &row, g->rows, g->found);
}

/* Follows a refusal of SQL_ROW_AWAIT. ROLLBACK TO may have undone the awaited
 * write, and left an earlier lock. */
static struct err *
give_up_if_unwritten(struct gw_get *g)
{
	struct sql_source *src = &g->src->base;
	struct sql_get_req plain = *g->what;
	bool none = gw_writers_none(src, g->arena, g->what, *g->keys);

	gw_stmt_progress(g->src->stmt);
	if (!none)
		return NULL;
	plain.lock = (struct sql_lock_req){0};
	g->left = 0;
	return gw_source_get(
	    src, g->arena, &plain, g->keys, 1, g->rows, g->found);
}

static struct err *
get_all(struct gw_get *g)
{
	struct gw_lock_wait wait = {.kind = "row", .table = g->what->table->id};
	struct err *e;

	get_begin(g);
	if (g->locks && !g->busy) {
		gw_lock_wait_begin(&wait, g->src->stmt);
		g->src->stmt->ops->waits_alone = g->src->stmt->alone;
	}
	e = g->src->retained && !g->locks ? take_retained(g) : NULL;
	if (g->src->early && !e && !g->locks && g->n == 1 && g->left)
		e = take_early(g);
	while (g->left && !e) {
		struct arena *round = arena_new(g->arena, "read");

		e = get_round(g, round);
		arena_free(round);
		if (!e && g->left && g->blocked_us && needs_same_row(g))
			e = gw_get_check_awaited(g);
		if (!e && g->left && g->blocked_us &&
		    g->what->lock.wait == SQL_ROW_AWAIT && !g->wants->paused)
			e = give_up_if_unwritten(g);
		if (!e && g->left)
			e = get_pause(g);
	}
	gw_lock_wait_end(&wait, !e);
	g->src->stmt->ops->waits_alone = false;
	return e;
}

/* Releases the unwanted ones of the locks that g has taken since the savepoint.
 * A node releases only by savepoint, so `get` then locks the other keys again.
 */
static struct err *
unlock_some(const struct gw_get *g, uint32_t savepoint,
    bool (*is_unwanted)(const struct gw_get *g, size_t i),
    struct err *(*get)(struct gw_get *g))
{
	struct gw_get rest = {
	    g->src, g->arena, g->what, .locks = g->locks, .busy = g->busy};
	struct str *keys;
	size_t *at, n = 0;

	while (n < g->n && !is_unwanted(g, n))
		n++;
	if (n == g->n)
		return NULL;
	rest.keys = keys = NEW_N(g->arena, struct str, g->n);
	rest.rows = NEW_N(g->arena, struct sql_row, g->n);
	rest.found = NEW_N(g->arena, bool, g->n);
	at = NEW_N(g->arena, size_t, g->n);
	for (size_t i = 0; i < g->n; i++)
		if (!is_unwanted(g, i)) {
			at[rest.n] = i;
			keys[rest.n++] = g->keys[i];
		}
	rest.left = rest.n;
	gw_rowlocks_back(g->locks, savepoint);
	if (rest.n)
		TRY(get(&rest));
	for (size_t i = 0; i < rest.n; i++) {
		g->rows[at[i]] = rest.rows[i];
		g->found[at[i]] = rest.found[i];
	}
	return NULL;
}

static bool
is_replaced(const struct gw_get *g, size_t i)
{
	return g->found[i] && g->rows[i].occupant == CL_OCCUPANT_OTHER;
}

/* As get_all, but leaves a key unlocked that has passed to another row. */
static struct err *
get_own_rows(struct gw_get *g)
{
	uint32_t before;

	if (!gw_get_keeps_locks(g) || !occupied_at(g))
		return get_all(g);
	before = gw_rowlocks_savepoint(g->locks);
	TRY(get_all(g));
	return unlock_some(g, before, is_replaced, get_own_rows);
}

struct placed {
	struct str key;
	size_t at;
};

/* Rows come from the nodes in any order, which must not be that of locks. */
static struct gw_get
sorted(const struct gw_get *g, struct placed *order)
{
	struct str *keys = NEW_N(g->arena, struct str, g->n);
	struct gw_get s = *g;

	for (size_t i = 0; i < g->n; i++)
		order[i] = (struct placed){g->keys[i], i};
	qsort(order, g->n, sizeof *order, order_str);
	for (size_t i = 0; i < g->n; i++)
		keys[i] = order[i].key;
	s.keys = keys;
	s.rows = NEW_N(g->arena, struct sql_row, g->n);
	s.found = NEW_N(g->arena, bool, g->n);
	return s;
}

/* A guess costs no request. The snapshot must follow a wait for a table lock,
 * whose holder may replace all rows. */
static struct err *
snapshot_before_wait(const struct gw_get *g)
{
	struct gw_stmt *s = g->src->stmt;

	return g->what->lock.early_snapshot && wants_occupants(g) &&
		       s->snapshot->lazy && !g->src->barred
		   ? gw_snapshot_choose(s, g->arena)
		   : NULL;
}

struct key_order {
	struct sql_lock_batch batch;
	struct gw_get sorted;
};

static struct err *
get_part(struct sql_lock_batch *b, size_t from, size_t n, bool *busy)
{
	struct gw_get g = CONTAINER(b, struct key_order, batch)->sorted;
	struct err *e;

	if (!busy)
		TRY(gw_get_check_first(&g, from));
	g.keys += from;
	g.rows += from;
	g.found += from;
	g.n = g.left = n;
	g.busy = busy;
	e = get_own_rows(&g);
	if (busy && *busy) {
		struct err *failed = snapshot_before_wait(&g);

		*busy = !failed;
		return failed ? failed : e;
	}
	return e;
}

/* With one order for all, gets of the same rows do not deadlock. */
static struct err *
get_in_key_order(const struct gw_get *all)
{
	struct placed *order = NEW_N(all->arena, struct placed, all->n);
	struct key_order k = {.sorted = sorted(all, order)};

	k.batch = (struct sql_lock_batch){.src = &all->src->base,
	    .arena = all->arena,
	    .how = all->what->lock,
	    .order = SQL_IN_GIVEN_ORDER,
	    .n = all->n,
	    .lock = get_part};
	ASSERT(all->src->base.ops->lock_mark);
	TRY(sql_lock_in_order(&k.batch));
	for (size_t i = 0; i < all->n; i++) {
		all->rows[order[i].at] = k.sorted.rows[i];
		all->found[order[i].at] = k.sorted.found[i];
	}
	return NULL;
}

static struct err *
get_compared(struct gw_get *g)
{
	bool waits = g->what->lock.wait == SQL_ROW_WAIT ||
		     g->what->lock.wait == SQL_ROW_THERE;
	struct err *e = g->locks && waits && g->n > 1 && !g->busy
			    ? get_in_key_order(g)
			    : get_own_rows(g);

	if (err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) && g->blocked_us &&
	    refuses_waits(g))
		TRY(gw_get_check_refused(g));
	return e ? e : gw_get_compare(g);
}

static bool
is_unseen(const struct gw_get *g, size_t i)
{
	return !g->found[i] &&
	       gw_rowlocks_granted(g->locks, g->what->table->id, g->keys[i]);
}

/* As get_compared, but leaves a row unlocked that the block's snapshot lacks.
 */
static struct err *
get_visible_rows(struct gw_get *g)
{
	const struct gw_snapshot *snap = g->src->stmt->snapshot;
	uint32_t before;

	if (!g->locks || g->what->lock.wait != SQL_ROW_THERE ||
	    !g->what->in_snapshot || !snap || !snap->lasting)
		return get_compared(g);
	before = gw_rowlocks_savepoint(g->locks);
	TRY(get_compared(g));
	return unlock_some(g, before, is_unseen, get_visible_rows);
}

static bool
can_exist(struct str key)
{
	return CL_KEY_PREFIX + key.len <= CL_KEY_MAX;
}

/* A key that is too long to be stored fits no message either, and is absent.
 * Reads the runs of other keys between such keys. */
static struct err *
get_possible(const struct gw_get *g)
{
	for (size_t from = 0, to; from < g->n; from = to + 1) {
		for (to = from; to < g->n && can_exist(g->keys[to]);)
			to++;
		if (to > from)
			TRY(gw_source_get(&g->src->base, g->arena, g->what,
			    g->keys + from, to - from, g->rows + from,
			    g->found + from));
		if (to == g->n)
			break;
		g->rows[to] = (struct sql_row){.key = g->keys[to]};
		g->found[to] = false;
	}
	return NULL;
}

/* Sets g->as_of, for a read without locks. */
static struct err *
choose_snapshot(struct gw_get *g)
{
	struct gw_stmt *s = g->src->stmt;
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	bool one = s->snapshot && s->snapshot->lazy && !s->snapshot->kept.stamp;
	struct gw_route first = {.n = 0}, to;

	for (size_t i = 0; one && i < g->n; i++)
		one = gw_route_row(
			  now, g->what->table, g->keys[i], i ? &to : &first) &&
		      (!i || to.slot == first.slot);
	return gw_snapshot_read(
	    s, g->arena, &g->what->read, one ? &first : NULL, &g->as_of);
}

struct err *
gw_source_occupants(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, const struct str *keys, const cl_stamp *since,
    size_t n, struct sql_row *rows)
{
	const struct sql_get_req what = {.table = t, .columns = gw_stored_row};
	struct gw_get g = {gw_source_of(gw_source_new(a, s)), a, &what, keys, n,
	    rows, NEW_N(a, bool, n + 1), since, .left = n};
	enum cl_consistency consistency = s->consistency;
	struct err *e;

	gw_stmt_progress(s);
	s->consistency = CL_QUORUM;
	e = get_all(&g);
	s->consistency = consistency;
	return e;
}

struct err *
gw_source_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct gw_source *src = gw_source_of(s);
	struct gw_get g = {src, a, what, keys, n, rows, found, .left = n};
	bool waits =
	    what->lock.wait == SQL_ROW_WAIT || what->lock.wait == SQL_ROW_THERE;
	bool hidden;

	TRY(gw_snapshot_hides(src->stmt, a, &what->read, &hidden));
	for (size_t i = 0; hidden && i < n; i++) {
		rows[i] = (struct sql_row){.key = keys[i]};
		found[i] = false;
	}
	if (hidden)
		return NULL;
	if (waits || what->lock.wait == SQL_ROW_AWAIT)
		g.busy = what->lock.busy;
	if (what->conflicts) {
		memset(found, 0, n * sizeof *found);
		return gw_conflicts_find(src->stmt, a,
		    &(struct gw_conflicts){what->table, keys, n,
			CL_CONFLICTS_READ, .rows = rows, .found = found});
	}
	if (what->table->series.window_us)
		return gw_series_get(s, a, what, keys, n, rows, found);
	for (size_t i = 0; i < n; i++)
		if (!can_exist(keys[i]))
			return get_possible(&g);
	if (what->lock.wait == SQL_ROW_WRITERS)
		return gw_writers_await(s, a, what, keys, n, rows, found);
	gw_stmt_progress(src->stmt);
	g.locks = locks_of(src->stmt, &what->lock);
	if (g.locks)
		TRY(gw_confirm_assumed(src->stmt->ops, a));
	if (g.locks && n && (waits || what->lock.wait == SQL_ROW_SKIP))
		TRY(gw_table_yield_to_hold(src->stmt, a, what));
	if (g.locks && n && waits)
		TRY(gw_table_before_entry(src->stmt, a, what));
	if (gw_get_keeps_locks(&g))
		TRY(gw_table_register_child(src->stmt, a, what->table->id));
	if (src->early && !g.locks && n == 1)
		TRY(gw_early_rows_fetch(src, a, &what->read));
	if (!g.locks && n)
		TRY(choose_snapshot(&g));
	return get_visible_rows(&g);
}
