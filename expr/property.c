#include "expr/property.h"

#include "expr/func.h"

#define LOCAL_DEPTH 32

struct look {
	const struct expr *e;
	uint32_t next;
};

bool
ex_any_node(const struct expr *e, bool (*fn)(const struct expr *e, void *arg),
    void *arg)
{
	struct look local[LOCAL_DEPTH], *stack = local;
	struct arena *more = NULL;
	uint32_t depth = 0, cap = LOCAL_DEPTH;
	bool found = fn(e, arg);

	local[0] = (struct look){e, 0};
	for (depth = 1; !found && depth > 0;) {
		struct look *top = &stack[depth - 1];
		const struct expr *x;

		if (top->next == top->e->n_args) {
			depth--;
			continue;
		}
		x = top->e->args[top->next++];
		found = fn(x, arg);
		if (x->n_args == 0)
			continue;
		if (depth == cap) {
			struct look *grown;

			if (!more)
				more = arena_new(NULL, "walk");
			cap *= 2;
			grown = NEW_N(more, struct look, cap);
			memcpy(grown, stack, depth * sizeof *grown);
			stack = grown;
		}
		stack[depth++] = (struct look){x, 0};
	}
	arena_free(more);
	return found;
}

/* LIKE rejects a pattern that ends with the escape character. */
static bool
is_valid_pattern(const struct expr *e)
{
	const struct val *v = &e->u.con;

	return e->node == EX_CONST &&
	       (v->null || !v->u.s.len || v->u.s.p[v->u.s.len - 1] != '\\');
}

/* Whether a function can fail for this argument despite its properties: an
 * array whose elements may have no comparison, or a text search configuration
 * that may not exist. */
static bool
is_risky_argument(const struct expr *arg, uint32_t declared)
{
	uint32_t elem = declared == EX_ANYARRAY ? ex_type_elem(arg->type) : 0;

	if (elem)
		return ex_type_is_record(elem) || !ex_type(elem)->cmp;
	return declared == EX_REGCONFIG && arg->node != EX_CONST;
}

static unsigned
of_call(const struct expr *e)
{
	const struct ex_func *f = e->u.func, *cast;
	const struct expr *last;

	/* Without arguments, no value of a row can make it fail. */
	if (!e->n_args)
		return EX_ROBUST;
	last = e->args[e->n_args - 1];
	if (f->properties & EX_CHECKS_LIKE)
		return is_valid_pattern(last) ? EX_INFALLIBLE : 0;
	if (f->properties & EX_CHECKS_FIRST)
		return e->args[0]->node == EX_CONST ? EX_ROBUST : 0;
	if (f->properties & EX_CHECKS_LAST)
		return last->node == EX_CONST ? EX_ROBUST : 0;
	if (f->id == EX_FN_CAST_ARRAY || f->id == EX_FN_CAST_ARRAY_STABLE)
		return ex_find_cast(last->type, e->type, EX_IMPLICIT, &cast)
			   ? EX_ROBUST
			   : 0;
	if (f->properties & (EX_SAFE | EX_LENGTH_LIMIT) &&
	    is_risky_argument(e->args[0], f->args[0]))
		return EX_ROBUST;
	return f->properties;
}

bool
ex_node_is(const struct expr *e, unsigned wanted)
{
	if (e->node == EX_CALL)
		return of_call(e) & wanted;
	if (e->node == EX_TYPMOD && e->typmod >= 0)
		return e->type != EX_NUMERIC && wanted & EX_ROBUST;
	return wanted & EX_SAFE;
}

static bool
lacks_ev(const struct expr *e, void *wanted)
{
	return !ex_node_is(e, *(const unsigned *)wanted);
}

bool
ex_tree_is(const struct expr *e, unsigned wanted)
{
	return !ex_any_node(e, lacks_ev, &wanted);
}
