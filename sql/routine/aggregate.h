/* Aggregates that users define.
 *
 * Such an aggregate is a cl_routine whose `options` (cluster/options.h) hold
 * its definition under the names of CREATE AGGREGATE. Functions and types are
 * there as decimal OIDs, and in body.references for their dependencies. */
#ifndef SQL_ROUTINE_AGGREGATE_H
#define SQL_ROUTINE_AGGREGATE_H

#include "sql/routine/resolve.h"

/* The text of an option; p is NULL if the aggregate lacks it. */
struct str sql_aggregate_option(const struct cl_routine *r, const char *name);
/* An option that is a number or an OID; 0 if the aggregate lacks it. */
uint32_t sql_aggregate_number(const struct cl_routine *r, const char *name);

/* Binds the call e of the aggregate that m has found. */
struct err *sql_bind_stored_aggregate(struct sql_ectx *c,
    const struct sql_expr *e, const struct sql_match *m, struct expr **args,
    uint32_t n, struct expr **out);
/* The routine behind g; NULL if g is built in. */
const struct cl_routine *sql_aggregate_routine(const struct ex_agg *g);
/* The implementation of g for window frames whose start moves. */
const struct ex_agg *sql_aggregate_moving(const struct ex_agg *g);

/* ---- bind_agg.c ---- */

/* Binds the clauses of a call of `agg`, whose arguments are coerced. */
struct err *sql_bind_aggregate_of(struct sql_ectx *c, const struct sql_expr *e,
    const struct ex_agg *agg, const struct expr *call, struct expr **out);

/* ---- support.c ---- */

/* A support function, as CREATE AGGREGATE finds it. */
struct sql_support {
	uint32_t id;
	const struct cl_routine *routine; /* NULL: it is built in */
	uint32_t returns;                 /* may be polymorphic */
	bool strict;
};

/* Finds the function of this name that takes values of these types, which may
 * be polymorphic, without converting them. 42883, 42804. */
struct err *sql_support_find(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, const uint32_t *types, uint32_t n,
    struct sql_support *out);

#endif
