#include "gateway/session/session_locks.h"

#include "gateway/lock/rowlocks.h"
#include "gateway/session/activity.h"
#include "gateway/session/session_int.h"

void
gw_session_locks_open(struct gw_session *s)
{
	for (int i = 0; i < 4; i++)
		s->ops.session[CL_SESSION_PID_AT + i] =
		    (uint8_t)(s->pid >> (24 - 8 * i));
}

static void
terminate(void *arg)
{
	gw_activity_terminate(gw_session_of(arg), ERRCODE_CONNECTION_FAILURE,
	    "terminating connection because its locks could not be renewed",
	    "The catalog leader did not confirm the session's advisory and "
	    "table locks in time, so other sessions may hold them now.");
}

struct err *
gw_session_locks_begin(struct gw_session *s, struct arena *a, const char *what)
{
	if (!s->stmt)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s cannot be used in this context", what);
	if (cl_catalog_is_mirror(gw_catalog_now(s->w->catalog)))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not supported on a witness", what);
	TRY(gw_need_for(s->w, a, GW_NEED_OBJECT_LOCK, what));
	gw_objects_on_loss(gw_objects_of(s->stmt), terminate, s);
	return NULL;
}

struct err *
gw_session_advisory_lock(struct gw_session *s, struct arena *a,
    struct gw_object_request *r, bool *granted)
{
	struct gw_rowlocks *locks;

	TRY(gw_session_locks_begin(s, a, "an advisory lock"));
	/* This also gives a statement outside a block an age, by which deadlock
	 * detection chooses its victim. */
	locks = s->locks ? s->locks : gw_rowlocks_of(s->stmt);
	if (!locks)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "advisory locks cannot be used in this context");
	if (r->for_transaction)
		gw_rowlocks_use_objects(locks, s->ops.objects);
	/* Statements release row locks back to savepoints of their own, which
	 * must not affect an advisory lock. */
	if (s->n_savepoints)
		r->savepoint =
		    LIST_ENTRY(s->savepoints.prev, struct gw_savepoint, link)
			->locks;
	r->timeout_at_us = gw_lock_timeout_at(s->stmt);
	TRY(gw_objects_acquire(s->stmt, a, r, granted));
	if (*granted && !r->for_transaction && s->nesting.portal)
		gw_objects_count(
		    s->ops.objects, s->nesting.portal->run->depth, &r->lock, 1);
	return NULL;
}

bool
gw_session_advisory_unlock(
    struct gw_session *s, const struct cl_object_lock *lock)
{
	const struct gw_portal *p = s->nesting.portal;

	return p ? gw_objects_unlock_at(s->ops.objects, p->run->depth, lock)
		 : gw_objects_unlock(s->ops.objects, lock);
}

void
gw_session_advisory_unlock_all(struct gw_session *s)
{
	gw_objects_unlock_all(s->ops.objects);
}
