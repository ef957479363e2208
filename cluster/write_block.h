/* A write block has the writes of one bulk request, compressed once by their
 * producer (doc/internals/packs.md#write-blocks). The leader puts the block
 * into its log entry unchanged, so no replica sends or logs single rows.
 *
 * Format 1 (golden vector in t/write_block_test.c):
 *
 *   format 1 | count | size | XXH3 of the list 8 | the list, as an LZ4 block
 *   list: { kind 1 | key | value }
 *
 * `count` and `size`, the length of the list, are varints. Keys and values have
 * a varint length. The hash is little-endian, and replaces the checksums of the
 * rows (row.h), which would not compress.
 *
 * In a request, the block is the value of the only write, of kind
 * CL_WRITE_BLOCK. A precondition of kind CL_COND_BLOCK stands for equal ones on
 * the keys of consecutive writes. Its key is
 *
 *   kind 1 | the first write's position, a varint | their count, a varint */
#ifndef CLUSTER_WRITE_BLOCK_H
#define CLUSTER_WRITE_BLOCK_H

#include "cluster/msg.h"

#define CL_BLOCK_FORMAT     1
#define CL_BLOCK_WRITES_MIN 64u

/* That limit. Only the simulator lowers it, before a run begins. */
extern uint32_t cl_block_writes_min;

/* The lists of a PROPOSE or a PREPARE. */
struct cl_write_set {
	struct cl_cond *conds;
	uint32_t n_conds;
	struct cl_write *writes;
	uint32_t n_writes;
};

#define CL_WRITE_SET(m)                                                        \
	((struct cl_write_set){                                                \
	    (m)->conds, (m)->n_conds, (m)->writes, (m)->n_writes})
#define CL_SET_WRITES(m, set)                                                  \
	((m)->conds = (set).conds, (m)->n_conds = (set).n_conds,               \
	    (m)->writes = (set).writes, (m)->n_writes = (set).n_writes)

/* Replaces the lists by their form with a block, in `a`. Returns false, and
 * changes nothing, if the writes are few or do not compress, or if a row fails
 * its checksum. The leader then reports that row. */
bool cl_block_make(struct arena *a, struct cl_write_set *set);
/* Restores the lists, in `a`, exactly as they were except for the rows'
 * checksums, and sets *block. A set without a block stays as it is, and *block
 * is empty. */
struct err *cl_block_expand(
    struct arena *a, struct cl_write_set *set, struct str *block);

struct cl_block_contents {
	struct str list;         /* the caller may change these bytes */
	struct cl_write *writes; /* views of the list */
	uint32_t n_writes;
};

/* Decompresses a block that another checksum has protected since
 * cl_block_expand. Returns false if it is malformed. */
bool cl_block_open(
    struct arena *a, struct str block, struct cl_block_contents *out);
/* The length of the list; 0 if the header is malformed. */
size_t cl_block_size(struct str block);

#endif
