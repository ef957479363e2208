/* Reads the page that a RESYNC_GET asks for, at the sender. It omits the rows
 * that the request shows the receiver to have (doc/internals/resync.md,
 * "Comparing rows"). The functions with `kv` run in a job. */
#ifndef STORAGE_REPAIR_PAGE_H
#define STORAGE_REPAIR_PAGE_H

#include "cluster/msg.h"
#include "storage/rows/counts.h"

/* The match of a run that is equal at both ends. */
#define ST_RUN_EQUAL UINT64_MAX

/* Unlike cl_row_digest it covers the whole value, so a corrupt row differs. */
uint64_t st_page_digest(struct str key, struct str value);
/* Gets the figures of the group's rows in (after, upto] from the counters.
 * Returns false unless that is a whole table, from its start to the next, or
 * lies within an ordered one. */
bool st_page_count(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, struct str after, struct str upto, struct st_count *out);

/* Whether a received request may be passed to st_page_read. */
bool st_page_request_is_valid(const struct cl_resync_get *m);
/* Sets `done`, `upto`, `rows` and `matches`, in `a`, and clears the rest. The
 * reason is CL_REFUSE_CATALOG if the catalog lacks a table that has rows.
 * A job that `inspects` gets the remains of corrupt rows (remains.h). */
void st_page_read(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, const struct cl_resync_get *m,
    struct cl_resync_page *out);
/* Of the keys and values. */
size_t st_page_bytes(const struct cl_resync_page *page);

#endif
