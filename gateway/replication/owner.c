#include "gateway/replication/owner.h"

#include "gateway/lock/objlocks.h"
#include "gateway/worker/worker.h"

void
gw_owner_init(
    struct gw_owner *o, struct gw_worker *w, struct arena *a, uint32_t pid)
{
	*o = (struct gw_owner){.worker = w, .catalog = arena_new(a, "catalog")};
	gw_ops_init(&o->ops, w);
	for (int i = 0; pid && i < 4; i++)
		o->ops.session[CL_SESSION_PID_AT + i] =
		    (uint8_t)(pid >> (24 - 8 * i));
}

struct gw_stmt *
gw_owner_stmt(struct gw_owner *o)
{
	struct cl_catalog *now =
	    cl_catalog_ref(gw_catalog_now(o->worker->catalog));

	arena_reset(o->catalog);
	cl_catalog_keep(now, o->catalog);
	gw_stmt_begin(&o->stmt, o->worker, &o->ops, now, 0);
	return &o->stmt;
}

struct err *
gw_owner_catch_up(struct gw_owner *o, struct arena *a)
{
	if (!gw_catalog_confirm(
		o->worker->catalog, gw_owner_stmt(o)->deadline_us))
		return gw_stmt_unreached(
		    &o->stmt, a, "The catalog leader could not be reached.");
	(void)gw_owner_stmt(o);
	return NULL;
}

struct err *
gw_owner_try(
    struct gw_owner *o, struct arena *a, uint32_t object, bool *granted)
{
	const struct gw_object_request r = {
	    .lock = {CL_LOCK_ON_BIGINT, CL_EXCLUSIVE, CL_DB_TEMPLATE0, object},
	    .nowait = true,
	    .timeout_at_us = WORLD_FOREVER};

	return gw_objects_acquire(gw_owner_stmt(o), a, &r, granted);
}

struct err *
gw_owner_check(struct gw_owner *o, struct arena *a)
{
	if (!gw_objects_lost(o->ops.objects))
		return NULL;
	return ERR(a, ERRCODE_CONNECTION_FAILURE,
	    "the catalog leader did not renew the lock in time");
}

void
gw_owner_release(struct gw_owner *o)
{
	bool cancelled = fiber_cancelled(fiber_self());

	gw_objects_close(&o->ops);
	if (cancelled)
		fiber_cancel(fiber_self());
}
