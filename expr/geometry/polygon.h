/* Algorithms on polygons. A polygon has the points around which its edges wind,
 * and those on an edge. The functions call guard_poll. */
#ifndef EXPR_GEOMETRY_POLYGON_H
#define EXPR_GEOMETRY_POLYGON_H

#include "expr/geometry/shape.h"

bool ex_polygon_has(const struct ex_shape_view *s, struct ex_point p);
bool ex_polygon_overlaps(
    const struct ex_shape_view *s, const struct ex_shape_view *t);
/* Returns 0 for a point that the polygon has. */
double ex_polygon_point_distance(
    const struct ex_shape_view *s, struct ex_point p);
/* Returns 0 for polygons that overlap. */
double ex_polygon_distance(
    const struct ex_shape_view *s, const struct ex_shape_view *t);
/* Whether s has every edge of t. */
bool ex_polygon_contains(struct arena *scratch, const struct ex_shape_view *s,
    const struct ex_shape_view *t);
/* Whether the vertices are the same, from any start and in either direction. */
bool ex_polygon_same(
    const struct ex_shape_view *s, const struct ex_shape_view *t);

#endif
