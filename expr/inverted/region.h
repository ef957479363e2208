/* A region is a leaf of a term query that stands for many terms: a box, a
 * window or a range. A node finds them by a skip scan of the column's terms.
 *
 *   window  as in window.h; from feature level 12 on, the first and the last
 *           size class that it finds may follow (1 each)
 *   range   the length of the first bound (1), the first bound, the last bound
 *
 * A range has the terms between its bounds, and those that begin with the last
 * one. So a shortened bound only widens it, and an empty bound is no limit. */
#ifndef EXPR_INVERTED_REGION_H
#define EXPR_INVERTED_REGION_H

#include "expr/inverted/terms.h"
#include "expr/inverted/window.h"

struct ex_region {
	enum ex_term_op op;
	struct str prefix;               /* of all its terms */
	uint8_t first_class, last_class; /* of a window */
	union {
		struct ex_box box;
		struct ex_window window;
		struct {
			struct str first, last;
		} range;
	} u;
};

static inline bool
ex_is_region(enum ex_term_op op)
{
	return op == EX_TERM_BOX || op == EX_TERM_WINDOW || op == EX_TERM_RANGE;
}

struct ex_term_query ex_term_window(
    struct arena *a, uint32_t column, struct ex_rect r);
struct ex_term_query ex_term_window_in_classes(struct arena *a, uint32_t column,
    struct ex_rect r, uint8_t first, uint8_t last);
struct ex_term_query ex_term_range(
    struct arena *a, uint32_t column, struct str first, struct str last);

/* Whether the `term` of such a leaf is well formed. */
bool ex_region_is_valid(const struct ex_term_query *leaf);
/* Takes a valid leaf, into which the result points. */
struct ex_region ex_region_of(const struct ex_term_query *leaf);
bool ex_region_has(const struct ex_region *r, struct str term);
/* Takes r->prefix, or a term that begins with it. Appends a lower bound of the
 * region's terms from there on, which need not be above `term`. Returns false
 * if there are no such terms. */
bool ex_region_next(const struct ex_region *r, struct str term, struct buf *to);

#endif
