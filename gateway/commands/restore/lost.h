/* RESTORE LOST SHARDS (doc/internals/lost-groups.md). */
#ifndef GATEWAY_COMMANDS_RESTORE_LOST_H
#define GATEWAY_COMMANDS_RESTORE_LOST_H

#include "gateway/commands/restore/plan.h"
#include "sql/ast/ast_restore.h"

/* Returns lost shards to service, with the rows of r->input, or else with those
 * that have survived. */
struct err *gw_restore_lost(
    struct gw_restore *r, const struct sql_restore *tree);
/* For the other forms of RESTORE: a change that marks the copies of relations
 * which had lost or unreachable shards in the backup. */
struct err *gw_restore_copy_marks(struct gw_change *ch, void *restore);
void gw_restore_report_marks(struct gw_restore *r);

/* ---- lost_checks.c ---- */

/* Warns of the rows of a reopened table that violate a constraint. The checks
 * that were valid in `was` become so again if all rows pass them. */
struct err *gw_check_restored_rows(
    struct gw_portal *p, const struct cl_table *was);

/* ---- lost_rows.c ---- */

/* Rewrites the marked rows of some tables and sequences of the catalog `c`.
 * Tables get the rows of r->input, if there is one. Sequences skip ahead. */
struct err *gw_refill_lost_rows(struct gw_restore *r,
    const struct cl_catalog *c, const struct cl_object *const *relations,
    uint32_t n);

#endif
