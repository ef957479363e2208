#include "gateway/worker/view.h"

#include "cluster/pending.h"
#include "gateway/worker/worker.h"

static void
forget(void *arg)
{
	struct gw_view *v = arg;

	cl_catalog_unref(v->shown);
	cl_catalog_unref(v->stored);
	v->shown = v->stored = NULL;
}

struct gw_view *
gw_view_new(struct arena *a)
{
	struct gw_view *v = NEW(a, struct gw_view);

	arena_cleanup(a, forget, v);
	return v;
}

struct cl_catalog *
gw_view_now(struct gw_view *v, struct gw_worker *w)
{
	struct cl_catalog *stored = gw_catalog_now(w->catalog);

	if (!v)
		return stored;
	if (!cl_pending_any(stored)) {
		forget(v);
		forget(w->view);
		return stored;
	}
	if (!v->txn)
		v = w->view;
	if (v->stored != stored || v->shown_txn != v->txn) {
		forget(v);
		v->stored = cl_catalog_ref(stored);
		v->shown = cl_pending_view(stored, v->txn);
		v->shown_txn = v->txn;
	}
	return v->shown;
}

struct err *
gw_view_may_write(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct cl_object *o = cl_find(gw_catalog_now(s->worker->catalog),
	    CL_HOLD, t->index ? t->index->table : t->id);
	struct arena *own;
	struct cl_hold h;
	bool held;

	if (!o || !s->view)
		return NULL;
	own = arena_new(a, "hold");
	held = cl_hold_read(own, o, &h) && !h.exposed && !h.passive &&
	       h.txn != s->view->txn;
	arena_free(own);
	if (!held)
		return NULL;
	s->view->blocker = h.txn;
	s->stale = true;
	return err_hint(
	    ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		"table \"%.*s\" is being changed by another transaction",
		STR_FMT(t->name)),
	    "Retry the statement.");
}
