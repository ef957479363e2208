/* CREATE VIEW. */
#include "cluster/options.h"
#include "gateway/commands/create.h"
#include "gateway/ddl/ddl_define.h"
#include "gateway/ddl/depend.h"
#include "gateway/sysview/virtual.h"
#include "sql/bind/view.h"

/* Adds the option to *list. */
static struct err *
check_option(struct arena *a, const struct sql_option *o, struct str *list)
{
	const char *text;
	bool on;

	if (!o->space && (strcmp(o->name, "security_barrier") == 0 ||
			     strcmp(o->name, "security_invoker") == 0)) {
		if (!sql_option_bool(a, o, &on)) {
			*list = cl_options_set(a, *list, str_c(o->name),
			    on ? STR("true") : STR("false"));
			return NULL;
		}
		TRY(sql_option_text(a, o, &text));
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid value for boolean option \"%s\": %s", o->name,
		    text);
	}
	if (strcmp(o->name, "check_option") == 0)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "WITH CHECK OPTION is not supported yet");
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized parameter \"%s\"", o->name);
}

static struct err *
check_clauses(
    struct arena *a, const struct sql_create_view *cv, struct str *options)
{
	const struct sql_option check = {.name = "check_option"};

	if (cv->unlogged)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "views cannot be unlogged because they do not have "
		    "storage");
	for (uint32_t i = 0; i < cv->options.n; i++)
		TRY(check_option(a, &cv->options.items[i], options));
	return cv->check_option ? check_option(a, &check, options) : NULL;
}

struct err *
gw_util_view(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_view *cv = p->st->stmt->u.create_view;
	struct cl_object o = {.kind = CL_VIEW,
	    .u.view = {.owner = s->role, .name = str_c(cv->name.name)}};
	struct cl_view *v = &o.u.view;
	bool temporary = cv->temporary;

	TRY(sql_view_define(p->arena, &p->env, p->st->stmt, v));
	TRY(check_clauses(p->arena, cv, &v->options));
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
	return gw_ddl_create_view(&p->stmt, p->arena, v, cv->replace);
}
