#include "gateway/txn/series_view.h"

#include "expr/series/chunk.h"
#include "expr/series/layout.h"
#include "gateway/worker/worker.h"

struct unpacking {
	const struct cl_table *table;
	struct cl_key_range range;
	struct gw_overlay *samples;
	struct arena *scratch;
};

bool
gw_series_has_chunks(
    const struct gw_overlay_source *os, const struct cl_table *t)
{
	return ex_is_series(t) && gw_overlay_chunks(os->overlay)->n > 0;
}

static bool
is_past(const struct unpacking *u, struct str key)
{
	return u->range.end.len && str_cmp(key, u->range.end) >= 0;
}

static bool
is_wanted(const struct unpacking *u, struct str key)
{
	return str_cmp(key, u->range.start) >= 0 && !is_past(u, key);
}

static struct str
key_of(const struct unpacking *u, struct str series, int64_t time)
{
	struct buf b;

	buf_init(&b, u->scratch);
	buf_str(&b, series);
	ex_series_put_time(&b, u->table, time);
	return buf_view(&b);
}

static struct err *
unpack(
    const struct unpacking *u, const struct gw_row_change *c, struct str series)
{
	struct gw_row_change sample = {.table = c->table};
	struct ex_chunk chunk;
	struct buf row;

	ASSERT(ex_chunk_head(c->value, &chunk.head));
	if (is_past(u, key_of(u, series, chunk.head.first)) ||
	    str_cmp(key_of(u, series, chunk.head.last), u->range.start) < 0)
		return NULL;
	ASSERT(ex_chunk_decode(u->scratch, c->value, NULL, &chunk));
	buf_init(&row, u->scratch);
	for (uint32_t i = 0; i < chunk.head.count; i++) {
		sample.key = key_of(u, series, chunk.times[i]);
		if (!is_wanted(u, sample.key))
			continue;
		row.len = 0;
		ex_chunk_row(&row, &chunk, i);
		sample.value = buf_view(&row);
		TRY(gw_overlay_put(u->samples, &sample));
	}
	return NULL;
}

/* Returns the first change that may hold a sample of the range. */
static const struct gw_row_change *
first_change(const struct unpacking *u, struct gw_overlay_view v)
{
	const struct cl_table *t = u->table;
	struct str from = u->range.start;
	const struct gw_row_change *c =
	    from.len ? gw_overlay_row_below(v, t->id, from) : NULL;
	struct ex_series_key k;

	if (c && ex_series_split(u->scratch, t, c->key, &k))
		from = key_of(u, k.series, ex_series_window(t, k.time).first);
	return gw_overlay_row_from(v, t->id, from, false);
}

/* In key order, a later chunk replaces the samples of an earlier one. A loose
 * row replaces none. */
static struct err *
unpack_all(struct gw_stmt *stmt, struct unpacking *u, struct gw_overlay_view v)
{
	uint32_t table = u->table->id;
	struct ex_series_key k;

	for (const struct gw_row_change *c = first_change(u, v); c;
	     c = gw_overlay_row_from(v, table, c->key, true)) {
		arena_reset(u->scratch);
		ASSERT(ex_series_split(u->scratch, u->table, c->key, &k));
		if (is_past(u, key_of(u, k.series, k.time)))
			break;
		if (k.is_chunk)
			TRY(unpack(u, c, k.series));
		else if (is_wanted(u, c->key) &&
			 !gw_overlay_get(u->samples, table, c->key))
			TRY(gw_overlay_put(u->samples, c));
		TRY(gw_stmt_breathe(stmt, u->scratch));
	}
	return NULL;
}

struct err *
gw_series_view(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, struct cl_key_range range,
    struct gw_overlay_view *view)
{
	struct gw_stmt *stmt = os->src.stmt;
	struct unpacking u = {.table = t,
	    .range = range,
	    .samples = gw_overlay_new(a, &stmt->worker->conf->spill),
	    .scratch = arena_new(a, "chunk")};

	TRY(unpack_all(stmt, &u, *view));
	arena_free(u.scratch);
	*view = gw_overlay_now(u.samples);
	return NULL;
}
