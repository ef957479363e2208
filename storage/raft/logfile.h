/* Reading and truncating a group's Raft log in KV_LOG, whose records may hold
 * several entries (logrun.h). All of it runs inside an engine job, and `a` is
 * the job's arena. */
#ifndef STORAGE_RAFT_LOGFILE_H
#define STORAGE_RAFT_LOGFILE_H

#include "base/engine.h"
#include "storage/state/ids.h"

struct str st_logfile_key(struct arena *a, struct st_gid gid, uint64_t index);
/* Calls fn for the entries from index `from` on, in order, until it returns
 * false. The bytes are valid during the call. Returns false if a record is
 * malformed. */
bool st_logfile_read(struct kv *kv, struct arena *a, struct st_gid gid,
    uint64_t from, bool (*fn)(void *arg, uint64_t index, struct str bytes),
    void *arg);
/* The index of the oldest entry; 0 if there is none. */
uint64_t st_logfile_first(struct kv *kv, struct arena *a, struct st_gid gid);
/* Removes the entries from index `from` on. */
void st_logfile_truncate(
    struct kv *kv, struct arena *a, struct st_gid gid, uint64_t from);

#endif
