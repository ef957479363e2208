/* Group commit for Raft groups with a single replica: how long the log waits
 * for more entries before it flushes. A pure structure: no fiber, no clock.
 *
 * A fast disk flushes every two or three entries, and the flushes then take
 * more processor time than the entries. While many sessions are writing, a
 * batch therefore waits for half of them, which leaves the other half to run
 * during the flush. A few sessions, or writers that queue for one row, never
 * wait. */
#ifndef STORAGE_STATE_GATHER_H
#define STORAGE_STATE_GATHER_H

#include <stdint.h>

#define ST_GATHER_SESSIONS 128u
/* The longest time from the beginning of one batch to that of the next. */
#define ST_GATHER_MAX_US 1000u

struct st_gather {
	/* When a session's entry was last in a batch, by the hash of its id. */
	uint64_t seen_us[ST_GATHER_SESSIONS];
	uint64_t flush_us; /* a moving average */
	/* The next batch begins with so many entries, or at that time. */
	uint32_t wanted;
	uint64_t until_us;
};

/* An entry of that session (16 bytes) is in the batch that begins now. */
void st_gather_session(
    struct st_gather *g, const uint8_t *session, uint64_t now_us);
/* A batch of `entries` is on disk; sets `wanted` and `until_us`. */
void st_gather_flushed(
    struct st_gather *g, uint32_t entries, uint64_t begun_us, uint64_t now_us);

#endif
