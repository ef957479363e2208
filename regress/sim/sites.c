#include "regress/sim/sites.h"

#include "base/order.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/scenarios.h"
#include "storage/member/restore.h"

#define SECOND  UINT64_C(1000000)
#define POLL_US (SECOND / 10)

/* ---- gateways ---- */

static void
started_ev(void *arg, struct fleet_gateway *g)
{
	struct site *x = arg;
	struct object_link *link = &x->links[g->index];
	struct arena *a = sim_arena(g->fleet->sim);
	const struct sites *s = x->sites;

	if (s->stopped)
		return;
	link->state = sim_now(g->fleet->sim) < x->cut_until
			  ? OBJECT_LINK_REFUSED
			  : OBJECT_LINK_UP;
	(void)gw_standby_start(g->worker, object_store_open(link, a, "archive"),
	    gw_archiver_start(
		g->worker, object_store_open(link, a, "archive"), &s->archiver),
	    &s->standby);
}

static void
ended_ev(void *arg, struct fleet_gateway *g)
{
	struct site *x = arg;

	x->links[g->index].state = OBJECT_LINK_DEAD;
}

static void
set_links(struct site *x, enum object_link_state state)
{
	for (uint32_t i = 0; i < x->fleet->conf.gateways; i++)
		if (x->links[i].state != OBJECT_LINK_DEAD)
			x->links[i].state = state;
}

static void
reconnect_ev(void *arg)
{
	struct site *x = arg;

	if (sim_now(x->fleet->sim) >= x->cut_until)
		set_links(x, OBJECT_LINK_UP);
}

void
site_cut_store(struct site *x, enum object_link_state how, uint64_t us)
{
	struct sim *sim = x->fleet->sim;

	sim_trace(sim, fleet_name(x->fleet, "site"), "loses the store");
	x->cut_until = u64_max(x->cut_until, sim_now(sim) + us);
	set_links(x, how);
	sim_at(sim, x->cut_until, reconnect_ev, x);
}

static void
restart_gateways(struct site *x)
{
	for (uint32_t i = 0; i < x->fleet->conf.gateways; i++)
		fleet_crash_gateway(&x->fleet->gateways[i], false, 0);
}

/* ---- restores ---- */

cl_stamp
sites_archived(const struct sites *s, struct arena *a)
{
	struct arena *own = arena_new(a, "cut");
	struct cl_cut *cut;
	cl_stamp end = cl_cut_open(s->archive, own, CL_CUT_LATEST, &cut)
			   ? 0
			   : cl_cut_source(cut)->stamp;

	arena_free(own);
	return end;
}

static struct err *
restore(const struct site *x, struct world *w, struct st_conf *conf)
{
	struct st_restore_nodes *nodes = NEW(w->arena, struct st_restore_nodes);
	struct cl_cut *cut;

	conf->standby = fleet_name(x->fleet, "site");
	TRY(st_restore_nodes_parse(
	    w->arena, conf, "the list", x->fleet->seeds, nodes));
	nodes->label =
	    str_c(arena_printf(w->arena, "%s-%u", conf->standby, x->restores));
	TRY(cl_cut_open(x->source, w->arena, x->restored_at, &cut));
	return st_restore_bulk(
	    w, w->arena, conf, nodes, cut, NULL, NULL, false);
}

static void
restore_ev(void *arg, struct fleet_node *n, struct st_conf *conf)
{
	const struct site *x = arg;
	const struct err *e = restore(x, sim_host_world(n->host), conf);

	if (e)
		run_fail(x->sites->run, "a restore fails: %s", e->message);
}

static void
copy_files(struct filestore *to, struct filestore *from, struct arena *a,
    const char *name)
{
	const char **names;
	uint64_t size;
	size_t n;

	if (!filestore_size(from, a, name, &size)) {
		char *bytes = arena_alloc(a, size + 1);

		ASSERT(!filestore_read(from, a, name, 0, bytes, size, &n));
		ASSERT(!filestore_replace(to, a, name, str_of(bytes, n)));
		return;
	}
	ASSERT(!filestore_list(from, a, name, &names, &n));
	for (size_t i = 0; i < n; i++)
		copy_files(to, from, a,
		    *name ? filestore_join(a, name, names[i]) : names[i]);
}

/* The nodes read a copy, because they must all choose the same base. */
void
site_restore(struct site *x)
{
	struct fleet *f = x->fleet;

	sim_trace(f->sim, fleet_name(f, "site"), "is restored");
	x->restored_at = sites_archived(x->sites, sim_arena(f->sim));
	x->source = filestore_memory(sim_arena(f->sim), "/copy");
	copy_files(x->source, x->sites->archive, sim_arena(f->sim), "");
	x->restores++;
	run_watch(x->sites->run, f);
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		f->nodes[i].restores = true;
		fleet_crash_node(&f->nodes[i], false, 0);
	}
	restart_gateways(x);
}

/* ---- both ---- */

static void
attach(struct sites *s, struct site *x, struct fleet *f, struct rng *rng)
{
	*x = (struct site){.sites = s, .fleet = f};
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		x->links[i] = (struct object_link){.host = f->gateways[i].host,
		    .objects = s->objects,
		    .rng = sim_rng(f->sim, f->gateways[i].addr),
		    .late_percent = rng_below(rng, 3) ? 0 : 3};
	f->gateway_started = started_ev;
	f->gateway_ended = ended_ev;
	f->restore = restore_ev;
	f->gateway_arg = f->restore_arg = x;
}

static struct fleet *
new_fleet(struct client *c)
{
	struct fleet_conf conf = c->run->fleet->conf;

	conf.prefix = "second-";
	conf.nodes = (uint32_t)rng_between(&c->rng, 1, 4);
	conf.gateways = (uint32_t)rng_between(&c->rng, 1, 2);
	if (conf.replication > conf.nodes)
		conf.replication = conf.nodes;
	return fleet_new(c->run->sim, &conf);
}

static void
boot_ev(void *arg)
{
	fleet_boot(arg);
}

struct sites *
sites_start(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct sites *s = NEW(a, struct sites);

	*s = (struct sites){.run = c->run,
	    .objects = filestore_memory(a, "/objects"),
	    .archiver = {.interval_us =
			     SECOND / 2 + rng_below(&c->rng, 2 * SECOND),
		.chain_bytes = 16384u << rng_below(&c->rng, 8),
		.pack_window = 2},
	    .standby = {.query_delay_us = rng_below(&c->rng, 2) * SECOND,
		.stretch_bytes = 256u << rng_below(&c->rng, 8)}};
	ASSERT(!filestore_sub(s->objects, a, "archive", true, &s->archive));
	attach(s, &s->site[0], c->run->fleet, &c->rng);
	restart_gateways(&s->site[0]);
	while (!sites_archived(s, c->arena))
		client_sleep(c, POLL_US);
	c->run->second = new_fleet(c);
	attach(s, &s->site[1], c->run->second, &c->rng);
	site_restore(&s->site[1]);
	sim_at(c->run->sim, sim_now(c->run->sim), boot_ev, c->run->second);
	c->doing = "waiting for the standby";
	while (!fleet_ready(c->run->second))
		client_sleep(c, POLL_US);
	return s;
}

void
sites_stop(struct client *c, struct sites *s)
{
	s->stopped = true;
	restart_gateways(&s->site[0]);
	restart_gateways(&s->site[1]);
	while (!fleet_ready(s->site[0].fleet) || !fleet_ready(s->site[1].fleet))
		client_sleep(c, POLL_US);
}

const struct cl_site *
site_state(const struct site *x)
{
	const struct cl_catalog *c = scenario_newest_catalog(x->fleet);

	return c ? cl_site_of(c) : NULL;
}

uint32_t
site_role(const struct site *x)
{
	const struct cl_site *state = site_state(x);

	return state ? state->role : SITE_UNKNOWN;
}

void
site_visit(struct client *c, const struct site *x)
{
	if (c->site != x->fleet)
		client_leave(c);
	c->site = x->fleet;
}
