/* Reads of whole tables for a statement that inspects them. They see the
 * committed rows in a snapshot of their own, whatever the statement's
 * transaction has written or would see, and they need no privileges. */
#ifndef GATEWAY_KV_COMMITTED_H
#define GATEWAY_KV_COMMITTED_H

#include "gateway/kv/source.h"

struct gw_committed {
	struct arena *arena;
	struct gw_stmt stmt; /* with the newest stored catalog */
};

/* `a` also takes the errors. Each open needs a close. */
void gw_committed_open(
    struct gw_committed *r, const struct gw_stmt *s, struct arena *a);
void gw_committed_close(struct gw_committed *r);

/* The row and `scratch` last for one call; errors go into `scratch`. */
typedef struct err *gw_row_fn(
    void *arg, struct arena *scratch, const struct sql_row *row);
/* Calls fn for each row. The first scan takes the snapshot, at `since` or
 * later. Yields. */
struct err *gw_committed_scan(struct gw_committed *r, struct sql_scan_req what,
    cl_stamp since, gw_row_fn *fn, void *arg);

#endif
