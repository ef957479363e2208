#include "storage/txn/settle.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/raft/replicate.h"
#include "storage/raft/riders.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/state/txns.h"
#include "storage/txn/decide.h"
#include "storage/txn/known.h"
#include "storage/txn/notify.h"
#include "storage/txn/propose.h"
#include "storage/txn/push.h"
#include "storage/txn/reach.h"

#define CALL_US      5000000u
#define SWEEP_AGE_US 1000000u
/* In one go; what is left comes next time. */
#define ASKS_MAX    64u
#define TELLS_MAX   256u
#define SETTLED_MAX 1024u
#define MUTANT_AGE  3000000u

/* ---- asking ---- */

struct ask {
	struct st_node *node;
	struct arena *arena;
	struct st_gid gid; /* where it is prepared */
	struct st_txn txn;
	bool guards; /* it has locked rows that others refer to */
	struct cl_outcome_get m;
	cl_stamp committed; /* from the answer */
};

/* Still prepared? If not, it was resolved while the question was under way:
 * what the answer says may be about a decision that is forgotten. */
static bool
is_prepared(const struct ask *q)
{
	const struct st_group *g =
	    st_group_find(q->node, q->gid.placement, q->gid.slot);
	const struct st_tx *x = g ? st_txns_find(g->txns, &q->txn) : NULL;

	return x && st_txns_is_open(x);
}

static void
resolve(struct ask *q, uint8_t outcome)
{
	struct cl_resolve m =
	    st_resolve_message(q->gid, &q->txn, outcome, q->m.deadline);
	struct cl_resolved out;

	ASSERT(outcome == CL_COMMIT || outcome == CL_ABORT);
	m.committed = outcome == CL_COMMIT ? q->committed : 0;
	st_resolve_serve(q->node, &m, 0, &out);
}

static enum cl_decision
outcome_of(struct ask *q)
{
	struct st_node *n = q->node;
	const struct cl_told *told;
	struct st_reached r;

	/* Only in a cluster that was built of a witness is such a part open. */
	if (cl_placement_gone(n->catalog.snap, q->txn.gid.placement))
		return CL_ABORT;
	if (!st_reach(n, q->arena, q->txn.gid, CL_MSG_OUTCOME_GET, &q->m,
		world_mono_us(n->world) + CALL_US, &r) ||
	    r.kind != CL_MSG_OUTCOME)
		return CL_UNDECIDED;
	told = r.msg;
	q->committed = told->committed;
	return told->reason ? CL_UNDECIDED : (enum cl_decision)told->outcome;
}

/* A retired group may be gone by now, and the decision with it. If a backup
 * still needs its dropped tables, the newest catalog rules that out. */
static bool
may_resolve(struct ask *q)
{
	const struct cl_catalog_get newest = {.since = UINT64_MAX};
	struct st_node *n = q->node;
	struct cl_catalog_page page;

	if (!cl_placement_retired(n->catalog.snap, q->gid.placement))
		return true;
	return st_dropped_keeps_placement(n, q->gid.placement) &&
	       !mutate("kept_parts_unresolved") &&
	       !n->hooks->get_catalog(n, q->arena, &newest, false, &page) &&
	       !cl_placement_gone(n->catalog.snap, q->gid.placement) &&
	       !cl_placement_gone(n->catalog.snap, q->txn.gid.placement);
}

static void
ask_fiber(void *arg)
{
	struct ask *q = arg;
	struct st_node *n = q->node;
	enum cl_decision outcome = outcome_of(q);
	struct st_group *g;

	metric_inc(M_NODE_TXN_ASKED);
	if ((outcome == CL_COMMIT || outcome == CL_ABORT) && may_resolve(q) &&
	    is_prepared(q)) {
		if (q->guards && outcome == CL_ABORT)
			metric_inc(M_NODE_FK_STALE);
		resolve(q, (uint8_t)outcome);
	}
	g = st_group_find(n, q->gid.placement, q->gid.slot);
	if (outcome == CL_UNDECIDED)
		st_known_note(g, &q->txn, q->committed);
	if (g && g->txns)
		st_txns_asking(g->txns, &q->txn, false);
	arena_free(q->arena);
	st_background_end(n);
}

/* Returns whether a question was sent. */
static bool
ask(struct st_group *g, const struct st_part *p)
{
	struct st_node *n = g->node;
	const struct st_entry *e = &p->e;
	struct st_tx *x = st_txns_find(g->txns, &e->txn);
	struct arena *a;
	struct ask *q;

	if (x->asking || !st_txns_is_open(x) || n->state > ST_NODE_SERVING)
		return false;
	st_txns_asking(g->txns, &e->txn, true);
	a = arena_new(n->arena, "ask");
	q = NEW(a, struct ask);
	*q = (struct ask){.node = n,
	    .arena = a,
	    .gid = g->gid,
	    .txn = e->txn,
	    .guards = st_part_guards(p, n->catalog.snap)};
	q->m = st_outcome_message(e);
	st_background(n, "ask outcome", ask_fiber, q);
	return true;
}

/* In a build with mutations: decided by the clock of whoever waits. */
static void
give_up_alone(struct st_group *g, const struct st_part *p)
{
	struct st_entry e = {.kind = ST_ENTRY_RESOLVE,
	    .txn = p->e.txn,
	    .outcome = CL_ABORT,
	    .deadline = p->e.deadline};

	(void)st_propose_entry(g, &e);
}

static void
ask_old(struct st_group *g, uint64_t age_us)
{
	uint64_t now = world_mono_us(g->node->world);
	uint32_t asked = 0;

	LIST_FOREACH_SAFE(at, st_txns_parts(g->txns))
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (!p->since_us)
			p->since_us = now;
		if (p->gone || now - p->since_us < age_us ||
		    !st_txns_is_applied(g->txns, p->e.index))
			continue;
		if (mutate("txn_local_timeout") &&
		    now - p->since_us > MUTANT_AGE) {
			give_up_alone(g, p);
			return;
		}
		if (ask(g, p) && ++asked == ASKS_MAX)
			return;
	}
}

void
st_settle_hurry(struct st_group *g)
{
	if (!g->txns || g->state != ST_GROUP_LEADING)
		return;
	st_riders_note_contention(g);
	if (!mutate("waiter_leaves_riders"))
		st_riders_flush(g);
	st_replicate_hurry(g);
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->patient && !st_entry_is_commit_record(&p->e) &&
		    !p->rider.committed && !mutate("waiter_stays_patient"))
			(void)ask(g, p);
		p->patient = false;
	}
}

void
st_settle_old(struct st_group *g)
{
	st_settle_hurry(g);
	if (g->txns && g->state == ST_GROUP_LEADING)
		ask_old(g, ST_SETTLE_PAUSE_US);
}

/* ---- telling ---- */

struct tell {
	struct st_node *node;
	struct arena *arena;
	struct st_txn txn;
	struct st_gid to;
	uint32_t number; /* of the participant; UINT32_MAX: of no decision */
	struct cl_resolve m;
};

static struct st_decision *
decision_of(struct st_node *n, const struct st_txn *txn)
{
	const struct st_group *g =
	    st_group_find(n, txn->gid.placement, txn->gid.slot);
	const struct st_tx *x = g ? st_txns_find(g->txns, txn) : NULL;

	return x ? x->decision : NULL;
}

static void
tell_fiber(void *arg)
{
	struct tell *t = arg;
	struct st_node *n = t->node;
	uint64_t until = world_mono_us(n->world) + CALL_US;
	struct st_decision *d;
	struct st_reached r;
	bool done =
	    cl_placement_gone(n->catalog.snap, t->to.placement) ||
	    (st_reach(n, t->arena, t->to, CL_MSG_RESOLVE, &t->m, until, &r) &&
		r.kind == CL_MSG_RESOLVED && !r.why);

	d = t->number == UINT32_MAX ? NULL : decision_of(n, &t->txn);
	if (d && t->number < d->n_participants) {
		d->telling[t->number] = false;
		d->told[t->number] |= done;
	}
	arena_free(t->arena);
	st_background_end(n);
}

static void
tell(struct st_node *n, const struct st_txn *txn, uint8_t outcome,
    cl_stamp deadline, struct st_gid to, uint32_t number)
{
	struct arena *a = arena_new(n->arena, "tell");
	struct tell *t = NEW(a, struct tell);
	const struct st_decision *d =
	    outcome == CL_COMMIT ? decision_of(n, txn) : NULL;

	*t = (struct tell){n, a, *txn, to, number,
	    st_resolve_message(to, txn, outcome, deadline)};
	if (d)
		t->m.committed = d->committed;
	st_background(n, "tell outcome", tell_fiber, t);
}

static uint32_t
tell_all(struct st_group *g, const struct st_txn *txn, struct st_decision *d)
{
	uint32_t n = 0;

	if (g->node->state > ST_NODE_SERVING)
		return 0;
	st_txns_telling(g->txns, d, world_mono_us(g->node->world));
	for (uint32_t i = 0; i < d->n_participants; i++) {
		if (d->told[i] || d->telling[i])
			continue;
		d->telling[i] = true;
		if (!st_notify(g->node, d, i))
			tell(g->node, txn, d->outcome, d->deadline,
			    d->participants[i], i);
		n++;
	}
	return n;
}

void
st_settle_tell(struct st_group *g, const struct st_txn *txn)
{
	struct st_decision *d = decision_of(g->node, txn);

	if (d)
		(void)tell_all(g, txn, d);
}

void
st_settle_notified(
    struct st_node *n, const struct st_txn *txn, uint32_t number, bool applied)
{
	struct st_decision *d = decision_of(n, txn);

	if (!d || number >= d->n_participants)
		return;
	d->told[number] |= applied;
	d->telling[number] = !d->told[number] && n->state <= ST_NODE_SERVING;
	if (d->telling[number])
		tell(n, txn, d->outcome, d->deadline, d->participants[number],
		    number);
}

void
st_settle_tell_abort(struct st_node *n, const struct st_txn *txn,
    cl_stamp deadline, const struct st_gid *gids, uint32_t count)
{
	for (uint32_t i = 0; i < count && n->state <= ST_NODE_SERVING; i++)
		tell(n, txn, CL_ABORT, deadline, gids[i], UINT32_MAX);
}

/* ---- writers ---- */

static bool
must_wait(struct st_group *g, const struct cl_propose *m)
{
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (!st_locks_free(
			&g->locks, NULL, m->conds[i].key, CL_ROW_KEY_SHARE))
			return true;
	for (uint32_t i = 0; i < m->n_writes; i++)
		if (!st_locks_free(
			&g->locks, NULL, m->writes[i].key, CL_ROW_UPDATE))
			return true;
	return false;
}

/* To examine more would cost more than a frame that leaves early. */
#define EXAMINED_WRITES 512u

void
st_settle_for_write(struct st_node *n, const struct cl_propose *m)
{
	struct st_group *g = st_group_find(n, m->placement, m->slot);

	if (g && g->txns && !list_empty(st_txns_parts(g->txns)) &&
	    (m->n_writes > EXAMINED_WRITES || must_wait(g, m)))
		st_settle_hurry(g);
}

/* ---- readers ---- */

struct look {
	struct st_serving *on;
	const struct cl_point *points;
	uint32_t n_points, point;
	const struct st_key_range *ranges;
	/* What is in the way. */
	struct st_group *group;
	const struct st_part *part;
	enum st_obstacle obstacle;
};

/* `req` is of a part in l->group that writes a key of the read. */
static bool
obstructs(void *arg, const struct st_lock_req *req)
{
	struct look *l = arg;
	struct st_serving *on = l->on;
	const struct st_tx *x = st_txns_find(l->group->txns, &req->txn);

	if ((on->as && st_txn_eq(&req->txn, &on->as->txn)) ||
	    (on->prepared_upto && st_txns_prepared_at(x) > on->prepared_upto))
		return false;
	if (l->points &&
	    st_known_passes(on, l->point, l->points[l->point].key, req->owner))
		return false;
	l->part = req->owner;
	l->obstacle = st_push_judge(on, l->group, x, l->part);
	return l->obstacle != ST_OBSTACLE_NONE;
}

static bool
range_is_obstructed(struct look *l, struct st_key_range keys)
{
	LIST_FOREACH(at, st_txns_parts(l->group->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (st_part_writes(p, keys.from, keys.to) &&
		    obstructs(l, &p->locks))
			return true;
	}
	return false;
}

/* Whether a prepared write is in the way of the read. */
static bool
is_obstructed(struct look *l)
{
	const struct st_serving *on = l->on;

	for (uint32_t i = 0; i < l->n_points; i++) {
		l->group = on->groups[i];
		l->point = i;
		if (l->group->txns && st_locks_prepared_if(&l->group->locks,
					  l->points[i].key, obstructs, l))
			return true;
	}
	for (size_t i = 0; l->ranges && i < on->n; i++) {
		l->group = on->groups[i];
		if (l->group->txns && range_is_obstructed(l, l->ranges[i]))
			return true;
	}
	return false;
}

static bool
still_led(const struct st_serving *on)
{
	for (size_t i = 0; i < on->n; i++)
		if (!st_group_leads(on->groups[i], &on->ballots[i]))
			return false;
	return true;
}

static bool
wait_until_free(struct look *l)
{
	struct st_serving *on = l->on;
	struct world *w = on->node->world;
	bool pushes = true;

	if (on->as && mutate("look_past_prepared"))
		return true;
	while (is_obstructed(l)) {
		struct st_group *g = l->group;
		uint64_t now = world_mono_us(w);
		uint64_t look = now + ST_SETTLE_PAUSE_US;
		enum wake why;

		if (!still_led(on) || now >= on->deadline_us) {
			on->why = CL_REFUSE_LEADER;
			return false;
		}
		if (l->obstacle == ST_OBSTACLE_STAMP) {
			on->why = CL_REFUSE_UNCERTAIN;
			return false;
		}
		if (l->obstacle == ST_OBSTACLE_PUSH && pushes) {
			pushes =
			    st_push(on, st_txns_find(g->txns, &l->part->e.txn));
			continue;
		}
		pushes = true;
		/* Wait-die, as for locks: both might look at what the other
		 * has prepared. */
		if (on->as && l->part->e.age <= on->as->age &&
		    !l->part->locks.committed) {
			on->why = CL_REFUSE_OLDER;
			return false;
		}
		metric_inc(M_NODE_TXN_WAITS);
		st_settle_hurry(g);
		why = cond_wait(&g->settled,
		    look < on->deadline_us ? look : on->deadline_us);
		if (why == WAKE_CANCEL) {
			on->why = CL_REFUSE_STOPPING;
			return false;
		}
		if (why == WAKE_DEADLINE)
			st_settle_old(g);
	}
	return true;
}

bool
st_settle_needed(const struct st_serving *on)
{
	if (on->consistency == CL_ONE)
		return false;
	for (size_t i = 0; i < on->n; i++)
		if (on->groups[i]->txns)
			return true;
	return false;
}

bool
st_settle_points(
    struct st_serving *on, const struct cl_point *points, uint32_t n)
{
	struct look l = {.on = on, .points = points, .n_points = n};
	const struct st_group *hurried = NULL;

	if (!st_settle_needed(on) || mutate("read_past_prepared"))
		return true;
	if (!wait_until_free(&l))
		return false;
	/* The session's commit will need the keys. */
	for (uint32_t i = 0; on->locks_rows && on->known && i < n; i++) {
		if (!on->known[i].committed || on->groups[i] == hurried)
			continue;
		st_settle_hurry(on->groups[i]);
		hurried = on->groups[i];
	}
	return true;
}

bool
st_settle_ranges(struct st_serving *on, const struct st_key_range *ranges)
{
	struct look l = {.on = on, .ranges = ranges};

	return !st_settle_needed(on) || mutate("range_past_prepared") ||
	       wait_until_free(&l);
}

/* ---- the sweeper ---- */

static bool
all_told(const struct st_decision *d)
{
	for (uint32_t i = 0; i < d->n_participants; i++)
		if (!d->told[i])
			return false;
	return true;
}

/* Decisions that everybody knows may be forgotten; the others are told again.
 * `txns` has room for SETTLED_MAX. True: there may be more of them. */
static bool
sweep_decisions(struct st_group *g, struct st_txn *txns)
{
	struct st_entry e = {.kind = ST_ENTRY_SETTLED, .txns = txns};
	uint64_t now = world_mono_us(g->node->world);
	struct st_decision *d = NULL;
	uint32_t told = 0;
	struct st_txn id;

	while (e.n_txns < SETTLED_MAX &&
	       (d = st_txns_unsettled(g->txns, d, &id))) {
		if (!st_txns_is_applied(g->txns, d->index))
			continue;
		if (all_told(d))
			txns[e.n_txns++] = id;
		else if (now - d->told_us >= SWEEP_AGE_US && told < TELLS_MAX)
			told += tell_all(g, &id, d);
	}
	return e.n_txns && st_propose_entry(g, &e) && e.n_txns == SETTLED_MAX;
}

/* An idle group's entry, by whose stamp things are forgotten. */
static void
sweep_old(struct st_group *g)
{
	struct st_entry e = {.kind = ST_ENTRY_EMPTY};
	cl_stamp next = st_txns_next_forget(g->txns);

	if (next && next < st_now(g->node) && g->raft->applied == g->raft->last)
		(void)st_propose_entry(g, &e);
}

void
st_settle_sweep(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "settle");
	struct st_group **all =
	    NEW_N(a, struct st_group *, map_count(n->groups) + 1);
	struct st_txn *txns = NEW_N(a, struct st_txn, SETTLED_MAX);
	size_t count = 0, at = 0;
	void *v;

	/* Groups may be added while an entry is under way. */
	while (map_next(n->groups, &at, NULL, &v))
		all[count++] = TAKE(struct st_group, v, ST_GROUP_MAGIC);
	for (size_t i = 0; i < count; i++) {
		struct st_group *g = all[i];

		if (g->txns && g->state == ST_GROUP_LEADING)
			ask_old(g, SWEEP_AGE_US);
		while (g->txns && g->state == ST_GROUP_LEADING &&
		       sweep_decisions(g, txns))
			continue;
		if (g->txns && g->state == ST_GROUP_LEADING)
			sweep_old(g);
	}
	arena_free(a);
}
