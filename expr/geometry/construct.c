/* Constructors, casts, measures and arithmetic of shapes. */
#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/geometry/edge.h"

#define CIRCLE_VERTICES 12 /* of the cast to polygon */

/* `result` is an expression of the arena a, and of the first argument's view s.
 */
#define FROM_SHAPE(name, result)                                               \
	BODY(name)                                                             \
	{                                                                      \
		struct ex_shape_view s = ex_shape_open(args[0]);               \
		struct arena *a = ctx->arena;                                  \
		*out = result;                                                 \
		UNUSED(a);                                                     \
		UNUSED(n);                                                     \
		return NULL;                                                   \
	}
#define MEASURE(name, number) FROM_SHAPE(name, val_double(EX_FLOAT8, number))

/* ---- measures ---- */

MEASURE(area, ex_shape_area(&s))
MEASURE(width, ex_minus(ex_shape_point(&s, 0).x, ex_shape_point(&s, 1).x))
MEASURE(height, ex_minus(ex_shape_point(&s, 0).y, ex_shape_point(&s, 1).y))
MEASURE(radius, s.radius)
MEASURE(diameter, ex_times(2, s.radius))
FROM_SHAPE(npoints, val_int(EX_INT4, s.n))
FROM_SHAPE(center, ex_point_val(a, ex_shape_center(&s)))
MEASURE(slope, ex_edge_slope((struct ex_edge){
		   ex_shape_point(&s, 0), ex_point_of(args[1])}))

/* ---- constructors and casts ---- */

BODY(make_point)
{
	UNUSED(n);
	*out = ex_point_val(
	    ctx->arena, (struct ex_point){args[0].u.d, args[1].u.d});
	return NULL;
}

static struct ex_rect
bounds_of(struct val v)
{
	struct ex_shape_view s = ex_shape_open(v);

	return ex_shape_bounds(&s);
}

/* The box of a circle is inscribed. Other shapes get their bounding box. */
static struct val
box_of(struct arena *a, struct ex_shape_view s)
{
	struct ex_rect r = ex_shape_bounds(&s);
	double half = ex_over(s.radius, M_SQRT2);

	if (s.type == EX_CIRCLE)
		r = (struct ex_rect){
		    {ex_minus(r.low.x, half), ex_minus(r.low.y, half)},
		    {ex_plus(r.high.x, half), ex_plus(r.high.y, half)}};
	return ex_rect_val(a, r);
}

static struct val
box_around(struct arena *a, struct ex_rect r, struct ex_rect s)
{
	r = ex_rect_extend(ex_rect_extend(r, s.low), s.high);
	return ex_box_val(a, r.high, r.low);
}

/* As in PostgreSQL, the corners may be out of order within the tolerance. */
static struct val
box_within(struct arena *a, struct ex_rect r, struct ex_rect s)
{
	struct buf b;

	if (!ex_rect_overlaps(r, s))
		return val_null(EX_BOX);
	buf_init(&b, a);
	ex_point_put(&b, (struct ex_point){fmin(r.high.x, s.high.x),
			     fmin(r.high.y, s.high.y)});
	ex_point_put(&b,
	    (struct ex_point){fmax(r.low.x, s.low.x), fmax(r.low.y, s.low.y)});
	return val_str(EX_BOX, buf_view(&b));
}

/* The radius is the mean distance of the vertices from their center. */
static struct val
circle_of(struct arena *a, const struct ex_shape_view *s)
{
	struct ex_point middle = ex_shape_center(s);
	uint32_t n = s->type == EX_BOX ? 1 : s->n;
	double sum = 0;

	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		sum = ex_plus(
		    sum, ex_point_distance(ex_shape_point(s, i), middle));
	}
	return ex_circle_val(a, middle, ex_over(sum, n));
}

static struct val
corners_of(struct arena *a, struct ex_rect r)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, 4);
	ex_point_put(&b, r.low);
	ex_point_put(&b, (struct ex_point){r.low.x, r.high.y});
	ex_point_put(&b, r.high);
	ex_point_put(&b, (struct ex_point){r.high.x, r.low.y});
	return val_str(EX_POLYGON, buf_view(&b));
}

FROM_SHAPE(to_box, box_of(a, s))
FROM_SHAPE(bound_box, box_around(a, ex_shape_bounds(&s), bounds_of(args[1])))
FROM_SHAPE(intersection, box_within(a, ex_shape_bounds(&s), bounds_of(args[1])))
FROM_SHAPE(make_circle, ex_circle_val(a, ex_shape_point(&s, 0), args[1].u.d))
FROM_SHAPE(to_circle, circle_of(a, &s))
/* As in PostgreSQL, it fails if the radius is out of range. */
FROM_SHAPE(polygon_center, ex_point_val(a, ex_point_of(circle_of(a, &s))))
FROM_SHAPE(box_polygon, corners_of(a, ex_shape_bounds(&s)))

BODY(closest)
{
	struct ex_point p = ex_point_of(args[0]);

	UNUSED(n);
	if (!isnan(ex_rect_distance(bounds_of(args[1]), p, &p)))
		*out = ex_point_val(ctx->arena, p);
	return NULL;
}

/* The vertices run clockwise from the leftmost point. */
BODY(circle_polygon)
{
	struct ex_shape_view s = ex_shape_open(args[n - 1]);
	struct ex_point middle = ex_shape_point(&s, 0);
	int32_t vertices = n == 2 ? (int32_t)args[0].u.i : CIRCLE_VERTICES;
	struct buf b;

	if (ex_is_near(s.radius, 0))
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot convert circle with radius zero to polygon");
	if (vertices < 2)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "must request at least 2 points");
	TRY(ex_room(ctx, (size_t)vertices * EX_POINT_BYTES));
	buf_init(&b, ctx->arena);
	buf_be32(&b, (uint32_t)vertices);
	for (int32_t i = 0; i < vertices; i++) {
		double angle = 2 * M_PI / vertices * i;

		guard_poll();
		ex_point_put(
		    &b, (struct ex_point){
			    ex_minus(middle.x, ex_times(s.radius, cos(angle))),
			    ex_plus(middle.y, ex_times(s.radius, sin(angle)))});
	}
	*out = val_str(EX_POLYGON, buf_view(&b));
	return NULL;
}

/* ---- arithmetic, with points as complex numbers ---- */

static struct ex_point
combine(struct ex_point p, char op, struct ex_point q)
{
	double norm;

	switch (op) {
	case '+':
		return (struct ex_point){ex_plus(p.x, q.x), ex_plus(p.y, q.y)};
	case '-':
		return (struct ex_point){
		    ex_minus(p.x, q.x), ex_minus(p.y, q.y)};
	case '*':
		return (struct ex_point){ex_cross(p.x, q.x, p.y, q.y),
		    ex_cross(p.x, q.y, -p.y, q.x)};
	default:
		norm = ex_cross(q.x, q.x, -q.y, q.y);
		return (struct ex_point){
		    ex_over(ex_cross(p.x, q.x, -p.y, q.y), norm),
		    ex_over(ex_cross(p.y, q.x, p.x, q.y), norm)};
	}
}

static struct val
transform(
    struct arena *a, const struct ex_shape_view *s, char op, struct val by)
{
	struct ex_point q = ex_point_of(by);
	struct ex_point first = combine(ex_shape_point(s, 0), op, q);
	bool shifts = op == '+' || op == '-';
	double scale;

	if (s->type == EX_POINT)
		return ex_point_val(a, first);
	if (s->type == EX_BOX) {
		struct ex_rect r = {
		    combine(ex_shape_point(s, 1), op, q), first};

		return shifts ? ex_rect_val(a, r)
			      : ex_box_val(a, r.high, r.low);
	}
	scale = shifts ? 1 : ex_point_distance(q, (struct ex_point){0, 0});
	return ex_circle_val(
	    a, first, (op == '/' ? ex_over : ex_times)(s->radius, scale));
}

FROM_SHAPE(add, transform(a, &s, '+', args[1]))
FROM_SHAPE(subtract, transform(a, &s, '-', args[1]))
FROM_SHAPE(multiply, transform(a, &s, '*', args[1]))
FROM_SHAPE(divide, transform(a, &s, '/', args[1]))

static const struct ex_func funcs[] = {
    FN(1146, "circle_add_pt", add, EX_CIRCLE, EX_CIRCLE, EX_POINT),
    FN(1422, "box_add", add, EX_BOX, EX_BOX, EX_POINT),
    FN(1441, "point_add", add, EX_POINT, EX_POINT, EX_POINT),
    FN(975, "area", area, EX_FLOAT8, EX_BOX),
    FN(1468, "area", area, EX_FLOAT8, EX_CIRCLE),
    FN(4067, "bound_box", bound_box, EX_BOX, EX_BOX, EX_BOX),
    FN(1421, "box", bound_box, EX_BOX, EX_POINT, EX_POINT),
    FN(1448, "polygon", box_polygon, EX_POLYGON, EX_BOX),
    FN(138, "box_center", center, EX_POINT, EX_BOX),
    FN(227, "poly_center", polygon_center, EX_POINT, EX_POLYGON),
    FN(1416, "point", center, EX_POINT, EX_CIRCLE),
    FN(1472, "circle_center", center, EX_POINT, EX_CIRCLE),
    FN(1534, "point", center, EX_POINT, EX_BOX),
    FN(1540, "point", polygon_center, EX_POINT, EX_POLYGON),
    FN(1542, "center", center, EX_POINT, EX_BOX),
    FN(1543, "center", center, EX_POINT, EX_CIRCLE),
    FN(1475, "polygon", circle_polygon, EX_POLYGON, EX_INT4, EX_CIRCLE),
    FN(1544, "polygon", circle_polygon, EX_POLYGON, EX_CIRCLE),
    FN(367, "close_pb", closest, EX_POINT, EX_POINT, EX_BOX),
    FN(1469, "diameter", diameter, EX_FLOAT8, EX_CIRCLE),
    FN(1149, "circle_div_pt", divide, EX_CIRCLE, EX_CIRCLE, EX_POINT),
    FN(1425, "box_div", divide, EX_BOX, EX_BOX, EX_POINT),
    FN(1444, "point_div", divide, EX_POINT, EX_POINT, EX_POINT),
    FN(977, "height", height, EX_FLOAT8, EX_BOX),
    FN(980, "box_intersect", intersection, EX_BOX, EX_BOX, EX_BOX),
    FN(1473, "circle", make_circle, EX_CIRCLE, EX_POINT, EX_FLOAT8),
    FN(1440, "point", make_point, EX_POINT, EX_FLOAT8, EX_FLOAT8),
    FN(1148, "circle_mul_pt", multiply, EX_CIRCLE, EX_CIRCLE, EX_POINT),
    FN(1424, "box_mul", multiply, EX_BOX, EX_BOX, EX_POINT),
    FN(1443, "point_mul", multiply, EX_POINT, EX_POINT, EX_POINT),
    FN(1445, "poly_npoints", npoints, EX_INT4, EX_POLYGON),
    FN(1556, "npoints", npoints, EX_INT4, EX_POLYGON),
    FN(1470, "radius", radius, EX_FLOAT8, EX_CIRCLE),
    FN(992, "slope", slope, EX_FLOAT8, EX_POINT, EX_POINT),
    FN(1147, "circle_sub_pt", subtract, EX_CIRCLE, EX_CIRCLE, EX_POINT),
    FN(1423, "box_sub", subtract, EX_BOX, EX_BOX, EX_POINT),
    FN(1442, "point_sub", subtract, EX_POINT, EX_POINT, EX_POINT),
    FN(1446, "box", to_box, EX_BOX, EX_POLYGON),
    FN(4091, "box", to_box, EX_BOX, EX_POINT),
    FN(1480, "box", to_box, EX_BOX, EX_CIRCLE),
    FN(1474, "circle", to_circle, EX_CIRCLE, EX_POLYGON),
    FN(1479, "circle", to_circle, EX_CIRCLE, EX_BOX),
    FN(976, "width", width, EX_FLOAT8, EX_BOX),
};
static const struct ex_op ops[] = {
    {"+", EX_CIRCLE, EX_POINT, 1146},
    {"+", EX_BOX, EX_POINT, 1422},
    {"+", EX_POINT, EX_POINT, 1441},
    {"@@", 0, EX_BOX, 138},
    {"@@", 0, EX_POLYGON, 227},
    {"@@", 0, EX_CIRCLE, 1472},
    {"##", EX_POINT, EX_BOX, 367},
    {"/", EX_CIRCLE, EX_POINT, 1149},
    {"/", EX_BOX, EX_POINT, 1425},
    {"/", EX_POINT, EX_POINT, 1444},
    {"#", EX_BOX, EX_BOX, 980},
    {"*", EX_CIRCLE, EX_POINT, 1148},
    {"*", EX_BOX, EX_POINT, 1424},
    {"*", EX_POINT, EX_POINT, 1443},
    {"#", 0, EX_POLYGON, 1445},
    {"-", EX_CIRCLE, EX_POINT, 1147},
    {"-", EX_BOX, EX_POINT, 1423},
    {"-", EX_POINT, EX_POINT, 1442},
};
static const struct ex_cast casts[] = {
    {EX_POINT, EX_BOX, EX_ASSIGNMENT, 4091},
    {EX_BOX, EX_POINT, EX_EXPLICIT, 1534},
    {EX_BOX, EX_POLYGON, EX_ASSIGNMENT, 1448},
    {EX_BOX, EX_CIRCLE, EX_EXPLICIT, 1479},
    {EX_POLYGON, EX_POINT, EX_EXPLICIT, 1540},
    {EX_POLYGON, EX_BOX, EX_EXPLICIT, 1446},
    {EX_POLYGON, EX_CIRCLE, EX_EXPLICIT, 1474},
    {EX_CIRCLE, EX_POINT, EX_EXPLICIT, 1416},
    {EX_CIRCLE, EX_BOX, EX_EXPLICIT, 1480},
    {EX_CIRCLE, EX_POLYGON, EX_EXPLICIT, 1544},
};
EX_AREA(ex_funcs_shape_construct, EX_WITH(ops), EX_WITH(casts));
