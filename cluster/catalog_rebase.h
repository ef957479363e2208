/* Backups, the archive and replication slots each need the catalog as of their
 * own time. Such a snapshot differs from the gateway's in few objects, and
 * shares the memory of all the others with it.
 *
 * Two objects are the same if their rows have the same stamp. The versions of a
 * result's objects, and its list of deleted ones, mean nothing. */
#ifndef CLUSTER_CATALOG_REBASE_H
#define CLUSTER_CATALOG_REBASE_H

#include "cluster/catalog.h"

/* Whether the snapshot has the same object as `o`, which is not deleted. */
bool cl_catalog_has_same(const struct cl_catalog *c, const struct cl_object *o);

/* Returns a snapshot with the version and the objects of `c`, which is derived
 * from `base` unless more than `most` objects differ. The time that this takes
 * follows the objects that the two do not share yet. */
struct cl_catalog *cl_catalog_rebase(
    struct cl_catalog *c, const struct cl_catalog *base, uint32_t most);

#endif
