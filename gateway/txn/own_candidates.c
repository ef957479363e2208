#include "gateway/txn/own_candidates.h"

#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "expr/index_libraries.h"
#include "expr/inverted/inverted.h"
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"
#include "gateway/txn/overlay_index.h"
#include "sql/plan/plan.h"

/* The session does not yield while it lists keys. */
#define LISTED_MAX 65536u

/* A range of the entries of an index, or of the rows themselves. */
struct span {
	struct gw_overlay_view of;
	struct cl_key_range range;
	bool is_index;
};

/* The spans in which every wanted row has a key. */
struct cover {
	struct span *spans;
	uint32_t n, cap;
	size_t keys;  /* in all of them */
	bool unknown; /* there is no such list, or it is too long */
};

struct listing {
	struct gw_overlay_source *os;
	struct arena *arena;
	struct gw_overlay_view rows;
	const struct cl_table *table;
	size_t room; /* for keys, and for the terms that a region passes */
	struct gw_overlay_view entries; /* of the index at hand */
};

static void
add_span(struct listing *l, struct cover *to, struct span s)
{
	size_t keys =
	    gw_overlay_count(s.of, l->table->id, s.range.start, s.range.end);

	to->keys += keys;
	to->unknown |= to->keys > l->room;
	if (!keys || to->unknown)
		return;
	to->spans = arena_more(l->arena, to->spans, to->n, &to->cap, sizeof s);
	to->spans[to->n++] = s;
}

/* Keeps the narrower of two covers of the same rows. */
static void
keep_narrower(struct cover *best, struct cover other)
{
	if (best->unknown || (!other.unknown && other.keys < best->keys))
		*best = other;
}

/* ---- inverted indexes ---- */

static struct str
key_of_term(struct listing *l, struct ex_term_query leaf)
{
	struct buf b;

	buf_init(&b, l->arena);
	ex_term_key(&b, &leaf);
	return buf_view(&b);
}

static void
add_postings(struct listing *l, struct cover *to, struct str prefix)
{
	add_span(l, to,
	    (struct span){l->entries,
		{prefix, cl_key_after_prefix(l->arena, prefix)}, true});
}

static struct str
key_of_prefix(struct listing *l, uint32_t column, struct str prefix)
{
	return key_of_term(
	    l, (struct ex_term_query){EX_TERM_PREFIX, column, .term = prefix});
}

/* A skip scan of the column's terms. */
static void
add_region(
    struct listing *l, struct cover *to, const struct ex_term_query *leaf)
{
	const struct ex_region r = ex_region_of(leaf);
	struct str all = key_of_prefix(l, leaf->column, r.prefix), from = all;
	struct str term = r.prefix;
	uint8_t room[EX_TERM_BYTES_MAX];
	struct buf next;

	buf_init(&next, l->arena);
	while (!to->unknown && ex_region_next(&r, term, &next)) {
		struct str key =
		    key_of_prefix(l, leaf->column, buf_view(&next));
		const struct gw_row_change *c = gw_overlay_from(l->entries,
		    l->table->id, str_cmp(key, from) > 0 ? key : from, false);
		struct cur rest;

		if (!c || !str_has_prefix(c->key, all))
			return;
		rest = cur_of(str_skip(c->key, 1));
		term = ex_term_unescape(&rest, room);
		key = str_of(c->key.p, c->key.len - c->value.len);
		if (ex_region_has(&r, term))
			add_postings(l, to, key);
		else
			to->unknown = ++to->keys > l->room;
		from = cl_key_after_prefix(l->arena, key);
		next.len = 0;
	}
}

static void
add_cover(struct listing *l, struct cover *to, const struct cover *c)
{
	to->unknown |= c->unknown;
	for (uint32_t i = 0; !to->unknown && i < c->n; i++)
		add_span(l, to, c->spans[i]);
}

/* The recursion is bounded by EX_TERM_DEPTH_MAX. */
static void
add_query(struct listing *l, struct cover *to, const struct ex_term_query *q)
{
	struct cover best = {.unknown = true};

	if (q->op == EX_TERM_IS || q->op == EX_TERM_PREFIX) {
		add_postings(l, to, key_of_term(l, *q));
	} else if (ex_is_region(q->op)) {
		add_region(l, to, q);
	} else if (q->op == EX_TERM_OR || q->op == EX_TERM_SOME) {
		for (uint32_t i = 0; !to->unknown && i < q->n_args; i++)
			add_query(l, to, &q->args[i]);
	} else if (q->op == EX_TERM_AND) {
		for (uint32_t i = 0; i < q->n_args; i++) {
			struct cover one = {0};

			add_query(l, &one, &q->args[i]);
			keep_narrower(&best, one);
		}
		add_cover(l, to, &best);
	} else {
		to->unknown |= q->op != EX_TERM_NONE;
	}
}

static void
add_terms(struct listing *l, struct cover *to, const struct ex_term_query *q)
{
	static const uint8_t always[] = {EX_POSTING_ALWAYS};

	add_postings(l, to, str_of(always, sizeof always));
	add_query(l, to, q);
}

/* ---- the hints of a scan ---- */

static struct err *
open_index(struct listing *l, struct cover *to, const struct cl_index *index)
{
	bool has = false;

	if (index && !ex_index_order_is_outdated(index))
		TRY(gw_own_entries(l->os->src.stmt, l->arena, l->os->overlay,
		    l->rows, l->table, index, &l->entries, &has));
	to->unknown |= !has;
	return NULL;
}

/* Adds n ranges of one index, or of the primary key. */
static struct err *
add_ranges(struct listing *l, struct cover *to, const struct cl_index_range *r,
    uint32_t n)
{
	const struct cl_index *index =
	    r->index ? cl_catalog_index(l->os->env->catalog, r->index) : NULL;

	if (r->index)
		TRY(open_index(l, to, index));
	for (uint32_t i = 0; !to->unknown && i < n; i++) {
		struct ex_term_request terms;

		if (index && index->inverted) {
			TRY(ex_term_request_decode(
			    l->arena, r[i].start, &terms));
			add_terms(l, to, &terms.query);
		} else {
			add_span(l, to,
			    (struct span){index ? l->entries : l->rows,
				{r[i].start, r[i].end}, index != NULL});
		}
	}
	return NULL;
}

static struct err *
add_candidates(
    struct listing *l, struct cover *to, const struct sql_scan_req *what)
{
	const struct cl_index_range *r = what->candidates;
	bool intersects = what->hints & CL_HINT_INTERSECT;

	to->unknown = intersects;
	for (uint32_t at = 0, n; at < what->n_candidates; at += n) {
		struct cover one = {0};

		for (n = 1; at + n < what->n_candidates &&
			    r[at + n].index == r[at].index;)
			n++;
		TRY(add_ranges(l, intersects ? &one : to, r + at, n));
		if (intersects)
			keep_narrower(to, one);
	}
	return NULL;
}

static void
list_keys(
    const struct listing *l, const struct cover *c, struct gw_own_keys *out)
{
	uint32_t table = l->table->id;
	size_t n = 0;

	out->keys = NEW_N(l->arena, struct str, c->keys + 1);
	for (const struct span *s = c->spans; s && s < c->spans + c->n; s++)
		for (const struct gw_row_change *k = gw_overlay_row_from(
			 s->of, table, s->range.start, false);
		     k &&
		     (!s->range.end.len || str_cmp(k->key, s->range.end) < 0);
		     k = gw_overlay_row_from(s->of, table, k->key, true)) {
			ASSERT(n < c->keys);
			out->keys[n++] = s->is_index ? k->value : k->key;
		}
	out->n = n ? sql_distinct_keys(out->keys, n) : 0;
}

struct err *
gw_own_candidates(struct gw_overlay_source *os, struct arena *a,
    struct gw_overlay_view view, const struct sql_scan_req *what, size_t most,
    struct gw_own_keys *out)
{
	struct listing l = {os, a, view, what->table,
	    .room = most < LISTED_MAX ? most : LISTED_MAX};
	struct cover all = {0};

	*out = (struct gw_own_keys){0};
	if (what->table->open || what->table->series.window_us ||
	    mutate("own_rows_all_tested"))
		return NULL;
	if (what->terms && what->terms->op != EX_TERM_NEAREST) {
		TRY(open_index(&l, &all, what->inverted));
		if (!all.unknown)
			add_terms(&l, &all, what->terms);
	} else if (what->n_candidates && !(what->hints & CL_HINT_SKIP_FIRST)) {
		TRY(add_candidates(&l, &all, what));
	} else {
		return NULL;
	}
	if (!all.unknown)
		list_keys(&l, &all, out);
	return NULL;
}

/* ---- following the ranges ---- */

static bool
in_range(const struct sql_scan_req *what, struct str key)
{
	return str_cmp(key, what->start) >= 0 &&
	       (!what->end.len || str_cmp(key, what->end) < 0);
}

typedef const struct gw_row_change *seek_fn(
    struct gw_overlay_view v, uint32_t table, struct str from, bool above);

/* The next change after `c` (NULL: the first) in the ranges of a scan by
 * primary key. The gaps between them cost one seek each. */
static const struct gw_row_change *
change_above(struct gw_overlay_view v, const struct sql_scan_req *what,
    seek_fn *seek, const struct gw_row_change *c)
{
	uint32_t t = what->table->id, at;

	for (c = seek(v, t, c ? c->key : what->start, c != NULL);
	     c && in_range(what, c->key);
	     c = mutate("own_gaps_passed")
		     ? seek(v, t, c->key, true)
		     : seek(v, t, what->among[at].start, false)) {
		if (cl_ranges_have(what->among, what->n_among, c->key))
			return c;
		at = cl_ranges_at(what->among, what->n_among, c->key);
		if (at == what->n_among)
			break;
	}
	return NULL;
}

/* The same backwards, for the changes that leave a row. */
static const struct gw_row_change *
change_below(struct gw_overlay_view v, const struct sql_scan_req *what,
    const struct gw_row_change *c)
{
	uint32_t t = what->table->id, at;

	for (c = gw_overlay_row_below(v, t, c ? c->key : what->end);
	     c && in_range(what, c->key);
	     c = gw_overlay_row_below(v, t, what->among[at - 1].end)) {
		if (cl_ranges_have(what->among, what->n_among, c->key))
			return c;
		at = cl_ranges_at(what->among, what->n_among, c->key);
		if (!at)
			break;
	}
	return NULL;
}

const struct gw_row_change *
gw_own_row_after(struct gw_overlay_view v, const struct sql_scan_req *what,
    struct gw_own_keys *listed, const struct gw_row_change *c)
{
	if (what->reverse)
		return change_below(v, what, c);
	if (!listed->keys)
		return change_above(v, what, gw_overlay_row_from, c);
	while (listed->next < listed->n) {
		struct str key = listed->keys[listed->next++];

		c = gw_overlay_find(v, what->table->id, key);
		if (c && c->value.len && in_range(what, key) &&
		    cl_ranges_have(what->among, what->n_among, key))
			return c;
	}
	return NULL;
}

const struct gw_row_change *
gw_own_write_after(struct gw_overlay_view v, const struct sql_scan_req *what,
    const struct gw_row_change *c)
{
	return change_above(v, what, gw_overlay_from, c);
}
