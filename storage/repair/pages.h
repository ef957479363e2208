/* Looks for damaged pages before a statement needs them: slowly in the
 * background, and for REPAIR CLUSTER. The node still works after such a find,
 * so it gives up its files only if no group loses its quorum by that. */
#ifndef STORAGE_REPAIR_PAGES_H
#define STORAGE_REPAIR_PAGES_H

#include "storage/task/resident.h"

/* ST_FILE_CHECK: the check in the background, which is one resident unit. */
extern const struct st_resident_def st_pages_units;
struct err *st_pages_page(struct st_task_page *p);

/* Serves PAGES_CHECK. */
struct err *st_pages_serve(struct st_request *r, void *msg);

#endif
