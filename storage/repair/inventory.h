/* An inventory has the digests of a resynchronizing replica's next rows. The
 * replica sends them with its requests, so that the pages omit the rows that it
 * has (doc/internals/resync.md, "Comparing rows").
 *
 * No log entry changes a row beyond the last page, so an inventory serves until
 * the pages have reached its end. A new catalog can still change which rows are
 * the group's, and st_inventory_install notices that. */
#ifndef STORAGE_REPAIR_INVENTORY_H
#define STORAGE_REPAIR_INVENTORY_H

#include "storage/rows/books.h"
#include "storage/state/pass.h"

struct st_inventory_row {
	struct str key;
	uint64_t digest;
};

struct st_inventory {
	/* The caller sets these. */
	struct arena *arena;              /* a root */
	const struct cl_catalog *catalog; /* for st_inventory_job only */
	struct st_gid gid;
	enum st_pass_mode mode;
	uint32_t bytes_max;
	struct str after;
	/* Before this key the counters are of no use. The job and
	 * st_inventory_note advance it for the next inventory. */
	struct str counts_from;

	/* The job's results. It covers the keys in (after, upto]. */
	bool unknown; /* it met a table that the catalog does not know */
	struct str upto;
	bool counted; /* it has the counters' checksum, and no rows */
	uint64_t checksum;
	struct st_inventory_row *rows;
	uint32_t n, cap;
	size_t bytes; /* of those rows */

	/* The progress of the pages. */
	uint32_t at;     /* the first row beyond the last page */
	uint32_t probed; /* the number of runs for which `differs` is known */
	bool differs[CL_ROW_RUNS_MAX];
	bool spent; /* it serves no further page */
};

/* A reading job of bounded length, whose argument is the inventory. */
void st_inventory_job(struct kv *kv, void *arg);
/* Sets `what` and `runs` of the request for the next page, in `a`. */
void st_inventory_ask(
    const struct st_inventory *x, struct arena *a, struct cl_resync_get *m);
/* Whether a received page stays within the runs of its request. */
bool st_inventory_fits(
    const struct cl_resync_get *m, const struct cl_resync_page *page);
/* Takes note of the answer. Returns false if it covers no keys. */
bool st_inventory_note(struct st_inventory *x, const struct cl_resync_get *m,
    const struct cl_resync_page *page);
/* In a job: prepares the stored rows in (after, upto] for the page's rows,
 * which the caller then puts. Those that the sender lacks are removed. Returns
 * false, and writes nothing, if they are not those of the inventory. */
bool st_inventory_install(const struct st_inventory *x, struct st_books *b,
    const struct cl_resync_page *page, struct str after, struct str upto);
/* A page is installed up to that key. */
void st_inventory_advance(struct st_inventory *x, struct str upto);

#endif
