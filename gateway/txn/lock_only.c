#include "gateway/txn/lock_only.h"

#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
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

/* A serializable commit also has conditions on the keys that it found absent.
 */
static bool
is_lock_ev(void *result, const struct gw_row_change *c)
{
	return *(bool *)result = c->idle && (c->cond == GW_IF_STAMP ||
						c->cond == GW_IF_PRESENT ||
						!c->table->t->index);
}

static bool
is_kept_ev(void *result, const struct gw_row_change *c)
{
	return *(bool *)result =
		   c->idle && c->cond == GW_IF_PRESENT && c->unlocked;
}

static bool
all_are(struct gw_overlay_view v, uint32_t table,
    bool (*test)(void *result, const struct gw_row_change *c))
{
	size_t first = gw_overlay_rank(v, table, STR_NONE);
	size_t n = gw_overlay_count(v, table, STR_NONE, STR_NONE);
	bool all = true;

	if (n)
		gw_overlay_walk(v, first, first + n, test, &all);
	return all;
}

bool
gw_lock_only_kept(struct gw_overlay_view v, uint32_t table)
{
	return all_are(v, table, is_kept_ev);
}

/* Whether no TRUNCATE or rewrite is giving the table another id. The removal of
 * a key under that id would not meet the precondition. */
static bool
stays_in_place(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	const struct cl_object *o;

	t = cl_catalog_table(now, t->index ? t->index->table : t->id);
	if (!t || !s->view || !gw_has_level(s, CL_FEATURE_KEPT_PARENTS))
		return false;
	for (size_t at = 0;
	     (o = cl_linked(now, CL_LINK_OID, cl_table_oid(t), &at));)
		if (o->kind == CL_TABLE && o->id != t->id)
			return mutate("kept_parent_passes_rewrite");
	return true;
}

bool
gw_lock_only(const struct gw_stmt *s, struct gw_overlay_view v,
    const struct gw_overlay_table *t)
{
	if (!keeps_ancestors(
		t->t, t->held, gw_catalog_now(s->worker->catalog)) ||
	    mutate("row_locks_unadopted"))
		return false;
	if (allows_locks(s, t->t))
		return all_are(v, t->t->id, is_lock_ev);
	return stays_in_place(s, t->t) && gw_lock_only_kept(v, t->t->id);
}

/* Returns the table's entry with its stored version, or NULL. */
static const struct gw_overlay_table *
current_entry(const struct gw_stmt *s, struct gw_overlay *o,
    const struct cl_table *stored)
{
	struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	const struct gw_overlay_table *entry = gw_overlay_table(o, stored->id);

	if (!entry)
		return gw_overlay_add_table(o, stored, now);
	if (entry->t->version == stored->version)
		return entry;
	if (!gw_lock_only(s, gw_overlay_now(o), entry))
		return NULL;
	gw_overlay_follow_table(entry, now);
	return entry;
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
	const struct gw_overlay_table *entry;

	if (!stored || s->atomic_locks || !allows_locks(s, t))
		return NULL;
	/* A statement with an old plan restarts, unless it may have returned
	 * rows, as a cursor has. */
	if (stored->version != t->version && !is_current(s, t) &&
	    (!s->snapshot || s->snapshot->renewable ||
		(s->view->uses && gw_uses_can_restart(s->view->uses)) ||
		!keeps_ancestors(t, s->catalog, now)))
		return NULL;
	entry = current_entry(s, o, stored);
	if (entry)
		gw_uses_lock_rows(s, t);
	return entry;
}

struct err *
gw_lock_only_keep(const struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, const struct cl_table *t,
    const struct gw_overlay_table **out)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	const struct cl_table *stored = cl_catalog_table(now, t->id);

	*out = NULL;
	if (!stored || !(allows_locks(s, t) || stays_in_place(s, t)) ||
	    (stored->version != t->version &&
		!keeps_ancestors(t, s->catalog, now)))
		return NULL;
	TRY(gw_uses_keep_key(s, a, t));
	*out = current_entry(s, o, stored);
	return NULL;
}
