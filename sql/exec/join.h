/* What the join nodes share. plan/join.h describes the methods. */
#ifndef SQL_EXEC_JOIN_H
#define SQL_EXEC_JOIN_H

#include "sql/exec/nested.h"
#include "sql/plan/join.h"

/* Builds the plan of the side with these relations, and batches the subqueries
 * of ON that read only this side. */
struct err *sql_side_node(struct sql_exec *x, const struct sql_join_spec *spec,
    uint64_t rels, const struct sql_plan_node *plan, struct sql_node **out);
/* Pulls a node, and has its columns in the base row. */
struct err *sql_pull_side(const struct sql_join_spec *spec,
    const struct sql_side *side, struct sql_node *n, bool *more);
/* Copies the columns of a side out of the base row, and back into it. `row`
 * NULL sets them to NULL. */
void sql_side_save(
    const struct sql_side *side, const struct val *flat, struct val *row);
void sql_side_load(
    const struct sql_side *side, const struct val *row, struct val *flat);
/* Whether an error is about the values of a row, unlike a cancel or a limit. */
bool sql_is_data_error(const struct err *e);
/* Sets the title and the conditions that EXPLAIN shows. */
void sql_explain_join(struct sql_node *n, const struct sql_join_spec *spec);

#endif
