/* The resume key of a scan: where the next page begins.  Format 2:
 *
 *   format (1) begun (1) by_rows (1) returned (varint) slot (varint) key
 *
 * Format 3, for ranged placements only, has list (8, little-endian) before the
 * key.
 *
 * The node writes it and gets it back. From CL_FEATURE_PUSHDOWN on the gateway
 * reads it too, to continue a scan with a program at another node. */
#ifndef CLUSTER_RESUME_H
#define CLUSTER_RESUME_H

#include "base/buf.h"

/* Where a scan stands: everything before it is done. */
struct cl_resume {
	uint64_t returned; /* rows, over all pages: for the limit */
	uint32_t slot;     /* index in the list of slots; 0 if it has ranges */
	bool begun;        /* key is the last one seen, in that slot */
	bool by_rows;      /* in that slot no index is of use */
	uint64_t list;     /* of keys that the node may still have; 0: none */
	/* Without its prefix: of the index when that gives the order, else a
	 * primary key. */
	struct str key;
};

void cl_resume_put(struct buf *b, const struct cl_resume *at);
/* Returns false unless the bytes are a position among n_slots slots. The key is
 * a view into them. */
bool cl_resume_get(struct str bytes, uint32_t n_slots, struct cl_resume *at);

#endif
