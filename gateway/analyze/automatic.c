/* Keeps a worker's statistics current. A *check* compares the cache with the
 * nodes, and analyzes the table if it has changed enough. Checks run in fibers
 * without a session. A statement waits for one only if its statistics are
 * missing or far off; all others happen in the background. */
#include "gateway/analyze/analyze_int.h"

#include <math.h>

#include "base/log.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/view.h"

/* The defaults of autovacuum_analyze_threshold and _scale_factor. */
#define THRESHOLD    50u
#define SCALE_FACTOR 0.1
/* Writes that make a statement wait, if they are also half of the rows. */
#define URGENT_WRITES 1000u
#define PROBE_US      500000u /* between the probes of a waiting statement */
#define SURVEY_US     50000u  /* of a table with an unavailable shard */
#define CHECKS_MAX    4u      /* that statements wait for, at a time */
#define RECHECK_US    10000000u
#define NAP_US        5000000u
#define INTERVAL_US   15000000u /* between background analyses of a table */
/* A pause after an analysis is so many times as long as the analysis. */
#define REST_FACTOR   50u
#define REST_MAX_US   300000000u
#define CLAIM_US      30000000u
#define CLAIM_POLL_US 20000u
#define CLAIM_POLLS   100u
#define LETTER_US     1000000u
#define RECOUNT_US    5000u
#define LOADING_US    250000u /* that a statement waits beside a load */

struct check {
	struct gw_analyzer *z;
	struct arena *arena;
	uint32_t table;
	bool urgent;      /* a statement waits */
	bool stale_ok;    /* that statement needs no quorum */
	uint64_t rest_us; /* out: the pause that its analysis calls for */
};

enum verdict { FRESH, DUE, FAR_OFF };

static void enqueue(void *analyzer, uint32_t table);

static uint64_t
now_us(const struct gw_analyzer *z)
{
	return world_mono_us(z->worker->world);
}

bool
gw_analyzes_automatically(const struct cl_table *t)
{
	return sql_storage_number(t->options, "autovacuum_enabled", 1) != 0;
}

struct gw_stmt *
gw_analyzer_stmt(struct gw_worker *w, struct arena *a)
{
	struct cl_catalog *c = gw_catalog_retain(gw_view_now(w->view, w), a);
	struct gw_stmt *s = NEW(a, struct gw_stmt);
	struct gw_ops *ops = NEW(a, struct gw_ops);

	gw_ops_init(ops, w);
	gw_stmt_begin(s, w, ops, c, 0);
	s->cancel = &w->stopping;
	return s;
}

/* ---- letters ---- */

void
gw_analyze_announce(struct gw_worker *w)
{
	struct gw_analyzer *z = gw_analyzer_of(w);
	struct cl_analyzed m = {.n_tables = z->n_news};
	struct arena *a;

	z->n_news = 0;
	if (!m.n_tables || !w->relay || w->stopping ||
	    cl_catalog_is_mirror(gw_worker_catalog(w)))
		return;
	a = arena_new(z->arena, "letter");
	m.tables = arena_dup(a, z->news, m.n_tables * sizeof *z->news);
	/* A worker that misses it finds out by its next background check. */
	(void)gw_relay_send(w->relay, a,
	    &(struct gw_letter){.kind = CL_MSG_ANALYZED,
		.msg = &m,
		.deadline_us = now_us(z) + LETTER_US});
	arena_free(a);
}

void
gw_analyze_receive(struct gw_worker *w, const struct cl_analyzed *m)
{
	for (uint32_t i = 0; w->analyzer && i < m->n_tables; i++) {
		struct gw_cached *e =
		    gw_cache_find(w->analyzer, m->tables[i].id, false);

		gw_stats_expire(w->stats, m->tables[i].id);
		if (e)
			e->current = false;
	}
}

/* ---- checks ---- */

static uint64_t
leaf_is_enabled(const void *arg, const struct cl_table *t)
{
	(void)arg;
	return gw_analyzes_automatically(t);
}

static uint64_t
leaf_writes(const void *arg, const struct cl_table *t)
{
	return gw_stats_written(arg, t->id);
}

static uint64_t
leaf_has_other_loader(const void *arg, const struct cl_table *t)
{
	return gw_stats_has_other_loader(arg, t->id);
}

static bool
has_outgrown(uint64_t rows, uint64_t before)
{
	return rows > 2 * before + THRESHOLD;
}

/* Small tables of counters are left to the background. */
static bool
is_rewritten(const struct cl_table *t, uint64_t writes, uint64_t rows)
{
	return writes >= URGENT_WRITES && writes > rows / 2 &&
	       (rows >= URGENT_WRITES || t->partitioning.strategy);
}

/* Whether the statistics are unreadable or describe a changed column, or a new
 * index needs more than the statistics of its column. */
static bool
is_incomplete(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, const struct gw_held *held)
{
	const struct sql_statistics *s = held->statistics;
	const struct cl_index *x;

	if (!s || sql_statistics_fit(a, s, c, t) != s)
		return true;
	for (size_t at = 0; s->sampled && (x = cl_index_each(c, t->id, &at));)
		if (x->state == CL_INDEX_PUBLIC &&
		    (x->n_inputs || x->inverted || x->n_columns > 1) &&
		    !sql_statistics_index(s, x->id))
			return true;
	return false;
}

/* A node forgets its count of changes when it restarts, so the row count is
 * compared too. */
bool
gw_analysis_is_due(
    const struct cl_table *t, const struct cl_analysis *head, uint64_t rows)
{
	double limit = sql_storage_number(t->options,
			   "autovacuum_analyze_threshold", THRESHOLD) +
		       sql_storage_number(t->options,
			   "autovacuum_analyze_scale_factor", SCALE_FACTOR) *
			   (double)head->rows;

	return fmax((double)head->changes,
		   fabs((double)rows - (double)head->rows)) > limit;
}

static enum verdict
judge(struct check *k, struct gw_stmt *s, const struct cl_table *t,
    const struct cl_analysis *head)
{
	const struct gw_cached *e;
	uint64_t rows;

	if (!gw_analyzes_automatically(t) ||
	    !gw_sum_leaves(s->catalog, t, leaf_is_enabled, NULL))
		return FRESH;
	rows = k->urgent && t->partitioning.strategy && head->rows
		   ? head->rows
		   : gw_committed_rows(s, t);
	e = gw_cache_find(k->z, t->id, true);
	if (!gw_analysis_is_due(t, head, rows))
		return head->provisional ||
			       (e->held && is_incomplete(k->arena, s->catalog,
					       t, e->held))
			   ? DUE
			   : FRESH;
	return !head->version || has_outgrown(rows, head->rows) ||
		       (is_rewritten(t, head->changes, head->rows) &&
			   now_us(k->z) >= e->rest_until_us)
		   ? FAR_OFF
		   : DUE;
}

/* Updates the cache, and the nodes that have missed the newest version. */
static struct gw_store *
reconcile(struct check *k, struct gw_stmt *s, const struct cl_table *t)
{
	struct gw_store *st = gw_store_survey(s, k->arena, &t, 1);
	const struct gw_cached *e = gw_cache_find(k->z, t->id, true);
	struct str body = STR_NONE;

	if (st && st->newest->version > e->version)
		body = gw_store_fetch(st, k->arena);
	else if (st && e->held && st->newest->version == e->version &&
		 !k->urgent)
		body = arena_str(k->arena, e->held->body);
	if (body.len) {
		gw_cache_put(k->z, st->newest, body);
		(void)gw_store_put(st, k->arena, body);
	}
	return st;
}

static void
analyze(struct check *k, struct gw_stmt *s, const struct cl_table *t)
{
	struct gw_analyze job = {
	    .how = {.catalog = s->catalog, .target = SQL_DEFAULT_TARGET}};
	uint64_t begun_us = now_us(k->z), took_us;
	struct err *e = gw_collect(
	    s, k->arena, t, &job, k->urgent ? GW_FOR_PLAN : GW_IN_BACKGROUND);

	took_us = now_us(k->z) - begun_us;
	k->rest_us = took_us < REST_MAX_US / REST_FACTOR ? took_us * REST_FACTOR
							 : REST_MAX_US;
	LOG(s->worker->world, LOG_TRACE, "analyze", e ? "failed" : "done",
	    "table=%u ms=%u message=\"%s\"", t->id, (unsigned)(took_us / 1000),
	    e ? e->message : "");
	if (k->urgent && job.sampled < job.rows)
		enqueue(k->z, t->id);
}

static void
run_check(struct check *k)
{
	struct world *w = k->z->worker->world;
	struct gw_stmt *s = gw_analyzer_stmt(k->z->worker, k->arena);
	const struct cl_object *o = cl_find(s->catalog, CL_TABLE, k->table);

	if (!o || o->unnamed)
		return;
	s->consistency = k->stale_ok ? CL_ONE : CL_QUORUM;
	if (k->urgent && !gw_shards_respond(s, &o->u.table, GW_NEED_REPLICA)) {
		/* The other nodes may have statistics. */
		gw_stmt_end_by(s, now_us(k->z) + SURVEY_US);
		(void)reconcile(k, s, &o->u.table);
		enqueue(k->z, k->table);
		return;
	}
	for (uint32_t polls = 0; !s->worker->stopping; polls++) {
		struct gw_store *st = reconcile(k, s, &o->u.table);
		enum verdict v =
		    st ? judge(k, s, &o->u.table, st->newest) : FRESH;

		if (v == FRESH)
			return;
		if (k->urgent ? v == DUE
			      : world_wall_us(w) - st->newest->automatic_us <
				    INTERVAL_US) {
			enqueue(k->z, k->table);
			return;
		}
		/* The worker that has the claim may have stopped. */
		if (gw_store_claim(st, k->arena, CLAIM_US) ||
		    polls == CLAIM_POLLS) {
			analyze(k, s, &o->u.table);
			return;
		}
		if (!k->urgent) {
			enqueue(k->z, k->table);
			return;
		}
		(void)fiber_sleep(w, now_us(k->z) + CLAIM_POLL_US);
	}
}

/* ---- in the background ---- */

/* Checks the tables that are queued now. */
static void
check_queue(struct gw_analyzer *z)
{
	struct list batch, *l;
	uint64_t rest_us = 0;

	list_init(&batch);
	while ((l = list_pop(&z->queue)))
		list_push(&batch, l);
	while ((l = list_pop(&batch))) {
		struct gw_cached *e = LIST_ENTRY(l, struct gw_cached, queue);
		struct check k = {
		    z, arena_new(z->arena, "check"), .table = e->table};

		e->checked_us = now_us(z);
		run_check(&k);
		arena_free(k.arena);
		rest_us += k.rest_us;
		if (rest_us < NAP_US && !list_empty(&batch))
			continue;
		gw_analyze_announce(z->worker);
		(void)fiber_sleep(z->worker->world, now_us(z) + rest_us);
		rest_us = 0;
	}
}

static void
background_fiber(void *arg)
{
	struct gw_analyzer *z = arg;

	while (!list_empty(&z->queue) &&
	       fiber_sleep(z->worker->world, now_us(z) + NAP_US) != WAKE_CANCEL)
		check_queue(z);
	z->background = NULL;
}

static void
enqueue(void *analyzer, uint32_t table)
{
	struct gw_analyzer *z = analyzer;
	struct gw_cached *e;

	if (z->worker->stopping ||
	    gw_level(z->worker) < CL_FEATURE_STATISTICS ||
	    !cl_find(gw_worker_catalog(z->worker), CL_TABLE, table))
		return;
	e = gw_cache_find(z, table, true);
	if (!list_linked(&e->queue))
		list_push(&z->queue, &e->queue);
	if (!z->background)
		z->background = fiber_spawn(z->worker->world, "analyze",
		    FIBER_STACK_GATEWAY, background_fiber, z);
}

static void
stop(struct gw_analyzer *z)
{
	if (z->background)
		fiber_cancel(z->background);
}

struct gw_analyzer *
gw_analyzer_of(struct gw_worker *w)
{
	struct gw_analyzer *z = w->analyzer;
	struct arena *a;

	if (z)
		return z;
	a = arena_new(w->world->arena, "analyzer");
	z = w->analyzer = NEW(a, struct gw_analyzer);
	z->worker = w;
	z->arena = a;
	gw_cache_init(z);
	list_init(&z->queue);
	cond_init(&z->changed, w->world);
	w->stop_analyzer = stop;
	gw_stats_watch(w->stats, enqueue, z);
	return z;
}

/* ---- for a statement ---- */

static void
urgent_fiber(void *arg)
{
	struct check k = *(struct check *)arg;
	struct gw_analyzer *z = k.z;
	struct gw_cached *e = gw_cache_find(z, k.table, true);

	run_check(&k);
	arena_free(k.arena);
	if (k.rest_us)
		e->rest_until_us = now_us(z) + k.rest_us;
	e->busy = false;
	z->checks--;
	cond_broadcast(&z->changed);
	if (k.rest_us)
		gw_analyze_announce(z->worker);
}

static void
start_check(struct gw_analyzer *z, struct gw_cached *e, bool stale_ok)
{
	struct arena *a = arena_new(z->arena, "check");
	struct check k = {z, a, e->table, .urgent = true, .stale_ok = stale_ok};

	e->busy = e->current = true;
	e->checked_us = now_us(z);
	z->checks++;
	(void)fiber_spawn(z->worker->world, "statistics", FIBER_STACK_GATEWAY,
	    urgent_fiber, arena_dup(a, &k, sizeof k));
}

/* Going through all partitions is too slow to do for each statement. */
static uint64_t
count_writes(
    const struct gw_stmt *s, const struct cl_table *t, struct gw_cached *e)
{
	if (t->partitioning.strategy && e->current &&
	    s->begun_us < e->counted_us + RECOUNT_US)
		return e->written;
	e->counted_us = s->begun_us;
	return gw_sum_leaves(s->catalog, t, leaf_writes, s->worker->stats);
}

/* Returns whether the statement is to wait on. Its limit is for all its tables
 * together. A node can also fail during a check. */
static bool
await_check(struct gw_analyzer *z, const struct gw_stmt *s,
    const struct cl_table *t, uint64_t limit_us)
{
	uint64_t patience = (s->end_us - s->begun_us) / 4;
	uint64_t until_us =
	    s->begun_us + (patience < limit_us ? patience : limit_us);
	uint64_t probe_us = now_us(z) + PROBE_US;
	enum wake why =
	    cond_wait(&z->changed, probe_us < until_us ? probe_us : until_us);

	return why == WAKE_EVENT ||
	       (why != WAKE_CANCEL && probe_us < until_us &&
		   gw_shards_respond(s, t, GW_NEED_REPLICA));
}

const struct sql_statistics *
gw_shared_statistics(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct gw_analyzer *z = gw_analyzer_of(s->worker);
	uint64_t rows = t->partitioning.strategy ? 0 : gw_rows_for_plan(s, t);
	struct gw_cached *e = gw_cache_find(z, t->id, true);
	uint64_t written = count_writes(s, t, e);
	bool wanted = !e->current || has_outgrown(rows, e->rows) ||
		      (is_rewritten(t, written - e->written, e->rows) &&
			  s->begun_us >= e->rest_until_us);
	/* Other statements go on with the old statistics, if there are any. */
	bool waits = wanted || !e->held;
	/* A reader is not to wait for another session's load, which the nodes
	 * may still be applying. Growth that this gateway has not counted may
	 * come from such a load too. */
	uint64_t counted = written - e->written;
	bool is_loading =
	    wanted && e->current && e->held &&
	    ((rows > counted && has_outgrown(rows - counted, e->rows)) ||
		gw_sum_leaves(s->catalog, t, leaf_has_other_loader, s));

	while (waits && (wanted || e->busy)) {
		if (wanted && !e->busy && z->checks < CHECKS_MAX) {
			wanted = false;
			e->rows = rows > e->rows ? rows : e->rows;
			e->written = written;
			start_check(z, e, s->consistency == CL_ONE);
		}
		waits = await_check(
		    z, s, t, is_loading ? LOADING_US : GW_SAMPLE_WAIT_US);
		gw_stmt_progress(s);
		e = gw_cache_find(z, t->id, true);
	}
	if (s->begun_us > e->checked_us + RECHECK_US && !list_linked(&e->queue))
		enqueue(z, t->id);
	return gw_held_pin(e->held, a, s->catalog, t);
}
