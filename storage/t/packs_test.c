/* Packs against a model, their stored form, and jobs that race for them. */
#include <endian.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/metrics.h"
#include "cluster/msg.h"
#include "regress/lib/cu.h"
#include "storage/engine/checksums.h"
#include "storage/engine/kv.h"
#include "storage/engine/pack.h"
#include "storage/engine/packs_int.h"
#include "storage/t/rig.h"

#define TABLE      7u
#define KEYS       2400u
#define WRITERS    2u
#define STRETCH    60u /* consecutive keys of one writer */
#define JOBS       250u
#define OPERATIONS 12u
#define RESTARTS   2u
#define VALUE_MAX  700u

struct key {
	uint8_t bytes[CL_KEY_PREFIX + sizeof(uint32_t)];
};

static struct str
key_of(struct key *room, uint32_t number)
{
	const uint32_t table = htobe32(TABLE);

	number = htobe32(number);
	memcpy(room->bytes, &table, sizeof table);
	room->bytes[4] = CL_SLOT_ORDERED >> 8;
	room->bytes[5] = CL_SLOT_ORDERED & 0xff;
	memcpy(room->bytes + CL_KEY_PREFIX, &number, sizeof number);
	return str_of(room->bytes, sizeof room->bytes);
}

static uint32_t
number_of(struct str key)
{
	struct cur c = cur_of(str_skip(key, CL_KEY_PREFIX));

	return cur_be32(&c);
}

/* A few values are too large for a pack. */
static struct str
value_of(char *room, uint32_t version)
{
	size_t len = version % 53 ? 4 + version % 90 : VALUE_MAX;

	memset(room, (int)(version % 100), len);
	memcpy(room + len - 2, &version, 2);
	return str_of(room, len);
}

static uint32_t
draw(uint64_t *state)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(*state >> 33);
}

static void
put_version(struct kv *kv, enum kv_file f, uint32_t n, uint32_t version)
{
	char bytes[VALUE_MAX];
	struct key room;

	kv_put(kv, f, key_of(&room, n), value_of(bytes, version));
}

static bool
has_version(struct kv *kv, enum kv_file f, uint32_t n, uint32_t version)
{
	char bytes[VALUE_MAX];
	struct key room;
	struct str v;

	return kv_get(kv, f, key_of(&room, n), &v)
		   ? version && str_eq(v, value_of(bytes, version))
		   : !version;
}

/* ---- the model ---- */

struct model {
	uint32_t versions[KEYS]; /* 0: absent */
	uint64_t random;
	bool wrong;
};

/* The writers share one id, but each has its own keys and lane. */
static struct writer {
	struct rig *rig;
	enum kv_file file;
	uint32_t number;
	struct model committed, now;
	struct kv_cur *cursor;
	uint32_t at; /* of the cursor; KEYS: nowhere */
} writers[WRITERS];
static unsigned running;

static bool
owns(const struct writer *w, uint32_t n)
{
	return n < KEYS && n / STRETCH % WRITERS == w->number;
}

/* Passes the other writer's records, and compares the first of this one's with
 * the model's from `from` on. */
static void
expect(struct writer *w, uint32_t from, bool forward, bool found,
    struct cl_row got)
{
	char bytes[VALUE_MAX];

	while (found && !owns(w, number_of(got.key)))
		found = (forward ? kv_next : kv_prev)(
		    w->cursor, &got.key, &got.value);
	while (from < KEYS && !w->now.versions[from])
		from = forward ? from + 1 : from - 1;
	w->at = from < KEYS ? from : KEYS;
	if (w->at == KEYS)
		w->now.wrong |= found;
	else
		w->now.wrong |=
		    !found || number_of(got.key) != from ||
		    !str_eq(got.value, value_of(bytes, w->now.versions[from]));
}

static void
step(struct writer *w, bool forward)
{
	struct cl_row got;
	bool found =
	    (forward ? kv_next : kv_prev)(w->cursor, &got.key, &got.value);

	expect(w, forward ? w->at + 1 : w->at - 1, forward, found, got);
}

static void
seek(struct writer *w, uint32_t n, bool forward)
{
	struct cl_row got;
	struct key room;
	bool found = (forward ? kv_seek : kv_seek_before)(
	    w->cursor, key_of(&room, n), &got.key, &got.value);

	expect(w, n - !forward, forward, found, got);
}

static void
move_cursor(struct writer *w, uint32_t n)
{
	bool forward = draw(&w->now.random) % 2;

	if (w->at == KEYS || draw(&w->now.random) % 3 == 0)
		seek(w, n, forward);
	for (unsigned i = n % 16; i && w->at < KEYS && !w->now.wrong; i--)
		step(w, forward);
}

static void
change(struct kv *kv, struct writer *w, uint32_t n, bool removes)
{
	uint32_t *version = &w->now.versions[n],
		 next = draw(&w->now.random) + 1;
	char bytes[VALUE_MAX];
	struct key room;

	if (!owns(w, n))
		return;
	if (removes) {
		kv_del(kv, w->file, key_of(&room, n));
		*version = 0;
	} else if (w->file == KV_ROWS && next % 4 == 0) {
		w->now.wrong |= kv_put_new(kv, w->file, key_of(&room, n),
				    value_of(bytes, next)) != !*version;
		*version = *version ? *version : next;
	} else {
		put_version(kv, w->file, n, *version = next);
	}
}

static void
delete_range(struct kv *kv, struct writer *w, uint32_t n, uint32_t most)
{
	struct key from, to;
	uint32_t end = n;

	for (; owns(w, end) && end < n + most; end++)
		w->now.versions[end] = 0;
	kv_del_range(kv, w->file, key_of(&from, n), key_of(&to, end));
}

/* As a large UPDATE does. */
static void
replace_at_cursor(struct kv *kv, struct writer *w, uint32_t n)
{
	seek(w, n, true);
	for (unsigned i = n % 100; i && w->at < KEYS && !w->now.wrong; i--) {
		uint32_t *version = &w->now.versions[w->at];
		char bytes[VALUE_MAX];
		struct key room;

		*version = draw(&w->now.random) + 1;
		if (w->file == KV_ROWS)
			kv_replace(w->cursor, key_of(&room, w->at),
			    value_of(bytes, *version));
		else
			put_version(kv, w->file, w->at, *version);
		if (n % 3)
			step(w, true);
		else /* to the same record, or one of the next */
			seek(w, (w->at + *version % 3) % KEYS, true);
	}
}

static void
operate(struct kv *kv, struct writer *w)
{
	uint32_t n = draw(&w->now.random), kind = draw(&w->now.random);
	uint32_t count = draw(&w->now.random) % 200, stride = 1 + count % 3;

	n = (kind & 64 ? n : w->at + KEYS - 10 + n % 20) % KEYS;
	switch (kind % 10) {
	case 0:
	case 1:
		move_cursor(w, n);
		break;
	case 2:
		for (uint32_t i = n; i < n + 4 && owns(w, i); i++)
			w->now.wrong |=
			    !has_version(kv, w->file, i, w->now.versions[i]);
		break;
	case 3:
	case 4:
		change(kv, w, n, kind & 128);
		break;
	case 5:
		for (uint32_t i = n; i < n + count && i < KEYS; i += stride)
			change(kv, w, i, kind % 7 == 0);
		break;
	case 6:
		replace_at_cursor(kv, w, n);
		break;
	default:
		for (uint32_t i = 0; i < stride; i++)
			delete_range(kv, w, n + i * STRETCH, 1 + count);
	}
}

static void
random_job(struct kv *kv, void *arg)
{
	struct writer *w = arg;

	w->now = w->committed;
	w->at = KEYS;
	w->cursor = kv_open(kv, w->file);
	kv_expect_run(kv, w->file, draw(&w->now.random) % 4);
	for (unsigned i = 0; i < OPERATIONS && !kv_failed(kv); i++)
		operate(kv, w);
	if (draw(&w->now.random) % 10 == 0 && !kv_failed(kv))
		kv_abort(kv);
}

static void
check_job(struct kv *kv, void *arg)
{
	struct writer *w = arg;

	w->now = w->committed;
	for (uint32_t n = 0; n < KEYS; n++)
		w->now.wrong |= owns(w, n) && !has_version(kv, w->file, n,
						  w->now.versions[n]);
	w->cursor = kv_open(kv, w->file);
	for (seek(w, 0, true); w->at < KEYS;)
		step(w, true);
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

	for (unsigned i = 0; i < JOBS && !w->now.wrong; i++) {
		if (i % 16 == 0)
			check_all(w);
		if (engine_run(w->rig->engine, 1 + w->number, ENGINE_WRITE,
			random_job, w) == ENGINE_OK)
			w->committed = w->now;
		CHECK(!w->now.wrong);
		w->committed.random = w->now.random;
	}
	running--;
}

static void
write_at_random(struct rig *r)
{
	st_packs_configure(r->engine->packs, 1);
	for (running = 0; running < WRITERS; running++)
		fiber_spawn(r->world, "writer", FIBER_STACK_NODE, writer_fiber,
		    &writers[running]);
	while (running)
		rig_sleep(r, 1000);
	for (uint32_t i = 0; i < WRITERS; i++)
		check_all(&writers[i]);
}

static bool
conflict_ev(void *random)
{
	return draw(random) % 8 == 0;
}

static void
run_model(enum rig_kind kind, enum kv_file f)
{
	uint64_t packed = metric_total(M_ENGINE_RECORDS_PACKED);
	uint64_t changed = metric_total(M_ENGINE_PACKS_CHANGED);
	uint64_t random = cu_seed();
	struct rig r;

	rig_start(&r, kind);
	r.hooks = (struct engine_mem_hooks){&random, .conflict = conflict_ev};
	memset(writers, 0, sizeof writers);
	for (uint32_t i = 0; i < WRITERS; i++) {
		writers[i].rig = &r;
		writers[i].file = f;
		writers[i].number = i;
		writers[i].committed.random = draw(&random);
	}
	for (unsigned i = 0; i < RESTARTS; i++) {
		if (i)
			rig_close(&r);
		rig_open(&r);
		rig_run(&r, write_at_random);
	}
	rig_stop(&r);
	CHECK(metric_total(M_ENGINE_RECORDS_PACKED) > packed + 500);
	CHECK(metric_total(M_ENGINE_PACKS_CHANGED) > changed + 20);
}

static void
jobs_see_single_records(void)
{
	run_model(RIG_MEM, KV_ROWS);
	run_model(RIG_MEM, KV_INDEX);
	run_model(RIG_WT, KV_ROWS);
	run_model(RIG_WT, KV_INDEX);
}

/* ---- the stored form ---- */

struct range {
	uint32_t first, end, stride;
	bool found;
};

static void
put_run(struct kv *kv, void *arg)
{
	const struct range *r = arg;

	kv_expect_run(kv, KV_ROWS, r->end - r->first);
	for (uint32_t n = r->first; n < r->end; n += r->stride)
		put_version(kv, KV_ROWS, n, 90);
}

static void
find_run(struct kv *kv, void *arg)
{
	struct range *r = arg;

	r->found = true;
	for (uint32_t n = r->first; n < r->end; n += r->stride)
		r->found &= has_version(kv, KV_ROWS, n, 90);
}

static void
scan_all(struct kv *kv, void *count)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct str k, v;

	*(uint32_t *)count = 0;
	for (bool more = kv_seek(c, STR(""), &k, &v); more;
	     more = kv_next(c, &k, &v))
		++*(uint32_t *)count;
}

static void
purge(struct kv *kv, void *arg)
{
	const struct range *r = arg;
	struct key from, to;

	kv_del_range(kv, KV_ROWS, key_of(&from, r->first), key_of(&to, r->end));
}

static void
marker_ev(void *found, struct str key, struct str value)
{
	CHECK(str_eq(key, STR("q\0\0\0\0\7")) && !value.len);
	*(bool *)found = true;
}

static bool
has_marker(const struct rig *r)
{
	bool found = false;

	engine_mem_each_stored(r->disk, KV_META, marker_ev, &found);
	return found;
}

static struct str
pack_at(const struct rig *r, uint32_t n)
{
	struct key room;

	return engine_mem_pack(r->disk, KV_ROWS, key_of(&room, n));
}

#define LENGTHS   "\12\6"
#define RECORD(n) "\0\0\0\7\200\0\0\0\0" n "\200\1ZZZ\0"

static void
store_golden(struct rig *r)
{
	struct range loose = {0, 8, 1, false}, packed = {8, 16, 1, false};
	struct range half = {0, 12, 1, false};

	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &loose);
	CHECK(!pack_at(r, 0).len && !has_marker(r));
	st_packs_configure(r->engine->packs, 8);
	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &packed);
	CHECK(str_eq(pack_at(r, 8),
	    STR("p\1\10" LENGTHS LENGTHS LENGTHS LENGTHS LENGTHS LENGTHS LENGTHS
		    LENGTHS RECORD("\10") RECORD("\11") RECORD("\12")
			RECORD("\13") RECORD("\14") RECORD("\15") RECORD("\16")
			    RECORD("\17"))));
	CHECK(has_marker(r));
	engine_run(r->engine, 1, ENGINE_WRITE, purge, &half);
	CHECK(has_marker(r));
	engine_run(r->engine, 1, ENGINE_WRITE, purge, &packed);
	CHECK(!has_marker(r));
}

static void
in_rig(enum rig_kind kind, void (*fn)(struct rig *r))
{
	struct rig r;

	rig_start(&r, kind);
	rig_open(&r);
	rig_run(&r, fn);
	rig_stop(&r);
}

static void
packs_are_stored_only_once_allowed(void)
{
	in_rig(RIG_MEM, store_golden);
}

/* Whichever bit changes, no reader gets a wrong row or misses one unnoticed. */
static void
flip_each_byte(struct rig *r)
{
	struct range all = {0, 20, 1, false};
	struct str pack;

	st_packs_configure(r->engine->packs, 8);
	st_checksums_enable(r->engine->checksums = st_checksums_new(r->arena));
	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &all);
	pack = pack_at(r, 0);
	MUST(pack.len > 0);
	for (size_t i = 0; i < pack.len; i++) {
		char *byte = (char *)(uintptr_t)pack.p + i;

		*byte = (char)(*byte ^ 1 << i % 8);
		CHECK(engine_run(r->engine, 0, ENGINE_READ, find_run, &all) ==
		      ENGINE_CORRUPT);
		*byte = (char)(*byte ^ 1 << i % 8);
	}
}

static void
damage_is_noticed(void)
{
	in_rig(RIG_MEM, flip_each_byte);
}

/* ---- two jobs at once ---- */

/* Both take their snapshots, and then write in this order. */
static struct racer {
	struct rig *rig;
	struct range range;
	_Atomic bool has_begun, done;
	struct racer *other;
	bool is_first;
	unsigned attempts;
} racers[2];

static void
await(_Atomic bool *flag)
{
	for (unsigned ms = 0; !*flag && ms < RIG_WAIT_MS; ms++)
		usleep(1000);
}

static void
racing_job(struct kv *kv, void *arg)
{
	struct racer *x = arg;

	x->attempts++;
	(void)has_version(kv, KV_ROWS, KEYS, 0);
	x->has_begun = true;
	await(x->is_first ? &x->other->has_begun : &x->other->done);
	put_run(kv, &x->range);
}

static void
racer_fiber(void *arg)
{
	struct racer *x = arg;

	(void)engine_run_slow(
	    x->rig->engine, 1 + x->is_first, ENGINE_WRITE, racing_job, x);
	x->done = true;
}

/* Returns the attempts of the second job. */
static unsigned
race(struct rig *r, struct range first, struct range second)
{
	racers[0] = (struct racer){r, first, .other = &racers[1]};
	racers[1] = (struct racer){r, second, .other = &racers[0]};
	racers[0].is_first = true;
	for (unsigned i = 0; i < 2; i++)
		fiber_spawn(r->world, "racer", FIBER_STACK_NODE, racer_fiber,
		    &racers[i]);
	while (!racers[0].done || !racers[1].done)
		rig_sleep(r, 1000);
	for (unsigned i = 0; i < 2; i++) {
		engine_run(r->engine, ENGINE_LANE_POOL, ENGINE_READ, find_run,
		    &racers[i].range);
		CHECK(racers[i].range.found);
	}
	CHECK(racers[0].attempts == 1);
	return racers[1].attempts;
}

static struct range
keys(uint32_t first, uint32_t end, uint32_t stride)
{
	return (struct range){first, end, stride, false};
}

static void
run_races(struct rig *r)
{
	struct range marked = keys(0, 20, 1);
	uint32_t count;

	st_packs_configure(r->engine->packs, 8);
	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &marked);
	CHECK(race(r, keys(100, 140, 2), keys(121, 122, 1)) > 1);
	CHECK(race(r, keys(221, 222, 1), keys(200, 240, 2)) > 1);
	CHECK(race(r, keys(300, 340, 2), keys(301, 341, 2)) > 1);
	CHECK(race(r, keys(400, 420, 1), keys(420, 440, 1)) == 1);
	CHECK(race(r, keys(401, 402, 1), keys(417, 418, 1)) > 1);
	engine_run(r->engine, ENGINE_LANE_POOL, ENGINE_READ, scan_all, &count);
	CHECK(count == 20 + 21 + 21 + 40 + 40);
}

static void
only_overlapping_jobs_retry(void)
{
	in_rig(RIG_WT, run_races);
}

/* ---- searches for packs ---- */

#define LOOSE 1000u

static const struct kv_ops *engine_ops;
static unsigned seeks;

static bool
counted_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	seeks++;
	return engine_ops->seek(c, key, k, v);
}

/* Such a search would walk over all the records that the snapshot lacks. */
static void
put_loose_beside_pack(struct kv *kv, void *key_len)
{
	struct kv_ops counting = *(engine_ops = kv->packer->engine);
	char bytes[2 * CLEAR_KEY_BYTES] = {0};
	struct key room;

	(void)has_version(kv, KV_ROWS, KEYS, 0);
	racers[1].has_begun = true;
	await(&racers[0].done);
	counting.seek = counted_seek;
	kv->packer->engine = &counting;
	seeks = 0;
	for (uint32_t n = 100; n < 100 + LOOSE; n++) {
		memcpy(bytes, key_of(&room, n).p, sizeof room.bytes);
		kv_put(
		    kv, KV_ROWS, str_of(bytes, *(size_t *)key_len), STR("v"));
	}
	kv->packer->engine = engine_ops;
	kv_abort(kv);
}

static void
count_searches(struct rig *r)
{
	size_t lengths[] = {sizeof(struct key), (size_t)2 * CLEAR_KEY_BYTES};
	struct range marked = keys(0, 20, 1);

	st_packs_configure(r->engine->packs, 8);
	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &marked);
	for (uint32_t i = 0; i < 2; i++) {
		uint32_t first = 2 * LOOSE + 100 * i;

		racers[0] = (struct racer){r, keys(first, first + 100, 1),
		    .other = &racers[1], .is_first = true};
		racers[1] = (struct racer){.rig = r};
		fiber_spawn(r->world, "racer", FIBER_STACK_NODE, racer_fiber,
		    &racers[0]);
		(void)engine_run_slow(r->engine, 1, ENGINE_WRITE,
		    put_loose_beside_pack, &lengths[i]);
		CHECK(racers[0].done && seeks == 1);
	}
}

static void
a_job_searches_once_beside_a_new_pack(void)
{
	in_rig(RIG_WT, count_searches);
}

/* ---- a rollback ---- */

static void
purge_and_abort(struct kv *kv, void *arg)
{
	const struct range *r = arg;

	purge(kv, arg);
	CHECK(has_version(kv, KV_ROWS, r->first, 0));
	kv_abort(kv);
}

static void
roll_back_a_purge(struct rig *r)
{
	struct range packed = {8, 16, 1, false};

	st_packs_configure(r->engine->packs, 8);
	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &packed);
	engine_run(r->engine, 1, ENGINE_WRITE, purge_and_abort, &packed);
	engine_run(r->engine, 1, ENGINE_READ, find_run, &packed);
	CHECK(packed.found);
}

static void
a_rollback_brings_a_pack_back(void)
{
	in_rig(RIG_MEM, roll_back_a_purge);
}

/* ---- seeks within a pack ---- */

static void
seek_and_replace(struct kv *kv, void *arg)
{
	const struct range *r = arg;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	char bytes[VALUE_MAX];
	struct key room;
	struct str k, v;

	kv_expect_run(kv, KV_ROWS, r->end - r->first);
	for (uint32_t n = r->first; n < r->end; n++) {
		CHECK(
		    kv_seek(c, key_of(&room, n), &k, &v) && number_of(k) == n);
		kv_replace(c, key_of(&room, n), value_of(bytes, 90));
	}
}

static void
count_rewrites(struct rig *r)
{
	struct range all = {0, 10 * ST_PACK_RECORDS, 1, false};
	uint64_t before = metric_total(M_ENGINE_PACKS_CHANGED);

	st_packs_configure(r->engine->packs, 8);
	engine_run(r->engine, 1, ENGINE_WRITE, put_run, &all);
	engine_run(r->engine, 1, ENGINE_WRITE, seek_and_replace, &all);
	CHECK(metric_total(M_ENGINE_PACKS_CHANGED) - before == 10);
}

static void
a_job_that_seeks_each_row_rewrites_each_pack_once(void)
{
	in_rig(RIG_MEM, count_rewrites);
}

CU_MAIN("packs",
    {"a_job_that_seeks_each_row_rewrites_each_pack_once",
	a_job_that_seeks_each_row_rewrites_each_pack_once},
    {"a_rollback_brings_a_pack_back", a_rollback_brings_a_pack_back},
    {"jobs_see_single_records", jobs_see_single_records},
    {"packs_are_stored_only_once_allowed", packs_are_stored_only_once_allowed},
    {"a_job_searches_once_beside_a_new_pack",
	a_job_searches_once_beside_a_new_pack},
    {"damage_is_noticed", damage_is_noticed},
    {"only_overlapping_jobs_retry", only_overlapping_jobs_retry})
