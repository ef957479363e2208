/* Lists of tombstones. The sweeper finds a tombstone by a record in KV_META. A
 * bulk delete writes one record for many rows of a table, from
 * CL_FEATURE_BULK_RECORDS on:
 *
 *   'Q' | group 10 | stamp 8 | first row key
 *        -> a list of row keys (key_list.h), with stamps of 0
 *
 * Unlike a record 'T', a list is not updated when a row changes. Each node
 * compares its lists with the rows when they are due, and removes those that
 * name no tombstone any more. All functions run in a job. */
#ifndef STORAGE_ROWS_TOMBSTONES_H
#define STORAGE_ROWS_TOMBSTONES_H

#include "base/engine.h"
#include "cluster/msg.h"
#include "storage/rows/key_list.h"
#include "storage/state/entry.h"

#define ST_TOMBSTONE_LIST      'Q'
#define ST_TOMBSTONE_LIST_KEYS 250u

/* The list that a job is filling for one table. */
struct st_tombstones {
	struct st_gid gid;
	struct st_key_list keys;
	struct str first;
	cl_stamp stamp;
	uint32_t n;
};

void st_tombstones_init(
    struct st_tombstones *t, struct arena *a, struct st_gid gid);
/* The key stays valid until the flush. */
void st_tombstones_add(
    struct st_tombstones *t, struct kv *kv, struct str key, cl_stamp stamp);
void st_tombstones_flush(struct st_tombstones *t, struct kv *kv);

/* Gives the keys of a stored list whose rows are still tombstones of its stamp,
 * in `a`. Returns their number, at most ST_TOMBSTONE_LIST_KEYS. */
uint32_t st_tombstones_left(struct kv *kv, struct arena *a,
    const struct cl_row *list, struct st_forget *out);

#endif
