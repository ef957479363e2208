#include "gateway/kv/load_batch.h"

#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"

/* Nodes would accept a key twice in one proposal, so only the first row of each
 * key is sent. */
void
gw_load_batch_add(struct gw_load_batch *b, struct arena *a,
    const struct cl_table *t, struct str key, struct str value)
{
	bool repeats = b->n && b->rows[b->n - 1].table == t &&
		       str_eq(b->rows[b->n - 1].pk, key);

	b->rows = arena_more(a, b->rows, b->n, &b->cap, sizeof *b->rows);
	b->rows[b->n++] = (struct gw_batch_row){.table = t,
	    .pk = key,
	    .value = value,
	    .cond = CL_COND_ABSENT,
	    .state = repeats ? GW_ROW_FALSE : GW_ROW_PENDING};
}

struct err *
gw_load_batch_send(struct gw_load_batch *b, struct gw_stmt *s, struct arena *a)
{
	uint32_t first = 0;

	gw_stmt_progress(s);
	TRY(gw_stmt_check(s, a));
	TRY(gw_load_error(s, a, gw_batch_rows_write(s, a, b->rows, b->n)));
	for (uint32_t i = 1; i <= b->n; i++) {
		const struct cl_table *t = b->rows[first].table;

		if (i < b->n && b->rows[i].table == t)
			continue;
		gw_stats_wrote(s->worker->stats, t->id, i - first);
		first = i;
	}
	return NULL;
}

struct err *
gw_load_error(struct gw_stmt *s, struct arena *a, struct err *e)
{
	if (!e || !err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return e;
	TRY(gw_stmt_check(s, a));
	return gw_stmt_unreached(
	    s, a, "A shard's leader did not confirm the new rows.");
}
