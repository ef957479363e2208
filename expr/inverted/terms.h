/* What an inverted index holds of a value, and what a condition asks of it. */
#ifndef EXPR_INVERTED_TERMS_H
#define EXPR_INVERTED_TERMS_H

#include "base/buf.h"

struct ex_term {
	/* order_str compares the first field. */
	struct str bytes; /* of any length; the index shortens long ones */
	uint32_t count;   /* its occurrences in the value */
};

/* The terms of one value: distinct, and in the order of their bytes. */
struct ex_terms {
	struct ex_term *list;
	uint32_t n;
	uint32_t length; /* the value's number of words, for ranking */
};

enum ex_term_op {
	EX_TERM_ANY,    /* every row may match, also one without terms */
	EX_TERM_NONE,   /* no row matches */
	EX_TERM_IS,     /* the column has the term */
	EX_TERM_PREFIX, /* the column has a term that begins with it */
	EX_TERM_AND,
	EX_TERM_OR,
	/* The column has a range within the box that `term` encodes (box.h). */
	EX_TERM_BOX,
	/* At least `least` arguments hold. From feature level 9 on. */
	EX_TERM_SOME,
	/* The column has a term in the window or range that `term` encodes
	 * (region.h). Only for indexes with cl_index.all_classes. */
	EX_TERM_WINDOW,
	EX_TERM_RANGE,
	/* No condition, and never a part of another query: the scan's TOP
	 * program orders by the distance from the vector that `term` encodes
	 * (extension/vector/code.h). From CL_FEATURE_VECTORS on. */
	EX_TERM_NEAREST
};

#define EX_TERM_DEPTH_MAX 32u
#define EX_TERM_NODES_MAX 1024u
#define EX_TERM_SOME_MAX  64u /* arguments */

/* A necessary condition: every matching row satisfies it. So EX_TERM_ANY may
 * replace any part, such as a negation or a part beyond the limits above. */
struct ex_term_query {
	enum ex_term_op op;
	uint32_t
	    column; /* IS, PREFIX: the position among the index's columns */
	struct str term;
	struct ex_term_query *args; /* AND, OR, SOME */
	uint32_t n_args, least;
};

#endif
