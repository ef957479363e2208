/* Decides when a node with enough disk space shrinks its files. That takes
 * several checkpoints, so it happens only
 *
 * 1. after tables or indexes were dropped that were a fair part of the data,
 *    and three more times within about a minute;
 * 2. when the node has become quiet after many writes; and
 * 3. when it is quiet and has trimmed its Raft logs soon after either. */
#ifndef STORAGE_ENGINE_TIDY_H
#define STORAGE_ENGINE_TIDY_H

#include <stdbool.h>
#include <stdint.h>

/* What jobs have done to the files. */
struct st_churn {
	uint64_t written; /* bytes */
	uint64_t dropped; /* bytes of dropped tables and indexes */
	uint64_t keys;    /* that were written or deleted */
	bool trimmed;     /* a range of keys of unknown size was removed */
	bool uncommitted; /* a large transaction is still writing */
};

/* Starts as all zero. */
struct st_tidy {
	struct st_churn since; /* the start of the last compaction */
	uint64_t dropped_us;   /* the last time that something was dropped */
	uint64_t quiet_from_us, quiet_written;
	uint64_t aftermath_until_us;
	bool unfinished; /* the last compaction used up its time */
	bool shrinking;  /* but the files became smaller, or a retry is left */
	uint8_t retries; /* left for the compaction after a drop */
	uint8_t repeats; /* of that compaction, once it has ended */
	/* Its last run, or a later purge or large transaction. */
	uint64_t repeat_from_us;
};

void st_tidy_note(struct st_tidy *t, uint64_t now_us, const struct st_churn *c);
/* Whether a compaction that starts now is for a drop, and so must not give way
 * to writes. */
bool st_tidy_follows_drop(const struct st_tidy *t, uint64_t now_us);
/* Returns true if a compaction of files that take `file_bytes` is to start now.
 */
bool st_tidy_begin(struct st_tidy *t, uint64_t now_us, uint64_t file_bytes);
void st_tidy_end(struct st_tidy *t, bool finished, bool shrank);

#endif
