#include "expr/inverted/request.h"
#include "expr/record/stored.h"
#include "gateway/txn/reads_int.h"
#include "gateway/txn/reads_schema.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "expr/digest.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/staged.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

/* So many rows at most become conditions of COMMIT, which locks them. */
#define RELY_MAX 1000u
/* Rows that are read again at once: whole ones come, of any size. */
#define BATCH 64u
/* What a look costs, about: of a row, and of a scan at least. */
#define ROW_BYTES  100u
#define RANGE_ROWS 100u
/* A guess at the rows that nodes have omitted from ranges of large tables. */
#define OMITTED_ROWS 100000u
/* So many of those count as one row, since most will not match the filter. */
#define OMITTED_PER_ROW 10u
/* So often others may write to the same tables while it looks. */
#define LOOKS_MAX 10u
/* How long the catalog's leader is waited for, with rows locked: longer than it
 * takes to elect one. */
#define CONFIRM_US 3000000u

struct gw_reads *
gw_reads_new(struct arena *parent, uint32_t max)
{
	struct arena *a = arena_new(parent, "reads");
	struct gw_reads *r = NEW(a, struct gw_reads);

	r->arena = a;
	r->refs = 1;
	r->max = max;
	r->by_key = map_new(a);
	r->escalated = map_new(a);
	r->undone = map_new(a);
	r->queried = map_new(a);
	r->bound = map_new(r->arena);
	r->shapes = map_new(a);
	list_init(&r->rows);
	list_init(&r->ranges);
	return r;
}

void
gw_reads_ref(struct gw_reads *r)
{
	r->refs++;
}

void
gw_reads_unref(struct gw_reads *r)
{
	if (!r)
		return;
	ASSERT(r->refs > 0);
	if (--r->refs == 0)
		arena_free(r->arena);
}

bool
gw_reads_full(const struct gw_reads *r)
{
	return r->full;
}

struct gw_reads_mark
gw_reads_mark(const struct gw_reads *r)
{
	return r ? (struct gw_reads_mark){r->n_rows, r->n_ranges, r->full}
		 : (struct gw_reads_mark){0, 0, false};
}

void
gw_reads_cut(struct gw_reads *r, struct gw_reads_mark m)
{
	struct buf name;

	if (!r)
		return;
	buf_init(&name, r->arena);
	for (; r->n_rows > m.n_rows; r->n_rows--) {
		struct gw_read_row *row =
		    LIST_ENTRY(r->rows.prev, struct gw_read_row, link);

		name.len = 0;
		buf_be32(&name, row->table);
		buf_str(&name, row->key);
		map_del(r->by_key, buf_view(&name));
		list_del(&row->link);
	}
	for (; r->n_ranges > m.n_ranges; r->n_ranges--) {
		struct gw_read_range *x =
		    LIST_ENTRY(r->ranges.prev, struct gw_read_range, link);

		if (map_get(r->escalated, MAP_KEY(&x->table)) == x)
			map_del(r->escalated, MAP_KEY(&x->table));
		list_del(&x->link);
	}
	r->full = m.full;
}

/* ---- remembering ---- */

struct err *
gw_reads_changed(struct arena *a)
{
	return err_hint(
	    ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		"could not serialize access due to concurrent update"),
	    "Nothing was applied. Retry the transaction.");
}

static bool
has_room(struct gw_reads *r)
{
	r->full |= r->n_rows + r->n_ranges >= (r->escalates ? 2 : 1) * r->max;
	return !r->full;
}

/* *out is NULL if the row is not recorded. */
static struct err *
remember(struct gw_reads *r, struct arena *a, const struct cl_table *t,
    struct str key, cl_stamp stamp, struct gw_read_row **out)
{
	struct gw_read_row *row;
	struct str name;

	*out = NULL;
	/* No row can ever have such a key, and no message has room for it. */
	if (key.len > CL_KEY_MAX - CL_KEY_PREFIX)
		return NULL;
	name = gw_row_name(a, t->id, key);
	*out = row = map_get(r->by_key, name);
	if (row && row->key_only && stamp) {
		row->key_only = false;
		row->stamp = stamp;
	}
	if (row)
		return row->stamp == stamp ? NULL : gw_reads_changed(a);
	if (!has_room(r))
		return NULL;
	*out = row = NEW(r->arena, struct gw_read_row);
	row->table = t->id;
	row->origin = gw_read_origin(t, NULL);
	row->key = arena_str(r->arena, key);
	row->stamp = stamp;
	list_push(&r->rows, &row->link);
	map_put(r->by_key, name, row);
	r->n_rows++;
	r->has_samples |= t->series.window_us != 0;
	return NULL;
}

struct err *
gw_reads_row(struct gw_reads *r, struct arena *a, const struct cl_table *t,
    struct str key, cl_stamp stamp)
{
	struct gw_read_row *row;

	TRY(remember(r, a, t, key, stamp, &row));
	if (row)
		row->of_newest = row->exact = true;
	return NULL;
}

struct err *
gw_reads_key(struct gw_reads *r, struct arena *a, const struct cl_table *t,
    struct str key, cl_stamp stamp)
{
	struct gw_read_row *row =
	    map_get(r->by_key, gw_row_name(a, t->id, key));

	if (!stamp)
		return gw_reads_row(r, a, t, key, 0);
	if (row && row->stamp)
		return NULL;
	TRY(remember(r, a, t, key, stamp, &row));
	if (row)
		row->key_only = true;
	return NULL;
}

/* Hashing more would cost more than the retries that it may save. */
#define DIGESTED_MAX 1024u

/* Returns false for a system column, or for a value that has no digest. */
static bool
digest_column(struct arena *a, const struct cl_table *t, uint32_t id,
    struct val v, uint64_t *sum)
{
	return cl_table_column_id(t, id) &&
	       (v.null || !val_has_bytes(v.type) ||
		   v.u.s.len <= DIGESTED_MAX) &&
	       ex_value_digest(a, id, v, sum);
}

bool
gw_scanned_row_digest(struct arena *a, const struct sql_scan_req *what,
    const struct sql_row *row, uint64_t *sum)
{
	uint64_t values = XXH3_64bits(row->key.p, row->key.len);

	/* A column that only the filter reads decides whether the row comes. */
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (!(i < 64 && what->unsent >> i & 1) &&
		    !digest_column(a, what->table, what->columns[i],
			row->vals[i], &values))
			return false;
	*sum += XXH3_64bits_withSeed(row->order.p, row->order.len, values);
	return true;
}

struct err *
gw_reads_values(struct gw_reads *r, struct arena *a,
    const struct sql_get_req *what, struct str key, cl_stamp stamp,
    const struct val *vals)
{
	struct gw_read_row *row;

	TRY(remember(r, a, what->table, key, stamp, &row));
	if (!row)
		return NULL;
	row->exact |= !vals;
	for (uint32_t i = 0; !row->exact && i < what->n_columns; i++) {
		uint32_t id = what->columns[i];

		if (id < 64 && row->columns >> id & 1)
			continue;
		row->exact = id >= 64 || !digest_column(a, what->table, id,
					     vals[i], &row->digest);
		row->columns |= (uint64_t)1 << id % 64;
	}
	return NULL;
}

void
gw_reads_note_change(
    struct gw_reads *r, const struct cl_table *then, const struct cl_table *now)
{
	uint64_t key[2], version;

	if (!then || !now || now->version <= then->version)
		return;
	key[0] = then->id;
	key[1] = then->version;
	version = now->version;
	if (!r->own_versions)
		r->own_versions = map_new(r->arena);
	map_put(r->own_versions, MAP_KEY(&key),
	    arena_dup(r->arena, &version, sizeof version));
}

/* A cursor can begin a scan with a plan from before its transaction's DDL. */
static uint64_t
own_version(const struct gw_reads *r, const struct cl_table *t)
{
	uint64_t key[2] = {t->id, t->version};
	const uint64_t *next;

	while (
	    r->own_versions && (next = map_get(r->own_versions, MAP_KEY(&key))))
		key[1] = *next;
	return key[1];
}

struct gw_read_range *
gw_reads_range(struct gw_reads *r, const struct sql_scan_req *what)
{
	struct gw_read_range *x;
	struct buf filter;

	if (!has_room(r))
		return NULL;
	x = NEW(r->arena, struct gw_read_range);
	x->table = what->table->id;
	x->origin = gw_read_origin(what->table, what->index);
	x->version = own_version(r, what->table);
	x->index = what->index ? what->index->id : 0;
	x->start = arena_str(r->arena, what->start);
	x->end = arena_str(r->arena, what->end);
	x->among = NEW_N(r->arena, struct cl_key_range, what->n_among + 1);
	x->n_among = what->n_among;
	for (uint32_t i = 0; i < what->n_among; i++)
		x->among[i] = (struct cl_key_range){
		    arena_str(r->arena, what->among[i].start),
		    arena_str(r->arena, what->among[i].end)};
	x->places = NEW_N(r->arena, struct str, what->n_places + 1);
	x->n_places = what->n_places;
	for (uint32_t i = 0; i < what->n_places; i++)
		x->places[i] = arena_str(r->arena, what->places[i]);
	x->reverse = what->reverse;
	x->of_newest = !what->in_snapshot;
	x->exact = x->of_newest || what->rewrites || what->terms ||
		   gw_wants_stored(&what->read) ||
		   what->table->series.window_us;
	if (what->n_columns)
		x->columns = arena_dup(r->arena, what->columns,
		    what->n_columns * sizeof *what->columns);
	x->n_columns = what->n_columns;
	x->unsent = what->unsent;
	buf_init(&x->last, r->arena);
	if (what->filter) {
		buf_init(&filter, r->arena);
		ex_encode(&filter, what->filter);
		x->filter = buf_view(&filter);
	}
	if (what->terms && what->terms->op != EX_TERM_NEAREST) {
		buf_init(&filter, r->arena);
		ex_term_request_encode(
		    &filter, &(struct ex_term_request){
				 EX_TERM_CANDIDATES, .query = *what->terms});
		x->inverted = what->inverted->id;
		x->term_request = buf_view(&filter);
	}
	list_push(&r->ranges, &x->link);
	r->n_ranges++;
	return x;
}

/* Functions fail in many ways, and get more; the cluster in these classes of
 * SQLSTATE. */
bool
gw_reads_filter_failed(const struct sql_scan_req *what, const struct err *e)
{
	static const char *const trouble[] = {
	    "08", "40", "42", "53", "55", "57", "58", "XX"};

	if (!e || !what->filter)
		return false;
	for (size_t i = 0; i < sizeof trouble / sizeof *trouble; i++)
		if (strncmp(e->sqlstate, trouble[i], 2) == 0)
			return false;
	return true;
}

/* ---- looking again ---- */

struct looking {
	const struct gw_reads *reads;
	struct gw_stmt *stmt;
	struct arena *arena;
	struct sql_source *src;
	struct cl_catalog *catalog;
	struct map *gaps;  /* tables where something was not there */
	struct map *whole; /* tables that look_at_table has compared */
	bool same;
};

/* Stands in for all reads through an index that no longer exists. */
static struct err *
look_at_table(struct looking *l, struct arena *a, uint32_t table)
{
	if (!l->whole)
		l->whole = map_new(l->arena);
	if (map_get(l->whole, MAP_KEY(&table)))
		return NULL;
	map_put(l->whole, MAP_KEY(&table), l);
	return gw_reads_same_table(l->reads, a, table, &l->same);
}

static struct err *
look_at_undone(struct looking *l, const struct gw_reads *r)
{
	struct str key;
	uint32_t id;
	void *value;

	for (size_t at = 0;
	     l->same && map_next(r->undone, &at, &key, &value);) {
		memcpy(&id, key.p, sizeof id);
		l->same = r->snapshot && cl_catalog_table(l->catalog, id);
		if (l->same)
			TRY(look_at_table(l, l->arena, id));
	}
	return NULL;
}

static bool
has_lost_index(const struct cl_catalog *c, const struct gw_read_row *row)
{
	return row->origin.index && !cl_catalog_table(c, row->table);
}

static struct err *
look_at_lost_entry(struct looking *l, const struct gw_read_row *row)
{
	const struct gw_reads *r = l->reads;
	struct arena *a = arena_new(l->arena, "entry");
	struct err *e = NULL;

	l->same = gw_reads_can_repeat(r, a, row->origin.table) &&
		  row->stamp <= r->snapshot->kept.stamp;
	if (l->same) {
		const struct cl_index *x = gw_reads_successor(r, row->origin);
		const struct sql_scan_req key = {
		    .start = row->key, .end = cl_key_after(a, row->key)};

		e = x ? gw_reads_same_entries(
			    r, a, x, key, row->stamp != 0, &l->same)
		      : look_at_table(l, a, row->origin.table);
	}
	if (e)
		e = err_copy(l->arena, e);
	arena_free(a);
	gw_stmt_progress(l->stmt);
	return e;
}

/* Sets l->same by the values of a row that has another version now. Without a
 * snapshot, only versions show that nothing changed in between. */
static struct err *
look_at_values(struct looking *l, struct arena *a, struct sql_get_req what,
    const struct gw_read_row *row)
{
	uint32_t *ids = NEW_N(a, uint32_t, 64);
	uint64_t digest = 0;
	struct sql_row now;

	l->same = !row->exact && l->reads->snapshot;
	what.columns = ids;
	for (uint32_t id = 0; l->same && id < 64; id++)
		if (row->columns >> id & 1) {
			l->same = cl_table_column_id(what.table, id) != NULL;
			ids[what.n_columns++] = id;
		}
	if (l->same)
		TRY(l->src->ops->get(
		    l->src, a, &what, &row->key, 1, &now, &l->same));
	for (uint32_t i = 0; l->same && i < what.n_columns; i++)
		l->same = ex_value_digest(a, ids[i], now.vals[i], &digest);
	l->same &= digest == row->digest;
	return NULL;
}

/* Rows of one table, from *at on; leaves it at the first one of another. */
static struct err *
look_at_rows(struct looking *l, const struct gw_reads *r, struct list **at)
{
	const struct gw_read_row *first =
	    LIST_ENTRY(*at, struct gw_read_row, link);
	struct sql_get_req what = {
	    .table = cl_catalog_table(l->catalog, first->table),
	    .in_snapshot = true};
	struct arena *a = arena_new(l->arena, "rows");
	struct str *keys = NEW_N(a, struct str, BATCH);
	const struct gw_read_row **read =
	    NEW_N(a, const struct gw_read_row *, BATCH);
	struct sql_row *rows = NEW_N(a, struct sql_row, BATCH);
	bool *found = NEW_N(a, bool, BATCH);
	struct err *e = NULL;
	size_t n = 0;

	for (; *at != &r->rows && n < BATCH; *at = (*at)->next, n++) {
		const struct gw_read_row *row =
		    LIST_ENTRY(*at, struct gw_read_row, link);

		if (row->table != first->table)
			break;
		keys[n] = row->key;
		read[n] = row;
	}
	l->same = what.table != NULL;
	if (l->same)
		e = l->src->ops->get(l->src, a, &what, keys, n, rows, found);
	for (size_t i = 0; l->same && !e && i < n; i++)
		if ((found[i] ? rows[i].stamp : 0) != read[i]->stamp)
			e = look_at_values(l, a, what, read[i]);
	if (e)
		e = err_copy(l->arena, e);
	arena_free(a);
	return e;
}

struct cl_key_range
gw_read_range_consumed(struct arena *a, const struct gw_read_range *r)
{
	struct cl_key_range keys = {r->start, r->end};

	if (!r->whole && r->reverse)
		keys.start = buf_view(&r->last);
	else if (!r->whole)
		keys.end = cl_key_after(a, buf_view(&r->last));
	return keys;
}

static struct sql_scan_req
consumed(
    struct arena *a, const struct gw_read_range *r, struct sql_scan_req what)
{
	struct cl_key_range keys = gw_read_range_consumed(a, r);

	what.start = keys.start;
	what.end = keys.end;
	return what;
}

/* Sets l->same by the values of a scan's rows, some of which have other
 * versions now. As look_at_values, it needs a snapshot. */
static struct err *
same_values(struct looking *l, struct arena *a, const struct gw_read_range *r,
    struct sql_scan_req what)
{
	uint64_t digest = 0, n = 0;
	struct sql_scan *scan;
	struct sql_row row;
	bool more = true;
	struct err *e;

	if (r->exact || r->failed || !l->reads->snapshot)
		return NULL;
	for (uint32_t i = 0; i < r->n_columns; i++)
		if (!cl_table_column_id(what.table, r->columns[i]))
			return NULL;
	what.n_columns = r->n_columns;
	what.unsent = r->unsent;
	what.ordered = true;
	what.limit = r->n + 1;
	TRY(l->src->ops->scan_open(l->src, a, &what, &scan));
	do
		e = l->src->ops->scan_next(scan, a, &row, &more);
	while (!e && more && ++n <= r->n &&
	       gw_scanned_row_digest(a, &what, &row, &digest));
	l->same = !e && !more && n == r->n &&
		  (digest == r->values || mutate("scanned_values_uncompared"));
	if (e)
		e = err_copy(a, e);
	l->src->ops->scan_close(scan);
	return e;
}

/* The rows that came, once more. If the filter fails now, it is on a row that
 * was not so then. */
static struct err *
same_rows(struct looking *l, struct arena *a, const struct gw_read_range *r,
    struct sql_scan_req what)
{
	uint64_t digest = 0;
	struct err *e = NULL;

	what = consumed(a, r, what);
	if (r->whole || r->n)
		e = gw_scan_digest(l->src, a, &what, &digest);
	l->same = !e && digest == r->digest;
	if (!e && !l->same)
		e = same_values(l, a, r, what);
	return gw_reads_filter_failed(&what, e) ? NULL : e;
}

/* The filter may fail on a row that the scan has passed over. Then, or if it
 * has failed before, no row in the range may have changed. */
static struct err *
same_omitted_rows(struct looking *l, struct arena *a,
    const struct gw_read_range *r, struct sql_scan_req what)
{
	if (!r->failed) {
		struct err *e;

		what = consumed(a, r, what);
		e = gw_reads_same_digest(l->reads, l->src, a, &what, &l->same);
		if (!gw_reads_filter_failed(&what, e))
			return e;
	}
	what.filter = NULL;
	what.inverted = NULL;
	what.terms = NULL;
	return gw_reads_same_digest(l->reads, l->src, a, &what, &l->same);
}

/* The filter still fails as it did: its message may tell of a row's values. */
static struct err *
same_failure(struct looking *l, struct arena *a, const struct gw_read_range *r,
    const struct sql_scan_req *what)
{
	uint64_t digest;
	struct err *e = gw_scan_digest(l->src, a, what, &digest);

	if (e && !gw_reads_filter_failed(what, e))
		return e;
	l->same = e && err_is(e, r->failed->sqlstate) &&
		  strcmp(e->message, r->failed->message) == 0;
	return NULL;
}

/* Another transaction's uncommitted change of the table does not count. */
static bool
has_version(const struct looking *l, const struct cl_table *t, uint64_t version)
{
	const struct cl_table *seen = cl_catalog_table(
	    gw_view_now(l->stmt->view, l->stmt->worker), t->id);

	return t->version == version || (seen && seen->version == version);
}

void
gw_reads_follow(struct gw_reads *r, const struct cl_catalog *from,
    const struct cl_catalog *to)
{
	LIST_FOREACH(at, &r->ranges)
	{
		struct gw_read_range *x =
		    LIST_ENTRY(at, struct gw_read_range, link);
		const struct cl_table *then = cl_catalog_table(from, x->table);
		const struct cl_table *now = cl_catalog_table(to, x->table);

		if (then && now && then->version == x->version)
			x->version = now->version;
	}
}

/* Returns the scan without its filter. */
static struct sql_scan_req
request_of_range(const struct looking *l, const struct gw_read_range *r)
{
	return (struct sql_scan_req){
	    .table = cl_catalog_table(l->catalog, r->table),
	    .index = r->index ? cl_catalog_index(l->catalog, r->index) : NULL,
	    .columns = r->columns,
	    .n_columns = r->filter.len ? r->n_columns : 0,
	    .start = r->start,
	    .end = r->end,
	    .among = r->among,
	    .n_among = r->n_among,
	    .places = r->places,
	    .n_places = r->n_places,
	    .reverse = r->reverse,
	    .in_snapshot = true};
}

static struct err *
look_at_range(struct looking *l, struct arena *a, const struct gw_read_range *r)
{
	struct sql_scan_req what = request_of_range(l, r);
	struct expr *filter = NULL;
	struct ex_term_request terms;

	/* Opened, and nothing was taken from it. */
	if (!r->whole && !r->n && !r->failed)
		return NULL;
	if (!what.table || !has_version(l, what.table, r->version) ||
	    (r->index && !what.index)) {
		const struct cl_index *x;

		l->same = gw_reads_can_repeat(l->reads, a, r->origin.table);
		if (!l->same)
			return NULL;
		x = gw_reads_successor(l->reads, r->origin);
		if (!what.table && x && !r->filter.len)
			return gw_reads_same_entries(l->reads, a, x,
			    consumed(a, r, what), r->n, &l->same);
		/* The snapshot is older than the new index. */
		if (r->index && !what.index && !r->omitted)
			what.index = x;
		if (!what.table || (r->index && !what.index))
			return look_at_table(l, a, r->origin.table);
	}
	if (r->filter.len)
		TRY(ex_decode(a, r->filter, &filter));
	what.filter = filter;
	/* The filter may be older than a change of a row type. */
	if (ex_needs_conversion(filter, what.table, r->columns, r->n_columns))
		what.table = ex_table_unconverted(a, what.table);
	/* The filter may have failed on a row that is no candidate, if the node
	 * did not use the index. */
	if (r->inverted && filter && !r->failed)
		what.inverted = cl_catalog_index(l->catalog, r->inverted);
	if (what.inverted) {
		TRY(ex_term_request_decode(a, r->term_request, &terms));
		what.terms = &terms.query;
	}
	if (r->omitted)
		return same_omitted_rows(l, a, r, what);
	TRY(same_rows(l, a, r, what));
	return l->same && r->failed ? same_failure(l, a, r, &what) : NULL;
}

static struct err *
look_at_ranges(struct looking *l, const struct gw_reads *r)
{
	LIST_FOREACH(at, &r->ranges)
	{
		struct arena *a = arena_new(l->arena, "range");
		struct err *e = look_at_range(
		    l, a, LIST_ENTRY(at, struct gw_read_range, link));

		if (e)
			e = err_copy(l->arena, e);
		arena_free(a);
		if (e || !l->same)
			return e;
		gw_stmt_progress(l->stmt);
	}
	return NULL;
}

static void
take_catalog(struct looking *l)
{
	l->catalog = gw_catalog_retain_now(l->stmt->worker->catalog, l->arena);
	l->stmt->catalog = l->catalog;
}

/* ---- the columns of open tables ---- */

/* One that has the columns of all rows that were written, or prepared, so far.
 */
static struct err *
take_newest_catalog(struct looking *l)
{
	struct gw_worker *w = l->stmt->worker;
	uint64_t until = world_mono_us(w->world) + CONFIRM_US;

	if (until > l->stmt->deadline_us)
		until = l->stmt->deadline_us;
	if (!mutate("shapes_unconfirmed") &&
	    !gw_catalog_confirm(w->catalog, until))
		return gw_stmt_unreached(l->stmt, l->arena,
		    "Could not reach the catalog leader to check whether a "
		    "table has new partitions, or an open table new columns.");
	take_catalog(l);
	return NULL;
}

/* Of a table with more than `max` rows it is not found out: the next try is
 * bound with the new columns, and need not ask. */
static struct err *
look_at_shape(struct looking *l, const struct gw_read_shape *x, uint32_t max)
{
	const struct cl_table *now = cl_catalog_table(l->catalog, x->table);
	struct sql_scan_req news;

	l->same = now != NULL;
	if (!l->same)
		return NULL;
	news = gw_shape_news(x, l->arena, now);
	if (!news.n_columns)
		return NULL;
	news.limit = (uint64_t)max + 1;
	news.in_snapshot = true;
	map_put(l->gaps, MAP_KEY(&x->table), l);
	return gw_shape_fits(x, l->src, l->arena, &news, &l->same);
}

static struct err *
look_at_shapes(struct looking *l, const struct gw_reads *r)
{
	struct str key;
	size_t at = 0;
	void *shape;

	if (map_count(r->shapes) || r->has_trees) {
		TRY(take_newest_catalog(l));
		l->same = gw_reads_same_names(r, l->stmt, l->arena);
	}
	while (l->same && map_next(r->shapes, &at, &key, &shape))
		TRY(look_at_shape(l, shape, r->max));
	return NULL;
}

/* ---- what was not there ---- */

/* That something is not there tells nobody whether it was for a moment: so
 * while all is looked at, nothing may be written to such tables. */
static void
note_gaps(struct looking *l, const struct gw_reads *r)
{
	l->gaps = map_new(l->arena);
	LIST_FOREACH(at, &r->rows)
	{
		const struct gw_read_row *x =
		    LIST_ENTRY(at, struct gw_read_row, link);

		if (!x->stamp)
			map_put(l->gaps, MAP_KEY(&x->table), l);
	}
	LIST_FOREACH(at, &r->ranges)
	{
		const struct gw_read_range *x =
		    LIST_ENTRY(at, struct gw_read_range, link);

		map_put(l->gaps, MAP_KEY(&x->table), l);
	}
}

static struct err *
sum_changes(struct looking *l, uint64_t *sum)
{
	struct str key;
	size_t at = 0;
	void *v;

	*sum = 0;
	while (map_next(l->gaps, &at, &key, &v)) {
		struct sql_scan_req all = {.table = NULL};
		uint64_t n;
		uint32_t id;

		memcpy(&id, key.p, sizeof id);
		all.table = cl_catalog_table(l->catalog, id);
		if (!all.table)
			continue; /* which the look finds out */
		TRY(gw_scan_changes(l->src, l->arena, &all, &n));
		*sum += n;
	}
	return NULL;
}

/* ---- all of it ---- */

static struct err *
look_once(struct looking *l, const struct gw_reads *r)
{
	struct list *at = r->rows.next;

	while (at != &r->rows && l->same) {
		const struct gw_read_row *row =
		    LIST_ENTRY(at, struct gw_read_row, link);

		if (has_lost_index(l->catalog, row)) {
			TRY(look_at_lost_entry(l, row));
			at = at->next;
		} else {
			TRY(look_at_rows(l, r, &at));
		}
	}
	if (l->same)
		TRY(look_at_ranges(l, r));
	TRY(look_at_undone(l, r));
	return l->same ? look_at_shapes(l, r) : NULL;
}

static struct err *
look_until_steady(struct looking *l, const struct gw_reads *r)
{
	note_gaps(l, r);
	if (l->stmt->snapshot)
		return look_once(l, r);
	for (unsigned n = 1; n <= LOOKS_MAX; n++) {
		size_t watched = map_count(l->gaps);
		uint64_t before, after;

		TRY(sum_changes(l, &before));
		TRY(look_once(l, r));
		if (!l->same)
			return NULL;
		/* One more table has to keep still, from the beginning. */
		if (map_count(l->gaps) > watched)
			continue;
		TRY(sum_changes(l, &after));
		if (before == after || mutate("looks_unsteady"))
			return NULL;
		if (!gw_stmt_backoff(l->stmt, 1))
			break;
	}
	l->same = false;
	return NULL;
}

static struct err *
look_at_all(struct gw_reads *r, struct gw_stmt *s, struct arena *a, bool *same)
{
	const struct cl_catalog *planned = s->catalog;
	struct looking l = {.reads = r,
	    .stmt = s,
	    .arena = a,
	    .src = gw_source_new(a, s),
	    .same = true};
	struct err *e;

	take_catalog(&l);
	e = look_until_steady(&l, r);
	s->catalog = planned;
	*same = !e && (l.same || mutate("reads_not_verified"));
	return e;
}

struct err *
gw_reads_look(void *reads, struct arena *a, bool *fine)
{
	struct gw_reads *r = reads;

	return look_at_all(r, r->stmt, a, fine);
}

struct err *
gw_reads_precheck(struct gw_reads *r, struct arena *a)
{
	struct gw_stmt s = *r->stmt;
	struct looking l = {.reads = r, .stmt = &s, .arena = a, .same = true};

	s.as_role = 0;
	s.consistency = CL_QUORUM;
	s.locks = NULL;
	s.snapshot = NULL;
	l.src = gw_source_new(a, &s);
	take_catalog(&l);
	note_gaps(&l, r);
	/* The validation that follows reports any failure. */
	return look_once(&l, r) || l.same ? NULL : gw_reads_changed(a);
}

static bool
row_has_changed(struct looking *l, const struct gw_read_row *row)
{
	const struct sql_get_req what = {
	    .table = cl_catalog_table(l->catalog, row->table)};
	struct sql_row now;
	bool found;

	return what.table &&
	       !l->src->ops->get(
		   l->src, l->arena, &what, &row->key, 1, &now, &found) &&
	       (found ? now.stamp : 0) != row->stamp &&
	       !look_at_values(l, l->arena, what, row) && !l->same;
}

bool
gw_suspect_changed(const struct gw_reads *r, struct gw_stmt *s, struct arena *a,
    struct gw_suspect read)
{
	struct looking l = {.reads = r,
	    .stmt = s,
	    .arena = a,
	    .src = gw_source_new(a, s),
	    .same = true};
	const struct gw_read_range *x = read.range;
	struct sql_scan_req scan;

	take_catalog(&l);
	if (!x)
		return row_has_changed(&l, read.row);
	scan = request_of_range(&l, x);
	return scan.table && scan.table->version == x->version &&
	       (!x->index || scan.index) && !look_at_range(&l, a, x) && !l.same;
}

size_t
gw_reads_bytes(const struct gw_reads *r)
{
	size_t rows = r->n_rows,
	       omitted = map_count(r->undone) ? OMITTED_ROWS : 0;

	LIST_FOREACH(at, &r->ranges)
	{
		const struct gw_read_range *x =
		    LIST_ENTRY(at, struct gw_read_range, link);

		rows += x->n + RANGE_ROWS;
		if (x->whole && !x->start.len && !x->end.len)
			rows += x->omitted / OMITTED_PER_ROW;
		else if (x->omitted > OMITTED_ROWS)
			omitted = OMITTED_ROWS;
	}
	return (rows + omitted) * ROW_BYTES;
}

static bool
only_rows(const struct gw_reads *r)
{
	return !r->n_ranges && !map_count(r->shapes) && !map_count(r->undone);
}

struct err *
gw_reads_verify(struct gw_reads *r, struct gw_stmt *s, struct arena *a)
{
	enum cl_consistency consistency = s->consistency;
	uint32_t role = s->as_role;
	struct err *e;
	bool same;

	/* One row was read at one moment. */
	if (only_rows(r) && r->n_rows <= 1 && !r->snapshot)
		return NULL;
	s->as_role = 0;
	s->consistency = CL_QUORUM;
	e = look_at_all(r, s, a, &same);
	s->as_role = role;
	s->consistency = consistency;
	return e || same ? e : gw_reads_changed(a);
}

uint32_t
gw_reads_scans(const struct gw_reads *r)
{
	return r ? r->n_ranges : 0;
}

bool
gw_reads_unavailable(const struct err *e)
{
	return err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
	       err_is(e, ERRCODE_QUERY_CANCELED);
}

struct err *
gw_reads_blame(
    struct gw_reads *r, struct gw_stmt *s, struct arena *a, struct err *e)
{
	struct err *changed;

	/* Violations of cardinality and of constraints. */
	if (r->full || (strncmp(e->sqlstate, "21", 2) != 0 &&
			   strncmp(e->sqlstate, "23", 2) != 0))
		return e;
	changed = gw_reads_verify(r, s, a);
	return changed && (err_is(changed, ERRCODE_SERIALIZATION_FAILURE) ||
			      gw_reads_unavailable(changed))
		   ? changed
		   : e;
}

/* ---- as conditions ---- */

/* What COMMIT does with a key has to say, too, that it is as it was read.
 * False: it asks for something else already. */
static bool
add_condition(struct gw_row_change *c, cl_stamp stamp)
{
	switch (c->cond) {
	case GW_IF_ANY:
	case GW_IF_PRESENT:
		c->cond = stamp ? GW_IF_STAMP : GW_IF_NEVER_THERE;
		c->stamp = stamp;
		return true;
	case GW_IF_ABSENT:
	case GW_IF_STILL_ABSENT:
		if (c->idle)
			c->cond = GW_IF_NEVER_THERE;
		return !stamp;
	case GW_IF_NEVER_THERE:
		return !stamp;
	case GW_IF_STAMP:
		return c->stamp == stamp;
	}
	UNREACHABLE();
}

static struct err *
rely_on(struct gw_reads *r, struct arena *a, struct gw_overlay *o,
    const struct gw_read_row *row)
{
	const struct gw_row_change *old =
	    gw_overlay_any(o, row->table, row->key);
	struct gw_row_change c = {.key = row->key, .idle = true};
	struct cl_catalog *now = gw_catalog_now(r->stmt->worker->catalog);
	const struct cl_table *t = cl_catalog_table(now, row->table);

	if (old && old->cond == GW_IF_STAMP && old->stamp == row->stamp)
		return NULL;
	/* The check's own precondition, unless ROLLBACK TO has removed it. */
	if (old && row->key_only &&
	    (old->cond == GW_IF_PRESENT || old->cond == GW_IF_STAMP))
		return NULL;
	if (r->conditions == GW_READS_UNUSED) {
		r->conditions = GW_READS_EXACT;
		r->unconditioned = gw_overlay_mark(o);
	}
	if (!row->exact)
		r->conditions = GW_READS_STRICTER;
	if (old)
		c = *old;
	else
		c.table = gw_overlay_table(o, row->table);
	if (!c.table && t)
		c.table = gw_overlay_add_table(o, t, now);
	if (!c.table || !add_condition(&c, row->stamp))
		return gw_reads_changed(a);
	return gw_overlay_put(o, &c);
}

/* Another transaction's schema hold lets a read pass, but not a condition. */
static bool
is_held(const struct gw_stmt *s, const struct gw_read_row *row)
{
	const struct cl_table *t =
	    cl_catalog_table(gw_catalog_now(s->worker->catalog), row->table);

	return t && gw_view_bars_locks(
			s->view, s->worker, t->index ? t->index->table : t->id);
}

bool
gw_reads_have_keys(const struct gw_reads *r, const struct gw_stmt *s)
{
	if (map_count(r->shapes) || r->has_trees || r->has_samples ||
	    map_count(r->undone) || r->n_rows > RELY_MAX ||
	    r->conditions == GW_READS_WITHDRAWN)
		return false;
	LIST_FOREACH(at, &r->rows)
	{
		const struct gw_read_row *row =
		    LIST_ENTRY(at, struct gw_read_row, link);

		if (has_lost_index(gw_catalog_now(s->worker->catalog), row) ||
		    is_held(s, row))
			return false;
	}
	return true;
}

struct err *
gw_reads_rely(struct gw_reads *r, struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o, bool *look)
{
	r->stmt = s;
	*look = r->n_ranges || !gw_reads_have_keys(r, s);
	if (*look)
		return NULL;
	LIST_FOREACH(at, &r->rows)
	TRY(rely_on(r, a, o, LIST_ENTRY(at, struct gw_read_row, link)));
	return NULL;
}

struct err *
gw_reads_rely_newest(struct gw_reads *r, struct gw_stmt *s, struct arena *a,
    struct gw_overlay *o)
{
	r->stmt = s;
	LIST_FOREACH(at, &r->rows)
	{
		const struct gw_read_row *row =
		    LIST_ENTRY(at, struct gw_read_row, link);

		if (row->of_newest || row->key_only)
			TRY(rely_on(r, a, o, row));
	}
	return NULL;
}

/* An older node releases row locks when a precondition fails. */
bool
gw_reads_withdraw(struct gw_reads *r, struct arena *a, struct gw_overlay *o)
{
	if (r->conditions != GW_READS_STRICTER || !r->snapshot ||
	    !gw_has_level(r->stmt, CL_FEATURE_ORDERED_UNLOCK) ||
	    gw_reads_precheck(r, a))
		return false;
	gw_overlay_cut(o, r->unconditioned);
	r->conditions = GW_READS_WITHDRAWN;
	gw_stmt_progress(r->stmt);
	return true;
}
