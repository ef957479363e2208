/* What the validation of a foreign key reads: all children, and their parents
 * without locks. The validation is in exec/constraint/validate_foreign.c. */
#ifndef SQL_CONSTRAINT_FOREIGN_ALL_H
#define SQL_CONSTRAINT_FOREIGN_ALL_H

#include "sql/constraint/foreign.h"

/* Opens a scan of the foreign key's columns in all children, for
 * sql_children_next. `how` gives the index, the order, the start and the hints.
 */
struct err *sql_children_scan(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, struct sql_scan_req how,
    struct sql_children **out);
/* Reads children again by their primary keys, in the form of that scan. */
struct err *sql_children_get(const struct sql_children *c, struct arena *a,
    const struct str *keys, uint32_t n, struct sql_row *rows, bool *found);
/* Finds out which of the keys a parent has. With k->equality, rows[i] is a
 * child that refers to keys[i]; otherwise `rows` is not used. */
struct err *sql_foreign_peek(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct str *keys,
    const struct val *const *rows, uint32_t n, bool *found);

/* Returns the index whose keys are the validation's positions (position.h), or
 * NULL if those are primary keys. */
const struct cl_index *sql_foreign_merged_index(const struct sql_foreign *k);

#endif
