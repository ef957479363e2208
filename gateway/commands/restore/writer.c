#include "gateway/commands/restore/writer.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "expr/pushdown/import.h"
#include "gateway/kv/batch.h"
#include "gateway/schema/pending_int.h"
#include "gateway/task/pause.h"
#include "gateway/worker/worker.h"

/* Other writers of a Raft group wait while it applies a batch. */
#define BATCH_ROWS 4096u
/* Unknown outcomes of one batch, each after the statement timeout. */
#define UNKNOWN_MAX 4u

struct gw_writer {
	struct gw_stmt *stmt;
	struct gw_task *task;
	uint64_t since_us; /* for gw_task_pause */
	struct arena *batch;
	struct gw_batch_row rows[BATCH_ROWS];
	uint32_t n;
	size_t bytes;
	struct map *repeatable; /* the ids of such tables */
	bool in_doubt;
};

struct gw_writer *
gw_writer_new(struct gw_stmt *s, struct gw_task *task, struct arena *a)
{
	struct gw_writer *w = NEW(a, struct gw_writer);

	w->stmt = s;
	w->task = task;
	w->batch = arena_new(a, "restored rows");
	w->repeatable = map_new(a);
	return w;
}

void
gw_writer_allow_repeats(struct gw_writer *w, uint32_t table)
{
	map_put(w->repeatable, MAP_KEY(&table), w);
}

void
gw_writer_set_in_doubt(struct gw_writer *w)
{
	w->in_doubt = true;
}

bool
gw_writer_is_in_doubt(const struct gw_writer *w)
{
	return w->in_doubt;
}

static bool
may_repeat(const struct gw_writer *w, const struct gw_batch_row *row)
{
	const struct cl_table *t = row->table;
	uint32_t id = t->index ? t->index->table : t->id;

	return w->in_doubt || map_get(w->repeatable, MAP_KEY(&id)) != NULL;
}

static int
by_key(const void *left, const void *right)
{
	const struct gw_batch_row *x = left, *y = right;

	if (x->table->id != y->table->id)
		return x->table->id < y->table->id ? -1 : 1;
	return str_cmp(x->pk, y->pk);
}

/* Repeats the rows that went to a group which no longer has their shard, and
 * those with an unknown outcome. In the end that is a plain failure, because
 * the tables are then dropped. */
static struct err *
write_rows(struct gw_writer *w, struct arena *a)
{
	struct gw_stmt *s = w->stmt;
	unsigned tries = 0, unknown = 0;

	do {
		struct err *e;
		bool stale;

		TRY(gw_pending_check(s->pending, a));
		e = gw_batch_rows_write(s, a, w->rows, w->n);
		stale = s->stale;
		s->stale = false;
		if (err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN) &&
		    ++unknown < UNKNOWN_MAX) {
			w->in_doubt = true;
			gw_stmt_progress(s);
			continue;
		}
		if (e && err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
			return gw_stmt_unreached(s, a,
			    "A shard's leader did not confirm the restored "
			    "rows.");
		if (!e || !stale)
			return e;
		if (mutate("restore_loses_moved_rows"))
			return NULL;
	} while (gw_stmt_backoff(s, ++tries));
	return gw_stmt_unreached(
	    s, a, "The nodes kept refusing the restored rows.");
}

struct err *
gw_writer_flush(struct gw_writer *w)
{
	struct gw_batch_row *row;

	TRY(gw_stmt_breathe(w->stmt, w->batch));
	if (!w->n)
		return NULL;
	qsort(w->rows, w->n, sizeof *w->rows, by_key);
	for (row = w->rows + 1; row < w->rows + w->n; row++) {
		if (by_key(row - 1, row))
			continue;
		if (!may_repeat(w, row) || !str_eq(row[-1].value, row->value))
			return ex_import_duplicate(w->batch);
		row->state = GW_ROW_APPLIED;
	}
	TRY(write_rows(w, w->batch));
	for (row = w->rows; row < w->rows + w->n; row++)
		if (row->state == GW_ROW_FALSE &&
		    (row->differs || !may_repeat(w, row)))
			return ex_import_duplicate(w->batch);
	w->n = 0;
	arena_reset(w->batch);
	w->bytes = 0;
	return w->task ? gw_task_pause(w->task, w->batch, &w->since_us) : NULL;
}

struct err *
gw_writer_put(struct gw_writer *w, const struct cl_table *t, struct str pk,
    struct str value)
{
	struct gw_batch_row *row = &w->rows[w->n++];

	*row = (struct gw_batch_row){.table = t,
	    .indexed = t->index
			   ? cl_catalog_table(w->stmt->catalog, t->index->table)
			   : NULL,
	    .pk = arena_str(w->batch, pk),
	    .value = arena_str(w->batch, value),
	    .cond = CL_COND_ABSENT,
	    .compares = true};
	w->bytes += gw_batch_row_bytes(row);
	return w->n == BATCH_ROWS ||
		       w->bytes >= w->stmt->worker->conf->staged_bytes
		   ? gw_writer_flush(w)
		   : NULL;
}
