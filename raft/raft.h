/* One replica of a Raft group, as a state machine that does no I/O and never
 * waits (raft/README.md). Its driver reports an event with one of the functions
 * below, and then performs the actions that raft_next returns. The driver keeps
 * the entries; the library knows only their indexes and terms. */
#ifndef RAFT_RAFT_H
#define RAFT_RAFT_H

#include "base/arena.h"

#define RAFT_VOTERS_MAX    16u
#define RAFT_FOLLOWERS_MAX 20u /* learners included */

/* A term names its candidate, so two candidates never share one. A restarted
 * node has a higher incarnation. Terms compare by their fields in order. */
struct raft_term {
	uint64_t round;
	uint32_t member, incarnation;
};
int raft_term_cmp(const struct raft_term *a, const struct raft_term *b);

struct raft_position {
	struct raft_term term;
	uint64_t index;
};
/* Whether a log that ends at `a` is as up to date as one that ends at `b`. */
bool raft_log_covers(struct raft_position a, struct raft_position b);

/* ---- what the driver may read ---- */

enum raft_role {
	RAFT_FOLLOWER,
	RAFT_PRE_CANDIDATE,
	RAFT_CANDIDATE,
	RAFT_LEADER
};

struct raft_follower {
	uint32_t member;
	bool learner;   /* receives entries, and has no vote */
	bool probing;   /* gets one message at a time, until its log matches */
	bool probe_out; /* that message is in flight */
	bool resyncing; /* installs a snapshot, and counts for no quorum */
	uint64_t next;  /* the next entry to send */
	uint64_t match; /* it has flushed the log up to here */
	uint64_t applied;  /* as it last reported */
	uint64_t acked_us; /* when it first acknowledged this term; or 0 */
	uint64_t confirm, confirm_sent; /* ReadIndex rounds */
};

struct raft_status {
	enum raft_role role;
	struct raft_term vote; /* the highest voted for or acknowledged */
	uint64_t votes, votes_flushed; /* count the changes of `vote` */
	struct raft_term term;         /* the last in which this replica led */
	uint32_t leader;               /* of the vote's term; 0: unknown */
	bool released;      /* the vote's candidate has left that term */
	uint32_t hint;      /* the leader that a refusing voter named; or 0 */
	uint64_t campaigns; /* counts them */

	uint32_t members[RAFT_VOTERS_MAX], n_members; /* the voters */

	/* compacted <= applied <= committed <= last; applied <= flushed */
	uint64_t compacted, applied, committed, flushed, last;
	struct raft_term applied_term, last_term;
	uint64_t term_start; /* the first index of the newest term */
	uint64_t matched;    /* the log is the leader's up to here */
	uint64_t replicated; /* all have it up to here, as a leader reported */
	uint64_t want_all;   /* every replica is to apply up to here at once */
	uint64_t confirm;    /* the leader's newest ReadIndex round */

	struct raft_follower followers[RAFT_FOLLOWERS_MAX]; /* by slot */
	uint32_t n_followers;
};

struct raft *raft_new(struct arena *a);
/* The pointer stays valid, and always shows the current state. */
const struct raft_status *raft_status(const struct raft *r);
/* Whether the log has that very entry, and it is not applied yet. */
bool raft_is_pending(const struct raft *r, const struct raft_position *at);
/* The index up to which every replica has the log. */
uint64_t raft_replicated(const struct raft *r);
/* A follower's slot; n_followers if the member is none. */
uint32_t raft_slot(const struct raft *r, uint32_t member);

/* ---- what the driver must do ---- */

enum raft_action_kind {
	RAFT_STORE_VOTE, /* flush `vote`, then call raft_vote_flushed(number) */
	RAFT_TRUNCATE,   /* remove the entries after `last`, up to `number` */
	RAFT_APPLY,      /* apply what is committed and flushed: raft_applied */
	RAFT_SEND,       /* the follower needs a message now: raft_to_send */
	RAFT_ANSWERED,   /* the follower can take more, when the driver likes */
	RAFT_COMMITTED,  /* the followers lack the leader's commit index */
	RAFT_ELECTED,    /* append an entry; serve once that is applied */
	RAFT_STEPPED_DOWN,     /* a term or a campaign has ended */
	RAFT_FOLLOWER_ADDED,   /* in a new last slot; needs a first message */
	RAFT_FOLLOWER_REMOVED, /* the last slot's follower took its slot */
	RAFT_FOLLOWER_APPLIED, /* it has applied more */
	RAFT_VOTE_MOVED,       /* the lease for the term `former` is void */
	RAFT_CHANGED           /* a condition that callers wait for may hold */
};

struct raft_action {
	enum raft_action_kind kind;
	uint32_t slot, member; /* of a follower */
	uint64_t number;
	struct raft_term former;
};
/* Takes the next action. The driver takes all of them after each event. */
bool raft_next(struct raft *r, struct raft_action *out);

/* ---- storage ---- */

/* A start is raft_open, raft_append for each later entry, and raft_start. */
void raft_open(struct raft *r, uint32_t member, uint32_t incarnation,
    struct raft_position applied, uint64_t compacted);
void raft_start(struct raft *r, struct raft_term stored_vote);
/* The driver adds the entry to the end of its log, and begins to flush it. A
 * leader's entry has the leader's term; a follower asks raft_offer first. */
void raft_append(struct raft *r, struct raft_position at);
void raft_flushed(struct raft *r, uint64_t index);
void raft_vote_flushed(struct raft *r, uint64_t number);
void raft_applied(struct raft *r, uint64_t index);
void raft_compacted(struct raft *r, uint64_t index);
/* A snapshot replaces a follower's whole log, which must be flushed. */
void raft_install(struct raft *r, struct raft_position snapshot);
/* Another replica has applied that entry. Commits it if this log has it. */
void raft_learn_commit(struct raft *r, struct raft_position at);
/* For the recovery from a lost quorum: commits a follower's whole log. */
void raft_force_commit(struct raft *r);
/* Voters count from the append of the entry that names them, and change one at
 * a time. The driver reads that entry, and calls again after a truncation. */
void raft_set_members(struct raft *r, const uint32_t *ids, uint32_t n);

/* ---- elections ---- */

struct raft_vote_request {
	bool pre; /* a pre-vote, which binds the voter to nothing */
	struct raft_term term;
	struct raft_position last;
	/* Other replicas' votes, which may release the voter from a lease. */
	struct raft_known_vote {
		uint32_t member;
		struct raft_term vote;
	} known[RAFT_VOTERS_MAX];
	uint32_t n_known;
};

struct raft_vote_reply {
	bool granted;
	struct raft_term vote;
	uint32_t leader; /* a live one, if the voter refuses; or 0 */
};

/* What only the driver knows about a voter. */
struct raft_voter {
	bool lease_given; /* a lease to the candidate of its vote still runs */
	bool lease_held;  /* it leads, and its own lease still runs */
	bool pausing;     /* it may have given a lease before its restart */
	/* The snapshot that it is installing; or NULL. */
	const struct raft_position *installing;
};

/* The driver decides when a follower campaigns. A campaign has two rounds, the
 * pre-vote and the vote. The driver sends each round's request to the other
 * voters, and ends the round once it is won or no more replies can come. */
void raft_campaign(struct raft *r);
/* False while the candidate's own vote is not flushed. */
bool raft_vote_request(const struct raft *r, struct raft_vote_request *out);
void raft_vote_replied(struct raft *r, uint32_t from,
    const struct raft_vote_request *sent, const struct raft_vote_reply *reply,
    uint64_t now_us);
bool raft_round_won(const struct raft *r);
void raft_end_round(struct raft *r);

/* Takes a request, and returns whether the rules allow the vote. The driver may
 * still abstain. Otherwise it calls raft_vote, unless this is a pre-vote, and
 * grants the vote if raft_has_voted holds after the flush. */
bool raft_vote_asked(struct raft *r, const struct raft_vote_request *m,
    const struct raft_voter *voter);
void raft_vote(struct raft *r, const struct raft_term *term);
bool raft_has_voted(const struct raft *r, const struct raft_term *term);

void raft_step_down(struct raft *r);
/* Another replica has voted in that term. */
void raft_term_seen(struct raft *r, const struct raft_term *term);
/* The node does not lead. Nor will it in the term `left`, unless NULL. */
void raft_leader_gone(
    struct raft *r, uint32_t member, const struct raft_term *left);
/* Returns the hint once, since it may be wrong. */
uint32_t raft_take_hint(struct raft *r);

/* The leader votes for a follower that has its whole log, in the returned term.
 * After the flush, the driver tells that successor, which calls
 * raft_transferred and campaigns. One that cannot lead declines, which frees
 * the voters. */
struct raft_term raft_transfer(
    struct raft *r, uint32_t member, uint32_t incarnation);
void raft_transferred(struct raft *r, uint32_t from, uint64_t round);
void raft_decline(struct raft *r);

/* ---- replication ---- */

struct raft_append {
	struct raft_term term;
	struct raft_position prev; /* the entry before those that it carries */
	uint32_t count;
	bool behind; /* the entries up to prev.index are gone; it has none */
	uint64_t commit, replicated, confirm;
	uint64_t applied; /* the follower is to apply this before it replies */
};

enum raft_result {
	RAFT_PENDING, /* no reply yet: go on, or wait for a flush */
	RAFT_OK,      /* the log is the leader's, and flushed, up to `last` */
	RAFT_GAP,     /* `prev` is missing: go back to `last` */
	RAFT_STALE,   /* the term is over */
	RAFT_REFUSED, /* not now */
	RAFT_RESYNC   /* the follower needs or installs a snapshot */
};

struct raft_ack {
	enum raft_result result;
	struct raft_term vote;
	uint64_t last, confirm;
	struct raft_position applied;
};

/* A follower's steps (raft/README.md) are raft_follow, raft_match, raft_offer
 * for each entry, raft_accept, raft_acknowledge and raft_reply. `upto` is
 * m->prev.index + m->count, or the follower's commit index if m->behind. */
enum raft_result raft_follow(struct raft *r, const struct raft_append *m);
enum raft_result raft_match(const struct raft *r, const struct raft_append *m);
enum raft_offer { RAFT_IS_NEW, RAFT_IS_STORED, RAFT_CONFLICTS };
/* Sets `rival` to the entry that conflicts, for raft_truncate. */
enum raft_offer raft_offer(
    const struct raft *r, struct raft_position at, struct raft_position *rival);
/* RAFT_OK; RAFT_PENDING until a flush; RAFT_REFUSED if `m` is outdated. */
enum raft_result raft_truncate(struct raft *r, const struct raft_append *m,
    const struct raft_position *rival);
void raft_accept(struct raft *r, const struct raft_append *m, uint64_t upto);
enum raft_result raft_acknowledge(const struct raft *r,
    const struct raft_append *m, uint64_t upto, bool installing);
struct raft_ack raft_reply(const struct raft *r, const struct raft_append *m,
    enum raft_result result, uint64_t upto);
/* Takes a heartbeat's commit index. False if it follows no leader in `term`. */
bool raft_heartbeat(
    struct raft *r, const struct raft_term *term, uint64_t commit);

/* What the leader can send to the follower in a slot. For entries, the driver
 * sets m->prev and m->count, from `next` on; for a snapshot, m->behind. Then
 * raft_send completes the message, which the driver keeps for the reply. */
enum raft_supply { RAFT_NOTHING, RAFT_ENTRIES, RAFT_SNAPSHOT };
enum raft_supply raft_to_send(const struct raft *r, uint32_t slot);
void raft_send(struct raft *r, uint32_t slot, struct raft_append *m);
/* Both return false if they ignore the message, as after a change of term. */
bool raft_acked(struct raft *r, uint32_t from, const struct raft_append *sent,
    const struct raft_ack *ack, uint64_t now_us);
bool raft_lost(struct raft *r, uint32_t to, const struct raft_append *sent);

void raft_add_learner(struct raft *r, uint32_t member);
void raft_remove_learner(struct raft *r, uint32_t slot);
/* News of a follower. These ignore a member that is none. */
void raft_heartbeat_replied(struct raft *r, uint32_t from, uint64_t applied);
void raft_follower_restarted(struct raft *r, uint32_t member);
void raft_follower_lags(struct raft *r, uint32_t member, uint64_t applied);
void raft_snapshot_sent(struct raft *r, uint32_t member, uint64_t index);
/* Asks every voter to apply up to the index, and to reply when it has. */
void raft_want_applied(struct raft *r, uint64_t index);

/* ---- linearizable reads ---- */

/* ReadIndex: starts the round `confirm`, in which a quorum verifies the term.
 */
void raft_confirm(struct raft *r);
bool raft_confirmed(const struct raft *r, uint64_t round);

/* A follower's promise to vote for no other node, on the leader's clock. */
struct raft_grant {
	uint64_t sent_us; /* of the heartbeat that it answers; 0: no grant */
	uint64_t until_us;
};
/* Whether a quorum's grants, by slot, let the leader read alone. */
bool raft_lease_holds(
    const struct raft *r, const struct raft_grant *grants, uint64_t now_us);
/* How long a grant lasts for its holder, whose clock may be slower. */
uint64_t raft_lease_span(uint64_t granted_us);

#endif
