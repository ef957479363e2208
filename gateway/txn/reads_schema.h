/* Validation of a read set after schema changes. */
#ifndef GATEWAY_TXN_READS_SCHEMA_H
#define GATEWAY_TXN_READS_SCHEMA_H

#include "gateway/kv/snapshot.h"
#include "gateway/txn/reads.h"
#include "sql/sql.h"

/* Names the snapshot of the reads, which must outlive their validation. With
 * NULL, every schema change of a scanned table counts as a conflict. */
void gw_reads_set_snapshot(struct gw_reads *r, struct gw_snapshot *snap);
/* Records the definitions that a statement was bound with. Readers hold no
 * locks, so these may change before COMMIT. */
void gw_reads_note_tables(struct gw_reads *r, const struct cl_catalog *c,
    const struct sql_prepared *query);
/* Whether, by the gateway's catalog, the statements would still read the same
 * tables and columns. */
bool gw_reads_same_names(
    const struct gw_reads *r, const struct gw_stmt *s, struct arena *a);
/* For a transaction without writes that has found a truncated table empty, and
 * so cannot be ordered at its snapshot. Fails with 40001 unless its reads hold
 * in a new one. Yields. */
struct err *gw_reads_verify_now(
    struct gw_reads *r, struct gw_stmt *s, struct arena *a);
/* Whether the statement's transaction has created or changed the table. */
bool gw_is_own_change(const struct gw_stmt *s, struct arena *a, uint32_t table);
/* The transaction has undone schema changes between these stored catalogs. A
 * read of a table, index or column that is gone cannot be repeated, so it
 * becomes a read of the whole committed table from which its rows came, if any.
 */
void gw_reads_undo(struct gw_reads *r, const struct cl_catalog *from,
    const struct cl_catalog *to);

#endif
