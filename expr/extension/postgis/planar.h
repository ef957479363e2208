/* What the files of planar functions share. */
#ifndef EXPR_EXTENSION_POSTGIS_PLANAR_H
#define EXPR_EXTENSION_POSTGIS_PLANAR_H

#include <math.h>

#include "expr/extension/postgis/postgis.h"

#define GEOMETRY       EX_GEOMETRY
#define GEOMETRY_ARRAY (EX_GEOMETRY + 1)
#define FLOAT8         EX_FLOAT8

/* No value has room for more points. */
enum { GEO_POINTS_MAX = EX_VALUE_MAX / (2 * sizeof(double)) };

#define GEO_INVALID(a, ...) ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

/* The start of the table line of a strict function, which may go on with
 * FN_NAMES and FN_DEFAULTS. */
#define GEO_FN(properties_, id, name, body, ret, ...)                          \
	FN_HEAD(id, "postgis." name, ret, __VA_ARGS__),                        \
	    .fn = body, .strict = true, .properties = properties_

/* Defines body_of_text, which reads its first `count` arguments as geometries.
 * With such a form, a call on literals does not have to choose between geometry
 * and geography. */
#define GEO_TEXT_FORM(body, count)                                             \
	BODY(body##_of_text)                                                   \
	{                                                                      \
		struct val read[3];                                            \
		for (uint32_t i = 0; i < n; i++) {                             \
			read[i] = args[i];                                     \
			if (i < (count))                                       \
				TRY(ex_in(ctx->arena, ctx->env, GEOMETRY, -1,  \
				    args[i].u.s, &read[i]));                   \
		}                                                              \
		return body(ctx, read, n, out);                                \
	}

/* Decodes v, and fails as ex_geo_need_linear does. */
static inline struct err *
ex_geo_decode_linear(
    struct arena *a, struct val v, const char *function, struct geo **out)
{
	*out = ex_geo_decode(a, v);
	return ex_geo_need_linear(a, *out, function);
}

/* Decodes v; fails with 22023 if it is of another kind. */
static inline struct err *
ex_geo_decode_kind(struct arena *a, struct val v, enum geo_kind kind,
    const char *function, struct geo **out)
{
	*out = ex_geo_decode(a, v);
	if ((*out)->kind == kind)
		return NULL;
	return GEO_INVALID(a, "%s needs a %s, not a %s", function,
	    ex_geo_kind_name(kind), ex_geo_kind_name((*out)->kind));
}

/* Reads a point; fails with 22023 if v is anything else or empty. */
static inline struct err *
ex_geo_decode_point(
    struct arena *a, struct val v, const char *function, struct geo_point *out)
{
	struct geo *g;

	TRY(ex_geo_decode_kind(a, v, GEO_POINT, function, &g));
	if (g->n == 0)
		return GEO_INVALID(
		    a, "%s needs a point that is not empty", function);
	*out = g->points[0];
	return NULL;
}

static inline struct err *
ex_geo_too_many_points(struct arena *a, const char *function)
{
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "the result of %s would have more than %d points", function,
	    GEO_POINTS_MAX);
}

/* Whether the parts are more than the rings of a polygon or a triangle. */
static inline bool
ex_geo_has_members(enum geo_kind k)
{
	return !ex_geo_is_leaf(k) && k != GEO_POLYGON && k != GEO_TRIANGLE;
}

static inline bool
ex_geo_same_point(struct geo_point p, struct geo_point q)
{
	return p.x == q.x && p.y == q.y && p.z == q.z && p.m == q.m;
}

/* Appends p unless the line ends with it. */
static inline void
ex_geo_add_distinct(struct arena *a, struct geo *line, struct geo_point p)
{
	if (!line->n || !ex_geo_same_point(line->points[line->n - 1], p))
		ex_geo_add_point(a, line, p);
}

static inline double
ex_geo_squared_gap(struct geo_point p, struct geo_point q)
{
	return (q.x - p.x) * (q.x - p.x) + (q.y - p.y) * (q.y - p.y);
}

static inline double
ex_geo_gap(struct geo_point p, struct geo_point q)
{
	return sqrt(ex_geo_squared_gap(p, q));
}

/* Twice the area of the triangle; positive if r is left of the ray pq. */
static inline double
ex_geo_cross(struct geo_point p, struct geo_point q, struct geo_point r)
{
	return (q.x - p.x) * (r.y - p.y) - (q.y - p.y) * (r.x - p.x);
}

/* The point at the fraction t of the way from p to q. */
static inline struct geo_point
ex_geo_between(struct geo_point p, struct geo_point q, double t)
{
	return (struct geo_point){p.x + t * (q.x - p.x), p.y + t * (q.y - p.y),
	    p.z + t * (q.z - p.z), p.m + t * (q.m - p.m)};
}

/* The point of the segment from p to q that is nearest to r in the plane. */
static inline struct geo_point
ex_geo_nearest_on(struct geo_point p, struct geo_point q, struct geo_point r)
{
	double along = (r.x - p.x) * (q.x - p.x) + (r.y - p.y) * (q.y - p.y);
	double whole = ex_geo_squared_gap(p, q);

	if (along <= 0)
		return p;
	if (along >= whole)
		return q;
	/* Rounding must not move a point that lies on the segment. */
	return ex_geo_cross(p, q, r) == 0 ? r
					  : ex_geo_between(p, q, along / whole);
}

/* A total order of doubles, with NaN last. */
static inline int
ex_geo_order_of(double x, double y)
{
	return isnan(x) || isnan(y) ? !!isnan(x) - !!isnan(y)
				    : (x > y) - (x < y);
}

/* Orders two struct geo_point by x, y, z and m, for guard_sort (inspect.c). */
int ex_geo_compare_points(const void *x, const void *y);
/* Positive if the ring runs counterclockwise (measure.c). */
double ex_geo_ring_area(const struct geo *ring);
/* The planar length of a line string (measure.c). */
double ex_geo_line_length(const struct geo *line);
/* Reverses the points of a leaf (edit.c). */
void ex_geo_reverse_points(struct geo *leaf);
/* ST_Collect and ST_MakeLine of values that are not NULL. Each leaves *out
 * alone if there is no result (construct.c). */
struct err *ex_geo_collect(
    struct arena *a, const struct val *values, uint32_t n, struct val *out);
struct err *ex_geo_make_line(
    struct arena *a, const struct val *values, uint32_t n, struct val *out);

#endif
