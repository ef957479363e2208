#include "gateway/kv/xmin.h"

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/system_column.h"
#include "expr/scalar/tid.h"
#include "gateway/worker/worker.h"

/* PostgreSQL reserves the 32-bit ids below this. */
#define FIRST_NORMAL 3u
/* About 16 microseconds. */
#define NOISE 16384u

/* gw_clock_now advances in whole milliseconds. */
static cl_stamp
precise_now(struct gw_worker *w)
{
	const struct gw_clock *c = gw_peers_clock(w->peers);
	uint64_t mono = world_mono_us(w->world);
	uint64_t rest = mono > c->seen_us ? (mono - c->seen_us) % 1000 : 0;

	return gw_clock_now(c, mono) + rest * CL_STAMPS_PER_US;
}

uint64_t
gw_xid_now(struct gw_worker *w)
{
	return cl_xid_of_stamp(precise_now(w));
}

uint64_t
gw_xmin(struct gw_worker *w, struct gw_ops *ops)
{
	cl_stamp now;

	if (ops->xmin)
		return ops->xmin;
	now = precise_now(w);
	if (now < ops->seen)
		now = ops->seen;
	/* The clock may step back, and other sessions may read the same time.
	 */
	ops->xmin = cl_xid_of_stamp(now);
	if (ops->xmin < ops->last_xmin)
		ops->xmin = ops->last_xmin;
	ops->xmin += 1 + world_random_below(w->world, NOISE);
	if ((uint32_t)ops->xmin < FIRST_NORMAL)
		ops->xmin += FIRST_NORMAL;
	ops->last_xmin = ops->xmin;
	return ops->xmin;
}

/* Sequences and outcomes have no version. */
bool
gw_table_has_xmin(const struct cl_table *t)
{
	return (t->version || cl_id_is_temp(t->id)) && !t->open && !t->index &&
	       !t->series.window_us;
}

bool
gw_needs_revision(const struct gw_ops *ops, const struct cl_table *t)
{
	return ops->xmin && (ops->stores_xmin || cl_id_is_temp(t->id)) &&
	       gw_table_has_xmin(t);
}

struct str
gw_xmin_for_write(const struct gw_stmt *s, struct arena *a,
    const struct sql_write *w, struct str row)
{
	const struct ex_row_ids *ids;

	if (!row.len || !gw_needs_revision(s->ops, w->table) ||
	    cl_is_chunk(w->key))
		return row;
	ids = ex_row_ids();
	return ids && ids->revision
		   ? cl_row_with_revision(a, row, s->ops->xmin, ids->revision)
		   : row;
}

struct str
gw_xmin_for_commit(const struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, struct str key, struct str row)
{
	/* The rows of a temporary table never get a timestamp. */
	if (!(s->ops->stores_xmin || cl_id_is_temp(t->id)) || !row.len ||
	    !gw_table_has_xmin(t) || cl_is_chunk(key) ||
	    mutate("xmin_not_stored"))
		return row;
	return cl_row_with_xmin(a, row, gw_xmin(s->worker, s->ops));
}

struct str
gw_xmin_for_read(const struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, struct str row)
{
	if (!row.len || cl_id_is_temp(what->table->id))
		return row;
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (cl_column_needs_xmin(what->columns[i])) {
			s->ops->stores_xmin = true;
			return cl_row_with_xmin(
			    a, row, gw_xmin(s->worker, s->ops));
		}
	return row;
}
