/* information_schema: schemas, tables and views. */
#include "cluster/definition.h"
#include "gateway/system/acl.h"
#include "gateway/system/information_schema/standard.h"
#include "sql/rewrite/target.h"

/* The changes that it takes without triggers, as CL_TRIGGER_ bits. */
static uint32_t
events_of(struct gw_fill *f, const struct gw_class *c)
{
	return c->object ? sql_updatable_events(
			       f->scratch, f->env, c->object, 0, false)
			 : 0;
}

static struct err *
emit_table(struct gw_fill *f, const struct gw_class *c)
{
	GW_SET_NAME(f, "table", c->schema, c->name);
	gw_set_text(f, "table_type",
	    c->schema == CL_SCHEMA_TEMP ? "LOCAL TEMPORARY"
	    : c->kind == 'v'            ? "VIEW"
					: "BASE TABLE");
	if (gw_wants(f, "is_insertable_into"))
		gw_set_yes(f, "is_insertable_into",
		    events_of(f, c) & CL_TRIGGER_INSERT);
	gw_set_yes(f, "is_typed", false);
	return gw_emit(f);
}

static struct err *
fill_tables(struct gw_fill *f)
{
	return gw_each_usable_relation(f, "rv", "table_name", emit_table);
}

static struct err *
emit_view(struct gw_fill *f, const struct gw_class *c)
{
	struct sql_print p = {f->scratch, f->env, false};
	const struct cl_view *v = c->object ? &c->object->u.view : NULL;
	struct str query, option = v ? sql_view_check_option(v) : STR_NONE;
	uint32_t events = 0;

	GW_SET_NAME(f, "table", c->schema, c->name);
	if (c->object && gw_wants(f, "view_definition") &&
	    gw_acts_for(f->env, c->owner)) {
		TRY(sql_print_view(&p, &c->object->u.view, &query));
		gw_set_str(f, "view_definition", query);
	}
	gw_set_text(f, "check_option",
	    !option.len                    ? "NONE"
	    : str_eq(option, STR("local")) ? "LOCAL"
					   : "CASCADED");
	if (gw_wants(f, "is_updatable") || gw_wants(f, "is_insertable_into"))
		events = events_of(f, c);
	gw_set_yes(f, "is_updatable", sql_is_updatable(events));
	gw_set_yes(f, "is_insertable_into", events & CL_TRIGGER_INSERT);
	events = v ? sql_instead_events(f->catalog, v) : 0;
	gw_set_yes(f, "is_trigger_updatable", events & CL_TRIGGER_UPDATE);
	gw_set_yes(f, "is_trigger_deletable", events & CL_TRIGGER_DELETE);
	gw_set_yes(f, "is_trigger_insertable_into", events & CL_TRIGGER_INSERT);
	return gw_emit(f);
}

static struct err *
fill_views(struct gw_fill *f)
{
	return gw_each_usable_relation(f, "v", "table_name", emit_view);
}

/* ---- what views read ---- */

/* Names the view and a relation that it reads. The result has no kind unless
 * that is a table or view of the session's role. */
static struct gw_class
set_usage(struct gw_fill *f, const struct gw_class *view, uint32_t id)
{
	const struct cl_object *o = cl_relation_by_id(f->catalog, id);
	struct gw_class c = {0};

	if (o && (o->kind == CL_TABLE || o->kind == CL_VIEW))
		c = gw_class_of_object(f->env, o);
	if (!c.kind || !gw_acts_for(f->env, c.owner))
		return (struct gw_class){0};
	GW_SET_NAME(f, "view", view->schema, view->name);
	GW_SET_NAME(f, "table", c.schema, c.name);
	return c;
}

static struct err *
emit_view_tables(struct gw_fill *f, const struct gw_class *c)
{
	const struct cl_stored_sql *sql =
	    c->object ? &c->object->u.view.definition : NULL;

	for (uint32_t i = 0; sql && i < sql->n_references; i++) {
		const struct cl_reference *r = &sql->references[i];
		uint32_t first = 0;

		while (sql->references[first].id != r->id)
			first++;
		if (first == i && r->kind != CL_TYPE &&
		    r->kind != CL_CONSTANT && set_usage(f, c, r->id).kind)
			TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_view_tables(struct gw_fill *f)
{
	return gw_each_relation(f, "v", "view_name", emit_view_tables);
}

static struct err *
emit_view_columns(struct gw_fill *f, const struct gw_class *c)
{
	struct sql_print p = {f->arena, f->env, false};
	struct sql_column_use *uses = NULL;
	uint32_t n = 0;

	if (c->object)
		TRY(sql_view_usage(&p, &c->object->u.view, &uses, &n));
	for (uint32_t i = 0; i < n; i++) {
		struct gw_class used = set_usage(f, c, uses[i].relation);
		const struct cl_column *column =
		    used.table ? cl_table_column_id(used.table, uses[i].column)
			       : gw_class_column(&used, uses[i].column);

		if (!column)
			continue;
		gw_set_str(f, "column_name", column->name);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_view_columns(struct gw_fill *f)
{
	return gw_each_relation(f, "v", "view_name", emit_view_columns);
}

static const struct gw_relation relations[] = {
    {.oid = 13425,
	.schema = INFORMATION,
	.name = "tables",
	.columns = TABLE_KEY
	"table_type varchar, self_referencing_column_name name, "
	"reference_generation varchar, " NAMED(
	    "user_defined_type") "is_insertable_into varchar, is_typed "
				 "varchar, commit_action "
				 "varchar",
	.fill = fill_tables},
    {.oid = 13483,
	.schema = INFORMATION,
	.name = "views",
	.columns = TABLE_KEY
	"view_definition varchar, check_option varchar, is_updatable "
	"varchar, is_insertable_into varchar, is_trigger_updatable "
	"varchar, is_trigger_deletable varchar, "
	"is_trigger_insertable_into varchar",
	.fill = fill_views},
    {.oid = 13478,
	.schema = INFORMATION,
	.name = "view_table_usage",
	.columns =
	    "view_catalog name, view_schema name@, view_name name*, " NAMED(
		"table"),
	.fill = fill_view_tables},
    {.oid = 13468,
	.schema = INFORMATION,
	.name = "view_column_usage",
	.columns =
	    "view_catalog name, view_schema name@, view_name name*, " NAMED(
		"table") "column_name name",
	.fill = fill_view_columns},
    {.oid = 13382,
	.schema = INFORMATION,
	.name = "schemata",
	.columns =
	    "catalog_name name, schema_name name, schema_owner name, " NAMED(
		"default_character_set") "sql_path varchar",
	.query = "SELECT current_database() AS catalog_name, nspname AS "
		 "schema_name, pg_get_userbyid(nspowner) AS schema_owner FROM "
		 "pg_namespace WHERE pg_has_role(nspowner, 'USAGE') OR "
		 "has_schema_privilege(oid, 'CREATE, USAGE')"},
};
GW_RELATIONS(standard_tables);
