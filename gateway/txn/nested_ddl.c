#include "gateway/txn/nested_ddl.h"

#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

static struct str
without_version(struct arena *a, struct cl_object table)
{
	struct buf b;

	table.u.table.version = 0;
	buf_init(&b, a);
	cl_object_encode(&b, &table);
	return buf_view(&b);
}

/* Whether a plan from `then` enforces all that `now` asks of the table's rows.
 * A partition may have lost keys to a new sibling. */
static bool
plan_suits(struct arena *a, const struct cl_catalog *then,
    const struct cl_catalog *now, uint32_t table, bool deletes)
{
	const struct cl_object *was = cl_find(then, CL_TABLE, table);
	const struct cl_object *is = cl_find(now, CL_TABLE, table);
	const struct cl_foreign *f;
	const struct cl_index *x;

	if (!was || !is || is->u.table.partitioning.parent ||
	    !str_eq(without_version(a, *was), without_version(a, *is)))
		return false;
	for (size_t at = 0; (x = cl_index_each(now, table, &at));)
		if (!cl_catalog_index(then, x->id))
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
		return ERR(a, ERRCODE_OBJECT_IN_USE,
		    "cannot change table \"%.*s\" because it is being used by "
		    "active queries in this session",
		    STR_FMT(planned->name));
	*t = newest;
	return NULL;
}
