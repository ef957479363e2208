#include "storage/placement/grow.h"

#include <xxhash.h>

#include "base/log.h"
#include "cluster/ddl.h"
#include "storage/placement/busiest.h"
#include "storage/placement/rounds.h"
#include "storage/placement/shard_driver.h"
#include "storage/placement/shard_stats.h"
#include "storage/raft/link.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/serving/demand.h"
#include "storage/serving/key_samples.h"
#include "storage/txn/propose.h"

#define LOOK_US 1000000u
/* The metrics of the busiest shards are updated at every so many looks. */
#define BUSIEST_LOOKS 5u
#define CALL_US       1000000u
/* Sizes are measured after so many looks, and one more for each SIZE_STEP of
 * the size limit: a group grows by less than that in a second. */
#define SIZE_EVERY 5u
#define SIZE_STEP  (64u << 20)
/* A split helps only if at most one request in so many needs several slots, and
 * if each half of the range gets at least one in so many. */
#define WIDE_SHARE 10u
#define HALF_SHARE 5u
/* A placement is idle below storage.split_rate divided by this. */
#define IDLE_DIVISOR 10.0
/* So many relations add a second to st_walk_pause_us. */
#define RELATIONS_PER_SECOND 5000u

/* ---- at the leader of the catalog ---- */

void
st_grow_serve(
    struct st_node *n, struct arena *a, const struct cl_split_wanted *m)
{
	struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o = cl_find(c, CL_PLACEMENT, m->placement);
	struct cl_ddl *d = cl_ddl_new(a, c);

	n->balancer.wanted |= !m->groups;
	if (!st_leads_catalog(n) || !o || !m->groups)
		return;
	/* The move after the split might wait for the node that is down. */
	if (!st_links_all_alive(n) &&
	    cl_placement_groups_to_spread(c, &o->u.placement) > 1)
		return;
	if (cl_ddl_split(d, o, m->groups) && st_propose_ddl(n, a, d))
		LOG(n->world, LOG_INFO, "group", "splitting",
		    "placement=%u groups=%u", m->placement, m->groups);
}

/* ---- at the leaders of groups ---- */

/* Of one placement. */
struct watch {
	uint64_t hot_since_us; /* 0: it is not hot */
	uint64_t mean_bytes;
	uint64_t state; /* as of state_of, when that was measured */
	uint64_t rest_until_us;
};

struct grower {
	struct st_node *node;
	struct arena *arena;
	struct map *watches; /* by placement */
	uint64_t looked_us;
	uint32_t looks;
};

/* Tells every voter of the catalog. A wish that is lost is sent again. */
static void
send_wish(struct st_node *n, struct arena *a, uint32_t id, uint32_t groups)
{
	const struct cl_split_wanted m = {id, groups};
	const struct cl_placement *voters =
	    cl_catalog_placement(st_catalog_pin(n, a), CL_PLACEMENT_CATALOG);

	if (st_leads_catalog(n)) {
		st_grow_serve(n, a, &m);
		return;
	}
	for (uint32_t i = 0; i < voters->slots[0].n; i++) {
		uint32_t member = voters->slots[0].members[i];
		struct st_reply_msg reply;

		if (member != n->id.member && st_link_alive(n, member))
			(void)st_member_call(n, a, member, CL_MSG_SPLIT_WANTED,
			    &m, world_mono_us(n->world) + CALL_US, &reply);
	}
}

static struct st_group *
led_group(struct st_node *n, const struct cl_placement *p, uint32_t group)
{
	struct st_group *g = st_group_find(n, p->id, (uint16_t)group);

	return g && g->state == ST_GROUP_LEADING ? g : NULL;
}

static struct watch *
watch_of(struct grower *x, const struct cl_placement *p)
{
	struct watch *w = map_get(x->watches, MAP_KEY(&p->id));

	if (!w) {
		w = NEW(x->arena, struct watch);
		map_put(x->watches, MAP_KEY(&p->id), w);
	}
	return w;
}

/* Sums and resets the load of the groups that this node leads. */
static struct st_load
take_load(struct st_node *n, const struct cl_placement *p, uint64_t elapsed_us)
{
	double idle_rate =
	    n->conf.split_rate / IDLE_DIVISOR / cl_hash_groups(p);
	struct st_load sum = {.single = 0};

	for (uint32_t i = 0; i < p->n_slots; i++) {
		struct st_group *g = st_group_find(n, p->id, (uint16_t)i);

		if (g)
			st_demand_review(g, idle_rate, elapsed_us);
		if (!g || g->state != ST_GROUP_LEADING)
			continue;
		sum.single += g->load.single;
		sum.wide += g->load.wide;
		sum.halves[0] += g->load.halves[0];
		sum.halves[1] += g->load.halves[1];
		g->load = (struct st_load){.single = 0};
	}
	return sum;
}

static bool
is_shareable(const struct st_load *l, uint64_t least)
{
	return l->single && l->single >= least &&
	       l->wide * WIDE_SHARE <= l->single &&
	       l->halves[0] * HALF_SHARE >= l->single &&
	       l->halves[1] * HALF_SHARE >= l->single;
}

/* The groups with which the placement's nodes could share the leading, or 0 if
 * its load gives no reason for them. */
static uint32_t
groups_for_load(struct grower *x, const struct cl_placement *p, uint32_t spread,
    uint64_t now)
{
	struct st_node *n = x->node;
	struct st_load load = take_load(n, p, now - x->looked_us);
	uint32_t groups = cl_groups_for_nodes(p->slots[0].n);
	uint64_t *since = &watch_of(x, p)->hot_since_us;

	if (groups < spread)
		groups = spread;
	if (!n->conf.split_after_us || groups <= cl_hash_groups(p) ||
	    !is_shareable(
		&load, n->conf.split_rate * (now - x->looked_us) / 1000000) ||
	    !st_links_all_alive(n)) {
		*since = 0;
		return 0;
	}
	if (!*since)
		*since = now;
	return now - *since >= n->conf.split_after_us ? groups : 0;
}

struct size_job {
	const struct cl_catalog *catalog;
	struct st_gid gid;
	uint64_t bytes;
};

static void
size_job(struct kv *kv, void *arg)
{
	struct size_job *j = arg;

	j->bytes = st_books_bytes(kv, j->catalog, j->gid);
}

uint64_t
st_replica_bytes(
    struct st_node *n, const struct cl_catalog *c, struct st_gid gid)
{
	struct size_job j = {.catalog = c, .gid = gid};

	engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, size_job, &j);
	return j.bytes;
}

/* Ordered tables do not count, since no split of slots divides them. */
static void
hashed_size_job(struct kv *kv, void *arg)
{
	struct size_job *j = arg;
	struct cl_span span = st_slice_span(j->catalog, j->gid);
	int64_t bytes = 0;
	uint32_t id;

	for (size_t at = 0; st_slice_each(j->catalog, j->gid, &at, &id);) {
		const struct cl_table *t = cl_catalog_table(j->catalog, id);

		if (!t || !t->ordered)
			bytes += st_count_sum(kv, id, span).bytes;
	}
	j->bytes = bytes > 0 ? (uint64_t)bytes : 0;
}

uint64_t
st_replica_hashed_bytes(
    struct st_node *n, const struct cl_catalog *c, struct st_gid gid)
{
	struct size_job j = {.catalog = c, .gid = gid};

	engine_run(n->engine, ST_LANE_META, ENGINE_READ, hashed_size_job, &j);
	return j.bytes;
}

/* The mean of the groups that this node leads, so that one large partition,
 * which no split divides, does not cause split after split. */
static uint64_t
mean_bytes(
    struct st_node *n, const struct cl_catalog *c, const struct cl_placement *p)
{
	uint64_t bytes = 0, led = 0;

	for (uint32_t i = 0; i < cl_hash_groups(p); i++) {
		struct st_group *g =
		    led_group(n, p, cl_group_at(p, (uint16_t)i));

		if (!g || n->state != ST_NODE_SERVING)
			continue;
		bytes += st_replica_hashed_bytes(n, c, g->gid);
		led++;
	}
	return led ? bytes / led : 0;
}

uint64_t
st_walk_pause_us(const struct cl_catalog *c)
{
	size_t relations = cl_kind_count(c, CL_TABLE) +
			   cl_kind_count(c, CL_INDEX) +
			   cl_kind_count(c, CL_SEQUENCE);

	return relations / RELATIONS_PER_SECOND * UINT64_C(1000000);
}

/* A hash that changes whenever mean_bytes may. */
static uint64_t
state_of(
    struct st_node *n, const struct cl_catalog *c, const struct cl_placement *p)
{
	uint64_t hash = cl_catalog_version(c);

	for (uint32_t i = 0; i < p->n_slots; i++) {
		const struct st_group *g = led_group(n, p, i);
		const uint64_t led[] = {hash, g ? g->raft->applied : 0};

		hash = XXH3_64bits(led, sizeof led);
	}
	return hash;
}

/* An idle placement is not measured. */
static uint64_t
recent_mean_bytes(
    struct grower *x, const struct cl_catalog *c, const struct cl_placement *p)
{
	struct st_node *n = x->node;
	struct watch *w = watch_of(x, p);
	uint64_t state = state_of(n, c, p), now = world_mono_us(n->world);

	if (state == w->state)
		return w->mean_bytes;
	/* An old figure might repeat a split that has been made. */
	if (now < w->rest_until_us)
		return 0;
	w->state = state;
	w->rest_until_us = now + st_walk_pause_us(c);
	return w->mean_bytes = mean_bytes(n, c, p);
}

/* Whether sizes are compared with that limit in this look. */
static bool
is_due(const struct grower *x, uint64_t limit)
{
	return limit && x->looks % (SIZE_EVERY + limit / SIZE_STEP) == 0;
}

/* The groups that the placement's size calls for, or 0. */
static uint32_t
groups_for_size(struct grower *x, const struct cl_catalog *c,
    const struct cl_placement *p, uint32_t spread)
{
	const struct st_conf *conf = &x->node->conf;
	bool may_spread =
	    spread > cl_hash_groups(p) && is_due(x, conf->spread_bytes);
	bool may_double = is_due(x, conf->split_bytes);
	uint64_t mean =
	    may_spread || may_double ? recent_mean_bytes(x, c, p) : 0;
	uint32_t groups = 1;

	if (may_spread && mean * cl_hash_groups(p) >= conf->spread_bytes)
		return spread;
	while (groups <= cl_hash_groups(p))
		groups *= 2;
	return may_double && mean >= conf->split_bytes ? groups : 0;
}

static void
look(struct grower *x)
{
	struct st_node *n = x->node;
	struct arena *a = arena_new(n->arena, "grow");
	const struct cl_catalog *c = st_catalog_pin(n, a);
	uint64_t now = world_mono_us(n->world);
	const struct cl_object *o;
	size_t at = 0;

	x->looks++;
	while ((o = cl_each(c, CL_PLACEMENT, &at)) &&
	       n->state == ST_NODE_SERVING) {
		const struct cl_placement *p = &o->u.placement;
		uint32_t groups, spread;

		if (!p->ranged || !p->n_slots)
			continue;
		spread = cl_placement_groups_to_spread(c, p);
		groups = groups_for_load(x, p, spread, now);
		/* The target of a merge splits instead. */
		if (p->superseded ||
		    cl_hash_groups(p) >= cl_catalog_cluster(c)->slots)
			continue;
		if (!groups)
			groups = groups_for_size(x, c, p, spread);
		if (groups && !cl_placement_moves(p))
			send_wish(n, a, p->id, groups);
	}
	st_key_samples_age(n);
	if (x->looks % BUSIEST_LOOKS == 0)
		st_busiest_measure(n);
	if (x->looks % (st_survey_period_us(&n->conf) / LOOK_US) == 0 &&
	    n->state == ST_NODE_SERVING && st_shard_stats_changed(n))
		send_wish(n, a, CL_PLACEMENT_CATALOG, 0);
	x->looked_us = now;
	arena_free(a);
}

static void
grow_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct grower x = {.node = n,
	    .arena = arena_new(n->arena, "grower"),
	    .looked_us = world_mono_us(n->world)};

	x.watches = map_new(x.arena);
	while (n->state <= ST_NODE_SERVING) {
		st_rest_until(n, world_mono_us(n->world) + LOOK_US);
		if (n->state == ST_NODE_SERVING)
			look(&x);
	}
	arena_free(x.arena);
	st_background_end(n);
}

void
st_grow_start(struct st_node *n)
{
	st_background(n, "grow", grow_fiber, n);
}
