/* Compares the values of a node's rows with those of the other replicas
 * (doc/internals/resync.md, "Comparing values").
 *
 * Replicas that store the same version of a row must store the same bytes. So
 * the comparison needs no common log index, and delays no write. The counters
 * show whether the replicas have the same versions (scrub.h). */
#ifndef STORAGE_REPAIR_VALUES_H
#define STORAGE_REPAIR_VALUES_H

#include "storage/repair/walk.h"

#define ST_TIES_LISTED 16u

struct st_values_step {
	struct str next; /* the key to continue at; empty at the table's end */
	struct cl_key_range
	    rows; /* of an ordered table: the shard that was read */
	/* The first keys whose values are tied. Only one party lists them. */
	struct str tied[ST_TIES_LISTED];
	uint32_t n_tied;
};

/* Compares a page of rows from the key `from` on, which is empty at the table's
 * start. Sets x->wrong for the groups in which this node has a corrupt row or
 * is outvoted, or sets x->postponed. It only reports a tie,
 * because a rebuild could destroy the right value. Yields. */
struct st_values_step st_values_compare(struct st_check *x, struct str from);

struct err *st_values_serve(struct st_node *n, struct arena *a,
    const struct cl_values_get *m, uint64_t catalog, struct cl_values *out);

#endif
