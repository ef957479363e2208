/* Nested runs: parts of a statement that are planned and run many times.
 *
 * A correlated subquery, a LATERAL item, one batch of a lookup join and one
 * iteration of a recursive query are each planned in a run of their own, with
 * the values of that moment as constants. The plan thus always fits the values,
 * and closing the run frees all its memory. */
#ifndef SQL_EXEC_NESTED_H
#define SQL_EXEC_NESTED_H

#include "sql/exec/exec_int.h"

/* What one run keeps for the subqueries and WITH queries that belong to it. */
struct sql_states {
	struct sql_sub_state **subs; /* by number; NULL: not run yet */
	struct sql_cte_state **ctes;
	/* Of an iteration: the rows of the iteration before it. */
	struct sql_store *working;
	struct map *laterals; /* struct sql_memo, by boundary */
	/* Of the outermost run: */
	struct map *copies;             /* virtual_copy.c */
	uint64_t batches;               /* begun so far */
	struct sql_node *shown_batches; /* their reads, for EXPLAIN ANALYZE */
	/* Of the outermost run, for EXPLAIN ANALYZE; by number. */
	struct sql_node **shown_subs, **shown_ctes;
	struct sql_read_sites *read_sites; /* batch/read_ahead.c */
};

/* ---- exec.c, exec_nested.c ---- */
/* Closes the nodes of a run, once, and keeps their memory. */
void sql_close_nodes(struct sql_exec *x);
/* Ends the run, which may be NULL. Returns a copy of e in the parent's arena,
 * or NULL if e is. */
struct err *sql_nested_close(struct sql_exec *run, struct err *e);
/* As sql_nested_close, and adds the counts of the run's plan to *shown, in the
 * parent's arena (sql_explain_keep). */
struct err *sql_nested_end(struct sql_exec *run, const struct sql_node *plan,
    struct sql_node **shown, struct err *e);
struct sql_states *sql_states_of(struct sql_exec *x);

/* ---- exec_sub.c ---- */
/* Runs the uncorrelated subqueries that a folded condition compares with, and
 * returns the condition with their values, so that these can select keys. A
 * subquery that fails stays; it fails again if the condition is evaluated. */
struct expr *sql_run_ahead(struct sql_exec *x, struct expr *e);
/* As sql_run_ahead, for a conjunct of q and also under its ORs. */
struct expr *sql_run_arms_ahead(
    struct sql_exec *x, const struct sql_query *q, struct expr *e);

/* Records that a plan of this cost has a join in place of the subquery. */
void sql_note_joined(
    struct sql_exec *x, const struct sql_sub *sub, double cost);
/* Returns the sum of those costs; infinity once the subquery's rows are stored.
 */
double sql_cost_of_joins(struct sql_exec *x, const struct sql_sub *sub);
bool sql_is_joined(struct sql_exec *x, const struct sql_sub *sub);

/* ---- exec_with.c ---- */
/* Returns the number of rows that sql_build_working would read. */
uint64_t sql_working_rows(struct sql_exec *x, const struct sql_rel *r);
/* Runs a WITH query to its end, unless that has happened. */
struct err *sql_finish_cte(struct sql_exec *x, const struct sql_bound_cte *cte);

/* ---- exec_rel.c ---- */
/* Copies the columns of r that are used from one of its rows to the base row.
 */
void sql_place_row(
    const struct sql_rel *r, const struct val *row, struct val *flat);

/* ---- explain.c ---- */
/* For EXPLAIN ANALYZE: adds the counts of a plan that is about to be freed to
 * *shown, a copy in x's arena. Does nothing for other statements. */
void sql_explain_keep(
    struct sql_exec *x, struct sql_node **shown, const struct sql_node *plan);

/* ---- exec_virtual.c ---- */
/* Reads the rows that the conditions may hold for, and tests none of them. */
struct err *sql_virtual_node(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct val *flat, struct sql_node **out);

#endif
