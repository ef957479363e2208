/* Scans of partitioned tables (doc/internals/partitioning.md). */
#ifndef SQL_EXEC_PARTITION_APPEND_H
#define SQL_EXEC_PARTITION_APPEND_H

#include "sql/exec/exec_int.h"

bool sql_is_append(const struct sql_node *n);
/* As sql_scan_row. */
const struct sql_row *sql_append_row(const struct sql_node *n);

/* ---- exec_scan.c ---- */
/* Requests the first rows of a scan that has not begun, without waiting. */
struct err *sql_scan_start(struct sql_node *n);

#endif
