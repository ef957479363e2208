/* Conditions by which a virtual table can look up its rows. */
#ifndef SQL_PLAN_VIRTUAL_KEY_H
#define SQL_PLAN_VIRTUAL_KEY_H

#include "sql/exec/exec_int.h"

/* column IN (values) */
struct sql_virtual_lookup {
	uint32_t column;
	struct expr *const *values;
	uint32_t n; /* 0: no condition serves */
};

/* Chooses the condition on a key column that lists the fewest values. */
struct sql_virtual_lookup sql_virtual_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs);
/* Estimates how many rows the table makes for that lookup. */
double sql_virtual_estimate(
    const struct sql_rel *r, const struct sql_virtual_lookup *by);
/* Reads the rows that the conditions may hold for, and tests none of them. */
struct err *sql_virtual_node(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct val *flat, struct sql_node **out);

#endif
