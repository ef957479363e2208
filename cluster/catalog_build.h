/* Builds a catalog snapshot in several steps, so that the objects of a large
 * one need not be decoded all at once. Until the last step, only the caller may
 * have the snapshot. */
#ifndef CLUSTER_CATALOG_BUILD_H
#define CLUSTER_CATALOG_BUILD_H

#include "cluster/catalog.h"

/* Returns a new snapshot with the objects of `base`, in constant time. A NULL
 * base is empty. Another thread than that of `base` may own the result. */
struct cl_catalog *cl_catalog_derive(
    const struct cl_catalog *base, uint64_t version);
/* Changes the snapshot as cl_catalog_apply would. */
void cl_catalog_add(
    struct cl_catalog *c, const struct cl_object *const *objects, size_t n);
/* The same for encoded objects. After an error, which lives in `a`, the
 * snapshot has only some of them. */
struct err *cl_catalog_add_changes(struct cl_catalog *c, struct arena *a,
    const struct cl_object_change *changes, size_t n);

#endif
