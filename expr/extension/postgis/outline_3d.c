/* The least distance in space. It is that of two segments, or that of a vertex
 * from a polygon's face, or 0 where a segment pierces a face. A planar distance
 * is never greater, so the planar tree of boxes bounds the search. */
#include <float.h>

#include "expr/extension/postgis/outline.h"
#include "expr/extension/postgis/planar.h"

static struct geo_point
minus(struct geo_point p, struct geo_point q)
{
	return (struct geo_point){p.x - q.x, p.y - q.y, p.z - q.z, 0};
}

static double
dot(struct geo_point u, struct geo_point v)
{
	return u.x * v.x + u.y * v.y + u.z * v.z;
}

static double
gap(struct geo_point p, struct geo_point q)
{
	return sqrt(dot(minus(p, q), minus(p, q)));
}

static double
gap_to_segment(struct geo_point r, struct geo_point p, struct geo_point q)
{
	double along = dot(minus(r, p), minus(q, p));
	double whole = dot(minus(q, p), minus(q, p));

	return gap(r, along <= 0       ? p
		      : along >= whole ? q
				       : ex_geo_between(p, q, along / whole));
}

/* The plane of a polygon. The polygon is flattened along the axis to which the
 * normal is closest. */
struct face {
	struct geo_point origin, normal;
	char axis;
	const struct geo_prepared *flat;
};

struct search {
	struct geo_bvh_search pairs;
	const struct geo_outline *x, *y;
	struct arena *arena;
	const struct geo *polygon; /* while the faces of x are tried */
	struct face face;
};

static void
consider(struct search *s, double distance)
{
	if (distance < s->pairs.bound)
		s->pairs.bound = distance;
	s->pairs.done = s->pairs.bound == 0;
}

static void
consider_segments(struct search *s, struct geo_point p0, struct geo_point p1,
    struct geo_point q0, struct geo_point q1)
{
	struct geo_point u = minus(p1, p0), v = minus(q1, q0),
			 w = minus(p0, q0);
	double uu = dot(u, u), uv = dot(u, v), vv = dot(v, v);
	double skew = uu * vv - uv * uv;
	double on_p = (uv * dot(v, w) - vv * dot(u, w)) / skew;
	double on_q = (uu * dot(v, w) - uv * dot(u, w)) / skew;

	if (on_p > 0 && on_p < 1 && on_q > 0 && on_q < 1)
		consider(s, gap(ex_geo_between(p0, p1, on_p),
				ex_geo_between(q0, q1, on_q)));
	consider(s, gap_to_segment(p0, q0, q1));
	consider(s, gap_to_segment(p1, q0, q1));
	consider(s, gap_to_segment(q0, p0, p1));
	consider(s, gap_to_segment(q1, p0, p1));
}

static void
visit_segments(struct geo_bvh_search *pairs, uint32_t x, uint32_t y)
{
	struct search *s = (struct search *)(void *)pairs;
	const struct geo_run *p = &s->x->runs[x], *q = &s->y->runs[y];

	for (uint32_t i = 0; i < ex_geo_run_segments(p); i++)
		for (uint32_t j = 0; j < ex_geo_run_segments(q); j++)
			consider_segments(s, p->points[i], ex_geo_run_end(p, i),
			    q->points[j], ex_geo_run_end(q, j));
}

static struct geo_point
flatten(const struct face *f, struct geo_point p)
{
	return (struct geo_point){
	    f->axis == 'x' ? p.z : p.x, f->axis == 'y' ? p.z : p.y, 0, 0};
}

static void
flatten_leaf(struct geo *leaf, void *face)
{
	for (uint32_t i = 0; i < leaf->n; i++)
		leaf->points[i] = flatten(face, leaf->points[i]);
}

/* Newell's method. A ring without area gets a normal of NaN, and so no face. */
static void
make_face(struct arena *a, const struct geo *polygon, struct face *f)
{
	const struct geo *ring = polygon->parts[0];
	struct geo *flat = ex_geo_copy(a, polygon);
	struct geo_point sum = {0}, n = {0};
	double size;

	for (uint32_t i = 1; i < ring->n; i++) {
		struct geo_point p =
		    minus(ring->points[i - 1], ring->points[0]);
		struct geo_point q = minus(ring->points[i], ring->points[0]);

		n.x += p.y * q.z - p.z * q.y;
		n.y += p.z * q.x - p.x * q.z;
		n.z += p.x * q.y - p.y * q.x;
		sum = minus(sum, p);
	}
	size = sqrt(dot(n, n));
	f->normal = (struct geo_point){n.x / size, n.y / size, n.z / size, 0};
	f->origin = minus(ring->points[0],
	    ex_geo_between((struct geo_point){0}, sum, 1.0 / (ring->n - 1)));
	f->axis = fabs(n.z) >= fmax(fabs(n.x), fabs(n.y)) ? 'z'
		  : fabs(n.y) >= fabs(n.x)                ? 'y'
							  : 'x';
	ex_geo_each_leaf(flat, flatten_leaf, f);
	f->flat = ex_geo_prepare(a, flat);
}

static bool
is_on_face(const struct face *f, struct geo_point p)
{
	return ex_geo_locate_prepared(f->flat, flatten(f, p)) != GEO_OUTSIDE;
}

/* A point of the plane gets 0, although the plane's numbers are rounded. */
static double
height_above(const struct face *f, struct geo_point p)
{
	struct geo_point o = f->origin, n = f->normal;
	double height = dot(minus(p, o), n);
	double scale =
	    fabs(n.x * o.x) + fabs(n.y * o.y) + fabs(n.z * o.z) + gap(p, o);

	return fabs(height) <= 8 * DBL_EPSILON * scale ? 0 : height;
}

static void
visit_face(struct geo_bvh_search *pairs, uint32_t unused, uint32_t y)
{
	struct search *s = (struct search *)(void *)pairs;
	const struct geo_run *run = &s->y->runs[y];
	const struct face *f = &s->face;
	double before = 0;

	UNUSED(unused);
	if (!f->flat)
		make_face(s->arena, s->polygon, &s->face);
	for (uint32_t i = 0; i < run->n; i++) {
		struct geo_point p = run->points[i];
		double height = height_above(f, p);

		if (fabs(height) < pairs->bound &&
		    is_on_face(f, minus(p, ex_geo_between((struct geo_point){0},
					       f->normal, height))))
			consider(s, fabs(height));
		if (before * height < 0 &&
		    is_on_face(f, ex_geo_between(run->points[i - 1], p,
				      before / (before - height))))
			consider(s, 0);
		before = height;
	}
}

static void
try_faces(
    struct search *s, const struct geo_outline *x, const struct geo_outline *y)
{
	s->y = y;
	s->pairs.visit = visit_face;
	for (uint32_t i = 0; i < x->n_parts; i++) {
		struct geo_bvh leaf = {.second = 0};

		s->polygon = x->parts[i];
		s->face.flat = NULL;
		if (s->polygon->kind == GEO_POLYGON &&
		    ex_geo_bounds(s->polygon, &leaf.box))
			ex_geo_bvh_search(&s->pairs, &leaf, y->tree);
	}
}

double
ex_geo_least_distance_3d(
    struct arena *a, struct geo_outline *x, struct geo_outline *y)
{
	struct search s = {
	    {.bound = INFINITY, .visit = visit_segments}, x, y, .arena = a};

	ex_geo_bvh_search(&s.pairs, x->tree, y->tree);
	try_faces(&s, x, y);
	try_faces(&s, y, x);
	return isinf(s.pairs.bound) ? (double)NAN : s.pairs.bound;
}
