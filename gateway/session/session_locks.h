/* What a session does about its table and advisory locks. */
#ifndef GATEWAY_SESSION_SESSION_LOCKS_H
#define GATEWAY_SESSION_SESSION_LOCKS_H

#include "gateway/lock/objlocks.h"

struct gw_session;

/* Puts the backend pid into the session's id, where the nodes find it for
 * pg_locks.  Call it before the first statement. */
void gw_session_locks_open(struct gw_session *s);
/* Prepares the running statement for taking a lock that ends the session if it
 * is lost.  `what` names the feature in errors. */
struct err *gw_session_locks_begin(
    struct gw_session *s, struct arena *a, const char *what);
/* Acquires an advisory lock; see gw_objects_acquire. */
struct err *gw_session_advisory_lock(struct gw_session *s, struct arena *a,
    struct gw_object_request *r, bool *granted);
/* Returns false if the session does not hold the lock. */
bool gw_session_advisory_unlock(
    struct gw_session *s, const struct cl_object_lock *lock);
void gw_session_advisory_unlock_all(struct gw_session *s);

#endif
