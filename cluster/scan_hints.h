/* Bits of the `hints` of a scan request. Each one allows a node to read less.
 * They are sent from CL_LEVEL_SAFETY on. */
#ifndef CLUSTER_SCAN_HINTS_H
#define CLUSTER_SCAN_HINTS_H

/* The reader needs no row stamps, so a node may make rows of index entries. */
#define CL_HINT_INDEX_ONLY 1u
/* A wanted row is in the candidate ranges of every index that has some. */
#define CL_HINT_INTERSECT 2u
/* The candidate ranges omit the key's first column, which may have any value.
 */
#define CL_HINT_SKIP_FIRST 4u

#endif
