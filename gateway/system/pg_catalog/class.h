/* What the files of the base relations share: the things that have a row in
 * pg_class, and facts about types. */
#ifndef GATEWAY_SYSTEM_PG_CATALOG_CLASS_H
#define GATEWAY_SYSTEM_PG_CATALOG_CLASS_H

#include "cluster/oid.h"
#include "gateway/system/candidates.h"

/* The OIDs of relations of pg_catalog. */
enum {
	GW_PG_TYPE = 1247,
	GW_PG_PROC = 1255,
	GW_PG_CLASS = 1259,
	GW_PG_AUTHID = 1260,
	GW_PG_DATABASE = 1262,
	GW_PG_ATTRDEF = 2604,
	GW_PG_CAST = 2605,
	GW_PG_CONSTRAINT = 2606,
	GW_PG_LANGUAGE = 2612,
	GW_PG_NAMESPACE = 2615,
	GW_PG_OPERATOR = 2617,
	GW_PG_REWRITE = 2618,
	GW_PG_EXTENSION = 3079
};
#define GW_AM_HEAP           2u
#define GW_AM_BTREE          403u
#define GW_PLPGSQL_EXTENSION 13559u
#define GW_PLPGSQL_LANGUAGE  13563u

#define GW_FN_TABLE_IS_VISIBLE    2079u
#define GW_FN_TYPE_IS_VISIBLE     2080u
#define GW_FN_FUNCTION_IS_VISIBLE 2081u

/* ---- class.c ---- */

struct gw_pg_class {
	uint32_t oid, schema, owner;
	struct str name;
	char kind; /* relkind: r, v, S, i or c */
	/* One of these is set, except for a built-in extension's type. The
	 * object of the index of a table's own key is the table. */
	const struct cl_object *object;
	const struct gw_system *system;
	const struct cl_table *table; /* a table, or the table of an index */
	const struct cl_index
	    *index; /* NULL for the index of the table's key */
	/* Of a table, view or composite type; hidden ones included. */
	const struct cl_column *columns;
	uint32_t n_columns;
};

/* Whether the schema belongs to the current database. */
bool gw_schema_is_local(const struct sql_env *env, uint32_t schema);
/* False if the current database shows no relation with this OID. */
bool gw_class_by_oid(
    const struct sql_env *env, uint32_t oid, struct gw_pg_class *out);
/* The table with this id, if the current database shows it; else NULL. */
const struct cl_table *gw_shown_table(const struct sql_env *env, uint32_t id);
/* Visits the relation whose OID is in the key column, the candidates of a
 * lookup by relname, or else all relations. */
typedef struct err *gw_class_visit(
    struct gw_fill *f, const struct gw_pg_class *c);
struct err *gw_each_class(
    struct gw_fill *f, const char *key, gw_class_visit *visit);
/* Visits the relations among the candidates, and the indexes of their keys. */
struct err *gw_each_class_in(
    struct gw_fill *f, const struct gw_candidates *list, gw_class_visit *visit);
/* Visits the indexes of a table, that of its key first. */
struct err *gw_each_index_of(
    struct gw_fill *f, const struct gw_pg_class *table, gw_class_visit *visit);
/* The OID of the index that a foreign key refers to. */
uint32_t gw_referenced_index(
    const struct cl_catalog *c, const struct cl_foreign *k);

/* Whether the table with this id has an index besides its key; whether a
 * foreign key leads from or to it. */
bool gw_has_index(const struct cl_catalog *c, uint32_t table);
bool gw_has_foreign_key(const struct cl_catalog *c, uint32_t table);

/* The columns of an index, INCLUDE columns last. */
struct gw_index_column {
	const struct cl_column *column; /* NULL: an expression */
	const struct cl_index_column
	    *key; /* NULL: INCLUDE, or the table's key */
	uint32_t type, attnum;
};
uint32_t gw_index_n_keys(const struct gw_pg_class *index);
uint32_t gw_index_n_columns(const struct gw_pg_class *index);
struct gw_index_column gw_index_column(
    const struct gw_pg_class *index, uint32_t i);

/* The attnum of the column with this id; 0 if there is none. */
uint32_t gw_attnum(const struct cl_table *t, uint32_t column);
/* Whether pg_attrdef has a row for the column. */
bool gw_has_default(const struct cl_column *c);
/* Sets a column of type text[] to a list of cluster/options.h, if it has
 * entries. */
void gw_set_options(struct gw_fill *f, const char *column, struct str list);
/* Sets a column of type pg_node_tree to a handle that pg_get_expr resolves. */
void gw_set_tree(struct gw_fill *f, const char *column, const char *kind,
    uint32_t id, uint32_t part);
const char *gw_tree_handle(
    struct arena *a, const char *kind, uint32_t id, uint32_t part);

/* ---- pg_attribute.c ---- */

/* Whether the relation has a column of this name, other than a system column.
 */
bool gw_has_attribute(const struct gw_pg_class *c, struct str name);

/* ---- pg_constraint.c ---- */

/* Lists, in `a`, the attnums of the columns that a check or generation
 * expression of t reads. Returns their number; 0 if it cannot be bound. */
uint32_t gw_used_columns(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *sql,
    uint32_t **attnums);

/* ---- pg_proc.c ---- */

/* NULL if no language has the OID. */
const char *gw_language_name(uint32_t oid);

/* ---- type_io.c ---- */

#define GW_FN_DOMAIN_IN   2597u
#define GW_FN_DOMAIN_RECV 2598u

#define GW_FN_ARRAY_SUBSCRIPTS 6179u
#define GW_FN_RAW_SUBSCRIPTS   6180u
#define GW_FN_JSONB_SUBSCRIPTS 6098u

struct gw_type_form {
	uint32_t input, output, receive, send; /* OIDs in pg_proc, or 0 */
	char align, storage;
	int16_t length;
	bool by_value;
};
/* How PostgreSQL describes the values of a type, which is not a domain. */
struct gw_type_form gw_type_form(uint32_t type);
/* The OID of the collation of a column that names this one; 0 if its type is
 * not collatable. */
uint32_t gw_collation_oid(uint32_t type, uint32_t collation);

/* ---- pg_rewrite.c ---- */

struct sql_print;
/* Prints the rule with this id, or only its condition, if there is one. */
struct err *gw_rule_text(const struct sql_print *p, uint32_t id,
    bool only_condition, struct str *out);

/* ---- pg_policy.c ---- */

/* Prints the USING or WITH CHECK condition of a policy, if there is one. */
struct sql_print;
struct err *gw_policy_expr(
    const struct sql_print *p, uint32_t id, bool with_check, struct str *out);

/* ---- publications.c ---- */

/* Prints the row filter of a publication's entry, if there is one. */
struct err *gw_publication_expr(
    const struct sql_print *p, uint32_t id, struct str *out);

#endif
