/* The only group of three nodes splits, while its followers apply nothing until
 * a case releases them. */
#include "storage/placement/split.h"

#include "cluster/row.h"
#include "regress/lib/cu.h"
#include "storage/index/fill.h"
#include "storage/placement/handover.h"
#include "storage/raft/elect.h"
#include "storage/raft/replicate.h"
#include "storage/repair/resync.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/state/txns.h"
#include "storage/t/cluster_rig.h"
#include "storage/txn/decide.h"

#define AWAIT(cond)                                                            \
	do {                                                                   \
		for (int i_ = 0; i_ < RIG_WAIT_MS && !(cond); i_++)            \
			rig_sleep(&nr.r, 1000);                                \
		MUST(cond);                                                    \
	} while (0)

#define ROWS 24

static const struct st_gid parent = {CL_PLACEMENT_DEFAULT, 0, 1};
static const struct st_gid child = {
    CL_PLACEMENT_DEFAULT, 1, CL_EPOCH_CONTINUED};

struct scene {
	struct second second, third;
	const struct cl_table *table;
	int64_t lower, upper; /* a row of each half */
	struct st_group *leader;
};

static const struct cl_placement *
placement_at(const struct st_node *n)
{
	return cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_DEFAULT);
}

static bool
has_fence(const struct st_group *g)
{
	return g->owned.groups == 2;
}

/* What the leader tells the catalog leader. */
static bool
is_done(void)
{
	const struct cl_split m = {CL_PLACEMENT_DEFAULT, 1, ST_SPLIT_LEAD};
	struct cl_progress out;

	st_split_serve(nr.node, nr.r.arena, &m, 0, soon(), &out);
	return placement_at(nr.node)->n_slots == 2 ||
	       out.slots[0].state == CL_SLOT_DONE;
}

struct census {
	uint32_t table;
	int64_t rows;
};

static void
census_job(struct kv *kv, void *arg)
{
	struct census *c = arg;
	const struct cl_span all = {CL_SLOT_INTERLEAVED, UINT16_MAX};

	c->rows = st_count_sum(kv, c->table, all).rows;
}

static int64_t
rows_at(const struct scene *x, struct st_node *n)
{
	struct census c = {x->table->id, 0};

	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, census_job, &c);
	return c.rows;
}

/* The followers have the rows in their logs only. */
static void
begin_scene(struct scene *x)
{
	nr.conf.replication = 3;
	nr.groups = 1;
	nr_node(&nr);
	start_second(&x->second, "second", true);
	start_second(&x->third, "third", true);
	MUST(x->second.told.ready && x->third.told.ready);
	x->table = nr_table(&nr, "t");
	(void)st_catalog_pin(nr.node, nr.r.arena);
	AWAIT(first_leads(parent));
	x->leader = group_at(nr.node, parent);
	AWAIT(group_at(x->second.node, parent)->raft->applied ==
	      x->leader->raft->last);
	AWAIT(group_at(x->third.node, parent)->raft->applied ==
	      x->leader->raft->last);
	st_group_hold(group_at(x->second.node, parent));
	st_group_hold(group_at(x->third.node, parent));
	for (int64_t id = 1; id <= ROWS; id++) {
		uint16_t group;
		struct str key = nr_key(&nr, x->table, id, &group);

		*(cl_group_of(cl_key_slot_of(key), 2) ? &x->upper : &x->lower) =
		    id;
		MUST(NR_DO(&nr, .table = x->table, .id = id, .v = "v") ==
		     CL_APPLIED);
	}
}

static void
want_split(void)
{
	struct cl_catalog *c = st_catalog_pin(nr.node, nr.r.arena);
	struct cl_ddl *d = cl_ddl_new(nr.r.arena, c);

	MUST(
	    cl_ddl_split(d, cl_find(c, CL_PLACEMENT, CL_PLACEMENT_DEFAULT), 2));
	nr_propose(&nr, d);
}

static void
fence(struct scene *x)
{
	begin_scene(x);
	want_split();
	AWAIT(has_fence(x->leader));
	MUST(!is_done());
}

static void
release(struct second *s)
{
	st_group_release(group_at(s->node, parent));
}

static void
end_scene(struct scene *x)
{
	struct second *followers[] = {&x->second, &x->third};

	AWAIT(placement_at(nr.node)->n_slots == 2);
	AWAIT(first_leads(child));
	for (int i = 0; i < 2; i++) {
		struct st_node *n = followers[i]->node;

		AWAIT(st_group_complete(group_at(n, child)) &&
		      st_group_complete(group_at(n, parent)) &&
		      has_fence(group_at(n, parent)));
		CHECK(rows_at(x, n) == ROWS);
	}
	stop_second(&x->third);
	stop_second(&x->second);
	nr_node_stop(&nr);
}

/* ---- the fence ---- */

static enum cl_refusal
write_refusal(const struct scene *x, int64_t id)
{
	struct cl_proposed out;

	(void)nr_do(&nr,
	    &(struct nr_op){
		.table = x->table, .id = id, .v = "w", .deadline_ms = 2000},
	    &out);
	return out.outcome == CL_REFUSED ? out.reason : CL_REFUSE_NONE;
}

static enum cl_refusal
read_refusal(const struct scene *x, int64_t id)
{
	uint16_t group;
	struct cl_point point = {
	    parent.placement, 0, 1, nr_key(&nr, x->table, id, &group)};
	const struct cl_read m = {.points = &point, .n_points = 1};
	const struct st_read_ask ask = {.node = nr.node,
	    .arena = nr.r.arena,
	    .m = &m,
	    .deadline_us = soon()};
	struct cl_rows out;

	MUST(!st_read(&ask, &out));
	return out.reason;
}

static void
release_ev(void *arg)
{
	struct scene *x = arg;

	rig_sleep(&nr.r, 500000);
	st_group_release(x->leader);
	st_background_end(nr.node);
}

static void
fenced_rows(struct rig *r)
{
	struct scene x;

	(void)r;
	begin_scene(&x);
	st_group_hold(x.leader);
	want_split();
	AWAIT(st_group_logged(x.leader).groups == 2);
	/* A write that got in would wait for the hold to end. */
	st_background(nr.node, "release", release_ev, &x);
	CHECK(write_refusal(&x, x.upper) == CL_REFUSE_CATALOG);
	AWAIT(has_fence(x.leader));
	CHECK(write_refusal(&x, x.upper) == CL_REFUSE_LEFT);
	CHECK(read_refusal(&x, x.upper) == CL_REFUSE_EPOCH);
	CHECK(write_refusal(&x, x.lower) == CL_REFUSE_NONE);
	CHECK(read_refusal(&x, x.lower) == CL_REFUSE_NONE);
	release(&x.second);
	release(&x.third);
	end_scene(&x);
}

static void
the_fence_stops_writes_and_reads_of_the_upper_half_only(void)
{
	on_cluster(fenced_rows);
}

/* ---- catalogs that are behind the log, or ahead of it ---- */

struct digest {
	uint32_t table;
	uint64_t sum;
};

static void
digest_job(struct kv *kv, void *arg)
{
	struct digest *d = arg;

	d->sum = st_count_sum(kv, d->table, CL_SPAN_ALL).digest;
}

static uint64_t
digest_at(struct st_node *n, uint32_t table)
{
	struct digest d = {table, 0};

	engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, digest_job, &d);
	return d.sum;
}

static void
catalog_behind(struct rig *r)
{
	struct cl_write w = {.kind = CL_WRITE_DELETE};
	struct st_entry e = {.kind = ST_ENTRY_PROPOSAL,
	    .op = {.session = {7}, .sequence = 1, .outcome = CL_APPLIED},
	    .writes = &w,
	    .n_writes = 1};
	struct st_forget tombstone;
	struct st_pending *deletion;
	struct scene x;
	struct buf key;
	uint32_t table;

	begin_scene(&x);
	table =
	    cl_find(nr.node->catalog.snap, CL_COUNTER, 0)->u.counter.next_id;
	buf_init(&key, r->arena);
	cl_key_prefix(&key, table, 0xc000); /* in the upper half */
	cl_key_int(&key, CL_TAG_NONE, CL_KEY_ASC, 1);
	tombstone.key = w.key = buf_view(&key);
	deletion = st_propose_begin(x.leader, &e);
	tombstone.stamp = deletion->entry.stamp;
	MUST(st_pending_wait(deletion) == ST_APPLIED);
	want_split();
	AWAIT(has_fence(x.leader));
	e = (struct st_entry){
	    .kind = ST_ENTRY_FORGET, .forget = &tombstone, .n_forget = 1};
	MUST(st_propose_entry(x.leader, &e));
	CHECK(digest_at(nr.node, table) ==
	      cl_row_digest(w.key, CL_ROW_TOMBSTONE, tombstone.stamp));
	MUST(nr_table(&nr, "u")->id == table);
	release(&x.second);
	release(&x.third);
	end_scene(&x);
}

static void
a_frozen_tombstone_stays_though_the_catalog_lacks_its_table(void)
{
	on_cluster(catalog_behind);
}

/* The third node applies the parent's writes of both halves only after it has
 * a newer row from the child. */
static void
catalog_ahead(struct rig *r)
{
	struct st_group *g;
	struct scene x;

	(void)r;
	fence(&x);
	release(&x.second);
	AWAIT(placement_at(nr.node)->n_slots == 2 &&
	      placement_at(x.third.node)->n_slots == 2);
	nr.groups = 2;
	AWAIT(first_leads(child) &&
	      NR_DO(&nr, .table = x.table, .id = x.upper, .v = "w",
		  .epoch = child.epoch) == CL_APPLIED);
	g = group_at(x.third.node, child);
	AWAIT(st_group_complete(g) &&
	      g->raft->applied >= group_at(nr.node, child)->raft->applied);
	release(&x.third);
	AWAIT(has_fence(group_at(x.third.node, parent)));
	CHECK(digest_at(x.third.node, x.table->id) ==
	      digest_at(nr.node, x.table->id));
	end_scene(&x);
}

static void
a_replica_that_lags_behind_the_arrival_gets_the_same_rows(void)
{
	on_cluster(catalog_ahead);
}

/* ---- starting the new group ---- */

struct trial {
	struct arena *arena;
	const struct cl_catalog *catalog;
	bool started;
};

/* As if the node had no state of the new group yet; changes nothing. */
static void
trial_job(struct kv *kv, void *arg)
{
	struct trial *t = arg;
	const struct st_handover h = {.from = parent, .to = child};
	const struct st_group_record at = {.applied = 1};
	struct buf key;

	buf_init(&key, t->arena);
	st_key_group(&key, child);
	kv_del(kv, KV_META, buf_view(&key));
	t->started = st_handover_start(kv, t->arena, t->catalog, &h, &at);
	kv_abort(kv);
}

static bool
would_start(struct st_node *n)
{
	struct st_scratch *s = st_scratch_new(n, "trial");
	struct trial t = {s->arena, st_catalog_pin(n, nr.r.arena), false};

	engine_run(
	    n->engine, st_group_lane(child), ENGINE_WRITE, trial_job, &t);
	st_scratch_free(s);
	return t.started;
}

static void
both_miss_the_fence(struct rig *r)
{
	struct scene x;
	struct st_group *g;

	(void)r;
	fence(&x);
	CHECK(would_start(x.third.node));
	g = group_at(x.second.node, parent);
	st_resync_damaged(g);
	AWAIT(has_fence(g));
	release(&x.second);
	AWAIT(placement_at(nr.node)->n_slots == 2);
	/* It had the rows at the arrival, without a snapshot of the new group.
	 */
	g = group_at(x.second.node, child);
	CHECK(st_group_complete(g) && !g->resync.place.index);
	CHECK(rows_at(&x, x.second.node) == ROWS);
	/* The third applies the fence only after the arrival. */
	AWAIT(placement_at(x.third.node)->n_slots == 2);
	CHECK(!would_start(x.third.node));
	release(&x.third);
	end_scene(&x);
}

static void
a_resynchronized_replica_starts_the_new_group_before_it_arrives(void)
{
	on_cluster(both_miss_the_fence);
}

static void
second_is_damaged(struct rig *r)
{
	struct scene x;
	struct st_group *g;

	(void)r;
	fence(&x);
	g = group_at(x.second.node, parent);
	AWAIT(g->raft->committed >= x.leader->raft->applied);
	g->resync.damaged = true;
	release(&x.second);
	AWAIT(has_fence(g));
	CHECK(!is_done());
	st_resync_want(g, 0);
	release(&x.third);
	end_scene(&x);
}

static void
a_damaged_replica_does_not_count_for_the_quorum(void)
{
	on_cluster(second_is_damaged);
}

static void
views(struct rig *r)
{
	struct scene x;
	struct cl_span started, waiting;

	fence(&x);
	started = st_slice_span(st_handover_view(x.leader, r->arena), parent);
	waiting = st_slice_span(
	    st_handover_view(group_at(x.second.node, parent), r->arena),
	    parent);
	CHECK(started.last == 0xbfff && waiting.last == 0xffff);
	release(&x.second);
	release(&x.third);
	end_scene(&x);
}

static void
expect_row_job(struct kv *kv, void *arg)
{
	struct str row;

	CHECK(kv_get(kv, KV_ROWS, *(const struct str *)arg, &row));
}

/* The catalog cannot change, so the leader's pages have both halves. */
static void
corrupt_after_the_start(struct rig *r)
{
	struct st_group *g, *catalog;
	struct scene x;
	struct str key;
	uint16_t group;

	(void)r;
	fence(&x);
	key = nr_key(&nr, x.table, x.upper, &group);
	catalog = st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0);
	st_group_hold(catalog);
	g = group_at(x.second.node, parent);
	release(&x.second);
	AWAIT(has_fence(g));
	st_resync_damaged(g);
	AWAIT(st_group_complete(g));
	CHECK(placement_at(nr.node)->n_slots == 1);
	engine_run(x.second.node->engine, ENGINE_LANE_ANY, ENGINE_READ,
	    expect_row_job, &key);
	st_group_release(catalog);
	release(&x.third);
	end_scene(&x);
}

static void
a_resynchronization_leaves_alone_the_rows_of_a_started_group(void)
{
	on_cluster(views);
	on_cluster(corrupt_after_the_start);
}

/* ---- indexes ---- */

static void
unfinished_backfill(struct rig *r)
{
	static const struct cl_index_column n = {.column = 3, .type = EX_INT8};
	struct cl_index def = {
	    .name = STR("t_n"), .n_columns = 1, .columns = &n};
	struct nr_scan s = {.flags = CL_SCAN_COUNT, .after_splits = true};

	nr.conf.sweep_interval_us = 3600000000u;
	nr.groups = 1;
	nr_node(&nr);
	s.table = nr_table(&nr, "t");
	(void)st_catalog_pin(nr.node, r->arena);
	for (int64_t id = 1; id <= ROWS; id++)
		MUST(NR_DO(&nr, .table = s.table, .id = id, .v = "v") ==
		     CL_APPLIED);
	def.table = s.table->id;
	s.index = nr_index(&nr, &def);
	MUST(nr_index_built(&nr, s.index) == CL_INDEX_PUBLIC);
	want_split();
	AWAIT(placement_at(nr.node)->n_slots == 2);
	AWAIT(first_leads(child));
	nr.groups = 2;
	st_fill_again(group_at(nr.node, child), s.index);
	nr_scan(&nr, &s);
	for (int i = 0; i < 30 && s.reason; i++)
		nr_scan(&nr, &s);
	CHECK(!s.reason && s.count == ROWS);
	nr_node_stop(&nr);
}

static void
a_read_resumes_the_backfill_of_a_new_group(void)
{
	on_cluster(unfinished_backfill);
}

static void
prepared_part(struct rig *r)
{
	struct cl_resolved resolved;
	struct cl_resolve part;
	struct scene x;

	(void)r;
	begin_scene(&x);
	release(&x.second);
	release(&x.third);
	part = prepare_row(x.leader, x.table, x.upper);
	AWAIT(st_replicate_keeps_up(x.leader, st_node_member(x.second.node)));
	want_split();
	(void)is_done();
	MUST(st_group_logged(x.leader).groups != 2 ||
	     list_empty(st_txns_parts(x.leader->txns)));
	st_resolve_serve(nr.node, &part, 0, &resolved);
	end_scene(&x);
}

static void
no_prepared_part_crosses_the_fence(void)
{
	on_cluster(prepared_part);
}

CU_MAIN("split",
    {"no_prepared_part_crosses_the_fence", no_prepared_part_crosses_the_fence},
    {"a_frozen_tombstone_stays_though_the_catalog_lacks_its_table",
	a_frozen_tombstone_stays_though_the_catalog_lacks_its_table},
    {"a_replica_that_lags_behind_the_arrival_gets_the_same_rows",
	a_replica_that_lags_behind_the_arrival_gets_the_same_rows},
    {"a_read_resumes_the_backfill_of_a_new_group",
	a_read_resumes_the_backfill_of_a_new_group},
    {"the_fence_stops_writes_and_reads_of_the_upper_half_only",
	the_fence_stops_writes_and_reads_of_the_upper_half_only},
    {"a_resynchronized_replica_starts_the_new_group_before_it_arrives",
	a_resynchronized_replica_starts_the_new_group_before_it_arrives},
    {"a_damaged_replica_does_not_count_for_the_quorum",
	a_damaged_replica_does_not_count_for_the_quorum},
    {"a_resynchronization_leaves_alone_the_rows_of_a_started_group",
	a_resynchronization_leaves_alone_the_rows_of_a_started_group})
