/* A get of rows by key, for source_get.c and source_compare.c. */
#ifndef GATEWAY_KV_SOURCE_GET_H
#define GATEWAY_KV_SOURCE_GET_H

#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"

struct gw_get {
	struct gw_source *src;
	struct arena *arena; /* of the results */
	const struct sql_get_req *what;
	const struct str *keys;
	size_t n;
	struct sql_row *rows;
	bool *found;
	const cl_stamp *since; /* by key, for a read of occupants; or NULL */

	struct gw_rowlocks *locks; /* NULL: rows are only read */
	bool *busy;                /* as in sql_lock_req */
	uint64_t lock_until_us;    /* by lock_timeout */
	uint64_t blocked_us; /* when its wait for locked rows began, or 0 */
	/* NOWAIT concerns only rows. After a table lock has refused it, the
	 * request waits for that as SKIP LOCKED does, and is then repeated. */
	bool awaits_table;
	struct gw_as_of as_of;
	struct want *wants;
	size_t left;
	struct cond wake;
	struct batch **batches;
	uint32_t n_batches, cap_batches;
	/* The member that this round looked up last, if `peer` is set. */
	uint32_t member;
	struct gw_peer *peer;
	const char *why; /* the last thing that went wrong */
};

static inline bool
gw_get_keeps_locks(const struct gw_get *g)
{
	return g->locks && g->what->lock.wait != SQL_ROW_PEEK &&
	       g->what->lock.wait != SQL_ROW_AWAIT;
}

/* These four may yield. They return 40001 for a row that has changed since the
 * snapshot of a block. The first one completes a get that has all its rows. */
struct err *gw_get_compare(const struct gw_get *g);
/* Follows a refusal of the only row. Ends the get if the snapshot lacks it. */
struct err *gw_get_check_awaited(struct gw_get *g);
/* Follows a refusal of NOWAIT. */
struct err *gw_get_check_refused(const struct gw_get *all);
/* Precedes the wait for a row that comes after the first n. */
struct err *gw_get_check_first(const struct gw_get *all, size_t n);

#endif
