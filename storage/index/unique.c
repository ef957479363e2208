#include "storage/index/unique.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/transfer.h"
#include "expr/enum.h"
#include "expr/table.h"
#include "storage/index/fill.h"
#include "storage/index/unique_sort.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/yield.h"
#include "storage/state/txns.h"
#include "storage/txn/settle.h"

#define BATCH_ROWS_MIN 256u
/* Of the first batch, and of one that clients may have to wait for. */
#define SHORT_ROWS    1024u
#define PAGE_WINDOWS  8u
#define LATER_US      50000u
#define FENCE_US      2000u /* the first wait for prepared writes */
#define PAUSE_MAX_US  50000u
#define LOST_READS    20u /* see chunks_are_lost */
#define PROGRESS_DONE UINT64_MAX

/* The progress in one shard. */
struct walk {
	bool wanted; /* the catalog leader has asked for it */
	bool whole;
	bool unsaved;   /* the stored position is older */
	uint64_t fence; /* writes prepared up to this entry end first; 0: not
			 * known yet */
	bool guarded;   /* all later writers leave tombstones for load.c */
	struct raft_term ballot; /* in which the batch is read */
	bool clear;              /* they have ended */
	struct buf upto; /* the whole key of the last row that is done */
	uint64_t rows;   /* that this process has given entries */
};

/* The incomplete row at which the backfill has last stopped. */
struct awaited {
	struct buf key;
	cl_stamp stamp;
	uint64_t fence; /* the newest Prepare at the last counted read */
	uint32_t reads;
};

/* One index at this node. */
struct backfill {
	struct st_resident *unit;
	struct arena *arena; /* of the unit */
	uint32_t index, placement;
	uint32_t n_slots;
	struct walk *walks; /* by slot */
	bool loaded;        /* the stored positions have been read */
	bool wanted;        /* some walk is */
	uint64_t wait_us;   /* after the last batch that had to wait */
	uint32_t batch_rows;
	bool again, resumed; /* as in struct st_claims */
	struct str why;      /* not empty: the index has failed */
	/* Batches alternate between two sessions, because a group refuses an
	 * operation that a later one of its session has overtaken. */
	uint8_t sessions[2][16];
	uint32_t batches;
	uint64_t sequence;
	struct st_unique_sort *round; /* or NULL */
	bool begun;                   /* a batch has been read */
	bool wants_round; /* the last batch was done, and rows are left */
	bool unsortable;  /* a temporary file has failed */
	struct awaited awaited;
};

/* No statement waits for an entry table. */
static struct backfill *
wake_backfill(struct st_node *n, const struct cl_index *def)
{
	struct st_resident *u =
	    st_resident_add(n, ST_ENTRY_BACKFILL, def->id, !def->ordered);
	struct arena *a = u->arena;
	struct backfill *b = u->state;

	if (b)
		return b;
	b = u->state = NEW(a, struct backfill);
	b->unit = u;
	b->arena = a;
	b->index = def->id;
	b->n_slots =
	    cl_catalog_cluster(n->catalog.snap)->slots + CL_SLOTLESS_MAX;
	b->walks = NEW_N(a, struct walk, b->n_slots);
	for (uint32_t i = 0; i < b->n_slots; i++)
		buf_init(&b->walks[i].upto, a);
	buf_init(&b->awaited.key, a);
	b->batch_rows = SHORT_ROWS;
	world_random(n->world, b->sessions, sizeof b->sessions);
	return b;
}

enum st_index_state
st_unique_ask(struct st_node *n, const struct cl_index *def, struct st_gid gid,
    struct str *why)
{
	struct backfill *b = wake_backfill(n, def);

	ASSERT(gid.slot < b->n_slots);
	*why = b->why;
	b->placement = gid.placement;
	if (b->why.len)
		return ST_INDEX_FAILED;
	if (b->walks[gid.slot].whole)
		return ST_INDEX_WHOLE;
	b->wanted = b->walks[gid.slot].wanted = true;
	return ST_INDEX_FILL;
}

bool
st_unique_is_done(struct st_node *n, uint32_t index, uint16_t slot)
{
	return st_resident_rows(n, ST_ENTRY_BACKFILL, index, slot) ==
	       PROGRESS_DONE / 2;
}

/* ---- stored positions ----
 * A position states a fact about committed transactions. It stays true when the
 * leader changes or the replica is resynchronized, and may be lost. */

struct positions {
	struct arena *arena; /* a root */
	uint32_t index;
	uint32_t n_slots;
	struct st_index_record *records; /* by slot; NONE: absent */
};

static struct str
position_key(const struct positions *p, uint32_t slot)
{
	struct buf key;

	buf_init(&key, p->arena);
	st_key_backfill(&key, p->index, (uint16_t)slot);
	return buf_view(&key);
}

static struct positions
positions_new(struct arena *a, const struct backfill *b)
{
	return (struct positions){a, b->index, b->n_slots,
	    NEW_N(a, struct st_index_record, b->n_slots)};
}

static void
load_job(struct kv *kv, void *arg)
{
	struct positions *p = arg;

	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct st_index_record *r = &p->records[i];
		struct str v;

		if (!kv_get(kv, KV_META, position_key(p, i), &v) ||
		    !st_index_record_get(arena_str(p->arena, v), r))
			r->state = ST_INDEX_NONE;
	}
}

static void
store_job(struct kv *kv, void *arg)
{
	struct positions *p = arg;

	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct buf value;

		if (p->records[i].state == ST_INDEX_NONE)
			continue;
		buf_init(&value, p->arena);
		st_index_record_put(&value, &p->records[i]);
		kv_put(kv, KV_META, position_key(p, i), buf_view(&value));
	}
}

static void
load_positions(struct st_claims *c, struct backfill *b)
{
	struct positions p = positions_new(c->arena, b);

	p.n_slots = c->placement->n_slots;
	engine_run(c->node->engine, ENGINE_LANE_ANY, ENGINE_READ, load_job, &p);
	for (uint32_t i = 0; i < c->placement->n_slots; i++) {
		struct walk *w = &b->walks[i];

		w->whole = p.records[i].state == ST_INDEX_WHOLE;
		if (w->whole)
			cond_broadcast(&c->node->fill.done);
		if (p.records[i].state != ST_INDEX_FILL)
			continue;
		cl_key_prefix(
		    &w->upto, c->table->id, st_claims_key_slot(c, (uint16_t)i));
		buf_str(&w->upto, p.records[i].upto);
	}
	b->loaded = true;
}

/* Advances the walk past the span's rows that are done. Returns whether it
 * moved. */
static bool
advance(const struct st_claims *c, const struct st_span *s, struct walk *w)
{
	struct str upto = s->upto;
	uint32_t done = 0;

	while (done < s->n && c->list[s->first + done].done)
		done++;
	if (done < s->n)
		upto = done ? c->list[s->first + done - 1].key : STR_NONE;
	w->rows += done;
	w->whole = done == s->n && s->end;
	if (w->whole)
		cond_broadcast(&c->node->fill.done);
	if (!upto.len)
		return false;
	buf_set(&w->upto, upto);
	return true;
}

static void
advance_all(const struct st_claims *c, struct backfill *b)
{
	for (const struct st_span *s = c->spans; s < c->spans + c->n_spans; s++)
		if (advance(c, s, &b->walks[s->slot]))
			b->walks[s->slot].unsaved = true;
}

static void
save_positions(struct st_node *n, struct backfill *b)
{
	struct st_scratch *s = st_scratch_new(n, "positions");
	struct positions p = positions_new(s->arena, b);
	bool moved = false;

	for (uint32_t i = 0; i < b->n_slots; i++) {
		struct walk *w = &b->walks[i];

		if (!w->unsaved)
			continue;
		w->unsaved = false;
		moved = true;
		p.records[i] = (struct st_index_record){
		    .state = w->whole ? ST_INDEX_WHOLE : ST_INDEX_FILL,
		    .upto = arena_str(
			s->arena, str_skip(buf_view(&w->upto), CL_KEY_PREFIX))};
	}
	if (moved)
		engine_run(
		    n->engine, ST_LANE_META, ENGINE_WRITE, store_job, &p);
	st_scratch_free(s);
}

/* ---- a batch ---- */

/* No transfer begins during a build, but an earlier one has to be cancelled. */
static struct st_group *
with_shards(const struct st_claims *c, struct st_group *g)
{
	return cl_shards_go_to(
		   cl_shards_of(c->catalog, c->table->id), CL_ANY_GROUP)
		   ? NULL
		   : g;
}

/* Returns the shard's group if this node leads it, and it has the rows that the
 * batch's catalog assigns to it. */
static struct st_group *
source_of(const struct st_claims *c, uint16_t slot)
{
	struct st_group *g = st_group_find(c->node, c->placement->id, slot);

	if (!g || g->state != ST_GROUP_LEADING ||
	    slot >= c->placement->n_slots || st_group_left(g, c->table->id))
		return NULL;
	return c->table->ordered ? with_shards(c, g)
	       : cl_span_covers(
		     st_group_span(g), cl_group_span(c->placement, slot))
		   ? g
		   : NULL;
}

static const struct st_entry *
oldest_prepare(const struct st_group *g)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	return parts && !list_empty(parts)
		   ? &LIST_ENTRY(parts->next, struct st_part, link)->e
		   : NULL;
}

/* Returns 0 if no part is prepared. */
static uint64_t
newest_prepare_index(const struct st_group *g)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	return parts && !list_empty(parts)
		   ? LIST_ENTRY(parts->prev, struct st_part, link)->e.index
		   : 0;
}

/* From the index's schema version or the entry table's fence on, every writer
 * knows the index, except for writes that were prepared earlier. */
static bool
may_begin(const struct st_claims *c, struct st_group *g, struct walk *w)
{
	const struct st_entry *oldest = oldest_prepare(g);

	if (w->clear)
		return true;
	if (c->def->ordered
		? st_group_applied_schema(g, CL_TABLE_ENTRY_FENCE) <
		      cl_entry_table_birth(
			  cl_entry_table_find(c->catalog, c->def->id))
		: st_group_applied_schema(g, c->table->id) < c->def->version)
		return false;
	if (!w->fence) {
		w->fence = g->raft->applied;
		w->guarded = cl_has_level(c->catalog, CL_FEATURE_ONLINE_DDL);
	}
	w->clear = !oldest || oldest->index > w->fence;
	if (!w->clear)
		st_settle_old(g);
	return w->clear;
}

/* A prepared write commits at or above the stamp of its Prepare. */
static void
lower_as_of(struct st_claims *c, const struct st_group *g)
{
	const struct st_entry *oldest = oldest_prepare(g);

	if (g->applied_stamp < c->as_of)
		c->as_of = g->applied_stamp;
	if (oldest && oldest->stamp <= c->as_of)
		c->as_of = oldest->stamp - 1;
}

/* A shard that is not led here waits until the catalog leader asks again. The
 * check of a deferrable constraint relies on its row locks to keep the backfill
 * away, so the copy of such an index is not loaded in bulk. */
static void
choose_spans(struct st_claims *c, struct backfill *b)
{
	c->spans = NEW_N(c->arena, struct st_span, c->placement->n_slots);
	c->as_of = UINT64_MAX;
	c->loads = !(c->def->deferrable && c->def->copy_of) &&
		   !mutate("unique_rows_touched");
	b->wanted = false;
	for (uint32_t i = 0; i < b->n_slots; i++) {
		struct walk *w = &b->walks[i];
		struct st_group *g =
		    w->wanted && !w->whole ? source_of(c, (uint16_t)i) : NULL;

		if (g && !c->table->ordered &&
		    cl_group_position(c->placement, (uint16_t)i) ==
			CL_NO_POSITION) {
			w->whole = true;
			cond_broadcast(&c->node->fill.done);
			continue;
		}
		w->wanted = g != NULL;
		b->wanted |= w->wanted;
		if (!g || !may_begin(c, g, w))
			continue;
		w->ballot = g->raft->term;
		lower_as_of(c, g);
		c->loads &= w->guarded;
		c->spans[c->n_spans++] = (struct st_span){.slot = (uint16_t)i,
		    .after = arena_str(c->arena, buf_view(&w->upto))};
	}
}

/* Whether the groups have kept their rows during the read. */
static bool
is_steady(const struct st_claims *c, const struct backfill *b)
{
	for (uint32_t i = 0; i < c->n_spans; i++) {
		uint16_t slot = c->spans[i].slot;
		const struct st_group *g = source_of(c, slot);

		if (!g || !st_group_leads(g, &b->walks[slot].ballot))
			return false;
	}
	return true;
}

/* In PostgreSQL's words; what follows the line is the detail. */
static struct str
duplicate(struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, const struct st_claim *k)
{
	const struct ex_user_types labels = ex_enum_labels_of(c);
	const struct cl_table *t = def->entries;
	struct val *vals = NEW_N(a, struct val, t->n_columns);
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "%s could not create unique index \"%.*s\"",
	    ERRCODE_UNIQUE_VIOLATION, STR_FMT(def->name));
	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->columns[i].id;
	if ((t->open ? ex_table_read_stored : ex_table_read)(a, t,
		str_skip(k->entry_key, CL_KEY_PREFIX), k->entry, ids,
		t->n_columns, vals))
		return buf_view(&b);
	buf_u8(&b, '\n');
	ex_user_types_use(&labels);
	ex_entry_text(&b, &ex_env_default, t, vals);
	ex_user_types_use(NULL);
	buf_str(&b, STR(" is duplicated."));
	return buf_view(&b);
}

static void
fail(struct st_node *n, struct backfill *b, struct str why)
{
	b->why = arena_str(b->arena, why);
	LOG(n->world, LOG_WARN, "index", "failed",
	    "index=%u placement=%u why=\"%.*s\"", b->index, b->placement,
	    STR_FMT(why));
	cond_broadcast(&n->fill.done);
}

/* Only two commits can leave a version of a row incomplete, the one that writes
 * it and the one that replaces it, and only while they have prepared parts. A
 * read counts if all parts that were prepared at the last counted read have
 * ended. So these commits explain at most four counted reads. */
static bool
chunks_are_lost(const struct st_claims *c, struct awaited *w)
{
	const struct st_incomplete *row = &c->incomplete;
	struct st_group *g = source_of(c, row->slot);
	const struct st_entry *oldest = oldest_prepare(g);

	if (w->stamp != row->stamp || !str_eq(buf_view(&w->key), row->key)) {
		buf_set(&w->key, row->key);
		w->stamp = row->stamp;
		w->reads = 0;
	} else if (oldest && oldest->index <= w->fence &&
		   !mutate("late_chunks_lost")) {
		st_settle_old(g);
		return false;
	}
	w->fence = newest_prepare_index(g);
	return ++w->reads >= LOST_READS;
}

static struct str
missing_chunk(const struct st_claims *c)
{
	return st_index_failure(c->arena,
	    ERR(c->arena, ERRCODE_DATA_CORRUPTED,
		"a chunk of a large value in table \"%.*s\" is missing",
		STR_FMT(c->table->name)));
}

/* After a conflict, batches start again at the size that got through. */
static void
resize(struct backfill *b, enum st_claimed got, uint32_t done)
{
	uint32_t rows = got == ST_CLAIMED ? 2 * b->batch_rows : done;

	b->batch_rows = rows < BATCH_ROWS_MIN  ? BATCH_ROWS_MIN
			: rows > ST_CLAIMS_MAX ? ST_CLAIMS_MAX
					       : rows;
}

/* Returns false if the next batch has to wait. */
static bool
commit_batch(struct st_claims *c, struct backfill *b)
{
	enum st_claimed got = c->n ? st_claim_all(c) : ST_CLAIMED;
	uint32_t done = 0;

	while (done < c->n && c->list[done].done)
		done++;
	b->again = done < c->n;
	b->resumed = c->resumed;
	if (got == ST_CLAIMED && c->incomplete.key.len && !c->why.len)
		got = ST_CLAIM_LATER;
	resize(b, got, done);
	if (got == ST_CLAIM_TAKEN)
		fail(c->node, b,
		    duplicate(c->arena, c->catalog, c->def, &c->list[done]));
	else if (got == ST_CLAIMED && c->why.len)
		fail(c->node, b, c->why);
	else
		advance_all(c, b);
	return got != ST_CLAIM_LATER;
}

/* ---- a page ---- */

struct batch {
	struct st_scratch *scratch;
	struct st_claims c;
	bool loading;
	struct cond loaded;
};

/* The batch has no spans if no shard is ready. */
static struct batch *
batch_new(struct st_node *n, struct backfill *b)
{
	struct st_scratch *s = st_scratch_new(n, "unique");
	struct batch *x = NEW(s->arena, struct batch);
	struct st_claims *c = &x->c;

	x->scratch = s;
	cond_init(&x->loaded, n->world);
	*c = (struct st_claims){.node = n,
	    .arena = s->arena,
	    .catalog = st_catalog_pin(n, s->arena),
	    .session = b->sessions[b->batches++ % 2],
	    .sequence = &b->sequence,
	    .rows_max = b->round && b->round->phase != ST_ROUND_SWEEPING
			    ? ST_CLAIMS_MAX
			    : b->batch_rows};
	c->def = cl_backfill_of(c->catalog, b->index);
	c->table = cl_catalog_table(c->catalog, c->def->table);
	c->placement = cl_catalog_placement(c->catalog, b->placement);
	b->wanted = c->table && c->def->entries && c->placement &&
		    c->table->placement == b->placement;
	if (b->wanted && !b->loaded)
		load_positions(c, b);
	if (b->wanted)
		choose_spans(c, b);
	if ((!c->loads || c->placement->n_slots == 1) &&
	    c->rows_max > ST_CLAIMS_AT_ONCE)
		c->rows_max = ST_CLAIMS_AT_ONCE;
	if (c->rows_max > SHORT_ROWS && st_yield_is_wanted(n))
		c->rows_max = SHORT_ROWS;
	return x;
}

/* After a batch that has locked rows, the backfill pauses for a quarter of the
 * time that it took, so that waiting writers get their turn. */
static void
schedule(struct backfill *b, const struct st_claims *c, bool on, uint64_t from)
{
	uint64_t now = world_mono_us(c->node->world), pause = (now - from) / 4;

	if (pause > PAUSE_MAX_US)
		pause = PAUSE_MAX_US;
	b->wait_us = on ? 0 : 2 * b->wait_us + FENCE_US;
	if (b->wait_us > LATER_US || (!on && c->n_spans))
		b->wait_us = LATER_US;
	b->unit->not_before_us = now + (on && c->locked ? pause : b->wait_us);
}

/* The engine appends keys faster than it inserts them between others, so the
 * first batch of a large table is left to a round. */
static bool
is_left_to_round(const struct st_claims *c, const struct backfill *b)
{
	bool ended = true;

	for (uint32_t i = 0; i < c->n_spans; i++)
		ended &= c->spans[i].end;
	return !b->begun && !ended && c->loads && !c->cut && !c->why.len &&
	       !c->incomplete.key.len;
}

static void
plain_batch(struct st_claims *c, struct backfill *b)
{
	uint64_t from = world_mono_us(c->node->world);
	bool on = !c->n_spans && !b->wanted;

	b->wants_round = false;
	if (c->n_spans && st_claims_read(c) && is_steady(c, b)) {
		if (c->incomplete.key.len && chunks_are_lost(c, &b->awaited))
			c->why = missing_chunk(c);
		c->again = b->again;
		c->resumed = b->resumed;
		on = is_left_to_round(c, b) || commit_batch(c, b);
		b->begun = true;
		b->wants_round = on && !b->again && !b->unsortable;
	}
	schedule(b, c, on, from);
}

static void
end_round(struct backfill *b)
{
	arena_free(b->round->arena);
	b->round = NULL;
	b->wants_round = false;
}

/* A group whose claims were all loaded needs no sweep. */
static void
begin_sweep(struct st_node *n, struct backfill *b)
{
	struct st_unique_sort *s = b->round;

	s->phase = ST_ROUND_SWEEPING;
	for (uint32_t i = 0; i < s->n_groups; i++) {
		struct st_round_group *g = &s->groups[i];
		struct walk *w = &b->walks[i];

		if (!g->in)
			continue;
		w->rows += g->loaded;
		if (g->loaded == g->read) {
			buf_set(&w->upto, buf_view(&g->upto));
			w->whole = g->end;
			w->unsaved = true;
			cond_broadcast(&n->fill.done);
		}
		g->read = g->loaded = 0;
	}
}

static void
load_window(void *arg)
{
	struct batch *x = arg;

	st_claims_load(&x->c);
	x->loading = false;
	cond_signal(&x->loaded);
}

/* Frees the batch, which may be NULL. Returns false if the next has to wait. */
static bool
end_window(struct backfill *b, struct batch *x)
{
	bool on;

	if (!x)
		return true;
	while (x->loading)
		cond_wait_hard(&x->loaded);
	on = st_unique_sort_settle(b->round, &x->c);
	if (!on)
		schedule(b, &x->c, false, 0);
	st_scratch_free(x->scratch);
	return on;
}

/* Returns the next batch of the round, or NULL. */
static struct batch *
batch_of_round(struct st_node *n, struct backfill *b)
{
	struct batch *x;

	if (n->state != ST_NODE_SERVING ||
	    !cl_backfill_of(n->catalog.snap, b->index))
		return NULL;
	x = batch_new(n, b);
	if (st_unique_sort_select(b->round, &x->c))
		return x;
	st_scratch_free(x->scratch);
	return NULL;
}

static bool
has_windows(const struct st_unique_sort *s)
{
	return !s->drained || s->again.len;
}

/* Two windows are in flight, so that one is replicated while the other is
 * applied. */
static void
load_windows(struct st_node *n, struct backfill *b, struct batch *x)
{
	struct batch *before = NULL;

	for (uint32_t i = 1; x; i++) {
		bool on;

		st_unique_sort_window(b->round, &x->c);
		x->loading = true;
		fiber_spawn(
		    n->world, "unique load", FIBER_STACK_NODE, load_window, x);
		on = end_window(b, before);
		before = x;
		x = on && i < PAGE_WINDOWS && has_windows(b->round) &&
			    !st_yield_is_wanted(n)
			? batch_of_round(n, b)
			: NULL;
	}
	(void)end_window(b, before);
	if (!has_windows(b->round) && !b->round->sorting->error)
		begin_sweep(n, b);
}

static void
round_page(struct st_node *n, struct backfill *b)
{
	struct batch *x = batch_of_round(n, b);

	if (x && b->round->phase == ST_ROUND_LOADING) {
		load_windows(n, b, x);
	} else if (x) {
		if (b->round->phase == ST_ROUND_READING)
			st_unique_sort_read(b->round, &x->c);
		else
			plain_batch(&x->c, b);
		st_scratch_free(x->scratch);
	}
	b->unsortable = st_sorting_failed(b->round->sorting, n, b->index);
	if (!x || b->unsortable)
		end_round(b);
}

/* A row counts half when it is read, and half when its entry is loaded. */
static void
report_progress(struct st_node *n, const struct backfill *b)
{
	const struct st_unique_sort *s = b->round;

	for (uint32_t i = 0; i < b->n_slots; i++) {
		uint64_t *done = st_resident_progress(b->unit, (uint16_t)i);

		if (b->walks[i].whole && *done != PROGRESS_DONE)
			st_residents_wake(n, ST_LOCAL_BACKFILL);
		*done = 2 * b->walks[i].rows;
		if (b->walks[i].whole)
			*done = PROGRESS_DONE;
		else if (s && i < s->n_groups && s->groups[i].in)
			*done += s->groups[i].read + s->groups[i].loaded;
	}
}

/* A plain batch comes before each round. It completes a small table, and finds
 * the error of a row that has ended the previous round. */
struct err *
st_unique_page(struct st_task_page *p)
{
	struct backfill *b = p->unit->state;
	struct st_node *n = p->node;

	if (!cl_backfill_of(n->catalog.snap, b->index))
		return NULL;
	if (b->round) {
		round_page(n, b);
	} else {
		struct batch *x = batch_new(n, b);

		if (b->wants_round && x->c.loads && x->c.n_spans)
			b->round = st_unique_sort_new(b->arena, &x->c);
		else
			plain_batch(&x->c, b);
		st_scratch_free(x->scratch);
	}
	report_progress(n, b);
	save_positions(n, b);
	return NULL;
}

/* A unit that is done or has failed stays until the build ends, because the
 * catalog leader asks for its outcome. */
static enum st_unit_plan
plan(struct st_task_page *p)
{
	const struct backfill *b = p->unit->state;
	const struct cl_index *def =
	    cl_backfill_of(p->node->catalog.snap, b->index);

	if (!def)
		return ST_UNIT_ENDED;
	p->urgent = st_fill_is_urgent(p->node, def);
	return (b->wanted || b->round) && !b->why.len ? ST_UNIT_PAGE
						      : ST_UNIT_IDLE;
}

const struct st_resident_def st_unique_units = {"unique", NULL, plan};
