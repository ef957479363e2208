/* Paths on which the nodes first collect candidate rows from keys, and then
 * read these in primary-key order: unions, intersections, and keys whose first
 * column is skipped. Candidates are a hint, so all conditions remain filters.
 * For an index with an outdated order, the source collects them from entry
 * rows, or else ignores them. */
#include <math.h>

#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "expr/inverted/request.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"

#define INTERSECTED_MAX 3u
/* Conditions are seldom quite independent. */
#define OVERLAP 1.5

static struct sql_access_path *
add_parts(
    struct sql_choice *c, struct sql_key **parts, uint32_t n, uint32_t hints)
{
	struct sql_access_path *a =
	    sql_access_add(c, c->unbounded ? c->unbounded : c->pkey);

	a->parts = arena_dup(c->pkey->x->arena, parts, n * sizeof *parts);
	a->n_parts = n;
	a->hints = hints;
	for (uint32_t i = 0; i < n; i++)
		a->rows = fmin(c->profile.rows, a->rows + parts[i]->size.rows);
	return a;
}

/* ---- unions ---- */

static void
list_union(struct sql_choice *c, const struct sql_conj *conj)
{
	struct sql_key **parts;
	double ranges = 0;
	uint32_t n;

	for (uint32_t i = 0; i < c->n_keys; i++)
		if (sql_key_uses(c->keys[i], conj))
			return;
	for (const struct sql_access_path *a = c->paths; a; a = a->next)
		if (a->inverted &&
		    (c->n == 1 || sql_key_with_terms(c, a->inverted, conj, 1)))
			return;
	parts = sql_keys_of_arms(c, conj, &n);
	for (uint32_t i = 0; parts && i < n; i++)
		ranges += parts[i]->size.ranges;
	if (parts &&
	    ranges <= (c->net.one_snapshot && !mutate("long_union_is_no_key")
			      ? SQL_POINTS_MAX
			      : SQL_RANGES_MAX))
		add_parts(c, parts, n, 0);
}

/* ---- intersections ---- */

void
sql_size_intersection(const struct sql_choice *c, struct sql_access_path *a)
{
	double rows = c->profile.rows;

	if (!(a->hints & CL_HINT_INTERSECT))
		return;
	a->rows = a->parts[0]->size.rows;
	for (uint32_t i = 1; i < a->n_parts; i++)
		a->rows *= fmin(1, OVERLAP * a->parts[i]->size.rows / rows);
	a->rows = fmax(a->rows, c->matches);
}

/* Whether the key rests on a condition that one of the parts has used. */
static bool
repeats(const struct sql_choice *c, const struct sql_key *k,
    struct sql_key **parts, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		if (parts[i] == k)
			return true;
		for (uint32_t j = 0; j < c->n; j++)
			if (sql_key_uses(k, &c->conjs[j]) &&
			    sql_key_uses(parts[i], &c->conjs[j]))
				return true;
	}
	return false;
}

/* Adds the indexes one by one, the most selective first. */
static void
list_intersections(struct sql_choice *c)
{
	double room = fmin(c->profile.rows / CL_LISTED_SHARE, CL_LISTED_MAX),
	       ranges = 0;
	struct sql_key *parts[INTERSECTED_MAX];

	for (uint32_t n = 0; n < INTERSECTED_MAX; n++) {
		struct sql_key *next = NULL;

		for (uint32_t i = 0; i < c->n_keys; i++) {
			struct sql_key *k = c->keys[i];

			if (k->index && sql_key_rank(k) && !k->size.guessed &&
			    !k->size.looked_up &&
			    (!next || k->size.rows < next->size.rows) &&
			    !repeats(c, k, parts, n))
				next = k;
		}
		if (!next || (room -= next->size.rows) < 0 ||
		    (ranges += next->size.ranges) > SQL_RANGES_MAX)
			return;
		parts[n] = next;
		if (n)
			sql_size_intersection(
			    c, add_parts(c, parts, n + 1, CL_HINT_INTERSECT));
	}
}

/* ---- skipping the first column ---- */

bool
sql_key_may_skip(const struct sql_key *k)
{
	const struct sql_key_col *second = &k->cols[1];

	return (k->index ? k->index->n_columns : k->n) > 1 && k->cols[0].col &&
	       !k->cols[0].has_eq &&
	       (second->has_eq || second->has_lo || second->has_hi) &&
	       !k->n_arms && !k->t->open && !k->t->series.window_us;
}

static void
list_skipping(struct sql_choice *c, const struct sql_key *whole)
{
	const struct sql_column_statistics *first =
	    sql_profile_column(&c->profile, whole->cols[0].col->id);
	double values =
	    first ? sql_distinct_count(first->values.distinct, c->profile.rows)
		  : 0;
	struct sql_key *k;

	if (values <= 0)
		return;
	k = arena_dup(whole->x->arena, whole, sizeof *k);
	k->skips_first = true;
	sql_key_size(c, k);
	/* One more seek finds the next value. */
	k->size.ranges = (k->size.ranges + 1) * values;
	if (k->size.ranges * CL_SEEK_ENTRIES + k->size.rows <
	    fmin(c->profile.rows / CL_LISTED_SHARE, CL_LISTED_MAX))
		add_parts(c, &k, 1, CL_HINT_SKIP_FIRST);
}

/* ---- all of them ---- */

void
sql_list_candidates(struct sql_choice *c)
{
	bool hints = c->net.takes_hints && c->profile.rows > SQL_TABLE_SMALL;

	/* Compacted samples have no keys of their own. */
	if (c->pkey->t->series.window_us ||
	    (!c->unbounded && (c->pkey->n_arms || sql_key_is_exact(c->pkey))))
		return;
	for (uint32_t i = 0; i < c->n; i++)
		if (c->conjs[i].e->node == EX_OR)
			list_union(c, &c->conjs[i]);
	if (hints)
		list_intersections(c);
	if (c->outdated && c->net.one_snapshot) {
		sql_key_size(c, c->outdated);
		add_parts(c, &c->outdated, 1, 0);
	}
	for (uint32_t i = 0; i < c->n_keys; i++) {
		struct sql_key *k = c->keys[i];

		if (hints && sql_key_may_skip(k))
			list_skipping(c, k);
		if (k->x->env->disabled & SQL_METHOD_INDEXSCAN &&
		    sql_key_rank(k))
			add_parts(c, &k, 1, 0);
	}
}

/* An inverted index has a term request in place of each range. */
static void
add_ranges(struct sql_key *k, struct sql_ranges *to)
{
	if (!k->terms) {
		sql_key_ranges(k, to);
		return;
	}
	for (uint32_t i = 0; i < (k->divided ? k->terms->n_args : 1); i++) {
		struct buf b;

		buf_init(&b, k->x->arena);
		ex_term_request_encode(&b,
		    &(struct ex_term_request){EX_TERM_CANDIDATES,
			.query = k->divided ? k->terms->args[i] : *k->terms});
		to->items = arena_more(
		    k->x->arena, to->items, to->n, &to->cap, sizeof *to->items);
		to->items[to->n++] =
		    (struct cl_key_range){buf_view(&b), STR_NONE};
	}
}

/* Numbers the keys, the inverted indexes, and then the chosen parts, which may
 * add partial indexes. */
static const struct cl_index *
index_at(const struct sql_choice *c, uint32_t i)
{
	if (i < c->n_keys)
		return c->keys[i]->index;
	i -= c->n_keys;
	return (i < c->n_inverted ? c->inverted[i]
				  : c->chosen->parts[i - c->n_inverted])
	    ->index;
}

/* Returns how many of the n ranges one request can carry. */
static uint32_t
count_fitting(const struct cl_index_range *r, uint32_t n)
{
	size_t bytes = 0;
	uint32_t i = 0;

	while (i < n && i < SQL_RANGES_MAX &&
	       (bytes += r[i].start.len + r[i].end.len) < SQL_AMONG_BYTES)
		i++;
	return i;
}

/* Only a union can be read in passes, and only within a snapshot. */
static void
set_candidates(const struct sql_choice *c, const struct cl_index_range *list,
    uint32_t n, struct sql_reach *out)
{
	const struct sql_access_path *a = c->chosen;
	uint32_t at = count_fitting(list, n), cap = 0;
	struct sql_pass *passes = NULL;

	if (at < n &&
	    (a->hints || a->parts[0] == c->outdated || !c->net.one_snapshot))
		return;
	out->candidates = list;
	out->n_candidates = at;
	while (at < n) {
		struct sql_pass next = {
		    list + at, count_fitting(list + at, n - at), NULL};

		out->passes = passes = arena_more(
		    a->key->x->arena, passes, out->n_passes, &cap, sizeof next);
		passes[out->n_passes++] = next;
		at += next.n_candidates;
	}
}

void
sql_plan_candidates(const struct sql_choice *c, struct sql_reach *out)
{
	const struct sql_access_path *a = c->chosen;
	struct cl_index_range *list = NULL;
	uint32_t n = 0, cap = 0;

	for (uint32_t i = 0; i < c->n_keys + c->n_inverted + a->n_parts; i++) {
		const struct cl_index *index = index_at(c, i);
		struct sql_ranges r = {0};
		uint32_t first = 0;

		while (index_at(c, first) != index)
			first++;
		if (first < i)
			continue;
		for (uint32_t k = 0; k < a->n_parts; k++)
			if (a->parts[k]->index == index)
				add_ranges(a->parts[k], &r);
		if (!index || !index->inverted)
			sql_ranges_merge(&r);
		for (uint32_t k = 0; k < r.n; k++) {
			if (!sql_ranges_fit(&r.items[k], 1))
				return;
			list = arena_more(
			    a->key->x->arena, list, n, &cap, sizeof *list);
			list[n++] =
			    (struct cl_index_range){index ? index->id : 0,
				r.items[k].start, r.items[k].end};
		}
	}
	set_candidates(c, list, n, out);
}
