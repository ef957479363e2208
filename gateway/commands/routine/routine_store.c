/* The catalog change that creates or replaces a routine. */
#include "cluster/options.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/membership.h"
#include "gateway/worker/access.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/new_names.h"
#include "sql/bind/version.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/call.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/gateway/upgrade.h"

struct store {
	struct gw_portal *p;
	struct cl_routine routine;
	bool replace;
	gw_routine_check *check;
	bool warned;
};

/* The next input or output argument from *at on; NULL after the last. */
static const struct cl_routine_arg *
next_arg(const struct cl_routine *f, bool output, uint32_t *at)
{
	while (*at < f->n_args) {
		const struct cl_routine_arg *arg = &f->args[(*at)++];

		if (output ? cl_arg_is_output(arg) : cl_arg_is_input(arg))
			return arg;
	}
	return NULL;
}

static bool
same_outputs(const struct cl_routine *f, const struct cl_routine *g)
{
	for (uint32_t i = 0, k = 0;;) {
		const struct cl_routine_arg *x = next_arg(f, true, &i);
		const struct cl_routine_arg *y = next_arg(g, true, &k);

		if (!x || !y)
			return x == y;
		if (x->type != y->type || !str_eq(x->name, y->name))
			return false;
	}
}

/* Stored calls of the old definition must stay valid. */
static struct err *
check_compatible(
    struct arena *a, const struct cl_routine *old, const struct cl_routine *f)
{
	const struct cl_routine_arg *x, *y;
	uint32_t i = 0, k = 0;

	if (old->returns != f->returns || old->returns_set != f->returns_set)
		return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
		    "cannot change %s",
		    f->form == CL_PROCEDURE
			? "whether a procedure has output parameters"
			: "return type of existing function");
	if (f->returns == EX_RECORD && !same_outputs(old, f))
		return err_detail(
		    ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
			"cannot change return type of existing function"),
		    "Row type defined by OUT parameters is different.");
	while ((x = next_arg(old, false, &i)) && (y = next_arg(f, false, &k))) {
		if (x->name.len && !str_eq(x->name, y->name))
			return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "cannot change name of input parameter \"%.*s\"",
			    STR_FMT(x->name));
		if (x->default_value && !y->default_value)
			return ERR(a, ERRCODE_INVALID_FUNCTION_DEFINITION,
			    "cannot remove parameter defaults from existing "
			    "function");
	}
	return NULL;
}

static struct err *
may_replace(
    struct gw_change *ch, const struct store *x, const struct cl_routine *old)
{
	bool procedure = old->form == CL_PROCEDURE;
	bool aggregate = old->form == CL_AGGREGATE;
	struct arena *a = ch->arena;
	struct err *e;

	if (!x->replace)
		return ERR(a, ERRCODE_DUPLICATE_FUNCTION,
		    "function \"%.*s\" already exists with same argument types",
		    STR_FMT(old->name));
	TRY(gw_must_own(ch->stmt, a, old->owner, "function", old->name));
	if (old->form != x->routine.form)
		return err_detail(ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
				      "cannot change routine kind"),
		    "\"%.*s\" is %s.", STR_FMT(old->name),
		    procedure   ? "a procedure"
		    : aggregate ? "an aggregate function"
				: "a function");
	e = check_compatible(a, old, &x->routine);
	if (e)
		err_hint(e, "Use DROP %s %s first.",
		    procedure   ? "PROCEDURE"
		    : aggregate ? "AGGREGATE"
				: "FUNCTION",
		    sql_routine_name(a, ch->catalog, &x->p->env, old));
	return e;
}

/* A script that defines a function again must not change its stored results.
 * The cluster's own level needs no clause, which its older gateways would
 * refuse. */
static void
fix_level(
    struct gw_portal *p, const struct cl_object *old, struct cl_routine *f)
{
	uint32_t level =
	    gw_settings_derived(gw_session_settings(p->session))->compat_level;

	if (f->form != CL_FUNCTION || !ex_routine_follows_level(f))
		return;
	if (old)
		gw_upgrade_copy_clause(p->arena, &old->u.routine, f);
	else if (EX_CHANGES_RESULTS(level) && f->volatility == CL_IMMUTABLE &&
		 level < gw_level(p->stmt.worker))
		ex_routine_set_level(p->arena, f, level);
}

/* A standard body that replaces another keeps its rule, for the same reason. */
static bool
has_own_collations(struct gw_portal *p, const struct cl_object *old)
{
	if (old && old->u.routine.standard_body)
		return sql_aggregate_number(
		    &old->u.routine, SQL_ROUTINE_OWN_COLLATIONS);
	return gw_has_level(&p->stmt, CL_FEATURE_BOUND_DEFINITIONS) &&
	       !sql_written_for(p->arena, &p->env, SQL_RELEASE_10);
}

static struct err *
decide_store(struct gw_change *ch, void *arg)
{
	struct store *x = arg;
	const struct cl_object *old = cl_find_name(
	    ch->catalog, CL_ROUTINE, x->routine.schema, x->routine.signature);
	struct cl_object o = {.kind = CL_ROUTINE, .u.routine = x->routine};
	struct cl_routine *f = &o.u.routine;
	struct sql_env env = x->p->env;

	if (old) {
		TRY(may_replace(ch, x, &old->u.routine));
		TRY(gw_membership_may_replace(ch, old));
		o.comment = old->comment;
		o.extension = old->extension;
		f->owner = old->u.routine.owner;
		f->acl = old->u.routine.acl;
	} else if (!sql_prefers_user_objects(&env)) {
		TRY(sql_member_name_free(ch->arena, &env, ch->catalog, &o));
	}
	fix_level(x->p, old, f);
	if (f->standard_body && has_own_collations(x->p, old))
		f->options = cl_options_set(ch->arena, f->options,
		    STR(SQL_ROUTINE_OWN_COLLATIONS), STR("1"));
	if (old ? sql_routine_is_exact(&old->u.routine)
		: sql_creates_exact_types(ch->own, &env))
		f->options = cl_options_set(
		    ch->arena, f->options, STR(SQL_ROUTINE_EXACT), STR("1"));
	/* Repeating a definition must not change the results that it gives. */
	sql_routine_set_version(ch->arena, f,
	    old && str_eq(old->u.routine.body.text, f->body.text)
		? sql_routine_version(&old->u.routine)
		: sql_rules_version(&env));
	if (gw_level(x->p->stmt.worker) >= CL_FEATURE_OVERRIDABLE_NAMES &&
	    !f->standard_body && f->form != CL_AGGREGATE &&
	    (old ? ex_has_former_names(ch->catalog, &old->u.routine)
		 : sql_written_for(ch->own, &env, SQL_RELEASE_11)))
		f->options = cl_options_set(ch->arena, f->options,
		    STR(EX_ROUTINE_FORMER_NAMES), STR("1"));
	o.id = f->id = old ? old->id : cl_ddl_ids_in(ch->ddl, f->schema, 1);
	if (old)
		TRY(gw_upgrade_guard_clause(
		    x->p, ch->catalog, &old->u.routine, f, &x->warned));
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	if (old) {
		cl_ddl_replace(ch->ddl, &o);
	} else {
		gw_grant_initial(ch, &o);
		cl_ddl_create(ch->ddl, &o);
	}
	if (!x->check)
		return NULL;
	gw_change_see(ch);
	env.catalog = ch->catalog;
	return x->check(x->p, &env, f);
}

struct err *
gw_routine_store(struct gw_portal *p, const struct cl_routine *f, bool replace,
    gw_routine_check *check)
{
	struct store x = {p, *f, replace, check, false};
	struct cl_object o = {.kind = CL_ROUTINE, .u.routine = *f};

	if (f->schema != CL_SCHEMA_TEMP &&
	    gw_needs_temporary(p->arena, p->env.catalog, &o)) {
		x.routine.schema = CL_SCHEMA_TEMP;
		x.routine.options =
		    cl_options_set(p->arena, f->options, STR(SQL_ROUTINE_HOME),
			str_c(arena_printf(p->arena, "%u", f->schema)));
	}
	cl_routine_sign(p->arena, &x.routine);
	return gw_change_run(&p->stmt, p->arena, decide_store, &x);
}
