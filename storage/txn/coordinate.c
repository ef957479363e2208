/* One transaction from its message to its answer:
 *
 *   locks of the own part, in memory
 *     -> Prepare to every other group, side by side
 *     -> all prepared: own conditions -> Decide{commit}, with the own writes
 *        one is false:                   Decide{abort}, with the result
 *        else:                           Decide{abort}, and again or refused
 *     -> answer -> Resolve to every other group, in the background
 *
 * It decides in the ballot in which it began, or not at all: who comes after
 * finds what the log says, and gives up what it says nothing of.
 *
 * A parallel commit (parallel.h) checks the own conditions first, prepares the
 * own part along with the others, and answers before Decide{commit}. */
#include "storage/txn/coordinate.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/locks.h"
#include "storage/raft/catalog.h"
#include "storage/raft/elect.h"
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
/* A larger own part would lose more by its second write than it gains. */
#define PARALLEL_BYTES (32u << 10)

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
	bool parallel;    /* the present try has a commit record */
	uint32_t running; /* fibers of the present try */
	struct cond ended;
};

enum try_end {
	TRY_ANSWERED, /* the answer is set */
	TRY_AGAIN,    /* nothing was done: once more, under a new id */
	TRY_REFUSED /* nothing was done, and nothing will: the answer is set */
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
start_prepares(struct commit *c)
{
	struct st_txn *t = &c->o.txn;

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
		m->parallel = c->parallel;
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
	       why == CL_REFUSE_MEMORY || why == CL_REFUSE_LOCKED;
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

static enum try_end
refuse(struct commit *c, enum cl_refusal why)
{
	c->o.p.out->n_rows = 0;
	c->o.p.out->leader = 0;
	st_prop_refuse(&c->o.p, why);
	return TRY_REFUSED;
}

/* Nothing was decided with a result. */
static enum try_end
undecided(struct commit *c, enum cl_refusal why)
{
	bool aborted = give_up(c);

	/* The next leader commits it if it finds all parts prepared. */
	if (!aborted && c->parallel && !mutate("refused_with_record")) {
		st_operation_unknown(&c->o);
		return TRY_ANSWERED;
	}
	/* LEFT speaks of all sends: another leader may have committed one. */
	if (!aborted && why == CL_REFUSE_LEFT && !mutate("left_by_deposed"))
		why = CL_REFUSE_LEADER;
	c->o.p.out->n_rows = 0;
	return why && why != CL_REFUSE_BUSY ? refuse(c, why) : TRY_AGAIN;
}

static enum try_end
not_prepared(struct commit *c)
{
	const struct cl_proposed *a = why_not(c);
	enum try_end end =
	    undecided(c, a ? (enum cl_refusal)a->reason : CL_REFUSE_NONE);

	if (a && end == TRY_REFUSED) {
		/* The row that is locked. */
		c->o.p.out->rows = a->rows;
		c->o.p.out->n_rows = a->n_rows;
		c->o.p.out->failed = a->failed;
	}
	return end;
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

static enum try_end
conclude(struct commit *c)
{
	enum cl_outcome outcome = CL_FALSE;
	struct st_pending *pending;
	enum cl_refusal why;

	if (!take_false(c)) {
		if (!all_prepared(c))
			return not_prepared(c);
		follow_parts(c);
		/* Under the own locks, which are held since before. */
		if (st_prop_conditions(&c->o.p))
			outcome = CL_APPLIED;
	}
	why = st_operation_decide(&c->o, outcome, &pending);
	if (why)
		return undecided(c, why);
	st_operation_wait(&c->o, outcome, pending);
	if (c->o.p.out->outcome == CL_FALSE)
		st_settle_tell_abort(
		    c->node, &c->o.txn, c->o.deadline, c->gids, c->n);
	return TRY_ANSWERED;
}

/* ---- one parallel try ---- */

/* Recovery must be able to ask every participant, so none may be retired before
 * the coordinator's group is. A split would have to wait for the own part. */
static bool
suits_parallel(const struct commit *c)
{
	const struct st_node *n = c->node;
	const struct cl_cluster *cluster = cl_catalog_cluster(n->catalog.snap);
	size_t bytes = 0;

	if (!n->conf.parallel_commit || !cluster ||
	    cluster->level < CL_FEATURE_PARALLEL_COMMIT ||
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
	return bytes <= PARALLEL_BYTES;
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

static void
acknowledge(struct commit *c, cl_stamp recorded)
{
	struct cl_proposed *out = c->o.p.out;

	follow_parts(c);
	out->outcome = CL_APPLIED;
	out->stamp = c->own.after > recorded ? c->own.after : recorded;
	metric_inc(M_NODE_TXN_COMMITTED);
	metric_inc(M_NODE_TXN_PARALLEL);
	st_parallel_finish(c->o.p.group, &c->o.txn, out->stamp);
}

static enum try_end
commit_parallel(struct commit *c)
{
	struct st_pending *record;
	cl_stamp recorded;
	enum cl_refusal why = st_operation_stamp(&c->o, &recorded);

	if (why)
		return undecided(c, why);
	c->parallel = true;
	/* These fibers run after the append, and before the log's. So Prepares
	 * at this node share the record's flush and frames. */
	start_prepares(c);
	record = st_operation_record(&c->o, recorded);
	c->o.p.out->index = record->entry.index;
	await_prepares(c);
	if (!all_prepared(c)) {
		st_pending_unref(record);
		return conclude(c);
	}
	if (mutate("acknowledged_without_record")) {
		st_pending_unref(record);
	} else if (st_pending_wait(record) != ST_APPLIED) {
		st_operation_unknown(&c->o);
		return TRY_ANSWERED;
	}
	acknowledge(c, recorded);
	return TRY_ANSWERED;
}

static enum try_end
commit_locked(struct commit *c)
{
	c->parallel = false;
	if (suits_parallel(c) && own_conditions_hold(c))
		return commit_parallel(c);
	start_prepares(c);
	await_prepares(c);
	return conclude(c);
}

static enum try_end
try_once(struct commit *c)
{
	enum cl_refusal why =
	    st_txn_new(c->o.p.group, c->m->deadline, &c->o.txn, &c->o.deadline);
	enum try_end end = TRY_AGAIN;

	if (!why)
		why = st_prop_now(&c->o.p);
	if (!why)
		why = st_prop_deadline(&c->o.p, st_now(c->node));
	if (why)
		return refuse(c, why);
	switch (st_prop_lock(&c->o.p)) {
	case ST_LOCKS_GRANTED:
		end = commit_locked(c);
		break;
	case ST_LOCKS_BUSY:
		metric_inc(M_NODE_TXN_BUSY);
		st_settle_old(c->o.p.group);
		break;
	case ST_LOCKS_HELD:
		st_prop_held(&c->o.p);
		end = TRY_REFUSED;
		break;
	case ST_LOCKS_WAITS:
		end = refuse(c, CL_REFUSE_DEADLINE);
		break;
	}
	st_prop_unlock(&c->o.p, end == TRY_ANSWERED);
	return end;
}

/* ---- one operation ---- */

/* Between two tries, longer each time; false: it would be too late. */
static bool
pause(struct commit *c, uint32_t tries)
{
	struct world *w = c->node->world;
	uint64_t most = (uint64_t)AGAIN_US << (tries < 6 ? tries : 6);
	uint64_t until;

	if (most > AGAIN_MAX_US)
		most = AGAIN_MAX_US;
	until = world_mono_us(w) + 1000 + world_random_below(w, most);
	return until < c->o.p.deadline_us &&
	       fiber_sleep(w, until) != WAKE_CANCEL;
}

static void
run(struct commit *c)
{
	enum try_end end = TRY_AGAIN;

	if (!st_operation_begin(&c->o))
		return;
	for (uint32_t tries = 0; end == TRY_AGAIN; tries++) {
		if (tries && !pause(c, tries)) {
			(void)refuse(c, CL_REFUSE_BUSY);
			break;
		}
		end = try_once(c);
		/* What stopped it may be the result of an earlier send. */
		if (end == TRY_AGAIN && st_operation_known(&c->o))
			break;
	}
	st_operation_end(&c->o);
}

static struct err *
coordinate(struct commit *c, uint64_t catalog)
{
	struct st_node *n = c->node;
	struct st_gid gid = {c->own.placement, c->own.slot, c->own.epoch};
	uint64_t from = world_mono_us(n->world);
	struct st_refusal why;

	why.why = st_prop_deadline(&c->o.p, st_now(n));
	if (why.why) {
		st_prop_refuse(&c->o.p, why.why);
		return NULL;
	}
	c->o.p.group = st_group_lead(n, gid, catalog, c->o.p.deadline_us, &why);
	if (!c->o.p.group) {
		c->o.p.out->leader = why.leader;
		st_prop_refuse(&c->o.p, why.why);
		return NULL;
	}
	if (st_prop_tables(&c->o.p) == CL_REFUSE_CATALOG)
		st_catalog_wait(n, catalog, c->o.p.deadline_us);
	c->o.p.ballot = c->o.p.group->ballot;
	run(c);
	metric_time(M_NODE_PROPOSE_TIME, world_mono_us(n->world) - from);
	return NULL;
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
	    .catalog = catalog,
	    .age = c->age};
	cond_init(&c->o.p.granted, n->world);
	cond_init(&c->ended, n->world);
	TRY(coordinate(c, catalog));
	if (out->outcome == CL_APPLIED &&
	    !st_holder_find(n, (const uint8_t *)m->session.p))
		out->failed = CL_COMMIT_UNLOCKED;
	return NULL;
}
