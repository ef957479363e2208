/* The statistics of an inverted index that ranking needs. */
#ifndef EXPR_INVERTED_STATISTICS_H
#define EXPR_INVERTED_STATISTICS_H

#include "cluster/catalog.h"
#include "expr/inverted/terms.h"

/* For sql_source_ops.term_statistics. Of its sql_scan_req only `table`,
 * `inverted` and `in_snapshot` are read. */
struct sql_term_statistics {
	/* Each is EX_TERM_IS or EX_TERM_PREFIX; fewer than EX_TERM_NODES_MAX.
	 */
	const struct ex_term_query *terms;
	uint32_t n_terms;
	bool from_rows; /* the index's entries are not to be used */

	/* Out. */
	uint64_t rows;                          /* of the table */
	uint64_t lengths[CL_INDEX_COLUMNS_MAX]; /* summed over these rows */
	uint64_t *term_rows; /* the rows that have each term; in the arena */
};

#endif
