#include "gateway/commands/access/policy.h"

#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/commands/target.h"
#include "gateway/schema/depend.h"
#include "gateway/session/identity.h"
#include "sql/ast/ast_policy.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/parse/lex.h"
#include "sql/rewrite/policy.h"

struct command {
	struct gw_portal *p;
	const struct sql_policy *stmt;
	uint32_t table;  /* its OID */
	uint32_t *roles; /* of TO */
	uint32_t n_roles;
	bool skipped; /* DROP IF EXISTS found no policy */
};

/* ---- clauses ---- */

/* The text in the parentheses that follow a keyword of the statement itself. */
static struct str
clause_text(struct str text, const char *keyword)
{
	struct sql_lexer x = {.text = text};
	struct sql_token t, last = {0};
	size_t start = 0;
	int depth = 0;

	for (; (t = sql_lex_next(&x)).kind != SQL_TOK_END; last = t) {
		if (sql_token_is_char(text, t, '(') && depth++ == 0 &&
		    sql_token_is_word(text, last, keyword))
			start = t.end;
		if (sql_token_is_char(text, t, ')') && --depth == 0 && start)
			return str_of(text.p + start, last.end - start);
	}
	return STR_NONE;
}

static struct err *
define_condition(struct gw_change *ch, const struct command *c,
    const struct cl_object *table, bool check, struct cl_policy *policy)
{
	const struct sql_expr *e = check ? c->stmt->check : c->stmt->visible;
	struct cl_stored_sql *sql = NEW(ch->arena, struct cl_stored_sql);
	struct sql_env env = c->p->env;

	if (!e)
		return NULL;
	env.catalog = ch->catalog;
	*(check ? &policy->check : &policy->visible) = sql;
	return gw_without_position(sql_policy_define(ch->arena, &env, table, e,
	    clause_text(c->p->st->stmt->text, check ? "check" : "using"), sql));
}

static struct err *
check_clauses(struct arena *a, const struct sql_policy *s, uint32_t command)
{
	if (s->check &&
	    (command == SQL_POLICY_SELECT || command == SQL_POLICY_DELETE))
		return ERR(a, ERRCODE_SYNTAX_ERROR, "%s",
		    s->action == SQL_POLICY_CREATE
			? "WITH CHECK cannot be applied to SELECT or DELETE"
			: "only USING expression allowed for SELECT, DELETE");
	if (s->visible && command == SQL_POLICY_INSERT)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "only WITH CHECK expression allowed for INSERT");
	return NULL;
}

static struct err *
find_roles(struct command *c)
{
	const struct sql_grantees *to = &c->stmt->roles;
	struct gw_portal *p = c->p;

	c->roles = NEW_N(p->arena, uint32_t, to->n + 1);
	for (const struct sql_grantee *g = to->items; g < to->items + to->n;
	     g++) {
		struct str name = g->kind == SQL_GRANTEE_NAME ? str_c(g->name)
				  : g->kind == SQL_GRANTEE_SESSION_USER
				      ? p->ex.session_user
				      : p->ex.user;
		const struct cl_object *o =
		    cl_find_name(p->env.catalog, CL_ROLE, 0, name);

		if (g->kind == SQL_GRANTEE_PUBLIC)
			break;
		if (!o)
			return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
			    "role \"%.*s\" does not exist", STR_FMT(name));
		c->roles[c->n_roles++] = o->id;
	}
	if (c->n_roles < to->n && to->n > 1) {
		struct err *e =
		    err_hint(ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
				 "ignoring specified roles other than PUBLIC"),
			"All roles are members of the PUBLIC role.");

		e->severity = ERR_WARNING;
		gw_session_notice(p->session, e);
		c->n_roles = 0;
	}
	return NULL;
}

static struct err *
apply_clauses(struct gw_change *ch, const struct command *c,
    const struct cl_object *table, struct cl_object *o)
{
	struct cl_policy *policy = &o->u.policy;

	TRY(check_clauses(ch->arena, c->stmt, policy->command));
	for (uint32_t i = 0; i < c->n_roles; i++)
		if (!cl_find(ch->catalog, CL_ROLE, c->roles[i]))
			return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
			    "the role was dropped while the statement ran");
	if (c->stmt->roles.n) {
		policy->roles = c->roles;
		policy->n_roles = c->n_roles;
	}
	TRY(define_condition(ch, c, table, false, policy));
	TRY(define_condition(ch, c, table, true, policy));
	return gw_dependencies_check(ch->arena, ch->catalog, o);
}

/* ---- the catalog change ---- */

static const struct cl_object *
find_policy(const struct cl_catalog *c, uint32_t table, const char *name)
{
	return cl_find_name(c, CL_POLICY, table, str_c(name));
}

static struct err *
name_error(struct gw_change *ch, const struct cl_object *table,
    const char *name, bool taken)
{
	return ERR(ch->arena,
	    taken ? ERRCODE_DUPLICATE_OBJECT : ERRCODE_UNDEFINED_OBJECT,
	    "policy \"%s\" for table \"%.*s\" %s", name,
	    STR_FMT(table->u.table.name),
	    taken ? "already exists" : "does not exist");
}

static struct err *
create(struct gw_change *ch, const struct command *c,
    const struct cl_object *table)
{
	const struct sql_policy *s = c->stmt;
	struct cl_object o = {.kind = CL_POLICY,
	    .u.policy = {.table = c->table,
		.name = str_c(s->name),
		.command = (uint32_t)s->command,
		.restrictive = s->restrictive}};

	o.id = o.u.policy.id = cl_ddl_ids_in(ch->ddl, table->u.table.schema, 1);
	TRY(apply_clauses(ch, c, table, &o));
	if (find_policy(ch->catalog, c->table, s->name))
		return name_error(ch, table, s->name, true);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

static struct err *
change(struct gw_change *ch, struct command *c, const struct cl_object *table)
{
	const struct sql_policy *s = c->stmt;
	const struct cl_object *old =
	    find_policy(ch->catalog, c->table, s->name);
	struct cl_object o;

	ch->nothing = c->skipped = !old && s->if_exists;
	if (!old)
		return c->skipped ? NULL
				  : name_error(ch, table, s->name, false);
	o = *old;
	switch (s->action) {
	case SQL_POLICY_DROP:
		cl_ddl_drop(ch->ddl, CL_POLICY, o.id);
		return NULL;
	case SQL_POLICY_RENAME:
		if (find_policy(ch->catalog, c->table, s->text))
			return name_error(ch, table, s->text, true);
		o.u.policy.name = str_c(s->text);
		break;
	case SQL_POLICY_COMMENT:
		o.comment = str_c(s->text);
		break;
	default:
		TRY(apply_clauses(ch, c, table, &o));
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct command *c = arg;
	const struct cl_object *table =
	    cl_relation_by_oid(ch->catalog, c->table);
	struct err *e;

	if (!table)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	e = c->stmt->action == SQL_POLICY_CREATE ? create(ch, c, table)
						 : change(ch, c, table);
	if (!e && !c->skipped && c->stmt->action != SQL_POLICY_COMMENT)
		gw_touch_relation(ch, table);
	return e;
}

struct err *
gw_util_policy(struct gw_session *s, struct gw_portal *p)
{
	struct command c = {.p = p, .stmt = p->st->stmt->u.policy};
	const struct sql_name *name = &c.stmt->table;
	bool by_address = c.stmt->action >= SQL_POLICY_DROP;
	struct gw_target t;

	(void)s;
	if (c.stmt->action == SQL_POLICY_CREATE)
		TRY(check_clauses(p->arena, c.stmt, (uint32_t)c.stmt->command));
	TRY(find_roles(&c));
	TRY(gw_target_relation(p, name, c.stmt->if_exists, &t));
	if (!t.object)
		return NULL;
	if (by_address && !gw_target_owns(p, t.object))
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be owner of relation %s", name->name);
	TRY(gw_target_must_own(p, &t));
	if (t.part != GW_TARGET_WHOLE || t.object->kind != CL_TABLE ||
	    t.object->u.table.query)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table", name->name);
	c.table = cl_object_oid(t.object);
	TRY(gw_change_run(&p->stmt, p->arena, decide, &c));
	if (c.skipped)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "policy \"%s\" for relation \"%s\" does not exist, "
		    "skipping",
		    c.stmt->name, name->name);
	return NULL;
}

/* ---- ALTER TABLE ---- */

/* A sample would replace a hidden one of the same series and time. */
static struct err *
switch_security(struct gw_edit *e)
{
	enum sql_alter_kind kind = e->cmd->kind;
	bool on = kind == SQL_ALTER_ENABLE_ROW_SECURITY ||
		  kind == SQL_ALTER_FORCE_ROW_SECURITY;
	bool *flag = kind <= SQL_ALTER_DISABLE_ROW_SECURITY
			 ? &e->table->row_security
			 : &e->table->force_row_security;

	if (on)
		TRY(sql_series_refuse(e->a, e->table, "row-level security"));
	e->unchanged = *flag == on;
	*flag = on;
	return NULL;
}

struct err *
gw_alter_row_security(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	return gw_alter_edit(x, cmd, switch_security, NULL);
}

/* ---- roles ---- */

void
gw_policies_forget(
    struct gw_change *ch, uint32_t database, const uint32_t *roles, uint32_t n)
{
	const struct cl_object *old;

	for (size_t at = 0; (old = cl_each(ch->catalog, CL_POLICY, &at));) {
		const struct cl_policy *p = &old->u.policy;
		const struct cl_object *table =
		    cl_relation_by_oid(ch->catalog, p->table);
		uint32_t *left = NEW_N(ch->own, uint32_t, p->n_roles + 1);
		struct cl_object o = *old;

		o.u.policy.roles = left;
		o.u.policy.n_roles = 0;
		for (uint32_t i = 0; i < p->n_roles; i++)
			if (!cl_ids_have(roles, n, p->roles[i]))
				left[o.u.policy.n_roles++] = p->roles[i];
		if (o.u.policy.n_roles == p->n_roles || !table ||
		    table->u.table.database != database)
			continue;
		if (o.u.policy.n_roles)
			cl_ddl_replace(ch->ddl, &o);
		else
			cl_ddl_drop(ch->ddl, CL_POLICY, o.id);
		gw_touch_relation(ch, table);
		ch->nothing = false;
	}
	gw_change_see(ch);
}
