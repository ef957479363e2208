/* The disk-space guard.  WiredTiger does not survive ENOSPC, so the guard
 * watches the free space and tells the node how much it may still write (enum
 * engine_room).
 *
 * The guard keeps a spare file, and deletes it when something else has filled
 * the disk: dropping a table needs some space before it frees any.  A thread
 * compacts the engine's files after rows were deleted on a full disk, and
 * otherwise when tidy.h says so.  It also makes the checkpoints of bulk loads.
 */
#ifndef STORAGE_ENGINE_SPACE_H
#define STORAGE_ENGINE_SPACE_H

#include "base/engine.h"
#include "storage/engine/tidy.h"

#define ST_SPARE_FILE "SPARE"

/* Thresholds of free space, in bytes. */
struct st_space_limits {
	uint64_t reserve; /* below it: ENGINE_ROOM_LOW; below half, _TIGHT */
	uint64_t floor;   /* below it: ENGINE_ROOM_NONE */
	uint64_t spare;   /* size of the spare file */
	uint64_t dirty;   /* most bytes of changed pages in the cache */
};
struct st_space_limits st_space_limits(
    const struct engine_config *conf, uint64_t disk_size);
/* `unused` bytes are free in the file system, and `reusable` bytes inside the
 * engine's files. Returning to ENGINE_ROOM_OK takes a tenth more than staying
 * there. */
enum engine_room st_space_room(const struct st_space_limits *l,
    enum engine_room was, uint64_t unused, uint64_t reusable);

/* The guard calls these on a thread of its own. */
struct st_reclaimer {
	/* Shrinks the engine's files. False: there is more to do. */
	bool (*compact)(void *arg);
	/* Makes a checkpoint that also repacks the changed pages in the cache.
	 */
	void (*repack)(void *arg);
	/* The bytes inside the files that new rows can reuse. */
	uint64_t (*reusable)(void *arg);
	void *arg;
};

struct st_space;

/* Returns 53100 if the engine's recovery might run out of space, which would
 * destroy its log. `conf` must outlive the guard. If its checkpoint_log_bytes
 * is 0, the guard sets the default there. */
struct err *st_space_open(struct world *w, struct arena *a,
    struct engine_config *conf, struct st_space **out);
void st_space_start(struct st_space *s, const struct st_reclaimer *r);
/* Waits for the reclaiming thread. */
void st_space_stop(struct st_space *s);
/* Any thread: a write of the engine has found the disk full. Deletes the spare
 * file. Returns false if no guard is running, as during the node's start and
 * stop. The write must then fail instead of waiting. */
bool st_space_ran_out(void);

/* st_space_limits.dirty for a cache of this size. */
uint64_t st_space_dirty_max(const struct st_space *s, uint64_t cache_bytes);
enum engine_room st_space_now(const struct st_space *s);
uint64_t st_space_headroom(const struct st_space *s);
uint64_t st_space_surplus(const struct st_space *s);
/* Any thread: a transaction that deleted rows or index entries has committed.
 */
void st_space_freed(struct st_space *s);
/* Any thread: a large transaction is writing. The node is then not quiet, and a
 * compaction's checkpoints could make the engine roll that transaction back. */
void st_space_writing(struct st_space *s);
/* Any thread: a transaction has committed. */
void st_space_note(struct st_space *s, const struct st_churn *c);
/* Any thread: true if a compaction is to end early, because st_space_stop waits
 * or because writes have resumed on a node that was quiet. */
bool st_space_interrupted(const struct st_space *s);

#endif
