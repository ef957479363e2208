/* A census finds the ids that a catalog does not mention.
 *
 * Objects may keep the ids of dropped ones, such as the grantor of a membership
 * or a subscribed table. So the census does not rely on a list of fields. Like
 * a conservative garbage collector, it takes every varint in an object's
 * encoding for an id. A mistake only keeps an id from being reused. An id that
 * is stored in another form needs its own rule in id_census.c. */
#ifndef CLUSTER_ID_CENSUS_H
#define CLUSTER_ID_CENSUS_H

#include "cluster/object_ids.h"

struct cl_id_census;

/* The candidates are the ids of `all` that `only` lists, or with an empty list
 * all of them. It takes a bit for each id of `all`, in `a`. */
struct cl_id_census *cl_id_census_new(
    struct arena *a, struct cl_id_range all, struct str only);
void cl_id_census_exclude(struct cl_id_census *s, struct cl_id_range ids);
/* Excludes the ids in the next few objects of `c`, which must be the same in
 * all calls. Returns whether there are more objects. */
bool cl_id_census_step(struct cl_id_census *s, const struct cl_catalog *c);
/* Returns a list of the remaining candidates, with at most so many ranges and
 * ids. It prefers long ranges: none that is left out for the first limit is
 * twice as long as a chosen one. */
struct str cl_id_census_result(
    const struct cl_id_census *s, uint32_t ranges_max, uint32_t ids_max);

#endif
