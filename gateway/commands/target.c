#include "gateway/commands/target.h"

#include "cluster/acl.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "cluster/roles.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/session/identity.h"
#include "gateway/worker/access.h"
#include "sql/access/need.h"
#include "sql/bind/large_object.h"
#include "sql/bind/system.h"

/* DROP, COMMENT, RENAME and OWNER TO find their object by this table. */
static const enum cl_kind kinds[SQL_OBJ_OTHER + 1] = {
    [SQL_OBJ_TABLE] = CL_TABLE,
    [SQL_OBJ_MATERIALIZED_VIEW] = CL_TABLE,
    [SQL_OBJ_INDEX] = CL_INDEX,
    [SQL_OBJ_VIEW] = CL_VIEW,
    [SQL_OBJ_SEQUENCE] = CL_SEQUENCE,
    [SQL_OBJ_TYPE] = CL_TYPE,
    [SQL_OBJ_DOMAIN] = CL_TYPE,
    [SQL_OBJ_SCHEMA] = CL_SCHEMA,
    [SQL_OBJ_DATABASE] = CL_DATABASE,
    [SQL_OBJ_ROLE] = CL_ROLE,
    [SQL_OBJ_EXTENSION] = CL_EXTENSION,
};

enum cl_kind
gw_target_kind(enum sql_object kind)
{
	return kinds[kind];
}

const char *
gw_target_noun(enum sql_object kind)
{
	return kind == SQL_OBJ_MATERIALIZED_VIEW ? "materialized view"
						 : cl_kind_name(kinds[kind]);
}

/* ---- relations ---- */

static const struct cl_object *
table_of_key(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each_with_inner_name(c, schema, name, &at)))
		if (o->kind == CL_TABLE && o->u.table.schema == schema &&
		    cl_table_has_key(&o->u.table) &&
		    str_eq(o->u.table.pkey_name, name))
			return o;
	return NULL;
}

/* The table whose primary key the name means; NULL if it means something else.
 */
static const struct cl_object *
find_key(const struct sql_env *env, const struct sql_name *n)
{
	struct sql_schemas path;
	const struct cl_object *o = NULL;
	struct str name = str_c(n->name);

	path = sql_schemas_for(env, n->schema);
	for (uint32_t i = 0; i < path.n && !o; i++) {
		if (cl_find_relation(
			env->catalog, sql_schema_at(&path, i), name))
			break;
		o = table_of_key(env->catalog, sql_schema_at(&path, i), name);
	}
	return o;
}

struct err *
gw_target_relation(struct gw_portal *p, const struct sql_name *n,
    bool if_exists, struct gw_target *out)
{
	TRY(sql_check_database(p->arena, &p->env, n));
	*out = (struct gw_target){
	    .object = find_key(&p->env, n), .part = GW_TARGET_KEY_INDEX};
	if (out->object)
		return sql_require_schema(
		    p->arena, &p->env, out->object->u.table.schema);
	out->part = GW_TARGET_WHOLE;
	/* These commands have reported the schema in every release, whatever
	 * the compatibility level. */
	if (n->schema && !if_exists &&
	    !sql_schema_id(p->env.catalog, p->env.database, str_c(n->schema)) &&
	    !cl_find_name(p->env.catalog, CL_DATABASE, 0, str_c(n->schema)))
		return ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%s\" does not exist", n->schema);
	return gw_util_find(p, n, if_exists, &out->object);
}

struct err *
gw_target_check_kind(struct gw_portal *p, const struct gw_target *t,
    const char *name, enum sql_object kind)
{
	ASSERT(gw_target_is_relation(kind));
	if (kinds[kind] ==
		(t->part == GW_TARGET_KEY_INDEX ? CL_INDEX : t->object->kind) &&
	    gw_is_matview(t->object) == (kind == SQL_OBJ_MATERIALIZED_VIEW))
		return NULL;
	return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE, "\"%s\" is not %s %s",
	    name, kind == SQL_OBJ_INDEX ? "an" : "a", gw_target_noun(kind));
}

bool
gw_target_constraint(const struct cl_catalog *c, const struct cl_object *table,
    struct str name, struct gw_target *out)
{
	const struct cl_table *t = &table->u.table;
	const struct cl_object *o = cl_find_name(c, CL_FOREIGN, t->id, name);

	*out = (struct gw_target){
	    .object = o, .part = GW_TARGET_WHOLE, .name = name};
	if (o)
		return true;
	o = cl_find_relation(c, t->schema, name);
	*out = (struct gw_target){
	    .object = o, .part = GW_TARGET_CONSTRAINT, .name = name};
	if (o && o->kind == CL_INDEX && o->u.index.table == t->id &&
	    o->u.index.constraint)
		return true;
	out->object = cl_find_name(c, CL_TRIGGER, cl_object_oid(table), name);
	if (out->object && out->object->u.trigger.constraint)
		return true;
	*out = (struct gw_target){
	    .object = table, .part = GW_TARGET_CHECK, .name = name};
	if (gw_checks_find(t->checks, t->n_checks, name))
		return true;
	out->part = GW_TARGET_KEY;
	return cl_table_has_key(t) && str_eq(t->pkey_name, name);
}

/* ---- other objects ---- */

static bool
is_built_in(const struct gw_portal *p, enum sql_object kind, const char *name)
{
	uint32_t schema =
	    sql_schema_id(p->env.catalog, p->env.database, str_c(name));

	if (kind == SQL_OBJ_EXTENSION)
		return strcmp(name, "plpgsql") == 0;
	return kind == SQL_OBJ_SCHEMA &&
	       (sql_schema_is_system(schema) || schema == CL_SCHEMA_TEMP);
}

struct err *
gw_target_named(struct gw_portal *p, enum sql_object kind,
    const struct sql_name *n, struct gw_target *out)
{
	enum cl_kind parent = cl_kinds[kinds[kind]].parent;

	*out = (struct gw_target){.part = GW_TARGET_WHOLE};
	if (kind == SQL_OBJ_TYPE || kind == SQL_OBJ_DOMAIN)
		return gw_find_own_type(
		    p, n, kind == SQL_OBJ_DOMAIN, &out->object);
	ASSERT(kinds[kind] && (!parent || parent == CL_DATABASE));
	out->object = cl_find_name(p->env.catalog, kinds[kind],
	    parent ? p->env.database : 0, str_c(n->name));
	if (out->object && !cl_id_is_temp(out->object->id) &&
	    !sql_schema_is_hidden(out->object))
		return NULL;
	if (is_built_in(p, kind, n->name))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s \"%s\" is built in and cannot be changed",
		    cl_kind_name(kinds[kind]), n->name);
	return cl_undefined(p->arena, kinds[kind], str_c(n->name));
}

/* ---- privileges ---- */

/* A schema without an ACL also belongs to the owner of its database. */
bool
gw_target_owns(const struct gw_portal *p, const struct cl_object *o)
{
	const struct gw_stmt *s = &p->stmt;
	uint32_t database = p->env.database;

	return gw_owns(s, database, cl_object_owner(p->env.catalog, o)) ||
	       (o->kind == CL_SCHEMA && !o->u.schema.acl.len &&
		   gw_owns(s, o->u.schema.database, CL_ROLE_DATABASE_OWNER));
}

bool
gw_has_maintain(const struct gw_portal *p, const struct cl_table *t)
{
	return cl_may(
		   p->env.catalog, p->env.role, CL_TABLE, t->id, CL_MAINTAIN) ||
	       (gw_owns(&p->stmt, t->database, t->owner) &&
		   (p->env.postgres < 17 ||
		       cl_acl_owner_maintains(t->acl, t->owner)));
}

struct err *
gw_target_must_maintain(struct gw_portal *p, const struct gw_target *t)
{
	const struct cl_object *o = t->object;
	const struct cl_table *table =
	    o->kind == CL_TABLE ? &o->u.table
	    : o->kind == CL_INDEX
		? cl_catalog_table(p->env.catalog, o->u.index.table)
		: NULL;
	struct err *e;

	if (table && gw_has_maintain(p, table))
		return NULL;
	e = gw_target_must_own(p, t);
	if (!e && table && p->env.postgres >= 17)
		return cl_require(p->arena, p->env.catalog, p->env.role,
		    CL_TABLE, table->id, CL_MAINTAIN);
	if (e && p->env.postgres >= 17)
		e->message = arena_printf(p->arena, "permission denied for %s",
		    e->message + strlen("must be owner of "));
	return e;
}

struct err *
gw_target_must_own(struct gw_portal *p, const struct gw_target *t)
{
	const struct cl_object *o = t->object;
	bool key = t->part == GW_TARGET_KEY_INDEX;

	if (gw_target_owns(p, o))
		return NULL;
	return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be owner of %s %.*s", key ? "index" : cl_object_noun(o),
	    STR_FMT(key ? o->u.table.pkey_name : cl_object_label(o)));
}

struct err *
gw_new_owner(
    struct gw_portal *p, const char *name, bool special, uint32_t *role)
{
	const struct gw_session *s = p->session;
	struct gw_target t;

	*role = gw_session_info(s).role;
	if (special && (!name || strcmp(name, "session_user") != 0))
		return NULL;
	if (special)
		name = arena_cstr(p->arena, gw_identity_session_user(s));
	TRY(gw_target_named(
	    p, SQL_OBJ_ROLE, &(struct sql_name){.name = name}, &t));
	*role = t.object->id;
	if (cl_role_may_become(
		p->env.catalog, p->env.database, p->env.role, *role))
		return NULL;
	return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be %s \"%s\"",
	    p->env.postgres >= 17 ? "able to SET ROLE" : "member of role",
	    name);
}

struct err *
gw_may_give(struct gw_portal *p, const struct cl_object *o, uint32_t owner)
{
	struct str name;
	uint32_t parent;

	if (!p->env.role || !cl_object_name(o, &parent, &name))
		return NULL;
	if (o->kind == CL_SCHEMA)
		return gw_may(
		    &p->stmt, p->arena, CL_DATABASE, parent, CL_CREATE);
	if (o->kind == CL_DATABASE)
		return gw_may_create_database(&p->stmt, p->arena)
			   ? ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				 "permission denied to change owner of "
				 "database")
			   : NULL;
	return parent == CL_SCHEMA_TEMP
		   ? NULL
		   : cl_require(p->arena, p->env.catalog, owner, CL_SCHEMA,
			 parent, CL_CREATE);
}

struct err *
gw_check_schema_name(struct arena *a, const char *name)
{
	if (strcmp(name, "information_schema") == 0)
		return ERR(a, ERRCODE_DUPLICATE_SCHEMA,
		    "schema \"%s\" already exists", name);
	if (strcmp(name, "skaidb") != 0 && strncmp(name, "pg_", 3) != 0)
		return NULL;
	return err_detail(ERR(a, ERRCODE_RESERVED_NAME,
			      "unacceptable schema name \"%s\"", name),
	    "The schema \"skaidb\" and the prefix \"pg_\" are reserved for "
	    "system schemas.");
}

void
gw_touch_relation(struct gw_change *ch, const struct cl_object *relation)
{
	struct cl_object o =
	    *cl_ddl_find(ch->ddl, relation->kind, relation->id);

	if (o.kind == CL_TABLE)
		o.u.table.version++;
	cl_ddl_replace(ch->ddl, &o);
}
