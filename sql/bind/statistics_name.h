/* Resolves the names of statistics objects. */
#ifndef SQL_BIND_STATISTICS_NAME_H
#define SQL_BIND_STATISTICS_NAME_H

#include "sql/sql.h"

/* Returns the object that an unqualified name means, or NULL. */
const struct cl_object *sql_visible_statistics(
    const struct sql_env *env, struct str name);

#endif
