/* Divides FROM and WHERE into the steps that a trial runs.
 *
 * Fixed relations that fixed conditions connect form one fetch, whose joins the
 * optimizer plans for each batch. Every other relation is a step of its own. */
#include "expr/extension/postgis/windows.h"
#include "expr/inverted/classes.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/plan/nearest.h"
#include "sql/plan/path.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/replace.h"

#define AND_DEPTH_MAX 64u

struct operand {
	enum sql_join_kind kind; /* INNER, LEFT, SEMI or ANTI */
	struct sql_join_node *tree;
	struct expr *on; /* unless INNER */
	uint64_t rels;   /* 0: it became part of another one, or a step */
	uint64_t needs;  /* the relations that must precede it */
	bool fixed;
};

struct dividing {
	struct sql_prefetch *p;
	struct sql_exec *x;
	const struct sql_query *q;
	struct operand *operands;
	uint32_t n;
	struct sql_conjs pool; /* of WHERE and inner joins */
	uint64_t placed;
	uint64_t driver; /* a table that stays a fetch of its own, or 0 */
};

/* ---- operands ---- */

/* Unlike sql_split_and, this evaluates nothing. */
static void
split(struct dividing *d, struct expr *e, unsigned depth, struct sql_conjs *to)
{
	if (!e || (e->node == EX_CONST && !e->u.con.null && e->u.con.u.b))
		return;
	if (e->node != EX_AND || depth == AND_DEPTH_MAX) {
		sql_conjs_add(d->x, to,
		    (struct sql_conj){.e = e, .rels = sql_rels_of(d->q, e)});
		return;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		split(d, e->args[i], depth + 1, to);
}

/* Returns the relations that the joins and LATERAL items in a tree read. */
static uint64_t
rels_read(const struct sql_query *q, const struct sql_join_node *j)
{
	const struct sql_rel *r = j->rel;
	uint64_t read = 0;

	if (j->kind != SQL_FROM_REL)
		return (j->on ? sql_rels_of(q, j->on) : 0) |
		       rels_read(q, j->left) | rels_read(q, j->right);
	for (uint32_t i = 0; i < r->n_calls; i++)
		read |= sql_rels_of(q, r->calls[i].call);
	for (uint32_t i = 0; r->lateral && i < r->lateral->n_captures; i++)
		read |= sql_rels_of(q, r->lateral->captures[i].expr);
	return read;
}

static void
add_operand(struct dividing *d, enum sql_join_kind kind,
    struct sql_join_node *tree, struct expr *on)
{
	struct operand *o = &d->operands[d->n++];

	*o = (struct operand){.kind = kind, .tree = tree, .on = on};
	o->rels = sql_tree_rels(d->q, tree);
	o->needs = rels_read(d->q, tree) & ~o->rels;
	o->fixed = !o->needs && !sql_tree_varies(d->x, tree);
	if (on)
		o->needs |= sql_rels_of(d->q, on) & ~o->rels;
}

static void
flatten(struct dividing *d, struct sql_join_node *j)
{
	if (j->kind == SQL_FROM_REL || j->kind == SQL_FROM_FULL) {
		add_operand(d, SQL_FROM_INNER, j, NULL);
		return;
	}
	flatten(d, j->left);
	if (j->kind != SQL_FROM_INNER) {
		add_operand(d, j->kind, j->right, j->on);
		return;
	}
	flatten(d, j->right);
	split(d, j->on, 0, &d->pool);
}

/* Rates how narrowly the conditions select the rows of some relations, given
 * the steps so far: 2 by an equality, 1 by another condition, else 0. */
static int
correlation(const struct dividing *d, uint64_t rels)
{
	int best = 0;

	for (uint32_t i = 0; i < d->pool.n && best < 2; i++) {
		const struct sql_conj *c = &d->pool.items[i];

		if (c->rels & rels && !(c->rels & ~(rels | d->placed)) &&
		    (c->rels & d->placed || sql_expr_varies(d->x, c->e)))
			best = 1 + sql_is_hashable(c->e);
	}
	return best;
}

static bool
may_host(const struct dividing *d, const struct operand *o)
{
	return o->rels && o->fixed && o->kind == SQL_FROM_INNER &&
	       o->rels != d->driver;
}

static bool
is_connected(
    const struct dividing *d, const struct operand *a, const struct operand *b)
{
	if (b->kind != SQL_FROM_INNER)
		return b->needs && !(b->needs & ~a->rels) &&
		       !sql_expr_varies(d->x, b->on);
	for (uint32_t i = 0; b->rels != d->driver && i < d->pool.n; i++) {
		const struct sql_conj *c = &d->pool.items[i];

		if (c->rels & a->rels && c->rels & b->rels &&
		    !(c->rels & ~(a->rels | b->rels)) &&
		    !sql_expr_varies(d->x, c->e))
			return true;
	}
	return false;
}

static void
absorb_neighbors(struct dividing *d, struct operand *a)
{
	for (uint32_t i = 0; i < d->n;) {
		struct operand *b = &d->operands[i++];
		struct sql_join_node j = {
		    b->kind, NULL, a->tree, b->tree, b->on};

		if (b == a || !b->rels || !b->fixed || !is_connected(d, a, b))
			continue;
		a->tree = arena_dup(d->x->arena, &j, sizeof j);
		a->rels |= b->rels;
		b->rels = 0;
		i = 0;
	}
}

/* Under ORDER BY ... LIMIT, the first rows of the sorted table probably suffice
 * if no condition filters the tables that are joined to it. */
static uint64_t
find_driver(const struct dividing *d)
{
	const struct sql_query *q = d->q;
	uint64_t sorted = 0;

	if (!q->limit || !sql_select_is_projection(q))
		return 0;
	for (uint32_t i = 0; i < q->n_sort; i++)
		sorted |= sql_rels_of(q, q->outs[q->sort[i].out].expr);
	for (uint32_t i = 0; i < d->n; i++)
		if (d->operands[i].kind > SQL_FROM_LEFT)
			return 0;
	for (uint32_t i = 0; i < d->pool.n; i++) {
		const struct sql_conj *c = &d->pool.items[i];

		if (c->rels & ~sorted && __builtin_popcountll(c->rels) == 1)
			return 0;
	}
	return __builtin_popcountll(sorted) == 1 && correlation(d, sorted)
		   ? sorted
		   : 0;
}

/* ---- fetches ---- */

struct templating {
	struct dividing *d;
	struct sql_batch_fetch *f;
	uint64_t rels;
};

static struct err *
take_input(struct expr *e, void *arg, struct expr **out)
{
	struct templating *t = arg;
	struct sql_exec *x = t->d->x;
	uint64_t rels = sql_rels_of(t->d->q, e);

	*out = rels & ~t->rels || sql_expr_varies(x, e) ? NULL : e;
	if (*out || rels & t->rels || e->node == EX_SPREAD ||
	    sql_expr_has(e, EX_BOUND))
		return NULL;
	*out = sql_column_for(x->arena, t->d->q->width + t->f->inputs.n, e);
	sql_operands_add(x->arena, &t->f->inputs, e);
	return NULL;
}

/* A key of several types finds values that do not equal it as text. */
static bool
is_mixed(const struct expr *e, void *arg)
{
	const struct dividing *d = arg;

	return sql_is_mixed(d->q, e);
}

/* Gives a condition to the fetch over `rels`, unless that returns false. */
static bool
give_condition(struct dividing *d, struct sql_batch_fetch *f, uint64_t rels,
    const struct sql_conj *c)
{
	struct arena *a = d->x->arena;
	struct templating t = {d, f, rels};
	struct sql_rewrite how = {.before = take_input, .arg = &t};
	uint32_t n_inputs = f->inputs.n;
	struct expr *e;

	if (!(c->rels & ~rels) && !sql_expr_varies(d->x, c->e)) {
		f->query.where = sql_both(a, f->query.where, c->e);
		return true;
	}
	if (sql_expr_any(c->e, is_mixed, d))
		f->no_ranges = f->no_summary = f->no_rows = true;
	e = sql_rewritten(a, c->e, &how);
	if (!(c->rels & rels) || sql_has_subquery(e)) {
		f->inputs.n = n_inputs;
		return false;
	}
	sql_operands_add(a, &f->templates, sql_fold_condition(d->x, e));
	f->test = sql_both(a, f->test, c->e);
	return true;
}

static struct sql_batch_fetch *
fetch_new(struct dividing *d, const struct operand *o, struct sql_side side)
{
	struct sql_batch_fetch *f = NEW(d->x->arena, struct sql_batch_fetch);
	struct sql_query *q = &f->query;

	f->owner = d->p;
	f->next = d->p->fetches;
	d->p->fetches = f;
	f->side = side;
	q->kind = SQL_SELECT_PLAIN;
	q->from = o->tree;
	q->width = d->q->width;
	q->rels = NEW_N(d->x->arena, struct sql_rel *, d->q->n_rels);
	for (uint32_t i = 0; i < d->q->n_rels; i++)
		if (o->rels >> i & 1)
			q->rels[q->n_rels++] = d->q->rels[i];
	return f;
}

/* ---- steps ---- */

/* A varying relation has few rows, and gives inputs to the fetches after it. */
static struct operand *
next_operand(struct dividing *d)
{
	struct operand *best = NULL;
	int most = -1;

	for (struct operand *o = d->operands; o < d->operands + d->n; o++) {
		bool inner = o->kind == SQL_FROM_INNER;
		int score;

		if (!o->rels || o->needs & ~d->placed || (!inner && !d->placed))
			continue;
		score = !inner ? 1 : o->fixed ? 2 * correlation(d, o->rels) : 3;
		if (score > most) {
			most = score;
			best = o;
		}
	}
	return best;
}

static void
make_step(struct dividing *d, const struct operand *o, struct sql_step *s)
{
	struct arena *a = d->x->arena;
	struct sql_conjs on = {0};

	s->kind = o->kind;
	s->outer = sql_side_of(a, d->q, d->placed);
	s->inner = sql_side_of(a, d->q, o->rels);
	d->placed |= o->rels;
	s->joined = sql_side_of(a, d->q, d->placed);
	if (o->fixed)
		s->fetch = fetch_new(d, o, s->inner);
	else
		s->rel = o->tree->rel;
	split(d, o->on, 0, &on);
	for (const struct sql_conj *c = on.items; on.n > 0; on.n--, c++)
		if (!o->fixed || !give_condition(d, s->fetch, o->rels, c))
			s->cond = sql_both(a, s->cond, c->e);
	for (uint32_t i = 0; i < d->pool.n; i++) {
		struct sql_conj *c = &d->pool.items[i];

		if (c->taken || c->rels & ~d->placed)
			continue;
		c->taken = true;
		if (!o->fixed || o->kind != SQL_FROM_INNER ||
		    !give_condition(d, s->fetch, o->rels, c))
			s->filter = sql_both(a, s->filter, c->e);
	}
	if (s->fetch)
		s->fetch->tight = !s->cond;
}

/* ---- what the first fetch can take over ---- */

static void
add_sort_key(struct sql_query *q, struct expr *e, struct sql_sort_key key)
{
	key.out = q->n_sort;
	q->outs[key.out].expr = e;
	q->sort[key.out] = key;
	q->n_outs = q->n_visible = ++q->n_sort;
}

static bool
take_order(struct dividing *d, struct sql_batch_fetch *f, uint64_t rels)
{
	const struct sql_query *q = d->q;

	if (!sql_select_is_projection(q))
		return false;
	for (uint32_t i = 0; i < q->n_sort; i++) {
		const struct expr *e = q->outs[q->sort[i].out].expr;

		if (sql_rels_of(q, e) & ~rels || sql_expr_varies(d->x, e))
			return false;
	}
	for (uint32_t i = 0; i < q->n_sort; i++)
		add_sort_key(
		    &f->query, q->outs[q->sort[i].out].expr, q->sort[i]);
	return true;
}

/* An equality or a window would select a request's rows better. */
static bool
has_selective_template(const struct sql_batch_fetch *f)
{
	for (uint32_t i = 0; i < f->templates.n; i++) {
		const struct expr *e = f->templates.items[i];

		if (sql_is_hashable(e) ||
		    (e->node == EX_CALL && ex_geo_test_of(e->u.func)))
			return true;
	}
	return false;
}

/* Takes over ORDER BY ... LIMIT if it begins with the distance between an
 * indexed value and a varying one. */
static bool
take_distance(struct dividing *d, struct sql_batch_fetch *f, uint64_t rels)
{
	const struct sql_query *q = d->q;
	struct sql_path table = {.rel = sql_fetch_table(f)};
	struct expr *e = q->n_sort ? q->outs[q->sort->out].expr : NULL;
	struct expr **args;
	uint32_t side, column;

	if (!e || !ex_is_spatial_distance(e) || !q->limit || q->sort->desc ||
	    q->sort->nulls_first || !sql_select_is_projection(q) ||
	    !table.rel || table.rel->security || table.rel->mark.pos ||
	    has_selective_template(f))
		return false;
	side = sql_rels_of(q, e->args[1]) != 0;
	split(d, f->query.where, 0, &table.filter);
	if (sql_rels_of(q, e->args[side]) != rels ||
	    sql_rels_of(q, e->args[!side]) ||
	    sql_expr_varies(d->x, e->args[side]) ||
	    !sql_searchable_index(d->x, &table, e->args[side], &column))
		return false;
	args = arena_dup(d->x->arena, e->args, 2 * sizeof *args);
	args[!side] =
	    sql_column_for(d->x->arena, q->width + f->inputs.n, e->args[!side]);
	f->nearest.distance = ex_call(d->x->arena, e->u.func, args, 2);
	f->nearest.operand = args[side];
	f->nearest.origin = f->inputs.n;
	f->nearest.has_more_keys = q->n_sort > 1;
	sql_operands_add(d->x->arena, &f->inputs, e->args[!side]);
	return true;
}

/* min and max need only the first row that is not NULL. */
static bool
take_extreme(
    struct arena *a, const struct sql_query *q, struct sql_batch_fetch *f)
{
	const struct sql_agg_call *c = q->aggs;
	struct expr *e;

	if (q->n_groups || q->n_aggs != 1 || !ex_agg_extreme(c->agg) ||
	    c->filter)
		return false;
	e = sql_sorted_value(c->args[0]);
	if (e->node != EX_COLUMN || ex_type_is_record(e->type))
		return false;
	f->query.where = sql_both(a, f->query.where,
	    ex_op(a, EX_IS_NOT_NULL, EX_BOOL, arena_dup(a, &e, sizeof e), 1));
	add_sort_key(&f->query, e,
	    (struct sql_sort_key){.desc = ex_agg_extreme(c->agg) == EX_MAX});
	return true;
}

static bool
may_take_grouping(struct dividing *d)
{
	const struct sql_query *q = d->q;

	/* Direct arguments refer to the group row by position. */
	for (uint32_t i = 0; i < q->n_aggs; i++)
		if (q->aggs[i].n_direct)
			return false;
	return q->grouped && !q->n_sets && !sql_grouping_varies(d->x, q);
}

static void
push_into_fetch(struct dividing *d, struct sql_chain *c, uint64_t rels)
{
	struct sql_batch_fetch *f = c->steps[0].fetch;
	struct arena *a = d->x->arena;
	const struct sql_query *q = d->q;

	f->tight = !q->distinct;
	for (uint32_t i = 0; i < c->n; i++)
		f->tight &= !c->steps[i].filter &&
			    (i == 0 || c->steps[i].kind == SQL_FROM_LEFT);
	f->query.outs = NEW_N(a, struct sql_out, q->n_sort + 1);
	f->query.sort = NEW_N(a, struct sql_sort_key, q->n_sort + 1);
	c->limits = take_order(d, f, rels) || take_distance(d, f, rels);
	if (c->n > 1 || c->steps[0].filter || !may_take_grouping(d))
		return;
	f->grouping = arena_dup(a, q, sizeof *q);
	c->extreme = take_extreme(a, q, f);
}

static bool
is_possible(const struct dividing *d)
{
	for (uint32_t i = 0; i < d->q->n_rels; i++)
		if (d->q->rels[i]->kind == SQL_REL_VIRTUAL ||
		    d->q->rels[i]->lock)
			return false;
	for (const struct operand *o = d->operands; o < d->operands + d->n; o++)
		if (!o->fixed &&
		    (o->tree->kind != SQL_FROM_REL || o->tree->rel->security))
			return false;
	return true;
}

static void
divide(struct dividing *d, struct sql_chain *c)
{
	uint64_t first = 0;
	struct operand *o;

	d->operands = NEW_N(d->x->arena, struct operand, d->q->n_rels);
	flatten(d, d->q->from);
	split(d, d->q->where, 0, &d->pool);
	if (!is_possible(d))
		return;
	d->driver = find_driver(d);
	for (o = d->operands; o < d->operands + d->n; o++)
		if (may_host(d, o))
			absorb_neighbors(d, o);
	c->steps = NEW_N(d->x->arena, struct sql_step, d->n);
	while ((o = next_operand(d))) {
		make_step(d, o, &c->steps[c->n++]);
		first = first ? first : o->rels;
		o->rels = 0;
	}
	ASSERT(d->placed == sql_tree_rels(d->q, d->q->from));
	if (c->steps[0].fetch)
		push_into_fetch(d, c, first);
}

/* A trial may plan a copy of a query, but makes no new clauses for it. */
const struct sql_chain *
sql_chain_of(struct sql_prefetch *p, const struct sql_query *q)
{
	const uintptr_t key[] = {
	    (uintptr_t)q->from, (uintptr_t)q->where, q->n_sort};
	struct sql_chain *c = map_get(p->chains, MAP_KEY(&key));

	if (c)
		return c;
	c = NEW(p->x->arena, struct sql_chain);
	map_put(p->chains, MAP_KEY(&key), c);
	divide(&(struct dividing){.p = p, .x = p->x, .q = q}, c);
	return c;
}
