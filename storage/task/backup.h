/* CL_PAGE_BACKUP: a node writes a unit's next rows into one file of a backup,
 * or returns them (doc/internals/backup.md).
 *
 *   args    invitation | bytes of rows for a file, varint | { node varint }
 *   input   the result of cl_backup_inherits, u64 | 1 for a file, u8
 *   output  see enum cl_export_output
 *
 * The nodes in `args` return their rows in any case. `args` may be empty if no
 * unit asks for a file. */
#ifndef STORAGE_TASK_BACKUP_H
#define STORAGE_TASK_BACKUP_H

#include "storage/task/page.h"

struct err *st_backup_page(struct st_task_page *p);

#endif
