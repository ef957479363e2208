/* Write skew within one Raft group, whose leader validates the reads. Each team
 * has one or two members on duty. A serializable transaction counts them, and
 * then relieves one of two or adds a second. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define TEAMS   2u
#define MEMBERS 4u

/* By key, by a range of the key, by an index, and as a sum that the node
 * computes. Each takes the team. */
static const char *const queries[] = {
    "SELECT id, duty FROM member WHERE id IN (0, 1, 2, 3) AND team = ",
    "SELECT id, duty FROM member WHERE team = ",
    "SELECT id, duty FROM member WHERE duty = 1 + ",
    ("SELECT generate_series(0, 3), sum((duty > 0)::int << id) >> "
     "generate_series(0, 3) & 1 FROM member WHERE team = ")};
#define N_QUERIES (sizeof queries / sizeof *queries)

static void
skew_shape(struct fleet_conf *f)
{
	f->level = 0;
	f->slots = 1;
}

static void
skew_setup(struct client *c)
{
	const char *const steps[] = {
	    "CREATE TABLE IF NOT EXISTS member (team int, id int, duty int, "
	    "calls int, PRIMARY KEY (team, id))",
	    "CREATE INDEX IF NOT EXISTS member_duty ON member (duty)",
	    arena_printf(c->arena,
		"INSERT INTO member SELECT t, m, (1 + t) * (m = 0)::int, 0 "
		"FROM generate_series(0, %u) t, generate_series(0, %u) m "
		"ON CONFLICT DO NOTHING",
		TEAMS - 1, MEMBERS - 1),
	    /* An option gives the table a placement of its own. */
	    arena_printf(c->arena,
		"CREATE TABLE IF NOT EXISTS far (id bigint PRIMARY KEY) "
		"WITH (replication = %u)",
		c->run->fleet->conf.replication)};
	struct sim_pg_result r;

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (!client_insist(c, &r, "%s", steps[i]))
			return;
}

/* Returns the members on duty as bits. */
static unsigned
on_duty(struct client *c, const struct sim_pg_result *r)
{
	unsigned set = 0;
	int64_t id;

	for (uint32_t i = 0; i < r->n_rows; i++)
		if (str_i64(sim_pg_value(r, i, 0), &id) &&
		    !str_eq(sim_pg_value(r, i, 1), STR("0")))
			set |= 1u << id;
	if (!set || __builtin_popcount(set) > 2)
		run_fail(
		    c->run, "%d members are on duty", __builtin_popcount(set));
	return set;
}

static bool
ask(struct client *c, uint64_t connection, struct sim_pg_result *r,
    const char *sql)
{
	return client_in_block(c, connection, r, sql) && client_went_well(c, r);
}

static bool
change_duty(struct client *c, unsigned team)
{
	uint64_t connection = c->connects;
	struct sim_pg_result r;
	unsigned set, id;
	bool adds;

	if (!ask(c, connection, &r,
		"BEGIN ISOLATION LEVEL SERIALIZABLE; "
		"SET LOCAL enable_seqscan = off") ||
	    !ask(c, connection, &r,
		arena_printf(c->arena, "%s%u",
		    queries[rng_below(&c->rng, N_QUERIES)], team)))
		return false;
	set = on_duty(c, &r);
	adds = __builtin_popcount(set) < 2;
	do
		id = (unsigned)rng_below(&c->rng, MEMBERS);
	while (adds == (set >> id & 1));
	if (!ask(c, connection, &r,
		arena_printf(c->arena,
		    "UPDATE member SET duty = %u WHERE team = %u AND id = %u",
		    adds ? 1 + team : 0, team, id)))
		return false;
	/* This one commits in two phases. */
	if (!rng_below(&c->rng, 4) &&
	    !ask(c, connection, &r,
		arena_printf(c->arena, "INSERT INTO far VALUES (%" PRIu64 ")",
		    client_value(c))))
		return false;
	return ask(c, connection, &r, "COMMIT");
}

static void
skew_work(struct client *c)
{
	unsigned team = (unsigned)rng_below(&c->rng, TEAMS);
	struct sim_pg_result r;
	uint64_t started;

	if (rng_below(&c->rng, 6)) {
		if (client_connect(c) && !change_duty(c, team))
			client_leave(c);
	} else if (client_query(c, &r, &started,
		       "UPDATE member SET calls = calls + 1 "
		       "WHERE team = %u AND id = %u",
		       team, (unsigned)rng_below(&c->rng, MEMBERS))) {
		client_expect_fair(c, &r);
	}
}

static void
skew_check(struct client *c)
{
	struct sim_pg_result r;

	for (unsigned team = 0; team < TEAMS; team++)
		if (client_insist(c, &r, "%s%u", queries[1], team))
			(void)on_duty(c, &r);
}

const struct scenario scenario_skew = {
    .name = "skew",
    .claim = "a leader that validates reads permits no write skew",
    .clients = 5,
    .faults = CHAOS_TAKEOVER,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .shape = skew_shape,
    .setup = skew_setup,
    .work = skew_work,
    .check = skew_check,
};
