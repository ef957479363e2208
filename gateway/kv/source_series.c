/* Reads samples of a time-series table by key. A sample may lie in a chunk,
 * which only a scan unpacks. Samples are never locked. */
#include <stdlib.h>

#include "base/map.h"
#include "base/order.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/source_series.h"

/* Adds the rows of n sorted keys to `rows`, by key. */
static struct err *
scan_keys(struct sql_source *s, struct arena *a, const struct sql_get_req *what,
    const struct str *keys, size_t n, struct map *rows)
{
	struct cl_key_range *among = NEW_N(a, struct cl_key_range, n);
	struct str *places = NEW_N(a, struct str, n);
	struct sql_scan_req req = {.table = what->table,
	    .columns = what->columns,
	    .n_columns = what->n_columns,
	    .among = among,
	    .places = places,
	    .in_snapshot = what->in_snapshot};
	struct sql_scan *scan;
	struct sql_row row;
	struct err *e;
	bool more;

	for (size_t i = 0; i < n; i++) {
		if ((i && str_eq(keys[i], keys[i - 1])) ||
		    CL_KEY_PREFIX + keys[i].len > CL_KEY_MAX)
			continue;
		among[req.n_among++] =
		    (struct cl_key_range){keys[i], cl_key_after(a, keys[i])};
		places[req.n_places++] =
		    ex_table_placement_key(a, what->table, keys[i]);
	}
	if (!req.n_among)
		return NULL;
	req.start = among[0].start;
	req.end = among[req.n_among - 1].end;
	TRY(gw_scan_open(s, a, &req, &scan));
	while (!(e = gw_scan_next(scan, a, &row, &more)) && more)
		map_put(rows, row.key, arena_dup(a, &row, sizeof row));
	gw_scan_close(scan);
	return e;
}

struct err *
gw_series_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct map *got = map_new(a);
	struct ex_ctx ctx = {
	    .arena = a, .env = &ex_env_default, .n_row = what->n_columns};
	struct str *sorted;

	if (!n)
		return NULL;
	sorted = arena_dup(a, keys, n * sizeof *keys);
	qsort(sorted, n, sizeof *sorted, order_str);
	for (size_t i = 0; i < n; i += CL_RANGES_MAX)
		TRY(scan_keys(s, a, what, sorted + i,
		    n - i < CL_RANGES_MAX ? n - i : CL_RANGES_MAX, got));
	for (size_t i = 0; i < n; i++) {
		const struct sql_row *row = map_get(got, keys[i]);

		found[i] = row != NULL;
		if (!row)
			continue;
		rows[i] = *row;
		ctx.row = row->vals;
		if (what->filter)
			TRY(ex_test(&ctx, what->filter, &found[i]));
		s->unreturned->removed += !found[i];
	}
	return NULL;
}
