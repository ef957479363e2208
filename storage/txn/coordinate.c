/* The coordinator of a two-phase commit (doc/internals/commit.md). It decides
 * in the term in which it began, or not at all. An attempt that fails without
 * setting the answer is repeated under a new transaction id. */
#include "storage/txn/coordinate.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/locks.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/demand.h"
#include "storage/state/txns.h"
#include "storage/txn/decide.h"
#include "storage/txn/operation.h"
#include "storage/txn/parallel.h"
#include "storage/txn/prepare.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/settle.h"

#define PREPARE_US   6000000u
#define AGAIN_US     4000u /* the pause after the first try, at most */
#define AGAIN_MAX_US 200000u
/* An earlier recovery could veto a Prepare that is only slow. */
#define DRIVEN_US 500000u

/* What one group beside the own one is asked to prepare. */
struct part {
	struct commit *commit;
	struct cl_prepare m;
	uint32_t first_cond; /* among all */
	struct st_reached r;
};

struct commit {
	struct st_operation o; /* the others' groups are its participants */
	struct st_node *node;
	struct arena *arena;
	const struct cl_commit *m;
	struct cl_propose own; /* the own part */
	struct part *parts;    /* the others */
	struct st_gid *gids;
	uint32_t n;
	cl_stamp age;
	uint32_t running; /* fibers of the present try */
	struct cond ended;
};

/* ---- the message ---- */

static struct err *
malformed(struct arena *a, const char *what)
{
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "malformed transaction: %s", what);
}

static struct err *
check_part(struct commit *c, struct part *p)
{
	struct cl_propose as = c->own;

	as.slot = p->m.slot;
	as.conds = p->m.conds;
	as.n_conds = p->m.n_conds;
	as.writes = p->m.writes;
	as.n_writes = p->m.n_writes;
	TRY(st_prop_message(c->arena, &as));
	return st_part_check(c->arena, &p->m);
}

static void
take_part(struct commit *c, uint32_t i, uint32_t cond, uint32_t write)
{
	const struct cl_part_head *h = &c->m->parts[i];
	struct part *p;

	if (i == 0) {
		c->own.placement = h->placement;
		c->own.slot = h->slot;
		c->own.epoch = h->epoch;
		c->own.conds = c->m->conds;
		c->own.n_conds = h->conds;
		c->own.writes = c->m->writes;
		c->own.n_writes = h->writes;
		return;
	}
	p = &c->parts[i - 1];
	p->commit = c;
	p->first_cond = cond;
	p->m.placement = h->placement;
	p->m.slot = h->slot;
	p->m.epoch = h->epoch;
	p->m.part = i;
	p->m.conds = c->m->conds + cond;
	p->m.n_conds = h->conds;
	p->m.writes = c->m->writes + write;
	p->m.n_writes = h->writes;
	c->gids[i - 1] = (struct st_gid){h->placement, h->slot, h->epoch};
}

static bool
comes_twice(const struct cl_commit *m, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (m->parts[k].placement == m->parts[i].placement &&
		    m->parts[k].slot == m->parts[i].slot)
			return true;
	return false;
}

static struct err *
take_message(struct commit *c)
{
	const struct cl_commit *m = c->m;
	uint64_t conds = 0, writes = 0;

	if (!m->n_parts)
		return malformed(c->arena, "no part");
	c->own = (struct cl_propose){.session = m->session,
	    .sequence = m->sequence,
	    .send = m->send,
	    .deadline = m->deadline,
	    .answered = m->answered,
	    .after = m->after};
	c->n = m->n_parts - 1;
	c->parts = NEW_N(c->arena, struct part, m->n_parts);
	c->gids = NEW_N(c->arena, struct st_gid, m->n_parts);
	for (uint32_t i = 0; i < m->n_parts; i++) {
		const struct cl_part_head *h = &m->parts[i];

		if (h->conds > m->n_conds - conds ||
		    h->writes > m->n_writes - writes)
			return malformed(c->arena, "parts without an end");
		if (h->placement == CL_PLACEMENT_CATALOG)
			return malformed(c->arena, "the catalog has no part");
		if (comes_twice(m, i))
			return malformed(c->arena, "two parts of one group");
		take_part(c, i, (uint32_t)conds, (uint32_t)writes);
		conds += h->conds;
		writes += h->writes;
	}
	if (conds != m->n_conds || writes != m->n_writes)
		return malformed(c->arena, "more than its parts");
	if (m->txn_stamp &&
	    (!c->n || !m->age || m->txn_member > UINT32_MAX ||
		!(m->txn_member & CL_TXN_OF_GATEWAY) ||
		conds != m->parts->conds || writes != m->parts->writes))
		return malformed(c->arena, "invalid commit record");
	/* st_propose checks a lone part. */
	if (c->n)
		TRY(st_prop_message(c->arena, &c->own));
	for (uint32_t i = 0; i < c->n; i++)
		TRY(check_part(c, &c->parts[i]));
	return NULL;
}

/* ---- preparing ---- */

static void
prepare_fiber(void *arg)
{
	struct part *p = arg;
	struct commit *c = p->commit;
	struct st_node *n = c->node;
	uint64_t until = world_mono_us(n->world) + PREPARE_US;

	if (c->o.p.deadline_us < until)
		until = c->o.p.deadline_us;
	if (!st_reach(n, c->arena, c->gids[p->m.part - 1], CL_MSG_PREPARE,
		&p->m, until, &p->r) ||
	    p->r.kind != CL_MSG_PROPOSED)
		p->r.kind = 0;
	if (--c->running == 0)
		cond_signal(&c->ended);
}

/* Does not yield. */
static void
start_prepares(struct commit *c, bool parallel)
{
	struct st_txn *t = &c->o.txn;
	uint32_t level = cl_catalog_cluster(c->node->catalog.snap)->level;

	c->running = c->n;
	for (uint32_t i = 0; i < c->n; i++) {
		struct cl_prepare *m = &c->parts[i].m;

		m->txn_placement = t->gid.placement;
		m->txn_slot = t->gid.slot;
		m->txn_epoch = t->gid.epoch;
		m->txn_stamp = t->stamp;
		m->txn_member = t->member;
		m->age = c->age;
		m->round = c->o.p.ballot.round;
		m->member = c->o.p.ballot.member;
		m->incarnation = c->o.p.ballot.incarnation;
		m->deadline = c->o.deadline;
		m->parallel = parallel;
		m->routed =
		    level >= CL_FEATURE_ORDERED_SHARDS ? c->o.p.catalog : 0;
		fiber_spawn(c->node->world, "prepare", FIBER_STACK_NODE,
		    prepare_fiber, &c->parts[i]);
	}
}

static void
await_prepares(struct commit *c)
{
	while (c->running)
		cond_wait_hard(&c->ended);
}

/* What keeps it from being committed now may be gone soon; or is for whoever
 * sent it to know. */
static bool
is_for_sender(enum cl_refusal why)
{
	return why == CL_REFUSE_CATALOG || why == CL_REFUSE_DROPPED ||
	       why == CL_REFUSE_LEFT || why == CL_REFUSE_FULL ||
	       why == CL_REFUSE_CORRUPT || why == CL_REFUSE_MEMORY ||
	       why == CL_REFUSE_LOCKED || why == CL_REFUSE_LOST ||
	       why == CL_REFUSE_READ_ONLY || why == CL_REFUSE_UNARCHIVED;
}

/* ---- one try ---- */

/* Nothing of it will be: by an entry, and the participants are told. False:
 * this member may lead no more. */
static bool
give_up(struct commit *c)
{
	struct st_group *g = c->o.p.group;

	if (!st_decide_abort(g, &c->o.p.ballot, &c->o.txn, c->o.deadline))
		return false;
	st_settle_tell_abort(c->node, &c->o.txn, c->o.deadline, c->gids, c->n);
	return true;
}

/* A false condition of a participant, if there is one: its rows are the
 * answer's. */
static bool
take_false(struct commit *c)
{
	for (uint32_t i = 0; i < c->n; i++) {
		const struct part *p = &c->parts[i];
		const struct cl_proposed *a = p->r.msg;

		if (!p->r.kind || a->outcome != CL_FALSE)
			continue;
		c->o.p.out->failed = p->first_cond + a->failed;
		c->o.p.out->rows = a->rows;
		c->o.p.out->n_rows = a->n_rows;
		return true;
	}
	return false;
}

static bool
all_prepared(const struct commit *c)
{
	for (uint32_t i = 0; i < c->n; i++) {
		const struct cl_proposed *a = c->parts[i].r.msg;

		if (!c->parts[i].r.kind || a->outcome != CL_APPLIED)
			return false;
	}
	return true;
}

/* Of those that did not prepare, one that the sender should know; or NULL. */
static const struct cl_proposed *
why_not(const struct commit *c)
{
	for (uint32_t i = 0; i < c->n; i++) {
		const struct cl_proposed *a = c->parts[i].r.msg;

		if (c->parts[i].r.kind && a->outcome == CL_REFUSED &&
		    is_for_sender((enum cl_refusal)a->reason))
			return a;
	}
	return NULL;
}

static void
refuse(struct commit *c, enum cl_refusal why)
{
	c->o.p.out->n_rows = 0;
	c->o.p.out->leader = 0;
	st_prop_refuse(&c->o.p, why);
}

/* Aborts the attempt without recording a result. */
static void
undecided(struct commit *c, enum cl_refusal why)
{
	bool recorded = c->o.p.attempt.state == CL_ATTEMPT_RECORDED, aborted;

	CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_ABORTING);
	aborted = give_up(c);
	/* The next leader commits it if it finds all parts prepared. */
	if (!aborted && recorded && !mutate("refused_with_record")) {
		st_prop_unknown(&c->o.p);
		return;
	}
	CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_FAILED);
	/* LEFT speaks of all sends: another leader may have committed one. */
	if (!aborted && why == CL_REFUSE_LEFT && !mutate("left_by_deposed"))
		why = CL_REFUSE_LEADER;
	c->o.p.out->n_rows = 0;
	if (why && why != CL_REFUSE_BUSY)
		refuse(c, why);
}

static void
not_prepared(struct commit *c)
{
	const struct cl_proposed *a = why_not(c);

	undecided(c, a ? (enum cl_refusal)a->reason : CL_REFUSE_NONE);
	if (a && c->o.p.out->outcome == CL_REFUSED) {
		/* The row that is locked. */
		c->o.p.out->rows = a->rows;
		c->o.p.out->n_rows = a->n_rows;
		c->o.p.out->failed = a->failed;
	}
}

/* A reader waits only for parts that were prepared at or below its snapshot, so
 * the commit stamp is above them all. */
static void
follow_parts(struct commit *c)
{
	for (uint32_t i = 0; i < c->n && !mutate("commit_below_prepare"); i++) {
		const struct cl_proposed *a = c->parts[i].r.msg;

		if (a->stamp > c->own.after)
			c->own.after = a->stamp;
	}
}

/* Every participant has answered, or its time is over. */
static void
conclude(struct commit *c)
{
	enum cl_outcome outcome = CL_FALSE;
	enum cl_refusal why;

	if (all_prepared(c)) {
		CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_PREPARED);
		follow_parts(c);
		/* Under the own locks, which are held since before. */
		if (st_prop_conditions(&c->o.p))
			outcome = CL_APPLIED;
	} else if (mutate("committed_unprepared")) {
		outcome = CL_APPLIED;
	} else if (!take_false(c)) {
		not_prepared(c);
		return;
	}
	why = st_operation_decide(&c->o, outcome);
	if (why)
		undecided(c, why);
	else if (c->o.p.out->outcome == CL_FALSE)
		st_settle_tell_abort(
		    c->node, &c->o.txn, c->o.deadline, c->gids, c->n);
}

/* ---- one parallel try ---- */

/* Recovery must be able to ask every participant, so none may be retired before
 * the coordinator's group is. A split would have to wait for the own part. */
static bool
suits_parallel(const struct commit *c)
{
	const struct st_node *n = c->node;
	size_t bytes = 0;

	if (!n->conf.parallel_commit ||
	    !cl_has_level(n->catalog.snap, CL_FEATURE_PARALLEL_COMMIT) ||
	    c->o.p.group->split_until_us ||
	    n->lock_memory > n->conf.lock_memory)
		return false;
	for (uint32_t i = 0; i < c->n; i++)
		if (c->gids[i].placement != c->own.placement)
			return false;
	for (uint32_t i = 0; i < c->own.n_conds; i++)
		bytes += c->own.conds[i].key.len;
	for (uint32_t i = 0; i < c->own.n_writes; i++)
		bytes += c->own.writes[i].key.len + c->own.writes[i].value.len;
	return bytes <= CL_PARALLEL_BYTES;
}

/* A false one is reported by conclude(), after those of the participants. */
static bool
own_conditions_hold(struct commit *c)
{
	if (st_prop_conditions(&c->o.p))
		return true;
	c->o.p.out->n_rows = c->o.p.out->failed = 0;
	return false;
}

static bool
all_patient(const struct commit *c)
{
	for (uint32_t i = 0; i < c->n; i++) {
		const struct cl_proposed *a = c->parts[i].r.msg;

		if (a->failed != CL_PREPARED_PATIENT)
			return false;
	}
	return true;
}

static void
acknowledge(struct commit *c, cl_stamp recorded)
{
	struct cl_proposed *out = c->o.p.out;

	CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_COMMITTED);
	follow_parts(c);
	out->outcome = CL_APPLIED;
	out->stamp = c->own.after > recorded ? c->own.after : recorded;
	if (st_catalog_has_level(c->node, CL_FEATURE_KNOWN_COMMITS))
		out->txn_stamp = c->o.txn.stamp;
	st_parallel_finish(c->o.p.group, &c->o.txn, out->stamp, all_patient(c));
}

static void
commit_parallel(struct commit *c)
{
	struct st_pending *record;
	cl_stamp recorded;
	enum cl_refusal why = st_operation_stamp(&c->o, &recorded);

	if (why) {
		undecided(c, why);
		return;
	}
	/* These fibers run after the append, and before the log's. So Prepares
	 * at this node share the record's flush and frames. */
	start_prepares(c, true);
	CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_RECORDED);
	record = st_operation_record(&c->o, recorded);
	st_txns_commit_record(c->o.p.group->txns, &c->o.txn)->patient = true;
	c->o.p.out->index = record->entry.index;
	await_prepares(c);
	if (!all_prepared(c)) {
		st_pending_unref(record);
		conclude(c);
	} else if (mutate("acknowledged_without_record")) {
		st_pending_unref(record);
		acknowledge(c, recorded);
	} else if (st_pending_wait(record) == ST_APPLIED) {
		acknowledge(c, recorded);
	} else {
		st_prop_unknown(&c->o.p);
	}
}

static void
commit_locked(struct commit *c)
{
	if (suits_parallel(c) && own_conditions_hold(c)) {
		commit_parallel(c);
		return;
	}
	CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_PREPARING);
	start_prepares(c, false);
	await_prepares(c);
	conclude(c);
}

static void
try_once(struct commit *c)
{
	enum cl_refusal why =
	    st_txn_new(c->o.p.group, c->m->deadline, &c->o.txn, &c->o.deadline);
	const struct cl_proposed *out = c->o.p.out;

	if (!why)
		why = st_prop_now(&c->o.p);
	if (!why)
		why = st_prop_deadline(&c->o.p, st_now(c->node));
	if (why) {
		refuse(c, why);
		return;
	}
	switch (st_prop_lock(&c->o.p)) {
	case ST_LOCKS_GRANTED:
		commit_locked(c);
		break;
	case ST_LOCKS_BUSY:
		CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_FAILED);
		metric_inc(M_NODE_TXN_BUSY);
		st_settle_old(c->o.p.group);
		break;
	case ST_LOCKS_HELD:
		st_prop_held(&c->o.p);
		break;
	case ST_LOCKS_WAITS:
		refuse(c, CL_REFUSE_DEADLINE);
		break;
	}
	/* After any other outcome, the next attempt needs the row locks. */
	st_prop_unlock(&c->o.p, out->outcome == CL_APPLIED);
}

/* ---- a commit that its gateway drives ---- */

/* The gateway may acknowledge the commit as soon as it has this answer. So only
 * its own request or a veto can abort the record. */
static void
record_locked(struct commit *c)
{
	struct st_prop *p = &c->o.p;
	struct st_pending *pending;
	struct st_part *record;
	enum cl_refusal why;

	if (!st_prop_conditions(p)) {
		st_prop_false(p);
		return;
	}
	why = suits_parallel(c) ? st_operation_stamp(&c->o, &p->out->stamp)
				: CL_REFUSE_BUSY;
	/* The record must be the transaction's only part in this group. */
	if (!why &&
	    st_txns_prepared_at(st_txns_find(p->group->txns, &c->o.txn)))
		why = CL_REFUSE_BUSY;
	if (why) {
		refuse(c, why);
		return;
	}
	CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_PREPARING);
	pending = st_operation_record(&c->o, p->out->stamp);
	p->out->index = pending->entry.index;
	st_txns_commit_record(p->group->txns, &c->o.txn)->patient = true;
	if (st_pending_wait(pending) != ST_APPLIED) {
		st_prop_unknown(p);
		return;
	}
	CL_ATTEMPT_MOVE(&p->attempt, CL_ATTEMPT_PREPARED);
	p->out->outcome = CL_APPLIED;
	record = st_txns_commit_record(p->group->txns, &c->o.txn);
	if (record)
		record->driven_until_us =
		    world_mono_us(c->node->world) + DRIVEN_US;
}

/* The session keeps its row locks, because the attempt may still fail. */
static void
record_for_gateway(struct commit *c)
{
	struct st_prop *p = &c->o.p;

	p->attempt.actor = CL_ACTOR_PARTICIPANT;
	p->predicted = c->m->predicted != 0;
	c->o.txn = (struct st_txn){
	    p->group->gid, c->m->txn_stamp, (uint32_t)c->m->txn_member};
	c->o.deadline = c->m->deadline;
	if (!st_operation_begin(&c->o))
		return;
	metric_inc(M_NODE_TXNS);
	if (st_prop_lock_or_refuse(p))
		record_locked(c);
	st_prop_unlock(p, false);
	st_operation_end(&c->o);
}

/* ---- one operation ---- */

/* Between two tries, longer each time; false: it would be too late.
 * The participants need about as long to abort their parts as the last try
 * took. An earlier try would fail on those parts, and leave others in turn. */
static bool
pause(struct commit *c, uint32_t tries, uint64_t tried_us)
{
	struct world *w = c->node->world;
	uint64_t abort_us = tries > 1 ? world_mono_us(w) - tried_us : 0;
	uint64_t most = (uint64_t)AGAIN_US << (tries < 6 ? tries : 6);
	uint64_t until;

	if (most > AGAIN_MAX_US)
		most = AGAIN_MAX_US;
	until = world_mono_us(w) + 1000 + world_random_below(w, most);
	if (abort_us > AGAIN_MAX_US)
		abort_us = AGAIN_MAX_US;
	if (until < world_mono_us(w) + abort_us)
		until = world_mono_us(w) + abort_us;
	return until < c->o.p.deadline_us &&
	       fiber_sleep(w, until) != WAKE_CANCEL;
}

static void
run(struct commit *c)
{
	uint64_t tried_us = 0;

	if (!st_operation_begin(&c->o))
		return;
	try_once(c);
	/* What stopped it may be the result of an earlier send. */
	for (uint32_t tries = 1;
	     !c->o.p.out->outcome && !st_operation_known(&c->o); tries++) {
		CL_ATTEMPT_MOVE(&c->o.p.attempt, CL_ATTEMPT_NEW);
		if (pause(c, tries, tried_us)) {
			tried_us = world_mono_us(c->node->world);
			try_once(c);
		} else {
			refuse(c, CL_REFUSE_BUSY);
		}
	}
	st_operation_end(&c->o);
}

/* A gateway sends the writes of one group as COMMIT to end its transaction.
 * Their entry is all that the commit takes. */
static struct err *
commit_alone(struct commit *c, uint64_t catalog, struct cl_proposed *out)
{
	TRY(st_propose(c->node, c->arena, &c->own, catalog, out));
	if (out->outcome == CL_APPLIED &&
	    st_rowlocks_committed(
		c->node, (const uint8_t *)c->m->session.p, c->m->age))
		out->failed = CL_COMMIT_UNLOCKED;
	return NULL;
}

struct err *
st_commit(struct st_node *n, struct arena *a, const struct cl_commit *m,
    uint64_t catalog, struct cl_proposed *out)
{
	struct commit *c = NEW(a, struct commit);
	uint64_t from = world_mono_us(n->world);

	memset(out, 0, sizeof *out);
	c->node = n;
	c->arena = a;
	c->m = m;
	c->age = m->age ? m->age : st_now(n);
	TRY(take_message(c));
	if (!c->n)
		return commit_alone(c, catalog, out);
	c->o.participants = c->gids;
	c->o.n_participants = c->n;
	c->o.p = (struct st_prop){.node = n,
	    .arena = a,
	    .m = &c->own,
	    .out = out,
	    .deadline_us = st_mono_of(n, m->deadline),
	    .age = c->age,
	    .attempt.actor = CL_ACTOR_COORDINATOR};
	cond_init(&c->ended, n->world);
	if (!st_prop_in_time(&c->o.p) || !st_prop_open(&c->o.p, catalog))
		return NULL;
	st_demand_note_part(c->o.p.group, c->own.writes, c->own.n_writes);
	if (m->txn_stamp)
		record_for_gateway(c);
	else
		run(c);
	metric_time(M_NODE_PROPOSE_TIME, world_mono_us(n->world) - from);
	if (out->outcome == CL_APPLIED && !m->txn_stamp &&
	    !st_holder_find(n, (const uint8_t *)m->session.p) &&
	    st_rowlocks_committed(n, (const uint8_t *)m->session.p, m->age))
		out->failed = CL_COMMIT_UNLOCKED;
	return NULL;
}
