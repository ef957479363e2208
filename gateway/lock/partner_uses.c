#include "gateway/lock/partner_uses.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "gateway/lock/parent_uses.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

bool
gw_letter_replaces_child(
    const struct gw_worker *w, const struct cl_users_get *m, uint32_t oid)
{
	const struct cl_catalog *c = gw_view_now(w->view, w);
	const struct cl_table *t = cl_table_by_oid(c, oid);
	const struct cl_foreign *f;

	for (size_t at = 0; t && (f = cl_foreign_to_rows(c, t->id, &at));) {
		const struct cl_table *child = cl_catalog_table(c, f->table);

		if (child && child != t &&
		    gw_uses_wanted(m, cl_table_oid(child)) & GW_NEEDS_PARTNER)
			return true;
	}
	return false;
}

/* Its children are then partners. The letter omits the table itself if the
 * transaction holds that already. */
bool
gw_letter_replaces_parent(
    const struct gw_worker *w, const struct cl_users_get *m, uint32_t oid)
{
	const struct cl_table *t =
	    cl_table_by_oid(gw_view_now(w->view, w), oid);

	return t && gw_letter_replaces_child(w, m, oid) &&
	       (gw_uses_wanted(m, oid) & GW_BREAKS_CURSORS ||
		   gw_view_holder(w->view, w, w->world->arena, t->id));
}

bool
gw_letter_spares_partner(const struct gw_worker *w,
    const struct cl_users_get *m, uint32_t oid, bool needs_rows, bool routes)
{
	const struct cl_catalog *c = gw_view_now(w->view, w);
	const struct cl_table *t = cl_table_by_oid(c, oid);

	for (uint32_t i = 0; t && i < m->n_relations; i++) {
		const struct cl_relation_uses *r = &m->relations[i];
		const struct cl_table *changed;

		if (!(r->uses & ~(GW_IS_WRITING | GW_NEEDS_PARTNER)))
			continue;
		changed = cl_table_by_oid(c, r->oid);
		if (!changed || (!routes && cl_descends_from(c, changed, t)) ||
		    (needs_rows && r->uses & GW_BREAKS_CURSORS))
			return false;
	}
	return t != NULL;
}

void
gw_partner_use_ancestors(const struct gw_stmt *s, const struct cl_table *top,
    const struct cl_table *t, bool writes)
{
	if (writes)
		gw_parent_enter(s, top);
	if (!gw_uses_is_strict(s))
		return;
	while (t->id != top->id &&
	       (t = cl_table_by_oid(s->catalog, t->partitioning.parent)))
		if (!gw_view_bars_locks(s->view, s->worker, t->id))
			(writes ? gw_uses_write_below : gw_uses_lock_rows)(
			    s, t);
}
