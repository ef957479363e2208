/* Filling in unique indexes: the rows of cl_index.entries that say which values
 * are taken by table rows that were there before the index.  Those rows are of
 * the cluster, not derived by each member as other entries are (fill.h), so the
 * leader of a table's slot goes over its rows, in batches, and commits
 *
 *     the table's row is as it was read, and is touched;
 *     nobody has its value, and now this row has
 *
 * as a transaction like any other.  By the row's new stamp a writer that had
 * read it before notices, and reads again which values are its own
 * (sql/unique.h).
 *
 * What was done stays done, whoever leads next: doing it twice changes nothing.
 * How far it came is in memory; another leader begins again. */
#ifndef STORAGE_INDEX_UNIQUE_H
#define STORAGE_INDEX_UNIQUE_H

#include "storage/raft/group.h"
#include "storage/rows/index.h"

void st_unique_init(struct st_node *n);
void st_unique_start(struct st_node *n);
void st_unique_wake(struct st_node *n);

/* How far a slot is whose group is led here: WHOLE, FAILED with *why (good
 * until the next wait), or FILL, and then somebody sees to it, and broadcasts
 * n->fill.done at the end. */
enum st_index_state st_unique_ask(struct st_node *n, const struct cl_index *def,
    struct st_gid gid, struct str *why);

#endif
