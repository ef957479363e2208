/* The key ranges that have passed out of a Raft group and into it, by its
 * Freeze and Adopt entries. They are part of the group's replicated state. Only
 * the catalog tells whether a transfer then arrived or was cancelled.
 *
 * Format 1 of the record, with varints:
 *
 *   format 1 | for the Freezes, and then for the Adopts:
 *              unlisted | count | { number | ranges, with their length }
 *   ranges:    { table 4 | start | end }, as in the entries */
#ifndef STORAGE_STATE_PASSED_H
#define STORAGE_STATE_PASSED_H

#include "cluster/shards.h"
#include "storage/state/owned.h"

#define ST_PASSED_RECORD 'o'
/* The limits in each direction. The oldest entries become unlisted. */
#define ST_PASSED_ENTRIES 64u
#define ST_PASSED_BYTES   (128u << 10)

/* ---- the ranges of one entry ---- */

void st_ranges_add(
    struct buf *ranges, uint32_t table, struct cl_key_range keys);
/* The ranges for the Freeze (CL_ANY_GROUP) or a target's Adopt of the transfer
 * in progress. They are empty below CL_FEATURE_LOGGED_RANGES, or if they exceed
 * the limit. */
struct str st_ranges_in_transfer(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, uint16_t target);
/* The same for the adoption of whole tables. */
struct str st_ranges_of_tables(struct arena *a, const struct cl_catalog *c,
    const struct st_schema *tables, uint32_t n);
bool st_ranges_next(struct cur *c, uint32_t *table, struct cl_key_range *keys);
bool st_ranges_are_valid(struct str ranges);
bool st_ranges_overlap(
    struct str ranges, uint32_t table, struct cl_key_range keys);

/* ---- the ranges of a log ---- */

struct st_passages {
	/* Entries up to this number may have concerned any key. */
	uint32_t unlisted;
	uint32_t n;
	struct st_passage {
		uint32_t number;
		struct str ranges;
	} list[ST_PASSED_ENTRIES]; /* by ascending number */
};

struct st_passed {
	struct st_passages frozen, adopted;
};

void st_key_passed(struct buf *b, struct st_gid gid);
void st_passed_put(struct buf *b, const struct st_passed *p);
/* Reads the record of a group in the state `o`; *p points into it. Entries that
 * it lacks are unlisted, and so are all if it is absent or malformed. */
void st_passed_get(
    struct str record, const struct st_owned *o, struct st_passed *p);
/* The same in an engine job, for the stored record. */
struct st_passed *st_passed_read(struct kv *kv, struct arena *a,
    struct st_gid gid, const struct st_owned *o);
/* Continues with the log's next entry, which must outlive *p. */
void st_passed_take(struct st_passed *p, const struct st_entry *e);

uint32_t st_passages_last(const struct st_passages *p);
/* Whether an entry with a number above `since` may concern one of the keys. */
bool st_passages_concern(const struct st_passages *p, uint32_t since,
    uint32_t table, struct cl_key_range keys);

#endif
