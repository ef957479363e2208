/* Lookups by ctid. The planner takes ctid for a key of one column, whose points
 * are the primary keys inside its values. The condition remains a filter,
 * because a row id also names a version of the row. */
#ifndef SQL_PLAN_PLAN_TID_H
#define SQL_PLAN_PLAN_TID_H

#include "cluster/system_column.h"
#include "sql/plan/plan_int.h"

static inline bool
sql_key_is_tid(const struct sql_key *k)
{
	return !k->index && k->n == 1 && k->cols->col->id == CL_COLUMN_CTID;
}

/* Returns that key if the conditions or the lookup, which may be NULL, give
 * values for it; else NULL. */
struct sql_key *sql_tid_key(struct sql_exec *x, const struct sql_rel *r,
    struct sql_conj *conjs, uint32_t n, const struct sql_lookup *lookup);
/* As sql_key_reach. Fails for a value that is no row id. */
struct err *sql_tid_reach(const struct sql_key *k, struct sql_reach *out);
/* Whether the ctid of the row that a key of such a reach has found is the value
 * that the key came from. If not, it may still be another one of the values. */
bool sql_tid_matches(struct str key, struct val ctid);

/* Whether the statement may look up rows by ctid to change them. *whole: it may
 * need more of them than system columns and the primary key. */
bool sql_may_change_by_tid(const struct sql_plan *p, bool *whole);

#endif
