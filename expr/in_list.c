/* IN with a list of constants: how it comes about and how it is searched. */
#include <stdlib.h>

#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/expr_int.h"
#include "expr/op.h"

/* A list with fewer items is scanned. */
#define SORTED_MIN 9

struct sorted {
	/* A rewritten copy of the node keeps its site. These tell whether the
	 * copy still has the same list. */
	uint32_t n_args;
	const struct expr *first, *last;
	int (*cmp)(struct val x, struct val y);
	bool has_null;
	uint32_t n;
	struct val values[];
};

static int
by_value(const void *x, const void *y)
{
	return ex_item_cmp(*(const struct val *)x, *(const struct val *)y);
}

struct ex_site *
ex_in_prepare(struct arena *a, const struct expr *e)
{
	struct ex_site *site;
	struct sorted *s;

	if (e->n_args <= SORTED_MIN || !ex_has_order(e->args[0]->type))
		return NULL;
	for (uint32_t i = 1; i < e->n_args; i++)
		if (e->args[i]->node != EX_CONST)
			return NULL;
	s = arena_alloc(a, sizeof *s + e->n_args * sizeof *s->values);
	s->n_args = e->n_args;
	s->first = e->args[1];
	s->last = e->args[e->n_args - 1];
	s->cmp = ex_type(e->args[0]->type)->cmp;
	for (uint32_t i = 1; i < e->n_args; i++) {
		if (e->args[i]->u.con.null)
			s->has_null = true;
		else
			s->values[s->n++] = e->args[i]->u.con;
	}
	guard_sort(s->values, s->n, sizeof *s->values, by_value);
	site = ex_site_new(a);
	site->state = s;
	return site;
}

bool
ex_in_search(const struct expr *e, struct val x, struct val *out)
{
	const struct sorted *s = e->site ? e->site->state : NULL;
	uint32_t low = 0, high;

	if (!s || s->n_args != e->n_args || s->first != e->args[1] ||
	    s->last != e->args[e->n_args - 1])
		return false;
	for (high = s->n; low < high;) {
		uint32_t middle = low + (high - low) / 2;
		int c = s->cmp(x, s->values[middle]);

		if (c == 0) {
			*out = val_bool(true);
			return true;
		}
		if (c < 0)
			high = middle;
		else
			low = middle + 1;
	}
	*out = s->has_null ? val_null(EX_BOOL) : val_bool(false);
	return true;
}

/* ---- x = ANY (constant array) ---- */

static bool
is_operator(const struct ex_func *f, const char *name)
{
	const struct ex_op *op = ex_op_of(f);

	return op && strcmp(op->name, name) == 0;
}

static bool
is_bound(const struct expr *e, uint32_t i)
{
	return e->node == EX_BOUND && e->u.col == i;
}

/* The largest value of an integer type; 0 for other types. */
static int64_t
int_max(uint32_t type)
{
	return type == EX_INT2   ? INT16_MAX
	       : type == EX_INT4 ? INT32_MAX
	       : type == EX_INT8 ? INT64_MAX
				 : 0;
}

/* Whether the test is `=` (for ALL, `<>`) as the type's own order has it. */
static bool
tests_equality(const struct expr *e)
{
	const struct expr *test = e->args[2];
	uint32_t left = e->args[0]->type,
		 right = ex_type_elem(e->args[1]->type);

	return test->node == EX_CALL && test->n_args == 2 &&
	       is_bound(test->args[0], 0) && is_bound(test->args[1], 1) &&
	       (left == right || (int_max(left) && int_max(right))) &&
	       ex_has_order(left) && !ex_type_is_record(left) &&
	       is_operator(test->u.func, e->node == EX_ANY_OF ? "=" : "<>");
}

/* Drops the implicit cast from varchar to text, which IN does not have, so that
 * both forms match the same partial index. */
static struct expr *
unlabelled(struct expr *e)
{
	bool added = e->node == EX_TYPMOD && !e->u.explicit_cast &&
		     e->type == EX_TEXT && e->args[0]->type == EX_VARCHAR;

	return added ? e->args[0] : e;
}

static struct expr *
list_of_array(struct arena *a, struct expr *e)
{
	struct expr *x = unlabelled(e->args[0]);
	uint32_t type = x->type, n = 1;
	int64_t max = int_max(type);
	struct expr **args, *in;
	struct ex_array r;
	struct val v;

	if (e->args[1]->node != EX_CONST || e->args[1]->u.con.null ||
	    !tests_equality(e))
		return e;
	r = ex_array_open(e->args[1]->u.con);
	args = NEW_N(a, struct expr *, r.n + 1);
	args[0] = x;
	while (ex_array_next(&r, &v) && !arena_check(a)) {
		v.type = type;
		/* An integer beyond the type's range equals nothing. */
		if (v.null || !max || (v.u.i <= max && v.u.i >= -max - 1))
			args[n++] = ex_const(a, v);
	}
	if (n == 1 || arena_check(a))
		return e;
	in = ex_op(a, EX_IN, EX_BOOL, args, n);
	in->position = e->position;
	in->site = ex_in_prepare(a, in);
	if (e->node == EX_ANY_OF)
		return in;
	return ex_op(a, EX_NOT, EX_BOOL, arena_dup(a, &in, sizeof in), 1);
}

struct conversion {
	struct arena *arena;
	struct expr *e;
};

static struct err *
convert(void *arg)
{
	struct conversion *c = arg;

	c->e = list_of_array(c->arena, c->e);
	return NULL;
}

/* After a cancel or a lack of memory the test stays as it is, which
 * gives the same result. */
struct expr *
ex_in_of_array(struct arena *a, struct expr *e)
{
	struct conversion c = {a, e};

	return guard_run_ambient(a, convert, &c) ? e : c.e;
}
