/* From what is known of a key's columns to bytes: all columns of a primary key
 * pinned by = or IN are points; a pinned prefix, with or without a range on the
 * next column, is one or more ranges. */
#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/entry_table.h"
#include "cluster/scan_hints.h"
#include "cluster/shards.h"
#include "expr/index.h"
#include "expr/table.h"
#include "sql/plan/plan_int.h"

/* How many leading columns are pinned, and in how many combinations. These may
 * exceed `max` where they are read in batches. */
static uint32_t
pinned(const struct sql_key *k, uint64_t max, uint64_t *count)
{
	uint32_t n = k->skips_first;
	bool long_list = k->long_list || (max == SQL_POINTS_MAX && !k->t->open);

	if (k->combines && !mutate("combinations_are_no_key"))
		max = SQL_POINTS_MAX;
	for (*count = 1; n < k->n && k->cols[n].has_eq; n++) {
		uint32_t values = k->cols[n].n_eq;

		if (*count * values > max &&
		    !(long_list && (*count == 1 || values == 1)))
			break;
		*count *= values;
	}
	return n;
}

static bool
is_points(const struct sql_key *k)
{
	uint64_t count;

	return !k->index && k->n > 0 && !k->by_ranges && !k->skips_first &&
	       pinned(k, SQL_POINTS_MAX, &count) == k->n;
}

/* An OR is as good as its worst arm. */
static uint32_t
arms_rank(const struct sql_key *k)
{
	uint32_t least = UINT32_MAX;

	for (uint32_t i = 0; i < k->n_arms; i++) {
		uint32_t rank = sql_key_rank(&k->arms[i]);

		least = rank < least ? rank : least;
	}
	return least;
}

bool
sql_key_is_exact(const struct sql_key *k)
{
	uint64_t count;

	return sql_key_rank(k) == UINT32_MAX ||
	       (k->index && k->index->unique && !k->index->deferrable &&
		   pinned(k, SQL_RANGES_MAX, &count) == k->n);
}

uint32_t
sql_key_rank(const struct sql_key *k)
{
	const struct sql_key_col *next;
	uint64_t count;
	uint32_t n;

	if (k->empty || is_points(k))
		return UINT32_MAX;
	if (k->n_arms)
		return arms_rank(k);
	n = pinned(k, SQL_RANGES_MAX, &count);
	next = n < k->n ? &k->cols[n] : NULL;
	return 4 * n + (next && (next->has_lo || next->has_hi) ? 2 : 0) +
	       (k->index && k->index->where.len ? 1 : 0);
}

uint32_t
sql_key_pinned(const struct sql_key *k)
{
	uint32_t n = 0;

	while (n < k->n && k->cols[n].has_eq && k->cols[n].n_eq == 1)
		n++;
	return n;
}

uint32_t
sql_key_prefix(const struct sql_key *k, uint64_t *count)
{
	return pinned(k, is_points(k) ? SQL_POINTS_MAX : SQL_RANGES_MAX, count);
}

/* Whether the condition makes one of n pinned columns or the next one's bounds.
 * With `exactly`, it must need no filter. */
static bool
bounds_by(const struct sql_key *k, uint32_t n, const struct sql_conj *conj,
    bool exactly)
{
	const struct sql_key_col *next = &k->cols[n];

	for (uint32_t i = 0; i < n; i++)
		if (k->cols[i].eq_conj == conj)
			return !exactly || !k->cols[i].eq_loose;
	return n < k->n &&
	       ((next->lo_conj == conj && (!exactly || !next->lo_loose)) ||
		   (next->hi_conj == conj && (!exactly || !next->hi_loose)));
}

bool
sql_key_uses(const struct sql_key *k, const struct sql_conj *conj)
{
	uint64_t count;

	for (uint32_t i = 0; i < k->n_implied; i++)
		if (k->implied[i] == conj)
			return true;
	if (k->n_arms && (k->arms_conj == conj || sql_key_uses(k->arms, conj)))
		return true;
	return bounds_by(k, sql_key_prefix(k, &count), conj, false);
}

bool
sql_key_answers(const struct sql_key *k, const struct sql_conj *conj)
{
	uint64_t count;
	uint32_t n = pinned(k, SQL_RANGES_MAX, &count);

	/* With a list for the next column it may be read by points instead. */
	return k->empty || (bounds_by(k, n, conj, true) && !k->cols[n].has_eq);
}

uint32_t
sql_distinct_keys(struct str *keys, size_t n)
{
	size_t rising = 1;

	while (rising < n && str_cmp(keys[rising - 1], keys[rising]) < 0)
		rising++;
	if (rising >= n)
		return (uint32_t)n;
	return (uint32_t)order_distinct(keys, n, sizeof *keys, order_str);
}

/* Appends the i-th column of the key. */
static void
put_column(
    const struct sql_key *k, struct buf *b, uint32_t i, const struct val *v)
{
	if (k->cols[i].order_locale.len && v->type == EX_BYTEA)
		ex_key_put(
		    b, CL_TAG_NONE, k->cols[i].order, val_str(EX_TEXT, v->u.s));
	else if (k->index && i < k->index->n_columns)
		ex_index_put(b, k->t, k->index, i, *v);
	else
		ex_key_put(b,
		    k->t->open && !k->index ? ex_type(v->type)->tag
					    : CL_TAG_NONE,
		    CL_KEY_ASC, *v);
}

/* Combination i of the values of the first n columns. */
static void
combine(const struct sql_key *k, uint32_t n, uint64_t i, struct val *vals)
{
	for (uint32_t c = n; c-- > k->skips_first;) {
		vals[c] = k->cols[c].eq[i % k->cols[c].n_eq];
		i /= k->cols[c].n_eq;
	}
}

/* The same, encoded. */
static struct str
combination(struct sql_key *k, uint32_t n, uint64_t i)
{
	struct val vals[CL_KEY_COLUMNS_MAX];
	struct buf b;

	combine(k, n, i, vals);
	buf_init(&b, k->x->arena);
	if (!k->index && !k->skips_first) {
		ex_table_key_prefix(&b, k->t, vals, n);
		return buf_view(&b);
	}
	for (uint32_t c = k->skips_first; c < n; c++)
		put_column(k, &b, c, &vals[c]);
	return buf_view(&b);
}

/* All combinations, in key order, each once. */
static struct str *
combinations(struct sql_key *k, uint32_t n, uint64_t count, uint32_t *n_out)
{
	struct str *keys = NEW_N(k->x->arena, struct str, count + 1);

	for (uint64_t i = 0; i < count; i++)
		keys[i] = combination(k, n, i);
	*n_out = sql_distinct_keys(keys, count);
	return keys;
}

/* `prefix`, then v for column i; `after`: above all keys that begin so. */
static struct str
with_column(
    struct sql_key *k, struct str prefix, uint32_t i, struct val v, bool after)
{
	struct buf b;

	buf_init(&b, k->x->arena);
	buf_str(&b, prefix);
	put_column(k, &b, i, &v);
	return after ? cl_key_after_prefix(k->x->arena, buf_view(&b))
		     : buf_view(&b);
}

/* A comparison is never true of NULL, wherever NULLs stand. */
static void
without_nulls(
    struct sql_key *k, struct str prefix, uint32_t i, struct cl_key_range *r)
{
	struct val null = val_null(k->cols[i].type);

	if (!k->cols[i].nullable)
		return;
	if (k->cols[i].order.nulls_first)
		r->start = with_column(k, prefix, i, null, true);
	else
		r->end = with_column(k, prefix, i, null, false);
}

static struct cl_key_range
under(struct arena *a, struct str prefix)
{
	return (struct cl_key_range){
	    prefix, prefix.len ? cl_key_after_prefix(a, prefix) : STR_NONE};
}

static struct cl_key_range
range_of(struct sql_key *k, struct str prefix, uint32_t i)
{
	struct cl_key_range r = under(k->x->arena, prefix);
	const struct sql_key_col *c = i < k->n ? &k->cols[i] : NULL;

	if (!c || (!c->has_lo && !c->has_hi && !c->not_null))
		return r;
	without_nulls(k, prefix, i, &r);
	/* What is below in SQL's order is behind in a descending key. */
	if (c->has_lo && !c->order.desc)
		r.start = with_column(k, prefix, i, c->lo, !c->lo_incl);
	if (c->has_hi && !c->order.desc)
		r.end = with_column(k, prefix, i, c->hi, c->hi_incl);
	if (c->has_hi && c->order.desc)
		r.start = with_column(k, prefix, i, c->hi, !c->hi_incl);
	if (c->has_lo && c->order.desc)
		r.end = with_column(k, prefix, i, c->lo, c->lo_incl);
	return r;
}

static void
take(struct sql_reach *out, struct sql_conj *conj, bool loose)
{
	if (!conj || conj->taken)
		return;
	conj->taken = !loose;
	out->index_cond[out->n_index_cond++] = conj->e;
}

static void
take_pinned(struct sql_key *k, uint32_t n, bool loose, struct sql_reach *out)
{
	for (uint32_t i = 0; i < n; i++)
		take(out, k->cols[i].eq_conj, loose || k->cols[i].eq_loose);
}

bool
sql_ranges_fit(const struct cl_key_range *r, uint32_t n)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < n; i++) {
		if (r[i].start.len > CL_KEY_MAX || r[i].end.len > CL_KEY_MAX)
			return false;
		bytes += r[i].start.len + r[i].end.len;
	}
	return n <= SQL_RANGES_MAX && bytes < SQL_AMONG_BYTES;
}

static void
add_range(struct arena *a, struct sql_ranges *to, struct cl_key_range r)
{
	if (r.end.len && str_cmp(r.start, r.end) >= 0)
		return;
	to->items = arena_more(a, to->items, to->n, &to->cap, sizeof r);
	to->items[to->n++] = r;
}

/* An open table's keys are sorted by type first. So this adds the bounded range
 * of column i's own type, and all keys of other types, which rarely exist. */
static void
add_open_ranges(
    struct sql_key *k, struct str prefix, uint32_t i, struct sql_ranges *to)
{
	const struct sql_key_col *c = &k->cols[i];
	struct arena *a = k->x->arena;
	struct cl_key_range own = range_of(k, prefix, i),
			    all = under(a, prefix);
	struct str bound =
	    with_column(k, prefix, i, c->has_lo ? c->lo : c->hi, false);
	struct cl_key_range type = under(a, str_of(bound.p, prefix.len + 1));

	without_nulls(k, prefix, i, &all);
	add_range(a, to, (struct cl_key_range){all.start, type.start});
	add_range(a, to, cl_range_intersection(own, type));
	add_range(a, to, (struct cl_key_range){type.end, all.end});
}

void
sql_key_ranges(struct sql_key *k, struct sql_ranges *out)
{
	uint64_t count;
	uint32_t n = pinned(k, SQL_RANGES_MAX, &count), n_prefixes;
	struct str *prefixes;

	for (uint32_t i = 0; i < k->n_arms; i++)
		sql_key_ranges(&k->arms[i], out);
	if (k->empty || k->n_arms)
		return;
	prefixes = combinations(k, n, count, &n_prefixes);
	for (uint32_t i = 0; i < n_prefixes; i++)
		if (k->t->open && n < k->n &&
		    (k->cols[n].has_lo || k->cols[n].has_hi))
			add_open_ranges(k, prefixes[i], n, out);
		else
			add_range(
			    k->x->arena, out, range_of(k, prefixes[i], n));
}

/* A bound longer than any key does not fit a request: a prefix of it does. */
static bool
shorten(struct arena *a, struct cl_key_range *r)
{
	bool too_long = r->start.len > CL_KEY_MAX || r->end.len > CL_KEY_MAX;

	if (r->start.len > CL_KEY_MAX)
		r->start.len = CL_KEY_MAX;
	if (r->end.len > CL_KEY_MAX)
		r->end = cl_key_after_prefix(a, str_of(r->end.p, CL_KEY_MAX));
	return too_long;
}

/* Returns false if the ranges are wider than the conditions. Those of an index
 * are read by one scan, since a row may move from one of them to another.
 * Within a snapshot none does, so the scans may be several. */
static bool
set_ranges(struct sql_key *k, struct sql_reach *out)
{
	struct sql_ranges r = {0};
	bool loose = false;

	sql_key_ranges(k, &r);
	for (uint32_t i = 0; i < r.n; i++)
		loose |= shorten(k->x->arena, &r.items[i]);
	if (k->n_arms || loose)
		sql_ranges_merge(&r);
	if (k->index && !sql_ranges_fit(r.items, r.n) &&
	    !sql_network_of(k->x, k->t).one_snapshot) {
		r.items[0].end = r.items[r.n - 1].end;
		r.n = 1;
		loose = true;
	}
	out->n_pinned = sql_key_pinned(k);
	out->ranges = r.items;
	out->n_ranges = r.n;
	return !loose;
}

static bool
make_ranges(struct sql_key *k, uint32_t n, struct sql_reach *out)
{
	bool loose = !set_ranges(k, out);

	take_pinned(k, n, loose, out);
	if (n < k->n) {
		const struct sql_key_col *c = &k->cols[n];

		take(out, c->lo_conj, loose || c->lo_loose);
		if (c->hi_conj != c->lo_conj)
			take(out, c->hi_conj, loose || c->hi_loose);
	}
	for (uint32_t i = 0; i < k->n_implied; i++)
		k->implied[i]->taken = true;
	return !loose;
}

/* Collects the values of the first n columns in all arms. Returns false if an
 * arm does not pin them, or if there are more than `max`. */
static bool
arms_prefixes(struct sql_key *k, uint32_t n, uint32_t max, struct str **out,
    uint32_t *n_out)
{
	struct sql_key *arms = k->n_arms ? k->arms : k;
	struct str *all = NULL;
	uint32_t n_all = 0, cap = 0;

	for (uint32_t i = 0; i < k->n_arms + !k->n_arms; i++) {
		uint64_t count = k->n_arms && arms[i].empty ? 0 : 1;

		for (uint32_t c = 0; c < n && count; c++) {
			count *= arms[i].cols[c].n_eq;
			if (!arms[i].cols[c].has_eq || n_all + count > max)
				return false;
		}
		for (uint64_t j = 0; j < count; j++) {
			all = arena_more(
			    k->x->arena, all, n_all, &cap, sizeof *all);
			all[n_all++] = combination(&arms[i], n, j);
		}
	}
	*out = all;
	*n_out = n_all ? sql_distinct_keys(all, n_all) : 0;
	return true;
}

/* Lists a condition that bounds all arms, for EXPLAIN. */
static void
list_shared(
    const struct sql_key *k, struct sql_conj *conj, struct sql_reach *out)
{
	if (!conj || conj == k->arms_conj || !sql_key_uses(k, conj))
		return;
	for (uint32_t i = 0; i < out->n_index_cond; i++)
		if (out->index_cond[i] == conj->e)
			return;
	take(out, conj, true);
}

/* The conditions other than the OR remain filters. */
static void
reach_by_arms(struct sql_key *k, struct sql_reach *out)
{
	bool exact = k->arms_exact;

	out->points = !k->index && arms_prefixes(k, k->n, SQL_POINTS_MAX,
				       &out->keys, &out->n_keys);
	if (!out->points)
		exact &= set_ranges(k, out);
	for (uint32_t i = 0; k->x->plan->explain && i < k->n; i++) {
		list_shared(k, k->cols[i].eq_conj, out);
		list_shared(k, k->cols[i].lo_conj, out);
		list_shared(k, k->cols[i].hi_conj, out);
	}
	take(out, k->arms_conj, !exact);
}

/* A prefix of an ordered table's key is a place if one group has all its rows.
 */
static void
set_ordered_places(struct sql_key *k, struct sql_reach *out)
{
	const struct cl_shards *m = cl_shards_of(k->x->env->catalog, k->t->id);
	uint32_t n = m->n > 1 ? k->n : 0;

	while (n && !arms_prefixes(
			k, n, SQL_PLACES_MAX, &out->places, &out->n_places))
		n--;
	for (uint32_t i = 0; i < out->n_places; i++) {
		struct cl_key_range rows = {out->places[i],
		    cl_key_after_prefix(k->x->arena, out->places[i])};

		if (!cl_shards_cover(m, cl_shards_group(m, rows.start), rows))
			out->n_places = 0;
	}
}

void
sql_key_places(struct sql_key *k, bool by_index, struct sql_reach *out)
{
	ASSERT(!k->index);
	if (k->t->ordered && by_index)
		set_ordered_places(k, out);
	if (k->t->n_distribute)
		arms_prefixes(k, k->t->n_distribute, SQL_RANGES_MAX,
		    &out->places, &out->n_places);
}

/* ---- entries of unique and global indexes ---- */

/* One node has all rows, and needs to ask nobody. */
static bool
is_spread(const struct cl_catalog *c)
{
	size_t at = 0;

	return cl_each(c, CL_MEMBER, &at) && cl_each(c, CL_MEMBER, &at);
}

/* How the keys of these values' entries begin. */
static struct str
entry_prefix(const struct sql_key *k, struct arena *a, const struct val *vals)
{
	const struct cl_table *entries = k->index->entries;
	struct val key[CL_INDEX_COLUMNS_MAX];
	struct buf b;

	for (uint32_t c = 0; c < k->n; c++)
		key[c] = vals[entries->pkey[c] - 1];
	buf_init(&b, a);
	ex_table_key_prefix(&b, entries, key, k->n);
	return buf_view(&b);
}

/* NULLs have no entries. In a primary key's column of several types numbers are
 * equal that are not as text, which is how a probe tests its rows. */
static bool
entries_tell(const struct sql_key *k, const struct sql_key_col *c)
{
	return !c->eq[0].null && !(c->col && c->col->flags & CL_COL_MIXED &&
				     cl_table_in_key(k->t, c->col->id));
}

static bool
has_order_keys(const struct sql_key *k)
{
	for (uint32_t c = 0; c < k->n; c++)
		if (k->cols[c].order_locale.len)
			return true;
	return false;
}

/* Of ranges that are one value of all columns each. */
static bool
may_probe(const struct sql_key *k, const struct sql_reach *r)
{
	uint32_t n = r->n_ranges;

	if (!k->index || !k->index->entries || !is_spread(k->x->env->catalog))
		return false;
	/* The source reads ordered entry rows by itself, but only from leaders,
	 * and only if they have the index's keys. */
	if (k->index->entries->ordered && !has_order_keys(k) &&
	    !(k->x->src && k->x->src->lags))
		return false;
	/* An entry table with projections saves the request for the rows. */
	if (k->index->covering && r->hints & CL_HINT_INDEX_ONLY &&
	    cl_ready_entry_table(k->x->env->catalog, k->index))
		return false;
	/* The transaction's own rows may lack their entries. */
	if (k->index->deferrable)
		return false;
	if (k->index->exclusion)
		return false;
	for (uint32_t c = 0; c < k->n; c++)
		if (!entries_tell(k, &k->cols[c]))
			return false;
	/* The rows' own places are no more. (An open table has one for each way
	 * to write a tenant.) */
	if (r->n_places && (r->n_places <= n || k->t->open))
		return false;
	/* One copy may have lost a row's old entry while another lacks its new
	 * one. */
	if (n > 1 && k->x->src && k->x->src->lags)
		return false;
	return n <= SQL_PLACES_MAX;
}

static const struct sql_probe *
make_probe(const struct sql_key *k, uint64_t count)
{
	struct arena *a = k->x->arena;
	struct sql_probe *p = NEW(a, struct sql_probe);

	p->entries = k->index->entries;
	p->values = NEW_N(a, struct str, count);
	for (uint64_t i = 0; i < count; i++) {
		struct val vals[CL_INDEX_COLUMNS_MAX];

		combine(k, k->n, i, vals);
		p->values[i] = entry_prefix(k, a, vals);
	}
	p->n_values = sql_distinct_keys(p->values, count);
	p->where = k->where;
	return p;
}

/* A condition refers to the column, so the base row has it. */
static struct val
column_of_row(const struct sql_key *k, uint32_t id, const struct val *row)
{
	for (uint32_t i = 0; i < k->rel->n_cols; i++)
		if (k->rel->cols[i].id == id && k->rel->cols[i].pos)
			return row[k->rel->cols[i].pos - 1];
	UNREACHABLE();
}

bool
sql_probe_has(const struct sql_reach *r, struct arena *a, const struct val *row)
{
	const struct sql_key *k = r->key;
	struct val vals[CL_INDEX_COLUMNS_MAX];
	struct str value;

	ASSERT(r->probe && k->t->open);
	for (uint32_t i = 0; i < k->n; i++)
		vals[i] = column_of_row(k, k->cols[i].col->id, row);
	value = entry_prefix(k, a, vals);
	return bsearch(&value, r->probe->values, r->probe->n_values,
		   sizeof value, order_str) != NULL;
}

struct err *
sql_key_of_row(const struct sql_key *k, const struct ex_ctx *ctx, struct str pk,
    struct str *out)
{
	struct buf b;

	ASSERT(k->index && !k->t->open);
	buf_init(&b, ctx->arena);
	for (uint32_t i = 0; i < k->n; i++) {
		struct val v;

		if (k->cols[i].col)
			v = column_of_row(k, k->cols[i].col->id, ctx->row);
		else
			TRY(ex_eval(ctx, k->cols[i].tree, &v));
		put_column(k, &b, i, &v);
	}
	buf_str(&b, pk);
	*out = buf_view(&b);
	return NULL;
}

void
sql_key_reach(struct sql_key *k, struct sql_reach *out)
{
	uint64_t count;
	uint32_t n;

	out->key = k;
	out->index = k->index;
	if (k->empty) {
		out->empty = true;
		return;
	}
	if (k->n_arms) {
		reach_by_arms(k, out);
		return;
	}
	if (is_points(k)) {
		pinned(k, SQL_POINTS_MAX, &count);
		out->points = true;
		out->keys = combinations(k, k->n, count, &out->n_keys);
		take_pinned(k, k->n, false, out);
		return;
	}
	n = pinned(k, SQL_RANGES_MAX, &count);
	if (make_ranges(k, n, out) && n == k->n && may_probe(k, out))
		out->probe = make_probe(k, count);
}
