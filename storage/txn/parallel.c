#include "storage/txn/parallel.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/riders.h"
#include "storage/state/txns.h"
#include "storage/txn/decide.h"
#include "storage/txn/known.h"
#include "storage/txn/operation.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"
#include "storage/txn/settle.h"

#define INQUIRY_US 2000000u

/* The work of one background fiber, in one term. */
struct ending {
	struct arena *arena;
	struct st_group *group;
	struct raft_term ballot;
	struct st_txn txn;
	cl_stamp committed;
	struct cl_attempt attempt;

	/* Of a recovery: */
	cl_stamp deadline;
	const struct st_gid *participants;
	uint32_t n, asked, answered, prepared;
	bool vetoed;
	struct cond changed;
};

/* Returns the commit record while this term may still decide it. */
static struct st_part *
undecided_record(const struct ending *x)
{
	const struct st_group *g = x->group;
	struct st_part *p = st_txns_commit_record(g->txns, &x->txn);

	if (!p || !st_group_leads(g, &x->ballot) ||
	    g->node->state > ST_NODE_SERVING)
		return NULL;
	return st_txns_find(g->txns, &x->txn)->decision ? NULL : p;
}

static struct st_pending *
append_commit(
    const struct ending *x, const struct st_entry *record, cl_stamp stamp)
{
	struct st_entry e = st_entry_decide(record,
	    x->n && mutate("recovered_later") ? stamp : x->committed, stamp);
	struct st_pending *pending;

	e.with_op = !x->n || !mutate("recovered_without_result");
	pending = st_group_append(x->group, &e);
	if (e.with_op && !mutate("result_not_kept"))
		st_results_begin(
		    x->group->results, &e.op, pending->entry.index, stamp);
	return pending;
}

/* All parts are prepared. Returns whether this call's Decide was applied. */
static bool
commit(struct ending *x)
{
	const struct st_part *record;
	cl_stamp stamp;

	CL_ATTEMPT_MOVE(&x->attempt, CL_ATTEMPT_PREPARED);
	do {
		record = undecided_record(x);
		if (!record ||
		    !st_propose_stamp(x->group, x->committed, &stamp))
			return false;
	} while (!stamp);
	CL_ATTEMPT_MOVE(&x->attempt, CL_ATTEMPT_COMMITTING);
	if (st_pending_wait(append_commit(x, &record->e, stamp)) != ST_APPLIED)
		return false;
	CL_ATTEMPT_MOVE(&x->attempt, CL_ATTEMPT_COMMITTED);
	st_settle_tell(x->group, &x->txn);
	return true;
}

static struct ending *
ending_new(struct st_group *g, const struct st_txn *txn, cl_stamp committed)
{
	struct arena *a = arena_new(g->node->arena, "parallel commit");
	struct ending *x = NEW(a, struct ending);

	*x = (struct ending){.arena = a,
	    .group = g,
	    .ballot = g->raft->term,
	    .txn = *txn,
	    .committed = committed,
	    .attempt = {CL_ACTOR_COORDINATOR, CL_ATTEMPT_RECORDED}};
	return x;
}

static void
ending_free(struct ending *x)
{
	struct st_node *n = x->group->node;

	arena_free(x->arena);
	st_background_end(n);
}

static void
finish_fiber(void *arg)
{
	(void)commit(arg);
	ending_free(arg);
}

void
st_parallel_finish(struct st_group *g, const struct st_txn *txn,
    cl_stamp committed, bool patient)
{
	struct st_part *record = st_txns_commit_record(g->txns, txn);

	metric_inc(M_NODE_TXN_COMMITTED);
	metric_inc(M_NODE_TXN_PARALLEL);
	if (!record || g->state != ST_GROUP_LEADING ||
	    g->node->state > ST_NODE_SERVING)
		return;
	if (!st_riders_allowed(g->node)) {
		st_background(g->node, "finish commit", finish_fiber,
		    ending_new(g, txn, committed));
		return;
	}
	record->patient &= patient && st_riders_busy(g) &&
			   !st_riders_contended(g) && !g->closed_until_us;
	g->riders.decided = st_settle_tell;
	st_riders_add(g, record, committed, 0, record->patient);
	st_known_note(g, txn, committed);
	for (uint32_t i = 0; i < record->e.n_participants; i++)
		st_known_note(
		    st_group_exactly(g->node, record->e.participants[i]), txn,
		    committed);
}

void
st_parallel_reported(struct st_group *g, const struct st_txn *txn,
    cl_stamp committed, bool patient)
{
	struct st_part *record = st_txns_commit_record(g->txns, txn);

	if (!record || record->rider.committed || committed < record->e.stamp ||
	    !(txn->member & CL_TXN_OF_GATEWAY) ||
	    st_txns_find(g->txns, txn)->decision)
		return;
	record->driven_until_us = 0;
	st_parallel_finish(g, txn, committed, patient);
}

/* ---- recovery ---- */

/* Asks the next participant. */
static void
inquire_fiber(void *arg)
{
	struct ending *x = arg;
	struct st_node *n = x->group->node;
	struct st_gid to = x->participants[x->asked++];
	struct cl_resolve m =
	    st_resolve_message(to, &x->txn, CL_UNDECIDED, x->deadline);
	struct st_reached r;

	if (st_reach(n, x->arena, to, CL_MSG_RESOLVE, &m,
		world_mono_us(n->world) + INQUIRY_US, &r) &&
	    r.kind == CL_MSG_RESOLVED && !r.why) {
		const struct cl_resolved *answer = r.msg;

		x->prepared += answer->prepared != 0;
		x->vetoed |= !answer->prepared;
		if (answer->prepared > x->committed &&
		    !mutate("recovered_below_prepare"))
			x->committed = answer->prepared;
	}
	x->answered++;
	cond_signal(&x->changed);
}

/* A participant also reports no part after it has resolved one. The record is
 * decided by then, and this does nothing. */
static bool
abort_vetoed(struct ending *x)
{
	CL_ATTEMPT_MOVE(&x->attempt, CL_ATTEMPT_ABORTING);
	if (!undecided_record(x) ||
	    !st_decide_abort(x->group, &x->ballot, &x->txn, x->deadline))
		return false;
	CL_ATTEMPT_MOVE(&x->attempt, CL_ATTEMPT_FAILED);
	st_settle_tell_abort(
	    x->group->node, &x->txn, x->deadline, x->participants, x->n);
	return true;
}

static void
recover_fiber(void *arg)
{
	struct ending *x = arg;
	struct st_group *g = x->group;
	struct st_part *record;

	for (uint32_t i = 0; i < x->n; i++)
		fiber_spawn(g->node->world, "inquire", FIBER_STACK_NODE,
		    inquire_fiber, x);
	while (x->answered < x->n && !x->vetoed)
		cond_wait_hard(&x->changed);
	if (x->vetoed && !mutate("recovered_despite_veto")
		? abort_vetoed(x)
		: (x->prepared == x->n || x->vetoed) && commit(x))
		metric_inc(M_NODE_TXN_RECOVERED);
	while (x->answered < x->n)
		cond_wait_hard(&x->changed);
	record = st_txns_commit_record(g->txns, &x->txn);
	if (record)
		record->recovering = false;
	ending_free(x);
}

void
st_parallel_recover(struct st_group *g, const struct st_txn *txn)
{
	struct st_part *record = st_txns_commit_record(g->txns, txn);
	const struct st_entry *e = &record->e;
	struct ending *x;

	if (record->recovering || g->node->state > ST_NODE_SERVING ||
	    !st_txns_is_applied(g->txns, e->index) ||
	    world_mono_us(g->node->world) < record->driven_until_us ||
	    (st_operation_drives(g, txn) &&
		!mutate("recovered_beside_coordinator")))
		return;
	record->recovering = true;
	x = ending_new(g, txn, e->stamp);
	x->deadline = e->deadline;
	x->n = e->n_participants;
	x->participants = arena_dup(
	    x->arena, e->participants, x->n * sizeof *e->participants);
	cond_init(&x->changed, g->node->world);
	st_background(g->node, "recover commit", recover_fiber, x);
}
