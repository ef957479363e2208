/* The operator reads the roles from the nodes' catalogs, because a statement's
 * outcome may be unknown. A node that has restarted may show an older role. */
#include "regress/sim/site_operator.h"
#include "regress/sim/net_sim.h"

#define SECOND  UINT64_C(1000000)
#define POLL_US (SECOND / 5)

void
operator_init(struct site_operator *o, struct sites *s, bool fails_over)
{
	*o = (struct site_operator){.sites = s,
	    .fails_over = fails_over,
	    .terms = {{.primary = s->site}},
	    .n_terms = 1};
}

static bool
is_state(const struct sim_pg_result *r, const char *sqlstate)
{
	return strcmp(r->sqlstate, sqlstate) == 0;
}

/* Leaves it to the caller to check the roles. */
static struct sim_pg_result
request(struct client *c, const struct site *x, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	arena_reset(c->arena);
	site_visit(c, x);
	if (client_query(c, &r, &started, "%s", sql) &&
	    !is_state(&r, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE) &&
	    !is_state(&r, ERRCODE_OBJECT_IN_USE))
		client_expect_fair(c, &r);
	c->doing = sql;
	client_sleep(c, POLL_US);
	return r;
}

/* Returns the site's role once it is at least in that era. */
static uint32_t
role_from(const struct site *x, uint32_t era)
{
	const struct cl_site *state = site_state(x);

	return state && state->era >= era ? state->role : SITE_UNKNOWN;
}

/* Waits until the site shows that role, and returns its era. */
static uint32_t
await_role(struct client *c, const struct site *x, uint32_t role)
{
	c->doing = "waiting for a role";
	while (site_role(x) != role)
		client_sleep(c, POLL_US);
	return site_state(x)->era;
}

static void
begin_term(
    struct client *c, struct site_operator *o, struct site *x, bool loses)
{
	o->terms[o->n_terms++] = (struct term){x, sim_wall_us(c->run->sim),
	    loses ? cl_stamp_us((cl_stamp)site_state(x)->position) : 0};
}

static void
promote(struct client *c, struct site *x, uint32_t era)
{
	while (role_from(x, era + 1) != CL_SITE_PRIMARY)
		(void)request(c, x,
		    rng_below(&c->rng, 2)
			? "SELECT pg_promote(wait_seconds => 5)"
			: "ALTER CLUSTER PROMOTE");
}

/* ---- switchovers ---- */

static bool
is_stalled(void *arg, struct sim_host *from, struct sim_host *to)
{
	(void)from;
	(void)to;
	return !rng_below(arg, 12);
}

/* Leaves transactions prepared, and leaders with old catalogs. */
static void
stall_connections(struct client *c)
{
	sim_net_stall_where(c->run->sim,
	    rng_between(&c->rng, SECOND / 5, 2 * SECOND), is_stalled, &c->rng);
	client_sleep(c, rng_below(&c->rng, SECOND / 10));
}

static void
switch_over(struct client *c, struct site_operator *o)
{
	struct site *old = operator_primary(o), *next = site_other(old);
	uint32_t era = await_role(c, old, CL_SITE_PRIMARY);

	if (o->stalls)
		stall_connections(c);
	while (role_from(old, era + 1) != CL_SITE_STANDBY)
		(void)request(c, old, "ALTER CLUSTER DEMOTE");
	if (!rng_below(&c->rng, 5))
		next = old;
	promote(c, next, await_role(c, next, CL_SITE_STANDBY));
	begin_term(c, o, next, false);
}

/* ---- failovers ---- */

static void
isolate(struct client *c, struct site *x)
{
	uint64_t us = rng_between(&c->rng, SECOND, 20 * SECOND);
	struct fleet *f = x->fleet;

	switch (rng_below(&c->rng, 4)) {
	case 0:
		site_cut_store(x, OBJECT_LINK_REFUSED, us);
		break;
	case 1:
		site_cut_store(x, OBJECT_LINK_HUNG, us);
		break;
	case 2:
		for (uint32_t i = 0; i < f->conf.gateways; i++)
			sim_pause(f->gateways[i].host, sim_now(f->sim) + us);
		break;
	default:
		break;
	}
	client_sleep(c, rng_exp(&c->rng, SECOND));
}

/* A cluster whose definitions have changed meanwhile is restored again. */
static void
rejoin(struct client *c, struct site_operator *o, struct site *x, uint32_t era)
{
	while (role_from(x, era + 1) != CL_SITE_STANDBY) {
		struct sim_pg_result r =
		    request(c, x, "ALTER CLUSTER REJOIN ACCEPT DATA LOSS");

		if (!r.message ||
		    !strstr(r.message, "its definitions have changed"))
			continue;
		while (!sites_archived(o->sites, c->arena))
			client_sleep(c, POLL_US);
		site_restore(x);
		(void)await_role(c, x, CL_SITE_STANDBY);
		return;
	}
	o->rejoins++;
}

static void
fail_over(struct client *c, struct site_operator *o)
{
	struct site *old = operator_primary(o), *next = site_other(old);
	uint32_t era = await_role(c, old, CL_SITE_PRIMARY);
	uint32_t next_era = await_role(c, next, CL_SITE_STANDBY);

	isolate(c, old);
	promote(c, next, next_era);
	begin_term(c, o, next, true);
	rejoin(c, o, old, era);
}

void
operator_change(struct client *c, struct site_operator *o)
{
	if (o->n_terms == OPERATOR_TERMS_MAX)
		return;
	o->is_changing = true;
	if (o->fails_over && rng_below(&c->rng, 4))
		fail_over(c, o);
	else
		switch_over(c, o);
	o->is_changing = false;
}
