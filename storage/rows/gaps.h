/* Gaps: ranges of a table's primary keys in which this node has no live row.
 *
 * A deleted row stays for a while as a tombstone. A scan that meets a long run
 * of tombstones records it here, and later scans seek past it. Gaps are kept in
 * memory only, for interleaved keys only, and any of them may be forgotten.
 *
 * Every writer reports a new live row before its transaction commits. A gap is
 * recorded in three steps, so that no row escapes both the report and the walk:
 *
 *  1. st_gaps_watch starts to collect the reports.
 *  2. The caller waits for the writing jobs that were submitted before that.
 *  3. It walks over the tombstones, and calls st_gaps_publish.
 *
 * All functions may be called from any thread. */
#ifndef STORAGE_ROWS_GAPS_H
#define STORAGE_ROWS_GAPS_H

#include "base/buf.h"
#include "cluster/stamp.h"

/* Primary keys are compared by so many leading bytes. */
#define ST_GAP_KEY_MAX 126u

/* Such a beginning of a primary key; empty: the end of the table. */
struct st_gap_key {
	uint16_t len;
	uint8_t bytes[ST_GAP_KEY_MAX];
};
void st_gap_key_set(struct st_gap_key *k, struct str pk);

struct st_gaps;
struct st_gap;

struct st_gaps *st_gaps_new(struct arena *a);
/* Reports a row key that gets a live row and had none. */
void st_gaps_insert(struct st_gaps *g, struct str key);

/* Watches the keys after `from`, or before it. Returns NULL if another caller
 * watches that table, or too many watch others. */
struct st_gap *st_gaps_watch(struct st_gaps *g, uint32_t table,
    const struct st_gap_key *from, bool reverse);
/* Ends the watch: the walk found no live row between `from` and `to`, and no
 * tombstone above `newest`. */
void st_gaps_publish(struct st_gaps *g, struct st_gap *watch,
    const struct st_gap_key *to, cl_stamp newest);

/* A reader takes this number before its transaction begins. A later gap may
 * cover rows that the transaction still sees. */
uint64_t st_gaps_version(const struct st_gaps *g);
/* If the primary key lies in a gap of that version or before, sets *end to the
 * key at which the gap ends in that direction. Rows that begin with *end are
 * outside the gap. Unless `snapshot` is 0, the gap has no tombstone above it.
 */
bool st_gaps_find(struct st_gaps *g, uint64_t version, cl_stamp snapshot,
    uint32_t table, struct str pk, bool reverse, struct st_gap_key *end);

#endif
