/* ALTER INDEX ... ALTER COLUMN ... SET STATISTICS. */
#ifndef GATEWAY_COMMANDS_INDEX_INDEX_STATISTICS_H
#define GATEWAY_COMMANDS_INDEX_INDEX_STATISTICS_H

#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/index/index.h"

/* Checks a statistics target, and returns it as the catalog stores it. */
struct err *gw_statistics_target(
    struct gw_portal *p, int32_t target, uint32_t *stored);
/* Checks the command, and returns the position of its column and the value for
 * cl_index_column.statistics. */
struct err *gw_index_statistics_target(struct gw_portal *p,
    const struct gw_named_index *x, const struct sql_alter_cmd *cmd,
    struct gw_index_target *out);

#endif
