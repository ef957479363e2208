/* The table of aggregates, with those that gather boxes or geometries. */
#include "expr/extension/postgis/aggregates.h"
#include "expr/agg/agg_int.h"
#include "expr/extension/postgis/boxes.h"
#include "expr/extension/postgis/members.h"
#include "expr/extension/postgis/overlay.h"
#include "expr/extension/postgis/planar.h"

/* ---- extents ---- */

/* A partial state is the byte 0, or the byte 1, the bounds in the order of a
 * box3d as doubles, and the SRID as a varint. */
struct extent {
	bool any;
	struct geo_box3d box;
};

/* The result must not depend on the order of the rows, so NaN is ignored, -0 is
 * less than 0, and the greatest SRID wins. */
static double
lower(double x, double y)
{
	return x < y || isnan(y) || (x == y && signbit(x)) ? x : y;
}

static double
higher(double x, double y)
{
	return -lower(-x, -y);
}

static void
include(struct extent *e, const struct geo_box3d *b)
{
	struct geo_box3d *all = &e->box;

	if (!e->any)
		*e = (struct extent){true, *b};
	all->xy.xmin = lower(all->xy.xmin, b->xy.xmin);
	all->xy.ymin = lower(all->xy.ymin, b->xy.ymin);
	all->xy.xmax = higher(all->xy.xmax, b->xy.xmax);
	all->xy.ymax = higher(all->xy.ymax, b->xy.ymax);
	all->zmin = lower(all->zmin, b->zmin);
	all->zmax = higher(all->zmax, b->zmax);
	all->srid = b->srid > all->srid ? b->srid : all->srid;
}

AGG_ADD(extent_add)
{
	struct geo_head h = ex_geo_head(args[0]);
	struct geo_box3d box = {h.box, .srid = h.srid};

	if ((h.has_box && (!h.has_z || c->type == EX_BOX2D)) ||
	    ex_geo_bounds3d(ex_geo_decode(c->ex.arena, args[0]), &box))
		include(state, &box);
	return NULL;
}

AGG_ENCODE(extent_encode)
{
	const struct extent *e = state;
	const double bounds[] = {e->box.xy.xmin, e->box.xy.ymin, e->box.xy.xmax,
	    e->box.xy.ymax, e->box.zmin, e->box.zmax};

	UNUSED(c);
	buf_u8(b, e->any);
	if (!e->any)
		return NULL;
	for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
		buf_double(b, bounds[i]);
	buf_varint(b, (uint64_t)e->box.srid);
	return NULL;
}

AGG_COMBINE(extent_combine)
{
	struct geo_box3d box;
	double *const bounds[] = {&box.xy.xmin, &box.xy.ymin, &box.xy.xmax,
	    &box.xy.ymax, &box.zmin, &box.zmax};

	UNUSED(c);
	if (!cur_at_most(in, 1))
		return NULL;
	for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
		*bounds[i] = cur_double(in);
	box.srid = (int32_t)cur_at_most(in, GEO_SRID_MAX);
	if (cur_ok(in))
		include(state, &box);
	return NULL;
}

AGG_FINISH(extent_finish)
{
	const struct extent *e = state;

	if (e->any)
		*out = c->type == EX_BOX2D
			   ? ex_geo_box2d_val(c->ex.arena, &e->box.xy)
			   : ex_geo_box3d_val(c->ex.arena, &e->box);
	return NULL;
}

static const struct ex_agg_ops extent = {sizeof(struct extent), .strict = 1,
    .add = extent_add, .encode = extent_encode, .combine = extent_combine,
    .finish = extent_finish};

/* ---- aggregates that need all their values ---- */

struct err *
ex_geo_gather(const struct ex_agg_ctx *c, struct geo_gathered *s, struct val v)
{
	struct err *e;

	s->values =
	    arena_more(c->keep, s->values, s->n, &s->room, sizeof *s->values);
	s->values[s->n++] = val_copy(c->keep, v);
	e = arena_check(c->keep);
	return e ? err_copy(c->ex.arena, e) : NULL;
}

struct gathered {
	struct geo_gathered all;
	double grid_size; /* of a union; 0 for full precision */
	double distance;  /* within a cluster; that of the first row */
};

enum {
	COLLECT,
	MAKE_LINE,
	UNION,
	UNION_ON_GRID,
	POLYGONIZE,
	CLUSTER_INTERSECTING,
	CLUSTER_WITHIN
};

AGG_ADD(gather)
{
	struct gathered *s = state;

	if (c->agg->variant == UNION_ON_GRID && !args[1].null &&
	    args[1].u.d > 0)
		s->grid_size = args[1].u.d;
	if (c->agg->variant == CLUSTER_WITHIN && s->all.n == 0)
		s->distance = args[1].null ? -1 : args[1].u.d;
	return ex_geo_gather(c, &s->all, args[0]);
}

AGG_FINISH(finish_gathered)
{
	const struct gathered *s = state;
	struct arena *a = c->ex.arena;

	switch (c->agg->variant) {
	case COLLECT:
		return ex_geo_collect(a, s->all.values, s->all.n, out);
	case MAKE_LINE:
		return ex_geo_make_line(a, s->all.values, s->all.n, out);
	case POLYGONIZE:
		return ex_geo_polygonize(a, s->all.values, s->all.n, out);
	case CLUSTER_INTERSECTING:
		return ex_geo_cluster(a, &s->all, NULL, out);
	case CLUSTER_WITHIN:
		return ex_geo_cluster(a, &s->all, &s->distance, out);
	default:
		return ex_geo_union_all(a, s->all.values, s->all.n,
		    s->grid_size > 0 ? s->grid_size : -1, out);
	}
}

static const struct ex_agg_ops gathering = {sizeof(struct gathered),
    .strict = 1, .add = gather, .finish = finish_gathered};

const struct ex_agg ex_geo_aggregates[] = {
    AGG(2201900, "postgis.st_extent", extent, 0, EX_BOX2D, GEOMETRY),
    AGG(2201901, "postgis.st_3dextent", extent, 0, EX_BOX3D, GEOMETRY),
    AGG(2201902, "postgis.st_collect", gathering, COLLECT, GEOMETRY, GEOMETRY),
    AGG(2201904, "postgis.st_makeline", gathering, MAKE_LINE, GEOMETRY,
	GEOMETRY),
    AGG(2202900, "postgis.st_union", gathering, UNION, GEOMETRY, GEOMETRY),
    AGG(2202901, "postgis.st_union", gathering, UNION_ON_GRID, GEOMETRY,
	GEOMETRY, FLOAT8),
    AGG(2202902, "postgis.st_memunion", gathering, UNION, GEOMETRY, GEOMETRY),
    AGG(2202903, "postgis.st_polygonize", gathering, POLYGONIZE, GEOMETRY,
	GEOMETRY),
    EX_PARTITIONWISE(2201905, "postgis.st_clusterdbscan", ex_geo_dbscan,
	EX_INT4, GEOMETRY, FLOAT8, EX_INT4),
    AGG(2201906, "postgis.st_clusterintersecting", gathering,
	CLUSTER_INTERSECTING, GEOMETRY_ARRAY, GEOMETRY),
    AGG(2201907, "postgis.st_clusterwithin", gathering, CLUSTER_WITHIN,
	GEOMETRY_ARRAY, GEOMETRY, FLOAT8),
    EX_PARTITIONWISE(GEO_FN_KMEANS_SHORT, "postgis.st_clusterkmeans",
	ex_geo_kmeans, EX_INT4, GEOMETRY, EX_INT4),
    EX_PARTITIONWISE(GEO_FN_KMEANS, "postgis.st_clusterkmeans", ex_geo_kmeans,
	EX_INT4, GEOMETRY, EX_INT4, FLOAT8),
    AGG(2203900, "postgis.st_asmvt", ex_geo_mvt, 0, EX_BYTEA, EX_ANYELEMENT),
    AGG(2203901, "postgis.st_asmvt", ex_geo_mvt, 0, EX_BYTEA, EX_ANYELEMENT,
	EX_TEXT),
    AGG(2203902, "postgis.st_asmvt", ex_geo_mvt, 0, EX_BYTEA, EX_ANYELEMENT,
	EX_TEXT, EX_INT4),
    AGG(2203903, "postgis.st_asmvt", ex_geo_mvt, 0, EX_BYTEA, EX_ANYELEMENT,
	EX_TEXT, EX_INT4, EX_TEXT),
    AGG(2203904, "postgis.st_asmvt", ex_geo_mvt, 0, EX_BYTEA, EX_ANYELEMENT,
	EX_TEXT, EX_INT4, EX_TEXT, EX_TEXT),
};
_Static_assert(
    sizeof ex_geo_aggregates == GEO_AGGREGATES * sizeof *ex_geo_aggregates,
    "aggregates.h has the length of the table");
