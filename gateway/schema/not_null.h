/* NOT NULL of a table's column as a named constraint, which version 18 shows.
 *
 * The usual one is the bit CL_COL_NOT_NULL. Its details are in the list
 * cl_column.not_null, which only sessions of version 18 begin. Without a stored
 * name it has that of its parent's constraint, or else TABLE_COLUMN_not_null.
 * A statement that would change such a derived name stores it first.
 *
 * The bit says that no stored row of the table or its descendants has a NULL.
 * So a constraint that is NOT VALID, NO INHERIT or on a virtual column is a
 * check with cl_check.not_null instead, and earlier versions show it as one. */
#ifndef GATEWAY_SCHEMA_NOT_NULL_H
#define GATEWAY_SCHEMA_NOT_NULL_H

#include "cluster/not_null_name.h"
#include "sql/sql.h"

struct gw_not_null {
	const struct cl_column *column;
	const struct cl_check *check; /* NULL: it is the bit */
	struct str name, comment;
	uint32_t oid;
	uint32_t n_parents; /* that it is inherited from */
	bool local;         /* the table also declares it itself */
};

struct gw_not_nulls {
	struct gw_not_null *items; /* in the order of the columns */
	uint32_t n;
};

/* t need not be in the catalog yet. */
struct gw_not_nulls gw_not_nulls_of(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t);
/* Each returns NULL if there is none. */
const struct gw_not_null *gw_not_null_on(
    struct gw_not_nulls all, struct str column);
const struct gw_not_null *gw_not_null_named(
    struct gw_not_nulls all, struct str name);
/* One that is a bit. Sets *table. */
const struct gw_not_null *gw_table_not_null_by_oid(struct arena *a,
    const struct sql_env *env, uint32_t oid, const struct cl_table **table);

/* The check that stands for the column's NOT NULL, or NULL. */
const struct cl_check *gw_not_null_check(
    struct arena *a, const struct cl_table *t, struct str column);
/* Whether the column has a NOT NULL of either form. */
bool gw_has_not_null(
    struct arena *a, const struct cl_table *t, const struct cl_column *c);
/* Whether a parent's check is a NOT NULL that t has in some form, too. */
bool gw_has_not_null_like(
    struct arena *a, const struct cl_table *t, const struct cl_check *check);
/* The written check that stands for `not_null` on the column. */
struct sql_constraint gw_not_null_as_check(
    struct arena *a, struct sql_constraint not_null, const char *column);

/* ---- the details of the bit ---- */

#define GW_NOT_NULL_NAME    CL_NOT_NULL_NAME
#define GW_NOT_NULL_COMMENT STR("comment")
/* Set to GW_NOT_NULL_YES if the constraint has a stored name and is not local.
 */
#define GW_NOT_NULL_INHERITED STR("inherited")
/* Set only while a statement runs, until gw_not_null_name_declared. */
#define GW_NOT_NULL_DECLARED STR("declared")
#define GW_NOT_NULL_YES      STR("t")
/* The value of a detail, or nothing. */
struct str gw_not_null_detail(const struct cl_column *c, struct str key);
void gw_not_null_set(
    struct arena *a, struct cl_column *c, struct str key, struct str value);

/* ---- names ---- */

/* Whether a parent of t passes on a NOT NULL of a column of this name. */
bool gw_not_null_is_passed_on(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str column);
/* Whether x would have another name or origin if t had other parents. */
bool gw_not_null_is_derived(const struct gw_not_null *x);
/* Stores the name and origin of each constraint in `columns`, which are those
 * of t or a copy. Does nothing for a session of an earlier version. */
void gw_not_null_keep_names(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct cl_column *columns);
/* The name for a new constraint, which no other one in t's schema has. */
struct str gw_not_null_new_name(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct str column);
/* Gives such names to the unnamed constraints with GW_NOT_NULL_DECLARED, and
 * removes that mark. `columns` are those of t. */
void gw_not_null_name_declared(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct cl_column *columns);
/* Calls fn with candidates for the table or domain from whose name this one is
 * derived. The caller compares the names. A `schema` of 0 stands for all. */
void gw_not_null_visit_origins(const struct cl_catalog *c, uint32_t schema,
    struct str name, void (*fn)(void *arg, const struct cl_object *o),
    void *arg);

#endif
