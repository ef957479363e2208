/* Zones are the failure domains of nodes. A node without a zone is a zone by
 * itself.
 *
 * A zone list, as in cl_placement.zones, holds distinct names in byte order,
 * each followed by a zero byte. So equal sets are equal strings. */
#ifndef CLUSTER_ZONES_H
#define CLUSTER_ZONES_H

#include "cluster/catalog.h"

/* Limits of the table options. */
#define CL_ZONES_MAX     32u
#define CL_ZONE_NAME_MAX 63u

/* Takes the first name off *list. Returns false at the end. */
bool cl_zones_next(struct str *list, struct str *name);
bool cl_zones_have(struct str list, struct str name);
/* Returns the list with a name that it lacks. */
struct str cl_zones_add(struct arena *a, struct str list, struct str name);
/* Returns the names, separated by commas. */
struct str cl_zones_text(struct arena *a, struct str list);
/* Counts the nodes in these zones that can be given replicas. */
uint32_t cl_zones_nodes(const struct cl_catalog *c, struct str list);
/* Whether rows that belong in these zones would go to other zones. In a cluster
 * without any zones, the location of the nodes is unknown. */
bool cl_zones_are_elsewhere(const struct cl_catalog *c, struct str list);

/* Whether it has `zones`, and none of them has a node, as after a restore. */
bool cl_placement_is_stranded(
    const struct cl_catalog *c, const struct cl_placement *p);
/* Whether the placement's options allow a replica on the node, even if it is
 * down. A stranded placement may use only the nodes that it is on. */
bool cl_placement_may_use(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member);
/* Counts the nodes that the placement may use. */
uint32_t cl_placement_nodes(
    const struct cl_catalog *c, const struct cl_placement *p);
bool cl_in_leader_zone(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member);

/* Counts the nodes among `ids` that share a zone with `member`, which itself is
 * not counted. Neither are dead nodes. */
uint32_t cl_zone_peers(const struct cl_catalog *c, const uint32_t *ids,
    uint32_t n, uint32_t member);
/* Whether these voters have a quorum without their dead nodes and without any
 * one zone. */
bool cl_quorum_outlasts_zone(
    const struct cl_catalog *c, const uint32_t *ids, uint32_t n);

#endif
