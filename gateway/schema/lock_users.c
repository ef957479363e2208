#include "gateway/schema/lock_users.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/schema/pending_int.h"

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
		    gw_rowlocks_has_table(s->locks, id, CL_SCHEMA_CHANGE))
			return true;
	}
	return false;
}

/* An INSERT without a key asks no node, and would pass the lock. */
static void
warn_inserters(const struct gw_lock_request *r)
{
	struct gw_user_wait w = {.stmt = r->stmt, .arena = r->arena};

	for (uint32_t i = 0; i < r->n; i++) {
		const struct cl_object *o = r->relations[i];

		if (o->kind == CL_TABLE && !cl_table_has_key(&o->u.table))
			gw_users_add(&w, cl_object_oid(o),
			    gw_rule_of_lock(r->mode), GW_UNLOCKED_INSERTERS);
	}
	gw_gate_keep(&r->stmt->pending->lasting_gate, &w);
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

static struct err *
refuse_beside(const struct gw_lock_request *r, enum gw_party party)
{
	struct gw_user_wait w = users_of(r, party);

	if (!gw_users_any(&w) || mutate("nowait_ignores_users"))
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
	if (r->ignores_users)
		return r->lock(r);
	TRY(refuse_beside(r, GW_CONFLICTING_USERS));
	TRY(r->lock(r));
	return refuse_beside(r, GW_PAST_READERS);
}

struct err *
gw_lock_among_users(const struct gw_lock_request *r)
{
	struct gw_user_wait readers;

	if (r->mode < CL_SHARE || !gw_pending_awaits_users(r->stmt))
		return r->lock(r);
	if (r->nowait)
		return lock_at_once(r);
	readers = users_of(r, GW_PAST_READERS);
	if (has_barrier(r))
		readers.overtakes = GW_STAKE_TRANSACTION;
	TRY(gw_users_await(&readers));
	warn_inserters(r);
	return r->mode > CL_SHARE ? lock_alone(r) : r->lock(r);
}
