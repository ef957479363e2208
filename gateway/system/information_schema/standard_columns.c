/* information_schema: columns, attributes, domains and their types. */
#include "cluster/catalog_link.h"
#include "expr/text/collation.h"
#include "gateway/schema/not_null.h"
#include "gateway/system/acl.h"
#include "gateway/system/information_schema/standard.h"
#include "gateway/system/information_schema/standard_types.h"
#include "sql/bind/extension.h"
#include "sql/bind/standard_domain.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/target.h"

/* ---- types ---- */

static const char *const facets[GW_FACETS] = {"character_maximum_length",
    "character_octet_length", "numeric_precision", "numeric_precision_radix",
    "numeric_scale", "datetime_precision"};

static uint32_t
declared_type(const struct cl_column *c)
{
	return c->domain               ? c->domain
	       : c->type == EX_UNKNOWN ? EX_TEXT
				       : c->type;
}

/* The name that pg_type has for a type. */
static struct str
type_name(struct gw_fill *f, uint32_t type, uint32_t *schema)
{
	const struct cl_object *o = sql_type_object(f->catalog, type);
	struct str name;

	*schema = sql_base_type_schema(f->env, type);
	if (!o || !cl_object_name(o, schema, &name))
		return str_c(ex_type(type) ? ex_type(type)->name : "unknown");
	if (ex_type_kind(type) == EX_KIND_MULTIRANGE)
		name = o->u.type.multirange;
	return type & EX_USER_ARRAY
		   ? str_c(arena_printf(f->scratch, "_%.*s", STR_FMT(name)))
		   : name;
}

static bool
is_array(uint32_t type)
{
	return ex_type_kind(type) == EX_KIND_BUILTIN ? ex_type_elem(type) != 0
						     : type & EX_USER_ARRAY;
}

/* Sets data_type and the columns that refine it. `udt` are the three columns
 * that name the type. */
static void
set_type(struct gw_fill *f, const char *const udt[3], uint32_t type,
    int32_t typmod, uint32_t collation)
{
	uint32_t schema;
	struct str name = type_name(f, type, &schema);

	gw_set_text(f, "data_type",
	    is_array(type) ? "ARRAY"
	    : schema == SQL_SCHEMA_CATALOG
		? ex_type_format(f->scratch, type, -1)
		: "USER-DEFINED");
	for (enum gw_facet i = 0; i < GW_FACETS; i++)
		if (gw_type_facet(i, type, typmod) >= 0)
			gw_set_int(
			    f, facets[i], gw_type_facet(i, type, typmod));
	gw_set_text(
	    f, "interval_type", gw_interval_fields(f->scratch, type, typmod));
	if (collation) {
		struct cl_collation c =
		    sql_collation(f->scratch, f->catalog, collation);

		GW_SET_NAME(f, "collation", c.schema, c.name);
	}
	gw_set_name(f, udt, schema, name);
}

static const char *const udt_columns[] = {
    "udt_catalog", "udt_schema", "udt_name"};

static struct err *
set_default(struct gw_fill *f, const char *column, const struct cl_table *t,
    const struct cl_column *c)
{
	struct sql_print p = {f->scratch, f->env, false};
	struct str text = STR_NONE;

	if (gw_wants(f, column))
		TRY(sql_print_default(&p, t, c, &text));
	if (text.len)
		gw_set_str(f, column, text);
	return NULL;
}

/* ---- the columns of a relation ---- */

typedef struct err *column_fn(struct gw_fill *f, const struct gw_class *c,
    const struct cl_column *column, uint32_t attnum);

/* Whether the role owns the relation or has a privilege on the column. */
static bool
is_usable(
    struct gw_fill *f, const struct gw_class *c, const struct cl_column *column)
{
	struct cl_securable s;

	if (c->kind == 'c' || gw_acts_for(f->env, c->owner))
		return true;
	s = gw_class_securable(f->scratch, f->env, c);
	return (cl_securable_rights(&s, f->env->role) |
		   cl_column_rights(&s, column, f->env->role)) &
	       cl_acl_privileges(CL_ACL_COLUMN);
}

static struct err *
each_column(struct gw_fill *f, const struct gw_class *c, column_fn *fn)
{
	const struct gw_system *s = c->system;
	const struct cl_column *columns = NULL;
	uint32_t n = 0, attnum = 0;

	for (uint32_t i = 0; s && i < s->table.n_columns; i++) {
		struct cl_column column = {
		    .name = str_c(s->table.columns[i].name),
		    .type = s->table.columns[i].type,
		    .typmod = -1,
		    .flags = i < 64 && s->not_null >> i & 1 && c->kind == 'r'
				 ? CL_COL_NOT_NULL
				 : 0};

		TRY(fn(f, c, &column, i + 1));
	}
	if (c->table) {
		columns = c->table->columns;
		n = c->table->n_columns;
	} else if (c->object && c->kind == 'v') {
		columns = c->object->u.view.columns;
		n = c->object->u.view.n_columns;
	} else if (c->object) {
		columns = c->object->u.type.fields;
		n = c->object->u.type.n_fields;
	}
	for (uint32_t i = 0; i < n; i++) {
		if (columns[i].flags & (CL_COL_HIDDEN | CL_COL_DROPPED) ||
		    !is_usable(f, c, &columns[i]))
			continue;
		attnum =
		    c->table ? cl_column_attnum(c->table, &columns[i]) : i + 1;
		TRY(fn(f, c, &columns[i], attnum));
	}
	return NULL;
}

/* ---- columns ---- */

static void
set_identity(
    struct gw_fill *f, const struct cl_table *t, const struct cl_column *column)
{
	uint32_t identity = sql_shown_identity(f->scratch, f->env, t, column);
	const struct cl_object *o = NULL;
	size_t at = 0;

	gw_set_yes(f, "is_identity", identity);
	while (identity &&
	       (o = cl_linked(f->catalog, CL_LINK_SEQUENCES, t->id, &at)))
		if (o->u.sequence.identity &&
		    o->u.sequence.column == column->id)
			break;
	if (identity)
		gw_set_text(f, "identity_generation",
		    identity & CL_COL_ALWAYS ? "ALWAYS" : "BY DEFAULT");
	if (o) {
		gw_set_digits(f, "identity_start", o->u.sequence.start);
		gw_set_digits(f, "identity_increment", o->u.sequence.increment);
		gw_set_digits(f, "identity_maximum", o->u.sequence.max);
		gw_set_digits(f, "identity_minimum", o->u.sequence.min);
	}
	gw_set_yes(f, "identity_cycle", o && o->u.sequence.cycle);
}

static struct err *
emit_column(struct gw_fill *f, const struct gw_class *c,
    const struct cl_column *column, uint32_t attnum)
{
	const struct cl_object *o =
	    column->domain & EX_USER_ARRAY
		? NULL
		: sql_type_object(f->catalog, column->domain);
	const struct cl_column *base = o ? &o->u.type.base : column;

	GW_SET_NAME(f, "table", c->schema, c->name);
	gw_set_str(f, "column_name", column->name);
	gw_set_int(f, "ordinal_position", attnum);
	if (gw_has_default(column))
		TRY(set_default(f,
		    column->generated ? "generation_expression"
				      : "column_default",
		    c->table, column));
	gw_set_yes(f, "is_nullable",
	    !((column->flags | base->flags) & CL_COL_NOT_NULL) &&
		!(f->env->postgres >= 18 && c->table &&
		    gw_has_not_null(f->scratch, c->table, column)));
	set_type(f, udt_columns, declared_type(base), base->typmod,
	    column->collation);
	if (o)
		GW_SET_NAME(f, "domain", o->u.type.schema, o->u.type.name);
	gw_set_digits(f, "dtd_identifier", attnum);
	gw_set_yes(f, "is_self_referencing", false);
	set_identity(f, c->table, column);
	gw_set_text(f, "is_generated", column->generated ? "ALWAYS" : "NEVER");
	if (gw_wants(f, "is_updatable"))
		gw_set_yes(f, "is_updatable",
		    c->object &&
			sql_is_updatable(sql_updatable_events(
			    f->scratch, f->env, c->object, attnum, false)));
	return gw_emit(f);
}

static struct err *
emit_columns(struct gw_fill *f, const struct gw_class *c)
{
	return each_column(f, c, emit_column);
}

static struct err *
fill_columns(struct gw_fill *f)
{
	return gw_each_usable_relation(f, "rv", "table_name", emit_columns);
}

/* The columns that each generated column reads. */
static struct err *
emit_dependencies(struct gw_fill *f, const struct gw_class *c)
{
	const struct cl_table *t = c->table;

	for (uint32_t i = 0; t && i < t->n_columns; i++) {
		const struct cl_column *column = &t->columns[i];
		struct sql_print p = {f->arena, f->env, false};
		struct sql_column_use *uses = NULL;
		uint32_t n = 0;

		if (column->generated && !(column->flags & CL_COL_DROPPED))
			TRY(sql_expression_usage(
			    &p, t, column->generated, &uses, &n));
		for (uint32_t k = 0; k < n; k++) {
			GW_SET_NAME(f, "table", c->schema, c->name);
			gw_set_str(f, "column_name",
			    cl_table_column_id(t, uses[k].column)->name);
			gw_set_str(f, "dependent_column", column->name);
			TRY(gw_emit(f));
		}
	}
	return NULL;
}

static struct err *
fill_dependencies(struct gw_fill *f)
{
	return gw_each_table_with(f, 0, "table_name", emit_dependencies);
}

/* ---- attributes and domains ---- */

static struct err *
emit_attribute(struct gw_fill *f, const struct gw_class *c,
    const struct cl_column *column, uint32_t attnum)
{
	static const char *const udt[] = {"attribute_udt_catalog",
	    "attribute_udt_schema", "attribute_udt_name"};

	GW_SET_NAME(f, "udt", c->schema, c->name);
	gw_set_str(f, "attribute_name", column->name);
	gw_set_int(f, "ordinal_position", attnum);
	gw_set_yes(f, "is_nullable", true);
	set_type(
	    f, udt, declared_type(column), column->typmod, column->collation);
	gw_set_digits(f, "dtd_identifier", attnum);
	gw_set_yes(f, "is_derived_reference_attribute", false);
	return gw_emit(f);
}

static struct err *
emit_attributes(struct gw_fill *f, const struct gw_class *c)
{
	return each_column(f, c, emit_attribute);
}

static struct err *
fill_attributes(struct gw_fill *f)
{
	return gw_each_relation(f, "c", NULL, emit_attributes);
}

static struct err *
emit_domain(struct gw_fill *f, uint32_t schema, struct str name,
    const struct cl_column *base)
{
	GW_SET_NAME(f, "domain", schema, name);
	set_type(
	    f, udt_columns, declared_type(base), base->typmod, base->collation);
	TRY(set_default(f, "domain_default", NULL, base));
	gw_set_digits(f, "dtd_identifier", 1);
	return gw_emit(f);
}

static struct err *
emit_standard_domain(struct gw_fill *f, struct str name, struct cl_column base)
{
	if (ex_type_is_collatable(base.type))
		(void)ex_collation_find(STR("C"), &base.collation);
	return emit_domain(f, SQL_SCHEMA_INFORMATION, name, &base);
}

static struct err *
fill_domains(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = gw_each_domain(f, &at));)
		TRY(emit_domain(
		    f, o->u.type.schema, o->u.type.name, &o->u.type.base));
	for (size_t i = 0; (o = sql_standard_domain_at(i)); i++)
		TRY(emit_standard_domain(f, o->u.type.name, o->u.type.base));
	/* These two stand for their base types, and so have no object. */
	TRY(emit_standard_domain(f, STR("character_data"),
	    (struct cl_column){.type = EX_VARCHAR, .typmod = -1}));
	return emit_standard_domain(f, STR("sql_identifier"),
	    (struct cl_column){.type = EX_NAME, .typmod = -1});
}

/* ---- the elements of arrays ---- */

static struct err *
emit_element(struct gw_fill *f, const struct gw_class *c,
    const struct cl_column *column, uint32_t attnum)
{
	uint32_t type = declared_type(column);

	if (!is_array(type))
		return NULL;
	GW_SET_NAME(f, "object", c->schema, c->name);
	gw_set_text(f, "object_type",
	    !c->kind         ? "DOMAIN"
	    : c->kind == 'c' ? "USER-DEFINED TYPE"
			     : "TABLE");
	gw_set_digits(f, "collection_type_identifier", attnum);
	set_type(f, udt_columns,
	    ex_type_kind(type) ? type & ~EX_USER_ARRAY : ex_type_elem(type), -1,
	    column->collation);
	/* The standard's facets describe the array here, not its elements. */
	for (size_t i = 0; i < GW_FACETS; i++)
		gw_set(f, facets[i], val_null(EX_INT4));
	gw_set_text(
	    f, "dtd_identifier", arena_printf(f->scratch, "a%u", attnum));
	return gw_emit(f);
}

static struct err *
emit_elements(struct gw_fill *f, const struct gw_class *c)
{
	return each_column(f, c, emit_element);
}

static struct err *
fill_element_types(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = gw_each_domain(f, &at));)
		TRY(emit_element(f,
		    &(struct gw_class){
			.schema = o->u.type.schema, .name = o->u.type.name},
		    &o->u.type.base, 1));
	return gw_each_usable_relation(f, "rvc", NULL, emit_elements);
}

static const struct gw_relation relations[] = {
    {.oid = 13295,
	.schema = INFORMATION,
	.name = "columns",
	.columns = TABLE_KEY
	"column_name name, ordinal_position int4, column_default "
	"varchar, is_nullable varchar, data_type varchar, " TYPE_LENGTHS
	    TYPE_NUMBERS NAMED("character_set") NAMED("collation")
		NAMED("domain") NAMED("udt") NAMED(
		    "scope") "maximum_cardinality int4, dtd_identifier name, "
			     "is_self_referencing varchar, is_identity "
			     "varchar, "
			     "identity_generation varchar, identity_start "
			     "varchar, "
			     "identity_increment varchar, identity_maximum "
			     "varchar, "
			     "identity_minimum varchar, identity_cycle "
			     "varchar, "
			     "is_generated varchar, generation_expression "
			     "varchar, "
			     "is_updatable varchar",
	.fill = fill_columns,
	.rows = 10000},
    {.oid = 13245,
	.schema = INFORMATION,
	.name = "attributes",
	.columns = NAMED(
	    "udt") "attribute_name name, ordinal_position int4, "
		   "attribute_default varchar, is_nullable varchar, data_type "
		   "varchar, " TYPE_LENGTHS NAMED("character_set") NAMED(
		       "collation") TYPE_NUMBERS NAMED("attribute_udt")
		       NAMED("scope") "maximum_cardinality int4, "
				      "dtd_identifier name, "
				      "is_derived_reference_attribute varchar",
	.fill = fill_attributes,
	.rows = 10},
    {.oid = 13320,
	.schema = INFORMATION,
	.name = "domains",
	.columns = IN_SCHEMA("domain") "data_type varchar, " TYPE_LENGTHS NAMED(
	    "character_set") NAMED("collation") TYPE_NUMBERS
	"domain_default varchar, " NAMED("udt")
	    NAMED("scope") "maximum_cardinality int4, dtd_identifier name",
	.fill = fill_domains,
	.rows = 10},
    {.oid = 13493,
	.schema = INFORMATION,
	.name = "element_types",
	.columns = NAMED(
	    "object") "object_type varchar, collection_type_identifier name, "
		      "data_type varchar, " TYPE_LENGTHS NAMED("character_set")
			  NAMED("collation") TYPE_NUMBERS
	"domain_default varchar, " NAMED("udt")
	    NAMED("scope") "maximum_cardinality int4, dtd_identifier name",
	.fill = fill_element_types},
    {.oid = 13275,
	.schema = INFORMATION,
	.name = "column_column_usage",
	.columns = TABLE_KEY "column_name name, dependent_column name",
	.fill = fill_dependencies,
	.rows = 10},
    {.oid = 13290,
	.schema = INFORMATION,
	.name = "column_udt_usage",
	.columns = NAMED("udt") NAMED("table") "column_name name",
	.query = "SELECT udt_catalog, udt_schema, udt_name, table_catalog, "
		 "table_schema, table_name, column_name FROM "
		 "information_schema.columns"},
    {.oid = 13280,
	.schema = INFORMATION,
	.name = "column_domain_usage",
	.columns = NAMED("domain") NAMED("table") "column_name name",
	.query = "SELECT domain_catalog, domain_schema, domain_name, "
		 "table_catalog, table_schema, table_name, column_name FROM "
		 "information_schema.columns WHERE domain_name IS NOT NULL"},
    {.oid = 13315,
	.schema = INFORMATION,
	.name = "domain_udt_usage",
	.columns = NAMED("udt") NAMED("domain"),
	.query = "SELECT udt_catalog, udt_schema, udt_name, domain_catalog, "
		 "domain_schema, domain_name FROM information_schema.domains"},
    {.oid = 13463,
	.schema = INFORMATION,
	.name = "user_defined_types",
	.columns = NAMED(
	    "user_defined_type") "user_defined_type_category varchar, "
				 "is_instantiable varchar,"
				 " is_final varchar, ordering_form varchar, "
				 "ordering_category "
				 "varchar, " NAMED(
				     "ordering_routine") "reference_type "
							 "varchar, data_type "
							 "varchar,"
							 " " TYPE_LENGTHS NAMED(
							     "character_"
							     "set")
							     NAMED("collation")
								 TYPE_NUMBERS
	"source_dtd_identifier name, ref_dtd_identifier name",
	.query = "SELECT current_database() AS user_defined_type_catalog, "
		 "nspname AS user_defined_type_schema, relname AS "
		 "user_defined_type_name, 'STRUCTURED' AS "
		 "user_defined_type_category, 'YES' AS is_instantiable FROM "
		 "pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE "
		 "relkind = 'c'"},
    {.oid = 13488,
	.schema = INFORMATION,
	.name = "data_type_privileges",
	.columns = NAMED("object") "object_type varchar, dtd_identifier name",
	.query = "SELECT table_catalog AS object_catalog, table_schema AS "
		 "object_schema, table_name AS object_name, 'TABLE' AS "
		 "object_type, dtd_identifier FROM information_schema.columns "
		 "UNION ALL SELECT domain_catalog, domain_schema, domain_name,"
		 " 'DOMAIN', dtd_identifier FROM information_schema.domains "
		 "UNION ALL SELECT udt_catalog, udt_schema, udt_name, "
		 "'USER-DEFINED TYPE', dtd_identifier FROM "
		 "information_schema.attributes"},
};
GW_RELATIONS(standard_columns);
