/* Keeps the choice of a plan from deciding whether a query fails.
 *
 * An expression is *fallible* if ordinary values can make it fail, as in
 * `value::int`. A query may rely on a join to remove the rows with such values.
 *
 * 1. A fallible condition is tested early in its lenient form (expr/lenient.h).
 *    Its *check*, the condition as written, follows the joins. A check removes
 *    no rows: it raises the error if a row that has failed is still there.
 * 2. A join that needs the value of a fallible expression follows its *guards*,
 *    the joins that may remove rows from the relations that it reads.
 * 3. A relation that has guards, and cannot defer its errors, is preferably
 *    read by a lookup. */
#ifndef SQL_PLAN_FALLIBLE_H
#define SQL_PLAN_FALLIBLE_H

#include "expr/lenient.h"
#include "sql/plan/path.h"

struct sql_join_graph;

/* ---- may_fail.c ---- */
bool sql_is_fallible(const struct expr *e);
/* The same, apart from an overflow in addition or multiplication. Joins compute
 * these on keys and bounds, where a restricted order would cost too much. */
bool sql_is_fallible_in_join(const struct expr *e);
/* Whether testing e twice for a row gives one answer, and has no effects. */
bool sql_may_test_twice(const struct sql_exec *x, const struct expr *e);
/* Whether the condition should be split into a lenient form and a check. */
bool sql_wants_check(const struct sql_exec *x, const struct sql_conj *c);
/* Whether the nodes can test a conjunct, which may be lenient. */
bool sql_nodes_can_test(const struct sql_exec *x, const struct expr *e);

/* ---- join_terms.c ---- */
/* Whether an index has computed e for every row of the path, so that it cannot
 * fail. */
bool sql_is_indexed(
    struct sql_exec *x, const struct sql_path *path, const struct expr *e);

/* ---- join_guard.c ---- */
/* If c needs a check, adds it to the list and makes c lenient. */
void sql_defer_error(
    struct sql_exec *x, struct sql_conj *c, struct sql_conjs *checks);
/* Does so for the conditions of a graph, before there are edges. */
void sql_defer_errors(struct sql_join_graph *g);
/* Lists the guards, once the edges have their estimates. */
void sql_find_guards(struct sql_join_graph *g);
/* Whether a join of these two sets of relations precedes one of its guards. */
bool sql_is_unguarded(
    const struct sql_join_graph *g, uint64_t left, uint64_t right);

#endif
