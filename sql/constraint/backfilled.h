/* Writers beside the backfill of a unique index
 * (doc/internals/indexes.md#backfill). */
#ifndef SQL_CONSTRAINT_BACKFILLED_H
#define SQL_CONSTRAINT_BACKFILLED_H

#include "sql/constraint/unique.h"

/* Whether an update that changes no input of the index may leave its row's
 * entry to the backfill. At random it may not, because the backfill might never
 * get hold of a row that changes constantly. */
bool sql_unique_may_leave(const struct sql_env *env, const struct cl_index *x);

/* As sql_unique_held for rows that are to become `next`. An entry that is left
 * to the backfill is not looked up, and counts as held. */
struct err *sql_unique_held_for(const struct sql_unique *u,
    const struct sql_env *env, struct sql_source *src, struct arena *a,
    struct sql_unique_row *rows, const struct sql_unique_row *next, uint32_t n);

/* Repeats sql_unique_held for the same rows. Sets *out if an entry that was
 * absent then exists now. */
struct err *sql_unique_backfilled(const struct sql_unique *u,
    struct sql_source *src, struct arena *a, struct sql_unique_row *rows,
    uint32_t n, bool *out);

#endif
