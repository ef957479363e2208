/* Passes the entries of an index of rectangles in the order of their gaps from
 * an origin (expr/inverted/proximity.h), without reading any row. */
#ifndef STORAGE_READ_SCAN_RECTANGLES_H
#define STORAGE_READ_SCAN_RECTANGLES_H

#include "expr/inverted/proximity.h"
#include "storage/read/scan_codes.h"

struct st_rectangles;

/* For the scan's present walk, in one slice. It leaves out the rows that the
 * scan does not ask for or has passed, and those of `omitted`, which is in key
 * order. The caller closes the result. */
struct st_rectangles *st_rectangles_open(struct kv *kv,
    struct st_scan_slice *sl, const struct st_selection *omitted);
void st_rectangles_close(struct st_rectangles *r);
/* Begins a search, and ends the one before. */
void st_rectangles_start(struct st_rectangles *r, const struct ex_rect *origin);
/* Adds the next n rows to `to`, or all that are left with a gap of at most
 * `bound`, which must not rise during a search. Returns false if that takes too
 * long for the slice; the scan then goes on in a thread, or by its rows. */
bool st_rectangles_next(
    struct st_rectangles *r, uint32_t n, double bound, struct st_selection *to);

#endif
