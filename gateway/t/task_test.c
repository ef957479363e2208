/* The routing of a task's units while the catalog changes. */
#include "cluster/resume.h"
#include "gateway/commands/cluster/repair_recount.h"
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

/* One group on node 1 has an ordered table. `sent` is the number of the last
 * transfer that took shards from that group. */
static const struct cl_catalog *
catalog_after(struct arena *a, uint32_t sent)
{
	struct cl_slot_map map = {
	    .epoch = 1, .n = 1, .members = {1}, .sent = sent};
	const struct cl_object placement = {.kind = CL_PLACEMENT,
	    .id = 1,
	    .u.placement = {.id = 1,
		.kind = CL_PLACE_CLUSTER,
		.ranged = true,
		.n_slots = 1,
		.slots = &map,
		.adoptions.begun = sent}};
	const struct cl_object table = {.kind = CL_TABLE,
	    .id = CL_ID_FIRST,
	    .u.table = {.id = CL_ID_FIRST,
		.name = STR("t"),
		.next_column = 1,
		.placement = 1,
		.ordered = true}};
	struct cl_catalog *none = cl_catalog_new();
	struct cl_catalog *c = cl_catalog_apply(
	    none, 1, (const struct cl_object *[]){&placement, &table}, 2);

	cl_catalog_unref(none);
	cl_catalog_keep(c, a);
	return c;
}

/* Compares the group, and returns whether its replica was named as wrong. */
static bool
compare_group(struct gw_recounts *r, struct arena *a, uint32_t sent)
{
	const struct cl_catalog *c = catalog_after(a, sent);
	struct cl_group_at at = {.placement = 1, .epoch = 1};
	struct cl_repair m = {.groups = &at, .n_groups = 1};

	gw_recounts_list(r, a, c, &m);
	gw_recounts_used(r, c, at);
	return m.recounts[0].wrong;
}

static void
wrong_rows_that_left_and_returned_are_repaired_again(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct gw_recounts *r = gw_recounts_new(a);

	gw_recounts_note(r, 1, (struct cl_wrong_rows){.table = CL_ID_FIRST});
	CHECK(compare_group(r, a, 0));
	CHECK(!compare_group(r, a, 0));
	gw_recounts_settle(r, catalog_after(a, 1));
	CHECK(compare_group(r, a, 1));
	gw_recounts_settle(r, catalog_after(a, 1));
	CHECK(!compare_group(r, a, 3));
	arena_free(a);
}

CU_MAIN("task",
    {"wrong_rows_that_left_and_returned_are_repaired_again",
	wrong_rows_that_left_and_returned_are_repaired_again},
    {"a_begun_unit_follows_rows_to_another_group",
	a_begun_unit_follows_rows_to_another_group})
