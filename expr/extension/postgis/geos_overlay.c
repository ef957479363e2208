/* Set operations, clipping and buffers. */
#include <math.h>
#include <stdlib.h>

#include "expr/array/array.h"
#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/float_box.h"
#include "expr/extension/postgis/geos_job.h"
#include "expr/extension/postgis/overlay.h"

/* ---- set operations ---- */

/* Returns a negative number for full precision. */
static double
grid_size_of(struct geo_job *j)
{
	double size = j->n_numbers ? j->numbers[0] : -1;

	if (size == INFINITY)
		GEO_JOB_REJECT(j, "the grid size must be finite");
	return size >= 0 ? size : -1;
}

/* If either shape is empty, the result is the shape `if_empty` as it is. */
#define OVERLAY(name, function, operation, if_empty)                           \
	GEO_JOB(name, function)                                                \
	{                                                                      \
		double size = grid_size_of(j);                                 \
		bool x_empty = ex_geo_is_empty(j->shapes[0]);                  \
		bool y_empty = ex_geo_is_empty(j->shapes[1]);                  \
                                                                               \
		j->keeps_empty_parts = true;                                   \
		if (x_empty || y_empty)                                        \
			j->shape = j->shapes[if_empty];                        \
		else if (size < 0)                                             \
			GEO_RETURN(j, operation, ex_geo_job_input(j, 0),       \
			    ex_geo_job_input(j, 1));                           \
		else                                                           \
			GEO_RETURN(j, operation##Prec, ex_geo_job_input(j, 0), \
			    ex_geo_job_input(j, 1), size);                     \
	}

OVERLAY(union_of_two, "ST_Union", GEOSUnion, x_empty)
OVERLAY(intersection, "ST_Intersection", GEOSIntersection, y_empty)
OVERLAY(difference, "ST_Difference", GEOSDifference, 0)
OVERLAY(sym_difference, "ST_SymDifference", GEOSSymDifference, !y_empty)

static void
dissolve(struct geo_job *j, const struct geo *g)
{
	double size = grid_size_of(j);

	if (size < 0)
		GEO_RETURN(j, GEOSUnaryUnion, ex_geo_to_geos(j, g));
	else
		GEO_RETURN(j, GEOSUnaryUnionPrec, ex_geo_to_geos(j, g), size);
}

GEO_JOB(unary_union, "ST_UnaryUnion")
{
	j->shape = j->shapes[0];
	if (!ex_geo_is_empty(j->shape))
		dissolve(j, j->shape);
}

/* The union of empty shapes has the highest of their kinds. */
GEO_JOB(union_of_all, "ST_Union")
{
	struct geo all = {
	    .kind = GEO_COLLECTION, .n = j->n_shapes, .parts = j->shapes};
	enum geo_kind kind = GEO_POINT;

	if (!j->n_shapes)
		return;
	for (uint32_t i = j->n_shapes; i-- > 0;)
		if (!ex_geo_is_empty(j->shapes[i]))
			j->wants_z = j->shapes[i]->has_z;
	if (!ex_geo_is_empty(&all)) {
		dissolve(j, &all);
		return;
	}
	for (uint32_t i = 0; i < j->n_shapes; i++)
		if (kind < j->shapes[i]->kind)
			kind = j->shapes[i]->kind;
	j->shape = j->n_shapes == 1 ? j->shapes[0] : ex_geo_job_empty(j, kind);
}

/* A single element comes back as it is. */
BODY(union_of_array)
{
	uint32_t count;
	const struct val *all = ex_array_values(ctx->arena, args[0], &count);

	if (count != 1)
		return union_of_all(ctx, args, n, out);
	*out = all[0];
	return NULL;
}

GEO_JOB(reduce_precision, "ST_ReducePrecision")
{
	j->shape = j->shapes[0];
	if (!isfinite(j->numbers[0]))
		GEO_JOB_REJECT(j, "the grid size must be finite");
	if (!ex_geo_is_empty(j->shape))
		GEO_RETURN(j, GEOSGeom_setPrecision, ex_geo_job_input(j, 0),
		    j->numbers[0], 0);
}

static void
clip_job(struct geo_job *j)
{
	const double *box = j->numbers;
	GEOSGeometry *clipped;

	if (ex_geo_ring_fault(j->shapes[0]))
		return;
	clipped = GEOSClipByRect_r(
	    j->geos, ex_geo_job_input(j, 0), box[0], box[1], box[2], box[3]);
	if (clipped)
		j->shape = ex_geo_from_geos(j, ex_geo_job_hold(j, clipped));
}

static struct err *
clip_value(struct arena *a, const struct val args[2], struct val *out)
{
	struct geo_head h = ex_geo_head(args[0]);
	struct geo_box box = ex_geo_box2d_of(args[1]);

	/* PostGIS tests the box that an index has. */
	h.box = ex_geo_float_box(&h.box);
	if (!h.has_box || ex_geo_box_covers(&box, &h.box)) {
		*out = args[0];
		return NULL;
	}
	if (!ex_geo_boxes_meet(&box, &h.box))
		return ex_geo_encode(a,
		    ex_geo_new(a, h.kind, &(struct geo){.srid = h.srid}), out);
	return ex_geo_run(a,
	    &(struct geo_call){clip_job, "ST_ClipByBox2D", args, 2, 0}, out,
	    NULL);
}

BODY(clip_by_box)
{
	UNUSED(n);
	return clip_value(ctx->arena, args, out);
}

/* ---- buffers ---- */

struct style {
	int segments, cap, join;
	double mitre_limit;
	int side; /* 1: left, -1: right, 0: both */
};

struct choice {
	const char *name;
	int value;
};

static int
choose(struct geo_job *j, const char *name, const char *value,
    const struct choice *list)
{
	for (; list->name; list++)
		if (strcmp(list->name, value) == 0)
			return list->value;
	GEO_JOB_REJECT(
	    j, "invalid value \"%s\" for the buffer parameter %s", value, name);
}

static int
segments_of(struct geo_job *j, double n)
{
	if (4 * n > GEO_POINTS_MAX)
		ex_geo_job_fail(
		    j, ex_geo_too_many_points(j->arena, "ST_Buffer"));
	return n >= 1 ? (int)n : 0;
}

static struct style
read_style(struct geo_job *j, bool is_buffer)
{
	static const struct choice caps[] = {{"round", GEOSBUF_CAP_ROUND},
	    {"flat", GEOSBUF_CAP_FLAT}, {"butt", GEOSBUF_CAP_FLAT},
	    {"square", GEOSBUF_CAP_SQUARE}, {NULL, 0}};
	static const struct choice joins[] = {{"round", GEOSBUF_JOIN_ROUND},
	    {"mitre", GEOSBUF_JOIN_MITRE}, {"miter", GEOSBUF_JOIN_MITRE},
	    {"bevel", GEOSBUF_JOIN_BEVEL}, {NULL, 0}};
	static const struct choice sides[] = {
	    {"both", 0}, {"left", 1}, {"right", -1}, {NULL, 0}};
	struct style s = {8, GEOSBUF_CAP_ROUND, GEOSBUF_JOIN_ROUND, 5, 0};
	const char *name, *value;

	while (ex_geo_job_option(j, &name, &value))
		if (strcmp(name, "quad_segs") == 0)
			s.segments =
			    segments_of(j, (double)strtoll(value, NULL, 10));
		else if (strcmp(name, "join") == 0)
			s.join = choose(j, name, value, joins);
		else if (strcmp(name, "mitre_limit") == 0 ||
			 strcmp(name, "miter_limit") == 0)
			s.mitre_limit = strtod(value, NULL);
		else if (is_buffer && strcmp(name, "endcap") == 0)
			s.cap = choose(j, name, value, caps);
		else if (is_buffer && strcmp(name, "side") == 0)
			s.side = choose(j, name, value, sides);
		else
			GEO_JOB_REJECT(
			    j, "invalid buffer parameter \"%s\"", name);
	if (j->n_numbers > 1)
		s.segments = segments_of(j, j->numbers[1]);
	if (!isfinite(j->numbers[0]) || !isfinite(s.mitre_limit))
		GEO_JOB_REJECT(j, "the distance and the mitre limit of a "
				  "buffer must be finite");
	return s;
}

GEO_JOB(buffer, "ST_Buffer")
{
	GEOSContextHandle_t h = j->geos;
	GEOSGeometry *g, *result = NULL;
	GEOSBufferParams *p;
	struct style s;

	j->shape = ex_geo_job_empty(j, GEO_POLYGON);
	if (ex_geo_is_empty(j->shapes[0]))
		return;
	s = read_style(j, true);
	g = ex_geo_job_input(j, 0);
	p = GEOSBufferParams_create_r(h);
	if (p && GEOSBufferParams_setEndCapStyle_r(h, p, s.cap) &&
	    GEOSBufferParams_setJoinStyle_r(h, p, s.join) &&
	    GEOSBufferParams_setMitreLimit_r(h, p, s.mitre_limit) &&
	    GEOSBufferParams_setQuadrantSegments_r(h, p, s.segments) &&
	    GEOSBufferParams_setSingleSided_r(h, p, s.side != 0))
		result = GEOSBufferWithParams_r(
		    h, g, p, s.side < 0 ? -j->numbers[0] : j->numbers[0]);
	GEOSBufferParams_destroy_r(h, p);
	j->shape = ex_geo_from_geos(j, ex_geo_job_hold(j, result));
}

/* A quarter circle with so many segments lacks 0.003 % of its radius. */
#define FINE_SEGMENTS 100

struct reach {
	struct geo_point centre;
	double farthest;
};

static void
centre_ev(struct geo *leaf, void *arg)
{
	if (leaf->n)
		((struct reach *)arg)->centre = leaf->points[0];
}

static void
reach_ev(struct geo *leaf, void *arg)
{
	struct reach *r = arg;

	for (uint32_t i = 0; i < leaf->n; i++)
		r->farthest =
		    fmax(r->farthest, ex_geo_gap(r->centre, leaf->points[i]));
}

/* Whether each point of the second shape is that near to the first. */
static bool
is_fully_within(struct geo_job *j, double limit)
{
	const GEOSGeometry *x = ex_geo_job_input(j, 0);
	const GEOSGeometry *y = ex_geo_job_input(j, 1);
	struct reach r = {.farthest = 0};

	/* One vertex may reach all. GEOS can leave a hole in so wide a buffer.
	 */
	ex_geo_each_leaf(j->shapes[0], centre_ev, &r);
	ex_geo_each_leaf(j->shapes[1], reach_ev, &r);
	if (r.farthest <= limit || j->shapes[0]->kind == GEO_POINT)
		return r.farthest <= limit;
	if (j->shapes[1]->kind == GEO_POINT) {
		ex_geo_job_check(j, GEOSDistance_r(j->geos, x, y, &r.farthest));
		return r.farthest <= limit;
	}
	if (isnan(limit))
		return false;
	x = limit > 0 ? GEO_MAKE(j, GEOSBuffer, x, limit, FINE_SEGMENTS)
		      : GEO_MAKE(j, GEOSUnaryUnion, x);
	if (j->shapes[1]->kind == GEO_COLLECTION)
		y = GEO_MAKE(j, GEOSUnaryUnion, y);
	return ex_geo_job_truth(j, GEOSCovers_r(j->geos, x, y));
}

GEO_JOB(fully_within, "ST_DFullyWithin")
{
	if (j->numbers[0] < 0)
		GEO_JOB_REJECT(j, "Tolerance cannot be less than zero");
	j->scalar = val_bool(!ex_geo_is_empty(j->shapes[0]) &&
			     !ex_geo_is_empty(j->shapes[1]) &&
			     is_fully_within(j, j->numbers[0]));
}

static void
add_offsets(struct geo_job *j, const struct geo *g, const struct style *s,
    struct geo *lines)
{
	struct geo *curve;

	if (g->kind == GEO_MULTILINESTRING || g->kind == GEO_COLLECTION) {
		for (uint32_t i = 0; i < g->n; i++)
			add_offsets(j, g->parts[i], s, lines);
		return;
	}
	if (g->kind != GEO_LINESTRING)
		GEO_JOB_REJECT(j, "ST_OffsetCurve takes only lines, not a %s",
		    ex_geo_kind_name(g->kind));
	if (!g->n)
		return;
	curve = ex_geo_from_geos(
	    j, GEO_MAKE(j, GEOSOffsetCurve, ex_geo_to_geos(j, g), j->numbers[0],
		   s->segments, s->join, s->mitre_limit));
	if (curve->kind == GEO_LINESTRING && (curve->n || g == j->shapes[0]))
		ex_geo_add_part(j->arena, lines, curve);
	else
		for (uint32_t i = 0; i < curve->n; i++)
			ex_geo_add_part(j->arena, lines, curve->parts[i]);
}

GEO_JOB(offset_curve, "ST_OffsetCurve")
{
	struct geo *lines = ex_geo_job_empty(j, GEO_MULTILINESTRING);
	struct style s;

	j->shape = j->shapes[0];
	if (j->numbers[0] == 0 || ex_geo_is_empty(j->shape))
		return;
	s = read_style(j, false);
	j->wants_z = false;
	add_offsets(j, j->shape, &s, lines);
	j->shape = lines->n == 1 ? lines->parts[0] : lines;
}

/* ---- overlay.h ---- */

struct err *
ex_geo_buffer(struct arena *a, const struct geo *g, double radius,
    struct str style, struct geo **out)
{
	const struct val more[] = {
	    val_double(EX_FLOAT8, radius), val_str(EX_TEXT, style)};

	return ex_geo_call_on_trees(a,
	    (struct geo_call){buffer_job, "ST_Buffer", more, 2, 0}, g, NULL,
	    out);
}

struct err *
ex_geo_intersection(struct arena *a, const struct geo *x, const struct geo *y,
    double grid_size, struct geo **out)
{
	const struct val size = val_double(EX_FLOAT8, grid_size);

	return ex_geo_call_on_trees(a,
	    (struct geo_call){intersection_job, "ST_Intersection", &size, 1, 0},
	    x, y, out);
}

struct err *
ex_geo_reduce_precision(
    struct arena *a, const struct geo *g, double grid_size, struct geo **out)
{
	const struct val size = val_double(EX_FLOAT8, grid_size);

	return ex_geo_call_on_trees(a,
	    (struct geo_call){
		reduce_precision_job, "ST_ReducePrecision", &size, 1, 0},
	    g, NULL, out);
}

struct err *
ex_geo_clip_by_box(struct arena *a, const struct geo *g,
    const struct geo_box *box, struct geo **out)
{
	struct val args[2] = {[1] = ex_geo_box2d_val(a, box)}, result;

	TRY(ex_geo_encode(a, g, &args[0]));
	TRY(clip_value(a, args, &result));
	*out = result.null ? NULL : ex_geo_decode(a, result);
	return NULL;
}

struct err *
ex_geo_union_all(struct arena *a, const struct val *values, uint32_t n,
    double grid_size, struct val *out)
{
	struct val *args = NEW_N(a, struct val, (size_t)n + 1);

	for (uint32_t i = 0; i < n; i++)
		args[i] = values[i];
	args[n] = val_double(EX_FLOAT8, grid_size);
	return ex_geo_run(a,
	    &(struct geo_call){union_of_all_job, "ST_Union", args, n + 1, 0},
	    out, NULL);
}

/* ---- the table ---- */

GEO_TEXT_FORM(buffer, 1)
GEO_TEXT_FORM(intersection, 2)

#define G EX_GEOMETRY
#define WITH_GRID(id, name, body)                                              \
	{                                                                      \
		GEO_JOB_FN(id, name, body, G, G, G, EX_FLOAT8),                \
		    FN_NAMES("geom1", "geom2", "gridsize"), FN_DEFAULTS("-1")  \
	}

static const struct ex_func funcs[] = {
    WITH_GRID(2202100, "st_intersection", intersection),
    WITH_GRID(2202101, "st_difference", difference),
    WITH_GRID(2202102, "st_symdifference", sym_difference),
    {GEO_JOB_FN(2202103, "st_symmetricdifference", sym_difference, G, G, G),
	FN_NAMES("geom1", "geom2")},
    {GEO_JOB_FN(
	2202104, "st_intersection", intersection_of_text, G, EX_TEXT, EX_TEXT)},
    {GEO_JOB_FN(2202105, "st_union", union_of_two, G, G, G),
	FN_NAMES("geom1", "geom2")},
    {GEO_JOB_FN(2202106, "st_union", union_of_two, G, G, G, EX_FLOAT8),
	FN_NAMES("geom1", "geom2", "gridsize")},
    {GEO_JOB_FN(2202107, "st_union", union_of_array, G, GEOMETRY_ARRAY)},
    {GEO_JOB_FN(2202108, "st_unaryunion", unary_union, G, G, EX_FLOAT8),
	FN_NAMES("", "gridsize"), FN_DEFAULTS("-1")},
    {GEO_JOB_FN(
	 2202109, "st_reduceprecision", reduce_precision, G, G, EX_FLOAT8),
	FN_NAMES("geom", "gridsize")},
    {GEO_JOB_FN(2202110, "st_clipbybox2d", clip_by_box, G, G, EX_BOX2D),
	FN_NAMES("geom", "box")},
    {GEO_JOB_FN(2202111, "st_buffer", buffer, G, G, EX_FLOAT8, EX_TEXT),
	FN_NAMES("geom", "radius", "options"), FN_DEFAULTS("")},
    {GEO_JOB_FN(2202112, "st_buffer", buffer, G, G, EX_FLOAT8, EX_INT4),
	FN_NAMES("geom", "radius", "quadsegs")},
    {GEO_JOB_FN(2202113, "st_buffer", buffer_of_text, G, EX_TEXT, EX_FLOAT8)},
    {GEO_JOB_FN(
	2202114, "st_buffer", buffer_of_text, G, EX_TEXT, EX_FLOAT8, EX_INT4)},
    {GEO_JOB_FN(
	2202115, "st_buffer", buffer_of_text, G, EX_TEXT, EX_FLOAT8, EX_TEXT)},
    {GEO_JOB_FN(
	 2202116, "st_offsetcurve", offset_curve, G, G, EX_FLOAT8, EX_TEXT),
	FN_NAMES("line", "distance", "params"), FN_DEFAULTS("")},
    {GEO_JOB_FN(
	 2201153, "st_dfullywithin", fully_within, EX_BOOL, G, G, EX_FLOAT8),
	FN_NAMES("geom1", "geom2", "")},
};
GEO_AREA(geos_overlay);
