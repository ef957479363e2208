/* Reads and writes of partitioned tables (doc/internals/partitioning.md).
 *
 * The executor handles a row of a partitioned table in that table's layout,
 * under a *routed key*: the id of the partition, then the row's key there. */
#ifndef SQL_EXEC_PARTITION_ROUTE_H
#define SQL_EXEC_PARTITION_ROUTE_H

#include "sql/exec/exec_int.h"

/* ---- routed_key.c ---- */
struct str sql_routed_key(
    struct arena *a, const struct cl_table *partition, struct str key);
/* The id of the partition in a routed key, and the key within it. */
uint32_t sql_routed_table(struct str routed);
struct str sql_routed_rest(struct str routed);
/* As the source's `get`; the keys of a partitioned table are routed keys. With
 * req->rewrites, the columns that only an inheritance child has follow those
 * that were asked for. */
struct err *sql_get_rows(struct sql_exec *x, struct arena *a,
    const struct sql_get_req *req, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found);

/* ---- route.c, route_write.c ---- */
/* 23514 unless the row satisfies the partition constraint of t. */
struct err *sql_check_partition(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals);
/* The same as a test. It leaves other errors to the check. */
bool sql_fits_partition(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals);
/* For a foreign key action whose result no longer fits `partition`: turns e
 * into an edit of `root` that moves the row, and sets e->cascaded. */
struct err *sql_route_cascade(struct sql_exec *x, const struct cl_table *root,
    const struct cl_table *partition, struct arena *a, struct sql_edit *e,
    bool *keep);
/* Whether an edit of this row needs sql_edit.extra, which sql_recheck_edits
 * reads. */
bool sql_route_has_extra(
    struct sql_exec *x, const struct cl_table *t, struct str key);
/* Whether a partition of t has BEFORE ROW triggers. */
struct err *sql_route_has_before_triggers(
    struct sql_exec *x, const struct cl_table *t, bool *out);
/* Whether the partition of that routed key has BEFORE ROW triggers for a
 * delete, or else for the update `ch`. */
struct err *sql_route_fires_before_row(struct sql_exec *x,
    const struct sql_change *ch, struct str key, bool deletes, bool *out);
/* Fires the BEFORE ROW triggers of the partitions that an edit of ch->table
 * concerns, if that is partitioned. Clears *keep if one of them skips the row.
 * Clears e->next if a row leaves its partition and the next one skips it. */
struct err *sql_route_triggers(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct sql_edit *e, bool *keep);
/* What sql_check_insert, sql_check_update, sql_find_met, sql_new_row_writes and
 * sql_write_batch do for a partitioned table. */
struct err *sql_route_insert(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct sql_edit *e);
struct err *sql_route_update(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct sql_edit *e);
struct err *sql_route_find_met(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t n,
    const struct sql_get_req *how);
struct sql_writes;
struct err *sql_route_new_row_writes(struct sql_exec *x,
    const struct cl_table *t, struct arena *a, struct sql_edit *const *es,
    uint32_t n, struct sql_writes *out);
struct err *sql_route_write(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t *n, bool last);

/* ---- exec_conflict.c ---- */
/* Finds the rows that n > 0 proposed ones meet on the keys of es[0]->on.
 * DO NOTHING uses only how->lock.busy. */
struct err *sql_find_met(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t n,
    const struct sql_get_req *how);

#endif
