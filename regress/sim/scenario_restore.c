/* Clients restore a table from a backup, read the copies and drop them, while
 * shards move. A copy is complete or absent, and agrees with what RESTORE has
 * reported. The nodes read the backup, which may be incremental. A row that is
 * deleted from a new copy stays deleted, however late a page runs. */
#include "base/filestore_conf.h"
#include "gateway/worker/worker.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/accounts.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"

#define ROWS       60u
#define EXTRA      20u /* further rows, which are deleted from a copy */
#define COPIES_MAX 200u
#define SECOND     1000000ull

enum expected { UNKNOWN, PRESENT, ABSENT };

struct state {
	const char *backup;
	enum expected copies[COPIES_MAX];
	bool trimmed[COPIES_MAX]; /* its extra rows have been deleted */
	unsigned n;
};

static void
end_simulated_store_ev(void *arg)
{
	(void)arg;
	filestore_simulate(NULL);
}

/* Returns the address of a new backup, with a piece for every few rows. */
static const char *
take_backup(struct client *c, struct filestore *all, const char *parent)
{
	for (;; client_sleep(c, SECOND)) {
		struct filestore *store;
		struct backup_job *j;

		ASSERT(!filestore_sub(all, sim_arena(c->run->sim),
		    arena_printf(c->arena, "%llu",
			(unsigned long long)sim_wall_us(c->run->sim)),
		    true, &store));
		if (!(j = backup_job_start_to(c, 0, store)))
			continue;
		j->parent = parent;
		j->file_bytes = 1;
		if (backup_job_join(c, j))
			return filestore_path(store);
		client_expect_fair(c, &j->result);
	}
}

static void
setup(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct state *s = c->run->state = NEW(a, struct state);
	struct filestore *all = filestore_memory(a, "/backups");
	struct sim_pg_result r;

	filestore_simulate(all);
	arena_cleanup(a, end_simulated_store_ev, NULL);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, u int UNIQUE, v "
	    "serial)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)");
	client_insist(c, &r,
	    "INSERT INTO t SELECT g, g FROM generate_series(1, %u) g ON "
	    "CONFLICT DO NOTHING",
	    ROWS + EXTRA);
	if (rng_below(&c->rng, 2))
		s->backup = take_backup(c, all, NULL);
	client_insist(c, &r, "UPDATE t SET v = 0 WHERE k %% 3 = 0");
	s->backup = take_backup(c, all, s->backup);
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
		"SELECT count(*) FROM c%u WHERE k <= %u UNION ALL SELECT "
		"count(*) FROM c%u WHERE v BETWEEN 0 AND 99999 AND u + 0 <= %u "
		"UNION ALL SELECT count(*) * %u FROM c%u WHERE u = %u",
		i, s->trimmed[i] ? ROWS + EXTRA : ROWS, i, ROWS, ROWS, i,
		1 + (unsigned)rng_below(&c->rng, ROWS)))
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
			run_fail(c->run, "table c%u has wrong rows (count %u)",
			    i, k);
}

static void
restore(struct client *c)
{
	struct state *s = c->run->state;
	unsigned i = s->n++;
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started, "RESTORE TABLE t FROM '%s' AS c%u",
		s->backup, i))
		return;
	if (r.status != SIM_PG_UNKNOWN)
		s->copies[i] = client_went_well(c, &r) ? PRESENT : ABSENT;
	if (s->copies[i] == PRESENT &&
	    client_query(
		c, &r, &started, "DELETE FROM c%u WHERE k > %u", i, ROWS))
		s->trimmed[i] =
		    r.status != SIM_PG_UNKNOWN && client_went_well(c, &r);
	read_copy(c, i);
	client_sleep(c, rng_exp(&c->rng, SECOND));
	read_copy(c, i);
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
