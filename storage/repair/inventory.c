#include "storage/repair/inventory.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/repair/page.h"
#include "storage/rows/chunks.h"
#include "storage/rows/slice.h"

#define ROWS_MAX (CL_ROW_RUNS_MAX * CL_RUN_ROWS_MAX)
/* The index entries of a row with large values are derived from its chunks. */
#define LARGE_ROW_BYTES (64u << 10)
/* Rows of other groups that a job passes. With fewer than the sender may pass,
 * one probe usually covers the inventory. Other groups may add rows between the
 * inventory and a page. */
#define INVENTORY_SKIPS (ST_SLICE_SKIPS * 3 / 4)
#define INSTALL_SKIPS   (ST_SLICE_SKIPS * 4)

/* In a trusted pass, the kept rows lack their entries in such an index. */
static bool
is_unfilled(struct kv *kv, struct arena *a, uint32_t index, struct st_gid gid)
{
	struct st_index_record r;

	st_index_read(kv, a, index, gid.slot, &r);
	return r.state == ST_INDEX_FILL;
}

/* ---- taking it ---- */

/* Whether the counters could save reading more than a page of that range. */
static bool
is_worth_counting(struct kv *kv, const struct st_inventory *x, struct str after,
    struct str upto, struct st_count *count)
{
	const struct cl_index *def;
	size_t at = 0;

	if (x->mode != ST_PASS_TRUSTED || upto.len > CL_KEY_MAX)
		return false;
	while ((def = cl_index_each(x->catalog, cl_key_table(after), &at)))
		if (is_unfilled(kv, x->arena, def->id, x->gid) &&
		    !mutate("unfilled_table_skipped"))
			return false;
	return st_page_count(
		   kv, x->arena, x->catalog, x->gid, after, upto, count) &&
	       count->bytes > (int64_t)x->bytes_max;
}

/* The end of the group's next shard, or of a table that has not begun. Empty if
 * the counters cover no range from `after` on. */
static struct str
countable_end(const struct st_inventory *x)
{
	uint32_t table = cl_key_table(x->after);
	struct cl_key_range own;
	struct cl_extent e;
	struct str from;

	if (x->after.len == sizeof table)
		return st_key_table_start(x->arena, table + 1);
	if (!cl_key_is_ordered(x->after))
		return STR_NONE;
	e = st_extent_of(x->catalog, x->gid, table);
	from = cl_key_after(x->arena, str_skip(x->after, CL_KEY_PREFIX));
	if (!st_extent_next(&e, x->arena, from, &own))
		return STR_NONE;
	if (str_cmp(own.start, from) > 0)
		from = own.start;
	return st_key_of(x->arena, table, CL_SLOT_ORDERED,
	    st_stored_shard(x->arena, e.shards, from).end);
}

/* The shards of a table that differs as a whole may still be equal. */
static void
give_up_counting(struct st_inventory *x)
{
	x->counts_from = x->after.len == sizeof(uint32_t)
			     ? cl_key_after(x->arena, x->after)
			     : x->upto;
}

static bool
take_checksum(struct kv *kv, struct st_inventory *x)
{
	struct st_count count;

	if (x->mode != ST_PASS_TRUSTED ||
	    cl_key_cmp(x->after, x->counts_from) < 0)
		return false;
	x->upto = countable_end(x);
	if (!x->upto.len)
		return false;
	if (!is_worth_counting(kv, x, x->after, x->upto, &count)) {
		give_up_counting(x);
		return false;
	}
	x->checksum = count.digest;
	return true;
}

/* Ends the inventory before a table whose counters the next one can use. */
static bool
stops_before(struct kv *kv, struct st_inventory *x, uint32_t table)
{
	struct str start = st_key_table_start(x->arena, table);
	struct st_count count;

	if (cl_key_cmp(start, x->after) <= 0 ||
	    !is_worth_counting(
		kv, x, start, st_key_table_start(x->arena, table + 1), &count))
		return false;
	x->upto = start;
	return true;
}

static void
take_rows(struct kv *kv, struct st_inventory *x)
{
	uint32_t table = 0;
	size_t weight = 0;
	struct st_slice s;
	struct str k, v;
	bool more;

	x->upto = ST_PASS_END;
	st_slice_open(&s, kv, x->arena, x->catalog, x->gid);
	s.skips_left = INVENTORY_SKIPS;
	for (more = st_slice_seek(&s, x->after, &k, &v); more;
	     more = st_slice_next(&s, &k, &v)) {
		if (x->n == ROWS_MAX || (x->n && weight >= x->bytes_max)) {
			x->upto = x->rows[x->n - 1].key;
			break;
		}
		if (s.table != table && stops_before(kv, x, s.table))
			break;
		table = s.table;
		x->rows = arena_more(
		    x->arena, x->rows, x->n, &x->cap, sizeof *x->rows);
		x->rows[x->n++] = (struct st_inventory_row){
		    arena_str(x->arena, k), st_page_digest(k, v)};
		x->bytes += k.len + v.len;
		weight +=
		    k.len + v.len + (cl_row_is_large(v) ? LARGE_ROW_BYTES : 0);
	}
	if (s.paused.len)
		x->upto = s.paused;
	x->unknown = s.unknown;
	st_slice_close(&s);
}

void
st_inventory_job(struct kv *kv, void *arg)
{
	struct st_inventory *x = arg;

	x->n = 0;
	x->bytes = 0;
	x->unknown = false;
	x->counted = take_checksum(kv, x);
	if (!x->counted)
		take_rows(kv, x);
}

/* ---- requests ---- */

/* The last run reaches to the inventory's end, even if there is no row. */
static uint32_t
count_runs(const struct st_inventory *x)
{
	return x->n ? (x->n - 1) / CL_RUN_ROWS_MAX + 1 : 1;
}

/* The first run that the pages have not covered. */
static uint32_t
first_run(const struct st_inventory *x)
{
	return x->at < x->n ? x->at / CL_RUN_ROWS_MAX : count_runs(x) - 1;
}

/* Its first row that the pages have not covered. */
static uint32_t
start_of(const struct st_inventory *x, uint32_t run)
{
	return run * CL_RUN_ROWS_MAX > x->at ? run * CL_RUN_ROWS_MAX : x->at;
}

static struct cl_row_run
describe_run(
    const struct st_inventory *x, struct arena *a, uint32_t run, bool each_row)
{
	bool is_last = run + 1 == count_runs(x);
	uint32_t end = is_last ? x->n : (run + 1) * CL_RUN_ROWS_MAX;
	struct cl_row_run out = {
	    .upto = is_last ? x->upto : x->rows[end - 1].key,
	    .sum = x->counted ? x->checksum : 0};
	struct buf digests;

	buf_init(&digests, a);
	for (uint32_t i = start_of(x, run); i < end; i++) {
		out.sum += x->rows[i].digest;
		if (each_row)
			buf_le64(&digests, x->rows[i].digest);
	}
	out.digests = buf_view(&digests);
	return out;
}

/* A page may end within its first run, so that one lists its rows too. */
void
st_inventory_ask(
    const struct st_inventory *x, struct arena *a, struct cl_resync_get *m)
{
	uint32_t first = first_run(x), end = count_runs(x);

	if (x->counted)
		m->what = CL_RESYNC_COUNTERS;
	else if (first >= x->probed && x->at < x->n)
		m->what = CL_RESYNC_PROBE;
	else
		m->what = CL_RESYNC_ROWS;
	if (m->what == CL_RESYNC_ROWS && x->probed > first)
		end = x->probed;
	m->runs = NEW_N(a, struct cl_row_run, end - first);
	m->n_runs = end - first;
	for (uint32_t run = first; run < end; run++)
		m->runs[run - first] = describe_run(x, a, run,
		    m->what == CL_RESYNC_ROWS &&
			(run == first || x->differs[run]));
}

bool
st_inventory_fits(
    const struct cl_resync_get *m, const struct cl_resync_page *page)
{
	struct str end = m->runs[m->n_runs - 1].upto;

	if (page->n_matches > m->n_runs ||
	    (m->what != CL_RESYNC_ROWS && page->n_rows))
		return false;
	if (page->done)
		return str_eq(end, ST_PASS_END);
	if (m->what == CL_RESYNC_COUNTERS && page->upto.len)
		return str_eq(page->upto, end);
	return page->upto.len ? cl_key_cmp(page->upto, end) <= 0
			      : m->what != CL_RESYNC_ROWS;
}

bool
st_inventory_note(struct st_inventory *x, const struct cl_resync_get *m,
    const struct cl_resync_page *page)
{
	bool covers = page->done || page->upto.len;
	uint32_t first = first_run(x);

	if (m->what == CL_RESYNC_COUNTERS && !covers) {
		give_up_counting(x);
		x->spent = true;
	} else if (m->what == CL_RESYNC_PROBE) {
		for (uint32_t i = 0; i < page->n_matches; i++)
			x->differs[first + i] =
			    page->matches[i].rows != ST_RUN_EQUAL;
		x->probed = first + (page->n_matches ? page->n_matches : 1);
	}
	return covers;
}

void
st_inventory_advance(struct st_inventory *x, struct str upto)
{
	while (x->at < x->n && cl_key_cmp(x->rows[x->at].key, upto) <= 0)
		x->at++;
	x->spent = cl_key_cmp(upto, x->upto) >= 0;
}

/* ---- installing a page ---- */

struct stored {
	struct str key, value;
	bool stays; /* the sender has the same */
};

struct installing {
	const struct st_inventory *inventory;
	struct st_books *books;
	const struct cl_resync_page *page;
	struct stored *rows;
	uint32_t n;
	uint32_t next; /* of the page's rows */
};

static bool
is_matched(const struct installing *in, uint32_t row)
{
	const struct st_inventory *x = in->inventory;
	uint32_t run = row / CL_RUN_ROWS_MAX, i = run - first_run(x);

	return i < in->page->n_matches &&
	       (in->page->matches[i].rows >> (row - start_of(x, run)) & 1);
}

/* Returns false unless the stored rows are those of the inventory. */
static bool
read_stored(struct installing *in, struct str after, struct str upto)
{
	const struct st_inventory *x = in->inventory;
	struct st_books *b = in->books;
	uint32_t i = x->at;
	struct st_slice s;
	struct str k, v;
	bool more;

	in->rows = NEW_N(b->arena, struct stored, x->n - x->at + 1);
	st_slice_open(&s, b->kv, b->arena, b->catalog, b->gid);
	s.upto = upto;
	s.skips_left = INSTALL_SKIPS;
	for (more = st_slice_seek(&s, after, &k, &v);
	     more && i < x->n && x->rows[i].digest == st_page_digest(k, v);
	     more = st_slice_next(&s, &k, &v), i++)
		in->rows[in->n++] = (struct stored){
		    x->rows[i].key, arena_str(b->arena, v), is_matched(in, i)};
	st_slice_close(&s);
	return !more && !s.paused.len && !s.unknown &&
	       (i == x->n || cl_key_cmp(x->rows[i].key, upto) > 0);
}

/* Adds what the rows that stay lack in the indexes of their table. Returns
 * whether any index may lack entries. */
static bool
complete_entries(
    struct installing *in, const struct stored *row, const struct stored *end)
{
	struct st_books *b = in->books;
	struct st_indexes x;
	struct cl_row_head h;
	uint32_t n = 0;

	st_indexes_open(
	    &x, b->arena, b->catalog, cl_key_table(row->key), b->gid.slot);
	for (uint32_t i = 0; i < x.n; i++)
		if (in->inventory->mode == ST_PASS_CHECKED ||
		    is_unfilled(b->kv, b->arena, x.list[i].def->id, b->gid))
			x.list[n++] = x.list[i];
	x.n = n;
	for (; n && row != end && !kv_failed(b->kv); row++)
		if (row->stays && !cl_key_is_chunk(row->key) &&
		    cl_row_head(row->value, &h) &&
		    !(h.flags & CL_ROW_TOMBSTONE) &&
		    !mutate("kept_rows_unindexed"))
			st_chunks_complete_row(&x, b->kv, row->key, row->value);
	st_indexes_flush(&x, b->kv);
	return n > 0;
}

static bool
is_in_page(struct installing *in, struct str key)
{
	const struct cl_resync_page *p = in->page;

	while (
	    in->next < p->n_rows && cl_key_cmp(p->rows[in->next].key, key) < 0)
		in->next++;
	return in->next < p->n_rows && str_eq(p->rows[in->next].key, key);
}

/* A row under a range tombstone is its own old version, and the sender omits
 * the history from before the replica fell behind. */
static void
keep_covered(struct st_books *b, const struct stored *row)
{
	struct cl_row_head h;

	if (cl_row_head(row->value, &h) && (h.flags & CL_ROW_TOMBSTONE) &&
	    kv_get_covered(b->kv, row->key, h.stamp, &b->covered) &&
	    !mutate("resync_loses_covered"))
		st_history_put_row(b->kv, &b->scratch, row->key,
		    buf_view(&b->covered), h.stamp);
}

/* A put leaves alone the entries that both versions have, and those that were
 * derived from a chunk. Where that could be wrong, the old row goes first. */
static void
make_way(struct installing *in, const struct stored *row, bool lacks_entries)
{
	bool trusted = in->inventory->mode == ST_PASS_TRUSTED;
	bool replaced = !row->stays && is_in_page(in, row->key);

	if (!trusted)
		st_books_take_over(in->books, row->key, row->value, row->stays);
	if (row->stays || (!replaced && mutate("deleted_rows_kept")))
		return;
	if (trusted && replaced)
		keep_covered(in->books, row);
	if (!replaced || cl_key_is_chunk(row->key) ||
	    (lacks_entries && !mutate("replaced_rows_unindexed")))
		st_books_drop(in->books, row->key);
}

bool
st_inventory_install(const struct st_inventory *x, struct st_books *b,
    const struct cl_resync_page *page, struct str after, struct str upto)
{
	struct installing in = {x, b, page, .n = 0};
	struct st_count count;

	ASSERT(x->mode != ST_PASS_FULL);
	ASSERT(!x->counted || (x->mode == ST_PASS_TRUSTED && !page->n_rows));
	if (x->counted)
		return st_page_count(b->kv, b->arena, b->catalog, b->gid, after,
			   upto, &count) &&
		       count.digest == x->checksum;
	if (!read_stored(&in, after, upto))
		return false;
	for (uint32_t i = 0, end = 0; i < in.n; i = end) {
		uint32_t table = cl_key_table(in.rows[i].key);
		bool lacks_entries;

		while (end < in.n && cl_key_table(in.rows[end].key) == table)
			end++;
		lacks_entries =
		    complete_entries(&in, in.rows + i, in.rows + end);
		for (; i < end && !kv_failed(b->kv); i++)
			make_way(&in, &in.rows[i], lacks_entries);
	}
	return true;
}
