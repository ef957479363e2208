#include "gateway/commands/access/role_change.h"

#include "cluster/postgres_version.h"
#include "gateway/session/identity.h"

struct err *
gw_roles_denied(struct gw_roles *x, const char *message)
{
	return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE, "%s", message);
}

bool
gw_role_rules_17(const struct gw_portal *p)
{
	const struct cl_role *self =
	    cl_catalog_role(p->env.catalog, p->env.role);

	return p->env.postgres >= 17 ||
	       (self && self->createrole &&
		   cl_cluster_postgres(cl_catalog_cluster(p->env.catalog)) >=
		       17);
}

struct err *
gw_role_may_manage(struct arena *a, const struct cl_catalog *c, uint32_t actor,
    const struct cl_role *role, const char *verb)
{
	const struct cl_role *self = cl_catalog_role(c, actor);
	struct err *e;

	if (self &&
	    (self->superuser || (!role->superuser && self->createrole &&
				    cl_role_is_admin(c, actor, role->id))))
		return NULL;
	e = ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied to %s role", verb);
	if (role->superuser)
		return err_detail(e,
		    "Only roles with the SUPERUSER attribute may %s roles with "
		    "the SUPERUSER attribute.",
		    verb);
	return err_detail(e,
	    "Only roles with the CREATEROLE attribute and the ADMIN option on "
	    "role \"%.*s\" may %s this role.",
	    STR_FMT(role->name), verb);
}

void
gw_roles_notice(struct gw_roles *x, enum err_severity severity, struct err *e)
{
	e->severity = severity;
	x->notices = arena_more(
	    x->arena, x->notices, x->n_notices, &x->cap, sizeof(struct err *));
	x->notices[x->n_notices++] = e;
}

struct err *
gw_roles_named(
    struct gw_roles *x, const char *name, const struct cl_object **out)
{
	*out = cl_find_name(x->ch->catalog, CL_ROLE, 0, str_c(name));
	return *out ? NULL
		    : ERR(x->arena, ERRCODE_UNDEFINED_OBJECT,
			  "role \"%s\" does not exist", name);
}

struct err *
gw_roles_find(struct gw_roles *x, const struct sql_grantee *spec,
    const struct cl_object **out)
{
	if (spec->kind == SQL_GRANTEE_NAME || spec->kind == SQL_GRANTEE_PUBLIC)
		return gw_roles_named(x, spec->name, out);
	*out = cl_find(x->ch->catalog, CL_ROLE,
	    spec->kind == SQL_GRANTEE_SESSION_USER
		? gw_identity_session_role(x->p->session)
		: x->actor);
	return *out ? NULL
		    : ERR(x->arena, ERRCODE_UNDEFINED_OBJECT,
			  "the session's role has been dropped");
}

void
gw_roles_put(struct gw_roles *x, const struct cl_object *role)
{
	cl_ddl_replace(x->ch->ddl, role);
	gw_change_see(x->ch);
	x->ch->nothing = false;
}

/* ---- keeping a superuser ---- */

/* Returns the roles on which one way to become a superuser rests: a role with
 * LOGIN, and those that it belongs to. *n is 0 if there is no way. */
static const uint32_t *
way_to_superuser(struct arena *a, const struct cl_catalog *c, uint32_t *n)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_ROLE, &at));) {
		const uint32_t *roles;
		uint32_t count;

		if (!o->u.role.login)
			continue;
		roles = cl_role_closure(a, c, o->id, CL_SETTABLE_ROLES, &count);
		for (*n = 1; *n <= count; (*n)++)
			if (cl_role_is_superuser(c, roles[*n - 1]))
				return roles;
	}
	*n = 0;
	return NULL;
}

static bool
same_way(const uint32_t *x, uint32_t n_x, const uint32_t *y, uint32_t n_y)
{
	return n_x == n_y && (!n_x || !memcmp(x, y, n_x * sizeof *x));
}

/* If the change removes one way, it holds the roles of the next one, so that no
 * concurrent transaction removes that as well. */
static struct err *
keep_superuser(struct gw_roles *x, const struct cl_catalog *before)
{
	struct gw_change *ch = x->ch;
	uint32_t n_had, n;
	const uint32_t *had = way_to_superuser(ch->own, before, &n_had);
	const uint32_t *has = way_to_superuser(ch->own, ch->catalog, &n);

	if (same_way(had, n_had, has, n))
		return NULL;
	if (!n)
		return err_hint(
		    ERR(x->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"this would leave no superuser that can log in"),
		    "Give another role LOGIN and SUPERUSER first.");
	for (uint32_t i = 0; i < n; i++)
		if (!cl_predefined_role(has[i]))
			cl_ddl_replace(
			    ch->ddl, cl_find(ch->catalog, CL_ROLE, has[i]));
	return NULL;
}

/* ---- running ---- */

struct running {
	struct gw_roles x;
	struct err *(*decide)(struct gw_roles *x);
};

static struct err *
attempt(struct gw_change *ch, void *arg)
{
	struct running *r = arg;
	const struct cl_catalog *before = ch->catalog;
	const struct cl_role *actor = cl_catalog_role(before, r->x.actor);

	r->x.ch = ch;
	r->x.n_notices = 0;
	r->x.superuser = actor && actor->superuser;
	r->x.createrole = actor && (actor->superuser || actor->createrole);
	ch->nothing = true;
	TRY(r->decide(&r->x));
	return ch->nothing ? NULL : keep_superuser(&r->x, before);
}

struct err *
gw_roles_run(
    struct gw_portal *p, struct err *(*decide)(struct gw_roles *x), void *arg)
{
	struct running r = {{.p = p,
				.stmt = p->st->stmt,
				.arena = p->arena,
				.rules_17 = gw_role_rules_17(p),
				.actor = gw_session_info(p->session).role,
				.arg = arg},
	    decide};
	struct err *e = gw_change_run(&p->stmt, p->arena, attempt, &r);

	for (uint32_t i = 0; i < r.x.n_notices; i++)
		gw_session_notice(p->session, r.x.notices[i]);
	return e;
}
