#include "sql/bind/user_type.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/system_row.h"

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/roles.h"
#include "expr/domain.h"
#include "expr/range/range.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/statistics_name.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_value.h"
#include "sql/bind/value.h"
#include "sql/routine/signature.h"

/* ---- OIDs ---- */

uint32_t
sql_type_oid(const struct cl_object *o)
{
	if (o->kind == CL_TYPE)
		return EX_USER_TYPE(o->u.type.form, o->id);
	ASSERT(o->kind == CL_TABLE || o->kind == CL_VIEW);
	return EX_USER_TYPE(EX_KIND_TABLE_ROW,
	    o->kind == CL_TABLE ? cl_table_row_type(&o->u.table) : o->id);
}

uint32_t
sql_derived_type(const struct cl_object *o, enum cl_derived_type which)
{
	bool has_rows = o->kind == CL_TABLE || o->kind == CL_VIEW;

	if (!has_rows && o->kind != CL_TYPE)
		return 0;
	if (which == CL_ARRAY_TYPE)
		return sql_type_oid(o) | EX_USER_ARRAY;
	if (which == CL_ROW_TYPE)
		return has_rows ? sql_type_oid(o) : 0;
	if (has_rows || o->u.type.form != CL_RANGE)
		return 0;
	return EX_USER_TYPE(EX_KIND_MULTIRANGE, o->id) |
	       (which == CL_MULTIRANGE_ARRAY_TYPE ? EX_USER_ARRAY : 0);
}

const struct cl_object *
sql_type_object(const struct cl_catalog *c, uint32_t oid)
{
	enum ex_type_kind kind = ex_type_kind(oid);
	const struct cl_object *o;

	if (kind == EX_KIND_BUILTIN)
		return NULL;
	if (kind == EX_KIND_TABLE_ROW)
		return cl_row_type_owner(c, ex_user_type_id(oid));
	if (kind == EX_KIND_MULTIRANGE)
		kind = EX_KIND_RANGE;
	o = cl_find(c, CL_TYPE, ex_user_type_id(oid));
	if (!o)
		return sql_builtin_type_object(oid);
	return (int)o->u.type.form == (int)kind ? o : NULL;
}

struct sql_declared
sql_type_declared(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = sql_type_object(c, oid);
	const struct cl_column *base;

	if (ex_type_kind(oid) != EX_KIND_BUILTIN && !o)
		return (struct sql_declared){.typmod = -1};
	if (ex_type_kind(oid) != EX_KIND_DOMAIN)
		return (struct sql_declared){.type = oid, .typmod = -1};
	base = &o->u.type.base;
	return (struct sql_declared){
	    oid & EX_USER_ARRAY ? ex_type_array(base->type) : base->type,
	    base->typmod, oid};
}

/* ---- from names ---- */

uint32_t
sql_type_in_schema(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	const struct cl_object *o = cl_find_name(c, CL_TYPE, schema, name);
	size_t at = 0;

	if (o)
		return sql_type_oid(o);
	o = cl_find_relation(c, schema, name);
	if (o && (o->kind == CL_TABLE || o->kind == CL_VIEW))
		return sql_type_oid(o);
	while ((o = cl_each_with_inner_name(c, schema, name, &at)))
		if (o->kind == CL_TYPE && o->u.type.schema == schema &&
		    o->u.type.form == CL_RANGE &&
		    str_eq(o->u.type.multirange, name))
			return EX_USER_TYPE(EX_KIND_MULTIRANGE, o->id);
	o = cl_find(c, CL_SCHEMA, schema);
	return o ? sql_extension_type_in(c, o->u.schema.database, schema, name)
		 : 0;
}

static uint32_t
type_or_array(const struct sql_env *env, uint32_t schema, struct str name)
{
	const struct cl_catalog *c = env->catalog;
	uint32_t oid =
	    schema == SQL_SCHEMA_CATALOG
		? sql_extension_type_in(c, env->database, schema, name)
		: sql_type_in_schema(c, schema, name);

	if (!oid && schema == SQL_SCHEMA_CATALOG)
		oid = sql_system_row_in(c, schema, name);
	if (oid || !str_has_prefix(name, STR("_")))
		return oid;
	oid = sql_type_in_schema(c, schema, str_skip(name, 1));
	return ex_type_array(oid);
}

/* Unless the path lists pg_temp, it comes before pg_catalog. A temporary type
 * then hides a built-in one only from its owner, and so never in code that runs
 * as another role. PostgreSQL has no such exception. */
static bool
temp_type_hides(const struct sql_env *env, uint32_t type)
{
	const struct cl_object *o = sql_type_object(env->catalog, type);
	uint32_t owner = cl_object_owner(env->catalog, o);

	for (uint32_t i = 0; i < env->n_path; i++)
		if (env->path[i] == CL_SCHEMA_TEMP)
			return true;
	return env->role ? owner == env->role
			 : cl_role_is_superuser(env->catalog, owner);
}

/* The first type of this name in the path, apart from the built-in base types.
 */
static uint32_t
visible_type(const struct sql_env *env, struct str name, bool with_temp,
    uint32_t *schema)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);
	uint32_t oid = 0;

	*schema = 0;
	for (uint32_t i = 0; !oid && i < path.n; i++) {
		*schema = sql_schema_at(&path, i);
		if ((with_temp || *schema != CL_SCHEMA_TEMP) &&
		    !sql_type_is_passed_over(env, *schema, name))
			oid = type_or_array(env, *schema, name);
		/* sql_system_row_find finds it after the whole path. */
		if (oid && *schema == SQL_SCHEMA_CATALOG &&
		    sql_type_yields(env, name))
			oid = 0;
	}
	return oid;
}

/* Whether the path has a type to which the built-in one yields. A table with a
 * column of the built-in type is not older than that type. */
static bool
overrides_builtin(const struct sql_env *env, struct str name)
{
	const struct cl_object *o;
	uint32_t schema;

	if (!sql_type_yields(env, name))
		return false;
	o = sql_type_object(
	    env->catalog, visible_type(env, name, true, &schema));
	if (!o || schema == CL_SCHEMA_TEMP)
		return false;
	for (uint32_t i = 0; o->kind == CL_TABLE && i < o->u.table.n_columns;
	     i++)
		if (o->u.table.columns[i].type == ex_type_by_name(name)->oid)
			return false;
	return true;
}

/* Whether a user's type hides the built-in one of this name. Stored defaults
 * name their sequences by casts to regclass, so nothing hides that type. */
static bool
hides_builtin(const struct sql_env *env, struct str name)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);

	for (uint32_t i = 0;
	     i < path.n && sql_schema_at(&path, i) != SQL_SCHEMA_CATALOG; i++) {
		uint32_t type =
		    type_or_array(env, sql_schema_at(&path, i), name);

		if (type && (sql_schema_at(&path, i) != CL_SCHEMA_TEMP ||
				temp_type_hides(env, type)))
			return !str_eq(name, STR("regclass"));
	}
	return overrides_builtin(env, name);
}

/* A spelling such as integer is a keyword, and no name in pg_catalog. */
static bool
is_builtin_name(struct str name)
{
	const struct ex_type *t = ex_type_by_name(name);

	return t && (str_eq(name, str_c(t->name)) || str_eq(name, STR("char")));
}

bool
sql_means_builtin_type(const struct sql_env *env, const struct sql_name *n)
{
	if (!is_builtin_name(str_c(n->name)))
		return false;
	if (n->schema)
		return strcmp(n->schema, "pg_catalog") == 0;
	if (env->stored && !env->stored->recording)
		return !sql_stored_find(env->stored, true, n);
	return !hides_builtin(env, str_c(n->name));
}

static struct err *
find_type(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, bool with_temp, uint32_t *oid)
{
	const struct cl_reference *r;
	const struct cl_object *row;
	uint32_t schema;

	*oid = 0;
	if (env->stored && !env->stored->recording) {
		r = sql_stored_find(env->stored, true, name);
		if (r && sql_type_object(env->catalog, r->id))
			*oid = r->id;
		if (!r)
			*oid = sql_extension_type_noted(env, name);
		return NULL;
	}
	if (name->schema) {
		schema = sql_schema_id(
		    env->catalog, env->database, str_c(name->schema));
		if (!schema && strcmp(name->schema, "pg_temp") != 0)
			return ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
			    "schema \"%s\" does not exist", name->schema);
		TRY(sql_require_schema(a, env, schema));
		*oid = type_or_array(env, schema, str_c(name->name));
		if (*oid)
			TRY(sql_check_database(a, env, name));
	} else {
		*oid = visible_type(env, str_c(name->name), with_temp, &schema);
	}
	if (!*oid && (row = sql_system_row_find(a, env, name))) {
		*oid = sql_type_oid(row);
		schema = row->u.type.schema;
	}
	if (ex_is_extension_type(*oid))
		return sql_member_use(
		    a, env, ex_extension_of_type(*oid), name->schema);
	if (*oid)
		sql_stored_note_type(env, name, *oid, schema);
	return NULL;
}

struct err *
sql_user_type_find(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, uint32_t *oid)
{
	return find_type(a, env, name, true, oid);
}

/* ---- to names ---- */

static const char *
shown_name(struct arena *a, const struct cl_catalog *c, uint32_t schema,
    struct str name, bool visible)
{
	const struct cl_object *o = cl_find(c, CL_SCHEMA, schema);
	struct buf b;

	buf_init(&b, a);
	if ((o || schema == SQL_SCHEMA_INFORMATION) && !visible) {
		ex_put_ident(
		    &b, o ? o->u.schema.name : sql_schema_name(c, schema));
		buf_u8(&b, '.');
	}
	ex_put_ident(&b, name);
	return buf_cstr(&b);
}

static bool
is_visible_type(const struct sql_env *env, uint32_t schema, struct str name)
{
	uint32_t found;

	return !env ||
	       ((!is_builtin_name(name) || hides_builtin(env, name)) &&
		   visible_type(env, name, true, &found) && found == schema);
}

const struct cl_object *
sql_visible_statistics(const struct sql_env *env, struct str name)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);
	const struct cl_object *o = NULL;

	for (uint32_t i = 0; i < path.n && !o; i++)
		o = cl_find_name(
		    env->catalog, CL_STATISTICS, sql_schema_at(&path, i), name);
	return o;
}

const char *
sql_object_name(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, const struct cl_object *o)
{
	const struct cl_object *seen;
	uint32_t schema, found = 0;
	struct str name, same;

	if (o->kind == CL_ROUTINE)
		return sql_routine_name(a, c, env, &o->u.routine);
	(void)cl_object_name(o, &schema, &name);
	if (o->kind == CL_TYPE)
		return shown_name(
		    a, c, schema, name, is_visible_type(env, schema, name));
	if (env && cl_is_text_object(o->kind))
		return shown_name(a, c, schema, name,
		    sql_text_object(a, env, o->kind, o->id).visible);
	if (env && o->kind == CL_STATISTICS) {
		seen = sql_visible_statistics(env, name);
		return shown_name(
		    a, c, schema, name, seen && seen->id == o->id);
	}
	if (!env || cl_name_kind(o->kind) != CL_TABLE)
		return shown_name(a, c, schema, name, true);
	if (str_has_prefix(name, STR("pg_")) &&
	    sql_find_virtual(
		a, env, &(struct sql_name){.name = arena_cstr(a, name)}))
		return shown_name(a, c, schema, name, false);
	seen = sql_visible_relation(env, name);
	if (seen)
		(void)cl_object_name(seen, &found, &same);
	return shown_name(a, c, schema, name, found == schema);
}

static const char *
extension_type_name(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	uint32_t element = ex_type_elem(oid), schema;
	struct str name = str_c(ex_type(oid)->name);

	if (!env)
		return ex_type(oid)->sql_name;
	if (element)
		return arena_printf(
		    a, "%s[]", extension_type_name(a, env, element));
	schema = sql_base_type_schema(env, oid);
	return shown_name(
	    a, env->catalog, schema, name, is_visible_type(env, schema, name));
}

const char *
sql_user_type_name(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, uint32_t oid)
{
	const struct cl_object *o = sql_type_object(c, oid);
	uint32_t schema;
	struct str name;

	if (!o)
		return ex_extension_of_type(oid)
			   ? extension_type_name(a, env, oid)
			   : NULL;
	(void)cl_object_name(o, &schema, &name);
	if (ex_type_kind(oid) == EX_KIND_MULTIRANGE)
		name = o->u.type.multirange;
	return arena_printf(a, "%s%s",
	    shown_name(a, c, schema, name, is_visible_type(env, schema, name)),
	    oid & EX_USER_ARRAY ? "[]" : "");
}

/* ---- descriptions ---- */

static void
describe_fields(struct arena *a, const struct cl_column *columns, uint32_t n,
    struct ex_user_type *out)
{
	struct ex_field *fields = NEW_N(a, struct ex_field, n + 1);
	uint32_t *domains = NEW_N(a, uint32_t, n + 1);

	for (const struct cl_column *c = columns; c < columns + n; c++) {
		if (!sql_column_visible(c))
			continue;
		domains[out->shape.n] = c->domain;
		if (c->domain)
			out->domains = domains;
		fields[out->shape.n++] =
		    (struct ex_field){.name = arena_cstr(a, c->name),
			.type = c->type == EX_UNKNOWN ? EX_TEXT : c->type,
			.typmod = c->typmod};
	}
	out->shape.fields = fields;
}

bool
sql_user_type_describe(struct arena *a, const struct sql_env *env, uint32_t oid,
    struct ex_user_type *out)
{
	const struct cl_object *o = sql_type_object(env->catalog, oid);

	if (ex_extension_of_type(oid)) {
		out->name = extension_type_name(a, env, oid);
		return true;
	}
	if (ex_type_kind(oid) == EX_KIND_BUILTIN && ex_type(oid) &&
	    hides_builtin(env, str_c(ex_type(oid)->name))) {
		out->name =
		    arena_printf(a, "pg_catalog.%s", ex_type(oid)->name);
		return true;
	}
	if (!o)
		return false;
	if (!out->nameless)
		out->name = sql_user_type_name(a, env->catalog, env, oid);
	if (o->kind == CL_TABLE) {
		describe_fields(
		    a, o->u.table.columns, o->u.table.n_columns, out);
	} else if (o->kind == CL_VIEW) {
		describe_fields(a, o->u.view.columns, o->u.view.n_columns, out);
	} else if (o->u.type.form == CL_COMPOSITE) {
		describe_fields(a, o->u.type.fields, o->u.type.n_fields, out);
	} else {
		out->base = o->u.type.base.type;
		out->base_typmod =
		    sql_exact_typmod(env->catalog, o->u.type.base.domain);
		if (o->u.type.form == CL_RANGE && o->u.type.base.domain)
			out->domains = arena_dup(
			    a, &o->u.type.base.domain, sizeof *out->domains);
	}
	return true;
}

/* ---- values ---- */

struct err *
sql_cast_declared(struct sql_bind *b, struct expr *e,
    const struct sql_declared *to, struct expr **out)
{
	struct err *r;

	sql_domain_input(b, e, to->domain);
	TRY(sql_domain_from_text(b, &e, to->domain));
	r = sql_coerce(b, e, to->type, to->typmod, EX_EXPLICIT, out);

	if (r && to->domain && err_is(r, ERRCODE_CANNOT_COERCE) &&
	    !sql_is_row(e))
		r->message = arena_printf(b->arena, "cannot cast type %s to %s",
		    ex_type_format(b->arena, e->type, -1),
		    ex_type_format(b->arena, to->domain, -1));
	TRY(r);
	if (to->domain) {
		*out = ex_domain_cast(b->arena, *out, to->domain);
	} else if ((*out)->domain) {
		*out = arena_dup(b->arena, *out, sizeof **out);
		(*out)->domain = 0;
	}
	/* The fields of a whole row get the type's names in place of aliases.
	 */
	if ((*out)->shape && ex_type_kind(to->type) == EX_KIND_TABLE_ROW) {
		*out = arena_dup(b->arena, *out, sizeof **out);
		(*out)->shape = NULL;
	}
	return NULL;
}

static bool
coerces(const struct expr *e, uint32_t type, enum ex_coercion how)
{
	const struct ex_func *f;

	return e->type == EX_UNKNOWN || ex_find_cast(e->type, type, how, &f) ||
	       (sql_is_row(e) && ex_type_is_record(type));
}

/* A range takes two bounds and optionally their brackets as text; a multirange
 * takes any number of ranges. */
static struct err *
construct(struct sql_bind *b, const struct sql_expr *call, uint32_t type,
    struct expr **args, struct expr **out)
{
	bool multi = ex_type_kind(type) == EX_KIND_MULTIRANGE;
	uint32_t each = multi ? ex_multirange_range(type)
			      : ex_range_subtype(b->arena, type);
	uint32_t n = call->n_args;
	uint32_t domain =
	    sql_type_object(b->env->catalog, type)->u.type.base.domain;
	int32_t typmod = multi ? -1 : sql_exact_typmod(b->env->catalog, domain);

	if (!multi && n != 2 && n != 3)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		if (!coerces(
			args[i], multi || i < 2 ? each : EX_TEXT, EX_IMPLICIT))
			return NULL;
	for (uint32_t i = 0; typmod >= 0 && i < 2; i++)
		sql_domain_input(b, args[i], domain);
	for (uint32_t i = 0; i < n; i++)
		TRY(sql_coerce(b, args[i], multi || i < 2 ? each : EX_TEXT,
		    i < 2 ? typmod : -1, EX_IMPLICIT, &args[i]));
	for (uint32_t i = 0; domain && !multi && i < 2; i++)
		args[i] = ex_domain_cast(b->arena, args[i], domain);
	*out = sql_call_of(b, multi ? EX_FN_MAKE_MULTIRANGE : EX_FN_MAKE_RANGE,
	    type, args, n, call->position);
	return NULL;
}

/* Finds the type that a call names. As for functions, pg_temp is not searched.
 */
static bool
find_called_type(
    struct sql_bind *b, const struct sql_name *name, struct sql_declared *out)
{
	uint32_t oid;

	if (name->schema)
		return !sql_type_find(b->arena, b->env,
		    &(struct sql_typename){.name = *name}, out);
	if (sql_means_builtin_type(b->env, name) ||
	    find_type(b->arena, b->env, name, false, &oid) || !oid)
		return false;
	*out = sql_type_declared(b->env->catalog, oid);
	return out->type != 0;
}

struct err *
sql_bind_type_call(struct sql_bind *b, const struct sql_expr *call,
    struct expr **args, uint32_t n, struct expr **out)
{
	struct sql_declared to;
	enum ex_type_kind kind;

	*out = NULL;
	ASSERT(n == call->n_args);
	if (call->u.call->arg_names || call->u.call->variadic ||
	    !find_called_type(b, &call->u.call->name, &to))
		return NULL;
	kind = ex_type_kind(to.domain ? to.domain : to.type);
	if ((kind == EX_KIND_RANGE || kind == EX_KIND_MULTIRANGE) &&
	    !ex_type_elem(to.type))
		TRY(construct(b, call, to.type, args, out));
	if (*out || n != 1 ||
	    (kind == EX_KIND_BUILTIN && !ex_is_extension_type(to.type)) ||
	    kind == EX_KIND_COMPOSITE || kind == EX_KIND_TABLE_ROW ||
	    !coerces(args[0], to.type, EX_EXPLICIT))
		return NULL;
	return sql_cast_declared(b, args[0], &to, out);
}
