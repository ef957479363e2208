/* What a transaction has read, for the isolation levels above READ COMMITTED
 * (doc/internals/serializable.md): COMMIT goes through only if all of it
 * is as it was.  Rows read by key are remembered one by one, also those that
 * were not there; scans by what was asked and a digest of what came; of
 * open tables also which columns and types they were known to have.
 *
 * It grows until the transaction ends: what was rolled back to a savepoint has
 * been seen all the same. */
#ifndef GATEWAY_TXN_READS_H
#define GATEWAY_TXN_READS_H

#include "gateway/kv/transact.h"
#include "gateway/txn/overlay.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

struct gw_reads;

/* With one reference; memory is counted in `parent`. `max` rows and scans are
 * remembered: whoever reads more cannot be held to it. */
struct gw_reads *gw_reads_new(struct arena *parent, uint32_t max);
void gw_reads_ref(struct gw_reads *r);
/* The last one frees it. NULL is fine. */
void gw_reads_unref(struct gw_reads *r);
/* More was read than is remembered. */
bool gw_reads_full(const struct gw_reads *r);

/* gw_reads_cut forgets what was read since the mark. `r` may be NULL. */
struct gw_reads_mark {
	uint32_t n_rows, n_ranges;
	bool full;
};
struct gw_reads_mark gw_reads_mark(const struct gw_reads *r);
void gw_reads_cut(struct gw_reads *r, struct gw_reads_mark m);

/* A table source, in `a`, that gives what `below` gives (the cluster's) and
 * remembers it. A row that is another one than before ends the statement with
 * 40001: COMMIT would. */
struct sql_source *gw_reads_source(
    struct arena *a, struct sql_source *below, struct gw_reads *r);

/* Whether that source can validate a scan of t without seeing all of its rows.
 */
bool gw_reads_may_omit(const struct gw_stmt *s, const struct cl_table *t);

/* Remembers a row that was read by key; stamp 0: it was not there. 40001 when
 * it was read as another one before. */
struct err *gw_reads_row(struct gw_reads *r, struct arena *a,
    const struct cl_table *t, struct str key, cl_stamp stamp);

/* The same for the check of a key in a transaction with a snapshot. If it has
 * found the row, any later version of that will do. */
struct err *gw_reads_key(struct gw_reads *r, struct arena *a,
    const struct cl_table *t, struct str key, cl_stamp stamp);

/* Whether a query has read the table, or the one whose index entries t has. */
bool gw_reads_queried(const struct gw_reads *r, const struct cl_table *t);

/* The 40001 for a row that is not as it was read. */
struct err *gw_reads_changed(struct arena *a);
/* Before COMMIT of what is in the overlay. If it was not much, no scan and
 * no open table, it becomes conditions of that, and *look is false; otherwise
 * it has to be looked at again when all is prepared (gw_reads_look). 40001 when
 * a row was written as another one than it was read as. */
struct err *gw_reads_rely(struct gw_reads *r, struct gw_stmt *s,
    struct arena *a, struct gw_overlay *o, bool *look);
/* The alternative for a transaction that stays in one group. The condition
 * covers the reads of the snapshot, and gw_reads_rely_newest adds the others to
 * the overlay. Returns false if the reads are too many, or in several groups.
 */
struct gw_reads_condition {
	uint32_t placement;
	uint16_t slot;
	struct cl_cond cond;
};
bool gw_reads_as_condition(const struct gw_reads *r, const struct gw_stmt *s,
    struct arena *a, struct gw_reads_condition *out);
struct err *gw_reads_rely_newest(struct gw_reads *r, struct gw_stmt *s,
    struct arena *a, struct gw_overlay *o);
/* After a failed precondition. If one of those that the two functions above
 * have added was stricter than its read, and the reads still hold, removes them
 * all and returns true. The next commit then repeats the reads. Yields. */
bool gw_reads_withdraw(
    struct gw_reads *r, struct arena *a, struct gw_overlay *o);
/* Repeats the reads once, without locks. 40001 if they have changed; success
 * proves nothing. */
struct err *gw_reads_precheck(struct gw_reads *r, struct arena *a);
/* For gw_transact.look_again, after that: fine when all is as it was. */
struct err *gw_reads_look(void *reads, struct arena *a, bool *fine);
/* About how many bytes it looks at. */
size_t gw_reads_bytes(const struct gw_reads *r);
/* The same for a transaction that has written nothing: 40001 if not. All of it
 * was so at one moment then, that at which this began. */
struct err *gw_reads_verify(
    struct gw_reads *r, struct gw_stmt *s, struct arena *a);
/* As gw_overlay_follow, for the tables that the transaction has scanned. */
void gw_reads_follow(struct gw_reads *r, const struct cl_catalog *from,
    const struct cl_catalog *to);
/* The same for the scans of one table that begin later. Either may be NULL. */
void gw_reads_note_change(struct gw_reads *r, const struct cl_table *then,
    const struct cl_table *now);
/* How many scans there were so far; r may be NULL. */
uint32_t gw_reads_scans(const struct gw_reads *r);
/* For a statement that has scanned, and failed with `e`. Without a snapshot it
 * may have met a row twice, or rows that never were there together: if `e`
 * could come of that, and something has changed, the answer is 40001; else `e`.
 */
struct err *gw_reads_blame(
    struct gw_reads *r, struct gw_stmt *s, struct arena *a, struct err *e);
/* Whether a read failed because no node answered it in time. */
bool gw_reads_unavailable(const struct err *e);

#endif
