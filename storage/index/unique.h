/* Backfill of unique and global indexes: creates the rows of cl_index.entries
 * for table rows that are older than the index.  Entry rows are replicated, not
 * derived by each replica as local entries are (fill.h).  So the leader of a
 * shard reads its rows in batches, sorts their entries, and loads them with one
 * log entry for each shard (load.c).  An entry that this leaves out takes an
 * ordinary transaction (claim.c):
 *
 *     its table row is as it was read, and is locked;
 *     its value is free, and now belongs to that row.
 *
 * The row keeps its version.  A writer notices the new entry by its guard
 * (sql/constraint/unique.h).
 *
 * A batch covers several shards that this node leads.  After each batch the
 * node stores its position in them, and resumes there after a restart.  Another
 * leader starts from its own position and skips rows that have their entries.
 */
#ifndef STORAGE_INDEX_UNIQUE_H
#define STORAGE_INDEX_UNIQUE_H

#include "storage/raft/group.h"
#include "storage/rows/index.h"
#include "storage/task/resident.h"

/* ST_ENTRY_BACKFILL: a unit is an index or an entry table that is being built.
 * Its progress in a group that is done exceeds any number of rows. */
extern const struct st_resident_def st_unique_units;
struct err *st_unique_page(struct st_task_page *p);

/* Returns the state of a shard that this node leads: WHOLE, FAILED with *why
 * (valid until the next wait), or FILL.  FILL also schedules the backfill,
 * which broadcasts n->fill.done when a shard ends. */
enum st_index_state st_unique_ask(struct st_node *n, const struct cl_index *def,
    struct st_gid gid, struct str *why);
/* Whether this node knows that all rows of the shard have their entries. The
 * backfill wakes ST_LOCAL_BACKFILL when a shard gets there. */
bool st_unique_is_done(struct st_node *n, uint32_t index, uint16_t slot);

#endif
