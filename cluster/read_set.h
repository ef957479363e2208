/* The reads of a serializable transaction, as the key of a CL_COND_UNCHANGED
 * precondition (doc/internals/serializable.md). Format 1; golden vectors in
 * t/read_set_test.c:
 *
 *   6 zero bytes | format 1 | { kind 1 | table | version | first slot 2 |
 *   last slot 2 | start | values: columns | digest 8; range: index | end }
 *
 * Numbers without a size are varints, and keys have a varint length. The zeros
 * name no table, so code that routes a request by its keys passes over it. */
#ifndef CLUSTER_READ_SET_H
#define CLUSTER_READ_SET_H

#include "cluster/shape.h"

#define CL_READS_MAX 256u

enum cl_read_kind {
	CL_READ_ROW = 1,    /* any write to the key invalidates it */
	CL_READ_VALUES = 2, /* only a write that changes these columns does */
	CL_READ_RANGE = 3   /* any write with a key in the range does */
};

struct cl_read_item {
	enum cl_read_kind kind;
	uint32_t table, version;
	struct cl_span slots; /* that its rows may have */
	/* The primary key, or the bounds as in cl_key_range. */
	struct str start, end;
	uint32_t index;   /* whose keys the bounds are; 0: the primary key */
	uint64_t columns; /* bits by id */
	uint64_t digest;  /* ex_value_digest, summed over the columns */
};

/* Appends a read, and before the first one the header. */
void cl_read_set_add(struct buf *set, const struct cl_read_item *r);
/* Returns false if the bytes are malformed. The reads are in `a`, and their
 * keys are views into `bytes`. */
bool cl_read_set_decode(struct arena *a, struct str bytes,
    struct cl_read_item **reads, uint32_t *n);

#endif
