/* The series cursor and compaction against a model, over a sorted array of
 * stored rows. */
#include "expr/val.h"
#include "regress/lib/cu.h"
#include "regress/sim/rng.h"
#include "storage/engine/kv.h"
#include "storage/read/series_plan.h"

#define SERIES   3
#define TIMES    90 /* from -30 on; a window has 25 */
#define FIRST    (-30)
#define ROWS_MAX 1024u
#define TABLE    77u

static const struct cl_column columns[] = {{.id = 1, .type = EX_INT4},
    {.id = 2, .type = EX_TIMESTAMPTZ}, {.id = 3, .type = EX_TEXT}};
static const uint32_t key_columns[] = {1, 2};
static const struct cl_table table = {.id = TABLE,
    .n_columns = 3,
    .columns = columns,
    .n_pkey = 2,
    .pkey = key_columns,
    .n_distribute = 1,
    .series = {.window_us = 25}};

static struct arena *arena;
static struct rng rng;
static struct cl_row stored[ROWS_MAX];
static uint32_t n_stored;
/* The last write of each sample; a stamp of 0 if there is none. */
static struct sample {
	cl_stamp stamp;
	struct str columns;
} model[SERIES][TIMES];

/* ---- the store ---- */

struct position {
	struct kv_cur base;
	uint32_t at;
};

static uint32_t
find(struct str key)
{
	uint32_t i = 0;

	while (i < n_stored && str_cmp(stored[i].key, key) < 0)
		i++;
	return i;
}

static bool
stand(struct kv_cur *c, uint32_t at, struct str *k, struct str *v)
{
	CONTAINER(c, struct position, base)->at = at;
	if (at >= n_stored)
		return false;
	*k = stored[at].key;
	*v = stored[at].value;
	return true;
}

static bool
store_get(struct kv *kv, enum kv_file f, struct str key, struct str *v)
{
	uint32_t i = find(key);

	(void)kv, (void)f;
	*v = stored[i].value;
	return i < n_stored && str_eq(stored[i].key, key);
}

static bool
store_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	return stand(c, find(key), k, v);
}

static bool
store_before(struct kv_cur *c, struct str key, struct str *k, struct str *v)
{
	return stand(c, find(key) - 1, k, v);
}

static bool
store_next(struct kv_cur *c, struct str *k, struct str *v)
{
	return stand(c, CONTAINER(c, struct position, base)->at + 1, k, v);
}

static bool
store_prev(struct kv_cur *c, struct str *k, struct str *v)
{
	return stand(c, CONTAINER(c, struct position, base)->at - 1, k, v);
}

static void
store_close(struct kv_cur *c)
{
	(void)c;
}

static struct kv_cur *
store_open(struct kv *kv, enum kv_file f)
{
	struct position *p = NEW(arena, struct position);

	(void)f;
	p->base.ops = kv->ops;
	return &p->base;
}

static const struct kv_ops store_ops = {.get = store_get,
    .open = store_open,
    .seek = store_seek,
    .seek_before = store_before,
    .next = store_next,
    .prev = store_prev,
    .close = store_close};
static struct kv store = {.ops = &store_ops};

static void
put(struct str key, uint8_t flags, struct str row_columns, cl_stamp stamp)
{
	uint32_t i = find(key);
	struct buf row;

	buf_init(&row, arena);
	cl_row_begin(&row, flags);
	buf_str(&row, row_columns);
	cl_row_set_stamp(row.p, stamp);
	if (i == n_stored || !str_eq(stored[i].key, key)) {
		MUST(n_stored + 1 < ROWS_MAX);
		memmove(stored + i + 1, stored + i,
		    (n_stored++ - i) * sizeof *stored);
	}
	stored[i] = (struct cl_row){key, buf_view(&row)};
}

/* ---- writes ---- */

static struct buf
key_of(int series, int64_t time)
{
	struct buf b;

	buf_init(&b, arena);
	cl_key_prefix(&b, TABLE, 0);
	cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, series);
	ex_series_put_time(&b, &table, time);
	return b;
}

static struct ex_sample
new_sample(int series, int64_t time, cl_stamp stamp)
{
	struct sample *m = &model[series][time - FIRST];
	struct buf b;

	buf_init(&b, arena);
	cl_row_col(&b, 3, CL_TAG_TEXT,
	    str_c(arena_printf(arena, "%u", (unsigned)rng_below(&rng, 9999))));
	if (stamp >= m->stamp)
		*m = (struct sample){stamp, buf_view(&b)};
	return (struct ex_sample){time, buf_view(&b)};
}

static void
write_chunk(int series, int64_t time, cl_stamp stamp, uint32_t number)
{
	struct ex_times w = ex_series_window(&table, time);
	struct buf key = key_of(series, w.first), chunk, col;
	struct ex_sample s[TIMES];
	uint32_t n = 0;

	do {
		s[n++] = new_sample(series, time, stamp);
		time += 1 + (int64_t)rng_below(&rng, 3);
	} while (time <= w.last && time < FIRST + TIMES && rng_below(&rng, 9));
	ex_series_put_id(
	    &key, &(struct ex_chunk_id){EX_CHUNK_INSERTED, stamp, number});
	buf_init(&chunk, arena);
	MUST(ex_chunk_encode(&chunk, s, n, 0) == n);
	buf_init(&col, arena);
	cl_row_col(&col, EX_CHUNK_COLUMN, CL_TAG_BYTEA, buf_view(&chunk));
	put(buf_view(&key), 0, buf_view(&col), stamp);
}

/* One transaction: a loose row, or chunks that probably overlap. */
static void
write_some(cl_stamp stamp)
{
	int series = (int)rng_below(&rng, SERIES);
	int64_t time = FIRST + (int64_t)rng_below(&rng, TIMES);
	uint32_t chunks = (uint32_t)rng_below(&rng, 3);
	struct buf key = key_of(series, time);

	if (!chunks)
		put(buf_view(&key), 0, new_sample(series, time, stamp).columns,
		    stamp);
	for (uint32_t i = 0; i < chunks; i++)
		write_chunk(series, time, stamp, i);
}

/* ---- reads ---- */

static bool
step(struct kv_cur *c, bool reverse, struct str *k, struct str *v)
{
	return reverse ? kv_prev(c, k, v) : kv_next(c, k, v);
}

/* A key of a sample or chunk, a part of one, or one with more bytes. */
static struct str
random_bound(void)
{
	struct buf b = key_of((int)rng_below(&rng, SERIES + 1),
	    FIRST + 5 * (int64_t)rng_below(&rng, TIMES / 5));

	b.len -= rng_below(&rng, 3);
	if (rng_below(&rng, 2))
		buf_u8(&b, (uint8_t)(rng_below(&rng, 4) - 1));
	return buf_view(&b);
}

static void
check_scan(struct str bound, bool reverse, struct ex_times times)
{
	struct st_series_view view = {
	    .table = &table, .times = times, .upto = UINT64_MAX};
	struct kv_cur *c = st_series_open(&store, arena, &view);
	struct str k, v;
	bool more = (reverse ? kv_seek_before : kv_seek)(c, bound, &k, &v);

	for (int n = 0; n < SERIES * TIMES; n++) {
		int i = reverse ? SERIES * TIMES - 1 - n : n;
		int64_t time = FIRST + i % TIMES;
		const struct sample *m = &model[i / TIMES][i % TIMES];
		struct buf key = key_of(i / TIMES, time);

		if (!m->stamp || time < times.first || time > times.last ||
		    (str_cmp(buf_view(&key), bound) < 0) != reverse)
			continue;
		while (more && v.p[1] & CL_ROW_TOMBSTONE)
			more = step(c, reverse, &k, &v);
		MUST(more && str_eq(k, buf_view(&key)));
		MUST(str_eq(str_skip(v, CL_ROW_HEADER), m->columns));
		more = step(c, reverse, &k, &v);
	}
	for (; more; more = step(c, reverse, &k, &v))
		MUST(v.p[1] & CL_ROW_TOMBSTONE);
	CHECK(!view.corrupt);
	kv_close(c);
}

static void
check_scans(void)
{
	struct ex_times all = {INT64_MIN, INT64_MAX};
	struct ex_times some = {FIRST + (int64_t)rng_below(&rng, TIMES),
	    FIRST + (int64_t)rng_below(&rng, TIMES)};
	struct buf first = key_of(-1, 0);

	check_scan(buf_view(&first), false, all);
	check_scan(random_bound(), rng_below(&rng, 2), all);
	check_scan(random_bound(), rng_below(&rng, 2), some);
}

/* ---- compaction ---- */

static bool
conditions_hold(const struct st_series_plan *p)
{
	struct cl_row_head head;
	struct str row;

	for (uint32_t i = 0; i < p->n_conds; i++)
		if (!kv_get(&store, KV_ROWS, p->conds[i].key, &row) ||
		    !cl_row_head(row, &head) || head.stamp != p->conds[i].arg)
			return false;
	return true;
}

/* Plans a step for the next window with work; false if there is none. */
static bool
plan_step(struct st_series_plan *p, cl_stamp upto)
{
	struct buf first = key_of(-1, 0);

	*p = (struct st_series_plan){.arena = arena,
	    .table = &table,
	    .eager = true,
	    .upto = upto,
	    .writer = rng_below(&rng, UINT64_MAX),
	    .next = buf_view(&first)};
	while (p->next.len && !p->n_writes) {
		st_series_search(&store, p, p->next);
		if (p->window.len)
			st_series_plan(&store, p, p->window);
	}
	return p->n_writes;
}

static void
apply_step(const struct st_series_plan *p, cl_stamp stamp)
{
	for (uint32_t i = 0; i < p->n_writes; i++) {
		const struct cl_write *w = &p->writes[i];

		if (w->kind == CL_WRITE_DELETE)
			put(w->key, CL_ROW_TOMBSTONE, STR_NONE, stamp);
		else
			put(w->key, 0, str_skip(w->value, CL_ROW_HEADER),
			    stamp);
	}
}

static void
begin(uint64_t round)
{
	arena = arena_new(NULL, "test");
	rng = rng_of(cu_seed(), round);
	n_stored = 0;
	memset(model, 0, sizeof model);
}

static void
scans_return_the_last_write_of_each_sample(void)
{
	for (uint64_t round = 0; round < 20; round++) {
		begin(round);
		for (cl_stamp stamp = 1; stamp < 60; stamp++) {
			write_some(stamp);
			check_scans();
		}
		arena_free(arena);
	}
}

static void
compaction_loses_no_concurrent_write(void)
{
	struct st_series_plan p;

	for (uint64_t round = 0; round < 20; round++) {
		begin(round);
		for (cl_stamp stamp = 10; stamp < 400; stamp += 10) {
			bool planned;

			write_some(stamp);
			write_some(stamp + 1);
			planned = plan_step(&p, stamp - rng_below(&rng, 10));
			write_some(stamp + 2);
			if (planned && conditions_hold(&p))
				apply_step(&p, stamp + 3);
			check_scans();
		}
		arena_free(arena);
	}
}

static void
compaction_ends_with_one_row_per_window(void)
{
	struct st_series_plan p;
	uint32_t live = 0;
	cl_stamp stamp;

	begin(0);
	for (stamp = 1; stamp < 300; stamp++)
		write_some(stamp);
	while (plan_step(&p, stamp)) {
		MUST(stamp < 400);
		apply_step(&p, ++stamp);
	}
	check_scans();
	for (uint32_t i = 0; i < n_stored; i++)
		live += !(stored[i].value.p[1] & CL_ROW_TOMBSTONE);
	CHECK(live == SERIES * 5);
	arena_free(arena);
}

CU_MAIN("storage/series",
    {"scans_return_the_last_write_of_each_sample",
	scans_return_the_last_write_of_each_sample},
    {"compaction_loses_no_concurrent_write",
	compaction_loses_no_concurrent_write},
    {"compaction_ends_with_one_row_per_window",
	compaction_ends_with_one_row_per_window})
