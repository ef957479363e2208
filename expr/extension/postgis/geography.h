/* The type geography: longitude and latitude in degrees, with edges that are
 * arcs of great circles. A ring encloses the smaller of its two sides. */
#ifndef EXPR_EXTENSION_POSTGIS_GEOGRAPHY_H
#define EXPR_EXTENSION_POSTGIS_GEOGRAPHY_H

#include "expr/extension/postgis/value.h"

#define GEO_SRID_WGS84 4326

/* The predicates that an index can serve. Each takes two geographies first, and
 * holds only if their boxes meet. ST_DWithin also takes metres, by which one
 * box must be widened, and a boolean. */
#define GEO_FN_GEOGRAPHY_INTERSECTS 2203000u
#define GEO_FN_GEOGRAPHY_COVERS     2203001u
#define GEO_FN_GEOGRAPHY_COVEREDBY  2203002u
#define GEO_FN_GEOGRAPHY_DWITHIN    2203003u

/* Makes a value of the type geography, and changes g: the SRID 0 becomes 4326,
 * and the coordinates are brought into range. Fails with 22023 for curves and
 * surfaces, for an edge between antipodes, and for a system that is not
 * longitude and latitude. */
struct err *ex_geo_make_geography(
    struct arena *a, struct geo *g, struct val *out) MUST_USE;
void ex_geo_bring_into_range(struct geo *g);

/* Returns a box with all places within `metres` of the given box, on the sphere
 * and on the ellipsoid of the system. Both boxes may cross the date line.
 *
 * The box of a point is just its coordinates, although a pole has all
 * longitudes, and 180 equals -180. So a search must always widen its box, if
 * only by 0 metres. */
struct geo_box ex_geo_widen_box(
    const struct geo_box *box, int32_t srid, double metres);

/* The distance in metres on the sphere, which is what <-> returns. It is
 * negative if either value is empty. Fails if their SRIDs differ. */
struct err *ex_geo_sphere_distance(
    struct arena *a, struct val x, struct val y, double *metres) MUST_USE;

#endif
