#include "gateway/commands/restore/samples.h"

#include "cluster/system_column.h"
#include "expr/series/chunk.h"
#include "expr/series/layout.h"

/* A window of one series. */
struct window {
	const struct cl_table *table; /* NULL: none yet */
	struct buf series;
	struct ex_times times;
};

struct gw_samples {
	struct gw_stmt *stmt;
	struct gw_writer *writer;
	gw_input_visit *visit;
	void *arg;

	struct window in;
	struct arena *stored; /* of one stored row */
	struct sql_sorter *sorter;
	uint64_t chunks_read;
	struct buf key, row;

	struct window out;
	struct arena *packing, *garbage;
	struct ex_sample samples[EX_CHUNK_SAMPLES];
	uint32_t n;
	uint64_t chunks_written;
};

struct gw_samples *
gw_samples_new(struct gw_portal *p, struct gw_writer *writer,
    gw_input_visit *visit, void *arg)
{
	struct arena *a = p->arena;
	struct gw_samples *s = NEW(a, struct gw_samples);

	s->stmt = &p->stmt;
	s->writer = writer;
	s->visit = visit;
	s->arg = arg;
	s->stored = arena_new(a, "stored samples");
	s->packing = arena_new(a, "restored samples");
	s->garbage = arena_new(a, "series key");
	s->sorter = gw_input_sorter(p, a);
	buf_init(&s->in.series, a);
	buf_init(&s->out.series, a);
	buf_init(&s->key, a);
	buf_init(&s->row, a);
	return s;
}

static bool
is_within(const struct window *w, const struct cl_table *t,
    const struct ex_series_key *k)
{
	return w->table == t && str_eq(buf_view(&w->series), k->series) &&
	       w->times.first <= k->time && k->time <= w->times.last;
}

static void
enter(struct window *w, const struct cl_table *t, const struct ex_series_key *k)
{
	w->table = t;
	buf_set(&w->series, k->series);
	w->times = ex_series_window(t, k->time);
}

/* ---- merging ---- */

/* The winner sorts first: the newest sample, then that of the last chunk. */
static struct err *
sort_sample(struct gw_samples *s, int64_t time, uint64_t chunk, struct str row)
{
	const struct val v = val_str(EX_BYTEA, row);
	struct cl_row_head head = {0};

	(void)cl_row_head(row, &head);
	s->key.len = 0;
	ex_series_put_time(&s->key, s->in.table, time);
	buf_be64(&s->key, ~cl_row_first_stamp(row, head.stamp));
	buf_be64(&s->key, ~chunk);
	return sql_sorter_add(s->sorter, buf_view(&s->key), &v);
}

static struct err *
visit_window(struct gw_samples *s)
{
	size_t prefix = CL_KEY_PREFIX + s->in.series.len;
	struct val *row;
	struct str time;

	if (!s->in.table)
		return NULL;
	s->key.len = 0;
	cl_key_prefix(&s->key, s->in.table->id, 0);
	buf_str(&s->key, buf_view(&s->in.series));
	for (;;) {
		TRY(sql_sorter_next(s->sorter, &time, &row));
		if (!row)
			break;
		time.len -= 2 * sizeof(uint64_t);
		if (str_eq(time, str_skip(buf_view(&s->key), prefix)))
			continue;
		s->key.len = prefix;
		buf_str(&s->key, time);
		TRY(s->visit(s->arg, buf_view(&s->key), row->u.s));
		TRY(gw_stmt_breathe(s->stmt, s->stored));
	}
	sql_sorter_reset(s->sorter);
	return NULL;
}

struct err *
gw_samples_merge(struct gw_samples *s, const struct cl_table *t, struct str key,
    struct str value)
{
	struct ex_series_key k;
	struct ex_chunk chunk;

	arena_reset(s->stored);
	if (!ex_series_split(s->stored, t, str_skip(key, CL_KEY_PREFIX), &k))
		return gw_input_malformed(s->stored, t);
	if (!is_within(&s->in, t, &k)) {
		TRY(visit_window(s));
		enter(&s->in, t, &k);
	}
	if (!k.is_chunk)
		return sort_sample(s, k.time, 0, value);
	if (!ex_chunk_decode(s->stored, value, NULL, &chunk))
		return gw_input_malformed(s->stored, t);
	s->chunks_read++;
	for (uint32_t i = 0; i < chunk.head.count; i++) {
		s->row.len = 0;
		ex_chunk_row(&s->row, &chunk, i);
		TRY(sort_sample(
		    s, chunk.times[i], s->chunks_read, buf_view(&s->row)));
	}
	return NULL;
}

/* ---- packing ---- */

static struct err *
write_chunks(struct gw_samples *s)
{
	for (uint32_t done = 0; done < s->n;) {
		const struct ex_chunk_id id = {
		    EX_CHUNK_INSERTED, s->chunks_written++, 0};
		struct buf key, chunk, row;

		buf_init(&key, s->packing);
		buf_str(&key, buf_view(&s->out.series));
		ex_series_put_time(&key, s->out.table, s->out.times.first);
		ex_series_put_id(&key, &id);
		buf_init(&chunk, s->packing);
		done +=
		    ex_chunk_encode(&chunk, s->samples + done, s->n - done, 0);
		buf_init(&row, s->packing);
		cl_row_begin(&row, 0);
		cl_row_col(
		    &row, EX_CHUNK_COLUMN, CL_TAG_BYTEA, buf_view(&chunk));
		TRY(gw_writer_put(
		    s->writer, s->out.table, buf_view(&key), buf_view(&row)));
	}
	arena_reset(s->packing);
	s->n = 0;
	return NULL;
}

struct err *
gw_samples_pack(struct gw_samples *s, const struct cl_table *t, struct str pk,
    struct str value)
{
	struct ex_series_key k;

	arena_reset(s->garbage);
	if (!ex_series_split(s->garbage, t, pk, &k))
		return gw_input_malformed(s->garbage, t);
	if (!is_within(&s->out, t, &k) || s->n == EX_CHUNK_SAMPLES ||
	    k.time <= s->samples[s->n - 1].time ||
	    arena_bytes(s->packing) > 8 * (size_t)EX_CHUNK_BYTES) {
		TRY(write_chunks(s));
		enter(&s->out, t, &k);
	}
	s->samples[s->n++] = (struct ex_sample){
	    k.time, arena_str(s->packing, str_skip(value, CL_ROW_HEADER))};
	return NULL;
}

struct err *
gw_samples_finish(struct gw_samples *s)
{
	TRY(visit_window(s));
	return write_chunks(s);
}
