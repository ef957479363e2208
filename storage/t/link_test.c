/* How often members look whether another is there, and how long that may be
 * silent. */
#include "regress/lib/cu.h"
#include "storage/raft/link.h"
#include "storage/t/node_rig.h"

#define MS   1000u
#define BEAT (10 * MS)
#define FAR  (10 * BEAT)

/* Members 2 and 3, who are not there. */
static void
add_members(struct node_rig *nr)
{
	struct cl_ddl *d = cl_ddl_new(nr->r.arena, nr->node->catalog.snap);

	for (uint32_t id = 2; id <= 3; id++) {
		struct cl_object o = {.kind = CL_MEMBER};

		o.id = cl_ddl_member_id(d);
		MUST(o.id == id);
		o.u.member = (struct cl_member){.id = id,
		    .alias = str_c(arena_printf(nr->r.arena, "m%u", id)),
		    .addr = STR("unix:/nowhere"),
		    .level = 1};
		cl_ddl_create(d, &o);
	}
	nr_propose(nr, d);
}

/* Groups of members 1 and 2, which nobody opens. */
static void
add_groups(struct node_rig *nr)
{
	struct cl_catalog *c = nr->node->catalog.snap;
	struct cl_ddl *d = cl_ddl_new(nr->r.arena, c);
	struct cl_object o = {.kind = CL_PLACEMENT};
	uint32_t pins[] = {1, 2};

	o.id = o.u.placement.id = cl_ddl_placement_ids(d, 1);
	o.u.placement.waits = true;
	cl_placement_pin(&o.u.placement, pins, 2);
	cl_placement_assign(nr->r.arena, c, &o.u.placement);
	cl_ddl_create(d, &o);
	nr_propose(nr, d);
}

static bool
beats_each(struct node_rig *nr, uint32_t member, uint64_t us)
{
	const struct st_link *l = st_link_get(nr->node, member);

	for (int i = 0; i < RIG_WAIT_MS && l->beat_us != us; i++)
		rig_sleep(&nr->r, MS);
	return l->beat_us == us;
}

static void
paces(struct rig *r)
{
	struct node_rig *nr = nr_of(r);
	uint64_t silent_us = 5 * BEAT;

	nr->conf.beat_us = BEAT;
	nr_node(nr);
	add_members(nr);
	CHECK(beats_each(nr, 2, FAR) && beats_each(nr, 3, FAR));
	add_groups(nr);
	CHECK(beats_each(nr, 2, BEAT) && beats_each(nr, 3, FAR));
	for (uint32_t m = 2; m <= 3; m++)
		st_link_get(nr->node, m)->heard_us =
		    world_mono_us(r->world) - silent_us;
	CHECK(!st_link_alive(nr->node, 2) && st_link_alive(nr->node, 3));
	st_link_use(nr->node, 3);
	CHECK(beats_each(nr, 3, BEAT));
	CHECK(!st_link_alive(nr->node, 3));
	nr_node_stop(nr);
}

static void
members_that_share_groups_or_ask_each_other_beat_often(void)
{
	struct node_rig nr;

	nr_start(&nr, RIG_WT, 4);
	rig_run(&nr.r, paces);
	nr_stop(&nr);
}

CU_MAIN("link", {"members_that_share_groups_or_ask_each_other_beat_often",
		    members_that_share_groups_or_ask_each_other_beat_often})
