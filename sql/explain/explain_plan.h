/* Gives an executor node the text and the estimates that follow from its plan.
 * Only EXPLAIN pays for that. */
#ifndef SQL_EXPLAIN_EXPLAIN_PLAN_H
#define SQL_EXPLAIN_EXPLAIN_PLAN_H

#include "sql/exec/exec_int.h"

/* The children of n have been described already. */
void sql_explain_plan(struct sql_node *n, const struct sql_plan_node *plan);
void sql_explain_scan(struct sql_node *n, const struct sql_scan_spec *s);
/* Sets the title of the node that carries out a change. */
void sql_explain_change(struct sql_node *n, const struct sql_change *ch);
/* Adds the fields that name a table in JSON. `alias` may be NULL. */
void sql_explain_table(
    struct sql_node *n, const struct cl_table *t, const char *alias);

#endif
