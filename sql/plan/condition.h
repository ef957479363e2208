/* What the planner concludes from conditions. */
#ifndef SQL_PLAN_CONDITION_H
#define SQL_PLAN_CONDITION_H

#include "sql/plan/tree.h"
#include "sql/rewrite/leakproof.h"
#include "sql/rewrite/operands.h"

/* Returns the relations of q that e reads, as bits by their index. */
uint64_t sql_rels_of(const struct sql_query *q, const struct expr *e);
uint64_t sql_rel_bit(const struct sql_query *q, const struct sql_rel *r);
/* Returns the table that `rels` consists of, or NULL. */
const struct sql_rel *sql_only_table(const struct sql_query *q, uint64_t rels);
/* Returns the id of the column of table r that e is, perhaps behind a cast; or
 * 0. */
uint32_t sql_column_id(const struct sql_rel *r, const struct expr *e);
/* Returns the number of constants that the conditions restrict e to, or 0. */
uint32_t sql_pinned_values(const struct sql_conjs *conjs, const struct expr *e);

/* A *hint* is a condition that may select key ranges but need not be tested,
 * because the reader ignores the rows that fail it. Its mark is a position that
 * no query text has, so that it survives a move into a subquery. */
#define SQL_HINT_POSITION INT32_MIN
static inline bool
sql_is_hint(const struct expr *e)
{
	e = sql_unguarded(e);
	return e->node == EX_OR && e->position == SQL_HINT_POSITION;
}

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

/* ---- may_fail.c, condition_or.c ---- */
/* Whether a name is among `names`, which spaces separate. */
bool sql_is_one_of(const char *name, const char *names);
/* Whether an output of q is *guarded*: it may fail for a row that the joins or
 * conditions of q remove. A condition that is pushed into q could compute it
 * for such a row, so the planner derives no condition on it. */
bool sql_output_is_guarded(const struct sql_query *q, uint32_t out);
/* Whether e, over the base row of q, reads a guarded output of a subquery. */
bool sql_reads_guarded_output(const struct sql_query *q, const struct expr *e);
/* Whether the top node of e, apart from its arguments, may raise an error. */
bool sql_node_may_fail(const struct expr *e);
/* Whether e may be evaluated for any row, as a filter or as the bound of a key:
 * it has no effects, cannot fail and reads no column of several types. */
bool sql_may_test_early(const struct sql_query *q, const struct expr *e);
/* As ex_equal, but the sides of an equality may be swapped. */
bool sql_same_condition(const struct expr *x, const struct expr *y);
/* Returns the conjuncts that all arms of the OR *e have, and replaces *e by
 * what remains to be tested. */
struct sql_operands sql_factor_or(
    struct arena *a, const struct sql_query *q, struct expr **e);
/* Returns a condition on these relations alone that e implies, or NULL. */
struct expr *sql_restriction_of(
    struct arena *a, const struct sql_query *q, struct expr *e, uint64_t rels);

/* ---- push_down.c ---- */
/* Returns the query of r with the conditions on r's columns added to it, as far
 * as they can be. Marks those as taken that need no further test. */
const struct sql_query *sql_push_down(struct sql_exec *x,
    const struct sql_query *q, const struct sql_rel *r,
    struct sql_conjs *conjs);

#endif
