#include "storage/index/entry_runs.h"

#include "storage/rows/history_int.h"
#include "storage/rows/history_merge.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/holds.h"

/* The sweeper has other work too. */
#define MERGE_US 500000u
/* A younger snapshot has few runs to search. */
#define OLD_EPOCHS 12u

/* A pass merges, for each index, the blocks that have become due since the
 * previous pass. All times are epochs. */
struct st_entry_merges {
	uint32_t from;     /* the oldest snapshot */
	uint32_t previous; /* when the previous pass began; 0: merge all */
	uint32_t now;
	bool running;
	size_t at; /* for cl_each */
};

static void
merge_job(struct kv *kv, void *arg)
{
	/* An idle node writes nothing. */
	if (!st_merge_entries(kv, arg))
		kv_abort(kv);
}

static bool
may_go_on(const struct st_node *n, uint64_t until_us)
{
	return n->state == ST_NODE_SERVING && engine_writable(n->engine) &&
	       world_mono_us(n->world) < until_us;
}

/* Pruning has the same lane, so it cannot overtake a job. */
static bool
merge_block(struct st_node *n, struct st_entry_merge m, uint64_t until_us)
{
	struct st_scratch *s = st_scratch_new(n, "entry runs");
	struct buf position;
	bool ok;

	m.arena = arena_new(s->arena, "merge");
	buf_init(&position, s->arena);
	do {
		ok = engine_run(n->engine, ST_LANE_META, ENGINE_WRITE,
			 merge_job, &m) != ENGINE_FULL;
		buf_set(&position, m.next);
		m.from = buf_view(&position);
		arena_reset(m.arena);
	} while (ok && position.len && may_go_on(n, until_us));
	ok = ok && !position.len;
	st_scratch_free(s);
	return ok;
}

/* Returns false if it has to stop early. Merging again is cheap. */
static bool
merge_index(struct st_node *n, const struct st_entry_merges *pass,
    const struct cl_index *def, uint64_t until_us)
{
	uint32_t last =
	    st_history_epoch(st_history_newest(n->history, def->table));
	struct st_entry_merge m = {.index = def->id, .first = pass->from};

	for (;
	     m.first < last && (m.end = st_merge_block_end(m.first, pass->now));
	     m.first = m.end)
		if (m.end != st_merge_block_end(m.first, pass->previous) &&
		    !(may_go_on(n, until_us) && merge_block(n, m, until_us)))
			return false;
	return true;
}

static void
merge_scattered(struct st_node *n, const struct cl_catalog *c, uint32_t now,
    uint64_t until_us)
{
	struct st_entry_merges pass = {.now = now};
	uint32_t index = st_history_take_scattered(n->history, &pass.from);
	const struct cl_index *def = index ? cl_catalog_index(c, index) : NULL;

	if (def)
		(void)merge_index(n, &pass, def, until_us);
}

static void
merge_held(struct st_node *n, const struct cl_catalog *c, uint32_t now,
    uint64_t until_us)
{
	uint32_t from = st_history_epoch(st_holds_of_sessions(n));
	struct st_entry_merges *pass = n->entry_merges;
	const struct cl_object *o;

	if (from >= now || now - from < OLD_EPOCHS)
		return;
	if (!pass)
		pass = n->entry_merges = NEW(n->arena, struct st_entry_merges);
	if (!pass->running)
		*pass = (struct st_entry_merges){.from = from,
		    .previous = from < pass->from ? 0 : pass->now,
		    .now = now,
		    .running = true};
	for (size_t at = pass->at; (o = cl_each(c, CL_INDEX, &at));
	     pass->at = at)
		if (!o->u.index.inverted &&
		    !merge_index(n, pass, &o->u.index, until_us))
			return;
	pass->running = false;
}

void
st_entry_runs_sweep(struct st_node *n)
{
	uint64_t until_us = world_mono_us(n->world) + MERGE_US;
	uint32_t now = st_history_epoch(st_now(n));
	struct arena *a = arena_new(n->arena, "entry runs");
	const struct cl_catalog *c = st_catalog_pin(n, a);

	merge_scattered(n, c, now, until_us);
	merge_held(n, c, now, until_us);
	arena_free(a);
}
