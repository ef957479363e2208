/* Exact tests of position: the orientation of three points, the location of a
 * point, and whether segments or whole geometries meet. Nothing is rounded, so
 * all hosts agree. With a coordinate that is not finite, the answer is
 * arbitrary. Z and M are ignored, and so are the kinds above GEO_COLLECTION,
 * except that a triangle counts as a polygon. */
#ifndef EXPR_EXTENSION_POSTGIS_LOCATE_H
#define EXPR_EXTENSION_POSTGIS_LOCATE_H

#include "expr/extension/postgis/geom.h"

enum geo_location { GEO_OUTSIDE, GEO_ON_BOUNDARY, GEO_INSIDE };

/* 1 if r lies left of the line from p to q, -1 if right, and 0 if on it. */
int ex_geo_orientation(const struct geo_point *p, const struct geo_point *q,
    const struct geo_point *r);
/* Whether the segment from p[0] to p[1] shares a point with that of q. */
bool ex_geo_segments_meet(
    const struct geo_point p[2], const struct geo_point q[2]);

/* A point is inside a closed line string if its winding number is not 0. */
enum geo_location ex_geo_locate_in_ring(
    const struct geo *ring, struct geo_point p);
/* Locates a point in the polygons of g. The first polygon that the point is not
 * outside decides. */
enum geo_location ex_geo_locate(const struct geo *g, struct geo_point p);

/* A geometry with an index of its edges. It takes linear time to build, and
 * points into the geometry. */
struct geo_prepared;
struct geo_prepared *ex_geo_prepare(struct arena *a, const struct geo *g);
/* Gives the answer of ex_geo_locate, mostly in logarithmic time. */
enum geo_location ex_geo_locate_prepared(
    const struct geo_prepared *g, struct geo_point p);
/* Whether two geometries of any dimensions share a point. Where the rings of an
 * invalid polygon cross, the even-odd rule says what is inside. */
bool ex_geo_intersects(
    const struct geo_prepared *x, const struct geo_prepared *y);

#endif
