/* The keys and stamps that a leader's scans have just returned.
 *
 * A client that changes a table in batches scans some rows, and then proposes
 * writes whose preconditions are the stamps of those rows. If the group has not
 * written to the table in between, the leader compares the preconditions with
 * this list, and does not read the rows again.
 *
 * A node keeps one list, for the group and table of its latest large write set,
 * and adds to it for a second after that. No function yields. */
#ifndef STORAGE_TXN_RECENT_ROWS_H
#define STORAGE_TXN_RECENT_ROWS_H

#include "storage/raft/group.h"

struct st_recent_rows *st_recent_rows_new(struct arena *a);

/* Call before a scan. Returns 0 if its rows are not wanted, and otherwise the
 * table's version for st_recent_rows_add. */
uint64_t st_recent_rows_begin(const struct st_group *g, uint32_t table);
/* Adds live rows, which must be the newest versions that the scan could see. */
void st_recent_rows_add(const struct st_group *g, uint32_t table,
    uint64_t version, const struct cl_row *rows, uint32_t n);
/* Returns true if the list proves all preconditions on keys. False tells
 * nothing about them. The caller holds the keys' locks. */
bool st_recent_rows_prove(const struct st_group *g, const struct cl_propose *m);

#endif
