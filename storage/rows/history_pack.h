/* Packs: history records with many old row versions, so that a bulk write needs
 * no engine operation for each. From CL_FEATURE_BULK_RECORDS on, beside those
 * of history.h:
 *
 *   id 4 | epoch 4 | 'P' | stamp 8 | slot 2 | last primary key
 *        -> format 1 | { primary key | replaced row }, with varint lengths
 *
 * The keys of a pack ascend. Packs of one stamp and slot do not overlap, so one
 * seek finds the only one that can have a key. All functions run in a job. */
#ifndef STORAGE_ROWS_HISTORY_PACK_H
#define STORAGE_ROWS_HISTORY_PACK_H

#include "cluster/msg.h"
#include "cluster/shards.h"
#include "storage/rows/history.h"

/* The pack that a job is filling for one table and slot. All zero is empty. */
struct st_history_pack {
	struct buf value;
	struct str first, last; /* whole keys */
	cl_stamp stamp;
	/* Of the table, or NULL. A pack ends with its shard, since a job does
	 * not see the packs that another lane is writing between two shards. */
	const struct cl_shards *shards;
};

/* As st_history_put_row, but the version may stay in `p` until the flush, and
 * its key must be valid until then. The pack grows in the arena of `scratch`.
 */
void st_history_pack_add(struct st_history_pack *p, struct kv *kv,
    struct buf *scratch, const struct cl_row *old, cl_stamp stamp);
void st_history_pack_flush(
    struct st_history_pack *p, struct kv *kv, struct buf *scratch);

/* Finds the packed version that the row's version `stamp` replaced. *row is
 * valid until the cursor of KV_HISTORY moves. */
bool st_history_pack_find(struct kv_cur *c, struct buf *scratch, struct str key,
    cl_stamp stamp, struct str *row);

#endif
