/* No key of an ordered table has two owners. The catalog's log gives each shard
 * to one group at a time, and this check holds the other logs to that:
 *
 *  - Only that group commits a write of the key, and not between its Freeze and
 *    the end of the transfer.
 *  - A Freeze or Adopt with ranges lists exactly the shards that it passes. */
#ifndef REGRESS_SIM_OWNERS_H
#define REGRESS_SIM_OWNERS_H

#include "storage/state/entry.h"

struct owners;

struct owners *owners_new(struct arena *a);
/* Takes an entry when it is first applied. Returns a violation, or NULL. */
const char *owners_take(
    struct owners *o, struct st_gid gid, const struct st_entry *e);

#endif
