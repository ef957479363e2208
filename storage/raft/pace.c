#include "storage/raft/pace.h"

#include "storage/runtime/catalog.h"

/* While a frame is unanswered, the next one waits this long for the answer. */
#define BUSY_US 2000u
/* Entries for a follower that the quorum does not need wait so long. */
#define SPARE_US 20000u
/* An answer is late after two round trips and this. */
#define LATE_US 2000u
/* A follower that is slower than the fastest by no more than a quarter and this
 * counts as equally fast. */
#define EQUAL_US 300u
/* Waiting does not pay for a frame of this size. */
#define FULL_BYTES (64u << 10)
/* The same for a spare frame, which would compete with those of the quorum. */
#define SPARE_FULL_BYTES (512u << 10)
/* Of the applied entries that all groups of a node keep in memory. */
#define CACHED_BYTES (8u << 20)
/* Between two applies of a follower; the second value holds for READ_US after
 * it has served a read. */
#define APPLY_US      100000u
#define APPLY_READ_US 10000u
#define READ_US       60000000u
/* The most log entries of an index build that a follower postpones. */
#define LOADS_MAX 32u
/* Of the committed entries that a follower has yet to apply, estimated from so
 * many of them. */
#define BACKLOG_BYTES   (128u << 20)
#define BACKLOG_SAMPLES 32u
/* The weight of the newest round trip in a link's average is one in this. */
#define AVERAGE_OF 8u

struct st_pace {
	/* Consecutive entries up to the applied one, by item.link, which the
	 * log has finished with; item.ballot is that of the entry before. */
	struct list kept;
	uint64_t apply_after_us;
	uint64_t read_until_us;
	uint64_t last_load;  /* the newest entry that has_only_loads accepted */
	uint32_t load_index; /* the newest index with such an entry */
	uint64_t load_until_us;
	struct timer apply;
	bool apply_set;
};

static struct st_pace *
pace_of(struct st_group *g)
{
	if (!g->pace) {
		g->pace = NEW(g->node->arena, struct st_pace);
		list_init(&g->pace->kept);
	}
	return g->pace;
}

/* A single catalog change reaches every replica at once. A migration's changes
 * are batched like rows; a node that needs one sooner gets it by its poll. */
static bool
is_paced(const struct st_group *g)
{
	return g->gid.placement != CL_PLACEMENT_CATALOG ||
	       st_catalog_in_burst(g->node);
}

/* ---- the leader's frames ---- */

/* How long the member takes to answer. One that stalls falls back at once, not
 * only when its answer comes. */
static uint64_t
slowness(const struct st_link *l, uint64_t now)
{
	uint64_t waited = l->frames ? now - l->waits_since_us : 0;

	return waited > l->round_trip_us ? waited : l->round_trip_us;
}

static bool
can_acknowledge(const struct st_progress *p)
{
	return !p->raft->learner && !p->raft->probing && !p->raft->resyncing;
}

/* The follower's place in the order from which the quorum is chosen. Among
 * equally fast ones a leader takes the next node ids after its own, so that its
 * groups share frames and the load is spread. */
static uint64_t
place_of(const struct st_progress *p, uint64_t fastest, uint64_t now)
{
	uint64_t slow = slowness(p->link, now);

	if (slow > fastest + fastest / 4 + EQUAL_US)
		return ((uint64_t)1 << 32) + slow;
	return (uint32_t)(p->member - p->group->node->id.member);
}

/* How many followers come before this one. */
static uint32_t
count_ahead(const struct st_progress *p)
{
	const struct st_group *g = p->group;
	uint64_t now = world_mono_us(g->node->world), own;
	uint64_t fastest = slowness(p->link, now);
	uint32_t ahead = 0;

	for (uint32_t i = 0; i < g->n_peers; i++)
		if (can_acknowledge(&g->peers[i]) &&
		    slowness(g->peers[i].link, now) < fastest)
			fastest = slowness(g->peers[i].link, now);
	own = place_of(p, fastest, now);
	for (uint32_t i = 0; i < g->n_peers; i++)
		ahead += can_acknowledge(&g->peers[i]) &&
			 place_of(&g->peers[i], fastest, now) < own;
	return ahead;
}

enum st_urgency
st_pace_urgency(const struct st_progress *p)
{
	const struct st_group *g = p->group;
	const struct st_node *n = g->node;
	uint32_t enough = st_group_rank(g, n->id.member) < g->raft->n_members;

	if (!is_paced(g) || p->raft->probing || g->state != ST_GROUP_LEADING ||
	    n->state != ST_NODE_SERVING)
		return ST_SEND_NOW;
	if (p->raft->learner)
		return ST_SEND_SPARE;
	enough += count_ahead(p);
	return enough * 2 > g->raft->n_members ? ST_SEND_SPARE : ST_SEND_NEEDED;
}

void
st_pace_want(struct st_link *l, enum st_urgency u, size_t bytes)
{
	l->waiting_bytes += bytes;
	if (l->waiting_bytes >=
	    (u == ST_SEND_SPARE ? SPARE_FULL_BYTES : FULL_BYTES))
		u = ST_SEND_NOW;
	if (u <= l->urgency)
		return;
	if (l->urgency == ST_SEND_NOTHING)
		l->wanted_us = world_mono_us(l->node->world);
	l->urgency = u;
	cond_signal(&l->work);
}

uint64_t
st_pace_frame_due(const struct st_link *l)
{
	switch (l->urgency) {
	case ST_SEND_SPARE:
		return l->wanted_us + SPARE_US;
	case ST_SEND_NEEDED:
		return l->frames ? l->sent_us + BUSY_US : 0;
	case ST_SEND_NOTHING:
	case ST_SEND_NOW:
		break;
	}
	return 0;
}

uint64_t
st_pace_hedge(struct st_link *l)
{
	uint64_t late = l->waits_since_us + 2 * l->round_trip_us + LATE_US;

	if (!l->frames || l->hedged)
		return WORLD_FOREVER;
	if (late > world_mono_us(l->node->world))
		return late;
	l->hedged = true;
	LIST_FOREACH(at, &l->node->links)
	{
		struct st_link *other = LIST_ENTRY(at, struct st_link, link);

		if (other != l && other->urgency == ST_SEND_SPARE)
			st_pace_want(other, ST_SEND_NEEDED, 0);
	}
	return WORLD_FOREVER;
}

void
st_pace_frame_begun(struct st_link *l)
{
	/* The leader's own flush takes the same entries, in parallel. */
	if (l->urgency != ST_SEND_SPARE)
		st_log_hurry(l->node);
	l->sent_us = world_mono_us(l->node->world);
	if (!l->frames) {
		l->waits_since_us = l->sent_us;
		/* No commit waits for the answer to a spare frame. */
		l->hedged = l->urgency == ST_SEND_SPARE;
	} else if (l->urgency != ST_SEND_SPARE) {
		l->hedged = false;
	}
	l->urgency = ST_SEND_NOTHING;
	l->waiting_bytes = 0;
}

void
st_pace_frame_ended(struct st_link *l, uint64_t sent_us)
{
	uint64_t now = world_mono_us(l->node->world), took = now - sent_us;

	l->round_trip_us =
	    l->round_trip_us
		? (l->round_trip_us * (AVERAGE_OF - 1) + took) / AVERAGE_OF
		: took;
	l->waits_since_us = now;
}

/* ---- applied entries that a follower has yet to be sent ---- */

static struct st_pending *
pending_at(struct list *at)
{
	return LIST_ENTRY(at, struct st_pending, item.link);
}

/* The lowest index from `first` on that a streaming follower is sent next. */
static uint64_t
lowest_wanted(const struct st_group *g, uint64_t first)
{
	uint64_t lowest = UINT64_MAX;

	for (uint32_t i = 0; i < g->n_peers; i++) {
		const struct st_progress *p = &g->peers[i];

		if (!p->raft->probing && p->raft->next >= first &&
		    p->raft->next < lowest)
			lowest = p->raft->next;
	}
	return lowest;
}

static void
release_below(struct st_group *g, uint64_t index)
{
	struct list *kept = &g->pace->kept;

	while (
	    !list_empty(kept) && pending_at(kept->next)->entry.index < index) {
		struct st_pending *p = pending_at(list_pop(kept));

		g->node->log.cached_bytes -= arena_bytes(p->arena);
		st_pending_unref(p);
	}
}

void
st_pace_release(struct st_group *g)
{
	if (g->pace && !list_empty(&g->pace->kept))
		release_below(
		    g, lowest_wanted(
			   g, pending_at(g->pace->kept.next)->entry.index));
}

void
st_pace_keep(struct st_pending *p)
{
	struct st_group *g = p->group;
	struct st_log *log = &g->node->log;
	struct list *kept;

	if (!g->n_peers)
		return;
	kept = &pace_of(g)->kept;
	if (list_empty(kept) &&
	    lowest_wanted(g, p->entry.index) > p->entry.index)
		return;
	/* The follower is sent these entries from disk. */
	if (log->cached_bytes + arena_bytes(p->arena) > CACHED_BYTES) {
		release_below(g, UINT64_MAX);
		return;
	}
	p->refs++;
	p->item.ballot = g->raft->applied_term;
	log->cached_bytes += arena_bytes(p->arena);
	list_push(kept, &p->item.link);
}

struct st_pending *
st_pace_kept(const struct st_group *g, uint64_t index, struct raft_term *before)
{
	if (!g->pace)
		return NULL;
	LIST_FOREACH(at, &g->pace->kept)
	{
		struct st_pending *p = pending_at(at);

		if (p->entry.index > index)
			break;
		if (p->entry.index == index) {
			*before = p->item.ballot;
			return p;
		}
	}
	return NULL;
}

struct st_pending *
st_pace_kept_next(const struct st_pending *p)
{
	struct list *next = p->item.link.next;

	return next == &p->group->pace->kept ? NULL : pending_at(next);
}

/* ---- a follower's applies ---- */

bool
st_pace_is_bulk(const struct st_group *g, uint64_t index)
{
	return st_entry_size(st_group_pending(g, index)->bytes) >= FULL_BYTES;
}

static void
apply_ev(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);

	g->pace->apply_set = false;
	if (st_group_loaded(g) && g->node->state == ST_NODE_SERVING)
		st_group_committed(g);
}

/* Whether only reads of consistency ONE would notice the delay. */
static bool
can_wait(const struct st_group *g)
{
	return g->state == ST_GROUP_FOLLOWING && is_paced(g) &&
	       !g->node->witness && g->node->state == ST_NODE_SERVING &&
	       !g->incomplete && !g->stop_at &&
	       g->raft->applied >= g->raft->want_all &&
	       g->raft->applied >= g->moved_at;
}

static bool
is_young_build(const struct st_group *g, uint32_t id)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_index *def = c ? cl_catalog_index(c, id) : NULL;

	if (!def || def->state != CL_INDEX_BUILDING)
		return false;
	if (id > g->pace->load_index) {
		g->pace->load_index = id;
		g->pace->load_until_us =
		    world_mono_us(g->node->world) + ST_LEADERS_FIRST_US;
	}
	return id == g->pace->load_index &&
	       world_mono_us(g->node->world) < g->pace->load_until_us;
}

/* Whether the log entry only writes entry rows of an index whose followers
 * wait. A replica that lacks them refuses probes (read/scan.c). */
static bool
is_load(const struct st_group *g, uint64_t index)
{
	const struct st_entry *e = &st_group_pending(g, index)->entry;
	uint32_t table;

	if (e->kind != ST_ENTRY_PROPOSAL || !e->n_writes || e->n_riders)
		return false;
	table = cl_key_table(e->writes[0].key);
	if (!is_young_build(g, table))
		return false;
	for (uint32_t i = 1; index > g->pace->last_load && i < e->n_writes; i++)
		if (cl_key_table(e->writes[i].key) != table)
			return false;
	return true;
}

static bool
has_only_loads(struct st_group *g)
{
	if (g->raft->committed - g->raft->applied > LOADS_MAX)
		return false;
	/* The transaction that filled the table is often settled during the
	 * build. That entry changes no row, so it can wait behind a load. */
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->committed; i++)
		if (!is_load(g, i) &&
		    (i == g->raft->applied + 1 ||
			st_group_pending(g, i)->entry.kind != ST_ENTRY_SETTLED))
			return false;
	g->pace->last_load = g->raft->committed;
	return true;
}

void
st_pace_note_read(struct st_group *g)
{
	pace_of(g)->read_until_us = world_mono_us(g->node->world) + READ_US;
}

bool
st_pace_apply_later(struct st_group *g)
{
	struct st_pace *p;
	uint64_t now;

	if (!can_wait(g))
		return false;
	p = pace_of(g);
	now = world_mono_us(g->node->world);
	if (now >= p->apply_after_us ||
	    st_pace_is_bulk(g, g->raft->committed)) {
		uint64_t period =
		    now < p->read_until_us ? APPLY_READ_US : APPLY_US;

		/* The groups of a node apply in the same turn of the loop. */
		p->apply_after_us = now - now % period + period;
		if (!has_only_loads(g))
			return false;
	}
	if (!p->apply_set)
		timer_set(
		    g->node->world, &p->apply, p->apply_after_us, apply_ev, g);
	p->apply_set = true;
	return true;
}

/* A witness, or a copy that is being resynchronized, may need further entries
 * before it can apply those that it has. */
bool
st_pace_is_swamped(const struct st_group *g)
{
	uint64_t count = g->raft->committed - g->raft->applied, bytes = 0;

	if (count < BACKLOG_SAMPLES || g->node->witness || g->incomplete)
		return false;
	for (uint64_t i = 0; i < BACKLOG_SAMPLES; i++) {
		uint64_t index =
		    g->raft->committed - i * count / BACKLOG_SAMPLES;

		bytes += arena_bytes(st_group_pending(g, index)->arena);
	}
	return bytes / BACKLOG_SAMPLES * count > BACKLOG_BYTES;
}

void
st_pace_stop(struct st_group *g)
{
	if (!g->pace)
		return;
	timer_clear(g->node->world, &g->pace->apply);
	g->pace->apply_set = false;
}
