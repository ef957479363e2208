#include "expr/pushdown/filter.h"

#include <stdlib.h>

#include "expr/op.h"

#define SEARCH_MIN 8u /* constants of an IN list that are worth sorting */

enum test_kind { TEST_EXPR, TEST_RANGE, TEST_AMONG };

struct test {
	enum test_kind kind;
	const struct expr *e; /* AMONG: the left operand */
	uint32_t col;         /* RANGE */
	int64_t min, max;
	struct val *sorted; /* AMONG: without NULLs */
	uint32_t n_sorted;
};

struct ex_filter {
	struct test *tests;
	uint32_t n;
};

static bool
is_integer(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8;
}

bool
ex_is_int_ordered(uint32_t type)
{
	return is_integer(type) || type == EX_DATE || type == EX_TIME ||
	       type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ;
}

static const char *
operator_name(const struct ex_func *f)
{
	const struct ex_op *op = ex_op_of(f);

	return op && op->left ? op->name : "";
}

/* Recognizes `column op constant`. */
static bool
as_range(const struct expr *e, struct test *t)
{
	const struct expr *col, *con;
	const char *op;
	int64_t v;

	if (e->node != EX_CALL || e->n_args != 2)
		return false;
	col = e->args[0];
	con = e->args[1];
	if (col->node != EX_COLUMN || con->node != EX_CONST ||
	    con->u.con.null ||
	    !(is_integer(col->type)
		    ? is_integer(con->type)
		    : ex_is_int_ordered(col->type) && col->type == con->type))
		return false;
	op = operator_name(e->u.func);
	v = con->u.con.u.i;
	*t = (struct test){
	    .kind = TEST_RANGE, .col = col->u.col, .min = v, .max = v};
	if (strcmp(op, "<=") == 0 || strcmp(op, "<") == 0) {
		t->min = INT64_MIN;
		return !__builtin_sub_overflow(v, op[1] != '=', &t->max);
	}
	if (strcmp(op, ">=") == 0 || strcmp(op, ">") == 0) {
		t->max = INT64_MAX;
		return !__builtin_add_overflow(v, op[1] != '=', &t->min);
	}
	return strcmp(op, "=") == 0;
}

bool
ex_filter_range(
    const struct expr *cond, uint32_t *column, int64_t *min, int64_t *max)
{
	struct test t;

	if (!as_range(cond, &t))
		return false;
	*column = t.col;
	*min = t.min;
	*max = t.max;
	return true;
}

static int
by_value(const void *x, const void *y)
{
	const struct val *v = x, *w = y;

	return ex_type(v->type)->cmp(*v, *w);
}

/* Recognizes `expression IN (constants)`. */
static bool
as_among(struct arena *a, const struct expr *e, struct test *t)
{
	uint32_t type = e->node == EX_IN ? e->args[0]->type : 0;

	if (e->n_args <= SEARCH_MIN ||
	    !(ex_is_int_ordered(type) || type == EX_TEXT ||
		type == EX_VARCHAR || type == EX_UUID || type == EX_NUMERIC))
		return false;
	*t = (struct test){.kind = TEST_AMONG,
	    .e = e->args[0],
	    .sorted = NEW_N(a, struct val, e->n_args)};
	for (uint32_t i = 1; i < e->n_args; i++) {
		if (e->args[i]->node != EX_CONST || e->args[i]->type != type)
			return false;
		if (!e->args[i]->u.con.null)
			t->sorted[t->n_sorted++] = e->args[i]->u.con;
	}
	qsort(t->sorted, t->n_sorted, sizeof *t->sorted, by_value);
	return true;
}

struct ex_filter *
ex_filter_new(struct arena *a, const struct expr *cond)
{
	struct ex_filter *f = NEW(a, struct ex_filter);

	f->n = cond->node == EX_AND ? cond->n_args : 1;
	f->tests = NEW_N(a, struct test, f->n);
	for (uint32_t i = 0; i < f->n; i++) {
		const struct expr *e =
		    cond->node == EX_AND ? cond->args[i] : cond;

		if (!as_range(e, &f->tests[i]) && !as_among(a, e, &f->tests[i]))
			f->tests[i] = (struct test){.kind = TEST_EXPR, .e = e};
	}
	return f;
}

static struct err *
test_among(const struct test *t, const struct ex_ctx *ctx, bool *out)
{
	struct val v;

	TRY(ex_eval(ctx, t->e, &v));
	*out =
	    !v.null && bsearch(&v, t->sorted, t->n_sorted, sizeof v, by_value);
	return NULL;
}

struct err *
ex_filter_test(const struct ex_filter *f, const struct ex_ctx *ctx, bool *out)
{
	*out = true;
	for (uint32_t i = 0; i < f->n && *out; i++) {
		const struct test *t = &f->tests[i];
		const struct val *v = &ctx->row[t->col];

		if (t->kind == TEST_RANGE)
			*out = !v->null && v->u.i >= t->min && v->u.i <= t->max;
		else if (t->kind == TEST_AMONG)
			TRY(test_among(t, ctx, out));
		else
			TRY(ex_test(ctx, t->e, out));
	}
	return NULL;
}
