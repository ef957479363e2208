#include "gateway/commands/restore/lost.h"

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/entry_table.h"
#include "cluster/hierarchy.h"
#include "cluster/loss.h"
#include "cluster/object_ids.h"
#include "cluster/oid.h"
#include "expr/series/layout.h"
#include "gateway/commands/index/index.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/pending.h"
#include "gateway/txn/temp.h"

struct repair {
	struct gw_restore *restore;
	struct gw_portal *portal;
	const struct cl_catalog *catalog;
	const struct cl_object **relations; /* tables and sequences */
	uint32_t n, cap;
	uint32_t reopened;    /* the id of the change in progress */
	struct buf unchecked; /* the foreign keys that it has made NOT VALID */
};

static const struct cl_catalog *
follow_catalog(struct gw_portal *p)
{
	struct cl_catalog *now =
	    gw_catalog_retain(gw_temp_newest(&p->stmt), p->arena);

	p->stmt.catalog = p->env.catalog = now;
	return now;
}

/* ---- choosing the relations ---- */

/* The rows are copied as they are stored, so the table must have kept its id.
 * In a time series, their timestamps would have to stay too. */
static struct err *
check_source(const struct repair *x, const struct cl_object *o)
{
	const struct gw_restore *r = x->restore;
	struct arena *a = x->portal->arena;
	const char *why = NULL;

	if (!r->input || !cl_rows_are_lost(x->catalog, o->id))
		return NULL;
	if (o->kind == CL_TABLE && ex_is_series(&o->u.table))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "restoring shards of time-series table \"%.*s\" is not "
		    "supported",
		    STR_FMT(o->u.table.name));
	if (!cl_find(r->source, o->kind, o->id) ||
	    cl_find(r->source, o->kind, o->id)->unnamed)
		why = "It was created, truncated or rewritten later.";
	else if (cl_id_is_listed_since(
		     x->catalog, cl_ids_lap(r->source) + 1, o->id))
		why = "Its id may have belonged to another relation then.";
	else if (cl_rows_are_lost(r->source, o->id) ||
		 cl_omissions_find(cl_cut_omitted(gw_input_cut(r->input)),
		     o->id, gw_input_source(r->input)->stamp))
		why = "It had unreachable or lost shards at that time.";
	if (!why)
		return NULL;
	return err_hint(
	    err_detail(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			   "the backup lacks the lost shards of \"%.*s\"",
			   STR_FMT(cl_object_label(o))),
		"%s", why),
	    "Choose another backup or time, or use ACCEPT DATA LOSS for this "
	    "relation.");
}

static bool
is_part_of(const struct cl_catalog *c, const struct cl_object *o,
    const struct cl_object *root)
{
	while (o && o->id != root->id && o->kind == CL_TABLE &&
	       o->u.table.partitioning.parent)
		o = cl_relation_by_oid(c, o->u.table.partitioning.parent);
	return o && o->id == root->id;
}

/* The catalog leader replaces a marked entry table by itself. */
static bool
has_marked_index(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *index;

	for (size_t at = 0; (index = cl_index_each(c, table, &at));)
		if (cl_rows_are_lost(c, index->id))
			return true;
	return false;
}

/* The lock keeps schema changes and other repairs away. */
static struct err *
choose_kind(struct repair *x, enum cl_kind kind, const struct cl_object *root)
{
	const struct cl_catalog *c = x->catalog;
	struct gw_portal *p = x->portal;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, kind, &at));) {
		if (o->unnamed || cl_object_database(c, o) != p->env.database ||
		    (root && !is_part_of(c, o, root)) ||
		    (!cl_rows_are_lost(c, o->id) &&
			!has_marked_index(c, o->id)))
			continue;
		TRY(check_source(x, o));
		if (kind == CL_TABLE)
			TRY(gw_table_lock(&p->stmt, p->arena, &o->u.table,
			    CL_MAINTENANCE, false));
		x->relations = arena_more(p->arena, x->relations, x->n, &x->cap,
		    sizeof(const struct cl_object *));
		x->relations[x->n++] = o;
		x->restore->tables += kind == CL_TABLE;
	}
	return NULL;
}

static struct err *
choose(struct repair *x, const struct sql_restore *tree)
{
	const struct gw_restore *r = x->restore;
	const struct cl_object *root = NULL;
	struct gw_portal *p = x->portal;
	uint32_t only = r->input ? gw_input_source(r->input)->database : 0;

	if (r->input && (!r->same_cluster || (only && only != p->env.database)))
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the backup is of another %s",
		    r->same_cluster ? "database" : "cluster");
	if (tree->source.name)
		TRY(gw_util_find(p, &tree->source, false, &root));
	TRY(choose_kind(x, CL_TABLE, root));
	TRY(choose_kind(x, CL_SEQUENCE, root));
	return x->n ? NULL
		    : ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			  "\"%.*s\" has no lost shards", STR_FMT(r->name));
}

/* ---- returning a relation to service ---- */

static void
distrust_key(struct repair *x, struct gw_change *ch, const struct cl_foreign *f)
{
	while (f) {
		struct cl_object o = *cl_ddl_find(ch->ddl, CL_FOREIGN, f->id);
		const struct cl_table *child =
		    cl_catalog_table(ch->catalog, f->table);
		const struct cl_object *above =
		    cl_relation_by_oid(ch->catalog, child->partitioning.parent);
		size_t at = 0;

		if (!o.u.foreign.validated)
			return;
		o.u.foreign.validated = false;
		cl_ddl_replace(ch->ddl, &o);
		buf_printf(&x->unchecked, "%s\"%.*s\" of \"%.*s\"",
		    x->unchecked.len ? ", " : "", STR_FMT(f->name),
		    STR_FMT(child->name));
		/* The key of a partitioned table stands for its partitions'. */
		do
			f = above ? cl_foreign_of(ch->catalog, above->id, &at)
				  : NULL;
		while (f &&
		       (f->oid ? f->oid : f->id) != o.u.foreign.inherited_from);
	}
}

/* Index entries in other groups still describe the rows from before the loss,
 * so the marks pass to them. */
static void
reopen_table(struct repair *x, struct gw_change *ch, struct cl_object o,
    struct buf *marks)
{
	const struct cl_catalog *c = ch->catalog;
	const struct cl_table *entries;
	const struct cl_foreign *f;

	for (size_t at = 0; (entries = cl_entries_each(c, o.id, &at));)
		cl_loss_put(
		    marks, (struct cl_loss){entries->id, CL_LOST_ANYWHERE});
	for (size_t at = 0; (f = cl_foreign_of(c, o.id, &at));)
		distrust_key(x, ch, f);
	for (size_t at = 0; (f = cl_foreign_to_rows(c, o.id, &at));)
		distrust_key(x, ch, f);
	cl_loss_distrust_checks(ch->own, &o.u.table);
	o.u.table.losses++;
	cl_ddl_replace(ch->ddl, &o);
	/* A slot that is younger than the loss has missed the restored rows. */
	cl_loss_invalidate_slots(ch->ddl, c, o.u.table.database);
}

static struct err *
reopen(struct gw_change *ch, void *arg)
{
	struct repair *x = arg;
	const struct cl_object *table =
	    cl_find(ch->catalog, CL_TABLE, x->reopened);
	struct cl_object placement = *cl_find(ch->catalog, CL_PLACEMENT,
	    table ? table->u.table.placement : CL_PLACEMENT_DEFAULT);
	struct buf marks;

	buf_init(&x->unchecked, ch->arena);
	if (cl_catalog_cluster(ch->catalog)->last_loss !=
	    cl_catalog_cluster(x->catalog)->last_loss)
		return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "more groups were declared lost while the statement ran");
	ch->nothing = !cl_rows_are_lost(ch->catalog, x->reopened);
	if (ch->nothing)
		return NULL;
	buf_init(&marks, ch->own);
	if (table)
		reopen_table(x, ch, *table, &marks);
	cl_losses_edit(ch->own, ch->stored, &placement.u.placement,
	    buf_view(&marks), x->reopened);
	cl_ddl_replace(ch->ddl, &placement);
	return NULL;
}

/* A rebuild by a rewrite is a transaction, which must end before the next
 * relation's change. */
static struct err *
return_to_service(struct repair *x, uint32_t id)
{
	struct gw_portal *p = x->portal;
	const struct cl_table *was = cl_catalog_table(x->catalog, id);
	const struct cl_catalog *now;

	x->reopened = id;
	gw_stmt_progress(&p->stmt);
	TRY(gw_change_run(&p->stmt, p->arena, reopen, x));
	if (x->unchecked.len)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "foreign keys are now NOT VALID: %s",
		    buf_cstr(&x->unchecked));
	(void)follow_catalog(p);
	if (was && cl_rows_are_lost(x->catalog, id))
		TRY(gw_check_restored_rows(p, was));
	now = follow_catalog(p);
	if (!has_marked_index(now, id))
		return NULL;
	return gw_pending_commit_alone(
	    &p->stmt, p->arena, gw_reindex_table(p, cl_catalog_table(now, id)));
}

static bool
has_moving_loss(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(c, CL_LINK_MOVING_TABLES, 0, &at));)
		if (o->u.table.goes_to && o->u.table.database == database &&
		    cl_relation_has_loss(c, o->id))
			return true;
	return false;
}

/* The founders complete a handover that the loss has interrupted. Until then
 * the marks keep its rows frozen. */
static struct err *
await_handovers(struct gw_portal *p)
{
	struct gw_catalog *catalog = p->stmt.worker->catalog;

	while (has_moving_loss(gw_catalog_now(catalog), p->env.database))
		if (!gw_catalog_wait(catalog, gw_catalog_version(catalog) + 1,
			p->stmt.deadline_us))
			return gw_stmt_unreached(&p->stmt, p->arena,
			    "A table with lost shards is changing its "
			    "placement, which needs a quorum in all its "
			    "groups.");
	return NULL;
}

struct err *
gw_restore_lost(struct gw_restore *r, const struct sql_restore *tree)
{
	struct gw_portal *p = r->portal;
	struct repair x = {.restore = r, .portal = p};

	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_RESTORE_LOST));
	(void)gw_catalog_confirm(p->stmt.worker->catalog, p->stmt.deadline_us);
	TRY(await_handovers(p));
	x.catalog = follow_catalog(p);
	TRY(choose(&x, tree));
	r->task->info.phase = STR("restoring lost shards");
	TRY(gw_refill_lost_rows(r, x.catalog, x.relations, x.n));
	r->task->info.phase = STR("rebuilding indexes");
	for (uint32_t i = 0; i < x.n; i++)
		TRY(return_to_service(&x, x.relations[i]->id));
	if (r->tables)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "transactions that wrote to the lost shards after %s "
		    "remain only in the other shards",
		    r->input ? cl_backup_time(
				   p->arena, gw_input_source(r->input)->stamp)
			     : "their surviving state");
	return NULL;
}

void
gw_restore_report_marks(struct gw_restore *r)
{
	const struct gw_restore_item *item;

	for (uint32_t at = 0; (item = gw_restore_next(r, &at));)
		if (item->incomplete)
			err_hint(gw_restore_report(r, true,
				     "the backup lacks shards of %s",
				     gw_restore_describe(r, &item->def)),
			    "The copy is unreadable until RESTORE LOST SHARDS "
			    "ACCEPT DATA LOSS.");
}

struct err *
gw_restore_copy_marks(struct gw_change *ch, void *restore)
{
	const struct gw_restore *r = restore;
	const struct gw_restore_item *item;

	ch->nothing = ch->held = true;
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		struct cl_object o;
		struct buf mark;
		uint32_t placement;

		if (!item->incomplete ||
		    !cl_catalog_rows_of(ch->catalog, item->id, &placement))
			continue;
		o = *cl_ddl_find(ch->ddl, CL_PLACEMENT, placement);
		buf_init(&mark, ch->own);
		cl_loss_put(
		    &mark, (struct cl_loss){item->id, CL_LOST_ANYWHERE});
		cl_losses_edit(
		    ch->own, ch->stored, &o.u.placement, buf_view(&mark), 0);
		cl_ddl_replace(ch->ddl, &o);
		ch->nothing = false;
	}
	return NULL;
}
