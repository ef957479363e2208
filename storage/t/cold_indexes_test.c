/* Which entries of small writes go to the change buffer. */
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/index_writes.h"
#include "storage/t/rig.h"

#define BULK_ENTRIES 256u
#define LIMIT        (1u << 20)
#define JOBS         1000u

struct writes {
	uint32_t index;
	bool miss;    /* the cache */
	bool replace; /* each job also removes the previous entry */
	bool walk;    /* each job has a cursor open */
};

static struct writes present;
static uint32_t serial;

static uint64_t
read_bytes_ev(void *arg)
{
	(void)arg;
	return present.miss ? 8192 : 0;
}

static struct str
entry_of(struct arena *a, uint32_t number)
{
	struct buf key;

	buf_init(&key, a);
	buf_be32(&key, present.index);
	buf_be16(&key, 0);
	buf_be32(&key, number);
	return buf_view(&key);
}

static void
write_job(struct kv *kv, void *arg)
{
	struct kv_cur *c = present.walk ? kv_open(kv, KV_INDEX) : NULL;
	struct arena *a = kv_scratch(kv);
	struct st_index_writes w = {.n = 0};
	struct str old = entry_of(a, serial - 1), new = entry_of(a, serial), k,
		   v;

	(void)arg;
	if (present.replace)
		st_index_writes_add(&w, a, old, STR_NONE);
	st_index_writes_add(&w, a, new, STR("value"));
	st_index_writes_flush(&w, kv);
	CHECK(kv_get(kv, KV_INDEX, new, &v) && str_eq(v, STR("value")));
	CHECK(!present.replace || !kv_get(kv, KV_INDEX, old, &v));
	CHECK(!c || (kv_seek(c, new, &k, &v) && str_eq(k, new)));
}

/* Runs JOBS jobs of one new entry, and returns how many have buffered it. */
static uint32_t
buffered(struct rig *r, struct writes w)
{
	const struct st_change_buffer *b = r->engine->change_buffer;
	uint32_t n = 0;

	present = w;
	for (uint32_t i = 0; i < JOBS; i++) {
		uint64_t before = st_change_buffer_added(b);

		serial++;
		engine_run(r->engine, 1, ENGINE_WRITE, write_job, NULL);
		n += st_change_buffer_added(b) > before;
	}
	return n;
}

static void
run(void (*steps)(struct rig *r))
{
	struct rig r;

	rig_start(&r, RIG_MEM);
	r.hooks.read_bytes = read_bytes_ev;
	rig_open(&r);
	st_change_buffer_configure(
	    r.engine->change_buffer, BULK_ENTRIES, LIMIT);
	rig_run(&r, steps);
	rig_stop(&r);
}

static void
miss_and_hit(struct rig *r)
{
	CHECK(buffered(r, (struct writes){1, .miss = true}) > JOBS - 10);
	CHECK(buffered(r, (struct writes){2, .miss = false}) == 0);
	(void)buffered(r, (struct writes){1, .miss = false});
	CHECK(buffered(r, (struct writes){1, .miss = false}) < JOBS / 10);
}

static void
only_cold_indexes_are_buffered(void)
{
	run(miss_and_hit);
}

static void
add_and_remove(struct rig *r)
{
	const struct writes churn = {1, .miss = true, .replace = true};

	CHECK(buffered(r, (struct writes){1, .miss = true}) > 0);
	CHECK(buffered(r, churn) < JOBS / 2);
	CHECK(buffered(r, churn) == 0);
}

static void
frequent_removals_end_the_buffering(void)
{
	run(add_and_remove);
}

static void
write_under_cursors(struct rig *r)
{
	const struct writes walking = {1, .miss = true, .walk = true};

	CHECK(buffered(r, walking) == 0);
	CHECK(buffered(r, (struct writes){1, .miss = true}) == JOBS);
	CHECK(buffered(r, walking) == JOBS);
}

static void
an_open_cursor_misses_no_entry(void)
{
	run(write_under_cursors);
}

static void
reach_limits(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;
	const struct writes cold = {1, .miss = true};
	const uint64_t limit = 4000;

	st_change_buffer_configure(b, 0, limit);
	CHECK(buffered(r, cold) == 0);
	st_change_buffer_configure(b, BULK_ENTRIES, limit);
	CHECK(buffered(r, cold) > 0 && st_change_buffer_is_full(b));
	CHECK(st_change_buffer_added(b) < limit * 6 / 10);
	MUST(st_change_buffer_claim(b));
	while (st_change_buffer_is_used(b))
		(void)st_change_buffer_merge(r->engine);
	st_change_buffer_release(b);
	CHECK(buffered(r, cold) > 0);
}

static void
small_writes_keep_to_their_limit(void)
{
	run(reach_limits);
}

CU_MAIN("cold_indexes",
    {"only_cold_indexes_are_buffered", only_cold_indexes_are_buffered},
    {"frequent_removals_end_the_buffering",
	frequent_removals_end_the_buffering},
    {"an_open_cursor_misses_no_entry", an_open_cursor_misses_no_entry},
    {"small_writes_keep_to_their_limit", small_writes_keep_to_their_limit})
