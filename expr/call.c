/* Calls with named arguments or with VARIADIC. */
#include "expr/array/array.h"
#include "expr/func_int.h"
#include "expr/resolve_parts.h"

/* Unlike other functions, format() takes a NULL array as an empty one. */
#define FN_FORMAT 3539

uint32_t
ex_func_arg_named(const struct ex_func *f, const char *name)
{
	uint32_t i = 0;

	while (i < f->n_args && !(f->names && strcmp(f->names[i], name) == 0))
		i++;
	return i;
}

/* Fills in the declared type of each argument of the call; false if f cannot be
 * called so. */
static bool
matches(const struct ex_func *f, const struct ex_call_form *c, uint32_t *types)
{
	bool given[EX_ARGS_MAX] = {false};

	if (c->n > f->n_args || f->variadic != c->variadic)
		return false;
	for (uint32_t i = 0; i < c->n; i++) {
		uint32_t at = c->names && c->names[i]
				  ? ex_func_arg_named(f, c->names[i])
				  : i;

		if (at == f->n_args || given[at])
			return false;
		given[at] = true;
		types[i] = f->args[at];
		if (!c->variadic || i + 1 < c->n)
			continue;
		if (at + 1 != f->n_args)
			return false;
		if (types[i] != EX_ANY)
			types[i] = ex_type_array(types[i]);
	}
	for (uint32_t i = 0; i < f->n_args; i++)
		if (!given[i] &&
		    (i + f->n_opt < f->n_args || (i < c->n && !f->defaults)))
			return false;
	return true;
}

void
ex_collect_calls(struct ex_candidates *list, const struct ex_call_form *c)
{
	struct ex_call_form plain = *c;
	const struct ex_func *f;

	if (!c->names && !c->variadic) {
		ex_collect_funcs(list, c);
		return;
	}
	/* VARIADIC means nothing to a function that is not variadic. */
	plain.variadic = false;
	for (size_t i = 0; (f = ex_func_at(i)) != NULL; i++) {
		uint32_t types[EX_ARGS_MAX];

		if (f->ret != EX_ANY && str_eq(str_c(f->name), c->name) &&
		    (matches(f, c, types) || matches(f, &plain, types)))
			memcpy(ex_candidate_add(list, f), types,
			    c->n * sizeof *types);
	}
}

struct err *
ex_find_call(
    struct arena *a, const struct ex_call_form *c, const struct ex_func **out)
{
	struct ex_candidates list;

	if (c->n > EX_CALL_ARGS_MAX)
		return ex_find_func(a, c->name, c->types, c->n, out);
	*out = NULL;
	ex_candidates_init(&list, a, c->n);
	ex_collect_calls(&list, c);
	TRY(ex_choose_call(&list, c));
	*out = list.best;
	return NULL;
}

bool
ex_spreads(const struct expr *call)
{
	return call->n_args > 0 &&
	       call->args[call->n_args - 1]->node == EX_SPREAD;
}

struct err *
ex_spread(const struct ex_ctx *ctx, const struct expr *call, struct val **args,
    uint32_t *n)
{
	struct val array = (*args)[--*n], *all;
	struct ex_array r;

	if (array.null) {
		if (call->u.func->id != FN_FORMAT)
			*args = NULL;
		return NULL;
	}
	r = ex_array_open(array);
	TRY(ex_room(ctx, r.n * sizeof *all));
	all = NEW_N(ctx->arena, struct val, *n + r.n + 1);
	memcpy(all, *args, *n * sizeof *all);
	while (ex_array_next(&r, &all[*n]))
		++*n;
	*args = all;
	return NULL;
}
