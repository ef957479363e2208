/* REINDEX of one index: builds a copy beside the writers, and puts
 * it in the original's place. See doc/internals/indexes.md. */
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/renumber.h"
#include "gateway/worker/worker.h"

struct replacing {
	uint32_t original, copy;
	/* The index's table, and the tables whose foreign keys reference it. */
	uint32_t *tables;
	uint32_t n_tables, cap;
};

static bool
needs_holds(const struct cl_catalog *c, uint32_t index)
{
	return cl_is_referred(c, index) && !mutate("referenced_index_unheld");
}

static void
add_table(struct arena *a, struct replacing *r, uint32_t id)
{
	if (cl_ids_have(r->tables, r->n_tables, id))
		return;
	r->tables = arena_more(a, r->tables, r->n_tables, &r->cap, sizeof id);
	r->tables[r->n_tables++] = id;
}

static struct err *
decide_replace(struct gw_change *ch, void *arg)
{
	struct replacing *r = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_INDEX, r->original);
	struct gw_renumbering *m = gw_renumbering_new(ch);
	const struct cl_foreign *f;
	size_t at = 0;

	if (!old || !cl_catalog_index(ch->catalog, r->copy) ||
	    (needs_holds(ch->catalog, old->id) && !gw_pending_active(ch->stmt)))
		return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "the index was changed while the statement ran");
	r->n_tables = 0;
	add_table(ch->arena, r, old->u.index.table);
	while ((f = cl_foreign_to_rows(ch->catalog, old->u.index.table, &at)))
		if (cl_foreign_key_in(ch->catalog, f,
			cl_catalog_table(ch->catalog, old->u.index.table)) ==
		    old->id)
			add_table(ch->arena, r, f->table);
	gw_renumber(m, old, r->copy);
	gw_renumber_apply(m);
	return NULL;
}

/* A new child and the removal of its parent conflict on the parent's entry row,
 * so both must use the same index. The holds keep new writers out until no
 * write that uses the original can commit any more. */
static struct err *
replace_referenced(struct gw_stmt *s, struct arena *a, struct replacing *r)
{
	struct err *e;

	TRY(gw_pending_begin(s, a));
	e = gw_change_run(s, a, decide_replace, r);
	if (!e)
		e = gw_await_writes_of(s, a, r->tables, r->n_tables);
	return gw_pending_in_block(s) ? e : gw_pending_commit_alone(s, a, e);
}

struct err *
gw_ddl_replace_index(struct gw_stmt *s, struct arena *a,
    const struct cl_index *x, bool concurrently)
{
	struct cl_index copy = *x;
	struct gw_index_def def = {.index = &copy};
	struct gw_index_build build = {
	    .def = &def, .concurrently = concurrently};
	struct replacing r = {.original = x->id};
	struct err *e;

	ASSERT(x->state == CL_INDEX_PUBLIC && !cl_id_is_temp(x->id));
	copy.copy_of = cl_index_original(x);
	copy.oid = copy.inherited_from = 0;
	copy.constraint = copy.primary = copy.entries_supplied = false;
	copy.constraint_comment = STR_NONE;
	copy.entries = NULL;
	TRY(gw_index_build(s, a, &build));
	r.copy = build.id;
	e = needs_holds(gw_catalog_now(s->worker->catalog), x->id)
		? replace_referenced(s, a, &r)
		: gw_change_run(s, a, decide_replace, &r);
	return e ? gw_index_undo(s, a, &build, e) : NULL;
}
