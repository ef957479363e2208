/* Work that storage nodes do for a query: partial aggregates, top-k, and joins
 * within partitions or with small sides. See doc/internals/pushdown.md.
 *
 * A source may return a table row in place of what a program would make of it,
 * so each executor node here can also do the work itself. */
#ifndef SQL_EXEC_PUSHDOWN_H
#define SQL_EXEC_PUSHDOWN_H

#include "expr/pushdown/program.h"
#include "sql/exec/exec_int.h"

/* ---- plan_push.c ---- */
/* Plans FROM and WHERE as sql_plan_from does, or as a join at the nodes. */
struct err *sql_plan_base(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);
/* Plans a grouped query up to its group rows, before HAVING. */
struct err *sql_plan_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);
/* Tells a scan that of its rows only the first `top` in the order of q count.
 * The caller still sorts them. */
void sql_push_top(
    struct sql_node *scan, const struct sql_query *q, uint64_t top);
/* Whether nodes may run programs over the relation. */
bool sql_can_push(struct sql_exec *x, const struct sql_rel *r);
/* The same for one kind of program, over a table or its partitions. */
bool sql_can_run(
    struct sql_exec *x, const struct sql_rel *r, enum ex_program_kind kind);
/* Whether the cluster has the feature level for programs of format 2. */
bool sql_has_extended_programs(const struct sql_exec *x);
/* Whether the statement sees uncommitted writes to the table of r. */
bool sql_has_written(struct sql_exec *x, const struct sql_rel *r);

/* Returns the GROUP program of a query whose aggregates are all partial. */
struct ex_program *sql_group_program(
    struct sql_exec *x, const struct sql_query *q);

/* ---- plan_extreme.c ---- */
/* If all aggregates of q are min or max of the leading column of a key, *out
 * returns the base rows at these ends of the keys. Otherwise it is NULL. */
struct err *sql_plan_extremes(
    struct sql_exec *x, const struct sql_query *q, struct sql_node **out);

/* ---- exec_scan.c ---- */
/* As sql_scan_node, with ranges in place of points, so that a program may run.
 */
struct err *sql_range_scan_node(struct sql_exec *x, const struct sql_query *q,
    struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_node **out);
/* Gives a scan a program over the base row, in place of any that it has.
 * `joined` is the relation of the program's join, or NULL. Returns false, and
 * changes nothing, if nodes cannot run the program. Computed rows are returned
 * as they are, and sql_scan_row tells them from base rows. */
bool sql_scan_run(struct sql_node *scan, const struct ex_program *p,
    const struct sql_rel *joined);
/* Whether the node is a scan of ranges whose rows the nodes may reduce. */
bool sql_scan_may_omit(const struct sql_node *n);
/* Lets such a scan return any value for the columns of the base row whose entry
 * in `read` is NULL. */
void sql_scan_send_only(struct sql_node *scan, const struct expr **read);

/* ---- exec_partial.c ---- */
/* Returns the computed rows of a GROUP program over the rows of `child`, which
 * is `scan` itself or a join above it. If scan is NULL, no node computes any.
 */
struct sql_node *sql_partial_node(struct sql_node *child, struct sql_node *scan,
    const struct ex_program *p, uint32_t width);
bool sql_is_partial_node(const struct sql_node *n);

/* ---- exec_colocated.c ---- */
struct sql_colocated {
	const struct sql_query *query;
	const struct sql_rel *outer, *inner;
	struct sql_node *scan;       /* of the outer table */
	struct ex_program_join join; /* over the base row */
	struct val *flat;
	const struct expr **read; /* as for sql_scan_send_only */
};
/* Returns NULL if nodes cannot run the join. */
struct sql_node *sql_colocated_node(const struct sql_colocated *spec);
/* Makes the node pass computed rows on, since its scan has got another program.
 */
void sql_colocated_pass(struct sql_node *n);

#endif
