/* An EXISTS subquery that is correlated only by equalities has a second plan:
 * to hash the keys of all its rows once. It changes to that plan when its runs
 * have cost as much. */
#ifndef SQL_EXEC_BATCH_HASHED_EXISTS_H
#define SQL_EXEC_BATCH_HASHED_EXISTS_H

#include "sql/exec/exec_int.h"

struct sql_hashed_exists;

/* Returns NULL if the subquery has no such plan. */
struct sql_hashed_exists *sql_hashed_exists_new(
    struct sql_exec *home, const struct sql_sub *sub);
/* Hashes the keys if so many runs have cost as much as that. x is about to
 * start one. */
struct err *sql_hashed_exists_count(
    struct sql_hashed_exists *h, struct sql_exec *x, uint64_t runs);
/* Whether the keys are hashed. h may be NULL. */
bool sql_hashed_exists_ready(const struct sql_hashed_exists *h);
/* `args` are the captured values, and `a` is for temporary memory. */
struct err *sql_hashed_exists_test(struct sql_hashed_exists *h, struct arena *a,
    const struct val *args, struct val *out);
/* As sql_hashed_exists_new, only for sql_exists_as_list. The reading of a list
 * ends early, so FROM may also have subqueries and functions. */
struct sql_hashed_exists *sql_listed_exists_new(
    struct sql_exec *home, const struct sql_sub *sub);
/* Returns a call of the subquery in a condition of q as `column IN (keys)`, if
 * the keys are cheap to read; else NULL. The list is NULL in place of false for
 * a NULL column. Several columns get a list each, and the call follows these.
 */
struct expr *sql_exists_as_list(struct sql_hashed_exists *h, struct sql_exec *x,
    const struct sql_query *q, struct expr *call);

#endif
