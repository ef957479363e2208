#include "regress/sim/script.h"

#include "cluster/msg.h"
#include "storage/raft/elect.h"
#include "storage/raft/group.h"
#include "storage/state/txns.h"

#define MS SCRIPT_MS
/* A script begins with logs that are older than CL_READ_BOUND. */
#define ROUNDS  2u
#define REST_US (300 * MS)

/* ---- the cluster ---- */

/* Without leases a successor is elected sooner than its clock catches up. */
void
script_shape(struct fleet_conf *f)
{
	*f = (struct fleet_conf){.nodes = SCRIPT_NODES,
	    .gateways = 2,
	    .ordered = f->ordered,
	    .slots = 4,
	    .min_groups = 1,
	    .replication = 1,
	    .no_forwarding = true,
	    .beat_us = 30 * MS,
	    .log_retention = 1u << 20,
	    .page_bytes = 64u << 10,
	    .tombstone_age_us = 500 * MS,
	    .history_retention_us = 1000 * MS,
	    .history_grace_us = 1500 * MS,
	    .sweep_interval_us = 500 * MS,
	    .transactions = true};
}

uint32_t
script_table_id(const struct cl_catalog *c, const char *table)
{
	const struct cl_object *o;
	size_t at = 0;

	while (c && (o = cl_each(c, CL_TABLE, &at)))
		if (str_eq(o->u.table.name, str_c(table)))
			return o->id;
	return 0;
}

struct st_group *
script_group(const struct script *s, uint32_t node, const char *table)
{
	struct st_node *n = s->fleet->nodes[node].node;
	uint32_t id = n ? script_table_id(n->catalog.snap, table) : 0;

	return id ? st_group_find(
			n, cl_catalog_table(n->catalog.snap, id)->placement, 0)
		  : NULL;
}

/* Returns SCRIPT_NODES if there is none. */
static uint32_t
find_leader(const struct script *s)
{
	for (uint32_t i = 0; i < SCRIPT_NODES; i++) {
		const struct st_group *g = script_group(s, i, "three");

		if (g && g->state == ST_GROUP_LEADING)
			return i;
	}
	return SCRIPT_NODES;
}

static bool
has_leader(const struct script *s)
{
	return find_leader(s) < SCRIPT_NODES;
}

uint32_t
script_leader(struct script *s)
{
	/* The balancer may be transferring the leadership. */
	script_wait(s, has_leader, 100);
	s->abandoned |= !has_leader(s);
	return has_leader(s) ? find_leader(s) : 0;
}

uint32_t
script_member(const struct script *s, uint32_t node)
{
	return st_node_member(s->fleet->nodes[node].node);
}

static void
transfer_fiber(void *arg)
{
	struct script *s = arg;
	struct st_group *g = script_group(s, script_leader(s), "three");

	if (!s->abandoned)
		st_group_hand_over(g, script_member(s, s->successor));
}

/* A request can make the old leader win the election, and the next sweep
 * returns the group to it. */
void
script_lead_at(struct script *s, uint32_t node)
{
	s->successor = node;
	for (unsigned ms = 0; !s->abandoned; ms++) {
		const struct st_group *g = script_group(s, node, "three");

		if (g && g->state == ST_GROUP_LEADING)
			return;
		if (ms % 300 == 0)
			sim_spawn(s->fleet->nodes[script_leader(s)].host,
			    "hand over", transfer_fiber, s);
		client_sleep(s->client, MS);
		s->abandoned |= ms == 1000;
	}
}

/* ---- faults ---- */

bool
script_brings_catalog(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_CATALOG;
}

/* SCRIPT_NODES for a host that is no node. */
static uint32_t
node_at(const struct script *s, const struct sim_host *h)
{
	uint32_t i = 0;

	while (i < SCRIPT_NODES && s->fleet->nodes[i].host != h)
		i++;
	return i;
}

bool
script_fast_has_part(const struct script *s)
{
	const struct st_group *g = script_group(s, SCRIPT_FAST, "fast");

	return g && g->txns && !list_empty(st_txns_parts(g->txns));
}

static bool
gate_ev(void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	struct script *s = arg;
	uint32_t x = node_at(s, from), y = node_at(s, to);
	struct cur head = cur_of(frame);
	const struct sim_host *second = s->fleet->gateways[1].host;
	uint16_t kind;

	(void)cur_le32(&head);
	kind = cur_le16(&head);
	if (s->held.when && (x < SCRIPT_NODES || y < SCRIPT_NODES) &&
	    s->held.when(s, &(struct script_frame){
				x, y, from == second || to == second, kind}))
		return false;
	if (x < SCRIPT_NODES && y < SCRIPT_NODES)
		return !(x == s->held.from && s->held.to[y]) &&
		       !(y == SCRIPT_FAST && s->held.resolves &&
			   script_fast_has_part(s));
	if (y < SCRIPT_NODES && kind == CL_MSG_DRAW)
		s->drawn_at = y;
	if (!s->held.round || x != SCRIPT_FAST ||
	    to != s->fleet->gateways[0].host || kind != CL_MSG_NEWEST)
		return true;
	s->round_waits = true;
	return false;
}

void
script_isolate(struct script *s, bool cut)
{
	const struct fleet *f = s->fleet;

	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		sim_net_block(f->gateways[1].host, f->nodes[i].host, cut);
}

void
script_hurry(struct script *s, uint32_t node, int64_t ahead_ms)
{
	s->held.from = node;
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		s->held.to[i] = true;
	sim_clock_skew(s->fleet->nodes[node].host, ahead_ms * MS);
}

void
script_wait(
    struct script *s, bool (*met)(const struct script *s), uint64_t limit_ms)
{
	for (uint64_t ms = 0; !s->abandoned && !met(s); ms++) {
		s->abandoned = ms == limit_ms;
		client_sleep(s->client, MS);
	}
}

/* ---- sessions ---- */

struct script_session *
script_session(struct script *s)
{
	struct script_session *x = &s->sessions[s->n_sessions++];

	ASSERT(s->n_sessions <= SCRIPT_SESSIONS);
	*x = (struct script_session){.client = *s->client};
	x->client.pg = NULL;
	x->client.by_gateway = 2;
	return x;
}

struct script_session *
script_at_first_gateway(struct script *s)
{
	struct script_session *x = script_session(s);

	x->client.by_gateway = 1;
	return x;
}

static void
send_fiber(void *arg)
{
	struct script_session *x = arg;
	uint64_t started;

	if (client_query(&x->client, &x->result, &started, "%s", x->sql) &&
	    !(x->expected && strcmp(x->result.sqlstate, x->expected) == 0))
		client_expect_fair(&x->client, &x->result);
	x->busy = false;
}

void
script_send(struct script *s, struct script_session *x, const char *sql)
{
	if (s->abandoned)
		return;
	x->sql = sql;
	x->busy = true;
	(void)fiber_spawn(
	    s->client->world, "session", FIBER_STACK_GATEWAY, send_fiber, x);
}

static void
await_idle(struct script *s, const struct script_session *x)
{
	while (x->busy)
		client_sleep(s->client, MS);
}

const struct sim_pg_result *
script_await(struct script *s, struct script_session *x)
{
	await_idle(s, x);
	s->abandoned |= x->result.status != SIM_PG_OK;
	return s->abandoned ? NULL : &x->result;
}

const struct sim_pg_result *
script_run(struct script *s, struct script_session *x, const char *sql)
{
	if (!x)
		x = script_session(s);
	script_send(s, x, sql);
	return script_await(s, x);
}

void
script_expect(struct script *s, const struct sim_pg_result *r,
    const char *wanted, const char *claim)
{
	struct str got;

	if (!r)
		return;
	got = r->n_rows ? sim_pg_value(r, r->n_rows - 1, 0) : STR("no row");
	if (!str_eq(got, str_c(wanted)))
		run_fail(s->client->run, "%s: %s, but got %.*s instead of %s",
		    s->name, claim, STR_FMT(got), wanted);
}

/* ---- a script's beginning and end ---- */

void
script_create(
    struct script *s, const char *table, uint32_t first_node, uint32_t n_nodes)
{
	struct sim_pg_result r;
	struct buf ids;

	buf_init(&ids, s->client->arena);
	for (uint32_t i = first_node; i < first_node + n_nodes; i++)
		buf_printf(&ids, "%s%u", ids.len ? "," : "",
		    st_node_member(s->fleet->nodes[i].node));
	if (client_insist(s->client, &r,
		"CREATE TABLE IF NOT EXISTS %s (k int PRIMARY KEY, v int) "
		"WITH (nodes = '%s')",
		table, buf_cstr(&ids)))
		(void)client_insist(s->client, &r,
		    "INSERT INTO %s VALUES (1, 0) "
		    "ON CONFLICT (k) DO UPDATE SET v = 0",
		    table);
}

void
script_move(struct script *s, uint32_t first, uint32_t n)
{
	struct buf sql;

	buf_init(&sql, s->client->arena);
	for (uint32_t i = first; i < first + n; i++)
		buf_printf(&sql, "%s%u",
		    i > first ? "," : "ALTER TABLE three SET (nodes = '",
		    script_member(s, i % SCRIPT_NODES));
	buf_printf(&sql, "')");
	script_run(s, NULL, buf_cstr(&sql));
	client_sleep(s->client, 10000 * SCRIPT_MS);
}

/* `one` comes last, so that its snapshot includes the other two. */
static void
reset_tables(struct script *s)
{
	script_create(s, "three", SCRIPT_ONE + 1, 3);
	script_create(s, "fast", SCRIPT_FAST, 1);
	script_create(s, "one", SCRIPT_ONE, 1);
}

void
script_setup(struct client *c)
{
	script_setup_in(c, NEW(sim_arena(c->run->sim), struct script));
}

void
script_setup_in(struct client *c, struct script *s)
{
	s->client = c;
	s->fleet = c->run->fleet;
	c->run->state = s;
	sim_net_gate(c->run->sim, gate_ev, s);
	reset_tables(s);
}

static bool
has_true_time(const struct script *s)
{
	cl_stamp limit = cl_stamp_of_us(sim_wall_us(s->fleet->sim) + MS);

	if (!fleet_ready(s->fleet))
		return false;
	for (uint32_t i = 0; i < SCRIPT_NODES; i++)
		if (st_now(s->fleet->nodes[i].node) > limit)
			return false;
	return true;
}

/* A gateway advances the cluster's time by its monotonic clock, and the nodes
 * adopt that time again. So the cluster stays ahead unless gateways are slow.
 */
static void
await_true_time(struct script *s)
{
	bool first = true;

	do {
		/* The end of the work phase resets all clocks. */
		if (first || s->client->run->phase != RUN_WORK)
			for (uint32_t i = 0; i < s->fleet->conf.gateways; i++)
				sim_clock_drift(
				    s->fleet->gateways[i].host, -500000);
		first = false;
		client_sleep(s->client, REST_US);
	} while (!has_true_time(s));
	client_sleep(s->client, REST_US);
	fleet_heal(s->fleet);
}

bool
script_play(struct client *c, const char *name, void (*play)(struct script *s))
{
	struct script *s = c->run->state;
	bool completed;

	*s = (struct script){.client = c, .fleet = s->fleet, .name = name};
	sim_net_conf(c->run->sim,
	    &(struct sim_net_conf){.latency_us = 300, .latency_min_us = 50});
	reset_tables(s);
	/* In a round, a gateway that was slow reads the clocks of all nodes. */
	script_run(s, NULL, "SELECT pg_export_snapshot()");
	client_sleep(c, REST_US);
	sim_trace(c->run->sim, "script", "%s begins", name);
	c->run->in_script = true;
	play(s);
	c->run->in_script = false;
	completed = !s->abandoned;
	sim_trace(c->run->sim, "script", "%s is %s", name,
	    completed ? "complete" : "abandoned");
	s->held = (struct script_held){.round = false};
	fleet_heal(s->fleet);
	for (uint32_t i = 0; i < s->n_sessions; i++) {
		await_idle(s, &s->sessions[i]);
		client_leave(&s->sessions[i].client);
	}
	await_true_time(s);
	return completed;
}

void
script_insist(struct client *c, const char *name,
    void (*play)(struct script *s), unsigned attempts)
{
	while (attempts--)
		if (script_play(c, name, play))
			return;
	run_fail(c->run, "%s was abandoned in every round", name);
}

void
script_play_all(struct client *c, const struct named_script *all, size_t count)
{
	bool *completed = NEW_N(sim_arena(c->run->sim), bool, count);

	for (size_t n = 0; n < ROUNDS * count; n++) {
		size_t i = n % count;

		completed[i] |= script_play(c, all[i].name, all[i].play);
	}
	for (size_t i = 0; i < count; i++)
		if (!completed[i])
			script_insist(c, all[i].name, all[i].play, 1);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}
