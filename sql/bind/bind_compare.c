/* Operators and the constructs that are defined by them: row comparisons,
 * IS DISTINCT FROM, NULLIF, BETWEEN, IN, ANY and ALL. */
#include "expr/array/array.h"
#include "expr/set.h"
#include "expr/text/collation.h"
#include "sql/bind/breathe.h"
#include "sql/bind/collate.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/equality.h"
#include "sql/bind/operator.h"
#include "sql/bind/stored.h"
#include "sql/bind/value.h"
#include "sql/routine/callee.h"

/* ---- operators ---- */

bool
sql_is_mixed_column(const struct sql_ectx *c, const struct expr *e)
{
	const struct sql_rel *r;
	const struct sql_rel_col *col;

	return e->node == EX_COLUMN && c->scope && e->u.col < SQL_AGG_COL &&
	       sql_query_column(c->scope->query, e->u.col, &r, &col) &&
	       col->mixed;
}

/* A column of several types is text, and compares with anything as text. */
static struct err *
text_beside(struct sql_ectx *c, const struct expr *column, struct expr **other)
{
	if (!sql_is_mixed_column(c, column) || (*other)->type == EX_UNKNOWN)
		return NULL;
	return sql_coerce(c->b, *other, EX_TEXT, -1, EX_EXPLICIT, other);
}

/* One use of an operator. */
struct use {
	struct sql_op name;
	int position;
	/* It is not part of another construct, so its result may have any type,
	 * and its function may be inlined. */
	bool alone;
	bool user; /* out: it resolved to a user's operator */
};

static struct err *
call_operator(struct sql_ectx *c, struct use *u, const struct sql_operator *op,
    struct expr **args, struct expr **out)
{
	struct sql_bind *b = c->b;

	u->user = op->user != NULL;
	TRY(sql_operator_call(b, op, u->name, args, u->position, out));
	if (!u->user)
		return NULL;
	if (!u->alone && ((*out)->type != EX_BOOL || ex_is_set(*out)))
		return err_at(
		    ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
			"comparison requires %s operator to yield boolean",
			u->name.name),
		    u->position);
	if (ex_is_set(*out) && !c->sets)
		return err_at(
		    ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"set-returning functions are not allowed in %s",
			c->clause),
		    u->position);
	*out = sql_callee_planned(b, *out, u->alone);
	return NULL;
}

/* `left` is NULL for a prefix operator. */
static struct err *
apply(struct sql_ectx *c, struct use *u, struct expr *left, struct expr *right,
    struct expr **out)
{
	struct expr *args[2] = {left, right};
	struct sql_declared types[2] = {0};
	struct sql_operator op;
	struct err *r;

	for (uint32_t i = 0; left && i < 2; i++)
		TRY(text_beside(c, args[i], &args[1 - i]));
	for (uint32_t i = !left; i < 2; i++)
		types[i] = sql_type_of(args[i]);
	r = sql_operator_find(c->b->arena, c->b->env, u->name, types, &op);
	if (r)
		return err_at(r, u->position);
	if (left && !op.user)
		sql_domain_operands(c->b, args, 2);
	return call_operator(c, u, &op, args + !left, out);
}

struct err *
sql_bind_op(struct sql_ectx *c, const struct sql_expr *at, const char *op,
    struct expr *const *given, uint32_t n, struct expr **out)
{
	struct use u = {.name.name = op, .position = at->position};

	ASSERT(n == 1 || n == 2);
	return apply(c, &u, n == 2 ? given[0] : NULL, given[n - 1], out);
}

/* AND or OR of n conditions. */
static struct expr *
joined(struct sql_bind *b, enum ex_node node, struct expr *const *parts,
    uint32_t n, int position)
{
	return n == 1 ? parts[0]
		      : sql_node_of(b, node, EX_BOOL, parts, n, position);
}

static struct expr *
test_of(struct sql_bind *b, enum ex_node node, struct expr *e)
{
	return sql_node_of(b, node, EX_BOOL, &e, 1, e->position);
}

/* ---- rows ---- */

static struct err *
same_width(struct sql_bind *b, const struct expr *x, const struct expr *y,
    int position)
{
	if (x->n_args == y->n_args)
		return NULL;
	return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			  "unequal number of entries in row expressions"),
	    position);
}

/* Each ordering operator with its strict and its inclusive form. */
static const struct ordering {
	const char *strict, *inclusive;
} orderings[] = {{"<", "<="}, {">", ">="}, {"~<~", "~<=~"}, {"~>~", "~>=~"},
    {"*<", "*<="}, {"*>", "*>="}};

static const struct ordering *
ordering_of(const char *op)
{
	for (size_t i = 0; i < sizeof orderings / sizeof *orderings; i++)
		if (strcmp(op, orderings[i].strict) == 0 ||
		    strcmp(op, orderings[i].inclusive) == 0)
			return &orderings[i];
	return NULL;
}

static struct err *
no_row_operator(struct arena *a, const char *op, int position)
{
	return err_at(err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				   "could not determine interpretation of row "
				   "comparison operator %s",
				   op),
			  "Row comparison operators must be associated with "
			  "btree operator families."),
	    position);
}

/* Applies the operator `name` of u's schema to a pair of fields. */
static struct err *
order_fields(struct sql_ectx *c, struct use u, const char *name, struct expr *x,
    struct expr *y, struct expr **out)
{
	u.name.name = name;
	TRY(apply(c, &u, x, y, out));
	return u.user ? no_row_operator(c->b->arena, name, u.position) : NULL;
}

/* (a, rest) < (b, rest') is a <= b AND (a < b OR rest < rest'). The first part
 * lets the planner bound a scan by the leading column. */
static struct err *
order_rows(struct sql_ectx *c, struct use u, struct expr *const *left,
    struct expr *const *right, uint32_t n, struct expr **out)
{
	const char *op = u.name.name;
	const int position = u.position;
	struct sql_shared shared = {0};
	struct sql_bind *b = c->b;

	for (uint32_t i = n; i-- > 0;) {
		struct expr *x = sql_share(b, &shared, left[i]);
		struct expr *y = sql_share(b, &shared, right[i]);
		struct expr *either[2], *both[2];

		if (i + 1 == n) {
			TRY(order_fields(c, u, op, x, y, out));
			continue;
		}
		TRY(order_fields(
		    c, u, ordering_of(op)->strict, x, y, &either[0]));
		TRY(order_fields(
		    c, u, ordering_of(op)->inclusive, x, y, &both[0]));
		either[1] = *out;
		both[1] = joined(b, EX_OR, either, 2, position);
		*out = joined(b, EX_AND, both, 2, position);
	}
	*out = sql_with_shared(b, &shared, *out);
	return NULL;
}

struct err *
sql_compare_rows(struct sql_ectx *c, struct sql_op op, struct expr *const *left,
    struct expr *const *right, uint32_t n, int position, struct expr **out)
{
	struct arena *a = c->b->arena;
	struct expr **parts = NEW_N(a, struct expr *, n + 1);
	struct use u = {op, .position = position};

	if (n == 0)
		return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot compare rows of zero length"),
		    position);
	for (uint32_t i = 0; i < n; i++) {
		TRY(apply(c, &u, left[i], right[i], &parts[i]));
		if (u.user && n > 1)
			return no_row_operator(a, op.name, position);
		if (parts[i]->type != EX_BOOL)
			return err_at(
			    ERR(a, ERRCODE_DATATYPE_MISMATCH,
				"row comparison operator must yield "
				"type boolean, not type %s",
				ex_type_format(a, parts[i]->type, -1)),
			    position);
	}
	if (n == 1 || !strcmp(op.name, "=") || !strcmp(op.name, "<>")) {
		*out = joined(
		    c->b, *op.name == '=' ? EX_AND : EX_OR, parts, n, position);
		return NULL;
	}
	return ordering_of(op.name) ? order_rows(c, u, left, right, n, out)
				    : no_row_operator(a, op.name, position);
}

/* Two ROW(...) are compared field by field. */
static struct err *
apply_to_rows(struct sql_ectx *c, struct use u, struct expr *left,
    struct expr *right, struct expr **out)
{
	if (!left || !sql_is_row(left) || !sql_is_row(right))
		return apply(c, &u, left, right, out);
	TRY(same_width(c->b, left, right, u.position));
	return sql_compare_rows(
	    c, u.name, left->args, right->args, left->n_args, u.position, out);
}

static struct err *
compare(struct sql_ectx *c, const char *op, struct expr *left,
    struct expr *right, int position, struct expr **out)
{
	struct use u = {.name.name = op, .position = position};

	return apply_to_rows(c, u, left, right, out);
}

struct err *
sql_bind_operator(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct use u = {e->u.op, e->position, .alone = true};

	return apply_to_rows(c, u, n == 2 ? args[0] : NULL, args[n - 1], out);
}

/* ---- IS DISTINCT FROM, NULLIF ---- */

/* Whether a call of `=` means what the order of its operands' type says. */
static bool
is_plain_equality(const struct expr *eq)
{
	uint32_t type = eq->args[0]->type, elem = ex_type_elem(type);

	return type == eq->args[1]->type && sql_can_sort(type) &&
	       !ex_type_is_record(elem ? elem : type);
}

/* Whether `=` was resolved for two integer or two floating-point types. They
 * compare as values of the wider type. */
static bool
compares_widths(const struct expr *eq)
{
	uint32_t x = eq->args[0]->type, y = eq->args[1]->type;

	return x != y && ex_type(x)->category == 'N' &&
	       ex_type(y)->category == 'N';
}

/* Casts the narrower operand of such a call; the function no longer fits. */
static struct err *
widen(struct sql_bind *b, struct expr *eq)
{
	return sql_common(b, eq->args, 2, "=", &(uint32_t){0});
}

/* Shares the operands of a call of `=`, which then uses the shared values. */
static void
share_operands(struct sql_bind *b, struct sql_shared *s, struct expr *eq)
{
	for (int i = 0; i < 2; i++)
		eq->args[i] = sql_share(b, s, eq->args[i]);
}

static struct err *
distinct(struct sql_ectx *c, struct expr *x, struct expr *y, bool negated,
    int position, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct sql_shared shared = {0};
	struct expr *eq, *cases[5];
	struct use u = {.name.name = "=", .position = position};

	TRY(apply(c, &u, x, y, &eq));
	if (!u.user && compares_widths(eq))
		TRY(widen(b, eq));
	if (!u.user && is_plain_equality(eq)) {
		*out = sql_node_of(b, negated ? EX_NOT_DISTINCT : EX_DISTINCT,
		    EX_BOOL, eq->args, 2, position);
		return NULL;
	}
	share_operands(b, &shared, eq);
	cases[0] = test_of(b, EX_IS_NULL, eq->args[0]);
	cases[1] = cases[2] = test_of(b, EX_IS_NULL, eq->args[1]);
	cases[3] = ex_const(b->arena, val_bool(false));
	cases[4] = eq;
	*out = sql_with_shared(
	    b, &shared, sql_node_of(b, EX_CASE, EX_BOOL, cases, 5, position));
	if (!negated)
		*out = test_of(b, EX_NOT, *out);
	return NULL;
}

struct err *
sql_bind_is_distinct(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	bool negated = e->u.negated;
	struct expr **parts;

	/* IS [NOT] DISTINCT FROM NULL is a test that any type takes. */
	for (uint32_t i = 0; i < n; i++) {
		if (e->args[i]->kind != SQL_E_NULL)
			continue;
		*out = sql_node_of(c->b, negated ? EX_IS_NULL : EX_IS_NOT_NULL,
		    EX_BOOL, &args[1 - i], 1, e->position);
		return NULL;
	}
	if (!sql_is_row(args[0]) || !sql_is_row(args[1]))
		return distinct(c, args[0], args[1], negated, e->position, out);
	TRY(same_width(c->b, args[0], args[1], e->position));
	n = args[0]->n_args;
	parts = NEW_N(c->b->arena, struct expr *, n + 1);
	for (uint32_t i = 0; i < n; i++)
		TRY(distinct(c, args[0]->args[i], args[1]->args[i], negated,
		    e->position, &parts[i]));
	*out = n ? joined(c->b, negated ? EX_AND : EX_OR, parts, n, e->position)
		 : ex_const(c->b->arena, val_bool(negated));
	return NULL;
}

/* The operands of `=` become equality keys, so they cannot be the result. */
static struct err *
nullif_by_keys(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    struct expr **out)
{
	struct sql_shared shared = {0};
	struct expr *cases[3];

	TRY(sql_settle_text(c->b, args[0], &cases[2]));
	cases[2] = sql_share(c->b, &shared, cases[2]);
	cases[1] = ex_const(c->b->arena, val_null(cases[2]->type));
	TRY(sql_bind_op(
	    c, e, "=", (struct expr *[]){cases[2], args[1]}, 2, &cases[0]));
	*out = sql_with_shared(c->b, &shared,
	    sql_node_of(c->b, EX_CASE, cases[2]->type, cases, 3, e->position));
	return NULL;
}

struct err *
sql_bind_nullif(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct sql_shared shared = {0};
	struct expr *eq, *cases[3];
	struct use u = {.name.name = "=", .position = e->position};
	uint32_t type;

	if (sql_needs_equality_key(b, args[0]) ||
	    sql_needs_equality_key(b, args[1]))
		return nullif_by_keys(c, e, args, out);
	TRY(apply(c, &u, args[0], args[n - 1], &eq));
	type = eq->args[0]->type;
	/* The result keeps the type of the first operand. */
	if (!u.user && compares_widths(eq) &&
	    ex_type(type)->len > ex_type(eq->args[1]->type)->len)
		TRY(widen(b, eq));
	if (!u.user && is_plain_equality(eq)) {
		*out =
		    sql_node_of(b, EX_NULLIF, type, eq->args, 2, e->position);
	} else {
		share_operands(b, &shared, eq);
		cases[0] = eq;
		cases[1] = ex_const(b->arena, val_null(type));
		cases[2] = eq->args[0];
		*out = sql_with_shared(b, &shared,
		    sql_node_of(b, EX_CASE, type, cases, 3, e->position));
	}
	(*out)->typmod = eq->args[0]->typmod;
	if (args[0]->domain & EX_USER_ARRAY && type == args[0]->type &&
	    sql_domain_is_exact(b->env->catalog, args[0]->domain))
		(*out)->domain = args[0]->domain;
	return NULL;
}

/* ---- BETWEEN ---- */

#define SMALL_OPERAND_NODES 1000u
#define COPIED_NODES_MAX    100000u

static bool
is_too_large(const struct expr *e, void *left)
{
	(void)e;
	return --*(uint32_t *)left == 0;
}

bool
sql_is_volatile_subquery(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);

	(void)arg;
	return sub && sub->boundary->volatile_;
}

static struct err *
renumber_subquery(struct expr *e, void *arg, struct expr **out)
{
	struct sql_bind *b = arg;
	struct sql_nested *found = &b->nest.found;
	struct sql_sub *sub;

	*out = NULL;
	if (!sql_is_volatile_subquery(e, NULL))
		return NULL;
	sub = arena_dup(b->arena, sql_sub_of(e), sizeof *sub);
	found->subs = arena_more(b->arena, found->subs, found->n_subs,
	    &found->subs_cap, sizeof *found->subs);
	sub->number = found->n_subs;
	found->subs[found->n_subs++] = sub;
	*out = arena_dup(b->arena, e, sizeof *e);
	(*out)->u.func = &sub->func;
	return NULL;
}

/* Prepares an operand for a further comparison. The executor keeps one result
 * for each subquery, so volatile ones are copied. */
static struct err *
repeat(struct sql_bind *b, struct expr **e)
{
	struct sql_rewrite how = {.before = renumber_subquery, .arg = b};

	return sql_expr_any(*e, sql_is_volatile_subquery, NULL)
		   ? sql_expr_rewrite(b->arena, *e, &how, e)
		   : NULL;
}

static bool
is_volatile_operand(const struct expr *e)
{
	return sql_expr_volatile(e) ||
	       sql_expr_any(e, sql_is_volatile_subquery, NULL);
}

/* BETWEEN and IN stand for several comparisons, and PostgreSQL calls a volatile
 * operand for each. */
static struct expr *
repeated(struct sql_bind *b, struct sql_shared *shared, struct expr *e)
{
	return is_volatile_operand(e) ? e : sql_share(b, shared, e);
}

/* Nested copies of a volatile operand grow exponentially. */
static struct err *
check_copies(struct sql_bind *b, const struct expr *e, uint32_t copies)
{
	uint32_t left;

	if (copies < 2 || !is_volatile_operand(e))
		return NULL;
	left = COPIED_NODES_MAX / copies;
	if (left < SMALL_OPERAND_NODES)
		left = SMALL_OPERAND_NODES;
	if (!sql_expr_any(e, is_too_large, &left))
		return NULL;
	return err_hint(ERR(b->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
			    "volatile operand of BETWEEN or IN is too large"),
	    "Compute it in a subquery in FROM.");
}

/* low <= x AND x <= high, or its negation. */
static struct err *
between(struct sql_ectx *c, const struct sql_expr *e, struct expr *x,
    struct expr *low, struct expr *high, struct expr **out)
{
	bool negated = e->u.negated;
	struct expr *parts[2];

	TRY(compare(c, negated ? "<" : ">=", x, low, e->position, &parts[0]));
	TRY(repeat(c->b, &x));
	TRY(compare(c, negated ? ">" : "<=", x, high, e->position, &parts[1]));
	*out = joined(c->b, negated ? EX_OR : EX_AND, parts, 2, e->position);
	return NULL;
}

struct err *
sql_bind_between(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	bool symmetric = e->kind == SQL_E_BETWEEN_SYMMETRIC;
	struct sql_shared shared = {0};
	struct expr *parts[2];

	for (uint32_t i = 0; i < (symmetric ? n : 1); i++) {
		TRY(check_copies(c->b, args[i], symmetric && !i ? 4 : 2));
		args[i] = repeated(c->b, &shared, args[i]);
	}
	TRY(between(c, e, args[0], args[1], args[2], &parts[0]));
	for (uint32_t i = 0; symmetric && i < n; i++)
		TRY(repeat(c->b, &args[i]));
	if (symmetric)
		TRY(between(c, e, args[0], args[2], args[1], &parts[1]));
	*out = sql_with_shared(c->b, &shared,
	    joined(c->b, e->u.negated ? EX_AND : EX_OR, parts,
		symmetric ? 2 : 1, e->position));
	return NULL;
}

/* ---- IN ---- */

/* Whether one list of all items means the same as their separate comparisons.
 * Indexes of earlier releases hold that form. */
static bool
has_one_equality(struct sql_bind *b, struct expr *const *args, uint32_t n)
{
	struct ex_collation all, own;

	if (sql_common_collation(b, args, n, &all) || all.rival)
		return false;
	for (uint32_t i = 1; i < n; i++)
		if (sql_common_collation(
			b, (struct expr *[]){args[0], args[i]}, 2, &own) ||
		    own.rival ||
		    (own.id != all.id &&
			!(ex_collation_is_deterministic(own.id) &&
			    ex_collation_is_deterministic(all.id))))
			return false;
	return true;
}

/* An item's collation must not decide how the other items are compared. */
static bool
compare_alike(struct sql_bind *b, struct expr *const *args, uint32_t n)
{
	bool lends = false;

	for (uint32_t i = 1; i < n; i++) {
		struct ex_collation c = args[i]->collation;

		if (args[i]->type != args[0]->type &&
		    args[i]->type != EX_UNKNOWN)
			return false;
		lends |=
		    c.id != args[0]->collation.id &&
		    (c.is_explicit || !ex_collation_is_deterministic(c.id));
	}
	return !lends || has_one_equality(b, args, n) ||
	       !sql_has_exact_types(b->arena, b->env);
}

/* Binds x IN (items...) as one EX_IN, if the items have a common type with x
 * and `=` compares them as that type's order does. Else *out stays NULL. */
static struct err *
in_list(struct sql_ectx *c, const struct sql_expr *e, struct expr **list,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	uint32_t *types = NEW_N(b->arena, uint32_t, n), type;
	struct use u = {
	    .name.name = e->u.negated ? "<>" : "=", .position = e->position};
	struct expr *eq;

	for (uint32_t i = 0; i < n; i++)
		types[i] = list[i]->type;
	if (n < 3 || ex_common_type(b->arena, types, n, "IN", &type) ||
	    type == EX_RECORD || ex_type_elem(type))
		return NULL;
	for (uint32_t i = 1; i < n; i++) {
		TRY(sql_bind_breathe(b, i));
		TRY(sql_coerce(b, list[i], type, -1, EX_IMPLICIT, &list[i]));
	}
	TRY(apply(c, &u, list[0], list[1], &eq));
	if (u.user)
		return NULL;
	if (!is_plain_equality(eq) && !compares_widths(eq))
		return NULL;
	if (is_plain_equality(eq) &&
	    ex_type(eq->args[0]->type)->cmp != ex_type(type)->cmp)
		type = eq->args[0]->type;
	list = arena_dup(b->arena, list, n * sizeof *list);
	for (uint32_t i = 0; i < n; i++) {
		TRY(sql_bind_breathe(b, i));
		TRY(sql_coerce(b, list[i], type, -1, EX_IMPLICIT, &list[i]));
	}
	TRY(sql_equality_keys(b, list, n));
	*out = sql_node_of(b, EX_IN, EX_BOOL, list, n, e->position);
	if (e->u.negated)
		*out = test_of(b, EX_NOT, *out);
	return NULL;
}

/* As in PostgreSQL, items without columns are cast to a common type, and each
 * other item is compared by its own operator. */
struct err *
sql_bind_in(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct expr **list = NEW_N(b->arena, struct expr *, n);
	struct expr **parts = NEW_N(b->arena, struct expr *, n);
	uint32_t n_list = 1, n_each = 0, first;
	struct sql_shared shared = {0};
	bool alike = compare_alike(b, args, n);

	list[0] = repeated(b, &shared, args[0]);
	alike = alike && !sql_expr_volatile(list[0]) &&
		!sql_expr_any(list[0], sql_is_volatile_subquery, NULL);
	for (uint32_t i = 1; i < n; i++) {
		TRY(sql_bind_breathe(b, i));
		TRY(text_beside(c, args[0], &args[i]));
		if (!alike && sql_expr_has(args[i], EX_COLUMN))
			parts[++n_each] = args[i];
		else
			list[n_list++] = args[i];
	}
	TRY(in_list(c, e, list, n_list, &parts[0]));
	first = parts[0] ? 0 : 1;
	for (uint32_t i = 1; first && i < n_list; i++)
		parts[++n_each] = list[i];
	TRY(check_copies(b, list[0], n_each + 1 - first));
	for (uint32_t i = 1; i <= n_each; i++) {
		if (i > first)
			TRY(repeat(b, &list[0]));
		TRY(compare(c, e->u.negated ? "<>" : "=", list[0], parts[i],
		    e->position, &parts[i]));
	}
	*out = sql_with_shared(b, &shared,
	    joined(b, e->u.negated ? EX_AND : EX_OR, parts + first,
		n_each + 1 - first, e->position));
	return NULL;
}

/* ---- ANY, ALL ---- */

static struct err *
not_for_any(struct sql_bind *b, const struct sql_expr *e, const char *need)
{
	return err_at(ERR(b->arena, ERRCODE_WRONG_OBJECT_TYPE,
			  "op ANY/ALL (array) requires %s", need),
	    e->position);
}

struct err *
sql_bind_any(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct sql_declared types[2] = {
	    sql_type_of(args[0]), {args[1]->type, -1, 0}};
	struct use u = {e->u.op, .position = e->position};
	struct expr *node[3], *pair[2];
	struct sql_operator op;
	struct err *r;
	uint32_t ret;

	if (args[1]->type != EX_UNKNOWN &&
	    !(types[1].type = ex_type_elem(args[1]->type)))
		return not_for_any(b, e, "array on right side");
	if (args[1]->domain & EX_USER_ARRAY)
		types[1].domain = args[1]->domain & ~EX_USER_ARRAY;
	if (sql_is_mixed_column(c, args[0]) && args[1]->type != EX_UNKNOWN) {
		types[1] = (struct sql_declared){EX_TEXT, -1, 0};
		TRY(sql_coerce(
		    b, args[1], EX_TEXT_ARRAY, -1, EX_EXPLICIT, &args[1]));
	}
	r = sql_operator_find(b->arena, b->env, u.name, types, &op);
	if (r)
		return err_at(r, e->position);
	TRY(sql_operator_types(b->arena, b->env, &op, types, &ret));
	if (ret != EX_BOOL)
		return not_for_any(b, e, "operator to yield boolean");
	for (uint32_t i = 0; i < n; i++)
		pair[i] = ex_bound(b->arena, i, types[i].type, -1);
	r = ex_array_type_of(b->arena, types[1].type, &types[1].type);
	if (r)
		return err_at(r, e->position);
	for (uint32_t i = 0; i < n; i++)
		TRY(sql_coerce(
		    b, args[i], types[i].type, -1, EX_IMPLICIT, &node[i]));
	/* With the keys outside the test, an index can serve it. */
	if (node[0]->type == EX_TEXT && node[1]->type == EX_TEXT_ARRAY &&
	    !op.user && sql_name_listed(e->u.op.name, "=, <>"))
		TRY(sql_equality_keys(b, node, n));
	for (uint32_t i = 0; i < n; i++)
		pair[i]->collation = node[i]->collation;
	TRY(call_operator(c, &u, &op, pair, &node[2]));
	*out = sql_node_of(b, e->kind == SQL_E_ANY ? EX_ANY_OF : EX_ALL_OF,
	    EX_BOOL, node, 3, e->position);
	return NULL;
}
