/* The invariants of one replica (raft/README.md). No message can violate one:
 * the handlers bound every index that they take from a message. */
#include "raft/raft_int.h"

static bool
indexes_ordered(const struct raft_status *s)
{
	return s->compacted <= s->applied && s->applied <= s->committed &&
	       s->applied <= s->flushed && s->committed <= s->last &&
	       s->flushed <= s->last && s->matched <= s->last;
}

static bool
nothing_fell(const struct raft *r)
{
	return raft_term_cmp(&r->s.vote, &r->checked.vote) >= 0 &&
	       r->s.committed >= r->checked.committed &&
	       r->s.applied >= r->checked.applied;
}

static bool
has_own_vote(const struct raft *r)
{
	return raft_term_eq(&r->s.vote, &r->poll.term) &&
	       r->s.vote.member == r->member;
}

static bool
vote_is_flushed(const struct raft_status *s)
{
	return s->votes_flushed == s->votes;
}

static bool
progress_in_log(const struct raft_status *s, const struct raft_follower *f)
{
	return f->match <= s->last && f->next >= 1 && f->next <= s->last + 1 &&
	       (!f->resyncing || f->match == 0);
}

void
raft_check(struct raft *r)
{
	const struct raft_status *s = &r->s;

	ASSERT(indexes_ordered(s));
	ASSERT((r->n_runs > 0) == (s->applied < s->last));
	ASSERT(raft_term_eq(&s->last_term, raft_term_at(r, s->last)));
	ASSERT(nothing_fell(r));
	r->checked.vote = s->vote;
	r->checked.committed = s->committed;
	r->checked.applied = s->applied;

	ASSERT(s->votes_flushed <= s->votes);
	ASSERT(s->role < RAFT_CANDIDATE || has_own_vote(r));
	if (s->role != RAFT_LEADER) {
		ASSERT(s->n_followers == 0);
		return;
	}
	ASSERT(vote_is_flushed(s));
	ASSERT(raft_term_eq(&s->term, &s->vote));
	ASSERT(s->term_start <= s->last + 1);
	for (uint32_t i = 0; i < s->n_followers; i++)
		ASSERT(progress_in_log(s, &s->followers[i]));
}
