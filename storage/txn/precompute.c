#include "storage/txn/precompute.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "storage/raft/replicate.h"
#include "storage/raft/sickness.h"
#include "storage/rows/derive.h"
#include "storage/rows/index_cost.h"
#include "storage/runtime/peer.h"
#include "storage/state/key_runs.h"
#include "storage/txn/precompute_int.h"
#include "storage/txn/tablelocks.h"

#define POLL_US (ST_DERIVE_COSTLY_US / 4)
/* A follower may take twice the leader's time, and this much more. */
#define SLACK_US 500000u
#define CALL_US  300000000u

struct follower {
	struct task *task;
	uint32_t member;
	bool answered;
};

/* The precomputation of one entry. The request may stop waiting for the job and
 * the calls, so each has a fiber with a reference. */
struct task {
	struct arena *arena;
	uint32_t refs;
	struct st_group *group;
	struct raft_term ballot;
	struct cl_precompute m;
	struct st_precompute_work own;
	struct cond changed;
	bool done, asked;
	struct follower followers[CL_COPIES_MAX + CL_WITNESSES_MAX];
	uint32_t n_followers;
};

static struct task *
task_new(struct st_group *g, const struct st_txn *txn)
{
	struct arena *a = arena_new(g->node->arena, "precompute");
	struct task *t = NEW(a, struct task);

	t->arena = a;
	t->refs = 1;
	t->group = g;
	t->ballot = g->raft->term;
	t->m = (struct cl_precompute){.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch,
	    .applied = g->raft->applied,
	    .txn_placement = txn->gid.placement,
	    .txn_slot = txn->gid.slot,
	    .txn_epoch = txn->gid.epoch,
	    .txn_stamp = txn->stamp,
	    .txn_member = txn->member};
	t->own.node = g->node;
	t->own.m = &t->m;
	t->own.deadline_us = WORLD_FOREVER;
	cond_init(&t->changed, g->node->world);
	return t;
}

static void
task_unref(struct task *t)
{
	ASSERT(t->refs > 0);
	if (--t->refs == 0)
		arena_free(t->arena);
}

static void
start_fiber(struct task *t, void (*fn)(void *arg), void *arg)
{
	t->refs++;
	st_background(t->own.node, "precompute", fn, arg);
}

static void
end_fiber(struct task *t)
{
	struct st_node *n = t->own.node;

	cond_signal(&t->changed);
	task_unref(t);
	st_background_end(n);
}

static uint64_t
now_us(const struct task *t)
{
	return world_mono_us(t->own.node->world);
}

/* Waits a moment. Returns false if the entry can no longer be appended. */
static bool
await_change(struct task *t)
{
	return cond_wait(&t->changed, now_us(t) + POLL_US) != WAKE_CANCEL &&
	       st_group_leads(t->group, &t->ballot) &&
	       t->own.node->state <= ST_NODE_SERVING;
}

/* ---- the followers ---- */

static bool
is_healthy(const struct st_group *g, uint32_t member)
{
	return st_replicate_keeps_up(g, member) &&
	       !(st_sickness_of(g->node, member) & CL_SICK_CAUSES);
}

/* After a failure, the follower computes when it applies the entry. */
static void
call_fiber(void *arg)
{
	struct follower *f = arg;
	struct task *t = f->task;
	struct st_reply_msg reply;

	if (t->own.node->state <= ST_NODE_SERVING)
		(void)st_member_call(t->own.node, t->arena, f->member,
		    CL_MSG_PRECOMPUTE, &t->m, now_us(t) + CALL_US, &reply);
	f->answered = true;
	end_fiber(t);
}

/* Work that still queues here must not take the followers' permits. */
static bool
proves_costly(const struct task *t)
{
	uint64_t begun_us = t->own.begun_us, batch_us = t->own.batch_us;

	if (t->done)
		return t->own.cost_us && !t->own.unindexable;
	return t->own.permitted && begun_us &&
	       (t->own.cost_us || now_us(t) >= batch_us + ST_DERIVE_COSTLY_US ||
		   now_us(t) >= begun_us + ST_PRECOMPUTE_LONG_US);
}

/* No write waits for a witness. Yields. */
static void
ask_followers(struct task *t)
{
	struct st_group *g = t->group;

	t->asked = true;
	if (!cl_has_level(g->node->catalog.snap, CL_FEATURE_PRECOMPUTE) ||
	    t->m.n_parts > CL_WRITES_MAX ||
	    cl_msg_size(CL_MSG_PRECOMPUTE, &t->m) > CL_BODY_MAX ||
	    mutate("followers_not_asked"))
		return;
	for (const struct st_progress *p = g->peers; p < g->peers + g->n_peers;
	     p++) {
		struct follower *f = &t->followers[t->n_followers];

		if (p->witness || !is_healthy(g, p->member))
			continue;
		*f = (struct follower){.task = t, .member = p->member};
		t->n_followers++;
		start_fiber(t, call_fiber, f);
	}
	/* Otherwise they would put off applying what the work depends on. */
	(void)st_replicate_all(g, t->m.applied, now_us(t));
}

static bool
misses_answer(const struct task *t)
{
	for (uint32_t i = 0; i < t->n_followers; i++)
		if (!t->followers[i].answered &&
		    is_healthy(t->group, t->followers[i].member))
			return true;
	return false;
}

/* The wait leaves the write half of its remaining time. */
static void
await_followers(struct task *t, uint64_t deadline_us)
{
	uint64_t from_us = now_us(t);
	uint64_t left_us = deadline_us > from_us ? deadline_us - from_us : 0;
	uint64_t wait_us = t->own.begun_us ? from_us - t->own.begun_us : 0;

	/* The leader has had the result in its cache. */
	if (wait_us < t->own.cost_us)
		wait_us += 2 * t->own.cost_us;
	wait_us += SLACK_US;
	if (wait_us > left_us / 2 || mutate("slow_follower_awaited"))
		wait_us = left_us / 2;
	while (misses_answer(t) && now_us(t) < from_us + wait_us &&
	       await_change(t))
		continue;
}

/* ---- the leader ---- */

static void
work_fiber(void *arg)
{
	struct task *t = arg;

	if (!st_precompute_run(
		&t->own, &st_precompute_of(t->own.node)->leading))
		t->own.unindexable = t->own.index;
	t->done = true;
	end_fiber(t);
}

/* Returns the index for which the writes are too costly, or 0. */
static uint32_t
supervise(struct task *t, uint64_t deadline_us)
{
	start_fiber(t, work_fiber, t);
	while (!t->done) {
		if (!await_change(t))
			return 0;
		if (!t->asked && proves_costly(t))
			ask_followers(t);
	}
	if (t->n_followers && !t->own.unindexable)
		await_followers(t, deadline_us);
	return t->own.unindexable;
}

/* As supervise, and drops the caller's reference. */
static uint32_t
run(struct task *t, uint64_t deadline_us)
{
	uint32_t unindexable = supervise(t, deadline_us);

	t->own.abandoned = true;
	task_unref(t);
	return unindexable;
}

/* ---- refusals ---- */

/* The same for all attempts. A part has no operation id. */
static uint64_t
hash_operation(const struct st_prop *p)
{
	return XXH3_64bits_withSeed(p->m->session.p, p->m->session.len,
	    p->txn.stamp ? p->age : p->m->sequence);
}

static uint64_t
hash_writes(const struct cl_propose *m)
{
	uint64_t hash = 0;

	for (const struct cl_write *w = m->writes; w < m->writes + m->n_writes;
	     w++) {
		hash = XXH3_64bits_withSeed(w->key.p, w->key.len, hash);
		hash = XXH3_64bits_withSeed(w->value.p, w->value.len, hash);
	}
	return hash;
}

/* A gateway hears only the reply to its latest attempt. If each attempt
 * computed again, none might be answered in time. */
static uint32_t
earlier_refusal(const struct st_prop *p)
{
	const struct st_precompute *s = st_precompute_of(p->node);
	uint64_t operation = hash_operation(p);

	for (uint32_t i = 0; i < s->n_refusals && i < ST_PRECOMPUTE_REFUSALS;
	     i++)
		if (s->refusals[i].operation == operation &&
		    s->refusals[i].writes == hash_writes(p->m))
			return s->refusals[i].index;
	return 0;
}

static void
note_refusal(const struct st_prop *p)
{
	struct st_precompute *s = st_precompute_of(p->node);

	s->refusals[s->n_refusals++ % ST_PRECOMPUTE_REFUSALS] =
	    (struct st_precompute_refusal){
		hash_operation(p), hash_writes(p->m), p->unindexable};
}

/* ---- proposals ---- */

/* A long row that is replaced shows by the deletion of its chunks. */
static bool
may_be_costly(
    const struct cl_catalog *c, const struct cl_write *writes, uint32_t n)
{
	enum st_index_cost cost = ST_COST_NONE;
	uint32_t table = 0;
	bool collated = false, any_row = false;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_write *w = &writes[i];

		if (table != cl_key_table(w->key)) {
			table = cl_key_table(w->key);
			cost = st_table_index_cost(c, table);
			collated = st_table_is_collated(c, table);
			any_row =
			    collated && st_table_may_have_costly_text(c, table);
		}
		if (collated && st_write_changes_row(w) &&
		    !cl_key_is_chunk(w->key) &&
		    (any_row || st_collation_cost(c, w->key, w->value)))
			return true;
		if (cost != ST_COST_NONE && st_write_changes_row(w) &&
		    (cost == ST_COST_ANY || cl_key_is_chunk(w->key) ||
			(cost == ST_COST_BY_SIZE && st_row_is_long(w->value))))
			return true;
	}
	return false;
}

void
st_precompute_proposal(struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	struct task *t;

	if (p->unindexable ||
	    !may_be_costly(p->node->catalog.snap, m->writes, m->n_writes))
		return;
	p->unindexable = earlier_refusal(p);
	if (p->unindexable || !st_group_leads(p->group, &p->ballot))
		return;
	t = task_new(p->group, &p->txn);
	t->m.writes = NEW_N(t->arena, struct cl_write, m->n_writes);
	for (const struct cl_write *w = m->writes; w < m->writes + m->n_writes;
	     w++)
		t->m.writes[t->m.n_writes++] = (struct cl_write){w->kind,
		    arena_str(t->arena, w->key), arena_str(t->arena, w->value)};
	p->unindexable = run(t, p->deadline_us);
	if (p->unindexable && !mutate("refusal_forgotten"))
		note_refusal(p);
}

/* ---- prepared parts ---- */

/* The rows of a large part are not in memory, but its locks name its tables. */
static bool
part_may_be_costly(const struct st_group *g, const struct st_part *p)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	if (p->rows)
		return may_be_costly(c, p->e.writes, p->e.n_writes);
	for (uint32_t i = 0; i < p->locks.n_runs; i++) {
		const struct st_key_run *keys = &p->locks.runs[i];
		uint32_t table = cl_key_table(keys->first);
		enum st_index_cost cost = st_table_index_cost(c, table);

		if (st_table_may_have_costly_text(c, table))
			return true;
		if (cost == ST_COST_READING ? cl_key_is_chunk(keys->last)
					    : cost != ST_COST_NONE)
			return true;
	}
	return false;
}

bool
st_precompute_is_needed(const struct st_group *g, const struct st_tx *x)
{
	LIST_FOREACH(at, &x->parts)
	if (part_may_be_costly(g, LIST_ENTRY(at, struct st_part, mate)))
		return true;
	return false;
}

static void
finish_parts(struct st_group *g, const struct st_txn *id)
{
	const struct st_tx *x = st_txns_find(g->txns, id);

	cond_broadcast(&g->changed);
	if (!x)
		return;
	LIST_FOREACH(at, &x->parts)
	LIST_ENTRY(at, struct st_part, mate)->precomputing = false;
}

/* Lists the parts of the step, and marks them. */
static void
claim_parts(struct task *t, const struct st_tx *x, uint64_t upto)
{
	struct cl_precompute *m = &t->m;
	uint32_t cap = 0;

	LIST_FOREACH(at, &x->parts)
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (upto && p->e.index > upto)
			break;
		p->precomputed = p->precomputing = true;
		m->parts = arena_more(
		    t->arena, m->parts, m->n_parts, &cap, sizeof *m->parts);
		m->parts[m->n_parts++].number = p->e.part;
	}
}

enum st_precomputed
st_precompute_parts(struct st_group *g, const struct st_tx *x, uint64_t upto)
{
	struct st_txn id = x->id;
	bool costly = false;
	struct task *t;

	LIST_FOREACH(at, &x->parts)
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, mate);

		if (upto && p->e.index > upto)
			break;
		if (p->precomputing)
			return ST_PRECOMPUTE_BUSY;
		costly =
		    costly || (!p->precomputed && part_may_be_costly(g, p));
	}
	if (!costly)
		return ST_PRECOMPUTED;
	t = task_new(g, &id);
	claim_parts(t, x, upto);
	(void)run(t, WORLD_FOREVER);
	finish_parts(g, &id);
	return ST_PRECOMPUTE_AGAIN;
}
