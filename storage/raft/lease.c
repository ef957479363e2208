#include "storage/raft/lease.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/driver.h"
#include "storage/runtime/record.h"

/* ---- the granter ---- */

uint64_t
st_lease_given(struct st_node *n, const struct raft_term *b)
{
	const struct st_link *l;

	if (!b->member || b->member == n->id.member ||
	    mutate("lease_any_owner"))
		return 0;
	l = st_link_get(n, b->member);
	if (l->given_incarnation != b->incarnation ||
	    l->given_until_us <= world_mono_us(n->world))
		return 0;
	return l->given_until_us;
}

void
st_lease_lost(struct st_group *g, const struct raft_term *was,
    const struct raft_term *now)
{
	struct st_link *l;
	struct st_lost *x = NULL;

	if (!was->member || was->member == g->node->id.member ||
	    was->member == now->member)
		return;
	l = st_link_get(g->node, was->member);
	for (uint32_t i = 0; i < l->n_lost && !x; i++)
		if (st_gid_eq(l->lost[i].gid, g->gid))
			x = &l->lost[i];
	if (!x) {
		l->lost = arena_more(g->node->arena, l->lost, l->n_lost,
		    &l->cap_lost, sizeof *l->lost);
		x = &l->lost[l->n_lost++];
	}
	*x = (struct st_lost){g->gid, *now, ++l->lost_number};
}

void
st_lease_list_lost(struct st_link *l, struct arena *a, const struct cl_beat *m,
    struct cl_beaten *out)
{
	uint32_t left = 0;
	/* What it knows of an earlier process of this node says nothing of the
	 * losses of this one, which are numbered anew. */
	uint64_t seen =
	    m->lost_of == l->node->id.incarnation ? m->lost_seen : 0;

	for (uint32_t i = 0; i < l->n_lost; i++)
		if (l->lost[i].number > seen)
			l->lost[left++] = l->lost[i];
	l->n_lost = left;
	out->lost_number = l->lost_number;
	out->lost = NEW_N(a, struct cl_group_ballot, left + 1);
	for (uint32_t i = 0; i < left && i < CL_SLOTS_MAX; i++)
		out->lost[out->n_lost++] = (struct cl_group_ballot){
		    l->lost[i].gid.placement, l->lost[i].gid.slot,
		    l->lost[i].gid.epoch, l->lost[i].ballot.round,
		    l->lost[i].ballot.member, l->lost[i].ballot.incarnation};
	/* A list that does not fit grants nothing. */
	if (out->n_lost < left)
		out->granted = 0;
}

/* ---- the leader ---- */

bool
st_lease_ok(const struct st_group *g)
{
	struct raft_grant grants[RAFT_FOLLOWERS_MAX];

	for (uint32_t i = 0; i < g->n_peers; i++)
		grants[i] = (struct raft_grant){g->peers[i].link->grant_sent_us,
		    g->peers[i].link->grant_until_us};
	return raft_lease_holds(g->core, grants, world_mono_us(g->node->world));
}

uint64_t
st_group_ask_quorum(struct st_group *g)
{
	raft_confirm(g->core);
	st_group_drive(g);
	return g->raft->confirm;
}

bool
st_groups_confirm(struct st_group *const *groups,
    const struct raft_term *ballots, size_t count, uint64_t deadline_us)
{
	bool all = true;

	for (size_t i = 0; i < count; i++) {
		struct st_group *g = groups[i];

		if (!st_group_leads(g, &ballots[i]))
			return false;
		/* A read names its group once for each key. */
		if ((i && g == groups[i - 1]) || st_lease_ok(g) ||
		    g->raft->n_members == 1)
			continue;
		all = false;
		if (g->node->conf.leader_lease_us)
			metric_inc(M_NODE_LEASES_OVER);
		(void)st_group_ask_quorum(g);
	}
	if (all)
		return true;
	metric_inc(M_NODE_CONFIRMS);
	for (size_t i = 0; i < count; i++) {
		struct st_group *g = groups[i];
		uint64_t round = g->raft->confirm;

		while (!raft_confirmed(g->core, round)) {
			if (!st_group_leads(g, &ballots[i]))
				return false;
			if (st_lease_ok(g))
				break;
			if (cond_wait(&g->changed, deadline_us) != WAKE_EVENT)
				return false;
		}
		if (!st_group_leads(g, &ballots[i]))
			return false;
	}
	return true;
}

bool
st_group_confirm(
    struct st_group *g, const struct raft_term *b, uint64_t deadline_us)
{
	return st_groups_confirm(&g, b, 1, deadline_us);
}

/* ---- start ---- */

#define FULL_PAUSE_US 100000u

void
st_lease_open(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "lease");
	uint64_t longest = 0;
	struct str v;
	struct buf b;

	if (st_record_get(n, STR("L"), a, &v)) {
		struct cur c = cur_of(v);

		longest = cur_le64(&c);
	}
	n->vote_after_us = world_mono_us(n->world) + longest;
	if (mutate("vote_after_restart"))
		n->vote_after_us = 0;
	buf_init(&b, a);
	buf_le64(&b, n->conf.leader_lease_us);
	while (longest < n->conf.leader_lease_us &&
	       st_record_put(n, STR("L"), buf_view(&b)) == ENGINE_FULL)
		fiber_sleep(n->world, world_mono_us(n->world) + FULL_PAUSE_US);
	arena_free(a);
}
