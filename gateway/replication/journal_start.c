/* A slot can rely on the journal once no commit can miss it:
 *
 * 1. `journaled` makes the writers that see it record their changes.
 * 2. The transactions that did not are given time to end.
 * 3. `fence` makes the leaders refuse any writer with an older catalog, and the
 *    gateways any transaction that has missed a change.
 * 4. All groups with tables of the database log the fence, which binds their
 *    later leaders, and resolve what was prepared before.
 * 5. `journal_from` is a stamp above all that.
 *
 * Step 2 only spares the writers an error, except that nothing else stops a
 * schema change that commits without rows.
 *
 * A new slot that reads row versions takes steps 2 to 4 with `net_fence`,
 * against the transactions that those do not describe. */
#include "base/mutate.h"
#include "cluster/object_ids.h"
#include "cluster/pending.h"
#include "cluster/publication.h"
#include "gateway/kv/snapshot.h"
#include "gateway/relay/relay.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/slot.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/services.h"
#include "sql/constraint/published.h"

#define UNCONFIRMED "A shard's leader did not confirm the replication slot."

struct start {
	uint32_t id;
	bool fences;
	cl_stamp from;
};

/* A slot whose steps are all taken vouches for the others of its database. */
static uint32_t
proven_fence(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));)
		if (o->u.slot.database == database && o->u.slot.journal_from &&
		    !cl_slot_loss(c, &o->u.slot).len)
			return o->u.slot.fence;
	return 0;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct start *x = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_REPLICATION_SLOT, x->id);
	struct cl_replication_slot *slot;
	struct cl_object o;

	/* A change that takes an id is ordered with all others that do. */
	ch->apart = !x->fences;
	ch->nothing = !old || old->u.slot.journal_from ||
		      (x->fences && old->u.slot.fence);
	if (ch->nothing)
		return NULL;
	o = *old;
	slot = &o.u.slot;
	slot->journaled = true;
	if (x->from || mutate("net_fence_ends_early"))
		slot->net_fence = 0;
	if (x->fences)
		slot->fence = proven_fence(ch->catalog, slot->database);
	if (x->fences && !slot->fence)
		slot->fence = cl_ddl_fences(ch->ddl, 1);
	slot->journal_from = x->from;
	if (x->from && slot->unfinished) {
		slot->position = x->from;
		slot->unfinished = false;
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
change(struct gw_owner *o, struct arena *a, struct start x)
{
	return gw_change_run(gw_owner_stmt(o), a, decide, &x);
}

/* Any schema change may have begun without the journal, unless it is younger
 * than a slot that has had the flag from its creation. */
static bool
has_old_ddl(const struct cl_catalog *c, const struct cl_object *slot)
{
	const struct cl_object *o;
	struct cl_pending p;

	for (size_t at = 0; (o = cl_each(c, CL_PENDING, &at));)
		if (cl_pending_read(o, &p) &&
		    p.database == slot->u.slot.database &&
		    (!cl_id_precedes(c, slot->id, o->id) ||
			!slot->u.slot.unfinished))
			return true;
	return false;
}

static struct err *
find_old_writers(struct gw_owner *o, struct arena *a,
    const struct cl_object *slot, bool *found)
{
	const struct cl_entry_fence m = {
	    .id = slot->id, .above = cl_catalog_version(o->stmt.catalog)};
	const struct gw_letter letter = {.kind = GW_LETTER_JOURNAL,
	    .msg = &m,
	    .deadline_us = o->stmt.deadline_us};
	const struct cl_relay_sent *sent;

	*found = slot->u.slot.journaled && has_old_ddl(o->stmt.catalog, slot);
	if (*found)
		return NULL;
	sent = gw_relay_send(gw_services_of(o->worker)->relay, a, &letter);
	if (!sent)
		return gw_relay_unreached(&o->stmt, a);
	*found = sent->n_answers > 0;
	return NULL;
}

/* The tables of a database whose groups log a fence. */
struct fenced {
	uint32_t database;
	const uint32_t *placement; /* NULL: any */
	/* Only those of a publication that omits inserts, updates or deletes.
	 */
	bool partial;
};

static struct err *
log_fence(struct gw_owner *o, struct arena *a, struct fenced x)
{
	struct gw_stmt *s = gw_owner_stmt(o);
	uint32_t *ids =
	    NEW_N(a, uint32_t, cl_kind_count(s->catalog, CL_TABLE) + 1);
	const struct cl_object *t;
	struct err *e;
	uint32_t n = 0;

	for (size_t at = 0; (t = cl_each(s->catalog, CL_TABLE, &at));)
		if (t->u.table.database == x.database && !t->unnamed &&
		    (!x.placement || t->u.table.placement == *x.placement) &&
		    !t->u.table.partitioning.strategy &&
		    cl_is_publishable(s->catalog, &t->u.table) &&
		    (!x.partial ||
			sql_check_published_key(a, s->catalog, &t->u.table)))
			ids[n++] = t->id;
	e = gw_tell_groups(s, a, ids, n);
	if (!err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return e;
	return gw_stmt_unreached(s, a, UNCONFIRMED);
}

/* Raises *stamp to every acknowledged commit. No later one that is recorded
 * gets a stamp up to it. Without `everywhere`, those commits are in the
 * journal. */
static struct err *
take_stamp(
    struct gw_owner *o, struct arena *a, bool everywhere, cl_stamp *stamp)
{
	struct gw_job j = {.stmt = gw_owner_stmt(o)};
	struct gw_snapshot *snap = gw_snapshot_new(a, o->worker);
	struct err *e = gw_snapshot_take(
	    snap, j.stmt, a, cl_stamp_max(*stamp, o->ops.seen));

	*stamp = cl_stamp_ceil(snap->kept.stamp);
	if (!e && everywhere && snap->n_uncovered)
		e = gw_stmt_unreached(j.stmt, a, UNCONFIRMED);
	if (!e)
		e = gw_journal_seal(&j, a, *stamp);
	gw_snapshot_unref(snap);
	gw_stmt_saw(j.stmt, *stamp);
	return e;
}

static const struct cl_object *
unstarted(struct gw_owner *o, uint32_t id)
{
	const struct cl_catalog *c = gw_owner_stmt(o)->catalog;
	const struct cl_object *slot = cl_find(c, CL_REPLICATION_SLOT, id);

	return slot && !slot->u.slot.journal_from &&
		       !cl_slot_loss(c, &slot->u.slot).len
		   ? slot
		   : NULL;
}

struct err *
gw_journal_start(struct gw_owner *o, struct arena *a, uint32_t id, bool *waits)
{
	const struct cl_object *slot = unstarted(o, id);
	struct cl_replication_slot was;
	cl_stamp from;
	bool first;

	*waits = false;
	if (!slot)
		return NULL;
	was = slot->u.slot;
	if (was.unfinished && !was.journaled)
		return mutate("net_slot_does_not_wait")
			   ? NULL
			   : find_old_writers(o, a, slot, waits);
	TRY(gw_ddl_default_slots(&o->stmt, a));
	if (!was.journaled)
		TRY(change(o, a, (struct start){.id = id}));
	slot = unstarted(o, id);
	if (slot && !slot->u.slot.fence &&
	    !proven_fence(o->stmt.catalog, was.database))
		TRY(find_old_writers(o, a, slot, waits));
	if (*waits)
		return NULL;
	TRY(change(o, a, (struct start){.id = id, .fences = true}));
	slot = unstarted(o, id);
	if (!slot)
		return NULL;
	first =
	    slot->u.slot.fence != proven_fence(o->stmt.catalog, was.database);
	if (first)
		TRY(log_fence(o, a, (struct fenced){.database = was.database}));
	from = was.position;
	TRY(take_stamp(o, a, first, &from));
	return change(o, a, (struct start){.id = id, .from = from});
}

/* ---- slots that read row versions ---- */

static struct err *
decide_net_fence(struct gw_change *ch, void *arg)
{
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_REPLICATION_SLOT, *(uint32_t *)arg);
	struct cl_object o;

	ch->nothing =
	    !old || old->u.slot.net_fence || old->u.slot.journal_from ||
	    (old->u.slot.journaled && mutate("net_fence_only_by_option"));
	if (ch->nothing)
		return NULL;
	o = *old;
	o.u.slot.net_fence = cl_ddl_fences(ch->ddl, 1);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* No leader fences the new table of a rewrite or direct load. Such a
 * transaction checks the fence in the catalog change that seals or publishes
 * it, so only one that was sealed before the fence can still commit. A reused
 * id is below all later fences, which only makes the slot wait for more. */
static bool
has_sealed_ddl(
    const struct cl_catalog *c, const struct cl_replication_slot *slot)
{
	const struct cl_object *o;
	struct cl_pending p;

	for (size_t at = 0; (o = cl_each(c, CL_PENDING, &at));)
		if (cl_pending_read(o, &p) && p.database == slot->database &&
		    p.committing && !p.decision && o->id < slot->net_fence)
			return true;
	return false;
}

/* A shard that is cut off with a gateway still takes writes. Under a partial
 * publication these can be changes that row versions do not describe, so the
 * slot needs such a shard. Any other one may be unreachable, and must not keep
 * the fence from the other placements. */
static struct err *
log_fence_where_possible(struct gw_owner *o, struct arena *a, uint32_t database)
{
	struct cl_catalog *c = gw_catalog_retain_now(o->worker->catalog, a);
	const struct cl_object *placement;

	if (!mutate("net_slot_skips_cut_off"))
		TRY(log_fence(o, a, (struct fenced){database, NULL, true}));
	for (size_t at = 0; (placement = cl_each(c, CL_PLACEMENT, &at));) {
		struct err *e = log_fence(
		    o, a, (struct fenced){database, &placement->id, false});

		if (e && !err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
			return e;
	}
	return NULL;
}

struct err *
gw_journal_fence_versions(
    struct gw_owner *o, struct arena *a, uint32_t id, bool *waits)
{
	const struct cl_object *slot;

	*waits = false;
	if (!gw_has_level(gw_owner_stmt(o), CL_FEATURE_NET_SLOT_FENCES))
		return NULL;
	TRY(gw_change_run(&o->stmt, a, decide_net_fence, &id));
	gw_relay_announce_catalog(gw_services_of(o->worker)->relay);
	TRY(gw_owner_catch_up(o, a));
	slot = unstarted(o, id);
	if (!slot)
		return NULL;
	*waits = has_sealed_ddl(o->stmt.catalog, &slot->u.slot);
	return *waits ? NULL
		      : log_fence_where_possible(o, a, slot->u.slot.database);
}
