/* An index of an open table may name columns that no row has used. They are
 * registered without a type; the first value decides it. */
#ifndef GATEWAY_COMMANDS_INDEX_OPEN_COLUMNS_H
#define GATEWAY_COMMANDS_INDEX_OPEN_COLUMNS_H

#include "gateway/commands/table/alter.h"

/* Registers the columns of CREATE INDEX, and updates *t and the portal's
 * snapshot. */
struct err *gw_register_index_columns(struct gw_portal *p,
    const struct sql_create_index *ci, const struct cl_table **t);
/* Registers the columns of the UNIQUE constraints that ALTER TABLE adds. */
struct err *gw_register_unique_columns(struct gw_alter_run *x);

#endif
