/* Locks rows and finds their newest versions, for every statement that changes
 * or locks rows (doc/internals/row-recheck.md). */
#ifndef SQL_EXEC_MODIFY_RECHECK_H
#define SQL_EXEC_MODIFY_RECHECK_H

#include "sql/exec/exec_int.h"

/* Returns how to lock rows whose order the statement prescribes. A program of
 * 0.5.0 may rely on statements in different orders not to deadlock. */
enum sql_lock_order sql_given_order(struct sql_exec *x, struct arena *a);

struct sql_recheck {
	struct str key; /* in: where the row was read; out: where it is now */
	cl_stamp stamp; /* in: of the version that was read; 0: unknown */
	bool found;     /* out: false if it was deleted, or `req` skips it */
	struct sql_row row; /* out, if found */
};

/* Locks n rows as `req` says, and follows those whose primary key a concurrent
 * transaction has changed. A row may be listed more than once. The caller
 * evaluates its conditions again for each row whose stamp differs.
 *
 * Returns 40001 if a row cannot be followed, and above READ COMMITTED if one
 * was changed or deleted. May yield. */
struct err *sql_recheck_rows(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, struct sql_recheck *rows, size_t n);
/* The same for whole rows: sets `key`, `stamp` and `old` of each edit. Only the
 * fields of `how` that concern locks count. */
struct err *sql_recheck_edits(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    const struct sql_get_req *how);
/* The same for a caller to which a row under another key is of no use. It costs
 * no further request, unless the lock shows that a key has another row. */
struct err *sql_recheck_keys(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    const struct sql_get_req *how);
/* As sql_recheck_edits, for a caller that wants whichever rows have the keys
 * now, as ON CONFLICT does. */
struct err *sql_read_edits(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    const struct sql_get_req *how);
/* Call this after a get that has locked several keys without reading them
 * first. While it waited, a row may have moved to a key that it had passed. The
 * result is then the error that restarts the statement. */
struct err *sql_recheck_absent(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, const struct str *keys, const bool *found,
    size_t n);

#endif
