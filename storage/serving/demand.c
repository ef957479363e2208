#include "storage/serving/demand.h"

#include "cluster/chunk.h"
#include "cluster/entry_table.h"
#include "cluster/family.h"
#include "cluster/shards.h"
#include "storage/serving/key_samples.h"

/* A burst may have the requests of so many seconds, and so many more. */
#define BURST_SECONDS  10
#define BURST_REQUESTS 10

/* A request counts once for each key, up to this many. */
#define KEYS_MAX 32u

/* The row keys of a request; of a larger one, an even selection. */
struct request {
	struct str keys[KEYS_MAX];
	uint32_t n;
	bool writes;
	bool is_part; /* of a two-phase commit */
};

static const struct cl_table *
root_of(const struct st_group *g, uint32_t table)
{
	const struct cl_catalog *c = g->node->catalog.snap;

	return cl_family_root(c, cl_catalog_table(c, table));
}

/* A read of another family's keys does not count, because it needs no commit.
 */
static enum st_reach
reach_of(const struct st_group *g, const struct request *r, struct str key)
{
	const struct cl_table *root;
	struct str tenant;

	if (r->n == 1 && !r->is_part)
		return ST_REACH_KEY;
	root = r->is_part ? NULL : root_of(g, cl_key_table(key));
	if (!root)
		return ST_REACH_WIDE;
	tenant = cl_tenant_of(root, str_skip(key, CL_KEY_PREFIX));
	for (const struct str *k = r->keys; k < r->keys + r->n; k++) {
		bool related = cl_key_is_ordered(*k) &&
			       (cl_key_table(*k) == cl_key_table(key) ||
				   root_of(g, cl_key_table(*k)) == root);

		if (related
			? !str_has_prefix(str_skip(*k, CL_KEY_PREFIX), tenant)
			: r->writes)
			return ST_REACH_WIDE;
	}
	return ST_REACH_TENANT;
}

static struct str
sampled_part(struct str key)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);

	if (!cl_key_is_ordered(key))
		return str_of(key.p + sizeof(uint32_t), sizeof(uint16_t));
	return cl_is_chunk(pk) ? cl_chunk_owner(pk) : pk;
}

/* Returns whether the request has keys of ordered tables. */
static bool
sample_keys(struct st_group *g, const struct request *r)
{
	bool any = false;

	for (const struct str *k = r->keys; k < r->keys + r->n; k++) {
		struct st_sample_place *s;

		if (k->len < CL_KEY_PREFIX)
			continue;
		any |= cl_key_is_ordered(*k);
		s = st_key_samples_count(g->node, any);
		if (s)
			st_key_samples_fill(s, cl_key_table(*k),
			    sampled_part(*k), reach_of(g, r, *k));
	}
	g->load.ordered += any;
	return any;
}

static void
begin_request(struct request *r, uint32_t n, bool writes, bool is_part)
{
	r->n = n < KEYS_MAX ? n : KEYS_MAX;
	r->writes = writes;
	r->is_part = is_part;
}

/* One request within the slot of `key`; with an empty key, one that spans
 * slots. */
static void
note_hashed(struct st_group *g, struct str key)
{
	struct cl_span span;

	if (!cl_key_is_interleaved(key)) {
		g->load.wide++;
		return;
	}
	span = st_group_span(g);
	g->load.single++;
	g->load.halves[cl_key_slot_of(key) > (span.first + span.last) / 2]++;
}

void
st_demand_note_points(
    struct st_group *g, const struct cl_point *points, uint32_t n)
{
	struct request r;

	begin_request(&r, n, false, false);
	for (uint64_t i = 0; i < r.n; i++)
		r.keys[i] = points[i * n / r.n].key;
	if (!sample_keys(g, &r))
		note_hashed(g, n > 1 ? STR_NONE : points->key);
}

/* The first key from `pk` on that the group owns. */
static struct str
owned_key(const struct st_group *g, uint32_t table, struct str pk)
{
	const struct cl_shards *m = cl_shards_of(g->node->catalog.snap, table);
	uint32_t at = cl_shard_at(m, pk);
	struct cl_key_range run;

	if (m->list[at].group != g->gid.slot &&
	    cl_shards_next_run(m, g->gid.slot, &at, &run))
		return run.start;
	return pk;
}

/* The tenant to which a scan of a local index is confined, if there is one. */
static struct str
scanned_tenant(const struct st_group *g, const struct cl_table *t,
    const struct cl_scan *m, uint32_t index)
{
	const struct cl_index *x =
	    cl_catalog_index(g->node->catalog.snap, index);
	const struct cl_table *root = root_of(g, t->id);

	return root && x && cl_index_follows_rows(t, x) && !x->columns->desc
		   ? cl_tenant_of(root, m->start)
		   : STR_NONE;
}

static void
sample_hashed_scan(const struct st_group *g, const struct cl_scan *m)
{
	uint16_t field = st_group_span(g).first;
	struct st_sample_place *s = st_key_samples_count(g->node, false);

	if (s)
		st_key_samples_fill(s, m->table,
		    str_of((uint8_t[]){(uint8_t)(field >> 8), (uint8_t)field},
			sizeof field),
		    ST_REACH_WIDE);
}

void
st_demand_note_scan(struct st_group *const *groups, size_t n,
    const struct cl_scan *m, uint32_t index)
{
	struct st_group *g = groups[0];
	const struct cl_table *t =
	    cl_catalog_table(g->node->catalog.snap, m->table);
	struct st_sample_place *s;
	enum st_reach reach;
	struct str from;

	if (!t || !t->ordered) {
		g->load.wide++;
		/* One of the groups, which varies, stands for all. */
		sample_hashed_scan(
		    groups[world_mono_us(g->node->world) % n], m);
		return;
	}
	g->load.ordered++;
	s = st_key_samples_count(g->node, true);
	if (!s)
		return;
	from = index ? scanned_tenant(g, t, m, index) : m->start;
	reach = !from.len ? ST_REACH_WIDE
		: index   ? ST_REACH_TENANT
			  : ST_REACH_KEY;
	if (m->n_shards && str_cmp(m->shards->start, from) > 0)
		from = m->shards->start;
	st_key_samples_fill(s, m->table, owned_key(g, m->table, from), reach);
}

static bool
sample_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n, bool is_part)
{
	struct request r;

	begin_request(&r, n, true, is_part);
	for (uint64_t i = 0; i < r.n; i++)
		r.keys[i] = writes[i * n / r.n].key;
	if (!sample_keys(g, &r))
		return false;
	g->node->balancer.written = true;
	return true;
}

void
st_demand_note_part(
    struct st_group *g, const struct cl_write *writes, uint32_t n)
{
	(void)sample_writes(g, writes, n, true);
}

void
st_demand_note_writes(
    struct st_group *g, const struct cl_write *writes, uint32_t n)
{
	uint32_t same = 1;

	if (!n || sample_writes(g, writes, n, false))
		return;
	while (same < n && cl_key_slot_of(writes[same].key) ==
			       cl_key_slot_of(writes[0].key))
		same++;
	note_hashed(g, same == n ? writes[0].key : STR_NONE);
}

/* The log also shows writes that g->load does not count, such as Prepares. */
static uint64_t
requests_of(const struct st_group *g)
{
	uint64_t counted = g->load.single + g->load.wide + g->load.ordered;
	uint64_t logged =
	    g->raft->last > g->idle.index ? g->raft->last - g->idle.index : 0;

	return counted > logged ? counted : logged;
}

/* A leaky bucket. */
void
st_demand_review(struct st_group *g, double rate, uint64_t elapsed_us)
{
	double burst = rate * BURST_SECONDS + BURST_REQUESTS;
	uint64_t now = world_mono_us(g->node->world);
	struct st_idle *idle = &g->idle;

	if (g->state != ST_GROUP_LEADING) {
		idle->since_us = 0;
		return;
	}
	if (!idle->since_us) {
		*idle =
		    (struct st_idle){.since_us = now, .index = g->raft->last};
		return;
	}
	idle->excess +=
	    (double)requests_of(g) - rate * (double)elapsed_us / 1e6;
	idle->index = g->raft->last;
	if (idle->excess < 0)
		idle->excess = 0;
	if (idle->excess > burst) {
		idle->excess = burst;
		idle->since_us = now;
	}
}

uint64_t
st_demand_idle_us(const struct st_group *g)
{
	return g->state == ST_GROUP_LEADING && g->idle.since_us
		   ? world_mono_us(g->node->world) - g->idle.since_us
		   : 0;
}
