/* A raw scan is an ordinary scan (source_scan.c) of a table without columns,
 * whose pages are handed out whole. So it follows leaders, splits and moves in
 * the same way, and resumes after the last primary key that it has received. */
#include "gateway/kv/source_versions.h"

#include "cluster/row.h"
#include "cluster/scan_hints.h"
#include "gateway/kv/scan_int.h"
#include "gateway/worker/catalog.h"

/* The most that a node puts into a page. */
#define PAGE_BYTES (768u << 10)

struct gw_raw_scan {
	struct arena *arena;
	struct gw_stmt *caller;
	/* Its own, since scans that are open together progress separately. */
	struct gw_stmt stmt;
	struct gw_raw_request req;
	struct cl_table table;
	struct sql_scan_req what;
	struct sql_scan *scan; /* NULL: there is nothing to read */
	bool lent;             /* the caller has the page on top of the heap */
	struct gw_raw_page state; /* without rows */
};

bool
gw_raw_table_of(const struct cl_catalog *c, uint32_t id, struct gw_raw_table *t)
{
	*t = (struct gw_raw_table){id, CL_PLACEMENT_CATALOG};
	/* An entry table can be rebuilt. */
	return id == CL_TABLE_OBJECTS || id == CL_TABLE_NAMES ||
	       (cl_catalog_rows_of(c, id, &t->placement) &&
		   !cl_id_is_temp(id) && !cl_find(c, CL_ENTRY_TABLE, id));
}

struct gw_raw_table *
gw_raw_tables(struct arena *a, const struct cl_catalog *c, uint32_t *n)
{
	struct gw_raw_table *all =
	    NEW_N(a, struct gw_raw_table, cl_catalog_count(c) + 4);
	uint32_t id = CL_TABLE_NAMES, placement;

	all[0] = (struct gw_raw_table){CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG};
	all[1] = (struct gw_raw_table){CL_TABLE_NAMES, CL_PLACEMENT_CATALOG};
	*n = 2;
	while (cl_catalog_rows_next(c, &id, &placement))
		if (gw_raw_table_of(c, id, &all[*n]))
			++*n;
	return all;
}

/* ---- for source_scan.c ---- */

void
gw_raw_prepare(struct gw_raw_scan *r, struct cl_scan *m)
{
	/* For the case that the table is dropped after a move. */
	r->table.placement = m->placement;
	m->flags = CL_SCAN_VERSIONS;
	m->bytes = PAGE_BYTES;
	m->snapshot = r->req.until;
	m->strict = 0;
	m->since = r->req.since;
	m->hints = r->req.changes ? CL_HINT_CHANGES : 0;
}

bool
gw_raw_skips(const struct gw_raw_scan *r, uint16_t group)
{
	return cl_group_set_has(r->req.skipped, group);
}

static void
lose(struct gw_raw_scan *r, const char *why)
{
	r->state.status = GW_RAW_LOST;
	r->state.why = why;
}

static bool
was_asked_for(const struct gw_raw_request *req, struct str value)
{
	struct cl_row_head h;

	return cl_row_head(value, &h) && h.stamp <= req->until &&
	       (req->since ? h.stamp > req->since || req->changes
			   : !(h.flags & CL_ROW_TOMBSTONE));
}

static bool
is_ordered(const struct gw_raw_scan *r)
{
	return cl_rows_are_ordered(
	    gw_catalog_now(r->stmt.worker->catalog), r->table.id);
}

struct err *
gw_raw_inspect(struct gw_raw_scan *r, const struct cl_page *in)
{
	bool sound = !in->exact_from || (in->exact_from > r->req.since &&
					    in->exact_from <= r->req.until);

	if (in->reason == CL_REFUSE_TOO_OLD) {
		r->state.too_old = !in->exact_from;
		lose(r, in->exact_from
			    ? "a node has already removed the record of rows "
			      "that were deleted in the interval"
			    : "a node no longer has the row versions of that "
			      "time");
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "%s", r->state.why);
	}
	if (in->reason)
		return NULL;
	for (uint32_t i = 0; sound && i < in->n_rows; i++)
		sound = was_asked_for(&r->req, in->rows[i].value);
	if (!sound)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "a node sent a row version that was not asked for");
	if (in->exact_from > r->state.exact_from)
		r->state.exact_from = in->exact_from;
	return NULL;
}

/* ---- the scan ---- */

static const struct cl_placement *
placement_now(const struct gw_raw_scan *r)
{
	const struct cl_catalog *c = gw_catalog_now(r->stmt.worker->catalog);

	return cl_catalog_placement(c, gw_route_placement(c, &r->table));
}

bool
gw_raw_is_abandoned(const struct cl_catalog *c, const struct cl_placement *p)
{
	for (uint32_t i = 0; p && p->retired && i < p->n_slots; i++) {
		uint32_t voters[CL_COPIES_MAX], staying = 0;
		uint32_t n = cl_slot_from(&p->slots[i], voters);

		for (uint32_t k = 0; k < n; k++) {
			const struct cl_object *o =
			    cl_find(c, CL_MEMBER, voters[k]);

			staying += o && cl_member_stays(&o->u.member) &&
				   !o->u.member.dead;
		}
		if (2 * staying <= n)
			return true;
	}
	return false;
}

/* Turns the errors that are results into a status; copies others into `a`. */
static struct err *
classify(struct gw_raw_scan *r, struct arena *a, struct err *e)
{
	if (!e || r->state.status == GW_RAW_LOST)
		return NULL;
	/* The table may have changed its placement after `until`. */
	r->state.too_old = err_is(e, ERRCODE_UNDEFINED_TABLE);
	if (r->state.too_old)
		lose(r, "the rows of a dropped table have been removed");
	else if (err_is(e, ERRCODE_CANNOT_CONNECT_NOW) &&
		 gw_raw_is_abandoned(
		     gw_catalog_now(r->stmt.worker->catalog), placement_now(r)))
		lose(r, "the nodes of a dropped table are lost");
	else if (err_is(e, ERRCODE_CARDINALITY_VIOLATION))
		r->state.status = GW_RAW_TOO_MANY;
	else
		return err_copy(a, e);
	return NULL;
}

static struct err *
open_scan(struct gw_raw_scan *r)
{
	r->table.ordered = is_ordered(r);
	TRY(gw_scan_open_raw(gw_source_new(r->arena, &r->stmt), r->arena,
	    &r->what, r, &r->scan));
	return gw_scan_turn(r->scan);
}

/* The caller may know the table from a newer catalog than the worker's. */
static struct err *
begin(struct gw_raw_scan *r)
{
	const struct cl_placement *p = placement_now(r);

	if (!p || !p->n_slots) {
		if (!gw_catalog_confirm(
			r->stmt.worker->catalog, r->stmt.deadline_us))
			return gw_stmt_unreached(&r->stmt, r->arena,
			    "The catalog leader could not be reached.");
		p = placement_now(r);
	}
	/* The default placement has no groups before its first table. */
	if (p && !p->n_slots)
		return NULL;
	return open_scan(r);
}

struct err *
gw_raw_open(struct gw_stmt *s, struct arena *a,
    const struct gw_raw_request *req, struct gw_raw_scan **out)
{
	struct arena *own = arena_new(a, "raw scan");
	struct gw_raw_scan *r = NEW(own, struct gw_raw_scan);
	struct err *e = NULL;

	ASSERT(req->until > CL_SNAPSHOT_NEW && req->since <= req->until);
	*r = (struct gw_raw_scan){.arena = own,
	    .caller = s,
	    .stmt = {.worker = s->worker,
		.ops = s->ops,
		.catalog = s->catalog,
		.begun_us = s->begun_us,
		.end_us = s->end_us,
		.cancel = s->cancel,
		.locks = s->locks,
		.consistency = CL_QUORUM},
	    .req = *req,
	    .table = {.id = req->table.id, .placement = req->table.placement},
	    .what = {.table = &r->table,
		.start = req->start,
		.end = req->end,
		.with_chunks = true},
	    .state.status = GW_RAW_ROWS};
	gw_stmt_progress(&r->stmt);
	if (req->since < req->until)
		e = classify(r, a, begin(r));
	*out = e ? NULL : r;
	if (e)
		arena_free(own);
	return e;
}

/* The worker may learn of an ordered table only after the scan has begun. Until
 * then the scan names slots, which the nodes refuse. */
static bool
must_begin_again(const struct gw_raw_scan *r)
{
	for (size_t i = 0; i < r->scan->n; i++)
		if (r->scan->feeds[i]->resumed)
			return false;
	return !r->table.ordered && is_ordered(r);
}

/* Waits until a page is on top of the heap, or all have been given out. */
static struct err *
await_page(struct gw_raw_scan *r)
{
	struct sql_scan *sc = r->scan;

	if (r->lent)
		gw_scan_pass_page(sc);
	r->lent = false;
	gw_stmt_progress(&r->stmt);
	TRY(gw_stmt_breathe(&r->stmt, r->arena));
	for (;;) {
		TRY(gw_scan_turn(sc));
		r->lent = sc->n_heap > 0;
		if (r->lent || !sc->waiting)
			return NULL;
		TRY(gw_scan_wait(sc, r->arena));
		if (must_begin_again(r)) {
			gw_scan_close(sc);
			TRY(open_scan(r));
			sc = r->scan;
		}
	}
}

struct err *
gw_raw_next(struct gw_raw_scan *r, struct arena *a, struct gw_raw_page *page)
{
	if (r->scan && r->state.status == GW_RAW_ROWS)
		TRY(classify(r, a, await_page(r)));
	if (r->state.status == GW_RAW_ROWS && !r->lent)
		r->state.status = GW_RAW_END;
	gw_stmt_progress(r->caller);
	*page = r->state;
	if (page->status == GW_RAW_ROWS) {
		page->rows = r->scan->heap[0]->cur.in->rows;
		page->n_rows = r->scan->heap[0]->cur.in->n_rows;
	}
	return NULL;
}

void
gw_raw_close(struct gw_raw_scan *r)
{
	if (r)
		arena_free(r->arena);
}
