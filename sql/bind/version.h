/* Which version's rules a text follows, where PostgreSQL 15 and 17 give it
 * different results.
 *
 * A statement follows the version that its session sees. Routines and other
 * definitions keep the one under which they were written, because rows, indexes
 * and partitions hold their results. */
#ifndef SQL_BIND_VERSION_H
#define SQL_BIND_VERSION_H

#include "sql/bind/bind_int.h"

/* In the options of a routine that follows version 17. */
#define SQL_ROUTINE_17 "rules_17"

bool sql_routine_follows_17(const struct cl_routine *r);
/* Ask only where the rules differ, because this takes a note. */
bool sql_follows_17(const struct sql_env *env);
/* If the operator or call `written` has a form for each version, makes its
 * bound node call the right one. */
void sql_choose_version(
    struct sql_bind *b, const struct sql_expr *written, struct expr *bound);

#endif
