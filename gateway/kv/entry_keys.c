#include "gateway/kv/entry_keys.h"

#include <stdlib.h>

#include "base/order.h"
#include "cluster/entry_table.h"
#include "cluster/key.h"
#include "cluster/scan_hints.h"
#include "cluster/shard_walk.h"
#include "expr/index.h"
#include "expr/index_libraries.h"
#include "expr/table.h"
#include "gateway/kv/snapshot.h"

/* More ranges probably have too many entries to list at the gateway. */
#define RANGES_FEW 64u
/* An estimate follows a run of shards only so far. */
#define RUN_SHARDS 16u
#define SORTED_MAX 256u

bool
gw_scan_wants(const struct sql_scan_req *what, struct str key)
{
	return str_cmp(key, what->start) >= 0 &&
	       (!what->end.len || str_cmp(key, what->end) < 0) &&
	       cl_ranges_have(what->among, what->n_among, key);
}

/* ---- choosing ---- */

/* Unique and global indexes have no entry rows for NULLs, which sort last. NOT
 * NULL may be newer than a block's snapshot. */
static bool
may_want_nulls(const struct gw_stmt *s, const struct cl_object *table,
    const struct sql_scan_req *what)
{
	const struct cl_index *x = what->index;
	const struct cl_column *first =
	    cl_table_column_id(&table->u.table, x->columns->column);

	if (x->nulls_not_distinct || (x->n_columns == 1 && what->end.len &&
					 cl_key_ends_before_null(what->end)))
		return false;
	return !first || !(first->flags & CL_COL_NOT_NULL) ||
	       (s->snapshot && s->snapshot->lasting &&
		   table->stamp > s->snapshot->kept.stamp);
}

/* A transaction that holds the table may have entry rows in its write buffer.
 */
static bool
has_own_entries(const struct gw_stmt *s, const struct cl_catalog *c,
    const struct sql_scan_req *what, uint32_t requests)
{
	const struct cl_object *t = cl_find(c, CL_TABLE, what->table->id);
	const struct cl_index *x;

	if (!t || !cl_table_is_wider(c, &t->u.table, requests))
		return false;
	x = cl_catalog_index(c, what->index->id);
	return x && x->state == CL_INDEX_PUBLIC &&
	       !cl_find(c, CL_HOLD, t->id) &&
	       cl_index_entries_in_order(&t->u.table, x) &&
	       !cl_index_follows_rows(&t->u.table, x) &&
	       !may_want_nulls(s, t, what);
}

static bool
fetches_rows(const struct sql_scan_req *what)
{
	return !(what->hints & CL_HINT_INDEX_ONLY) &&
	       !(what->count_only && !what->filter);
}

/* Returns the fewest requests: one for each run of shards with wanted entries,
 * and one for the rows of each range. A partition has only its share of those.
 */
static uint32_t
least_requests(const struct cl_catalog *c, const struct cl_table *entries,
    const struct sql_scan_req *what)
{
	struct cl_shard_walk w = {cl_shards_of(c, entries->id),
	    {what->start, what->end}, what->among,
	    what->among ? what->n_among : 0, false};
	struct cl_shard_run run;
	uint32_t runs = 0;

	if (what->n_among < 2)
		return 2;
	if (cl_index_collated_width(what->index))
		runs =
		    w.shards->n < what->n_among ? w.shards->n : what->n_among;
	while (!cl_index_collated_width(what->index) && runs < what->n_among &&
	       cl_shard_walk_next(&w, RUN_SHARDS, &run))
		runs++;
	return runs + (what->n_among > RANGES_FEW ||
				  (fetches_rows(what) &&
				      !what->table->partitioning.parent)
			      ? what->n_among
			      : 1);
}

/* Whether the owners of an outdated index's values can be looked up. */
static bool
has_owners(const struct cl_catalog *c, const struct sql_scan_req *what)
{
	const struct cl_index *x = cl_catalog_index(c, what->index->id);

	return x && x->state == CL_INDEX_PUBLIC &&
	       cl_index_names_owners(what->index) &&
	       !cl_find(c, CL_HOLD, what->table->id);
}

bool
gw_names_outdated_index(
    const struct gw_source *src, const struct sql_scan_req *what)
{
	for (uint32_t i = 0; i < what->n_candidates; i++) {
		uint32_t id = what->candidates[i].index;
		const struct cl_index *x =
		    cl_catalog_index(src->stmt->catalog, id);

		/* An index that has since been dropped may have been one. */
		if (id && (!x || ex_index_order_is_outdated(x)))
			return true;
	}
	return false;
}

/* The local entries cost a request for each node, or for each place that is
 * named. */
bool
gw_entry_keys_suit(const struct gw_source *src, const struct sql_scan_req *what)
{
	const struct gw_stmt *s = src->stmt;
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct cl_entry_table *e;
	const struct cl_table *entries;
	uint32_t requests;

	if (!what->index || s->consistency == CL_ONE)
		return false;
	e = cl_ready_entry_table(c, what->index);
	if (ex_index_order_is_outdated(what->index))
		return (e || has_owners(c, what)) && !cl_catalog_is_mirror(c);
	entries = e ? e->def.entries : what->index->entries;
	if (!entries || !entries->ordered)
		return false;
	requests = least_requests(c, entries, what);
	if (what->n_places && what->n_places <= requests)
		return false;
	/* Without INCLUDE, the index might have no entry rows on so few nodes.
	 */
	if (what->index->covering && fetches_rows(what) &&
	    !cl_index_entries_in_order(what->table, what->index) &&
	    requests < cl_local_index_nodes(c))
		requests = cl_local_index_nodes(c);
	if (!cl_local_index_nodes(c))
		requests = 0;
	return (e ? cl_table_is_wider(c, what->table, requests)
		  : has_own_entries(s, c, what, requests)) &&
	       !cl_catalog_is_mirror(c);
}

/* ---- ranges of a unique or global index's own entry rows ----
 * Their keys begin as the index's keys do, but do not continue with the bytes
 * of the primary key. So a bound that has some of those is widened. */

static struct str
widen_bound(struct gw_entry_keys *k, struct str bound, bool is_end)
{
	struct str pk;

	if (!ex_index_pk(
		k->arena, k->what->table, k->what->index, bound, &pk) ||
	    !pk.len)
		return bound;
	k->widened = true;
	bound.len -= pk.len;
	return is_end ? cl_key_after_prefix(k->arena, bound) : bound;
}

static void
widen_ranges(struct gw_entry_keys *k)
{
	struct sql_scan_req *r = &k->req;
	struct cl_key_range *to =
	    NEW_N(k->arena, struct cl_key_range, r->n_among + 1);
	uint32_t n = 0;

	r->start = widen_bound(k, r->start, false);
	r->end = widen_bound(k, r->end, true);
	for (uint32_t i = 0; i < r->n_among; i++) {
		struct str start = widen_bound(k, r->among[i].start, false);

		if (!n || str_cmp(to[n - 1].end, start) < 0)
			to[n++].start = start;
		to[n - 1].end = widen_bound(k, r->among[i].end, true);
	}
	r->among = to;
	r->n_among = n;
}

/* ---- ranges of an index in a language's order ----
 * Its entry table has plain values. Keys that agree in all collated columns are
 * in the same order in both. */

static bool
to_plain(const struct gw_entry_keys *k, struct cl_key_range *r)
{
	struct str rest = r->start, prefix;
	struct buf start, end;

	buf_init(&start, k->arena);
	buf_init(&end, k->arena);
	if (!ex_index_convert_key(
		&start, k->what->table, k->what->index, true, &rest))
		return false;
	prefix = str_of(r->start.p, r->start.len - rest.len);
	if (str_has_prefix(r->end, prefix)) {
		buf_str(&end, buf_view(&start));
		buf_str(&end, str_skip(r->end, prefix.len));
	} else if (str_eq(r->end, cl_key_after_prefix(k->arena, prefix))) {
		buf_str(&end, cl_key_after_prefix(k->arena, buf_view(&start)));
	} else {
		return false;
	}
	buf_str(&start, rest);
	*r = (struct cl_key_range){buf_view(&start), buf_view(&end)};
	return start.len <= CL_KEY_MAX && end.len <= CL_KEY_MAX;
}

static bool
convert_ranges(struct gw_entry_keys *k,
    bool (*convert)(const struct gw_entry_keys *k, struct cl_key_range *r))
{
	struct sql_scan_req *r = &k->req;
	uint32_t n = r->n_among ? r->n_among : 1;
	struct cl_key_range all = {r->start, r->end},
			    *to = NEW_N(k->arena, struct cl_key_range, n);

	for (uint32_t i = 0; i < n; i++) {
		to[i] =
		    r->n_among ? cl_range_intersection(r->among[i], all) : all;
		if (!convert(k, &to[i]))
			return false;
	}
	qsort(to, n, sizeof *to, order_str);
	r->start = to->start;
	r->end = to[n - 1].end;
	r->among = n > 1 ? to : NULL;
	r->n_among = n > 1 ? n : 0;
	r->all_at_once = n > 1;
	return true;
}

/* ---- owners in a unique index with an outdated order ----
 * The key of an entry row has the plain values too, but all ascending, and
 * possibly in another sequence. It is also the row's place. */

/* Returns false unless the range is that of one value without NULLs. */
static bool
to_entry_key(const struct gw_entry_keys *k, struct cl_key_range *r)
{
	const struct cl_index *x = k->what->index;
	struct val vals[CL_INDEX_COLUMNS_MAX], key[CL_INDEX_COLUMNS_MAX];
	struct buf b;
	struct cur c;

	if (!to_plain(k, r) ||
	    !str_eq(r->end, cl_key_after_prefix(k->arena, r->start)))
		return false;
	c = cur_of(r->start);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_index_column *col = &x->columns[i];

		if (!ex_key_get(&c,
			(struct cl_key_order){col->desc, col->nulls_first},
			k->arena, col->type, &vals[i]) ||
		    vals[i].null)
			return false;
	}
	for (uint32_t i = 0; i < x->n_columns; i++)
		key[i] = vals[x->entries->pkey[i] - 1];
	buf_init(&b, k->arena);
	ex_table_key_prefix(&b, x->entries, key, x->n_columns);
	*r = (struct cl_key_range){
	    buf_view(&b), cl_key_after_prefix(k->arena, buf_view(&b))};
	return true;
}

static bool
ranges_to_entry_keys(struct gw_entry_keys *k)
{
	struct sql_scan_req *r = &k->req;
	struct str *places;

	if (!convert_ranges(k, to_entry_key))
		return false;
	if (r->n_among > RANGES_FEW)
		return true;
	r->n_places = r->n_among ? r->n_among : 1;
	r->places = places = NEW_N(k->arena, struct str, r->n_places);
	for (uint32_t i = 0; i < r->n_places; i++)
		places[i] = r->n_among ? r->among[i].start : r->start;
	return true;
}

/* ---- reading ---- */

void
gw_entry_keys_init(struct gw_entry_keys *k, struct gw_source *src,
    struct arena *a, const struct sql_scan_req *what)
{
	struct cl_catalog *c = gw_catalog_now(src->stmt->worker->catalog);
	const struct cl_entry_table *e = cl_ready_entry_table(c, what->index);

	cl_catalog_keep(cl_catalog_ref(c), a);
	*k = (struct gw_entry_keys){src, a, what,
	    .req = {.table = e ? e->def.entries : what->index->entries,
		.in_snapshot = what->in_snapshot,
		.start = what->start,
		.end = what->end,
		.among = what->among,
		.n_among = what->n_among,
		.ordered = true,
		.reverse = what->reverse,
		.all_at_once = what->n_among > 1 && !what->limit && !what->few,
		.eager = what->eager},
	    .since = e ? e->since : 0,
	    .plain = e && cl_index_collated_width(what->index)};
	k->unable = k->plain && !convert_ranges(k, to_plain);
	if (e)
		return;
	k->owner = k->req.table->n_columns;
	k->req.columns = &k->owner;
	k->req.n_columns = 1;
	k->unordered = ex_index_order_is_outdated(what->index);
	if (k->unordered)
		k->unable = !ranges_to_entry_keys(k);
	else
		widen_ranges(k);
}

void
gw_entry_keys_project(struct gw_entry_keys *k)
{
	static const uint32_t column[] = {CL_PROJECTION_COLUMN};

	if (k->owner || !k->what->index->covering)
		return;
	k->req.columns = column;
	k->req.n_columns = 1;
}

/* If the table or the index is gone too, the local scan will report that. */
struct err *
gw_entry_keys_check(struct gw_entry_keys *k, struct err *e)
{
	struct gw_stmt *s = k->src->stmt;
	cl_stamp at =
	    s->snapshot && k->req.in_snapshot ? s->snapshot->kept.stamp : 0;

	if (e && !s->stale &&
	    !err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE))
		return e;
	if (e && s->stale &&
	    cl_catalog_table(
		gw_catalog_now(s->worker->catalog), k->req.table->id))
		return e;
	if (e)
		s->stale = false;
	k->unable |= e || (at && at < k->since);
	return NULL;
}

struct err *
gw_entry_keys_open(struct gw_entry_keys *k, uint64_t most)
{
	TRY(gw_entry_keys_check(k, NULL));
	k->req.limit = most;
	if (k->plain && k->req.n_among) {
		k->req.limit = SORTED_MAX + 1;
		k->req.few = false;
	}
	return k->unable
		   ? NULL
		   : gw_entry_keys_check(k, gw_scan_open(&k->src->base,
						k->arena, &k->req, &k->scan));
}

static struct err *
decode(struct gw_entry_keys *k, const struct sql_row *entry,
    struct gw_index_key *out)
{
	struct str rest = entry->key;
	struct buf b;

	out->projection = k->req.n_columns && !k->owner && !entry->vals->null
			      ? entry->vals->u.s
			      : STR_NONE;
	if (k->unordered && !entry->vals->null) {
		out->order = out->pk = entry->vals->u.s;
		return NULL;
	}
	out->order = entry->key;
	buf_init(&b, k->arena);
	if ((k->plain && !ex_index_convert_key(&b, k->what->table,
			     k->what->index, false, &rest)) ||
	    !ex_index_pk(k->arena, k->what->table, k->what->index, entry->key,
		&out->pk) ||
	    (k->owner && entry->vals->null))
		return ERR(k->arena, ERRCODE_DATA_CORRUPTED,
		    "index \"%.*s\" has a malformed entry",
		    STR_FMT(k->what->index->name));
	if (k->plain) {
		buf_str(&b, rest);
		out->order = buf_view(&b);
	}
	if (!k->owner)
		return NULL;
	buf_put(&b, entry->key.p, entry->key.len - out->pk.len);
	out->pk = entry->vals->u.s;
	buf_str(&b, out->pk);
	out->order = buf_view(&b);
	return NULL;
}

static struct err *
read_next(struct gw_entry_keys *k, struct gw_index_key *out)
{
	while (!k->unable && !k->ended) {
		struct sql_row entry;
		bool more;

		TRY(gw_entry_keys_check(
		    k, gw_scan_next(k->scan, k->arena, &entry, &more)));
		k->unable |= !more && k->read == k->req.limit;
		k->ended = !more && !k->unable;
		if (k->unable || k->ended)
			break;
		k->read++;
		/* decode makes a sort key, which can take long. */
		if (k->plain)
			TRY(gw_stmt_check(k->src->stmt, k->arena));
		TRY(decode(k, &entry, out));
		if (!k->widened || gw_scan_wants(k->what, out->order))
			break;
	}
	return NULL;
}

static struct err *
read_sorted(struct gw_entry_keys *k)
{
	k->sorted = NEW_N(k->arena, struct gw_index_key, SORTED_MAX + 2);
	for (; k->n_sorted <= SORTED_MAX; k->n_sorted++) {
		TRY(read_next(k, &k->sorted[k->n_sorted]));
		if (k->unable || k->ended)
			break;
	}
	k->unable |= !k->ended;
	k->ended = false;
	qsort(k->sorted, k->n_sorted, sizeof *k->sorted, order_str);
	return NULL;
}

struct err *
gw_entry_keys_next(struct gw_entry_keys *k, struct gw_index_key *out)
{
	uint32_t i;

	if (!k->plain || !k->req.n_among)
		return read_next(k, out);
	if (!k->sorted)
		TRY(read_sorted(k));
	k->ended = !k->unable && k->returned == k->n_sorted;
	if (k->unable || k->ended)
		return NULL;
	i = k->returned++;
	*out = k->sorted[k->req.reverse ? k->n_sorted - 1 - i : i];
	return NULL;
}
