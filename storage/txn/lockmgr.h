/* The lock manager for table locks and advisory locks.  It runs on the catalog
 * leader and keeps the locks in memory, under one lease per session.  A new
 * leader restores them from the log (lock_log.h).
 * See doc/internals/locking.md. */
#ifndef STORAGE_TXN_LOCKMGR_H
#define STORAGE_TXN_LOCKMGR_H

#include "cluster/locks.h"
#include "storage/runtime/node_int.h"

struct st_lockmgr;
struct st_blockers;
struct st_lock_owner;
struct st_lock_listing;

struct st_lockmgr *st_lockmgr_new(struct st_node *n);
/* Serves OBJECTS_LOCK, in a fiber.  An error means a malformed request. */
struct err *st_lockmgr_serve(struct st_node *n, struct arena *a,
    const struct cl_objects_lock *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_objects_locked *out);
/* Serves BARRIERS_GET, in a fiber. */
void st_lockmgr_barriers(struct st_node *n, struct arena *a,
    const struct cl_barriers_get *m, uint64_t deadline_us,
    struct cl_barriers *out);
/* Expires leases, and clears the mark when no lock relies on it.  In a fiber.
 */
void st_lockmgr_sweep(struct st_node *n);
/* Ends the waits at a node that is stopping. */
void st_lockmgr_dismiss(struct st_node *n);
/* Logs the last releases, so that the next leader does not wait for them. */
void st_lockmgr_stop(struct st_node *n);

/* Adds the sessions that this session waits for. */
void st_lockmgr_blockers(
    struct st_node *n, const struct st_lock_owner *of, struct st_blockers *out);
typedef void st_waiter_fn(
    void *arg, const struct st_lock_owner *of, const struct st_blockers *b);
void st_lockmgr_each_waiter(struct st_node *n, st_waiter_fn *fn, void *arg);
/* Lets the session's waiting request pass its queue, or step back. */
void st_lockmgr_end_wait(struct st_node *n, const struct cl_wait_end *end);
void st_lockmgr_list(struct st_node *n, struct st_lock_listing *out);

#endif
