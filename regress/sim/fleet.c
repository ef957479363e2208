#include "regress/sim/fleet.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/mutate.h"
#include "base/stream.h"
#include "cluster/msg.h"
#include "gateway/builtin.h"
#include "gateway/commands/cluster/adopter.h"
#include "gateway/session/session.h"
#include "gateway/worker/catalog_share.h"
#include "gateway/worker/worker.h"
#include "regress/sim/damaged_disk.h"
#include "regress/sim/invariants.h"
#include "regress/sim/tunnel.h"
#include "storage/node.h"
#include "storage/raft/config.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/state/logrun.h"

#define NODE_PORT    7433
#define GATEWAY_PORT 5433
/* What a supervisor waits before it starts a program again. */
#define DOWN_MIN_US 100000u
#define DOWN_MAX_US 3000000u

struct str
fleet_cluster_key(void)
{
	return STR("a key of thirty-two bytes, known");
}

const char *
fleet_name(const struct fleet *f, const char *name)
{
	return arena_printf(sim_arena(f->sim), "%s%s",
	    f->conf.prefix ? f->conf.prefix : "", name);
}

/* ---- disks ---- */

static uint64_t
delay_ev(void *arg, enum engine_mem_step step, uint64_t lane)
{
	struct fleet_node *n = arg;
	struct fleet_disk *d = &n->disk;
	uint64_t now = sim_now(n->fleet->sim), us;

	us = rng_exp(&d->rng, step == ENGINE_MEM_FLUSH ? 1500 : 30);
	us *= d->slow;
	if (step == ENGINE_MEM_FLUSH)
		us += d->flush_us;
	if (step == ENGINE_MEM_RUN && lane == ENGINE_LANE_ANY)
		us += d->read_us;
	if (d->stall_until > now && step != ENGINE_MEM_DONE)
		us += d->stall_until - now;
	return us;
}

static bool
conflict_ev(void *arg)
{
	struct fleet_disk *d = &((struct fleet_node *)arg)->disk;

	return rng_ppm(&d->rng, d->conflict_ppm);
}

/* Makes the node disk-bound for a second now and then. It draws from a copy of
 * the generator, and so leaves the disk's other events as they are. */
static uint64_t
disk_wait_ev(void *arg)
{
	struct rng copy = ((struct fleet_node *)arg)->disk.rng;

	return rng_ppm(&copy, 500) ? 10000 : 0;
}

static enum engine_mem_space
space_ev(void *arg)
{
	struct fleet_node *n = arg;
	uint64_t now = sim_now(n->fleet->sim);

	if (n->disk.full_until > now)
		return ENGINE_MEM_FULL;
	return n->disk.low_until > now ? ENGINE_MEM_LOW : ENGINE_MEM_ROOM;
}

static bool
io_error_ev(void *arg)
{
	struct fleet_disk *d = &((struct fleet_node *)arg)->disk;
	bool fails = d->io_error;

	d->io_error = false;
	return fails;
}

static void
died_ev(void *arg)
{
	struct fleet_node *n = arg;

	sim_trace(n->fleet->sim, sim_host_name(n->host), "flush failed");
	sim_kill(n->host);
}

static uint64_t
read_bytes_ev(void *arg)
{
	struct fleet_disk *d = &((struct fleet_node *)arg)->disk;

	return rng_ppm(&d->rng, 800000) ? 1u << 20 : 0;
}

static struct err *
open_engine(void *arg, struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out)
{
	struct fleet_node *n = arg;
	struct engine_mem_hooks hooks = {
	    .arg = n,
	    .delay_us = delay_ev,
	    .conflict = conflict_ev,
	    .space = space_ev,
	    .io_error = io_error_ev,
	    .died = died_ev,
	    .disk_wait_us = disk_wait_ev,
	    .read_bytes = n->fleet->conf.cold_indexes ? read_bytes_ev : NULL,
	};

	(void)conf;
	TRY(engine_mem_open(w, a, n->disk.disk, &hooks, out));
	(*out)->torn = n->disk.torn;
	n->disk.torn = false;
	(*out)->damage = n->damage ? &n->damage->engine : NULL;
	return NULL;
}

/* ---- what nodes tell of their groups ---- */

static bool
is_watched(
    struct fleet_node *n, const struct st_observed *o, struct inv_event *e)
{
	if (!n->fleet->invariants)
		return false;
	*e = (struct inv_event){.member = o->member,
	    .boot = sim_host_boots(n->host),
	    .gid = {o->placement, o->slot, o->epoch},
	    .ballot = {o->round, o->ballot_member, o->incarnation},
	    .index = o->index,
	    .entry = o->entry};
	return true;
}

static void
elected_ev(void *arg, const struct st_observed *o)
{
	struct fleet_node *n = arg;
	struct inv_event e;

	if (is_watched(n, o, &e))
		invariants_elected(n->fleet->invariants, &e);
	if (n->fleet->elected)
		n->fleet->elected(n->fleet->elected_arg, n->index, o);
}

struct logged {
	const struct inv_event *e;
	bool found;
};

static bool
logged_ev(void *arg, struct str key, struct str record)
{
	struct logged *l = arg;
	struct cur c = cur_of(key);
	struct st_gid gid;
	struct st_run run;
	struct str entry;

	if (!st_gid_get(&c, &gid) || !st_gid_eq(gid, l->e->gid) ||
	    !st_run_open(&run, cur_be64(&c), record))
		return false;
	while (run.index <= l->e->index && st_run_next(&run, &entry))
		l->found = str_eq(entry, l->e->entry);
	return false;
}

static bool
is_logged(const struct fleet_node *n, const struct inv_event *e)
{
	struct arena *a = arena_new(NULL, "log key");
	struct logged l = {.e = e};
	struct buf key;

	buf_init(&key, a);
	st_key_log(&key, e->gid, e->index);
	engine_mem_each(n->disk.disk, KV_LOG, buf_view(&key), logged_ev, &l);
	arena_free(a);
	return l.found;
}

static void
applied_ev(void *arg, const struct st_observed *o)
{
	struct fleet_node *n = arg;
	struct inv_event e;

	if (!is_watched(n, o, &e))
		return;
	/* A group that begins with another's rows has a first entry of no
	 * ballot, which is in no log. */
	e.unlogged = e.ballot.round && !is_logged(n, &e);
	invariants_applied(n->fleet->invariants, &e);
}

static void
reset_ev(void *arg, const struct st_observed *o)
{
	struct fleet_node *n = arg;
	struct inv_event e;

	/* A restore has written each group's first entry. */
	if (n->fleet->restore && o->index == 1)
		return;
	if (is_watched(n, o, &e))
		invariants_reset(n->fleet->invariants, &e);
}

/* ---- nodes ---- */

/* The gateways know only the former cluster. */
static void
end_rebuild(struct fleet *f)
{
	f->rebuilds = false;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		fleet_crash_gateway(&f->gateways[i], false, 0);
}

static void
ready_ev(void *arg)
{
	struct fleet_node *n = arg;

	n->ready = true;
	if (n->fleet->rebuilds)
		end_rebuild(n->fleet);
}

static void
failed_ev(void *arg, const struct err *e)
{
	struct fleet_node *n = arg;

	sim_trace(n->fleet->sim, sim_host_name(n->host), "did not start: %s",
	    e->message);
	/* Then whoever looks after it empties its directory. */
	if (strstr(e->message, "was removed") && !n->damage)
		n->wipe = true;
	/* It is one no more: it died when that was done. */
	if (strstr(e->message, "not the data directory of a witness"))
		end_rebuild(n->fleet);
	n->failed_starts++;
	n->fleet->refused_starts++;
	sim_kill(n->host);
}

static void
stopped_ev(void *arg)
{
	struct fleet_node *n = arg;

	sim_trace(n->fleet->sim, sim_host_name(n->host), "stopped");
	sim_kill(n->host);
}

static bool
keep_identity(void *arg, struct str key, struct str val)
{
	if (str_eq(key, STR("I")))
		engine_mem_add(arg, KV_META, key, val);
	return false;
}

/* The new disk is empty. Who breaks the rule leaves the member's name on it. */
static void
replace_disk(struct fleet_node *n)
{
	struct engine_mem_disk *old = n->disk.disk;

	n->wipe = false;
	n->wiped++;
	n->fleet->disks_lost++;
	sim_trace(n->fleet->sim, sim_host_name(n->host), "lost its disk");
	n->disk.disk = engine_mem_disk_new(sim_arena(n->fleet->sim));
	if (mutate("vote_after_disk_loss"))
		engine_mem_each(
		    old, KV_META, STR("I"), keep_identity, n->disk.disk);
}

static void
set_up_disk(struct fleet_node *n)
{
	size_t lost;

	if (n->restores)
		n->disk.disk = engine_mem_disk_new(sim_arena(n->fleet->sim));
	if (sim_host_boots(n->host) == 1 || n->restores)
		return;
	lost = engine_mem_crash(n->disk.disk, rng_u64(&n->disk.rng));
	n->fleet->lost_txns += lost;
	n->disk.torn |= lost % 2 && n->fleet->conf.torn_log_wait_us;
	if (n->wipe)
		replace_disk(n);
}

static void
set_membership(const struct fleet_node *n, struct st_conf *c)
{
	c->rebuild = n->fleet->rebuilds;
	c->bootstrap = n->fleet->conf.bootstrap;
	c->one_cluster = !c->bootstrap;
	c->init_if_empty = !c->bootstrap &&
			   n->index == n->fleet->conf.witness && n->wiped == 0;
	c->join =
	    c->init_if_empty && sim_host_boots(n->host) == 1 ? "" : n->others;
}

struct restoring {
	struct fleet_node *node;
	struct st_conf conf;
};

static void
restore_fiber(void *arg)
{
	struct restoring *r = arg;
	struct fleet_node *n = r->node;

	n->fleet->restore(n->fleet->restore_arg, n, &r->conf);
	n->restores = false;
	sim_kill(n->host);
}

static void
start_restore(struct fleet_node *n, struct world *w, const struct st_conf *c)
{
	struct restoring *r = NEW(w->arena, struct restoring);

	*r = (struct restoring){n, *c};
	(void)fiber_spawn(w, "restore", FIBER_STACK_NODE, restore_fiber, r);
}

static void
boot_node(void *arg, struct world *w)
{
	struct fleet_node *n = arg;
	struct st_events ev = {.ready = ready_ev,
	    .failed = failed_ev,
	    .stopped = stopped_ev,
	    .arg = n};
	struct st_conf c;
	struct err *e;

	set_up_disk(n);
	if (n->fleet->conf.damage)
		damaged_disk_boot(n);
	st_conf_defaults(&c);
	c.dir = sim_host_name(n->host);
	/* Small exchanges spill too. Their files are real, and nameless. */
	c.exchange_memory = 512u << 10;
	c.exchange_dir = getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp";
	c.listen = n->addr;
	c.zone = n->zone;
	c.key = fleet_cluster_key();
	c.slots = n->fleet->conf.slots;
	if (n->fleet->conf.level && !n->fleet->upgraded)
		c.level = n->fleet->conf.level;
	c.parallel_commit = !n->fleet->conf.two_rounds;
	if (n->fleet->conf.patient) {
		c.busy_gap_us = UINT32_MAX;
		c.contention_us = 0;
	}
	c.forwarding = !n->fleet->conf.no_forwarding;
	if (n->fleet->conf.cold_indexes) {
		/* The others buffer by the rules for small writes. */
		if (n->index % 2)
			c.buffered_batch = 1;
		c.cache_bytes = 16u << 10;
	}
	/* Most nodes pack the short runs that scenarios write. */
	if (n->index % 3 != 2)
		c.packed_run = 8;
	c.fold_percent = n->fleet->conf.folds ? 0 : -1;
	if (n->fleet->conf.no_shortcuts)
		st_conf_without_shortcuts(&c);
	c.min_groups = n->fleet->conf.min_groups;
	c.sharding = n->fleet->conf.ordered ? "range" : "hash";
	c.shard_bytes = n->fleet->conf.shard_bytes;
	c.shuffle_shards = n->fleet->conf.shuffle_shards;
	c.split_bytes = n->fleet->conf.split_bytes;
	c.spread_bytes = n->fleet->conf.spread_bytes;
	c.merge_after_us = n->fleet->conf.merge_after_us;
	if (n->fleet->conf.split_rate)
		c.split_rate = n->fleet->conf.split_rate;
	c.replication = n->fleet->conf.replication;
	c.tombstone_age_us = n->fleet->conf.tombstone_age_us;
	c.history_retention_us = n->fleet->conf.history_retention_us;
	if (n->fleet->conf.history_grace_us)
		c.history_grace_us = n->fleet->conf.history_grace_us;
	c.sweep_interval_us = n->fleet->conf.sweep_interval_us;
	c.leader_lease_us = n->fleet->conf.leader_lease_us;
	if (c.sweep_interval_us % 2)
		c.reclaim_after_us = c.sweep_interval_us / 4;
	c.beat_us = n->fleet->conf.beat_us;
	c.log_retention = n->fleet->conf.log_retention;
	c.torn_log_wait_us = n->fleet->conf.torn_log_wait_us;
	c.resync_page = (uint32_t)n->fleet->conf.page_bytes;
	if (n->fleet->conf.row_locks_max)
		c.row_locks_max = n->fleet->conf.row_locks_max;
	/* Each part is large then, and resolved by its own entry. */
	if (n->fleet->conf.staged)
		c.part_small = c.resolve_bytes = 1;
	if (n->fleet->conf.txn_abort_after_us)
		c.txn_abort_after_us = n->fleet->conf.txn_abort_after_us;
	if (n->fleet->conf.decision_age_us)
		c.decision_age_us = n->fleet->conf.decision_age_us;
	if (n->fleet->conf.scrub_us)
		c.scrub_interval_us = n->fleet->conf.scrub_us;
	if (n->fleet->conf.resync_rate)
		c.resync_rate = n->fleet->conf.resync_rate;
	if (n->fleet->conf.move_rate)
		c.move_rate = n->fleet->conf.move_rate;
	if (n->fleet->conf.retry_window_us)
		c.retry_window_us = n->fleet->conf.retry_window_us;
	c.observer = n->observer;
	c.witness = n->fleet->conf.witness && n->index == 0;
	/* So few that a witness gets there. */
	if (n->fleet->conf.sweep_interval_us % 2)
		c.held_entries = 16;
	set_membership(n, &c);
	n->ready = false;
	n->node = NULL;
	if (n->restores) {
		start_restore(n, w, &c);
		return;
	}
	e = st_node_start(w, w->arena, &c, &ev, &n->node);
	if (e)
		failed_ev(n, e);
	else if (n->fleet->node_started)
		n->fleet->node_started(n->fleet->node_arg, n);
}

struct boot {
	struct fleet *fleet;
	struct sim_host *host;
	uint32_t node; /* 0: no node */
};

static void
boot_ev(void *arg)
{
	struct boot *b = arg;
	struct fleet *f = b->fleet;

	if (b->node >= f->conf.nodes)
		return; /* gone for good */
	if (sim_now(f->sim) < f->asleep_until)
		sim_at(f->sim, f->asleep_until, boot_ev, b);
	else if (!sim_host_up(b->host))
		sim_boot(b->host);
}

/* The supervisor. */
static void
boot_later(
    struct fleet *f, struct sim_host *h, uint32_t node, uint64_t *down_us)
{
	struct boot *b = NEW(sim_arena(f->sim), struct boot);
	uint64_t us = *down_us;

	if (us == 0)
		us = rng_between(&f->rng, DOWN_MIN_US, DOWN_MAX_US);
	*down_us = 0;
	*b = (struct boot){f, h, node};
	sim_at(f->sim, sim_now(f->sim) + us, boot_ev, b);
}

static void
node_gone(void *arg)
{
	struct fleet_node *n = arg;

	n->ready = false;
	n->node = NULL;
	boot_later(n->fleet, n->host, n->index, &n->down_us);
}

/* ---- gateways ---- */

static void
client_ev(void *owner, struct stream *s)
{
	struct fleet_gateway *g = owner;

	gw_session_serve(g->worker, s, NULL);
}

/* Each has links of its own, so any of them may build the next snapshot. */
static void
start_siblings(struct fleet_gateway *g)
{
	struct world *w = g->worker->world;
	struct gw_share *share = gw_share_new(w->arena, world_post);

	g->share = share;
	gw_catalog_use_share(g->worker->catalog, share);
	for (size_t i = 0; i < sizeof g->siblings / sizeof *g->siblings; i++) {
		g->siblings[i] = gw_worker_new(
		    w, g->worker->conf, &gw_builtin_commands, 0, 1);
		gw_catalog_use_share(g->siblings[i]->catalog, share);
	}
}

static void
boot_gateway(void *arg, struct world *w)
{
	struct fleet_gateway *g = arg;
	struct gw_conf *c = NEW(w->arena, struct gw_conf);
	struct err *e;

	gw_conf_defaults(c);
	c->fast.attached_draw = true;
	if (g->fleet->conf.no_shortcuts)
		gw_conf_without_shortcuts(c);
	c->prepare_latency_us = g->fleet->conf.driven ? 0 : UINT32_MAX;
	/* Nodes refuse a deadline beyond half of the window. */
	if (g->fleet->conf.retry_window_us)
		c->statement_timeout_us =
		    g->fleet->conf.retry_window_us * 2 / 5;
	if (g->fleet->conf.insert_batch)
		c->insert_batch = g->fleet->conf.insert_batch;
	c->seeds = g->fleet->seeds;
	c->page_bytes = g->fleet->conf.page_bytes;
	c->peer.key = fleet_cluster_key();
	if (g->fleet->conf.staged >> g->index & 1) {
		/* Whatever its size, and each row is a part of its own. */
		c->transact_bytes = 0;
		c->proposal_bytes = 64;
		/* A slice of a large commit has one row, or a few. */
		if (g->index)
			c->staged_bytes = g->index % 2 ? 64 : 256;
	}
	g->worker = gw_worker_new(w, c, &gw_builtin_commands, 0, 1);
	if (g->fleet->conf.shares_catalog)
		start_siblings(g);
	gw_adopter_start(g->worker);
	e = sim_tunnel_listen(w, w->arena, g->addr, client_ev, g);
	ASSERT(!e);
	if (g->fleet->gateway_started)
		g->fleet->gateway_started(g->fleet->gateway_arg, g);
}

static void
gateway_gone(void *arg)
{
	struct fleet_gateway *g = arg;

	if (g->fleet->gateway_ended)
		g->fleet->gateway_ended(g->fleet->gateway_arg, g);
	if (g->worker)
		gw_peers_forget_calls(g->worker->peers);
	g->worker = NULL;
	for (size_t i = 0; i < sizeof g->siblings / sizeof *g->siblings; i++) {
		if (g->siblings[i])
			gw_peers_forget_calls(g->siblings[i]->peers);
		g->siblings[i] = NULL;
	}
	boot_later(g->fleet, g->host, 0, &g->down_us);
}

/* ---- the whole ---- */

static const char *
describe(struct arena *a, struct str bytes)
{
	struct cl_frame f;
	struct buf b;
	void *msg;

	buf_init(&b, a);
	if (cl_frame_read(a, bytes, &f) ||
	    cl_msg_decode(a, f.kind, f.body, &msg))
		return arena_printf(a, "of %zu bytes", bytes.len);
	buf_printf(&b, "%llu%s ", (unsigned long long)f.request,
	    f.flags & CL_FLAG_REPLY ? " reply" : "");
	cl_msg_print(&b, f.kind, msg);
	return buf_cstr(&b);
}

static void
make_node(struct fleet *f, uint32_t i)
{
	struct arena *a = sim_arena(f->sim);
	struct fleet_node *n = &f->nodes[i];
	struct sim_host_opts o = {
	    .name = fleet_name(f, arena_printf(a, "node-%u", i + 1)),
	    .boot = boot_node,
	    .gone = node_gone,
	    .arg = n,
	    .engine_open = open_engine};

	n->fleet = f;
	n->index = i;
	n->addr = arena_printf(a, "%s:%d", o.name, NODE_PORT);
	n->disk.disk = engine_mem_disk_new(a);
	n->disk.rng = sim_rng(f->sim, o.name);
	n->disk.slow = 1;
	n->disk.conflict_ppm = 2000;
	n->observer = NEW(a, struct st_observer);
	*n->observer = (struct st_observer){.elected = elected_ev,
	    .applied = applied_ev,
	    .reset = reset_ev,
	    .arg = n};
	n->host = sim_host_new(f->sim, &o);
}

struct fleet_node *
fleet_spare_node(struct fleet *f, uint32_t i)
{
	uint32_t index = f->conf.nodes + i;

	ASSERT(index < SIM_NODES_MAX);
	if (!f->nodes[index].host)
		make_node(f, index);
	f->nodes[index].observer = NULL;
	return &f->nodes[index];
}

static void
make_gateway(struct fleet *f, uint32_t i)
{
	struct arena *a = sim_arena(f->sim);
	struct fleet_gateway *g = &f->gateways[i];
	struct sim_host_opts o = {
	    .name = fleet_name(f, arena_printf(a, "gateway-%u", i + 1)),
	    .boot = boot_gateway,
	    .gone = gateway_gone,
	    .arg = g};

	g->fleet = f;
	g->index = i;
	g->addr = arena_printf(a, "%s:%d", o.name, GATEWAY_PORT);
	g->host = sim_host_new(f->sim, &o);
}

static const char *
others_of(struct fleet *f, uint32_t self)
{
	struct buf b;

	buf_init(&b, sim_arena(f->sim));
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (i != self)
			buf_printf(
			    &b, "%s%s", b.len ? "," : "", f->nodes[i].addr);
	return buf_cstr(&b);
}

struct fleet *
fleet_new(struct sim *s, const struct fleet_conf *conf)
{
	struct arena *a = sim_arena(s);
	struct fleet *f = NEW(a, struct fleet);
	struct buf seeds;

	ASSERT(conf->nodes >= 1 && conf->nodes <= SIM_NODES_MAX);
	ASSERT(conf->gateways >= 1 && conf->gateways <= SIM_GATEWAYS_MAX);
	f->sim = s;
	f->conf = *conf;
	f->rng = sim_rng(s, fleet_name(f, "fleet"));
	buf_init(&seeds, a);
	for (uint32_t i = 0; i < conf->nodes; i++) {
		make_node(f, i);
		if (i || !conf->witness)
			buf_printf(&seeds, "%s%s", seeds.len ? "," : "",
			    f->nodes[i].addr);
	}
	f->seeds = buf_cstr(&seeds);
	for (uint32_t i = 0; i < conf->nodes; i++)
		f->nodes[i].others =
		    conf->bootstrap ? f->seeds : others_of(f, i);
	for (uint32_t i = 0; i < conf->gateways; i++)
		make_gateway(f, i);
	sim_trace_frames(s, describe);
	return f;
}

void
fleet_boot(struct fleet *f)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_boot(f->nodes[i].host);
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		sim_boot(f->gateways[i].host);
}

static void
crash(struct sim_host *h, bool power)
{
	if (power)
		sim_power_off(h);
	else
		sim_kill(h);
}

void
fleet_crash_node(struct fleet_node *n, bool power, uint64_t down_us)
{
	if (!sim_host_up(n->host))
		return;
	n->down_us = down_us;
	crash(n->host, power);
}

void
fleet_crash_gateway(struct fleet_gateway *g, bool power, uint64_t down_us)
{
	if (!sim_host_up(g->host))
		return;
	g->down_us = down_us;
	crash(g->host, power);
}

void
fleet_lose_disk(struct fleet_node *n, uint64_t down_us)
{
	if (!sim_host_up(n->host))
		return;
	n->wipe = true;
	fleet_crash_node(n, true, down_us);
}

/* The catalog has up to five voters. */
uint32_t
fleet_disks_to_lose(const struct fleet *f)
{
	uint32_t voters = f->conf.nodes < 5 ? f->conf.nodes : 5;
	uint32_t least =
	    voters < f->conf.replication ? voters : f->conf.replication;

	return (least - 1) / 2;
}

bool
fleet_catalog_is_grown(const struct fleet *f)
{
	uint32_t voters = f->conf.nodes < ST_CATALOG_VOTERS_MAX
			      ? f->conf.nodes
			      : ST_CATALOG_VOTERS_MAX;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct st_node *n = f->nodes[i].node;
		const struct st_group *g =
		    n ? st_group_find(n, CL_PLACEMENT_CATALOG, 0) : NULL;

		if (g && g->state == ST_GROUP_LEADING && st_lease_ok(g) &&
		    g->raft->applied == g->raft->last)
			return g->raft->n_members >= voters;
	}
	return false;
}

void
fleet_sleep(struct fleet *f, uint64_t until_us)
{
	f->asleep_until = until_us;
	sim_pause_all(f->sim, until_us);
}

void
fleet_rebuild(struct fleet *f)
{
	uint32_t nodes = f->conf.nodes;

	ASSERT(f->conf.witness);
	sim_trace(f->sim, "fleet", "all nodes but the witness are lost");
	f->conf.nodes = 1;
	f->conf.replication = 1;
	f->rebuilds = true;
	f->seeds = f->nodes[0].addr;
	/* Logs go on from where this one was. */
	f->invariants = NULL;
	for (uint32_t i = 1; i < nodes; i++)
		if (sim_host_up(f->nodes[i].host))
			sim_power_off(f->nodes[i].host);
	fleet_crash_node(&f->nodes[0], false, 0);
}

/* As a signal handler does it. */
static void
stop_ev(void *arg)
{
	st_node_stop(arg);
}

void
fleet_restart_node(struct fleet_node *n)
{
	if (sim_host_up(n->host) && n->node)
		world_post(sim_host_world(n->host), stop_ev, n->node);
}

void
fleet_heal(struct fleet *f)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct fleet_node *n = &f->nodes[i];

		n->disk.full_until = n->disk.low_until = 0;
		n->disk.stall_until = n->disk.flush_us = n->disk.read_us = 0;
		n->disk.io_error = false;
		n->disk.slow = 1;
		sim_clock_skew(n->host, 0);
		sim_clock_drift(n->host, 0);
		sim_pause(n->host, 0);
	}
	for (uint32_t i = 0; i < f->conf.gateways; i++) {
		sim_clock_skew(f->gateways[i].host, 0);
		sim_clock_drift(f->gateways[i].host, 0);
		sim_pause(f->gateways[i].host, 0);
	}
}

bool
fleet_ready(const struct fleet *f)
{
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		if (!f->nodes[i].ready)
			return false;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		if (!f->gateways[i].worker ||
		    !gw_worker_ready(f->gateways[i].worker))
			return false;
	return true;
}
