/* Runs inside runs. */
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/nested.h"

struct err *
sql_nested_close(struct sql_exec *run, struct err *e)
{
	if (!run)
		return e;
	if (e && !(run->trial && sql_trial_keeps(run, e)))
		e = err_copy(run->parent->arena, e);
	sql_close_nodes(run);
	sql_nested_free(run, NULL);
	return e;
}

struct err *
sql_nested_end(struct sql_exec *run, const struct sql_node *plan,
    struct sql_node **shown, struct err *e)
{
	if (run && !e) {
		/* Runs inside it that are still open report when they close. */
		sql_close_nodes(run);
		sql_explain_keep(run->parent, shown, plan);
	}
	return sql_nested_close(run, e);
}

struct sql_states *
sql_states_of(struct sql_exec *x)
{
	const struct sql_nested *n = &x->plan->nested;
	struct sql_states *s = x->states;

	if (s)
		return s;
	s = x->states = NEW(x->arena, struct sql_states);
	s->subs = NEW_N(x->arena, struct sql_sub_state *, n->n_subs + 1);
	s->ctes = NEW_N(x->arena, struct sql_cte_state *, n->n_ctes + 1);
	if (x->parent)
		return s;
	s->shown_subs = NEW_N(x->arena, struct sql_node *, n->n_subs + 1);
	s->shown_ctes = NEW_N(x->arena, struct sql_node *, n->n_ctes + 1);
	return s;
}
