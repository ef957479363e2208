/* Reports long waits for a lock, for log_lock_waits. */
#ifndef GATEWAY_WORKER_LOCK_WAIT_H
#define GATEWAY_WORKER_LOCK_WAIT_H

#include "base/world.h"
#include "gateway/worker/stmt.h"

/* The caller sets `kind`, and `table` or `key`. */
struct gw_lock_wait {
	const char *kind; /* "row", "relation" or "advisory" */
	uint32_t table;
	uint64_t key;

	const struct gw_stmt *stmt; /* NULL: the wait is not watched */
	uint64_t begun_us;
	struct timer timer;
	bool reported;
};

/* Precedes a request for a lock. `w` must stay in place until its end. */
void gw_lock_wait_begin(struct gw_lock_wait *w, const struct gw_stmt *s);
/* May also be called without gw_lock_wait_begin. */
void gw_lock_wait_end(struct gw_lock_wait *w, bool acquired);

#endif
