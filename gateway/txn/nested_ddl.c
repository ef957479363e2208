#include "gateway/txn/nested_ddl.h"

#include "cluster/hierarchy.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/exec/modify/adopt.h"

/* Whether a plan from `then` enforces all that `now` asks of the table's rows.
 * A partition may have lost keys to a new sibling. */
static bool
plan_suits(struct arena *a, const struct cl_catalog *then,
    const struct cl_catalog *now, uint32_t table, bool deletes)
{
	const struct cl_table *was = cl_catalog_table(then, table);
	const struct cl_foreign *f;

	if (!sql_table_is_unchanged(a, then, now, table) ||
	    (was->partitioning.parent &&
		was->version != cl_catalog_table(now, table)->version))
		return false;
	for (size_t at = 0; (f = cl_foreign_of(now, table, &at));)
		if (!cl_find(then, CL_FOREIGN, f->id) ||
		    !cl_catalog_table(then, f->parent))
			return false;
	for (size_t at = 0;
	     deletes && (f = cl_foreign_to_rows(now, table, &at));)
		if (!cl_find(then, CL_FOREIGN, f->id) ||
		    !cl_catalog_table(then, f->table))
			return false;
	return true;
}

struct err *
gw_nested_ddl_adopt(const struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n, const struct cl_table **t)
{
	const struct cl_table *planned = *t, *newest;
	const struct gw_own_versions *own =
	    gw_overlay_own_versions(os->overlay, planned->id);
	const struct gw_stmt *s = os->src.stmt;
	bool deletes = false;

	/* The columns of an open table stay when a statement restarts. */
	if (!own || own->time <= os->follows || planned->open ||
	    planned->version < own->before || planned->version >= own->last)
		return NULL;
	newest =
	    cl_catalog_table(gw_catalog_now(s->worker->catalog), planned->id);
	if (!newest || newest->version != own->last)
		return NULL;
	for (size_t i = 0; i < n; i++)
		deletes |= w[i].table == planned && w[i].kind == SQL_DELETE;
	if (n &&
	    !plan_suits(a, os->env->catalog, gw_view_now(s->view, s->worker),
		planned->index ? planned->index->table : planned->id, deletes))
		return sql_changed_in_use(a, planned);
	*t = newest;
	return NULL;
}

struct err *
gw_nested_ddl_check_write(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct gw_pinned_table *pin = s->view ? s->view->pinned : NULL;

	for (; pin; pin = pin->outer)
		if (pin->copy && pin->table == t->id)
			return sql_changed_in_use(a, t);
	return NULL;
}
