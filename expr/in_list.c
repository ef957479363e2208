/* IN with a list of constants: how it comes about and how it is searched. */

#include "base/guard.h"
#include "cluster/msg.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/expr_int.h"
#include "expr/op.h"
#include "expr/quantifier.h"

/* A list with fewer items is scanned. */
#define SORTED_MIN 9

struct sorted {
	/* A rewritten copy of the node keeps its site. These tell whether the
	 * copy still has the same list. */
	uint32_t n_args;
	const struct expr *first, *last;
	struct str array; /* instead of those, for ANY and ALL */
	int (*cmp)(struct val x, struct val y);
	bool has_null;
	bool disordered; /* as they were added */
	uint32_t n;
	struct val values[];
};

static struct sorted *
sorted_new(struct arena *a, uint32_t type, uint32_t room)
{
	struct sorted *s =
	    arena_alloc_raw(a, sizeof *s + room * sizeof *s->values);

	*s = (struct sorted){.cmp = ex_type(type)->cmp};
	return s;
}

static void
sorted_add(struct sorted *s, const struct val *v)
{
	guard_poll();
	if (v->null) {
		s->has_null = true;
		return;
	}
	if (s->n && !s->disordered)
		s->disordered = ex_item_order(&s->values[s->n - 1], v) > 0;
	s->values[s->n++] = *v;
}

static struct ex_site *
sorted_end(struct arena *a, struct sorted *s)
{
	struct ex_site *site = ex_site_new(a);

	if (s->disordered)
		guard_sort(s->values, s->n, sizeof *s->values, ex_item_order);
	site->state = s;
	return site;
}

static struct ex_site *
sort_list(struct arena *a, const struct expr *e)
{
	struct sorted *s;

	if (e->n_args <= SORTED_MIN || !ex_has_order(e->args[0]->type))
		return NULL;
	for (uint32_t i = 1; i < e->n_args; i++, guard_poll())
		if (e->args[i]->node != EX_CONST)
			return NULL;
	s = sorted_new(a, e->args[0]->type, e->n_args);
	s->n_args = e->n_args;
	s->first = e->args[1];
	s->last = e->args[e->n_args - 1];
	for (uint32_t i = 1; i < e->n_args; i++)
		sorted_add(s, &e->args[i]->u.con);
	return sorted_end(a, s);
}

struct preparation {
	struct arena *arena;
	const struct expr *e;
	struct ex_site *site;
};

static struct err *
prepare(void *arg)
{
	struct preparation *p = arg;

	p->site = sort_list(p->arena, p->e);
	return NULL;
}

/* Decoding, whose lists are shorter, must not yield. After a cancel or a lack
 * of memory the list stays unsorted. */
struct ex_site *
ex_in_prepare(struct arena *a, const struct expr *e)
{
	struct preparation p = {a, e, NULL};

	if (e->n_args <= EX_NODES_MAX)
		return sort_list(a, e);
	return guard_run_ambient(a, prepare, &p) ? NULL : p.site;
}

static const struct sorted *
sorted_of(const struct expr *e)
{
	const struct sorted *s = e->site ? e->site->state : NULL;
	const struct expr *first = e->args[1];

	if (!s)
		return NULL;
	if (e->node == EX_IN)
		return s->n_args == e->n_args && s->first == first &&
			       s->last == e->args[e->n_args - 1]
			   ? s
			   : NULL;
	return first->node == EX_CONST && !first->u.con.null &&
		       first->u.con.u.s.p == s->array.p &&
		       first->u.con.u.s.len == s->array.len
		   ? s
		   : NULL;
}

bool
ex_in_search(const struct expr *e, struct val x, struct val *out)
{
	const struct sorted *s = e->site ? sorted_of(e) : NULL;
	bool when_found = e->node != EX_ALL_OF;
	uint32_t low = 0, high;

	if (!s)
		return false;
	if (x.null) {
		*out = val_null(EX_BOOL);
		return true;
	}
	for (high = s->n; low < high;) {
		uint32_t middle = low + (high - low) / 2;
		int c = s->cmp(x, s->values[middle]);

		if (c == 0) {
			*out = val_bool(when_found);
			return true;
		}
		if (c < 0)
			high = middle;
		else
			low = middle + 1;
	}
	*out = s->has_null ? val_null(EX_BOOL) : val_bool(!when_found);
	return true;
}

/* ---- x = ANY (constant array) ---- */

static bool
is_operator(const struct ex_func *f, const char *name)
{
	const struct ex_op *op = ex_op_of(f);

	return op && strcmp(op->name, name) == 0;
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
	       ex_are_quantified(test->args[0], test->args[1]) &&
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

/* A list of that length would neither be sent to nodes nor become keys, and
 * every walk of the tree would visit it. So the test keeps its array. */
static struct expr *
with_sorted_array(struct arena *a, struct expr *e, struct ex_array *r)
{
	struct sorted *s = sorted_new(a, ex_type_elem(e->args[1]->type), r->n);
	struct val v;

	s->array = e->args[1]->u.con.u.s;
	while (ex_array_next(r, &v))
		sorted_add(s, &v);
	e = arena_dup(a, e, sizeof *e);
	e->site = sorted_end(a, s);
	return e;
}

static struct expr *
list_of_array(struct arena *a, struct expr *e)
{
	struct expr *x = unlabelled(e->args[0]);
	uint32_t type = x->type, n = 1;
	int64_t max = int_max(type);
	struct expr **args, *items, *in;
	struct ex_array r;

	if (e->args[1]->node != EX_CONST || e->args[1]->u.con.null ||
	    !tests_equality(e) || sorted_of(e))
		return e;
	r = ex_array_open(e->args[1]->u.con);
	if (r.n > EX_NODES_MAX && e->args[1]->u.con.u.s.len > CL_EXPR_MAX)
		return with_sorted_array(a, e, &r);
	args = NEW_N(a, struct expr *, r.n + 1);
	args[0] = x;
	items = NEW_N(a, struct expr, r.n + 1);
	for (; ex_array_next(&r, &items->u.con); guard_poll()) {
		struct val *v = &items->u.con;

		items->node = EX_CONST;
		items->type = v->type = type;
		items->typmod = -1;
		/* An integer beyond the type's range equals nothing. */
		if (v->null || !max || (v->u.i <= max && v->u.i >= -max - 1))
			args[n++] = items++;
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
