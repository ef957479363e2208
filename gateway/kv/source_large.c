#include "gateway/kv/source_large.h"

#include "base/map.h"
#include "base/mutate.h"
#include "expr/large.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/retry.h"

#define SEEN_MAX       65536u
#define CHUNKS_PER_GET 64u
/* A replica that lags gets this many pauses to receive a row's chunks. */
#define TRIES_MAX 12u

/* ---- rows that were seen ---- */

static struct str
seen_key(struct buf *b, struct arena *a, uint32_t table, struct str pk)
{
	buf_init(b, a);
	buf_be32(b, table);
	buf_str(b, pk);
	return buf_view(b);
}

static void
note_seen(
    struct gw_large_seen *seen, struct arena *a, uint32_t table, struct str pk)
{
	struct buf key;

	if (!seen || seen->many)
		return;
	if (!seen->keys)
		seen->keys = map_new(seen->arena);
	map_put(seen->keys, seen_key(&key, a, table, pk), seen);
	seen->many = map_count(seen->keys) >= SEEN_MAX;
}

bool
gw_large_was_seen(
    const struct gw_source *src, const struct cl_table *t, struct str pk)
{
	const struct gw_large_seen *seen = src->large_seen;
	struct arena *a;
	struct buf key;
	bool was;

	if (!seen || !seen->keys || seen->many)
		return seen && seen->many && !t->index;
	a = arena_new(seen->arena, "key");
	was = map_get(seen->keys, seen_key(&key, a, t->id, pk)) != NULL;
	arena_free(a);
	return was;
}

/* ---- rows as they are stored ---- */

/* The address marks the request. */
const uint32_t gw_stored_row[1];

struct err *
gw_get_stored(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    bool in_snapshot, const struct str *keys, size_t n, struct str *rows)
{
	struct sql_get_req what = {
	    .table = t, .columns = gw_stored_row, .in_snapshot = in_snapshot};
	struct sql_row *got = NEW_N(a, struct sql_row, n + 1);
	bool *found = NEW_N(a, bool, n + 1);

	TRY(gw_source_get(gw_source_new(a, s), a, &what, keys, n, got, found));
	for (size_t i = 0; i < n; i++)
		rows[i] = found[i] ? got[i].vals->u.s : STR_NONE;
	return NULL;
}

/* ---- chunks ---- */

struct fetch {
	struct gw_source *src;
	const struct sql_read *what;
	bool in_snapshot;
};

static struct err *
read_some(const struct fetch *f, struct arena *a, const struct str *keys,
    uint32_t n, struct buf *out, bool *whole)
{
	struct str rows[CHUNKS_PER_GET], bytes;

	++*f->src->base.round_trips;
	TRY(gw_get_stored(
	    f->src->stmt, a, f->what->table, f->in_snapshot, keys, n, rows));
	for (uint32_t i = 0; i < n && *whole; i++) {
		*whole = cl_chunk_bytes(rows[i], &bytes);
		if (*whole)
			buf_str(out, bytes);
	}
	return NULL;
}

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	struct arena *a = arena_new(out->arena, "chunks");
	uint32_t at = 0, total = ex_large_chunks(v);
	struct err *e = NULL;

	while (!e && *whole && at < total) {
		struct str keys[CHUNKS_PER_GET];
		uint32_t n = 0;

		arena_reset(a);
		while (n < CHUNKS_PER_GET && at < total) {
			struct buf key;

			buf_init(&key, a);
			cl_chunk_key(&key, pk, v->id, at++);
			keys[n++] = buf_view(&key);
		}
		e = read_some(arg, a, keys, n, out, whole);
	}
	if (e)
		e = err_copy(out->arena, e);
	arena_free(a);
	return e;
}

static bool
is_carried(const struct sql_read *what, uint32_t id)
{
	for (uint32_t i = 0; i < what->n_carried; i++)
		if (what->carried[i] == id)
			return true;
	return false;
}

/* Chunks never change, so the newest ones serve every reader. Only those that
 * have been deleted must come from the snapshot. */
static struct err *
fill(struct gw_source *src, struct arena *a, const struct gw_row_in *in,
    struct str row, struct str *out)
{
	const struct sql_read *what = in->what;
	struct fetch f = {src, what, false};
	const struct ex_chunk_reader reader = {read_chunks, &f};
	uint32_t *ids = NEW_N(a, uint32_t, what->n_columns + 1), n = 0;

	for (uint32_t i = 0; i < what->n_columns; i++)
		if (!is_carried(what, what->columns[i]))
			ids[n++] = what->columns[i];
	TRY(ex_large_fill(a, &reader, in->key, row, ids, n, out));
	if (out->len || !what->in_snapshot || !src->stmt->snapshot ||
	    mutate("chunks_not_in_snapshot"))
		return NULL;
	f.in_snapshot = true;
	return ex_large_fill(a, &reader, in->key, row, ids, n, out);
}

static struct err *
replaced(struct arena *a, const struct cl_table *t)
{
	struct err *e = ERR(a, ERRCODE_SERIALIZATION_FAILURE,
	    "could not serialize access due to concurrent update");

	err_detail(e,
	    "The chunks of a large value in table \"%.*s\" were replaced while "
	    "it was read, or have not reached the replica yet.",
	    STR_FMT(t->name));
	return err_hint(e, "Retry the transaction.");
}

static struct err *
missing(struct arena *a, const struct cl_table *t)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "a chunk of a large value in table \"%.*s\" is missing",
	    STR_FMT(t->name));
}

cl_stamp
gw_row_stamp(struct str row)
{
	struct cl_row_head h;

	return cl_row_head(row, &h) ? h.stamp : 0;
}

struct err *
gw_large_fill(struct gw_source *src, struct arena *a, struct gw_row_in *in,
    struct str *stored)
{
	const struct cl_table *t = in->what->table;
	struct gw_stmt *s = src->stmt;

	*stored = in->value;
	note_seen(src->large_seen, a, t->id, in->key);
	for (unsigned tries = 1; cl_row_is_large(*stored); tries++) {
		cl_stamp stamp = gw_row_stamp(*stored);

		TRY(fill(src, a, in, *stored, &in->value));
		if (in->value.len)
			return NULL;
		/* A row of the transaction itself has no stamp. A newer version
		 * may have another place in an index. */
		if (!stamp || tries == TRIES_MAX ||
		    (in->by_index && s->consistency != CL_ONE))
			return replaced(a, t);
		TRY(gw_get_stored(s, a, t, false, &in->key, 1, stored));
		/* The old version may be one that came with a lock, which has
		 * been lost. A retry would start from that version again. */
		if (gw_row_stamp(*stored) != stamp && s->locks)
			gw_rowlocks_forget_value(s->locks, t, in->key);
		if (gw_row_stamp(*stored) != stamp && in->by_index)
			return replaced(a, t);
		if (gw_row_stamp(*stored) != stamp)
			in->filter = in->what->filter;
		else if (s->consistency != CL_ONE)
			return missing(a, t);
		else
			TRY(gw_retry(s, a, tries, NULL));
	}
	in->value = *stored;
	return NULL;
}

struct err *
gw_large_for_index(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    const struct cl_index *index, struct str pk, struct str *row)
{
	struct sql_read what = {.table = t};
	struct gw_row_in in = {.what = &what, .key = pk, .value = *row};
	struct str stored;
	uint32_t *ids;

	if (!cl_row_is_large(*row))
		return NULL;
	ids = NEW_N(a, uint32_t, index->n_columns + index->n_inputs);
	what.n_columns = ex_large_index_ids(index, ids);
	what.columns = ids;
	TRY(gw_large_fill(gw_source_of(gw_source_new(a, s)), a, &in, &stored));
	*row = in.value;
	return NULL;
}

void
gw_large_carry(const struct sql_read *what, struct str stored, struct val *vals)
{
	struct cl_row_cur it = cl_row_columns(stored);
	struct cl_row_col col;
	struct ex_large v;

	while (cl_row_next(&it, &col)) {
		if (!ex_large_pointer(&col, &v) || !is_carried(what, col.id))
			continue;
		for (uint32_t i = 0; i < what->n_columns; i++)
			if (what->columns[i] == col.id)
				vals[i] = val_str(EX_CARRIED, col.v);
	}
}
