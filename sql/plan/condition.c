#include "sql/plan/condition.h"

#include "expr/scalar/integer.h"
#include "sql/plan/gist_failure.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/simplify.h"
#include "sql/plan/timing.h"

/* Reasoning about deeper expressions gives up. */
#define REASONING_DEPTH_MAX 16

/* ---- lists of conditions ---- */

struct expr *
sql_join_and(struct sql_exec *x, struct expr *const *es, uint32_t n)
{
	if (n < 2)
		return n ? es[0] : NULL;
	return ex_op(x->arena, EX_AND, EX_BOOL,
	    arena_dup(x->arena, es, n * sizeof *es), n);
}

struct expr *
sql_conjs_expr(struct sql_exec *x, const struct sql_conjs *conjs)
{
	struct expr **es = NEW_N(x->arena, struct expr *, conjs->n + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < conjs->n; i++)
		if (!conjs->items[i].taken && !sql_is_hint(conjs->items[i].e))
			es[n++] = conjs->items[i].e;
	return sql_join_and(x, es, n);
}

uint64_t
sql_rel_bit(const struct sql_query *q, const struct sql_rel *r)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i] == r)
			return UINT64_C(1) << i;
	UNREACHABLE();
}

const struct sql_rel *
sql_only_table(const struct sql_query *q, uint64_t rels)
{
	const struct sql_rel *r;

	if (!rels || (rels & (rels - 1)))
		return NULL;
	r = q->rels[__builtin_ctzll(rels)];
	return r->kind == SQL_REL_TABLE ? r : NULL;
}

uint32_t
sql_column_id(const struct sql_rel *r, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);

	e = inner ? inner : e;
	for (uint32_t i = 0; e->node == EX_COLUMN && i < r->n_cols; i++)
		if (r->cols[i].pos == e->u.col + 1)
			return r->cols[i].id;
	return 0;
}

struct reading {
	const struct sql_query *q;
	uint64_t rels;
};

static bool
add_rel(const struct expr *e, void *arg)
{
	struct reading *r = arg;
	const struct sql_rel_col *col;
	const struct sql_rel *rel;

	if (e->node == EX_COLUMN &&
	    sql_query_column(r->q, e->u.col, &rel, &col))
		r->rels |= sql_rel_bit(r->q, rel);
	return false;
}

uint64_t
sql_rels_of(const struct sql_query *q, const struct expr *e)
{
	struct reading r = {q, 0};

	sql_expr_any(e, add_rel, &r);
	return r.rels;
}

void
sql_conjs_add(struct sql_exec *x, struct sql_conjs *to, struct sql_conj c)
{
	to->items =
	    arena_more(x->arena, to->items, to->n, &to->cap, sizeof *to->items);
	to->items[to->n++] = c;
}

static void split(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    unsigned depth, struct sql_conjs *out);

/* Gives each conjunct of the guarded condition its own guard, with the values
 * that it would have without one. */
static void
split_guard(struct sql_exec *x, const struct sql_query *q,
    const struct expr *guard, unsigned depth, struct sql_conjs *out)
{
	uint32_t first = out->n;

	split(
	    x, q, sql_simplify_condition(x, q, guard->args[1]), depth + 1, out);
	for (struct sql_conj *c = out->items + first; c < out->items + out->n;
	     c++) {
		struct expr *args[2] = {guard->args[0], c->e};

		c->e = arena_dup(x->arena, guard, sizeof *guard);
		c->e->args = arena_dup(x->arena, args, sizeof args);
		c->rels = sql_rels_of(q, c->e);
	}
}

static void
split(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    unsigned depth, struct sql_conjs *out)
{
	const struct expr *written = e;
	uint64_t rels;

	if (e->node == EX_AND && depth < REASONING_DEPTH_MAX * 8) {
		for (uint32_t i = 0; i < e->n_args; i++)
			split(x, q, e->args[i], depth + 1, out);
		return;
	}
	if (sql_is_guard(e) && depth < REASONING_DEPTH_MAX) {
		split_guard(x, q, e, depth, out);
		return;
	}
	e = sql_compute_early(x, q, e);
	if (e != written)
		e = sql_simplify_condition(x, q, e);
	/* A comparison of rows has become one condition for each column, or a
	 * CASE its arm. */
	if (e->node == EX_AND &&
	    (sql_sub_of(written) || written->node == EX_LET ||
		(e != written && sql_may_test_early(q, e)))) {
		for (uint32_t i = 0; i + 1 < e->n_args; i++)
			split(x, q, e->args[i], depth + 1, out);
		e = e->args[e->n_args - 1];
	}
	if (e->node == EX_OR && !sql_is_hint(e) &&
	    depth < REASONING_DEPTH_MAX) {
		struct sql_operands common = sql_factor_or(x->arena, q, &e);

		for (uint32_t i = 0; i < common.n; i++)
			split(x, q, common.items[i], depth + 1, out);
	}
	rels = sql_rels_of(q, e);
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (rels >> i & 1)
			e = sql_mark_gist_failures(x, q->rels[i], e);
	sql_conjs_add(x, out, (struct sql_conj){.e = e, .rels = rels});
}

void
sql_split_and(struct sql_exec *x, const struct sql_query *q, struct expr *e,
    struct sql_conjs *out)
{
	split(x, q, sql_simplify_condition(x, q, e), 0, out);
}

/* ---- equalities ---- */

static bool
is_equality(const struct expr *e)
{
	const char *op = e->node == EX_CALL && e->n_args == 2
			     ? sql_op_name(e->u.func)
			     : NULL;

	return op && strcmp(op, "=") == 0;
}

bool
sql_is_hashable(const struct expr *e)
{
	uint32_t x, y;

	if (!is_equality(e) || sql_expr_volatile(e))
		return false;
	x = e->args[0]->type;
	y = e->args[1]->type;
	/* Anonymous records may differ in their fields, which = reports. */
	if (x == y)
		return sql_can_sort(x) && x != EX_RECORD;
	return ex_is_integer(x) && ex_is_integer(y);
}

bool
sql_value_as(uint32_t type, struct val *v)
{
	int64_t most = type == EX_INT2 ? INT16_MAX : INT32_MAX;

	if (v->null)
		return false;
	v->type = type;
	if (type != EX_INT2 && type != EX_INT4)
		return true;
	return v->u.i <= most && v->u.i >= -most - 1;
}

struct expr *
sql_sample_condition(struct sql_exec *x, struct expr *key)
{
	struct expr **args = NEW_N(x->arena, struct expr *, 2);

	args[0] = key;
	args[1] = sql_sample(x, key->type, 0);
	return ex_op(x->arena, EX_IN, EX_BOOL, args, 2);
}

/* ---- conditions that follow from others ---- */

/* A column, perhaps behind a cast. One of several types is left out, since its
 * key may find values that do not equal it as text. */
static bool
is_plain_column(const struct sql_query *q, const struct expr *e)
{
	const struct expr *inner = sql_behind_cast(e);
	const struct sql_rel_col *col;
	const struct sql_rel *r;

	e = inner ? inner : e;
	return e->node == EX_COLUMN &&
	       sql_query_column(q, e->u.col, &r, &col) && !col->mixed;
}

/* Returns the index of the argument that e equates with constants, or -1. */
static int
pinned_argument(const struct expr *e)
{
	uint32_t at = e->node == EX_CALL && e->n_args == 2 &&
		      e->args[0]->node == EX_CONST;

	if (e->node != EX_IN && e->node != EX_CALL)
		return -1;
	for (uint32_t i = 0; i < e->n_args; i++)
		if ((e->args[i]->node == EX_CONST) == (i == at))
			return -1;
	return e->node == EX_IN || sql_is_hashable(e) ? (int)at : -1;
}

/* Returns the condition `pin` for `column` in place of its argument `at`. */
static struct expr *
pin_other(struct sql_exec *x, const struct expr *pin, uint32_t at,
    struct expr *column)
{
	struct expr **args = NEW_N(x->arena, struct expr *, pin->n_args);
	const struct ex_func *f;
	uint32_t n = 1;

	args[0] = column;
	for (uint32_t i = 0; i < pin->n_args; i++) {
		struct val v = pin->args[i]->u.con;

		if (i == at || !sql_value_as(column->type, &v))
			continue;
		args[n] = ex_const(x->arena, v);
		args[n++]->position = pin->args[i]->position;
	}
	if (n == 1)
		return NULL;
	if (n == 2 &&
	    !ex_find_op(x->arena, STR("="), column->type, column->type, &f) &&
	    f->args[0] == column->type && f->args[1] == column->type)
		return ex_call(x->arena, f, args, 2);
	/* Folding sorts the list, for searching. */
	return sql_fold(x, ex_op(x->arena, EX_IN, EX_BOOL, args, n));
}

static const struct expr *
find_pin(const struct sql_conjs *conjs, const struct expr *column)
{
	for (uint32_t i = 0; conjs && i < conjs->n; i++) {
		const struct expr *e = conjs->items[i].e;
		int at = pinned_argument(e);

		if (at >= 0 && ex_equal(e->args[at], column))
			return e;
	}
	return NULL;
}

uint32_t
sql_pinned_values(const struct sql_conjs *conjs, const struct expr *e)
{
	const struct expr *pin = find_pin(conjs, e);

	return pin ? pin->n_args - 1 : 0;
}

static bool
derive(struct sql_exec *x, const struct sql_query *q, const struct expr *equal,
    const struct sql_conjs *known, struct sql_conjs *to)
{
	for (int side = 0; side < 2; side++) {
		struct expr *from = equal->args[side],
			    *other = equal->args[!side];
		const struct expr *pin = find_pin(to, from);
		struct expr *e;

		pin = pin ? pin : find_pin(known, from);
		if (!pin || find_pin(to, other) || find_pin(known, other))
			continue;
		e = pin_other(x, pin, (uint32_t)pinned_argument(pin), other);
		if (!e)
			continue;
		sql_conjs_add(x, to,
		    (struct sql_conj){.e = e, .rels = sql_rels_of(q, e)});
		return true;
	}
	return false;
}

void
sql_derive_equalities(struct sql_exec *x, const struct sql_query *q,
    const struct sql_conjs *known, struct sql_conjs *to)
{
	/* Each round carries a constant one join further. */
	bool grown = q->n_rels > 1 && to->n <= 4 * SQL_RELS_MAX;

	for (uint32_t round = 0; grown && round < q->n_rels; round++) {
		grown = false;
		for (uint32_t i = 0, n = to->n; i < n; i++) {
			const struct expr *e = to->items[i].e;

			if (__builtin_popcountll(to->items[i].rels) == 2 &&
			    sql_is_hashable(e) &&
			    is_plain_column(q, e->args[0]) &&
			    is_plain_column(q, e->args[1]))
				grown |= derive(x, q, e, known, to);
		}
	}
}

/* ---- outer joins that are inner joins ---- */

/* Whether e is NULL whenever the columns of these relations are. */
static bool
is_null_with(const struct sql_query *q, const struct expr *e, uint64_t rels,
    unsigned depth)
{
	uint32_t n = e->n_args;

	if (e->node == EX_COLUMN)
		return sql_rels_of(q, e) & rels;
	if (e->node == EX_IN || e->node == EX_NOT || e->node == EX_TYPMOD)
		n = 1;
	else if (e->node != EX_CALL || !e->u.func->strict)
		return false;
	for (uint32_t i = 0; i < n && depth < REASONING_DEPTH_MAX; i++)
		if (is_null_with(q, e->args[i], rels, depth + 1))
			return true;
	return false;
}

static bool
fails_with(const struct sql_query *q, const struct expr *e, uint64_t rels,
    unsigned depth)
{
	bool any = false, all = true;

	if (e->node == EX_IS_NOT_NULL || e->node == EX_IS_TRUE ||
	    e->node == EX_IS_FALSE)
		return is_null_with(q, e->args[0], rels, 0);
	if (e->node == EX_ANY_OF)
		return is_null_with(q, e->args[1], rels, 0) ||
		       (is_equality(e->args[2]) &&
			   e->args[2]->args[0]->node == EX_BOUND &&
			   is_null_with(q, e->args[0], rels, 0));
	if (e->node != EX_AND && e->node != EX_OR)
		return is_null_with(q, e, rels, 0);
	for (uint32_t i = 0; i < e->n_args; i++) {
		bool fails = depth < REASONING_DEPTH_MAX &&
			     fails_with(q, e->args[i], rels, depth + 1);

		any |= fails;
		all &= fails;
	}
	return e->node == EX_AND ? any : all;
}

bool
sql_rejects_nulls(
    const struct sql_query *q, const struct sql_conjs *conjs, uint64_t rels)
{
	for (uint32_t i = 0; i < conjs->n; i++)
		if (conjs->items[i].rels & rels &&
		    fails_with(q, conjs->items[i].e, rels, 0))
			return true;
	return false;
}
