/* The ordered key-value engine behind a node, with its flush barrier.
 *
 * Work goes in as jobs: a function over a struct kv that runs as one engine
 * transaction on an engine thread (in the simulator: at a later virtual time)
 * and completes later on the loop.  Jobs of one lane run in order; a node uses
 * the group as lane; jobs of ENGINE_LANE_ANY have no order.  A job may be run
 * again from its start after an engine conflict, so it begins by resetting what
 * it fills in, and touches nothing but its argument and the kv.
 *
 * A completed job is visible to later jobs but not durable: engine_sync
 * returns after everything whose job completed before the call is on disk.
 * Committed jobs survive a crash in order: never the later without the
 * earlier.
 *
 * An engine that cannot write ends the process (ENGINE_FULL is the exception:
 * the disk-space guard refuses writing jobs ahead of need). */
#ifndef BASE_ENGINE_H
#define BASE_ENGINE_H

#include "base/world.h"

enum kv_file { KV_ROWS, KV_INDEX, KV_LOG, KV_META, KV_HISTORY, KV_FILES };

enum engine_result {
	ENGINE_OK,
	ENGINE_ABORT, /* the job called kv_abort: nothing changed */
	ENGINE_FULL,  /* refused: disk space below the guard */
	/* A reading job has needed a corrupt row, so its results are wrong. */
	ENGINE_CORRUPT
};

/* How much disk space is left, from most to least. */
enum engine_room {
	ENGINE_ROOM_OK,
	ENGINE_ROOM_LOW,   /* leaders refuse writes that add data */
	ENGINE_ROOM_TIGHT, /* followers and background work stop adding, too */
	ENGINE_ROOM_NONE   /* every writing job gets ENGINE_FULL */
};

enum engine_kind { ENGINE_READ, ENGINE_WRITE };

struct engine_config {
	const char *dir;
	uint64_t cache_bytes;
	uint64_t scan_cache_bytes; /* storage/engine/segments.h; 0 = none */
	uint64_t log_file_bytes;
	uint64_t checkpoint_log_bytes;
	int threads;           /* engine threads; 0 = run inline on the loop */
	bool inline_reads;     /* reads of ENGINE_LANE_ANY run on the loop */
	bool inline_writes;    /* light jobs of an idle engine, too */
	uint64_t disk_reserve; /* bytes kept free; 0 = computed */
	/* How long a job is retried after conflicts before the process ends;
	 * 0 = a minute. */
	uint64_t conflict_us;
	bool auto_rebuild;       /* damaged files may be set aside */
	bool full_pages;         /* a new file of rows favours space */
	uint32_t reader_threads; /* of each pool; 0 = it is never disk-bound */
};

struct kv;     /* one engine transaction; valid inside a job */
struct kv_cur; /* a cursor of it */

/* ---- inside a job ---- */
/* On true *val is valid until the next kv_get of this job on that file, or its
 * end. */
bool kv_get(struct kv *kv, enum kv_file f, struct str key, struct str *val);
void kv_put(struct kv *kv, enum kv_file f, struct str key, struct str val);
void kv_del(struct kv *kv, enum kv_file f, struct str key);
/* Removes from <= key < to. */
void kv_del_range(
    struct kv *kv, enum kv_file f, struct str from, struct str to);
/* Declares that the job's next `n` writes to KV_ROWS or KV_INDEX are in key
 * order. If they are many, the engine stores neighbours together
 * (doc/internals/packs.md). This lasts until the next call for that file, and
 * changes no result. */
void kv_expect_run(struct kv *kv, enum kv_file f, uint32_t n);
/* Cursors: at most KV_CURSORS_MAX per job; closed at its end. */
#define KV_CURSORS_MAX 4100 /* one for each slot, and a few more */
struct kv_cur *kv_open(struct kv *kv, enum kv_file f);
/* First key >= key; last key < key. On true *k, *v are valid until the cursor
 * moves. In KV_ROWS and KV_INDEX, keys are in the order of cl_key_cmp. */
bool kv_seek(struct kv_cur *c, struct str key, struct str *k, struct str *v);
bool kv_seek_before(
    struct kv_cur *c, struct str key, struct str *k, struct str *v);
bool kv_next(struct kv_cur *c, struct str *k, struct str *v);
bool kv_prev(struct kv_cur *c, struct str *k, struct str *v);
/* As kv_put on KV_ROWS, but without a search: `key` is the one that the cursor
 * is at, and neither argument is a view into the cursor. The cursor stays
 * there. */
void kv_replace(struct kv_cur *c, struct str key, struct str val);
void kv_close(struct kv_cur *c);
/* The job's changes are dropped; done gets ENGINE_ABORT. */
void kv_abort(struct kv *kv);
/* Tells the engine that this job deletes data, so that it is worth compacting a
 * full disk afterwards. */
void kv_freed(struct kv *kv);
/* True once an engine conflict happened: leave soon, the job is run again. */
bool kv_failed(const struct kv *kv);

/* ---- outside ---- */
#define ENGINE_LANE_ANY 0u
/* For long reads: no order either, but never on the loop if there are threads.
 */
#define ENGINE_LANE_POOL (UINT64_C(1) << 63)
/* The same, but in threads of a low priority. */
#define ENGINE_LANE_BACKGROUND (ENGINE_LANE_POOL + 1)
/* For slow reads that writes wait for. They have no order, and threads of their
 * own. */
#define ENGINE_LANE_RESERVED (ENGINE_LANE_POOL + 2)
/* The slow jobs that can run at once in a lane without order, and in all
 * ordered lanes together. */
#define ENGINE_SLOW_JOBS 32u

struct engine_job {
	struct list link;
	uint64_t lane;
	enum engine_kind kind;
	void (*run)(struct kv *kv, void *arg);
	void (*done)(void *arg, enum engine_result r);
	void *arg;
	/* Complete only after a flush that covers the job: the engine may run
	 * it where it flushes, and flush for many at once. All jobs of a lane,
	 * or none. */
	bool durable;
	/* A durable job after which polling for the next one is not worth its
	 * processor time. */
	bool sporadic;
	/* A handful of operations by key: handing it to another thread and back
	 * may take longer than running it. */
	bool light;
	/* It may take any length of time, as users' expressions do. It delays
	 * only the later jobs of its lane. */
	bool slow;
	bool awaits_prefetches;      /* see engine_run_prefetch */
	_Atomic uint32_t unfinished; /* the engine's: its run and prefetches */
	struct engine_checksums *checksums; /* set by engine_submit */
	enum engine_result result;          /* the engine's */
};

struct engine_ops {
	void (*submit)(struct engine *e, struct engine_job *job);
	void (*flush)(struct engine *e, void (*done)(void *arg), void *arg);
	/* Stops taking jobs, finishes those taken, closes cleanly. */
	void (*close)(struct engine *e);
	enum engine_room (*room)(const struct engine *e);
	uint64_t (*headroom)(const struct engine *e); /* NULL: unlimited */
	uint64_t (*surplus)(const struct engine *e);  /* NULL: unlimited */
	/* In a fiber: changes the size of the cache, and returns false if that
	 * fails. Only the engine of the programs has it. */
	bool (*resize)(struct engine *e, uint64_t cache_bytes);
	void (*checkpoint)(
	    struct engine *e); /* NULL: it has no log to replay */
};

struct engine {
	const struct engine_ops *ops;
	struct world *world;
	struct engine_damage *damage; /* storage/engine/damage.h; or NULL */
	/* storage/engine/checksums.h; or NULL */
	struct engine_checksums *checksums;
	/* If set, a fiber that has waited for a job calls it first. */
	void (*after_job)(void *arg);
	void *after_job_arg;
	bool torn; /* opening has dropped an incomplete end of the log */
	/* The mean time of the latest reads of pages from the disk, or 0. */
	uint64_t page_read_us;
	_Atomic uint64_t disk_bound_until_us; /* 0: it is not disk-bound */
	/* storage/engine/change_buffer.h; or NULL */
	struct st_change_buffer *change_buffer;
	struct st_packs *packs; /* storage/engine/packs.h; or NULL */
};

struct err *engine_open(struct world *w, struct arena *a,
    const struct engine_config *conf, struct engine **out);
/* The job struct is the caller's until done. */
void engine_submit(struct engine *e, struct engine_job *job);
void engine_flush(struct engine *e, void (*done)(void *arg), void *arg);
void engine_close(struct engine *e);
enum engine_room engine_room(const struct engine *e);
/* The free bytes above ENGINE_ROOM_TIGHT. */
uint64_t engine_headroom(const struct engine *e);
/* The free bytes above the whole reserve. */
uint64_t engine_surplus(const struct engine *e);
/* True with ENGINE_ROOM_OK. */
bool engine_writable(const struct engine *e);
/* Whether jobs have lately waited for the disk, so that prefetching pays
 * (doc/internals/prefetch.md). */
bool engine_is_disk_bound(struct engine *e);
/* For an engine, on any thread: a read has waited that long for the disk. */
void engine_note_disk_wait(struct engine *e, uint64_t us);

/* In a fiber: submit and wait. Not cancellable (short by contract). */
enum engine_result engine_run(struct engine *e, uint64_t lane,
    enum engine_kind kind, void (*run)(struct kv *kv, void *arg), void *arg);
/* The same for a writing job that is light (see struct engine_job). */
enum engine_result engine_run_light(struct engine *e, uint64_t lane,
    void (*run)(struct kv *kv, void *arg), void *arg);
/* The same for a job that is slow (see struct engine_job). */
enum engine_result engine_run_slow(struct engine *e, uint64_t lane,
    enum engine_kind kind, void (*run)(struct kv *kv, void *arg), void *arg);
/* In a fiber: a writing job that is durable on return. */
enum engine_result engine_run_durable(struct engine *e, uint64_t lane,
    void (*run)(struct kv *kv, void *arg), void *arg);
/* The same for a job that is sporadic (see struct engine_job). */
enum engine_result engine_run_sporadic(struct engine *e, uint64_t lane,
    void (*run)(struct kv *kv, void *arg), void *arg);
/* In a fiber: runs a short reading job, and also waits for the pages that it
 * has requested with kv_prefetch. */
void engine_run_prefetch(
    struct engine *e, void (*run)(struct kv *kv, void *arg), void *arg);
/* In a fiber: the flush barrier. */
void engine_sync(struct engine *e);
/* In a fiber: stores what jobs have committed so far, so that the next start
 * need not replay it from the log. Jobs may go on. */
void engine_checkpoint(struct engine *e);

#endif
