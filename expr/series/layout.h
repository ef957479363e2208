/* The keys and windows of a time-series table (doc/internals/time-series.md).
 *
 *   loose row   series key, time
 *   chunk       series key, start of the window, origin (1) writer (8) n (4)
 *
 * So the chunks of a window precede its loose rows, except for one at the very
 * start of the window. All keys here are without the table's prefix. */
#ifndef EXPR_SERIES_LAYOUT_H
#define EXPR_SERIES_LAYOUT_H

#include "base/buf.h"
#include "cluster/catalog.h"
#include "cluster/stamp.h"

/* A flag of scans, with CL_SCAN_COUNT: compact the table, and count nothing. */
#define EX_SERIES_SCAN_COMPACT 128u

/* Of two samples with equal times and timestamps, that of the chunk with the
 * higher key wins, and any chunk wins over a loose row. */
enum ex_chunk_origin { EX_CHUNK_INSERTED = 1, EX_CHUNK_COMPACTED = 2 };
#define EX_CHUNK_ID_BYTES 13u

struct ex_chunk_id {
	enum ex_chunk_origin origin;
	uint64_t writer; /* random */
	uint32_t n;      /* rises with each chunk of the writer */
};

/* A range of times, both ends included. */
struct ex_times {
	int64_t first, last;
};

struct ex_series_key {
	struct str series;
	int64_t time;
	bool is_chunk;
};

static inline bool
ex_is_series(const struct cl_table *t)
{
	return t && t->series.window_us;
}

/* Returns false if the key is malformed. `a` takes garbage. */
bool ex_series_split(struct arena *a, const struct cl_table *t, struct str key,
    struct ex_series_key *out);
/* The same for a key that begins with out->series. */
bool ex_series_split_time(struct str key, struct ex_series_key *out);
/* Appends the time column of a key. */
void ex_series_put_time(struct buf *b, const struct cl_table *t, int64_t time);
void ex_series_put_id(struct buf *b, const struct ex_chunk_id *id);
struct ex_times ex_series_window(const struct cl_table *t, int64_t time);
/* Converts a cluster timestamp to a time. */
int64_t ex_series_time_of(cl_stamp stamp);
/* Returns the oldest time that has not expired at `now`. */
int64_t ex_series_oldest(const struct cl_table *t, int64_t now);

#endif
