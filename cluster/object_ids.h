/* The assignment and reuse of object ids (doc/internals/ids.md). These are pure
 * functions.
 *
 * Ids are assigned in *laps*, and rise within a lap. Lap 0 has all ids from
 * CL_ID_FIRST up to CL_ID_TEMP. Each later lap has a list of ids of which no
 * process has a trace any more. So an id says nothing about an object's age.
 *
 * A *fence* is a number that orders a catalog change among the others. Fences
 * come from cl_counter.next_id, which never falls, and passes CL_ID_TEMP when
 * lap 0 ends. */
#ifndef CLUSTER_OBJECT_IDS_H
#define CLUSTER_OBJECT_IDS_H

#include "cluster/catalog.h"

#define CL_LAP_RANGES_MAX 4096u
/* A lap has at most half of all ids, so that the next one can be prepared from
 * the other half. */
#define CL_LAP_IDS_MAX ((CL_ID_TEMP - CL_ID_FIRST) / 2)

/* ---- lists of ranges, as in struct cl_id_list ---- */

void cl_id_ranges_put(struct buf *ranges, struct cl_id_range r);
/* Finds the lowest listed ids from `id` on. Returns false if there are none. */
bool cl_id_ranges_next(struct str ranges, uint32_t id, struct cl_id_range *out);
bool cl_id_ranges_have(struct str ranges, uint32_t id);

bool cl_id_reuse_is_valid(const struct cl_id_reuse *r);
/* Returns zeros for a catalog without a cluster. */
const struct cl_id_reuse *cl_id_reuse_of(const struct cl_catalog *c);

/* ---- assigning ---- */

/* Returns the first of n consecutive ids, or 0 if there are none. */
uint32_t cl_ids_take(
    struct cl_counter *k, const struct cl_id_reuse *r, uint32_t n);
/* Takes at most n ids, all of one lap, and returns their number. */
uint32_t cl_ids_skip(
    struct cl_counter *k, const struct cl_id_reuse *r, uint32_t n);
/* Returns how many ids can be taken before another lap has to become ready. */
uint32_t cl_ids_left(const struct cl_catalog *c);

/* ---- what a catalog says about an id ---- */

/* Whether the id's object exists or has been dropped. Otherwise a later catalog
 * may have an object with this id, and its rows must be kept. */
bool cl_id_is_assigned(const struct cl_catalog *c, uint32_t id);
/* Finds the lowest ids from `id` on that are not assigned, below CL_ID_TEMP.
 * Returns false if there are none. */
bool cl_ids_next_unassigned(
    const struct cl_catalog *c, uint32_t id, struct cl_id_range *out);
/* Whether `a` has certainly been assigned before `b`. */
bool cl_id_precedes(const struct cl_catalog *c, uint32_t a, uint32_t b);
/* Whether the id may be in the list of that lap, from 1, or of a later one. */
bool cl_id_is_listed_since(
    const struct cl_catalog *c, uint32_t lap, uint32_t id);

/* The lap from which ids are being assigned. */
uint32_t cl_ids_lap(const struct cl_catalog *c);
/* The newest lap whose clearing has begun. */
uint32_t cl_ids_cleared_lap(const struct cl_catalog *c);
/* Returns the `since` of one of these two laps, or 0. A row that is older may
 * belong to a former owner of its id. */
cl_stamp cl_ids_lap_since(const struct cl_catalog *c, uint32_t lap);

/* Whether the catalog has the change that took this fence. */
bool cl_catalog_has_fence(const struct cl_catalog *c, uint32_t fence);

#endif
