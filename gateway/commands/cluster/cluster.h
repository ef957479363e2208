/* The commands that administer the cluster. */
#ifndef GATEWAY_COMMANDS_CLUSTER_CLUSTER_H
#define GATEWAY_COMMANDS_CLUSTER_CLUSTER_H

#include "gateway/commands/command.h"

gw_command gw_util_cluster, gw_util_node, gw_util_backup, gw_util_repair,
    gw_util_reclaim, gw_util_system;
const struct sql_column_out *gw_backup_columns(uint32_t *n);
const struct sql_column_out *gw_repair_columns(uint32_t *n);
const struct sql_column_out *gw_reclaim_columns(uint32_t *n);

/* For the zones of a table from a backup or a dump: fails if the table would go
 * to other zones, unless the session has consented. */
struct err *gw_placing_check_restored(struct gw_portal *p,
    const struct cl_catalog *c, struct str table, struct str zones);

#endif
