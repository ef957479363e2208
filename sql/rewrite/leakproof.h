/* Keeps conditions away from the rows that a policy or a view hides.
 *
 * A condition is *leakproof* if it has no effect and raises no error that
 * depends on the values of a row. It may thus be tested on hidden rows, and
 * select keys and indexes. */
#ifndef SQL_REWRITE_LEAKPROOF_H
#define SQL_REWRITE_LEAKPROOF_H

#include "sql/bind/bind_int.h"

bool sql_is_leakproof(const struct expr *e);
/* Returns the condition e in a form that tests its conjuncts that are not
 * leakproof only where `security` holds. Either may be NULL. */
struct expr *sql_guard(struct arena *a, struct expr *security, struct expr *e);
/* Returns `security` AND the guarded e. */
struct expr *sql_behind(struct arena *a, struct expr *security, struct expr *e);

#endif
