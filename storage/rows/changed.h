/* The tables that this node has written recently, so that periodic work need
 * not visit the others (doc/internals/background.md). A "table" is any id with
 * rows.
 *
 * The record is in memory, and starts empty. It forgets a table when the
 * table's history has been pruned, or when it is full. Its *floor* is at or
 * above every stored version of which it does not know.
 *
 * A job notes a write before it commits, so the record may name a table too
 * early or needlessly, but never too late. Any thread may call these functions,
 * which add to `out` without sorting it. */
#ifndef STORAGE_ROWS_CHANGED_H
#define STORAGE_ROWS_CHANGED_H

#include "cluster/stamp.h"
#include "storage/state/id_set.h"

struct st_changed;

/* A position in the sequence of writes. It starts zeroed. */
struct st_changed_reader {
	uint64_t from, next;
};

struct st_changed *st_changed_new(struct arena *a);
/* Sets the floor, before any write. No stored row is above `newest`, unless a
 * Raft snapshot was `interrupted`, whose pages may be ahead of the log. */
void st_changed_start(struct st_changed *c, cl_stamp newest, bool interrupted);
/* Notes that a Raft snapshot has ended, with no row above that stamp. */
void st_changed_installed(struct st_changed *c, cl_stamp newest);
/* Notes that a job stores versions of the table, up to that stamp. */
void st_changed_note(struct st_changed *c, uint32_t table, cl_stamp newest);

/* Finds the tables with a version above `since`. Returns false if `since` is
 * below the floor. */
bool st_changed_since(
    struct st_changed *c, cl_stamp since, struct st_id_set *out);
/* Finds the tables that were written since the reader's last call but one.
 * Each write is thus reported twice, in case its job had not committed the
 * first time. Forgotten tables are missing. */
void st_changed_read(
    struct st_changed *c, struct st_changed_reader *r, struct st_id_set *out);

/* ---- pruning ---- */

/* Finds the ids that may have history from before that stamp. */
void st_changed_due(
    struct st_changed *c, cl_stamp before, struct st_id_set *out);
/* Makes a dropped table or index due at once. */
void st_changed_make_due(struct st_changed *c, uint32_t id);
/* Notes that the id has no history from before that stamp any more, or with
 * `emptied` none at all. */
void st_changed_pruned(
    struct st_changed *c, uint32_t id, cl_stamp before, bool emptied);

#endif
