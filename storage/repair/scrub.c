#include "storage/repair/scrub.h"

#include <inttypes.h>
#include <xxhash.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/raft/apply.h"
#include "storage/raft/elect.h"
#include "storage/raft/link.h"
#include "storage/raft/replicate.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/recount.h"
#include "storage/repair/resync.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/peer.h"
#include "storage/serving/adopted.h"

#define REACH_US     1000000u
#define CALL_US      4000000u
#define DEEP_US      20000000u
#define POLL_US      200000u
#define ATTEMPTS     5
#define PAUSE_MIN_US 10000u
/* A table's digest counts as this much of a page. */
#define TABLE_BYTES 256u

/* ---- deciding ---- */

uint32_t
st_scrub_judge(struct st_opinion *o, size_t n)
{
	size_t best = n, most = 0;
	uint32_t odd = 0;

	for (size_t i = 0; i < n; i++) {
		size_t same = 0;

		/* A wrong replica only breaks a tie. Its sums still count a row
		 * that it has lost, unlike those of a copy of its rows. */
		for (size_t j = 0; j < n; j++)
			if (o[j].sum == o[i].sum)
				same += o[j].wrong ? 1 : n;
		if (o[i].wrong || same <= most)
			continue;
		most = same;
		best = i;
	}
	for (size_t i = 0; i < n; i++) {
		o[i].odd = best < n && (o[i].wrong || o[i].sum != o[best].sum);
		odd += o[i].odd;
	}
	/* A rebuild needs a source. */
	ASSERT(!n || odd < n);
	return odd;
}

/* ---- one copy ---- */

struct digest_job {
	struct arena *arena; /* a root */
	struct st_gid gid;
	const struct cl_catalog *catalog;
	uint64_t after; /* a table id */
	uint64_t applied;
	struct cl_table_digest *list;
	uint32_t n;
	bool incomplete;
};

bool
st_scrub_is_incomplete(struct kv *kv, struct arena *a, struct st_gid gid)
{
	struct buf key;
	struct str v;

	buf_init(&key, a);
	st_key_pass(&key, gid);
	return kv_get(kv, KV_META, buf_view(&key), &v);
}

static void
digest_job(struct kv *kv, void *arg)
{
	struct digest_job *j = arg;
	struct st_group_record r = {.applied = 0};
	struct st_count c;
	struct buf key;
	struct str v;
	uint32_t table;
	size_t at = st_slice_after(j->gid, j->after);

	j->n = 0;
	j->incomplete = st_scrub_is_incomplete(kv, j->arena, j->gid);
	buf_init(&key, j->arena);
	st_key_group(&key, j->gid);
	if (kv_get(kv, KV_META, buf_view(&key), &v))
		st_group_record_get(v, &r);
	j->applied = r.applied;
	while (j->n < CL_OBJECTS_MAX &&
	       st_slice_each(j->catalog, j->gid, &at, &table)) {
		struct cl_extent e = st_extent_of(j->catalog, j->gid, table);

		if (table <= j->after)
			continue;
		c = st_count_extent(kv, j->arena, table, &e);
		if (!c.rows && !c.digest)
			continue;
		j->list[j->n++] =
		    (struct cl_table_digest){table, (uint64_t)c.rows, c.digest};
	}
}

/* Lets the copy come to that index, and stop there for the moment. */
static bool
stop_at(struct st_group *g, uint64_t index)
{
	uint64_t until = world_mono_us(g->node->world) + REACH_US;

	if (g->stop_at || g->raft->applied > index)
		return false;
	g->stop_at = index;
	while (g->raft->applied < index)
		if (cond_wait(&g->changed, until) != WAKE_EVENT)
			break;
	g->stop_at = 0;
	if (g->raft->applied == index)
		return true;
	st_group_committed(g);
	return false;
}

static enum cl_refusal
digests_at(struct st_group *g, struct arena *a, const struct cl_digest_get *m,
    struct cl_digests *out)
{
	uint64_t index = m->index;
	struct st_scratch *s;
	struct digest_job j;

	if (!stop_at(g, index))
		return CL_REFUSE_BUSY;
	/* No wait since it stopped there: nothing goes on before this. */
	st_group_hold(g);
	ASSERT(g->raft->applied >= index && !g->applying);
	s = st_scratch_new(g->node, "digests");
	j = (struct digest_job){.arena = s->arena,
	    .gid = g->gid,
	    .after = m->after,
	    .catalog = st_catalog_pin(g->node, s->arena)};
	j.list = NEW_N(s->arena, struct cl_table_digest, CL_OBJECTS_MAX);
	engine_run(
	    g->node->engine, ENGINE_LANE_POOL, ENGINE_READ, digest_job, &j);
	st_group_release(g);
	out->tables = arena_dup(a, j.list, (j.n + 1) * sizeof *j.list);
	out->n_tables = j.n;
	st_scratch_free(s);
	return j.applied == index && !j.incomplete ? CL_REFUSE_NONE
						   : CL_REFUSE_BUSY;
}

static void
digests_of(struct st_group *g, struct arena *a, const struct cl_digest_get *m,
    struct cl_digests *out)
{
	enum cl_refusal why = CL_REFUSE_NONE;
	bool wrong = false;

	/* The catalog gives the group rows that this replica may lack. */
	if ((m->deep || m->index) && st_adopted_is_behind(g))
		why = CL_REFUSE_BUSY;
	else if (m->deep && st_group_complete(g))
		wrong = st_recount_group(g);
	if (!why && m->index && st_group_complete(g))
		why = digests_at(g, a, m, out);
	/* It must not be one that is being made anew. */
	if (!st_group_complete(g))
		why = CL_REFUSE_LEADER;
	out->reason = (uint8_t)why;
	out->wrong = wrong || st_corrupt_has_row(g);
	out->index = why || !m->index ? g->raft->applied : m->index;
}

struct err *
st_digest_serve(struct st_node *n, struct arena *a,
    const struct cl_digest_get *m, uint64_t catalog, struct cl_digests *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	uint64_t until = world_mono_us(n->world) + REACH_US;
	enum cl_refusal why;
	struct st_group *g = NULL;

	memset(out, 0, sizeof *out);
	if (st_catalog_wait(n, catalog, until))
		g = st_group_open(n, gid, catalog, until, &why);
	else
		why = CL_REFUSE_CATALOG;
	if (g)
		digests_of(g, a, m, out);
	else
		out->reason = (uint8_t)why;
	return NULL;
}

void
st_resync_ask_serve(struct st_node *n, const struct cl_resync_ask *m)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	uint64_t until = world_mono_us(n->world) + REACH_US;
	enum cl_refusal why;
	struct st_group *g = st_group_open(n, gid, 0, until, &why);

	if (g)
		st_resync_damaged(g);
}

/* ---- all copies of a group ---- */

struct scrub;

struct asker {
	struct scrub *scrub;
	uint32_t member;
	struct cl_digest_get msg;
	struct cl_digests out;
	bool answered;
	bool wrong;
	uint64_t sum;     /* of the rounds so far */
	uint64_t catalog; /* at the one who answered */
};

struct scrub {
	uint32_t verdicts; /* of the group, when this scrub began */
	struct st_node *node;
	struct st_group *group;
	struct arena *arena;
	struct raft_term ballot;
	struct asker askers[CL_COPIES_MAX]; /* the first is the leader */
	uint32_t n, running;
	struct cond ended;
	uint32_t after, upto; /* the table ids of this round */
};

static void
ask_member(struct scrub *s, struct asker *k)
{
	struct st_node *n = s->node;
	struct st_reply_msg reply;
	struct err *e;

	/* One that hangs is not waited for, group by group. */
	k->answered = false;
	if (!st_link_alive(n, k->member))
		return;
	e = st_member_call(n, s->arena, k->member, CL_MSG_DIGEST_GET, &k->msg,
	    world_mono_us(n->world) + (k->msg.deep ? DEEP_US : CALL_US),
	    &reply);
	k->answered = !e && reply.kind == CL_MSG_DIGESTS;
	if (k->answered) {
		k->out = *(const struct cl_digests *)reply.msg;
		k->catalog = reply.catalog;
	}
}

static void
ask_fiber(void *arg)
{
	struct asker *k = arg;
	struct scrub *s = k->scrub;

	memset(&k->out, 0, sizeof k->out);
	if (k->member == s->node->id.member) {
		digests_of(s->group, s->arena, &k->msg, &k->out);
		k->catalog = cl_catalog_version(s->node->catalog.snap);
		k->answered = true;
	} else {
		ask_member(s, k);
	}
	k->wrong |= k->answered && k->out.wrong;
	s->running--;
	cond_signal(&s->ended);
	st_background_end(s->node);
}

/* All at once: those that have come to the index wait there for nobody. False:
 * one is away, or not what is wanted. */
static bool
ask_all(struct scrub *s, uint64_t index, bool deep)
{
	struct st_group *g = s->group;
	bool ok = true;

	for (uint32_t i = 0; i < s->n; i++) {
		struct asker *k = &s->askers[i];

		k->msg = (struct cl_digest_get){.placement = g->gid.placement,
		    .slot = g->gid.slot,
		    .epoch = g->gid.epoch,
		    .index = index,
		    .deep = deep,
		    .after = s->after};
		k->answered = false;
		s->running++;
		st_background(s->node, "digest", ask_fiber, k);
	}
	while (s->running)
		cond_wait_hard(&s->ended);
	if (!st_group_leads(g, &s->ballot))
		return false;
	for (uint32_t i = 0; i < s->n; i++) {
		const struct asker *k = &s->askers[i];

		ok &= k->answered && !k->out.reason &&
		      (!index || k->out.index == index);
		if (k->answered)
			st_replicate_lags(g, k->member, k->out.index);
	}
	return ok;
}

/* Which index all of them can be asked about: what the leader has applied, or,
 * when entries come so fast that they pass it, one that they will come to. */
static bool
align(struct scrub *s)
{
	const struct st_group *g = s->group;
	uint64_t last = g->raft->last;

	for (int i = 0; i < ATTEMPTS; i++) {
		uint64_t moved = g->raft->last - last;

		if (!st_group_leads(g, &s->ballot) || !g->raft->applied)
			return false;
		last = g->raft->last;
		if (ask_all(s, moved ? last + moved / 4 + 1 : g->raft->applied,
			false))
			return true;
		fiber_sleep(
		    s->node->world, world_mono_us(s->node->world) + POLL_US);
	}
	return false;
}

/* Dropped tables are swept when each node comes to it: only those count that
 * were there before and are there after. */
static uint64_t
sum_of(const struct scrub *s, const struct cl_digests *d,
    const struct cl_catalog *before, const struct cl_catalog *after)
{
	struct st_gid gid = s->group->gid;
	uint64_t sum = 0;

	for (uint32_t i = 0; i < d->n_tables; i++) {
		const struct cl_table_digest *t = &d->tables[i];
		uint64_t x[3] = {t->table, t->rows, t->digest};

		if ((t->rows || t->digest) && t->table <= s->upto &&
		    st_slice_has(before, gid, t->table) &&
		    st_slice_has(after, gid, t->table))
			sum += XXH3_64bits(x, sizeof x);
	}
	return sum;
}

enum scrubbed { SCRUB_SKIPPED, SCRUB_EQUAL, SCRUB_DIFFERENT };

static void
tell_odd(struct scrub *s, uint32_t member)
{
	const struct st_group *g = s->group;
	struct cl_resync_ask m = {g->gid.placement, g->gid.slot, g->gid.epoch};
	struct st_node *n = s->node;
	struct st_reply_msg reply;

	LOG(n->world, LOG_ERROR, "scrub", "different",
	    "placement=%u slot=%u member=%u", g->gid.placement, g->gid.slot,
	    member);
	metric_inc(M_NODE_SCRUB_DIFFERENCES);
	if (member == n->id.member)
		st_resync_damaged(s->group);
	else
		/* If it does not hear this, the next scrub says it again. */
		(void)st_member_call(n, s->arena, member, CL_MSG_RESYNC_ASK, &m,
		    world_mono_us(n->world) + CALL_US, &reply);
}

/* A replica that is rebuilt cannot lead. If the leader is among the `odd` ones
 * and the others are no majority, all of those may lack a committed entry, and
 * nothing could be elected. So one of them gets the whole log and the
 * leadership first. Returns whether the odd replicas may be rebuilt. */
static bool
leave_a_leader(struct scrub *s, const struct st_opinion *o, uint32_t odd)
{
	uint32_t sound = 1;

	if (!o[0].odd || 2 * odd < s->n || mutate("scrub_leaves_no_leader"))
		return true;
	if (!st_group_leads(s->group, &s->ballot))
		return false;
	while (o[sound].odd)
		sound++;
	ASSERT(sound < s->n);
	st_group_hand_over(s->group, s->askers[sound].member);
	return s->group->raft->vote.member == s->askers[sound].member;
}

/* Two scrubs that overlap may trust different replicas, and together would have
 * all of them rebuilt. So only the first acts. Returns whether this one did. */
static bool
rebuild_odd(struct scrub *s, const struct st_opinion *o, uint32_t odd)
{
	struct st_group *g = s->group;
	bool allowed;

	if ((g->verdicts != s->verdicts || s->verdicts % 2) &&
	    !mutate("verdicts_overlap"))
		return false;
	g->verdicts++;
	allowed = leave_a_leader(s, o, odd);
	/* The leader comes last, because it steps down when it is rebuilt. */
	for (uint32_t i = s->n; allowed && i-- > 0;)
		if (o[i].odd)
			tell_odd(s, s->askers[i].member);
	g->verdicts++;
	return allowed;
}

/* The last table whose digest certainly fits into the replies of this round. */
static uint32_t
end_of_round(const struct scrub *s, const struct cl_catalog *c)
{
	size_t at = st_slice_after(s->group->gid, s->after);
	uint32_t table, n = 0;

	if (!st_catalog_has_level(s->node, CL_FEATURE_VALUE_CHECK))
		return UINT32_MAX;
	while (st_slice_each(c, s->group->gid, &at, &table))
		if (table > s->after &&
		    (++n == CL_OBJECTS_MAX ||
			n > s->node->conf.resync_page / TABLE_BYTES))
			return table;
	return UINT32_MAX;
}

static bool
add_round(struct scrub *s, const struct cl_catalog *before)
{
	struct st_node *n = s->node;
	const struct cl_catalog *after;

	for (uint32_t i = 0; i < s->n; i++)
		if (!st_catalog_wait(n, s->askers[i].catalog,
			world_mono_us(n->world) + REACH_US))
			return false;
	after = st_catalog_pin(n, s->arena);
	/* The replicas may have summed different slots or shards. */
	if (st_extent_version(before, s->group->gid) !=
	    st_extent_version(after, s->group->gid))
		return false;
	for (struct asker *k = s->askers; k < s->askers + s->n; k++) {
		ASSERT(k->answered && k->out.index == s->askers->out.index);
		k->sum += sum_of(s, &k->out, before, after);
	}
	if (s->upto == UINT32_MAX && s->askers->out.n_tables == CL_OBJECTS_MAX)
		LOG(n->world, LOG_WARN, "scrub", "tables_skipped",
		    "placement=%u slot=%u hint=\"raise the feature level\"",
		    s->group->gid.placement, s->group->gid.slot);
	return true;
}

/* Sums each replica's digests in rounds, each at a log index of its own. */
static bool
sum_tables(struct scrub *s, const struct cl_catalog *before)
{
	do {
		s->after = s->upto;
		s->upto = end_of_round(s, before);
		if (!align(s) || !add_round(s, before))
			return false;
	} while (s->upto != UINT32_MAX && !mutate("later_tables_skipped"));
	return true;
}

static enum scrubbed
judge(struct scrub *s, uint32_t *different)
{
	struct st_opinion o[CL_COPIES_MAX];
	uint32_t odd;

	for (uint32_t i = 0; i < s->n; i++)
		o[i] = (struct st_opinion){
		    .sum = s->askers[i].sum, .wrong = s->askers[i].wrong};
	odd = st_scrub_judge(o, s->n);
	if (odd && !rebuild_odd(s, o, odd))
		return SCRUB_SKIPPED;
	*different = odd;
	/* Of all copies none is right: there is nothing to mend it from. */
	for (uint32_t i = 0; i < s->n; i++)
		if (o[i].wrong && !o[i].odd) {
			metric_inc(M_NODE_SCRUB_DIFFERENCES);
			++*different;
		}
	return *different ? SCRUB_DIFFERENT : SCRUB_EQUAL;
}

static void
open_scrub(struct scrub *s, struct st_group *g, struct arena *a)
{
	uint32_t self = g->node->id.member;

	memset(s, 0, sizeof *s);
	s->node = g->node;
	s->group = g;
	s->arena = a;
	s->ballot = g->raft->term;
	s->verdicts = g->verdicts;
	cond_init(&s->ended, g->node->world);
	s->askers[s->n++].member = self;
	for (uint32_t i = 0; i < g->raft->n_members; i++)
		if (g->raft->members[i] != self)
			s->askers[s->n++].member = g->raft->members[i];
	for (uint32_t i = 0; i < s->n; i++)
		s->askers[i].scrub = s;
}

/* Returns false if a replica has not been recounted. */
static bool
take_recounts(struct scrub *s, const struct cl_repair *m)
{
	for (struct asker *k = s->askers; k < s->askers + s->n; k++) {
		uint32_t i = 0;

		while (i < m->n_recounts && m->recounts[i].member != k->member)
			i++;
		if (i == m->n_recounts || !m->recounts[i].done)
			return false;
		k->wrong = m->recounts[i].wrong;
	}
	return true;
}

/* For REPAIR CLUSTER: learns which replicas differ from their own digests. A
 * recount reads all rows, so it starts only if every replica is available. */
static bool
find_wrong(struct scrub *s, const struct cl_repair *m)
{
	return ask_all(s, 0, false) &&
	       (m->n_recounts ? take_recounts(s, m) : ask_all(s, 0, true));
}

/* `repair` is NULL for the timer. */
static enum scrubbed
scrub_group(struct st_group *g, struct arena *a, const struct cl_repair *repair,
    uint32_t *different)
{
	struct scrub *s = NEW(a, struct scrub);
	const struct cl_catalog *before = st_catalog_pin(g->node, a);
	enum scrubbed r = SCRUB_SKIPPED;

	*different = 0;
	if (g->state != ST_GROUP_LEADING)
		return r;
	open_scrub(s, g, a);
	if ((!repair || find_wrong(s, repair)) && sum_tables(s, before))
		r = judge(s, different);
	metric_inc(r ? M_NODE_SCRUBS : M_NODE_SCRUBS_SKIPPED);
	return r;
}

/* ---- the timer ---- */

static bool
scrubs_every(const struct st_node *n, uint64_t interval)
{
	return n->state == ST_NODE_SERVING &&
	       n->conf.scrub_interval_us == interval;
}

static bool
pause_until(struct st_node *n, uint64_t until, uint64_t interval)
{
	while (scrubs_every(n, interval) && world_mono_us(n->world) < until)
		cond_wait(&n->wakeup, until);
	return scrubs_every(n, interval);
}

/* Groups may be added while one is scrubbed. */
static struct st_group **
all_groups(struct st_node *n, struct arena *a, size_t *count)
{
	struct st_group **all =
	    NEW_N(a, struct st_group *, map_count(n->groups) + 1);
	size_t at = 0;
	void *v;

	*count = 0;
	while (map_next(n->groups, &at, NULL, &v))
		all[(*count)++] = TAKE(struct st_group, v, ST_GROUP_MAGIC);
	return all;
}

/* Each group that is led here once per interval, spread over it. */
static void
scrub_until_changed(struct st_node *n, uint64_t interval)
{
	uint64_t next = interval ? world_mono_us(n->world) +
				       world_random_below(n->world, interval)
				 : WORLD_FOREVER;

	while (pause_until(n, next, interval)) {
		struct arena *a = arena_new(n->arena, "scrub");
		size_t count;
		struct st_group **all = all_groups(n, a, &count);
		uint64_t step = interval / (count + 1);

		for (size_t i = 0; i < count; i++) {
			struct arena *one = arena_new(a, "scrub group");
			uint32_t different;

			if (all[i]->state == ST_GROUP_LEADING)
				scrub_group(all[i], one, NULL, &different);
			arena_free(one);
			next += step > PAUSE_MIN_US ? step : PAUSE_MIN_US;
			if (!pause_until(n, next, interval))
				break;
		}
		next += step;
		arena_free(a);
	}
}

static void
scrub_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	while (n->state == ST_NODE_SERVING)
		scrub_until_changed(n, n->conf.scrub_interval_us);
	st_background_end(n);
}

void
st_scrub_start(struct st_node *n)
{
	if (n->conf.scrub_interval_us || n->settings)
		st_background(n, "scrub", scrub_fiber, n);
}

/* ---- REPAIR CLUSTER ---- */

/* A group in which copies were found to differ. */
struct mend {
	struct st_group *group;
	uint32_t members[CL_COPIES_MAX];
	uint32_t n;
};

static bool
is_complete(struct st_node *n, struct arena *a, struct st_group *g, uint32_t m)
{
	struct cl_digest_get get = {.placement = g->gid.placement,
	    .slot = g->gid.slot,
	    .epoch = g->gid.epoch};
	struct st_reply_msg reply;
	struct err *e;

	if (m == n->id.member)
		return st_group_complete(g);
	e = st_member_call(n, a, m, CL_MSG_DIGEST_GET, &get,
	    world_mono_us(n->world) + CALL_US, &reply);
	return !e && reply.kind == CL_MSG_DIGESTS &&
	       !((const struct cl_digests *)reply.msg)->reason;
}

static void
wait_mended(struct st_node *n, struct mend *m, uint64_t deadline_us)
{
	for (uint32_t i = 0; i < m->n; i++) {
		bool done = false;

		while (!done && n->state == ST_NODE_SERVING &&
		       world_mono_us(n->world) < deadline_us) {
			struct arena *a = arena_new(n->arena, "mended");

			done = is_complete(n, a, m->group, m->members[i]);
			arena_free(a);
			if (!done)
				fiber_sleep(n->world,
				    world_mono_us(n->world) + POLL_US);
		}
	}
}

/* A rebuild after a Split entry omits the slots that have left, and the gateway
 * learns of their new group from the catalog version of the reply. Returns
 * false if the catalog does not get the group's last split in time. */
static bool
await_split(struct st_group *g, uint64_t deadline_us)
{
	for (;;) {
		const struct cl_catalog *c = g->node->catalog.snap;
		const struct cl_placement *p =
		    cl_catalog_placement(c, g->gid.placement);

		if (!p || !p->ranged || g->owned.groups <= cl_hash_groups(p))
			return true;
		CODE_PROBE("repair_awaits_split", true);
		if (!st_catalog_wait(
			g->node, cl_catalog_version(c) + 1, deadline_us))
			return false;
	}
}

static void
report_as_skipped(struct cl_repaired *out, struct st_gid gid)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < out->n_groups; i++)
		if (out->groups[i].placement != gid.placement ||
		    out->groups[i].slot != gid.slot)
			out->groups[n++] = out->groups[i];
	out->n_groups = n;
}

struct repair {
	struct st_node *node;
	struct arena *arena;
	const struct cl_repair *m;
	struct mend *mends;
	uint32_t n_mends;
	struct cl_repaired *out;
};

static void
repair_group(struct repair *r, struct st_group *g)
{
	struct arena *a = arena_new(r->arena, "repair group");
	struct st_resync was = g->resync;
	uint32_t different;
	enum scrubbed s = scrub_group(g, a, r->m, &different);
	struct mend *m;

	arena_free(a);
	if (s != SCRUB_SKIPPED)
		r->out->groups[r->out->n_groups++] =
		    (struct cl_group_at){g->gid.placement, g->gid.slot,
			g->gid.epoch, g->node->id.member};
	if (!different)
		return;
	r->out->different += different;
	r->out->rows -= was.rows;
	r->out->bytes -= was.bytes;
	m = &r->mends[r->n_mends++];
	m->group = g;
	m->n = g->raft->n_members;
	memcpy(m->members, g->raft->members, m->n * sizeof *m->members);
}

static struct st_group *
group_to_repair(struct st_node *n, const struct cl_group_at *at,
    uint64_t catalog, uint64_t deadline_us)
{
	struct st_gid gid = {at->placement, at->slot, at->epoch};
	struct st_refusal why;

	return st_group_lead(n, gid, catalog, deadline_us, &why);
}

struct err *
st_repair_serve(struct st_node *n, struct arena *a, const struct cl_repair *m,
    uint64_t catalog, uint64_t deadline_us, struct cl_repaired *out)
{
	struct repair r = {.node = n, .arena = a, .m = m, .out = out};
	size_t count = m->n_groups;
	struct st_group **all = NULL;

	memset(out, 0, sizeof *out);
	/* The reply must arrive in time. The gateway then asks for the rest. */
	deadline_us = deadline_us / 2 + world_mono_us(n->world) / 2;
	/* The sender takes a group's rows from its own catalog. */
	if (m->n_recounts && !st_catalog_wait(n, catalog, deadline_us))
		return NULL;
	if (!count)
		all = all_groups(n, a, &count);
	if (count > CL_OBJECTS_MAX)
		count = CL_OBJECTS_MAX;
	out->groups = NEW_N(a, struct cl_group_at, count + 1);
	r.mends = NEW_N(a, struct mend, count + 1);
	for (size_t i = 0; i < count; i++) {
		struct st_group *g = all ? all[i]
					 : group_to_repair(n, &m->groups[i],
					       catalog, deadline_us);

		if (n->state != ST_NODE_SERVING ||
		    world_mono_us(n->world) >= deadline_us)
			break;
		if (g && g->state == ST_GROUP_LEADING)
			repair_group(&r, g);
	}
	for (uint32_t i = 0; i < r.n_mends; i++) {
		struct st_group *g = r.mends[i].group;

		wait_mended(n, &r.mends[i], deadline_us);
		if (!await_split(g, deadline_us))
			report_as_skipped(out, g->gid);
		out->rows += g->resync.rows;
		out->bytes += g->resync.bytes;
	}
	return NULL;
}
