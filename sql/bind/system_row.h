/* The row types of system views. They look like composite types of the catalog,
 * but are built in. The id of such a type is the OID of its view. */
#ifndef SQL_BIND_SYSTEM_ROW_H
#define SQL_BIND_SYSTEM_ROW_H

#include "sql/sql.h"

/* Defines the row type of a view, and returns its OID. Only before main.
 * The type of a view that only `later` versions have is only listed: no name
 * finds it. */
uint32_t sql_system_row_define(
    const struct sql_virtual *view, uint32_t schema, bool later);
/* The row type of that name, or NULL. */
const struct cl_object *sql_system_row_find(
    struct arena *a, const struct sql_env *env, const struct sql_name *name);
/* The OID of the row type with this name in a system schema, or 0. */
uint32_t sql_system_row_in(
    const struct cl_catalog *c, uint32_t schema, struct str name);
/* The row type or standard domain with this OID or array type OID, or NULL. */
const struct cl_object *sql_builtin_type_object(uint32_t oid);
/* The type of a system table's column, for %TYPE; 42703. */
struct err *sql_system_column_type(struct arena *a,
    const struct sql_virtual *table, const char *column, uint32_t *type);

#endif
