/* Leases on parent keys. */
#include "regress/lib/cu.h"
#include "storage/read/read.h"
#include "storage/runtime/clock.h"
#include "storage/t/node_rig.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/watch.h"

#define SECOND 1000000u
#define PARENT 1

static const struct cl_table *table;
static struct cl_point parent;

static struct node_rig *
start(struct rig *r)
{
	struct node_rig *nr = nr_of(r);

	nr_node(nr);
	table = nr_table(nr, "t");
	CHECK(NR_DO(nr, .table = table, .id = PARENT, .v = "p") == CL_APPLIED);
	parent =
	    (struct cl_point){.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	parent.key = nr_key(nr, table, PARENT, &parent.slot);
	rig_sleep(r, SECOND);
	return nr;
}

static uint64_t
soon(const struct node_rig *nr)
{
	return world_mono_us(nr->node->world) + SECOND;
}

/* Returns the end of the lease, or 0. */
static cl_stamp
lease(struct node_rig *nr)
{
	struct cl_cond present = {CL_COND_PRESENT, parent.key, 0};
	struct cl_key_lease m = {parent.placement, parent.slot, 1, &present, 1};
	struct cl_proposed out;

	CHECK(!st_key_lease_serve(nr->node, nr->r.arena, &m, 0, &out));
	return out.stamp;
}

static struct cl_proposed
watch(struct node_rig *nr)
{
	struct cl_write key = {CL_WRITE_LOCK, parent.key, STR_NONE};
	struct cl_watch m = {parent.placement, parent.slot, 1, &key, 1};
	struct cl_proposed out;

	st_watch_serve(nr->node, &m, 0, soon(nr), &out);
	return out;
}

static uint8_t
add_child(struct node_rig *nr, cl_stamp end)
{
	return NR_DO(nr, .table = table, .id = 2, .v = "c",
	    .cond = CL_COND_LEASED, .arg = end);
}

static void
end_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	cl_stamp end = lease(nr);

	CHECK(end > st_now(nr->node) && add_child(nr, end) == CL_APPLIED);
	CHECK(watch(nr).reason == CL_REFUSE_BUSY);
	CHECK(lease(nr) == 0);
	rig_sleep(r, SECOND);
	CHECK(add_child(nr, end) == CL_FALSE);
	CHECK(watch(nr).outcome == CL_APPLIED && watch(nr).leased == end);
	nr_node_stop(nr);
}

static void
a_removal_learns_the_end_of_a_lease(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, end_body);
}

static void
announcement_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	cl_stamp end = lease(nr);

	CHECK(
	    end &&
	    nr_announce(nr, table, parent.slot, CL_AFTER_LOCKS).leased == end);
	CHECK(!nr_announce(nr, table, parent.slot, CL_AFTER_WRITES).leased);
	nr_node_stop(nr);
}

static void
an_announcement_can_learn_the_end_of_all_leases(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, announcement_body);
}

static void
term_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	cl_stamp end = lease(nr);

	/* As on another node, which has granted nothing. */
	nr->node->rowlocks->leases = st_key_leases_new(nr->node->arena);
	st_group_step_down(
	    st_group_find(nr->node, parent.placement, parent.slot));
	rig_sleep(r, 2 * SECOND);
	CHECK(end && watch(nr).leased >= end);
	nr_node_stop(nr);
}

static void
a_new_leader_has_a_bound_for_earlier_leases(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, term_body);
}

static void
level_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	union {
		const struct cl_cluster *shared;
		struct cl_cluster *own;
	} c = {cl_catalog_cluster(nr->node->catalog.snap)};
	cl_stamp end = lease(nr);

	/* As on a node whose catalog is behind that of its predecessor. */
	c.own->level = CL_LEVEL_8;
	CHECK(end && watch(nr).reason == CL_REFUSE_BUSY);
	rig_sleep(r, SECOND);
	CHECK(watch(nr).outcome == CL_APPLIED && !watch(nr).leased);
	nr_node_stop(nr);
}

static void
a_leader_waits_for_leases_before_it_knows_the_level(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, level_body);
}

static void
fence_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	const struct st_reader as = {.age = 1, .fence = lease(nr)};
	struct cl_read read = {.points = &parent, .n_points = 1};
	struct st_read_ask ask = {
	    nr->node, r->arena, &read, 0, soon(nr), &as, false};
	struct cl_rows rows;

	CHECK(add_child(nr, as.fence) == CL_APPLIED);
	CHECK(!st_read(&ask, &rows) && !rows.reason);
	CHECK(add_child(nr, as.fence) == CL_FALSE);
	nr_node_stop(nr);
}

static void
no_child_follows_the_search_although_the_clock_is_behind(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, fence_body);
}

CU_MAIN("key_leases",
    {"a_removal_learns_the_end_of_a_lease",
	a_removal_learns_the_end_of_a_lease},
    {"a_new_leader_has_a_bound_for_earlier_leases",
	a_new_leader_has_a_bound_for_earlier_leases},
    {"a_leader_waits_for_leases_before_it_knows_the_level",
	a_leader_waits_for_leases_before_it_knows_the_level},
    {"no_child_follows_the_search_although_the_clock_is_behind",
	no_child_follows_the_search_although_the_clock_is_behind},
    {"an_announcement_can_learn_the_end_of_all_leases",
	an_announcement_can_learn_the_end_of_all_leases})
