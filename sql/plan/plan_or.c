/* Conditions joined by OR, as bounds of keys.
 *
 * If every arm of an OR bounds the same key, the scan reads the union of the
 * arms' points or ranges. If the arms bound different keys, the scan goes by
 * primary key and names the ranges as candidates (struct sql_scan_req), unless
 * the table is open. */
#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/operands.h"

#define ARMS_MAX SQL_POINTS_MAX
/* Of ORs within ANDs within ORs. It bounds the stack. */
#define NESTING_MAX 64u
/* Lists multiply the arms. An OR that exceeds one request may make so many
 * ranges for each arm, and so may an OR within an arm. */
#define RANGES_PER_ARM 4u

struct arms {
	struct sql_conjs *items; /* the conjuncts of each arm */
	uint32_t n;
};

static struct sql_conjs
conjuncts_of(struct arena *a, struct expr *arm)
{
	struct sql_operands all = mutate("nested_and_is_opaque")
				      ? (struct sql_operands){&arm, 1, 1}
				      : sql_operands_of(a, arm, EX_AND);
	struct sql_conjs out = {NEW_N(a, struct sql_conj, all.n), all.n, all.n};

	for (uint32_t i = 0; i < all.n; i++)
		out.items[i].e = all.items[i];
	return out;
}

/* Returns false unless e is an OR whose arms may bound the key. */
static bool
split_or(const struct sql_key *k, struct expr *e, struct arms *out)
{
	struct arena *a = k->x->arena;
	struct sql_operands all;

	if (e->node != EX_OR || !sql_key_has_single_types(k) ||
	    (k->t->open && mutate("open_arms_are_no_key")))
		return false;
	all = sql_operands_of(a, e, EX_OR);
	if (all.n > (mutate("long_or_is_no_key") ? SQL_RANGES_MAX : ARMS_MAX))
		return false;
	*out = (struct arms){NEW_N(a, struct sql_conjs, all.n), all.n};
	for (uint32_t i = 0; i < all.n; i++)
		out->items[i] = conjuncts_of(a, all.items[i]);
	return true;
}

static bool
may_nest(unsigned depth)
{
	return depth < NESTING_MAX && !mutate("inner_or_is_opaque");
}

/* Returns a copy of the key that is also bounded by one arm. */
static struct sql_key
narrowed(const struct sql_key *k, const struct sql_conjs *arm)
{
	struct sql_key copy = *k;

	copy.cols =
	    arena_dup(k->x->arena, k->cols, (k->n_all + 1) * sizeof *k->cols);
	copy.arms = NULL;
	copy.n_arms = 0;
	for (uint32_t i = 0; i < arm->n; i++)
		sql_key_note(&copy, &arm->items[i]);
	return copy;
}

/* Whether the arm turns an inclusive bound of column `at` into an exclusive
 * one. *lower: which of the two. */
static bool
excludes_bound(const struct sql_key *k, const struct sql_conjs *arm,
    uint32_t at, bool *lower)
{
	struct sql_key with = narrowed(k, arm);
	const struct sql_key_col *was = &k->cols[at], *is = &with.cols[at];

	*lower = was->has_lo && was->lo_incl && !is->lo_incl;
	return *lower || (was->has_hi && was->hi_incl && !is->hi_incl);
}

/* (a, b) > (1, 2) is bound as a >= 1 AND (a > 1 OR b > 2). The second arm adds
 * only rows with a = 1, so that it bounds the next column. */
static bool
note_row_comparison(struct sql_key *k, struct sql_conj *conj)
{
	const struct sql_conjs none = {0};
	struct sql_conjs rest;
	struct sql_key *keys;
	struct sql_key_col *c;
	struct arms arms;
	uint32_t at = 0;
	bool lower;

	while (at < k->n && k->cols[at].has_eq)
		at++;
	if (at + 1 >= k->n || k->n_arms || conj->e->n_args != 2 ||
	    !split_or(k, conj->e, &arms) || arms.n != 2 ||
	    !excludes_bound(k, &arms.items[0], at, &lower))
		return false;
	rest = arms.items[1];
	keys = NEW_N(k->x->arena, struct sql_key, 2);
	keys[0] = narrowed(k, &none);
	c = &keys[0].cols[at];
	*(lower ? &c->lo_incl : &c->hi_incl) = false;
	keys[1] = narrowed(k, &rest);
	c = &keys[1].cols[at];
	c->has_eq = true;
	c->eq = lower ? &k->cols[at].lo : &k->cols[at].hi;
	c->n_eq = 1;
	c->eq_conj = lower ? c->lo_conj : c->hi_conj;
	for (uint32_t i = 0; i < rest.n; i++)
		note_row_comparison(&keys[1], &rest.items[i]);
	k->arms = keys;
	k->n_arms = 2;
	k->arms_conj = conj;
	return true;
}

static void
note_or(struct sql_key *k, struct sql_conj *conj, unsigned depth)
{
	uint32_t rank = sql_key_rank(k);
	struct sql_key *keys = NULL;
	struct arms arms;
	uint32_t cap = 0;
	uint64_t ranges = 0, own;
	bool exact = true;

	if (rank == UINT32_MAX || note_row_comparison(k, conj) ||
	    !split_or(k, conj->e, &arms))
		return;
	for (uint32_t i = 0; i < arms.n; i++) {
		keys = arena_more(k->x->arena, keys, i, &cap, sizeof *keys);
		keys[i] = narrowed(k, &arms.items[i]);
		sql_key_prefix(&keys[i], &own);
		for (uint32_t j = 0;
		     j < arms.items[i].n && may_nest(depth) &&
		     own <= RANGES_PER_ARM && sql_key_rank(&keys[i]) <= rank;
		     j++)
			note_or(&keys[i], &arms.items[i].items[j], depth + 1);
		ranges += own;
		if (sql_key_rank(&keys[i]) <= rank ||
		    (arms.n > SQL_RANGES_MAX &&
			ranges > RANGES_PER_ARM * arms.n))
			return;
		for (uint32_t j = 0; exact && j < arms.items[i].n; j++)
			exact = !keys[i].n_arms && sql_key_answers(&keys[i],
						       &arms.items[i].items[j]);
	}
	k->arms = keys;
	k->n_arms = arms.n;
	k->arms_exact = exact;
	k->arms_conj = conj;
}

void
sql_key_note_or(struct sql_key *k, struct sql_conj *conj)
{
	note_or(k, conj, 0);
}

/* ---- ranges ---- */

void
sql_ranges_merge(struct sql_ranges *r)
{
	uint32_t kept = 0;

	if (r->n > 1)
		qsort(r->items, r->n, sizeof *r->items, order_str);
	for (uint32_t i = 0; i < r->n; i++) {
		struct cl_key_range *last = kept ? &r->items[kept - 1] : NULL;
		struct cl_key_range next = r->items[i];

		if (!last ||
		    (last->end.len && str_cmp(last->end, next.start) < 0))
			r->items[kept++] = next;
		else if (last->end.len &&
			 (!next.end.len || str_cmp(last->end, next.end) < 0))
			last->end = next.end;
	}
	r->n = kept;
}

/* ---- several keys ---- */

static struct sql_key *
key_of_arm(struct sql_choice *c, const struct sql_conjs *arm)
{
	struct sql_key best = {.x = NULL};

	for (uint32_t i = 0; i < c->n_keys; i++) {
		struct sql_key k = narrowed(c->keys[i], arm);
		bool bounded = k.empty;

		k.long_list =
		    c->net.one_snapshot && !mutate("long_arm_is_no_key");
		for (uint32_t j = 0; j < arm->n; j++)
			bounded |= sql_key_uses(&k, &arm->items[j]);
		if (!bounded)
			continue;
		sql_key_size(c, &k);
		if (!best.x || k.size.rows < best.size.rows)
			best = k;
	}
	for (uint32_t i = 0; c->net.takes_hints && i < c->n_inverted; i++) {
		const struct sql_key *k =
		    sql_key_with_terms(c, c->inverted[i], arm->items, arm->n);

		if (k && (!best.x || k->size.rows < best.size.rows))
			best = *k;
	}
	return best.x ? arena_dup(best.x->arena, &best, sizeof best) : NULL;
}

static struct sql_key *
partial_key_of_arm(struct sql_choice *c, const struct sql_conjs *arm)
{
	const struct cl_catalog *catalog = c->pkey->x->env->catalog;
	const struct cl_index *index;
	struct sql_key *best = NULL;

	for (size_t at = 0;
	     (index = cl_index_each(catalog, c->rel->table->id, &at));) {
		struct sql_key *k = sql_partial_key(c, index, arm);

		if (!k || !sql_key_rank(k))
			continue;
		sql_key_size(c, k);
		if (!best || k->size.rows < best->size.rows)
			best = k;
	}
	return best;
}

struct keys {
	struct sql_key **items;
	uint32_t n, cap;
};

static bool add_keys_of_or(
    struct sql_choice *c, struct expr *e, unsigned depth, struct keys *to);

static double
rows_from(const struct keys *keys, uint32_t first)
{
	double rows = 0;

	for (uint32_t i = first; i < keys->n; i++)
		rows += keys->items[i]->size.rows;
	return rows;
}

/* An OR within the arm may name fewer rows than its other conditions do. */
static bool
add_keys_of_arm(struct sql_choice *c, const struct sql_conjs *arm,
    unsigned depth, struct keys *to)
{
	struct sql_key *k = key_of_arm(c, arm);
	uint32_t before = to->n;

	k = k ? k : partial_key_of_arm(c, arm);
	for (uint32_t i = 0; i < arm->n && may_nest(depth) &&
			     (!k || k->size.rows > SQL_TABLE_TINY);
	     i++) {
		if (add_keys_of_or(c, arm->items[i].e, depth + 1, to) &&
		    (!k || rows_from(to, before) < k->size.rows))
			return true;
		to->n = before;
	}
	if (!k)
		return false;
	to->items =
	    arena_more(k->x->arena, to->items, to->n, &to->cap, sizeof k);
	to->items[to->n++] = k;
	return true;
}

static bool
add_keys_of_or(
    struct sql_choice *c, struct expr *e, unsigned depth, struct keys *to)
{
	struct arms arms;

	if (!split_or(c->pkey, e, &arms))
		return false;
	for (uint32_t i = 0; i < arms.n; i++)
		if (!add_keys_of_arm(c, &arms.items[i], depth, to))
			return false;
	return true;
}

struct sql_key **
sql_keys_of_arms(struct sql_choice *c, const struct sql_conj *conj, uint32_t *n)
{
	struct keys all = {0};

	if (c->pkey->t->open || !add_keys_of_or(c, conj->e, 0, &all))
		return NULL;
	*n = all.n;
	return all.items;
}
