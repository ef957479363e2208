/* Prefetching in WiredTiger, on a disk whose reads the test can hold back. */
#include <endian.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/metrics.h"
#include "cluster/key.h"
#include "regress/lib/cu.h"
#include "storage/engine/prefetch.h"
#include "storage/t/rig.h"

#define RECORDS     12000u
#define VALUE_BYTES 300u
#define APART       400u /* records that never share a page */
#define THREADS     8u
#define KEY_BYTES   (CL_KEY_PREFIX + sizeof(uint32_t))

static atomic_bool held, slow;
static atomic_uint reading, reads;
static _Thread_local unsigned own_reads;

ssize_t
pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	reads++;
	own_reads++;
	reading++;
	if (slow)
		usleep(2000);
	while (held)
		usleep(1000);
	reading--;
	return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

/* The keys are interleaved, so their stored form differs. */
static struct str
key_of(uint8_t *room, uint32_t i)
{
	const uint8_t prefix[] = {0, 0, 1, 0, CL_SLOT_INTERLEAVED >> 8 | 1, 0};

	i = htobe32(i * 7);
	memcpy(room, prefix, sizeof prefix);
	memcpy(room + sizeof prefix, &i, sizeof i);
	return str_of(room, KEY_BYTES);
}

struct keys {
	uint32_t first, n;
	int32_t step;
	unsigned misses; /* of the job's own thread */
	bool done;
	struct engine_job job;
};

static struct str
nth(const struct keys *k, uint8_t *room, uint32_t i)
{
	return key_of(room, (k->first + i * (uint32_t)k->step) % RECORDS);
}

static void
put_job(struct kv *kv, void *arg)
{
	const struct keys *k = arg;
	uint8_t room[KEY_BYTES], value[VALUE_BYTES] = {0};

	for (uint32_t i = 0; i < k->n; i++)
		kv_put(
		    kv, KV_INDEX, nth(k, room, i), str_of(value, sizeof value));
}

static void
get_job(struct kv *kv, void *arg)
{
	const struct keys *k = arg;
	uint8_t room[KEY_BYTES];
	struct str value;

	for (uint32_t i = 0, ahead = 0; i < k->n; i++) {
		while (kv_look_ahead(kv, &ahead, i, k->n))
			kv_prefetch(kv, KV_INDEX, nth(k, room, ahead));
		ASSERT(kv_get(kv, KV_INDEX, nth(k, room, i), &value));
	}
}

static void
request_job(struct kv *kv, void *arg)
{
	const struct keys *k = arg;
	uint8_t room[KEY_BYTES];

	for (uint32_t i = 0; i < k->n; i++)
		kv_prefetch(kv, KV_INDEX, nth(k, room, i));
}

static void
walk_job(struct kv *kv, void *arg)
{
	struct keys *k = arg;
	struct kv_cur *c = kv_open(kv, KV_INDEX);
	uint8_t room[KEY_BYTES];
	struct str key, value;

	own_reads = 0;
	ASSERT(kv_seek(c, nth(k, room, 0), &key, &value));
	for (uint32_t i = 1; i < k->n; i++) {
		ASSERT((k->step > 0 ? kv_next : kv_prev)(c, &key, &value));
		ASSERT(str_eq(key, nth(k, room, i)));
	}
	k->misses = own_reads;
}

static void
done_ev(void *arg, enum engine_result result)
{
	((struct keys *)arg)->done = result == ENGINE_OK;
}

static void
start(struct rig *r, void (*run)(struct kv *kv, void *arg), struct keys *k)
{
	k->job.run = run;
	k->job.done = done_ev;
	k->job.arg = k;
	engine_submit(r->engine, &k->job);
}

#define AWAIT(r, condition)                                                    \
	for (unsigned ms = 0; !(condition); ms++) {                            \
		MUST(ms < RIG_WAIT_MS);                                        \
		rig_sleep(r, 1000);                                            \
	}

static unsigned
finish(struct rig *r, void (*run)(struct kv *kv, void *arg), struct keys k)
{
	start(r, run, &k);
	AWAIT(r, k.done);
	return k.misses;
}

/* Also loads the inner pages, and the page of record 0. */
static void
become_disk_bound(struct rig *r)
{
	finish(r, get_job, (struct keys){.n = 6, .step = RECORDS / 6});
	r->engine->disk_bound_until_us = WORLD_FOREVER;
}

static void
fill(struct rig *r)
{
	for (uint32_t at = 0; at < RECORDS; at += 1000)
		engine_run(r->engine, 1, ENGINE_WRITE, put_job,
		    &(struct keys){at, 1000, .step = 1});
}

static void
with_cold_cache(void (*body)(struct rig *r))
{
	struct rig r;

	rig_start(&r, RIG_WT);
	r.conf.inline_reads = true;
	r.conf.reader_threads = THREADS;
	rig_open(&r);
	rig_run(&r, fill);
	rig_close(&r);
	rig_open(&r);
	rig_run(&r, body);
	rig_stop(&r);
	slow = false;
}

static void
notice_waits(struct rig *r)
{
	const struct keys some = {.n = 8, .step = APART};
	uint64_t before = metric_total(M_ENGINE_PREFETCHES);

	slow = true;
	finish(r, get_job, some);
	CHECK(metric_total(M_ENGINE_PREFETCHES) > before);
	AWAIT(r, !engine_is_disk_bound(r->engine));
	before = metric_total(M_ENGINE_PREFETCHES);
	finish(r, get_job, some);
	CHECK(metric_total(M_ENGINE_PREFETCHES) == before);
}

static void
only_waits_cause_prefetching(void)
{
	with_cold_cache(notice_waits);
}

static void
pass_misses(struct rig *r)
{
	const struct keys cold = {APART / 2, 20, .step = APART};
	struct keys warming = cold, reader = {RECORDS - APART, .n = 1};
	unsigned before;

	become_disk_bound(r);
	held = warming.job.awaits_prefetches = true;
	start(r, request_job, &warming);
	start(r, get_job, &reader);
	AWAIT(r, reading == THREADS + 1);
	finish(r, get_job, (struct keys){.n = 1});
	CHECK(engine_run_light(r->engine, 1, put_job, &(struct keys){.n = 1}) ==
	      ENGINE_OK);
	CHECK(!warming.done && !reader.done);
	held = false;
	AWAIT(r, warming.done && reader.done);
	before = reads;
	finish(r, get_job, cold);
	CHECK(reads == before);
}

static void
misses_overlap_and_stall_no_cached_key(void)
{
	with_cold_cache(pass_misses);
}

static void
walk_both_ways(struct rig *r)
{
	uint64_t requests;

	become_disk_bound(r);
	requests = metric_total(M_ENGINE_PREFETCHES);
	finish(r, walk_job, (struct keys){0, 100, .step = 1});
	CHECK(metric_total(M_ENGINE_PREFETCHES) == requests);
	slow = true;
	for (int32_t step = -1; step <= 1; step += 2) {
		unsigned before = reads;
		unsigned misses = finish(r, walk_job,
		    (struct keys){RECORDS / 2, RECORDS / 2, .step = step});

		CHECK(2 * misses < reads - before);
	}
}

static void
long_walks_read_ahead(void)
{
	with_cold_cache(walk_both_ways);
}

/* The engine then closes with a full queue. */
static void
overflow(struct rig *r)
{
	uint64_t before = metric_total(M_ENGINE_PREFETCHES_DROPPED);

	become_disk_bound(r);
	held = slow = true;
	finish(r, request_job, (struct keys){0, 5000, .step = APART + 1});
	CHECK(metric_total(M_ENGINE_PREFETCHES_DROPPED) > before);
	held = false;
}

static void
the_queue_is_bounded(void)
{
	with_cold_cache(overflow);
}

static void
delete_job(struct kv *kv, void *arg)
{
	const struct keys *k = arg;
	uint8_t room[KEY_BYTES];

	for (uint32_t i = 0; i < k->n; i++)
		kv_del(kv, KV_INDEX, nth(k, room, i));
}

static atomic_bool uncommitted;

/* Commits when the test clears the flag. */
static void
lingering_job(struct kv *kv, void *arg)
{
	const struct keys *k = arg;
	uint8_t room[KEY_BYTES];

	for (uint32_t i = 0; i < k->n; i++)
		kv_put(kv, KV_INDEX, nth(k, room, i), STR("x"));
	for (uncommitted = !kv_failed(kv); uncommitted;)
		usleep(10000);
}

/* Returns the processor time. */
static clock_t
prefetch_many(struct rig *r)
{
	clock_t begun = clock();

	engine_run_prefetch(
	    r->engine, request_job, &(struct keys){1, 2000, .step = 5});
	return clock() - begun;
}

static void
prefetch_invisible(struct rig *r)
{
	struct keys most = {1, RECORDS - 1, .step = 1,
	    .job = {.lane = 1, .kind = ENGINE_WRITE}};
	clock_t stored;

	become_disk_bound(r);
	stored = prefetch_many(r);
	engine_run(r->engine, 1, ENGINE_WRITE, delete_job, &most);
	start(r, lingering_job, &most);
	AWAIT(r, uncommitted);
	r->engine->disk_bound_until_us = WORLD_FOREVER;
	CHECK(prefetch_many(r) < 50 * stored);
	uncommitted = false;
	AWAIT(r, most.done);
}

static void
few_requests_step_over_invisible_keys(void)
{
	with_cold_cache(prefetch_invisible);
}

CU_MAIN("prefetch",
    {"few_requests_step_over_invisible_keys",
	few_requests_step_over_invisible_keys},
    {"only_waits_cause_prefetching", only_waits_cause_prefetching},
    {"misses_overlap_and_stall_no_cached_key",
	misses_overlap_and_stall_no_cached_key},
    {"long_walks_read_ahead", long_walks_read_ahead},
    {"the_queue_is_bounded", the_queue_is_bounded})
