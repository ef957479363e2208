/* Geometry on the unit sphere. A place is a unit vector, and an edge is the
 * shorter arc between two places. Distances are angles, or chords where only
 * their order matters. */
#ifndef EXPR_EXTENSION_POSTGIS_SPHERE_H
#define EXPR_EXTENSION_POSTGIS_SPHERE_H

#include <math.h>

#include "expr/extension/postgis/geom.h"

#define GEO_DEGREE (M_PI / 180)
/* Places that are closer count as one. On the earth it is 0.06 micrometres. */
#define GEO_SPHERE_TOLERANCE 1e-14

struct geo_vector {
	double x, y, z;
};

static inline double
ex_geo_dot(struct geo_vector p, struct geo_vector q)
{
	return p.x * q.x + p.y * q.y + p.z * q.z;
}

/* The cross product. */
static inline struct geo_vector
ex_geo_outer(struct geo_vector p, struct geo_vector q)
{
	return (struct geo_vector){p.y * q.z - p.z * q.y, p.z * q.x - p.x * q.z,
	    p.x * q.y - p.y * q.x};
}

/* p + factor * q */
static inline struct geo_vector
ex_geo_add_scaled(struct geo_vector p, double factor, struct geo_vector q)
{
	return (struct geo_vector){
	    p.x + factor * q.x, p.y + factor * q.y, p.z + factor * q.z};
}

static inline struct geo_vector
ex_geo_minus(struct geo_vector p, struct geo_vector q)
{
	return (struct geo_vector){p.x - q.x, p.y - q.y, p.z - q.z};
}

static inline double
ex_geo_norm(struct geo_vector p)
{
	return sqrt(ex_geo_dot(p, p));
}

static inline double
ex_geo_chord(struct geo_vector p, struct geo_vector q)
{
	return ex_geo_norm(ex_geo_minus(p, q));
}

/* The zero vector stays as it is. */
struct geo_vector ex_geo_unit(struct geo_vector p);
struct geo_vector ex_geo_vector_of(struct geo_point p);
struct geo_point ex_geo_place_of(struct geo_vector v);
double ex_geo_angle(struct geo_vector p, struct geo_vector q);
/* The unit normal on the left of an edge; zero if its ends are equal. */
struct geo_vector ex_geo_edge_normal(struct geo_vector p, struct geo_vector q);
/* The place at an angle from p, on the way to q. */
struct geo_vector ex_geo_toward(
    struct geo_vector p, struct geo_vector q, double angle);
/* The place of the edge from p to q that is nearest to `to`. */
struct geo_vector ex_geo_nearest_on_edge(
    struct geo_vector p, struct geo_vector q, struct geo_vector to);
/* The area of a triangle, which is positive if it runs counterclockwise. */
double ex_geo_excess(
    struct geo_vector p, struct geo_vector q, struct geo_vector r);

/* A linear geometry, prepared for searches: a tree of balls around its edges.
 */
struct geo_globe;
/* Returns NULL if g is empty. The result points into g. */
const struct geo_globe *ex_geo_globe(struct arena *a, const struct geo *g);

/* Whether a polygon of g encloses the place. For a place on a ring, either
 * answer is possible. */
bool ex_geo_globe_encloses(const struct geo_globe *g, struct geo_vector place);

struct geo_nearest {
	double chord; /* NaN if a coordinate is */
	struct geo_point places[2];
};
/* The nearest places of two geometries. The search may end at any two places
 * whose chord is at most `enough`. */
struct geo_nearest ex_geo_globe_nearest(
    const struct geo_globe *x, const struct geo_globe *y, double enough);

bool ex_geo_globes_meet(const struct geo_globe *x, const struct geo_globe *y);
/* Whether no place of y lies outside x. */
bool ex_geo_globe_covers(
    struct arena *a, const struct geo_globe *x, const struct geo_globe *y);

#endif
