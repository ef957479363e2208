/* Decides which ordered shards split and merge, how many home groups a
 * placement has, and which of them is the target of each shard
 * (doc/internals/shards.md, "The balancer"). Pure functions; carriers.h carries
 * out the moves. No safety rule depends on these decisions. */
#ifndef CLUSTER_BALANCER_H
#define CLUSTER_BALANCER_H

#include "cluster/carriers.h"
#include "cluster/shard_survey.h"

#define CL_SPLIT_PARTS_MAX 4096u /* for skaidb.split() */
/* A shard is idle up to cl_balancing.busy_load divided by this. */
#define CL_IDLE_DIVISOR 20u
/* A cut may miss its offset by a part's size divided by this. */
#define CL_CUT_SLACK_DIVISOR 32u

/* A limit of 0 turns its rule off. */
struct cl_balancing {
	struct cl_shard_survey *survey;
	struct cl_down down;
	uint64_t shard_bytes;    /* storage.shard_size */
	uint64_t spread_bytes;   /* storage.spread_size */
	uint64_t group_bytes;    /* storage.split_size */
	uint64_t busy_load;      /* storage.split_rate, per minute */
	uint64_t merge_after_us; /* storage.merge_after */
	cl_stamp now;
	bool shuffles;         /* storage.shuffle_shards */
	uint64_t shuffle_seed; /* 0: no random change this time */
};

/* Notes in the survey at which offsets the table's shards are to be cut. The
 * caller gets the keys from the nodes, and sets `has_cuts`. */
void cl_balance_cuts(struct arena *a, const struct cl_balancing *b,
    const struct cl_catalog *c, uint32_t table);

enum cl_balance_result {
	CL_BALANCED,
	CL_BALANCE_WAITS, /* for a node, a move or another survey */
	CL_BALANCE_CHANGED
};
struct cl_balance;
/* Makes the decisions for a placement. That visits each of its tables, and may
 * run on any thread that has `a` and the survey to itself. The result lives in
 * `a`, and points into the catalog. */
const struct cl_balance *cl_balance_decide(struct arena *a,
    const struct cl_balancing *b, const struct cl_catalog *c,
    uint32_t placement);
/* Adds them to the empty change `d`, whose catalog may be newer. It leaves out
 * those that a change since then may have outdated. */
enum cl_balance_result cl_balance_write(
    struct arena *a, const struct cl_balance *x, struct cl_ddl *d);

/* Asks the balancer to cut an ordered table into `parts` equal shards. It
 * resets cl_shards.parts when they have reached their groups. */
void cl_balance_request(
    struct cl_ddl *d, const struct cl_table *t, uint32_t parts);

#endif
