/* The groups of a node share one copy of each row. A replica that lags behind a
 * Freeze applies all writes in its log, whatever the catalog says by now, until
 * a Raft snapshot *overtakes* it: the stored state of another group then has a
 * later Adopt of the key. In engine jobs; regress/model/transfer.pml. */
#ifndef STORAGE_STATE_OVERTAKEN_H
#define STORAGE_STATE_OVERTAKEN_H

#include "storage/engine/kv.h"
#include "storage/state/passed.h"

struct st_overtaken;

/* Whether the catalog has a transfer into or out of the group that a replica in
 * the state `o` has yet to apply. */
bool st_lags_behind_transfer(
    const struct cl_catalog *c, struct st_gid gid, const struct st_owned *o);
/* Returns NULL if no Freeze is ahead of the replica, or if the stored states
 * cannot tell which keys are overtaken. */
struct st_overtaken *st_overtaken_read(struct kv *kv, struct arena *a,
    const struct cl_catalog *c, struct st_gid gid, const struct st_owned *o);
/* For the key of a row or a chunk of an ordered table. */
bool st_overtaken_has(
    const struct st_overtaken *x, uint32_t table, struct str pk);

#endif
