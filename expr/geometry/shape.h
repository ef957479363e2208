/* The geometric types, called shapes. The value, the wire form and the row form
 * are the same big-endian doubles:
 *
 *   point    x y
 *   box      the upper right corner, the lower left corner
 *   circle   the center, the radius
 *   polygon  the number of vertices (4 bytes, at least 1), the vertices */
#ifndef EXPR_GEOMETRY_SHAPE_H
#define EXPR_GEOMETRY_SHAPE_H

#include <math.h>

#include "expr/geometry/checked.h"
#include "expr/type.h"

#define EX_BOX     603u
#define EX_POLYGON 604u
#define EX_CIRCLE  718u

#define EX_POINT_BYTES 16u
/* Most comparisons treat numbers that are this close as equal. */
#define EX_TOLERANCE 1e-6

struct ex_point {
	double x, y;
};

struct ex_rect {
	struct ex_point low, high;
};

/* A view of a value. */
struct ex_shape_view {
	uint32_t type;
	uint32_t n; /* points */
	const char *points;
	double radius; /* 0 unless it is a circle */
};

static inline bool
ex_is_shape(uint32_t type)
{
	return type == EX_POINT || type == EX_BOX || type == EX_POLYGON ||
	       type == EX_CIRCLE;
}

static inline bool
ex_is_near(double x, double y)
{
	return x == y || fabs(x - y) <= EX_TOLERANCE;
}

struct ex_shape_view ex_shape_open(struct val v);
struct ex_point ex_shape_point(const struct ex_shape_view *s, uint32_t i);
/* Returns the first point of a value. */
struct ex_point ex_point_of(struct val v);
/* Returns the bounding box, which for a circle is only its center. */
struct ex_rect ex_shape_bounds(const struct ex_shape_view *s);
struct ex_point ex_shape_center(const struct ex_shape_view *s);
/* Takes a box or a circle. */
double ex_shape_area(const struct ex_shape_view *s);
/* Returns a rectangle that covers the value in spite of rounding errors: the
 * whole plane if any of its numbers is infinite or NaN. Indexes store it. */
struct ex_rect ex_shape_envelope(struct val v);

double ex_point_distance(struct ex_point p, struct ex_point q);
bool ex_point_same(struct ex_point p, struct ex_point q);
/* Returns the least rectangle that covers r and p. */
struct ex_rect ex_rect_extend(struct ex_rect r, struct ex_point p);
/* Whether the rectangles intersect within the tolerance. */
bool ex_rect_overlaps(struct ex_rect r, struct ex_rect s);
bool ex_rect_covers(struct ex_rect r, struct ex_rect s, double slack);

void ex_point_put(struct buf *b, struct ex_point p);
struct val ex_point_val(struct arena *a, struct ex_point p);
/* Leaves the corners as they are, even if they are out of order. */
struct val ex_rect_val(struct arena *a, struct ex_rect r);
/* Takes any two opposite corners. */
struct val ex_box_val(struct arena *a, struct ex_point p, struct ex_point q);
struct val ex_circle_val(struct arena *a, struct ex_point center, double r);

extern const struct ex_subscript ex_point_subscript, ex_box_subscript;

#endif
