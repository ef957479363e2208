/* The operators that compare the boxes of geometries and geographies. A value
 * without a box satisfies none, except that ~= holds for two empty values, and
 * for two whose x is not a number. */
#include "expr/extension/postgis/geocentric.h"
#include "expr/extension/postgis/postgis.h"
#include "expr/extension/postgis/windows.h"

/* ---- in the plane ---- */

static bool
box_of(struct val v, struct geo_box *out)
{
	struct geo_head h = ex_geo_head(v);

	*out = ex_geo_float_box(&h.box);
	return h.has_box && !h.is_empty;
}

static bool
are_same(const struct geo_box *p, const struct geo_box *q)
{
	return ex_geo_box_covers(p, q) && ex_geo_box_covers(q, p);
}

#define PLANAR(name, test)                                                     \
	BODY(name)                                                             \
	{                                                                      \
		struct geo_box p, q;                                           \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out,                                               \
		    box_of(args[0], &p) && box_of(args[1], &q) && (test));     \
		return NULL;                                                   \
	}

PLANAR(overlaps, ex_geo_boxes_meet(&p, &q))
PLANAR(contains, ex_geo_box_covers(&p, &q))
PLANAR(within, ex_geo_box_covers(&q, &p))
PLANAR(left, p.xmax < q.xmin)
PLANAR(overleft, p.xmax <= q.xmax)
PLANAR(right, p.xmin > q.xmax)
PLANAR(overright, p.xmin >= q.xmin)
PLANAR(below, p.ymax < q.ymin)
PLANAR(overbelow, p.ymax <= q.ymax)
PLANAR(above, p.ymin > q.ymax)
PLANAR(overabove, p.ymin >= q.ymin)

static void
find_x_ev(struct geo *leaf, void *found)
{
	for (uint32_t i = 0; i < leaf->n; i++)
		*(bool *)found |= !isnan(leaf->points[i].x);
}

static bool
has_x(struct arena *a, struct val v)
{
	bool found = false;

	ex_geo_each_leaf(ex_geo_decode(a, v), find_x_ev, &found);
	return found;
}

BODY(same)
{
	struct geo_box p, q;
	bool has_p = box_of(args[0], &p), has_q = box_of(args[1], &q);

	UNUSED(n);
	if (has_p || has_q)
		ex_set_bool(out, has_p && has_q && are_same(&p, &q));
	else
		ex_set_bool(out, ex_geo_head(args[0]).is_empty ==
					 ex_geo_head(args[1]).is_empty &&
				     !has_x(ctx->arena, args[0]) &&
				     !has_x(ctx->arena, args[1]));
	return NULL;
}

/* PostGIS has no distance for a value without a box, and gives it FLT_MAX. */
BODY(distance_box)
{
	struct geo_box p, q;
	double x, y;

	UNUSED(ctx);
	UNUSED(n);
	ex_set_double(out, (double)FLT_MAX);
	if (!box_of(args[0], &p) || !box_of(args[1], &q))
		return NULL;
	x = fmax(0, fmax(p.xmin - q.xmax, q.xmin - p.xmax));
	y = fmax(0, fmax(p.ymin - q.ymax, q.ymin - p.ymax));
	ex_set_double(out, sqrt(x * x + y * y));
	return NULL;
}

/* ---- with Z and M ---- */

enum relation { OVERLAPS, CONTAINS, WITHIN, SAME };

struct solid {
	struct geo_span axes[4];
	bool has[4];
};

static bool
relates(enum relation r, struct geo_span p, struct geo_span q)
{
	if (r == OVERLAPS)
		return p.min <= q.max && q.min <= p.max;
	return (r == WITHIN || (p.min <= q.min && q.max <= p.max)) &&
	       (r == CONTAINS || (q.min <= p.min && p.max <= q.max));
}

static void
include_leaf(struct geo *leaf, void *arg)
{
	struct geo_span *z = &((struct solid *)arg)->axes[2], *m = z + 1;

	for (uint32_t i = 0; i < leaf->n; i++) {
		struct geo_point p = leaf->points[i];

		guard_poll();
		*z = (struct geo_span){fmin(z->min, p.z), fmax(z->max, p.z)};
		*m = (struct geo_span){fmin(m->min, p.m), fmax(m->max, p.m)};
	}
}

/* A missing coordinate is 0. */
static bool
solid_of(struct arena *a, struct val v, struct solid *out)
{
	struct geo_head h = ex_geo_head(v);

	*out =
	    (struct solid){{{h.box.xmin, h.box.xmax}, {h.box.ymin, h.box.ymax}},
		{true, true, h.has_z, h.has_m}};
	if (h.has_z || h.has_m) {
		out->axes[2] = out->axes[3] = (struct geo_span){NAN, NAN};
		ex_geo_each_leaf(ex_geo_decode(a, v), include_leaf, out);
	}
	return h.has_box && !h.is_empty;
}

/* The n-D operators round, and compare the axes that both values have. */
static bool
relates_nd(enum relation r, const struct solid *p, const struct solid *q)
{
	for (int d = 0; d < 4; d++)
		if (p->has[d] && q->has[d] &&
		    !relates(r,
			ex_geo_float_span(p->axes[d].min, p->axes[d].max),
			ex_geo_float_span(q->axes[d].min, q->axes[d].max)))
			return false;
	return true;
}

static bool
relates_3d(enum relation r, const struct solid *p, const struct solid *q)
{
	for (int d = 0; d < 3; d++)
		if (!relates(r, p->axes[d], q->axes[d]))
			return false;
	return true;
}

#define SOLID(name, test, relation)                                            \
	BODY(name)                                                             \
	{                                                                      \
		struct solid p, q;                                             \
		UNUSED(n);                                                     \
		ex_set_bool(out, solid_of(ctx->arena, args[0], &p) &&          \
				     solid_of(ctx->arena, args[1], &q) &&      \
				     test(relation, &p, &q));                  \
		return NULL;                                                   \
	}

SOLID(overlaps_nd, relates_nd, OVERLAPS)
SOLID(contains_nd, relates_nd, CONTAINS)
SOLID(within_nd, relates_nd, WITHIN)
SOLID(same_nd, relates_nd, SAME)
SOLID(overlaps_3d, relates_3d, OVERLAPS)
SOLID(contains_3d, relates_3d, CONTAINS)
SOLID(within_3d, relates_3d, WITHIN)
SOLID(same_3d, relates_3d, SAME)

/* ---- on the sphere ---- */

struct known_cuboid {
	struct geo_cuboid box;
	bool has_box;
	bool stays; /* the argument is a constant */
};

BODY(geography_overlaps)
{
	struct arena *kept;
	struct known_cuboid *sides =
	    ex_site_state(ctx, 2 * sizeof *sides, &kept);
	bool holds = true;

	UNUSED(n);
	for (int i = 0; i < 2; i++) {
		if (!sides[i].stays)
			sides[i].has_box = ex_geo_geocentric_box(
			    ctx->arena, args[i], &sides[i].box);
		sides[i].stays = ctx->call && ctx->call->n_args == 2 &&
				 ctx->call->args[i]->node == EX_CONST;
		holds &= sides[i].has_box;
	}
	for (int d = 0; holds && d < 3; d++)
		holds = relates(
		    OVERLAPS, sides[0].box.axes[d], sides[1].box.axes[d]);
	ex_set_bool(out, holds);
	return NULL;
}

#define G EX_GEOMETRY
#define NAMED(id, name, body, ret)                                             \
	{                                                                      \
		FN_HEAD(id, "postgis.geometry_" name, ret, G, G),              \
		    .fn = body, .strict = true, .properties = EX_INFALLIBLE,   \
		    FN_NAMES("geom1", "geom2")                                 \
	}
#define TEST(id, name) NAMED(id, #name, name, EX_BOOL)
#define TEST_ND(id, name)                                                      \
	FN_IS(EX_INFALLIBLE, id, "postgis.geometry_" #name, name, EX_BOOL, G, G)

static const struct ex_func funcs[] = {
    TEST(2204000, overlaps),
    TEST(2204001, contains),
    TEST(2204002, within),
    TEST(2204003, same),
    TEST(2204004, left),
    TEST(2204005, overleft),
    TEST(2204006, right),
    TEST(2204007, overright),
    TEST(2204008, below),
    TEST(2204009, overbelow),
    TEST(2204010, above),
    TEST(2204011, overabove),
    TEST_ND(2204012, overlaps_nd),
    TEST_ND(2204013, contains_nd),
    TEST_ND(2204014, within_nd),
    TEST_ND(2204015, same_nd),
    TEST(2204016, overlaps_3d),
    TEST(2204017, contains_3d),
    NAMED(2204018, "contained_3d", within_3d, EX_BOOL),
    TEST(2204019, same_3d),
    {FN_HEAD(GEO_FN_GEOGRAPHY_OVERLAPS, "postgis.geography_overlaps", EX_BOOL,
	 EX_GEOGRAPHY, EX_GEOGRAPHY),
	.fn = geography_overlaps, .strict = true, .wants_call = true,
	.properties = EX_INFALLIBLE | EX_BY_HOST},
    NAMED(GEO_FN_DISTANCE_BOX, "distance_box", distance_box, EX_FLOAT8),
};

static const struct ex_op ops[] = {
    {"&&", G, G, 2204000},
    {"~", G, G, 2204001},
    {"@", G, G, 2204002},
    {"~=", G, G, 2204003},
    {"<<", G, G, 2204004},
    {"&<", G, G, 2204005},
    {">>", G, G, 2204006},
    {"&>", G, G, 2204007},
    {"<<|", G, G, 2204008},
    {"&<|", G, G, 2204009},
    {"|>>", G, G, 2204010},
    {"|&>", G, G, 2204011},
    {"&&&", G, G, 2204012},
    {"~~", G, G, 2204013},
    {"@@", G, G, 2204014},
    {"~~=", G, G, 2204015},
    {"&/&", G, G, 2204016},
    {"@>>", G, G, 2204017},
    {"<<@", G, G, 2204018},
    {"~==", G, G, 2204019},
    {"&&", EX_GEOGRAPHY, EX_GEOGRAPHY, GEO_FN_GEOGRAPHY_OVERLAPS},
    {"<#>", G, G, GEO_FN_DISTANCE_BOX},
};

GEO_AREA(box_operators, EX_WITH(ops));
