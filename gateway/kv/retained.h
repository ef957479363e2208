/* Rows that a statement has scanned for their ctid, retained so that its
 * lookups by ctid need no request (doc/internals/system-columns.md). A row in a
 * snapshot never changes, so the retained row is the one that a node would
 * send. */
#ifndef GATEWAY_KV_RETAINED_H
#define GATEWAY_KV_RETAINED_H

#include "gateway/kv/source_int.h"

/* The retained rows of one table. */
struct gw_retained_rows;

/* Makes the scans of the source retain rows. With `whole`, scans that stop
 * early request all columns for that. */
void gw_retained_enable(struct gw_source *src, bool whole);

/* Returns where a scan in the statement's snapshot is to retain its rows, or
 * NULL. It must request all columns if *whole is set. */
struct gw_retained_rows *gw_retained_for_scan(
    struct gw_source *src, const struct sql_scan_req *what, bool *whole);
/* Replaces key and value by copies that last as long as the source. Returns
 * false, and leaves them, once the memory limit is reached. */
bool gw_retained_add(
    struct gw_retained_rows *r, struct str *key, struct str *value);

/* Returns the rows of that snapshot if they have the wanted columns, or NULL.
 */
struct gw_retained_rows *gw_retained_for_get(const struct gw_source *src,
    const struct sql_read *what, cl_stamp snapshot);
/* Returns the row as the node sent it; empty if it was not retained. */
struct str gw_retained_find(struct gw_retained_rows *r, struct str key);

#endif
