/* Which version's rules a text follows, where versions of PostgreSQL give it
 * different results.
 *
 * A statement follows the version that its session sees. Routines and other
 * definitions keep the one under which they were written, because rows, indexes
 * and partitions hold their results. */
#ifndef SQL_BIND_VERSION_H
#define SQL_BIND_VERSION_H

#include "sql/bind/bind_int.h"

uint32_t sql_routine_version(const struct cl_routine *r);
/* For a routine that has no version yet. */
void sql_routine_set_version(
    struct arena *a, struct cl_routine *r, uint32_t version);
/* Ask only where the rules differ, because this takes a note. */
uint32_t sql_rules_version(const struct sql_env *env);
/* If the operator or call `written` has a form for each version, makes its
 * bound node call the right one. */
void sql_choose_version(
    struct sql_bind *b, const struct sql_expr *written, struct expr *bound);

#endif
