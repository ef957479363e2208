/* The operator classes of geometry and geography. */
#include "expr/extension/postgis/opclasses.h"

#include "expr/extension/extension.h"

const struct ex_opclass ex_geo_opclasses[] = {
    {2200090, "btree_geometry_ops", EX_BTREE, EX_GEOMETRY, .is_default = true},
    {2200091, "hash_geometry_ops", EX_HASH, EX_GEOMETRY, .is_default = true},
    {2200092, "btree_geography_ops", EX_BTREE, EX_GEOGRAPHY,
	.is_default = true},
};
