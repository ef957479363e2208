#include "gateway/kv/source_entries.h"

#include "base/mutate.h"
#include "base/order.h"
#include "base/probe.h"
#include "cluster/row.h"
#include "cluster/scan_hints.h"
#include "cluster/shards.h"
#include "expr/index.h"
#include "expr/index_cover.h"
#include "expr/table.h"
#include "expr/text/order_key.h"
#include "gateway/kv/entry_keys.h"
#include "gateway/kv/scan_int.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_large.h"
#include "sql/access/usage.h"

/* More rows lie on all nodes anyway, which then filter and aggregate them. */
#define LISTED_MAX 256u
/* A reader that stops early would get its page from every node. */
#define PAGED_MAX    2048u
#define FIRST_BATCH  8u
#define BATCH_GROWTH 4u

struct gw_entry_scan {
	struct gw_source *src;
	struct arena *arena;
	const struct sql_scan_req *what;
	struct gw_entry_keys keys;
	uint32_t batch; /* keys to list next; 0: all are listed at once */
	bool listed;    /* no further key will be */
	bool covered;   /* the keys have all wanted columns */
	/* Without a snapshot a row may have left the ranges; otherwise NULL. */
	struct ex_index *recheck;

	struct gw_index_key *list; /* the present batch */
	struct str *pks;
	struct sql_row *rows;
	bool *found;
	uint32_t n, cap, at;
	uint32_t next_row; /* keys with a projection have no row */
	struct arena *fetched;
	uint64_t emitted;

	struct str last; /* the key after which `local` continues */
	struct sql_scan_req rest;
	struct sql_scan *local;
};

static bool
has_snapshot(const struct gw_source *src, const struct sql_scan_req *what)
{
	return src->stmt->snapshot && what->in_snapshot;
}

/* ---- listing keys ---- */

static struct err *
list_from(struct gw_entry_scan *x, struct gw_entry_keys *k, uint32_t most)
{
	while (x->n < most) {
		struct gw_index_key key;

		TRY(gw_entry_keys_next(k, &key));
		if (k->ended || k->unable)
			break;
		x->list =
		    arena_more(x->arena, x->list, x->n, &x->cap, sizeof key);
		x->list[x->n++] = key;
	}
	return NULL;
}

static int
by_pk(const void *left, const void *right)
{
	const struct gw_index_key *x = left, *y = right;

	return str_cmp(x->pk, y->pk);
}

static void
drop_repeated(struct gw_entry_scan *x)
{
	x->n = (uint32_t)order_distinct(x->list, x->n, sizeof *x->list, by_pk);
}

/* The search for children reads the newest rows, with their parents locked. If
 * the index has only the foreign key's columns, no entry can then enter or move
 * within the ranges. Otherwise one group has to read all of them at one moment.
 */
static struct err *
list_children(struct gw_entry_scan *x)
{
	const struct sql_scan_req *what = x->what;
	struct gw_entry_keys *k = &x->keys;
	struct gw_stmt *s = x->src->stmt;
	const struct cl_shards *m =
	    cl_shards_of(gw_catalog_now(s->worker->catalog), k->req.table->id);
	struct gw_snapshot *before = s->snapshot;
	struct err *e;
	struct str pk;

	TRY(ex_index_open(x->arena, what->table, what->index, &x->recheck));
	k->req.in_snapshot =
	    !ex_index_pk(x->arena, what->table, what->index, what->start, &pk);
	if (k->req.in_snapshot) {
		k->unable |=
		    !cl_shards_cover(m, cl_shards_group(m, k->req.start),
			(struct cl_key_range){k->req.start, k->req.end});
		s->snapshot = gw_snapshot_new(x->arena, s->worker);
		s->snapshot->lazy = true;
	}
	e = gw_entry_keys_open(k, LISTED_MAX + 1);
	if (!e)
		e = list_from(x, k, UINT32_MAX);
	if (e && k->req.in_snapshot && s->snapshot->outdated) {
		k->unable = true;
		e = NULL;
	}
	s->snapshot = before;
	drop_repeated(x);
	return e;
}

/* Describes the candidates of one index, from the *at-th on, as an index scan.
 * Without an arena the ranges are only counted. */
static struct sql_scan_req
next_candidates(const struct gw_source *src, struct arena *a,
    const struct sql_scan_req *what, uint32_t *at)
{
	const struct cl_index_range *from = &what->candidates[*at];
	struct cl_key_range *among = NULL;
	uint32_t n = 1;

	while (*at + n < what->n_candidates && from[n].index == from->index)
		n++;
	*at += n;
	if (a)
		among = NEW_N(a, struct cl_key_range, n);
	for (uint32_t i = 0; a && i < n; i++)
		among[i] = (struct cl_key_range){from[i].start, from[i].end};
	return (struct sql_scan_req){.table = what->table,
	    .in_snapshot = true,
	    .index = cl_catalog_index(src->stmt->catalog, from->index),
	    .start = from->start,
	    .end = from[n - 1].end,
	    .among = among,
	    .n_among = n,
	    .n_places = what->n_places};
}

/* A bitmap scan has all its conditions in the filter. */
static struct err *
list_candidates(struct gw_entry_scan *x)
{
	const struct sql_scan_req *what = x->what;
	uint32_t at = 0, kept = 0;

	while (at < what->n_candidates && !x->keys.unable) {
		struct sql_scan_req *one = NEW(x->arena, struct sql_scan_req);
		struct gw_entry_keys *k = NEW(x->arena, struct gw_entry_keys);

		*one = next_candidates(x->src, x->arena, what, &at);
		if (gw_entry_keys_suit(x->src, one)) {
			gw_entry_keys_init(k, x->src, x->arena, one);
			TRY(gw_entry_keys_open(k, LISTED_MAX + 1 - x->n));
			TRY(list_from(x, k, UINT32_MAX));
		}
		x->keys.unable = !k->ended || x->n > LISTED_MAX;
		if (what->hints & CL_HINT_INTERSECT)
			break;
	}
	drop_repeated(x);
	for (uint32_t i = 0; i < x->n; i++)
		if (gw_scan_wants(what, x->list[i].pk))
			x->list[kept++] = (struct gw_index_key){
			    x->list[i].pk, .pk = x->list[i].pk};
	x->n = kept;
	return NULL;
}

static struct err *
list_batch(struct gw_entry_scan *x)
{
	struct gw_entry_keys *k = &x->keys;

	x->n = x->at = 0;
	if (k->read < k->req.limit && x->batch > k->req.limit - k->read)
		x->batch = (uint32_t)(k->req.limit - k->read);
	if (!x->what->index)
		TRY(list_candidates(x));
	else if (!has_snapshot(x->src, x->what))
		TRY(list_children(x));
	else
		TRY(list_from(x, k, x->batch ? x->batch : UINT32_MAX));
	x->listed = !x->batch || k->ended || k->unable;
	x->batch *= BATCH_GROWTH;
	if (k->unable)
		x->n = 0;
	if (x->n)
		x->last = x->list[x->n - 1].order;
	return NULL;
}

/* ---- rows ---- */

static struct err *
fetch_batch(struct gw_entry_scan *x)
{
	const struct sql_read *what = &x->what->read;
	const struct sql_get_req get = {.table = what->table,
	    .columns = gw_stored_row,
	    .in_snapshot = what->in_snapshot && !mutate("entry_row_newest")};
	uint32_t n = x->next_row = 0;

	if (x->n && !x->covered) {
		arena_reset(x->fetched);
		x->pks = NEW_N(x->fetched, struct str, x->n);
		for (uint32_t i = 0; i < x->n; i++)
			if (!x->list[i].projection.len)
				x->pks[n++] = x->list[i].pk;
	}
	if (n) {
		x->rows = NEW_N(x->fetched, struct sql_row, n);
		x->found = NEW_N(x->fetched, bool, n);
		TRY(gw_source_get(&x->src->base, x->fetched, &get, x->pks, n,
		    x->rows, x->found));
	}
	return gw_source_columns_there(x->src, x->arena, what);
}

static struct err *
corrupted(const struct gw_entry_scan *x, struct arena *a)
{
	return err_hint(ERR(a, ERRCODE_DATA_CORRUPTED,
			    "an index of table \"%.*s\" has an entry that "
			    "matches no row",
			    STR_FMT(x->what->table->name)),
	    "Run REINDEX TABLE.");
}

static bool
is_covered(const struct sql_scan_req *what, ex_has_column *has)
{
	if (!what->index || !(what->hints & CL_HINT_INDEX_ONLY) ||
	    what->table->open || gw_wants_stored(&what->read))
		return false;
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (!has(what->table, what->index, what->columns[i]))
			return false;
	return true;
}

/* For an index-only scan: a stored row with the columns that the key has. */
static struct err *
row_of_key(const struct gw_entry_scan *x, struct arena *a, struct str key,
    struct str *out)
{
	const struct cl_table *t = x->what->table;
	const struct cl_index *index = x->what->index;
	struct val *vals = NEW_N(a, struct val, t->n_columns), v;
	struct cur c = cur_of(key);
	struct buf row;

	for (uint32_t i = 0; i < t->n_columns; i++)
		vals[i] = val_null(t->columns[i].type);
	for (uint32_t i = 0; i < index->n_columns; i++) {
		const struct cl_index_column *k = &index->columns[i];
		const struct cl_column *of = cl_table_column_id(t, k->column);

		if (!ex_key_get(&c,
			(struct cl_key_order){k->desc, k->nulls_first}, a,
			k->type, &v))
			return corrupted(x, a);
		if (!of || !ex_index_key_has(t, index, of->id))
			continue;
		v.type = of->type;
		if (k->order_locale.len && !v.null)
			v.u.s = ex_order_key_text(v.u.s);
		vals[of - t->columns] = v;
	}
	buf_init(&row, a);
	TRY(ex_table_row(a, t, vals, SIZE_MAX, &row));
	*out = buf_view(&row);
	return NULL;
}

/* Replaces *order by the row's present key; *wanted is whether that counts. */
static struct err *
recheck(const struct gw_entry_scan *x, struct arena *a, struct gw_row_in in,
    struct str *order, bool *wanted)
{
	struct buf key;

	buf_init(&key, a);
	*wanted = false;
	TRY(gw_large_for_index(x->src->stmt, a, x->what->table, x->what->index,
	    in.key, &in.value));
	if (in.value.len)
		TRY(ex_index_row_key(
		    a, x->recheck, in.key, in.value, &key, wanted));
	*order = buf_view(&key);
	*wanted = *wanted && gw_scan_wants(x->what, *order);
	return NULL;
}

static struct err *
emit(struct gw_entry_scan *x, struct arena *a, struct sql_row *row, bool *found)
{
	const struct sql_scan_req *what = x->what;
	uint32_t i = x->at++;
	struct str order = arena_str(a, x->list[i].order);
	struct gw_row_in in = {&what->read,
	    str_skip(order, order.len - x->list[i].pk.len),
	    .filter = what->filter, .by_index = what->index != NULL};

	if (x->covered)
		TRY(row_of_key(x, a, order, &in.value));
	else if (x->list[i].projection.len)
		in.value = ex_projection_row(a, x->list[i].projection);
	else if (x->found[x->next_row++])
		in.value = arena_str(a, x->rows[x->next_row - 1].vals->u.s);
	else if (!x->recheck)
		return corrupted(x, a);
	*found = true;
	if (x->recheck)
		TRY(recheck(x, a, in, &order, found));
	if (*found)
		TRY(gw_source_row(x->src, a, &in, row, found));
	row->order = order;
	/* The executor counts the other rows. */
	sql_count_rows(&x->src->base, what, !*found || what->program);
	return NULL;
}

/* ---- the scan ---- */

/* No row moves within a snapshot, so the local entries can continue at any key.
 * x->local stays NULL if no range is left. */
static struct err *
continue_locally(struct gw_entry_scan *x)
{
	struct sql_scan_req *r = &x->rest;
	struct cl_key_range *among =
	    NEW_N(x->arena, struct cl_key_range, x->what->n_among + 1);

	CODE_PROBE("entry_scan_continued_locally", x->last.len);
	x->keys.unable = false;
	*r = *x->what;
	if (r->limit)
		r->limit -= x->emitted;
	if (x->last.len && r->reverse)
		r->end = x->last;
	else if (x->last.len)
		r->start = cl_key_after(x->arena, x->last);
	r->among = among;
	r->n_among = 0;
	for (uint32_t i = 0; i < x->what->n_among; i++) {
		struct cl_key_range left = cl_range_intersection(
		    x->what->among[i], (struct cl_key_range){r->start, r->end});

		if (!left.end.len || str_cmp(left.start, left.end) < 0)
			among[r->n_among++] = left;
	}
	if ((x->what->n_among && !r->n_among) ||
	    (r->end.len && str_cmp(r->start, r->end) >= 0))
		return NULL;
	return gw_scan_open(&x->src->base, x->arena, r, &x->local);
}

static struct err *
next_row(
    struct gw_entry_scan *x, struct arena *a, struct sql_row *row, bool *more)
{
	while (!*more && !(x->what->limit && x->emitted >= x->what->limit)) {
		if (x->local)
			return gw_scan_next(x->local, a, row, more);
		if (x->at < x->n) {
			TRY(emit(x, a, row, more));
			x->emitted += *more;
		} else if (!x->listed) {
			TRY(list_batch(x));
			TRY(fetch_batch(x));
		} else if (x->keys.unable) {
			TRY(continue_locally(x));
		} else {
			break;
		}
	}
	return NULL;
}

struct err *
gw_entry_scan_next(
    struct gw_entry_scan *x, struct arena *a, struct sql_row *row, bool *more)
{
	struct err *e;

	*more = false;
	e = next_row(x, a, row, more);
	/* The scan's memory goes before the error is read. */
	return e ? err_copy(a, e) : NULL;
}

static bool
stops_early(const struct sql_scan_req *what)
{
	return (what->limit || what->few) && !what->program;
}

static bool
suits(const struct gw_source *src, const struct sql_scan_req *what)
{
	if (what->skip || what->terms || what->hints & CL_HINT_SKIP_FIRST ||
	    (what->hints & CL_HINT_MANY && !stops_early(what)))
		return false;
	if (!has_snapshot(src, what))
		return what->anywhere && gw_entry_keys_suit(src, what);
	if (what->index)
		return gw_entry_keys_suit(src, what);
	if (what->ordered &&
	    (what->reverse || !gw_names_outdated_index(src, what)))
		return false;
	for (uint32_t at = 0; at < what->n_candidates;) {
		struct sql_scan_req one = next_candidates(src, NULL, what, &at);

		if (!gw_entry_keys_suit(src, &one))
			return false;
	}
	return what->n_candidates > 0;
}

/* The reads of entry rows and stored rows name none of the wanted columns. */
static struct err *
check_schema(
    struct gw_source *src, struct arena *a, const struct sql_scan_req *what)
{
	bool own;

	return has_snapshot(src, what) && src->stmt->snapshot->lasting
		   ? gw_snapshot_check_table(src->stmt, a, &what->read, &own)
		   : NULL;
}

static struct err *
begin(struct gw_entry_scan *x)
{
	const struct sql_scan_req *what = x->what;
	uint64_t most = LISTED_MAX + 1;

	x->fetched = arena_new(x->arena, "rows");
	if (what->index)
		gw_entry_keys_init(&x->keys, x->src, x->arena, what);
	TRY(check_schema(x->src, x->arena, what));
	if (!what->index || !has_snapshot(x->src, what))
		return NULL;
	x->covered = is_covered(what, ex_index_key_has);
	if (!x->covered && is_covered(what, ex_projection_has))
		gw_entry_keys_project(&x->keys);
	if (stops_early(what) && what->limit <= PAGED_MAX) {
		bool exact = what->limit && !what->filter && !x->keys.widened;

		x->batch = what->limit ? (uint32_t)what->limit : FIRST_BATCH;
		/* A merge of partitions needs only the first row of most. */
		if (what->eager && what->ordered)
			x->batch = 1;
		x->keys.req.few = !exact;
		most = exact ? what->limit : PAGED_MAX;
	}
	return gw_entry_keys_open(&x->keys, most);
}

static struct err *
free_with(struct arena *a, struct arena *own, struct err *e)
{
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}

struct err *
gw_scan_open_best(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct gw_entry_scan x = {gw_source_of(s), .what = what};
	struct sql_scan *sc;
	struct err *e;

	if (!suits(x.src, what))
		return gw_scan_open(s, a, what, out);
	x.arena = arena_new(a, "entry scan");
	sc = NEW(x.arena, struct sql_scan);
	sc->arena = x.arena;
	sc->what = what;
	sc->by_entries = arena_dup(x.arena, &x, sizeof x);
	e = begin(sc->by_entries);
	*out = e ? NULL : sc;
	return e ? free_with(a, x.arena, e) : NULL;
}

/* ---- counts and digests ---- */

static struct err *
sum_rows(struct gw_entry_scan *x, enum gw_entry_sum kind, uint64_t *sum)
{
	struct arena *a = arena_new(x->arena, "row");

	TRY(begin(x));
	TRY(list_batch(x));
	TRY(fetch_batch(x));
	while (x->at < x->n) {
		struct sql_row row;
		bool found;

		arena_reset(a);
		TRY(emit(x, a, &row, &found));
		if (found)
			*sum += kind == GW_SUM_ROWS
				    ? 1
				    : cl_row_digest(row.key, 0, row.stamp);
	}
	return NULL;
}

/* Each row has one entry. */
static struct err *
sum_entries(struct gw_entry_scan *x, enum gw_entry_sum kind, uint64_t *sum)
{
	struct gw_entry_keys *k = &x->keys;

	gw_entry_keys_init(k, x->src, x->arena, x->what);
	k->req.limit = x->what->limit;
	k->req.n_columns = 0;
	k->unable |= k->widened;
	TRY(check_schema(x->src, x->arena, x->what));
	TRY(gw_entry_keys_check(k, NULL));
	if (k->unable)
		return NULL;
	return gw_entry_keys_check(
	    k, (kind == GW_SUM_SAMPLE ? gw_scan_sample : gw_scan_count)(
		   &x->src->base, x->arena, &k->req, sum));
}

struct err *
gw_entry_sum(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, enum gw_entry_sum kind, uint64_t *sum,
    bool *done)
{
	struct sql_scan_req all = *what;
	struct gw_entry_scan x = {gw_source_of(s), .what = &all};
	bool by_rows = what->filter || !what->index || kind == GW_SUM_DIGESTS;
	struct err *e;

	*sum = 0;
	*done = all.few = all.ordered = all.reverse = all.eager = false;
	all.count_only = !by_rows;
	if (by_rows)
		all.limit = 0;
	if (kind == GW_SUM_DIGESTS)
		all.hints &= ~CL_HINT_INDEX_ONLY;
	if (kind == GW_SUM_SAMPLE ? by_rows : !has_snapshot(x.src, what))
		return NULL;
	if (!(by_rows ? suits : gw_entry_keys_suit)(x.src, &all))
		return NULL;
	x.arena = arena_new(a, "entry count");
	e = (by_rows ? sum_rows : sum_entries)(&x, kind, sum);
	*done = !x.keys.unable;
	return free_with(a, x.arena, e);
}
