/* One replica and hand-made messages: each rule at its boundary. The replica is
 * node 1, in incarnation 1. */
#include "raft/raft.h"

#include "regress/lib/cu.h"

static struct arena *arena;
static struct raft *r;
static const struct raft_status *s;

static struct raft_term
term(uint64_t round, uint32_t member)
{
	return (struct raft_term){round, member, 1};
}

static struct raft_position
at(uint64_t round, uint32_t member, uint64_t index)
{
	return (struct raft_position){term(round, member), index};
}

/* Takes all actions, and returns whether one had that kind. */
static bool
emits(enum raft_action_kind kind)
{
	struct raft_action a;
	bool found = false;

	while (raft_next(r, &a))
		found |= a.kind == kind;
	return found;
}

static void
flush(void)
{
	raft_vote_flushed(r, s->votes);
	raft_flushed(r, s->last);
	(void)emits(RAFT_CHANGED);
}

/* A follower whose log has so many uncommitted entries of node 2's round 4. */
static void
start(uint32_t voters, uint64_t entries)
{
	arena_free(arena);
	arena = arena_new(NULL, "replica");
	r = raft_new(arena);
	s = raft_status(r);
	raft_open(r, 1, 1, (struct raft_position){.index = 0}, 0);
	for (uint64_t i = 1; i <= entries; i++)
		raft_append(r, at(4, 2, i));
	raft_start(r, term(4, 2));
	raft_set_members(r, (uint32_t[]){1, 2, 3, 4, 5}, voters);
}

static void
grant(uint32_t from, const struct raft_vote_request *m)
{
	raft_vote_replied(
	    r, from, m, &(struct raft_vote_reply){.granted = true}, 10);
}

/* The fewest nodes from 2 on vote for it, at time 10. */
static void
elect(void)
{
	struct raft_vote_request m;

	raft_campaign(r);
	while (s->role != RAFT_LEADER) {
		MUST(raft_vote_request(r, &m));
		for (uint32_t from = 2; !raft_round_won(r); from++)
			grant(from, &m);
		raft_end_round(r);
		flush();
	}
}

/* The leader sends a follower all that it lacks. */
static struct raft_append
send_to(uint32_t member)
{
	uint32_t slot = raft_slot(r, member);
	struct raft_append m = {.prev.index = s->followers[slot].next - 1};

	m.count = (uint32_t)(s->last - m.prev.index);
	raft_send(r, slot, &m);
	return m;
}

static void
acknowledge(uint32_t from, const struct raft_append *m, uint64_t last)
{
	raft_acked(r, from, m,
	    &(struct raft_ack){RAFT_OK, m->term, last, .confirm = m->confirm},
	    10);
	(void)emits(RAFT_CHANGED);
}

static bool
would_vote(struct raft_term t, struct raft_position last, struct raft_voter v)
{
	return raft_vote_asked(
	    r, &(struct raft_vote_request){.term = t, .last = last}, &v);
}

static const struct raft_voter unbound, leasing = {.lease_given = true};

/* ---- elections ---- */

static void
a_vote_needs_a_higher_term_and_as_good_a_log(void)
{
	start(3, 10);
	CHECK(would_vote(term(5, 3), at(4, 2, 10), unbound));
	CHECK(would_vote(term(4, 3), at(4, 2, 10), unbound));
	CHECK(!would_vote(term(3, 3), at(4, 2, 99), unbound));
	CHECK(!would_vote(term(5, 3), at(4, 2, 9), unbound));
	CHECK(!would_vote(term(5, 3), at(3, 3, 99), unbound));
	CHECK(would_vote(term(6, 3), at(5, 2, 1), unbound));
}

static void
a_vote_is_granted_only_after_its_flush(void)
{
	struct raft_term t = term(5, 3), later = term(6, 2);

	start(3, 0);
	raft_vote(r, &t);
	CHECK(emits(RAFT_STORE_VOTE) && !raft_has_voted(r, &t));
	flush();
	CHECK(raft_has_voted(r, &t));
	raft_vote(r, &later);
	flush();
	CHECK(!raft_has_voted(r, &t));
}

static void
a_leader_that_votes_steps_down(void)
{
	struct raft_term t = term(9, 3);

	start(3, 0);
	elect();
	raft_vote(r, &t);
	CHECK(emits(RAFT_STEPPED_DOWN) && s->role == RAFT_FOLLOWER);
}

static void
a_replica_that_installs_a_snapshot_votes_by_that(void)
{
	struct raft_position snapshot = at(4, 2, 5);
	struct raft_voter installing = {.installing = &snapshot};

	start(3, 10);
	CHECK(would_vote(term(5, 3), at(4, 2, 5), installing));
	CHECK(!would_vote(term(5, 3), at(4, 2, 4), installing));
}

static void
a_voter_counts_once_and_only_in_its_round(void)
{
	struct raft_vote_request pre, real;

	start(5, 0);
	raft_campaign(r);
	MUST(raft_vote_request(r, &pre));
	grant(2, &pre);
	grant(2, &pre);
	grant(9, &pre);
	CHECK(!raft_round_won(r));
	grant(3, &pre);
	raft_end_round(r);
	CHECK(s->role == RAFT_CANDIDATE && !raft_vote_request(r, &real));
	flush();
	MUST(raft_vote_request(r, &real));
	grant(2, &real);
	grant(4, &pre);
	CHECK(!raft_round_won(r));
}

static void
leases_and_a_restart_withhold_the_vote(void)
{
	start(3, 1);
	CHECK(!would_vote(term(5, 3), at(4, 2, 1), leasing));
	CHECK(would_vote(term(5, 2), at(4, 2, 1), leasing));
	CHECK(!would_vote((struct raft_term){5, 2, 2}, at(4, 2, 1), leasing));
	CHECK(!would_vote(
	    term(5, 2), at(4, 2, 1), (struct raft_voter){.pausing = true}));
	elect();
	CHECK(!would_vote(
	    term(9, 3), at(4, 2, 1), (struct raft_voter){.lease_held = true}));
}

static void
proof_that_a_term_is_over_ends_its_lease(void)
{
	struct raft_vote_request m = {.term = term(5, 3),
	    .last = at(4, 2, 1),
	    .known = {{2, term(5, 3)}},
	    .n_known = 1};

	start(3, 1);
	CHECK(raft_vote_asked(r, &m, &leasing));
	/* Nor does the replica follow that term again. */
	CHECK(raft_follow(r, &(struct raft_append){.term = term(4, 2)}) ==
	      RAFT_STALE);
	start(3, 1);
	CHECK(would_vote(term(6, 3), at(5, 4, 2), leasing));
}

static void
a_successor_shows_the_last_vote_after_any_number_of_leaders(void)
{
	start(3, 0);
	for (uint32_t from = 3; from < 3 * RAFT_VOTERS_MAX; from++) {
		struct raft_vote_request m;
		bool shown = false;

		raft_transferred(r, from, 10 * (uint64_t)from);
		raft_campaign(r);
		MUST(raft_vote_request(r, &m));
		for (uint32_t i = 0; i < m.n_known; i++)
			shown |= m.known[i].member == from &&
				 raft_term_cmp(&m.known[i].vote, &m.term) == 0;
		CHECK(shown);
		raft_step_down(r);
		CHECK(emits(RAFT_STEPPED_DOWN));
	}
}

static void
a_successor_that_declines_takes_the_term(void)
{
	start(3, 0);
	raft_transferred(r, 2, 7);
	raft_decline(r);
	CHECK(s->vote.round == 7 && s->vote.member == 1);
	CHECK(s->role == RAFT_FOLLOWER);
}

static void
the_highest_round_ends_campaigns_but_not_the_process(void)
{
	struct raft_term t = term(UINT64_MAX, 2);

	start(1, 0);
	raft_vote(r, &t);
	raft_campaign(r);
	raft_end_round(r);
	CHECK(s->role == RAFT_FOLLOWER);
}

/* ---- the follower ---- */

static void
an_append_needs_the_same_previous_entry(void)
{
	struct raft_append m = {.term = term(5, 3), .prev = at(4, 2, 3)};

	start(3, 3);
	CHECK(raft_follow(r, &m) == RAFT_PENDING && s->leader == 3);
	CHECK(raft_match(r, &m) == RAFT_PENDING);
	m.prev = at(5, 3, 3);
	CHECK(raft_match(r, &m) == RAFT_GAP);
	CHECK(raft_reply(r, &m, RAFT_GAP, 0).last == 0);
	m.prev = at(5, 3, 7);
	CHECK(raft_match(r, &m) == RAFT_GAP);
	CHECK(raft_reply(r, &m, RAFT_GAP, 0).last == 3);
}

static void
an_acknowledgement_follows_the_flush(void)
{
	struct raft_append m = {
	    .term = term(4, 2), .prev = at(4, 2, 1), .count = 1};

	start(3, 1);
	MUST(raft_follow(r, &m) == RAFT_PENDING);
	raft_append(r, at(4, 2, 2));
	raft_accept(r, &m, 2);
	CHECK(raft_acknowledge(r, &m, 2, false) == RAFT_PENDING);
	flush();
	CHECK(raft_acknowledge(r, &m, 2, false) == RAFT_OK);
	CHECK(raft_acknowledge(r, &m, 2, true) == RAFT_RESYNC);
	MUST(raft_follow(r, &(struct raft_append){.term = term(5, 3)}) ==
	     RAFT_PENDING);
	CHECK(raft_acknowledge(r, &m, 2, false) == RAFT_STALE);
}

static void
a_truncation_waits_for_the_flush_and_then_checks_again(void)
{
	struct raft_append m = {.term = term(5, 3), .prev = at(4, 2, 1)};
	struct raft_position rival;

	start(3, 1);
	raft_append(r, at(4, 2, 2));
	MUST(raft_follow(r, &m) == RAFT_PENDING);
	CHECK(raft_offer(r, at(4, 2, 2), &rival) == RAFT_IS_STORED);
	MUST(raft_offer(r, at(5, 3, 2), &rival) == RAFT_CONFLICTS);
	CHECK(raft_truncate(r, &m, &rival) == RAFT_PENDING);
	flush();
	CHECK(raft_truncate(r, &m, &rival) == RAFT_OK && emits(RAFT_TRUNCATE));
	raft_append(r, at(5, 3, 2));
	flush();
	/* A second message has waited for the same flush. */
	CHECK(raft_truncate(r, &m, &rival) == RAFT_REFUSED && s->last == 2);
}

static void
a_commit_index_holds_only_for_the_leaders_own_entries(void)
{
	struct raft_append m = {.term = term(4, 2), .prev = at(4, 2, 5)};
	struct raft_term later = term(6, 2);

	start(3, 5);
	MUST(raft_follow(r, &m) == RAFT_PENDING);
	raft_accept(r, &m, 5);
	/* The same process leads again, perhaps with another log. */
	CHECK(!raft_heartbeat(r, &later, 5) && s->committed == 0);
	m = (struct raft_append){later, at(4, 2, 2), .commit = 5};
	MUST(raft_follow(r, &m) == RAFT_PENDING);
	raft_accept(r, &m, 2);
	CHECK(s->committed == 2);
}

static void
no_message_takes_a_commit_back(void)
{
	struct raft_append m = {term(4, 2), at(4, 2, 5), .commit = 4};
	struct raft_position rival = at(4, 2, 4);

	start(3, 5);
	MUST(raft_follow(r, &m) == RAFT_PENDING);
	raft_accept(r, &m, 5);
	CHECK(raft_heartbeat(r, &m.term, 3) && s->committed == 4);
	CHECK(raft_truncate(r, &m, &rival) == RAFT_REFUSED);
}

static void
another_replicas_applied_entry_commits_only_the_same_entry(void)
{
	start(3, 5);
	raft_learn_commit(r, at(5, 3, 4));
	CHECK(s->committed == 0);
	raft_learn_commit(r, at(4, 2, 4));
	CHECK(s->committed == 4 && emits(RAFT_APPLY));
}

/* ---- the leader ---- */

static void
only_an_entry_of_the_leaders_term_commits(void)
{
	struct raft_append m;

	start(3, 5);
	elect();
	m = send_to(2);
	acknowledge(2, &m, 5);
	raft_append(r, (struct raft_position){s->term, 6});
	flush();
	CHECK(s->committed == 0);
	m = send_to(2);
	acknowledge(2, &m, 6);
	CHECK(s->committed == 6);
}

static void
the_commit_index_is_the_highest_that_most_voters_have(void)
{
	for (uint32_t voters = 1; voters <= 5; voters++)
		for (uint32_t code = 0; code < 1u << 2 * voters; code++) {
			uint32_t have[4] = {0}, want = 3;

			start(voters, 0);
			elect();
			raft_add_learner(r, 9);
			for (uint64_t i = 1; i <= 3; i++)
				raft_append(
				    r, (struct raft_position){s->term, i});
			acknowledge(
			    9, &(struct raft_append){.term = s->term}, 3);
			for (uint32_t id = 1; id <= voters; id++) {
				uint32_t last = code >> 2 * (id - 1) & 3;

				for (uint32_t i = 0; i <= last; i++)
					have[i]++;
				if (id == 1)
					raft_flushed(r, last);
				else
					acknowledge(id,
					    &(struct raft_append){
						.term = s->term},
					    last);
			}
			while (have[want] * 2 <= voters)
				want--;
			CHECK(s->committed == want);
		}
}

static void
a_reply_from_an_earlier_term_counts_for_nothing(void)
{
	struct raft_append m;

	start(3, 0);
	elect();
	m = send_to(2);
	raft_step_down(r);
	elect();
	raft_append(r, (struct raft_position){s->term, 1});
	flush();
	acknowledge(2, &m, 1);
	CHECK(s->committed == 0);
}

static void
no_reply_takes_a_follower_beyond_the_log(void)
{
	static const uint64_t lasts[] = {0, 1, 7, UINT64_MAX};

	for (int result = RAFT_OK; result <= RAFT_RESYNC; result++)
		for (size_t i = 0; i < sizeof lasts / sizeof *lasts; i++) {
			struct raft_append m;

			start(3, 5);
			elect();
			m = send_to(2);
			raft_acked(r, 2, &m,
			    &(struct raft_ack){(enum raft_result)result,
				s->term, lasts[i], lasts[i],
				{s->term, lasts[i]}},
			    10);
			CHECK(s->followers[0].match <= 5 && s->committed == 0);
			CHECK(s->followers[0].next - 1 <= 5);
		}
}

/* ---- reads ---- */

static void
a_lease_needs_grants_that_followed_the_acknowledgement(void)
{
	start(3, 0);
	elect();
	CHECK(raft_lease_holds(r, (struct raft_grant[2]){{11, 500}}, 499));
	CHECK(!raft_lease_holds(r, (struct raft_grant[2]){{11, 500}}, 500));
	CHECK(!raft_lease_holds(r, (struct raft_grant[2]){{10, 500}}, 499));
	/* Node 3 has not acknowledged the term. */
	CHECK(
	    !raft_lease_holds(r, (struct raft_grant[2]){[1] = {11, 500}}, 499));
	CHECK(raft_lease_span(600000) == 540000);
	raft_follower_restarted(r, 2);
	CHECK(!raft_lease_holds(r, (struct raft_grant[2]){{11, 500}}, 499));
}

static void
read_index_needs_a_quorum_of_voters_after_its_start(void)
{
	struct raft_append before, after;

	start(4, 0);
	elect();
	before = send_to(2);
	raft_confirm(r);
	acknowledge(2, &before, 0);
	after = send_to(3);
	acknowledge(3, &after, 0);
	CHECK(!raft_confirmed(r, s->confirm));
	/* A leader that has removed itself is no part of a quorum. */
	raft_set_members(r, (uint32_t[]){2, 3, 4}, 3);
	CHECK(!raft_confirmed(r, s->confirm));
	after = send_to(2);
	acknowledge(2, &after, 0);
	CHECK(raft_confirmed(r, s->confirm));
}

#define CASE(name)                                                             \
	{                                                                      \
#name, name                                                    \
	}

CU_MAIN("replica", CASE(a_vote_needs_a_higher_term_and_as_good_a_log),
    CASE(a_vote_is_granted_only_after_its_flush),
    CASE(a_leader_that_votes_steps_down),
    CASE(a_replica_that_installs_a_snapshot_votes_by_that),
    CASE(a_voter_counts_once_and_only_in_its_round),
    CASE(leases_and_a_restart_withhold_the_vote),
    CASE(proof_that_a_term_is_over_ends_its_lease),
    CASE(a_successor_shows_the_last_vote_after_any_number_of_leaders),
    CASE(a_successor_that_declines_takes_the_term),
    CASE(the_highest_round_ends_campaigns_but_not_the_process),
    CASE(an_append_needs_the_same_previous_entry),
    CASE(an_acknowledgement_follows_the_flush),
    CASE(a_truncation_waits_for_the_flush_and_then_checks_again),
    CASE(a_commit_index_holds_only_for_the_leaders_own_entries),
    CASE(no_message_takes_a_commit_back),
    CASE(another_replicas_applied_entry_commits_only_the_same_entry),
    CASE(only_an_entry_of_the_leaders_term_commits),
    CASE(the_commit_index_is_the_highest_that_most_voters_have),
    CASE(a_reply_from_an_earlier_term_counts_for_nothing),
    CASE(no_reply_takes_a_follower_beyond_the_log),
    CASE(a_lease_needs_grants_that_followed_the_acknowledgement),
    CASE(read_index_needs_a_quorum_of_voters_after_its_start))
