/* Work that storage nodes do for a query: partial aggregates, top-k, and joins
 * within partitions or with small sides. See doc/internals/pushdown.md.
 *
 * A source may return a table row in place of what a program would make of it,
 * so the executor can also do the work itself. */
#ifndef SQL_PLAN_PUSHDOWN_H
#define SQL_PLAN_PUSHDOWN_H

#include "expr/pushdown/program.h"
#include "sql/plan/path.h"
#include "sql/plan/tree.h"

/* Beyond this a page of the first rows saves little over a page of all. */
#define SQL_TOP_MAX 2000u

/* ---- plan_push.c ---- */
/* Plans FROM and WHERE as sql_plan_from does, or as a join at the nodes. */
struct err *sql_plan_base(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);
/* Plans a grouped query up to its group rows, before HAVING. */
struct err *sql_plan_groups(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);
/* Tells a scan that of its rows only the first `top` in the order of q count.
 * The caller still sorts them. */
void sql_push_top(
    struct sql_plan_node *scan, const struct sql_query *q, uint64_t top);
/* Whether nodes may run programs over the relation. */
bool sql_can_push(struct sql_exec *x, const struct sql_rel *r);
/* The same for one kind of program, over a table or its partitions. */
bool sql_can_run(
    struct sql_exec *x, const struct sql_rel *r, enum ex_program_kind kind);
/* Whether the cluster has the feature level for programs of format 2. */
bool sql_has_extended_programs(const struct sql_exec *x);
/* Whether the statement sees uncommitted writes to the table of r. */
bool sql_has_written(struct sql_exec *x, const struct sql_rel *r);

/* Whether all aggregates of q can be computed from partial states. */
bool sql_agg_is_partial(const struct sql_query *q);
/* Whether one call can, in any order of its input. */
bool sql_call_is_partial(const struct sql_agg_call *c);
/* Returns the GROUP program of a query whose aggregates are all partial. */
struct ex_program *sql_group_program(
    struct sql_exec *x, const struct sql_query *q);

/* ---- plan_extreme.c ---- */
/* If all aggregates of q are min or max of the leading column of a key, *out
 * returns the base rows at these ends of the keys. Otherwise it is NULL. */
struct err *sql_plan_extremes(
    struct sql_exec *x, const struct sql_query *q, struct sql_plan_node **out);

/* ---- plan_colocated.c ---- */
struct sql_colocated {
	const struct sql_query *query;
	const struct sql_rel *outer, *inner;
	struct sql_plan_node *scan;  /* of the outer table */
	struct ex_program_join join; /* over the base row */
	struct val *flat;
	const struct expr **read; /* as for sql_scan_send_only */
	struct ex_program rows;   /* returns these columns of the join */
	bool passes;              /* the scan has a GROUP program instead */
};

/* ---- plan_broadcast.c ---- */
/* What the gateway needs beside the ex_program_side. */
struct sql_broadcast_side {
	const struct sql_path *path;
	struct sql_plan_node *plan;
	struct expr **keys; /* over the side's rows */
	/* For each key: so many values become a condition of the scan. */
	uint32_t *list_max;
	/* Of a spatial side, which is the term's outer side. */
	struct sql_join_term *near;
};

struct sql_broadcast {
	struct sql_planning planning;
	/* The plan that runs instead if a side turns out too large. */
	const struct sql_path *ordinary;
	const struct sql_path *table;
	struct ex_program program; /* over the base row, without rows so far */
	struct sql_broadcast_side *sides;
	struct expr *indexed_key; /* is expected to select an index; or NULL */
	/* The only side of an inner spatial join may be sent in parts, each
	 * with a scan of its own: a *pass*. With `searches`, the rectangles of
	 * a part select the rows through an index. */
	uint32_t passes_max;
	bool searches;
};

#define SQL_SEARCHING_PASS_ROWS 128u /* as many windows fit one search */

/* Plans the scan of the large table, once the program has the sides' rows. */
struct err *sql_plan_receiver(const struct sql_broadcast *b,
    struct sql_exec *run, struct sql_conjs *conjs, struct sql_plan_node **out);

#endif
