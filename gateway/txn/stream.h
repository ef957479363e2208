/* Prepares the rows of a load while its statement is still running
 * (doc/internals/large-writes.md#streaming).
 *
 * A fiber of its own sends them as the first parts of the transaction's commit.
 * The write buffer keeps every row. So whatever goes wrong, the stream only
 * aborts its attempt, and the commit starts from the first row. */
#ifndef GATEWAY_TXN_STREAM_H
#define GATEWAY_TXN_STREAM_H

#include "gateway/kv/staged.h"
#include "gateway/txn/overlay.h"
#include "sql/sql.h"

struct gw_stream;

/* Whether the ranks in [first, end) are many, and were written in no order. */
bool gw_keys_are_scattered(struct gw_overlay_view v, size_t first, size_t end);
/* After inserts into that table: hands its newest rows to the stream, if they
 * fill a slice and the previous ones have been sent. It does not yield. */
void gw_stream_feed(struct gw_stmt *s, const struct sql_env *env,
    struct gw_overlay *o, uint32_t table);
/* Aborts the transaction's stream, before work that may wait for its parts. No
 * other one follows. `o` may be NULL. */
void gw_stream_stop(struct gw_overlay *o);
/* The same, if rows of that table have been sent. */
void gw_stream_stop_for(struct gw_overlay *o, uint32_t table);

/* Ends the stream, for a commit with that age (0: any) that has derived the
 * entry tables with ids below `entry_tables`. It yields. Returns the stream if
 * the commit can continue its attempt, and then must finish that. */
struct gw_stream *gw_stream_end(struct gw_stmt *s, struct gw_overlay *o,
    cl_stamp age, uint32_t entry_tables);
const struct gw_staged *gw_stream_attempt(const struct gw_stream *st);

/* The rows of one table that were handed over together. */
struct gw_stream_segment {
	const struct gw_row_change *first, *last;
	size_t n;
	uint64_t seq; /* later changes between these keys were not sent */
};
/* Returns the segments, in key order. */
const struct gw_stream_segment *gw_stream_segments(
    const struct gw_stream *st, uint32_t *n);

#endif
