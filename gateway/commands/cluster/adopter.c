/* The workers' lists of tasks are the failure detector. A wrong suspicion costs
 * only the client's connection to its job, because a claim fences the owner. */
#include "gateway/commands/cluster/adopter.h"

#include "base/log.h"
#include "base/log_text.h"
#include "cluster/leases.h"
#include "cluster/site.h"
#include "gateway/replication/client.h"
#include "gateway/replication/owner.h"
#include "gateway/session/services.h"
#include "gateway/task/stored.h"

#define SLICE_US UINT64_C(250000)
#define POLL_US  UINT64_C(2000000)
/* Polls in a row that must miss a task. They outlast the time in which workers
 * find a new relay. */
#define MISSES 4u
/* Attempts in one term, for about five minutes. Perhaps only a gateway that is
 * restarting has the task's directory. */
#define REFUSALS_MAX 40u
#define LOGGED_MAX   300u

struct watch {
	struct gw_worker *worker;
	uint32_t number, ticket;
	uint32_t misses, refusals;
	bool running; /* a fiber works on it */
};

static struct err *
run_statement(struct gw_client *client, struct arena *a,
    const struct cl_catalog *c, const struct cl_stored_task *t)
{
	const struct cl_object *db = cl_find(c, CL_DATABASE, t->database),
			       *role;
	size_t at = 0;

	while ((role = cl_each(c, CL_ROLE, &at)) &&
	       !(role->u.role.superuser && role->u.role.login))
		continue;
	if (!db || !role)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "no superuser can connect to the job's database");
	TRY(gw_client_open_task(client, a, role->u.role.name,
	    db->u.database.name, t->number, gw_stored_ticket(t)));
	return gw_client_query(client, a, arena_cstr(a, t->sql), NULL);
}

static struct err *
adopt(struct watch *x, struct arena *a, const struct cl_catalog *c,
    const struct cl_stored_task *t)
{
	/* One more successor removes the files of a backup. */
	uint32_t stalls_max = GW_STALLS_MAX + (t->kind == CL_TASK_BACKUP);
	struct gw_client *client;
	struct err *e;

	if (cl_stored_task_is_foreign(c, t))
		return gw_stored_drop(x->worker, a, t, NULL);
	if (t->stalls % GW_STALLS_CANCELLED >= stalls_max ||
	    x->refusals++ >= REFUSALS_MAX)
		return gw_stored_drop(
		    x->worker, a, t, "no gateway could continue it");
	LOG(x->worker->world, LOG_INFO, "job", "resuming", "id=%llu",
	    (unsigned long long)t->id);
	client = gw_client_new(x->worker, a);
	e = run_statement(client, a, c, t);
	gw_client_close(client);
	return e;
}

static void
log_failure(struct world *w, struct arena *a, uint64_t id, const struct err *e)
{
	bool left =
	    err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN) && e->detail;
	struct buf why;

	buf_init(&why, a);
	log_put_text(
	    &why, "why", str_c(left ? e->detail : e->message), LOGGED_MAX);
	LOG(w, LOG_WARN, "job", "not_completed", "id=%llu sqlstate=%s%s",
	    (unsigned long long)id, e->sqlstate, buf_cstr(&why));
}

static void
successor_fiber(void *arg)
{
	struct watch *x = arg;
	struct arena *a = arena_new(x->worker->world->arena, "successor");
	struct cl_catalog *c = gw_catalog_retain_now(x->worker->catalog, a);
	struct cl_stored_task t;
	struct err *e;

	if (cl_stored_task_read(cl_find(c, CL_TASK, x->number), &t) &&
	    gw_stored_ticket(&t) == x->ticket && (e = adopt(x, a, c, &t)))
		log_failure(x->worker->world, a, t.id, e);
	arena_free(a);
	x->misses = 0;
	x->running = false;
}

/* `listed` is NULL if the workers could not be asked. */
static void
observe(struct watch *x, struct gw_worker *w, const struct cl_stored_task *t,
    const struct cl_tasks *listed)
{
	if (x->running)
		return;
	if (x->ticket != gw_stored_ticket(t))
		*x = (struct watch){.worker = w,
		    .number = t->number,
		    .ticket = gw_stored_ticket(t)};
	x->misses = !listed || gw_tasks_have(listed, t->id) ? 0 : x->misses + 1;
	x->running = x->misses >= MISSES && !w->draining && !w->stopping;
	if (x->running)
		(void)fiber_spawn(w->world, "successor", FIBER_STACK_GATEWAY,
		    successor_fiber, x);
}

static void
poll_tasks(struct gw_worker *w, struct arena *a, struct watch *watches)
{
	struct gw_owner *asker = NEW(a, struct gw_owner);
	const struct cl_object *o;
	struct cl_stored_task t;
	struct cl_tasks listed;
	bool answered;

	(void)gw_services_of(w);
	gw_owner_init(asker, w, a, 0);
	gw_stmt_end_by(gw_owner_stmt(asker),
	    world_mono_us(w->world) + CL_RELAY_SILENT_US + POLL_US);
	answered = !gw_tasks_ask(&asker->stmt, a, 0, &listed);
	for (size_t at = 0; (o = cl_each(asker->stmt.catalog, CL_TASK, &at));)
		if (cl_stored_task_read(o, &t))
			observe(&watches[t.number - 1], w, &t,
			    answered ? &listed : NULL);
}

static void
adopter_fiber(void *arg)
{
	struct gw_worker *w = arg;
	struct watch *watches =
	    NEW_N(w->world->arena, struct watch, CL_STORED_TASKS_MAX);
	struct arena *a = arena_new(w->world->arena, "adopter");

	for (uint64_t due_us = 0; !w->stopping; arena_reset(a)) {
		const struct cl_catalog *c = gw_catalog_now(w->catalog);

		if (c && cl_kind_count(c, CL_TASK) &&
		    !cl_catalog_is_read_only(c) && !w->draining &&
		    world_mono_us(w->world) >= due_us) {
			poll_tasks(w, a, watches);
			due_us = world_mono_us(w->world) + POLL_US;
		}
		(void)fiber_sleep(w->world, world_mono_us(w->world) + SLICE_US);
	}
	arena_free(a);
}

void
gw_adopter_start(struct gw_worker *w)
{
	(void)fiber_spawn(
	    w->world, "adopter", FIBER_STACK_GATEWAY, adopter_fiber, w);
}
