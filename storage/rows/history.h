/* The history of a node's rows, in the engine file KV_HISTORY: what snapshot
 * reads need beside the current rows (doc/internals/snapshots.md).
 *
 * Keys are big-endian, and begin with the id of a table or index and an epoch,
 * which is a stamp divided by about two seconds. An epoch has 16 periods:
 *
 *   id 4 | epoch 4 | 'R' | period 1 | slot 2 | primary key | stamp 8
 *        -> the row or tombstone that the version with that stamp replaced
 *   id 4 | epoch 4 | 'I' | slot 2 | index key
 *        -> slot 2 | stamp 8 | the value of the entry that was removed then
 *   id 4 | epoch 4 | 'C' | highest stamp 8 | group 2 | log index 8
 *        -> a list of keys and their stamps (key_list.h)
 *   id 4 | 0 4 | 'H'
 *        -> stamp 8 [| stamp 8]
 *
 * 'R' may hold a delta (history_delta.h), and milestones (history_chain.h) lead
 * to these records. 'I' may have moved to a later epoch (history_merge.h).
 *
 * 'C' is a change list, with the rows that one job wrote. 'H' is the horizon of
 * that id, or of all ids if it is 0. A unique index has both local entries and
 * entry rows under its id; a second stamp is the lower horizon of those rows.
 *
 * A version without a record 'R', a pack (history_pack.h) or a covered row
 * (range_delete.h) is its row's first. That holds only above the horizon. All
 * functions may be called from any thread. */
#ifndef STORAGE_ROWS_HISTORY_H
#define STORAGE_ROWS_HISTORY_H

#include "base/buf.h"
#include "base/engine.h"
#include "storage/rows/key_list.h"

/* What a node has of its history in memory. */
struct st_history;
struct cl_catalog;
struct cl_row_head;

struct st_history *st_history_new(struct arena *a);
/* In a job, at the start: no stored row is above `newest`. Unless `complete`, a
 * release without history may have run since the last start. */
void st_history_start(
    struct st_history *h, struct kv *kv, cl_stamp newest, bool complete);
/* A stamp at or above all versions of the table that a job sees, if it is asked
 * for within that job. */
cl_stamp st_history_newest(const struct st_history *h, uint32_t table);

/* Whether the node has ever stored a large value, by the jobs that have ended.
 */
bool st_history_has_large(const struct st_history *h);

/* Returns the index whose removed entries a view has lately found in too many
 * runs, and the view's epoch; or 0. The next call does not return it again. */
uint32_t st_history_take_scattered(struct st_history *h, uint32_t *epoch);

/* ---- writing, in a job ---- */

/* Records that the job stores a large value. `h` is NULL before the start. */
void st_history_note_large(struct st_history *h, struct kv *kv);

/* The changes of one table in one job. */
struct st_changes {
	struct st_key_list list; /* without an arena, no list is kept */
	cl_stamp newest;
	/* The old versions will be imported, so the horizon need not rise. */
	bool history_follows;
};
void st_history_note(struct st_changes *c, struct str key, cl_stamp stamp);
/* Keeps the version `old` of a row, which one with that stamp replaces. */
void st_history_put_row(struct kv *kv, struct buf *scratch, struct str key,
    struct str old, cl_stamp stamp);
/* Keeps an entry of a local index that a row with that stamp removes. */
void st_history_put_entry(struct kv *kv, struct buf *scratch, struct str key,
    struct str value, cl_stamp stamp);
/* Ends a job's changes of the table. `index` is that of the job's last entry in
 * the group's log; with 0 no history was kept, and the horizon rises. */
void st_history_end(struct st_history *h, struct kv *kv, uint32_t table,
    const struct st_changes *c, uint16_t group, uint64_t index);

/* The history of that table or index is incomplete up to the stamp. */
void st_history_lacks(struct kv *kv, uint32_t id, cl_stamp stamp);
/* The same for only the local entries of an index. */
void st_history_lacks_entries(
    struct kv *kv, const struct cl_catalog *c, uint32_t index, cl_stamp stamp);

/* ---- reading, in a job ---- */

/* The history of the rows under that id is complete above this stamp. */
cl_stamp st_history_horizon(
    const struct st_history *h, struct kv *kv, uint32_t id);
/* The same for the local entries of an index. */
cl_stamp st_history_entries_horizon(
    const struct st_history *h, struct kv *kv, uint32_t index);
/* Finds the version that preceded the row's version `stamp`, which must be
 * above the horizon. Returns false if there was none. *row is in `a`, and may
 * be a tombstone. It is empty if the version cannot be read. */
bool st_history_before(struct kv *kv, struct arena *a, struct str key,
    cl_stamp stamp, struct str *row);
/* The same, but faster for a caller that has the later version in *version. */
bool st_history_previous(
    struct kv *kv, struct arena *a, struct str key, struct str *version);
/* The same for only the header. A corrupt version has the stamp UINT64_MAX. */
bool st_history_head_before(struct kv *kv, struct arena *a, struct str key,
    cl_stamp stamp, struct cl_row_head *h);
/* Calls `each` for every version of the table above `since`, which must not be
 * below the horizon, in no order, until `each` returns false. `pk` is valid
 * only during the call. */
void st_history_changes(struct kv *kv, struct arena *a, uint32_t table,
    cl_stamp since,
    bool (*each)(void *arg, uint16_t slot, struct str pk, cl_stamp stamp),
    void *arg);

/* ---- pruning, in a job ---- */

/* Returns the first id from `id` on that has records; 0 if there is none. */
uint32_t st_history_next_id(struct kv *kv, uint32_t id);
/* Removes some records of the id that are below `cut`, and raises its horizon.
 * With UINT64_MAX the horizon goes too. Returns whether more are left. */
bool st_history_prune(
    struct kv *kv, struct arena *a, uint32_t id, cl_stamp cut);

#endif
