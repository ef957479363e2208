#include "storage/raft/driver.h"

#include "storage/raft/lease.h"
#include "storage/raft/replicate.h"

_Static_assert(RAFT_VOTERS_MAX == CL_COPIES_MAX, "messages list all voters");
_Static_assert(RAFT_FOLLOWERS_MAX == CL_COPIES_MAX + CL_WITNESSES_MAX,
    "a leader also feeds every witness");

static void
perform(struct st_group *g, const struct raft_action *a)
{
	struct st_progress *p = &g->peers[a->slot];

	switch (a->kind) {
	case RAFT_STORE_VOTE:
		st_log_promise(g, a->number);
		break;
	case RAFT_TRUNCATE:
		st_group_truncated(g, a->number);
		break;
	case RAFT_APPLY:
		st_group_committed(g);
		break;
	case RAFT_SEND:
		st_replicate_send(p);
		break;
	case RAFT_ANSWERED:
		st_replicate_answered(p);
		break;
	case RAFT_COMMITTED:
		st_replicate_committed(g);
		break;
	case RAFT_ELECTED:
		st_group_inherit(g);
		st_group_move(g, ST_GROUP_ELECTED);
		st_replicate_start(g);
		break;
	case RAFT_STEPPED_DOWN:
		st_group_stepped_down(g);
		break;
	case RAFT_FOLLOWER_ADDED:
		st_replicate_added(g, a->slot, a->member);
		break;
	case RAFT_FOLLOWER_REMOVED:
		st_replicate_removed(g, a->slot);
		break;
	case RAFT_FOLLOWER_APPLIED:
		st_replicate_applied(p);
		break;
	case RAFT_VOTE_MOVED:
		st_lease_lost(g, &a->former, &g->raft->vote);
		break;
	case RAFT_CHANGED:
		cond_broadcast(&g->changed);
		break;
	}
}

void
st_group_drive(struct st_group *g)
{
	struct raft_action a;

	while (raft_next(g->core, &a))
		perform(g, &a);
	ASSERT(g->n_peers == g->raft->n_followers);
	ASSERT(st_group_is_leader(g) == (g->raft->role == RAFT_LEADER));
}

void
st_group_promise(struct st_group *g, const struct raft_term *term)
{
	raft_vote(g->core, term);
	st_group_drive(g);
}

void
st_group_leader_gone(
    struct st_group *g, uint32_t member, const struct raft_term *left)
{
	raft_leader_gone(g->core, member, left);
	st_group_drive(g);
}

void
st_group_learn_commit(struct st_group *g, const struct raft_position *at)
{
	raft_learn_commit(g->core, *at);
	st_group_drive(g);
}

void
st_group_force_commit(struct st_group *g)
{
	raft_force_commit(g->core);
	st_group_drive(g);
}

/* ---- messages ---- */

struct cl_append_head
st_append_encode(const struct raft_append *m, struct st_gid gid)
{
	return (struct cl_append_head){.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .round = m->term.round,
	    .member = m->term.member,
	    .incarnation = m->term.incarnation,
	    .prev = m->prev.index,
	    .prev_round = m->prev.term.round,
	    .prev_member = m->prev.term.member,
	    .prev_incarnation = m->prev.term.incarnation,
	    .commit = m->commit,
	    .keep = m->replicated,
	    .confirm = m->confirm,
	    .applied = m->applied,
	    .count = m->count,
	    .behind = m->behind};
}

struct raft_append
st_append_decode(const struct cl_append_head *h, struct st_gid *gid)
{
	*gid = (struct st_gid){h->placement, h->slot, h->epoch};
	return (struct raft_append){
	    .term = {h->round, h->member, h->incarnation},
	    .prev = {{h->prev_round, h->prev_member, h->prev_incarnation},
		h->prev},
	    .count = h->count,
	    .behind = h->behind,
	    .commit = h->commit,
	    .replicated = h->keep,
	    .confirm = h->confirm,
	    .applied = h->applied};
}

static const uint8_t results[] = {[RAFT_OK] = CL_APPEND_OK,
    [RAFT_GAP] = CL_APPEND_GAP,
    [RAFT_STALE] = CL_APPEND_BALLOT,
    [RAFT_REFUSED] = CL_APPEND_REFUSED,
    [RAFT_RESYNC] = CL_APPEND_RESYNC};

struct cl_append_ack
st_ack_encode(const struct raft_ack *a)
{
	return (struct cl_append_ack){.result = results[a->result],
	    .round = a->vote.round,
	    .member = a->vote.member,
	    .incarnation = a->vote.incarnation,
	    .last = a->last,
	    .applied = a->applied.index,
	    .confirm = a->confirm,
	    .applied_round = a->applied.term.round,
	    .applied_member = a->applied.term.member,
	    .applied_incarnation = a->applied.term.incarnation};
}

struct raft_ack
st_ack_decode(const struct cl_append_ack *a)
{
	struct raft_ack ack = {.result = RAFT_REFUSED,
	    .vote = {a->round, a->member, a->incarnation},
	    .last = a->last,
	    .confirm = a->confirm,
	    .applied = {
		{a->applied_round, a->applied_member, a->applied_incarnation},
		a->applied}};

	for (unsigned i = RAFT_OK; i < sizeof results; i++)
		if (results[i] == a->result)
			ack.result = (enum raft_result)i;
	return ack;
}
