/* Clients add children of one parent so often that gateways lease its key. The
 * parent is replaced every few seconds, and its key never returns, so an orphan
 * would stay. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define REPLACE_US 3000000u
#define LINGER_US  250000u

struct parents {
	uint32_t current;
	uint64_t replaced_us;
};

static void
lease_shape(struct fleet_conf *f)
{
	f->level = 0;
}

/* An option gives the children a placement of their own. Each new parent has
 * another table, because a table that has lost a key gets no leases for a
 * while.
 */
#define TABLES 8u

static void
lease_setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct parents);
	for (unsigned t = 0; t < TABLES; t++)
		if (!client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS p%u (id int PRIMARY KEY)",
			t) ||
		    !client_insist(c, &r,
			"INSERT INTO p%u SELECT generate_series(%u, 255, %u) "
			"ON CONFLICT DO NOTHING",
			t, t, TABLES) ||
		    !client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS c%u (id bigint PRIMARY "
			"KEY, "
			"p int REFERENCES p%u ON DELETE CASCADE) "
			"WITH (replication = %u)",
			t, t, c->run->fleet->conf.replication))
			return;
}

static void
expect(struct client *c, const struct sim_pg_result *r)
{
	if (strcmp(r->sqlstate, ERRCODE_FOREIGN_KEY_VIOLATION) != 0)
		(void)client_went_well(c, r);
}

/* The other clients go on with the old parent for a while. */
static void
replace_parent(struct client *c, struct parents *p)
{
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "DELETE FROM p%u WHERE id = %u",
		p->current % TABLES, p->current))
		expect(c, &r);
	client_sleep(c, LINGER_US);
	p->current++;
	p->replaced_us = sim_wall_us(c->run->sim);
}

static void
add_children(struct client *c, uint32_t parent)
{
	const char *second = rng_below(&c->rng, 3)
				 ? ""
				 : arena_printf(c->arena, ", (%" PRIu64 ", %u)",
				       client_value(c), parent);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started,
		"INSERT INTO c%u VALUES (%" PRIu64 ", %u)%s", parent % TABLES,
		client_value(c), parent, second))
		expect(c, &r);
}

static void
lease_work(struct client *c)
{
	struct parents *p = c->run->state;

	if (c->index == 1 &&
	    sim_wall_us(c->run->sim) > p->replaced_us + REPLACE_US)
		replace_parent(c, p);
	else
		add_children(c, p->current);
}

static void
lease_check(struct client *c)
{
	struct sim_pg_result r;

	for (unsigned t = 0; t < TABLES; t++)
		if (client_insist(c, &r,
			"SELECT id FROM c%u WHERE p NOT IN (SELECT id FROM "
			"p%u)",
			t, t) &&
		    r.n_rows)
			run_fail(c->run, "%u children in c%u have no parent",
			    r.n_rows, t);
}

const struct scenario scenario_key_lease = {
    .name = "key_lease",
    .claim = "a lease on a parent's key leaves no orphan",
    .clients = 5,
    .faults = CHAOS_TAKEOVER | CHAOS_SKEW,
    .faults_not = CHAOS_DISK_FULL | CHAOS_DISK_STALL | CHAOS_WILD_DRIFT,
    .think_us = 60000,
    .shape = lease_shape,
    .setup = lease_setup,
    .work = lease_work,
    .check = lease_check,
    .apart = true,
};
