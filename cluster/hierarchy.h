/* The tables above and below a table. A table takes part in declarative
 * partitioning or in inheritance, and never in both. */
#ifndef CLUSTER_HIERARCHY_H
#define CLUSTER_HIERARCHY_H

#include "cluster/catalog.h"

/* The partitioning strategy of the copy of an inheritance parent by which a
 * statement reaches all its descendants. It is never stored. */
#define CL_BY_INHERITANCE 'i'

static inline bool
cl_is_hierarchy(const struct cl_table *t)
{
	return t->partitioning.strategy == CL_BY_INHERITANCE;
}

/* Returns NULL unless a table has this OID. */
const struct cl_table *cl_table_by_oid(
    const struct cl_catalog *c, uint32_t oid);
/* The partitions or the inheritance children of t; *at as for cl_each. */
const struct cl_table *cl_child_each(
    const struct cl_catalog *c, const struct cl_table *t, size_t *at);
bool cl_has_inheritors(const struct cl_catalog *c, const struct cl_table *t);
/* Lists t and then its descendants, breadth first and each once. */
const struct cl_table **cl_descendants(struct arena *a,
    const struct cl_catalog *c, const struct cl_table *t, uint32_t *n);
/* Whether t is `ancestor` or one of its descendants. t may be NULL. */
bool cl_descends_from(const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_table *ancestor);

/* The number of parents from which t inherits the column or the check. */
uint32_t cl_column_parents(
    const struct cl_catalog *c, const struct cl_table *t, struct str name);
uint32_t cl_check_parents(
    const struct cl_catalog *c, const struct cl_table *t, struct str name);
/* The check of this name, unless it is NO INHERIT; or NULL. */
const struct cl_check *cl_inheritable_check(
    const struct cl_table *t, struct str name);

/* The index of t that has this OID or is attached below it, or NULL. */
const struct cl_index *cl_index_below(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t oid);
/* As cl_foreign_to, and also lists the foreign keys that refer to a partitioned
 * table above this one. */
const struct cl_foreign *cl_foreign_to_rows(
    const struct cl_catalog *c, uint32_t table, size_t *at);
/* The table id under which t, the parent of f or a partition of it, has the
 * referenced keys: its own or that of an index. 0 if t lacks the key. */
uint32_t cl_foreign_key_in(const struct cl_catalog *c,
    const struct cl_foreign *f, const struct cl_table *t);

#endif
