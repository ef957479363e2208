/* Copies are where the catalog's members and settings want them.
 *
 * What changes those sends slots on their way at once (cl_ddl_follow).  The
 * leader of the catalog's group looks after what had to wait, and takes members
 * off the list that are removed and have no copy any more. */
#ifndef STORAGE_PLACEMENT_BALANCE_H
#define STORAGE_PLACEMENT_BALANCE_H

#include "storage/runtime/node_int.h"

void st_balance_start(struct st_node *n);

#endif
