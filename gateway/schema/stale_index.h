/* Indexes that outlive the change of a column or field which they have as part
 * of a whole row or a row constant. Their keys change, so the statement
 * rebuilds them in the same transaction (gw_stale_rebuild). */
#ifndef GATEWAY_SCHEMA_STALE_INDEX_H
#define GATEWAY_SCHEMA_STALE_INDEX_H

#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"

struct gw_stale {
	struct arena *arena;
	uint32_t *tables; /* OIDs */
	uint32_t n, cap;
};

void gw_stale_add(
    struct gw_stale *s, const struct cl_catalog *c, const struct cl_index *x);
/* Whether an expression of the index has its table's whole row. */
bool gw_index_has_whole_row(struct arena *a, const struct cl_index *x);
/* Makes the index's expressions and predicate NULL, until the rebuild. */
void gw_index_suspend(
    struct arena *a, const struct cl_table *t, struct cl_index *x);
/* Whether d is an index that has its column only as part of the whole row. */
bool gw_index_outlives_column(
    struct arena *a, const struct sql_env *env, const struct gw_dependency *d);
/* Makes such an index read NULL in place of the column, until the rebuild. */
struct err *gw_index_detach_column(
    struct gw_change *ch, const struct gw_dependency *d);

#endif
