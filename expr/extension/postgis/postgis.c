/* The descriptor of postgis. */
#include "expr/extension/postgis/postgis.h"
#include "cluster/feature.h"
#include "expr/extension/postgis/aggregates.h"
#include "expr/extension/postgis/opclasses.h"

#define AREA(name) extern const struct ex_funcs ex_geo_area_##name;
#include "expr/extension/postgis/areas.def"
#undef AREA

static const struct ex_funcs *const areas[] = {
#define AREA(name) &ex_geo_area_##name,
#include "expr/extension/postgis/areas.def"
#undef AREA
};

static const char *const unsupported[] = {
#include "expr/extension/postgis/unsupported.def"
};

EX_EXTENSION(postgis, .name = "postgis", .version = GEO_VERSION,
    .comment = "geometry and geography, with their functions and indexes",
    .level = CL_FEATURE_POSTGIS, .opclasses = ex_geo_opclasses,
    .n_opclasses = GEO_OPCLASSES, .aggs = ex_geo_aggregates,
    .n_aggs = GEO_AGGREGATES, EX_WITH(areas), EX_WITH(unsupported));
