/* Merges the removed entries of an index (history.h). Those of one epoch form a
 * sorted *run*, and a snapshot has to search each run from its own epoch on. A
 * record may lie in any later epoch too, so a merge moves the runs of a *block*
 * of epochs into the last of them. Blocks grow fourfold with their age, which
 * leaves a snapshot a logarithmic number of runs. */
#ifndef STORAGE_ROWS_HISTORY_MERGE_H
#define STORAGE_ROWS_HISTORY_MERGE_H

#include "storage/rows/history.h"

/* Returns the epoch after the largest block around `epoch` that may be merged
 * in the epoch `now`; 0 if there is none yet. */
uint32_t st_merge_block_end(uint32_t epoch, uint32_t now);

/* A series of jobs that merges the runs in the epochs from `first` to `end`,
 * which is excluded. The caller sets the other fields to zero. */
struct st_entry_merge {
	struct arena *arena; /* a root */
	uint32_t index, first, end;
	struct str from; /* the previous job's `next` */
	uint32_t target; /* the epoch of the last run */
	struct str next; /* out, in `arena`; empty: the merge is complete */
};
/* In a job. Returns whether it has written. */
bool st_merge_entries(struct kv *kv, struct st_entry_merge *m);

#endif
