/* The names by which GeoJSON and GML refer to a spatial reference system. */
#ifndef EXPR_EXTENSION_POSTGIS_SYSTEM_NAME_H
#define EXPR_EXTENSION_POSTGIS_SYSTEM_NAME_H

#include "base/err.h"

/* Returns "EPSG:4326", or with `urn`, "urn:ogc:def:crs:EPSG::4326". The name is
 * NULL if the system has none. The SRIDs of EPSG's and ESRI's ranges are their
 * codes. Any other is looked up in spatial_ref_sys, which needs a session. */
struct err *ex_geo_system_name(
    struct arena *a, int32_t srid, bool urn, const char **name) MUST_USE;
/* Finds the SRID for such a name, or for a URL that ends with EPSG's code; 0 if
 * there is none. Outside those ranges, it needs a session too. In GML, the code
 * after EPSG may also be any SRID of the table. */
struct err *ex_geo_srid_named(
    struct arena *a, struct str name, bool in_gml, int32_t *srid) MUST_USE;

/* The ranges of the writers that name their argument's system, and of those
 * that transform it to WGS 84. */
#define GEO_FN_FIRST_NAMING 2200310u
#define GEO_FN_FIRST_KML    2200325u
#define GEO_FN_LAST_KML     2200326u
/* The ranges of the readers that look up a name. */
#define GEO_FN_FIRST_FROM_JSON 2200306u
#define GEO_FN_LAST_FROM_JSON  2200308u
#define GEO_FN_FIRST_FROM_GML  2200360u
#define GEO_FN_LAST_FROM_GML   2200363u
/* Whether e is a call of one of them that may have to read spatial_ref_sys. */
struct expr;
bool ex_geo_format_reads_systems(const struct expr *e);

#endif
