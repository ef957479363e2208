/* The commands that define no object. */
#ifndef GATEWAY_COMMANDS_UTILITY_UTILITY_H
#define GATEWAY_COMMANDS_UTILITY_UTILITY_H

#include "gateway/commands/command.h"

gw_command gw_util_copy, gw_util_list, gw_util_lock, gw_util_set,
    gw_util_set_constraints, gw_util_show, gw_util_vacuum;
const struct sql_column_out *gw_list_columns(
    const struct sql_stmt *stmt, uint32_t *n);

#endif
