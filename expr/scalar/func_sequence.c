/* Functions of sequences.  What a sequence is, the environment knows: each call
 * goes there, and may wait. */
#include "expr/func_int.h"
#include "expr/scalar/identity.h"

static struct err *
call(const struct ex_ctx *ctx, struct ex_sequence *s, struct val *out)
{
	const struct ex_env *env = ex_env_of(ctx);

	if (!env->sequence)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "sequences cannot be used in this context");
	TRY(env->sequence(env->arg, ctx->arena, s));
	ex_set_int(out, s->value);
	return NULL;
}

BODY(nextval)
{
	struct ex_sequence s = {EX_NEXTVAL, (uint32_t)args[0].u.i, 0, false};

	UNUSED(n);
	return call(ctx, &s, out);
}

BODY(next_identity)
{
	struct ex_sequence s = {
	    EX_NEXTVAL, (uint32_t)args[0].u.i, EX_DRAW_FOR_IDENTITY, false};

	UNUSED(n);
	return call(ctx, &s, out);
}

void
ex_draw_for_identity(struct arena *a, struct expr *e)
{
	struct ex_func *f;

	if (e->node != EX_CALL || e->u.func->fn != nextval)
		return;
	f = arena_dup(a, e->u.func, sizeof *f);
	f->fn = next_identity;
	e->u.func = f;
}

/* The only argument that is no constant, else NULL. */
static const struct expr *
only_argument(const struct expr *e)
{
	const struct expr *only = NULL;

	if (e->node != EX_TYPMOD &&
	    (e->node != EX_CALL || e->u.func->volatility == EX_VOLATILE))
		return NULL;
	for (uint32_t i = 0; i < e->n_args; i++) {
		if (e->args[i]->node == EX_CONST)
			continue;
		if (only)
			return NULL;
		only = e->args[i];
	}
	return only;
}

uint32_t
ex_draws(const struct expr *e)
{
	const struct expr *in;

	while ((in = only_argument(e)))
		e = in;
	if (e->node != EX_CALL ||
	    (e->u.func->fn != nextval && e->u.func->fn != next_identity) ||
	    e->args[0]->node != EX_CONST || e->args[0]->u.con.null)
		return 0;
	return (uint32_t)e->args[0]->u.con.u.i;
}

bool
ex_draws_identity(const struct expr *e)
{
	return e->u.func->fn == next_identity;
}

BODY(currval)
{
	struct ex_sequence s = {EX_CURRVAL, (uint32_t)args[0].u.i, 0, false};

	UNUSED(n);
	return call(ctx, &s, out);
}

BODY(lastval)
{
	struct ex_sequence s = {EX_LASTVAL, 0, 0, false};

	UNUSED(args);
	UNUSED(n);
	return call(ctx, &s, out);
}

BODY(setval)
{
	struct ex_sequence s = {EX_SETVAL, (uint32_t)args[0].u.i, args[1].u.i,
	    n < 3 || args[2].u.b};

	return call(ctx, &s, out);
}

BODY(serial_sequence)
{
	const struct ex_env *env = ex_env_of(ctx);
	struct str name;

	UNUSED(n);
	if (!env->serial)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "pg_get_serial_sequence() cannot be called in this "
		    "context");
	TRY(env->serial(env->arg, ctx->arena, args[0].u.s, args[1].u.s, &name));
	if (name.len)
		ex_set_str(out, name);
	return NULL;
}

BODY(text_regclass)
{
	UNUSED(n);
	return ex_in(
	    ctx->arena, ex_env_of(ctx), EX_REGCLASS, -1, args[0].u.s, out);
}

static const struct ex_func funcs[] = {
    FN_VOLATILE_IS(
	EX_DRAWS | EX_UNDOABLE, 1574, "nextval", nextval, EX_INT8, EX_REGCLASS),
    FN_VOLATILE_IS(EX_USES_SEQUENCE_STATE | EX_UNDOABLE, 1575, "currval",
	currval, EX_INT8, EX_REGCLASS),
    FN_VOLATILE_IS(EX_USES_SEQUENCE_STATE, 1576, "setval", setval, EX_INT8,
	EX_REGCLASS, EX_INT8),
    FN_VOLATILE_IS(EX_USES_SEQUENCE_STATE, 1765, "setval", setval, EX_INT8,
	EX_REGCLASS, EX_INT8, EX_BOOL),
    FN_VOLATILE_IS(EX_USES_SEQUENCE_STATE | EX_UNDOABLE, 2559, "lastval",
	lastval, EX_INT8),
    FN_STABLE(1665, "pg_get_serial_sequence", serial_sequence, EX_TEXT, EX_TEXT,
	EX_TEXT),
    FN_STABLE(1079, "regclass", text_regclass, EX_REGCLASS, EX_TEXT),
    FN_STABLE(1000109, "regclass", text_regclass, EX_REGCLASS, EX_VARCHAR),
};
EX_FUNCS(ex_funcs_sequence);
