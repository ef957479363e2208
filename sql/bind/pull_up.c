/* Subqueries of FROM, once their query is bound.  One that only chooses rows
 * and computes from them becomes part of the query around it, as in PostgreSQL:
 * its tables are then reached by what is asked of them there, and FOR UPDATE
 * locks what is left of them there.  One that has to stay, since it sorts or
 * locks by itself, takes over the conditions that are about its rows alone. */
#include "sql/bind/bind_int.h"

/* ---- every expression over the base row ---- */

typedef struct err *visitor(struct expr **e, void *arg);

static struct err *
visit_list(struct expr **es, uint32_t n, visitor *fn, void *arg)
{
	for (uint32_t i = 0; i < n; i++)
		TRY(fn(&es[i], arg));
	return NULL;
}

static struct err *
visit_joins(struct sql_join_node *j, visitor *fn, void *arg)
{
	if (j->kind == SQL_FROM_REL)
		return NULL;
	TRY(visit_joins(j->left, fn, arg));
	TRY(visit_joins(j->right, fn, arg));
	return j->on ? fn(&j->on, arg) : NULL;
}

/* What stands over the group row is none of it. */
static struct err *
visit(struct sql_query *q, visitor *fn, void *arg)
{
	TRY(visit_joins(q->from, fn, arg));
	if (q->where)
		TRY(fn(&q->where, arg));
	for (uint32_t i = 0; !q->grouped && i < q->n_outs; i++)
		TRY(fn(&q->outs[i].expr, arg));
	TRY(visit_list(q->groups, q->n_groups, fn, arg));
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		struct sql_agg_call *agg = &q->aggs[i];

		TRY(visit_list(agg->args, agg->n_args, fn, arg));
		if (agg->filter)
			TRY(fn(&agg->filter, arg));
	}
	return NULL;
}

/* ---- columns that lie elsewhere, or are another expression ---- */

struct rewriting {
	struct arena *arena;
	struct sql_rewrite how;
	/* By position in the base row: */
	const uint32_t *to;
	struct expr *const *told; /* NULL: it stays a column */
};

static struct err *
rewrite(struct expr **e, void *arg)
{
	struct rewriting *r = arg;

	r->how.arg = r;
	return sql_expr_rewrite(r->arena, *e, &r->how, e);
}

static struct err *
move_column(struct expr *e, void *arg, struct expr **out)
{
	const struct rewriting *r = arg;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	*out = arena_dup(r->arena, e, sizeof *e);
	(*out)->u.col = r->to[e->u.col];
	return NULL;
}

static struct err *
tell_column(struct expr *e, void *arg, struct expr **out)
{
	const struct rewriting *r = arg;

	*out = e->node == EX_COLUMN ? r->told[e->u.col] : NULL;
	return NULL;
}

/* What r's columns stand for, in the rows of its query. */
static struct rewriting
told_by(struct sql_bind *b, const struct sql_query *q, const struct sql_rel *r)
{
	struct expr **told = NEW_N(b->arena, struct expr *, q->width + 1);

	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		told[c->pos - 1] = r->query->outs[c->id].expr;
	}
	return (struct rewriting){
	    .arena = b->arena, .how = {.before = tell_column}, .told = told};
}

/* The base row is laid out anew. */
static struct err *
move_all(struct sql_bind *b, struct sql_query *q, const uint32_t *to)
{
	struct rewriting r = {
	    .arena = b->arena, .how = {.before = move_column}, .to = to};

	for (uint32_t i = 0; i < q->n_rels; i++)
		for (uint32_t k = 0; k < q->rels[i]->n_used; k++) {
			struct sql_rel *rel = q->rels[i];
			struct sql_rel_col *c = &rel->cols[rel->used[k]];

			c->pos = to[c->pos - 1] + 1;
		}
	return visit(q, rewrite, &r);
}

/* ---- becoming part of the query around it ---- */

/* A WITH query locks all that it gives, whatever becomes of that. */
static bool
is_open(const struct sql_rel *r)
{
	return r->kind == SQL_REL_QUERY &&
	       !(r->cte && sql_query_locks(r->query));
}

/* Nodes of an expression that a column may stand for. It is copied to wherever
 * the column is mentioned, at each level of subqueries anew. */
#define TOLD_MAX 64

static bool
is_too_many(const struct expr *e, void *arg)
{
	uint32_t *n = arg;

	(void)e;
	return ++*n > TOLD_MAX;
}

static bool
is_plain(const struct sql_query *q)
{
	if (q->kind != SQL_SELECT_PLAIN || !q->from || q->grouped || q->limit ||
	    q->offset)
		return false;
	for (uint32_t i = 0; i < q->n_visible; i++) {
		uint32_t n = 0;

		if (sql_expr_any(q->outs[i].expr, is_too_many, &n))
			return false;
	}
	return true;
}

static bool
is_simple(const struct sql_query *q)
{
	if (!is_plain(q) || q->distinct || q->n_sort || q->n_locked)
		return false;
	for (uint32_t i = 0; i < q->n_visible; i++)
		if (sql_expr_volatile(q->outs[i].expr))
			return false;
	return true;
}

/* Conditions of the inner one come first, as they did. */
static struct expr *
both(struct sql_bind *b, struct expr *x, struct expr *y)
{
	struct expr **args = NEW_N(b->arena, struct expr *, 2);

	if (!x || !y)
		return x ? x : y;
	args[0] = x;
	args[1] = y;
	return ex_op(b->arena, EX_AND, EX_BOOL, args, 2);
}

/* What a WITH query reads is not to be locked from outside. */
static void
take_rels(struct sql_bind *b, struct sql_query *q, const struct sql_rel *r)
{
	const struct sql_query *sub = r->query;
	struct sql_rel **all =
	    NEW_N(b->arena, struct sql_rel *, q->n_rels + sub->n_rels);
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n_rels; i++) {
		if (q->rels[i] != r) {
			all[n++] = q->rels[i];
			continue;
		}
		for (uint32_t k = 0; k < sub->n_rels; k++) {
			all[n] = sub->rels[k];
			all[n++]->cte |= r->cte;
		}
	}
	q->rels = all;
	q->n_rels = n;
}

static struct err *
merge(struct sql_bind *b, struct sql_query *q, struct sql_join_node *leaf)
{
	struct rewriting tell;
	struct sql_query *sub = leaf->rel->query;
	uint32_t *behind = NEW_N(b->arena, uint32_t, sub->width + 1);

	for (uint32_t i = 0; i < sub->width; i++)
		behind[i] = q->width + i;
	TRY(move_all(b, sub, behind));
	tell = told_by(b, q, leaf->rel);
	TRY(visit(q, rewrite, &tell));
	q->width += sub->width;
	q->where = both(b, sub->where, q->where);
	take_rels(b, q, leaf->rel);
	*leaf = *sub->from;
	return NULL;
}

/* Where an outer join may find nothing, what is computed would have to be
 * NULL: a subquery stays there. */
static struct err *
merge_all(struct sql_bind *b, struct sql_query *q, struct sql_join_node *j)
{
	if (j->kind != SQL_FROM_REL) {
		TRY(merge_all(b, q, j->left));
		return j->kind == SQL_FROM_INNER ? merge_all(b, q, j->right)
						 : NULL;
	}
	if (!is_open(j->rel) || !is_simple(j->rel->query) ||
	    q->n_rels + j->rel->query->n_rels > SQL_RELS_MAX)
		return NULL;
	return merge(b, q, j);
}

/* ---- what nobody refers to any more ---- */

static bool
note_column(const struct expr *e, void *arg)
{
	uint32_t *to = arg;

	if (e->node == EX_COLUMN)
		to[e->u.col] = 1;
	return false;
}

static struct err *
note_columns(struct expr **e, void *arg)
{
	sql_expr_any(*e, note_column, arg);
	return NULL;
}

static struct err *
close_gaps(struct sql_bind *b, struct sql_query *q)
{
	uint32_t *to = NEW_N(b->arena, uint32_t, q->width + 1), width = 0;

	TRY(visit(q, note_columns, to));
	for (uint32_t i = 0; i < q->n_rels; i++) {
		struct sql_rel *r = q->rels[i];
		uint32_t n = 0;

		for (uint32_t k = 0; k < r->n_used; k++) {
			struct sql_rel_col *c = &r->cols[r->used[k]];

			if (to[c->pos - 1])
				r->used[n++] = r->used[k];
			else
				c->pos = 0;
		}
		r->n_used = n;
	}
	for (uint32_t i = 0; i < q->width; i++)
		if (to[i])
			to[i] = width++;
	q->width = width;
	return move_all(b, q, to);
}

/* ---- conditions ---- */

struct conditions {
	struct expr **items;
	uint32_t n, cap;
};

static void
add_condition(struct sql_bind *b, struct conditions *c, struct expr *e)
{
	c->items =
	    arena_more(b->arena, c->items, c->n, &c->cap, sizeof *c->items);
	c->items[c->n++] = e;
}

static void
split(struct sql_bind *b, struct conditions *c, struct expr *e)
{
	if (e->node != EX_AND) {
		add_condition(b, c, e);
		return;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		split(b, c, e->args[i]);
}

static struct expr *
all_of(struct sql_bind *b, const struct conditions *c)
{
	if (c->n < 2)
		return c->n ? c->items[0] : NULL;
	return ex_op(b->arena, EX_AND, EX_BOOL, c->items, c->n);
}

static bool
is_elsewhere(const struct expr *e, void *arg)
{
	const struct rewriting *tell = arg;

	return e->node == EX_COLUMN && !tell->told[e->u.col];
}

/* What q asks of r's rows alone, the query behind r asks from now on. */
static struct err *
hand_down(struct sql_bind *b, struct sql_query *q, struct sql_rel *r)
{
	struct rewriting tell = told_by(b, q, r);
	struct conditions all = {0}, kept = {0}, given = {0};

	split(b, &all, q->where);
	for (uint32_t i = 0; i < all.n; i++) {
		struct expr *e = all.items[i];
		bool fits = !sql_expr_any(e, is_elsewhere, &tell);

		if (fits)
			TRY(rewrite(&e, &tell));
		if (fits && !sql_expr_volatile(e))
			add_condition(b, &given, e);
		else
			add_condition(b, &kept, all.items[i]);
	}
	if (!given.n)
		return NULL;
	q->where = all_of(b, &kept);
	r->query->where = both(b, r->query->where, all_of(b, &given));
	return NULL;
}

static struct err *
hand_down_all(struct sql_bind *b, struct sql_query *q, struct sql_join_node *j)
{
	struct sql_query *sub;

	if (j->kind != SQL_FROM_REL) {
		TRY(hand_down_all(b, q, j->left));
		return j->kind == SQL_FROM_INNER ? hand_down_all(b, q, j->right)
						 : NULL;
	}
	if (!q->where || !is_open(j->rel) || !is_plain(j->rel->query))
		return NULL;
	sub = j->rel->query;
	TRY(hand_down(b, q, j->rel));
	return hand_down_all(b, sub, sub->from);
}

struct err *
sql_pull_up(struct sql_bind *b, struct sql_query *q)
{
	struct sql_rel **rels = q->rels;

	if (!q->from)
		return NULL;
	TRY(merge_all(b, q, q->from));
	TRY(hand_down_all(b, q, q->from));
	return q->rels == rels ? NULL : close_gaps(b, q);
}
