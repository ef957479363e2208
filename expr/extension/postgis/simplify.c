/* Removing, moving and adding vertices (simplify.h). */
#include "expr/extension/postgis/simplify.h"
#include "expr/extension/postgis/bvh.h"
#include "expr/extension/postgis/planar.h"

#define LINE_MIN 2u
#define RING_MIN 4u

static void
drop_empty_parts(struct geo *g)
{
	uint32_t kept = 0;

	if (g->kind == GEO_POLYGON && ex_geo_is_empty(g))
		g->n = 0;
	for (uint32_t i = 0; i < g->n; i++)
		if (!ex_geo_is_empty(g->parts[i]))
			g->parts[kept++] = g->parts[i];
	g->n = kept;
}

/* ---- simplification ---- */

/* The squared distance of r from the segment, times the segment's squared
 * length if it has one. That needs no division, so equal distances tie. */
static double
scaled_offset(struct geo_point p, struct geo_point q, struct geo_point r)
{
	double along = (r.x - p.x) * (q.x - p.x) + (r.y - p.y) * (q.y - p.y);
	double whole = ex_geo_squared_gap(p, q), across = ex_geo_cross(p, q, r);

	if (whole == 0)
		return ex_geo_squared_gap(p, r);
	if (along <= 0 || along >= whole)
		return ex_geo_squared_gap(along <= 0 ? p : q, r) * whole;
	return across * across;
}

/* The point between two others that is farthest from their segment, if it is
 * beyond the tolerance or `forced`; else 0. */
static uint32_t
farthest_between(const struct geo_point *p, uint32_t first, uint32_t last,
    double tolerance, bool forced)
{
	double whole = ex_geo_squared_gap(p[first], p[last]);
	double most = forced ? -1 : tolerance * tolerance * (whole ? whole : 1);
	uint32_t at = 0;

	for (uint32_t i = first + 1; i < last; i++) {
		double offset = scaled_offset(p[first], p[last], p[i]);

		if (offset > most) {
			most = offset;
			at = i;
		}
	}
	return at;
}

/* The stack has the ends of the spans that lie ahead. Kept points move to the
 * front, where they overwrite only points that the search has passed. */
static void
douglas_peucker(
    struct arena *a, struct geo *leaf, double tolerance, uint32_t least)
{
	uint32_t *stack = arena_alloc_raw(a, leaf->n * sizeof *stack);
	uint32_t depth = 0, kept = 1, first = 0;

	stack[depth++] = leaf->n - 1;
	while (depth) {
		uint32_t at = farthest_between(leaf->points, first,
		    stack[depth - 1], tolerance, kept + depth < least);

		guard_poll();
		if (at) {
			stack[depth++] = at;
		} else {
			first = stack[--depth];
			leaf->points[kept++] = leaf->points[first];
		}
	}
	leaf->n = kept;
}

/* With no tolerance, a line keeps the points at which it turns back. */
static void
drop_collinear(struct geo *leaf)
{
	struct geo_point *p = leaf->points;
	uint32_t kept = 1;

	for (uint32_t i = 1; i < leaf->n; i++)
		if (i + 1 == leaf->n ||
		    ex_geo_same_place(p[kept - 1], p[i + 1]) ||
		    scaled_offset(p[kept - 1], p[i + 1], p[i]) != 0)
			p[kept++] = p[i];
	leaf->n = kept;
}

static bool
simplify_leaf(
    struct arena *a, struct geo *leaf, double tolerance, uint32_t least)
{
	uint32_t before = leaf->n;

	if (leaf->n <= least)
		return false;
	if (tolerance == 0 && least == LINE_MIN)
		drop_collinear(leaf);
	else
		douglas_peucker(a, leaf, tolerance, least);
	return leaf->n < before;
}

bool
ex_geo_simplify(struct arena *a, struct geo *g, double tolerance, bool preserve)
{
	bool changed = false;

	guard_poll();
	if (ex_geo_is_leaf(g->kind)) {
		changed = simplify_leaf(a, g, tolerance, LINE_MIN);
		if (!preserve && g->n == LINE_MIN &&
		    ex_geo_same_place(g->points[0], g->points[1]))
			g->n = 0;
		return changed;
	}
	for (uint32_t i = 0; i < g->n; i++) {
		struct geo *part = g->parts[i];

		if (g->kind != GEO_POLYGON) {
			changed |=
			    ex_geo_simplify(a, part, tolerance, preserve);
			continue;
		}
		changed |= simplify_leaf(
		    a, part, tolerance, preserve && !i ? RING_MIN : LINE_MIN);
		if (part->n < RING_MIN)
			part->n = 0;
	}
	drop_empty_parts(g);
	return changed;
}

BODY(simplify)
{
	struct geo *g;

	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_Simplify", &g));
	if (!ex_geo_simplify(ctx->arena, g, args[1].u.d, n > 2 && args[2].u.b))
		*out = args[0];
	else if (!ex_geo_is_empty(g))
		return ex_geo_encode(ctx->arena, g, out);
	return NULL;
}

/* ---- grids ---- */

static double
snapped(double x, double origin, double size)
{
	return size > 0 ? rint((x - origin) / size) * size + origin : x;
}

static void
snap_leaf(struct geo *leaf, struct geo_point origin, struct geo_point size)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_point p = leaf->points[i];

		p.x = snapped(p.x, origin.x, size.x);
		p.y = snapped(p.y, origin.y, size.y);
		p.z = leaf->has_z ? snapped(p.z, origin.z, size.z) : 0;
		p.m = leaf->has_m ? snapped(p.m, origin.m, size.m) : 0;
		if (!kept || !ex_geo_same_point(leaf->points[kept - 1], p))
			leaf->points[kept++] = p;
	}
	leaf->n = leaf->kind == GEO_POINT || kept >= LINE_MIN ? kept : 0;
}

void
ex_geo_snap_to_grid(
    struct geo *g, struct geo_point origin, struct geo_point size)
{
	guard_poll();
	if (ex_geo_is_leaf(g->kind)) {
		snap_leaf(g, origin, size);
		return;
	}
	for (uint32_t i = 0; i < g->n; i++) {
		ex_geo_snap_to_grid(g->parts[i], origin, size);
		if (g->kind == GEO_POLYGON && g->parts[i]->n < RING_MIN)
			g->parts[i]->n = 0;
	}
	drop_empty_parts(g);
}

static struct err *
snap_value(struct arena *a, struct val v, struct geo_point origin,
    struct geo_point size, struct val *out)
{
	struct geo *g;

	*out = v;
	if (ex_geo_head(v).is_empty ||
	    ex_geo_same_point(size, (struct geo_point){0}))
		return NULL;
	TRY(ex_geo_decode_linear(a, v, "ST_SnapToGrid", &g));
	ex_geo_snap_to_grid(g, origin, size);
	return ex_geo_encode(a, g, out);
}

/* The arguments end with one size or two, and the origin may precede them. */
BODY(snap_to_grid)
{
	struct geo_point origin = {
	    n > 3 ? args[1].u.d : 0, n > 3 ? args[2].u.d : 0, 0, 0};
	struct geo_point size = {
	    args[n > 2 ? n - 2 : 1].u.d, args[n - 1].u.d, 0, 0};

	return snap_value(ctx->arena, args[0], origin, size, out);
}

BODY(snap_to_grid_4d)
{
	struct geo_point origin = {0};
	struct geo_point size = {
	    args[2].u.d, args[3].u.d, args[4].u.d, args[5].u.d};

	UNUSED(n);
	if (!ex_geo_head(args[0]).is_empty)
		TRY(ex_geo_decode_point(
		    ctx->arena, args[1], "ST_SnapToGrid", &origin));
	return snap_value(ctx->arena, args[0], origin, size, out);
}

/* ---- repeated points ---- */

static bool
repeats(struct geo_point p, struct geo_point q, double tolerance)
{
	return tolerance > 0 ? ex_geo_squared_gap(p, q) <= tolerance * tolerance
			     : ex_geo_same_point(p, q);
}

/* The last point stays, and replaces the one that it repeats. */
static void
thin_leaf(struct geo *leaf, double tolerance, uint32_t least)
{
	struct geo_point *p = leaf->points;
	uint32_t kept = 1;

	if (leaf->n <= least)
		return;
	for (uint32_t i = 1; i < leaf->n; i++) {
		uint32_t left = leaf->n - 1 - i;

		if (kept + left < least ||
		    !repeats(p[kept - 1], p[i], tolerance))
			p[kept++] = p[i];
		else if (left == 0)
			p[kept - 1] = p[i];
	}
	leaf->n = kept;
}

static int
compare_by_y(const void *x, const void *y)
{
	return ex_geo_order_of((*(struct geo *const *)x)->points->y,
	    (*(struct geo *const *)y)->points->y);
}

static int
compare_by_x(const void *x, const void *y)
{
	return ex_geo_order_of((*(struct geo *const *)x)->points->x,
	    (*(struct geo *const *)y)->points->x);
}

struct thinning {
	struct geo_bvh_search pairs;
	struct geo **points;
};

static void
empty_neighbour(struct geo_bvh_search *pairs, uint32_t kept, uint32_t other)
{
	struct geo **points = ((struct thinning *)(void *)pairs)->points;

	if (other > kept &&
	    ex_geo_squared_gap(*points[kept]->points, *points[other]->points) <=
		pairs->bound * pairs->bound)
		points[other]->n = 0;
}

static struct geo_bvh
leaf_at(const struct geo *points, uint32_t i)
{
	const struct geo_point *p = points->parts[i]->points;

	return (struct geo_bvh){{p->x, p->y, p->x, p->y}, .item = i};
}

/* As in PostGIS, the lower of two close points stays, and the result is sorted
 * by x. */
static void
thin_multipoint(struct arena *a, struct geo *g, double tolerance)
{
	struct thinning t = {
	    {.bound = tolerance, .visit = empty_neighbour}, g->parts};
	const struct geo_bvh *tree;
	struct geo_bvh *leaves;

	drop_empty_parts(g);
	if (g->n == 0)
		return;
	guard_sort(g->parts, g->n, sizeof(struct geo *), compare_by_y);
	leaves = NEW_N(a, struct geo_bvh, g->n);
	for (uint32_t i = 0; i < g->n; i++)
		leaves[i] = leaf_at(g, i);
	tree = ex_geo_bvh_build(a, leaves, g->n);
	for (uint32_t i = 0; i < g->n && tolerance >= 0; i++) {
		struct geo_bvh leaf = leaf_at(g, i);

		if (g->parts[i]->n)
			ex_geo_bvh_search(&t.pairs, &leaf, tree);
	}
	drop_empty_parts(g);
	guard_sort(g->parts, g->n, sizeof(struct geo *), compare_by_x);
}

void
ex_geo_remove_repeated(struct arena *a, struct geo *g, double tolerance)
{
	guard_poll();
	if (ex_geo_is_leaf(g->kind)) {
		thin_leaf(g, tolerance, LINE_MIN);
	} else if (g->kind == GEO_MULTIPOINT) {
		thin_multipoint(a, g, tolerance);
	} else {
		for (uint32_t i = 0; i < g->n; i++)
			if (g->kind == GEO_POLYGON)
				thin_leaf(g->parts[i], tolerance, RING_MIN);
			else
				ex_geo_remove_repeated(
				    a, g->parts[i], tolerance);
		drop_empty_parts(g);
	}
}

BODY(remove_repeated_points)
{
	struct geo *g;
	uint64_t before;

	UNUSED(n);
	TRY(ex_geo_decode_linear(
	    ctx->arena, args[0], "ST_RemoveRepeatedPoints", &g));
	before = ex_geo_count_points(g);
	ex_geo_remove_repeated(ctx->arena, g, args[1].u.d);
	*out = args[0];
	return ex_geo_count_points(g) < before
		   ? ex_geo_encode(ctx->arena, g, out)
		   : NULL;
}

/* ---- segmentation ---- */

struct segmentation {
	struct arena *arena;
	double longest;
	double total; /* of the points in the result so far */
};

static double
count_pieces(const struct geo_point p[2], double longest)
{
	double pieces = ceil(ex_geo_gap(p[0], p[1]) / longest);

	return pieces > 1 ? pieces : 1;
}

static void
divide_leaf(struct segmentation *s, struct geo *leaf, uint32_t least)
{
	const struct geo_point *p = leaf->points;
	uint32_t n = leaf->n;
	double count = 1;

	for (uint32_t i = 1; i < n; i++)
		count += count_pieces(&p[i - 1], s->longest);
	s->total += count;
	if (n < LINE_MIN || s->total > GEO_POINTS_MAX)
		return;
	leaf->room = (uint32_t)count;
	leaf->points = arena_alloc_raw(s->arena, leaf->room * sizeof *p);
	leaf->n = 0;
	leaf->points[leaf->n++] = p[0];
	for (uint32_t i = 1; i < n; i++) {
		uint32_t pieces = (uint32_t)count_pieces(&p[i - 1], s->longest);

		for (uint32_t k = 1; k < pieces; k++, guard_poll())
			leaf->points[leaf->n++] =
			    ex_geo_between(p[i - 1], p[i], (double)k / pieces);
		leaf->points[leaf->n++] = p[i];
	}
	thin_leaf(leaf, 0, least);
}

static void
divide(struct segmentation *s, struct geo *g)
{
	guard_poll();
	if (ex_geo_is_leaf(g->kind))
		divide_leaf(s, g, LINE_MIN);
	for (uint32_t i = 0; !ex_geo_is_leaf(g->kind) && i < g->n; i++)
		if (g->kind == GEO_POLYGON)
			divide_leaf(s, g->parts[i], RING_MIN);
		else
			divide(s, g->parts[i]);
}

struct err *
ex_geo_segmentize(struct arena *a, struct geo *g, double longest)
{
	struct segmentation s = {a, longest, 0};

	divide(&s, g);
	return s.total > GEO_POINTS_MAX
		   ? ex_geo_too_many_points(a, "ST_Segmentize")
		   : NULL;
}

BODY(segmentize)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_Segmentize", &g));
	if (args[1].u.d <= 0 && ex_geo_multi_kind(g->kind) != GEO_MULTIPOINT)
		return GEO_INVALID(
		    ctx->arena, "ST_Segmentize needs a positive length");
	TRY(ex_geo_segmentize(ctx->arena, g, args[1].u.d));
	return ex_geo_encode(ctx->arena, g, out);
}

#define EDIT(id, name, body, ...)                                              \
	GEO_FN(EX_ROBUST, id, name, body, GEOMETRY, GEOMETRY, __VA_ARGS__)

static const struct ex_func funcs[] = {
    {EDIT(2201350, "st_simplify", simplify, FLOAT8)},
    {EDIT(2201351, "st_simplify", simplify, FLOAT8, EX_BOOL)},
    {EDIT(2201352, "st_snaptogrid", snap_to_grid, FLOAT8)},
    {EDIT(2201353, "st_snaptogrid", snap_to_grid, FLOAT8, FLOAT8)},
    {EDIT(2201354, "st_snaptogrid", snap_to_grid, FLOAT8, FLOAT8, FLOAT8,
	FLOAT8)},
    {EDIT(2201355, "st_snaptogrid", snap_to_grid_4d, GEOMETRY, FLOAT8, FLOAT8,
	 FLOAT8, FLOAT8),
	FN_NAMES("geom1", "geom2", "", "", "", "")},
    {EDIT(2201356, "st_removerepeatedpoints", remove_repeated_points, FLOAT8),
	FN_NAMES("geom", "tolerance"), FN_DEFAULTS("0.0")},
    {GEO_FN(
	0, 2201357, "st_segmentize", segmentize, GEOMETRY, GEOMETRY, FLOAT8)},
};
GEO_AREA(simplify);
