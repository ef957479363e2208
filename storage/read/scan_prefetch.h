/* Prefetches the rows that a scan is going to read by their keys
 * (doc/internals/prefetch.md). */
#ifndef STORAGE_READ_SCAN_PREFETCH_H
#define STORAGE_READ_SCAN_PREFETCH_H

#include "storage/engine/prefetch.h"
#include "storage/read/scan_int.h"

/* For kv.walked. */
uint32_t st_scan_walk_length(const struct st_scan *s);
/* How many rows the scan should request beyond the present one. */
uint32_t st_scan_prefetch_depth(const struct st_scan *s);
/* Whether the index entry alone is not enough. It empties s->row. */
bool st_scan_entry_needs_row(
    struct st_scan *s, struct str key, struct str value);
/* Requests the rows of the index entries after that of `r`, and returns the
 * number of entries that this has covered. It empties s->row. */
uint32_t st_scan_prefetch_entries(
    struct st_scan_slice *sl, const struct st_scan_range *r);

#endif
