/* The rows of spatial_ref_sys, which only a session at a gateway can read. */
#ifndef EXPR_EXTENSION_POSTGIS_REFERENCE_SYSTEM_H
#define EXPR_EXTENSION_POSTGIS_REFERENCE_SYSTEM_H

#include "base/err.h"

#define GEO_SRID_WEB_MERCATOR 3857

/* The descriptions of a system, in the order in which they are tried. */
enum { GEO_BY_AUTHORITY, GEO_BY_WKT, GEO_BY_PROJ_TEXT, GEO_DESCRIPTIONS };

/* Each text may be empty. The first is "EPSG:4326" or the like. */
struct geo_system {
	bool exists;
	struct str texts[GEO_DESCRIPTIONS];
	int32_t srid;
};

/* Reads a row into `a`, and can wait. If `name` is not empty, it replaces the
 * SRID, and is compared with GEO_BY_AUTHORITY. Fails with ex_geo_no_session if
 * the calling fiber is not a session. */
typedef struct err *geo_system_reader(
    struct arena *a, int32_t srid, struct str name, struct geo_system *out);
/* Sets the reader of the calling thread. */
void ex_geo_use_system_reader(geo_system_reader *reader);
struct err *ex_geo_no_session(struct arena *a, int32_t srid, struct str name);

/* Whether the extension installs a row for the SRID. */
bool ex_geo_is_standard_system(int32_t srid);
/* 4326 and 3857 are always those of the EPSG, and need no session. */
struct err *ex_geo_system(
    struct arena *a, int32_t srid, struct geo_system *out) MUST_USE;
struct err *ex_geo_system_named(
    struct arena *a, struct str name, struct geo_system *out) MUST_USE;
struct err *ex_geo_no_such_system(struct arena *a, int32_t srid);

/* Whether e is a call that may read a row, and so cannot travel to a node. */
struct expr;
bool ex_geo_call_reads_systems(const struct expr *e);

#endif
