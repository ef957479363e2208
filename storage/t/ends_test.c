/* A node's counters, started near their ends (doc/internals/ids.md). */
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/raft/apply.h"
#include "storage/runtime/identity.h"
#include "storage/runtime/peer.h"
#include "storage/t/cluster_rig.h"
#include "storage/txn/mark.h"

#define LAST_MARK (CL_SCHEMA_DROPPED - 2)

static struct st_group *
catalog_group(struct st_node *n)
{
	return st_group_find(n, CL_PLACEMENT_CATALOG, 0);
}

/* ---- one node ---- */

static void
lock_mark(struct rig *r)
{
	const struct st_entry e = {.kind = ST_ENTRY_SCHEMA,
	    .table = CL_TABLE_LOCKS,
	    .version = LAST_MARK};
	struct st_group *g;

	nr_node(&nr);
	g = catalog_group(nr.node);
	MUST(st_propose_entry(g, &e));
	/* Nobody holds a lock, so the sweeper ends the odd mark. */
	for (int i = 0;
	     i < RIG_WAIT_MS && st_group_schema(g, e.table) == LAST_MARK; i++)
		rig_sleep(r, 1000);
	CHECK(st_group_schema(g, e.table) == 0);
	CHECK(st_mark_next(LAST_MARK - 1) == LAST_MARK && st_mark_next(0) == 1);
	nr_node_stop(&nr);
}

static void
a_lock_mark_wraps_before_the_reserved_versions(void)
{
	nr_run(&nr, 1, lock_mark);
}

static void
write_count(struct rig *r)
{
	const struct cl_table *t;
	struct st_group *g;
	uint64_t before;

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	CHECK(NR_DO(&nr, .table = t, .id = 1, .v = "a") == CL_APPLIED);
	g = st_group_find(nr.node, CL_PLACEMENT_DEFAULT, 0);
	g->writes[t->id % ST_GROUP_WRITES] = UINT32_MAX;
	before = st_group_changes(g, t->id);
	CHECK(st_group_changes(g, t->id) == before);
	CHECK(NR_DO(&nr, .table = t, .id = 1, .v = "b") == CL_APPLIED);
	CHECK(st_group_changes(g, t->id) != before);
	nr_node_stop(&nr);
}

static void
a_write_is_noticed_when_its_count_wraps(void)
{
	nr_run(&nr, 1, write_count);
}

static void
incarnation(struct rig *r)
{
	const struct cl_table *t;

	nr_node(&nr);
	nr.node->id.incarnation = UINT32_MAX - 1;
	MUST(!st_identity_save(nr.node, r->arena));
	nr_node_stop(&nr);
	nr_node(&nr);
	MUST(nr.told.ready && nr.node->id.incarnation == UINT32_MAX);
	t = nr_table(&nr, "t");
	CHECK(NR_DO(&nr, .table = t, .id = 1, .v = "a") == CL_APPLIED);
	nr_node_stop(&nr);
	nr_node(&nr);
	CHECK(nr.told.failed && strstr(nr.told.why, "too many times"));
}

static void
a_node_does_not_start_after_its_last_incarnation(void)
{
	nr_run(&nr, 1, incarnation);
}

/* ---- two nodes ---- */

/* Gives each group a compacted log that ends just below 2^32. */
static void
age_job(struct kv *kv, void *arg)
{
	struct arena *a = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;

	for (bool more = kv_seek(c, STR("G"), &k, &v); more && k.p[0] == 'G';
	     more = kv_next(c, &k, &v)) {
		struct st_group_record record;
		struct buf b;

		MUST(st_group_record_get(v, &record));
		record.ballot.round = UINT32_MAX;
		record.applied = UINT32_MAX - 2;
		if (record.catalog_version)
			record.catalog_version = record.applied;
		buf_init(&b, a);
		st_group_record_put(&b, &record);
		kv_put(kv, KV_META, arena_str(a, k), buf_view(&b));
	}
	kv_close(c);
	c = kv_open(kv, KV_LOG);
	for (bool more = kv_seek(c, STR("\0"), &k, &v); more;
	     more = kv_next(c, &k, &v))
		kv_del(kv, KV_LOG, arena_str(a, k));
	kv_close(c);
}

static void
age_groups(struct rig *r)
{
	struct arena *a = arena_new(NULL, "job");

	rig_open(r);
	MUST(engine_run(r->engine, ST_LANE_META, ENGINE_WRITE, age_job, a) ==
	     ENGINE_OK);
	engine_sync(r->engine);
	rig_close(r);
	arena_free(a);
}

static void
high_indexes(struct rig *r)
{
	const struct cl_table *t;
	const struct st_group *g;
	struct second other;
	uint32_t id;

	nr_node(&nr);
	id = (t = nr_table(&nr, "t"))->id;
	CHECK(NR_DO(&nr, .table = t, .id = 1, .v = "low") == CL_APPLIED);
	nr_node_stop(&nr);
	age_groups(r);
	for (int start = 0; start < 2; start++) {
		nr_node(&nr);
		t = cl_catalog_table(nr.node->catalog.snap, id);
		MUST(t != NULL);
		CHECK_STR(nr_get(&nr, t, 1), start ? "high" : "low");
		for (int i = 0; i < 5; i++)
			CHECK(NR_DO(&nr, .table = t, .id = 1, .v = "high") ==
			      CL_APPLIED);
		if (!start)
			nr_node_stop(&nr);
	}
	start_second(&other, "second", true);
	settle(&other);
	id = nr_table(&nr, "u")->id;
	for (int i = 0;
	     i < RIG_WAIT_MS && !cl_catalog_table(other.node->catalog.snap, id);
	     i++)
		rig_sleep(r, 1000);
	CHECK(cl_catalog_table(other.node->catalog.snap, id) != NULL);
	CHECK(cl_catalog_version(other.node->catalog.snap) > UINT32_MAX);
	g = catalog_group(other.node);
	CHECK(g->raft->applied > UINT32_MAX &&
	      g->raft->last_term.round > UINT32_MAX);
	stop_second(&other);
	nr_node_stop(&nr);
}

static void
terms_indexes_and_catalog_versions_pass_32_bits(void)
{
	on_cluster(high_indexes);
}

static uint16_t
worker_number(struct second *caller, uint64_t worker, uint16_t wish)
{
	const struct cl_relay_poll m = {
	    .worker = worker, .number = wish, .poll = 1, .attach = 1};
	struct st_reply_msg reply;

	MUST(!st_peer_call(caller->node, nr.r.arena, str_c(nr.conf.listen),
	    CL_MSG_RELAY_POLL, &m, soon(), &reply));
	MUST(reply.kind == CL_MSG_RELAY_MAIL);
	return ((const struct cl_relay_mail *)reply.msg)->number;
}

static void
last_numbers(struct rig *r)
{
	const uint16_t last = CL_RELAY_NUMBERS - 1;
	struct second other, refused;
	struct cl_object counter;
	struct cl_ddl *d;

	nr_node(&nr);
	d = cl_ddl_new(r->arena, nr.node->catalog.snap);
	counter = *cl_ddl_find(d, CL_COUNTER, 0);
	counter.u.counter.next_member = CL_ID_TEMP - 1;
	cl_ddl_replace(d, &counter);
	nr_propose(&nr, d);
	start_second(&other, "second", true);
	MUST(other.told.ready);
	settle(&other);
	CHECK(other.node->id.member == CL_ID_TEMP - 1);
	start_second(&refused, "third", true);
	CHECK(refused.told.failed && strstr(refused.told.why, "no member ids"));
	stop_second(&refused);

	CHECK(worker_number(&other, 1, last) == last);
	for (uint16_t i = 0; i < 2; i++) {
		uint16_t number = worker_number(&other, 2u + i, last + i);

		CHECK(number > 0 && number < last);
	}
	stop_second(&other);
	nr_node_stop(&nr);
}

static void
the_last_node_id_and_worker_number_are_given_once(void)
{
	on_cluster(last_numbers);
}

CU_MAIN("ends",
    {"a_lock_mark_wraps_before_the_reserved_versions",
	a_lock_mark_wraps_before_the_reserved_versions},
    {"a_write_is_noticed_when_its_count_wraps",
	a_write_is_noticed_when_its_count_wraps},
    {"a_node_does_not_start_after_its_last_incarnation",
	a_node_does_not_start_after_its_last_incarnation},
    {"terms_indexes_and_catalog_versions_pass_32_bits",
	terms_indexes_and_catalog_versions_pass_32_bits},
    {"the_last_node_id_and_worker_number_are_given_once",
	the_last_node_id_and_worker_number_are_given_once})
