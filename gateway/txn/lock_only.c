#include "gateway/txn/lock_only.h"

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/uses.h"
#include "gateway/worker/view.h"

static bool
allows_locks(const struct gw_stmt *s, const struct cl_table *t)
{
	return s->view && gw_has_level(s, CL_FEATURE_TABLE_USERS) &&
	       !gw_view_bars_locks(
		   s->view, s->worker, t->index ? t->index->table : t->id);
}

/* A foreign key may rely on the row as one of a partitioned table. */
static bool
keeps_ancestors(const struct cl_table *was, const struct cl_catalog *then,
    const struct cl_catalog *now)
{
	const struct cl_table *is = cl_catalog_table(now, was->id);

	while (
	    was && is && was->partitioning.parent == is->partitioning.parent) {
		uint32_t parent = is->partitioning.parent;

		if (!parent)
			return true;
		was = cl_table_by_oid(then, parent);
		is = cl_table_by_oid(now, parent);
	}
	return false;
}

static bool
is_lock_ev(void *result, const struct gw_row_change *c)
{
	return *(bool *)result = c->idle && (c->cond == GW_IF_STAMP ||
						c->cond == GW_IF_PRESENT);
}

bool
gw_lock_only(const struct gw_stmt *s, struct gw_overlay_view v,
    const struct gw_overlay_table *t)
{
	size_t first = gw_overlay_rank(v, t->t->id, STR_NONE);
	size_t n = gw_overlay_count(v, t->t->id, STR_NONE, STR_NONE);
	bool only =
	    allows_locks(s, t->t) &&
	    keeps_ancestors(t->t, t->held, gw_catalog_now(s->worker->catalog));

	if (only && n)
		gw_overlay_walk(v, first, first + n, is_lock_ev, &only);
	return only && !mutate("row_locks_unadopted");
}

static bool
is_current(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct cl_table *seen =
	    cl_catalog_table(gw_view_now(s->view, s->worker), t->id);

	return seen && seen->version == t->version;
}

const struct gw_overlay_table *
gw_lock_only_table(
    const struct gw_stmt *s, struct gw_overlay *o, const struct cl_table *t)
{
	struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	const struct cl_table *stored = cl_catalog_table(now, t->id);
	const struct gw_overlay_table *entry = gw_overlay_table(o, t->id);

	if (!stored || s->atomic_locks || !allows_locks(s, t))
		return NULL;
	/* A statement with an old plan restarts, unless it may have returned
	 * rows, as a cursor has. */
	if (stored->version != t->version && !is_current(s, t) &&
	    (!s->snapshot || s->snapshot->renewable ||
		(s->view->uses && gw_uses_can_restart(s->view->uses)) ||
		!keeps_ancestors(t, s->catalog, now)))
		return NULL;
	if (entry && entry->t->version != stored->version) {
		if (!gw_lock_only(s, gw_overlay_now(o), entry))
			return NULL;
		gw_overlay_follow_table(entry, now);
	}
	gw_uses_lock_rows(s, t);
	return entry ? entry : gw_overlay_add_table(o, stored, now);
}
