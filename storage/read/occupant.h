/* Tells from the history whether a key still has the row that it had at some
 * time (doc/internals/row-recheck.md). */
#ifndef STORAGE_READ_OCCUPANT_H
#define STORAGE_READ_OCCUPANT_H

#include "storage/read/read.h"

/* Returns the answers for the first `n` points, in the request's arena. Each is
 * compared with `since`, or if that is 0 with its time in the request. It
 * yields, and sees only applied rows. */
struct cl_occupancy *st_occupants(
    const struct st_read_ask *ask, uint32_t n, cl_stamp since);

#endif
