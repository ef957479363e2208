/* Transactions over several groups at one node: what the coordinator answers,
 * what participants take and refuse, who waits, and what a crash leaves. */
#include "storage/txn/coordinate.h"

#include <stdio.h>

#include "base/metrics.h"
#include "regress/lib/cu.h"
#include "storage/raft/elect.h"
#include "storage/raft/load.h"
#include "storage/state/txns.h"
#include "storage/t/node_rig.h"
#include "storage/txn/decide.h"
#include "storage/txn/prepare.h"
#include "storage/txn/reach.h"
#include "storage/txn/settle.h"

#define SLOTS  8
#define MS     1000u
#define SECOND (1000u * MS)

static struct node_rig nr;

static void
on_node(void (*fn)(struct rig *r))
{
	nr_run(&nr, SLOTS, fn);
}

/* ---- messages ---- */

struct row {
	int64_t id;
	const char *v; /* NULL: only a condition */
	uint8_t cond;
	uint64_t arg;
};

/* One part for each row: their slots differ. */
static struct cl_commit
commit_of(const struct cl_table *t, const struct row *rows, uint32_t n)
{
	struct arena *a = nr.r.arena;
	struct cl_commit m = {.session = str_of(nr.session, 16),
	    .sequence = ++nr.sequence,
	    .send = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(10000)};

	m.age = st_now(nr.node) + nr.sequence;
	m.parts = NEW_N(a, struct cl_part_head, n);
	m.conds = NEW_N(a, struct cl_cond, n);
	m.writes = NEW_N(a, struct cl_write, n);
	m.n_parts = n;
	for (uint32_t i = 0; i < n; i++) {
		struct cl_part_head *h = &m.parts[i];
		struct str key = nr_key(&nr, t, rows[i].id, &h->slot);

		h->placement = CL_PLACEMENT_DEFAULT;
		h->epoch = 1;
		if (rows[i].cond) {
			m.conds[m.n_conds++] =
			    (struct cl_cond){rows[i].cond, key, rows[i].arg};
			h->conds = 1;
		}
		if (rows[i].v) {
			m.writes[m.n_writes++] = (struct cl_write){CL_WRITE_PUT,
			    key, nr_row(&nr, t, rows[i].id, rows[i].v, 1)};
			h->writes = 1;
		}
	}
	return m;
}

static uint8_t
commit(const struct cl_commit *m, struct cl_proposed *out)
{
	struct err *e = st_commit(nr.node, nr.r.arena, m, 0, out);

	if (e)
		fprintf(stderr, "%s\n", e->message);
	MUST(e == NULL);
	return out->outcome;
}

/* Ids of `n` rows whose slots differ. */
static void
pick_ids(const struct cl_table *t, int64_t *ids, uint32_t n)
{
	uint16_t slots[SLOTS];
	uint32_t have = 0;

	for (int64_t id = 1; have < n; id++) {
		uint32_t i = 0;
		uint16_t slot;

		nr_key(&nr, t, id, &slot);
		while (i < have && slots[i] != slot)
			i++;
		if (i < have)
			continue;
		slots[have] = slot;
		ids[have++] = id;
	}
}

static struct st_group *
group_of(const struct cl_table *t, int64_t id)
{
	uint16_t slot;

	nr_key(&nr, t, id, &slot);
	return st_group_find(nr.node, CL_PLACEMENT_DEFAULT, slot);
}

/* What a coordinator in the group of the second row, at a ballot that is no
 * more, would send for the first row. */
static struct cl_prepare
prepare_of(const struct cl_table *t, const int64_t *ids, const char *v)
{
	struct cl_prepare m = {.placement = CL_PLACEMENT_DEFAULT,
	    .epoch = 1,
	    .txn_placement = CL_PLACEMENT_DEFAULT,
	    .txn_epoch = 1,
	    .txn_stamp = st_now(nr.node),
	    .txn_member = 77,
	    .part = 1,
	    .age = st_now(nr.node),
	    .round = 1,
	    .member = 77,
	    .incarnation = 1,
	    .deadline = st_now(nr.node) + CL_STAMP_OF_MS(2000)};
	struct cl_write *w = NEW(nr.r.arena, struct cl_write);

	nr_key(&nr, t, ids[1], &m.txn_slot);
	w->kind = CL_WRITE_PUT;
	w->key = nr_key(&nr, t, ids[0], &m.slot);
	w->value = nr_row(&nr, t, ids[0], v, 1);
	m.writes = w;
	m.n_writes = 1;
	return m;
}

static uint8_t
prepare(const struct cl_prepare *m, struct cl_proposed *out)
{
	struct err *e = st_prepare_serve(nr.node, nr.r.arena, m, 0, out);

	MUST(e == NULL);
	return out->outcome;
}

static void
resolve(const struct cl_prepare *p, uint8_t outcome)
{
	struct cl_resolve m = {.placement = p->placement,
	    .slot = p->slot,
	    .epoch = p->epoch,
	    .txn_placement = p->txn_placement,
	    .txn_slot = p->txn_slot,
	    .txn_epoch = p->txn_epoch,
	    .txn_stamp = p->txn_stamp,
	    .txn_member = p->txn_member,
	    .outcome = outcome,
	    .deadline = p->deadline};
	struct cl_resolved out;

	st_resolve_serve(nr.node, &m, 0, &out);
	CHECK(out.reason == 0);
}

/* ---- commits ---- */

static void
all_or_nothing(struct rig *r)
{
	struct cl_proposed out, again;
	const struct cl_table *t;
	struct cl_commit m;
	int64_t ids[3];

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 3);
	m = commit_of(t,
	    (struct row[]){{ids[0], "a", CL_COND_ABSENT, 0},
		{ids[1], "b", CL_COND_ABSENT, 0}, {ids[2], "c", 0, 0}},
	    3);
	CHECK(commit(&m, &out) == CL_APPLIED);
	for (int i = 0; i < 3; i++)
		CHECK_STR(nr_get(&nr, t, ids[i]),
		    ((const char *[]){"a", "b", "c"})[i]);
	/* Sent again: the same answer, once done. */
	m.send = 2;
	CHECK(commit(&m, &again) == CL_APPLIED && again.stamp >= out.stamp);
	/* A false condition at a participant, then at the coordinator. */
	for (int i = 0; i < 2; i++) {
		struct row rows[2] = {{ids[0], "x", 0, 0}, {ids[1], "y", 0, 0}};

		rows[i].cond = CL_COND_ABSENT;
		m = commit_of(t, rows, 2);
		CHECK(commit(&m, &out) == CL_FALSE);
		CHECK(out.failed == 0 && out.n_rows == 1);
		m.send = 2;
		CHECK(commit(&m, &out) == CL_FALSE);
		CHECK_STR(nr_get(&nr, t, ids[0]), "a");
		CHECK_STR(nr_get(&nr, t, ids[1]), "b");
	}
	nr_node_stop(&nr);
}

static void
a_commit_is_all_or_nothing(void)
{
	on_node(all_or_nothing);
}

/* What rows in every group take until the answer, and in all. */
static void
rounds(struct rig *r, bool parallel)
{
	struct row rows[SLOTS] = {0};
	uint64_t entries, flushes;
	struct cl_proposed out;
	const struct cl_table *t;
	struct cl_commit m;
	int64_t ids[SLOTS];

	nr.conf.parallel_commit = parallel;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, SLOTS);
	for (int i = 0; i < SLOTS; i++) {
		rows[i] = (struct row){ids[i], "a", 0, 0};
		/* So that somebody leads it. */
		CHECK(NR_DO(&nr, .table = t, .id = ids[i], .v = "b") ==
		      CL_APPLIED);
	}
	rig_sleep(r, SECOND);
	m = commit_of(t, rows, SLOTS);
	entries = metric_total(M_NODE_ENTRIES);
	flushes = metric_total(M_NODE_FLUSHES);
	CHECK(commit(&m, &out) == CL_APPLIED);
	/* Prepare in each group but the one that decides, whose rows are in the
	 * decision; and a flush for each of the two steps. A parallel commit
	 * has one step, and a Prepare in every group. */
	CHECK(metric_total(M_NODE_ENTRIES) - entries == SLOTS);
	CHECK(metric_total(M_NODE_FLUSHES) - flushes == (parallel ? 1 : 2));
	rig_sleep(r, 5 * SECOND);
	/* Resolve in each of them, and one that says so to the members; they
	 * share flushes, too. */
	CHECK(metric_total(M_NODE_ENTRIES) - entries == 2u * SLOTS + parallel);
	CHECK(metric_total(M_NODE_FLUSHES) - flushes < SLOTS);
	nr_node_stop(&nr);
}

static void
two_rounds(struct rig *r)
{
	rounds(r, false);
}

static void
one_round(struct rig *r)
{
	rounds(r, true);
}

static void
a_commit_is_one_entry_per_group_and_two_flushes(void)
{
	on_node(two_rounds);
}

static void
a_parallel_commit_waits_for_one_flush(void)
{
	on_node(one_round);
}

static void
strange(struct rig *r)
{
	struct cl_proposed out;
	const struct cl_table *t;
	struct cl_commit m;
	int64_t ids[2];

	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	m = commit_of(
	    t, (struct row[]){{ids[0], "a", 0, 0}, {ids[1], "b", 0, 0}}, 2);
	m.parts[1].slot = m.parts[0].slot;
	CHECK(st_commit(nr.node, r->arena, &m, 0, &out) != NULL);
	m = commit_of(
	    t, (struct row[]){{ids[0], "a", 0, 0}, {ids[1], "b", 0, 0}}, 2);
	m.parts[1].writes = 2;
	CHECK(st_commit(nr.node, r->arena, &m, 0, &out) != NULL);
	m.parts[1].writes = 0;
	CHECK(st_commit(nr.node, r->arena, &m, 0, &out) != NULL);
	m.n_parts = 0;
	CHECK(st_commit(nr.node, r->arena, &m, 0, &out) != NULL);
	nr_node_stop(&nr);
}

static void
a_message_whose_parts_do_not_fit_is_malformed(void)
{
	on_node(strange);
}

/* ---- participants ---- */

static void
late_parts(struct rig *r)
{
	struct cl_proposed out;
	const struct cl_table *t;
	struct cl_prepare m;
	int64_t ids[2];

	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	m = prepare_of(t, ids, "late");
	resolve(&m, CL_ABORT);
	CHECK(prepare(&m, &out) == CL_REFUSED);
	/* After its deadline the id is forgotten, and it is too late anyway. */
	m = prepare_of(t, ids, "late");
	rig_sleep(r, 3 * SECOND);
	CHECK(prepare(&m, &out) == CL_REFUSED);
	CHECK(out.reason == CL_REFUSE_DEADLINE);
	CHECK(nr_get(&nr, t, ids[0]) == NULL);
	/* Twice is once. */
	m = prepare_of(t, ids, "once");
	CHECK(prepare(&m, &out) == CL_APPLIED);
	CHECK(prepare(&m, &out) == CL_APPLIED);
	resolve(&m, CL_COMMIT);
	resolve(&m, CL_COMMIT);
	CHECK_STR(nr_get(&nr, t, ids[0]), "once");
	nr_node_stop(&nr);
}

static void
late_and_repeated_parts_do_nothing(void)
{
	on_node(late_parts);
}

static uint64_t
slow_flush(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	(void)lane;
	return step == ENGINE_MEM_FLUSH ? 50 * MS : 0;
}

struct preparer {
	struct cl_prepare m;
	struct cl_proposed out;
	bool done;
};

static void
preparer_fiber(void *arg)
{
	struct preparer *p = arg;

	(void)prepare(&p->m, &p->out);
	p->done = true;
}

static void
writer_fiber(void *arg)
{
	struct preparer *p = arg;

	nr_do(&nr,
	    &(struct nr_op){
		.table = cl_catalog_table(nr.node->catalog.snap, p->m.part),
		.id = (int64_t)p->m.age,
		.v = "first"},
	    &p->out);
	p->done = true;
}

/* By the stamps its deadline passes while it waits for a lock. */
static void
queued(struct rig *r)
{
	struct preparer a = {0}, b = {0};
	const struct cl_table *t;
	int64_t ids[2];

	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	NR_DO(&nr, .table = t, .id = ids[0], .v = "none");
	a.m.part = t->id;
	a.m.age = (uint64_t)ids[0];
	b.m = prepare_of(t, ids, "second");
	nr.r.hooks.delay_us = slow_flush;
	fiber_spawn(r->world, "first", FIBER_STACK_GATEWAY, writer_fiber, &a);
	fiber_spawn(
	    r->world, "second", FIBER_STACK_GATEWAY, preparer_fiber, &b);
	rig_sleep(r, 10 * MS);
	CHECK(!a.done && !b.done);
	nr_step_time(&nr, 4 * SECOND);
	while (!a.done || !b.done)
		rig_sleep(r, MS);
	CHECK(a.out.outcome == CL_APPLIED);
	CHECK(b.out.outcome == CL_REFUSED);
	CHECK(b.out.reason == CL_REFUSE_DEADLINE);
	nr_node_stop(&nr);
}

static void
a_part_is_not_appended_after_its_deadline(void)
{
	nr_start(&nr, RIG_MEM, SLOTS);
	nr.r.hooks.delay_us = slow_flush;
	rig_run(&nr.r, queued);
	nr_stop(&nr);
}

/* ---- who waits ---- */

struct reader {
	const struct cl_table *table;
	int64_t id;
	const char *v;
	bool done;
};

static void
reader_fiber(void *arg)
{
	struct reader *x = arg;

	x->v = nr_get(&nr, x->table, x->id);
	x->done = true;
}

/* Its coordinator is gone: who reads asks, and the group that decides gives it
 * up by an entry. */
static void
asking(struct rig *r)
{
	struct cl_proposed out;
	const struct cl_table *t;
	struct reader x = {0};
	struct cl_prepare m;
	const struct st_tx *tx;
	struct st_txn txn;
	int64_t ids[2];

	nr_node(&nr);
	x.table = t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	x.id = ids[0];
	NR_DO(&nr, .table = t, .id = ids[0], .v = "old");
	m = prepare_of(t, ids, "new");
	CHECK(prepare(&m, &out) == CL_APPLIED);
	fiber_spawn(r->world, "reader", FIBER_STACK_GATEWAY, reader_fiber, &x);
	rig_sleep(r, 10 * MS);
	CHECK(!x.done);
	rig_sleep(r, SECOND);
	MUST(x.done);
	CHECK_STR(x.v, "old");
	txn = ST_MSG_TXN(&m);
	tx = st_txns_find(group_of(t, ids[1])->txns, &txn);
	MUST(tx != NULL && tx->decision != NULL);
	CHECK(tx->decision->outcome == CL_ABORT);
	/* What comes now is too late. */
	CHECK(prepare(&m, &out) == CL_REFUSED);
	nr_node_stop(&nr);
}

static void
a_reader_asks_what_became_of_a_prepared_row(void)
{
	on_node(asking);
}

static void
waiting(struct rig *r)
{
	struct cl_proposed out;
	const struct cl_table *t;
	struct reader x = {0};
	struct cl_prepare m, older, younger;
	int64_t ids[2];

	nr_node(&nr);
	x.table = t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	x.id = ids[0];
	m = prepare_of(t, ids, "new");
	CHECK(prepare(&m, &out) == CL_APPLIED);
	/* A younger transaction gives way. */
	younger = prepare_of(t, ids, "younger");
	younger.txn_stamp++;
	younger.age = m.age + 1;
	CHECK(prepare(&younger, &out) == CL_REFUSED);
	CHECK(out.reason == CL_REFUSE_BUSY);
	fiber_spawn(r->world, "reader", FIBER_STACK_GATEWAY, reader_fiber, &x);
	rig_sleep(r, MS);
	CHECK(!x.done);
	resolve(&m, CL_COMMIT);
	rig_sleep(r, 10 * MS);
	CHECK(x.done);
	CHECK_STR(x.v, "new");
	/* Nothing is in the way any more. */
	older = prepare_of(t, ids, "older");
	older.txn_stamp += 2;
	CHECK(prepare(&older, &out) == CL_APPLIED);
	resolve(&older, CL_ABORT);
	CHECK_STR(nr_get(&nr, t, ids[0]), "new");
	nr_node_stop(&nr);
}

static void
a_reader_waits_and_a_younger_transaction_does_not(void)
{
	on_node(waiting);
}

static void
record_beside_part(struct rig *r)
{
	const struct cl_table *t;
	struct cl_proposed out;
	struct cl_prepare part;
	struct cl_commit m;
	int64_t ids[2];

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	part = prepare_of(t, ids, "part");
	part.txn_slot = part.slot;
	part.txn_member |= CL_TXN_OF_GATEWAY;
	CHECK(prepare(&part, &out) == CL_APPLIED);
	m = commit_of(t, (struct row[]){{.id = ids[0]}, {.id = ids[1]}}, 2);
	m.txn_stamp = part.txn_stamp;
	m.txn_member = part.txn_member;
	CHECK(commit(&m, &out) == CL_REFUSED && out.reason == CL_REFUSE_BUSY);
	resolve(&part, CL_ABORT);
	nr_node_stop(&nr);
}

static void
a_commit_record_is_refused_if_its_transaction_has_a_part(void)
{
	on_node(record_beside_part);
}

/* ---- after a crash ---- */

static struct cl_prepare left;
static int64_t left_ids[2];

static void
before_crash(struct rig *r)
{
	struct cl_proposed out;
	const struct cl_table *t;

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, left_ids, 2);
	left = prepare_of(t, left_ids, "kept");
	CHECK(prepare(&left, &out) == CL_APPLIED);
}

static void
after_crash(struct rig *r)
{
	const struct cl_object *o;
	const struct cl_table *t;
	struct st_group *g;
	struct str key;
	uint16_t slot;

	nr_node(&nr);
	o = cl_find_relation(nr.node->catalog.snap, CL_SCHEMA_PUBLIC, STR("t"));
	MUST(o != NULL);
	t = &o->u.table;
	/* A write elsewhere in the group: it is led, and its locks are there.
	 */
	key = nr_key(&nr, t, left_ids[0], &slot);
	for (int64_t id = left_ids[0] + 1;; id++) {
		uint16_t other;

		nr_key(&nr, t, id, &other);
		if (other != slot)
			continue;
		CHECK(NR_DO(&nr, .table = t, .id = id, .v = "other") ==
		      CL_APPLIED);
		break;
	}
	g = group_of(t, left_ids[0]);
	CHECK(st_locks_prepared(&g->locks, key) != NULL);
	left.placement = CL_PLACEMENT_DEFAULT;
	resolve(&left, CL_COMMIT);
	CHECK_STR(nr_get(&nr, t, left_ids[0]), "kept");
	CHECK(g->locks.n_reqs == 0);
	(void)r;
	nr_node_stop(&nr);
}

static void
prepared_parts_and_their_locks_outlive_a_crash(void)
{
	nr_start(&nr, RIG_MEM, SLOTS);
	rig_run(&nr.r, before_crash);
	rig_crash(&nr.r, 1);
	rig_run(&nr.r, after_crash);
	nr_stop(&nr);
}

static void
resolve_without_timestamp(struct rig *r)
{
	const struct cl_table *t;
	struct cl_proposed out;
	struct cl_prepare m;
	cl_stamp prepared;
	int64_t ids[2];

	(void)r;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	m = prepare_of(t, ids, "old");
	MUST(prepare(&m, &out) == CL_APPLIED);
	prepared = group_of(t, ids[0])->last_stamp;
	resolve(&m, CL_COMMIT);
	CHECK(NR_DO(&nr, .table = t, .id = ids[0], .v = "new",
		  .cond = CL_COND_STAMP, .arg = prepared) == CL_APPLIED);
	nr_node_stop(&nr);
}

/* Otherwise a snapshot between the two entries would miss the row. */
static void
a_commit_without_a_timestamp_gets_that_of_its_part(void)
{
	nr_start(&nr, RIG_MEM, SLOTS);
	rig_run(&nr.r, resolve_without_timestamp);
	nr_stop(&nr);
}

/* ---- tables that leave ---- */

static void
depose(void *group)
{
	st_group_step_down(group);
}

/* Who hears that the table has left runs its statement again: only a leader
 * that knows what became of all earlier sends may say so. */
static void
leaving(struct rig *r)
{
	struct st_entry close = st_entry_close(0);
	const struct cl_table *t;
	struct st_pending *closed;
	struct cl_proposed out;
	struct cl_commit m;
	struct row rows[2];
	int64_t ids[2];

	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	for (int i = 0; i < 2; i++) {
		rows[i] = (struct row){.id = ids[i], .v = "a"};
		CHECK(NR_DO(&nr, .table = t, .id = ids[i], .v = "") ==
		      CL_APPLIED);
	}
	close.table = t->id;
	closed = st_propose_begin(group_of(t, ids[1]), &close);
	m = commit_of(t, &rows[1], 1);
	CHECK(commit(&m, &out) == CL_REFUSED && out.reason != CL_REFUSE_LEFT);
	MUST(closed && st_pending_wait(closed) == ST_APPLIED);
	CHECK(commit(&m, &out) == CL_REFUSED && out.reason == CL_REFUSE_LEFT);
	/* A coordinator hears it from a participant. */
	m = commit_of(t, rows, 2);
	CHECK(commit(&m, &out) == CL_REFUSED && out.reason == CL_REFUSE_LEFT);
	fiber_spawn(
	    r->world, "depose", FIBER_STACK_NODE, depose, group_of(t, ids[0]));
	CHECK(commit(&m, &out) == CL_UNKNOWN);
	/* Without a commit record, no later leader can commit it. */
	nr.node->conf.parallel_commit = false;
	m = commit_of(t, rows, 2);
	CHECK(commit(&m, &out) == CL_REFUSED && out.reason == CL_REFUSE_LEFT);
	fiber_spawn(
	    r->world, "depose", FIBER_STACK_NODE, depose, group_of(t, ids[0]));
	CHECK(commit(&m, &out) == CL_REFUSED && out.reason == CL_REFUSE_LEADER);
	nr_node_stop(&nr);
}

static void
that_a_table_has_left_is_said_by_who_knows(void)
{
	on_node(leaving);
}

/* ---- placements that are retired ---- */

#define RETIRED (CL_PLACEMENT_DEFAULT + 1)

static struct st_gid retired_gid = {.placement = RETIRED, .epoch = 1};

static void
before_retiring(struct rig *r)
{
	const struct cl_table *t;
	struct cl_prepare m, late;
	struct cl_proposed out;
	struct st_refusal why;
	struct st_group *g;
	uint32_t dropped;
	int64_t ids[3];

	nr_node(&nr);
	t = nr_table(&nr, "t");
	dropped = nr_table(&nr, "dropped")->id;
	nr_table_left(&nr, dropped);
	pick_ids(t, ids, 3);
	m = prepare_of(t, ids, "kept");
	retired_gid.slot = m.txn_slot;
	g = st_group_lead(nr.node, retired_gid, 0, WORLD_FOREVER, &why);
	MUST(g != NULL);
	m.txn_placement = RETIRED;
	m.round = g->raft->term.round;
	m.member = g->raft->term.member;
	m.deadline += CL_STAMP_OF_MS(50000);
	CHECK(prepare(&m, &out) == CL_APPLIED);
	nr_drop_table(&nr, dropped);
	rig_sleep(r, 30 * SECOND);
	CHECK(!cl_placement_gone(nr.node->catalog.snap, RETIRED));
	late = prepare_of(t, ids + 1, "late");
	late.txn_placement = RETIRED;
	CHECK(prepare(&late, &out) == CL_REFUSED);
	resolve(&m, CL_COMMIT);
	rig_sleep(r, 30 * SECOND);
	CHECK(cl_placement_gone(nr.node->catalog.snap, RETIRED));
	CHECK_STR(nr_get(&nr, t, ids[0]), "kept");
	engine_sync(nr.node->engine);
}

/* As a process would that has yet to hear that it is gone. */
static void
after_retiring(struct rig *r)
{
	struct st_group *g;

	(void)r;
	nr_node(&nr);
	g = st_group_make(nr.node, retired_gid);
	st_group_load(g);
	CHECK(!st_group_loaded(g));
	nr_node_stop(&nr);
}

static void
a_group_stays_until_no_part_needs_it_and_is_gone_for_good(void)
{
	nr_start(&nr, RIG_MEM, SLOTS);
	rig_run(&nr.r, before_retiring);
	rig_crash(&nr.r, 1);
	rig_run(&nr.r, after_retiring);
	nr_stop(&nr);
}

/* ---- what became of them ---- */

/* Rows that say how a transaction ended; as old ones of other tables stay. */
static void
growing_old(struct rig *r)
{
	const struct cl_table *t;
	struct cl_table outcomes;
	uint64_t rows, bytes;

	nr.conf.txn_retention_us = 60 * SECOND;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	outcomes = *t;
	outcomes.id = CL_TABLE_OUTCOMES;
	CHECK(NR_DO(&nr, .table = t, .id = 1, .v = "row") == CL_APPLIED);
	/* More in each slot than one entry deletes. */
	for (int64_t id = -1500 * SLOTS; id <= 1; id++)
		MUST(NR_DO(&nr, .table = &outcomes, .id = id, .v = "old",
			 .answered = nr.sequence) == CL_APPLIED);
	rig_sleep(r, 40 * SECOND);
	CHECK(NR_DO(&nr, .table = &outcomes, .id = 2, .v = "young") ==
	      CL_APPLIED);
	CHECK_STR(nr_get(&nr, &outcomes, 1), "old");
	rig_sleep(r, 27 * SECOND);
	CHECK(nr_counts(&nr, outcomes.id, &rows, &bytes) && rows == 1);
	CHECK_STR(nr_get(&nr, &outcomes, 2), "young");
	CHECK_STR(nr_get(&nr, t, 1), "row");
	nr_node_stop(&nr);
}

static void
outcomes_are_kept_as_long_as_configured(void)
{
	on_node(growing_old);
}

/* More in one group than one entry settles, between two sweeps. */
static void
many_decided(struct rig *r)
{
	const struct cl_table *t;
	const struct st_txns *decided;
	int64_t ids[2];

	nr.conf.sweep_interval_us = 100 * SECOND;
	nr_node(&nr);
	t = nr_table(&nr, "t");
	pick_ids(t, ids, 2);
	for (int i = 0; i < 3000; i++) {
		struct cl_commit m = commit_of(t,
		    (struct row[]){{ids[0], "a", 0, 0}, {ids[1], "b", 0, 0}},
		    2);
		struct cl_proposed out;

		m.answered = m.sequence;
		MUST(commit(&m, &out) == CL_APPLIED);
		rig_sleep(r, MS);
	}
	decided = group_of(t, ids[0])->txns;
	CHECK(st_txns_n_unsettled(decided) == 3000);
	rig_sleep(r, 100 * SECOND);
	CHECK(list_empty(st_txns_decisions(decided)));
	CHECK(!st_txns_next_forget(group_of(t, ids[1])->txns));
	nr_node_stop(&nr);
}

static void
one_sweep_forgets_all_that_was_carried_out(void)
{
	on_node(many_decided);
}

CU_MAIN("commit",
    {"one_sweep_forgets_all_that_was_carried_out",
	one_sweep_forgets_all_that_was_carried_out},
    {"a_commit_is_all_or_nothing", a_commit_is_all_or_nothing},
    {"a_parallel_commit_waits_for_one_flush",
	a_parallel_commit_waits_for_one_flush},
    {"a_commit_is_one_entry_per_group_and_two_flushes",
	a_commit_is_one_entry_per_group_and_two_flushes},
    {"a_message_whose_parts_do_not_fit_is_malformed",
	a_message_whose_parts_do_not_fit_is_malformed},
    {"late_and_repeated_parts_do_nothing", late_and_repeated_parts_do_nothing},
    {"a_part_is_not_appended_after_its_deadline",
	a_part_is_not_appended_after_its_deadline},
    {"a_reader_asks_what_became_of_a_prepared_row",
	a_reader_asks_what_became_of_a_prepared_row},
    {"a_reader_waits_and_a_younger_transaction_does_not",
	a_reader_waits_and_a_younger_transaction_does_not},
    {"a_commit_record_is_refused_if_its_transaction_has_a_part",
	a_commit_record_is_refused_if_its_transaction_has_a_part},
    {"prepared_parts_and_their_locks_outlive_a_crash",
	prepared_parts_and_their_locks_outlive_a_crash},
    {"a_commit_without_a_timestamp_gets_that_of_its_part",
	a_commit_without_a_timestamp_gets_that_of_its_part},
    {"that_a_table_has_left_is_said_by_who_knows",
	that_a_table_has_left_is_said_by_who_knows},
    {"a_group_stays_until_no_part_needs_it_and_is_gone_for_good",
	a_group_stays_until_no_part_needs_it_and_is_gone_for_good},
    {"outcomes_are_kept_as_long_as_configured",
	outcomes_are_kept_as_long_as_configured})
