/* Scans of time-series tables. The scan reads samples through a series cursor
 * as if they were rows, and takes whole runs of them where it can. */
#ifndef STORAGE_READ_SCAN_SERIES_H
#define STORAGE_READ_SCAN_SERIES_H

#include "storage/read/scan_int.h"

/* Sets s->series if the table is a time-series table. The filter may be NULL.
 */
void st_scan_series_open(struct st_scan *s, const struct expr *filter);
struct kv_cur *st_scan_series_cursor(struct kv *kv, struct st_scan_slice *sl);
/* Takes in a run of samples, and leaves the cursor at the last one taken.
 * Returns false if the caller is to take the cursor's row instead. */
bool st_scan_series_take(
    struct st_scan_slice *sl, struct st_scan_range *r, uint64_t *looked);
/* After a slice: sets s->err if a cursor has met a malformed row. */
void st_scan_series_check(struct st_scan *s);

/* In scan_program.c, for GROUP programs: the page's groups, and whether they
 * fill it. */
struct ex_groups *st_scan_program_groups(const struct st_scan *s);
bool st_scan_program_is_full(const struct st_scan *s);

#endif
