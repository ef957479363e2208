/* The named spatial predicates on two geometries. Each is strict, and each but
 * GEO_DISJOINT and GEO_EQUALS is false if an argument is empty. */
#ifndef EXPR_EXTENSION_POSTGIS_PREDICATES_H
#define EXPR_EXTENSION_POSTGIS_PREDICATES_H

#include <stdbool.h>
#include <stdint.h>

/* The order decides the ids of the functions. */
enum geo_predicate {
	GEO_INTERSECTS,
	GEO_CONTAINS,
	GEO_CONTAINS_PROPERLY,
	GEO_WITHIN,
	GEO_COVERS,
	GEO_COVERED_BY,
	GEO_TOUCHES,
	GEO_CROSSES,
	GEO_OVERLAPS,
	GEO_EQUALS, /* two empty geometries are equal */
	GEO_DISJOINT,
	GEO_PREDICATES
};

/* The id of ST_Intersects(geometry, geometry) and so on. */
#define GEO_FN_PREDICATE(predicate) (2202000u + (predicate))
/* The id of the form that begins with an underscore, and asks for no index. */
#define GEO_FN_UNINDEXED(predicate) (2202020u + (predicate))

/* Whether the id is a GEO_FN_PREDICATE. */
static inline bool
ex_geo_predicate_of(uint32_t id, enum geo_predicate *out)
{
	*out = (enum geo_predicate)(id - GEO_FN_PREDICATE(0));
	return id - GEO_FN_PREDICATE(0) < GEO_PREDICATES;
}

#endif
