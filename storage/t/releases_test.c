/* How long LOCK_ALL says that its locks had been free. */
#include "regress/lib/cu.h"
#include "storage/t/node_rig.h"
#include "storage/txn/releases.h"
#include "storage/txn/tablelocks.h"

#define SECOND 1000000u
#define LONG   250000u /* the most that a node reports */
#define ROW    1

static const struct cl_table *table;
static bool slow; /* flushes are */
static uint64_t age;

static struct cl_rows
lock(struct node_rig *nr, char name, int64_t id, enum cl_row_lock strength)
{
	char session[16] = {name}, as_byte = (char)strength;
	struct cl_point point = {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	struct cl_lock_all m = {.session = str_of(session, sizeof session),
	    .age = ++age,
	    .strengths = str_of(&as_byte, 1),
	    .points = &point,
	    .n_points = 1,
	    .asks_free = 1};
	struct cl_rows out;

	point.key = nr_key(nr, table, id, &point.slot);
	CHECK(!st_lock_all_serve(nr->node, nr->r.arena, &m, 0,
	    world_mono_us(nr->node->world) + SECOND, &out));
	CHECK(!out.reason);
	return out;
}

static void
end(struct node_rig *nr, char name)
{
	CHECK(st_rowlocks_committed(nr->node, (uint8_t[16]){name}, age));
}

/* Locks the row, and releases it. */
static uint64_t
free_us(struct node_rig *nr, int64_t id, enum cl_row_lock strength)
{
	uint64_t us = lock(nr, 'a', id, strength).free_us;

	end(nr, 'a');
	return us;
}

static bool
was_just_released(struct node_rig *nr, enum cl_row_lock strength)
{
	return free_us(nr, ROW, strength) < LONG / 2;
}

static struct node_rig *
start(struct rig *r)
{
	struct node_rig *nr = nr_of(r);

	nr_node(nr);
	table = nr_table(nr, "t");
	CHECK(NR_DO(nr, .table = table, .id = ROW, .v = "p") == CL_APPLIED);
	rig_sleep(r, SECOND);
	/* The node has not recorded any release so far. */
	CHECK(free_us(nr, ROW, CL_ROW_UPDATE) == 0);
	rig_sleep(r, SECOND);
	return nr;
}

static void
run(void (*body)(struct rig *r))
{
	struct node_rig nr;

	nr_run(&nr, 1, body);
}

static void
row_locks_body(struct rig *r)
{
	struct node_rig *nr = start(r);

	CHECK(free_us(nr, ROW, CL_ROW_KEY_SHARE) == LONG);
	CHECK(free_us(nr, ROW, CL_ROW_KEY_SHARE) == LONG);
	CHECK(was_just_released(nr, CL_ROW_UPDATE));
	CHECK(was_just_released(nr, CL_ROW_KEY_SHARE));
	CHECK(free_us(nr, ROW + 1, CL_ROW_UPDATE) == LONG);
	rig_sleep(r, LONG * 3 / 4);
	CHECK(!was_just_released(nr, CL_ROW_UPDATE));
	nr_node_stop(nr);
}

static void
a_conflicting_row_lock_ends_the_period(void)
{
	run(row_locks_body);
}

static void
look_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	const char session[16] = {'l'};
	struct cl_point point = {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	struct cl_rows out;

	point.key = nr_key(nr, table, ROW, &point.slot);
	CHECK(!st_lock_serve(nr->node, r->arena,
	    &(struct cl_lock){.session = str_of(session, sizeof session),
		.age = ++age,
		.mode = CL_LOCK_PEEK,
		.strength = CL_ROW_SHARE,
		.points = &point,
		.n_points = 1},
	    0, world_mono_us(nr->node->world) + SECOND, &out));
	CHECK(!out.reason && !st_rowlocks_count(nr->node));
	CHECK(was_just_released(nr, CL_ROW_UPDATE));
	nr_node_stop(nr);
}

static void
a_look_for_a_writer_ends_the_period(void)
{
	run(look_body);
}

static void
rely(void *nr)
{
	CHECK(NR_DO(nr, .table = table, .id = ROW, .cond = CL_COND_PRESENT,
		  .no_write = true) == CL_APPLIED);
}

static uint64_t
slow_flush(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	(void)lane;
	return slow && step == ENGINE_MEM_FLUSH ? SECOND : 0;
}

static void
commits_body(struct rig *r)
{
	struct node_rig *nr;

	r->hooks.delay_us = slow_flush;
	nr = start(r);
	CHECK(NR_DO(nr, .table = table, .id = ROW, .v = "q") == CL_APPLIED);
	CHECK(was_just_released(nr, CL_ROW_KEY_SHARE));
	rig_sleep(r, SECOND);
	rely(nr);
	CHECK(was_just_released(nr, CL_ROW_UPDATE));
	rig_sleep(r, SECOND);
	slow = true;
	fiber_spawn(nr->node->world, "child", FIBER_STACK_NODE, rely, nr);
	rig_sleep(r, SECOND / 2);
	CHECK(free_us(nr, ROW, CL_ROW_SHARE) == 0);
	slow = false;
	rig_sleep(r, 5ull * SECOND);
	nr_node_stop(nr);
}

static void
a_commit_without_row_locks_ends_the_period(void)
{
	run(commits_body);
}

static void
eviction_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	static struct st_lock_want others[1 << 13];
	struct st_lock_observer *o = &nr->node->lock_observer;

	CHECK(free_us(nr, ROW, CL_ROW_UPDATE) == LONG);
	for (uint32_t i = 0; i < 1 << 13; i++)
		others[i] =
		    (struct st_lock_want){.hash = i, .lock = CL_ROW_UPDATE};
	o->released(
	    o->arg, &(struct st_lock_req){.wants = others, .n = 1 << 13});
	CHECK(was_just_released(nr, CL_ROW_UPDATE));
	nr_node_stop(nr);
}

static void
other_keys_do_not_hide_a_release(void)
{
	run(eviction_body);
}

static void
barrier_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	const char session[16] = {'t'};
	const uint32_t other = nr_table(nr, "u")->id;
	const uint64_t its_age = ++age;
	struct cl_objects_locked out;

	rig_sleep(r, SECOND);
	CHECK(!st_table_lock_serve(nr->node, r->arena,
	    &(struct cl_table_lock){.session = str_of(session, sizeof session),
		.age = its_age,
		.table = other,
		.mode = CL_ACCESS_EXCLUSIVE},
	    &out));
	CHECK(free_us(nr, ROW + 1, CL_ROW_UPDATE) == 0);
	st_unlock_serve(nr->node,
	    &(struct cl_unlock){
		.session = str_of(session, sizeof session), .age = its_age});
	CHECK(was_just_released(nr, CL_ROW_UPDATE));
	nr_node_stop(nr);
}

static void
a_lock_on_any_table_ends_the_period(void)
{
	run(barrier_body);
}

static void
term_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	uint16_t slot;

	(void)nr_key(nr, table, ROW, &slot);
	st_group_step_down(st_group_find(nr->node, CL_PLACEMENT_DEFAULT, slot));
	CHECK(NR_DO(nr, .table = table, .id = 2, .v = "q") == CL_APPLIED);
	CHECK(was_just_released(nr, CL_ROW_UPDATE));
	nr_node_stop(nr);
}

static void
a_period_begins_within_the_term(void)
{
	run(term_body);
}

CU_MAIN("releases",
    {"a_conflicting_row_lock_ends_the_period",
	a_conflicting_row_lock_ends_the_period},
    {"a_commit_without_row_locks_ends_the_period",
	a_commit_without_row_locks_ends_the_period},
    {"a_look_for_a_writer_ends_the_period",
	a_look_for_a_writer_ends_the_period},
    {"other_keys_do_not_hide_a_release", other_keys_do_not_hide_a_release},
    {"a_lock_on_any_table_ends_the_period",
	a_lock_on_any_table_ends_the_period},
    {"a_period_begins_within_the_term", a_period_begins_within_the_term})
