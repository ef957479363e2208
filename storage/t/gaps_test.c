/* Gaps (engine/gaps.h) and the walk over them, compared with models. */
#include "storage/engine/gap_walk.h"

#include "cluster/key.h"
#include "regress/lib/cu.h"
#include "storage/engine/kv.h"
#include "storage/rows/view.h"
#include "storage/t/rig.h"

#define TABLE 16384u
#define KEYS  600u

static struct arena *arena;
static uint64_t seed;
static struct str keys[KEYS];

static uint32_t
below(uint32_t n)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(seed >> 33) % n;
}

/* Each key has a head of two bytes, which so many neighbors share, then
 * padding, then its number. */
static void
begin(uint32_t sharing, uint32_t padding)
{
	arena = arena_new(NULL, "test");
	seed = cu_seed();
	for (uint32_t k = 0; k < KEYS; k++) {
		struct buf b;

		buf_init(&b, arena);
		cl_key_prefix(&b, TABLE, CL_SLOT_ORDERED);
		buf_be16(&b, (uint16_t)(k / sharing));
		for (uint32_t i = 0; i < padding; i++)
			buf_u8(&b, UINT8_MAX);
		buf_be16(&b, (uint16_t)k);
		keys[k] = buf_view(&b);
	}
}

static uint32_t
number_of(const uint8_t *end)
{
	return (uint32_t)(end[-2] << 8 | end[-1]);
}

static struct st_gap_key
gap_key(uint32_t k)
{
	struct st_gap_key key;

	st_gap_key_set(&key, keys[k], str_skip(keys[k], CL_KEY_PREFIX));
	return key;
}

/* ---- concurrent jobs ---- */

#define JOBS 4u

struct job {
	struct st_gap_job gaps;
	bool running;
	bool sees[KEYS];    /* the live rows of its transaction */
	int8_t wrote[KEYS]; /* 1: a row; -1: a tombstone */
};

static bool committed[KEYS];

static void
write_key(struct job *j)
{
	uint32_t k = below(KEYS);

	st_gaps_write(&j->gaps, keys[k]);
	j->wrote[k] = below(12) ? -1 : 1;
	/* These overflow the list of reports, and at times end the watch. */
	for (uint32_t i = below(300)  ? 0
			  : below(20) ? 1100
				      : 100000;
	     i > 0; i--)
		st_gaps_write(&j->gaps, STR("\0\0\104\0\x80\0k"));
}

static void
record_run(struct job *j)
{
	uint32_t low = below(KEYS), high = low;

	while (high + 1 < KEYS && !j->sees[high] && below(40))
		high++;
	st_gaps_add(
	    &j->gaps, &(struct st_gap){gap_key(low), gap_key(high), 0}, 1);
}

/* Returns whether it has found a gap. */
static bool
check_gap(struct job *j)
{
	struct st_gap_key at = gap_key(below(KEYS));
	struct st_gap gap;

	if (st_gaps_find(&j->gaps, &at, below(2), &gap) != ST_GAP_FOUND)
		return false;
	for (uint32_t k = number_of(gap.low.bytes + gap.low.len) + 1;
	     k < number_of(gap.high.bytes + gap.high.len); k++)
		MUST(!j->sees[k]);
	return true;
}

static void
end_job(struct job *j)
{
	for (uint32_t k = 0; k < KEYS; k++)
		committed[k] = j->wrote[k] ? j->wrote[k] > 0 : committed[k];
	st_gaps_end(&j->gaps);
	j->running = false;
}

static void
run_jobs(uint64_t bytes)
{
	struct st_gaps *all = st_gaps_new(arena, bytes);
	struct job *jobs = NEW_N(arena, struct job, JOBS);
	uint32_t found = 0;

	memset(committed, 0, sizeof committed);
	for (uint32_t step = 0; step < 60000; step++) {
		struct job *j = &jobs[below(JOBS)];

		if (!j->running) {
			st_gaps_begin(&j->gaps, all, below(2));
			memcpy(j->sees, committed, sizeof committed);
			memset(j->wrote, 0, sizeof j->wrote);
			j->running = true;
		} else if (!below(12)) {
			end_job(j);
		} else if (!j->gaps.reads_only) {
			write_key(j);
		} else if (below(2)) {
			record_run(j);
		} else {
			found += check_gap(j);
		}
	}
	for (struct job *j = jobs; j < jobs + JOBS; j++)
		end_job(j);
	CHECK(found > 100);
}

static void
a_gap_has_no_row_of_the_job_that_finds_it(void)
{
	begin(1, 0);
	run_jobs(1u << 20);
	run_jobs(4000);
	arena_free(arena);
}

/* ---- walks ---- */

#define ROUNDS 80u
#define ROUND  CL_STAMP_OF_MS(100)

static struct rig rig;
static struct st_history *history;
static bool model[ROUNDS + 1][KEYS];
static uint32_t round_now;

static void
store(struct kv *kv, uint32_t k, bool live)
{
	uint8_t row[CL_ROW_HEADER] = {
	    CL_ROW_FORMAT, live ? 0 : CL_ROW_TOMBSTONE};
	cl_stamp stamp = round_now * ROUND;
	struct cl_row_head h;
	struct buf scratch;
	struct str old;

	buf_init(&scratch, arena);
	if (kv_get(kv, KV_ROWS, keys[k], &old) && cl_row_head(old, &h) &&
	    h.stamp < stamp)
		st_history_put_row(
		    kv, &scratch, keys[k], arena_str(arena, old), stamp);
	cl_row_set_stamp(row, stamp);
	kv_put(kv, KV_ROWS, keys[k], str_of(row, sizeof row));
	model[round_now][k] = live;
}

/* A queue with random keys, which begins with many tombstones. */
static void
round_job(struct kv *kv, void *arg)
{
	(void)arg;
	memcpy(model[round_now], model[round_now - 1], sizeof *model);
	for (uint32_t k = 0; k < KEYS; k++)
		if (round_now == 1 || (model[round_now][k] && !below(4)))
			store(kv, k, false);
	for (uint32_t i = below(4); i > 0; i--)
		store(kv, below(KEYS), true);
}

struct scan {
	uint32_t round; /* of its snapshot; 0: it has none */
	bool reverse, jumps;
	uint32_t steps; /* out */
};

static bool
seek_to(const struct scan *s, struct kv_cur *c, uint32_t k, struct str *key,
    struct str *row)
{
	return s->reverse
		   ? kv_seek_before(c, cl_key_after(arena, keys[k]), key, row)
		   : kv_seek(c, keys[k], key, row);
}

static void
scan_job(struct kv *kv, void *arg)
{
	struct scan *s = arg;
	struct st_as_of at = {.history = history, .stamp = s->round * ROUND};
	struct kv_cur *c = kv_open(
	    s->round ? st_history_view(kv, arena, &at, TABLE) : kv, KV_ROWS);
	struct st_gap_walk w = {.stored = st_view_cursor_below(c),
	    .reverse = s->reverse,
	    .snapshot = at.stamp,
	    .now = round_now * ROUND};
	bool missing[KEYS], more;
	struct str key, row;

	memcpy(missing, model[s->round ? s->round : round_now], sizeof missing);
	more = seek_to(s, c, s->reverse ? KEYS - 1 : 0, &key, &row);
	for (s->steps = 0; more; s->steps++) {
		uint32_t k = number_of((const uint8_t *)key.p + key.len);
		enum st_gap_step step = ST_GAP_STEP;

		if (row.p[1] & CL_ROW_TOMBSTONE)
			step = st_gap_walk_pass(&w, c, &key, &row);
		else
			missing[k] = false;
		if (step == ST_GAP_MOVED || step == ST_GAP_ENDED) {
			more = step == ST_GAP_MOVED;
		} else if (s->jumps && k > 9 && k + 9 < KEYS && !below(30)) {
			memset(missing + (s->reverse ? k - 8 : k + 1), 0, 8);
			more = seek_to(
			    s, c, s->reverse ? k - 9 : k + 9, &key, &row);
		} else {
			more = (s->reverse ? kv_prev : kv_next)(c, &key, &row);
		}
	}
	st_gap_walk_end(&w);
	CHECK(!at.why && !memchr(missing, true, sizeof missing));
}

static uint32_t
scan(struct scan s)
{
	MUST(engine_run(rig.engine, ENGINE_LANE_ANY, ENGINE_READ, scan_job,
		 &s) == ENGINE_OK);
	return s.steps;
}

static void
walk_rounds(struct rig *r)
{
	rig_open(r);
	history = st_history_new(arena);
	for (round_now = 1; round_now <= ROUNDS; round_now++) {
		MUST(engine_run(r->engine, 0, ENGINE_WRITE, round_job, NULL) ==
		     ENGINE_OK);
		for (int i = 0; i < 6; i++)
			scan((struct scan){
			    .round = below(3) ? 1 + below(round_now) : 0,
			    .reverse = below(2),
			    .jumps = !below(3)});
	}
	round_now = ROUNDS;
	scan((struct scan){.round = 0});
	CHECK(scan((struct scan){.round = ROUNDS}) < KEYS / 2);
	CHECK(scan((struct scan){.reverse = true}) < KEYS / 2);
	rig_close(r);
}

static void
walk(uint32_t sharing, uint32_t padding)
{
	begin(sharing, padding);
	rig_start(&rig, RIG_MEM);
	rig_run(&rig, walk_rounds);
	rig_stop(&rig);
	arena_free(arena);
}

static void
a_walk_finds_every_row_of_its_snapshot(void)
{
	walk(1, 0);
}

static void
keys_may_be_longer_than_the_bounds_of_gaps(void)
{
	walk(3, ST_GAP_KEY_MAX);
	walk(3, ST_GAP_KEY_MAX - 8);
}

CU_MAIN("gaps",
    {"a_gap_has_no_row_of_the_job_that_finds_it",
	a_gap_has_no_row_of_the_job_that_finds_it},
    {"a_walk_finds_every_row_of_its_snapshot",
	a_walk_finds_every_row_of_its_snapshot},
    {"keys_may_be_longer_than_the_bounds_of_gaps",
	keys_may_be_longer_than_the_bounds_of_gaps})
