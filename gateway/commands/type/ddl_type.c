/* Types and domains: creating and changing them. */
#include "gateway/commands/ddl_define.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "sql/bind/user_type.h"

/* ---- CREATE ---- */

static struct err *
type_name_free(struct gw_change *ch, uint32_t schema, struct str name)
{
	if (!sql_type_in_schema(ch->catalog, schema, name))
		return NULL;
	return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
	    "type \"%.*s\" already exists", STR_FMT(name));
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	const struct cl_type *t = arg;
	struct cl_object o = {.kind = CL_TYPE, .u.type = *t};

	TRY(type_name_free(ch, t->schema, t->name));
	if (t->form == CL_COMPOSITE && gw_name_taken(ch, t->schema, t->name))
		return gw_taken_error(ch, t->name);
	o.id = o.u.type.id = cl_ddl_ids_in(ch->ddl, t->schema, 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	if (t->form == CL_RANGE)
		TRY(type_name_free(ch, t->schema, t->multirange));
	gw_grant_initial(ch, &o);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_create_type(
    struct gw_stmt *s, struct arena *a, const struct cl_type *type)
{
	struct cl_type copy = *type;

	return gw_change_run(s, a, decide_create, &copy);
}

/* ---- ALTER ---- */

bool
gw_column_has_domain(
    const struct cl_catalog *c, const struct cl_column *column, uint32_t id)
{
	const struct cl_object *o;

	for (uint32_t oid = column->domain;
	     !(oid & EX_USER_ARRAY) && (o = sql_type_object(c, oid));
	     oid = o->u.type.base.domain)
		if (o->id == id)
			return true;
	return false;
}

/* As in PostgreSQL, a domain that is stored inside arrays, records or ranges
 * takes only a check that is NOT VALID. */
static struct err *
raise_table(struct gw_change *ch, const struct cl_object *domain,
    const struct gw_dependency *d, bool not_valid)
{
	const struct cl_table *t = &d->object->u.table;
	const struct cl_object *now;
	struct cl_object raised;

	if (!not_valid && !gw_column_has_domain(
			      ch->catalog, &t->columns[d->index], domain->id))
		return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot alter type \"%.*s\" because column \"%.*s.%.*s\" "
		    "uses it",
		    STR_FMT(domain->u.type.name), STR_FMT(t->name),
		    STR_FMT(t->columns[d->index].name));
	now = cl_ddl_find(ch->ddl, CL_TABLE, t->id);
	raised = *now;
	raised.u.table.version = t->version + 1;
	cl_ddl_replace(ch->ddl, &raised);
	return NULL;
}

static struct err *
raise_tables(
    struct gw_change *ch, const struct cl_object *domain, bool not_valid)
{
	struct gw_depend_walk *w = gw_depend_walk(ch->own, ch->catalog, domain);
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w))) {
		if (!d->type || d->part == CL_SUB_DEFAULT ||
		    d->part == CL_SUB_CHECK)
			continue;
		/* The query of a materialized view stores no values. */
		if (d->object->kind == CL_TABLE && d->part != CL_SUB_COLUMN)
			continue;
		if (d->object->kind == CL_TABLE)
			TRY(raise_table(ch, domain, d, not_valid));
		gw_depend_follow(w, d->object);
	}
	return NULL;
}

static struct err *
decide_alter(struct gw_change *ch, void *arg)
{
	const struct gw_type_change *c = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_TYPE, c->id);
	struct cl_object o;
	struct err *e;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the type was dropped while the statement ran");
	o = *old;
	e = c->edit(ch->own, &o.u.type, c->arg);
	if (e)
		return err_copy(ch->arena, e);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return c->tables ? raise_tables(ch, old, c->not_valid) : NULL;
}

struct err *
gw_ddl_alter_type(
    struct gw_stmt *s, struct arena *a, const struct gw_type_change *change)
{
	struct gw_type_change c = *change;

	return gw_change_run(s, a, decide_alter, &c);
}
