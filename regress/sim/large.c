/* What a large cluster costs, and how evenly it is laden (regress/bench/large):
 *
 *   large [--nodes N] [--tables N] [--slots N] [--seed N]
 *
 * One node less makes tables with a few rows; the last one joins; and when all
 * copies are in their places, a minute is listened to in which nobody asks
 * anything.  Without faults.  The exit status is 0 when all that went well. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cluster/msg.h"
#include "regress/sim/fleet.h"
#include "regress/sim/net_sim.h"
#include "regress/sim/pg.h"

#define SECOND 1000000ull
/* Virtual: until a phase is over; until nothing of the work is left to do. */
#define PATIENCE_US (300 * SECOND)
#define CALM_US     (20 * SECOND)
#define LISTEN_US   (60 * SECOND)
#define KINDS       512u
#define ROWS        100u /* of a table */

struct slot {
	uint32_t n, members[CL_COPIES_MAX], leader;
};

struct map {
	uint32_t n;
	struct slot *slots;
};

struct large {
	struct sim *sim;
	struct fleet *fleet;
	uint32_t tables;
	struct world *world; /* the client's */
	struct sim_pg *pg;
	struct arena *arena;
	bool listens, over, failed;
	uint64_t frames[KINDS]; /* between nodes, by what they say */
};

/* ---- frames ---- */

static bool
is_node(const struct sim_host *h)
{
	return str_has_prefix(str_c(sim_host_name(h)), STR("node-"));
}

static void
frame_ev(
    void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	struct large *l = arg;
	struct arena *a;
	struct cl_frame f;

	if (!l->listens || !is_node(from) || !is_node(to))
		return;
	a = arena_new(sim_arena(l->sim), "frame");
	if (!cl_frame_read(a, frame, &f) && f.kind < KINDS)
		l->frames[f.kind]++;
	arena_free(a);
}

static void
print_frames(const struct large *l)
{
	double minutes = (double)LISTEN_US / (60.0 * SECOND);
	double each = minutes * l->fleet->conf.nodes;
	uint64_t all = 0;

	for (uint16_t k = 0; k < KINDS; k++)
		all += l->frames[k];
	printf(
	    "messages per node and minute at rest: %.0f\n", (double)all / each);
	for (uint16_t k = 0; k < KINDS; k++)
		if (l->frames[k])
			printf("  %-14s %10.1f\n", cl_msg_name(k),
			    (double)l->frames[k] / each);
}

/* ---- the client ---- */

static void
fail(struct large *l, const char *what, const char *why)
{
	printf("FAILED at %.1f s: %s: %s\n", (double)sim_now(l->sim) / 1e6,
	    what, why);
	l->failed = true;
}

static void
pause(struct large *l, uint64_t us)
{
	(void)fiber_sleep(l->world, world_mono_us(l->world) + us);
}

/* Statements that succeed, sooner or later. */
static bool
ask(struct large *l, struct sim_pg_result *r, const char *sql)
{
	uint64_t until = world_mono_us(l->world) + PATIENCE_US;
	const char *why = "no connection";

	while (!l->failed && world_mono_us(l->world) < until) {
		if (!l->pg)
			l->pg =
			    sim_pg_connect(l->world, l->fleet->gateways[0].addr,
				"postgres", "postgres", until, &why);
		if (l->pg) {
			sim_pg_query(l->pg, l->arena, until, r, sql);
			if (r->status == SIM_PG_OK)
				return true;
			why = r->message ? r->message : "no answer";
			if (!r->connected) {
				sim_pg_close(l->pg);
				l->pg = NULL;
			}
		}
		pause(l, SECOND / 5);
	}
	fail(l, sql, why);
	return false;
}

static bool
all_ready(struct large *l)
{
	uint64_t until = world_mono_us(l->world) + PATIENCE_US;
	const struct fleet *f = l->fleet;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		while (sim_host_up(f->nodes[i].host) && !f->nodes[i].ready) {
			if (world_mono_us(l->world) > until) {
				fail(l, f->nodes[i].addr, "does not serve");
				return false;
			}
			pause(l, SECOND / 10);
		}
	}
	return true;
}

static bool
make_tables(struct large *l)
{
	struct sim_pg_result r;

	for (uint32_t i = 0; i < l->tables && !l->failed; i++) {
		arena_reset(l->arena);
		if (ask(l, &r,
			arena_printf(l->arena,
			    "CREATE TABLE t%u (k bigint PRIMARY KEY, v bigint)",
			    i)))
			(void)ask(l, &r,
			    arena_printf(l->arena,
				"INSERT INTO t%u SELECT g, g FROM "
				"generate_series(1, %u) g",
				i, ROWS));
	}
	return !l->failed;
}

/* ---- where copies are ---- */

static struct map
look(struct large *l)
{
	struct arena *a = sim_arena(l->sim);
	struct sim_pg_result r;
	struct map m = {0};

	arena_reset(l->arena);
	if (!ask(l, &r,
		"SELECT leader, members FROM skaidb.groups WHERE placement > 0 "
		"ORDER BY placement, slot"))
		return m;
	m.slots = NEW_N(a, struct slot, r.n_rows + 1);
	for (; m.n < r.n_rows; m.n++) {
		struct slot *s = &m.slots[m.n];
		struct str v = sim_pg_value(&r, m.n, 0);
		char *at = arena_cstr(l->arena, sim_pg_value(&r, m.n, 1));

		s->leader = v.p ? (uint32_t)atoi(arena_cstr(l->arena, v)) : 0;
		for (char *word; (word = strsep(&at, ",")) != NULL;)
			s->members[s->n++] = (uint32_t)atoi(word);
	}
	return m;
}

static bool
has(const struct slot *s, uint32_t member)
{
	for (uint32_t i = 0; i < s->n; i++)
		if (s->members[i] == member)
			return true;
	return false;
}

/* Until no copy is on its way. */
static void
wait_for_moves(struct large *l)
{
	uint64_t until = world_mono_us(l->world) + PATIENCE_US;
	struct sim_pg_result r;

	do {
		pause(l, SECOND / 2);
		arena_reset(l->arena);
		if (!ask(l, &r, "SELECT name FROM skaidb.transitions"))
			return;
	} while (r.n_rows && world_mono_us(l->world) < until);
	if (r.n_rows)
		fail(l, "moves", "they do not end");
}

static void
print_moves(const struct map *before, const struct map *now, uint32_t nodes)
{
	uint32_t copies = 0, moved = 0;

	for (uint32_t i = 0; i < now->n; i++) {
		copies += now->slots[i].n;
		for (uint32_t k = 0; k < now->slots[i].n && i < before->n; k++)
			moved +=
			    !has(&before->slots[i], now->slots[i].members[k]);
	}
	printf(
	    "moves after one join: %u of %u copies; an equal share is %.1f\n",
	    moved, copies, (double)copies / nodes);
}

/* Members are numbered from 1 on: none has left. */
static void
print_balance(const struct map *m, uint32_t nodes)
{
	uint32_t held[SIM_NODES_MAX + 1] = {0}, led[SIM_NODES_MAX + 1] = {0};
	uint32_t copies = 0, leaders = 0, held_max = 0, led_max = 0;

	for (uint32_t i = 0; i < m->n; i++) {
		const struct slot *s = &m->slots[i];

		for (uint32_t k = 0; k < s->n; k++) {
			ASSERT(s->members[k] <= nodes);
			held[s->members[k]]++;
		}
		ASSERT(s->leader <= nodes);
		led[s->leader]++;
	}
	for (uint32_t i = 1; i <= nodes; i++) {
		copies += held[i];
		leaders += led[i];
		held_max = held[i] > held_max ? held[i] : held_max;
		led_max = led[i] > led_max ? led[i] : led_max;
	}
	printf("slot balance (max/mean): copies %u / %.2f = %.2f, "
	       "leaders %u / %.2f = %.2f\n",
	    held_max, (double)copies / nodes, (double)held_max * nodes / copies,
	    led_max, (double)leaders / nodes,
	    (double)led_max * nodes / leaders);
}

/* ---- the whole ---- */

static void
join_ev(void *arg)
{
	const struct fleet *f = arg;

	sim_boot(f->nodes[f->conf.nodes - 1].host);
}

/* The last node; false when it does not get there. */
static bool
join(struct large *l)
{
	const struct sim_host *h =
	    l->fleet->nodes[l->fleet->conf.nodes - 1].host;

	sim_at(l->sim, sim_now(l->sim), join_ev, l->fleet);
	while (!sim_host_up(h))
		pause(l, SECOND / 100);
	return all_ready(l);
}

static void
measure(void *arg)
{
	struct large *l = arg;
	uint32_t nodes = l->fleet->conf.nodes;
	struct map before, now;
	uint64_t joined;

	if (!all_ready(l) || !make_tables(l))
		goto out;
	wait_for_moves(l);
	before = look(l);
	joined = sim_now(l->sim);
	if (!join(l))
		goto out;
	wait_for_moves(l);
	joined = sim_now(l->sim) - joined;
	pause(l, CALM_US);
	now = look(l);
	if (l->failed)
		goto out;
	print_moves(&before, &now, nodes);
	printf("  it took %.1f s\n", (double)joined / 1e6);
	print_balance(&now, nodes);
	sim_pg_close(l->pg);
	l->listens = true;
	pause(l, LISTEN_US);
	l->listens = false;
	print_frames(l);
out:
	l->over = true;
}

static void
boot_client(void *arg, struct world *w)
{
	struct large *l = arg;

	l->world = w;
	l->arena = arena_new(w->arena, "statement");
	fiber_spawn(w, "client", FIBER_STACK_GATEWAY, measure, l);
}

static bool
parse(int argc, char **argv, struct fleet_conf *fc, uint64_t *tables,
    uint64_t *seed)
{
	uint64_t nodes = fc->nodes, slots = fc->slots;

	for (int i = 1; i < argc; i += 2) {
		uint64_t *to = strcmp(argv[i], "--nodes") == 0    ? &nodes
			       : strcmp(argv[i], "--tables") == 0 ? tables
			       : strcmp(argv[i], "--slots") == 0  ? &slots
			       : strcmp(argv[i], "--seed") == 0   ? seed
								  : NULL;

		if (!to || !argv[i + 1] || !str_u64(str_c(argv[i + 1]), to))
			return false;
	}
	fc->nodes = (uint32_t)nodes;
	fc->slots = (uint32_t)slots;
	return nodes >= 2 && nodes <= SIM_NODES_MAX && *tables >= 1;
}

int
main(int argc, char **argv)
{
	struct fleet_conf fc = {.nodes = 100,
	    .gateways = 1,
	    .slots = 256,
	    .replication = 3,
	    .leader_lease_us = 600000,
	    .beat_us = 100000,
	    .log_retention = 64u << 20,
	    .page_bytes = 1u << 20,
	    .tombstone_age_us = 60 * SECOND,
	    .sweep_interval_us = 5 * SECOND};
	struct sim_host_opts client = {.name = "client", .boot = boot_client};
	uint64_t tables = 100, seed = 1;
	struct large *l;
	struct sim *sim;
	bool failed;

	if (!parse(argc, argv, &fc, &tables, &seed)) {
		fprintf(stderr, "usage: large [--nodes N] [--tables N] "
				"[--slots N] [--seed N]\n");
		return 2;
	}
	fc.min_groups = cl_groups_for_nodes(fc.nodes - 1);
	sim = sim_new(seed);
	l = NEW(sim_arena(sim), struct large);
	l->sim = sim;
	l->tables = (uint32_t)tables;
	l->fleet = fleet_new(l->sim, &fc);
	sim_net_tap(l->sim, frame_ev, l);
	for (uint32_t i = 0; i + 1 < fc.nodes; i++)
		sim_boot(l->fleet->nodes[i].host);
	sim_boot(l->fleet->gateways[0].host);
	client.arg = l;
	sim_boot(sim_host_new(l->sim, &client));
	sim_run(l->sim, UINT64_MAX, &l->over);
	failed = l->failed;
	sim_free(sim);
	return failed;
}
