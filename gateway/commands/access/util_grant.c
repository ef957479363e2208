#include "expr/extension/extension.h"

#include "cluster/catalog_link.h"
#include "cluster/feature.h"
#include "cluster/roles.h"
#include "expr/agg/agg.h"
#include "expr/extension/postgis/members.h"
#include "gateway/commands/access/large_object.h"
#include "gateway/commands/access/role_commands.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/commands/target.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/session/identity.h"
#include "sql/access/member.h"
#include "sql/access/need.h"
#include "sql/ast/ast_grant.h"
#include "sql/bind/extension.h"
#include "sql/bind/system.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"
#include "sql/routine/callee.h"
#include "sql/routine/signature.h"

struct command {
	struct gw_portal *p;
	struct arena *a;
	const struct sql_grant *tree;
	struct gw_grant grant;
	const struct cl_object **objects;
	uint32_t n_objects, objects_cap, members_cap;
};

static const struct {
	enum cl_acl_kind kind;
	const char *word;
} kinds[SQL_OBJ_OTHER + 1] = {
    [SQL_OBJ_TABLE] = {CL_ACL_RELATION, "relation"},
    [SQL_OBJ_SEQUENCE] = {CL_ACL_SEQUENCE, "sequence"},
    [SQL_OBJ_DATABASE] = {CL_ACL_DATABASE, "database"},
    [SQL_OBJ_SCHEMA] = {CL_ACL_SCHEMA, "schema"},
    [SQL_OBJ_TYPE] = {CL_ACL_TYPE, "type"},
    [SQL_OBJ_DOMAIN] = {CL_ACL_TYPE, "domain"},
    [SQL_OBJ_FUNCTION] = {CL_ACL_FUNCTION, "function"},
    [SQL_OBJ_OTHER] = {CL_ACL_LARGE_OBJECT, "large object"},
};

/* ---- roles ---- */

static struct err *
find_role(
    struct command *c, const struct sql_grantee *r, bool public, uint32_t *id)
{
	struct gw_target t;

	*id = CL_PUBLIC;
	if (r->kind == SQL_GRANTEE_CURRENT_USER) {
		*id = gw_session_info(c->p->session).role;
	} else if (r->kind == SQL_GRANTEE_SESSION_USER) {
		*id = gw_identity_session_role(c->p->session);
	} else if (r->kind != SQL_GRANTEE_PUBLIC || !public) {
		TRY(gw_target_named(c->p, SQL_OBJ_ROLE,
		    &(struct sql_name){.name = r->name}, &t));
		*id = t.object->id;
	}
	return NULL;
}

static struct err *
read_grantees(struct command *c)
{
	const struct sql_grantees *list = &c->tree->grantees;
	uint32_t *ids = NEW_N(c->a, uint32_t, list->n);

	for (uint32_t i = 0; i < list->n; i++)
		TRY(find_role(c, &list->items[i], true, &ids[i]));
	c->grant.grantees = ids;
	c->grant.n_grantees = list->n;
	return NULL;
}

static struct err *
check_grantor(struct command *c)
{
	uint32_t id = c->grant.role;

	if (c->tree->grantor.n)
		TRY(find_role(c, c->tree->grantor.items, false, &id));
	return id == c->grant.role ? NULL
				   : ERR(c->a, ERRCODE_FEATURE_NOT_SUPPORTED,
					 "grantor must be current user");
}

/* ---- privileges ---- */

static struct err *
read_privilege(struct arena *a, const char *name, uint32_t allowed,
    const char *of, uint32_t *out)
{
	const char *shown = strcmp(name, "set") == 0            ? "SET"
			    : strcmp(name, "alter system") == 0 ? "ALTER SYSTEM"
								: NULL;

	*out = 0;
	/* PostgreSQL still accepts RULE, which means nothing. */
	if (strcmp(name, "rule") == 0)
		return NULL;
	for (uint32_t bit = 1; bit; bit = cl_next_privilege(bit)) {
		const char *word = cl_privilege_name(bit);

		if (str_ieq(str_c(name), str_c(word)) ||
		    (bit == CL_TEMPORARY && strcmp(name, "temp") == 0)) {
			*out = bit;
			shown = bit == CL_TEMPORARY ? "TEMP" : word;
		}
	}
	if (!shown)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "unrecognized privilege type \"%s\"", name);
	return *out & allowed
		   ? NULL
		   : ERR(a, ERRCODE_INVALID_GRANT_OPERATION,
			 "invalid privilege type %s for %s", shown, of);
}

static struct err *
read_columns(struct command *c, const struct sql_privilege *item,
    struct gw_column_grant *columns)
{
	uint32_t privileges = cl_acl_privileges(CL_ACL_COLUMN);

	if (c->tree->target == SQL_GRANT_DEFAULTS)
		return ERR(c->a, ERRCODE_INVALID_GRANT_OPERATION,
		    "default privileges cannot be set for columns");
	if (c->tree->object != SQL_OBJ_TABLE)
		return ERR(c->a, ERRCODE_INVALID_GRANT_OPERATION,
		    "column privileges are only valid for relations");
	if (item->name)
		TRY(read_privilege(
		    c->a, item->name, privileges, "column", &privileges));
	for (uint32_t i = 0; i < item->n_columns; i++)
		columns[c->grant.n_columns++] = (struct gw_column_grant){
		    str_c(item->columns[i]), privileges};
	return NULL;
}

static struct err *
read_privileges(struct command *c)
{
	const struct sql_grant *t = c->tree;
	uint32_t allowed = cl_acl_privileges(kinds[t->object].kind), one;
	struct gw_column_grant *columns;
	size_t n = 0;

	if (t->object == SQL_OBJ_OTHER)
		allowed = GW_LO_PRIVILEGES;
	if (t->object == SQL_OBJ_TABLE)
		allowed |= CL_MAINTAIN;
	c->grant.maintain = c->p->env.postgres >= 17;
	/* ON TABLE may name sequences. */
	if (t->object == SQL_OBJ_TABLE && t->target != SQL_GRANT_DEFAULTS)
		allowed |= CL_USAGE;
	for (uint32_t i = 0; i < t->n_privileges; i++)
		n += t->privileges[i].n_columns;
	c->grant.columns = columns = NEW_N(c->a, struct gw_column_grant, n + 1);
	c->grant.all = !t->n_privileges;
	for (uint32_t i = 0; i < t->n_privileges; i++) {
		if (t->privileges[i].n_columns) {
			TRY(read_columns(c, &t->privileges[i], columns));
			continue;
		}
		TRY(read_privilege(c->a, t->privileges[i].name, allowed,
		    t->routine ? t->routine : kinds[t->object].word, &one));
		c->grant.privileges |= one;
	}
	return c->grant.privileges & CL_MAINTAIN
		   ? gw_need(c->p->stmt.worker, c->a, GW_NEED_MAINTAIN)
		   : NULL;
}

/* ---- objects ---- */

static void
add_object(struct command *c, const struct cl_object *o)
{
	c->objects = arena_more(c->a, c->objects, c->n_objects, &c->objects_cap,
	    sizeof(const struct cl_object *));
	c->objects[c->n_objects++] = o;
}

static struct err *
built_in(struct arena *a, const char *what, const char *name)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "privileges on %s \"%s\" cannot be changed", what, name);
}

static struct err *
wrong_kind(struct arena *a, const char *name, const char *is)
{
	return ERR(a, ERRCODE_WRONG_OBJECT_TYPE, "\"%s\" is %s", name, is);
}

static struct err *
add_relation(struct command *c, const struct sql_name *n)
{
	struct gw_target t;
	struct err *e;
	uint32_t type;

	if (sql_find_virtual(c->a, &c->p->env, n))
		return built_in(c->a, "system relation", n->name);
	e = gw_target_relation(c->p, n, false, &t);
	if (e && !sql_user_type_find(c->a, &c->p->env, n, &type) &&
	    ex_type_kind(type) == EX_KIND_COMPOSITE)
		return wrong_kind(c->a, n->name, "a composite type");
	TRY(e);
	if (t.part != GW_TARGET_WHOLE || t.object->kind == CL_INDEX)
		return wrong_kind(c->a, n->name, "an index");
	if (c->tree->object == SQL_OBJ_SEQUENCE &&
	    t.object->kind != CL_SEQUENCE)
		return wrong_kind(c->a, n->name, "not a sequence");
	add_object(c, t.object);
	return NULL;
}

/* Such a statement has nothing to add where PUBLIC has all privileges. */
static bool
is_plain_grant(const struct command *c)
{
	return !c->tree->revoke && !c->tree->grant_option;
}

static void
add_member(struct command *c, const struct cl_object *extension, uint32_t id)
{
	struct gw_grant *g = &c->grant;
	uint32_t i = c->n_objects;

	g->members = arena_more(
	    c->a, g->members, g->n_members, &c->members_cap, sizeof id);
	g->members[g->n_members++] = id;
	while (i && c->objects[i - 1] != extension)
		i--;
	if (!i)
		add_object(c, extension);
}

static bool
may_grant_member(
    struct command *c, const struct cl_object *extension, uint32_t id)
{
	struct cl_securable s =
	    sql_member_securable(c->a, c->p->env.catalog, extension, id);

	return gw_has_level(&c->p->stmt, CL_FEATURE_EXTENSION_ACLS) &&
	       cl_securable_rights(&s, c->grant.role) &
		   CL_GRANT_OPTION(CL_EXECUTE);
}

/* Returns the function or aggregate of an extension with this signature, or 0.
 */
static uint32_t
find_member(struct command *c, const struct sql_signature *sig)
{
	const struct sql_env *env = &c->p->env;
	const struct cl_routine *stored;
	const struct ex_func *f;
	const struct ex_agg *g;
	uint32_t type;

	if (c->tree->routines->word == SQL_WORD_PROCEDURE)
		return 0;
	if (!sql_function_find(c->a, env, sig, &stored, &f))
		return !stored && sql_member_extension(env, f->id) ? f->id : 0;
	for (size_t at = 0; (g = ex_extension_agg_at(at)); at++) {
		const struct ex_extension *x = ex_extension_of_name(g->name);
		bool same =
		    x && sql_member_rank(env, x, sig->name.schema) &&
		    g->n_args == sig->n_args &&
		    strcmp(ex_member_name(g->name), sig->name.name) == 0;

		for (uint32_t i = 0; same && i < g->n_args; i++)
			same = !sql_routine_type(
				   c->a, env, sig->args[i].type, &type) &&
			       type == g->args[i];
		if (same)
			return g->id;
	}
	return 0;
}

/* The built-in functions that need a privilege all have such a prefix. */
static bool
is_public_built_in(const struct command *c, const struct sql_signature *sig)
{
	const struct str name = str_c(sig->name.name);
	const struct cl_routine *f;
	const char *built_in;

	return !str_has_prefix(name, STR("pg_")) &&
	       !str_has_prefix(name, STR("lo_")) &&
	       !sql_routine_find(c->a, &c->p->env, sig, c->tree->routines->word,
		   &f, &built_in) &&
	       !f && !strstr(built_in, "skaidb");
}

/* Whether a name that was not found is that of a function which only PostGIS
 * has. Its dumps name them after a GRANT on all functions of the schema. The
 * type of an argument may be missing too. */
static bool
is_absent_member(const struct command *c, const struct sql_signature *sig,
    const struct err *e)
{
	return (err_is(e, ERRCODE_UNDEFINED_FUNCTION) ||
		   err_is(e, ERRCODE_UNDEFINED_OBJECT) ||
		   err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED)) &&
	       c->tree->routines->word != SQL_WORD_PROCEDURE &&
	       sig->name.schema &&
	       sql_member_rank(&c->p->env, ex_extension_named(STR("postgis")),
		   sig->name.schema) &&
	       ex_geo_is_absent_member(str_c(sig->name.name));
}

static struct err *
add_stored_routine(struct command *c, const struct sql_signature *sig)
{
	const struct cl_object *o;
	struct err *e = gw_routine_find(c->p, sig, c->tree->routines->word, &o);

	if (!e)
		add_object(c, o);
	if (!e || !is_absent_member(c, sig, e))
		return e;
	e = ERR(c->a, "00000",
	    "skipping function %s, which extension \"postgis\" lacks in skaidb",
	    sig->name.name);
	e->severity = ERR_NOTICE;
	gw_session_notice(c->p->session, e);
	return NULL;
}

static struct err *
add_routine(struct command *c, const struct sql_signature *sig)
{
	const uint32_t member = sql_member_acl_holder(find_member(c, sig));
	const struct cl_object *o;

	if (!member && is_plain_grant(c) && is_public_built_in(c, sig))
		return NULL;
	if (!member)
		return add_stored_routine(c, sig);
	o = sql_member_extension(&c->p->env, member);
	if (is_plain_grant(c) && !o->u.extension.acls.len &&
	    !may_grant_member(c, o, member))
		return NULL;
	TRY(gw_need(c->p->stmt.worker, c->a, GW_NEED_EXTENSION_ACL));
	add_member(c, o, member);
	return NULL;
}

static struct err *
add_type(struct command *c, const struct sql_name *n)
{
	const struct sql_typename name = {.name = *n};
	const struct cl_object *o;
	struct sql_declared found;
	uint32_t oid;

	TRY(gw_without_position(
	    sql_type_find(c->a, &c->p->env, &name, &found)));
	oid = found.domain ? found.domain : found.type;
	o = sql_builtin_type_object(oid)
		? NULL
		: sql_type_object(c->p->env.catalog, oid);
	if (o && oid & EX_USER_ARRAY)
		return err_hint(ERR(c->a, ERRCODE_INVALID_GRANT_OPERATION,
				    "cannot set privileges of array types"),
		    "Set the privileges of the element type instead.");
	if (c->tree->object == SQL_OBJ_DOMAIN && !found.domain)
		return wrong_kind(c->a, n->name, "not a domain");
	if (ex_is_extension_type(oid) && is_plain_grant(c))
		return NULL;
	if (!o || o->kind != CL_TYPE || sql_type_oid(o) != oid)
		return built_in(
		    c->a, o ? "derived type" : "built-in type", n->name);
	add_object(c, o);
	return NULL;
}

static void
add_all(struct command *c, enum cl_kind kind, uint32_t schema)
{
	const struct cl_object *o;
	size_t at = 0;

	while (
	    (o = cl_linked(c->p->env.catalog, CL_LINK_CHILDREN, schema, &at)))
		if (o->kind == kind)
			add_object(c, o);
}

static bool
revokes_from_public(const struct sql_grant *t)
{
	bool everyone = false;

	for (uint32_t i = 0; i < t->grantees.n; i++)
		everyone |= t->grantees.items[i].kind == SQL_GRANTEE_PUBLIC;
	return everyone && t->revoke && !t->grant_option;
}

/* ALL FUNCTIONS leaves out the members that PostGIS lacks, so that a dump
 * restores there. `extension` may be NULL. */
static bool
is_private(const struct cl_object *extension, struct str name)
{
	return extension &&
	       str_eq(extension->u.extension.name, STR("postgis")) &&
	       ex_geo_is_private_member(name);
}

/* Returns false if the extension has the function, and it had to be left out.
 */
static bool
offer_member(struct command *c, const struct cl_object *extension, uint32_t id,
    const char *name)
{
	if (sql_member_extension(&c->p->env, id) != extension ||
	    sql_member_acl_holder(id) != id ||
	    is_private(extension, str_c(ex_member_name(name))))
		return true;
	if (!may_grant_member(c, extension, id))
		return false;
	add_member(c, extension, id);
	return true;
}

/* PostgreSQL warns of each function that the role cannot grant. */
static void
add_all_members(struct command *c, const struct cl_object *extension)
{
	const struct ex_func *f;
	const struct ex_agg *g;
	bool all = true;

	for (size_t i = 0; (f = ex_func_at(i)); i++)
		all &= offer_member(c, extension, f->id, f->name);
	for (size_t i = 0; (g = ex_extension_agg_at(i)); i++)
		all &= offer_member(c, extension, g->id, g->name);
	if (!all &&
	    (extension->u.extension.acls.len || revokes_from_public(c->tree)))
		gw_session_warn(c->p->session, c->a,
		    c->tree->revoke ? ERRCODE_WARNING_PRIVILEGE_NOT_REVOKED
				    : ERRCODE_WARNING_PRIVILEGE_NOT_GRANTED,
		    "functions of extension \"%.*s\" were skipped: they need a "
		    "grant option and feature level %u",
		    STR_FMT(extension->u.extension.name),
		    CL_FEATURE_EXTENSION_ACLS);
}

static void
add_all_routines(struct command *c, uint32_t schema)
{
	enum sql_routine_word word = c->tree->routines->word;
	const struct cl_object *o;
	size_t at = 0;

	while (
	    (o = cl_linked(c->p->env.catalog, CL_LINK_CHILDREN, schema, &at)))
		if (o->kind == CL_ROUTINE &&
		    (word == SQL_WORD_ROUTINE ||
			(word == SQL_WORD_PROCEDURE) ==
			    (o->u.routine.form == CL_PROCEDURE)) &&
		    !is_private(
			cl_find(c->p->env.catalog, CL_EXTENSION, o->extension),
			o->u.routine.name))
			add_object(c, o);
	for (at = 0; (o = cl_each(c->p->env.catalog, CL_EXTENSION, &at));)
		if (word != SQL_WORD_PROCEDURE &&
		    o->u.extension.schema == schema)
			add_all_members(c, o);
}

static struct err *
add_schema_contents(struct command *c, const struct sql_name *n)
{
	struct gw_target t;

	TRY(gw_target_named(c->p, SQL_OBJ_SCHEMA, n, &t));
	TRY(sql_require_schema(c->a, &c->p->env, t.object->id));
	if (c->tree->object == SQL_OBJ_FUNCTION)
		add_all_routines(c, t.object->id);
	if (c->tree->object == SQL_OBJ_SEQUENCE)
		add_all(c, CL_SEQUENCE, t.object->id);
	if (c->tree->object == SQL_OBJ_TABLE) {
		add_all(c, CL_TABLE, t.object->id);
		add_all(c, CL_VIEW, t.object->id);
	}
	return NULL;
}

static struct err *
add_named(struct command *c, const struct sql_name *n)
{
	struct gw_target t;

	if (c->tree->target == SQL_GRANT_ALL_IN_SCHEMA)
		return add_schema_contents(c, n);
	switch (c->tree->object) {
	case SQL_OBJ_TABLE:
	case SQL_OBJ_SEQUENCE:
		return add_relation(c, n);
	case SQL_OBJ_TYPE:
	case SQL_OBJ_DOMAIN:
		return add_type(c, n);
	case SQL_OBJ_FUNCTION:
		return add_routine(c,
		    &c->tree->routines->signatures[n - c->tree->names.items]);
	default:
		TRY(gw_target_named(c->p, c->tree->object, n, &t));
		add_object(c, t.object);
		return NULL;
	}
}

/* ---- default privileges ---- */

static struct err *
read_owners(struct command *c, struct gw_default_scope *scope)
{
	const struct sql_grantees *list = &c->tree->for_roles;
	const struct sql_env *env = &c->p->env;
	uint32_t *ids = NEW_N(c->a, uint32_t, list->n + 1);

	ids[0] = c->grant.role;
	scope->owners = ids;
	scope->n_owners = list->n ? list->n : 1;
	for (uint32_t i = 0; i < list->n; i++) {
		TRY(find_role(c, &list->items[i], false, &ids[i]));
		if (env->postgres >= 17 &&
		    !cl_role_has_privileges_in(
			env->catalog, env->database, env->role, ids[i]))
			return ERR(c->a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			    "permission denied to change default privileges");
		if (!cl_role_may_become(
			env->catalog, env->database, env->role, ids[i]) &&
		    env->postgres < 17)
			return ERR(c->a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			    "must be member of role \"%s\"",
			    list->items[i].name);
	}
	for (uint32_t i = 0; i < scope->n_owners; i++)
		if (cl_predefined_role(ids[i]))
			return ERR(c->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "default privileges for the objects of a "
			    "predefined role are not supported");
	return NULL;
}

static struct err *
alter_defaults(struct command *c)
{
	const struct sql_names *names = &c->tree->names;
	uint32_t *schemas = NEW_N(c->a, uint32_t, names->n + 1);
	struct gw_default_scope scope = {.kind = kinds[c->tree->object].kind,
	    .database = c->p->env.database,
	    .schemas = schemas,
	    .n_schemas = names->n ? names->n : 1};
	struct gw_target t;

	TRY(read_grantees(c));
	TRY(read_privileges(c));
	TRY(read_owners(c, &scope));
	for (uint32_t i = 0; i < names->n; i++) {
		TRY(gw_target_named(
		    c->p, SQL_OBJ_SCHEMA, &names->items[i], &t));
		schemas[i] = t.object->id;
	}
	if (names->n &&
	    (scope.kind == CL_ACL_SCHEMA || scope.kind == CL_ACL_LARGE_OBJECT))
		return ERR(c->a, ERRCODE_INVALID_GRANT_OPERATION,
		    "cannot use IN SCHEMA clause when using GRANT/REVOKE ON %s",
		    scope.kind == CL_ACL_SCHEMA ? "SCHEMAS" : "LARGE OBJECTS");
	return gw_ddl_grant_defaults(&c->p->stmt, c->a, &c->grant, &scope);
}

struct err *
gw_util_grant(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_grant *tree = p->st->stmt->u.grant;
	struct command c = {.p = p,
	    .a = p->arena,
	    .tree = tree,
	    .grant = {.revoke = tree->revoke,
		.grant_option = tree->grant_option,
		.cascade = tree->cascade,
		.role = gw_session_info(s).role}};
	const bool large = tree->object == SQL_OBJ_OTHER;

	if (tree->target == SQL_GRANT_DEFAULTS)
		return alter_defaults(&c);
	TRY(check_grantor(&c));
	for (uint32_t i = 0; !large && i < tree->names.n; i++)
		TRY(add_named(&c, &tree->names.items[i]));
	TRY(read_grantees(&c));
	TRY(read_privileges(&c));
	if (large)
		return gw_lo_grant(p, &c.grant);
	return gw_ddl_grant(&p->stmt, c.a, &c.grant, c.objects, c.n_objects);
}
