#include "gateway/schema/lock_users.h"

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/lock/objlocks.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/relay/relay.h"
#include "gateway/schema/pending_int.h"
#include "gateway/schema/users.h"
#include "gateway/worker/retry.h"

#include <stdlib.h>

/* After so long without all answers, LOCK TABLE asks the nodes whether it needs
 * them. */
#define ANSWER_US 100000u

static struct gw_user_wait
users_of(const struct gw_lock_request *r, enum gw_party party)
{
	struct gw_user_wait w = {.stmt = r->stmt,
	    .arena = r->arena,
	    .until_us = gw_pending_wait_limit(r->stmt)};

	for (uint32_t i = 0; i < r->n; i++)
		gw_users_add(&w, cl_object_oid(r->relations[i]),
		    gw_rule_of_lock(r->mode), party);
	return w;
}

/* Returns whether readers may be waiting for a lock that the transaction has.
 */
static bool
has_barrier(const struct gw_lock_request *r)
{
	const struct gw_stmt *s = r->stmt;

	for (uint32_t i = 0; i < r->n; i++) {
		uint32_t id = r->relations[i]->id;

		if (gw_pending_has_locked(s, id) || gw_pending_is_new(s, id) ||
		    gw_rowlocks_has_table(s->locks, id, CL_SCHEMA_CHANGE) ||
		    gw_rowlocks_has_table(s->locks, id, CL_NEW_INDEX) ||
		    gw_rowlocks_has_table(s->locks, id, CL_WRITE_RULE))
			return true;
	}
	return false;
}

/* Returns once the nodes know all writes of the rows that locking clauses have
 * locked. A worker cannot wait while it handles a letter, so this polls. One
 * that is silent at `limit_us` is passed, and its commits wait at the barriers.
 */
static struct err *
await_notes(const struct gw_user_wait *w, uint64_t limit_us)
{
	struct gw_stmt *s = w->stmt;
	const struct cl_users_get m = {.step = GW_GATE_KEEP,
	    .relations = w->relations,
	    .n_relations = w->n < CL_RELATIONS_MAX ? w->n : CL_RELATIONS_MAX};

	qsort(w->relations, w->n, sizeof *w->relations, order_u32);
	for (unsigned tries = 1;; tries++) {
		uint64_t until_us = s->deadline_us + CL_RELAY_SILENT_US;
		const struct cl_relay_sent *sent;

		until_us = until_us < s->end_us ? until_us : s->end_us;
		sent = gw_relay_send(s->worker->relay, w->arena,
		    &(struct gw_letter){.kind = CL_MSG_USERS_GET,
			.msg = &m,
			.deadline_us =
			    until_us < limit_us ? until_us : limit_us});
		if (!sent && world_mono_us(s->worker->world) < limit_us)
			return gw_relay_unreached(s, w->arena);
		if (!sent || !sent->n_answers)
			break;
		TRY(gw_retry(s, w->arena, tries,
		    "A gateway did not register its open writers."));
	}
	gw_stmt_progress(s);
	return NULL;
}

static struct err *
has_row_locks(const struct gw_lock_request *r, bool *any)
{
	*any = false;
	for (uint32_t i = 0; i < r->n && !*any; i++)
		if (r->relations[i]->kind == CL_TABLE)
			TRY(gw_table_has_lockers(
			    r->stmt, r->arena, r->relations[i]->id, any));
	return NULL;
}

/* Every worker that is not silent answers within a catalog lease. */
static uint64_t
limit_of(const struct gw_lock_request *r)
{
	uint64_t least_us =
	    world_mono_us(r->stmt->worker->world) + CL_CATALOG_LEASE_US;
	uint64_t timeout_us = r->nowait ? 0 : gw_lock_timeout_at(r->stmt);

	return timeout_us > least_us ? timeout_us : least_us;
}

/* An INSERT without a key asks no node, and would pass the lock. Neither does a
 * write after a locking clause, which the nodes take for a mere row lock. */
static struct err *
warn_writers(const struct gw_lock_request *r, bool inserters)
{
	struct gw_user_wait all = {.stmt = r->stmt, .arena = r->arena};
	struct gw_user_wait lockers = all;
	enum gw_rule rule = gw_rule_of_lock(r->mode);
	bool locked;

	for (uint32_t i = 0; i < r->n; i++) {
		const struct cl_object *o = r->relations[i];

		if (o->kind != CL_TABLE)
			continue;
		if (inserters && !cl_table_has_key(&o->u.table))
			gw_users_add(&all, cl_object_oid(o), rule,
			    GW_UNLOCKED_INSERTERS);
		gw_users_add(&all, cl_object_oid(o), rule, GW_ROW_LOCKERS);
		gw_users_add(&lockers, cl_object_oid(o), rule, GW_ROW_LOCKERS);
	}
	if (all.n == lockers.n)
		all.answer_us = ANSWER_US;
	if (gw_gate_keep(&r->stmt->pending->lasting_gate, &all) || !lockers.n)
		return NULL;
	TRY(has_row_locks(r, &locked));
	return locked ? await_notes(&lockers, limit_of(r)) : NULL;
}

/* Readers and writers without row locks go on while the request is queued,
 * which may take long. If one is still there at the grant, the request is
 * repeated behind a gate. Later cursors and loads wait before they begin,
 * because they cannot restart. */
static struct err *
lock_alone(const struct gw_lock_request *r)
{
	struct gw_user_wait present = users_of(r, GW_UNBARRED_USERS);
	struct gw_user_wait later = users_of(r, GW_NEWCOMERS);
	uint32_t before = gw_rowlocks_savepoint(r->stmt->locks);
	struct gw_gate *gate;
	struct err *e;

	TRY(r->lock(r));
	gw_gate_keep(&r->stmt->pending->lasting_gate, &later);
	if (present.until_us || !gw_users_any(&present) ||
	    mutate("lock_keeps_readers"))
		return NULL;
	gw_rowlocks_back(r->stmt->locks, before);
	present.overtakes = GW_STAKE_TRANSACTION;
	TRY(gw_users_exclude(&present, &gate));
	e = r->lock(r);
	gw_gate_open(&gate);
	return e;
}

/* Only their workers know the readers, so ACCESS EXCLUSIVE needs all answers.
 */
static struct err *
refuse_beside(const struct gw_lock_request *r, enum gw_party party)
{
	struct gw_user_wait w = users_of(r, party);
	bool any;

	w.counts_searches = gw_has_level(r->stmt, CL_FEATURE_LOCKING_CLAUSES);
	if (r->mode == CL_ACCESS_EXCLUSIVE && w.n)
		TRY(gw_users_ask_all(&w, &any));
	else
		any = gw_users_any(&w);
	if (!any || mutate("nowait_ignores_users"))
		return NULL;
	return ERR(r->arena, ERRCODE_LOCK_NOT_AVAILABLE,
	    "could not obtain lock on relation \"%.*s\"",
	    STR_FMT(cl_object_label(r->relations[0])));
}

/* Once the barriers stand, a statement that waits at them would count as a
 * user. So the second search is only for reads that have ended since the first.
 */
static struct err *
lock_at_once(const struct gw_lock_request *r)
{
	TRY(refuse_beside(r, GW_CONFLICTING_USERS));
	TRY(warn_writers(r, false));
	TRY(r->lock(r));
	return refuse_beside(r, GW_PAST_READERS);
}

/* No node knows the writers of a view. While the request waits for them, it
 * must not yet stop those of the view's tables. */
static void
add_view_writers(const struct gw_lock_request *r, struct gw_user_wait *w)
{
	for (uint32_t i = 0; !r->for_11 && i < r->n; i++)
		if (r->relations[i]->kind == CL_VIEW)
			gw_users_add(w, cl_object_oid(r->relations[i]),
			    gw_rule_of_lock(r->mode), GW_WRITERS);
}

struct err *
gw_lock_among_users(const struct gw_lock_request *r)
{
	struct gw_user_wait readers;

	if (r->mode < CL_SHARE || !r->stmt->pending)
		return r->lock(r);
	if ((r->nowait && r->for_11) || !gw_pending_awaits_users(r->stmt)) {
		TRY(warn_writers(r, false));
		return r->lock(r);
	}
	if (r->nowait)
		return lock_at_once(r);
	readers = users_of(r, GW_PAST_READERS);
	add_view_writers(r, &readers);
	if (has_barrier(r))
		readers.overtakes = GW_STAKE_TRANSACTION;
	TRY(gw_users_await(&readers));
	TRY(warn_writers(r, true));
	return r->mode > CL_SHARE ? lock_alone(r) : r->lock(r);
}
