#include "expr/inverted/window.h"

#include "base/float_bits.h"

#include <math.h>

#include "base/err.h"

#define ZERO (UINT64_C(1) << 63)
/* Coordinates are fixed-point numbers up to LINEAR_MAX, so that the cells of
 * the curve are squares. Beyond that they count the doubles. */
#define LINEAR_SCALE 0x1p24
#define LINEAR_MAX   0x1p38

uint64_t
ex_window_coordinate(double d)
{
	double size = fabs(d);
	uint64_t n = size < LINEAR_MAX ? (uint64_t)(size * LINEAR_SCALE)
				       : ZERO / 2 + double_bits(size) -
					     double_bits(LINEAR_MAX);

	return d < 0 ? ZERO - n : ZERO + n;
}

struct ex_window
ex_window_of(struct ex_rect r)
{
	return (struct ex_window){{{ex_window_coordinate(r.low.x),
				       ex_window_coordinate(r.high.x)},
	    {ex_window_coordinate(r.low.y), ex_window_coordinate(r.high.y)}}};
}

/* Coordinates beyond those of the infinities stand for these. */
static double
number_at(uint64_t coordinate)
{
	uint64_t n = coordinate < ZERO ? ZERO - coordinate : coordinate - ZERO;
	uint64_t bits = n - ZERO / 2 + double_bits(LINEAR_MAX);
	double size = HUGE_VAL;

	if (n < ZERO / 2)
		size = (double)(int64_t)n / LINEAR_SCALE;
	else if (bits < double_bits(HUGE_VAL))
		size = double_of_bits(bits);
	return coordinate < ZERO ? -size : size;
}

struct ex_rect
ex_window_bounds(const struct ex_window *w)
{
	const double step = 1 / LINEAR_SCALE;

	return (struct ex_rect){{number_at(w->axes[0].min) - step,
				    number_at(w->axes[1].min) - step},
	    {number_at(w->axes[0].max) + step,
		number_at(w->axes[1].max) + step}};
}

/* ---- terms ---- */

/* masks[i] alternates between 2 to the power of i ones and as many zeros. */
static const uint64_t masks[] = {0x5555555555555555, 0x3333333333333333,
    0x0f0f0f0f0f0f0f0f, 0x00ff00ff00ff00ff, 0x0000ffff0000ffff,
    0x00000000ffffffff};

/* Moves the lower 32 bits to the even positions. */
static uint64_t
spread(uint64_t n)
{
	n &= masks[5];
	for (int i = 4; i >= 0; i--)
		n = (n | n << (1 << i)) & masks[i];
	return n;
}

static uint64_t
gather(uint64_t n)
{
	n &= masks[0];
	for (int i = 0; i < 5; i++)
		n = (n | n >> (1 << i)) & masks[i + 1];
	return n;
}

void
ex_window_put_corner(struct buf *b, unsigned scale, const struct ex_window *r)
{
	uint64_t x = r->axes[0].min, y = r->axes[1].min;

	buf_u8(b, (uint8_t)scale);
	buf_be64(b, spread(x >> 32) << 1 | spread(y >> 32));
	buf_be64(b, spread(x) << 1 | spread(y));
}

void
ex_window_put_term(struct buf *b, const struct ex_window *rectangle)
{
	unsigned x = ex_box_point_of(rectangle->axes[0]).scale;
	unsigned y = ex_box_point_of(rectangle->axes[1]).scale;

	ex_window_put_corner(b, x > y ? x : y, rectangle);
	for (int d = 0; (x || y) && d < 2; d++)
		buf_be64(b, rectangle->axes[d].max);
}

unsigned
ex_window_get_term(struct str term, struct ex_window *r)
{
	struct cur in = cur_of(term);
	unsigned scale = cur_u8(&in);
	uint64_t high = cur_be64(&in), low = cur_be64(&in);

	for (int d = 0; d < 2; d++) {
		r->axes[d].min = gather(high >> !d) << 32 | gather(low >> !d);
		r->axes[d].max = scale ? cur_be64(&in) : r->axes[d].min;
	}
	return scale;
}

/* ---- windows ---- */

struct str
ex_window_encode(struct arena *a, const struct ex_window *w)
{
	struct buf b;

	buf_init(&b, a);
	for (int d = 0; d < 2; d++) {
		buf_be64(&b, w->axes[d].min);
		buf_be64(&b, w->axes[d].max);
	}
	return buf_view(&b);
}

struct ex_window
ex_window_decode(struct str bytes)
{
	struct cur in = cur_of(bytes);
	struct ex_window w;

	for (int d = 0; d < 2; d++) {
		w.axes[d].min = cur_be64(&in);
		w.axes[d].max = cur_be64(&in);
	}
	ASSERT(cur_done(&in));
	return w;
}

bool
ex_window_has(const struct ex_window *w, struct str term)
{
	struct ex_window r;

	(void)ex_window_get_term(term, &r);
	for (int d = 0; d < 2; d++)
		if (r.axes[d].min > w->axes[d].max ||
		    r.axes[d].max < w->axes[d].min)
			return false;
	return true;
}

/* Returns where the corners of a class's rectangles lie if they intersect w. */
static struct ex_window
corners_in(struct ex_window w, unsigned scale)
{
	uint64_t size = ex_box_longest(scale);

	for (int d = 0; d < 2; d++)
		w.axes[d].min -= w.axes[d].min < size ? w.axes[d].min : size;
	return w;
}

/* Finds the first point of w on the curve from the corner of `at` on, as the
 * corner of *out (the BIGMIN algorithm). It halves w towards that corner, and
 * remembers the last half that follows it. */
static bool
first_from(
    struct ex_window w, const struct ex_window *at, struct ex_window *out)
{
	bool found = false;

	for (unsigned i = 0; i < 2 * 64; i++) {
		struct ex_extent *e = &w.axes[i % 2];
		uint64_t bit = ZERO >> i / 2, own = at->axes[i % 2].min & bit;
		uint64_t middle = e->max & ~(bit - 1);

		if (own > (e->max & bit))
			return found;
		if (own < (e->min & bit))
			break;
		if (!((e->min ^ e->max) & bit))
			continue;
		if (own) {
			e->min = middle;
			continue;
		}
		*out = w;
		out->axes[i % 2].min = middle;
		found = true;
		e->max = middle - 1;
	}
	*out = w;
	return true;
}

bool
ex_window_next(const struct ex_window *w, struct str term, struct buf *to)
{
	struct ex_window at, next;

	for (unsigned scale = ex_window_get_term(term, &at);
	     scale <= EX_BOX_CLASS_MAX; scale++) {
		if (first_from(corners_in(*w, scale), &at, &next)) {
			ex_window_put_corner(to, scale, &next);
			return true;
		}
		at.axes[0].min = at.axes[1].min = 0;
	}
	return false;
}
