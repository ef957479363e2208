/* The ellipsoids of spatial reference systems. */
#include "expr/extension/postgis/ellipsoid.h"
#include "expr/extension/postgis/geography.h"

bool
ex_geo_known_ellipsoid(int32_t srid, struct geo_ellipsoid *out)
{
	*out = GEO_WGS84;
	return srid == GEO_SRID_WGS84 || srid == 0;
}

struct err *
ex_geo_ellipsoid(struct arena *a, int32_t srid, struct geo_ellipsoid *out)
{
	if (ex_geo_known_ellipsoid(srid, out))
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "measuring a geography with SRID %d is not supported", srid);
}
