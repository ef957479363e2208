/* Intervals as terms of an inverted index (doc/internals/indexes.md).
 *
 * An interval is a point (lower, upper), and a condition on its bounds is a box
 * of such points. Terms are ordered by length class and then by the bounds. The
 * class limits how far the lower bound lies from the upper one, so a box is one
 * short run of terms in each class. Numbers are big-endian; golden vectors are
 * in expr/t/gist_test.c.
 *
 *   term  group (4) class (1) lower (8) upper (8)
 *   box   group (4), the least and greatest lower, the same for upper (8 each)
 */
#ifndef EXPR_INVERTED_BOX_H
#define EXPR_INVERTED_BOX_H

#include "base/buf.h"

#define EX_BOX_BYTES       36u
#define EX_BOX_GROUP_BYTES 4u
#define EX_BOX_CLASS_MAX   32u
/* The group that has every row of the index. */
#define EX_BOX_ALL_ROWS UINT32_MAX

/* The coordinates from `min` to `max`, both included. */
struct ex_extent {
	uint64_t min, max;
};

struct ex_box {
	uint32_t group;
	struct ex_extent lower, upper;
};

/* A position among the terms of a group. */
struct ex_box_point {
	uint8_t scale; /* the class: upper - lower is below 4 to this power */
	uint64_t lower, upper;
};

/* Returns the greatest upper - lower of a class. */
uint64_t ex_box_longest(unsigned scale);
struct ex_box_point ex_box_point_of(struct ex_extent interval);
void ex_box_put_term(struct buf *b, uint32_t group, struct ex_box_point p);
/* Reads what follows the group in a term; false if that is malformed. */
bool ex_box_get_point(struct str rest, struct ex_box_point *out);

struct str ex_box_encode(struct arena *a, const struct ex_box *box);
/* Takes EX_BOX_BYTES bytes. */
struct ex_box ex_box_decode(struct str bytes);

static inline bool
ex_box_has(const struct ex_box *box, struct ex_box_point p)
{
	return p.lower >= box->lower.min && p.lower <= box->lower.max &&
	       p.upper >= box->upper.min && p.upper <= box->upper.max;
}
/* Advances *p, unless it is in the box, without passing a term that is. Returns
 * false if no such term can follow. */
bool ex_box_advance(const struct ex_box *box, struct ex_box_point *p);

#endif
