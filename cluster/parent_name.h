/* The condition by which a write through a parent states the parent's name
 * (doc/internals/table-users.md). From CL_FEATURE_LOCK_RULES on.
 *
 * It is a CL_COND_SCHEMA whose key is the parent's OID. Its argument has no
 * version in the lower half, and a hash of the name in the upper one. */
#ifndef CLUSTER_PARENT_NAME_H
#define CLUSTER_PARENT_NAME_H

#include "cluster/catalog.h"
#include "cluster/msg.h"

/* Of the table's schema and name; never 0. */
uint32_t cl_table_name_hash(const struct cl_table *t);
struct cl_cond cl_name_cond(struct arena *a, uint32_t oid, uint32_t hash);
bool cl_cond_is_name(const struct cl_cond *c);
/* Returns the condition's table in a stored catalog. NULL if it has another
 * name, or is being renamed. */
const struct cl_table *cl_name_cond_table(
    const struct cl_catalog *stored, const struct cl_cond *c);

/* Returns the transaction whose hold of the table has `renames_parent`, or 0.
 */
uint32_t cl_table_renamer(const struct cl_catalog *stored, uint32_t id);

/* A list of tables, each of them once. */
struct cl_ancestors {
	const struct cl_table **items;
	uint32_t n, cap;
};
/* Adds the tables above t, by partitioning or by inheritance. */
void cl_ancestors_add(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct cl_ancestors *to);

#endif
