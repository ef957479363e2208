/* The runs of the change buffer against a model, their stored form, and the
 * page reads that they save. */
#include <endian.h>

#include "cluster/key.h"
#include "cluster/msg.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/engine/run_store.h"
#include "storage/t/rig.h"

#define IDS        3u /* the last one gets no runs */
#define ID_KEYS    400u
#define KEYS       (IDS * ID_KEYS)
#define WRITERS    2u
#define JOBS       200u
#define OPERATIONS 16u
#define RESTARTS   2u
#define RUN_MIN    4u

static const enum kv_file files[] = {KV_INDEX, KV_HISTORY};

struct __attribute__((packed)) key {
	uint32_t id;
	uint16_t slot;
	uint8_t owner;
	uint32_t number;
};

static struct str
key_of(struct key *room, uint32_t id, uint32_t owner, uint32_t number)
{
	*room = (struct key){htobe32(id), htobe16(CL_SLOT_INTERLEAVED),
	    (uint8_t)owner, htobe32(number)};
	return str_of(room, sizeof *room);
}

static uint32_t
draw(uint64_t *state)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(*state >> 33);
}

static void
allow_runs(struct rig *r, uint64_t buffer_bytes)
{
	struct st_change_buffer *b = r->engine->change_buffer;

	st_change_buffer_configure(b, 1, buffer_bytes);
	st_change_buffer_allow_removals(b);
	st_change_buffer_allow_runs(b, RUN_MIN);
}

static void
merge_all(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;

	MUST(st_change_buffer_claim(b));
	while (st_change_buffer_is_used(b)) {
		st_change_buffer_age_runs(b);
		(void)st_change_buffer_merge(r->engine);
		(void)st_change_buffer_merge_runs(r->engine);
	}
	st_change_buffer_release(b);
}

/* A batch that has already missed the cache. */
static struct st_entry_batch
cold_batch(struct kv *kv, struct str first, uint32_t n)
{
	struct st_entry_batch batch = st_entry_batch_begin(kv, first, n);

	batch.measures = false;
	return batch;
}

/* ---- the model ---- */

struct model {
	uint32_t values[2][KEYS]; /* 0: absent */
	uint64_t random;
	bool wrong;
};

/* Each has its own lane, and its own keys under the same ids. */
static struct writer {
	struct rig *rig;
	uint32_t owner;
	struct model committed, now;
	struct kv_cur *cursor; /* or NULL */
	uint32_t file, at;     /* of the cursor; KEYS: nowhere */
} writers[WRITERS];
static unsigned running;

static struct str
nth_key(const struct writer *w, struct key *room, uint32_t n)
{
	return key_of(room, 1 + n / ID_KEYS, w->owner, n % ID_KEYS);
}

/* Some values are too long for a block. */
static struct str
value_of(char *room, uint32_t value)
{
	size_t len = value % 64 ? sizeof value : ST_PACK_BYTES;

	memset(room, 0, len);
	memcpy(room, &value, sizeof value);
	return str_of(room, len);
}

static bool
is_value(struct str found, uint32_t value)
{
	char room[ST_PACK_BYTES];

	return value && str_eq(found, value_of(room, value));
}

/* Compares a cursor's result with the writer's first record from `from` on. */
static void
expect(struct writer *w, uint32_t from, bool forward, bool found,
    struct cl_row *got)
{
	const uint32_t *values = w->now.values[w->file];
	struct key room;

	while (found && (uint8_t)got->key.p[CL_KEY_PREFIX] != w->owner)
		found = (forward ? kv_next : kv_prev)(
		    w->cursor, &got->key, &got->value);
	while (from < KEYS && !values[from])
		from = forward ? from + 1 : from - 1;
	w->at = from < KEYS ? from : KEYS;
	if (w->at == KEYS)
		w->now.wrong |= found;
	else
		w->now.wrong |= !found ||
				!str_eq(got->key, nth_key(w, &room, from)) ||
				!is_value(got->value, values[from]);
}

static void
close_cursor(struct writer *w)
{
	if (w->cursor)
		kv_close(w->cursor);
	w->cursor = NULL;
	w->at = KEYS;
}

static void
move_cursor(struct kv *kv, struct writer *w, uint32_t n)
{
	bool forward = draw(&w->now.random) % 2;
	struct cl_row got;
	struct key room;

	if (!w->cursor) {
		w->file = draw(&w->now.random) % 2;
		w->cursor = kv_open(kv, files[w->file]);
	}
	if (w->at == KEYS || draw(&w->now.random) % 3 == 0)
		expect(w, n - !forward, forward,
		    (forward ? kv_seek : kv_seek_before)(
			w->cursor, nth_key(w, &room, n), &got.key, &got.value),
		    &got);
	for (unsigned i = n % 32; i && w->at < KEYS && !w->now.wrong; i--)
		expect(w, forward ? w->at + 1 : w->at - 1, forward,
		    (forward ? kv_next : kv_prev)(
			w->cursor, &got.key, &got.value),
		    &got);
}

static void
check_key(struct kv *kv, struct writer *w, uint32_t f, uint32_t n)
{
	struct key room;
	struct str v;

	w->now.wrong |= kv_get(kv, files[f], nth_key(w, &room, n), &v)
			    ? !is_value(v, w->now.values[f][n])
			    : w->now.values[f][n] != 0;
}

static void
change_key(struct kv *kv, struct writer *w, uint32_t f, uint32_t n)
{
	uint32_t *value = &w->now.values[f][n];
	char bytes[ST_PACK_BYTES];
	struct key room;

	*value = draw(&w->now.random) % 3 ? draw(&w->now.random) + 1 : 0;
	if (*value)
		kv_put(kv, files[f], nth_key(w, &room, n),
		    value_of(bytes, *value));
	else
		kv_del(kv, files[f], nth_key(w, &room, n));
}

static void
delete_range(struct kv *kv, struct writer *w, uint32_t f, uint32_t n)
{
	uint32_t keys = 1 + draw(&w->now.random) % 150;
	struct key from, to;

	if (n % ID_KEYS + keys >= ID_KEYS)
		return;
	kv_del_range(
	    kv, files[f], nth_key(w, &from, n), nth_key(w, &to, n + keys));
	memset(&w->now.values[f][n], 0, keys * sizeof(uint32_t));
}

/* Keys may repeat, and those of the history may be out of order. A batch that
 * declares one entry goes to the buffer itself, unless it follows runs. */
static void
write_batch(struct kv *kv, struct writer *w)
{
	uint32_t first = draw(&w->now.random) % (IDS - 1) * ID_KEYS;
	uint32_t gap = 3 + draw(&w->now.random) % 30;
	bool is_small = gap > 28;
	struct st_entry_batch batch;
	struct key room;

	close_cursor(w);
	batch =
	    cold_batch(kv, nth_key(w, &room, first), is_small ? 1 : RUN_MIN);
	for (uint32_t n = draw(&w->now.random) % gap; n < ID_KEYS;
	     n += draw(&w->now.random) % gap) {
		uint32_t kind = draw(&w->now.random) % 256;

		st_entry_batch_step(&batch);
		change_key(kv, w, 0, first + n);
		if (kind % 2 == 0)
			change_key(kv, w, 1, first + (kind ? n : n / 2));
	}
	st_entry_batch_end(&batch);
}

/* Half of its keys lie around its cursor. */
static void
random_job(struct kv *kv, void *arg)
{
	struct writer *w = arg;

	w->now = w->committed;
	w->cursor = NULL;
	w->at = KEYS;
	for (unsigned i = 0; i < OPERATIONS && !kv_failed(kv); i++) {
		uint32_t n = draw(&w->now.random), kind = draw(&w->now.random);
		uint32_t f = w->cursor ? w->file : kind >> 8 & 1;

		n = (kind & 64 ? n : w->at + KEYS - 3 + n % 7) % KEYS;
		if (kind % 32 < 2)
			write_batch(kv, w);
		else if (kind % 128 == 2)
			delete_range(kv, w, f, n);
		else if (kind % 32 < 12)
			move_cursor(kv, w, n);
		else if (kind % 32 < 20)
			check_key(kv, w, f, n);
		else
			change_key(kv, w, f, n);
	}
	if (draw(&w->now.random) % 10 == 0 && !kv_failed(kv))
		kv_abort(kv);
}

static void
check_job(struct kv *kv, void *arg)
{
	struct writer *w = arg;

	w->now = w->committed;
	for (uint32_t f = 0; f < 2; f++)
		for (uint32_t n = 0; n < KEYS; n++)
			check_key(kv, w, f, n);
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
		if (engine_run(w->rig->engine, 1 + w->owner, ENGINE_WRITE,
			random_job, w) == ENGINE_OK)
			w->committed = w->now;
		CHECK(!w->now.wrong);
		w->committed.random = w->now.random;
	}
	running--;
}

/* Merges take many jobs, so the restart interrupts some. They also pause, so
 * that the runs reach their limit. */
static void
write_and_merge(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;
	uint64_t random = writers->committed.random;

	allow_runs(r, 12u << 10);
	for (running = 0; running < WRITERS; running++)
		fiber_spawn(r->world, "writer", FIBER_STACK_NODE, writer_fiber,
		    &writers[running]);
	MUST(st_change_buffer_claim(b));
	while (running) {
		uint32_t kind = draw(&random) % 256;

		if (kind < 2) {
			st_change_buffer_age_runs(b);
			st_change_buffer_age_runs(b);
		}
		if (kind % 8 == 0)
			(void)st_change_buffer_merge(r->engine);
		if (kind == 2 || !st_change_buffer_merge_runs(r->engine))
			rig_sleep(r, kind == 2 ? 10000 : 100);
	}
	st_change_buffer_release(b);
}

static void
no_run_job(struct kv *kv, void *arg)
{
	uint64_t highest;

	(void)arg;
	CHECK(!st_runs_discover(kv, &highest) && highest == 0);
}

static void
merge_and_check(struct rig *r)
{
	check_all(writers);
	merge_all(r);
	for (uint32_t i = 0; i < WRITERS; i++)
		check_all(&writers[i]);
	engine_run(r->engine, 1, ENGINE_READ, no_run_job, NULL);
}

static uint64_t
delay_ev(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)step;
	return draw(arg) % (lane <= WRITERS ? 400 : 100);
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
		writers[i].owner = i;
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
jobs_see_one_file(void)
{
	run_model(RIG_MEM);
	run_model(RIG_WT);
}

/* ---- the stored form ---- */

#define KEY_A         "\0\0\0\7a"
#define KEY_B         "\0\0\0\7b"
#define GOLDEN_RECORD "\1\1\1\1\0\13\5" KEY_A "\5" KEY_B
#define GOLDEN_BLOCK  "p\1\2\5\1\5\0" KEY_A "v" KEY_B
#define RECORD_KEY    "i\3\1\0\0\0\7\1"
#define BLOCK_KEY     "i\5\0\0\0\0\0\0\0\1" KEY_B
#define ONLY_GUARDS   "\2i\3\0\2i\4\0\2i\6\0"

static void
put_golden(struct kv *kv, void *arg)
{
	struct st_entry_batch batch = cold_batch(kv, STR(KEY_A), RUN_MIN);

	(void)arg;
	st_entry_batch_step(&batch);
	kv_put(kv, KV_INDEX, STR(KEY_A), STR("v"));
	kv_del(kv, KV_INDEX, STR(KEY_B));
	st_entry_batch_end(&batch);
}

static void
put_b(struct kv *kv, void *arg)
{
	(void)arg;
	kv_put(kv, KV_INDEX, STR(KEY_B), STR("w"));
}

static void
get_a(struct kv *kv, void *found)
{
	struct str value;

	*(bool *)found = kv_get(kv, KV_INDEX, STR(KEY_A), &value);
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
	bool found;

	engine_run(r->engine, 1, ENGINE_WRITE, put_b, NULL);
	allow_runs(r, 1000);
	engine_run(r->engine, 1, ENGINE_WRITE, put_golden, NULL);
	CHECK(file_is(r, KV_META,
	    STR("\2i\3\0\10" RECORD_KEY "\22" GOLDEN_RECORD "\2i\4\0"
		"\17" BLOCK_KEY "\22" GOLDEN_BLOCK "\2i\6\0")));
	CHECK(file_is(r, KV_INDEX, STR("\5" KEY_B "\1w")));
	rig_close(r);
	rig_open(r);
	engine_run(r->engine, 1, ENGINE_READ, get_a, &found);
	CHECK(found);
	merge_all(r);
	CHECK(file_is(r, KV_META, STR(ONLY_GUARDS)));
	CHECK(file_is(r, KV_INDEX, STR("\5" KEY_A "\1v")));
}

static void
put_junk(struct kv *kv, void *key)
{
	kv_put(kv, KV_META, *(struct str *)key, STR("junk"));
}

static void
damage(struct rig *r, struct str key)
{
	bool found;

	allow_runs(r, 1000);
	engine_run(r->engine, 1, ENGINE_WRITE, put_golden, NULL);
	engine_run(r->engine, 1, ENGINE_WRITE, put_junk, &key);
	CHECK(engine_run(r->engine, 1, ENGINE_READ, get_a, &found) ==
	      ENGINE_CORRUPT);
	merge_all(r);
}

static void
damage_block(struct rig *r)
{
	damage(r, STR(BLOCK_KEY));
	CHECK(file_is(r, KV_META, STR(ONLY_GUARDS)));
}

/* The next run must not get the block that was left behind. */
static void
damage_record(struct rig *r)
{
	damage(r, STR(RECORD_KEY));
	rig_close(r);
	rig_open(r);
	allow_runs(r, 1000);
	engine_run(r->engine, 1, ENGINE_WRITE, put_golden, NULL);
	CHECK(engine_mem_stored(r->disk, KV_META, STR("i\3\1\0\0\0\7\2")).len >
	      0);
}

static void
in_memory(void (*body)(struct rig *r))
{
	struct rig r;

	rig_start(&r, RIG_MEM);
	rig_open(&r);
	rig_run(&r, body);
	rig_stop(&r);
}

static void
the_stored_form_is_stable(void)
{
	in_memory(store_golden);
}

static void
damage_fails_readers_but_not_the_merge(void)
{
	in_memory(damage_block);
	in_memory(damage_record);
}

/* ---- an index of several times the cache ---- */

#define BATCH_ENTRIES 1000u
#define BATCHES       200u
#define ENTRY_BYTES   75u

static void
load_job(struct kv *kv, void *arg)
{
	struct st_entry_batch batch =
	    st_entry_batch_begin(kv, STR("\0\0\0\1"), BATCH_ENTRIES);
	uint64_t random = *(uint32_t *)arg;
	uint32_t value[16];
	struct key room;

	for (uint32_t i = 0; i < BATCH_ENTRIES; i++) {
		struct str key =
		    key_of(&room, 1, 0, i * BATCHES + *(uint32_t *)arg);

		for (size_t k = 0; k < sizeof value / sizeof *value; k++)
			value[k] = draw(&random);
		st_entry_batch_step(&batch);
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

/* Each batch spans the whole index. The buffer alone would fill 30 times, and
 * read half of the final index for each. */
static void
load_scattered(struct rig *r)
{
	struct st_change_buffer *b = r->engine->change_buffer;
	uint64_t read = bytes_read_by_process();

	allow_runs(r, r->conf.cache_bytes / 8);
	MUST(st_change_buffer_claim(b));
	for (uint32_t n = 0; n < BATCHES; n++) {
		engine_run(r->engine, 1, ENGINE_WRITE, load_job, &n);
		while (st_change_buffer_merge_runs(r->engine))
			continue;
	}
	st_change_buffer_release(b);
	merge_all(r);
	read = bytes_read_by_process() - read;
	CHECK(st_change_buffer_added(b) == 0);
	CHECK(read < 6 * ENTRY_BYTES * BATCH_ENTRIES * BATCHES);
}

static void
a_scattered_load_reads_its_entries_a_few_times(void)
{
	struct rig r;

	rig_start(&r, RIG_WT);
	r.conf.cache_bytes = 4u << 20;
	rig_open(&r);
	rig_run(&r, load_scattered);
	rig_stop(&r);
}

CU_MAIN("buffered_runs", {"jobs_see_one_file", jobs_see_one_file},
    {"the_stored_form_is_stable", the_stored_form_is_stable},
    {"damage_fails_readers_but_not_the_merge",
	damage_fails_readers_but_not_the_merge},
    {"a_scattered_load_reads_its_entries_a_few_times",
	a_scattered_load_reads_its_entries_a_few_times})
