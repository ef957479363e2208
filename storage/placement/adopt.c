#include "storage/placement/adopt.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/loss.h"
#include "cluster/transfer.h"
#include "storage/placement/leave.h"
#include "storage/placement/merge.h"
#include "storage/placement/rounds.h"
#include "storage/raft/elect.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/peer.h"
#include "storage/serving/adopted.h"
#include "storage/state/passed.h"
#include "storage/txn/drain.h"
#include "storage/txn/lock_transfer.h"
#include "storage/txn/propose.h"
#include "storage/txn/transfer_check.h"

/* A replica that misses the adoption needs a snapshot of the whole target
 * group, so each step waits this long for the live ones. */
#define STRAGGLER_US 1000000u
#define LOOK_US      2000u
/* Between two polls of the replicas. */
#define POLL_US 20000u
/* A transfer is cancelled if one of its steps takes longer. */
#define STEP_US 2000000u
/* After a failed drain or a cancellation, the shards are left alone this long.
 */
#define REST_US 300000u
/* Attempts to commit the end of a transfer beside other catalog changes. */
#define END_TRIES 16

/* One ADOPT request. */
struct adopting {
	struct st_node *node;
	struct arena *arena;
	const struct cl_adopt *m;
	const struct cl_catalog *catalog;
	const struct cl_table *table; /* NULL: it is a transfer of shards */
	uint32_t source;              /* the placement */
	struct st_gid *gids;          /* of the groups in the request */
	struct st_group **groups;     /* NULL: this node has no replica */
	struct st_schema *ids;
	uint32_t n_ids;
	uint64_t deadline_us;
	bool failed; /* the transfer is to be cancelled */
};

/* False when the time is up. */
static bool
pause_until(struct st_node *n, uint64_t us, uint64_t until_us)
{
	uint64_t now = world_mono_us(n->world);

	return now < until_us && n->state == ST_NODE_SERVING &&
	       fiber_sleep(n->world, now + us) != WAKE_CANCEL;
}

/* The adopting placement, while that adoption is in progress. */
static const struct cl_placement *
target_of(const struct cl_catalog *c, const struct cl_adopt *m)
{
	const struct cl_placement *p = cl_catalog_placement(c, m->placement);

	return p && cl_adoption_is_open(c, p, m->number) ? p : NULL;
}

/* False if the request is not about the adoption in progress. */
static bool
open_request(struct adopting *x, uint64_t catalog)
{
	const struct cl_adopt *m = x->m;
	const struct cl_placement *p;
	enum cl_refusal why;

	if (!st_catalog_wait(x->node, catalog, x->deadline_us))
		return false;
	x->catalog = st_catalog_pin(x->node, x->arena);
	p = target_of(x->catalog, m);
	if (!p)
		return false;
	x->table = cl_adoption_table(x->catalog, p);
	x->source = x->table ? x->table->placement : p->id;
	if (x->table)
		x->n_ids =
		    st_table_row_ids(x->arena, x->catalog, x->table, &x->ids);
	x->gids = st_rounds_gids(x->arena,
	    m->step == CL_ADOPT_FREEZE ? x->source : m->placement, m->slots,
	    m->n_slots);
	x->groups = NEW_N(x->arena, struct st_group *, m->n_slots + 1);
	for (uint32_t i = 0; i < m->n_slots; i++)
		x->groups[i] = st_group_open(
		    x->node, x->gids[i], catalog, x->deadline_us, &why);
	return true;
}

static bool
all_keep_up(const struct st_group *g)
{
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (!st_replicate_keeps_up(g, g->raft->members[i]))
			return false;
	return true;
}

/* ---- freezing the rows, at the source's leaders ---- */

static bool
is_frozen(const struct adopting *x, const struct st_group *g)
{
	if (!x->table)
		return g->owned.frozen >= x->m->number;
	for (uint32_t i = 0; i < x->n_ids; i++)
		if (!st_group_left(g, x->ids[i].table))
			return false;
	return !st_adopted_has_old_fence(g);
}

static void
freeze_shards(struct adopting *x, struct st_group *g)
{
	if (st_group_is_leading(g) && all_keep_up(g) &&
	    !st_drain_and_freeze(g, x->m->number))
		(void)pause_until(x->node, REST_US, x->deadline_us);
}

static void
freeze(struct adopting *x)
{
	uint64_t until;

	if (x->table)
		st_leave_freeze(x->node, x->arena, x->catalog, x->table,
		    x->groups, x->m->n_slots);
	else
		freeze_shards(x, x->groups[0]);
	until = world_mono_us(x->node->world) + STRAGGLER_US;
	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		struct st_group *g = x->groups[i];

		if (!st_group_is_leading(g) || !is_frozen(x, g))
			continue;
		/* Witnesses need the commit index too. */
		st_replicate_wake(g);
		st_replicate_most(g, g->raft->applied, until);
	}
}

/* ---- taking it over, at the target's leaders ---- */

static bool
is_taken(const struct adopting *x, const struct st_group *g)
{
	return st_adopted_number(g, mutate("adoption_by_append")
					? g->raft->last
					: g->raft->applied) >= x->m->number;
}

static bool
may_take(const struct adopting *x, const struct st_group *g)
{
	return st_group_is_leading(g) &&
	       st_adopted_number(g, g->raft->last) < x->m->number;
}

/* The live replicas of one group. */
struct holders {
	uint32_t have, lack;
	bool self;
};

static bool
holds(const struct adopting *x, struct st_group *g)
{
	return x->m->step >= CL_ADOPT_READY ? st_adopted_could_hold(g)
					    : st_adopted_check(g);
}

static void
ask_holder(const struct adopting *x, struct arena *a, uint32_t member,
    struct holders *counts)
{
	struct cl_adopt m = {.placement = x->m->placement,
	    .number = x->m->number,
	    .step = x->m->step == CL_ADOPT_READY ? CL_ADOPT_COULD_HOLD
						 : CL_ADOPT_HOLDS,
	    .slots = NEW_N(a, struct cl_slot_ref, x->m->n_slots + 1)};
	uint32_t *at = NEW_N(a, uint32_t, x->m->n_slots + 1);
	const struct cl_progress *told = NULL;
	struct st_reply_msg reply;

	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		const struct st_group *g = x->groups[i];

		if (!may_take(x, g) ||
		    st_group_rank(g, member) == g->raft->n_members)
			continue;
		at[m.n_slots] = i;
		m.slots[m.n_slots++] = x->m->slots[i];
	}
	if (m.n_slots &&
	    !st_member_call(x->node, a, member, CL_MSG_ADOPT, &m,
		world_mono_us(x->node->world) + STRAGGLER_US, &reply) &&
	    reply.kind == CL_MSG_PROGRESS)
		told = reply.msg;
	for (uint32_t i = 0; i < m.n_slots; i++) {
		bool has = told && told->n_slots == m.n_slots &&
			   told->slots[i].state == CL_SLOT_DONE;

		counts[at[i]].have += has;
		counts[at[i]].lack += !has;
	}
}

/* Returns whether all live replicas hold the rows. */
static bool
count_holders(const struct adopting *x, struct holders *counts)
{
	struct arena *a = arena_new(x->arena, "holders");
	const struct cl_object *o;
	bool all = true;
	size_t at = 0;

	for (uint32_t i = 0; i < x->m->n_slots; i++) {
		bool asked = may_take(x, x->groups[i]);
		bool has = asked && holds(x, x->groups[i]);

		counts[i] = (struct holders){has, asked && !has, has};
	}
	while ((o = cl_each(x->catalog, CL_MEMBER, &at)))
		if (o->id != x->node->id.member &&
		    st_link_alive(x->node, o->id))
			ask_holder(x, a, o->id, counts);
	for (uint32_t i = 0; i < x->m->n_slots; i++)
		all &= !counts[i].lack;
	arena_free(a);
	return all;
}

/* The tables of which the group receives shards. A group that is younger than a
 * table's last change learns its version here; no version may decrease. */
static void
list_tables(
    const struct adopting *x, const struct st_group *g, struct st_entry *e)
{
	const struct cl_placement *p = target_of(x->catalog, x->m);
	const struct cl_object *list;
	struct st_schema *ids = NULL;
	uint32_t n = 0, cap = 0;
	size_t at = 0;

	while ((list = cl_transfer_next(x->catalog, p, g->gid.slot, &at))) {
		const struct cl_table *t =
		    cl_catalog_table(x->catalog, list->id);
		uint32_t logged = st_group_schema(g, list->id);

		ids = arena_more(x->arena, ids, n, &cap, sizeof *ids);
		ids[n++] = (struct st_schema){
		    list->id, t && t->version > logged ? t->version : logged};
	}
	e->adopted = ids;
	e->n_adopted = n;
	e->ranges = st_ranges_in_transfer(x->arena, x->catalog, p, g->gid.slot);
}

/* Returns NULL if this node may not append the entry now. Its timestamp is
 * above that of every adopted row. */
static struct st_pending *
append(const struct adopting *x, struct st_group *g)
{
	struct st_entry e = {.kind = ST_ENTRY_ADOPT,
	    .version = x->m->number,
	    .comes_from = x->source,
	    .adopted = x->ids,
	    .n_adopted = x->n_ids,
	    .ranges =
		st_ranges_of_tables(x->arena, x->catalog, x->ids, x->n_ids)};

	/* Unlike a transfer, the adoption of a table cannot be cancelled. */
	if (!st_lock_transfer_adopt(g, x->m->number, x->table != NULL))
		return NULL;
	while (x->node->state == ST_NODE_SERVING && may_take(x, g) &&
	       target_of(x->node->catalog.snap, x->m) && st_adopted_holds(g)) {
		cl_stamp after = g->last_stamp;
		enum cl_clock_state why;

		if (!x->table)
			list_tables(x, g, &e);
		if (!e.n_adopted || (!x->table && st_adopted_is_behind(g)))
			break;
		st_adopted_stamps(g, &after, &e.floor);
		e.stamp = st_clock_next(x->node, after, &why);
		if (e.stamp) {
			st_transfer_check(g, &e);
			return st_group_append(g, &e);
		}
		if (why == CL_CLOCK_SKEW)
			break;
		st_clock_wait(x->node);
	}
	return NULL;
}

/* Witnesses count too. A learner of a move does not: it may lack the rows, and
 * gets no snapshot before they have arrived. */
static bool
has_straggler(const struct st_group *g, uint64_t index)
{
	for (uint32_t i = 0; st_group_is_leading(g) && i < g->n_peers; i++)
		if (g->peers[i].raft->match < index &&
		    (!g->peers[i].raft->learner || g->peers[i].witness) &&
		    st_link_alive(g->node, g->peers[i].member))
			return true;
	return false;
}

static bool
voters_have(const struct st_group *g, uint64_t index)
{
	for (uint32_t i = 0; i < g->n_peers; i++)
		if (g->peers[i].raft->match < index &&
		    !g->peers[i].raft->learner)
			return false;
	return true;
}

/* A replica that has refused the entry gets it again at once. */
static void
await_replicas(
    struct adopting *x, struct st_group *g, uint64_t index, uint64_t until_us)
{
	do
		st_replicate_wake(g);
	while (st_group_is_leading(g) &&
	       (!is_taken(x, g) || has_straggler(g, index)) &&
	       pause_until(x->node, LOOK_US, until_us));
}

/* An Adopt entry that no majority can append would stop the group's log, so the
 * leader asks first. A transfer is cancelled unless all voters take part,
 * which is cheaper than a snapshot. Safety depends on neither rule. */
static void
take(struct adopting *x)
{
	struct st_node *n = x->node;
	uint32_t count = x->m->n_slots;
	struct holders *counts = NEW_N(x->arena, struct holders, count + 1);
	uint64_t *index = NEW_N(x->arena, uint64_t, count + 1);
	uint64_t until = world_mono_us(n->world) + STRAGGLER_US;

	while (!count_holders(x, counts) && pause_until(n, POLL_US, until))
		continue;
	for (uint32_t i = 0; i < count; i++) {
		struct st_group *g = x->groups[i];
		struct st_pending *p =
		    counts[i].self &&
			    counts[i].have > (x->table ? g->raft->n_members / 2
						       : g->raft->n_members - 1)
			? append(x, g)
			: NULL;

		x->failed |= !x->table && !p && may_take(x, g);
		if (!p)
			continue;
		index[i] = p->entry.index;
		st_pending_unref(p);
	}
	until = world_mono_us(n->world) + STRAGGLER_US;
	for (uint32_t i = 0; i < count; i++) {
		if (!index[i])
			continue;
		await_replicas(x, x->groups[i], index[i], until);
		x->failed |= !x->table && !voters_have(x->groups[i], index[i]);
	}
}

/* Shards are frozen only when their targets can take them at once. */
static bool
are_ready(const struct adopting *x)
{
	bool ready = count_holders(
	    x, NEW_N(x->arena, struct holders, x->m->n_slots + 1));

	for (uint32_t i = 0; i < x->m->n_slots; i++)
		ready &= !st_group_is_leading(x->groups[i]) ||
			 all_keep_up(x->groups[i]);
	if (!ready)
		(void)pause_until(x->node, POLL_US, x->deadline_us);
	return ready;
}

/* ---- answering ---- */

/* An applied entry is committed, so any replica can report it. The group may be
 * unable to elect a serving leader before the arrival. */
static bool
is_done(const struct adopting *x, const struct st_group *g)
{
	return g && st_group_loaded(g) &&
	       (x->m->step == CL_ADOPT_FREEZE ? is_frozen(x, g)
					      : is_taken(x, g));
}

static void
lead_step(struct adopting *x, uint64_t catalog, struct cl_progress *out)
{
	uint32_t count = x->m->n_slots;
	struct st_refusal *who = NEW_N(x->arena, struct st_refusal, count + 1);
	bool all = true, ready;

	for (uint32_t i = 0; i < count; i++)
		all &= is_done(x, x->groups[i]);
	if (!all)
		st_groups_lead(x->node, x->gids, count, catalog,
		    world_mono_us(x->node->world) + STRAGGLER_US, who);
	if (!all && x->m->wait_us && x->m->step == CL_ADOPT_FREEZE)
		freeze(x);
	if (!all && x->m->wait_us && x->m->step == CL_ADOPT_TAKE)
		take(x);
	ready = !all && x->m->step == CL_ADOPT_READY && are_ready(x);
	for (uint32_t i = 0; i < count; i++) {
		out->slots[i].leader = who[i].leader;
		if (x->failed)
			out->slots[i].state = CL_SLOT_FAILED;
		else if (is_done(x, x->groups[i]) ||
			 (ready && st_group_is_leading(x->groups[i])))
			out->slots[i].state = CL_SLOT_DONE;
		else if (st_group_is_leading(x->groups[i]))
			out->slots[i].state = CL_SLOT_UNDER_WAY;
	}
}

void
st_adopt_serve(struct st_node *n, struct arena *a, const void *msg,
    uint64_t catalog, uint64_t deadline_us, struct cl_progress *out)
{
	const struct cl_adopt *m = msg;
	struct adopting x = {
	    .node = n, .arena = a, .m = m, .deadline_us = deadline_us};

	st_rounds_unknown(a, m->slots, m->n_slots, out);
	if (m->step == CL_ADOPT_IDLE) {
		st_merge_serve(n, a, m, catalog, deadline_us, out);
		return;
	}
	if (!open_request(&x, catalog))
		return;
	if (m->step == CL_ADOPT_FREEZE || m->step == CL_ADOPT_TAKE ||
	    m->step == CL_ADOPT_READY)
		lead_step(&x, catalog, out);
	if (m->step != CL_ADOPT_HOLDS && m->step != CL_ADOPT_COULD_HOLD)
		return;
	for (uint32_t i = 0; i < m->n_slots; i++)
		if (x.groups[i] && holds(&x, x.groups[i]))
			out->slots[i].state = CL_SLOT_DONE;
}

/* ---- at the catalog leader ---- */

static bool
is_wanted(const struct st_rounds *r)
{
	const struct cl_catalog *c = r->node->catalog.snap;
	const struct cl_placement *p = target_of(c, r->arg);

	if (!p || !cl_transfer_in_progress(p))
		return p != NULL;
	return cl_transfer_is_valid(c, p) &&
	       st_link_all_alive(r->node, &p->slots[cl_transfer_source(p)]);
}

static const struct cl_progress *
ask(struct st_rounds *r, struct arena *a, const struct st_question *q)
{
	struct cl_adopt m = *(const struct cl_adopt *)r->arg;

	/* A transfer has found its leaders before the Freeze. */
	m.wait_us = r->only ? STRAGGLER_US : q->wait_us;
	m.slots = q->slots;
	m.n_slots = q->n;
	return st_rounds_ask(r, a, q, CL_MSG_ADOPT, &m, st_adopt_serve);
}

/* Only the steps of a transfer name groups. They are not given up merely
 * because another placement has changed. */
static bool
run_step(struct st_node *n, struct arena *a, const struct cl_placement *of,
    const bool *groups, struct cl_adopt *m, enum cl_adopt_step step)
{
	uint64_t until = world_mono_us(n->world) + STEP_US;
	struct st_rounds r = {.node = n,
	    .arena = a,
	    .placement = of,
	    .arg = m,
	    .wanted = is_wanted,
	    .together = step == CL_ADOPT_FREEZE,
	    .only = groups,
	    .ask = ask};
	enum st_rounds_end end;

	/* No target adopts rows before all sources have frozen them. */
	ASSERT(step != CL_ADOPT_TAKE || m->step == CL_ADOPT_FREEZE);
	m->step = (uint8_t)step;
	do
		end = st_rounds_run(&r);
	while (groups && end == ST_ROUNDS_OVER && st_leads_catalog(n) &&
	       is_wanted(&r) && pause_until(n, LOOK_US, until));
	return end == ST_ROUNDS_DONE;
}

/* Returns whether the transfer is over. Clears *arrives if it must not. */
static bool
end_transfer(struct st_node *n, struct arena *a, const struct cl_adopt *m,
    uint64_t ready_us, bool *arrives)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_placement *p = target_of(c, m);
	struct cl_ddl *d = cl_ddl_new(a, c);

	if (!p)
		return true;
	ASSERT(!*arrives || m->step == CL_ADOPT_TAKE);
	*arrives = *arrives && cl_transfer_is_valid(c, p);
	cl_transfer_end(a, d, c, p->id, *arrives);
	if (!st_propose_ddl(n, a, d))
		return false;
	LOG(n->world, LOG_INFO, "move",
	    *arrives ? "transferred" : "transfer_cancelled",
	    "placement=%u number=%u source=%u step=%u ms=%u", p->id, m->number,
	    cl_transfer_source(p), m->step,
	    (unsigned)((world_mono_us(n->world) - ready_us) / 1000));
	return true;
}

/* Takes the transfer in progress to its arrival, or cancels it. */
static void
transfer(struct st_node *n, struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p)
{
	const bool *source = st_rounds_only(a, p, cl_transfer_source(p));
	const bool *targets = cl_transfer_targets(a, c, p);
	struct cl_adopt m = {.placement = p->id, .number = p->adoptions.begun};
	bool arrives = run_step(n, a, p, targets, &m, CL_ADOPT_READY);
	uint64_t ready_us = world_mono_us(n->world);

	arrives = arrives && run_step(n, a, p, source, &m, CL_ADOPT_FREEZE) &&
		  run_step(n, a, p, targets, &m, CL_ADOPT_TAKE);

	for (int i = 0; i < END_TRIES && st_leads_catalog(n); i++)
		if (end_transfer(n, a, &m, ready_us, &arrives))
			break;
	if (!arrives)
		(void)pause_until(n, REST_US, WORLD_FOREVER);
}

/* Takes the target's adoption in progress to its arrival. */
static bool
finish(struct st_node *n, struct arena *a, uint32_t target)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_placement *p = cl_catalog_placement(c, target);
	const struct cl_table *t = p ? cl_adoption_table(c, p) : NULL;
	struct cl_adopt m = {
	    .placement = target, .number = t ? p->adoptions.begun : 0};
	struct cl_ddl *d;

	if (!t ||
	    !run_step(n, a, cl_catalog_placement(c, t->placement), NULL, &m,
		CL_ADOPT_FREEZE) ||
	    !run_step(n, a, p, NULL, &m, CL_ADOPT_TAKE))
		return false;
	c = st_catalog_pin(n, a);
	if (!target_of(c, &m))
		return false;
	d = cl_ddl_new(a, c);
	cl_adoption_end(d, t->id);
	cl_losses_follow_table(a, d, c, t);
	cl_shards_follow_table(
	    a, d, c, &cl_ddl_find(d, CL_TABLE, t->id)->u.table);
	if (!st_propose_ddl(n, a, d))
		return false;
	LOG(n->world, LOG_INFO, "move", "adopted", "table=%u placement=%u",
	    t->id, target);
	return true;
}

/* The table is unavailable until the adoption ends, and nothing depends on it.
 * So it begins only while all nodes concerned are up. */
static bool
all_are_up(struct st_node *n, const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (!st_link_all_alive(n, &p->slots[i]))
			return false;
	return true;
}

/* Each group of the source must lie within one group of the target. */
static void
split_source(struct st_node *n, struct arena *a, struct cl_catalog *c,
    struct cl_object source, uint32_t groups)
{
	struct cl_ddl *d = cl_ddl_new(a, c);

	if (!cl_placement_want_groups(c, &source.u.placement, groups))
		return;
	cl_ddl_in_turn(d);
	cl_ddl_replace(d, &source);
	(void)st_propose_ddl(n, a, d);
}

/* One step for that placement, as a target or as a source. Returns true if the
 * next step may follow at once. */
static bool
step(struct st_node *n, struct arena *a, uint32_t id)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o = cl_find(c, CL_PLACEMENT, id);
	const struct cl_placement *p = o ? &o->u.placement : NULL, *target;
	const struct cl_table *t;
	struct cl_ddl *d = cl_ddl_new(a, c);

	if (p && cl_transfer_in_progress(p)) {
		transfer(n, a, c, p);
		return false;
	}
	if (p && cl_adoption_table(c, p))
		return finish(n, a, id);
	target = p ? cl_adoption_target(c, p) : NULL;
	if (!target || !all_are_up(n, p))
		return false;
	split_source(n, a, c, *o, cl_hash_groups(target));
	t = cl_adoption_next(c, target, p);
	if (!t)
		return false;
	/* A placement has one adoption or transfer at a time. */
	ASSERT(!cl_adoption_is_open(c, target, target->adoptions.begun));
	cl_adoption_begin(d, t->id, target->id);
	return st_propose_ddl(n, a, d) && finish(n, a, target->id);
}

static void
adopt(struct st_node *n, uint32_t id)
{
	bool more = true;

	while (more && st_leads_catalog(n)) {
		struct arena *a = arena_new(n->arena, "adopt");

		more = step(n, a, id);
		arena_free(a);
	}
}

static uint32_t
next_adoption(const struct cl_catalog *c, uint32_t after)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		if (o->id > after && cl_transfer_in_progress(p))
			return o->id;
		if (o->id > after && cl_placement_tables(c, o->id) &&
		    (cl_adoption_table(c, p) || cl_adoption_target(c, p)))
			return o->id;
	}
	return 0;
}

void
st_adopt_start(struct st_node *n)
{
	static const struct st_rounds_work work = {next_adoption, adopt};

	st_rounds_start(n, "adoption driver", &work);
}
