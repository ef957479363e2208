/* Rectangles as terms of an inverted index (doc/internals/indexes.md).
 *
 * Terms are ordered by size class, and then along a Z-order curve by their
 * lower left corner. A window finds the rectangles that intersect it. Numbers
 * are big-endian; golden vectors are in expr/t/region_test.c.
 *
 *   term    class (1), the interleaved bits of the least x and y (16);
 *           unless the class is 0, the greatest x and y (8 each)
 *   window  the least and greatest x, the same for y (8 each) */
#ifndef EXPR_INVERTED_WINDOW_H
#define EXPR_INVERTED_WINDOW_H

#include "expr/geometry/shape.h"
#include "expr/inverted/box.h"

#define EX_WINDOW_BYTES 32u

struct ex_window {
	struct ex_extent axes[2];
};

/* Maps a number other than NaN to a coordinate that never falls as it rises. */
uint64_t ex_window_coordinate(double d);
/* No edge of r may be NaN. */
struct ex_window ex_window_of(struct ex_rect r);
/* Returns a rectangle with all numbers that have the window's coordinates, up
 * to the rounding of its edges. */
struct ex_rect ex_window_bounds(const struct ex_window *w);

void ex_window_put_term(struct buf *b, const struct ex_window *rectangle);
/* Appends what the terms of a class with the lower left corner of r begin with.
 */
void ex_window_put_corner(
    struct buf *b, unsigned scale, const struct ex_window *r);
/* Returns the class. Missing bytes read as zeros. */
unsigned ex_window_get_term(struct str term, struct ex_window *r);

struct str ex_window_encode(struct arena *a, const struct ex_window *w);
/* Takes EX_WINDOW_BYTES bytes. */
struct ex_window ex_window_decode(struct str bytes);

/* As ex_region_has and ex_region_next (region.h). */
bool ex_window_has(const struct ex_window *w, struct str term);
bool ex_window_next(const struct ex_window *w, struct str term, struct buf *to);

#endif
