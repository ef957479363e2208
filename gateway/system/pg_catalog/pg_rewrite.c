/* pg_rewrite and pg_rules. */
#include "cluster/catalog_kind.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/view.h"
#include "sql/print/print.h"
#include "sql/print/print_rule.h"

/* PostgREST finds the keys behind a view here. One view that no longer binds
 * must not hide the others. */
static struct err *
set_action(struct gw_fill *f, const struct gw_pg_class *c)
{
	struct cl_view v = c->kind == 'v'
			       ? c->object->u.view
			       : sql_matview_as_view(f->scratch, c->table);
	struct sql_env env = *f->env;
	struct str tree;

	env.role = 0;
	env.refuses_policies = false;
	if (!sql_view_target_list(f->scratch, &env, &v, &tree))
		gw_set_str(f, "ev_action", tree);
	return env.ex->breathe(env.ex->arg, f->arena);
}

static struct err *
emit_view_rule(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind != 'v' && !(c->object && c->kind == 'r' && c->table->query))
		return NULL;
	gw_set_int(f, "oid", sql_rule_oid(c->oid));
	gw_set_text(f, "rulename", "_RETURN");
	gw_set_int(f, "ev_class", c->oid);
	gw_set_char(f, "ev_type", '1');
	gw_set_char(f, "ev_enabled", 'O');
	gw_set_bool(f, "is_instead", true);
	gw_set_text(f, "ev_qual", "<>");
	gw_set_text(f, "ev_action", "({QUERY :commandType 1 :targetList <>})");
	if (c->object && gw_wants(f, "ev_action"))
		TRY(set_action(f, c));
	return gw_emit(f);
}

static struct err *
emit_rule(struct gw_fill *f, const struct cl_rule *r)
{
	gw_set_int(f, "oid", r->id);
	gw_set_str(f, "rulename", r->name);
	gw_set_int(f, "ev_class", r->relation);
	gw_set_char(f, "ev_type",
	    r->event == CL_TRIGGER_UPDATE   ? '2'
	    : r->event == CL_TRIGGER_INSERT ? '3'
					    : '4');
	gw_set_char(f, "ev_enabled", r->enabled ? (char)r->enabled : 'O');
	gw_set_bool(f, "is_instead", r->instead);
	if (r->conditional)
		gw_set_tree(f, "ev_qual", "RULE", r->id, 0);
	else
		gw_set_text(f, "ev_qual", "<>");
	gw_set_text(f, "ev_action", "({QUERY :targetList <>})");
	return gw_emit(f);
}

static struct err *
emit_rules(struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct cl_rule *r;
	size_t at = 0;

	TRY(emit_view_rule(f, c));
	while (c->object && c->kind != 'i' &&
	       (r = cl_rule_each(f->catalog, c->oid, &at)))
		TRY(emit_rule(f, r));
	return NULL;
}

static struct err *
fill_rewrite(struct gw_fill *f)
{
	const struct cl_object *o;
	struct gw_pg_class c;
	uint32_t oid;

	if (!gw_key_oid(f, "oid", &oid))
		return gw_each_class(f, "ev_class", emit_rules);
	o = cl_find(f->catalog, CL_RULE, oid);
	if (cl_object_shown_in(f->catalog, o, f->env->database))
		return emit_rule(f, &o->u.rule);
	return gw_class_by_oid(f->env, sql_implied_by(oid), &c)
		   ? emit_view_rule(f, &c)
		   : NULL;
}

struct err *
gw_rule_text(const struct sql_print *p, uint32_t id, bool only_condition,
    struct str *out)
{
	const struct cl_catalog *c = p->env->catalog;
	const struct cl_object *o = cl_find(c, CL_RULE, id);

	if (!cl_object_shown_in(c, o, p->env->database) ||
	    (only_condition && !o->u.rule.conditional))
		return NULL;
	return sql_print_rule(
	    p, &o->u.rule, sql_bind_stored_rule, only_condition, out);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2618, "pg_rewrite", 10035, 10034), .fill = fill_rewrite,
	.rows = 200,
	.columns = "oid oid!*, rulename name!, ev_class oid!*, ev_type char!, "
		   "ev_enabled char!, is_instead bool!, "
		   "ev_qual pg_node_tree!, ev_action pg_node_tree!"},
    {.oid = 12023,
	.name = "pg_rules",
	.columns = "schemaname name, tablename name, rulename name, definition "
		   "text",
	.query =
	    "SELECT nspname AS schemaname, relname AS tablename, rulename, "
	    "pg_get_ruledef(r.oid) AS definition FROM pg_rewrite r "
	    "JOIN pg_class c ON c.oid = ev_class "
	    "JOIN pg_namespace n ON n.oid = relnamespace "
	    "WHERE rulename <> '_RETURN'"},
};
GW_RELATIONS(rewrite);
