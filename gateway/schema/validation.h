/* The validation of a constraint as a stored task (doc/internals/tasks.md). A
 * successor adopts the transaction that has added the constraint, if there is
 * one, and runs VALIDATE CONSTRAINT from the stored key on. */
#ifndef GATEWAY_SCHEMA_VALIDATION_H
#define GATEWAY_SCHEMA_VALIDATION_H

#include "gateway/worker/stmt.h"
#include "sql/constraint/position.h"

/* These two enclose a statement outside a block that has nothing to do after
 * its validation, except to mark the constraint as valid. The second one takes
 * and returns the statement's result, also if the first one has failed. */
struct err *gw_validation_begin(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t);
struct err *gw_validation_end(struct gw_stmt *s, struct err *e);

/* Returns the position for the scan, or NULL outside such a statement. The
 * verdict must not depend on the session. `identity` tells the constraint from
 * another one of that name. */
struct sql_position *gw_validation_scan(struct gw_stmt *s,
    const struct cl_catalog *c, struct str name, uint32_t identity);

#endif
