/* A write set of several groups, sent to nodes that lose answers, refuse, and
 * lead or not. */
#include "gateway/kv/transact.h"

#include "expr/table.h"
#include "gateway/kv/staged.h"
#include "gateway/t/bench_world.h"
#include "regress/lib/cu.h"

#define MS    1000u
#define PARTS 3

static void
hurried(struct bench *b)
{
	b->conf.answer_us = 50 * MS;
	b->conf.peer.backoff_min_us = 20 * MS;
	b->conf.peer.backoff_max_us = 40 * MS;
}

/* Inserts `id` and others whose slots differ from its. */
static struct gw_transact
commit_of(struct bench *b, const struct cl_table *t, int64_t id)
{
	struct gw_part *parts = NEW_N(b->arena, struct gw_part, PARTS);
	struct gw_transact c = {.parts = parts};

	for (; c.n_parts < PARTS; id++) {
		struct gw_part *p = &parts[c.n_parts];
		struct val vals[2] = {
		    val_int(EX_INT8, id), val_str(EX_TEXT, STR("row"))};
		struct str pk = bench_key(b, t, id);
		struct gw_route to;
		struct buf key, value;
		bool taken = false;

		MUST(gw_route_row(b->stmt.catalog, t, pk, &to));
		for (uint32_t i = 0; i < c.n_parts; i++)
			taken |= parts[i].slot == to.slot;
		if (taken)
			continue;
		buf_init(&key, b->arena);
		buf_init(&value, b->arena);
		ex_table_row_key(&key, t, to.key_slot, pk);
		MUST(!ex_table_row(b->arena, t, vals, 1u << 20, &value));
		p->placement = to.placement;
		p->slot = to.slot;
		p->conds = NEW(b->arena, struct cl_cond);
		p->conds[p->n_conds++] =
		    (struct cl_cond){CL_COND_ABSENT, buf_view(&key), 0};
		p->writes = NEW(b->arena, struct cl_write);
		p->writes[p->n_writes++] = (struct cl_write){
		    CL_WRITE_PUT, buf_view(&key), buf_view(&value)};
		c.n_parts++;
	}
	return c;
}

static size_t
rows_of(const struct bench *b, const struct cl_table *t)
{
	size_t n = 0;

	for (size_t i = 0; i < b->store.n_rows; i++) {
		uint32_t table;
		uint16_t slot;
		struct str rest;

		n += cl_key_split(b->store.rows[i].key, &table, &slot, &rest) &&
		     table == t->id;
	}
	return n;
}

static void
plain_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct gw_transact c = commit_of(b, t, 0);
	uint64_t sequence = b->ops.sequence;
	int proposed = b->store.nodes[0]->n_proposed;

	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && !c.err);
	CHECK(rows_of(b, t) == PARTS && b->ops.sequence == sequence + 1);
	CHECK(b->store.nodes[0]->last_age > 0);
	/* One message, to the group that decides. */
	CHECK(b->store.nodes[0]->n_proposed == proposed + 1);
	CHECK(b->store.nodes[0]->n_prepared == 0);
	/* The same keys again. */
	c = commit_of(b, t, 0);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_FALSE);
	CHECK(c.answer && c.answer->n_rows == PARTS);
	CHECK(rows_of(b, t) == PARTS);
}

static void
it_is_applied_or_false(void)
{
	bench_run(1, hurried, plain_body);
}

static void
lost_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct gw_transact c = commit_of(b, t, 0);
	struct fake_node *n = b->store.nodes[0];

	n->lose_answers = 2;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED);
	CHECK(n->last_send == 3 && rows_of(b, t) == PARTS);
	n->cut_answers = 1;
	c = commit_of(b, t, 100);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED);
	CHECK(n->last_send == 2 && rows_of(b, t) == 2 * PARTS);
}

static void
a_lost_answer_is_asked_for_again(void)
{
	bench_run(1, hurried, lost_body);
}

static void
refused_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct gw_transact c;
	struct fake_node *n = b->store.nodes[0];

	n->refuse = 10000;
	n->reason = CL_REFUSE_BUSY;
	/* On a busy machine a send may be out at the deadline: nobody knows
	 * what becomes of that. */
	for (int tries = 0; tries < 10; tries++) {
		bench_stmt(b, 300 * MS);
		c = commit_of(b, t, 0);
		gw_transact_run(&b->stmt, b->arena, &c);
		if (c.outcome != GW_END_LOST)
			break;
	}
	CHECK(c.outcome == GW_END_FAILED && c.err != NULL);
	CHECK(rows_of(b, t) == 0);
	/* A while later it is taken. */
	bench_stmt(b, 2000 * MS);
	n->refuse = 2;
	c = commit_of(b, t, 0);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED);
}

static void
refused_to_the_end_is_failed(void)
{
	bench_run(1, hurried, refused_body);
}

static void
unknown_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct gw_transact c;

	bench_stmt(b, 300 * MS);
	b->store.nodes[0]->lose_answers = 1000;
	c = commit_of(b, t, 0);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_LOST);
	CHECK(err_is(c.err, ERRCODE_STATEMENT_COMPLETION_UNKNOWN));
	bench_stmt(b, 300 * MS);
	c = commit_of(b, t, 100);
	c.unknown_sqlstate = ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(err_is(c.err, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN));
}

static void
taken_and_never_answered_is_unknown(void)
{
	bench_run(1, hurried, unknown_body);
}

static void
leader_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct gw_transact c = commit_of(b, t, 0);

	for (int i = 0; i < FAKE_SLOTS; i++)
		b->store.led_by[i] = 2;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED);
	CHECK(b->store.nodes[1]->n_proposed >= 1);
	/* It loses the group while the transaction is under way. */
	b->store.nodes[1]->unknown = 1;
	c = commit_of(b, t, 100);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && rows_of(b, t) == 2 * PARTS);
}

static void
the_leader_is_found(void)
{
	bench_copies(3, 3, hurried, leader_body);
}

/* ---- from one path to the next ---- */

/* Leaves out the last part if *arg is true. */
static bool
without_last(void *arg, struct arena *a, struct gw_transact *out)
{
	(void)a;
	out->n_parts--;
	return *(const bool *)arg;
}

static enum cl_attempt_state
run_leased(struct bench *b, const struct cl_table *t, int64_t id, bool leased)
{
	struct gw_transact c = commit_of(b, t, id);
	uint64_t sequence = b->ops.sequence;

	c.without_leased = without_last;
	c.arg = &leased;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(b->ops.sequence == sequence + 1);
	CHECK(b->store.nodes[0]->n_opened == 0);
	return c.attempt.state;
}

static void
paths_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);

	CHECK(run_leased(b, t, 0, false) == CL_ATTEMPT_COMMITTED);
	CHECK(rows_of(b, t) == PARTS);
	CHECK(run_leased(b, t, 100, true) == CL_ATTEMPT_COMMITTED);
	CHECK(rows_of(b, t) == 2 * PARTS - 1);
	CHECK(run_leased(b, t, 100, true) == CL_ATTEMPT_FAILED);
	b->store.nodes[0]->lose_answers = 1000;
	CHECK(run_leased(b, t, 200, true) == CL_ATTEMPT_UNKNOWN);
}

static void
a_duplicate_or_an_unknown_outcome_takes_no_further_path(void)
{
	bench_run(1, NULL, paths_body);
}

/* ---- in stages ---- */

static void
in_stages(struct bench *b)
{
	hurried(b);
	b->conf.transact_bytes = 0;
	b->conf.proposal_bytes = 100;
	b->conf.staged_bytes = 1000;
}

/* Many rows of one group, sorted by key. */
static struct gw_transact
large_of(struct bench *b, const struct cl_table *t, uint32_t rows)
{
	struct gw_part *p = NEW(b->arena, struct gw_part);
	struct gw_transact c = {.parts = p, .n_parts = 1};
	struct buf key, value;
	struct gw_route to;

	p->conds = NEW_N(b->arena, struct cl_cond, rows + 1);
	p->writes = NEW_N(b->arena, struct cl_write, rows);
	buf_init(&key, b->arena);
	buf_be32(&key, t->id);
	p->conds[p->n_conds++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&key), t->version};
	for (int64_t id = 0; p->n_writes < rows; id++) {
		struct val vals[2] = {
		    val_int(EX_INT8, id), val_str(EX_TEXT, STR("row"))};
		struct str pk = bench_key(b, t, id);

		MUST(gw_route_row(b->stmt.catalog, t, pk, &to));
		if (to.slot)
			continue;
		p->placement = to.placement;
		buf_init(&key, b->arena);
		buf_init(&value, b->arena);
		ex_table_row_key(&key, t, to.key_slot, pk);
		MUST(!ex_table_row(b->arena, t, vals, 1u << 20, &value));
		p->conds[p->n_conds++] =
		    (struct cl_cond){CL_COND_ABSENT, buf_view(&key), 0};
		p->writes[p->n_writes++] = (struct cl_write){
		    CL_WRITE_PUT, buf_view(&key), buf_view(&value)};
	}
	return c;
}

static void
pieces_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct fake_node *n = b->store.nodes[0];
	struct gw_transact c = large_of(b, t, 60);
	uint64_t sequence = b->ops.sequence;

	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && !c.err);
	CHECK(rows_of(b, t) == 60 && b->ops.sequence == sequence + 1);
	CHECK(n->n_opened == 1 && n->n_prepared >= 30 && n->n_aborted == 0);
	CHECK(n->most_prepared >= 1 && n->most_prepared <= 3);
	/* The same keys again: one of them is told. */
	c = large_of(b, t, 60);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_FALSE);
	MUST(c.answer && c.answer->n_rows >= 1);
	CHECK(fake_find(&b->store, c.answer->rows[0].key) != NULL);
	CHECK(n->n_aborted == 1);
}

static void
a_large_one_goes_in_pieces(void)
{
	bench_run(1, in_stages, pieces_body);
}

/* Lets time pass, also for the timestamps of the nodes. */
static void
pass_seconds(struct bench *b, uint64_t seconds)
{
	struct world *w = b->worker->world;

	for (uint64_t i = 0; i < 10 * seconds; i++) {
		fiber_sleep(w, world_mono_us(w) + 100 * MS);
		b->store.stamp += CL_STAMP_OF_MS(100);
	}
	bench_stmt(b, 5000 * MS);
}

static void
slow_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct fake_node *n = b->store.nodes[0];
	struct gw_transact c = commit_of(b, t, 0);
	struct cl_attempt attempt = {.actor = CL_ACTOR_GATEWAY};
	struct gw_staged x = {
	    .stmt = &b->stmt, .attempt = &attempt, .arena = b->arena};
	cl_stamp first;

	MUST(gw_staged_open(&x, c.parts[0].placement, c.parts[0].slot) ==
	     GW_STAGED_DONE);
	first = x.id.opened.deadline;
	CHECK(gw_staged_prepare(&x, &c.parts[0], 1) == GW_STAGED_DONE);
	CHECK(n->n_prepared == 1 && x.id.opened.deadline == first);
	pass_seconds(b, 6);
	CHECK(gw_staged_prepare(&x, &c.parts[1], 1) == GW_STAGED_DONE);
	CHECK(n->n_prepared == 3);
	CHECK(x.id.opened.deadline > first + CL_STAMP_OF_MS(4000));
	/* The node accepts the extension, but the deadline has passed. */
	pass_seconds(b, 14);
	CHECK(gw_staged_prepare(&x, &c.parts[2], 1) == GW_STAGED_AGAIN);
	CHECK(n->n_aborted == 1 && rows_of(b, t) == 0);
}

static void
a_deadline_is_extended_only_before_it_passes(void)
{
	bench_run(1, in_stages, slow_body);
}

static void
busy_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct fake_node *n = b->store.nodes[0];
	struct gw_transact c = commit_of(b, t, 0);
	uint64_t age;

	n->busy = 3;
	c.age = 77;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && rows_of(b, t) == PARTS);
	/* Given up each time, and as old as it was. */
	CHECK(n->n_opened > 1 && n->n_aborted == n->n_opened - 1);
	CHECK(n->last_age == 77);
	c = commit_of(b, t, 100);
	gw_transact_run(&b->stmt, b->arena, &c);
	age = n->last_age;
	CHECK(age > 77);
	/* Until it is too late. */
	bench_stmt(b, 200 * MS);
	n->busy = 1000;
	c = commit_of(b, t, 200);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_FAILED);
	CHECK(err_is(c.err, ERRCODE_CANNOT_CONNECT_NOW) ||
	      err_is(c.err, ERRCODE_QUERY_CANCELED));
	CHECK(rows_of(b, t) == 2 * PARTS && n->n_aborted == n->n_opened - 2);
}

static void
who_is_in_the_way_makes_it_begin_again(void)
{
	bench_run(1, in_stages, busy_body);
}

static void
staged_faults_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct fake_node *n = b->store.nodes[0];
	struct gw_transact c = commit_of(b, t, 0);

	/* Answers to parts, then to the commit. */
	n->lose_answers = 2;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && rows_of(b, t) == PARTS);
	CHECK(n->n_opened == 1);
	n->unknown = 1;
	c = commit_of(b, t, 100);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && rows_of(b, t) == 2 * PARTS);
	/* No disk space at one: it is given up, and said. */
	n->refuse = 100;
	n->reason = CL_REFUSE_FULL;
	c = commit_of(b, t, 200);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_FAILED);
	CHECK(err_is(c.err, ERRCODE_DISK_FULL));
	n->refuse = 0;
	/* Nobody answers the commit. */
	bench_stmt(b, 400 * MS);
	n->cut_answers = 1000;
	c = commit_of(b, t, 300);
	c.unknown_sqlstate = ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN;
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_LOST);
	CHECK(err_is(c.err, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN));
}

static void
stages_are_followed_up(void)
{
	bench_run(1, in_stages, staged_faults_body);
}

static struct err *
look_ev(void *arg, struct arena *a, bool *fine)
{
	const struct fake_node *n = arg;

	(void)a;
	CHECK(n->n_prepared == PARTS);
	*fine = true;
	return NULL;
}

/* The first lock is in the coordinator's own group. */
static void
parents_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	struct gw_transact c = commit_of(b, t, 0);
	struct gw_part *locks =
	    arena_dup(b->arena, c.parts, PARTS * sizeof *locks);

	for (uint32_t i = 0; i < PARTS; i++)
		locks[i].n_writes = 0;
	c.first = locks;
	c.n_first = PARTS;
	c.look = (struct gw_staged_look){look_ev, b->store.nodes[0]};
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_APPLIED && rows_of(b, t) == PARTS);
}

static void
all_parents_are_locked_before_children_are_searched(void)
{
	bench_run(1, in_stages, parents_body);
}

static void
change_catalog(struct bench *b, struct cl_ddl *d)
{
	struct cl_propose p = {.placement = 0};

	MUST(!cl_ddl_propose(d, &p));
	fake_catalog(&b->store, &p);
	MUST(gw_catalog_wait(b->worker->catalog,
	    cl_catalog_version(b->store.catalog), b->stmt.deadline_us));
}

/* Returns the id of a placement that the catalog has given out and lacks. */
static uint32_t
removed_placement(struct bench *b)
{
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);
	uint32_t id = cl_ddl_placement_ids(d, 1);

	change_catalog(b, d);
	return id;
}

/* Each of the parts in turn, and then one part alone. */
static void
removed_body(struct bench *b)
{
	const struct cl_table *t = bench_split_table(b);
	uint32_t removed = removed_placement(b);

	for (uint32_t i = 0; i <= PARTS; i++) {
		struct gw_transact c = commit_of(b, t, 0);
		struct gw_part *parts =
		    arena_dup(b->arena, c.parts, PARTS * sizeof *parts);

		parts[i % PARTS].placement = removed;
		c.parts = parts;
		c.n_parts = i < PARTS ? PARTS : 1;
		b->stmt.stale = false;
		gw_transact_run(&b->stmt, b->arena, &c);
		CHECK(c.outcome == GW_END_STALE && b->stmt.stale);
		CHECK(world_mono_us(b->world) < b->stmt.deadline_us);
		CHECK(rows_of(b, t) == 0);
	}
}

static void
retired_body(struct bench *b)
{
	struct gw_transact c = commit_of(b, bench_split_table(b), 0);
	struct cl_object o =
	    *cl_find(b->store.catalog, CL_PLACEMENT, c.parts[0].placement);
	struct cl_ddl *d = cl_ddl_new(b->arena, b->store.catalog);

	o.u.placement.retired = true;
	cl_ddl_replace(d, &o);
	change_catalog(b, d);
	gw_transact_run(&b->stmt, b->arena, &c);
	CHECK(c.outcome == GW_END_STALE);
	CHECK(b->store.nodes[0]->n_opened == 0);
}

static void
a_removed_placement_is_not_waited_for(void)
{
	bench_run(1, in_stages, retired_body);
	bench_run(1, hurried, removed_body);
	bench_run(1, in_stages, removed_body);
}

CU_MAIN("commit", {"it_is_applied_or_false", it_is_applied_or_false},
    {"a_lost_answer_is_asked_for_again", a_lost_answer_is_asked_for_again},
    {"refused_to_the_end_is_failed", refused_to_the_end_is_failed},
    {"taken_and_never_answered_is_unknown",
	taken_and_never_answered_is_unknown},
    {"a_duplicate_or_an_unknown_outcome_takes_no_further_path",
	a_duplicate_or_an_unknown_outcome_takes_no_further_path},
    {"the_leader_is_found", the_leader_is_found},
    {"a_removed_placement_is_not_waited_for",
	a_removed_placement_is_not_waited_for},
    {"a_deadline_is_extended_only_before_it_passes",
	a_deadline_is_extended_only_before_it_passes},
    {"a_large_one_goes_in_pieces", a_large_one_goes_in_pieces},
    {"who_is_in_the_way_makes_it_begin_again",
	who_is_in_the_way_makes_it_begin_again},
    {"all_parents_are_locked_before_children_are_searched",
	all_parents_are_locked_before_children_are_searched},
    {"stages_are_followed_up", stages_are_followed_up})
