#include "gateway/schema/rebind.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending_change.h"
#include "gateway/schema/users.h"
#include "gateway/worker/worker.h"

/* A temporary table can be created without the catalog leader. */
#define CONFIRM_US 2000000u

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

void
gw_rebind_give_way(const struct gw_stmt *s, const struct gw_user_wait *w)
{
	const struct gw_pending *p = s->pending;
	struct gw_rebind *r = p->rebind;

	if (!r || r->stmt != s || *r->spent || !r->undoable || p->moved ||
	    p->announced || p->block || !p->n_undo || !w->n)
		return;
	r->wanted = true;
	r->first = NEW(r->arena, struct gw_user_wait);
	*r->first = (struct gw_user_wait){.stmt = w->stmt,
	    .arena = r->arena,
	    .relations =
		arena_dup(r->arena, w->relations, w->n * sizeof *w->relations),
	    .n = w->n};
}

struct err *
gw_rebind_await_users(const struct gw_rebind *r)
{
	return r->first ? gw_users_await(r->first) : NULL;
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

static struct gw_change
change_now(struct gw_stmt *s, struct arena *a)
{
	return (struct gw_change){.stmt = s,
	    .arena = a,
	    .own = a,
	    .stored = gw_catalog_now(s->worker->catalog),
	    .base = gw_view_now(s->view, s->worker)};
}

bool
gw_rebind_left_unheld(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	const struct gw_change ch = change_now(s, a);

	return gw_pending_in_block(s) && gw_pending_awaits_users(s) &&
	       !is_own(&ch, id);
}

/* A change of a view or a type takes no lock, so only its hold shows it. */
static struct err *
await_definition(struct gw_change *ch, uint32_t id)
{
	struct cl_hold h;

	if (!cl_hold_read(ch->own, cl_find(ch->stored, CL_HOLD, id), &h) ||
	    h.minor)
		return NULL;
	return gw_rebind_await(ch, cl_hold_blocker(&h));
}

struct err *
gw_rebind_lock(struct gw_stmt *s, struct arena *a, const struct cl_object *o,
    enum cl_table_mode mode)
{
	struct gw_change ch = change_now(s, a);
	struct comparing c = {.ch = &ch};
	uint64_t until_us;

	if (is_own(&ch, o->id))
		return NULL;
	if (o->kind == CL_TABLE && !mutate("definition_unlocked"))
		TRY(gw_table_lock_at_manager(s, a, &o->u.table, mode));
	until_us = world_mono_us(s->worker->world) + CONFIRM_US;
	(void)gw_catalog_confirm(s->worker->catalog,
	    until_us < s->deadline_us ? until_us : s->deadline_us);
	ch = change_now(s, a);
	if (o->kind != CL_TABLE)
		TRY(await_definition(&ch, o->id));
	ch = change_now(s, a);
	compare(&c, o);
	return c.differs && can_restart(&ch) && s->pending->rebind->undoable
		   ? restart(&ch)
		   : NULL;
}

/* A hold keeps new dependents away unless it is minor. Children change without
 * the statement's noticing, since it looks them up in later steps. */
static bool
has_new_dependent(const struct gw_change *ch, const struct gw_claim *claim)
{
	const struct cl_object *on =
	    cl_find(ch->base, claim->after->kind, claim->after->id);
	struct gw_dependencies all;
	struct cl_hold h;

	if (!on || !claim->changed || claim->minor ||
	    (on->kind != CL_TABLE && on->kind != CL_TYPE) ||
	    (cl_hold_read(ch->own, cl_find(ch->stored, CL_HOLD, on->id), &h) &&
		!h.minor))
		return false;
	all = gw_dependents(ch->own, ch->base, on);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct gw_dependency *d = &all.items[i];
		const struct cl_object *now = d->object, *then;

		if (is_own(ch, now->id) ||
		    (now->kind == CL_TABLE && !d->type && !d->in_sql))
			continue;
		then = cl_find(ch->stmt->catalog, now->kind, now->id);
		if (!then || is_redefined(then, now))
			return true;
	}
	return false;
}

/* Returns the object as the statement has bound it, or NULL. A step that finds
 * a table by its OID may have got one that another session has rewritten. */
static const struct cl_object *
as_bound(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *then =
	    cl_find(ch->stmt->catalog, o->kind, o->id);
	const struct cl_object *now = cl_find(ch->base, CL_TABLE, o->id);

	if (then || !now || now->unnamed || is_own(ch, o->id))
		return then;
	return cl_relation_by_oid(ch->stmt->catalog, cl_object_oid(now));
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

		compare(&c, as_bound(ch, o));
		if (!c.only_names)
			cl_each_need(o, compare_need, &c);
		if (!c.only_names || s->pending->rebind->undoable)
			c.differs |= has_new_dependent(ch, &claims->items[i]);
	}
	return c.differs ? restart(ch) : NULL;
}
