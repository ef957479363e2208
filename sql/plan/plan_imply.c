/* Whether conditions that hold imply another one: the predicate of a partial
 * index.  Simple proofs only: the same condition is there; a comparison says
 * that what it compares is not NULL, or bounds it more narrowly; a column that
 * has one of some constants makes the rest constant; each arm of an OR implies
 * it. */
#include "expr/scalar/integer.h"
#include "expr/text/equality.h"
#include "expr/user_type.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/leakproof.h"

/* Of nested ANDs and ORs, and of the arms or values that must all be proved. */
#define DEPTH_MAX 3u
#define CASES_MAX 100u

/* ---- not NULL ---- */

/* Whether a true conj means that x is not NULL: it compares x. */
static bool
is_strict_in(const struct expr *conj, const struct expr *x)
{
	uint32_t n = conj->node == EX_IN ? 1 : conj->n_args;

	if (conj->node != EX_IN &&
	    (conj->node != EX_CALL || !sql_op_name(conj->u.func) ||
		conj->type != EX_BOOL || !conj->u.func->strict))
		return false;
	for (uint32_t i = 0; i < n; i++) {
		const struct expr *inner = sql_behind_cast(conj->args[i]);

		if (ex_equal(conj->args[i], x) || (inner && ex_equal(inner, x)))
			return true;
	}
	return false;
}

/* ---- bounds ---- */

/* x op constant. */
struct bound {
	const struct expr *x;
	struct val v;
	bool lower, upper; /* "=" is both */
	bool incl;
};

static bool
read_bound(const struct expr *e, struct bound *b)
{
	const char *op = e->node == EX_CALL && e->n_args == 2
			     ? sql_op_name(e->u.func)
			     : NULL;

	if (!op || !strchr("<>=", op[0]) || strcmp(op, "<>") == 0 ||
	    (op[1] && strcmp(op + 1, "=") != 0))
		return false;
	if (e->args[1]->node != EX_CONST || e->args[1]->u.con.null ||
	    (e->args[0]->type != e->args[1]->type &&
		!(ex_is_integer(e->args[0]->type) &&
		    ex_is_integer(e->args[1]->type))) ||
	    !ex_type(e->args[1]->type)->cmp)
		return false;
	*b = (struct bound){.x = e->args[0],
	    .v = e->args[1]->u.con,
	    .lower = op[0] != '<',
	    .upper = op[0] != '>',
	    .incl = op[0] == '=' || op[1] == '='};
	if (ex_is_integer(b->v.type))
		b->v.type = EX_INT8;
	return true;
}

/* x > 5 holds wherever x > 7 does. */
static bool
is_narrower(const struct expr *have, const struct expr *want)
{
	struct bound h, w;
	int c;

	if (!read_bound(have, &h) || !read_bound(want, &w) ||
	    h.v.type != w.v.type || (w.lower && w.upper) || !ex_equal(h.x, w.x))
		return false;
	c = ex_type(h.v.type)->cmp(h.v, w.v);
	if (w.lower ? !h.lower : !h.upper)
		return false;
	return (w.lower ? c > 0 : c < 0) || (c == 0 && (w.incl || !h.incl));
}

/* ---- one value ---- */

/* Types whose equal values cannot be told apart by any function. */
static bool
is_identity(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8 ||
	       type == EX_TEXT || type == EX_BOOL || type == EX_DATE ||
	       type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ ||
	       type == EX_UUID || type == EX_VARCHAR ||
	       (ex_type_kind(type) == EX_KIND_ENUM && !ex_type_elem(type));
}

struct given {
	const struct expr *x; /* equals v */
	const struct expr *v;
};

static struct err *
put_value(struct expr *e, void *arg, struct expr **out)
{
	const struct given *g = arg;

	*out = ex_equal(e, g->x) ? (struct expr *)(uintptr_t)g->v : NULL;
	return NULL;
}

static bool
is_true_with(struct sql_exec *x, struct given g, const struct expr *want)
{
	struct sql_rewrite how = {.before = put_value, .arg = &g};
	struct expr *e = (struct expr *)(uintptr_t)want;

	if (g.v->node != EX_CONST || g.v->type != g.x->type ||
	    !is_identity(g.v->type) || sql_expr_rewrite(x->arena, e, &how, &e))
		return false;
	e = sql_fold_condition(x, e);
	return e->node == EX_CONST && !e->u.con.null && e->u.con.u.b;
}

/* `want` is true of each value that `have` leaves to its operand. */
static bool
is_true_of(struct sql_exec *x, const struct expr *have, const struct expr *want)
{
	struct given g = {have->n_args ? have->args[0] : have, NULL};
	struct bound b;

	switch (have->node) {
	case EX_COLUMN:
	case EX_IS_TRUE:
	case EX_IS_FALSE:
	case EX_NOT:
		g.v = ex_const(x->arena, val_bool(have->node == EX_COLUMN ||
						  have->node == EX_IS_TRUE));
		return is_true_with(x, g, want);
	case EX_IN:
		break;
	default:
		if (!read_bound(have, &b) || !b.lower || !b.upper)
			return false;
	}
	for (uint32_t i = 1; i < have->n_args; i++) {
		g.v = have->args[i];
		if (i > CASES_MAX || !is_true_with(x, g, want))
			return false;
	}
	return true;
}

/* ---- lists under a nondeterministic collation ---- */

static bool
is_listed(const struct expr *item, const struct expr *list)
{
	for (uint32_t i = 1; i < list->n_args; i++)
		if (ex_equal(item, list->args[i]))
			return true;
	return false;
}

/* Strings with equal bytes have equal keys. In an index from before 0.5.0, all
 * items of an IN list are compared by keys if one is, so it has every row for
 * which a query's same list is true. */
static bool
is_within_keys(
    struct sql_exec *x, const struct expr *have, const struct expr *want)
{
	const char *op =
	    have->node == EX_CALL ? sql_op_name(have->u.func) : NULL;
	const struct expr *key = want->node == EX_IN ? want->args[0] : NULL;
	bool has_keys;

	if (!key || key->node != EX_CALL ||
	    key->u.func != ex_func(EX_FN_EQUALITY_KEY) ||
	    key->args[1]->node != EX_CONST || key->args[1]->u.con.null ||
	    have->n_args > CASES_MAX ||
	    (have->node != EX_IN && (!op || strcmp(op, "=") != 0)))
		return false;
	has_keys = ex_equal(have->args[0], key);
	for (uint32_t i = 0; i < have->n_args; i++) {
		struct expr *e = have->args[i];

		if (e->type != EX_TEXT && e->type != EX_VARCHAR &&
		    e->type != EX_BPCHAR && e->type != EX_NAME)
			return false;
		if (!has_keys)
			e = sql_fold(x, ex_equality_key_of(x->arena, e,
					    key->args[1]->u.con.u.s));
		if (i ? !is_listed(e, want) : !ex_equal(e, key))
			return false;
	}
	return true;
}

static bool
implies(struct sql_exec *x, const struct expr *have, const struct expr *want,
    unsigned depth)
{
	bool all = have->node == EX_OR && have->n_args <= CASES_MAX;

	if (ex_equal(have, want) || is_narrower(have, want) ||
	    is_true_of(x, have, want) || is_within_keys(x, have, want) ||
	    (want->node == EX_IS_NOT_NULL && is_strict_in(have, want->args[0])))
		return true;
	if (depth++ == DEPTH_MAX)
		return false;
	for (uint32_t i = 0; all && i < have->n_args; i++)
		all = implies(x, have->args[i], want, depth);
	if (have->node == EX_OR)
		return all;
	for (uint32_t i = 0; have->node == EX_AND && i < have->n_args; i++)
		if (implies(x, have->args[i], want, depth))
			return true;
	for (uint32_t i = 0; want->node == EX_OR && i < want->n_args; i++)
		if (implies(x, have, want->args[i], depth))
			return true;
	return false;
}

bool
sql_implied(struct sql_exec *x, const struct expr *want,
    const struct sql_conj *conjs, uint32_t n)
{
	bool all = want->node == EX_AND;

	for (uint32_t i = 0; i < n; i++)
		if (implies(x, sql_unguarded(conjs[i].e), want, 0))
			return true;
	for (uint32_t i = 0; all && i < want->n_args; i++)
		all = !sql_check_stack(x->arena, 0) &&
		      sql_implied(x, want->args[i], conjs, n);
	return all;
}
