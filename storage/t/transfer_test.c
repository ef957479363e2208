/* A shard passes between two groups of three replicas. The cases stop replicas
 * and catalogs at the points where a rule of the transfer matters. */
#include "cluster/transfer.h"

#include "base/metrics.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/index/fill.h"
#include "storage/placement/adopt.h"
#include "storage/placement/handover.h"
#include "storage/placement/past_drops.h"
#include "storage/placement/shard_stats.h"
#include "storage/raft/replicate.h"
#include "storage/read/read.h"
#include "storage/repair/recount.h"
#include "storage/repair/scrub.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/record.h"
#include "storage/serving/adopted.h"
#include "storage/serving/ownership.h"
#include "storage/state/passed.h"
#include "storage/state/skipped.h"
#include "storage/t/transfer_scene.h"
#include "storage/txn/decide.h"
#include "storage/txn/drain.h"
#include "storage/txn/lock_copy.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/watch.h"

static bool
try_to_begin(void)
{
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, catalog());
	struct cl_object o = *cl_ddl_find(d, CL_SHARDS, x.table->id);
	struct cl_shard list[2] = {o.u.shards.list[0], o.u.shards.list[1]};

	list[1].goes_to = !list[1].group;
	o.u.shards.list = list;
	cl_ddl_replace(d, &o);
	cl_transfer_begin(d, CL_PLACEMENT_DEFAULT, list[1].group);
	return nr_try_propose(&nr, d);
}

/* On a slow machine, the shard balancer may take a step in between. */
static void
begin_transfer(void)
{
	for (int tries = 0;; tries++) {
		MUST(tries < 10);
		AWAIT(!cl_transfer_in_progress(placement()));
		if (try_to_begin())
			return;
	}
}

/* A slow machine may have a transfer cancelled. */
static void
transfer_to(uint16_t group)
{
	for (int tries = 0; owner() != group; tries++) {
		MUST(tries < 10);
		begin_transfer();
		AWAIT(!cl_transfer_in_progress(placement()));
	}
}

/* ---- requests ---- */

static struct cl_propose
proposal(uint16_t group, int64_t id)
{
	struct cl_write *w = NEW(nr.r.arena, struct cl_write);

	*w = (struct cl_write){
	    CL_WRITE_PUT, key_of(id), nr_row(&nr, x.table, id, "v", 0)};
	return (struct cl_propose){.placement = CL_PLACEMENT_DEFAULT,
	    .slot = group,
	    .epoch = 1,
	    .session = str_of(nr.session, sizeof nr.session),
	    .sequence = ++nr.sequence,
	    .send = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(20000),
	    .writes = w,
	    .n_writes = 1};
}

static struct cl_proposed
propose(struct cl_propose m, uint64_t routed)
{
	struct cl_proposed out;

	MUST(!st_propose(nr.node, nr.r.arena, &m, routed, &out));
	return out;
}

/* Prepares a write in HOME, and returns the message that aborts it. */
static struct cl_resolve
prepare(int64_t id, uint64_t routed, enum cl_outcome expected)
{
	const struct cl_propose p = proposal(HOME, id);

	return prepare_part(&p, x.leader[AWAY], routed, expected);
}

static bool
reads(uint16_t group, int64_t id)
{
	struct cl_point point = {CL_PLACEMENT_DEFAULT, group, 1, key_of(id)};
	struct cl_read m = {
	    .consistency = CL_QUORUM, .points = &point, .n_points = 1};
	struct st_read_ask ask = {
	    nr.node, nr.r.arena, &m, 0, soon(), NULL, false};
	struct cl_rows out;

	MUST(!st_read(&ask, &out));
	return !out.reason;
}

/* What the replica would answer if its node had that catalog. */
static enum cl_refusal
owns_by(const struct st_group *g, struct cl_catalog *c, int64_t id)
{
	struct cl_catalog *own = g->node->catalog.snap;
	struct str key = key_of(id);
	enum cl_refusal why;

	g->node->catalog.snap = c;
	why = st_owns_key(g, key);
	g->node->catalog.snap = own;
	return why;
}

/* ---- cases ---- */

static void
check_away(struct cl_catalog *before)
{
	struct cl_propose m = proposal(HOME, MOVES);
	struct cl_proposed out = {.outcome = 0};
	struct st_prop p = {.node = nr.node,
	    .m = &m,
	    .out = &out,
	    .deadline_us = soon(),
	    .group = x.leader[HOME],
	    .ballot = x.leader[HOME]->raft->term,
	    .catalog = cl_catalog_version(catalog()) + 1};

	CHECK(st_prop_tables(&p) == CL_REFUSE_CATALOG);
	st_prop_false(&p);
	CHECK(out.outcome == CL_REFUSED);
	CHECK(propose(m, 0).reason == CL_REFUSE_LEFT);
	CHECK(propose(proposal(AWAY, MOVES), 0).outcome == CL_APPLIED);
	CHECK(reads(HOME, STAYS) && reads(AWAY, MOVES) && !reads(HOME, MOVES));
	CHECK(owns_by(x.leader[HOME], before, MOVES) == CL_REFUSE_CATALOG);
}

static void
returning(struct rig *r)
{
	struct cl_cond watched = {.kind = CL_COND_WATCHED};
	struct st_serving read = {
	    .arena = r->arena, .consistency = CL_QUORUM, .n = 1};
	struct cl_catalog *before;
	struct cl_proposed token;
	struct cl_propose m;

	begin_scene();
	before = catalog();
	m = proposal(HOME, MOVES);
	read.node = nr.node;
	read.gids = &x.leader[HOME]->gid;
	read.deadline_us = soon();
	MUST(st_serving_begin(&read, 0));
	AWAIT((st_watch_serve(nr.node,
		   &(struct cl_watch){.placement = m.placement,
		       .epoch = 1,
		       .keys = &(struct cl_write){.key = key_of(STAYS)},
		       .n_keys = 1},
		   0, soon(), &token),
	    token.outcome == CL_APPLIED));
	transfer_to(AWAY);
	check_away(before);
	transfer_to(HOME);
	read.deadline_us = soon();
	CHECK(!st_serving_end(&read));
	CHECK(propose(m, cl_catalog_version(before)).outcome == CL_REFUSED);
	(void)prepare(MOVES, cl_catalog_version(before), CL_REFUSED);
	m = proposal(HOME, STAYS);
	watched.key = key_of(STAYS);
	watched.arg = token.stamp;
	m.conds = &watched;
	m.n_conds = 1;
	CHECK(propose(m, 0).outcome == CL_FALSE);
	CHECK(propose(proposal(HOME, MOVES), 0).outcome == CL_APPLIED);
	end_scene();
}

static void
draining(struct rig *r)
{
	struct cl_point point = {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	const struct cl_lock lock = {.session = STR("another session."),
	    .age = 1,
	    .strength = CL_ROW_NO_KEY_UPDATE,
	    .points = &point,
	    .n_points = 1};
	struct cl_resolved resolved;
	struct cl_resolve part;
	struct cl_rows rows;

	nr.conf.level = CL_FEATURE_LOCK_TRANSFER - 1;
	begin_scene();
	point.key = key_of(MOVES);
	MUST(!st_lock_serve(nr.node, r->arena, &lock, 0, soon(), &rows) &&
	     !rows.reason);
	begin_transfer();
	AWAIT(x.leader[HOME]->drain.blocked_us ||
	      !cl_transfer_in_progress(placement()));
	MUST(owner() == HOME);
	MUST(
	    st_rowlocks_committed(nr.node, (const uint8_t *)lock.session.p, 1));
	AWAIT(!cl_transfer_in_progress(placement()));
	transfer_to(HOME);

	part = prepare(MOVES, 0, CL_APPLIED);
	begin_transfer();
	(void)prepare(STAYS, 0, CL_APPLIED);
	AWAIT(!cl_transfer_in_progress(placement()));
	MUST(owner() == HOME);
	st_resolve_serve(nr.node, &part, 0, &resolved);
	transfer_to(AWAY);
	end_scene();
}

static void
locked(struct rig *r)
{
	struct cl_point point = {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	const struct cl_lock lock = {
	    .session = str_of(nr.session, sizeof nr.session),
	    .age = 1,
	    .strength = CL_ROW_SHARE,
	    .points = &point,
	    .n_points = 1};
	struct cl_propose m;
	struct cl_cond held;
	struct cl_rows rows;

	begin_scene();
	point.key = key_of(MOVES);
	MUST(!st_lock_serve(nr.node, r->arena, &lock, 0, soon(), &rows) &&
	     rows.n_grants == 1);
	for (int round = 0; round < 4; round++) {
		/* In the end, the other group loses the lock. */
		if (round == 3)
			st_grants_invalidate(
			    st_tenure_of(x.leader[AWAY]), NULL);
		transfer_to(!owner());
		held = (struct cl_cond){CL_COND_LOCKED, point.key,
		    rows.grants->token | CL_ROW_SHARE};
		m = proposal(owner(), MOVES);
		m.conds = &held;
		m.n_conds = 1;
		CHECK(propose(m, 0).outcome ==
		      (round < 3 ? CL_APPLIED : CL_FALSE));
	}
	end_scene();
}

static void
a_lock_follows_its_shard_and_no_old_copy_counts(void)
{
	on_cluster(locked);
}

static bool
lock_counts(uint16_t group, int64_t row, uint64_t token)
{
	struct cl_cond held = {
	    CL_COND_LOCKED, key_of(row), token | CL_ROW_SHARE};
	struct cl_propose m = proposal(group, row);

	m.conds = &held;
	m.n_conds = 1;
	return propose(m, 0).outcome == CL_APPLIED;
}

/* Both locks are in one key set, and have one token. */
static void
escalated(struct rig *r)
{
	struct cl_point points[2] = {
	    {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1}};
	const struct cl_lock lock = {
	    .session = str_of(nr.session, sizeof nr.session),
	    .age = 1,
	    .strength = CL_ROW_SHARE,
	    .points = points,
	    .n_points = 2};
	struct cl_rows rows;

	begin_scene();
	nr.node->conf.row_locks_max = 1;
	points[1] = points[0];
	points[0].key = key_of(STAYS);
	points[1].key = key_of(MOVES);
	MUST(!st_lock_serve(nr.node, r->arena, &lock, 0, soon(), &rows) &&
	     rows.n_grants == 2 && nr.node->rowlocks->n_hashes == 2);
	for (int round = 0; round < 4; round++) {
		if (round == 3)
			st_grants_invalidate(
			    st_tenure_of(x.leader[AWAY]), NULL);
		transfer_to(!owner());
		CHECK(lock_counts(HOME, STAYS, rows.grants[0].token));
		CHECK(lock_counts(owner(), MOVES, rows.grants[1].token) ==
		      (round < 3));
	}
	end_scene();
}

static void
an_escalated_lock_is_lost_only_with_its_own_shard(void)
{
	on_cluster(escalated);
}

struct locking {
	struct cl_lock m;
	struct cl_rows rows;
	bool answered;
};

static void
lock_fiber(void *arg)
{
	struct locking *l = arg;

	CHECK(!st_lock_serve(nr.node, nr.r.arena, &l->m, 0, soon(), &l->rows));
	l->answered = true;
}

/* The transaction ends while its request reads a row with a prepared write. */
static void
ended_during_read(struct rig *r)
{
	struct cl_point points[2] = {
	    {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1}};
	struct locking first = {.m = {.session = STR("the first holder"),
				    .age = 2,
				    .strength = CL_ROW_UPDATE,
				    .points = points,
				    .n_points = 1}},
		       late = first;
	struct cl_resolved resolved;
	struct cl_resolve part;

	begin_scene();
	points[0].key = key_of(STAYS);
	points[1] = points[0];
	points[1].key = key_of(MOVES);
	MUST(propose(proposal(HOME, STAYS), 0).outcome == CL_APPLIED);
	lock_fiber(&first);
	MUST(!first.rows.reason);
	part = prepare(MOVES, 0, CL_APPLIED);
	late.m.session = STR("another session.");
	late.m.age = 3;
	late.m.mode = CL_LOCK_THERE;
	late.m.wait_us = CL_ROWS_LEASE_US;
	late.m.n_points = 2;
	fiber_spawn(
	    nr.node->world, "lock", FIBER_STACK_NODE, lock_fiber, &late);
	AWAIT(st_holder_find(nr.node, (const uint8_t *)late.m.session.p));
	st_unlock_serve(
	    nr.node, &(struct cl_unlock){.session = late.m.session, .age = 3});
	st_resolve_serve(nr.node, &part, 0, &resolved);
	AWAIT(late.answered || st_rowlocks_count(nr.node) > 1);
	CHECK(late.answered && late.rows.reason == CL_REFUSE_LOCKED);
	st_dismiss_waiters(nr.node);
	AWAIT(late.answered);
	end_scene();
	(void)r;
}

static void
an_ended_transaction_joins_no_queue(void)
{
	on_cluster(ended_during_read);
}

/* A catalog in which the transfer in progress has arrived. */
static struct cl_catalog *
arrived(void)
{
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, catalog());

	cl_transfer_end(nr.r.arena, d, catalog(), CL_PLACEMENT_DEFAULT, true);
	return cl_ddl_outcome(d);
}

/* A table that has changed since the intent prevents the arrival. */
static void
check_schema_change(void)
{
	struct cl_object table = *cl_find(catalog(), CL_TABLE, x.table->id);
	const struct cl_object *changed = &table;
	struct cl_catalog *c;

	table.stamp = cl_find(catalog(), CL_SHARDS, table.id)->stamp + 1;
	c = cl_catalog_apply(
	    catalog(), cl_catalog_version(catalog()), &changed, 1);
	CHECK(cl_transfer_is_valid(catalog(), placement()));
	CHECK(!cl_transfer_is_valid(c, placement()));
	cl_catalog_unref(c);
}

static void
hold_catalogs(void (*how)(struct st_group *g))
{
	struct st_node *nodes[] = {nr.node, x.second.node, x.third.node};

	for (int i = 0; i < 3; i++)
		how(st_group_find(nodes[i], CL_PLACEMENT_CATALOG, 0));
}

/* Begins a transfer that no catalog sees end. The driver freezes nothing,
 * because the second node is not ready. */
static uint32_t
begin_by_hand(void)
{
	uint32_t number;

	group_at(x.second.node, x.leader[AWAY]->gid)->resync.deaf = true;
	begin_transfer();
	number = placement()->adoptions.begun;
	AWAIT(st_node_catalog_version(x.third.node) ==
	      cl_catalog_version(catalog()));
	hold_catalogs(st_group_hold);
	return number;
}

static uint32_t
freeze_by_hand(uint16_t source)
{
	uint32_t number = begin_by_hand();

	(void)st_drain_and_freeze(x.leader[source], number);
	AWAIT(st_group_logged(x.follower[source]).frozen == number);
	return number;
}

static void
await_end(void)
{
	group_at(x.second.node, x.leader[AWAY]->gid)->resync.deaf = false;
	hold_catalogs(st_group_release);
	AWAIT(!cl_transfer_in_progress(placement()));
}

static void
premature(struct rig *r)
{
	struct cl_adopt take = {.placement = CL_PLACEMENT_DEFAULT,
	    .step = CL_ADOPT_TAKE,
	    .wait_us = 1,
	    .slots = &(struct cl_slot_ref){AWAY, 1},
	    .n_slots = 1};
	struct cl_progress out;

	begin_scene();
	take.number = begin_by_hand();
	st_adopt_serve(nr.node, r->arena, &take, 0, soon(), &out);
	CHECK(out.slots[0].state != CL_SLOT_DONE);
	CHECK(!st_adopted_number(x.leader[AWAY], UINT64_MAX));
	await_end();
	end_scene();
}

static void
lagging(struct rig *r)
{
	struct st_entry adopt = {.kind = ST_ENTRY_ADOPT, .n_adopted = 1};
	const struct st_entry freeze = {.kind = ST_ENTRY_FREEZE, .version = 1};
	cl_stamp stamp = 0, floor = 0;

	(void)r;
	begin_scene();
	adopt.adopted = &(struct st_schema){x.table->id, x.table->version};
	st_group_hold(x.follower[HOME]);
	adopt.version = freeze_by_hand(HOME);
	check_schema_change();
	CHECK(propose(proposal(HOME, MOVES), 0).reason == CL_REFUSE_CATALOG);
	CHECK(propose(proposal(HOME, STAYS), 0).outcome == CL_APPLIED);
	CHECK(
	    st_owns_key(x.follower[HOME], key_of(MOVES)) == CL_REFUSE_CATALOG);
	CHECK(owns_by(x.follower[HOME], arrived(), MOVES) == CL_REFUSE_CATALOG);
	CHECK(owns_by(x.leader[HOME], arrived(), MOVES) == CL_REFUSE_LEFT);
	CHECK(owns_by(x.follower[AWAY], arrived(), MOVES) == CL_REFUSE_CATALOG);
	CHECK(!st_adopted_check(x.follower[AWAY]));
	st_adopted_stamps(x.leader[AWAY], &stamp, &floor);
	CHECK(stamp == x.leader[HOME]->applied_stamp);

	/* The target's replica has yet to apply an earlier departure. */
	st_group_hold(x.follower[AWAY]);
	MUST(st_propose_entry(x.leader[AWAY], &freeze));
	AWAIT(x.follower[AWAY]->raft->last == x.leader[AWAY]->raft->last);
	st_group_release(x.follower[HOME]);
	AWAIT(x.follower[HOME]->owned.frozen);
	CHECK(!st_adopted_check(x.follower[AWAY]));
	CHECK(!st_adopted_relies_on(x.follower[HOME]));
	st_group_release(x.follower[AWAY]);
	AWAIT(st_adopted_check(x.follower[AWAY]));

	MUST(st_propose_entry(x.leader[AWAY], &adopt));
	AWAIT(st_adopted_number(x.follower[AWAY], UINT64_MAX));
	CHECK(st_adopted_relies_on(x.follower[HOME]));
	await_end();
	CHECK(propose(proposal(owner(), MOVES), 0).outcome == CL_APPLIED);
	end_scene();
}

static void
set_level(uint32_t level)
{
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, catalog());
	struct cl_object cluster = *cl_ddl_find(d, CL_CLUSTER, 0);

	cluster.u.cluster.level = level;
	cl_ddl_replace(d, &cluster);
	nr_propose(&nr, d);
}

static bool
has_stored_ranges(const struct st_group *g)
{
	struct buf key;
	struct str record;

	buf_init(&key, nr.r.arena);
	st_key_passed(&key, g->gid);
	return st_record_get(g->node, buf_view(&key), nr.r.arena, &record);
}

/* The level rises between the Freeze and the Adopt. A slow machine may have the
 * transfer cancelled. */
static void
raising(struct rig *r)
{
	(void)r;
	begin_scene();
	for (int tries = 0; owner() != AWAY; tries++) {
		MUST(tries < 10);
		set_level(CL_LEVEL_10);
		(void)freeze_by_hand(HOME);
		hold_catalogs(st_group_release);
		set_level(CL_FEATURE_LOGGED_RANGES);
		hold_catalogs(st_group_hold);
		await_end();
	}
	CHECK(!has_stored_ranges(x.leader[HOME]));
	CHECK(has_stored_ranges(x.leader[AWAY]));
	CHECK(propose(proposal(AWAY, MOVES), 0).outcome == CL_APPLIED);
	transfer_to(HOME);
	end_scene();
}

static void
a_transfer_outlasts_a_raise_of_the_level(void)
{
	on_cluster(raising);
}

/* A row's history is kept for a moment only, so its tombstone is soon due. */
static void
forgetting(struct rig *r)
{
	cl_stamp deleted[2];

	(void)r;
	nr.conf.tombstone_age_us = 3600000000u;
	nr.conf.sweep_interval_us = 20000;
	nr.conf.history_retention_us = nr.conf.history_grace_us = 1000;
	begin_scene();
	for (int i = 0; i < 2; i++) {
		struct cl_propose m;

		MUST(propose(proposal(HOME, STAYS + i), 0).outcome ==
		     CL_APPLIED);
		m = proposal(HOME, STAYS + i);
		*m.writes =
		    (struct cl_write){CL_WRITE_DELETE, m.writes->key, STR_NONE};
		deleted[i] = propose(m, 0).stamp;
	}
	AWAIT(x.leader[HOME]->all_applied >= deleted[1] &&
	      st_holds_cut(nr.node) > deleted[1]);
	(void)freeze_by_hand(HOME);
	nr.node->conf.tombstone_age_us = 1000;
	AWAIT(x.leader[HOME]->floor);
	CHECK(x.leader[HOME]->floor == deleted[0]);
	await_end();
	end_scene();
}

/* Slotless groups may be added until the catalog has the split's intent. */
static void
splitting(struct rig *r)
{
	const struct st_entry fence = {.kind = ST_ENTRY_SPLIT, .version = 2};
	const struct st_gid parent = {CL_PLACEMENT_DEFAULT, 0, 1};

	(void)r;
	nr.groups = 1;
	nr_node(&nr);
	(void)nr_table(&nr, "t");
	CHECK(st_handover_of(catalog(), parent, &fence).to.placement !=
	      parent.placement);
	nr_node_stop(&nr);
}

static void
requests_from_before_a_return_fail(void)
{
	on_cluster(returning);
}

static void
only_locks_and_parts_in_the_shard_postpone_it(void)
{
	on_cluster(draining);
}

static void
a_shard_is_not_adopted_before_its_freeze(void)
{
	on_cluster(premature);
}

static void
a_lagging_replica_neither_serves_nor_adopts(void)
{
	on_cluster(lagging);
}

static void
frozen_tombstones_stay(void)
{
	on_cluster(forgetting);
}

static void
an_unknown_split_starts_no_group(void)
{
	on_cluster(splitting);
}

static void
skipping(struct rig *r)
{
	struct cl_object list, groups;
	struct cl_placement *p = &groups.u.placement;
	struct cl_slot_map *slots;
	struct cl_ddl *d;
	struct buf key;
	struct str v;

	begin_scene();
	st_group_hold(x.follower[HOME]);
	CHECK(propose(proposal(HOME, MOVES), 0).outcome == CL_APPLIED);
	d = cl_ddl_new(r->arena, catalog());
	list = *cl_ddl_find(d, CL_SHARDS, x.table->id);
	list.u.shards.n = 1;
	list.u.shards.list = &(struct cl_shard){
	    .group = AWAY, .goes_to = AWAY, .target = AWAY, .kept = true};
	cl_ddl_replace(d, &list);
	/* After a table's adoption, no stored state tells what is overtaken. */
	groups = *cl_ddl_find(d, CL_PLACEMENT, CL_PLACEMENT_DEFAULT);
	p->slots = slots =
	    arena_dup(r->arena, p->slots, p->n_slots * sizeof *slots);
	slots[HOME].sent = p->adoptions.done = ++p->adoptions.begun;
	cl_ddl_replace(d, &groups);
	CHECK(!st_skip_is_harmless(catalog(), x.leader[AWAY]->gid,
	    &x.leader[AWAY]->owned, key_of(MOVES)));
	nr_propose(&nr, d);
	AWAIT(st_node_catalog_version(x.third.node) >=
	      cl_catalog_version(catalog()));
	st_group_release(x.follower[HOME]);
	AWAIT(x.follower[HOME]->raft->applied == x.leader[HOME]->raft->applied);
	buf_init(&key, r->arena);
	buf_u8(&key, 'k');
	buf_be32(&key, x.table->id);
	st_gid_put(&key, x.leader[HOME]->gid);
	CHECK(!st_record_get(nr.node, buf_view(&key), r->arena, &v));
	MUST(st_record_get(x.third.node, buf_view(&key), r->arena, &v));
	CHECK(st_skipped_get(v) ==
	      cl_find(catalog(), CL_PLACEMENT, CL_PLACEMENT_DEFAULT)->stamp);
	end_scene();
}

static void
skipped_writes_are_recorded(void)
{
	on_cluster(skipping);
}

struct stored_row {
	struct str key;
	struct cl_row_head head;
};

static void
read_row_job(struct kv *kv, void *arg)
{
	struct stored_row *row = arg;
	struct str value;

	if (kv_get(kv, KV_ROWS, row->key, &value))
		(void)cl_row_head(value, &row->head);
}

/* Lets the third node apply the source's log, and reads its row. */
static cl_stamp
stamp_after(uint64_t index)
{
	struct stored_row row = {.key = key_of(MOVES)};

	x.follower[HOME]->stop_at = index;
	st_group_committed(x.follower[HOME]);
	AWAIT(x.follower[HOME]->raft->applied == index);
	engine_run(x.third.node->engine, ENGINE_LANE_ANY, ENGINE_READ,
	    read_row_job, &row);
	return row.head.stamp;
}

/* Also if a slow machine has the transfer cancelled. */
static void
arrive_by_hand(void)
{
	const struct cl_catalog *then = arrived();
	struct cl_object list, groups;
	struct cl_ddl *d;

	await_end();
	d = cl_ddl_new(nr.r.arena, catalog());
	list = *cl_ddl_find(d, CL_SHARDS, x.table->id);
	groups = *cl_ddl_find(d, CL_PLACEMENT, CL_PLACEMENT_DEFAULT);
	list.u.shards = *cl_shards_of(then, list.id);
	groups.u = cl_find(then, CL_PLACEMENT, groups.id)->u;
	cl_ddl_replace(d, &list);
	cl_ddl_replace(d, &groups);
	nr_propose(&nr, d);
}

/* The third node lags behind two writes while the shard arrives. It applies one
 * before the target's snapshot, and the other after it. */
static void
overtaking(struct rig *r)
{
	struct st_entry adopt = {.kind = ST_ENTRY_ADOPT, .n_adopted = 1};
	cl_stamp stamp;
	uint64_t first;

	begin_scene();
	x.follower[HOME]->stop_at = x.leader[HOME]->raft->last;
	stamp = propose(proposal(HOME, MOVES), 0).stamp;
	first = x.leader[HOME]->raft->last;
	CHECK(propose(proposal(HOME, MOVES), 0).outcome == CL_APPLIED);
	x.follower[AWAY]->resync.deaf = true;
	adopt.version = freeze_by_hand(HOME);
	adopt.adopted = &(struct st_schema){x.table->id, x.table->version};
	adopt.ranges =
	    st_ranges_in_transfer(r->arena, catalog(), placement(), AWAY);
	group_at(x.second.node, x.leader[AWAY]->gid)->resync.deaf = false;
	st_pending_unref(st_propose_begin(x.leader[AWAY], &adopt));
	AWAIT((st_replicate_wake(x.leader[HOME]),
	    st_replicate_wake(x.leader[AWAY]), x.leader[AWAY]->owned.adopted));
	arrive_by_hand();
	AWAIT(st_node_catalog_version(x.third.node) >=
	      cl_catalog_version(catalog()));
	CHECK(stamp_after(first) == stamp);
	x.follower[AWAY]->resync.deaf = false;
	stamp = propose(proposal(AWAY, MOVES), 0).stamp;
	AWAIT(st_group_complete(x.follower[AWAY]) &&
	      x.follower[AWAY]->applied_stamp >= stamp);
	CHECK(stamp_after(x.leader[HOME]->raft->last) == stamp);
	x.follower[HOME]->stop_at = 0;
	end_scene();
}

static void
only_a_snapshot_makes_a_replica_skip_writes(void)
{
	on_cluster(overtaking);
}

/* The first node stands in for a witness. */
static void
rebuilding(struct rig *r)
{
	const struct st_entry forget = {.kind = ST_ENTRY_FORGET, .floor = 7};
	const struct st_gid target = {CL_PLACEMENT_DEFAULT, AWAY, 1};

	(void)r;
	begin_scene();
	transfer_to(AWAY);
	MUST(st_propose_entry(x.leader[HOME], &forget));
	MUST(st_record_put(nr.node, STR("W"), STR("")) == ENGINE_OK);
	end_scene();
	nr.conf.rebuild = true;
	nr_node(&nr);
	MUST(nr.told.ready);
	CHECK(group_at(nr.node, target)->floor >= forget.floor);
	nr_node_stop(&nr);
}

static void
a_rebuild_raises_the_floor_of_a_target(void)
{
	on_cluster(rebuilding);
}

static uint32_t
first_kept_list(void)
{
	const struct cl_shard_stats_get m = {.balancer = 0};

	return st_shard_stats(nr.node, nr.r.arena, &m, 0, soon())->first_kept;
}

static void
dropping(struct rig *r)
{
	struct cl_history_hold hold = {
	    .id = 1, .lasts_us = 600000000u, .keeps_dropped = 1};

	(void)r;
	begin_scene();
	hold.stamp = st_now(nr.node);
	st_hold_serve(nr.node, &hold);
	nr_drop_table(&nr, x.table->id);
	AWAIT(st_past_drops_learn(nr.node, cl_catalog_version(catalog())));
	CHECK(first_kept_list() == x.table->id);
	/* As on a full disk. */
	(void)st_dropped_release(nr.node, UINT64_MAX);
	st_dropped_store(nr.node);
	CHECK(!st_dropped_is_kept(nr.node, x.table->id));
	CHECK(first_kept_list() == x.table->id);
	end_scene();
}

static void
a_hold_keeps_the_list_of_a_purged_table(void)
{
	on_cluster(dropping);
}

/* Its index entry stays. */
static void
lose_row_job(struct kv *kv, void *arg)
{
	kv_del(kv, KV_ROWS, *(struct str *)arg);
}

/* Returns the number of groups whose entries were wrong, or -1 if the check has
 * to wait. */
static int64_t
check_indexes(void)
{
	uint64_t before = metric_total(M_NODE_INDEX_MENDED);
	struct st_task_page p = {.out.done = false};

	while (!p.out.done) {
		struct cl_task_page m = {.position = p.out.position};

		p = (struct st_task_page){nr.node, nr.r.arena, .m = &m};
		if (st_recount_page(&p))
			return -1;
	}
	return (int64_t)(metric_total(M_NODE_INDEX_MENDED) - before);
}

/* The same, but it outlasts a transfer that the shard balancer has begun. */
static int64_t
finished_check(void)
{
	uint64_t before = metric_total(M_NODE_INDEX_MENDED);

	AWAIT(check_indexes() >= 0);
	return (int64_t)(metric_total(M_NODE_INDEX_MENDED) - before);
}

/* A rebuild would miss the entries of the shard that is leaving. */
static void
check_during_transfer(void)
{
	struct st_group *g = st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0);

	/* The transfer may end before the hold stops the catalog. */
	for (int tries = 0;; tries++) {
		MUST(tries < 10);
		begin_transfer();
		st_group_hold(g);
		if (st_fill_is_in_transit(nr.node, owner(), x.table->id))
			break;
		st_group_release(g);
	}
	/* A single check may have to wait only because a replica lags. */
	for (int i = 0; i < 3 && cl_transfer_in_progress(placement()); i++)
		CHECK(check_indexes() < 0);
	st_group_release(g);
	AWAIT(!cl_transfer_in_progress(placement()));
	transfer_to(AWAY);
}

static void
checking(struct rig *r)
{
	struct cl_index_column column = {.column = 2, .type = EX_TEXT};
	struct cl_index def = {
	    .name = STR("i"), .n_columns = 1, .columns = &column};
	uint32_t id;

	(void)r;
	begin_scene();
	def.table = x.table->id;
	CHECK(propose(proposal(HOME, STAYS), 0).outcome == CL_APPLIED);
	CHECK(propose(proposal(HOME, MOVES), 0).outcome == CL_APPLIED);
	id = nr_index(&nr, &def);
	MUST(nr_index_built(&nr, id) == CL_INDEX_PUBLIC);
	transfer_to(AWAY);
	CHECK(finished_check() == 0);
	for (int row = MOVES; row >= STAYS; row--) {
		struct str key = key_of(row);

		MUST(engine_run(nr.node->engine, ST_LANE_META, ENGINE_WRITE,
			 lose_row_job, &key) == ENGINE_OK);
		if (row == MOVES)
			check_during_transfer();
		CHECK(finished_check() == 1);
	}
	end_scene();
}

static void
one_index_check_covers_all_groups(void)
{
	on_cluster(checking);
}

struct verdict {
	uint32_t suspect; /* the member whose rows are said to be wrong */
	struct cl_repaired out;
	bool ended;
};

static void
repair_fiber(void *arg)
{
	struct verdict *v = arg;
	struct cl_group_at at = {CL_PLACEMENT_DEFAULT, HOME, 1, 0};
	struct cl_recount recounts[3];
	const struct cl_repair m = {.groups = &at,
	    .n_groups = 1,
	    .recounts = recounts,
	    .n_recounts = 3};

	for (uint32_t i = 0; i < 3; i++)
		recounts[i] =
		    (struct cl_recount){i + 1, 1, i + 1 == v->suspect};
	CHECK(!st_repair_serve(nr.node, nr.r.arena, &m, 0, soon(), &v->out));
	v->ended = true;
}

static void
overlapping(struct rig *r)
{
	struct verdict v[2] = {{.suspect = 2}, {.suspect = 3}};

	begin_scene();
	CHECK(propose(proposal(HOME, STAYS), 0).outcome == CL_APPLIED);
	for (int i = 0; i < 2; i++)
		fiber_spawn(
		    r->world, "repair", FIBER_STACK_NODE, repair_fiber, &v[i]);
	AWAIT(v[0].ended && v[1].ended);
	CHECK(v[0].out.different + v[1].out.different <= 1);
	end_scene();
}

static void
only_one_of_two_overlapping_scrubs_rebuilds(void)
{
	on_cluster(overlapping);
}

CU_MAIN("transfer",
    {"only_one_of_two_overlapping_scrubs_rebuilds",
	only_one_of_two_overlapping_scrubs_rebuilds},
    {"a_lock_follows_its_shard_and_no_old_copy_counts",
	a_lock_follows_its_shard_and_no_old_copy_counts},
    {"an_escalated_lock_is_lost_only_with_its_own_shard",
	an_escalated_lock_is_lost_only_with_its_own_shard},
    {"an_ended_transaction_joins_no_queue",
	an_ended_transaction_joins_no_queue},
    {"skipped_writes_are_recorded", skipped_writes_are_recorded},
    {"a_hold_keeps_the_list_of_a_purged_table",
	a_hold_keeps_the_list_of_a_purged_table},
    {"one_index_check_covers_all_groups", one_index_check_covers_all_groups},
    {"requests_from_before_a_return_fail", requests_from_before_a_return_fail},
    {"only_locks_and_parts_in_the_shard_postpone_it",
	only_locks_and_parts_in_the_shard_postpone_it},
    {"a_shard_is_not_adopted_before_its_freeze",
	a_shard_is_not_adopted_before_its_freeze},
    {"a_lagging_replica_neither_serves_nor_adopts",
	a_lagging_replica_neither_serves_nor_adopts},
    {"a_transfer_outlasts_a_raise_of_the_level",
	a_transfer_outlasts_a_raise_of_the_level},
    {"only_a_snapshot_makes_a_replica_skip_writes",
	only_a_snapshot_makes_a_replica_skip_writes},
    {"a_rebuild_raises_the_floor_of_a_target",
	a_rebuild_raises_the_floor_of_a_target},
    {"frozen_tombstones_stay", frozen_tombstones_stay},
    {"an_unknown_split_starts_no_group", an_unknown_split_starts_no_group})
