#include "gateway/commands/create.h"

#include "cluster/catalog_kind.h"
#include "expr/text/collation.h"
#include "gateway/routine/as_owner.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/session/identity.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/access.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/bind/system.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"

#define CLEANUP_US 5000000u

static struct err *
named_schema(
    struct gw_portal *p, const struct sql_name *n, const struct cl_object **out)
{
	const struct cl_catalog *c = p->env.catalog;
	uint32_t id = p->env.n_path ? p->env.path[0] : 0;

	if (n->catalog && !str_eq(gw_session_info(p->session).database_name,
			      str_c(n->catalog)))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cross-database references are not implemented: "
		    "\"%s.%s.%s\"",
		    n->catalog, n->schema, n->name);
	if (n->schema)
		id = sql_schema_id(c, p->env.database, str_c(n->schema));
	if (sql_schema_is_system(id))
		return err_detail(ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				      "permission denied to create \"%.*s.%s\"",
				      STR_FMT(sql_schema_name(c, id)), n->name),
		    "System catalog modifications are currently disallowed.");
	*out = cl_find(c, CL_SCHEMA, id);
	if (*out)
		return NULL;
	if (n->schema)
		return ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%s\" does not exist", n->schema);
	return ERR(p->arena, ERRCODE_INVALID_SCHEMA_NAME,
	    "no schema has been selected to create in");
}

struct err *
gw_creation_schema(struct gw_portal *p, const struct sql_name *n,
    bool temporary, uint32_t *schema)
{
	struct gw_session *s = p->session;
	const struct cl_object *o = NULL;

	*schema = 0;
	if (n->schema ? strcmp(n->schema, "pg_temp") == 0 ||
			    strcmp(n->schema, SQL_TEMP_SCHEMA_NAME) == 0
		      : temporary || gw_identity_path_is_temp(s)) {
		TRY(gw_restricted_refuse(p, "create temporary table"));
		TRY(gw_may_create_temp(&p->stmt, p->arena, p->env.database));
		gw_temp_open_schema(p->stmt.temp, p->env.database);
		*schema = CL_SCHEMA_TEMP;
		return NULL;
	}
	TRY(named_schema(p, n, &o));
	ASSERT(o);
	if (temporary)
		return ERR(p->arena, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot create temporary relation in non-temporary schema");
	*schema = o->id;
	return gw_may(&p->stmt, p->arena, CL_SCHEMA, o->id, CL_CREATE);
}

struct err *
gw_move_to_schema(
    struct gw_portal *p, const struct cl_object *o, const char *to)
{
	struct sql_name name = {
	    .schema = to, .name = arena_cstr(p->arena, cl_object_label(o))};
	uint32_t schema;

	TRY(gw_creation_schema(p, &name, false, &schema));
	if (cl_id_is_temp(o->id) || cl_id_is_temp(schema))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot move objects into or out of temporary schemas");
	return gw_ddl_set_schema(&p->stmt, p->arena, &p->env, o, schema);
}

struct err *
gw_temp_has_no_placement(struct arena *a)
{
	return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
	    "temporary tables are not stored on nodes and have no placement");
}

struct err *
gw_check_columns(struct arena *a, const struct cl_column *columns, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		for (uint32_t k = 0; k < i; k++)
			if (str_eq(columns[k].name, columns[i].name))
				return ERR(a, ERRCODE_DUPLICATE_COLUMN,
				    "column \"%.*s\" specified more than once",
				    STR_FMT(columns[i].name));
	for (uint32_t i = 0; i < n; i++)
		TRY(gw_check_column_type(
		    a, arena_cstr(a, columns[i].name), columns[i].type));
	return NULL;
}

const char *
gw_kind_plural(enum cl_kind kind)
{
	if (kind == CL_VIEW)
		return "views";
	return kind == CL_INDEX ? "indexes" : "sequences";
}

struct err *
gw_may_use_types(
    struct gw_portal *p, const struct cl_column *columns, uint32_t n)
{
	for (const struct cl_column *c = columns; c < columns + n; c++) {
		const struct cl_object *o = sql_type_object(
		    p->env.catalog, c->domain ? c->domain : c->type);

		if (o && o->kind == CL_TYPE &&
		    !sql_builtin_type_object(sql_type_oid(o)))
			TRY(gw_may(
			    &p->stmt, p->arena, CL_TYPE, o->id, CL_USAGE));
	}
	return NULL;
}

struct err *
gw_declare_column(
    struct gw_portal *p, const struct sql_typename *t, struct cl_column *column)
{
	const struct cl_object *domain;
	struct sql_declared declared;

	TRY(sql_type_find(p->arena, &p->env, t, &declared));
	column->type = declared.type;
	column->typmod = declared.typmod;
	column->domain = declared.domain;
	domain = sql_type_object(p->env.catalog, declared.domain);
	column->collation = domain ? domain->u.type.base.collation : 0;
	column->default_collation =
	    domain && domain->u.type.base.default_collation;
	return gw_may_use_types(p, column, 1);
}

/* At feature level 2 a column cannot record that its collation is "C",
 * which orders as the default does. */
struct err *
gw_declare_collation(
    struct gw_portal *p, const struct sql_name *name, struct cl_column *column)
{
	TRY(sql_check_collation(
	    p->arena, &p->env, name, column->type, &column->collation));
	if (!name)
		return NULL;
	column->default_collation = !column->collation &&
				    sql_is_name_type(column->type) &&
				    sql_creates_exact_types(p->arena, &p->env);
	if (ex_collation_orders_bytes(column->collation) &&
	    !cl_has_level(p->env.catalog, CL_FEATURE_OPTIONAL_FIELDS))
		column->collation = EX_COLLATION_DEFAULT;
	return NULL;
}

void
gw_cleanup_begin(struct gw_portal *p, struct gw_cleanup *c)
{
	c->cancelled = fiber_cancelled(fiber_self());
	c->stmt = p->stmt;
	c->stmt.cancel = NULL;
	c->stmt.settle = NULL;
	gw_stmt_end_by(
	    &c->stmt, world_mono_us(p->stmt.worker->world) + CLEANUP_US);
	fiber_uncancel(fiber_self());
}

void
gw_cleanup_end(const struct gw_cleanup *c)
{
	if (c->cancelled)
		fiber_cancel(fiber_self());
}
