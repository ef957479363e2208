#include "storage/raft/riders.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/clock.h"

/* The longest waits for a carrier. That of a Decide is short, because a failure
 * before it requires a recovery. */
#define DECIDE_US  20000u
#define RESOLVE_US 100000u
/* For a frame that does not leave, or a clock without a timestamp. */
#define RETRY_US 25000u
/* In the average gap between writes, the newest has one part in GAP_WEIGHT. */
#define GAP_WEIGHT 8u
#define GAP_MAX_US 100000u

bool
st_riders_allowed(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_RIDERS);
}

size_t
st_rider_weight(const struct st_tx *x)
{
	size_t sum = 0;

	LIST_FOREACH(at, &x->parts)
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		sum += p->size + p->deletions;
	}
	return sum;
}

/* ---- whether waiting pays ---- */

static void
note_write(struct st_group *g)
{
	struct st_riders *r = &g->riders;
	uint64_t now = world_mono_us(g->node->world), gap = now - r->written_us;

	if (gap > GAP_MAX_US)
		gap = GAP_MAX_US;
	r->gap_us = r->written_us
			? (r->gap_us * (GAP_WEIGHT - 1) + gap) / GAP_WEIGHT
			: GAP_MAX_US;
	r->written_us = now;
}

bool
st_riders_busy(const struct st_group *g)
{
	return g->riders.written_us &&
	       g->riders.gap_us < g->node->conf.busy_gap_us;
}

bool
st_riders_contended(const struct st_group *g)
{
	return g->riders.contended_until_us > world_mono_us(g->node->world) ||
	       !list_empty(&g->locks.waiting) ||
	       !list_empty(&g->settled.waiters);
}

void
st_riders_note_contention(struct st_group *g)
{
	g->riders.contended_until_us =
	    world_mono_us(g->node->world) + g->node->conf.contention_us;
}

/* ---- waiting ---- */

static void
timer_ev(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);

	g->riders.due_us = 0;
	st_riders_flush(g);
}

static void
flush_within(struct st_group *g, uint64_t us)
{
	struct st_riders *r = &g->riders;
	uint64_t due = world_mono_us(g->node->world) + us;

	if (r->due_us && r->due_us <= due)
		return;
	r->due_us = due;
	timer_set(g->node->world, &r->timer, due, timer_ev, g);
}

static void
end_wait(struct st_group *g)
{
	timer_clear(g->node->world, &g->riders.timer);
	g->riders.due_us = g->riders.highest = 0;
	g->riders.with_frame = false;
}

void
st_riders_add(struct st_group *g, struct st_part *first, cl_stamp committed,
    cl_stamp deadline, bool patient)
{
	bool decides = st_entry_is_commit_record(&first->e);

	ASSERT(g->state == ST_GROUP_LEADING && committed);
	first->rider = (struct st_rider){committed, deadline};
	g->riders.highest = cl_stamp_max(g->riders.highest, committed);
	if (patient) {
		if (!mutate("rider_without_timer"))
			flush_within(g, decides ? DECIDE_US : RESOLVE_US);
		return;
	}
	g->riders.with_frame = true;
	flush_within(g, g->raft->n_members > 1 ? RETRY_US : 0);
	st_replicate_want_frame(g, decides || first->awaited);
}

void
st_riders_drop(struct st_group *g)
{
	if (!g->riders.highest)
		return;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	LIST_ENTRY(at, struct st_part, link)->rider.committed = 0;
	end_wait(g);
}

/* A recovery or a RESOLVE may have logged the outcome since it was noted. */
static bool
is_waiting(const struct st_group *g, const struct st_part *p)
{
	const struct st_tx *x;

	if (!p->rider.committed)
		return false;
	x = st_txns_find(g->txns, &p->e.txn);
	return st_entry_is_commit_record(&p->e) ? !x->decision : !x->resolved;
}

static uint32_t
count_waiting(const struct st_group *g)
{
	uint32_t n = 0;

	LIST_FOREACH(at, st_txns_parts(g->txns))
	n += is_waiting(g, LIST_ENTRY(at, struct st_part, link));
	return n;
}

void
st_riders_flush(struct st_group *g)
{
	struct st_entry carrier = {.kind = ST_ENTRY_OUTCOMES};
	enum cl_clock_state why;

	while (g->riders.highest && g->node->state < ST_NODE_STOPPED &&
	       count_waiting(g)) {
		cl_stamp floor = cl_stamp_max(g->last_stamp, g->riders.highest);

		carrier.stamp = st_clock_next(g->node, floor, &why);
		if (carrier.stamp <= floor) {
			flush_within(g, RETRY_US);
			return;
		}
		st_pending_unref(st_group_append(g, &carrier));
	}
	st_riders_drop(g);
}

void
st_riders_flush_all(struct st_node *n)
{
	struct st_group *g;

	for (size_t at = 0; (g = st_group_next(n, &at));)
		st_riders_flush(g);
}

/* ---- in the log ---- */

/* An entry that changes the group's shape is applied by rules of its own, and a
 * large one could outgrow a frame. */
static bool
can_carry(const struct st_entry *e)
{
	return (e->kind == ST_ENTRY_OUTCOMES || e->kind == ST_ENTRY_PROPOSAL ||
		   st_entry_of_txn(e->kind)) &&
	       st_part_bytes(e) <= ST_RIDER_BYTES;
}

/* No row may be newer than the entry that writes it. */
static bool
suits(const struct st_entry *carrier, const struct st_part *p)
{
	return p->rider.committed < carrier->stamp &&
	       !st_txn_eq(&carrier->txn, &p->e.txn);
}

static struct st_entry
rider_of(const struct st_part *p, cl_stamp stamp)
{
	if (st_entry_is_commit_record(&p->e))
		return st_entry_decide(&p->e, p->rider.committed, stamp);
	return (struct st_entry){.kind = ST_ENTRY_RESOLVE,
	    .txn = p->e.txn,
	    .outcome = CL_COMMIT,
	    .deadline = p->rider.deadline,
	    .committed = mutate("rider_stamped_by_carrier")
			     ? stamp
			     : p->rider.committed};
}

void
st_riders_board(struct st_group *g, struct arena *a, struct st_entry *e)
{
	struct st_entry *riders;
	uint32_t waiting, room;
	size_t weight = 0;

	if (g->txns && e->n_writes)
		note_write(g);
	if (!g->riders.highest || !can_carry(e))
		return;
	waiting = count_waiting(g);
	room = waiting < ST_RIDERS_MAX ? waiting : ST_RIDERS_MAX;
	e->riders = riders = NEW_N(a, struct st_entry, room);
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (!is_waiting(g, p) || !suits(e, p))
			continue;
		weight += st_rider_weight(st_txns_find(g->txns, &p->e.txn));
		if (e->n_riders == room ||
		    (e->n_riders && weight > ST_RIDER_BYTES))
			break;
		riders[e->n_riders++] = rider_of(p, e->stamp);
		p->rider.committed = 0;
	}
	if (e->kind != ST_ENTRY_OUTCOMES)
		metric_add(M_NODE_TXN_RIDERS, e->n_riders);
	if (e->n_riders == waiting)
		st_riders_drop(g);
}

/* An applied Decide is final, so its author reports it even after its term. */
void
st_riders_applied(struct st_group *g, const struct st_entry *e)
{
	if (e->ballot.member != g->node->id.member || !g->riders.decided)
		return;
	for (uint32_t i = 0; i < e->n_riders; i++)
		if (e->riders[i].kind == ST_ENTRY_DECIDE)
			g->riders.decided(g, &e->riders[i].txn);
}
