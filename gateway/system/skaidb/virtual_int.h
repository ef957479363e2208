/* The relations about the cluster, each with its columns and its source. */
#ifndef GATEWAY_SYSTEM_SKAIDB_VIRTUAL_INT_H
#define GATEWAY_SYSTEM_SKAIDB_VIRTUAL_INT_H

#include "gateway/system/skaidb/virtual.h"

#define GW_COLUMNS(a) .columns = (a), .n_columns = sizeof(a) / sizeof *(a)

extern const struct sql_virtual gw_virtual_backups;
extern const struct sql_virtual gw_virtual_groups;
extern const struct sql_virtual gw_virtual_maintenance;
extern const struct sql_virtual gw_virtual_ranges;
extern const struct sql_virtual gw_virtual_repairs;
extern const struct sql_virtual gw_virtual_standbys;
extern const struct sql_virtual gw_virtual_transactions;
extern const struct sql_virtual gw_virtual_transitions;
extern const struct sql_virtual gw_virtual_txnlog;

/* __fkref__CHILD__CONSTRAINT, found where the child is; NULL: no such foreign
 * key. */
const struct sql_virtual *gw_virtual_fkref(
    struct arena *a, const struct sql_env *env, const struct sql_name *name);

/* Converts Unix microseconds to a timestamptz, and 0 to NULL. */
struct val gw_virtual_time(uint64_t unix_us);
/* How long ago that stamp was, in milliseconds; NULL for none. */
struct val gw_virtual_age(const struct gw_stmt *s, cl_stamp since);

#endif
