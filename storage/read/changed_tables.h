/* Tells the archiver which tables need a raw scan (doc/internals/backup.md,
 * "Changed tables"). */
#ifndef STORAGE_READ_CHANGED_TABLES_H
#define STORAGE_READ_CHANGED_TABLES_H

#include "storage/runtime/conn.h"

/* The handler of CHANGED_GET. */
struct err *st_changed_tables_serve(struct st_request *r, void *msg);

#endif
