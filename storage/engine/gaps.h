/* Gaps: ranges of a table's interleaved keys in which this node stores no live
 * row (doc/internals/scans.md, "Deleted rows"). Scans record them and seek past
 * them (gap_walk.h). Gaps are in memory only, and any of them may be forgotten.
 *
 *  1. A write to a *watched* table is reported before its transaction commits,
 *     and splits the gap around its key.
 *  2. The latest reports are also listed. A new gap is split at each reported
 *     key whose job had not ended when the recording job began.
 *  3. A job records nothing if such a report may be missing, because the table
 *     was not watched yet or the list has overflowed.
 *  4. A job uses only gaps that were recorded before it began. A later one may
 *     cover rows that the job's transaction still has.
 *
 * All functions may be called from any thread. */
#ifndef STORAGE_ENGINE_GAPS_H
#define STORAGE_ENGINE_GAPS_H

#include "base/buf.h"
#include "base/list.h"
#include "cluster/stamp.h"

/* The table's id, and at most 126 bytes of a primary key. */
#define ST_GAP_KEY_MAX 130u

struct st_gap_key {
	uint8_t len;
	uint8_t bytes[ST_GAP_KEY_MAX];
};

/* `key` is a row key. Only its table counts, and `pk` is the rest. */
void st_gap_key_set(struct st_gap_key *k, struct str key, struct str pk);

static inline struct str
st_gap_key_view(const struct st_gap_key *k)
{
	return str_of(k->bytes, k->len);
}

/* A gap has the rows whose shortened keys lie strictly between its bounds. */
struct st_gap {
	struct st_gap_key low, high;
	cl_stamp newest; /* at or above its tombstones */
};

/* One attempt of a job. The numbers are times on the clock of `all`. */
struct st_gap_job {
	struct st_gaps *all; /* NULL: there are no gaps */
	bool reads_only;
	bool has_written; /* a row; only the job's own thread uses this */
	uint64_t begun;
	uint64_t settled;     /* the jobs that reported up to then had ended */
	uint64_t first_write; /* its own reports are later */
	struct list link;     /* among the writers, under the lock */
};

/* ---- for engines ---- */

/* The gaps take at most about that much memory. */
struct st_gaps *st_gaps_new(struct arena *a, uint64_t bytes);
/* The engine calls these before a transaction begins and after it has ended. */
void st_gaps_begin(struct st_gap_job *j, struct st_gaps *all, bool reads_only);
void st_gaps_end(struct st_gap_job *j);
/* Reports that the job stores a row or a tombstone under an interleaved key. */
void st_gaps_write(struct st_gap_job *j, struct str key);

/* ---- for scans ---- */

enum st_gap_answer {
	ST_GAP_NONE,
	ST_GAP_FOUND,
	ST_GAP_TOO_NEW /* only a later job may use it */
};
/* Finds the gap that has the keys right after `at`, or right before it. */
enum st_gap_answer st_gaps_find(struct st_gap_job *j,
    const struct st_gap_key *at, bool reverse, struct st_gap *out);
/* Records that the job's transaction has no live row in the gap. Finding that
 * out took so many steps. It also starts to watch the table. */
void st_gaps_add(
    struct st_gap_job *j, const struct st_gap *gap, uint32_t steps);

#endif
