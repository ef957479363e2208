#include "storage/txn/decide.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/elect.h"
#include "storage/raft/epoch.h"
#include "storage/raft/riders.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"
#include "storage/txn/drivers.h"
#include "storage/txn/known.h"
#include "storage/txn/operation.h"
#include "storage/txn/parallel.h"
#include "storage/txn/precompute.h"
#include "storage/txn/propose.h"
#include "storage/txn/push.h"
#include "storage/txn/reach.h"
#include "storage/txn/settle.h"

#define WAIT_US 2000000u
/* An abort only deletes records, so its steps are this many times larger. */
#define ABORT_STEP_FACTOR 8u
/* Larger steps apply faster, because more of their index entries share a page.
 * They are taken only while no other writer would wait for them, and only if
 * the cache is many times their size. */
#define LONE_STEP_FACTOR 4u
#define CACHE_PER_STEP   128u
/* The pages that a step changes must fit the cache together. */
#define CACHE_PER_SMALL_STEP 64u

static const struct st_decision *
decision_of(const struct st_group *g, const struct st_txn *txn)
{
	const struct st_tx *x = st_txns_find(g->txns, txn);

	return x ? x->decision : NULL;
}

/* ---- at the group that decides ---- */

/* Somebody else's is appended: until it is applied. */
static bool
wait_decided(struct st_group *g, const struct raft_term *b, uint64_t index)
{
	while (st_group_leads(g, b) && !st_txns_is_applied(g->txns, index))
		cond_wait_hard(&g->changed);
	return st_group_leads(g, b);
}

/* As st_decide_abort. A gateway's commit record can arrive during the wait for
 * a timestamp; with `spares_record` it then returns true without a decision. */
static bool
log_abort(struct st_group *g, const struct raft_term *b,
    const struct st_txn *txn, cl_stamp deadline, bool spares_record)
{
	struct st_entry e = {.kind = ST_ENTRY_DECIDE,
	    .txn = *txn,
	    .outcome = CL_ABORT,
	    .deadline = deadline};
	const struct st_decision *d;

	while (!e.stamp) {
		if (!st_group_leads(g, b) || g->node->state > ST_NODE_SERVING)
			return false;
		d = decision_of(g, txn);
		if (d)
			return wait_decided(g, b, d->index);
		if (spares_record && st_txns_commit_record(g->txns, txn))
			return true;
		if (!st_propose_stamp(g, 0, &e.stamp))
			return false;
	}
	metric_inc(M_NODE_TXN_ABORTED);
	return st_pending_wait(st_group_append(g, &e)) == ST_APPLIED;
}

bool
st_decide_abort(struct st_group *g, const struct raft_term *b,
    const struct st_txn *txn, cl_stamp deadline)
{
	return log_abort(g, b, txn, deadline, false);
}

/* May the coordinator still decide it? Only in the ballot in which it was
 * begun, and not after the deadline, which a part in this group may have
 * extended. */
static bool
may_commit(const struct st_group *g, const struct cl_outcome_get *m)
{
	struct raft_term begun = {m->round, m->member, m->incarnation};
	struct st_txn txn = ST_MSG_TXN(m);
	const struct st_tx *x = g->txns && !mutate("extension_ignored")
				    ? st_txns_find(g->txns, &txn)
				    : NULL;

	/* Its commit record is waiting for locks. */
	if (txn.member & CL_TXN_OF_GATEWAY)
		return st_operation_drives(g, &txn);
	return raft_term_cmp(&begun, &g->raft->term) == 0 &&
	       st_now(g->node) <= st_txns_deadline(x, m->deadline);
}

/* A committing Resolve carries the deadline of its Decide, on which a witness
 * relies. A participant that knows only an earlier one is sent RESOLVE. A
 * reader resolves nothing. */
static uint8_t
outcome_for(struct st_group *g, const struct st_decision *d,
    const struct cl_outcome_get *m)
{
	if (d->outcome != CL_COMMIT || d->deadline <= m->deadline || m->above ||
	    mutate("resolved_with_old_deadline"))
		return d->outcome;
	st_settle_tell(g, &d->id);
	return CL_UNDECIDED;
}

static void
answer(struct st_group *g, const struct cl_outcome_get *m, uint64_t until,
    struct cl_told *out)
{
	struct raft_term ballot = g->raft->term;
	struct st_txn txn = ST_MSG_TXN(m);
	struct st_part *record = st_txns_commit_record(g->txns, &txn);

	if (record) {
		record->patient = false;
		st_riders_flush(g);
	}
	for (;;) {
		const struct st_decision *d = decision_of(g, &txn);

		if (!st_group_leads(g, &ballot)) {
			out->reason = CL_REFUSE_LEADER;
			return;
		}
		if (d && (st_txns_is_applied(g->txns, d->index) ||
			     mutate("decision_unapplied"))) {
			out->outcome = outcome_for(g, d, m);
			out->committed = d->committed;
			return;
		}
		/* Readers need no more, and RESOLVE_ALL follows the Decide. */
		record = st_txns_commit_record(g->txns, &txn);
		if (d && record && record->locks.committed) {
			out->outcome = CL_UNDECIDED;
			out->committed = record->locks.committed;
			return;
		}
		/* It may be acknowledged, so only its participants can tell. */
		if (!d && record && !mutate("commit_record_aborted")) {
			st_parallel_recover(g, &txn);
			out->outcome = CL_UNDECIDED;
			return;
		}
		if (!d && may_commit(g, m) &&
		    !st_driver_is_gone(g->node, txn.stamp)) {
			out->outcome = CL_UNDECIDED;
			if (m->above &&
			    st_push_grant(
				g, st_txns_find(g->txns, &txn), m->above))
				out->above = m->above;
			return;
		}
		if (!d && mutate("undecided_is_abort")) {
			out->outcome = CL_ABORT;
			return;
		}
		if (!(d ? cond_wait(&g->changed, until) == WAKE_EVENT
			: log_abort(g, &ballot, &txn, m->deadline,
			      !mutate("commit_record_aborted")))) {
			out->reason = CL_REFUSE_BUSY;
			return;
		}
		if (!d)
			metric_inc(M_NODE_TXN_ORPHANED);
	}
}

void
st_outcome_serve(struct st_node *n, const struct cl_outcome_get *m,
    uint64_t catalog, struct cl_told *out)
{
	uint64_t until = world_mono_us(n->world) + WAIT_US;
	struct st_refusal why;
	struct st_group *g;

	memset(out, 0, sizeof *out);
	g = st_group_lead(
	    n, st_epoch_current(n, ST_MSG_TXN(m).gid), catalog, until, &why);
	if (!g) {
		out->reason = (uint8_t)why.why;
		out->leader = why.leader;
		return;
	}
	answer(g, m, until, out);
}

/* ---- at a participant ---- */

/* The bytes of parts that the next entry resolves. */
static size_t
step_bytes(const struct st_group *g, const struct st_tx *x, bool commit)
{
	const struct st_conf *conf = &g->node->conf;
	size_t lone = (size_t)conf->resolve_bytes * LONE_STEP_FACTOR;
	size_t fits = conf->cache_bytes / CACHE_PER_SMALL_STEP;

	if (!commit)
		return (size_t)conf->resolve_bytes * ABORT_STEP_FACTOR;
	if (x->newest == g->raft->last &&
	    conf->cache_bytes / CACHE_PER_STEP >= lone)
		return lone;
	return fits < conf->resolve_bytes ? fits : conf->resolve_bytes;
}

/* The next entry for it, or none when each part has one. One entry is one go of
 * the engine. */
static bool
next_resolve(const struct st_group *g, const struct cl_resolve *m,
    const struct st_tx *x, struct st_entry *e)
{
	if (x && x->resolved && !st_txns_is_open(x))
		return false;
	*e = (struct st_entry){.kind = ST_ENTRY_RESOLVE,
	    .txn = ST_MSG_TXN(m),
	    .outcome = m->outcome,
	    /* The id must outlast a late copy of any part. */
	    .deadline = st_txns_deadline(x, m->deadline)};
	/* A gateway that did not know the feature level yet has named no stamp
	 * above its parts. */
	if (m->outcome == CL_COMMIT)
		e->committed = m->committed;
	if (e->committed && e->committed < st_txns_prepared_at(x))
		e->committed = st_txns_prepared_at(x);
	/* A commit from before CL_FEATURE_SNAPSHOTS has no timestamp. That of
	 * this entry would hide its rows from the snapshots that wait for it.
	 */
	if (m->outcome == CL_COMMIT && !e->committed &&
	    st_has_snapshots(g->node) && !mutate("old_commit_stamped_late"))
		e->committed = st_txns_prepared_at(x);
	if (x)
		e->upto =
		    st_txns_step(x, step_bytes(g, x, m->outcome == CL_COMMIT));
	if (e->upto)
		e->kind = ST_ENTRY_RESOLVE_SOME;
	return true;
}

/* Readers need only the outcome. */
static void
tell_readers(struct st_group *g, const struct cl_resolve *m)
{
	struct st_txn txn = ST_MSG_TXN(m);
	struct st_tx *x = st_txns_find(g->txns, &txn);

	if (m->outcome == CL_COMMIT)
		st_known_note(g, &txn, m->committed);
	if (!x || list_empty(&x->parts) ||
	    !st_part_is_pushable(
		LIST_ENTRY(x->parts.next, struct st_part, mate)))
		return;
	st_txns_learn(x, m->outcome, m->committed);
	cond_broadcast(&g->settled);
}

/* One entry after the other, so that those of others come in between. Of
 * several requests for one transaction, one proposes and the others wait. */
static bool
resolve(struct st_group *g, const struct cl_resolve *m, uint64_t until)
{
	struct raft_term ballot = g->raft->term;
	struct st_txn txn = ST_MSG_TXN(m);

	ASSERT(m->outcome != CL_UNDECIDED);
	if (mutate("own_part_unresolved") && st_gid_eq(g->gid, txn.gid))
		return true;
	tell_readers(g, m);
	for (;;) {
		const struct st_tx *x = st_txns_find(g->txns, &txn);
		enum st_precomputed ready = ST_PRECOMPUTED;
		struct st_entry e;

		if (!next_resolve(g, m, x, &e))
			return st_propose_applied(g, &ballot, x->newest, until);
		if (x && x->newest > g->raft->applied) {
			if (!st_propose_applied(g, &ballot, x->newest, until))
				return false;
			continue;
		}
		if (x && m->outcome == CL_COMMIT)
			ready = st_precompute_parts(g, x, e.upto);
		if (ready == ST_PRECOMPUTE_BUSY &&
		    cond_wait(&g->changed, until) != WAKE_EVENT)
			return false;
		if (ready != ST_PRECOMPUTED) {
			if (!st_group_leads(g, &ballot))
				return false;
			continue;
		}
		if (!st_propose_entry(g, &e))
			return false;
		if (!e.upto || mutate("resolved_by_first_step"))
			return true;
		if (!st_group_leads(g, &ballot))
			return false;
	}
}

/* Sets *prepared to the stamp of the part, or to 0 once a Prepare can no longer
 * succeed. Nothing yields between the lookup and the veto's append. */
static bool
inquire(struct st_group *g, const struct cl_resolve *m, uint64_t until,
    uint64_t *prepared)
{
	struct raft_term ballot = g->raft->term;
	struct st_entry veto = {.kind = ST_ENTRY_RESOLVE,
	    .txn = ST_MSG_TXN(m),
	    .outcome = CL_UNDECIDED,
	    .deadline = m->deadline};

	while (
	    st_group_leads(g, &ballot) && g->node->state <= ST_NODE_SERVING) {
		const struct st_tx *x = st_txns_find(g->txns, &veto.txn);

		if (x && x->resolved)
			return st_propose_applied(
			    g, &ballot, x->resolved, until);
		*prepared = st_txns_prepared_at(x);
		if (*prepared)
			return st_propose_applied(g, &ballot,
			    LIST_ENTRY(x->parts.prev, struct st_part, mate)
				->e.index,
			    until);
		if (mutate("absent_without_veto"))
			return true;
		if (!st_propose_stamp(g, 0, &veto.stamp))
			break;
		if (veto.stamp)
			return st_pending_wait(st_group_append(g, &veto)) ==
			       ST_APPLIED;
	}
	return false;
}

void
st_resolve_serve(struct st_node *n, const struct cl_resolve *m,
    uint64_t catalog, struct cl_resolved *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	uint64_t until = world_mono_us(n->world) + WAIT_US;
	struct st_refusal why;
	struct st_group *g;

	memset(out, 0, sizeof *out);
	g = st_group_lead(n, st_epoch_current(n, gid), catalog, until, &why);
	if (!g) {
		out->reason = (uint8_t)why.why;
		out->leader = why.leader;
		return;
	}
	if (m->outcome == CL_UNDECIDED ? !inquire(g, m, until, &out->prepared)
				       : !resolve(g, m, until))
		out->reason = CL_REFUSE_LEADER;
}
