/* Locks on keys of one group: a pure structure, no fiber and no clock.
 *
 * A request takes all its keys at once, in one place of the queue of each;
 * queues are first come, first served, requests that do not exclude each other
 * (cl_row_lock_excludes) do not wait for each other.  Since all places are
 * taken in one step there is no deadlock among requests.
 *
 * Requests of transactions have an age, and places in several groups, so that
 * they could wait for each other in a circle.  One waits only for younger ones
 * (wait-die, CONSENSUS 5), and never for a request without an age that waits
 * itself: it goes in front of that one.  Several requests of one transaction
 * are not in each other's way.
 *
 * Requests may have an owner (row locks of sessions, rowlocks.h).  Those of one
 * owner are not in each other's way, and who has a lock on a key, or waits for
 * it longer, goes before others who wait for it. So does who need not wait: as
 * in PostgreSQL, a waiter is in nobody's way.
 *
 * A large prepared part has runs (key_runs.h) in place of wants. They are
 * granted from the start, and stand before every queue of their keys. The same
 * holds for the escalated row locks of a session (key_set.h).
 *
 * A request that is alone in the structure, or alone with its transaction, may
 * leave its wants unlisted until another caller asks about a key. So a bulk
 * write without competition does no work for each key.
 *
 * The structure holds no memory of its own but its hash table: a request's
 * wants are the caller's and stay until st_locks_release. */
#ifndef STORAGE_STATE_LOCKS_H
#define STORAGE_STATE_LOCKS_H

#include "base/arena.h"
#include "base/list.h"
#include "cluster/key_set.h"
#include "cluster/msg.h"
#include "storage/state/ids.h"
#include "storage/state/key_runs.h"

struct st_lock_req;

/* A session and its transaction's age, by which it is known where the session
 * is not: ages are nearly unique. */
struct st_lock_owner {
	uint8_t session[16]; /* all zero: not known */
	uint64_t age;        /* 0: not known */
	bool of_session;     /* its locks may outlast that transaction */
};

struct st_lock_want {
	struct str key;
	/* Rows have all four; keys of a group the first, for conditions, which
	 * is shared, and the last, for writes. */
	enum cl_row_lock lock;
	bool writes; /* prepared: readers of the key wait for it */
	/* The structure's own. */
	bool blocked;
	bool passes; /* it waits only for granted locks */
	uint64_t hash;
	struct list link;
	struct st_lock_req *req;
};

struct st_lock_req {
	struct st_lock_want *wants;
	uint32_t n;
	struct st_key_run *runs; /* then it has no wants */
	uint32_t n_runs;
	struct cl_key_set *set; /* then it has no wants either; or NULL */
	enum cl_row_lock set_lock;
	uint32_t n_blocked; /* 0 = granted */
	bool queued;
	/* It waits for the range of another's key set even within its owner's.
	 */
	bool exact;
	struct list wait;  /* st_locks.waiting, sets or unlisted */
	bool prepared;     /* held by the log: readers wait for it too */
	uint64_t age;      /* of its transaction, the older the less; 0: none */
	struct st_txn txn; /* which one; stamp 0: none, or it has no other */
	const struct st_lock_owner *by; /* NULL: nobody's */
	/* When its owner began to wait, perhaps at another node; 0: unknown. It
	 * queues ahead of the requests that began later. */
	uint64_t since_us;
	bool first; /* it queues ahead of all waiters without this flag */
	bool probe; /* it only waits for others, so no observer learns of it */
	/* Called by st_locks_release of another when this one is granted. */
	void (*granted)(struct st_lock_req *req);
	/* Set while it is unlisted; calls st_lock_req_init, without yielding.
	 */
	void (*list)(struct st_lock_req *req);
	void *owner;
	/* Of a prepared part: its commit timestamp, once that is known. Such a
	 * transaction waits for nothing, so any other may wait for it. */
	cl_stamp committed;
};

/* While it is active, it learns of each request that is about to be released.
 * Only one that covers a range of keys can still be unlisted then. */
struct st_lock_observer {
	bool active;
	void (*released)(void *arg, const struct st_lock_req *req);
	void *arg;
};

struct st_locks {
	struct arena *arena;
	const struct st_lock_observer *observer; /* or NULL */
	struct list *buckets;
	uint32_t n_buckets; /* a power of two */
	uint32_t n_wants;   /* a run or an unlisted request counts as one */
	struct st_key_run_index runs;
	struct list sets;     /* the requests that have a key set */
	struct list unlisted; /* if it has any, the buckets are empty */
	uint32_t n_reqs;
	struct list waiting; /* requests that are not granted (st_lock_req.wait)
			      */
};

void st_locks_init(struct st_locks *l, struct arena *a);

/* Sorts wants by cl_key_cmp and merges equal keys (the stronger lock wins); n
 * may shrink. */
void st_lock_req_init(
    struct st_lock_req *req, struct st_lock_want *wants, uint32_t n);
/* Returns the position of the first key at or above `from`, or r->n. */
uint32_t st_lock_req_from(const struct st_lock_req *r, struct str from);
/* Queues the request; true when it is granted at once. */
bool st_locks_acquire(struct st_locks *l, struct st_lock_req *req);
/* Grants a request that another node has granted, even if it conflicts. */
void st_locks_impose(struct st_locks *l, struct st_lock_req *req);
/* Iterates over the owner's granted wants of the key; `after` is NULL at first.
 */
const struct st_lock_want *st_locks_next_own(struct st_locks *l,
    const struct st_lock_owner *by, struct str key,
    const struct st_lock_want *after);
/* Grants a request without its wants, if no other transaction has a lock.
 * Otherwise it returns false, and does not queue the request. */
bool st_locks_acquire_unlisted(struct st_locks *l, struct st_lock_req *req,
    void (*list)(struct st_lock_req *req));
/* As st_locks_acquire, for a transaction's; ST_LOCKS_BUSY: it would have to
 * wait for one that is not younger, and is not queued; st_lock_want.blocked
 * says for which keys. */
enum st_locked {
	ST_LOCKS_GRANTED,
	ST_LOCKS_WAITS,
	ST_LOCKS_BUSY,
	ST_LOCKS_HELD /* a session has a row of it (propose_int.h) */
};
enum st_locked st_locks_acquire_aged(
    struct st_locks *l, struct st_lock_req *req);
/* `to` takes the places of `from`, which is granted and wants the same, be it
 * by runs. */
void st_locks_hand_over(
    struct st_locks *l, struct st_lock_req *from, struct st_lock_req *to);
/* Whether a request that is not granted wants the key. */
bool st_locks_awaited(struct st_locks *l, struct str key);
/* Iterates over the wants that wait for the key; `after` is NULL at first. */
const struct st_lock_want *st_locks_next_waiter(
    struct st_locks *l, struct str key, const struct st_lock_want *after);
/* Whose prepared write is on the key; NULL: none. */
struct st_lock_req *st_locks_prepared(struct st_locks *l, struct str key);
/* The same among the requests for which `matters` returns true. */
struct st_lock_req *st_locks_prepared_if(struct st_locks *l, struct str key,
    bool (*matters)(void *arg, const struct st_lock_req *req), void *arg);
bool st_lock_same_owner(
    const struct st_lock_owner *a, const struct st_lock_owner *b);
/* Has the owner the key, with that lock or a stronger one? */
bool st_locks_has(struct st_locks *l, const struct st_lock_owner *by,
    struct str key, enum cl_row_lock lock);
/* Would the owner get it at once? */
bool st_locks_free(struct st_locks *l, const struct st_lock_owner *by,
    struct str key, enum cl_row_lock lock);
/* A request that the waiting one waits for; NULL: it does not wait. */
const struct st_lock_req *st_locks_ahead(
    const struct st_locks *l, const struct st_lock_req *req);
/* The keys that begin with `prefix`, up to `max`, each once: how many requests
 * have it, and wait for it. It does not look for long: of a hundred thousand
 * wants some are left out. */
struct st_locked_key {
	struct str key;                      /* as long as the lock */
	uint32_t shared, exclusive, waiting; /* exclusive: to change it */
	uint64_t age; /* of the oldest that has it; 0: not known */
};
uint32_t st_locks_list(struct st_locks *l, struct str prefix,
    struct st_locked_key *out, uint32_t max);
/* Calls fn for the owner of each request that the waiting one waits for. */
void st_locks_blockers(const struct st_locks *l, const struct st_lock_req *req,
    void (*fn)(void *arg, const struct st_lock_owner *by), void *arg);
/* Gives up what the request holds, or its place in the queues, and grants
 * those behind it. Nothing happens when it is not queued. */
void st_locks_release(struct st_locks *l, struct st_lock_req *req);
/* Grants what waited for keys that a key set no longer has. */
void st_locks_reconsider(struct st_locks *l);

#endif
