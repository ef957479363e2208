/* Gets the tokens with which a commit in one request may remove parent keys
 * (storage/txn/watch.h, doc/internals/foreign-keys.md). A token must precede
 * the commit's search for children, and may precede it by any time. */
#ifndef GATEWAY_KV_WATCH_H
#define GATEWAY_KV_WATCH_H

#include "gateway/kv/transact.h"
#include "sql/source.h"

/* Requests a token for the parent keys that these writes delete, if they are
 * few and in one group. Adds the request, which ends with `a`, to *list. Does
 * not yield. */
void gw_watch_early(struct gw_stmt *s, struct arena *a,
    const struct sql_write *w, size_t n, struct gw_early_watch **list);

/* Returns a copy of c->parts with a precondition for each key of c->first, or
 * NULL if a leader has refused. Uses up c->watches, and raises *leased to the
 * end of the keys' leases. Yields. */
struct gw_part *gw_watch_parts(struct gw_stmt *s, struct arena *a,
    struct gw_transact *c, cl_stamp *leased);

#endif
