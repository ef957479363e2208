#include "storage/member/mirrored.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "storage/member/witness.h"
#include "storage/raft/lease.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/record.h"
#include "storage/state/txns.h"

/* Between two looks. */
#define LOOK_US 500000u
#define CALL_US 1000000u

/* ---- does it fit together? ---- */

static void
begin_doubt(struct st_node *n)
{
	struct st_mirrored *m = &n->mirrored;

	m->doubts++;
	m->whole = false;
	m->next = 0;
}

/* False: the node stops. */
static bool
write_doubt(struct st_node *n)
{
	uint64_t number;

	do {
		number = n->mirrored.doubts;
		while (st_record_put(n, STR("H"),
			   str_of(&number, sizeof number)) != ENGINE_OK) {
			if (n->state > ST_NODE_SERVING)
				return false;
			fiber_sleep(
			    n->world, world_mono_us(n->world) + LOOK_US);
		}
	} while (number != n->mirrored.doubts);
	return true;
}

/* On disk first: then groups need not wait for each other. */
static void
let_go(struct st_node *n)
{
	n->mirrored.writing++;
	if (write_doubt(n)) {
		n->mirrored.holds = false;
		st_groups_resume_held(n);
	}
	n->mirrored.writing--;
}

void
st_mirrored_doubt(struct st_node *n)
{
	begin_doubt(n);
	let_go(n);
}

static void
doubt_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	let_go(n);
	n->mirrored.writing--;
	st_background_end(n);
}

void
st_mirrored_doubt_soon(struct st_node *n)
{
	begin_doubt(n);
	if (n->mirrored.writing)
		return; /* this one, too */
	n->mirrored.writing++;
	st_background(n, "doubt", doubt_fiber, n);
}

struct clear {
	uint64_t number;
	bool done;
};

/* Unless there was another reason since. */
static void
clear_job(struct kv *kv, void *arg)
{
	struct clear *c = arg;
	struct str v;

	c->done = !kv_get(kv, KV_META, STR("H"), &v) ||
		  str_eq(v, str_of(&c->number, sizeof c->number));
	if (c->done)
		kv_del(kv, KV_META, STR("H"));
}

/* In a fiber; not flushed yet. */
static bool
forget_doubt(struct st_node *n)
{
	struct clear c = {.number = n->mirrored.seen};

	return engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, clear_job,
		   &c) == ENGINE_OK &&
	       c.done;
}

/* What the catalog says may be true here only when logs have got as far: that a
 * table has come to groups of its own, that groups are needed no more, and that
 * an index has all rows. */
void
st_mirrored_catalog(struct st_node *n, bool overtakes)
{
	struct st_mirrored *m = &n->mirrored;
	uint64_t indexed = m->indexed;
	const struct cl_object *o;
	uint32_t continued = 0;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++)
			continued += o->u.placement.waits
					 ? 0
					 : o->u.placement.slots[i].epoch - 1;
	at = 0;
	while ((o = cl_linked(n->catalog.snap, CL_LINK_ADDED_INDEXES, 0, &at)))
		if (o->u.index.state == CL_INDEX_PUBLIC && o->u.index.version &&
		    o->version > indexed)
			indexed = o->version;
	/* The first one is that of this node's own disk. */
	if (m->has_catalog &&
	    (overtakes || continued != m->continued || indexed > m->indexed))
		st_mirrored_doubt_soon(n);
	m->has_catalog = true;
	m->continued = continued;
	m->indexed = indexed;
}

/* ---- at who is asked ---- */

/* A leader knows what was committed before it once its own first entry is. */
static enum cl_group_told_state
state_of(struct st_node *n, const struct st_group *g)
{
	if (!g)
		return CL_TOLD_UNKNOWN;
	if (g->state == ST_GROUP_LEADING)
		return CL_TOLD_COMMITTED;
	/* It has rows from its beginning, be they on one member only. */
	if (g->gid.epoch >= CL_EPOCH_CONTINUED && !mutate("continued_is_empty"))
		return CL_TOLD_UNKNOWN;
	return !g->born && st_catalog_is_member(n, g->gid) ? CL_TOLD_EMPTY
							   : CL_TOLD_UNKNOWN;
}

void
st_committed_serve(struct st_node *n, struct arena *a,
    const struct cl_committed_get *m, uint64_t deadline_us,
    struct cl_committed *out)
{
	struct st_group **led = NEW_N(a, struct st_group *, m->n_groups + 1);
	struct raft_term *ballots = NEW_N(a, struct raft_term, m->n_groups + 1);
	uint32_t n_led = 0;

	out->groups = NEW_N(a, struct cl_group_told, m->n_groups + 1);
	out->n_groups = m->n_groups;
	for (uint32_t i = 0; i < m->n_groups; i++) {
		const struct cl_group_at *at = &m->groups[i];
		struct st_group *g = st_group_exactly(
		    n, (struct st_gid){at->placement, at->slot, at->epoch});
		struct cl_group_told *t = &out->groups[i];

		t->state = (uint8_t)state_of(n, g);
		if (t->state != CL_TOLD_COMMITTED)
			continue;
		t->index = g->raft->committed;
		led[n_led] = g;
		ballots[n_led++] = g->raft->term;
	}
	/* Another one may lead by now, and have committed more. */
	if (st_groups_confirm(led, ballots, n_led, deadline_us))
		return;
	for (uint32_t i = 0; i < m->n_groups; i++)
		if (out->groups[i].state == CL_TOLD_COMMITTED)
			out->groups[i].state = CL_TOLD_UNKNOWN;
}

/* ---- asking ---- */

/* One group of the catalog, and what was said of it. */
struct told {
	struct cl_group_at at; /* `leader`: whom to ask; 0: all members */
	const struct cl_slot_map *slot;
	struct cl_group_told by_leader;
	uint32_t empty; /* members that have nothing of it */
};

struct asking {
	struct st_node *node;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct told *all;
	uint32_t n;
};

static uint32_t
leader_of(struct st_node *n, struct st_gid gid)
{
	const struct st_group *g = st_group_exactly(n, gid);

	return g && g->raft->leader && st_link_alive(n, g->raft->leader)
		   ? g->raft->leader
		   : 0;
}

static void
list_groups(struct asking *q)
{
	const struct cl_object *o;
	uint32_t cap = 0;
	size_t at = 0;

	while ((o = cl_each(q->catalog, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots && !p->waits && !p->retired;
		     i++) {
			struct st_gid gid = {
			    o->id, (uint16_t)i, p->slots[i].epoch};

			q->all = arena_more(
			    q->arena, q->all, q->n, &cap, sizeof *q->all);
			q->all[q->n++] = (struct told){
			    .at = {gid.placement, gid.slot, gid.epoch,
				leader_of(q->node, gid)},
			    .slot = &p->slots[i]};
		}
	}
}

/* Is it for this member to say? Not for one that is only to get a copy. */
static bool
may_say(const struct told *t, uint32_t member)
{
	uint32_t before[CL_COPIES_MAX], n = cl_slot_from(t->slot, before);

	if (t->at.leader)
		return t->at.leader == member;
	for (uint32_t i = 0; i < n; i++)
		if (before[i] == member)
			return true;
	return false;
}

static void
take_told(struct told *t, const struct cl_group_told *said)
{
	if (said->state == CL_TOLD_COMMITTED)
		t->by_leader = *said;
	t->empty += said->state == CL_TOLD_EMPTY;
}

static void
ask(struct asking *q, struct arena *a, uint32_t member,
    struct cl_committed_get *m, struct told *const *about)
{
	uint64_t until = world_mono_us(q->node->world) + CALL_US;
	const struct cl_committed *said;
	struct st_reply_msg reply;

	if (!m->n_groups ||
	    st_member_call(
		q->node, a, member, CL_MSG_COMMITTED_GET, m, until, &reply) ||
	    reply.kind != CL_MSG_COMMITTED)
		return;
	said = reply.msg;
	for (uint32_t i = 0; i < m->n_groups && i < said->n_groups; i++)
		take_told(about[i], &said->groups[i]);
}

/* About all groups that it leads, or may know something of. */
static void
ask_member(struct asking *q, uint32_t member)
{
	struct arena *a = arena_new(q->arena, "ask");
	struct cl_committed_get m = {
	    .groups = NEW_N(a, struct cl_group_at, CL_SLOTS_MAX)};
	struct told **about = NEW_N(a, struct told *, CL_SLOTS_MAX);

	for (uint32_t i = 0; i < q->n; i++) {
		struct told *t = &q->all[i];

		if (!may_say(t, member))
			continue;
		about[m.n_groups] = t;
		m.groups[m.n_groups++] = t->at;
		if (m.n_groups < CL_SLOTS_MAX)
			continue;
		ask(q, a, member, &m, about);
		m.n_groups = 0;
	}
	ask(q, a, member, &m, about);
	arena_free(a);
}

/* A group of which a majority has nothing has committed nothing. One that is
 * led by nobody will be, if it has anything (sweep.c). */
static bool
mark_all(struct asking *q)
{
	struct st_group *g;
	size_t at = 0;

	while ((g = st_group_next(q->node, &at)))
		g->mark = 0;
	for (uint32_t i = 0; i < q->n; i++) {
		const struct told *t = &q->all[i];
		struct st_gid gid = {t->at.placement, t->at.slot, t->at.epoch};
		uint32_t before[CL_COPIES_MAX];

		if (t->by_leader.state != CL_TOLD_COMMITTED) {
			if (t->empty * 2 <= cl_slot_from(t->slot, before))
				return false;
			continue;
		}
		g = st_group_make(q->node, gid);
		if (!st_gid_eq(g->gid, gid))
			return false;
		g->mark = mutate("mirrored_by_own_log") ? g->raft->committed
							: t->by_leader.index;
	}
	return true;
}

/* All that was acknowledged before this began is under the marks. False: some
 * leader did not say. */
static bool
ask_all(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "mirrored");
	struct asking q = {
	    .node = n, .arena = a, .catalog = st_catalog_pin(n, a)};
	const struct cl_object *o;
	size_t at = 0;
	bool ok;

	list_groups(&q);
	while ((o = cl_each(q.catalog, CL_MEMBER, &at)))
		if (!o->u.member.witness && st_link_alive(n, o->id))
			ask_member(&q, o->id);
	ok = mark_all(&q);
	arena_free(a);
	return ok;
}

/* ---- up to when ---- */

/* All that was committed then is applied, and carried out. */
static bool
is_whole(const struct st_group *g)
{
	const struct list *parts;

	if (!st_group_loaded(g))
		return !g->mark;
	if (g->raft->applied < g->mark || (g->incomplete && !g->resync.away))
		return false;
	parts = g->txns ? st_txns_parts(g->txns) : NULL;
	return !parts || list_empty(parts) ||
	       LIST_ENTRY(parts->next, struct st_part, link)->e.index > g->mark;
}

static bool
all_have_passed(const struct st_node *n)
{
	struct st_group *g;
	size_t at = 0;

	while ((g = st_group_next(n, &at)))
		if (!is_whole(g))
			return false;
	return true;
}

/* Slots of all placements, each of which has a group: only a new placement
 * or a split brings more. */
static uint32_t
count_slots(const struct st_node *n, bool waiting)
{
	const struct cl_object *o;
	uint32_t slots = 0;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at)))
		if (o->u.placement.waits == waiting)
			slots += o->u.placement.n_slots;
	return slots;
}

/* Once its marks are passed, the catalog has all that was there when they were
 * made: also groups that were not asked about, since it was behind. A doubt may
 * be about rows that are between two groups: it ends after they are. */
static bool
all_were_asked(struct st_node *n)
{
	const struct st_group *catalog =
	    st_group_find(n, CL_PLACEMENT_CATALOG, 0);

	return !catalog->applying &&
	       n->mirrored.slots == count_slots(n, false) &&
	       (n->mirrored.whole || !count_slots(n, true));
}

/* Clocks may differ by so much from that of who answered a client. */
static cl_stamp
time_to_name(const struct st_node *n)
{
	return CL_STAMP_OF_MS(st_wall_ms(n) - CL_MAX_CLOCK_SKEW_MS);
}

/* What was applied without holding rests on what was committed before that
 * began, and so on what later marks say; a copy that is made anew raises a
 * doubt when it is complete, too. */
static void
look(struct st_node *n)
{
	struct st_mirrored *m = &n->mirrored;
	cl_stamp now = time_to_name(n);

	/* A group may wait for one that was only loaded since. */
	st_groups_resume_held(n);
	if (!n->catalog.followed || n->n_incomplete || n->clock.wrong ||
	    !n->clock.time.settled || m->writing)
		return;
	m->holds = true;
	if (!m->next) {
		m->seen = m->doubts;
		m->slots = count_slots(n, false);
		if (!ask_all(n) || m->seen != m->doubts)
			return;
		m->next = now;
	}
	if (!all_have_passed(n))
		return;
	if (!all_were_asked(n) || (!m->whole && !forget_doubt(n))) {
		m->next = 0;
		return;
	}
	/* Nothing that is promised may be lost with this process. */
	if (!mutate("mirrored_unflushed"))
		engine_sync(n->engine);
	if (m->seen == m->doubts) {
		m->whole = true;
		m->upto = m->next;
	}
	m->next = 0;
	metric_set(M_NODE_MIRRORED, (int64_t)(CL_STAMP_MS(m->upto) / 1000));
}

static void
look_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	while (n->state <= ST_NODE_SERVING) {
		uint64_t next = world_mono_us(n->world) + LOOK_US;

		if (n->witness && n->state == ST_NODE_SERVING)
			look(n);
		st_rest_until(n, next);
	}
	st_background_end(n);
}

void
st_mirrored_start(struct st_node *n)
{
	if (n->witness)
		st_background(n, "mirrored", look_fiber, n);
}
