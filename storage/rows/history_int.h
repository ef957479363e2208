/* The keys of the history (history.h), for the files that read and write it. */
#ifndef STORAGE_ROWS_HISTORY_INT_H
#define STORAGE_ROWS_HISTORY_INT_H

#include "storage/rows/history.h"

enum st_history_kind {
	ST_HISTORY_CHANGES = 'C',
	ST_HISTORY_HORIZON = 'H',
	ST_HISTORY_ENTRY = 'I',
	ST_HISTORY_MILESTONE = 'M',
	ST_HISTORY_PACK = 'P',
	ST_HISTORY_ROW = 'R'
};

#define ST_HISTORY_FORMAT 1u /* of packs */

#define ST_HISTORY_HEAD 9u /* id, epoch and kind */
#define ST_EPOCH_SHIFT  27u
#define ST_PERIOD_SHIFT 23u
#define ST_PERIODS      (1u << (ST_EPOCH_SHIFT - ST_PERIOD_SHIFT))

static inline uint32_t
st_history_epoch(cl_stamp stamp)
{
	uint64_t epoch = stamp >> ST_EPOCH_SHIFT;

	return epoch < UINT32_MAX ? (uint32_t)epoch : UINT32_MAX - 1;
}

/* Replaces the buffer's content by the beginning of a key. */
void st_history_head(
    struct buf *b, uint32_t id, uint32_t epoch, enum st_history_kind kind);
/* Returns the first epoch from `epoch` on in which the id has records;
 * UINT32_MAX if there is none. */
uint32_t st_history_next_epoch(
    struct kv_cur *c, struct buf *scratch, uint32_t id, uint32_t epoch);
/* Returns the first epoch from `epoch` on in which the index has removed
 * entries. Returns at least `end` if there is none before that. */
uint32_t st_history_next_run(struct kv_cur *c, struct buf *scratch,
    uint32_t index, uint32_t epoch, uint32_t end);
/* For st_history_take_scattered. */
void st_history_note_scattered(
    const struct st_history *h, uint32_t index, uint32_t epoch);
/* Finds the row's oldest record with a stamp in (after, upto], in the period of
 * `upto`, or else the packed or covered one of `upto`. *row is good until the
 * cursor moves or `scratch` changes. It may be a delta, and is empty if the
 * version is corrupt. */
bool st_history_find(struct kv_cur *c, struct buf *scratch, struct str key,
    cl_stamp after, cl_stamp upto, struct str *row);
/* Appends an old version in its stored form, which is that of a row
 * (storage/engine/checksums.h). */
void st_history_seal(const struct kv *kv, struct buf *b, struct str key,
    struct str row, bool with_length);
/* Strips the checksum. If the version is corrupt, it reports the key, empties
 * *row and returns false. */
bool st_history_unseal(struct kv *kv, struct str key, struct str *row);
/* Reports that an old version of the row is corrupt. */
void st_history_corrupt(struct kv *kv, struct str key);
/* Stores a record 'I', unless the one with its key has a later stamp. */
void st_history_put_later(struct kv *kv, struct str key, struct str value);
/* As st_history_put_entry, but it keeps a later removal of the entry. */
void st_history_merge_entry(struct kv *kv, struct buf *scratch, struct str key,
    struct str value, cl_stamp stamp);

#endif
