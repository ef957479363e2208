#include "gateway/lock/awaited.h"

#include "cluster/key.h"
#include "gateway/kv/source.h"
#include "gateway/kv/transact.h"
#include "gateway/lock/rowlocks.h"
#include "sql/constraint/lock_order.h"

/* A larger load waits for the held row without a search among its other keys.
 */
#define NEW_KEYS_MAX 256u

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

/* Precedes every wait for the row with that key. */
static void
back_off(struct gw_awaited *w, struct str key)
{
	if (w->n && w->waits < SQL_BACK_OFFS_MAX &&
	    compare_rows(w->rows->row.key, key))
		gw_awaited_release(w);
}

static struct err *
find_any(struct gw_awaited *w, const struct sql_get_req *what,
    const struct str *keys, uint32_t n, bool *any)
{
	struct gw_stmt own = *w->stmt;
	struct sql_source *src = gw_source_new(w->arena, &own);
	bool *found = NEW_N(w->arena, bool, n + 1);

	own.as_role = 0;
	own.consistency = CL_QUORUM;
	if (n)
		TRY(src->ops->get(src, w->arena, what, keys, n,
		    NEW_N(w->arena, struct sql_row, n), found));
	gw_stmt_progress(w->stmt);
	while (n--)
		*any |= found[n];
	return NULL;
}

struct err *
gw_awaited_find_duplicate(struct gw_awaited *w, const struct cl_proposed *held,
    const struct gw_part *parts, uint32_t n, bool *taken)
{
	struct sql_get_req what = {
	    .lock.strength = SQL_ROW_SHARE, .lock.wait = SQL_ROW_PEEK};
	struct str pk, other, *others = NULL;
	uint32_t table, of, n_others = 0, cap = 0;
	bool inserts = false;
	uint16_t slot;

	if (!gw_has_level(w->stmt, CL_FEATURE_ROW_HOLDERS) ||
	    !cl_key_split(held->rows->key, &table, &slot, &pk) ||
	    !(what.table = cl_catalog_table(w->stmt->catalog, table)))
		return NULL;
	for (const struct gw_part *p = parts; p < parts + n; p++)
		for (const struct cl_cond *c = p->conds;
		     c < p->conds + p->n_conds; c++) {
			if (c->kind != CL_COND_ABSENT ||
			    !cl_key_split(c->key, &of, &slot, &other) ||
			    of != table)
				continue;
			inserts |= str_eq(other, pk);
			if (str_eq(other, pk) || n_others == NEW_KEYS_MAX)
				continue;
			others = arena_more(
			    w->arena, others, n_others, &cap, sizeof other);
			others[n_others++] = other;
		}
	if (!inserts || !gw_rowlocks_of(w->stmt))
		return NULL;
	back_off(w, held->rows->key);
	TRY(find_any(w, &what, others, n_others, taken));
	what.lock.wait = SQL_ROW_WRITERS;
	return *taken ? NULL : find_any(w, &what, &pk, 1, taken);
}

struct err *
gw_awaited_add(struct gw_awaited *w, const struct cl_proposed *held)
{
	struct gw_stmt *s = w->stmt;
	struct str key = held->rows->key;
	struct cur table = cur_of(key);
	uint32_t at;

	/* Only the wait for a table's row leaves a lock. */
	if (key.len < CL_KEY_PREFIX ||
	    !cl_catalog_table(s->catalog, cur_be32(&table)) ||
	    !gw_rowlocks_of(s))
		return gw_rowlocks_await(s, w->arena, held);
	back_off(w, key);
	w->waits++;
	at = w->n;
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
