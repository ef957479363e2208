/* Clients restore a table from a backup, read the copies and drop them, while
 * shards move. A copy is complete or absent, and agrees with what RESTORE has
 * reported. The nodes read a backup, which may be incremental, or an archive,
 * and may lose sight of it. A row that is deleted from a new copy stays
 * deleted, however late a page runs. */
#include "base/filestore_conf.h"
#include "cluster/backup/reader.h"
#include "gateway/backup/archiver.h"
#include "gateway/kv/holds.h"
#include "gateway/task/stored.h"
#include "gateway/worker/worker.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/accounts.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"

#define ROWS        60u
#define EXTRA       20u /* further rows, which are deleted from a copy */
#define COPIES_MAX  200u
#define GROUP_BYTES (16u << 10)
#define SECOND      1000000ull

enum expected { UNKNOWN, PRESENT, ABSENT };

struct state {
	struct filestore *all, *none; /* what the nodes see at "/backups" */
	struct filestore *backup;
	struct gw_archiver *archiver; /* during the setup */
	bool archives, hides;
	enum expected copies[COPIES_MAX];
	bool trimmed[COPIES_MAX]; /* its extra rows have been deleted */
	unsigned n;

	/* Of the running job of stored_tasks. */
	unsigned stalls, strikes; /* that are left for it */
	bool struck;              /* when the catalog had its record */
	uint64_t paused_until;
};

/* With the usual few bytes for a group, the balancer would give a group to each
 * shard of each copy. */
static void
shape(struct fleet_conf *f)
{
	accounts_shape(f);
	if (f->ordered && f->split_bytes)
		f->split_bytes = GROUP_BYTES;
}

static void
end_simulated_store_ev(void *arg)
{
	(void)arg;
	filestore_simulate(NULL);
}

/* Each file gets only a few rows. */
static void
started_ev(void *arg, struct fleet_gateway *g)
{
	const struct gw_archiver_conf conf = {.interval_us = SECOND / 10,
	    .chain_bytes = UINT64_MAX,
	    .file_bytes = 1};
	struct state *s = arg;

	if (g->worker)
		g->worker->simulated_store = s->backup;
	if (s->archives && !g->index)
		s->archiver = gw_archiver_start(g->worker, s->backup, &conf);
}

static struct filestore *
new_folder(struct client *c)
{
	const struct state *s = c->run->state;
	struct sim *sim = c->run->sim;
	struct filestore *store;

	ASSERT(!filestore_sub(s->all, sim_arena(sim),
	    arena_printf(
		c->arena, "%llu", (unsigned long long)sim_wall_us(sim)),
	    true, &store));
	return store;
}

/* Makes s->backup a new backup that is based on the previous one, or waits
 * until the archive has all writes. */
static void
back_up(struct client *c)
{
	struct state *s = c->run->state;
	uint64_t after_us = sim_wall_us(c->run->sim) + SECOND;

	while (s->archives && (!s->archiver || cl_stamp_us(gw_archiver_until(
						   s->archiver)) < after_us))
		client_sleep(c, SECOND / 10);
	for (; !s->archives; client_sleep(c, SECOND)) {
		struct backup_job *j = backup_job_start_to(c, 0, new_folder(c));

		if (!j)
			continue;
		j->parent = s->backup ? filestore_path(s->backup) : NULL;
		j->file_bytes = 1;
		if (backup_job_join(c, j)) {
			s->backup = j->store;
			return;
		}
		client_expect_fair(c, &j->result);
	}
}

/* The archive's hold would keep the dropped copies for 15 minutes. */
static void
end_holds(void *arg)
{
	struct gw_worker *w = arg;
	struct arena *a = arena_new(w->world->arena, "holds");
	struct cl_holds all;
	bool listed = gw_holds_list(w, a, &all);

	for (uint32_t i = 0; listed && i < all.n_holds; i++)
		gw_hold_send(
		    w, &(struct cl_history_hold){.id = all.holds[i].id});
	arena_free(a);
}

static void
stop_archive(struct client *c)
{
	struct state *s = c->run->state;
	struct fleet_gateway *g = &c->run->fleet->gateways[0];

	s->archives = false;
	fleet_crash_gateway(g, false, 0);
	do
		client_sleep(c, SECOND);
	while (!g->worker || !gw_worker_ready(g->worker));
	sim_spawn(g->host, "end holds", end_holds, g->worker);
	client_sleep(c, SECOND);
}

static void
fill(struct client *c)
{
	struct sim_pg_result r;

	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, u int UNIQUE, v "
	    "serial, b text STORAGE EXTERNAL UNIQUE) WITH (toast_tuple_target "
	    "= 128)");
	client_insist(c, &r, "CREATE INDEX IF NOT EXISTS t_v ON t (v)");
	client_insist(c, &r,
	    "INSERT INTO t (k, u, b) SELECT g, g, repeat(g || '.', CASE WHEN g "
	    "%% 10 = 0 THEN 99 ELSE 1 END) FROM generate_series(1, %u) g ON "
	    "CONFLICT DO NOTHING",
	    ROWS + EXTRA + 1);
}

static void
setup(struct client *c)
{
	struct arena *a = sim_arena(c->run->sim);
	struct state *s = c->run->state = NEW(a, struct state);
	struct fleet *f = c->run->fleet;
	unsigned kind = (unsigned)rng_below(&c->rng, 3);
	struct sim_pg_result r;

	s->all = filestore_memory(a, "/backups");
	s->none = filestore_memory(a, "/backups");
	s->hides = !rng_below(&c->rng, 3);
	filestore_simulate(s->all);
	arena_cleanup(a, end_simulated_store_ev, NULL);
	fill(c);
	f->gateway_started = started_ev;
	f->gateway_arg = s;
	if ((s->archives = kind == 2)) {
		s->backup = new_folder(c);
		fleet_crash_gateway(&f->gateways[0], false, 0);
	}
	if (kind)
		back_up(c);
	client_insist(c, &r, "UPDATE t SET v = 0 WHERE k %% 3 = 0");
	client_insist(c, &r, "DELETE FROM t WHERE k > %u", ROWS + EXTRA);
	back_up(c);
	if (s->archives)
		stop_archive(c);
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		started_ev(s, &f->gateways[i]);
}

/* Counts the rows by a scan and through each index. */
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
		"UNION ALL SELECT count(*) * %u FROM c%u WHERE u = %u "
		"UNION ALL SELECT count(*) * %u FROM c%u WHERE b = "
		"repeat('10.', 99)",
		i, s->trimmed[i] ? 2 * ROWS : ROWS, i, ROWS, ROWS, i,
		1 + (unsigned)rng_below(&c->rng, ROWS), ROWS, i))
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
		filestore_path(s->backup), i))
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

	if (s->hides)
		filestore_simulate(rng_below(&c->rng, 2) ? s->all : s->none);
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
	    cl_kind_count(stored, CL_INDEX) != 3 ||
	    cl_kind_count(stored, CL_SEQUENCE) != 1)
		run_fail(c->run, "a restore has left objects in the catalog");
}

const struct scenario scenario_restore = {
    .name = "restore",
    .claim = "a table that is restored online is complete or absent",
    .clients = 5,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 100000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* ---- stored_tasks ----
 *
 * One client runs jobs. Another one stalls their gateways, so that checkpoints
 * fall due, and kills them or pauses them past a takeover. A third one trims a
 * copy as soon as it appears, before a paused gateway wakes. */

static void
tasks_shape(struct fleet_conf *f)
{
	shape(f);
	f->level = 0;
}

static void
tasks_setup(struct client *c)
{
	struct fleet *f = c->run->fleet;

	setup(c);
	f->gateway_started = NULL;
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		if (f->gateways[i].worker)
			f->gateways[i].worker->simulated_store = NULL;
}

static const struct cl_catalog *
catalog_at(const struct fleet_gateway *g)
{
	return g->worker ? gw_catalog_now(g->worker->catalog) : NULL;
}

static bool
runs_task(const struct fleet_gateway *g)
{
	return g->worker && g->worker->tasks && !list_empty(g->worker->tasks);
}

static void
harass(struct client *c, struct fleet_gateway *g)
{
	struct state *s = c->run->state;
	uint64_t now = sim_now(c->run->sim);

	if (s->stalls && !rng_below(&c->rng, 4)) {
		s->stalls--;
		sim_pause(g->host, now + SECOND);
		client_sleep(c, SECOND);
	} else if (s->strikes && cl_kind_count(catalog_at(g), CL_TASK) &&
		   now >= s->paused_until && !rng_below(&c->rng, 8)) {
		s->strikes--;
		s->struck = true;
		if (rng_below(&c->rng, 2)) {
			fleet_crash_gateway(g, false, SECOND);
			return;
		}
		s->paused_until =
		    now + rng_between(&c->rng, 8 * SECOND, 25 * SECOND);
		sim_pause(g->host, s->paused_until);
		client_sleep(c, s->paused_until - now);
	}
}

static void
begin_job(struct client *c)
{
	struct state *s = c->run->state;

	client_leave(c);
	s->struck = false;
	s->stalls = 4;
	s->strikes = (unsigned)rng_between(&c->rng, 1, 2);
}

/* Returns whether the job must have been carried out. */
static bool
await_job(struct client *c, const struct sim_pg_result *r)
{
	const struct state *s = c->run->state;
	const struct fleet *f = c->run->fleet;

	c->doing = "a stored task";
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		while (runs_task(&f->gateways[i]) ||
		       !catalog_at(&f->gateways[i]) ||
		       !gw_worker_ready(f->gateways[i].worker) ||
		       cl_kind_count(catalog_at(&f->gateways[i]), CL_TASK))
			client_sleep(c, SECOND / 10);
	c->doing = NULL;
	if (r->status == SIM_PG_ERROR && strcmp(r->sqlstate, "40003") != 0)
		run_fail(
		    c->run, "a job has failed: %s %s", r->sqlstate, r->message);
	return s->struck || r->status == SIM_PG_OK;
}

static void
back_up_harassed(struct client *c)
{
	struct state *s = c->run->state;
	struct backup_job *j =
	    backup_job_start_to(c, c->gateway, new_folder(c));
	struct cl_backup_report report;
	const struct err *e;

	if (!j)
		return;
	j->file_bytes = rng_below(&c->rng, 2) ? 1 : 4096;
	j->resumes_in = cl_find_name(
	    catalog_at(j->gateway), CL_DATABASE, 0, STR("postgres"))
			    ->id;
	(void)backup_job_join(c, j);
	(void)await_job(c, &j->result);
	if ((e = cl_backup_verify(j->store, c->arena, &report)))
		run_fail(c->run, "the backup is incomplete: %s", e->message);
	s->backup = j->store;
}

static void
restore_harassed(struct client *c)
{
	struct state *s = c->run->state;
	unsigned i = s->n++;
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "RESTORE TABLE t FROM '%s' AS c%u",
		filestore_path(s->backup), i) &&
	    await_job(c, &r))
		s->copies[i] = PRESENT;
}

/* A gateway that dies between its record's end and the commit leaves nothing.
 */
static void
validate_harassed(struct client *c)
{
	unsigned k = (unsigned)rng_between(&c->rng, 1, 2 * (ROWS + EXTRA));
	struct sim_pg_result r, found;
	uint64_t started;

	if (!client_query(c, &r, &started,
		"ALTER TABLE t ADD CONSTRAINT x CHECK (u <> %u)", k))
		return;
	(void)await_job(c, &(struct sim_pg_result){.status = SIM_PG_OK});
	/* Any change of the table waits for the end of that transaction. */
	client_insist(c, &found, "COMMENT ON TABLE t IS '%llu'",
	    (unsigned long long)started);
	if (!client_insist(c, &found,
		"SELECT convalidated::int FROM pg_constraint WHERE conname = "
		"'x'"))
		return;
	if (found.n_rows
		? k <= ROWS + EXTRA || !accounts_number(c, &found, 0, 0) ||
		      (r.status == SIM_PG_ERROR &&
			  strcmp(r.sqlstate, "40003") != 0)
		: r.status == SIM_PG_OK)
		run_fail(c->run, "a validation has had the wrong result");
	client_insist(c, &r, "ALTER TABLE t DROP CONSTRAINT IF EXISTS x");
}

static void
trim(struct client *c, unsigned i)
{
	struct state *s = c->run->state;
	struct sim_pg_result r;
	uint64_t started;

	if (!s->trimmed[i] && client_query(c, &r, &started,
				  "DELETE FROM c%u WHERE k > %u", i, ROWS))
		s->trimmed[i] |= r.status == SIM_PG_OK;
}

static void
tasks_work(struct client *c)
{
	static void (*const jobs[])(struct client *) = {
	    restore_harassed, back_up_harassed, validate_harassed};
	struct state *s = c->run->state;
	struct fleet *f = c->run->fleet;

	if (c->index == 1 && s->n < COPIES_MAX) {
		uint64_t job = rng_below(&c->rng, 3);

		begin_job(c);
		jobs[job](c);
		if (jobs[job] == back_up_harassed) {
			begin_job(c);
			restore_harassed(c);
		}
	} else if (c->index == 2) {
		for (uint32_t i = 0; i < f->conf.gateways; i++)
			if (runs_task(&f->gateways[i]))
				harass(c, &f->gateways[i]);
	} else {
		if (s->n)
			trim(c, s->n - 1);
		client_sleep(c, SECOND / 2);
	}
}

const struct scenario scenario_stored_tasks = {
    .name = "stored_tasks",
    .claim =
	"a backup, restore or validation outlasts its gateway's death or pause",
    .clients = 4,
    .faults_not = CHAOS_ALL,
    .think_us = 2000,
    .gateways = 2,
    .shape = tasks_shape,
    .setup = tasks_setup,
    .work = tasks_work,
    .check = check,
    .apart = true,
};
