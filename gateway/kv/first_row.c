#include "gateway/kv/first_row.h"

#include "gateway/kv/source.h"
#include "gateway/worker/worker.h"

/* An ordered scan cannot return a row before all groups have answered. */
enum gw_first_row
gw_scan_first_row(struct gw_stmt s, const struct cl_table *t)
{
	const struct sql_scan_req what = {
	    .table = t, .limit = 1, .ordered = true, .all_at_once = true};
	struct arena *a = arena_new(s.worker->world->arena, "first row");
	enum gw_first_row found = GW_ROW_UNKNOWN;
	struct sql_source *source;
	struct sql_scan *scan;
	struct sql_row row;
	bool more;

	s.trace = NULL;
	s.as_role = 0;
	source = gw_source_new(a, &s);
	if (!source->ops->scan_open(source, a, &what, &scan)) {
		if (!source->ops->scan_next(scan, a, &row, &more))
			found = more ? GW_SOME_ROW : GW_NO_ROW;
		source->ops->scan_close(scan);
	}
	arena_free(a);
	return found;
}
