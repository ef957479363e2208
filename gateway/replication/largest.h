/* Finds the slot that retains the most of the journal.
 *
 * Within a database, that is the slot that is furthest behind. The databases
 * are counted over as many calls as it takes, always the smallest so far first.
 * The search thus ends soon after the second largest one has been counted. */
#ifndef GATEWAY_REPLICATION_LARGEST_H
#define GATEWAY_REPLICATION_LARGEST_H

#include "gateway/replication/status.h"

/* Zeroed, no search is in progress. */
struct gw_largest {
	struct arena *arena;
	struct gw_candidate *candidates; /* one for each database */
	uint32_t n;
};

/* What a keeper has just found out. */
struct gw_largest_input {
	const struct cl_catalog *catalog;
	struct gw_stream_reports *reports;
	uint64_t journal_bytes;
};

/* Counts for about a second, and returns false if the search must go on.
 * Otherwise *slot is the result. It is 0 if a database retains even more that
 * its slots have confirmed. It is also 0 if no slot explains a journal of that
 * size, as when a replica has not applied the last purge yet. */
bool gw_largest_find(struct gw_largest *l, struct gw_worker *w,
    const struct gw_largest_input *in, uint32_t *slot);
void gw_largest_reset(struct gw_largest *l);

#endif
