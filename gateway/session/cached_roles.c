#include "gateway/session/cached_roles.h"

#include "gateway/relay/outage.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "gateway/session/services.h"

/* A worker asks the catalog leader for changes this often, and waits this long
 * for the answer. */
#define ASK_EVERY_US 1000000u
#define ASK_US       200000u
/* The wait before a client is refused for lack of an answer. */
#define LAST_ASK_US 2000000u

static struct gw_outage *
outage_of(struct gw_session *s)
{
	return gw_relay_outage(gw_services_of(s->w)->relay);
}

bool
gw_cached_roles_verify(struct gw_session *s, uint64_t deadline_us)
{
	struct gw_outage *outage = outage_of(s);
	uint64_t now = world_mono_us(s->world);
	bool answered;

	s->w->rights_asked_us = now;
	answered = gw_catalog_confirm(s->w->catalog, deadline_us);
	if (answered)
		gw_outage_end(outage, now);
	else if (!fiber_cancelled(s->fiber))
		gw_outage_begin(outage);
	return answered;
}

static bool
is_usable(enum gw_cache_state state, bool may_be_expired)
{
	return state == GW_CACHE_TRUSTED ||
	       (state == GW_CACHE_EXPIRED && may_be_expired);
}

static struct err *
require_usable(struct gw_session *s, struct arena *a, bool may_be_expired)
{
	enum gw_cache_state state = gw_outage_cache_state(outage_of(s));

	if (is_usable(state, may_be_expired) ||
	    gw_cached_roles_verify(s, world_mono_us(s->world) + LAST_ASK_US))
		return NULL;
	state = gw_outage_cache_state(outage_of(s));
	if (is_usable(state, may_be_expired))
		return NULL;
	return err_hint(
	    err_detail(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			   "could not reach the catalog leader to verify the "
			   "privileges of role \"%.*s\"",
			   STR_FMT(s->user)),
		"%s",
		state == GW_CACHE_ISOLATED
		    ? "This gateway has been cut off from the catalog's voters "
		      "for longer than isolated_cache_timeout."
		    : "The roles and privileges cached by this gateway are "
		      "older than privilege_cache_timeout."),
	    "Connect to another gateway, or retry when a majority of the "
	    "catalog's replicas is reachable.");
}

/* Changes normally arrive by themselves, but the node that the worker follows
 * may be cut off from the leader. The bootstrap superuser cannot lose its
 * privileges, and has to work during an outage. */
struct err *
gw_cached_roles_check(struct gw_session *s, struct arena *a)
{
	uint64_t now = world_mono_us(s->world);

	if (gw_identity_login_role(s) == CL_ROLE_POSTGRES && s->superuser)
		return NULL;
	if (now - s->w->rights_asked_us >= ASK_EVERY_US)
		(void)gw_cached_roles_verify(s, now + ASK_US);
	return require_usable(s, a, false);
}

/* The bootstrap superuser's password is all that it can lose, and only a quorum
 * can change that. Other superusers that trust_local admits get a session, but
 * each of their statements is checked. */
struct err *
gw_cached_roles_check_login(
    struct gw_session *s, struct arena *a, bool by_password)
{
	const struct cl_object *o =
	    cl_find_name(gw_worker_catalog(s->w), CL_ROLE, 0, s->user);
	bool bootstrap = o && o->id == CL_ROLE_POSTGRES;

	if ((bootstrap && !by_password) ||
	    (o && o->u.role.superuser && gw_login_trusted(s)))
		return NULL;
	return require_usable(s, a, bootstrap);
}
