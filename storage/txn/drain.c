#include "storage/txn/drain.h"

#include "base/mutate.h"
#include "storage/raft/replicate.h"
#include "storage/serving/ownership.h"
#include "storage/state/passed.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/settle.h"
#include "storage/txn/tenure.h"
#include "storage/txn/transfer_check.h"

/* The longest that each phase keeps new transactions out. */
#define PHASE_US 100000u
#define LOOK_US  1000u
/* A part of this age is not expected to end within a phase. */
#define OLD_PART_MS 1000u
/* Row locks postpone the group's transfers for at most this long. */
#define LOCKS_US 10000000u
/* That time starts again after this long without an attempt. */
#define FORGET_US 120000000u

bool
st_locks_departing_key(const struct st_group *g, const struct st_lock_req *r)
{
	for (uint32_t i = 0; i < r->n_runs; i++)
		if (st_keys_depart(g, r->runs[i].first, r->runs[i].last))
			return true;
	for (uint32_t i = 0; i < r->n; i++)
		if (st_key_departs(g, r->wants[i].key))
			return true;
	return false;
}

/* ---- prepared parts ---- */

/* Keys that a part only locks count too, because the target would not. */
static const struct st_part *
oldest_part(const struct st_group *g)
{
	if (!g->txns || mutate("frozen_with_parts"))
		return NULL;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (st_locks_departing_key(g, &p->locks))
			return p;
	}
	return NULL;
}

static bool
has_parts(const struct st_group *g)
{
	return oldest_part(g) != NULL;
}

/* A transaction with a part here has to continue in order to end. */
bool
st_drain_refuses_write(const struct st_prop *p)
{
	return p->group->drain.phase == ST_DRAIN_PARTS &&
	       !st_txns_find(p->group->txns, &p->txn);
}

/* ---- row locks ---- */

static bool
holds_departing_row(const struct st_group *g, const struct st_holder *h,
    const struct st_held *except)
{
	LIST_FOREACH(at, &h->held)
	{
		const struct st_held *x = LIST_ENTRY(at, struct st_held, link);

		if (x != except &&
		    (x->req.set && x->use ? st_table_departs(g, x->use->table)
					  : st_locks_departing_key(g, &x->req)))
			return true;
	}
	return false;
}

static bool
has_row_locks(const struct st_group *g)
{
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &g->node->rowlocks->holders[i])
		{
			if (holds_departing_row(g,
				LIST_ENTRY(at, struct st_holder, link), NULL))
				return !mutate("frozen_with_row_locks");
		}
	return false;
}

bool
st_drain_refuses_locks(struct st_node *n, const struct st_holder *h,
    const struct st_held *request, const struct cl_lock *m)
{
	for (uint32_t i = 0; n->rowlocks->n_draining && i < m->n_points; i++) {
		const struct cl_point *p = &m->points[i];
		const struct st_group *g =
		    st_group_find(n, p->placement, p->slot);

		if (g && g->drain.phase && st_key_departs(g, p->key))
			return !holds_departing_row(g, h, request);
	}
	return false;
}

/* ---- the Freeze ---- */

/* The catalog that says which keys depart must be that of this transfer. */
static bool
may_freeze(const struct st_group *g, uint32_t number)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);

	return g->node->state == ST_NODE_SERVING &&
	       g->state == ST_GROUP_LEADING && p &&
	       p->adoptions.begun == number && cl_transfer_in_progress(p) &&
	       cl_transfer_source(p) == g->gid.slot &&
	       st_group_logged(g).frozen < number;
}

/* Returns whether the shards have become free. */
static bool
run_phase(struct st_group *g, enum st_drain_phase phase,
    bool (*in_use)(const struct st_group *g))
{
	struct world *w = g->node->world;
	uint64_t until = world_mono_us(w) + PHASE_US;

	g->drain.phase = phase;
	while (in_use(g)) {
		st_settle_hurry(g);
		if (world_mono_us(w) >= until ||
		    fiber_sleep(w, world_mono_us(w) + LOOK_US) == WAKE_CANCEL)
			return false;
	}
	return true;
}

/* Below CL_FEATURE_LOCK_TRANSFER, a transfer loses the row locks. */
static bool
drain_row_locks(struct st_group *g)
{
	struct st_drain *d = &g->drain;
	uint64_t now = world_mono_us(g->node->world);

	if (st_locks_travel(g->node) ||
	    run_phase(g, ST_DRAIN_ROW_LOCKS, has_row_locks))
		return true;
	if (!d->blocked_us || now - d->tried_us > FORGET_US)
		d->blocked_us = now;
	d->tried_us = now;
	return now - d->blocked_us >= LOCKS_US;
}

static struct st_pending *
append_with_ranges(struct st_group *g, struct st_entry freeze)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	struct arena *a = arena_new(g->node->arena, "freeze");
	struct st_pending *p;

	freeze.ranges = st_ranges_in_transfer(
	    a, c, cl_catalog_placement(c, g->gid.placement), CL_ANY_GROUP);
	st_transfer_check(g, &freeze);
	p = st_group_append(g, &freeze);
	arena_free(a);
	return p;
}

/* Nothing yields between the last check and the append. The timestamp is above
 * every snapshot that the group has served. */
static struct st_pending *
append_freeze(struct st_group *g, uint32_t number)
{
	struct st_entry e = {.kind = ST_ENTRY_FREEZE, .version = number};

	while (may_freeze(g, number) && !has_parts(g) &&
	       st_propose_stamp(g, 0, &e.stamp))
		if (e.stamp)
			return append_with_ranges(g, e);
	return NULL;
}

bool
st_drain_and_freeze(struct st_group *g, uint32_t number)
{
	const struct st_part *oldest = oldest_part(g);
	struct st_pending *freeze = NULL;

	if (g->drain.phase || !may_freeze(g, number))
		return false;
	if (oldest &&
	    oldest->e.stamp + CL_STAMP_OF_MS(OLD_PART_MS) < st_now(g->node)) {
		st_settle_old(g);
		return false;
	}
	g->node->rowlocks->n_draining++;
	if (drain_row_locks(g) && run_phase(g, ST_DRAIN_PARTS, has_parts))
		freeze = append_freeze(g, number);
	g->node->rowlocks->n_draining--;
	g->drain.phase = ST_DRAIN_NONE;
	if (!freeze)
		return false;
	g->drain.blocked_us = 0;
	st_replicate_wake(g);
	return st_pending_wait(freeze) == ST_APPLIED;
}
