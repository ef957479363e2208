/* Finds a SERIALIZABLE writer's conflict before its COMMIT, as a best effort.
 * The workers of a gateway share a ring of the keys that such transactions have
 * committed. A read that may cover one of them is repeated. The ring is only a
 * hint, and may lack any write. See doc/internals/serializable.md. */
#ifndef GATEWAY_TXN_DOOMED_H
#define GATEWAY_TXN_DOOMED_H

#include "gateway/txn/reads.h"

/* Lives in `a`. Several threads may use it. */
struct gw_committed_keys *gw_committed_keys_new(struct arena *a);
/* Adds a sample of a committed write set to the worker's ring. */
void gw_committed_keys_add(struct gw_worker *w, struct gw_overlay_view v);

/* The state of one session. */
struct gw_doom_watch;

/* Starts a transaction. Creates *watch in `a` if it is NULL. */
void gw_doom_begin(
    struct gw_doom_watch **watch, struct arena *a, struct gw_worker *w);
/* Ends the backoff, because a COMMIT has failed with a conflict. */
void gw_doom_missed(struct gw_doom_watch *watch);

struct gw_doom_check {
	const struct gw_stmt *stmt;
	struct gw_reads *reads;    /* with their snapshot */
	struct gw_overlay *writes; /* no savepoint can undo them */
};
/* Returns true only if COMMIT would fail now. May yield. */
bool gw_is_doomed(struct gw_doom_watch *watch, struct arena *a,
    const struct gw_doom_check *c);

#endif
