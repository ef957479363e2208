#include "storage/repair/page.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/key.h"
#include "storage/engine/kv.h"
#include "storage/rows/remains.h"
#include "storage/rows/slice.h"
#include "storage/state/pass.h"

/* What a row takes in a page besides its key and value. */
#define ROW_BYTES 8u
/* One job reads at most about so many times the size of a page. */
#define READ_PAGES 4u

uint64_t
st_page_digest(struct str key, struct str value)
{
	return XXH3_64bits_withSeed(value.p,
	    mutate("only_keys_compared") ? 0 : value.len,
	    XXH3_64bits(key.p, key.len));
}

size_t
st_page_bytes(const struct cl_resync_page *page)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < page->n_rows; i++)
		bytes += page->rows[i].key.len + page->rows[i].value.len;
	return bytes;
}

/* ---- counters ---- */

static struct st_count
count_stored(struct kv *kv, struct arena *a, uint32_t table,
    const struct cl_extent *e, struct cl_key_range wanted)
{
	struct st_buckets b = st_count_buckets(kv, a, table, NULL);
	uint64_t sums[ST_ROW_SUMS] = {0};
	struct cl_key_range own;

	for (struct str from = wanted.start; str_cmp(from, wanted.end) < 0 &&
					     st_extent_next(e, a, from, &own) &&
					     str_cmp(own.start, wanted.end) < 0;
	     from = own.end)
		st_buckets_sum(&b, cl_range_intersection(own, wanted), sums);
	return (struct st_count){(int64_t)sums[ST_SUM_ROWS],
	    (int64_t)sums[ST_SUM_BYTES], sums[ST_SUM_DIGEST]};
}

bool
st_page_count(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, struct str after, struct str upto, struct st_count *out)
{
	struct cur key = cur_of(after);
	uint32_t table = cur_be32(&key);
	struct cl_extent e;

	/* The catalog may not tell how a dropped table was cut. */
	if (!cur_ok(&key) || !cl_catalog_table(c, table) ||
	    !st_slice_has(c, gid, table))
		return false;
	e = st_extent_of(c, gid, table);
	if (!key.left && str_eq(upto, st_key_table_start(a, table + 1))) {
		*out = st_count_extent(kv, a, table, &e);
		return true;
	}
	if (!st_span_is_empty(e.slots) || !cl_key_is_ordered(after) ||
	    !str_has_prefix(upto, str_of(after.p, CL_KEY_PREFIX)))
		return false;
	*out = count_stored(kv, a, table, &e,
	    (struct cl_key_range){
		cl_key_after(a, str_skip(after, CL_KEY_PREFIX)),
		cl_key_after(a, str_skip(upto, CL_KEY_PREFIX))});
	return true;
}

/* ---- rows ---- */

struct reading {
	struct st_slice slice;
	const struct cl_resync_get *m;
	struct cl_resync_page *page;
	uint32_t cap;
	bool more; /* the walk stands at this row: */
	struct str key, value;
	struct buf last;      /* the key of the row before it */
	size_t sent, visited; /* bytes */
};

bool
st_page_request_is_valid(const struct cl_resync_get *m)
{
	struct str last = m->after;

	for (const struct cl_row_run *r = m->runs; r != m->runs + m->n_runs;
	     r++) {
		if (cl_key_cmp(r->upto, last) <= 0 ||
		    r->digests.len % sizeof r->sum)
			return false;
		last = r->upto;
	}
	return m->what == CL_RESYNC_ROWS ||
	       (m->what == CL_RESYNC_PROBE && m->n_runs) ||
	       (m->what == CL_RESYNC_COUNTERS && m->n_runs == 1);
}

/* The bit of the run's row with that digest; 0 if it has none. */
static uint64_t
bit_of(const struct cl_row_run *run, uint64_t digest)
{
	struct cur c = cur_of(run->digests);

	for (uint64_t bit = 1; c.left; bit <<= 1)
		if (cur_le64(&c) == digest)
			return bit;
	return 0;
}

/* Returns false if the page is full. */
static bool
send_row(struct reading *r)
{
	struct cl_resync_page *p = r->page;
	struct arena *a = r->slice.arena;
	size_t bytes = r->key.len + r->value.len;

	if (p->n_rows == CL_PAGE_ROWS_MAX ||
	    (p->n_rows && r->sent + bytes >= r->m->bytes))
		return false;
	p->rows = arena_more(a, p->rows, p->n_rows, &r->cap, sizeof *p->rows);
	p->rows[p->n_rows++] =
	    (struct cl_row){arena_str(a, r->key), arena_str(a, r->value)};
	r->sent += bytes + ROW_BYTES;
	return true;
}

/* Walks over the rows in the run's range, and adds up their digests. Returns
 * false if the job has to end before the last one. */
static bool
read_run(struct reading *r, const struct cl_row_run *run, uint64_t *sum,
    uint64_t *match)
{
	bool has_rows = run->sum || run->digests.len;

	while (r->more && cl_key_cmp(r->key, run->upto) <= 0) {
		struct kv *kv = r->slice.cur->kv;
		uint64_t digest, bit;

		if (!r->value.len && kv->inspects)
			r->value = st_remains_of(kv, r->slice.arena, r->key);
		kv_need_row(kv, r->value);
		digest = has_rows ? st_page_digest(r->key, r->value) : 1;
		bit = bit_of(run, digest);
		if (r->visited > (size_t)READ_PAGES * r->m->bytes ||
		    (!bit && r->m->what == CL_RESYNC_ROWS && !send_row(r)))
			return false;
		*sum += digest;
		*match |= bit;
		r->visited += r->key.len + r->value.len;
		buf_set(&r->last, r->key);
		r->more = st_slice_next(&r->slice, &r->key, &r->value);
	}
	return !r->slice.paused.len ||
	       cl_key_cmp(r->slice.paused, run->upto) >= 0;
}

/* Ends the page within a run. */
static void
cut_run(struct reading *r, uint64_t match)
{
	struct cl_resync_page *p = r->page;
	struct str upto = r->more ? buf_view(&r->last) : r->slice.paused;

	if (r->m->what == CL_RESYNC_PROBE)
		return;
	if (!p->upto.len || cl_key_cmp(upto, p->upto) > 0)
		p->upto = upto;
	if (r->m->n_runs)
		p->matches[p->n_matches++].rows = match;
}

static void
read_runs(struct reading *r, const struct cl_row_run *runs, uint32_t n)
{
	struct cl_resync_page *p = r->page;
	bool covers = true; /* all runs so far are in the page */

	for (const struct cl_row_run *run = runs; run != runs + n; run++) {
		uint32_t n_rows = p->n_rows;
		uint64_t sum = 0, match = 0;
		size_t sent = r->sent;

		if (!read_run(r, run, &sum, &match)) {
			/* The next request has the digests of this run. */
			if (run != runs && run->sum && !run->digests.len)
				p->n_rows = n_rows;
			else
				cut_run(r, match);
			return;
		}
		if (sum == run->sum) {
			match = ST_RUN_EQUAL;
			p->n_rows = n_rows;
			r->sent = sent;
		} else if (r->m->what == CL_RESYNC_PROBE) {
			covers = false;
		}
		if (r->m->n_runs)
			p->matches[p->n_matches++].rows = match;
		if (covers)
			p->upto = run->upto;
	}
}

void
st_page_read(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, const struct cl_resync_get *m,
    struct cl_resync_page *out)
{
	const struct cl_row_run all = {.upto = ST_PASS_END};
	const struct cl_row_run *runs = m->n_runs ? m->runs : &all;
	uint32_t n = m->n_runs ? m->n_runs : 1;
	struct reading r = {.m = m, .page = out};
	struct st_count count;

	*out = (struct cl_resync_page){
	    .matches = NEW_N(a, struct cl_run_match, n)};
	if (m->what == CL_RESYNC_COUNTERS) {
		if (st_page_count(
			kv, a, c, gid, m->after, runs->upto, &count) &&
		    (count.digest == runs->sum ||
			mutate("counters_not_compared")))
			out->upto = runs->upto;
		return;
	}
	buf_init(&r.last, a);
	st_slice_open(&r.slice, kv, a, c, gid);
	r.slice.upto = runs[n - 1].upto;
	r.slice.skips_left = ST_SLICE_SKIPS;
	r.more = st_slice_seek(&r.slice, m->after, &r.key, &r.value);
	read_runs(&r, runs, n);
	st_slice_close(&r.slice);
	out->done = str_eq(out->upto, ST_PASS_END);
	if (out->done)
		out->upto = STR_NONE;
	if (r.slice.unknown)
		out->reason = CL_REFUSE_CATALOG;
}
