/* CREATE VIEW. */
#include "cluster/options.h"
#include "gateway/commands/create.h"
#include "gateway/commands/ddl_define.h"
#include "gateway/commands/view/view_alter.h"
#include "gateway/schema/depend.h"
#include "gateway/system/skaidb/virtual.h"
#include "sql/bind/view.h"

static struct err *
check_clauses(
    struct arena *a, const struct sql_create_view *cv, struct str *options)
{
	if (cv->unlogged)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "views cannot be unlogged because they do not have "
		    "storage");
	TRY(gw_view_options(a, &cv->options, options));
	if (!cv->check_option)
		return NULL;
	if (sql_option_find(&cv->options, "check_option"))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "parameter \"check_option\" specified more than once");
	*options = cl_options_set(
	    a, *options, STR("check_option"), str_c(cv->check_option));
	return NULL;
}

struct err *
gw_util_view(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_view *cv = p->st->stmt->u.create_view;
	struct cl_object o = {.kind = CL_VIEW,
	    .u.view = {.owner = gw_session_info(s).role,
		.name = str_c(cv->name.name)}};
	struct cl_view *v = &o.u.view;
	bool temporary = cv->temporary;

	TRY(sql_view_define(p->arena, &p->env, p->st->stmt, v));
	TRY(check_clauses(p->arena, cv, &v->options));
	TRY(gw_view_may_check(p->arena, &p->env, v));
	if (!temporary && gw_needs_temporary(p->arena, p->env.catalog, &o)) {
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "view \"%s\" will be a temporary view", cv->name.name);
		temporary = true;
	}
	TRY(gw_creation_schema(p, &cv->name, temporary, &v->schema));
	if (gw_virtual_find(p->arena, &p->env, &cv->name))
		return ERR(p->arena, ERRCODE_DUPLICATE_TABLE,
		    "relation \"%s\" already exists", cv->name.name);
	TRY(gw_check_columns(p->arena, v->columns, v->n_columns));
	TRY(gw_may_use_types(p, v->columns, v->n_columns));
	return gw_ddl_create_view(&p->stmt, p->arena, &p->env, v, cv->replace);
}
