/* Keeps the feeds of a short scan by a local index abreast
 * (doc/internals/scans.md).
 *
 * If an index is correlated with the key of an ordered table, one shard has all
 * of the first rows. Its followers would pass that shard's entries in search of
 * rows of their own, which the reader does not need. So a page ends after some
 * such entries, and its feed is *parked* until the merge reaches that key. */
#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "gateway/kv/scan_int.h"

/* With a higher limit, reading ahead gains more than it wastes. */
#define LIMIT_MAX 4096u
/* Some entries belong to deleted rows, or to rows that have left the node. */
#define PASSES_SPARE 8u
/* If the number of entries that the reader needs is unknown. */
#define PASSES_GUESSED 128u
#define PASSES_GROWTH  8u
#define PASSES_MAX     (1u << 18)
/* A scan that needs more pages of a feed is no longer short. */
#define PAGES_PARKED 3u

static bool
is_short(const struct sql_scan_req *what)
{
	return what->limit ? what->limit <= LIMIT_MAX : what->few;
}

static bool
has_snapshot(const struct sql_scan *sc)
{
	return sc->what->in_snapshot && sc->src->stmt->snapshot;
}

void
gw_paced_begin(struct sql_scan *sc)
{
	const struct sql_scan_req *what = sc->what;
	struct sql_scan_req *ordered;

	if (!what->index || sc->n < 2)
		return;
	sc->paced = what->ordered && (what->count_only || is_short(what));
	if (what->ordered || !what->limit || !is_short(what) ||
	    what->count_only || !has_snapshot(sc))
		return;
	/* Only a page in index order can end at an entry. */
	sc->what = ordered = arena_dup(sc->arena, what, sizeof *what);
	sc->paced = ordered->ordered = true;
	for (size_t i = 0; i < sc->n; i++)
		sc->feeds[i]->msg.flags = gw_scan_flags(sc);
}

void
gw_paced_request(struct feed *st)
{
	const struct sql_scan_req *what = st->scan->what;
	uint64_t passes = what->limit && !what->filter
			      ? what->limit + PASSES_SPARE
			      : what->limit * PASSES_GROWTH + PASSES_GUESSED;

	/* Rows may move in the index, so the first slice must stay whole. */
	if (!has_snapshot(st->scan) && !what->skips_locked &&
	    passes < CL_ENTRIES_MANY)
		passes = CL_ENTRIES_MANY;
	for (uint32_t i = 0; i < st->pages && passes < PASSES_MAX; i++)
		passes *= PASSES_GROWTH;
	st->msg.hints = cl_hints_with_passes(
	    st->msg.hints, passes < PASSES_MAX ? (uint32_t)passes : 0);
}

bool
gw_feed_is_short(const struct feed *st)
{
	return st->scan->paced ? st->pages < PAGES_PARKED
			       : st->scan->what->few && !st->resumed;
}

void
gw_paced_page(struct feed *st, const struct cl_page *in)
{
	const struct sql_scan *sc = st->scan;

	/* A sample has seen enough: the owners count the passed entries. */
	if (sc->what->count_only)
		st->done |= cl_hints_passes(st->msg.hints) > 0;
	else
		st->parked =
		    sc->merges && (gw_feed_is_short(st) || !in->n_rows);
}

static bool
precedes(const struct sql_scan *sc, struct str x, struct str y)
{
	return sc->what->reverse ? str_cmp(x, y) > 0 : str_cmp(x, y) < 0;
}

/* Returns the feed without a row that has come least far, or NULL. */
static const struct feed *
find_slowest(const struct sql_scan *sc)
{
	const struct feed *slowest = NULL;

	for (size_t i = 0; i < sc->n; i++) {
		const struct feed *st = sc->feeds[i];

		if (st->cur.arena || st->done)
			continue;
		if (!st->last.len)
			return st;
		if (!slowest ||
		    precedes(sc, buf_view(&st->last), buf_view(&slowest->last)))
			slowest = st;
	}
	return slowest;
}

bool
gw_paced_allows_top(const struct sql_scan *sc)
{
	const struct page *top;

	if (!sc->n_heap || !sc->slowest || !sc->slowest->last.len)
		return false;
	top = &sc->heap[0]->cur;
	return !precedes(sc, buf_view(&sc->slowest->last),
		   gw_scan_row_order(sc, top->in->rows[top->at].key)) ||
	       mutate("merged_past_parked_feed");
}

bool
gw_paced_resume(struct sql_scan *sc)
{
	sc->slowest = find_slowest(sc);
	if (!sc->slowest || !sc->slowest->parked || gw_paced_allows_top(sc))
		return false;
	/* The others would soon follow, each with a round trip of its own. */
	for (size_t i = 0; i < sc->n; i++)
		if (!sc->feeds[i]->cur.arena)
			sc->feeds[i]->parked = false;
	return true;
}
