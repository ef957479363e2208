#include "expr/pushdown/filter_int.h"

#include "expr/datetime/datetime.h"
#include "expr/func_define.h"
#include "expr/op.h"
#include "expr/scalar/integer.h"
#include "expr/user_type.h"

#define FN_LIKE     850u
#define FN_NOT_LIKE 851u
#define FN_ENUM_EQ  3508u /* the first of the six comparisons */
#define FN_ENUM_GE  3513u
#define PATTERN_MAX 64u
/* Simple tests cannot be interrupted, so a filter has only so many. */
#define TESTS_MAX   256u
#define NESTING_MAX 4u
/* An IN list becomes a bitmap if that takes no more bits for each value. */
#define BITS_PER_VALUE 1024u
#define BITS_MAX       (1u << 24)

bool
ex_is_int_ordered(uint32_t type)
{
	return ex_is_integer(type) || type == EX_DATE || type == EX_TIME ||
	       type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ;
}

static bool
compare_as_integers(uint32_t x, uint32_t y)
{
	return ex_is_integer(x) ? ex_is_integer(y)
				: ex_is_int_ordered(x) && x == y;
}

/* The value of an enum is its rank, which is a string of bytes. */
static bool
compares_as_bytes(uint32_t type)
{
	return ex_is_bytewise(type) ||
	       (ex_type_kind(type) == EX_KIND_ENUM && !ex_type_elem(type));
}

/* ---- comparisons ---- */

static bool
is_plain(const struct ex_func *f)
{
	const struct ex_funcs *plain = &ex_funcs_compare;

	return (uintptr_t)f - (uintptr_t)plain->p <
		   plain->n * sizeof *plain->p ||
	       (!f->stored && f->id >= FN_ENUM_EQ && f->id <= FN_ENUM_GE);
}

/* Returns the outcomes for which e is true; 0 if e is no plain comparison. */
static unsigned
outcomes_of(const struct expr *e)
{
	const struct ex_op *op;
	unsigned accepts = 0;

	if (e->node != EX_CALL || e->n_args != 2 || !is_plain(e->u.func))
		return 0;
	op = ex_op_of(e->u.func);
	for (const char *c = op ? op->name : ""; *c; c++) {
		if (!strchr("<=>", *c))
			return 0;
		accepts |= *c == '<' ? LESS : *c == '=' ? EQUAL : GREATER;
	}
	return accepts;
}

static bool
as_column(const struct expr *e, uint32_t *column)
{
	if (e->node == EX_TYPMOD && e->type == EX_TEXT && e->typmod < 0 &&
	    e->args[0]->type == EX_VARCHAR)
		e = e->args[0];
	*column = e->u.col;
	return e->node == EX_COLUMN;
}

/* The constant is v itself or, unless `exact`, lies between v and v + 1. */
static bool
set_range(struct test *t, int64_t v, bool exact)
{
	unsigned accepts = t->accepts;

	t->kind = TEST_RANGE;
	t->negated = accepts == (LESS | GREATER);
	t->min = t->max = v;
	if (t->negated || accepts == EQUAL)
		return exact;
	if (accepts & LESS) {
		t->min = INT64_MIN;
		return !__builtin_sub_overflow(
		    v, exact && !(accepts & EQUAL), &t->max);
	}
	t->max = INT64_MAX;
	return !__builtin_add_overflow(
	    v, !exact || !(accepts & EQUAL), &t->min);
}

static bool
against_constant(struct test *t, uint32_t type, struct val v)
{
	int64_t us;

	if (compare_as_integers(type, v.type))
		return set_range(t, v.u.i, true);
	if (type == EX_DATE && v.type == EX_TIMESTAMP)
		return dt_ts_ok(v.u.i) &&
		       set_range(t, v.u.i / DT_DAY - (v.u.i % DT_DAY < 0),
			   v.u.i % DT_DAY == 0);
	if (type == EX_TIMESTAMP && v.type == EX_DATE)
		return !__builtin_mul_overflow(v.u.i, DT_DAY, &us) &&
		       set_range(t, us, true);
	t->kind = TEST_COMPARE;
	t->constant = v;
	t->cmp = compares_as_bytes(type) ? NULL : ex_type(type)->cmp;
	return type == v.type &&
	       (compares_as_bytes(type) || type == EX_NUMERIC ||
		   type == EX_BOOL || type == EX_BPCHAR || type == EX_FLOAT8 ||
		   type == EX_FLOAT4);
}

static bool
as_comparison(const struct expr *e, struct test *t)
{
	unsigned accepts = outcomes_of(e);
	const struct expr *left, *right;
	bool swapped;

	if (!accepts)
		return false;
	swapped = e->args[0]->node == EX_CONST;
	left = e->args[swapped];
	right = e->args[!swapped];
	if (swapped)
		accepts = (accepts & EQUAL) | (accepts & LESS ? GREATER : 0) |
			  (accepts & GREATER ? LESS : 0);
	*t = (struct test){.kind = TEST_PAIR, .accepts = accepts};
	if (!as_column(left, &t->column))
		return false;
	if (right->node == EX_CONST)
		return !right->u.con.null &&
		       against_constant(t, left->type, right->u.con);
	return as_column(right, &t->other) &&
	       compare_as_integers(left->type, right->type);
}

bool
ex_filter_range(
    const struct expr *cond, uint32_t *column, int64_t *min, int64_t *max)
{
	struct test t;

	if (!as_comparison(cond, &t) || t.kind != TEST_RANGE || t.negated)
		return false;
	*column = t.column;
	*min = t.min;
	*max = t.max;
	return true;
}

/* ---- lists ---- */

static void
set_integers(struct arena *a, struct test *t, const int64_t *values, uint32_t n)
{
	uint64_t span;
	uint8_t *bits;

	t->min = t->max = values[0];
	for (uint32_t i = 1; i < n; i++) {
		t->min = values[i] < t->min ? values[i] : t->min;
		t->max = values[i] > t->max ? values[i] : t->max;
	}
	span = (uint64_t)t->max - (uint64_t)t->min;
	if (span / BITS_PER_VALUE > n + 64 || span > BITS_MAX) {
		t->kind = TEST_HASHED;
		t->set = ex_keymap_new(a, (const uint32_t[]){EX_INT8}, 1, n);
		for (uint32_t i = 0; i < n; i++)
			ex_keymap_add(t->set, &(struct val){.u.i = values[i]});
		return;
	}
	t->kind = TEST_BITMAP;
	/* The bit after the last stands for all values outside the range. */
	t->bits = bits = NEW_N(a, uint8_t, span / 8 + 2);
	for (uint32_t i = 0; i < n; i++) {
		uint64_t bit = (uint64_t)values[i] - (uint64_t)t->min;

		bits[bit / 8] |= (uint8_t)(1u << bit % 8);
	}
}

/* Recognizes `column IN (constants)` without a NULL. */
static bool
is_list(const struct expr *e, uint32_t *column)
{
	if (e->node != EX_IN || e->n_args < 2 || !as_column(e->args[0], column))
		return false;
	for (uint32_t i = 1; i < e->n_args; i++)
		if (e->args[i]->node != EX_CONST || e->args[i]->u.con.null ||
		    e->args[i]->type != e->args[0]->type)
			return false;
	return true;
}

static bool
as_list(struct arena *a, const struct expr *e, struct test *t)
{
	uint32_t type, n = e->n_args - 1;
	int64_t *values;

	if (!is_list(e, &t->column))
		return false;
	type = e->args[0]->type;
	if (ex_is_int_ordered(type)) {
		values = NEW_N(a, int64_t, n);
		for (uint32_t i = 0; i < n; i++)
			values[i] = e->args[i + 1]->u.con.u.i;
		set_integers(a, t, values, n);
		return true;
	}
	if (compares_as_bytes(type))
		type = EX_BYTEA;
	else if (type != EX_BPCHAR)
		return false;
	t->kind = TEST_HASHED;
	t->set = ex_keymap_new(a, &type, 1, n);
	for (uint32_t i = 0; i < n; i++)
		ex_keymap_add(t->set, &e->args[i + 1]->u.con);
	return true;
}

/* ---- conditions ---- */

static bool
as_like(const struct expr *e, struct test *t)
{
	struct str pattern;

	if (e->node != EX_CALL ||
	    (e->u.func->id != FN_LIKE && e->u.func->id != FN_NOT_LIKE) ||
	    e->args[1]->node != EX_CONST || e->args[1]->u.con.null)
		return false;
	pattern = e->args[1]->u.con.u.s;
	if (!pattern.len || pattern.len > PATTERN_MAX ||
	    memchr(pattern.p, '_', pattern.len) ||
	    memchr(pattern.p, '\\', pattern.len) ||
	    !as_column(e->args[0], &t->column))
		return false;
	t->kind = TEST_LIKE;
	t->negated ^= e->u.func->id == FN_NOT_LIKE;
	t->constant = e->args[1]->u.con;
	return true;
}

static bool
as_simple(struct arena *a, const struct expr *e, unsigned depth,
    uint32_t *n_tests, struct test *t)
{
	if (++*n_tests > TESTS_MAX)
		return false;
	*t = (struct test){.negated = e->node == EX_NOT};
	if (t->negated)
		e = e->args[0];
	switch (e->node) {
	case EX_COLUMN:
		t->column = e->u.col;
		t->accepts = EQUAL;
		return against_constant(t, e->type, val_bool(!t->negated));
	case EX_IN:
		return as_list(a, e, t);
	case EX_IS_NULL:
	case EX_IS_NOT_NULL:
		t->kind = TEST_NULL;
		t->negated ^= e->node == EX_IS_NOT_NULL;
		return as_column(e->args[0], &t->column);
	case EX_AND:
	case EX_OR:
		if (t->negated || depth == NESTING_MAX || e->n_args > TESTS_MAX)
			return false;
		t->kind = e->node == EX_AND ? TEST_AND : TEST_OR;
		t->n_args = e->n_args;
		t->args = NEW_N(a, struct test, e->n_args);
		for (uint32_t i = 0; i < e->n_args; i++)
			if (!as_simple(
				a, e->args[i], depth + 1, n_tests, &t->args[i]))
				return false;
		return true;
	default:
		return as_like(e, t) || (!t->negated && as_comparison(e, t));
	}
}

/* Lets the two bounds of a BETWEEN share one test. */
static bool
narrows(struct test *last, const struct test *t)
{
	if (last->kind != TEST_RANGE || t->kind != TEST_RANGE ||
	    last->column != t->column || last->negated || t->negated ||
	    t->min > last->max || t->max < last->min)
		return false;
	last->min = t->min > last->min ? t->min : last->min;
	last->max = t->max < last->max ? t->max : last->max;
	return true;
}

static uint32_t
n_conjuncts(const struct expr *cond)
{
	return cond->node == EX_AND ? cond->n_args : 1;
}

static struct expr *
conjunct(const struct expr *cond, uint32_t i)
{
	return cond->node == EX_AND ? cond->args[i]
				    : (struct expr *)(uintptr_t)cond;
}

struct ex_filter *
ex_filter_new(struct arena *a, const struct expr *cond)
{
	struct ex_filter *f = NEW(a, struct ex_filter);
	struct test *all = &f->simple;
	uint32_t n = n_conjuncts(cond), n_tests = 0;

	all->kind = TEST_AND;
	all->args = NEW_N(a, struct test, n);
	f->rest = NEW_N(a, const struct expr *, n);
	for (uint32_t i = 0; i < n; i++) {
		struct test *t = &all->args[all->n_args];

		if (!as_simple(a, conjunct(cond, i), 0, &n_tests, t))
			f->rest[f->n_rest++] = conjunct(cond, i);
		else if (!all->n_args || !narrows(t - 1, t))
			all->n_args++;
	}
	return f;
}

/* ---- the packed form ----
 *
 *   PACKED_FORMAT (1) length condition { count { difference } }
 *
 * List i replaces conjunct i of the condition, which is `column IS NOT NULL`.
 * A difference from the previous value is a zigzag varint, modulo 2^64. */

#define PACKED_FORMAT 0x81u /* apart from those of ex_encode */
#define PACKED_MIN    16u   /* values of a list */
#define PACKED_LISTS  8u

static void
pack_list(struct buf *b, const struct expr *e)
{
	uint64_t last = 0;

	buf_varint(b, e->n_args - 1);
	for (uint32_t i = 1; i < e->n_args; i++) {
		uint64_t step = (uint64_t)e->args[i]->u.con.u.i - last;

		buf_varint(b, step << 1 ^ (0 - (step >> 63)));
		last += step;
	}
}

void
ex_filter_encode(struct buf *b, const struct expr *cond)
{
	struct arena *a = b->arena;
	uint32_t n = n_conjuncts(cond), n_lists = 0, column;
	struct expr **args = NEW_N(a, struct expr *, n);
	struct buf lists, tree;

	buf_init(&lists, a);
	for (uint32_t i = 0; i < n; i++) {
		struct expr *e = args[i] = conjunct(cond, i);

		if (e->n_args <= PACKED_MIN || n_lists == PACKED_LISTS ||
		    !ex_is_int_ordered(e->args[0]->type) ||
		    !is_list(e, &column))
			continue;
		pack_list(&lists, e);
		memmove(args + n_lists + 1, args + n_lists,
		    (i - n_lists) * sizeof *args);
		args[n_lists++] = ex_op(a, EX_IS_NOT_NULL, EX_BOOL, e->args, 1);
	}
	if (!n_lists) {
		ex_encode(b, cond);
		return;
	}
	buf_init(&tree, a);
	ex_encode(&tree, n > 1 ? ex_op(a, EX_AND, EX_BOOL, args, n) : *args);
	buf_u8(b, PACKED_FORMAT);
	buf_lenstr(b, buf_view(&tree));
	buf_str(b, buf_view(&lists));
}

static bool
unpack_list(
    struct arena *a, struct cur *c, const struct expr *e, struct test *t)
{
	uint64_t n = cur_varint(c), last = 0;
	int64_t *values;

	if (!n || n > c->left || n > EX_NODES_MAX ||
	    e->node != EX_IS_NOT_NULL || e->args[0]->node != EX_COLUMN ||
	    !ex_is_int_ordered(e->args[0]->type))
		return false;
	values = NEW_N(a, int64_t, n);
	for (uint64_t i = 0; i < n; i++) {
		uint64_t step = cur_varint(c);

		last += step >> 1 ^ (0 - (step & 1));
		values[i] = (int64_t)last;
	}
	t->negated = false;
	set_integers(a, t, values, (uint32_t)n);
	return cur_ok(c);
}

struct err *
ex_filter_decode(struct arena *a, struct str bytes,
    const struct ex_filter **out, struct expr **weaker)
{
	struct cur c = cur_of(bytes);
	bool packed = cur_u8(&c) == PACKED_FORMAT;
	struct ex_filter *f;

	TRY(ex_decode(a, packed ? cur_lenstr(&c) : bytes, weaker));
	if ((*weaker)->type != EX_BOOL)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed scan: the filter is no condition");
	*out = f = ex_filter_new(a, *weaker);
	for (uint32_t i = 0; packed && c.left; i = ++f->n_packed)
		if (i == f->simple.n_args || i == PACKED_LISTS ||
		    !unpack_list(
			a, &c, conjunct(*weaker, i), &f->simple.args[i]))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "malformed scan: a list of the filter");
	return NULL;
}

struct ex_filter *
ex_filter_of_part(
    struct arena *a, const struct expr *part, const struct ex_filter *whole)
{
	struct ex_filter *f = ex_filter_new(a, part);

	for (uint32_t i = 0; i < f->simple.n_args; i++) {
		struct test *t = &f->simple.args[i];

		for (uint32_t k = 0; k < whole->n_packed; k++)
			if (t->kind == TEST_NULL && t->negated &&
			    t->column == whole->simple.args[k].column)
				*t = whole->simple.args[k];
	}
	return f;
}
