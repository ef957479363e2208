/* Removes a group's rows, history and index entries from this node, for a
 * replica that is being resynchronized or reclaimed. Inside engine jobs. */
#ifndef STORAGE_REPAIR_CLEAR_H
#define STORAGE_REPAIR_CLEAR_H

#include "base/engine.h"
#include "cluster/catalog.h"
#include "storage/state/ids.h"

/* When the replica's state is replaced. From then on its counters and indexes
 * are those of the rows that get installed. */
void st_clear_books(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid);

/* The history goes first, then the index entries by index, then the rows. */
struct st_clear_position {
	bool rows;
	uint32_t index; /* 0: the history */
	struct str key; /* that of an index entry lacks its prefix */
};

struct st_clearing {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_gid gid;
	struct str upto; /* the last row key to remove; empty: all */
	struct st_clear_position at;
	bool reclaims; /* no rows will take their place */

	/* Results of one job. */
	struct st_clear_position next; /* its key is in `arena` */
	bool done;
	bool unknown; /* it met a table that the catalog does not know */
	uint64_t rows, bytes;
};

/* One bounded step. The rows are in no counter, no entry changes them, and no
 * reader asks for them. */
void st_clear_job(struct kv *kv, void *arg);

#endif
