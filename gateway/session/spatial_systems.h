/* The rows of spatial_ref_sys that a session has read for postgis.
 *
 * A standard row, which refers to the system of the EPSG or of Esri with the
 * same number, is kept for the session, so that a query pays no request for it.
 * A trigger refuses to give its SRID another meaning. Any other row is kept for
 * one statement. */
#ifndef GATEWAY_SESSION_SPATIAL_SYSTEMS_H
#define GATEWAY_SESSION_SPATIAL_SYSTEMS_H

#include "expr/extension/postgis/reference_system.h"

struct gw_session;

struct gw_spatial_systems *gw_spatial_systems_new(struct gw_session *s);
/* Reads the newest row, with the transaction's own writes. The arguments are
 * those of a geo_system_reader. Can yield. */
struct err *gw_spatial_system(struct gw_spatial_systems *c, struct arena *a,
    int32_t srid, struct str name, struct geo_system *out) MUST_USE;

#endif
