/* A lagging replica skips the writes of keys that its node's catalog gives to
 * another group, except as overtaken.h says. That catalog may be only in
 * memory. So the replica records the timestamp of the change that it relied on,
 * and a quorum recovery with an older catalog does not take the replica's rows
 * for complete. */
#ifndef STORAGE_STATE_SKIPPED_H
#define STORAGE_STATE_SKIPPED_H

#include "cluster/catalog.h"
#include "storage/engine/kv.h"
#include "storage/state/owned.h"

#define ST_SKIPPED_RECORD 'k'

/* Whether the catalog denies the key to a replica in the state `o` for a reason
 * that no reader can notice (doc/internals/groups.md, "Skipped writes"). A
 * catalog that lags behind the log is no such reason. */
bool st_skip_is_harmless(const struct cl_catalog *c, struct st_gid gid,
    const struct st_owned *o, struct str key);
/* In the engine transaction that skips a write of the table. */
void st_skipped_note(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, uint32_t table);
/* Returns 0 if the record's value is malformed. */
cl_stamp st_skipped_get(struct str value);

#endif
