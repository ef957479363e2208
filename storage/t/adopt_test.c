/* A table leaves a group of three replicas and returns. The third replica has
 * applied nothing since before the departure, so it misses the adoption. */
#include "storage/placement/adopt.h"

#include "cluster/adoption.h"
#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/placement/leave.h"
#include "storage/raft/elect.h"
#include "storage/repair/source.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/record.h"
#include "storage/serving/adopted.h"
#include "storage/serving/ownership.h"
#include "storage/serving/serving.h"
#include "storage/t/cluster_rig.h"

#define AWAIT(cond)                                                            \
	do {                                                                   \
		for (int i_ = 0; i_ < RIG_WAIT_MS && !(cond); i_++)            \
			rig_sleep(&nr.r, 1000);                                \
		CHECK(cond);                                                   \
	} while (0)

enum { FIRST, SECOND, THIRD, NODES };

struct scene {
	struct second second, third;
	struct st_node *nodes[NODES];
	const struct cl_table *table;
	int64_t id; /* of a row in a slot that the first node leads */
	struct str key;
	struct st_gid to, from;
	struct st_group *target[NODES], *source[NODES];
	uint64_t old_catalog; /* from before the departure */
	cl_stamp stamp;       /* of the row as the source left it */
};

static const struct cl_table *
table_at(const struct scene *x, int node)
{
	return cl_catalog_table(x->nodes[node]->catalog.snap, x->table->id);
}

static void
open_all(struct scene *x, struct st_gid gid, struct st_group **out)
{
	enum cl_refusal why;

	for (int i = 0; i < NODES; i++) {
		out[i] = st_group_open(x->nodes[i], gid,
		    st_node_catalog_version(nr.node), soon(), &why);
		MUST(out[i] != NULL);
	}
}

static bool
leads(struct st_node *n, struct st_gid gid)
{
	struct st_refusal why;

	return st_group_lead(n, gid, 0, soon(), &why) != NULL;
}

/* Writes the row, as a gateway with that catalog version would. */
static struct cl_proposed
put(struct scene *x, struct st_gid gid, const char *v, uint64_t catalog)
{
	struct cl_write w = {.kind = CL_WRITE_PUT,
	    .key = x->key,
	    .value = nr_row(&nr, x->table, x->id, v, 0)};
	struct cl_propose m = {.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .session = str_of(nr.session, sizeof nr.session),
	    .sequence = ++nr.sequence,
	    .send = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(10000),
	    .writes = &w,
	    .n_writes = 1};
	struct cl_proposed out;

	MUST(!st_propose(nr.node, nr.r.arena, &m, catalog, &out));
	return out;
}

static void
stamp_job(struct kv *kv, void *arg)
{
	struct cl_cond *row = arg;
	struct cl_row_head h;
	struct str v;

	row->arg = kv_get(kv, KV_ROWS, row->key, &v) && cl_row_head(v, &h)
		       ? h.stamp
		       : 0;
}

static cl_stamp
stamp_at(const struct scene *x, int node)
{
	struct cl_cond row = {.key = x->key};

	engine_run(x->nodes[node]->engine, ENGINE_LANE_ANY, ENGINE_READ,
	    stamp_job, &row);
	return row.arg;
}

static void
start_nodes(struct scene *x)
{
	const struct cl_placement *p;

	nr.conf.replication = NODES;
	nr_node(&nr);
	start_second(&x->second, "second", true);
	start_second(&x->third, "third", true);
	MUST(x->second.told.ready && x->third.told.ready);
	x->nodes[FIRST] = nr.node;
	x->nodes[SECOND] = x->second.node;
	x->nodes[THIRD] = x->third.node;
	AWAIT(cl_catalog_placement(nr.node->catalog.snap, CL_PLACEMENT_CATALOG)
		  ->slots[0]
		  .n == NODES);
	x->table = nr_table(&nr, "t");
	p = cl_catalog_placement(nr.node->catalog.snap, x->table->placement);
	x->to = (struct st_gid){p->id, 0, 1};
	do
		x->key = nr_key(&nr, x->table, ++x->id, &x->to.slot);
	while (p->slots[x->to.slot].members[0] != 1);
	AWAIT(leads(nr.node, x->to));
	open_all(x, x->to, x->target);
}

static void
leave(struct scene *x)
{
	struct cl_catalog *c = st_catalog_pin(nr.node, nr.r.arena);
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);
	struct cl_object t = *cl_find(c, CL_TABLE, x->table->id);
	struct cl_object p = *cl_find(c, CL_PLACEMENT, x->to.placement);
	struct cl_proposed out;

	x->old_catalog = cl_catalog_version(c);
	st_group_hold(x->target[THIRD]);
	CHECK(put(x, x->to, "old", x->old_catalog).outcome == CL_APPLIED);
	p.id = p.u.placement.id = t.u.table.goes_to =
	    cl_ddl_placement_ids(d, 1);
	p.u.placement.kind = CL_PLACE_REPLICATION;
	p.u.placement.replication = NODES;
	cl_placement_continue(nr.r.arena, &p.u.placement);
	cl_ddl_create(d, &p);
	cl_ddl_replace(d, &t);
	nr_propose(&nr, d);
	x->from = st_leave_gid(x->to, p.id);
	AWAIT(!table_at(x, FIRST)->goes_to && leads(nr.node, x->from));
	open_all(x, x->from, x->source);
	out = put(x, x->from, "frozen", 0);
	CHECK(out.outcome == CL_APPLIED);
	x->stamp = out.stamp;
}

/* The source gets the options of the target, which starts the adoption. */
static void
come_back(struct scene *x)
{
	struct cl_catalog *c = st_catalog_pin(nr.node, nr.r.arena);
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);
	struct cl_object p = *cl_find(c, CL_PLACEMENT, x->from.placement);

	p.u.placement.kind = CL_PLACE_CLUSTER;
	p.u.placement.replication = 0;
	cl_ddl_replace(d, &p);
	nr_propose(&nr, d);
}

static enum st_adopted_verdict
verdict_on(struct st_group *g, enum st_entry_kind kind, uint64_t catalog)
{
	const struct st_adopted_frame f = {catalog, true};
	const struct st_entry e = {.kind = kind,
	    .index = g->raft->last + 1,
	    .stamp = g->last_stamp + 1,
	    .version = 1,
	    .adopted = &(struct st_schema){CL_ID_FIRST, 1},
	    .n_adopted = 1};
	struct buf b;

	buf_init(&b, nr.r.arena);
	st_entry_encode(&b, &e);
	return st_adopted_follow(g, &f, buf_view(&b));
}

/* The table is frozen, and no replica has the Adopt entry yet. */
static void
check_holders(struct scene *x)
{
	struct st_group *g = x->target[SECOND];

	AWAIT(st_adopted_check(g));
	CHECK(verdict_on(g, ST_ENTRY_ADOPT, 0) == ST_ADOPTED_TAKE);
	CHECK(!st_adopted_relies_on(x->source[SECOND]));
	x->source[SECOND]->incomplete = true;
	CHECK(verdict_on(g, ST_ENTRY_ADOPT, 0) == ST_ADOPTED_LATER);
	x->source[SECOND]->incomplete = false;
	g->incomplete = true;
	CHECK(verdict_on(g, ST_ENTRY_ADOPT, 0) == ST_ADOPTED_LATER);
	g->incomplete = false;
	AWAIT(st_group_complete(x->source[THIRD]) &&
	      st_group_left(x->source[THIRD], x->table->id) &&
	      table_at(x, THIRD)->goes_to == x->to.placement);
	CHECK(verdict_on(x->target[THIRD], ST_ENTRY_ADOPT, 0) ==
	      ST_ADOPTED_LATER);
}

static bool
reports_done(const struct scene *x, int node)
{
	struct cl_slot_ref slot = {x->to.slot, x->to.epoch};
	const struct cl_adopt m = {
	    x->to.placement, 1, CL_ADOPT_TAKE, 0, &slot, 1};
	struct cl_progress out;

	st_adopt_serve(x->nodes[node], nr.r.arena, &m, 0, soon(), &out);
	return out.slots[0].state == CL_SLOT_DONE;
}

static bool
sends_snapshot(const struct scene *x, enum cl_resync_what what)
{
	const struct cl_resync_get m = {.placement = x->to.placement,
	    .slot = x->to.slot,
	    .epoch = x->to.epoch,
	    .what = (uint8_t)what,
	    .bytes = 1u << 20};
	struct cl_resync_page page;

	MUST(!st_source_serve(nr.node, nr.r.arena, 3, &m, 0, &page));
	return !page.reason;
}

/* The entry is committed, and no node learns of the arrival. */
static void
check_before_arrival(struct scene *x)
{
	struct st_group *g = x->target[SECOND];
	uint64_t version = st_node_catalog_version(g->node);

	AWAIT(st_adopted_number(g, g->raft->last) == 1 &&
	      st_adopted_number(
		  x->target[FIRST], x->target[FIRST]->raft->applied));
	CHECK(reports_done(x, FIRST));
	CHECK(!reports_done(x, SECOND));
	CHECK(st_adopted_relies_on(x->source[SECOND]));
	CHECK(verdict_on(g, ST_ENTRY_EMPTY, version) == ST_ADOPTED_TAKE);
	CHECK(verdict_on(g, ST_ENTRY_EMPTY, version + 1) == ST_ADOPTED_LATER);
	CHECK(!sends_snapshot(x, CL_RESYNC_STATE));
	CHECK(!sends_snapshot(x, CL_RESYNC_ROWS));
}

static bool
answers_reads(const struct scene *x, int node)
{
	struct st_serving s = {.node = x->nodes[node],
	    .arena = nr.r.arena,
	    .consistency = CL_ONE,
	    .gids = &x->to,
	    .n = 1,
	    .deadline_us = soon()};

	return st_serving_begin(&s, 0) && st_serving_end(&s);
}

static void
check_after_arrival(struct scene *x)
{
	for (int i = 0; i < NODES; i++)
		AWAIT(table_at(x, i)->placement == x->to.placement);
	CHECK(answers_reads(x, FIRST));
	CHECK(!answers_reads(x, SECOND) && !answers_reads(x, THIRD));
	CHECK(verdict_on(x->target[THIRD], ST_ENTRY_ADOPT, 0) ==
	      ST_ADOPTED_SNAPSHOT);
	CHECK(st_group_left(x->target[SECOND], x->table->id));
	CHECK(st_adopted_has_old_fence(x->target[SECOND]));
	CHECK(!st_adopted_has_old_fence(x->target[FIRST]));
	CHECK(put(x, x->to, "delayed", x->old_catalog).outcome == CL_REFUSED);
	CHECK(x->target[FIRST]->applied_stamp > x->stamp);
}

/* The replica may campaign whenever the test waits, so each check ends that. */
static bool
is_idle_follower(struct st_group *g)
{
	st_group_step_down(g);
	return g->raft->flushed == g->raft->last &&
	       g->raft->votes_flushed == g->raft->votes;
}

/* Starts the replica's Raft again, from what it has stored. */
static void
forget_commit_index(struct st_group *g)
{
	struct raft_status was;

	AWAIT(is_idle_follower(g));
	was = *g->raft;
	raft_open(g->core, g->node->id.member, g->node->id.incarnation,
	    (struct raft_position){was.applied_term, was.applied},
	    was.compacted);
	for (uint64_t i = was.applied + 1; i <= was.last; i++)
		raft_append(g->core,
		    (struct raft_position){
			g->ring[i & (g->ring_size - 1)]->entry.ballot, i});
	raft_start(g->core, was.vote);
	raft_set_members(g->core, was.members, was.n_members);
}

/* The first node goes. The second has the entry but, as after a restart, not
 * its commit index, and can commit nothing before the third has a snapshot. */
static void
check_repair(struct scene *x)
{
	struct st_group *g = x->target[SECOND];

	nr_node_stop(&nr);
	forget_commit_index(g);
	st_group_release(g);
	x->target[THIRD]->resync.running = false;
	st_group_release(x->target[THIRD]);
	AWAIT(g->state == ST_GROUP_LEADING && answers_reads(x, THIRD));
	CHECK(stamp_at(x, SECOND) == x->stamp);
	CHECK(stamp_at(x, THIRD) == x->stamp);
}

static void
hold_catalogs(const struct scene *x, void (*how)(struct st_group *g))
{
	for (int i = 0; i < NODES; i++)
		how(st_group_find(x->nodes[i], CL_PLACEMENT_CATALOG, 0));
}

static void
returning(struct rig *r)
{
	struct scene x = {.id = 0};

	(void)r;
	start_nodes(&x);
	leave(&x);
	/* For now the leader does not hold the rows, and the third replica
	 * begins no snapshot. */
	x.source[FIRST]->resync.deaf = true;
	x.target[THIRD]->resync.running = true;
	come_back(&x);
	check_holders(&x);
	hold_catalogs(&x, st_group_hold);
	st_group_hold(x.target[SECOND]);
	x.source[FIRST]->resync.deaf = false;
	check_before_arrival(&x);
	hold_catalogs(&x, st_group_release);
	check_after_arrival(&x);
	check_repair(&x);
	stop_second(&x.third);
	stop_second(&x.second);
	nr_node_stop(&nr);
}

static void
a_table_returns_although_a_replica_misses_its_adoption(void)
{
	on_cluster(returning);
}

/* The first node stands in for a witness whose log of the target is ahead of
 * its catalog: it has the Freeze of a later transfer. */
static void
rebuilding(struct rig *r)
{
	const struct st_entry freeze = {.kind = ST_ENTRY_FREEZE, .version = 2};
	struct scene x = {.id = 0};

	(void)r;
	start_nodes(&x);
	leave(&x);
	st_group_release(x.target[THIRD]);
	for (int i = 0; i < NODES; i++)
		x.source[i]->resync.deaf = i != SECOND;
	come_back(&x);
	AWAIT(st_group_left(x.source[FIRST], x.table->id));
	MUST(st_propose_entry(x.target[FIRST], &freeze));
	stop_second(&x.third);
	stop_second(&x.second);
	MUST(table_at(&x, FIRST)->goes_to);
	MUST(st_record_put(nr.node, STR("W"), STR("")) == ENGINE_OK);
	nr_node_stop(&nr);

	nr.conf.rebuild_anyway = true;
	nr_node(&nr);
	MUST(nr.told.ready);
	x.nodes[FIRST] = nr.node;
	AWAIT(!table_at(&x, FIRST)->goes_to && leads(nr.node, x.to));
	CHECK(stamp_at(&x, FIRST) == x.stamp);
	CHECK(put(&x, x.to, "new", 0).outcome == CL_APPLIED);
	CHECK(st_ownership_of(group_at(nr.node, x.to), x.table->id).shards !=
	      NULL);
	nr_node_stop(&nr);
}

static void
a_rebuild_ends_an_adoption(void)
{
	on_cluster(rebuilding);
}

CU_MAIN("adopt", {"a_rebuild_ends_an_adoption", a_rebuild_ends_an_adoption},
    {"a_table_returns_although_a_replica_misses_its_adoption",
	a_table_returns_although_a_replica_misses_its_adoption})
