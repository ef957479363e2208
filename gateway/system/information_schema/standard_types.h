/* The properties of a type that the SQL standard describes. */
#ifndef GATEWAY_SYSTEM_INFORMATION_SCHEMA_STANDARD_TYPES_H
#define GATEWAY_SYSTEM_INFORMATION_SCHEMA_STANDARD_TYPES_H

#include "gateway/system/objects.h"

enum gw_facet {
	GW_MAXIMUM_LENGTH,
	GW_OCTET_LENGTH,
	GW_NUMERIC_PRECISION,
	GW_NUMERIC_RADIX,
	GW_NUMERIC_SCALE,
	GW_DATETIME_PRECISION,
	GW_FACETS
};

/* -1 if the type has no such property. */
int32_t gw_type_facet(enum gw_facet facet, uint32_t type, int32_t typmod);
/* The fields of an interval type, as "DAY TO HOUR"; NULL if it has all. */
const char *gw_interval_fields(struct arena *a, uint32_t type, int32_t typmod);

#endif
