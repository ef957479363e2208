/* Turns the writes of one call into entries of the journal (capture.h). */
#ifndef GATEWAY_TXN_CAPTURE_ROWS_H
#define GATEWAY_TXN_CAPTURE_ROWS_H

#include "gateway/txn/overlay_int.h"

struct gw_captured;

/* Whether the source records the changes of this table. */
bool gw_captures(const struct gw_overlay_source *os, const struct cl_table *t);

/* Before the writes enter the buffer: reads the old rows, if their replica
 * identity needs that. *out is NULL if nothing is to be recorded. */
struct err *gw_capture_prepare(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n, struct gw_captured **out);
/* Gives a write its encoded row, which must outlast `x`. */
void gw_capture_row(
    struct gw_captured *x, const struct sql_write *w, struct str row);
/* Records the writes that are done. */
struct err *gw_capture_rows(struct gw_captured *x);

#endif
