/* Partitioning in the system catalogs. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_PARTITIONS_H
#define GATEWAY_SYSTEM_PG_CATALOG_PARTITIONS_H

#include "gateway/system/objects.h"

/* ---- partitions.c ---- */

/* The OID of the table or index that c is a partition of, or 0. */
uint32_t gw_class_parent(
    const struct cl_catalog *catalog, const struct gw_pg_class *c);
/* Sets the columns of pg_class that differ for partitioned relations and
 * partitions. */
void gw_describe_partitioning(struct gw_fill *f, const struct gw_pg_class *c);
/* Whether all partitions have their part of an index. */
bool gw_index_is_complete(struct gw_fill *f, const struct gw_pg_class *index);
/* Marks the row of pg_constraint as inherited; `parent` may be 0. */
void gw_constraint_inherited(struct gw_fill *f, uint32_t parent);
/* Sets the columns of pg_constraint that say where a check comes from. */
void gw_check_inheritance(
    struct gw_fill *f, const struct cl_table *t, const struct cl_check *check);

/* ---- partition_text.c ---- */

/* For pg_get_expr: the bound of a table, or the expressions in its key. */
struct err *gw_partition_expr(
    const struct sql_print *p, uint32_t table, bool key, struct str *out);

#endif
