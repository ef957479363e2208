/* Describes catalog objects for messages and for pg_describe_object. */
#ifndef SQL_PRINT_PRINT_OBJECT_H
#define SQL_PRINT_PRINT_OBJECT_H

#include "sql/sql.h"

/* Any object with its kind, such as "policy p on table t". */
const char *sql_describe_object(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, const struct cl_object *o);

#endif
