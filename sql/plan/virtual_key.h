/* Conditions by which a virtual table can look up its rows. */
#ifndef SQL_PLAN_VIRTUAL_KEY_H
#define SQL_PLAN_VIRTUAL_KEY_H

#include "sql/plan/tree.h"

/* Every row that the conditions hold for has one of these keys. */
struct sql_virtual_keys {
	struct sql_virtual_key *items;
	uint32_t n, cap; /* n is 0 if no condition serves */
	bool unknown;    /* a value is a parameter: the plan is only priced */
	bool sampled;    /* a value only stands for one (sql_sample) */
};

struct sql_virtual_lookup {
	struct sql_virtual_keys keys, schemas;
};

/* Chooses the condition on a key column that finds the fewest rows, and the one
 * that lists the fewest schemas. */
struct sql_virtual_lookup sql_virtual_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs);
/* Adds to `own` the conditions on r's keys that the ORs of a join imply. */
void sql_virtual_derive(struct sql_exec *x, const struct sql_query *q,
    const struct sql_rel *r, const struct sql_conjs *joined,
    struct sql_conjs *own);
/* Finds constants for a coarse key. They only make a scan cheaper, so the
 * planner does not count them as a lookup. */
struct sql_virtual_keys sql_virtual_coarse_lookup(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs);

/* ---- virtual_cost.c ---- */

/* Estimates how many rows the table makes for that lookup. */
double sql_virtual_estimate(const struct sql_env *env, const struct sql_rel *r,
    const struct sql_virtual_lookup *by);
/* Estimates the rows that have these keys, in all schemas. */
double sql_virtual_key_rows(const struct sql_env *env,
    const struct sql_virtual *t, const struct sql_virtual_keys *keys);
/* These return the number of schemas, and the share of all objects that the
 * listed ones have. Both are 1 if the database has few schemas. */
double sql_virtual_schema_count(const struct sql_env *env);
double sql_virtual_schema_share(
    const struct sql_env *env, const struct sql_virtual_keys *schemas);

#endif
