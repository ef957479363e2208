/* Reads by key and scans: applied rows of groups that this node leads, checked
 * again after the read (CONSENSUS 4). */
#ifndef STORAGE_READ_READ_H
#define STORAGE_READ_READ_H

#include "storage/raft/elect.h"
#include "storage/raft/group.h"
#include "storage/serving/serving.h"

struct st_read_ask {
	struct st_node *node;
	struct arena *arena; /* of the request: the rows', too */
	const struct cl_read *m;
	uint64_t catalog;
	uint64_t deadline_us;
	const struct st_reader *as; /* may be NULL */
	/* Another session has locked the table. Only a redirect goes before
	 * that refusal, so that the sender queues for the lock at the leader.
	 */
	bool locked;
};
/* In a fiber. Rows come in the order of the points; when they would not fit one
 * frame only the first ones come, and the sender asks for the rest. */
struct err *st_read(const struct st_read_ask *ask, struct cl_rows *out);
/* The same for the points of a lock request. */
struct err *st_read_locked(struct st_node *n, struct arena *a,
    const struct cl_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_rows *out);

/* A page is asked for. `resume` is empty for the first one. */
struct st_scan_ask {
	struct st_node *node;
	struct arena *arena; /* of the request: the page's, too */
	const struct cl_scan *m;
	bool locked; /* as in st_read_ask */
	struct str resume;
	/* What is not in one of these is left out; none: nothing is. */
	const struct cl_key_range *among;
	uint32_t n_among;
	/* As in SCAN_PLAN. */
	const struct cl_index_range *candidates;
	uint32_t n_candidates;
	struct str program;
	/* As in SCAN_TERMS; index 0: it is another request. */
	uint32_t inverted;
	struct str term_request;
	uint64_t catalog;
	uint64_t deadline_us;
	const struct st_reader *as; /* may be NULL */
	/* Set if the leader has passed the scan on (scan_follower.h). */
	const struct cl_follower_scan *delegated;
	/* Whether table locks apply, and the session that passes its own. */
	bool obeys_locks;
	const uint8_t *session; /* may be NULL */
};
struct err *st_scan(const struct st_scan_ask *ask, struct cl_page *out);
/* The same by an index: bounds, ranges, order and resume key are of its keys.
 */
struct err *st_scan_index(
    const struct st_scan_ask *ask, uint32_t index, struct cl_page *out);

/* COUNTS_GET: returns this node's row counts. For table 0, a page of the
 * tables above `after`; more may follow a page of CL_OBJECTS_MAX. */
struct err *st_counts(struct st_node *n, struct arena *a, uint32_t table,
    uint32_t after, struct cl_counts *out);
/* Estimates how much of that table a repeated scan reads past the scan cache.
 */
uint32_t st_uncached_percent(struct st_node *n, const struct cl_table_count *t);

#endif
