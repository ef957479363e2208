/* ADD PRIMARY KEY without a copy, for a table whose rows have load keys
 * (doc/internals/load-keys.md). */
#ifndef GATEWAY_COMMANDS_TABLE_REWRITE_LOAD_KEY_H
#define GATEWAY_COMMANDS_TABLE_REWRITE_LOAD_KEY_H

#include "gateway/commands/table/rewrite_int.h"

/* Whether the only request is a primary key on the load column, and no
 * committed row seems to have an ordinary key. Yields. */
bool gw_load_key_is_wanted(struct gw_stmt *s, const struct gw_rewrite *r);
/* Defines in *out the table `old` with the requested key, and raises the errors
 * of the request. *fits is whether all rows with load keys, and all their index
 * entries, are valid under that definition. */
struct err *gw_load_key_define(struct gw_change *ch, struct gw_rewrite *r,
    const struct cl_object *old, struct cl_object *out, bool *fits);
/* Scans the table. *all is whether the key of every row is its present value of
 * the load column. Yields. */
struct err *gw_load_key_verify(struct sql_source *source, struct arena *a,
    const struct cl_table *t, bool *all);
/* Adds the result of gw_load_key_define to the change. */
void gw_load_key_adopt(
    struct gw_change *ch, const struct gw_rewrite *r, struct cl_object *table);

#endif
