/* Proves from a table's validated checks that its rows meet a new rule, so that
 * SET NOT NULL and ATTACH PARTITION need not read them. */
#ifndef SQL_EXEC_CONSTRAINT_CHECK_PROOF_H
#define SQL_EXEC_CONSTRAINT_CHECK_PROOF_H

#include "sql/bind/check.h"

/* v is about a column's NULLs, or has a partition constraint as its condition.
 * False means only that no proof was found. */
bool sql_checks_prove(
    struct arena *a, const struct sql_env *env, const struct sql_validation *v);

#endif
