/* Keeps a routine's compatibility level while tables store its results. */
#include "upgrade/gateway/upgrade.h"

#include "gateway/commands/command.h"
#include "sql/bind/system.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/former.h"
#include "upgrade/catalog/reach.h"

static uint32_t
level_of(struct arena *a, const struct cl_routine *f)
{
	struct cl_routine copy = {.settings = f->settings};

	(void)ex_routine_confirm_pin(a, &copy);
	return ex_routine_level(&copy);
}

void
gw_upgrade_copy_clause(
    struct arena *a, const struct cl_routine *old, struct cl_routine *f)
{
	if (ex_routine_level(old))
		ex_routine_set_level(a, f, ex_routine_level(old));
	else if (level_of(a, old))
		ex_routine_pin_provisionally(a, f);
}

/* Nothing relies on results that a verification has left outdated. */
static const struct cl_table *
relying_table(struct arena *a, const struct cl_catalog *c, uint32_t routine)
{
	const struct ex_reach *reach = ex_reach_of_routine(a, c, routine);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_TABLE, &at));)
		if (!o->unnamed &&
		    ex_reach_results(reach, o->id) &
			(~o->u.table.outdated | o->u.table.unverified))
			return &o->u.table;
	return NULL;
}

/* RESET ALL and CREATE OR REPLACE may come from a program that does not know
 * the clause, so a removal is no error. */
struct err *
gw_upgrade_guard_clause(struct gw_portal *p, const struct cl_catalog *c,
    const struct cl_routine *old, struct cl_routine *f, bool *warned)
{
	struct arena *a = p->arena;
	const struct cl_table *t;
	const char *reason;

	if (level_of(a, old) == level_of(a, f) ||
	    !(t = relying_table(a, c, old->id)))
		return NULL;
	reason = arena_printf(a, "table \"%.*s.%.*s\" may store its results",
	    STR_FMT(sql_schema_name(c, t->schema)), STR_FMT(t->name));
	if (level_of(a, f))
		return err_hint(
		    ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			"cannot change the compatibility level of function "
			"\"%.*s\", because %s",
			STR_FMT(old->name), reason),
		    "Drop the indexes, constraints and columns that use the "
		    "function, and create them again afterwards.");
	gw_upgrade_copy_clause(a, old, f);
	if (*warned)
		return NULL;
	*warned = true;
	gw_session_warn(p->session, a, ERRCODE_WARNING,
	    "function \"%.*s\" keeps its compatibility level, because %s",
	    STR_FMT(old->name), reason);
	return NULL;
}
