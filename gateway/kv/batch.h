/* Writes independent rows, not atomically, in rounds of single-group proposals.
 */
#ifndef GATEWAY_KV_BATCH_H
#define GATEWAY_KV_BATCH_H

#include "gateway/worker/stmt.h"

struct gw_batch_row {
	const struct cl_table *table;
	/* Of an entry, unless it is NULL: the indexed table, whose schema
	 * version must still hold. */
	const struct cl_table *indexed;
	struct str pk, value; /* an empty value deletes the row */
	cl_stamp stamp;       /* of CL_COND_STAMP */
	uint8_t cond;         /* enum cl_cond_kind, or 0 */
	bool alone;           /* it needs a proposal of its own */
	bool compares;        /* the caller needs `differs` */
	bool differs;         /* GW_ROW_FALSE: the node showed another value */
	enum { GW_ROW_PENDING, GW_ROW_APPLIED, GW_ROW_FALSE } state;
};

/* Returns about how many bytes the row takes in a proposal. */
size_t gw_batch_row_bytes(const struct gw_batch_row *row);
/* Writes the pending rows, and yields. After an error some stay pending. Those
 * were not applied, unless the error is 40003. */
struct err *gw_batch_rows_write(
    struct gw_stmt *s, struct arena *a, struct gw_batch_row *rows, size_t n);

#endif
