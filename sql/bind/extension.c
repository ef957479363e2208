#include "sql/bind/extension.h"

#include "cluster/feature.h"
#include "expr/agg/agg.h"
#include "expr/resolve_parts.h"
#include "expr/scalar/reg.h"
#include "sql/access/member.h"
#include "sql/access/need.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_cast.h"

const struct ex_extension *
sql_extension_of(const struct ex_func *f)
{
	return ex_extension_of_name(f->name);
}

const struct ex_extension *
sql_extension_variant(
    const struct cl_catalog *c, uint32_t database, const struct ex_extension *x)
{
	if (x && x->variant_of)
		x = x->variant_of;
	if (x && x->turkic_variant &&
	    cl_database_locale(c, database)->turkic & CL_TURKIC_CITEXT)
		return x->turkic_variant;
	return x && x->utf8_variant &&
		       cl_locale_ctype(cl_database_locale(c, database)) !=
			   CL_CTYPE_ASCII
		   ? x->utf8_variant
		   : x;
}

const struct cl_object *
sql_extension_installed(const struct sql_env *env, const struct ex_extension *x)
{
	ASSERT(x);
	if (x != sql_extension_variant(env->catalog, env->database, x))
		return NULL;
	return cl_find_name(env->catalog, CL_EXTENSION, env->database,
	    str_c(ex_extension_label(x)));
}

/* ---- visibility ---- */

static uint32_t
rank_in_path(const struct sql_env *env, uint32_t schema)
{
	for (uint32_t i = 0; i < env->n_path; i++)
		if (env->path[i] == schema)
			return i + 2;
	return schema == SQL_SCHEMA_CATALOG;
}

bool
sql_extension_visible(
    const struct sql_env *env, const struct cl_object *extension)
{
	return rank_in_path(env, extension->u.extension.schema) != 0;
}

uint32_t
sql_member_schema(const struct sql_env *env, const struct ex_extension *x)
{
	const struct cl_object *o;

	if (!x || x->always)
		return SQL_SCHEMA_CATALOG;
	o = sql_extension_installed(env, x);
	return o ? o->u.extension.schema : 0;
}

static bool
predates_notes(const struct ex_extension *x)
{
	return x->level && x->level < CL_LEVEL_9;
}

/* A note says that names with its qualifier found the extension. For the
 * extensions of earlier releases, notes may lack the qualifier. */
static bool
is_noted(const struct sql_stored_names *s, const struct ex_extension *x,
    uint32_t id, const char *qualifier)
{
	for (uint32_t i = 0; i < s->n; i++) {
		const struct cl_reference *r = &s->references[i];

		if (r->kind == CL_EXTENSION && r->id == id &&
		    (predates_notes(x) ||
			str_eq(r->qualifier, str_c(qualifier))))
			return true;
	}
	return false;
}

uint32_t
sql_member_rank(const struct sql_env *env, const struct ex_extension *x,
    const char *qualifier)
{
	const struct cl_object *o;

	if (!x)
		return qualifier ? strcmp(qualifier, "pg_catalog") == 0
				 : rank_in_path(env, SQL_SCHEMA_CATALOG);
	o = sql_extension_installed(env, x);
	if (!o)
		return 0;
	if (env->stored && !env->stored->recording) {
		if (is_noted(env->stored, x, o->id, qualifier))
			return 2;
		if (!predates_notes(x))
			return 0;
	}
	if (!qualifier)
		return rank_in_path(env, o->u.extension.schema);
	return sql_schema_id(env->catalog, env->database, str_c(qualifier)) ==
		       o->u.extension.schema
		   ? 2
		   : 0;
}

struct err *
sql_member_use(struct arena *a, const struct sql_env *env,
    const struct ex_extension *x, const char *qualifier)
{
	const struct cl_object *o = x ? sql_extension_installed(env, x) : NULL;

	if (!o || (env->stored && !env->stored->recording))
		return NULL;
	if (env->stored && !is_noted(env->stored, x, o->id, qualifier))
		sql_stored_note_member(env, o->id, qualifier);
	return qualifier ? sql_require_schema(a, env, o->u.extension.schema)
			 : NULL;
}

const char *
sql_member_qualifier(
    struct arena *a, const struct sql_env *env, const struct ex_extension *x)
{
	uint32_t schema = sql_member_schema(env, x);

	if (!schema || rank_in_path(env, schema))
		return NULL;
	return arena_cstr(a, sql_schema_name(env->catalog, schema));
}

bool
sql_extension_aliases(const struct sql_env *env, const struct sql_name *name)
{
	struct str extension = STR("pg_stat_statements");

	return name->schema && str_has_prefix(str_c(name->name), extension) &&
	       sql_member_rank(
		   env, ex_extension_named(extension), name->schema);
}

/* ---- functions and aggregates ---- */

/* type(x) is a cast if x is a literal or needs no cast function. */
static bool
is_cast(const struct ex_extension *x, const struct ex_call_form *c)
{
	uint32_t type = c->n == 1 ? ex_extension_type_named(x, c->name) : 0;
	const struct ex_func *f;

	return type && (c->types[0] == EX_UNKNOWN ||
			   (ex_find_cast(c->types[0], type, EX_EXPLICIT, &f) &&
			       (!f || !sql_extension_of(f))));
}

static struct err *
check_supported(struct arena *a, const struct ex_extension *x, struct str name)
{
	for (size_t i = 0; i < x->n_unsupported; i++)
		if (str_eq(name, str_c(x->unsupported[i])))
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "function %.*s of %s is not supported yet",
			    STR_FMT(name), x->name);
	return NULL;
}

static struct ex_call_form
prefixed(struct arena *a, const char *prefix, struct ex_call_form c)
{
	c.name = str_c(arena_printf(a, "%s.%.*s", prefix, STR_FMT(c.name)));
	return c;
}

/* Functions in these schemas have the schema in their names. */
static bool
is_own_schema(const char *schema)
{
	return schema && (strcmp(schema, "skaidb") == 0 ||
			     strcmp(schema, "information_schema") == 0);
}

/* Of two candidates with the same types, the built-in one wins. */
static struct err *
resolve(struct ex_candidates *list, const struct sql_env *env,
    const char *qualifier, const struct ex_call_form *c, ex_collect_fn *collect)
{
	bool built_in = sql_member_rank(env, NULL, qualifier) != 0;
	struct arena *a = list->arena;
	struct ex_call_form written =
	    built_in ? *c : prefixed(a, qualifier, *c);
	const struct ex_extension *x;
	struct err *e;

	if ((built_in && !memchr(c->name.p, '.', c->name.len)) ||
	    is_own_schema(qualifier))
		collect(list, &written);
	for (size_t at = 0; (x = ex_extension_next_with(c->name, &at));) {
		struct ex_call_form member;

		if (!sql_member_rank(env, x, qualifier) || is_cast(x, c))
			continue;
		member = prefixed(a, x->name, *c);
		collect(list, &member);
	}
	list->casts = sql_user_casts(env);
	e = ex_choose_call(list, &written);
	for (size_t at = 0; e && (x = ex_extension_next_with(c->name, &at));)
		if (sql_member_rank(env, x, qualifier))
			TRY(check_supported(a, x, c->name));
	return e;
}

struct err *
sql_find_function(struct arena *a, const struct sql_env *env,
    const char *qualifier, const struct ex_call_form *form,
    const struct ex_func **out)
{
	struct ex_candidates list;

	*out = NULL;
	ex_candidates_init(&list, a, form->n);
	if (form->n > EX_CALL_ARGS_MAX ||
	    (qualifier && sql_extension_aliases(
			      env, &(struct sql_name){.schema = qualifier,
				       .name = arena_cstr(a, form->name)})))
		return ex_find_call(a, form, out);
	TRY(resolve(&list, env, qualifier, form, ex_collect_calls));
	*out = list.best;
	return NULL;
}

struct err *
sql_find_agg(struct arena *a, const struct sql_env *env, const char *qualifier,
    const struct ex_call_form *form, const struct ex_agg **out)
{
	struct ex_candidates list;

	*out = NULL;
	ex_candidates_init(&list, a, form->n);
	TRY(resolve(&list, env, qualifier, form, ex_collect_aggs));
	*out = list.best;
	return NULL;
}

const char *
sql_member_routine_name(
    struct arena *a, const struct sql_env *env, uint32_t reg, uint32_t id)
{
	const char *name = ex_func(id)  ? ex_func(id)->name
			   : ex_agg(id) ? ex_agg(id)->name
					: "";
	const struct ex_extension *x = ex_extension_of_name(name);
	uint32_t schema = x ? sql_member_schema(env, x) : 0, other;
	bool overloaded;
	struct buf b;

	if (!schema)
		return NULL;
	overloaded =
	    reg == EX_REGPROC &&
	    (ex_routine_count(name, NULL, 0, &other) > 1 ||
		ex_routine_count(ex_member_name(name), NULL, 0, &other));
	buf_init(&b, a);
	if (overloaded || !rank_in_path(env, schema)) {
		ex_put_ident(&b, sql_schema_name(env->catalog, schema));
		buf_u8(&b, '.');
	}
	ex_routine_put(&b, reg, id);
	return buf_cstr(&b);
}

/* ---- privileges ---- */

const struct cl_object *
sql_member_extension(const struct sql_env *env, uint32_t function)
{
	const struct ex_extension *x =
	    ex_extension_of_name(sql_built_in_name(function));

	return x && env->catalog ? sql_extension_installed(env, x) : NULL;
}

/* Not every expression has its needs checked, so a role's own text is refused
 * at once. Stored SQL is also bound only to be planned with or printed. */
struct err *
sql_member_called(struct sql_bind *b, uint32_t function)
{
	const struct sql_env *env = b->env;
	const struct cl_object *o = sql_member_extension(env, function);
	struct sql_need *need;

	if (!o || !o->u.extension.acls.len)
		return NULL;
	need = sql_bind_need(b, CL_EXTENSION, o->id, CL_EXECUTE);
	need->role = 0;
	need->function = function;
	return env->stored && !env->stored->recording
		   ? NULL
		   : sql_member_require(b->arena, env, o, function);
}

void
sql_member_deny(struct sql_bind *b, struct expr *call)
{
	const uint32_t id = ex_plain_id(call->u.func);
	const struct cl_object *o = sql_member_extension(b->env, id);
	struct ex_func *denied;

	if (!o || !o->u.extension.acls.len || call->u.func->set ||
	    !sql_member_require(b->arena, b->env, o, id))
		return;
	denied = arena_dup(b->arena, call->u.func, sizeof *denied);
	denied->fn = sql_denied_ev;
	denied->wants_call = true;
	denied->specialize = NULL;
	call->u.func = denied;
}

/* ---- types ---- */

uint32_t
sql_extension_type_in(const struct cl_catalog *c, uint32_t database,
    uint32_t schema, struct str name)
{
	const struct sql_env env = {.catalog = c, .database = database};
	const struct ex_extension *x;

	for (size_t at = 0; (x = ex_extension_next_with(name, &at));)
		if (ex_extension_type_named(x, name) &&
		    sql_member_schema(&env, x) == schema)
			return ex_extension_type_named(x, name);
	return 0;
}

uint32_t
sql_extension_type_noted(const struct sql_env *env, const struct sql_name *name)
{
	struct str bare = str_c(name->name);
	const struct ex_extension *x;

	for (size_t at = 0; (x = ex_extension_next_with(bare, &at));)
		if (ex_extension_type_named(x, bare) &&
		    sql_member_rank(env, x, name->schema))
			return ex_extension_type_named(x, bare);
	return 0;
}

uint32_t
sql_base_type_schema(const struct sql_env *env, uint32_t type)
{
	return sql_member_schema(env, ex_extension_of_type(type));
}
