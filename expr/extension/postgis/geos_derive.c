/* Shapes and measures that GEOS derives from a geometry: centres, hulls,
 * simplifications, polygons from lines, and tessellations. */
#include <math.h>

#include "expr/extension/postgis/float_box.h"
#include "expr/extension/postgis/geos_job.h"
#include "expr/extension/postgis/overlay.h"
#include "expr/record/record.h"

/* The simplifier of GEOS may never end once a square overflows. */
#define COORDINATE_MAX 1e150
/* To find the largest inscribed circle, GEOS covers the bounding box with
 * square cells as wide as its short side. This limits their number. */
#define ELONGATION_MAX 1e6
#define FRACTION_MIN   1e-6

static GEOSGeometry *
input(struct geo_job *j)
{
	return ex_geo_job_input(j, 0);
}

/* If the first shape is empty, makes it the result, or with a kind other than
 * GEO_ANY an empty geometry of that kind. */
static bool
returns_empty(struct geo_job *j, enum geo_kind kind)
{
	struct geo *g = j->shapes[0];

	if (!ex_geo_is_empty(g))
		return false;
	j->shape = kind == GEO_ANY ? g : ex_geo_new(j->arena, kind, g);
	return true;
}

static double
finite_number(struct geo_job *j, const char *name)
{
	if (!isfinite(j->numbers[0]))
		GEO_JOB_REJECT(j, "the %s must be finite", name);
	return j->numbers[0];
}

/* ---- centres and hulls ---- */

GEO_JOB(centroid, "ST_Centroid")
{
	if (!returns_empty(j, GEO_POINT))
		GEO_RETURN(j, GEOSGetCentroid, input(j));
}

GEO_JOB(point_on_surface, "ST_PointOnSurface")
{
	if (!returns_empty(j, GEO_POINT))
		GEO_RETURN(j, GEOSPointOnSurface, input(j));
}

GEO_JOB(convex_hull, "ST_ConvexHull")
{
	if (!returns_empty(j, GEO_ANY))
		GEO_RETURN(j, GEOSConvexHull, input(j));
}

GEO_JOB(concave_hull, "ST_ConcaveHull")
{
	enum geo_kind kind = j->shapes[0]->kind;
	double ratio = finite_number(j, "ratio");
	unsigned holes = j->numbers[1] != 0;

	if (kind == GEO_POLYGON || kind == GEO_MULTIPOLYGON)
		GEO_RETURN(j, GEOSConcaveHullOfPolygons, input(j), ratio, false,
		    holes);
	else
		GEO_RETURN(j, GEOSConcaveHull, input(j), ratio, holes);
}

GEO_JOB(oriented_envelope, "ST_OrientedEnvelope")
{
	j->wants_z = false;
	GEO_RETURN(j, GEOSMinimumRotatedRectangle, input(j));
}

/* The radius of the largest circle within polygons, or else among obstacles,
 * as a line. It is exact to a thousandth of the shape's extent. */
static void
radius_job(struct geo_job *j)
{
	struct geo_box b = {0, 0, 0, 0};
	GEOSGeometry *g = input(j);
	double tolerance, longer, shorter;

	ex_geo_bounds(j->shapes[0], &b);
	longer = fmax(b.xmax - b.xmin, b.ymax - b.ymin);
	shorter = fmin(b.xmax - b.xmin, b.ymax - b.ymin);
	if (fmax(fmax(-b.xmin, b.xmax), fmax(-b.ymin, b.ymax)) >
		(double)FLT_MAX ||
	    (shorter > 0 && longer / shorter > ELONGATION_MAX))
		GEO_JOB_REJECT(j, "the geometry is too large or too narrow for "
				  "ST_MaximumInscribedCircle");
	b = ex_geo_float_box(&b);
	tolerance = fmax(b.xmax - b.xmin, b.ymax - b.ymin) / 1000;
	j->wants_z = false;
	if (ex_geo_multi_kind(j->shapes[0]->kind) == GEO_MULTIPOLYGON)
		GEO_RETURN(j, GEOSMaximumInscribedCircle, g, tolerance);
	else
		GEO_RETURN(j, GEOSLargestEmptyCircle, g, NULL, tolerance);
}

static const struct ex_field circle_fields[] = {{"center", GEOMETRY, -1},
    {"nearest", GEOMETRY, -1}, {"radius", FLOAT8, -1}};

BODY(inscribed_circle)
{
	struct arena *a = ctx->arena;
	struct geo *g = ex_geo_decode(a, args[0]), *radius = NULL;
	struct val row[3] = {[2] = val_double(FLOAT8, 0)};

	UNUSED(n);
	if (!ex_geo_is_empty(g))
		TRY(ex_geo_call_on_trees(a,
		    (struct geo_call){.job = radius_job,
			.function = "ST_MaximumInscribedCircle"},
		    g, NULL, &radius));
	if (radius && radius->n == 2)
		row[2].u.d = ex_geo_gap(radius->points[0], radius->points[1]);
	for (uint32_t i = 0; i < 2; i++) {
		struct geo *end = ex_geo_new(a, GEO_POINT, NULL);

		end->srid = g->srid;
		if (radius && i < radius->n)
			ex_geo_add_point(a, end, radius->points[i]);
		TRY(ex_geo_encode(a, end, &row[i]));
	}
	return ex_record_make(a, EX_RECORD,
	    &(struct ex_shape){3, circle_fields, NULL}, row, 3, out);
}

/* ---- editing ---- */

GEO_JOB(simplify, "ST_SimplifyPreserveTopology")
{
	const struct geo_box safe = {
	    -COORDINATE_MAX, -COORDINATE_MAX, COORDINATE_MAX, COORDINATE_MAX};
	struct geo_box box;

	if (ex_geo_bounds(j->shapes[0], &box) &&
	    !ex_geo_box_covers(&safe, &box))
		GEO_JOB_REJECT(
		    j, "a coordinate is too large to simplify the geometry");
	if (isnan(j->numbers[0]))
		GEO_JOB_REJECT(j, "the tolerance must be a number");
	if (!returns_empty(j, GEO_ANY))
		GEO_RETURN(
		    j, GEOSTopologyPreserveSimplify, input(j), j->numbers[0]);
}

GEO_JOB(simplify_hull, "ST_SimplifyPolygonHull")
{
	j->keeps_empty_parts = true;
	GEO_RETURN(j, GEOSPolygonHullSimplify, input(j), j->numbers[1] != 0,
	    finite_number(j, "fraction"));
}

GEO_JOB(snap, "ST_Snap")
{
	j->keeps_empty_parts = true;
	GEO_RETURN(
	    j, GEOSSnap, input(j), ex_geo_job_input(j, 1), j->numbers[0]);
}

GEO_JOB(normalize, "ST_Normalize")
{
	GEOSGeometry *g;

	j->keeps_empty_parts = true;
	g = input(j);
	ex_geo_job_check(j, GEOSNormalize_r(j->geos, g) == 0);
	j->shape = ex_geo_from_geos(j, g);
}

/* ---- lines ---- */

GEO_JOB(line_merge, "ST_LineMerge")
{
	if (returns_empty(j, GEO_ANY))
		return;
	if (j->numbers[0] != 0)
		GEO_RETURN(j, GEOSLineMergeDirected, input(j));
	else
		GEO_RETURN(j, GEOSLineMerge, input(j));
}

GEO_JOB(shared_paths, "ST_SharedPaths")
{
	GEO_RETURN(j, GEOSSharedPaths, input(j), ex_geo_job_input(j, 1));
}

GEO_JOB(polygonize, "ST_Polygonize")
{
	const GEOSGeometry **all =
	    NEW_N(j->arena, const GEOSGeometry *, j->n_shapes + 1);

	for (uint32_t i = 0; i < j->n_shapes; i++)
		all[i] = ex_geo_job_input(j, i);
	if (j->n_shapes)
		GEO_RETURN(j, GEOSPolygonize, all, j->n_shapes);
}

struct err *
ex_geo_polygonize(
    struct arena *a, const struct val *values, uint32_t n, struct val *out)
{
	return ex_geo_run(a,
	    &(struct geo_call){polygonize_job, "ST_Polygonize", values, n, 0},
	    out, NULL);
}

GEO_JOB(build_area, "ST_BuildArea")
{
	j->shapes[0]->has_m = false;
	if (returns_empty(j, GEO_POLYGON))
		return;
	if (ex_geo_is_empty(GEO_RETURN(j, GEOSBuildArea, input(j))))
		j->shape = NULL;
}

/* ---- measures ---- */

static double
fraction_of(struct geo_job *j)
{
	if (!(j->numbers[0] >= FRACTION_MIN && j->numbers[0] <= 1))
		GEO_JOB_REJECT(
		    j, "the fraction must be between %g and 1", FRACTION_MIN);
	return j->numbers[0];
}

/* An optional fraction asks for that subdivision of each segment. */
#define DISTANCE(name, function, operation, is_densified)                      \
	GEO_JOB(name, function)                                                \
	{                                                                      \
		GEOSGeometry *x, *y;                                           \
		double d;                                                      \
                                                                               \
		if (ex_geo_is_empty(j->shapes[0]) ||                           \
		    ex_geo_is_empty(j->shapes[1]))                             \
			return;                                                \
		x = input(j);                                                  \
		y = ex_geo_job_input(j, 1);                                    \
		ex_geo_job_check(j, (is_densified)                             \
					? operation##Densify_r(j->geos, x, y,  \
					      fraction_of(j), &d)              \
					: operation##_r(j->geos, x, y, &d));   \
		j->scalar = val_double(EX_FLOAT8, d);                          \
	}

DISTANCE(hausdorff, "ST_HausdorffDistance", GEOSHausdorffDistance, j->n_numbers)
DISTANCE(frechet, "ST_FrechetDistance", GEOSFrechetDistance, j->numbers[0] > 0)

GEO_JOB(clearance, "ST_MinimumClearance")
{
	double d;

	ex_geo_job_check(j, GEOSMinimumClearance_r(j->geos, input(j), &d) == 0);
	j->scalar = val_double(EX_FLOAT8, d);
}

GEO_JOB(clearance_line, "ST_MinimumClearanceLine")
{
	j->wants_z = false;
	GEO_RETURN(j, GEOSMinimumClearanceLine, input(j));
}

/* ---- tessellations ---- */

enum { AS_POLYGONS, AS_EDGES, AS_TIN };

GEO_JOB(delaunay, "ST_DelaunayTriangles")
{
	int form = (int)j->numbers[1];

	if (form < AS_POLYGONS || form > AS_TIN)
		GEO_JOB_REJECT(
		    j, "the flags of ST_DelaunayTriangles must be 0, 1 or 2");
	GEO_RETURN(j, GEOSDelaunayTriangulation, input(j),
	    finite_number(j, "tolerance"), form == AS_EDGES);
	if (form != AS_TIN)
		return;
	j->shape->kind = GEO_TIN;
	for (uint32_t i = 0; i < j->shape->n; i++)
		j->shape->parts[i]->kind = GEO_TRIANGLE;
}

GEO_JOB(triangulate, "ST_TriangulatePolygon")
{
	GEO_RETURN(j, GEOSConstrainedDelaunayTriangulation, input(j));
}

struct sites {
	struct arena *arena;
	struct geo *line;
};

static void
add_sites(struct geo *leaf, void *arg)
{
	struct sites *s = arg;

	for (uint32_t i = 0; i < leaf->n; i++)
		ex_geo_add_point(s->arena, s->line, leaf->points[i]);
}

static void
voronoi(struct geo_job *j, bool only_edges)
{
	struct sites s = {j->arena, ex_geo_job_empty(j, GEO_LINESTRING)};
	GEOSGeometry *frame = NULL;
	struct geo_box box;

	if (!j->n_numbers || finite_number(j, "tolerance") < 0)
		GEO_JOB_REJECT(j, "the tolerance must not be negative or NULL");
	if (j->n_shapes > 1 && !ex_geo_bounds(j->shapes[1], &box))
		GEO_JOB_REJECT(
		    j, "the geometry to extend to must not be empty");
	if (j->n_shapes > 1) {
		/* PostGIS takes the box that an index has. */
		box = ex_geo_float_box(&box);
		frame = ex_geo_to_geos(
		    j, ex_geo_new_rectangle(j->arena, &box, NULL));
	}
	ex_geo_each_leaf(j->shapes[0], add_sites, &s);
	j->wants_z = false;
	if (s.line->n < 2)
		j->shape = ex_geo_job_empty(j, GEO_COLLECTION);
	else
		GEO_RETURN(j, GEOSVoronoiDiagram, ex_geo_to_geos(j, s.line),
		    frame, j->numbers[0], only_edges);
}

/* These two are not strict, since the last argument may be NULL. */
#define VORONOI(name, function, only_edges)                                    \
	GEO_JOB(name##_of_sites, function)                                     \
	{                                                                      \
		voronoi(j, only_edges);                                        \
	}                                                                      \
	BODY(name)                                                             \
	{                                                                      \
		return args[0].null ? NULL                                     \
				    : name##_of_sites(ctx, args, n, out);      \
	}

VORONOI(voronoi_polygons, "ST_VoronoiPolygons", false)
VORONOI(voronoi_lines, "ST_VoronoiLines", true)
GEO_TEXT_FORM(centroid, 1)

#define G EX_GEOMETRY
#define VORONOI_FN(id, name, body)                                             \
	{                                                                      \
		FN_HEAD(id, "postgis." name, G, G, EX_FLOAT8, G),              \
		    .fn = body, .properties = GEO_BY_GEOS,                     \
		    FN_NAMES("g1", "tolerance", "extend_to"),                  \
		    FN_DEFAULTS("0", NULL)                                     \
	}

static const struct ex_func funcs[] = {
    {GEO_JOB_FN(2202300, "st_centroid", centroid, G, G)},
    {GEO_JOB_FN(2202301, "st_centroid", centroid_of_text, G, EX_TEXT)},
    {GEO_JOB_FN(2202302, "st_pointonsurface", point_on_surface, G, G)},
    {GEO_JOB_FN(2202303, "st_convexhull", convex_hull, G, G)},
    {GEO_JOB_FN(
	 2202304, "st_concavehull", concave_hull, G, G, EX_FLOAT8, EX_BOOL),
	FN_NAMES("param_geom", "param_pctconvex", "param_allow_holes"),
	FN_DEFAULTS("false")},
    {GEO_JOB_FN(2202305, "st_orientedenvelope", oriented_envelope, G, G)},
    {GEO_JOB_FN(
	2202306, "st_simplifypreservetopology", simplify, G, G, EX_FLOAT8)},
    {GEO_JOB_FN(2202307, "st_simplifypolygonhull", simplify_hull, G, G,
	 EX_FLOAT8, EX_BOOL),
	FN_NAMES("geom", "vertex_fraction", "is_outer"), FN_DEFAULTS("true")},
    {GEO_JOB_FN(2202308, "st_snap", snap, G, G, G, EX_FLOAT8),
	FN_NAMES("geom1", "geom2", "")},
    {GEO_JOB_FN(2202309, "st_normalize", normalize, G, G), FN_NAMES("geom")},
    {GEO_JOB_FN(2202310, "st_linemerge", line_merge, G, G)},
    {GEO_JOB_FN(2202311, "st_linemerge", line_merge, G, G, EX_BOOL)},
    {GEO_JOB_FN(2202312, "st_sharedpaths", shared_paths, G, G, G),
	FN_NAMES("geom1", "geom2")},
    {GEO_JOB_FN(2202313, "st_polygonize", polygonize, G, GEOMETRY_ARRAY)},
    {GEO_JOB_FN(2202314, "st_buildarea", build_area, G, G)},
    {GEO_JOB_FN(2202315, "st_hausdorffdistance", hausdorff, EX_FLOAT8, G, G),
	FN_NAMES("geom1", "geom2")},
    {GEO_JOB_FN(2202316, "st_hausdorffdistance", hausdorff, EX_FLOAT8, G, G,
	 EX_FLOAT8),
	FN_NAMES("geom1", "geom2", "")},
    {GEO_JOB_FN(
	 2202317, "st_frechetdistance", frechet, EX_FLOAT8, G, G, EX_FLOAT8),
	FN_NAMES("geom1", "geom2", ""), FN_DEFAULTS("-1")},
    {GEO_JOB_FN(2202318, "st_minimumclearance", clearance, EX_FLOAT8, G)},
    {GEO_JOB_FN(2202319, "st_minimumclearanceline", clearance_line, G, G)},
    {GEO_JOB_FN(
	 2202320, "st_delaunaytriangles", delaunay, G, G, EX_FLOAT8, EX_INT4),
	FN_NAMES("g1", "tolerance", "flags"), FN_DEFAULTS("0", "0")},
    {GEO_JOB_FN(2202321, "st_triangulatepolygon", triangulate, G, G),
	FN_NAMES("g1")},
    VORONOI_FN(2202322, "st_voronoipolygons", voronoi_polygons),
    VORONOI_FN(2202323, "st_voronoilines", voronoi_lines),
    {GEO_JOB_FN(
	 2202324, "st_maximuminscribedcircle", inscribed_circle, EX_RECORD, G),
	.columns = {3, circle_fields, NULL}},
};
GEO_AREA(geos_derive);
