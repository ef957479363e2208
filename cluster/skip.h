/* The `skip` field of SCAN, which turns an ordered scan into a skip scan: it
 * wants only the first matching rows of each key prefix. The field is a hint. A
 * node may return further rows, and the reader has to discard them. */
#ifndef CLUSTER_SKIP_H
#define CLUSTER_SKIP_H

#include <stdint.h>

#define CL_SKIP_ROWS_MAX UINT32_MAX

/* An index key has the index's columns, then those of the primary key. */
struct cl_skip {
	uint8_t columns; /* of the prefix; 0: each range of the scan is one */
	/* If not 0, the rows that agree with the last wanted one in so many
	 * leading columns are wanted too. */
	uint8_t tie_columns;
	uint64_t rows;
};

/* Returns 0, which asks for all rows, if there are too many. */
static inline uint64_t
cl_skip_pack(struct cl_skip s)
{
	return s.rows > CL_SKIP_ROWS_MAX
		   ? 0
		   : s.rows << 16 | (uint64_t)s.tie_columns << 8 | s.columns;
}

static inline struct cl_skip
cl_skip_unpack(uint64_t field)
{
	return (struct cl_skip){
	    (uint8_t)field, (uint8_t)(field >> 8), field >> 16};
}

/* Returns a field that wants `more` further rows of each prefix. */
static inline uint64_t
cl_skip_widen(uint64_t field, uint64_t more)
{
	struct cl_skip s = cl_skip_unpack(field);

	s.rows += more;
	return field ? cl_skip_pack(s) : 0;
}

#endif
