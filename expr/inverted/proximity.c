#include "expr/inverted/proximity.h"

#include "base/float_bits.h"
#include "cluster/catalog.h"
#include "expr/extension/extension.h"
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/sphere.h"
#include "expr/extension/postgis/value.h"
#include "expr/extension/postgis/windows.h"
#include "expr/inverted/region.h"

#define FORMAT       1u
#define ORIGIN_BYTES 32u
/* Far more than the relative errors of a distance, and of float4. */
#define ROUNDING       1e-12
#define FLOAT_ROUNDING 0x1p-21
/* The same for an angle, which is ill-conditioned near the antipode. */
#define ANGLE_ROUNDING  1e-7
#define ANGLE_TOLERANCE 1e-9

/* ---- origins ---- */

double
ex_horizon(struct ex_metric m)
{
	return m.kind == EX_BETWEEN_FLOAT_BOXES ? 1e37 : 1e100;
}

static struct ex_rect
rect_of(const struct geo_box *b)
{
	return (struct ex_rect){{b->xmin, b->ymin}, {b->xmax, b->ymax}};
}

static bool
is_moderate(struct ex_metric m, const struct ex_rect *r)
{
	return fabs(r->low.x) + fabs(r->low.y) + fabs(r->high.x) +
		   fabs(r->high.y) <
	       ex_horizon(m);
}

bool
ex_origin_of(const struct ex_func *measure, struct val v,
    struct ex_metric *metric, struct ex_rect *origin)
{
	struct geo_ellipsoid e;
	struct geo_head h;

	*metric = (struct ex_metric){measure->id == GEO_FN_DISTANCE_BOX
					 ? EX_BETWEEN_FLOAT_BOXES
					 : EX_IN_PLANE,
	    0};
	if (ex_is_shape(v.type)) {
		*origin = ex_shape_envelope(v);
		return is_moderate(*metric, origin);
	}
	h = ex_geo_head(v);
	*origin = rect_of(&h.box);
	if (v.type == EX_GEOGRAPHY) {
		if (!ex_geo_known_ellipsoid(h.srid, &e))
			return false;
		*metric = (struct ex_metric){
		    EX_ON_SPHERE, ex_geo_mean_sphere(e).major};
	}
	return h.has_box && !h.is_empty && is_moderate(*metric, origin);
}

uint32_t
ex_indexed_bounds(struct val v, struct ex_rect out[2])
{
	struct geo_boxes all = {.n = 1};

	if (!ex_is_shape(v.type))
		all = ex_geo_rectangles(v);
	for (uint32_t i = 0; i < all.n; i++) {
		struct ex_window w =
		    ex_window_of(ex_is_shape(v.type) ? ex_shape_envelope(v)
						     : rect_of(&all.items[i]));

		out[i] = ex_window_bounds(&w);
	}
	return all.n;
}

/* ---- gaps ---- */

/* Unlike fmax, this is inlined. It returns y if x is NaN. */
static inline double
larger(double x, double y)
{
	return x > y ? x : y;
}

static inline double
apart(double low, double high, double other_low, double other_high)
{
	return larger(larger(other_low - high, low - other_high), 0);
}

static double
gap_in_plane(const struct ex_rect *o, const struct ex_rect *r, double rounding)
{
	double x = apart(o->low.x, o->high.x, r->low.x, r->high.x);
	double y = apart(o->low.y, o->high.y, r->low.y, r->high.y);
	double d = sqrt(x * x + y * y);
	double size = fabs(o->low.x) + fabs(o->high.x) + fabs(o->low.y) +
		      fabs(o->high.y) + d + (r->high.x - r->low.x) +
		      (r->high.y - r->low.y);

	return isinf(d) ? d : larger(d - size * rounding - 2 * EX_TOLERANCE, 0);
}

static double
haversine(double degrees)
{
	double s = sin(degrees * GEO_DEGREE / 2);

	return s * s;
}

static double
least_cosine(const struct ex_rect *r)
{
	double latitude = larger(-r->low.y, r->high.y);

	return latitude < 90 ? cos(latitude * GEO_DEGREE) : 0;
}

/* Each factor of the haversine formula takes its least value. */
static double
angle_between(const struct ex_rect *o, const struct ex_rect *r, double enough)
{
	double east = o->high.x + (o->low.x > o->high.x ? 360 : 0), x = 180;
	double y = apart(o->low.y, o->high.y, r->low.y, r->high.y), h;

	if (y * GEO_DEGREE > enough || y > 180)
		return y * GEO_DEGREE;
	for (int turn = -360; turn <= 360; turn += 360)
		x = -larger(-x,
		    -apart(o->low.x + turn, east + turn, r->low.x, r->high.x));
	h = haversine(y) + least_cosine(o) * least_cosine(r) * haversine(x);
	return h < 1 ? 2 * asin(sqrt(h)) : M_PI;
}

double
ex_gap(struct ex_metric m, const struct ex_rect *origin,
    const struct ex_rect *r, double enough)
{
	double angle;

	if (m.kind != EX_ON_SPHERE)
		return gap_in_plane(origin, r,
		    m.kind == EX_IN_PLANE ? ROUNDING : FLOAT_ROUNDING);
	angle = angle_between(origin, r,
	    (enough / m.radius + 2 * ANGLE_TOLERANCE) *
		(1 + 2 * ANGLE_ROUNDING));
	return larger(
	    m.radius * (angle * (1 - ANGLE_ROUNDING) - ANGLE_TOLERANCE), 0);
}

/* ---- the term ---- */

bool
ex_proximity_confine(struct ex_proximity *p, const struct ex_term_query *q)
{
	uint32_t before = p->n_windows;

	if (q->op == EX_TERM_WINDOW) {
		if (q->column != p->column ||
		    before == EX_PROXIMITY_WINDOWS_MAX)
			return false;
		p->windows[p->n_windows++] = ex_region_of(q).u.window;
		return true;
	}
	for (uint32_t i = 0; q->op == EX_TERM_AND && i < q->n_args; i++)
		if (ex_proximity_confine(p, &q->args[i]))
			return true;
	for (uint32_t i = 0; q->op == EX_TERM_OR && i < q->n_args; i++)
		if (!ex_proximity_confine(p, &q->args[i])) {
			p->n_windows = before;
			return false;
		}
	return q->op == EX_TERM_OR;
}

struct ex_term_query
ex_proximity_query(struct arena *a, const struct ex_proximity *p)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_u8(&b, (uint8_t)p->metric.kind);
	buf_be64(&b, double_bits(p->metric.radius));
	buf_u8(&b, (uint8_t)p->column);
	buf_be16(&b, (uint16_t)p->rank);
	buf_u8(&b, (uint8_t)p->n_windows);
	for (uint32_t i = 0; i < p->n_windows; i++)
		buf_str(&b, ex_window_encode(a, &p->windows[i]));
	for (uint32_t i = 0; i < p->n_origins; i++) {
		buf_be64(&b, double_bits(p->origins[i].low.x));
		buf_be64(&b, double_bits(p->origins[i].low.y));
		buf_be64(&b, double_bits(p->origins[i].high.x));
		buf_be64(&b, double_bits(p->origins[i].high.y));
	}
	return (struct ex_term_query){EX_TERM_NEAREST, .term = buf_view(&b)};
}

const struct ex_proximity *
ex_proximity_decode(struct arena *a, struct str term)
{
	struct ex_proximity *p = NEW(a, struct ex_proximity);
	struct cur in = cur_of(term);
	unsigned format = cur_u8(&in), kind = cur_u8(&in);
	struct str windows;

	p->metric.radius = double_of_bits(cur_be64(&in));
	p->column = cur_u8(&in);
	p->rank = cur_be16(&in);
	p->n_windows = cur_u8(&in);
	windows = cur_bytes(&in, p->n_windows * EX_WINDOW_BYTES);
	if (!cur_ok(&in) || format != FORMAT || kind > EX_ON_SPHERE ||
	    (kind == EX_ON_SPHERE) != (p->metric.radius > 0) ||
	    !isfinite(p->metric.radius) || p->column >= CL_INDEX_COLUMNS_MAX ||
	    p->n_windows > EX_PROXIMITY_WINDOWS_MAX || !in.left ||
	    in.left % ORIGIN_BYTES ||
	    in.left / ORIGIN_BYTES > (p->rank ? EX_PROXIMITY_ORIGINS_MAX : 1))
		return NULL;
	p->metric.kind = (enum ex_metric_kind)kind;
	for (uint32_t i = 0; i < p->n_windows; i++)
		p->windows[i] = ex_window_decode(
		    str_of(windows.p + i * EX_WINDOW_BYTES, EX_WINDOW_BYTES));
	p->origins = NEW_N(a, struct ex_rect, in.left / ORIGIN_BYTES);
	while (in.left) {
		struct ex_rect *r = &p->origins[p->n_origins++];

		r->low.x = double_of_bits(cur_be64(&in));
		r->low.y = double_of_bits(cur_be64(&in));
		r->high.x = double_of_bits(cur_be64(&in));
		r->high.y = double_of_bits(cur_be64(&in));
		if (!is_moderate(p->metric, r))
			return NULL;
	}
	return p;
}
