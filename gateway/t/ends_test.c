/* A gateway's numbers, started near their ends (doc/internals/ids.md). */
#include "gateway/t/bench_world.h"
#include "gateway/task/stored.h"
#include "regress/lib/cu.h"

static uint32_t
pid_at(struct bench *b, uint32_t counter, struct gw_cancel **out)
{
	uint32_t pid, secret;

	b->worker->n_pids = counter;
	*out = gw_cancel_add(b->worker, NULL, &pid, &secret);
	return pid;
}

static void
pids(struct bench *b)
{
	struct gw_cancel *last, *next;
	uint32_t first;

	b->worker->number = CL_RELAY_NUMBERS - 1;
	first = pid_at(b, 0, &next);
	gw_cancel_remove(b->worker, next);
	CHECK(pid_at(b, UINT32_MAX, &last) == INT32_MAX);
	CHECK(pid_at(b, UINT32_MAX, &next) == first);
	gw_cancel_remove(b->worker, last);
	CHECK(pid_at(b, UINT32_MAX, &last) == INT32_MAX);
	gw_cancel_remove(b->worker, last);
	gw_cancel_remove(b->worker, next);
}

static void
pids_wrap_and_skip_those_in_use(void)
{
	bench_run(1, NULL, pids);
}

static struct err *
store_task(struct bench *b, struct gw_stored **out)
{
	bench_stmt(b, 10000000);
	TRY(gw_stored_new(
	    gw_task_begin(&b->stmt, b->arena, CL_TASK_BACKUP), b->arena, out));
	return gw_stored_save(*out, b->arena);
}

static void
tasks(struct bench *b)
{
	struct gw_stored *all[CL_STORED_TASKS_MAX], *more;
	struct err *e;

	for (uint32_t i = 0; i < CL_STORED_TASKS_MAX; i++)
		MUST(!store_task(b, &all[i]) && all[i]->record.number == i + 1);
	e = store_task(b, &more);
	CHECK(e && strstr(e->message, "too many jobs") && !more->stored);
	MUST(!gw_stored_end(all[6], b->arena, NULL));
	CHECK(!store_task(b, &more) && more->record.number == 7);
}

static void
a_task_gets_a_free_number_or_an_error(void)
{
	bench_run(1, NULL, tasks);
}

CU_MAIN("ends",
    {"pids_wrap_and_skip_those_in_use", pids_wrap_and_skip_those_in_use},
    {"a_task_gets_a_free_number_or_an_error",
	a_task_gets_a_free_number_or_an_error})
