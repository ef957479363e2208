/* Which writes a leader accepts, by the cluster's role and by the archive's lag
 * (doc/internals/standby.md). Nothing here yields. */
#ifndef STORAGE_TXN_SITE_GATE_H
#define STORAGE_TXN_SITE_GATE_H

#include "storage/txn/propose_int.h"

enum cl_refusal st_site_refusal(const struct st_prop *p);
/* Whether the archive is too far behind for another commit. */
bool st_site_is_unarchived(struct st_node *n);

#endif
