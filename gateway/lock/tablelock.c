#include "gateway/lock/tablelock.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/rules.h"
#include "gateway/lock/uses.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/lock_wait.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/access/need.h"

#define ANSWER_US 1500000u /* on top of the request's own wait */
/* A gateway of release 0.5.0 ends a transaction before its UNLOCK arrives. */
#define NOWAIT_US 50000u
/* How long the first attempt of a concurrent schema change delays writers. */
#define PAUSE_US        20000u
#define CONNECT_POLL_US 20000u
#define RESTARTS_MAX    16u

/* One TABLE_LOCK step at a set of nodes. */
struct step {
	struct gw_stmt *stmt;
	struct arena *arena;
	struct cl_table_lock msg;
	uint32_t *members; /* that have not completed it */
	uint32_t n;
	uint64_t until_us;
	uint32_t granted; /* out: by so many nodes */
	bool repeats;
	bool dropped;       /* out: a node has gone during the step */
	uint32_t in_flight; /* out: members that wait only for such writes */
};

static uint64_t
now_us(const struct gw_stmt *s)
{
	return world_mono_us(s->worker->world);
}

static void
step_to_all_nodes(struct step *st)
{
	const struct cl_catalog *c = gw_catalog_now(st->stmt->worker->catalog);
	const struct cl_object *o;
	uint32_t cap = 0;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		if (o->u.member.witness)
			continue;
		st->members = arena_more(
		    st->arena, st->members, st->n, &cap, sizeof *st->members);
		st->members[st->n++] = o->id;
	}
}

/* Sends the step to the remaining nodes once, and keeps those that still wait.
 * An unreachable node is dropped: it is about to lose its leadership. */
static struct err *
step_round(struct step *st, struct arena *a)
{
	struct gw_worker *w = st->stmt->worker;
	struct gw_call *calls = NEW_N(a, struct gw_call, st->n);
	uint64_t now = now_us(st->stmt), until;
	uint32_t waiting = 0;
	struct err *cycle = NULL;
	struct cond wake;

	st->msg.wait_us = st->until_us > now ? st->until_us - now : 1;
	if (st->msg.wait_us > CL_LOCK_RENEW_US)
		st->msg.wait_us = CL_LOCK_RENEW_US;
	until = now + st->msg.wait_us + ANSWER_US;
	until = until < st->stmt->end_us ? until : st->stmt->end_us;
	st->in_flight = 0;
	cond_init(&wake, w->world);
	for (uint32_t i = 0; i < st->n; i++) {
		struct gw_peer *p = gw_peers_member(
		    w->peers, gw_catalog_now(w->catalog), st->members[i]);

		calls[i] = (struct gw_call){.arena = a, .wake = &wake};
		if (p && !gw_peer_lost(p, CL_MSG_TABLE_LOCK))
			gw_call_begin(
			    p, &calls[i], CL_MSG_TABLE_LOCK, &st->msg);
	}
	for (uint32_t i = 0; i < st->n; i++) {
		const struct cl_objects_locked *in;

		if (calls[i].state == GW_CALL_NEW ||
		    gw_call_wait(&calls[i], cycle ? 0 : until) != GW_OK ||
		    calls[i].reply_kind != CL_MSG_OBJECTS_LOCKED) {
			/* A node that hangs has passed no locks on. */
			st->dropped |=
			    now_us(st->stmt) < until &&
			    (calls[i].state != GW_CALL_NEW || st->repeats);
			continue;
		}
		in = calls[i].reply;
		if (in->state == CL_LOCKS_DEADLOCK)
			cycle = gw_deadlock_error(st->arena);
		else if (in->state == CL_LOCKS_STEP_BACK && !cycle)
			cycle = gw_step_back_error(st->arena);
		st->granted += in->state == CL_LOCKS_OK;
		st->in_flight += in->state == CL_LOCKS_IN_FLIGHT;
		if (in->state == CL_LOCKS_WAITING ||
		    in->state == CL_LOCKS_IN_FLIGHT)
			st->members[waiting++] = st->members[i];
	}
	st->n = waiting;
	st->repeats = true;
	gw_stmt_progress(st->stmt);
	TRY(gw_stmt_check(st->stmt, st->arena));
	return cycle;
}

/* Repeats the step until all nodes have completed it, or until st->until_us. */
static struct err *
step_run(struct step *st)
{
	struct gw_lock_wait wait = {.kind = "relation", .table = st->msg.table};
	struct gw_ops *ops = st->stmt->ops;
	struct err *e;

	gw_lock_wait_begin(&wait, st->stmt);
	st->msg.session = str_of(ops->session, sizeof ops->session);
	ops->wait_type = "Lock";
	ops->wait_event = "relation";
	do {
		struct arena *a = arena_new(st->arena, "table lock");

		e = step_round(st, a);
		arena_free(a);
	} while (!e && st->n && now_us(st->stmt) < st->until_us);
	ops->wait_type = ops->wait_event = NULL;
	gw_lock_wait_end(&wait, !e && !st->n);
	return e;
}

/* A lock holder may have renamed or altered the table, so that the statement
 * must be planned again. */
static struct err *
check_unchanged(struct gw_stmt *s, struct arena *a, uint32_t table)
{
	const struct cl_table *then = cl_catalog_table(s->catalog, table);
	const struct cl_table *now =
	    cl_catalog_table(gw_view_now(s->view, s->worker), table);

	if (!then || !now ||
	    (now->version == then->version && now->schema == then->schema &&
		str_eq(now->name, then->name)))
		return NULL;
	return gw_propose_stale(s, a);
}

static struct err *
renew_snapshot(struct gw_stmt *s, struct arena *a)
{
	struct gw_snapshot *snap = s->snapshot;

	if (!snap || !snap->renewable || !snap->kept.stamp || snap->lasting ||
	    snap->past || snap->refs > 1 || s->applied)
		return NULL;
	snap->outdated = true;
	return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "the table was locked after the statement began");
}

static bool
has_session(const struct gw_stmt *s)
{
	return s->view && s->view->uses && !s->ops->guesses;
}

/* The row lock can arrive before the catalog change that the barrier was set
 * for. A write under the old schema version would then abort its transaction.
 */
struct err *
gw_table_waited(struct gw_stmt *s, struct arena *a)
{
	uint64_t until = now_us(s) + ANSWER_US;

	if (!mutate("barrier_change_unfetched"))
		(void)gw_catalog_confirm(s->worker->catalog,
		    until < s->deadline_us ? until : s->deadline_us);
	for (const struct sql_need *n = s->needs; n; n = n->next)
		if (!n->system && has_session(s) &&
		    gw_uses_can_restart(s->view->uses))
			TRY(check_unchanged(s, a, n->id));
	return renew_snapshot(s, a);
}

/* A locking clause needs the UPDATE privilege, but on no particular column. */
enum cl_table_mode
gw_implied_mode(const struct sql_need *n)
{
	if (n->privileges & (CL_INSERT | CL_DELETE) || n->whole & CL_UPDATE)
		return CL_ROW_EXCLUSIVE;
	if (!(n->privileges & CL_UPDATE))
		return CL_ACCESS_SHARE;
	for (uint32_t i = 0; i < n->n_columns; i++)
		if (n->columns[i] & CL_UPDATE)
			return CL_ROW_EXCLUSIVE;
	return CL_ROW_SHARE_MODE;
}

enum cl_table_mode
gw_statement_mode(const struct gw_stmt *s, const struct cl_table *t)
{
	enum cl_table_mode strongest = CL_ACCESS_SHARE;

	for (const struct sql_need *n = s->needs; n; n = n->next) {
		enum cl_table_mode mode = gw_implied_mode(n);
		const struct cl_table *named =
		    mode > strongest && !n->system
			? cl_catalog_table(s->catalog, n->id)
			: NULL;

		if (named && cl_descends_from(s->catalog, t, named))
			strongest = mode;
	}
	return strongest;
}

/* That is a locking clause, unless its statement also writes the table; or the
 * request by which COMMIT confirms the locks of one. */
bool
gw_table_only_locks(const struct gw_stmt *s, const struct sql_get_req *what)
{
	if (what->lock.strength < SQL_ROW_NO_KEY_UPDATE ||
	    !gw_has_level(s, CL_FEATURE_LOCKING_CLAUSES))
		return false;
	if (what->lock.relies)
		return what->in_snapshot &&
		       gw_statement_mode(s, what->table) < CL_ROW_EXCLUSIVE;
	return what->lock.wait == SQL_ROW_NOWAIT && s->locks &&
	       gw_rowlocks_in_table(s->locks, what->table->id);
}

/* A waiting read has no place in a queue. If it also waited for later holders,
 * a series of table locks would starve it. */
static bool
has_awaited(const struct gw_stmt *s, uint32_t table)
{
	for (uint32_t i = 0; i < s->n_awaited && i < GW_AWAITED_MAX; i++)
		if (s->awaited[i] == table)
			return true;
	return false;
}

uint64_t
gw_table_intent(const struct gw_stmt *s, const struct sql_read *what)
{
	const struct gw_rowlocks *l = s->locks ? s->locks : s->ops->locks;
	const struct cl_table *t = what->table;
	struct cl_intent i = {.table = t->index ? t->index->table : t->id};

	if (!s->needs || !what->in_snapshot || s->atomic_locks ||
	    has_awaited(s, i.table) ||
	    !gw_has_level(s, CL_FEATURE_IMPLIED_LOCKS) ||
	    mutate("read_without_intent"))
		return 0;
	i.mode = gw_statement_mode(s, cl_catalog_table(s->catalog, i.table));
	i.passes = l ? gw_rowlocks_passes(l, i.table) : 0;
	/* Its own lock already excludes every holder that could write. */
	if (i.mode == CL_ACCESS_SHARE ||
	    i.passes & cl_lock_passes(CL_SHARE_ROW_EXCLUSIVE))
		return 0;
	return cl_intent_pack(i);
}

static bool
is_child(const struct cl_table *t)
{
	return t->partitioning.parent || t->n_parents;
}

/* A query that has returned the rows of other partitions cannot restart. Its
 * plan suits its snapshot, so it goes on like a reader that a change passes. */
static bool
keeps_plan(const struct gw_stmt *s, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(s->catalog, table);
	const struct gw_snapshot *snap = s->snapshot;

	return t && is_child(t) && !s->needs && snap && snap->kept.stamp &&
	       snap->refs == 1 && !snap->renewable && !snap->lasting;
}

struct err *
gw_table_await_read(struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, uint32_t member)
{
	const struct cl_table *t = what->table;
	const uint32_t table = t->index ? t->index->table : t->id;
	struct step st = {.stmt = s,
	    .arena = a,
	    .msg = {.age = s->ops->age ? s->ops->age : 1,
		.table = t->id,
		.step = CL_AWAIT_READ,
		.intent = gw_table_intent(s, what)},
	    .members = member ? &member : NULL,
	    .n = member != 0,
	    .until_us = gw_lock_timeout_at(s)};

	if (!member)
		step_to_all_nodes(&st);
	TRY(step_run(&st));
	if (st.n)
		return gw_lock_timeout_error(a);
	/* The barrier may still stand, and let only this session pass. */
	s->names_session = true;
	if (st.granted && st.msg.intent)
		s->awaited[s->n_awaited++ % GW_AWAITED_MAX] = table;
	if (member && keeps_plan(s, table))
		return NULL;
	(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
	TRY(check_unchanged(s, a, table));
	return renew_snapshot(s, a);
}

/* Whether the row locks that follow the read would wait for a schema hold. */
static bool
meets_hold(const struct gw_stmt *s, const struct sql_read *what)
{
	uint32_t id = what->table->id;

	return gw_view_bars_locks(s->view, s->worker, id) &&
	       !(s->locks && gw_rowlocks_in_table(s->locks, id)) &&
	       gw_table_intent(s, what);
}

/* Such a query may be unable to restart by the time it gets to the child. */
static bool
only_locks_child(const struct gw_stmt *s, const struct sql_read *what)
{
	return s->needs && is_child(what->table) &&
	       cl_pending_any(gw_catalog_now(s->worker->catalog)) &&
	       gw_has_level(s, CL_FEATURE_TABLE_USERS) &&
	       gw_uses_waits_early(s->view->uses) &&
	       cl_intent_unpack(gw_table_intent(s, what)).mode ==
		   CL_ROW_SHARE_MODE;
}

static struct err *
await_shown_lock(
    struct gw_stmt *s, struct arena *a, const struct sql_read *what)
{
	TRY(gw_table_await_read(s, a, what, 0));
	return cl_catalog_table(
		   gw_view_now(s->view, s->worker), what->table->id)
		   ? NULL
		   : gw_propose_stale(s, a);
}

/* The lasting gate of a table lock shows its barriers without a request. It
 * stops cursors if the lock stops readers, and loads if it stops writers. */
struct err *
gw_table_await_early(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct sql_read what = {.table = t, .in_snapshot = true};

	if (!has_session(s))
		return NULL;
	if ((gw_uses_opens_cursor(s->view->uses) ||
		only_locks_child(s, &what)) &&
	    meets_hold(s, &what))
		return gw_view_may_write(s, a, t);
	if (!gw_gates_any(s->view->uses) ||
	    (s->snapshot && s->snapshot->past) ||
	    !gw_gates_keep(s->view->uses, cl_table_oid(t),
		gw_table_intent(s, &what) ? GW_TO_LOAD : GW_TO_OPEN_CURSOR))
		return NULL;
	return await_shown_lock(s, a, &what);
}

struct err *
gw_table_await_insert(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct cl_table **all = &t;
	uint32_t n = 1;

	if (!has_session(s) || !gw_gates_any(s->view->uses) ||
	    !gw_gates_keep(s->view->uses, cl_table_oid(t),
		GW_TO_LOAD | GW_TO_WRITE_LOCKED))
		return NULL;
	if (t->partitioning.strategy)
		all = cl_descendants(a, s->catalog, t, &n);
	for (uint32_t i = 0; i < n; i++) {
		const struct sql_read what = {
		    .table = all[i], .in_snapshot = true};

		if (!all[i]->partitioning.strategy && gw_table_intent(s, &what))
			TRY(await_shown_lock(s, a, &what));
	}
	return NULL;
}

struct err *
gw_table_await_named(
    struct gw_stmt *s, struct arena *a, const struct sql_need *needs)
{
	if (!needs || !has_session(s) ||
	    !(gw_uses_opens_cursor(s->view->uses) ||
		(needs->next && gw_gates_any(s->view->uses))))
		return NULL;
	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_table *t =
		    n->system ? NULL : cl_catalog_table(s->catalog, n->id);

		if (t && !t->partitioning.strategy)
			TRY(gw_table_await_early(s, a, t));
	}
	return NULL;
}

/* The write that follows a lock would ask for the same restart. */
struct err *
gw_table_yield_to_hold(
    struct gw_stmt *s, struct arena *a, const struct sql_get_req *what)
{
	const struct cl_table *t = what->table;
	bool writes =
	    !what->lock.relies && what->lock.strength >= SQL_ROW_NO_KEY_UPDATE;

	if (!is_child(t) || !has_session(s) ||
	    !meets_hold(s, &(struct sql_read){.table = t,
			       .in_snapshot = writes || what->in_snapshot}) ||
	    !gw_rowlocks_any(s->locks) ||
	    !(writes || gw_uses_can_restart(s->view->uses)))
		return NULL;
	return gw_view_may_write(s, a, t);
}

/* ---- locking ---- */

struct locking {
	struct gw_stmt *stmt;
	struct arena *arena;
	uint32_t id;
	uint32_t oid; /* names the lock at the manager; survives TRUNCATE */
	struct str name;
	enum cl_table_mode mode;
	bool has_rows, nowait, partitioned;
	uint64_t timeout_at_us;
	uint64_t writers_until_us; /* then proceed in spite of them */
	unsigned restarts;         /* of steps, because a node has gone */
	bool writers_remain;       /* out: that has happened */
	bool gives_up;             /* and takes no lock in that case */
};

static struct err *
not_obtained(const struct locking *k)
{
	if (!k->nowait)
		return gw_lock_timeout_error(k->arena);
	return ERR(k->arena, ERRCODE_LOCK_NOT_AVAILABLE,
	    "could not obtain lock on relation \"%.*s\"", STR_FMT(k->name));
}

static bool
has_open_writers(const struct locking *k)
{
	struct gw_stmt *s = k->stmt;
	struct cl_relation_uses table = {
	    k->oid, (uint16_t)gw_rule_bits(gw_rule_of_lock(k->mode), GW_WRITERS,
			gw_level(s->worker))};
	const struct cl_users_get m = {.pid = cl_session_pid(s->ops->session),
	    .relations = &table,
	    .n_relations = 1};
	const struct cl_relay_sent *sent =
	    gw_relay_send(s->worker->relay, k->arena,
		&(struct gw_letter){.kind = CL_MSG_USERS_GET,
		    .msg = &m,
		    .deadline_us = now_us(s) + CL_CATALOG_LEASE_US});

	gw_stmt_progress(s);
	return sent && sent->n_answers;
}

/* Writes in flight can outlast their transaction, and must then not fail
 * NOWAIT. They are awaited as long as the row locks of a slow node would be. */
static struct err *
await_ended_writes(const struct locking *k, struct step *st)
{
	uint64_t until_us = now_us(k->stmt) + CL_ROWS_LEASE_US;

	while (st->n && st->in_flight == st->n && now_us(k->stmt) < until_us &&
	       !mutate("nowait_meets_ended_writes") && !has_open_writers(k))
		TRY(step_run(st));
	return NULL;
}

static struct err *
set_barriers(struct locking *k, enum cl_table_step step)
{
	struct gw_rowlocks *locks = k->stmt->locks;
	uint64_t grace_us =
	    gw_has_level(k->stmt, CL_FEATURE_ORDERED_UNLOCK) ? 0 : NOWAIT_US;
	uint64_t fails_us =
	    k->nowait ? now_us(k->stmt) + grace_us : k->timeout_at_us;
	struct step st = {.stmt = k->stmt,
	    .arena = k->arena,
	    .msg = {.age = gw_rowlocks_age(locks),
		.savepoint = gw_rowlocks_savepoint_now(locks),
		.table = k->id,
		.mode = (uint8_t)k->mode,
		.step = (uint8_t)step},
	    .until_us = fails_us < k->writers_until_us ? fails_us
						       : k->writers_until_us};
	uint32_t asked;

	step_to_all_nodes(&st);
	for (uint32_t i = 0; i < st.n; i++)
		gw_rowlocks_at(locks, st.members[i]);
	asked = st.n;
	TRY(step_run(&st));
	if (k->nowait)
		TRY(await_ended_writes(k, &st));
	if (k->mode != CL_SCHEMA_CHANGE && step != CL_AWAIT_WRITERS &&
	    st.granted + st.n < asked)
		gw_rowlocks_doubt_barriers(locks);
	/* A node that stops leaves its row locks with others, which may have
	 * answered before they had them. */
	if (st.dropped && !st.n &&
	    (step == CL_BLOCK_WRITERS || step == CL_AWAIT_WRITERS) &&
	    k->restarts++ < RESTARTS_MAX && !mutate("stopped_node_skipped"))
		return set_barriers(k, step);
	k->writers_remain = st.n > 0;
	return st.n && st.until_us == fails_us ? not_obtained(k) : NULL;
}

/* Waits a moment for connections to nodes that are known to have started. One
 * that refuses new connections has stopped again. */
static void
await_connections(struct gw_stmt *s, uint64_t members)
{
	struct gw_worker *w = s->worker;
	uint64_t until = now_us(s) + ANSWER_US;
	uint8_t dials[64] = {0}; /* by cl_member_bit */
	bool missing;

	do {
		const struct cl_catalog *c = gw_catalog_now(w->catalog);
		const struct cl_object *o;
		size_t at = 0;

		missing = false;
		while ((o = cl_each(c, CL_MEMBER, &at))) {
			struct gw_peer *p =
			    members & cl_member_bit(o->id)
				? gw_peers_member(w->peers, c, o->id)
				: NULL;

			missing |= p && gw_peer_redial(
					    p, &dials[o->id % sizeof dials]);
		}
	} while (missing && now_us(s) < until && now_us(s) < s->end_us &&
		 fiber_sleep(w->world, now_us(s) + CONNECT_POLL_US) ==
		     WAKE_DEADLINE);
}

/* A node that starts after the grant fetches the lock from the manager. One
 * that has started since the barriers were set needs them again. The manager
 * names only recent starts, so any node may need them after a long wait. */
static struct err *
bar_started_nodes(struct locking *k, uint64_t begun_us)
{
	struct gw_stmt *s = k->stmt;
	uint64_t started = gw_objects_started_nodes(gw_objects_of(s));

	if (!cl_mode_is_leased(k->mode) || mutate("started_node_unbarred") ||
	    (!started && now_us(s) < begun_us + CL_LOCK_RENEW_US))
		return NULL;
	await_connections(s, started);
	return set_barriers(k, CL_BLOCK_WRITERS);
}

/* The lock of a change with a lockable hold has no barriers yet. */
static bool
has_lock(const struct gw_stmt *s, struct arena *a, uint32_t id,
    enum cl_table_mode mode)
{
	const struct gw_worker *w = s->worker;

	return gw_rowlocks_has_table(s->locks, id, mode) &&
	       (mode != CL_SCHEMA_CHANGE ||
		   !gw_view_holder(w->view, w, a, id) ||
		   gw_view_bars_locks(w->view, w, id));
}

/* With CL_AWAIT_WRITERS the request only waits, and stops no statement. */
static struct err *
request_lock(struct locking *k, bool barrier, enum cl_table_step step)
{
	struct gw_stmt *s = k->stmt;
	struct gw_object_request r = {.lock = {.kind = CL_LOCK_ON_TABLE,
					  .mode = (uint8_t)k->mode,
					  .id = k->oid},
	    .for_transaction = true,
	    .nowait = k->nowait,
	    .timeout_at_us = k->timeout_at_us,
	    .savepoint = gw_rowlocks_savepoint_now(s->locks)};
	uint64_t begun_us = now_us(s);
	bool granted;

	if (barrier)
		TRY(set_barriers(k, step));
	if (k->gives_up && k->writers_remain)
		return NULL;
	/* The wait at the manager may be long, and its barriers must stand. */
	if (k->gives_up && step == CL_BLOCK_WRITERS)
		k->writers_until_us = WORLD_FOREVER;
	gw_rowlocks_use_objects(s->locks, gw_objects_of(s));
	TRY(gw_objects_acquire(s, k->arena, &r, &granted));
	if (!granted)
		return not_obtained(k);
	return barrier && step == CL_BLOCK_WRITERS
		   ? bar_started_nodes(k, begun_us)
		   : NULL;
}

/* The request steps back if a statement that waits at its barriers is in a
 * cycle with it. It sets them again only after the present holders have ended,
 * or the same cycle could form at once. */
static struct err *
request_with_barriers(struct locking *k)
{
	struct gw_rowlocks *locks = k->stmt->locks;

	for (enum cl_table_step step = CL_BLOCK_WRITERS;;) {
		uint32_t before = gw_rowlocks_savepoint(locks);
		struct err *e = request_lock(k, true, step);

		if (e ? !err_is(e, ERRCODE_OBJECT_IN_USE)
		      : step == CL_BLOCK_WRITERS)
			return e;
		gw_rowlocks_back(locks, before);
		step = e ? CL_AWAIT_WRITERS : CL_BLOCK_WRITERS;
	}
}

static struct err *
lock(struct locking *k)
{
	struct gw_stmt *s = k->stmt;
	struct gw_rowlocks *locks = gw_rowlocks_of(s);
	bool barrier = k->has_rows && k->mode >= CL_SHARE;

	if (cl_id_is_temp(k->id) || !locks ||
	    has_lock(s, k->arena, k->id, k->mode))
		return NULL;
	k->timeout_at_us = gw_lock_timeout_at(s);
	TRY(barrier ? request_with_barriers(k)
		    : request_lock(k, false, CL_BLOCK_WRITERS));
	if (k->gives_up && k->writers_remain)
		return NULL;
	gw_rowlocks_have_table(locks, k->id, k->mode, barrier);
	return barrier && k->mode == CL_ACCESS_EXCLUSIVE
		   ? set_barriers(k, CL_BLOCK_READERS)
		   : NULL;
}

static struct locking
locking_of(struct gw_stmt *s, struct arena *a, uint32_t id, struct str name,
    enum cl_table_mode mode)
{
	return (struct locking){.stmt = s,
	    .arena = a,
	    .id = id,
	    .oid = id,
	    .name = arena_str(a, name),
	    .mode = mode,
	    .has_rows = true,
	    .writers_until_us = WORLD_FOREVER};
}

struct err *
gw_table_lock(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    enum cl_table_mode mode, bool nowait)
{
	struct locking k = locking_of(s, a, t->id, t->name, mode);

	k.oid = cl_table_oid(t);
	k.nowait = nowait;
	k.has_rows = mode != CL_MAINTENANCE;
	if (mode == CL_MAINTENANCE && !gw_has_level(s, CL_FEATURE_ONLINE_DDL))
		return NULL;
	return gw_has_level(s, CL_FEATURE_OBJECT_LOCKS) ? lock(&k) : NULL;
}

struct err *
gw_table_lock_unless_busy(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode, uint64_t wait_us,
    bool *busy)
{
	struct locking k = locking_of(s, a, t->id, t->name, mode);

	k.oid = cl_table_oid(t);
	k.gives_up = true;
	k.writers_until_us = now_us(s) + wait_us;
	TRY(lock(&k));
	*busy = k.writers_remain;
	return NULL;
}

struct err *
gw_table_lock_confirm(struct gw_stmt *s, struct arena *a, uint32_t id,
    enum cl_table_mode mode, bool *held)
{
	struct locking k = locking_of(s, a, id, STR_NONE, mode);

	k.timeout_at_us = WORLD_FOREVER;
	k.writers_until_us = 0;
	if (gw_rowlocks_trusts_barriers(s->locks))
		TRY(set_barriers(&k, CL_CONFIRM_BARRIER));
	*held = gw_rowlocks_trusts_barriers(s->locks) ||
		mutate("barrier_unconfirmed");
	return NULL;
}

struct err *
gw_relation_lock(struct gw_stmt *s, struct arena *a, uint32_t id,
    struct str name, enum cl_table_mode mode, bool nowait)
{
	struct locking k = locking_of(s, a, id, name, mode);

	k.nowait = nowait;
	k.has_rows = false;
	return gw_has_level(s, CL_FEATURE_OBJECT_LOCKS) ? lock(&k) : NULL;
}

struct err *
gw_table_lock_for_ddl(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, uint64_t writers_us)
{
	struct locking k = locking_of(s, a, t->id, t->name, CL_SCHEMA_CHANGE);

	k.oid = cl_table_oid(t);
	if (writers_us < WORLD_FOREVER - now_us(s))
		k.writers_until_us = now_us(s) + writers_us;
	return gw_has_level(s, CL_FEATURE_OBJECT_LOCKS) ? lock(&k) : NULL;
}

static struct err *
lock_at_manager(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    enum cl_table_mode mode, bool nowait)
{
	struct locking k = locking_of(s, a, t->id, t->name, mode);

	k.oid = cl_table_oid(t);
	k.has_rows = false;
	k.nowait = nowait;
	return lock(&k);
}

struct err *
gw_table_lock_at_manager(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode)
{
	return lock_at_manager(s, a, t, mode, false);
}

struct err *
gw_table_try_at_manager(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, enum cl_table_mode mode, bool *granted)
{
	struct err *e = lock_at_manager(s, a, t, mode, true);

	*granted = !e;
	return err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ? NULL : e;
}

struct err *
gw_table_try_barriers(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, uint64_t wait_us, bool *granted)
{
	struct locking k = locking_of(s, a, t->id, t->name, CL_SCHEMA_CHANGE);

	k.timeout_at_us = gw_lock_timeout_at(s);
	k.writers_until_us = now_us(s) + wait_us;
	TRY(set_barriers(&k, CL_BLOCK_WRITERS));
	*granted = !k.writers_remain;
	if (*granted)
		gw_rowlocks_have_table(s->locks, t->id, CL_SCHEMA_CHANGE, true);
	return NULL;
}

/* ---- waiting without stopping writers ---- */

static struct err *
await_conflicting(struct gw_stmt *s, struct arena *a, uint32_t id,
    enum cl_table_mode mode, uint64_t writers_us, bool *remain)
{
	struct locking k = locking_of(s, a, id, STR_NONE, mode);
	uint32_t before;
	struct err *e;

	*remain = false;
	if (cl_id_is_temp(id) || !gw_has_level(s, CL_FEATURE_ONLINE_DDL) ||
	    !gw_rowlocks_of(s))
		return NULL;
	before = gw_rowlocks_savepoint(s->locks);
	k.timeout_at_us = gw_lock_timeout_at(s);
	k.writers_until_us = now_us(s) + writers_us;
	/* CL_AWAIT_WRITERS would open a barrier that the session holds. */
	e = set_barriers(&k, gw_rowlocks_has_table(s->locks, id, mode)
				 ? CL_BLOCK_WRITERS
				 : CL_AWAIT_WRITERS);
	gw_rowlocks_back(s->locks, before);
	*remain = k.writers_remain;
	return e;
}

struct err *
gw_table_await_conflicting(struct gw_stmt *s, struct arena *a, uint32_t id,
    enum cl_table_mode mode, uint64_t writers_us)
{
	return await_conflicting(s, a, id, mode, writers_us, &(bool){false});
}

struct err *
gw_table_has_lockers(struct gw_stmt *s, struct arena *a, uint32_t id, bool *any)
{
	return await_conflicting(s, a, id, CL_SCHEMA_CHANGE, 0, any);
}

struct err *
gw_table_await_writers(
    struct gw_stmt *s, struct arena *a, uint32_t id, uint64_t writers_us)
{
	return gw_table_await_conflicting(
	    s, a, id, CL_SCHEMA_CHANGE, writers_us);
}

struct err *
gw_table_await_changers(
    struct gw_stmt *s, struct arena *a, uint32_t id, uint64_t writers_us)
{
	return gw_table_await_conflicting(s, a, id,
	    gw_has_level(s, CL_FEATURE_LOCKING_CLAUSES) ? CL_SHARE
							: CL_SCHEMA_CHANGE,
	    writers_us);
}

/* Waits for the open writers, and then stops new ones, table by table, for
 * `pause_us` each at most. *idle counts the tables before the first one that
 * still has a writer. */
static struct err *
try_pause(struct locking *ks, uint32_t n, uint64_t pause_us, uint32_t *idle)
{
	/* An open barrier waits for the writers that were there when it was
	 * set. Setting all first makes these waits overlap. */
	for (uint32_t i = 1; i < n; i++) {
		ks[i].timeout_at_us = WORLD_FOREVER;
		ks[i].writers_until_us = 0;
		TRY(set_barriers(&ks[i], CL_AWAIT_WRITERS));
	}
	for (uint32_t i = 0; i < n; i++) {
		ks[i].timeout_at_us = gw_lock_timeout_at(ks->stmt);
		ks[i].writers_until_us = WORLD_FOREVER;
		TRY(set_barriers(&ks[i], CL_AWAIT_WRITERS));
	}
	for (*idle = 0; *idle < n; ++*idle) {
		struct locking *k = &ks[*idle];

		k->timeout_at_us = gw_lock_timeout_at(k->stmt);
		k->writers_until_us = now_us(k->stmt) + pause_us;
		TRY(set_barriers(k, CL_BLOCK_WRITERS));
		if (k->writers_remain)
			break;
	}
	return NULL;
}

/* Moves ks[i] to the front, but keeps partitioned tables before the others:
 * their barriers stop the writers of all their partitions (registration.h). */
static void
move_forward(struct locking *ks, uint32_t i)
{
	struct locking k = ks[i];

	for (; i && (k.partitioned || !ks[i - 1].partitioned); i--)
		ks[i] = ks[i - 1];
	ks[i] = k;
}

/* The pause grows, or transactions that always overlap would starve the change.
 * But the writers of a later table may be waiting at an earlier table's
 * barrier, and no pause is long enough for that. Their table goes first next
 * time. */
static struct err *
pause_until_idle(struct gw_stmt *s, struct locking *ks, uint32_t n)
{
	for (uint64_t us = PAUSE_US;;) {
		uint32_t before = gw_rowlocks_savepoint(s->locks), idle;

		TRY(try_pause(ks, n, us, &idle));
		if (idle == n)
			return NULL;
		gw_rowlocks_back(s->locks, before);
		if (!idle ||
		    (ks[idle - 1].partitioned && !ks[idle].partitioned))
			us += us / 2;
		move_forward(ks, idle);
	}
}

struct err *
gw_tables_lock_when_idle(struct gw_stmt *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n, enum cl_table_mode mode)
{
	struct locking *ks = NEW_N(a, struct locking, n);
	uint32_t missing = 0;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t = tables[i];

		if (has_lock(s, a, t->id, CL_SCHEMA_CHANGE))
			continue;
		TRY(gw_table_lock_at_manager(s, a, t, mode));
		ks[missing] =
		    locking_of(s, a, t->id, t->name, CL_SCHEMA_CHANGE);
		ks[missing].partitioned = t->partitioning.strategy != 0;
		if (ks[missing].partitioned)
			move_forward(ks, missing);
		missing++;
	}
	if (missing)
		TRY(pause_until_idle(s, ks, missing));
	for (uint32_t i = 0; i < missing; i++)
		gw_rowlocks_have_table(
		    s->locks, ks[i].id, CL_SCHEMA_CHANGE, false);
	return NULL;
}

/* Waits at one node for the table's barriers, and makes later ones wait for the
 * transaction. Clears *member if that node does not answer. */
static struct err *
note_writer(struct gw_stmt *s, struct arena *a, struct gw_rowlocks *l,
    struct cl_table_lock m, uint32_t *member)
{
	struct step st = {.stmt = s,
	    .arena = a,
	    .msg = m,
	    .members = member,
	    .n = 1,
	    .until_us = gw_lock_timeout_at(s)};

	st.msg.age = gw_rowlocks_age(l);
	st.msg.savepoint = gw_rowlocks_savepoint_now(l);
	st.msg.step = CL_NOTE_INSERT;
	gw_rowlocks_at(l, *member);
	TRY(step_run(&st));
	if (!st.granted)
		*member = 0;
	return st.n ? gw_lock_timeout_error(a) : NULL;
}

static bool
may_meet_lock(const struct gw_stmt *s, const struct cl_table *t)
{
	return !s->view || !s->view->uses ||
	       !gw_rowlocks_can_be_asked(s->worker) ||
	       (gw_gates_keep(
		    s->view->uses, cl_table_oid(t), GW_TO_WRITE_LOCKED) &&
		   !mutate("locked_write_passes"));
}

bool
gw_table_write_may_wait(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->locks && gw_rowlocks_only_locks(s->locks, t->id) &&
	       may_meet_lock(s, t);
}

/* Takes ROW EXCLUSIVE at the node in *member, if any, as note_writer does. */
static struct err *
pass_barriers(
    struct gw_stmt *s, struct arena *a, uint32_t table, uint32_t *member)
{
	const struct cl_table_lock m = {.table = table,
	    .intent = cl_intent_pack((struct cl_intent){
		table, CL_ROW_EXCLUSIVE, gw_rowlocks_passes(s->locks, table)})};

	return *member ? note_writer(s, a, s->locks, m, member) : NULL;
}

struct err *
gw_table_begin_write(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_rowlocks *l = s->locks;
	uint32_t member;

	if (!l || !gw_rowlocks_only_locks(l, t->id))
		return NULL;
	member = may_meet_lock(s, t) ? gw_rowlocks_any_node(l) : 0;
	TRY(pass_barriers(s, a, t->id, &member));
	gw_rowlocks_begin_write(l, t, member);
	return member ? gw_table_waited(s, a) : NULL;
}

bool
gw_table_entry_must_wait(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct cl_table *of =
	    t->index ? cl_catalog_table(s->catalog, t->index->table) : NULL;

	return of && has_session(s) && gw_gates_any(s->view->uses) &&
	       gw_gates_keep(s->view->uses, cl_table_oid(of),
		   GW_TO_WRITE_LOCKED | GW_TO_LOAD) &&
	       !gw_rowlocks_writes_table(s->locks, of->id) &&
	       gw_has_level(s, CL_FEATURE_LOCKING_CLAUSES);
}

struct err *
gw_table_before_entry(
    struct gw_stmt *s, struct arena *a, const struct sql_get_req *what)
{
	uint32_t member;

	/* Any other request follows its row's lock, or works for a backfill. */
	if (!what->fresh || what->lock.relies ||
	    what->lock.strength < SQL_ROW_NO_KEY_UPDATE ||
	    !gw_table_entry_must_wait(s, what->table))
		return NULL;
	member = gw_rowlocks_any_node(s->locks);
	TRY(pass_barriers(s, a, what->table->index->table, &member));
	if (!member)
		return NULL;
	gw_rowlocks_imply(s->locks, what->table->index->table, CL_ROW_UPDATE);
	return gw_table_waited(s, a);
}

struct err *
gw_table_register_writer(
    struct gw_stmt *s, struct arena *a, uint32_t table, bool *waited)
{
	struct gw_stmt own = *s; /* s goes on without row locks */
	struct gw_rowlocks *l =
	    s->atomic_locks ? s->atomic_locks : gw_rowlocks_of(&own);
	uint32_t member;

	if (!l || cl_id_is_temp(table) ||
	    !gw_has_level(s, CL_FEATURE_ONLINE_DDL) ||
	    gw_rowlocks_in_table(l, table) || gw_rowlocks_notes_later(l, table))
		return NULL;
	member = cl_pending_any_concurrent(gw_catalog_now(s->worker->catalog))
		     ? gw_rowlocks_any_node(l)
		     : 0;
	/* A barrier may be waiting for a table lock of this transaction. */
	if (!member || gw_rowlocks_passes(l, table)) {
		gw_rowlocks_note_later(l, table);
		return NULL;
	}
	TRY(note_writer(
	    s, a, l, (struct cl_table_lock){.table = table}, &member));
	if (member)
		gw_rowlocks_imply(l, table, CL_ROW_UPDATE);
	else
		gw_rowlocks_note_later(l, table);
	(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
	*waited = true;
	return NULL;
}

struct err *
gw_table_await_maintenance(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool nowait)
{
	uint32_t before;
	struct err *e;

	if (cl_catalog_is_mirror(s->catalog) || !gw_rowlocks_of(s))
		return NULL;
	before = gw_rowlocks_savepoint(s->locks);
	e = gw_table_lock(s, a, t, CL_MAINTENANCE, nowait);
	gw_rowlocks_back(s->locks, before);
	return e;
}
