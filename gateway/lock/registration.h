/* Before a CONCURRENTLY statement waits for writers, it has every gateway
 * worker register its writers without row locks with a node, and waits for the
 * acknowledgements. The same letter brings the statement's changes to the
 * workers before its barriers are removed. See doc/internals/schema-changes.md.
 */
#ifndef GATEWAY_LOCK_REGISTRATION_H
#define GATEWAY_LOCK_REGISTRATION_H

#include "gateway/worker/stmt.h"

/* The kind of letter. `since` is a catalog version that has the statement's
 * pending record. An empty answer acknowledges it; any other means "not yet".
 */
#define GW_LETTER_REGISTER CL_MSG_CATALOG_GET

/* Returns when each worker in the relay's roster has this worker's catalog
 * version, and the nodes have answered its registrations. */
struct err *gw_registration_await(struct gw_stmt *s, struct arena *a);
/* Waits a moment for each worker to have this worker's catalog version. Call it
 * between a change and the removal of its barriers: a worker that lacks the
 * change lets writers use the old schema version, which aborts them. */
void gw_registration_spread(struct gw_stmt *s, struct arena *a);
/* Handles the letter. Does not yield. */
void gw_registration_serve(
    struct gw_worker *w, const struct cl_catalog_get *m, struct buf *answer);

/* REINDEX CONCURRENTLY of a referenced index needs a moment without writers of
 * the parent and its children. So a transaction registers with that parent
 * before its first lock in a child, and the parent's barrier stops both kinds.
 * The same holds for the partitions of a table that is being detached. */
struct err *gw_table_register_child(
    struct gw_stmt *s, struct arena *a, uint32_t table);
/* Returns whether that call may have something to do. */
bool gw_table_child_must_register(
    const struct gw_stmt *s, struct arena *a, uint32_t table);

#endif
