/* Predicates on two shapes, and their distance. */
#include "expr/func_int.h"
#include "expr/geometry/edge.h"
#include "expr/geometry/polygon.h"

struct operand {
	struct ex_shape_view shape;
	struct ex_rect bounds;
};

static struct operand
operand_of(struct val v)
{
	struct ex_shape_view s = ex_shape_open(v);

	return (struct operand){s, ex_shape_bounds(&s)};
}

static double
between_centers(const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	return ex_point_distance(ex_shape_center(s), ex_shape_center(t));
}

static bool
has(struct arena *a, const struct operand *outer, const struct operand *inner)
{
	const struct ex_shape_view *s = &outer->shape, *t = &inner->shape;
	double slack = t->type == EX_POINT ? 0 : EX_TOLERANCE;

	if (s->type == EX_CIRCLE)
		return between_centers(s, t) <=
		       ex_minus(s->radius, t->radius) + slack;
	if (s->type == EX_POLYGON && t->type == EX_POINT)
		return ex_polygon_has(s, inner->bounds.low);
	return ex_rect_covers(outer->bounds, inner->bounds, slack) &&
	       (s->type == EX_BOX || ex_polygon_contains(a, s, t));
}

static bool
intersect(const struct operand *l, const struct operand *r)
{
	const struct ex_shape_view *s = &l->shape, *t = &r->shape;

	if (s->type == EX_CIRCLE)
		return between_centers(s, t) <=
		       ex_plus(s->radius, t->radius) + EX_TOLERANCE;
	return s->type == EX_BOX ? ex_rect_overlaps(l->bounds, r->bounds)
				 : ex_polygon_overlaps(s, t);
}

static bool
coincide(const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	if (s->type == EX_POLYGON)
		return ex_polygon_same(s, t);
	for (uint32_t i = 0; i < s->n; i++)
		if (!ex_point_same(ex_shape_point(s, i), ex_shape_point(t, i)))
			return false;
	return ex_is_near(s->radius, t->radius) ||
	       (isnan(s->radius) && isnan(t->radius));
}

/* `test` is an expression of the operands l and r. */
#define PREDICATE(name, test)                                                  \
	BODY(name)                                                             \
	{                                                                      \
		struct operand l = operand_of(args[0]);                        \
		struct operand r = operand_of(args[1]);                        \
		UNUSED(ctx);                                                   \
		UNUSED(n);                                                     \
		ex_set_bool(out, test);                                        \
		return NULL;                                                   \
	}
/* The positions of polygons are compared exactly. */
#define SLACK          (l.shape.type == EX_POLYGON ? 0 : EX_TOLERANCE)
#define LESS(x, y)     ((x) + SLACK < (y))
#define AT_MOST(x, y)  ((x) <= (y) + SLACK)
#define LOW(of, axis)  ex_minus((of).bounds.low.axis, (of).shape.radius)
#define HIGH(of, axis) ex_plus((of).bounds.high.axis, (of).shape.radius)
#define SIZE(operand)  ex_shape_area(&(operand).shape)

PREDICATE(contains, has(ctx->arena, &l, &r))
PREDICATE(contained, has(ctx->arena, &r, &l))
PREDICATE(overlaps, intersect(&l, &r))
PREDICATE(same, coincide(&l.shape, &r.shape))
PREDICATE(differs, !coincide(&l.shape, &r.shape))
PREDICATE(left, LESS(HIGH(l, x), LOW(r, x)))
PREDICATE(right, LESS(HIGH(r, x), LOW(l, x)))
PREDICATE(below, LESS(HIGH(l, y), LOW(r, y)))
PREDICATE(above, LESS(HIGH(r, y), LOW(l, y)))
PREDICATE(not_right, AT_MOST(HIGH(l, x), HIGH(r, x)))
PREDICATE(not_left, AT_MOST(LOW(r, x), LOW(l, x)))
PREDICATE(not_above, AT_MOST(HIGH(l, y), HIGH(r, y)))
PREDICATE(not_below, AT_MOST(LOW(r, y), LOW(l, y)))
PREDICATE(at_or_below, AT_MOST(HIGH(l, y), LOW(r, y)))
PREDICATE(at_or_above, AT_MOST(HIGH(r, y), LOW(l, y)))
PREDICATE(vertical, ex_is_near(LOW(l, x), LOW(r, x)))
PREDICATE(horizontal, ex_is_near(LOW(l, y), LOW(r, y)))
PREDICATE(area_eq, ex_is_near(SIZE(l), SIZE(r)))
PREDICATE(area_ne, fabs(SIZE(l) - SIZE(r)) > EX_TOLERANCE)
PREDICATE(area_lt, LESS(SIZE(l), SIZE(r)))
PREDICATE(area_gt, LESS(SIZE(r), SIZE(l)))
PREDICATE(area_le, AT_MOST(SIZE(l), SIZE(r)))
PREDICATE(area_ge, AT_MOST(SIZE(r), SIZE(l)))

/* Measures from the center of a circle. If only one shape is a polygon or a
 * box, that is s. As in PostgreSQL, two boxes are as far apart as their
 * centers. */
static double
core_distance(const struct ex_shape_view *s, const struct ex_shape_view *t)
{
	struct ex_point p = ex_shape_point(t, 0);

	if (s->type == EX_POLYGON)
		return t->type == EX_POLYGON ? ex_polygon_distance(s, t)
					     : ex_polygon_point_distance(s, p);
	if (t->type == EX_BOX)
		return between_centers(s, t);
	return s->type == EX_BOX ? ex_rect_distance(ex_shape_bounds(s), p, &p)
				 : ex_point_distance(p, ex_shape_point(s, 0));
}

BODY(distance)
{
	bool swap = args[0].type != EX_POLYGON &&
		    (args[1].type == EX_POLYGON || args[1].type == EX_BOX);
	struct ex_shape_view s = ex_shape_open(args[swap]);
	struct ex_shape_view t = ex_shape_open(args[!swap]);
	double d = ex_minus(core_distance(&s, &t), ex_plus(s.radius, t.radius));

	UNUSED(ctx);
	UNUSED(n);
	*out = val_double(EX_FLOAT8, d < 0 ? 0 : d);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_SAFE(131, "point_above", above, EX_BOOL, EX_POINT, EX_POINT),
    FN_ROBUST(1461, "circle_above", above, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(2565, "box_above", above, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(2569, "poly_above", above, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(128, "box_eq", area_eq, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(1462, "circle_eq", area_eq, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(126, "box_ge", area_ge, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(1467, "circle_ge", area_ge, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(127, "box_gt", area_gt, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(1465, "circle_gt", area_gt, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(130, "box_le", area_le, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(1466, "circle_le", area_le, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(129, "box_lt", area_lt, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(1464, "circle_lt", area_lt, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(1463, "circle_ne", area_ne, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(115, "box_above_eq", at_or_above, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(116, "box_below_eq", at_or_below, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(134, "point_below", below, EX_BOOL, EX_POINT, EX_POINT),
    FN_ROBUST(1460, "circle_below", below, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(2562, "box_below", below, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(2566, "poly_below", below, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_SAFE(136, "on_pb", contained, EX_BOOL, EX_POINT, EX_BOX),
    FN_SAFE(192, "box_contained", contained, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(
	345, "poly_contained", contained, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(
	1429, "pt_contained_poly", contained, EX_BOOL, EX_POINT, EX_POLYGON),
    FN_ROBUST(
	1458, "circle_contained", contained, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(
	1478, "pt_contained_circle", contained, EX_BOOL, EX_POINT, EX_CIRCLE),
    FN_SAFE(187, "box_contain", contains, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(193, "box_contain_pt", contains, EX_BOOL, EX_BOX, EX_POINT),
    FN_ROBUST(340, "poly_contain", contains, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(1428, "poly_contain_pt", contains, EX_BOOL, EX_POLYGON, EX_POINT),
    FN_ROBUST(1453, "circle_contain", contains, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(
	1477, "circle_contain_pt", contains, EX_BOOL, EX_CIRCLE, EX_POINT),
    FN_SAFE(988, "point_ne", differs, EX_BOOL, EX_POINT, EX_POINT),
    FN_ROBUST(364, "dist_pb", distance, EX_FLOAT8, EX_POINT, EX_BOX),
    FN_ROBUST(357, "dist_bp", distance, EX_FLOAT8, EX_BOX, EX_POINT),
    FN_ROBUST(728, "dist_cpoly", distance, EX_FLOAT8, EX_CIRCLE, EX_POLYGON),
    FN_ROBUST(785, "dist_polyc", distance, EX_FLOAT8, EX_POLYGON, EX_CIRCLE),
    FN_ROBUST(
	729, "poly_distance", distance, EX_FLOAT8, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(3275, "dist_ppoly", distance, EX_FLOAT8, EX_POINT, EX_POLYGON),
    FN_ROBUST(3292, "dist_polyp", distance, EX_FLOAT8, EX_POLYGON, EX_POINT),
    FN_ROBUST(3290, "dist_cpoint", distance, EX_FLOAT8, EX_CIRCLE, EX_POINT),
    FN_ROBUST(978, "box_distance", distance, EX_FLOAT8, EX_BOX, EX_BOX),
    FN_ROBUST(991, "point_distance", distance, EX_FLOAT8, EX_POINT, EX_POINT),
    FN_ROBUST(
	1471, "circle_distance", distance, EX_FLOAT8, EX_CIRCLE, EX_CIRCLE),
    FN_ROBUST(1476, "dist_pc", distance, EX_FLOAT8, EX_POINT, EX_CIRCLE),
    FN_SAFE(990, "point_horiz", horizontal, EX_BOOL, EX_POINT, EX_POINT),
    FN_ROBUST(1407, "ishorizontal", horizontal, EX_BOOL, EX_POINT, EX_POINT),
    FN_SAFE(132, "point_left", left, EX_BOOL, EX_POINT, EX_POINT),
    FN_SAFE(188, "box_left", left, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(341, "poly_left", left, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(1454, "circle_left", left, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(2563, "box_overbelow", not_above, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(2567, "poly_overbelow", not_above, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(
	2587, "circle_overbelow", not_above, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(2564, "box_overabove", not_below, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(2568, "poly_overabove", not_below, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(
	2588, "circle_overabove", not_below, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(190, "box_overright", not_left, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(343, "poly_overright", not_left, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(
	1456, "circle_overright", not_left, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(189, "box_overleft", not_right, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(342, "poly_overleft", not_right, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(
	1455, "circle_overleft", not_right, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(125, "box_overlap", overlaps, EX_BOOL, EX_BOX, EX_BOX),
    FN_ROBUST(346, "poly_overlap", overlaps, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(1459, "circle_overlap", overlaps, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(133, "point_right", right, EX_BOOL, EX_POINT, EX_POINT),
    FN_SAFE(191, "box_right", right, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(344, "poly_right", right, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_ROBUST(1457, "circle_right", right, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(135, "point_eq", same, EX_BOOL, EX_POINT, EX_POINT),
    FN_SAFE(186, "box_same", same, EX_BOOL, EX_BOX, EX_BOX),
    FN_SAFE(339, "poly_same", same, EX_BOOL, EX_POLYGON, EX_POLYGON),
    FN_SAFE(1452, "circle_same", same, EX_BOOL, EX_CIRCLE, EX_CIRCLE),
    FN_SAFE(989, "point_vert", vertical, EX_BOOL, EX_POINT, EX_POINT),
    FN_ROBUST(1406, "isvertical", vertical, EX_BOOL, EX_POINT, EX_POINT),
    /* For second spellings, since an operator's OID derives from its function.
     */
    FN_SAFE(2140004, "skaidb.point_below", below, EX_BOOL, EX_POINT, EX_POINT),
    FN_SAFE(2140005, "skaidb.point_above", above, EX_BOOL, EX_POINT, EX_POINT),
    FN_SAFE(2140006, "skaidb.box_overlap", overlaps, EX_BOOL, EX_BOX, EX_BOX),
};
static const struct ex_op ops[] = {
    {"|>>", EX_POINT, EX_POINT, 131},
    {">^", EX_POINT, EX_POINT, 2140005},
    {"|>>", EX_CIRCLE, EX_CIRCLE, 1461},
    {"|>>", EX_BOX, EX_BOX, 2565},
    {"|>>", EX_POLYGON, EX_POLYGON, 2569},
    {"=", EX_BOX, EX_BOX, 128},
    {"=", EX_CIRCLE, EX_CIRCLE, 1462},
    {">=", EX_BOX, EX_BOX, 126},
    {">=", EX_CIRCLE, EX_CIRCLE, 1467},
    {">", EX_BOX, EX_BOX, 127},
    {">", EX_CIRCLE, EX_CIRCLE, 1465},
    {"<=", EX_BOX, EX_BOX, 130},
    {"<=", EX_CIRCLE, EX_CIRCLE, 1466},
    {"<", EX_BOX, EX_BOX, 129},
    {"<", EX_CIRCLE, EX_CIRCLE, 1464},
    {"<>", EX_CIRCLE, EX_CIRCLE, 1463},
    {">^", EX_BOX, EX_BOX, 115},
    {"<^", EX_BOX, EX_BOX, 116},
    {"<<|", EX_POINT, EX_POINT, 134},
    {"<^", EX_POINT, EX_POINT, 2140004},
    {"<<|", EX_CIRCLE, EX_CIRCLE, 1460},
    {"<<|", EX_BOX, EX_BOX, 2562},
    {"<<|", EX_POLYGON, EX_POLYGON, 2566},
    {"<@", EX_POINT, EX_BOX, 136},
    {"<@", EX_BOX, EX_BOX, 192},
    {"<@", EX_POLYGON, EX_POLYGON, 345},
    {"<@", EX_POINT, EX_POLYGON, 1429},
    {"<@", EX_CIRCLE, EX_CIRCLE, 1458},
    {"<@", EX_POINT, EX_CIRCLE, 1478},
    {"@>", EX_BOX, EX_BOX, 187},
    {"@>", EX_BOX, EX_POINT, 193},
    {"@>", EX_POLYGON, EX_POLYGON, 340},
    {"@>", EX_POLYGON, EX_POINT, 1428},
    {"@>", EX_CIRCLE, EX_CIRCLE, 1453},
    {"@>", EX_CIRCLE, EX_POINT, 1477},
    {"<>", EX_POINT, EX_POINT, 988},
    {"<->", EX_POINT, EX_BOX, 364},
    {"<->", EX_BOX, EX_POINT, 357},
    {"<->", EX_CIRCLE, EX_POLYGON, 728},
    {"<->", EX_POLYGON, EX_CIRCLE, 785},
    {"<->", EX_POLYGON, EX_POLYGON, 729},
    {"<->", EX_POINT, EX_POLYGON, 3275},
    {"<->", EX_POLYGON, EX_POINT, 3292},
    {"<->", EX_CIRCLE, EX_POINT, 3290},
    {"<->", EX_BOX, EX_BOX, 978},
    {"<->", EX_POINT, EX_POINT, 991},
    {"<->", EX_CIRCLE, EX_CIRCLE, 1471},
    {"<->", EX_POINT, EX_CIRCLE, 1476},
    {"?-", EX_POINT, EX_POINT, 990},
    {"<<", EX_POINT, EX_POINT, 132},
    {"<<", EX_BOX, EX_BOX, 188},
    {"<<", EX_POLYGON, EX_POLYGON, 341},
    {"<<", EX_CIRCLE, EX_CIRCLE, 1454},
    {"&<|", EX_BOX, EX_BOX, 2563},
    {"&<|", EX_POLYGON, EX_POLYGON, 2567},
    {"&<|", EX_CIRCLE, EX_CIRCLE, 2587},
    {"|&>", EX_BOX, EX_BOX, 2564},
    {"|&>", EX_POLYGON, EX_POLYGON, 2568},
    {"|&>", EX_CIRCLE, EX_CIRCLE, 2588},
    {"&>", EX_BOX, EX_BOX, 190},
    {"&>", EX_POLYGON, EX_POLYGON, 343},
    {"&>", EX_CIRCLE, EX_CIRCLE, 1456},
    {"&<", EX_BOX, EX_BOX, 189},
    {"&<", EX_POLYGON, EX_POLYGON, 342},
    {"&<", EX_CIRCLE, EX_CIRCLE, 1455},
    {"&&", EX_BOX, EX_BOX, 125},
    {"?#", EX_BOX, EX_BOX, 2140006},
    {"&&", EX_POLYGON, EX_POLYGON, 346},
    {"&&", EX_CIRCLE, EX_CIRCLE, 1459},
    {">>", EX_POINT, EX_POINT, 133},
    {">>", EX_BOX, EX_BOX, 191},
    {">>", EX_POLYGON, EX_POLYGON, 344},
    {">>", EX_CIRCLE, EX_CIRCLE, 1457},
    {"~=", EX_POINT, EX_POINT, 135},
    {"~=", EX_BOX, EX_BOX, 186},
    {"~=", EX_POLYGON, EX_POLYGON, 339},
    {"~=", EX_CIRCLE, EX_CIRCLE, 1452},
    {"?|", EX_POINT, EX_POINT, 989},
};
EX_AREA(ex_funcs_shape_relate, EX_WITH(ops));
