#include "storage/read/scan_prefetch.h"

#include "base/probe.h"
#include "storage/read/scan_entry.h"
#include "storage/read/scan_segments.h"

/* For the first rows of a small page, whose reader may want no more. */
#define DEPTH_FEW 16u
/* Bounds the search for entries whose rows are needed. */
#define ENTRIES_PER_ROW 16u

/* Many ranges are many short walks. */
uint32_t
st_scan_walk_length(const struct st_scan *s)
{
	uint64_t rows =
	    s->scanned > s->at.returned ? s->scanned : s->at.returned;

	if (s->listed || s->n_candidates || s->m->skip || (s->join && s->index))
		return 0;
	if (!s->bounded && !st_scan_may_stop_early(s))
		return UINT32_MAX;
	return rows < UINT32_MAX ? (uint32_t)rows : UINT32_MAX;
}

/* A scan that may stop early requests the rows that it lacks, or as many as it
 * has rejected. So at most half of its reads are wasted. */
uint32_t
st_scan_prefetch_depth(const struct st_scan *s)
{
	uint64_t depth = KV_PREFETCH_WINDOW;

	if (s->m->limit > s->at.returned)
		depth = s->m->limit - s->at.returned - 1 + s->removed;
	else if (s->scanned_max != UINT64_MAX)
		depth = DEPTH_FEW + s->scanned;
	return depth < KV_PREFETCH_WINDOW ? (uint32_t)depth
					  : KV_PREFETCH_WINDOW;
}

bool
st_scan_entry_needs_row(struct st_scan *s, struct str key, struct str value)
{
	struct str row;

	arena_reset(s->row);
	if (s->entries_only && !s->differs)
		return false;
	return !s->entries ||
	       st_entry_read(s, key, value, &row) == ST_ENTRY_FETCH;
}

/* Returns whether it has made a request. */
static bool
prefetch_row(struct st_scan *s, const struct st_scan_range *r)
{
	uint16_t slot = cl_key_slot_of(r->key);
	struct str key, pk;

	if (!st_scan_asks_for(s, slot) ||
	    !st_index_entry_pk(s->index, r->key, r->value, &pk) ||
	    !st_scan_owns(s, pk) ||
	    !st_scan_entry_needs_row(s, r->key, r->value))
		return false;
	key = st_key_of(s->row, s->m->table, slot, pk);
	kv_prefetch(r->below, KV_ROWS, key);
	return true;
}

uint32_t
st_scan_prefetch_entries(
    struct st_scan_slice *sl, const struct st_scan_range *r)
{
	struct st_scan *s = sl->scan;
	struct st_scan_range ahead = {.slot = r->slot};
	struct str from = str_skip(r->key, CL_KEY_PREFIX);
	uint32_t depth = st_scan_prefetch_depth(s), n = 0, requested = 0;

	/* So a scan that reads no rows never walks its entries twice. */
	if (!depth || !st_scan_entry_needs_row(s, r->key, r->value))
		return 0;
	st_scan_range_open(r->below, sl, &ahead, &from, true);
	for (; ahead.live && n < ENTRIES_PER_ROW * depth && requested < depth;
	     n++) {
		requested += prefetch_row(s, &ahead);
		st_scan_range_next(s, &ahead);
	}
	kv_close(ahead.cur);
	CODE_PROBE("index_rows_prefetched", requested);
	return ahead.live ? n : UINT32_MAX;
}
