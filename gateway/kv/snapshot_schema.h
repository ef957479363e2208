/* Statements are planned with the newest catalog, which may be newer than the
 * snapshot that they read. These functions keep them from tables and indexes
 * that did not have the snapshot's rows (doc/internals/snapshots.md). */
#ifndef GATEWAY_KV_SNAPSHOT_SCHEMA_H
#define GATEWAY_KV_SNAPSHOT_SCHEMA_H

#include "gateway/worker/stmt.h"
#include "sql/source.h"

/* For sql_env.may_use_index; `stmt` is the struct gw_stmt. */
bool gw_snapshot_has_index(void *stmt, const struct cl_index *index);

/* Checks a table before it is read at a lasting snapshot that has its stamp.
 * 72000 if the table was rewritten later, or if its name or that of a requested
 * column meant something else then. A table that was truncated later is empty,
 * unless the block needs its former rows. Sets *own if the transaction itself
 * made the table, whose newest rows are then read; 40001 if those are newer
 * than the snapshot. May yield. */
struct err *gw_snapshot_check_table(
    struct gw_stmt *s, struct arena *a, const struct sql_read *what, bool *own);
/* Sets *hidden if the read must find no rows, because the snapshot precedes the
 * commit that gave the table its id. A direct load or a rewrite stamps its rows
 * before that commit, so the nodes cannot tell. Fails and yields as above. */
struct err *gw_snapshot_hides(struct gw_stmt *s, struct arena *a,
    const struct sql_read *what, bool *hidden);
/* As gw_snapshot_check_table, for a write or a constraint check, which works on
 * the newest rows. *stamp is the one above which they count as changed, or 0
 * for the transaction's own table. *lost takes the place of both errors. */
struct err *gw_snapshot_of_table(struct gw_stmt *s, struct arena *a,
    const struct cl_table *t, cl_stamp *stamp, bool *lost);
/* The block has rewritten a table, which now has this id. `newer`: the copy has
 * changes of other transactions that the snapshot must not show. */
struct gw_snapshot;
void gw_snapshot_note_copy(struct gw_snapshot *snap, uint32_t id, bool newer);
/* Returns the last such note for the id; false without one. */
bool gw_snapshot_copy_is_newer(const struct gw_snapshot *snap, uint32_t id);
/* The error for a snapshot in which the table had lost shards (72000). */
struct err *gw_snapshot_before_repair(
    struct arena *a, const struct cl_table *t);

#endif
