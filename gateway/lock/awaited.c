#include "gateway/lock/awaited.h"

#include "base/map.h"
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

/* The keys that the parts insert into one table. */
struct new_keys {
	struct str *keys;
	uint32_t n, cap;
	bool has_held; /* the held row is one of them, and is not listed */
};

static struct new_keys
new_keys_of(struct arena *a, const struct gw_part *parts, uint32_t n,
    uint32_t table, struct str held)
{
	struct new_keys out = {0};
	struct str pk;
	uint32_t of;
	uint16_t slot;

	for (const struct gw_part *p = parts; p < parts + n; p++)
		for (const struct cl_cond *c = p->conds;
		     c < p->conds + p->n_conds; c++) {
			if (c->kind != CL_COND_ABSENT ||
			    !cl_key_split(c->key, &of, &slot, &pk) ||
			    of != table)
				continue;
			if (!compare_rows(c->key, held)) {
				out.has_held = true;
			} else if (out.n < NEW_KEYS_MAX) {
				out.keys = arena_more(
				    a, out.keys, out.n, &out.cap, sizeof pk);
				out.keys[out.n++] = pk;
			}
		}
	return out;
}

/* A row's own keys precede its parent, which a duplicate does not need. */
static struct err *
await_new_keys(struct gw_awaited *w, struct str parent,
    const struct gw_part *parts, uint32_t n, bool *taken)
{
	struct sql_get_req what = {
	    .lock.strength = SQL_ROW_SHARE, .lock.wait = SQL_ROW_WRITERS};
	struct map *seen = map_new(w->arena);

	back_off(w, parent);
	for (const struct gw_part *p = parts; p < parts + n; p++)
		for (uint32_t i = 0; i < p->n_conds && !*taken; i++) {
			struct cur key = cur_of(p->conds[i].key);
			uint32_t table = cur_be32(&key);
			struct new_keys own;

			if (p->conds[i].kind != CL_COND_ABSENT ||
			    map_get(seen, MAP_KEY(&table)))
				continue;
			map_put(seen, MAP_KEY(&table), seen);
			what.table = cl_catalog_table(w->stmt->catalog, table);
			own = new_keys_of(w->arena, parts, n, table, parent);
			if (what.table)
				TRY(find_any(w, &what, own.keys, own.n, taken));
		}
	return NULL;
}

struct err *
gw_awaited_find_duplicate(struct gw_awaited *w, const struct cl_proposed *held,
    const struct gw_part *parts, uint32_t n, bool *taken)
{
	struct sql_get_req what = {
	    .lock.strength = SQL_ROW_SHARE, .lock.wait = SQL_ROW_PEEK};
	struct new_keys own;
	uint32_t table;
	struct str pk;
	uint16_t slot;

	if (!gw_has_level(w->stmt, CL_FEATURE_ROW_HOLDERS) ||
	    !cl_key_split(held->rows->key, &table, &slot, &pk) ||
	    !(what.table = cl_catalog_table(w->stmt->catalog, table)) ||
	    !gw_rowlocks_of(w->stmt))
		return NULL;
	if (held->failed == CL_ROW_KEY_SHARE && w->stmt->alone)
		return await_new_keys(w, held->rows->key, parts, n, taken);
	own = new_keys_of(w->arena, parts, n, table, held->rows->key);
	if (!own.has_held)
		return NULL;
	back_off(w, held->rows->key);
	TRY(find_any(w, &what, own.keys, own.n, taken));
	what.lock.wait = SQL_ROW_WRITERS;
	return *taken ? NULL : find_any(w, &what, &pk, 1, taken);
}

struct err *
gw_awaited_add(struct gw_awaited *w, const struct cl_proposed *held, bool *gone)
{
	struct gw_stmt *s = w->stmt;
	struct str key = held->rows->key;
	struct cur table = cur_of(key);
	uint32_t at;

	/* Only the wait for a table's row leaves a lock. */
	if (key.len < CL_KEY_PREFIX ||
	    !cl_catalog_table(s->catalog, cur_be32(&table)) ||
	    !gw_rowlocks_of(s))
		return gw_rowlocks_await(s, w->arena, held, NULL);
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
		TRY(gw_rowlocks_await(
		    s, w->arena, &one, r == &w->rows[at] ? gone : NULL));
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
