/* Lengths, areas, directions and centroids of geographies. */
#include "expr/extension/postgis/geodetic.h"

/* As in PostGIS, a collection counts its lines and its rings alike. */
static struct err *
measure_edges(const struct ex_ctx *ctx, const struct val *args,
    enum geo_kind multi, struct val *out)
{
	const struct geo *g = ex_geo_decode(ctx->arena, args[0]);
	struct geo_ellipsoid e;

	TRY(ex_geo_surface_of(ctx->arena, args[0], args[1].u.b, &e));
	ex_set_double(out,
	    g->kind == GEO_COLLECTION || ex_geo_multi_kind(g->kind) == multi
		? ex_geo_geodesic_length(e, g, true)
		: 0);
	return NULL;
}

BODY(length)
{
	UNUSED(n);
	return measure_edges(ctx, args, GEO_MULTILINESTRING, out);
}

BODY(perimeter)
{
	UNUSED(n);
	return measure_edges(ctx, args, GEO_MULTIPOLYGON, out);
}

static double
area_of(struct geo_ellipsoid e, const struct geo *g)
{
	double sum = 0;

	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++) {
		const struct geo *part = g->parts[i];

		guard_poll();
		if (g->kind != GEO_POLYGON)
			sum += area_of(e, part);
		else
			sum += (i ? -1 : 1) * fabs(ex_geo_geodesic_area(
						  e, part->points, part->n));
	}
	return sum;
}

BODY(area)
{
	struct geo_ellipsoid e;

	UNUSED(n);
	TRY(ex_geo_surface_of(ctx->arena, args[0], args[1].u.b, &e));
	ex_set_double(out, area_of(e, ex_geo_decode(ctx->arena, args[0])));
	return NULL;
}

/* The way between two points. */
struct course {
	struct geo_ellipsoid surface;
	struct geo_point ends[2];
	double metres, azimuth;
};

static struct err *
read_course(struct arena *a, const struct val *args, const char *function,
    struct course *c)
{
	TRY(ex_geo_decode_point(a, args[0], function, &c->ends[0]));
	TRY(ex_geo_decode_point(a, args[1], function, &c->ends[1]));
	TRY(ex_geo_surface_of(a, args[0], true, &c->surface));
	c->metres =
	    ex_geo_geodesic(c->surface, c->ends[0], c->ends[1], &c->azimuth);
	return NULL;
}

BODY(azimuth)
{
	struct course c;

	UNUSED(n);
	TRY(read_course(ctx->arena, args, "ST_Azimuth", &c));
	if (!ex_geo_same_place(c.ends[0], c.ends[1]))
		ex_set_double(out,
		    c.azimuth * GEO_DEGREE + (c.azimuth < 0 ? 2 * M_PI : 0));
	return NULL;
}

static struct err *
move_point(struct arena *a, struct val point, double degrees, double metres,
    struct val *out)
{
	struct geo *g = ex_geo_decode(a, point);
	struct geo_ellipsoid e;
	struct geo_point p;
	double most;

	TRY(ex_geo_decode_point(a, point, "ST_Project", &p));
	TRY(ex_geo_surface_of(a, point, true, &e));
	most = M_PI * ex_geo_mean_sphere(e).major;
	if (fabs(metres) > most)
		return GEO_INVALID(
		    a, "Distance must not be greater than %g", most);
	if (metres != 0)
		g->points[0] = ex_geo_travel(e, p, degrees, metres);
	return ex_geo_make_geography(a, g, out);
}

BODY(project)
{
	UNUSED(n);
	if (args[0].null || args[1].null)
		return NULL;
	return move_point(ctx->arena, args[0],
	    args[2].null ? 0 : args[2].u.d / GEO_DEGREE, args[1].u.d, out);
}

/* Goes on from the second point, in the direction that it has from the first.
 */
BODY(project_beyond)
{
	struct course c;

	UNUSED(n);
	TRY(read_course(ctx->arena, args, "ST_Project", &c));
	if (ex_geo_same_place(c.ends[0], c.ends[1]) && args[2].u.d != 0)
		return NULL;
	return move_point(ctx->arena, args[1], c.azimuth, args[2].u.d, out);
}

/* Sums of weighted places, for the areas, the edges and the vertices. */
struct moments {
	struct geo_ellipsoid surface;
	struct geo_vector of[3];
	double area;
};

/* The triangles between a fixed vertex and each edge have signed areas, so that
 * those outside a concave ring cancel out. */
static void
add_ring(struct moments *m, const struct geo *ring, bool is_hole)
{
	struct geo_vector sum = {0, 0, 0};
	double total = 0, sign;

	for (uint32_t i = 1; i + 2 < ring->n; i++) {
		const struct geo_point corners[] = {ring->points[0],
		    ring->points[i], ring->points[i + 1], ring->points[0]};
		double weight = ex_geo_geodesic_area(m->surface, corners, 4);
		struct geo_vector middle = {0, 0, 0};

		for (int k = 0; k < 3; k++)
			middle = ex_geo_add_scaled(
			    middle, 1, ex_geo_vector_of(corners[k]));
		sum = ex_geo_add_scaled(sum, weight, ex_geo_unit(middle));
		total += weight;
	}
	sign = (total < 0) != is_hole ? -1 : 1;
	m->of[0] = ex_geo_add_scaled(m->of[0], sign, sum);
	m->area += sign * total;
}

static void
add_moments(struct moments *m, const struct geo *g)
{
	struct geo_vector before = {0, 0, 0};

	for (uint32_t i = 0; i < g->n; i++) {
		struct geo_vector v;

		guard_poll();
		if (g->kind == GEO_POLYGON)
			add_ring(m, g->parts[i], i > 0);
		if (!ex_geo_is_leaf(g->kind)) {
			add_moments(m, g->parts[i]);
			continue;
		}
		v = ex_geo_vector_of(g->points[i]);
		if (i > 0)
			m->of[1] = ex_geo_add_scaled(m->of[1],
			    ex_geo_geodesic(m->surface, g->points[i - 1],
				g->points[i], NULL),
			    ex_geo_add_scaled(before, 1, v));
		m->of[2] = ex_geo_add_scaled(m->of[2], 1, v);
		before = v;
	}
}

/* The highest dimension that has any extent decides. */
BODY(centroid)
{
	struct arena *a = ctx->arena;
	struct geo *g = ex_geo_decode(a, args[0]);
	const struct geo like = {.srid = g->srid};
	struct moments m = {0};
	int level = 0;

	UNUSED(n);
	if (ex_geo_is_empty(g))
		return ex_geo_make_geography(
		    a, ex_geo_new(a, GEO_COLLECTION, &like), out);
	if (g->kind == GEO_POINT) {
		*out = args[0];
		return NULL;
	}
	TRY(ex_geo_surface_of(a, args[0], args[1].u.b, &m.surface));
	add_moments(&m, g);
	if (fabs(m.area) <= ex_geo_norm(m.of[1]) * 1e-8)
		level = ex_geo_norm(m.of[1]) == 0 ? 2 : 1;
	return ex_geo_make_geography(
	    a, ex_geo_new_point(a, ex_geo_place_of(m.of[level]), &like), out);
}

#define MEASURE(id, name, body)                                                \
	{                                                                      \
		GEO_FN(                                                        \
		    GEO_MEASURE, id, name, body, FLOAT8, GEOGRAPHY, EX_BOOL),  \
		    FN_NAMES("geog", "use_spheroid"), FN_DEFAULTS("true")      \
	}

static const struct ex_func funcs[] = {
    MEASURE(2203200, "st_length", length),
    MEASURE(2203201, "st_perimeter", perimeter),
    MEASURE(2203202, "st_area", area),
    {GEO_FN(EX_BY_HOST, 2203203, "st_azimuth", azimuth, FLOAT8, GEOGRAPHY,
	 GEOGRAPHY),
	FN_NAMES("geog1", "geog2")},
    {FN_HEAD(
	 2203204, "postgis.st_project", GEOGRAPHY, GEOGRAPHY, FLOAT8, FLOAT8),
	.fn = project, .properties = EX_BY_HOST,
	FN_NAMES("geog", "distance", "azimuth")},
    {GEO_FN(EX_BY_HOST, 2203205, "st_project", project_beyond, GEOGRAPHY,
	 GEOGRAPHY, GEOGRAPHY, FLOAT8),
	FN_NAMES("geog_from", "geog_to", "distance")},
    {GEO_FN(GEO_MEASURE, 2203206, "st_centroid", centroid, GEOGRAPHY, GEOGRAPHY,
	 EX_BOOL),
	FN_NAMES("", "use_spheroid"), FN_DEFAULTS("true")},
};
GEO_AREA(geography_measure);
