/* A subscription runs each piece of a table's code as its *author*: the owner
 * of the table that declares it. What a partition inherits is its parent's. In
 * other sessions, and inside routines, nothing here changes the role. */
#ifndef SQL_CONSTRAINT_AUTHOR_H
#define SQL_CONSTRAINT_AUTHOR_H

#include "sql/sql.h"

/* These return the author, or 0 if the current role is to run the code. */
uint32_t sql_key_author(const struct sql_env *env, const struct cl_table *t);
uint32_t sql_trigger_author(
    const struct sql_env *env, const struct cl_trigger *g);
uint32_t sql_index_author(const struct sql_env *env, const struct cl_index *x);
uint32_t sql_check_author(
    const struct sql_env *env, const struct cl_table *t, struct str name);
uint32_t sql_generated_author(const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column);

/* The role that would run the trigger now, and so must run a deferred call.
 * Outside a subscription, it returns 0 before version 18. */
uint32_t sql_deferring_role(
    const struct sql_env *env, const struct cl_trigger *g);

/* Returns the environment in which to bind the author's code, because binding
 * decides which routines that code may execute. */
const struct sql_env *sql_author_env(
    struct arena *a, const struct sql_env *env, uint32_t author);
/* Makes `author` the current role until sql_author_leave, which takes the
 * result. Binding needs this too, because it can run routines. */
struct ex_role_switch *sql_author_enter(
    struct arena *a, const struct ex_env *env, uint32_t author);
void sql_author_leave(const struct ex_env *env, struct ex_role_switch *entered);
/* Returns an expression that evaluates `e` as `author`. The row that `e` reads
 * has `width` columns. */
struct expr *sql_authored(
    struct arena *a, struct expr *e, uint32_t width, uint32_t author);

#endif
