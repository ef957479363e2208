/* Locks a batch of items in their order, with few requests
 * (doc/internals/locking.md). An item is a row with all the locks that it
 * needs, in any tables.
 *
 * The items are tried together, without a wait. If a lock is busy, a binary
 * search locks the items before it, and only that item is waited for. So a
 * waiting statement holds no lock of a later item. */
#ifndef SQL_CONSTRAINT_LOCK_ORDER_H
#define SQL_CONSTRAINT_LOCK_ORDER_H

#include "sql/source.h"

/* A writer that has backed off so often waits in key order instead, or other
 * writers could starve it. */
#define SQL_BACK_OFFS_MAX 16u

struct sql_lock_batch {
	struct sql_source *src;
	struct arena *arena;
	struct sql_lock_req how; /* of its gets, for the source's marks */
	enum sql_lock_order order;
	size_t n;
	/* Locks the n items from `from` on, by gets with that `busy`. It may be
	 * called again for an item whose locks were released. */
	struct err *(*lock)(
	    struct sql_lock_batch *b, size_t from, size_t n, bool *busy);
	bool stop; /* set by `lock`: the remaining items are not wanted */
};

/* Locks all items. May yield. */
struct err *sql_lock_in_order(struct sql_lock_batch *b);

/* Whether the statement locks rows as it writes them. Outside a block, it may
 * begin to do so at any time. */
bool sql_takes_locks(struct sql_source *src, struct arena *a);

/* Calls sql_source_ops.enter_partition, if the source has it. */
void sql_enter_partition(struct sql_source *src, const struct cl_table *top,
    const struct cl_table *t, bool writes);
/* Calls sql_source_ops.is_changing, if the source has it. */
bool sql_is_changing(
    struct sql_source *src, struct arena *a, const struct cl_table *t);

/* These call the source's functions, if it has them and takes such locks. */
struct sql_lock_mark sql_lock_mark(
    struct sql_source *src, struct arena *a, const struct sql_lock_req *how);
void sql_unlock_since(struct sql_source *src, struct sql_lock_mark mark);

#endif
