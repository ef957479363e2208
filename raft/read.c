/* The two proofs that a leader is still the only one: ReadIndex and leases. */
#include "raft/raft_int.h"

/* The clocks of two machines drift apart by at most one part in this. */
#define DRIFT_PART 10u

void
raft_confirm(struct raft *r)
{
	ASSERT(r->s.role == RAFT_LEADER);
	r->s.confirm++;
	for (uint32_t i = 0; i < r->s.n_followers; i++)
		raft_emit_for(r, RAFT_SEND, i);
	raft_check(r);
}

bool
raft_confirmed(const struct raft *r, uint64_t round)
{
	uint32_t count = raft_is_voter(r, r->member);

	for (uint32_t i = 0; i < r->s.n_followers; i++)
		count += !r->s.followers[i].learner &&
			 r->s.followers[i].confirm >= round;
	return raft_is_quorum(r, count);
}

/* A grant is for all groups of two nodes. It binds the follower to this term
 * only if the heartbeat left after the follower had acknowledged the term. */
bool
raft_lease_holds(
    const struct raft *r, const struct raft_grant *grants, uint64_t now_us)
{
	uint32_t count = raft_is_voter(r, r->member);

	for (uint32_t i = 0; i < r->s.n_followers; i++) {
		const struct raft_follower *f = &r->s.followers[i];

		if (f->learner || !grants[i].sent_us ||
		    now_us >= grants[i].until_us)
			continue;
		count += (f->acked_us && grants[i].sent_us > f->acked_us) ||
			 mutate("lease_any_ballot");
	}
	return r->s.role == RAFT_LEADER && raft_is_quorum(r, count);
}

uint64_t
raft_lease_span(uint64_t granted_us)
{
	return mutate("lease_no_margin") ? granted_us
					 : granted_us - granted_us / DRIFT_PART;
}
