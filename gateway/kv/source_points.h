/* Reads or locks rows of any tables with one request to each leader. There is
 * one attempt: after a failure the caller uses gw_source_get, which retries and
 * waits. */
#ifndef GATEWAY_KV_SOURCE_POINTS_H
#define GATEWAY_KV_SOURCE_POINTS_H

#include "gateway/worker/stmt.h"
#include "sql/constraint/ahead.h"

struct gw_point {
	const struct cl_table *table;
	struct str key;         /* primary-key bytes */
	enum sql_row_lock lock; /* for gw_points_lock */
	struct str value; /* out: the stored row; empty if there is none */
	uint64_t token;   /* out: of the lock */
	bool if_absent;   /* the lock is refused if the key has a row */
	bool lock_only;   /* the lock has CL_LOCK_ONLY */
};

/* Returns the strength of the point's lock (cluster/locks.h). */
unsigned gw_point_strength(const struct gw_point *p);

/* Reads n > 0 rows from s->snapshot, or else the newest ones. Returns false on
 * any failure. Yields. `overlap` may be NULL; it runs once the requests are
 * sent, and its failure counts too. */
bool gw_points_read(struct gw_stmt *s, struct arena *a, struct gw_point *points,
    uint32_t n, struct sql_overlap *overlap);
/* Takes n > 0 locks if all are free, and reads their rows. Returns false, with
 * none taken, otherwise. The caller records them with gw_rowlocks_have. Yields.
 * Unless `free_since_us` is NULL, it gets a time of the monotonic clock after
 * which no other transaction has had a conflicting lock or write. */
bool gw_points_lock(struct gw_stmt *s, struct arena *a, struct gw_point *points,
    uint32_t n, struct sql_overlap *overlap, uint64_t *free_since_us);

#endif
