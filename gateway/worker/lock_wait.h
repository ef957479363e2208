/* Reports long waits for a lock: all for log_lock_waits, and otherwise those
 * that skaidb.compatibility_level would avoid. */
#ifndef GATEWAY_WORKER_LOCK_WAIT_H
#define GATEWAY_WORKER_LOCK_WAIT_H

#include "base/world.h"
#include "gateway/worker/stmt.h"

/* The caller sets `kind`, `table` or `key`, and `since_level_11`. */
struct gw_lock_wait {
	const char *kind; /* "row", "relation" or "advisory" */
	uint32_t table;
	uint64_t key;
	/* Compatibility level 10 lacks this wait, so an older program may be
	 * waiting for itself. */
	bool since_level_11;

	const struct gw_stmt *stmt; /* NULL: the wait is not watched */
	uint64_t begun_us;
	struct timer timer;
	bool reported;
};

/* Precedes a request for a lock. `w` must stay in place until its end. */
void gw_lock_wait_begin(struct gw_lock_wait *w, const struct gw_stmt *s);
/* May also be called without gw_lock_wait_begin. */
void gw_lock_wait_end(struct gw_lock_wait *w, bool acquired);
/* Returns `e`, the wait's result or NULL. A timeout, cancel or deadlock of a
 * wait `since_level_11` gets a hint that names the setting. */
struct err *gw_lock_wait_explain(const struct gw_lock_wait *w, struct err *e);

#endif
