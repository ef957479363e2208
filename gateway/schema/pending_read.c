#include "gateway/schema/pending_read.h"

#include "base/map.h"
#include "base/mutate.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/worker.h"
#include "sql/access/need.h"
#include "sql/partition/tree.h"

bool
gw_pending_excludes_writers(const struct gw_stmt *s, uint32_t table)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	const struct gw_pending *p = s->pending;
	struct arena *a;
	struct cl_hold h;
	bool excludes;

	if (!p || !p->n_undo)
		return false;
	a = arena_new(p->arena, "hold");
	excludes = cl_hold_read(a, cl_find(now, CL_HOLD, table), &h) &&
		   h.txn == p->view->txn && !h.passive && !h.exposed;
	arena_free(a);
	return excludes;
}

void
gw_pending_note_drained(const struct gw_stmt *s, uint32_t table)
{
	struct gw_pending *p = s->pending;

	if (!gw_pending_excludes_writers(s, table))
		return;
	if (!p->drained)
		p->drained = map_new(p->undo_arena);
	map_put(p->drained, MAP_KEY(&table), p);
}

bool
gw_pending_is_drained(const struct gw_stmt *s, uint32_t table)
{
	return s->pending->drained &&
	       map_get(s->pending->drained, MAP_KEY(&table));
}

static bool
needs_drain(const struct gw_stmt *s, const struct cl_table *t)
{
	return !t->partitioning.strategy && !gw_pending_is_drained(s, t->id) &&
	       gw_pending_excludes_writers(s, t->id) &&
	       !gw_pending_is_new(s, t->id);
}

static struct err *
drain_tree(struct gw_stmt *s, struct arena *a, const struct cl_table *top)
{
	uint32_t count, n = 0;
	const struct cl_table **all =
	    cl_descendants(a, s->catalog, top, &count);
	uint32_t *ids = NEW_N(a, uint32_t, count);
	/* The announcement must not count as a write of the statement. */
	struct gw_stmt own = *s;

	for (uint32_t i = 0; i < count; i++)
		if (needs_drain(s, all[i]))
			ids[n++] = all[i]->id;
	if (!n)
		return NULL;
	TRY(gw_await_writes_of(&own, a, ids, n));
	gw_stmt_progress(s);
	return NULL;
}

struct err *
gw_pending_before_read(
    struct gw_stmt *s, struct arena *a, const struct sql_prepared *query)
{
	if (!s->pending || !s->pending->n_undo ||
	    mutate("held_table_undrained"))
		return NULL;
	for (const struct sql_need *n = query->needs; n; n = n->next) {
		const struct cl_table *t = cl_catalog_table(s->catalog, n->id);

		if (t && !n->system && n->privileges != CL_INSERT)
			TRY(drain_tree(s, a, t));
	}
	return NULL;
}
