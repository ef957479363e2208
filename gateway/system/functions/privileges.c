/* has_*_privilege, pg_has_role and pg_get_acl. */
#include <strings.h>

#include "cluster/catalog_kind.h"
#include "cluster/roles.h"
#include "expr/agg/agg.h"
#include "expr/scalar/reg.h"
#include "expr/type_impl.h"
#include "gateway/largeobject/object.h"
#include "gateway/system/acl.h"
#include "gateway/system/address.h"
#include "gateway/system/caller.h"
#include "sql/access/member.h"
#include "sql/bind/extension.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"

#define TABLESPACE_DEFAULT 1663u
#define TABLESPACE_GLOBAL  1664u

struct inquiry {
	const struct ex_ctx *ctx;
	struct gw_caller call;
	const struct val *object; /* its name or OID, then perhaps a column */
	/* What a lookup finds out. */
	bool exists;
	uint32_t role;    /* whose privileges are asked for, or CL_PUBLIC */
	uint32_t rights;  /* that it has on an object with an ACL */
	const char *open; /* others that it has, in the list's form */
	bool admin;       /* of a role: it may grant membership */
};

struct kind {
	const char *privileges; /* each between commas */
	struct err *(*find)(struct inquiry *q);
	uint32_t n_args; /* that name the object */
};

/* ---- objects ---- */

static bool
by_name(const struct inquiry *q)
{
	return q->object->type != EX_OID;
}

/* The OID of the object, whose name a literal of type `reg` would have. */
static struct err *
oid_of(struct inquiry *q, uint32_t reg, uint32_t *oid)
{
	struct val v = *q->object;

	if (by_name(q))
		TRY(ex_in(q->ctx->arena, q->ctx->env, reg, -1, v.u.s, &v));
	*oid = (uint32_t)v.u.i;
	return gw_caller_of(q->ctx, &q->call);
}

/* Whether the object is the one with this name and OID. */
static bool
is(const struct inquiry *q, const char *name, uint32_t oid)
{
	return by_name(q) ? str_eq(q->object->u.s, str_c(name))
			  : q->object->u.i == oid;
}

static struct err *
missing(const struct inquiry *q, const char *sqlstate, const char *what)
{
	if (!by_name(q))
		return NULL;
	return ERR(q->ctx->arena, sqlstate, "%s \"%.*s\" does not exist", what,
	    STR_FMT(q->object->u.s));
}

static void
note_rights(struct inquiry *q, const struct cl_object *o)
{
	struct cl_securable s;

	if (cl_securable_of(q->call.catalog, o, &s))
		q->rights = cl_securable_rights(&s, q->role);
}

static struct err *
find_class(struct inquiry *q, struct gw_class *c, struct cl_securable *s)
{
	uint32_t oid;

	TRY(oid_of(q, EX_REGCLASS, &oid));
	*c = gw_class_of(q->ctx->arena, &q->call.env, oid);
	q->exists = c->kind != 0;
	*s = gw_class_securable(q->ctx->arena, &q->call.env, c);
	q->rights = cl_securable_rights(s, q->role);
	if (cl_acl_applies(&s->context, q->role, s->context.owner) &&
	    (q->call.env.postgres < 17 ||
		cl_acl_owner_maintains(s->stored, s->context.owner)))
		q->rights |= CL_MAINTAIN;
	return NULL;
}

static struct err *
find_table(struct inquiry *q)
{
	struct cl_securable s;
	struct gw_class c;

	return find_class(q, &c, &s);
}

static struct err *
find_any_column(struct inquiry *q)
{
	struct cl_securable s;
	struct gw_class c;

	TRY(find_class(q, &c, &s));
	q->rights |= cl_any_column_rights(&s, q->role);
	return NULL;
}

static struct err *
look_up_large_object(
    const struct ex_ctx *ctx, struct val oid, struct gw_large_object *out)
{
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	return gw_lo_look_up(s, ctx->arena, (uint32_t)oid.u.i, out);
}

static struct err *
find_large_object(struct inquiry *q)
{
	struct gw_large_object o = {0};

	TRY(look_up_large_object(q->ctx, *q->object, &o));
	TRY(gw_caller_of(q->ctx, &q->call));
	q->exists = o.oid != 0;
	q->rights = cl_acl_rights(&(struct cl_acl_context){q->call.catalog,
				      q->call.env.database, o.owner},
	    &o.acl, q->role);
	return NULL;
}

static struct err *
find_sequence(struct inquiry *q)
{
	struct cl_securable s;
	struct gw_class c;

	TRY(find_class(q, &c, &s));
	if (!c.kind || c.kind == 'S')
		return NULL;
	return ERR(q->ctx->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "\"%.*s\" is not a sequence", STR_FMT(c.name));
}

static struct str
column_name(const struct gw_class *c, int64_t attnum)
{
	const struct cl_column *column = gw_class_column(c, attnum);

	if (c->kind == 'r' && attnum < 0 && attnum >= -SQL_SYSTEM_COLUMNS)
		return str_c(sql_system_columns[-attnum - 1].name);
	if (c->system && attnum > 0 && attnum <= c->system->table.n_columns)
		return str_c(c->system->table.columns[attnum - 1].name);
	return column ? column->name : STR_NONE;
}

static struct err *
find_column(struct inquiry *q)
{
	struct val given = q->object[1];
	int64_t attnum = given.type == EX_INT2 ? given.u.i : 0;
	const struct cl_column *column;
	struct cl_securable s;
	struct gw_class c;

	TRY(find_class(q, &c, &s));
	if (!c.kind)
		return NULL;
	if (given.type != EX_INT2) {
		for (int64_t i = -SQL_SYSTEM_COLUMNS;
		     !attnum && given.u.s.len && i <= CL_COLUMNS_MAX; i++)
			if (str_eq(column_name(&c, i), given.u.s))
				attnum = i;
		if (!attnum)
			return ERR(q->ctx->arena, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%.*s\" of relation \"%.*s\" does not "
			    "exist",
			    STR_FMT(given.u.s), STR_FMT(c.name));
	}
	q->exists = column_name(&c, attnum).len != 0;
	column = gw_class_column(&c, attnum);
	if (column)
		q->rights |= cl_column_rights(&s, column, q->role);
	return NULL;
}

static struct err *
find_schema(struct inquiry *q)
{
	const struct sql_env *env = &q->call.env;
	uint32_t id = by_name(q) ? sql_schema_id(env->catalog, env->database,
				       q->object->u.s)
				 : (uint32_t)q->object->u.i;
	const struct cl_object *o = cl_find(env->catalog, CL_SCHEMA, id);

	q->exists = sql_schema_name(env->catalog, id).len != 0;
	if (id == CL_SCHEMA_TEMP) {
		note_rights(
		    q, cl_find(env->catalog, CL_DATABASE, env->database));
		q->rights =
		    CL_USAGE | (q->rights & CL_TEMPORARY ? CL_CREATE : 0);
	} else if (o) {
		note_rights(q, o);
	} else if (id != SQL_SCHEMA_TOAST) {
		q->rights = CL_USAGE;
	}
	return q->exists ? NULL
			 : missing(q, ERRCODE_INVALID_SCHEMA_NAME, "schema");
}

static const struct cl_object *
cluster_object(const struct cl_catalog *c, enum cl_kind kind, struct val v)
{
	return v.type == EX_OID ? cl_find(c, kind, (uint32_t)v.u.i)
				: cl_find_name(c, kind, 0, v.u.s);
}

static struct err *
find_database(struct inquiry *q)
{
	const struct cl_object *o =
	    cluster_object(q->call.catalog, CL_DATABASE, *q->object);

	if (!o)
		return missing(q, ERRCODE_INVALID_CATALOG_NAME, "database");
	q->exists = true;
	note_rights(q, o);
	return NULL;
}

static struct err *
find_role(struct inquiry *q)
{
	const struct cl_object *o =
	    cluster_object(q->call.catalog, CL_ROLE, *q->object);
	const struct sql_env *env = &q->call.env;

	q->exists = true;
	if (o && q->role != CL_PUBLIC) {
		if (cl_role_has_privileges_in(
			env->catalog, env->database, q->role, o->id))
			q->open = ",USAGE,MEMBER,";
		else if (cl_role_is_member_in(
			     env->catalog, env->database, q->role, o->id))
			q->open = ",MEMBER,";
		if (cl_role_may_become(
			env->catalog, env->database, q->role, o->id))
			q->open =
			    arena_printf(q->ctx->arena, "%sSET,", q->open);
		q->admin = cl_role_is_admin(env->catalog, q->role, o->id);
	}
	return o ? NULL : missing(q, ERRCODE_UNDEFINED_OBJECT, "role");
}

static struct err *
find_function(struct inquiry *q)
{
	const struct cl_object *o;
	uint32_t oid;

	TRY(oid_of(q, EX_REGPROCEDURE, &oid));
	o = cl_find(q->call.catalog, CL_ROUTINE, oid);
	q->exists = o || ex_func(oid) || ex_agg(oid);
	if (o) {
		note_rights(q, o);
		return NULL;
	}
	o = sql_member_extension(&q->call.env, oid);
	if (o) {
		struct cl_securable s = sql_member_securable(
		    q->ctx->arena, q->call.catalog, o, oid);

		q->rights = cl_securable_rights(&s, q->role);
	} else {
		q->open = ",EXECUTE,";
	}
	return NULL;
}

static struct err *
find_type(struct inquiry *q)
{
	const struct cl_object *o;
	uint32_t oid;

	TRY(oid_of(q, EX_REGTYPE, &oid));
	o = sql_type_object(q->call.catalog, oid);
	q->exists = ex_type_exists(q->ctx->arena, oid);
	if (o && o->kind == CL_TYPE && !sql_builtin_type_object(oid))
		note_rights(q, o);
	else
		q->rights = CL_USAGE;
	return NULL;
}

static struct err *
find_language(struct inquiry *q)
{
	q->exists = is(q, "internal", 12) || is(q, "c", 13) ||
		    is(q, "sql", 14) || is(q, "plpgsql", GW_PLPGSQL_LANGUAGE);
	q->open = ",USAGE,";
	return q->exists ? NULL
			 : missing(q, ERRCODE_UNDEFINED_OBJECT, "language");
}

static struct err *
find_tablespace(struct inquiry *q)
{
	q->exists = is(q, "pg_default", TABLESPACE_DEFAULT) ||
		    is(q, "pg_global", TABLESPACE_GLOBAL);
	return q->exists ? NULL
			 : missing(q, ERRCODE_UNDEFINED_OBJECT, "tablespace");
}

static struct err *
find_server(struct inquiry *q)
{
	return missing(q, ERRCODE_UNDEFINED_OBJECT, "server");
}

static struct err *
find_wrapper(struct inquiry *q)
{
	return missing(q, ERRCODE_UNDEFINED_OBJECT, "foreign-data wrapper");
}

static struct err *
find_parameter(struct inquiry *q)
{
	q->exists = true;
	return NULL;
}

/* ---- privileges ---- */

static bool
is_listed(const char *list, struct str word)
{
	for (; list && *list && list[1]; list = strchr(list + 1, ','))
		if (strcspn(list + 1, ",") == word.len &&
		    strncasecmp(list + 1, (const char *)word.p, word.len) == 0)
			return true;
	return false;
}

static bool
take_suffix(struct str *word, const char *suffix)
{
	size_t len = strlen(suffix);

	if (word->len <= len ||
	    strncasecmp((const char *)word->p + word->len - len, suffix, len))
		return false;
	word->len -= len;
	return true;
}

static uint32_t
privilege_named(struct str word)
{
	for (uint32_t bit = 1; bit; bit = cl_next_privilege(bit))
		if (str_ieq(word, str_c(cl_privilege_name(bit))))
			return bit;
	return str_ieq(word, STR("TEMP")) ? CL_TEMPORARY : 0;
}

/* Whether the role, which is NULL for PUBLIC, has any of the privileges. */
static struct err *
has_any(const struct inquiry *q, const struct kind *k,
    const struct cl_role *role, struct str text, bool *has)
{
	bool of_role = k->find == find_role;
	char *rest = arena_cstr(q->ctx->arena, text);

	*has = false;
	for (char *next; (next = strsep(&rest, ","));) {
		struct str whole = ex_trim(str_c(next)), word = whole;
		bool to_grant =
		    take_suffix(&word, " WITH GRANT OPTION") ||
		    (of_role && take_suffix(&word, " WITH ADMIN OPTION"));

		if (!is_listed(k->privileges, word))
			return ERR(q->ctx->arena,
			    ERRCODE_INVALID_PARAMETER_VALUE,
			    "unrecognized privilege type: \"%.*s\"",
			    STR_FMT(whole));
		*has |= (role && role->superuser) ||
			(to_grant ? CL_OPTIONS_OF(q->rights) : q->rights) &
			    privilege_named(word) ||
			(to_grant ? q->admin : is_listed(q->open, word));
	}
	return NULL;
}

static struct err *
has_privilege(const struct ex_ctx *ctx, const struct kind *k,
    const struct val *args, uint32_t n, struct val *out)
{
	struct inquiry q = {.ctx = ctx, .object = args + n - 1 - k->n_args};
	const struct cl_object *role;
	bool has;

	TRY(gw_caller_of(ctx, &q.call));
	role = cluster_object(q.call.catalog, CL_ROLE,
	    q.object == args ? val_str(EX_NAME, ctx->env->user) : args[0]);
	if (!role && q.object != args && args[0].type == EX_NAME &&
	    !str_eq(args[0].u.s, STR("public")))
		return ERR(ctx->arena, ERRCODE_UNDEFINED_OBJECT,
		    "role \"%.*s\" does not exist", STR_FMT(args[0].u.s));
	q.role = role ? role->id : CL_PUBLIC;
	TRY(k->find(&q));
	role =
	    cl_find(q.call.catalog, CL_ROLE, q.role); /* it may have yielded */
	TRY(has_any(&q, k, role ? &role->u.role : NULL, args[n - 1].u.s, &has));
	if (q.exists)
		ex_set_bool(out, has);
	return NULL;
}

#define KIND(body, find, n_args, privileges)                                   \
	BODY(body)                                                             \
	{                                                                      \
		static const struct kind k = {privileges, find, n_args};       \
		return has_privilege(ctx, &k, args, n, out);                   \
	}
#define OF_COLUMNS ",SELECT,INSERT,UPDATE,REFERENCES,"
KIND(of_table, find_table, 1, OF_COLUMNS "DELETE,TRUNCATE,TRIGGER,MAINTAIN,")
KIND(of_any_column, find_any_column, 1, OF_COLUMNS)
KIND(of_column, find_column, 2, OF_COLUMNS)
KIND(of_sequence, find_sequence, 1, ",USAGE,SELECT,UPDATE,")
KIND(of_schema, find_schema, 1, ",USAGE,CREATE,")
KIND(of_database, find_database, 1, ",CREATE,CONNECT,TEMPORARY,TEMP,")
KIND(of_role, find_role, 1, ",USAGE,MEMBER,SET,")
KIND(of_function, find_function, 1, ",EXECUTE,")
KIND(of_type, find_type, 1, ",USAGE,")
KIND(of_language, find_language, 1, ",USAGE,")
KIND(of_tablespace, find_tablespace, 1, ",CREATE,")
KIND(of_server, find_server, 1, ",USAGE,")
KIND(of_wrapper, find_wrapper, 1, ",USAGE,")
KIND(of_parameter, find_parameter, 1, ",SET,ALTER SYSTEM,")
KIND(of_large_object, find_large_object, 1, ",SELECT,UPDATE,")

/* The default ACL is NULL, as in the catalogs. */
BODY(get_acl)
{
	const uint32_t catalog = (uint32_t)args[0].u.i,
		       oid = (uint32_t)args[1].u.i;
	struct gw_large_object large = {0};
	struct str stored = STR_NONE;
	const struct cl_object *o;
	struct gw_caller call;

	UNUSED(n);
	if (catalog == SQL_PG_LARGEOBJECT ||
	    catalog == SQL_PG_LARGEOBJECT_METADATA)
		TRY(look_up_large_object(ctx, args[1], &large));
	TRY(gw_caller_of(ctx, &call));
	if (large.has_acl)
		return gw_acl_array(ctx->arena, &call.env, &large.acl, out);
	if (catalog == GW_PG_CLASS && args[2].u.i) {
		struct gw_class c = gw_class_of(ctx->arena, &call.env, oid);
		const struct cl_column *column =
		    c.kind ? gw_class_column(&c, args[2].u.i) : NULL;

		stored = column ? column->acl : STR_NONE;
	} else if ((o = gw_address_owner(call.catalog, catalog, oid)) &&
		   cl_kinds[o->kind].catalog == catalog &&
		   cl_kinds[o->kind].acl_kind &&
		   gw_address_find(ctx->arena, &call.env, catalog, oid, 0) &&
		   (catalog != GW_PG_CLASS || cl_object_oid(o) == oid)) {
		stored = cl_object_acl(o);
	}
	if (cl_acl_is_default(stored))
		return NULL;
	large.acl = cl_acl_decode(ctx->arena, stored);
	return gw_acl_array(ctx->arena, &call.env, &large.acl, out);
}

#define HAS(id, name, body, ...)                                               \
	FN_STABLE(id, name, body, EX_BOOL, __VA_ARGS__, EX_TEXT)
#define READS(...) FN_STABLE_IS(EX_RUNS_STATEMENTS, __VA_ARGS__)
/* The role by name, by OID or left out, and the object by name or by OID. */
#define FORMS(id, name, body, text)                                            \
	HAS(id, name, body, EX_NAME, text),                                    \
	    HAS((id) + 1, name, body, EX_NAME, EX_OID),                        \
	    HAS((id) + 2, name, body, EX_OID, text),                           \
	    HAS((id) + 3, name, body, EX_OID, EX_OID),                         \
	    HAS((id) + 4, name, body, text), HAS((id) + 5, name, body, EX_OID)
#define OBJECT(id, kind, body)                                                 \
	FORMS(id, "has_" kind "_privilege", body, EX_TEXT)
#define COLUMN(id, ...)                                                        \
	HAS(id, "has_column_privilege", of_column, __VA_ARGS__, EX_TEXT),      \
	    HAS((id) + 1, "has_column_privilege", of_column, __VA_ARGS__,      \
		EX_INT2)

static const struct ex_func funcs[] = {
    OBJECT(1922, "table", of_table),
    OBJECT(2181, "sequence", of_sequence),
    OBJECT(2250, "database", of_database),
    OBJECT(2256, "function", of_function),
    OBJECT(2262, "language", of_language),
    OBJECT(2268, "schema", of_schema),
    OBJECT(2390, "tablespace", of_tablespace),
    OBJECT(3000, "foreign_data_wrapper", of_wrapper),
    OBJECT(3006, "server", of_server),
    OBJECT(3024, "any_column", of_any_column),
    OBJECT(3138, "type", of_type),
    FORMS(2705, "pg_has_role", of_role, EX_NAME),
    COLUMN(3012, EX_NAME, EX_TEXT),
    COLUMN(3014, EX_NAME, EX_OID),
    COLUMN(3016, EX_OID, EX_TEXT),
    COLUMN(3018, EX_OID, EX_OID),
    COLUMN(3020, EX_TEXT),
    COLUMN(3022, EX_OID),
    HAS(6205, "has_parameter_privilege", of_parameter, EX_NAME, EX_TEXT),
    HAS(6206, "has_parameter_privilege", of_parameter, EX_OID, EX_TEXT),
    HAS(6207, "has_parameter_privilege", of_parameter, EX_TEXT),
    READS(6348, "has_largeobject_privilege", of_large_object, EX_BOOL, EX_NAME,
	EX_OID, EX_TEXT),
    READS(6349, "has_largeobject_privilege", of_large_object, EX_BOOL, EX_OID,
	EX_TEXT),
    READS(6350, "has_largeobject_privilege", of_large_object, EX_BOOL, EX_OID,
	EX_OID, EX_TEXT),
    READS(
	6385, "pg_get_acl", get_acl, EX_ACLITEM_ARRAY, EX_OID, EX_OID, EX_INT4),
};
GW_FUNCTIONS(privileges);
