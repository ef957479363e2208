/* NOT NULL of a table's column as a named constraint, which version 18 shows.
 *
 * The usual one is the bit CL_COL_NOT_NULL. Its details are in the list
 * cl_column.not_null, which only sessions of version 18 begin. Without a stored
 * name it has that of its parent's constraint, or else TABLE_COLUMN_not_null.
 *
 * The bit says that no stored row of the table or its descendants has a NULL.
 * So a constraint that is NOT VALID, NO INHERIT or on a virtual column is a
 * check with cl_check.not_null instead, and earlier versions show it as one. */
#ifndef GATEWAY_SCHEMA_NOT_NULL_H
#define GATEWAY_SCHEMA_NOT_NULL_H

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

#define GW_NOT_NULL_NAME    STR("name")
#define GW_NOT_NULL_COMMENT STR("comment")
/* The value of a detail, or nothing. A stored name makes the constraint local.
 */
struct str gw_not_null_detail(const struct cl_column *c, struct str key);
void gw_not_null_set(
    struct arena *a, struct cl_column *c, struct str key, struct str value);
/* Stores the derived names of the table's local constraints, so that they
 * outlast a rename. Does nothing for a session of an earlier version. */
void gw_not_null_keep_names(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct cl_column *columns);

#endif
