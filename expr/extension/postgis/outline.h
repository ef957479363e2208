/* A geometry that is prepared for distances, and the searches on it. */
#ifndef EXPR_EXTENSION_POSTGIS_OUTLINE_H
#define EXPR_EXTENSION_POSTGIS_OUTLINE_H

#include "expr/extension/postgis/bvh.h"
#include "expr/extension/postgis/locate.h"

/* A few consecutive segments of a line or ring, or else a single point. */
struct geo_run {
	struct geo_point *points;
	uint32_t n;     /* of points */
	uint32_t part;  /* an index of geo_outline.parts */
	uint32_t first; /* the position of points[0] among those of the part */
	bool in_hole;
};

struct geo_outline {
	struct arena *arena;
	const struct geo *g;
	/* The points, lines and polygons that are not empty. */
	const struct geo **parts;
	struct geo_run *runs;
	uint32_t n_parts, n_runs;
	bool has_area;
	const struct geo_bvh *tree;         /* of the runs */
	const struct geo_prepared *located; /* built at its first use */
};

/* A point of each of two geometries. The distance is NaN if there is none. */
struct geo_link {
	struct geo_point from, to;
	double distance;
};

/* g must be linear and not empty. The result points into it. */
struct geo_outline *ex_geo_outline(struct arena *a, const struct geo *g);

/* The nearest points in the plane. Among equal pairs, the first in the order of
 * the parts and segments wins. */
struct geo_link ex_geo_nearest(
    struct arena *a, struct geo_outline *x, struct geo_outline *y);
struct geo_link ex_geo_farthest(struct geo_outline *x, struct geo_outline *y);
/* These two are faster than ex_geo_nearest, since they stop early. */
double ex_geo_least_distance(struct geo_outline *x, struct geo_outline *y);
bool ex_geo_come_within(
    struct geo_outline *x, struct geo_outline *y, double limit);

/* The least distance in space, or NaN (outline_3d.c). */
double ex_geo_least_distance_3d(
    struct arena *a, struct geo_outline *x, struct geo_outline *y);

/* A single point counts as a segment of no length. */
static inline uint32_t
ex_geo_run_segments(const struct geo_run *r)
{
	return r->n > 1 ? r->n - 1 : 1;
}

static inline struct geo_point
ex_geo_run_end(const struct geo_run *r, uint32_t segment)
{
	return r->points[segment + (r->n > 1)];
}

#endif
