#include "sql/constraint/foreign.h"

#include "base/order.h"
#include "sql/access/need.h"

#include <stdlib.h>

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "cluster/key.h"
#include "expr/guarded.h"
#include "expr/index.h"
#include "expr/index_libraries.h"
#include "expr/table.h"
#include "sql/access/usage.h"
#include "sql/constraint/foreign_all.h"
#include "sql/constraint/foreign_locale.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/foreign_period.h"
#include "sql/constraint/foreign_route.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/vanished.h"
#include "sql/value.h"

/* A search for any child passes so many busy ones before it waits. */
#define BUSY_CHILDREN_MAX 16u

/* ---- opening ---- */

static bool
place_of(const struct cl_table *t, uint32_t id, uint32_t *at)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].id == id) {
			*at = i;
			return true;
		}
	return false;
}

static bool
places(struct arena *a, const struct cl_table *t, const uint32_t *ids,
    uint32_t n, const uint32_t **out)
{
	uint32_t *at = NEW_N(a, uint32_t, n + 1);

	*out = at;
	for (uint32_t i = 0; i < n; i++)
		if (!place_of(t, ids[i], &at[i]))
			return false;
	return true;
}

/* Where the i-th column of a key is among the pairs; n: nowhere. */
static uint32_t
pair_of(const uint32_t *ids, uint32_t n, uint32_t id)
{
	uint32_t i = 0;

	while (i < n && ids[i] != id)
		i++;
	return i;
}

static bool
period_pairs(struct arena *a, struct sql_foreign *k)
{
	const struct cl_index *x = k->key->index;
	const uint32_t n = k->f->n_columns;
	uint32_t *pair = NEW_N(a, uint32_t, n);

	k->pair = pair;
	if (!x || !x->temporal || x->n_columns != n)
		return false;
	for (uint32_t i = 0; i < n; i++)
		if ((pair[i] = pair_of(k->f->refs, n, x->columns[i].column)) ==
		    n)
			return false;
	return pair[n - 1] == n - 1;
}

static bool
key_pairs(struct arena *a, struct sql_foreign *k)
{
	const struct cl_table *t = k->key;
	uint32_t *pair = NEW_N(a, uint32_t, t->n_pkey + 1);
	uint32_t n = k->f->n_columns;

	k->pair = pair;
	for (uint32_t i = 0; i < t->n_pkey; i++) {
		/* The columns of entries are the index', numbered from 1. */
		uint32_t id = t->index
				  ? t->index->columns[t->pkey[i] - 1].column
				  : t->pkey[i];

		pair[i] = pair_of(k->f->refs, n, id);
		if (pair[i] == n)
			return false;
	}
	return t->n_pkey == n;
}

/* The pair whose value goes into ids[i]; n if there is none. A child's column
 * can be in several pairs, and each of them needs a key column of its own. */
static uint32_t
pair_for(const uint32_t *columns, uint32_t n, const uint32_t *ids, uint32_t i)
{
	uint32_t earlier = 0;

	for (uint32_t k = 0; k < i; k++)
		earlier += ids[k] == ids[i];
	for (uint32_t pair = 0; pair < n; pair++)
		if (columns[pair] == ids[i] && !earlier--)
			return pair;
	return n;
}

bool
sql_foreign_fits(
    const uint32_t *columns, uint32_t n, const uint32_t *ids, uint32_t n_ids)
{
	if (n_ids < n)
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (pair_for(columns, n, ids, i) == n)
			return false;
	return true;
}

static bool
index_fits(const struct sql_foreign *k, const struct cl_index *x, uint32_t *ids)
{
	if (x->state != CL_INDEX_PUBLIC || x->where.len ||
	    !ex_index_is_stored(x))
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_index_column *c = &x->columns[i];
		uint32_t pair =
		    pair_of(k->f->columns, k->f->n_columns, c->column);

		ids[i] = str_eq(c->locale, sql_children_locale(k, pair))
			     ? c->column
			     : 0;
	}
	return sql_foreign_fits(
	    k->f->columns, sql_foreign_n_equal(k->f), ids, x->n_columns);
}

/* By what children are found: by nothing, where many values of theirs refer to
 * one key. */
static void
choose_order(struct arena *a, const struct cl_catalog *c, struct sql_foreign *k)
{
	uint32_t n = sql_foreign_n_equal(k->f), ids[CL_INDEX_COLUMNS_MAX];
	const uint32_t *by = NULL;
	const struct cl_index *x;
	uint32_t *order;
	size_t at = 0;

	for (uint32_t i = 0; i < n && !sql_foreign_is_open(k); i++)
		if (sql_foreign_types(k->child->columns[k->at[i]].type,
			k->parent->columns[k->ref_at[i]].type) ==
		    SQL_MANY_TO_ONE)
			return;
	if (!k->loose && !sql_foreign_has_locale(k) &&
	    sql_foreign_fits(
		k->f->columns, n, k->child->pkey, k->child->n_pkey))
		by = k->child->pkey;
	while (!by && (x = cl_index_each(c, k->child->id, &at))) {
		if (!index_fits(k, x, ids) || ex_index_check_libraries(a, x))
			continue;
		by = ids;
		k->index = x;
	}
	if (!by)
		return;
	order = NEW_N(a, uint32_t, n);
	for (uint32_t i = 0; i < n; i++)
		order[i] = pair_for(k->f->columns, n, by, i);
	k->order = order;
}

struct err *
sql_foreign_open(struct arena *a, const struct ex_env *ex,
    const struct cl_catalog *c, const struct cl_foreign *f,
    struct sql_foreign **out)
{
	struct sql_foreign *k = NEW(a, struct sql_foreign);

	*out = k;
	k->f = f;
	k->ex = ex;
	k->child = cl_catalog_table(c, f->table);
	k->parent = cl_catalog_table(c, f->parent);
	k->key = f->key ? cl_catalog_table(c, f->key) : k->parent;
	if (!k->child || !k->parent || !k->key ||
	    !places(a, k->child, f->columns, f->n_columns, &k->at) ||
	    !places(a, k->parent, f->refs, f->n_columns, &k->ref_at) ||
	    !(f->period ? period_pairs : key_pairs)(a, k))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "foreign key \"%.*s\" does not match the current "
		    "definitions of its tables",
		    STR_FMT(f->name));
	if (f->period && sql_foreign_is_collated(k))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a foreign key with PERIOD does not support "
		    "nondeterministic collations");
	if (f->by_columns && sql_foreign_is_collated(k)) {
		struct sql_foreign *matching;

		sql_foreign_choose_loose(a, c, k);
		k->matching = matching = sql_foreign_matching(a, c, k);
		if (matching)
			choose_order(a, c, matching);
	}
	choose_order(a, c, k);
	if (k->parent->partitioning.strategy) {
		k->routes = NEW(a, struct sql_foreign_routes);
		*k->routes =
		    (struct sql_foreign_routes){a, c, .partitions = map_new(a)};
	}
	return NULL;
}

bool
sql_foreign_needs(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t column)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(c, t->id, &at)))
		if (pair_of(f->columns, f->n_columns, column) < f->n_columns)
			return true;
	at = 0;
	/* A partitioned table above t has other column ids. */
	while ((f = cl_foreign_to_rows(c, t->id, &at)))
		if (f->parent != t->id ||
		    pair_of(f->refs, f->n_columns, column) < f->n_columns)
			return true;
	return false;
}

/* ---- children ---- */

struct sql_children {
	const struct sql_foreign *k;
	struct sql_source *src;
	struct map *wanted; /* keys, if no order finds them; NULL: all */
	struct sql_scan_req what;
	uint32_t *places;      /* of the columns asked for */
	struct sql_scan *scan; /* NULL: there can be none */
	struct arena *scratch; /* of a row that may refer to another key */
	struct sql_periods *gone, *cover; /* with PERIOD, instead of `wanted` */
};

/* Where those stand that refer to the key. False: nowhere. */
static bool
make_range(struct arena *a, const struct sql_foreign *k, struct val *vals,
    struct cl_key_range *out)
{
	struct val pk[CL_KEY_COLUMNS_MAX];
	uint32_t n = sql_foreign_n_equal(k->f);
	struct buf b;

	for (uint32_t i = 0; i < n; i++)
		/* NULLS NOT DISTINCT have a key, to which nobody refers. */
		if (vals[i].null || !sql_foreign_as_child(a, k, i, &vals[i]))
			return false;
	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++) {
		pk[i] = vals[k->order[i]];
		if (k->index)
			ex_index_put(&b, k->child, k->index, i, pk[i]);
	}
	if (!k->index)
		ex_table_key_prefix(&b, k->child, pk, n);
	out->start = buf_view(&b);
	out->end = cl_key_after_prefix(a, out->start);
	return true;
}

/* False: no child can refer to any of the keys. */
static struct err *
make_ranges(struct arena *a, struct sql_children *c,
    const struct sql_foreign *by, const struct sql_children_req *req, bool *any)
{
	struct cl_key_range *r = NEW_N(a, struct cl_key_range, req->n_keys);
	struct val vals[CL_KEY_COLUMNS_MAX];
	uint32_t n = 0, kept = 0;

	for (uint32_t i = 0; i < req->n_keys; i++) {
		TRY(sql_foreign_class_values(a, by, req->keys[i], vals));
		n += make_range(a, by, vals, &r[n]);
	}
	*any = n > 0;
	if (!n)
		return NULL;
	qsort(r, n, sizeof *r, order_str);
	/* Consecutive keys share a range. */
	for (uint32_t i = 1; i < n; i++)
		if (str_eq(r[i].start, r[kept].end))
			r[kept].end = r[i].end;
		else if (!str_eq(r[i].end, r[kept].end))
			r[++kept] = r[i];
	c->what.start = r[0].start;
	c->what.end = r[kept].end;
	c->what.among = r;
	c->what.n_among = kept ? kept + 1 : 0;
	return NULL;
}

static void
ask_columns(struct arena *a, struct sql_children *c, bool whole)
{
	const struct cl_table *t = c->k->child;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);

	c->places = NEW_N(a, uint32_t, t->n_columns + 1);
	c->what.columns = ids;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		uint32_t id = t->columns[i].id, n = c->k->f->n_columns;

		if (whole ? !sql_column_visible(&t->columns[i])
			  : pair_of(c->k->f->columns, n, id) == n)
			continue;
		c->places[c->what.n_columns] = i;
		ids[c->what.n_columns++] = id;
	}
}

uint32_t
sql_children_most(const struct str *keys, uint32_t n)
{
	size_t bytes = 0;
	uint32_t i = 0;

	while (i < n && i < CL_RANGES_MAX && bytes < SQL_CHILDREN_BYTES)
		bytes += keys[i++].len;
	return i;
}

static struct err *
choose_periods(
    struct arena *a, struct sql_children *c, const struct sql_children_req *req)
{
	c->gone = sql_periods_new(a, c->k);
	c->cover = req->cover;
	for (uint32_t i = 0; i < req->n_keys; i++)
		TRY(sql_periods_add(c->gone, req->keys[i]));
	return c->cover ? NULL
			: sql_periods_read(c->k, c->src, a, req->keys,
			      req->n_keys, &c->cover);
}

struct err *
sql_children_open(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_children_req *req,
    struct sql_children **out)
{
	struct sql_children *c = NEW(a, struct sql_children);
	/* An index by the child's own collation finds a superset. */
	const struct sql_foreign *by =
	    !k->order && k->matching && !k->matching->by_value ? k->matching
							       : k;
	bool any = true;

	*out = c;
	c->k = k;
	c->src = src;
	c->what = (struct sql_scan_req){.table = k->child,
	    .index = by->index,
	    .fresh = req->fresh,
	    .rewrites = req->whole,
	    .anywhere = true};
	if (by->order)
		TRY(make_ranges(a, c, by, req, &any));
	/* Each partition has a foreign key of its own, and the parent no rows.
	 */
	if (!any || k->child->partitioning.strategy)
		return NULL;
	if (k->f->period)
		TRY(choose_periods(a, c, req));
	c->wanted = map_new(a);
	for (uint32_t i = 0; !k->order && i < req->n_keys; i++) {
		struct str key = req->keys[i];

		TRY(sql_foreign_class(a, k, &key));
		map_put(c->wanted, key, c);
	}
	ask_columns(a, c, req->whole);
	c->scratch = arena_new(a, "row");
	c->what.counted = sql_count_scan(src, &c->what);
	return src->ops->scan_open(src, a, &c->what, &c->scan);
}

static void
spread(struct arena *a, const struct sql_children *c, struct sql_row *row)
{
	const struct cl_table *t = c->k->child;
	struct val *vals = NEW_N(a, struct val, t->n_columns + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		vals[i] = val_null(t->columns[i].type);
	for (uint32_t i = 0; i < c->what.n_columns; i++)
		vals[c->places[i]] = row->stored[i];
	row->vals = vals;
}

/* The next row of all that refers to one of the keys. */
static struct err *
next_of_all(
    struct sql_children *c, struct arena *a, struct sql_row *row, bool *more)
{
	for (bool refers = false; !refers;) {
		struct str key;

		arena_reset(c->scratch);
		TRY(c->src->ops->scan_next(c->scan, c->scratch, row, more));
		sql_count_rows(c->src, &c->what, *more);
		if (!*more)
			return NULL;
		spread(c->scratch, c, row);
		TRY(sql_foreign_of_child(c->scratch, c->k, row->vals, &key));
		TRY(sql_foreign_class(c->scratch, c->k, &key));
		refers = key.len && map_get(c->wanted, key);
		if (key.len && c->gone)
			TRY(sql_periods_miss(
			    c->gone, c->cover, c->scratch, key, &refers));
	}
	row->key = arena_str(a, row->key);
	row->vals = sql_row_copy(a, row->vals, c->k->child->n_columns);
	return NULL;
}

struct err *
sql_children_next(
    struct sql_children *c, struct arena *a, struct sql_row *row, bool *more)
{
	*more = false;
	if (!c->scan)
		return NULL;
	if (c->wanted && (!c->k->order || c->gone))
		return next_of_all(c, a, row, more);
	TRY(c->src->ops->scan_next(c->scan, a, row, more));
	sql_count_rows(c->src, &c->what, *more);
	if (*more)
		spread(a, c, row);
	return NULL;
}

void
sql_children_close(struct sql_children *c)
{
	if (c && c->scan)
		c->src->ops->scan_close(c->scan);
}

/* Sets *found if the child still has the version that was read. */
static struct err *
lock_child(const struct sql_foreign *k, struct sql_source *src, struct arena *a,
    const struct sql_row *child, bool *busy, bool *found)
{
	const struct sql_get_req lock = {.table = k->child,
	    .fresh = true,
	    .anywhere = true,
	    .lock.strength = SQL_ROW_KEY_SHARE,
	    .lock.relies = true,
	    .lock.busy = busy};
	struct sql_row now;
	struct err *e =
	    src->ops->get(src, a, &lock, &child->key, 1, &now, found);

	*found = !e && *found && now.stamp == child->stamp;
	return busy && *busy ? NULL : e;
}

/* A child that no other transaction is changing decides the search, so it is
 * not worth waiting for another. Above READ COMMITTED it is, because that wait
 * may end in 40001. Sets *awaited to the first child if it is busy, and *any if
 * there is one at all. */
static struct err *
try_children(struct sql_children *c, struct arena *a, struct sql_row *awaited,
    bool *any, bool *found)
{
	unsigned most = c->src->repeatable ? 1 : BUSY_CHILDREN_MAX;
	bool busy = true;

	for (unsigned i = 0; busy && i < most; i++) {
		struct sql_row row;
		bool more;

		TRY(sql_children_next(c, a, &row, &more));
		if (!more)
			break;
		*any = true;
		busy = false;
		TRY(lock_child(c->k, c->src, a, &row, &busy, found));
		if (busy && !i)
			*awaited = (struct sql_row){
			    .key = arena_str(a, row.key), .stamp = row.stamp};
	}
	return NULL;
}

struct err *
sql_children_any(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_children_req *req, bool *found)
{
	bool any = true;

	for (*found = false; any && !*found;) {
		struct sql_children *c = NULL;
		struct sql_row awaited = {.key = STR_NONE};
		struct err *e = sql_children_open(k, src, a, req, &c);

		any = false;
		if (!e)
			e = try_children(c, a, &awaited, &any, found);
		sql_children_close(c);
		TRY(e);
		if (awaited.key.len && !*found)
			TRY(lock_child(k, src, a, &awaited, NULL, found));
		if (any && !*found && src->ops->check)
			TRY(src->ops->check(src, a));
	}
	return NULL;
}

/* ---- parents ---- */

/* Locks parents in a partition. They are read first, so that one that moves to
 * another partition during the wait can be told from one that is deleted. */
static struct err *
lock_in_partition(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_get_req *what, const struct str *keys,
    uint32_t n, bool *found)
{
	uint32_t owner = k->key->n_columns; /* an entry's last column */
	const struct sql_get_req unlocked = {.table = k->key,
	    .columns = &owner,
	    .n_columns = k->key->index ? 1 : 0,
	    .fresh = true,
	    .anywhere = true};
	struct sql_row *rows = NEW_N(a, struct sql_row, 2 * n + 1);
	bool *before = NEW_N(a, bool, n + 1);

	TRY(src->ops->get(src, a, &unlocked, keys, n, rows, before));
	TRY(src->ops->get(src, a, what, keys, n, rows + n, found));
	for (uint32_t i = 0; i < n; i++) {
		struct sql_row_trace t = {
		    .table = k->parent, .stamp = rows[i].stamp};

		if (found[i] || !before[i])
			continue;
		t.key = k->key->index ? rows[i].vals[0].u.s : keys[i];
		TRY(src->ops->trace(src, a, &t, 1));
		if (t.fate == SQL_FATE_LEFT)
			return sql_moved_error(a, false);
	}
	return NULL;
}

static struct err *
get_in_table(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, struct sql_get_req what, const struct str *keys,
    uint32_t n, bool *found)
{
	if (k->f->period)
		return sql_period_parents(k, src, a, &what, keys, n, found);
	what.table = k->key;
	if (what.lock.stays && what.lock.strength &&
	    k->parent->partitioning.parent && src->locks_rows &&
	    !src->repeatable)
		TRY(lock_in_partition(k, src, a, &what, keys, n, found));
	else
		TRY(src->ops->get(src, a, &what, keys, n,
		    NEW_N(a, struct sql_row, n + 1), found));
	sql_count_found(src, what.table, found, n);
	/* Checks and validations of children take any key of the class. */
	if (k->loose && (what.lock.stays || !what.fresh))
		TRY(sql_foreign_find_equal(k, src, a, &what, keys, n, found));
	return NULL;
}

/* Makes one request for each partition that may have some of the keys. */
static struct err *
get_in_partitions(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, struct sql_get_req what, const struct str *keys,
    uint32_t n, bool *found)
{
	const struct sql_foreign **in =
	    NEW_N(a, const struct sql_foreign *, n + 1);
	struct str *routed = NEW_N(a, struct str, n + 1);
	struct str *batch = NEW_N(a, struct str, n + 1);
	bool *there = NEW_N(a, bool, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		in[i] = k;
		routed[i] = keys[i];
		found[i] = false;
		TRY(sql_foreign_route(a, &in[i], &routed[i]));
	}
	for (uint32_t first = 0; first < n; first++) {
		const struct sql_foreign *part = in[first];
		uint32_t count = 0;

		if (!part)
			continue;
		for (uint32_t i = first; i < n; i++)
			if (in[i] == part)
				batch[count++] = routed[i];
		if (what.lock.strength)
			sql_enter_partition(
			    src, k->parent, part->parent, false);
		TRY(get_in_table(part, src, a, what, batch, count, there));
		for (uint32_t i = n; i-- > first;)
			if (in[i] == part) {
				found[i] = there[--count];
				in[i] = NULL;
			}
	}
	return NULL;
}

struct err *
sql_foreign_lock_parents(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct str *keys, uint32_t n, bool *busy,
    bool *found)
{
	const struct sql_get_req what = {.fresh = true,
	    .anywhere = true,
	    .lock.stays = true,
	    .lock.admits_newer = k->routes != NULL,
	    .lock.strength = SQL_ROW_KEY_SHARE,
	    .lock.busy = busy};

	return (k->routes ? get_in_partitions : get_in_table)(
	    k, src, a, what, keys, n, found);
}

struct err *
sql_foreign_parents(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct str *keys, uint32_t n, bool stays,
    bool *found)
{
	const struct sql_get_req what = {.fresh = true,
	    .anywhere = true,
	    .lock.admits_newer = k->routes != NULL};

	if (stays)
		return sql_foreign_lock_parents(
		    k, src, a, keys, n, NULL, found);
	return (k->routes ? get_in_partitions : get_in_table)(
	    k, src, a, what, keys, n, found);
}

struct err *
sql_foreign_kept_parents(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct str *keys, uint32_t n, bool *found)
{
	const struct sql_get_req what = {
	    .fresh = true, .anywhere = true, .lock.stays = true};

	return (k->routes ? get_in_partitions : get_in_table)(
	    k, src, a, what, keys, n, found);
}

/* ---- an index with another collation ---- */

/* A child, and its key in the table that would have its parent. */
struct recheck {
	const struct sql_foreign *in;
	struct str key;
	const struct val *child;
	bool *found;
};

static struct err *
compare_parent(struct arena *a, const struct recheck *r, const struct val *vals)
{
	const struct sql_foreign *k = r->in;
	struct val *parent = NEW_N(a, struct val, k->parent->n_columns);
	struct buf wanted, has;

	for (uint32_t i = 0; i < k->f->n_columns; i++)
		parent[k->ref_at[i]] = vals[i];
	buf_init(&wanted, a);
	TRY(sql_foreign_spelling(a, k, r->child, k->at, &wanted));
	buf_init(&has, a);
	TRY(sql_foreign_spelling(a, k, parent, k->ref_at, &has));
	*r->found = str_eq(buf_view(&wanted), buf_view(&has));
	return NULL;
}

/* All n are of one table. Its entries lead to the rows that have the values. */
static struct err *
recheck_in_table(struct sql_source *src, struct arena *a,
    struct sql_get_req what, struct recheck *r, uint32_t n)
{
	const struct sql_foreign *k = r->in;
	struct sql_row *rows = NEW_N(a, struct sql_row, n);
	struct str *keys = NEW_N(a, struct str, n);
	bool *there = NEW_N(a, bool, n);
	uint32_t owner = k->key->n_columns, kept = 0;

	for (uint32_t i = 0; i < n; i++)
		keys[i] = r[i].key;
	what.table = k->key;
	what.columns = &owner;
	what.n_columns = 1;
	TRY(src->ops->get(src, a, &what, keys, n, rows, there));
	for (uint32_t i = 0; i < n; i++)
		if (there[i]) {
			keys[kept] = rows[i].vals[0].u.s;
			r[kept++] = r[i];
		}
	what.lock = (struct sql_lock_req){0};
	what.table = k->parent;
	what.columns = k->f->refs;
	what.n_columns = k->f->n_columns;
	if (kept)
		TRY(src->ops->get(src, a, &what, keys, kept, rows, there));
	for (uint32_t i = 0; i < kept; i++)
		if (there[i])
			TRY(compare_parent(a, &r[i], rows[i].vals));
	return NULL;
}

static int
by_parent(const void *left, const void *right)
{
	uint32_t x = ((const struct recheck *)left)->in->parent->id;
	uint32_t y = ((const struct recheck *)right)->in->parent->id;

	return (x > y) - (x < y);
}

static struct err *
recheck_all(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, struct sql_get_req what, const struct val *const *rows,
    uint32_t n, bool *found)
{
	struct recheck *all = NEW_N(a, struct recheck, n + 1), *end = all;

	for (uint32_t i = 0; i < n; i++) {
		if (!found[i])
			continue;
		*end = (struct recheck){k, STR_NONE, rows[i], &found[i]};
		TRY(sql_foreign_of_child(a, k, rows[i], &end->key));
		TRY(sql_foreign_route(a, &end->in, &end->key));
		found[i] = false;
		end += end->in != NULL;
	}
	qsort(all, (size_t)(end - all), sizeof *all, by_parent);
	for (struct recheck *r = all, *next = r; r < end; r = next) {
		while (next < end && next->in == r->in)
			next++;
		TRY(recheck_in_table(src, a, what, r, (uint32_t)(next - r)));
	}
	return NULL;
}

struct err *
sql_foreign_recheck(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct val *const *rows, uint32_t n, bool *found)
{
	const struct sql_get_req what = {.fresh = true,
	    .anywhere = true,
	    .lock.always = true,
	    .lock.strength = SQL_ROW_KEY_SHARE};

	return recheck_all(k, src, a, what, rows, n, found);
}

/* A parent's new spelling leaves its entry as it is, so COMMIT would not look
 * for new children. The lock on the entry keeps them out instead. */
struct err *
sql_children_unequal(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_children_req *req, bool *found)
{
	struct arena *scratch = arena_new(a, "row");
	struct sql_children *c = NULL;
	const struct sql_get_req lock = {.fresh = true,
	    .anywhere = true,
	    .lock.always = true,
	    .lock.strength = SQL_ROW_UPDATE};
	bool more = true, equal = true;
	struct err *e;

	TRY((k->routes ? get_in_partitions : get_in_table)(k, src, a, lock,
	    req->keys, req->n_keys, NEW_N(a, bool, req->n_keys)));
	e = sql_children_open(k, src, a, req, &c);
	while (!e && more && equal) {
		struct sql_row row;

		arena_reset(scratch);
		e = sql_children_next(c, scratch, &row, &more);
		if (!e && more)
			e = sql_foreign_recheck(k, src, scratch,
			    &(const struct val *){row.vals}, 1, &equal);
	}
	sql_children_close(c);
	*found = !equal;
	return e;
}

/* ---- all children ---- */

struct err *
sql_children_scan(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, struct sql_scan_req how, struct sql_children **out)
{
	struct sql_children *c = NEW(a, struct sql_children);

	*c = (struct sql_children){.k = k, .src = src, .what = how};
	c->what.table = k->child;
	ask_columns(a, c, false);
	TRY(src->ops->scan_open(src, a, &c->what, &c->scan));
	*out = c;
	return NULL;
}

struct err *
sql_children_get(const struct sql_children *c, struct arena *a,
    const struct str *keys, uint32_t n, struct sql_row *rows, bool *found)
{
	TRY(c->src->ops->get(c->src, a,
	    &(struct sql_get_req){.read = c->what.read}, keys, n, rows, found));
	for (uint32_t i = 0; i < n; i++)
		if (found[i])
			spread(a, c, &rows[i]);
	return NULL;
}

struct err *
sql_foreign_peek(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct str *keys, const struct val *const *rows,
    uint32_t n, bool *found)
{
	const struct sql_get_req what = {.table = k->key};

	if (!n)
		return NULL;
	TRY((k->routes ? get_in_partitions : get_in_table)(
	    k, src, a, what, keys, n, found));
	return k->equality ? recheck_all(k, src, a, what, rows, n, found)
			   : NULL;
}

/* ---- errors ---- */

/* "(a, b)=(1, 2)": by pair. */
static const char *
key_text(struct arena *a, const struct ex_env *ex, const struct cl_table *t,
    const uint32_t *at, const struct val *vals, uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, STR("("));
	for (uint32_t i = 0; i < n; i++) {
		buf_str(&b, i ? STR(", ") : STR(""));
		buf_str(&b, t->columns[at[i]].name);
	}
	buf_str(&b, STR(")=("));
	for (uint32_t i = 0; i < n; i++) {
		buf_str(&b, i ? STR(", ") : STR(""));
		ex_out_in_message(&b, ex, vals[i]);
	}
	buf_str(&b, STR(")"));
	return buf_cstr(&b);
}

struct err *
sql_foreign_key_text(struct arena *a, const struct ex_env *ex,
    const struct sql_foreign *k, struct str key, const char **out)
{
	struct val vals[CL_KEY_COLUMNS_MAX];

	TRY(sql_foreign_values(a, k, key, vals));
	*out = key_text(a, ex, k->parent, k->ref_at, vals, k->f->n_columns);
	return NULL;
}

static struct err *
name_it(struct err *e, const struct sql_env *env, const struct sql_foreign *k)
{
	const struct cl_object *schema =
	    cl_find(env->catalog, CL_SCHEMA, k->child->schema);

	if (schema)
		e->schema = arena_cstr(e->arena, schema->u.schema.name);
	e->table = arena_cstr(e->arena, k->child->name);
	e->constraint = arena_cstr(e->arena, k->f->name);
	return e;
}

struct err *
sql_orphan_error(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, const struct val *row)
{
	struct err *e = ERR(a, ERRCODE_FOREIGN_KEY_VIOLATION,
	    "insert or update on table \"%.*s\" violates foreign key "
	    "constraint \"%.*s\"",
	    STR_FMT(k->child->name), STR_FMT(k->f->name));
	struct val vals[CL_KEY_COLUMNS_MAX];

	for (uint32_t i = 0; i < k->f->n_columns; i++)
		vals[i] = row[k->at[i]];
	if (sql_foreign_refers(k, row) == SQL_REFERS_IN_PART)
		err_detail(e, "MATCH FULL does not allow mixing of null and "
			      "nonnull key values.");
	else if (!sql_may_see(
		     env, k->child->id, k->f->columns, k->f->n_columns))
		err_detail(e, "Key is not present in table \"%.*s\".",
		    STR_FMT(k->parent->name));
	else
		err_detail(e, "Key %s is not present in table \"%.*s\".",
		    key_text(
			a, env->ex, k->child, k->at, vals, k->f->n_columns),
		    STR_FMT(k->parent->name));
	return name_it(e, env, k);
}

struct err *
sql_referenced_error(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, const struct val *vals)
{
	struct err *e = ERR(a, ERRCODE_FOREIGN_KEY_VIOLATION,
	    "update or delete on table \"%.*s\" violates foreign key "
	    "constraint \"%.*s\" on table \"%.*s\"",
	    STR_FMT(k->parent->name), STR_FMT(k->f->name),
	    STR_FMT(k->child->name));

	if (!vals ||
	    !sql_may_see(env, k->parent->id, k->f->refs, k->f->n_columns))
		err_detail(e, "Key is still referenced from table \"%.*s\".",
		    STR_FMT(k->child->name));
	else
		err_detail(e, "Key %s is still referenced from table \"%.*s\".",
		    key_text(a, env->ex, k->parent, k->ref_at, vals,
			k->f->n_columns),
		    STR_FMT(k->child->name));
	return name_it(e, env, k);
}
