/* The operator classes of geometry and geography. */
#include "expr/extension/postgis/opclasses.h"

#include "expr/extension/extension.h"
#include "expr/extension/postgis/windows.h"

/* All have the rectangles of windows.h, so Z and M only filter. */
#define SPATIAL(oid, name, method, type, is_default)                           \
	{                                                                      \
		oid, name, method, type, is_default, .terms = ex_geo_terms,    \
						     .query = ex_geo_query     \
	}

const struct ex_opclass ex_geo_opclasses[] = {
    {2200090, "btree_geometry_ops", EX_BTREE, EX_GEOMETRY, .is_default = true},
    {2200091, "hash_geometry_ops", EX_HASH, EX_GEOMETRY, .is_default = true},
    {2200092, "btree_geography_ops", EX_BTREE, EX_GEOGRAPHY,
	.is_default = true},
    SPATIAL(2204090, "gist_geometry_ops_2d", EX_GIST, EX_GEOMETRY, true),
    SPATIAL(2204091, "gist_geometry_ops_nd", EX_GIST, EX_GEOMETRY, false),
    SPATIAL(2204092, "gist_geography_ops", EX_GIST, EX_GEOGRAPHY, true),
    SPATIAL(2204093, "spgist_geometry_ops_2d", EX_SPGIST, EX_GEOMETRY, true),
    SPATIAL(2204094, "spgist_geometry_ops_3d", EX_SPGIST, EX_GEOMETRY, false),
    SPATIAL(2204095, "spgist_geometry_ops_nd", EX_SPGIST, EX_GEOMETRY, false),
    SPATIAL(2204096, "spgist_geography_ops_nd", EX_SPGIST, EX_GEOGRAPHY, true),
    SPATIAL(
	2204097, "brin_geometry_inclusion_ops_2d", EX_BRIN, EX_GEOMETRY, true),
    SPATIAL(
	2204098, "brin_geometry_inclusion_ops_3d", EX_BRIN, EX_GEOMETRY, false),
    SPATIAL(
	2204099, "brin_geometry_inclusion_ops_4d", EX_BRIN, EX_GEOMETRY, false),
    SPATIAL(
	2204100, "brin_geography_inclusion_ops", EX_BRIN, EX_GEOGRAPHY, true),
};
