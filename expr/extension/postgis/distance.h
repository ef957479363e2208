/* Planar distances between geometries. */
#ifndef EXPR_EXTENSION_POSTGIS_DISTANCE_H
#define EXPR_EXTENSION_POSTGIS_DISTANCE_H

#include "expr/expr.h"
#include "expr/extension/postgis/value.h"

/* The least distance between two values of the type geometry, or NaN if there
 * is none, as for an empty one. Fails for different SRIDs and for curves. The
 * calling function must have `wants_call`, and no site state of its own: a
 * large argument stays prepared there. */
struct err *ex_geo_distance(
    const struct ex_ctx *ctx, struct val x, struct val y, double *out) MUST_USE;
/* Whether that distance is at most `limit`. */
struct err *ex_geo_is_within(const struct ex_ctx *ctx, struct val x,
    struct val y, double limit, bool *out) MUST_USE;

#endif
