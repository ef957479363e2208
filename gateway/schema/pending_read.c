#include "gateway/schema/pending_read.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/parent_name.h"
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

static void
note(struct gw_pending *p, struct str key)
{
	if (!p->drained)
		p->drained = map_new(p->undo_arena);
	map_put(p->drained, key, p);
}

void
gw_pending_note_drained(const struct gw_stmt *s, uint32_t table)
{
	if (gw_pending_excludes_writers(s, table))
		note(s->pending, MAP_KEY(&table));
}

bool
gw_pending_is_drained(const struct gw_stmt *s, uint32_t table)
{
	return s->pending->drained &&
	       map_get(s->pending->drained, MAP_KEY(&table));
}

/* Identifies the drain of a table that only the rename of a parent protects. */
struct below_renamed {
	uint32_t table;
	uint32_t versions; /* their sum, or 0 if there is no such parent */
};

static struct below_renamed
below_renamed(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	struct below_renamed key = {.table = t->id};
	struct cl_ancestors above = {0};

	cl_ancestors_add(a, now, t, &above);
	for (uint32_t i = 0; i < above.n; i++)
		if (s->view->txn &&
		    cl_table_renamer(now, above.items[i]->id) == s->view->txn)
			key.versions += above.items[i]->version;
	return key;
}

static bool
needs_drain(const struct gw_stmt *s, const struct cl_table *t,
    const struct below_renamed *key)
{
	const struct map *drained = s->pending->drained;

	if (t->partitioning.strategy || gw_pending_is_drained(s, t->id) ||
	    gw_pending_is_new(s, t->id))
		return false;
	return gw_pending_excludes_writers(s, t->id) ||
	       (key->versions && !(drained && map_get(drained, MAP_KEY(key))));
}

static struct err *
drain_tree(struct gw_stmt *s, struct arena *a, const struct cl_table *top)
{
	uint32_t count, n = 0;
	const struct cl_table **all =
	    cl_descendants(a, s->catalog, top, &count);
	uint32_t *ids = NEW_N(a, uint32_t, count);
	struct below_renamed *keys = NEW_N(a, struct below_renamed, count);
	/* The announcement must not count as a write of the statement. */
	struct gw_stmt own = *s;

	for (uint32_t i = 0; i < count; i++) {
		keys[n] = below_renamed(s, a, all[i]);
		if (needs_drain(s, all[i], &keys[n]))
			ids[n++] = all[i]->id;
	}
	if (!n)
		return NULL;
	TRY(gw_await_writes_of(&own, a, ids, n));
	for (uint32_t i = 0; i < n; i++)
		note(s->pending, MAP_KEY(&keys[i]));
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
