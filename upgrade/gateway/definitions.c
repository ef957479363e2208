/* Converts the stored definitions of one schema that an earlier release has
 * written (doc/internals/stored-definitions.md). */
#include "base/log.h"
#include "cluster/catalog_kind.h"
#include "gateway/schema/change.h"
#include "gateway/session/portal.h"
#include "sql/define/definition.h"
#include "sql/print/print_object.h"
#include "upgrade/catalog/convert.h"
#include "upgrade/gateway/upgrade.h"

/* One change binds so many objects, and stays well within a log entry. */
#define BATCH_OBJECTS 100u
#define BATCH_BYTES   (1u << 20)

struct position {
	uint32_t kind;
	size_t at;
};

struct conversion {
	struct gw_portal *portal;
	struct str schema;
	struct position done, next; /* before and after the running batch */
};

static struct err *
in_use(struct gw_change *ch)
{
	return ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
	    "an open transaction has changed definitions");
}

static void
report(struct gw_change *ch, const struct cl_object *o, const struct err *e)
{
	ex_upgrade_log(ch->own, ch->ddl, ch->catalog,
	    cl_definition_subject(ch->catalog, o),
	    arena_printf(ch->own, "a definition of %s no longer binds (%s)",
		sql_describe_object(ch->own, ch->catalog, NULL, o),
		e->sqlstate));
	LOG(ch->stmt->worker->world, LOG_WARN, "upgrade", "invalid_definition",
	    "object=%u see=skaidb.events", o->id);
}

/* The meaning stays, so a table keeps its version and its writers go on. */
static struct err *
convert_object(struct gw_change *ch, const struct sql_env *env,
    const struct cl_object *old)
{
	struct arena *a = arena_new(ch->own, "definitions");
	struct cl_object *o = cl_object_copy(a, old);
	bool changed = false;

	for (const struct cl_definition *d = cl_definitions(a, o); d;
	     d = d->next) {
		const struct cl_stored_sql was = cl_definition_sql(d);
		struct err *e = sql_definition_convert(a, env, d);

		if (e && gw_upgrade_may_retry(e))
			return err_copy(ch->arena, e);
		if (e)
			report(ch, old, e);
		changed |= *d->n_references != was.n_references ||
			   !str_eq(*d->text, was.text);
	}
	if (changed)
		cl_ddl_replace(ch->ddl, o);
	arena_free(a);
	return NULL;
}

static bool
is_in_schema(struct gw_change *ch, const struct cl_object *o, uint32_t schema)
{
	const struct cl_object *subject = cl_definition_subject(ch->catalog, o);

	return subject && cl_kinds[subject->kind].parent == CL_SCHEMA &&
	       cl_object_parent_id(subject) == schema;
}

/* Converts objects from x->next on, until the batch is full. */
static struct err *
convert_some(struct gw_change *ch, struct conversion *x, uint32_t schema)
{
	struct sql_env env = x->portal->env;
	uint32_t n = 0;

	env.catalog = ch->catalog;
	while (x->next.kind <= CL_KIND_MAX && n < BATCH_OBJECTS &&
	       cl_ddl_bytes(ch->ddl) < BATCH_BYTES) {
		const struct cl_object *o = cl_each(
		    ch->catalog, (enum cl_kind)x->next.kind, &x->next.at);

		if (!o)
			x->next = (struct position){x->next.kind + 1, 0};
		if (!o || !is_in_schema(ch, o, schema) ||
		    !cl_definitions(ch->own, o))
			continue;
		/* Its transaction would publish the unconverted form. */
		if (cl_find(ch->stored, CL_HOLD, o->id))
			return in_use(ch);
		TRY(gw_stmt_breathe(ch->stmt, ch->arena));
		TRY(convert_object(ch, &env, o));
		n++;
	}
	return NULL;
}

static struct err *
decide_batch(struct gw_change *ch, void *arg)
{
	struct conversion *x = arg;
	const struct cl_object *old = cl_find_name(
	    ch->catalog, CL_SCHEMA, x->portal->env.database, x->schema);
	struct cl_object schema;

	if (!old || cl_find(ch->stored, CL_HOLD, old->id))
		return in_use(ch);
	ch->unchecked = ch->unlogged = true;
	x->next = x->done;
	TRY(convert_some(ch, x, old->id));
	schema = *old;
	schema.u.schema.unbound = x->next.kind <= CL_KIND_MAX;
	cl_ddl_replace(ch->ddl, &schema);
	return NULL;
}

struct err *
gw_upgrade_definitions(struct gw_portal *p, struct str schema)
{
	struct conversion x = {p, schema, .done.kind = CL_TABLE};

	p->ex.routines = NULL; /* no user's code runs as a superuser */
	for (; x.done.kind <= CL_KIND_MAX; x.done = x.next) {
		gw_stmt_progress(&p->stmt);
		TRY(gw_change_run(&p->stmt, p->arena, decide_batch, &x));
	}
	return NULL;
}
