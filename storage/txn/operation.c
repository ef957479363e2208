#include "storage/txn/operation.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"
#include "storage/txn/prepare.h"
#include "storage/txn/propose.h"
#include "storage/txn/settle.h"

#define RESULT_WAIT_US 1000u
#define MUTANT_WAIT_US 40000u

enum cl_refusal
st_txn_new(
    struct st_group *g, cl_stamp latest, struct st_txn *txn, cl_stamp *deadline)
{
	struct st_node *n = g->node;
	enum cl_clock_state why;
	cl_stamp stamp;

	while (!(stamp = st_clock_next(n, g->last_stamp, &why))) {
		if (why == CL_CLOCK_SKEW)
			return CL_REFUSE_CLOCK;
		st_clock_wait(n);
		if (n->state > ST_NODE_SERVING)
			return CL_REFUSE_STOPPING;
	}
	*txn = (struct st_txn){g->gid, stamp, n->id.member};
	*deadline = stamp + CL_STAMP_OF_MS(n->conf.txn_abort_after_us / 1000);
	if (*deadline > latest)
		*deadline = latest;
	metric_inc(M_NODE_TXNS);
	return CL_REFUSE_NONE;
}

/* ---- once at a time ---- */

bool
st_operation_drives(const struct st_group *g, const struct st_txn *txn)
{
	LIST_FOREACH(at, &g->operations)
	{
		const struct st_operation *x =
		    LIST_ENTRY(at, struct st_operation, link);

		if (st_txn_eq(&x->txn, txn) && st_group_leads(g, &x->p.ballot))
			return true;
	}
	return false;
}

/* An earlier send may be committed already, although it has no result yet. */
static bool
has_commit_record(const struct st_operation *o)
{
	const struct st_txns *t = o->p.group->txns;

	if (!t || mutate("retried_beside_record"))
		return false;
	LIST_FOREACH(at, st_txns_parts(t))
	{
		const struct st_entry *e =
		    &LIST_ENTRY(at, struct st_part, link)->e;

		if (st_entry_is_commit_record(e) &&
		    e->op.sequence == o->p.m->sequence &&
		    str_eq(str_of(e->op.session, sizeof e->op.session),
			o->p.m->session))
			return true;
	}
	return false;
}

/* The same operation, from an earlier send. */
static bool
is_running(const struct st_operation *o)
{
	LIST_FOREACH(at, &o->p.group->operations)
	{
		const struct st_operation *x =
		    LIST_ENTRY(at, struct st_operation, link);

		if (x->p.m->sequence == o->p.m->sequence &&
		    str_eq(x->p.m->session, o->p.m->session))
			return true;
	}
	return has_commit_record(o);
}

/* Until the earlier send may be over. A commit record may need recovery. */
static bool
wait_for_other(struct st_operation *o)
{
	uint64_t next = world_mono_us(o->p.node->world) + ST_SETTLE_PAUSE_US;
	bool last = next >= o->p.deadline_us;
	enum wake why;

	st_settle_old(o->p.group);
	why = cond_wait(&o->p.group->settled, last ? o->p.deadline_us : next);
	if (why == WAKE_EVENT || (why == WAKE_DEADLINE && !last))
		return true;
	st_prop_refuse(&o->p, CL_REFUSE_DEADLINE);
	return false;
}

static bool
may_run(struct st_operation *o)
{
	bool again = true;

	while (again || is_running(o)) {
		enum cl_refusal why = st_prop_now(&o->p);

		if (!is_running(o) && st_prop_done(&o->p, &why))
			return false;
		if (why == CL_REFUSE_LEFT && is_running(o))
			why = CL_REFUSE_CATALOG;
		if (!why)
			why = st_prop_deadline(&o->p, st_now(o->p.node));
		if (!why && o->p.group->n_proposals >= ST_PROPOSALS_MAX)
			why = CL_REFUSE_BUSY;
		if (why) {
			st_prop_refuse(&o->p, why);
			return false;
		}
		if (is_running(o)) {
			again = true;
			if (!wait_for_other(o))
				return false;
			continue;
		}
		if (st_prop_result(&o->p, &again))
			return false;
		if (again)
			fiber_sleep(o->p.node->world,
			    world_mono_us(o->p.node->world) + RESULT_WAIT_US);
	}
	return true;
}

bool
st_operation_begin(struct st_operation *o)
{
	if (!may_run(o))
		return false;
	list_push(&o->p.group->operations, &o->link);
	o->p.group->n_proposals++;
	return true;
}

void
st_operation_end(struct st_operation *o)
{
	o->p.group->n_proposals--;
	list_del(&o->link);
	cond_broadcast(&o->p.group->settled);
}

/* An earlier send's result, right before the append. One that the session has
 * no need of any more does not stop what runs. */
static enum st_result_state
look_up(const struct st_operation *o)
{
	struct st_result r;

	return st_results_find(o->p.group->results,
	    (const uint8_t *)o->p.m->session.p, o->p.m->sequence, &r);
}

bool
st_operation_known(struct st_operation *o)
{
	bool again;

	return look_up(o) == ST_RESULT_KEPT && st_prop_result(&o->p, &again);
}

/* ---- the decision ---- */

/* Stamps of the entry are within all deadlines. */
static bool
in_time(const struct st_operation *o, cl_stamp stamp)
{
	return stamp <= o->deadline && stamp <= o->p.m->deadline;
}

static cl_stamp
commit_stamp(const struct st_operation *o, cl_stamp entry)
{
	if (o->committed)
		return o->committed;
	return st_has_snapshots(o->p.node) ? entry : 0;
}

static struct st_op
result_of(const struct st_operation *o, enum cl_outcome outcome)
{
	const struct cl_propose *m = o->p.m;
	struct st_op op = {.sequence = m->sequence,
	    .answered = m->answered,
	    .outcome = (uint8_t)outcome};

	memcpy(op.session, m->session.p, sizeof op.session);
	return op;
}

static struct st_pending *
append(struct st_operation *o, enum cl_outcome outcome, cl_stamp stamp)
{
	const struct cl_propose *m = o->p.m;
	struct st_group *g = o->p.group;
	bool commit = outcome == CL_APPLIED;
	struct st_entry e = {.kind = ST_ENTRY_DECIDE,
	    .stamp = stamp,
	    .txn = o->txn,
	    .outcome = commit ? CL_COMMIT : CL_ABORT,
	    .deadline = o->deadline,
	    .op = result_of(o, outcome),
	    .with_op = true};
	struct st_pending *pending;

	CL_ATTEMPT_MOVE(&o->p.attempt,
	    commit ? CL_ATTEMPT_COMMITTING : CL_ATTEMPT_ABORTING);
	if (commit) {
		e.participants = o->participants;
		e.committed = commit_stamp(o, stamp);
		e.parts = o->parts;
		e.n_participants = o->n_participants;
		e.writes = m->writes;
		e.n_writes = mutate("own_writes_apart") ? 0 : m->n_writes;
	}
	pending = st_group_append(g, &e);
	if (!mutate("result_not_kept"))
		st_results_begin(g->results, &e.op, pending->entry.index,
		    pending->entry.stamp);
	return pending;
}

/* In a build with mutations: what the Decide entry should have brought. */
static void
write_apart(struct st_operation *o)
{
	struct st_node *n = o->p.node;
	struct cl_propose own = *o->p.m;
	struct st_entry e = {.kind = ST_ENTRY_PROPOSAL,
	    .writes = own.writes,
	    .n_writes = own.n_writes};

	/* Time for something to come between. */
	fiber_sleep(n->world, world_mono_us(n->world) + MUTANT_WAIT_US);
	st_propose_own(n, o->p.arena, &own);
	memcpy(e.op.session, own.session.p, sizeof e.op.session);
	e.op.sequence = 1;
	e.op.outcome = CL_APPLIED;
	(void)st_propose_entry(o->p.group, &e);
}

static bool
is_decided(const struct st_operation *o)
{
	const struct st_group *g = o->p.group;
	const struct st_tx *x = st_txns_find(g->txns, &o->txn);

	return x && x->decision && !mutate("txn_second_decide");
}

/* Everything that may have changed. NONE with *stamp 0: it waited; look
 * again. */
static enum cl_refusal
look(struct st_operation *o, cl_stamp *stamp)
{
	enum cl_refusal why;

	*stamp = 0;
	CODE_PROBE("coordinator_leads_again",
	    o->p.group->state == ST_GROUP_LEADING &&
		!st_group_leads(o->p.group, &o->p.ballot));
	if (mutate("decide_any_ballot") &&
	    o->p.group->state == ST_GROUP_LEADING)
		o->p.ballot = o->p.group->raft->term;
	why = st_prop_now(&o->p);
	if (why)
		return why;
	switch (look_up(o)) {
	case ST_RESULT_PENDING:
		fiber_sleep(o->p.node->world,
		    world_mono_us(o->p.node->world) + RESULT_WAIT_US);
		return CL_REFUSE_NONE;
	case ST_RESULT_KEPT:
	case ST_RESULT_CROWDED:
		return CL_REFUSE_BUSY;
	case ST_RESULT_NONE:
	case ST_RESULT_ANSWERED:
		break;
	}
	if (is_decided(o))
		return CL_REFUSE_BUSY;
	why = st_prop_stamp(&o->p, stamp);
	if (!why && *stamp && !st_prop_schemas(&o->p, stamp))
		*stamp = 0;
	if (!why && *stamp && !in_time(o, *stamp))
		why = CL_REFUSE_DEADLINE;
	return why;
}

enum cl_refusal
st_operation_stamp(struct st_operation *o, cl_stamp *stamp)
{
	enum cl_refusal why;

	do
		why = look(o, stamp);
	while (!why && !*stamp);
	return why;
}

struct st_pending *
st_operation_record(struct st_operation *o, cl_stamp stamp)
{
	struct st_entry e = {.kind = ST_ENTRY_PREPARE,
	    .stamp = stamp,
	    .txn = o->txn,
	    .age = o->p.age,
	    .coordinator = o->p.ballot,
	    .decides = o->txn.gid,
	    .deadline = o->deadline,
	    .parallel = true,
	    .participants = o->participants,
	    .n_participants = o->n_participants,
	    .op = result_of(o, CL_APPLIED)};

	return st_prepare_append(&o->p, &e);
}

static void
await_decision(
    struct st_operation *o, enum cl_outcome outcome, struct st_pending *pending)
{
	struct cl_proposed *out = o->p.out;

	out->stamp = pending->entry.stamp;
	out->index = pending->entry.index;
	if (outcome == CL_APPLIED && mutate("resolve_before_decide"))
		st_settle_tell(o->p.group, &o->txn);
	if (st_pending_wait(pending) != ST_APPLIED) {
		/* Another leads now, and its log says what became of it. */
		st_prop_unknown(&o->p);
		return;
	}
	CL_ATTEMPT_MOVE(&o->p.attempt,
	    outcome == CL_APPLIED ? CL_ATTEMPT_COMMITTED : CL_ATTEMPT_FAILED);
	out->outcome = (uint8_t)outcome;
	metric_inc(
	    outcome == CL_APPLIED ? M_NODE_TXN_COMMITTED : M_NODE_TXN_ABORTED);
	if (outcome != CL_APPLIED)
		return;
	if (mutate("own_writes_apart"))
		write_apart(o);
	st_settle_tell(o->p.group, &o->txn);
}

enum cl_refusal
st_operation_decide(struct st_operation *o, enum cl_outcome outcome)
{
	cl_stamp stamp;
	enum cl_refusal why = st_operation_stamp(o, &stamp);

	if (!why)
		await_decision(o, outcome, append(o, outcome, stamp));
	return why;
}
