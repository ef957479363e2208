/* ST_Buffer and ST_Intersection of geographies. GEOS computes them in a
 * projection that suits the place and the size of the arguments. */
#include "expr/extension/postgis/geodetic.h"
#include "expr/extension/postgis/overlay.h"
#include "expr/extension/postgis/projection.h"

/* In degrees. */
#define UTM_ZONE_WIDTH 6
#define POLAR_LATITUDE 70
#define REGION_SIZE    20
#define BAND           30
#define HEMISPHERE     170

static double
width_of(const struct geo_box *box)
{
	return box->xmax - box->xmin + (box->xmin > box->xmax ? 360 : 0);
}

/* The narrower of the two ways to span both ranges of longitude. */
static struct geo_box
box_around(struct geo_box p, struct geo_box q)
{
	double p_to_q = fmod(q.xmin - p.xmin + 360, 360);
	double from_p = fmax(width_of(&p), p_to_q + width_of(&q));
	double from_q = fmax(width_of(&q), 360 - p_to_q + width_of(&p));
	double west = from_p <= from_q ? p.xmin : q.xmin;
	double east = west + fmin(from_p, from_q);

	if (east - west >= 360)
		west = -(east = 180);
	return (struct geo_box){west, fmin(p.ymin, q.ymin),
	    east > 180 ? east - 360 : east, fmax(p.ymax, q.ymax)};
}

static double
middle_of_cell(double degrees, double size)
{
	return (floor(degrees / size) + 0.5) * size;
}

/* Shapes up to the size of a region get PostGIS's choice: a polar projection, a
 * zone of UTM, or the azimuthal projection of a cell. For larger ones it takes
 * Mercator's, whose metres are wrong away from the equator. Here they get an
 * azimuthal projection around their middle, which is rounded so that the
 * sandbox can reuse the transformation. */
static const char *
projection_for(struct arena *a, const struct geo_box *box)
{
	double width = width_of(box), height = box->ymax - box->ymin;
	double lon = remainder(box->xmin + width / 2, 360);
	double lat = (box->ymin + box->ymax) / 2;
	double zone = fabs(lat) < BAND ? 30 : fabs(lat) < 2 * BAND ? 45 : 90;

	if (fabs(lat) > POLAR_LATITUDE && height < 45)
		return lat > 0 ? "+proj=laea +lat_0=90 +lon_0=-40"
			       : "+proj=laea +lat_0=-90 +lon_0=0";
	if (width < UTM_ZONE_WIDTH)
		return arena_printf(a, "+proj=utm +zone=%d%s",
		    (int)fmin(floor((lon + 180) / UTM_ZONE_WIDTH + 1e-8), 59) +
			1,
		    lat < -1e-8 ? " +south" : "");
	if (width < zone && height < REGION_SIZE)
		return arena_printf(a, "+proj=laea +lat_0=%g +lon_0=%g",
		    middle_of_cell(lat, BAND), middle_of_cell(lon, zone));
	if (width < HEMISPHERE)
		return arena_printf(a, "+proj=laea +lat_0=%d +lon_0=%d",
		    5 * (int)round(lat / 5), 5 * (int)round(lon / 5));
	if (box->ymax == 90 || box->ymin == -90)
		return lat > 0 ? "+proj=aeqd +lat_0=90"
			       : "+proj=aeqd +lat_0=-90";
	return arena_printf(a, "+proj=merc +lon_0=%d",
	    width < 360 ? 5 * (int)round(lon / 5) : 0);
}

/* The arguments in the plane, and the way back. */
struct plane {
	struct geo *shapes[2];
	struct str back; /* empty if there is nothing to project */
};

static struct err *
to_plane(struct arena *a, const struct val *args, int n, struct plane *out)
{
	struct geo_ellipsoid e;
	struct geo_box box = {0};
	bool has_box = false;
	struct str pipeline;

	*out = (struct plane){0};
	for (int i = 0; i < n; i++) {
		struct geo_head h = ex_geo_head(args[i]);

		out->shapes[i] = ex_geo_decode(a, args[i]);
		TRY(ex_geo_need_same_srid(a, out->shapes[0]->srid, h.srid));
		if (h.has_box)
			box = has_box ? box_around(box, h.box) : h.box;
		has_box |= h.has_box;
	}
	if (!has_box)
		return NULL;
	TRY(ex_geo_surface_of(a, args[0], true, &e));
	pipeline = str_c(arena_printf(a, "%s +a=%.17g +f=%.17g",
	    projection_for(a, &box), e.major, e.flattening));
	for (int i = 0; i < n; i++)
		TRY(ex_geo_reproject(a,
		    ex_geo_recipe_of_pipeline(a, pipeline, true), NULL,
		    out->shapes[i]));
	out->back = ex_geo_recipe_of_pipeline(a, pipeline, false);
	return NULL;
}

static struct err *
from_plane(
    struct arena *a, const struct plane *p, struct geo *g, struct val *out)
{
	if (!g)
		return NULL;
	if (p->back.len && !ex_geo_is_empty(g))
		TRY(ex_geo_reproject(a, p->back, NULL, g));
	return ex_geo_make_geography(a, g, out);
}

BODY(buffer)
{
	struct arena *a = ctx->arena;
	struct str style = STR("");
	struct plane p;
	struct geo *g;

	if (n > 2)
		style = args[2].type == EX_TEXT
			    ? args[2].u.s
			    : str_c(arena_printf(
				  a, "quad_segs=%d", (int)args[2].u.i));
	TRY(to_plane(a, args, 1, &p));
	TRY(ex_geo_buffer(a, p.shapes[0], args[1].u.d, style, &g));
	return from_plane(a, &p, g, out);
}

BODY(intersection)
{
	struct plane p;
	struct geo *g;

	UNUSED(n);
	TRY(to_plane(ctx->arena, args, 2, &p));
	TRY(ex_geo_intersection(ctx->arena, p.shapes[0], p.shapes[1], -1, &g));
	return from_plane(ctx->arena, &p, g, out);
}

#define IN_PLANE(id, name, body, ...)                                          \
	{                                                                      \
		GEO_FN(EX_BY_HOST | EX_SANDBOXED, id, name, body, GEOGRAPHY,   \
		    GEOGRAPHY, __VA_ARGS__)                                    \
	}

static const struct ex_func funcs[] = {
    IN_PLANE(2203700, "st_buffer", buffer, FLOAT8),
    IN_PLANE(2203701, "st_buffer", buffer, FLOAT8, EX_INT4),
    IN_PLANE(2203702, "st_buffer", buffer, FLOAT8, EX_TEXT),
    IN_PLANE(2203703, "st_intersection", intersection, GEOGRAPHY),
};
GEO_AREA(geography_overlay);
