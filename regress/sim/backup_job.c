#include "regress/sim/backup_job.h"

#include "gateway/backup/backup.h"
#include "gateway/worker/catalog.h"
#include "gateway/worker/worker.h"
#include "regress/lib/filestore_memory.h"

#define BACKUP_US 30000000u
#define POLL_US   10000u

static void
backup_fiber(void *arg)
{
	struct backup_job *j = arg;
	struct gw_worker *w = j->gateway->worker;
	struct arena *a = arena_new(w->world->arena, "backup");
	struct cl_catalog *held = cl_catalog_ref(gw_catalog_now(w->catalog));
	struct gw_stmt *s = NEW(a, struct gw_stmt);
	struct gw_ops *ops = NEW(a, struct gw_ops);
	struct gw_backup_result out;
	struct err *e;

	cl_catalog_keep(held, a);
	gw_ops_init(ops, w);
	gw_stmt_begin(s, w, ops, held, BACKUP_US);
	e = gw_backup_run(s, a,
	    &(struct gw_base_target){.store = j->store,
		.file_bytes = j->file_bytes,
		.parent = j->parent,
		.resumes_in = j->resumes_in},
	    &out);
	if (e) {
		j->result.status = SIM_PG_ERROR;
		memcpy(j->result.sqlstate, e->sqlstate, 5);
		j->result.message =
		    arena_strdup(sim_arena(j->gateway->fleet->sim), e->message);
	}
	j->succeeded = !e;
	j->stamp = e ? 0 : out.stamp;
	j->done = true;
	arena_free(a);
}

struct backup_job *
backup_job_start(struct client *c, uint32_t gateway)
{
	return backup_job_start_to(
	    c, gateway, filestore_memory(sim_arena(c->run->sim), "backup"));
}

struct backup_job *
backup_job_start_to(struct client *c, uint32_t gateway, struct filestore *store)
{
	struct sim *sim = c->run->sim;
	struct fleet_gateway *g = &c->run->fleet->gateways[gateway];
	struct backup_job *j;

	if (!g->worker || !gw_worker_ready(g->worker))
		return NULL;
	j = NEW(sim_arena(sim), struct backup_job);
	j->gateway = g;
	j->boots = sim_host_boots(g->host);
	j->store = store;
	sim_trace(sim, sim_host_name(c->host), "backup by %s", g->addr);
	sim_spawn(g->host, "backup", backup_fiber, j);
	return j;
}

bool
backup_job_join(struct client *c, struct backup_job *j)
{
	const struct sim_host *host = j->gateway->host;

	c->doing = "a backup";
	while (
	    !j->done && sim_host_up(host) && sim_host_boots(host) == j->boots)
		client_sleep(c, POLL_US);
	c->doing = NULL;
	sim_trace(c->run->sim, sim_host_name(c->host), "backup ends: %s %s",
	    j->result.sqlstate, j->result.message ? j->result.message : "");
	return j->succeeded;
}

void
backup_job_wait(struct client *c, struct backup_job *j)
{
	(void)backup_job_join(c, j);
	client_expect_fair(c, &j->result);
	if (!j->done)
		filestore_memory_crash(j->store);
}
