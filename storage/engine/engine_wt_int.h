/* What the parts of the WiredTiger engine share:
 *
 *   engine_wt.c        the threads, and the way of jobs to them and back
 *   engine_wt_job.c    a job as a transaction, and the flush
 *   engine_wt_slow.c   the threads for slow jobs and background jobs
 *   engine_wt_readers.c the threads that wait for the disk
 *   engine_wt_bulk.c   the bulk load of a restore
 *   engine_wt_damage.c recognizing damaged files, and giving them up
 *   engine_wt_stats.c  the metrics of the cache
 *   engine_wt_files.c  opening, repairing and compacting the files */
#ifndef STORAGE_ENGINE_ENGINE_WT_INT_H
#define STORAGE_ENGINE_ENGINE_WT_INT_H

#include <pthread.h>
#include <stdatomic.h>

#include <wiredtiger.h>

#include "storage/engine/damage.h"
#include "storage/engine/engine_wt.h"
#include "storage/engine/horizon.h"
#include "storage/engine/kv.h"
#include "storage/engine/prefill.h"
#include "storage/engine/space.h"

/* For the ordered lanes, and for the three others that are no background. */
#define ST_WT_SLOW_THREADS       (4 * ENGINE_SLOW_JOBS)
#define ST_WT_BACKGROUND_THREADS 16u

extern const char *const st_wt_uris[KV_FILES];

/* An open data directory. */
struct st_wt {
	WT_EVENT_HANDLER handler;
	struct world *world;
	struct engine_config conf;
	WT_CONNECTION *conn;
	int lock_fd;
	bool compressed;
	bool torn;          /* as in struct engine */
	uint64_t dirty_max; /* bytes of changed pages in the cache */
	struct st_space *space;
	_Atomic bool alarm; /* WiredTiger spoke of corruption while opening */

	struct st_horizon_writer horizon; /* of the thread that flushes */
	/* Bytes committed since the last mark; at least one for each job. */
	_Atomic uint64_t committed;
	/* Keys written or deleted since the last checkpoint began. */
	_Atomic uint64_t logged_keys;
	struct st_prefill *prefill;
	struct st_wt_checkpointer *checkpointer;
	struct st_wt_relief *relief;
	struct st_wt_readers *readers; /* or NULL */
	struct engine *engine;         /* NULL without readers */
	WT_SESSION *sampler;           /* of the loop, for statistics */
	struct timer sample_timer;
	_Atomic bool cache_has_room; /* as of the last sample */
	/* Pages that network threads have read since a job of another thread
	 * last got room in the cache. */
	_Atomic unsigned pages_on_credit;
	struct st_wt_page_reads {
		uint64_t count, total_us, at_us; /* as of their last change */
		uint64_t *mean_us;               /* of struct engine, or NULL */
	} page_reads;
	struct st_segments *segments;           /* or NULL */
	struct st_range_hints *range_hints;     /* NULL during a bulk load */
	struct st_gaps *gaps;                   /* likewise */
	struct st_change_buffer *change_buffer; /* likewise */
	struct st_packs *packs;                 /* likewise */
	/* Has KV_ROWS and KV_INDEX to itself; usually NULL. */
	struct st_wt_bulk *bulk;

	struct engine_damage damage;
	pthread_mutex_t quarantine; /* serializes changes of its state */
};

struct wt_cur;

/* A session with its cursors: belongs to one thread. Reading and writing have
 * cursors of their own, so that a value just read survives a write. */
struct wt_kv {
	struct kv kv;
	struct st_wt *store;
	struct arena *arena;
	WT_SESSION *session;
	WT_CURSOR *reader[KV_FILES];
	bool has_read[KV_FILES];
	WT_CURSOR *writer[KV_FILES];
	WT_CURSOR *statistics; /* of the session; NULL until it is needed */
	uint64_t bytes_read;
	struct wt_cur *idle[KV_FILES];
	struct wt_cur *used;
	uint32_t n_used;
	struct st_churn churn;       /* of the present attempt */
	struct engine_job *awaiting; /* the job, if it awaits its prefetches */
	bool serves_network;         /* see st_wt_serve_network */
};

/* ---- engine_wt_files.c ---- */

/* Locks and opens the directory that e->conf names, and starts the disk-space
 * guard. The caller has set e->world and e->conf. */
struct err *st_wt_open(struct st_wt *e, struct arena *a);
/* The caller has stopped the guard and all threads. */
void st_wt_close(struct st_wt *e);
/* As engine_ops.resize. */
bool st_wt_resize(struct st_wt *e, uint64_t cache_bytes);
/* Any thread: has the engine evict pages until so many bytes are left. 0
 * restores the usual target, as a resize does. */
void st_wt_evict_to(struct st_wt *e, uint64_t bytes);
/* Logs WiredTiger's error `r` and ends the process. */
_Noreturn void st_wt_die(const struct st_wt *e, const char *what, int r);

/* ---- engine_wt_checkpoint.c ---- */

/* Any thread: takes a checkpoint, and returns WiredTiger's result. */
int st_wt_checkpoint(struct st_wt *e, WT_SESSION *s, const char *config);
/* The same in a session of its own, for a struct st_wt. It logs an error. */
void st_wt_checkpoint_once(void *store);
struct st_wt_checkpointer *st_wt_checkpointer_start(struct st_wt *e);
void st_wt_checkpointer_stop(struct st_wt_checkpointer *c);

/* ---- engine_wt_memory.c ---- */

/* Sets the engine's reserve aside, and redirects the allocations of WiredTiger
 * and Snappy, as far as these are loaded. It may be called again. */
void st_wt_protect_allocations(void);

/* ---- engine_wt_writes.c ---- */

/* These replace WiredTiger's calls, and wait while the disk is full. */
ssize_t st_wt_patient_pwrite(
    int fd, const void *from, size_t bytes, off_t offset);
int st_wt_patient_open(const char *path, int flags, ...);
int st_wt_patient_rename(const char *from, const char *to);

/* ---- engine_wt_plain.c ---- */

/* Set during a commit whose log record is to stay uncompressed. */
extern _Thread_local bool st_wt_skips_compression;
/* Returns false if Snappy is not loaded. */
bool st_wt_find_snappy(void);
/* Replaces snappy_compress in WiredTiger, once Snappy has been found. */
int st_wt_compress(const char *from, size_t bytes, char *to, size_t *written);

/* ---- engine_wt_relief.c ---- */

struct st_wt_relief *st_wt_relief_start(struct st_wt *e);
void st_wt_relief_stop(struct st_wt_relief *r);

/* ---- engine_wt_stats.c ---- */

void st_wt_sampling_start(struct st_wt *e);
void st_wt_sampling_stop(struct st_wt *e);

/* ---- engine_wt_damage.c ---- */

void st_wt_damage_init(struct st_wt *e);
/* Before opening: XX001 if a file is missing or is obviously damaged. */
struct err *st_wt_check_files(const struct st_wt *e, struct arena *a);
/* After opening: XX001 if the metadata has lost a file. */
struct err *st_wt_check_metadata(const struct st_wt *e, struct arena *a);
/* Logs the damage and decides to set the files aside. If they have to stay, it
 * returns `damage`, with the reason and advice. */
struct err *st_wt_condemn(struct st_wt *e, struct arena *a, struct err *damage);
/* Any thread. Does not return if WiredTiger's error message reports damage. */
void st_wt_notice_damage(struct st_wt *e, int error, const char *message);

/* ---- engine_wt_bulk.c ---- */

/* The two files must be empty, and no session may have a cursor on them. */
struct st_wt_bulk *st_wt_bulk_open(
    struct st_wt *e, struct arena *a, struct engine_bulk *out);
void st_wt_bulk_close(struct st_wt_bulk *b);

/* ---- engine_wt_slow.c ---- */

/* done(arg, job) is called on the thread that has run the job. The threads of a
 * `background` pool have a low priority. */
struct st_wt_slow *st_wt_slow_open(struct st_wt *e, struct arena *a,
    bool background, void (*done)(void *arg, struct engine_job *job),
    void *arg);
/* Whether the worker of the job's lane has to submit it there. */
bool st_wt_slow_wants(struct st_wt_slow *p, const struct engine_job *job);
void st_wt_slow_submit(struct st_wt_slow *p, struct engine_job *job);
void st_wt_slow_close(struct st_wt_slow *p);

/* ---- engine_wt_readers.c ---- */

/* The engine that learns of this thread's waits for the disk; or NULL. */
extern _Thread_local struct engine *st_wt_timed_engine;
/* Set by each read from a file in this thread. */
extern _Thread_local bool st_wt_has_missed;
/* Counts those reads. */
extern _Thread_local unsigned st_wt_file_reads;
/* Replaces pread in WiredTiger. */
ssize_t st_wt_timed_pread(int fd, void *to, size_t bytes, off_t offset);

/* Returns NULL if the engine is to have no readers. One of their threads calls
 * done(arg, job). */
struct st_wt_readers *st_wt_readers_open(struct st_wt *e, struct arena *a,
    void (*done)(void *arg, struct engine_job *job), void *arg);
/* For a reading job without order. */
void st_wt_readers_submit(struct st_wt_readers *r, struct engine_job *job);
/* As kv_ops.prefetch. */
void st_wt_prefetch(struct kv *base, enum kv_file f, struct str key);
/* All jobs have completed. Drops the remaining prefetches. */
void st_wt_readers_close(struct st_wt_readers *r);

/* ---- engine_wt_job.c ---- */

/* Opens a session for the calling thread. Its cursors live in `a`. */
void st_wt_session(struct st_wt *e, struct wt_kv *kv, struct arena *a);
/* Marks the session of a network thread, which never waits for room in the
 * cache. Such a wait can last as long as another job's snapshot, and the node
 * would seem dead. Each write still waits where its log entry is appended. */
void st_wt_serve_network(struct wt_kv *kv);
/* Whether network threads have read so many pages that the next jobs must run
 * on threads that do wait. This bounds what they add to a full cache. */
bool st_wt_is_out_of_credit(const struct st_wt *e);
/* Runs the job until it meets no conflict, and sets its result. */
void st_wt_run(struct wt_kv *kv, struct engine_job *job);
/* Returns when everything that any thread has committed is on disk. */
void st_wt_flush(struct wt_kv *kv);

#endif
