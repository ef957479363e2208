/* CREATE and ALTER EVENT TRIGGER. gateway/routine/event.h fires them. */
#include <ctype.h>

#include "gateway/commands/define/kinds.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "sql/ast/event_tag.h"
#include "sql/routine/callee.h"

static struct err *
read_tag(
    struct arena *a, enum cl_event event, const char *written, struct str *out)
{
	char *tag = arena_strdup(a, written);
	enum sql_tag_events events;

	for (char *c = tag; *c; c++)
		*c = (char)toupper((unsigned char)*c);
	*out = str_c(tag);
	events = sql_tag_events(tag);
	if (events == SQL_TAG_UNKNOWN && event != CL_TABLE_REWRITE)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "filter value \"%s\" not recognized for filter variable "
		    "\"tag\"",
		    written);
	if (events <
	    (event == CL_TABLE_REWRITE ? SQL_TAG_REWRITES : SQL_TAG_FIRES))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "event triggers are not supported for %s", written);
	return NULL;
}

static struct err *
read_filter(struct arena *a, const struct sql_option *filter,
    struct cl_event_trigger *t)
{
	struct str *tags;

	if (strcmp(filter->name, "tag") != 0)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "unrecognized filter variable \"%s\"", filter->name);
	if (t->n_tags)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "filter variable \"tag\" specified more than once");
	if (filter->list.n > CL_EVENT_TAGS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "an event trigger can have at most %u tags",
		    CL_EVENT_TAGS_MAX);
	t->n_tags = filter->list.n;
	t->tags = tags = NEW_N(a, struct str, t->n_tags);
	for (uint32_t i = 0; i < t->n_tags; i++)
		TRY(read_tag(a, t->event,
		    sql_option_word(filter->list.items[i]), &tags[i]));
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct cl_event_trigger *t = arg;
	struct cl_object o = {.kind = CL_EVENT_TRIGGER, .u.event_trigger = *t};

	if (cl_find_name(ch->catalog, o.kind, t->database, t->name))
		return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
		    "event trigger \"%.*s\" already exists", STR_FMT(t->name));
	o.id = o.u.event_trigger.id = cl_ddl_ids(ch->ddl, 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static struct err *
create(struct gw_portal *p, const struct sql_define *d)
{
	struct cl_event_trigger t = {.database = p->env.database,
	    .owner = gw_session_info(p->session).role,
	    .name = str_c(d->objects->name.name),
	    .enabled = 'O'};
	struct arena *a = p->arena;
	struct sql_callee f;

	if (p->env.role)
		return err_hint(
		    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			"permission denied to create event trigger \"%.*s\"",
			STR_FMT(t.name)),
		    "Must be superuser to create an event trigger.");
	if (strcmp(d->event, "login") == 0)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "event triggers on login are not supported");
	while (strcmp(d->event, cl_event_names[t.event]) != 0)
		if (++t.event == CL_EVENTS)
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "unrecognized event name \"%s\"", d->event);
	for (uint32_t i = 0; i < d->filters.n; i++)
		TRY(read_filter(a, &d->filters.items[i], &t));
	TRY(sql_callee_find(a, &p->env, &d->function, &f));
	if (f.result != EX_EVENT_TRIGGER || f.returns_set)
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "function %s must return type event_trigger",
		    gw_written_name(a, &d->function.name));
	t.routine = f.id.routine;
	return gw_change_run(&p->stmt, a, decide_create, &t);
}

static struct err *
decide_enable(struct gw_change *ch, void *arg)
{
	const struct cl_event_trigger *t = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, CL_EVENT_TRIGGER, t->id);
	struct cl_object o;

	if (!old)
		return cl_undefined(ch->arena, CL_EVENT_TRIGGER, t->name);
	o = *old;
	o.u.event_trigger.enabled = t->enabled;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
enable(struct gw_portal *p, const struct sql_define *d)
{
	const struct cl_object *o;
	struct cl_event_trigger t;

	TRY(gw_define_find(p, &o));
	t = o->u.event_trigger;
	t.enabled = (uint32_t)d->enabled;
	return gw_change_run(&p->stmt, p->arena, decide_enable, &t);
}

const struct gw_definable gw_event_triggers = {
    CL_EVENT_TRIGGER, gw_define_find_in_database, create, .alter = enable};
