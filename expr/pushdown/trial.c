#include "expr/pushdown/trial.h"

#include "base/crash.h"
#include "base/guard.h"
#include "base/sandbox.h"
#include "expr/func_define.h"

_Thread_local struct ex_trials *ex_trials;

static bool
is_in(const struct ex_funcs *area, const struct ex_func *f)
{
	return (uintptr_t)f - (uintptr_t)area->p < area->n * sizeof *f;
}

static bool
is_trusted(const struct expr *call)
{
	const struct ex_func *f = call->u.func;

	if (call->n_args == 1 && is_in(&ex_funcs_cast, f))
		return call->args[0]->type == EX_VARCHAR &&
		       call->type == EX_TEXT;
	return is_in(&ex_funcs_compare, f) || is_in(&ex_funcs_int, f);
}

uint64_t
ex_untrusted_calls(const struct expr *e)
{
	uint64_t calls = 0;

	if (!e)
		return 0;
	if (e->node == EX_CALL && !is_trusted(e))
		calls = UINT64_C(1) << (e->u.func->id * 2654435761u >> 26);
	for (uint32_t i = 0; i < e->n_args; i++)
		calls |= ex_untrusted_calls(e->args[i]);
	return calls;
}

static uint64_t
calls_of_encoded(struct str tree)
{
	struct arena *a;
	struct expr *e;
	uint64_t calls;

	if (!tree.len)
		return 0;
	a = guard_arena("index expression");
	calls = ex_decode(a, tree, &e) ? 0 : ex_untrusted_calls(e);
	arena_free(a);
	return calls;
}

uint64_t
ex_index_untrusted_calls(const struct cl_index *x)
{
	uint64_t calls = calls_of_encoded(x->where);

	for (uint32_t i = 0; i < x->n_columns; i++)
		calls |= calls_of_encoded(x->columns[i].expr);
	return calls;
}

/* Returns a copy of e with the row's values in place of its columns. */
static struct expr *
with_values(struct arena *a, const struct ex_ctx *ctx, const struct expr *e)
{
	struct expr *copy = arena_dup(a, e, sizeof *e);

	if (e->node == EX_COLUMN && e->u.col < ctx->n_row &&
	    ctx->row[e->u.col].type == e->type) {
		copy->node = EX_CONST;
		copy->u.con = ctx->row[e->u.col];
	}
	copy->args = NEW_N(a, struct expr *, e->n_args + 1);
	for (uint32_t i = 0; i < e->n_args; i++)
		copy->args[i] = with_values(a, ctx, e->args[i]);
	return copy;
}

/* The caller's own evaluation reports ordinary errors, with all their fields.
 */
static void
evaluate(struct arena *a, struct str request, struct buf *reply)
{
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct expr *tree;
	struct val v;
	struct err *e = ex_decode(a, request, &tree);

	if (!e)
		e = ex_eval(&ctx, tree, &v);
	sandbox_put_error(reply, crash_is_error(e) ? e : NULL);
}

static struct err *
try_in_sandbox(struct arena *a, const struct ex_ctx *ctx, const struct expr *e)
{
	struct buf request;
	struct str reply;
	struct cur c;

	buf_init(&request, a);
	ex_encode(&request, with_values(a, ctx, e));
	TRY(sandbox_call(a, evaluate, buf_view(&request), &reply));
	c = cur_of(reply);
	return sandbox_get_error(a, &c);
}

struct err *
ex_trial_run(const struct ex_ctx *ctx, const struct expr *e)
{
	struct ex_trials *t = ex_trials;
	struct err *failure;
	struct arena *a;

	if (sandbox_is_inside() || !ex_untrusted_calls(e))
		return NULL;
	if (!t->failure) {
		a = arena_new(ctx->arena, "trial run");
		failure = try_in_sandbox(a, ctx, e);
		t->failure = failure ? err_copy(t->arena, failure) : NULL;
		arena_free(a);
	}
	return t->failure ? err_copy(ctx->arena, t->failure) : NULL;
}
