/* The writes that a leader has applied most recently, in memory. Serializable
 * transactions are validated against them (txn/unchanged.h). A group has a
 * journal only for a few seconds after such a transaction. Nothing yields. */
#ifndef STORAGE_TXN_JOURNAL_H
#define STORAGE_TXN_JOURNAL_H

#include "storage/raft/group.h"

/* Starts or prolongs the journal of a group that this node leads. Returns a
 * timestamp above which it has every applied write. */
cl_stamp st_journal_want(struct st_group *g);
/* Records an entry that has just been applied. Without `has_writes`, its writes
 * were on disk only. */
void st_journal_add(
    struct st_group *g, const struct st_entry *e, bool has_writes);
void st_journal_drop(struct st_group *g);

/* Calls `visit` for every write above `since`, and perhaps for older ones,
 * until it returns false; so does this function then. A long row comes without
 * its value. */
bool st_journal_each(const struct st_group *g, cl_stamp since,
    bool (*visit)(void *arg, const struct cl_write *w), void *arg);

#endif
