/* Creates the indexes of the new table. Those of a large table wait until its
 * rows are copied, because a backfill writes their entries in key order, and
 * the copy would scatter them. */
#include "cluster/definition.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

/* A table is large if it would fill a page of a scan with rows of this size. */
#define LEAST_ROW_BYTES 16u

/* A load brings its rows later, and the other commands may find that the
 * present keys of an index are wrong. */
bool
gw_rewrite_backfills(struct gw_stmt *s, const struct gw_rewrite *r)
{
	const struct cl_table *t = r->bound;
	size_t at = 0;

	return gw_has_level(s, CL_FEATURE_SORTED_BUILDS) && !r->loads &&
	       !r->reindexes && !r->rebinds && !r->added && !t->open &&
	       !t->series.window_us && !cl_id_is_temp(t->id) &&
	       cl_index_each(r->env->catalog, t->id, &at) &&
	       gw_stats_rows(s, t) >=
		   s->worker->conf->page_bytes / LEAST_ROW_BYTES;
}

/* A row that breaks a unique index or an expression is no error while a writer
 * may correct it, and only the copy can leave such a row out. */
static bool
may_wait(const struct gw_rewrite *r, const struct cl_index *x, bool changes)
{
	if (!r->backfills || r->suspends || x->exclusion || x->deferrable ||
	    x->primary || x->copy_of || sql_index_is_computed(x) ||
	    gw_index_calls_routine(x))
		return false;
	return !changes || (!x->unique && !x->n_inputs);
}

static void
create(struct gw_change *ch, const struct cl_table *t,
    struct gw_rewrite_index *index, struct cl_object o, bool filled)
{
	struct cl_index *x = &o.u.index;

	x->id = o.id = index->id =
	    cl_ddl_ids_in(ch->ddl, t->id, GW_INDEX_IDS(x));
	x->state = filled ? CL_INDEX_BUILDING : CL_INDEX_PUBLIC;
	x->version = filled ? t->version : 0;
	x->entries_supplied = false;
	cl_ddl_create(ch->ddl, &o);
}

static struct gw_rewrite_index *
first_waiting(const struct gw_rewrite *r)
{
	return &r->indexes[r->n_indexes - r->n_waiting];
}

/* The ids keep the order of the indexes, so those before one that cannot wait
 * do not wait either. */
void
gw_rewrite_add_index(struct gw_change *ch, struct gw_rewrite *r,
    const struct cl_table *t, struct cl_object o, bool changes)
{
	struct gw_rewrite_index *added = &r->indexes[r->n_indexes];

	*added = (struct gw_rewrite_index){.old = o.id};
	/* Only a complete definition can be copied, so it borrows an id. */
	o.u.index.id = o.id = o.u.index.table = t->id;
	o.u.index.oid = 0;
	o.unnamed = true;
	gw_index_define_terms(ch, t, &o.u.index);
	if (may_wait(r, &o.u.index, changes)) {
		r->waiting = arena_more(r->arena, r->waiting, r->n_waiting,
		    &r->waiting_cap, sizeof *r->waiting);
		r->waiting[r->n_waiting++] = *cl_object_copy(r->arena, &o);
	} else {
		for (uint32_t i = 0; i < r->n_waiting; i++)
			create(
			    ch, t, first_waiting(r) + i, r->waiting[i], false);
		r->n_waiting = 0;
		create(ch, t, added, o, false);
	}
	r->n_indexes++;
}

/* The new schema version also stops the late pages of a copy at the nodes. */
struct err *
gw_rewrite_create_waiting(struct gw_change *ch, struct gw_rewrite *r)
{
	const struct cl_object *found = cl_find(ch->catalog, CL_TABLE, r->id);
	struct cl_object table;
	size_t bytes = 0;

	if (!found)
		return gw_pending_lost(ch->arena);
	TRY(gw_place_check(ch, &found->u.table));
	table = *found;
	table.u.table.version++;
	cl_ddl_replace(ch->ddl, &table);
	for (uint32_t i = 0; i < r->n_waiting; i++) {
		struct gw_rewrite_index *x = first_waiting(r) + i;

		create(ch, &table.u.table, x, r->waiting[i], true);
		gw_rewrite_index_shards(ch, &table.u.table, x, &bytes);
	}
	return NULL;
}

struct err *
gw_rewrite_await_indexes(struct gw_stmt *s, struct gw_rewrite *r)
{
	for (; r->n_waiting; r->n_waiting--)
		TRY(gw_index_wait(s, r->arena, first_waiting(r)->id));
	return NULL;
}
