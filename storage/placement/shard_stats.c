#include "storage/placement/shard_stats.h"

#include "cluster/balancer.h"
#include "cluster/chunk.h"
#include "cluster/family.h"
#include "cluster/zones.h"
#include "storage/raft/elect.h"
#include "storage/rows/counts.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/serving/key_samples.h"

/* A cut for load leaves at least one in so many requests on each side. */
#define SIDE_SHARE 5u
/* In each period; fewer say too little about where the load lies. */
#define SAMPLES_MIN 8u
#define JOB_SHARDS  32u
/* A page ends after so many tables, also if this node measures none of them. */
#define PAGE_TABLES 2048u

static uint64_t
applied_as_leader(const struct st_node *n)
{
	const struct st_group *g;
	uint64_t sum = 0;

	for (size_t at = 0; (g = st_group_next(n, &at));)
		if (g->state == ST_GROUP_LEADING &&
		    g->gid.placement != CL_PLACEMENT_CATALOG)
			sum += g->raft->applied;
	return sum;
}

bool
st_shard_stats_changed(const struct st_node *n)
{
	return st_key_samples_have_ordered(n) &&
	       (applied_as_leader(n) != n->balancer.surveyed_entries ||
		   st_key_samples_sustained(n) >
		       n->conf.split_rate * 60ull / CL_IDLE_DIVISOR);
}

/* ---- sizes and loads ---- */

struct item {
	uint32_t table;
	struct cl_key_range keys;
	struct cl_key_range
	    gap; /* between two samples, where the load divides */
	struct cl_shard_stat stat;
	bool hashed;
	struct cl_span slots; /* if it is hashed */
};

struct page {
	struct st_node *node;
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct st_key_sample *sample, *samples_end; /* not yet used */
	bool busy;
	const struct cl_table *root; /* of the current table's family */
	enum st_reach wide;          /* the least that counts as wide for it */
	struct item *items;
	uint32_t n, cap;
};

static bool
measures(struct st_node *n, const struct cl_placement *p, uint16_t group)
{
	struct st_group *g = st_group_find(n, p->id, group);

	if (group >= p->n_slots)
		return false;
	if (g && st_group_is_leader(g))
		return true;
	return cl_placement_counts(p, group, n->id.member) &&
	       (!g || !st_group_loaded(g) ||
		   (st_group_complete(g) && !st_group_follows(g)));
}

/* Whether both sides of s[at] have had their share in every period. That is not
 * so for one hot row, nor for ascending keys. */
static bool
divides(const struct st_key_sample *s, uint32_t n, uint32_t at)
{
	uint32_t sides[ST_SAMPLE_PERIODS + 1][2] = {{0}};

	for (uint32_t i = 0; i < n; i++)
		sides[s[i].age][i >= at]++;
	for (unsigned age = 1; age <= ST_SAMPLE_PERIODS; age++) {
		uint32_t all = sides[age][0] + sides[age][1];

		if (all < SAMPLES_MIN || sides[age][0] * SIDE_SHARE < all ||
		    sides[age][1] * SIDE_SHARE < all)
			return false;
	}
	return true;
}

/* Looks on both sides of the median key. */
static struct cl_key_range
load_gap(const struct st_key_sample *s, uint32_t n)
{
	uint32_t low = n / 2, high = n / 2, at;

	while (low && str_eq(s[low - 1].key, s[n / 2].key))
		low--;
	while (high < n && str_eq(s[high].key, s[n / 2].key))
		high++;
	at = n / 2 - low <= high - n / 2 ? low : high;
	return divides(s, n, at)
		   ? (struct cl_key_range){s[at - 1].key, s[at].key}
		   : (struct cl_key_range){STR_NONE, STR_NONE};
}

/* In a family, only requests for single keys justify a cut within a tenant. */
static struct cl_key_range
family_gap(const struct page *x, const struct st_key_sample *s, uint32_t n)
{
	struct st_key_sample *tenants =
	    NEW_N(x->arena, struct st_key_sample, n + 1);
	struct cl_shard_fact keys = {.load = n};
	struct cl_key_range gap;

	for (uint32_t i = 0; i < n; i++) {
		tenants[i] = s[i];
		tenants[i].key = cl_tenant_of(x->root, s[i].key);
		keys.wide += s[i].reach != ST_REACH_KEY;
	}
	gap = load_gap(tenants, n);
	return gap.end.len || !cl_shard_is_narrow(&keys) ? gap : load_gap(s, n);
}

static void
take_samples(struct page *x, struct item *it)
{
	const struct st_key_sample *first = x->sample, *s;
	double load = 0, wide = 0;

	while (first < x->samples_end &&
	       (first->table < it->table ||
		   (first->table == it->table &&
		       str_cmp(first->key, it->keys.start) < 0)))
		first++;
	for (s = first;
	     s < x->samples_end && s->table == it->table &&
	     (!it->keys.end.len || str_cmp(s->key, it->keys.end) < 0);
	     s++) {
		load += s->load;
		wide += s->reach >= x->wide ? s->load : 0;
	}
	x->sample = s;
	it->stat.load = load < UINT32_MAX ? (uint32_t)(load + 0.5) : UINT32_MAX;
	it->stat.wide = wide < UINT32_MAX ? (uint32_t)(wide + 0.5) : UINT32_MAX;
	if (it->stat.flags & CL_SHARD_BUSY)
		it->gap = x->root ? family_gap(x, first, (uint32_t)(s - first))
				  : load_gap(first, (uint32_t)(s - first));
}

/* Returns where the next page begins if this one is full, and otherwise 0. */
static uint64_t
list_table(struct page *x, const struct cl_table *t, uint32_t from)
{
	const struct cl_placement *p =
	    cl_catalog_placement(x->catalog, t->placement);
	struct cl_owners o = cl_owners_of(x->catalog, p, t);
	const uint32_t *order = cl_surveyed_order(x->arena, o);

	/* Spreading tenants saves little while every node applies all writes.
	 */
	x->root = cl_family_root(x->catalog, t);
	x->wide = x->root && cl_placement_nodes(x->catalog, p) > p->slots->n
		      ? ST_REACH_WIDE
		      : ST_REACH_TENANT;
	for (uint32_t i = from; i < o.n; i++) {
		uint16_t group = cl_owner_at(o, order[i]);
		struct item it = {.table = t->id,
		    .keys = cl_surveyed_keys(x->arena, o, order[i]),
		    .hashed = !t->ordered,
		    .slots = cl_group_span(p, group)};

		if (x->n == CL_SHARD_STATS_MAX)
			return (uint64_t)t->id << 32 | i;
		if (measures(x->node, p, group))
			it.stat.flags =
			    CL_SHARD_MEASURED |
			    (x->busy && t->ordered ? CL_SHARD_BUSY : 0);
		take_samples(x, &it);
		if (!it.stat.flags && !it.stat.load)
			continue;
		it.stat.id = cl_shard_id(t->id, it.keys);
		x->items =
		    arena_more(x->arena, x->items, x->n, &x->cap, sizeof it);
		x->items[x->n++] = it;
	}
	return 0;
}

/* A sample may be the start of a scan, but a bound must be a prefix of a
 * primary key. So it is taken from the next stored row. */
static struct str
bound_in_gap(struct kv *kv, struct arena *a, const struct item *it)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str key, value, from, bound = STR_NONE;

	from = st_key_of(a, it->table, CL_SLOT_ORDERED, it->gap.end);
	if (kv_seek(c, from, &key, &value) && cl_key_is_under(key, from) &&
	    !cl_key_is_chunk(key))
		bound = arena_str(a, cl_shard_bound(it->gap.start,
					 str_skip(key, CL_KEY_PREFIX)));
	kv_close(c);
	return bound;
}

struct measuring {
	struct arena *arena; /* a root */
	struct item *items, *end;
};

static void
measure_job(struct kv *kv, void *arg)
{
	const struct measuring *j = arg;

	for (struct item *it = j->items; it < j->end; it++) {
		struct st_count n;

		if (!it->stat.flags)
			continue;
		n = it->hashed
			? st_count_sum(kv, it->table, it->slots)
			: st_count_range(kv, j->arena, it->table, it->keys);
		it->stat.rows = n.rows > 0 ? (uint64_t)n.rows : 0;
		it->stat.bytes = n.bytes > 0 ? (uint64_t)n.bytes : 0;
		if (it->gap.end.len)
			it->stat.load_cut = bound_in_gap(kv, j->arena, it);
	}
}

static void
measure(const struct page *x, struct cl_shard_stats *out)
{
	struct st_node *n = x->node;

	out->shards = NEW_N(x->arena, struct cl_shard_stat, x->n + 1);
	for (uint32_t i = 0; i < x->n && n->state == ST_NODE_SERVING;
	     i += JOB_SHARDS) {
		struct st_scratch *s = st_scratch_new(n, "shard sizes");
		struct measuring j = {s->arena, x->items + i,
		    x->items + (x->n - i < JOB_SHARDS ? x->n : i + JOB_SHARDS)};

		if (engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ,
			measure_job, &j) == ENGINE_OK)
			for (struct item *it = j.items; it < j.end; it++) {
				it->stat.load_cut =
				    arena_str(x->arena, it->stat.load_cut);
				out->shards[out->n_shards++] = it->stat;
			}
		st_scratch_free(s);
	}
}

/* A node that the survey leaves out may return with the rows of a table that
 * this one has given up. Without the list, its group 0 would pass for the whole
 * table. */
static uint32_t
first_kept_list(struct st_node *n, const struct cl_catalog *c)
{
	const bool forgot = st_dropped_forgot_held(n);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_SHARDS, &at));)
		if (!cl_catalog_table(c, o->id) &&
		    (forgot || st_dropped_is_kept(n, o->id)))
			return o->id;
	return UINT32_MAX;
}

struct cl_shard_stats *
st_shard_stats(struct st_node *n, struct arena *a,
    const struct cl_shard_stats_get *m, uint64_t catalog, uint64_t deadline_us)
{
	struct cl_shard_stats *out = NEW(a, struct cl_shard_stats);
	uint32_t first = (uint32_t)(m->from >> 32), id = first ? first - 1 : 0,
		 count;
	struct page x = {.node = n, .arena = a};
	struct st_key_sample *samples;
	const struct cl_table *t;

	if (!st_catalog_wait(n, catalog, deadline_us) ||
	    n->state != ST_NODE_SERVING)
		return out;
	if (m->balancer && !m->from) {
		out->written = n->balancer.written;
		n->balancer.written = false;
		n->balancer.surveyed_entries = applied_as_leader(n);
	}
	x.catalog = st_catalog_pin(n, a);
	x.busy = n->conf.split_after_us &&
		 st_key_samples_sustained(n) >= n->conf.split_rate * 60ull;
	count = st_key_samples(n, a, &samples);
	x.sample = samples;
	x.samples_end = samples + count;
	out->first_kept = first_kept_list(n, x.catalog);
	for (uint32_t i = 0;
	     !out->next && (t = cl_sharded_next(x.catalog, &id)); i++)
		if (i == PAGE_TABLES)
			out->next = (uint64_t)id << 32;
		else if (t->ordered || !m->balancer)
			out->next = list_table(
			    &x, t, id == first ? (uint32_t)m->from : 0);
	measure(&x, out);
	return out;
}

/* ---- cuts ---- */

struct cutting {
	struct arena *arena; /* a root */
	const struct cl_shard_cuts_get *m;
	struct str *bounds; /* three for each cut: before, at and after it */
};

static void
cuts_job(struct kv *kv, void *arg)
{
	struct cutting *j = arg;
	const struct cl_shard_cuts_get *m = j->m;
	uint32_t n = m->n_offsets * 3;
	uint64_t *offsets = NEW_N(j->arena, uint64_t, n + 1), last = 0;

	for (uint32_t i = 0; i < n; i++) {
		uint64_t at = m->offsets[i / 3].bytes + i % 3 * m->slack;

		if (at > m->slack && at - m->slack > last)
			last = at - m->slack;
		offsets[i] = last;
	}
	j->bounds = NEW_N(j->arena, struct str, n + 1);
	st_count_bounds(kv, j->arena, m->table,
	    (struct cl_key_range){m->start, m->end}, offsets, n, j->bounds);
}

/* The shortest bound from `low` to `high`. It falls between two values of the
 * key's leading columns if it can, so that one tenant's rows stay together. */
static struct str
shortest(struct str low, struct str middle, struct str high)
{
	struct str best;

	if (!low.len || !middle.len || str_cmp(low, high) >= 0)
		return middle;
	best = cl_shard_bound(low, high);
	if (low.len < best.len)
		return low;
	if (middle.len <= best.len)
		return middle;
	middle.len = best.len;
	return str_cmp(middle, low) > 0 ? middle : best;
}

struct cl_shard_cuts *
st_shard_cuts(
    struct st_node *n, struct arena *a, const struct cl_shard_cuts_get *m)
{
	struct cl_shard_cuts *out = NEW(a, struct cl_shard_cuts);
	const struct cl_table *t = cl_catalog_table(n->catalog.snap, m->table);
	struct st_scratch *s = st_scratch_new(n, "shard cuts");
	struct cutting j = {.arena = s->arena, .m = m};

	out->keys = NEW_N(a, struct cl_link_key, m->n_offsets + 1);
	/* With small parts, the job reads every row up to the last cut. */
	if (t && t->ordered && n->state == ST_NODE_SERVING &&
	    engine_run_slow(n->engine, ENGINE_LANE_POOL, ENGINE_READ, cuts_job,
		&j) == ENGINE_OK)
		for (const struct str *b = j.bounds; out->n_keys < m->n_offsets;
		     b += 3)
			out->keys[out->n_keys++].key =
			    arena_str(a, shortest(b[0], b[1], b[2]));
	st_scratch_free(s);
	return out;
}
