#include "sql/plan/lock_input.h"

#include "sql/plan/plan_int.h"
#include "sql/plan/session_use.h"

/* A program may rely on the order of a subquery, of VALUES or of a function. */
bool
sql_may_sort_for_locks(struct sql_exec *x, const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->kind != SQL_REL_TABLE)
			return false;
	return !q->n_sort && !x->plan->calls_routines && !x->src->stepwise &&
	       !x->src->bit_by_bit;
}

static bool
waits_for_rows(const struct sql_exec *x, const struct sql_query *q)
{
	const struct sql_change *ch = x->plan->change;

	for (uint32_t i = 0; q->n_locked && i < q->n_rels; i++)
		if (q->rels[i]->lock && q->rels[i]->lock_wait == SQL_ROW_WAIT)
			return true;
	return ch && ch->query == q && ch->kind != SQL_STMT_INSERT;
}

bool
sql_locks_in_scan_order(struct sql_exec *x, const struct sql_query *q)
{
	if (q->n_sort)
		return false;
	if (sql_locks_in_steps(x->plan, q))
		return sql_input_varies(x->plan, q);
	return x->src && x->src->locks_rows && waits_for_rows(x, q) &&
	       (x->plan->triggers_run_sql || !sql_may_sort_for_locks(x, q));
}
