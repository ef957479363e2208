/* Catalog changes that create and alter views and types; see ddl.h. */
#ifndef GATEWAY_DDL_DDL_DEFINE_H
#define GATEWAY_DDL_DDL_DEFINE_H

#include "gateway/ddl/ddl.h"

/* Creates the view, whose id is not looked at, or with `replace` gives one of
 * that name the new definition.  42P07 if the name is taken, 42P16 if the new
 * columns do not begin with the old ones. */
struct err *gw_ddl_create_view(
    struct gw_stmt *s, struct arena *a, const struct cl_view *view, bool replace);

/* Renames a view or a type.  42P07 or 42710 if the name is taken. */
struct err *gw_ddl_rename_defined(struct gw_stmt *s, struct arena *a,
    const struct cl_object *o, struct str name);

#endif
