/* Sessions on two gateways wait for each other in a ring, with a random kind of
 * wait for each link. One member fails if no link can give way, and none
 * otherwise, or if the ring is left open. */
#include "cluster/feature.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS       SCRIPT_MS
#define RING_MAX 4u
#define RINGS    6u
#define OPEN_MS  2500u /* for how long an open ring must not fail */
#define ENDS_MS  6000u
#define GATEWAYS 2u
#define N_KINDS  (sizeof kinds / sizeof *kinds)
/* A later program would fail rather than show a reader two definitions. */
#define MIGRATION                                                              \
	"SET LOCAL skaidb.compatibility_level = 11; CREATE TABLE n# (); "

/* In the statements, # stands for the number of the link. */
static const struct kind {
	const char *holds, *waits;
	/* Of a third session, which waits for the holder ahead of the waiter.
	 */
	const char *queued;
	bool gives_way;
} kinds[] = {
    {"UPDATE t# SET v = 1", "UPDATE t# SET v = 2", NULL, false},
    {"SELECT pg_advisory_xact_lock(#)", "SELECT pg_advisory_xact_lock(#)", NULL,
	false},
    {"LOCK t# IN SHARE MODE", "UPDATE t# SET v = 2", NULL, false},
    {"UPDATE t# SET v = 1", "LOCK t# IN SHARE MODE", NULL, false},
    {"LOCK t# IN ACCESS SHARE MODE", "LOCK t#", NULL, false},
    {"ALTER TABLE t# ALTER v SET DEFAULT 1", "UPDATE t# SET v = 2", NULL,
	false},
    {"DECLARE c CURSOR FOR SELECT random() FROM t#", "TRUNCATE t#", NULL,
	false},
    {"CREATE OR REPLACE VIEW w# AS SELECT k FROM t# WHERE v = 0",
	"DELETE FROM w#", NULL, false},
    {"TRUNCATE t#", "TABLE t#", NULL, true},
    {"TABLE t#", MIGRATION "ALTER TABLE t# RENAME v TO w", NULL, true},
    {"SELECT pg_advisory_xact_lock_shared(#)",
	"SELECT pg_advisory_xact_lock_shared(#)",
	"SELECT pg_advisory_xact_lock(#)", true},
    {"LOCK t# IN SHARE MODE", "LOCK t# IN SHARE MODE", "UPDATE t# SET v = 3",
	true},
    {"UPDATE t# SET v = 1", "INSERT INTO t# VALUES (2, 2)",
	"LOCK t# IN SHARE MODE", true},
    {"LOCK t# IN ACCESS SHARE MODE", "INSERT INTO t# VALUES (2, 2)", "LOCK t#",
	true},
};

static const char *
sql_of(struct script *s, const char *text, uint32_t link)
{
	struct buf sql;

	buf_init(&sql, s->client->arena);
	for (const char *c = text; *c; c++)
		buf_printf(&sql, "%c", *c == '#' ? '0' + (int)link : *c);
	return buf_cstr(&sql);
}

static uint32_t
pick(struct script *s, uint32_t n)
{
	return (uint32_t)rng_below(&s->client->rng, n);
}

/* Below level 12 the nodes do not tell a gateway which waits are for a turn. */
static const struct kind *
pick_kind(struct script *s, bool may_give_way)
{
	for (;;) {
		const struct kind *k = &kinds[pick(s, N_KINDS)];

		if ((may_give_way || !k->gives_way) &&
		    !(k->queued && s->fleet->conf.level))
			return k;
	}
}

static struct script_session *
begin(struct script *s)
{
	struct script_session *x =
	    pick(s, GATEWAYS) ? script_session(s) : script_at_first_gateway(s);

	x->expected = ERRCODE_DEADLOCK_DETECTED;
	script_run(s, x, "BEGIN");
	return x;
}

/* Ends each transaction once its statement has ended, and counts the victims.
 */
static uint32_t
await_all(struct script *s, uint32_t from, const char *ring)
{
	uint32_t open = s->n_sessions - from, victims = 0;
	bool ended[SCRIPT_SESSIONS] = {false};

	for (uint32_t ms = 0; open && !s->abandoned; ms += 10) {
		for (uint32_t i = from; i < s->n_sessions; i++) {
			struct script_session *x = &s->sessions[i];

			if (ended[i] || x->busy)
				continue;
			if (!strcmp(x->result.sqlstate, x->expected))
				victims++;
			else if (x->result.status != SIM_PG_OK)
				run_fail(s->client->run, "\"%s\" got %s in:%s",
				    x->sql, x->result.sqlstate, ring);
			script_run(s, x, "ROLLBACK");
			ended[i] = true;
			open--;
		}
		client_sleep(s->client, 10 * MS);
		if (ms > ENDS_MS)
			run_fail(s->client->run, "a cycle lasts:%s", ring);
		s->abandoned |= ms > ENDS_MS;
	}
	return victims;
}

/* Member i holds what member i - 1 then waits for. */
static void
play_ring(struct script *s)
{
	uint32_t n = 2 + pick(s, RING_MAX - 1), first = pick(s, n), victims;
	bool closed = pick(s, 5), may_give_way = pick(s, 3), fails = closed;
	struct script_session *members[RING_MAX];
	const struct kind *links[RING_MAX];
	uint32_t earlier = s->n_sessions;
	struct buf ring;

	buf_init(&ring, s->client->arena);
	for (uint32_t i = 0; i < n; i++) {
		links[i] = pick_kind(s, may_give_way && pick(s, 2));
		members[i] = begin(s);
		script_run(s, members[i], sql_of(s, links[i]->holds, i));
		if (links[i]->queued)
			script_send(
			    s, begin(s), sql_of(s, links[i]->queued, i));
		fails &= !links[i]->gives_way;
		buf_printf(
		    &ring, " [%s | %s]", links[i]->holds, links[i]->waits);
	}
	for (uint32_t k = !closed; k < n; k++) {
		uint32_t i = (first + k) % n;

		client_sleep(s->client, (100 + pick(s, 400)) * MS);
		script_send(
		    s, members[(i + n - 1) % n], sql_of(s, links[i]->waits, i));
	}
	if (!closed)
		client_sleep(s->client, OPEN_MS * MS);
	victims = await_all(s, earlier, buf_cstr(&ring));
	if (!s->abandoned && victims != fails)
		run_fail(s->client->run, "%u victims in the %s ring:%s",
		    victims, closed ? "closed" : "open", buf_cstr(&ring));
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	script_setup(c);
	for (uint32_t i = 0; i < RING_MAX; i++) {
		script_create(
		    c->run->state, sql_of(c->run->state, "t#", i), i, 1);
		(void)client_insist(c, &r,
		    "CREATE OR REPLACE VIEW w%u AS SELECT k FROM t%u", i, i);
	}
}

static void
work(struct client *c)
{
	for (uint32_t i = 0; i < RINGS; i++)
		script_insist(c, "a ring of waits", play_ring, 1);
}

static void
shape_of_level_11(struct fleet_conf *f)
{
	script_shape(f);
	f->level = CL_LEVEL_11;
}

const struct scenario scenario_cycles = {
    .name = "cycles",
    .claim = "a cycle of any waits ends, with one victim if none can give way",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = script_shape,
    .setup = setup,
    .work = work,
    .check = work,
    .apart = true,
};

const struct scenario scenario_cycles_11 = {
    .name = "cycles_11",
    .claim = "the same with the messages of feature level 11",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape_of_level_11,
    .setup = setup,
    .work = work,
    .check = work,
    .apart = true,
};
