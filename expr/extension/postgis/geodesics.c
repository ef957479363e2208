/* Shortest ways on an ellipsoid, by Karney's algorithms in PROJ. That part of
 * PROJ is plain C and takes bounded time, so it needs no sandbox. */
#include <geodesic.h>

#include "expr/extension/postgis/geodetic.h"

struct err *
ex_geo_surface_of(
    struct arena *a, struct val v, bool use_spheroid, struct geo_ellipsoid *out)
{
	TRY(ex_geo_ellipsoid(a, ex_geo_head(v).srid, out));
	if (!use_spheroid)
		*out = ex_geo_mean_sphere(*out);
	return NULL;
}

/* The result is valid until the fiber polls. */
static const struct geod_geodesic *
series_of(struct geo_ellipsoid e)
{
	static _Thread_local struct geod_geodesic last;

	if (last.a != e.major || last.f != e.flattening || e.major == 0)
		geod_init(&last, e.major, e.flattening);
	return &last;
}

double
ex_geo_geodesic(struct geo_ellipsoid e, struct geo_point p, struct geo_point q,
    double *azimuth)
{
	double metres;

	if (e.flattening == 0 && !azimuth)
		return e.major *
		       ex_geo_angle(ex_geo_vector_of(p), ex_geo_vector_of(q));
	geod_inverse(series_of(e), p.y, p.x, q.y, q.x, &metres, azimuth, NULL);
	return metres;
}

struct geo_point
ex_geo_travel(
    struct geo_ellipsoid e, struct geo_point p, double azimuth, double metres)
{
	geod_direct(series_of(e), p.y, p.x, azimuth, metres, &p.y, &p.x, NULL);
	return p;
}

double
ex_geo_geodesic_area(
    struct geo_ellipsoid e, const struct geo_point *points, uint32_t n)
{
	struct geod_polygon polygon;
	double area = 0;

	geod_polygon_init(&polygon, false);
	for (uint32_t i = 0; i + 1 < n; i++) {
		guard_poll();
		geod_polygon_addpoint(
		    series_of(e), &polygon, points[i].y, points[i].x);
	}
	geod_polygon_compute(series_of(e), &polygon, false, true, &area, NULL);
	return area;
}

double
ex_geo_geodesic_length(struct geo_ellipsoid e, const struct geo *g, bool with_z)
{
	const struct geo_point *p = g->points;
	double sum = 0;

	for (uint32_t i = 0; i < g->n; i++) {
		guard_poll();
		if (!ex_geo_is_leaf(g->kind))
			sum += ex_geo_geodesic_length(e, g->parts[i], with_z);
		else if (i > 0)
			sum += hypot(ex_geo_geodesic(e, p[i - 1], p[i], NULL),
			    with_z ? p[i].z - p[i - 1].z : 0);
	}
	return sum;
}
