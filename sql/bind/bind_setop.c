/* Binds UNION, INTERSECT and EXCEPT.
 *
 * A chain of operations leans to the left and may be very long. It is bound by
 * a loop, and consecutive unions become one operation with many branches. */
#include "sql/bind/bind_int.h"
#include "sql/bind/collate.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/equality.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/value.h"
#include "sql/routine/domains.h"

static const char *
name_of(enum sql_select_kind kind)
{
	return kind == SQL_SELECT_UNION       ? "UNION"
	       : kind == SQL_SELECT_INTERSECT ? "INTERSECT"
					      : "EXCEPT";
}

static bool
is_setop(const struct sql_select *s)
{
	return s->kind != SQL_SELECT_PLAIN && s->kind != SQL_SELECT_VALUES;
}

static struct err *
bind_branch(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, const char *restriction, struct sql_query **out)
{
	struct sql_restriction here = {b->nest.restriction, restriction};
	struct err *e;

	if (s->n_locking)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed with UNION/INTERSECT/EXCEPT",
		    sql_lock_name(s->locking[0].strength));
	if (restriction)
		b->nest.restriction = &here;
	b->keep_unknown = true;
	e = sql_bind_select(b, outer, s, out);
	b->nest.restriction = here.up;
	return e;
}

/* Returns why a recursive reference may not stand on that side, or NULL. */
static const char *
restriction_of(const struct sql_select *s, bool right)
{
	if (s->kind == SQL_SELECT_INTERSECT && s->all)
		return "within INTERSECT";
	if (s->kind == SQL_SELECT_EXCEPT && (right || s->all))
		return "within EXCEPT";
	return NULL;
}

/* ---- column types ---- */

/* Gives the columns of a branch their final types. A cast stands above the
 * branch, so that it follows the branch's own DISTINCT and ORDER BY. */
static struct err *
cast_branch(
    struct sql_bind *b, const struct sql_query *q, struct sql_query **branch)
{
	bool wrapped = sql_query_is_simple(*branch);

	for (uint32_t i = 0; i < q->n_outs; i++) {
		struct expr **e = &(*branch)->outs[i].expr;

		if ((*e)->type == EX_UNKNOWN)
			TRY(sql_coerce(
			    b, *e, q->outs[i].expr->type, -1, EX_IMPLICIT, e));
	}
	for (uint32_t i = 0; i < q->n_outs; i++) {
		uint32_t type = q->outs[i].expr->type;
		uint32_t array = sql_shared_array(&q->outs[i].expr, 1);
		bool converts =
		    array && array != sql_array_below(b->env->catalog,
					  (*branch)->outs[i].expr->domain);

		if ((*branch)->outs[i].expr->type == type && !converts)
			continue;
		if (!wrapped)
			TRY(sql_wrap_query(b, branch));
		wrapped = true;
		TRY(sql_coerce(b, (*branch)->outs[i].expr, type, -1,
		    EX_IMPLICIT, &(*branch)->outs[i].expr));
		if (converts)
			TRY(sql_to_domain_array(
			    b, array, &(*branch)->outs[i].expr));
	}
	return NULL;
}

static struct err *
common_column(struct sql_bind *b, struct sql_query *q,
    struct sql_query *const sides[2], uint32_t i)
{
	const struct expr *x = sides[0]->outs[i].expr,
			  *y = sides[1]->outs[i].expr;
	struct expr *pair[2] = {sides[0]->outs[i].expr, sides[1]->outs[i].expr};
	uint32_t types[2] = {x->type, y->type}, type;
	struct err *e = ex_common_type_by(b->arena, sql_user_casts(b->env),
	    types, 2, name_of(q->kind), &type);
	struct sql_out *o = &q->outs[i];

	if (e)
		return err_at(e, sql_leftmost(y));
	sql_domain_operands(b, pair, 2);
	o->name = sides[0]->outs[i].name;
	o->position = sql_leftmost(x);
	o->expr = ex_column(b->arena, i, type,
	    x->type == y->type ? sql_common_typmod(b, pair, 2) : -1);
	o->expr->position = x->type == type ? o->position : sql_leftmost(y);
	o->expr->shape = x->shape ? x->shape : y->shape;
	o->expr->domain = sql_common_domain(b, x->domain, y->domain);
	if (!o->expr->domain)
		o->expr->domain = sql_leading_array(b, pair, 2, type);
	TRY(sql_union_collation(b, pair, 2,
	    q->kind != SQL_SELECT_UNION || !q->setop->all, o->expr));
	if ((q->kind == SQL_SELECT_UNION && q->setop->all) ||
	    sql_can_sort(type))
		return NULL;
	return err_at(ERR(b->arena, ERRCODE_UNDEFINED_FUNCTION,
			  "could not identify an equality operator for type %s",
			  ex_type_format(b->arena, type, -1)),
	    o->expr->position);
}

static void
add_branch(struct sql_bind *b, struct sql_setop *op, struct sql_query *branch)
{
	op->branches = arena_more(
	    b->arena, op->branches, op->n, &op->cap, sizeof *op->branches);
	op->branches[op->n++] = branch;
}

/* Whether the branches of `left` can be branches of q itself. */
static bool
continues(const struct sql_query *q, const struct sql_query *left)
{
	return q->kind == SQL_SELECT_UNION && left->kind == SQL_SELECT_UNION &&
	       (left->setop->all || !q->setop->all) && !left->n_sort &&
	       !left->limit && !left->offset && !left->setop->recursion &&
	       !q->setop->recursion;
}

/* Makes q the operation s of two bound queries. */
static struct err *
combine(struct sql_bind *b, const struct sql_select *s,
    struct sql_query *sides[2], struct sql_query *q)
{
	struct sql_setop *op = q->setop;
	uint32_t n = sides[0]->n_visible;

	q->kind = s->kind;
	op->all = s->all;
	q->distinct = s->kind == SQL_SELECT_UNION && !s->all && !op->recursion;
	if (n != sides[1]->n_visible)
		return err_at(
		    ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			"each %s query must have the same number of columns",
			name_of(s->kind)),
		    sides[1]->n_visible ? sql_leftmost(sides[1]->outs[0].expr)
					: 0);
	q->n_outs = q->n_visible = q->width = n;
	q->outs = NEW_N(b->arena, struct sql_out, n + 1);
	for (uint32_t i = 0; i < n; i++)
		TRY(common_column(b, q, sides, i));
	TRY(cast_branch(b, q, &sides[0]));
	TRY(cast_branch(b, q, &sides[1]));
	if (continues(q, sides[0])) {
		op->branches = sides[0]->setop->branches;
		op->n = sides[0]->setop->n;
		op->cap = sides[0]->setop->cap;
	} else {
		add_branch(b, op, sides[0]);
	}
	add_branch(b, op, sides[1]);
	return arena_check(b->arena);
}

/* ---- chains ---- */

/* An operation without clauses of its own. */
static bool
is_bare(const struct sql_select *s)
{
	return is_setop(s) && !s->with && !s->order.n && !s->limit &&
	       !s->offset && !s->n_locking;
}

static struct err *
bind_chain(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q)
{
	struct link {
		const struct sql_select *op;
		const char *restriction; /* by the operations above */
	} *chain = NULL;
	const char *restriction = NULL;
	struct sql_query *sides[2];
	uint32_t n = 0, cap = 0;

	do {
		chain = arena_more(b->arena, chain, n, &cap, sizeof *chain);
		chain[n++] = (struct link){s, restriction};
		if (restriction_of(s, false))
			restriction = restriction_of(s, false);
		s = s->left;
	} while (is_bare(s));
	TRY(bind_branch(b, outer, s, restriction, &sides[0]));
	while (n-- > 0) {
		struct sql_query *made =
		    n ? NEW(b->arena, struct sql_query) : q;

		s = chain[n].op;
		restriction = restriction_of(s, true);
		TRY(bind_branch(b, outer, s->right,
		    restriction ? restriction : chain[n].restriction,
		    &sides[1]));
		made->setop = NEW(b->arena, struct sql_setop);
		TRY(combine(b, s, sides, made));
		sides[0] = made;
		if (n)
			TRY(sql_key_query(b, &sides[0]));
	}
	return NULL;
}

struct err *
sql_bind_setop(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_query *q)
{
	struct sql_scope scope = {.outer = outer, .query = q};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = "ORDER BY"};
	struct sql_bound_cte *cte = b->nest.recursing;
	struct sql_query *terms[2];

	b->nest.recursing = NULL;
	if (!cte) {
		TRY(sql_bind_locking(b, s, q));
		TRY(bind_chain(b, outer, s, q));
		return sql_bind_tail(&c, s, q);
	}
	TRY(sql_bind_terms(b, outer, s, cte, terms));
	TRY(sql_bind_locking(b, s, q));
	q->setop = NEW(b->arena, struct sql_setop);
	q->setop->recursion = cte->working ? cte : NULL;
	TRY(combine(b, s, terms, q));
	return sql_bind_tail(&c, s, q);
}
