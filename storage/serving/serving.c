#include "storage/serving/serving.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/raft/pace.h"
#include "storage/raft/replicate.h"
#include "storage/serving/adopted.h"

static void
name_leader(struct st_serving *s, struct st_gid gid, uint32_t leader)
{
	if (s->n_elsewhere == CL_SLOTS_MAX)
		return;
	s->elsewhere[s->n_elsewhere++] =
	    (struct cl_group_at){gid.placement, gid.slot, gid.epoch, leader};
}

static bool
begin_any(struct st_serving *s, uint64_t catalog)
{
	for (size_t i = 0; i < s->n; i++) {
		struct st_group *g = st_group_open(
		    s->node, s->gids[i], catalog, s->deadline_us, &s->why);

		/* One that is to become a member may have nothing yet. */
		if (g && (!st_group_complete(g) ||
			     (st_group_rank(g, s->node->id.member) ==
				     g->raft->n_members &&
				 !s->node->witness))) {
			s->why = CL_REFUSE_LEADER;
			g = NULL;
		}
		if (!g)
			return false;
		st_pace_note_read(g);
		s->groups[i] = g;
	}
	s->why = CL_REFUSE_NONE;
	return true;
}

static bool
begin_led(struct st_serving *s, uint64_t catalog)
{
	struct st_refusal *who = NEW_N(s->arena, struct st_refusal, s->n + 1);

	if (!st_groups_lead(
		s->node, s->gids, s->n, catalog, s->deadline_us, who)) {
		s->elsewhere =
		    NEW_N(s->arena, struct cl_group_at, CL_SLOTS_MAX);
		for (size_t i = 0; i < s->n; i++) {
			if (!who[i].why)
				continue;
			if (!s->why)
				s->why = who[i].why;
			if (who[i].leader)
				name_leader(s, s->gids[i], who[i].leader);
		}
		return false;
	}
	for (size_t i = 0; i < s->n; i++) {
		bool same = i && st_gid_eq(s->gids[i], s->gids[i - 1]);

		s->groups[i] = same
				   ? s->groups[i - 1]
				   : st_group_find(s->node,
					 s->gids[i].placement, s->gids[i].slot);
		s->ballots[i] = s->groups[i]->raft->term;
	}
	return true;
}

/* Changes when a group adopts rows. A read that began before may have seen them
 * while they were another group's. */
static uint64_t
adoptions(const struct st_serving *s)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < s->n; i++)
		sum += s->groups[i]->adopted_at;
	return sum;
}

bool
st_serving_begin(struct st_serving *s, uint64_t catalog)
{
	bool ok;

	s->groups = NEW_N(s->arena, struct st_group *, s->n + 1);
	s->ballots = NEW_N(s->arena, struct raft_term, s->n + 1);
	s->why = CL_REFUSE_NONE;
	s->n_elsewhere = 0;
	if (s->node->witness)
		s->consistency = CL_ONE;
	ok = s->consistency == CL_ONE ? begin_any(s, catalog)
				      : begin_led(s, catalog);
	if (ok) {
		s->adopted_at = adoptions(s);
		if (s->n)
			st_adopted_await_catalog(s->groups[0], catalog);
	}
	for (size_t i = 0; ok && i < s->n; i++)
		ok = (i && s->groups[i] == s->groups[i - 1]) ||
		     !st_adopted_is_behind(s->groups[i]) ||
		     mutate("read_before_adoption");
	if (!ok && !s->why)
		s->why = CL_REFUSE_LEADER;
	if (!ok)
		metric_inc(M_NODE_REFUSED);
	return ok;
}

static bool
end_all(struct st_serving *s)
{
	for (size_t i = 0; i < s->n; i++)
		if (!st_replicate_all(s->groups[i], s->groups[i]->raft->applied,
			s->deadline_us))
			return false;
	return true;
}

static bool
end_any(const struct st_serving *s)
{
	for (size_t i = 0; i < s->n; i++)
		if (!st_group_loaded(s->groups[i]) ||
		    !st_group_complete(s->groups[i]))
			return false;
	return true;
}

bool
st_serving_end(struct st_serving *s)
{
	bool ok;

	if (s->consistency == CL_ONE)
		ok = end_any(s);
	else if (mutate("lease_unchecked_after"))
		ok = true;
	else
		ok = st_groups_confirm(
		    s->groups, s->ballots, s->n, s->deadline_us);
	if (ok && s->consistency == CL_ALL)
		ok = end_all(s);
	ok = ok &&
	     (adoptions(s) == s->adopted_at || mutate("read_across_adoption"));
	if (!ok) {
		s->why = CL_REFUSE_LEADER;
		metric_inc(M_NODE_REFUSED);
	}
	return ok;
}

struct err *
st_read_groups(struct arena *a, const struct cl_point *points, uint32_t n,
    const struct st_gid **out)
{
	struct st_gid *gids = NEW_N(a, struct st_gid, n + 1);

	*out = gids;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_point *p = &points[i];
		uint32_t table;
		uint16_t slot;
		struct str rest;

		if (!cl_key_split(p->key, &table, &slot, &rest) ||
		    (slot != p->slot && !(slot & CL_SLOT_INTERLEAVED)))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "malformed read: a key is of another slot");
		gids[i] = (struct st_gid){p->placement, p->slot, p->epoch};
	}
	return NULL;
}
