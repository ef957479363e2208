/* DROP of the kinds of object that users cannot create. Such an object is
 * either built in or missing. */
#include "gateway/commands/define/kinds.h"
#include "gateway/schema/pending.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"

/* The parameters are a name, a schema's OID or 0, and an access method. */
#define IN_SCHEMA(table, x)                                                    \
	table " WHERE " x "name = $1 AND $2 IN (0, " x "namespace)"
#define OF_METHOD(table, x)                                                    \
	IN_SCHEMA(table, x)                                                    \
	" AND (" x "method, $3) IN (SELECT oid, amname FROM pg_catalog.pg_am)"

static const struct {
	const char *noun;
	const char *built_in; /* the end of a query that finds one, or NULL */
} kinds[SQL_DEF_KINDS] = {
    [SQL_DEF_ACCESS_METHOD] = {"access method", "pg_am WHERE amname = $1"},
    [SQL_DEF_CONVERSION] = {"conversion", NULL},
    [SQL_DEF_LANGUAGE] = {"language", "pg_language WHERE lanname = $1"},
    [SQL_DEF_OPCLASS] = {"operator class", OF_METHOD("pg_opclass", "opc")},
    [SQL_DEF_OPFAMILY] = {"operator family", OF_METHOD("pg_opfamily", "opf")},
    [SQL_DEF_SERVER] = {"server", NULL},
    [SQL_DEF_TABLESPACE] = {"tablespace", "pg_tablespace WHERE spcname = $1"},
    [SQL_DEF_TS_PARSER] = {"text search parser",
	IN_SCHEMA("pg_ts_parser", "prs")},
    [SQL_DEF_TS_TEMPLATE] = {"text search template",
	IN_SCHEMA("pg_ts_template", "tmpl")},
    [SQL_DEF_USER_MAPPING] = {"server", NULL},
    [SQL_DEF_WRAPPER] = {"foreign-data wrapper", NULL},
};

static struct err *
find_built_in(struct gw_portal *p, const char *from,
    const struct sql_define_object *name, bool *found)
{
	static const uint32_t types[] = {EX_NAME, EX_OID, EX_NAME};
	struct arena *a = p->arena;
	struct sql_env *env =
	    sql_stored_env(a, &p->env, &(struct cl_stored_sql){0});
	const struct val params[] = {val_str(EX_NAME, str_c(name->name.name)),
	    val_int(EX_OID, sql_schema_id(env->catalog, env->database,
				str_c(name->name.schema))),
	    val_str(EX_NAME, str_c(name->word ? name->word : ""))};
	struct sql_prepared *query;
	struct sql_cursor *cursor;
	struct sql_stmt *stmt;
	struct val *row;
	struct err *e;
	size_t n;

	TRY(sql_parse(a,
	    str_c(arena_printf(a, "SELECT 1 FROM pg_catalog.%s", from)), &stmt,
	    &n));
	TRY(sql_prepare(a, env, stmt, types, 3, &query));
	TRY(sql_open(a, &p->env, query, params, 3,
	    gw_stmt_source(&p->stmt, a, &p->env), &cursor));
	e = sql_next(cursor, arena_new(a, "row"), &row);
	*found = !e && row;
	sql_close(cursor);
	return e;
}

static struct err *
find_named(struct gw_portal *p, enum sql_define_kind kind,
    const struct sql_define_object *n)
{
	const char *what = arena_printf(p->arena, "%s \"%s\"", kinds[kind].noun,
	    gw_written_name(p->arena, &n->name));
	bool built_in = false;

	if (kinds[kind].built_in)
		TRY(find_built_in(p, kinds[kind].built_in, n, &built_in));
	if (built_in)
		return gw_define_built_in(p, what);
	return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT, "%s does not exist%s",
	    what,
	    n->word
		? arena_printf(p->arena, " for access method \"%s\"", n->word)
		: "");
}

static struct err *
find_rule(struct gw_portal *p, const struct sql_define_object *n)
{
	const char *table = gw_written_name(p->arena, &n->name);
	const struct cl_object *o;

	TRY(sql_find_command_relation(
	    p->arena, &p->env, &n->name, p->st->stmt->u.define->if_exists, &o));
	if (strcmp(n->word, "_RETURN") == 0 &&
	    (o->kind == CL_VIEW || (o->kind == CL_TABLE && o->u.table.query)))
		return ERR(p->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop rule _RETURN on %s %s because %s %s requires "
		    "it",
		    cl_object_noun(o), table, cl_object_noun(o), table);
	return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
	    "rule \"%s\" for relation \"%s\" does not exist", n->word, table);
}

static struct err *
find(struct gw_portal *p, const struct sql_define_object *n,
    const struct cl_object **out)
{
	enum sql_define_kind kind = p->st->stmt->u.define->kind;
	struct arena *a = p->arena;
	uint32_t types[2];

	switch (kind) {
	case SQL_DEF_RULE:
		return find_rule(p, n);
	case SQL_DEF_FOREIGN_TABLE:
		if (!sql_find_command_relation(a, &p->env, &n->name,
			p->st->stmt->u.define->if_exists, out))
			return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
			    "\"%s\" is not a foreign table", n->name.name);
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "foreign table \"%s\" does not exist", n->name.name);
	case SQL_DEF_TRANSFORM:
		TRY(gw_define_types(p, n, types));
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "transform for type %s language \"%s\" does not exist",
		    gw_define_missing_type(p, n->types[0], types[0]),
		    n->name.name);
	default:
		return find_named(p, kind, n);
	}
}

const struct gw_definable gw_absent_kinds = {.find = find};
