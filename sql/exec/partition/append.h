/* Scans of partitioned tables (doc/internals/partitioning.md). */
#ifndef SQL_EXEC_PARTITION_APPEND_H
#define SQL_EXEC_PARTITION_APPEND_H

#include "sql/exec/pushdown.h"

/* As sql_scan_node, for the partitions of r that the conditions leave. If q
 * sorts the rows of r alone, the node may do that and set its `sorted`. */
struct err *sql_append_node(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_node **out);
bool sql_is_append(const struct sql_node *n);

/* Whether n is such a node, and gets its order by sorting each partition. */
bool sql_append_sorts(const struct sql_node *n);
/* Makes the node read its partitions in turn, each still by the key that it has
 * chosen for the order. *scans lists their scans, and ends with NULL. */
struct err *sql_append_unmerged(struct sql_node *n, struct sql_node ***scans);
/* As sql_scan_send_only, for the partitions whose scans allow it. */
void sql_append_send_only(struct sql_node *n, const struct expr **read);
/* Tells the node that its query q reads at most `wanted` of its rows, after
 * sorting them; 0: all. */
void sql_append_take_limit(
    struct sql_node *n, const struct sql_query *q, uint64_t wanted);
/* Returns the partial aggregates of q over the node's rows, or NULL if the
 * storage nodes are not to compute them. */
struct sql_node *sql_append_groups(
    struct sql_node *n, const struct sql_query *q);
/* As sql_scan_expect_few, sql_scan_run, sql_scan_row and sql_count_node. */
void sql_append_expect_few(struct sql_node *n);
bool sql_append_run(struct sql_node *n, const struct ex_program *program);
const struct sql_row *sql_append_row(const struct sql_node *n);
struct sql_node *sql_append_count(struct sql_node *n);

/* ---- exec_scan.c ---- */
/* Requests the first rows of a scan that has not begun, without waiting. */
struct err *sql_scan_start(struct sql_node *n);

#endif
