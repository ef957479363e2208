/* Operators and the constructs that are defined by them: row comparisons,
 * IS DISTINCT FROM, NULLIF, BETWEEN, IN, ANY and ALL. */
#include "expr/array/array.h"
#include "sql/bind/breathe.h"
#include "sql/bind/collate.h"
#include "sql/bind/operator.h"
#include "sql/bind/value.h"

/* ---- operators ---- */

static bool
is_mixed(const struct sql_ectx *c, const struct expr *e)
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
	if (!is_mixed(c, column) || (*other)->type == EX_UNKNOWN)
		return NULL;
	return sql_coerce(c->b, *other, EX_TEXT, -1, EX_EXPLICIT, other);
}

struct err *
sql_bind_op(struct sql_ectx *c, const struct sql_expr *at, const char *op,
    struct expr *const *given, uint32_t n, struct expr **out)
{
	struct expr *args[2] = {given[0], given[n - 1]};
	const struct ex_func *f;
	struct err *r;

	ASSERT(n == 1 || n == 2);
	for (uint32_t i = 0; n == 2 && i < 2; i++)
		TRY(text_beside(c, args[i], &args[1 - i]));
	r = ex_find_op(c->b->arena, str_c(op), n == 2 ? args[0]->type : 0,
	    args[1]->type, &f);
	if (r)
		return err_at(r, at->position);
	return sql_make_call(c->b, f, args, n, at->position, out);
}

static struct err *
binary(struct sql_ectx *c, const char *op, struct expr *left,
    struct expr *right, int position, struct expr **out)
{
	struct expr *pair[2] = {left, right};

	return sql_bind_op(
	    c, &(struct sql_expr){.position = position}, op, pair, 2, out);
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

static struct err *
check_schema(struct sql_bind *b, const struct sql_expr *e)
{
	const struct sql_op *op = &e->u.op;

	if (!op->schema || strcmp(op->schema, "pg_catalog") == 0)
		return NULL;
	return err_at(err_because(ERR(b->arena, ERRCODE_UNDEFINED_FUNCTION,
				      "operator does not exist: %s.%s",
				      op->schema, op->name),
			  ERR_REASON_NO_OPERATOR),
	    e->position);
}

struct err *
sql_bind_operator(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	TRY(check_schema(c->b, e));
	if (n == 2)
		return sql_compare(
		    c, e->u.op.name, args[0], args[1], e->position, out);
	return sql_bind_op(c, e, e->u.op.name, args, n, out);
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

/* (a, rest) < (b, rest') is a <= b AND (a < b OR rest < rest'). The first part
 * lets the planner bound a scan by the leading column. */
static struct err *
order_rows(struct sql_ectx *c, const char *op, struct expr *const *left,
    struct expr *const *right, uint32_t n, int position, struct expr **out)
{
	struct sql_shared shared = {0};
	struct sql_bind *b = c->b;

	for (uint32_t i = n; i-- > 0;) {
		struct expr *x = sql_share(b, &shared, left[i]);
		struct expr *y = sql_share(b, &shared, right[i]);
		struct expr *either[2], *both[2];

		if (i + 1 == n) {
			TRY(binary(c, op, x, y, position, out));
			continue;
		}
		TRY(binary(
		    c, ordering_of(op)->strict, x, y, position, &either[0]));
		TRY(binary(
		    c, ordering_of(op)->inclusive, x, y, position, &both[0]));
		either[1] = *out;
		both[1] = joined(b, EX_OR, either, 2, position);
		*out = joined(b, EX_AND, both, 2, position);
	}
	*out = sql_with_shared(b, &shared, *out);
	return NULL;
}

struct err *
sql_compare_rows(struct sql_ectx *c, const char *op, struct expr *const *left,
    struct expr *const *right, uint32_t n, int position, struct expr **out)
{
	struct arena *a = c->b->arena;
	struct expr **parts = NEW_N(a, struct expr *, n + 1);

	if (n == 0)
		return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot compare rows of zero length"),
		    position);
	for (uint32_t i = 0; i < n; i++) {
		TRY(binary(c, op, left[i], right[i], position, &parts[i]));
		if (parts[i]->type != EX_BOOL)
			return err_at(
			    ERR(a, ERRCODE_DATATYPE_MISMATCH,
				"row comparison operator must yield "
				"type boolean, not type %s",
				ex_type_format(a, parts[i]->type, -1)),
			    position);
	}
	if (n == 1 || !strcmp(op, "=") || !strcmp(op, "<>")) {
		*out = joined(
		    c->b, *op == '=' ? EX_AND : EX_OR, parts, n, position);
		return NULL;
	}
	if (ordering_of(op))
		return order_rows(c, op, left, right, n, position, out);
	return err_at(err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				   "could not determine interpretation of row "
				   "comparison operator %s",
				   op),
			  "Row comparison operators must be associated with "
			  "btree operator families."),
	    position);
}

struct err *
sql_compare(struct sql_ectx *c, const char *op, struct expr *left,
    struct expr *right, int position, struct expr **out)
{
	if (!sql_is_row(left) || !sql_is_row(right))
		return binary(c, op, left, right, position, out);
	TRY(same_width(c->b, left, right, position));
	return sql_compare_rows(
	    c, op, left->args, right->args, left->n_args, position, out);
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

	TRY(binary(c, "=", x, y, position, &eq));
	if (compares_widths(eq))
		TRY(widen(b, eq));
	if (is_plain_equality(eq)) {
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

struct err *
sql_bind_nullif(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct sql_shared shared = {0};
	struct expr *eq, *cases[3];
	uint32_t type;

	TRY(sql_bind_op(c, e, "=", args, n, &eq));
	type = eq->args[0]->type;
	/* The result keeps the type of the first operand. */
	if (compares_widths(eq) &&
	    ex_type(type)->len > ex_type(eq->args[1]->type)->len)
		TRY(widen(b, eq));
	if (is_plain_equality(eq)) {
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

	TRY(sql_compare(
	    c, negated ? "<" : ">=", x, low, e->position, &parts[0]));
	TRY(repeat(c->b, &x));
	TRY(sql_compare(
	    c, negated ? ">" : "<=", x, high, e->position, &parts[1]));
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

static bool
is_column(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN;
}

static bool
have_one_type(struct expr *const *args, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (args[i]->type != args[0]->type &&
		    args[i]->type != EX_UNKNOWN)
			return false;
	return true;
}

/* Binds x IN (items...) as one EX_IN, if the items have a common type with x
 * and `=` compares them as that type's order does. Else *out stays NULL. */
static struct err *
in_list(struct sql_ectx *c, const struct sql_expr *e, struct expr **list,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	uint32_t *types = NEW_N(b->arena, uint32_t, n), type;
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
	TRY(sql_bind_op(c, e, e->u.negated ? "<>" : "=", list, 2, &eq));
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
	bool alike = have_one_type(args, n);

	list[0] = repeated(b, &shared, args[0]);
	alike = alike && !sql_expr_volatile(list[0]) &&
		!sql_expr_any(list[0], sql_is_volatile_subquery, NULL);
	for (uint32_t i = 1; i < n; i++) {
		TRY(sql_bind_breathe(b, i));
		TRY(text_beside(c, args[0], &args[i]));
		if (!alike && sql_expr_any(args[i], is_column, NULL))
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
		TRY(sql_compare(c, e->u.negated ? "<>" : "=", list[0], parts[i],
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
	uint32_t types[2] = {args[0]->type, args[1]->type}, want[2], ret;
	struct expr *node[3], *pair[2];
	const struct ex_func *f;
	struct err *r;

	TRY(check_schema(b, e));
	if (types[1] != EX_UNKNOWN && !(types[1] = ex_type_elem(types[1])))
		return not_for_any(b, e, "array on right side");
	if (is_mixed(c, args[0]) && types[1] != EX_UNKNOWN) {
		types[1] = EX_TEXT;
		TRY(sql_coerce(
		    b, args[1], EX_TEXT_ARRAY, -1, EX_EXPLICIT, &args[1]));
	}
	r = ex_find_op(b->arena, str_c(e->u.op.name), types[0], types[1], &f);
	if (r)
		return err_at(r, e->position);
	memcpy(want, f->args, sizeof want);
	ret = f->ret;
	TRY(ex_polymorphic_resolve(b->arena, want, types, n, &ret));
	if (ret != EX_BOOL)
		return not_for_any(b, e, "operator to yield boolean");
	for (uint32_t i = 0; i < n; i++)
		pair[i] = ex_bound(b->arena, i, want[i], -1);
	r = ex_array_type_of(b->arena, want[1], &want[1]);
	if (r)
		return err_at(r, e->position);
	for (uint32_t i = 0; i < n; i++)
		TRY(sql_coerce(b, args[i], want[i], -1, EX_IMPLICIT, &node[i]));
	for (uint32_t i = 0; i < n; i++)
		pair[i]->collation = node[i]->collation;
	TRY(sql_make_call(b, f, pair, n, e->position, &node[2]));
	*out = sql_node_of(b, e->kind == SQL_E_ANY ? EX_ANY_OF : EX_ALL_OF,
	    EX_BOOL, node, 3, e->position);
	return NULL;
}
