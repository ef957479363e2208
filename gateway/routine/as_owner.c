#include "gateway/routine/as_owner.h"

#include "gateway/session/audit.h"
#include "gateway/session/identity.h"
#include "gateway/session/nested.h"
#include "gateway/session/txn/txn_deferred.h"

/* Gives an environment from gw_session_env the session's current role. It is
 * changed in place, because the executor and the table source point to it. */
static void
follow_role(struct gw_session *s, const struct sql_env *shared)
{
	struct sql_env *env = (struct sql_env *)(uintptr_t)shared;
	struct ex_env *ex = (struct ex_env *)(uintptr_t)env->ex;

	env->role = gw_session_info(s).superuser ? 0 : gw_session_info(s).role;
	gw_identity_renew_path(s, env);
	ex->user = gw_session_info(s).user;
	ex->schema = gw_identity_schema(s, env);
}

void
gw_follow_settings(struct sql_env *env)
{
	struct gw_session *s = gw_session_of(env->ex->arg);

	gw_session_settings_changed(s);
	follow_role(s, env);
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
	TRY(gw_audit_action(gw_session_of(env->ex->arg), env->catalog, arg));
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
