/* The writers of GML 2.1, GML 3.1, KML 2.2 and the path data of SVG. */
#include <math.h>

#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/formats.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/projection.h"
#include "expr/extension/postgis/system_name.h"

#define INVALID(a, ...) ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

enum gml_option {
	LONG_CRS = 1,
	NO_DIMENSION = 2,
	LINESTRING_FOR_CURVE = 4,
	RESERVED = 8,
	LATITUDE_FIRST = 16,
	ONLY_BOX = 32
};

enum dialect { KML, GML2, GML3 };

struct writer {
	const struct ex_ctx *ctx;
	struct buf b;
	enum dialect dialect;
	int64_t decimals, options;
	bool has_z;
	struct str prefix, id;
	const char *system; /* may be NULL */
};

/* ---- GML and KML ---- */

/* A long prefix or id is repeated for each element, so each checks the size. */
static void
put_name(struct writer *w, const char *start, const char *name)
{
	guard_poll();
	if (w->b.len > EX_VALUE_MAX)
		return;
	buf_str(&w->b, str_c(start));
	if (w->prefix.len) {
		buf_str(&w->b, w->prefix);
		buf_u8(&w->b, ':');
	}
	buf_str(&w->b, str_c(name));
}

static void
open_tag(struct writer *w, const char *name)
{
	if (!name)
		return;
	put_name(w, "<", name);
	buf_u8(&w->b, '>');
}

static void
close_tag(struct writer *w, const char *name)
{
	if (!name)
		return;
	put_name(w, "</", name);
	buf_u8(&w->b, '>');
}

/* Leaves the tag open for more attributes. */
static void
begin_geometry(struct writer *w, const char *name, bool with_system)
{
	put_name(w, "<", name);
	if (w->system && with_system)
		buf_printf(&w->b, " srsName=\"%s\"", w->system);
	if (w->id.p && w->b.len <= EX_VALUE_MAX) {
		put_name(w, " ", "id");
		buf_printf(&w->b, "=\"%.*s\"", STR_FMT(w->id));
	}
}

static void
end_with_dimension(struct writer *w)
{
	if (w->dialect == GML3 && !(w->options & NO_DIMENSION))
		buf_printf(&w->b, " srsDimension=\"%d\"", 2 + w->has_z);
	buf_u8(&w->b, '>');
}

static void
put_points(struct writer *w, const struct geo_point *points, uint32_t n)
{
	bool gml3 = w->dialect == GML3;

	for (uint32_t i = 0; i < n; i++) {
		struct geo_point p = points[i];

		guard_poll();
		if (i)
			buf_u8(&w->b, ' ');
		if (gml3 && w->options & LATITUDE_FIRST)
			p = (struct geo_point){p.y, p.x, p.z, 0};
		ex_geo_put_point(
		    &w->b, &p, w->has_z, gml3 ? ' ' : ',', w->decimals);
	}
}

/* Writes the points of a leaf, in the element `around` unless that is NULL. */
static void
put_leaf(struct writer *w, const struct geo *g, const char *around)
{
	const char *name = w->dialect != GML3     ? "coordinates"
			   : g->kind == GEO_POINT ? "pos"
						  : "posList";

	open_tag(w, around);
	put_name(w, "<", name);
	end_with_dimension(w);
	put_points(w, g->points, g->n);
	close_tag(w, name);
	close_tag(w, around);
}

/* For each dialect, the element of a kind, and the one around each part. */
static const struct element {
	const char *name, *member;
} elements[GEO_KINDS][3] = {
    [GEO_POINT] = {{"Point", NULL}, {"Point", NULL}, {"Point", NULL}},
    [GEO_LINESTRING] = {{"LineString", NULL}, {"LineString", NULL},
	{"Curve", NULL}},
    [GEO_POLYGON] = {{"Polygon", NULL}, {"Polygon", NULL}, {"Polygon", NULL}},
    [GEO_MULTIPOINT] = {{"MultiGeometry", NULL}, {"MultiPoint", "pointMember"},
	{"MultiPoint", "pointMember"}},
    [GEO_MULTILINESTRING] = {{"MultiGeometry", NULL},
	{"MultiLineString", "lineStringMember"}, {"MultiCurve", "curveMember"}},
    [GEO_MULTIPOLYGON] = {{"MultiGeometry", NULL},
	{"MultiPolygon", "polygonMember"}, {"MultiSurface", "surfaceMember"}},
    [GEO_COLLECTION] = {[GML2] = {"MultiGeometry", "geometryMember"},
	{"MultiGeometry", "geometryMember"}},
    [GEO_CIRCULARSTRING] = {[GML3] = {"Curve", NULL}},
    [GEO_COMPOUNDCURVE] = {[GML3] = {"Curve", NULL}},
    [GEO_CURVEPOLYGON] = {[GML3] = {"Polygon", NULL}},
    [GEO_MULTICURVE] = {[GML3] = {"MultiCurve", "curveMember"}},
    [GEO_MULTISURFACE] = {[GML3] = {"MultiSurface", NULL}},
    [GEO_POLYHEDRALSURFACE] = {[GML3] = {"PolyhedralSurface", NULL}},
    [GEO_TRIANGLE] = {{"Polygon", NULL}, [GML3] = {"Triangle", NULL}},
    [GEO_TIN] = {{"MultiGeometry", NULL}, [GML3] = {"Tin", NULL}},
};

static struct err *put_geometry(
    struct writer *w, const struct geo *g, enum geo_kind whole);

static void
put_segments(struct writer *w, const struct geo *g)
{
	bool compound = g->kind == GEO_COMPOUNDCURVE;

	open_tag(w, "segments");
	for (uint32_t i = 0; i < (compound ? g->n : 1); i++) {
		const struct geo *leaf = compound ? g->parts[i] : g;

		put_leaf(w, leaf,
		    leaf->kind == GEO_LINESTRING ? "LineStringSegment"
						 : "ArcString");
	}
	close_tag(w, "segments");
}

static struct err *
put_rings(struct writer *w, const struct geo *g)
{
	static const char *const names[2][2] = {
	    {"outerBoundaryIs", "innerBoundaryIs"}, {"exterior", "interior"}};

	for (uint32_t i = 0; i < g->n; i++) {
		const char *name = names[w->dialect == GML3][i > 0];

		open_tag(w, name);
		if (g->parts[i]->kind == GEO_LINESTRING) {
			put_leaf(w, g->parts[i], "LinearRing");
		} else {
			open_tag(w, "Ring");
			open_tag(w, "curveMember");
			TRY(put_geometry(w, g->parts[i], g->kind));
			close_tag(w, "curveMember");
			close_tag(w, "Ring");
		}
		close_tag(w, name);
	}
	return NULL;
}

static struct err *
put_members(struct writer *w, const struct geo *g)
{
	const char *member = elements[g->kind][w->dialect].member;
	const char *list = w->dialect != GML3   ? NULL
			   : g->kind == GEO_TIN ? "trianglePatches"
			   : g->kind == GEO_POLYHEDRALSURFACE ? "polygonPatches"
							      : NULL;

	open_tag(w, list);
	for (uint32_t i = 0; i < g->n; i++) {
		open_tag(w, member);
		TRY(put_geometry(w, g->parts[i], g->kind));
		close_tag(w, member);
	}
	close_tag(w, list);
	return NULL;
}

/* `whole` is GEO_ANY for the root. As in PostGIS, the parts of curved kinds
 * repeat the name of the system. */
static struct err *
put_geometry(struct writer *w, const struct geo *g, enum geo_kind whole)
{
	static const char *const formats[] = {"KML", "GML 2", "GML 3"};
	const char *name = elements[g->kind][w->dialect].name;

	if (!name)
		return ex_geo_not_in_format(
		    w->ctx->arena, formats[w->dialect], g->kind);
	if (g->kind == GEO_LINESTRING && w->options & LINESTRING_FOR_CURVE)
		name = "LineString";
	if (whole == GEO_POLYHEDRALSURFACE)
		name = "PolygonPatch";
	begin_geometry(w, name,
	    whole == GEO_ANY ||
		(whole >= GEO_CURVEPOLYGON && whole <= GEO_MULTISURFACE));
	if (!g->n && w->dialect != KML) {
		buf_str(&w->b, STR("/>"));
		return NULL;
	}
	buf_u8(&w->b, '>');
	if (strcmp(name, "Curve") == 0)
		put_segments(w, g);
	else if (ex_geo_is_leaf(g->kind))
		put_leaf(w, g, NULL);
	else
		TRY((ex_geo_is_collection(g->kind) ? put_members : put_rings)(
		    w, g));
	close_tag(w, name);
	return NULL;
}

static void
put_box(struct writer *w, const struct geo *g)
{
	static const char *const corner_names[] = {
	    "lowerCorner", "upperCorner"};
	const char *name = w->dialect == GML3 ? "Envelope" : "Box";
	struct geo_point corners[2];
	struct geo_box3d box;

	w->id = STR_NONE;
	begin_geometry(w, name, true);
	if (!ex_geo_bounds3d(g, &box)) {
		buf_str(&w->b, STR("/>"));
		return;
	}
	end_with_dimension(w);
	corners[0] = (struct geo_point){box.xy.xmin, box.xy.ymin, box.zmin, 0};
	corners[1] = (struct geo_point){box.xy.xmax, box.xy.ymax, box.zmax, 0};
	if (w->dialect == GML2)
		put_leaf(w,
		    &(struct geo){GEO_LINESTRING, .n = 2, .points = corners},
		    NULL);
	for (int i = 0; w->dialect == GML3 && i < 2; i++) {
		open_tag(w, corner_names[i]);
		put_points(w, &corners[i], 1);
		close_tag(w, corner_names[i]);
	}
	close_tag(w, name);
}

static bool
given(const struct val *args, uint32_t n, uint32_t i)
{
	return i < n && !args[i].null;
}

/* ([version,] geometry [, decimals, options [, prefix, id]]) */
BODY(as_gml)
{
	struct writer w = {ctx, .dialect = GML2};
	struct arena *a = ctx->arena;
	int64_t refused = RESERVED;
	struct geo *g;

	if (args[0].type == EX_INT4) {
		if (args[0].null || (args[0].u.i != 2 && args[0].u.i != 3))
			return INVALID(a, "Only GML 2 and GML 3 are supported");
		w.dialect = args[0].u.i == 3 ? GML3 : GML2;
		args++, n--;
	}
	if (args[0].null)
		return NULL;
	TRY(ex_geo_read_argument(a, args[0], &g));
	w.has_z = g->has_z;
	w.decimals = given(args, n, 1) ? args[1].u.i : GEO_DECIMALS;
	w.options = given(args, n, 2) ? args[2].u.i : 0;
	w.prefix = given(args, n, 3) ? args[3].u.s : STR("gml");
	w.id = given(args, n, 4) && w.dialect == GML3 ? args[4].u.s : STR_NONE;
	if (args[0].type == EX_GEOGRAPHY) {
		refused |= LINESTRING_FOR_CURVE | LATITUDE_FIRST | ONLY_BOX;
		w.id = w.id.len ? w.id : STR_NONE;
	}
	if (w.options & refused)
		return INVALID(a, "ST_AsGML does not support the options %d",
		    (int)w.options);
	if (args[0].type == EX_GEOGRAPHY && w.options & LONG_CRS)
		w.options |= LATITUDE_FIRST;
	TRY(ex_geo_system_name(a, g->srid, w.options & LONG_CRS, &w.system));
	buf_init(&w.b, a);
	if (w.options & ONLY_BOX)
		put_box(&w, g);
	else if (ex_geo_is_empty(g))
		return NULL;
	else
		TRY(put_geometry(&w, g, GEO_ANY));
	return ex_geo_return_bytes(ctx, &w.b, out);
}

/* (geometry [, decimals, prefix]) */
BODY(as_kml)
{
	struct writer w = {ctx, .dialect = KML,
	    .decimals = n > 1 ? args[1].u.i : GEO_DECIMALS,
	    .prefix = n > 2 ? args[2].u.s : STR_NONE};
	struct geo *g;

	TRY(ex_geo_read_argument(ctx->arena, args[0], &g));
	if (!g->srid)
		return INVALID(ctx->arena,
		    "ST_AsKML: Input geometry has unknown (0) SRID");
	if (ex_geo_is_empty(g))
		return NULL;
	if (g->srid != GEO_SRID_WGS84 && args[0].type != EX_GEOGRAPHY) {
		struct val v;

		TRY(ex_geo_encode(ctx->arena, g, &v));
		TRY(ex_geo_transform(ctx->arena, v, GEO_SRID_WGS84, &v));
		g = ex_geo_decode(ctx->arena, v);
	}
	w.has_z = g->has_z;
	buf_init(&w.b, ctx->arena);
	TRY(put_geometry(&w, g, GEO_ANY));
	return ex_geo_return_bytes(ctx, &w.b, out);
}

/* ---- SVG, whose y axis points down ---- */

struct svg {
	struct buf b;
	int64_t decimals;
	bool relative;
};

/* Steps lead from one rounded vertex to the next, so errors do not add up. */
static double
on_grid(double d, int64_t decimals)
{
	double scale = 1;

	if (decimals > GEO_DECIMALS)
		return d;
	while (decimals-- > 0)
		scale *= 10;
	return round(d * scale) / scale;
}

static void
svg_path(struct svg *s, const struct geo *line, bool closed)
{
	struct geo_point last = {0};

	for (uint32_t i = 0; i + closed < line->n; i++) {
		struct geo_point p = line->points[i], step = {p.x, -p.y, 0, 0};

		guard_poll();
		buf_str(&s->b, str_c(i == 0        ? "M "
				     : i > 1       ? " "
				     : s->relative ? " l "
						   : " L "));
		if (s->relative) {
			p.x = on_grid(p.x, s->decimals);
			p.y = on_grid(p.y, s->decimals);
			step = (struct geo_point){
			    p.x - last.x, last.y - p.y, 0, 0};
			last.x += step.x;
			last.y -= step.y;
		}
		ex_geo_put_point(&s->b, &step, false, ' ', s->decimals);
	}
	if (closed)
		buf_str(&s->b, s->relative ? STR(" z") : STR(" Z"));
}

static void
svg_geometry(struct svg *s, const struct geo *g, bool is_ring)
{
	size_t start = s->b.len;

	if (g->kind == GEO_POINT) {
		buf_str(&s->b, s->relative ? STR("x=\"") : STR("cx=\""));
		ex_geo_put_number(&s->b, g->points->x, s->decimals);
		buf_str(&s->b, s->relative ? STR("\" y=\"") : STR("\" cy=\""));
		ex_geo_put_number(&s->b, -g->points->y, s->decimals);
		buf_u8(&s->b, '"');
	} else if (g->kind == GEO_LINESTRING) {
		svg_path(s, g, is_ring);
	}
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++) {
		guard_poll();
		if (ex_geo_is_empty(g->parts[i]))
			continue;
		if (s->b.len > start)
			buf_u8(&s->b, g->kind == GEO_MULTIPOINT   ? ','
				      : g->kind == GEO_COLLECTION ? ';'
								  : ' ');
		svg_geometry(s, g->parts[i], g->kind == GEO_POLYGON);
	}
}

/* (geometry [, relative, decimals]) */
BODY(as_svg)
{
	struct svg s = {.relative = n > 1 && args[1].u.i,
	    .decimals = n > 2 ? args[2].u.i : GEO_DECIMALS};
	struct geo *g;

	TRY(ex_geo_read_argument(ctx->arena, args[0], &g));
	buf_init(&s.b, ctx->arena);
	if (!ex_geo_is_empty(g)) {
		TRY(ex_geo_need_linear(ctx->arena, g, "ST_AsSVG"));
		svg_geometry(&s, g, false);
	}
	return ex_geo_return_bytes(ctx, &s.b, out);
}

#define GEOM   EX_GEOMETRY
#define GEOG   EX_GEOGRAPHY
#define I4     EX_INT4
#define TEXT   EX_TEXT
#define DIGITS "maxdecimaldigits"
#define WRITER(id, format, ...)                                                \
	FN_HEAD(id, "postgis.st_as" #format, TEXT, __VA_ARGS__),               \
	    .fn = as_##format

static const struct ex_func funcs[] = {
    {WRITER(2200320, gml, GEOM, I4, I4), .properties = EX_BY_HOST,
	FN_NAMES("geom", DIGITS, "options"), FN_DEFAULTS("15", "0")},
    {WRITER(2200321, gml, I4, GEOM, I4, I4, TEXT, TEXT),
	.properties = EX_BY_HOST,
	FN_NAMES("version", "geom", DIGITS, "options", "nprefix", "id"),
	FN_DEFAULTS("15", "0", NULL, NULL)},
    {WRITER(2200322, gml, GEOG, I4, I4, TEXT, TEXT), .properties = EX_BY_HOST,
	.strict = true, FN_NAMES("geog", DIGITS, "options", "nprefix", "id"),
	FN_DEFAULTS("15", "0", "gml", "")},
    {WRITER(2200323, gml, I4, GEOG, I4, I4, TEXT, TEXT),
	.properties = EX_BY_HOST, .strict = true,
	FN_NAMES("version", "geog", DIGITS, "options", "nprefix", "id"),
	FN_DEFAULTS("15", "0", "gml", "")},
    {WRITER(2200324, gml, TEXT), .properties = EX_BY_HOST, .strict = true},
    {WRITER(GEO_FN_FIRST_KML, kml, GEOM, I4, TEXT),
	.properties = EX_BY_HOST | EX_SANDBOXED, .strict = true,
	FN_NAMES("geom", DIGITS, "nprefix"), FN_DEFAULTS("15", "")},
    {WRITER(2200327, kml, GEOG, I4, TEXT), .strict = true,
	FN_NAMES("geog", DIGITS, "nprefix"), FN_DEFAULTS("15", "")},
    {WRITER(GEO_FN_LAST_KML, kml, TEXT),
	.properties = EX_BY_HOST | EX_SANDBOXED, .strict = true},
    {WRITER(2200328, svg, GEOM, I4, I4), .strict = true,
	FN_NAMES("geom", "rel", DIGITS), FN_DEFAULTS("0", "15")},
    {WRITER(2200329, svg, GEOG, I4, I4), .strict = true,
	FN_NAMES("geog", "rel", DIGITS), FN_DEFAULTS("0", "15")},
    {WRITER(2200330, svg, TEXT), .strict = true},
};
GEO_AREA(markup);
