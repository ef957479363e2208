#include "sql/plan/time_zone.h"

#include "cluster/feature.h"
#include "expr/datetime/zoned.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/replace.h"
#include "sql/routine/effects.h"

static bool
reads_zone(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && ex_zoned_form(e->u.func);
}

static struct expr *
add_zone(struct expr *e, void *arg)
{
	const struct sql_exec *x = *(const struct sql_exec **)arg;
	const char *zone = x->env->ex->timezone;
	struct expr **args;

	if (!reads_zone(e, NULL))
		return e;
	args = NEW_N(x->arena, struct expr *, e->n_args + 1);
	memcpy(args, e->args, e->n_args * sizeof(struct expr *));
	args[e->n_args] = ex_const(x->arena,
	    val_str(EX_TEXT, arena_str(x->arena, str_c(zone ? zone : "UTC"))));
	return ex_call(x->arena, ex_zoned_form(e->u.func), args, e->n_args + 1);
}

struct expr *
sql_with_zone(const struct sql_exec *x, struct expr *e)
{
	const struct cl_cluster *c;

	if (!e || x->plan->settings_vary ||
	    x->plan->effects & (SQL_SETS_CONFIG | SQL_OTHERS_SET_CONFIG) ||
	    !sql_expr_any(e, reads_zone, NULL))
		return e;
	c = cl_catalog_cluster(x->env->catalog);
	if (!c || c->level < CL_FEATURE_ZONED_CALLS)
		return e;
	return sql_rewritten(
	    x->arena, e, &(struct sql_rewrite){.after = add_zone, .arg = &x});
}

static struct expr *
with_zone_in_program(void *x, struct expr *e)
{
	return sql_with_zone(x, e);
}

bool
sql_nodes_can_run(struct sql_exec *x, const struct ex_program *p)
{
	return ex_program_can_travel(x->arena, p) ||
	       ex_program_can_travel(x->arena,
		   ex_program_rewrite(x->arena, p, with_zone_in_program, x));
}
