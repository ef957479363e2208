/* Deltas: an old version of a wide row, stored as its difference from the
 * version that replaced it. From CL_FEATURE_HISTORY_CHAINS on, a delta may take
 * the row's place in a record 'R' (history.h) and in a page of history:
 *
 *   format 2 | the row's flags 1 | its stamp 8 | its checksum 4 |
 *   { length | bytes | skip | count }
 *
 * The numbers of a step are varints. The step appends its bytes to the old
 * version's columns. It then skips so many bytes of the later version's
 * columns, and copies `count` more. */
#ifndef STORAGE_ROWS_HISTORY_DELTA_H
#define STORAGE_ROWS_HISTORY_DELTA_H

#include "cluster/row.h"

#define ST_DELTA_FORMAT 2u
/* Shorter rows are stored whole. */
#define ST_WIDE_ROW 512u

static inline bool
st_is_delta(struct str version)
{
	return version.len && version.p[0] == ST_DELTA_FORMAT;
}

/* As cl_row_head, for a row or a delta. */
bool st_version_head(struct str version, struct cl_row_head *h);
/* Replaces the content of `out` by the delta. Returns false if that would not
 * save half of `old`. */
bool st_delta_make(struct buf *out, struct str old, struct str later);
/* Replaces the content of `out` by the old version. Returns false if the delta
 * is malformed, or was made from another later version. */
bool st_delta_apply(struct buf *out, struct str delta, struct str later);

#endif
