#include "gateway/txn/series_write.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "expr/series/chunk.h"
#include "expr/series/layout.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/txn/series_view.h"

#define BUFFER_BYTES (16u << 20)
#define BLOCK_MIN    64u
#define BLOCK_MAX    2048u
/* A statement with fewer samples than this per series writes loose rows. */
#define CHUNK_MIN 8u
/* In a block, so does one with fewer samples than this in all. */
#define BLOCK_BULK   512u
#define FLUSH_WRITES 256u
#define FLUSH_BYTES  (1u << 20)

/* Samples in the order of arrival: each a time and a length, as below, and the
 * columns of its row. */
struct block {
	struct block *next;
	size_t len, cap;
	char bytes[];
};
#define SAMPLE_HEAD (sizeof(int64_t) + sizeof(uint32_t))

/* The buffered samples of one series. */
struct series {
	struct block *first, *last;
	uint32_t n;
};

struct gw_series_buffer {
	const struct cl_table *table;
	struct cl_table chunks; /* see chunk_table */
	struct arena *arena;    /* of `series` and the samples */
	struct map *series;     /* by series key */
	struct buf row;
	struct gw_series_buffer *next; /* of another table */
};

/* ---- buffering ---- */

static struct gw_series_buffer *
find_buffer(const struct gw_overlay_source *os, const struct cl_table *t)
{
	struct gw_series_buffer *b = os->series;

	while (b && b->table->id != t->id)
		b = b->next;
	return b;
}

static struct gw_series_buffer *
buffer_new(struct gw_overlay_source *os, const struct cl_table *t)
{
	struct gw_series_buffer *b =
	    NEW(os->src.arena, struct gw_series_buffer);

	b->table = t;
	b->arena = arena_new(os->src.arena, "buffered samples");
	b->series = map_new(b->arena);
	buf_init(&b->row, os->src.arena);
	b->next = os->series;
	os->series = b;
	return b;
}

static void
append(struct gw_series_buffer *b, const struct ex_series_key *key,
    struct str columns)
{
	struct series *s = map_get(b->series, key->series);
	size_t size = SAMPLE_HEAD + columns.len;
	uint32_t len = (uint32_t)columns.len;
	struct block *to;

	if (!s) {
		s = NEW(b->arena, struct series);
		map_put(b->series, key->series, s);
	}
	to = s->last;
	if (!to || to->cap - to->len < size) {
		size_t cap = !to                   ? BLOCK_MIN
			     : to->cap < BLOCK_MAX ? 2 * to->cap
						   : BLOCK_MAX;

		if (cap < size)
			cap = size;
		to = arena_alloc_raw(b->arena, sizeof *to + cap);
		*to = (struct block){.cap = cap};
		*(s->last ? &s->last->next : &s->first) = to;
		s->last = to;
	}
	memcpy(to->bytes + to->len, &key->time, sizeof key->time);
	memcpy(to->bytes + to->len + sizeof key->time, &len, sizeof len);
	memcpy(to->bytes + to->len + SAMPLE_HEAD, columns.p, columns.len);
	to->len += size;
	s->n++;
}

/* ---- making chunks ---- */

struct numbered {
	struct ex_sample sample;
	uint32_t arrival;
};

static int
by_time(const void *left, const void *right)
{
	const struct numbered *x = left, *y = right;

	if (x->sample.time != y->sample.time)
		return x->sample.time < y->sample.time ? -1 : 1;
	return (x->arrival > y->arrival) - (x->arrival < y->arrival);
}

/* Sorts the samples, keeps the last of each time, and returns their number. */
static uint32_t
sort_samples(struct arena *a, struct ex_sample *s, uint32_t n)
{
	struct numbered *all = NEW_N(a, struct numbered, n);
	uint32_t kept = 0;

	for (uint32_t i = 0; i < n; i++)
		all[i] = (struct numbered){s[i], i};
	qsort(all, n, sizeof *all, by_time);
	for (uint32_t i = 0; i < n; i++)
		if (i + 1 == n || all[i + 1].sample.time != all[i].sample.time)
			s[kept++] = all[i].sample;
	return kept;
}

static struct ex_sample *
samples_of(struct arena *a, const struct series *s, uint32_t *n)
{
	struct ex_sample *out = arena_alloc_raw(a, s->n * sizeof *out);
	bool rising = true;
	uint32_t i = 0, len;

	for (const struct block *b = s->first; b; b = b->next) {
		for (size_t at = 0; at < b->len; at += SAMPLE_HEAD + len, i++) {
			const char *p = b->bytes + at;

			memcpy(&out[i].time, p, sizeof out[i].time);
			memcpy(&len, p + sizeof out[i].time, sizeof len);
			out[i].columns = str_of(p + SAMPLE_HEAD, len);
			rising &= !i || out[i].time > out[i - 1].time;
		}
	}
	*n = rising ? i : sort_samples(a, out, i);
	return out;
}

struct flushing {
	struct gw_overlay_source *os;
	struct gw_series_buffer *buffer;
	struct arena *arena; /* of the writes */
	struct sql_write *writes;
	size_t n, bytes;
};

/* The table as it encodes the rows of chunks: its columns, which are all NULL,
 * and the chunk column. */
static struct cl_table
chunk_table(struct arena *a, const struct cl_table *t)
{
	struct cl_column *columns =
	    NEW_N(a, struct cl_column, t->n_columns + 1);
	struct cl_table chunks = *t;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		columns[i] = t->columns[i];
		columns[i].missing = STR_NONE;
	}
	columns[t->n_columns] = (struct cl_column){.id = EX_CHUNK_COLUMN,
	    .name = STR("chunk"),
	    .type = EX_BYTEA,
	    .typmod = -1};
	chunks.columns = columns;
	chunks.n_columns++;
	return chunks;
}

/* row_size_max applies to samples, not to chunks. */
static struct err *
write_chunks(struct flushing *f, struct arena *a)
{
	struct gw_stmt *stmt = f->os->src.stmt;
	size_t row_max = stmt->row_max;
	struct err *e;

	stmt->row_max = CL_PART_MAX;
	e = gw_overlay_store(f->os, a, f->writes, f->n);
	stmt->row_max = row_max;
	arena_reset(f->arena);
	f->n = f->bytes = 0;
	return e ? e : gw_stmt_breathe(stmt, a);
}

static void
put_next_id(struct gw_overlay_source *os, struct buf *key)
{
	struct ex_chunk_id *id = gw_overlay_chunks(os->overlay);

	if (!id->n)
		*id = (struct ex_chunk_id){EX_CHUNK_INSERTED,
		    world_random_u64(os->src.stmt->worker->world), 0};
	ex_series_put_id(key, id);
	id->n++;
}

/* Adds a chunk of the first samples, and returns how many it has taken. */
static uint32_t
add_chunk(struct flushing *f, struct str series, const struct ex_sample *s,
    uint32_t n)
{
	const struct cl_table *t = f->buffer->table;
	struct ex_times window = ex_series_window(t, s[0].time);
	struct val *vals = NEW_N(f->arena, struct val, t->n_columns + 1);
	uint32_t in = 1;
	struct buf key, chunk;

	while (in < n && in < 2 * EX_CHUNK_SAMPLES && s[in].time <= window.last)
		in++;
	buf_init(&key, f->arena);
	buf_str(&key, series);
	ex_series_put_time(&key, t, window.first);
	put_next_id(f->os, &key);
	buf_init(&chunk, f->arena);
	in = ex_chunk_encode(&chunk, s, in, 0);
	for (uint32_t i = 0; i < t->n_columns; i++)
		vals[i] = val_null(t->columns[i].type);
	vals[t->n_columns] = val_str(EX_BYTEA, buf_view(&chunk));
	f->writes[f->n++] = (struct sql_write){.kind = SQL_UPSERT,
	    .table = &f->buffer->chunks,
	    .key = buf_view(&key),
	    .vals = vals,
	    .distinct = true};
	f->bytes += chunk.len;
	return in;
}

static struct err *
flush_all(struct flushing *f, struct arena *a)
{
	struct arena *each = arena_new(f->buffer->arena, "series");
	struct str series;
	size_t at = 0;
	void *v;

	while (map_next(f->buffer->series, &at, &series, &v)) {
		uint32_t n;
		struct ex_sample *s = samples_of(each, v, &n);

		for (uint32_t i = 0; i < n;) {
			i += add_chunk(f, series, s + i, n - i);
			if (f->n == FLUSH_WRITES || f->bytes >= FLUSH_BYTES)
				TRY(write_chunks(f, a));
		}
		arena_reset(each);
	}
	return f->n ? write_chunks(f, a) : NULL;
}

static struct err *
flush(struct gw_overlay_source *os, struct arena *a, struct gw_series_buffer *b)
{
	struct flushing f = {.os = os,
	    .buffer = b,
	    .arena = arena_new(b->arena, "chunks"),
	    .writes = NEW_N(b->arena, struct sql_write, FLUSH_WRITES)};
	struct err *e;

	if (!b->chunks.id)
		b->chunks = chunk_table(os->src.arena, b->table);
	e = flush_all(&f, a);
	arena_reset(b->arena);
	b->series = map_new(b->arena);
	return e;
}

struct err *
gw_series_flush(struct gw_overlay_source *os, struct arena *a)
{
	for (struct gw_series_buffer *b = os->series; b; b = b->next)
		TRY(flush(os, a, b));
	return NULL;
}

/* ---- writes ---- */

static struct err *
split_key(struct arena *a, const struct sql_write *w, struct ex_series_key *key)
{
	const struct cl_table *t = w->table;
	const struct cl_column *time =
	    cl_table_column_id(t, t->pkey[t->n_pkey - 1]);

	if (w->kind == SQL_UPDATE || w->kind == SQL_DELETE)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot change or delete samples of time-series table "
		    "\"%.*s\"",
		    STR_FMT(t->name));
	if (CL_KEY_PREFIX + w->key.len + 2 * EX_CHUNK_ID_BYTES > CL_KEY_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "series key of time-series table \"%.*s\" is too long",
		    STR_FMT(t->name));
	if (w->vals[time - t->columns].type != time->type ||
	    !ex_series_split(a, t, w->key, key))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "column \"%.*s\" of time-series table \"%.*s\" takes only "
		    "values of type %s",
		    STR_FMT(time->name), STR_FMT(t->name),
		    ex_type_format(a, time->type, -1));
	return NULL;
}

/* Whether the samples of a whole statement are too few for chunks. */
static bool
is_sparse(struct arena *a, const struct ex_series_key *keys, size_t n)
{
	struct map *seen;

	if (n < CHUNK_MIN)
		return true;
	seen = map_new(a);
	for (size_t i = 0; i < n; i++)
		map_put(seen, keys[i].series, seen);
	return map_count(seen) * CHUNK_MIN > n;
}

/* A loose row would lose against an earlier chunk of its transaction. */
static bool
stays_loose(const struct gw_overlay_source *os, const struct cl_table *t,
    size_t n, bool sparse)
{
	return !find_buffer(os, t) && !gw_series_has_chunks(os, t) &&
	       (sparse ||
		   (os->rules.applied == GW_AT_COMMIT && n < BLOCK_BULK));
}

static struct err *
buffer_samples(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, const struct ex_series_key *keys, size_t n)
{
	struct gw_series_buffer *b = find_buffer(os, w[0].table);

	if (!b)
		b = buffer_new(os, w[0].table);
	for (size_t i = 0; i < n; i++) {
		b->row.len = 0;
		TRY(ex_table_row(
		    a, w[i].table, w[i].vals, os->src.stmt->row_max, &b->row));
		append(b, &keys[i], str_skip(buf_view(&b->row), CL_ROW_HEADER));
	}
	return arena_bytes(b->arena) >= BUFFER_BYTES ? flush(os, a, b) : NULL;
}

/* Two writes of a sample need not share a key, so no lock orders them. The
 * earlier one may be acknowledged and still unresolved at the leader, with a
 * timestamp from a faster clock. A round finds that timestamp. */
static struct err *
follow_earlier_commits(struct gw_overlay_source *os, struct arena *a)
{
	struct gw_stmt *s = os->src.stmt;
	bool *ordered = gw_overlay_ordered(os->overlay);
	struct gw_snapshot *snap;
	struct gw_round round;
	struct err *e;

	if (*ordered || mutate("series_write_unordered"))
		return NULL;
	snap = gw_snapshot_new(a, s->worker);
	e = gw_snapshot_round(snap, s, a, &round);
	gw_snapshot_unref(snap);
	TRY(e);
	gw_stmt_saw(s, round.stamp);
	*ordered = true;
	return NULL;
}

static void
warn_of_old_samples(
    struct gw_overlay_source *os, struct arena *a, const struct cl_table *t)
{
	struct err *e;

	if (os->discarded || !os->env->notice)
		return;
	os->discarded = true;
	e = err_hint(ERR(a, ERRCODE_WARNING,
			 "discarding samples that are older than the retention "
			 "of table \"%.*s\"",
			 STR_FMT(t->name)),
	    "An integer time is in milliseconds. Convert seconds with "
	    "to_timestamp().");
	e->severity = ERR_WARNING;
	os->env->notice(os->env->notice_arg, e);
}

static struct err *
lost_race(struct gw_stmt *s, struct arena *a)
{
	s->again = true;
	return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "could not serialize access due to a concurrent write of the same "
	    "sample");
}

/* Samples that must not replace others are loose rows with a precondition.
 * They are tied, so that a non-atomic statement validates them too. */
static struct err *
store_if_absent(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n)
{
	TRY(gw_overlay_store(os, a, w, n));
	for (size_t i = 0; i < n; i++)
		if (w[i].result != SQL_WRITE_DONE)
			return lost_race(os->src.stmt, a);
	return NULL;
}

/* Either clock may be ahead, so a sample must be too old by both. */
static int64_t
time_for_retention(const struct gw_overlay_source *os)
{
	int64_t own = os->env->ex->statement_us;
	int64_t cluster = ex_series_time_of(
	    cl_stamp_of_us(gw_peers_time_us(os->src.stmt->worker->peers)));

	return own < cluster || mutate("series_by_gateway_clock") ? own
								  : cluster;
}

struct err *
gw_series_write(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n, bool last)
{
	const struct cl_table *t = w[0].table;
	int64_t oldest = ex_series_oldest(t, time_for_retention(os));
	struct ex_series_key *keys = arena_alloc_raw(a, n * sizeof *keys);
	struct sql_write *kept = arena_alloc_raw(a, n * sizeof *kept);
	size_t m = 0;

	for (size_t i = 0; i < n; i++) {
		ASSERT(w[i].table->id == t->id);
		TRY(split_key(a, &w[i], &keys[m]));
		w[i].result = SQL_WRITE_DONE;
		if (keys[m].time >= oldest)
			kept[m++] = (struct sql_write){
			    .kind = w[i].looked ? SQL_INSERT : SQL_UPSERT,
			    .looked = w[i].looked,
			    .tied = w[i].looked,
			    .table = t,
			    .key = w[i].key,
			    .vals = w[i].vals};
	}
	if (m)
		TRY(follow_earlier_commits(os, a));
	if (m < n)
		warn_of_old_samples(os, a, t);
	if (w[0].looked)
		return store_if_absent(os, a, kept, m);
	if (stays_loose(os, t, m, last && is_sparse(a, keys, m)))
		return gw_overlay_store(os, a, kept, m);
	return m ? buffer_samples(os, a, kept, keys, m) : NULL;
}

/* ---- validation ---- */

static bool
is_conditional(const struct gw_row_change *c)
{
	return !c->idle && c->cond == GW_IF_STILL_ABSENT &&
	       ex_is_series(c->table->t);
}

static void
count_ev(void *arg, const struct gw_row_change *c)
{
	*(size_t *)arg += is_conditional(c);
}

size_t
gw_series_conditional(struct gw_overlay_view v)
{
	size_t n = 0;

	if (gw_overlay_size(v) &&
	    *gw_overlay_ordered(gw_overlay_at(v, 0)->table->owner))
		gw_overlay_each(v, 0, SIZE_MAX, count_ev, &n);
	return n;
}

/* Conditional samples of one table that are looked up together. */
struct lookup {
	const struct cl_table *table;
	struct str keys[CL_RANGES_MAX];
	size_t n;
	size_t at; /* the rank of the next change */
};

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct lookup *l = arg;

	if (l->n == CL_RANGES_MAX || (l->n && l->table != c->table->t))
		return false;
	l->at++;
	l->table = c->table->t;
	if (is_conditional(c))
		l->keys[l->n++] = c->key;
	return true;
}

static struct err *
look_up(struct gw_stmt *s, struct arena *a, struct lookup *l, bool *absent)
{
	const struct sql_get_req what = {
	    .table = l->table, .in_snapshot = true};
	struct sql_source *cluster = gw_source_new(a, s);
	struct sql_row *rows = NEW_N(a, struct sql_row, l->n);
	bool *found = NEW_N(a, bool, l->n);

	TRY(cluster->ops->get(cluster, a, &what, l->keys, l->n, rows, found));
	while (l->n)
		*absent &= !found[--l->n];
	gw_stmt_progress(s);
	return NULL;
}

struct err *
gw_series_validate(
    struct gw_stmt *s, struct arena *a, struct gw_overlay_view v, bool *absent)
{
	struct lookup *l = NEW(a, struct lookup);
	struct arena *each = arena_new(a, "samples");

	*absent = true;
	if (mutate("samples_not_validated"))
		return NULL;
	while (*absent && l->at < gw_overlay_size(v)) {
		gw_overlay_walk(v, l->at, SIZE_MAX, collect_ev, l);
		if (l->n)
			TRY(look_up(s, each, l, absent));
		arena_reset(each);
	}
	return NULL;
}
