#include "sql/bind/member_conflict.h"

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "expr/agg/agg.h"
#include "expr/new_names.h"
#include "expr/op.h"
#include "expr/register.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/user_type.h"

/* The functions of pg_stat_statements are built in, and have aliases in the
 * schema of the extension. */
static bool
is_member_named(const struct ex_extension *x, const char *full, struct str name)
{
	if (strcmp(x->name, "pg_stat_statements") == 0)
		return str_has_prefix(name, str_c(x->name)) &&
		       str_eq(name, str_c(full));
	return str_has_prefix(str_c(full), str_c(x->name)) &&
	       ex_extension_of_name(full) == x &&
	       str_eq(name, str_c(ex_member_name(full)));
}

/* A member leaves its name free if it is newer than the database's objects, or
 * than the program. */
static bool
takes_name(const struct cl_catalog *c, bool release_11,
    const struct cl_routine *r, uint32_t id)
{
	const struct ex_new_name *x =
	    ex_new_name(EX_NAME_OF_ROUTINE, r->name, id);
	const struct cl_object *in = cl_find(c, CL_SCHEMA, r->schema);

	if (!x || !in)
		return true;
	return !(release_11 && x->level > SQL_RELEASE_11) &&
	       !ex_is_overridable(c, in->u.schema.database, x, r->name);
}

static bool
has_routine(const struct cl_catalog *c, bool release_11,
    const struct ex_extension *x, const struct cl_routine *r)
{
	const struct ex_func *f;

	if (!ex_func_count(r->name) &&
	    !ex_extension_next_with(r->name, &(size_t){0}))
		return false;
	for (size_t at = 0; (f = ex_func_at(at)); at++)
		if (is_member_named(x, f->name, r->name) &&
		    cl_routine_takes(r, f->args,
			f->n_args - (f->defaults ? 0u : f->n_opt), f->n_args))
			return takes_name(c, release_11, r, f->id);
	for (size_t i = 0; i < x->n_aggs; i++) {
		const struct ex_agg *g = &x->aggs[i];

		if (is_member_named(x, g->name, r->name) &&
		    cl_routine_takes(r, g->args, g->n_args, g->n_args))
			return takes_name(c, release_11, r, g->id);
	}
	return false;
}

static bool
duplicates(const struct cl_catalog *c, bool release_11,
    const struct ex_extension *x, const struct cl_object *o)
{
	const struct ex_op *op;

	switch (o->kind) {
	case CL_ROUTINE:
		return has_routine(c, release_11, x, &o->u.routine);
	case CL_OPERATOR:
		op =
		    ex_op_exact(o->u.op.name, o->u.op.args[0], o->u.op.args[1]);
		return op && ex_extension_of_op(op) == x;
	case CL_TS_DICTIONARY:
		return strcmp(x->name, "unaccent") == 0 &&
		       str_eq(cl_object_label(o), STR("unaccent"));
	default:
		return false;
	}
}

static bool
duplicates_installed(
    const struct cl_catalog *c, bool release_11, const struct cl_object *o)
{
	const struct cl_object *schema =
	    cl_find(c, CL_SCHEMA, cl_object_parent_id(o));
	const struct sql_env env = {
	    .catalog = c, .database = schema ? schema->u.schema.database : 0};
	const struct ex_extension *x;

	for (size_t i = 0; schema && (x = ex_extension_at(i)); i++)
		if (sql_member_schema(&env, x) == schema->id &&
		    duplicates(c, release_11, x, o))
			return true;
	return false;
}

static struct err *
conflict(struct arena *a, const struct cl_object *o)
{
	if (o->kind == CL_ROUTINE)
		return ERR(a, ERRCODE_DUPLICATE_FUNCTION,
		    "function \"%.*s\" already exists with same argument types",
		    STR_FMT(o->u.routine.name));
	if (o->kind == CL_OPERATOR)
		return ERR(a, ERRCODE_DUPLICATE_FUNCTION,
		    "operator %.*s already exists", STR_FMT(o->u.op.name));
	return ERR(a, ERRCODE_DUPLICATE_OBJECT, "%s \"%.*s\" already exists",
	    cl_kind_name(o->kind), STR_FMT(cl_object_label(o)));
}

struct err *
sql_member_name_free(struct arena *a, const struct sql_env *env,
    const struct cl_catalog *c, const struct cl_object *o)
{
	const bool release_11 =
	    o->kind == CL_ROUTINE && sql_written_for(a, env, SQL_RELEASE_11);

	return duplicates_installed(c, release_11, o) ? conflict(a, o) : NULL;
}

struct err *
sql_extension_fits(struct arena *a, const struct sql_env *env,
    const struct cl_catalog *c, struct str extension, uint32_t schema)
{
	const struct cl_object *in = cl_find(c, CL_SCHEMA, schema);
	const struct ex_extension *x = sql_extension_variant(
	    c, in ? in->u.schema.database : 0, ex_extension_named(extension));
	const bool release_11 = sql_written_for(a, env, SQL_RELEASE_11);
	const struct cl_object *o;

	for (size_t at = 0;
	     x && (o = cl_linked(c, CL_LINK_CHILDREN, schema, &at));)
		if (duplicates(c, release_11, x, o))
			return conflict(a, o);
	for (uint32_t i = 0; x && i < EX_EXTENSION_TYPES_MAX; i++) {
		uint32_t oid = EX_EXTENSION_TYPE(i), other;

		if (ex_extension_of_type(oid) != x)
			continue;
		other =
		    sql_type_in_schema(c, schema, str_c(ex_type(oid)->name));
		if (other && other != oid)
			return ERR(a, ERRCODE_DUPLICATE_OBJECT,
			    "type \"%s\" already exists", ex_type(oid)->name);
	}
	return NULL;
}

bool
sql_routine_replaces_member(
    const struct sql_env *env, const struct cl_routine *r)
{
	const struct cl_object o = {.kind = CL_ROUTINE, .u.routine = *r};

	return sql_counts_as_own(env, r->owner) &&
	       duplicates_installed(env->catalog, false, &o);
}
