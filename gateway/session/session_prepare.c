#include "gateway/session/session_prepare.h"

struct err *
gw_session_prepare(struct gw_session *s, const struct sql_env *env,
    const struct gw_statement *st, struct gw_plan *p)
{
	bool idle = !s->running && !s->stmt;
	struct gw_stmt binding = {0};
	struct err *e;

	if (idle) {
		gw_stmt_begin(&binding, s->w, &s->ops, p->catalog,
		    gw_settings_derived(s->settings)->statement_timeout_us);
		s->stmt = &binding;
	}
	if (st->prepare)
		e = st->prepare(st, p->arena, env, &p->prepared);
	else
		e = sql_prepare(p->arena, env, st->stmt, st->given, st->n_given,
		    &p->prepared);
	if (idle) {
		if (!e && gw_stmt_cancelled(&binding))
			e = gw_stmt_check(&binding, p->arena);
		s->stmt = NULL;
		fiber_uncancel(s->fiber);
	}
	return e;
}
