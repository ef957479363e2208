/* Planar areas, lengths and angles. */
#include "expr/extension/postgis/planar.h"

/* The shoelace formula. Taking x relative to the first point keeps the
 * precision of a small ring that is far from the origin. */
double
ex_geo_ring_area(const struct geo *ring)
{
	const struct geo_point *p = ring->points;
	double twice = 0;

	for (uint32_t i = 1; i + 1 < ring->n; i++)
		twice += (p[i].x - p[0].x) * (p[i + 1].y - p[i - 1].y);
	return twice / 2;
}

static double
area_of(const struct geo *g)
{
	double sum = 0;

	guard_poll();
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++)
		if (g->kind == GEO_POLYGON)
			sum +=
			    (i ? -1 : 1) * fabs(ex_geo_ring_area(g->parts[i]));
		else
			sum += area_of(g->parts[i]);
	return sum;
}

BODY(area)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_Area", &g));
	ex_set_double(out, area_of(g));
	return NULL;
}
GEO_TEXT_FORM(area, 1)

static double
length_of_line(const struct geo *line, bool with_z)
{
	const struct geo_point *p = line->points;
	double sum = 0;

	for (uint32_t i = 1; i < line->n; i++) {
		double dz = with_z ? p[i].z - p[i - 1].z : 0;

		sum += sqrt(ex_geo_squared_gap(p[i - 1], p[i]) + dz * dz);
	}
	return sum;
}

double
ex_geo_line_length(const struct geo *line)
{
	return length_of_line(line, false);
}

/* Adds up the nodes of one kind: line strings, or the rings of polygons. */
static double
length_of(const struct geo *g, enum geo_kind kind, bool with_z)
{
	double sum = 0;

	guard_poll();
	if (g->kind == GEO_LINESTRING && kind == GEO_LINESTRING)
		return length_of_line(g, with_z);
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++)
		if (g->kind != GEO_POLYGON)
			sum += length_of(g->parts[i], kind, with_z);
		else if (kind == GEO_POLYGON)
			sum += length_of_line(g->parts[i], with_z);
	return sum;
}

#define LENGTH(name, function, kind, with_z)                                   \
	BODY(name)                                                             \
	{                                                                      \
		struct geo *g;                                                 \
		UNUSED(n);                                                     \
		TRY(ex_geo_decode_linear(ctx->arena, args[0], function, &g));  \
		ex_set_double(out, length_of(g, kind, with_z));                \
		return NULL;                                                   \
	}
LENGTH(length, "ST_Length", GEO_LINESTRING, false)
LENGTH(length_3d, "ST_3DLength", GEO_LINESTRING, true)
LENGTH(perimeter, "ST_Perimeter", GEO_POLYGON, false)
LENGTH(perimeter_3d, "ST_3DPerimeter", GEO_POLYGON, true)
GEO_TEXT_FORM(length, 1)

/* Clockwise from north, from 0 up to a full turn. */
static double
bearing(struct geo_point from, struct geo_point to)
{
	double angle = atan2(to.x - from.x, to.y - from.y);

	return angle < 0 ? angle + 2 * M_PI : angle + 0.0;
}

static struct err *
read_points(struct arena *a, const struct val *args, uint32_t n,
    const char *function, struct geo_point *out)
{
	for (uint32_t i = 0; i < n; i++) {
		TRY(ex_geo_decode_point(a, args[i], function, &out[i]));
		TRY(ex_geo_need_same_srid(
		    a, ex_geo_head(args[0]).srid, ex_geo_head(args[i]).srid));
	}
	return NULL;
}

BODY(azimuth)
{
	struct geo_point p[2];

	UNUSED(n);
	TRY(read_points(ctx->arena, args, 2, "ST_Azimuth", p));
	if (!ex_geo_same_place(p[0], p[1]))
		ex_set_double(out, bearing(p[0], p[1]));
	return NULL;
}

/* The clockwise angle from the direction of the first two points to that of the
 * last two. It stays NULL if a pair has no direction. */
static void
set_angle(struct val *out, const struct geo_point p[4])
{
	double angle = bearing(p[2], p[3]) - bearing(p[0], p[1]);

	if (!ex_geo_same_place(p[0], p[1]) && !ex_geo_same_place(p[2], p[3]))
		ex_set_double(out, angle < 0 ? angle + 2 * M_PI : angle);
}

BODY(angle_of_points)
{
	struct geo_point p[4];

	n = ex_geo_head(args[3]).is_empty ? 3 : 4;
	TRY(read_points(ctx->arena, args, n, "ST_Angle", p));
	if (n == 3)
		set_angle(out, (struct geo_point[]){p[1], p[0], p[1], p[2]});
	else
		set_angle(out, p);
	return NULL;
}

BODY(angle_of_lines)
{
	struct geo *x, *y;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_Angle", &x));
	TRY(ex_geo_decode_linear(ctx->arena, args[1], "ST_Angle", &y));
	if (x->kind != GEO_LINESTRING || y->kind != GEO_LINESTRING || !x->n ||
	    !y->n)
		return NULL;
	TRY(ex_geo_need_same_srid(ctx->arena, x->srid, y->srid));
	set_angle(out, (struct geo_point[]){x->points[0], x->points[x->n - 1],
			   y->points[0], y->points[y->n - 1]});
	return NULL;
}

BODY(project)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_kind(
	    ctx->arena, args[0], GEO_POINT, "ST_Project", &g));
	if (g->n == 0)
		return NULL;
	g->points->x += args[1].u.d * sin(args[2].u.d);
	g->points->y += args[1].u.d * cos(args[2].u.d);
	return ex_geo_encode(ctx->arena, g, out);
}

/* Goes on beyond the second point. */
BODY(project_through)
{
	struct geo *from, *to;
	double gap;

	UNUSED(n);
	TRY(ex_geo_decode_kind(
	    ctx->arena, args[0], GEO_POINT, "ST_Project", &from));
	TRY(ex_geo_decode_kind(
	    ctx->arena, args[1], GEO_POINT, "ST_Project", &to));
	if (from->n == 0 || to->n == 0)
		return NULL;
	gap = ex_geo_gap(*from->points, *to->points);
	*from->points = gap == 0 ? *to->points
				 : ex_geo_between(*to->points, *from->points,
				       -args[2].u.d / gap);
	return ex_geo_encode(ctx->arena, from, out);
}

#define MEASURE(id, name, body)                                                \
	{                                                                      \
		GEO_FN(EX_ROBUST, id, name, body, FLOAT8, GEOMETRY)            \
	}

static const struct ex_func funcs[] = {
    MEASURE(2201100, "st_area", area),
    MEASURE(2201101, "st_area2d", area),
    MEASURE(2201102, "st_length", length),
    MEASURE(2201103, "st_length2d", length),
    MEASURE(2201104, "st_3dlength", length_3d),
    MEASURE(2201105, "st_perimeter", perimeter),
    MEASURE(2201106, "st_perimeter2d", perimeter),
    MEASURE(2201107, "st_3dperimeter", perimeter_3d),
    {GEO_FN(0, 2201108, "st_area", area_of_text, FLOAT8, EX_TEXT)},
    {GEO_FN(0, 2201109, "st_length", length_of_text, FLOAT8, EX_TEXT)},
    {GEO_FN(EX_BY_HOST, 2201110, "st_azimuth", azimuth, FLOAT8, GEOMETRY,
	 GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(EX_BY_HOST, 2201111, "st_angle", angle_of_points, FLOAT8, GEOMETRY,
	 GEOMETRY, GEOMETRY, GEOMETRY),
	FN_NAMES("pt1", "pt2", "pt3", "pt4"),
	FN_DEFAULTS("0101000000000000000000F87F000000000000F87F")},
    {GEO_FN(EX_BY_HOST, 2201112, "st_angle", angle_of_lines, FLOAT8, GEOMETRY,
	 GEOMETRY),
	FN_NAMES("line1", "line2")},
    {GEO_FN(EX_BY_HOST, 2201113, "st_project", project, GEOMETRY, GEOMETRY,
	 FLOAT8, FLOAT8),
	FN_NAMES("geom1", "distance", "azimuth")},
    {GEO_FN(0, 2201114, "st_project", project_through, GEOMETRY, GEOMETRY,
	 GEOMETRY, FLOAT8),
	FN_NAMES("geom1", "geom2", "distance")},
};
GEO_AREA(measure);
