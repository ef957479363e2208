/* The text form of regclass. */
#ifndef GATEWAY_SYSTEM_FUNCTIONS_REGCLASS_H
#define GATEWAY_SYSTEM_FUNCTIONS_REGCLASS_H

#include "sql/sql.h"

/* The name of the relation with this OID, quoted as needed and qualified unless
 * the search path finds it; empty if there is none. */
struct str gw_regclass_text(
    struct arena *a, const struct sql_env *env, uint32_t oid);

#endif
