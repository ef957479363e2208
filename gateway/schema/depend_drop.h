/* Dropping one column, or objects of several kinds, with their dependents. */
#ifndef GATEWAY_SCHEMA_DEPEND_DROP_H
#define GATEWAY_SCHEMA_DEPEND_DROP_H

#include "gateway/schema/ddl_int.h"

/* Drops the column with this id from *t, the table as the change has it so far,
 * and updates *t and ch->catalog.  The column's indexes, checks, foreign keys
 * and sequences go with it; other dependents are 2BP01 without how->cascade.
 * Of `how`, only env, cascade, notice and stale are used. */
struct err *gw_drop_column(struct gw_change *ch, struct cl_table *t,
    uint32_t column, const struct gw_drop *how);
/* The same for a table or composite type of ch->catalog. After either, the
 * caller converts the stored values of the type (gw_reshape_plan); for a table,
 * only if cl_definitions_are_bound. */
struct err *gw_drop_field(struct gw_change *ch, const struct cl_object *o,
    uint32_t position, const struct gw_drop *how);
/* Drops how->n objects of the change's snapshot. Of the rest of `how`, only
 * env, cascade, notice and stale are used. */
struct err *gw_drop_listed(struct gw_change *ch, const struct gw_drop *how,
    const struct cl_object *const *objects);

#endif
