/* Statistics objects. ANALYZE collects what they define. */
#ifndef GATEWAY_COMMANDS_TABLE_STATISTICS_H
#define GATEWAY_COMMANDS_TABLE_STATISTICS_H

#include "gateway/commands/command.h"

/* CREATE, ALTER, DROP and COMMENT ON STATISTICS. */
gw_command gw_util_statistics;

#endif
