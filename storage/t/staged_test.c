/* Transactions that a gateway drives in stages, at one node: parts of any
 * group, several of one, large ones; who commits them, and who does not. */
#include "storage/txn/staged.h"

#include "base/metrics.h"
#include "regress/lib/cu.h"
#include "storage/facts.h"
#include "storage/raft/logfile.h"
#include "storage/state/txns.h"
#include "storage/t/node_rig.h"
#include "storage/txn/decide.h"
#include "storage/txn/operation.h"
#include "storage/txn/prepare.h"
#include "storage/txn/reach.h"

#define SLOTS  8
#define MS     1000u
#define SECOND (1000u * MS)

static struct node_rig nr;

static void
on_node(void (*fn)(struct rig *r))
{
	nr_run(&nr, SLOTS, fn);
}

/* ---- a gateway's messages ---- */

struct txn {
	const struct cl_table *t;
	struct cl_txn_open open;
	struct cl_txn_opened opened;
	struct cl_participant groups[64];
	uint32_t n_groups;
	struct cl_txn_commit commit;
};

/* The group of that row decides. */
static struct txn
open_at(const struct cl_table *t, int64_t id)
{
	struct txn x = {.t = t};

	x.open = (struct cl_txn_open){.placement = CL_PLACEMENT_DEFAULT,
	    .epoch = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(5000)};
	nr_key(&nr, t, id, &x.open.slot);
	MUST(!st_txn_open_serve(nr.node, nr.r.arena, &x.open, 0, &x.opened));
	MUST(x.opened.reason == 0 && x.opened.deadline == x.open.deadline);
	return x;
}

static void
add_part(struct txn *x, uint16_t slot)
{
	for (uint32_t i = 0; i < x->n_groups; i++)
		if (x->groups[i].slot == slot) {
			x->groups[i].parts++;
			return;
		}
	x->groups[x->n_groups++] =
	    (struct cl_participant){CL_PLACEMENT_DEFAULT, slot, 1, 1};
}

/* Sets a row, or (v NULL) locks it, `cond` being true of it before. */
static uint8_t
prepare(struct txn *x, uint32_t part, int64_t id, const char *v, uint8_t cond)
{
	struct cl_prepare m = {.placement = CL_PLACEMENT_DEFAULT,
	    .epoch = 1,
	    .txn_placement = x->open.placement,
	    .txn_slot = x->open.slot,
	    .txn_epoch = x->open.epoch,
	    .txn_stamp = x->opened.stamp,
	    .txn_member = x->opened.member,
	    .part = part,
	    .age = x->opened.stamp,
	    .round = x->opened.round,
	    .member = x->opened.member,
	    .incarnation = x->opened.incarnation,
	    .deadline = x->opened.deadline};
	struct str key = nr_key(&nr, x->t, id, &m.slot);
	struct cl_cond c = {cond, key, 0};
	struct cl_write w = {CL_WRITE_LOCK, key, STR_NONE};
	struct cl_proposed out;

	if (v)
		w = (struct cl_write){
		    CL_WRITE_PUT, key, nr_row(&nr, x->t, id, v, (int64_t)part)};
	m.conds = &c;
	m.n_conds = cond != 0;
	m.writes = &w;
	m.n_writes = 1;
	add_part(x, m.slot);
	MUST(!st_prepare_serve(nr.node, nr.r.arena, &m, 0, &out));
	return out.outcome;
}

static uint8_t
commit(struct txn *x, uint32_t send)
{
	struct cl_txn_commit *m = &x->commit;
	struct cl_proposed out;

	if (!m->sequence)
		*m = (struct cl_txn_commit){.session = str_of(nr.session, 16),
		    .sequence = ++nr.sequence,
		    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(8000),
		    .txn_placement = x->open.placement,
		    .txn_slot = x->open.slot,
		    .txn_epoch = x->open.epoch,
		    .txn_stamp = x->opened.stamp,
		    .txn_member = x->opened.member,
		    .round = x->opened.round,
		    .member = x->opened.member,
		    .incarnation = x->opened.incarnation,
		    .txn_deadline = x->opened.deadline,
		    .groups = x->groups};
	m->n_groups = x->n_groups;
	m->send = send;
	MUST(!st_txn_commit_serve(nr.node, nr.r.arena, m, 0, &out));
	return out.outcome;
}

static uint8_t
give_up(struct txn *x)
{
	struct cl_txn_abort m = {.txn_placement = x->open.placement,
	    .txn_slot = x->open.slot,
	    .txn_epoch = x->open.epoch,
	    .txn_stamp = x->opened.stamp,
	    .txn_member = x->opened.member,
	    .txn_deadline = x->opened.deadline,
	    .groups = x->groups,
	    .n_groups = x->n_groups};
	struct cl_told out;

	MUST(!st_txn_abort_serve(nr.node, nr.r.arena, &m, 0, &out));
	CHECK(out.reason == 0);
	return out.outcome;
}

static struct st_group *
group_of(const struct cl_table *t, int64_t id)
{
	uint16_t slot;

	nr_key(&nr, t, id, &slot);
	return st_group_find(nr.node, CL_PLACEMENT_DEFAULT, slot);
}

/* ---- commits ---- */

static void
whole(struct rig *r)
{
	const struct cl_table *t;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	x = open_at(t, 1);
	/* More rows than slots: the deciding group has some, too. */
	for (uint32_t i = 0; i < 3 * SLOTS; i++)
		CHECK(prepare(&x, i, i, "new", CL_COND_ABSENT) == CL_APPLIED);
	CHECK(prepare(&x, 5, 5, "again", CL_COND_ABSENT) == CL_APPLIED);
	CHECK(x.n_groups == SLOTS);
	CHECK(commit(&x, 1) == CL_APPLIED);
	for (int64_t i = 0; i < 3 * SLOTS; i++)
		CHECK_STR(nr_get(&nr, t, i), "new");
	/* The same send again, and a part that comes late. */
	CHECK(commit(&x, 2) == CL_APPLIED);
	CHECK(prepare(&x, 5, 5, "late", 0) == CL_REFUSED);
	CHECK_STR(nr_get(&nr, t, 5), "new");
	rig_sleep(r, SECOND);
	for (int64_t i = 0; i < 3 * SLOTS; i++)
		CHECK(group_of(t, i)->locks.n_reqs == 0);
	CHECK(nr.node->lock_memory == 0);
	nr_node_stop(&nr);
}

static void
parts_of_all_groups_are_committed_together(void)
{
	on_node(whole);
}

/* One part writes a row, and the next locks it as a parent that goes. */
static void
announcements(struct rig *r)
{
	const struct cl_table *t;
	uint16_t slot;

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	nr_key(&nr, t, 1, &slot);
	for (int locks = 0; locks < 2; locks++) {
		struct txn x = open_at(t, 1);

		CHECK(prepare(&x, 1, 1, locks ? NULL : "new", 0) == CL_APPLIED);
		CHECK(nr_announce(&nr, t, slot, CL_AFTER_LOCKS).outcome ==
		      CL_UNKNOWN);
		CHECK(nr_announce(&nr, t, slot, CL_AFTER_REMOVALS).outcome ==
		      (locks ? CL_UNKNOWN : CL_APPLIED));
		CHECK(nr_announce(&nr, t, slot, CL_AFTER_WRITES).outcome ==
		      (locks ? CL_APPLIED : CL_UNKNOWN));
		(void)give_up(&x);
		CHECK(nr_announce(&nr, t, slot, CL_AFTER_LOCKS).outcome ==
		      CL_APPLIED);
	}
	nr_node_stop(&nr);
}

static void
an_announcement_waits_for_the_parts_that_it_names(void)
{
	on_node(announcements);
}

/* The later part counts; conditions are about what was there before. */
static void
twice(struct rig *r)
{
	const struct cl_table *t;
	struct txn x, y;

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, "first", CL_COND_ABSENT) == CL_APPLIED);
	CHECK(prepare(&x, 2, 1, "second", CL_COND_ABSENT) == CL_APPLIED);
	/* Another one is in its way, and gives up. */
	y = open_at(t, 1);
	CHECK(prepare(&y, 1, 1, "other", 0) == CL_REFUSED);
	CHECK(give_up(&y) == CL_ABORT);
	CHECK(commit(&x, 1) == CL_APPLIED);
	CHECK_STR(nr_get(&nr, t, 1), "second");
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, "third", 0) == CL_APPLIED);
	CHECK(prepare(&x, 2, 1, "fourth", CL_COND_ABSENT) == CL_FALSE);
	CHECK(give_up(&x) == CL_ABORT);
	CHECK_STR(nr_get(&nr, t, 1), "second");
	nr_node_stop(&nr);
}

static void
a_later_part_may_write_the_same_row(void)
{
	on_node(twice);
}

static void
over(struct rig *r)
{
	const struct cl_table *t;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	/* Given up before. */
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 2, "no", 0) == CL_APPLIED);
	CHECK(give_up(&x) == CL_ABORT && give_up(&x) == CL_ABORT);
	CHECK(commit(&x, 1) == CL_FALSE);
	/* Committed before. */
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 3, "yes", 0) == CL_APPLIED);
	CHECK(commit(&x, 1) == CL_APPLIED && give_up(&x) == CL_COMMIT);
	/* Begun by a leader that is none any more. */
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 4, "no", 0) == CL_APPLIED);
	x.opened.round--;
	CHECK(commit(&x, 1) == CL_FALSE && commit(&x, 2) == CL_FALSE);
	/* After its deadline, be the operation's a later one. */
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 5, "no", 0) == CL_APPLIED);
	rig_sleep(r, 6 * SECOND);
	CHECK(commit(&x, 1) == CL_FALSE);
	CHECK(nr_get(&nr, t, 2) == NULL && nr_get(&nr, t, 4) == NULL);
	CHECK(nr_get(&nr, t, 5) == NULL);
	CHECK_STR(nr_get(&nr, t, 3), "yes");
	nr_node_stop(&nr);
}

static void
what_is_over_is_not_committed(void)
{
	on_node(over);
}

static void
locked(struct rig *r)
{
	const struct cl_table *t;
	uint64_t begun;
	struct txn x, y;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, "old", 0) == CL_APPLIED);
	CHECK(commit(&x, 1) == CL_APPLIED);
	x = open_at(t, 1);
	y = open_at(t, 2);
	CHECK(prepare(&x, 1, 1, NULL, 0) == CL_APPLIED);
	/* Readers pass, others do not. */
	begun = world_mono_us(r->world);
	CHECK_STR(nr_get(&nr, t, 1), "old");
	CHECK(world_mono_us(r->world) - begun < 100 * MS);
	CHECK(prepare(&y, 1, 1, "other", CL_COND_PRESENT) == CL_REFUSED);
	CHECK(give_up(&y) == CL_ABORT);
	/* It may write what it has locked; a lock alone leaves the row. */
	CHECK(prepare(&x, 2, 1, "new", 0) == CL_APPLIED);
	CHECK(prepare(&x, 3, 2, NULL, CL_COND_ABSENT) == CL_APPLIED);
	CHECK(commit(&x, 1) == CL_APPLIED);
	CHECK_STR(nr_get(&nr, t, 1), "new");
	CHECK(nr_get(&nr, t, 2) == NULL);
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, NULL, 0) == CL_APPLIED);
	CHECK(commit(&x, 1) == CL_APPLIED);
	CHECK_STR(nr_get(&nr, t, 1), "new");
	rig_sleep(r, SECOND);
	CHECK(group_of(t, 1)->locks.n_reqs == 0);
	nr_node_stop(&nr);
}

static void
a_locked_row_is_read_but_not_changed(void)
{
	on_node(locked);
}

/* ---- large ones ---- */

#define LARGE_ROWS  40
#define LARGE_BYTES 60000

static void
large(struct rig *r)
{
	char *v = arena_alloc(r->arena, LARGE_BYTES + 1);
	const struct cl_table *t;
	const struct st_group *g;
	uint64_t before;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	/* A smaller cache would make the steps smaller. */
	nr.node->conf.cache_bytes = 64u << 20;
	memset(v, 'x', LARGE_BYTES);
	x = open_at(t, 1);
	for (uint32_t i = 0; i < LARGE_ROWS; i++)
		CHECK(prepare(&x, i, i, v, CL_COND_ABSENT) == CL_APPLIED);
	/* The rows are not in memory. */
	CHECK(nr.node->lock_memory > 0);
	CHECK(nr.node->lock_memory < LARGE_ROWS * 1000);
	g = group_of(t, 1);
	before = g->raft->applied;
	CHECK(commit(&x, 1) == CL_APPLIED);
	for (int64_t i = 0; i < LARGE_ROWS; i++)
		CHECK_STR(nr_get(&nr, t, i), v);
	/* Decide, three steps for 2.4 MB, and what says that all is done. */
	CHECK(g->raft->applied >= before + 4 && g->raft->applied <= before + 5);
	CHECK(nr.node->lock_memory == 0 && g->locks.n_reqs == 0);
	/* One that is refused for want of memory. */
	nr.node->conf.lock_memory = 50;
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, "a", 0) == CL_APPLIED);
	CHECK(prepare(&x, 2, 2, "b", 0) == CL_REFUSED);
	CHECK(prepare(&x, 1, 1, "a", 0) == CL_APPLIED);
	CHECK(give_up(&x) == CL_ABORT);
	nr_node_stop(&nr);
}

static void
a_large_share_of_one_group_is_resolved_in_steps(void)
{
	static const enum rig_kind kinds[] = {RIG_MEM, RIG_WT};

	for (int i = 0; i < 2; i++) {
		nr_start(&nr, kinds[i], 1);
		rig_run(&nr.r, large);
		nr_stop(&nr);
	}
}

static uint8_t
outcome_asked(const struct txn *x, cl_stamp deadline)
{
	struct cl_outcome_get m = {.txn_placement = x->open.placement,
	    .txn_slot = x->open.slot,
	    .txn_epoch = x->open.epoch,
	    .txn_stamp = x->opened.stamp,
	    .txn_member = x->opened.member,
	    .deadline = deadline};
	struct cl_told out;

	st_outcome_serve(nr.node, &m, 0, &out);
	CHECK(out.reason == 0);
	return out.outcome;
}

/* The sweeper asks about the first part after its own deadline. */
static void
extended(struct rig *r)
{
	const struct cl_table *t;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 2, "early", 0) == CL_APPLIED);
	x.opened.deadline += CL_STAMP_OF_MS(30000);
	CHECK(prepare(&x, 2, 1, "late", 0) == CL_APPLIED);
	rig_sleep(r, 20 * SECOND);
	CHECK(commit(&x, 1) == CL_APPLIED);
	CHECK_STR(nr_get(&nr, t, 2), "early");
	/* No part is resolved with the first deadline. */
	CHECK(outcome_asked(&x, x.open.deadline) == CL_UNDECIDED);
	CHECK(outcome_asked(&x, x.opened.deadline) == CL_COMMIT);
	/* Without further parts it expires at the new deadline. */
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 2, "orphaned", 0) == CL_APPLIED);
	x.opened.deadline += CL_STAMP_OF_MS(5000);
	CHECK(prepare(&x, 2, 1, "orphaned", 0) == CL_APPLIED);
	rig_sleep(r, 25 * SECOND);
	CHECK(nr.node->lock_memory == 0);
	CHECK_STR(nr_get(&nr, t, 1), "late");
	nr_node_stop(&nr);
}

static void
a_part_in_the_coordinator_group_extends_the_deadline(void)
{
	on_node(extended);
}

/* ---- readers ---- */

static struct cl_told
push(const struct txn *x, cl_stamp above)
{
	struct cl_outcome_get m = {.txn_placement = x->open.placement,
	    .txn_slot = x->open.slot,
	    .txn_epoch = x->open.epoch,
	    .txn_stamp = x->opened.stamp,
	    .txn_member = x->opened.member,
	    .round = x->opened.round,
	    .member = x->opened.member,
	    .incarnation = x->opened.incarnation,
	    .deadline = x->opened.deadline,
	    .above = above};
	struct cl_told out;

	st_outcome_serve(nr.node, &m, 0, &out);
	CHECK(out.reason == 0);
	return out;
}

/* Returns the number of rows, and checks that the scan has not waited. */
static uint32_t
rows_at(const struct cl_table *t, uint32_t index, cl_stamp snapshot)
{
	uint64_t waits = metric_total(M_NODE_TXN_WAITS);
	int64_t ids[SLOTS * 4];
	struct nr_scan s = {.table = t,
	    .index = index,
	    .consistency = CL_QUORUM,
	    .snapshot = snapshot,
	    .ids = ids,
	    .max = SLOTS * 4};
	uint32_t rows = nr_scan(&nr, &s);

	CHECK(s.reason == 0 && metric_total(M_NODE_TXN_WAITS) == waits);
	return rows;
}

/* Returns the refusal of a read whose snapshot may have begun just now. */
static uint8_t
read_strictly(const struct cl_table *t, int64_t id, cl_stamp snapshot)
{
	struct cl_point at = {.placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
	struct cl_read m = {.consistency = CL_QUORUM,
	    .points = &at,
	    .n_points = 1,
	    .snapshot = snapshot,
	    .strict = 1};
	struct cl_rows out;

	at.key = nr_key(&nr, t, id, &at.slot);
	MUST(!st_read(&(struct st_read_ask){.node = nr.node,
			  .arena = nr.r.arena,
			  .m = &m,
			  .deadline_us = world_mono_us(nr.r.world) + SECOND},
	    &out));
	return out.reason;
}

static void
passed(struct rig *r)
{
	struct cl_index_column column = {.column = 3, .type = EX_INT8};
	struct cl_index def = {
	    .name = STR("by_n"), .columns = &column, .n_columns = 1};
	const struct cl_table *t;
	struct st_group *slow;
	cl_stamp early, pushed, committed;
	uint32_t index;
	int64_t id = 2;
	struct txn x;

	nr_node(&nr);
	def.table = nr_table(&nr, "t")->id;
	index = nr_index(&nr, &def);
	CHECK(nr_index_built(&nr, index) == CL_INDEX_PUBLIC);
	t = cl_catalog_table(nr.node->catalog.snap, def.table);
	x = open_at(t, 1);
	for (uint32_t i = 0; i < 3 * SLOTS; i++)
		CHECK(prepare(&x, i | CL_PART_PUSHABLE, i, "new", 0) ==
		      CL_APPLIED);
	early = st_now(nr.node) + CL_STAMP_OF_MS(50);
	CHECK(rows_at(t, 0, early) == 0 && rows_at(t, index, early) == 0);
	pushed = early + CL_STAMP_OF_MS(50);
	CHECK(push(&x, pushed).above == pushed);
	/* The seal. */
	CHECK(prepare(&x, 3 * SLOTS, 1, NULL, 0) == CL_APPLIED);
	CHECK(push(&x, pushed + 1).above == 0);
	while (group_of(t, id) == group_of(t, 1))
		id++;
	slow = group_of(t, id);
	st_group_hold(slow);
	CHECK(commit(&x, 1) == CL_APPLIED);
	committed = push(&x, early).committed;
	CHECK(committed > pushed);
	rig_sleep(r, 100 * MS);
	CHECK(!list_empty(st_txns_parts(slow->txns)));
	CHECK(rows_at(t, 0, committed) == 3 * SLOTS);
	CHECK(rows_at(t, index, committed) == 3 * SLOTS);
	CHECK(rows_at(t, 0, early) == 0 && rows_at(t, index, early) == 0);
	CHECK(read_strictly(t, id, early) == CL_REFUSE_UNCERTAIN);
	CHECK(read_strictly(t, id, committed) == 0);
	st_group_release(slow);
	rig_sleep(r, 20 * SECOND);
	CHECK(rows_at(t, index, committed) == 3 * SLOTS);
	CHECK(nr.node->part_entries == NULL);
	nr_node_stop(&nr);
}

static void
readers_wait_neither_before_nor_after_the_decision(void)
{
	on_node(passed);
}

/* ---- parts in the log ---- */

struct stored {
	struct st_gid gid;
	size_t record_bytes; /* of all parts */
	uint64_t first;      /* of the log */
};

static void
stored_job(struct kv *kv, void *arg)
{
	struct stored *s = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;

	s->record_bytes = 0;
	for (bool more = kv_seek(c, STR("Y"), &k, &v); more && k.p[0] == 'Y';
	     more = kv_next(c, &k, &v))
		s->record_bytes += v.len;
	s->first = st_logfile_first(kv, nr.r.arena, s->gid);
}

static struct stored
stored_of(const struct st_group *g)
{
	struct stored s = {.gid = g->gid};

	engine_run(
	    nr.node->engine, ENGINE_LANE_ANY, ENGINE_READ, stored_job, &s);
	return s;
}

static bool
is_compacted(const struct st_group *g)
{
	uint64_t first = stored_of(g).first;

	return !first || first > g->raft->compacted;
}

static void
trim(struct rig *r)
{
	rig_sleep(r, SECOND);
	st_log_trim_all(nr.node);
	rig_sleep(r, SECOND);
}

static void
logged(struct rig *r)
{
	char *v = arena_alloc(r->arena, LARGE_BYTES + 1);
	const struct cl_table *t;
	struct st_group *g;
	int64_t id = 2;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	memset(v, 'x', LARGE_BYTES);
	x = open_at(t, 1);
	CHECK(prepare(&x, 1 | CL_PART_PUSHABLE, 1, v, 0) == CL_APPLIED);
	g = group_of(t, 1);
	trim(r);
	CHECK(stored_of(g).record_bytes == 9);
	CHECK(g->raft->compacted == g->raft->applied && !is_compacted(g));
	CHECK(commit(&x, 1) == CL_APPLIED);
	CHECK_STR(nr_get(&nr, t, 1), v);
	trim(r);
	CHECK(stored_of(g).record_bytes == 0 && is_compacted(g));
	/* The coordinator group applies no decision. */
	x = open_at(t, 1);
	while (group_of(t, id) == g)
		id++;
	CHECK(prepare(&x, 1 | CL_PART_PUSHABLE, id, v, 0) == CL_APPLIED);
	st_group_hold(g);
	rig_sleep(r, 40 * SECOND);
	trim(r);
	for (int64_t other = id + 1, n = 0; n < 2; other++)
		if (group_of(t, other) == group_of(t, id))
			n += NR_DO(&nr, .table = t, .id = other,
				 .v = "small") == CL_APPLIED;
	trim(r);
	CHECK(stored_of(g).record_bytes > LARGE_BYTES);
	CHECK(is_compacted(group_of(t, id)));
	st_group_release(g);
	rig_sleep(r, 20 * SECOND);
	CHECK(stored_of(g).record_bytes == 0 && nr_get(&nr, t, id) == NULL);
	nr_node_stop(&nr);
}

static void
a_pushable_part_stays_in_the_log_unless_it_is_stuck(void)
{
	on_node(logged);
}

static void
strange(struct rig *r)
{
	const struct cl_table *t;
	struct cl_txn_opened opened;
	struct cl_proposed out;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, "a", 0) == CL_APPLIED);
	CHECK(commit(&x, 1) == CL_APPLIED);
	x.commit.n_groups = 0;
	CHECK(
	    st_txn_commit_serve(nr.node, r->arena, &x.commit, 0, &out) != NULL);
	x.open.placement = CL_PLACEMENT_CATALOG;
	CHECK(
	    st_txn_open_serve(nr.node, r->arena, &x.open, 0, &opened) != NULL);
	/* Too late to begin with. */
	x.open.placement = CL_PLACEMENT_DEFAULT;
	x.open.deadline = st_now(nr.node) - CL_STAMP_OF_MS(1);
	CHECK(!st_txn_open_serve(nr.node, r->arena, &x.open, 0, &opened));
	CHECK(opened.reason == CL_REFUSE_DEADLINE);
	nr_node_stop(&nr);
}

static void
strange_messages_are_refused(void)
{
	on_node(strange);
}

/* ---- what an operator sees ---- */

static struct cl_txns
listed(uint8_t all)
{
	struct cl_txns_get get = {.all = all};
	struct cl_txns out;

	st_facts_txns(nr.node, nr.r.arena, &get, &out);
	CHECK(!out.more);
	return out;
}

static struct cl_locks
locked_keys(const struct cl_table *t)
{
	struct cl_locks_get get = {.table = t->id};
	struct cl_locks out;

	st_facts_locks(nr.node, nr.r.arena, &get, &out);
	CHECK(!out.more);
	return out;
}

struct waiter {
	const struct cl_table *t;
	uint8_t outcome;
};

static void
waiter_fiber(void *arg)
{
	struct waiter *w = arg;

	w->outcome = NR_DO(&nr, .table = w->t, .id = 1, .v = "later");
}

static void
seen(struct rig *r)
{
	struct waiter w = {.outcome = 0};
	const struct cl_table *t;
	struct cl_txns txns;
	struct cl_locks locks;
	struct txn x;

	nr_node(&nr);
	t = w.t = nr_table(&nr, "t");
	CHECK(listed(1).n_txns == 0 && locked_keys(t).n_locks == 0);
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 1, "new", 0) == CL_APPLIED);
	fiber_spawn(r->world, "waiter", FIBER_STACK_NODE, waiter_fiber, &w);
	rig_sleep(r, 10 * MS);
	txns = listed(0);
	MUST(txns.n_txns == 1);
	CHECK(txns.txns[0].state == CL_TXN_PREPARED);
	CHECK(txns.txns[0].txn_stamp == x.opened.stamp);
	CHECK(txns.txns[0].age == x.opened.stamp && txns.txns[0].keys == 1);
	CHECK(txns.txns[0].bytes > 0 && txns.txns[0].waiting == 1);
	locks = locked_keys(t);
	MUST(locks.n_locks == 1);
	CHECK(locks.locks[0].exclusive == 1 && locks.locks[0].shared == 0);
	CHECK(locks.locks[0].waiting == 1);
	CHECK(locks.locks[0].age == x.opened.stamp);
	st_facts_measure_txns(nr.node);
	CHECK(metric_total(M_NODE_PARTS) == 1);

	CHECK(commit(&x, 1) == CL_APPLIED);
	rig_sleep(r, 10 * SECOND);
	CHECK(w.outcome == CL_APPLIED);
	CHECK(listed(0).n_txns == 0 && locked_keys(t).n_locks == 0);
	txns = listed(1);
	MUST(txns.n_txns == 1);
	CHECK(txns.txns[0].state == CL_TXN_SETTLED);
	st_facts_measure_txns(nr.node);
	CHECK(metric_total(M_NODE_PARTS) == 0);
	CHECK(metric_total(M_NODE_UNSETTLED) == 0);
	nr_node_stop(&nr);
}

static void
what_is_prepared_is_listed_until_it_is_settled(void)
{
	on_node(seen);
}

/* Nobody ends it: whoever asks later finds that its time is over. */
static void
orphaned(struct rig *r)
{
	uint64_t orphans = metric_total(M_NODE_TXN_ORPHANED);
	uint64_t stale = metric_total(M_NODE_FK_STALE);
	const struct cl_table *t;
	struct txn x;

	nr_node(&nr);
	t = nr_table(&nr, "t");
	x = open_at(t, 1);
	CHECK(prepare(&x, 1, 2, NULL, 0) == CL_APPLIED);
	rig_sleep(r, 2 * SECOND);
	CHECK(listed(0).n_txns == 1 && locked_keys(t).n_locks == 1);
	rig_sleep(r, 20 * SECOND);
	CHECK(listed(0).txns[0].state == CL_TXN_ABORTED);
	CHECK(listed(0).n_txns == 1 && locked_keys(t).n_locks == 0);
	CHECK(metric_total(M_NODE_TXN_ORPHANED) == orphans + 1);
	CHECK(metric_total(M_NODE_FK_STALE) == stale + 1);
	nr_node_stop(&nr);
}

static void
what_nobody_ends_is_given_up_and_counted(void)
{
	on_node(orphaned);
}

CU_MAIN("staged",
    {"parts_of_all_groups_are_committed_together",
	parts_of_all_groups_are_committed_together},
    {"a_later_part_may_write_the_same_row",
	a_later_part_may_write_the_same_row},
    {"a_locked_row_is_read_but_not_changed",
	a_locked_row_is_read_but_not_changed},
    {"what_is_over_is_not_committed", what_is_over_is_not_committed},
    {"a_large_share_of_one_group_is_resolved_in_steps",
	a_large_share_of_one_group_is_resolved_in_steps},
    {"a_part_in_the_coordinator_group_extends_the_deadline",
	a_part_in_the_coordinator_group_extends_the_deadline},
    {"readers_wait_neither_before_nor_after_the_decision",
	readers_wait_neither_before_nor_after_the_decision},
    {"a_pushable_part_stays_in_the_log_unless_it_is_stuck",
	a_pushable_part_stays_in_the_log_unless_it_is_stuck},
    {"strange_messages_are_refused", strange_messages_are_refused},
    {"what_is_prepared_is_listed_until_it_is_settled",
	what_is_prepared_is_listed_until_it_is_settled},
    {"what_nobody_ends_is_given_up_and_counted",
	what_nobody_ends_is_given_up_and_counted},
    {"an_announcement_waits_for_the_parts_that_it_names",
	an_announcement_waits_for_the_parts_that_it_names})
