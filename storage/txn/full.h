/* Which writes a leader accepts while its disk is full: all that DROP, TRUNCATE
 * and DELETE need.  These are deletions, locks, changes that make a row shorter
 * (ON DELETE SET NULL), sequences and transaction outcomes, and every catalog
 * change except the start of an index build. */
#ifndef STORAGE_TXN_FULL_H
#define STORAGE_TXN_FULL_H

#include "storage/txn/propose_int.h"

/* True if the operation is to be refused for lack of space. Does not wait. */
bool st_full_refuses(const struct st_prop *p);
/* The refusal of a write that does not fit. If nodes with more space are about
 * to take the group over, the sender is to retry there. */
enum cl_refusal st_full_refusal(const struct st_prop *p);
/* In a fiber, under the operation's locks: on a full disk, compares its rows
 * with the stored ones and sets p->grows. */
void st_full_compare(struct st_prop *p);

#endif
