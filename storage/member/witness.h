/* Witnesses: members that mirror the cluster.
 *
 * A witness is in no slot map, has no vote, and no majority counts it.  Leaders
 * of all groups, the catalog's included, send it their entries as they do to a
 * learner; one that is behind gets copies.  Gateways that are pointed at it
 * read from it what it has.
 *
 * Logs come side by side, so a transaction over several groups must not be
 * taken by halves: what it decided is applied here only when all its parts are,
 * and a part is resolved only when its decision is applied.  So whatever a
 * witness has applied when the cluster is lost is whole: rebuilt from it, the
 * cluster carries out what was decided and gives up the rest (rebuild.h). */
#ifndef STORAGE_MEMBER_WITNESS_H
#define STORAGE_MEMBER_WITNESS_H

#include "storage/raft/group.h"

/* The catalog as this node goes by it: a witness has no rows of tables that are
 * not for it. Takes over the reference, gives one.
 * `previous` is its last view, or NULL. */
struct cl_catalog *st_witness_view(const struct st_node *n,
    const struct cl_catalog *previous, struct cl_catalog *c);
/* What gateways are to see of it at a witness: as if this node were the only
 * one. Alive until `a` is freed. */
struct cl_catalog *st_witness_alone(struct st_node *n, struct arena *a);

/* All copies of its slots that count are that member's. */
void st_placement_alone(
    struct arena *a, struct cl_placement *p, uint32_t member);

/* Is there one? */
bool st_witness_is_there(const struct cl_catalog *c);
/* Has its own copy of the catalog all that it has heard of? */
bool st_witness_has_catalog(struct st_node *n);

/* Whether the node's next catalog has the arrival of a table, or of shards
 * whose Adopt is not in the log here. */
bool st_witness_misses_arrival(
    struct st_node *n, const struct cl_catalog *next);

/* At a witness: entries up to which index, at most `upto`, may be applied? If
 * not all, the group is looked at again once others have applied more. */
uint64_t st_witness_may_apply(struct st_group *g, uint64_t upto);

/* At a start, with a catalog: a witness mirrors the same databases as ever,
 * since of others it lacks the older rows. 55000 if it is told otherwise. */
struct err *st_witness_check(struct st_node *n, struct arena *a);

#endif
