#include "sql/constraint/foreign_period.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/order.h"
#include "cluster/key.h"
#include "expr/array/item.h"
#include "expr/exclusion/footprint.h"
#include "expr/exclusion/search.h"
#include "expr/range/range.h"
#include "expr/table.h"
#include "sql/constraint/vanished.h"

#define LOCK_BATCH 256u
#define LOCK_TRIES 100 /* of parents that others keep replacing */

void
sql_period_key(struct arena *a, const struct sql_foreign *k,
    const struct val *vals, struct str *out)
{
	const struct val *entry =
	    ex_footprint_entry(a, k->key->index, vals, STR(""));
	struct buf key;

	if (!entry)
		return;
	buf_init(&key, a);
	ex_table_key_prefix(&key, k->key, entry, k->key->n_pkey);
	*out = buf_view(&key);
}

/* ---- sets ---- */

struct instants {
	struct ex_spans spans;
	bool merged;
};

struct sql_periods {
	const struct sql_foreign *k;
	struct arena *arena;
	struct map *groups; /* of instants, by the keys of the other values */
};

struct sql_periods *
sql_periods_new(struct arena *a, const struct sql_foreign *k)
{
	const struct sql_periods set = {k, a, map_new(a)};

	return arena_dup(a, &set, sizeof set);
}

static struct err *
split_key(struct arena *a, const struct sql_foreign *k, struct str key,
    struct str *group, struct ex_spans *spans)
{
	const uint32_t last = k->f->n_columns - 1;
	struct val vals[CL_KEY_COLUMNS_MAX];
	struct buf name;

	TRY(sql_foreign_values(a, k, key, vals));
	buf_init(&name, a);
	for (uint32_t i = 0; i < last; i++)
		ex_item_key_put(&name, vals[i]);
	*group = buf_view(&name);
	*spans = ex_spans_of(a, vals[last]);
	return NULL;
}

struct err *
sql_periods_add(struct sql_periods *set, struct str key)
{
	struct instants *all;
	struct ex_spans spans;
	struct str group;

	TRY(split_key(set->arena, set->k, key, &group, &spans));
	all = map_get(set->groups, group);
	if (!all) {
		all = NEW(set->arena, struct instants);
		all->spans.type = spans.type;
		all->spans.subtype = spans.subtype;
		map_put(set->groups, group, all);
	}
	for (uint32_t i = 0; i < spans.n; i++)
		ex_spans_add(set->arena, &all->spans, spans.p[i]);
	all->merged = false;
	return NULL;
}

static struct ex_spans
spans_in(struct sql_periods *set, struct str group)
{
	struct instants *all = map_get(set->groups, group);

	if (!all)
		return (struct ex_spans){0};
	if (!all->merged)
		ex_spans_merge(&all->spans);
	all->merged = true;
	return all->spans;
}

/* The first of the merged spans that ends after the bound. */
static uint32_t
first_reaching(struct ex_spans s, const struct ex_bound *lower)
{
	uint32_t at;

	BISECT(at, s.n, ex_bound_cmp(&s.p[at].upper, lower) <= 0);
	return at;
}

static bool
contains(struct ex_spans s, const struct ex_span *x)
{
	const uint32_t at = first_reaching(s, &x->lower);

	return at < s.n && ex_bound_cmp(&s.p[at].lower, &x->lower) <= 0 &&
	       ex_bound_cmp(&x->upper, &s.p[at].upper) <= 0;
}

/* Whether x has an instant that is in `among` but not in `cover`. */
static bool
sticks_out(
    const struct ex_span *x, struct ex_spans among, struct ex_spans cover)
{
	for (uint32_t i = first_reaching(among, &x->lower);
	     i < among.n && ex_bound_cmp(&among.p[i].lower, &x->upper) < 0;
	     i++) {
		struct ex_span both = among.p[i];

		if (ex_bound_cmp(&both.lower, &x->lower) < 0)
			both.lower = x->lower;
		if (ex_bound_cmp(&x->upper, &both.upper) < 0)
			both.upper = x->upper;
		if (!contains(cover, &both))
			return true;
	}
	return false;
}

struct err *
sql_periods_miss(struct sql_periods *gone, struct sql_periods *cover,
    struct arena *a, struct str key, bool *misses)
{
	struct ex_spans own;
	struct str group;

	*misses = false;
	TRY(split_key(a, gone->k, key, &group, &own));
	for (uint32_t i = 0; i < own.n && !*misses; i++)
		*misses = sticks_out(&own.p[i], spans_in(gone, group),
		    cover ? spans_in(cover, group) : (struct ex_spans){0});
	return NULL;
}

/* ---- parents ---- */

struct search {
	const struct sql_foreign *k;
	struct sql_source *src;
	struct arena *arena;
	const struct str *keys;
	uint32_t n_keys;
	struct sql_periods *wanted;
	struct cl_key_range *ranges; /* in order, and apart */
	uint32_t n_ranges;
	/* How many entries a scan may read; 0: any number. */
	uint64_t budget, read;
	struct str *entries; /* those that overlap `wanted` */
	uint32_t n, cap;
};

static void
set_ranges(struct search *s, struct cl_key_range *all, uint32_t n)
{
	qsort(all, n, sizeof *all, order_str);
	s->ranges = all;
	s->n_ranges = 0;
	for (uint32_t i = 0; i < n; i++) {
		struct str *end = i ? &all[s->n_ranges - 1].end : NULL;

		if (!end || str_cmp(*end, all[i].start) < 0)
			all[s->n_ranges++] = all[i];
		else if (str_cmp(*end, all[i].end) < 0)
			*end = all[i].end;
	}
}

/* Most parents have few periods, so the search begins with whole buckets. It
 * gives them up when it has read as many entries as `narrow` needs seeks. */
static struct err *
begin_search(struct search *s, const struct str *keys, uint32_t n)
{
	struct cl_key_range *all = NEW_N(s->arena, struct cl_key_range, n + 1);

	s->keys = keys;
	s->n_keys = n;
	s->budget = (uint64_t)n * EX_OVERLAP_RANGES;
	s->wanted = sql_periods_new(s->arena, s->k);
	for (uint32_t i = 0; i < n; i++) {
		TRY(sql_periods_add(s->wanted, keys[i]));
		all[i].start = ex_footprint_bucket(keys[i]);
		all[i].end = cl_key_after_prefix(s->arena, all[i].start);
	}
	set_ranges(s, all, n);
	return NULL;
}

static void
narrow(struct search *s)
{
	struct cl_key_range *all =
	    NEW_N(s->arena, struct cl_key_range, s->budget);
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_keys; i++)
		n += ex_overlap_ranges(s->arena, s->keys[i], all + n);
	set_ranges(s, all, n);
	s->budget = 0;
}

static bool
is_over_budget(const struct search *s)
{
	return s->budget && s->read == s->budget;
}

static struct err *
take_entries(struct search *s, struct arena *scratch, struct sql_scan *scan)
{
	while (!is_over_budget(s)) {
		struct sql_row row;
		bool more, overlaps;

		arena_reset(scratch);
		TRY(s->src->ops->scan_next(scan, scratch, &row, &more));
		if (!more)
			break;
		s->read++;
		TRY(sql_periods_miss(
		    s->wanted, NULL, scratch, row.key, &overlaps));
		if (!overlaps)
			continue;
		s->entries = arena_more(
		    s->arena, s->entries, s->n, &s->cap, sizeof *s->entries);
		s->entries[s->n++] = arena_str(s->arena, row.key);
	}
	return NULL;
}

static struct err *
scan_ranges(struct search *s, const struct sql_get_req *what)
{
	struct arena *scratch = arena_new(s->arena, "entry");

	s->read = s->n = 0;
	for (uint32_t at = 0, n; at < s->n_ranges && !is_over_budget(s);
	     at += n) {
		struct sql_scan_req *req = NEW(s->arena, struct sql_scan_req);
		struct sql_scan *scan;
		struct err *e;

		n = s->n_ranges - at < CL_RANGES_MAX ? s->n_ranges - at
						     : CL_RANGES_MAX;
		*req = (struct sql_scan_req){.table = s->k->key,
		    .fresh = what->fresh,
		    .anywhere = what->anywhere,
		    .start = s->ranges[at].start,
		    .end = s->ranges[at + n - 1].end,
		    .among = &s->ranges[at],
		    .n_among = n > 1 ? n : 0,
		    .limit = s->budget};
		TRY(s->src->ops->scan_open(s->src, s->arena, req, &scan));
		e = take_entries(s, scratch, scan);
		e = e ? err_copy(s->arena, e) : NULL;
		s->src->ops->scan_close(scan);
		TRY(e);
	}
	arena_free(scratch);
	return NULL;
}

static struct err *
find_entries(struct search *s, const struct sql_get_req *what)
{
	TRY(scan_ranges(s, what));
	if (!is_over_budget(s))
		return NULL;
	narrow(s);
	return scan_ranges(s, what);
}

/* Clears *all if one of the s->n rows went while its lock was awaited. */
static struct err *
lock_rows(const struct search *s, struct sql_get_req what,
    const struct cl_table *t, const struct str *keys, bool *all)
{
	struct sql_row *rows = NEW_N(s->arena, struct sql_row, s->n + 1);
	bool *there = NEW_N(s->arena, bool, s->n + 1);

	what.table = t;
	for (uint32_t at = 0, n; at < s->n; at += n) {
		n = s->n - at < LOCK_BATCH ? s->n - at : LOCK_BATCH;
		TRY(s->src->ops->get(s->src, s->arena, &what, &keys[at], n,
		    &rows[at], &there[at]));
	}
	*all = !memchr(there, false, s->n);
	return NULL;
}

/* FOR UPDATE locks only a row, and must exclude new children too. Rows are
 * locked before their entries, as writers do. */
static struct err *
lock_parents(const struct search *s, const struct sql_get_req *what, bool *all)
{
	struct str *owners = NEW_N(s->arena, struct str, s->n + 1);

	*all = true;
	for (uint32_t i = 0; i < s->n; i++)
		owners[i] = ex_conflict_owner(s->arena, s->entries[i]);
	if (what->lock.strength)
		TRY(lock_rows(s, *what, s->k->parent, owners, all));
	return *all ? lock_rows(s, *what, s->k->key, s->entries, all) : NULL;
}

static struct err *
find_cover(
    struct search *s, const struct sql_get_req *what, struct sql_periods **out)
{
	bool stable = false;

	*out = sql_periods_new(s->arena, s->k);
	for (int tries = 0; !stable; tries++) {
		if (tries == LOCK_TRIES)
			return sql_lost_race(s->arena);
		TRY(find_entries(s, what));
		stable = !what->lock.stays;
		if (!stable)
			TRY(lock_parents(s, what, &stable));
	}
	for (uint32_t i = 0; i < s->n; i++)
		TRY(sql_periods_add(*out, s->entries[i]));
	return NULL;
}

struct err *
sql_periods_read(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct str *keys, uint32_t n,
    struct sql_periods **out)
{
	struct search s = {k, src, .arena = a};

	TRY(begin_search(&s, keys, n));
	return find_cover(
	    &s, &(struct sql_get_req){.fresh = true, .anywhere = true}, out);
}

struct err *
sql_period_parents(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_get_req *what, const struct str *keys,
    uint32_t n, bool *found)
{
	struct search s = {k, src, .arena = a};
	struct sql_periods *cover;

	TRY(begin_search(&s, keys, n));
	TRY(find_cover(&s, what, &cover));
	for (uint32_t i = 0; i < n; i++) {
		TRY(sql_periods_miss(s.wanted, cover, a, keys[i], &found[i]));
		found[i] = !found[i];
	}
	return NULL;
}
