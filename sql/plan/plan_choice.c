/* Lists the access paths of a table, and chooses the cheapest one
 * (doc/internals/access-paths.md). Where a wrong estimate would be expensive,
 * the nodes count the entries of competing keys. */
#include <math.h>

#include "base/guard.h"
#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "expr/index_cover.h"
#include "expr/inverted/inverted.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_tid.h"

/* A path must save this much to replace that of the best-ranked key. */
#define GAIN_MIN 10.0
/* The same for a path that ignores all bounds. It passes deleted rows too, and
 * gets slower as the table grows. */
#define GAIN_UNBOUNDED 2000.0
#define WIDE_SHARE     0.25
#define ROWS_FEW       32.0
#define COUNTS_MAX     4u
/* Costs of a plan, in round trips, from which a count may pay: of a key whose
 * rows are guessed, and of one that has statistics. */
#define TRIPS_FOR_GUESS 3.0
#define TRIPS_FOR_DOUBT 100.0
/* The entries that such a count may pass, for each unit of the plan's cost. */
#define ENTRIES_FOR_GUESS 0.2
#define ENTRIES_FOR_DOUBT 0.005
#define ENTRIES_MIN       256.0
/* Trying a condition on a sample row pays for this much of a plan's cost. */
#define COST_PER_TRIAL 16.0

/* ---- listing ---- */

struct sql_access_path *
sql_access_add(struct sql_choice *c, struct sql_key *k)
{
	struct sql_access_path *a = NEW(k->x->arena, struct sql_access_path);

	a->key = k;
	*(c->paths ? &c->last_path->next : &c->paths) = a;
	c->last_path = a;
	return a;
}

/* Entries have no row stamps, which locks and writes need. */
static bool
is_index_only(const struct sql_choice *c, const struct sql_key *k)
{
	const struct sql_exec *x = k->x;
	const struct sql_rel *r = c->rel;

	if (!k->index || !c->net.takes_hints || !c->net.one_snapshot ||
	    r->lock || k->t->open || x->plan->kind != SQL_STMT_SELECT ||
	    x->plan->writing_ctes ||
	    x->env->disabled & SQL_METHOD_INDEXONLYSCAN ||
	    (c->profile.rows <= SQL_TABLE_SMALL &&
		!(x->env->disabled & SQL_METHOD_SEQSCAN)))
		return false;
	for (uint32_t i = 0; i < r->n_used; i++)
		if (!ex_index_covers(k->t, k->index, r->cols[r->used[i]].id))
			return false;
	return true;
}

static void
add_key(struct sql_choice *c, struct sql_key *k)
{
	bool sorted = c->wants_order && sql_key_sorts(k, c->query);
	struct sql_access_path *a;

	/* Without a snapshot a row may move in an index between two pages. */
	if (k->index && k != c->best && !sql_key_rank(k) &&
	    !(sorted &&
		(c->wanted > 0 || c->needs_order || c->net.one_snapshot)))
		return;
	sql_key_size(c, k);
	sql_key_size_entries(c, k);
	/* A queue may have run empty since it was sampled. */
	k->size.guessed |=
	    c->rel->lock && c->wanted > 0 && !sorted && k->size.rows > ROWS_FEW;
	a = sql_access_add(c, k);
	a->sorted = sorted;
	a->hints = is_index_only(c, k) ? CL_HINT_INDEX_ONLY : 0;
}

/* Whether a list would bound the key further if its ranges could take several
 * requests. *ranges is their number without that list. */
static bool
has_unused_list(const struct sql_key *k, uint64_t *ranges)
{
	uint32_t n = sql_key_prefix(k, ranges);

	return !k->n_arms && n < k->n && k->cols[n].has_eq;
}

/* Adds the key with the combinations of more lists, if it has any. */
static void
add_combinations(struct sql_choice *c, struct sql_key k)
{
	uint64_t ranges;
	uint32_t before = sql_key_prefix(&k, &ranges);

	k.combines = true;
	if (!k.n_arms && sql_key_prefix(&k, &ranges) > before)
		add_key(c, arena_dup(k.x->arena, &k, sizeof k));
}

/* The bounds of a primary key mean more than its conditions to a source that
 * confines reads, and in an open table, where 9 finds 9.0. */
static bool
may_change_pkey(const struct sql_choice *c)
{
	const struct sql_source *src = c->pkey->x->src;

	return !c->pkey->t->open && !c->pkey->t->series.window_us &&
	       (!src || !src->ops->reach || src->ignores_reach);
}

static void
add_variants(struct sql_choice *c, struct sql_key *k)
{
	struct sql_key other = *k;
	uint64_t ranges;

	if (k->index ? !c->net.one_snapshot || mutate("long_list_is_no_key")
		     : !may_change_pkey(c))
		return;
	/* Lists for several columns multiply, so fewer columns may be better.
	 */
	other.by_ranges = !k->index && k->n > 1 && !k->n_arms &&
			  k->size.ranges > SQL_RANGES_MAX;
	other.long_list = has_unused_list(&other, &ranges) && ranges == 1;
	if (other.by_ranges || other.long_list)
		add_key(c, arena_dup(k->x->arena, &other, sizeof other));
	if (!other.by_ranges)
		add_combinations(c, other);
	if (!k->index && sql_key_rank(k) &&
	    (k->size.ranges > SQL_PLACES_MAX ||
		k->x->env->disabled & SQL_METHOD_INDEXSCAN)) {
		c->unbounded = sql_key_of_table(k->x, c->rel);
		add_key(c, c->unbounded);
	}
}

static bool
has_mixed_key(const struct sql_key *pkey)
{
	for (uint32_t i = 0; pkey->t->open && i < pkey->n; i++)
		if (pkey->cols[i].col->flags & CL_COL_MIXED &&
		    pkey->cols[i].has_eq)
			return true;
	return false;
}

/* Whether `other` rests on no condition that k does not use too. */
static bool
subsumes(const struct sql_choice *c, const struct sql_key *k,
    const struct sql_key *other)
{
	for (uint32_t i = 0; i < c->n; i++)
		if (sql_key_uses(other, &c->conjs[i]) &&
		    !sql_key_uses(k, &c->conjs[i]))
			return false;
	return !other->where || other == k;
}

static bool
has_disabled_method(const struct sql_exec *x)
{
	return x->env->disabled &
	       ~(unsigned)(SQL_METHOD_NETWORK_COSTS | SQL_METHOD_REPARTITION |
			   SQL_METHOD_REPARTITION_COSTS);
}

/* Whether the first path is so short that pricing others cannot pay. */
static bool
is_short(const struct sql_choice *c)
{
	const struct sql_key *k = c->best;

	if (!sql_key_rank(k) || k->size.rows + k->size.ranges > ROWS_FEW ||
	    c->lookup || has_disabled_method(k->x) ||
	    (c->sorted && !c->paths->sorted))
		return false;
	for (uint32_t i = 0; i < c->n; i++)
		if (!sql_key_uses(k, &c->conjs[i]))
			return false;
	return true;
}

/* The choice of c->best went by the conditions and the order alone. */
static void
prefer_covering(struct sql_choice *c)
{
	for (uint32_t i = 0; c->best->index && i < c->n_keys; i++) {
		struct sql_key *k = c->keys[i];

		if (k->index && k->index->covering &&
		    sql_key_rank(k) == sql_key_rank(c->best) &&
		    subsumes(c, k, c->best) && is_index_only(c, k) &&
		    !is_index_only(c, c->best) &&
		    (c->sorted != c->best || sql_key_sorts(k, c->query)))
			c->best = k;
	}
}

static void
list_paths(struct sql_choice *c)
{
	prefer_covering(c);
	add_key(c, c->best);
	if (sql_choice_is_final(c) || is_short(c) || has_mixed_key(c->pkey))
		return;
	for (uint32_t i = 0; i < c->n_keys; i++) {
		if (c->keys[i] != c->best)
			add_key(c, c->keys[i]);
		add_variants(c, c->keys[i]);
	}
	sql_list_inverted(c);
	if (c->net.takes_candidates)
		sql_list_candidates(c);
}

static bool
is_bounded(const struct sql_access_path *a)
{
	return a->n_parts || a->inverted || sql_key_rank(a->key);
}

/* ---- the rows that satisfy all conditions ---- */

static double
lookup_fraction(struct sql_choice *c)
{
	const struct sql_lookup *l = c->lookup;
	struct sql_clauses all = {0};
	const struct val any = {.null = true};

	for (uint32_t i = 0; i < c->n; i++)
		sql_clauses_add_condition(&c->profile, &all, c->conjs[i].e);
	for (uint32_t i = 0; i < l->n_exprs; i++)
		sql_clauses_add(&c->profile, &all,
		    (struct sql_clause){
			.subject = sql_subject_of(c->rel, l->exprs[i]),
			.unknown = true,
			.n_values = 1});
	if (l->range)
		sql_clauses_add(&c->profile, &all,
		    (struct sql_clause){.kind = SQL_CLAUSE_RANGE,
			.subject = sql_subject_of(c->rel, l->range),
			.unknown = true,
			.lo.v = l->lower ? &any : NULL,
			.hi.v = l->upper ? &any : NULL});
	return l->n_values * sql_clauses_fraction(&c->profile, &all);
}

static void
estimate_matches(struct sql_choice *c)
{
	struct sql_profile *p = &c->profile;
	const struct sql_access_path *least = c->paths;
	double most = p->rows;

	for (const struct sql_access_path *a = c->paths; a; a = a->next) {
		double rows =
		    a->n_parts || a->inverted ? a->rows : a->key->size.rows;

		if (rows < most) {
			most = rows;
			least = a;
		}
	}
	if (most < p->rows)
		p->trials = (uint32_t)fmin(
		    p->trials, most * SQL_COST_POINT / COST_PER_TRIAL);
	if (most <= 1)
		c->matches = 1;
	else if (least->inverted)
		c->matches = most * sql_inverted_passing(c, least);
	else if (c->lookup &&
		 !(least->key->size.looked_up && sql_key_is_exact(least->key)))
		c->matches = p->rows * lookup_fraction(c);
	else if (least->n_parts ||
		 (p->statistics && p->statistics->n_extended && !c->lookup))
		c->matches = p->rows * sql_key_passing(c, NULL);
	else
		c->matches = most * sql_key_passing(c, least->key);
	c->matches = fmax(1, fmin(most, c->matches));
}

/* ---- choosing ---- */

/* Whether only the predicate of a partial index bounds the path, and leaves
 * much of the table. Small partitions add up, so they count as large. */
static bool
is_wide_partial(const struct sql_choice *c, const struct sql_access_path *a)
{
	const struct sql_key *k = a->key;

	return k->where && sql_key_rank(k) == 1 && !k->size.guessed &&
	       k->size.rows > WIDE_SHARE * c->profile.rows &&
	       !(c->rel->lock && c->wanted > 0) &&
	       c->profile.rows > (k->t->partitioning.parent ? SQL_TABLE_TINY
							    : SQL_TABLE_SMALL);
}

static double
handicap(const struct sql_choice *c, const struct sql_access_path *a)
{
	bool any_bounded = false, gains_order = a->sorted, ranks = false;

	for (const struct sql_access_path *b = c->paths; b; b = b->next) {
		ranks |= b->inverted && ex_index_is_search(b->inverted->index);
		any_bounded |= is_bounded(b) && !is_wide_partial(c, b);
		gains_order &= !(is_bounded(b) && b->sorted) && c->wanted > 0;
	}
	if (is_bounded(a) || !any_bounded || gains_order)
		return a == c->paths ? 0 : GAIN_MIN;
	/* Locking scans claim the rows of queues, whose statistics are never
	 * current. A search index can rank rows without reading them. */
	return c->profile.rows <= SQL_TABLE_SMALL || c->rel->lock || ranks
		   ? SQL_COST_DISABLED / 2
		   : GAIN_UNBOUNDED;
}

static double
score(const struct sql_access_path *a)
{
	return a->cost + a->disabled + a->handicap;
}

static struct sql_access_path *
cheapest(const struct sql_choice *c)
{
	struct sql_access_path *best = NULL;

	for (struct sql_access_path *a = c->paths; a; a = a->next) {
		if (!best || (c->needs_order && a->sorted != best->sorted
				     ? a->sorted
				     : score(a) < score(best)))
			best = a;
	}
	return best;
}

static void
price_all(struct sql_choice *c)
{
	for (struct sql_access_path *a = c->paths; a; a = a->next) {
		sql_size_intersection(c, a);
		sql_access_price(c, a);
	}
	c->chosen = cheapest(c);
}

void
sql_choose_path(struct sql_choice *c, bool wants_rows)
{
	struct sql_exec *x = c->pkey->x;

	/* The sample has hidden rows. Under rel->security, trials allow for
	 * that.
	 */
	if (c->guarded && !c->rel->security)
		c->profile.trials = 0;
	c->net = sql_network_of(x, c->rel->table);
	c->test_costs = NEW_N(x->arena, double, c->n + 1);
	for (uint32_t i = 0; i < c->n; i++)
		c->test_costs[i] = sql_condition_cost(c->conjs[i].e);
	list_paths(c);
	c->matches = 1;
	if (wants_rows || c->wanted > 0 || c->wants_order)
		estimate_matches(c);
	for (struct sql_access_path *a = c->paths; a; a = a->next)
		a->handicap = handicap(c, a);
	price_all(c);
}

/* ---- counting at the nodes ---- */

struct ranging {
	struct sql_key *key;
	struct sql_ranges *out;
};

static struct err *
list_ranges(void *arg)
{
	const struct ranging *r = arg;

	sql_key_ranges(r->key, r->out);
	return NULL;
}

/* Counts the entries in the key's ranges, up to about `enough`. */
static struct err *
count_key(struct sql_choice *c, struct sql_key *k, double enough)
{
	struct sql_exec *x = k->x;
	struct sql_scan_req req = {.table = k->t,
	    .index = k->index,
	    .limit = (uint64_t)fmax(enough, ENTRIES_MIN)};
	struct sql_reach where = {.key = NULL};
	struct sql_ranges r = {0};
	double before = k->size.rows;
	uint64_t count = 0;

	k->size.counted = true;
	/* Only a guard lets a cancel end a list of costly sort keys. */
	TRY(guard_run(&(struct guard){.arena = x->arena}, list_ranges,
	    &(struct ranging){k, &r}));
	sql_ranges_merge(&r);
	if (!r.n || !sql_ranges_fit(r.items, r.n))
		return NULL;
	sql_key_places(c->pkey, k->index != NULL, &where);
	req.places = where.places;
	req.n_places = where.n_places;
	req.start = r.items[0].start;
	req.end = r.items[r.n - 1].end;
	req.among = r.items;
	req.n_among = r.n > 1 ? r.n : 0;
	TRY(x->src->ops->scan_sample(x->src, x->arena, &req, &count));
	if (count < req.limit)
		k->size.rows = fmax(1, (double)count);
	else if (k->size.guessed || before < (double)count)
		k->size.rows =
		    fmax(before, sqrt((double)count * c->profile.rows));
	if (c->wanted > 0 || c->wants_order)
		estimate_matches(c);
	return NULL;
}

static bool
may_count(const struct sql_choice *c, const struct sql_access_path *a)
{
	const struct sql_key *k = a->key;

	return !a->n_parts && !a->inverted && sql_key_rank(k) &&
	       !sql_key_is_exact(k) && !k->size.counted && !k->size.unknown &&
	       k->size.ranges <= SQL_PLACES_MAX &&
	       a->disabled <= c->chosen->disabled &&
	       (a->sorted || !c->needs_order);
}

/* Returns the entries of `a` at which it costs about as much as its rival. A
 * rival that stops early gets cheaper as they grow in number. */
static double
break_even(const struct sql_choice *c, const struct sql_access_path *a,
    const struct sql_access_path *rival)
{
	double entries = rival->cost * ENTRIES_FOR_GUESS;

	return rival->sorted && c->wanted > 0 ? 2 * sqrt(entries * a->rows)
					      : entries;
}

/* Returns the path whose key is to be counted next, or NULL. */
static struct sql_access_path *
doubtful(const struct sql_choice *c, double *enough)
{
	struct sql_access_path *best = c->chosen, *next = NULL, *rival = NULL;
	double trips = best->cost / sql_trip_cost(&c->net, c->net.nodes);
	bool walks = best->sorted && c->wanted > 0;

	for (struct sql_access_path *a = c->paths; a; a = a->next) {
		/* Whatever a count says, such a key has no fewer rows. */
		if (a == best ||
		    (!a->n_parts && !a->inverted &&
			(best->sorted || !a->sorted || c->wanted <= 0) &&
			subsumes(c, best->key, a->key)))
			continue;
		if ((is_bounded(a) || a->sorted) &&
		    (!rival || score(a) < score(rival)))
			rival = a;
		if (may_count(c, a) && (!next || score(a) < score(next)) &&
		    (a->key->size.guessed
			    ? trips > TRIPS_FOR_GUESS ||
				  (walks && best->rows > c->matches)
			    : trips > TRIPS_FOR_DOUBT))
			next = a;
	}
	/* Against a full scan no count is needed: nodes change to one anyway.
	 */
	if (rival && !walks && best->key->size.guessed && may_count(c, best)) {
		*enough = 2 * break_even(c, best, rival);
		return best;
	}
	if (next)
		*enough = next->key->size.guessed
			      ? break_even(c, next, best)
			      : best->cost * ENTRIES_FOR_DOUBT;
	return next;
}

struct err *
sql_verify_path(struct sql_choice *c)
{
	const struct sql_source *src = c->pkey->x->src;
	struct sql_access_path *a;
	double enough;

	if (!src || !src->ops->scan_sample ||
	    c->profile.rows <= SQL_TABLE_SMALL ||
	    c->profile.described != c->rel->table)
		return NULL;
	for (uint32_t i = 0; i < COUNTS_MAX && (a = doubtful(c, &enough));
	     i++) {
		TRY(count_key(c, a->key, enough));
		price_all(c);
	}
	return NULL;
}

/* ---- whether there is a choice ---- */

bool
sql_choice_is_final(const struct sql_choice *c)
{
	const struct sql_key *k = c->best;
	uint64_t points;
	uint32_t n;

	if (k->empty || sql_key_is_tid(k))
		return true;
	if (k->x->env->disabled & SQL_METHOD_INDEXSCAN || !sql_key_is_exact(k))
		return false;
	n = sql_key_prefix(k, &points);
	for (uint32_t i = 0; k->index && i < n; i++)
		if (k->cols[i].eq && k->cols[i].eq[0].null)
			return false;
	return points <= (c->needs_order ? 1
			     : k->index  ? SQL_PLACES_MAX
					 : SQL_RANGES_MAX);
}

bool
sql_choice_is_open(const struct sql_choice *c)
{
	uint64_t ranges;

	/* Only a priced path can be an index-only scan. */
	if (sql_choice_is_final(c))
		return c->best->index && c->best->index->covering &&
		       !c->best->empty;
	sql_key_prefix(c->pkey, &ranges);
	if (has_disabled_method(c->pkey->x) || ranges > SQL_PLACES_MAX ||
	    c->outdated || (c->n && c->n_inverted) ||
	    (c->sorted && c->sorted->index))
		return true;
	for (uint32_t i = 0; i < c->n_keys; i++) {
		const struct sql_key *k = c->keys[i];

		if ((k->index && sql_key_rank(k)) ||
		    has_unused_list(k, &ranges) || sql_key_may_skip(k))
			return true;
	}
	for (uint32_t i = 0; c->n_keys > 1 && i < c->n; i++)
		if (c->conjs[i].e->node == EX_OR)
			return true;
	return false;
}
