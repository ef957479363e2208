/* Functions that report a property of a geometry. */
#include <string.h>

#include "expr/extension/postgis/planar.h"

/* Defines a body that computes its result from the head `h` alone. */
#define FROM_HEAD(name, setter, result)                                        \
	BODY(name)                                                             \
	{                                                                      \
		struct geo_head h = ex_geo_head(args[0]);                      \
		UNUSED(ctx), UNUSED(n);                                        \
		setter(out, result);                                           \
		return NULL;                                                   \
	}
/* The same for a function of the decoded geometry. */
#define FROM_TREE(name, setter, fn)                                            \
	BODY(name)                                                             \
	{                                                                      \
		const struct geo *g = ex_geo_decode(ctx->arena, args[0]);      \
		UNUSED(n);                                                     \
		setter(out, fn);                                               \
		return NULL;                                                   \
	}

FROM_HEAD(srid, ex_set_int, h.srid)
FROM_HEAD(n_dims, ex_set_int, 2 + h.has_z + h.has_m)
FROM_HEAD(zm_flag, ex_set_int, 2 * h.has_z + h.has_m)
FROM_HEAD(has_z, ex_set_bool, h.has_z)
FROM_HEAD(has_m, ex_set_bool, h.has_m)
FROM_HEAD(is_empty, ex_set_bool, h.is_empty)
FROM_HEAD(is_collection, ex_set_bool, ex_geo_has_members(h.kind))

BODY(geometry_type)
{
	struct geo_head h = ex_geo_head(args[0]);
	char *name = arena_printf(ctx->arena, "%s%s", ex_geo_kind_name(h.kind),
	    h.has_m && !h.has_z ? "M" : "");

	UNUSED(n);
	for (char *c = name; *c; c++)
		*c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
	ex_set_str(out, str_of(name, strlen(name)));
	return NULL;
}

BODY(st_geometry_type)
{
	const char *name = arena_printf(
	    ctx->arena, "ST_%s", ex_geo_kind_name(ex_geo_head(args[0]).kind));

	UNUSED(n);
	ex_set_str(out, str_of(name, strlen(name)));
	return NULL;
}

static struct err *
ordinate(struct arena *a, struct val v, char which, struct val *out)
{
	struct geo_head h = ex_geo_head(v);

	if (h.kind != GEO_POINT)
		return GEO_INVALID(
		    a, "Argument to ST_%c() must have type POINT", which);
	if (h.is_empty)
		return NULL;
	if (which == 'X' || which == 'Y')
		ex_set_double(out, which == 'X' ? h.box.xmin : h.box.ymin);
	else if (which == 'Z' && h.has_z)
		ex_set_double(out, ex_geo_decode(a, v)->points->z);
	else if (which == 'M' && h.has_m)
		ex_set_double(out, ex_geo_decode(a, v)->points->m);
	return NULL;
}

#define ORDINATE(name, which)                                                  \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(n);                                                     \
		return ordinate(ctx->arena, args[0], which, out);              \
	}
ORDINATE(x_of, 'X')
ORDINATE(y_of, 'Y')
ORDINATE(z_of, 'Z')
ORDINATE(m_of, 'M')

int
ex_geo_compare_points(const void *x, const void *y)
{
	const struct geo_point *p = x, *q = y;
	int c = ex_geo_order_of(p->x, q->x);

	c = c ? c : ex_geo_order_of(p->y, q->y);
	c = c ? c : ex_geo_order_of(p->z, q->z);
	return c ? c : ex_geo_order_of(p->m, q->m);
}

struct edge {
	struct geo_point low, high;
};

static int
compare_edges(const void *x, const void *y)
{
	const struct edge *e = x, *f = y;
	int c = ex_geo_compare_points(&e->low, &f->low);

	return c ? c : ex_geo_compare_points(&e->high, &f->high);
}

/* A surface encloses a volume if exactly two faces share each edge. */
static bool
is_solid(struct arena *a, const struct geo *surface)
{
	struct edge *edges;
	size_t n = 0;

	if (!surface->has_z)
		return false;
	edges = NEW_N(a, struct edge, ex_geo_count_points(surface));
	for (uint32_t i = 0; i < surface->n; i++) {
		const struct geo *face = surface->parts[i];

		for (uint32_t j = 1; face->n && j < face->parts[0]->n; j++) {
			struct geo_point p = face->parts[0]->points[j - 1];
			struct geo_point q = face->parts[0]->points[j];

			p.m = q.m = 0;
			edges[n++] = ex_geo_compare_points(&p, &q) < 0
					 ? (struct edge){p, q}
					 : (struct edge){q, p};
		}
	}
	guard_sort(edges, n, sizeof *edges, compare_edges);
	for (size_t i = 0; i < n; i += 2)
		if (i + 1 == n || compare_edges(&edges[i], &edges[i + 1]) ||
		    (i > 0 && !compare_edges(&edges[i - 1], &edges[i])))
			return false;
	return n > 0;
}

static int
dimension_of(struct arena *a, const struct geo *g)
{
	int most = 0;

	switch (ex_geo_multi_kind(g->kind)) {
	case GEO_MULTIPOINT:
		return 0;
	case GEO_MULTILINESTRING:
	case GEO_MULTICURVE:
		return 1;
	case GEO_POLYHEDRALSURFACE:
		return is_solid(a, g) ? 3 : 2;
	case GEO_COLLECTION:
		for (uint32_t i = 0; i < g->n; i++) {
			int d = dimension_of(a, g->parts[i]);

			most = d > most ? d : most;
		}
		return most;
	default:
		return 2;
	}
}

static bool
ends_meet(const struct geo *first, const struct geo *last)
{
	return first->n && last->n &&
	       ex_geo_same_place(first->points[0], last->points[last->n - 1]) &&
	       first->points[0].z == last->points[last->n - 1].z;
}

static bool
is_closed(struct arena *a, const struct geo *g)
{
	if (ex_geo_is_empty(g))
		return false;
	if (g->kind == GEO_POINT || g->kind == GEO_TRIANGLE)
		return true;
	if (ex_geo_is_leaf(g->kind))
		return ends_meet(g, g);
	if (g->kind == GEO_COMPOUNDCURVE)
		return ends_meet(g->parts[0], g->parts[g->n - 1]);
	if (g->kind == GEO_POLYHEDRALSURFACE || g->kind == GEO_TIN)
		return is_solid(a, g);
	for (uint32_t i = 0; i < g->n; i++)
		if (!is_closed(a, g->parts[i]))
			return false;
	return true;
}

static bool
has_arc(const struct geo *g)
{
	for (uint32_t i = 0; ex_geo_has_members(g->kind) && i < g->n; i++)
		if (has_arc(g->parts[i]))
			return true;
	return g->kind == GEO_CIRCULARSTRING;
}

static int64_t
count_rings(const struct geo *g)
{
	int64_t rings = 0;

	if (ex_geo_is_leaf(g->kind) || ex_geo_is_empty(g))
		return 0;
	if (!ex_geo_is_collection(g->kind))
		return g->kind == GEO_COMPOUNDCURVE ? 0 : g->n;
	for (uint32_t i = 0; i < g->n; i++)
		rings += count_rings(g->parts[i]);
	return rings;
}

FROM_TREE(dimension, ex_set_int, dimension_of(ctx->arena, g))
FROM_TREE(n_points, ex_set_int, (int64_t)ex_geo_count_points(g))
FROM_TREE(n_rings, ex_set_int, count_rings(g))
FROM_TREE(st_is_closed, ex_set_bool, is_closed(ctx->arena, g))
FROM_TREE(st_has_arc, ex_set_bool, has_arc(g))

BODY(ordering_equals)
{
	struct geo_head x = ex_geo_head(args[0]), y = ex_geo_head(args[1]);

	UNUSED(ctx), UNUSED(n);
	ex_set_bool(out, x.srid == y.srid && x.has_z == y.has_z &&
			     x.has_m == y.has_m && str_eq(x.node, y.node));
	return NULL;
}

/* ST_MemSize and ST_Summary describe the value as PostGIS would store it. It
 * stores no box with a single point or segment. */
static bool
is_boxed(const struct geo *g)
{
	if ((g->kind == GEO_MULTIPOINT || g->kind == GEO_MULTILINESTRING) &&
	    g->n == 1)
		g = g->parts[0];
	return !ex_geo_is_empty(g) && g->kind != GEO_POINT &&
	       (g->kind != GEO_LINESTRING || g->n > 2);
}

static int64_t
node_size(const struct geo *g)
{
	int64_t size = 8;

	if (!ex_geo_has_members(g->kind))
		size += 8 * (2 + g->has_z + g->has_m) *
			(int64_t)ex_geo_count_points(g);
	if (g->kind == GEO_POLYGON)
		size += 8 * (((int64_t)g->n + 1) / 2);
	for (uint32_t i = 0; ex_geo_has_members(g->kind) && i < g->n; i++)
		size += node_size(g->parts[i]);
	return size;
}

FROM_TREE(mem_size, ex_set_int,
    8 + (is_boxed(g) ? 8 * (2 + g->has_z + g->has_m) : 0) + node_size(g))

static struct err *
summarize(const struct ex_ctx *ctx, struct buf *b, const struct geo *g,
    int depth, bool geodetic)
{
	guard_poll();
	TRY(ex_room(ctx, b->len));
	buf_printf(b, "%*s%s[%s%s%s%s%s]", 2 * depth, "",
	    ex_geo_kind_name(g->kind), g->has_z ? "Z" : "", g->has_m ? "M" : "",
	    depth == 0 && is_boxed(g) ? "B" : "", geodetic ? "G" : "",
	    g->srid ? "S" : "");
	if (g->kind == GEO_POINT)
		return NULL;
	if (ex_geo_is_leaf(g->kind) || g->kind == GEO_TRIANGLE) {
		buf_printf(
		    b, " with %u points", (unsigned)ex_geo_count_points(g));
		return NULL;
	}
	buf_printf(b, " with %u %s%s%s", g->n,
	    g->kind == GEO_POLYGON ? "ring" : "element", g->n == 1 ? "" : "s",
	    g->n ? ":" : "");
	for (uint32_t i = 0; i < g->n; i++) {
		buf_printf(b, "\n");
		if (g->kind == GEO_POLYGON)
			buf_printf(
			    b, "   ring %u has %u points", i, g->parts[i]->n);
		else
			TRY(summarize(
			    ctx, b, g->parts[i], depth + 1, geodetic));
	}
	return ex_room(ctx, b->len);
}

BODY(summary)
{
	struct buf b;

	UNUSED(n);
	buf_init(&b, ctx->arena);
	TRY(summarize(ctx, &b, ex_geo_decode(ctx->arena, args[0]), 0,
	    args[0].type == EX_GEOGRAPHY));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

#define PROPERTY(id, name, body, ret)                                          \
	GEO_FN(EX_INFALLIBLE, id, name, body, ret, GEOMETRY)

static const struct ex_func funcs[] = {
    {PROPERTY(2201050, "st_srid", srid, EX_INT4), FN_NAMES("geom")},
    {PROPERTY(2201051, "st_ndims", n_dims, EX_INT2)},
    {PROPERTY(2201052, "st_coorddim", n_dims, EX_INT2), FN_NAMES("geometry")},
    {PROPERTY(2201053, "st_zmflag", zm_flag, EX_INT2)},
    {PROPERTY(2201054, "st_hasz", has_z, EX_BOOL)},
    {PROPERTY(2201055, "st_hasm", has_m, EX_BOOL)},
    {PROPERTY(2201056, "st_isempty", is_empty, EX_BOOL)},
    {PROPERTY(2201057, "st_iscollection", is_collection, EX_BOOL)},
    {PROPERTY(2201058, "geometrytype", geometry_type, EX_TEXT)},
    {PROPERTY(2201059, "st_geometrytype", st_geometry_type, EX_TEXT)},
    {PROPERTY(2201060, "st_dimension", dimension, EX_INT4)},
    {PROPERTY(2201061, "st_npoints", n_points, EX_INT4)},
    {PROPERTY(2201062, "st_nrings", n_rings, EX_INT4)},
    {PROPERTY(2201063, "st_isclosed", st_is_closed, EX_BOOL)},
    {PROPERTY(2201064, "st_hasarc", st_has_arc, EX_BOOL), FN_NAMES("geometry")},
    {PROPERTY(2201065, "st_memsize", mem_size, EX_INT4)},
    {GEO_FN(0, 2201066, "st_x", x_of, FLOAT8, GEOMETRY)},
    {GEO_FN(0, 2201067, "st_y", y_of, FLOAT8, GEOMETRY)},
    {GEO_FN(0, 2201068, "st_z", z_of, FLOAT8, GEOMETRY)},
    {GEO_FN(0, 2201069, "st_m", m_of, FLOAT8, GEOMETRY)},
    {GEO_FN(EX_INFALLIBLE, 2201070, "st_orderingequals", ordering_equals,
	 EX_BOOL, GEOMETRY, GEOMETRY),
	FN_NAMES("geom1", "geom2")},
    {GEO_FN(EX_ROBUST, 2201071, "st_summary", summary, EX_TEXT, GEOMETRY)},
    {GEO_FN(EX_ROBUST, 2201072, "st_summary", summary, EX_TEXT, EX_GEOGRAPHY)},
};
GEO_AREA(inspect);
