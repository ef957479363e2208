/* The buckets of an ordered table against a recount of its rows. */
#include <stdlib.h>

#include "cluster/chunk.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/counts.h"
#include "storage/t/rig.h"

#define TABLE  0x4001u
#define KEYS   1200u
#define SHARDS 12u
#define WEIGHT 8192
#define LANES  4u

static struct rig rig;
static struct cl_shard shard_list[SHARDS];
static struct cl_shards shards;

static uint32_t
below(uint32_t n)
{
	return (uint32_t)rand() % n;
}

static struct str
pk_of(struct arena *a, uint32_t k)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, k);
	return buf_view(&b);
}

static struct st_buckets
buckets_of(struct kv *kv)
{
	struct st_buckets b =
	    st_count_buckets(kv, kv_scratch(kv), TABLE, &shards);

	b.weight_max = WEIGHT;
	return b;
}

static void
run_job(void (*job)(struct kv *kv, void *arg), void *arg)
{
	MUST(engine_run(rig.engine, 1, ENGINE_WRITE, job, arg) == ENGINE_OK);
}

static void
draw_shards(uint32_t n)
{
	uint32_t start = 0;

	shards = (struct cl_shards){.n = n, .list = shard_list};
	for (uint32_t i = 1; i < n; i++)
		shard_list[i].start =
		    pk_of(rig.arena, start += 1 + below(2 * KEYS / n));
}

/* ---- writing ---- */

enum action { PUT, DELETE, DROP };

struct batch {
	uint32_t first, n, stride;
	enum action action;
	bool chunks, unshaped;
	uint32_t bytes;
	struct engine_job job;
};

static struct st_bucket_change
write_key(const struct st_buckets *b, const struct batch *x, uint32_t k)
{
	uint64_t *delta = NEW_N(b->arena, uint64_t, ST_ROW_SUMS);
	struct buf key, row;
	struct str old;

	buf_init(&key, b->arena);
	cl_key_prefix(&key, TABLE, CL_SLOT_ORDERED);
	if (x->chunks)
		cl_chunk_key(&key, pk_of(b->arena, k), 1, x->bytes % 2);
	else
		buf_be32(&key, k);
	if (kv_get(b->kv, KV_ROWS, buf_view(&key), &old))
		b->kind->measure(delta, buf_view(&key), old);
	for (int i = 0; i < ST_ROW_SUMS; i++)
		delta[i] = -delta[i];
	buf_init(&row, b->arena);
	cl_row_begin(&row, (uint8_t)(x->action == PUT ? 0 : CL_ROW_TOMBSTONE));
	if (x->action == PUT)
		cl_row_col(&row, 1, CL_TAG_TEXT,
		    str_of(NEW_N(b->arena, char, x->bytes + 1), x->bytes));
	cl_row_set_stamp(row.p, 1 + x->first);
	if (x->action == DROP) {
		kv_del(b->kv, KV_ROWS, buf_view(&key));
	} else {
		kv_put(b->kv, KV_ROWS, buf_view(&key), buf_view(&row));
		b->kind->measure(delta, buf_view(&key), buf_view(&row));
	}
	return (struct st_bucket_change){
	    str_skip(buf_view(&key), CL_KEY_PREFIX), delta};
}

static void
write_job(struct kv *kv, void *arg)
{
	const struct batch *x = arg;
	struct st_buckets b = buckets_of(kv);
	struct st_bucket_change *list =
	    NEW_N(b.arena, struct st_bucket_change, x->n);

	for (uint32_t i = 0; i < x->n; i++)
		list[i] = write_key(&b, x, (x->first + i * x->stride) % KEYS);
	if (x->unshaped)
		b.shards = NULL;
	st_buckets_change(&b, list, x->n);
}

static struct batch
random_batch(void)
{
	return (struct batch){below(KEYS), 1 + below(below(2) ? 4 : 300),
	    below(2) ? 1 : below(KEYS), below(2) ? PUT : 1 + below(2),
	    !below(4), .bytes = below(100)};
}

static void
tidy_job(struct kv *kv, void *arg)
{
	struct st_buckets b = buckets_of(kv);
	struct str from = STR_NONE;

	(void)arg;
	while (!str_eq(from, ST_CHUNKS_END))
		(void)st_buckets_tidy(&b, &from);
}

/* ---- checking ---- */

static struct st_count
recount(struct kv *kv, struct cl_key_range rows)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct st_count n = {0, 0, 0};
	struct str k, v;

	for (bool more = kv_seek(c, STR_NONE, &k, &v); more;
	     more = kv_next(c, &k, &v)) {
		struct str pk = str_skip(k, CL_KEY_PREFIX);
		struct cl_row_head h;

		if (!cl_ranges_have(
			&rows, 1, cl_is_chunk(pk) ? cl_chunk_owner(pk) : pk))
			continue;
		MUST(cl_row_head(v, &h));
		n.digest += cl_row_digest(k, h.flags, h.stamp);
		if (h.flags & CL_ROW_TOMBSTONE)
			continue;
		n.rows += !cl_is_chunk(pk);
		n.bytes += (int64_t)(k.len + v.len);
	}
	kv_close(c);
	return n;
}

/* A bound may be off by a row with its chunks, and by two small buckets. */
static void
check_bounds(struct kv *kv, struct cl_key_range rows, uint64_t bytes)
{
	const uint64_t offsets[] = {bytes / 4, bytes / 2, bytes / 2};
	struct str bounds[3];

	st_count_bounds(kv, rig.arena, TABLE, rows, offsets, 3, bounds);
	CHECK(str_eq(bounds[1], bounds[2]));
	for (int i = 0; i < 2 && bytes > 2000; i++) {
		int64_t lower =
		    recount(kv, (struct cl_key_range){rows.start, bounds[i]})
			.bytes;

		CHECK(str_cmp(bounds[i], rows.start) > 0 &&
		      cl_ranges_have(&rows, 1, bounds[i]));
		CHECK(llabs(lower - (int64_t)offsets[i]) <
		      450 + (int64_t)bytes / 40);
	}
}

static void
ranges_job(struct kv *kv, void *arg)
{
	(void)arg;
	for (int i = 0; i < 4; i++) {
		uint32_t from = below(KEYS);
		struct cl_key_range rows = {
		    i & 1 ? pk_of(rig.arena, from) : STR_NONE,
		    i & 2 ? pk_of(rig.arena, from + 1 + below(400)) : STR_NONE};
		struct st_count want = recount(kv, rows);
		struct st_count got =
		    st_count_range(kv, rig.arena, TABLE, rows);

		CHECK(memcmp(&want, &got, sizeof got) == 0);
		check_bounds(kv, rows, (uint64_t)want.bytes);
	}
}

/* Counts the buckets. None is too heavy or has items and spans a shard bound.
 */
static void
shape_job(struct kv *kv, void *arg)
{
	struct st_buckets b = buckets_of(kv);
	struct st_bucket_walk w;

	st_bucket_walk_open(
	    &w, &b, (struct cl_key_range){STR_NONE, ST_CHUNKS_END});
	while (st_bucket_walk_next(&w)) {
		struct cl_key_range shard =
		    st_stored_shard(b.arena, &shards, w.at.keys.start);

		CHECK(w.at.sums[ST_SUM_KEYS] * 64 + w.at.sums[ST_SUM_BYTES] <=
		      WEIGHT);
		CHECK(!w.at.sums[ST_SUM_KEYS] ||
		      str_cmp(w.at.keys.end, shard.end) <= 0);
		++*(uint32_t *)arg;
	}
}

static uint32_t
check_shape(void)
{
	uint32_t n = 0;

	run_job(shape_job, &n);
	return n;
}

/* ---- claims ---- */

static void
run(enum rig_kind kind, void (*body)(struct rig *r))
{
	srand((unsigned)cu_seed());
	rig_start(&rig, kind);
	rig_open(&rig);
	draw_shards(1);
	rig_run(&rig, body);
	rig_stop(&rig);
}

static void
random_writes(struct rig *r)
{
	(void)r;
	for (uint32_t round = 0; round < 400; round++) {
		struct batch x = random_batch();

		x.unshaped = round % 20 == 1;
		if (round % 20 == 0)
			draw_shards(below(3) ? 1 + below(SHARDS) : 1);
		if (round % 20 == 5)
			run_job(tidy_job, NULL);
		run_job(write_job, &x);
		run_job(ranges_job, NULL);
		if (round % 20 >= 5)
			(void)check_shape();
	}
}

static void
any_range_has_the_count_of_its_rows(void)
{
	run(RIG_MEM, random_writes);
}

static void
queue(struct rig *r)
{
	(void)r;
	draw_shards(4);
	for (uint32_t k = 0; k < KEYS; k += 5)
		run_job(write_job, &(struct batch){k, 5, 1, PUT, .bytes = 40});
	CHECK(check_shape() < 50);
	run_job(ranges_job, NULL);
	for (uint32_t k = 0; k < KEYS; k += 5)
		run_job(write_job, &(struct batch){k, 5, 1, .action = DROP});
	CHECK(check_shape() == 2);
}

static void
buckets_come_and_go_with_their_rows(void)
{
	run(RIG_MEM, queue);
}

static uint32_t running;

static void
done_ev(void *arg, enum engine_result result)
{
	(void)arg;
	CHECK(result == ENGINE_OK);
	running--;
}

/* No two lanes write one row, so only the buckets' records can conflict. */
static void
concurrent_writes(struct rig *r)
{
	for (int round = 0; round < 10; round++) {
		draw_shards(1 + below(SHARDS));
		for (running = 0; running < 100; running++) {
			struct batch *x = NEW(r->arena, struct batch);

			*x = random_batch();
			x->stride = LANES;
			x->job =
			    (struct engine_job){.lane = 1 + x->first % LANES,
				.kind = ENGINE_WRITE,
				.run = write_job,
				.done = done_ev,
				.arg = x};
			engine_submit(r->engine, &x->job);
		}
		while (running)
			rig_sleep(r, 1000);
		for (int i = 0; i < 10; i++)
			run_job(ranges_job, NULL);
	}
}

static void
lanes_may_change_and_cut_one_bucket_at_once(void)
{
	run(RIG_WT, concurrent_writes);
}

static void
format_job(struct kv *kv, void *arg)
{
	static const uint64_t delta[] = {2, 300, 1, 7};
	struct st_buckets b = buckets_of(kv);
	struct st_bucket_change list[] = {
	    {STR("a"), delta}, {STR("\377a"), delta}};
	struct str v;

	(void)arg;
	st_buckets_change(&b, list, 2);
	CHECK(kv_get(kv, KV_META, STR("C\0\0\100\1\200\1\377"), &v) &&
	      str_eq(v, STR("\1\2\254\2\1\7")));
	CHECK(kv_get(kv, KV_META, STR("C\0\0\100\1\200\1\377\377"), &v));
	st_count_forget(
	    kv, TABLE, (struct cl_span){CL_SLOT_INTERLEAVED, UINT16_MAX});
	CHECK(st_count_sum(
		  kv, TABLE, (struct cl_span){CL_SLOT_INTERLEAVED, UINT16_MAX})
		  .bytes == 600);
}

static void
format(struct rig *r)
{
	uint64_t sums[ST_ROW_SUMS];

	(void)r;
	run_job(format_job, NULL);
	CHECK(!st_bucket_decode(STR("\2\2\2\1\7"), sums, ST_ROW_SUMS));
	CHECK(
	    !st_bucket_decode(STR("\1\2\2\1"), sums, ST_ROW_SUMS) && !sums[0]);
}

static void
the_record_has_its_vector(void)
{
	run(RIG_MEM, format);
}

/* The second shard has an empty bucket. That of the first has lost its count.
 */
static void
wrong_bucket_job(struct kv *kv, void *arg)
{
	struct st_buckets b = buckets_of(kv);
	const struct str end = shard_list[1].start;
	struct cl_key_range keys;
	struct buf record;

	(void)write_key(&b, &(struct batch){.action = PUT}, 0);
	buf_init(&record, b.arena);
	buf_str(&record, b.record_prefix);
	buf_str(&record, end);
	kv_put(kv, KV_META, buf_view(&record), STR("\1\0\0\0\0"));
	tidy_job(kv, arg);
	CHECK(!st_bucket_is_right(&b, end, &keys) && str_eq(keys.end, end));
}

static void
wrong_bucket(struct rig *r)
{
	(void)r;
	draw_shards(2);
	run_job(wrong_bucket_job, NULL);
}

static void
a_wrong_bucket_stays_in_its_shard(void)
{
	run(RIG_MEM, wrong_bucket);
}

CU_MAIN("buckets",
    {"a_wrong_bucket_stays_in_its_shard", a_wrong_bucket_stays_in_its_shard},
    {"any_range_has_the_count_of_its_rows",
	any_range_has_the_count_of_its_rows},
    {"buckets_come_and_go_with_their_rows",
	buckets_come_and_go_with_their_rows},
    {"lanes_may_change_and_cut_one_bucket_at_once",
	lanes_may_change_and_cut_one_bucket_at_once},
    {"the_record_has_its_vector", the_record_has_its_vector})
