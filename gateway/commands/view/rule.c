#include "gateway/commands/view/rule.h"

#include "cluster/oid.h"
#include "gateway/commands/define/define.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "sql/bind/modify/rule.h"

/* The name of the rule that stands for a view's query. */
#define VIEW_RULE "_RETURN"

struct command {
	struct gw_portal *p;
	const struct sql_rule_stmt *stmt;
	uint32_t relation; /* its OID */
	bool skipped;      /* DROP IF EXISTS found no rule */
};

static const struct cl_object *
find_rule(const struct cl_catalog *c, uint32_t relation, const char *name)
{
	return cl_find_name(c, CL_RULE, relation, str_c(name));
}

static struct err *
name_error(struct arena *a, struct str relation, const char *name, bool taken)
{
	return ERR(a,
	    taken ? ERRCODE_DUPLICATE_OBJECT : ERRCODE_UNDEFINED_OBJECT,
	    "rule \"%s\" for relation \"%.*s\" %s", name, STR_FMT(relation),
	    taken ? "already exists" : "does not exist");
}

static struct err *
check_name(struct arena *a, const struct cl_object *on, const char *name)
{
	if (strcmp(name, VIEW_RULE) != 0)
		return NULL;
	return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
	    "non-view rule for \"%.*s\" must not be named \"%s\"",
	    STR_FMT(cl_object_label(on)), name);
}

static struct err *
create(
    struct gw_change *ch, const struct command *c, const struct cl_object *on)
{
	const struct sql_rule_stmt *s = c->stmt;
	const struct cl_object *old =
	    find_rule(ch->catalog, c->relation, s->name);
	struct cl_object o = {.kind = CL_RULE,
	    .u.rule = {.relation = c->relation, .name = str_c(s->name)}};
	struct sql_env env = c->p->env;

	if (old)
		o = *old;
	env.catalog = ch->catalog;
	TRY(sql_rule_define(ch->arena, &env, on, c->p->st->stmt, &o.u.rule));
	TRY(check_name(ch->arena, on, s->name));
	if (old && !s->replace)
		return name_error(
		    ch->arena, cl_object_label(on), s->name, true);
	if (!old)
		o.id = o.u.rule.id =
		    cl_ddl_ids_in(ch->ddl, cl_object_parent_id(on), 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	(old ? cl_ddl_replace : cl_ddl_create)(ch->ddl, &o);
	return NULL;
}

static struct err *
change(struct gw_change *ch, struct command *c, const struct cl_object *on)
{
	const struct sql_rule_stmt *s = c->stmt;
	const struct cl_object *old =
	    find_rule(ch->catalog, c->relation, s->name);
	const struct str relation = cl_object_label(on);
	struct cl_object o;

	if (on->kind == CL_VIEW && strcmp(s->name, VIEW_RULE) == 0)
		return ERR(ch->arena,
		    s->command == SQL_RULE_DROP
			? ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST
		    : s->command == SQL_RULE_RENAME
			? ERRCODE_INVALID_OBJECT_DEFINITION
			: ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the rule that defines view \"%.*s\" cannot be changed",
		    STR_FMT(relation));
	ch->nothing = c->skipped = !old && s->if_exists;
	if (!old)
		return c->skipped
			   ? NULL
			   : name_error(ch->arena, relation, s->name, false);
	if (s->command == SQL_RULE_DROP) {
		cl_ddl_drop(ch->ddl, CL_RULE, old->id);
		return NULL;
	}
	o = *old;
	if (s->command == SQL_RULE_COMMENT) {
		o.comment = str_c(s->text);
	} else {
		TRY(check_name(ch->arena, on, s->text));
		if (find_rule(ch->catalog, c->relation, s->text))
			return name_error(ch->arena, relation, s->text, true);
		o.u.rule.name = str_c(s->text);
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct command *c = arg;
	const struct cl_object *on =
	    cl_relation_by_oid(ch->catalog, c->relation);

	if (!on)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the relation was dropped while the statement ran");
	TRY(c->stmt->command == SQL_RULE_CREATE ? create(ch, c, on)
						: change(ch, c, on));
	if (!c->skipped && c->stmt->command != SQL_RULE_COMMENT)
		gw_touch_relation(ch, on);
	return NULL;
}

static struct err *
check_relation(struct arena *a, const struct gw_target *t, const char *name)
{
	const struct cl_object *o = t->object;

	if (t->part != GW_TARGET_WHOLE ||
	    (o->kind != CL_TABLE && o->kind != CL_VIEW))
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "relation \"%s\" cannot have rules", name);
	if (gw_is_matview(o))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "rules on materialized views are not supported");
	/* OLD and NEW need columns of fixed types. */
	if (o->kind == CL_TABLE && o->u.table.open)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "rules on open tables are not supported");
	return NULL;
}

struct err *
gw_util_rule(struct gw_session *s, struct gw_portal *p)
{
	struct command c = {.p = p, .stmt = p->st->stmt->u.rule};
	const struct sql_name *name = &c.stmt->relation;
	struct gw_target t;

	(void)s;
	TRY(gw_target_relation(p, name, c.stmt->if_exists, &t));
	if (!t.object)
		return NULL;
	if (c.stmt->command >= SQL_RULE_DROP && !gw_target_owns(p, t.object))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be owner of relation %s", name->name);
	TRY(gw_target_must_own(p, &t));
	if (c.stmt->command == SQL_RULE_CREATE)
		TRY(check_relation(p->arena, &t, name->name));
	c.relation = cl_object_oid(t.object);
	TRY(gw_change_run(&p->stmt, p->arena, decide, &c));
	if (c.skipped)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "rule \"%s\" for relation \"%s\" does not exist, skipping",
		    c.stmt->name, gw_written_name(p->arena, name));
	return NULL;
}

static struct err *
change_switch(struct gw_altering *x, void *arg)
{
	const struct sql_alter_cmd *cmd = arg;
	const struct cl_object *old =
	    find_rule(x->ch->catalog, cl_table_oid(x->table), cmd->name);
	struct cl_object o;

	if (!old)
		return name_error(
		    x->ch->arena, x->table->name, cmd->name, false);
	o = *old;
	o.u.rule.enabled = (uint32_t)cmd->number;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	x->table->version++;
	x->changed = true;
	return NULL;
}

const struct gw_alter_op gw_alter_rule_switch = {.change = change_switch};
