/* Control flow: blocks, exception handlers and conditionals. */
#include "expr/input.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/session/assumption.h"
#include "gateway/session/failure_log.h"
#include "gateway/session/misprediction.h"

#define CASE_NOT_FOUND "20000"
/* A nested SQL statement needs this much stack for itself. */
#define STACK_RESERVE (FIBER_STACK_GATEWAY / 2)
/* Limits are checked after this many statements, or bytes of garbage. */
#define TICKS       64u
#define SCRATCH_MAX 8192u

/* ---- blocks ---- */

/* Before version 16, a bound cursor has the name of its variable. Now OPEN
 * chooses one, so that a recursive call can open the same cursor. */
static bool
names_cursors(struct pl_frame *f)
{
	return gw_settings_derived(gw_session_settings(f->session))->postgres <
		   17 ||
	       ex_has_former_rules(NULL);
}

static struct err *
initialize(struct pl_frame *f, struct arena *a, const struct pl_var *var)
{
	TRY(gw_pl_declare(f, a, var));
	if (var->cursor && names_cursors(f))
		return gw_pl_store(
		    f, a, var, val_str(EX_REFCURSOR, str_c(var->name)));
	if (var->initial)
		return gw_pl_eval_into(f, a, var->initial, var);
	if (f->slots[var->index].type.domain)
		return gw_pl_set(f, a, var, val_null(EX_TEXT));
	return NULL;
}

static struct err *
bind_value(
    struct pl_frame *f, struct arena *a, const struct pl_var *var, struct val v)
{
	if (!f->slots[var->index].type.type)
		TRY(gw_pl_declare(f, a, var));
	return gw_pl_set(f, a, var, v);
}

/* After a cancel or a timeout no further statement can run, so no handler is
 * tried. An error during speculation has to occur again without it. */
static const struct pl_branch *
find_handler(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    const struct err *e)
{
	if (e->severity != ERR_ERROR || gw_speculating(f->session) ||
	    gw_is_mispredicted(f->session) ||
	    gw_session_info(f->session).disconnected ||
	    gw_stmt_breathe(gw_session_stmt(f->session), a) ||
	    gw_assumption_settle(f->session, a))
		return NULL;
	for (const struct pl_branch *h = s->branches; h; h = h->next)
		for (uint32_t i = 0; i < h->n_conditions; i++)
			if (sql_pl_catches(h->conditions[i], e->sqlstate))
				return h;
	return NULL;
}

static struct err *
handle(struct pl_frame *f, const struct pl_stmt *s,
    const struct pl_branch *handler, const struct err *e)
{
	struct arena *a = f->scratch, *own;
	const struct err *outer = f->handled;
	struct err *next;

	f->located = false;
	f->flow = PL_FLOW_NEXT;
	f->has_result = false;
	TRY(bind_value(f, a, s->var, val_str(EX_TEXT, str_c(e->sqlstate))));
	TRY(bind_value(
	    f, a, s->var->next, val_str(EX_TEXT, str_c(e->message))));
	own = arena_new(f->in->arena, "exception");
	f->handled = err_copy(own, e);
	next = gw_pl_run(f, handler->body);
	f->handled = outer;
	arena_free(own);
	return next;
}

static struct err *
guarded(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	const struct pl_branch *handler;
	struct err *e, *ending;

	TRY(gw_pl_enter(f, a));
	TRY(gw_subtxn_begin(f->session, a));
	f->subtransactions++;
	e = gw_pl_run(f, s->body);
	f->subtransactions--;
	ending = gw_subtxn_end(f->session, a, !e);
	if (!e)
		return ending;
	gw_pl_invalidate(f);
	/* Without the rollback the error must end the whole statement. */
	f->broken |= ending != NULL;
	handler = f->broken ? NULL : find_handler(f, a, s, e);
	if (!handler)
		return e;
	gw_log_handled(f->session, e);
	return handle(f, s, handler, e);
}

static struct err *
block(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	for (const struct pl_var *var = s->vars; var; var = var->next)
		TRY(gw_pl_during(f, initialize(f, a, var), var->line,
		    "during statement block local variable initialization"));
	return s->branches ? guarded(f, a, s) : gw_pl_run(f, s->body);
}

/* ---- simple statements ---- */

static struct err *
conditional(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct val operand;

	if (s->var) {
		TRY(gw_pl_eval(f, a, s->sql, 0, &operand));
		TRY(bind_value(f, a, s->var, operand));
	}
	for (const struct pl_branch *b = s->branches; b; b = b->next) {
		bool chosen = true;

		if (b->test)
			TRY(gw_pl_test(f, a, b->test, &chosen));
		if (chosen)
			return gw_pl_run(f, b->body);
	}
	if (s->kind == PL_IF)
		return NULL;
	return err_hint(ERR(a, CASE_NOT_FOUND, "case not found"),
	    "CASE statement is missing ELSE part.");
}

static bool
is_literal(const struct pl_sql *sql)
{
	const struct sql_select *q = sql->stmt->u.select;

	return sql->stmt->kind == SQL_STMT_SELECT && q->targets.n == 1 &&
	       q->targets.items[0].expr->kind == SQL_E_STRING;
}

static struct err *
assign(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct val v;

	if (!s->targets->path &&
	    (f->slots[s->targets->var->index].type.type != EX_INTERVAL ||
		!is_literal(s->sql)))
		return gw_pl_eval_into(f, a, s->sql, s->targets->var);
	TRY(gw_pl_eval(f, a, s->sql, 0, &v));
	if (v.type == EX_TEXT && !v.null && is_literal(s->sql))
		v.type = EX_UNKNOWN;
	return gw_pl_assign(f, a, s->targets, v);
}

static struct err *
leave(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	bool due = true;

	if (s->sql)
		TRY(gw_pl_test(f, a, s->sql, &due));
	if (due) {
		f->flow = s->kind == PL_EXIT ? PL_FLOW_EXIT : PL_FLOW_CONTINUE;
		f->leaves = s->leaves;
	}
	return NULL;
}

static struct err *
return_value(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	if (s->sql || s->kind == PL_RETURN_NEXT)
		TRY(gw_pl_return(f, a, s->sql));
	if (s->kind == PL_RETURN)
		f->flow = PL_FLOW_RETURN;
	return NULL;
}

static struct err *
end_transaction(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	const struct gw_pl_call *call = f->call;
	bool commit = s->kind == PL_COMMIT;
	struct err *e;

	if (!call->end_transaction)
		return ERR(a, ERRCODE_INVALID_TRANSACTION_TERMINATION,
		    "invalid transaction termination");
	if (f->subtransactions)
		return ERR(a, ERRCODE_INVALID_TRANSACTION_TERMINATION,
		    "cannot %s while a subtransaction is active",
		    commit ? "commit" : "roll back");
	TRY(gw_pl_enter(f, a));
	e = call->end_transaction(call->arg, a, commit, s->chain);
	gw_pl_invalidate(f);
	return e;
}

static struct err *
nothing(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	(void)f, (void)a, (void)s;
	return NULL;
}

/* ---- dispatch ---- */

static struct err *(*const kinds[])(
    struct pl_frame *f, struct arena *a, const struct pl_stmt *s) = {
    [PL_BLOCK] = block,
    [PL_ASSIGN] = assign,
    [PL_IF] = conditional,
    [PL_CASE] = conditional,
    [PL_LOOP] = gw_pl_loop,
    [PL_FOR_INTEGER] = gw_pl_loop,
    [PL_FOR_QUERY] = gw_pl_loop,
    [PL_FOR_CURSOR] = gw_pl_loop,
    [PL_FOREACH] = gw_pl_loop,
    [PL_EXIT] = leave,
    [PL_CONTINUE] = leave,
    [PL_RETURN] = return_value,
    [PL_RETURN_NEXT] = return_value,
    [PL_RETURN_QUERY] = gw_pl_return_query,
    [PL_RAISE] = gw_pl_raise,
    [PL_ASSERT] = gw_pl_assert,
    [PL_PERFORM] = gw_pl_sql,
    [PL_SQL] = gw_pl_sql,
    [PL_DIAGNOSTICS] = gw_pl_diagnostics,
    [PL_OPEN] = gw_pl_open,
    [PL_FETCH] = gw_pl_fetch,
    [PL_CLOSE] = gw_pl_close,
    [PL_COMMIT] = end_transaction,
    [PL_ROLLBACK] = end_transaction,
    [PL_NULL] = nothing,
};

struct err *
gw_pl_tick(struct pl_frame *f)
{
	struct gw_session *s = f->session;

	if (++gw_pl_state(s)->ticks % TICKS &&
	    arena_bytes(f->scratch) <= SCRATCH_MAX)
		return NULL;
	arena_reset(f->scratch);
	TRY(gw_stmt_breathe(gw_session_stmt(s), f->scratch));
	if (f->layout != gw_txn_catalog(s))
		gw_pl_invalidate(f);
	TRY(gw_speculation_check(s, f->scratch));
	return arena_check(f->scratch);
}

struct err *
gw_pl_run_one(struct pl_frame *f, const struct pl_stmt *s)
{
	struct err *e = gw_pl_tick(f);

	f->at = s;
	if (e)
		return gw_pl_at(f, e, s);
	if (s->kind >= PL_FOR_CURSOR)
		e = gw_pl_admit(f, s);
	if (!e)
		e = kinds[s->kind](f, f->scratch, s);
	if (!e && f->unfit)
		e = err_copy(f->scratch, f->unfit);
	if (e && !gw_speculation_excuses(f->session))
		return gw_pl_at(f, e, s);
	if (e)
		f->located = false;
	if (f->flow == PL_FLOW_EXIT && f->leaves == s)
		f->flow = PL_FLOW_NEXT;
	return NULL;
}

struct err *
gw_pl_run(struct pl_frame *f, const struct pl_stmt *s)
{
	if (fiber_stack_left() < STACK_RESERVE)
		return ERR(f->scratch, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	for (; s && f->flow == PL_FLOW_NEXT; s = s->next) {
		const struct pl_stmt *last =
		    s->kind == PL_SQL || s->kind == PL_PERFORM
			? gw_pl_run_end(f, s)
			: NULL;

		TRY(last ? gw_pl_run_together(f, s, last)
			 : gw_pl_run_one(f, s));
		s = last ? last : s;
	}
	return NULL;
}
