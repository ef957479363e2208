/* What an engine implements behind base/engine.h's kv_ calls.  Two engines may
 * be linked into one program, so a transaction and a cursor each carry their
 * operations. */
#ifndef STORAGE_ENGINE_KV_H
#define STORAGE_ENGINE_KV_H

#include "base/buf.h"
#include "base/engine.h"
#include "cluster/row.h"
#include "storage/engine/change_buffer.h"
#include "storage/engine/gaps.h"
#include "storage/engine/range_tombstones.h"
#include "storage/engine/segments.h"

/* A cursor on KV_INDEX may need a second one for the change buffer, and the
 * searches for packs and runs have their own. */
#define KV_ENGINE_CURSORS_MAX (2 * KV_CURSORS_MAX + 8)

struct kv_ops {
	bool (*get)(
	    struct kv *kv, enum kv_file f, struct str key, struct str *val);
	void (*put)(
	    struct kv *kv, enum kv_file f, struct str key, struct str val);
	void (*del)(struct kv *kv, enum kv_file f, struct str key);
	void (*del_range)(
	    struct kv *kv, enum kv_file f, struct str from, struct str to);
	struct kv_cur *(*open)(struct kv *kv, enum kv_file f);
	bool (*seek)(
	    struct kv_cur *c, struct str key, struct str *k, struct str *v);
	bool (*seek_before)(
	    struct kv_cur *c, struct str key, struct str *k, struct str *v);
	bool (*next)(struct kv_cur *c, struct str *k, struct str *v);
	bool (*prev)(struct kv_cur *c, struct str *k, struct str *v);
	void (*close)(struct kv_cur *c);
	/* Needed only if kv.engine is set. */
	void (*prefetch)(struct kv *kv, enum kv_file f, struct str key);
	/* Grows by what the job reads from files. Not of a view. */
	uint64_t (*bytes_read)(struct kv *kv);
};

/* Embedded at the start of an engine's own structs. */
struct kv {
	const struct kv_ops *ops;
	struct world *world;   /* a job may only read its clocks */
	struct engine *engine; /* NULL: it does not prefetch */
	/* The records that the job's walk has passed in earlier jobs, or is
	 * sure to pass. A job may set it, so that its cursors read further
	 * ahead. */
	uint32_t walked;
	bool aborted;
	bool failed;
	bool freed;   /* see kv_freed */
	bool corrupt; /* see kv_need_row */
	/* The job is a check, which reports corrupt rows by itself. */
	bool inspects;
	struct engine_checksums *checksums; /* of the job; or NULL */
	/* It lies over another one, and gets keys with their slots. */
	bool is_view;
	/* A job sets this if the rows that it gets are about to be written. */
	bool precedes_write;
	/* A job sets this if most of what it writes came in write blocks. The
	 * engine's log then does not compress that again. */
	bool writes_blocks;
	/* During a put: a cursor that is at its key, or NULL. */
	struct kv_cur *at_key;
	/* During a put: a stored key is to stay, and the engine clears this
	 * then. */
	bool only_new;
	/* Bytes of dropped tables and indexes that the job has removed. The job
	 * counts them, so that the engine knows when to shrink its files. */
	uint64_t dropped;
	uint64_t pruned; /* other bytes that it has removed by ranges */
	/* For the stored forms of interleaved keys; NULL until a job needs it.
	 */
	struct arena *scratch;
	struct buf key, value;
	struct st_segment_job cached;       /* not of a view */
	struct st_gap_job gaps;             /* likewise */
	struct st_range_hints *range_hints; /* NULL: there are no ranges */
	struct st_range_cache *range_cache; /* in `scratch`; or NULL */
	uint8_t tombstone[CL_ROW_HEADER];   /* of kv_get's covered row */
	struct st_buffer_job buffered;      /* not of a view */
	struct st_packer *packer;           /* packs.h; or NULL */
};

struct kv_cur {
	const struct kv_ops *ops;
	struct kv *kv;
	enum kv_file file;
	bool has_slots; /* its file may have interleaved keys */
	struct buf key; /* the present key with its slot */
	/* A range covers the present row, and `tombstone` stands in for it. */
	bool covered;
	struct str stored;
	uint8_t tombstone[CL_ROW_HEADER];
	uint64_t moves; /* a step adds 1, and a seek 2 */
	/* For read-ahead: the steps since the last seek, and their keys. */
	uint64_t steps;
	struct kv_walk *walk; /* in kv.scratch; or NULL */
};

/* As kv_get, but a record that is stored with another slot counts as absent. */
bool kv_get_exact(
    struct kv *kv, enum kv_file f, struct str key, struct str *val);

/* As kv_put, but returns false and writes nothing if the key is stored. That
 * takes one search, where kv_get and kv_put take two. Not for KV_INDEX or
 * KV_HISTORY. */
bool kv_put_new(struct kv *kv, enum kv_file f, struct str key, struct str val);

/* Copies the row that a range with this stamp covers to `row`. Returns false if
 * there is none. */
bool kv_get_covered(
    struct kv *kv, struct str key, cl_stamp stamp, struct buf *row);

/* Returns whether the row fails its checksum, without reporting it. *stored is
 * then what follows its slot. */
bool kv_get_corrupt(struct kv *kv, struct str key, struct str *stored);
/* Stores such bytes as they are. */
void kv_put_corrupt(struct kv *kv, struct str key, struct str stored);
/* The checksum with which the row would be stored. */
uint32_t kv_row_checksum(struct kv *kv, struct str key, struct str row);

/* These three take keys and values as the engine has them, so they also reach a
 * record whose slot field is damaged. Other cursors pass over it. */
struct kv_cur *kv_open_stored(struct kv *kv, enum kv_file f);
/* Removes the record if it still has that value. */
void kv_del_stored(
    struct kv *kv, enum kv_file f, struct str key, struct str val);
/* Whether the row has a checksum, and that is right for the key. */
bool kv_checksum_matches(struct str key, struct str val);

/* Declares that the job's result depends on a row that a cursor has returned.
 * If that is corrupt, a reading job gets ENGINE_CORRUPT. kv_get implies this.
 */
void kv_need_row(struct kv *kv, struct str row);
/* For an engine: the result of the job's last attempt. */
enum engine_result kv_result(const struct kv *kv, enum engine_kind kind);

/* An arena that lasts for the present attempt of the job. */
struct arena *kv_scratch(struct kv *kv);
/* An engine calls this after each attempt of a job. */
void kv_end(struct kv *kv);

#endif
