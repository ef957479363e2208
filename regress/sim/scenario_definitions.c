/* One client keeps replacing a function and a view, each time with a higher
 * number. The others read them through all gateways, with statements that need
 * no node. */
#include <inttypes.h>

#include "regress/sim/net_sim.h"
#include "regress/sim/scenarios.h"

#define OBJECTS 2u
#define CUT_US  500000u
/* How long gateways may still count the nodes of an outage as stopped. */
#define FROZEN_US 3000000u

static const char *const definitions[OBJECTS] = {
    "FUNCTION f() RETURNS int RETURN", "VIEW v (n) AS SELECT"};
static const char *const queries[OBJECTS] = {"SELECT f()", "TABLE v"};

struct versions {
	uint64_t sent, acknowledged[OBJECTS];
	/* A change with an unknown outcome may still follow a later one. */
	uint64_t *unknown;
	uint32_t n_unknown, cap;
	uint64_t frozen_until_us;
};

static void
shape(struct fleet_conf *f)
{
	f->level = 0; /* the newest */
	f->no_forwarding = true;
}

static void
definitions_setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct versions);
	for (uint32_t i = 0; i < OBJECTS; i++)
		(void)client_insist(
		    c, &r, "CREATE OR REPLACE %s 1", definitions[i]);
}

static void
replace(struct client *c, uint32_t which)
{
	struct versions *v = c->run->state;
	uint64_t n = ++v->sent, started;
	struct sim_pg_result r;

	/* Two statements make it a block. */
	if (!client_query(c, &r, &started, "%sCREATE OR REPLACE %s %" PRIu64,
		rng_below(&c->rng, 3) ? "" : "SELECT 1; ", definitions[which],
		n))
		return;
	client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK && r.connected) {
		v->acknowledged[which] = n;
		return;
	}
	v->unknown = arena_more(sim_arena(c->run->sim), v->unknown,
	    v->n_unknown, &v->cap, sizeof n);
	v->unknown[v->n_unknown++] = n;
}

/* While most voters are stopped, gateways use definitions without a lease. */
static bool
may_be_frozen(const struct client *c)
{
	const struct fleet *f = c->run->fleet;
	struct versions *v = c->run->state;
	uint64_t now = sim_now(c->run->sim);
	uint32_t down = 0;

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		down += !sim_host_up(f->nodes[i].host);
	if (2 * down >= f->conf.nodes)
		v->frozen_until_us = now + FROZEN_US;
	return now < v->frozen_until_us;
}

static void
use(struct client *c, uint32_t which)
{
	const struct versions *v = c->run->state;
	uint64_t least = v->acknowledged[which], started, n = 0;
	bool frozen = may_be_frozen(c);
	struct sim_pg_result r;

	if (!client_query(c, &r, &started, "%s", queries[which]))
		return;
	client_expect_fair(c, &r);
	frozen |= may_be_frozen(c);
	if (!frozen && r.status == SIM_PG_OK && r.n_rows &&
	    str_number(sim_pg_value(&r, 0, 0), &n) && n < least &&
	    !(v->n_unknown && client_saw(v->unknown, v->n_unknown, n)))
		run_fail(c->run,
		    "%s gave %" PRIu64 " after %" PRIu64 " was acknowledged",
		    queries[which], n, least);
}

static void
cut_off(struct fleet *f, uint32_t gateway, bool cut)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_net_block(f->nodes[i].host, f->gateways[gateway].host, cut);
}

/* Random faults seldom leave a gateway with clients but without any node. */
static void
definitions_work(struct client *c)
{
	struct fleet *f = c->run->fleet;
	uint32_t which = (uint32_t)rng_below(&c->rng, OBJECTS);
	uint32_t other = (c->gateway + 1) % f->conf.gateways;

	if (c->index != 1) {
		use(c, which);
	} else if (c->run->opts.no_faults || rng_below(&c->rng, 20)) {
		replace(c, which);
	} else {
		cut_off(f, other, true);
		replace(c, which);
		client_sleep(c, CUT_US);
		cut_off(f, other, false);
	}
}

static void
definitions_check(struct client *c)
{
	struct sim_pg_result r;

	for (uint32_t i = 0; i < OBJECTS; i++)
		if (client_insist(c, &r, "%s", queries[i]))
			use(c, i);
}

const struct scenario scenario_definitions = {
    .name = "definitions",
    .claim = "no statement uses a definition whose replacement was "
	     "acknowledged before it",
    .clients = 6,
    .gateways = 3,
    .think_us = 100000,
    .shape = shape,
    .setup = definitions_setup,
    .work = definitions_work,
    .check = definitions_check,
};
