/* What the planner concludes from conditions. */
#ifndef SQL_PLAN_CONDITION_H
#define SQL_PLAN_CONDITION_H

#include "sql/exec/exec_int.h"

/* Returns the relations of q that e reads, as bits by their index. */
uint64_t sql_rels_of(const struct sql_query *q, const struct expr *e);
uint64_t sql_rel_bit(const struct sql_query *q, const struct sql_rel *r);
void sql_conjs_add(struct sql_exec *x, struct sql_conjs *to, struct sql_conj c);
/* Returns the conjunction of all of them, or NULL. */
struct expr *sql_conjs_expr(struct sql_exec *x, const struct sql_conjs *conjs);

/* Whether e is an equality that holds exactly when the two sides have the same
 * hash key. */
bool sql_is_hashable(const struct expr *e);
/* Converts the value of one side of a hashable equality to the type of the
 * other. Returns false if no value of that type equals it. */
bool sql_value_as(uint32_t type, struct val *v);
/* Returns `key IN (a value that is not known yet)`. */
struct expr *sql_sample_condition(struct sql_exec *x, struct expr *key);

/* Whether a condition fails whenever all columns of these relations are NULL.
 */
bool sql_rejects_nulls(
    const struct sql_query *q, const struct sql_conjs *conjs, uint64_t rels);
/* For each `a = b` of `to` and each `a = constant` or `a IN (constants)` of
 * `known` or `to`, adds the same condition on b to `to`. */
void sql_derive_equalities(struct sql_exec *x, const struct sql_query *q,
    const struct sql_conjs *known, struct sql_conjs *to);

/* ---- push_down.c ---- */
/* Returns the query of r with the conditions on r's columns added to it, as far
 * as they can be. Marks those as taken that need no further test. */
const struct sql_query *sql_push_down(struct sql_exec *x,
    const struct sql_query *q, const struct sql_rel *r,
    struct sql_conjs *conjs);

#endif
