#include "cluster/monitor_login.h"

#include "base/fiber.h"
#include "cluster/password.h"
#include "cluster/roles.h"

struct check {
	struct str verifier, password;
	bool matches;
};

static void
compare(void *arg)
{
	struct check *c = arg;

	c->matches = cl_password_matches(c->verifier, c->password);
}

struct err *
cl_monitor_admit(struct arena *a, const struct cl_catalog *c, struct str user)
{
	const struct cl_object *o = cl_find_name(c, CL_ROLE, 0, user);

	if (!o || !o->u.role.login)
		return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "role \"%.*s\" is not permitted to log in", STR_FMT(user));
	if (!cl_role_may_monitor(c, o->id))
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser or have privileges of pg_monitor to "
		    "read /status and /metrics");
	return NULL;
}

struct err *
cl_monitor_login(struct world *w, struct arena *a, const struct cl_catalog *c,
    struct str user, struct str password)
{
	struct check check = {.password = password};
	const struct cl_object *o;
	struct err *refusal;

	if (!c || !cl_catalog_cluster(c))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "cannot check the password before the cluster's catalog "
		    "has been received");
	o = cl_find_name(c, CL_ROLE, 0, user);
	if (o && !cl_role_expired(&o->u.role, (int64_t)world_wall_us(w)))
		check.verifier = arena_str(a, o->u.role.verifier);
	refusal = cl_monitor_admit(a, c, user);
	fiber_compute(w, compare, &check);
	if (!check.matches)
		return ERR(a, ERRCODE_INVALID_PASSWORD,
		    "password authentication failed for user \"%.*s\"",
		    STR_FMT(user));
	return refusal;
}
