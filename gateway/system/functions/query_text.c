#include "gateway/system/functions/query_text.h"

#include "base/guard.h"
#include "gateway/session/statement_log.h"
#include "gateway/system/relation.h"

static struct err *
run_statement(struct gw_session *s, struct gw_statement *st, struct arena *a,
    const struct gw_query_text *q)
{
	struct sql_stmt *stmts;
	struct gw_portal *p;
	struct err *e;
	size_t n;

	TRY(gw_nested_enter(s, a));
	TRY(gw_parse_dynamic(
	    s, st->arena, arena_str(st->arena, q->text), &stmts, &n));
	if (n != 1)
		return ERR(a, ERRCODE_INVALID_CURSOR_DEFINITION,
		    "cannot open multi-query plan as cursor");
	st->stmt = stmts;
	st->no_params = true;
	TRY(gw_statement_plan(s, st, a));
	if (!q->is_fetch &&
	    (st->plan->prepared->utility || st->plan->prepared->verb))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed in a non-volatile function",
		    sql_tag(stmts));
	if (q->check)
		TRY(q->check(a, st->plan));
	p = gw_portal_new(s, st);
	e = gw_portal_run_nested(s, p, 0, &q->sink);
	if (e)
		e = err_copy(a, e);
	gw_portal_free(p);
	return e;
}

static struct err *
run_activation(
    struct gw_session *s, struct arena *a, const struct gw_query_text *q)
{
	struct gw_activation act = {.read_only = !q->is_fetch};
	struct gw_statement *st;
	struct err *e;

	TRY(gw_activation_begin(s, a, &act));
	st = gw_statement_new(s);
	if ((e = run_statement(s, st, a, q))) {
		e = err_copy(a, e);
		e->position = 0;
	}
	gw_statement_unref(st);
	gw_activation_end(s, &act);
	return e;
}

struct err *
gw_query_text_run(const struct ex_ctx *ctx, const struct gw_query_text *q)
{
	struct guard_frame *guard;
	struct gw_caller call;
	struct err *e;

	TRY(gw_caller_of(ctx, &call));
	/* A nested statement must not be abandoned halfway. */
	guard = guard_suspend();
	e = run_activation(call.session, ctx->arena, q);
	guard_resume(guard);
	return e;
}
