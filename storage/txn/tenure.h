/* Proves at COMMIT that a row lock has excluded its rivals
 * (doc/internals/locking.md; regress/model/tenure.pml).
 *
 * A tenure is a period in which one leader knows every row lock of a group. It
 * ends with the term, at an Adopt entry, and when the leader revokes a lock.
 * The log shows all three events, so every replica can compute the tenure's
 * token. A grant returns that token, and CL_COND_LOCKED presents it. */
#ifndef STORAGE_TXN_TENURE_H
#define STORAGE_TXN_TENURE_H

#include "storage/txn/propose_int.h"

/* What this node knows of one group's row locks. It is never freed. */
struct st_tenure {
	struct st_node *node;
	struct st_gid gid;
	/* Of the valid grants. It rises when another set of locks replaces
	 * them; 0: the node has had none. */
	uint32_t generation;
	struct raft_term term; /* whose locks those are */
	bool is_first; /* the log was empty, so no earlier leader had locks */
	bool revoked;  /* a lock was revoked, and the log has yet to say so */
	uint64_t revoked_at; /* the index of the last such entry in this term */
	/* A commit in progress may rely on a lock that is not in the table. */
	bool unguarded;
	/* The token of an earlier tenure whose locks may be lost, or 0.
	 * `rivals` has all that was admitted since: struct st_rivals by the
	 * key's hash. */
	uint64_t lost;
	struct arena *arena; /* of `rivals`; both are NULL while it is empty */
	struct map *rivals;
};

/* Accompanies each row lock. While it is valid, the lock has been in force at
 * every leader of its key since it was granted with that token. */
struct st_row_grant {
	struct st_tenure *tenure; /* NULL: none */
	uint32_t generation;
	uint64_t token;
};

/* The strongest lock on a key and its owner, and the strongest of any other
 * owner. Both are an enum cl_row_lock plus 1, or 0. */
struct st_rivals {
	struct st_lock_owner first;
	uint8_t of_first, of_others;
};

/* Both create the record if the node has none. */
struct st_tenure *st_tenure_get(struct st_node *n, struct st_gid gid);
struct st_tenure *st_tenure_of(struct st_group *g);

/* Returns whether the cluster has CL_FEATURE_LOCK_TRANSFER. */
bool st_locks_travel(const struct st_node *n);
/* Returns the token of the tenure at the end of the replica's log. */
uint64_t st_tenure_token(const struct st_group *g);
bool st_grant_is_valid(const struct st_row_grant *x, const struct st_tenure *t);
/* Returns NULL if the want is a writer's, and not a session's. */
struct st_row_grant *st_grant_of(const struct st_lock_want *w);

/* Sets t->lost, and forgets the rivals. */
void st_tenure_set_lost(struct st_tenure *t, uint64_t token);
void st_tenure_add_rival(struct st_tenure *t, uint64_t key_hash,
    const struct st_lock_owner *by, enum cl_row_lock lock);

struct st_holder;
/* The holder is about to lose its locks, although it may be alive. */
void st_tenure_revoke(const struct st_holder *h);
void st_grant_revoke(const struct st_row_grant *x);

/* The rows of a LOCK or LOCK_ALL request, which are locked in the table. */
struct st_granting {
	struct st_node *node;
	const struct st_lock_owner *by;
	const struct cl_point *points;
	uint32_t n;
	enum cl_row_lock strength;
	const char *strengths; /* if not NULL, one for each point instead */
	struct cl_lock_grant *grants; /* n, for the reply */
	const struct cl_rows *read;   /* for st_granting_end */
};
/* Precedes the read of the rows, and may yield. Returns false if the request
 * has to be repeated. */
bool st_granting_begin(struct st_granting *x, uint64_t deadline_us);
/* Follows the read without a yield, and completes x->grants. Returns false if
 * the request has to be repeated. */
bool st_granting_end(struct st_granting *x);
enum cl_row_lock st_granting_strength(const struct st_granting *x, uint32_t i);
/* Returns whether the point must wait for the commits in progress that only
 * rely on its row. They may have lost a shared lock, and a single statement
 * checks a foreign key without one. */
bool st_granting_awaits_sharers(
    const struct st_granting *x, uint32_t i, struct st_group *g);

/* Follows a writer's pass of the row locks, and may yield. Returns false if the
 * write has to be repeated. */
bool st_tenure_admit_write(struct st_prop *p);
/* Evaluates the proposal's CL_COND_LOCKED. Does not yield. */
bool st_tenure_locks_hold(struct st_prop *p);

#endif
