/* ALTER CLUSTER DECLARE LOST (doc/internals/lost-groups.md). */
#ifndef GATEWAY_COMMANDS_CLUSTER_DECLARE_LOST_H
#define GATEWAY_COMMANDS_CLUSTER_DECLARE_LOST_H

#include "gateway/session/portal.h"

/* The caller has checked that the user is a superuser. */
struct err *gw_declare_lost(
    struct gw_portal *p, const struct sql_alter_cluster *tree);

#endif
