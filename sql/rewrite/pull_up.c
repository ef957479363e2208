/* Rewrites the queries of a bound statement, inner ones first.
 *
 * A WITH query with one reference becomes a subquery of FROM. A subquery that
 * only selects rows and computes from them is merged into the query around it,
 * as in PostgreSQL, so that its tables take part in join planning and in FOR
 * UPDATE. The planner pushes conditions into the subqueries that remain. */
#include "expr/op.h"
#include "sql/bind/bind_int.h"
#include "sql/rewrite/having.h"
#include "sql/rewrite/join_removal.h"
#include "sql/rewrite/leakproof.h"
#include "sql/rewrite/operands.h"
#include "sql/rewrite/replace.h"

static struct err *close_gaps(struct sql_bind *b, struct sql_query *q);

struct expr *
sql_both(struct arena *a, struct expr *x, struct expr *y)
{
	const struct expr *const parts[2] = {x, y};
	struct expr **args;
	uint32_t n = 0;

	if (!x || !y)
		return x ? x : y;
	args = NEW_N(a, struct expr *, x->n_args + y->n_args + 2);
	for (int i = 0; i < 2; i++) {
		if (parts[i]->node != EX_AND)
			args[n++] = i ? y : x;
		for (uint32_t k = 0;
		     parts[i]->node == EX_AND && k < parts[i]->n_args; k++)
			args[n++] = parts[i]->args[k];
	}
	return ex_op(a, EX_AND, EX_BOOL, args, n);
}

static struct err *
substitute_column(struct expr *e, void *arg, struct expr **out)
{
	struct expr *const *with = *(struct expr *const **)arg;

	*out = e->node == EX_COLUMN ? with[e->u.col] : NULL;
	return NULL;
}

struct expr *
sql_substitute(struct arena *a, struct expr *e, struct expr *const *with)
{
	struct sql_rewrite how = {.before = substitute_column, .arg = &with};

	return sql_rewritten(a, e, &how);
}

/* ---- every expression over the base row ---- */

static struct err *
visit_joins(struct sql_join_node *j, sql_expr_visitor *fn, void *arg)
{
	struct sql_rel *r = j->rel;

	if (j->kind != SQL_FROM_REL) {
		TRY(visit_joins(j->left, fn, arg));
		TRY(visit_joins(j->right, fn, arg));
		return j->on ? fn(&j->on, arg) : NULL;
	}
	if (r->security)
		TRY(fn(&r->security, arg));
	for (uint32_t i = 0; i < r->n_calls; i++)
		TRY(fn(&r->calls[i].call, arg));
	for (uint32_t i = 0; r->lateral && i < r->lateral->n_captures; i++)
		TRY(fn(&r->lateral->captures[i].expr, arg));
	return NULL;
}

static struct err *
visit(struct sql_query *q, sql_expr_visitor *fn, void *arg)
{
	TRY(visit_joins(q->from, fn, arg));
	if (q->where)
		TRY(fn(&q->where, arg));
	return sql_visit_select(q, fn, arg);
}

/* ---- columns that move, or become another expression ---- */

struct rewriting {
	struct arena *arena;
	/* By position in the base row; one of the two is set. */
	const uint32_t *to;
	struct expr *const *with;
};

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
rewrite(struct expr **e, void *arg)
{
	struct rewriting *r = arg;
	struct sql_rewrite how = {.before = move_column, .arg = r};

	if (r->to)
		return sql_expr_rewrite(r->arena, *e, &how, e);
	*e = sql_substitute(r->arena, *e, r->with);
	return NULL;
}

/* Gives the base row another layout. */
static struct err *
move_all(struct sql_bind *b, struct sql_query *q, const uint32_t *to)
{
	struct rewriting r = {.arena = b->arena, .to = to};

	for (uint32_t i = 0; i < q->n_rels; i++) {
		struct sql_rel *rel = q->rels[i];

		for (uint32_t k = 0; k < rel->n_used; k++) {
			struct sql_rel_col *c = &rel->cols[rel->used[k]];

			c->pos = to[c->pos - 1] + 1;
		}
		if (rel->mark.pos)
			rel->mark.pos = to[rel->mark.pos - 1] + 1;
	}
	return visit(q, rewrite, &r);
}

struct err *
sql_absorb_query(struct sql_bind *b, struct sql_query *q, struct sql_query *sub)
{
	uint32_t *behind = NEW_N(b->arena, uint32_t, sub->width + 1);

	for (uint32_t i = 0; i < sub->width; i++)
		behind[i] = q->width + i;
	TRY(move_all(b, sub, behind));
	q->width += sub->width;
	sub->absorbed = true;
	for (uint32_t i = 0; i < sub->n_rels; i++)
		sql_rel_append(b, q, sub->rels[i]);
	return NULL;
}

/* ---- merging a subquery into the query around it ---- */

/* The most nodes of an expression that replaces a column. It is copied to each
 * mention of the column, at each level of subqueries. */
#define SUBSTITUTED_MAX 64

static bool
is_too_many(const struct expr *e, void *arg)
{
	uint32_t *n = arg;

	(void)e;
	return ++*n > SUBSTITUTED_MAX;
}

bool
sql_may_substitute(const struct expr *e)
{
	uint32_t n = 0;

	return !sql_expr_any(e, is_too_many, &n) && !sql_expr_volatile(e);
}

bool
sql_query_is_simple(const struct sql_query *q)
{
	return q->kind == SQL_SELECT_PLAIN && sql_select_is_projection(q) &&
	       !q->limit && !q->offset && !q->distinct && !q->n_sort &&
	       !q->locking && !q->barrier;
}

/* Where a subquery stands in the tree of joins. */
struct place {
	struct expr **condition; /* takes its WHERE; NULL: nothing can */
	bool nullable;           /* an outer join may set its columns to NULL */
};

/* Whether other references have the same query, so that it must not change. */
static bool
is_shared(const struct sql_rel *r)
{
	return r->with && r->with->n_refs > 1;
}

static bool
may_merge(const struct sql_query *q, const struct sql_rel *r, struct place at)
{
	const struct sql_query *sub = r->query;

	if (r->kind != SQL_REL_QUERY || is_shared(r) || r->mark.pos ||
	    r->security || !sub->from || !sql_query_is_simple(sub) ||
	    q->n_rels + sub->n_rels > SQL_RELS_MAX)
		return false;
	if (sub->where && (!at.condition || sql_expr_volatile(sub->where)))
		return false;
	for (uint32_t i = 0; i < sub->n_visible; i++) {
		const struct expr *e = sub->outs[i].expr;

		if (!sql_may_substitute(e) ||
		    (at.nullable && r->cols[i].pos && e->node != EX_COLUMN))
			return false;
	}
	return true;
}

/* Returns e with the outer expressions in place of x's slots. x may be NULL. */
static struct expr *
without_slots(struct arena *a, const struct sql_boundary *x, struct expr *e)
{
	struct expr **args;

	if (!x)
		return e;
	args = NEW_N(a, struct expr *, x->n_captures);
	for (uint32_t i = 0; i < x->n_captures; i++)
		args[i] = x->captures[i].expr;
	return sql_fill_slots(a, x, args, e);
}

static struct err *
merge(struct sql_bind *b, struct sql_query *q, struct sql_join_node *leaf,
    struct place at)
{
	const struct sql_rel *r = leaf->rel;
	struct sql_query *sub = r->query;
	struct expr **with =
	    NEW_N(b->arena, struct expr *, q->width + sub->width + 1);
	struct rewriting substitution = {.arena = b->arena, .with = with};
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i] != r)
			q->rels[n++] = q->rels[i];
	q->n_rels = n;
	TRY(sql_absorb_query(b, q, sub));
	for (uint32_t i = 0; i < r->n_used; i++) {
		const struct sql_rel_col *c = &r->cols[r->used[i]];

		with[c->pos - 1] =
		    without_slots(b->arena, r->lateral, sub->outs[c->id].expr);
	}
	TRY(visit(q, rewrite, &substitution));
	if (sub->where)
		*at.condition = sql_both(b->arena,
		    without_slots(b->arena, r->lateral, sub->where),
		    *at.condition);
	*leaf = *sub->from;
	return NULL;
}

/* Whether a side of a join is a call that gives one constant tsquery. */
static bool
is_text_query(const struct sql_join_node *j)
{
	const struct sql_rel *r = j->rel;
	const struct expr *e;

	if (j->kind != SQL_FROM_REL || r->kind != SQL_REL_FUNCTION ||
	    r->n_calls != 1 || r->n_cols != 1 || r->mark.pos)
		return false;
	e = r->calls[0].call;
	return e->type == EX_TSQUERY &&
	       (e->node != EX_CALL || !e->u.func->set) &&
	       sql_may_substitute(e) && !sql_expr_has(e, EX_COLUMN);
}

/* Whether a side of a join is (SELECT constants), as a list of a report's
 * parameters is. The keys of an open table treat constants differently. */
static bool
is_constant_row(const struct sql_bind *b, const struct sql_query *q,
    const struct sql_join_node *j)
{
	const struct sql_rel *r = j->rel;

	if (j->kind != SQL_FROM_REL || r->kind != SQL_REL_QUERY ||
	    r->query->from || r->query->where || r->mark.pos || r->security ||
	    !sql_query_is_simple(r->query) || !q->n_visible ||
	    sql_query_locks(q) || b->effects || b->calls_routines ||
	    b->nest.found.n_searches)
		return false;
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lateral ||
		    (q->rels[i]->table && q->rels[i]->table->open))
			return false;
	for (uint32_t i = 0; i < r->n_cols; i++)
		if (!sql_may_substitute(r->query->outs[i].expr) ||
		    sql_has_subquery(r->query->outs[i].expr))
			return false;
	return true;
}

static struct err *note_columns(struct expr **e, void *arg);

/* Counts, for each column of the base row, the conditions that read it. The
 * query around q may add conditions on the outputs later. */
static const uint32_t *
tested_columns(struct sql_bind *b, struct sql_query *q)
{
	bool outermost = q == b->nest.queries[b->nest.n_queries - 1];
	uint32_t *tested = NEW_N(b->arena, uint32_t, q->width + 1);

	if (!outermost && !q->limit && !(q->grouped && !q->n_groups))
		ASSERT(!sql_visit_select(q, note_columns, tested));
	ASSERT(!visit_joins(q->from, note_columns, tested));
	ASSERT(!q->where || !note_columns(&q->where, tested));
	return tested;
}

/* Whether the right side of j is LATERAL (SELECT expressions), so that the join
 * only computes values for each left row. In a condition they would be
 * computed for more rows, so there they must be unable to fail. */
static bool
only_computes(
    struct sql_bind *b, struct sql_query *q, const struct sql_join_node *j)
{
	const struct sql_rel *r = j->right->rel;
	const uint32_t *tested;
	bool always = !j->on || (j->on->node == EX_CONST &&
				    !j->on->u.con.null && j->on->u.con.u.b);

	if (j->kind != SQL_FROM_INNER && !(j->kind == SQL_FROM_LEFT && always))
		return false;
	if (j->right->kind != SQL_FROM_REL || !r->lateral ||
	    r->lateral->needed || r->mark.pos || r->query->from ||
	    r->query->where || !sql_query_is_simple(r->query) ||
	    b->calls_routines || b->nest.found.n_searches)
		return false;
	tested = tested_columns(b, q);
	for (uint32_t i = 0; i < r->n_cols; i++) {
		const struct expr *e =
		    without_slots(b->arena, r->lateral, r->query->outs[i].expr);

		if (!sql_may_substitute(e) ||
		    (r->cols[i].pos && tested[r->cols[i].pos - 1] &&
			!sql_is_leakproof(e)))
			return false;
	}
	return true;
}

/* Turns FROM t, to_tsquery(...) q into a scan of t, so that an index serves it.
 * The same removes a row of constants, and a join that only computes. */
static struct err *
inline_values(struct sql_bind *b, struct sql_query *q, struct sql_join_node *j,
    struct expr **condition)
{
	bool right = is_text_query(j->right) ||
		     is_constant_row(b, q, j->right) || only_computes(b, q, j);
	const struct sql_rel *r = right ? j->right->rel : j->left->rel;
	struct expr **with = NEW_N(b->arena, struct expr *, q->width + 1);
	struct rewriting substitution = {.arena = b->arena, .with = with};
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i] != r)
			q->rels[n++] = q->rels[i];
	q->n_rels = n;
	for (uint32_t i = 0; i < r->n_cols; i++)
		if (r->cols[i].pos)
			with[r->cols[i].pos - 1] =
			    r->query ? without_slots(b->arena, r->lateral,
					   r->query->outs[i].expr)
				     : r->calls[0].call;
	*condition = sql_both(b->arena, j->on, *condition);
	*j = right ? *j->left : *j->right;
	TRY(visit(q, rewrite, &substitution));
	return close_gaps(b, q);
}

static bool
has_rel(const struct sql_join_node *j, const struct sql_rel *r)
{
	return j->kind == SQL_FROM_REL
		   ? j->rel == r
		   : has_rel(j->left, r) || has_rel(j->right, r);
}

/* Whether the right side of j is a LATERAL subquery over one table that reads
 * only columns of the left side. As a join it may see other rows, so all
 * conditions must be unable to fail. */
static bool
is_lateral_scan(const struct sql_bind *b, const struct sql_query *q,
    const struct sql_join_node *j, struct place at)
{
	const struct sql_rel *r = j->right->rel, *from;
	const struct sql_rel_col *col;

	if (j->right->kind != SQL_FROM_REL || !r->lateral ||
	    r->lateral->needed || !may_merge(q, r, at) ||
	    r->query->n_rels != 1 || r->query->rels[0]->kind != SQL_REL_TABLE ||
	    r->query->rels[0]->table->open || b->nest.found.n_searches)
		return false;
	for (uint32_t i = 0; i < r->lateral->n_captures; i++) {
		const struct expr *e = r->lateral->captures[i].expr;

		if (e->node != EX_COLUMN ||
		    !sql_query_column(q, e->u.col, &from, &col) ||
		    !has_rel(j->left, from))
			return false;
	}
	return (!r->query->where || sql_is_leakproof(without_slots(b->arena,
					r->lateral, r->query->where))) &&
	       (!j->on || sql_is_leakproof(j->on)) &&
	       (!q->where || sql_is_leakproof(q->where));
}

/* Whether such a subquery only selects rows, with outputs that cannot fail. */
static bool
is_plain_join(const struct sql_bind *b, const struct sql_query *q,
    const struct sql_join_node *j, struct place at)
{
	const struct sql_rel *r = j->right->rel;

	if (!is_lateral_scan(b, q, j, at) || !r->query->where)
		return false;
	for (uint32_t i = 0; i < r->n_used; i++)
		if (!sql_is_leakproof(without_slots(b->arena, r->lateral,
			r->query->outs[r->cols[r->used[i]].id].expr)))
			return false;
	return true;
}

/* Returns a table column among the outputs of the subquery r that a conjunct of
 * `condition` compares for equality, or NULL. */
static struct expr *
join_column(struct arena *a, const struct sql_rel *r, struct expr *condition)
{
	struct sql_operands all = {0};

	if (condition)
		all = sql_operands_of(a, condition, EX_AND);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct expr *e = all.items[i];
		const struct ex_op *op = e->node == EX_CALL && e->n_args == 2
					     ? ex_op_of(e->u.func)
					     : NULL;

		if (!op || !e->u.func->strict || strcmp(op->name, "=") != 0)
			continue;
		for (uint32_t k = 0; k < 2 * r->n_cols; k++) {
			const struct expr *side = e->args[k % 2];
			struct expr *out = r->query->outs[k / 2].expr;

			if (side->node == EX_COLUMN && out->node == EX_COLUMN &&
			    side->u.col + 1 == r->cols[k / 2].pos)
				return out;
		}
	}
	return NULL;
}

/* Returns CASE WHEN column IS NOT NULL THEN e END. */
static struct expr *
if_joined(struct arena *a, struct expr *column, struct expr *e)
{
	struct expr **args = NEW_N(a, struct expr *, 3), *x;

	args[2] = column;
	args[0] = ex_op(a, EX_IS_NOT_NULL, EX_BOOL, args + 2, 1);
	args[1] = e;
	x = ex_op(a, EX_CASE, e->type, args, 2);
	x->typmod = e->typmod;
	x->domain = e->domain;
	x->shape = e->shape;
	x->collation = e->collation;
	return x;
}

/* Prepares the merging of a LATERAL subquery that reads the left side only in
 * its outputs. It would otherwise scan its table once for each left row. The
 * outputs are computed after the join, so no condition may read them. Under a
 * left join, the compared column tells whether the table had a row. */
static bool
defer_outputs(struct sql_bind *b, struct sql_query *q,
    const struct sql_join_node *j, struct place at)
{
	const struct sql_rel *r = j->right->rel;
	const uint32_t *tested;
	struct expr *column;

	if ((j->kind != SQL_FROM_INNER && j->kind != SQL_FROM_LEFT) ||
	    b->calls_routines ||
	    !is_lateral_scan(b, q, j, (struct place){at.condition, false}) ||
	    (r->query->where && sql_reads_slots(r->lateral, r->query->where)))
		return false;
	column = join_column(b->arena, r,
	    at.nullable ? j->on : sql_both(b->arena, j->on, q->where));
	tested = tested_columns(b, q);
	for (uint32_t i = 0; column && i < r->n_cols; i++)
		if (r->cols[i].pos && tested[r->cols[i].pos - 1] &&
		    r->query->outs[i].expr->node != EX_COLUMN)
			return false;
	for (uint32_t i = 0; column && at.nullable && i < r->n_cols; i++) {
		struct expr **e = &r->query->outs[i].expr;

		if ((*e)->node != EX_COLUMN)
			*e = if_joined(b->arena, column, *e);
	}
	return column != NULL;
}

static struct err *
merge_all(struct sql_bind *b, struct sql_query *q, struct sql_join_node *j,
    struct place at)
{
	struct place left = at, right = at;

	if (j->kind == SQL_FROM_REL)
		return !j->rel->lateral && may_merge(q, j->rel, at)
			   ? merge(b, q, j, at)
			   : NULL;
	if (j->kind == SQL_FROM_INNER && at.condition && !at.nullable &&
	    (is_text_query(j->left) || is_text_query(j->right) ||
		is_constant_row(b, q, j->left) ||
		is_constant_row(b, q, j->right))) {
		TRY(inline_values(b, q, j, at.condition));
		return merge_all(b, q, j, at);
	}
	if (j->kind == SQL_FROM_FULL)
		left = right = (struct place){NULL, true};
	else if (j->kind != SQL_FROM_INNER)
		right = (struct place){&j->on, true};
	else if (!at.condition)
		left.condition = right.condition = &j->on;
	TRY(merge_all(b, q, j->left, left));
	if (at.condition == &q->where && !sql_query_locks(q)) {
		if (only_computes(b, q, j))
			return inline_values(b, q, j, at.condition);
		if (is_plain_join(b, q, j, right) ||
		    defer_outputs(b, q, j, right))
			return merge(b, q, j->right, right);
	}
	return merge_all(b, q, j->right, right);
}

/* ---- columns that nothing refers to any more ---- */

static bool
note_column(const struct expr *e, void *arg)
{
	uint32_t *to = arg;

	if (e->node == EX_COLUMN)
		to[e->u.col]++;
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
		if (r->mark.pos && !to[r->mark.pos - 1])
			r->mark.pos = 0;
	}
	for (uint32_t i = 0; i < q->width; i++)
		if (to[i])
			to[i] = width++;
	q->width = width;
	return move_all(b, q, to);
}

static struct err *
remove_unused_joins(struct sql_bind *b, struct sql_query *q)
{
	uint32_t *uses = NEW_N(b->arena, uint32_t, q->width + 1);

	do {
		memset(uses, 0, q->width * sizeof *uses);
		TRY(visit(q, note_columns, uses));
	} while (sql_remove_join(b, q, uses));
	return NULL;
}

/* ---- the statement ---- */

/* In a chain of WITH queries the references multiply, so their product is
 * limited. */
#define INLINED_MAX 256u

static bool
inlines_each_reference(
    const struct sql_bind *b, const struct sql_bound_cte *cte)
{
	uint64_t copies = 1;

	if (!cte->ast->not_materialized || b->nest.found.n_searches)
		return false;
	for (uint32_t i = 0; i <= cte->number && copies <= INLINED_MAX; i++) {
		const struct sql_bound_cte *earlier = b->nest.found.ctes[i];

		if (earlier->ast->not_materialized && earlier->n_refs)
			copies *= earlier->n_refs;
	}
	return copies <= INLINED_MAX;
}

/* A WITH query keeps its rows if it has effects, and by default if it has
 * several references. */
static void
inline_cte(const struct sql_bind *b, struct sql_rel *r)
{
	const struct sql_bound_cte *cte = r->with;

	if (r->kind != SQL_REL_CTE ||
	    (is_shared(r) && !inlines_each_reference(b, cte)) || cte->change ||
	    cte->working || cte->ast->materialized ||
	    cte->boundary->volatile_ || sql_query_locks(cte->query))
		return;
	r->kind = SQL_REL_QUERY;
	r->query = cte->query;
}

/* See sql/routine/inline_set.h. */
static void
inline_function(struct sql_rel *r)
{
	if (r->kind != SQL_REL_FUNCTION || !r->query)
		return;
	r->kind = SQL_REL_QUERY;
	r->n_calls = 0;
}

struct err *
sql_query_bound(struct sql_bind *b, struct sql_query *q)
{
	struct sql_nesting *n = &b->nest;

	n->queries = arena_more(b->arena, n->queries, n->n_queries,
	    &n->queries_cap, sizeof *n->queries);
	n->queries[n->n_queries++] = q;
	return NULL;
}

static struct err *
rewrite_query(struct sql_bind *b, struct sql_query *q)
{
	struct sql_rel **rels = q->rels;

	if (!q->from)
		return NULL;
	for (uint32_t i = 0; i < q->n_rels; i++) {
		inline_cte(b, q->rels[i]);
		inline_function(q->rels[i]);
	}
	/* Before merging, which may copy one subquery to several places. */
	if (!sql_query_locks(q))
		TRY(sql_make_semi_joins(b, q));
	TRY(merge_all(b, q, q->from, (struct place){.condition = &q->where}));
	sql_move_having(b->arena, q);
	if (q->n_rels > 1)
		TRY(remove_unused_joins(b, q));
	return q->rels == rels ? NULL : close_gaps(b, q);
}

/* Replaces the outputs of a subquery that nothing reads by NULL, so that they
 * are neither computed nor read from its tables. */
static struct err *
drop_unused_outputs(struct sql_bind *b, const struct sql_rel *r)
{
	struct sql_query *q = r->query;
	bool dropped = false;

	if (r->kind != SQL_REL_QUERY || is_shared(r) ||
	    q->kind != SQL_SELECT_PLAIN || q->distinct || q->returns_sets ||
	    sql_query_locks(q) || b->nest.found.n_searches)
		return NULL;
	for (uint32_t i = 0; i < r->n_cols; i++) {
		uint32_t id = r->cols[i].id;
		struct expr **e = &q->outs[id].expr;

		if (r->cols[i].pos || sql_sorts_by(q->sort, q->n_sort, id) ||
		    sql_expr_volatile(*e) ||
		    sql_expr_any(*e, sql_is_volatile_subquery, NULL))
			continue;
		*e = ex_const(b->arena, val_null((*e)->type));
		dropped = true;
	}
	if (dropped && q->n_rels > 1)
		TRY(remove_unused_joins(b, q));
	return dropped && q->from ? close_gaps(b, q) : NULL;
}

/* The same, and also in the branches if the subquery is a UNION ALL. */
static struct err *
narrow_subquery(struct sql_bind *b, const struct sql_rel *r)
{
	const struct sql_query *q = r->query;
	struct sql_rel branch;

	if (r->kind != SQL_REL_QUERY || q->kind != SQL_SELECT_UNION ||
	    q->distinct || q->n_sort || q->setop->recursion || is_shared(r))
		return drop_unused_outputs(b, r);
	branch = *r;
	for (uint32_t i = 0; i < q->setop->n; i++) {
		branch.query = q->setop->branches[i];
		TRY(drop_unused_outputs(b, &branch));
	}
	return NULL;
}

/* The same for the plain columns of a WITH query that is shared or stored. */
static struct err *
drop_unused_columns(struct sql_bind *b, const struct sql_bound_cte *cte)
{
	struct sql_rel all = {
	    .kind = SQL_REL_QUERY, .query = cte->query, .n_cols = cte->n_cols};
	uint32_t n_refs = 0;

	if (cte->change || cte->working ||
	    (cte->n_refs < 2 && !cte->ast->materialized))
		return NULL;
	all.cols = NEW_N(b->arena, struct sql_rel_col, cte->n_cols + 1);
	for (uint32_t i = 0; i < cte->n_cols; i++) {
		all.cols[i].id = i;
		all.cols[i].pos = cte->query->outs[i].expr->node != EX_COLUMN;
	}
	for (uint32_t i = 0; i < b->nest.n_queries; i++) {
		const struct sql_query *q = b->nest.queries[i];

		for (uint32_t k = 0; !q->absorbed && k < q->n_rels; k++) {
			const struct sql_rel *r = q->rels[k];

			if (r->with != cte)
				continue;
			n_refs++;
			for (uint32_t c = 0; c < r->n_used; c++)
				all.cols[r->used[c]].pos = 1;
		}
	}
	return n_refs == cte->n_refs ? drop_unused_outputs(b, &all) : NULL;
}

/* Without HAVING, a group exists exactly if a row does. */
static void
ungroup_exists(struct sql_bind *b, const struct sql_sub *sub)
{
	struct sql_query *q = sub->query;

	if (sub->kind != SQL_SUB_EXISTS || !q->n_groups || q->n_sets ||
	    q->having || q->windows || q->returns_sets || q->offset ||
	    q->n_ties || sub->boundary->volatile_ || sql_query_locks(q) ||
	    b->nest.found.n_searches)
		return;
	for (uint32_t i = 0; i < q->n_groups; i++)
		if (sql_expr_returns_set(q->groups[i]))
			return;
	q->grouped = q->distinct = false;
	q->n_groups = q->n_dependent = q->n_aggs = 0;
	q->n_sort = q->n_distinct_on = 0;
	for (uint32_t i = 0; i < q->n_outs; i++)
		q->outs[i].expr =
		    ex_const(b->arena, val_null(q->outs[i].expr->type));
}

struct err *
sql_rewrite_queries(struct sql_bind *b)
{
	for (uint32_t i = 0; i < b->nest.found.n_subs; i++)
		ungroup_exists(b, b->nest.found.subs[i]);
	for (uint32_t i = 0; i < b->nest.n_queries; i++) {
		TRY(rewrite_query(b, b->nest.queries[i]));
		TRY(arena_check(b->arena));
	}
	for (uint32_t i = b->nest.n_queries; i-- > 0;) {
		const struct sql_query *q = b->nest.queries[i];

		for (uint32_t k = 0; !q->absorbed && k < q->n_rels; k++)
			TRY(narrow_subquery(b, q->rels[k]));
	}
	for (uint32_t i = b->nest.found.n_ctes; i-- > 0;)
		TRY(drop_unused_columns(b, b->nest.found.ctes[i]));
	for (uint32_t i = 0; i < b->nest.n_queries; i++)
		if (!b->nest.queries[i]->absorbed)
			sql_lock_places(b, b->nest.queries[i]);
	b->nest.n_queries = 0;
	return NULL;
}
