/* Campaigns, votes, and transfers of leadership. */
#include "raft/raft_int.h"

/* ---- other replicas' votes ---- */

/* A vote only rises, so a known one proves that the replica has left all lower
 * terms. A group that moves can meet more nodes than the list holds, and then a
 * new vote replaces the lowest. */
static void
note_vote(struct raft *r, uint32_t member, const struct raft_term *vote)
{
	struct raft_known_vote *lowest = r->known;

	for (uint32_t i = 0; i < RAFT_VOTERS_MAX; i++) {
		struct raft_known_vote *k = &r->known[i];

		if (raft_term_cmp(&k->vote, &lowest->vote) < 0)
			lowest = k;
		if (k->member && k->member != member)
			continue;
		if (!k->member || raft_term_cmp(vote, &k->vote) > 0)
			k->vote = *vote;
		k->member = member;
		return;
	}
	if (!mutate("new_promises_dropped"))
		*lowest = (struct raft_known_vote){member, *vote};
}

/* ---- the candidate ---- */

void
raft_campaign(struct raft *r)
{
	ASSERT(r->s.role == RAFT_FOLLOWER);
	r->s.role = RAFT_PRE_CANDIDATE;
	r->s.campaigns++;
	r->s.hint = 0;
	r->poll = (struct raft_poll){
	    .term = {r->rounds_seen + 1, r->member, r->incarnation}};
	raft_check(r);
}

bool
raft_vote_request(const struct raft *r, struct raft_vote_request *out)
{
	const struct raft_status *s = &r->s;

	ASSERT(s->role == RAFT_PRE_CANDIDATE || s->role == RAFT_CANDIDATE);
	*out = (struct raft_vote_request){.pre = s->role == RAFT_PRE_CANDIDATE,
	    .term = r->poll.term,
	    .last = {s->last_term, s->last}};
	for (uint32_t i = 0; i < RAFT_VOTERS_MAX && r->known[i].member; i++)
		out->known[out->n_known++] = r->known[i];
	return out->pre || s->votes_flushed == s->votes ||
	       mutate("campaign_unflushed");
}

static void
count_vote(struct raft *r, uint32_t from, const struct raft_vote_request *sent,
    uint64_t now_us)
{
	struct raft_poll *p = &r->poll;
	enum raft_role role = sent->pre ? RAFT_PRE_CANDIDATE : RAFT_CANDIDATE;

	if (!raft_term_eq(&sent->term, &p->term) ||
	    (r->s.role != role && !mutate("pre_vote_counts")) ||
	    from == r->member || !raft_is_voter(r, from))
		return;
	for (uint32_t i = 0; i < p->n_granted; i++)
		if (p->granted[i].member == from &&
		    !mutate("vote_counts_twice"))
			return;
	if (p->n_granted < RAFT_VOTERS_MAX)
		p->granted[p->n_granted++] = (struct raft_yes){from, now_us};
}

void
raft_vote_replied(struct raft *r, uint32_t from,
    const struct raft_vote_request *sent, const struct raft_vote_reply *reply,
    uint64_t now_us)
{
	note_vote(r, from, &reply->vote);
	if (reply->leader && reply->leader != r->member)
		r->s.hint = reply->leader;
	if (reply->granted)
		count_vote(r, from, sent, now_us);
	else
		raft_note_round(r, reply->vote.round);
	raft_check(r);
}

bool
raft_round_won(const struct raft *r)
{
	return raft_is_quorum(
	    r, r->poll.n_granted + raft_is_voter(r, r->member));
}

static void
become_leader(struct raft *r)
{
	struct raft_status *s = &r->s;

	s->role = RAFT_LEADER;
	s->term = s->vote;
	s->leader = r->member;
	/* Followers may acknowledge older entries before the term's first. */
	s->term_start = s->last + 1;
	s->confirm = s->want_all = 0;
	raft_emit(r, RAFT_ELECTED);
	raft_update_followers(r);
	/* A vote acknowledges the term, as the reply to an append does. */
	for (uint32_t i = 0; i < r->poll.n_granted; i++) {
		uint32_t slot = raft_slot(r, r->poll.granted[i].member);

		if (slot < s->n_followers)
			s->followers[slot].acked_us = r->poll.granted[i].at_us;
	}
}

/* A candidate raises its term only after it wins the pre-vote. Otherwise a
 * replica that cannot win, such as a removed one, would depose each leader. */
void
raft_end_round(struct raft *r)
{
	struct raft_status *s = &r->s;

	ASSERT(s->role == RAFT_PRE_CANDIDATE || s->role == RAFT_CANDIDATE);
	/* A peer's round can be so high that the next one wraps around. */
	if (!raft_round_won(r) || r->poll.term.round == 0) {
		raft_become_follower(r);
	} else if (s->role == RAFT_PRE_CANDIDATE) {
		s->role = RAFT_CANDIDATE;
		r->poll.n_granted = 0;
		raft_store_vote(r, &r->poll.term);
	} else {
		become_leader(r);
	}
	raft_check(r);
}

uint32_t
raft_take_hint(struct raft *r)
{
	uint32_t hint = r->s.hint;

	r->s.hint = 0;
	return hint;
}

/* ---- the voter ---- */

/* Ends the voter's ties to a term that the request proves to be over. */
static void
hear_candidate(struct raft *r, const struct raft_vote_request *m)
{
	struct raft_status *s = &r->s;
	/* The leader of the vote's term may have left the group, and would
	 * then never report that a later term has written entries. */
	bool over = raft_term_cmp(&m->last.term, &s->vote) > 0 &&
		    s->role != RAFT_LEADER && !mutate("bound_to_former_leader");

	for (uint32_t i = 0; i < m->n_known; i++)
		over |= m->known[i].member == s->vote.member &&
			raft_term_cmp(&m->known[i].vote, &s->vote) > 0;
	if (over)
		raft_release(r);
	if (s->leader == m->term.member &&
	    raft_term_cmp(&m->term, &s->vote) > 0) {
		s->leader = 0;
		raft_emit(r, RAFT_CHANGED);
	}
}

/* A lease binds the voter to one process, which may campaign again. */
static bool
is_bound(const struct raft *r, const struct raft_term *term,
    const struct raft_voter *voter)
{
	const struct raft_status *s = &r->s;
	bool holder = term->member == s->vote.member &&
		      term->incarnation == s->vote.incarnation;

	return voter->pausing ||
	       (voter->lease_given && !holder && !s->released) ||
	       (voter->lease_held && !mutate("lease_self_vote"));
}

/* A replica that installs a snapshot has acknowledged no later entry. To count
 * its whole log could keep the last complete replica from leading. */
static bool
is_up_to_date(const struct raft *r, struct raft_position last,
    const struct raft_voter *voter)
{
	struct raft_position own = {r->s.last_term, r->s.last};

	if (voter->installing && !mutate("resync_whole_log"))
		own = *voter->installing;
	return raft_log_covers(last, own) || mutate("election_unrestricted");
}

bool
raft_vote_asked(struct raft *r, const struct raft_vote_request *m,
    const struct raft_voter *voter)
{
	int order = raft_term_cmp(&m->term, &r->s.vote);

	hear_candidate(r, m);
	if (!m->pre)
		raft_note_round(r, m->term.round);
	raft_check(r);
	/* The request is repeated, or follows a transfer of leadership. */
	if (order == 0)
		return m->pre || r->s.role == RAFT_FOLLOWER;
	return order > 0 && !is_bound(r, &m->term, voter) &&
	       is_up_to_date(r, m->last, voter);
}

void
raft_vote(struct raft *r, const struct raft_term *term)
{
	if (!raft_term_eq(term, &r->s.vote))
		raft_yield(r, term);
	raft_check(r);
}

bool
raft_has_voted(const struct raft *r, const struct raft_term *term)
{
	return raft_term_eq(term, &r->s.vote) &&
	       r->s.votes_flushed == r->s.votes;
}

/* ---- transfers of leadership ---- */

static bool
has_whole_log(const struct raft *r, uint32_t slot)
{
	return slot < r->s.n_followers &&
	       r->s.followers[slot].match == r->s.last;
}

struct raft_term
raft_transfer(struct raft *r, uint32_t member, uint32_t incarnation)
{
	struct raft_term term = {r->rounds_seen + 1, member, incarnation};

	/* This vote is cast without the successor's request, and so without
	 * the usual comparison of the logs. */
	ASSERT(has_whole_log(r, raft_slot(r, member)));
	if (term.round)
		raft_yield(r, &term);
	raft_check(r);
	return term;
}

void
raft_transferred(struct raft *r, uint32_t from, uint64_t round)
{
	struct raft_term term = {round, r->member, r->incarnation};

	/* The next request shows this vote to the others, which releases them
	 * from their leases to the former leader. */
	note_vote(r, from, &term);
	if (r->s.vote.member == from && raft_term_cmp(&term, &r->s.vote) > 0)
		raft_release(r);
	/* The campaign must be for exactly the term that has the vote. */
	if (round)
		raft_note_round(r, round - 1);
	raft_check(r);
}

void
raft_decline(struct raft *r)
{
	struct raft_term term = r->s.vote;

	if (r->s.role != RAFT_FOLLOWER || mutate("handover_not_declined"))
		return;
	/* Find the highest term that a leader has given to this process. */
	for (uint32_t i = 0; i < RAFT_VOTERS_MAX; i++) {
		const struct raft_term *vote = &r->known[i].vote;

		if (vote->member == r->member &&
		    vote->incarnation == r->incarnation &&
		    raft_term_cmp(vote, &term) > 0)
			term = *vote;
	}
	raft_vote(r, &term);
}
