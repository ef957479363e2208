#include "gateway/session/descriptors.h"

#include "gateway/kv/snapshot.h"
#include "gateway/session/session_int.h"

#define DESCRIPTORS_MAX 1000000u

/* The client's statement has level 1, and a nested one the next level. */
struct slot {
	struct gw_descriptor d;
	uint64_t opened; /* gw_session.portals_made */
	uint32_t level;  /* of its newest undo record; 0: it has none */
};

/* A slot as it was when a running statement began. */
struct undo {
	uint32_t number, level;
	struct slot was;
};

struct gw_descriptors {
	struct arena *arena;
	struct slot *slots;
	uint32_t n, cap;
	uint32_t first_free; /* all slots below are open */
	struct undo *log;    /* ordered by level */
	uint32_t n_log, log_cap;
	struct gw_read_ahead ahead;
	uint64_t ahead_of; /* slot.opened */
};

/* ---- read views ---- */

static struct err *
take_snapshot(struct gw_session *s, struct arena *a,
    const struct gw_snapshot *like, struct gw_snapshot *snap)
{
	/* With these flags, the timestamp alone may miss a commit. */
	if (!like || !like->kept.stamp || like->open || like->capped ||
	    like->n_uncovered)
		return gw_snapshot_take(snap, s->stmt, a, 0);
	gw_snapshot_fix(snap, like->kept.stamp);
	snap->retention_us = like->retention_us;
	snap->confirmed = like->confirmed;
	return NULL;
}

struct err *
gw_read_view_new(struct gw_session *s, struct arena *a,
    const struct gw_portal *caller, bool newest, struct gw_portal **out)
{
	struct arena *own = arena_new(s->arena, "read view");
	struct gw_portal *p = NEW(own, struct gw_portal);
	bool of_block =
	    s->snapshot || gw_settings_derived(s->settings)->serializable;
	struct err *e = NULL;

	ASSERT(s->overlay && !(caller && newest));
	p->arena = own;
	p->stmt.consistency = CL_QUORUM;
	p->run = NEW(own, struct gw_portal_run);
	p->run->refs = 1;
	p->run->view = gw_overlay_now(s->overlay);
	gw_overlay_ref(s->overlay);
	arena_cleanup(own, gw_overlay_unref_ev, s->overlay);
	if ((newest || !of_block) && gw_snapshots_possible(s->w)) {
		p->run->snapshot = gw_snapshot_new(own, s->w);
		e = take_snapshot(s, a, caller ? caller->run->snapshot : NULL,
		    p->run->snapshot);
	}
	if (e)
		gw_read_view_unref(p);
	*out = e ? NULL : p;
	return e;
}

static void
view_ref(struct gw_portal *view)
{
	if (view)
		view->run->refs++;
}

void
gw_read_view_unref(struct gw_portal *view)
{
	if (!view || --view->run->refs)
		return;
	gw_snapshot_unref(view->run->snapshot);
	arena_free(view->arena);
}

/* ---- descriptors ---- */

static uint32_t
running_level(const struct gw_session *s)
{
	return s->nesting.portal->run->depth + 1u;
}

/* Must precede each change of a slot. */
static struct slot *
save(struct gw_session *s, uint32_t number)
{
	struct gw_descriptors *t = s->descriptors;
	struct slot *slot = &t->slots[number];
	uint32_t level = running_level(s);

	if (slot->level < level) {
		t->log = arena_more(
		    t->arena, t->log, t->n_log, &t->log_cap, sizeof *t->log);
		t->log[t->n_log++] = (struct undo){number, level, *slot};
		view_ref(slot->d.view);
		slot->level = level;
	}
	return slot;
}

struct err *
gw_descriptor_open(struct gw_session *s, struct arena *a,
    struct gw_descriptor d, int64_t *number)
{
	struct gw_descriptors *t = s->descriptors;
	struct slot *slot;

	ASSERT(s->txn == GW_TXN_BLOCK && d.object);
	if (!t) {
		struct arena *own = arena_new(s->arena, "descriptors");

		t = s->descriptors = NEW(own, struct gw_descriptors);
		t->arena = own;
		buf_init(&t->ahead.bytes, own);
	}
	while (t->first_free < t->n && t->slots[t->first_free].d.object)
		t->first_free++;
	if (t->first_free == DESCRIPTORS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "too many open large objects in one transaction");
	if (t->first_free == t->n) {
		t->slots = arena_more(
		    t->arena, t->slots, t->n, &t->cap, sizeof *t->slots);
		t->slots[t->n++] = (struct slot){0};
	}
	*number = t->first_free;
	slot = save(s, t->first_free);
	slot->d = d;
	slot->opened = ++s->portals_made;
	view_ref(d.view);
	return arena_check(a);
}

struct err *
gw_descriptor_get(struct gw_session *s, struct arena *a, int64_t number,
    struct gw_descriptor **out)
{
	const struct gw_descriptors *t = s->descriptors;

	if (!t || number < 0 || number >= t->n || !t->slots[number].d.object)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "invalid large-object descriptor: %d", (int)number);
	*out = &save(s, (uint32_t)number)->d;
	return NULL;
}

struct gw_read_ahead *
gw_descriptor_read_ahead(struct gw_session *s, struct gw_descriptor *d)
{
	struct gw_descriptors *t = s->descriptors;
	const uint64_t opened = CONTAINER(d, struct slot, d)->opened;

	ASSERT(d->view);
	if (t->ahead_of != opened)
		t->ahead.bytes.len = 0;
	t->ahead_of = opened;
	return &t->ahead;
}

void
gw_descriptor_close(struct gw_session *s, struct gw_descriptor *d)
{
	struct gw_descriptors *t = s->descriptors;
	uint32_t number = (uint32_t)(CONTAINER(d, struct slot, d) - t->slots);

	gw_read_view_unref(d->view);
	*d = (struct gw_descriptor){0};
	if (number < t->first_free)
		t->first_free = number;
}

void
gw_descriptors_close_object(struct gw_session *s, uint32_t object)
{
	for (uint32_t i = 0; s->descriptors && i < s->descriptors->n; i++)
		if (s->descriptors->slots[i].d.object == object)
			gw_descriptor_close(s, &save(s, i)->d);
}

void
gw_descriptors_close_newer(struct gw_session *s, uint64_t n)
{
	for (uint32_t i = 0; s->descriptors && i < s->descriptors->n; i++)
		if (s->descriptors->slots[i].opened > n)
			gw_descriptor_close(s, &save(s, i)->d);
}

void
gw_descriptors_rewind(struct gw_session *s)
{
	struct gw_descriptors *t = s->descriptors;

	while (
	    t && t->n_log && t->log[t->n_log - 1].level == running_level(s)) {
		const struct undo *u = &t->log[--t->n_log];

		gw_descriptor_close(s, &t->slots[u->number].d);
		t->slots[u->number] = u->was;
	}
}

/* The outer statement inherits the records of the slots that it has not saved
 * itself. So the log does not grow with the number of nested statements. */
void
gw_descriptors_statement_end(struct gw_session *s)
{
	struct gw_descriptors *t = s->descriptors;
	uint32_t outer = running_level(s) - 1, end;

	if (!t)
		return;
	end = t->n_log;
	while (t->n_log && t->log[t->n_log - 1].level > outer)
		t->n_log--;
	for (uint32_t i = t->n_log; i < end; i++) {
		struct undo u = t->log[i];

		t->slots[u.number].level = u.level = outer;
		if (u.was.level == outer)
			gw_read_view_unref(u.was.d.view);
		else
			t->log[t->n_log++] = u;
	}
}

void
gw_descriptors_end_txn(struct gw_session *s)
{
	struct gw_descriptors *t = s->descriptors;

	if (!t)
		return;
	for (uint32_t i = 0; i < t->n; i++)
		gw_read_view_unref(t->slots[i].d.view);
	for (uint32_t i = 0; i < t->n_log; i++)
		gw_read_view_unref(t->log[i].was.d.view);
	arena_free(t->arena);
	s->descriptors = NULL;
}
