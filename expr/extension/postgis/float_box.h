/* The boxes that PostGIS's operators compare: their edges are rounded outward
 * to float4, and stay within its finite range. */
#ifndef EXPR_EXTENSION_POSTGIS_FLOAT_BOX_H
#define EXPR_EXTENSION_POSTGIS_FLOAT_BOX_H

#include <float.h>
#include <math.h>

#include "expr/extension/postgis/geom.h"

/* An axis of such a box. */
struct geo_span {
	double min, max;
};

static inline double
ex_geo_float_above(double d)
{
	float f;

	if (fabs(d) >= (double)FLT_MAX)
		return copysign((double)FLT_MAX, d);
	f = (float)d;
	return (double)((double)f < d ? nextafterf(f, INFINITY) : f);
}

static inline struct geo_span
ex_geo_float_span(double min, double max)
{
	return (struct geo_span){
	    -ex_geo_float_above(-min), ex_geo_float_above(max)};
}

static inline struct geo_box
ex_geo_float_box(const struct geo_box *b)
{
	struct geo_span x = ex_geo_float_span(b->xmin, b->xmax);
	struct geo_span y = ex_geo_float_span(b->ymin, b->ymax);

	return (struct geo_box){x.min, y.min, x.max, y.max};
}

#endif
