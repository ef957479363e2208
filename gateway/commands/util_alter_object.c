/* ALTER ... RENAME TO, SET SCHEMA and OWNER TO. */
#include "cluster/catalog_kind.h"
#include "gateway/commands/access/role_commands.h"
#include "gateway/commands/database_locale.h"
#include "gateway/commands/ddl_define.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/commands/target.h"
#include "gateway/session/activity.h"
#include "gateway/worker/access.h"
#include "sql/bind/system.h"

/* Finds an object that the session owns.  ALTER TABLE takes any relation. */
static struct err *
find(struct gw_portal *p, enum sql_object kind, const struct sql_name *n,
    bool if_exists, struct gw_target *t)
{
	TRY(gw_target_is_relation(kind) ? gw_target_relation(p, n, if_exists, t)
					: gw_target_named(p, kind, n, t));
	if (!t->object)
		return NULL;
	TRY(gw_target_must_own(p, t));
	return gw_target_is_relation(kind) && kind != SQL_OBJ_TABLE
		   ? gw_target_check_kind(p, t, n->name, kind)
		   : NULL;
}

static bool
is_index(const struct gw_target *t)
{
	return t->part == GW_TARGET_KEY_INDEX || t->object->kind == CL_INDEX;
}

/* 0A000 for a sequence that a column owns: it goes where its table goes. */
static struct err *
check_unlinked(struct gw_portal *p, const struct cl_object *o, const char *text)
{
	const struct cl_table *t =
	    o->kind == CL_SEQUENCE
		? cl_catalog_table(p->env.catalog, o->u.sequence.table)
		: NULL;

	if (!t)
		return NULL;
	return err_detail(
	    ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED, "%s", text),
	    "Sequence \"%.*s\" is linked to table \"%.*s\".",
	    STR_FMT(o->u.sequence.name), STR_FMT(t->name));
}

/* ---- RENAME TO ---- */

static struct err *
rename_relation(struct gw_portal *p, const struct sql_rename *r)
{
	struct gw_rename_key key = {str_c(r->to)};
	struct gw_sequence_change sequence = {.rename = key.name};
	struct gw_target t;

	TRY(find(p, r->object == SQL_OBJ_INDEX ? SQL_OBJ_TABLE : r->object,
	    &r->name, r->if_exists, &t));
	if (!t.object)
		return NULL;
	if (!cl_id_is_temp(t.object->id))
		TRY(gw_may(&p->stmt, p->arena, CL_SCHEMA,
		    cl_object_parent_id(t.object), CL_CREATE));
	if (strcmp(r->name.name, r->to) == 0)
		return ERR(p->arena, ERRCODE_DUPLICATE_TABLE,
		    "relation \"%s\" already exists", r->to);
	if (t.part == GW_TARGET_KEY_INDEX)
		return gw_ddl_alter_table(&p->stmt, p->arena, t.object->id,
		    &(struct gw_alteration){&gw_alter_rename_key, &key}, 1);
	switch (t.object->kind) {
	case CL_INDEX:
		return gw_ddl_rename_index(
		    &p->stmt, p->arena, t.object->id, key.name);
	case CL_SEQUENCE:
		sequence.id = t.object->id;
		return gw_ddl_alter_sequence(&p->stmt, p->arena, &sequence);
	default:
		return gw_ddl_rename_relation(
		    &p->stmt, p->arena, &p->env, t.object, key.name);
	}
}

static struct err *
rename_schema(struct gw_portal *p, const struct sql_rename *r)
{
	struct gw_target t;

	TRY(find(p, r->object, &r->name, false, &t));
	TRY(gw_may(
	    &p->stmt, p->arena, CL_DATABASE, p->env.database, CL_CREATE));
	TRY(gw_check_schema_name(p->arena, r->to));
	return gw_ddl_rename(&p->stmt, p->arena, t.object, str_c(r->to));
}

static struct err *
rename_database(struct gw_portal *p, const struct sql_rename *r)
{
	struct gw_target t;

	TRY(find(p, r->object, &r->name, false, &t));
	if (gw_may_create_database(&p->stmt, p->arena))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied to rename database");
	if (t.object->id == p->env.database)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "current database cannot be renamed");
	if (!cl_find_name(p->env.catalog, CL_DATABASE, 0, str_c(r->to)))
		TRY(gw_activity_vacate(p->session, p->arena, t.object, false));
	return gw_ddl_rename(&p->stmt, p->arena, t.object, str_c(r->to));
}

struct err *
gw_util_rename_object(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_rename *r = &p->st->stmt->u.rename;

	switch (r->object) {
	case SQL_OBJ_SCHEMA:
		return rename_schema(p, r);
	case SQL_OBJ_DATABASE:
		return rename_database(p, r);
	case SQL_OBJ_ROLE:
		return gw_util_rename_role(p);
	default:
		return gw_target_is_relation(r->object) ? rename_relation(p, r)
							: gw_util_rename(s, p);
	}
}

/* ---- SET SCHEMA ---- */

static struct err *
set_schema(struct gw_portal *p, const struct sql_alter_object *ao,
    const struct gw_target *t)
{
	uint32_t to =
	    sql_schema_id(p->env.catalog, p->env.database, str_c(ao->to));

	if (is_index(t))
		return err_hint(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot change schema of index \"%s\"", ao->name.name),
		    "Change the schema of the table instead.");
	TRY(check_unlinked(
	    p, t->object, "cannot move an owned sequence into another schema"));
	if (cl_id_is_temp(t->object->id) || to == CL_SCHEMA_TEMP ||
	    strcmp(ao->to, "pg_temp") == 0)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot move objects into or out of temporary schemas");
	if (sql_schema_is_system(to))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for schema %s", ao->to);
	TRY(gw_creation_schema(p,
	    &(struct sql_name){.schema = ao->to, .name = ao->name.name}, false,
	    &to));
	return gw_ddl_set_schema(&p->stmt, p->arena, &p->env, t->object, to);
}

/* ---- OWNER TO ---- */

static struct err *
set_owner(struct gw_portal *p, const struct sql_alter_object *ao,
    const struct gw_target *t)
{
	uint32_t role;
	struct err *e;

	TRY(gw_new_owner(p, ao->to, ao->special, &role));
	if (role == cl_object_owner(p->env.catalog, t->object))
		return NULL;
	if (!is_index(t)) {
		TRY(check_unlinked(p, t->object,
		    arena_printf(p->arena,
			"cannot change owner of sequence \"%s\"",
			ao->name.name)));
		TRY(gw_may_give(p, t->object, role));
		return gw_ddl_set_owner(&p->stmt, p->arena, t->object, role);
	}
	e = err_hint(ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			 "cannot change owner of index \"%s\"", ao->name.name),
	    "Change the ownership of the index's table, instead.");
	e->severity = ERR_WARNING;
	gw_session_notice(p->session, e);
	return NULL;
}

static struct err *
alter_object(struct gw_portal *p, const struct sql_alter_object *ao)
{
	struct gw_target t;

	TRY(find(p, ao->object, &ao->name, ao->if_exists, &t));
	if (!t.object)
		return NULL;
	switch (ao->action) {
	case SQL_OBJECT_SCHEMA:
		return set_schema(p, ao, &t);
	case SQL_OBJECT_OWNER:
		return set_owner(p, ao, &t);
	case SQL_OBJECT_OPTIONS:
		return gw_alter_database(p, t.object->id, &ao->options);
	case SQL_OBJECT_REFRESH:
		return gw_refresh_database_locale(p, t.object->id);
	}
	UNREACHABLE();
}

struct err *
gw_util_alter_object(struct gw_session *s, struct gw_portal *p)
{
	(void)s;
	return alter_object(p, &p->st->stmt->u.alter_object);
}

static struct err *
set_sequence_persistence(struct gw_portal *p, const struct sql_alter_table *at)
{
	bool unlogged = at->cmds->kind == SQL_ALTER_SET_UNLOGGED;
	struct gw_sequence_change change = {.unlogged = &unlogged};
	struct gw_target t;

	TRY(find(p, at->object, &at->table, at->if_exists, &t));
	if (!t.object ||
	    !cl_has_level(p->env.catalog, CL_FEATURE_OBJECT_DETAILS))
		return NULL;
	change.id = t.object->id;
	if (cl_id_is_temp(change.id))
		return ERR(p->arena, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot change logged status of table \"%s\" because it is "
		    "temporary",
		    at->table.name);
	return gw_ddl_alter_sequence(&p->stmt, p->arena, &change);
}

struct err *
gw_util_alter_relation(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_table *at = &p->st->stmt->u.alter_table;

	if (at->object == SQL_OBJ_SEQUENCE && at->n_cmds == 1 &&
	    (at->cmds->kind == SQL_ALTER_SET_LOGGED ||
		at->cmds->kind == SQL_ALTER_SET_UNLOGGED))
		return set_sequence_persistence(p, at);
	if (at->n_cmds != 1 || at->cmds->kind != SQL_ALTER_OWNER)
		return at->object == SQL_OBJ_INDEX ? gw_util_alter_index(s, p)
						   : gw_util_alter(s, p);
	return alter_object(p, &(struct sql_alter_object){.object = at->object,
				   .action = SQL_OBJECT_OWNER,
				   .name = at->table,
				   .to = at->cmds->name,
				   .special = at->cmds->special,
				   .if_exists = at->if_exists});
}
