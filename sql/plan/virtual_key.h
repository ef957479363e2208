/* Conditions by which a virtual table can look up its rows. */
#ifndef SQL_PLAN_VIRTUAL_KEY_H
#define SQL_PLAN_VIRTUAL_KEY_H

#include "sql/plan/tree.h"

/* Every row that the conditions hold for has one of these keys. */
struct sql_virtual_lookup {
	struct sql_virtual_key *keys;
	uint32_t n, cap; /* n is 0 if no condition serves */
	bool unknown;    /* a value is a parameter: the plan is only priced */
};

/* Chooses the condition on a key column that lists the fewest values. */
struct sql_virtual_lookup sql_virtual_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs);
/* Adds to `own` the conditions on r's keys that the ORs of a join imply. */
void sql_virtual_derive(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conjs *joined,
    struct sql_conjs *own);
/* Estimates how many rows the table makes for that lookup. */
double sql_virtual_estimate(
    const struct sql_rel *r, const struct sql_virtual_lookup *by);
/* Finds a constant for a coarse key. It only makes a scan cheaper, so the
 * planner does not count it as a lookup. */
struct sql_virtual_lookup sql_virtual_coarse_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs);

#endif
