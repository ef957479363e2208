#include "gateway/commands/define/define.h"

#include "gateway/commands/access/large_object.h"
#include "gateway/commands/define/kinds.h"
#include "gateway/commands/define/text_object.h"
#include "gateway/commands/table/alter.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"

static const struct gw_definable *const kinds[SQL_DEF_DROP_ONLY + 1] = {
    [SQL_DEF_OPERATOR] = &gw_operators,
    [SQL_DEF_CAST] = &gw_casts,
    [SQL_DEF_EVENT_TRIGGER] = &gw_event_triggers,
    [SQL_DEF_COLLATION] = &gw_collations,
    [SQL_DEF_TS_CONFIG] = &gw_ts_configs,
    [SQL_DEF_TS_DICTIONARY] = &gw_ts_dictionaries,
    [SQL_DEF_PUBLICATION] = &gw_publications,
    [SQL_DEF_SUBSCRIPTION] = &gw_subscriptions,
    [SQL_DEF_DROP_ONLY] = &gw_absent_kinds,
};

static const struct gw_definable *
kind_of(const struct sql_define *d)
{
	return kinds[d->kind < SQL_DEF_DROP_ONLY ? d->kind : SQL_DEF_DROP_ONLY];
}

const char *
gw_written_name(struct arena *a, const struct sql_name *n)
{
	return n->schema ? arena_printf(a, "%s.%s", n->schema, n->name)
			 : n->name;
}

struct err *
gw_define_find_in_database(struct gw_portal *p,
    const struct sql_define_object *name, const struct cl_object **out)
{
	enum cl_kind kind = kind_of(p->st->stmt->u.define)->kind;

	*out = cl_find_name(
	    p->env.catalog, kind, p->env.database, str_c(name->name.name));
	return *out ? NULL
		    : cl_undefined(p->arena, kind, str_c(name->name.name));
}

struct err *
gw_define_option_once(
    struct arena *a, const struct sql_options *options, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (strcmp(options->items[k].name, options->items[i].name) == 0)
			return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
					  "conflicting or redundant options"),
			    options->items[i].position);
	return NULL;
}

struct err *
gw_define_types(
    struct gw_portal *p, const struct sql_define_object *name, uint32_t out[2])
{
	out[0] = out[1] = 0;
	for (int i = 0; i < 2; i++) {
		struct sql_declared t;

		if (!name->types[i])
			continue;
		TRY(gw_without_position(
		    sql_type_find(p->arena, &p->env, name->types[i], &t)));
		out[i] = t.domain ? t.domain : t.type;
	}
	return NULL;
}

struct err *
gw_define_use_types(struct gw_portal *p, const uint32_t *types, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		TRY(gw_may_use_types(
		    p, &(struct cl_column){.domain = types[i]}, 1));
	return NULL;
}

const char *
gw_define_missing_type(
    struct gw_portal *p, const struct sql_typename *t, uint32_t oid)
{
	if (!p->st->stmt->u.define->if_exists)
		return ex_type_format(p->arena, oid, -1);
	return arena_printf(p->arena, "%s%s",
	    gw_written_name(p->arena, &t->name), t->dims ? "[]" : "");
}

struct err *
gw_define_built_in(struct gw_portal *p, const char *description)
{
	if (p->st->stmt->u.define->action == SQL_DEFINE_DROP)
		return ERR(p->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop %s because it is required by the database "
		    "system",
		    description);
	return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s is built in and cannot be changed", description);
}

static struct err *
find(struct gw_portal *p, const struct sql_define_object *name,
    const struct cl_object **out)
{
	const struct sql_define *d = p->st->stmt->u.define;
	const struct str schema = str_c(name->name.schema);
	const struct gw_definable *k = kind_of(d);
	const struct cl_object *parent;

	*out = NULL;
	if (schema.len &&
	    !sql_schema_id(p->env.catalog, p->env.database, schema))
		return cl_undefined(p->arena, CL_SCHEMA, schema);
	TRY(gw_without_position(k->find(p, name, out)));
	/* The owner of a schema may drop the objects in it. */
	parent = cl_object_parent(p->env.catalog, *out);
	if (d->action == SQL_DEFINE_DROP && parent &&
	    parent->kind == CL_SCHEMA && gw_target_owns(p, parent))
		return NULL;
	return k->must_own
		   ? k->must_own(p, *out)
		   : gw_target_must_own(p, &(struct gw_target){.object = *out});
}

struct err *
gw_define_find(struct gw_portal *p, const struct cl_object **out)
{
	return find(p, p->st->stmt->u.define->objects, out);
}

static bool
is_missing(const struct err *e)
{
	return err_is(e, ERRCODE_UNDEFINED_OBJECT) ||
	       err_is(e, ERRCODE_UNDEFINED_FUNCTION) ||
	       err_is(e, ERRCODE_UNDEFINED_TABLE) ||
	       err_is(e, ERRCODE_INVALID_SCHEMA_NAME);
}

static struct err *
drop(struct gw_portal *p, const struct sql_define *d)
{
	uint32_t *ids = NEW_N(p->arena, uint32_t, d->n_objects);
	struct str *names = NEW_N(p->arena, struct str, d->n_objects);
	struct err *cascaded = NULL;
	struct gw_drop what = {kind_of(d)->kind, &p->env, ids, names,
	    .if_exists = d->if_exists, .cascade = d->cascade,
	    .notice = &cascaded};

	for (uint32_t i = 0; i < d->n_objects; i++) {
		const struct cl_object *o;
		struct err *e = find(p, &d->objects[i], &o);

		if (e && d->if_exists && is_missing(e)) {
			gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
			    "%s, skipping", e->message);
			continue;
		}
		TRY(e);
		if (kind_of(d)->before_drop)
			TRY(kind_of(d)->before_drop(p, o));
		names[what.n] = cl_object_label(o);
		ids[what.n++] = o->id;
	}
	if (what.n)
		TRY(gw_drop_and_rebuild(p, what));
	if (cascaded)
		gw_session_notice(p->session, cascaded);
	return NULL;
}

static struct err *
set_owner(
    struct gw_portal *p, const struct sql_define *d, const struct cl_object *o)
{
	uint32_t role;

	TRY(gw_new_owner(p, d->text, d->special, &role));
	if (cl_kinds[o->kind].parent == CL_SCHEMA)
		TRY(gw_may_give(p, o, role));
	return gw_ddl_set_owner(&p->stmt, p->arena, o, role);
}

static struct err *
alter(struct gw_portal *p, const struct sql_define *d)
{
	const struct cl_object *o;

	TRY(gw_define_find(p, &o));
	switch (d->action) {
	case SQL_DEFINE_COMMENT:
		return gw_ddl_comment(&p->stmt, p->arena,
		    &(struct gw_target){.object = o}, str_c(d->text));
	case SQL_DEFINE_RENAME:
		if (cl_kinds[o->kind].parent == CL_SCHEMA &&
		    !cl_id_is_temp(o->id))
			TRY(gw_may(&p->stmt, p->arena, CL_SCHEMA,
			    cl_object_parent_id(o), CL_CREATE));
		return gw_ddl_rename(&p->stmt, p->arena, o, str_c(d->text));
	case SQL_DEFINE_SCHEMA:
		return gw_move_to_schema(p, o, d->text);
	default:
		return set_owner(p, d, o);
	}
}

struct err *
gw_util_define(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_define *d = p->st->stmt->u.define;
	const struct gw_definable *k = kind_of(d);

	if (d->kind == SQL_DEF_LARGE_OBJECT)
		return gw_lo_alter(p);
	ASSERT(k);
	switch (d->action) {
	case SQL_DEFINE_CREATE:
		TRY(gw_need_for(gw_session_worker(s), p->arena,
		    GW_NEED_DEFINED_OBJECT, d->tag));
		return k->create(p, d);
	case SQL_DEFINE_ALTER:
		return k->alter(p, d);
	case SQL_DEFINE_DROP:
		TRY(drop(p, d));
		return k->after_drop ? k->after_drop(p) : NULL;
	default:
		return alter(p, d);
	}
}
