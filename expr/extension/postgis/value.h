/* The values of geometry and geography, which are their row form. Numbers are
 * little-endian.
 *
 *   value  version (1; it is 1), flags (1), SRID (4), the box if the flags say
 *          so, node
 *   flags  1: Z, 2: M, 4: a box, 8: the geometry is empty
 *   box    the least x and y, then the greatest (8 each)
 *   node   kind (1), count (4), then that many points or nodes
 *   point  x, y, and z and m as the flags say (8 each)
 *
 * A point has no box, and neither has a geometry without bounds. The box of a
 * geography is in degrees, and crosses the date line if xmin exceeds xmax. It
 * is stored because trigonometry computes it: an index reads it from the value,
 * so that replicas agree. Comparisons ignore the box. */
#ifndef EXPR_EXTENSION_POSTGIS_VALUE_H
#define EXPR_EXTENSION_POSTGIS_VALUE_H

#include "expr/extension/postgis/geom.h"
#include "expr/val.h"

/* What a value tells without being decoded. */
struct geo_head {
	enum geo_kind kind;
	bool has_z, has_m, is_empty;
	bool has_box; /* also for a point, unless it is empty or has a NaN */
	int32_t srid;
	struct geo_box box;
	struct str node; /* the bytes of the root */
};

/* Whether the bytes are a value. The functions below take only such bytes. */
bool ex_geo_is_well_formed(struct str bytes);
struct geo_head ex_geo_head(struct val v);
struct geo *ex_geo_decode(struct arena *a, struct val v);

/* Makes a value of the type geometry. Fails with 54000 if it is too large or
 * too deep. */
struct err *ex_geo_encode(
    struct arena *a, const struct geo *g, struct val *out) MUST_USE;
/* The same for any type, with the given box, which is NULL for none. */
struct err *ex_geo_encode_boxed(struct arena *a, uint32_t type,
    const struct geo *g, const struct geo_box *box, struct val *out) MUST_USE;
/* The bytes for a head and its node, without a box. They are not checked. */
struct str ex_geo_assemble(struct arena *a, const struct geo_head *h);
/* A copy with another SRID. */
struct val ex_geo_with_srid(struct arena *a, struct val v, int32_t srid);

/* Fails with 22023 unless both have the same SRID. */
struct err *ex_geo_need_same_srid(
    struct arena *a, int32_t x, int32_t y) MUST_USE;
/* The SRID that a number from a user stands for: 0 if it is negative, and one
 * of the reserved range if it exceeds GEO_SRID_MAX, as in PostGIS. */
int32_t ex_geo_clamp_srid(int64_t srid);

#endif
