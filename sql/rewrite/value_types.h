/* Carries the types of the values in mixed columns through a dump.
 *
 * A mixed column of an open table reads as text, but keys and indexes tell 1
 * from '1'. So pg_dump sees one more column, SQL_TYPES_COLUMN, which is not
 * stored. A value such as "1=int8,3=date" lists the columns, by position, whose
 * values are not text. COPY and INSERT accept it as their last column. */
#ifndef SQL_REWRITE_VALUE_TYPES_H
#define SQL_REWRITE_VALUE_TYPES_H

#include "sql/bind/bind_int.h"
#include "sql/parse/annotation.h"

bool sql_has_types_column(const struct cl_table *t);
/* Whether the last of n column names is the types column of t. */
bool sql_ends_with_types(
    const struct cl_table *t, const struct sql_column_name *names, uint32_t n);

/* Binds the types column in the select list of a query over one table. Returns
 * NULL for any other name or place. */
struct expr *sql_bind_types_column(struct sql_ectx *c, const char *name);
/* Fills in what that expression reads of the base row; `stored` has the used
 * columns of r with their stored types. */
void sql_place_types(struct arena *a, const struct sql_rel *r,
    const struct val *stored, struct val *base);

/* Reads a value of the types column. *out has the type for each of t->columns,
 * or 0 if none is listed. 22P02 if the value does not fit the table. */
struct err *sql_read_types(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct str text, uint32_t **out);
/* If *s inserts VALUES with the types column, replaces that column by casts. */
struct err *sql_apply_types(
    struct sql_bind *b, const struct cl_table *t, const struct sql_insert **s);

#endif
