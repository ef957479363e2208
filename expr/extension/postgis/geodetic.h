/* What the files of functions on geography share. */
#ifndef EXPR_EXTENSION_POSTGIS_GEODETIC_H
#define EXPR_EXTENSION_POSTGIS_GEODETIC_H

#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/planar.h"
#include "expr/extension/postgis/sphere.h"

#define GEOGRAPHY EX_GEOGRAPHY
/* The properties of a function that fails only for mixed or unusual systems. */
#define GEO_MEASURE (EX_BY_HOST | EX_ROBUST)

/* ---- geodesics.c ---- */

/* The ellipsoid of a geography, or else its mean sphere. */
struct err *ex_geo_surface_of(struct arena *a, struct val v, bool use_spheroid,
    struct geo_ellipsoid *out) MUST_USE;
/* The length of the shortest way. If `azimuth` is not NULL, it gets the
 * direction at p, in degrees from -180 to 180. */
double ex_geo_geodesic(struct geo_ellipsoid e, struct geo_point p,
    struct geo_point q, double *azimuth);
/* The end of a way from p, with the z and m of p. */
struct geo_point ex_geo_travel(
    struct geo_ellipsoid e, struct geo_point p, double azimuth, double metres);
/* The area on the smaller side of a ring, which is positive if the ring runs
 * counterclockwise around it. */
double ex_geo_geodesic_area(
    struct geo_ellipsoid e, const struct geo_point *points, uint32_t n);
/* The length of all lines and rings. */
double ex_geo_geodesic_length(
    struct geo_ellipsoid e, const struct geo *g, bool with_z);

/* ---- geography_distance.c ---- */

/* The distance of two geographies on e; negative if either is empty. */
double ex_geo_distance_on(const struct ex_ctx *ctx, struct geo_ellipsoid e,
    struct val x, struct val y);

#endif
