#include "storage/placement/rounds.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"

/* An answer may take so long, after the first. */
#define WAIT_US 1000000u
/* Between two rounds in which nothing was heard, or while another node leads
 * the catalog. */
#define PAUSE_US 500000u
/* Between two in which nothing was done: who answers need not have waited. */
#define AGAIN_US 10000u
#define CALL_US  4000000u
/* So long no slot gets done: others get their turn. One that waits for a node
 * that is down would hold up all of them. */
#define TURN_US 2000000u
/* The same when that is known: what can go on does so without questions. */
#define LOOK_US 50000u

struct st_round_slot {
	uint32_t member; /* to ask */
	uint32_t next;   /* of its members, if that one does not lead */
	bool done;
};

bool
st_leads_catalog(struct st_node *n)
{
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);

	return n->state == ST_NODE_SERVING && g && g->state == ST_GROUP_LEADING;
}

/* Waits a little, for what may have changed. */
static void
st_rounds_pause(struct st_node *n)
{
	cond_wait(&n->wakeup, world_mono_us(n->world) + PAUSE_US);
}

/* Who answers may have missed much: a leader of long ago may be gone. */
static void
ask_another(struct st_rounds *r, uint32_t slot, uint32_t hint)
{
	const struct cl_slot_map *m = &r->placement->slots[slot];
	struct st_round_slot *s = &r->slots[slot];
	bool use = hint != s->member && cl_slot_has(m, hint);

	s->member = use ? hint : m->members[s->next++ % m->n];
	r->hints += use;
}

static void
take_slot(struct st_rounds *r, const struct cl_slot_progress *p)
{
	struct st_round_slot *s = &r->slots[p->slot];

	switch (p->state) {
	case CL_SLOT_DONE:
		ASSERT(s->done || r->left > 0);
		r->left -= !s->done;
		s->done = true;
		r->heard++;
		break;
	case CL_SLOT_FAILED:
		r->failed = true;
		break;
	case CL_SLOT_UNDER_WAY:
		r->heard++;
		break;
	default:
		ask_another(r, p->slot, p->leader);
		break;
	}
}

/* Asks one member about all slots that it may lead. */
static void
ask_member(struct st_rounds *r, uint32_t member, uint64_t wait_us)
{
	struct arena *a = arena_new(r->arena, "ask");
	struct st_question q = {.member = member, .wait_us = wait_us};
	const struct cl_progress *answer = NULL;

	q.slots = NEW_N(a, struct cl_slot_ref, r->placement->n_slots);
	for (uint32_t i = 0; i < r->placement->n_slots; i++)
		if (!r->slots[i].done && r->slots[i].member == member)
			q.slots[q.n++] = (struct cl_slot_ref){
			    (uint16_t)i, r->placement->slots[i].epoch};
	if (q.n &&
	    (member == r->node->id.member || st_link_alive(r->node, member)))
		answer = r->ask(r, a, &q);
	for (uint32_t i = 0; i < q.n; i++) {
		const struct cl_slot_progress none = {.slot = q.slots[i].slot};

		take_slot(r, answer && answer->slots[i].slot == none.slot
				 ? &answer->slots[i]
				 : &none);
	}
	arena_free(a);
}

/* One question to each member that may lead a slot that is left. */
static void
ask_round(struct st_rounds *r, uint64_t wait_us)
{
	struct arena *a = arena_new(r->arena, "round");
	const struct cl_catalog *c = st_catalog_pin(r->node, a);
	const struct cl_object *o;
	size_t at = 0;

	r->heard = 0;
	/* A former replica can still name a leader that has been removed. */
	for (uint32_t i = 0; i < r->placement->n_slots; i++) {
		if (r->slots[i].done ||
		    cl_find(c, CL_MEMBER, r->slots[i].member))
			continue;
		CODE_PROBE("removed_leader_skipped", true);
		ask_another(r, i, 0);
	}
	while ((o = cl_each(c, CL_MEMBER, &at)) && !r->failed &&
	       st_leads_catalog(r->node))
		ask_member(r, o->id, wait_us);
	arena_free(a);
}

/* Slots that have moved since are led by others than it would ask. */
static bool
is_over(const struct st_rounds *r)
{
	return !st_leads_catalog(r->node) || (r->wanted && !r->wanted(r)) ||
	       r->node->catalog.slots_version != r->slots_version;
}

/* A group can be declared lost while the last round waits for other groups. Its
 * founder may then lack what the old epoch has reported. */
static bool
has_new_epoch(const struct st_rounds *r)
{
	const struct cl_placement *then = r->placement;
	const struct cl_placement *now =
	    cl_catalog_placement(r->node->catalog.snap, then->id);

	for (uint32_t i = 0; now && i < now->n_slots && i < then->n_slots; i++)
		if ((!r->only || r->only[i]) &&
		    now->slots[i].epoch != then->slots[i].epoch)
			return true;
	return false;
}

struct st_gid *
st_rounds_gids(struct arena *a, uint32_t placement,
    const struct cl_slot_ref *slots, uint32_t n)
{
	struct st_gid *gids = NEW_N(a, struct st_gid, n + 1);

	for (uint32_t i = 0; i < n; i++)
		gids[i] =
		    (struct st_gid){placement, slots[i].slot, slots[i].epoch};
	return gids;
}

void
st_rounds_unknown(struct arena *a, const struct cl_slot_ref *slots, uint32_t n,
    struct cl_progress *out)
{
	*out = (struct cl_progress){
	    .slots = NEW_N(a, struct cl_slot_progress, n + 1), .n_slots = n};
	for (uint32_t i = 0; i < n; i++)
		out->slots[i].slot = slots[i].slot;
}

const struct cl_progress *
st_rounds_ask(struct st_rounds *r, struct arena *a, const struct st_question *q,
    enum cl_msg_kind kind, const void *msg, st_slots_serve *serve)
{
	struct st_node *n = r->node;
	uint64_t until = world_mono_us(n->world) + CALL_US;
	struct cl_progress *out = NEW(a, struct cl_progress);
	struct st_reply_msg reply;

	if (q->member == n->id.member) {
		serve(
		    n, a, msg, cl_catalog_version(n->catalog.snap), until, out);
	} else {
		if (st_member_call(n, a, q->member, kind, msg, until, &reply) ||
		    reply.kind != CL_MSG_PROGRESS)
			return NULL;
		out = reply.msg;
	}
	return out->n_slots == q->n ? out : NULL;
}

/* As this node knows, if it has a copy; or by the catalog. */
static uint32_t
first_to_ask(const struct st_rounds *r, uint32_t slot)
{
	const struct cl_slot_map *m = &r->placement->slots[slot];
	struct st_group *g = st_group_exactly(r->node,
	    (struct st_gid){r->placement->id, (uint16_t)slot, m->epoch});
	uint32_t leader = g ? st_group_follows(g) : 0;

	return leader ? leader : cl_slot_leader(m);
}

bool *
st_rounds_only(struct arena *a, const struct cl_placement *p, uint16_t group)
{
	bool *only = NEW_N(a, bool, p->n_slots);

	ASSERT(group < p->n_slots);
	only[group] = true;
	return only;
}

bool
st_rounds_are_done(const struct st_rounds *r)
{
	for (uint32_t i = 0; i < r->placement->n_slots; i++)
		if (!r->slots[i].done)
			return false;
	return !r->failed;
}

enum st_rounds_end
st_rounds_run(struct st_rounds *r)
{
	struct world *w = r->node->world;
	/* The first time all are set going. */
	uint64_t wait_us = r->waits ? LOOK_US : 0;
	uint64_t for_us = r->waits ? LOOK_US : TURN_US;
	uint64_t turn_us = world_mono_us(w) + for_us;
	/* It takes some questions to find a leader that the catalog does not
	 * tell: they are no lack of progress. */
	uint32_t left, hints, detours = CL_COPIES_MAX, misses = 0;
	bool first;

	r->slots_version = r->node->catalog.slots_version;
	r->left = r->placement->n_slots;
	r->slots = NEW_N(r->arena, struct st_round_slot, r->left + 1);
	for (uint32_t i = 0; i < r->placement->n_slots; i++) {
		r->slots[i].member = first_to_ask(r, i);
		/* A turn may end before all members are asked, so the next
		 * one must not begin with the same ones. */
		if (!mutate("leader_search_restarts"))
			r->slots[i].next = (uint16_t)(world_mono_us(w) / 1000);
		r->slots[i].done = r->only && !r->only[i];
		r->left -= r->slots[i].done;
	}
	while (r->left && !r->failed) {
		if (is_over(r) || world_mono_us(w) >= turn_us)
			return ST_ROUNDS_OVER;
		left = r->left;
		hints = r->hints;
		first = !wait_us;
		ask_round(r, wait_us);
		if (!r->together || r->heard == left)
			wait_us = r->waits ? LOOK_US : WAIT_US;
		if (!r->left || r->failed)
			break;
		/* The first misses cost no pause, since rows may be frozen. */
		if (!r->heard && !r->waits && (r->hints == hints || !detours) &&
		    ++misses > CL_COPIES_MAX)
			st_rounds_pause(r->node);
		else if (r->left == left && !(first && wait_us))
			fiber_sleep(w, world_mono_us(w) + AGAIN_US);
		if (r->left < left || (r->hints > hints && detours)) {
			detours -= r->left == left;
			turn_us = world_mono_us(w) + for_us;
		}
	}
	ASSERT(r->failed || st_rounds_are_done(r));
	if (r->failed)
		return ST_ROUNDS_FAILED;
	return has_new_epoch(r) ? ST_ROUNDS_OVER : ST_ROUNDS_DONE;
}

struct driver {
	struct st_node *node;
	const struct st_rounds_work *work;
};

static void
drive(void *arg)
{
	const struct driver *d = arg;
	const struct st_rounds_work *w = d->work;
	struct st_node *n = d->node;
	uint64_t begun_us = 0; /* the first turn of this cycle; 0: none */
	uint32_t id = 0;

	while (n->state <= ST_NODE_SERVING) {
		/* Without anything to do it waits for the catalog alone. */
		if (!w->next(n->catalog.snap, 0)) {
			cond_wait(&n->catalog.changed, WORLD_FOREVER);
			id = 0;
			begun_us = 0;
			continue;
		}
		id = w->next(n->catalog.snap, id);
		if (id && st_leads_catalog(n)) {
			if (!begun_us)
				begun_us = world_mono_us(n->world);
			w->work(n, id);
			continue;
		}
		/* A new leader resumes at once: shards may be frozen. */
		if (!st_leads_catalog(n)) {
			cond_wait(&n->catalog.changed,
			    world_mono_us(n->world) + PAUSE_US);
			id = 0;
			begun_us = 0;
			continue;
		}
		/* All had their turn. A long cycle has waited by itself. */
		if (!begun_us || world_mono_us(n->world) < begun_us + TURN_US)
			st_rounds_pause(n);
		begun_us = 0;
	}
	st_background_end(n);
}

void
st_rounds_start(
    struct st_node *n, const char *name, const struct st_rounds_work *w)
{
	struct driver *d = NEW(n->arena, struct driver);

	*d = (struct driver){n, w};
	st_background(n, name, drive, d);
}
