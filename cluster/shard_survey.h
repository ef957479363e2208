/* The sizes and loads of shards, combined from the nodes' SHARD_STATS
 * replies. The balancer decides by them, and skaidb.shards shows them.
 *
 * A shard is identified by a hash of its table and bounds. So its figures stay
 * valid while it moves, or while other shards of its table split. */
#ifndef CLUSTER_SHARD_SURVEY_H
#define CLUSTER_SHARD_SURVEY_H

#include "cluster/shards.h"

/* Flags of a shard_stat; the numbers are on the wire. */
#define CL_SHARD_MEASURED 1u /* rows and bytes are valid */
#define CL_SHARD_BUSY     2u /* its leader's node has a sustained load */

/* A bound with about `offset` bytes of a shard below it. */
struct cl_shard_cut {
	uint64_t offset;
	struct str key; /* empty: there is none, or it is not known yet */
};

struct cl_shard_fact {
	uint32_t member; /* that measured it; 0: the size is unknown */
	uint64_t rows, bytes;
	uint64_t load; /* requests per minute */
	uint64_t wide; /* of these, requests that need other keys too */
	bool busy;
	struct str load_cut; /* a bound that divides the load, or empty */

	/* The rest is for the balancer. */
	uint64_t idle_us;
	uint64_t uncut_bytes; /* its size when no cut was found */
	struct cl_shard_cut *cuts;
	uint32_t n_cuts;
	uint32_t cut_for; /* the cl_shards.parts that the cuts are for */
	bool has_cuts;    /* the node has answered for all of them */
};

/* Whether nine in ten of its requests need no other key. Only then can it leave
 * its neighbours without turning their commits into two-phase commits. */
static inline bool
cl_shard_is_narrow(const struct cl_shard_fact *f)
{
	return f->load && f->wide * 10 <= f->load;
}

struct cl_shard_survey;

uint64_t cl_shard_id(uint32_t table, struct cl_key_range keys);

struct cl_shard_survey *cl_shard_survey_new(struct arena *a);
/* Adds a node's reply to *request. Returns true if another page follows, and
 * then advances *request to it. */
bool cl_shard_survey_add(struct cl_shard_survey *s, uint32_t member,
    const struct cl_shard_stats *reply, struct cl_shard_stats_get *request);
/* Never NULL. */
struct cl_shard_fact *cl_shard_fact(
    struct cl_shard_survey *s, uint32_t table, struct cl_key_range keys);
/* Continues a survey that is `elapsed_us` older. A shard has been idle for that
 * time if its load is at most `idle_load` in both. */
void cl_shard_survey_continue(struct cl_shard_survey *s,
    const struct cl_shard_survey *older, uint64_t elapsed_us,
    uint64_t idle_load);

/* The positions in `o` of the shards, in the order of their keys. */
uint32_t *cl_surveyed_order(struct arena *a, struct cl_owners o);
/* The keys that identify a shard. Those of a hashed one are its slot fields, in
 * two bytes. */
struct cl_key_range cl_surveyed_keys(
    struct arena *a, struct cl_owners o, uint32_t at);

/* Iterates over the tables and entry rows with shards, and with ids above *id.
 */
const struct cl_table *cl_sharded_next(
    const struct cl_catalog *c, uint32_t *id);
/* Only the ordered ones. */
const struct cl_table *cl_ordered_next(
    const struct cl_catalog *c, uint32_t *id);

#endif
