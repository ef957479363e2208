/* Encodes a statement's rows, and writes them as a batch (batch.h). */
#include "gateway/kv/source_int.h"

#include "base/arena_room.h"
#include "base/map.h"
#include "cluster/feature.h"
#include "expr/large.h"
#include "expr/level.h"
#include "expr/table.h"
#include "gateway/kv/batch.h"
#include "gateway/kv/xmin.h"
#include "gateway/lock/parent_uses.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/access/usage.h"
#include "sql/exec/row_key.h"

/* Most rows fit, and so are not copied while their buffer grows. */
#define ROW_ROOM 256u

static struct err *
encode(struct arena *a, const struct sql_write *w, size_t row_max,
    struct str *value)
{
	size_t key = CL_KEY_PREFIX + w->key.len;
	struct buf b;

	*value = STR_NONE;
	if (key > CL_KEY_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "key size of %zu bytes exceeds the maximum of %u bytes",
		    key, CL_KEY_MAX);
	if (w->kind == SQL_DELETE)
		return NULL;
	buf_init(&b, a);
	buf_reserve(&b, ROW_ROOM);
	TRY(ex_table_row(a, w->table, w->vals, row_max, &b));
	if (ex_has_level(CL_FEATURE_ROW_CHECKSUMS))
		cl_row_sign(buf_view(&b));
	*value = buf_view(&b);
	return NULL;
}

/* The row of a write as nodes keep it, empty for DELETE; 54000 when it, or its
 * key, is too large. */
static struct err *
gw_source_encode(struct gw_source *src, struct arena *a,
    const struct sql_write *w, struct str *value)
{
	return encode(a, w, src->stmt->row_max, value);
}

/* Copying a large row takes tens of milliseconds, and its memory. */
static struct err *
before_copy(struct gw_source *src, struct arena *a, size_t bytes)
{
	if (bytes < ARENA_ROOM_MIN)
		return NULL;
	TRY(gw_stmt_breathe(src->stmt, a));
	return arena_room(a, bytes);
}

struct err *
gw_source_encode_large(struct gw_source *src, struct arena *a,
    const struct sql_write *w, struct str *value)
{
	struct err *e;

	if (w->kind != SQL_DELETE)
		TRY(before_copy(
		    src, a, sql_row_bytes(w->vals, w->table->n_columns)));
	e = encode(a, w, SIZE_MAX, value);
	if (!e && value->len >= ARENA_ROOM_MIN)
		e = gw_stmt_breathe(src->stmt, a);
	if (e || value->len <= src->stmt->row_max ||
	    ex_large_allowed(src->stmt->catalog, w->table))
		return e;
	return gw_source_encode(src, a, w, value);
}

/* Whether w inserts a key that an earlier row of the batch has. */
static bool
repeats_key(struct map *seen, struct arena *a, struct sql_write *w)
{
	struct buf key;

	buf_init(&key, a);
	buf_be32(&key, w->table->id);
	buf_str(&key, w->key);
	if (map_get(seen, buf_view(&key)))
		return w->kind == SQL_INSERT;
	map_put(seen, buf_view(&key), w);
	return false;
}

static struct err *
make_rows(struct gw_source *src, struct arena *a, struct sql_write *w,
    struct gw_batch_row *rows, size_t n)
{
	struct arena *scratch = arena_new(a, "row");
	struct map *seen = map_new(a);
	struct gw_stmt *s = src->stmt;

	TRY(gw_stmt_check(s, a));
	for (size_t i = 0; i < n; i++) {
		if (i && w[i].table == w[i - 1].table)
			continue;
		TRY(gw_view_may_write(s, a, w[i].table));
		TRY(gw_parent_may_write(s, a, w[i].table));
	}
	for (struct gw_batch_row *row = rows; row < rows + n; row++, w++) {
		struct str value;

		arena_reset(scratch);
		if (n > 1 && !w->distinct && repeats_key(seen, scratch, w)) {
			row->state = GW_ROW_FALSE;
			continue;
		}
		TRY(gw_source_encode(src, scratch, w, &value));
		sql_count_write(&src->base, w->key.len + value.len);
		value = gw_xmin_for_write(s, scratch, w, value);
		value = gw_xmin_for_commit(s, scratch, w->table, w->key, value);
		*row = (struct gw_batch_row){.table = w->table,
		    .pk = w->key,
		    .value = arena_str(a, value)};
		if (w->kind == SQL_INSERT) {
			row->cond = CL_COND_ABSENT;
		} else if (w->kind != SQL_UPSERT) {
			row->cond = CL_COND_STAMP;
			row->stamp = w->stamp;
		}
	}
	return NULL;
}

struct err *
gw_source_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	struct arena *own = arena_new(a, "writing");
	struct gw_batch_row *rows = NEW_N(own, struct gw_batch_row, n + 1);
	struct err *e;

	gw_stmt_progress(stmt);
	e = make_rows(gw_source_of(s), own, w, rows, n);
	if (!e)
		e = gw_batch_rows_write(stmt, own, rows, n);
	for (size_t i = 0; i < n; i++)
		if (rows[i].state == GW_ROW_APPLIED) {
			w[i].result = SQL_WRITE_DONE;
			gw_stats_wrote(stmt->worker->stats, w[i].table->id, 1);
			stmt->applied++;
		} else if (rows[i].state == GW_ROW_FALSE) {
			w[i].result = w[i].kind == SQL_INSERT
					  ? SQL_WRITE_EXISTS
					  : SQL_WRITE_CHANGED;
		}
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}
