/* Adds a transaction's own schema changes to the catalog of its snapshot. */
#ifndef GATEWAY_SCHEMA_OWN_CHANGES_H
#define GATEWAY_SCHEMA_OWN_CHANGES_H

#include "base/map.h"
#include "cluster/catalog.h"

/* Returns `past` with those objects of `present` that are temporary or have
 * their id in `own`. DDL is decided against the present, so the changes of
 * other transactions that are tied to these objects, by a dependency, a name or
 * an OID, come along. No reference in the result dangles. The caller owns it;
 * `a` is for scratch. */
struct cl_catalog *gw_with_own_changes(struct arena *a,
    const struct cl_catalog *past, const struct cl_catalog *present,
    const struct map *own);

#endif
