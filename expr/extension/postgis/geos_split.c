/* Cutting geometries into pieces: ST_Split, ST_Node and ST_Subdivide. */
#include <math.h>
#include <stdlib.h>

#include "expr/extension/postgis/geos_job.h"
#include "expr/extension/postgis/locate.h"
#include "expr/extension/postgis/simplify.h"

#define SUBDIVIDE_VERTICES_MIN 5
/* Coincident vertices cannot be separated by any number of cuts. */
#define SUBDIVIDE_DEPTH_MAX 50u

static void
add_pieces(struct arena *a, struct geo *pieces, struct geo *g)
{
	if (!ex_geo_is_collection(g->kind))
		ex_geo_add_part(a, pieces, g);
	else
		for (uint32_t i = 0; i < g->n; i++)
			ex_geo_add_part(a, pieces, g->parts[i]);
}

/* The vertices from `first` to `last`, without repetitions. */
static struct geo *
section(struct arena *a, const struct geo *line, uint32_t first, uint32_t last)
{
	struct geo *g = ex_geo_new(a, GEO_LINESTRING, line);

	for (uint32_t i = first; i <= last; i++)
		ex_geo_add_distinct(a, g, line->points[i]);
	return g;
}

/* ---- ST_Split ---- */

/* Whether p lies on the segment, exactly or after rounding. If so, sets the Z
 * and M of p. */
static bool
lies_on(const struct geo_point v[2], struct geo_point *p)
{
	double dx = v[1].x - v[0].x, dy = v[1].y - v[0].y;
	double r =
	    ((p->x - v[0].x) * dx + (p->y - v[0].y) * dy) / (dx * dx + dy * dy);

	if (!(r >= 0 && r <= 1) || (ex_geo_cross(v[0], v[1], *p) != 0 &&
				       ex_geo_orientation(v, v + 1, p) != 0))
		return false;
	p->z = v[0].z + r * (v[1].z - v[0].z);
	p->m = v[0].m + r * (v[1].m - v[0].m);
	return true;
}

/* Returns false if the point is off the line, or at an end of it. */
static bool
cut_line(struct arena *a, const struct geo *line, struct geo_point p,
    struct geo *halves[2])
{
	const struct geo_point *v = line->points;
	uint32_t i = 0, last = line->n - 1;

	if (line->n < 2 || ex_geo_same_place(p, v[0]) ||
	    ex_geo_same_place(p, v[last]))
		return false;
	while (i < last && !lies_on(v + i, &p))
		i++;
	if (i == last)
		return false;
	halves[0] = section(a, line, 0, i);
	ex_geo_add_distinct(a, halves[0], p);
	halves[1] = ex_geo_new(a, GEO_LINESTRING, line);
	ex_geo_add_point(a, halves[1], p);
	while (++i <= last)
		ex_geo_add_distinct(a, halves[1], v[i]);
	return true;
}

/* The order of the pieces is that of PostGIS. */
static void
split_at_points(struct arena *a, struct geo *line, const struct geo *blade,
    struct geo *pieces)
{
	uint32_t first = pieces->n;
	struct geo *halves[2];

	ex_geo_add_part(a, pieces, line);
	if (blade->kind == GEO_POINT) {
		if (blade->n && cut_line(a, line, blade->points[0], halves)) {
			pieces->parts[first] = halves[0];
			ex_geo_add_part(a, pieces, halves[1]);
		}
		return;
	}
	for (uint32_t k = 0; k < blade->n; k++)
		for (uint32_t i = first; i < pieces->n && blade->parts[k]->n;
		     i++)
			if (cut_line(a, pieces->parts[i],
				blade->parts[k]->points[0], halves)) {
				pieces->parts[i] = halves[1];
				ex_geo_add_part(a, pieces, halves[0]);
			}
}

static void
split_line(struct geo_job *j, const struct geo *line, const struct geo *blade,
    struct geo *pieces)
{
	GEOSGeometry *x = ex_geo_to_geos(j, line),
		     *y = ex_geo_to_geos(j, blade);

	if (ex_geo_job_dimension(blade) == 2)
		y = GEO_MAKE(j, GEOSBoundary, y);
	if (ex_geo_job_truth(
		j, GEOSRelatePattern_r(j->geos, x, y, "1********")))
		GEO_JOB_REJECT(
		    j, "the blade runs along the line that it should split");
	add_pieces(j->arena, pieces,
	    ex_geo_from_geos(j, GEO_MAKE(j, GEOSDifference, x, y)));
}

/* The rings and the blade enclose faces, of which some fill holes. */
static void
split_polygon(struct geo_job *j, const struct geo *polygon,
    const struct geo *blade, struct geo *pieces)
{
	GEOSGeometry *whole = ex_geo_to_geos(j, polygon);
	const GEOSGeometry *edges = GEO_MAKE(j, GEOSUnion,
	    GEO_MAKE(j, GEOSBoundary, whole), ex_geo_to_geos(j, blade));
	const GEOSGeometry *faces = GEO_MAKE(j, GEOSPolygonize, &edges, 1);

	for (int i = 0; i < GEOSGetNumGeometries_r(j->geos, faces); i++) {
		const GEOSGeometry *face =
		    GEOSGetGeometryN_r(j->geos, faces, i);

		if (ex_geo_job_truth(
			j, GEOSContains_r(j->geos, whole,
			       GEO_MAKE(j, GEOSPointOnSurface, face))))
			ex_geo_add_part(
			    j->arena, pieces, ex_geo_from_geos(j, face));
	}
}

static void
split_part(struct geo_job *j, struct geo *g, const struct geo *blade,
    struct geo *pieces)
{
	int blade_dimension =
	    blade->kind == GEO_COLLECTION ? -1 : ex_geo_job_dimension(blade);
	uint32_t mark = ex_geo_job_mark(j);

	if (ex_geo_is_collection(g->kind) && g->kind != GEO_MULTIPOINT)
		for (uint32_t i = 0; i < g->n; i++)
			split_part(j, g->parts[i], blade, pieces);
	else if (g->kind == GEO_LINESTRING && blade_dimension == 0)
		split_at_points(j->arena, g, blade, pieces);
	else if (g->kind == GEO_LINESTRING && blade_dimension > 0)
		split_line(j, g, blade, pieces);
	else if (g->kind == GEO_POLYGON && blade_dimension == 1)
		split_polygon(j, g, blade, pieces);
	else
		GEO_JOB_REJECT(j, "a %s cannot be split by a %s",
		    ex_geo_kind_name(g->kind), ex_geo_kind_name(blade->kind));
	ex_geo_job_release(j, mark);
}

GEO_JOB(split, "ST_Split")
{
	struct geo *pieces = ex_geo_new(j->arena, GEO_COLLECTION, j->shapes[0]);

	j->wants_z = j->shapes[0]->has_z;
	split_part(j, j->shapes[0], j->shapes[1], pieces);
	pieces->has_z &= j->shapes[0]->kind == GEO_POLYGON && j->shapes[0]->n;
	pieces->has_m = false;
	if (pieces->n) {
		pieces->has_z = pieces->parts[0]->has_z;
		pieces->has_m = pieces->parts[0]->has_m;
	}
	j->shape = pieces;
}

/* ---- ST_Node ---- */

struct ends {
	struct arena *arena;
	struct geo *list;
};

static void
add_ends(struct geo *leaf, void *arg)
{
	struct ends *e = arg;

	if (!leaf->n)
		return;
	ex_geo_add_point(e->arena, e->list, leaf->points[0]);
	ex_geo_add_point(e->arena, e->list, leaf->points[leaf->n - 1]);
}

static int
compare_places(const void *x, const void *y)
{
	const struct geo_point *p = x, *q = y;

	if (p->x != q->x)
		return p->x < q->x ? -1 : 1;
	return (p->y > q->y) - (p->y < q->y);
}

/* Merging removes the nodes at which only two lines meet. Those that were ends
 * of the input are then restored. */
GEO_JOB(node, "ST_Node")
{
	struct ends e = {j->arena, ex_geo_job_empty(j, GEO_LINESTRING)};
	struct geo *merged, *pieces;

	if (ex_geo_job_dimension(j->shapes[0]) != 1)
		GEO_JOB_REJECT(j, "ST_Node takes only lines");
	merged = GEO_RETURN(
	    j, GEOSLineMerge, GEO_MAKE(j, GEOSNode, ex_geo_job_input(j, 0)));
	if (ex_geo_is_empty(merged))
		return;
	ex_geo_each_leaf(j->shapes[0], add_ends, &e);
	guard_sort(
	    e.list->points, e.list->n, sizeof *e.list->points, compare_places);
	pieces = ex_geo_new(j->arena, GEO_MULTILINESTRING, merged);
	for (uint32_t i = 0; i < (merged->parts ? merged->n : 1); i++) {
		const struct geo *line =
		    merged->parts ? merged->parts[i] : merged;

		for (uint32_t first = 0, k = 1; k < line->n; k++)
			if (k == line->n - 1 ||
			    bsearch(line->points + k, e.list->points, e.list->n,
				sizeof *e.list->points, compare_places)) {
				ex_geo_add_part(j->arena, pieces,
				    section(j->arena, line, first, k));
				first = k;
			}
	}
	j->shape = pieces->n == 1 ? pieces->parts[0] : pieces;
}

/* ---- ST_Subdivide ---- */

struct subdivision {
	struct geo_job *job;
	int dimension; /* pieces of a lower one are dropped */
	uint64_t vertices_max;
	double grid_size;
};

/* A cut through a vertex adds fewer new ones. It takes the vertex nearest to
 * the middle, from the ring that has the most. */
static double
place_of_cut(const struct geo *g, bool along_x, double least, double most)
{
	double middle = (least + most) / 2, best = INFINITY;
	const struct geo *ring;

	if (g->kind != GEO_POLYGON)
		return middle;
	ring = g->parts[0];
	for (uint32_t i = 1; i < g->n; i++)
		if (g->parts[i]->n >= ring->n)
			ring = g->parts[i];
	for (uint32_t i = 0; i < ring->n; i++) {
		double at = along_x ? ring->points[i].x : ring->points[i].y;

		if (fabs(at - middle) < fabs(best - middle))
			best = at;
	}
	return best > least && best < most ? best : middle;
}

/* The simplification removes collinear vertices. */
static struct geo *
part_in_box(
    const struct subdivision *s, const struct geo *g, const struct geo_box *box)
{
	struct geo_job *j = s->job;
	uint32_t mark = ex_geo_job_mark(j);
	GEOSGeometry *x = ex_geo_to_geos(j, g);
	GEOSGeometry *y =
	    ex_geo_to_geos(j, ex_geo_new_rectangle(j->arena, box, NULL));
	GEOSGeometry *common =
	    s->grid_size >= 0
		? GEO_MAKE(j, GEOSIntersectionPrec, x, y, s->grid_size)
		: GEO_MAKE(j, GEOSIntersection, x, y);
	struct geo *part = ex_geo_from_geos(j, common);

	ex_geo_job_release(j, mark);
	(void)ex_geo_simplify(j->arena, part, 0, true);
	return part;
}

/* A box without area would not be a valid polygon. */
static void
widen_if_flat(double *least, double *most)
{
	if (*least < *most)
		return;
	*least = nextafter(*least - 1e-12, -INFINITY);
	*most = nextafter(*most + 1e-12, INFINITY);
}

static void
subdivide(const struct subdivision *s, struct geo *g, unsigned depth)
{
	struct geo_box low, high;

	if (ex_geo_is_collection(g->kind) && g->kind != GEO_MULTIPOINT) {
		for (uint32_t i = 0; i < g->n; i++)
			subdivide(s, g->parts[i], depth);
		return;
	}
	if (ex_geo_job_dimension(g) < s->dimension || !ex_geo_bounds(g, &low))
		return;
	if (low.xmin == low.xmax && low.ymin == low.ymax &&
	    g->kind != GEO_POINT)
		return;
	if (ex_geo_count_points(g) <= s->vertices_max ||
	    depth > SUBDIVIDE_DEPTH_MAX) {
		ex_geo_add_part(s->job->arena, s->job->shape, g);
		return;
	}
	widen_if_flat(&low.xmin, &low.xmax);
	widen_if_flat(&low.ymin, &low.ymax);
	high = low;
	if (low.xmax - low.xmin > low.ymax - low.ymin)
		low.xmax = high.xmin =
		    place_of_cut(g, true, low.xmin, low.xmax);
	else
		low.ymax = high.ymin =
		    place_of_cut(g, false, low.ymin, low.ymax);
	subdivide(s, part_in_box(s, g, &low), depth + 1);
	subdivide(s, part_in_box(s, g, &high), depth + 1);
}

GEO_JOB(all_pieces, "ST_Subdivide")
{
	struct geo *g = j->shapes[0];

	j->shape = ex_geo_new(j->arena, GEO_COLLECTION, g);
	if (ex_geo_is_empty(g))
		return;
	if (j->numbers[0] < SUBDIVIDE_VERTICES_MIN)
		GEO_JOB_REJECT(j,
		    "ST_Subdivide needs at least %d vertices for each piece",
		    SUBDIVIDE_VERTICES_MIN);
	if (j->numbers[1] == INFINITY)
		GEO_JOB_REJECT(j, "the grid size must be finite");
	subdivide(&(struct subdivision){j, ex_geo_job_dimension(g),
		      (uint64_t)j->numbers[0], j->numbers[1]},
	    g, 0);
	/* A piece that was cut has lost its M. */
	for (uint32_t i = 0; i < j->shape->n; i++)
		j->shape->has_m &= j->shape->parts[i]->has_m;
}

struct pieces {
	const struct geo *all;
	uint32_t at;
};

SET_OPEN(open_pieces)
{
	struct pieces *p = *state = NEW(ctx->arena, struct pieces);
	struct val all = val_null(EX_GEOMETRY);

	TRY(all_pieces(ctx, args, n, &all));
	p->all = ex_geo_decode(ctx->arena, all);
	return NULL;
}

SET_NEXT(next_piece)
{
	struct pieces *p = state;

	*done = p->at == p->all->n;
	return *done ? NULL
		     : ex_geo_encode(ctx->arena, p->all->parts[p->at++], out);
}

static const struct ex_set subdivide_set = {open_pieces, next_piece, NULL};

#define G EX_GEOMETRY

static const struct ex_func funcs[] = {
    {GEO_JOB_FN(2202400, "st_split", split, G, G, G),
	FN_NAMES("geom1", "geom2")},
    {GEO_JOB_FN(2202401, "st_node", node, G, G), FN_NAMES("g")},
    {GEO_JOB_FN(2202402, "st_subdivide", NULL, G, G, EX_INT4, EX_FLOAT8),
	.set = &subdivide_set, FN_NAMES("geom", "maxvertices", "gridsize"),
	FN_DEFAULTS("256", "-1")},
};
GEO_AREA(geos_split);
