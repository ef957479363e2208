#include "gateway/system/information_schema/standard.h"

#include "cluster/catalog_link.h"
#include "gateway/system/acl.h"

struct walk {
	struct gw_fill *f;
	const char *kinds;
	gw_class_fn *fn;
	bool all;            /* every relation counts */
	uint32_t privileges; /* one of these counts, and so does ownership */
};

static bool
is_shown(const struct walk *w, const struct gw_class *c)
{
	const struct sql_env *env = w->f->env;
	struct cl_securable s;

	if (w->all || c->kind == 'c' || gw_acts_for(env, c->owner))
		return true;
	s = gw_class_securable(w->f->scratch, env, c);
	return (cl_securable_rights(&s, env->role) |
		   cl_any_column_rights(&s, env->role)) &
	       w->privileges;
}

static struct err *
visit(const struct walk *w, struct gw_class c)
{
	/* The standard has no materialized views. */
	if (c.table && c.table->query &&
	    w->f->system->schema == SQL_SCHEMA_INFORMATION)
		return NULL;
	if (!c.kind || !strchr(w->kinds, c.kind) || !is_shown(w, &c))
		return NULL;
	return w->fn(w->f, &c);
}

static struct err *
visit_object(const struct walk *w, const struct cl_object *o)
{
	return o ? visit(w, gw_class_of_object(w->f->env, o)) : NULL;
}

static struct err *
walk_classes(const struct walk *w, const char *key)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_VIEW, CL_SEQUENCE, CL_TYPE};
	struct gw_fill *f = w->f;
	struct str name = STR_NONE;
	bool keyed = key && gw_key_name(f, key, &name);
	struct gw_candidates list;
	const struct gw_system *s;
	const struct cl_object *o;

	if (keyed)
		list = gw_with_name(f, name);
	else if (gw_key_name(f, "constraint_name", &name))
		list = gw_tables_with_constraint(f, name);
	else if (gw_key_name(f, "table_name", &name))
		list = gw_tables_around(f, gw_with_name(f, name));
	else if (f->schemas && w->all && !key)
		list = gw_tables_around(f, gw_in_database(f));
	else
		list = gw_in_database(f);
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0;
		     strchr(w->kinds, "rvSc"[i]) &&
		     (o = gw_next_candidate(&list, kinds[i], &at));)
			TRY(visit_object(w, o));
	for (size_t i = 0; (s = gw_system_at(i)); i++)
		if (s->schema && gw_wants_schema(f, s->schema) &&
		    gw_system_as(s, f->env->postgres) &&
		    (!f->key || str_eq(name, str_c(s->def->name))))
			TRY(visit(
			    w, gw_class_of(f->arena, f->env, s->def->oid)));
	return NULL;
}

struct err *
gw_each_relation(
    struct gw_fill *f, const char *kinds, const char *key, gw_class_fn *fn)
{
	return walk_classes(&(struct walk){f, kinds, fn, true, 0}, key);
}

struct err *
gw_each_usable_relation(
    struct gw_fill *f, const char *kinds, const char *key, gw_class_fn *fn)
{
	return walk_classes(
	    &(struct walk){f, kinds, fn, false, CL_PRIVILEGES}, key);
}

struct err *
gw_each_table_with(
    struct gw_fill *f, uint32_t privileges, const char *key, gw_class_fn *fn)
{
	return walk_classes(&(struct walk){f, "r", fn, false, privileges}, key);
}

/* Lists all domains, or those of the only schema that the query needs. */
static const struct cl_object *
next_domain(const struct gw_fill *f, size_t *at)
{
	const struct cl_object *first = NULL, *o;

	if (f->n_schemas != 1)
		return cl_linked(f->catalog, CL_LINK_DOMAINS, 0, at);
	while (!first &&
	       (o = cl_linked(f->catalog, CL_LINK_CHILDREN, *f->schemas, at)))
		if (o->kind == CL_TYPE && o->u.type.form == CL_DOMAIN)
			first = o;
	return first;
}

const struct cl_object *
gw_each_domain(struct gw_fill *f, size_t *at)
{
	const struct cl_object *o;

	while ((o = next_domain(f, at))) {
		const struct cl_object *schema =
		    cl_find(f->catalog, CL_SCHEMA, o->u.type.schema);

		if (!o->unnamed && schema &&
		    (gw_acts_for(f->env, o->u.type.owner) ||
			cl_may(f->catalog, f->env->role, CL_TYPE, o->id,
			    CL_USAGE)) &&
		    schema->u.schema.database == f->env->database)
			break;
	}
	return o;
}

void
gw_set_name(struct gw_fill *f, const char *const columns[3], uint32_t schema,
    struct str name)
{
	gw_set_str(f, columns[0], f->env->ex->database);
	gw_set_str(f, columns[1], sql_schema_name(f->catalog, schema));
	gw_set_str(f, columns[2], name);
}

void
gw_set_yes(struct gw_fill *f, const char *column, bool yes)
{
	gw_set_text(f, column, yes ? "YES" : "NO");
}

void
gw_set_digits(struct gw_fill *f, const char *column, int64_t number)
{
	if (gw_wants(f, column))
		gw_set_text(f, column,
		    arena_printf(f->scratch, "%lld", (long long)number));
}
