#include "storage/txn/prepare.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/key.h"
#include "cluster/write_block.h"
#include "storage/raft/epoch.h"
#include "storage/raft/riders.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/demand.h"
#include "storage/state/txns.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"
#include "storage/txn/settle.h"

struct prepare {
	struct st_prop p;
	struct cl_propose as; /* the part as a proposal of this group */
	const struct cl_prepare *m;
	struct st_txn txn;
};

struct err *
st_part_check(struct arena *a, const struct cl_prepare *m)
{
	size_t bytes = 128;

	for (uint32_t i = 0; i < m->n_conds; i++)
		bytes += m->conds[i].key.len + 16;
	for (uint32_t i = 0; i < m->n_writes; i++)
		bytes += m->writes[i].key.len + m->writes[i].value.len + 16;
	return bytes <= CL_PART_MAX ? NULL
				    : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
					  "the transaction writes too much "
					  "data to one shard: %zu bytes",
					  bytes);
}

/* What the log says of it already: true, and it is answered. A resolved one is
 * over, whatever this copy of the message says. */
static bool
is_known(struct prepare *x)
{
	struct st_group *g = x->p.group;
	const struct st_tx *tx = st_txns_find(g->txns, &x->txn);
	const struct st_part *part;
	uint64_t index;
	cl_stamp stamp;

	if (!tx)
		return false;
	if (tx->resolved && !mutate("resolved_forgotten")) {
		st_prop_refuse(&x->p, CL_REFUSE_ANSWERED);
		return true;
	}
	part = st_txns_part(g->txns, &x->txn, x->m->part);
	if (!part)
		return false;
	index = part->e.index;
	stamp = part->e.stamp;
	if (st_propose_applied(g, &x->p.ballot, index, x->p.deadline_us)) {
		x->p.out->outcome = CL_APPLIED;
		x->p.out->index = index;
		x->p.out->stamp = stamp;
	} else {
		x->p.out->outcome = CL_UNKNOWN;
	}
	return true;
}

static enum cl_refusal
late(enum cl_refusal why)
{
	return why == CL_REFUSE_DEADLINE && mutate("prepare_deadline_unchecked")
		   ? CL_REFUSE_NONE
		   : why;
}

/* Not for a group that will not be there to say how it ended (retire.h). */
static enum cl_refusal
may_prepare(const struct prepare *x)
{
	if (cl_placement_retired(
		x->p.node->catalog.snap, x->txn.gid.placement) &&
	    !mutate("prepared_for_retired"))
		return CL_REFUSE_BUSY;
	/* Nodes that were declared lost may still run an earlier epoch. */
	if (!st_gid_eq(st_epoch_current(x->p.node, x->txn.gid), x->txn.gid))
		return CL_REFUSE_BUSY;
	return st_prop_now(&x->p);
}

/* Lists the keys of the conditions, except those that the writes lock anyway,
 * as far as one pass over both in key order finds them. */
static uint32_t
shared_keys(const struct cl_propose *m, struct str *shared)
{
	uint32_t n = 0, w = 0;

	for (uint32_t i = 0; i < m->n_conds; i++) {
		struct str key = m->conds[i].key;

		if (m->conds[i].kind == CL_COND_SCHEMA ||
		    m->conds[i].kind == CL_COND_LEASED ||
		    (m->conds[i].kind == CL_COND_LOCKED && i &&
			str_eq(m->conds[i - 1].key, key)) ||
		    (m->conds[i].kind == CL_COND_UNSHARED && w &&
			str_eq(m->writes[w - 1].key, key)))
			continue;
		while (w < m->n_writes && cl_key_cmp(m->writes[w].key, key) < 0)
			w++;
		if (w < m->n_writes && str_eq(m->writes[w].key, key))
			w++;
		else
			shared[n++] = key;
	}
	return n;
}

struct st_pending *
st_prepare_append(struct st_prop *p, struct st_entry *e)
{
	struct st_group *g = p->group;
	struct str *shared = NEW_N(p->arena, struct str, p->m->n_conds + 1);
	struct st_pending *pending;

	e->shared = shared;
	e->n_shared = shared_keys(p->m, shared);
	e->writes = p->m->writes;
	e->n_writes = p->m->n_writes;
	e->block = p->block;
	pending = st_group_append(g, e);
	st_txns_hold(
	    st_txns_part(g->txns, &e->txn, e->part), &g->locks, &p->locks);
	if (mutate("txn_locks_at_apply"))
		st_locks_release(&g->locks, &p->locks);
	return pending;
}

static struct st_pending *
append(struct prepare *x, cl_stamp stamp)
{
	const struct cl_prepare *m = x->m;
	struct st_entry e = {.kind = ST_ENTRY_PREPARE,
	    .stamp = stamp,
	    .txn = x->txn,
	    .part = m->part,
	    .age = m->age,
	    .coordinator = {m->round, m->member, m->incarnation},
	    .decides = x->txn.gid,
	    .deadline = m->deadline,
	    .parallel = m->parallel != 0};

	CL_ATTEMPT_MOVE(&x->p.attempt, CL_ATTEMPT_PREPARING);
	metric_inc(M_NODE_PREPARED);
	return st_prepare_append(&x->p, &e);
}

static void
offer_patience(struct prepare *x)
{
	struct st_group *g = x->p.group;
	struct st_part *part = st_txns_part(g->txns, &x->txn, x->m->part);

	if (!part || !x->m->parallel || !st_riders_allowed(g->node) ||
	    st_riders_contended(g))
		return;
	part->patient = true;
	x->p.out->failed = CL_PREPARED_PATIENT;
}

static void
wait(struct prepare *x, struct st_pending *pending)
{
	struct st_group *g = x->p.group;
	struct st_part *part;

	x->p.out->stamp = pending->entry.stamp;
	x->p.out->index = pending->entry.index;
	x->p.out->outcome = CL_APPLIED;
	if (st_pending_wait(pending) != ST_APPLIED) {
		CL_ATTEMPT_MOVE(&x->p.attempt, CL_ATTEMPT_UNKNOWN);
		x->p.out->outcome = CL_UNKNOWN;
		return;
	}
	CL_ATTEMPT_MOVE(&x->p.attempt, CL_ATTEMPT_PREPARED);
	offer_patience(x);
	part = mutate("txn_locks_at_apply") && st_group_is_leader(g)
		   ? st_txns_part(g->txns, &x->txn, x->m->part)
		   : NULL;
	if (part && !part->locks.queued)
		(void)st_locks_acquire(&g->locks, &part->locks);
}

/* Its locks are held. Between the last look and the append nothing waits. */
static void
run_locked(struct prepare *x)
{
	struct st_prop *p = &x->p;
	cl_stamp stamp = 0;

	if (!st_prop_conditions(p)) {
		st_prop_false(p);
		return;
	}
	for (;;) {
		enum cl_refusal why = may_prepare(x);

		if (!why && is_known(x))
			return;
		if (!why)
			why = late(st_prop_stamp(p, &stamp));
		if (why) {
			st_prop_refuse(p, why);
			return;
		}
		if (stamp && st_prop_schemas(p, &stamp) &&
		    (stamp <= x->m->deadline ||
			mutate("prepare_deadline_unchecked")))
			break;
	}
	wait(x, append(x, stamp));
}

static void
run(struct prepare *x)
{
	struct st_prop *p = &x->p;
	enum cl_refusal why = may_prepare(x);

	if (!why)
		why = late(st_prop_deadline(p, st_now(p->node)));
	if (!why && p->group->n_proposals >= ST_PROPOSALS_MAX)
		why = CL_REFUSE_BUSY;
	if (why) {
		st_prop_refuse(p, why);
		return;
	}
	if (is_known(x))
		return;
	if (p->node->lock_memory > p->node->conf.lock_memory) {
		st_prop_refuse(p, CL_REFUSE_MEMORY);
		return;
	}
	p->group->n_proposals++;
	switch (st_prop_lock(p)) {
	case ST_LOCKS_GRANTED:
		run_locked(x);
		break;
	case ST_LOCKS_WAITS:
		st_prop_refuse(p, CL_REFUSE_DEADLINE);
		break;
	case ST_LOCKS_BUSY:
		/* Who is in the way may have been forgotten by its own. */
		metric_inc(M_NODE_TXN_BUSY);
		st_settle_old(p->group);
		st_prop_refuse(p, CL_REFUSE_BUSY);
		break;
	case ST_LOCKS_HELD:
		st_prop_held(p);
		break;
	}
	st_prop_unlock(p, false);
	p->group->n_proposals--;
}

/* A split needs a moment without prepared parts. */
static void
yield_to_split(struct st_group *g)
{
	struct world *w = g->node->world;
	uint64_t until = g->split_until_us;

	while (g->split_until_us && world_mono_us(w) < until &&
	       cond_wait(&g->changed, until) == WAKE_EVENT)
		continue;
}

static void
as_proposal(struct prepare *x)
{
	static const uint8_t none[16];
	const struct cl_prepare *m = x->m;

	x->as = (struct cl_propose){.placement = m->placement,
	    .slot = m->slot,
	    .epoch = m->epoch,
	    .session = str_of(none, sizeof none),
	    .send = 1,
	    .deadline = m->deadline,
	    .conds = m->conds,
	    .n_conds = m->n_conds,
	    .writes = m->writes,
	    .n_writes = m->n_writes};
	if (mutate("prepare_unconditioned"))
		x->as.n_conds = 0;
}

struct err *
st_prepare_serve(struct st_node *n, struct arena *a, const struct cl_prepare *m,
    uint64_t catalog, struct cl_proposed *out)
{
	struct cl_prepare whole = *m;
	struct cl_write_set set = CL_WRITE_SET(m);
	struct prepare x = {.m = &whole, .txn = ST_MSG_TXN(m)};
	struct st_prop *p = &x.p;
	enum cl_refusal why;
	struct str block;

	memset(out, 0, sizeof *out);
	TRY(cl_block_expand(a, &set, &block));
	CODE_PROBE("part_in_block", block.len > 0);
	CL_SET_WRITES(&whole, set);
	m = &whole;
	as_proposal(&x);
	*p = (struct st_prop){.node = n,
	    .arena = a,
	    .m = &x.as,
	    .block = block,
	    .out = out,
	    .deadline_us = st_mono_of(n, m->deadline),
	    .catalog = mutate("part_before_return") ? 0 : m->routed,
	    .age = m->age,
	    .txn = x.txn,
	    .predicted = m->predicted != 0,
	    .attempt.actor = CL_ACTOR_PARTICIPANT};
	if (!m->age || !m->txn_stamp || m->placement == CL_PLACEMENT_CATALOG)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed part of a transaction");
	TRY(st_prop_message(a, &x.as));
	TRY(st_part_check(a, m));
	why = late(st_prop_deadline(p, st_now(n)));
	if (why)
		st_prop_refuse(p, why);
	if (why ||
	    !st_prop_find_group(p, m->routed > catalog ? m->routed : catalog))
		return NULL;
	yield_to_split(p->group);
	run(&x);
	st_demand_note_part(p->group, m->writes, m->n_writes);
	if (out->outcome == CL_APPLIED && st_locks_parent_keys(&x.as))
		out->leased =
		    st_key_leases_outlast(p->group, m->writes, m->n_writes);
	return NULL;
}
