/* The domains, CHECK constraints, policies and check options of the rows that a
 * statement writes. */
#ifndef SQL_EXEC_CONSTRAINT_EXEC_CHECK_H
#define SQL_EXEC_CONSTRAINT_EXEC_CHECK_H

#include "sql/rewrite/row_check.h"

struct sql_exec;

/* True only if sql_fit_row, sql_compute_generated and sql_check_domains have
 * nothing to do for any row of the table. */
bool sql_has_plain_columns(struct sql_exec *x, const struct cl_table *t);
/* Rows are values by position in the table's columns. This tests the values
 * that the change converts to a domain, and not those that it keeps from `old`
 * (NULL for a new row) or copies from a column of the same domain. */
struct err *sql_check_domains(struct sql_exec *x, const struct sql_change *ch,
    const struct val *old, const struct val *vals);
/* *violated is the first check that the row fails; NULL if it passes all. */
struct err *sql_check_conditions(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, const struct cl_check **violated);
/* *out is the expression of a generated column, or NULL if an UPDATE leaves the
 * column alone. `assigned` is as in sql_change, and must stay unchanged while
 * the statement runs. It is NULL for a new row. */
struct err *sql_generation_of(struct sql_exec *x, const struct cl_table *t,
    const bool *assigned, uint32_t column, struct expr **out);
/* Evaluates those expressions for a row, in `a`. */
struct err *sql_compute_generated(struct sql_exec *x, const struct cl_table *t,
    const bool *assigned, struct arena *a, struct val *vals);
/* 42501 if the row fails a policy; `a` is for the moment. */
struct err *sql_check_policies(struct sql_exec *x, const struct sql_change *ch,
    enum sql_checked_row which, struct arena *a, struct val *row);
/* For the row that DO UPDATE has met, before any expression sees it: 42501 if a
 * policy hides it, and 55000 if a view does. */
struct err *sql_check_conflicting(struct sql_exec *x,
    const struct sql_change *ch, struct arena *a, struct val *row);
/* 44000 if a view with a check option would not show the new row. */
struct err *sql_check_options(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct val *row);

/* ---- exec_change.c ---- */
/* Adds the failing row to an error, as far as the role may see it. */
struct err *sql_with_row(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, struct err *e);

#endif
