/* Scans whose result is one number: a count, a digest, or a sample. */
#include "cluster/row.h"
#include "cluster/scan_hints.h"
#include "gateway/kv/scan_int.h"
#include "gateway/kv/source_entries.h"
#include "gateway/kv/source_series.h"

/* A sample reads one in so many slots. */
#define SAMPLE_STRIDE 16u

/* Rows that came here: how many, or the sum of their digests. */
static struct err *
count_rows(struct sql_scan *sc, struct arena *a, uint64_t *count)
{
	for (;;) {
		struct arena *row_arena = arena_new(sc->arena, "row");
		struct sql_row row;
		bool more = false;
		struct err *e = gw_scan_next(sc, row_arena, &row, &more);

		if (e)
			e = err_copy(a, e);
		else if (more)
			*count += sc->tally == DIGESTS
				      ? cl_row_digest(row.key, 0, row.stamp)
				      : 1;
		arena_free(row_arena);
		if (e || !more)
			return e;
	}
}

/* Sums what the nodes count. *local when one cannot evaluate the filter. */
static struct err *
count_sum(struct sql_scan *sc, struct arena *a, uint64_t *count, bool *local)
{
	*local = false;
	for (;;) {
		TRY(gw_scan_turn(sc));
		*local = sc->local_filter;
		if (*local || !sc->waiting)
			break;
		TRY(gw_scan_wait(sc, a));
	}
	for (size_t i = 0; i < sc->n; i++)
		*count += sc->feeds[i]->count;
	return NULL;
}

/* `what` counts at the nodes, or (not count_only) here. */
static struct err *
count_once(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, enum tally tally, uint64_t *count,
    bool *local)
{
	struct sql_scan *sc;
	struct err *e = NULL;

	*count = 0;
	TRY(gw_scan_open(s, a, what, &sc));
	sc->tally = tally;
	sc->local_filter = sc->local_filter || !what->count_only;
	*local = sc->local_filter;
	for (size_t i = 0; i < sc->n; i++) {
		sc->feeds[i]->msg.flags = gw_scan_flags(sc);
		if (!*local)
			continue;
		sc->feeds[i]->msg.filter = STR_NONE;
		sc->feeds[i]->msg.limit = 0;
	}
	if (!what->count_only)
		e = count_rows(sc, a, count);
	else if (!*local)
		e = count_sum(sc, a, count, local);
	if (e)
		e = err_copy(a, e);
	gw_scan_close(sc);
	return e;
}

static struct err *
count(struct sql_source *s, struct arena *a, const struct sql_scan_req *what,
    enum tally tally, uint64_t *out)
{
	struct sql_scan_req req = *what;
	bool local;

	req.count_only = true;
	req.ordered = req.reverse = false;
	TRY(count_once(s, a, &req, tally, out, &local));
	if (!local)
		return NULL;
	/* Rows come here, and are counted here. */
	req.count_only = false;
	return count_once(s, a, &req, tally, out, &local);
}

struct err *
gw_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *n)
{
	bool done;

	TRY(gw_entry_sum(s, a, what, GW_SUM_ROWS, n, &done));
	return done ? NULL : count(s, a, what, ROWS, n);
}

struct err *
gw_scan_digest(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *digest)
{
	bool done;

	TRY(gw_entry_sum(s, a, what, GW_SUM_DIGESTS, digest, &done));
	return done ? NULL : count(s, a, what, DIGESTS, digest);
}

struct err *
gw_scan_changes(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *changes)
{
	struct sql_scan_req where = {.table = what->table,
	    .places = what->places,
	    .n_places = what->n_places};

	if (what->table->ordered && !what->index) {
		where.start = what->start;
		where.end = what->end;
		where.among = what->among;
		where.n_among = what->n_among;
	}
	return count(s, a, &where, CHANGES, changes);
}

struct err *
gw_series_compact(
    struct sql_source *s, struct arena *a, const struct cl_table *t)
{
	uint64_t none;

	return count(
	    s, a, &(struct sql_scan_req){.table = t}, COMPACTION, &none);
}

/* Rows are spread evenly over the slots only if their whole key is hashed. In a
 * ranged placement, leaving out slots saves nothing: the nodes count keys in
 * their order, up to the limit, and read no row for an index entry. */
struct err *
gw_scan_sample(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *n)
{
	const struct cl_table *t = what->table;
	const struct cl_placement *p =
	    cl_catalog_placement(gw_source_of(s)->stmt->catalog, t->placement);
	bool even = p && !p->ranged && p->n_slots >= SAMPLE_STRIDE &&
		    !what->n_places && cl_table_has_key(t) &&
		    cl_table_placing(t) == t->n_pkey;
	uint32_t stride = even ? SAMPLE_STRIDE : 1;
	struct sql_scan_req req = *what;
	struct sql_scan *sc;
	struct err *e;
	bool local, done;

	TRY(gw_entry_sum(s, a, what, GW_SUM_SAMPLE, n, &done));
	if (done)
		return NULL;
	*n = 0;
	req.count_only = true;
	req.ordered = p && p->ranged;
	req.limit = what->limit / stride + 1;
	if (gw_has_level(gw_source_of(s)->stmt, CL_FEATURE_PUSHING))
		req.hints |= CL_HINT_ESTIMATE;
	TRY(gw_scan_open_some(s, a, &req, stride, &sc));
	e = count_sum(sc, a, n, &local);
	if (e)
		e = err_copy(a, e);
	gw_scan_close(sc);
	*n *= stride;
	return e;
}
