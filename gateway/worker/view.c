#include "gateway/worker/view.h"

#include "gateway/worker/worker.h"

static void
forget(void *arg)
{
	struct gw_view *v = arg;

	cl_catalog_unref(v->cached.view);
	cl_catalog_unref(v->cached.stored);
	v->cached = (struct cl_derived){0};
}

static struct cl_catalog *
advance(
    struct gw_view *v, const struct gw_view *from, struct cl_catalog *stored)
{
	struct cl_catalog *next;

	if (v->cached.stored == stored && v->cached.txn == v->txn)
		return v->cached.view;
	next = cl_pending_view_from(&from->cached, stored, v->txn);
	forget(v);
	v->cached = (struct cl_derived){next, cl_catalog_ref(stored), v->txn};
	return next;
}

struct gw_view *
gw_view_new(struct arena *a)
{
	struct gw_view *v = NEW(a, struct gw_view);

	arena_cleanup(a, forget, v);
	return v;
}

struct cl_catalog *
gw_view_now(struct gw_view *v, const struct gw_worker *w)
{
	struct cl_catalog *stored = gw_catalog_now(w->catalog), *shared;

	if (!v)
		return stored;
	if (!cl_pending_any(stored)) {
		forget(v);
		forget(w->view);
		return stored;
	}
	if (v->txn && v->cached.txn == v->txn)
		return advance(v, v, stored);
	if (v != w->view)
		forget(v);
	/* A new transaction starts from the view that the others share. */
	shared = advance(w->view, w->view, stored);
	return v->txn ? advance(v, w->view, stored) : shared;
}

enum access { LOCKING, WRITING, REMOVING_KEYS, REFERRING };

static bool
forbids(const struct cl_hold *h, enum access what)
{
	if (h->passive)
		return (h->keeps_keys && what == REMOVING_KEYS) ||
		       (h->awaits_parent && what == REFERRING);
	return !h->exposed && (what != LOCKING || !h->lockable);
}

static uint32_t
holder_against(const struct gw_view *v, const struct gw_worker *w,
    struct arena *a, uint32_t table, enum access what)
{
	const struct cl_object *o =
	    cl_find(gw_catalog_now(w->catalog), CL_HOLD, table);
	struct arena *own;
	struct cl_hold h;
	bool held;

	if (!o || !v)
		return 0;
	own = arena_new(a, "hold");
	held = cl_hold_read(own, o, &h) && h.txn != v->txn && forbids(&h, what);
	arena_free(own);
	return held ? h.txn : 0;
}

uint32_t
gw_view_holder(const struct gw_view *v, const struct gw_worker *w,
    struct arena *a, uint32_t table)
{
	return holder_against(v, w, a, table, WRITING);
}

bool
gw_view_bars_locks(
    const struct gw_view *v, const struct gw_worker *w, uint32_t table)
{
	return holder_against(v, w, w->world->arena, table, LOCKING) != 0;
}

bool
gw_view_bars_removal(
    const struct gw_view *v, const struct gw_worker *w, uint32_t table)
{
	return holder_against(v, w, w->world->arena, table, REMOVING_KEYS) != 0;
}

static struct err *
check_access(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    enum access what)
{
	uint32_t table = t->index ? t->index->table : t->id;

	if (!holder_against(s->view, s->worker, a, table, what))
		return NULL;
	s->view->blocker =
	    cl_blocker_at(gw_catalog_now(s->worker->catalog), table);
	s->stale = true;
	return err_hint(
	    ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		"table \"%.*s\" is being changed by another transaction",
		STR_FMT(t->name)),
	    "Retry the statement.");
}

struct err *
gw_view_may_write(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	return check_access(s, a, t, WRITING);
}

struct err *
gw_view_may_remove(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	return check_access(s, a, t, REMOVING_KEYS);
}

struct err *
gw_view_may_refer(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	return check_access(s, a, t, REFERRING);
}

struct cl_blocker
gw_view_take_blocker(struct gw_view *v)
{
	struct cl_blocker b = v->blocker;

	v->blocker = (struct cl_blocker){0};
	return b;
}
