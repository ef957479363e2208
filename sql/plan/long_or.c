#include "sql/plan/long_or.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "expr/property.h"
#include "expr/scalar/integer.h"
#include "sql/bind/bind_int.h"
#include "sql/plan/condition.h"
#include "sql/plan/plan.h"
#include "sql/rewrite/operands.h"

#define ARMS_MIN  32u
#define LEAF_ARMS 8u
/* Of the expressions that are tried for one tree, and of the trees of an OR. */
#define KEYS_MAX  4u
#define TREES_MAX 8u
#define DEPTH_MAX 8u

/* An arm that is true only if the key lies between two constants. */
struct bounded {
	struct expr *arm, *low, *high;
};

struct tree {
	struct arena *arena;
	struct expr *key;
	struct bounded *arms; /* by `low` */
	uint32_t n, distinct;
	struct sql_operands rest; /* the arms that do not bound the key */
};

static int
compare(const struct expr *x, const struct expr *y)
{
	struct val a = x->u.con, b = y->u.con;

	return ex_is_integer(x->type) ? (a.u.i > b.u.i) - (a.u.i < b.u.i)
				      : ex_type(x->type)->cmp(a, b);
}

static int
by_low(const void *x, const void *y)
{
	return compare(
	    ((const struct bounded *)x)->low, ((const struct bounded *)y)->low);
}

/* Returns the position of the key in a comparison with a constant, or -1. */
static int
key_position(const struct expr *e)
{
	const char *op =
	    e->node == EX_CALL && e->n_args == 2 && !e->u.func->stored
		? sql_op_name(e->u.func)
		: NULL;
	const struct expr *key, *value;
	int at;

	if (!op || !sql_is_one_of(op, "= < <= > >="))
		return -1;
	at = e->args[0]->node == EX_CONST;
	key = e->args[at];
	value = e->args[!at];
	if (value->node != EX_CONST || value->u.con.null)
		return -1;
	return key->type == value->type ||
		       (ex_is_integer(key->type) && ex_is_integer(value->type))
		   ? at
		   : -1;
}

/* Returns `key op value`, or NULL if it does not exist or may fail. */
static struct expr *
comparison(
    struct arena *a, struct expr *key, const char *op, struct expr *value)
{
	struct expr *args[2] = {key, value}, *e;
	const struct ex_func *f;

	if (ex_find_op(a, str_c(op), key->type, value->type, &f) ||
	    f->args[0] != key->type || f->args[1] != value->type)
		return NULL;
	e = ex_call(a, f, arena_dup(a, args, sizeof args), 2);
	return ex_node_is(e, EX_INFALLIBLE) ? e : NULL;
}

/* An equality says nothing about an order. An inequality must be the type's
 * own, and not that of a collation or an operator class. */
static bool
has_order_of_type(struct arena *a, const struct expr *e)
{
	const struct ex_func *f;

	return !ex_find_op(a, str_c(sql_op_name(e->u.func)), e->args[0]->type,
		   e->args[1]->type, &f) &&
	       f == e->u.func;
}

static struct bounded
bounds_of(struct arena *a, struct expr *arm, const struct expr *key)
{
	struct sql_operands all = sql_operands_of(a, arm, EX_AND);
	struct bounded b = {.arm = arm};

	for (uint32_t i = 0; i < all.n; i++) {
		struct expr *e = all.items[i];
		int at = key_position(e);
		char op;

		if (at < 0 || !ex_equal(e->args[at], key))
			continue;
		op = sql_op_name(e->u.func)[0];
		if (op == '=' ? !sql_is_hashable(e) : !has_order_of_type(a, e))
			continue;
		if (op != (at ? '>' : '<'))
			b.low = e->args[!at];
		if (op != (at ? '<' : '>'))
			b.high = e->args[!at];
	}
	return b;
}

static struct tree
sorted_by(struct arena *a, const struct sql_operands *arms, struct expr *key)
{
	struct tree t = {a, key, .arms = NEW_N(a, struct bounded, arms->n)};

	for (uint32_t i = 0; i < arms->n; i++) {
		struct bounded b = bounds_of(a, arms->items[i], key);

		if (b.low && b.high)
			t.arms[t.n++] = b;
		else
			sql_operands_add(a, &t.rest, b.arm);
	}
	qsort(t.arms, t.n, sizeof *t.arms, by_low);
	for (uint32_t i = 0; i < t.n; i++)
		t.distinct += !i || by_low(&t.arms[i - 1], &t.arms[i]);
	return t;
}

/* Of the keys that the first arm bounds, takes the one with most values. */
static struct tree
best_tree(struct arena *a, const struct sql_operands *arms)
{
	struct sql_operands first = sql_operands_of(a, arms->items[0], EX_AND);
	struct tree best = {0}, t;

	for (uint32_t i = 0, tried = 0; i < first.n && tried < KEYS_MAX; i++) {
		int at = key_position(first.items[i]);
		struct expr *key = at < 0 ? NULL : first.items[i]->args[at];

		if (!key || ex_type_kind(key->type) != EX_KIND_BUILTIN ||
		    !ex_type(key->type)->cmp ||
		    (best.key && ex_equal(key, best.key)))
			continue;
		tried++;
		t = sorted_by(a, arms, key);
		best = t.distinct > best.distinct ? t : best;
	}
	return best;
}

/* Returns the OR of n arms, behind a test of their range if there can be one.
 */
static struct expr *
subtree(const struct tree *t, const struct bounded *arms, uint32_t n)
{
	struct sql_operands any = {0}, all = {0};
	struct expr *high = arms->high, *tests[2];
	struct arena *a = t->arena;

	for (uint32_t i = 0; i < n; i++) {
		if (compare(arms[i].high, high) > 0)
			high = arms[i].high;
		if (n <= LEAF_ARMS)
			sql_operands_add(a, &any, arms[i].arm);
	}
	if (n > LEAF_ARMS) {
		sql_operands_add(a, &any, subtree(t, arms, n / 2));
		sql_operands_add(a, &any, subtree(t, arms + n / 2, n - n / 2));
	}
	tests[0] = comparison(a, t->key, ">=", arms->low);
	tests[1] = comparison(a, t->key, "<=", high);
	for (uint32_t i = 0; i < 2; i++)
		if (tests[i])
			sql_operands_add(a, &all, tests[i]);
	sql_operands_add(a, &all, sql_operands_expr(a, &any, EX_OR));
	return sql_operands_expr(a, &all, EX_AND);
}

static struct expr *
as_trees(struct arena *a, struct expr *e)
{
	struct sql_operands rest = sql_operands_of(a, e, EX_OR), out = {0};
	bool changed = false;

	for (uint32_t i = 0; i < TREES_MAX && rest.n >= ARMS_MIN; i++) {
		struct tree t = best_tree(a, &rest);

		if (t.distinct < 2) {
			sql_operands_add(a, &out, *rest.items++);
			rest.n--;
			continue;
		}
		sql_operands_add(a, &out, subtree(&t, t.arms, t.n));
		rest = t.rest;
		changed = true;
	}
	for (uint32_t i = 0; i < rest.n; i++)
		sql_operands_add(a, &out, rest.items[i]);
	return changed ? sql_operands_expr(a, &out, EX_OR) : e;
}

static bool
is_long_or(const struct expr *e, void *arg)
{
	(void)arg;
	/* The operands of a nested OR are counted later. */
	for (uint32_t i = 0; e->node == EX_OR && i < e->n_args; i++)
		if (i + 1 == ARMS_MIN || e->args[i]->node == EX_OR)
			return true;
	return false;
}

/* Arms change their order, and NULL may take the place of false. So nothing in
 * the conjunct may fail or have an effect. */
static bool
may_rewrite(const struct expr *e)
{
	return (e->node == EX_OR || e->node == EX_AND) &&
	       sql_expr_any(e, is_long_or, NULL) &&
	       ex_tree_is(e, EX_INFALLIBLE) && !sql_expr_volatile(e) &&
	       !sql_has_subquery(e) && !mutate("or_is_no_tree");
}

static struct expr *
rewritten(struct arena *a, struct expr *e, uint32_t depth)
{
	struct expr *copy = e->node == EX_OR ? as_trees(a, e) : e;

	if (copy != e || (e->node != EX_AND && e->node != EX_OR) ||
	    depth == DEPTH_MAX)
		return copy;
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *arg = e->args[i];

		if (depth || may_rewrite(arg))
			arg = rewritten(a, arg, depth + 1);
		if (arg == e->args[i])
			continue;
		if (copy == e) {
			copy = arena_dup(a, e, sizeof *e);
			copy->args =
			    arena_dup(a, e->args, e->n_args * sizeof *e->args);
		}
		copy->args[i] = arg;
	}
	return copy;
}

struct expr *
sql_with_or_trees(struct sql_exec *x, struct expr *e)
{
	if (e && e->node == EX_AND)
		return rewritten(x->arena, e, 0);
	return e && may_rewrite(e) ? rewritten(x->arena, e, 1) : e;
}
