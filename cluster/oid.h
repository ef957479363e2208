/* The numbers by which clients know catalog objects and columns. An object's id
 * names its stored rows, and changes when TRUNCATE or a table rewrite replaces
 * them. Its OID does not change. */
#ifndef CLUSTER_OID_H
#define CLUSTER_OID_H

#include "cluster/catalog.h"

uint32_t cl_object_oid(const struct cl_object *o);

static inline uint32_t
cl_table_oid(const struct cl_table *t)
{
	return t->oid ? t->oid : t->id;
}

static inline uint32_t
cl_index_oid(const struct cl_index *x)
{
	return x->oid ? x->oid : x->id;
}

static inline uint32_t
cl_foreign_oid(const struct cl_foreign *f)
{
	return f->oid ? f->oid : f->id;
}

/* The same, but a copy of REINDEX CONCURRENTLY gives its original's OID. */
static inline uint32_t
cl_index_original(const struct cl_index *x)
{
	return x->copy_of ? x->copy_of : cl_index_oid(x);
}

/* Returns the table, view, sequence or index with this OID, or NULL. Unnamed
 * objects are not found. */
const struct cl_object *cl_relation_by_oid(
    const struct cl_catalog *c, uint32_t oid);

/* Returns a column's number, from 1. A dropped column keeps its number; a
 * hidden column has none, and gives 0. */
uint32_t cl_column_attnum(const struct cl_table *t, const struct cl_column *c);
/* Returns the column with this number, which may be a dropped one, or NULL. */
const struct cl_column *cl_column_by_attnum(
    const struct cl_table *t, uint32_t attnum);

#endif
