#include "storage/txn/lock_transfer.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/transfer.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/serving/adopted.h"
#include "storage/state/txns.h"
#include "storage/txn/lock_copy.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/tablelocks.h"

/* The wait for a page in a planned change, and after a failure. */
#define PLANNED_US  2000000u
#define FAILOVER_US 500000u
#define RETRY_US    20000u

#define PAGE_BYTES   (1u << 20)
#define COPY_BYTES   48u /* without the key */
#define COPIES_MAX   (8u << 20)
#define LISTINGS_MAX 256u
#define UNLOCKS_MAX  65536u
#define HEIR_BITS    64u

struct st_lock_transfers {
	struct list listings, fetches;
	uint32_t n_listings;
	uint64_t started_us;
	/* By cl_member_bit, the youngest transaction that a node has copied. A
	 * gateway that has not asked by the given time has lost its locks. */
	uint64_t heir_ages[HEIR_BITS];
	uint64_t heirs_until_us;
};

/* Locks that another node is fetching, a page at a time. */
struct listing {
	struct list link;
	uint64_t id, until_us;
	struct st_copies copies;
};

/* Locks that are on their way to this node. */
struct fetch {
	struct list link;
	struct st_node *node;
	struct st_copies copies;
	struct map *unlocks; /* struct cl_unlock, by session */
};

struct st_lock_transfers *
st_lock_transfers_new(struct st_node *n)
{
	struct st_lock_transfers *x = NEW(n->arena, struct st_lock_transfers);

	list_init(&x->listings);
	list_init(&x->fetches);
	x->started_us = world_mono_us(n->world);
	return x;
}

/* ---- heirs ---- */

static void
note_heir(struct st_node *n, uint32_t member, const struct st_copies *c)
{
	struct st_lock_transfers *x = n->rowlocks->transfers;
	uint64_t *age = &x->heir_ages[member % HEIR_BITS];
	uint64_t now = world_mono_us(n->world);

	if (now >= x->heirs_until_us)
		memset(x->heir_ages, 0, sizeof x->heir_ages);
	x->heirs_until_us = now + CL_ROWS_LEASE_US;
	for (uint32_t i = 0; i < c->n; i++)
		if (c->list[i].age > *age)
			*age = c->list[i].age;
}

uint64_t
st_lock_heirs(const struct st_node *n, uint64_t age)
{
	const struct st_lock_transfers *x = n->rowlocks->transfers;
	uint64_t now = world_mono_us(n->world), up = now - x->started_us;
	uint64_t heirs = 0;

	/* This process does not know the heirs of the previous one. */
	if (up < CL_ROWS_LEASE_US && n->id.incarnation > 1 &&
	    age + CL_STAMP_OF_MS(up / 1000) < st_now(n) && st_locks_travel(n))
		return UINT64_MAX;
	for (uint32_t i = 0; now < x->heirs_until_us && i < HEIR_BITS; i++)
		if (age <= x->heir_ages[i])
			heirs |= cl_member_bit(i);
	return heirs;
}

/* ---- which locks ---- */

/* The keys that a group is adopting. */
struct arriving {
	struct st_key_filter filter;
	const struct cl_catalog *catalog;
	const struct cl_placement *target;
	const struct cl_table *table; /* NULL: it is a transfer of shards */
	uint16_t to, from;            /* CL_NO_POSITION: from any group */
};

static bool
arrives_ev(const struct st_key_filter *f, struct str key)
{
	const struct arriving *x = (const struct arriving *)f;
	const struct cl_table *t =
	    cl_catalog_table(x->catalog, cl_key_table(key));
	const struct cl_placement *source =
	    t ? cl_catalog_placement(x->catalog, t->placement) : NULL;
	const struct cl_shards *m;
	const struct cl_shard *s;

	if (!source || (x->from != CL_NO_POSITION &&
			   cl_key_group(x->catalog, source, key) != x->from))
		return false;
	if (x->table)
		return (t->index ? t->index->table : t->id) == x->table->id;
	if (source != x->target || !cl_key_is_ordered(key))
		return false;
	m = cl_shards_of(x->catalog, t->id);
	s = &m->list[cl_shard_at(m, str_skip(key, CL_KEY_PREFIX))];
	return s->goes_to == x->to && s->group != x->to;
}

static struct arriving
arriving_at(const struct cl_catalog *c, uint32_t placement, uint16_t to)
{
	const struct cl_placement *p = cl_catalog_placement(c, placement);

	return (struct arriving){{arrives_ev, true}, c, p,
	    p ? cl_adoption_table(c, p) : NULL, to, CL_NO_POSITION};
}

/* `term` is the last one in the log of an elected leader. So the terms after it
 * have committed no entry, and have granted nothing. They have only passed the
 * same locks on (regress/model/inherit.pml). */
static bool
has_locks_of(const struct st_tenure *t, const struct raft_term *term)
{
	int order = raft_term_cmp(&t->term, term);

	return t->generation &&
	       (order == 0 || (order > 0 && !mutate("later_term_ignored")));
}

/* Lists what the request asks for. Returns false if the node does not know. */
static bool
list_requested(
    struct st_node *n, const struct cl_row_locks_get *m, struct st_copies *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct raft_term term = {m->round, m->member, m->incarnation};
	struct st_group *g = st_group_exactly(n, gid);
	struct st_tenure *t = st_tenure_get(n, gid);

	if (m->adopts) {
		struct arriving keys =
		    arriving_at(n->catalog.snap, m->to_placement, m->to_slot);

		if (!g || g->state != ST_GROUP_LEADING)
			return false;
		keys.from = gid.slot;
		st_copies_of_rows(out, t, &keys.filter);
		return true;
	}
	if (!has_locks_of(t, &term))
		return false;
	/* The list must be final. A stopping node grants nothing anyway. */
	if (g && st_group_is_leader(g) && n->state == ST_NODE_SERVING &&
	    raft_term_cmp(&g->raft->term, &term) == 0)
		st_group_step_down(g);
	st_copies_of_rows(out, t, NULL);
	st_copies_of_rivals(out, t);
	return true;
}

/* ---- sending ---- */

static void
listing_free(struct st_node *n, struct listing *l)
{
	n->rowlocks->transfers->n_listings--;
	list_del(&l->link);
	arena_free(l->copies.arena);
}

void
st_lock_transfer_sweep(struct st_node *n)
{
	LIST_FOREACH_SAFE(at, &n->rowlocks->transfers->listings)
	{
		struct listing *l = LIST_ENTRY(at, struct listing, link);

		if (l->until_us < world_mono_us(n->world))
			listing_free(n, l);
	}
}

static struct listing *
listing_new(struct st_node *n, uint32_t heir, const struct cl_row_locks_get *m)
{
	struct st_lock_transfers *x = n->rowlocks->transfers;
	struct arena *a = arena_new(n->arena, "departing locks");
	struct listing *l = NEW(a, struct listing);

	l->copies.arena = a;
	list_push(&x->listings, &l->link);
	if (++x->n_listings > LISTINGS_MAX ||
	    !list_requested(n, m, &l->copies)) {
		listing_free(n, l);
		return NULL;
	}
	st_copies_of_silence(&l->copies, n);
	st_copies_of_leases(&l->copies, n);
	/* A stopping node has several heirs. */
	if (!mutate("waiters_stay_behind"))
		st_copies_of_waiters(&l->copies, n, !n->offers_locks);
	note_heir(n, heir, &l->copies);
	return l;
}

static struct listing *
listing_find(struct st_node *n, uint64_t id)
{
	LIST_FOREACH(at, &n->rowlocks->transfers->listings)
	{
		if (LIST_ENTRY(at, struct listing, link)->id == id)
			return LIST_ENTRY(at, struct listing, link);
	}
	return NULL;
}

static struct cl_row_locks
page_of(struct st_node *n, struct listing *l, uint32_t from)
{
	struct cl_row_locks out = {.known = 1, .lost = l->copies.lost};
	size_t bytes = 0;

	if (from < l->copies.n)
		out.locks = l->copies.list + from;
	while (from + out.n_locks < l->copies.n && bytes < PAGE_BYTES)
		bytes += COPY_BYTES + out.locks[out.n_locks++].key.len;
	if (from + out.n_locks < l->copies.n)
		out.listing = l->id =
		    1 + world_random_below(n->world, UINT64_MAX);
	l->until_us = world_mono_us(n->world) + PLANNED_US;
	return out;
}

/* A node keeps a record of each group that it is asked about. */
static struct err *
check_sender(struct st_request *r, struct st_gid gid)
{
	const struct cl_placement *p;

	if (!st_request_member(r))
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "only a node may transfer row locks");
	if (!st_group_exactly(r->node, gid))
		(void)st_catalog_wait(
		    r->node, r->frame.catalog, r->deadline_us);
	p = cl_catalog_placement(r->node->catalog.snap, gid.placement);
	/* The group that is splitting off is not in the catalog yet. */
	return p && gid.slot <= p->n_slots
		   ? NULL
		   : ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
			 "this node does not know the shard yet");
}

struct err *
st_row_locks_serve(struct st_request *r, void *msg)
{
	const struct cl_row_locks_get *m = msg;
	uint32_t heir = st_request_member(r);
	struct cl_row_locks out = {.known = 0};
	struct st_node *n = r->node;
	struct listing *l = NULL;

	TRY(check_sender(r, (struct st_gid){m->placement, m->slot, m->epoch}));
	if (m->listing)
		l = listing_find(n, m->listing);
	else if (!m->adopts ||
		 st_catalog_wait(n, r->frame.catalog, r->deadline_us))
		l = listing_new(n, heir, m);
	if (l)
		out = page_of(n, l, m->from);
	st_reply(r, CL_MSG_ROW_LOCKS, &out);
	if (l && !out.listing)
		listing_free(n, l);
	return NULL;
}

/* ---- fetching ---- */

static struct fetch *
fetch_begin(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "arriving locks");
	struct fetch *f = NEW(a, struct fetch);

	*f =
	    (struct fetch){.node = n, .copies.arena = a, .unlocks = map_new(a)};
	list_push(&n->rowlocks->transfers->fetches, &f->link);
	return f;
}

void
st_lock_transfer_unlock(struct st_node *n, const struct cl_unlock *m)
{
	LIST_FOREACH(at, &n->rowlocks->transfers->fetches)
	{
		struct fetch *f = LIST_ENTRY(at, struct fetch, link);
		struct cl_unlock *u = map_get(f->unlocks, m->session);

		if (!u && map_count(f->unlocks) < UNLOCKS_MAX) {
			u = NEW(f->copies.arena, struct cl_unlock);
			map_put(f->unlocks, m->session, u);
		}
		if (u && (m->age > u->age ||
			     (m->age == u->age && m->savepoint < u->savepoint)))
			*u = (struct cl_unlock){
			    .age = m->age, .savepoint = m->savepoint};
	}
}

static bool
was_unlocked(const struct fetch *f, const struct cl_lock_copy *y)
{
	const struct cl_unlock *u = map_get(f->unlocks, y->session);

	return u && y->kind != ST_COPY_RIVAL && y->kind != ST_COPY_LEASE &&
	       (y->age < u->age ||
		   (y->age == u->age && y->savepoint >= u->savepoint));
}

/* Installs the locks, unless `t` is NULL. */
static void
fetch_end(struct fetch *f, struct st_tenure *t)
{
	struct st_copies *c = &f->copies;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < c->n; i++)
		if (!was_unlocked(f, &c->list[i]))
			c->list[kept++] = c->list[i];
	c->n = kept;
	if (t && !mutate("locks_stay_behind"))
		st_copies_install(c, t);
	list_del(&f->link);
	arena_free(c->arena);
}

static bool
fetch_page(struct fetch *f, uint32_t member, struct cl_row_locks_get *m,
    uint64_t wait_us)
{
	const struct cl_row_locks *page;
	struct st_reply_msg in;

	if (st_member_call(f->node, f->copies.arena, member,
		CL_MSG_ROW_LOCKS_GET, m,
		world_mono_us(f->node->world) + wait_us, &in) ||
	    in.kind != CL_MSG_ROW_LOCKS)
		return false;
	page = in.msg;
	for (uint32_t i = 0; i < page->n_locks; i++) {
		if (!st_copy_is_sound(&page->locks[i]) ||
		    f->copies.n == COPIES_MAX)
			return false;
		st_copies_add(&f->copies, page->locks[i]);
	}
	f->copies.lost = page->lost;
	m->listing = page->listing;
	m->from += page->n_locks;
	return page->known && (page->n_locks || !page->listing);
}

/* Adds all that the request asks for, or nothing. */
static bool
fetch_from(struct fetch *f, uint32_t member, struct cl_row_locks_get m,
    uint64_t wait_us)
{
	uint32_t before = f->copies.n;

	if (member == f->node->id.member)
		return list_requested(f->node, &m, &f->copies);
	while (fetch_page(f, member, &m, wait_us))
		if (!m.listing)
			return true;
	f->copies.n = before;
	return false;
}

static struct cl_row_locks_get
request_for(struct st_gid gid, struct raft_term term)
{
	return (struct cl_row_locks_get){.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .round = term.round,
	    .member = term.member,
	    .incarnation = term.incarnation};
}

/* Makes the fetched locks of that term the group's only valid ones. */
static void
replace_locks(struct fetch *f, struct st_tenure *t, struct raft_term term)
{
	t->generation++;
	t->term = term;
	t->revoked = false;
	st_tenure_set_lost(t, f->copies.lost);
	fetch_end(f, t);
}

/* ---- a new term ---- */

static bool
fetch_if_alive(
    struct fetch *f, uint32_t member, const struct cl_row_locks_get *m)
{
	return member && member != f->node->id.member &&
	       st_link_alive(f->node, member) &&
	       fetch_from(f, member, *m, m->member ? FAILOVER_US : PLANNED_US);
}

/* The other replicas have the locks if their leader has stopped. In a new
 * group, one of them has led the old group. */
static bool
fetch_term(struct fetch *f, const struct st_group *g, struct raft_term term)
{
	struct cl_row_locks_get m = request_for(g->gid, term);
	bool planned = term.member && term.member == g->handed_by.member &&
		       term.round == g->handed_by.round;

	if (planned ? fetch_from(f, term.member, m, PLANNED_US)
		    : fetch_if_alive(f, term.member, &m))
		return true;
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (g->raft->members[i] != term.member &&
		    fetch_if_alive(f, g->raft->members[i], &m))
			return true;
	return false;
}

bool
st_lock_transfer_inherit(struct st_group *g)
{
	struct raft_term term = g->raft->term, last = g->raft->last_term;
	struct st_tenure *t = st_tenure_of(g);

	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		return true;
	if (!has_locks_of(t, &last)) {
		struct fetch *f = fetch_begin(g->node);
		uint64_t token = last.member ? st_tenure_token(g) : 0;

		if (!g->raft->last || !st_locks_travel(g->node) ||
		    !fetch_term(f, g, last))
			f->copies.lost = token;
		if (g->state != ST_GROUP_ELECTED ||
		    raft_term_cmp(&g->raft->term, &term) != 0 ||
		    g->node->state > ST_NODE_SERVING) {
			fetch_end(f, NULL);
			return false;
		}
		replace_locks(f, t, last);
	}
	t->term = term;
	t->is_first = !g->raft->last;
	t->revoked_at = 0;
	t->unguarded = g->txns && !list_empty(st_txns_parts(g->txns));
	return g->node->state <= ST_NODE_SERVING;
}

/* ---- keys from another group ---- */

static bool
may_adopt(
    const struct st_group *g, const struct raft_term *term, uint32_t number)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, g->gid.placement);

	return st_group_leads(g, term) && g->node->state == ST_NODE_SERVING &&
	       p && cl_adoption_is_open(c, p, number) &&
	       st_adopted_number(g, g->raft->last) < number;
}

/* The local replica of the source has applied the fence. So the leader that it
 * names has the last locks that were granted on those keys. */
static bool
fetch_source(
    struct fetch *f, struct st_gid source, struct st_gid to, uint64_t until_us)
{
	struct cl_row_locks_get m = request_for(source, (struct raft_term){0});
	struct st_node *n = f->node;
	struct st_refusal who;

	m.adopts = 1;
	m.to_placement = to.placement;
	m.to_slot = to.slot;
	while (
	    world_mono_us(n->world) < until_us && n->state == ST_NODE_SERVING) {
		if (st_group_lead(n, source, 0, until_us, &who))
			who.leader = n->id.member;
		if (who.leader && fetch_from(f, who.leader, m, PLANNED_US))
			return true;
		fiber_sleep(n->world, world_mono_us(n->world) + RETRY_US);
	}
	return false;
}

bool
st_lock_transfer_adopt(struct st_group *g, uint32_t number, bool may_lose)
{
	struct st_node *n = g->node;
	uint64_t until = world_mono_us(n->world) + PLANNED_US;
	struct st_tenure *t = st_tenure_of(g);
	struct fetch *f = fetch_begin(n);
	struct raft_term term = g->raft->term;
	struct st_gid *sources;
	struct arriving keys;
	uint32_t count = st_adopted_sources(g, f->copies.arena, &sources);
	bool complete = true;

	for (uint32_t i = 0; i < count && st_locks_travel(n); i++)
		complete &= fetch_source(f, sources[i], g->gid, until);
	if (!may_adopt(g, &term, number)) {
		fetch_end(f, NULL);
		return false;
	}
	/* The keys may have been here before, and have had rivals since. */
	keys = arriving_at(n->catalog.snap, g->gid.placement, g->gid.slot);
	if (!mutate("returned_lock_trusted"))
		st_grants_invalidate(t, &keys.filter);
	st_tenure_set_lost(t, 0);
	fetch_end(f, t);
	return complete || may_lose;
}

struct in_slots {
	struct st_key_filter filter;
	struct cl_span slots;
};

static bool
in_slots_ev(const struct st_key_filter *f, struct str key)
{
	return cl_span_has(
	    ((const struct in_slots *)f)->slots, cl_key_slot_of(key));
}

void
st_lock_transfer_bequeath(
    struct st_group *from, struct st_gid to, struct cl_span slots)
{
	struct st_tenure *t = st_tenure_get(from->node, to);
	struct in_slots keys = {{in_slots_ev, false}, slots};
	struct fetch *f;

	if (t->generation || !st_locks_travel(from->node))
		return;
	f = fetch_begin(from->node);
	st_copies_of_rows(&f->copies, st_tenure_of(from), &keys.filter);
	replace_locks(f, t, (struct raft_term){0});
}

/* ---- a node that stops ---- */

struct err *
st_row_locks_offer_serve(struct st_request *r, void *msg)
{
	const struct cl_row_locks_offer *m = msg;
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct raft_term term = {m->round, m->member, m->incarnation};
	uint32_t sender = st_request_member(r);
	struct st_tenure *t;
	struct fetch *f;

	TRY(check_sender(r, gid));
	t = st_tenure_get(r->node, gid);
	f = fetch_begin(r->node);
	if (fetch_from(f, sender, request_for(gid, term), PLANNED_US) &&
	    (!t->generation || raft_term_cmp(&t->term, &term) < 0)) {
		struct st_group *g = st_group_exactly(r->node, gid);

		if (g && st_group_is_leader(g) &&
		    raft_term_cmp(&g->raft->term, &term) < 0)
			st_group_step_down(g);
		replace_locks(f, t, term);
	} else {
		fetch_end(f, NULL);
	}
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

struct offers {
	struct st_node *node;
	struct arena *arena;
	uint64_t until_us;
	uint32_t running;
	struct cond ended;
};

struct offer {
	struct offers *all;
	uint32_t member;
	struct cl_row_locks_offer m;
};

static void
offer_fiber(void *arg)
{
	struct offer *o = arg;
	struct offers *all = o->all;
	struct st_reply_msg in;
	struct err *e = st_member_call(all->node, all->arena, o->member,
	    CL_MSG_ROW_LOCKS_OFFER, &o->m, all->until_us, &in);

	if (e)
		LOG(all->node->world, LOG_INFO, "node", "locks_not_taken",
		    "member=%u why=\"%s\"", o->member, e->message);
	all->running--;
	cond_signal(&all->ended);
}

static bool
is_worth_offering(const struct st_tenure *t, const struct st_group *g)
{
	struct st_copies c = {0};

	if (!t->generation ||
	    (g && raft_term_cmp(&g->raft->applied_term, &t->term) > 0))
		return false;
	c.arena = arena_new(t->node->arena, "departing locks");
	st_copies_of_rows(&c, t, NULL);
	if (!c.n)
		st_copies_of_leases(&c, t->node);
	arena_free(c.arena);
	return c.n || t->lost;
}

static void
offer_group(struct offers *all, const struct st_tenure *t)
{
	struct st_node *n = all->node;
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, t->gid.placement);
	const struct st_group *g = st_group_exactly(n, t->gid);
	const struct cl_slot_map *map;

	if (!p || !p->n_slots || !is_worth_offering(t, g))
		return;
	map = &p->slots[t->gid.slot < p->n_slots ? t->gid.slot
						 : cl_next_split_parent(p)];
	for (uint32_t i = 0; i < (g ? g->raft->n_members : map->n); i++) {
		struct offer o = {all,
		    g ? g->raft->members[i] : map->members[i],
		    {t->gid.placement, t->gid.slot, t->gid.epoch, t->term.round,
			t->term.member, t->term.incarnation}};

		if (o.member == n->id.member || !st_link_alive(n, o.member))
			continue;
		all->running++;
		fiber_spawn(n->world, "offer locks", FIBER_STACK_NODE,
		    offer_fiber, arena_dup(all->arena, &o, sizeof o));
	}
}

void
st_lock_transfer_stop(struct st_node *n)
{
	struct offers all = {
	    .node = n, .until_us = world_mono_us(n->world) + PLANNED_US};
	size_t at = 0;
	void *t;

	ASSERT(n->state == ST_NODE_DRAINING);
	all.arena = arena_new(n->arena, "offers");
	cond_init(&all.ended, n->world);
	n->offers_locks = true;
	while (map_next(n->rowlocks->tenures, &at, NULL, &t))
		if (st_locks_travel(n) && !mutate("locks_stop_with_node"))
			offer_group(&all, t);
	while (all.running)
		cond_wait_hard(&all.ended);
	n->offers_locks = false;
	st_dismiss_waiters(n);
	st_lockmgr_dismiss(n);
	arena_free(all.arena);
}
