/* RESTORE DATABASE and RESTORE TABLE. */
#ifndef GATEWAY_COMMANDS_RESTORE_RESTORE_H
#define GATEWAY_COMMANDS_RESTORE_RESTORE_H

#include "gateway/session/portal.h"

gw_command gw_util_restore;
const struct sql_column_out *gw_restore_columns(uint32_t *n);

#endif
