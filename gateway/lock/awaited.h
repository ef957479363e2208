/* The rows that a write without row locks has waited for.
 *
 * Leaders name those rows in any order, which need not be the statement's. So
 * the writer backs off: it keeps only the last row for its next attempt, and
 * holds none while it waits. If other writers keep overtaking it, it goes on to
 * keep all rows, and waits for them in key order. */
#ifndef GATEWAY_LOCK_AWAITED_H
#define GATEWAY_LOCK_AWAITED_H

#include "gateway/worker/stmt.h"

/* The caller sets the first two fields, and the others to zero. */
struct gw_awaited {
	struct gw_stmt *stmt;
	struct arena *arena;
	struct gw_awaited_row *rows; /* by table and primary key */
	uint32_t n, cap;
	unsigned waits;
};

struct gw_part;
/* Call it before gw_awaited_add. If the held row is one that the parts insert,
 * it sets *taken if that key or another new one of its table has a row. It
 * waits for the held row's writer, but not for a mere lock. If the held row is
 * a parent, it does so for all new keys. */
struct err *gw_awaited_find_duplicate(struct gw_awaited *w,
    const struct cl_proposed *held, const struct gw_part *parts, uint32_t n,
    bool *taken);
/* As gw_rowlocks_await. At least the higher rows are unlocked first. */
struct err *gw_awaited_add(
    struct gw_awaited *w, const struct cl_proposed *held, bool *gone);
/* Unlocks the rows, before a statement goes on to lock others. Yields. */
void gw_awaited_release(struct gw_awaited *w);

#endif
