/* The rows of a restore bypass the write buffer. In a database with a journal
 * they are read again, and the commit of their record decides the restore. */
#include "cluster/publication.h"
#include "expr/table.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/kv/source.h"
#include "gateway/schema/pending_int.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/commit.h"
#include "gateway/worker/view.h"

static struct err *
record_rows(struct gw_capturing *x, struct sql_scan *scan,
    struct sql_source *src, const struct cl_table *t)
{
	for (;;) {
		struct sql_row row;
		struct buf value;
		bool more;

		arena_reset(x->scratch);
		TRY(gw_stmt_breathe(x->stmt, x->scratch));
		TRY(src->ops->scan_next(scan, x->scratch, &row, &more));
		if (!more)
			return NULL;
		buf_init(&value, x->scratch);
		TRY(ex_table_row(x->scratch, t, t->open ? row.stored : row.vals,
		    SIZE_MAX, &value));
		gw_capture_add(
		    x, &(struct cl_journal_entry){.kind = CL_JOURNAL_INSERT,
			   .id = t->id,
			   .key = row.key,
			   .row = buf_view(&value)});
	}
}

static struct err *
record_table(struct gw_capturing *x, struct arena *a, const struct cl_table *t)
{
	struct sql_source *src = gw_source_new(a, x->stmt);
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);
	const struct sql_scan_req what = {
	    .table = t, .columns = ids, .n_columns = t->n_columns};
	struct sql_scan *scan;
	struct err *e;

	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->columns[i].id;
	TRY(src->ops->scan_open(src, a, &what, &scan));
	e = record_rows(x, scan, src, t);
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(scan);
	return e;
}

static struct err *
commit(struct gw_portal *p, struct arena *a, struct gw_overlay *o)
{
	struct gw_stmt *s = &p->stmt;
	/* A routine of the load may have begun a block. */
	struct gw_overlay *block = s->pending->block;
	struct gw_reads *reads = s->pending->reads;
	struct gw_commit c;
	struct err *e;
	bool open;

	gw_pending_enter(s->pending, p->env.database, o, NULL);
	e = gw_pending_prepare(s, a, NULL);
	gw_pending_enter(s->pending, p->env.database, block, reads);
	TRY(e);
	do {
		TRY(gw_commit_parts(s, a, &p->env, gw_overlay_now(o), &c));
		TRY(gw_commit_run(s, a, &c, &open));
	} while (c.moved);
	return NULL;
}

static void
warn_of_subscribers(
    struct gw_restore *r, const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *pub;
	struct cl_coverage how;

	for (size_t at = 0; (pub = cl_each(c, CL_PUBLICATION, &at));)
		if (cl_publishes(c, pub, t, &how))
			err_hint(
			    gw_restore_report(r, true,
				"publication \"%.*s\" includes table \"%.*s\"",
				STR_FMT(pub->u.publication.name),
				STR_FMT(t->name)),
			    "A PostgreSQL subscriber stops until it has a "
			    "table "
			    "of that name.");
}

struct err *
gw_restore_record(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;
	struct gw_stmt *s = &p->stmt;
	struct arena *a = p->arena;
	struct cl_catalog *view = gw_view_now(s->view, s->worker);
	const struct gw_restore_item *item;
	struct gw_capturing x;

	if (r->root == r->database || !cl_journal_is_on(view, p->env.database))
		return NULL;
	cl_catalog_keep(cl_catalog_ref(view), a);
	x = gw_capture_begin(s, arena_new(a, "row"),
	    gw_overlay_new(a, &s->worker->conf->spill), p->env.database);
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		const struct cl_table *t = cl_catalog_table(view, item->id);

		if (t && str_eq(t->name, r->name))
			warn_of_subscribers(r, view, t);
		if (item->def.kind == CL_TABLE && t &&
		    !t->partitioning.strategy && cl_is_publishable(view, t))
			TRY(record_table(&x, a, t));
	}
	TRY(gw_capture_end(&x, 0));
	return x.length.changes ? commit(p, a, x.overlay) : NULL;
}
