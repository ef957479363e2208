/* Bits of the `hints` of a scan request. Each one allows a node to read less.
 * They are sent from CL_FEATURE_SCAN_OPTIONS on. */
#ifndef CLUSTER_SCAN_HINTS_H
#define CLUSTER_SCAN_HINTS_H

#include <stdint.h>

/* The reader needs no row stamps, so a node may make rows of index entries. */
#define CL_HINT_INDEX_ONLY 1u
/* A wanted row is in the candidate ranges of every index that has some. */
#define CL_HINT_INTERSECT 2u
/* The candidate ranges omit the key's first column, which may have any value.
 */
#define CL_HINT_SKIP_FIRST 4u
/* The ranges probably have more than CL_ENTRIES_MANY entries. */
#define CL_HINT_MANY 8u
/* For a scan of versions, and no mere hint: chunks are left out, and each key
 * ends with the live version that its first change replaced, if there is one.
 */
#define CL_HINT_CHANGES 16u
/* The planner asks, so the scan may ignore the unapplied rows of large
 * transactions. From CL_FEATURE_PUSHING on. */
#define CL_HINT_ESTIMATE 32u
/* No hint: each page is to have the row counts that EXPLAIN ANALYZE shows. From
 * CL_FEATURE_MONITORING on. */
#define CL_HINT_COUNT_ROWS 64u
/* No hint: other nodes run the same expressions at the same time, so a crash
 * could cost the quorum. From CL_FEATURE_FAN_OUT on. */
#define CL_HINT_FAN_OUT 128u

/* A node reads so many index entries at once. Of more, it lists the keys. */
#define CL_ENTRIES_MANY 1000u
/* It reads the whole table instead of listing one in so many rows, or more keys
 * than the maximum. A seek counts as several entries. */
#define CL_LISTED_SHARE 3u
#define CL_LISTED_MAX   (1u << 18)
#define CL_SEEK_ENTRIES 2u

/* The 16 bits from this one up stay in the gateway. For a reader that will
 * probably stop early, they add so many KiB to each node's first page. */
#define CL_HINT_PAGE_UNIT (1u << 16)

/* The upper half is a number, from CL_FEATURE_ORDERED_SHARDS on. Unless it is
 * 0, a page in index order ends after passing so many entries of other shards.
 */
static inline uint32_t
cl_hints_passes(uint64_t hints)
{
	return (uint32_t)(hints >> 32);
}

static inline uint64_t
cl_hints_with_passes(uint64_t hints, uint32_t passes)
{
	return (uint64_t)passes << 32 | (uint32_t)hints;
}

#endif
