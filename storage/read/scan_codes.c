/* The walk alternates between segments of the scan cache and a cursor. In a
 * segment, blocks of signs rule out most entries, and only the others are
 * looked at one by one. */
#include "storage/read/scan_codes.h"

#include "base/map.h"
#include "expr/extension/vector/code.h"
#include "storage/read/scan_postings.h"
#include "storage/read/scan_segments.h"

/* A batch ends soon after it has so many candidates. */
#define CANDIDATES_MAX 16384u
/* So many entries of a segment count as the work of one at a cursor. */
#define SKIMMED_PER_ENTRY 16u
#define CACHE_LINE        64u
#define OFFSETS_A_LINE    8u /* rows whose offsets share one */
#define BLOCK_ROWS        EX_CODE_BLOCK_ROWS

/* ---- the least numbers ---- */

struct st_least
st_least_new(struct arena *a, uint32_t n_max, double bound)
{
	return (struct st_least){NEW_N(a, double, n_max + 1), 0, n_max, bound};
}

void
st_least_add(struct st_least *l, double x)
{
	uint32_t at = 0;

	if (!l->n_max || x >= l->bound)
		return;
	if (l->n < l->n_max) {
		for (at = l->n++; at && l->heap[(at - 1) / 2] < x;
		     at = (at - 1) / 2)
			l->heap[at] = l->heap[(at - 1) / 2];
	} else {
		for (uint32_t kid = 1; kid < l->n; at = kid, kid = 2 * at + 1) {
			kid +=
			    kid + 1 < l->n && l->heap[kid] < l->heap[kid + 1];
			if (l->heap[kid] <= x)
				break;
			l->heap[at] = l->heap[kid];
		}
	}
	l->heap[at] = x;
	if (l->n == l->n_max)
		l->bound = l->heap[0];
}

/* ---- one entry ---- */

struct walk {
	struct st_segment_walk cache;
	const struct ex_code_query *query;
	struct st_selection *sel;
	uint64_t *looked;
	bool ended; /* the batch is over */
};

void
st_selection_add(struct st_selection *sel, struct st_scan_slice *sl,
    uint16_t slot, struct str pk, double low)
{
	uint8_t *key = arena_alloc_raw(sl->arena, CL_KEY_PREFIX + pk.len);
	struct buf b = {
	    .arena = sl->arena, .p = key, .cap = CL_KEY_PREFIX + pk.len};

	cl_key_prefix(&b, sl->scan->m->table, slot);
	buf_str(&b, pk);
	sel->list = arena_more(
	    sl->arena, sel->list, sel->n, &sel->cap, sizeof *sel->list);
	sel->list[sel->n++] = (struct st_candidate){buf_view(&b), low};
}

static struct str
pk_of(struct str entry)
{
	return str_skip(entry, CL_KEY_PREFIX + CL_CODE_HEAD.len);
}

/* A malformed value gives a malformed code, so that the row is read. */
static struct str
code_of(struct str value)
{
	return value.len && value.p[0] == ST_INDEX_FORMAT ? str_skip(value, 1)
							  : STR("?");
}

static void
offer(struct walk *w, struct str key, struct str value)
{
	const struct st_scan *s = w->cache.scan;
	struct ex_code_interval d;

	if (!st_scan_asks_for(s, cl_key_slot_of(key)))
		return;
	d = ex_code_interval(w->query, code_of(value));
	if (d.low > w->sel->highs.bound ||
	    (s->n_among && !cl_ranges_have(s->among, s->n_among, pk_of(key))))
		return;
	st_least_add(&w->sel->highs, d.high);
	st_selection_add(
	    w->sel, w->cache.slice, cl_key_slot_of(key), pk_of(key), d.low);
}

/* Ends the batch with this entry, if the slice has done enough. */
static void
check_end(struct walk *w, struct str key, bool check_time)
{
	const struct st_scan_slice *sl = w->cache.slice;

	w->ended =
	    w->sel->n >= CANDIDATES_MAX ||
	    (!w->sel->repeats &&
		(*w->looked >= sl->rows_max ||
		    (check_time &&
			world_mono_us(sl->scan->node->world) >= sl->until_us)));
	if (w->ended)
		w->sel->last = arena_str(sl->arena, pk_of(key));
}

/* ---- segments ---- */

/* Returns NULL if the cache has no room for them. */
static const char *
blocks_of(struct walk *w)
{
	const struct st_segment *g = w->cache.segment;
	uint32_t dims = ex_code_query_dims(w->query);
	size_t size = ex_code_block_size(w->query);
	const struct st_segment_part *found =
	    st_segment_part(g, MAP_KEY(&dims));
	struct st_segment_part *made;
	struct arena *a;
	char *blocks;

	if (found || !st_segment_has_room(w->cache.job, g))
		return found ? found->data : NULL;
	a = arena_new(NULL, "code blocks");
	made = NEW(a, struct st_segment_part);
	made->arena = a;
	made->name = arena_str(a, MAP_KEY(&dims));
	made->data = blocks =
	    arena_calloc(a, (g->n + BLOCK_ROWS - 1) / BLOCK_ROWS, size);
	for (uint32_t i = 0; i < g->n; i++)
		ex_code_block_put(w->query, blocks + i / BLOCK_ROWS * size,
		    i % BLOCK_ROWS, code_of(st_segment_value(g, i)));
	st_segment_attach(w->cache.job, g, made);
	return blocks;
}

static void
prefetch(const struct st_segment *g, uint32_t base, uint32_t rows)
{
	for (; rows; rows &= rows - 1) {
		const uint32_t *at =
		    &g->offsets[2 * (base + (uint32_t)__builtin_ctz(rows))];

		for (uint32_t i = at[0]; i < at[2]; i += CACHE_LINE)
			__builtin_prefetch(g->bytes + i);
		__builtin_prefetch(g->bytes + at[2] - 1);
	}
}

static void
offer_rows(struct walk *w, uint32_t base, uint32_t rows)
{
	const struct st_segment *g = w->cache.segment;

	for (; rows; rows &= rows - 1) {
		uint32_t i = base + (uint32_t)__builtin_ctz(rows);

		offer(w, st_segment_key(g, i), st_segment_value(g, i));
	}
}

/* Offers the changed entries, and marks those of the segment that are stale. */
static void
take_changes(struct walk *w, uint32_t *stale)
{
	for (uint32_t i = 0; i < w->cache.n_changes; i++) {
		struct st_segment_change x = w->cache.changes[i];

		if (x.replaces)
			stale[x.at / BLOCK_ROWS] |= 1u << x.at % BLOCK_ROWS;
		if (x.known ? x.value.len
			    : st_segment_walk_change(&w->cache, &x))
			offer(w, x.key, x.value);
	}
	*w->looked += w->cache.n_changes;
}

/* The entries that pass a block are loaded while the next block is tested. */
static void
take_segment(struct walk *w)
{
	const struct st_segment *g = w->cache.segment;
	uint32_t first = st_segment_search(g, w->cache.at);
	uint32_t end = st_segment_search(g, w->cache.end);
	uint32_t stale[ST_SEGMENT_ROWS / BLOCK_ROWS] = {0};
	uint32_t base = first - first % BLOCK_ROWS, waiting = 0;
	size_t size = ex_code_block_size(w->query);
	const char *blocks = blocks_of(w);

	take_changes(w, stale);
	if (first >= end)
		return;
	for (; base < end; base += BLOCK_ROWS) {
		uint32_t rows = ~stale[base / BLOCK_ROWS];

		if (base < first)
			rows &= UINT32_MAX << (first - base);
		if (end - base < BLOCK_ROWS)
			rows &= (1u << (end - base)) - 1;
		for (uint32_t i = 0; i < BLOCK_ROWS && base + i < end;
		     i += OFFSETS_A_LINE)
			__builtin_prefetch(&g->offsets[2 * (base + i)]);
		if (blocks)
			rows &= ex_code_block_test(w->query,
			    blocks + base / BLOCK_ROWS * size,
			    w->sel->highs.bound);
		prefetch(g, base, rows);
		offer_rows(w, base - BLOCK_ROWS, waiting);
		waiting = rows;
	}
	offer_rows(w, base - BLOCK_ROWS, waiting);
	w->sel->entries += end - first;
	*w->looked += (end - first) / SKIMMED_PER_ENTRY + 1;
	check_end(w, st_segment_key(g, end - 1), true);
}

/* ---- the walk ---- */

/* The cursor stops where a range of the scan ends. Returns the end it used. */
static struct str
take_by_cursor(struct walk *w, struct str end)
{
	const struct st_scan *s = w->cache.scan;
	uint32_t range = cl_ranges_at(
	    s->among, s->n_among, str_skip(w->cache.at, CL_CODE_HEAD.len));
	struct kv_cur *c = kv_open(st_view_below(w->cache.kv), KV_INDEX);
	struct str from, k, v;

	if (str_cmp(w->cache.end, end) < 0)
		end = w->cache.end;
	if (s->n_among && s->among[range].end.len) {
		k = st_segment_walk_key(&w->cache, s->among[range].end);
		end = str_cmp(k, end) < 0 ? k : end;
	}
	from = st_key_of(w->cache.slice->arena, w->cache.id,
	    st_scan_walk_slot(s, s->at.slot), w->cache.at);
	for (bool more = kv_seek(c, from, &k, &v);
	     more && st_scan_same_walk(s, k, from) &&
	     str_cmp(str_skip(k, CL_KEY_PREFIX), end) < 0;
	     more = !w->ended && kv_next(c, &k, &v)) {
		offer(w, k, v);
		w->sel->entries++;
		check_end(w, k, ++*w->looked % 64 == 0);
	}
	kv_close(c);
	return end;
}

void
st_select_by_codes(struct kv *kv, struct st_scan_slice *sl,
    struct st_selection *sel, uint64_t *looked)
{
	const struct st_scan *s = sl->scan;
	struct walk w = {st_segment_walk_open(kv, sl, s->terms->index),
	    s->terms->nearest, sel, looked, false};

	if (sel->last.len)
		w.cache.end = st_segment_walk_key(
		    &w.cache, cl_key_after(sl->arena, sel->last));
	while (!w.ended && str_cmp(w.cache.at, w.cache.end) < 0 &&
	       st_segment_walk_has_keys(&w.cache) && !kv_failed(kv)) {
		struct str end = w.cache.job->cache && s->ranged
				     ? st_segment_walk_find(&w.cache)
				     : w.cache.end;

		if (w.cache.segment) {
			take_segment(&w);
			st_segment_release(w.cache.segment);
		} else {
			end = take_by_cursor(&w, end);
		}
		w.cache.at = end;
	}
	st_segment_walk_close(&w.cache);
}
