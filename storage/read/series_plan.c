#include "storage/read/series_plan.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "cluster/system_column.h"
#include "storage/engine/kv.h"

#define SEARCH_ROWS 4096u /* that one search reads, about */
/* One step looks at so many chunks, and at so many loose rows. */
#define ITEMS_MAX 4096u
/* An open window is merged once a segment has so many rows. */
#define OPEN_ITEMS 64u
/* A chunk of either size is only rewritten if other rows overlap it. */
#define FULL_SAMPLES (EX_CHUNK_SAMPLES / 2)
#define FULL_BYTES   (16u << 10)
/* A segment ends at the first gap after so many samples. */
#define SEGMENT_SAMPLES (4 * EX_CHUNK_SAMPLES)
/* The limits of one step, which has to fit into a log entry. */
#define STEP_KEY_BYTES (256u << 10)
#define STEP_BYTES     (2u << 20)
#define SAMPLE_WEIGHT  4u /* bytes, beside those of its columns */
/* A stored row counts as so many samples. Each step lowers the sum. */
#define ROW_COST 64u

/* A live stored row. */
struct item {
	struct str key;
	cl_stamp row_stamp;
	struct ex_chunk_head head;
	bool full;
};

struct window {
	struct st_series_plan *plan;
	struct str series; /* with the table's prefix */
	struct ex_times times;
	struct item *items; /* in order of their first times */
	uint32_t n, cap;
	uint32_t read; /* stored rows */
};

/* Consecutive items that are merged together. */
struct segment {
	uint32_t from, to;
	struct ex_times times;
};

/* ---- the rows of a window ---- */

/* The key of a time, followed by `tail`. */
static struct str
key_of(const struct window *w, int64_t time, struct str tail)
{
	struct buf b;

	buf_init(&b, w->plan->arena);
	buf_str(&b, w->series);
	ex_series_put_time(&b, w->plan->table, time);
	buf_str(&b, tail);
	return buf_view(&b);
}

static void
add_item(struct window *w, struct str key, struct str value,
    const struct ex_series_key *k)
{
	struct st_series_plan *p = w->plan;
	struct cl_row_head row;
	struct item it;

	if (!cl_row_head(value, &row) || row.flags & CL_ROW_TOMBSTONE)
		return;
	it = (struct item){.row_stamp = row.stamp,
	    .head = {
		1, cl_row_first_stamp(value, row.stamp), k->time, k->time}};
	if ((k->is_chunk && !ex_chunk_head(value, &it.head)) ||
	    it.head.stamp > p->upto)
		return;
	it.key = arena_str(p->arena, key);
	it.full = it.head.count >= FULL_SAMPLES || value.len >= FULL_BYTES;
	if (it.head.stamp > p->newest)
		p->newest = it.head.stamp;
	w->items =
	    arena_more(p->arena, w->items, w->n, &w->cap, sizeof *w->items);
	w->items[w->n++] = it;
}

static int
by_first_time(const void *left, const void *right)
{
	const struct item *x = left, *y = right;

	if (x->head.first != y->head.first)
		return x->head.first < y->head.first ? -1 : 1;
	return str_cmp(x->key, y->key);
}

/* Lists the first window that has a row from the key `from` on. Returns false
 * if the table has no such row, or a malformed one. */
static bool
read_window(struct kv_cur *c, struct window *w, struct str from)
{
	const struct cl_table *t = w->plan->table;
	struct ex_series_key key;
	struct str k, v, rest;
	uint32_t table, chunks = 0;
	uint16_t slot;
	bool more = kv_seek(c, from, &k, &v);

	if (!more || !cl_key_split(k, &table, &slot, &rest) || table != t->id ||
	    !ex_series_split(w->plan->arena, t, rest, &key))
		return false;
	w->series = key.series = arena_str(
	    w->plan->arena, str_of(k.p, CL_KEY_PREFIX + key.series.len));
	w->times = ex_series_window(t, key.time);
	while (more && str_has_prefix(k, w->series) &&
	       ex_series_split_time(k, &key) && key.time <= w->times.last &&
	       w->n < chunks + ITEMS_MAX) {
		kv_need_row(c->kv, v);
		add_item(w, k, v, &key);
		w->read++;
		if (key.is_chunk)
			chunks = w->n;
		more =
		    key.is_chunk && chunks >= ITEMS_MAX
			? kv_seek(c, key_of(w, key.time, STR("\xff")), &k, &v)
			: kv_next(c, &k, &v);
	}
	if (w->n > 1)
		qsort(w->items, w->n, sizeof *w->items, by_first_time);
	return true;
}

/* ---- the policy ---- */

/* Returns the items from `from` on that overlap each other, one after another.
 */
static struct segment
overlapping(const struct window *w, uint32_t from)
{
	const struct ex_chunk_head *h = &w->items[from].head;
	struct segment s = {from, from + 1, {h->first, h->last}};

	for (; s.to < w->n && w->items[s.to].head.first <= s.times.last; s.to++)
		if (w->items[s.to].head.last > s.times.last)
			s.times.last = w->items[s.to].head.last;
	return s;
}

/* Returns how many items, from the first on, can be deleted as expired. An item
 * that overlaps one that stays may replace some of its samples, and these would
 * reappear if the retention were raised. */
static uint32_t
count_expired(const struct window *w)
{
	int64_t oldest = ex_series_oldest(
	    w->plan->table, w->plan->now - w->plan->unproven_us);
	uint32_t n = 0;

	while (n < w->n) {
		struct segment s = overlapping(w, n);

		if (s.times.last >= oldest)
			break;
		n = s.to;
	}
	return n;
}

static bool
stands_alone(const struct window *w, const struct segment *s)
{
	return s->to == s->from + 1 && w->items[s->from].full;
}

/* Advances *s, which is zero at first, to the next segment that is due. */
static bool
next_segment(const struct window *w, struct segment *s)
{
	const struct st_series_plan *p = w->plan;
	bool closed =
	    p->eager || w->times.last < p->now - p->table->series.late_us;

	while (s->to < w->n) {
		uint32_t samples = 0, counted = s->to;

		*s = overlapping(w, s->to);
		while (s->to < w->n && !stands_alone(w, s)) {
			struct segment more = overlapping(w, s->to);

			while (counted < s->to)
				samples += w->items[counted++].head.count;
			if (samples >= SEGMENT_SAMPLES ||
			    stands_alone(w, &more))
				break;
			s->to = more.to;
			s->times.last = more.times.last;
		}
		if (s->to - s->from >= (closed ? 2 : OPEN_ITEMS))
			return true;
	}
	return false;
}

void
st_series_search(struct kv *kv, struct st_series_plan *p, struct str from)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);

	p->window = STR_NONE;
	p->next = from;
	for (uint32_t read = 0; read < SEARCH_ROWS && !p->window.len;) {
		struct window w = {.plan = p};
		struct segment s = {0};

		p->newest = 0;
		if (!read_window(c, &w, p->next)) {
			p->next = STR_NONE;
			break;
		}
		read += w.read + 8;
		p->next = key_of(&w, w.times.last, STR("\xff"));
		if (count_expired(&w) || next_segment(&w, &s))
			p->window = key_of(&w, w.times.first, STR_NONE);
	}
	kv_close(c);
}

/* ---- the writes ---- */

static void
delete_item(struct st_series_plan *p, const struct item *it, size_t *bytes)
{
	p->conds[p->n_conds++] =
	    (struct cl_cond){CL_COND_STAMP, it->key, it->row_stamp};
	p->writes[p->n_writes++] =
	    (struct cl_write){CL_WRITE_DELETE, it->key, STR_NONE};
	*bytes += it->key.len;
}

static int
by_stamp(const void *left, const void *right)
{
	const struct item *x = left, *y = right;

	if (x->head.stamp != y->head.stamp)
		return x->head.stamp < y->head.stamp ? -1 : 1;
	return str_cmp(x->key, y->key);
}

/* One step may not take all. So replaced samples go before their successors. */
static void
delete_expired(struct window *w)
{
	uint32_t n = count_expired(w);
	size_t bytes = 0;

	if (n > 1)
		qsort(w->items, n, sizeof *w->items, by_stamp);
	for (uint32_t i = 0; i < n && bytes < STEP_KEY_BYTES; i++)
		delete_item(w->plan, &w->items[i], &bytes);
}

/* The samples that replace a segment. */
struct merged {
	struct ex_sample *samples;
	uint32_t n, cap;
	cl_stamp stamp; /* the highest of theirs */
	/* They are all samples up to this time, from the segment's first. */
	int64_t last;
};

/* Reads through the cursor that scans use, so the samples are those that scans
 * return, also of rows that were not listed. Returns false if there is none. */
static bool
merge(struct kv *kv, const struct window *w, const struct segment *s,
    struct merged *m)
{
	struct arena *a = w->plan->arena;
	struct st_series_view view = {
	    .table = w->plan->table, .times = s->times, .upto = w->plan->upto};
	struct kv_cur *c = st_series_open(kv, a, &view);
	struct cl_row_head head;
	struct str k, v;
	size_t bytes = 0;

	for (bool more =
		 kv_seek(c, key_of(w, s->times.first, STR_NONE), &k, &v);
	     more && str_has_prefix(k, w->series) && cl_row_head(v, &head) &&
	     st_series_time(c) <= s->times.last;
	     more = kv_next(c, &k, &v)) {
		struct str columns = str_skip(v, CL_ROW_HEADER);

		if (head.flags & CL_ROW_TOMBSTONE)
			continue;
		bytes += columns.len + SAMPLE_WEIGHT;
		if (bytes > STEP_BYTES)
			break;
		m->samples = arena_more(
		    a, m->samples, m->n, &m->cap, sizeof *m->samples);
		m->last = st_series_time(c);
		m->samples[m->n++] =
		    (struct ex_sample){m->last, arena_str(a, columns)};
		m->stamp =
		    cl_stamp_max(m->stamp, cl_row_first_stamp(v, head.stamp));
	}
	kv_close(c);
	return m->n && !view.corrupt && !kv_failed(kv);
}

/* Returns how many samples the new chunk has taken. */
static uint32_t
put_chunk(const struct window *w, const struct merged *m, uint32_t from)
{
	struct st_series_plan *p = w->plan;
	struct ex_chunk_id id = {EX_CHUNK_COMPACTED, p->writer, from};
	struct buf tail, chunk, row;
	uint32_t n;

	buf_init(&tail, p->arena);
	ex_series_put_id(&tail, &id);
	buf_init(&chunk, p->arena);
	n = ex_chunk_encode(&chunk, m->samples + from, m->n - from,
	    mutate("series_merge_restamps") ? 0 : m->stamp);
	buf_init(&row, p->arena);
	cl_row_begin(&row, 0);
	cl_row_col(&row, EX_CHUNK_COLUMN, CL_TAG_BYTEA, buf_view(&chunk));
	p->writes[p->n_writes++] = (struct cl_write){CL_WRITE_PUT,
	    key_of(w, w->times.first, buf_view(&tail)), buf_view(&row)};
	return n;
}

/* Leaves no writes unless they are a gain. Returns the last time that it has
 * covered. */
static int64_t
plan_step(struct kv *kv, const struct window *w, const struct segment *s)
{
	struct st_series_plan *p = w->plan;
	struct merged m = {.n = 0};
	uint32_t samples = 0, done = 0;
	int64_t needed = INT64_MIN;
	size_t bytes = 0;

	if (!merge(kv, w, s, &m))
		return s->times.last;
	for (uint32_t i = s->from; i < s->to && bytes < STEP_KEY_BYTES; i++) {
		if (w->items[i].head.last > m.last)
			continue;
		delete_item(p, &w->items[i], &bytes);
		samples += w->items[i].head.count;
		if (w->items[i].head.last > needed)
			needed = w->items[i].head.last;
	}
	/* Later samples stay in their rows. */
	while (m.n && m.samples[m.n - 1].time > needed)
		m.n--;
	while (done < m.n && p->n_writes <= 2 * p->n_conds)
		done += put_chunk(w, &m, done);
	if (done < m.n || m.n + ROW_COST * (p->n_writes - p->n_conds) >=
			      samples + ROW_COST * p->n_conds)
		p->n_conds = p->n_writes = 0;
	return m.last;
}

/* Returns the first item from s->from on that ends at or after `time`. */
static uint32_t
first_reaching(const struct window *w, const struct segment *s, int64_t time)
{
	uint32_t i = s->from;

	while (i < s->to && w->items[i].head.last < time)
		i++;
	return i;
}

/* A segment may be longer than a step, and its beginning merged already. The
 * next attempt begins with the items that overlap the first one left over. */
static void
plan_segment(struct kv *kv, const struct window *w, struct segment s)
{
	for (;;) {
		int64_t covered = plan_step(kv, w, &s);
		uint32_t left;

		if (w->plan->n_writes || covered >= s.times.last)
			return;
		s.from++;
		left = first_reaching(w, &s, covered + 1);
		if (left == s.to)
			return;
		s.from = first_reaching(w, &s, w->items[left].head.first);
		s.times.first = w->items[s.from].head.first;
	}
}

void
st_series_plan(struct kv *kv, struct st_series_plan *p, struct str window)
{
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct window w = {.plan = p};
	struct segment s = {0};
	bool found = read_window(c, &w, window);

	kv_close(c);
	p->n_conds = p->n_writes = 0;
	if (!found || !str_eq(key_of(&w, w.times.first, STR_NONE), window))
		return;
	p->conds = NEW_N(p->arena, struct cl_cond, w.n + 1);
	p->writes = NEW_N(p->arena, struct cl_write, 2 * (size_t)w.n + 1);
	delete_expired(&w);
	while (!p->n_writes && next_segment(&w, &s))
		plan_segment(kv, &w, s);
}
