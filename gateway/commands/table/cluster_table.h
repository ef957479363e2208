/* The CLUSTER statement. */
#ifndef GATEWAY_COMMANDS_TABLE_CLUSTER_TABLE_H
#define GATEWAY_COMMANDS_TABLE_CLUSTER_TABLE_H

#include "gateway/commands/command.h"

struct err *gw_cluster_tables(struct gw_portal *p, const struct sql_vacuum *v);

#endif
