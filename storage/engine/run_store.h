/* The records and blocks of the runs of buffered_runs.h, for run_overlay.c and
 * run_merge.c. A run's record is
 *
 *   format 1 | number | oldest | newest | into | bytes | first key | last key
 *
 * with varints, and a length before each key. All keys are in their stored
 * forms. */
#ifndef STORAGE_ENGINE_RUN_STORE_H
#define STORAGE_ENGINE_RUN_STORE_H

#include "storage/engine/kv.h"
#include "storage/engine/pack.h"
#include "storage/engine/presence.h"

#define ST_RUN_RECORDS       STR("i\3")
#define ST_RUN_BLOCKS        STR("i\5")
#define ST_RUN_RECORD_FORMAT 1
#define ST_RUN_ID_BYTES      4u

/* Slots are reused, so that a reader passes few deleted records. Batches leave
 * some to the merges. */
#define ST_RUN_SLOTS     64u
#define ST_RUNS_MAX      48u
#define ST_RUN_INTO_FILE UINT64_MAX

struct st_runs {
	struct st_presence presence;
	/* The numbers of runs also serve as a clock. */
	_Atomic uint64_t next_number;
	_Atomic uint64_t last_large; /* at the start of a large batch */
	_Atomic uint64_t idle_below; /* at the last but one st_runs_age */

	/* The loop owns the rest. */
	uint64_t aged_at;  /* the clock at the last st_runs_age */
	uint32_t setbacks; /* recent conflicts of merges */
	uint64_t next_set; /* the file and id with which a merge begins */
};

struct st_buffered_run {
	uint8_t slot;
	uint64_t number; /* of its blocks */
	/* The numbers of the batches that it has. Runs are ordered by `oldest`
	 * and then `number`. */
	uint64_t oldest, newest;
	/* The run into which it is being merged; ST_RUN_INTO_FILE; or 0. */
	uint64_t into;
	uint64_t bytes; /* that were appended */
	/* Bounds of its keys, so that no search passes deleted blocks. They are
	 * empty until it gets a block. */
	struct str first, last;
};

/* A position in a run. It has a copy of its block. */
struct st_run_reader {
	const struct st_buffered_run *run;
	bool valid;
	bool consumes; /* it deletes the blocks that it leaves */
	uint32_t at;
	uint64_t edits; /* of the job, when it read the block */
	struct buf bytes;
	struct st_pack block; /* n = 0: none */
};

/* The runs of one id in one file, as a job sees them. */
struct st_run_set {
	enum kv_file file;
	uint32_t id;
	uint32_t n;
	uint64_t slots; /* a bit for each that is taken */
	struct st_buffered_run list[ST_RUN_SLOTS]; /* the oldest first */
	struct st_run_reader *readers;             /* for operations by key */
	struct st_run_set *next;
};

struct st_run_writer {
	struct st_run_set *set; /* NULL: it has no run */
	struct st_buffered_run run;
	struct buf last;
	uint32_t n, used;
	struct st_pack_record records[ST_PACK_RECORDS];
	char bytes[ST_PACK_BYTES];
};

/* A search of the file from `near` has found nothing before `found`. */
#define ST_RUN_GAPS 4u
struct st_run_gap {
	struct buf near;  /* without an arena: unused */
	struct buf found; /* empty: the end of the file */
	bool forward;
	uint64_t writes; /* of the job, then */
};

/* What an attempt keeps in its scratch arena. */
struct st_runs_view {
	struct buf key, value;
	uint64_t edits;  /* of blocks */
	uint64_t writes; /* to both files */
	struct st_run_set *sets;
	struct st_runs_file {
		/* No id in [clear_from, clear_to) has runs. */
		uint64_t clear_from, clear_to;
		bool has_end; /* clear_to has runs, or is above all ids */
		struct buf found, previous;
		struct st_run_gap gaps[ST_RUN_GAPS];
		uint32_t next_gap;
		struct st_run_writer *writer; /* or NULL */
		bool is_unsorted; /* the rest of the batch forms no run */
	} files[KV_FILES];
	struct st_run_cursor *idle;
};

struct st_runs_view *st_runs_view(struct kv *kv);

/* ---- records ---- */

bool st_run_decode(struct str value, struct st_buffered_run *r);
/* For qsort: the oldest run first. */
int st_run_by_age(const void *left, const void *right);
void st_run_store(
    struct kv *kv, const struct st_run_set *s, const struct st_buffered_run *r);
void st_run_drop(struct kv *kv, const struct st_run_set *s, uint8_t slot);
/* Stores the guards, unless they exist. */
void st_run_guards(struct kv *kv);
/* Returns whether there are runs, and sets *highest to their highest number. */
bool st_runs_discover(struct kv *kv, uint64_t *highest);

/* Finds the nearest id from *id on that has runs, in that direction. */
bool st_run_next_id(struct kv *kv, enum kv_file f, uint32_t *id, bool forward);
/* The set is valid for the attempt. A damaged record has only its slot in it,
 * and makes the job corrupt. */
struct st_run_set *st_run_set_read(struct kv *kv, enum kv_file f, uint32_t id);

/* ---- reading ---- */

struct st_run_reader *st_run_readers(struct kv *kv, uint32_t n);
void st_run_reader_open(
    struct st_run_reader *r, const struct st_buffered_run *run);
/* Goes to the first record from `key` on, or to the last one before it. */
void st_run_seek(
    struct kv *kv, struct st_run_reader *r, struct str key, bool forward);
void st_run_step(struct kv *kv, struct st_run_reader *r, bool forward);

static inline struct str
st_run_key(const struct st_run_reader *r)
{
	return st_pack_key(&r->block, r->at);
}

static inline struct str
st_run_value(const struct st_run_reader *r)
{
	return st_pack_value(&r->block, r->at);
}

/* Of readers in the order of their runs: returns the newest one with the
 * nearest key, or NULL. */
struct st_run_reader *st_run_nearest(
    struct st_run_reader *list, uint32_t n, bool forward);
/* Steps those that are at the key, which must not lie in their blocks. */
void st_run_pass(struct kv *kv, struct st_run_reader *list, uint32_t n,
    struct str key, bool forward);

/* ---- writing ---- */

/* Removes the records at the positions [from, to) of the reader's block. The
 * reader has to seek afterwards. */
void st_run_cut(
    struct kv *kv, struct st_run_reader *r, uint32_t from, uint32_t to);
/* Removes the records with keys in [from, to). */
void st_run_remove(
    struct kv *kv, struct st_run_reader *r, struct str from, struct str to);

/* Gives the writer a run without blocks. The set has a free slot. */
void st_run_create(
    struct kv *kv, struct st_run_writer *w, struct st_run_set *s);
/* Lets it go on with a stored run. */
void st_run_resume(struct kv *kv, struct st_run_writer *w, struct st_run_set *s,
    const struct st_buffered_run *run);
/* The record fits into a block, and its key is above all those of the run. */
void st_run_append(
    struct kv *kv, struct st_run_writer *w, struct str key, struct str value);
/* Takes the last appended record back if it has this key. */
void st_run_retract(struct st_run_writer *w, struct str key);
/* Stores the last block, and the run's record. */
void st_run_close(struct kv *kv, struct st_run_writer *w);

#endif
