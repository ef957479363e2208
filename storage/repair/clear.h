/* Removes a group's rows, history and index entries from this node, for a
 * replica that is being resynchronized or reclaimed. Inside engine jobs. */
#ifndef STORAGE_REPAIR_CLEAR_H
#define STORAGE_REPAIR_CLEAR_H

#include "base/engine.h"
#include "cluster/catalog.h"
#include "storage/state/ids.h"

/* When the replica's state is replaced. From then on its counters and indexes
 * of hashed tables are those of the rows that get installed. Those of ordered
 * tables go on following the stored rows. A `damaged` replica may have stray
 * index entries. */
void st_clear_books(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, bool damaged);

enum st_clear_phase {
	ST_CLEAR_HISTORY,
	ST_CLEAR_ENTRIES,
	ST_CLEAR_BUCKETS,
	ST_CLEAR_ROWS
};

struct st_clear_position {
	enum st_clear_phase phase;
	uint32_t id;    /* of the entries' index, or the buckets' table */
	struct str key; /* within that id, or else a whole one */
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

/* One bounded step. No entry changes the rows, and no
 * reader asks for them. */
void st_clear_job(struct kv *kv, void *arg);

#endif
