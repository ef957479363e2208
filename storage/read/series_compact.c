#include "storage/read/series_compact.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/site.h"
#include "storage/read/series_plan.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/state/txns.h"
#include "storage/txn/propose.h"

#define LEAD_WAIT_US 1000000u
#define TURN_US      200000u /* for one table, or one request */
/* After a pass, a table rests so many times as long as the search took. */
#define REST_FACTOR 20u
/* Windows close and samples expire without writes. A table without writes is
 * searched again after so many sweep intervals. */
#define IDLE_SWEEPS 120u
/* VACUUM passes a window after so many conflicts in a row, since writers may
 * never leave it alone. */
#define CONFLICTS_MAX 16u

struct compaction {
	struct st_node *node;
	const struct cl_table *table;
	bool eager;
	uint64_t search_us; /* out: time that has changed nothing */
	bool missed;        /* out: a proposal has failed */
	uint32_t conflicts; /* in a row, in the present window */
};

struct job {
	struct st_series_plan plan;
	struct str key;
};

static void
search_job(struct kv *kv, void *arg)
{
	struct job *j = arg;

	st_series_search(kv, &j->plan, j->key);
}

static void
plan_job(struct kv *kv, void *arg)
{
	struct job *j = arg;

	st_series_plan(kv, &j->plan, j->key);
}

/* Returns the group of a key, if this node leads it or is to. */
static struct st_group *
lead(struct st_node *n, struct str key)
{
	uint64_t until = world_mono_us(n->world) + LEAD_WAIT_US;
	struct st_refusal who;
	enum cl_refusal why;
	struct st_group *g;
	struct st_gid gid;

	if (!st_slice_group_of(n->catalog.snap, key, &gid))
		return NULL;
	g = st_group_open(n, gid, 0, until, &why);
	return g && (g->state == ST_GROUP_LEADING || st_group_turn(g))
		   ? st_group_lead(n, gid, 0, until, &who)
		   : NULL;
}

/* Returns a timestamp up to which all of the group's writes are applied. A
 * prepared transaction may still commit at the timestamp of its part. */
static cl_stamp
applied_upto(const struct st_group *g)
{
	cl_stamp upto = g->applied_stamp;

	if (!g->txns || mutate("series_merges_past_prepared"))
		return upto;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->e.stamp <= upto)
			upto = p->e.stamp - 1;
	}
	return upto;
}

static enum cl_outcome
propose(struct st_group *g, struct st_gid gid, struct st_series_plan *p)
{
	struct cl_propose m = {.placement = gid.placement,
	    .slot = gid.slot,
	    .epoch = gid.epoch,
	    .conds = p->conds,
	    .n_conds = mutate("series_merge_unconditioned") ? 0 : p->n_conds,
	    .writes = p->writes,
	    .n_writes = p->n_writes};
	struct cl_proposed out;
	struct buf id;

	buf_init(&id, p->arena);
	buf_be32(&id, p->table->id);
	m.conds[m.n_conds++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&id), p->table->version};
	st_propose_own(g->node, p->arena, &m);
	return st_propose(g->node, p->arena, &m, 0, &out) ? CL_REFUSED
							  : out.outcome;
}

/* Takes one step in the window that the search has found. Returns whether
 * the window has changed and needs another search. */
static bool
compact_window(struct compaction *c, struct job *j)
{
	struct st_entry empty = {.kind = ST_ENTRY_EMPTY};
	struct st_group *g = lead(c->node, j->plan.window);
	uint32_t conflicts = c->conflicts;
	enum cl_outcome outcome;
	struct st_gid gid;

	c->conflicts = 0;
	if (!g)
		return false;
	/* Rows may be newer than the log, as after a restore. */
	if (j->plan.newest > g->applied_stamp)
		st_propose_entry(g, &empty);
	gid = g->gid;
	j->key = j->plan.window;
	j->plan.upto = applied_upto(g);
	j->plan.writer = world_random_u64(c->node->world);
	c->missed |= j->plan.newest > j->plan.upto;
	if (engine_run(c->node->engine, ENGINE_LANE_POOL, ENGINE_READ, plan_job,
		j) != ENGINE_OK ||
	    !j->plan.n_writes)
		return false;
	outcome = propose(g, gid, &j->plan);
	if (outcome == CL_APPLIED)
		return true;
	c->missed = true;
	/* Another compaction may have taken this step, but not the next ones.
	 */
	if (c->eager && outcome == CL_FALSE && conflicts < CONFLICTS_MAX)
		c->conflicts = conflicts + 1;
	return c->conflicts > 0;
}

static struct str
first_key(struct st_node *n, struct arena *a, const struct cl_table *t)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, t->placement);
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, t->id, p && p->ranged ? CL_SLOT_INTERLEAVED : 0);
	return buf_view(&b);
}

/* Goes on from the key in `at`, which is empty at both ends of a pass. */
static void
take_turn(struct compaction *c, struct buf *at)
{
	struct st_node *n = c->node;
	uint64_t until = world_mono_us(n->world) + TURN_US;

	do {
		struct st_scratch *s = st_scratch_new(n, "compaction");
		uint64_t begun = world_mono_us(n->world);
		int64_t now = ex_series_time_of(st_calendar_of(n, st_now(n)));
		int64_t proven = ex_series_time_of(
		    st_expiry_now(n, (uint64_t)c->table->series.retention_us));
		struct job j = {
		    .plan = {.arena = s->arena,
			.table = c->table,
			.now = now,
			.unproven_us = now > proven ? now - proven : 0,
			.eager = c->eager,
			.upto = UINT64_MAX},
		    .key = at->len ? buf_view(at)
				   : first_key(n, s->arena, c->table)};
		bool found = engine_run(n->engine, ENGINE_LANE_POOL,
				 ENGINE_READ, search_job, &j) == ENGINE_OK;
		bool changed =
		    found && j.plan.window.len && compact_window(c, &j);

		if (!changed) {
			c->search_us += world_mono_us(n->world) - begun;
			c->conflicts = 0;
		}
		at->len = 0;
		if (found)
			buf_str(at, changed ? j.plan.window : j.plan.next);
		st_scratch_free(s);
	} while (at->len && n->state == ST_NODE_SERVING &&
		 (c->conflicts || world_mono_us(n->world) < until));
}

struct str
st_series_compact(struct st_node *n, struct arena *a, const struct cl_table *t,
    struct str from)
{
	struct compaction c = {.node = n, .table = t, .eager = true};
	struct buf at;

	buf_init(&at, a);
	buf_str(&at, from);
	take_turn(&c, &at);
	return buf_view(&at);
}

/* ---- in the background ---- */

/* The passes over one table. */
struct progress {
	struct buf at;
	struct compaction pass;
	uint64_t changes; /* before the last pass */
	uint64_t rest_until_us, idle_until_us;
};

/* Returns another number after a write to the table, or a change of leader. */
static uint64_t
changes_of(struct st_node *n, const struct cl_table *t)
{
	uint64_t sum = t->version + (uint64_t)t->series.retention_us;
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		const struct st_group *g =
		    TAKE(struct st_group, v, ST_GROUP_MAGIC);

		if (g->gid.placement == t->placement &&
		    g->state == ST_GROUP_LEADING)
			sum += st_group_changes(g, t->id);
	}
	return sum;
}

static void
serve_table(struct st_node *n, const struct cl_table *t, struct progress *p)
{
	uint64_t now = world_mono_us(n->world), changes;

	if (!p->at.len) {
		if (now < p->rest_until_us)
			return;
		changes = changes_of(n, t);
		if (changes == p->changes && !p->pass.missed &&
		    now < p->idle_until_us)
			return;
		p->changes = changes;
		p->pass = (struct compaction){.node = n};
	}
	p->pass.table = t;
	take_turn(&p->pass, &p->at);
	now = world_mono_us(n->world);
	p->rest_until_us =
	    now + n->conf.sweep_interval_us + REST_FACTOR * p->pass.search_us;
	p->idle_until_us = now + IDLE_SWEEPS * n->conf.sweep_interval_us;
}

/* Gives each table a turn, and returns their progress in `a`. *busy is set if
 * a pass has not ended. */
static struct map *
serve_tables(struct st_node *n, struct arena *a, struct map *old, bool *busy)
{
	struct arena *own = arena_new(a, "catalog");
	const struct cl_catalog *c = st_catalog_pin(n, own);
	struct map *tables = map_new(a);
	const struct cl_object *o;
	size_t at = 0;

	while (n->state == ST_NODE_SERVING &&
	       cl_site_of(c)->role == CL_SITE_PRIMARY &&
	       (o = cl_linked(c, CL_LINK_SERIES_TABLES, 0, &at))) {
		const struct progress *was = map_get(old, MAP_KEY(&o->id));
		struct progress *p;

		p = was ? arena_dup(a, was, sizeof *was)
			: NEW(a, struct progress);
		buf_init(&p->at, a);
		if (was)
			buf_str(&p->at, buf_view(&was->at));
		map_put(tables, MAP_KEY(&o->id), p);
		serve_table(n, &o->u.table, p);
		*busy |= p->at.len > 0;
	}
	arena_free(own);
	return tables;
}

static void
compactor(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "compaction");
	struct map *tables = map_new(a);

	while (n->state <= ST_NODE_SERVING) {
		struct arena *next = arena_new(n->arena, "compaction");
		bool busy = false;

		tables = serve_tables(n, next, tables, &busy);
		arena_free(a);
		a = next;
		if (!busy)
			st_rest_until(n, world_mono_us(n->world) +
					     n->conf.sweep_interval_us);
	}
	arena_free(a);
	st_background_end(n);
}

bool
st_series_start(struct st_node *n)
{
	if (!cl_linked_count(n->catalog.snap, CL_LINK_SERIES_TABLES, 0))
		return false;
	st_background(n, "compaction", compactor, n);
	return true;
}
