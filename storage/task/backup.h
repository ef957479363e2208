/* CL_PAGE_BACKUP: a node writes a unit's next rows into one file of a backup
 * (doc/internals/backup.md).
 *
 *   args    invitation | bytes of rows for a file, varint | { node varint }
 *   input   the result of cl_backup_inherits, u64
 *   output  the file's entry; empty: there were no rows
 *
 * The nodes in `args` have written a file of this backup before. They report an
 * error of the store as 57P03, so that the gateway retries. */
#ifndef STORAGE_TASK_BACKUP_H
#define STORAGE_TASK_BACKUP_H

#include "storage/task/page.h"

struct err *st_backup_page(struct st_task_page *p);

#endif
