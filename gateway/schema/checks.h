/* Lists of CHECK constraints, which are kept in the order of their names.  The
 * functions leave the old array alone and allocate a new one in `a`. */
#ifndef GATEWAY_SCHEMA_CHECKS_H
#define GATEWAY_SCHEMA_CHECKS_H

#include "cluster/catalog.h"
#include "expr/val.h"

/* NULL if none has the name. */
const struct cl_check *gw_checks_find(
    const struct cl_check *list, uint32_t n, struct str name);
/* Adds the check, or replaces the one of its name. */
void gw_checks_put(struct arena *a, const struct cl_check **list, uint32_t *n,
    const struct cl_check *check);
void gw_checks_remove(struct arena *a, const struct cl_check **list,
    uint32_t *n, struct str name);
/* OWNER_COLUMN_check, with a number if the list has that name already. */
struct str gw_checks_name(struct arena *a, const struct cl_check *list,
    uint32_t n, struct str owner, struct str column,
    const struct cl_check *check);
/* Under version 17, NOT NULL of a domain is a constraint. Returns its name, or
 * nothing if there is none. Its OID is sql_part_oid(t->id, 0). */
#define GW_NOT_NULL_LABEL "not_null"
struct sql_env;
struct str gw_not_null_name(
    struct arena *a, const struct sql_env *env, const struct cl_type *t);
/* The name of the constraint with this OID, or nothing. */
struct str gw_not_null_by_oid(
    struct arena *a, const struct sql_env *env, uint32_t oid);

struct expr;
/* Whether a session of another role, with other settings, gets the same
 * verdict, and runs no user's code for it. */
bool gw_check_is_portable(
    const struct cl_check *c, const struct expr *condition);

struct gw_stmt;
struct sql_validation;
/* sql_validate_rows over the committed rows, whatever the role may read. */
struct err *gw_validate_rows(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct sql_validation *v, bool *violated);
/* 23502 for a NULL in a column that has just become NOT NULL. */
struct err *gw_column_has_nulls(
    struct arena *a, const struct cl_table *t, const struct cl_column *c);
/* 23505 for the values of an entry that a new index would have twice. */
struct err *gw_index_duplicate(
    struct arena *a, const struct cl_index *x, const struct val *vals);

#endif
