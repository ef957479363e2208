#include "gateway/commands/view/view_alter.h"

#include "cluster/options.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/target.h"
#include "gateway/schema/depend.h"
#include "sql/bind/check.h"
#include "sql/rewrite/target.h"

/* ---- options ---- */

static struct err *
check_option_value(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char *text;

	if (sql_option_text(a, o, &text))
		text = "true";
	*out =
	    str_ieq(str_c(text), STR("local")) ? STR("local") : STR("cascaded");
	if (str_ieq(str_c(text), *out))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"invalid value for enum option \"check_option\": %s", text),
	    "Valid values are \"local\" and \"cascaded\".");
}

static struct err *
option_value(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char *text;
	bool on;

	if (!o->space && strcmp(o->name, "check_option") == 0)
		return check_option_value(a, o, out);
	if (o->space || (strcmp(o->name, "security_barrier") != 0 &&
			    strcmp(o->name, "security_invoker") != 0))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unrecognized parameter \"%s\"", o->name);
	if (!sql_option_bool(a, o, &on)) {
		*out = on ? STR("true") : STR("false");
		return NULL;
	}
	TRY(sql_option_text(a, o, &text));
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid value for boolean option \"%s\": %s", o->name, text);
}

struct err *
gw_view_options(
    struct arena *a, const struct sql_options *options, struct str *list)
{
	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];
		struct str value = STR_NONE;

		TRY(option_value(a, o, &value));
		for (uint32_t k = 0; k < i; k++)
			if (strcmp(options->items[k].name, o->name) == 0)
				return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
				    "parameter \"%s\" specified more than once",
				    o->name);
		*list = cl_options_set(a, *list, str_c(o->name), value);
	}
	return NULL;
}

struct err *
gw_view_may_check(
    struct arena *a, const struct sql_env *env, const struct cl_view *v)
{
	const char *why = NULL;

	if (sql_view_check_option(v).len)
		TRY(sql_view_refusal(a, env, v, &why));
	if (!why)
		return NULL;
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "WITH CHECK OPTION is supported only on "
			    "automatically updatable views"),
	    "%s", why);
}

/* ---- ALTER VIEW ---- */

struct altering {
	struct gw_portal *p;
	uint32_t id;
};

static struct err *
set_default(struct gw_change *ch, const struct sql_env *env,
    const struct sql_alter_cmd *cmd, struct cl_view *v)
{
	struct cl_column *c =
	    arena_dup(ch->own, v->columns, v->n_columns * sizeof *c);
	struct sql_pinned pinned;

	v->columns = c;
	while (
	    c < v->columns + v->n_columns && !str_eq(c->name, str_c(cmd->name)))
		c++;
	if (c == v->columns + v->n_columns)
		return gw_column_missing(
		    ch->arena, v->name, cmd->name, "alter");
	c->default_sql = STR_NONE;
	c->n_default_types = 0;
	if (!cmd->expr)
		return NULL;
	TRY(gw_without_position(
	    sql_default_define(ch->arena, env, cmd->expr, c, &pinned)));
	gw_edit_need_sequences(&(struct gw_edit){.ch = ch}, c);
	return NULL;
}

static struct err *
apply(struct gw_change *ch, const struct sql_env *env,
    const struct sql_alter_cmd *cmd, struct cl_view *v)
{
	if (cmd->kind == SQL_ALTER_SET_OPTIONS)
		return gw_view_options(ch->arena, &cmd->options, &v->options);
	if (cmd->kind != SQL_ALTER_RESET_OPTIONS)
		return set_default(ch, env, cmd, v);
	for (uint32_t i = 0; i < cmd->options.n; i++)
		v->options = cl_options_reset(
		    ch->own, v->options, str_c(cmd->options.items[i].name));
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct altering *x = arg;
	const struct sql_alter_table *at = &x->p->st->stmt->u.alter_table;
	const struct cl_object *old = cl_find(ch->catalog, CL_VIEW, x->id);
	struct sql_env env = x->p->env;
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the view was dropped while the statement ran");
	o = *old;
	env.catalog = ch->catalog;
	for (uint32_t i = 0; i < at->n_cmds; i++)
		TRY(apply(ch, &env, &at->cmds[i], &o.u.view));
	TRY(gw_view_may_check(ch->arena, &env, &o.u.view));
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static bool
is_for_views(const struct sql_alter_table *at)
{
	for (uint32_t i = 0; i < at->n_cmds; i++) {
		enum sql_alter_kind kind = at->cmds[i].kind;

		if (kind != SQL_ALTER_SET_OPTIONS &&
		    kind != SQL_ALTER_RESET_OPTIONS &&
		    kind != SQL_ALTER_SET_DEFAULT &&
		    kind != SQL_ALTER_DROP_DEFAULT)
			return false;
	}
	return true;
}

struct err *
gw_alter_view(struct gw_portal *p, bool *handled)
{
	const struct sql_alter_table *at = &p->st->stmt->u.alter_table;
	const struct cl_object *o;
	struct gw_target t;

	*handled =
	    is_for_views(at) &&
	    (at->object == SQL_OBJ_VIEW ||
		(at->object == SQL_OBJ_TABLE &&
		    !sql_find_relation(p->arena, &p->env, &at->table, &o) &&
		    o->kind == CL_VIEW));
	if (!*handled)
		return NULL;
	TRY(gw_target_relation(p, &at->table, at->if_exists, &t));
	if (!t.object)
		return NULL;
	TRY(gw_target_must_own(p, &t));
	TRY(gw_target_check_kind(p, &t, at->table.name, SQL_OBJ_VIEW));
	return gw_change_run(
	    &p->stmt, p->arena, decide, &(struct altering){p, t.object->id});
}
