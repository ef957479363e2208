/* The box that && compares for geographies. As in PostGIS, it encloses the
 * shape on the unit sphere, and its axes begin at the centre. */
#ifndef EXPR_EXTENSION_POSTGIS_GEOCENTRIC_H
#define EXPR_EXTENSION_POSTGIS_GEOCENTRIC_H

#include "expr/extension/postgis/float_box.h"
#include "expr/val.h"

struct geo_cuboid {
	struct geo_span axes[3];
};

/* Returns false if the value is empty or has only NaNs. */
bool ex_geo_geocentric_box(
    struct arena *scratch, struct val v, struct geo_cuboid *out);
/* Returns a box of longitudes and latitudes with all places that lie in c, or
 * within `margin` of it on each axis. It may cross the date line. */
struct geo_box ex_geo_places_in(struct geo_cuboid c, double margin);

#endif
