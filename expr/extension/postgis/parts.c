/* Functions that return parts, rings and vertices of a geometry. */
#include "expr/extension/postgis/planar.h"

/* Defines a body from a function that selects a node of `g`, or NULL. Its
 * second argument is the SQL function's, if that has one. */
#define SELECTOR(name, select)                                                 \
	BODY(name)                                                             \
	{                                                                      \
		struct geo *g = ex_geo_decode(ctx->arena, args[0]);            \
		g = select(ctx->arena, g, n > 1 ? args[1].u.i : 0);            \
		return g ? ex_geo_encode(ctx->arena, g, out) : NULL;           \
	}
/* Defines a body that returns `count` if `applies`, and else NULL. */
#define COUNTER(name, applies, count)                                          \
	BODY(name)                                                             \
	{                                                                      \
		const struct geo *g = ex_geo_decode(ctx->arena, args[0]);      \
		UNUSED(n);                                                     \
		if (applies)                                                   \
			ex_set_int(out, (int64_t)(count));                     \
		return NULL;                                                   \
	}

static bool
is_curve(const struct geo *g)
{
	return g->kind == GEO_LINESTRING || g->kind == GEO_CIRCULARSTRING ||
	       g->kind == GEO_COMPOUNDCURVE;
}

static bool
has_rings(const struct geo *g)
{
	return g->kind == GEO_POLYGON || g->kind == GEO_CURVEPOLYGON ||
	       g->kind == GEO_TRIANGLE;
}

static bool
has_patches(const struct geo *g)
{
	return g->kind == GEO_POLYHEDRALSURFACE;
}

/* Counts from 1. */
static struct geo *
part_at(struct geo *g, int64_t i)
{
	return i >= 1 && i <= g->n ? g->parts[i - 1] : NULL;
}

static struct geo *
member(struct arena *a, struct geo *g, int64_t i)
{
	UNUSED(a);
	if (ex_geo_is_empty(g))
		return NULL;
	if (ex_geo_is_collection(g->kind))
		return part_at(g, i);
	return i == 1 ? g : NULL;
}

static struct geo *
patch(struct arena *a, struct geo *g, int64_t i)
{
	return has_patches(g) ? member(a, g, i) : NULL;
}

static struct geo *
section(struct arena *a, struct geo *g, int64_t i)
{
	UNUSED(a);
	return g->kind == GEO_COMPOUNDCURVE ? part_at(g, i) : NULL;
}

static struct geo *
shell(struct arena *a, struct geo *g, int64_t i)
{
	UNUSED(i);
	if (!has_rings(g))
		return NULL;
	return g->n ? g->parts[0] : ex_geo_new(a, GEO_LINESTRING, g);
}

static struct geo *
hole(struct arena *a, struct geo *g, int64_t i)
{
	UNUSED(a);
	return has_rings(g) && i >= 1 ? part_at(g, i + 1) : NULL;
}

/* A negative position counts from the end. */
static struct geo *
vertex(struct arena *a, struct geo *g, int64_t i)
{
	if (!is_curve(g))
		return NULL;
	if (i < 0)
		i += (int64_t)ex_geo_count_points(g) + 1;
	for (uint32_t k = 0; g->kind == GEO_COMPOUNDCURVE && k < g->n; k++) {
		if (i <= g->parts[k]->n)
			return i < 1 ? NULL : vertex(a, g->parts[k], i);
		i -= g->parts[k]->n;
	}
	return ex_geo_is_leaf(g->kind) && i >= 1 && i <= g->n
		   ? ex_geo_new_point(a, g->points[i - 1], g)
		   : NULL;
}

static struct geo *
first_vertex(struct arena *a, struct geo *g, int64_t i)
{
	UNUSED(i);
	while (g->n && !ex_geo_is_leaf(g->kind))
		g = g->parts[0];
	return g->n ? ex_geo_new_point(a, g->points[0], g) : NULL;
}

static struct geo *
last_vertex(struct arena *a, struct geo *g, int64_t i)
{
	UNUSED(i);
	return vertex(a, g, -1);
}

static void
add_vertices(struct arena *a, struct geo *all, const struct geo *g)
{
	for (uint32_t i = 0; i < g->n; i++, guard_poll())
		if (ex_geo_is_leaf(g->kind))
			ex_geo_add_part(
			    a, all, ex_geo_new_point(a, g->points[i], g));
		else
			add_vertices(a, all, g->parts[i]);
}

static struct geo *
all_vertices(struct arena *a, struct geo *g, int64_t i)
{
	struct geo *all = ex_geo_new(a, GEO_MULTIPOINT, g);

	UNUSED(i);
	add_vertices(a, all, g);
	return all;
}

static struct geo *
as_collection(struct arena *a, struct geo *g, int64_t i)
{
	struct geo *whole = ex_geo_new(a, GEO_COLLECTION, g);

	UNUSED(i);
	if (ex_geo_has_members(g->kind)) {
		g->kind = GEO_COLLECTION;
		return g;
	}
	ex_geo_add_part(a, whole, g);
	return whole;
}

/* The highest of the three simple kinds among the members, or GEO_ANY. */
static enum geo_kind
highest_kind(const struct geo *g)
{
	enum geo_kind most = g->kind <= GEO_POLYGON ? g->kind : GEO_ANY;

	for (uint32_t i = 0; ex_geo_has_members(g->kind) && i < g->n; i++) {
		enum geo_kind k = highest_kind(g->parts[i]);

		most = k > most ? k : most;
	}
	return most;
}

static void
add_of_kind(struct arena *a, struct geo *all, struct geo *g, enum geo_kind kind)
{
	guard_poll();
	if (g->kind == kind && !ex_geo_is_empty(g))
		ex_geo_add_part(a, all, g);
	for (uint32_t i = 0; ex_geo_has_members(g->kind) && i < g->n; i++)
		add_of_kind(a, all, g->parts[i], kind);
}

BODY(collection_extract)
{
	struct arena *a = ctx->arena;
	struct geo *g = ex_geo_decode(a, args[0]), *all;
	int64_t wanted = n > 1 ? args[1].u.i : GEO_ANY;
	enum geo_kind kind = (enum geo_kind)wanted;

	if (wanted < GEO_ANY || wanted > GEO_POLYGON)
		return GEO_INVALID(a,
		    "ST_CollectionExtract extracts only points (1), lines (2) "
		    "and polygons (3)");
	if (!ex_geo_has_members(g->kind))
		return ex_geo_encode(a,
		    kind == GEO_ANY || kind == g->kind ? g
						       : ex_geo_new(a, kind, g),
		    out);
	if (kind == GEO_ANY)
		kind = highest_kind(g);
	all = ex_geo_new(a, ex_geo_multi_kind(kind), g);
	add_of_kind(a, all, g, kind);
	return ex_geo_encode(a, all, out);
}

static void
sort_by_kind(struct arena *a, struct geo *groups[GEO_KINDS], struct geo *g)
{
	guard_poll();
	if (ex_geo_is_collection(g->kind)) {
		for (uint32_t i = ex_geo_is_empty(g) ? g->n : 0; i < g->n; i++)
			sort_by_kind(a, groups, g->parts[i]);
		return;
	}
	if (!groups[g->kind])
		groups[g->kind] = ex_geo_new(a, ex_geo_multi_kind(g->kind), g);
	ex_geo_add_part(a, groups[g->kind], g);
}

static struct geo *
unwrapped(struct geo *whole)
{
	return whole->n == 1 ? whole->parts[0] : whole;
}

/* The simplest form of a collection, with one part for each kind. */
static struct geo *
homogenized(struct arena *a, struct geo *g, int64_t i)
{
	struct geo *groups[GEO_KINDS] = {NULL}, *whole;

	UNUSED(i);
	if (!ex_geo_is_collection(g->kind))
		return g;
	whole = ex_geo_new(a, g->kind, g);
	if (ex_geo_is_empty(g))
		return whole;
	if (g->kind != GEO_COLLECTION)
		return unwrapped(g);
	sort_by_kind(a, groups, g);
	for (int kind = 0; kind < GEO_KINDS; kind++)
		if (groups[kind])
			ex_geo_add_part(a, whole, unwrapped(groups[kind]));
	return unwrapped(whole);
}

/* The point comes first, so that ex_geo_compare_points sorts ends. */
struct end {
	struct geo_point point;
	uint32_t first; /* the first end at this point */
	uint32_t place; /* in the boundary, from 1; 0 if it is not in it */
};

static uint32_t
add_ends(struct end *ends, uint32_t n, const struct geo *line)
{
	struct geo_point first, last;

	if (line->n == 0)
		return n;
	first = line->points[0];
	last = line->points[line->n - 1];
	if (ex_geo_same_place(first, last) && first.z == last.z)
		return n;
	ends[n] = (struct end){first, n, 0};
	ends[n + 1] = (struct end){last, n + 1, 0};
	return n + 2;
}

/* The points at which an odd number of lines end. They come in PostGIS's order:
 * where a second end cancels a point, the last point so far takes its place. */
static struct geo *
boundary_of_lines(
    struct arena *a, const struct geo *like, struct geo **lines, uint32_t count)
{
	struct geo *all = ex_geo_new(a, GEO_MULTIPOINT, like);
	struct end *ends = NEW_N(a, struct end, 2 * (size_t)count), *sorted;
	uint32_t *listed = NEW_N(a, uint32_t, 2 * (size_t)count);
	uint32_t n = 0, n_listed = 0;

	for (uint32_t i = 0; i < count; i++)
		n = add_ends(ends, n, lines[i]);
	if (n == 0)
		return all;
	sorted = arena_dup(a, ends, n * sizeof *ends);
	guard_sort(sorted, n, sizeof *sorted, ex_geo_compare_points);
	for (uint32_t i = 1; i < n; i++)
		if (!ex_geo_compare_points(&sorted[i - 1], &sorted[i]))
			ends[sorted[i].first].first =
			    ends[sorted[i - 1].first].first;
	for (uint32_t i = 0; i < n; i++) {
		struct end *e = &ends[ends[i].first];

		if (e->place) {
			listed[e->place - 1] = listed[--n_listed];
			ends[listed[n_listed]].place = e->place;
			e->place = 0;
		} else {
			listed[n_listed++] = e->first;
			e->place = n_listed;
		}
	}
	for (uint32_t i = 0; i < n_listed; i++, guard_poll())
		ex_geo_add_part(
		    a, all, ex_geo_new_point(a, ends[listed[i]].point, like));
	return all;
}

static struct geo *
boundary_of(struct arena *a, struct geo *g)
{
	guard_poll();
	switch (g->kind) {
	case GEO_POINT:
	case GEO_MULTIPOINT:
		return ex_geo_new(a, g->kind, g);
	case GEO_LINESTRING:
		return boundary_of_lines(a, g, &g, 1);
	case GEO_MULTILINESTRING:
		return boundary_of_lines(a, g, g->parts, g->n);
	case GEO_POLYGON:
		g->kind = GEO_MULTILINESTRING;
		return unwrapped(g);
	default:
		g->kind = GEO_COLLECTION;
		for (uint32_t i = 0; i < g->n; i++)
			g->parts[i] = boundary_of(a, g->parts[i]);
		return homogenized(a, g, 0);
	}
}

BODY(boundary)
{
	struct geo *g;

	UNUSED(n);
	TRY(ex_geo_decode_linear(ctx->arena, args[0], "ST_Boundary", &g));
	return ex_geo_encode(ctx->arena, boundary_of(ctx->arena, g), out);
}

SELECTOR(geometry_n, member)
SELECTOR(patch_n, patch)
SELECTOR(curve_n, section)
SELECTOR(exterior_ring, shell)
SELECTOR(interior_ring_n, hole)
SELECTOR(point_n, vertex)
SELECTOR(start_point, first_vertex)
SELECTOR(end_point, last_vertex)
SELECTOR(points, all_vertices)
SELECTOR(force_collection, as_collection)
SELECTOR(homogenize, homogenized)
COUNTER(num_geometries, true,
    ex_geo_is_empty(g)              ? 0
    : ex_geo_is_collection(g->kind) ? g->n
				    : 1)
COUNTER(num_patches, has_patches(g), ex_geo_is_empty(g) ? 0 : g->n)
COUNTER(num_curves, g->kind == GEO_COMPOUNDCURVE, g->n)
COUNTER(num_holes, has_rings(g), ex_geo_is_empty(g) ? 0 : g->n - 1)
COUNTER(num_points, is_curve(g), ex_geo_count_points(g))

#define PART(id, name, body, ...)                                              \
	GEO_FN(EX_ROBUST, id, name, body, GEOMETRY, GEOMETRY, ##__VA_ARGS__)
#define COUNT(id, name, body)                                                  \
	GEO_FN(EX_INFALLIBLE, id, name, body, EX_INT4, GEOMETRY)

static const struct ex_func funcs[] = {
    {PART(2201200, "st_geometryn", geometry_n, EX_INT4)},
    {PART(2201201, "st_patchn", patch_n, EX_INT4)},
    {PART(2201202, "st_curven", curve_n, EX_INT4), FN_NAMES("geometry", "i")},
    {PART(2201203, "st_exteriorring", exterior_ring)},
    {PART(2201204, "st_interiorringn", interior_ring_n, EX_INT4)},
    {PART(2201205, "st_pointn", point_n, EX_INT4)},
    {PART(2201206, "st_startpoint", start_point)},
    {PART(2201207, "st_endpoint", end_point)},
    {PART(2201208, "st_points", points)},
    {PART(2201209, "st_forcecollection", force_collection)},
    {PART(2201210, "st_collectionhomogenize", homogenize)},
    {PART(2201211, "st_collectionextract", collection_extract)},
    {PART(2201212, "st_collectionextract", collection_extract, EX_INT4)},
    {PART(2201213, "st_boundary", boundary)},
    {COUNT(2201214, "st_numgeometries", num_geometries)},
    {COUNT(2201215, "st_numpatches", num_patches)},
    {COUNT(2201216, "st_numcurves", num_curves), FN_NAMES("geometry")},
    {COUNT(2201217, "st_numinteriorrings", num_holes)},
    {COUNT(2201218, "st_numinteriorring", num_holes)},
    {COUNT(2201219, "st_numpoints", num_points)},
};
GEO_AREA(parts);
