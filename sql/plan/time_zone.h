/* Sends the session's time zone to the nodes with the calls that read it. This
 * is the last step before a scan's request, so estimates, indexes and EXPLAIN
 * see the calls as written. The compatibility level travels the same way. */
#ifndef SQL_PLAN_TIME_ZONE_H
#define SQL_PLAN_TIME_ZONE_H

#include "expr/pushdown/program.h"

struct sql_exec;

/* Returns e itself if it has no such call, if the zone may change during the
 * statement, or if the feature level is too low. */
struct expr *sql_with_zone(const struct sql_exec *x, struct expr *e);
/* ex_program_can_travel for p with the zone. */
bool sql_nodes_can_run(struct sql_exec *x, const struct ex_program *p);

#endif
