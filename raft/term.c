/* A replica's vote, and the ways in which a term ends. */
#include "raft/raft_int.h"

int
raft_term_cmp(const struct raft_term *a, const struct raft_term *b)
{
	if (a->round != b->round)
		return a->round < b->round ? -1 : 1;
	if (a->member != b->member)
		return a->member < b->member ? -1 : 1;
	if (a->incarnation != b->incarnation)
		return a->incarnation < b->incarnation ? -1 : 1;
	return 0;
}

void
raft_note_round(struct raft *r, uint64_t round)
{
	if (round > r->rounds_seen)
		r->rounds_seen = round;
}

void
raft_become_follower(struct raft *r)
{
	struct raft_status *s = &r->s;

	if (s->role == RAFT_FOLLOWER)
		return;
	if (s->role == RAFT_LEADER)
		s->matched = s->committed;
	s->n_followers = 0;
	s->role = RAFT_FOLLOWER;
	raft_emit(r, RAFT_STEPPED_DOWN);
}

void
raft_store_vote(struct raft *r, const struct raft_term *term)
{
	struct raft_status *s = &r->s;

	ASSERT(raft_term_cmp(term, &s->vote) > 0);
	raft_emit(r, RAFT_VOTE_MOVED)->former = s->vote;
	s->vote = *term;
	s->released = false;
	s->leader = 0;
	/* The new leader's log may differ in all that is not committed. */
	if (!mutate("match_outlives_term"))
		s->matched = s->committed;
	raft_note_round(r, term->round);
	s->votes++;
	if (mutate("vote_unflushed"))
		s->votes_flushed = s->votes;
	raft_emit(r, RAFT_STORE_VOTE)->number = s->votes;
	raft_emit(r, RAFT_CHANGED);
}

void
raft_yield(struct raft *r, const struct raft_term *term)
{
	if (!mutate("leader_outlives_vote"))
		raft_become_follower(r);
	raft_store_vote(r, term);
}

void
raft_vote_flushed(struct raft *r, uint64_t number)
{
	if (number > r->s.votes_flushed)
		r->s.votes_flushed = number;
	raft_emit(r, RAFT_CHANGED);
	raft_check(r);
}

void
raft_step_down(struct raft *r)
{
	raft_become_follower(r);
	raft_check(r);
}

void
raft_term_seen(struct raft *r, const struct raft_term *term)
{
	raft_note_round(r, term->round);
	if (raft_term_cmp(term, &r->s.vote) > 0)
		raft_become_follower(r);
	raft_check(r);
}

void
raft_release(struct raft *r)
{
	r->s.released = true;
	if (r->s.leader != r->s.vote.member)
		return;
	r->s.leader = 0;
	raft_emit(r, RAFT_CHANGED);
}

void
raft_leader_gone(struct raft *r, uint32_t member, const struct raft_term *left)
{
	if (r->s.leader == member)
		r->s.leader = 0;
	if (left && raft_term_eq(left, &r->s.vote))
		raft_release(r);
	raft_check(r);
}
