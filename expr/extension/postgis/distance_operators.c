/* The operator <->. The distance of an empty value is NULL. */
#include <math.h>

#include "expr/extension/postgis/distance.h"
#include "expr/extension/postgis/geography.h"
#include "expr/extension/postgis/postgis.h"

BODY(in_plane)
{
	double d;

	UNUSED(n);
	TRY(ex_geo_distance(ctx, args[0], args[1], &d));
	ex_set_double(out, d);
	out->null = !isfinite(d);
	return NULL;
}

BODY(on_sphere)
{
	double d;

	UNUSED(n);
	TRY(ex_geo_sphere_distance(ctx->arena, args[0], args[1], &d));
	ex_set_double(out, d);
	out->null = d < 0;
	return NULL;
}

static const struct ex_func funcs[] = {
    {FN_HEAD(2204040, "postgis.geometry_distance_centroid", EX_FLOAT8,
	 EX_GEOMETRY, EX_GEOMETRY),
	.fn = in_plane, .strict = true, .wants_call = true,
	.properties = EX_ROBUST, FN_NAMES("geom1", "geom2")},
    FN_IS(EX_ROBUST | EX_BY_HOST, 2204042, "postgis.geography_distance_knn",
	on_sphere, EX_FLOAT8, EX_GEOGRAPHY, EX_GEOGRAPHY),
};

static const struct ex_op ops[] = {
    {"<->", EX_GEOMETRY, EX_GEOMETRY, 2204040},
    {"<->", EX_GEOGRAPHY, EX_GEOGRAPHY, 2204042},
};

GEO_AREA(distance_operators, EX_WITH(ops));
