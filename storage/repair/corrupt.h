/* A replica between the discovery of its corruption and its rebuild
 * (doc/internals/damage.md, "Corrupt replicas").
 *
 *  1. It neither serves nor sends a snapshot, and that outlasts a restart. The
 *     record 'x' has the format (1), and the key of a corrupt row, if known.
 *  2. Its rows stay until a leader has sent it a state. The transaction that
 *     completes the snapshot removes the record.
 *  3. If no sound replica can lead, it serves again as a *last resort*. Only
 *     requests that need a corrupt row then fail.
 *  4. A replica that stores the remains of such a row (storage/rows/remains.h)
 *     is a last resort too. Each is rebuilt as soon as a sound one appears. */
#ifndef STORAGE_REPAIR_CORRUPT_H
#define STORAGE_REPAIR_CORRUPT_H

#include "storage/raft/group.h"

/* Once the engine is open: a replica is found corrupt as soon as a job has read
 * a row of it that fails its checksum, and before that job's caller goes on. */
void st_corrupt_watch(struct st_node *n);
/* This node has found that its own replica is corrupt. Does not yield. */
void st_corrupt_found(struct st_group *g);

/* Stores the record in the background. */
void st_corrupt_mark(struct st_group *g);
/* Takes the record of a group that has just been loaded. */
void st_corrupt_load(struct st_group *g, struct str record);

/* For a corrupt replica that has got no snapshot. It asks the other replicas,
 * and then relays its log to a sound one or becomes the last resort. Yields. */
void st_corrupt_seek_source(struct st_group *g);
/* Whether it is a last resort with a row that is known to be corrupt. */
bool st_corrupt_has_row(const struct st_group *g);
/* Returns false for such a replica of the catalog, of which a node needs every
 * row. An outvoted last resort counts as sound from here on. Yields. */
bool st_corrupt_may_send(struct st_group *g);

/* For a snapshot with remains: in the job that stores them, and after it. */
void st_corrupt_store(struct kv *kv, struct st_gid gid, struct str row_key);
void st_corrupt_received(struct st_group *g, struct str row_key);
/* After any snapshot. */
void st_corrupt_rebuilt(struct st_group *g);

#endif
