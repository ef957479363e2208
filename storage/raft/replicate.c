#include "storage/raft/replicate.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "storage/raft/driver.h"
#include "storage/raft/logfile.h"
#include "storage/raft/pace.h"
#include "storage/raft/riders.h"
#include "storage/runtime/generation.h"
#include "storage/runtime/peer.h"

#define FRAME_BYTES  (1u << 20)
#define FRAME_HEADS  512u
#define FRAME_COUNT  4096u /* entries */
#define FRAMES_MAX   16u   /* under way to one member */
#define READ_ENTRIES 2048u /* from disk at once */
#define CALL_US      2000000u
#define PAUSE_MIN_US 50000u
#define PAUSE_MAX_US 1000000u
/* A member keeps up if it lacks no more than so many entries, or only those of
 * so short a time. */
#define NEAR    64u
#define NEAR_US 60000u
/* Bytes of a log that is sent from its beginning to where its slot moves. */
#define WHOLE_LOG_MAX 4096u

/* ---- who gets what ---- */

static void
mark_as(struct st_progress *p, enum st_urgency u, size_t bytes)
{
	/* What made it urgent may have been taken off the list. */
	if (list_empty(&p->link->dirty))
		p->link->urgency = ST_SEND_NOTHING;
	if (!list_linked(&p->dirty))
		list_push(&p->link->dirty, &p->dirty);
	st_pace_want(p->link, u, bytes);
}

void
st_replicate_send(struct st_progress *p)
{
	mark_as(p, ST_SEND_NOW, 0);
}

void
st_replicate_added(struct st_group *g, uint32_t slot, uint32_t member)
{
	ASSERT(slot == g->n_peers);
	g->peers[g->n_peers++] =
	    (struct st_progress){.raft = &g->raft->followers[slot],
		.group = g,
		.link = st_link_get(g->node, member),
		.member = member};
}

struct st_progress *
st_replicate_peer(struct st_group *g, uint32_t member)
{
	for (uint32_t i = 0; i < g->n_peers; i++)
		if (g->peers[i].member == member)
			return &g->peers[i];
	return NULL;
}

void
st_replicate_removed(struct st_group *g, uint32_t i)
{
	struct st_progress *p = &g->peers[i], *last = &g->peers[--g->n_peers];
	bool dirty = list_linked(&last->dirty), news = list_linked(&last->news);

	list_del(&p->dirty);
	list_del(&p->news);
	if (p == last)
		return;
	list_del(&last->dirty);
	list_del(&last->news);
	*p = *last;
	p->raft = &g->raft->followers[i];
	if (dirty)
		st_replicate_send(p);
	if (news)
		list_push(&p->link->news, &p->news);
}

static void
drop_peer(struct st_group *g, uint32_t slot)
{
	raft_remove_learner(g->core, slot);
	st_group_drive(g);
}

void
st_replicate_keep(struct st_group *g, const uint32_t *listed, uint32_t n)
{
	for (uint32_t i = g->n_peers; i-- > 0;) {
		const struct st_progress *p = &g->peers[i];
		bool stays = !p->raft->learner || p->witness;

		for (uint32_t k = 0; k < n; k++)
			stays |= listed[k] == p->member;
		if (stays)
			continue;
		drop_peer(g, i);
		/* Tombstones may have waited for it alone. */
		st_replicate_applied_here(g);
	}
}

void
st_replicate_witnesses(struct st_group *g)
{
	uint32_t ids[CL_WITNESSES_MAX], n = 0;
	const struct cl_object *o;
	size_t at = 0;

	while (n < CL_WITNESSES_MAX &&
	       (o = cl_each(g->node->catalog.snap, CL_MEMBER, &at)))
		if (o->u.member.witness && !o->u.member.leaves &&
		    o->id != g->node->id.member)
			ids[n++] = o->id;
	for (uint32_t i = g->n_peers; i-- > 0;) {
		uint32_t k = 0;

		while (k < n && ids[k] != g->peers[i].member)
			k++;
		if (g->peers[i].witness && k == n)
			drop_peer(g, i);
	}
	for (uint32_t i = 0; i < n; i++) {
		if (st_replicate_peer(g, ids[i]))
			continue;
		(void)st_replicate_learner(g, ids[i]);
		g->peers[g->n_peers - 1].witness = true;
	}
}

void
st_replicate_start(struct st_group *g)
{
	g->all_applied = 0;
	g->sample_index = 0;
	g->quiet_us = 0;
}

void
st_replicate_stop(struct st_group *g)
{
	for (uint32_t i = 0; i < g->n_peers; i++) {
		list_del(&g->peers[i].dirty);
		list_del(&g->peers[i].news);
	}
	g->n_peers = 0;
	st_pace_release(g);
}

static bool
only_resolves(const struct st_entry *e)
{
	for (uint32_t i = 0; i < e->n_riders; i++)
		if (e->riders[i].kind != ST_ENTRY_RESOLVE)
			return false;
	return e->kind == ST_ENTRY_RESOLVE ? !st_entry_is_veto(e)
					   : e->kind == ST_ENTRY_OUTCOMES;
}

/* The client of a transaction has its answer before the Resolve entries. Only
 * requests that meet the prepared writes wait for them. */
static void
want_frame(struct st_group *g, bool awaited, size_t bytes)
{
	awaited = awaited || !list_empty(&g->locks.waiting) ||
		  !list_empty(&g->settled.waiters);
	for (uint32_t i = 0; i < g->n_peers; i++) {
		struct st_progress *p = &g->peers[i];

		/* The answer to the probe brings it back. */
		if (!p->raft->probing || !p->raft->probe_out)
			mark_as(p, awaited ? st_pace_urgency(p) : ST_SEND_SPARE,
			    bytes);
	}
}

void
st_replicate_appended(struct st_group *g, size_t bytes)
{
	want_frame(g,
	    !only_resolves(&st_group_pending(g, g->raft->last)->entry), bytes);
}

void
st_replicate_want_frame(struct st_group *g, bool awaited)
{
	want_frame(g, awaited, 0);
}

void
st_replicate_hurry(struct st_group *g)
{
	if (g->state != ST_GROUP_LEADING || g->raft->committed == g->raft->last)
		return;
	st_log_hurry(g->node);
	for (uint32_t i = 0; i < g->n_peers; i++) {
		struct st_progress *p = &g->peers[i];

		if (!p->raft->probing && p->raft->next <= g->raft->last)
			mark_as(p, st_pace_urgency(p), 0);
	}
}

void
st_replicate_wake(struct st_group *g)
{
	for (uint32_t i = 0; i < g->n_peers; i++)
		st_replicate_send(&g->peers[i]);
}

bool
st_replicate_learner(struct st_group *g, uint32_t member)
{
	raft_add_learner(g->core, member);
	st_group_drive(g);
	return st_replicate_keeps_up(g, member);
}

bool
st_replicate_keeps_up(const struct st_group *g, uint32_t member)
{
	for (uint32_t i = 0; i < g->n_peers; i++) {
		const struct st_progress *p = &g->peers[i];

		if (p->member == member)
			return st_link_alive(g->node, member) &&
			       p->raft->match && !p->raft->resyncing &&
			       !p->raft->probing &&
			       (p->raft->match + NEAR >= g->raft->committed ||
				   p->current_us + NEAR_US >
				       world_mono_us(g->node->world));
	}
	return member == g->node->id.member;
}

/* ---- commit ---- */

/* How long a member lacks what is committed: measured for one index after the
 * other, so that one who keeps up is never long behind. */
static void
note_behind(struct st_progress *p)
{
	const struct st_group *g = p->group;

	if (p->behind_us && p->raft->applied < p->behind)
		return;
	p->behind = g->raft->committed;
	p->behind_us =
	    p->raft->applied < p->behind ? world_mono_us(g->node->world) : 0;
}

void
st_replicate_committed(struct st_group *g)
{
	for (uint32_t i = 0; i < g->n_peers; i++) {
		note_behind(&g->peers[i]);
		if (!list_linked(&g->peers[i].news))
			list_push(&g->peers[i].link->news, &g->peers[i].news);
	}
}

/* Every member has applied up to `least`: the stamp that goes with it, by the
 * last index of which it was noted. */
static void
note_all_applied(struct st_group *g, uint64_t least)
{
	if (g->sample_index && least >= g->sample_index) {
		g->all_applied = g->sample_stamp;
		g->sample_index = 0;
	}
	if (!g->sample_index) {
		g->sample_index = g->raft->applied;
		g->sample_stamp = g->applied_stamp;
	}
	/* The newest one needs no other to follow it. */
	if (least >= g->sample_index)
		g->all_applied = g->sample_stamp;
}

void
st_replicate_applied_here(struct st_group *g)
{
	uint64_t least = g->raft->applied;

	/* A witness goes by its log alone, and may be away for long. */
	for (uint32_t i = 0; i < g->n_peers; i++)
		if (!g->peers[i].witness && g->peers[i].raft->applied < least)
			least = g->peers[i].raft->applied;
	note_all_applied(g, least);
	st_pace_release(g);
}

void
st_replicate_applied(struct st_progress *p)
{
	note_behind(p);
	st_replicate_applied_here(p->group);
	cond_broadcast(&p->group->changed);
}

void
st_replicate_lags(struct st_group *g, uint32_t member, uint64_t applied)
{
	raft_follower_lags(g->core, member, applied);
	st_group_drive(g);
}

/* Who has yet to apply up to `index`? They are asked to answer when they have.
 */
struct lacking {
	uint32_t all, alive;
};

static struct lacking
who_lacks(struct st_group *g, uint64_t index)
{
	struct lacking l = {0, 0};

	for (uint32_t i = 0; i < g->n_peers; i++) {
		struct st_progress *p = &g->peers[i];

		if (p->raft->learner ||
		    (p->raft->applied >= index && !p->raft->resyncing))
			continue;
		l.all++;
		l.alive += st_link_alive(g->node, p->member);
	}
	raft_want_applied(g->core, index);
	st_group_drive(g);
	return l;
}

bool
st_replicate_all(struct st_group *g, uint64_t index, uint64_t deadline_us)
{
	struct raft_term b = g->raft->term;

	for (;;) {
		if (!st_group_leads(g, &b))
			return false;
		if (!who_lacks(g, index).all)
			return true;
		if (cond_wait(&g->changed, deadline_us) != WAKE_EVENT)
			return false;
	}
}

bool
st_replicate_most(struct st_group *g, uint64_t index, uint64_t deadline_us)
{
	struct raft_term b = g->raft->term;
	struct lacking l;

	do {
		if (!st_group_leads(g, &b))
			return false;
		l = who_lacks(g, index);
	} while (l.alive && cond_wait(&g->changed, deadline_us) == WAKE_EVENT);
	return st_group_leads(g, &b) && l.all * 2 < g->raft->n_members;
}

/* ---- frames ---- */

/* A group's part of a frame, to be found again when the answer comes. */
struct part {
	struct st_group *group;
	struct raft_append sent;
	uint64_t current_us; /* when it was made, if it ends the log; else 0 */
};

struct frame {
	struct arena *arena;
	struct st_link *link;
	struct cl_append msg;
	uint32_t cap_entries;
	struct part *parts;
	size_t bytes;
	uint64_t sent_us;
};

/* Entries that are applied here, and so only on disk. */
struct fetch {
	struct arena *arena; /* a root */
	struct st_gid gid;
	uint64_t from;
	uint32_t max;
	struct str *bytes;
	uint32_t n;
	size_t size;
};

/* Takes at least one entry behind the one before the first to send, however
 * large that one is. */
static bool
fetch_entry(void *arg, uint64_t index, struct str bytes)
{
	struct fetch *f = arg;

	if (index != f->from + f->n)
		return false;
	f->size += st_entry_size(bytes);
	f->bytes[f->n++] = arena_str(f->arena, bytes);
	return f->n < f->max && (f->n < 2 || f->size < FRAME_BYTES / 2);
}

static void
fetch_job(struct kv *kv, void *arg)
{
	struct fetch *f = arg;

	f->n = 0;
	f->size = 0;
	st_logfile_read(kv, f->arena, f->gid, f->from, fetch_entry, f);
}

static void
add_entry(struct frame *f, struct raft_append *h, struct str bytes)
{
	if (f->msg.n_entries == f->cap_entries) {
		uint32_t cap = f->cap_entries ? f->cap_entries * 2 : 16;

		f->msg.entries = arena_grow(f->arena, f->msg.entries,
		    f->cap_entries * sizeof *f->msg.entries,
		    cap * sizeof *f->msg.entries);
		f->cap_entries = cap;
	}
	f->msg.entries[f->msg.n_entries++].bytes = bytes;
	f->bytes += st_entry_size(bytes) + 8;
	h->count++;
}

static void
unref_ev(void *pending)
{
	st_pending_unref(pending);
}

/* The frame is encoded later, when the log may have let go of the entry. */
static void
add_pending(struct frame *f, struct raft_append *h, struct st_pending *p)
{
	p->refs++;
	arena_cleanup(f->arena, unref_ev, p);
	add_entry(f, h, p->bytes);
}

static bool
has_room(const struct frame *f)
{
	return f->bytes < FRAME_BYTES && f->msg.n_entries < FRAME_COUNT &&
	       f->msg.n_groups < FRAME_HEADS;
}

/* The entry before the first to send: its ballot. False: it is only on disk, or
 * the first to send is the log's first and that is. */
static bool
prev_in_memory(const struct st_group *g, uint64_t prev, struct raft_append *h)
{
	struct raft_term b = {0};

	if (prev > g->raft->applied)
		b = st_group_pending(g, prev)->entry.ballot;
	else if (prev == g->raft->applied)
		b = g->raft->applied_term;
	else if (!st_pace_kept(g, prev + 1, &b))
		return false; /* and so is what follows */
	h->prev = (struct raft_position){b, prev};
	return true;
}

/* From disk: entry `prev` and what follows; false when the group changed
 * meanwhile, or the entries are gone. */
static bool
fill_from_disk(struct frame *f, struct st_progress *p, struct raft_append *h)
{
	struct st_group *g = p->group;
	struct raft_term ballot = g->raft->term;
	uint64_t next = p->raft->next, applied = g->raft->applied;
	struct st_scratch *s = st_scratch_new(g->node, "fetch");
	struct fetch job = {.arena = s->arena, .gid = g->gid, .from = next - 1};
	struct st_entry e;
	uint32_t member = p->member;
	bool ok;

	if (!job.from)
		job.from = 1;
	job.max = READ_ENTRIES;
	job.bytes = NEW_N(s->arena, struct str, job.max);
	engine_run(
	    g->node->engine, ENGINE_LANE_ANY, ENGINE_READ, fetch_job, &job);
	ok = st_group_is_leader(g) &&
	     raft_term_cmp(&g->raft->term, &ballot) == 0 &&
	     st_replicate_peer(g, member) == p && p->raft->next == next &&
	     job.n > 0;
	if (ok && next > 1) {
		ok = !st_entry_decode(s->arena, job.bytes[0], &e);
		h->prev = (struct raft_position){e.ballot, next - 1};
	}
	for (uint32_t i = next > 1; ok && i < job.n; i++) {
		if (job.from + i > applied || !has_room(f))
			break;
		add_entry(f, h, arena_str(f->arena, job.bytes[i]));
	}
	st_scratch_free(s);
	return ok;
}

static void
fill_from_memory(struct frame *f, struct st_group *g, struct raft_append *h)
{
	uint64_t next = h->prev.index + h->count + 1;
	struct raft_term before;

	for (struct st_pending *x = st_pace_kept(g, next, &before);
	     x && has_room(f); x = st_pace_kept_next(x), next++)
		add_pending(f, h, x);
	for (; next > g->raft->applied && next <= g->raft->last && has_room(f);
	     next++)
		add_pending(f, h, st_group_pending(g, next));
}

static void
finish_head(struct frame *f, struct st_progress *p, struct raft_append *h)
{
	struct st_group *g = p->group;
	bool current;

	raft_send(g->core, (uint32_t)(p - g->peers), h);
	current = h->prev.index + h->count == g->raft->last;
	list_del(&p->news);
	f->parts[f->msg.n_groups] =
	    (struct part){g, *h, current ? f->sent_us : 0};
	f->msg.groups[f->msg.n_groups++] = st_append_encode(h, g->gid);
	f->bytes += sizeof *f->msg.groups;
	st_group_drive(g);
}

/* Who comes with nothing fetches a copy, which keeps to its rate, also where
 * the log is still whole. */
static bool
is_too_much(const struct st_progress *p)
{
	return p->raft->learner && !p->witness && p->raft->next == 1 &&
	       p->group->raft->applied > 1 &&
	       p->group->gid.placement != CL_PLACEMENT_CATALOG &&
	       p->group->log_bytes > WHOLE_LOG_MAX;
}

static void
add_group(struct frame *f, struct st_progress *p)
{
	struct st_group *g = p->group;
	uint32_t member = p->member;
	enum raft_supply supply =
	    raft_to_send(g->core, (uint32_t)(p - g->peers));
	struct raft_append h = {.count = 0};

	if (supply == RAFT_NOTHING)
		return;
	if (supply == RAFT_SNAPSHOT || is_too_much(p)) {
		h.behind = true;
		finish_head(f, p, &h);
		return;
	}
	if (!prev_in_memory(g, p->raft->next - 1, &h) &&
	    !fill_from_disk(f, p, &h)) {
		/* Trimmed or changed meanwhile: once more. */
		p = st_group_is_leader(g) ? st_replicate_peer(g, member) : NULL;
		if (p)
			st_replicate_send(p);
		return;
	}
	fill_from_memory(f, g, &h);
	finish_head(f, p, &h);
	st_pace_release(g);
}

/* ---- answers ---- */

void
st_replicate_resync(struct st_group *g, uint32_t member, uint64_t index)
{
	raft_snapshot_sent(g->core, member, index);
}

void
st_replicate_answered(struct st_progress *p)
{
	const struct st_group *g = p->group;

	/* Entries that are marked already have their urgency. */
	if (p->raft->next <= g->raft->last && !list_linked(&p->dirty))
		st_replicate_send(p);
	else if (p->raft->applied < g->raft->committed &&
		 !list_linked(&p->news))
		/* Beats ask until it has applied what it was told. */
		list_push(&p->link->news, &p->news);
}

static void
take_ack(
    struct st_link *l, const struct part *part, const struct cl_append_ack *a)
{
	struct st_group *g = part->group;
	const struct raft_append *sent = &part->sent;
	struct raft_ack ack = st_ack_decode(a);

	if (raft_acked(g->core, l->member, sent, &ack,
		world_mono_us(g->node->world)) &&
	    ack.result == RAFT_OK &&
	    ack.last >= sent->prev.index + sent->count + sent->behind) {
		struct st_progress *p = st_replicate_peer(g, l->member);

		if (p && part->current_us > p->current_us)
			p->current_us = part->current_us;
	}
	st_group_drive(g);
}

void
st_replicate_nudge(struct st_link *l)
{
	struct st_node *n = l->node;
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		struct st_group *g = TAKE(struct st_group, v, ST_GROUP_MAGIC);
		struct st_progress *p;

		if (!st_group_is_leader(g))
			continue;
		p = st_replicate_peer(g, l->member);
		if (p && (p->raft->resyncing ||
			     (p->raft->probing && !p->raft->probe_out)))
			st_replicate_send(p);
	}
}

/* What was in a frame without an answer may have arrived or not. */
static void
frame_lost(struct frame *f)
{
	struct st_link *l = f->link;

	for (uint32_t i = 0; i < f->msg.n_groups; i++) {
		struct st_group *g = f->parts[i].group;

		if (!raft_lost(g->core, l->member, &f->parts[i].sent))
			continue;
		st_group_drive(g);
		st_pace_release(g);
	}
	l->pause_us = l->pause_us ? l->pause_us * 2 : PAUSE_MIN_US;
	if (l->pause_us > PAUSE_MAX_US)
		l->pause_us = PAUSE_MAX_US;
	l->pause_until_us = world_mono_us(l->node->world) + l->pause_us;
}

/* Why the frame counts as lost; NULL: it was answered. */
static const char *
unanswered(
    const struct frame *f, const struct err *e, const struct st_reply_msg *r)
{
	const struct cl_appended *out = r->msg;

	if (e)
		return e->message;
	if (r->kind != CL_MSG_APPENDED || out->n_acks != f->msg.n_groups)
		return "an answer to something else";
	/* The process that is there now knows nothing of it. */
	return r->incarnation < f->link->incarnation
		   ? "an answer from before its restart"
		   : NULL;
}

static void
call_fiber(void *arg)
{
	struct frame *f = arg;
	struct st_link *l = f->link;
	struct st_node *n = l->node;
	struct st_reply_msg reply;
	struct err *e = st_member_call(n, f->arena, l->member, CL_MSG_APPEND,
	    &f->msg, world_mono_us(n->world) + CALL_US, &reply);
	const struct cl_appended *out = reply.msg;
	const char *why;

	st_pace_frame_ended(l, f->sent_us);
	if (!e)
		st_link_incarnation(l, reply.incarnation);
	why = unanswered(f, e, &reply);
	if (why) {
		LOG(n->world, LOG_TRACE, "replicate", "lost",
		    "member=%u why=\"%s\"", l->member, why);
		frame_lost(f);
	} else {
		l->pause_us = 0;
		st_generation_seen(
		    n, l->member, reply.incarnation, out->generation);
		for (uint32_t i = 0; i < out->n_acks; i++)
			take_ack(l, &f->parts[i], &out->acks[i]);
	}
	l->frames--;
	cond_signal(&l->work);
	arena_free(f->arena);
	st_background_end(n);
}

/* ---- the sender ---- */

static void
send_frame(struct st_link *l)
{
	struct st_node *n = l->node;
	struct arena *a = arena_new(n->arena, "append");
	struct frame *f = NEW(a, struct frame);
	uint32_t heads = 0;

	LIST_FOREACH(at, &l->dirty)
	{
		struct st_group *g =
		    LIST_ENTRY(at, struct st_progress, dirty)->group;

		if (g->riders.with_frame)
			st_riders_flush(g);
		if (++heads == FRAME_HEADS)
			break;
	}
	st_pace_frame_begun(l);
	f->arena = a;
	f->link = l;
	f->sent_us = l->sent_us;
	f->parts = NEW_N(a, struct part, heads);
	f->msg.groups = NEW_N(a, struct cl_append_head, heads);
	/* Each that waits now once: one that comes back waits for the next. */
	while (!list_empty(&l->dirty) && has_room(f) && heads-- > 0)
		add_group(f,
		    LIST_ENTRY(list_pop(&l->dirty), struct st_progress, dirty));
	/* The frame is full, or a fetch from disk waited. */
	if (!list_empty(&l->dirty))
		l->urgency = ST_SEND_NOW;
	if (!f->msg.n_groups) {
		arena_free(a);
		return;
	}
	metric_inc(M_NODE_APPENDS);
	metric_add(M_NODE_APPENDED_ENTRIES, f->msg.n_entries);
	l->frames++;
	st_background(n, "append", call_fiber, f);
}

void
st_replicate_sender(void *link)
{
	struct st_link *l = TAKE(struct st_link, link, ST_LINK_MAGIC);
	struct st_node *n = l->node;

	while (n->state < ST_NODE_STOPPED) {
		uint64_t look = st_pace_hedge(l), due = st_pace_frame_due(l);

		if (list_empty(&l->dirty) || l->frames >= FRAMES_MAX)
			due = WORLD_FOREVER;
		else if (due < l->pause_until_us)
			due = l->pause_until_us;
		if (due <= world_mono_us(n->world))
			send_frame(l);
		else
			cond_wait(&l->work, due < look ? due : look);
	}
	st_background_end(n);
}
