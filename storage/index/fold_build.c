/* Between two transactions, each live entry row of a unique index has its own
 * row, also during the build. So once a group has as many entry rows as rows,
 * they imply exactly the index's entries. A replica can tell that from its row
 * counts, without reading a row and without a message from the leader. */
#include "storage/index/fold_build.h"

#include "base/log.h"
#include "base/mutate.h"
#include "base/order.h"
#include "base/probe.h"
#include "cluster/chunk.h"
#include "cluster/entry_table.h"
#include "cluster/site.h"
#include "storage/index/folding.h"
#include "storage/index/unique.h"
#include "storage/rows/counts.h"
#include "storage/rows/folded.h"
#include "storage/runtime/catalog.h"
#include "storage/state/overtaken.h"
#include "storage/state/txns.h"

/* The local backfill of a smaller table takes a few milliseconds. */
#define ROWS_MIN 4096
/* After the load, a replica waits so long for each step towards its end. */
#define PATIENCE_US 200000u
#define RETRY_US    10000u

struct build {
	enum { UNDECIDED, WAITING, OVER } phase;
	int64_t missing;   /* the fewest rows without entry rows so far */
	uint64_t logged;   /* the end of the log when the load was over */
	uint64_t until_us; /* the end of the wait; 0 during the load */
};

struct attempt {
	struct arena *arena; /* a root */
	const struct cl_index *def;
	struct st_group *group;
	struct st_gid gid;
	/* Results of a job. */
	bool untouched; /* the local backfill has not begun */
	int64_t rows, missing;
	bool folded;
};

/* ---- jobs ---- */

static void
count_job(struct kv *kv, void *arg)
{
	const struct cl_key_range all = {STR_NONE, STR_NONE};
	struct attempt *x = arg;
	struct st_index_record r;

	st_index_read(kv, x->arena, x->def->id, x->gid.slot, &r);
	x->untouched = r.state == ST_INDEX_NONE;
	x->rows = st_count_range(kv, x->arena, x->def->table, all).rows;
	x->missing =
	    x->rows - st_count_range(kv, x->arena, x->def->id, all).rows;
	if (mutate("folded_build_uncounted"))
		x->missing = 0;
}

static void
begin_job(struct kv *kv, void *arg)
{
	struct attempt *x = arg;

	count_job(kv, x);
	if (x->untouched && !x->missing)
		st_fold_begin(kv, x->arena, x->def);
}

/* The position passes all rows, so the next slice ends the backfill. */
static void
fold_job(struct kv *kv, void *arg)
{
	const struct st_index_record end = {
	    ST_INDEX_FILL, .upto = CL_CHUNKS_FROM};
	struct attempt *x = arg;

	count_job(kv, x);
	x->folded = x->untouched && !x->missing &&
		    st_fold_take_entry_rows(kv, x->arena, x->def->id);
	if (x->folded)
		st_index_write(kv, x->arena, x->def->id, x->gid.slot, &end);
}

/* ---- conditions ---- */

/* Whether the group has all rows and entry rows, and the node may fold them. */
static bool
suits(const struct st_group *g, const struct cl_index *def)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	const struct cl_table *t = cl_catalog_table(c, def->table);

	return t && !t->open && cl_catalog_index(c, def->id) &&
	       st_index_may_fold(def) && cl_index_entries_in_order(t, def) &&
	       ex_index_is_stored(def) && !def->nulls_not_distinct &&
	       !def->where.len && !def->entries_supplied &&
	       !st_index_is_computed(def) &&
	       cl_has_level(c, CL_FEATURE_SORTED_BUILDS) &&
	       cl_site_of(c)->role == CL_SITE_PRIMARY &&
	       st_folding_is_enabled(g->node) && st_group_complete(g) &&
	       t->placement == g->gid.placement &&
	       st_index_is_colocated(c, def) &&
	       cl_shards_of(c, t->id)->list->group == g->gid.slot &&
	       !st_lags_behind_transfer(c, g->gid, &g->owned);
}

/* Whether a job that enters the group's lane now may find only some writes of a
 * transaction. Several jobs apply the parts of a large one. */
static bool
is_within_commit(const struct st_group *g)
{
	const struct list *parts = g->txns ? st_txns_parts(g->txns) : NULL;

	for (struct list *at = parts ? parts->next : NULL; at != parts;
	     at = at->next) {
		const struct st_tx *x = st_txns_find(
		    g->txns, &LIST_ENTRY(at, struct st_part, link)->e.txn);

		if (x->decision ||
		    (x->resolved && (x->resolved <= g->raft->applied ||
					x->parts.next != x->parts.prev)))
			return true;
	}
	return false;
}

/* A follower learns it from the catalog, and may have yet to apply the load. */
static bool
is_loaded(const struct st_group *g, const struct cl_index *def)
{
	return def->state == CL_INDEX_PUBLIC ||
	       st_unique_is_done(g->node, def->id, g->gid.slot);
}

/* ---- steps ---- */

static bool
run_in_lane(struct attempt *x, void (*job)(struct kv *kv, void *arg))
{
	const struct st_group *g = x->group;

	return st_gid_eq(g->gid, x->gid) && suits(g, x->def) &&
	       st_catalog_is_member(g->node, x->gid) &&
	       (!is_within_commit(g) || mutate("folded_within_commit")) &&
	       engine_run(g->node->engine, st_group_lane(x->gid), ENGINE_WRITE,
		   job, x) == ENGINE_OK;
}

/* Returns false if it cannot tell whether the entry rows are complete. */
static bool
try_folding(struct attempt *x)
{
	struct st_node *n = x->group->node;

	if (!run_in_lane(x, begin_job))
		return false;
	if (!x->untouched || x->missing)
		return true;
	st_groups_await_writers(n, x->arena);
	if (!run_in_lane(x, fold_job) || !x->folded)
		return false;
	CODE_PROBE("index_built_folded", true);
	LOG(n->world, LOG_INFO, "index", "folded", "index=%u name=\"%.*s\"",
	    x->def->id, STR_FMT(x->def->name));
	return true;
}

/* Only a build by the nodes is known to write each entry row after its row. */
static bool
is_worth_waiting(struct attempt *x)
{
	const struct st_node *n = x->group->node;

	return x->def->state == CL_INDEX_BUILDING &&
	       engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, count_job,
		   x) == ENGINE_OK &&
	       x->untouched && x->rows >= (n->conf.fold_percent ? ROWS_MIN : 1);
}

/* Returns whether to try again. Rows with NULLs never get entry rows, so the
 * leader gives up at once, and a follower when no more of them arrive. */
static bool
finish(struct build *b, struct attempt *x)
{
	const struct st_group *g = x->group;
	bool counted;
	uint64_t now;

	if (!b->until_us)
		b->logged = g->raft->last;
	counted = try_folding(x);
	if (counted && (x->folded || !x->untouched || st_group_is_leading(g)))
		return false;
	now = world_mono_us(g->node->world);
	if (!b->until_us || (counted && x->missing < b->missing) ||
	    g->raft->applied < u64_min(b->logged, g->raft->committed))
		b->until_us = now + PATIENCE_US;
	if (counted && x->missing < b->missing)
		b->missing = x->missing;
	return now < b->until_us;
}

/* Returns whether the backfill has to wait. */
static bool
step(struct st_resident *u, struct build *b, struct attempt *x)
{
	if (b->phase == UNDECIDED && !is_worth_waiting(x))
		return false;
	if (!is_loaded(x->group, x->def))
		return true;
	if (!finish(b, x))
		return false;
	u->wake_us = world_mono_us(x->group->node->world) + RETRY_US;
	return true;
}

bool
st_fold_build_admits(
    struct st_resident *u, const struct cl_index *def, struct st_group *g)
{
	struct build *b = u->state;
	struct st_scratch *s;

	if (!g || (b && b->phase == OVER) || !suits(g, def))
		return g != NULL;
	if (!b) {
		b = u->state = NEW(u->arena, struct build);
		b->missing = INT64_MAX;
	}
	s = st_scratch_new(g->node, "folded build");
	b->phase =
	    step(u, b, &(struct attempt){s->arena, def, g, .gid = g->gid})
		? WAITING
		: OVER;
	st_scratch_free(s);
	return b->phase == OVER;
}
