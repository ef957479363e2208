/* Read-ahead for reads that depend on each other, as those of a recursion do.
 *
 * Such reads cannot be batched, but their keys can often be predicted. A *site*
 * is a read that a subquery or an iteration repeats. It has a *window*: some
 * key ranges, and all rows in them. A read within the window needs no request.
 * After a miss, the site may read the next window
 * (doc/internals/subqueries.md).
 *
 * Windows are read from the statement's source, and only for reads that neither
 * lock nor see the statement's writes. A prediction thus never changes a
 * result. */
#ifndef SQL_EXEC_BATCH_READ_AHEAD_H
#define SQL_EXEC_BATCH_READ_AHEAD_H

#include "sql/exec/exec_int.h"

/* The rows of a scan, if `hit` is set. */
struct sql_window_rows {
	bool hit;
	struct sql_row *items;
	uint32_t n, cap;
};

/* As `get` of x->src, for keys in ascending order. */
struct err *sql_read_ahead_get(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, const struct str *keys, uint32_t n,
    struct sql_row *rows, bool *found);
/* Tries to answer a scan of n ascending ranges, in x->arena. They take the
 * place of the request's own. */
struct err *sql_read_ahead_scan(struct sql_exec *x,
    const struct sql_scan_req *req, const struct cl_key_range *ranges,
    uint32_t n, struct sql_window_rows *out);

#endif
