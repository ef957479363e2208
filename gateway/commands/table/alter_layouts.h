/* Lets a table follow a change of a row type's fields without a rewrite
 * (expr/record/stored.h). */
#ifndef GATEWAY_COMMANDS_TABLE_ALTER_LAYOUTS_H
#define GATEWAY_COMMANDS_TABLE_ALTER_LAYOUTS_H

#include "gateway/schema/ddl_int.h"

/* A table or composite type of ch->catalog whose columns become those of
 * `after`. */
struct gw_field_change {
	struct gw_change *ch;
	const struct sql_env *env;
	const struct cl_object *type;
	const struct cl_table *after;
};

/* Whether the column's stored values, and all keys that are made from them, can
 * stay as they are, and need no new test against a constraint. */
bool gw_layouts_suffice(const struct gw_field_change *x,
    const struct cl_table *t, const struct cl_column *c);
/* Adds the column's new layouts to the change. The table keeps its version. */
void gw_layouts_update(
    const struct gw_field_change *x, uint32_t table, uint32_t column);

#endif
