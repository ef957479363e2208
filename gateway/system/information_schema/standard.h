/* What the views of information_schema share. A view in SQL text names its
 * result columns, and those of the view that it leaves out are NULL. */
#ifndef GATEWAY_SYSTEM_INFORMATION_SCHEMA_STANDARD_H
#define GATEWAY_SYSTEM_INFORMATION_SCHEMA_STANDARD_H

#include "gateway/system/objects.h"

/* Parts of gw_relation. */
#define INFORMATION  "information_schema"
#define NAMED(x)     x "_catalog name, " x "_schema name, " x "_name name, "
#define TABLE_KEY    "table_catalog name, table_schema name@, table_name name*, "
#define IN_SCHEMA(x) x "_catalog name, " x "_schema name@, " x "_name name, "
#define TYPE_LENGTHS                                                           \
	"character_maximum_length int4, character_octet_length int4, "
#define TYPE_NUMBERS                                                           \
	"numeric_precision int4, numeric_precision_radix int4, "               \
	"numeric_scale int4, datetime_precision int4, interval_type varchar, " \
	"interval_precision int4, "

typedef struct err *gw_class_fn(struct gw_fill *f, const struct gw_class *c);
/* Calls fn for the relations whose relkind is in `kinds`: tables, views,
 * sequences or composite types. `key` is the key column that has their name, or
 * NULL. A view of constraints may have two other keys: constraint_name, and a
 * table_name and table_schema that are the referenced table's for a foreign
 * key. */
struct err *gw_each_relation(
    struct gw_fill *f, const char *kinds, const char *key, gw_class_fn *fn);
/* The same for those on which the session's role has a privilege. */
struct err *gw_each_usable_relation(
    struct gw_fill *f, const char *kinds, const char *key, gw_class_fn *fn);
/* The same for tables that the role owns, or has one of the privileges on. */
struct err *gw_each_table_with(
    struct gw_fill *f, uint32_t privileges, const char *key, gw_class_fn *fn);
/* The next domain of the database that the role may use; *at from 0. */
const struct cl_object *gw_each_domain(struct gw_fill *f, size_t *at);

/* Sets the three columns NAMED(prefix). */
#define GW_SET_NAME(f, prefix, schema, name)                                   \
	gw_set_name(f,                                                         \
	    (const char *const[]){                                             \
		prefix "_catalog", prefix "_schema", prefix "_name"},          \
	    schema, name)
void gw_set_name(struct gw_fill *f, const char *const columns[3],
    uint32_t schema, struct str name);
void gw_set_yes(struct gw_fill *f, const char *column, bool yes);
/* A number in a column of a string type. */
void gw_set_digits(struct gw_fill *f, const char *column, int64_t number);

#endif
