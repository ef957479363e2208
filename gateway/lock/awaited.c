#include "gateway/lock/awaited.h"

#include "cluster/key.h"
#include "gateway/lock/rowlocks.h"

struct gw_awaited_row {
	struct cl_row row;
	uint32_t lock;      /* as in cl_proposed.failed */
	uint32_t savepoint; /* that releases it and all higher rows */
};

/* Ignores the slots. */
static int
compare_rows(struct str x, struct str y)
{
	int order = memcmp(x.p, y.p, sizeof(uint32_t));

	return order ? order
		     : str_cmp(str_skip(x, CL_KEY_PREFIX),
			   str_skip(y, CL_KEY_PREFIX));
}

struct err *
gw_awaited_add(struct gw_awaited *w, const struct cl_proposed *held)
{
	struct gw_stmt *s = w->stmt;
	struct str key = held->rows->key;
	struct cur table = cur_of(key);
	uint32_t at = w->n;

	/* Only the wait for a table's row leaves a lock. */
	if (key.len < CL_KEY_PREFIX ||
	    !cl_catalog_table(s->catalog, cur_be32(&table)) ||
	    !gw_rowlocks_of(s))
		return gw_rowlocks_await(s, w->arena, held);
	while (at && compare_rows(w->rows[at - 1].row.key, key) > 0)
		at--;
	if (at < w->n)
		gw_rowlocks_back(s->locks, w->rows[at].savepoint);
	w->rows = arena_more(w->arena, w->rows, w->n, &w->cap, sizeof *w->rows);
	memmove(
	    &w->rows[at + 1], &w->rows[at], (w->n++ - at) * sizeof *w->rows);
	w->rows[at] = (struct gw_awaited_row){
	    .row.key = arena_str(w->arena, key), .lock = held->failed};
	for (struct gw_awaited_row *r = &w->rows[at]; r < w->rows + w->n; r++) {
		const struct cl_proposed one = {
		    .failed = r->lock, .rows = &r->row, .n_rows = 1};

		r->savepoint = gw_rowlocks_savepoint(s->locks);
		TRY(gw_rowlocks_await(s, w->arena, &one));
	}
	return NULL;
}

void
gw_awaited_release(struct gw_awaited *w)
{
	if (w->n)
		gw_rowlocks_back(w->stmt->locks, w->rows->savepoint);
	w->n = 0;
}
