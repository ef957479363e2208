/* The change buffer against a model, and the page reads that it saves. */
#include <endian.h>

#include "base/metrics.h"
#include "cluster/msg.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/t/rig.h"

#define KEYS       1500u
#define WRITERS    2u
#define JOBS       150u
#define OPERATIONS 40u
#define RESTARTS   2u

#define STORED_ENTRIES 200000u
#define BATCH_ENTRIES  400u
#define LOADED_ENTRIES 10000u

struct key {
	uint32_t index, slot, number;
};

static struct str
key_of(struct key *room, uint32_t index, uint32_t number)
{
	*room = (struct key){htobe32(index), 0, htobe32(number)};
	return str_of(room, sizeof *room);
}

static uint32_t
draw(uint64_t *state)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(*state >> 33);
}

static void
merge_all(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;

	MUST(st_change_buffer_claim(b));
	while (st_change_buffer_is_used(b))
		(void)st_change_buffer_merge(r->engine);
	st_change_buffer_release(b);
}

/* As kv_put in a batch that has missed the cache; as kv_del without a value. */
static void
put_cold(struct kv *kv, struct str key, struct str value)
{
	struct st_entry_batch batch = st_entry_batch_begin(kv, key, 1);

	batch.measures = false;
	st_entry_batch_step(&batch);
	if (value.len)
		kv_put(kv, KV_INDEX, key, value);
	else
		kv_del(kv, KV_INDEX, key);
	st_entry_batch_end(&batch);
}

/* ---- the model ---- */

struct model {
	uint32_t values[KEYS]; /* 0: absent */
	uint64_t random;
	bool wrong;
};

/* Each has its own index and lane. */
static struct writer {
	struct rig *rig;
	uint32_t index;
	struct model committed, now;
	uint32_t at; /* of its cursor; KEYS: nowhere */
} writers[WRITERS];
static unsigned running;

/* Compares a cursor's result with the first entry from `from` on. */
static void
expect(struct writer *w, uint32_t from, bool forward, const struct cl_row *got)
{
	const uint32_t *values = w->now.values;
	struct key room;
	struct str key;

	while (from < KEYS && !values[from])
		from = forward ? from + 1 : from - 1;
	w->at = from < KEYS ? from : KEYS;
	key = key_of(&room, w->index, from);
	if (w->at == KEYS)
		w->now.wrong |= got && str_has_prefix(got->key,
					   str_of(key.p, sizeof room.index));
	else
		w->now.wrong |=
		    !got || !str_eq(got->key, key) ||
		    !str_eq(got->value, str_of(&values[from], sizeof *values));
}

static void
move_cursor(struct writer *w, struct kv_cur *c, uint32_t n)
{
	bool forward = draw(&w->now.random) % 2, found;
	struct cl_row got;
	struct key room;

	if (w->at == KEYS || draw(&w->now.random) % 3 == 0) {
		found = (forward ? kv_seek : kv_seek_before)(
		    c, key_of(&room, w->index, n), &got.key, &got.value);
		expect(w, n - !forward, forward, found ? &got : NULL);
	}
	for (unsigned i = n % 8; i && w->at < KEYS && !w->now.wrong; i--) {
		found = (forward ? kv_next : kv_prev)(c, &got.key, &got.value);
		expect(w, forward ? w->at + 1 : w->at - 1, forward,
		    found ? &got : NULL);
	}
}

static void
check_key(struct kv *kv, struct writer *w, uint32_t n)
{
	const uint32_t *value = &w->now.values[n];
	struct key room;
	struct str v;

	w->now.wrong |= kv_get(kv, KV_INDEX, key_of(&room, w->index, n), &v)
			    ? !str_eq(v, str_of(value, sizeof *value))
			    : *value != 0;
}

static void
change_key(struct kv *kv, struct writer *w, uint32_t n)
{
	uint32_t kind = draw(&w->now.random) % 16, *value = &w->now.values[n];
	struct key room, end;
	struct str key = key_of(&room, w->index, n);

	*value = kind < 5 ? 0 : draw(&w->now.random) + 1;
	if (kind == 0 && n + 5 <= KEYS) {
		kv_del_range(kv, KV_INDEX, key, key_of(&end, w->index, n + 5));
		memset(value, 0, 5 * sizeof *value);
	} else if (kind < 2) {
		kv_del(kv, KV_INDEX, key);
	} else if (!*value) {
		put_cold(kv, key, STR_NONE);
	} else if (kind < 8) {
		kv_put(kv, KV_INDEX, key, str_of(value, sizeof *value));
	} else {
		put_cold(kv, key, str_of(value, sizeof *value));
	}
}

/* Half of its keys lie around its cursor. */
static void
random_job(struct kv *kv, void *arg)
{
	struct writer *w = arg;
	struct kv_cur *c = NULL;

	w->now = w->committed;
	w->at = KEYS;
	for (unsigned i = 0; i < OPERATIONS && !kv_failed(kv); i++) {
		uint32_t n = draw(&w->now.random), kind = draw(&w->now.random);

		n = (kind & 4 ? n : w->at + KEYS - 3 + n % 7) % KEYS;
		if (kind % 4 == 0) {
			c = c ? c : kv_open(kv, KV_INDEX);
			move_cursor(w, c, n);
		} else if (kind % 4 == 1) {
			check_key(kv, w, n);
		} else {
			change_key(kv, w, n);
		}
	}
	if (draw(&w->now.random) % 10 == 0 && !kv_failed(kv))
		kv_abort(kv);
}

static void
check_job(struct kv *kv, void *arg)
{
	struct writer *w = arg;

	w->now = w->committed;
	for (uint32_t n = 0; n < KEYS; n++)
		check_key(kv, w, n);
}

static void
check_all(struct writer *w)
{
	engine_run(w->rig->engine, ENGINE_LANE_POOL, ENGINE_READ, check_job, w);
	CHECK(!w->now.wrong);
}

static void
writer_fiber(void *arg)
{
	struct writer *w = arg;

	for (unsigned i = 0; i < JOBS; i++) {
		if (i % 16 == 0)
			check_all(w);
		if (engine_run(w->rig->engine, w->index, ENGINE_WRITE,
			random_job, w) == ENGINE_OK)
			w->committed = w->now;
		CHECK(!w->now.wrong);
		w->committed.random = w->now.random;
	}
	running--;
}

/* The merges alternate between keeping up and falling behind. */
static void
write_and_merge(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;

	st_change_buffer_configure(b, 1, 12u << 10);
	st_change_buffer_allow_removals(b);
	for (running = 0; running < WRITERS; running++)
		fiber_spawn(r->world, "writer", FIBER_STACK_NODE, writer_fiber,
		    &writers[running]);
	MUST(st_change_buffer_claim(b));
	while (running)
		if (st_change_buffer_is_used(b) &&
		    (st_change_buffer_is_full(b) ||
			st_change_buffer_added(b) >> 15 & 1))
			(void)st_change_buffer_merge(r->engine);
		else
			rig_sleep(r, 100);
	st_change_buffer_release(b);
	CHECK(st_change_buffer_added(b) > 0);
}

static void
merge_and_check(struct rig *r)
{
	check_all(writers);
	merge_all(r);
	for (uint32_t i = 0; i < WRITERS; i++)
		check_all(&writers[i]);
}

static uint64_t
delay_ev(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)step;
	(void)lane;
	return draw(arg) % 100;
}

static void
run_model(enum rig_kind kind)
{
	uint64_t random = cu_seed();
	struct rig r;

	rig_start(&r, kind);
	r.hooks = (struct engine_mem_hooks){&random, .delay_us = delay_ev};
	memset(writers, 0, sizeof writers);
	for (uint32_t i = 0; i < WRITERS; i++) {
		writers[i].rig = &r;
		writers[i].index = i + 1;
		writers[i].committed.random = draw(&random);
	}
	for (unsigned i = 0; i < RESTARTS; i++) {
		rig_open(&r);
		rig_run(&r, write_and_merge);
		rig_close(&r);
	}
	rig_open(&r);
	rig_run(&r, merge_and_check);
	rig_stop(&r);
}

static void
jobs_see_one_index(void)
{
	run_model(RIG_MEM);
	run_model(RIG_WT);
}

/* ---- the stored form ---- */

static void
put_golden(struct kv *kv, void *arg)
{
	(void)arg;
	put_cold(kv, STR("key"), STR("value"));
}

static void
remove_golden(struct kv *kv, void *arg)
{
	(void)arg;
	put_cold(kv, STR("key"), STR_NONE);
}

static void
find_golden(struct kv *kv, void *absent)
{
	struct str value;

	CHECK(kv_get(kv, KV_INDEX, STR("key"), &value) == !absent);
}

static void
append_ev(void *arg, struct str key, struct str value)
{
	buf_lenstr(arg, key);
	buf_lenstr(arg, value);
}

static bool
file_is(const struct rig *r, enum kv_file f, struct str records)
{
	struct buf b;

	buf_init(&b, r->arena);
	engine_mem_each_stored(r->disk, f, append_ev, &b);
	return str_eq(buf_view(&b), records);
}

static void
store_golden(struct rig *r)
{
	engine_run(r->engine, 1, ENGINE_WRITE, put_golden, NULL);
	CHECK(file_is(r, KV_META, STR("")));
	st_change_buffer_configure(r->engine->change_buffer, 1, 1000);
	engine_run(r->engine, 1, ENGINE_WRITE, put_golden, NULL);
	CHECK(file_is(r, KV_META, STR("\2i\0\0\5i\1key\6\1value\2i\2\0")));
	rig_close(r);
	rig_open(r);
	engine_run(r->engine, 1, ENGINE_READ, find_golden, NULL);
	merge_all(r);
	CHECK(file_is(r, KV_META, STR("\2i\0\0\2i\2\0")));
	CHECK(file_is(r, KV_INDEX, STR("\3key\5value")));
}

static void
remove_stored_golden(struct rig *r)
{
	st_change_buffer_configure(r->engine->change_buffer, 1, 1000);
	engine_run(r->engine, 1, ENGINE_WRITE, remove_golden, NULL);
	CHECK(file_is(r, KV_INDEX, STR("")));
	engine_run(r->engine, 1, ENGINE_WRITE, put_golden, NULL);
	merge_all(r);
	st_change_buffer_allow_removals(r->engine->change_buffer);
	engine_run(r->engine, 1, ENGINE_WRITE, remove_golden, NULL);
	CHECK(file_is(r, KV_META, STR("\2i\0\0\5i\1key\1\2\2i\2\0")));
	CHECK(file_is(r, KV_INDEX, STR("\3key\5value")));
	rig_close(r);
	rig_open(r);
	engine_run(r->engine, 1, ENGINE_READ, find_golden, r);
	merge_all(r);
	CHECK(file_is(r, KV_INDEX, STR("")));
}

static void
records_are_stored_only_once_allowed(void)
{
	struct rig r;

	rig_start(&r, RIG_MEM);
	rig_open(&r);
	rig_run(&r, store_golden);
	rig_run(&r, remove_stored_golden);
	rig_stop(&r);
}

/* ---- an index beyond the cache ---- */

struct load {
	uint32_t first, stride;
	bool removes;
};

static void
load_job(struct kv *kv, void *arg)
{
	struct st_entry_batch batch =
	    st_entry_batch_begin(kv, STR("\0\0\0\1"), BATCH_ENTRIES);
	const struct load *l = arg;
	uint64_t random = l->first;
	uint32_t value[16];
	struct key room;
	struct str key;

	for (uint32_t i = 0; i < BATCH_ENTRIES; i++) {
		for (size_t k = 0; k < sizeof value / sizeof *value; k++)
			value[k] = draw(&random);
		key = key_of(&room, 1, l->first + i * l->stride);
		st_entry_batch_step(&batch);
		if (l->removes)
			kv_del(kv, KV_INDEX, key);
		else
			kv_put(kv, KV_INDEX, key, str_of(value, sizeof value));
	}
	st_entry_batch_end(&batch);
}

static uint64_t
bytes_read_by_process(void)
{
	FILE *f = fopen("/proc/self/io", "r");
	char line[64];

	MUST(f && fgets(line, sizeof line, f));
	fclose(f);
	return strtoull(line + strlen("rchar:"), NULL, 10);
}

/* The index has about 75 bytes for each entry. Each batch spans all of it. */
static void
write_scattered(struct rig *r, bool removes)
{
	const uint32_t stride = 2 * STORED_ENTRIES / BATCH_ENTRIES;
	uint64_t read = bytes_read_by_process();
	uint64_t retries = (uint64_t)metric_total(M_ENGINE_RETRIES);

	for (uint32_t n = 0; n < LOADED_ENTRIES / BATCH_ENTRIES; n++)
		engine_run(r->engine, 1, ENGINE_WRITE, load_job,
		    &(struct load){n * 382 % stride + 1, stride, removes});
	merge_all(r);
	read = bytes_read_by_process() - read;
	CHECK(read < 2 * 75 * STORED_ENTRIES);
	CHECK((uint64_t)metric_total(M_ENGINE_RETRIES) == retries);
}

static void
load_scattered(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;

	st_change_buffer_configure(b, BATCH_ENTRIES, r->conf.cache_bytes / 8);
	st_change_buffer_allow_removals(b);
	for (uint32_t n = 0; n < STORED_ENTRIES; n += BATCH_ENTRIES)
		engine_run(r->engine, 1, ENGINE_WRITE, load_job,
		    &(struct load){2 * n, 2, false});
	merge_all(r);
	CHECK(st_change_buffer_added(b) < STORED_ENTRIES);
	write_scattered(r, false);
	write_scattered(r, true);
}

static void
scattered_batches_share_their_pages(void)
{
	struct rig r;

	rig_start(&r, RIG_WT);
	r.conf.cache_bytes = 8u << 20;
	rig_open(&r);
	rig_run(&r, load_scattered);
	rig_stop(&r);
}

CU_MAIN("change_buffer", {"jobs_see_one_index", jobs_see_one_index},
    {"records_are_stored_only_once_allowed",
	records_are_stored_only_once_allowed},
    {"scattered_batches_share_their_pages",
	scattered_batches_share_their_pages})
