#include "gateway/schema/event_log.h"

#include "base/utf8.h"
#include "cluster/catalog_kind.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/worker.h"
#include "sql/parse/redact.h"

#define OBJECTS_MAX 512u /* bytes */
#define NAME_BYTES  128u
#define HEAD_BYTES  40u /* at most, of an event's numbers and lengths */
/* With the keys of CL_EVENTS_KEPT events, this fits one log entry. */
#define LIST_BYTES_MAX (2u << 20)
#define ELLIPSIS       "..."

struct gw_queued_event {
	struct cl_logged_event event;
	uint32_t mark;
	int64_t number; /* if it was written ahead of the commit; else 0 */
};

/* Returns valid UTF-8 of at most `max` bytes, in `a`. */
static struct str
shortened(struct arena *a, struct str text, size_t max)
{
	char *s = text.len <= max
		      ? arena_cstr(a, text)
		      : arena_printf(a, "%.*s" ELLIPSIS,
			    STR_FMT(utf8_clip(text, max - strlen(ELLIPSIS))));

	return utf8_repair(s, strlen(s));
}

static void
put_name(struct buf *b, const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *schema =
	    cl_kinds[o->kind].parent == CL_SCHEMA
		? cl_find(ch->base, CL_SCHEMA, cl_object_parent_id(o))
		: NULL;

	buf_printf(b, "%s ", o->kind == CL_MEMBER ? "node" : cl_object_noun(o));
	if (schema)
		buf_printf(b, "%.*s.", STR_FMT(schema->u.schema.name));
	buf_str(b, cl_object_label(o));
}

/* Whether a list that list_objects has made contains the name. */
static bool
is_listed(struct str list, struct str name)
{
	for (size_t at = 0; at + name.len <= list.len; at++) {
		struct str after = str_skip(list, at + name.len);

		if ((at == 0 || (at >= 2 && list.p[at - 2] == ',')) &&
		    str_has_prefix(str_skip(list, at), name) &&
		    (!after.len || after.p[0] == ','))
			return true;
	}
	return false;
}

/* Appends to `earlier` what the change touches. The order of the kinds puts
 * containers before their contents, and tables before their indexes. */
static struct str
list_objects(struct gw_change *ch, struct str earlier)
{
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(ch->ddl, &n);
	struct buf list, name;

	buf_init(&list, ch->own);
	buf_str(&list, earlier);
	CL_EACH_KIND (kind)
		for (size_t i = 0; i < n && list.len <= OBJECTS_MAX; i++) {
			const struct cl_object *o = changed[i];

			if (o->kind != kind || cl_id_is_temp(o->id))
				continue;
			if (o->deleted)
				o = cl_find(ch->base, kind, o->id);
			if (!o || !cl_object_label(o).len)
				continue;
			buf_init(&name, ch->own);
			put_name(&name, ch, o);
			if (is_listed(buf_view(&list), buf_view(&name)))
				continue;
			buf_printf(&list, "%s%s", list.len ? ", " : "",
			    buf_cstr(&name));
		}
	return buf_view(&list);
}

/* Returns the event as it is stored, in `a`. */
static struct cl_logged_event
complete(struct gw_change *ch, struct cl_logged_event e, struct arena *a)
{
	struct str *const names[] = {&e.command, &e.user, &e.role, &e.database,
	    &e.client, &e.application};
	struct buf text;

	buf_init(&text, ch->own);
	sql_redact(&text, e.statement, SQL_TEXT_VALID, CL_EVENT_TEXT_MAX);
	e.statement = shortened(a, buf_view(&text), CL_EVENT_TEXT_MAX);
	e.objects = shortened(a, list_objects(ch, STR("")), OBJECTS_MAX);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		*names[i] = shortened(a, *names[i], NAME_BYTES);
	return e;
}

static bool
changes_something(struct gw_change *ch)
{
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(ch->ddl, &n);

	while (n--)
		if (changed[n]->kind != CL_COUNTER &&
		    !cl_id_is_temp(changed[n]->id))
			return true;
	return false;
}

/* A change that is `apart` must not take the turn that an event needs. No
 * statement consists of such changes. */
static bool
is_due(struct gw_change *ch)
{
	const struct gw_command_event *x = ch->stmt->event;

	return x && !x->number && !x->queued && !ch->apart && !ch->unlogged &&
	       changes_something(ch);
}

/* ---- changes that take effect at once ---- */

int64_t
gw_event_attach(struct gw_change *ch, struct cl_ddl *d)
{
	struct cl_logged_event e;

	if (!is_due(ch))
		return 0;
	e = complete(ch, ch->stmt->event->what, ch->own);
	return cl_ddl_log(d, &e);
}

void
gw_event_applied(struct gw_change *ch, int64_t number)
{
	struct gw_command_event *x = ch->stmt->event;

	if (number)
		x->number = number;
	if (x && x->number && !ch->unlogged)
		x->changes++;
}

void
gw_event_withdraw(struct gw_change *ch)
{
	const struct gw_command_event *x = ch->stmt->event;

	if (x && x->number && x->changes == 1)
		cl_ddl_unlog(ch->ddl, x->number);
}

static struct err *
decide_event(struct gw_change *ch, void *arg)
{
	const struct gw_command_event *x = arg;
	struct cl_logged_event e = complete(ch, x->what, ch->own);

	ch->unchecked = true;
	(void)cl_ddl_log(ch->ddl, &e);
	return NULL;
}

struct err *
gw_event_write(const struct gw_stmt *s, struct arena *a)
{
	struct gw_chore chore;
	struct err *e;

	if (!gw_has_level(s, CL_FEATURE_EVENT_LOG) ||
	    cl_catalog_is_mirror(s->catalog))
		return NULL;
	gw_chore_begin(&chore, s->worker, s->ops, GW_CHORE_US);
	e = gw_change_run(&chore.stmt, chore.arena, decide_event, s->event);
	e = e ? err_copy(a, e) : NULL;
	gw_chore_end(&chore);
	return e;
}

/* ---- changes of a transaction ---- */

/* Adds the objects of a statement's later change to its event. */
static void
extend(struct gw_change *ch, struct cl_logged_event *e)
{
	struct str all;

	if (e->objects.len + strlen(ELLIPSIS) >= OBJECTS_MAX)
		return;
	all = list_objects(ch, e->objects);
	if (all.len > e->objects.len)
		e->objects =
		    shortened(ch->stmt->pending->undo_arena, all, OBJECTS_MAX);
}

/* Returns an upper bound of its size in a list. */
static size_t
bytes_of(const struct cl_logged_event *e)
{
	return HEAD_BYTES + e->objects.len + e->command.len + e->statement.len +
	       e->user.len + e->role.len + e->database.len + e->client.len +
	       e->application.len;
}

void
gw_event_queue(struct gw_change *ch, uint32_t mark)
{
	struct gw_pending *p = ch->stmt->pending;
	const struct gw_command_event *x = ch->stmt->event;
	struct cl_logged_event e;

	if (x && x->queued && x->place < p->n_events && !ch->apart &&
	    !ch->unlogged)
		extend(ch, &p->events[x->place].event);
	if (!is_due(ch) || !gw_has_level(ch->stmt, CL_FEATURE_EVENT_LOG))
		return;
	p->events = arena_more(p->undo_arena, p->events, p->n_events,
	    &p->events_cap, sizeof *p->events);
	ch->stmt->event->place = p->n_events;
	e = complete(ch, ch->stmt->event->what, p->undo_arena);
	p->events[p->n_events++] = (struct gw_queued_event){e, mark, 0};
	ch->stmt->event->queued = true;
}

void
gw_events_cut(struct gw_pending *p, uint32_t mark)
{
	while (p->n_events && p->events[p->n_events - 1].mark >= mark)
		p->n_events--;
}

/* The events from `first` up to `end` of a transaction. */
struct run {
	struct gw_queued_event *first, *end;
};

/* Returns the oldest events without a number that fit one log entry. */
static struct run
next_run(const struct gw_pending *p)
{
	struct gw_queued_event *end = p->events + p->n_events;
	struct run r = {p->events, NULL};
	size_t bytes = 0;

	while (r.first < end && r.first->number)
		r.first++;
	for (r.end = r.first; r.end < end && r.end - r.first < CL_EVENTS_KEPT;
	     r.end++) {
		bytes += bytes_of(&r.end->event);
		if (bytes > LIST_BYTES_MAX)
			break;
	}
	return r;
}

/* The log keeps only the newest events. So a transaction with more of them puts
 * those of category `ddl` first, where they displace none of the others. */
static void
put_ddl_first(struct gw_pending *p, struct arena *a)
{
	const struct gw_queued_event *old =
	    arena_dup(a, p->events, p->n_events * sizeof *old);
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->n_events; i++)
		if (old[i].event.category == CL_EVENT_DDL)
			p->events[n++] = old[i];
	for (uint32_t i = 0; i < p->n_events; i++)
		if (old[i].event.category != CL_EVENT_DDL)
			p->events[n++] = old[i];
}

static struct err *
decide_run(struct gw_change *ch, void *arg)
{
	const struct run *r = arg;

	ch->unchecked = true;
	for (struct gw_queued_event *x = r->first; x < r->end; x++)
		x->number = cl_ddl_log(ch->ddl, &x->event);
	return NULL;
}

static struct err *
decide_withdrawal(struct gw_change *ch, void *arg)
{
	const struct run *r = arg;

	ch->unchecked = true;
	for (const struct gw_queued_event *x = r->first; x < r->end; x++)
		cl_ddl_unlog(ch->ddl, x->number);
	return NULL;
}

static struct err *
change_log(const struct gw_pending *p, struct arena *a,
    struct err *(*decide)(struct gw_change *ch, void *arg), struct run r)
{
	struct gw_chore chore;
	struct err *e;

	gw_chore_begin(&chore, p->worker, p->ops, GW_CHORE_US);
	e = gw_change_run(&chore.stmt, chore.arena, decide, &r);
	e = e ? err_copy(a, e) : NULL;
	gw_chore_end(&chore);
	return e;
}

struct err *
gw_events_write_excess(struct gw_pending *p, struct arena *a)
{
	if (!p->n_events)
		return NULL;
	if (p->n_events > CL_EVENTS_KEPT && !p->events->number)
		put_ddl_first(p, a);
	for (struct run r; (r = next_run(p)).end < p->events + p->n_events;) {
		struct err *e = change_log(p, a, decide_run, r);

		if (!e)
			continue;
		/* Other events may have got these numbers. */
		while (r.first < r.end)
			r.first++->number = 0;
		return e;
	}
	return NULL;
}

void
gw_events_withdraw_excess(const struct gw_pending *p, struct arena *a)
{
	struct run r;

	if (!p->n_events || !p->events->number)
		return;
	r.end = next_run(p).first;
	r.first = r.end - p->events > CL_EVENTS_KEPT ? r.end - CL_EVENTS_KEPT
						     : p->events;
	(void)change_log(p, a, decide_withdrawal, r);
}

struct str
gw_events_encode(const struct gw_pending *p, struct arena *a)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < p->n_events; i++)
		if (!p->events[i].number)
			cl_event_put(&b, &p->events[i].event);
	ASSERT(b.len <= LIST_BYTES_MAX);
	return buf_view(&b);
}

void
gw_events_publish(struct cl_ddl *d, struct str list, cl_stamp committed)
{
	struct cl_logged_event e;

	for (struct cur c = cur_of(list); cl_event_read(&c, &e);) {
		e.committed = committed;
		(void)cl_ddl_log(d, &e);
	}
}
