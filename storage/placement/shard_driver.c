#include "storage/placement/shard_driver.h"

#include <xxhash.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/balancer.h"
#include "cluster/transfer.h"
#include "storage/placement/grow.h"
#include "storage/placement/rounds.h"
#include "storage/placement/shard_stats.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/peer.h"
#include "storage/txn/propose.h"

#define LOOK_US 1000000u
#define CALL_US 10000000u
/* A shard grows by less than this in a second. */
#define GROWTH_BYTES  (64u << 20)
#define PERIOD_MAX_US 10000000u
/* The time between the surveys of an idle cluster, and in a large catalog that
 * time as a multiple of st_walk_pause_us. */
#define IDLE_US     600000000u
#define IDLE_PAUSES 60u
/* While a plan waits, the period doubles up to so many times. */
#define BACKOFF_MAX 4u
/* After a cancelled transfer, which has delayed statements for nothing. */
#define RETRY_US 300000u
/* For the statement that has paused a placement, once its carriers rest. */
#define PAUSE_US 2000000u

struct driver {
	struct st_node *node;
	struct st_scratch *memory;      /* of the survey */
	struct cl_shard_survey *survey; /* NULL before the first */
	uint64_t surveyed_us;
	uint64_t version, members_version; /* of the catalog at that time */
	bool unfinished; /* the last plan has left something to do */
	unsigned backoff;
	bool written;  /* rows, since the last shuffle */
	bool carrying; /* a step was taken or in progress at the last look */
	uint64_t retry_us, resume_us;
	/* There may be a list for each table, so a look reads them only after a
	 * change. */
	uint64_t listed_version;
	bool has_dropped_lists, has_split_to_plan;
	uint64_t stepless_state; /* as of state_of; no step was possible then */
};

uint64_t
st_survey_period_us(const struct st_conf *conf)
{
	uint64_t us = LOOK_US * (1 + conf->shard_bytes / GROWTH_BYTES);

	if (conf->split_after_us && us > conf->split_after_us)
		us = conf->split_after_us;
	return us < LOOK_US ? LOOK_US : us < PERIOD_MAX_US ? us : PERIOD_MAX_US;
}

static bool
is_up(struct st_node *n, uint32_t member)
{
	return member == n->id.member || st_link_alive(n, member);
}

static struct cl_down
down_nodes(struct st_node *n, struct arena *a)
{
	uint32_t *ids = NEW_N(a, uint32_t,
		     cl_kind_count(n->catalog.snap, CL_MEMBER) + 1),
		 count = 0;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_MEMBER, &at));)
		if (!is_up(n, o->id))
			ids[count++] = o->id;
	return (struct cl_down){ids, count};
}

/* ---- the survey ---- */

/* Returns NULL if no reply of the expected kind came. */
static const void *
call(struct st_node *n, struct arena *a, uint32_t member, enum cl_msg_kind kind,
    const void *msg, enum cl_msg_kind expected)
{
	struct st_reply_msg reply;

	if (!st_leads_catalog(n) || !is_up(n, member) ||
	    st_member_call(n, a, member, kind, msg,
		world_mono_us(n->world) + CALL_US, &reply))
		return NULL;
	return reply.kind == expected ? reply.msg : NULL;
}

/* Returns the node's `first_kept`, or 0 if it did not answer. */
static uint32_t
survey_node(struct driver *x, uint32_t member)
{
	struct cl_shard_stats_get m = {.balancer = 1};
	struct st_node *n = x->node;
	struct arena *a = arena_new(n->arena, "shard page");
	const struct cl_shard_stats *page;
	uint32_t first_kept;

	do {
		arena_reset(a);
		page = member == n->id.member
			   ? st_shard_stats(n, a, &m, 0, 0)
			   : call(n, a, member, CL_MSG_SHARD_STATS_GET, &m,
				 CL_MSG_SHARD_STATS);
		x->written |= page && page->written;
		if (page && page->next)
			fiber_yield(n->world);
	} while (page && cl_shard_survey_add(x->survey, member, page, &m));
	first_kept = page ? page->first_kept : 0;
	arena_free(a);
	return first_kept;
}

/* Fills x->survey. Returns the lowest id of a dropped table whose list some
 * node may still need. */
static uint32_t
survey(struct driver *x, const struct cl_catalog *c)
{
	struct st_node *n = x->node;
	uint32_t first_kept = UINT32_MAX;
	const struct cl_object *o;

	metric_inc(M_NODE_SHARD_SURVEYS);
	n->balancer.wanted = false;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		uint32_t kept = o->u.member.witness || o->u.member.dead
				    ? UINT32_MAX
				    : survey_node(x, o->id);

		if (kept < first_kept)
			first_kept = kept;
	}
	return first_kept;
}

static bool
fetch_cuts(struct driver *x, uint32_t table, struct cl_key_range keys,
    struct cl_shard_fact *f)
{
	struct st_node *n = x->node;
	struct cl_shard_offset offsets[CL_SHARD_CUTS_MAX];
	struct cl_shard_cuts_get m = {.table = table,
	    .start = keys.start,
	    .end = keys.end,
	    .slack = f->bytes / (f->n_cuts + 1) / CL_CUT_SLACK_DIVISOR,
	    .offsets = offsets};

	for (uint32_t done = 0; done < f->n_cuts; done += m.n_offsets) {
		const struct cl_shard_cuts *reply;

		for (m.n_offsets = 0; m.n_offsets < CL_SHARD_CUTS_MAX &&
				      done + m.n_offsets < f->n_cuts;
		     m.n_offsets++)
			offsets[m.n_offsets].bytes =
			    f->cuts[done + m.n_offsets].offset;
		reply = f->member == n->id.member
			    ? st_shard_cuts(n, x->memory->arena, &m)
			    : call(n, x->memory->arena, f->member,
				  CL_MSG_SHARD_CUTS_GET, &m, CL_MSG_SHARD_CUTS);
		if (!reply || reply->n_keys != m.n_offsets)
			return false;
		for (uint32_t i = 0; i < m.n_offsets; i++)
			f->cuts[done + i].key = reply->keys[i].key;
	}
	return true;
}

/* Work that visits every table runs in a job, so that it cannot delay Raft. The
 * job has the survey to itself, and reads nothing from the engine. */
static bool
run_aside(struct st_node *n, void (*job)(struct kv *kv, void *arg), void *arg)
{
	return n->state == ST_NODE_SERVING &&
	       engine_run_slow(n->engine, ENGINE_LANE_POOL, ENGINE_READ, job,
		   arg) == ENGINE_OK;
}

struct review {
	struct arena *arena; /* of the survey */
	const struct cl_balancing *balancing;
	const struct cl_catalog *catalog;
	const struct cl_shard_survey *older; /* or NULL */
	uint64_t elapsed_us;
	uint32_t *to_cut; /* tables */
	uint32_t n, cap;
};

static bool
wants_cuts(struct cl_shard_survey *s, const struct cl_catalog *c, uint32_t id)
{
	const struct cl_shards *m = cl_shards_of(c, id);

	for (uint32_t i = 0; i < m->n; i++)
		if (cl_shard_fact(s, id, cl_shard_keys(m, i))->n_cuts)
			return true;
	return false;
}

static void
review_job(struct kv *kv, void *arg)
{
	struct review *r = arg;
	const struct cl_balancing *b = r->balancing;

	(void)kv;
	if (r->older)
		cl_shard_survey_continue(b->survey, r->older, r->elapsed_us,
		    b->busy_load / CL_IDLE_DIVISOR);
	r->n = 0;
	for (uint32_t id = 0; cl_ordered_next(r->catalog, &id);) {
		cl_balance_cuts(r->arena, b, r->catalog, id);
		if (!wants_cuts(b->survey, r->catalog, id))
			continue;
		r->to_cut = arena_more(
		    r->arena, r->to_cut, r->n, &r->cap, sizeof *r->to_cut);
		r->to_cut[r->n++] = id;
	}
}

static void
find_cuts(struct driver *x, struct review *r)
{
	x->unfinished |= !run_aside(x->node, review_job, r);
	for (const uint32_t *id = r->to_cut; id && id < r->to_cut + r->n;
	     id++) {
		const struct cl_shards *m = cl_shards_of(r->catalog, *id);

		for (uint32_t i = 0; i < m->n; i++) {
			struct cl_key_range keys = cl_shard_keys(m, i);
			struct cl_shard_fact *f =
			    cl_shard_fact(x->survey, *id, keys);

			if (f->n_cuts &&
			    !(f->has_cuts = fetch_cuts(x, *id, keys, f))) {
				x->unfinished = true;
				break;
			}
		}
	}
}

/* ---- the plan ---- */

/* A backup may read a dropped table, for which it needs the list. A held id
 * may be that of a table which is about to be created. */
static void
drop_lists(struct driver *x, struct arena *a, struct cl_catalog *surveyed,
    uint32_t first_kept)
{
	struct cl_ddl *d = cl_ddl_new(a, surveyed);
	const struct cl_object *o;
	uint32_t count = 0;

	for (size_t at = 0; (o = cl_each(surveyed, CL_SHARDS, &at)) &&
			    o->id < first_kept && count < CL_OBJECTS_MAX;)
		if (!cl_catalog_table(surveyed, o->id) &&
		    !cl_find(surveyed, CL_HOLD, o->id)) {
			cl_ddl_drop(d, CL_SHARDS, o->id);
			count++;
		}
	if (count && st_leads_catalog(x->node))
		(void)st_propose_ddl(x->node, a, d);
}

struct decision {
	struct arena *arena; /* a root */
	const struct cl_balancing *balancing;
	const struct cl_catalog *catalog;
	uint32_t placement;
	const struct cl_balance *made;
};

static void
decide_job(struct kv *kv, void *arg)
{
	struct decision *j = arg;

	(void)kv;
	j->made =
	    cl_balance_decide(j->arena, j->balancing, j->catalog, j->placement);
}

static void
plan_placement(struct driver *x, struct cl_balancing *b, uint32_t id)
{
	struct st_node *n = x->node;
	struct st_scratch *s = st_scratch_new(n, "shard plan");
	struct arena *a = s->arena;
	struct decision j = {a, b, st_catalog_pin(n, a), id, NULL};
	enum cl_balance_result result = CL_BALANCE_WAITS;
	struct cl_ddl *d = NULL;

	b->down = down_nodes(n, a);
	if (run_aside(n, decide_job, &j) && st_leads_catalog(n)) {
		d = cl_ddl_new(a, st_catalog_pin(n, a));
		result = cl_balance_write(a, j.made, d);
	}
	x->unfinished |= result != CL_BALANCED;
	if (result == CL_BALANCE_CHANGED) {
		x->backoff = 0;
		if (st_propose_ddl(n, a, d))
			LOG(n->world, LOG_INFO, "balance", "shards",
			    "placement=%u", id);
	}
	st_scratch_free(s);
}

static void
plan(struct driver *x)
{
	struct st_node *n = x->node;
	struct arena *a = arena_new(n->arena, "shard plans");
	struct cl_catalog *c = st_catalog_pin(n, a);
	struct cl_balancing b = {.shard_bytes = n->conf.shard_bytes,
	    .spread_bytes = n->conf.spread_bytes,
	    .group_bytes = n->conf.split_bytes,
	    .busy_load = n->conf.split_rate * 60ull,
	    .merge_after_us = n->conf.merge_after_us,
	    .now = st_now(n),
	    .shuffles = n->conf.shuffle_shards};
	struct st_scratch *older = x->memory;
	struct review r = {.balancing = &b,
	    .catalog = c,
	    .older = x->survey,
	    .elapsed_us = world_mono_us(n->world) - x->surveyed_us};
	const struct cl_object *o;

	x->version = cl_catalog_version(c);
	x->members_version = n->catalog.members_version;
	x->backoff += x->backoff < BACKOFF_MAX;
	x->unfinished = false;
	x->memory = st_scratch_new(n, "shard survey");
	r.arena = x->memory->arena;
	b.survey = x->survey = cl_shard_survey_new(r.arena);
	drop_lists(x, a, c, survey(x, c));
	if (b.shuffles && x->written && !x->carrying) {
		b.shuffle_seed = world_random_u64(n->world) | 1;
		x->written = false;
	}
	find_cuts(x, &r);
	if (older)
		st_scratch_free(older);
	for (size_t at = 0; st_leads_catalog(n) &&
			    (o = cl_each(n->catalog.snap, CL_PLACEMENT, &at));)
		if (o->u.placement.ranged &&
		    cl_placement_tables(n->catalog.snap, o->id))
			plan_placement(x, &b, o->id);
	x->surveyed_us = world_mono_us(n->world);
	arena_free(a);
}

static bool
has_changed(const struct cl_catalog *c, enum cl_kind kind, uint64_t since)
{
	size_t at = 0;

	return cl_catalog_next_change(c, kind, since, &at) != NULL;
}

static void
read_lists(struct driver *x, const struct cl_catalog *c)
{
	const struct cl_object *o;

	if (x->listed_version == cl_catalog_version(c))
		return;
	x->listed_version = cl_catalog_version(c);
	x->has_dropped_lists = x->has_split_to_plan = false;
	for (size_t at = 0; (o = cl_each(c, CL_SHARDS, &at));) {
		const struct cl_shards *m = &o->u.shards;

		if (!cl_catalog_table(c, o->id))
			x->has_dropped_lists = true;
		else if (m->parts && (!m->is_cut || !cl_shards_travel(m)))
			x->has_split_to_plan = true;
	}
}

/* The time from one survey to the next. The nodes ask for a survey when they
 * have worked, so an idle cluster needs one only for its merges. */
static uint64_t
interval_us(struct driver *x)
{
	const struct st_node *n = x->node;
	const struct cl_catalog *c = n->catalog.snap;
	uint64_t period = st_survey_period_us(&n->conf), us = IDLE_US;
	bool has_lists = cl_kind_count(c, CL_SHARDS) > 0;

	if (us < IDLE_PAUSES * st_walk_pause_us(c))
		us = IDLE_PAUSES * st_walk_pause_us(c);
	read_lists(x, c);
	if (x->has_split_to_plan)
		return x->version == cl_catalog_version(c) ? LOOK_US : 0;
	if (!x->survey || x->members_version != n->catalog.members_version ||
	    has_changed(c, CL_PLACEMENT, x->version) ||
	    mutate("idle_shards_surveyed"))
		return period;
	if (n->balancer.wanted && period + st_walk_pause_us(c) < us)
		us = period + st_walk_pause_us(c);
	if (has_lists && n->conf.merge_after_us &&
	    n->conf.merge_after_us / 2 < us)
		us = n->conf.merge_after_us / 2;
	if ((x->unfinished || x->has_dropped_lists) &&
	    period << x->backoff < us)
		us = period << x->backoff;
	return us > period ? us : period;
}

/* A plan cannot change a list during a transfer. The next look follows its end.
 */
static bool
is_plan_due(struct driver *x)
{
	const struct cl_catalog *c = x->node->catalog.snap;
	uint64_t now = world_mono_us(x->node->world),
		 due = x->surveyed_us + interval_us(x);
	const struct cl_object *o;
	uint32_t id = 0;

	if (now < due)
		return false;
	for (size_t at = 0;
	     now < due + PERIOD_MAX_US && (o = cl_each(c, CL_PLACEMENT, &at));)
		if (cl_transfer_in_progress(&o->u.placement))
			return false;
	if (cl_kind_count(c, CL_SHARDS) || cl_ordered_next(c, &id))
		return true;
	x->surveyed_us = now;
	return false;
}

/* ---- the steps ---- */

/* Starts the timer if it is 0. Returns whether it has run out, and resets it.
 */
static bool
has_waited(const struct driver *x, uint64_t *timer, uint64_t us)
{
	uint64_t now = world_mono_us(x->node->world);

	if (!*timer)
		*timer = now + us;
	if (now < *timer)
		return false;
	*timer = 0;
	return true;
}

/* Returns false if there is nothing to do or to wait for. */
static bool
step(struct driver *x, uint32_t id)
{
	struct st_node *n = x->node;
	struct arena *a = arena_new(n->arena, "shard step");
	struct cl_ddl *d = cl_ddl_new(a, st_catalog_pin(n, a));
	struct cl_object o = *cl_ddl_find(d, CL_PLACEMENT, id);
	struct cl_placement *p = &o.u.placement;
	bool changes = cl_carriers_step(a, d, id, down_nodes(n, a));
	bool busy = changes || p->paused;

	x->carrying |= changes || cl_only_carriers_move(p);
	if (changes && cl_last_transfer_failed(p))
		changes = has_waited(x, &x->retry_us, RETRY_US);
	else if (!changes && p->paused && !cl_only_carriers_move(p) &&
		 has_waited(x, &x->resume_us, PAUSE_US)) {
		p->paused = false;
		cl_ddl_replace(d, &o);
		changes = true;
	}
	if (changes)
		(void)st_propose_ddl(n, a, d);
	arena_free(a);
	return busy;
}

/* A hash of all that a step depends on. */
static uint64_t
state_of(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "down nodes");
	struct cl_down down = down_nodes(n, a);
	uint64_t hash =
	    XXH3_64bits(down.members, down.n * sizeof *down.members);

	arena_free(a);
	return hash + cl_catalog_version(n->catalog.snap);
}

static void
look(struct driver *x)
{
	struct st_node *n = x->node;
	const struct cl_object *o;
	bool busy = false;
	uint64_t state;

	if (is_plan_due(x))
		plan(x);
	state = state_of(n);
	if (state == x->stepless_state)
		return;
	x->carrying = false;
	for (size_t at = 0; st_leads_catalog(n) &&
			    (o = cl_each(n->catalog.snap, CL_PLACEMENT, &at));)
		if (o->u.placement.n_slotless)
			busy |= step(x, o->id);
	x->stepless_state = busy || !st_leads_catalog(n) ? 0 : state;
}

static void
forget(struct driver *x)
{
	if (x->memory)
		st_scratch_free(x->memory);
	*x = (struct driver){.node = x->node};
}

static void
driver_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct driver x = {.node = n};

	while (n->state <= ST_NODE_SERVING) {
		uint64_t version = cl_catalog_version(n->catalog.snap), now;

		if (st_leads_catalog(n) &&
		    cl_has_level(n->catalog.snap, CL_FEATURE_ORDERED_SHARDS)) {
			look(&x);
		} else {
			forget(&x);
		}
		now = world_mono_us(n->world);
		if (version == cl_catalog_version(n->catalog.snap) &&
		    n->state <= ST_NODE_SERVING)
			(void)cond_wait(&n->wakeup,
			    x.retry_us > now ? x.retry_us : now + LOOK_US);
	}
	forget(&x);
	st_background_end(n);
}

void
st_shard_driver_start(struct st_node *n)
{
	st_background(n, "shard balancer", driver_fiber, n);
}
