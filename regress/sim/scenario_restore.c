/* Clients restore a table from a backup, read the copies and drop them, while
 * shards move. A copy is complete or absent, and agrees with what RESTORE has
 * reported. */
#include "gateway/worker/worker.h"
#include "regress/sim/accounts.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"

#define ROWS       60u
#define COPIES_MAX 200u
#define SECOND     1000000ull

enum expected { UNKNOWN, PRESENT, ABSENT };

struct state {
	struct filestore *backup;
	enum expected copies[COPIES_MAX];
	unsigned n;
};

static void
mount_backup_ev(void *arg, struct fleet_gateway *g)
{
	if (g->worker)
		g->worker->simulated_store = ((struct state *)arg)->backup;
}

static void
setup(struct client *c)
{
	struct state *s = c->run->state =
	    NEW(sim_arena(c->run->sim), struct state);
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, u int UNIQUE, v "
	    "serial)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g FROM generate_series(1, %u) g ON "
	    "CONFLICT DO NOTHING",
	    ROWS);
	while (!s->backup) {
		struct backup_job *j = backup_job_start(c, 0);

		if (j)
			backup_job_wait(c, j);
		if (j && j->succeeded)
			s->backup = j->store;
		else
			client_sleep(c, SECOND);
	}
	f->gateway_started = mount_backup_ev;
	f->gateway_arg = s;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		mount_backup_ev(s, &f->gateways[i]);
}

/* Counts the rows by a scan and through both indexes. */
static void
read_copy(struct client *c, unsigned i)
{
	const struct state *s = c->run->state;
	enum expected before = s->copies[i];
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started,
		"SELECT count(*) FROM c%u UNION ALL SELECT count(*) FROM c%u "
		"WHERE v BETWEEN 0 AND 99999 UNION ALL SELECT count(*) * %u "
		"FROM c%u WHERE u = %u",
		i, i, ROWS, i, 1 + (unsigned)rng_below(&c->rng, ROWS)))
		return;
	if (strcmp(r.sqlstate, "42P01") == 0) {
		if (before == PRESENT && s->copies[i] == PRESENT)
			run_fail(
			    c->run, "the restored table c%u is missing", i);
		return;
	}
	if (!client_went_well(c, &r))
		return;
	if (s->copies[i] == ABSENT)
		run_fail(c->run, "a failed RESTORE has left table c%u", i);
	for (uint32_t k = 0; k < r.n_rows; k++)
		if (accounts_number(c, &r, k, 0) != ROWS)
			run_fail(
			    c->run, "table c%u is incomplete (count %u)", i, k);
}

static void
restore(struct client *c)
{
	struct state *s = c->run->state;
	unsigned i = s->n++;
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(
		c, &r, &started, "RESTORE TABLE t FROM 'backup' AS c%u", i))
		return;
	if (r.status != SIM_PG_UNKNOWN)
		s->copies[i] = client_went_well(c, &r) ? PRESENT : ABSENT;
	read_copy(c, i);
	client_sleep(c, rng_exp(&c->rng, SECOND));
	if (s->copies[i] != PRESENT || !rng_below(&c->rng, 4))
		return;
	s->copies[i] = UNKNOWN;
	if (client_query(c, &r, &started, "DROP TABLE c%u", i))
		(void)client_went_well(c, &r);
}

static void
work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE t"};
	const struct state *s = c->run->state;

	if (c->index <= 2 && s->n < COPIES_MAX)
		restore(c);
	else if (c->index == 3)
		move_somewhere(c, what, 2);
	else if (s->n)
		read_copy(c, s->n - 1);
}

/* Taking a name waits until an abandoned restore has been undone. */
static void
check(struct client *c)
{
	const struct state *s = c->run->state;
	const struct cl_catalog *stored;
	struct sim_pg_result r;

	for (unsigned i = 0; i < s->n; i++) {
		read_copy(c, i);
		if (!client_insist(
			c, &r, "CREATE TABLE IF NOT EXISTS c%u ()", i) ||
		    !client_insist(c, &r, "DROP TABLE IF EXISTS c%u", i))
			return;
	}
	stored =
	    gw_catalog_now(c->run->fleet->gateways[c->gateway].worker->catalog);
	if (cl_kind_count(stored, CL_TABLE) != 1 ||
	    cl_kind_count(stored, CL_INDEX) != 2 ||
	    cl_kind_count(stored, CL_SEQUENCE) != 1)
		run_fail(c->run, "a restore has left objects in the catalog");
}

const struct scenario scenario_restore = {
    .name = "restore",
    .claim = "a table that is restored online is complete or absent",
    .clients = 5,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 100000,
    .shape = accounts_shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};
