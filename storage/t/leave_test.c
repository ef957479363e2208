/* A table leaves a group of three, of which only the leader applies the entry
 * that says so in time. */
#include "storage/placement/leave.h"

#include "regress/lib/cu.h"
#include "storage/member/mirrored.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/repair/resync.h"
#include "storage/runtime/catalog.h"
#include "storage/state/txns.h"
#include "storage/t/cluster_rig.h"
#include "storage/txn/decide.h"

#define AWAIT(cond)                                                            \
	do {                                                                   \
		for (int i_ = 0; i_ < RIG_WAIT_MS && !(cond); i_++)            \
			rig_sleep(&nr.r, 1000);                                \
		CHECK(cond);                                                   \
	} while (0)

struct scene {
	struct second second, third;
	uint32_t table;
	struct st_gid old, next;
};

static const struct cl_table *
table_now(const struct scene *x)
{
	return cl_catalog_table(nr.node->catalog.snap, x->table);
}

static void
send_table(struct scene *x)
{
	struct cl_catalog *c = st_catalog_pin(nr.node, nr.r.arena);
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);
	struct cl_object t = *cl_find(c, CL_TABLE, x->table);
	struct cl_object p = *cl_find(c, CL_PLACEMENT, x->old.placement);

	p.id = p.u.placement.id = t.u.table.goes_to =
	    cl_ddl_placement_ids(d, 1);
	cl_placement_continue(nr.r.arena, &p.u.placement);
	cl_ddl_create(d, &p);
	cl_ddl_replace(d, &t);
	nr_propose(&nr, d);
	x->next = st_leave_gid(x->old, p.id);
}

/* What the leader would tell the catalog's. With a wait, it first tries to let
 * the table go. */
static uint8_t
ask_leader(const struct scene *x, uint64_t wait_us)
{
	struct cl_slot_ref slot = {.slot = x->old.slot, .epoch = x->old.epoch};
	struct cl_leave m = {.table = x->table,
	    .wait_us = wait_us,
	    .slots = &slot,
	    .n_slots = 1};
	struct cl_progress out;

	st_leave_serve(nr.node, nr.r.arena, &m, 0, soon(), &out);
	return out.slots[0].state;
}

static bool
is_done(const struct scene *x)
{
	return ask_leader(x, 0) == CL_SLOT_DONE || !table_now(x)->goes_to;
}

/* Its copy is made anew, from a state that is past the entry. */
static void
skip_leave(const struct scene *x, const struct second *s)
{
	struct st_group *g = group_at(s->node, x->old);

	st_resync_damaged(g);
	AWAIT(st_group_left(g, x->table));
	st_group_release(g);
	AWAIT(st_group_complete(g));
}

/* Returns a group of the table that the first node leads. */
static struct st_group *
start_nodes(struct scene *x)
{
	const struct cl_placement *p;

	nr.conf.replication = 3;
	nr_node(&nr);
	start_second(&x->second, "second", true);
	start_second(&x->third, "third", true);
	MUST(x->second.told.ready && x->third.told.ready);
	x->table = nr_table(&nr, "t")->id;
	p = cl_catalog_placement(
	    nr.node->catalog.snap, table_now(x)->placement);
	x->old = (struct st_gid){p->id, 0, 1};
	while (p->slots[x->old.slot].members[0] != 1)
		x->old.slot++;
	AWAIT(first_leads(x->old));
	return group_at(nr.node, x->old);
}

/* Only the leader has applied the entry. */
static void
let_go(struct scene *x)
{
	struct st_group *g = start_nodes(x);

	st_group_hold(group_at(x->second.node, x->old));
	st_group_hold(group_at(x->third.node, x->old));
	send_table(x);
	AWAIT(st_group_left(g, x->table));
}

/* Below CL_FEATURE_RANGED_PLACEMENTS the second member will never begin the new
 * group; the third still may. */
static void
begin_scene(struct scene *x)
{
	nr.conf.level = CL_LEVEL_2;
	let_go(x);
	skip_leave(x, &x->second);
	CHECK(!is_done(x));
}

/* A majority of such answers would let a witness do without the rows. */
static bool
says_it_is_empty(struct st_node *n, struct st_gid gid)
{
	struct cl_group_at at = {
	    .placement = gid.placement, .slot = gid.slot, .epoch = gid.epoch};
	struct cl_committed_get m = {.groups = &at, .n_groups = 1};
	struct cl_committed out;

	(void)group_at(n, gid);
	st_committed_serve(n, nr.r.arena, &m, soon(), &out);
	return out.groups[0].state == CL_TOLD_EMPTY;
}

static void
end_scene(struct scene *x)
{
	AWAIT(!table_now(x)->goes_to);
	if (!table_now(x)->goes_to) {
		CHECK(!says_it_is_empty(x->second.node, x->next));
		AWAIT(first_leads(x->next));
		AWAIT(st_group_complete(group_at(x->second.node, x->next)));
	}
	if (!x->third.told.stopped)
		stop_second(&x->third);
	stop_second(&x->second);
	nr_node_stop(&nr);
}

static void
both_skip(struct rig *r)
{
	struct scene x;

	(void)r;
	begin_scene(&x);
	skip_leave(&x, &x.third);
	end_scene(&x);
}

static void
a_table_leaves_though_most_copies_are_made_anew_meanwhile(void)
{
	on_cluster(both_skip);
}

static void
both_skip_and_start_late(struct rig *r)
{
	struct scene x;
	struct st_group *g;

	(void)r;
	let_go(&x);
	CHECK(!is_done(&x));
	skip_leave(&x, &x.second);
	skip_leave(&x, &x.third);
	AWAIT(!table_now(&x)->goes_to);
	g = group_at(x.second.node, x.next);
	CHECK(st_group_complete(g) && !g->resync.place.index);
	end_scene(&x);
}

static void
a_quorum_has_the_new_group_though_most_replicas_were_resynchronized(void)
{
	on_cluster(both_skip_and_start_late);
}

static void
third_is_damaged(struct rig *r)
{
	struct scene x;
	struct st_group *g;

	(void)r;
	begin_scene(&x);
	g = group_at(x.third.node, x.old);
	AWAIT(g->raft->committed >= group_at(nr.node, x.old)->raft->applied);
	/* It is found out, and applies the entry before its resync has a turn.
	 */
	g->resync.damaged = true;
	st_group_release(g);
	AWAIT(st_group_left(g, x.table));
	st_resync_want(g, 0);
	AWAIT(!table_now(&x)->goes_to);
	CHECK(!st_group_complete(group_at(x.third.node, x.next)) ||
	      group_at(x.third.node, x.next)->resync.place.index);
	end_scene(&x);
}

static void
a_damaged_copy_does_not_begin_the_new_group(void)
{
	on_cluster(third_is_damaged);
}

static void
third_is_down(struct rig *r)
{
	struct scene x;

	(void)r;
	begin_scene(&x);
	AWAIT(
	    st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0)->raft->n_members ==
	    3);
	stop_second(&x.third);
	AWAIT(!st_link_alive(nr.node, 3));
	CHECK(!is_done(&x));
	send_away(3);
	end_scene(&x);
}

static void
who_is_down_and_may_yet_begin_is_waited_for_until_it_is_removed(void)
{
	on_cluster(third_is_down);
}

static void
prepared_part(struct rig *r)
{
	struct scene x;
	struct st_group *g = start_nodes(&x);
	struct cl_resolved resolved;
	struct cl_resolve part;
	uint16_t slot;
	int64_t id = 0;

	(void)r;
	do
		(void)nr_key(&nr, table_now(&x), ++id, &slot);
	while (slot != x.old.slot);
	part = prepare_row(g, table_now(&x), id);
	send_table(&x);
	(void)ask_leader(&x, 1);
	MUST(!st_group_left(g, x.table) || list_empty(st_txns_parts(g->txns)));
	st_resolve_serve(nr.node, &part, 0, &resolved);
	end_scene(&x);
}

static void
a_table_stays_until_its_prepared_parts_are_resolved(void)
{
	on_cluster(prepared_part);
}

CU_MAIN("leave",
    {"a_table_stays_until_its_prepared_parts_are_resolved",
	a_table_stays_until_its_prepared_parts_are_resolved},
    {"a_quorum_has_the_new_group_though_most_replicas_were_resynchronized",
	a_quorum_has_the_new_group_though_most_replicas_were_resynchronized},
    {"a_damaged_copy_does_not_begin_the_new_group",
	a_damaged_copy_does_not_begin_the_new_group},
    {"a_table_leaves_though_most_copies_are_made_anew_meanwhile",
	a_table_leaves_though_most_copies_are_made_anew_meanwhile},
    {"who_is_down_and_may_yet_begin_is_waited_for_until_it_is_removed",
	who_is_down_and_may_yet_begin_is_waited_for_until_it_is_removed})
