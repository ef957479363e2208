/* ST_GeneratePoints: points that are distributed uniformly over polygons. Each
 * polygon gets its share by area, and rejection sampling in its box finds the
 * points. */
#include <string.h>

#include "expr/extension/postgis/locate.h"
#include "expr/extension/postgis/planar.h"
#include "expr/scalar/crypto.h"

#define FUNCTION "ST_GeneratePoints"
/* After so many misses in a row, a polygon counts as having no interior. */
#define MISSES_MAX 20000000u

/* Steps a linear congruential generator, and returns a number in [0, 1). */
static double
next_fraction(uint64_t *state)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return (double)(*state >> 11) * 0x1p-53;
}

static double
area_of(const struct geo *polygon)
{
	double area = 0;

	for (uint32_t i = 0; i < polygon->n; i++, guard_poll())
		area +=
		    (i ? -1 : 1) * fabs(ex_geo_ring_area(polygon->parts[i]));
	return area < 0 ? 0 : area;
}

/* Adds points of the polygon until `points` has `wanted`. */
static struct err *
fill(struct arena *a, const struct geo *polygon, uint32_t wanted,
    uint64_t *state, struct geo *points)
{
	const struct geo_prepared *prepared;
	struct geo_box b;

	if (points->n >= wanted || !ex_geo_bounds(polygon, &b))
		return NULL;
	prepared = ex_geo_prepare(a, polygon);
	for (uint32_t misses = 0; points->n < wanted; guard_poll()) {
		struct geo_point p = {.x = next_fraction(state)};

		p.x = b.xmin + p.x * (b.xmax - b.xmin);
		p.y = b.ymin + next_fraction(state) * (b.ymax - b.ymin);
		if (ex_geo_locate_prepared(prepared, p) == GEO_INSIDE) {
			ex_geo_add_part(
			    a, points, ex_geo_new_point(a, p, NULL));
			misses = 0;
		} else if (++misses > MISSES_MAX) {
			return GEO_INVALID(
			    a, "a polygon is too thin for " FUNCTION);
		}
	}
	return NULL;
}

static struct err *
scatter(struct arena *a, struct geo *g, int64_t count, uint64_t state,
    struct val *out)
{
	struct geo *points = ex_geo_new(a, GEO_MULTIPOINT, NULL);
	struct geo *const *polygons = g->kind == GEO_POLYGON ? &g : g->parts;
	uint32_t n = g->kind == GEO_POLYGON ? 1 : g->n;
	double whole = 0, covered = 0;

	if (ex_geo_multi_kind(g->kind) != GEO_MULTIPOLYGON)
		return GEO_INVALID(a, FUNCTION " needs a Polygon, not a %s",
		    ex_geo_kind_name(g->kind));
	if (count <= 0 || ex_geo_is_empty(g))
		return NULL;
	if ((uint64_t)count > GEO_POINTS_MAX)
		return ex_geo_too_many_points(a, FUNCTION);
	for (uint32_t i = 0; i < n; i++)
		whole += area_of(polygons[i]);
	if (whole == 0 || !isfinite(whole))
		return GEO_INVALID(
		    a, FUNCTION " needs an area that is positive and finite");
	for (uint32_t i = 0; i < n; i++) {
		covered += area_of(polygons[i]);
		TRY(fill(a, polygons[i],
		    (uint32_t)round(covered / whole * (double)count), &state,
		    points));
	}
	points->srid = g->srid;
	return ex_geo_encode(a, points, out);
}

BODY(generate_points)
{
	uint64_t seed = n > 2 ? (uint64_t)args[2].u.i : 0;
	uint8_t *bytes;
	struct geo *g;

	if (args[1].u.i < 0)
		return NULL;
	if (n > 2 && args[2].u.i < 1)
		return GEO_INVALID(ctx->arena, "the seed must be positive");
	if (n == 2) {
		TRY(ex_random_bytes(ctx, sizeof seed, &bytes));
		memcpy(&seed, bytes, sizeof seed);
	}
	TRY(ex_geo_decode_linear(ctx->arena, args[0], FUNCTION, &g));
	return scatter(ctx->arena, g, args[1].u.i, seed, out);
}

static const struct ex_func funcs[] = {
    {GEO_FN(0, 2201730, "st_generatepoints", generate_points, GEOMETRY,
	 GEOMETRY, EX_INT4),
	.volatility = EX_VOLATILE, FN_NAMES("area", "npoints")},
    {GEO_FN(0, 2201731, "st_generatepoints", generate_points, GEOMETRY,
	 GEOMETRY, EX_INT4, EX_INT4),
	FN_NAMES("area", "npoints", "seed")},
};
GEO_AREA(scatter);
