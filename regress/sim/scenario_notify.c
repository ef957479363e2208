/* Notifications: a listener whose connection lasts receives each notification
 * that was committed after its LISTEN, once, and none that was not committed.
 * Most notifications are committed with a row, which says what became of them.
 */
#include <inttypes.h>

#include "base/map.h"
#include "regress/sim/scenarios.h"

#define SECOND    1000000ull
#define LISTENERS 3u
/* A listener that has missed a notification is disconnected within this. */
#define LEARN_US (45 * SECOND)
/* Payloads above this are values of a counter, and show the commit order. */
#define COUNTER_FIRST 1000000000u

/* A notification; its payload is its index plus 1. */
struct note {
	uint32_t client;
	bool with_row;
	bool committed, refused;
	bool delivered; /* acknowledged without a warning */
};

/* One connection that listens. */
struct listener {
	uint64_t connection;
	uint32_t first; /* the first note that was sent after its LISTEN */
	struct map *got;
	uint64_t count;                 /* the last value of the counter */
	uint64_t last[RUN_CLIENTS_MAX]; /* the last delivered one, by sender */
};

struct notes {
	struct note *items;
	uint32_t n, cap;
	struct listener listeners[LISTENERS];
	struct timer strike;
};

static struct notes *
notes_of(struct run *r)
{
	if (!r->state)
		r->state = NEW(sim_arena(r->sim), struct notes);
	return r->state;
}

static void
notify_setup(struct client *c)
{
	struct sim_pg_result r;

	(void)client_insist(
	    c, &r, "CREATE TABLE IF NOT EXISTS n (v bigint PRIMARY KEY)");
	(void)client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS counter (k int PRIMARY KEY, v bigint)");
	(void)client_insist(c, &r,
	    "INSERT INTO counter VALUES (1, %u) ON CONFLICT DO NOTHING",
	    COUNTER_FIRST);
}

static void
strike_ev(void *arg)
{
	struct client *c = arg;

	if (c->run->phase == RUN_WORK)
		fleet_crash_gateway(
		    &c->run->fleet->gateways[c->gateway], false, 0);
}

/* Random faults seldom fall between a commit and its notification. */
static void
aim_at_commit(struct client *c)
{
	if (c->index == LISTENERS && !c->run->opts.no_faults &&
	    rng_below(&c->rng, 60) == 0)
		timer_set(c->world, &notes_of(c->run)->strike,
		    world_mono_us(c->world) + rng_below(&c->rng, 12000),
		    strike_ev, c);
}

static void
send_one(struct client *c)
{
	struct notes *all = notes_of(c->run);
	uint64_t form = rng_below(&c->rng, 4), started;
	struct sim_pg_result r;
	struct note *x;
	uint32_t v;
	bool sent;

	if (!client_connect(c))
		return;
	all->items = arena_more(sim_arena(c->run->sim), all->items, all->n,
	    &all->cap, sizeof *all->items);
	v = ++all->n;
	all->items[v - 1] = (struct note){c->index, .with_row = form > 0};
	aim_at_commit(c);
	if (form == 0)
		sent = client_query(c, &r, &started, "NOTIFY c, '%u'", v);
	else if (form == 1)
		sent = client_query(c, &r, &started,
		    "INSERT INTO n VALUES (%u) RETURNING pg_notify('c', '%u')",
		    v, v);
	else
		sent = client_query(c, &r, &started,
		    "INSERT INTO n VALUES (%u); NOTIFY c, '%u'", v, v);
	if (!sent)
		return;
	client_expect_fair(c, &r);
	x = &all->items[v - 1];
	x->delivered = r.status == SIM_PG_OK && r.connected && !r.n_notices;
	x->committed = x->delivered;
	x->refused = r.status == SIM_PG_ERROR && r.connected;
}

static void
count_once(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"UPDATE counter SET v = v + 1 WHERE k = 1 RETURNING "
		"pg_notify('c', v::text)"))
		client_expect_fair(c, &r);
}

static void
receive(struct client *c, struct listener *l, uint64_t v)
{
	struct notes *all = notes_of(c->run);
	const struct note *x = v && v <= all->n ? &all->items[v - 1] : NULL;

	if (v > COUNTER_FIRST) {
		/* Older feature levels do not keep the order. */
		if (v <= l->count && !c->run->fleet->conf.level)
			run_fail(c->run,
			    "listener %u got count %" PRIu64 " after %" PRIu64,
			    c->index, v, l->count);
		l->count = v;
		return;
	}
	if (!x || x->refused || map_get(l->got, MAP_KEY(&v))) {
		run_fail(c->run, "listener %u got %" PRIu64 ", which %s",
		    c->index, v,
		    x && !x->refused ? "it had already" : "was not committed");
		return;
	}
	map_put(l->got, MAP_KEY(&v), all);
	if (x->delivered && v < l->last[x->client])
		run_fail(c->run, "listener %u got %" PRIu64 " after %" PRIu64,
		    c->index, v, l->last[x->client]);
	l->last[x->client] = v;
}

/* Runs a statement on the listening connection; false if that has ended. */
static bool
ask(struct client *c, struct listener *l, struct sim_pg_result *r,
    const char *sql)
{
	if (!l->got || !client_in_block(c, l->connection, r, sql))
		return false;
	for (uint32_t i = 0; i < r->n_notified; i++)
		receive(c, l, r->notified[i]);
	return r->connected;
}

static void
start_listening(struct client *c, struct listener *l)
{
	struct sim_pg_result r;
	uint64_t started;

	l->got = NULL;
	client_leave(c);
	if (!client_query(c, &r, &started, "LISTEN c") ||
	    r.status != SIM_PG_OK || !r.connected)
		return;
	*l = (struct listener){.connection = c->connects,
	    .first = notes_of(c->run)->n,
	    .got = map_new(sim_arena(c->run->sim))};
	for (uint32_t i = 0; i < r.n_notified; i++)
		receive(c, l, r.notified[i]);
}

/* The first committed note below `end` that the listener lacks, or 0. */
static uint64_t
first_gap(const struct notes *all, const struct listener *l, uint32_t end)
{
	for (uint64_t v = l->first + 1; v <= end; v++)
		if (all->items[v - 1].committed &&
		    !map_get(l->got, MAP_KEY(&v)))
			return v;
	return 0;
}

static void
note_rows(struct notes *all, const struct sim_pg_result *r)
{
	uint64_t v;

	for (uint32_t i = 0; r->status == SIM_PG_OK && i < r->n_rows; i++)
		if (str_number(sim_pg_value(r, i, 0), &v) && v && v <= all->n)
			all->items[v - 1].committed = true;
}

/* A gap must close, or the connection must end. */
static void
listen_once(struct client *c)
{
	struct notes *all = notes_of(c->run);
	struct listener *l = &all->listeners[c->index];
	bool read = rng_below(&c->rng, 20) == 0;
	struct sim_pg_result r;
	uint64_t gap;

	if (!ask(c, l, &r, read ? "SELECT v FROM n" : "SELECT 0")) {
		start_listening(c, l);
		return;
	}
	note_rows(all, &r);
	gap = first_gap(all, l, all->n);
	for (uint64_t waited = 0, pause = 10000; gap; waited += pause) {
		/* While faults last, a queued notification can stay queued. */
		if (c->run->phase == RUN_WORK && !all->items[gap - 1].delivered)
			waited = 0;
		pause = pause < SECOND ? 2 * pause : pause;
		client_sleep(c, pause);
		if (!ask(c, l, &r, "SELECT 0") ||
		    map_get(l->got, MAP_KEY(&gap)))
			return;
		if (waited > LEARN_US) {
			run_fail(c->run,
			    "listener %u missed %" PRIu64 " and was not told",
			    c->index, gap);
			l->got = NULL;
			return;
		}
	}
}

static void
notify_work(struct client *c)
{
	if (c->index < LISTENERS)
		listen_once(c);
	else if (rng_below(&c->rng, 3) == 0)
		count_once(c);
	else
		send_one(c);
}

/* The relay also carries the counters of pg_stat_statements. */
static void
check_statistics(struct client *c)
{
	static const char find[] = "SELECT calls FROM pg_stat_statements "
				   "WHERE query = 'SELECT v FROM n'";
	struct sim_pg_result r;

	if (client_insist(c, &r, find) && r.n_rows != 1)
		run_fail(c->run, "pg_stat_statements has %u rows for one query",
		    r.n_rows);
	if (client_insist(c, &r, "SELECT pg_stat_statements_reset()") &&
	    client_insist(c, &r, find) && r.n_rows)
		run_fail(c->run, "pg_stat_statements kept a row after a reset");
}

/* No notification came of a transaction whose row is missing. */
static void
notify_check(struct client *c)
{
	struct notes *all = notes_of(c->run);
	struct sim_pg_result r;

	for (uint32_t i = 0; i < all->n; i++)
		all->items[i].committed = !all->items[i].with_row;
	if (!client_insist(c, &r, "SELECT v FROM n"))
		return;
	note_rows(all, &r);
	for (uint64_t v = 1; v <= all->n; v++)
		for (uint32_t i = 0; i < LISTENERS; i++)
			if (!all->items[v - 1].committed &&
			    all->listeners[i].got &&
			    map_get(all->listeners[i].got, MAP_KEY(&v)))
				run_fail(c->run,
				    "%" PRIu64 " was delivered without its row",
				    v);
	check_statistics(c);
}

const struct scenario scenario_notify = {
    .name = "notify",
    .claim = "a listener gets each notification once and in order, or is "
	     "disconnected",
    .clients = LISTENERS + 3,
    .gateways = 3,
    .faults_not = CHAOS_APART | CHAOS_HOUR,
    .think_us = 100000,
    .upgrades = true,
    .setup = notify_setup,
    .work = notify_work,
    .check = notify_check,
};
