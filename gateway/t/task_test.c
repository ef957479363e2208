/* The routing of a task's units while the catalog changes. */
#include "cluster/resume.h"
#include "gateway/t/bench_world.h"
#include "gateway/task/phase_int.h"
#include "regress/lib/cu.h"

static void
commit(struct bench *b, struct cl_ddl *d)
{
	struct cl_propose p = {.placement = 0};

	MUST(!cl_ddl_propose(d, &p));
	fake_catalog(&b->store, &p);
	MUST(gw_catalog_wait(b->worker->catalog,
	    cl_catalog_version(b->store.catalog), b->stmt.deadline_us));
}

static void
make_ordered(struct bench *b, uint32_t table)
{
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);
	struct cl_object o = *cl_ddl_find(d, CL_TABLE, table);

	o.u.table.ordered = true;
	cl_ddl_replace(d, &o);
	commit(b, d);
}

static void
pass_on_from(struct bench *b, const struct cl_table *t, struct str bound)
{
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);
	struct cl_shard list[] = {{.group = 0}, {bound, 1, 1, 1, false}};

	cl_ddl_create(d,
	    &(struct cl_object){.kind = CL_SHARDS,
		.id = t->id,
		.u.shards = {.placement = t->placement, .n = 2, .list = list}});
	commit(b, d);
}

static void
moving_half(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	const struct gw_phase_def def = {.name = "test"};
	struct gw_task *task =
	    gw_task_begin(&b->stmt, b->arena, CL_TASK_BACKUP);
	struct gw_phase *p = gw_phase_new(task, b->arena, &def);
	struct str read = bench_key(b, t, 10), bound = bench_key(b, t, 50);
	struct unit *u, *rest;

	make_ordered(b, t->id);
	gw_phase_add_rows(
	    p, &(struct gw_raw_request){{t->id, t->placement}, .until = 1000});
	u = LIST_ENTRY(list_pop(&p->fresh), struct unit, link);
	CHECK(gw_unit_route(p, u) == UNIT_ROUTED && list_empty(&p->fresh));
	cl_resume_put(
	    &u->position, &(struct cl_resume){.begun = true, .key = read});
	u->shown.position = buf_view(&u->position);

	pass_on_from(b, t, bound);
	CHECK(gw_unit_route(p, u) == UNIT_ROUTED);
	CHECK(u->group == 0 && str_eq(u->keys.end, bound));
	CHECK(task->info.units == 2);
	if (list_empty(&p->fresh))
		return;
	rest = LIST_ENTRY(list_pop(&p->fresh), struct unit, link);
	CHECK(gw_unit_route(p, rest) == UNIT_ROUTED && rest->group == 1);
	CHECK(str_eq(rest->keys.start, bound) && !rest->keys.end.len);
	CHECK(str_cmp(u->rows.start, read) > 0);
}

static void
a_begun_unit_follows_rows_to_another_group(void)
{
	bench_run(3, NULL, moving_half);
}

CU_MAIN("task", {"a_begun_unit_follows_rows_to_another_group",
		    a_begun_unit_follows_rows_to_another_group})
