/* Functions that build geometries from numbers and from other geometries. */
#include "expr/array/array.h"
#include "expr/extension/postgis/planar.h"

/* The arguments are the ordinates, and then perhaps an SRID. */
static struct err *
point_of(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    bool has_z, bool has_m, struct val *out)
{
	uint32_t dims = 2u + has_z + has_m;
	struct geo_point p = {args[0].u.d, args[1].u.d, has_z ? args[2].u.d : 0,
	    has_m ? args[dims - 1].u.d : 0};
	const struct geo g = {GEO_POINT, has_z, has_m,
	    n > dims ? ex_geo_clamp_srid(args[dims].u.i) : 0, .n = 1,
	    .points = &p};

	return ex_geo_encode(ctx->arena, &g, out);
}

BODY(point)
{
	return point_of(ctx, args, n, false, false, out);
}

BODY(point_z)
{
	return point_of(ctx, args, n, true, false, out);
}

BODY(point_m)
{
	return point_of(ctx, args, n, false, true, out);
}

BODY(point_zm)
{
	return point_of(ctx, args, n, true, true, out);
}

BODY(make_envelope)
{
	const struct geo_box box = {
	    args[0].u.d, args[1].u.d, args[2].u.d, args[3].u.d};
	const struct geo like = {.srid = ex_geo_clamp_srid(args[4].u.i)};

	UNUSED(n);
	return ex_geo_encode(
	    ctx->arena, ex_geo_new_rectangle(ctx->arena, &box, &like), out);
}

BODY(set_srid)
{
	UNUSED(n);
	*out = ex_geo_with_srid(
	    ctx->arena, args[0], ex_geo_clamp_srid(args[1].u.i));
	return NULL;
}

/* The elements of an array that are not NULL. */
static struct val *
present_values(struct arena *a, struct val array, uint32_t *n)
{
	uint32_t all;
	struct val *values = ex_array_values(a, array, &all);

	*n = 0;
	for (uint32_t i = 0; i < all; i++)
		if (!values[i].null)
			values[(*n)++] = values[i];
	return values;
}

static struct err *
need_same_form(struct arena *a, const struct geo *x, const struct geo *y)
{
	TRY(ex_geo_need_same_srid(a, x->srid, y->srid));
	if (x->has_z != y->has_z || x->has_m != y->has_m)
		return GEO_INVALID(
		    a, "cannot combine geometries with different dimensions");
	return NULL;
}

/* A line that begins where the previous part ends does not repeat that point.
 */
static void
extend_line(struct arena *a, struct geo *line, const struct geo *g)
{
	uint32_t first = 0;

	guard_poll();
	if (g->kind == GEO_MULTIPOINT) {
		for (uint32_t i = 0; i < g->n; i++)
			extend_line(a, line, g->parts[i]);
		return;
	}
	if (g->kind == GEO_LINESTRING && g->n && line->n)
		first =
		    ex_geo_same_place(line->points[line->n - 1], g->points[0]);
	for (uint32_t i = first; i < g->n; i++)
		ex_geo_add_point(a, line, g->points[i]);
}

struct err *
ex_geo_make_line(
    struct arena *a, const struct val *values, uint32_t n, struct val *out)
{
	struct geo *line = NULL;

	for (uint32_t i = 0; i < n; i++) {
		const struct geo *g = ex_geo_decode(a, values[i]);

		if (g->kind != GEO_POINT && g->kind != GEO_LINESTRING &&
		    g->kind != GEO_MULTIPOINT)
			continue;
		if (!line)
			line = ex_geo_new(a, GEO_LINESTRING, g);
		TRY(ex_geo_need_same_srid(a, line->srid, g->srid));
		line->has_z |= g->has_z;
		line->has_m |= g->has_m;
		extend_line(a, line, g);
		if (line->n > GEO_POINTS_MAX)
			return ex_geo_too_many_points(a, "ST_MakeLine");
	}
	return line ? ex_geo_encode(a, line, out) : NULL;
}

BODY(make_line)
{
	for (uint32_t i = 0; i < n; i++) {
		enum geo_kind kind = ex_geo_head(args[i]).kind;

		if (kind != GEO_POINT && kind != GEO_LINESTRING)
			return GEO_INVALID(ctx->arena,
			    "ST_MakeLine needs points or lines, not a %s",
			    ex_geo_kind_name(kind));
	}
	return ex_geo_make_line(ctx->arena, args, n, out);
}

BODY(make_line_of_array)
{
	const struct val *values = present_values(ctx->arena, args[0], &n);

	return ex_geo_make_line(ctx->arena, values, n, out);
}

BODY(line_from_multipoint)
{
	struct geo *g;

	TRY(ex_geo_decode_kind(
	    ctx->arena, args[0], GEO_MULTIPOINT, "ST_LineFromMultiPoint", &g));
	return ex_geo_make_line(ctx->arena, args, n, out);
}

static struct err *
add_ring(struct arena *a, struct geo *polygon, struct val v)
{
	struct geo *ring;

	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "a ring of a polygon must not be null");
	TRY(ex_geo_decode_kind(a, v, GEO_LINESTRING, "ST_MakePolygon", &ring));
	TRY(need_same_form(a, polygon, ring));
	if (ring->n < 4)
		return GEO_INVALID(
		    a, "a ring of a polygon must have at least 4 points");
	if (!ex_geo_same_place(ring->points[0], ring->points[ring->n - 1]))
		return GEO_INVALID(a, "a ring of a polygon must be closed");
	ex_geo_add_part(a, polygon, ring);
	return NULL;
}

/* The second argument is an array of holes, or an SRID. */
BODY(make_polygon)
{
	struct arena *a = ctx->arena;
	struct geo_head h = ex_geo_head(args[0]);
	struct geo polygon = {GEO_POLYGON, h.has_z, h.has_m, h.srid, .n = 0};

	TRY(add_ring(a, &polygon, args[0]));
	if (n > 1 && args[1].type == EX_INT4) {
		polygon.srid = ex_geo_clamp_srid(args[1].u.i);
	} else if (n > 1) {
		struct ex_array holes = ex_array_open(args[1]);

		for (struct val hole; ex_array_next(&holes, &hole);)
			TRY(add_ring(a, &polygon, hole));
	}
	return ex_geo_encode(a, &polygon, out);
}

BODY(multi)
{
	struct geo *g, *whole;

	UNUSED(n);
	*out = args[0];
	if (ex_geo_is_collection(ex_geo_head(args[0]).kind))
		return NULL;
	g = ex_geo_decode(ctx->arena, args[0]);
	whole = ex_geo_new(ctx->arena, ex_geo_multi_kind(g->kind), g);
	if (!ex_geo_is_empty(g))
		ex_geo_add_part(ctx->arena, whole, g);
	return ex_geo_encode(ctx->arena, whole, out);
}

struct err *
ex_geo_collect(
    struct arena *a, const struct val *values, uint32_t n, struct val *out)
{
	struct geo *whole = NULL;

	for (uint32_t i = 0; i < n; i++) {
		struct geo *g = ex_geo_decode(a, values[i]);

		if (!whole)
			whole = ex_geo_new(a, ex_geo_multi_kind(g->kind), g);
		TRY(need_same_form(a, whole, g));
		ex_geo_add_part(a, whole, g);
		if (ex_geo_is_collection(g->kind) ||
		    g->kind != whole->parts[0]->kind)
			whole->kind = GEO_COLLECTION;
	}
	return whole ? ex_geo_encode(a, whole, out) : NULL;
}

BODY(collect)
{
	if (!args[0].null && !args[1].null)
		return ex_geo_collect(ctx->arena, args, n, out);
	*out = args[args[0].null];
	return NULL;
}

BODY(collect_array)
{
	const struct val *values = present_values(ctx->arena, args[0], &n);

	return ex_geo_collect(ctx->arena, values, n, out);
}

#define XY "xcoordinate", "ycoordinate"

static const struct ex_func funcs[] = {
    {GEO_FN(
	EX_INFALLIBLE, 2201000, "st_point", point, GEOMETRY, FLOAT8, FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201001, "st_point", point, GEOMETRY, FLOAT8, FLOAT8,
	 EX_INT4),
	FN_NAMES("", "", "srid")},
    {GEO_FN(EX_INFALLIBLE, 2201002, "st_pointz", point_z, GEOMETRY, FLOAT8,
	 FLOAT8, FLOAT8, EX_INT4),
	FN_NAMES(XY, "zcoordinate", "srid"), FN_DEFAULTS("0")},
    {GEO_FN(EX_INFALLIBLE, 2201003, "st_pointm", point_m, GEOMETRY, FLOAT8,
	 FLOAT8, FLOAT8, EX_INT4),
	FN_NAMES(XY, "mcoordinate", "srid"), FN_DEFAULTS("0")},
    {GEO_FN(EX_INFALLIBLE, 2201004, "st_pointzm", point_zm, GEOMETRY, FLOAT8,
	 FLOAT8, FLOAT8, FLOAT8, EX_INT4),
	FN_NAMES(XY, "zcoordinate", "mcoordinate", "srid"), FN_DEFAULTS("0")},
    {GEO_FN(EX_INFALLIBLE, 2201005, "st_makepoint", point, GEOMETRY, FLOAT8,
	FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201006, "st_makepoint", point_z, GEOMETRY, FLOAT8,
	FLOAT8, FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201007, "st_makepoint", point_zm, GEOMETRY, FLOAT8,
	FLOAT8, FLOAT8, FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201008, "st_makepointm", point_m, GEOMETRY, FLOAT8,
	FLOAT8, FLOAT8)},
    {GEO_FN(EX_INFALLIBLE, 2201009, "st_makeenvelope", make_envelope, GEOMETRY,
	 FLOAT8, FLOAT8, FLOAT8, FLOAT8, EX_INT4),
	FN_DEFAULTS("0")},
    {GEO_FN(EX_INFALLIBLE, 2201010, "st_setsrid", set_srid, GEOMETRY, GEOMETRY,
	 EX_INT4),
	FN_NAMES("geom", "srid")},
    {GEO_FN(0, 2201011, "st_makeline", make_line, GEOMETRY, GEOMETRY, GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(0, 2201012, "st_makeline", make_line_of_array, GEOMETRY,
	GEOMETRY_ARRAY)},
    {GEO_FN(0, 2201013, "st_linefrommultipoint", line_from_multipoint, GEOMETRY,
	GEOMETRY)},
    {GEO_FN(0, 2201014, "st_makepolygon", make_polygon, GEOMETRY, GEOMETRY)},
    {GEO_FN(0, 2201015, "st_makepolygon", make_polygon, GEOMETRY, GEOMETRY,
	GEOMETRY_ARRAY)},
    {GEO_FN(
	0, 2201016, "st_polygon", make_polygon, GEOMETRY, GEOMETRY, EX_INT4)},
    {GEO_FN(EX_ROBUST, 2201017, "st_multi", multi, GEOMETRY, GEOMETRY)},
    {FN_HEAD(2201018, "postgis.st_collect", GEOMETRY, GEOMETRY, GEOMETRY),
	.fn = collect, FN_NAMES("geom1", "geom2")},
    {GEO_FN(0, 2201019, "st_collect", collect_array, GEOMETRY, GEOMETRY_ARRAY)},
};
GEO_AREA(construct);
