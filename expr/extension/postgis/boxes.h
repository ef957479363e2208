/* The values of box2d and box3d, which are their row form and binary form:
 *
 *   box2d  the least x and y, then the greatest (8 each, little-endian)
 *   box3d  the same, the least and greatest z, then the SRID (4)
 *
 * The text of a box3d omits its SRID, but a cast to geometry keeps it. */
#ifndef EXPR_EXTENSION_POSTGIS_BOXES_H
#define EXPR_EXTENSION_POSTGIS_BOXES_H

#include "expr/extension/postgis/geom.h"
#include "expr/val.h"

struct geo_box3d {
	struct geo_box xy;
	double zmin, zmax;
	int32_t srid;
};

/* Takes a box2d or a box3d. */
struct geo_box ex_geo_box2d_of(struct val v);
struct geo_box3d ex_geo_box3d_of(struct val v);
struct val ex_geo_box2d_val(struct arena *a, const struct geo_box *box);
struct val ex_geo_box3d_val(struct arena *a, const struct geo_box3d *box);

/* The bounds of a geometry; false if it is empty. z is 0 if it has none, and
 * an axis on which all coordinates are NaN has the bounds NaN. */
bool ex_geo_bounds3d(const struct geo *g, struct geo_box3d *out);
/* A point, line or polygon, as the cast to geometry makes it. */
struct geo *ex_geo_from_box2d(struct arena *a, const struct geo_box *box);

#endif
