#include "gateway/kv/committed.h"

#include "gateway/kv/snapshot.h"

#define ROWS_PER_BREATH 256u

void
gw_committed_open(
    struct gw_committed *r, const struct gw_stmt *s, struct arena *a)
{
	struct cl_catalog *c = gw_catalog_retain_now(s->worker->catalog, a);

	*r = (struct gw_committed){
	    a, {.cancel = s->cancel,
		   .row_max = s->row_max,
		   .lock_timeout_us = s->lock_timeout_us}};
	gw_stmt_begin(&r->stmt, s->worker, s->ops, c, 0);
	gw_stmt_end_by(&r->stmt, s->end_us);
	r->stmt.snapshot = gw_snapshot_new(a, s->worker);
}

void
gw_committed_close(struct gw_committed *r)
{
	gw_snapshot_unref(r->stmt.snapshot);
}

struct err *
gw_committed_scan(struct gw_committed *r, struct sql_scan_req what,
    cl_stamp since, gw_row_fn *fn, void *arg)
{
	struct sql_source *source = gw_source_new(r->arena, &r->stmt);
	struct arena *scratch;
	struct err *e = NULL;
	struct sql_scan *scan;
	bool more = true;

	TRY(gw_snapshots_check(r->stmt.worker, r->arena, "this function"));
	if (!r->stmt.snapshot->kept.stamp)
		TRY(gw_snapshot_take(
		    r->stmt.snapshot, &r->stmt, r->arena, since));
	what.in_snapshot = true;
	TRY(source->ops->scan_open(source, r->arena, &what, &scan));
	scratch = arena_new(r->arena, "row");
	for (uint32_t n = 1; more && !e; n++) {
		struct sql_row row;

		arena_reset(scratch);
		e = source->ops->scan_next(scan, scratch, &row, &more);
		if (!e && more)
			e = fn(arg, scratch, &row);
		if (!e && n % ROWS_PER_BREATH == 0)
			e = gw_stmt_breathe(&r->stmt, scratch);
	}
	e = e ? err_copy(r->arena, e) : NULL;
	source->ops->scan_close(scan);
	arena_free(scratch);
	return e;
}
