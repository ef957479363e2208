/* A geometry in memory: a tree whose leaves hold the points.
 *
 * Points, line strings and circular strings are leaves. Every other kind has
 * parts; the parts of a polygon or a triangle are line strings, its rings. A
 * node is empty if n is 0. Trees live in arenas and may share nodes, so a
 * function changes only a tree that it has decoded or copied itself. */
#ifndef EXPR_EXTENSION_POSTGIS_GEOM_H
#define EXPR_EXTENSION_POSTGIS_GEOM_H

#include "base/err.h"

/* The numbers are stored, and are those of PostGIS's type modifiers. */
enum geo_kind {
	GEO_ANY, /* only in a type modifier */
	GEO_POINT,
	GEO_LINESTRING,
	GEO_POLYGON,
	GEO_MULTIPOINT,
	GEO_MULTILINESTRING,
	GEO_MULTIPOLYGON,
	GEO_COLLECTION,
	GEO_CIRCULARSTRING,
	GEO_COMPOUNDCURVE,
	GEO_CURVEPOLYGON,
	GEO_MULTICURVE,
	GEO_MULTISURFACE,
	GEO_POLYHEDRALSURFACE,
	GEO_TRIANGLE,
	GEO_TIN,
	GEO_KINDS
};

/* No stored tree is deeper, so functions may recurse over its parts. */
#define GEO_DEPTH_MAX 200u
#define GEO_SRID_MAX  999999

/* z and m are 0 in a geometry that lacks them. */
struct geo_point {
	double x, y, z, m;
};

struct geo_box {
	double xmin, ymin, xmax, ymax;
};

struct geo {
	enum geo_kind kind;
	/* Only those of the root are stored. Decoding sets them in each node.
	 */
	bool has_z, has_m;
	int32_t srid;  /* 0 is unknown */
	uint32_t n;    /* of points in a leaf, else of parts */
	uint32_t room; /* for the functions that append; 0 is always valid */
	struct geo_point *points;
	struct geo **parts;
};

static inline bool
ex_geo_is_leaf(enum geo_kind k)
{
	return k == GEO_POINT || k == GEO_LINESTRING || k == GEO_CIRCULARSTRING;
}

/* Whether the parts are geometries of their own, and not rings or sections. */
bool ex_geo_is_collection(enum geo_kind k);
/* Whether a node of the kind `whole` may have a part of the kind `part`. */
bool ex_geo_may_hold(enum geo_kind whole, enum geo_kind part);
/* The collection that holds this kind, as MultiPoint holds Point. A collection
 * is its own. */
enum geo_kind ex_geo_multi_kind(enum geo_kind k);
/* "MultiPoint"; "Geometry" for GEO_ANY. */
const char *ex_geo_kind_name(enum geo_kind k);

/* An empty node with the SRID and dimensions of `like`, which may be NULL. */
struct geo *ex_geo_new(
    struct arena *a, enum geo_kind kind, const struct geo *like);
struct geo *ex_geo_new_point(
    struct arena *a, struct geo_point p, const struct geo *like);
/* A polygon that runs clockwise from the lower left corner. */
struct geo *ex_geo_new_rectangle(
    struct arena *a, const struct geo_box *box, const struct geo *like);
void ex_geo_add_point(struct arena *a, struct geo *leaf, struct geo_point p);
void ex_geo_add_part(struct arena *a, struct geo *whole, struct geo *part);
struct geo *ex_geo_copy(struct arena *a, const struct geo *g);

/* Whether it has no point. A polygon is empty if its outer ring is. */
bool ex_geo_is_empty(const struct geo *g);
uint64_t ex_geo_count_points(const struct geo *g);
/* Calls fn for each leaf, in order. */
void ex_geo_each_leaf(
    struct geo *g, void (*fn)(struct geo *leaf, void *arg), void *arg);
/* Fails with 0A000, which names `function`, if any node has a kind above
 * GEO_COLLECTION. */
struct err *ex_geo_need_linear(
    struct arena *a, const struct geo *g, const char *function) MUST_USE;

/* The planar bounds, with the bulge of arcs. Coordinates that are NaN do not
 * count. Returns false if none is left. It uses no trigonometry, so all hosts
 * agree. */
bool ex_geo_bounds(const struct geo *g, struct geo_box *out);
/* The circle through three points; false if they lie on a line. If the first
 * equals the last, the second is opposite to them. */
bool ex_geo_circle(
    const struct geo_point arc[3], struct geo_point *centre, double *radius);

static inline bool
ex_geo_same_place(struct geo_point p, struct geo_point q)
{
	return p.x == q.x && p.y == q.y;
}

static inline bool
ex_geo_boxes_meet(const struct geo_box *p, const struct geo_box *q)
{
	return p->xmin <= q->xmax && q->xmin <= p->xmax && p->ymin <= q->ymax &&
	       q->ymin <= p->ymax;
}

static inline bool
ex_geo_box_covers(const struct geo_box *outer, const struct geo_box *inner)
{
	return outer->xmin <= inner->xmin && inner->xmax <= outer->xmax &&
	       outer->ymin <= inner->ymin && inner->ymax <= outer->ymax;
}

#endif
