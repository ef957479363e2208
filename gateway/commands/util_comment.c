/* COMMENT ON. */
#include "gateway/commands/access/role_commands.h"
#include "gateway/commands/define/define.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/commands/target.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/worker/access.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"

/* A composite type counts as a relation here. */
static struct err *
find_column(
    struct gw_portal *p, const struct sql_comment *c, struct gw_target *t)
{
	struct err *e = gw_target_relation(p, &c->name, false, t);

	if (e && (gw_target_named(p, SQL_OBJ_TYPE, &c->name, t) ||
		     t->object->u.type.form != CL_COMPOSITE))
		return e;
	TRY(gw_target_must_own(p, t));
	if (t->part != GW_TARGET_WHOLE || t->object->kind == CL_INDEX ||
	    t->object->kind == CL_SEQUENCE)
		return err_detail(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot set comment on relation \"%s\"", c->name.name),
		    "This operation is not supported for %s.",
		    t->object->kind == CL_SEQUENCE ? "sequences" : "indexes");
	t->part = GW_TARGET_COLUMN;
	t->name = str_c(c->part);
	if (cl_object_column(t->object, t->name))
		return NULL;
	return ERR(p->arena, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" of relation \"%s\" does not exist", c->part,
	    gw_written_name(p->arena, &c->name));
}

static struct err *
find_domain_check(
    struct gw_portal *p, const struct sql_comment *c, struct gw_target *t)
{
	const struct cl_type *domain;

	TRY(gw_target_named(p, SQL_OBJ_TYPE, &c->name, t));
	domain = &t->object->u.type;
	t->part = GW_TARGET_CHECK;
	t->name = str_c(c->part);
	if (gw_checks_find(domain->checks, domain->n_checks, t->name))
		return NULL;
	return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
	    "constraint \"%s\" for domain %s does not exist", c->part,
	    gw_written_name(p->arena, &c->name));
}

static struct err *
find_constraint(
    struct gw_portal *p, const struct sql_comment *c, struct gw_target *t)
{
	const struct cl_object *o;

	TRY(gw_target_relation(p, &c->name, false, t));
	o = t->part == GW_TARGET_WHOLE && t->object->kind == CL_TABLE
		? t->object
		: NULL;
	TRY(gw_must_own(&p->stmt, p->arena,
	    cl_object_owner(p->env.catalog, t->object), "relation",
	    str_c(c->name.name)));
	if (o && gw_target_constraint(p->env.catalog, o, str_c(c->part), t))
		return NULL;
	*t = (struct gw_target){
	    .object = o, .part = GW_TARGET_CHECK, .name = str_c(c->part)};
	if (o && p->env.postgres >= 18 &&
	    gw_not_null_named(
		gw_not_nulls_of(p->arena, p->env.catalog, &o->u.table),
		t->name))
		return NULL;
	return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
	    "constraint \"%s\" for table \"%s\" does not exist", c->part,
	    c->name.name);
}

/* An array, row or multirange type is a part of the object that it is derived
 * from. */
static struct err *
find_type(struct gw_portal *p, const struct sql_comment *c, struct gw_target *t)
{
	const struct sql_typename name = {.name = c->name, .dims = c->array};
	const struct cl_object *o;
	struct sql_declared found;
	uint32_t oid;

	TRY(gw_without_position(
	    sql_type_find(p->arena, &p->env, &name, &found)));
	oid = found.domain ? found.domain : found.type;
	o = sql_builtin_type_object(oid) ? NULL
					 : sql_type_object(p->env.catalog, oid);
	for (enum cl_derived_type d = 0; o && d < CL_DERIVED_TYPES; d++) {
		if (sql_derived_type(o, d) != oid)
			continue;
		*t = (struct gw_target){
		    .object = o, .part = GW_TARGET_TYPE, .derived = d};
		return gw_must_own(&p->stmt, p->arena,
		    cl_object_stored_owner(o), "type",
		    str_c(ex_type_format(p->arena, oid & ~EX_USER_ARRAY, -1)));
	}
	return gw_target_named(p, SQL_OBJ_TYPE, &c->name, t);
}

static struct err *
may_comment_role(struct gw_portal *p, const struct cl_role *role)
{
	const struct cl_object *self =
	    cl_find(p->env.catalog, CL_ROLE, gw_session_info(p->session).role);

	if (gw_role_rules_17(p))
		return gw_role_may_manage(p->arena, p->env.catalog,
		    gw_session_info(p->session).role, role, "comment on");
	if (gw_session_info(p->session).superuser ||
	    (!role->superuser && self && self->u.role.createrole))
		return NULL;
	return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE, "%s",
	    role->superuser ? "must be superuser"
			    : "must have CREATEROLE privilege");
}

static struct err *
find(struct gw_portal *p, const struct sql_comment *c, struct gw_target *t)
{
	switch (c->object) {
	case SQL_OBJ_COLUMN:
		return find_column(p, c, t);
	case SQL_OBJ_CONSTRAINT:
		return c->of_domain ? find_domain_check(p, c, t)
				    : find_constraint(p, c, t);
	case SQL_OBJ_TYPE:
		return find_type(p, c, t);
	case SQL_OBJ_DOMAIN:
		TRY(find_type(p, c, t));
		if (t->part == GW_TARGET_WHOLE &&
		    t->object->u.type.form == CL_DOMAIN)
			return NULL;
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s%s\" is not a domain",
		    gw_written_name(p->arena, &c->name), c->array ? "[]" : "");
	case SQL_OBJ_TABLE:
	case SQL_OBJ_INDEX:
	case SQL_OBJ_VIEW:
	case SQL_OBJ_MATERIALIZED_VIEW:
	case SQL_OBJ_SEQUENCE:
		TRY(gw_target_relation(p, &c->name, false, t));
		TRY(gw_target_check_kind(p, t, c->name.name, c->object));
		return gw_target_must_own(p, t);
	default:
		TRY(gw_target_named(p, c->object, &c->name, t));
		return c->object == SQL_OBJ_ROLE
			   ? may_comment_role(p, &t->object->u.role)
			   : gw_target_must_own(p, t);
	}
}

/* The lookups read their statement from the portal, so they get a copy of it.
 */
struct err *
gw_comment_target(
    struct gw_portal *p, const struct sql_stmt *comment, struct gw_target *t)
{
	struct gw_statement st = *p->st;
	struct gw_portal reading = *p;

	st.stmt = comment;
	reading.st = &st;
	*t = (struct gw_target){.part = GW_TARGET_WHOLE};
	if (comment->kind == SQL_STMT_COMMENT)
		return find(&reading, &comment->u.comment, t);
	if (comment->kind == SQL_STMT_DEFINE)
		return gw_define_find(&reading, &t->object);
	ASSERT(comment->kind == SQL_STMT_ALTER_FUNCTION);
	TRY(gw_routine_find(&reading, comment->u.routine->signatures,
	    comment->u.routine->word, &t->object));
	return gw_target_must_own(p, t);
}

struct err *
gw_util_comment(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_comment *c = &p->st->stmt->u.comment;
	struct gw_target t;
	struct err *e = find(p, c, &t);

	/* A dump may be restored into a database of another name. */
	if (e && c->object == SQL_OBJ_DATABASE &&
	    err_is(e, ERRCODE_INVALID_CATALOG_NAME)) {
		e = gw_session_missing(
		    s, p->arena, e, cl_catalog_version(p->env.catalog));
		if (!e)
			return find(p, c, &t); /* the caller tries again */
		if (!err_is(e, ERRCODE_INVALID_CATALOG_NAME))
			return e;
		gw_session_warn(s, p->arena, e->sqlstate, "%s", e->message);
		return NULL;
	}
	/* Dumps of older PostgreSQL versions repeat this comment. */
	if (c->object == SQL_OBJ_EXTENSION &&
	    err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED)) {
		gw_session_warn(s, p->arena, ERRCODE_WARNING,
		    "comments on built-in extensions are not stored");
		return NULL;
	}
	TRY(e);
	if (t.part == GW_TARGET_TYPE || t.object->kind == CL_TRIGGER)
		TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_COMMENT));
	return gw_ddl_comment(&p->stmt, p->arena, &t, str_c(c->text));
}
