/* The scan cache under jobs whose steps interleave, against the rows that each
 * job's transaction would have. */
#include "storage/engine/segments.h"

#include "base/metrics.h"
#include "cluster/key.h"
#include "regress/lib/cu.h"

#define TABLE     16384u
#define KEYS      40u
#define JOBS      4u
#define BYTES     (64u << 10)
#define MINUTE_US 60000000u

struct job {
	struct st_segment_job cached;
	enum { IDLE, BEGUN, READING, WRITING, COMMITTED } state;
	uint32_t rows[KEYS];  /* its snapshot */
	uint32_t first, last; /* what it writes */
};

static uint64_t seed;

static uint32_t
below(uint32_t n)
{
	seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(seed >> 33) % n;
}

/* Neighbours often agree in more than their abbreviations. */
static struct str
key_of(struct arena *a, uint32_t table, uint32_t i)
{
	struct buf b = {.arena = a};

	cl_key_prefix(&b, table, CL_SLOT_INTERLEAVED);
	buf_printf(&b, "%02u-long-middle-%u", i / 3, i % 3);
	return buf_view(&b);
}

/* Offers the job's rows from a key on, as a scan does. */
static bool
fill(struct arena *a, struct job *j, uint32_t table, uint32_t i, uint64_t now)
{
	struct st_segment_lookup l = {.table = table,
	    .pk = str_skip(key_of(a, table, i), CL_KEY_PREFIX),
	    .now_us = now,
	    .would_fill = true};
	uint32_t offsets[2 * KEYS + 1] = {0};
	struct st_segment g = {.table = table, .offsets = offsets};
	struct buf bytes = {.arena = a};

	st_segments_find(&j->cached, a, &l);
	st_segment_release(l.segment);
	if ((l.segment && !l.worn) || !l.fill_rows || !str_eq(l.start, l.pk))
		return false;
	g.start = g.end = l.pk;
	while (i < KEYS && g.n < l.fill_rows && str_cmp(g.end, l.end) < 0) {
		buf_str(&bytes, key_of(a, table, i));
		offsets[2 * g.n + 1] = (uint32_t)bytes.len;
		buf_le32(&bytes, j->rows[i]);
		offsets[2 * ++g.n] = (uint32_t)bytes.len;
		g.end = str_skip(key_of(a, table, ++i), CL_KEY_PREFIX);
	}
	g.bytes = buf_cstr(&bytes);
	st_segment_release(st_segments_add(&j->cached, &g));
	return true;
}

/* Reads a segment as a scan does, and returns the number of wrong rows. */
static uint32_t
check_segment(struct arena *a, struct job *j, uint32_t i, uint32_t *learned)
{
	struct st_segment_lookup l = {
	    .table = TABLE, .pk = str_skip(key_of(a, TABLE, i), CL_KEY_PREFIX)};
	uint32_t wrong = 0, next = 0;

	st_segments_find(&j->cached, a, &l);
	if (!l.segment)
		return 0;
	i -= st_segment_search(l.segment, l.pk);
	for (uint32_t at = 0; at < l.segment->n; at++) {
		struct str row = st_segment_value(l.segment, at);
		struct buf own = {.arena = a};

		buf_le32(&own, j->rows[i + at]);
		if (next < l.n_changes && l.changes[next].at == at) {
			const struct st_segment_change *x = &l.changes[next++];

			*learned += x->known;
			row = x->known ? x->value : buf_view(&own);
			st_segment_learn(&j->cached, l.segment, x->key, row);
		}
		wrong += !str_eq(row, buf_view(&own));
	}
	st_segment_release(l.segment);
	return wrong;
}

static void
begin_transaction(struct arena *a, struct job *j, const uint32_t *rows)
{
	memcpy(j->rows, rows, sizeof j->rows);
	j->state = below(3) ? READING : WRITING;
	j->first = below(KEYS);
	j->last = j->first + (below(8) ? 0 : below(KEYS - j->first));
	if (j->state == WRITING)
		st_segments_write(&j->cached, key_of(a, TABLE, j->first),
		    key_of(a, TABLE, j->last));
}

static void
a_job_sees_its_own_snapshot(void)
{
	struct arena *root = arena_new(NULL, "test"),
		     *a = arena_new(root, "step");
	struct st_segments *c = st_segments_new(root, BYTES);
	uint32_t rows[KEYS] = {0}, hits = 0, learned = 0, wrong = 0;
	struct job jobs[JOBS] = {0};

	for (uint32_t step = 1; step < 100000; step++, arena_reset(a)) {
		struct job *j = &jobs[below(JOBS)];
		uint32_t i = below(KEYS);
		struct str row;

		if (j->state == IDLE) {
			st_segments_begin(&j->cached, c);
			j->state = BEGUN;
		} else if (j->state == BEGUN) {
			begin_transaction(a, j, rows);
		} else if (j->state == WRITING) {
			for (i = j->first; i <= j->last; i++)
				rows[i] = step;
			j->state = COMMITTED;
		} else if (j->state == COMMITTED || !below(12)) {
			st_segments_end(&j->cached);
			j->state = IDLE;
		} else if (!below(4)) {
			wrong += check_segment(a, j, i, &learned);
		} else if (below(2) && st_segments_get(&j->cached,
					   key_of(a, TABLE, i), &row)) {
			struct cur value = cur_of(row);

			hits++;
			wrong += cur_le32(&value) != j->rows[i];
		} else {
			fill(a, j, TABLE, i, 0);
		}
	}
	for (uint32_t i = 0; i < JOBS; i++)
		if (jobs[i].state != IDLE)
			st_segments_end(&jobs[i].cached);
	CHECK(wrong == 0 && hits > 5000 && learned > 1000);
	arena_free(root);
}

static void
a_full_cache_evicts_only_idle_ranges(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct job j = {0};
	uint32_t t = TABLE;
	struct str row;

	st_segments_begin(&j.cached, st_segments_new(a, BYTES));
	while (t < TABLE + 1000 && fill(a, &j, t, 0, 0))
		t++;
	CHECK(t > TABLE + 5 && metric_total(M_NODE_SCAN_CACHE) <= BYTES);
	CHECK(!fill(a, &j, TABLE, 0, MINUTE_US));
	CHECK(fill(a, &j, t, 0, MINUTE_US));
	CHECK(st_segments_get(&j.cached, key_of(a, TABLE, 1), &row));
	CHECK(!st_segments_get(&j.cached, key_of(a, TABLE + 1, 1), &row));
	st_segments_end(&j.cached);
	arena_free(a);
	CHECK(metric_total(M_NODE_SCAN_CACHE) == 0);
}

static void
rows_that_keep_changing_are_not_copied(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_segments *c = st_segments_new(a, BYTES);
	struct job j = {0};

	for (int scan = 0; scan < 8; scan++) {
		st_segments_begin(&j.cached, c);
		CHECK(fill(a, &j, TABLE, 0, 0) == (scan == 0 || scan == 6));
		CHECK(st_segments_missing(&j.cached, TABLE, KEYS, 1000) ==
		      (scan == 4 || scan == 5 ? 100 : 0));
		for (uint32_t i = 0; i < (scan < 5 ? 8 : 1); i++)
			st_segments_write(&j.cached, key_of(a, TABLE, i),
			    key_of(a, TABLE, i));
		st_segments_end(&j.cached);
	}
	CHECK(st_segments_missing(&j.cached, TABLE, 0, 4 * BYTES) == 75);
	arena_free(a);
}

CU_MAIN("segments",
    {"a job sees its own snapshot", a_job_sees_its_own_snapshot},
    {"a full cache evicts only idle ranges",
	a_full_cache_evicts_only_idle_ranges},
    {"rows that keep changing are not copied",
	rows_that_keep_changing_are_not_copied})
