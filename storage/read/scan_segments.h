/* Finds and fills the segments of the scan cache (engine/segments.h) along a
 * forward scan by primary key. They hold the table's rows, or the entries of a
 * vector index, whose keys are the primary keys after a constant head. */
#ifndef STORAGE_READ_SCAN_SEGMENTS_H
#define STORAGE_READ_SCAN_SEGMENTS_H

#include "storage/engine/kv.h"
#include "storage/read/scan_int.h"

#define ST_SEGMENT_BYTES (512u << 10)

struct st_segment_walk {
	struct st_scan *scan;
	struct st_scan_slice *slice;
	struct kv *kv;
	struct st_segment_job *job;
	uint32_t id;        /* of the table or index */
	struct str head;    /* empty for rows */
	struct str at, end; /* the keys that are left, with the head */
	const struct st_segment *segment; /* the caller releases it */
	bool foreign; /* it has rows of slots that are not asked for */
	const struct st_segment_change *changes; /* that are left */
	uint32_t n_changes;
	struct kv_cur *cursor; /* for their rows; NULL until it is needed */
};

/* Begins at the scan's position. `index` is NULL for the table's rows. */
struct st_segment_walk st_segment_walk_open(
    struct kv *kv, struct st_scan_slice *sl, const struct cl_index *index);
void st_segment_walk_close(struct st_segment_walk *w);
/* Returns the primary key with the head. */
struct str st_segment_walk_key(const struct st_segment_walk *w, struct str pk);
/* Moves w->at to a key that is wanted; false if none is left. */
bool st_segment_walk_has_keys(struct st_segment_walk *w);
/* Sets w->segment, which may be NULL, for the keys from w->at on, and returns
 * where that ends. There must be a cache. */
struct str st_segment_walk_find(struct st_segment_walk *w);
/* Reads the newest version of a change that is not known; false: none. */
bool st_segment_walk_change(
    struct st_segment_walk *w, struct st_segment_change *x);

bool st_scan_is_after_snapshot(const struct st_scan *s, struct str row);

static inline bool
st_scan_may_stop_early(const struct st_scan *s)
{
	return s->m->limit || s->scanned_max != UINT64_MAX;
}

#endif
