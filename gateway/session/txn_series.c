#include "gateway/session/txn_series.h"

#include "sql/access/need.h"

struct err *
gw_txn_may_write(
    const struct gw_session *s, struct arena *a, const struct cl_table *t)
{
	if (!s->atomic || !t->series.window_us)
		return NULL;
	return err_hint(ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
			    "cannot write to time-series table \"%.*s\" inside "
			    "BEGIN ATOMIC",
			    STR_FMT(t->name)),
	    "Write the samples after COMMIT, or use a plain BEGIN.");
}

struct err *
gw_txn_may_insert(struct gw_session *s, struct gw_portal *p)
{
	if (!s->atomic)
		return NULL;
	for (const struct sql_need *n = p->plan->prepared->needs; n;
	     n = n->next) {
		const struct cl_table *t =
		    n->kind == CL_TABLE && n->privileges & CL_INSERT
			? cl_catalog_table(gw_txn_catalog(s), n->id)
			: NULL;

		if (t)
			TRY(gw_txn_may_write(s, p->arena, t));
	}
	return NULL;
}
