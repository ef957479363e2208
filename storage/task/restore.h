/* CL_PAGE_RESTORE: a node reads one piece of a backup, and inserts its rows
 * into a new table (doc/internals/online-restore.md). Numbers are varints, and
 * strings have their length in front.
 *
 *   args      EX_IMPORT_FORMAT | address | the filter of changed rows
 *   input     table | its schema version | 1 if the filter applies | excerpt
 *   position  the backup's key of the last row that was read
 *   output    see expr/pushdown/import.h
 *
 * CL_PAGE_LIMITS: a node tells what a gateway needs for a layout of shards.
 *
 *   output    storage.shard_size | storage.spread_size | { a node that is down
 * }
 */
#ifndef STORAGE_TASK_RESTORE_H
#define STORAGE_TASK_RESTORE_H

#include "storage/task/page.h"

struct err *st_restore_page(struct st_task_page *p);
struct err *st_limits_page(struct st_task_page *p);

#endif
