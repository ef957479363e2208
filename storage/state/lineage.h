/* The lineage of a data directory: the processes that have run on it, each with
 * the last generation that it wrote. It tells a restart from a start on a copy
 * (doc/internals/node-identity.md). */
#ifndef STORAGE_STATE_LINEAGE_H
#define STORAGE_STATE_LINEAGE_H

#include "cluster/msg.h"

/* Oldest first. The last process is the one that runs. */
struct st_lineage {
	struct cl_process *processes;
	uint32_t n;
};

enum st_descent {
	ST_DESCENDS,
	/* An ancestor wrote more than the directory has. This proves that the
	 * directory is a copy. */
	ST_STALE,
	/* The process ran on another directory. Either may be the original. */
	ST_DIVERGED
};

/* Compares a lineage with the last process of that member that a peer has seen.
 * Incarnation 0 means that the peer has seen none. */
enum st_descent st_lineage_check(
    struct st_lineage l, const struct cl_process *seen);
/* Appends a process, and forgets the oldest beyond CL_LINEAGE_MAX. */
void st_lineage_add(struct st_lineage *l, struct arena *a, struct cl_process p);

/* What a node stores about itself and the other members. */
struct st_roster {
	struct st_lineage lineage;
	struct st_roster_entry {
		uint32_t member, incarnation;
		uint64_t generation;
		struct str addr;
	} * entries;
	uint32_t n;
};

/* Format 1; golden bytes in t/lineage_test.c. */
void st_roster_put(struct buf *b, const struct st_roster *r);
/* The result points into `bytes`. Returns false if they are malformed. */
bool st_roster_get(struct arena *a, struct str bytes, struct st_roster *r);

/* Where the directory was last in use, and which members saw it there. */
struct st_whereabouts {
	uint64_t inode; /* engine_damage.inode */
	struct str addr;
	uint32_t *contacts;
	uint32_t n_contacts;
};

/* Format 1; golden bytes in t/lineage_test.c. */
void st_whereabouts_put(struct buf *b, const struct st_whereabouts *w);
/* The result points into `bytes`. Returns false if they are malformed. */
bool st_whereabouts_get(
    struct arena *a, struct str bytes, struct st_whereabouts *w);

#endif
