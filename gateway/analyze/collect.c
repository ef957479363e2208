/* One analysis: samples a table or a partition tree, and stores the statistics.
 * Each leaf is sampled once, and its sample is merged into those above it. */
#include "gateway/analyze/analyze_int.h"

#include <math.h>

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/oid.h"
#include "cluster/shape.h"
#include "expr/sample/sample.h"
#include "gateway/analyze/sample_keys.h"
#include "gateway/kv/first_row.h"
#include "gateway/kv/source.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/stats.h"

#define SAMPLE_BYTES (16u << 20)
#define ANALYSES_MAX 2u /* with full samples, at one worker at a time */
/* The smallest sample for a partition's own statistics. */
#define LEAF_ROWS  3000u
#define USUAL_ROWS 30000.0 /* a smaller sample takes less work */
#define PLAN_ROWS  10000u
#define BLOCKS     8192u /* of one request */
#define BLOCKS_MIN 64u
#define ROUNDS     4u
/* Finding a block costs about as much as walking so many rows. */
#define ROWS_PER_BLOCK 128u
/* In a time series, each seek decodes a chunk. */
#define SERIES_SEEK_COST 32u
#define REPLY_US         20000000u
#define BARRIER_US       2000000u
#define PLAN_BARRIER_US  500000u
#define FOLLOWERS_US     100000u
#define BREATHE_ROWS     1024u
#define RESTARTS_MAX     16u /* of samples, after shards have moved */

struct collecting {
	struct gw_stmt stmt; /* a copy, with the job's catalog */
	struct gw_analyze *job;
	enum gw_occasion occasion;
	const struct cl_table *root;
	double rows; /* estimated, of all leaves */
	bool no_barrier;
	unsigned restarts;
};

uint64_t
gw_sum_leaves(const struct cl_catalog *c, const struct cl_table *t,
    uint64_t (*count)(const void *arg, const struct cl_table *leaf),
    const void *arg)
{
	const struct cl_table *child;
	uint64_t sum = 0;

	if (!t->partitioning.strategy)
		return count(arg, t);
	for (size_t at = 0;
	     (child = cl_partition_each(c, cl_table_oid(t), &at));)
		sum += gw_sum_leaves(c, child, count, arg);
	return sum;
}

static uint64_t
leaf_rows(const void *arg, const struct cl_table *t)
{
	struct gw_stmt *const *s = arg;

	return cl_id_is_temp(t->id) ? 0 : gw_stats_rows(*s, t);
}

uint64_t
gw_committed_rows(struct gw_stmt *s, const struct cl_table *t)
{
	return gw_sum_leaves(s->catalog, t, leaf_rows, &s);
}

/* The scan waits at every group, and also finds the leaders. */
static bool
scan_groups(struct gw_stmt s, const struct cl_table *t,
    enum cl_consistency consistency, uint64_t wait_us)
{
	s.consistency = consistency;
	s.snapshot = NULL;
	gw_stmt_end_by(&s, gw_plan_deadline(&s, wait_us));
	return gw_scan_first_row(s, t) != GW_ROW_UNKNOWN;
}

static bool
all_nodes_answer(const struct gw_worker *w)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		struct gw_peer *p = gw_peers_member(w->peers, c, o->id);

		if (!p || gw_peer_lost(p, CL_MSG_SCAN) ||
		    gw_peer_latency(p)->overdue)
			return false;
	}
	return true;
}

/* A commit can be acknowledged before its rows are applied. Row counts are a
 * mean over all replicas, so followers get a moment too. */
static bool
await_commits(struct gw_stmt s, const struct cl_table *t, uint64_t wait_us)
{
	if (!scan_groups(s, t, CL_QUORUM, wait_us))
		return false;
	if (all_nodes_answer(s.worker))
		(void)scan_groups(s, t, CL_ALL, FOLLOWERS_US);
	return true;
}

uint64_t
gw_rows_for_plan(struct gw_stmt *s, const struct cl_table *t)
{
	if (gw_stats_is_outrun(s->worker->stats, t->id) && !s->within &&
	    s->consistency != CL_ONE && !t->partitioning.strategy) {
		if (gw_shards_respond(s, t, GW_NEED_QUORUM))
			(void)await_commits(*s, t, BARRIER_US);
		gw_stmt_progress(s);
	}
	return gw_stats_rows(s, t);
}

static uint64_t
recount(const void *arg, const struct cl_table *t)
{
	struct collecting *x = *(struct collecting *const *)arg;

	x->no_barrier =
	    x->no_barrier ||
	    !await_commits(x->stmt, t,
		x->occasion == GW_FOR_PLAN ? PLAN_BARRIER_US : BARRIER_US);
	gw_stats_expire(x->stmt.worker->stats, t->id);
	gw_stmt_progress(&x->stmt);
	return gw_committed_rows(&x->stmt, t);
}

/* ---- the rows at the nodes ---- */

static struct err *
unreached(struct collecting *x, struct arena *a, const char *why)
{
	TRY(gw_stmt_breathe(&x->stmt, a));
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW, "%s", why);
}

/* Returns the group's leader, or else another replica that answers; or 0. */
static uint32_t
choose_member(
    const struct gw_store *st, const struct cl_placement *p, uint16_t slot)
{
	uint32_t chosen = 0;
	struct gw_route r;

	if (!gw_route_slot(st->catalog, p->id, slot, &r))
		return 0;
	for (uint32_t i = 0; i < st->n_nodes; i++) {
		uint32_t member = st->nodes[i].member;

		if (!st->nodes[i].heads)
			continue;
		if (member == gw_leaders_find(st->worker->leaders, &r))
			return member;
		if (!chosen && cl_placement_counts(p, slot, member))
			chosen = member;
	}
	return chosen;
}

/* Takes all pages or rounds from one node. */
static struct err *
ask_member(struct collecting *x, struct arena *a, struct gw_peer *peer,
    struct cl_sample_get m, struct ex_row_sample *sample)
{
	struct gw_call_opts o = {CL_MSG_SAMPLE_GET, &m, CL_MSG_SAMPLE,
	    .arena = arena_new(a, "page")};
	struct buf resume;

	buf_init(&resume, a);
	do {
		const struct cl_sample *in;
		const char *why;
		void *reply;

		TRY(gw_stmt_breathe(&x->stmt, a));
		o.deadline_us = world_mono_us(x->stmt.worker->world) + REPLY_US;
		if (o.deadline_us > x->stmt.deadline_us)
			o.deadline_us = x->stmt.deadline_us;
		m.threshold = sample->threshold;
		if (gw_call(peer, &o, &reply, &why) != GW_OK)
			return unreached(x, a, why);
		in = reply;
		ex_sample_merge(sample, in);
		sample->total += !m.blocks ? in->visited
				 : m.round ? 0
					   : in->stored;
		buf_set(&resume, in->resume);
		m.resume = buf_view(&resume);
		arena_reset(o.arena);
	} while (m.blocks ? ++m.round < m.rounds : m.resume.len > 0);
	return NULL;
}

/* The work for the whole tree is bounded; a request gets its share of it. */
static void
plan_blocks(const struct collecting *x, const struct cl_table *t, double rows,
    double part, struct cl_sample_get *m)
{
	double effort =
	    fmin(1, sql_analyze_rows(&x->job->how, x->root) / USUAL_ROWS);
	double blocks = fmax(
	    BLOCKS_MIN, BLOCKS * effort * fmin(1, rows / fmax(1, x->rows)));

	m->rounds = x->occasion == GW_FOR_PLAN ? 1 : ROUNDS;
	if (rows <= blocks * m->rounds * ROWS_PER_BLOCK)
		return;
	blocks *= part / (t->series.window_us ? SERIES_SEEK_COST : 1);
	m->blocks = (uint32_t)fmax(BLOCKS_MIN, blocks);
}

/* Divides a table's shards or slots into requests. */
struct dividing {
	const struct cl_placement *placement;
	uint32_t *members;         /* the node to ask for each group, or 0 */
	struct cl_shard_walk walk; /* of an ordered table */
	uint32_t group;            /* the next one of a hashed table */
};

/* Each fills in a member's next request, and returns the number of its shards.
 */
static uint32_t
add_slots(struct dividing *d, uint32_t member, struct cl_sample_get *m)
{
	const struct cl_placement *p = d->placement;

	for (; d->group < p->n_slots; d->group++)
		if (d->members[d->group] == member)
			m->slots[m->n_slots++] = (struct cl_slot_ref){
			    cl_range_id(p, (uint16_t)d->group),
			    p->slots[d->group].epoch};
	return m->n_slots;
}

static uint32_t
add_shards(struct dividing *d, uint32_t member, struct cl_sample_get *m)
{
	const struct cl_placement *p = d->placement;
	struct cl_shard_run run;
	uint32_t shards = 0;
	size_t bytes = 0;

	while (m->n_shards < CL_RANGES_MAX && bytes < CL_SHARD_REFS_BYTES &&
	       cl_shard_walk_next(&d->walk, UINT32_MAX, &run)) {
		if (run.group >= p->n_slots || d->members[run.group] != member)
			continue;
		m->shards[m->n_shards++] = (struct cl_shard_ref){
		    (uint16_t)m->n_slots, run.keys.start, run.keys.end};
		m->slots[m->n_slots++] =
		    (struct cl_slot_ref){run.group, p->slots[run.group].epoch};
		bytes += run.keys.start.len + run.keys.end.len;
		shards += run.n_shards;
	}
	return shards;
}

static struct err *
sample_member(struct collecting *x, struct arena *a, const struct gw_store *st,
    struct dividing d, uint32_t member, struct ex_row_sample *sample)
{
	const struct cl_table *t = sample->table;
	double rows = (double)gw_committed_rows(&x->stmt, t);
	uint32_t room = t->ordered && st->owners.n > CL_RANGES_MAX
			    ? CL_RANGES_MAX
			    : st->owners.n;
	const struct cl_sample_get empty = {.table = t->id,
	    .slots = NEW_N(a, struct cl_slot_ref, room),
	    .shards = NEW_N(a, struct cl_shard_ref, room)};

	for (;;) {
		struct cl_sample_get m = empty;
		uint32_t n =
		    (t->ordered ? add_shards : add_slots)(&d, member, &m);

		if (!n)
			return NULL;
		plan_blocks(x, t, rows, (double)n / st->owners.n, &m);
		sample->partial |= m.blocks > 0;
		TRY(ask_member(x, a,
		    gw_peers_member(st->worker->peers, st->catalog, member), m,
		    sample));
	}
}

/* Whether a request may have failed only because shards have moved. */
static bool
is_outdated(struct collecting *x, const struct gw_store *st)
{
	struct gw_catalog *now = st->worker->catalog;

	return st->tables[0]->ordered && x->restarts++ < RESTARTS_MAX &&
	       gw_catalog_confirm(
		   now, gw_plan_deadline(&x->stmt, PLAN_BARRIER_US)) &&
	       gw_catalog_version(now) != cl_catalog_version(st->catalog);
}

/* After a node's failure *again is set, and the node may be marked as silent.
 */
static struct err *
sample_nodes(struct collecting *x, struct arena *a, struct gw_store *st,
    struct ex_row_sample *sample, bool *again)
{
	const struct cl_placement *p = gw_store_placement(st);
	uint32_t n = p ? p->n_slots : 0;
	struct dividing d = {p, NEW_N(a, uint32_t, n + 1),
	    .walk.shards = cl_shards_of(st->catalog, sample->table->id)};

	for (uint32_t slot = 0; slot < n; slot++) {
		if (!st->shares[slot])
			continue;
		d.members[slot] = choose_member(st, p, (uint16_t)slot);
		if (!d.members[slot])
			return unreached(
			    x, a, "no replica of a shard is available");
	}
	for (uint32_t i = 0; p && i < st->n_nodes; i++) {
		struct err *e =
		    sample_member(x, a, st, d, st->nodes[i].member, sample);

		if (!e)
			continue;
		*again = err_is(e, ERRCODE_CANNOT_CONNECT_NOW);
		if (!*again || !is_outdated(x, st))
			st->nodes[i].heads = NULL;
		return e;
	}
	return NULL;
}

/* Replaces the stored rows that the session has changed. Its own rows of a time
 * series are chunks, and are left out. */
static struct err *
add_own_rows(
    struct collecting *x, struct arena *a, struct ex_row_sample *sample)
{
	const struct gw_own_rows *own = x->job->own;
	const struct cl_table *t = sample->table;
	struct cl_row row = {STR_NONE, STR_NONE};
	uint32_t kept = 0;

	if (!own || t->series.window_us || !own->count(own, t->id))
		return NULL;
	for (uint32_t i = 0; i < sample->n; i++)
		if (!own->replaces(own, t->id, sample->rows[i].row.key))
			sample->rows[kept++] = sample->rows[i];
	if (kept < sample->n) {
		sample->total = sample->total * kept / sample->n;
		sample->n = kept;
		sample->partial = true;
	}
	for (uint64_t i = 1; own->next(own, t->id, &row); i++) {
		ex_sample_visit(sample, row.key, row.value, 1);
		if (i % BREATHE_ROWS == 0)
			TRY(gw_stmt_breathe(&x->stmt, a));
	}
	return NULL;
}

/* ---- the results ---- */

static struct err *
breathe(void *arg, struct arena *a)
{
	struct gw_stmt *s = arg;

	if (s->worker->stopping)
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to shutdown");
	return gw_stmt_breathe(s, a);
}

/* The version is the time at which sampling began, so that of two concurrent
 * analyses the one with the newer rows wins. */
static void
advance_head(struct collecting *x, struct cl_analysis *head)
{
	struct world *w = x->stmt.worker->world;
	uint64_t now = world_wall_us(w);

	head->version = now > head->version
			    ? now
			    : head->version + 1 + world_random_below(w, 1000);
	head->changes = 0;
	if (x->occasion == GW_BY_COMMAND) {
		head->manual_us = now;
		head->manual_count++;
	} else {
		head->automatic_us = now;
		head->automatic_count++;
	}
}

/* Stores the statistics under st->newest. */
static struct err *
publish(
    struct collecting *x, struct arena *a, struct gw_store *st, struct str body)
{
	struct gw_analyzer *z = gw_analyzer_of(x->stmt.worker);
	const uint32_t table = st->newest->table;

	gw_cache_put(z, st->newest, body);
	if (!gw_store_put(st, a, body))
		return unreached(x, a, "no node could store the statistics");
	/* Followers may have been behind when the rows were counted. */
	gw_stats_expire(z->worker->stats, table);
	if (z->n_news == CL_OBJECTS_MAX)
		gw_analyze_announce(z->worker);
	if (z->n_news < CL_OBJECTS_MAX)
		z->news[z->n_news++].id = table;
	return NULL;
}

struct err *
gw_store_import(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct str body, uint64_t rows)
{
	struct collecting x = {*s, NULL, GW_BY_COMMAND, .root = t};
	struct gw_store *st = gw_store_survey(s, a, &t, 1);
	struct cl_analysis before;

	if (!st)
		return unreached(&x, a, "no node answers");
	before = *st->newest;
	advance_head(&x, st->newest);
	st->newest->manual_us = before.manual_us;
	st->newest->manual_count = before.manual_count;
	st->newest->rows = rows;
	TRY(publish(&x, a, st, body));
	gw_analyze_announce(s->worker);
	return NULL;
}

static struct err *
finish(struct collecting *x, struct arena *a, struct gw_store *st,
    struct ex_row_sample *sample)
{
	const struct cl_table *t = sample->table;
	struct sql_analyze how = x->job->how;
	struct str body;

	how.check = breathe;
	how.arg = &x->stmt;
	if (how.n_columns)
		how.previous = gw_statistics_newest(&x->stmt, a, t);
	TRY(sql_analyze(a, &how, sample, &body));
	metric_inc(M_GW_ANALYSES);
	if (x->occasion == GW_BY_COMMAND)
		gw_own_supersede(&x->stmt, t);
	x->job->rows = sample->total;
	x->job->sampled = sample->n;
	if (!st || (x->job->uncommitted && !mutate("own_statistics_shared"))) {
		gw_own_put(&x->stmt, t, x->job, x->occasion, body);
		return NULL;
	}
	/* The counts of a time series include replaced and expired samples. */
	st->newest->rows = t->series.window_us ? gw_committed_rows(&x->stmt, t)
					       : sample->total;
	st->newest->provisional |=
	    x->occasion == GW_FOR_PLAN && sample->n < sample->total;
	return publish(x, a, st, body);
}

/* ---- the tree ---- */

static uint64_t
threshold_for(double wanted, double rows)
{
	return wanted >= rows ? UINT64_MAX : (uint64_t)(wanted / rows * 0x1p64);
}

/* A partition is sampled at the rate of its parent, or at a higher one if it
 * gets statistics of its own. */
static struct ex_row_sample *
new_sample(struct collecting *x, struct arena *a, const struct cl_table *t,
    const struct ex_row_sample *parent)
{
	uint32_t wanted = sql_analyze_rows(&x->job->how, x->root);
	double rows = (double)gw_committed_rows(&x->stmt, t);
	struct ex_row_sample *sample;
	uint64_t threshold;

	if (x->occasion == GW_FOR_PLAN && wanted > PLAN_ROWS)
		wanted = PLAN_ROWS;
	threshold = parent ? parent->threshold : threshold_for(wanted, rows);
	if (parent && x->job->partitions &&
	    threshold < threshold_for(LEAF_ROWS, rows))
		threshold = threshold_for(LEAF_ROWS, rows);
	sample = ex_sample_new(
	    a, x->stmt.catalog, t, wanted + wanted / 4, SAMPLE_BYTES);
	ex_sample_lower(sample, threshold);
	return sample;
}

static struct err *analyze_table(struct collecting *x, struct arena *a,
    const struct cl_table *t, struct ex_row_sample *parent);

static struct err *
sample_partitions(
    struct collecting *x, struct arena *a, struct ex_row_sample *sample)
{
	struct arena *scratch = arena_new(a, "partition");
	uint32_t oid = cl_table_oid(sample->table);
	const struct cl_table *child;

	for (size_t at = 0;
	     (child = cl_partition_each(x->stmt.catalog, oid, &at));) {
		TRY(analyze_table(x, scratch, child, sample));
		arena_reset(scratch);
	}
	return NULL;
}

static struct err *
analyze_table(struct collecting *x, struct arena *a, const struct cl_table *t,
    struct ex_row_sample *parent)
{
	struct arena *rows = arena_new(a, "sampling");
	struct ex_row_sample *sample = NULL;
	struct gw_store *st = NULL;
	struct err *e = NULL;

	if (!cl_id_is_temp(t->id)) {
		st = gw_store_survey(&x->stmt, a, &t, 1);
		if (!st)
			return unreached(x, a, "no node answers");
		/* The columns that ANALYZE does not list stay due. */
		st->newest->provisional =
		    x->job->how.n_columns &&
		    (st->newest->provisional ||
			gw_analysis_is_due(
			    t, st->newest, gw_committed_rows(&x->stmt, t)));
		advance_head(x, st->newest);
	}
	for (bool again = true; again;) {
		again = false;
		arena_reset(rows);
		sample = new_sample(x, rows, t, parent);
		if (st)
			gw_store_refresh(st, a);
		if (t->partitioning.strategy)
			e = sample_partitions(x, rows, sample);
		else if (st)
			e = sample_nodes(x, rows, st, sample, &again);
	}
	TRY(e);
	TRY(add_own_rows(x, a, sample));
	if (parent)
		ex_sample_add_partition(parent, sample);
	return !parent || x->job->partitions ? finish(x, a, st, sample) : NULL;
}

struct err *
gw_sample_keys(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct str **keys, uint32_t *n)
{
	struct gw_analyze job = {
	    .how = {.catalog = s->catalog, .target = SQL_DEFAULT_TARGET}};
	struct collecting x = {
	    *s, &job, GW_FOR_PLAN, t, .rows = (double)gw_committed_rows(s, t)};
	struct gw_store *st = gw_store_survey(&x.stmt, a, &t, 1);
	struct ex_row_sample *sample;
	bool again = false;

	if (!st)
		return unreached(&x, a, "no node answers");
	sample = new_sample(&x, a, t, NULL);
	TRY(sample_nodes(&x, a, st, sample, &again));
	*keys = NEW_N(a, struct str, sample->n + 1);
	for (*n = 0; *n < sample->n; ++*n)
		(*keys)[*n] = sample->rows[*n].row.key;
	return NULL;
}

struct err *
gw_collect(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct gw_analyze *job, enum gw_occasion occasion)
{
	struct collecting x = {*s, job, occasion, t,
	    .no_barrier = cl_id_is_temp(t->id) ||
			  occasion == GW_IN_BACKGROUND ||
			  (occasion == GW_FOR_PLAN &&
			      (s->consistency == CL_ONE ||
				  !gw_shards_respond(s, t, GW_NEED_QUORUM)))};
	struct gw_analyzer *z = gw_analyzer_of(s->worker);
	struct arena *work;
	struct err *e;

	x.stmt.catalog = job->how.catalog;
	while (occasion != GW_FOR_PLAN && z->analyses >= ANALYSES_MAX) {
		/* After COMMIT, only the fiber shows a cancel. */
		if (cond_wait(&z->changed, s->end_us) == WAKE_CANCEL)
			return unreached(&x, a, "the wait was canceled");
		TRY(breathe(s, a));
	}
	z->analyses++;
	work = arena_new(z->arena, "analyze");
	x.rows = (double)gw_sum_leaves(
	    x.stmt.catalog, t, recount, &(struct collecting *){&x});
	e = analyze_table(&x, work, t, NULL);
	e = e ? err_copy(a, e) : NULL;
	arena_free(work);
	z->analyses--;
	cond_broadcast(&z->changed);
	gw_stmt_progress(s);
	return e;
}
