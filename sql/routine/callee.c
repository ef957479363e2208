#include "sql/routine/callee.h"

#include "sql/bind/extension.h"
#include "sql/routine/resolve.h"

struct err *
sql_callee_find(struct arena *a, const struct sql_env *env,
    const struct sql_signature *sig, struct sql_callee *out)
{
	const struct cl_routine *r;
	const struct ex_func *f;

	TRY(sql_function_find(a, env, sig, &r, &f));
	if (r ? r->form != CL_FUNCTION : f->variadic || f->ret == EX_ANY)
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "%s is not a normal function", sig->name.name);
	if (!r) {
		const struct ex_extension *x = sql_extension_of(f);
		const struct cl_object *o =
		    x ? sql_extension_installed(env, x) : NULL;

		*out = (struct sql_callee){{0, f->id, o ? o->id : 0}, {0},
		    f->n_args, f->ret, f->set != NULL};
		memcpy(out->args, f->args, sizeof f->args);
		return NULL;
	}
	*out = (struct sql_callee){.id.routine = r->id,
	    .result = r->returns,
	    .returns_set = r->returns_set};
	for (uint32_t i = 0; i < r->n_args; i++)
		if (cl_arg_is_input(&r->args[i]))
			out->args[out->n_args++] = r->args[i].type;
	return NULL;
}

struct err *
sql_callee_call(struct sql_bind *b, const struct cl_callee *f,
    struct expr **args, uint32_t n, int position, struct expr **out)
{
	const struct ex_func *g = f->built_in ? ex_func(f->built_in) : NULL;
	const struct cl_object *o =
	    cl_find(b->env->catalog, CL_ROUTINE, f->routine);
	struct sql_match m = {.at = NEW_N(b->arena, uint32_t, n),
	    .declared = NEW_N(b->arena, uint32_t, n)};
	uint32_t taken = 0;

	if (g) {
		ASSERT(g->n_args <= n);
		return sql_make_call(b, g, args, g->n_args, position, out);
	}
	/* Other sessions can drop the function of a temporary operator. */
	if (!o)
		return ERR(b->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "function with OID %u does not exist", cl_callee_oid(f));
	m.routine = &o->u.routine;
	for (uint32_t i = 0; i < m.routine->n_args; i++) {
		if (!cl_arg_is_input(&m.routine->args[i]))
			continue;
		ASSERT(taken < n);
		m.at[taken] = i;
		m.declared[taken++] = m.routine->args[i].type;
	}
	sql_routine_use(b, &(struct sql_name){.name = ""}, m.routine);
	return sql_routine_call(b, &m, args, taken, position, out);
}

struct expr *
sql_callee_planned(struct sql_bind *b, struct expr *call, bool may_inline)
{
	if (call->node != EX_CALL || !call->u.func->stored ||
	    sql_routine_deny(b->env, call))
		return call;
	/* An EX_LET of the body would capture a shared operand. */
	if (may_inline && !sql_expr_has(call, EX_BOUND))
		return sql_routine_planned(b, call);
	b->calls_routines = true;
	if (call->u.func->volatility == EX_VOLATILE)
		sql_note_volatile(b);
	return call;
}
