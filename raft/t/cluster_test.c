/* Whole groups: scripted scenarios, and seeded runs with faults. cluster.c
 * checks safety after every step, so a scenario states only its own outcome. */
#include "raft/t/cluster.h"

#include <inttypes.h>
#include <stdio.h>

#include "regress/lib/cu.h"

#define S(id) (c->nodes[id].s)

static void
elect(struct cluster *c, uint32_t id)
{
	campaign(c, id);
	settle(c);
	MUST(S(id)->role == RAFT_LEADER);
}

static void
commit(struct cluster *c, uint32_t id, int entries)
{
	uint64_t want = S(id)->last + (uint64_t)entries;

	while (entries-- > 0)
		propose(c, id);
	settle(c);
	MUST(S(id)->applied == want);
}

static void
an_entry_commits_when_a_quorum_has_flushed_it(void)
{
	struct cluster *c = cluster_new(3);

	elect(c, 1);
	propose(c, 1);
	flush(c, 1);
	deliver(c, 0); /* node 2 stores the entry */
	lose(c, 0);    /* node 3 does not get it */
	c->nodes[3].isolated = true;
	deliver(c, 0);
	CHECK(S(2)->last == 2 && S(1)->committed == 1 && c->n_mail == 0);
	flush(c, 2);
	deliver(c, 0);
	CHECK(S(1)->committed == 2 && S(2)->committed == 1);
	heartbeat(c, 1);
	settle(c);
	CHECK(S(2)->applied == 2 && S(3)->last == 1);
	arena_free(c->arena);
}

static void
a_lone_voter_needs_only_its_own_disk(void)
{
	struct cluster *c = cluster_new(1);

	campaign(c, 1);
	CHECK(S(1)->role == RAFT_CANDIDATE);
	flush(c, 1);
	CHECK(S(1)->role == RAFT_LEADER && S(1)->committed == 0);
	flush(c, 1);
	CHECK(S(1)->applied == 1);
	arena_free(c->arena);
}

static void
an_isolated_node_cannot_disturb_the_leader(void)
{
	struct cluster *c = cluster_new(3);

	elect(c, 1);
	c->nodes[3].isolated = true;
	commit(c, 1, 1);
	for (int i = 0; i < 5; i++) {
		campaign(c, 3);
		settle(c);
		time_out(c, 3);
	}
	c->nodes[3].isolated = false;
	campaign(c, 3); /* its log is too short, so it loses the pre-vote */
	settle(c);
	time_out(c, 3);
	CHECK(S(3)->vote.round == 1 && S(1)->role == RAFT_LEADER);
	arena_free(c->arena);
}

static void
a_deposed_leader_loses_its_uncommitted_entries_and_its_reads(void)
{
	struct cluster *c = cluster_new(3);

	elect(c, 1);
	c->nodes[1].isolated = true;
	propose(c, 1);
	propose(c, 1);
	elect(c, 2);
	begin_read(c, 1);
	settle(c);
	CHECK(S(1)->role == RAFT_LEADER && c->reads == 0);
	c->nodes[1].isolated = false;
	heartbeat(c, 2);
	settle(c);
	CHECK(S(1)->role == RAFT_FOLLOWER && S(1)->leader == 2);
	CHECK(c->truncations == 1 && S(1)->last == 2 && c->reads == 0);
	begin_read(c, 2);
	settle(c);
	CHECK(c->reads == 1);
	arena_free(c->arena);
}

static void
a_follower_behind_the_compacted_log_gets_a_snapshot(void)
{
	struct cluster *c = cluster_new(3);

	elect(c, 1);
	c->nodes[3].isolated = true;
	commit(c, 1, 10);
	compact(c, 1);
	c->nodes[3].isolated = false;
	for (int i = 0; i < 2; i++) {
		heartbeat(c, 1);
		settle(c);
	}
	CHECK(c->snapshots == 1 && S(3)->applied == 11);
	CHECK(raft_replicated(c->nodes[1].raft) == 11);
	arena_free(c->arena);
}

static void
voters_change_one_at_a_time(void)
{
	struct cluster *c = cluster_new(3);

	elect(c, 1);
	toggle_voter(c, 1, 4);
	settle(c);
	toggle_voter(c, 1, 2);
	settle(c);
	c->nodes[2].isolated = c->nodes[3].isolated = true;
	commit(c, 1, 1); /* nodes 1 and 4 are a quorum of 1, 3 and 4 */
	CHECK(S(1)->n_followers == 2 && S(4)->last == 4);
	arena_free(c->arena);
}

static void
leadership_is_transferred(void)
{
	struct cluster *c = cluster_new(3);

	elect(c, 1);
	transfer(c, 1, 3);
	CHECK(S(1)->role == RAFT_FOLLOWER && S(1)->vote.member == 3);
	settle(c);
	CHECK(S(3)->role == RAFT_LEADER && S(3)->term.round == 2);
	commit(c, 3, 1);
	arena_free(c->arena);
}

/* ---- seeded runs ---- */

#define RUNS  300
#define STEPS 3000

static uint64_t state;

static uint32_t
below(uint32_t n)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(state >> 33) % n;
}

static void
network_step(struct cluster *c)
{
	uint32_t dice = below(20);
	/* Most messages arrive in order, and some are overtaken for long. */
	uint32_t at = below(below(4) && c->n_mail > 3 ? 3 : c->n_mail);

	if (dice == 0)
		lose(c, at);
	else if (dice == 1)
		duplicate(c, at);
	else
		deliver(c, at);
}

static void
fault(struct cluster *c, uint32_t id)
{
	switch (below(6)) {
	case 0:
		crash(c, id);
		break;
	case 1:
		c->nodes[id].isolated = !below(3);
		break;
	case 2:
		toggle_voter(c, id, 1 + below(NODES));
		break;
	case 3:
		transfer(c, id, 1 + below(NODES));
		break;
	case 4:
		time_out(c, id);
		break;
	default:
		campaign(c, id);
	}
}

static void
node_step(struct cluster *c, uint32_t faults)
{
	uint32_t id = 1 + below(NODES), dice = below(20 + faults);

	if (dice < 13)
		flush(c, id);
	else if (dice < 17)
		propose(c, id);
	else if (dice == 17)
		begin_read(c, id);
	else if (dice == 18)
		heartbeat(c, id);
	else if (dice == 19)
		compact(c, id);
	else
		fault(c, id);
}

/* Whether the node can win, and all its voters then apply its whole log. */
static bool
takes_over(struct cluster *c, uint32_t id)
{
	for (uint32_t other = 1; other <= NODES; other++)
		crash(c, other);
	campaign(c, id);
	for (int i = 0; i < 5; i++) {
		settle(c);
		heartbeat(c, id);
	}
	settle(c);
	for (uint32_t i = 0; i < S(id)->n_members; i++)
		if (S(S(id)->members[i])->applied != S(id)->last)
			return false;
	return S(id)->role == RAFT_LEADER;
}

static bool
recovers(struct cluster *c)
{
	for (uint32_t id = 1; id <= NODES; id++)
		c->nodes[id].isolated = false;
	settle(c);
	for (uint32_t i = 0; i < 2 * NODES; i++) {
		uint32_t id = 1 + i % NODES;

		/* A lost campaign tells the node the others' rounds. */
		if (takes_over(c, id))
			return true;
		time_out(c, id);
		campaign(c, id);
		settle(c);
	}
	return false;
}

static void
groups_stay_safe_and_recover_from_any_faults(void)
{
	unsigned elections = 0, truncations = 0, snapshots = 0, reads = 0;

	for (uint64_t run = 0; run < RUNS; run++) {
		struct cluster *c;
		uint32_t faults;

		state = cu_seed() * RUNS + run;
		c = cluster_new(2 + below(NODES - 1));
		faults = 1 + below(8);
		for (int i = 0; i < STEPS; i++)
			if (c->n_mail && below(c->n_mail > 30 ? 8 : 2))
				network_step(c);
			else
				node_step(c, faults);
		elections += c->elections;
		truncations += c->truncations;
		snapshots += c->snapshots;
		reads += c->reads;
		if (!recovers(c)) {
			printf("run %" PRIu64 " has not recovered\n", run);
			CHECK(false);
		}
		arena_free(c->arena);
	}
	/* The runs must reach what they are meant to test. */
	CHECK(elections > RUNS && truncations > RUNS / 4);
	CHECK(snapshots > RUNS / 4 && reads > RUNS);
}

#define CASE(name)                                                             \
	{                                                                      \
#name, name                                                    \
	}

CU_MAIN("cluster", CASE(an_entry_commits_when_a_quorum_has_flushed_it),
    CASE(a_lone_voter_needs_only_its_own_disk),
    CASE(an_isolated_node_cannot_disturb_the_leader),
    CASE(a_deposed_leader_loses_its_uncommitted_entries_and_its_reads),
    CASE(a_follower_behind_the_compacted_log_gets_a_snapshot),
    CASE(voters_change_one_at_a_time), CASE(leadership_is_transferred),
    CASE(groups_stay_safe_and_recover_from_any_faults))
