#include "gateway/routine/event.h"

#include "cluster/catalog_link.h"
#include "gateway/routine/invocation.h"
#include "gateway/schema/journal.h"
#include "gateway/system/objects.h"
#include "sql/ast/event_tag.h"

static bool
fires(const struct gw_portal *p, const struct cl_event_trigger *t)
{
	struct str tag = str_c(sql_tag(p->st->stmt));
	bool listed = !t->n_tags;

	if (strcmp(gw_setting_get(
		       gw_session_settings(p->session), "event_triggers"),
		"on") != 0)
		return false;
	if (t->enabled != 'A' && t->enabled != (p->env.replica ? 'R' : 'O'))
		return false;
	if (t->event == CL_TABLE_REWRITE &&
	    sql_tag_events(tag.p) != SQL_TAG_REWRITES)
		return false;
	if (t->event == CL_SQL_DROP && !str_has_prefix(tag, STR("DROP")) &&
	    !str_has_prefix(tag, STR("ALTER")))
		return false;
	for (uint32_t i = 0; i < t->n_tags; i++)
		listed |= str_eq(t->tags[i], tag);
	return listed;
}

/* Returns the trigger that follows `last` in the order of names, or NULL. */
static const struct cl_event_trigger *
next_trigger(const struct gw_portal *p, const struct cl_catalog *c,
    enum cl_event event, const struct cl_event_trigger *last)
{
	const struct cl_event_trigger *next = NULL;
	const struct cl_object *o;
	size_t at = 0;

	while (
	    (o = cl_linked(c, CL_LINK_EVENT_TRIGGERS, p->env.database, &at))) {
		const struct cl_event_trigger *t = &o->u.event_trigger;

		if (!o->unnamed && t->event == event &&
		    (!last || str_cmp(t->name, last->name) > 0) &&
		    (!next || str_cmp(t->name, next->name) < 0) && fires(p, t))
			next = t;
	}
	return next;
}

static bool
has_trigger(const struct gw_portal *p, enum cl_event event)
{
	return next_trigger(p, p->env.catalog, event, NULL) != NULL;
}

bool
gw_events_apply(const struct gw_portal *p)
{
	if (!cl_kind_count(p->env.catalog, CL_EVENT_TRIGGER) ||
	    !gw_utility_writes(p->st->stmt) || !sql_fires_events(p->st->stmt))
		return false;
	for (enum cl_event event = 0; event < CL_EVENTS; event++)
		if (has_trigger(p, event))
			return true;
	return false;
}

static const struct cl_catalog *
newest_catalog(struct gw_portal *p)
{
	return gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
}

/* A trigger's expressions read the catalog of the running statement. */
static struct err *
run_trigger(struct gw_portal *p, const struct cl_event_trigger *t,
    const struct gw_ddl_event *event)
{
	const struct val args[] = {
	    val_str(EX_TEXT, str_c(cl_event_names[event->event])),
	    val_str(EX_TEXT, str_c(sql_tag(p->st->stmt)))};
	struct gw_invocation in = {p->session, .event = event, .args = args};
	const struct cl_object *o;
	struct val unused;

	p->stmt.catalog = newest_catalog(p);
	o = cl_find(p->stmt.catalog, CL_ROUTINE, t->routine);
	if (!o) /* An earlier trigger has dropped this one. */
		return NULL;
	in.routine = &o->u.routine;
	return gw_invoke(&in, p->arena, &unused);
}

static struct err *
fire(struct gw_portal *p, const struct gw_ddl_event *event)
{
	const struct cl_catalog *planned = p->stmt.catalog,
				*c = newest_catalog(p);
	struct gw_journal *journal = p->stmt.ops->journal;
	const struct cl_event_trigger *t = NULL;
	struct err *e = NULL;

	p->stmt.ops->journal = NULL;
	while (!e && (t = next_trigger(p, c, event->event, t)))
		e = run_trigger(p, t, event);
	p->stmt.ops->journal = journal;
	p->stmt.catalog = planned;
	return e;
}

struct err *
gw_events_start(struct gw_portal *p)
{
	return fire(p, &(struct gw_ddl_event){.event = CL_COMMAND_START});
}

struct err *
gw_events_end(struct gw_portal *p, struct gw_journal *j)
{
	struct gw_ddl_event event = {.event = CL_SQL_DROP};

	TRY(gw_event_commands(p, j, &event.commands));
	if (has_trigger(p, CL_SQL_DROP))
		TRY(gw_event_drops(p, j, &event.dropped));
	if (event.dropped && event.dropped->n)
		TRY(fire(p, &event));
	event.event = CL_COMMAND_END;
	return fire(p, &event);
}

static struct str
definition_of(struct gw_portal *p, uint32_t table)
{
	const struct cl_object *o =
	    cl_find(gw_txn_catalog(p->session), CL_TABLE, table);
	struct buf b;

	buf_init(&b, p->arena);
	if (o)
		cl_object_encode(&b, o);
	return buf_view(&b);
}

struct err *
gw_events_rewrite(
    struct gw_portal *p, const struct cl_table *t, uint32_t reasons)
{
	const struct gw_ddl_event event = {
	    CL_TABLE_REWRITE, .table = cl_table_oid(t), .reasons = reasons};
	struct str before;

	if (!reasons || !p->stmt.ops->journal || t->partitioning.strategy ||
	    !has_trigger(p, CL_TABLE_REWRITE))
		return NULL;
	before = definition_of(p, t->id);
	TRY(fire(p, &event));
	if (str_eq(before, definition_of(p, t->id)))
		return NULL;
	return ERR(p->arena, ERRCODE_OBJECT_IN_USE,
	    "table \"%.*s\" was changed while its table_rewrite triggers ran",
	    STR_FMT(t->name));
}
