/* Removes a group's rows, history and index entries from this node, for a
 * replica that is being resynchronized or reclaimed. Inside engine jobs. */
#ifndef STORAGE_REPAIR_CLEAR_H
#define STORAGE_REPAIR_CLEAR_H

#include "base/engine.h"
#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "storage/state/ids.h"

/* When the replica's state is replaced. From then on its counters and indexes
 * of hashed tables are those of the rows that get installed. Those of ordered
 * tables go on following the stored rows. A `damaged` replica may have stray
 * index entries. */
void st_clear_books(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, bool damaged);

/* In its place for ST_PASS_TRUSTED. It leaves each index that is not whole in
 * the state ST_INDEX_FILL, so that the pages add its entries. Returns false if
 * an index may have stray entries. */
bool st_keep_indexes(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid);
/* After the last page of such a pass, those indexes are whole. */
void st_kept_indexes_end(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid);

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
	/* The rows stay, and so do their entries as far as that is cheap. */
	bool keeps_rows;
	/* Or NULL. The rows of which it has only remains stay, because they may
	 * be the last intact ones. */
	const struct cl_resync_page *page;

	/* Results of one job. */
	struct st_clear_position next; /* its key is in `arena` */
	bool done;
	bool unknown; /* it met a table that the catalog does not know */
	uint64_t rows, bytes;
};

/* One bounded step. No entry changes the rows, and no
 * reader asks for them. */
void st_clear_job(struct kv *kv, void *arg);

struct st_books;
/* Removes a row that has stayed for the page, in the job that installs it. */
void st_clear_spared(struct st_books *b, struct str key);

#endif
