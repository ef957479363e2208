#include "expr/geometry/shape.h"

#include "base/float_bits.h"

#include <endian.h>

#include "base/guard.h"

/* An envelope allows for a relative error of 2 to this power. */
#define ROUNDING_EXPONENT (-40)

/* ---- reading ---- */

static double
number_at(const char *p)
{
	uint64_t bits;

	memcpy(&bits, p, sizeof bits);
	return double_of_bits(be64toh(bits));
}

struct ex_shape_view
ex_shape_open(struct val v)
{
	return (struct ex_shape_view){v.type,
	    (uint32_t)(v.u.s.len / EX_POINT_BYTES),
	    v.u.s.p + (v.type == EX_POLYGON ? sizeof(uint32_t) : 0),
	    v.type == EX_CIRCLE ? number_at(v.u.s.p + EX_POINT_BYTES) : 0};
}

struct ex_point
ex_shape_point(const struct ex_shape_view *s, uint32_t i)
{
	const char *p = s->points + (size_t)i * EX_POINT_BYTES;

	return (struct ex_point){number_at(p), number_at(p + sizeof(double))};
}

struct ex_point
ex_point_of(struct val v)
{
	struct ex_shape_view s = ex_shape_open(v);

	return ex_shape_point(&s, 0);
}

/* ---- points and rectangles ---- */

/* Avoids hypot(), whose last digit differs from PostgreSQL's. */
double
ex_point_distance(struct ex_point p, struct ex_point q)
{
	double x = fabs(ex_minus(p.x, q.x)), y = fabs(ex_minus(p.y, q.y)),
	       ratio;

	if (!isfinite(x) || !isfinite(y) || x == 0 || y == 0)
		return hypot(x, y);
	ratio = x > y ? y / x : x / y;
	return ex_times(x > y ? x : y, sqrt(1 + ratio * ratio));
}

static bool
is_identical(double x, double y)
{
	return x == y || (isnan(x) && isnan(y));
}

bool
ex_point_same(struct ex_point p, struct ex_point q)
{
	return (ex_is_near(p.x, q.x) && ex_is_near(p.y, q.y)) ||
	       (is_identical(p.x, q.x) && is_identical(p.y, q.y));
}

/* As fmax, but NaN is the greatest number. */
static double
greater(double x, double y)
{
	return isnan(x) || x >= y ? x : y;
}

struct ex_rect
ex_rect_extend(struct ex_rect r, struct ex_point p)
{
	return (struct ex_rect){{fmin(r.low.x, p.x), fmin(r.low.y, p.y)},
	    {greater(r.high.x, p.x), greater(r.high.y, p.y)}};
}

bool
ex_rect_overlaps(struct ex_rect r, struct ex_rect s)
{
	return r.low.x <= s.high.x + EX_TOLERANCE &&
	       s.low.x <= r.high.x + EX_TOLERANCE &&
	       r.low.y <= s.high.y + EX_TOLERANCE &&
	       s.low.y <= r.high.y + EX_TOLERANCE;
}

bool
ex_rect_covers(struct ex_rect r, struct ex_rect s, double slack)
{
	return r.low.x <= s.low.x + slack && s.high.x <= r.high.x + slack &&
	       r.low.y <= s.low.y + slack && s.high.y <= r.high.y + slack;
}

static struct ex_rect
grown(struct ex_rect r, double by)
{
	return (struct ex_rect){
	    {r.low.x - by, r.low.y - by}, {r.high.x + by, r.high.y + by}};
}

/* ---- measures ---- */

static struct ex_rect
bounds_of_points(const struct ex_shape_view *s)
{
	struct ex_point first = ex_shape_point(s, 0);
	struct ex_rect r = {first, first};

	for (uint32_t i = 1; i < s->n; i++) {
		guard_poll();
		r = ex_rect_extend(r, ex_shape_point(s, i));
	}
	return r;
}

struct ex_rect
ex_shape_bounds(const struct ex_shape_view *s)
{
	if (s->type == EX_BOX)
		return (struct ex_rect){
		    ex_shape_point(s, 1), ex_shape_point(s, 0)};
	return bounds_of_points(s);
}

struct ex_point
ex_shape_center(const struct ex_shape_view *s)
{
	struct ex_point sum = ex_shape_point(s, 0);

	for (uint32_t i = 1; i < s->n; i++) {
		struct ex_point p = ex_shape_point(s, i);

		sum.x = ex_plus(sum.x, p.x);
		sum.y = ex_plus(sum.y, p.y);
	}
	return (struct ex_point){ex_over(sum.x, s->n), ex_over(sum.y, s->n)};
}

double
ex_shape_area(const struct ex_shape_view *s)
{
	struct ex_rect r = ex_shape_bounds(s);

	return s->type == EX_CIRCLE
		   ? ex_times(ex_times(s->radius, s->radius), M_PI)
		   : ex_times(ex_minus(r.high.x, r.low.x),
			 ex_minus(r.high.y, r.low.y));
}

static bool
ex_shape_is_finite(const struct ex_shape_view *s)
{
	for (uint32_t i = 0; i < s->n; i++) {
		struct ex_point p = ex_shape_point(s, i);

		if (!isfinite(p.x) || !isfinite(p.y))
			return false;
	}
	return isfinite(s->radius);
}

/* circle() accepts a negative radius, and assigning to a corner can turn a box
 * inside out, so ex_shape_bounds would not do. */
struct ex_rect
ex_shape_envelope(struct val v)
{
	struct ex_shape_view s = ex_shape_open(v);
	struct ex_rect r;
	double size;

	if (!ex_shape_is_finite(&s))
		return grown((struct ex_rect){.low.x = 0}, HUGE_VAL);
	r = grown(bounds_of_points(&s), fabs(s.radius));
	if (s.type == EX_POINT || s.type == EX_BOX)
		return r;
	size = fmax(fmax(-r.low.x, r.high.x), fmax(-r.low.y, r.high.y));
	return grown(r, ldexp(size, ROUNDING_EXPONENT));
}

/* ---- results ---- */

void
ex_point_put(struct buf *b, struct ex_point p)
{
	ex_send(b, val_double(EX_FLOAT8, p.x));
	ex_send(b, val_double(EX_FLOAT8, p.y));
}

static struct buf
starting_with(struct arena *a, struct ex_point p)
{
	struct buf b;

	buf_init(&b, a);
	ex_point_put(&b, p);
	return b;
}

struct val
ex_point_val(struct arena *a, struct ex_point p)
{
	struct buf b = starting_with(a, p);

	return val_str(EX_POINT, buf_view(&b));
}

struct val
ex_box_val(struct arena *a, struct ex_point p, struct ex_point q)
{
	return ex_rect_val(a, ex_rect_extend((struct ex_rect){p, p}, q));
}

struct val
ex_rect_val(struct arena *a, struct ex_rect r)
{
	struct buf b = starting_with(a, r.high);

	ex_point_put(&b, r.low);
	return val_str(EX_BOX, buf_view(&b));
}

struct val
ex_circle_val(struct arena *a, struct ex_point center, double r)
{
	struct buf b = starting_with(a, center);

	ex_send(&b, val_double(EX_FLOAT8, r));
	return val_str(EX_CIRCLE, buf_view(&b));
}
