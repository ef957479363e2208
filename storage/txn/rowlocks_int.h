/* Row locks from the inside: rowlocks.c, row_wait.c, tablelocks.c, deadlock.c.
 */
#ifndef STORAGE_TXN_ROWLOCKS_INT_H
#define STORAGE_TXN_ROWLOCKS_INT_H

#include "cluster/locks.h"
#include "storage/txn/deadlock.h"
#include "storage/txn/rowlocks.h"

#define ST_HOLDER_LISTS  64u
#define ST_BARRIER_LISTS 4093u /* a prime, since table ids have strides */
/* deadlock_timeout: who waits so long looks for a circle, again and again. */
#define ST_DEADLOCK_LOOK_US 1000000u

/* Counts a session's row lock requests that imply one mode on one table. */
struct st_table_use {
	struct list link; /* st_holder.tables */
	uint32_t table;
	enum cl_table_mode mode;
	uint32_t requests;
	struct st_held *escalated[CL_ROW_UPDATE + 1]; /* by lock; or NULL */
};

/* A wait for a barrier (modes below SHARE), or by a barrier for writers. */
struct st_table_wait {
	uint32_t table;
	enum cl_table_mode mode;
	uint8_t passes;       /* cl_lock_passes */
	bool reads;           /* a read waits, and not a lock request */
	uint64_t last_holder; /* later holders are not waited for; 0: all are */
	uint64_t until_us;    /* the wait is over after this time */
};

/* What one request of a session has locked, or waits for. */
struct st_held {
	struct list link; /* st_holder.held */
	struct st_lock_req req;
	struct st_row_grant *grants; /* for each of req.wants (tenure.h) */
	struct list covers;          /* of req.set (escalated.h) */
	bool copied;                 /* another node or group has granted it */
	struct st_table_use *use;    /* NULL: it implies no table lock */
	uint32_t rows;               /* its share of st_holder.n */
	uint32_t savepoint;
	/* It is refused once the row is gone, or newer than this; 0: never. */
	cl_stamp wanted_until;
	uint64_t awaited; /* cl_lock.holder */
	bool over;        /* given up, maybe before it is granted */
	/* It only tries the locks, and gives up by itself. Its statement may
	 * not need them, so it is no part of the waits-for graph. */
	bool brief;
};

/* A session that has row locks here, or asks for some. */
struct st_holder {
	struct list link; /* by session */
	struct arena *arena;
	struct st_lock_owner by;
	uint64_t number;   /* from 1, in the order of arrival */
	uint64_t until_us; /* then it is gone, unless it is heard of */
	uint64_t heard_us; /* by world_watch_us */
	struct list held;
	struct list tables; /* struct st_table_use */
	uint32_t n_tables;
	struct map
	    *table_index; /* by table and mode; NULL while they are few */
	struct st_table_wait wait;
	uint64_t waits_since_us;
	/* Its last wait at a barrier, to which later barriers give way. */
	struct st_table_wait turn;
	uint64_t turn_since_us;
	struct list barriers;
	uint32_t n_barriers;
	bool was_barred; /* it has waited at a barrier, and has not been told */
	uint32_t n;      /* rows */
	uint32_t running; /* requests of it that are served */
	bool over;        /* its transaction is */
	/* The last savepoint that it went back to. What it asked for since
	 * that, and comes now, nobody waits for: later ones have higher
	 * numbers. */
	uint32_t back;
	/* Keeps its place in a queue that has moved here, until the request has
	 * followed or the time is over. May be NULL. */
	struct st_held *reserved;
	uint64_t reserved_until_us;
	struct st_entry_claims *claims; /* exclusion_locks.c; or NULL */
};

struct st_rowlocks {
	struct st_locks locks;
	struct list holders[ST_HOLDER_LISTS];
	uint64_t last_holder;            /* st_holder.number */
	size_t n_hashes;                 /* in all key sets */
	uint32_t turns[ST_HOLDER_LISTS]; /* deadlock.c, by session */
	/* Until then a session acts on any cycle that it finds (deadlock.c). */
	uint64_t deferred_until_us[ST_HOLDER_LISTS];
	struct list barriers[ST_BARRIER_LISTS]; /* tablelocks.c, by table */
	size_t n_barriers;
	struct cond barrier_removed;
	struct st_lockmgr *manager;
	struct st_watches *watches;
	struct st_releases *releases;
	struct st_key_leases *leases;
	struct st_drivers *drivers;
	/* exclusion_locks.c */
	struct list new_entries, claims;
	size_t claim_bytes;
	/* No row version was above this when a session last lost its locks. */
	cl_stamp revoked_stamp;
	uint32_t n_draining; /* groups (drain.h) */
	struct map *tenures; /* struct st_tenure, by group */
	size_t n_rivals;     /* in all of them */
	/* Requests that are `copied`. Only they can conflict with granted ones.
	 */
	size_t n_copies;
	struct st_lock_transfers *transfers;
};

struct st_holder *st_holder_find(struct st_node *n, const uint8_t *session);
/* What it waits for; NULL: it does not. */
const struct st_lock_req *st_holder_waits(const struct st_holder *h);
/* Adds the sessions that it waits for at this node, for rows or tables. */
void st_holder_blockers(
    struct st_node *n, const struct st_holder *h, struct st_blockers *out);
/* Returns the holder for a request of this transaction, and keeps it until
 * st_holder_leave.  NULL: the session has begun a later transaction. */
struct st_holder *st_holder_enter(
    struct st_node *n, const uint8_t *session, uint64_t age);
void st_holder_leave(struct st_node *n, struct st_holder *h);
/* Releases all its locks. */
void st_holder_end(struct st_node *n, struct st_holder *h);
/* Waits for a queued request, which signals `granted`. `x` is NULL for a
 * writer.
 */
enum cl_refusal st_rowlocks_wait(struct st_node *n, struct st_lock_req *req,
    struct cond *granted, uint64_t until_us, const struct st_held *x);
/* The new holder of a row has seen what the previous one left. It refuses the
 * waiters that no longer want the row, and their gateways read it again. */
void st_rowlocks_dismiss(struct st_node *n, struct str key, struct str value);
/* The transaction of that age may have undone writes. Refuses the requests that
 * await it, so that their gateways ask it again. */
void st_rowlocks_dismiss_awaiting(struct st_node *n, uint64_t age);
/* Locks one key for update if that needs no wait. Otherwise returns NULL. */
struct st_held *st_holder_try_lock(
    struct st_node *n, struct st_holder *h, struct str key, uint32_t savepoint);
/* Ends the holders among these that are silent and have no table lock. */
void st_holders_evict(struct st_node *n, const struct st_blockers *blockers);
/* Counts the session as a writer of the table, as one row lock would. */
void st_holder_writes(struct st_holder *h, uint32_t table, uint32_t savepoint);

/* The `granted` callback that marks a struct st_held among the row locks. */
void st_held_granted_ev(struct st_lock_req *req);
/* Refuses a request that is waiting. */
void st_held_dismiss(struct st_node *n, struct st_held *x);
/* Adds copied locks of one table and strength. `wants` is in h->arena. */
void st_holder_impose(struct st_node *n, struct st_holder *h,
    struct st_lock_want *wants, uint32_t count,
    const struct cl_lock_copy *like);
/* Sets h->reserved, for a request that has waited for `token` microseconds. */
void st_holder_reserve(
    struct st_node *n, struct st_holder *h, const struct cl_lock_copy *waiter);
/* Returns the session's key set for locks from that savepoint on. */
struct st_held *st_holder_set(struct st_node *n, struct st_holder *h,
    uint32_t table, unsigned strength, uint32_t savepoint);
/* Returns the strength of its keys or key set, which it must have. */
unsigned st_held_strength(const struct st_held *x);
bool st_has_hash_room(const struct st_node *n, size_t more);

#endif
