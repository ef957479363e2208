#include "gateway/commands/restore/writer.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "gateway/kv/batch.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/worker.h"

/* Other writers of a Raft group wait while it applies a batch. */
#define BATCH_ROWS 4096u

struct gw_writer {
	struct gw_stmt *stmt;
	struct arena *batch;
	struct gw_batch_row rows[BATCH_ROWS];
	uint32_t n;
	size_t bytes;
};

struct gw_writer *
gw_writer_new(struct gw_stmt *s, struct arena *a)
{
	struct gw_writer *w = NEW(a, struct gw_writer);

	w->stmt = s;
	w->batch = arena_new(a, "restored rows");
	return w;
}

static int
by_key(const void *left, const void *right)
{
	const struct gw_batch_row *x = left, *y = right;

	if (x->table->id != y->table->id)
		return x->table->id < y->table->id ? -1 : 1;
	return str_cmp(x->pk, y->pk);
}

static struct err *
duplicate(struct arena *a)
{
	return err_detail(
	    ERR(a, ERRCODE_UNIQUE_VIOLATION,
		"the restored rows violate a primary key or unique index"),
	    "Keys that differed in the backup are equal in this cluster.");
}

/* Repeats the rows that went to a group which no longer has their shard. A lost
 * reply is a plain failure, because the tables are then dropped. */
static struct err *
write_rows(struct gw_writer *w, struct arena *a)
{
	struct gw_stmt *s = w->stmt;
	unsigned tries = 0;

	do {
		struct err *e;
		bool stale;

		TRY(gw_pending_check(s->pending, a));
		e = gw_batch_rows_write(s, a, w->rows, w->n);
		stale = s->stale;
		s->stale = false;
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
	TRY(gw_stmt_breathe(w->stmt, w->batch));
	if (!w->n)
		return NULL;
	qsort(w->rows, w->n, sizeof *w->rows, by_key);
	for (uint32_t i = 1; i < w->n; i++)
		if (!by_key(&w->rows[i - 1], &w->rows[i]))
			return duplicate(w->batch);
	TRY(write_rows(w, w->batch));
	for (; w->n; w->n--)
		if (w->rows[w->n - 1].state == GW_ROW_FALSE)
			return duplicate(w->batch);
	arena_reset(w->batch);
	w->bytes = 0;
	return NULL;
}

struct err *
gw_writer_put(struct gw_writer *w, const struct cl_table *t, struct str pk,
    struct str value)
{
	struct gw_batch_row *row = &w->rows[w->n++];

	*row = (struct gw_batch_row){.table = t,
	    .pk = arena_str(w->batch, pk),
	    .value = arena_str(w->batch, value),
	    .cond = CL_COND_ABSENT};
	w->bytes += gw_batch_row_bytes(row);
	return w->n == BATCH_ROWS ||
		       w->bytes >= w->stmt->worker->conf->staged_bytes
		   ? gw_writer_flush(w)
		   : NULL;
}
