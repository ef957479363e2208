/* A follower's handling of appends and heartbeats. The driver may interleave
 * the steps of several messages, so each step after a flush checks the term. */
#include "raft/raft_int.h"

/* The last messages of a leader can arrive after it has announced its vote for
 * a successor. To follow it then could make two replicas follow each other. */
enum raft_result
raft_follow(struct raft *r, const struct raft_append *m)
{
	struct raft_status *s = &r->s;
	int order = raft_term_cmp(&m->term, &s->vote);

	if (order < 0 ||
	    (order == 0 && s->released && !mutate("released_is_followed")))
		return RAFT_STALE;
	if (order > 0)
		raft_yield(r, &m->term);
	else
		raft_become_follower(r);
	if (s->leader != m->term.member) {
		s->leader = m->term.member;
		raft_emit(r, RAFT_CHANGED);
	}
	raft_check(r);
	return RAFT_PENDING;
}

/* Every leader's log has the entries that are committed here. */
enum raft_result
raft_match(const struct raft *r, const struct raft_append *m)
{
	if (m->behind)
		return r->s.committed > m->prev.index ? RAFT_PENDING
						      : RAFT_RESYNC;
	if (m->prev.index <= r->s.committed || raft_is_pending(r, &m->prev))
		return RAFT_PENDING;
	return m->prev.index <= r->s.last && mutate("prev_term_unchecked")
		   ? RAFT_PENDING
		   : RAFT_GAP;
}

enum raft_offer
raft_offer(
    const struct raft *r, struct raft_position at, struct raft_position *rival)
{
	if (at.index > r->s.last)
		return RAFT_IS_NEW;
	if (at.index <= r->s.committed || raft_is_pending(r, &at))
		return RAFT_IS_STORED;
	*rival = (struct raft_position){*raft_term_at(r, at.index), at.index};
	return RAFT_CONFLICTS;
}

static bool
follows(const struct raft *r, const struct raft_append *m)
{
	return raft_term_eq(&m->term, &r->s.vote);
}

/* While the driver waited for the flush, another message may have replaced the
 * rival, and acknowledged its own entries. */
enum raft_result
raft_truncate(struct raft *r, const struct raft_append *m,
    const struct raft_position *rival)
{
	if (!follows(r, m) ||
	    (rival->index <= r->s.committed &&
		!mutate("committed_truncated")) ||
	    (!raft_is_pending(r, rival) && !mutate("cut_unlooked")))
		return RAFT_REFUSED;
	if (r->s.flushed < r->s.last)
		return RAFT_PENDING;
	raft_drop_from(r, rival->index);
	raft_check(r);
	return RAFT_OK;
}

/* The leader's commit index holds only for entries that are known to be its. */
static bool
take_commit(struct raft *r, uint64_t commit)
{
	uint64_t known = mutate("commit_unmatched") ? r->s.last : r->s.matched;
	uint64_t index =
	    mutate("commit_past_log") ? commit : raft_min(commit, known);

	if (index <= r->s.committed && !mutate("commit_falls"))
		return false;
	r->s.committed = index;
	return true;
}

void
raft_accept(struct raft *r, const struct raft_append *m, uint64_t upto)
{
	struct raft_status *s = &r->s;

	ASSERT(follows(r, m));
	if (upto > s->matched)
		s->matched = upto;
	if (m->applied > s->want_all)
		s->want_all = m->applied;
	if (m->replicated > s->replicated)
		s->replicated = m->replicated;
	take_commit(r, m->commit);
	raft_emit(r, RAFT_APPLY);
	raft_check(r);
}

/* A later leader may have truncated what this message brought. */
enum raft_result
raft_acknowledge(const struct raft *r, const struct raft_append *m,
    uint64_t upto, bool installing)
{
	if (!follows(r, m))
		return RAFT_STALE;
	if (r->s.votes_flushed < r->s.votes ||
	    (r->s.flushed < upto && !mutate("ack_unflushed")))
		return RAFT_PENDING;
	return installing && !mutate("ack_while_resync") ? RAFT_RESYNC
							 : RAFT_OK;
}

struct raft_ack
raft_reply(const struct raft *r, const struct raft_append *m,
    enum raft_result result, uint64_t upto)
{
	const struct raft_status *s = &r->s;
	struct raft_ack ack = {.result = result,
	    .vote = s->vote,
	    .confirm = m->confirm,
	    .applied = {s->applied_term, s->applied}};

	ASSERT(result != RAFT_PENDING);
	if (result == RAFT_OK) {
		bool is_durable =
		    upto <= s->flushed && s->votes_flushed == s->votes;

		ASSERT(is_durable);
		ack.last = upto;
	} else if (result == RAFT_GAP) {
		ack.last = m->prev.index > s->last ? s->last : s->committed;
	} else if (result == RAFT_RESYNC) {
		ack.last = s->last;
	}
	return ack;
}

/* The same process may have been deposed and elected again, with other entries
 * after those that it sent before. So the whole term must match. */
bool
raft_heartbeat(struct raft *r, const struct raft_term *term, uint64_t commit)
{
	struct raft_term vote = r->s.vote;

	if (mutate("commit_any_ballot"))
		vote.round = term->round;
	if (r->s.role != RAFT_FOLLOWER || !raft_term_eq(term, &vote))
		return false;
	if (take_commit(r, commit))
		raft_emit(r, RAFT_APPLY);
	raft_check(r);
	return true;
}
