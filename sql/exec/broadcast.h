/* A broadcast join: the gateway reads the small sides of some joins and sends
 * them to the nodes, which join them with the rows of one large table. */
#ifndef SQL_EXEC_BROADCAST_H
#define SQL_EXEC_BROADCAST_H

#include "sql/exec/exec_int.h"
#include "sql/plan/pushdown.h"

bool sql_is_broadcast(const struct sql_node *n);
/* Whether the row that it returned last is a computed one. */
bool sql_broadcast_computed(const struct sql_node *n);

#endif
