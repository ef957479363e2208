/* The schemas that every database has without an entry in the catalog, and the
 * OIDs of objects that have no id of their own.
 *
 * Objects of different relations of pg_catalog have different OIDs too, because
 * programs join by OID alone. Each one is computed from numbers that a restart,
 * a rename, TRUNCATE and a rewrite preserve:
 *
 *   pg_class       table, view, sequence, index   cl_object_oid()
 *                  composite type                 the type's id
 *                  index of a primary key         sql_pkey_oid(table)
 *   pg_constraint  primary key, unique, exclusion sql_key_oid(index)
 *                  foreign key                    its id
 *                  CHECK                          sql_part_oid(owner, number)
 *   pg_attrdef     default                        sql_default_oid(table,
 * attnum) pg_enum        label                          sql_part_oid(type id,
 * number) pg_rewrite     rule of a view                 sql_rule_oid(view)
 *   pg_type        row, array and user types      sql_type_oid(), user_type.h
 *
 * All are below 2^31, because some drivers read OIDs as signed integers. */
#ifndef SQL_BIND_SYSTEM_H
#define SQL_BIND_SYSTEM_H

#include "sql/sql.h"

/* ---- schemas ---- */

#define SQL_SCHEMA_CATALOG     11u
#define SQL_SCHEMA_TOAST       99u
#define SQL_SCHEMA_INFORMATION 13207u
/* What pg_namespace calls CL_SCHEMA_TEMP; "pg_temp" means it too. */
#define SQL_TEMP_SCHEMA_NAME "pg_temp_1"

bool sql_schema_is_system(uint32_t id);
/* The id of a schema of this database, system schemas included; 0: none. */
uint32_t sql_schema_id(
    const struct cl_catalog *c, uint32_t database, struct str name);
/* 0A000 if a name of three parts begins with another database. */
struct err *sql_check_database(
    struct arena *a, const struct sql_env *env, const struct sql_name *n);
/* The name that pg_namespace shows; empty if there is no such schema. */
struct str sql_schema_name(const struct cl_catalog *c, uint32_t id);

/* The schemas in which a name is looked up, in order. */
struct sql_schemas {
	uint32_t n, n_first, first[2];
	const uint32_t *rest;
};
/* The schema that `qualifier` names, if there is one. For NULL, the search path
 * with the schemas that it implies: pg_temp, if it exists, and pg_catalog come
 * first unless the path names them. */
struct sql_schemas sql_schemas_for(
    const struct sql_env *env, const char *qualifier);

static inline uint32_t
sql_schema_at(const struct sql_schemas *s, uint32_t i)
{
	return i < s->n_first ? s->first[i] : s->rest[i - s->n_first];
}

/* As sql_find_relation. With IF EXISTS a qualifier is by default no database,
 * because PostgreSQL accepts such a command and skips it if the schema is
 * missing. */
struct err *sql_find_command_relation(struct arena *a,
    const struct sql_env *env, const struct sql_name *n, bool if_exists,
    const struct cl_object **out);
/* The OID of what a name means as a regclass: also a system relation, a
 * composite type or the index of a primary key. 42P01. */
struct err *sql_relation_oid(struct arena *a, const struct sql_env *env,
    const struct sql_name *name, uint32_t *oid);

/* ---- system columns ---- */

/* The one at index i has attnum -1 - i. */
#define SQL_SYSTEM_COLUMNS 6
extern const struct sql_virtual_column sql_system_columns[SQL_SYSTEM_COLUMNS];

/* Smaller transaction ids have special meanings in PostgreSQL. */
#define SQL_XID_FIRST 3u
/* The xmin of every catalog row. It grows with each change of the catalog. */
uint32_t sql_catalog_xid(const struct cl_catalog *c);

/* ---- OIDs ---- */

#define SQL_OID_PKEY 0x08000000u

/* Of the index of the key that orders a table's rows. */
static inline uint32_t
sql_pkey_oid(uint32_t table_oid)
{
	return SQL_OID_PKEY | table_oid;
}

/* The table's OID; 0 if `oid` is not that of a primary key. */
static inline uint32_t
sql_pkey_table(uint32_t oid)
{
	return oid / SQL_OID_PKEY == 1 ? oid - SQL_OID_PKEY : 0;
}

/* The OID of part `number` (from 1) of the table with this OID, or of the type
 * with this id. Two parts can have the same OID only if the ids of their owners
 * are more than 900,000 apart, and then with a probability of 1 in 10^9. */
uint32_t sql_part_oid(uint32_t owner, uint32_t number);
/* Lists the owners and numbers that sql_part_oid maps to `oid`, the likeliest
 * first; *at from 0. False after the last. */
bool sql_part_each(
    uint32_t oid, uint32_t *at, uint32_t *owner, uint32_t *number);
/* The OID of the constraint that the index with this OID enforces. */
uint32_t sql_key_oid(uint32_t index);
/* The inverse of sql_key_oid; 0 if there is no such table or index. */
uint32_t sql_key_index(const struct cl_catalog *c, uint32_t oid);
/* The OID of a column's NOT NULL, for which `check` may stand. */
uint32_t sql_not_null_oid(const struct cl_table *t,
    const struct cl_column *column, const struct cl_check *check);
/* The OID of the rule of a view or materialized view. */
uint32_t sql_rule_oid(uint32_t view);
/* A key constraint or rule is part 0 of its table, index or view. Returns the
 * OID of that relation, or 0. */
uint32_t sql_implied_by(uint32_t oid);
/* The OID of a column's default, and the attnum for its part number. */
uint32_t sql_default_oid(uint32_t table, uint32_t attnum);
uint32_t sql_default_attnum(uint32_t number);
/* The OID of the i-th CHECK constraint of a table or domain. */
uint32_t sql_check_oid(const struct cl_object *owner, uint32_t i);
/* The CHECK constraint with this OID, and its table or domain; NULL: none. */
const struct cl_check *sql_check_by_oid(
    const struct cl_catalog *c, uint32_t oid, const struct cl_object **owner);
/* The OID of the i-th label of an enum. */
uint32_t sql_label_oid(const struct cl_type *t, uint32_t i);

#endif
