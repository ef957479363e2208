#include "storage/t/cluster_rig.h"

#include "regress/lib/cu.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/state/entry.h"
#include "storage/txn/prepare.h"

struct node_rig nr;

void
spawn_second(struct second *s, const char *name, bool right_key)
{
	struct st_events ev = nr_events(&s->told);
	struct err *e;

	*s = (struct second){.conf = nr.conf};
	s->conf.dir = arena_printf(nr.r.arena, "%s/%s", nr.r.dir, name);
	s->conf.listen =
	    arena_printf(nr.r.arena, "unix:%s/%s.sock", nr.r.dir, name);
	s->conf.init_if_empty = false;
	s->conf.join = nr.conf.listen;
	s->conf.alias = name;
	if (!right_key)
		s->conf.key = str_of(s->key, sizeof s->key);
	e = st_node_start(nr.r.world, nr.r.arena, &s->conf, &ev, &s->node);
	MUST(e == NULL);
}

void
start_second(struct second *s, const char *name, bool right_key)
{
	spawn_second(s, name, right_key);
	for (int i = 0; i < RIG_WAIT_MS && !s->told.ready && !s->told.failed;
	     i++)
		rig_sleep(&nr.r, 1000);
}

void
stop_second(struct second *s)
{
	st_node_stop(s->node);
	for (int i = 0; i < RIG_WAIT_MS && !s->told.stopped; i++)
		rig_sleep(&nr.r, 1000);
	MUST(s->told.stopped && st_node_closed(s->node));
}

uint64_t
soon(void)
{
	return world_mono_us(nr.r.world) + RIG_WAIT_MS * UINT64_C(1000);
}

void
on_cluster(void (*fn)(struct rig *r))
{
	nr_start(&nr, RIG_WT, SLOTS);
	rig_run(&nr.r, fn);
	nr_stop(&nr);
}

struct st_group *
lead_alone(struct rig *r)
{
	const struct st_entry e = {
	    .kind = ST_ENTRY_EMPTY, .stamp = UINT64_MAX / 2};
	struct second a;
	struct st_group *g;

	nr_node(&nr);
	start_second(&a, "second", true);
	g = st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0);
	for (int i = 0; i < RIG_WAIT_MS && g->raft->n_members < 2; i++)
		rig_sleep(r, 1000);
	CHECK(g->raft->n_members == 2 && g->state == ST_GROUP_LEADING);
	stop_second(&a);
	st_pending_unref(st_group_append(g, &e));
	return g;
}

const struct cl_member_info *
member_info(struct second *s)
{
	struct cl_member_get get = {0};
	struct st_reply_msg reply;

	MUST(!st_peer_call(s->node, nr.r.arena, str_c(nr.conf.listen),
	    CL_MSG_MEMBER_GET, &get, soon(), &reply));
	MUST(reply.kind == CL_MSG_MEMBER_INFO);
	return reply.msg;
}

void
settle(struct second *s)
{
	const struct cl_placement *p;

	for (int i = 0; i < RIG_WAIT_MS; i++) {
		p = cl_catalog_placement(nr.node->catalog.snap, 0);
		if (p->slots[0].n == 2 && st_groups_idle(nr.node) &&
		    !member_info(s)->others[0].lag)
			break;
		rig_sleep(&nr.r, 1000);
	}
	CHECK(p->slots[0].n == 2);
	CHECK(st_groups_idle(nr.node));
	CHECK(!member_info(s)->others[0].lag);
	CHECK(!member_info(s)->others[0].lag_us);
}

void
send_away(uint32_t member)
{
	struct cl_catalog *c = st_catalog_pin(nr.node, nr.r.arena);
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);
	struct cl_object o = *cl_find(c, CL_MEMBER, member);

	o.u.member.leaves = true;
	cl_ddl_replace(d, &o);
	nr_propose(&nr, d);
}

struct st_group *
group_at(struct st_node *n, struct st_gid gid)
{
	enum cl_refusal why;
	struct st_group *g = st_group_open(
	    n, gid, st_node_catalog_version(nr.node), soon(), &why);

	MUST(g != NULL);
	return g;
}

bool
first_leads(struct st_gid gid)
{
	struct st_refusal why;

	return st_group_lead(nr.node, gid, 0, soon(), &why) != NULL;
}

struct cl_resolve
prepare_part(const struct cl_propose *p, const struct st_group *coordinator,
    uint64_t routed, enum cl_outcome expected)
{
	const struct raft_term *b = &coordinator->raft->term;
	const struct cl_prepare m = {.placement = p->placement,
	    .slot = p->slot,
	    .epoch = p->epoch,
	    .txn_placement = coordinator->gid.placement,
	    .txn_slot = coordinator->gid.slot,
	    .txn_epoch = coordinator->gid.epoch,
	    .txn_stamp = st_now(nr.node) + p->sequence,
	    .txn_member = 1,
	    .part = 1,
	    .age = 1,
	    .round = b->round,
	    .member = b->member,
	    .incarnation = b->incarnation,
	    .deadline = p->deadline,
	    .writes = p->writes,
	    .n_writes = p->n_writes,
	    .routed = routed};
	struct cl_proposed out;

	MUST(!st_prepare_serve(nr.node, nr.r.arena, &m, 0, &out));
	CHECK(out.outcome == expected);
	return (struct cl_resolve){.placement = m.placement,
	    .slot = m.slot,
	    .epoch = m.epoch,
	    .txn_placement = m.txn_placement,
	    .txn_slot = m.txn_slot,
	    .txn_epoch = m.txn_epoch,
	    .txn_stamp = m.txn_stamp,
	    .txn_member = m.txn_member,
	    .outcome = CL_ABORT,
	    .deadline = m.deadline};
}

struct cl_resolve
prepare_row(const struct st_group *g, const struct cl_table *t, int64_t id)
{
	uint16_t slot;
	struct cl_write w = {CL_WRITE_PUT, nr_key(&nr, t, id, &slot),
	    nr_row(&nr, t, id, "v", 0)};
	const struct cl_propose p = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .sequence = ++nr.sequence,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(20000),
	    .writes = &w,
	    .n_writes = 1};

	MUST(slot == g->gid.slot);
	return prepare_part(&p, g, 0, CL_APPLIED);
}
