/* The pages of a table rewrite (doc/internals/table-rewrite.md). A page reads
 * rows as of the task's snapshot, converts them, and writes them and their
 * entries to the groups of the new table. */
#ifndef STORAGE_TASK_REWRITE_H
#define STORAGE_TASK_REWRITE_H

#include "storage/task/page.h"

/* CL_PAGE_REWRITE. The arguments are an encoded ex_conversion, and the output
 * is as cluster/rewritten.h describes it. */
struct err *st_rewrite_page(struct st_task_page *p);

#endif
