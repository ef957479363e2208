/* The zones of UTM, by Krüger's series of the sixth order. Near a zone they
 * agree with PROJ to nanometres, and cost far less than a call of the sandbox.
 */
#ifndef EXPR_EXTENSION_POSTGIS_UTM_H
#define EXPR_EXTENSION_POSTGIS_UTM_H

#include "expr/extension/postgis/geom.h"

#define GEO_UTM_ORDER 6

struct geo_utm {
	bool is_inverse;
	double meridian; /* in degrees */
	double false_northing, eccentricity;
	double scale; /* metres for each radian of rectifying latitude */
	double terms[GEO_UTM_ORDER];
};

/* Returns false unless PROJ's definition of an operation is nothing but the way
 * from degrees to a zone, or back. */
bool ex_geo_utm_recognize(const char *definition, struct geo_utm *out);
/* Returns false, and changes nothing, if a point is far from the zone. */
bool ex_geo_utm_apply(const struct geo_utm *u, struct geo *g);

#endif
