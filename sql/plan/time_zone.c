#include "sql/plan/time_zone.h"

#include "cluster/feature.h"
#include "expr/datetime/zoned.h"
#include "expr/level.h"
#include "sql/plan/plan_int.h"
#include "sql/rewrite/replace.h"
#include "sql/routine/effects.h"
#include "upgrade/catalog/former.h"

static const struct ex_func *
former_form(const struct expr *e)
{
	return ex_call_has_former_rules(e) &&
		       ex_has_level(CL_FEATURE_CONVERSION)
		   ? ex_former_form(e->u.func)
		   : NULL;
}

static bool
reads_setting(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL &&
	       (ex_zoned_form(e->u.func) || former_form(e));
}

static struct expr *
add_setting(struct expr *e, void *arg)
{
	const struct sql_exec *x = *(const struct sql_exec **)arg;
	const char *zone = x->env->ex->timezone;
	struct expr **args;

	if (!reads_setting(e, NULL))
		return e;
	if (former_form(e)) {
		e = arena_dup(x->arena, e, sizeof *e);
		e->u.func = former_form(e);
		return e;
	}
	args = NEW_N(x->arena, struct expr *, e->n_args + 1);
	memcpy(args, e->args, e->n_args * sizeof(struct expr *));
	args[e->n_args] = ex_const(x->arena,
	    val_str(EX_TEXT, arena_str(x->arena, str_c(zone ? zone : "UTC"))));
	return ex_call(x->arena, ex_zoned_form(e->u.func), args, e->n_args + 1);
}

struct expr *
sql_with_zone(const struct sql_exec *x, struct expr *e)
{
	if (!e || x->plan->settings_vary ||
	    x->plan->effects & (SQL_SETS_CONFIG | SQL_OTHERS_SET_CONFIG) ||
	    !sql_expr_any(e, reads_setting, NULL))
		return e;
	if (!cl_has_level(x->env->catalog, CL_FEATURE_ZONED_CALLS))
		return e;
	return sql_rewritten(x->arena, e,
	    &(struct sql_rewrite){.after = add_setting, .arg = &x});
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
