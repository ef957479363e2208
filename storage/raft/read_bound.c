#include "storage/raft/read_bound.h"

#include "base/mutate.h"
#include "storage/runtime/clock.h"

/* Grants cost each node up to two flushes a second, so they end when idle. */
#define WANTED_US 10000000u
/* Longer than a heartbeat interval and its round trip. Shorter than a lease, so
 * that the bound of a dead leader has passed when its successor is elected. */
#define AHEAD CL_STAMP_OF_MS(300)

void
st_read_bound_want(struct st_node *n)
{
	if (st_has_local_snapshots(n))
		n->read_bound_until_us = world_mono_us(n->world) + WANTED_US;
}

bool
st_read_bound_is_wanted(const struct st_node *n)
{
	return world_mono_us(n->world) < n->read_bound_until_us;
}

cl_stamp
st_read_bound_ask(struct st_node *n)
{
	if (!st_read_bound_is_wanted(n) || !st_clock_keep_bound(n))
		return 0;
	return cl_stamp_max(
	    CL_STAMP_OF_MS(st_wall_ms(n)) + AHEAD, n->served + AHEAD / 2);
}

void
st_read_bound_take(struct st_link *l, const struct cl_beaten *m)
{
	if (!m->read_bound)
		return;
	l->read_bound = m->read_bound;
	l->read_bound_sent_us = m->sent;
}

/* As with a lease, the voter must have been in this term when it granted. */
static cl_stamp
granted_by(const struct st_progress *p)
{
	return !p->raft->learner && p->raft->acked_us &&
		       p->link->read_bound_sent_us > p->raft->acked_us
		   ? p->link->read_bound
		   : 0;
}

static bool
has_quorum(const struct st_group *g, cl_stamp bound)
{
	const struct st_node *n = g->node;
	uint32_t grants = st_group_rank(g, n->id.member) < g->raft->n_members;

	for (uint32_t i = 0; i < g->n_peers; i++)
		grants += granted_by(&g->peers[i]) >= bound;
	return grants * 2 > g->raft->n_members ||
	       mutate("read_bound_ungranted");
}

/* The leader's own grant is its flushed clock bound. */
cl_stamp
st_read_bound_of(const struct st_group *g)
{
	cl_stamp own, best = 0;

	if (!st_read_bound_is_wanted(g->node))
		return 0;
	own = st_clock_keep_bound(g->node);
	if (has_quorum(g, own))
		return own;
	for (uint32_t i = 0; i < g->n_peers; i++) {
		cl_stamp bound = granted_by(&g->peers[i]);

		if (bound > best && has_quorum(g, bound))
			best = bound;
	}
	ASSERT(best <= own);
	return best;
}

void
st_read_bound_grant(
    struct st_link *l, const struct cl_beat *m, struct cl_beaten *out)
{
	struct st_node *n = l->node;

	if (!m->read_bound || out->n_lost < l->n_lost)
		return;
	out->read_bound = cl_stamp_min(m->read_bound, st_clock_keep_bound(n));
	l->read_bound_given =
	    cl_stamp_max(l->read_bound_given, out->read_bound);
	n->read_bound_given =
	    cl_stamp_max(n->read_bound_given, out->read_bound);
}

/* After a restart the clock continues above all earlier grants. */
cl_stamp
st_read_bound_given(struct st_node *n, uint32_t leader)
{
	if (!leader || !st_clock_may_have_granted(n) ||
	    mutate("read_bound_unreported"))
		return 0;
	return cl_stamp_max(n->clock.c.last,
	    leader == n->id.member ? n->served
				   : st_link_get(n, leader)->read_bound_given);
}
