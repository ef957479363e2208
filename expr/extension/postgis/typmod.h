/* The type modifiers of geometry and geography, which are stored, and which
 * clients take apart. From the lowest bit: M (1), Z (1), the kind (6) and the
 * SRID (21). The kind GEO_ANY and the SRID 0 admit any. */
#ifndef EXPR_EXTENSION_POSTGIS_TYPMOD_H
#define EXPR_EXTENSION_POSTGIS_TYPMOD_H

#include "expr/extension/postgis/geom.h"
#include "expr/val.h"

#define GEO_FN_GEOMETRY_TYPMOD_IN   2200020u
#define GEO_FN_GEOMETRY_TYPMOD_OUT  2200021u
#define GEO_FN_GEOGRAPHY_TYPMOD_IN  2200022u
#define GEO_FN_GEOGRAPHY_TYPMOD_OUT 2200023u

struct geo_typmod {
	enum geo_kind kind;
	bool has_z, has_m;
	int32_t srid;
};

/* Takes a modifier that is not negative. An invalid kind becomes GEO_KINDS. */
struct geo_typmod ex_geo_typmod_parts(int32_t typmod);
/* The SRID that the type modifier of a column promises; 0 if there is none. */
struct expr;
int32_t ex_geo_declared_srid(const struct expr *e);

/* The entries of struct ex_type. */
struct err *ex_geo_geometry_typmod_in(
    struct arena *a, const int32_t *args, size_t n, int32_t *out) MUST_USE;
struct err *ex_geo_geography_typmod_in(
    struct arena *a, const int32_t *args, size_t n, int32_t *out) MUST_USE;
char *ex_geo_geometry_typmod_out(struct arena *a, int32_t typmod);
char *ex_geo_geography_typmod_out(struct arena *a, int32_t typmod);
struct err *ex_geo_apply_typmod(struct arena *a, struct val v, int32_t typmod,
    bool is_explicit, struct val *out) MUST_USE;

#endif
