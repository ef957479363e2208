/* Rescans let a recursion use one plan for many iterations.
 *
 * Each function takes any node that has returned its last row. It returns true
 * if the node is of its kind and is now ready for further rows of its left
 * child. All other inputs of the node must still have the same rows. */
#ifndef SQL_EXEC_RESCAN_H
#define SQL_EXEC_RESCAN_H

#include "sql/exec/exec_int.h"

bool sql_filter_rescan(struct sql_node *n);
bool sql_join_rescan(struct sql_node *n);
bool sql_lateral_rescan(struct sql_node *n);
bool sql_lookahead_rescan(struct sql_node *n);
bool sql_select_rescan(struct sql_node *n);

#endif
