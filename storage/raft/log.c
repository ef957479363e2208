#include "storage/raft/group.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "storage/engine/kv.h"
#include "storage/raft/driver.h"
#include "storage/raft/link.h"
#include "storage/raft/logfile.h"
#include "storage/runtime/generation.h"
#include "storage/state/gather.h"
#include "storage/state/logrun.h"
#include "storage/state/txns.h"

#define BATCH_BYTES   (1u << 20)
#define BATCH_ENTRIES 4096u
#define TRIMS_MAX     64u
/* A run of entries in one record ends at this size. A larger entry is a record
 * by itself, and is not copied. */
#define RUN_BYTES (32u << 10)
/* So many steps are searched for the run that an entry continues. */
#define RUNS_OPEN 16u
/* A log is trimmed when it has so many applied entries, or so many bytes. */
#define TRIM_AT    256u
#define TRIM_BYTES (1u << 20)
/* Of the entries that parts have kept on disk, one trim erases so many. */
#define ERASE_STEP    1024u
#define FULL_PAUSE_US 100000u
/* The longest wait for a batch that something else begins. */
#define LINGER_US 5000u

struct trim {
	struct str from, to;
};

/* One change of the log or of a promise, as the engine makes it. */
struct step {
	enum st_log_kind kind;
	struct st_group *group; /* not for the job */
	struct st_gid gid;
	uint64_t index; /* of a run's last entry; of the first that is cut */
	uint32_t count; /* of a run's entries */
	size_t bytes;
	struct buf run;
	struct str key, value;
};

/* An item of a batch, and the step that writes it. */
struct taken {
	struct st_log_item *item;
	uint32_t step;
};

struct batch {
	struct arena *arena;
	bool runs; /* may a record hold several entries? */
	struct taken *items;
	struct step *steps;
	uint32_t n, cap, n_steps, cap_steps;
	struct trim *trims;
	uint32_t n_trims, cap_trims;
	uint64_t generation; /* 0: none */
	bool
	    has_blocks; /* most of its bytes are in entries with write blocks */
};

/* Runs on an engine thread. */
static void
append_job(struct kv *kv, void *arg)
{
	const struct batch *b = arg;

	kv->writes_blocks = b->has_blocks;
	for (uint32_t i = 0; i < b->n_steps; i++) {
		const struct step *s = &b->steps[i];

		if (s->kind == ST_LOG_CUT)
			st_logfile_truncate(kv, b->arena, s->gid, s->index);
		else
			kv_put(kv, s->kind == ST_LOG_ENTRY ? KV_LOG : KV_META,
			    s->key, s->value);
	}
	for (uint32_t i = 0; i < b->n_trims; i++)
		kv_del_range(kv, KV_LOG, b->trims[i].from, b->trims[i].to);
	if (b->generation)
		st_generation_write(kv, b->generation);
}

static struct str
bytes_of(struct st_log_item *item)
{
	return item->kind == ST_LOG_ENTRY
		   ? CONTAINER(item, struct st_pending, item)->bytes
		   : STR_NONE;
}

/* The group's latest step, if the item is the next entry of that run. */
static struct step *
run_before(const struct batch *b, struct st_log_item *item)
{
	if (!b->runs || item->kind != ST_LOG_ENTRY)
		return NULL;
	for (uint32_t i = b->n_steps; i-- > 0 && b->n_steps - i <= RUNS_OPEN;) {
		struct step *s = &b->steps[i];

		if (s->group != item->group)
			continue;
		return s->kind == ST_LOG_ENTRY && s->index + 1 == item->index &&
			       s->bytes + bytes_of(item).len <= RUN_BYTES
			   ? s
			   : NULL;
	}
	return NULL;
}

static void
take_item(struct batch *b, struct st_log_item *item)
{
	struct step *s = run_before(b, item);

	if (!s) {
		b->steps = arena_more(b->arena, b->steps, b->n_steps,
		    &b->cap_steps, sizeof *b->steps);
		s = &b->steps[b->n_steps++];
		s->kind = item->kind;
		s->group = item->group;
		s->gid = item->group->gid;
	}
	s->index = item->index;
	s->count++;
	s->bytes += bytes_of(item).len;
	b->items =
	    arena_more(b->arena, b->items, b->n, &b->cap, sizeof *b->items);
	b->items[b->n++] = (struct taken){item, (uint32_t)(s - b->steps)};
}

static void
encode_promise(struct arena *a, struct step *s, const struct raft_term *ballot)
{
	struct buf key, value;

	buf_init(&key, a);
	st_key_promise(&key, s->gid);
	buf_init(&value, a);
	st_promise_put(&value, ballot);
	s->key = buf_view(&key);
	s->value = buf_view(&value);
}

static void
encode_entry(struct arena *a, struct step *s, struct str bytes)
{
	bool first = !s->key.len;

	if (first)
		s->key = st_logfile_key(a, s->gid, s->index);
	if (s->count == 1) {
		s->value = bytes;
		return;
	}
	if (first) {
		buf_init(&s->run, a);
		/* Lengths below RUN_BYTES take three bytes at most. */
		buf_reserve(&s->run, s->bytes + 3 * (s->count + 2));
		st_run_begin(&s->run, s->count);
	}
	st_run_add(&s->run, bytes);
	s->value = buf_view(&s->run);
}

static void
take_items(struct st_log *l, struct batch *b)
{
	size_t bytes = 0, in_blocks = 0;

	while (!list_empty(&l->queue) && b->n < BATCH_ENTRIES &&
	       bytes < BATCH_BYTES) {
		struct st_log_item *item =
		    LIST_ENTRY(list_pop(&l->queue), struct st_log_item, link);
		struct str entry = bytes_of(item);

		bytes += entry.len;
		in_blocks += st_entry_size(entry) > entry.len ? entry.len : 0;
		take_item(b, item);
	}
	b->has_blocks = in_blocks > bytes / 2;
	l->due = !list_empty(&l->queue);
	for (uint32_t i = 0; i < b->n; i++) {
		struct st_log_item *item = b->items[i].item;
		struct step *s = &b->steps[b->items[i].step];

		if (item->kind == ST_LOG_ENTRY)
			encode_entry(b->arena, s, bytes_of(item));
		else if (item->kind == ST_LOG_PROMISE)
			encode_promise(b->arena, s, &item->ballot);
	}
}

/* When there is too much log: all that is applied, but for the last entry,
 * and what a member that is resynced has to catch up with; the latter only
 * while that is not too much, too. */
static uint64_t
beyond(const struct st_group *g)
{
	const struct st_node *n = g->node;
	uint64_t to = g->durable ? g->durable - 1 : 0;

	if (!st_group_is_leader(g) || n->log.bytes / 2 > n->conf.log_retention)
		return to;
	for (uint32_t i = 0; i < g->n_peers; i++) {
		const struct st_progress *p = &g->peers[i];

		if (p->raft->resyncing && p->raft->next >= 2 &&
		    p->raft->next - 2 < to)
			to = p->raft->next - 2;
	}
	return to;
}

/* A corrupt leader appends only the first entry of its term, so a second one
 * shows that the leader is sound. */
static bool
follows_sound_leader(const struct st_group *g)
{
	if (!g->raft->leader || g->raft->leader == g->node->id.member ||
	    !st_link_alive(g->node, g->raft->leader))
		return false;
	return (raft_term_cmp(&g->raft->last_term, &g->raft->vote) == 0 &&
		   g->raft->last > g->raft->term_start) ||
	       mutate("relay_follower_compacts");
}

/* A corrupt replica sends no snapshot, so a sound one can catch up only from
 * its log (st_group_relay_log). Without a sound leader that log grows by only
 * one empty entry for each election. */
static bool
may_have_to_relay(const struct st_group *g)
{
	return g->resync.damaged && !g->incomplete &&
	       !follows_sound_leader(g) && !mutate("relayed_log_compacted");
}

/* How much of a group's log nobody needs any more: what is applied and flushed
 * here and flushed at every member, but for the last of these, whose ballot a
 * member may be asked about.  When logs take more than they may, only what is
 * not applied here is kept: who is behind gets a resync (CONSENSUS 1). */
static uint64_t
trim_to(const struct st_group *g)
{
	const struct st_node *n = g->node;
	uint64_t keep = raft_replicated(g->core);

	if (g->raft->n_members <= 1 && !g->n_peers)
		return g->durable;
	if (n->log.bytes > n->conf.log_retention && !may_have_to_relay(g))
		return beyond(g);
	if (keep)
		keep--;
	return keep < g->durable ? keep : g->durable;
}

static void
drop_log_bytes(struct st_group *g, uint64_t entries)
{
	uint64_t all = g->raft->last - g->raft->compacted, bytes;

	bytes = entries >= all ? g->log_bytes : g->log_bytes / all * entries;
	g->log_bytes -= bytes;
	g->node->log.bytes -= bytes;
}

/* How far the records of a log that is trimmed to `to` may be erased. The
 * record of a prepared part may refer to its entry (rows/part_record.h). */
static uint64_t
erase_to(const struct st_group *g, uint64_t to)
{
	const struct st_part *p = st_txns_oldest_in_log(g->txns);
	uint64_t most = g->erased + (to - g->raft->compacted) + ERASE_STEP;

	if (p && p->e.index <= to && !mutate("part_entry_erased"))
		to = p->e.index - 1;
	return to < most ? to : most;
}

static void
take_trims(struct st_log *l, struct batch *b)
{
	while (!list_empty(&l->trims) && b->n_trims < TRIMS_MAX) {
		struct st_group *g =
		    LIST_ENTRY(list_pop(&l->trims), struct st_group, trim_link);
		struct trim *t;
		uint64_t to = trim_to(g), erased;

		if (!st_group_loaded(g))
			continue;
		erased = erase_to(
		    g, to > g->raft->compacted ? to : g->raft->compacted);
		if (to > g->raft->compacted) {
			ASSERT(
			    to <= g->durable && g->durable <= g->raft->applied);
			drop_log_bytes(g, to - g->raft->compacted);
			raft_compacted(g->core, to);
		}
		if (erased <= g->erased)
			continue;
		b->trims = arena_more(b->arena, b->trims, b->n_trims,
		    &b->cap_trims, sizeof *b->trims);
		t = &b->trims[b->n_trims++];
		/* A run that goes on above that stays, and so does its key. */
		t->from = st_logfile_key(b->arena, g->gid, g->erased + 1);
		t->to = st_logfile_key(b->arena, g->gid, erased + 1);
		g->erased = erased;
	}
}

/* What was applied before the flush began is durable when it ends. */
static void
note_applied(struct st_log *l, struct list *flushing)
{
	struct list *at;

	while ((at = list_pop(&l->applied))) {
		struct st_group *g =
		    LIST_ENTRY(at, struct st_group, applied_link);

		g->durable_next = g->raft->applied;
		list_push(flushing, &g->applied_link);
	}
}

static void
want_trim(struct st_node *n, struct st_group *g, uint64_t at_least)
{
	bool due = trim_to(g) >= g->raft->compacted + at_least ||
		   (g->erased < g->raft->compacted && st_group_loaded(g) &&
		       erase_to(g, g->raft->compacted) > g->erased);

	if (!due || list_linked(&g->trim_link))
		return;
	list_push(&n->log.trims, &g->trim_link);
	cond_signal(&n->log.more);
}

static void
applied_are_durable(struct st_node *n, struct list *flushing)
{
	struct list *at;

	while ((at = list_pop(flushing))) {
		struct st_group *g =
		    LIST_ENTRY(at, struct st_group, applied_link);

		g->durable = g->durable_next;
		/* It was applied again meanwhile. */
		if (g->raft->applied > g->durable)
			list_push(&n->log.applied, &g->applied_link);
		want_trim(n, g, g->log_bytes < TRIM_BYTES ? TRIM_AT : 1);
	}
}

static bool
changes_catalog(const struct batch *b)
{
	for (uint32_t i = 0; i < b->n; i++)
		if (b->items[i].item->group->gid.placement ==
		    CL_PLACEMENT_CATALOG)
			return true;
	return false;
}

static enum engine_result
append_durably(struct st_node *n, struct batch *b)
{
	enum engine_result r;

	b->generation = st_generation_take(n);
	r = (changes_catalog(b) ? engine_run_sporadic : engine_run_durable)(
	    n->engine, ST_LANE_LOG, append_job, b);
	if (r == ENGINE_OK)
		st_generation_flushed(n, b->generation);
	return r;
}

/* Appends and flushes are one request of the engine, which makes one flush for
 * all that it is given; they stay two steps: an entry counts as flushed, and
 * may be committed, only after it. */
static void
append_and_flush(struct st_node *n, struct batch *b)
{
	enum engine_result r;

	/* An entry has its index: it cannot be given back. The guard stops new
	 * proposals long before, so this waits for space. */
	for (;;) {
		if (mutate("ack_before_flush"))
			r = engine_run(n->engine, ST_LANE_LOG, ENGINE_WRITE,
			    append_job, b);
		else
			r = append_durably(n, b);
		if (r != ENGINE_FULL)
			return;
		fiber_sleep(n->world, world_mono_us(n->world) + FULL_PAUSE_US);
	}
}

static void
flushed(struct st_log_item *item)
{
	struct st_group *g = item->group;

	switch (item->kind) {
	case ST_LOG_ENTRY:
		/* Cut off meanwhile, it is no entry of the group any more. */
		if (item->index <= g->raft->last)
			raft_flushed(g->core, item->index);
		st_group_drive(g);
		st_pending_unref(CONTAINER(item, struct st_pending, item));
		break;
	case ST_LOG_PROMISE:
		raft_vote_flushed(g->core, item->index);
		st_group_drive(g);
		arena_free(item->arena);
		break;
	case ST_LOG_CUT:
		arena_free(item->arena);
		break;
	}
}

/* A cluster that has not reached the level may go back to an older build, which
 * reads one entry per record. */
static bool
may_write_runs(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_COMPACT_LOG);
}

static void
note_sessions(struct st_gather *gather, const struct batch *b, uint64_t now)
{
	for (uint32_t i = 0; i < b->n; i++) {
		struct st_log_item *item = b->items[i].item;
		const struct st_entry *e;

		if (item->kind != ST_LOG_ENTRY)
			continue;
		e = &CONTAINER(item, struct st_pending, item)->entry;
		if (e->kind == ST_ENTRY_PROPOSAL || e->with_op)
			st_gather_session(gather, e->op.session, now);
	}
}

/* Whether the queue is to wait for more entries (gather.h). Batches of groups
 * with several replicas follow their frames instead. */
static bool
gathers(const struct st_node *n, const struct st_gather *gather)
{
	uint32_t count = 0;
	size_t bytes = 0;

	if (!gather->wanted || world_mono_us(n->world) >= gather->until_us)
		return false;
	LIST_FOREACH(at, &n->log.queue)
	{
		struct st_log_item *item =
		    LIST_ENTRY(at, struct st_log_item, link);

		bytes += bytes_of(item).len;
		if (item->kind != ST_LOG_ENTRY ||
		    item->group->raft->n_members != 1 ||
		    !st_group_is_leader(item->group) ||
		    ++count >= gather->wanted || bytes >= RUN_BYTES)
			return false;
	}
	return true;
}

static void
run_batch(struct st_node *n, struct st_gather *gather)
{
	uint64_t begun = world_mono_us(n->world);
	struct st_scratch *s = st_scratch_new(n, "append");
	struct batch b = {.arena = s->arena, .runs = may_write_runs(n)};
	struct list groups;

	list_init(&groups);
	take_items(&n->log, &b);
	note_sessions(gather, &b, begun);
	take_trims(&n->log, &b);
	note_applied(&n->log, &groups);
	n->log.busy = true;
	append_and_flush(n, &b);
	n->log.busy = false;
	st_gather_flushed(gather, b.n, begun, world_mono_us(n->world));
	metric_add(M_NODE_ENTRIES, b.n);
	metric_inc(M_NODE_FLUSHES);
	for (uint32_t i = 0; i < b.n; i++)
		flushed(b.items[i].item);
	applied_are_durable(n, &groups);
	st_scratch_free(s);
}

static void
log_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct st_log *l = &n->log;
	struct st_gather gather = {.wanted = 0};
	uint64_t until = 0;

	while (n->state < ST_NODE_STOPPED) {
		if (list_empty(&l->queue) && list_empty(&l->trims)) {
			cond_wait_hard(&l->more);
			continue;
		}
		if (!l->due && !until)
			until = world_mono_us(n->world) + LINGER_US;
		if (!l->due && cond_wait(&l->more, until) == WAKE_EVENT)
			continue;
		if (gathers(n, &gather) &&
		    cond_wait(&l->more, gather.until_us) == WAKE_EVENT)
			continue;
		until = 0;
		run_batch(n, &gather);
	}
	st_background_end(n);
}

void
st_log_start(struct st_node *n)
{
	st_background(n, "log", log_fiber, n);
}

void
st_log_add(struct st_node *n, struct st_log_item *item)
{
	const struct st_group *g = item->group;
	bool first = list_empty(&n->log.queue);

	list_push(&n->log.queue, &item->link);
	if (item->kind != ST_LOG_ENTRY || g->state != ST_GROUP_LEADING ||
	    g->raft->n_members == 1)
		st_log_hurry(n);
	else if (first)
		cond_signal(&n->log.more);
}

void
st_log_hurry(struct st_node *n)
{
	if (list_empty(&n->log.queue))
		return;
	n->log.due = true;
	cond_signal(&n->log.more);
}

static void
add(struct st_group *g, enum st_log_kind kind, uint64_t index)
{
	struct arena *a = arena_new(g->node->arena, "log item");
	struct st_log_item *item = NEW(a, struct st_log_item);

	item->kind = kind;
	item->group = g;
	item->arena = a;
	item->index = index;
	item->ballot = g->raft->vote;
	st_log_add(g->node, item);
}

void
st_log_cut(struct st_group *g, uint64_t from)
{
	add(g, ST_LOG_CUT, from);
}

void
st_log_promise(struct st_group *g, uint64_t number)
{
	add(g, ST_LOG_PROMISE, number);
}

void
st_log_promised(struct st_group *g)
{
	uint64_t number = g->raft->votes;

	while (g->raft->votes_flushed < number)
		cond_wait_hard(&g->changed);
}

void
st_log_applied(struct st_node *n, struct st_group *g)
{
	if (!list_linked(&g->applied_link))
		list_push(&n->log.applied, &g->applied_link);
}

void
st_log_wake(struct st_node *n)
{
	cond_broadcast(&n->log.more);
}

void
st_log_trim_all(struct st_node *n)
{
	struct list groups;
	size_t at = 0;
	void *v;

	list_init(&groups);
	if (!list_empty(&n->log.applied)) {
		note_applied(&n->log, &groups);
		engine_sync(n->engine);
		applied_are_durable(n, &groups);
	}
	while (map_next(n->groups, &at, NULL, &v))
		want_trim(n, TAKE(struct st_group, v, ST_GROUP_MAGIC), 1);
}
