/* pg_dump takes names from its snapshot's definitions, but its queries of rows
 * are bound to the present ones. */
#ifndef GATEWAY_SESSION_TXN_DUMP_CHECK_H
#define GATEWAY_SESSION_TXN_DUMP_CHECK_H

#include "sql/sql.h"

/* Fails with 72000 if the query, as bound to env->catalog, may return rows that
 * do not belong to the definitions in `past`. */
struct err *gw_dump_check(struct arena *a, const struct sql_env *env,
    const struct cl_catalog *past, const struct sql_prepared *query);

#endif
