/* What the parts of the layer of packs (packs.h) share:
 *
 *   packs.c           attempts, and which keys may be in packs
 *   pack_conflicts.c  the validation of concurrent jobs
 *   pack_draft.c      writing packs
 *   packed_file.c     the operations by key
 *   packed_cursor.c   cursors */
#ifndef STORAGE_ENGINE_PACKS_INT_H
#define STORAGE_ENGINE_PACKS_INT_H

#include <pthread.h>
#include <stdatomic.h>

#include "storage/engine/kv.h"
#include "storage/engine/pack.h"
#include "storage/engine/packs.h"

#define PACKED_FILES 2u /* KV_ROWS and KV_INDEX */
/* Fewer neighbours stay loose. So does a larger record, which gains little,
 * and makes lookups beyond the cache read more. */
#define PACK_RECORDS_MIN  4u
#define PACK_RECORD_BYTES 256u

#define HINT_WORDS 2048u
#define ID_CLASSES 64u

/* The keys that an attempt has written under one id, by their beginnings. */
#define SPAN_KEY_BYTES 32u
#define SPANS_MAX      12u
struct span {
	uint8_t first[SPAN_KEY_BYTES], last[SPAN_KEY_BYTES];
	uint8_t file;
	bool packed; /* into new packs */
};

#define NOTES 512u
struct note {
	struct span span;
	uint64_t ended; /* the clock after its commit */
};

struct st_packs {
	_Atomic uint32_t run_min;
	/* A bit for each file and id, modulo their number. It is set before a
	 * pack is committed, and never cleared. */
	_Atomic uint64_t hints[HINT_WORDS];
	_Atomic bool has_hints; /* of earlier processes */
	_Atomic uint32_t editors;
	/* Jobs that have failed validation and are still retrying. */
	_Atomic uint32_t losers;
	/* It counts the commits of jobs that have spans. */
	_Atomic uint64_t clock;
	/* The clock after the last new pack of these ids; UINT64_MAX while a
	 * job is committing one. */
	_Atomic uint64_t packed_at[ID_CLASSES];

	pthread_mutex_t lock; /* for the rest, and to change the last two */
	struct list committing;
	uint64_t last_packed; /* of all ids */
	uint64_t n_notes;
	struct note notes[NOTES]; /* a ring of the latest committed spans */
};

/* Keys that no pack covered when a job looked. */
#define CLEAR_KEY_BYTES 48u
#define CLEAR_SETS      16u
#define CLEAR_WAYS      4u
struct clear_range {
	char from[CLEAR_KEY_BYTES], to[CLEAR_KEY_BYTES];
	uint8_t from_len, to_len; /* from_len 0: unused */
	uint8_t file, uses;
	bool has_end; /* `to` belongs to it */
	bool is_cut;  /* the keys that begin with `from` do not */
	uint64_t begun, attempt;
};

struct draft_record {
	size_t at, key_len, value_len; /* in draft.bytes */
	bool changed, removed;
};

/* The records of a key range that the job has yet to give to the engine. */
#define DRAFT_RECORDS (2 * ST_PACK_RECORDS)
struct draft {
	enum {
		DRAFT_NONE,
		DRAFT_RUN, /* new records; the engine has none in [from, to) */
		DRAFT_EDIT /* those of the engine's pack with [from, to] */
	} kind;
	struct buf from, to, bytes;
	uint32_t n, changes;
	uint32_t highest; /* the position of the last changed record */
	bool has_packed;  /* a run */
	bool must_split;  /* an edit */
	struct draft_record records[DRAFT_RECORDS];
};

/* An engine cursor at the first record from some key on. */
struct finder {
	struct kv_cur *cursor; /* NULL until it is needed */
	struct str key, value;
	bool found, is_pack;
	uint64_t version;
	struct st_pack pack;
};

/* One file during one attempt. */
struct packed_file {
	enum kv_file file;
	uint64_t version; /* it counts the job's writes of packs */
	bool in_run, keeps_packs;
	/* After a run that was too short, so many puts start none. */
	uint32_t pause, backoff;
	uint32_t marked; /* an id that is known to have its marker; or 0 */
	struct finder reader, writer;
	struct buf found; /* a value of the draft that a get has returned */
	struct draft draft;
};

struct st_packer {
	struct st_packs *packs;
	const struct kv_ops *engine;
	struct clear_range clear[CLEAR_SETS][CLEAR_WAYS];

	/* Of the job. */
	uint32_t failures;
	bool has_lost;
	bool is_remedy;
	struct arena *met_arena; /* a root; NULL until it is needed */
	struct buf met;          /* file 1 | key, with its length */
	size_t remedied;         /* bytes of that */

	/* Of the attempt. Buffers are in its scratch arena. */
	struct kv *kv;
	uint64_t attempt; /* its number in this thread */
	uint64_t begun;   /* the clock before its snapshot */
	uint64_t records_packed, packs_changed;
	bool edits;
	struct list link; /* in packs->committing, if `validated` */
	bool validated;
	uint32_t n_spans;
	struct span spans[SPANS_MAX];
	struct buf encoded;
	struct packed_cursor *idle;
	struct packed_file files[PACKED_FILES];
};

struct packed_cursor {
	struct kv_cur base;
	struct st_packer *packer;
	struct packed_file *file;
	struct kv_cur *inner;
	struct str key; /* the present one; empty: none */
	struct buf saved;
	uint64_t version; /* of the file, when `inner` last moved */
	bool in_pack;
	uint32_t at;
	struct st_pack pack;
	struct packed_cursor *next_idle;
};

/* Makes `b` a buffer of this attempt, if it is none yet. */
static inline struct buf *
st_attempt_buf(struct st_packer *x, struct buf *b)
{
	if (!b->arena)
		buf_init(b, kv_scratch(x->kv));
	return b;
}

/* ---- packs.c ---- */

/* The key is interleaved. */
bool st_id_may_have_packs(
    const struct st_packs *p, enum kv_file f, struct str key);
/* False if no pack covers the key, which may be of any form. */
bool st_key_may_be_packed(struct st_packer *x, enum kv_file f, struct str key);
/* Notes that no pack covers the keys from `key` to the engine's next record. */
void st_note_clear(struct st_packer *x, enum kv_file f, struct str key,
    struct str end, bool has_end);
/* Before the job stores a new pack with this key. */
void st_announce_pack(
    struct st_packer *x, struct packed_file *pf, struct str key);
/* After a range up to `end` was deleted: removes the marker of the key's id if
 * that has no record left. */
void st_retire_marker(struct st_packer *x, struct packed_file *pf,
    struct str key, struct str end);
/* Before the job changes the pack that covers the key. */
void st_note_edit(struct st_packer *x, enum kv_file f, struct str key);

/* ---- pack_conflicts.c ---- */

static inline uint32_t
st_id_class(const void *key)
{
	return ((const uint8_t *)key)[3] % ID_CLASSES;
}

/* Adds the keys from `first` to `last` to the attempt's spans. */
void st_span_add(struct st_packer *x, enum kv_file f, bool packed,
    struct str first, struct str last);
/* Returns false if the attempt must not commit. */
bool st_spans_validate(struct st_packer *x);
/* After the commit or rollback of a validated attempt. */
void st_spans_publish(struct st_packer *x);

/* ---- pack_draft.c ---- */

bool st_draft_covers(const struct draft *d, struct str key);
/* The engine has no record from `key` to before `limit`. */
void st_draft_begin_run(struct st_packer *x, struct packed_file *pf,
    struct str key, struct str limit);
void st_draft_begin_edit(
    struct st_packer *x, struct packed_file *pf, const struct st_pack *pack);
/* Returns the draft's live record with that key, or NULL. */
const struct draft_record *st_draft_find(const struct draft *d, struct str key);
struct st_pack_record st_draft_record(
    const struct draft *d, const struct draft_record *r);
/* Stores a key that the draft covers, or removes it if `value` is NULL. Returns
 * false if the draft cannot take that change. */
bool st_draft_write(struct st_packer *x, struct packed_file *pf, struct str key,
    const struct str *value);
/* Of an edit: the records in [from, to] of its positions become loose. */
void st_draft_loosen(struct draft *d, uint32_t from, uint32_t to);
/* Gives the draft to the engine, if there is one. */
void st_draft_flush(struct st_packer *x, struct packed_file *pf);

/* ---- packed_file.c ---- */

extern const struct kv_ops st_packed_ops;
/* Makes all records of the pack that covers the key loose. */
void st_unpack(struct st_packer *x, enum kv_file f, struct str key);

/* ---- packed_cursor.c ---- */

struct kv_cur *st_packed_open(struct kv *kv, enum kv_file f);
/* Before a put at the cursor's key: returns the engine's cursor if that is at
 * this record, and otherwise NULL. */
struct kv_cur *st_packed_cursor_at(struct kv_cur *c, struct str key);

#endif
