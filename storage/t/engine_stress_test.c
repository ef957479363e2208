/* Page splits, eviction and checkpoints in a tiny cache, with kills.
 *
 *     SKAIDB_SEED=N engine_stress_test [SECONDS]
 *
 * A child process writes until it is killed. The parent then recovers the
 * directory, compares every record with a model, and has WiredTiger verify its
 * trees. The seed determines the jobs, but not how the threads interleave. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/clock.h"
#include "regress/lib/cu.h"
#include "storage/engine/engine_wt_threads.h"
#include "storage/engine/wt_private.h"
#include "storage/t/rig.h"

#define WRITERS     3u
#define KEYS        12000u /* of each writer */
#define JOB_CHANGES 32u
#define QUEUE_JOBS  200u /* whose records a writer keeps in KV_LOG */
/* A long common prefix fills the internal pages. */
#define KEY_BYTES       200u
#define VALUE_MAX       (160u << 10)
#define SNAPSHOT_KEYS   1500u
#define ROUNDS_TO_COVER 60u

#if ST_WT_11
#define CHECKPOINTS      WT_STAT_CONN_CHECKPOINTS_TOTAL_SUCCEED
#define LOOKASIDE_WRITES WT_STAT_CONN_CACHE_WRITE_HS
#else
#define CHECKPOINTS      WT_STAT_CONN_TXN_CHECKPOINT
#define LOOKASIDE_WRITES WT_STAT_CONN_CACHE_WRITE_LOOKASIDE
#endif

static const struct {
	const char *name;
	int statistic;
} events[] = {
    {"leaf splits", WT_STAT_CONN_CACHE_EVICTION_SPLIT_LEAF},
    {"dirty evictions", WT_STAT_CONN_CACHE_EVICTION_DIRTY},
    {"checkpoints", CHECKPOINTS},
    /* A short run may miss the rest. */
    {"root splits", WT_STAT_CONN_CACHE_EVICTION_DEEPEN},
    {"internal splits", WT_STAT_CONN_CACHE_EVICTION_SPLIT_INTERNAL},
    {"in-memory splits", WT_STAT_CONN_CACHE_INMEM_SPLIT},
    {"lookaside writes", LOOKASIDE_WRITES},
};
#define EVENTS          (sizeof events / sizeof *events)
#define EVENTS_REQUIRED 3u

/* The child reports to the parent in this memory. */
static struct {
	_Atomic uint32_t flushed[WRITERS];
	_Atomic int64_t events[EVENTS];
} * shared;

static struct writer {
	uint32_t id, jobs;
	uint32_t written_by[KEYS]; /* the model: a job, or 0 for no record */
	uint64_t value[VALUE_MAX / 8];
} writers[WRITERS];

static struct rig rig;
static char dir[sizeof rig.dir];
static uint64_t seed, seconds = 3;

/* ---- the workload ---- */

static uint32_t
draw(uint32_t x, uint32_t y, uint32_t z)
{
	const uint32_t all[] = {x, y, z};

	return (uint32_t)XXH3_64bits_withSeed(all, sizeof all, seed);
}

static struct str
key_of(char key[static KEY_BYTES + 1], uint32_t high, uint32_t low)
{
	snprintf(key, KEY_BYTES + 1, "%0*x%08x", (int)KEY_BYTES - 8, high, low);
	return str_of(key, KEY_BYTES);
}

/* A few values are overflow items. */
static struct str
value_of(struct writer *w, uint32_t job, uint32_t k)
{
	uint64_t x = draw(WRITERS + w->id, job, k);
	size_t size = x % 2000 ? x / 2000 % 600 : VALUE_MAX;

	for (size_t i = 0; i * 8 < size; i++)
		w->value[i] = x * (i + 1);
	return str_of(w->value, size);
}

/* Jobs change scattered keys, hot keys or a run of keys. */
static uint32_t
changed_key(const struct writer *w, uint32_t i, bool *deletes)
{
	uint32_t job = draw(w->id, w->jobs, JOB_CHANGES);
	uint32_t x = draw(w->id, w->jobs, i);

	*deletes = job % 7 == 0;
	if (job % 8 == 0)
		return x % KEYS;
	return job % 8 == 1 ? x % 100 : (job / 8 + i) % KEYS;
}

/* The writers' keys alternate in KV_HISTORY, so they share pages and skip
 * lists. KV_LOG gets appends and truncations, as from Raft. */
static void
write_job(struct kv *kv, void *arg)
{
	char key[KEY_BYTES + 1], end[KEY_BYTES + 1];
	struct writer *w = arg;

	for (uint32_t i = 0; i < JOB_CHANGES; i++) {
		bool deletes;
		uint32_t k = changed_key(w, i, &deletes);

		if (deletes)
			kv_del(kv, KV_HISTORY, key_of(key, k, w->id));
		else
			kv_put(kv, KV_HISTORY, key_of(key, k, w->id),
			    value_of(w, w->jobs, k));
	}
	kv_put(
	    kv, KV_LOG, key_of(key, w->id, w->jobs), value_of(w, w->jobs, 0));
	if (w->jobs % QUEUE_JOBS == 0)
		kv_del_range(kv, KV_LOG, key_of(key, w->id, 0),
		    key_of(end, w->id, w->jobs));
	kv_put(kv, KV_META, key_of(key, 0, w->id),
	    str_of(&w->jobs, sizeof w->jobs));
}

static void
write_forever(void *arg)
{
	struct writer *w = arg;

	for (;;) {
		w->jobs++;
		MUST(engine_run(rig.engine, 1 + w->id, ENGINE_WRITE, write_job,
			 w) == ENGINE_OK);
		if (w->jobs % 16)
			continue;
		engine_sync(rig.engine);
		shared->flushed[w->id] = w->jobs;
	}
}

static uint64_t
digest(struct str key, struct str value)
{
	return XXH3_64bits_withSeed(
	    value.p, value.len, XXH3_64bits(key.p, key.len));
}

/* Reads the same keys forwards and backwards. The old snapshot makes eviction
 * use the lookaside table. */
static void
snapshot_job(struct kv *kv, void *arg)
{
	const uint32_t *pass = arg;
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	char key[KEY_BYTES + 1];
	struct str k, v, end = key_of(key, SNAPSHOT_KEYS, 0);
	uint64_t sum = 0;

	for (bool more = kv_seek(c, STR_NONE, &k, &v);
	     more && str_cmp(k, end) < 0; more = kv_next(c, &k, &v))
		sum += digest(k, v);
	kv_close(c);
	usleep(draw(*pass, writers[0].written_by[0], KEYS) % 300000);
	c = kv_open(kv, KV_HISTORY);
	for (bool more = kv_seek_before(c, end, &k, &v); more;
	     more = kv_prev(c, &k, &v))
		sum -= digest(k, v);
	MUST(sum == 0 || kv_failed(kv));
}

static void
report_events(WT_SESSION *s)
{
	const char *name, *text;
	WT_CURSOR *c;
	int64_t n;

	MUST(s->open_cursor(s, "statistics:", NULL, NULL, &c) == 0);
	for (size_t i = 0; i < EVENTS; i++) {
		c->set_key(c, events[i].statistic);
		MUST(c->search(c) == 0 &&
		     c->get_value(c, &name, &text, &n) == 0);
		shared->events[i] = n;
	}
	MUST(c->close(c) == 0);
}

static void
reconfigure(void *arg)
{
	WT_CONNECTION *conn = arg;

	MUST(conn->reconfigure(conn, "statistics=(fast)") == 0);
}

static WT_SESSION *
open_session(const struct rig *r)
{
	WT_CONNECTION *conn =
	    CONTAINER(r->engine, struct engine_wt, base)->store.conn;
	WT_SESSION *s;

	reconfigure(conn);
	MUST(conn->open_session(conn, NULL, NULL, &s) == 0);
	return s;
}

/* By default an internal page splits in memory at 10,000 children. */
static void
favor_internal_splits(struct rig *r)
{
	WT_SESSION *s = open_session(r);
	const char *options;
	WT_CURSOR *c;

	MUST(s->open_cursor(s, "metadata:", NULL, "readonly=false", &c) == 0);
	c->set_key(c, st_wt_uris[KV_HISTORY]);
	MUST(c->search(c) == 0 && c->get_value(c, &options) == 0);
	options = arena_printf(r->arena,
	    "%s,split_deepen_min_child=100,internal_page_max=32KB", options);
	c->set_key(c, st_wt_uris[KV_HISTORY]);
	c->set_value(c, options);
	MUST(c->update(c) == 0 && s->close(s, NULL) == 0);
}

static void
work_until_killed(struct rig *r)
{
	WT_SESSION *s = open_session(r);

	for (uint32_t i = 0; i < WRITERS; i++)
		fiber_spawn(r->world, "writer", FIBER_STACK_GATEWAY,
		    write_forever, &writers[i]);
	for (uint32_t pass = 0;; pass++) {
		engine_run_slow(r->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    snapshot_job, &pass);
		report_events(s);
		/* The engine does this during a bulk load. */
		if (pass % 4 == 3)
			fiber_compute(r->world, reconfigure, s->connection);
	}
}

/* ---- verification ---- */

static void
advance_model(struct kv *kv, struct writer *w)
{
	char key[KEY_BYTES + 1];
	uint32_t recovered = 0;
	struct str v;

	if (kv_get(kv, KV_META, key_of(key, 0, w->id), &v))
		memcpy(&recovered, v.p, sizeof recovered);
	MUST(recovered >= shared->flushed[w->id] && recovered >= w->jobs);
	while (w->jobs < recovered) {
		w->jobs++;
		for (uint32_t i = 0; i < JOB_CHANGES; i++) {
			bool deletes;
			uint32_t k = changed_key(w, i, &deletes);

			w->written_by[k] = deletes ? 0 : w->jobs;
		}
	}
}

struct walk {
	struct kv_cur *cursor;
	struct str key, value;
	bool more;
};

static struct walk
walk_of(struct kv *kv, enum kv_file f)
{
	struct walk x = {.cursor = kv_open(kv, f)};

	x.more = kv_seek(x.cursor, STR_NONE, &x.key, &x.value);
	return x;
}

static void
expect_next(struct walk *x, uint32_t high, uint32_t low, struct str value)
{
	char key[KEY_BYTES + 1];

	MUST(x->more && str_eq(x->key, key_of(key, high, low)));
	MUST(str_eq(x->value, value));
	x->more = kv_next(x->cursor, &x->key, &x->value);
}

static void
compare_job(struct kv *kv, void *arg)
{
	struct walk x = walk_of(kv, KV_LOG);

	(void)arg;
	for (struct writer *w = writers; w < writers + WRITERS; w++) {
		advance_model(kv, w);
		for (uint32_t n = w->jobs - w->jobs % QUEUE_JOBS; n <= w->jobs;
		     n++)
			if (n)
				expect_next(&x, w->id, n, value_of(w, n, 0));
	}
	MUST(!x.more);
	x = walk_of(kv, KV_HISTORY);
	for (uint32_t k = 0; k < KEYS; k++)
		for (struct writer *w = writers; w < writers + WRITERS; w++)
			if (w->written_by[k])
				expect_next(&x, k, w->id,
				    value_of(w, w->written_by[k], k));
	MUST(!x.more);
}

static void
compare_with_model(struct rig *r)
{
	engine_run(r->engine, ENGINE_LANE_POOL, ENGINE_READ, compare_job, NULL);
}

static void
verify_trees(void)
{
	struct arena *a = arena_new(NULL, "options");
	WT_CONNECTION *conn;
	WT_SESSION *s;

	MUST(wiredtiger_open(dir, NULL,
		 arena_printf(a, "readonly,%s", st_wt_extensions(a)),
		 &conn) == 0);
	MUST(conn->open_session(conn, NULL, NULL, &s) == 0);
	for (int f = 0; f < KV_FILES; f++)
		MUST(s->verify(s, st_wt_uris[f], "strict") == 0);
	MUST(conn->close(conn, NULL) == 0);
	arena_free(a);
}

/* ---- rounds ---- */

/* All rigs use the directory of the first one. */
static void
run_on_engine(void (*body)(struct rig *r), bool removes)
{
	rig_start(&rig, RIG_WT);
	if (*dir)
		MUST(rmdir(rig.dir) == 0);
	else
		memcpy(dir, rig.dir, sizeof dir);
	memcpy(rig.dir, dir, sizeof dir);
	rig.conf.cache_bytes = 8u << 20;
	rig.conf.checkpoint_log_bytes = rig.conf.log_file_bytes = 1u << 20;
	rig.conf.threads = 2 * WRITERS;
	rig_open(&rig);
	rig_run(&rig, body);
	rig_close(&rig);
	if (!removes)
		rig.dir[0] = '\0';
	rig_stop(&rig);
}

static void
write_and_kill(uint32_t round)
{
	uint32_t until = writers[0].jobs + 1 + draw(round, 0, KEYS + 1) % 600;
	uint64_t deadline_us = clock_mono_us() + UINT64_C(4000) * RIG_WAIT_MS;
	pid_t child;
	int status;

	fflush(NULL);
	child = fork();
	MUST(child >= 0);
	if (child == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		run_on_engine(work_until_killed, false);
		_exit(1);
	}
	while (shared->flushed[0] < until) {
		MUST(waitpid(child, &status, WNOHANG) == 0);
		MUST(clock_mono_us() < deadline_us);
		usleep(5000);
	}
	MUST(kill(child, SIGKILL) == 0 && waitpid(child, &status, 0) == child);
	MUST(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

static void
no_record_is_lost_or_out_of_order(void)
{
	int64_t totals[EVENTS] = {0};
	uint64_t until_us;
	uint32_t round = 0;
	bool covered;

	seed = cu_seed();
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	MUST(shared != MAP_FAILED);
	for (uint32_t i = 0; i < WRITERS; i++)
		writers[i].id = i;
	run_on_engine(favor_internal_splits, false);
	until_us = clock_mono_us() + seconds * 1000000;
	do {
		write_and_kill(round++);
		run_on_engine(compare_with_model, false);
		verify_trees();
		covered = true;
		for (size_t i = 0; i < EVENTS; i++) {
			totals[i] += atomic_exchange(&shared->events[i], 0);
			covered &= totals[i] > 0 || i >= EVENTS_REQUIRED;
		}
	} while (clock_mono_us() < until_us ||
		 (!covered && round < ROUNDS_TO_COVER));
	CHECK(covered);
	run_on_engine(compare_with_model, true);
	printf("%u kills", round);
	for (size_t i = 0; i < EVENTS; i++)
		printf(", %" PRId64 " %s", totals[i], events[i].name);
	printf("\n");
}

int
main(int argc, char **argv)
{
	static const struct cu_case cases[] = {
	    {"no_record_is_lost_or_out_of_order",
		no_record_is_lost_or_out_of_order},
	    {NULL, NULL}};

	if (argc > 1)
		seconds = strtoull(argv[1], NULL, 10);
	return cu_main("engine_stress", cases, 1, argv);
}
