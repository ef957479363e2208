/* BACKUP TO 'directory'. */
#ifndef GATEWAY_COMMANDS_CLUSTER_UTIL_BACKUP_H
#define GATEWAY_COMMANDS_CLUSTER_UTIL_BACKUP_H

#include "gateway/session/session_int.h"

struct err *gw_util_backup(struct gw_session *s, struct gw_portal *p);
const struct sql_column_out *gw_backup_columns(uint32_t *n);

#endif
