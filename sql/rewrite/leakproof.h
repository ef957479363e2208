/* Keeps conditions away from the rows that a policy or a view hides.
 *
 * A condition is *leakproof* if it has no effect and raises no error that
 * depends on the values of a row. It may thus be tested on hidden rows. Any
 * other condition gets a *guard*: CASE WHEN security THEN condition END.
 *
 * A guarded condition still selects keys, indexes and partitions, because that
 * compares its constants with stored keys and evaluates it on no row. */
#ifndef SQL_REWRITE_LEAKPROOF_H
#define SQL_REWRITE_LEAKPROOF_H

#include "sql/bind/bind_int.h"

/* The mark of a guard is a position that no query text has. */
#define SQL_GUARD_POSITION (INT32_MIN + 1)
static inline bool
sql_is_guard(const struct expr *e)
{
	return e->node == EX_CASE && e->position == SQL_GUARD_POSITION;
}

/* Returns the condition behind any guards. It must not be tested on a row. */
static inline struct expr *
sql_unguarded(const struct expr *e)
{
	while (sql_is_guard(e))
		e = e->args[1];
	return (struct expr *)(uintptr_t)e;
}

bool sql_is_leakproof(const struct expr *e);
/* Returns the condition e in a form that tests its conjuncts that are not
 * leakproof only where `security` holds. Either may be NULL. */
struct expr *sql_guard(struct arena *a, struct expr *security, struct expr *e);
/* Returns `security` AND the guarded e. */
struct expr *sql_behind(struct arena *a, struct expr *security, struct expr *e);

#endif
