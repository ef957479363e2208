/* Entering and leaving programs: any call, DO, and functions in pg_temp. */
#include "expr/func.h"
#include "expr/record/record.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/plpgsql/plpgsql.h"
#include "gateway/txn/temp_functions.h"
#include "sql/bind/user_type.h"

#define NO_RETURN "2F005"
/* Volatile calls never go to a node, so all of them share one function id. */
#define FN_TEMPORARY 1475000u

/* A function as the binder and the evaluator see it; it lives in a plan. */
struct callable {
	struct ex_func func;
	struct pl_function function;
};

/* ---- running ---- */

void
gw_pl_frame_init(struct pl_frame *f, struct gw_session *s,
    struct pl_instance *in, const struct gw_pl_call *call)
{
	*f = (struct pl_frame){.session = s,
	    .call = call,
	    .in = in,
	    .function = &in->function,
	    .program = in->program,
	    .slots = in->slots,
	    .values = in->values,
	    .outer = gw_pl_state(s)->innermost};
	gw_pl_invalidate(f);
}

struct err *
gw_pl_enter(struct pl_frame *f, struct arena *a)
{
	if (f->entered)
		return NULL;
	TRY(f->call->enter(f->call->arg, a));
	f->entered = true;
	return NULL;
}

static struct err *
store_arguments(struct pl_frame *f, struct arena *a)
{
	const struct pl_function *fn = f->function;
	const struct val *args = f->call->args;

	for (uint32_t i = 0; i <= f->program->found->index; i++) {
		const struct pl_var *var = f->program->vars[i];

		TRY(i < fn->n_args && fn->args[i].in
			? gw_pl_lend(f, a, var, *args++)
			: gw_pl_declare(f, a, var));
	}
	gw_pl_set_found(f, false);
	return f->call->trigger ? gw_pl_trigger_variables(f, a) : NULL;
}

static struct err *
run_body(struct pl_frame *f)
{
	const struct pl_function *fn = f->function;
	struct arena *a = f->scratch;

	TRY(gw_pl_during(f, store_arguments(f, f->result_arena), 0,
	    "while storing call arguments into local variables"));
	TRY(gw_pl_run(f, f->program->block));
	if (fn->returns_set || f->has_result)
		return NULL;
	if (fn->returns == EX_VOID || sql_pl_count_outputs(fn))
		return gw_pl_return(f, a, NULL);
	return gw_pl_at(f,
	    ERR(a, NO_RETURN, "control reached end of %s without RETURN",
		f->call->trigger ? "trigger procedure" : "function"),
	    NULL);
}

struct err *
gw_pl_invoke(struct gw_session *s, struct arena *a, struct pl_instance *in,
    const struct gw_pl_call *call, struct val *out)
{
	struct pl_frame f;
	struct err *e;

	if (!s->stmt)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "PL/pgSQL is not supported in this statement");
	gw_pl_frame_init(&f, s, in, call);
	f.scratch = arena_new(in->arena, "PL/pgSQL statement");
	f.result_arena = a;
	s->plpgsql->innermost = &f;
	e = run_body(&f);
	s->plpgsql->innermost = f.outer;
	if (e)
		e = err_copy(a, e);
	else if (f.has_result)
		*out = f.result;
	arena_free(f.scratch);
	return e;
}

/* ---- DO and temporary functions ---- */

struct inline_call {
	struct gw_session *session;
	struct pl_rows *results;
};

static struct err *
enter_ev(void *arg, struct arena *a)
{
	return gw_nested_enter(((struct inline_call *)arg)->session, a);
}

static struct err *
end_transaction_ev(void *arg, struct arena *a, bool commit, bool chain)
{
	return gw_nested_end_transaction(
	    ((struct inline_call *)arg)->session, a, commit, chain);
}

static struct err *
emit_ev(void *arg, struct arena *a, struct val v)
{
	return gw_pl_rows_add(((struct inline_call *)arg)->results, a, &v, 1);
}

static bool
same_name(const char *x, const char *y)
{
	return x && y ? strcmp(x, y) == 0 : x == y;
}

static bool
fits_ev(const struct pl_instance *in, const void *arg)
{
	const struct pl_function *f = &in->function, *g = arg;

	if (in->routine || f->n_args != g->n_args || f->returns != g->returns ||
	    f->returns_set != g->returns_set || f->read_only != g->read_only ||
	    !same_name(f->name, g->name) || strcmp(f->body, g->body) != 0)
		return false;
	for (uint32_t i = 0; i < f->n_args; i++) {
		const struct pl_arg *x = &f->args[i], *y = &g->args[i];

		if (x->type != y->type || x->in != y->in || x->out != y->out ||
		    !same_name(x->name, y->name))
			return false;
	}
	return true;
}

/* Runs fn. The results of a set-returning function go to `results`. */
static struct err *
run_inline(const struct ex_ctx *ctx, const struct pl_function *fn,
    const struct val *args, struct pl_rows *results, struct val *out)
{
	struct gw_session *s =
	    TAKE(struct gw_session, ctx->env->arg, GW_SESSION_MAGIC);
	struct inline_call self = {s, results};
	struct gw_pl_call call = {.args = args,
	    .env = ctx->env,
	    .enter = enter_ev,
	    .end_transaction = end_transaction_ev,
	    .emit = emit_ev,
	    .arg = &self};
	struct gw_activation act = {.procedure = !fn->name};
	struct pl_instance *in;
	struct arena *a = ctx->arena;
	struct err *e;

	if (s->stmt && !gw_pending_possible(s->stmt))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "PL/pgSQL needs feature level %u",
		    (unsigned)CL_LEVEL_QUERY);
	in = fn->name ? gw_pl_take(s, fits_ev, fn) : NULL;
	if (!in)
		TRY(gw_pl_compile(s, a, fn, &in));
	e = gw_activation_begin(s, a, &act);
	if (!e) {
		e = gw_pl_invoke(s, a, in, &call, out);
		gw_activation_end(s, &act);
	}
	if (fn->name)
		gw_pl_put_back(s, in);
	else
		gw_pl_discard(in);
	return e;
}

struct err *
gw_pl_do(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *r = p->st->stmt->u.routine;
	struct pl_function fn = {.body = r->body, .returns = EX_VOID};
	struct ex_ctx ctx = {.arena = p->arena, .env = &p->ex};
	struct val nothing;

	(void)s;
	/* The nested statements are retried one by one, never the block. */
	p->spent = true;
	if (!r->body)
		return ERR(
		    p->arena, ERRCODE_SYNTAX_ERROR, "no inline code specified");
	if (r->language)
		TRY(gw_pl_check_language(p->arena, r->language, true));
	return run_inline(&ctx, &fn, NULL, NULL, &nothing);
}

/* ---- functions in expressions ---- */

static struct err *
call(const struct ex_ctx *ctx, const struct val *args, struct pl_rows *results,
    struct val *out)
{
	const struct callable *c = (const void *)ctx->call->u.func;
	struct gw_session *s =
	    TAKE(struct gw_session, ctx->env->arg, GW_SESSION_MAGIC);

	if (c->function.security_definer && c->function.owner != s->role)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "calling the SECURITY DEFINER function \"%s\" as another "
		    "role than its owner is not supported",
		    c->function.name);
	if (results)
		*results = gw_pl_rows(s, ctx->arena);
	return run_inline(ctx, &c->function, args, results, out);
}

static struct err *
call_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	(void)n;
	return call(ctx, args, NULL, out);
}

static struct err *
open_ev(
    const struct ex_ctx *ctx, const struct val *args, uint32_t n, void **state)
{
	struct val nothing;

	(void)n;
	*state = NEW(ctx->arena, struct pl_rows);
	return call(ctx, args, *state, &nothing);
}

static struct err *
next_ev(const struct ex_ctx *ctx, void *state, struct val *out, bool *done)
{
	const struct ex_shape *columns = &ctx->call->u.func->columns;
	struct pl_rows *results = state;
	const struct pl_row *row = results->first;

	*done = !row;
	if (!row)
		return NULL;
	results->first = row->next;
	if (columns->n > 1)
		return ex_record_spread(ctx->arena, row->vals[0], columns, out);
	*out = row->vals[0];
	return NULL;
}

static const struct ex_set set_of_rows = {open_ev, next_ev, NULL};

/* False if one of the function's types has been dropped. */
static bool
describe(struct arena *a, const struct cl_catalog *catalog, struct callable *c)
{
	const struct pl_function *fn = &c->function;

	c->func = (struct ex_func){.id = FN_TEMPORARY,
	    .name = arena_printf(a, "pg_temp.%s", fn->name),
	    .ret = sql_type_declared(catalog, fn->returns).type,
	    .strict = fn->strict,
	    .volatility = EX_VOLATILE,
	    .fn = fn->returns_set ? NULL : call_ev,
	    .set = fn->returns_set ? &set_of_rows : NULL,
	    .wants_call = true,
	    .columns = gw_pl_output_shape(a, catalog, fn)};
	for (uint32_t i = 0; i < fn->n_args; i++) {
		uint32_t type =
		    sql_type_declared(catalog, fn->args[i].type).type;

		if (!type)
			return false;
		if (fn->args[i].in)
			c->func.args[c->func.n_args++] = type;
		if (fn->args[i].out && !fn->args[i].name &&
		    c->func.columns.n == 1)
			c->func.columns.n = 0;
	}
	return c->func.ret != 0;
}

static const struct ex_func *
find_ev(
    struct arena *a, const struct sql_env *env, const char *name, size_t *at)
{
	struct gw_session *s =
	    TAKE(struct gw_session, env->ex->arg, GW_SESSION_MAGIC);
	const struct pl_function *fn;

	while ((fn = gw_functions_next(gw_temp_functions(s->temp), name, at))) {
		struct callable *c = NEW(a, struct callable);

		c->function = sql_pl_function_copy(a, fn);
		if (describe(a, env->catalog, c))
			return &c->func;
	}
	return NULL;
}

void
gw_pl_allow_calls(struct sql_env *env, struct gw_plan *plan)
{
	env->temp_function = find_ev;
	env->temp_function_arg = plan;
}
