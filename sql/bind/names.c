/* Names of types and tables. */
#include "expr/name_settings.h"
#include "sql/access/need.h"
#include "sql/bind/bind_int.h"

#include <ctype.h>

#include "expr/extension/extension.h"
#include "expr/input.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/bind/standard_domain.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"
#include "sql/parse/lex.h"
#include "sql/routine/trigger_bind.h"

/* Types of PostgreSQL that are not there yet. */
static const char *const other_types[] = {"jsonpath", "line", "lseg", "path",
    "xid8", "tablefunc_crosstab_2", "tablefunc_crosstab_3",
    "tablefunc_crosstab_4"};

/* A name that finds no type here. */
static struct err *
no_type(struct arena *a, const struct sql_typename *t, bool system)
{
	const struct sql_name *n = &t->name;

	for (size_t i = 0; i < sizeof other_types / sizeof *other_types; i++)
		if (system && strcmp(n->name, other_types[i]) == 0)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "type \"%s\" is not supported yet", n->name);
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "type \"%s%s%s%s\" does not exist", n->schema ? n->schema : "",
	    n->schema ? "." : "", n->name, t->dims ? "[]" : "");
}

struct err *
sql_type_resolve(struct arena *a, const struct sql_typename *t, uint32_t *type,
    int32_t *typmod)
{
	const struct sql_name *n = &t->name;
	bool system = !n->schema || strcmp(n->schema, "pg_catalog") == 0;
	const struct ex_type *ty = NULL;
	struct err *e;

	*type = 0;
	*typmod = -1;
	if (t->of_column)
		return sql_unsupported_at(
		    a, n->position, "types by reference to a column (%TYPE)");
	if (t->setof)
		return sql_unsupported_at(a, n->position, "sets as types");
	/* The grammar turns the keyword CHAR into bpchar. */
	if (system)
		ty = strcmp(n->name, "char") == 0
			 ? ex_type(EX_CHAR)
			 : ex_type_by_name(str_c(n->name));
	if (!ty)
		return err_at(no_type(a, t, system), n->position);
	*type = t->dims ? ex_type_array(ty->oid) : ty->oid;
	if (!*type)
		return err_at(no_type(a, t, false), n->position);
	if (t->n_mods == 0)
		return NULL;
	e = ex_typmod_in(a, ty, t->mods, t->n_mods, typmod);
	return e ? err_at(e, n->position) : NULL;
}

void
sql_warn_of_precision(struct arena *a, const struct sql_env *env, uint32_t type,
    int32_t precision, int position)
{
	if (env->notice && !(env->stored && !env->stored->recording)) {
		struct err *w = ex_precision_warning(a, type, precision);

		if (w)
			env->notice(env->notice_arg, err_at(w, position));
	}
}

static struct err *
find_builtin(struct arena *a, const struct sql_env *env,
    const struct sql_typename *t, struct sql_declared *out)
{
	uint32_t type;

	TRY(sql_type_resolve(a, t, &out->type, &out->typmod));
	type = t->dims ? ex_type_elem(out->type) : out->type;
	/* An interval's first modifier lists its fields. */
	if (t->n_mods == 1u + (type == EX_INTERVAL))
		sql_warn_of_precision(
		    a, env, type, t->mods[t->n_mods - 1], t->name.position);
	return NULL;
}

struct err *
sql_type_find(struct arena *a, const struct sql_env *env,
    const struct sql_typename *t, struct sql_declared *out)
{
	const struct sql_name *n = &t->name;
	bool system = sql_means_builtin_type(env, n);
	struct err *e = NULL;
	uint32_t oid = 0;
	int32_t typmod = -1;

	*out = (struct sql_declared){.typmod = -1};
	if (sql_standard_domain_find(env, t, out))
		return NULL;
	if (!system && !t->of_column && !t->setof)
		e = sql_user_type_find(a, env, n, &oid);
	if (!e && !oid)
		return find_builtin(a, env, t, out);
	if (!e && ex_is_extension_type(oid))
		e = ex_typmod_in(a, ex_type(oid), t->mods, t->n_mods, &typmod);
	else if (!e && t->n_mods)
		e = ERR(a, ERRCODE_SYNTAX_ERROR,
		    "type modifier is not allowed for type \"%s\"", n->name);
	if (e)
		return err_at(e, n->position);
	*out = sql_type_declared(env->catalog,
	    t->dims && ex_type_array(oid) ? ex_type_array(oid) : oid);
	if (typmod >= 0)
		out->typmod = typmod;
	return out->type ? NULL
			 : sql_unsupported_at(
			       a, n->position, "arrays of domains over arrays");
}

static struct err *
no_table(struct arena *a, const struct sql_name *n)
{
	return err_at(
	    ERR(a, ERRCODE_UNDEFINED_TABLE,
		"relation \"%s%s%s\" does not exist",
		n->schema ? n->schema : "", n->schema ? "." : "", n->name),
	    n->position);
}

static const struct cl_object *
relation_in(const struct cl_catalog *c, uint32_t schema, const char *name)
{
	return cl_find_relation(c, schema, str_c(name));
}

const struct cl_object *
sql_visible_relation(const struct sql_env *env, struct str name)
{
	const struct cl_object *o =
	    env->skips_temp
		? NULL
		: cl_find_relation(env->catalog, CL_SCHEMA_TEMP, name);

	for (uint32_t i = 0; o && i < env->n_path; i++)
		if (env->path[i] == CL_SCHEMA_TEMP)
			o = NULL;
	for (uint32_t i = 0; !o && i < env->n_path; i++)
		o = cl_find_relation(env->catalog, env->path[i], name);
	return o;
}

/* The database that a qualifier means if it is no schema, or NULL. A dump runs
 * with an empty search path, and must stay in its database even if one of its
 * schemas is missing. */
static const struct cl_object *
qualifying_database(const struct sql_env *env, const struct sql_name *n)
{
	if (n->catalog || strcmp(n->schema, "pg_temp") == 0 ||
	    strcmp(n->schema, SQL_TEMP_SCHEMA_NAME) == 0)
		return NULL;
	if (env->n_path
		? ex_setting_is(env->ex, EX_DATABASE_QUALIFIERS, "off")
		: !ex_setting_is(env->ex, EX_DATABASE_QUALIFIERS, "always"))
		return NULL;
	return cl_find_name(env->catalog, CL_DATABASE, 0, str_c(n->schema));
}

/* a.b: schema a of this database, or else database a. */
static struct err *
qualified(struct arena *a, const struct sql_env *env, const struct sql_name *n,
    const struct cl_object **out)
{
	const struct cl_catalog *c = env->catalog;
	uint32_t schema = sql_schema_id(c, env->database, str_c(n->schema));
	const struct cl_object *o = schema ? NULL : qualifying_database(env, n);
	struct err *e = NULL;

	if (o) {
		if (o->id != env->database)
			e = sql_require_database(a, env, &o->u.database);
		if (!e)
			e = sql_check_same_locale(a, env, &o->u.database);
		o = cl_find_name(c, CL_SCHEMA, o->id, STR("public"));
		schema = o ? o->id : 0;
	}
	if (!e)
		e = sql_require_schema(a, env, schema);
	if (e)
		return err_at(e, n->position);
	*out = schema ? relation_in(c, schema, n->name) : NULL;
	return NULL;
}

struct err *
sql_check_database(
    struct arena *a, const struct sql_env *env, const struct sql_name *n)
{
	const struct cl_object *db =
	    n->catalog ? cl_find(env->catalog, CL_DATABASE, env->database)
		       : NULL;

	if (!n->catalog ||
	    (db && str_eq(db->u.database.name, str_c(n->catalog))))
		return NULL;
	return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "cross-database references are not implemented: "
			  "\"%s.%s.%s\"",
			  n->catalog, n->schema, n->name),
	    n->position);
}

const struct sql_virtual *
sql_find_virtual(
    struct arena *a, const struct sql_env *env, const struct sql_name *n)
{
	const struct sql_virtual *v;

	/* A relation that stored SQL named stays the one that it means. */
	if (env->stored && sql_stored_find(env->stored, false, n))
		return NULL;
	v = sql_transition_table(a, env, n);
	return !v && env->find_virtual ? env->find_virtual(a, env, n) : v;
}

static struct err *
is_virtual(struct arena *a, const struct sql_name *n)
{
	struct err *e = ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
	    "\"%s%s%s\" is a system view and can only be read by queries",
	    n->schema ? n->schema : "", n->schema ? "." : "", n->name);

	return err_at(
	    err_hint(e, "It stores no rows that could be changed or placed."),
	    n->position);
}

struct err *
sql_find_relation(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, const struct cl_object **out)
{
	const struct cl_catalog *c = env->catalog;

	*out = NULL;
	if (env->stored && !env->stored->recording) {
		const struct cl_reference *r =
		    sql_stored_find(env->stored, false, n);

		*out = r ? sql_stored_relation(c, r) : NULL;
		return *out ? NULL : no_table(a, n);
	}
	TRY(sql_check_database(a, env, n));
	if (sql_transition_table(a, env, n))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "relation \"%s\" cannot be the target of a modifying "
		    "statement",
		    n->name);
	if (sql_find_virtual(a, env, n))
		return is_virtual(a, n);
	if (n->schema)
		TRY(qualified(a, env, n, out));
	else
		*out = sql_visible_relation(env, str_c(n->name));
	if (!*out)
		return no_table(a, n);
	sql_stored_note_relation(env, n, *out);
	return NULL;
}

struct err *
sql_find_command_relation(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, bool if_exists, const struct cl_object **out)
{
	struct sql_env local = *env;
	struct err *e;

	if (if_exists && n->schema)
		local.n_path = 0;
	e = sql_find_relation(a, &local, n, out);
	/* Unlike a query, a command reports the schema. The qualifier may also
	 * name a database. Programs of 0.5.0 may catch 42P01. */
	if (!if_exists && n->schema && err_is(e, ERRCODE_UNDEFINED_TABLE) &&
	    !sql_schema_id(env->catalog, env->database, str_c(n->schema)) &&
	    !cl_find_name(env->catalog, CL_DATABASE, 0, str_c(n->schema)) &&
	    !sql_written_for(a, env, SQL_RELEASE_11))
		return ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%s\" does not exist", n->schema);
	return e;
}

static struct err *
is_index(struct arena *a, const struct sql_name *n)
{
	return err_at(
	    ERR(a, ERRCODE_WRONG_OBJECT_TYPE, "\"%s\" is an index", n->name),
	    n->position);
}

struct err *
sql_find_table(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, const struct cl_table **out)
{
	const struct cl_object *o;

	*out = NULL;
	TRY(sql_find_relation(a, env, n, &o));
	if (o->kind == CL_INDEX)
		return is_index(a, n);
	if (o->kind == CL_SEQUENCE)
		return err_at(
		    err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				 "\"%s\" is a sequence, which cannot be "
				 "read as a table yet",
				 n->name),
			"Use nextval(), currval() or lastval()."),
		    n->position);
	if (o->kind == CL_VIEW)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table", n->name);
	if (o->u.table.placement == CL_PLACEMENT_NOWHERE)
		return err_at(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"this witness does not mirror table \"%s\"", n->name),
		    n->position);
	*out = sql_stored_table(env, n, &o->u.table);
	return NULL;
}

struct err *
sql_find_target(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, const struct cl_table **out)
{
	const struct cl_object *o;

	*out = NULL;
	TRY(sql_find_relation(a, env, n, &o));
	if (o->kind == CL_INDEX)
		return is_index(a, n);
	if (o->kind == CL_SEQUENCE)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot change sequence \"%s\"", n->name);
	if (o->kind == CL_VIEW)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table", n->name);
	if (o->u.table.query)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot change materialized view \"%s\"", n->name);
	*out = &o->u.table;
	return NULL;
}

/* ---- names in text ---- */

static struct err *
bad_name(struct arena *a)
{
	return ERR(a, ERRCODE_INVALID_NAME, "invalid name syntax");
}

/* One part of it: folded unless quoted. */
static struct err *
name_part(struct arena *a, struct str *in, const char **out)
{
	struct buf b;
	size_t i = 0;

	buf_init(&b, a);
	if (in->len && in->p[0] == '"') {
		for (i = 1;; i++) {
			if (i >= in->len)
				return bad_name(a);
			if (in->p[i] == '"' &&
			    (i + 1 == in->len || in->p[++i] != '"'))
				break;
			buf_u8(&b, (uint8_t)in->p[i]);
		}
		i += i < in->len && in->p[i] == '"';
	}
	for (; in->p[0] != '"' && i < in->len && in->p[i] != '.' &&
	       !isspace((unsigned char)in->p[i]);
	     i++)
		buf_u8(&b, (uint8_t)(in->p[i] >= 'A' && in->p[i] <= 'Z'
					 ? in->p[i] - 'A' + 'a'
					 : in->p[i]));
	if (!b.len)
		return bad_name(a);
	*in = str_skip(*in, i);
	*out = buf_cstr(&b);
	return NULL;
}

static void
skip_space(struct str *in)
{
	while (in->len && isspace((unsigned char)in->p[0]))
		*in = str_skip(*in, 1);
}

struct err *
sql_name_read(struct arena *a, struct str text, struct sql_name *out)
{
	const char *parts[3];
	uint32_t n = 0;

	*out = (struct sql_name){0};
	for (;;) {
		skip_space(&text);
		if (n == 3 || !text.len)
			return bad_name(a);
		TRY(name_part(a, &text, &parts[n++]));
		skip_space(&text);
		if (!text.len)
			break;
		if (text.p[0] != '.')
			return bad_name(a);
		text = str_skip(text, 1);
	}
	out->name = parts[n - 1];
	out->schema = n > 1 ? parts[n - 2] : NULL;
	out->catalog = n > 2 ? parts[0] : NULL;
	return NULL;
}

bool
sql_text_names(struct arena *a, struct str text, struct str name)
{
	struct sql_lexer lexer = {.text = text};

	for (;;) {
		struct sql_token t = sql_lex_next(&lexer);

		if (t.kind == SQL_TOK_END)
			return false;
		if ((t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED) &&
		    str_eq(str_c(sql_token_name(a, text, t)), name))
			return true;
	}
}
