#include "expr/fold.h"

#include "expr/expr_int.h"
#include "expr/fts/definition.h"
#include "expr/stored_func.h"

/* Whether the first n arguments are constants. */
static bool
all_const(const struct expr *e, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct expr *x = e->args[i];

		if ((x->node == EX_SPREAD ? x->args[0] : x)->node != EX_CONST)
			return false;
	}
	return true;
}

static struct expr *
constant(const struct ex_ctx *ctx, const struct expr *e, struct val v)
{
	struct expr *c = ex_const(ctx->arena, v);

	c->typmod = e->typmod;
	c->shape = e->shape;
	c->position = e->position;
	c->domain = e->domain;
	return c;
}

/* A call of a stored routine that has failed. Running it again would double the
 * work at each level of a recursion. */
struct failed_call {
	struct ex_stored_func stored;
	const struct ex_func *original;
	const struct err *error;
};

static struct err *
fail_again(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	const struct failed_call *f = (const void *)ctx->call->u.func;

	(void)args;
	(void)n;
	(void)out;
	return err_copy(ctx->arena, f->error);
}

const struct ex_func *
ex_unfolded_func(const struct ex_func *f)
{
	return f->fn == fail_again
		   ? ((const struct failed_call *)(const void *)f)->original
		   : f;
}

static struct expr *
failed(const struct ex_ctx *ctx, struct expr *e, const struct err *error)
{
	struct failed_call *f;

	if (e->node != EX_CALL || !e->u.func->stored)
		return e;
	f = NEW(ctx->arena, struct failed_call);
	*f = (struct failed_call){
	    *ex_stored_func(e->u.func), ex_unfolded_func(e->u.func), error};
	f->stored.func.fn = fail_again;
	f->stored.func.early = false;
	e = arena_dup(ctx->arena, e, sizeof *e);
	e->u.func = &f->stored.func;
	return e;
}

/* e as it is when it fails: it fails when and if it runs. */
static struct expr *
try_eval(const struct ex_ctx *ctx, struct expr *e)
{
	struct val v;
	struct err *error = ex_eval(ctx, e, &v);

	return error ? failed(ctx, e, error) : constant(ctx, e, v);
}

/* Takes constants that decide nothing out of AND and OR; a deciding one takes
 * over.  NULL constants stay. */
static struct expr *
fold_logic(const struct ex_ctx *ctx, struct expr *e)
{
	bool decides = e->node == EX_OR;
	uint32_t n = 0;
	struct expr **kept = NEW_N(ctx->arena, struct expr *, e->n_args);
	struct expr *r;

	for (uint32_t i = 0; i < e->n_args; i++) {
		struct expr *x = e->args[i];

		if (x->node != EX_CONST || x->u.con.null)
			kept[n++] = x;
		else if (x->u.con.u.b == decides)
			return constant(ctx, e, val_bool(decides));
	}
	if (n == e->n_args)
		return e;
	if (n == 0)
		return constant(ctx, e, val_bool(!decides));
	if (n == 1)
		return kept[0];
	r = NEW(ctx->arena, struct expr);
	*r = *e;
	r->args = kept;
	r->n_args = n;
	return r;
}

static struct expr *
with_site(const struct ex_ctx *ctx, struct expr *e, struct ex_site *site)
{
	if (site == e->site)
		return e;
	e = arena_dup(ctx->arena, e, sizeof *e);
	e->site = site;
	return e;
}

/* now() and its like are fixed when the statement starts. */
bool
ex_may_read_settings(const struct ex_func *f)
{
	return f->volatility == EX_STABLE &&
	       (f->n_args || f->ret != EX_TIMESTAMPTZ);
}

/* Whether the node itself can give another value for each row. */
static bool
varies(const struct expr *e, bool settings_vary)
{
	if (e->node == EX_CALL)
		return e->u.func->volatility == EX_VOLATILE || e->u.func->set ||
		       (e->u.func->stored && !e->u.func->early) ||
		       (settings_vary && ex_may_read_settings(e->u.func));
	return e->node == EX_COLUMN;
}

/* Simplifies a node whose arguments are folded; `variable` says whether any
 * node in it varies. */
static struct expr *
simplify(
    const struct ex_ctx *ctx, struct expr *e, bool variable, bool settings_vary)
{
	switch (e->node) {
	case EX_CONST:
	case EX_COLUMN:
	case EX_BOUND:
	case EX_SPREAD:
		return e;
	case EX_AND:
	case EX_OR: {
		struct expr *simpler = fold_logic(ctx, e);

		if (simpler->node != e->node)
			return simpler;
		e = simpler;
		break;
	}
	case EX_LET:
	case EX_ANY_OF:
	case EX_ALL_OF:
		if (!variable && all_const(e, e->n_args - 1))
			return try_eval(ctx, e);
		return e->node == EX_LET ? e : ex_in_of_array(ctx->arena, e);
	case EX_IN:
		if (e->args[0]->node != EX_CONST)
			return with_site(ctx, e, ex_in_prepare(ctx->arena, e));
		break;
	case EX_CALL:
		if (e->u.func->specialize && !settings_vary)
			e = e->u.func->specialize(ctx, e);
		if (e->n_args > 1 &&
		    (e->u.func->args[0] == EX_REGCONFIG ||
			e->u.func->args[0] == EX_REGDICTIONARY))
			e = ex_ts_define_call(ctx, e);
		if (e->u.func->wants_call)
			e = with_site(ctx, e, ex_site_new(ctx->arena));
		break;
	default:
		break;
	}
	return !varies(e, settings_vary) && all_const(e, e->n_args)
		   ? try_eval(ctx, e)
		   : e;
}

/* A copy of e with argument i replaced and args its own. */
static struct expr *
with_own_args(const struct ex_ctx *ctx, const struct expr *e)
{
	struct expr *copy = NEW(ctx->arena, struct expr);

	*copy = *e;
	copy->args =
	    arena_dup(ctx->arena, e->args, e->n_args * sizeof(struct expr *));
	return copy;
}

/* One node under way: its own copy once an argument has changed. */
struct fold_frame {
	struct expr *e;
	struct expr *own;
	uint32_t next;
	bool variable;
};

/* Trees up to this depth need no memory for their frames. */
#define SHALLOW 6u

struct fold_stack {
	struct arena *arena;
	struct fold_frame *frame;
	size_t n, cap;
	bool settings_vary;
};

static void
push(struct fold_stack *s, struct expr *e)
{
	if (s->n == s->cap) {
		size_t old = s->cap * sizeof *s->frame;

		s->cap *= 2;
		s->frame =
		    memcpy(arena_alloc_raw(s->arena, 2 * old), s->frame, old);
	}
	s->frame[s->n++] =
	    (struct fold_frame){e, NULL, 0, varies(e, s->settings_vary)};
}

static void
replace_arg(const struct ex_ctx *ctx, struct fold_frame *f, struct expr *x)
{
	uint32_t i = f->next - 1;

	if (x == f->e->args[i])
		return;
	if (!f->own)
		f->own = with_own_args(ctx, f->e);
	f->own->args[i] = x;
}

/* Arguments first, on a stack of its own: a tree may nest deeper than a fiber's
 * stack goes. */
static struct expr *
fold(const struct ex_ctx *ctx, struct expr *e, bool settings_vary)
{
	struct fold_frame shallow[SHALLOW];
	struct fold_stack s = {.arena = ctx->arena,
	    .frame = shallow,
	    .cap = SHALLOW,
	    .settings_vary = settings_vary};

	if (e->node == EX_CONST || e->node == EX_COLUMN)
		return e;
	push(&s, e);
	for (;;) {
		struct fold_frame *f = &s.frame[s.n - 1];

		if (f->next < f->e->n_args && s.n < EX_DEPTH_BIND_MAX) {
			push(&s, f->e->args[f->next++]);
			continue;
		}
		e = simplify(
		    ctx, f->own ? f->own : f->e, f->variable, settings_vary);
		if (--s.n == 0)
			return e;
		s.frame[s.n - 1].variable |= f->variable;
		replace_arg(ctx, &s.frame[s.n - 1], e);
	}
}

struct expr *
ex_fold(const struct ex_ctx *ctx, struct expr *e)
{
	return fold(ctx, e, false);
}

struct expr *
ex_fold_invariant(const struct ex_ctx *ctx, struct expr *e)
{
	return fold(ctx, e, true);
}
