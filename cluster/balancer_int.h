/* The balancer's working copy of a placement. A travelling shard counts at its
 * target, so that a later plan does not repeat an earlier one. */
#ifndef CLUSTER_BALANCER_INT_H
#define CLUSTER_BALANCER_INT_H

#include "cluster/balancer.h"

struct plan_shard {
	struct cl_shard is;
	struct cl_shard_fact fact;
	struct plan_table *table;
	uint32_t number; /* among the movable ones; the higher wins a tie */
	double position; /* of its middle in the table, from 0 to 1 */
	bool stays;      /* it keeps its target in this plan */
	bool follows;    /* it counts in its bands, and gets their target */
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
	bool frozen;  /* a size is unknown, or its list cannot change now */
	bool loading; /* cl_table_is_loading */
	bool dealt;   /* by cl_plan_deal, in this plan */
	struct plan_family *family; /* NULL: it is balanced alone */
	struct plan_table *next_member;
};

struct plan_family {
	struct plan_table bands; /* its `def` is the family's root */
	struct plan_table *members;
	struct plan_family *next;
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
	struct plan_family *families;
	uint64_t bytes, load;
	uint64_t small_bytes; /* of the one-shard tables in group 0 */
	bool by_bytes;        /* the size calls for several groups */
	bool partial;         /* the size of some split table is unknown */
	bool waits;
};

/* As cl_shard_is_narrow, for a band. Its wide requests are those of several
 * tenants. They are mostly large, and the rest keep their one-phase commits, so
 * more are allowed. */
static inline bool
plan_is_local(const struct cl_shard_fact *f)
{
	return f->load && f->wide * 4 <= f->load;
}

static inline bool
plan_is_idle(const struct plan *p, const struct plan_shard *s)
{
	return p->in->merge_after_us &&
	       s->fact.idle_us >= p->in->merge_after_us;
}

static inline struct cl_key_range
plan_keys(const struct plan_table *t, uint32_t at)
{
	return (struct cl_key_range){t->shards[at].is.start,
	    at + 1 < t->n ? t->shards[at + 1].is.start : STR_NONE};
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
/* Merges only. */
void cl_plan_merge(struct plan *p, struct plan_table *t);
/* Cuts the members of a family where that divides the load of a band. */
void cl_plan_split_bands(const struct plan *p, const struct plan_family *f);
/* Adds those of the ascending bounds that the table lacks and has room for. */
void cl_plan_cut_at(const struct plan *p, struct plan_table *t,
    const struct str *keys, uint32_t n);
/* Cuts and deals a table for skaidb.split(), once the nodes have found the
 * keys. */
void cl_plan_request(struct plan *p, struct plan_table *t);
/* Ends that request if all shards have reached their targets. */
void cl_plan_finish_request(const struct plan *p, struct plan_table *t);

/* Positions of shards, without `end`. */
struct plan_span {
	uint32_t first, end;
};
/* The shards with keys of a range that is not empty. */
struct plan_span cl_plan_overlap(
    const struct plan_table *t, struct cl_key_range keys);

/* ---- balancer_families.c ---- */

/* Derives p->families and their bands from the tables as they are now. */
void cl_plan_families(struct plan *p);
/* Gives the members the targets of the bands. */
void cl_plan_align(const struct plan *p, const struct plan_family *f);

/* ---- balancer_targets.c ---- */

/* Gives the home groups equal runs of the table's kept shards. */
void cl_plan_deal(const struct plan *p, struct plan_table *t);
void cl_plan_targets(struct plan *p);

#endif
