/* What GEOS computes for other parts of the extension. Each call runs in the
 * sandbox and can yield. It gives the answer of the SQL function of its name,
 * and a caller must be EX_BY_HOST and EX_SANDBOXED. A grid size below 0 means
 * full precision. */
#ifndef EXPR_EXTENSION_POSTGIS_OVERLAY_H
#define EXPR_EXTENSION_POSTGIS_OVERLAY_H

#include "expr/extension/postgis/value.h"

/* `style` is like "quad_segs=2 endcap=flat", or empty. */
struct err *ex_geo_buffer(struct arena *a, const struct geo *g, double radius,
    struct str style, struct geo **out) MUST_USE;
struct err *ex_geo_intersection(struct arena *a, const struct geo *x,
    const struct geo *y, double grid_size, struct geo **out) MUST_USE;
/* The result is valid, but an invalid polygon may make the call fail. */
struct err *ex_geo_reduce_precision(struct arena *a, const struct geo *g,
    double grid_size, struct geo **out) MUST_USE;
/* The result may be invalid. It is NULL if GEOS cannot clip g. */
struct err *ex_geo_clip_by_box(struct arena *a, const struct geo *g,
    const struct geo_box *box, struct geo **out) MUST_USE;
/* `options` is like "method=structure", or empty. The result may be NULL. */
struct err *ex_geo_make_valid(struct arena *a, const struct geo *g,
    struct str options, struct geo **out) MUST_USE;
struct err *ex_geo_is_valid(
    struct arena *a, const struct geo *g, bool *out) MUST_USE;

/* For the aggregates. They skip NULLs, and give NULL if no value is left. */
struct err *ex_geo_union_all(struct arena *a, const struct val *values,
    uint32_t n, double grid_size, struct val *out) MUST_USE;
struct err *ex_geo_polygonize(struct arena *a, const struct val *values,
    uint32_t n, struct val *out) MUST_USE;

#endif
