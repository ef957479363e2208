/* A record of the Raft log on disk: one entry, or a run of consecutive entries
 * that were written together. The key has the index of the record's last entry,
 * so a seek for an index finds the record that holds it.
 *
 *   one entry:  its bytes (entry.h), which begin with ST_ENTRY_FORMAT
 *   a run:      ST_RUN_FORMAT 1 | count | { entry }
 *
 * The count is a varint, and each entry has a varint length. */
#ifndef STORAGE_STATE_LOGRUN_H
#define STORAGE_STATE_LOGRUN_H

#include "base/buf.h"

#define ST_RUN_FORMAT 0x81u

/* Begins a run; the caller adds `count` entries with st_run_add. */
void st_run_begin(struct buf *b, uint64_t count);
void st_run_add(struct buf *b, struct str entry);

struct st_run {
	struct cur rest;
	bool single;
	uint64_t index; /* of the entry that st_run_next returns next */
	uint64_t left;
};
/* Opens the record whose key has the index `last`. False: it is malformed. */
bool st_run_open(struct st_run *r, uint64_t last, struct str record);
/* Returns the next entry as a view into the record; false at the end. */
bool st_run_next(struct st_run *r, struct str *entry);

#endif
