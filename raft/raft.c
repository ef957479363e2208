/* A replica's start, its voters, and its queue of actions. */
#include "raft/raft_int.h"

#include <string.h>

struct raft *
raft_new(struct arena *a)
{
	struct raft *r = NEW(a, struct raft);

	r->arena = a;
	return r;
}

const struct raft_status *
raft_status(const struct raft *r)
{
	return &r->s;
}

void
raft_open(struct raft *r, uint32_t member, uint32_t incarnation,
    struct raft_position applied, uint64_t compacted)
{
	ASSERT(r->s.role == RAFT_FOLLOWER);
	/* An earlier attempt to load the replica may have failed half way. */
	*r = (struct raft){.arena = r->arena,
	    .member = member,
	    .incarnation = incarnation,
	    .runs = r->runs,
	    .cap_runs = r->cap_runs,
	    .actions = r->actions,
	    .cap_actions = r->cap_actions};
	raft_install(r, applied);
	r->s.compacted = raft_min(compacted, applied.index);
}

void
raft_start(struct raft *r, struct raft_term stored_vote)
{
	struct raft_status *s = &r->s;

	/* An entry may have reached the disk before the vote for its term. */
	s->vote = raft_term_cmp(&stored_vote, &s->last_term) > 0 ? stored_vote
								 : s->last_term;
	r->rounds_seen = s->vote.round;
	s->flushed = s->last;
	raft_check(r);
}

bool
raft_is_voter(const struct raft *r, uint32_t member)
{
	for (uint32_t i = 0; i < r->s.n_members; i++)
		if (r->s.members[i] == member)
			return true;
	return false;
}

void
raft_set_members(struct raft *r, const uint32_t *ids, uint32_t n)
{
	ASSERT(n <= RAFT_VOTERS_MAX);
	memset(r->s.members, 0, sizeof r->s.members);
	memcpy(r->s.members, ids, n * sizeof *ids);
	r->s.n_members = n;
	if (r->s.role == RAFT_LEADER)
		raft_update_followers(r);
	raft_check(r);
}

struct raft_action *
raft_emit(struct raft *r, enum raft_action_kind kind)
{
	struct raft_action *a;

	ASSERT(r->n_actions < RAFT_ACTIONS_MAX);
	r->actions = arena_more(r->arena, r->actions, r->n_actions,
	    &r->cap_actions, sizeof *r->actions);
	a = &r->actions[r->n_actions++];
	*a = (struct raft_action){.kind = kind};
	return a;
}

void
raft_emit_for(struct raft *r, enum raft_action_kind kind, uint32_t slot)
{
	struct raft_action *a = raft_emit(r, kind);

	a->slot = slot;
	a->member = r->s.followers[slot].member;
}

bool
raft_next(struct raft *r, struct raft_action *out)
{
	if (r->taken == r->n_actions)
		return false;
	*out = r->actions[r->taken++];
	if (r->taken == r->n_actions)
		r->taken = r->n_actions = 0;
	return true;
}
