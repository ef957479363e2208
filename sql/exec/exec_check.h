/* The domains and CHECK constraints of the rows that a statement writes. */
#ifndef SQL_EXEC_EXEC_CHECK_H
#define SQL_EXEC_EXEC_CHECK_H

#include "sql/sql.h"

struct sql_exec;

/* Rows are values by position in t->columns. */
struct err *sql_check_domains(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals);
/* *violated is the first check that the row fails; NULL if it passes all. */
struct err *sql_check_conditions(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, const struct cl_check **violated);
/* Computes the generated columns of a row from its other ones, in `a`. */
struct err *sql_compute_generated(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct val *vals);

#endif
