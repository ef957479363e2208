/* The output formats of EXPLAIN. */
#ifndef SQL_EXPLAIN_EXPLAIN_H
#define SQL_EXPLAIN_EXPLAIN_H

#include "sql/sql.h"

struct sql_node;

/* The type of the column that an EXPLAIN statement returns: json or text. */
uint32_t sql_explain_type(struct arena *a, const struct sql_stmt *stmt);
/* Makes a node of sql_explain_node return one JSON value instead of lines. */
void sql_explain_as_json(struct sql_node *n);

#endif
