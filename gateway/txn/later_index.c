#include "gateway/txn/later_index.h"

#include "cluster/pending.h"
#include "expr/index.h"
#include "gateway/kv/source_large.h"
#include "gateway/txn/lock_only.h"
#include "gateway/worker/worker.h"

struct checking {
	struct gw_stmt *stmt;
	struct arena *row;
	const struct cl_table *table;
	const struct cl_index *index;
	struct ex_index *keys;
	bool failed;
};

static void
check_key_ev(void *arg, const struct gw_row_change *c)
{
	struct checking *x = arg;
	struct str row = c->value;
	struct buf key;
	bool in;

	arena_reset(x->row);
	buf_init(&key, x->row);
	x->failed = x->failed || gw_stmt_breathe(x->stmt, x->row) ||
		    gw_large_for_index(
			x->stmt, x->row, x->table, x->index, c->key, &row) ||
		    ex_index_row_key(x->row, x->keys, c->key, row, &key, &in);
}

/* Each CREATE INDEX raises the version by one. So does a foreign key that
 * brings its own index. */
static bool
only_adds_indexes(
    const struct gw_overlay_table *t, const struct cl_catalog *now)
{
	uint32_t id = t->t->id, version = t->t->version;
	const struct cl_foreign *f;
	const struct cl_index *x;

	if (!cl_find(now, CL_TABLE, id) || cl_find(now, CL_HOLD, id))
		return false;
	for (size_t at = 0; (f = cl_foreign_of(now, id, &at));)
		if (!cl_find(t->held, CL_FOREIGN, f->id))
			return false;
	for (size_t at = 0; (x = cl_index_each(now, id, &at));)
		if (!cl_catalog_index(t->held, x->id) &&
		    (cl_index_has_entries(x) || x->version != ++version))
			return false;
	return cl_catalog_table(now, id)->version == version;
}

bool
gw_later_index_adopt(struct gw_stmt *s, const struct gw_overlay_table *t)
{
	struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	struct checking x = {
	    .stmt = s, .table = cl_catalog_table(now, t->t->id)};
	struct arena *a;
	size_t at = 0;

	/* An index's entries keep their meaning as long as it exists. The row
	 * that writes or references one is subject to its own table's version.
	 */
	if ((t->t->index && x.table &&
		gw_has_level(s, CL_FEATURE_ONLINE_DDL)) ||
	    gw_lock_only(s, gw_overlay_now(t->owner), t)) {
		gw_overlay_follow_table(t, now);
		return true;
	}
	if ((s->locks && cl_table_has_key(t->t)) ||
	    !gw_has_level(s, CL_FEATURE_ONLINE_DDL) ||
	    !only_adds_indexes(t, now))
		return false;
	a = arena_new(s->worker->world->arena, "later indexes");
	cl_catalog_keep(cl_catalog_ref(now), a);
	x.row = arena_new(a, "row");
	while (!x.failed && (x.index = cl_index_each(now, x.table->id, &at))) {
		if (x.index->version <= t->t->version)
			continue;
		x.failed = ex_index_open(a, x.table, x.index, &x.keys) != NULL;
		gw_overlay_rows(
		    gw_overlay_now(t->owner), x.table->id, check_key_ev, &x);
	}
	if (!x.failed)
		gw_overlay_follow_table(t, now);
	arena_free(a);
	return !x.failed;
}

/* A later step of its statement can still undo an index that is complete. */
static bool
is_uncommitted(const struct cl_catalog *c, uint32_t index)
{
	const struct cl_object *hold = c ? cl_find(c, CL_HOLD, index) : NULL;
	struct arena *a;
	struct cl_hold h;
	bool created;

	if (!hold)
		return false;
	a = arena_new(NULL, "hold");
	created = cl_hold_read(a, hold, &h) && h.created && h.exposed;
	arena_free(a);
	return created;
}

static bool
was_provisional(const struct cl_catalog *then, const struct cl_table *t)
{
	return t->index &&
	       (t->index->state == CL_INDEX_BUILDING || t->index->copy_of ||
		   t->index->ordered || is_uncommitted(then, t->id)) &&
	       !cl_id_is_temp(t->id);
}

bool
gw_entries_abandoned(const struct gw_stmt *s, const struct cl_catalog *then,
    const struct cl_table *t)
{
	const struct cl_catalog *now;

	if (!was_provisional(then, t))
		return false;
	now = gw_catalog_now(s->worker->catalog);
	return !cl_catalog_table(now, t->id) &&
	       cl_catalog_table(now, t->index->table);
}

bool
gw_entries_refused(const struct gw_stmt *s, const struct cl_catalog *then,
    const struct cl_table *t)
{
	if (was_provisional(then, t) && !t->index->ordered)
		(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
	return gw_entries_abandoned(s, then, t);
}
