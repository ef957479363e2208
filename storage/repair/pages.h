/* Looks for damaged pages before a statement needs them: slowly in the
 * background, and for REPAIR CLUSTER. The node still works after such a find,
 * so it gives up its files only if no group loses its quorum by that. */
#ifndef STORAGE_REPAIR_PAGES_H
#define STORAGE_REPAIR_PAGES_H

#include "storage/runtime/conn.h"

void st_pages_start(struct st_node *n);
struct err *st_pages_serve(struct st_request *r, void *msg);

#endif
