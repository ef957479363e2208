/* Removing, moving and adding the vertices of a linear geometry. Each function
 * changes the tree in place, so the tree must not be shared. */
#ifndef EXPR_EXTENSION_POSTGIS_SIMPLIFY_H
#define EXPR_EXTENSION_POSTGIS_SIMPLIFY_H

#include "expr/extension/postgis/geom.h"

/* The Douglas-Peucker algorithm. Lines and rings that collapse are dropped,
 * except that `preserve` keeps lines and outer rings. Returns whether it has
 * removed a point from a line or ring. */
bool ex_geo_simplify(
    struct arena *a, struct geo *g, double tolerance, bool preserve);

/* Rounds each ordinate whose size is positive to the grid, and drops repeated
 * points and the parts that collapse. */
void ex_geo_snap_to_grid(
    struct geo *g, struct geo_point origin, struct geo_point size);

/* Drops each point within `tolerance` of the last one that was kept, as long as
 * a line has two points left and a ring four. */
void ex_geo_remove_repeated(struct arena *a, struct geo *g, double tolerance);

/* Divides each segment into equal ones of at most that length, which is
 * positive. Fails with 54000 if the result would be too large. */
struct err *ex_geo_segmentize(
    struct arena *a, struct geo *g, double longest) MUST_USE;

#endif
