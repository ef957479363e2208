#include "expr/domain.h"

#include "expr/func_int.h"
#include "expr/input.h"

#define FN_DOMAIN_CHECK   1440000u
#define FN_READ_INTERVALS 1440001u
#define INTERVAL_ARRAY    1187u

struct err *
ex_domain_check(struct arena *a, uint32_t domain, struct val v)
{
	const struct ex_user_types *hook = ex_user_types();

	if (!hook || !hook->check_domain)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "domains cannot be used in this context");
	return hook->check_domain(hook->arg, a, domain, v);
}

struct expr *
ex_domain_cast(struct arena *a, struct expr *e, uint32_t domain)
{
	struct expr **args = NEW_N(a, struct expr *, 2), *call;

	args[0] = e;
	args[1] = ex_const(a, val_int(EX_OID, domain));
	call = ex_call(a, ex_func(FN_DOMAIN_CHECK), args, 2);
	call->type = e->type;
	call->typmod = e->typmod;
	call->shape = e->shape;
	call->position = e->position;
	call->domain = domain;
	return call;
}

bool
ex_is_domain_cast(const struct expr *e)
{
	return e->node == EX_CALL && !e->u.func->stored &&
	       e->u.func->id == FN_DOMAIN_CHECK;
}

BODY(domain_check)
{
	UNUSED(n);
	*out = args[0];
	return args[1].null ? NULL
			    : ex_domain_check(
				  ctx->arena, (uint32_t)args[1].u.i, args[0]);
}

struct expr *
ex_read_intervals(struct arena *a, struct expr *text, int32_t typmod)
{
	struct expr *args[] = {text, ex_const(a, val_int(EX_INT4, typmod))};

	return ex_call(
	    a, ex_func(FN_READ_INTERVALS), arena_dup(a, args, sizeof args), 2);
}

BODY(read_intervals)
{
	UNUSED(n);
	return ex_in_assigned(ctx->arena, ex_env_of(ctx), out->type,
	    (int32_t)args[1].u.i, args[0].u.s, out);
}

static const struct ex_func funcs[] = {
    FN_STABLE(FN_READ_INTERVALS, "skaidb.read_intervals", read_intervals,
	INTERVAL_ARRAY, EX_TEXT, EX_INT4),
    FN_NULLS(FN_DOMAIN_CHECK, "skaidb.domain_check", domain_check, EX_STABLE,
	EX_ANYELEMENT, EX_ANYELEMENT, EX_OID),
};
EX_FUNCS(ex_funcs_domain);
