/* Families of ordered tables (doc/internals/shards.md, "Families"). Pure
 * functions.
 *
 * A table is in the *family* of its parent if a foreign key ties the first
 * columns of their primary keys. A value of that column is a *tenant*. The
 * balancer keeps a tenant's rows of all these tables in one group. Only speed
 * depends on that. */
#ifndef CLUSTER_FAMILY_H
#define CLUSTER_FAMILY_H

#include "cluster/catalog.h"

/* The topmost table of the family, or NULL if `t` has none. Entry rows are in a
 * family if their keys begin with its tenant, but they do not found one. */
const struct cl_table *cl_family_root(
    const struct cl_catalog *c, const struct cl_table *t);

/* The first column of a primary key or shard bound of the family, as a view. It
 * is all of `key` if that ends within the column. */
struct str cl_tenant_of(const struct cl_table *root, struct str key);

/* Whether a bound can have rows of one tenant on both sides. */
static inline bool
cl_divides_tenant(const struct cl_table *root, struct str bound)
{
	return cl_tenant_of(root, bound).len < bound.len;
}

#endif
