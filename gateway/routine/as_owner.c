#include "gateway/routine/as_owner.h"

#include "cluster/catalog_kind.h"
#include "cluster/privilege.h"
#include "cluster/roles.h"
#include "expr/func.h"
#include "gateway/session/identity.h"
#include "gateway/session/nested.h"
#include "gateway/session/txn/txn_deferred.h"
#include "gateway/system/acl.h"
#include "sql/bind/system.h"

/* Gives an environment from gw_session_env the session's current role. It is
 * changed in place, because the executor and the table source point to it. */
static void
follow_role(struct gw_session *s, const struct sql_env *shared)
{
	struct sql_env *env = (struct sql_env *)(uintptr_t)shared;
	struct ex_env *ex = (struct ex_env *)(uintptr_t)env->ex;

	env->role = gw_session_info(s).superuser ? 0 : gw_session_info(s).role;
	env->skips_temp = gw_identity_context(s) & GW_FOR_MAINTAINER;
	gw_identity_renew_path(s, env);
	ex->user = gw_session_info(s).user;
	ex->schema = gw_identity_schema(s, env);
}

static struct err *
run_as(const struct sql_env *env, uint32_t owner, enum gw_context context,
    gw_owner_action *action, void *arg)
{
	struct gw_session *s = gw_session_of(env->ex->arg);
	uint32_t definer = gw_identity_set_definer(s, owner);
	unsigned outer = gw_identity_context(s);
	struct err *e;

	ASSERT(owner);
	gw_identity_set_context(s, outer | context);
	follow_role(s, env);
	e = action(arg);
	gw_identity_set_context(s, outer);
	(void)gw_identity_set_definer(s, definer);
	follow_role(s, env);
	return e;
}

struct err *
gw_cascade_as(const struct sql_env *env, uint32_t owner,
    gw_owner_action *action, void *arg)
{
	return run_as(env, owner, GW_IN_CASCADE, action, arg);
}

struct err *
gw_run_restricted(
    struct gw_portal *p, uint32_t owner, gw_owner_action *action, void *arg)
{
	return gw_run_restricted_in(&p->env, owner, action, arg);
}

struct err *
gw_run_restricted_in(
    struct sql_env *env, uint32_t owner, gw_owner_action *action, void *arg)
{
	struct gw_session *s = gw_session_of(env->ex->arg);
	const struct gw_setting_was *settings =
	    gw_settings_mark(gw_session_settings(s));
	struct err *e = run_as(env, owner, GW_RESTRICTED, action, arg);

	gw_settings_back(gw_session_settings(s), settings);
	follow_role(s, env);
	/* This also opens the queue again for the caller's statements. */
	env->deferred = gw_deferred_of(s);
	return e;
}

/* ---- the search path of maintenance ---- */

struct trusting {
	const struct sql_env *env;
	uint32_t caller, session_role, owner;
	struct buf path;
};

/* The schema's owner can grant itself the privilege, and a member of a role can
 * use SET ROLE. */
static bool
can_create_in(
    const struct trusting *x, uint32_t role, const struct cl_object *schema)
{
	const struct cl_catalog *c = x->env->catalog;
	uint32_t n;
	const uint32_t *roles =
	    cl_role_closure(x->path.arena, c, role, CL_ALL_ROLES, &n);

	for (uint32_t i = 0; i < n; i++)
		if (cl_may(c, roles[i], CL_SCHEMA, schema->id, CL_CREATE))
			return true;
	return cl_role_is_member_in(
	    c, x->env->database, role, cl_object_owner(c, schema));
}

/* The session's role has chosen the path too, whatever the current role is. */
static bool
caller_can_create_in(const struct trusting *x, const struct cl_object *schema)
{
	const struct cl_catalog *c = x->env->catalog;

	return can_create_in(x, x->caller, schema) ||
	       (!cl_role_is_superuser(c, x->session_role) &&
		   !cl_role_has_privileges_in(
		       c, x->env->database, x->session_role, x->owner) &&
		   can_create_in(x, x->session_role, schema));
}

/* `public` may have any owner, because the owner's own sessions search it too.
 */
static bool
is_trusted(const struct trusting *x, uint32_t schema)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_object *o = cl_find(c, CL_SCHEMA, schema);

	if (cl_id_is_temp(schema))
		return false;
	if (!o)
		return true;
	return (str_eq(o->u.schema.name, STR("public")) ||
		   cl_object_owner(c, o) == x->owner ||
		   cl_role_is_superuser(c, cl_object_owner(c, o))) &&
	       !caller_can_create_in(x, o);
}

/* Runs as the owner, for whom "$user" and USAGE count. */
static struct err *
list_trusted_ev(void *arg)
{
	struct trusting *x = arg;
	const struct sql_env *env = x->env;

	for (uint32_t i = 0; i < env->n_path; i++)
		if (env->path[i] != SQL_SCHEMA_CATALOG &&
		    is_trusted(x, env->path[i])) {
			buf_str(&x->path, x->path.len ? STR(", ") : STR(""));
			ex_quote_ident(&x->path,
			    sql_schema_name(env->catalog, env->path[i]), true);
		}
	return NULL;
}

static struct err *
set_path(struct gw_portal *p, const char *path)
{
	struct ex_setting call = {"search_path", path, true, true};

	TRY(gw_session_setting(p->env.ex->arg, p->arena, &call));
	follow_role(p->session, &p->env);
	return NULL;
}

struct err *
gw_maintenance_begin(
    struct gw_portal *p, uint32_t owner, struct gw_maintenance *outer)
{
	struct gw_session *s = p->session;
	struct trusting x = {
	    &p->env, p->env.role, gw_identity_session_role(s), owner, {0}};

	*outer = (struct gw_maintenance){.context = gw_identity_context(s)};
	if (!x.caller || gw_acts_for(&p->env, owner))
		return NULL;
	buf_init(&x.path, p->arena);
	TRY(run_as(&p->env, owner, GW_RESTRICTED, list_trusted_ev, &x));
	outer->path = arena_strdup(
	    p->arena, gw_setting_get(gw_session_settings(s), "search_path"));
	TRY(set_path(p, buf_cstr(&x.path)));
	gw_identity_set_context(s, outer->context | GW_FOR_MAINTAINER);
	follow_role(s, &p->env);
	return NULL;
}

void
gw_maintenance_end(struct gw_portal *p, const struct gw_maintenance *outer)
{
	if (!outer->path)
		return;
	gw_identity_set_context(p->session, outer->context);
	(void)set_path(p, outer->path);
}

/* ---- what restricted code may not do ---- */

struct err *
gw_restricted_refuse(struct gw_portal *p, const char *what)
{
	if (!(gw_identity_context(p->session) & GW_RESTRICTED))
		return NULL;
	return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "cannot %s within security-restricted operation", what);
}

struct err *
gw_restricted_check(struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;

	switch (stmt->kind) {
	case SQL_STMT_DECLARE:
		return stmt->u.declare.hold ? gw_restricted_refuse(p,
						  "create a cursor WITH HOLD")
					    : NULL;
	case SQL_STMT_CLOSE:
		/* PL/pgSQL's own CLOSE, which is allowed, has only this text.
		 */
		return str_eq(stmt->text, STR("CLOSE"))
			   ? NULL
			   : gw_restricted_refuse(p, "execute CLOSE");
	case SQL_STMT_PREPARE:
		return gw_restricted_refuse(p, "execute PREPARE");
	case SQL_STMT_DEALLOCATE:
		return gw_restricted_refuse(p, "execute DEALLOCATE");
	case SQL_STMT_LISTEN:
		return gw_restricted_refuse(p, "execute LISTEN");
	case SQL_STMT_UNLISTEN:
		return gw_restricted_refuse(p, "execute UNLISTEN");
	case SQL_STMT_DISCARD:
		return gw_restricted_refuse(p, "execute DISCARD");
	case SQL_STMT_USE:
		return gw_restricted_refuse(p, "execute USE");
	default:
		return NULL;
	}
}
