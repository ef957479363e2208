/* Virtual tables about the cluster: skaidb.groups, skaidb.transactions,
 * skaidb.transitions, and the hidden ones, __txnlog__ and
 * __fkref__CHILD__CONSTRAINT.
 *
 * Each is a struct sql_virtual: its columns, and what fills it in, which asks
 * the members (facts.h, pages.h) for as long as gw_facts_deadline says. */
#ifndef GATEWAY_SYSTEM_SKAIDB_VIRTUAL_H
#define GATEWAY_SYSTEM_SKAIDB_VIRTUAL_H

#include "gateway/worker/stmt.h"
#include "sql/sql.h"

/* For sql_env. */
const struct sql_virtual *gw_virtual_find(
    struct arena *a, const struct sql_env *env, const struct sql_name *name);

#endif
