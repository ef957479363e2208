/* The callers of stored routines: expressions, triggers and CALL. */
#include "expr/property.h"
#include "expr/record/record.h"
#include "gateway/routine/invocation.h"
#include "gateway/routine/routine.h"
#include "gateway/session/internal.h"
#include "gateway/session/layout.h"
#include "gateway/session/misprediction.h"
#include "gateway/session/speculate.h"
#include "sql/ast/ast_trigger.h"
#include "sql/bind/version.h"

static struct gw_invocation
invocation_of(const struct ex_ctx *ctx, const struct val *args)
{
	const struct sql_callable *f = sql_callable_of(ctx->call);

	return (struct gw_invocation){.session = gw_session_of(ctx->env->arg),
	    .routine = f->routine,
	    .env = ctx->env,
	    .callable = f,
	    .args = args};
}

struct attempt {
	struct gw_invocation *in;
	struct arena *arena;
	struct val *out;
};

static struct err *
attempt_ev(void *arg)
{
	const struct attempt *x = arg;
	struct gw_results *results = x->in->results;
	struct err *e = gw_invoke(x->in, x->arena, x->out);

	if (e && results) {
		gw_sql_body_close(results);
		*results = (struct gw_results){.arena = results->arena};
	}
	return e;
}

static struct err *
invoke(struct gw_invocation *in, struct arena *a, struct val *out)
{
	return gw_call_predicted(in->session, in->trigger, attempt_ev,
	    &(struct attempt){in, a, out});
}

static struct err *
call_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct gw_invocation in = invocation_of(ctx, args);

	(void)n;
	return invoke(&in, ctx->arena, out);
}

static struct err *
open_ev(
    const struct ex_ctx *ctx, const struct val *args, uint32_t n, void **state)
{
	struct gw_invocation in = invocation_of(ctx, args);
	struct val unused;

	(void)n;
	in.results = NEW(ctx->arena, struct gw_results);
	*state = arena_dup(ctx->arena, &in, sizeof in);
	in.results->arena = arena_new(ctx->arena, "function results");
	arena_spill(
	    in.results->arena, &gw_session_worker(in.session)->conf->spill);
	return invoke(&in, ctx->arena, &unused);
}

static struct err *
next_ev(const struct ex_ctx *ctx, void *state, struct val *out, bool *done)
{
	const struct ex_shape *columns = &ctx->call->u.func->columns;
	struct gw_invocation *in = state;
	struct gw_results *results = in->results;
	const struct gw_set_item *next;
	struct val unused;

	if (!results->first && results->rest) {
		arena_reset(results->arena);
		results->last = NULL;
		TRY(gw_invoke(in, ctx->arena, &unused));
	}
	next = results->first;
	*done = !next;
	if (!next)
		return NULL;
	results->first = next->next;
	if (columns->n > 1)
		return ex_record_spread(ctx->arena, next->value, columns, out);
	*out = next->value;
	return NULL;
}

static void
close_ev(void *state)
{
	const struct gw_invocation *in = state;

	gw_sql_body_close(in->results);
}

static const struct ex_set set_of_results = {open_ev, next_ev, close_ev};

uint32_t
gw_rules_version(struct gw_session *s)
{
	const struct cl_routine *r = gw_routine_running(s);
	const struct gw_derived *d =
	    gw_settings_derived(gw_session_settings(s));

	if (r)
		return sql_routine_version(r);
	if ((d->compat_level && d->compat_level < CL_FEATURE_EXACT_TYPES) ||
	    gw_level(gw_session_worker(s)) < CL_FEATURE_EXACT_TYPES)
		return 15;
	return d->postgres;
}

static uint32_t
version_ev(const struct ex_routines *self, void *arg)
{
	(void)self;
	return gw_rules_version(gw_session_of(arg));
}

static const struct cl_routine *
running_ev(const struct ex_routines *self, void *arg)
{
	(void)self;
	return gw_routine_running(gw_session_of(arg));
}

const struct ex_routines gw_routines = {call_ev, &set_of_results,
    gw_admit_builtin, &gw_authors, version_ev, running_ev, false};
const struct ex_routines gw_applied_routines = {call_ev, &set_of_results,
    gw_admit_builtin, &gw_authors, version_ev, running_ev, true};

static struct err *
refuse_effects(void *arg, struct arena *a, unsigned properties)
{
	(void)arg;
	if (properties & EX_NO_EFFECT)
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a function with side effects cannot be called in this context");
}

const struct ex_routines gw_no_routines = {
    NULL, NULL, refuse_effects, NULL, version_ev, running_ev, NULL};

struct err *
gw_routine_trigger(void *arg, struct arena *a,
    const struct sql_trigger_data *data, struct val *out)
{
	struct gw_session *s = gw_session_of(arg);
	const struct cl_object *o = cl_find(
	    gw_session_stmt(s)->catalog, CL_ROUTINE, data->trigger->routine);
	struct gw_invocation in = {.session = s, .trigger = data};

	if (!o)
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    "the function of trigger \"%.*s\" does not exist",
		    STR_FMT(data->trigger->name));
	in.routine = &o->u.routine;
	return invoke(&in, a, out);
}

struct err *
gw_routine_call(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	struct ex_ctx ctx = {.arena = p->arena,
	    .env = &p->ex,
	    .params = p->params,
	    .n_params = p->n_params};
	struct val result, *row, *fields;
	struct gw_layout_scope scope = {p->plan->catalog, .portal = p};
	uint32_t n = 0;
	struct err *e;

	/* The nested statements are retried one by one, never the call. */
	p->spent = true;
	gw_layout_enter(s, &scope);
	e = ex_eval(&ctx, pr->call, &result);
	gw_layout_leave(s);
	if (e || !pr->returns_rows)
		return e;
	fields = result.null ? NULL : ex_record_values(p->arena, result, &n);
	if (n != pr->n_columns)
		return ERR(p->arena, ERRCODE_INTERNAL_ERROR,
		    "procedure returned null record");
	p->rows = gw_rows_new(p->arena, n);
	row = gw_rows_add(p->rows);
	memcpy(row, fields, n * sizeof *row);
	return NULL;
}
