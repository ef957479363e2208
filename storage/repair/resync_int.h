/* What resync.c shares with resync_history.c. */
#ifndef STORAGE_REPAIR_RESYNC_INT_H
#define STORAGE_REPAIR_RESYNC_INT_H

#include "storage/raft/group.h"

/* One turn of one group. */
struct pull {
	struct st_node *node;
	struct st_group *group;
	struct arena *arena;
	uint32_t source;
};

/* Sends RESYNC_GET or HISTORY_GET to the source. Returns its page once this
 * node's catalog is as new as the source's, or NULL. */
const void *st_pull_ask(
    struct pull *p, struct arena *a, enum cl_msg_kind kind, const void *m);
/* Runs a writing job of the group. Unless `catalog` is NULL, it first sets that
 * to the newest one, with the dropped tables that are kept. Returns false if
 * the job has not run. */
bool st_pull_write(struct pull *p, void (*job)(struct kv *kv, void *arg),
    void *arg, const struct cl_catalog **catalog);
/* Fetches the history of rows that were all installed as of log indexes up to
 * `given`, which is applied. Returns false if it has to be called again. */
bool st_pull_history(struct pull *p, uint64_t given);

#endif
