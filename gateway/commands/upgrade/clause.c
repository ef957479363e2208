/* The warnings for a change of a routine's compatibility level. */
#include "gateway/commands/upgrade/upgrade.h"

#include "expr/upgrade/compat.h"
#include "expr/upgrade/former.h"
#include "expr/upgrade/reach.h"
#include "gateway/commands/command.h"
#include "sql/bind/system.h"

static uint32_t
level_of(struct arena *a, const struct cl_routine *f)
{
	struct cl_routine copy = {.settings = f->settings};

	(void)ex_routine_confirm_pin(a, &copy);
	return ex_routine_level(&copy);
}

bool
gw_upgrade_clause_differs(
    struct arena *a, const struct cl_routine *f, const struct cl_routine *g)
{
	return level_of(a, f) != level_of(a, g);
}

static void
warn(struct gw_portal *p, const char *kind, uint32_t schema, struct str name,
    const char *remedy)
{
	gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
	    "%s \"%.*s.%.*s\" may depend on the function's former "
	    "compatibility level; %s",
	    kind, STR_FMT(sql_schema_name(p->env.catalog, schema)),
	    STR_FMT(name), remedy);
}

void
gw_upgrade_warn_of_clause(struct gw_portal *p, uint32_t routine)
{
	const struct cl_catalog *c = p->env.catalog;
	const struct ex_reach *reach =
	    ex_reach_of_routine(p->arena, c, routine);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_INDEX, &at));)
		if (!o->unnamed && ex_reach_follows_level(reach, o->id))
			warn(p, "index", o->u.index.schema, o->u.index.name,
			    "REINDEX it");
	for (size_t at = 0; (o = cl_each(c, CL_TABLE, &at));)
		if (!o->unnamed &&
		    ex_reach_results(reach, o->id) & ~CL_RESULT_INDEXES)
			warn(p, "table", o->u.table.schema, o->u.table.name,
			    "UPDATE its rows");
}
