#include "gateway/kv/early_rows.h"

#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_points.h"

struct gw_early_rows {
	struct gw_point *points;
	uint32_t n;
	bool fetched;
	cl_stamp snapshot;
};

static struct gw_early_rows *
early_rows_new(struct arena *a, const struct sql_parent *keys, uint32_t n)
{
	struct gw_early_rows *r = NEW(a, struct gw_early_rows);

	r->points = NEW_N(a, struct gw_point, n);
	for (; r->n < n; r->n++) {
		r->points[r->n].table = keys[r->n].table;
		r->points[r->n].key = arena_str(a, keys[r->n].key);
	}
	return r;
}

static void
look_up(struct gw_source *src, const struct sql_ahead *next)
{
	struct gw_early_rows *r = early_rows_new(src->arena,
	    &(struct sql_parent){next->writes->table, next->writes->key}, 1);
	struct gw_stmt newest = *src->stmt;

	newest.snapshot = NULL;
	++*src->base.round_trips;
	r->fetched =
	    gw_points_read(&newest, src->arena, r->points, 1, next->confirm);
	src->early = r->fetched ? r : NULL;
}

void
gw_early_rows_announce(
    struct sql_source *s, struct arena *a, const struct sql_ahead *next)
{
	struct gw_source *src = gw_source_of(s);
	const struct gw_stmt *stmt = src->stmt;

	(void)a;
	if (stmt->worker->conf->no_shortcuts || stmt->consistency != CL_QUORUM)
		return;
	if (next->n_reads)
		src->early =
		    early_rows_new(src->arena, next->reads, next->n_reads);
	else if (next->lookup && !next->lookup->lock.always &&
		 !(stmt->locks && next->lookup->lock.strength))
		look_up(src, next);
}

struct err *
gw_early_rows_fetch(
    struct gw_source *src, struct arena *a, const struct sql_read *what)
{
	struct gw_early_rows *r = src->early;
	struct gw_stmt *s = src->stmt;

	if (r->fetched)
		return NULL;
	src->early = NULL;
	if (!what->in_snapshot || !s->snapshot || s->snapshot->past ||
	    gw_read_consistency(s, what) != CL_QUORUM)
		return NULL;
	if (!s->snapshot->lazy)
		TRY(gw_snapshot_choose(s, a));
	++*src->base.round_trips;
	r->fetched = gw_points_read(s, src->arena, r->points, r->n, NULL);
	if (!r->fetched)
		return NULL;
	r->snapshot = s->snapshot->kept.stamp;
	src->early = r;
	return gw_snapshot_replied(s, a);
}

bool
gw_early_rows_take(struct gw_source *src, const struct cl_table *t,
    struct str key, cl_stamp snapshot, struct str *value)
{
	struct gw_early_rows *r = src->early;

	if (!r->fetched || r->snapshot != snapshot)
		return false;
	for (uint32_t i = 0; i < r->n; i++)
		if (r->points[i].table == t && str_eq(r->points[i].key, key)) {
			*value = r->points[i].value;
			r->points[i] = r->points[--r->n];
			return true;
		}
	return false;
}
