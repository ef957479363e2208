/* Geometries and geographies in an index of rectangles
 * (doc/internals/indexes.md).
 *
 * A value has one or two *rectangles*, which come only from its stored box, so
 * all replicas agree on them. A *spatial test* is a Boolean function whose
 * first two arguments are such values. Given one of them, it implies *windows*:
 * if the test is true, a rectangle of the other one meets a window. */
#ifndef EXPR_EXTENSION_POSTGIS_WINDOWS_H
#define EXPR_EXTENSION_POSTGIS_WINDOWS_H

#include "expr/extension/postgis/geom.h"
#include "expr/inverted/opclass.h"

/* No edge is NaN, and none of the boxes crosses the date line. */
struct geo_boxes {
	struct geo_box items[2];
	uint32_t n; /* 1 or 2 */
};

/* An empty value is the point at minus infinity, and one without bounds is the
 * whole plane. A geography that crosses the date line has two rectangles. */
struct geo_boxes ex_geo_rectangles(struct val v);

struct geo_test {
	const char *name;
	/* The sides on which the windows have a limit, if the other value is
	 * the first or the second argument. */
	uint8_t sides[2];
	bool rounds;       /* it compares boxes of float4 */
	bool has_distance; /* as its third argument */
};

/* Returns NULL unless f is a spatial test. && on geographies is none, because
 * its windows also depend on the size of the other value. */
const struct geo_test *ex_geo_test_of(const struct ex_func *f);
/* Whether the test holds only for values that are near each other, unlike <<.
 */
bool ex_geo_test_is_local(const struct geo_test *t);
/* Returns the windows for argument `side`, 0 or 1, if v is the other one and is
 * not NULL. The distance counts only if the test has one. */
struct geo_boxes ex_geo_windows(
    const struct geo_test *t, uint32_t side, struct val v, double distance);
/* Returns the windows for the values whose distance from v is at most `limit`.
 * `measure` is the function of <-> or <#>. */
struct geo_boxes ex_geo_distance_windows(
    const struct ex_func *measure, struct val v, double limit);

/* The functions of the operator classes. */
void ex_geo_terms(struct ex_term_set *out, struct val v);
struct ex_term_query ex_geo_query(
    struct arena *a, const struct ex_term_condition *c);
/* Returns the query for ex_geo_distance_windows. */
struct ex_term_query ex_geo_distance_query(struct arena *a, uint32_t column,
    const struct ex_func *measure, struct val v, double limit);

#define GEO_FN_GEOGRAPHY_OVERLAPS 2204030u
#define GEO_FN_DISTANCE_BOX       2204041u

#endif
