/* Chooses the order and the methods of joins, by cost.
 *
 * The tree of joins is flattened into *operands*. Inner operands may be joined
 * in any order. The right side of a left, semi or anti join is one operand with
 * its own conditions, and follows the operands that these read. From each
 * promising first operand the search adds the cheapest next one. */
#include <math.h>

#include "sql/exec/join.h"
#include "sql/plan/estimate.h"
#include "sql/plan/path.h"
#include "sql/plan/virtual_key.h"
#include "sql/rewrite/leakproof.h"

#define STARTS_MAX        6u
#define COST_BUILD        2.0 /* per row */
#define COST_PROBE        0.5
#define COST_PAIR         0.25 /* per pair of rows in a nested loop */
#define COST_REPLAN       20.0
#define IN_ORDER_ROWS_MAX 2000.0 /* hashed without the option to spill */
#define ESTIMATE_MAX      1e100

struct operand {
	enum sql_join_kind join; /* INNER, LEFT, SEMI or ANTI */
	struct sql_part part;
	struct sql_conjs on; /* unless INNER */
	uint64_t rels;
	uint64_t lateral; /* other relations that it reads */
	struct sql_path *path;
	/* The price of lookups by the conditions with this fingerprint. */
	uintptr_t priced;
	struct sql_lookup_cost lookup;
};

struct problem {
	const struct sql_planning *p;
	uint64_t rels;
	struct operand *operands;
	uint32_t n, cap;
	struct sql_conjs pool; /* of WHERE and inner joins */
	bool in_order;
};

bool
sql_join_key(const struct sql_query *q, const struct sql_conj *c,
    uint64_t inner, struct expr *sides[2])
{
	uint64_t first, second;

	if (!(c->rels & inner) || !(c->rels & ~inner) || !sql_is_hashable(c->e))
		return false;
	first = sql_rels_of(q, c->e->args[0]);
	second = sql_rels_of(q, c->e->args[1]);
	sides[0] = c->e->args[(first & inner) != 0];
	sides[1] = c->e->args[(first & inner) == 0];
	return first & inner ? !(first & ~inner) && !(second & inner)
			     : !(second & ~inner);
}

/* ---- operands ---- */

static uint64_t
lateral_rels(const struct sql_query *q, uint64_t rels)
{
	uint64_t read = 0;

	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];

		if (!(rels >> i & 1))
			continue;
		for (uint32_t k = 0; k < r->n_calls; k++)
			read |= sql_rels_of(q, r->calls[k].call);
		for (uint32_t k = 0; r->lateral && k < r->lateral->n_captures;
		     k++)
			read |= sql_rels_of(q, r->lateral->captures[k].expr);
	}
	return read & ~rels;
}

static struct operand *
add_operand(struct problem *pr, enum sql_join_kind join,
    const struct sql_join_node *tree)
{
	const struct sql_query *q = pr->p->q;
	struct operand *o;

	pr->operands = arena_more(
	    pr->p->x->arena, pr->operands, pr->n, &pr->cap, sizeof *o);
	o = &pr->operands[pr->n++];
	o->join = join;
	o->part.tree = tree;
	o->rels = sql_tree_rels(q, tree);
	o->lateral = lateral_rels(q, o->rels) & pr->rels;
	return o;
}

static void
add_conditions(
    const struct sql_planning *p, struct expr *e, struct sql_conjs *to)
{
	if (e)
		sql_split_and(p->x, p->q, sql_fold_condition(p->x, e), to);
}

/* An outer join needs no unmatched rows that the pool would reject. */
static struct sql_join_node
reduce(struct problem *pr, const struct sql_join_node *given)
{
	const struct sql_query *q = pr->p->q;
	struct sql_join_node j = *given;

	if (j.kind == SQL_FROM_FULL) {
		if (sql_rejects_nulls(q, &pr->pool, sql_tree_rels(q, j.left)))
			j.kind = SQL_FROM_LEFT;
		else if (sql_rejects_nulls(
			     q, &pr->pool, sql_tree_rels(q, j.right)))
			j = (struct sql_join_node){
			    SQL_FROM_LEFT, NULL, j.right, j.left, j.on};
	}
	if (j.kind == SQL_FROM_LEFT &&
	    sql_rejects_nulls(q, &pr->pool, sql_tree_rels(q, j.right)))
		j.kind = SQL_FROM_INNER;
	return j;
}

static void
flatten(struct problem *pr, const struct sql_join_node *given)
{
	struct sql_join_node j = reduce(pr, given);

	if (j.kind == SQL_FROM_REL || j.kind == SQL_FROM_FULL) {
		add_operand(pr, SQL_FROM_INNER, given);
		return;
	}
	if (j.kind == SQL_FROM_INNER)
		add_conditions(pr->p, j.on, &pr->pool);
	flatten(pr, j.left);
	if (j.kind == SQL_FROM_INNER)
		flatten(pr, j.right);
	else
		add_conditions(
		    pr->p, j.on, &add_operand(pr, j.kind, j.right)->on);
}

/* Moves the conditions that read nothing but the operand into its part. A
 * volatile one without columns is about each joined row, and stays. */
static void
take_own(struct sql_exec *x, struct operand *o, struct sql_conjs *from)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < from->n; i++) {
		struct sql_conj c = from->items[i];

		if ((c.rels & ~o->rels) || (!c.rels && sql_expr_volatile(c.e)))
			from->items[n++] = c;
		else
			sql_conjs_add(x, &o->part.conjs, c);
	}
	from->n = n;
}

/* The scan may test its conditions in any order, and at different places. */
static struct sql_conjs
secured(const struct sql_planning *p, const struct sql_part *part)
{
	struct expr *security =
	    sql_fold_condition(p->x, part->tree->rel->security);
	struct sql_conjs all = {0};

	sql_split_and(p->x, p->q, security, &all);
	for (uint32_t i = 0; i < part->conjs.n; i++) {
		struct sql_conj c = part->conjs.items[i];

		c.e = sql_guard(p->x->arena, security, c.e);
		sql_conjs_add(p->x, &all, c);
	}
	return all;
}

static struct err *
rel_path(const struct sql_planning *p, const struct sql_part *part, bool priced,
    struct sql_path **out)
{
	struct sql_path *path = *out = NEW(p->x->arena, struct sql_path);

	path->kind = SQL_PATH_REL;
	path->rel = part->tree->rel;
	path->rels = sql_rel_bit(p->q, path->rel);
	path->filter = path->rel->security ? secured(p, part) : part->conjs;
	return priced ? sql_price_rel(p, path) : NULL;
}

static struct err *
full_path(const struct sql_planning *p, const struct sql_part *part,
    struct sql_path **out)
{
	struct sql_part left = {.tree = part->tree->left};
	struct sql_part right = {.tree = part->tree->right};
	struct sql_path *path = *out = NEW(p->x->arena, struct sql_path);

	TRY(sql_best_path(p, &left, &path->outer));
	TRY(sql_best_path(p, &right, &path->inner));
	add_conditions(p, part->tree->on, &path->on);
	path->kind = SQL_PATH_HASH;
	path->join = SQL_FROM_LEFT;
	path->keeps_inner = true;
	path->filter = part->conjs;
	path->rels = path->outer->rels | path->inner->rels;
	path->rows = path->outer->rows + path->inner->rows;
	path->cost = path->outer->cost + path->inner->cost + path->rows;
	return NULL;
}

static struct err *
set_up(struct problem *pr, const struct sql_part *part)
{
	const struct sql_planning *p = pr->p;

	TRY(sql_check_stack(p->x->arena, 0));
	pr->rels = sql_tree_rels(p->q, part->tree);
	for (uint32_t i = 0; i < part->conjs.n; i++)
		sql_conjs_add(p->x, &pr->pool, part->conjs.items[i]);
	flatten(pr, part->tree);
	sql_derive_equalities(p->x, p->q, NULL, &pr->pool);
	for (uint32_t i = 0; i < pr->n; i++)
		if (pr->operands[i].join != SQL_FROM_INNER)
			sql_derive_equalities(
			    p->x, p->q, &pr->pool, &pr->operands[i].on);
	for (uint32_t i = 0; i < pr->n; i++) {
		struct operand *o = &pr->operands[i];
		bool inner = o->join == SQL_FROM_INNER;

		take_own(p->x, o, inner ? &pr->pool : &o->on);
		if (o->part.tree->kind == SQL_FROM_REL &&
		    o->part.tree->rel->kind == SQL_REL_VIRTUAL)
			sql_virtual_derive(p->x, p->q, o->part.tree->rel,
			    inner ? &pr->pool : &o->on, &o->part.conjs);
		if (o->part.tree->kind == SQL_FROM_REL)
			TRY(rel_path(p, &o->part, true, &o->path));
		else if (inner)
			TRY(full_path(p, &o->part, &o->path));
		else
			TRY(sql_best_path(p, &o->part, &o->path));
	}
	return NULL;
}

/* ---- one more operand ---- */

static uint64_t
required_by(const struct problem *pr, const struct operand *o)
{
	uint64_t rels = o->lateral;

	for (uint32_t i = 0; i < o->on.n; i++)
		rels |= o->on.items[i].rels;
	return rels & pr->rels & ~o->rels;
}

/* Lists the conditions of the pool that can be tested first with `added`. */
static struct sql_conjs
completed_by(const struct problem *pr, uint64_t before, uint64_t added)
{
	struct sql_conjs conjs = {0};

	for (uint32_t i = 0; i < pr->pool.n; i++) {
		uint64_t rels = pr->pool.items[i].rels & pr->rels;

		rels = rels ? rels : pr->rels;
		if (!(rels & ~(before | added)) && (rels & added))
			sql_conjs_add(pr->p->x, &conjs, pr->pool.items[i]);
	}
	return conjs;
}

static struct err *
price_lookup(
    const struct problem *pr, struct operand *o, const struct sql_conjs *on)
{
	uintptr_t fingerprint = 1;

	for (uint32_t i = 0; i < on->n; i++)
		fingerprint = fingerprint * 31 + on->items[i].rels;
	if (fingerprint == o->priced)
		return NULL;
	o->priced = fingerprint;
	return sql_price_lookup(pr->p, &o->part, o->path, on, &o->lookup);
}

static bool
has_key(const struct sql_query *q, const struct sql_path *j)
{
	struct expr *sides[2];

	for (uint32_t i = 0; i < j->on.n; i++)
		if (sql_join_key(q, &j->on.items[i], j->inner->rels, sides))
			return true;
	return false;
}

/* Hashes the smaller side, where the kind of join allows it. */
static void
choose_hash(const struct problem *pr, struct sql_path *j, bool keyed)
{
	struct sql_path *outer = j->outer, *inner = j->inner;

	j->kind = SQL_PATH_HASH;
	if (keyed && !pr->in_order && 2 * outer->rows < inner->rows &&
	    (j->join == SQL_FROM_INNER || j->join == SQL_FROM_LEFT)) {
		j->outer = inner;
		j->inner = outer;
		j->keeps_inner = j->join == SQL_FROM_LEFT;
		j->join = SQL_FROM_INNER;
	}
	j->cost =
	    inner->cost + COST_BUILD * j->inner->rows +
	    j->outer->rows * (keyed ? COST_PROBE : COST_PAIR * j->inner->rows);
	if (pr->in_order && inner->rows > IN_ORDER_ROWS_MAX)
		j->cost = INFINITY;
}

/* Sets the method of j, and as its cost that of this step alone. */
static struct err *
choose_method(const struct problem *pr, struct operand *o, struct sql_path *j)
{
	struct sql_path hashed = *j;
	double rows = j->outer->rows, cost;
	bool keyed = has_key(pr->p->q, j);

	if (o->lateral) {
		j->kind = SQL_PATH_LATERAL;
		j->cost = rows * (o->path->cost + COST_REPLAN);
		return NULL;
	}
	choose_hash(pr, &hashed, keyed);
	if (keyed)
		TRY(price_lookup(pr, o, &j->on));
	cost = ceil(rows / SQL_LOOKUP_BATCH) * o->lookup.fixed +
	       rows * (o->lookup.per_value + COST_BUILD);
	if (!keyed || !o->lookup.rels || cost >= hashed.cost) {
		*j = hashed;
		return NULL;
	}
	j->kind = SQL_PATH_LOOKUP;
	j->cost = cost;
	j->part = &o->part;
	j->lookups_max =
	    pr->in_order && o->path->rows > IN_ORDER_ROWS_MAX
		? INFINITY
		: fmax(2 * rows, o->path->cost / o->lookup.per_value);
	return NULL;
}

static struct err *
extend(const struct problem *pr, struct sql_path *so_far, struct operand *o,
    struct sql_path *j)
{
	struct sql_conjs completed = completed_by(pr, so_far->rels, o->rels);
	bool inner = o->join == SQL_FROM_INNER;
	double rows;

	*j = (struct sql_path){.rels = so_far->rels | o->rels,
	    .outer = so_far,
	    .inner = o->path,
	    .join = o->join,
	    .on = inner ? completed : o->on};
	rows = so_far->rows * o->path->rows *
	       sql_join_selectivity(pr->p, &j->on, so_far, o->path);
	if (o->join == SQL_FROM_LEFT)
		rows = fmax(rows, so_far->rows);
	else if (!inner)
		rows = o->join == SQL_FROM_SEMI ? fmin(rows, so_far->rows)
						: so_far->rows / 2;
	if (!inner && completed.n) {
		j->filter = completed;
		rows /= 2;
	}
	j->rows = fmin(ESTIMATE_MAX, fmax(1, rows));
	TRY(choose_method(pr, o, j));
	j->cost += so_far->cost + COST_PROBE * j->rows;
	return NULL;
}

/* ---- the search ---- */

/* Joins all other operands to `path`, each time the cheapest next one. */
static struct err *
complete(const struct problem *pr, struct sql_path *path, struct sql_path **out)
{
	while (path->rels != pr->rels) {
		struct sql_path best = {0}, j;

		TRY(sql_tick(pr->p->x));
		for (uint32_t i = 0; i < pr->n; i++) {
			struct operand *o = &pr->operands[i];

			if ((o->rels & path->rels) ||
			    (required_by(pr, o) & ~path->rels))
				continue;
			TRY(extend(pr, path, o, &j));
			if (!best.rels ||
			    j.cost + SQL_COST_POINT * j.rows <
				best.cost + SQL_COST_POINT * best.rows)
				best = j;
		}
		/* The order as written is always possible. */
		ASSERT(best.rels != 0);
		path = arena_dup(pr->p->x->arena, &best, sizeof best);
	}
	*out = path;
	return NULL;
}

/* A semi join on equalities alone is an inner join with the distinct keys of
 * its right side, which may thus come first. */
static struct err *
start_with_keys(
    const struct problem *pr, const struct operand *o, struct sql_path **out)
{
	struct sql_exec *x = pr->p->x;
	struct problem inner = *pr;
	struct sql_path *unique;
	struct expr *sides[2];

	*out = NULL;
	for (uint32_t i = 0; i < o->on.n; i++)
		if (!sql_join_key(pr->p->q, &o->on.items[i], o->rels, sides))
			return NULL;
	inner.pool = (struct sql_conjs){0};
	for (uint32_t i = 0; i < pr->pool.n + o->on.n; i++)
		sql_conjs_add(x, &inner.pool,
		    i < o->on.n ? o->on.items[i] : pr->pool.items[i - o->on.n]);
	unique = NEW(x->arena, struct sql_path);
	*unique = (struct sql_path){.kind = SQL_PATH_UNIQUE,
	    .rels = o->rels,
	    .rows = o->path->rows,
	    .cost = o->path->cost + COST_BUILD * o->path->rows,
	    .outer = o->path,
	    .on = o->on};
	return complete(&inner, unique, out);
}

static bool
may_start(const struct operand *o)
{
	return !o->lateral && (o->join == SQL_FROM_INNER ||
				  (o->join == SQL_FROM_SEMI && o->on.n));
}

/* Whether the operand is the first, or among those with the fewest rows. */
static bool
is_promising(const struct problem *pr, uint32_t at)
{
	uint32_t better = 0;

	for (uint32_t i = 0; i < pr->n; i++) {
		double more =
		    pr->operands[at].path->rows - pr->operands[i].path->rows;

		better += may_start(&pr->operands[i]) &&
			  (more > 0 || (more == 0 && i < at));
	}
	return may_start(&pr->operands[at]) && (at == 0 || better < STARTS_MAX);
}

struct err *
sql_best_path(const struct sql_planning *p, const struct sql_part *part,
    struct sql_path **out)
{
	struct problem pr = {.p = p};
	struct sql_path *path;

	*out = NULL;
	/* One relation leaves no choice, and nothing may ask for its price. */
	if (part->tree->kind == SQL_FROM_REL)
		return rel_path(p, part, p->q->n_rels > 1 || !p->flat, out);
	TRY(set_up(&pr, part));
	for (uint32_t i = 0; i < pr.n; i++) {
		const struct operand *o = &pr.operands[i];

		if (!is_promising(&pr, i))
			continue;
		TRY(o->join == SQL_FROM_SEMI ? start_with_keys(&pr, o, &path)
					     : complete(&pr, o->path, &path));
		/* A later start must be clearly better than the written one. */
		if (path && (!*out || path->cost < 0.95 * (*out)->cost))
			*out = path;
	}
	ASSERT(*out != NULL);
	for (uint32_t i = 0; pr.n == 1 && i < pr.pool.n; i++)
		sql_conjs_add(p->x, &(*out)->filter, pr.pool.items[i]);
	return NULL;
}

struct err *
sql_ordered_path(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_rel *r, double wanted, const struct sql_path *best,
    struct sql_path **out)
{
	struct problem pr = {.p = p, .in_order = true};
	double share = fmin(1, 2 * wanted / best->rows);
	struct sql_path *first = NULL;

	*out = NULL;
	TRY(set_up(&pr, part));
	for (uint32_t i = 0; i < pr.n; i++)
		if (pr.operands[i].join == SQL_FROM_INNER &&
		    pr.operands[i].path->rel == r)
			first = pr.operands[i].path;
	if (!first)
		return NULL;
	first->rows = fmax(1, first->rows * share);
	first->cost =
	    fmin(first->cost, 4 * SQL_COST_ROUND_TRIP + first->cost * share);
	TRY(complete(&pr, first, out));
	if ((*out)->cost >= best->cost)
		*out = NULL;
	return NULL;
}
