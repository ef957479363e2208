/* Scripts (script.h) for a draw that goes with the commit of an INSERT. If the
 * gateways drive their commits, the rows are spread over several groups, most
 * of which have another leader than the sequence. */
#include "cluster/msg.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/script.h"

#define MS      SCRIPT_MS
#define TRIP_US (40u * MS)
#define TIMED   8u
/* Enough draws for the gateway to trust its forecast again. */
#define WARM_UP 36u
#define INSERT  "INSERT INTO ticket DEFAULT VALUES RETURNING id"

static uint64_t
number_of(const struct sim_pg_result *r)
{
	uint64_t n;

	return r && str_number(sim_pg_value(r, 0, 0), &n) ? n : 0;
}

static struct script_session *
warm_up(struct script *s)
{
	struct script_session *x = script_session(s);

	for (unsigned i = 0; i < WARM_UP; i++)
		script_run(s, x, "SELECT nextval('ticket_id_seq')");
	return x;
}

static uint64_t
draw_elsewhere(struct script *s)
{
	return number_of(script_run(
	    s, script_at_first_gateway(s), "SELECT nextval('ticket_id_seq')"));
}

/* The commit takes two trips, and the client one. The rounding absorbs the
 * flushes and a reservation. */
static void
count_trips(struct script *s)
{
	struct script_session *x = warm_up(s);
	uint64_t begun, tenths;

	script_run(s, x, "SELECT sum(id) FROM ticket");
	sim_net_conf(s->client->run->sim,
	    &(struct sim_net_conf){
		.latency_us = TRIP_US / 2, .latency_min_us = TRIP_US / 2});
	client_sleep(s->client, 300 * MS);
	begun = world_mono_us(s->client->world);
	for (unsigned i = 0; i < TIMED; i++)
		script_run(s, x, INSERT);
	tenths =
	    (world_mono_us(s->client->world) - begun) * 10 / TIMED / TRIP_US;
	sim_trace(s->client->run->sim, "script",
	    "an INSERT takes %u tenths of a trip", (unsigned)tenths);
	s->abandoned |= tenths >= 36;
}

/* Checks the INSERT that x has sent, which alone may have a key from `taken`
 * on. Returns its key. */
static uint64_t
expect_one_row(struct script *s, struct script_session *x, uint64_t taken)
{
	uint64_t key = number_of(script_await(s, x));

	script_expect(s,
	    script_run(s, x,
		arena_printf(s->client->arena,
		    "SELECT array_agg(id) = ARRAY[lastval()] AND lastval() = "
		    "%llu AND min(id) > %llu FROM ticket WHERE id >= %llu",
		    (unsigned long long)key, (unsigned long long)taken,
		    (unsigned long long)taken)),
	    "t", "an INSERT must write one row, with a value of its own");
	return key;
}

/* A change of the leader may skip values, but not in every round. */
static void
value_is_taken(struct script *s)
{
	struct script_session *x = warm_up(s);
	uint64_t taken = draw_elsewhere(s);

	script_send(s, x, INSERT);
	if (expect_one_row(s, x, taken) != taken + 1)
		s->abandoned = true;
}

static bool
is_request(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway &&
	       (f->kind == CL_MSG_PROPOSE || f->kind == CL_MSG_PREPARE);
}

static bool
is_answer(const struct script *s, const struct script_frame *f)
{
	(void)s;
	return f->second_gateway && f->kind == CL_MSG_PROPOSED;
}

/* Holds the frames until the gateway has closed the connection. */
static void
insert_without(struct script *s, struct script_session *x,
    bool (*held)(const struct script *s, const struct script_frame *f))
{
	script_run(s, x, "SET statement_timeout = '20s'");
	s->held.when = held;
	script_send(s, x, INSERT);
	client_sleep(s->client, 2200 * MS);
	s->held.when = NULL;
}

static void
request_is_lost(struct script *s)
{
	struct script_session *x = warm_up(s);
	uint64_t taken = draw_elsewhere(s);

	insert_without(s, x, is_request);
	(void)expect_one_row(s, x, taken);
}

static void
answer_is_lost(struct script *s)
{
	struct script_session *x = warm_up(s);
	uint64_t last = number_of(script_run(s, x, "SELECT lastval()"));

	insert_without(s, x, is_answer);
	(void)expect_one_row(s, x, last);
}

static void
shape(struct fleet_conf *f)
{
	bool driven = f->driven;

	script_shape(f);
	f->ordered = false;
	f->driven = driven;
	f->min_groups = driven ? f->slots : 1;
	f->replication = 3;
	f->beat_us = 100 * MS;
	f->leader_lease_us = 1000 * MS;
}

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	script_setup(c);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS ticket (id bigserial PRIMARY KEY)");
}

static void
work(struct client *c)
{
	static const struct named_script scripts[] = {NAMED_SCRIPT(count_trips),
	    NAMED_SCRIPT(value_is_taken), NAMED_SCRIPT(request_is_lost),
	    NAMED_SCRIPT(answer_is_lost)};

	for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++)
		script_insist(c, scripts[i].name, scripts[i].play, 4);
	while (c->run->phase == RUN_WORK)
		client_sleep(c, 1000 * MS);
}

static void
check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(c, &r,
		"SELECT id FROM ticket, ticket_id_seq WHERE id > last_value") &&
	    r.n_rows)
		run_fail(c->run, "a row has a value that was never drawn");
}

const struct scenario scenario_attached_draw = {
    .name = "attached_draw",
    .claim = "a draw that goes with a commit takes no round trip, skips no "
	     "value, and survives lost messages",
    .clients = 1,
    .faults_not = CHAOS_ALL,
    .think_us = MS,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
};
