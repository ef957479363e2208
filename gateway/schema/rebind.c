#include "gateway/schema/rebind.h"

#include "cluster/catalog_kind.h"
#include "cluster/hierarchy.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending_change.h"
#include "gateway/worker/worker.h"

struct comparing {
	const struct gw_change *ch;
	bool only_names, differs;
};

struct gw_rebind *
gw_rebind_enter(struct gw_pending *p, struct gw_rebind *r)
{
	struct gw_rebind *outer = p->rebind;

	p->rebind = r;
	return outer;
}

static bool
is_own(const struct gw_change *ch, uint32_t id)
{
	struct cl_hold h;

	return cl_id_is_temp(id) ||
	       (cl_hold_read(ch->own, cl_find(ch->stored, CL_HOLD, id), &h) &&
		   h.txn == ch->stmt->view->txn);
}

/* Writers may add columns to an open table all the time, but keep its version.
 */
static bool
is_redefined(const struct cl_object *then, const struct cl_object *now)
{
	if (then->kind == CL_TABLE && then->u.table.open)
		return now->u.table.version != then->u.table.version;
	return then->kind != CL_INDEX && now->stamp != then->stamp;
}

static void
compare(struct comparing *c, const struct cl_object *then)
{
	const struct cl_object *now;

	if (!then || is_own(c->ch, then->id) ||
	    !(cl_kinds[then->kind].is_relation || then->kind == CL_TYPE ||
		then->kind == CL_ROUTINE))
		return;
	now = cl_find(c->ch->base, then->kind, then->id);
	c->differs |= !now ||
		      cl_object_parent_id(now) != cl_object_parent_id(then) ||
		      !str_eq(cl_object_label(now), cl_object_label(then)) ||
		      (!c->only_names && is_redefined(then, now));
}

static void
compare_need(void *arg, const struct cl_need *need)
{
	struct comparing *c = arg;

	compare(c, gw_need_target(c->ch->stmt->catalog, need));
}

void
gw_rebind_note_final(const struct gw_stmt *s)
{
	if (s->pending && s->pending->rebind)
		s->pending->rebind->undoable = s->pending->rebind->only_helped =
		    false;
}

static bool
has_taken_step(const struct gw_stmt *s)
{
	return s->remains ||
	       (s->ops->changed_catalog && !s->pending->rebind->only_helped &&
		   !gw_pending_in_block(s));
}

struct err *
gw_rebind_await(struct gw_change *ch, struct cl_blocker by)
{
	struct gw_stmt *s = ch->stmt;
	struct gw_rebind *r =
	    s->pending ? gw_rebind_enter(s->pending, NULL) : NULL;
	bool unchanged = !s->ops->changed_catalog;
	struct err *e = gw_pending_await(s, ch->arena, by);

	if (r) {
		r->only_helped |= unchanged && s->ops->changed_catalog;
		(void)gw_rebind_enter(s->pending, r);
	}
	return e;
}

static bool
can_restart(const struct gw_change *ch)
{
	const struct gw_stmt *s = ch->stmt;
	const struct gw_pending *p = s->pending;
	const struct gw_rebind *r = p ? p->rebind : NULL;

	return r && r->stmt == s && !*r->spent && !ch->apart &&
	       (!has_taken_step(s) ||
		   (r->undoable && !p->moved && !p->announced)) &&
	       cl_catalog_version(s->catalog) < cl_catalog_version(ch->stored);
}

static struct err *
restart(struct gw_change *ch)
{
	ch->stmt->pending->rebind->wanted = true;
	return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
	    "a definition was changed while the statement ran");
}

struct err *
gw_rebind_failed(struct gw_change *ch, struct err *e)
{
	return can_restart(ch) && !has_taken_step(ch->stmt) ? restart(ch) : e;
}

struct err *
gw_rebind_unchanged(struct gw_change *ch, uint32_t table)
{
	const struct gw_stmt *s = ch->stmt;
	struct comparing c = {.ch = ch, .only_names = true};

	if (!gw_pending_awaits_users(s))
		return NULL;
	if (gw_view_holder(s->view, s->worker, ch->own, table)) {
		TRY(gw_rebind_await(ch,
		    cl_blocker_at(gw_catalog_now(s->worker->catalog), table)));
		ch->waited = true;
		return ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
		    "the table has just been changed");
	}
	if (can_restart(ch) && !has_taken_step(s))
		compare(&c, cl_find(s->catalog, CL_TABLE, table));
	return c.differs ? restart(ch) : NULL;
}

struct err *
gw_rebind_lock_unchanged(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, bool only)
{
	struct gw_change ch = {.stmt = s,
	    .arena = a,
	    .own = a,
	    .stored = gw_catalog_now(s->worker->catalog)};
	struct comparing c = {.ch = &ch};
	const struct cl_table **all = &t;
	uint32_t n = 1;

	if (!gw_pending_in_block(s) || !gw_pending_awaits_users(s) ||
	    is_own(&ch, t->id))
		return NULL;
	if (!only)
		all = cl_descendants(a, s->catalog, t, &n);
	for (uint32_t i = 0; i < n; i++)
		TRY(gw_table_lock(s, a, all[i], CL_MAINTENANCE, false));
	(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
	ch.stored = gw_catalog_now(s->worker->catalog);
	ch.base = gw_view_now(s->view, s->worker);
	for (uint32_t i = 0; i < n; i++)
		compare(&c, cl_find(s->catalog, CL_TABLE, all[i]->id));
	return c.differs && can_restart(&ch) && s->pending->rebind->undoable
		   ? restart(&ch)
		   : NULL;
}

/* DROP and TRUNCATE rely only on names. Later steps of a statement read the
 * definitions again, and keep their work if only a needed object is renamed. */
struct err *
gw_rebind_check(struct gw_change *ch, const struct gw_claims *claims)
{
	const struct gw_stmt *s = ch->stmt;
	struct comparing c = {.ch = ch};

	if (!can_restart(ch))
		return NULL;
	c.only_names = map_count(claims->dropped) > 0 || has_taken_step(s);
	for (uint32_t i = 0; i < claims->n && !c.differs; i++) {
		const struct cl_object *o = claims->items[i].after;

		compare(&c, cl_find(s->catalog, o->kind, o->id));
		if (!c.only_names)
			cl_each_need(o, compare_need, &c);
	}
	return c.differs ? restart(ch) : NULL;
}
