/* Estimates the rows of one join of two paths, and chooses its method. */
#include <math.h>

#include "sql/plan/estimate.h"
#include "sql/plan/fallible.h"
#include "sql/plan/join.h"
#include "sql/plan/join_graph.h"
#include "sql/plan/methods.h"
#include "sql/rewrite/leakproof.h"

#define COST_PAIR         (0.2 * SQL_COST_ROW_SENT) /* testing a join filter */
#define COST_SPILL        (1.0 * SQL_COST_ROW_SENT) /* writing and reading a row */
#define COST_KEY          (1.0 * SQL_COST_ROW_SENT) /* of a key filter */
#define COST_KEY_RESENT   (0.4 * SQL_COST_ROW_SENT)
#define COST_REPLAN       (10.0 * SQL_COST_ROW_SENT)
#define TERMS_PENALTY     3.0 /* of sorting and searching, against hashing */
#define FILTER_KEPT_MAX   0.5
#define FILTER_KEYS_MAX   20000.0
#define FILTER_PAGE_ROWS  8000.0 /* the request for each page has all keys */
#define FILTER_ROWS_MIN   200.0
#define PARTNERS_MAX      8.0 /* per key; beyond, other terms are used too */
#define UNMATCHED_MIN     0.1 /* the share of the rows that an anti join keeps */
#define IN_ORDER_ROWS_MAX 2000.0 /* hashed without the option to spill */
#define ESTIMATE_MAX      1e100

/* The cost of one batch of lookups in an operand. */
struct sql_lookup_price {
	struct sql_lookup_price *next;
	uint64_t fingerprint; /* of the conditions */
	double n_values, cost;
};

/* One join under consideration. Its conditions are in g->crossing. */
struct step {
	const struct sql_join_graph *g;
	struct sql_path *left, *right;
	enum sql_join_kind join;
	const struct sql_operand *owner; /* of the join's conditions */
	uint32_t n_edges, n_keys, n_pinned;
	/* Selectivities of the keys, other terms, the rest, and the filter. */
	double by_keys, by_terms, by_others, after;
	bool uses_terms, needs_index;
	double left_keys; /* distinct ones */
	double covered;   /* the share of them that the right side can have */
	double pairs;     /* that the join tests */
	uint64_t fingerprint;
};

bool
sql_is_cheaper(double cost, double other)
{
	double real =
	    other < SQL_COST_DISABLED ? other : fmod(other, SQL_COST_DISABLED);

	return isinf(other) ? cost < other : cost < other - 0.02 * real;
}

static double
penalty(const struct step *s, enum sql_method method)
{
	return s->g->p->x->env->disabled & method ? SQL_COST_DISABLED : 0;
}

/* ---- conditions ---- */

/* Returns the argument of a key that reads `rels`, or -1 if e is no key. */
static int
key_side(const struct sql_edge *e, uint64_t rels)
{
	int side = (e->sides[1] & rels) != 0;

	return e->sides[side] && !(e->sides[side] & ~rels) &&
		       !(e->sides[!side] & rels)
		   ? side
		   : -1;
}

/* Whether this is the lowest join that can test the edge. */
static bool
crosses(const struct step *s, const struct sql_edge *e)
{
	uint64_t left = s->left->rels, right = s->right->rels;

	if (e->owner)
		return e->owner == s->owner;
	if (e->rels & ~(left | right))
		return false;
	return s->owner ? e->rels & s->owner->rels
			: (e->rels & left) && (e->rels & right);
}

/* Lists the edges of the join. Each side has already been reduced to the values
 * of its narrowest column of a class, so the edge between these stands for the
 * class. */
static void
find_edges(struct step *s)
{
	const struct sql_edge **found = s->g->crossing;
	uint64_t classes = 0;

	s->by_keys = 1;
	for (uint32_t i = 0; i < s->g->n_edges; i++) {
		const struct sql_edge *e = &s->g->edges[i];
		uint32_t at = 0;

		if (!crosses(s, e))
			continue;
		if (e->correlation > s->by_keys)
			s->by_keys = e->correlation;
		if (!(e->class & classes)) {
			classes |= e->class;
			found[s->n_edges++] = e;
			continue;
		}
		while (found[at]->class != e->class)
			at++;
		if (e->selectivity > found[at]->selectivity)
			found[at] = e;
	}
}

static void
list_conditions(
    const struct step *s, struct sql_conjs *on, struct sql_conjs *filter)
{
	for (uint32_t i = 0; i < s->n_edges; i++) {
		const struct sql_edge *e = s->g->crossing[i];

		sql_conjs_add(
		    s->g->p->x, e->owner == s->owner ? on : filter, e->conj);
	}
}

void
sql_finish_path(const struct sql_join_graph *g, struct sql_path *path)
{
	struct step s = {.g = g, .left = path->outer, .right = path->inner};

	if (sql_operand_of(g, path->rels))
		return;
	for (int i = 0; i < 2; i++) {
		struct sql_path *side = i ? s.right : s.left;
		const struct sql_operand *o = sql_operand_of(g, side->rels);

		if (o && o->join != SQL_FROM_INNER)
			s.owner = o;
		sql_finish_path(g, side);
	}
	find_edges(&s);
	list_conditions(&s, &path->on, &path->filter);
	for (uint32_t i = 0; s.owner && i < s.owner->checks.n; i++)
		sql_conjs_add(g->p->x, &path->on, s.owner->checks.items[i]);
	for (uint32_t i = 0; path->rels == g->rels && i < g->checks.n; i++)
		sql_conjs_add(g->p->x, &path->filter, g->checks.items[i]);
}

/* ---- rows ---- */

static void
sum_up_edges(struct step *s)
{
	double least = 1;

	s->by_terms = s->by_others = s->after = s->left_keys = s->covered = 1;
	for (uint32_t i = 0; i < s->n_edges; i++) {
		const struct sql_edge *e = s->g->crossing[i];
		int left = key_side(e, s->left->rels);

		if (e->owner != s->owner) {
			s->after *= e->selectivity;
			continue;
		}
		s->fingerprint ^= e->class ? e->class
					   : (uint64_t)(e - s->g->edges + 1) *
						 UINT64_C(0x9e3779b97f4a7c15);
		if (left < 0) {
			*(e->narrows ? &s->by_terms : &s->by_others) *=
			    e->selectivity;
			s->uses_terms |= e->narrows;
			s->needs_index |= e->needs_index;
			continue;
		}
		s->n_keys++;
		s->n_pinned += e->pinned;
		s->by_keys *= e->selectivity;
		least = fmin(least, e->selectivity);
		s->left_keys *= e->distinct[left];
		s->covered =
		    fmin(s->covered, e->distinct[!left] / e->distinct[left]);
	}
	s->by_keys = fmin(s->by_keys, least);
	if (s->n_keys && s->right->rows * s->by_keys <= PARTNERS_MAX)
		s->uses_terms = false;
	s->pairs = s->left->rows * s->right->rows * s->by_keys *
		   (s->uses_terms ? s->by_terms : 1);
}

static double
result_rows(const struct step *s)
{
	double partners =
	    s->right->rows * s->by_keys * s->by_terms * s->by_others;
	double matched = fmin(s->covered, partners);

	if (s->join == SQL_FROM_LEFT)
		partners += 1 - matched;
	else if (s->join == SQL_FROM_SEMI)
		partners = matched;
	else if (s->join == SQL_FROM_ANTI)
		partners = fmax(UNMATCHED_MIN, 1 - matched);
	return fmin(ESTIMATE_MAX, fmax(1, s->left->rows * partners * s->after));
}

/* ---- hash joins ---- */

const struct sql_path *
sql_filter_target(const struct sql_query *q, const struct sql_path *path,
    const struct expr *key, uint64_t rels)
{
	const struct sql_rel *r;

	/* Removing a row from a nullable side would leave a row of NULLs. */
	while (path->inner) {
		if (rels & path->outer->rels) {
			if (path->keeps_inner)
				return NULL;
			path = path->outer;
		} else if (path->kind == SQL_PATH_HASH &&
			   (path->join == SQL_FROM_INNER ||
			       (path->keeps_inner &&
				   path->join != SQL_FROM_LEFT))) {
			path = path->inner;
		} else {
			return NULL;
		}
	}
	r = path->rel;
	if (!r || path->rels != rels || path->rows < FILTER_ROWS_MIN ||
	    (r->kind != SQL_REL_TABLE && r->kind != SQL_REL_QUERY) ||
	    !sql_may_test_early(q, key) ||
	    (r->security && !sql_is_leakproof(key)))
		return NULL;
	return path;
}

/* Returns the cost of each key of a filter that so many rows pass. */
static double
key_cost(double rows)
{
	return COST_KEY + COST_KEY_RESENT * (1 + rows / FILTER_PAGE_ROWS);
}

double
sql_filter_keys_max(const struct sql_path *target, double distinct)
{
	double keys = fmin(FILTER_KEYS_MAX, FILTER_KEPT_MAX * distinct);

	while (keys >= 1) {
		double kept = target->rows * keys / distinct;

		if (keys * key_cost(kept) <
		    (target->rows - kept) * SQL_COST_ROW_SENT)
			break;
		keys *= 0.75;
	}
	return keys;
}

/* Returns the share of the outer rows that key filters keep, and adds their
 * cost and their savings in the outer side to j. */
static double
price_key_filters(const struct step *s, struct sql_path *j)
{
	double all = 1;

	for (uint32_t i = 0; i < s->n_edges; i++) {
		const struct sql_edge *e = s->g->crossing[i];
		int at =
		    e->owner == s->owner ? key_side(e, j->outer->rels) : -1;
		const struct sql_operand *source;
		const struct sql_path *target;
		double keys, kept;

		if (at < 0)
			continue;
		source = sql_operand_of(s->g, e->sides[!at]);
		keys = fmin(j->inner->rows, e->distinct[!at]);
		keys = source ? fmin(keys, source->path->rows) : keys;
		kept = keys / e->distinct[at];
		if (kept > FILTER_KEPT_MAX)
			continue;
		target = sql_filter_target(
		    s->g->p->q, j->outer, e->conj.e->args[at], e->sides[at]);
		if (!target || target != j->stream || !target->stream_cost ||
		    keys > sql_filter_keys_max(target, e->distinct[at]))
			continue;
		j->filters_outer = true;
		j->cost += COST_REPLAN + keys * key_cost(kept * target->rows) -
			   (1 - kept) * j->stream_cost;
		j->stream_cost *= kept;
		all *= kept;
	}
	return all;
}

static bool
spills(const struct step *s, const struct sql_path *hashed)
{
	double bytes = hashed->rows * (2 + hashed->columns) * 32;

	return bytes > SQL_WORK_MEM_MIN &&
	       bytes >
		   SQL_HASH_MEM_FACTOR * (double)sql_work_mem(s->g->p->x->env);
}

/* Returns the surcharge for reading a side whole (rule 3 of fallible.h). */
static double
risk_cost(const struct step *s, const struct sql_path *side)
{
	return side->inner || !(side->rels & s->g->raising)
		   ? 0
		   : side->cost + SQL_COST_ROUND_TRIP;
}

/* Starts the path of the join with the costs that all methods share. */
static void
start_path(const struct step *s, enum sql_path_kind kind, bool swapped,
    struct sql_path *j)
{
	j->kind = kind;
	j->outer = swapped ? s->right : s->left;
	j->inner = swapped ? s->left : s->right;
	j->join =
	    swapped && s->join == SQL_FROM_LEFT ? SQL_FROM_INNER : s->join;
	j->keeps_inner = swapped && s->join != SQL_FROM_INNER;
	j->partners = s->pairs / j->outer->rows;
	j->filters_outer = false;
	j->stream = j->outer->stream;
	j->stream_cost = j->outer->stream_cost;
	j->cost = j->outer->cost + risk_cost(s, j->outer) +
		  (kind == SQL_PATH_HASH ? risk_cost(s, j->inner) : 0);
	/* The inner side is read to its end. */
	if (j->inner->rels & s->g->endless && kind != SQL_PATH_LATERAL)
		j->cost += SQL_COST_DISABLED;
}

/* Adds the work for each outer row, and that for each pair. */
static void
add_stream_cost(const struct step *s, struct sql_path *j, double cost)
{
	bool once = s->join == SQL_FROM_SEMI || s->join == SQL_FROM_ANTI;

	cost += SQL_COST_HASH_PROBE * j->rows +
		COST_PAIR * (once && s->n_keys ? fmin(s->pairs, s->left->rows)
					       : s->pairs);
	j->cost += cost;
	j->stream_cost += cost;
}

static void
price_hash(const struct step *s, bool swapped, struct sql_path *j)
{
	double factor = s->uses_terms ? TERMS_PENALTY : 1, probes, on_disk;

	start_path(s, SQL_PATH_HASH, swapped, j);
	probes = j->outer->rows;
	if (!s->g->in_order && sql_drops_outer(j->join, j->keeps_inner))
		probes *= price_key_filters(s, j);
	on_disk = spills(s, j->inner) ? COST_SPILL : 0;
	add_stream_cost(
	    s, j, probes * (SQL_COST_HASH_PROBE * factor + on_disk));
	j->cost +=
	    j->inner->cost +
	    j->inner->rows * (SQL_COST_HASH_ROW * factor + on_disk) +
	    penalty(s, s->n_keys ? SQL_METHOD_HASHJOIN : SQL_METHOD_NESTLOOP);
	if (s->needs_index && s->uses_terms)
		j->cost += TERMS_PENALTY * COST_PAIR * s->left->rows *
			   s->right->rows * s->by_keys;
	if (s->g->in_order && !sql_may_hash_in_order(j->inner))
		j->cost = INFINITY;
}

bool
sql_may_hash_in_order(const struct sql_path *inner)
{
	return inner->rows <= IN_ORDER_ROWS_MAX;
}

/* ---- lookup joins ---- */

/* Batches of about the same size share one estimate. */
static struct err *
batch_cost(const struct step *s, struct sql_operand *o, double n, double *cost)
{
	const struct sql_planning *p = s->g->p;
	struct sql_conjs on = {0}, filter = {0};
	struct sql_lookup_price *price;
	struct sql_join_arms arms;

	for (price = o->prices; price; price = price->next)
		if (price->fingerprint == s->fingerprint &&
		    (isinf(price->cost) || fabs(n - price->n_values) < n / 5))
			break;
	if (!price) {
		price = NEW(p->x->arena, struct sql_lookup_price);
		*price =
		    (struct sql_lookup_price){o->prices, s->fingerprint, n, 0};
		o->prices = price;
		list_conditions(s, &on, &filter);
		arms = sql_join_arms(p->x, p->q, &on, o->path, !s->uses_terms);
		TRY(sql_price_lookup(
		    p, &o->part, o->path, &arms, (uint32_t)n, &price->cost));
	}
	*cost = price->cost;
	return NULL;
}

/* Whether a lookup reads only one row of each key (join_semi.c). */
static bool
stops_at_first(const struct step *s)
{
	const struct sql_rel *r = sql_only_table(s->g->p->q, s->right->rels);

	return (s->join == SQL_FROM_SEMI || s->join == SQL_FROM_ANTI) &&
	       s->n_keys == s->n_edges && r && !r->partitions;
}

static struct err *
price_lookup(const struct step *s, struct sql_operand *o, struct sql_path *j)
{
	double rows = s->left->rows, batches = fmax(1, rows / SQL_LOOKUP_BATCH);
	double n = rows / batches, found, cost;

	n = round(s->uses_terms ? n : fmin(n, s->left_keys));
	found = fmin(s->right->rows, s->pairs * n / rows);
	TRY(batch_cost(s, o, n, &cost));
	/* The width of the ranges is a guess. One batch reads no row twice, and
	 * the join stops looking up if they prove wide, so the guess is low. */
	if (s->uses_terms)
		cost += fmin(found * SQL_COST_POINT, s->right->cost / 2);
	if (stops_at_first(s) && found > 2 * n && cost < SQL_COST_DISABLED) {
		double trip =
		    sql_round_trip_cost(s->g->p->x, s->right->rel->table);

		cost = fmin(
		    cost, trip + n * SQL_COST_POINT + cost * 2 * n / found);
		found = n;
	}
	if (isinf(cost) && s->n_keys && penalty(s, SQL_METHOD_HASHJOIN))
		cost = s->right->cost;
	/* At worst, the keys of a single batch filter a scan. */
	if (o->rels & s->g->raising && s->n_keys && batches <= 1 &&
	    !s->g->in_order)
		cost = fmin(cost, s->right->cost);
	start_path(s, SQL_PATH_LOOKUP, false, j);
	/* In place of a key filter, which needs an equality. */
	j->scans = isinf(cost) && !s->n_keys && (!s->needs_index || rows < 2) &&
		   !s->g->in_order &&
		   2 * rows < fmin(SQL_LOOKUP_BATCH, s->right->rows) &&
		   s->right->rows >= FILTER_ROWS_MIN &&
		   sql_only_table(s->g->p->q, o->rels);
	if (j->scans)
		cost = s->right->cost - FILTER_KEPT_MAX * s->right->stream_cost;
	cost += found * SQL_COST_HASH_ROW;
	add_stream_cost(s, j,
	    (batches > 1 ? (batches - 1) * cost : 0) +
		rows * SQL_COST_HASH_ROW);
	j->cost += cost + penalty(s, SQL_METHOD_NESTLOOP);
	return NULL;
}

/* Whether lookups could beat the hash join j, so that they are worth pricing.
 */
static bool
may_look_up(const struct step *s, const struct sql_path *j)
{
	if (!s->n_keys && !s->uses_terms)
		return false;
	if (j->cost >= SQL_COST_DISABLED)
		return true;
	return (s->n_pinned < s->n_keys || s->uses_terms) &&
	       s->left->cost + s->left->rows * SQL_COST_HASH_ROW < j->cost;
}

/* ---- the choice ---- */

/* Whether joining exactly these relations departs from the written joins. */
static bool
is_reordered(const struct sql_join_graph *g, uint64_t rels)
{
	for (uint32_t i = 0; i < g->n_written; i++) {
		uint64_t both = g->written[i] & rels;

		if (both && both != rels && both != g->written[i])
			return true;
	}
	return false;
}

static bool
may_swap(const struct step *s)
{
	if (s->g->in_order)
		return false;
	if (s->join == SQL_FROM_SEMI || s->join == SQL_FROM_ANTI)
		return s->n_keys && !s->uses_terms;
	return s->join == SQL_FROM_INNER || s->n_keys || s->uses_terms;
}

/* In a near tie the side that is written later is hashed, so that the plan does
 * not depend on where the search started. */
static double
swap_margin(const struct step *s)
{
	return s->join == SQL_FROM_INNER && s->left->rels > s->right->rels
		   ? -COST_REPLAN
		   : COST_REPLAN;
}

static struct err *
choose_method(const struct step *s, struct sql_operand *o, struct sql_path *j)
{
	struct sql_path other = *j;

	price_hash(s, false, j);
	if (may_swap(s)) {
		price_hash(s, true, &other);
		if (other.cost + swap_margin(s) < j->cost)
			*j = other;
	}
	if (o && may_look_up(s, j)) {
		TRY(price_lookup(s, o, &other));
		if (other.cost < j->cost)
			*j = other;
	}
	o = j->inner == s->right ? o : sql_operand_of(s->g, j->inner->rels);
	j->part = o && j->inner == o->path && !j->keeps_inner ? &o->part : NULL;
	return NULL;
}

struct err *
sql_join_paths(const struct sql_join_graph *g, struct sql_path *left,
    struct sql_path *right, struct sql_operand *o, double rows,
    struct sql_path *out)
{
	struct step s = {.g = g,
	    .left = left,
	    .right = right,
	    .join = o ? o->join : SQL_FROM_INNER};

	if (s.join != SQL_FROM_INNER)
		s.owner = o;
	else if (left->kind == SQL_PATH_UNIQUE)
		s.owner = sql_operand_of(g, left->rels);
	find_edges(&s);
	sum_up_edges(&s);
	*out = (struct sql_path){.rels = left->rels | right->rels,
	    .rows = rows ? rows : result_rows(&s),
	    .columns = left->columns + right->columns};
	if (o && o->lateral) {
		start_path(&s, SQL_PATH_LATERAL, false, out);
		add_stream_cost(
		    &s, out, left->rows * (right->cost + COST_REPLAN));
	} else {
		out->by_terms = s.uses_terms;
		TRY(choose_method(&s, o, out));
	}
	if (is_reordered(g, out->rels) ||
	    sql_is_unguarded(g, left->rels, right->rels))
		out->cost += SQL_COST_DISABLED;
	return NULL;
}
