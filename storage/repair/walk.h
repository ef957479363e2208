/* The rows and index entries of one table on a node, for the checks of REPAIR
 * CLUSTER. Those of all groups lie together, so a check covers all of the
 * node's replicas in one pass. */
#ifndef STORAGE_REPAIR_WALK_H
#define STORAGE_REPAIR_WALK_H

#include "storage/raft/group.h"

/* One engine transaction of a check. */
struct st_check {
	struct st_node *node;
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	uint32_t table;
	const struct cl_placement *placement;
	const struct cl_shards *shards; /* NULL if the table is hashed */
	bool *wanted;                   /* by group */
	bool *wrong;                    /* out, by group */
	uint64_t rows, bytes;           /* that it has read */
	uint64_t until_us;
	/* The periodic scrub, which takes no step of unbounded length. */
	bool background;
	/* Out: the step needs a replica that is unreachable or behind. */
	bool postponed;
};

/* Prepares the check of the node's replicas of a table, or with `only`, of that
 * one. Returns false if there is none. */
bool st_check_open(
    struct st_check *x, uint32_t table, const struct st_gid *only);
/* Begins an attempt of the job, and leaves out the incomplete replicas, whose
 * rows are all being replaced. */
void st_check_begin(struct st_check *x, struct kv *kv);
/* Counts a row or an entry, and returns whether the job has read enough. */
bool st_check_spend(struct st_check *x, struct str key, struct str value);

struct st_gid st_check_gid(const struct st_check *x, uint32_t group);
/* Returns the group of a row key, or -1 if that group is not wanted. */
int st_check_group(const struct st_check *x, struct str key);
/* The lowest key that a wanted group may have under an id. */
struct str st_check_first_key(const struct st_check *x, uint32_t id);
/* Whether a cursor is still under that id. */
bool st_check_within(struct str key, uint32_t id);
/* Moves a cursor of KV_ROWS past a row that is not wanted, and past all that
 * are known to follow it. */
bool st_check_skip(
    const struct st_check *x, struct kv_cur *c, struct str *k, struct str *v);
/* A number that changes with the rows, and with the wanted groups. */
uint64_t st_check_fingerprint(const struct st_check *x, struct kv *kv);

/* Whether the group's rows have changed hands since the check's catalog. */
bool st_check_is_outdated(const struct st_check *x, uint32_t group);

enum st_suspicion {
	ST_SUSPICION_HOLDS,
	ST_SUSPICION_MOOT,    /* the replica is being replaced anyway */
	ST_SUSPICION_OUTDATED /* its rows have changed hands: check again */
};
/* After the job, for a group that seemed wrong. May set x->postponed. Yields.
 */
enum st_suspicion st_check_confirm(
    struct st_check *x, uint32_t group, struct st_group **out);

#endif
