/* Sends the sorted rows of a direct load or a rewrite to a table that no other
 * session sees. The caller drops that table after any error. */
#ifndef GATEWAY_KV_LOAD_BATCH_H
#define GATEWAY_KV_LOAD_BATCH_H

#include "gateway/kv/batch.h"

/* It starts as zeros. */
struct gw_load_batch {
	struct gw_batch_row *rows;
	uint32_t n, cap;
};

/* Adds an insert, without copying its bytes. The rows of one table must be
 * added together, in key order. */
void gw_load_batch_add(struct gw_load_batch *b, struct arena *a,
    const struct cl_table *t, struct str key, struct str value);
/* Yields. Afterwards a row that is not GW_ROW_APPLIED is a duplicate. */
struct err *gw_load_batch_send(
    struct gw_load_batch *b, struct gw_stmt *s, struct arena *a);
/* Returns the statement's error for another write to such a table. An unknown
 * outcome becomes a plain failure. */
struct err *gw_load_error(struct gw_stmt *s, struct arena *a, struct err *e);

#endif
