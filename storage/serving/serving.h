/* The groups that a read asks, before and after it: led here and, when the read
 * is over, confirmed to be; or for CONSISTENCY ONE only held here (CONSENSUS
 * 4). Reads are checked after they were made: what was read before the check
 * was the leader's at that moment. */
#ifndef STORAGE_SERVING_SERVING_H
#define STORAGE_SERVING_SERVING_H

#include "storage/raft/elect.h"

/* A transaction that reads when it has prepared. Its own writes are not seen,
 * and it waits only for younger ones. */
struct st_reader {
	struct st_txn txn;
	uint64_t age;
	cl_stamp fence; /* as in READ_WITHIN */
};

struct st_serving {
	struct st_node *node;
	struct arena *arena;
	const struct st_reader *as; /* NULL: nobody in particular */
	enum cl_consistency consistency;
	const struct st_gid *gids;
	size_t n;
	uint64_t deadline_us;
	/* Parts that were prepared above this stamp are not waited for; 0: all
	 * are. */
	cl_stamp prepared_upto;
	/* Filled by begin. */
	struct st_group **groups;
	struct raft_term *ballots;
	/* Why not: the reason, and who leads those that others lead. */
	enum cl_refusal why;
	struct cl_group_at *elsewhere;
	uint32_t n_elsewhere;
	uint64_t adopted_at; /* the sum over the groups, at the beginning */
	uint64_t begun_us;   /* a strict snapshot began no later; 0: unknown */
	/* A follower serves the snapshot. The leader may have more history. */
	bool for_leader;
	cl_stamp ceiling; /* as in READ */

	/* For the parts of large transactions (txn/push.h). */
	cl_stamp snapshot; /* as in READ; 0: the read waits for them */
	bool strict;
	bool reads_parts; /* by the caller: it can read `unapplied` */
	bool estimates;   /* by the caller: it ignores them */
	struct st_unapplied *unapplied; /* or NULL */
	struct map *listed;             /* the parts in it */

	/* For known commits (txn/known.h). */
	bool locks_rows;            /* by the caller: it reads for a row lock */
	struct st_known_row *known; /* by point; or NULL */
	cl_stamp anchor_floor;      /* the least stamp for CL_SNAPSHOT_NEW */
};

/* The groups of the points, in `a`; fails when a key is of another slot. */
struct err *st_read_groups(struct arena *a, const struct cl_point *points,
    uint32_t n, const struct st_gid **out);
/* In a fiber: true when all of them may be read here. */
bool st_serving_begin(struct st_serving *s, uint64_t catalog);
/* In a fiber: true when what was read since is an answer. */
bool st_serving_end(struct st_serving *s);

#endif
