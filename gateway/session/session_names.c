/* Looks up the names of types, roles and schemas for the reg* types. */
#include "expr/func.h"
#include "expr/register.h"
#include "expr/resolve_parts.h"
#include "expr/type_impl.h"
#include "gateway/replication/lag.h"
#include "gateway/session/identity.h"
#include "gateway/session/session_int.h"
#include "gateway/session/text_objects.h"
#include "gateway/session/txn/txn_definitions.h"
#include "gateway/session/type_name.h"
#include "gateway/system/dump.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "gateway/system/relation.h"
#include "sql/bind/extension.h"
#include "sql/bind/operator.h"
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/routine/signature.h"

/* Whether the text, put between parentheses, cannot close them. */
static bool
stays_enclosed(struct str text)
{
	bool quoted = false;
	int depth = 0;

	for (size_t i = 0; i < text.len && depth >= 0; i++) {
		char c = text.p[i];

		if (c == '"')
			quoted = !quoted;
		else if (!quoted &&
			 (strchr("'$/;", c) ||
			     str_has_prefix(str_skip(text, i), STR("--"))))
			return false;
		else if (!quoted)
			depth += (c == '(') - (c == ')');
	}
	return !depth && !quoted;
}

/* 0 unless the name is that of a system relation with a row type. */
static uint32_t
system_row_type(
    struct arena *a, const struct sql_env *env, const struct sql_typename *t)
{
	const struct sql_virtual *v = gw_system_find(a, env, &t->name);
	const struct gw_system *s = v ? gw_system_by_oid(v->oid) : NULL;

	return s && !t->dims && !t->n_mods ? s->row_type : 0;
}

/* The parser reads the name as the target of a cast, which is never run. */
struct err *
gw_session_type_named(struct gw_session *s, struct arena *a, struct str text,
    struct sql_declared *out)
{
	const struct sql_expr *cast;
	struct sql_stmt *stmts;
	struct gw_env env;
	struct err *e;
	size_t n;

	*out = (struct sql_declared){0};
	if (!ex_trim(text).len || !stays_enclosed(text))
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "invalid type name \"%.*s\"", STR_FMT(text));
	TRY(sql_parse(a,
	    str_c(arena_printf(a, "select cast(null as %.*s)", STR_FMT(text))),
	    &stmts, &n));
	ASSERT(n == 1 && stmts->kind == SQL_STMT_SELECT);
	cast = stmts->u.select->targets.items[0].expr;
	ASSERT(cast->kind == SQL_E_CAST);
	gw_names_env(s, &env);
	e = sql_type_find(a, &env.sql, cast->u.type, out);
	if (e)
		*out = (struct sql_declared){
		    system_row_type(a, &env.sql, cast->u.type), -1, 0};
	return out->type ? NULL : e;
}

static struct err *
find_type(struct gw_session *s, struct arena *a, struct str text, uint32_t *id)
{
	struct sql_declared type;
	struct err *e = gw_session_type_named(s, a, text, &type);

	*id = type.domain ? type.domain : type.type;
	return e;
}

static struct err *
find_named(struct gw_session *s, struct arena *a, bool role, struct str text,
    uint32_t *id)
{
	const struct cl_object *o;
	struct sql_name read;

	TRY(sql_name_read(a, text, &read));
	if (read.schema)
		return ERR(a, ERRCODE_INVALID_NAME, "invalid name syntax");
	if (role) {
		o = cl_find_name(
		    gw_names_catalog(s), CL_ROLE, 0, str_c(read.name));
		*id = o ? o->id : 0;
	} else {
		*id = sql_schema_id(
		    gw_names_catalog(s), s->database, str_c(read.name));
	}
	if (!*id)
		return ERR(a,
		    role ? ERRCODE_UNDEFINED_OBJECT
			 : ERRCODE_INVALID_SCHEMA_NAME,
		    "%s \"%s\" does not exist", role ? "role" : "schema",
		    read.name);
	return NULL;
}

static struct err *
find_once(struct gw_session *s, struct arena *a, uint32_t reg, struct str text,
    uint32_t *id)
{
	struct err *e = reg == EX_REGTYPE
			    ? find_type(s, a, text, id)
			    : find_named(s, a, reg == EX_REGROLE, text, id);

	if (e)
		e->position = 0; /* it is not one in the client's statement */
	return e;
}

/* A name that the cached catalog lacks is looked up again in a fresh one. */
static struct err *
find(void *arg, struct arena *a, uint32_t reg, struct str text, uint32_t *id)
{
	struct gw_session *s = gw_session_of(arg);
	uint64_t version = gw_catalog_version(s->w->catalog);
	struct err *e = find_once(s, a, reg, text, id);

	if (!e)
		return NULL;
	TRY(gw_session_missing(s, a, e, version));
	return find_once(s, a, reg, text, id);
}

static struct err *
split(void *arg, struct arena *a, struct str text, const char **schema,
    const char **name)
{
	struct sql_name read;
	struct buf quoted;
	uint32_t id;

	TRY(sql_name_read(a, text, &read));
	*schema = read.catalog
		      ? arena_printf(a, "%s.%s", read.catalog, read.schema)
		      : read.schema;
	*name = read.name;
	/* The schema of skaidb's own functions has no row in pg_namespace. */
	if (!read.schema || strcmp(read.schema, "skaidb") == 0)
		return NULL;
	buf_init(&quoted, a);
	ex_put_ident(&quoted, str_c(read.schema));
	return find(arg, a, EX_REGNAMESPACE, buf_view(&quoted), &id);
}

static struct str
row_type_name(uint32_t oid)
{
	const struct gw_system *system;

	for (size_t i = 0; oid && (system = gw_system_at(i)); i++)
		if (system->row_type == oid)
			return str_c(system->def->name);
	return STR_NONE;
}

static struct str
name_of(void *arg, uint32_t reg, uint32_t id)
{
	struct gw_session *s = gw_session_of(arg);
	const struct cl_object *o = cl_find(gw_names_catalog(s), CL_SCHEMA, id);
	struct str name;
	uint32_t parent;

	if (reg == EX_REGTYPE)
		return row_type_name(id);
	if (reg == EX_REGROLE)
		return gw_role_name(gw_names_catalog(s), id);
	if (reg == EX_REGNAMESPACE &&
	    (sql_schema_is_system(id) || id == CL_SCHEMA_TEMP))
		return sql_schema_name(gw_names_catalog(s), id);
	if (!o || !cl_object_name(o, &parent, &name) || parent != s->database)
		return STR_NONE;
	return name;
}

static unsigned
in_extension(void *arg, struct arena *a, const char *schema, const char *name,
    const uint32_t *types, uint32_t n, uint32_t *id)
{
	struct gw_session *s = gw_session_of(arg);
	const struct ex_extension *x;
	unsigned count = 0;
	struct gw_env env;

	for (size_t at = 0; (x = ex_extension_next_with(str_c(name), &at));)
		if (sql_member_rank(gw_names_env(s, &env), x, schema))
			count += ex_routine_count(
			    arena_printf(a, "%s.%s", x->name, name), types, n,
			    id);
	return count;
}

static unsigned
in_catalog(struct gw_session *s, const struct sql_name *name,
    const uint32_t *types, uint32_t n, uint32_t *id)
{
	struct gw_env env;

	return sql_routine_count(gw_names_env(s, &env), name, types, n, id);
}

/* A name that the cached catalog lacks is looked up again in a fresh one. */
static unsigned
in_schemas(void *arg, struct arena *a, const char *schema, const char *name,
    const uint32_t *types, uint32_t n, uint32_t *id)
{
	struct gw_session *s = gw_session_of(arg);
	const struct sql_name written = {.schema = schema, .name = name};
	uint64_t version = gw_catalog_version(s->w->catalog);
	unsigned count = in_catalog(s, &written, types, n, id);

	if (!count && (schema || types || !ex_func_count(str_c(name))))
		count = in_extension(arg, a, schema, name, types, n, id);
	if (count || ex_func_count(str_c(name)) ||
	    gw_session_missing(s, a,
		ERR(a, ERRCODE_UNDEFINED_FUNCTION, "no such function"),
		version))
		return count;
	return in_catalog(s, &written, types, n, id);
}

static bool
is_overridden(void *arg, uint32_t reg, uint32_t id)
{
	struct gw_env env;

	return sql_built_in_is_overridden(
	    gw_names_env(gw_session_of(arg), &env), id, reg == EX_REGPROC);
}

/* Returns the qualified name of a function of pg_catalog if its bare name would
 * find a stored routine; otherwise NULL. */
static const char *
overridden_name(
    struct arena *a, const struct sql_env *env, uint32_t reg, uint32_t id)
{
	struct buf b;

	if (!sql_built_in_is_overridden(env, id, reg == EX_REGPROC))
		return NULL;
	buf_init(&b, a);
	ex_routine_put(&b, reg, id);
	return str_has_prefix(buf_view(&b), STR("pg_catalog."))
		   ? buf_cstr(&b)
		   : arena_printf(a, "pg_catalog.%s", buf_cstr(&b));
}

static const char *
routine_name(void *arg, struct arena *a, uint32_t reg, uint32_t id)
{
	struct gw_session *s = gw_session_of(arg);
	const struct cl_routine *f;
	struct sql_name bare;
	struct gw_env env;
	uint32_t found = 0;

	gw_identity_for_output(s, gw_names_env(s, &env));
	if (!cl_find(env.sql.catalog, CL_ROUTINE, id)) {
		const char *member =
		    id < CL_ID_FIRST
			? NULL
			: sql_member_routine_name(a, &env.sql, reg, id);

		return member ? member : overridden_name(a, &env.sql, reg, id);
	}
	f = gw_stored_routine(&env.sql, id);
	if (!f || reg == EX_REGPROCEDURE)
		return f ? sql_routine_name(a, env.sql.catalog, &env.sql, f)
			 : NULL;
	bare = (struct sql_name){.name = arena_cstr(a, f->name)};
	if (sql_routine_count(&env.sql, &bare, NULL, 0, &found) == 1 &&
	    found == id && !sql_built_in_holds_name(&env.sql, f->name))
		return sql_print_ident(a, f->name);
	return gw_qualified_name(a, env.sql.catalog, f->schema, f->name);
}

static const char *
routine_or_operator_name(void *arg, struct arena *a, uint32_t reg, uint32_t id)
{
	struct sql_operator op;
	struct gw_env env;

	if (reg != EX_REGOPER && reg != EX_REGOPERATOR)
		return routine_name(arg, a, reg, id);
	if (!sql_operator_by_oid(
		gw_names_env(gw_session_of(arg), &env), id, &op))
		return NULL;
	return sql_operator_name(a,
	    gw_identity_for_output(gw_session_of(arg), &env.sql), &op,
	    reg == EX_REGOPERATOR);
}

static unsigned
operators(void *arg, struct arena *a, const char *schema, const char *name,
    const uint32_t *types, uint32_t *id)
{
	struct sql_operator op;
	struct gw_env env;
	unsigned n =
	    sql_operator_count(a, gw_names_env(gw_session_of(arg), &env),
		(struct sql_op){schema, name}, types, &op);

	*id = n ? sql_operator_oid(&op) : 0;
	return n;
}

const struct ex_names gw_session_names = {split, find, name_of, gw_dump_type,
    in_schemas, gw_session_notice, routine_or_operator_name, operators,
    &gw_text_objects, gw_lag_between, gw_lag_between_copies, sql_stored_recall,
    sql_stored_remember, sql_written_fields, is_overridden};
