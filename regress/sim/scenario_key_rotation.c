/* An operator changes the cluster key again and again, one process at a time
 * and in any order (doc/manual/secrets.md). */
#include <inttypes.h>

#include "base/metrics.h"
#include "cluster/detour.h"
#include "cluster/secret_list.h"
#include "gateway/worker/peer_renewal.h"
#include "gateway/worker/worker.h"
#include "regress/sim/rows.h"
#include "regress/sim/scenarios.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/peer.h"

#define SECOND   1000000ull
#define OPERATOR 1u
#define POLL_US  (SECOND / 10)
/* The longest pause between two attempts to renew a connection, and more. */
#define RENEWED_US (20 * SECOND)
#define CLOSED_US  (2 * SECOND)
#define ROWS       3u
#define PROCESSES  (SIM_NODES_MAX + SIM_GATEWAYS_MAX)

struct rotation {
	struct fleet *fleet;
	struct str key;
	uint32_t round;
	/* The nodes' files, and then the gateways'; empty before the first
	 * change. */
	struct cl_key_file files[PROCESSES];
	uint64_t added;
	uint64_t lost_replies;
};

/* ---- the key files ---- */

/* Returns NULL while the process is down. */
static struct cl_keyring *
keyring_of(const struct fleet *f, uint32_t i)
{
	const struct fleet_gateway *g;

	if (i < f->conf.nodes)
		return f->nodes[i].node ? st_keyring(f->nodes[i].node) : NULL;
	g = &f->gateways[i - f->conf.nodes];
	return g->worker ? gw_peers_keyring(g->worker->peers) : NULL;
}

static void
read_file(const struct rotation *x, uint32_t i)
{
	struct cl_keyring *keyring = keyring_of(x->fleet, i);

	if (keyring && x->files[i].current.len)
		cl_keyring_set(keyring, x->files[i]);
}

static void
node_started(void *arg, struct fleet_node *n)
{
	read_file(arg, n->index);
}

static void
gateway_started(void *arg, struct fleet_gateway *g)
{
	read_file(arg, g->fleet->conf.nodes + g->index);
}

static void
begin(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct rotation *x = c->run->state = NEW(a, struct rotation);
	struct fleet *f = x->fleet = c->run->fleet;

	x->key = fleet_cluster_key();
	f->node_started = node_started;
	f->gateway_started = gateway_started;
	f->node_arg = f->gateway_arg = x;
}

static struct cl_key_file
next_key(struct client *c)
{
	struct rotation *x = c->run->state;
	struct cl_key_file file = {.previous = x->key};

	file.current = x->key = str_c(arena_printf(sim_arena(c->run->sim),
	    "the cluster key of round %08u", ++x->round));
	return file;
}

/* Gives every process the file, with pauses in between. */
static void
distribute(struct client *c, struct cl_key_file file)
{
	struct rotation *x = c->run->state;
	uint32_t n = x->fleet->conf.nodes + x->fleet->conf.gateways;

	for (uint32_t left = n; left;) {
		uint32_t i = (uint32_t)rng_below(&c->rng, n);

		if (str_eq(x->files[i].current, file.current) &&
		    str_eq(x->files[i].previous, file.previous))
			continue;
		x->files[i] = file;
		read_file(x, i);
		left--;
		client_sleep(c, rng_below(&c->rng, 8 * SECOND / n));
	}
}

static void
shape(struct fleet_conf *f)
{
	f->shares_catalog = false;
}

/* ---- a process that keeps the old key ---- */

struct outsider {
	struct cl_router router;
	struct cl_dial dial;
	struct net_conn *conn; /* NULL: refused or closed */
};

static void
outsider_opened_ev(void *owner)
{
	struct outsider *o = owner;

	cl_dial_opened(&o->dial, o->conn);
}

static void
outsider_frame_ev(void *owner, struct str frame)
{
	struct outsider *o = owner;

	if (cl_dial_frame(&o->dial, o->router.arena, o->conn, frame)) {
		net_close(o->router.world, o->conn);
		o->conn = NULL;
	}
}

static void
outsider_closed_ev(void *owner, const char *why)
{
	(void)why;
	((struct outsider *)owner)->conn = NULL;
}

/* Its connection stays open if the node has answered a request. */
static struct outsider *
outsider_connect(struct client *c, const struct fleet_node *n, struct str key)
{
	static const struct net_events events = {.opened = outsider_opened_ev,
	    .frame = outsider_frame_ev,
	    .closed = outsider_closed_ev};
	static const struct cl_ping ping;
	struct arena *a = c->world->arena;
	struct outsider *o = NEW(a, struct outsider);

	o->router = (struct cl_router){.world = c->world,
	    .arena = a,
	    .keyring = cl_keyring_new(a, (struct cl_key_file){.current = key}),
	    .cluster = n->node->id.cluster};
	cl_dial_ask(&o->dial, &o->router, CL_MSG_PING, &ping);
	ASSERT(!net_connect(c->world, a, n->addr, &events, o, &o->conn));
	while (o->conn && o->dial.state != CL_DIAL_THROUGH)
		client_sleep(c, POLL_US);
	return o;
}

/* ---- key_rotation: by the manual, and without faults ---- */

struct reply_watch {
	struct gw_call_observer observer;
	struct rotation *rotation;
};

static void
call_begun_ev(
    struct gw_call_observer *o, const struct gw_call *call, uint32_t member)
{
	(void)o, (void)call, (void)member;
}

/* A gateway also ends calls whose replies it no longer needs: without a reason,
 * or to ask for a newer catalog. A connection's end always gives a reason. */
static void
call_ended_ev(struct gw_call_observer *o, const struct gw_call *call)
{
	CONTAINER(o, struct reply_watch, observer)->rotation->lost_replies +=
	    call->result == GW_UNKNOWN && call->why &&
	    strcmp(call->why, "poll given up") != 0;
}

static void
watch_replies(struct client *c)
{
	const struct fleet *f = c->run->fleet;

	for (uint32_t i = 0; i < f->conf.gateways; i++) {
		struct reply_watch *w =
		    NEW(sim_arena(c->run->sim), struct reply_watch);

		*w = (struct reply_watch){
		    {.begun = call_begun_ev, .ended = call_ended_ev},
		    c->run->state};
		gw_peers_observe(f->gateways[i].worker->peers, &w->observer);
	}
}

/* As skaidb.secrets counts them. */
static uint32_t
on_previous_key(struct client *c)
{
	const struct fleet *f = c->run->fleet;
	uint32_t sum = 0;

	for (uint32_t i = 0; i < f->conf.nodes; i++) {
		struct cl_secret_list list;

		cl_secret_list_init(&list, c->arena, keyring_of(f, i), true);
		st_conns_count_keys(f->nodes[i].node, &list);
		sum += list.msg.items[1].connections;
	}
	return sum;
}

static void
rotate(struct client *c)
{
	const struct rotation *x = c->run->state;
	const struct fleet *f = c->run->fleet;
	const struct fleet_node *n =
	    &f->nodes[rng_below(&c->rng, f->conf.nodes)];
	uint64_t broken = metric_total(M_GW_LINKS_BROKEN);
	uint64_t lost = x->lost_replies;
	struct cl_key_file file = next_key(c);
	const struct outsider *o;

	distribute(c, file);
	o = outsider_connect(c, n, file.previous);
	if (!o->conn)
		run_fail(c->run, "the previous key is refused too early");
	for (uint64_t us = 0; us < RENEWED_US && on_previous_key(c) > 1;
	     us += POLL_US)
		client_sleep(c, POLL_US);
	if (on_previous_key(c) > 1)
		run_fail(c->run, "%u connections keep the previous key",
		    on_previous_key(c) - 1);
	distribute(c, (struct cl_key_file){.current = file.current});
	client_sleep(c, CLOSED_US);
	if (o->conn || outsider_connect(c, n, file.previous)->conn)
		run_fail(c->run, "the removed key still gives access");
	if (metric_total(M_GW_LINKS_BROKEN) != broken ||
	    x->lost_replies != lost)
		run_fail(c->run, "a gateway has lost a link or a reply");
}

static void
calm_shape(struct fleet_conf *f)
{
	shape(f);
	f->level = 0;
	f->transactions = true;
}

static void
calm_setup(struct client *c)
{
	struct sim_pg_result r;

	begin(c);
	(void)client_insist(c, &r,
	    "CREATE TABLE counter (k int PRIMARY KEY, v int); "
	    "INSERT INTO counter SELECT generate_series(0, %u), 0",
	    ROWS - 1);
	watch_replies(c);
}

static bool
must(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "%s", sql) && r.status == SIM_PG_OK)
		return true;
	run_fail(c->run, "%s has failed: %s", sql, r.sqlstate);
	return false;
}

/* The others wait for the row, so requests are in flight at any time. */
static void
calm_work(struct client *c)
{
	struct rotation *x = c->run->state;

	if (c->index == OPERATOR) {
		rotate(c);
		return;
	}
	if (!must(c, arena_printf(c->arena,
			 "BEGIN; UPDATE counter SET v = v + 1 WHERE k = %u",
			 (unsigned)rng_below(&c->rng, ROWS))))
		return;
	client_sleep(c, rng_below(&c->rng, SECOND));
	x->added += must(c, "COMMIT");
}

static void
calm_check(struct client *c)
{
	const struct rotation *x = c->run->state;
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT 1 FROM counter HAVING sum(v) = %" PRIu64, x->added) &&
	    !r.n_rows)
		run_fail(
		    c->run, "the counters do not add up to %" PRIu64, x->added);
}

const struct scenario scenario_key_rotation = {
    .name = "key_rotation",
    .claim = "a change of the cluster key fails no request, and locks out the "
	     "old key",
    .clients = 7,
    .faults_not = CHAOS_ALL,
    .think_us = 60000,
    .shape = calm_shape,
    .setup = calm_setup,
    .work = calm_work,
    .check = calm_check,
};

/* ---- key_haste: the operator waits for nothing, and there are faults ---- */

#define HASTE_US   (2 * SECOND)
#define HASTE_KEYS 4

static void
haste_setup(struct client *c)
{
	begin(c);
	rows_make_table(c);
}

static void
haste_work(struct client *c)
{
	static const enum reg_kind kinds[] = {
	    REG_INSERT, REG_UPDATE, REG_UPSERT, REG_READ, REG_READ, REG_DELETE};
	struct cl_key_file file;

	if (c->index != OPERATOR) {
		rows_do(c,
		    kinds[rng_below(&c->rng, sizeof kinds / sizeof *kinds)],
		    rows_key(c, HASTE_US, HASTE_KEYS));
		return;
	}
	file = next_key(c);
	distribute(c, file);
	distribute(c, (struct cl_key_file){.current = file.current});
}

static void
haste_check(struct client *c)
{
	rows_check(c, HASTE_US, HASTE_KEYS);
}

const struct scenario scenario_key_haste = {
    .name = "key_haste",
    .claim = "hasty changes of the cluster key during faults lose nothing",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .shape = shape,
    .setup = haste_setup,
    .work = haste_work,
    .check = haste_check,
};
