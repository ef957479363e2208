/* Statements on a partitioned table beside ATTACH and DETACH CONCURRENTLY
 * (doc/internals/partitioning.md). */
#ifndef GATEWAY_SESSION_TXN_TXN_ROUTE_H
#define GATEWAY_SESSION_TXN_TXN_ROUTE_H

#include "sql/sql.h"

/* A session's sql_env.may_route. Fails with 23514 if the partition is being
 * detached, or was attached while the statement waited. */
struct err *gw_txn_may_route(const struct sql_env *env, struct arena *a,
    const struct cl_table *root, const struct cl_table *leaf);
/* Whether a DETACH CONCURRENTLY hides t from the session's queries of `root`.
 */
bool gw_txn_hides_partition(const struct sql_env *env, struct arena *a,
    const struct cl_table *root, const struct cl_table *t);

#endif
