/* The names by which GeoJSON and GML refer to a spatial reference system. */
#ifndef EXPR_EXTENSION_POSTGIS_SYSTEM_NAME_H
#define EXPR_EXTENSION_POSTGIS_SYSTEM_NAME_H

#include "base/err.h"

/* Returns "EPSG:4326", or with `urn`, "urn:ogc:def:crs:EPSG::4326". The name is
 * NULL if the system has none. The SRIDs of EPSG's and ESRI's ranges are their
 * codes. Any other is looked up in spatial_ref_sys, which needs a session. */
struct err *ex_geo_system_name(
    struct arena *a, int32_t srid, bool urn, const char **name) MUST_USE;
/* The SRID for such a name, or for a URL that ends with EPSG's code; else 0. */
int32_t ex_geo_srid_named(struct str name);

/* The ranges of the writers that name their argument's system, and of those
 * that transform it to WGS 84. */
#define GEO_FN_FIRST_NAMING 2200310u
#define GEO_FN_FIRST_KML    2200325u
#define GEO_FN_LAST_KML     2200326u
/* Whether e is a call of one of them that may have to read spatial_ref_sys. */
struct expr;
bool ex_geo_writer_reads_systems(const struct expr *e);

#endif
