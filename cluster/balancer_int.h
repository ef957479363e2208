/* The balancer's working copy of a placement. A travelling shard counts at its
 * target, so that a later plan does not repeat an earlier one. */
#ifndef CLUSTER_BALANCER_INT_H
#define CLUSTER_BALANCER_INT_H

#include "cluster/balancer.h"

struct plan_shard {
	struct cl_shard is;
	struct cl_shard_fact fact;
	struct plan_table *table;
	struct plan_shard *next; /* of its home, if it may move */
	double position;         /* of its middle in the table, from 0 to 1 */
	bool stays;              /* it keeps its target in this plan */
};

struct plan_table {
	const struct cl_table *def;
	const struct cl_shards *stored;
	struct plan_shard *shards;
	uint32_t n;
	uint32_t parts; /* as in struct cl_shards, and so is the next */
	bool is_cut;
	uint64_t rows, bytes;
	uint32_t n_kept;
	bool frozen; /* a size is unknown, or its list cannot change now */
};

struct plan {
	struct arena *arena;
	const struct cl_balancing *in;
	const struct cl_catalog *catalog;
	struct cl_placement placement;
	struct plan_table *tables; /* by id */
	uint32_t n_tables;
	uint16_t *homes; /* the home groups in use; further ones are emptied */
	uint32_t n_homes;
	uint32_t nodes; /* that the placement may use, without dead ones */
	uint64_t load;
	uint64_t small_bytes; /* of the one-shard tables in group 0 */
	bool by_bytes;        /* the size calls for several groups */
	bool partial;         /* the size of some split table is unknown */
	bool waits;
};

/* Whether nine in ten of its requests need no other key. Only then can it leave
 * its neighbours without turning their commits into two-phase commits. */
static inline bool
plan_is_narrow(const struct cl_shard_fact *f)
{
	return f->load && f->wide * 10 <= f->load;
}

static inline bool
plan_is_overfull(const struct plan *p)
{
	return p->in->group_bytes && p->small_bytes > p->in->group_bytes;
}

/* ---- balancer_bounds.c ---- */

/* A number that depends only on the shuffle seed and the arguments. */
uint32_t cl_plan_random(
    const struct cl_balancing *b, uint32_t table, uint32_t salt);
/* Splits and merges the shards of a table. */
void cl_plan_bounds(struct plan *p, struct plan_table *t);
/* Takes skaidb.split() one step further. */
void cl_plan_request(struct plan *p, struct plan_table *t);

/* ---- balancer_targets.c ---- */

/* Gives the home groups equal runs of the table's kept shards. */
void cl_plan_deal(const struct plan *p, struct plan_table *t);
void cl_plan_targets(struct plan *p);

#endif
