/* Statements that release 0.5.0 accepted although they do harm. A program of
 * that release must keep working, so it gets a warning in place of the error.
 */
#ifndef SQL_BIND_NEW_REFUSAL_H
#define SQL_BIND_NEW_REFUSAL_H

#include "sql/sql.h"

/* Whether the session has compatibility level 11 or lower. Unlike
 * sql_written_for, it also holds while the session runs SQL of the catalog. */
bool sql_session_is_for_11(struct arena *a, const struct sql_env *env);
/* In such a session, sends `e` as a warning and returns NULL. In any other,
 * returns `e` with a hint that names the level. */
struct err *sql_refuse_or_warn(
    struct arena *a, const struct sql_env *env, struct err *e);

#endif
