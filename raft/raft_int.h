/* The state of a replica, and what the library's files share. */
#ifndef RAFT_RAFT_INT_H
#define RAFT_RAFT_INT_H

#include "base/err.h"
#include "base/mutate.h"
#include "raft/raft.h"

/* No event causes more than two actions for each follower, and a few others. */
#define RAFT_ACTIONS_MAX (2 * RAFT_FOLLOWERS_MAX + 8)

/* Consecutive entries of one term. */
struct raft_run {
	struct raft_term term;
	uint64_t first;
};

/* One round of a campaign. */
struct raft_poll {
	struct raft_term term;
	struct raft_yes {
		uint32_t member;
		uint64_t at_us;
	} granted[RAFT_VOTERS_MAX];
	uint32_t n_granted;
};

struct raft {
	struct raft_status s;
	struct arena *arena;
	uint32_t member, incarnation;

	/* The terms of the entries that are not applied yet. */
	struct raft_run *runs;
	uint32_t n_runs, cap_runs;

	uint64_t rounds_seen; /* no campaign for this round or less can win */
	struct raft_poll poll;
	struct raft_known_vote known[RAFT_VOTERS_MAX];

	struct raft_action *actions;
	uint32_t n_actions, cap_actions, taken;

	/* The values at the last check, of what may only rise. */
	struct {
		struct raft_term vote;
		uint64_t committed, applied;
	} checked;
};

/* check.c. Every function of the interface that changes the state ends so. */
void raft_check(struct raft *r);

/* raft.c */
struct raft_action *raft_emit(struct raft *r, enum raft_action_kind kind);
void raft_emit_for(struct raft *r, enum raft_action_kind kind, uint32_t slot);
bool raft_is_voter(const struct raft *r, uint32_t member);

/* log.c */
const struct raft_term *raft_term_at(const struct raft *r, uint64_t index);
void raft_drop_from(struct raft *r, uint64_t index);

/* term.c */
void raft_note_round(struct raft *r, uint64_t round);
/* Raises the vote, and keeps the role. */
void raft_store_vote(struct raft *r, const struct raft_term *term);
void raft_become_follower(struct raft *r);
/* Raises the vote to a term of another campaign, and so steps down. */
void raft_yield(struct raft *r, const struct raft_term *term);
void raft_release(struct raft *r);

/* leader.c */
void raft_update_followers(struct raft *r);
void raft_advance_commit(struct raft *r);
void raft_commit(struct raft *r, uint64_t index);

static inline bool
raft_term_eq(const struct raft_term *a, const struct raft_term *b)
{
	return raft_term_cmp(a, b) == 0;
}

static inline bool
raft_is_quorum(const struct raft *r, uint32_t count)
{
	return count * 2 > r->s.n_members;
}

static inline uint64_t
raft_min(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

#endif
