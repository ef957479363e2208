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

bool
ex_call_is_elementary(const struct expr *call)
{
	return is_trusted(call) || is_in(&ex_funcs_cast, call->u.func);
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
evaluate(struct arena *a, struct str batch, struct buf *reply)
{
	struct ex_ctx ctx = {
	    .arena = arena_new(a, "trial run"), .env = &ex_env_default};
	struct cur c = cur_of(batch);
	bool rejected = false;
	struct err *e = NULL;

	while (c.left && !crash_is_error(e)) {
		bool is_filter = cur_u8(&c);
		struct str bytes = cur_lenstr(&c);
		bool passes = true;
		struct expr *tree;
		struct val v;

		if (rejected && !is_filter)
			continue;
		arena_reset(ctx.arena);
		e = ex_decode(ctx.arena, bytes, &tree);
		if (!e)
			e = is_filter ? ex_test(&ctx, tree, &passes)
				      : ex_eval(&ctx, tree, &v);
		if (is_filter)
			rejected = !e && !passes;
	}
	sandbox_put_error(reply, crash_is_error(e) ? e : NULL);
}

void
ex_trial_add(struct buf *batch, const struct ex_ctx *ctx, const struct expr *e,
    bool is_filter)
{
	struct buf bytes;

	buf_init(&bytes, arena_new(ctx->arena, "trial run"));
	ex_encode(&bytes, with_values(bytes.arena, ctx, e));
	buf_u8(batch, is_filter);
	buf_lenstr(batch, buf_view(&bytes));
	arena_free(bytes.arena);
}

struct err *
ex_trial_batch(struct arena *a, struct str batch)
{
	struct str reply;
	struct cur c;

	TRY(sandbox_call(a, evaluate, batch, &reply));
	c = cur_of(reply);
	return sandbox_get_error(a, &c);
}

struct err *
ex_trial_run(const struct ex_ctx *ctx, const struct expr *e)
{
	struct ex_trials *t = ex_trials;
	struct err *failure;
	struct buf one;
	struct arena *a;

	if (t->cleared || sandbox_is_inside() || !ex_untrusted_calls(e))
		return NULL;
	if (!t->failure) {
		a = arena_new(ctx->arena, "trial run");
		buf_init(&one, a);
		ex_trial_add(&one, ctx, e, false);
		failure = ex_trial_batch(a, buf_view(&one));
		t->failure = failure ? err_copy(t->arena, failure) : NULL;
		arena_free(a);
	}
	return t->failure ? err_copy(ctx->arena, t->failure) : NULL;
}
