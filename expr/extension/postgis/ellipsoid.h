/* The ellipsoids on which geographies are measured. */
#ifndef EXPR_EXTENSION_POSTGIS_ELLIPSOID_H
#define EXPR_EXTENSION_POSTGIS_ELLIPSOID_H

#include "base/err.h"

/* A sphere has the flattening 0. */
struct geo_ellipsoid {
	double major; /* the equatorial radius in metres */
	double flattening;
};

#define GEO_WGS84 ((struct geo_ellipsoid){6378137, 1 / 298.257223563})

/* The sphere with the mean of the three semi-axes as its radius. */
static inline struct geo_ellipsoid
ex_geo_mean_sphere(struct geo_ellipsoid e)
{
	return (struct geo_ellipsoid){
	    (2 * e.major + e.major * (1 - e.flattening)) / 3, 0};
}

/* The least and the greatest radius of curvature. A geodesic is as long as the
 * angle between its ends times a radius between these two. */
static inline double
ex_geo_least_radius(struct geo_ellipsoid e)
{
	return e.major * (1 - e.flattening) * (1 - e.flattening);
}

static inline double
ex_geo_greatest_radius(struct geo_ellipsoid e)
{
	return e.major / (1 - e.flattening);
}

/* Finds the ellipsoid of a system that every process knows. */
bool ex_geo_known_ellipsoid(int32_t srid, struct geo_ellipsoid *out);
/* The ellipsoid of any system of longitude and latitude. */
struct err *ex_geo_ellipsoid(
    struct arena *a, int32_t srid, struct geo_ellipsoid *out) MUST_USE;

#endif
