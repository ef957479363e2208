/* The Raft log's records on disk, and the pace of flushes, frames and applies.
 */
#include "storage/raft/logfile.h"

#include "regress/lib/cu.h"
#include "storage/raft/elect.h"
#include "storage/raft/pace.h"
#include "storage/state/gather.h"
#include "storage/state/logrun.h"
#include "storage/t/cluster_rig.h"
#include "storage/txn/propose.h"

/* ---- records ---- */

static void
a_run_has_its_golden_bytes(void)
{
	static const uint8_t golden[] = {0x81, 2, 2, 1, 'a', 3, 1, 'b', 'c'};
	struct arena *a = arena_new(NULL, "test");
	struct str all = str_of(golden, sizeof golden), entry;
	struct st_run r;
	struct buf b;

	buf_init(&b, a);
	st_run_begin(&b, 2);
	st_run_add(&b, STR("\1a"));
	st_run_add(&b, STR("\1bc"));
	CHECK(str_eq(buf_view(&b), all));
	CHECK(st_run_open(&r, 7, all) && r.index == 6);
	CHECK(st_run_next(&r, &entry) && str_eq(entry, STR("\1a")));
	CHECK(st_run_next(&r, &entry) && str_eq(entry, STR("\1bc")));
	CHECK(!st_run_next(&r, &entry));
	/* Cut short, too long, and beginning before the first index. */
	for (size_t n = 1; n < all.len; n++)
		CHECK(!st_run_open(&r, 7, str_of(golden, n)));
	buf_u8(&b, 0);
	CHECK(!st_run_open(&r, 7, buf_view(&b)));
	CHECK(!st_run_open(&r, 1, all));
	/* Earlier releases wrote each entry as it is. */
	CHECK(st_run_open(&r, 7, STR("\1a")) && r.index == 7);
	CHECK(st_run_next(&r, &entry) && str_eq(entry, STR("\1a")));
	CHECK(!st_run_next(&r, &entry));
	arena_free(a);
}

#define FIRST 3u
#define LAST  12u

static const struct st_gid gids[] = {{1, 0, 1}, {1, 1, 1}, {1, 2, 1}};

/* Entries FIRST to LAST, alone and in runs. Each is its own index. */
static void
put_log(struct kv *kv, struct arena *a, struct st_gid gid)
{
	static const uint8_t counts[] = {3, 1, 4, 2};
	uint8_t entry[2] = {ST_ENTRY_FORMAT, FIRST - 1};

	for (size_t i = 0; i < sizeof counts; i++) {
		struct buf key, value;

		buf_init(&key, a);
		buf_init(&value, a);
		if (counts[i] > 1)
			st_run_begin(&value, counts[i]);
		for (unsigned k = 0; k < counts[i]; k++) {
			entry[1]++;
			(counts[i] > 1 ? st_run_add : buf_str)(
			    &value, str_of(entry, sizeof entry));
		}
		st_key_log(&key, gid, entry[1]);
		kv_put(kv, KV_LOG, buf_view(&key), buf_view(&value));
	}
}

static bool
expect_next(void *arg, uint64_t index, struct str bytes)
{
	uint64_t *next = arg;

	CHECK(index == *next && bytes.len == 2 && (uint8_t)bytes.p[1] == index);
	++*next;
	return true;
}

/* The index behind the last entry, read from `from` on. */
static uint64_t
end_of(struct kv *kv, struct arena *a, struct st_gid gid, uint64_t from)
{
	uint64_t next = from;

	CHECK(st_logfile_read(kv, a, gid, from, expect_next, &next));
	return next;
}

static void
truncate_job(struct kv *kv, void *arg)
{
	struct arena *a = arg;

	put_log(kv, a, gids[0]);
	put_log(kv, a, gids[2]);
	for (uint64_t cut = FIRST; cut <= LAST + 1; cut++) {
		st_logfile_truncate(kv, a, gids[1], 1);
		put_log(kv, a, gids[1]);
		st_logfile_truncate(kv, a, gids[1], cut);
		CHECK(st_logfile_first(kv, a, gids[1]) ==
		      (cut > FIRST ? FIRST : 0));
		for (uint64_t from = FIRST; from <= cut; from++)
			CHECK(end_of(kv, a, gids[1], from) == cut);
		CHECK(end_of(kv, a, gids[0], FIRST) == LAST + 1);
		CHECK(end_of(kv, a, gids[2], FIRST) == LAST + 1);
	}
}

static void
truncate_anywhere(struct rig *r)
{
	CHECK(engine_run(r->engine, 1, ENGINE_WRITE, truncate_job, r->arena) ==
	      ENGINE_OK);
}

static void
a_log_is_read_and_truncated_inside_runs(void)
{
	struct rig r;

	rig_start(&r, RIG_MEM);
	rig_open(&r);
	rig_run(&r, truncate_anywhere);
	rig_stop(&r);
}

/* ---- group commit of a single replica ---- */

/* So many sessions have written; then a batch of `entries` takes 100 us. */
static void
flush_after(
    struct st_gather *g, uint8_t sessions, uint32_t entries, uint64_t now_us)
{
	for (uint8_t id = 0; id < sessions; id++)
		st_gather_session(g, (const uint8_t[16]){id}, now_us);
	st_gather_flushed(g, entries, now_us, now_us + 100);
}

static void
only_many_sessions_wait_for_each_other(void)
{
	struct st_gather g = {.flush_us = 100};

	flush_after(&g, 7, 7, 10000);
	CHECK(g.wanted == 0);
	flush_after(&g, 32, 4, 11000);
	CHECK(g.wanted == 16 && g.until_us == 11400);
	/* They queue for one row. */
	flush_after(&g, 32, 1, 12000);
	CHECK(g.wanted == 0);
	/* Most have stopped. */
	flush_after(&g, 4, 4, 20000);
	CHECK(g.wanted == 0);
	g.flush_us = 5000;
	flush_after(&g, 32, 4, 30000);
	CHECK(g.until_us == 30000 + ST_GATHER_MAX_US);
}

/* ---- which follower is sent entries first ---- */

static void
urgencies(struct rig *r)
{
	struct st_link links[4] = {{.round_trip_us = 9000},
	    {.round_trip_us = 3000}, {.round_trip_us = 7000},
	    {.round_trip_us = 5000}};
	struct st_group *g = NEW(r->arena, struct st_group);
	struct st_progress *p = g->peers;
	struct raft_status status = {
	    .members = {0, 11, 12, 13, 14}, .n_members = 5};

	nr_node(&nr);
	*g = (struct st_group){.node = nr.node,
	    .state = ST_GROUP_LEADING,
	    .gid = gids[0],
	    .raft = &status,
	    .n_peers = 4};
	status.members[0] = nr.node->id.member;
	for (uint32_t i = 0; i < 4; i++)
		p[i] = (struct st_progress){.raft = &status.followers[i],
		    .group = g,
		    .link = &links[i],
		    .member = 11 + i};
	CHECK(st_pace_urgency(&p[0]) == ST_SEND_SPARE);
	CHECK(st_pace_urgency(&p[1]) == ST_SEND_NEEDED);
	CHECK(st_pace_urgency(&p[2]) == ST_SEND_SPARE);
	CHECK(st_pace_urgency(&p[3]) == ST_SEND_NEEDED);
	/* The fastest stalls: the next one takes its place. */
	links[1].frames = 1;
	links[1].waits_since_us = world_mono_us(r->world);
	rig_sleep(r, 10000);
	CHECK(st_pace_urgency(&p[2]) == ST_SEND_NEEDED);
	CHECK(st_pace_urgency(&p[0]) == ST_SEND_SPARE);
	/* One that cannot acknowledge makes no other spare. */
	status.followers[3].resyncing = true;
	CHECK(st_pace_urgency(&p[0]) == ST_SEND_NEEDED);
	/* Small differences do not count. */
	status.followers[3].resyncing = false;
	for (uint32_t i = 0; i < 4; i++)
		links[i] = (struct st_link){.round_trip_us = 500 - 50 * i};
	for (uint32_t i = 0; i < 4; i++)
		CHECK(st_pace_urgency(&p[i]) ==
		      (i < 2 ? ST_SEND_NEEDED : ST_SEND_SPARE));
}

static void
the_fastest_quorum_is_served_first(void)
{
	nr_run(&nr, SLOTS, urgencies);
}

static void
late_answer(struct rig *r)
{
	struct st_link *needed, *spare;
	uint64_t late;

	nr_node(&nr);
	needed = st_link_get(nr.node, 11);
	spare = st_link_get(nr.node, 12);
	st_pace_want(needed, ST_SEND_NEEDED, 100);
	st_pace_want(spare, ST_SEND_SPARE, 100);
	CHECK(st_pace_frame_due(needed) == 0);
	st_pace_frame_begun(needed);
	needed->frames++;
	late = st_pace_hedge(needed);
	CHECK(
	    world_mono_us(r->world) < late && late < st_pace_frame_due(spare));
	rig_sleep(r, late - world_mono_us(r->world));
	CHECK(st_pace_hedge(needed) == WORLD_FOREVER);
	CHECK(st_pace_frame_due(spare) == 0);
}

static void
a_late_answer_hurries_the_other_followers(void)
{
	nr_run(&nr, SLOTS, late_answer);
}

/* ---- entries that are committed and not applied ---- */

static void
unapplied(struct rig *r)
{
	const struct cl_table *t;
	struct cl_write w = {.kind = CL_WRITE_DELETE};
	struct st_entry e = {.kind = ST_ENTRY_PROPOSAL,
	    .op = {.sequence = 1, .outcome = CL_APPLIED},
	    .writes = &w,
	    .n_writes = 1};
	struct st_group *g;
	uint64_t own, other;
	uint16_t slot;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	MUST(NR_DO(&nr, .table = t, .id = 1, .v = "a") == CL_APPLIED);
	w.key = nr_key(&nr, t, 1, &slot);
	g = st_group_find(nr.node, t->placement, slot);
	own = st_group_changes(g, t->id);
	other = st_group_changes(g, t->id + 1);
	st_group_hold(g);
	st_pending_unref(st_propose_begin(g, &e));
	while (g->raft->committed < g->raft->last)
		rig_sleep(r, 1000);
	CHECK(st_group_changes(g, t->id) != own);
	CHECK(st_group_changes(g, t->id + 1) == other);
	CHECK(!st_pace_is_swamped(g));
	/* The estimate goes by the memory of the entries. */
	for (uint32_t i = 0; i < 40; i++) {
		struct st_pending *p = st_propose_begin(
		    g, &(struct st_entry){.kind = ST_ENTRY_EMPTY});

		(void)arena_alloc_raw(p->arena, 4u << 20);
		st_pending_unref(p);
	}
	while (g->raft->committed < g->raft->last)
		rig_sleep(r, 1000);
	CHECK(st_pace_is_swamped(g));
	st_group_release(g);
	while (g->raft->applied < g->raft->last)
		rig_sleep(r, 1000);
	CHECK(!st_pace_is_swamped(g));
}

static void
a_backlog_counts_by_its_tables_and_its_size(void)
{
	nr_run(&nr, SLOTS, unapplied);
}

/* ---- three replicas ---- */

#define BURST 200u

/* The group at its leader. */
static struct st_group *
led_by_one_of(struct st_node *const *nodes, struct st_gid gid)
{
	struct st_refusal why;
	struct st_group *g = NULL;

	for (int i = 0; i < RIG_WAIT_MS && !g; i++) {
		g = st_group_lead(nodes[i % 3], gid, 0, soon(), &why);
		rig_sleep(&nr.r, 1000);
	}
	MUST(g);
	return g;
}

static void
count_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_LOG);
	struct str k, v;
	uint32_t *n = arg;

	*n = 0;
	for (bool more = kv_seek(c, STR_NONE, &k, &v); more;
	     more = kv_next(c, &k, &v))
		++*n;
}

static void
burst(struct rig *r)
{
	const struct st_entry e = {.kind = ST_ENTRY_EMPTY};
	struct st_gid gid = {.epoch = 1};
	struct second s[2];
	struct st_node *nodes[3];
	struct st_group *g;
	uint32_t records;

	nr.conf.replication = 3;
	nr_node(&nr);
	start_second(&s[0], "second", true);
	start_second(&s[1], "third", true);
	MUST(s[0].told.ready && s[1].told.ready);
	nodes[0] = nr.node;
	nodes[1] = s[0].node;
	nodes[2] = s[1].node;
	gid.placement = nr_table(&nr, "t")->placement;
	g = led_by_one_of(nodes, gid);
	MUST(g->raft->n_members == 3 && st_propose_entry(g, &e));
	for (uint32_t i = 0; i < BURST; i++)
		st_pending_unref(st_propose_begin(g, &e));
	for (uint32_t i = 0; i < 5; i++)
		MUST(st_propose_entry(g, &e));
	/* With nothing further to ride on, all of it reaches all of them. */
	for (int i = 0; i < 3; i++) {
		const struct st_group *x = NULL;

		for (int k = 0;
		     k < 10000 && (!x || x->raft->applied < g->raft->last);
		     k++) {
			rig_sleep(r, 1000);
			x = st_group_exactly(nodes[i], gid);
		}
		CHECK(x && x->raft->applied == g->raft->last);
		engine_run(nodes[i]->engine, ENGINE_LANE_ANY, ENGINE_READ,
		    count_job, &records);
		CHECK(records < BURST / 2);
	}
	CHECK(g->node->log.cached_bytes == 0);
	stop_second(&s[1]);
	stop_second(&s[0]);
	nr_node_stop(&nr);
}

static void
a_burst_reaches_every_replica_in_few_records(void)
{
	on_cluster(burst);
}

CU_MAIN("log", {"a_run_has_its_golden_bytes", a_run_has_its_golden_bytes},
    {"a_log_is_read_and_truncated_inside_runs",
	a_log_is_read_and_truncated_inside_runs},
    {"only_many_sessions_wait_for_each_other",
	only_many_sessions_wait_for_each_other},
    {"the_fastest_quorum_is_served_first", the_fastest_quorum_is_served_first},
    {"a_late_answer_hurries_the_other_followers",
	a_late_answer_hurries_the_other_followers},
    {"a_backlog_counts_by_its_tables_and_its_size",
	a_backlog_counts_by_its_tables_and_its_size},
    {"a_burst_reaches_every_replica_in_few_records",
	a_burst_reaches_every_replica_in_few_records})
