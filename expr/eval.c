/* Evaluation by an explicit stack.
 *
 * A tree may nest deeper than a fiber's stack could follow, so eval keeps one
 * frame per node under way in memory of its own: a first piece on the C stack,
 * enough for what people write, and more from the arena.  Each kind of node has
 * a step function: told what has been computed so far, it says which argument
 * it needs next and where the value goes, or that it is done.
 *
 * Scans evaluate small trees for each row, so the top few levels of the common
 * kinds of node are computed by plain recursion instead. */
#include "expr/expr.h"

#include "base/not_zeroed.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/expr_int.h"
#include "expr/guarded.h"
#include "expr/lenient.h"
#include "expr/null_on_error.h"
#include "expr/property.h"
#include "expr/pushdown/sandboxed.h"
#include "expr/quantifier.h"
#include "expr/scalar/oid.h"

#define STACK_LOCAL 1024 /* about ten frames */
#define STACK_MORE  8192

struct frame {
	struct frame *up;
	const struct expr *e;
	struct val *out; /* where the node's value goes */
	uint8_t *was_at; /* the stack before this frame */
	uint8_t *was_end;
	uint32_t next; /* next argument to ask for */
	bool null;     /* AND, OR, IN: met a NULL */
	bool final;    /* the value asked for last is the node's value */
	bool binds;    /* LET, ANY, ALL: args are what EX_BOUND refers to */
	struct val args[];
};

struct machine {
	const struct ex_ctx *ctx;
	struct frame *top;
	uint8_t *at, *end; /* free part of the stack */
	uint8_t *spare;    /* a piece left behind, of STACK_MORE bytes */
	int depth;
};

/* What a step asks for: the argument whose value goes to *slot; slot NULL when
 * the node's value is there. */
struct want {
	uint32_t arg;
	struct val *slot;
};

/* These two go field by field. A wide load of fields that were just stored one
 * by one stalls the processor for longer than most functions take. */
static inline void
set_null(struct val *out, uint32_t type)
{
	memset(out, 0, sizeof *out);
	out->type = type;
	out->null = true;
}

static inline void
set_value(struct val *out, const struct val *v)
{
	out->type = v->type;
	out->null = v->null;
	out->u = v->u;
}

/* ---- leaves ---- */

static struct err *
leaf_value(const struct ex_ctx *ctx, const struct expr *e,
    const struct val *from, struct val *out)
{
	*out = *from;
	if (out->type != e->type && !out->null)
		return ERR(ctx->arena, ERRCODE_INTERNAL_ERROR,
		    "value has type %u where the expression says %u", out->type,
		    e->type);
	out->type = e->type;
	return NULL;
}

static bool
is_leaf(const struct expr *e)
{
	return e->node <= EX_PARAM;
}

static struct err *
leaf(const struct ex_ctx *ctx, const struct expr *e, struct val *out)
{
	switch (e->node) {
	case EX_CONST:
		*out = e->u.con;
		return NULL;
	case EX_COLUMN:
		if (e->u.col >= ctx->n_row)
			return ERR(ctx->arena, ERRCODE_INTERNAL_ERROR,
			    "row of %u columns has no column %u", ctx->n_row,
			    e->u.col);
		return leaf_value(ctx, e, &ctx->row[e->u.col], out);
	case EX_PARAM:
		if (e->u.param == 0 || e->u.param > ctx->n_params)
			return ERR(ctx->arena, ERRCODE_UNDEFINED_PARAMETER,
			    "no value found for parameter %u", e->u.param);
		return leaf_value(ctx, e, &ctx->params[e->u.param - 1], out);
	default:
		UNREACHABLE();
	}
}

/* ---- the stack ---- */

/* How many argument values a node keeps at a time. */
static uint32_t
frame_args(const struct expr *e)
{
	switch (e->node) {
	case EX_CALL:
	case EX_LET:
		return e->n_args;
	case EX_ANY_OF:
	case EX_ALL_OF:
		return 4;
	case EX_IN:
	case EX_DISTINCT:
	case EX_NOT_DISTINCT:
	case EX_NULLIF:
	case EX_GREATEST:
	case EX_LEAST:
		return 2;
	default:
		return 1;
	}
}

static void
stack_more(struct machine *m, size_t need)
{
	if (need <= STACK_MORE) {
		if (!m->spare)
			m->spare = arena_alloc_raw(m->ctx->arena, STACK_MORE);
		m->at = m->spare;
		m->end = m->at + STACK_MORE;
		m->spare = NULL;
		return;
	}
	m->at = arena_alloc_raw(m->ctx->arena, need);
	m->end = m->at + need;
}

static struct err *
push(struct machine *m, const struct expr *e, struct val *out)
{
	size_t need = sizeof(struct frame) + frame_args(e) * sizeof(struct val);
	uint8_t *was_at = m->at, *was_end = m->end;
	struct frame *f;

	if (++m->depth > EX_DEPTH_BIND_MAX)
		return ex_too_deep(m->ctx->arena);
	if ((size_t)(m->end - m->at) < need)
		stack_more(m, need);
	f = (struct frame *)(void *)m->at;
	m->at += need;
	f->up = m->top;
	f->e = e;
	f->out = out;
	f->was_at = was_at;
	f->was_end = was_end;
	f->next = 0;
	f->null = false;
	f->final = false;
	f->binds = false;
	memset(f->args, 0, need - sizeof *f);
	m->top = f;
	return NULL;
}

static void
pop(struct machine *m)
{
	struct frame *f = m->top;

	if (f->was_end != m->end && m->end - (uint8_t *)f == STACK_MORE)
		m->spare = (uint8_t *)f;
	m->at = f->was_at;
	m->end = f->was_end;
	m->top = f->up;
	m->depth--;
}

/* ---- steps ---- */

static void
ask(struct frame *f, struct val *slot, struct want *w)
{
	w->arg = f->next++;
	w->slot = slot;
}

/* Runs the body of a call on the values of its arguments. */
static inline struct err *
apply(const struct ex_ctx *ctx, const struct expr *e, const struct val *args,
    uint32_t n, struct val *out)
{
	const struct ex_func *fn = e->u.func;

	set_null(out, e->type);
	if (fn->strict)
		for (uint32_t i = 0; i < n; i++)
			if (args[i].null)
				return NULL;
	guard_poll();
	TRY(ex_only_computes(fn) ? fn->fn(ctx, args, n, out)
				 : ex_call_stateful(ctx, fn, args, n, out));
	out->type = e->type;
	return NULL;
}

static struct err *
step_call(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	const struct expr *e = f->e;
	struct val *args = f->args;
	uint32_t n = e->n_args;
	struct ex_ctx inner;

	if (e->u.func->properties & EX_LAZY_LAST_TWO)
		n -= 2;
	if (f->next < n) {
		ask(f, &f->args[f->next], w);
		return NULL;
	}
	if (e->u.func->set)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "set-valued function called in context that cannot "
		    "accept a set");
	*f->out = val_null(e->type);
	if (ex_spreads(e) && n == e->n_args)
		TRY(ex_spread(ctx, e, &args, &n));
	inner = *ctx;
	inner.call = e;
	return args ? apply(&inner, e, args, n, f->out) : NULL;
}

/* LET, and SPREAD, which has no values before its last argument. */
static void
step_let(struct frame *f, struct want *w)
{
	if (f->final)
		return;
	f->final = f->next + 1 == f->e->n_args;
	f->binds = f->final && f->e->node == EX_LET;
	ask(f, f->final ? f->out : &f->args[f->next], w);
}

/* The value that an EX_BOUND in the newest frame refers to. */
static struct err *
bound(const struct machine *m, const struct expr *e, struct val *out)
{
	const struct frame *f = m->top;

	while (f && !f->binds)
		f = f->up;
	if (!f || e->u.col >= f->e->n_args - 1)
		return ERR(m->ctx->arena, ERRCODE_INTERNAL_ERROR,
		    "no value %u is bound here", e->u.col);
	return leaf_value(m->ctx, e, &f->args[e->u.col], out);
}

/* Whether the test of ANY or ALL is a plain operator on the two values. */
static bool
tests_directly(const struct expr *e, const struct val *args)
{
	const struct expr *test = e->args[2];

	return test->node == EX_CALL && test->n_args == 2 &&
	       !test->u.func->set && !test->u.func->wants_call &&
	       ex_are_quantified(test->args[0], test->args[1]) &&
	       test->args[0]->type == args[0].type &&
	       test->args[1]->type == args[1].type;
}

/* Notes the result of one test; true if it settles the answer. */
static bool
settles(struct frame *f, const struct val *result)
{
	f->null |= result->null;
	if (result->null || result->u.b != (f->e->node == EX_ANY_OF))
		return false;
	*f->out = *result;
	return true;
}

/* op ANY and op ALL. */
static struct err *
step_each(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	struct val *element = &f->args[1], *rest = &f->args[2];
	struct val *result = &f->args[3];
	struct cur items;
	bool directly;

	if (f->next < 2) {
		ask(f, f->next == 0 ? &f->args[0] : rest, w);
		return NULL;
	}
	*f->out = val_null(EX_BOOL);
	if (rest->null || (f->binds && settles(f, result)))
		return NULL;
	if (f->e->site && ex_in_search(f->e, f->args[0], f->out))
		return NULL;
	/* After the first element, `rest` holds the items that are left. */
	items = f->binds ? cur_of(rest->u.s) : ex_array_open(*rest).items;
	element->type = ex_type_elem(rest->type);
	directly = tests_directly(f->e, f->args);
	while (items.left) {
		ex_item_get(&items, element->type, element);
		if (!directly) {
			rest->u.s = str_of(items.p, items.left);
			f->binds = true;
			f->next = 2;
			ask(f, result, w);
			return NULL;
		}
		TRY(apply(ctx, f->e->args[2], f->args, 2, result));
		if (settles(f, result))
			return NULL;
	}
	if (!f->null)
		*f->out = val_bool(f->e->node == EX_ALL_OF);
	return NULL;
}

/* AND and OR: `decides` is the value that settles it at once. */
static void
step_logic(struct frame *f, bool decides, struct want *w)
{
	if (f->next > 0) {
		if (f->args[0].null) {
			f->null = true;
		} else if (f->args[0].u.b == decides) {
			*f->out = val_bool(decides);
			return;
		}
	}
	if (f->next < f->e->n_args)
		ask(f, &f->args[0], w);
	else if (f->null)
		*f->out = val_null(EX_BOOL);
	else
		*f->out = val_bool(!decides);
}

static void
step_test(struct frame *f, struct want *w)
{
	struct val *v = &f->args[0];

	if (f->next == 0) {
		ask(f, v, w);
		return;
	}
	switch (f->e->node) {
	case EX_NOT:
		*f->out = v->null ? *v : val_bool(!v->u.b);
		break;
	case EX_IS_NULL:
		*f->out = val_bool(v->null);
		break;
	case EX_IS_NOT_NULL:
		*f->out = val_bool(!v->null);
		break;
	case EX_IS_TRUE:
		*f->out = val_bool(!v->null && v->u.b);
		break;
	case EX_IS_NOT_TRUE:
		*f->out = val_bool(v->null || !v->u.b);
		break;
	case EX_IS_FALSE:
		*f->out = val_bool(!v->null && !v->u.b);
		break;
	case EX_IS_NOT_FALSE:
		*f->out = val_bool(v->null || v->u.b);
		break;
	default:
		UNREACHABLE();
	}
}

static void
step_case(struct frame *f, struct want *w)
{
	uint32_t n = f->e->n_args;

	if (f->final)
		return;
	if (f->next > 0) { /* args[0] is the value of a WHEN */
		if (f->args[0].null || !f->args[0].u.b)
			f->next++; /* its THEN */
		else
			f->final = true;
	}
	if (f->next >= n) {
		*f->out = val_null(f->e->type);
		return;
	}
	if (f->next + 1 == n)
		f->final = true; /* ELSE, or the last THEN */
	ask(f, f->final ? f->out : &f->args[0], w);
}

static void
step_coalesce(struct frame *f, struct want *w)
{
	if (f->next > 0 && !f->out->null)
		return;
	if (f->next < f->e->n_args)
		ask(f, f->out, w);
}

static struct err *
step_in(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	struct val *x = &f->args[0], *y = &f->args[1];

	if (f->next == 1) {
		if (x->null) {
			*f->out = val_null(EX_BOOL);
			return NULL;
		}
		if (!ex_has_order(x->type))
			return ex_no_comparison(ctx->arena, x->type, true);
		if (ex_in_search(f->e, *x, f->out))
			return NULL;
	}
	if (f->next > 1) {
		if (y->null) {
			f->null = true;
		} else if (ex_cmp(*x, *y) == 0) {
			*f->out = val_bool(true);
			return NULL;
		}
	}
	if (f->next < f->e->n_args)
		ask(f, f->next == 0 ? x : y, w);
	else
		*f->out = f->null ? val_null(EX_BOOL) : val_bool(false);
	return NULL;
}

/* IS [NOT] DISTINCT FROM and NULLIF. */
static struct err *
step_same(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	struct val *x = &f->args[0], *y = &f->args[1];
	bool same;

	if (f->next < 2) {
		ask(f, f->next == 0 ? x : y, w);
		return NULL;
	}
	if (x->null || y->null) {
		same = x->null && y->null;
	} else {
		if (!ex_has_order(x->type))
			return ex_no_comparison(ctx->arena, x->type, true);
		same = ex_cmp(*x, *y) == 0;
	}
	if (f->e->node == EX_NULLIF)
		*f->out = same ? val_null(x->type) : *x;
	else
		*f->out = val_bool(same == (f->e->node == EX_NOT_DISTINCT));
	return NULL;
}

/* GREATEST and LEAST ignore NULLs. */
static struct err *
step_extreme(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	struct val *best = &f->args[0], *v = &f->args[1];

	if (f->next == 0) {
		if (!ex_has_order(f->e->type))
			return ex_no_comparison(ctx->arena, f->e->type, true);
		*best = val_null(f->e->type);
	} else if (!v->null) {
		int c = best->null ? 0 : ex_cmp(*v, *best);

		if (best->null || (f->e->node == EX_GREATEST ? c > 0 : c < 0))
			*best = *v;
	}
	if (f->next < f->e->n_args)
		ask(f, v, w);
	else
		*f->out = *best;
	return NULL;
}

static struct err *
step_typmod(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	const struct expr *e = f->e;
	const struct ex_type *t = ex_type(e->type);
	struct val v;

	if (f->next == 0) {
		ask(f, &f->args[0], w);
		return NULL;
	}
	v = ex_relabel(f->args[0], e->type);
	*f->out = v;
	if (v.null || e->typmod < 0 || !t || !t->apply_typmod)
		return NULL;
	return t->apply_typmod(
	    ctx->arena, v, e->typmod, e->u.explicit_cast, f->out);
}

static struct err *
step(const struct ex_ctx *ctx, struct frame *f, struct want *w)
{
	switch (f->e->node) {
	case EX_CALL:
		return step_call(ctx, f, w);
	case EX_AND:
		step_logic(f, false, w);
		return NULL;
	case EX_OR:
		step_logic(f, true, w);
		return NULL;
	case EX_CASE:
		step_case(f, w);
		return NULL;
	case EX_COALESCE:
		step_coalesce(f, w);
		return NULL;
	case EX_IN:
		return step_in(ctx, f, w);
	case EX_DISTINCT:
	case EX_NOT_DISTINCT:
	case EX_NULLIF:
		return step_same(ctx, f, w);
	case EX_GREATEST:
	case EX_LEAST:
		return step_extreme(ctx, f, w);
	case EX_TYPMOD:
		return step_typmod(ctx, f, w);
	case EX_SPREAD:
	case EX_LET:
		step_let(f, w);
		return NULL;
	case EX_ANY_OF:
	case EX_ALL_OF:
		return step_each(ctx, f, w);
	default:
		step_test(f, w);
		return NULL;
	}
}

/* Runs the newest frame until it is done or an argument needs a frame of its
 * own. */
static struct err *
run_top(struct machine *m)
{
	struct frame *f = m->top;

	for (;;) {
		struct want w = {0, NULL};
		const struct expr *arg;

		TRY(step(m->ctx, f, &w));
		if (!w.slot) {
			pop(m);
			return NULL;
		}
		ASSERT(w.arg < f->e->n_args);
		arg = f->e->args[w.arg];
		if (arg->node == EX_BOUND)
			TRY(bound(m, arg, w.slot));
		else if (is_leaf(arg))
			TRY(leaf(m->ctx, arg, w.slot));
		else
			return push(m, arg, w.slot);
	}
}

/* Not inlined, so that the recursion below does not carry its stack. */
__attribute__((noinline)) static struct err *
run(const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out)
{
	_Alignas(16) uint8_t local[STACK_LOCAL] NOT_ZEROED;
	struct machine m = {.ctx = ctx,
	    .at = local,
	    .end = local + sizeof local,
	    .depth = depth};

	set_null(out, e->type);
	if (e->node == EX_BOUND)
		return bound(&m, e, out);
	TRY(push(&m, e, out));
	while (m.top)
		TRY(run_top(&m));
	return NULL;
}

/* ---- the top levels ---- */

#define DIRECT_DEPTH 5
#define DIRECT_ARGS  3

static struct err *direct(
    const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out);

static inline struct err *
operand(
    const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out)
{
	if (e->node == EX_COLUMN && e->u.col < ctx->n_row &&
	    ctx->row[e->u.col].type == e->type) {
		set_value(out, &ctx->row[e->u.col]);
		return NULL;
	}
	if (e->node == EX_CONST) {
		*out = e->u.con;
		return NULL;
	}
	return is_leaf(e) ? leaf(ctx, e, out) : direct(ctx, e, depth, out);
}

static struct err *
direct_case(
    const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out)
{
	uint32_t i = 0;

	for (; i + 1 < e->n_args; i += 2) {
		TRY(operand(ctx, e->args[i], depth + 1, out));
		if (!out->null && out->u.b)
			return operand(ctx, e->args[i + 1], depth + 1, out);
	}
	if (i < e->n_args)
		return operand(ctx, e->args[i], depth + 1, out);
	set_null(out, e->type);
	return NULL;
}

static struct err *
direct_logic(
    const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out)
{
	bool decides = e->node == EX_OR, null = false;

	for (uint32_t i = 0; i < e->n_args; i++) {
		TRY(operand(ctx, e->args[i], depth + 1, out));
		if (!out->null && out->u.b == decides)
			return NULL;
		null |= out->null;
	}
	*out = null ? val_null(EX_BOOL) : val_bool(!decides);
	return NULL;
}

static struct err *
direct_text_in(
    const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out)
{
	bool null = false, found = false;
	struct val x, y;

	TRY(operand(ctx, e->args[0], depth + 1, &x));
	if (!x.null && ex_in_search(e, x, out))
		return NULL;
	for (uint32_t i = 1; !x.null && !found && i < e->n_args; i++) {
		const struct val *item = &e->args[i]->u.con;

		guard_poll();
		if (e->args[i]->node != EX_CONST) {
			TRY(operand(ctx, e->args[i], depth + 1, &y));
			item = &y;
		}
		null |= item->null;
		found = !item->null && str_eq(x.u.s, item->u.s);
	}
	*out = x.null || (null && !found) ? val_null(EX_BOOL) : val_bool(found);
	return NULL;
}

static struct err *
direct(
    const struct ex_ctx *ctx, const struct expr *e, int depth, struct val *out)
{
	struct val args[DIRECT_ARGS] NOT_ZEROED;

	if (depth == DIRECT_DEPTH)
		return run(ctx, e, depth, out);
	if (e->node == EX_AND || e->node == EX_OR)
		return direct_logic(ctx, e, depth, out);
	if (e->node == EX_CASE)
		return direct_case(ctx, e, depth, out);
	if (e->node == EX_IN &&
	    (e->args[0]->type == EX_TEXT || e->args[0]->type == EX_VARCHAR))
		return direct_text_in(ctx, e, depth, out);
	if (e->node == EX_TYPMOD && e->typmod < 0 &&
	    (e->type == EX_TEXT || e->type == EX_VARCHAR)) {
		TRY(operand(ctx, e->args[0], depth + 1, out));
		out->type = e->type;
		return NULL;
	}
	if (e->node != EX_CALL || e->n_args > DIRECT_ARGS ||
	    e->u.func->variadic || e->u.func->wants_call || e->u.func->set)
		return run(ctx, e, depth, out);
	for (uint32_t i = 0; i < e->n_args; i++)
		TRY(operand(ctx, e->args[i], depth + 1, &args[i]));
	return apply(ctx, e, args, e->n_args, out);
}

struct evaluation {
	const struct ex_ctx *ctx;
	const struct expr *e;
	struct val *out;
};

static struct err *
evaluate(void *arg)
{
	const struct evaluation *v = arg;

	return direct(v->ctx, v->e, 0, v->out);
}

struct err *
ex_eval(const struct ex_ctx *ctx, const struct expr *e, struct val *out)
{
	struct err *error;

	set_null(out, e->type);
	if (is_leaf(e))
		return operand(ctx, e, 0, out);
	if (ex_sandbox && ex_sandbox_eval(ctx, e, out, &error))
		return error;
	return ex_guarded(
	    ctx->arena, ctx->env, evaluate, &(struct evaluation){ctx, e, out});
}

struct err *
ex_test(const struct ex_ctx *ctx, const struct expr *e, bool *out)
{
	bool is_and = e->node == EX_AND;
	struct val v;

	*out = false;
	/* A NULL conjunct shields the later ones, as it does in a key. */
	for (uint32_t i = 0; i < (is_and ? e->n_args : 1); i++) {
		const struct expr *conjunct = is_and ? e->args[i] : e;
		struct err *failed = ex_eval(ctx, conjunct, &v);

		if (failed)
			failed = ex_eval_with_nulls(ctx, conjunct, failed, &v);
		if (failed && ex_tolerates(conjunct, failed))
			continue;
		TRY(failed);
		ASSERT(v.type == EX_BOOL);
		if (v.null || !v.u.b)
			return NULL;
	}
	*out = true;
	return NULL;
}
