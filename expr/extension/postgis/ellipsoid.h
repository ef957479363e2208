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

/* The systems in the database of the PROJ that the build used, in the order of
 * their SRIDs (make_ellipsoids.c). The radius is 0 for those that are not
 * longitude and latitude. */
struct geo_system_range {
	int32_t first, last;
	struct geo_ellipsoid ellipsoid;
};
extern const struct geo_system_range ex_geo_system_ranges[];
extern const size_t ex_geo_n_system_ranges;

/* Finds the ellipsoid of one of those systems. The SRID 0 stands for WGS 84. */
bool ex_geo_known_ellipsoid(int32_t srid, struct geo_ellipsoid *out);
/* Fails with 22023 unless the system is one of longitude and latitude. For a
 * system that a user has defined, it can wait (reference_system.h). */
struct err *ex_geo_need_geographic(struct arena *a, int32_t srid) MUST_USE;
/* Finds the ellipsoid of any such system, and can wait likewise. */
struct err *ex_geo_ellipsoid(
    struct arena *a, int32_t srid, struct geo_ellipsoid *out) MUST_USE;
/* Returns false if the texts give no usable ellipsoid (ellipsoid_text.c). */
struct geo_system;
bool ex_geo_described_ellipsoid(
    struct arena *a, const struct geo_system *s, struct geo_ellipsoid *out);

#define GEO_FN_DISTANCE_SPHERE 2203010u
/* Whether e is a call that needs the ellipsoid of a user's system, as far as
 * its arguments show. */
struct expr;
bool ex_geo_measure_reads_systems(const struct expr *e);

#endif
