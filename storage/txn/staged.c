#include "storage/txn/staged.h"

#include "base/mutate.h"
#include "storage/raft/elect.h"
#include "storage/raft/epoch.h"
#include "storage/state/txns.h"
#include "storage/txn/decide.h"
#include "storage/txn/operation.h"
#include "storage/txn/reach.h"
#include "storage/txn/settle.h"
#include "storage/txn/site_gate.h"

#define WAIT_US 2000000u

static struct err *
malformed(struct arena *a, const char *what)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "malformed transaction in stages: %s", what);
}

static struct st_gid *
gids_of(struct arena *a, const struct cl_participant *groups, uint32_t n)
{
	struct st_gid *gids = NEW_N(a, struct st_gid, n + 1);

	for (uint32_t i = 0; i < n; i++)
		gids[i] = (struct st_gid){
		    groups[i].placement, groups[i].slot, groups[i].epoch};
	return gids;
}

static uint32_t *
parts_of(struct arena *a, const struct cl_participant *groups, uint32_t n)
{
	uint32_t *parts = NEW_N(a, uint32_t, n + 1);

	for (uint32_t i = 0; i < n; i++)
		parts[i] = groups[i].parts;
	return parts;
}

/* ---- the beginning ---- */

struct err *
st_txn_open_serve(struct st_node *n, struct arena *a,
    const struct cl_txn_open *m, uint64_t catalog, struct cl_txn_opened *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	uint64_t until = world_mono_us(n->world) + WAIT_US;
	struct st_refusal why;
	struct raft_term ballot;
	struct st_group *g;
	struct st_txn txn;

	memset(out, 0, sizeof *out);
	if (m->placement == CL_PLACEMENT_CATALOG)
		return malformed(a, "the catalog decides none");
	g = st_group_lead(n, gid, catalog, until, &why);
	if (!g) {
		out->reason = (uint8_t)why.why;
		out->leader = why.leader;
		return NULL;
	}
	ballot = g->raft->term;
	out->reason = (uint8_t)st_txn_new(g, m->deadline, &txn, &out->deadline);
	if (!out->reason && !st_group_leads(g, &ballot))
		out->reason = CL_REFUSE_LEADER;
	if (!out->reason && txn.stamp > out->deadline)
		out->reason = CL_REFUSE_DEADLINE;
	out->stamp = txn.stamp;
	out->round = ballot.round;
	out->member = ballot.member;
	out->incarnation = ballot.incarnation;
	return NULL;
}

/* ---- the end ---- */

/* What the log says of it, which is an abort if it said nothing: nobody commits
 * it any more. NULL: the group was lost first, or time has passed: ask again.
 */
static const struct st_decision *
decided(struct st_group *g, const struct raft_term *b, const struct st_txn *txn,
    cl_stamp deadline, const struct st_gid *gids, uint32_t n)
{
	const struct st_decision *d = NULL;
	const struct st_tx *x;

	if (!st_decide_abort(g, b, txn, deadline))
		return NULL;
	x = st_txns_find(g->txns, txn);
	if (x)
		d = x->decision;
	if (d && d->outcome == CL_ABORT)
		st_settle_tell_abort(g->node, txn, deadline, gids, n);
	return d;
}

struct ending {
	struct st_operation o;
	struct cl_propose as; /* its ids, as those of a proposal */
	struct raft_term begun;
};

/* Only in the ballot in which it was opened. A later epoch of a participant may
 * lack its parts. */
static bool
may_commit(const struct ending *x)
{
	for (uint32_t i = 0; i < x->o.n_participants; i++)
		if (!st_gid_eq(x->o.participants[i],
			st_epoch_current(x->o.p.node, x->o.participants[i])))
			return false;
	return raft_term_cmp(&x->begun, &x->o.p.ballot) == 0 ||
	       mutate("staged_any_ballot");
}

static void
give_up(struct ending *x)
{
	struct st_operation *o = &x->o;
	const struct st_decision *d = decided(o->p.group, &o->p.ballot, &o->txn,
	    o->deadline, o->participants, o->n_participants);

	if (!d) {
		st_prop_refuse(&o->p, CL_REFUSE_LEADER);
		return;
	}
	o->p.out->outcome = d->outcome == CL_COMMIT ? CL_APPLIED : CL_FALSE;
	o->p.out->stamp = d->stamp;
	o->p.out->index = d->index;
}

static void
end(struct ending *x)
{
	struct st_operation *o = &x->o;
	enum cl_refusal why = CL_REFUSE_BUSY;

	if (may_commit(x))
		why = st_site_is_unarchived(o->p.node)
			  ? CL_REFUSE_UNARCHIVED
			  : st_operation_decide(o, CL_APPLIED);
	if (!why || st_operation_known(o))
		return;
	if (why == CL_REFUSE_BUSY ||
	    (why == CL_REFUSE_DEADLINE &&
		!st_prop_deadline(&o->p, st_now(o->p.node))))
		give_up(x);
	else
		st_prop_refuse(&o->p, why);
}

static void
take_message(struct ending *x, struct arena *a, const struct cl_txn_commit *m)
{
	x->as = (struct cl_propose){.placement = m->txn_placement,
	    .slot = m->txn_slot,
	    .epoch = m->txn_epoch,
	    .session = m->session,
	    .sequence = m->sequence,
	    .send = m->send,
	    .deadline = m->deadline,
	    .answered = m->answered,
	    .after = m->committed};
	x->o.committed = m->committed;
	x->begun = (struct raft_term){m->round, m->member, m->incarnation};
	x->o.txn = ST_MSG_TXN(m);
	x->o.deadline = m->txn_deadline;
	x->o.participants = gids_of(a, m->groups, m->n_groups);
	x->o.parts = parts_of(a, m->groups, m->n_groups);
	x->o.n_participants = m->n_groups;
}

struct err *
st_txn_commit_serve(struct st_node *n, struct arena *a,
    const struct cl_txn_commit *m, uint64_t catalog, struct cl_proposed *out)
{
	struct ending x = {.o = {.link = {NULL, NULL}}};
	struct st_prop *p = &x.o.p;

	memset(out, 0, sizeof *out);
	take_message(&x, a, m);
	*p = (struct st_prop){.node = n,
	    .arena = a,
	    .m = &x.as,
	    .out = out,
	    .deadline_us = st_mono_of(n, m->deadline),
	    /* Only the gateway knows that all parts are prepared. */
	    .attempt = {CL_ACTOR_COORDINATOR, CL_ATTEMPT_PREPARED}};
	TRY(st_prop_message(a, &x.as));
	if (m->txn_placement == CL_PLACEMENT_CATALOG || !m->n_groups)
		return malformed(a, "it has no part");
	if (!st_prop_in_time(p) || !st_prop_open(p, catalog) ||
	    !st_operation_begin(&x.o))
		return NULL;
	end(&x);
	st_operation_end(&x.o);
	return NULL;
}

struct err *
st_txn_abort_serve(struct st_node *n, struct arena *a,
    const struct cl_txn_abort *m, uint64_t catalog, struct cl_told *out)
{
	uint64_t until = world_mono_us(n->world) + WAIT_US;
	struct st_txn txn = ST_MSG_TXN(m);
	const struct st_decision *d;
	struct st_refusal why;
	struct raft_term ballot;
	struct st_group *g;

	memset(out, 0, sizeof *out);
	if (m->txn_placement == CL_PLACEMENT_CATALOG)
		return malformed(a, "the catalog decides none");
	g = st_group_lead(n, txn.gid, catalog, until, &why);
	if (!g) {
		out->reason = (uint8_t)why.why;
		out->leader = why.leader;
		return NULL;
	}
	ballot = g->raft->term;
	d = decided(g, &ballot, &txn, m->txn_deadline,
	    gids_of(a, m->groups, m->n_groups), m->n_groups);
	if (d)
		out->outcome = d->outcome;
	else
		out->reason = CL_REFUSE_LEADER;
	return NULL;
}
