/* The replicated copy of the lock manager's leased locks: one row for each
 * session in CL_TABLE_LOCK_LOG of the catalog's Raft group. A row lists at
 * least the locks that its session was told it holds. Releases are logged
 * later, so it may list more. See doc/internals/locking.md.
 *
 * The row's key is the session id. Format 1 of its only column, little-endian:
 *
 *   format 1 | incomplete 1 | age 8 | { kind 1 | mode 1 | database 4 | id 8 }
 */
#ifndef STORAGE_TXN_LOCK_LOG_H
#define STORAGE_TXN_LOCK_LOG_H

#include "cluster/locks.h"
#include "storage/raft/group.h"

/* A session with more locks takes further ones without a log write. */
#define ST_LOGGED_LOCKS_MAX 256u

struct st_lock_record {
	bool incomplete; /* the session may hold any other lock too */
	uint64_t age;    /* of its transaction */
	uint32_t n;
	struct cl_object_lock locks[ST_LOGGED_LOCKS_MAX];
};

bool st_object_locks_valid(const struct cl_object_lock *locks, uint32_t n);

/* Returns the whole row. */
struct str st_lock_record_encode(
    struct arena *a, const struct st_lock_record *r);
/* A malformed row gives an incomplete record, which is always safe. */
void st_lock_record_decode(struct str row, struct st_lock_record *out);

/* The lock manager's callbacks. They do not yield. */
struct st_lock_log_owner {
	/* Adds what the session holds now to the empty record. */
	void (*collect)(
	    void *arg, const uint8_t *session, struct st_lock_record *out);
	/* Receives a record of an earlier term. */
	void (*restore)(
	    void *arg, const uint8_t *session, const struct st_lock_record *r);
	void *arg;
};

struct st_lock_log;

struct st_lock_log *st_lock_log_new(
    struct st_node *n, struct st_lock_log_owner owner);
/* Forgets the previous term. `term` is zero if this node is not the leader. */
void st_lock_log_reset(struct st_lock_log *l, struct raft_term term);
/* In a fiber: restores the records, once in each term. Returns false if the
 * term has ended. */
bool st_lock_log_load(struct st_lock_log *l);
/* Whether the feature level and the disk allow log writes. */
bool st_lock_log_is_writable(const struct st_lock_log *l);

/* Whether every later leader will assume that the session holds the lock. */
bool st_lock_log_covers(const struct st_lock_log *l, const uint8_t *session,
    const struct cl_object_lock *lock);
/* Queues the session's row for writing, which follows within a moment. Without
 * `create`, it does nothing for a session that has no row. */
void st_lock_log_touch(
    struct st_lock_log *l, const uint8_t *session, bool create);
bool st_lock_log_is_pending(
    const struct st_lock_log *l, const uint8_t *session);
/* In a fiber: writes one batch of queued rows, or waits for the batch in
 * progress. Returns false if the write has failed. */
bool st_lock_log_flush(struct st_lock_log *l);
/* For a stopping node: appends the queued rows without waiting. */
void st_lock_log_stop(struct st_lock_log *l);

#endif
