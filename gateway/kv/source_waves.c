/* Decides which keys of an ordered table a scan asks for, and when
 * (doc/internals/scans.md). The feeds of one *wave* run side by side. The next
 * wave begins when the reader has taken all their rows. */
#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/chunk.h"
#include "expr/key_prefix.h"
#include "gateway/kv/scan_int.h"

/* A scan that may stop early begins with so many waves of one run, since a page
 * may cross a bound. Then they grow, in case the filter rejects most rows. */
#define SINGLE_WAVES 2u
#define WAVE_GROWTH  4u
/* Such a scan also cuts long runs, so that it never passes the whole list. */
#define RUN_SHARDS 64u
/* Every request repeats the ranges of its feed, so a wave has a limit. */
#define RUNS_PER_NODE 256u
/* A plain scan returns key order until a node has sent so many bytes. */
#define IN_ORDER_BYTES (1u << 20)

/* Sorts the ranges, and merges those that overlap. */
static void
want_union(struct sql_scan *sc, struct cl_key_range *r, uint32_t n)
{
	struct cl_key_range *last = r;

	qsort(r, n, sizeof *r, order_str);
	for (uint32_t i = 1; i < n && last->end.len; i++)
		if (str_cmp(r[i].start, last->end) > 0)
			*++last = r[i];
		else if (!r[i].end.len || str_cmp(r[i].end, last->end) > 0)
			last->end = r[i].end;
	sc->waves.wanted = r;
	sc->waves.n_wanted = (uint32_t)(last - r) + 1;
	sc->waves.left = (struct cl_key_range){r->start, last->end};
}

/* Narrows a scan by a local index to the primary keys that it can find. */
static void
want_indexed_rows(struct sql_scan *sc)
{
	const struct sql_scan_req *what = sc->what;
	struct cl_key_range bounds = {what->start, what->end}, *r;
	uint32_t n =
	    what->n_places ? what->n_places : what->n_among + !what->n_among;
	struct arena *a = sc->arena;

	r = NEW_N(a, struct cl_key_range, n);
	for (uint32_t i = 0; i < n; i++)
		if (what->n_places && what->places[i].len <= CL_KEY_MAX)
			r[i] = (struct cl_key_range){what->places[i],
			    cl_key_after_prefix(a, what->places[i])};
		else if (!what->n_places)
			r[i] = ex_index_row_bounds(a, what->table, what->index,
			    what->n_among ? what->among[i] : bounds);
	want_union(sc, r, n);
}

struct cl_key_range
gw_scan_row_bounds(const struct sql_scan *sc, struct cl_key_range keys)
{
	const struct cl_key_range all = {STR_NONE, STR_NONE};

	if (sc->what->index)
		return all;
	if (!sc->what->with_chunks || mutate("chunks_of_passed_rows_skipped") ||
	    (keys.end.len && str_cmp(keys.end, CL_CHUNKS_FROM) <= 0))
		return keys;
	/* The chunks of all rows are still to come. */
	if (!str_has_prefix(keys.start, CL_CHUNKS_FROM))
		return all;
	return (struct cl_key_range){str_skip(keys.start, 1),
	    keys.end.len ? str_skip(keys.end, 1) : STR_NONE};
}

/* A skip scan over a list of ranges wants some rows of each of them. Candidates
 * are few, and may be anywhere. */
static bool
may_stop_early(const struct sql_scan_req *what)
{
	return (what->few || what->limit) && !what->all_at_once &&
	       !what->index && !what->n_candidates && !what->terms &&
	       !(what->skip && what->n_among);
}

void
gw_waves_begin(struct sql_scan *sc, const struct cl_catalog *c)
{
	const struct sql_scan_req *what = sc->what;

	sc->sharded = true;
	sc->waves.left = gw_scan_row_bounds(
	    sc, (struct cl_key_range){what->start, what->end});
	if (!what->index) {
		sc->waves.wanted = what->among;
		sc->waves.n_wanted = what->n_among;
	} else if (cl_shards_of(c, what->table->id)->n > 1) {
		want_indexed_rows(sc);
	}
	/* Programs come to depend on the order of a small table's rows. */
	sc->merges |= !what->index && !what->inverted && !what->program &&
		      !what->count_only && !what->with_chunks &&
		      (!what->filter || may_stop_early(what));
	(void)gw_waves_next(sc);
	gw_paced_begin(sc);
}

/* In key order only one node sends at a time. A table without a key keeps it
 * nonetheless, because no ORDER BY can ask for the order of its load. */
void
gw_waves_page(const struct feed *st)
{
	struct sql_scan *sc = st->scan;

	if ((uint64_t)st->pages * st->msg.bytes > IN_ORDER_BYTES &&
	    cl_table_has_key(sc->what->table) && !sc->what->ordered &&
	    !may_stop_early(sc->what))
		sc->merges = false;
}

static uint32_t
runs_of_wave(const struct sql_scan *sc, const struct cl_catalog *c)
{
	uint32_t runs = 1, most;

	/* An index has its own order, so its rows may come from any shard. */
	if (sc->what->index)
		return UINT32_MAX;
	most = RUNS_PER_NODE * (1 + (uint32_t)cl_kind_count(c, CL_MEMBER));
	for (uint32_t i = SINGLE_WAVES; i <= sc->waves.n && runs < most; i++)
		runs *= WAVE_GROWTH;
	return may_stop_early(sc->what) && runs < most ? runs : most;
}

bool
gw_waves_remain(const struct sql_scan *sc)
{
	uint64_t found = sc->emitted;

	if (!sc->sharded || cl_range_is_empty(sc->waves.left))
		return false;
	for (size_t i = 0; sc->tally == ROWS && i < sc->n; i++)
		found += sc->feeds[i]->count;
	return !sc->what->limit || found < sc->what->limit;
}

bool
gw_waves_next(struct sql_scan *sc)
{
	const struct cl_catalog *c;
	struct cl_key_range keys = sc->waves.left;
	struct cl_shard_walk w;
	struct cl_shard_run run;

	if (!gw_waves_remain(sc))
		return false;
	c = gw_catalog_now(sc->src->stmt->worker->catalog);
	w = (struct cl_shard_walk){cl_shards_of(c, sc->what->table->id), keys,
	    sc->waves.wanted, sc->waves.n_wanted, sc->what->reverse};
	for (uint32_t n = runs_of_wave(sc, c);
	     n && cl_shard_walk_next(&w,
		      may_stop_early(sc->what) ? RUN_SHARDS : UINT32_MAX, &run);
	     n--)
		if (w.reverse)
			keys.start = run.keys.start;
		else
			keys.end = run.keys.end;
	sc->waves.n++;
	sc->waves.left =
	    (struct cl_key_range){arena_str(sc->arena, w.left.start),
		arena_str(sc->arena, w.left.end)};
	gw_scan_share_keys(sc, keys);
	return true;
}
