/* Row locks from the inside: rowlocks.c, deadlock.c. */
#ifndef STORAGE_TXN_ROWLOCKS_INT_H
#define STORAGE_TXN_ROWLOCKS_INT_H

#include "storage/txn/rowlocks.h"

#define ST_HOLDER_LISTS 64u
/* deadlock_timeout: who waits so long looks for a circle, again and again. */
#define ST_DEADLOCK_LOOK_US 1000000u

/* What one request of a session has locked, or waits for. */
struct st_held {
	struct list link; /* st_holder.held */
	struct st_lock_req req;
	uint32_t savepoint;
	bool over; /* given up, maybe before it is granted */
};

/* A session that has row locks here, or asks for some. */
struct st_holder {
	struct list link; /* by session */
	struct arena *arena;
	struct st_lock_owner by;
	uint64_t until_us; /* then it is gone, unless it is heard of */
	struct list held;
	uint32_t n;       /* rows */
	uint32_t running; /* requests of it that are served */
	bool over;        /* its transaction is */
	/* The last savepoint that it went back to. What it asked for since
	 * that, and comes now, nobody waits for: later ones have higher
	 * numbers. */
	uint32_t back;
};

struct st_rowlocks {
	struct st_locks locks;
	struct list holders[ST_HOLDER_LISTS];
};

struct st_holder *st_holder_find(struct st_node *n, const uint8_t *session);
/* What it waits for; NULL: it does not. */
const struct st_lock_req *st_holder_waits(const struct st_holder *h);

#endif
