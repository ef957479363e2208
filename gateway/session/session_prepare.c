/* Binding a statement, which can take long and so must be interruptible. */
#include "gateway/session/session_int.h"

struct err *
gw_session_breathe(void *arg, struct arena *a)
{
	struct gw_session *s = gw_session_of(arg);

	return s->stmt ? gw_stmt_breathe(s->stmt, a) : NULL;
}

void
gw_session_guard_fiber(struct gw_session *s)
{
	struct guard g = {.check = gw_session_breathe, .check_arg = s};

	guard_state.ambient = s ? arena_dup(s->arena, &g, sizeof g) : NULL;
}

struct err *
gw_session_guarded(struct gw_session *s, const struct cl_catalog *catalog,
    struct guard g, struct err *(*fn)(void *arg), void *arg)
{
	bool idle = !s->running && !s->stmt;
	struct gw_portal *opening = s->nesting.portal;
	struct gw_stmt binding = {0};
	struct err *e;

	if (idle) {
		gw_stmt_begin(&binding, s->w, &s->ops, catalog,
		    gw_settings_derived(s->settings)->statement_timeout_us);
		s->stmt = &binding;
		/* A portal may renew its plan before it runs. A routine that
		 * the binder calls must not take `binding` for a part of it. */
		s->nesting.portal = NULL;
	}
	g.check = g.last_resort ? NULL : gw_session_breathe;
	g.check_arg = s;
	e = guard_run(&g, fn, arg);
	if (idle) {
		if (!e && gw_stmt_cancelled(&binding))
			e = gw_stmt_check(&binding, g.arena);
		s->stmt = NULL;
		s->nesting.portal = opening;
		fiber_uncancel(s->fiber);
	}
	return e;
}

struct preparing {
	const struct sql_env *env;
	const struct gw_statement *st;
	struct gw_plan *plan;
};

static struct err *
bind_statement(void *arg)
{
	const struct preparing *x = arg;
	const struct gw_statement *st = x->st;
	struct gw_plan *p = x->plan;

	if (st->prepare)
		return st->prepare(st, p->arena, x->env, &p->prepared);
	return sql_prepare(
	    p->arena, x->env, st->stmt, st->given, st->n_given, &p->prepared);
}

struct err *
gw_session_prepare(struct gw_session *s, const struct sql_env *env,
    const struct gw_statement *st, struct gw_plan *p)
{
	return gw_session_guarded(s, p->catalog,
	    (struct guard){.arena = p->arena, .last_resort = true},
	    bind_statement, &(struct preparing){env, st, p});
}
