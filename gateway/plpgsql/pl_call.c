/* Entering and leaving programs: calls and DO. */
#include "gateway/plpgsql/call.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/routine/routine.h"

#define NO_RETURN "2F005"

/* ---- running ---- */

void
gw_pl_frame_init(struct pl_frame *f, struct gw_session *s,
    struct pl_instance *in, const struct gw_pl_call *call)
{
	*f = (struct pl_frame){.session = s,
	    .activation = gw_nested_routine(s),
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
	for (uint32_t i = 0; i < fn->n_args; i++) {
		const struct pl_var *var = f->program->vars[i];

		/* It stays NULL if its type cannot hold the value. */
		if (var->namesake)
			f->slots[i].unassigned = !gw_pl_set(
			    f, a, var, f->values[var->namesake->index]);
	}
	gw_pl_set_found(f, false);
	for (uint32_t i = 0; f->call->for_event && i < 2; i++)
		TRY(gw_pl_lend(f, a,
		    f->program->vars[f->program->found->index + 1 + i],
		    args[i]));
	return f->call->trigger ? gw_pl_trigger_variables(f, a) : NULL;
}

static struct err *
run_body(struct pl_frame *f)
{
	const struct pl_function *fn = f->function;
	struct arena *a = f->scratch;

	TRY(gw_pl_during(f, store_arguments(f, f->result_arena), 0,
	    "while storing call arguments into local variables"));
	f->has_arguments = true;
	TRY(gw_pl_run(f, f->program->block));
	if (fn->returns_set || f->has_result)
		return NULL;
	if (fn->returns == EX_VOID || f->call->for_event ||
	    sql_pl_count_outputs(fn))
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

	if (!gw_session_stmt(s))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "PL/pgSQL is not supported in this statement");
	TRY(gw_need(gw_session_worker(s), a, GW_NEED_PLPGSQL));
	gw_pl_frame_init(&f, s, in, call);
	f.scratch = arena_new(in->arena, "PL/pgSQL statement");
	f.result_arena = a;
	gw_pl_state(s)->innermost = &f;
	gw_pl_layout_begin(&f);
	e = run_body(&f);
	gw_pl_state(s)->innermost = f.outer;
	if (e)
		e = err_copy(a, e);
	else if (f.has_result)
		*out = f.result;
	gw_pl_layout_end(&f);
	arena_free(f.outlined);
	arena_free(f.scratch);
	return e;
}

/* ---- DO ---- */

static struct err *
enter_ev(void *session, struct arena *a)
{
	return gw_nested_enter(session, a);
}

static struct err *
end_transaction_ev(void *session, struct arena *a, bool commit, bool chain)
{
	return gw_nested_end_transaction(session, a, commit, chain);
}

static struct err *
check_language(struct arena *a, const char *language)
{
	if (!language || strcmp(language, "plpgsql") == 0)
		return NULL;
	if (strcmp(language, "sql") != 0 && strcmp(language, "c") != 0 &&
	    strcmp(language, "internal") != 0)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "language \"%s\" does not exist", language);
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "language \"%s\" does not support inline code execution", language);
}

struct err *
gw_pl_do(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *r = p->st->stmt->u.routine;
	const struct pl_function fn = {.body = r->body,
	    .returns = EX_VOID,
	    .version = gw_rules_version(s)};
	const struct gw_pl_call call = {.env = &p->ex,
	    .enter = enter_ev,
	    .end_transaction = end_transaction_ev,
	    .arg = s};
	struct gw_activation act = {.procedure = true};
	struct arena *a = p->arena;
	struct pl_instance *in;
	struct val nothing;
	struct err *e;

	/* The nested statements are retried one by one, never the block. */
	p->spent = true;
	if (!r->body)
		return ERR(a, ERRCODE_SYNTAX_ERROR, "no inline code specified");
	TRY(check_language(a, r->language));
	TRY(gw_pl_compile(s, a, &fn, &in));
	e = gw_activation_begin(s, a, &act);
	if (!e) {
		e = gw_pl_invoke(s, a, in, &call, &nothing);
		gw_activation_end(s, &act);
	}
	gw_pl_discard(in);
	return e;
}
